"""Configuration of a data set. Does not import torch."""

from __future__ import annotations

import difflib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field, field_validator, model_validator

from vidgen.errors import ConfigError
from vidgen.media import labels
from vidgen.media.frames import FrameSource
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import (
    ConditionSettings,
    LabelSettings,
    PeopleSettings,
)
from vidgen.models.networks.feature_maps import LITE0, FeatureNetwork, default_network
from vidgen.system import cpus
from vidgen.system.config import Settings
from vidgen.training.data.augment import AugmentSettings

MAX_UPSCALE = 4
_MOST_WORKERS = 8


def label_table(settings: LabelSettings, root: Path, sources: Sequence[FrameSource]) -> LabelTable:
    """The table given by `settings`; `sources` are read only to discover one.

    Raises:
        ConfigError: the name is neither an included table nor a file.
    """
    if settings.table is None:
        assert settings.num_classes is not None
        return labels.plain(settings.num_classes, settings.ignore)
    if settings.table == "discover":
        return labels.discover(sources)
    if settings.table == "main_colors":
        return labels.main_colors(sources)
    if labels.is_named(settings.table):
        return labels.named(settings.table)
    for path in (Path(settings.table), root / settings.table):
        if path.is_file():
            return LabelTable.from_file(path)
    near = difflib.get_close_matches(settings.table, (*labels.NAMES, *labels.PALETTES, "discover", "main_colors"), n=1)
    raise ConfigError(
        f"data.condition.labels.table: {settings.table!r} is neither a file nor one of discover, main_colors, {labels.KNOWN}",
        hint=f"did you mean {near[0]}?" if near else None,
    )


class SourceSettings(Settings):
    """An additional source of training pairs: other folders under the same root."""

    target: str | None = None
    """Folder of real images; by default that of the first source."""
    pictures: tuple[str, ...] | None = None
    """Folders of condition images, as many as in the first source."""
    labels: str | None = None
    """Folder of label maps with the classes of the first source."""
    sketches: str | None = None
    """Folder of drawings."""
    instances: str | None = None
    """Folder of instance maps."""


class PairedVideoSettings(Settings):
    """Data whose one input is an image that is aligned with its target, as for restoring or restyling footage."""

    earlier_defaults: ClassVar[Mapping[str, Any]] = {"holds_out_typical": False, "reads_depth": False}

    num_held_out: Annotated[int, Field(ge=0)] = 8
    """Keep one pair in ten out of the training, but at most this many. The finished model is judged on them."""
    holds_out_typical: bool = True
    """Hold out another part of a clip if its first frames are not typical, as in a fade-in."""
    is_checked: bool = True
    """Align the pairs, refuse those that are identical or unrelated, and compare the finished model's results with the targets."""
    reads_depth: bool = True
    """Learn from all bits of the footage and from the highlights of OpenEXR, and write results in the color space that the targets
    were converted to. A pair of more than 8 bits counts twice toward `max_kept_frames`."""
    varies_crops: bool = False
    """Also turn crops of single frames, and swap their color channels, so that a few scenes are not learned by heart. It suits
    changes that depend neither on direction nor on color, such as upscaling and denoising."""
    matches_exposure: bool = False
    """Give each target the coarse colors of its input. It is for pairs that were shot one after the other, in unsteady light."""


class StreamSettings(Settings):
    """Labeled stills and clips that are kept on the device, and cut there into streams of shots."""

    still_share: Annotated[float, Field(ge=0, le=1)] = 0.5
    """Share of the streams that show another frame at every moment. The others have long shots."""
    clip_share: Annotated[float, Field(ge=0, le=1)] = 0.5
    """Share of those others that are made only of filmed clips, if there are any. Stills are moved by a zoom and a pan."""
    label_jitter: Annotated[float, Field(ge=0)] = 0.7
    """The largest deviation, in pixels, by which the label maps tremble."""


class AlignedPart(Settings):
    """Frames of an input, and where its target shows them."""

    first: Annotated[int, Field(ge=0)] = 0
    stop: Annotated[int, Field(ge=0)] | None = None
    """The frame after its last one; by default it lasts to the end."""
    offset: int = 0
    """How many frames later the target shows them."""
    matrix: tuple[tuple[float, float, float], tuple[float, float, float]] | None = None
    """Maps (x, y, 1) of the input into the target, in the input's pixels."""


