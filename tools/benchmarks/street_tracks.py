"""Measure how well the vehicles of a street hold together, and the time and memory that its canvases take.

python tools/benchmarks/street_tracks.py                                 headings and identities on procedural drives
python tools/benchmarks/street_tracks.py --strips LABELS [INSTANCES]     each near object along its track, and CPU seconds
python tools/benchmarks/street_tracks.py --memory 3000                   the peak memory along a long drive
"""

import argparse
import itertools
import time
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
from street_drives import DRIVES, TOWN

import vidgen
from vidgen.data.drives import TABLE, DriveFrame
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_recognition import LabelReader
from vidgen.media.label_roles import NO_CLASS
from vidgen.streets.canvas import Canvas, PaintedCanvas
from vidgen.streets.library import fleet
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner

VEHICLES = ("car", "truck", "bus")
FIRST_FRAME = 135
"""Here, cross traffic enters the junctions."""
NUM_FRAMES = 60
LOOK_AHEAD = 30
MIN_SIDE = 0.025
"""Frame widths. A vehicle counts where it shows as many pixels as a square of this side."""
MAX_ERROR = np.radians(45)
MIN_LOOK_FRAMES = 3
"""A look counts if a vehicle has it in this many frames."""
CROP_PX, NUM_CROPS = (150, 100), 10
INSTANCES = {
    "lasting ids": lambda ids, _: ids,
    "changing ids": lambda ids, random: random.permutation(2**16)[ids],
    "no instances": lambda *_: None,
}

Drawn = tuple[np.ndarray, Mapping[int, tuple[float, Hashable]]]
"""A map of ids, and the heading and the look of each."""


def count_errors(truths: Iterable[DriveFrame], drawings: Iterable[Drawn]) -> Counter[str]:
    """Compare each true vehicle with the drawn one that covers most of it."""
    counts: Counter[str] = Counter()
    looks: dict[int, Counter[Hashable]] = defaultdict(Counter)
    for truth, (ids, vehicles) in zip(truths, drawings, strict=True):
        areas = np.bincount(truth.instances.ravel())[1:]
        for number in 1 + np.flatnonzero(areas >= (MIN_SIDE * ids.shape[1]) ** 2):
            if number not in truth.objects or truth.objects[number].body.name not in VEHICLES:
                continue
            mask = truth.instances == number
            partner = int(np.bincount(ids[mask]).argmax())
            counts.update(views=1, missed=int(not partner))
            if partner:
                heading, look = vehicles[partner]
                error = heading + truth.camera.heading - truth.objects[number].pose.heading
                counts["wrong"] += int(np.cos(error) < np.cos(MAX_ERROR))
                counts["iou"] += np.count_nonzero(mask & (ids == partner)) / np.count_nonzero(mask | (ids == partner))
                looks[number][look] += 1
    changed = sum(sum(frames >= MIN_LOOK_FRAMES for frames in one.values()) > 1 for one in looks.values())
    return counts + Counter(tracks=len(looks), changed=changed)


def shares_of(counts: Counter[str]) -> dict[str, float]:
    """Turn the result of `count_errors` into a row of the table."""
    views, tracks = max(1, counts["views"]), max(1, counts["tracks"])
    return {
        "wrong heading": counts["wrong"] / views,
        "changed look": counts["changed"] / tracks,
        "missed": counts["missed"] / views,
        "IoU": counts["iou"] / views,
    }


def plans_of(truths: Iterable[DriveFrame], look_ahead: int, instances: str) -> Iterator[Plan]:
    """Plan a procedural drive with one of `INSTANCES`."""
    planner = Planner(TABLE.names, fleet.shapes(), look_ahead=look_ahead, fps=TOWN.fps)
    random = np.random.default_rng(0)
    yield from filter(None, (planner.push(truth.labels, INSTANCES[instances](truth.instances, random)) for truth in truths))
    yield from planner.finish()


def hulls_of(plan: Plan) -> Drawn:
    """Draw the vehicles of a plan as their convex hulls."""
    ids = np.zeros(plan.geometry.labels.shape, np.int32)
    for vehicle in plan.vehicles:
        cv2.fillConvexPoly(ids, plan.pinhole.polygon_px(vehicle.hull_m, ids.shape[1]), (vehicle.identity,))
    return ids, {one.identity: (one.pose.heading, one.identity) for one in plan.vehicles}


