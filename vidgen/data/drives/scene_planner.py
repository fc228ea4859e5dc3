"""Takes the place of the planner when a scene file tells the truth about the label maps."""

import functools
from collections.abc import Iterator

import numpy as np

from vidgen.data.drives import Drive
from vidgen.data.drives.planner import DrivePlanner
from vidgen.streets.library import Library
from vidgen.streets.planning.plan import Plan


class ScenePlanner:
    """Plans the frames of a drive in order, from `start` on. It holds only plain values, so that a snapshot can save it."""

    def __init__(self, drive: Drive, start: int, library: Library) -> None:
        self._drive = drive
        self._class_names = library.class_names
        self._substitutes = library.substitutes
        self._start = start
        self._num_planned = 0

    def push(self, labels: np.ndarray, instances: np.ndarray | None, depth_m: np.ndarray | None) -> Plan:
        """Return the plan of the next frame, whose maps tell nothing that the drive does not."""
        planner = _planner_of(self._drive, self._class_names, self._substitutes.tobytes())
        plan = planner.plan(self._start + self._num_planned, is_cut=self._num_planned == 0)
        self._num_planned += 1
        return plan

    def finish(self) -> Iterator[Plan]:
        """Yield nothing, since no frame waits for later ones."""
        yield from ()


@functools.lru_cache(2)
def _planner_of(drive: Drive, class_names: tuple[str, ...], substitutes: bytes) -> DrivePlanner:
    return DrivePlanner(drive, class_names, np.frombuffer(substitutes, np.uint8))
