"""Configuration of a data set and of the conditions made from it. Does not import torch."""

from __future__ import annotations

import difflib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal

import numpy as np
from pydantic import Field, field_validator, model_validator

from vidgen.config import Settings
from vidgen.data.augment import AugmentSettings
from vidgen.errors import ConfigError
from vidgen.imaging import lines
from vidgen.media import labels
from vidgen.media.frames import FrameSource
from vidgen.media.labels import LabelTable
from vidgen.networks.feature_maps import LITE0, FeatureNetwork, default_network

if TYPE_CHECKING:
    from vidgen.types import InputKind

Size = tuple[int, int]
"""(height, width) in pixels."""

MAX_UPSCALE = 4


@dataclass(frozen=True)
class FileInput:
    """A model input read from files.

    Attributes:
        name: in data sets, sessions and commands: labels, instances, edges, or the folder of images.
        kind: declared by the translator; determines the conversion to tensors.
        folder: in a data set; None if it is derived from the target.
    """

    name: str
    kind: InputKind
    folder: str | None

    @property
    def per_frame(self) -> bool:
        """Whether there is one per frame or one for the whole video."""
        return self.kind != "style_picture"

    @property
    def reading(self) -> Literal["labels", "pictures"]:
        """The decoding of its files."""
        return "labels" if self.kind in ("labels", "instances") else "pictures"

    @property
    def description(self) -> str:
        """Description for messages, such as "label maps" or "images of poses"."""
        fixed = {
            "labels": "label maps",
            "instances": "instance maps",
            "edges": "images to detect edges in",
            "lines": "line drawings",
            "style_picture": "a style image",
            "sketch": "sketches",
        }
        return fixed.get(self.kind, f"images of {self.name}")


class LabelSettings(Settings):
    """Label maps as a condition."""

    folder: str = "labels"
    """Under the data's root: a folder of sequences, each a folder of PNG label maps or an FFV1 video."""
    table: str | None = None
    """The label table: an included table by name (cityscapes, cityscapes_train_ids, camvid, camvid_11, camvid_32, ade20k,
    coco_stuff, voc, mapillary, carla, carla_23, carla_13, street; palette:NAME for files of its colors), a table file,
    discover (every id or color found), or main_colors (the main colors of antialiased label images); null for plain ids
    0..num_classes-1."""
    num_classes: Annotated[int, Field(ge=1, le=65536)] | None = None
    ignore: tuple[int, ...] = ()
    """Values without a class."""

    @model_validator(mode="after")
    def _one_meaning(self) -> LabelSettings:
        if self.table is None and self.num_classes is None:
            raise ValueError(
                "set table (a name such as cityscapes or palette:camvid, discover, main_colors or a file) or num_classes"
            )
        return self


class EdgeSettings(Settings):
    """Canny edges of the images as a condition."""

    low: Annotated[int, Field(ge=0, le=1000)] = 100
    high: Annotated[int, Field(ge=0, le=1000)] = 200
    blur: Annotated[float, Field(ge=0, le=20)] = 0.0
    """Standard deviation in pixels of a Gaussian blur before detection."""
    drawn: Literal["apart", "over"] = "apart"
    """apart: a separate channel, white on black. over: drawn in black over images, and as ignored pixels over label maps
    (DeepSIM's super-primitive)."""


