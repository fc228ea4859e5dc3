"""The steps of a street over a whole video. On the command line, planning gets a process.

    read -> plan -> draw and light -> generate -> (the caller encodes)

The video is made in parts. At the end of each, all steps have come to the same frame and rest, so their state can be saved.
Only reading goes on, since planning looks ahead into the next part.
"""

from collections.abc import Callable, Generator, Hashable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from vidgen.inference import pipeline
from vidgen.inference.inputs import FRAMES, Inputs, together
from vidgen.inference.session import Arrays, as_frame
from vidgen.inference.streaming import Translated, new_smoother
from vidgen.media.frames import Frame
from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_roles import NO_CLASS
from vidgen.media.labels import IGNORED
from vidgen.streets.canvas import PaintedCanvas, StreetMaps
from vidgen.streets.filmed.footage import Filmed
from vidgen.streets.library import fleet
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.planner import Planner
from vidgen.streets.translation.planner_process import PlannerProcess
from vidgen.streets.translation.session import INSTANCES, StreetSession, checked_picture
from vidgen.system import cpus, tuning
from vidgen.system.heap import release_freed_memory
from vidgen.system.threads import prefetch
from vidgen.types import Size

FIRST_PART_FRAMES, MAX_PART_FRAMES = 32, 256
"""Parts double in length: little work is lost early on, and later they are as long as the gaps between a video's key frames."""
_FRAMES_AHEAD = 1
"""By which a step may lead the next one. Each frame that waits takes memory."""
_PLANS_AHEAD = 12
"""Planning comes in bursts, as when a vehicle gets its body."""
_FRAMES_BETWEEN_RELEASES = 32
"""The next frames must fault the released pages in again."""


@dataclass(frozen=True, kw_only=True)
class StreetFrame(Translated):
    """A frame of a street, with the canvas that it was made of.

    Attributes:
        own: a drive's own frame, as it was filmed.
        given_maps: for a drive's own frame, reads its maps at their size.
    """

    painting: PaintedCanvas
    own: np.ndarray | None = None
    given_maps: Callable[[], StreetMaps] | None = None


class _Waiting(NamedTuple):
    """What is kept of a frame during the look-ahead."""

    pts: int
    duration: int | None
    classes: RunLengths


