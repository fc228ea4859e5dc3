"""Scores the ground truth that a street model writes, for bench_street_hd.py. Label maps are Cityscapes' ids [T,H,W]."""

import itertools
import json
from pathlib import Path

import cv2
import numpy as np
from street_scores import DETECTOR_ROWS, MIN_BOX_OVERLAP, MIN_OBJECT_PX, MIN_REAL_SCORE, detect, estimated_flows

from flow.files import read_flow
from vidgen.media.images import read_image, read_labels
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.motion import warp
from vidgen.streets.annotations.formats import CLASS_NAMES

FAMILIES = {"vehicles": (26, 27, 28, 29, 30, 31), "people": (24, 25, 32, 33), "signs": (19, 20)}
"""People include two-wheelers."""
OBJECTS = sum(FAMILIES.values(), ())
DETECTED = {"car": "vehicles", "truck": "vehicles", "bus": "vehicles", "person": "people"}
DETECTION_STRIDE = 10


def maps_in(folder: Path) -> np.ndarray:
    """Read a folder of annotations: the frames of `images`, or the ids of any other."""
    read = read_image if folder.name == "images" else read_labels
    return np.stack([read(file) for file in sorted(folder.iterdir())])


def label_scores(is_drawn: np.ndarray, given: np.ndarray) -> dict[str, float]:
    """Return the IoU of all drawn objects with all labeled ones, and the share of each family's pixels that is covered."""
    is_labeled = np.isin(given, OBJECTS)
    covered = {name: is_drawn[mask].mean() for name, ids in FAMILIES.items() if (mask := np.isin(given, ids)).any()}
    return {"IoU": (is_drawn & is_labeled).sum() / (is_drawn | is_labeled).sum(), **covered}


def flow_error(frames: np.ndarray, folder: Path) -> float:
    """Return the absolute error of frames that are warped by the stored flow, where that is valid, relative to DIS's."""
    errors, files = np.zeros(2), sorted((folder / "flow_backward").iterdir())
    for (before, now), file, estimate in zip(itertools.pairwise(frames), files, estimated_flows(frames), strict=True):
        stored, is_valid = read_flow(file)
        for number, flow in enumerate((stored.permute(1, 2, 0).contiguous().numpy(), estimate)):
            errors[number] += cv2.absdiff(warp(before, flow), now)[is_valid[0].numpy()].sum()
    return float(errors[0] / errors[1])


def box_matches(frames: np.ndarray, folder: Path) -> tuple[list[bool], list[bool]]:
    """Tell which of the written cars and people DETR finds, and which of those that it is sure of are written."""
    annotations, is_found, is_written = json.loads((folder / "coco.json").read_bytes())["annotations"], [], []
    for number in range(DETECTION_STRIDE // 2, len(frames), DETECTION_STRIDE):
        own = [
            (one["bbox"], CLASS_NAMES[one["category_id"]].replace("rider", "person"))
            for one in annotations
            if one["image_id"] == number + 1
        ]
        boxes = np.reshape([box for box, name in own if name in DETECTED], (-1, 4)) * DETECTOR_ROWS / frames.shape[1]
        boxes[:, 2:] += boxes[:, :2]
        seen = detect(frames[number])
        families = np.array([DETECTED[name] for _, name in own if name in DETECTED], str)
        seen_families = np.array([DETECTED.get(name, "") for name in seen.names], str)
        matches = (box_overlaps(boxes, seen.boxes) >= MIN_BOX_OVERLAP) & (families[:, None] == seen_families)
        is_found += matches.any(axis=1)[_is_large(boxes)].tolist()
        is_written += matches.any(axis=0)[_is_large(seen.boxes) & (seen_families != "") & (seen.scores >= MIN_REAL_SCORE)].tolist()
    return is_found, is_written


def overlaid(frame: np.ndarray, instances: np.ndarray) -> np.ndarray:
    """Draw the outlines of a frame's classes and instances over it."""
    is_outline = (instances != np.roll(instances, 1, axis=0)) | (instances != np.roll(instances, 1, axis=1))
    return np.where(is_outline[..., None], np.uint8([0, 255, 0]), frame)


def _is_large(boxes: np.ndarray) -> np.ndarray:
    return (boxes[:, 2:] - boxes[:, :2]).max(axis=1) >= MIN_OBJECT_PX
