"""A translation that shows how a vid2vid model makes each frame."""

from collections import deque
from collections.abc import Iterator
from typing import Any

import numpy as np

from vidgen.errors import ConfigError
from vidgen.inference.backends.pytorch import TorchBackend
from vidgen.inference.inputs import FRAMES
from vidgen.inference.model import Inputs, Model, Options, Translated, Translation
from vidgen.inference.streaming import LayOut
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.panels import add_caption, grid
from vidgen.media.imaging.pixels import to_pixels
from vidgen.models.translators.base import Steps
from vidgen.types import Condition

_NUM_COLUMNS = 4
_MAX_PANEL_WIDTH = 960
"""A sheet is no wider than 4K video."""


class Explanation(Translation):
    """Each frame is a sheet: input, canvas, flow, warped past, occlusion mask, foreground, background, and the result.

    A model without a canvas shows the previous frame in its place. A street has a row above these: its map, depth and surfaces, and
    what the generator added to its canvas.

    Raises:
        ConfigError: the model is no vid2vid or does not run on torch, or first frames are given.
    """

    _is_sheet = True

    def __init__(self, model: Model, inputs: Inputs, options: Options) -> None:
        if model.kind != "vid2vid":
            raise ConfigError(f"`explain`: is for vid2vid models, but {model.path} is {model.kind}")
        if inputs.first_frames:
            raise ConfigError("`explain`: cannot be used with `first_frame`, since the model does not generate that frame")
        if FRAMES in inputs.further:
            raise ConfigError("`explain`: cannot be used with `frames`, since the given frames are used instead of generated ones")
        super().__init__(model, inputs, options)

    def panels(self) -> Iterator[dict[str, np.ndarray]]:
        """Yield the panels of each frame by name, all in one size and without captions."""
        backend = _ExplainingBackend(self.model)
        for frame in self.model.with_backend(backend).stream(self.inputs, self.options):
            yield self._panels(frame, backend.parts.popleft())

    def _prepare(self, *, side_by_side: bool) -> tuple[Model, LayOut]:
        backend = _ExplainingBackend(self.model)
        return self.model.with_backend(backend), lambda frame: self._sheet(frame, backend.parts.popleft())

    def _sheet(self, frame: Translated, parts: dict[str, np.ndarray]) -> np.ndarray:
        return grid([add_caption(image, name) for name, image in self._panels(frame, parts).items()], _NUM_COLUMNS)

    def _panels(self, frame: Translated, parts: dict[str, np.ndarray]) -> dict[str, np.ndarray]:
        height, width = self.model.facts.result_size(self.model.working_size(self.inputs.main.size, self.options.work_size))
        scale = min(1.0, _MAX_PANEL_WIDTH / width)
        panel_size = round(scale * height), round(scale * width)
        unpadded = {name: np.ascontiguousarray(image[:height, :width]) for name, image in parts.items()}
        panels = {"input": frame.preview(), **unpadded, "frame": frame.pixels}
        panels = self.model._panels(frame, unpadded.get("frame", frame.pixels), panel_size) | panels
        return {name: resize_image(image, panel_size) for name, image in panels.items()}


class _ExplainingBackend(TorchBackend):
    """Keeps the parts of each frame until they are taken."""

    def __init__(self, model: Model) -> None:
        super().__init__(model.translator, model.runtime)
        self.parts: deque[dict[str, np.ndarray]] = deque()

    def _translated(self, condition: Condition, state: Any) -> tuple[Any, Any]:
        output, state = super()._translated(condition, state)
        self._keep(self.translator.explain(condition, output))
        return output, state

    def _finished(self, steps: Steps, drawn: Any) -> Any:
        finished = super()._finished(steps, drawn)
        self._keep(steps.explain(drawn))
        return finished

    def _keep(self, parts: dict[str, Any]) -> None:
        self.parts.append({name: to_pixels(image)[0] for name, image in parts.items()})
