"""The model `street-hd`, and those that are fine-tuned from it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import ExitStack, closing
from functools import partial
from typing import TYPE_CHECKING, Any

from vidgen.inference import pipeline
from vidgen.inference.backends.pytorch import TorchBackend
from vidgen.inference.inputs import Inputs, together
from vidgen.inference.model import Model, Options
from vidgen.inference.options import check_frame_rate, refuse_options
from vidgen.inference.paints import Stroke, check_frames, check_hits
from vidgen.inference.session import Backend
from vidgen.inference.streaming import Destination, Translated, conditions_of, reporting, session_steps, write_frames
from vidgen.media.frames import FOLDER_FRAME_RATE
from vidgen.media.imaging.weather import Weather
from vidgen.models.vid2vid.generators.street_hd.model import StreetHdModel
from vidgen.streets.lighting.daylight import Daylight, chosen_light
from vidgen.streets.network.session import NetworkSession
from vidgen.system import durable, progress
from vidgen.types import Size

if TYPE_CHECKING:
    from vidgen.streets.network.canvas import NetworkCanvas


class NetworkModel(Model):
    """A `Model` whose network draws a street, with paints, weather and ground truth. Get one from `vidgen.load("street-hd")`."""

    def session(
        self,
        size: Size,
        *,
        light: str | None = None,
        weather: str | None = None,
        fps: float = float(FOLDER_FRAME_RATE),
        **options: Any,
    ) -> NetworkSession:
        """Start a drive without a look-ahead. Keywords are those of `Model.session`. A paint shows from its own frame on.

        Args:
            light: see `Options`.
            weather: see `Options`.
            fps: label maps a second.
        """
        of_renderer = {name: options.pop(name) for name in options.keys() - vars(Options()).keys()}
        refuse_options(self.path, **of_renderer)
        if unknown := options.keys() & {"smoothing", "look_ahead_seconds"}:
            raise TypeError(f"a street session does not support the option {min(unknown)}")
        return self._start(size, Options(light=light, weather=weather, **options), fps)

    def with_backend(self, backend: Backend) -> Any:
        """Only torch runs the network in steps. Another backend takes whole frames, as for any model."""
        if isinstance(backend, TorchBackend):
            return super().with_backend(backend)
        return Model(self.facts, backend, self.choice, self.path, self.sha256, self._parts)

    def stream(self, inputs: Inputs, options: Options | None = None) -> Generator[Translated]:
        yield from self._frames(inputs, options or Options(), with_canvases=False)

    def _start(
        self, size: Size, options: Options, fps: float, inputs: Inputs | None = None, *, with_canvases: bool = False
    ) -> NetworkSession:
        refuse_options(self.path, depth_encoding=options.depth_encoding, fov=options.fov, camera_height=options.camera_height)
        check_frame_rate(fps)
        daylight, weather = chosen_light(options.light, options.weather)
        has_canvas = with_canvases or daylight is not None or weather is not None
        return NetworkSession(
            self,
            self.backend,
            size,
            strokes=[Stroke.parse(text, size, options.on_missed_paint) for text in options.paints],
            fps=fps,
            new_canvas=partial(self._new_canvas, options.seed, daylight, weather, with_canvases) if has_canvas else None,
            seed=options.seed,
            table=self.label_reader(options.table, None if inputs is None else inputs.main),
            work_size=options.work_size,
            style=options.style,
            class_name=options.class_name,
            inverted=options.inverted,
        )

    def _new_canvas(self, seed: int, daylight: Daylight | None, weather: Weather | None, for_annotations: bool) -> NetworkCanvas:
        from vidgen.streets.network.canvas import NetworkCanvas

        assert isinstance(self.translator, StreetHdModel)
        return NetworkCanvas(self.translator.network, seed, daylight, weather, for_annotations=for_annotations)

    def _frames(self, inputs: Inputs, options: Options, *, with_canvases: bool) -> Generator[Any]:
        """Yield `Translated` frames, or `StreetFrame`s."""
        self._check_smoothing(options)
        self._check_look_ahead(inputs, options)
        seconds = self._look_ahead(inputs, options) or 0.0
        session = self._start(inputs.main.size, options, float(inputs.main.frame_rate), inputs, with_canvases=with_canvases)
        if session.strokes:
            session.strokes = _from_first_frames(session, inputs, seconds, options.on_covered_paint)
            session.reset()
        steps = list(session_steps(session, inputs, self.preview, options.smoothing, seconds))
        if with_canvases:
            from vidgen.streets.translation.steps import StreetFrame

            canvases = session.canvases = deque()
            steps.append(pipeline.each(lambda frame: StreetFrame(**vars(frame), painting=canvases.popleft())))
        yield from pipeline.run(steps, together(inputs.sources))

    def _write(self, inputs: Inputs, options: Options, destination: Destination) -> None:
        if (folder := destination.annotations) is None:
            super()._write(inputs, options, destination)
            return
        from vidgen.streets.annotations.formats import CLASS_NAMES
        from vidgen.streets.annotations.writing import AnnotationWriter

        with durable.scratch_folder(folder.lock_path.parent) as scratch, ExitStack() as opened:
            sink = opened.enter_context(destination.sink)
            annotator = AnnotationWriter(scratch, CLASS_NAMES, inputs.template, destination.annotation_options)
            listeners: Sequence[Callable[[Any], None] | None] = annotator.write, destination.on_frame
            with reporting(sink.name, inputs.main.num_frames, destination.report) as update:
                frames = self._frames(inputs, options, with_canvases=True)
                count = write_frames(frames, sink, lay_out=destination.lay_out, report=update, listeners=listeners)
            with durable.together():
                annotator.publish(folder)
                opened.close()
                destination.record(count, 0)

    def _details(self, inputs: Inputs, options: Options) -> Mapping[str, Any]:
        chosen = {"light": options.light, "weather": options.weather, "seed": int(options.seed)}
        return {**super()._details(inputs, options), **{name: value for name, value in chosen.items() if value is not None}}


def _from_first_frames(
    session: NetworkSession, inputs: Inputs, look_ahead_seconds: float, on_covered: Callable[[str], None] | None
) -> list[Stroke]:
    """Follow the tracks up to the last stroke, and move each stroke to the frame in which the track of its vehicle begins.

    Of several strokes on one vehicle, the last in their order stays, whichever frames they point at.

    Raises:
        ConfigError: a stroke meets no vehicle.
    """
    num_frames = inputs.main.count()
    check_frames(session.strokes, num_frames)
    strokes = [stroke for stroke in session.strokes if stroke.frame < num_frames]
    last = max((stroke.frame for stroke in strokes), default=0)
    conditions = (arrays for _, arrays in conditions_of(session, inputs))
    births: dict[int, int] = {}
    found: dict[Stroke, tuple[int, int]] = {}
    with (
        closing(session.scenes(conditions, look_ahead_seconds, float(inputs.main.frame_rate))) as scenes,
        progress.task("finding the vehicles to paint", last + 1) as update,
    ):
        for number, scene in zip(range(last + 1), scenes, strict=False):
            tracks, known = scene.estimate.tracks, {} if scene.estimate.is_new else births
            births = {identity: known.get(identity, number) for identity in tracks.identity[tracks.hits > 0].long().tolist()}
            if scene.painted is not None:
                check_hits(strokes, number, scene.report)
                own = zip((stroke for stroke in strokes if stroke.frame == number), scene.painted[0].long().tolist(), strict=True)
                found |= {stroke: (births[identity], identity) for stroke, identity in own if identity >= 0}
            update(number + 1)
    latest = {found[stroke]: stroke for stroke in strokes if stroke in found}
    if on_covered is not None:
        for stroke in found.keys() - latest.values():
            on_covered(stroke.text)
    return [stroke._replace(frame=birth, identity=identity) for (birth, identity), stroke in latest.items()]
