"""Keeps freed memory for the next frame.

glibc returns the buffers of a frame to the system as soon as they are free, and the next frame faults them in again, page by page.
That takes a seventh of the time, and more with several threads.
"""

import ctypes
import functools
import os
import platform

_M_TRIM_THRESHOLD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -3, -8
_KEPT_BYTES = 256 << 20
_LARGEST_BYTES = 32 << 20
"""Larger buffers are always returned; glibc accepts no higher limit."""


@functools.cache
def keep_freed_memory() -> None:
    """Keep up to 256 MiB in this process, unless the environment configures the allocator or it is not that of glibc."""
    is_configured = "glibc.malloc" in os.environ.get("GLIBC_TUNABLES", "") or any(name.startswith("MALLOC_") for name in os.environ)
    if is_configured or platform.libc_ver()[0] != "glibc":
        return
    mallopt = ctypes.CDLL(None).mallopt
    if mallopt(_M_MMAP_THRESHOLD, _LARGEST_BYTES):
        mallopt(_M_TRIM_THRESHOLD, _KEPT_BYTES)
        mallopt(_M_ARENA_MAX, 1)  # with a heap for each thread, none could use what another has freed


def release_freed_memory() -> None:
    """Return the gaps between the buffers of the heap to the system. Buffers of changing sizes leave more and more of them."""
    if platform.libc_ver()[0] == "glibc":
        ctypes.CDLL(None).malloc_trim(0)
