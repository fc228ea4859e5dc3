"""The scores of a generated drive against the real one, for bench_streets.py. Videos are uint8 [T,H,W,3]."""

import functools
import itertools
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
import torch

import vidgen
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.pixels import to_tensor
from vidgen.media.imaging.sharpness import fine_contrast
from vidgen.media.label_names import nearest_classes
from vidgen.models.weights import hub

FOLLOWING = ("road", "sidewalk", "building")
MOTION_ROWS = 352
ABOVE_THE_HOOD = 0.8
SIMILARITY_SIZE = (252, 336)
SIMILARITY_STRIDE, DETECTION_STRIDE = 3, 5
"""These networks see only every so many frames."""
DETECTOR, DETECTOR_REVISION = "facebook/detr-resnet-50", "1d5f47bd3bdd2c4bbfa585418ffe6da5028b4c0b"
DETECTOR_ROWS = 480
MIN_CAR_PX, CAR_SIZE = 40, (112, 140)
DETECTED = ("car", "person", "bicycle", "traffic light")
MIN_REAL_SCORE, MIN_FOUND_SCORE, MIN_BOX_OVERLAP, MIN_OBJECT_PX = 0.7, 0.5, 0.5, 20


@dataclass(frozen=True)
class Detections:
    """The objects of a frame: class names [N], boxes [N,4] in pixels of `DETECTOR_ROWS` rows, and scores [N]."""

    names: np.ndarray
    boxes: np.ndarray
    scores: np.ndarray


