"""`vidgen translate`: translate label maps, edges, poses or other conditions to videos."""

from __future__ import annotations

import functools
import itertools
import logging
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import pydantic

from vidgen.app.commands.footage import Consent, suffix_in_batch
from vidgen.app.commands.functions import call
from vidgen.errors import ConfigError, InputError, VidgenError, printable
from vidgen.inference.annotation_options import AnnotationOptions
from vidgen.media.imaging.weather import NO_WEATHER, Weather
from vidgen.media.paths import is_standard_input
from vidgen.system import durable
from vidgen.system.tasks import (
    ENCODINGS,
    Argument,
    Backend,
    Checkpoint,
    Clips,
    ClipTask,
    Compute,
    Conditioning,
    Count,
    Cut,
    ImageRate,
    Item,
    Keep,
    Open,
    Option,
    Seed,
    Share,
    Source,
    Styles,
    Unused,
    VideoQuality,
    WorkSize,
    unused_rate,
)
from vidgen.types import DaylightName

if TYPE_CHECKING:
    from vidgen.inference.model import Inputs, Model
    from vidgen.inference.styles import StyleAssignment
    from vidgen.media.frames import FrameSource
    from vidgen.media.labels import LabelTable
    from vidgen.media.planning import Request

log = logging.getLogger(__name__)

STYLE = "style"
"""Name of the style image input of a model."""
_MAX_RESULTS = 1_000_000
"""Of one clip. All are listed before the first begins, and more would not fit into memory."""
_VARYING = ("out", "annotations", "overwrite", "weather", "seed")
"""Options by which the results of one clip differ, but not their inputs."""


def _split_commas(given: Any) -> Any:
    """Accept one value or several, also joined by commas."""
    entries = [given] if isinstance(given, str) else given or ()
    return tuple(text.strip() for entry in entries for text in str(entry).split(",")) if isinstance(entries, Sequence) else given


