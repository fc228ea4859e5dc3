"""Translation of live video: the newest frame wins, so that the image lags by one frame rather than by a queue."""

import itertools
import logging
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.inference.model import Model
from vidgen.inference.session import Session, WorkSize
from vidgen.media.cameras import LiveFrame
from vidgen.media.frames import Frame
from vidgen.media.imaging import conditions
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.types import Size

log = logging.getLogger(__name__)

_WINDOW_SECONDS = 3.0
_NUM_LATENCIES = 600
_NUM_WARM_UP_FRAMES = 2
"""One without a past, and one with it."""
_NUM_TIMED_FRAMES = 6
"""A session learns its frame rate from these. It depends on how many frames are skipped, so the stream cannot tell it."""


class Latest[Item]:
    """A queue of one between threads: a new item replaces one that has not been taken yet.

    Attributes:
        num_replaced: number of items that were never taken.
    """

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._item: Item | None = None
        self._error: BaseException | None = None
        self._is_closed = False
        self.num_replaced = 0

    def put(self, item: Item) -> None:
        """Offer an item."""
        with self._changed:
            self.num_replaced += self._item is not None
            self._item = item
            self._changed.notify_all()

    def close(self, error: BaseException | None = None) -> None:
        """Say that no more items will come; `error` is raised where they are taken."""
        with self._changed:
            self._is_closed, self._error = True, self._error or error
            self._changed.notify_all()

    def take(self, timeout: float | None = None) -> Item | None:
        """Wait for the newest item; None at the end.

        Raises:
            TimeoutError: none arrived within `timeout` seconds.
        """
        with self._changed:
            if not self._changed.wait_for(lambda: self._item is not None or self._is_closed, timeout):
                raise TimeoutError
            item, self._item = self._item, None
            if item is None and self._error is not None:
                raise self._error
            return item


