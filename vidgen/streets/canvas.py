"""The one way from label maps to canvases, of which a generator makes filmed frames.

    label maps -> plan -> draw -> light -> canvas

Videos, sessions and training differ only in their look-ahead. A drive's own frames may take the place of drawing.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple, Protocol

import cv2
import numpy as np

from vidgen.media.imaging.precipitation import overlay
from vidgen.media.imaging.weather import Weather
from vidgen.models.geometry.clock import DEFAULT_FPS
from vidgen.streets.drawing.drawing import Drawing
from vidgen.streets.drawing.painter import Painter
from vidgen.streets.filmed.drawing import FilmedDrawing
from vidgen.streets.filmed.footage import Filmed, Footage
from vidgen.streets.filmed.grading import Grade
from vidgen.streets.library import Library, fleet
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.lighting.daylight import Daylight
from vidgen.streets.lighting.stage import Falling, Lighting
from vidgen.streets.planning.calibration import UNSTATED, StatedCamera
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner


class StreetMaps(NamedTuple):
    """What is given of a frame, [H,W] each.

    Attributes:
        instances: they tell touching objects apart; their ids may change between frames.
        depth_m: a simulator's depth along the camera's axis.
    """

    labels: np.ndarray
    instances: np.ndarray | None = None
    depth_m: np.ndarray | None = None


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
    drawing: Drawing | FilmedDrawing
    falling: Falling | None = None

    @property
    def is_filmed(self) -> bool:
        """Whether it is a drive's own frame, whose image then has that frame's size."""
        return isinstance(self.drawing, FilmedDrawing)

    @property
    def depth_m(self) -> np.ndarray:
        """The depth along the camera's axis, float32 [H,W]; infinite in the sky."""
        return self.drawing.depth_m

    def surfaces(self) -> np.ndarray:
        """Return where every second pixel of every second row lies on its surface, and the kind of that; float32 [h,w,3]."""
        return self.drawing.geometry.surfaces(self.labels)

    def finish(self, frame: np.ndarray) -> np.ndarray:
        """Add rain or snow to the generator's frame. They do not follow the flow, so the generator would smear them."""
        return frame if self.falling is None else overlay(frame, self.falling.alpha, self.falling.level)


class PlannerLike(Protocol):
    """A `Planner`, or what stands in for it."""

    def push(self, labels: np.ndarray, instances: np.ndarray | None, depth_m: np.ndarray | None) -> Plan | None: ...

    def finish(self) -> Iterator[Plan]: ...


class Planning:
    """The first stage: a planner, and the frames that it has read and not yet planned.

    Neither seed nor weather has a part in it, so all streets of a drive can share their plans.
    """

    def __init__(self, library: Library, look_ahead: int, fps: float, camera: StatedCamera = UNSTATED) -> None:
        self._substitutes = library.substitutes
        self.planner: PlannerLike = Planner(library.class_names, fleet.shapes(), look_ahead=look_ahead, fps=fps, camera=camera)
        self._waiting: deque[Any] = deque()

    @property
    def num_waiting(self) -> int:
        """How many frames it has read beyond the last plan."""
        return len(self._waiting)

    def next_plan[Tag](
        self, upcoming: Iterator[tuple[Tag, StreetMaps]], stand_in: PlannerLike | None = None
    ) -> tuple[Tag, Plan] | None:
        """Read as far as the next plan needs, and return it with the tag of its maps; None at the end of the video."""
        planner = stand_in or self.planner
        for tag, maps in upcoming:
            self._waiting.append(tag)
            drawable = cv2.LUT(maps.labels.astype(np.uint8, copy=False), self._substitutes)
            if plan := planner.push(drawable, maps.instances, maps.depth_m):
                return self._waiting.popleft(), plan
        return (self._waiting.popleft(), next(planner.finish())) if self._waiting else None


class Canvas:
    """Paints the canvases of one video, in constant memory. Its `planning` and `draw` may run in different threads.

    Args:
        seed, own: see `Retrieval`.
        daylight, weather: others than those of the photos. They change no house and no car.
        look_ahead: how many label maps it reads beyond the one that it plans.
        fps: label maps a second.
        camera: what is known about the camera; the rest is estimated.
    """

    def __init__(
        self,
        library: Library,
        seed: int = 0,
        own: int | None = None,
        daylight: Daylight | None = None,
        weather: Weather | None = None,
        *,
        look_ahead: int = 0,
        fps: float = DEFAULT_FPS,
        camera: StatedCamera = UNSTATED,
    ) -> None:
        self.library = library
        self.planning = Planning(library, look_ahead, fps, camera)
        self._seed = seed
        self._own = own
        self._daylight = daylight
        self._weather = weather
        self._retrieval: Retrieval | None = None

    def stream(self, video: Iterable[tuple[Any, ...]]) -> Iterator[PaintedCanvas]:
        """Paint a video, whose frames have the fields of `StreetMaps`."""
        upcoming = enumerate(StreetMaps(*maps) for maps in video)
        while planned := self.planning.next_plan(upcoming):
            _, plan = planned
            yield self.draw(plan)

    def step(
        self,
        labels: np.ndarray,
        instances: np.ndarray | None = None,
        depth_m: np.ndarray | None = None,
        frame: np.ndarray | None = None,
    ) -> PaintedCanvas:
        """Paint the next frame without waiting for later ones."""
        planned = self.planning.next_plan(enumerate([StreetMaps(labels, instances, depth_m)]))
        assert planned is not None
        return self.draw(planned[1], None if frame is None else Filmed(frame, labels))

    def draw(self, plan: Plan, filmed: Filmed | None = None) -> PaintedCanvas:
        """Paint the next planned frame, or light the drive's own."""
        if plan.geometry.is_cut:
            self._start_shot(plan)
        return self._paint(plan) if filmed is None else self._relight(plan, filmed)

    def _paint(self, plan: Plan) -> PaintedCanvas:
        drawing = self._painter.draw(plan)
        return self._light(plan, drawing, drawing.image)

    def _relight(self, plan: Plan, filmed: Filmed) -> PaintedCanvas:
        """Light a filmed frame, and give it the colors of the user's photos if the library has any."""
        canvas = self._light(plan, self._footage.draw(plan, filmed), filmed.frame)
        has_photos_of_user = self.library.is_fallback_photo.any()
        if not has_photos_of_user:
            return canvas
        graded = self._grade.step(plan, canvas.image) if self._lighting is None else self._grade.white_balanced(canvas.image)
        return replace(canvas, image=graded)

    def _light(self, plan: Plan, drawing: Drawing | FilmedDrawing, unlit: np.ndarray) -> PaintedCanvas:
        image, falling = (unlit, None) if self._lighting is None else self._lighting.step(drawing)
        return PaintedCanvas(image, drawing.labels, drawing.flow, plan.geometry.is_cut, drawing.ids, drawing, falling)

    def _start_shot(self, first: Plan) -> None:
        self._retrieval = self._retrieval or Retrieval(self.library, first.geometry, self._seed, self._own)
        is_lit = self._daylight is not None or self._weather is not None
        self._painter = Painter(self._retrieval, self._seed, for_lighting=is_lit)
        self._lighting = Lighting(first, self._daylight, self._weather, self._seed) if is_lit else None
        is_dark = self._daylight is not None and self._daylight.darkness > 0
        self._footage = Footage(self.library.class_names, self._seed, has_lit_windows=is_dark)
        self._grade = Grade(self._retrieval)