class Translate(Conditioning, Styles, Consent, Cut, Compute, ClipTask):
    """Make a street of label maps, or run a model of your own.

    MODEL is a run folder, a weights file, or the name of an included model. street-hd makes streets, in any weather and with
    ground truth. The slower renderer, street, also takes footage, depth maps and any camera. 'vidgen models list' lists the others.
    """

    examples = (
        "vidgen translate street-hd segmentation.mkv -o town.mp4\n"
        "vidgen translate street-hd segmentation.mkv -o dusk.mp4 --light dusk --weather rain --end 2f\n"
        "vidgen translate runs/street labels.mkv -o street.mp4 --side-by-side\n"
        "vidgen translate runs/street 'clips/*.mkv' -o results --skip-existing"
    )

    model: Annotated[Path, Argument("MODEL", several="all")]
    clips: Annotated[Clips, Argument("[INPUT]...", several="all", decides=False)] = ()
    out: Annotated[Source | None, Option("PATH", "-o", several="all", decides=False)] = None
    """Video, or folder of frames; for several inputs, a folder with the same structure. PATH.json records how it was made.
    [default: next to the input; for a run folder, in its results/]"""
    open_: Open = False
    like: Annotated[tuple[Source, ...], Option("DRIVE", several="all")] = ()
    """For the model street: copy the buildings, weather and light of this drive, or folder of photos; repeatable. The model
    street-photos takes their colors."""
    frames: Annotated[Source | None, Option("DRIVE", several="each")] = None
    """For the model street: keep this drive, which the label maps show, and change its weather, light and look."""
    light: DaylightName | None = None
    """For streets: the time of day.  [default: an overcast day]"""
    weather: Annotated[tuple[str, ...], pydantic.BeforeValidator(_split_commas), Option("KIND[:STRENGTH]")] = ()
    """For streets: sun, rain, fog, snow or none, with a strength such as fog:0.5. Several, such as rain,fog, give a
    video each."""
    photos: Annotated[bool, Option(several="all")] = False
    """For the model street: INPUT is a data set of photos. Each keeps its name, size and folder, and annotations are carried
    over. A range such as fog:0.2-0.8 picks a random strength for each photo."""
    random_weather: Annotated[bool, Option(several="all")] = False
    """With --photos: pick a random weather for each photo, instead of making a data set for each weather."""
    annotations: Annotated[Path | None, Option("FOLDER", several="./")] = None
    """For streets: also write the frames with their labels, instances, depth, flow and coco.json."""
    annotation_format: Annotated[tuple[str, ...], pydantic.BeforeValidator(_split_commas), Option("FORMAT")] = ()
    """Also write the annotations as yolo, mot, cityscapes or coco (with polygons), or as several, such as yolo,mot."""
    min_box_size: Annotated[Count | None, Option("PIXELS")] = None
    """With --annotation-format: leave out boxes whose longer side has fewer pixels than this.  [default: 10]"""
    depth: Annotated[Source | None, Option("INPUT", several="each")] = None
    """For the model street: a simulator's depth maps, in place of the estimate."""
    depth_encoding: Annotated[str | None, Option("UNIT")] = None
    """Unit of the depth maps: m, cm, mm, km, kitti, carla, carla-gray, carla-log, relative, or meters per unit. For distances along
    the rays, add the field of view, as in m-ray:90.  [default: auto]"""
    look_ahead: Annotated[float | None, pydantic.Field(ge=0), Option("SECONDS")] = None
    """For streets: how far to read ahead, to plan the objects.  [default: 0.5; 2 for the model street]"""
    fov: Annotated[float | None, pydantic.Field(ge=10, le=150), Option("DEGREES")] = None
    """For the model street: the camera's horizontal field of view.  [default: estimated]"""
    camera_height: Annotated[float | None, pydantic.Field(ge=0.3, le=25), Option("METERS")] = None
    """For the model street: the camera's height above the road.  [default: estimated]"""
    paint: Annotated[tuple[str, ...], Option("X,Y[@FRAME]=COLOR")] = ()
    """For the model street-hd: the paint of the vehicle at this pixel of the first frame, or of another frame; repeatable. COLOR
    is a name such as red, or #rrggbb."""
    first_frame: Annotated[Path | None, Option(several="each")] = None
    """Image or video to continue, or an image model that generates the first frame."""
    label_encoding: Annotated[str | None, Option(ENCODINGS)] = None
    """Table of the label maps; its classes are mapped to the model's by name.  [default: auto]"""
    work_size: WorkSize = "auto"
    side_by_side: bool = False
    """Show the input next to the result."""
    explain: bool = False
    """For vid2vid models: show the parts of each frame: canvas, flow, warped past, occlusion mask, foreground and background."""
    num_samples: Annotated[Count, Option(several="all")] = 1
    """Results per input, with consecutive seeds, for streets and models with noise."""
    class_: Annotated[str | None, Option("NAME")] = None
    """Class of the inputs, for models with classes."""
    smoothing: Share | None = None
    """Temporal smoothing for image models: blend weight of the warped previous output.  [default: 0 (off)]"""
    no_footage: bool = False
    """Show only what the network draws, without texture from the real frames that the model keeps at full size."""
    unedited: Annotated[Source | None, Option("INPUT", several="each")] = None
    """The label maps that the input was edited from; they tell which real frame belongs to each edited map."""
    invert: bool = False
    """Invert drawings that are light on dark."""
    sheet: Annotated[Path | None, Option(several="all", decides=False, reads=False)] = None
    """Also write a contact sheet (.png): a row for each input, a column for each style, weather and sample."""
    pretrained: Annotated[tuple[str, ...], Option("NAME=FILE", several="all")] = ()
    """Pretrained network that the model needs; repeatable."""
    checkpoint: Checkpoint = "auto"
    backend: Backend = "auto"
    compile: Annotated[bool, Option(several="all", decides=False)] = False
    """Compile the network first, which takes a minute or more; for long videos and GPUs."""
    quality: VideoQuality = "good"
    keep: Keep = ()
    fps: ImageRate = None
    seed: Seed = 0

    def unused(self) -> Unused:
        """What belongs to folders of frames, and to run folders."""
        yield from unused_rate(self.clip)
        if not self.photos:
            yield "without `photos`", ("random_weather",)
        else:
            yield "with `photos`, which keep their format", ("keep", "allow_loss", "allow_truncated")
        if not self.model.is_dir():
            yield "unless the model is a run folder", ("checkpoint",)

    @pydantic.model_validator(mode="before")
    @classmethod
    def _style_images_together(cls, given: Mapping[str, Any]) -> Mapping[str, Any]:
        """Also accept a style image as the input `style`."""
        inputs = given.get("input") or ()
        styles = [entry.partition("=")[2] for entry in inputs if entry.startswith(f"{STYLE}=")]
        if not styles:
            return given
        others = [entry for entry in inputs if not entry.startswith(f"{STYLE}=")]
        return {**given, "input": others, "style": (*(given.get("style") or ()), *styles)}

    def several(self, name: str) -> str:
        """One model of first frames serves all clips."""
        serves_all = name == "first_frame" and self.first_frame is not None and _is_model(self.first_frame)
        return "all" if serves_all else super().several(name)

    def check(self) -> None:
        """Check that the model comes first and that the sheet can be written."""
        if str(self.model) in ("street-hd", "street") and not self.clips and self.inputs is None:
            raise ConfigError("no input given", hint="add label maps; 'vidgen data drive -o drive.mkv' makes some")
        super().check()
        from vidgen.app.commands.inputs import check_order

        check_order(self.model, self.clips)
        if self.photos:
            from vidgen.app.commands import translate_photos

            translate_photos.check(self)
            return
        if self.explain and self.side_by_side:
            raise ConfigError(
                "`explain`: cannot be used with `side_by_side`, since it shows the input already", hint="leave out `side_by_side`"
            )
        if self.explain and self.annotations is not None:
            raise ConfigError("`explain`: cannot be used with `annotations`")
        has_look = self.like or str(self.model) != "street"
        if self.frames is not None and not (has_look or self.weather or self.light or self.annotations):
            raise ConfigError(
                "`frames`: no effect was chosen, so the frames would not change", hint="choose a `weather` or a `light`"
            )
        self._weathers()
        AnnotationOptions.parse(self.annotation_format, self.min_box_size, has_folder=self.annotations is not None)
        if self.sheet is not None:
            from vidgen.media.frames import files_read, output_place

            read = [file for where in self.clips for file in files_read(where)]
            durable.check_places([output_place(self.sheet, single=True)], inputs=read, overwrite=self.overwrite)

    def for_inputs(self) -> Translate:
        """Photos of several sizes cannot be a video, so they imply `photos`."""
        from vidgen.app.commands.translate_photos import can_only_be_photos

        if self.photos or not can_only_be_photos(self):
            return self
        log.info("%s: its photos differ in size, so they are treated one by one, as with `photos`", printable(self.clip))
        return self.changed(photos=True)

    def items(self) -> Iterable[Item] | None:
        """List the photos of a data set."""
        from vidgen.app.commands import translate_photos

        return translate_photos.items(self) if self.photos else None

    def replaces_copies(self) -> bool:
        """No clear photo stays in a data set that gets a weather."""
        from vidgen.app.commands.translate_photos import stays_clear

        return self.photos and not stays_clear(self)

    def check_skipped(self, tasks: Iterable[Translate]) -> None:
        """No photo in another weather stays in a data set."""
        if self.photos:
            from vidgen.app.commands.translate_photos import check_weathers

            check_weathers(self, tasks)

    def reads_label_maps(self) -> bool:
        """Whether the model does."""
        from vidgen.app.commands.inputs import has_label_table

        return has_label_table(self.model, self)

    def placed(self) -> Translate:
        """Set the default output, in the run or next to the input."""
        from vidgen.app.commands.inputs import place_of_result
        from vidgen.media.frames import list_sources
        from vidgen.media.planning import default_suffix

        footage = self.frames or self.clip
        is_footage = self._makes_footage and not is_standard_input(footage) and len(list_sources(footage)) == 1
        fitting = default_suffix(self._open_footage(footage), self._request) if is_footage else None
        return self.changed(out=place_of_result(self.model, self.clip, fitting))

    def fitting_suffix(self, clip: str) -> str | None:
        """That of a format which loses nothing of the footage."""
        return suffix_in_batch(clip, self._open_footage, self._request) if not self.frames and self._makes_footage else None

    @functools.cached_property
    def _makes_footage(self) -> bool:
        from vidgen.app.commands.inputs import model_reads_footage

        return not (self.side_by_side or self.explain or self.photos) and (
            bool(self.frames) or model_reads_footage(self.model, self)
        )

    @property
    def _request(self) -> Request:
        from vidgen.media.planning import Request

        return Request(self.keep, self.allow_loss, self.quality)

    def _open_footage(self, clip: str | Path) -> FrameSource:
        from vidgen.media.frames import open_source

        return open_source(clip, allow_truncated=self.allow_truncated)

    @property
    def fills_folder(self) -> bool | None:
        """The weathers of one drive are a batch if they go to a folder, or to workers. Only this process can read a pipe."""
        if self.photos:
            return True
        if self.out is None or not self.weather or len(self.variants()) == 1 or any(map(is_standard_input, self.clips)):
            return None
        is_folder = self.out.endswith(("/", os.sep)) or not Path(self.out).suffix
        return True if is_folder or self.workers is not None or self.engine == "ray" else None

    def places(self) -> list[durable.Output]:
        """The result, its JSON file and its annotations."""
        from vidgen.app.jobs.clips import is_still_image, place_of
        from vidgen.media.frames import output_place, sidecar_place

        if self.photos:
            return [durable.Output(Path(self.output))]
        folders = [] if self.annotations is None else [durable.Output(self.annotations.expanduser(), "folder")]
        places = [output_place(self.output, single=is_still_image(place_of(self.clip))), sidecar_place(self.output), *folders]
        if self.sheet is not None and output_place(self.sheet, single=True).location in [place.location for place in places]:
            raise ConfigError(f"`sheet` {printable(self.sheet)}: is also the path of another output", hint="give it another name")
        return places

    def to_text(self, result: Mapping[str, Any]) -> str | None:
        """The result; details are in its JSON file."""
        from vidgen.app.commands.answers import written_video

        if self.photos or any("photo" in one for one in result.get("results", ())):
            return f"{printable(self.output)}\n{result['done']} images written, {result['done_before'] + result['skipped']} kept"
        if self.weather and result.get("results"):
            return "\n".join(written_video(one) or f"{printable(one['output'])} exists" for one in result["results"])
        return written_video(result)

    def reads(self) -> list[Path]:
        """The weights and the footage of a look, to protect them from being overwritten."""
        from vidgen.app.commands.inputs import files_of_model
        from vidgen.media.frames import files_read

        return [*files_of_model(self.model), *(file for where in self.like for file in files_read(where))]

    def decisive(self) -> dict[str, Any]:
        """Include hashes of all weights, so that a batch is not continued with another model."""
        from vidgen.inference.loading import GRAPH_SUFFIX
        from vidgen.models.weights.checkpoints import find_files

        is_graph = self.model.suffix.lower() == GRAPH_SUFFIX
        files = [self.model] if is_graph else [file for file in find_files(self.model, self.checkpoint) if file is not None]
        return {**super().decisive(), "model": "-".join(durable.fingerprint(file).sha256 for file in files)}

    def variants(self) -> list[tuple[str, dict[str, Any]]]:
        """A result for each style image, weather and sample."""
        if self.photos:  # whose `items` have them
            return [("", {})]
        classes, images = self._styles_given
        styles: list[Path | None] = [*images] or [None]
        results = []
        weathers = self._weathers()
        if (count := len(styles) * len(weathers) * self.num_samples) > _MAX_RESULTS:
            raise ConfigError(
                f"`num_samples` {self.num_samples}: asks for {count} results of each clip; the limit is {_MAX_RESULTS}"
            )
        for style, weather, index in itertools.product(styles, weathers, range(self.num_samples)):
            own: dict[str, Any] = {} if style is None else {"style": [*classes, str(style)]}
            own |= {"seed": (self.seed + index) % 2**64, "num_samples": 1} if self.num_samples > 1 else {}
            marks = [style.stem] if style is not None and len(images) > 1 else []
            if len(weathers) > 1:
                own["weather"] = [weather]
                marks.append(weather.replace(":", "").replace(".", "_"))
            marks += [str(index + 1)] if self.num_samples > 1 else []
            results.append(("-".join(marks), own))
        return results

    def _weathers(self) -> list[str]:
        """Check the weathers, and list each once."""
        spellings = [text if text == NO_WEATHER else str(Weather.parse(text)) for text in self.weather]
        return list(dict.fromkeys(spellings)) or [NO_WEATHER]

    def _caption(self) -> str:
        return f"{self._weathers()[0]}, seed {self.seed}" if self.weather else ""

    @cached_property
    def _styles_given(self) -> tuple[list[str], list[Path]]:
        """CLASS=STYLE, and the style images."""
        if not self.style:
            return [], []
        from vidgen.app.commands.style_images import style_images

        return style_images(self.style)

    def begin(self) -> Callable[[Translate, durable.Claim], dict[str, Any]]:
        """Load the model."""
        from vidgen.app.commands.translate_photos import PhotoTranslator

        return PhotoTranslator(Translator(self.changed(backend="torch")).model) if self.photos else Translator(self)

    def finish(self, tasks: Iterable[Translate]) -> None:
        """Write the contact sheet, or the annotations of photos."""
        if self.photos:
            from vidgen.app.commands.translate_photos import carry_annotations, record_weathers

            carry_annotations(self)
            record_weathers(self, tasks)
        if self.sheet is not None:
            from vidgen.app.pages.sheets import Cell, write_sheet

            cells = [
                Cell(Path(task.clip), next(iter(task._styles_given[1]), None), task.seed, task.output, task._caption())
                for task in tasks
            ]
            write_sheet(self.sheet, cells)


