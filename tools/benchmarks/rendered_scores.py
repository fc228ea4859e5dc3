"""Scores of a video against the true flow and frames of a rendered drive."""

from dataclasses import dataclass

import cv2
import numpy as np
import torch
from bench_streets import TABLE, Drive
from street_scores import estimated_flows

from vidgen.data import drives as generated
from vidgen.evaluation.look import graded_look_tokens, look_distance
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import is_kind_of

SIZE = (256, 512)
FOLLOWED = {"road": "road", "houses": "building"}
MIN_MOTION_PX, STUCK_SHARE = 1.0, 0.25
"""A pixel sticks if it should move by the first, and moves by less than the second times its true motion."""
MINUTE = generated.Drive(seed=2027, size=SIZE, fps=15.0)


@dataclass(frozen=True)
class RenderedDrive:
    """A drive with its true flow [T-1,H,W,2] into each previous frame, and its occlusions, bool [T-1,H,W]."""

    drive: Drive
    flows: np.ndarray
    is_occluded: np.ndarray


def graded_look(frames: list[np.ndarray], real: list[np.ndarray], real_look: torch.Tensor) -> float:
    """Return the look distance of some frames after they got the color histograms of the real ones."""
    return look_distance(graded_look_tokens(frames, real), real_look)


def motion_scores(frames: np.ndarray, truth: RenderedDrive) -> dict[str, float]:
    """Compare the motion that DIS sees in a video with the true motion."""
    seen = estimated_flows(frames)
    along, whole = (np.einsum("...c,...c", flows, truth.flows) for flows in (seen, truth.flows))
    moves = ~truth.is_occluded & (whole > MIN_MOTION_PX**2)
    masks = {name: moves & is_kind_of(TABLE.names, kind)[truth.drive.classes[1:]] for name, kind in FOLLOWED.items()}
    scores = {name: _mean(along[mask]) / _mean(whole[mask]) for name, mask in masks.items()}
    return scores | {"stuck": _mean((along < STUCK_SHARE * whole)[np.any(list(masks.values()), axis=0)])}


def pixel_scores(frames: np.ndarray, truth: RenderedDrive) -> dict[str, float]:
    """Return mean errors in levels of 255: along the true flow, and against the true frames where the past is of no use."""
    warped = np.stack([warp(frame, flow, cv2.INTER_CUBIC) for frame, flow in zip(frames[:-1], truth.flows, strict=True)])
    changes, errors = (np.abs(frames[1:].astype(np.int16) - other) for other in (warped, truth.drive.real.frames[1:]))
    return {
        "warping error": _mean(changes[~truth.is_occluded]),
        "error where uncovered": _mean(errors[truth.is_occluded]),
        "error of cars": _mean(errors[is_kind_of(TABLE.names, "car")[truth.drive.classes[1:]]]),
    }


def _mean(values: np.ndarray) -> float:
    return float(values.mean()) if values.size else np.nan
