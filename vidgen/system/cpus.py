"""The number of CPUs to use. Does not import torch.

Parallel libraries start a thread for every visible core, although a container sees all cores of the machine.

The number of threads does not depend on the load of the machine, since it affects rounding, and the same seed must give the same
bits. Extra threads cost nothing while they sleep.
"""

import math
import os
import sys
from pathlib import Path

from vidgen.system import control_groups
from vidgen.system.control_groups import quota as quota
from vidgen.system.shadowing import variables_for_child

_NUM_THREADS = "OMP_NUM_THREADS"
_OPENCV_THREADS = "OPENCV_FOR_THREADS_NUM"
"""OpenCV has threads of its own, and ignores OMP_NUM_THREADS."""
_BINDING = ("OMP_PROC_BIND", "OMP_PLACES", "GOMP_CPU_AFFINITY", "KMP_AFFINITY")
"""With any of these, OpenMP binds the main thread to one core when torch is imported."""
_UNBOUND = os.sched_getaffinity(0) if hasattr(os, "sched_getaffinity") and any(map(os.environ.get, _BINDING)) else None
_NUM_BOUND = sys.modules["torch"].get_num_threads() if _UNBOUND and "torch" in sys.modules else 0
"""If torch was imported first, only it knows how many cores there were."""

_asked: int | None = None
"""The last number given to `limit`."""


def settle() -> None:
    """Let OpenCV follow OMP_NUM_THREADS, like the other libraries."""
    if threads := stated_threads():
        os.environ.setdefault(_OPENCV_THREADS, str(threads))


def unbind() -> None:
    """Give this thread all cores back, since the codecs and processes that it starts would inherit its single one."""
    if _UNBOUND and hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, _UNBOUND)


def visible() -> int:
    """Number of CPUs that this process may run on."""
    if _UNBOUND:
        return max(len(_UNBOUND), _NUM_BOUND)
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def available() -> int:
    """Number of CPUs available to this process, by its affinity and the limits of its container or job."""
    return max(1, math.ceil(min(quota(control_groups.own()), visible())))


def codec_threads() -> int:
    """How many threads a codec may start; 0 lets FFmpeg choose, which sees the cores but no limits."""
    threads = allowed()
    return 0 if threads == os.cpu_count() else threads


def facts() -> dict[str, str]:
    """What Linux tells about the first CPU; nothing on other systems."""
    lines = control_groups.text_of(Path("/proc/cpuinfo")).splitlines()
    return {name.strip(): value.strip() for name, _, value in (line.partition(":") for line in reversed(lines))}


def stated_threads() -> int | None:
    """The value of OMP_NUM_THREADS, or None."""
    first = os.environ.get(_NUM_THREADS, "").split(",")[0].strip()
    return int(first) if first.isdecimal() and int(first) else None


def default_threads() -> int:
    """Default number of threads."""
    return stated_threads() or available()


def allowed() -> int:
    """How many CPUs the work on one clip may keep busy."""
    return min(_asked or default_threads(), available())


def limit(threads: int | None) -> None:
    """Set the number of threads of OpenCV, of NumPy and of codecs opened from now on; None leaves it."""
    global _asked
    import cv2

    from vidgen.system import blas

    if threads is not None:
        _asked = threads
        if threads != cv2.getNumThreads():
            cv2.setNumThreads(threads)
        blas.limit(min(threads, available()))


def environment(num_processes: int, threads: int | None = None) -> dict[str, str]:
    """The environment for one of several parallel processes.

    Args:
        threads: per process; by default OMP_NUM_THREADS or an equal share.
    """
    share = threads or stated_threads() or max(1, available() // num_processes)
    variables = {**os.environ, **variables_for_child(), _NUM_THREADS: str(share)}
    if variables.get(_OPENCV_THREADS) in (None, str(stated_threads())):  # any other number is the user's, not that of `settle`
        variables[_OPENCV_THREADS] = str(share)
    return variables