def translate(model: Path, inputs: Sequence[str], out: str | None = None, **options: Any) -> dict[str, Any]:
    """Translate one or many inputs; `options` are those of `Translate`.

    Returns:
        for one input, how it was made; for several, a summary, with an entry for each up to a limit.

    Raises:
        PartialFailure: some inputs failed; the others are done.
    """
    return call(Translate, model=model, clips=inputs, out=out, **options)


class Translator:
    """A loaded model that translates several clips."""

    def __init__(self, task: Translate) -> None:
        """Load it."""
        from vidgen.app.commands.inputs import files_by_name, load_model
        from vidgen.inference.session import class_number

        # Exported graphs do not include the encoder for the reference, nor the parts of a frame.
        backend = "torch" if (task.reference or task.explain or task.paint) and task.backend == "auto" else task.backend
        self.model = load_model(
            task.model,
            task,
            weights=task.checkpoint,
            backend=backend,
            num_frames=_enough_frames(task) if backend == "auto" else None,
            compiled=task.compile,
            pretrained=files_by_name(task.pretrained, "pretrained"),
        )
        if task.like:
            from vidgen.streets.looks import street_like

            self.model = street_like(task.like, model=self.model)
        if task.class_ is not None:
            class_number(self.model.condition, task.class_)
        self._tables = {task.label_encoding: input_table(task.label_encoding, self.model)}
        self._styles: dict[int, StyleAssignment | None] = {task.seed: self._style(task)}
        self._first_models: dict[Path, Model] = {}
        self._has_warned = False
        self._last_main = ""
        self._has_variants = len(task.variants()) > 1
        self._opened: tuple[dict[str, Any], Inputs] | None = None

    def __call__(self, task: Translate, claim: durable.Claim) -> dict[str, Any]:
        """Translate and save a clip with its JSON file."""
        from vidgen.app.commands.translate_stills import are_stills, translate_stills
        from vidgen.media.label_recognition import footage_hint

        if are_stills(task):
            return translate_stills(task, self)
        try:
            return self._save(task, self._open(task), claim)
        except InputError as error:
            is_footage = error.hint == footage_hint(self.model.table)
            if not (is_footage and (task.weather or task.light)) or task.frames or task.instances or task.label_encoding:
                raise
        return self._save(task, self._open_drive(task), claim)

    def _save(self, task: Translate, opened: Inputs, claim: durable.Claim) -> dict[str, Any]:
        from vidgen.inference.model import Options

        if opened.main.name != self._last_main:
            _check_drawing(self.model, opened.main, is_inverted=task.invert)
            self._last_main = opened.main.name
        is_image_model = not self.model.facts.fixed_size and not self.model.is_sequential
        if task.smoothing is None and is_image_model and opened.main.num_frames != 1 and not self._has_warned:
            self._has_warned = True
            log.warning(
                "%s generates each frame independently, so a video will flicker: train vid2vid for videos, or smooth with"
                " --smoothing 0.7 (--smoothing 0 for unrelated images)",
                self.model.kind,
            )
        if task.label_encoding not in self._tables:
            self._tables[task.label_encoding] = input_table(task.label_encoding, self.model)
        if task.seed not in self._styles:
            self._styles[task.seed] = self._style(task)
        (weather,) = task._weathers()
        chosen = Options(
            task.seed,
            self._tables[task.label_encoding],
            task.work_size,
            task.smoothing or 0.0,
            self._styles[task.seed],
            task.class_,
            task.invert and self._reads_sketches,
            use_footage=not task.no_footage,
            light=task.light,
            look_ahead_seconds=task.look_ahead,
            weather=None if weather == NO_WEATHER else weather,
            depth_encoding=task.depth_encoding,
            fov=task.fov,
            camera_height=task.camera_height,
            paints=task.paint,
        )
        translation = self.model.translate(opened, options=chosen)
        if task.explain:
            from vidgen.inference.explanation import Explanation

            translation = Explanation(self.model, opened, chosen)
        return translation.save(
            task.output,
            side_by_side=task.side_by_side,
            quality=task.quality,
            claim=claim,
            annotations=task.annotations,
            annotation_format=task.annotation_format,
            min_box_size=task.min_box_size,
            keep=task.keep,
            allow_loss=task.allow_loss,
        )

    @property
    def _reads_sketches(self) -> bool:
        """Such a model inverts lines itself."""
        return self.model.condition.sketch is not None

    def _open(self, task: Translate) -> Inputs:
        """Open the inputs of a clip once for all its weathers and seeds, which then share their plans, and a pipe."""
        if self._opened is None or self._opened[0] != _options_of_inputs(task):
            inputs = self.model.open(
                task.clip,
                further=self._further(task),
                first_frames=self._first_frames(task),
                inverted=task.invert and not self._reads_sketches,
                unedited=None if task.unedited is None else _of_clip(task, "unedited", task.unedited),
                frames=None if task.frames is None else _of_clip(task, "frames", task.frames),
                **self._opening(task),
            )
            self._opened = _options_of_inputs(task), inputs
        return self._opened[1]

    def _open_drive(self, task: Translate) -> Inputs:
        """Do the same for footage, which is labeled first."""
        from vidgen.streets.own_drives import open_drive

        if os.path.isdir(task.clip):
            log.warning(
                "%s: is read as the frames of one video; for a data set of single photos, add `photos`", printable(task.clip)
            )
        self._opened = _options_of_inputs(task), open_drive(task.clip, model=self.model, **self._opening(task))
        return self._opened[1]

    def _opening(self, task: Translate) -> dict[str, Any]:
        from vidgen.media.frames import folder_rate

        return {
            "start": task.start,
            "end": task.end,
            "allow_truncated": task.allow_truncated,
            "frame_rate": folder_rate(task.fps),
            "depth": None if task.depth is None else _of_clip(task, "depth", task.depth),
            "keep_plans": self._has_variants,
        }

    def _further(self, task: Translate) -> dict[str, str]:
        """Further inputs by the model's names."""
        from vidgen.app.commands.inputs import further_inputs

        entries = []
        for entry in task.input:
            name, _, where = entry.partition("=")
            entries.append(f"{name}={_of_clip(task, 'input', where)}")
        entries += [f"{STYLE}={image}" for image in task._styles_given[1]]
        instances = None if task.instances is None else _of_clip(task, "instances", task.instances)
        return further_inputs(self.model, entries, instances=instances)

    def _first_frames(self, task: Translate) -> Model | Path | None:
        """The source of the first frames: a model or images."""
        if task.first_frame is None or not _is_model(task.first_frame):
            return None if task.first_frame is None else Path(_of_clip(task, "first_frame", str(task.first_frame)))
        from vidgen.app.commands.inputs import load_model

        if task.first_frame not in self._first_models:
            self._first_models[task.first_frame] = load_model(task.first_frame, task)
        return self._first_models[task.first_frame]

    def _style(self, task: Translate) -> StyleAssignment | None:
        classes, _ = task._styles_given
        if not self.model.num_style_channels and not (task.styles or classes or task.reference):
            return None
        from vidgen.inference.style_choice import choose_style

        return choose_style(self.model, styles=task.styles, chosen=classes, reference=task.reference, seed=task.seed)


