"""Films the canvases of a street with a vid2vid generator."""

import functools
from dataclasses import dataclass, replace
from typing import Any

import cv2
import numpy as np

from vidgen.inference.facts import Facts
from vidgen.inference.session import Backend, fit, flow_array, image_array
from vidgen.media.imaging import pixels
from vidgen.media.imaging.conditions import pad_to_multiple, resize_image
from vidgen.media.label_names import nearest_classes
from vidgen.media.labels import IGNORED
from vidgen.streets.canvas import PaintedCanvas


@dataclass(frozen=True)
class CanvasNetwork:
    """A network that reads canvases."""

    facts: Facts
    backend: Backend

    def step(self, painting: PaintedCanvas, class_names: tuple[str, ...], state: Any) -> tuple[np.ndarray, Any]:
        """Its frame uint8 [H,W,3] for a painting with these classes, and its next state."""
        size, multiple = (painting.labels.shape[0], painting.labels.shape[1]), self.facts.size_multiple
        assert self.facts.table is not None
        own_classes = _relabeling(class_names, self.facts.table.names)
        condition = {
            "labels": pad_to_multiple(own_classes.take(painting.labels), multiple),
            "frames": image_array(painting.image, size, multiple),
        }
        if self.facts.condition.camera_flow:
            condition["camera_flow"] = flow_array(painting.flow, multiple)
        if self.facts.reads_surfaces:
            condition["surfaces"] = pad_to_multiple(_doubled_planes(painting.surfaces()), multiple)
        frame, state = self.backend.step({name: array[None, None] for name, array in condition.items()}, state, 0)
        return fit(pixels.quantize(frame).transpose(1, 2, 0), size, size), state


def _doubled_planes(image: np.ndarray) -> np.ndarray:
    """Repeat the pixels of [h,w,C]; returns [C,2h,2w]."""
    height, width, num_channels = image.shape
    doubled = cv2.resize(np.vstack(cv2.split(image)), None, fx=2, fy=2, interpolation=cv2.INTER_NEAREST_EXACT)
    return doubled.reshape(num_channels, 2 * height, 2 * width)


@functools.lru_cache(8)
def _relabeling(given: tuple[str, ...], known: tuple[str, ...]) -> np.ndarray:
    """The known class for each given one, int [256]."""
    nearest = nearest_classes(given, known)
    return np.array([nearest.get(label, IGNORED) for label in range(256)])


@dataclass(frozen=True)
class StreetGenerator:
    """The networks of a street model.

    Attributes:
        class_names: those of the canvases.
        retoucher: the network of a `sims` model, which sees each canvas alone before the sequential one does.
        is_fine_tuned: whether the sequential one has learned from a user's footage.
    """

    class_names: tuple[str, ...]
    sequential: CanvasNetwork
    retoucher: CanvasNetwork | None = None
    is_fine_tuned: bool = False

    def step(self, painting: PaintedCanvas, state: Any) -> tuple[np.ndarray, Any]:
        """Return the frame of a canvas, uint8 [H,W,3], and the next state."""
        if self.retoucher is not None:
            retouched, _ = self.retoucher.step(painting, self.class_names, None)
            painting = replace(painting, image=retouched)
        return self.sequential.step(painting, self.class_names, None if painting.is_cut else state)

    def restyle(self, painting: PaintedCanvas) -> np.ndarray:
        """Add to a drive's own frame what a fine-tuned network would change, so that the frame keeps its size and detail.

        The network gets no past: footage is steady already, and its estimated flow would only blur it.
        """
        if not self.is_fine_tuned:
            return painting.image
        canvas = resize_image(painting.image, painting.labels.shape)
        frame, _ = self.step(replace(painting, image=canvas), None)
        change = cv2.resize(cv2.subtract(frame, canvas, dtype=cv2.CV_16S), painting.image.shape[1::-1])
        return cv2.add(painting.image, change, dtype=cv2.CV_8U)
