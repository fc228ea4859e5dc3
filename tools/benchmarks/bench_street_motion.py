"""Measure how a street holds together in motion, on generated drives with a segmenter's errors and on filmed drives.

    python tools/benchmarks/bench_street_motion.py --drive data/cityscapes_drives 17 --drive data/camvid 15 --before CHECKOUT

It scores canvases of 512 columns, before the generator and without instance maps. bench_streets.py describes the folder of a drive.

    road drawn, road seen   the share of the road's motion that its texture makes, and that optical flow finds in the canvases.
                            The motion of a generated drive is known; that of footage is its optical flow, which fails on a
                            fast, plain road such as those of Cityscapes.
    pops                    things a second that appear or vanish in plain view; one that changes does both.
    collisions              pairs of vehicles in a frame that stand in each other.
    IoU                     of what is drawn with the true or else the given labels, so that leaving things out does not pay.
    warping                 the error along the canvases' own optical flow, relative to that of the footage.
    changed vehicles        the share of the true vehicles that are drawn as more than one.
    depth                   the median relative error.
"""

import argparse
import itertools
import os
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
from bench_planning import WIDTH_PX, flow_between
from bench_streets import drives_in
from motion_scores import KnownDrive, flows_of, scores_of, warping_error_of
from segmenter_errors import segmented
from street_drives import DRIVES

import vidgen
from vidgen.data.drives import TABLE, Drive
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_roles import NO_CLASS
from vidgen.streets.canvas import Canvas, PaintedCanvas
from vidgen.streets.library import Library
from vidgen.streets.translation.model import LOOK_AHEAD_SECONDS

GENERATED = ("town", "bends, left-hand", "wide lens")
NUM_FRAMES = 40


def classes_of(labels: Iterable[np.ndarray], library: Library) -> np.ndarray:
    """Convert label maps from the classes of Cityscapes to those of a library."""
    nearest = nearest_classes(TABLE.names, library.class_names)
    return np.array([nearest.get(label, NO_CLASS) for label in range(256)], np.uint8)[np.stack(list(labels))]


def generated_drive(name: str, drive: Drive, library: Library) -> KnownDrive:
    """Render a drive, and spoil its labels."""
    frames = list(drive.frames(NUM_FRAMES))
    return KnownDrive(
        name,
        drive.fps,
        classes_of(segmented(frames, drive.fps, drive.seed), library),
        np.stack([flow_between(*pair) for pair in itertools.pairwise(frames)]),
        true_labels=classes_of((frame.labels for frame in frames), library),
        instances=np.stack([frame.instances for frame in frames]),
        depth_m=np.stack([frame.depth_m for frame in frames]),
    )


def filmed_drives(root: Path, fps: float, library: Library) -> Iterator[KnownDrive]:
    """Read the drives of a folder."""
    for drive in drives_in(root):
        size = drive.classes.shape[1] * WIDTH_PX // drive.classes.shape[2], WIDTH_PX
        frames = [resize_image(frame, size) for frame in drive.real.frames[:NUM_FRAMES]]
        labels, flows = classes_of((resize_labels(one, size) for one in drive.classes[:NUM_FRAMES]), library), flows_of(frames)
        yield KnownDrive(drive.name, fps, labels, flows, warping_error_of(frames, flows))


def estimated(drive: KnownDrive, library: Library) -> Iterator[PaintedCanvas]:
    """Paint a drive from its label maps."""
    return Canvas(library, look_ahead=round(LOOK_AHEAD_SECONDS * drive.fps), fps=drive.fps).stream(zip(drive.labels))


def print_table(title: str, drives: Sequence[KnownDrive], videos: Iterable[Iterator[PaintedCanvas]], library: Library) -> None:
    """Paint and score some drives."""
    columns = []
    for drive, video in zip(drives, videos, strict=True):
        started = time.process_time()
        paintings = list(video)
        columns.append({"CPU s a frame": (time.process_time() - started) / len(paintings)} | scores_of(paintings, drive, library))
    print(title, *(drive.name for drive in drives), "mean", sep=" | ")
    for name in dict.fromkeys(itertools.chain(*columns)):
        values = [column.get(name, np.nan) for column in columns]
        print(name, *(f"{value:.3f}" for value in (*values, np.nanmean(values))), sep=" | ", flush=True)


def main() -> None:
    """Print a table for the estimated streets, one for those from the truth, and one for the other version."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--drive", nargs=2, action="append", default=[], metavar=("FOLDER", "FPS"))
    parser.add_argument("--seed", type=int, default=400, help="of the first drive; the rules were tuned on 0 and 300")
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="a table for another version of vidgen")
    parser.add_argument("--is-before", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    library = vidgen.Model.load("street", threads=1).library
    cv2.setNumThreads(1)
    scenes = {name: replace(DRIVES[name], seed=options.seed + number) for number, name in enumerate(GENERATED)}
    generated = [generated_drive(name, drive, library) for name, drive in scenes.items()]
    drives = generated + [drive for root, fps in options.drive for drive in filmed_drives(Path(root), float(fps), library)]
    print_table("before" if options.is_before else "now", drives, (estimated(drive, library) for drive in drives), library)
    if options.is_before:
        return
    from vidgen.data.drives.planner import paint  # the other version may lack it

    print_table("scene file", generated, (paint(drive, Canvas(library), NUM_FRAMES) for drive in scenes.values()), library)
    if options.before:
        environment = os.environ | {"PYTHONPATH": str(options.before.resolve())}
        subprocess.run([sys.executable, *sys.argv, "--is-before"], env=environment, check=True)


if __name__ == "__main__":
    main()
