"""The limits that Linux puts on a container or a cluster job. Programs see the whole machine there, but may use only a part."""

import math
from collections.abc import Iterator
from pathlib import Path

ROOT = Path("/sys/fs/cgroup")


def own() -> str:
    """The groups of this process, for the other functions; none on other systems."""
    return text_of(Path("/proc/self/cgroup"))


def quota(groups: str, root: Path = ROOT) -> float:
    """CPU time allowed by control groups, in CPUs; infinite without a limit.

    Args:
        groups: content of /proc/self/cgroup.
        root: where the groups are mounted.
    """
    limits = _numbers(groups, root, "cpu", unified="cpu.max", separate=("cpu.cfs_quota_us", "cpu.cfs_period_us"))
    return min((amounts[0] / amounts[1] for amounts in limits if len(amounts) == 2), default=math.inf)


def memory(groups: str, root: Path = ROOT) -> float:
    """Bytes of memory allowed by control groups; infinite without a limit. See `quota`."""
    limits = _numbers(groups, root, "memory", unified="memory.max", separate=("memory.limit_in_bytes",))
    return min((amounts[0] for amounts in limits), default=math.inf)


def free_memory_bytes() -> int:
    """The memory that this process may still take: what the machine has free, within the limit of its groups."""
    import psutil

    return int(min(psutil.virtual_memory().available, memory(own())))


def text_of(path: Path) -> str:
    """A file of the kernel; empty if there is none."""
    try:
        return path.read_text().strip()
    except OSError:
        return ""


def _numbers(groups: str, root: Path, controller: str, *, unified: str, separate: tuple[str, ...]) -> Iterator[list[int]]:
    """The numbers of every group that sets a limit, from the files of cgroup v2 (`unified`) or v1 (`separate`)."""
    for line in groups.splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers and controller not in controllers.split(","):
            continue
        # Inside a container, the path may be that of the host, and the container's group the root.
        group = Path(path.lstrip("/"))
        for folder in (group, *group.parents):
            names = separate if controllers else (unified,)
            words = [word for name in names for word in text_of(root / controllers / folder / name).split()]
            if words and all(word.isdecimal() and int(word) for word in words):
                yield [int(word) for word in words]