class DataSettings(Settings):
    """Training data and its cropping, resizing and augmentation."""

    earlier_defaults: ClassVar[Mapping[str, Any]] = {"held_out_network": LITE0}

    root: Path
    layout: Literal["camvid", "cityscapes", "kitti", "bdd100k", "carla"] | None = None
    """The public data set that the root holds as it was downloaded. Its images and label maps are read in place, as stills."""
    split: Literal["train", "val", "test"] = "train"
    """The part of that data set to read. Samples show val, if there is one."""
    validation: SourceSettings | None = None
    """Without a layout: the folders that samples show, instead of the training data."""
    target: str = "images"
    """Folder (or a single file) under the root with the real images. Like the folders of inputs, it may be a pattern:
    `plate.%04d.png`, or with `*` for the part that pairs the clips or stills, as in `*/sharp` and `*_GT.jpg`."""
    flow: str | None = None
    """Folder under the root with a folder of ground-truth flow for each sequence, which replaces `train.flow`. File k leads from
    frame k+1 into frame k."""
    occlusion: str | None = None
    """The same for masks that are white where that flow leads to a hidden surface. By default, the frames' colors decide."""
    condition: ConditionSettings = ConditionSettings()
    """The inputs of the model; empty for generators with only noise."""
    pairs: Literal["sequences", "stills", "side_by_side"] = "sequences"
    """sequences: folders of frames, or videos. stills: every image is a separate sequence, paired by name. side_by_side: the
    same, but every image of `target` contains a pair, A on the left and B on the right; a condition with the same folder (an
    image by default) is the other half."""
    paired_video: PairedVideoSettings | None = None
    """Train on crops at the full size, and take the optical flow from the input."""
    streams: StreamSettings | None = None
    """Cut the batches on the device, with cuts and moving stills, as the generator unet learns best."""
    is_checked: bool = True
    """If the input is one image or a label map: align the pairs before a new run, and refuse those that are unrelated."""
    alignment: Mapping[str, tuple[AlignedPart, ...]] = Field(default_factory=dict)
    """The parts to use of each misaligned sequence, by its name. The check of a new run measures them."""
    upscale: Annotated[int, Field(ge=1, le=MAX_UPSCALE)] = 1
    """For paired video: how many times as wide and high the targets are as their inputs. Sizes and crops are those of inputs."""
    reduces_inputs: bool = False
    """With `upscale`: the input files have the size of the targets, and are reduced by area averages. They may be the targets."""
    unpaired: bool = False
    """The condition's images have no partners among the real ones: names, numbers and sizes may differ. For the translator
    cut."""
    direction: Literal["a_to_b", "b_to_a"] = "a_to_b"
    """The direction for side_by_side images."""
    pattern: Mapping[str, str] = Field(default_factory=dict)
    """Patterns that select files in a folder, such as `labels: "*_labelIds.png"`, by the name of the input (target, labels,
    instances, or the folder of images). Files are paired by the part matched by `*`."""
    sequences: tuple[str, ...] | None = None
    """Names of the sequences to use; all by default."""
    exclude: tuple[str, ...] = ()
    """Text files under the root that list images to exclude, one name per line: a target with all its drawings, or one drawing;
    folders and suffixes are optional. For example, Sketchy's info/testset.txt and info/invalid-error.txt."""
    frames: str | None = None
    """The part of every sequence to use, `first:stop` in frames, such as 0:70; for single images, a part of their list."""
    held_out: str | None = None
    """The part of every sequence excluded from training, such as 70:80. At every checkpoint the feature distance
    between generated and real frames is logged, and the best weights are saved as best.safetensors."""
    num_held_out: Annotated[int, Field(ge=0)] = 0
    """Without held_out: the network does not learn from this many first frames of up to four clips that are at least eight times as
    long, and is scored on them when the run ends. Stored footage includes them."""
    held_out_network: FeatureNetwork = Field(default_factory=default_network)
    """The network of that distance; resnet18 by default."""
    width: Annotated[int, Field(ge=8)] | None = None
    """Working width in pixels; by default that of the source, or determined by the height."""
    height: Annotated[int, Field(ge=8)] | None = None
    """Working height; by default determined by the width and each source's aspect, rounded for the model."""
    fit: Literal["crop", "stretch"] = "crop"
    """If width and height have another aspect than the frames: crop uses the largest central part with that aspect, stretch
    distorts them."""
    crop_width: Annotated[int, Field(ge=8)] | None = None
    crop_height: Annotated[int, Field(ge=8)] | None = None
    """Size of a random crop, the same for all frames of a clip; no crop by default."""
    crop_to_edges: bool = False
    """Place more crops at the edges of the frame. Uniformly placed crops almost never include its outermost pixels."""
    crop_on_classes: Annotated[float, Field(ge=0, le=1)] = 0.0
    """Share of the crops that are placed on a random class of the label map, so that small objects are seen as often as the sky."""
    enlarge: Annotated[float, Field(ge=1, le=2)] = 1.0
    """Largest random enlargement before the crop."""
    flip: bool = True
    """Mirror half of the clips. Disable it if left and right always differ, as for a person's hair or traffic, since it doubles
    what there is to learn."""
    augment: AugmentSettings = AugmentSettings()
    """Deformations of clips; none by default."""
    people: Mapping[str, PeopleSettings] = Field(default_factory=dict)
    """Augmentation of images of people, by the name of their folder: `openpose: {points: poses}`, `densepose: {}`."""
    sources: Mapping[str, SourceSettings] = Field(default_factory=dict)
    """Further sources by name; the schedule sets their shares, and the rest comes from the first source."""
    max_frame_step: Annotated[int, Field(ge=1)] = 1
    """Clips use every n-th frame, with random n from 1 to this."""
    max_kept_frames: Annotated[int, Field(ge=1)] | None = None
    """Number of frames of videos to decode once and keep in memory at working size, in evenly distributed parts without cuts. If
    unset, frames are read on demand, which is slow for single frames of videos."""
    cache_mb: Annotated[int, Field(ge=0)] = 2048
    """Memory for decoded frames."""
    workers: Annotated[int, Field(ge=0, le=64)] = 1
    """Threads that prepare the next clips; 0 prepares them on demand. For a GPU, 1 stands for one thread on each core, up to 8."""

    def num_workers(self, device_type: str) -> int:
        """Return the number of threads that prepare clips for a kind of device. Streams are cut by the device itself."""
        if self.streams is not None:
            return 0
        return min(_MOST_WORKERS, cpus.available()) if self.workers == 1 and device_type == "cuda" else self.workers

    @field_validator("frames", "held_out")
    @classmethod
    def _range(cls, value: str | None) -> str | None:
        if value is not None:
            parse_range(value)
        return value

    @model_validator(mode="after")
    def _kept_apart(self) -> DataSettings:
        if self.held_out is not None:
            if self.frames is None:
                raise ValueError(
                    f"held_out: {self.held_out} needs data.frames as well, so that training excludes the held-out frames"
                )
            (first, stop, _), (start, end, _) = (parse_range(text).indices(1 << 62) for text in (self.frames, self.held_out))
            if first < end and start < stop:
                raise ValueError(f"held_out: {self.held_out} overlaps with frames {self.frames}")
        return self

    @model_validator(mode="after")
    def _two_sides(self) -> DataSettings:
        if not self.unpaired:
            return self
        if [item.kind for item in self.condition.file_inputs] != ["picture"] or self.pairs == "side_by_side":
            raise ValueError("unpaired: needs one separate folder in condition.pictures, and no other condition")
        if not (self.crop_width and self.crop_height) and not (self.width and self.height):
            raise ValueError("unpaired: set crop_width and crop_height, or width and height, so that both domains have equal size")
        if self.held_out is not None:
            raise ValueError("held_out: needs paired data for validation, so it cannot be used with unpaired")
        return self

    def side(self, folder: str) -> DataSettings:
        """One folder of unpaired data as a data set without a condition."""
        own = self.pattern.get("target" if folder == self.target else folder)
        alone = {"target": folder, "condition": ConditionSettings(), "unpaired": False, "pattern": {"target": own} if own else {}}
        return self.model_copy(update=alone)

    @model_validator(mode="after")
    def _occlusion_of_flow(self) -> DataSettings:
        if self.occlusion is not None and self.flow is None:
            raise ValueError("occlusion: occlusion masks need their optical flow files; set flow as well")
        return self

    @model_validator(mode="after")
    def _people_of_videos(self) -> DataSettings:
        if self.people and self.pairs != "sequences":
            raise ValueError("people: only available with pairs=sequences")
        return self

    @model_validator(mode="after")
    def _class_folders(self) -> DataSettings:
        if self.condition.classes is not None and self.pairs == "sequences":
            raise ValueError("condition.classes: needs single images; set pairs to stills or side_by_side")
        if self.layout is not None and self.pairs != "stills":
            raise ValueError("layout: only supports single images; set pairs to stills")
        if self.exclude and self.pairs == "sequences":
            raise ValueError("exclude: needs single images; set pairs to stills or side_by_side")
        return self

    @model_validator(mode="after")
    def _known_patterns(self) -> DataSettings:
        known = ["target", *(item.name for item in self.condition.file_inputs if item.folder is not None)]
        for name, pattern in self.pattern.items():
            if name not in known:
                raise ValueError(f"pattern: unknown input {name}; known are {', '.join(known)}")
            if pattern.count("*") != 1 or "/" in pattern:
                raise ValueError(f"pattern: {name}: {pattern!r} must be a file name with one *, such as *_labelIds.png")
        return self

    @model_validator(mode="after")
    def _other_half(self) -> DataSettings:
        shown = self.condition
        if self.pairs == "side_by_side" and self.target not in {item.folder for item in shown.file_inputs}:
            object.__setattr__(self, "condition", shown.model_copy(update={"pictures": (self.target, *shown.pictures)}))
        return self

    @model_validator(mode="after")
    def _one_aligned_input(self) -> DataSettings:
        if self.paired_video is not None and (not self.condition.is_one_image or self.unpaired or self.sources):
            raise ValueError("paired_video: needs one folder in condition.pictures, and no other input or source")
        return self

    @model_validator(mode="after")
    def _plain_streams(self) -> DataSettings:
        if self.streams is None:
            return self
        if [item.kind for item in self.condition.file_inputs] != ["labels"] or not (self.width and self.height):
            raise ValueError("streams: needs width and height, label maps, and no other input")
        if self.sources or self.max_frame_step > 1 or self.crop_on_classes or self.augment != AugmentSettings():
            raise ValueError("streams: cannot be used with sources, max_frame_step, crop_on_classes or augment")
        return self

    @model_validator(mode="after")
    def _one_smaller_input(self) -> DataSettings:
        if self.upscale > 1 and not self.condition.is_one_image:
            raise ValueError("upscale: needs one folder in condition.pictures, and no other input")
        if self.reduces_inputs and self.upscale == 1:
            raise ValueError("reduces_inputs: set upscale as well, to the factor by which they are reduced")
        return self


