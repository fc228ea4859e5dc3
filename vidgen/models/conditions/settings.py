"""The inputs of a model, and how they are made from files. A model file stores these settings. Does not import torch."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, Literal

import numpy as np
from pydantic import Field, model_validator

from vidgen.media.imaging import lines
from vidgen.system.config import Settings

if TYPE_CHECKING:
    from vidgen.types import InputKind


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
