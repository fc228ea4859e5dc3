"""The configuration for some clips, chosen from their survey. Only `choose` opens a clip. Needs no torch.

Each kind of data has a default recipe. An initial model names its own instead, in `ModelConfig.recipes`.
"""

import logging
import math
import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.label_roles import OBJECTS, Role, role_of
from vidgen.models.scene.footage import MAX_GROUP
from vidgen.models.translators.settings import ModelConfig
from vidgen.system import config, file_types
from vidgen.training.data.settings import DataSettings
from vidgen.training.data.sizes import flow_size, nearest_size
from vidgen.training.data.wildcards import is_expanded
from vidgen.training.settings import REDUCES_FRAMES, RunSettings, run_schema
from vidgen.training.survey import Survey, survey
from vidgen.training.survey.doubts import Doubt
from vidgen.training.survey.layout import describe_pair, describe_unread

log = logging.getLogger(__name__)

OF_LABELS, OF_EDGES, OF_STILLS = "vid2vid/one_clip_lean", "vid2vid/one_clip", "pix2pixhd/stills"
"""The included configurations to choose from."""
OF_STREETS, OF_RETOUCHING = "vid2vid/street_enhancer", "sims/street"
OF_PAIRS, OF_TEXTURED_PAIRS = "vid2vid/paired", "vid2vid/paired_texture"
OF_UPSCALING, OF_TEXTURED_UPSCALING = "vid2vid/paired_upscale", "vid2vid/paired_upscale_texture"
OF_STREET_CLIPS, OF_STREET_CLIPS_ON_GPUS = "vid2vid/street_clip", "vid2vid/street_clip_gpu"
_UNET_PIXELS, _UNET_SIDES, _UNET_CROP = 480 * 352, range(64, 1025, 32), {"width": 224, "height": 160}
_ENHANCED_PIXELS, _ENHANCED_SIDES, _ENHANCER_ROWS = 1024 * 512, range(448, 1281, 64), 448
_BYTES_PER_TRAINED_PIXEL = 11_000
"""A stream of vid2vid/street_clip_gpu takes 9,500 on an H200. The rest is room for the frames and the weights."""
_BATCH_SIZES, _LEAST_ENHANCED_BATCH = (16, 8, 4, 2, 1), 4
_MOST_STREAMED_PIXELS = 6000 * 512 * 256
_FRAMES_PER_SCHEDULE = 500
"""A larger data set gets a longer schedule on a GPU, by the root."""
_STREET_CANVASES = 96
_STREET_STILL_EPOCHS = 2000
"""Single frames teach a look at half the cost, and the included generator knows motion already."""
_STREET_PIXELS = 768 * 432
STREET_OWN_ROWS = 540
"""The included street draws frames of up to so many rows at their own size. One that is fine-tuned on them should, too."""
_FULL = "vid2vid/one_clip_labels"
_FOOTAGE = "model.generator.num_footage_frames"
_FOOTAGE_COUNTS = range(49, 257)
LENGTH_KEYS = {"max_steps", "stretch", "stretch_from"}
"""The length of a run follows the call that resumes it."""

MIN_FRAMES = 6
"""Minimum number of frames for a clip to have motion to learn."""

_CROP_PIXELS, _MOST_PIXELS = 256 * 144, 480 * 272
_SIDES = range(96, 801, 16)
_TWO_SCALE_STEP = 32
"""The sides of a compact generator with two scales are multiples of this."""
_WHY_ANOTHER_MODEL = "the recipe made for such data is not used, since the initial model or the settings belong to another one"
_MOTION_OF_STREETS = "its videos get their motion from the geometry of their label maps"
_WHY_UNET = "the recipe is that of the initial model, and its model holds no real frame"
_WILDCARD = re.compile(r"[._ -]*(%0?\d*d\b|\*)[._ -]*")
_ROUNDING = 0.05
"""Change of the aspect that comes from rounding the sides."""
_MANY_CLIPS = 4
_MOST_KEPT, _MOST_DECODED = 1500, 4e9
_PAIRS_BYTES, _BYTES_PER_PAIR_OF_PIXELS = 2 << 30, 6
"""Memory for the frames of paired video, which are kept at their full size."""
_ONLY_TEXTURE = "model.generator.learns_only_texture"
_MATCHES_EXPOSURE = "data.paired_video.matches_exposure"
_PAIRS_CROP, _UPSCALING_CROP = (96, 16), (32, 4)
"""The side of the crops in the recipes for paired video, and the step by which it is reduced for smaller pictures."""