class DriveSteps:
    """The steps of one video, part by part, and what they carry along. It must be closed.

    Args:
        show: see `Model.preview`.
        plan_key: all that plans depend on besides the inputs, for those that keep their plans.
        smoothing: see `Options`.
    """

    def __init__(
        self,
        session: StreetSession,
        inputs: Inputs,
        show: Callable[[Frame, Arrays, Size, Size], np.ndarray],
        plan_key: Hashable,
        smoothing: float = 0.0,
    ) -> None:
        self.session = session
        self.inputs = inputs
        self.num_frames = inputs.main.count()
        self.num_done = 0
        self._show = show
        self._smoother = new_smoother(smoothing)
        self._plan_key = plan_key
        self._upcoming: prefetch[tuple[_Waiting, StreetMaps]] | None = None
        self._process: PlannerProcess | None = None

    @property
    def state(self) -> Any:
        """All that changes along the video; it may be read and set between parts."""
        self._fetch_planner()
        return self.num_done, self.session.state, self._smoother and self._smoother.last

    @state.setter
    def state(self, state: Any) -> None:
        self.close()
        self.num_done, self.session.state, last_smoothed = state
        if self._smoother is not None:
            self._smoother.last = last_smoothed

    def close(self) -> None:
        """Stop reading and planning."""
        for stage in (self._upcoming, self._process):
            if stage is not None:
                stage.close()
        self._upcoming = self._process = None

    def part_lengths(self) -> Iterator[int | None]:
        """Yield the number of frames of each remaining part; None for the last, which has all that is left."""
        start = self.num_done
        while start + (length := min(max(start, FIRST_PART_FRAMES), MAX_PART_FRAMES)) < self.num_frames:
            yield length
            start += length
        yield None

    def of_part(self, length: int | None) -> pipeline.Steps:
        """Return the steps that make the `StreetFrame`s of the next part. They take no items, since planning reads its own."""
        start = self.num_done
        return [
            pipeline.Step(lambda _: self._plan(start, length), _PLANS_AHEAD),
            pipeline.Step(partial(self._paint, start), _FRAMES_AHEAD),
            pipeline.each(self._generate),
        ]

    def _read(self, start: int) -> Iterator[tuple[_Waiting, StreetMaps]]:
        is_estimated = isinstance(self.session.canvas.planning.planner, Planner)
        further = {name: source for name, source in self.inputs.further.items() if name != FRAMES and is_estimated}
        for main, *others in together([self.inputs.main, *further.values()], start):
            maps = self.session.read_maps({self.session.main_input: main, **dict(zip(further, others, strict=True))})
            yield _Waiting(main.pts, main.duration, RunLengths(maps.labels)), maps

    def _plan(self, start: int, length: int | None) -> Generator[tuple[_Waiting, Plan]]:
        """Yield the plans of a part. The cache also has the planner as the part leaves it, so that planning can go on."""
        canvas = self.session.canvas
        cache, part = self.inputs.plans, (self._plan_key, start)
        if cache is not None and part in cache:
            self.close()
            num_plans, canvas.planning = cache[part]
            yield from (cache[part, number] for number in range(num_plans))
            return
        num_read = start + canvas.planning.num_waiting
        upcoming = self._upcoming = self._upcoming or prefetch(partial(self._read, num_read), _FRAMES_AHEAD)
        planner = canvas.planning.planner
        if self._process is None and _is_worth_a_process(self.num_frames - start):
            self._process = PlannerProcess(planner, fleet.shapes())
        num_plans = 0
        while num_plans != length and (planned := canvas.planning.next_plan(upcoming, self._process)):
            if cache is not None:
                cache[part, num_plans] = planned
            num_plans += 1
            yield planned
        if cache is not None:
            self._fetch_planner()
            cache[part] = num_plans, canvas.planning

    def _fetch_planner(self) -> None:
        """Bring the session's planner up to date, if a process stands in for it."""
        if self._process is not None:
            self.session.canvas.planning.planner = self._process.copy()

    def _paint(self, start: int, plans: Iterator[tuple[_Waiting, Plan]]) -> Generator[StreetFrame]:
        """Yield frames whose pixels are still the canvas's. A drive's own are read only now, so they need not wait in memory."""
        canvas, further = self.session.canvas, self.inputs.further
        if FRAMES not in further:
            yield from (self._frame(waiting, canvas.draw(plan)) for waiting, plan in plans)
            return
        sources = [further[FRAMES], self.inputs.main, *([further[INSTANCES]] if INSTANCES in further else [])]
        for (waiting, plan), (own, *maps) in zip(plans, together(sources, start), strict=False):
            frame = self._frame(
                waiting, canvas.draw(plan, Filmed(self.session.bare(checked_picture(own)), waiting.classes.decode()))
            )
            given_maps = partial(self.session.given_maps, *maps)
            yield replace(frame, pts=own.pts, duration=own.duration, own=own.pixels, given_maps=given_maps)

    def _frame(self, waiting: _Waiting, painting: PaintedCanvas) -> StreetFrame:
        return StreetFrame(painting.image, partial(self._preview, waiting), waiting.pts, waiting.duration, painting=painting)

    def _generate(self, frame: StreetFrame) -> StreetFrame:
        pixels = self.session.generate(frame.painting, frame.own)
        if self._smoother is not None:
            pixels = self._smoother(pixels, frame.preview())
        self.num_done += 1
        if self.num_done % _FRAMES_BETWEEN_RELEASES == 0:
            release_freed_memory()
        return replace(frame, pixels=pixels)

    def _preview(self, frame: _Waiting) -> np.ndarray:
        stored = frame.classes.decode()
        classes = np.where(stored == NO_CLASS, np.int16(IGNORED), stored)
        return self._show(as_frame(stored, "labels"), {"labels": classes[None, None]}, self.session.size, self.session.work_size)


def _is_worth_a_process(num_frames: int) -> bool:
    """Whether to start one for planning. A program that embeds Python may not be able to."""
    return tuning.is_tuned() and cpus.allowed() > 1 and num_frames > FIRST_PART_FRAMES
