"""Conditions of a stream: each frame becomes a drawing, or a label map by a trained head, as soon as it arrives."""

from collections.abc import Callable
from pathlib import Path

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.errors import ConfigError, InputError
from vidgen.labeling.conditions import OF_IMAGES, ConditionSettings, draw_image, draw_points, find_people
from vidgen.labeling.estimators import FETCH
from vidgen.labeling.head import FrameFeatures, TrainedHead, to_work_size, work_size
from vidgen.labeling.motion import Evidence, MotionEstimator, flow_confidence
from vidgen.labeling.refine import refine
from vidgen.labeling.steadying import PointSteadier
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.labels import LabelTable

Prepare = Callable[[np.ndarray], np.ndarray]
"""Maps a frame uint8 [H,W,3] to the input that a model reads instead."""

Size = tuple[int, int]
_FADING = 0.8
"""Weight of what was known of the previous frame; the same as for clips."""


class StreamDrawer:
    """Draws frames: uint8 [H,W,3] to uint8 [H,W,3].

    Args:
        settings: what is drawn.
        weights: for drawings of people, the file that finds them; see `vidgen.labeling.estimators`.

    Raises:
        InputError: the drawing needs more than frames, or the file is missing.
    """

    def __init__(self, settings: ConditionSettings, weights: Path | None = None) -> None:
        if settings.kind not in OF_IMAGES and weights is None:
            raise InputError(
                f"{settings.kind}: needs a keypoint detector for a live stream, but none was given",
                hint=f"give the MediaPipe wheel with `weights` ({FETCH})",
            )
        if settings.all_channels or settings.crop or settings.drop:
            raise InputError(
                f"{settings.kind}: the settings all_channels, crop and drop are only supported for clips, not for a stream"
            )
        self._settings = settings
        self._finder = None if settings.kind in OF_IMAGES or weights is None else find_people(settings, weights)
        self._steadier = None if self._finder is None or settings.steady is False else PointSteadier(steady=True)

    def __call__(self, pixels: np.ndarray) -> np.ndarray:
        """The drawing of the next frame."""
        if self._finder is None:
            return draw_image(pixels, self._settings)
        found = self._finder.find(pixels, "the stream")
        if self._steadier is not None:
            found = self._steadier(pixels, found)
        return draw_points(found, pixels, self._settings)[0][0]


class StreamLabeler:
    """Labels frames by a head that learned from painted ones: uint8 [H,W,3] to the ids of a model's files, [h,w].

    What was known of the previous frame follows the motion, so that labels do not flicker.

    Args:
        head: its file.
        table: label table of the model that reads the labels; classes are matched by name.
        size: maps (height, width) of the frames to that of the label maps.
        weights: of the backbone; by default, the published ones.

    Raises:
        ConfigError: the model does not know a class of the head.
        CheckpointError: the file is not a head.
    """

    def __init__(self, head: Path, table: LabelTable, size: Callable[[Size], Size], weights: Path | None = None) -> None:
        self._features = FrameFeatures.of_head(head, weights)
        self._head = TrainedHead.load(head, self._features)
        self._values = _values_of(self._head, table, head)
        self._size = size
        self._motion: MotionEstimator | None = None
        self._before: tuple[Tensor, Evidence] | None = None

    @torch.inference_mode()
    def __call__(self, pixels: np.ndarray) -> np.ndarray:
        """The label map of the next frame."""
        image = to_work_size(pixels)
        height, width = work_size((pixels.shape[0], pixels.shape[1]))
        size = height // 2, width // 2
        if self._motion is None or self._motion.size != size:  # the first frame, or the first one at a new size
            self._motion, self._before = MotionEstimator(size, "dis-fast"), None
        small = self._motion.reduced(image)
        answer = F.interpolate(self._head.probabilities(image, self._features), size=size, mode="bilinear", align_corners=False)
        known = Evidence(answer, torch.ones(1, 1, *size))
        if self._before is not None:
            previous, earlier = self._before
            step = self._motion.between(previous, small)
            known = known.plus(earlier.moved(step.backward, flow_confidence(step.backward, step.forward), _FADING))
        self._before = small, known
        pixels = resize_image(pixels, self._size((pixels.shape[0], pixels.shape[1])))
        numbers, _ = refine(self._head.settled(known.shares[0].numpy(), pixels), pixels)
        ids: np.ndarray = self._values[numbers]
        return ids


def _values_of(head: TrainedHead, table: LabelTable, path: Path) -> np.ndarray:
    """For each score of the head, the id in files of `table`."""
    names = [head.table.names[value] for value in head.classes]
    unknown = next((name for name in names if name not in table.names), None)
    if unknown is not None:
        raise ConfigError(f"{path}: finds the class {unknown}, which the model does not know; it knows {', '.join(table.names)}")
    places = [table.names.index(name) for name in names]
    if table.values is None:
        return np.array([table.colors[place] for place in places], np.uint8)
    values = [table.values[place] for place in places]
    return np.array(values, np.uint16 if max(values) > 255 else np.uint8)
