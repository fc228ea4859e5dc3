"""Overlap J and boundary F of `vidgen label` on DAVIS, without the first and the last frame, with CPU seconds.

The first table of bench_objects.py. Methods: vidgen from one `word`, from the first `mask`, from its `box` or from a `click` in its
middle; `every-frame`, as `word` but with SAM on all frames; `head`, vidgen offline; `sam-alone`, SAM on every fourth whole frame
and scored on those. Seconds leave out imports. "Missed" is the share of the subject that a removal would leave, in the worst tenth
of the frames.

Source: Perazzi et al., "A Benchmark Dataset and Evaluation Methodology for Video Object Segmentation", CVPR 2016.
"""

import itertools
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest import mock

import cv2
import numpy as np

import vidgen
from vidgen.labeling import tracking
from vidgen.labeling.tracking import sigmoid
from vidgen.media.frames import open_source
from vidgen.media.imaging.masks import depth_inside, overlap
from vidgen.models.scene.edits import Maps, Selection
from vidgen.models.scene.plate import Plate
from vidgen.models.scene.store import Scene
from vidgen.models.weights import hub
from vidgen.models.weights.sam import MAX_POINTERS, Memory, Sam

METHODS = ("word", "mask", "box", "click", "every-frame", "head", "sam-alone")
WORDS = {
    "bmx-trees": "cyclist",
    "car-shadow": "car",
    "cows": "cow",
    "drift-straight": "car",
    "horsejump-high": "horse",
    "kite-surf": "surfer",
    "parkour": "man",
    "scooter-black": "scooter",
}
"""For the clips whose name is not that of their subject."""
_TOLERANCE = 0.008
"""Of the boundary measure, as a share of the diagonal."""


def boundary_measure(found: np.ndarray, truth: np.ndarray) -> float:
    """The F-score of the outlines of two masks."""
    outlines = [cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)) for mask in (found, truth)]
    if not all(outline.any() for outline in outlines):
        return float(outlines[0].any() == outlines[1].any())
    precision, recall = (
        np.mean(cv2.distanceTransform(1 - other, cv2.DIST_L2, 5)[own > 0] <= np.ceil(_TOLERANCE * np.hypot(*truth.shape)))
        for own, other in (outlines, outlines[::-1])
    )
    return float(2 * precision * recall / max(precision + recall, 1e-9))


def sam_alone(sam: Sam, clip: Path, first: np.ndarray) -> Iterator[tuple[int, np.ndarray]]:
    """Masks of every fourth frame, without crops and flow."""
    features = (sam.embed(frame.pixels) for frame in itertools.islice(open_source(clip), 0, None, 4))
    prompted = sam.remember(next(features), first.astype(np.float32))
    memories: list[Memory] = []
    for number, frame in enumerate(features, 1):
        if found := sam.find(frame, prompted, memories[: MAX_POINTERS - 1]):
            memories.insert(0, sam.remember(frame, sigmoid(cv2.resize(found.logits, first.shape[::-1])), found.pointer))
        yield 4 * number, cv2.resize(found.logits, first.shape[::-1]) > 0 if found else np.zeros_like(first)


def missed_share(frames: Sequence[np.ndarray], found: Mapping[int, np.ndarray], truth: Sequence[np.ndarray]) -> float:
    """The mean share of the true mask that a removal does not replace, over the worst tenth of the frames."""
    if len(found) < len(frames):
        return np.nan
    scene = Scene(len(frames), truth[0].shape, lambda index: Maps(found[index].view(np.uint8)), lambda: frames.__getitem__)
    plate = Plate(scene, Selection((1,)))
    shares = [np.mean(plate.alpha(index, found[index])[mask] < 0.5) for index, mask in enumerate(truth) if mask.any()]
    return float(np.mean(sorted(shares)[-max(1, len(shares) // 10) :]))


def measure(sam: Sam, folder: Path, method: str, out: Path, num_frames: int | None = None) -> list[float]:
    """The columns of one clip; its label maps are written to `out`."""
    cut = f"[0:{num_frames}]" if num_frames else ""
    clip = folder / f"clip.mp4{cut}"
    masks = open_source(folder / f"masks{cut}", kind="labels")
    truth = [frame.pixels > 0 for frame in masks]
    left, top, width, height = cv2.boundingRect(truth[0].view(np.uint8))
    x, y = cv2.minMaxLoc(depth_inside(truth[0]))[3]
    prompts = {"box": {"boxes": [f"{left},{top},{left + width},{top + height}"]}, "click": {"clicks": [f"{x},{y}"]}}
    prompts["word"] = prompts["every-frame"] = {"find": [WORDS.get(folder.name, folder.name)]}
    report: dict[str, Any]
    began = time.process_time()
    if method == "sam-alone":
        found, report = dict(sam_alone(sam, clip, truth[0])), {"confidence": np.nan, "lost": {}}
    else:
        prompt = prompts.get(method, {"painted": masks.paths[:1]})
        with mock.patch.multiple(tracking, _FIRST_STEP=1, _MAX_STEP=1) if method == "every-frame" else nullcontext():
            report = vidgen.label(clip, **prompt, method="head" if method == "head" else "sam").save(out, overwrite=True)
        found = {index: frame.pixels > 0 for index, frame in enumerate(open_source(out, kind="labels"))}
    seconds, scored = time.process_time() - began, [index for index in found if 0 < index < len(truth) - 1]
    overlaps, boundaries = (np.array([score(found[at], truth[at]) for at in scored]) for score in (overlap, boundary_measure))
    named = np.array([any(first <= at <= last for runs in report["lost"].values() for first, last in runs) for at in scored])
    counts = (overlaps < 0.5).sum(), named[overlaps < 0.5].sum(), named[overlaps > 0.7].sum()
    missed = missed_share([frame.pixels for frame in open_source(clip)], found, truth)
    return [overlaps.mean(), boundaries.mean(), missed, report["confidence"], seconds, *counts]


def tracking_table(folders: Sequence[Path], methods: Sequence[str], keep: Path | None, num_frames: int | None = None) -> None:
    """Print a line for each method and clip, and the means; `keep` gets the label maps as METHOD/NAME.mkv."""
    sam = hub.load(hub.SAM)
    print("method | clip | J | F | missed | confidence | CPU s | frames with J < .5 | of those named lost | named lost with J > .7")
    with tempfile.TemporaryDirectory() as scratch:
        for method in methods:
            rows = []
            for folder in folders:
                rows.append(measure(sam, folder, method, Path(keep or scratch, method, f"{folder.name}.mkv"), num_frames))
                print(method, folder.name, *(f"{value:.3g}" for value in rows[-1]), sep=" | ", flush=True)
            print(method, "mean", *(f"{value:.3g}" for value in np.mean(rows, axis=0)), sep=" | ")
