"""Runs a session over whole videos, with reading, the network and writing in threads of their own."""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import numpy as np

from vidgen.inference.annotation_options import AnnotationOptions
from vidgen.inference.inputs import Inputs, together
from vidgen.inference.session import Arrays, Session
from vidgen.media.color import to_uint8
from vidgen.media.frames import Frame, FrameSink
from vidgen.system import cpus, durable, progress
from vidgen.system.threads import BackgroundWriter, in_order, prefetch
from vidgen.types import Size

if TYPE_CHECKING:
    from vidgen.media.imaging.smoothing import TemporalSmoother


@dataclass(frozen=True)
class Translated:
    """One frame of a result.

    Attributes:
        pixels: uint8 [H,W,3].
        preview: gives the condition as an image of the same size; made only when asked for.
        pts: its time in the source's units.
        duration: how long the last frame is displayed; see `Frame`.
    """

    pixels: np.ndarray
    preview: Callable[[], np.ndarray]
    pts: int
    duration: int | None = None


TranslatedT = TypeVar("TranslatedT", bound=Translated)
LayOut = Callable[[Translated], np.ndarray]
"""Makes the picture that is written for a frame."""


@dataclass(frozen=True)
class Destination:
    """Where and how a video is saved; see `Translation.save`.

    Attributes:
        place, annotations: the claimed outputs.
        settings: all that decides the files' content besides model, inputs and options, as JSON values.
    """

    place: durable.Output
    sink: AbstractContextManager[FrameSink]
    lay_out: LayOut
    annotations: durable.Output | None
    annotation_options: AnnotationOptions
    settings: Any
    report: progress.Update | None
    on_frame: Callable[[Translated], None] | None


def conditions_of(
    session: Session, inputs: Inputs, decoded: Iterator[tuple[Frame, ...]] | None = None
) -> Iterator[tuple[Frame, Arrays]]:
    """Each frame of the main input with its condition; `decoded` has the frames of all sources, if they are already read."""
    names = [session.main_input, *inputs.further]
    for frames in decoded or together(inputs.sources):
        yield frames[0], session.build({**dict(zip(names, frames, strict=True)), **inputs.whole_video})


def new_smoother(smoothing: float) -> TemporalSmoother | None:
    """Start a `TemporalSmoother`, whose import takes long, unless its weight is 0."""
    if not smoothing:
        return None
    from vidgen.media.imaging.smoothing import TemporalSmoother

    return TemporalSmoother(smoothing)


def generate(
    session: Session,
    inputs: Inputs,
    show: Callable[[Frame, Arrays, Size, Size], np.ndarray],
    smoothing: float,
    look_ahead_seconds: float | None = None,
) -> Generator[Translated, None, None]:
    """The frames of a video; see `Model.stream`, and `Model.preview` for `show`."""
    smoother = new_smoother(smoothing)

    def drawn(ahead: Iterator[tuple[Frame, Arrays]]) -> Generator[tuple[Frame, Arrays, np.ndarray, bool], None, None]:
        for index, (frame, arrays) in enumerate(itertools.islice(ahead, len(inputs.first_frames))):
            yield frame, arrays, session.prime(arrays, inputs.first_frames[: index + 1]), True
        waiting: deque[tuple[Frame, Arrays]] = deque()

        def conditions() -> Iterator[Arrays]:
            for frame, arrays in ahead:
                waiting.append((frame, _slim(arrays) if look_ahead_seconds else arrays))
                yield arrays

        with closing(session.draw_all(conditions(), look_ahead_seconds, float(inputs.main.frame_rate))) as images:
            for image in images:
                yield *waiting.popleft(), image, False

    def finished(item: tuple[Frame, Arrays, np.ndarray, bool]) -> Translated:
        frame, arrays, image, is_given = item
        result = image if is_given else session.finish(image, arrays)
        preview = partial(show, frame, arrays, inputs.main.size, session.work_size)
        if smoother is not None:
            result = smoother(result, preview() if "labels" in arrays else to_uint8(frame.pixels))
        return Translated(result, preview, frame.pts, frame.duration)

    # Decoding, conditions, network and footage run in parallel, each in its own thread; the caller may encode in a fifth.
    with (
        closing(prefetch(lambda: together(inputs.sources))) as decoded,
        closing(prefetch(lambda: conditions_of(session, inputs, decoded))) as ahead,
        closing(drawn(ahead)) as images,
    ):
        yield from in_order(finished, images, workers=int(session.uses_footage and cpus.allowed() > 1))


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


def write_frames(
    frames: Generator[TranslatedT, None, None],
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
