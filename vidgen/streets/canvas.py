"""The canvas of a street: pieces of photos, laid where a label map asks for them. A generator makes a filmed frame of it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.precipitation import overlay
from vidgen.imaging.weather import Weather
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.painter import Painter
from vidgen.streets.library import Library, fleet
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.lighting.daylight import Daylight
from vidgen.streets.lighting.stage import Falling, Lighting
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner


@dataclass(frozen=True)
class PaintedCanvas:
    """A canvas, and what a generator needs to know about it.

    Attributes:
        image: uint8 [H,W,3].
        labels: the classes that it shows, uint8 [H,W]; objects have the outlines that they were drawn with.
        flow: how its surfaces and objects have moved: float32 [H,W,2], pixels into the previous canvas.
        is_cut: whether a shot begins here.
        ids: the track of the vehicle or figure at each pixel, int32 [H,W]; 0 elsewhere.
    """

    image: np.ndarray
    labels: np.ndarray
    flow: np.ndarray
    is_cut: bool
    ids: np.ndarray
    drawing: Drawing
    falling: Falling | None = None

    @property
    def depth_m(self) -> np.ndarray:
        """The depth along the camera's axis, float32 [H,W]; infinite in the sky."""
        return self.drawing.depth_m

    def finish(self, frame: np.ndarray) -> np.ndarray:
        """Add rain or snow to the generator's frame. They do not follow the flow, so the generator would smear them."""
        return frame if self.falling is None else overlay(frame, self.falling.alpha, self.falling.level)


class Canvas:
    """Paints the canvases of one video, in constant memory.

    Args:
        seed, own: see `Retrieval`.
        daylight, weather: others than those of the photos. They change no house and no car.
    """

    def __init__(
        self,
        library: Library,
        seed: int = 0,
        own: int | None = None,
        daylight: Daylight | None = None,
        weather: Weather | None = None,
    ) -> None:
        self._library = library
        self._seed = seed
        self._own = own
        self._daylight = daylight
        self._weather = weather
        self._planner = Planner(library.class_names, fleet.shapes(), seed)
        self._retrieval: Retrieval | None = None

    def step(self, labels: np.ndarray, instances: np.ndarray | None = None) -> PaintedCanvas:
        """Paint the next label map, int [H,W]. `instances` tell touching objects apart; their ids may change between frames."""
        plan = self._planner.push(self._substitute(labels), instances)
        assert plan is not None
        return self.draw(plan)

    def stream(self, maps: Iterable[tuple[np.ndarray, np.ndarray | None]], look_ahead: int) -> Iterator[PaintedCanvas]:
        """Paint a whole video of labels and instances, reading some frames ahead. With none, it equals `step` for each."""
        planner = Planner(self._library.class_names, fleet.shapes(), self._seed, look_ahead)
        for labels, instances in maps:
            if plan := planner.push(self._substitute(labels), instances):
                yield self.draw(plan)
        yield from map(self.draw, planner.finish())

    def draw(self, plan: Plan) -> PaintedCanvas:
        """Paint the next planned frame."""
        is_cut = plan.geometry.is_cut
        if is_cut:
            self._start_shot(plan)
        drawing = self._painter.draw(plan)
        image, falling = (drawing.image, None) if self._lighting is None else self._lighting.step(drawing)
        return PaintedCanvas(image, drawing.labels, drawing.flow, is_cut, drawing.ids, drawing, falling)

    def _substitute(self, labels: np.ndarray) -> np.ndarray:
        return cv2.LUT(labels.astype(np.uint8, copy=False), self._library.substitutes)

    def _start_shot(self, first: Plan) -> None:
        self._retrieval = self._retrieval or Retrieval(self._library, first.geometry, self._seed, self._own)
        is_lit = self._daylight is not None or self._weather is not None
        self._painter = Painter(self._retrieval, self._seed, for_lighting=is_lit)
        self._lighting = Lighting(first, self._daylight, self._weather, self._seed) if is_lit else None
