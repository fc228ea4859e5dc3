"""`vidgen live`: translate a camera or a stream in real time."""

from __future__ import annotations

import logging
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import Field

from vidgen.app.commands.inputs import load_model
from vidgen.app.commands.translate import input_table
from vidgen.errors import ConfigError, InputError
from vidgen.inference.live import Live as Stream
from vidgen.inference.live import LiveImage
from vidgen.inference.live_outputs import RawFrames, recording, reporting
from vidgen.media.cameras import STANDARD_INPUT, LiveFrame, is_stored, live_frames
from vidgen.media.frames import open_source, output_place, sidecar_path, sidecar_place
from vidgen.media.imaging.weather import NO_WEATHER, Weather
from vidgen.system import durable
from vidgen.system.addresses import LOCALHOST
from vidgen.system.tasks import ENCODINGS, Argument, Backend, Compute, Duration, Option, Overwrite, Seed, Source, Unused, WorkSize
from vidgen.types import DaylightName

if TYPE_CHECKING:
    from vidgen.app.pages.live import LivePage
    from vidgen.inference.model import Model
    from vidgen.labeling.stream import Prepare

log = logging.getLogger(__name__)

PAGE_CAMERA = "page"
_LABEL = "vidgen label writes this file next to its label maps"


class Live(Compute):
    """Translate a camera or a stream in real time.

    Always translates the latest frame and skips others while the network is busy. Stop with Ctrl-C. With '-o -', pipe raw frames to
    ffmpeg or ffplay: -f rawvideo -pix_fmt rgb24 -video_size WxH.
    """

    examples = (
        "vidgen live runs/street --source labels.mkv --time-limit 5m\nvidgen live runs/street --source labels.mkv -o live.mp4"
    )

    model: Annotated[Path, Argument("MODEL")]
    source: Annotated[Source, Option("camera|FILE|-|page")]
    """Camera (camera:1 is the second), file played at its frame rate, video on standard input, or the camera of the web page."""
    out: Annotated[Source | None, Option("PATH|-", "-o")] = None
    """Video file, or - for raw RGB frames on stdout.  [default: a web page]"""
    host: str = LOCALHOST
    """Address of the web page; other addresses require a token."""
    port: Annotated[int, Field(ge=0, le=65535)] = 8321
    """Port of the web page; 0 for any free one."""
    label_encoding: Annotated[str | None, Option(ENCODINGS)] = None
    """How the label maps encode classes.  [default: auto]"""
    to: Literal["lines", "distance", "pose", "body", "hands", "face", "densepose"] | None = None
    """Draw this condition from each frame first; see 'vidgen condition'."""
    apply: Annotated[Path | None, Option("HEAD")] = None
    """Label each frame first with a head saved by 'vidgen label'."""
    weights: Annotated[Path | None, Option("FILE")] = None
    """With --to, the mediapipe wheel; with --apply, the file of the backbone."""
    light: DaylightName | None = None
    """For streets: the time of day.  [default: an overcast day]"""
    weather: Annotated[str | None, Option("KIND[:STRENGTH]")] = None
    """For streets: sun, rain, fog, snow or none, with a strength such as fog:0.5."""
    work_size: WorkSize = "auto"
    time_limit: Duration | None = None
    """Stop after this time, such as 90s, 5m."""
    backend: Backend = "auto"
    seed: Seed = 0
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """What belongs to the web page."""
        if self.out is not None:
            yield "with `out`", ("host", "port")

    @property
    def is_file(self) -> bool:
        """Whether a video file is written."""
        return self.out is not None and self.out != STANDARD_INPUT

    def check(self) -> None:
        """Check that the output fits the source."""
        if self.source == PAGE_CAMERA and self.out is not None:
            raise ConfigError("`source` page: the result is shown on the page, not written to a file or standard output")
        if self.weather not in (None, NO_WEATHER):
            Weather.parse(str(self.weather))

    def places(self) -> list[durable.Output]:
        """The video and its JSON file."""
        return [output_place(self.out), sidecar_place(self.out)] if self.out is not None and self.is_file else []

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Translate a stream until it ends, the time is up, or the user interrupts it.

        Returns:
            frames, frame rate and latency.

        Raises:
            InputError: the stream cannot be read, breaks off or stops.
            ConfigError: the model does not fit the stream, or the address is unavailable.
        """
        broken: InputError | None = None
        with ExitStack() as stack:
            loaded = load_model(self.model, self, backend=self.backend)
            stopping = threading.Event()
            prepare = self._preparation(loaded)
            reads: Literal["labels", "pictures"] = (
                "labels" if loaded.condition.labels is not None and prepare is None else "pictures"
            )
            page: LivePage | None = None
            if self.out is None:
                from vidgen.app.pages.live import LivePage

                page = LivePage(
                    self.host,
                    self.port,
                    title=f"{loaded.kind} {self.model.name}",
                    runtime=loaded.backend.describe(),
                    statistics=lambda: {**running.meter.describe(), "skipped": running.num_skipped},
                    camera_size=loaded.trained_size if self.source == PAGE_CAMERA else None,
                )
                stack.callback(page.close)
            if page is not None and self.source == PAGE_CAMERA:
                if reads == "labels":
                    hint = f"label them with `apply`: {_LABEL}"
                    raise ConfigError(f"{self.model}: needs label maps, but the browser's camera sends images", hint=hint)
                frames, patience = page.frames(), None
            else:
                frames, patience = live_frames(self.source, kind=reads, stop=stopping), 10.0
                if page is not None and Path(self.source).exists():
                    frames, patience = _once_viewed(frames, page, stopping), None
            clip = open_source(self.source, kind=reads) if self.source != PAGE_CAMERA and is_stored(self.source) else None
            running = Stream(
                loaded,
                frames,
                seed=self.seed,
                table=loaded.label_reader(input_table(self.label_encoding, loaded), clip if reads == "labels" else None),
                work_size=self.work_size,
                light=self.light,
                weather=self.weather,
                prepare=prepare,
                patience=patience,
            )
            running.warm_up(() if clip is None else clip)
            deliver = _delivery(stack, self.out, page, claim, running)
            if page is not None:
                log.info("live at %s", page.address)
                if self.source == PAGE_CAMERA and not page.is_local:
                    log.warning(
                        "browsers allow the camera only on https or localhost; on the computer with the camera, run"
                        " ssh -L %d:localhost:%d %s and open http://localhost:%d/%s",
                        *(page.port, page.port, socket.gethostname(), page.port, page.query),
                    )
            timer = threading.Timer(self.time_limit, running.stop) if self.time_limit is not None else None
            if timer is not None:
                timer.daemon = True
                timer.start()
                stack.callback(timer.cancel)
            try:
                running.run(reporting(deliver, running))
            except KeyboardInterrupt:
                log.info("stopped")
            except InputError as error:
                if not self.is_file or not running.meter.num_frames:
                    raise
                broken = error  # keep the frames so far
            finally:
                stopping.set()
                running.stop()
        result = {
            "source": self.source,
            "ended": str(broken) if broken is not None else "as requested",
            "output": self.out or "page",
            **running.meter.describe(),
            "skipped": running.num_skipped,
            "runtime": loaded.backend.describe(),
            "backend": loaded.choice.to_dict(),
        }
        if self.out is not None and self.is_file:
            durable.write_json(sidecar_path(self.out), result)
        if broken is not None:
            raise InputError(f"{broken}; earlier frames are saved in {self.out}")
        if self.out == STANDARD_INPUT:
            log.info("%s frames, %s frames/s", result["frames"], result["mean_frames_per_second"])
        return result

    def to_json(self, result: dict[str, Any]) -> dict[str, Any] | None:
        """None if standard output is used for frames."""
        return None if self.out == STANDARD_INPUT else result

    def _preparation(self, loaded: Model) -> Prepare | None:
        """The conversion of stream frames to the model's input, or None."""
        if self.to is None and self.apply is None:
            if self.weights is not None:
                hint = "choose a drawing with `to`, such as pose"
                raise ConfigError("`weights`: only used with `to` (keypoint detector) or `apply` (backbone)", hint=hint)
            return None
        from vidgen.labeling.conditions import ConditionSettings
        from vidgen.labeling.stream import StreamDrawer, StreamLabeler  # needs torch, which exported graphs do not

        if self.to is not None and self.apply is not None:
            raise ConfigError("`to` and `apply`: use only one of them")
        if self.apply is not None:
            if loaded.table is None:
                raise ConfigError(f"`apply` {self.apply}: {self.model} does not read label maps")
            if self.label_encoding is not None:
                raise ConfigError("`label_encoding`: has no effect with `apply`")
            return StreamLabeler(self.apply, loaded.table, lambda size: loaded.working_size(size, self.work_size), self.weights)
        assert self.to is not None
        if loaded.table is not None:
            hint = f"label them with `apply`: {_LABEL}"
            raise ConfigError(f"`to` {self.to}: {self.model} reads label maps, not drawings", hint=hint)
        if loaded.condition.edges is not None:
            raise ConfigError(f"`to` {self.to}: not needed, since {self.model} detects edges itself")
        return StreamDrawer(ConditionSettings(self.to), self.weights)


def _once_viewed(frames: Iterator[LiveFrame], page: LivePage, stopping: threading.Event) -> Iterator[LiveFrame]:
    """Start the frames of a clip when the page is opened, so that none are missed."""
    log.info("the clip starts when the page is opened in a browser")
    while not page.is_viewed.wait(0.2):
        if stopping.is_set():
            return
    yield from frames


def _delivery(
    stack: ExitStack, out: str | None, page: LivePage | None, claim: durable.Claim, running: Stream
) -> Callable[[LiveImage], None]:
    """The function that outputs each image."""
    if page is not None:
        return page.show
    if out == STANDARD_INPUT:
        return stack.enter_context(RawFrames(running)).newest.put
    assert out is not None
    return stack.enter_context(recording(out, claim))
