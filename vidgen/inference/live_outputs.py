"""Outputs of a live translation: a video file, standard output, and the log."""

import logging
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from fractions import Fraction

from vidgen.inference.live import Latest, Live, LiveImage
from vidgen.media.frames import open_sink
from vidgen.system import durable
from vidgen.system.threads import BackgroundWriter

log = logging.getLogger(__name__)

_TIME_BASE = Fraction(1, 1000)
_SHOW_EVERY_SECONDS = 2.0


@contextmanager
def recording(out: str, claim: durable.Claim) -> Iterator[Callable[[LiveImage], None]]:
    """A function that adds images to a video file, at the times when they were captured."""
    first: list[float] = []
    last = [-1]

    def write(image: LiveImage) -> None:
        first[:] = first or [image.captured]
        last[0] = max(last[0] + 1, round((image.captured - first[0]) / float(_TIME_BASE)))
        sink.write(image.pixels, last[0])

    with open_sink(out, time_base=_TIME_BASE, frame_rate=Fraction(30), claim=claim) as sink, BackgroundWriter(write) as writer:
        yield writer.put


class RawFrames:
    """Writes RGB bytes to standard output in a thread: a slow reader gets the latest image, a closed pipe ends the stream."""

    def __init__(self, running: Live) -> None:
        self.newest: Latest[LiveImage] = Latest()
        self._running = running
        self._thread = threading.Thread(target=self._write, name="vidgen-raw", daemon=True)

    def __enter__(self) -> RawFrames:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.newest.close()
        self._thread.join(5)

    def _write(self) -> None:
        is_first = True
        try:
            while (image := self.newest.take()) is not None:
                if is_first:
                    height, width = image.pixels.shape[:2]
                    log.warning("raw frames: ffmpeg -f rawvideo -pix_fmt rgb24 -s %dx%d -framerate 25 -i - ...", width, height)
                    is_first = False
                sys.stdout.buffer.write(image.pixels.tobytes())
                sys.stdout.buffer.flush()
        except OSError:
            self._running.stop()


def reporting(deliver: Callable[[LiveImage], None], running: Live) -> Callable[[LiveImage], None]:
    """`deliver` with regular log lines of statistics."""
    shown = [time.monotonic()]

    def deliver_and_report(image: LiveImage) -> None:
        deliver(image)
        if time.monotonic() - shown[0] >= _SHOW_EVERY_SECONDS:
            shown[0] = time.monotonic()
            now = running.meter.describe()
            log.info(
                "%s frames, %s frames/s, latency p95 %s ms, %d skipped",
                *(now[name] for name in ("frames", "frames_per_second", "latency_ms_p95")),
                running.num_skipped,
            )

    return deliver_and_report