class Measured:
    """A video with what the scores need of it, each computed once."""

    def __init__(self, frames: np.ndarray) -> None:
        self.frames = frames
        _, height, width, _ = frames.shape
        self.small = [resize_image(frame, (MOTION_ROWS, MOTION_ROWS * width // height)) for frame in frames]

    @functools.cached_property
    def flows(self) -> np.ndarray:
        """From each frame into the previous one, by DIS."""
        return estimated_flows(self.small)

    @functools.cached_property
    def warping_error(self) -> float:
        """The mean squared difference along its own flow, without an occlusion mask."""
        rows, columns = np.indices(self.flows.shape[1:3], np.float32)
        errors = []
        for (before, now), flow in zip(itertools.pairwise(self.small), self.flows, strict=True):
            moved = cv2.remap(
                before, columns + flow[..., 0], rows + flow[..., 1], cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE
            )
            errors.append(np.square(moved.astype(np.float32) - now).mean())
        return float(np.mean(errors))

    @functools.cached_property
    def gradient_energy(self) -> float:
        """The mean squared difference of neighboring pixels."""
        return float(
            np.mean([np.square(np.diff(frame.astype(np.float32), axis=axis)).mean() for frame in self.small for axis in (0, 1)])
        )

    @functools.cached_property
    def features(self) -> torch.Tensor:
        """DINOv2's patch features, [N,C,h,w]."""
        network = hub.load(hub.DINOV2)
        return torch.cat(
            [network(to_tensor(resize_image(frame, SIMILARITY_SIZE))[None]) for frame in self.frames[::SIMILARITY_STRIDE]]
        )

    @functools.cached_property
    def report(self) -> Any:
        """What `vidgen evaluate --consistency` finds."""
        return vidgen.evaluate(self.frames, metrics="frame_diff", eval_height=32, findings=True, consistency=True)

    @functools.cached_property
    def detections(self) -> list[Detections]:
        """DETR's objects."""
        return [detect(frame) for frame in self.frames[DETECTION_STRIDE - 1 :: DETECTION_STRIDE]]


def estimated_flows(frames: Iterable[np.ndarray]) -> np.ndarray:
    """Return the flow that DIS finds from each frame into the previous one, [T-1,H,W,2]."""
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    grays = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames]
    return np.stack([search.calc(now, before, None) for before, now in itertools.pairwise(grays)])


def motion_scores(result: Measured, real: Measured, classes: np.ndarray, class_names: Sequence[str]) -> dict[str, float]:
    """The share of the real motion that each class follows, sum(a . b) / sum(b . b), the flow error, and the steadiness."""
    classes = np.stack([resize_labels(one, real.flows.shape[1:3]) for one in classes[1:]]).ravel()
    along, whole = (np.bincount(classes, (flows * real.flows).sum(axis=-1).ravel(), 256) for flows in (result.flows, real.flows))
    scores = {
        FOLLOWING[index]: along[label] / (whole[label] or np.nan)
        for index, label in nearest_classes(FOLLOWING, class_names).items()
    }
    report = vidgen.evaluate(result.frames, target=real.frames, strides=(1,), eval_height=MOTION_ROWS, metrics=["tof"])
    return scores | {
        "tOF": report["tof"],
        "warping": result.warping_error / real.warping_error,
        "sharpness": result.gradient_energy / real.gradient_energy,
    }


def road_scores(result: Measured, real: Measured, road: np.ndarray) -> dict[str, float]:
    """Compare the road's fine contrast from frame 10 on with the real one's, and that of frame 20 with that of frame 0."""
    if len(road) <= 20:
        return {}
    rows = slice(int(ABOVE_THE_HOOD * road.shape[1]))
    ours, true = (
        np.array([fine_contrast(video.frames[number, rows], road[number, rows]) for number in range(0, len(road), 5)])
        for video in (result, real)
    )
    return {"fine contrast": ours[2:].mean() / true[2:].mean(), "contrast kept": ours[4] / ours[0]}


def similarity(result: Measured, real: Measured) -> float:
    """The mean cosine between DINOv2's patch features."""
    return float(torch.cosine_similarity(result.features, real.features).mean())


def car_likeness(frames: np.ndarray, real: np.ndarray, cars: np.ndarray) -> Iterator[float]:
    """Compare the box of each large car in both videos by the mean cosine of DINOv2's patches, given ids that are 0 elsewhere."""
    network = hub.load(hub.DINOV2)
    for number in range(DETECTION_STRIDE - 1, len(frames), DETECTION_STRIDE):
        for car in np.unique(cars[number][cars[number] > 0]):
            left, top, width, height = cv2.boundingRect((cars[number] == car).view(np.uint8))
            if min(width, height) >= MIN_CAR_PX and top < ABOVE_THE_HOOD * len(real[number]):
                crops = [resize_image(video[number, top : top + height, left : left + width], CAR_SIZE) for video in (frames, real)]
                drawn, filmed = (network(to_tensor(crop[None]))[0] for crop in crops)
                yield float(torch.cosine_similarity(drawn, filmed, dim=0).mean())


def objects_found(result: Measured, real: Measured) -> float:
    """The share of DETR's clear objects in the real frames that it finds in the result too."""
    is_found = []
    for ours, true in zip(result.detections, real.detections, strict=True):
        is_large = (true.boxes[:, 2:] - true.boxes[:, :2]).max(axis=1) >= MIN_OBJECT_PX
        is_wanted = np.isin(true.names, DETECTED) & (true.scores >= MIN_REAL_SCORE) & is_large
        matches = (box_overlaps(true.boxes, ours.boxes) >= MIN_BOX_OVERLAP) & (true.names[:, None] == ours.names)
        is_found += matches.any(axis=1)[is_wanted].tolist()
    return float(np.mean(is_found)) if is_found else np.nan


def detect(frame: np.ndarray) -> Detections:
    """The objects with at least `MIN_FOUND_SCORE`."""
    processor, network = _detector()
    size = DETECTOR_ROWS, DETECTOR_ROWS * frame.shape[1] // len(frame)
    with torch.inference_mode():
        output = network(**processor(images=resize_image(frame, size), do_resize=False, return_tensors="pt"))
    (found,) = processor.post_process_object_detection(output, MIN_FOUND_SCORE, [size])
    names = np.array([network.config.id2label[label] for label in found["labels"].tolist()], str)
    return Detections(names, found["boxes"].numpy(), found["scores"].numpy())


@functools.cache
def _detector() -> tuple[Any, Any]:
    from transformers import AutoImageProcessor, DetrForObjectDetection

    processor = AutoImageProcessor.from_pretrained(DETECTOR, revision=DETECTOR_REVISION)
    return processor, DetrForObjectDetection.from_pretrained(DETECTOR, revision=DETECTOR_REVISION).eval()