@dataclass(frozen=True)
class Recipe:
    """The choice for some clips.

    Attributes:
        name: name of the clips, for the run folder.
        configuration: name of the included configuration.
        values: changes to it, by key path.
        material: description of the clips, and of what the model reads.
        notes: what else was noticed, a line each.
        is_stored: whether `configuration` is the file of a run instead.
        other_inputs: folders of further inputs that the data have.
        doubts: what may not be as the user meant it, a line each.
        direction_doubt: for paired video, that nothing says which side is the input.
        folder: the folder in which the clips and their roles were found; None if they were given.
        faults: the doubts for which a new run is refused; the one of the direction is among them.
    """

    name: str
    configuration: str
    values: Mapping[str, Any]
    material: str = ""
    notes: tuple[str, ...] = ()
    is_stored: bool = False
    other_inputs: tuple[str, ...] = ()
    doubts: tuple[str, ...] = ()
    direction_doubt: str | None = None
    folder: Path | None = None
    faults: tuple[Doubt, ...] = ()

    def reasons(self, settings: RunSettings) -> tuple[str, ...]:
        """What was chosen and why, one line each, for the final `settings` of the run."""
        sides = (
            "also from mirrored frames"
            if settings.data.flip
            else "never from mirrored frames, since left and right differ in a clip"
        )
        size = f"{settings.data.width}x{settings.data.height}" if settings.data.width else "the full size"
        if (reduced := settings.model.learning_size()) is not None:
            kept = f"it keeps the input's detail, and enlarges only its changes; {REDUCES_FRAMES}=false learns at the full size"
            return self.material, *self.notes, f"it learns at {reduced[1]}x{reduced[0]}, {sides}", kept
        return self.material, *self.notes, f"it learns at {size}, {sides}"

    def warnings(self, settings: RunSettings) -> list[str]:
        """The doubts about the data, and each folder of inputs that a run with these `settings` does not read."""
        read = {item.folder for item in settings.data.condition.file_inputs}
        unread = [describe_unread(settings.data, folder) for folder in self.other_inputs if folder not in read]
        return [*self.doubts, *unread, *filter(None, [self.direction_doubt])]

    def as_started(self, stored: RunSettings, file: Path) -> Recipe:
        """The choice for resuming a run with the configuration `file`: its own settings, unless it learns from other material."""
        now = self.settings()
        is_in_place = now.data.root.resolve() == stored.data.root.resolve()
        if not is_in_place or _way_of_reading(now) != _way_of_reading(stored):
            if not self._is_other_reading_of(stored, now):
                return self
            learned = describe_pair(stored.data) if stored.data.condition.pictures else f"from {paths.display(stored.data.target)}"
            log.warning("%s: the resumed run keeps its settings, and still learns %s", paths.display(file), learned)
        length = {f"train.{key}": value for key, value in now.train.model_dump(mode="json", include=LENGTH_KEYS).items()}
        root = now.data.root if is_in_place else stored.data.root
        return Recipe(self.name, str(file), {"data.root": str(root), **length}, is_stored=True)

    def _is_other_reading_of(self, stored: RunSettings, now: RunSettings) -> bool:
        """Whether a run learns from the same data set as an earlier version read it, and not from another clip in its folder."""
        if self.folder is None or not (stored.data.root / stored.data.target).resolve().is_relative_to(self.folder.resolve()):
            return False
        return bool(self.notes or now.data.condition.pictures or stored.data.condition.pictures)

    def with_full_generator(self) -> Recipe:
        """The choice for a run whose generator is not lean."""
        if self.configuration != OF_LABELS:
            return self
        values = {key: value for key, value in self.values.items() if key != _FOOTAGE}
        return replace(self, configuration=_FULL, values=values, material=self.material.replace(OF_LABELS, _FULL))

    def with_retouching(self) -> Recipe:
        """The choice for a data set of streets if the user's settings or initial weights are those of a sims model."""
        values = {
            key: value for key, value in self.values.items() if not key.startswith(("model.", "train.", "data.condition.canvas."))
        }
        return replace(self, configuration=OF_RETOUCHING, values=values, material=self.material.replace(OF_STREETS, OF_RETOUCHING))

    def settings(self, sets: Sequence[str] = ()) -> RunSettings:
        """The complete configuration.

        Args:
            sets: `key=value` changes, which take precedence over the choice.

        Raises:
            ConfigError: one of them is not valid.
        """
        changed = [assignment.partition("=")[0].strip() for assignment in sets]
        values = {key: value for key, value in self.values.items() if not any(_covers(other, key) for other in changed)}
        settings: RunSettings = config.load(Path(self.configuration), run_schema(), sets, values, is_stored=self.is_stored)
        if settings.train.micro_batch_size > settings.train.batch_size and not any(
            _covers(other, key) for other in changed for key in ("train.batch_size", "train.clips_per_step")
        ):
            return self.settings([*sets, f"train.batch_size={settings.train.micro_batch_size}"])
        # Samples are whole frames, while updates are crops: large ones would take a sixth of the time.
        factor = round((settings.data.width or 0) * (settings.data.height or 0) / _MOST_PIXELS)
        if factor < 2 or self.is_stored:
            return settings
        samples = {"sample_every_steps": factor * settings.train.sample_every_steps, "sample_frames": max(2, min(8, 32 // factor))}
        fewer = {key: value for key, value in samples.items() if not any(_covers(other, f"train.{key}") for other in changed)}
        return settings.model_copy(update={"train": settings.train.model_copy(update=fewer)})


def _way_of_reading(settings: RunSettings) -> tuple[object, ...]:
    condition, upscale = settings.data.condition, settings.data.upscale
    return settings.model.kind, settings.data.target, condition.labels, condition.pictures, condition.canvas is None, upscale


def _covers(changed: str, key: str) -> bool:
    return key == changed or key.startswith(f"{changed}.")


def is_material(path: Path) -> bool:
    """Whether a path leads to clips, rather than to a configuration or a run."""
    kind = file_types.kind_of(path)
    return kind in ("a video", "an image", "a folder", "a folder of images", "an empty folder") or is_expanded(path)


def choose(
    where: str | Path,
    *,
    streets: bool = True,
    target: str | Path | None = None,
    texture: bool = False,
    paired_generator: bool = True,
    upscale: int | None = None,
) -> Recipe:
    """Choose the configuration for a clip, a folder of its frames, a folder of clips, or a data set.

    Label maps are used if there are any: `clip.labels.mkv` next to `clip.mp4`, as labeling writes them, or the folder `labels`
    of a data set. Paired video, such as `train_A` and `train_B`, is translated from the one into the other. Otherwise, the model
    learns from the clips' own edges.

    Args:
        streets: a data set of streets gets a model for new drives, unless it is a single clip.
        target: what the clips at `where` are to be translated into, frame by frame.
        texture: paired video also trains against discriminators, to draw texture that its input lacks.
        paired_generator: paired video gets the generator that is made for it, and not that of the other clips.
        upscale: learn to enlarge by this factor, from reduced copies of the clips.

    Raises:
        ConfigError: `texture` is set for other data than paired video.
        PhotosError: the images are not frames of a clip.
        InputError: there is no clip, or none is long enough.
    """
    found = survey(where, target, upscale)
    if found.is_paired and not paired_generator:
        _check_texture(found, texture, is_paired=False)
        return _for_clips(found, OF_EDGES)
    return recipe_for(found if streets else replace(found, is_street=False), texture=texture)


def recipe_for(
    found: Survey,
    *,
    texture: bool = False,
    initial: ModelConfig | None = None,
    rows: int | None = None,
    sets: Sequence[str] = (),
    gpu_bytes: int | None = None,
) -> Recipe:
    """Choose the configuration for some data, unless an initial model or the user's settings ask for another kind of model.

    Args:
        initial, rows: the model that the run starts from, and the height at which it was trained.
        sets: the user's `key=value` changes.
        gpu_bytes: the memory of the GPU that trains; None for a CPU.

    Raises:
        ConfigError, InputError: see `choose`; or the data do not suit the initial model.
    """
    _check_texture(found, texture, is_paired=found.is_paired)
    own = {} if initial is None else initial.recipes()
    if "labeled_frames" in own and found.data.condition.labels is not None:
        return _for_unet(found, initial, gpu_bytes)
    if found.is_rendered:
        if "rendered_drives" in own:
            return _for_rendered_drives(found, own["rendered_drives"])
        return _for_rendered_clips(found, _for_labeled_clips(initial, sets))
    if initial is not None and rows is not None and "filmed_drives" in own:
        return _for_filmed_drives(found, initial, rows)
    if found.is_paired:
        if found.data.upscale > 1:
            return _for_upscaling(found, texture, initial)
        _check_keeps_size(found, initial)
        configuration = OF_TEXTURED_PAIRS if texture else _for_own_generator(sets) if initial is None else own.get("pairs")
        if configuration is not None:
            return _for_pairs(found, configuration)
        return _for_clips(found, OF_EDGES, _WHY_ANOTHER_MODEL)
    if found.is_street and (len(found.sequences) > 1 or not found.has_motion):
        configuration = _for_streets_with(sets) if initial is None else own.get("streets")
        if configuration is None:
            return _for_clips(found, _general_configuration(found, initial, sets), _WHY_ANOTHER_MODEL)
        recipe = _for_streets(found, OF_STREETS if configuration == OF_RETOUCHING else configuration)
        return recipe.with_retouching() if configuration == OF_RETOUCHING else recipe
    return _for_clips(found, _general_configuration(found, initial, sets))


def _check_keeps_size(found: Survey, initial: ModelConfig | None) -> None:
    if initial is not None and (factor := initial.result_scale()) > 1:
        raise ConfigError(
            f"`init`: this model enlarges {factor} times, but the pairs of {paths.display(found.path)} have one size",
            hint=f"to learn from reduced copies of their inputs, add `upscale` {factor}",
        )


def _check_texture(found: Survey, texture: bool, *, is_paired: bool) -> None:
    if texture and not is_paired:
        raise ConfigError(f"`texture`: is for paired video, but {paths.display(found.path)} is not trained as such")


def _general_configuration(found: Survey, initial: ModelConfig | None, sets: Sequence[str]) -> str:
    """Return the configuration of a generator that draws any frames from nothing but their condition."""
    if found.data.condition.labels is None:
        return OF_EDGES
    return _for_labeled_clips(initial, sets) if found.has_motion else OF_STILLS


# --- what the user's settings ask for ---------------------------------------------------------------------------------------


def _for_labeled_clips(initial: ModelConfig | None, sets: Sequence[str]) -> str:
    """Return the recipe for labeled clips, unless the initial model or the settings belong to another generator."""
    configuration = OF_LABELS if initial is None else initial.recipes().get("labeled_clips", _FULL)
    changes = _changes_in("model.generator", sets)
    return configuration if not changes or _takes(_model_of(configuration).generator, changes) else _FULL


def _for_own_generator(sets: Sequence[str]) -> str | None:
    """Return the recipe for paired video, unless the settings belong to another generator."""
    changes = _changes_in("model.generator", sets)
    return OF_PAIRS if not changes or _takes(_model_of(OF_PAIRS).generator, changes) else None


def _for_streets_with(sets: Sequence[str]) -> str | None:
    """Return the recipe for streets that the settings allow. Those that shape a generator ask for one that is trained anew."""
    changes = _changes_in("model", sets)
    if not changes:
        return OF_STREETS
    if not _takes(_model_of(OF_STREETS), changes):
        return OF_RETOUCHING
    return OF_STREETS if changes.keys() <= type(_model_of(OF_RETOUCHING)).model_fields.keys() else None


def _changes_in(section: str, sets: Sequence[str]) -> dict[str, str]:
    """Return the values that are set in a section, by the first part of their key in it."""
    assignments = ((key.strip(), value.strip()) for key, _, value in (assignment.partition("=") for assignment in sets))
    inner = ((key.removeprefix(f"{section}."), value) for key, value in assignments if key.startswith(f"{section}."))
    return {key.partition(".")[0]: value for key, value in inner}


def _model_of(configuration: str) -> Any:
    return config.load(Path(configuration), run_schema()).model


def _takes(section: Any, changes: Mapping[str, str]) -> bool:
    """Whether a section has all the changed keys, and stays what it is."""
    return changes.keys() <= type(section).model_fields.keys() and changes.get("kind", section.kind) == section.kind


# --- the values for each kind of data ---------------------------------------------------------------------------------------


def _recipe(found: Survey, configuration: str, values: Mapping[str, Any], material: str, *notes: str) -> Recipe:
    return Recipe(
        name_of(found),
        configuration,
        values,
        f"{material} ({configuration})",
        notes=(*found.notes, *notes),
        other_inputs=found.other_inputs,
        doubts=tuple(doubt.text for doubt in found.doubts if doubt.kind != "fault"),
        direction_doubt=None if found.direction_doubt is None else str(found.direction_doubt),
        faults=tuple(doubt for doubt in (*found.doubts, found.direction_doubt) if doubt is not None and doubt.kind == "fault"),
        folder=found.path if found.is_guessed else None,
    )


def _values_of_data(data: DataSettings) -> dict[str, Any]:
    """Return the keys that say where the targets and their input are."""
    places = data.model_dump(include={"layout", "target", "pairs", "validation"})
    values = {"data.root": str(data.root), **{f"data.{key}": value for key, value in places.items()}}
    if data.upscale > 1:
        values |= {"data.upscale": data.upscale, "data.reduces_inputs": data.reduces_inputs}
    if data.sequences is not None:
        values["data.sequences"] = list(data.sequences)
    if (labels := data.condition.labels) is not None:
        values |= {"data.condition.labels.folder": labels.folder, "data.condition.labels.table": labels.table}
    elif data.condition.pictures:
        values["data.condition.pictures"] = list(data.condition.pictures)
    return values


def _for_pairs(found: Survey, configuration: str) -> Recipe:
    """Choose the values for images and their targets. Without consecutive frames, the model translates each frame alone."""
    sizes, counts = [clip.target.size for clip in found.sequences], [clip.num_frames for clip in found.sequences]
    flow_width, flow_height = flow_size(sizes[0])
    values = _values_of_data(found.data) | {"model.generator.flow_width": flow_width, "model.generator.flow_height": flow_height}
    notes = []
    if found.is_change_coarse and configuration != OF_TEXTURED_PAIRS:
        values[REDUCES_FRAMES] = True
    if found.keeps_colors or found.is_exposure_uneven:
        values["data.paired_video.varies_crops"] = True
    if found.is_exposure_uneven:
        values[_MATCHES_EXPOSURE] = True
        notes.append(f"the pairs differ in exposure, each in its own way, so it keeps the input's; see {_MATCHES_EXPOSURE}")
    crop, step = _PAIRS_CROP if found.data.upscale == 1 else _UPSCALING_CROP
    if len(set(sizes)) > 1 and (side := min(min(clip.input_size) for clip in found.sequences)) < crop:
        side = max(1, side // step) * step
        values |= {"data.crop_width": side, "data.crop_height": side}
        notes.append(f"its crops have {side}x{side} pixels, which the smallest picture allows")
    if found.has_motion and max(counts) >= MIN_FRAMES:
        most_pixels = max(map(math.prod, sizes))
        values["data.max_kept_frames"] = min(_MOST_KEPT, max(1, _PAIRS_BYTES // (_BYTES_PER_PAIR_OF_PIXELS * most_pixels)))
    else:
        values["model.num_input_frames"] = 1
        notes.append(f"there are no {MIN_FRAMES} consecutive pairs to learn steadiness from, so it translates each frame alone")
    clips = f" in {len(counts)} clips" if len(counts) > 1 and found.data.pairs == "sequences" else ""
    size = f"{sizes[0][1]}x{sizes[0][0]}" if len(set(sizes)) == 1 else "several sizes"
    material = f"{sum(counts)} pair{'s' * (sum(counts) > 1)} of {size}{clips}; the model {_described_change(found.data)}"
    return _recipe(found, configuration, values, material, *notes)


def _for_upscaling(found: Survey, texture: bool, initial: ModelConfig | None) -> Recipe:
    """Choose the values for targets that are larger than their inputs. Texture is added to an initial model as it is."""
    if initial is None or initial.result_scale() != found.data.upscale:
        return _for_pairs(found, OF_TEXTURED_UPSCALING if texture else OF_UPSCALING)
    if not texture:
        return _for_pairs(found, initial.recipes().get("pairs", OF_UPSCALING))
    recipe = _for_pairs(found, OF_TEXTURED_UPSCALING)
    note = f"it keeps what the initial model draws, and only adds texture; {_ONLY_TEXTURE}=false trains both"
    return replace(recipe, values={**recipe.values, _ONLY_TEXTURE: True}, notes=(*recipe.notes, note))


def _described_change(data: DataSettings) -> str:
    if data.upscale == 1:
        return f"translates {describe_pair(data)}"
    if data.condition.pictures == (data.target,):
        return f"enlarges {data.upscale} times, and learns that from reduced copies"
    change = f"translates {describe_pair(data)}, and enlarges {data.upscale} times"
    return f"{change}; its inputs are reduced copies" if data.reduces_inputs else change


def _for_clips(found: Survey, configuration: str, *notes: str) -> Recipe:
    """Choose the values for a generator that draws frames from nothing but their condition."""
    _check_length(found)
    size, counts = found.sequences[0].target.size, [clip.num_frames for clip in found.sequences]
    width, height = crop_width, crop_height = work_size(size)
    if math.prod(size) > 1.5 * _CROP_PIXELS:
        width, height = work_size(size, min(math.prod(size), _MOST_PIXELS))
    values = _values_of_frames(found, width, height)
    if width > crop_width:
        values |= {"data.crop_width": crop_width, "data.crop_height": crop_height}
    if found.is_paired:
        values["data.condition.edges"] = None
    num_keyframes = len(counts) * math.ceil(max(counts) / MAX_GROUP)
    if configuration == OF_LABELS and num_keyframes in _FOOTAGE_COUNTS and sum(counts) * math.prod(size) <= _MOST_DECODED:
        values[_FOOTAGE] = num_keyframes
    return _recipe(found, configuration, values, _described(found), *notes)


def _for_streets(found: Survey, configuration: str) -> Recipe:
    """Choose the values that fine-tune the included street on a labeled data set."""
    values = _values_of_frames(found, *_street_size(found.sequences[0].target.size)) | _fine_tuning(found, library="data")
    return _recipe(found, configuration, values, _described(found), _MOTION_OF_STREETS)


def _for_unet(found: Survey, initial: ModelConfig | None, gpu_bytes: int | None) -> Recipe:
    """Choose the values that fine-tune the generator unet: on crops for a CPU, and on as many whole frames as a GPU holds."""
    _check_length(found)
    size, num_frames = found.sequences[0].target.size, sum(clip.num_frames for clip in found.sequences)
    width, height = work_size(size, min(math.prod(size), _UNET_PIXELS), _UNET_SIDES)
    values = {} if initial is None else dict(initial.tuning_values(()))
    values |= {} if found.has_motion else {"model.generator.flow_epochs": 0}
    if min(clip.num_frames for clip in found.sequences) < MIN_FRAMES:  # excerpts would leave out the stills among clips
        values["data.max_kept_frames"] = None
    if gpu_bytes is None:
        values |= {f"data.crop_{name}": min(_UNET_CROP[name], side) for name, side in (("width", width), ("height", height))}
        return _recipe(found, OF_STREET_CLIPS, _values_of_frames(found, width, height) | values, _described(found), _WHY_UNET)

    most_pixels = gpu_bytes // _BYTES_PER_TRAINED_PIXEL
    if size[0] >= _ENHANCER_ROWS and most_pixels >= _LEAST_ENHANCED_BATCH * _ENHANCED_PIXELS:
        width, height = work_size(size, min(math.prod(size), _ENHANCED_PIXELS), _ENHANCED_SIDES)
        values["model.generator.enhancer_rows"] = _ENHANCER_ROWS
        most_pixels = _LEAST_ENHANCED_BATCH * width * height
    count = next((count for count in _BATCH_SIZES if count * width * height <= most_pixels), 1)
    values.setdefault("data.max_kept_frames", _MOST_STREAMED_PIXELS // (width * height))
    values |= {"train.batch_size": count, "train.micro_batch_size": count}
    values["train.steps_per_epoch"] = max(1, round(math.sqrt(num_frames / _FRAMES_PER_SCHEDULE)))
    values, fit = _values_of_frames(found, width, height) | values, f"{count} clips at once fit into {gpu_bytes / 1e9:.0f} GB"
    return _recipe(found, OF_STREET_CLIPS_ON_GPUS, values, _described(found), _WHY_UNET, fit)


def _for_rendered_clips(found: Survey, configuration: str) -> Recipe:
    """Choose the values with which a generator of any labeled clips learns from the street renderer's, and from their true flow."""
    recipe = _for_clips(found, configuration)
    truth = {"data.flow": "train/flow", "data.occlusion": "train/occlusion"}
    return replace(recipe, values={**recipe.values, **truth}, notes=(*recipe.notes, "it learns from the renderer's true flow"))


def _for_rendered_drives(found: Survey, configuration: str) -> Recipe:
    """Choose the values with which a model of drives learns from a data set of the street renderer."""
    height, width = (max(2 * _TWO_SCALE_STEP, side - side % _TWO_SCALE_STEP) for side in found.sequences[0].target.size)
    frames = f"{sum(drive.num_frames for drive in found.sequences)} rendered frames with their true flow"
    values = {"data.root": str(found.path), "data.width": width, "data.height": height}
    return _recipe(found, configuration, values, f"{paths.display(found.path)}: {frames}; the model reads their label maps")


def _for_filmed_drives(found: Survey, initial: ModelConfig, rows: int) -> Recipe:
    """Choose the values that fine-tune a model of drives, such as `street-hd`, at the height at which it was trained.

    Raises:
        InputError: there are no label maps, or no consecutive frames.
    """
    labels, where = found.data.condition.labels, paths.display(found.path)
    if labels is None:
        hint = "make them first: vidgen label CLIP --street"
        raise InputError(f"{where}: has no label maps, which the model to be fine-tuned needs", hint=hint)
    if not found.has_motion:
        raise InputError(f"{where}: has single photos, but the model to be fine-tuned needs consecutive frames")
    values = {key: value for key, value in _for_clips(found, _FULL).values.items() if not key.startswith("data.crop")}
    height, width = found.sequences[0].target.size
    values |= initial.tuning_values(_labels_of(found, Role.TRAFFIC))
    values |= {
        "data.condition.instances": labels.folder,
        "data.width": _TWO_SCALE_STEP * max(2, round(rows * width / height / _TWO_SCALE_STEP)),
        "data.height": rows,
    }
    if validation := values["data.validation"]:
        values["data.validation"] = {**validation, "instances": validation["labels"]}
    why = "the recipe and the height are those of the initial model"
    return _recipe(found, initial.recipes()["filmed_drives"], values, _described(found), why)


def for_shots(found: Survey, look: str) -> Recipe:
    """Choose the configuration that fine-tunes the included street on labeled shots, whose folder holds the model `look`."""
    shots = found.sequences
    width, height = _street_size(shots[0].target.size)
    values = {"data.root": str(found.path), "data.width": width, "data.height": height, **_fine_tuning(found, library=look)}
    if len({shot.target.size for shot in shots}) == 1:
        values["data.fit"] = "stretch"  # by the rounding of the sides
    material = f"fine-tuning the street on {sum(shot.num_frames for shot in shots)} labeled frames ({OF_STREETS})"
    return Recipe(found.path.name, OF_STREETS, values, material)


def _check_length(found: Survey) -> None:
    counts = [clip.num_frames for clip in found.sequences]
    if found.has_motion and not found.is_rendered and max(counts) < MIN_FRAMES:
        length = f"{counts[0]} frame{'s' if counts[0] > 1 else ''}"
        raise InputError(f"{paths.display(found.path)}: has {length}; a clip for training needs at least {MIN_FRAMES}")


def _values_of_frames(found: Survey, width: int, height: int) -> dict[str, Any]:
    """Return the keys that say where the frames are, and how they are brought to a working size."""
    sizes = [clip.target.size for clip in found.sequences]
    values = _values_of_data(found.data) | {
        "data.width": width,
        "data.height": height,
        "data.flip": len(sizes) >= _MANY_CLIPS or not found.has_motion,
        "data.max_kept_frames": _frames_to_keep(sizes[0]) if found.has_motion else None,
    }
    if all(abs(math.log(width * rows / (height * columns))) < _ROUNDING for rows, columns in sizes):
        values["data.fit"] = "stretch"  # as translation does it
    return values


def _described(found: Survey) -> str:
    """Say how many frames there are, and what the model reads."""
    data, (height, width) = found.data, found.sequences[0].target.size
    clips = f"{len(found.sequences)} clips, " if len(found.sequences) > 1 and data.pairs == "sequences" else ""
    reads = "their own edges, since there are no label maps"
    if data.condition.labels is not None:
        reads = "their label maps" if data.layout else f"the label maps in {paths.display(data.condition.labels.folder)}"
    elif found.is_paired:
        reads = f"the images in {paths.display(data.condition.pictures[0])}"
    frames = f"{clips}{sum(clip.num_frames for clip in found.sequences)} frames of {width}x{height}"
    return f"{paths.display(found.path)}: {frames}; the model reads {reads}"


def _labels_of(found: Survey, *roles: Role) -> list[int]:
    return [label for label, name in enumerate(found.class_names) if role_of(name) in roles]


def _fine_tuning(found: Survey, library: str) -> dict[str, Any]:
    """Return the changes that make the included street's configuration a short training that starts from it."""
    return {
        "model.generator.foreground_labels": _labels_of(found, *OBJECTS),
        "data.condition.canvas.library": library,
        "data.condition.canvas.num_pairs": _STREET_CANVASES,
        "data.condition.canvas.num_drills": 0,
        "model.schedules.0.frame_only_epochs": _STREET_STILL_EPOCHS,
        "model.losses.l1_weight": 2,  # it may stray farther from the canvas for one camera than for the mean of many
        "train.init": "street",
        "train.steps_per_epoch": 1,
    }


def _street_size(size: tuple[int, int]) -> tuple[int, int]:
    """Return the (width, height) at which a street learns from frames of `size` (height, width)."""
    scale = 1.0 if size[0] <= STREET_OWN_ROWS else min(1.0, math.sqrt(_STREET_PIXELS / (size[0] * size[1])))
    height, width = (max(16, 8 * round(scale * side / 8)) for side in size)
    return width, height


def work_size(size: tuple[int, int], pixels: int = _CROP_PIXELS, lengths: Sequence[int] = _SIDES) -> tuple[int, int]:
    """(width, height) in the shape of frames of `size` (height, width), with about as many pixels as given."""
    return nearest_size(size, pixels, lengths)


def _frames_to_keep(size: tuple[int, int]) -> int:
    """Number of frames to keep in memory: fewer for large frames, which take long to decode."""
    return max(100, min(_MOST_KEPT, int(_MOST_DECODED / math.prod(size))))


def name_of(found: Survey) -> str:
    """Return the name of a run on some clips: that of their folder or file, without suffix, cut or pattern."""
    path = Path(paths.split_cut(os.fspath(found.path))[0])
    is_file = not found.is_guessed and (path.suffix.lower() in file_types.VIDEOS | file_types.IMAGES or paths.is_pattern(path.name))
    return _WILDCARD.sub("", path.stem if is_file else path.name) or "clip"