def parse_range(text: str) -> slice:
    """Parse `first:stop` (either may be missing) as a slice.

    Raises:
        ValueError: anything else.
    """
    parts = text.split(":")
    if len(parts) != 2 or not all(part == "" or part.isdecimal() for part in parts):
        raise ValueError(f"expected first:stop in frames, such as 0:70, got {text!r}")
    first, stop = (int(part) if part else None for part in parts)
    if stop is not None and stop <= (first or 0):
        raise ValueError(f"the range {text} is empty")
    return slice(first, stop)


def source_settings(settings: DataSettings, source: SourceSettings) -> DataSettings:
    """The settings for an additional source."""
    condition = settings.condition
    if source.pictures is not None:
        condition = condition.model_copy(update={"pictures": source.pictures})
    if source.labels is not None and condition.labels is not None:
        condition = condition.model_copy(update={"labels": condition.labels.model_copy(update={"folder": source.labels})})
    if source.instances is not None and condition.instances is not None:
        condition = condition.model_copy(update={"instances": source.instances})
    if source.sketches is not None:
        if condition.sketch is None:
            raise ConfigError("data.sources: has sketches, but data.condition.sketch is not set")
        condition = condition.model_copy(update={"sketch": condition.sketch.model_copy(update={"folder": source.sketches})})
    changes = {"target": source.target or settings.target, "condition": condition, "sources": {}}
    if source.pictures is not None:
        changes["people"] = {}
    return settings.model_copy(update=changes)