def track_scores(seed: int, look_ahead: int, kinds: Iterable[str]) -> dict[str, dict[str, float]]:
    """Return the table over all procedural drives, for some kinds of `INSTANCES`; the jam has rows of its own."""
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for number, drive in enumerate(DRIVES.values()):
        truths = list(replace(drive, seed=seed + number).frames(NUM_FRAMES, FIRST_FRAME))
        for instances in kinds:
            row = f"{look_ahead} frames ahead, {instances}"
            counts = count_errors(truths, map(hulls_of, plans_of(truths, look_ahead, instances)))
            totals[f"{row}, {'jam' if drive.traffic == 'jam' else 'other drives'}"] += counts
    return {row: shares_of(counts) for row, counts in totals.items()}


def strips_of(paintings: Iterable[PaintedCanvas]) -> np.ndarray:
    """Return a row of crops for each vehicle, person and two-wheeler that comes near."""
    crops, near = defaultdict(list), set()
    for painting in paintings:
        for identity in np.unique(painting.ids[painting.ids > 0]):
            left, top, width, height = cv2.boundingRect((painting.ids == identity).view(np.uint8))
            size_px = np.ceil(1.3 * max(width / CROP_PX[0], height / CROP_PX[1]) * np.array(CROP_PX)).astype(int)
            corner_px = (left + width // 2, top + height // 2) - size_px // 2
            crop = cv2.warpAffine(painting.image, np.column_stack([np.eye(2), -corner_px]), size_px)
            crops[identity].append(cv2.resize(crop, CROP_PX, interpolation=cv2.INTER_AREA))
            if height > 2 * MIN_SIDE * painting.ids.shape[1]:
                near.add(identity)
    rows = [np.hstack(np.array(crops[one])[np.linspace(0, len(crops[one]) - 1, NUM_CROPS).astype(int)]) for one in sorted(near)]
    return np.vstack(rows or [np.zeros((1, NUM_CROPS * CROP_PX[0], 3), np.uint8)])


def paint(model: vidgen.Model, labels: Path, instances: Path | None = None) -> tuple[list[PaintedCanvas], float]:
    """Paint the canvases of a short drive; also returns the CPU seconds of one."""
    inputs, reader = model.open(labels, instances=instances), LabelReader(model.table)
    reader.inspect(inputs.main)
    size = model.working_size(inputs.main.size)
    classes = [reader.read(replace(frame, pixels=resize_labels(frame.pixels, size))) for frame in inputs.main]
    ids = [resize_labels(frame.pixels, size) for frame in inputs.further.get("instances", ())]
    started = time.process_time()
    paintings = list(Canvas(model.library, look_ahead=LOOK_AHEAD).stream(itertools.zip_longest(classes, ids)))
    return paintings, (time.process_time() - started) / len(paintings)


def peak_megabytes(model: vidgen.Model, num_frames: int) -> list[int]:
    """Drive without a cut, and return the peak memory of the process after each fifth of the way (Linux)."""
    import resource

    classes = nearest_classes(TABLE.names, model.library.class_names)
    into_library = np.array([classes.get(label, NO_CLASS) for label in range(TABLE.num_classes)], np.uint8)
    maps = ((into_library[one.labels], one.instances) for one in replace(TOWN, size=(144, 256)).frames(num_frames))
    paintings = Canvas(model.library, look_ahead=LOOK_AHEAD).stream(maps)
    peaks = [resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024 for _ in paintings]
    return [int(part[-1]) for part in np.array_split(peaks, 5)]


def main() -> None:
    """Print one of the measurements."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=200, help="of the first drive; the planner was tuned on lower ones")
    parser.add_argument("--look-ahead", type=int, default=LOOK_AHEAD, metavar="FRAMES")
    parser.add_argument("--instances", nargs="+", choices=INSTANCES, default=["lasting ids", "no instances"])
    parser.add_argument("--strips", type=Path, nargs="+", metavar=("LABELS", "INSTANCES"))
    parser.add_argument("--memory", type=int, metavar="FRAMES")
    parser.add_argument("-o", "--out", type=Path, default=Path("strips.png"))
    options = parser.parse_args()
    cv2.setNumThreads(1)
    if options.strips:
        paintings, seconds = paint(vidgen.load("street"), *options.strips)
        images.write_png(options.out, strips_of(paintings))
        print(f"{options.out} | CPU s a canvas {seconds:.3f}")
    elif options.memory:
        print("peak MB", *peak_megabytes(vidgen.load("street"), options.memory))
    else:
        for row, scores in track_scores(options.seed, options.look_ahead, options.instances).items():
            print(row, *(f"{name} {value:.3f}" for name, value in scores.items()), sep=" | ")


if __name__ == "__main__":
    main()
