"""Buffers of one frame are reused for the next."""

import os
import platform
import subprocess
import sys

import pytest

pytestmark = pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="other allocators are left alone")

PROGRAM = """
import resource
from vidgen.system import heap

heap.keep_freed_memory()
for frame in range(3):
    before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
    buffers = [b"x" * (8 << 20) for _ in range(8)]
    del buffers
print(resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before)
"""


def page_faults(**settings):
    clean = {name: value for name, value in os.environ.items() if not name.startswith(("MALLOC_", "GLIBC_"))}
    return int(subprocess.check_output([sys.executable, "-c", PROGRAM], env=clean | settings))


def test_a_later_frame_faults_in_no_pages():
    assert page_faults() < 20


def test_an_allocator_that_the_user_has_configured_is_left_alone():
    assert page_faults(MALLOC_TRIM_THRESHOLD_="0") > 20
