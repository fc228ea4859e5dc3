"""A model that makes a street of label maps."""

from __future__ import annotations

import copy
import hashlib
import json
import logging
from collections.abc import Generator, Mapping
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np

import vidgen
from vidgen.errors import ConfigError, InputError
from vidgen.inference import pipeline
from vidgen.inference.inputs import FRAMES, Inputs, Video, open_input
from vidgen.inference.model import Model, Options
from vidgen.inference.options import check_frame_rate, too_far_ahead
from vidgen.inference.streaming import Destination, Translated
from vidgen.media.arrays import ArrayFormat, is_in_memory
from vidgen.media.depth import open_depth
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.label_roles import Role, roles_of
from vidgen.media.partners import check_partners
from vidgen.models.conditions.settings import FileInput
from vidgen.models.weights.checkpoints import shipped
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing import overview
from vidgen.streets.library import Library
from vidgen.streets.lighting.daylight import chosen_light
from vidgen.streets.planning.calibration import StatedCamera
from vidgen.streets.translation.generator import CanvasNetwork, StreetGenerator
from vidgen.streets.translation.plan_cache import PlanCache
from vidgen.streets.translation.resuming import Checkpoints, write_street
from vidgen.streets.translation.scene import Scene
from vidgen.streets.translation.session import DEPTH, INSTANCES, StreetSession
from vidgen.streets.translation.steps import DriveSteps, StreetFrame
from vidgen.system import plugins
from vidgen.system.progress import ONCE
from vidgen.types import Size

if TYPE_CHECKING:
    from vidgen.models.runtime import Precision

log = logging.getLogger(__name__)

STREET = "street"
"""The included model whose library and generator complete every street model."""
LOOK_AHEAD_SECONDS = 2.0
MAX_LOOK_AHEAD_SECONDS = 10.0
MAX_LOOK_AHEAD_FRAMES = 150
"""It bounds the memory at any frame rate."""
_ADDED_GAIN = 6
"""By which an explanation amplifies what the generator adds to its canvas."""
_FOOTAGE = FileInput(FRAMES, "picture", None)


