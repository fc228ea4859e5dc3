"""Windows of paired video for training, fully determined by (seed, step, index).

A data set is a root with one folder per role (`images`, `labels`, ...), each holding one folder of frames or one video file per
sequence. Sequences are paired by name, their frames by order after natural sorting. Alternatively, every image is a sequence of
one frame, paired by name, or contains the image and its condition side by side. A role may also be a single file.
"""

import functools
import itertools
import math
import threading
from collections import OrderedDict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

import numpy as np
import torch
from torch import Tensor

from flow.engines import create_engine
from flow.warp import resize_flow, warp
from vidgen.errors import ConfigError, InputError
from vidgen.media.imaging import lines, pixels
from vidgen.media.imaging.edge_maps import EdgeMapOptions, edge_map
from vidgen.media.imaging.outlines import freehand
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.stills import class_name
from vidgen.models.conditions.builder import ConditionBuilder, distances, sketch_layer
from vidgen.system import plugins
from vidgen.training.data import augment
from vidgen.training.data.camera_flow import CameraFlows
from vidgen.training.data.label_errors import LabelErrors
from vidgen.training.data.people import PeopleVariation
from vidgen.training.data.reference_flow import CachedFlow, FlowFiles
from vidgen.training.data.rendered_sources import Canvases, GroundTruth, Library
from vidgen.training.data.rough_copies import Roughness, imprecise_flow, rough_copy
from vidgen.training.data.sequences import Sequence, find_classes, find_sequences
from vidgen.training.data.settings import DataSettings, source_settings
from vidgen.training.data.style_images import StyleView, as_style, draw_recoloring, recolor
from vidgen.types import Batch, Condition, FlowEstimator, Size, Stage

CONFIDENCE_THRESHOLD = 0.02
"""Reference flow is trusted where the squared difference of frame and warped predecessor, summed over channels, is below this."""
_MOST_KEPT_FLOW_PIXELS = 1 << 27
"""They take 512 MB. With more, the flow of a crop is cheaper than that of a whole frame which is forgotten before its next use."""


@dataclass(frozen=True)
class Cut:
    """The random choices for a clip."""

    sequence: int
    frames: tuple[int, ...]
    mirrored: bool
    load_size: Size
    positions: np.ndarray | None
    top: int
    left: int
    crop_size: Size
    pen: lines.Pen | None = None
    style: StyleView | None = None
    recoloring: np.ndarray | None = None
    sample: int | None = None
    says_place: bool = False

    @property
    def place(self) -> Tensor:
        """See `Condition`, [1,4]."""
        (height, width), (rows, columns) = self.load_size, self.crop_size
        left, right = (2 * edge / width - 1 for edge in (self.left, self.left + columns))
        top, bottom = (2 * edge / height - 1 for edge in (self.top, self.top + rows))
        return torch.tensor([[-right, top, -left, bottom] if self.mirrored else [left, top, right, bottom]])

    def of_map(self, whole: Tensor) -> Tensor:
        """Crop and mirror a map of a whole frame, [...,H,W], like the clip."""
        part = whole[..., self.top : self.top + self.crop_size[0], self.left : self.left + self.crop_size[1]]
        return part.flip(-1) if self.mirrored else part

    def of_flow(self, whole: Tensor) -> Tensor:
        """The flow of a whole frame, [...,2,H,W], cropped and mirrored like the clip."""
        part = self.of_map(whole)
        return part * torch.tensor([-1.0, 1.0])[:, None, None] if self.mirrored else part