class LineSettings(Settings):
    """Line drawings as a condition: generated from the target in training, read from files at inference.

    Every clip has a random pen, so that a model works for different kinds of lines.
    """

    methods: Annotated[tuple[lines.Method, ...], Field(min_length=1)] = lines.METHODS
    """xdog: dark lines and areas, like ink. high_pass: pixels darker than their surroundings, paler and finer. outlines: even
    strokes around things, as in line art."""
    width: tuple[Annotated[float, Field(gt=0)], Annotated[float, Field(le=10)]] = (0.7, 1.3)
    """Minimum and maximum width of lines."""
    enlarge: Annotated[float, Field(ge=1, le=8)] = 2.0
    """Lines are drawn at up to this multiple of the working size, since input drawings are larger too."""
    strength: tuple[Annotated[float, Field(gt=0)], Annotated[float, Field(le=1)]] = (0.6, 1.0)
    """Palest and darkest ink."""

    @model_validator(mode="after")
    def _ordered(self) -> LineSettings:
        for name in ("width", "strength"):
            low, high = getattr(self, name)
            if low > high:
                raise ValueError(f"{name}: {low} exceeds {high}; the smaller one comes first")
        return self

    def pen(self, generator: np.random.Generator) -> lines.Pen:
        """A pen for a clip."""
        method = self.methods[int(generator.integers(len(self.methods)))]
        width, strength = (float(generator.uniform(*ends)) for ends in (self.width, self.strength))
        return lines.Pen(method, width, float(generator.uniform(1, self.enlarge)), strength)

    @property
    def plain(self) -> lines.Pen:
        """The pen for samples and validation."""
        return lines.Pen(self.methods[0], sum(self.width) / 2, self.enlarge)


class StyleSettings(Settings):
    """A style image for the whole video. In training it is taken from the target with augmentation, so that it conveys colors but
    not their positions."""

    size: Annotated[int, Field(ge=8, le=1024)] = 224
    """Style images are resized to size x size, ignoring their aspect."""
    source: Literal["frame", "sequence"] = "sequence"
    """frame: the clip's first frame. sequence: any frame of its sequence."""
    flip: bool = True
    """Mirror half of them."""
    warp: Annotated[float, Field(ge=0, le=0.5)] = 0.15
    """Largest displacement of the control points of a thin-plate spline, as a fraction of width and height."""
    smallest_part: Annotated[float, Field(gt=0, le=1)] = 0.7
    """Minimum side of the random crop, as a fraction of the image."""
    recolor: Annotated[float, Field(ge=0, le=1)] = 0.0
    """Share of the clips whose frames and style image are recolored together (hue, saturation, tint), to teach a model that
    colors follow the style even in a uniform data set."""


class SketchSettings(Settings):
    """Drawings as a condition: the distance of every pixel to the nearest stroke."""

    folder: str | None = None
    """Folder of drawings, dark on light; without one, training uses edge maps of the target. Names ending with -1, -2 are several
    drawings of one target."""
    polarity: Literal["dark", "light"] = "dark"
    """Whether strokes are dark on light or light on dark."""
    detector: Literal["canny", "sobel"] = "canny"
    """The edge detector for edge maps."""
    threshold: Annotated[float, Field(gt=0, lt=1)] = 25 / 255
    """Minimum strength of an edge; for sobel, relative to the strongest."""
    min_pixels: Annotated[int, Field(ge=0)] = 12
    """Smaller lines in edge maps are removed, in pixels at an image size of 256."""
    freehand: bool = False
    """Without a folder, train on a few long, unsteady outlines instead of edge maps. They are redrawn for every sample, and are
    closer to what people draw."""


class ClassSettings(Settings):
    """The class of every image, given by its folder, as a condition."""

    names: tuple[str, ...] = ()
    """Class folders in the order of their numbers; all by default."""


class PeopleSettings(Settings):
    """Augmentation of images of people, so that a model tolerates gaps; random for every frame, determined by seed and step."""

    points: str | None = None
    """Folder under the root with the points of the drawings: a folder of OpenPose JSON, or a COCO file, for each sequence. They are
    redrawn in every step. Without it, the images are from DensePose."""
    drawn: Literal["all", "body", "hands"] = "all"
    """The parts of people in the images."""
    drop: Annotated[float, Field(ge=0, le=1)] = 0.05
    """Probability of leaving out each limb, hand and face, or each DensePose part."""
    remove_face: bool = False
    """Remove the face of DensePose images; move the head of drawn people by about 5 pixels, and their face by 2."""


