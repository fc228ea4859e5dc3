"""Measure the plans of procedural and filmed drives, with and without a rule.

    python tools/benchmarks/bench_planning.py --drive data/cityscapes_drives --set world.walls._MAX_REGRET=inf

Planning gets only the label maps, without their markings. Procedural drives know their depth, flow and objects. A filmed drive (see
bench_streets.py) is compared with its instance maps, and with the optical flow of its frames. Each --set adds a column, in which a
constant of vidgen.streets.planning has another value within its module.

No score sees a kink in a line, a roof, or which cars count as parked. Look at the frames too before you delete a rule.
"""

import argparse
import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from unittest.mock import patch

import cv2
import numpy as np
from bench_streets import TABLE as FILMED_TABLE
from bench_streets import drives_in
from planning_scores import PARTS, Truth, means_of
from street_drives import DRIVES
from street_tracks import FIRST_FRAME, NUM_FRAMES

from vidgen.data.drives import TABLE, DriveFrame
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.label_roles import is_kind_of
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.pinhole import rotation_by
from vidgen.streets.library import fleet
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner
from vidgen.streets.planning.world.view import FAR_M
from vidgen.streets.translation.model import LOOK_AHEAD_SECONDS

WIDTH_PX = 512
FILMED_FPS = 17


@dataclass(frozen=True)
class KnownDrive:
    """The frames of a drive, with the answers."""

    class_names: Sequence[str]
    fps: float
    truths: list[Truth]

    def plans(self) -> list[Plan]:
        """Plan it."""
        planner = Planner(self.class_names, fleet.shapes(), look_ahead=round(LOOK_AHEAD_SECONDS * self.fps), fps=self.fps)
        return [*filter(None, (planner.push(truth.labels) for truth in self.truths)), *planner.finish()]


def procedural_drives(seed: int) -> Iterator[KnownDrive]:
    """Render one of each kind."""
    is_paint, road = is_kind_of(TABLE.names, "lane marking"), TABLE.names.index("road")
    for number, drive in enumerate(DRIVES.values()):
        truths = []
        for before, now in itertools.pairwise(replace(drive, seed=seed + number).frames(NUM_FRAMES + 1, FIRST_FRAME - 1)):
            headings = {identity: one.pose.heading - now.camera.heading for identity, one in now.objects.items()}
            labels = np.where(is_paint[now.labels], np.uint8(road), now.labels)
            truths.append(Truth(labels, now.instances, flow_between(before, now), now.depth_m, headings))
        yield KnownDrive(TABLE.names, drive.fps, truths)


def flow_between(before: DriveFrame, now: DriveFrame) -> np.ndarray:
    """Return that of everything that stands still."""
    positions = grid(*now.labels.shape)
    from_world = before.pinhole.matrix @ rotation_by(before.camera.heading).T
    turn = from_world @ rotation_by(now.camera.heading) @ np.linalg.inv(now.pinhole.matrix)
    projection = np.insert(turn, 2, from_world @ (now.camera.position_m - before.camera.position_m), axis=1)
    earlier = cv2.perspectiveTransform(cv2.merge([positions, 1 / now.depth_m.clip(max=FAR_M)]), projection)
    return now.labels.shape[1] * (earlier - positions)


def filmed_drives(root: Path) -> Iterator[KnownDrive]:
    """Read those of a folder."""
    for drive in drives_in(root):
        size = drive.classes.shape[1] * WIDTH_PX // drive.classes.shape[2], WIDTH_PX
        labels = [resize_labels(one, size) for one in drive.classes]
        instances = [] if drive.instances is None else [resize_labels(one, size) for one in drive.instances]
        flows = [] if drive.real is None else [cv2.resize(one, size[::-1]) * (WIDTH_PX / one.shape[1]) for one in drive.real.flows]
        truths = itertools.starmap(Truth, itertools.zip_longest(labels, instances, [None, *flows]))
        yield KnownDrive(FILMED_TABLE.names, FILMED_FPS, list(truths))


def errors_of(drives: Sequence[KnownDrive]) -> dict[str, float]:
    """Return the mean of each score over the drives that have it."""

    def scores_of(drive: KnownDrive) -> dict[str, float]:
        frames = list(zip(drive.truths, drive.plans(), strict=True))
        return means_of(sample for part in PARTS for sample in part(frames, drive.class_names))

    return means_of((name, value, 1) for drive in drives for name, value in scores_of(drive).items())


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--drive", type=Path, action="append", default=[])
    parser.add_argument("--seed", type=int, default=200, help="of the first drive; the rules were chosen on lower ones")
    parser.add_argument("--set", action="append", default=[], metavar="MODULE.CONSTANT=NUMBER")
    options = parser.parse_args()
    cv2.setNumThreads(1)
    drives = [*procedural_drives(options.seed), *itertools.chain.from_iterable(map(filmed_drives, options.drive))]
    columns = {"as it is": errors_of(drives)}
    for setting in options.set:
        constant, _, number = setting.partition("=")
        with patch(f"vidgen.streets.planning.{constant}", float(number)):
            columns[setting] = errors_of(drives)
    print("error", *columns, sep=" | ")
    for name in sorted(columns["as it is"]):
        print(name, *(f"{errors.get(name, np.nan):.4f}" for errors in columns.values()), sep=" | ")


if __name__ == "__main__":
    main()