class Clips:
    """Random access to training batches by (step, index).

    Args:
        sequences, table: results of `find_sequences` and `find_table` for the settings.
        seed: determines a clip together with step and index.
        size_multiple: working heights and widths are rounded to multiples of it (and to `Stage.size_divisor` times it).
        flow: estimator or files of reference flow; None if not needed.
        canvases: what gave the sequences their canvases, if they have any.
        reader: reads the label maps as the classes of `table`, if they have another table.
    """

    def __init__(
        self,
        settings: DataSettings,
        sequences: list[Sequence],
        table: LabelTable | None,
        *,
        seed: int,
        size_multiple: int,
        flow: FlowEstimator | FlowFiles | None,
        canvases: Canvases | None = None,
        reader: LabelReader | None = None,
    ) -> None:
        self.canvases = canvases
        self.library: Library | None = None if canvases is None else canvases.library
        self._unpaired: Clips | None = None
        if settings.unpaired:
            shown, settings = settings.side(*settings.condition.pictures), settings.side(settings.target)
            self._unpaired = Clips(shown, find_sequences(shown), None, seed=seed + 1, size_multiple=size_multiple, flow=None)
        self.settings = settings
        self.sequences = sequences
        self.table = table
        settings = find_classes(settings, sequences)
        self._builder = ConditionBuilder(settings.condition, reader or self.table)
        self._classes = settings.condition.classes.names if settings.condition.classes is not None else ()
        self._seed = seed
        self._multiple = size_multiple
        self._has_rough_copies = settings.condition.has_rough_copies
        self._flow = create_engine("dis") if flow is None and self._has_rough_copies else flow
        self._camera_flows = CameraFlows(sequences, table) if settings.condition.camera_flow else None
        self._cache = _Cache(settings.cache_mb << 20)
        self._check_sides()
        self._sizes = [self._load_size(sequence) for sequence in sequences]
        self._people = PeopleVariation(settings, sequences)
        self._sources: dict[str, Clips] = {}
        for name, source in settings.sources.items():
            others = source_settings(settings, source)
            self._sources[name] = Clips(others, find_sequences(others), table, seed=seed, size_multiple=size_multiple, flow=flow)
        self.size = self._whole_size(min(self._sizes))

    def for_validation(self, settings: DataSettings, sequences: list[Sequence]) -> Clips:
        """Other data, prepared for the same model."""
        if self.canvases is not None and not self._has_rough_copies:
            sequences = self.canvases.validation_pairs(sequences)
        return Clips(settings, sequences, self.table, seed=0, size_multiple=self._multiple, flow=None)

    def _load_size(self, sequence: Sequence) -> Size:
        """(height, width) of a sequence's full-size clips before cropping."""
        settings, multiple, source = self.settings, self._multiple, sequence.roles[0]
        height, width = sequence.input_size
        if settings.width and settings.height:
            height, width = settings.height, settings.width
        elif settings.width:
            height, width = round(height * settings.width / width), settings.width
        elif settings.height:
            height, width = settings.height, round(width * settings.height / height)
        if min(height, width) < multiple:
            raise InputError(f"{source.name}: is {width}x{height}; this model needs at least {multiple}x{multiple}")
        return (height, width) if self._crops else self._whole_size((height, width))

    @property
    def _crops(self) -> bool:
        return self.settings.crop_width is not None or self.settings.crop_height is not None

    def _check_sides(self) -> None:
        """Check that the network supports the size; cropped clips may have any size."""
        for name in ("crop_width", "crop_height") if self._crops else ("width", "height"):
            value = getattr(self.settings, name)
            if value is not None and value % self._multiple:
                near = max(self._multiple, round(value / self._multiple) * self._multiple)
                raise ConfigError(
                    f"data.{name}: {value} is not a multiple of {self._multiple}, as required by this model; try {near}"
                )

    def _whole_size(self, size: Size) -> Size:
        """The nearest size supported by the model."""
        height, width = (max(self._multiple, round(side / self._multiple) * self._multiple) for side in size)
        return height, width

    def batch(
        self, stage: Stage, step: int, indices: range, *, primer_frames: int, batch_size: int, progress: float = 0.0
    ) -> Batch:
        """The clips `indices` of the step's batch.

        Args:
            progress: of the stage, 0..1; it determines the shares of the data sources and the zoom of crops.

        All clips of a step have the same length: that of the shortest sequence, rounded down to whole windows.

        Raises:
            InputError: a frame cannot be read or holds an unknown label, or a sequence is too short.
        """
        samples = range(step * batch_size, (step + 1) * batch_size)
        if kind := self._truth_of(stage):
            return self._truth.batch(kind, step, [samples[index] for index in indices])
        shortest = min((self.sequences[self._sequence_of(sample)] for sample in samples), key=lambda item: item.num_frames)
        num_frames = _clip_frames(stage, shortest, primer_frames) + primer_frames
        cuts = [self._cut(stage, samples[index], num_frames, progress) for index in indices]
        if len({cut.crop_size for cut in cuts}) > 1:
            found = " and ".join(sorted({f"{width}x{height}" for height, width in (cut.crop_size for cut in cuts)})[:2])
            raise ConfigError(
                f"train.micro_batch_size: {len(cuts)}, but clips have different sizes ({found})",
                hint="set data.width and data.height, or data.crop_width and data.crop_height, or train.micro_batch_size=1",
            )
        owners = [self._owner(stage, samples[index], progress) for index in indices]
        alone = replace(stage, mixture={})
        clips = [
            self._clip(cut, primer_frames)
            if owner is self
            else owner.batch(
                alone, step, range(index, index + 1), primer_frames=primer_frames, batch_size=batch_size, progress=progress
            )
            for index, owner, cut in zip(indices, owners, cuts, strict=True)
        ]
        batch = clips[0] if len(clips) == 1 else join(clips)
        if self._unpaired is None:
            return batch
        return _under(batch, self._unpaired.batch(alone, step, indices, primer_frames=primer_frames, batch_size=batch_size))

    def check(self, stages: Iterable[Stage], primer_frames: int) -> None:
        """Check a schedule before training for errors that `batch` would raise later.

        Raises:
            InputError: a sequence is too short.
            ConfigError: a stage uses an unknown data source.
        """
        for stage in stages:
            if self._truth_of(stage):
                self._truth.check()
                continue
            for sequence in self.sequences:
                _clip_frames(stage, sequence, primer_frames)
            for name in stage.mixture:
                self._source(name)

    def _truth_of(self, stage: Stage) -> str | None:
        """Return the kind of the renderer's truth from which a stage learns instead of clips, if any."""
        others = (name for name in stage.mixture if name not in self._sources)
        return next((name for name in others if name in plugins.find("ground truth").SOURCES), None)

    @functools.cached_property
    def _truth(self) -> GroundTruth:
        return plugins.find("ground truth")(self.settings.root, self._seed)

    def _source(self, name: str) -> Clips:
        if name not in self._sources:
            known = ", ".join(self._sources) or "none"
            raise ConfigError(f"data.sources: the schedule uses {name!r}, but known are {known}")
        return self._sources[name]

    def _owner(self, stage: Stage, sample: int, progress: float) -> Clips:
        """The source of a sample, drawn from the seed and the sample with the current shares."""
        if not stage.mixture:
            return self
        place = float(np.random.default_rng([self._seed, 4, sample]).random())
        for name, (first, last) in stage.mixture.items():
            place -= first + (last - first) * progress
            if place < 0:
                return self._source(name)
        return self

    def _sequence_of(self, sample: int) -> int:
        """The sequence of a sample: each occurs once per epoch, in random order."""
        epoch, place = divmod(sample, len(self.sequences))
        return int(np.random.default_rng([self._seed, 1, epoch]).permutation(len(self.sequences))[place])

    def excerpt(self, sequence: int, first: int, num_frames: int, primer_frames: int, *, with_flow: bool = True) -> Batch:
        """Consecutive frames without augmentation, for samples and validation."""
        owner = self.sequences[sequence]
        frames = tuple(range(first, min(first + num_frames, owner.num_frames)))
        size = self._whole_size(self._sizes[sequence])
        batch = self._clip(Cut(sequence, frames, False, size, None, 0, 0, size), primer_frames, with_flow=with_flow)
        if self._unpaired is None:
            return batch
        return _under(batch, self._unpaired.excerpt(sequence % len(self._unpaired.sequences), 0, len(frames), primer_frames))

    def _cut(self, stage: Stage, sample: int, num_frames: int, progress: float) -> Cut:
        chosen = self._sequence_of(sample)
        generator = np.random.default_rng([self._seed, 2, sample])
        length = self.sequences[chosen].num_frames
        most = min(self.settings.max_frame_step, (length - 1) // max(1, num_frames - 1)) if num_frames > 1 else 1
        step = int(generator.integers(1, max(1, most) + 1))
        start = int(generator.integers(0, length - (num_frames - 1) * step))
        mirrored = bool(generator.random() < 0.5) and self.settings.flip
        grown = 1 + float(generator.random()) * (self.settings.enlarge - 1)
        if stage.zoom is not None:
            grown = self._zoomed(self._sizes[chosen], stage.zoom[0] + (stage.zoom[1] - stage.zoom[0]) * progress, grown)
        multiple, divisor = self._multiple, stage.size_divisor
        height, width = (max(multiple, round(side * grown / divisor)) for side in self._sizes[chosen])
        if not self._crops:
            height, width = self._whole_size((height, width))
        crop_height, crop_width = self.settings.crop_height, self.settings.crop_width
        if self.settings.enlarge > 1 and not self._crops:
            crop_height, crop_width = self._sizes[chosen]
        crop = (
            min(height, (crop_height or height * divisor) // divisor),
            min(width, (crop_width or width * divisor) // divisor),
        )
        rows, columns = (max(multiple, side // stage.crop_divisor // multiple * multiple) for side in crop)
        crop = rows, columns
        top, left = (
            augment.draw_start(side, part, generator, to_edges=self.settings.crop_to_edges)
            for side, part in zip((height, width), crop, strict=True)
        )
        frames = tuple(range(start, start + num_frames * step, step))
        if self.table is not None and generator.random() < self.settings.crop_on_classes:
            top, left = augment.draw_crop(
                self._loaded(chosen, frames[len(frames) // 2], (height, width))["labels"], crop, generator
            )
        positions = augment.draw_positions(self.settings.augment, np.random.default_rng([self._seed, 3, sample]), (height, width))
        drawn = self._draw_condition(np.random.default_rng([self._seed, 5, sample]))
        return Cut(chosen, frames, mirrored, (height, width), positions, top, left, crop, *drawn, sample, stage.zoom is not None)

    def _zoomed(self, size: Size, zoom: float, grown: float) -> float:
        """Factor on the working size with which a clip is cropped; it is never enlarged beyond that size."""
        crop = (self.settings.crop_height or size[0], self.settings.crop_width or size[1])
        whole = max(part / side for part, side in zip(crop, size, strict=True))
        return min(1.0, grown * min(1.0, whole) ** (1 - zoom))

    def _draw_condition(self, generator: np.random.Generator) -> tuple[lines.Pen | None, StyleView | None, np.ndarray | None]:
        """Random choices for the lines and the style of a clip."""
        condition = self.settings.condition
        pen = None if condition.lines is None else condition.lines.pen(generator)
        if condition.style is None:
            return pen, None, None
        view = StyleView.draw(condition.style, generator)
        recoloring = draw_recoloring(generator)
        return pen, view, recoloring if generator.random() < condition.style.recolor else None

    def _clip(self, cut: Cut, primer_frames: int, *, with_flow: bool = True) -> Batch:
        encoded = [self._builder.encode(layers) for layers in self._layers_of_clip(cut)]
        rows = slice(cut.top, cut.top + cut.crop_size[0])
        columns = slice(cut.left, cut.left + cut.crop_size[1])

        def view(array: np.ndarray) -> np.ndarray:
            array = array[..., rows, columns]
            return np.ascontiguousarray(array[..., ::-1] if cut.mirrored else array)

        cropped = [{name: view(array) for name, array in arrays.items()} for arrays in encoded]
        style = self.settings.condition.style
        if style is not None:
            cropped[0]["style"] = pixels.normalize(self._style_image(cut, cropped[0]["target"], style.size))
        condition = self._builder.condition(cropped)
        if self._classes:
            number = self._classes.index(class_name(self.sequences[cut.sequence].name))
            condition = condition.with_tensors(class_id=torch.tensor([number]))
        if cut.says_place:
            condition = condition.with_tensors(place=cut.place)
        images = np.stack([arrays["target"] for arrays in cropped])
        target = torch.from_numpy(pixels.normalize(images))[None]
        if self._camera_flows is not None and not self._has_rough_copies:
            condition = condition.with_tensors(camera_flow=self._camera_flow(self._camera_flows, cut))
        if self._flow is None or not (with_flow or self._has_rough_copies):
            return Batch(condition, target, primer_frames=primer_frames)
        pairs = [self._reference_flow(cut, index, target) for index in range(target.shape[1])]
        flows = torch.stack([pair[0] for pair in pairs])[None]
        confidence = torch.stack([pair[1] for pair in pairs])[None]
        if self._has_rough_copies:
            condition = condition.with_tensors(**self._rough_copies(cut, cropped, flows))
        return Batch(condition, target, flows, confidence, primer_frames)

    def _camera_flow(self, camera_flows: CameraFlows, cut: Cut) -> Tensor:
        """The flow that the camera predicts for each frame of a clip, [1,T,2,H,W]; zeros at the first."""
        if cut.positions is not None:
            raise ConfigError("data.condition.camera_flow: cannot be used with the deformations of data.augment")
        flows = [torch.zeros(2, *cut.crop_size)]
        for earlier, later in itertools.pairwise(cut.frames):
            whole = camera_flows.between(cut.sequence, later, earlier, cut.load_size)
            flows.append(cut.of_flow(torch.from_numpy(whole).permute(2, 0, 1)))
        return torch.stack(flows)[None]

    def _rough_copies(self, cut: Cut, frames: list[dict[str, np.ndarray]], flows: Tensor) -> dict[str, Tensor]:
        """The condition that a canvas would be for the real frames of a clip, whose flows are [1,T,2,H,W]."""
        random = np.random.default_rng([self._seed, 8, cut.sample or 0])
        roughness = Roughness.draw(random)
        images = (np.ascontiguousarray(frame["target"].transpose(1, 2, 0)) for frame in frames)
        copies = [rough_copy(image, frame["labels"], roughness, random) for image, frame in zip(images, frames, strict=True)]
        canvases, labels = (np.stack(part) for part in zip(*copies, strict=True))
        camera_flows = np.stack([imprecise_flow(flow, random) for flow in flows[0].permute(0, 2, 3, 1).contiguous().numpy()])
        return {
            "labels": torch.from_numpy(labels).long()[None],
            "frames": torch.from_numpy(pixels.normalize(canvases.transpose(0, 3, 1, 2)))[None],
            "camera_flow": torch.from_numpy(camera_flows).permute(0, 3, 1, 2).contiguous()[None],
        }

    def _layers_of_clip(self, cut: Cut) -> Iterable[dict[str, np.ndarray]]:
        """Return the layers of each time step. The maps of some training clips get a segmenter's errors."""
        steps = (self._layers(cut, frame) for frame in cut.frames)
        if cut.sample is None or self.table is None:
            return steps
        random = np.random.default_rng([self._seed, 9, cut.sample])
        has_errors = random.random() < self.settings.augment.label_errors
        return map(LabelErrors(self.table.names, random).apply, steps) if has_errors else steps

    def _layers(self, cut: Cut, frame: int) -> dict[str, np.ndarray]:
        """The layers of one time step, with any deformation; "target" is uint8 [3,H,W]."""
        layers = dict(self._loaded(cut.sequence, frame, cut.load_size))
        if "line_source" in layers:
            assert self.settings.condition.lines is not None
            source = np.ascontiguousarray(layers.pop("line_source").transpose(1, 2, 0))
            layers["lines"] = lines.draw(source, cut.pen or self.settings.condition.lines.plain, cut.load_size)[None]
        if self.settings.condition.sketch is not None and "sketch" not in layers:
            hand = None if cut.sample is None else np.random.default_rng([self._seed, 7, cut.sample])
            strokes = freehand(np.ascontiguousarray(layers["target"].transpose(1, 2, 0)), hand)
            layers["sketch"] = sketch_layer(distances(strokes), cut.load_size)
        if cut.recoloring is not None:
            layers["target"] = recolor(layers["target"], cut.recoloring)
        if cut.sample is not None:
            owner, generator = self.sequences[cut.sequence], np.random.default_rng([self._seed, 6, cut.sample, frame])
            layers["pictures"] = self._people(layers["pictures"], owner, frame, owner.target.size, generator)
        if cut.positions is None:
            return layers
        return {name: augment.deform(layer, cut.positions) for name, layer in layers.items()}

    def _style_image(self, cut: Cut, first: np.ndarray, side: int) -> np.ndarray:
        """uint8 [3,side,side]: the clip's first frame [3,H,W], or a random view."""
        if cut.style is None:
            return as_style(first, side)
        if cut.style.place is not None:
            frame = int(cut.style.place * self.sequences[cut.sequence].num_frames)
            first = self._loaded(cut.sequence, frame, cut.load_size)["target"]
            first = first if cut.recoloring is None else recolor(first, cut.recoloring)
        return cut.style(first, side)

    def _loaded(self, sequence: int, frame: int, size: Size) -> dict[str, np.ndarray]:
        """The layers of one time step at `size`."""

        def make() -> dict[str, np.ndarray]:
            frames = self.sequences[sequence].read(frame)
            target, sketch = frames["target"], self.settings.condition.sketch
            if sketch is not None and "sketch" not in frames and not sketch.freehand:
                options = EdgeMapOptions(sketch.detector, threshold=sketch.threshold, min_pixels=sketch.min_pixels)
                drawing = edge_map(target.pixels, options)
                if not drawing.all():  # a photo too soft for an edge map gets outlines instead
                    frames["sketch"] = replace(target, pixels=drawing if sketch.polarity == "dark" else 255 - drawing)
            return self._builder.load_training_layers(size, frames)

        return self._cache.get((sequence, frame, size), make)

    def _reference_flow(self, cut: Cut, index: int, target: Tensor) -> tuple[Tensor, Tensor]:
        """(flow [2,H,W], confidence [1,H,W]) of clip frame `index` into the previous one; zeros at the first."""
        if index == 0:
            height, width = cut.crop_size
            return torch.zeros(2, height, width), torch.zeros(1, height, width)

        def make() -> dict[str, np.ndarray]:
            current, previous = target[:, index], target[:, index - 1]
            flow = self._flow_into_previous(cut, index, current, previous)
            confidence = self._true_visibility(cut, index)
            if confidence is None:
                difference = (current - warp(previous, flow)).square().sum(1)
                confidence = (difference < CONFIDENCE_THRESHOLD).float()
            return {"flow": flow[0].numpy(), "confidence": confidence.numpy()}

        stays = cut.crop_size == cut.load_size and cut.positions is None
        key = ("flow", cut.sequence, cut.frames[index - 1], cut.frames[index], cut.mirrored, cut.load_size)
        found = self._cache.get(key, make) if stays else make()
        return torch.from_numpy(found["flow"]), torch.from_numpy(found["confidence"])

    def _true_visibility(self, cut: Cut, index: int) -> Tensor | None:
        """Return where the previous frame shows the pixels of clip frame `index`, [1,H,W], if the data have occlusion masks."""
        if not isinstance(self._flow, FlowFiles):
            return None
        owner = self.sequences[cut.sequence]
        whole = self._flow.visibility(
            owner.name, owner.first + cut.frames[index], owner.first + cut.frames[index - 1], cut.load_size
        )
        return None if whole is None else cut.of_map(whole[0])

    def _flow_into_previous(self, cut: Cut, index: int, current: Tensor, previous: Tensor) -> Tensor:
        """Flow [1,2,H,W] of clip frame `index`. If it can be kept, it is computed once for the whole frame, and then cut."""
        assert self._flow is not None
        numbers = cut.frames[index], cut.frames[index - 1]
        if isinstance(self._flow, FlowFiles):
            if cut.positions is not None:
                raise ConfigError("train.flow: flow files cannot be used with the deformations of data.augment")
            owner = self.sequences[cut.sequence]
            later, earlier = (owner.first + number for number in numbers)
            whole = self._flow.between(owner.name, later, earlier, cut.load_size)
        elif self._keeps_flow and cut.positions is None:
            whole = resize_flow(self._kept_flow(self._flow, cut.sequence, numbers), cut.load_size)
        else:
            return self._flow(current, previous)
        return cut.of_flow(whole)

    @functools.cached_property
    def _keeps_flow(self) -> bool:
        """Whether clips are cut in many ways from frames whose flow has room, on disk or in memory."""
        num_pixels = sum(each.num_frames * math.prod(size) for each, size in zip(self.sequences, self._sizes, strict=True))
        has_room = num_pixels * self.settings.max_frame_step <= _MOST_KEPT_FLOW_PIXELS
        return isinstance(self._flow, CachedFlow) or (has_room and (self._crops or self.settings.enlarge > 1))

    def _kept_flow(self, estimate: FlowEstimator, sequence: int, numbers: tuple[int, int]) -> Tensor:
        """Flow [1,2,H,W] of a whole frame into an earlier one, at the size of their sequence."""

        def make() -> dict[str, np.ndarray]:
            images = (self._loaded(sequence, number, self._sizes[sequence])["target"] for number in numbers)
            return {"flow": estimate(*(torch.from_numpy(pixels.normalize(image))[None] for image in images)).half().numpy()}

        return torch.from_numpy(self._cache.get(("whole flow", sequence, numbers), make)["flow"]).float()


def _under(real: Batch, shown: Batch) -> Batch:
    """Real images with unrelated ones as their condition, both cut to the length and size that they share."""
    common = tuple(slice(min(sides)) for sides in zip(real.target.shape, shown.target.shape, strict=True))
    return Batch(Condition(frames=shown.target[common]), real.target[common])


def _clip_frames(stage: Stage, sequence: Sequence, primer_frames: int) -> int:
    """Frames that a clip of the sequence generates in a stage."""
    available = sequence.num_frames - primer_frames
    if available < 1:
        raise InputError(
            f"{sequence.roles[0].name}: has {sequence.num_frames} frames; this model needs at least {primer_frames + 1}"
        )
    wanted = min(stage.clip_frames, available)
    return wanted if wanted < stage.window_frames else wanted - wanted % stage.window_frames


class _Cache:
    """A cache of arrays with least-recently-used eviction."""

    def __init__(self, max_bytes: int) -> None:
        self._max_bytes = max_bytes
        self._bytes = 0
        self._lock = threading.Lock()
        self._items: OrderedDict[object, dict[str, np.ndarray]] = OrderedDict()

    def get(self, key: object, make: Callable[[], dict[str, np.ndarray]]) -> dict[str, np.ndarray]:
        with self._lock:
            if key in self._items:
                self._items.move_to_end(key)
                return self._items[key]
        value: dict[str, np.ndarray] = make()
        with self._lock:
            if key not in self._items:
                self._items[key] = value
                self._bytes += sum(array.nbytes for array in value.values())
            while self._bytes > self._max_bytes and len(self._items) > 1:
                _, old = self._items.popitem(last=False)
                self._bytes -= sum(array.nbytes for array in old.values())
        return value


def join(clips: list[Batch]) -> Batch:
    """Several clips of equal length as one batch."""

    def gather(values: list[Tensor | None]) -> Tensor | None:
        return None if values[0] is None else torch.cat([value for value in values if value is not None])

    condition = Condition.concatenate([clip.condition for clip in clips])
    target = torch.cat([clip.target for clip in clips])
    flow, confidence = gather([clip.flow for clip in clips]), gather([clip.confidence for clip in clips])
    return Batch(condition, target, flow, confidence, clips[0].primer_frames)