def _options_of_inputs(task: Translate) -> dict[str, Any]:
    return {name: value for name, value in task.stored().items() if name not in _VARYING}


def _is_model(path: Path) -> bool:
    return path.suffix == ".safetensors" or (path / "checkpoints").is_dir()


def _of_clip(task: Translate, option: str, where: str) -> str:
    """The companion of the clip in a folder with those of several."""
    if not Path(where).is_dir():
        return where
    from vidgen.app.jobs.companions import Companion

    return Companion(where, several=False, option=option).of(Path(task.clip))


def _enough_frames(task: Translate) -> int | None:
    """Number of frames, counted up to the point where preparing a graph pays off; None if irrelevant or unknown."""
    if task.compile or task.inputs is not None or any(map(is_standard_input, task.clips)) or find_spec("openvino") is None:
        return None
    from vidgen.inference.backends.preparation import WORTH_PREPARING
    from vidgen.media.frames import list_sources, open_source

    total = 0
    for where in task.clips:
        try:
            for clip in list_sources(where):
                count = open_source(clip).num_frames
                if count is None:
                    return None
                total += count
                if total >= WORTH_PREPARING:
                    return total
        except VidgenError:  # reported later, when it is translated
            continue
    return total


def _check_drawing(model: Model, main: FrameSource, *, is_inverted: bool) -> None:
    """Check that the input of a line drawing model is a drawing.

    Raises:
        InputError: an image is blank, or the lines are light on dark.
    """
    if model.condition.lines is None or model.inputs[0].kind != "lines":
        return
    from vidgen.media.imaging import lines
    from vidgen.media.label_recognition import sample_frames

    kinds = {lines.kind_of_drawing(frame.pixels) for frame in sample_frames(main)}
    if kinds == {"blank"} and main.num_frames == 1:
        raise InputError(f"{main.name}: expected a line drawing, but it is blank")
    if kinds - {"blank"} == {"inverted"}:
        problem = f"{main.name}: shows light lines on dark{' once it is inverted' * is_inverted}; expected dark lines on light"
        raise InputError(problem, hint="leave out `invert`" if is_inverted else "add `invert`")
    if kinds - {"blank"} == {"photo"}:
        log.warning(
            "%s: looks like a photo, not like a line drawing; 'vidgen condition %s --to lines -o lines.png' draws its lines",
            main.name,
            main.name,
        )


def input_table(text: str | None, model: Model) -> LabelTable | None:
    """The label table of the input; None to recognize it.

    Args:
        text: auto, ids, a known table, palette:NAME or a table file.
    """
    if text is None or text == "auto":
        return None
    from vidgen.media import labels
    from vidgen.media.label_names import nearest_classes

    if model.table is None:
        raise ConfigError(f"`label_encoding` {text}: this model does not read label maps")
    table = labels.plain(model.table.num_classes, model.table.ignore) if text == "ids" else labels.find(text)
    if table.num_classes != model.table.num_classes and not nearest_classes(table.names, model.table.names):
        raise ConfigError(
            f"`label_encoding` {text}: has {table.num_classes} classes, but the model has {model.table.num_classes}, "
            "and no class names match"
        )
    return table