class Meter:
    """Frame rate of the last seconds, and latencies from capture to image."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._times: deque[float] = deque()
        self._latencies: deque[float] = deque(maxlen=_NUM_LATENCIES)
        self._started: float | None = None
        self._last = 0.0
        self.num_frames = 0

    def count(self, captured: float) -> None:
        """Count a finished image, whose frame was captured at this time."""
        now = time.monotonic()
        with self._lock:
            self._started = now if self._started is None else self._started
            self._last = now
            self.num_frames += 1
            self._latencies.append(now - captured)
            self._times.append(now)
            while self._times[0] < now - _WINDOW_SECONDS:
                self._times.popleft()

    def describe(self) -> dict[str, Any]:
        """Number of frames, their rate now and overall, and the median and 95th percentile of the last latencies."""
        with self._lock:
            latencies, times = sorted(self._latencies), list(self._times)
            span = self._last - (self._started or 0.0)
            count = self.num_frames
        lately = time.monotonic() - times[0] if times else 0.0
        return {
            "frames": count,
            "frames_per_second": round(len(times) / lately, 2) if lately > 0 else None,
            "mean_frames_per_second": round((count - 1) / span, 2) if count > 1 and span > 0 else None,
            "latency_ms_median": _milliseconds(latencies, 0.5),
            "latency_ms_p95": _milliseconds(latencies, 0.95),
        }


def _milliseconds(ordered: list[float], share: float) -> float | None:
    return round(1000 * ordered[min(len(ordered) - 1, int(share * len(ordered)))], 1) if ordered else None


@dataclass(frozen=True)
class LiveImage:
    """A result: uint8 [H,W,3], the time when its frame was captured, and its number."""

    pixels: np.ndarray
    captured: float
    number: int


class Live:
    """A model on a stream: reading, conditions and network run in parallel, with a queue of one between them.

    Args:
        frames: the stream; iterated in its own thread.
        light, weather: of a street; see `Options`.
        prepare: turns a frame uint8 [H,W,3] into what the model reads, such as a labeler; by default, frames are not changed.
        patience: seconds without a frame after which the stream counts as stopped; None waits forever.
    """

    def __init__(
        self,
        model: Model,
        frames: Iterable[LiveFrame],
        *,
        seed: int = 0,
        table: LabelTable | LabelReader | None = None,
        work_size: WorkSize = "auto",
        light: str | None = None,
        weather: str | None = None,
        prepare: Callable[[np.ndarray], np.ndarray] | None = None,
        patience: float | None = 10.0,
    ) -> None:
        reads = [item.name for item in model.inputs if item.kind != "instances"]
        if len(reads) != 1:
            raise InputError(
                f"{model.path}: reads {' and '.join(reads) or 'nothing'} for each frame, but a live stream provides one input"
            )
        self.meter = Meter()
        self._model, self._frames, self._prepare, self._patience = model, frames, prepare, patience
        self._options: Mapping[str, Any] = {
            "seed": seed,
            "table": table,
            "work_size": work_size,
            "light": light,
            "weather": weather,
        }
        self._read: Latest[LiveFrame] = Latest()
        self._built: Latest[tuple[LiveFrame, Session, Any]] = Latest()
        self._size: Size | None = None
        self._odd_size: Size | None = None
        self._session: Session | None = None
        self._stop = threading.Event()

    @property
    def num_skipped(self) -> int:
        """Number of frames that were skipped because newer ones had arrived."""
        return self._read.num_replaced + self._built.num_replaced

    def stop(self) -> None:
        """Stop after the present frame; may be called from any thread."""
        self._stop.set()
        self._read.close()
        self._built.close()

    def warm_up(self, frames: Iterable[Frame]) -> None:
        """Translate the first frames of a clip and forget them, so that it does not play while the model loads and compiles."""
        for frame in itertools.islice(frames, _NUM_WARM_UP_FRAMES):
            session, arrays = self._arrays(LiveFrame(frame.pixels, time.monotonic(), frame.name, frame.palette))
            session.step(arrays)
        if self._session is not None:
            self._session.reset()

    def run(self, deliver: Callable[[LiveImage], None]) -> None:
        """Translate until the stream ends or `stop` is called; `deliver` gets each image and should not take long.

        Raises:
            InputError: the stream cannot be read, breaks off, or sends nothing for too long.
        """
        for work in (self._reading, self._building):
            threading.Thread(target=work, name=f"vidgen-live{work.__name__}", daemon=True).start()
        number = 0
        first_times: list[float] = []
        while not self._stop.is_set():
            try:
                item = self._built.take(self._patience)
            except TimeoutError:
                raise InputError(f"the stream sent no frame for {self._patience:.0f} s, after {number} frames") from None
            if item is None:
                if number == 0 and not self._stop.is_set():
                    raise InputError("the stream ended before its first frame")
                return
            frame, session, arrays = item
            if number < _NUM_TIMED_FRAMES:
                first_times.append(frame.captured)
            elif number == _NUM_TIMED_FRAMES and (interval_s := float(np.median(np.diff(first_times)))) > 0:
                session.set_frame_rate(1 / interval_s)
            pixels = session.step(arrays)
            self.meter.count(frame.captured)
            deliver(LiveImage(pixels, frame.captured, number))
            number += 1

    def _reading(self) -> None:
        try:
            for frame in self._frames:
                if self._stop.is_set():
                    break
                self._read.put(frame)
            self._read.close()
        except BaseException as error:
            self._read.close(error)

    def _building(self) -> None:
        try:
            while (frame := self._read.take()) is not None:
                self._built.put((frame, *self._arrays(frame)))
            self._built.close()
        except BaseException as error:
            self._built.close(error)

    def _arrays(self, frame: LiveFrame) -> tuple[Session, Any]:
        """The session, and what it reads for a frame."""
        session, pixels = self._fitting(frame)
        main = Frame(pixels if self._prepare is None else self._prepare(pixels), 0, frame.name, palette=frame.palette)
        return session, session.build({item.name: main for item in self._model.inputs})

    def _fitting(self, frame: LiveFrame) -> tuple[Session, np.ndarray]:
        """The session, and the frame's pixels at the session's size: that of the first frame."""
        height, width = frame.pixels.shape[:2]
        if self._session is None:
            self._session = self._model.session((height, width), **self._options)
            self._size = (height, width)
            if self._model.condition.instances is not None:
                log.info("this model reads instance maps, which a stream lacks: using the boundaries of classes instead of objects")
        assert self._size is not None
        if (height, width) == self._size:
            return self._session, frame.pixels
        if (height, width) != self._odd_size:
            self._odd_size = (height, width)
            log.warning(
                "%s: size changed to %dx%d; resizing to the first frame's %dx%d",
                *(frame.name, width, height, self._size[1], self._size[0]),
            )
        is_labels = self._model.condition.labels is not None and self._prepare is None
        return self._session, (conditions.resize_labels if is_labels else conditions.resize_image)(frame.pixels, self._size)
