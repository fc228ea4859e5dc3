"""Tracking and removal of objects on DAVIS, with CPU seconds on one thread.

    python tools/benchmarks/bench_objects.py DAVIS_FOLDER --only removal

The folder has NAME/clip.mp4 and NAME/masks/*.png; see bench_tracking.py for the first table. For the second, the subject of each
clip is pasted over another clip, which is the truth, and removed again by its widened mask. That clip's own subject is an unlabeled
passer-by. PSNR is taken in the hole, and apart where the hole hid the passer-by and where it hid scenery. "Harmed" is the share of
the passer-by's pixels outside the hole that change visibly.
"""

import argparse
import functools
import itertools
import time
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
from bench_tracking import METHODS, tracking_table

from vidgen.editing.renderer import Renderer
from vidgen.media.frames import open_source
from vidgen.media.imaging.interpolation import interpolated
from vidgen.media.imaging.masks import grown
from vidgen.media.imaging.motion import fine_flow
from vidgen.models.runtime import limit_threads
from vidgen.models.scene.edits import Edit, Maps, ObjectEdit
from vidgen.models.scene.store import Scene
from vidgen.system.heap import keep_freed_memory

NUM_FRAMES, SHIFT, WIDENING = 40, 230, 3
PASSER_BY_RIM_PIXELS = 8
VISIBLE_LEVELS = 20