class StreetModel(Model):
    """A `Model` that plans, draws and lights a street, and whose network films it. Get one from `vidgen.load("street")`.

    Attributes:
        library: the textures that it keeps.
    """

    library: Library
    _optional_inputs = (FileInput(INSTANCES, "instances", None),)

    def __init__(self, *parts: Any, library: Library) -> None:
        super().__init__(*parts)
        self.library = library

    @property
    def has_noise(self) -> bool:
        """True: the seed chooses the town."""
        return True

    @property
    def is_sequential(self) -> bool:
        """True: a model without a sequential generator borrows the included one."""
        return True

    @property
    def _continues_frames(self) -> bool:
        """False: a street is made of other photos."""
        return False

    def with_library(self, library: Library) -> StreetModel:
        """This model with other photos; see `vidgen.street_like`."""
        other = copy.copy(self)
        other.library = library
        vars(other).pop("_whole_library", None)
        return other

    def open(
        self,
        where: Video,
        *,
        frames: Video | FrameSource | None = None,
        depth: Video | FrameSource | None = None,
        keep_plans: bool = False,
        first_frames: str | Path | Model | None = None,
        start: str | None = None,
        end: str | None = None,
        frame_rate: Fraction | None = None,
        **opening: Any,
    ) -> Inputs:
        """Open the label maps of a drive. Keywords are those of `Model.open`; `instances` tell touching objects apart.

        Args:
            frames: the filmed or rendered drive that the maps show. It is kept, and gets the weather, the light, and the style of a
                model that has footage of its own.
            depth: a simulator's depth maps, which replace the estimate.
            keep_plans: plan the drive only once, however often these inputs are translated.
        """
        arrays = ArrayFormat(opening.get("layout"), opening.get("value_range"))
        if is_in_memory(frames):
            frames = arrays.pictures(frames, FRAMES)

        def open_frames(rate: Fraction) -> FrameSource | None:
            if frames is None or isinstance(frames, FrameSource):
                return frames
            allow_truncated = opening.get("allow_truncated", False)
            return open_input(frames, _FOOTAGE, start=start, end=end, frame_rate=rate, allow_truncated=allow_truncated)

        # A folder takes the frame rate of the video that it belongs to.
        own = open_frames(frame_rate or FOLDER_FRAME_RATE)
        rate = frame_rate if own is None else own.frame_rate
        inputs = super().open(where, first_frames=first_frames, start=start, end=end, frame_rate=rate, **opening)
        main = inputs.main
        if own is not None and main.has_clock and not own.has_clock:
            own = open_frames(main.frame_rate)
        if depth is not None and not isinstance(depth, FrameSource):
            depth = open_depth(arrays.depth_maps(depth, DEPTH), start=start, end=end, frame_rate=main.frame_rate)
        further = dict(inputs.further)
        for name, noun, source in ((FRAMES, "frames", own), (DEPTH, "depth maps", depth)):
            if source is None:
                continue
            check_partners([main, source])
            if source.count() != main.count():
                raise InputError(f"{source.name}: has {source.count()} {noun}, but {main.name} has {main.count()} frames")
            further[name] = source
        scene = None if FRAMES in further or DEPTH in further else plugins.find("scene file")(main, further.get(INSTANCES))
        return replace(inputs, further=further, plans=PlanCache() if keep_plans else None, scene=scene)

    def session(
        self,
        size: Size,
        *,
        light: str | None = None,
        weather: str | None = None,
        depth_encoding: str | None = None,
        fps: float = float(FOLDER_FRAME_RATE),
        **options: Any,
    ) -> StreetSession:
        """Start a drive without a look-ahead. Keywords are those of `Model.session`, and `fov` and `camera_height`.

        Its `step` also takes `instances`, `depth` and `frames`; see `open`.

        Args:
            light: see `Options`.
            weather: see `Options`.
            depth_encoding: see `Options`.
            fps: label maps a second.
        """
        if unknown := options.keys() & {"smoothing", "look_ahead_seconds"}:
            raise TypeError(f"a street session does not support the option {min(unknown)}")
        return self._start(size, Options(light=light, weather=weather, depth_encoding=depth_encoding, **options), fps, look_ahead=0)

    def stream(self, inputs: Inputs, options: Options | None = None) -> Generator[StreetFrame]:
        """Generate the frames one after the other, each with the canvas that it was made of."""
        with closing(self._steps(inputs, options or Options())) as steps:
            for length in steps.part_lengths():
                yield from pipeline.run(steps.of_part(length))

    def _steps(self, inputs: Inputs, options: Options) -> DriveSteps:
        self._check_smoothing(options)
        fps = float(inputs.template.frame_rate)
        look_ahead = round(_look_ahead_seconds(inputs, options) * fps)
        session = self._start(inputs.main.size, options, fps, look_ahead, inputs)
        if DEPTH in inputs.further:
            session.inspect_depth(inputs)
        elif options.depth_encoding is not None:
            raise ConfigError(f"`depth_encoding` {options.depth_encoding}: needs `depth`, which was not given")
        if FRAMES in inputs.further:
            session.inspect_frames(inputs)
        table = None if options.table is None else json.dumps(options.table.to_dict())
        if scene := self._scene_in_use(inputs, options):
            log.info("%s: taking the true camera, traffic and depth from this scene file", scene.path.name, extra=ONCE)
            session.canvas.planning.planner = scene.planner(session.work_size, session.library)
        elif inputs.scene is not None:
            log.info(
                "%s: this scene file is not used, since %s",
                inputs.scene.path.name,
                self._objection_to_scene(inputs, options),
                extra=ONCE,
            )
        camera = options.fov, options.camera_height
        plan_key = self._whole_library, session.work_size, look_ahead, table, options.depth_encoding, camera, scene
        return DriveSteps(session, inputs, self.preview, plan_key, options.smoothing)

    def _scene_in_use(self, inputs: Inputs, options: Options) -> Scene | None:
        return None if inputs.scene is None or self._objection_to_scene(inputs, options) else inputs.scene

    def _objection_to_scene(self, inputs: Inputs, options: Options) -> str | None:
        """Tell why a street must be estimated in spite of a scene file. What the user states outweighs that file."""
        scene: Scene = inputs.scene
        if options.fov is not None or options.camera_height is not None:
            return "the camera is stated"
        if options.table is not None and options.table.names != scene.table.names:
            return "another label table is given"
        if options.look_ahead_seconds == 0:
            return "a look-ahead of 0 asks for the frames of a live session"
        return None if scene.can_be_drawn_with(self._whole_library) else "the model lacks some of its classes"

    def _start(self, size: Size, options: Options, fps: float, look_ahead: int, inputs: Inputs | None = None) -> StreetSession:
        if not options.use_footage:
            raise ConfigError(f"{self.path}: footage cannot be turned off for a street model, which takes its textures from it")
        if options.paints:
            raise ConfigError(f"`paint`: is for street-hd, but {self.path} is another kind of model")
        daylight, weather = chosen_light(options.light, options.weather)
        check_frame_rate(fps)
        camera = StatedCamera.of(options.fov, options.camera_height)
        return StreetSession(
            partial(
                Canvas, self._whole_library, options.seed, daylight=daylight, weather=weather, look_ahead=look_ahead, camera=camera
            ),
            self._generator(),
            self,
            self.backend,
            size,
            fps=fps,
            depth_encoding=options.depth_encoding,
            table=self.label_reader(options.table, None if inputs is None else inputs.main),
            work_size=options.work_size,
            style=options.style,
            class_name=options.class_name,
            inverted=options.inverted,
        )

    def _generator(self) -> StreetGenerator:
        own = CanvasNetwork(self.facts, self.backend)
        if self.facts.num_past_frames:
            return StreetGenerator(self.library.class_names, own, is_fine_tuned=self._is_fine_tuned)
        included = CanvasNetwork(self._included.facts, self._included.backend)
        return StreetGenerator(self.library.class_names, included, retoucher=own)

    @cached_property
    def _is_fine_tuned(self) -> bool:
        """Whether its network differs from the included one. Of an exported graph, only the library tells."""
        if self.path == shipped()[STREET]:
            return False
        if self._parts is None or self._included._parts is None:
            return self.library.content != self._included.library.content
        own, included = (dict(parts.translator.named_parameters()) for parts in (self._parts, self._included._parts))
        return not all(name in own and own[name].equal(weight) for name, weight in included.items())

    @cached_property
    def _whole_library(self) -> Library:
        """Its library, with that of the included model for what it lacks."""
        if self.library.where == str(shipped()[STREET]):
            return self.library
        assert self.condition.canvas is not None
        is_trusted = self.condition.canvas.has_own_photos or not self.facts.num_past_frames
        return self.library.backed_by(self._included.library, is_trusted=is_trusted)

    @cached_property
    def _included(self) -> Model:
        precision: Precision = "bf16" if self.choice.precision == "bf16" else "fp32"
        return Model.load(shipped()[STREET], device=self._device, precision=precision)

    @property
    def _device(self) -> str:
        return str(self._parts.runtime.device) if self._parts else "cpu"

    def _write(self, inputs: Inputs, options: Options, destination: Destination) -> None:
        engine = self.choice.backend, self.choice.precision, self._device
        chosen = {**vars(options), "style": None, "table": None if options.table is None else options.table.to_dict()}
        settings = [
            vidgen.__version__,
            self.sha256,
            hashlib.sha256(self.library.content).hexdigest(),
            engine,
            chosen,
            inputs.scene and inputs.scene.drive,
        ]
        with (
            closing(self._steps(inputs, options)) as steps,
            Checkpoints(destination.place, steps, [*settings, destination.settings]) as checkpoints,
        ):
            write_street(steps, checkpoints, destination)

    def _panels(self, frame: Translated, generated: np.ndarray, size: Size) -> dict[str, np.ndarray]:
        assert isinstance(frame, StreetFrame)
        assert self.table is not None
        painting = frame.painting
        return {
            "map": overview.map_from_above(painting.drawing.plan, roles_of(self.table.names) == Role.FOLIAGE, size),
            "depth": overview.depth_picture(painting.depth_m),
            "surfaces": overview.surface_picture(painting.surfaces()),
            "added": cv2.addWeighted(generated, _ADDED_GAIN, resize_image(painting.image, generated.shape[:2]), -_ADDED_GAIN, 128),
        }

    def _details(self, inputs: Inputs, options: Options) -> Mapping[str, Any]:
        scene = self._scene_in_use(inputs, options)
        details = {
            "like": None if self.library.where == str(self.path) else self.library.where,
            "light": options.light,
            "weather": options.weather,
            "depth": inputs.further[DEPTH].name if DEPTH in inputs.further else None,
            "frames_of": inputs.further[FRAMES].name if FRAMES in inputs.further else None,
            "seed": int(options.seed),
            "look_ahead_seconds": _look_ahead_seconds(inputs, options),
            "fov": options.fov,
            "camera_height": options.camera_height,
            "scene": None if scene is None else str(scene.path),
        }
        return {name: value for name, value in details.items() if value is not None}


def _look_ahead_seconds(inputs: Inputs, options: Options) -> float:
    seconds, frame_rate = options.look_ahead_seconds, inputs.template.frame_rate
    if seconds is None:
        return min(LOOK_AHEAD_SECONDS, float(MAX_LOOK_AHEAD_FRAMES / frame_rate))
    if not 0 <= seconds <= MAX_LOOK_AHEAD_SECONDS:
        raise ConfigError(f"`look_ahead` {seconds:g}: expected 0 to {MAX_LOOK_AHEAD_SECONDS:g} seconds")
    if round(seconds * float(frame_rate)) > MAX_LOOK_AHEAD_FRAMES:
        raise too_far_ahead(seconds, MAX_LOOK_AHEAD_FRAMES, frame_rate)
    return seconds
