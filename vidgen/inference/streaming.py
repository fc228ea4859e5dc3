"""Runs a session over whole videos, with reading, the network and writing in threads of their own."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from dataclasses import dataclass
from functools import partial

import numpy as np

from vidgen.data.settings import Size
from vidgen.inference.inputs import Inputs, together
from vidgen.inference.session import Arrays, Session
from vidgen.media.frames import Frame, FrameSink
from vidgen.system import cpus
from vidgen.system.threads import BackgroundWriter, in_order, prefetch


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


def conditions_of(
    session: Session, inputs: Inputs, decoded: Iterator[tuple[Frame, ...]] | None = None
) -> Iterator[tuple[Frame, Arrays]]:
    """Each frame of the main input with its condition; `decoded` has the frames of all sources, if they are already read."""
    names = [session.main_input, *inputs.further]
    for frames in decoded or together(inputs.sources):
        yield frames[0], session.build({**dict(zip(names, frames, strict=True)), **inputs.whole_video})


def generate(
    session: Session, inputs: Inputs, show: Callable[[Frame, Arrays, Size, Size], np.ndarray], smoothing: float, look_ahead: int = 0
) -> Generator[Translated, None, None]:
    """The frames of a video; see `Model.stream`, and `Model.preview` for `show`."""
    smoother: Callable[[np.ndarray, np.ndarray], np.ndarray] | None = None
    if smoothing:
        from vidgen.imaging.smoothing import TemporalSmoother

        smoother = TemporalSmoother(smoothing)

    def drawn(ahead: Iterator[tuple[Frame, Arrays]]) -> Iterator[tuple[Frame, Arrays, np.ndarray, bool]]:
        for index, (frame, arrays) in enumerate(ahead):
            if index < len(inputs.first_frames):
                yield frame, arrays, session.prime(arrays, inputs.first_frames[: index + 1]), True
            else:
                yield frame, arrays, session.draw(arrays), False

    def finished(item: tuple[Frame, Arrays, np.ndarray, bool]) -> Translated:
        frame, arrays, image, is_given = item
        result = image if is_given else session.finish(image, arrays)
        preview = partial(show, frame, arrays, inputs.main.size, session.work_size)
        if smoother is not None:
            result = smoother(result, preview() if "labels" in arrays else frame.pixels)
        return Translated(result, preview, frame.pts, frame.duration)

    # Decoding, conditions, network and footage run in parallel, each in its own thread; the caller may encode in a fifth.
    with (
        closing(prefetch(lambda: together(inputs.sources))) as decoded,
        closing(prefetch(lambda: session.prepare(conditions_of(session, inputs, decoded), look_ahead))) as ahead,
    ):
        yield from in_order(finished, drawn(ahead), workers=int(session.uses_footage and cpus.allowed() > 1))


def write_frames(
    frames: Generator[Translated, None, None], sink: FrameSink, *, side_by_side: bool, report: Callable[[int], None] | None
) -> int:
    """Write frames while the next ones are generated; returns their number."""
    count = 0

    def write(frame: Translated) -> None:
        image = np.concatenate([frame.preview(), frame.pixels], axis=1) if side_by_side else frame.pixels
        sink.write(image, frame.pts, frame.duration)

    with BackgroundWriter(write) as writer, closing(frames):
        for count, frame in enumerate(frames, 1):
            writer.put(frame)
            if report is not None:
                report(count)
    return count
