"""The steps of a session over a whole video, and the writing of its frames."""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from vidgen.inference import pipeline
from vidgen.inference.annotation_options import AnnotationOptions
from vidgen.inference.inputs import Inputs, together
from vidgen.inference.session import Arrays, Session
from vidgen.media.color import to_uint8
from vidgen.media.frames import Frame, FrameSink
from vidgen.system import cpus, durable, progress
from vidgen.system.threads import BackgroundWriter
from vidgen.types import Size

if TYPE_CHECKING:
    from vidgen.media.imaging.smoothing import TemporalSmoother

_FRAMES_AHEAD = 4
"""By which decoding may lead the conditions, and those the network."""


@dataclass(frozen=True)
class Translated:
    """One frame of a result.

    Attributes:
        pixels: uint8 [H,W,3].
        preview: gives the condition as an image of the same size; made only when asked for.
        pts: its time in the source's units.
        duration: how long the last frame is displayed; see `Frame`.
        footage_share: of its pixels, those that come wholly or partly from the model's stored footage.
    """

    pixels: np.ndarray
    preview: Callable[[], np.ndarray]
    pts: int
    duration: int | None = None
    footage_share: float = field(default=0.0, kw_only=True)


LayOut = Callable[[Translated], np.ndarray]
"""Makes the picture that is written for a frame."""


@dataclass(frozen=True)
class Destination:
    """Where and how a video is saved; see `Translation.save`.

    Attributes:
        place, annotations: the claimed outputs.
        settings: all that decides the files' content besides model, inputs and options, as JSON values.
        record: writes the JSON file beside it, given the number of frames, and of those that an interrupted run had made.
    """

    place: durable.Output
    sink: AbstractContextManager[FrameSink]
    lay_out: LayOut
    annotations: durable.Output | None
    annotation_options: AnnotationOptions
    settings: Any
    report: progress.Update | None
    on_frame: Callable[[Translated], None] | None
    record: Callable[[int, int], None]


def conditions_of(session: Session, inputs: Inputs) -> Iterator[tuple[Frame, Arrays]]:
    """Each frame of the main input with its condition."""
    return (_built(session, inputs, frames) for frames in together(inputs.sources))


def _built(session: Session, inputs: Inputs, frames: tuple[Frame, ...]) -> tuple[Frame, Arrays]:
    named = dict(zip([session.main_input, *inputs.further], frames, strict=True))
    return frames[0], session.build({**named, **inputs.whole_video})


def new_smoother(smoothing: float) -> TemporalSmoother | None:
    """Start a `TemporalSmoother`, whose import takes long, unless its weight is 0."""
    if not smoothing:
        return None
    from vidgen.media.imaging.smoothing import TemporalSmoother

    return TemporalSmoother(smoothing)


def session_steps(
    session: Session,
    inputs: Inputs,
    show: Callable[[Frame, Arrays, Size, Size], np.ndarray],
    smoothing: float,
    look_ahead_seconds: float | None = None,
) -> pipeline.Steps:
    """Return the steps from the frames of all sources to `Translated` ones; see `Model.stream`, and `Model.preview` for `show`."""
    smoother, given = new_smoother(smoothing), inputs.first_frames
    waiting: deque[tuple[Frame, Arrays]] = deque()
    numbers = itertools.count()

    def noted(built: tuple[Frame, Arrays]) -> Arrays:
        frame, arrays = built
        waiting.append((frame, _slim(arrays) if look_ahead_seconds else arrays))
        return arrays

    def continued(conditions: Iterator[Arrays]) -> Generator[np.ndarray]:
        for count, arrays in enumerate(conditions, 1):
            yield session.prime(arrays, given[:count]) if count <= len(given) else session.draw(arrays)

    def finished(image: np.ndarray) -> Translated:
        frame, arrays = waiting.popleft()
        result = image if next(numbers) < len(given) else session.finish(image, arrays)
        copied = float((result != image).any(axis=2).mean()) if session.uses_footage else 0.0
        preview = partial(show, frame, arrays, inputs.main.size, session.work_size)
        if smoother is not None:
            result = smoother(result, preview() if "labels" in arrays else to_uint8(frame.pixels))
        return Translated(result, preview, frame.pts, frame.duration, footage_share=copied)

    is_worth_a_thread = (session.uses_footage or smoother is not None) and cpus.allowed() > 1
    return [
        pipeline.each(lambda decoded: decoded, lead=_FRAMES_AHEAD),
        pipeline.each(partial(_built, session, inputs), lead=_FRAMES_AHEAD),
        pipeline.each(noted),
        *([pipeline.Step(continued)] if given else session.steps(look_ahead_seconds, float(inputs.main.frame_rate))),
        pipeline.each(finished, num_workers=int(is_worth_a_thread)),
    ]


def _slim(arrays: Arrays) -> Arrays:
    """Keep only what previews and the footage need of a condition, since many frames may wait for a model that reads ahead."""
    kept = {name: array for name, array in arrays.items() if name != "instances"}
    return kept | ({"labels": kept["labels"].astype(np.int16)} if "labels" in kept else {})


@contextmanager
def reporting(
    output: str, num_frames: int | None, report: progress.Update | None, num_before: int = 0
) -> Iterator[progress.Update]:
    """Yield `report`, or else show the progress. Frames of an earlier run are left out of that, so that the time left is true."""
    if report is not None:
        yield report
        return
    with progress.task(f"translating {Path(output).name}", num_frames and num_frames - num_before) as update:
        yield lambda num_done: update(num_done - num_before)


def write_frames[TranslatedT: Translated](
    frames: Generator[TranslatedT],
    sink: FrameSink,
    *,
    lay_out: LayOut,
    report: Callable[[int], None] | None,
    listeners: Sequence[Callable[[TranslatedT], None] | None] = (),
) -> int:
    """Write frames, and pass them to any listeners, while the next ones are generated; returns their number."""
    count = 0

    def write(frame: TranslatedT) -> None:
        sink.write(lay_out(frame), frame.pts, frame.duration)
        for listener in filter(None, listeners):
            listener(frame)

    with BackgroundWriter(write, depth=2) as writer, closing(frames):
        for count, frame in enumerate(frames, 1):
            writer.put(frame)
            if report is not None:
                report(count)
    return count