def pasted(subject: np.ndarray, masks: np.ndarray, truth: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Frames with a subject over them, left of the middle where their own subject is, and its masks."""
    subject, masks = np.roll(subject, -SHIFT, axis=2), np.roll(masks > 0, -SHIFT, axis=2)
    masks[:, :, -SHIFT:] = False
    return np.where(masks[..., None], subject, truth), masks


def psnr(found: np.ndarray, truth: np.ndarray, masks: np.ndarray) -> float:
    """In decibels, of all masked pixels together; NaN if there are none."""
    if not masks.any():
        return np.nan
    return float(10 * np.log10(255**2 / np.mean(np.square(found[masks].astype(np.float32) - truth[masks]))))


def textbook(frames: np.ndarray, holes: np.ndarray) -> np.ndarray:
    """Each pixel follows completed flow both ways until it leaves the hole. The rest is inpainted in the middle frame (Telea)."""
    count, height, width = holes.shape
    grid = np.dstack(np.indices((height, width), np.float32)[::-1]).copy()

    def completed(here: int, there: int) -> np.ndarray:
        flow, hidden = fine_flow(frames[here], frames[there]), grown(holes[here], 12)
        ring = grown(hidden, 40) & ~hidden
        points = grid[ring][::29]
        matrix = cv2.findHomography(points, points + flow[ring][::29], cv2.RANSAC, 2)[0] if len(points) > 4 else None
        plane = cv2.perspectiveTransform(grid, np.eye(3) if matrix is None else matrix) - grid
        return plane + interpolated(flow - plane, ~hidden)

    flows = {pair: completed(*pair) for first in range(count - 1) for pair in ((first, first + 1), (first + 1, first))}
    result, sources, is_open = frames.copy(), frames.copy(), holes.copy()
    for index in sorted(range(count), key=lambda index: index != count // 2):
        start = grid[holes[index]]
        sums, weights = np.zeros((len(start), 3)), np.zeros(len(start))
        for way in (range(index, count), range(index, -1, -1)):
            places, active = start, np.arange(len(start))
            for here, there in itertools.pairwise(way):
                places = places + _sampled(flows[here, there], places)
                inside = ((places >= 0) & (places <= (width - 1, height - 1))).all(axis=1)
                places, active = places[inside], active[inside]
                x, y = np.rint(places).astype(int).T
                seen = ~is_open[there, y, x]
                sums[active[seen]] += _sampled(sources[there], places[seen]) / (there - index) ** 2
                weights[active[seen]] += 1 / (there - index) ** 2
                places, active = places[~seen], active[~seen]
        unseen = np.zeros((height, width), bool)
        result[index][holes[index]], unseen[holes[index]] = np.rint(sums / weights.clip(min=1e-9)[:, None]), weights == 0
        result[index] = cv2.inpaint(result[index], unseen.view(np.uint8), 3, cv2.INPAINT_TELEA)
        if index == count // 2:
            sources[index], is_open[index] = result[index], holes[index] & ~unseen
    return result


def _sampled(image: np.ndarray, places: np.ndarray) -> np.ndarray:
    rows = np.resize(places, (len(places) // 1024 + 1, 1024, 2))  # OpenCV refuses one long row
    return cv2.remap(image, rows[..., 0], rows[..., 1], cv2.INTER_LINEAR).reshape(-1, image.shape[2])[: len(places)]


def ours(frames: np.ndarray, holes: np.ndarray, shadows: bool) -> np.ndarray:
    """As `vidgen edit --remove`."""
    scene = Scene(len(frames), holes.shape[1:], lambda index: Maps(holes[index].view(np.uint8)), lambda: frames.__getitem__)
    renderer, edit = Renderer(scene), Edit([ObjectEdit((1,), gone=[(0, len(frames))])], shadows=shadows)
    return np.stack([renderer.frame(index, edit) for index in range(len(frames))])


def scores(result: np.ndarray, truth: np.ndarray, masks: np.ndarray, passer_by: np.ndarray) -> list[float]:
    """PSNR in the hole, on scenery and on the passer-by, and the percentage of the passer-by that is harmed."""
    is_near = np.stack([grown(mask, PASSER_BY_RIM_PIXELS) for mask in passer_by])
    visible = passer_by & ~masks
    harmed = np.abs(result[visible].astype(int) - truth[visible]).max(axis=1) > VISIBLE_LEVELS
    return [*(psnr(result, truth, part) for part in (masks, masks & ~is_near, masks & is_near)), 100 * harmed.mean()]


def removal_table(folders: Sequence[Path], shadows: bool, pairing: int = 1) -> None:
    """Print a line for each pair of clips and method, and the means. A subject goes over the clip `pairing` places later."""
    print("pair | method | hole dB | scenery dB | passer-by dB | harmed % | CPU s")
    methods = {"vidgen": functools.partial(ours, shadows=shadows), "textbook": textbook}
    rows: dict[str, list[list[float]]] = {name: [] for name in methods}
    for place, front in enumerate(folders):
        back = folders[(place + pairing) % len(folders)]
        count = min(NUM_FRAMES, *(open_source(folder / "clip.mp4").count() for folder in (front, back)))
        truth, passer_by = read_clip(back, count)
        frames, masks = pasted(*read_clip(front, count), truth)
        holes = np.stack([grown(mask, WIDENING) for mask in masks])
        for name, method in methods.items():
            began = time.process_time()
            result = method(frames, holes)
            seconds = time.process_time() - began
            rows[name].append([*scores(result, truth, masks, passer_by), seconds])
            print(f"{front.name} on {back.name}", name, *(f"{value:.1f}" for value in rows[name][-1]), sep=" | ", flush=True)
    for name in methods:
        print("mean", name, *(f"{value:.1f}" for value in np.nanmean(rows[name], axis=0)), sep=" | ")


def read_clip(folder: Path, count: int) -> tuple[np.ndarray, np.ndarray]:
    """The first frames of a clip, and the masks of its subject."""
    sources = open_source(folder / "clip.mp4"), open_source(folder / "masks", kind="labels")
    frames, masks = (np.stack([frame.pixels for frame in source.read(0, count)]) for source in sources)
    return frames, masks > 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("davis", type=Path)
    parser.add_argument("--only", choices=("tracking", "removal"))
    parser.add_argument("--clips", nargs="+", help="names; all by default")
    parser.add_argument("--methods", nargs="+", choices=METHODS, default=METHODS, help="of tracking")
    parser.add_argument("--frames", type=int, help="track only so many of each clip")
    parser.add_argument("--keep", type=Path, help="folder for the label maps")
    parser.add_argument("--pairing", type=int, default=1, help="paste each subject over the clip so many places later")
    parser.add_argument("--no-shadows", action="store_true", help="look for none, as the textbook method")
    options = parser.parse_args()
    limit_threads(1)
    cv2.setNumThreads(1)
    keep_freed_memory()
    clips = [options.davis / name for name in options.clips or ()] or sorted(
        clip.parent for clip in options.davis.glob("*/clip.mp4")
    )
    if not clips:
        parser.error(f"{options.davis}: has no NAME/clip.mp4")
    if options.only != "removal":
        tracking_table(clips, options.methods, options.keep, options.frames)
    if options.only != "tracking":
        removal_table(clips, not options.no_shadows, options.pairing)