class CanvasSettings(Settings):
    """A rendered street for each label map, which the generator refines."""

    num_photos: Annotated[int, Field(ge=1, le=5000)] = 400
    """How many training photos the model keeps to cut segments from."""
    num_pairs: Annotated[int, Field(ge=1)] = 96
    """How many canvases are painted to train on; each takes about half a second."""
    library: str | None = None
    """For vid2vid's enhancer: the street model whose library paints the canvases, or `data` for one of the training photos."""

    num_drills: Annotated[int, Field(ge=0, le=100)] = 0
    """For the enhancer: how many procedural drives are painted from clean and from trembling labels, to teach mask and flow."""

    @property
    def has_own_photos(self) -> bool:
        """Whether the library is made of a labeled data set, whose houses and objects are good enough to use."""
        return self.library == "data"


class ConditionSettings(Settings):
    """All inputs of a model for a frame; empty for generators with only noise."""

    labels: LabelSettings | None = None
    pictures: tuple[str, ...] = ()
    """Folders of condition images (pose drawings, line art), three channels each."""
    sketch: SketchSettings | None = None
    """Drawings, in a separate channel."""
    classes: ClassSettings | None = None
    """The class of the whole image; images must be in one folder per class, under the folders of target and inputs."""
    edges: EdgeSettings | None = None
    """Edges detected in the target. Translation detects them in its input or, if the model also reads labels or images, in the
    last of the other inputs."""
    instances: str | None = None
    """Folder of instance maps; only their boundaries are used."""
    lines: LineSettings | None = None
    """Line drawings, one channel; generated from the target in training."""
    style: StyleSettings | None = None
    """A style image for the whole video, for models with this input."""
    canvas: CanvasSettings | None = None
    """Three channels that are composed from the label map, for vid2vid's canvas generator and for sims."""
    camera_flow: bool = False
    """For vid2vid on streets: the flow that the camera predicts from the label maps. The generator learns only the rest."""

    @property
    def has_rough_copies(self) -> bool:
        """Whether training takes rough copies of real clips for canvases, as vid2vid's canvas generator does."""
        return self.canvas is not None and self.canvas.library is None and self.camera_flow

    @property
    def is_one_image(self) -> bool:
        """Whether the model reads an image for each frame, and nothing else."""
        return [item.kind for item in self.file_inputs] == ["picture"]

    @property
    def num_image_channels(self) -> int:
        drawn = int(self.sketch is not None) + int(self.lines is not None) + 3 * int(self.canvas is not None)
        return 3 * len(self.pictures) + drawn + int(self.edges is not None and self.edges.drawn == "apart")

    @property
    def file_inputs(self) -> tuple[FileInput, ...]:
        """The inputs from files, main input first; empty for generators with only noise."""
        inputs = [FileInput("labels", "labels", self.labels.folder)] if self.labels else []
        inputs += [FileInput(folder, "picture", folder) for folder in self.pictures]
        inputs += [FileInput("lines", "lines", None)] if self.lines else []
        inputs += [FileInput("sketch", "sketch", self.sketch.folder)] if self.sketch else []
        inputs += [FileInput("edges", "edges", None)] if self.edges else []
        inputs += [FileInput("instances", "instances", self.instances)] if self.instances is not None else []
        inputs += [FileInput("style", "style_picture", None)] if self.style else []
        return tuple(inputs)

    @model_validator(mode="after")
    def _distinct_names(self) -> ConditionSettings:
        names = [item.name for item in self.file_inputs]
        double = next((name for name in names if names.count(name) > 1), None)
        if double is not None:
            raise ValueError(f"two inputs are named {double}; rename the folder of images")
        return self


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
    """Check that the pairs differ and are aligned, and compare the finished model's results with the targets."""
    reads_depth: bool = True
    """Learn from all bits of the footage and from the highlights of OpenEXR, and write results in the color space that the targets
    were converted to. A pair of more than 8 bits counts twice toward `max_kept_frames`."""
    varies_crops: bool = False
    """Also turn crops of single frames, and swap their color channels, so that a few scenes are not learned by heart. It suits
    changes that depend neither on direction nor on color, such as upscaling and denoising."""
    matches_exposure: bool = False
    """Give each target the coarse colors of its input. It is for pairs that were shot one after the other, in unsteady light."""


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
    """Threads that prepare the next clips; 0 prepares them on demand."""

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
