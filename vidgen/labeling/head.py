"""A small segmentation network on frozen features, which learns from a few painted frames in seconds.

Source: the features are those of a network of `vidgen.models.networks.feature_maps`; dropping whole feature maps in training
follows Tompson et al., "Efficient Object Localization Using Convolutional Networks", CVPR 2015 (spatial dropout), here all
maps of one scale at once; filtering each channel before mixing them follows Chollet, "Xception", CVPR 2017.
"""

import functools
import json
import logging
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.errors import CheckpointError
from vidgen.labeling.colors import by_colors
from vidgen.media.imaging.pixels import normalize
from vidgen.media.labels import LabelTable
from vidgen.models.networks.feature_maps import FEATURE_MAPS, LITE0, RESNET18, FeatureNetwork, default_network
from vidgen.models.networks.optimizers import uncompiled
from vidgen.models.weights import pretrained
from vidgen.models.weights.devices import current_device, offload, on_device
from vidgen.models.weights.files import Weights, load_into, read_weights
from vidgen.models.weights.sharing import write_shared
from vidgen.system import progress
from vidgen.types import Pretrained

log = logging.getLogger(__name__)

FORMAT = 2
DEFERRED_FORMAT = 3
"""Only read: holds frames to learn from, in place of weights."""
WORK_SIDE = 384
"""The shorter side of frames when features are computed; small frames are enlarged at most twice."""

_SIZE_MULTIPLE = 32
_MAX_ASPECT = 3
_MOST_ENLARGED = 2
_FINEST_STRIDE = 4
_HIDDEN_CHANNELS = 96
_SCALES = (0.5, 0.7, 1.0, 1.0, 1.4, 1.8, 2.5)
_NUM_VIEWS = 24
_BRIGHTNESS, _CONTRAST = 0.1, 0.2
_TAP_DROPOUT = 0.25
_LEAST_CELLS = 6
"""Minimum side, in cells of the deepest features, of the part that a training step sees; half a frame if that is more."""
_WINDOW, _LEAST_MEAN = 9, 1e-3
"""Cells of the output grid over which sizes are compared; a cell of the smallest size is four of them wide."""
_LEAST_SHARE = 1e-3
_RATE, _WEIGHT_DECAY, _WARM_UP = 4e-3, 1e-3, 10
_LEAST_STEPS, _FRAME_STEPS, _MOST_STEPS = 700, 20, 1000
_LESSON_STEPS = 40
_IGNORED = -1
_DEFERRED_EFFORT = 0.3
"""Share of the usual training for a `DeferredHead`, which has more frames to learn from."""

Lesson = tuple[np.ndarray, np.ndarray]
"""An image uint8 [H,W,3] and its classes int [H,W], -1 where they are unknown."""


def work_size(size: tuple[int, int]) -> tuple[int, int]:
    """(height, width) at which the features of frames of `size` are computed: multiples of 32."""
    scale = min(WORK_SIDE / min(size), _MOST_ENLARGED)
    height, width = (
        max(_SIZE_MULTIPLE, min(round(side * scale / _SIZE_MULTIPLE) * _SIZE_MULTIPLE, WORK_SIDE * _MAX_ASPECT)) for side in size
    )
    return height, width


class FrameFeatures:
    """Features of frames at four scales, always in float32. The network is loaded at first use, onto the device of this call.

    Args:
        file: of its weights, in place of the published ones.

    Attributes:
        needs_balance: see `Head.balance`.
    """

    def __init__(self, name: FeatureNetwork, file: Path | None = None) -> None:
        self.name = name
        self.backbone_file = file
        self._device = str(current_device())
        self._maps = FEATURE_MAPS[name].between(_FINEST_STRIDE, _SIZE_MULTIPLE)
        self.channels = FEATURE_MAPS[name].channels[self._maps]
        self.needs_balance = name == RESNET18

    @staticmethod
    def load(file: Path | None = None) -> FrameFeatures:
        """Choose the features for a new head: the default ones, or those of a file of EfficientNet-Lite0."""
        return FrameFeatures(default_network() if file is None else LITE0, file)

    @staticmethod
    def of_head(head: Path, file: Path | None = None) -> FrameFeatures:
        """Choose the features that a saved head names.

        Raises:
            CheckpointError: its file is missing or damaged.
        """
        return FrameFeatures(RESNET18 if read_weights(head).metadata.get("backbone") == RESNET18 else LITE0, file)

    @property
    def sha256(self) -> str:
        """The identity of the network's weights."""
        return self._loaded.sha256[self.name]

    @functools.cached_property
    def network(self) -> nn.Module:
        """The backbone.

        Raises:
            CheckpointError: it cannot be downloaded, or the file is something else.
        """
        with on_device(self._device), torch.inference_mode(False):
            return offload(self._loaded.networks[self.name])

    @functools.cached_property
    def _loaded(self) -> pretrained.Loaded:
        files: dict[str, Path] = {} if self.backbone_file is None else {self.name: self.backbone_file}
        return pretrained.load([Pretrained(self.name, "labels from painted frames")], files)

    @torch.inference_mode()
    def __call__(self, images: Tensor) -> list[Tensor]:
        """float [1,3,H,W] in -1..1 at the work size -> features at 1/4, 1/8, 1/16 and 1/32."""
        return self.network(images)[self._maps]


def to_work_size(pixels: np.ndarray) -> Tensor:
    """A frame uint8 [H,W,3] as float [1,3,h,w] in -1..1 at the work size."""
    image = torch.from_numpy(normalize(np.ascontiguousarray(pixels.transpose(2, 0, 1))))[None]
    return resized(image, work_size(pixels.shape[:2]))


def resized(image: Tensor, size: tuple[int, int]) -> Tensor:
    """An image [N,C,H,W] at (height, width)."""
    if image.shape[-2:] == size:
        return image
    shrinks = size[0] < image.shape[-2] or size[1] < image.shape[-1]
    return F.interpolate(image, size=size, mode="bilinear", align_corners=False, antialias=shrinks)


class Head(nn.Module):
    """Maps features at four scales to class scores at 1/4 of the work size.

    The first layer is 1x1, so it is applied at each scale before the scales are combined, which costs very little.
    The second one filters each channel separately: a training step takes a third of the time of a full convolution, and
    more and wider steps gain more than that loses.

    Args:
        num_classes: number of painted classes.
        channels: numbers of channels of the features.
    """

    def __init__(self, num_classes: int, channels: Sequence[int]) -> None:
        super().__init__()
        self.first = nn.ModuleList(nn.Conv2d(width, _HIDDEN_CHANNELS, 1, bias=not index) for index, width in enumerate(channels))
        self.middle = nn.Sequential(
            nn.Conv2d(_HIDDEN_CHANNELS, _HIDDEN_CHANNELS, 3, padding=1, groups=_HIDDEN_CHANNELS),
            nn.Conv2d(_HIDDEN_CHANNELS, _HIDDEN_CHANNELS, 1),
        )
        self.last = nn.Conv2d(_HIDDEN_CHANNELS, num_classes, 1)
        self.mean: Tensor
        self.deviation: Tensor
        self.register_buffer("mean", torch.zeros(sum(channels)))
        self.register_buffer("deviation", torch.ones(sum(channels)))
        self._channels = list(channels)

    def standardize(self, views: Sequence[Sequence[Tensor]]) -> None:
        """Set mean and deviation of every channel from features."""
        for index, part in enumerate(self.mean.split(self._channels)):
            values = torch.cat([view[index].float().flatten(2)[0] for view in views], dim=-1)
            part.copy_(values.mean(-1))
            self.deviation.split(self._channels)[index].copy_(values.std(-1) + 1e-5)

    def balance(self) -> None:
        """Give all scales the same total variance. ResNet's wide, coarse maps would otherwise learn where an object was."""
        for deviation in self.deviation.split(self._channels):
            deviation.mul_(math.sqrt(len(deviation) / self._channels[0]))

    def forward(self, taps: Sequence[Tensor], kept: Sequence[bool] | None = None) -> Tensor:
        """Map features [1,C,h,w], the largest first, to scores [1,num_classes,h,w].

        Args:
            kept: the scales to use; the others are replaced by their mean.
        """
        size = taps[0].shape[-2:]
        means, deviations = self.mean.split(self._channels), self.deviation.split(self._channels)
        total: Tensor | None = None
        for index, (layer, tap) in enumerate(zip(self.first, taps, strict=True)):
            plain = (tap.float() - means[index][:, None, None]) / deviations[index][:, None, None]
            if kept is not None and not kept[index]:
                plain = torch.zeros_like(plain)
            hidden = layer(plain)
            if hidden.shape[-2:] != size:
                hidden = F.interpolate(hidden, size=size, mode="bilinear", align_corners=False)
            total = hidden if total is None else total + hidden
        assert total is not None
        scores: Tensor = self.last(F.relu(self.middle(F.relu(total))))
        return scores


@dataclass(frozen=True)
class TrainedHead:
    """A trained head with everything needed to use it, except for the backbone.

    Attributes:
        network: the head.
        classes: the class of `table` for each of its scores.
        table: meaning of the classes.
        at_one_size: whether it knows things at all the sizes that they have in the clip, so that smaller frames would only blur.
        checks_colors: whether the colors of a frame correct its answers. Heads saved without this keep giving the same labels.
        backbone, backbone_sha256: the network whose features it reads, and the identity of its weights if that is known.
    """

    network: Head
    classes: tuple[int, ...]
    table: LabelTable
    at_one_size: bool = False
    checks_colors: bool = False
    backbone: FeatureNetwork = LITE0
    backbone_sha256: str | None = None

    @torch.inference_mode()
    def probabilities(self, image: Tensor, features: FrameFeatures) -> Tensor:
        """Class probabilities [1,len(classes),H/4,W/4] for a frame float [1,3,H,W] in -1..1 at the work size.

        The head sees the frame at full size, half and a quarter, since near things then look like the same things farther away. The
        larger sizes say where things are. All sizes say how much of each class there is around a position: the smallest one has no
        outlines.
        """
        if self.at_one_size:
            return self._answer(image, features, 1)
        large, half, small = (self._answer(image, features, divisor) for divisor in (1, 2, 4))
        # Arithmetic means, so that a certain answer outvotes an uncertain one.
        fine, total = (2 * large + half) / 3, (large + half + small) / 3
        around, around_fine = (F.avg_pool2d(part, _WINDOW, 1, _WINDOW // 2, count_include_pad=False) for part in (total, fine))
        shares = fine * (around + _LEAST_MEAN) / (around_fine + _LEAST_MEAN)
        return shares / shares.sum(1, keepdim=True)

    def _answer(self, image: Tensor, features: FrameFeatures, divisor: int) -> Tensor:
        """The scores for the frame at a smaller size, on the grid of the full size."""
        height, width = (max(_SIZE_MULTIPLE, round(side / divisor / _SIZE_MULTIPLE) * _SIZE_MULTIPLE) for side in image.shape[-2:])
        shares = torch.softmax(self.network(features(resized(image, (height, width)))), dim=1)
        grid = image.shape[-2] // 4, image.shape[-1] // 4
        return F.interpolate(shares, size=grid, mode="bilinear", align_corners=False)

    def settled(self, shares: np.ndarray, pixels: np.ndarray) -> np.ndarray:
        """Class shares, float32 [C,h,w], corrected by the colors of the frame, uint8 [H,W,3], if this head checks them."""
        return by_colors(shares, pixels) if self.checks_colors else shares

    def save(self, path: Path) -> None:
        """Write the head as safetensors, with its classes and label table as metadata."""
        write_shared(path, Weights(self.network.state_dict(), self.metadata()), self.network)

    def metadata(self) -> dict[str, str]:
        """The metadata of its file."""
        return {
            "kind": "labeling head",
            "format": str(FORMAT),
            "backbone": self.backbone,
            **({"backbone_sha256": self.backbone_sha256} if self.backbone_sha256 else {}),
            "classes": json.dumps(self.classes),
            "labels": json.dumps(self.table.to_dict()),
            **({"sizes": "one"} if self.at_one_size else {}),
            **({"colors": "checked"} if self.checks_colors else {}),
        }

    @staticmethod
    def load(path: Path, features: FrameFeatures) -> TrainedHead:
        """Read a head from its file. One whose file holds frames learns from them now.

        Raises:
            CheckpointError: the file is missing, damaged, or something else.
        """
        weights = read_weights(path)
        text = weights.metadata
        if text.get("kind") != "labeling head":
            raise CheckpointError(
                f"{path}: is not a segmentation head trained on painted frames", hint="it is written beside the label maps"
            )
        if text.get("format") not in (str(FORMAT), str(DEFERRED_FORMAT)) or text.get("backbone") not in FEATURE_MAPS:
            known = f"{FORMAT} and {DEFERRED_FORMAT} for {' and '.join(FEATURE_MAPS)}"
            raise CheckpointError(
                f"{path}: has format {text.get('format')} for {text.get('backbone')}; this version reads {known}",
                hint="label the clip again from its painted frames, which takes seconds",
            )
        try:
            classes: tuple[int, ...] = tuple(map(int, json.loads(text["classes"])))
            table = LabelTable.from_dict(json.loads(text["labels"]))
            seed = int(text.get("seed", 0)) % 2**64
        except (KeyError, ValueError, TypeError, AttributeError, OverflowError, RecursionError) as error:
            raise CheckpointError(f"{path}: its classes or label table cannot be read ({error})") from error
        if not classes or not all(0 <= value < table.num_classes for value in classes):
            raise CheckpointError(f"{path}: is damaged: its classes are not those of its label table")
        if text["format"] == str(DEFERRED_FORMAT):
            lessons = _stored_lessons(weights.tensors, len(classes), path)
            deferred = DeferredHead(lambda: lessons, classes, table, features, seed)
            return TrainedHead(
                deferred.network, classes, table, checks_colors=True, backbone=features.name, backbone_sha256=features.sha256
            )
        _check_backbone(text, features, path)
        network = Head(len(classes), features.channels)
        load_into(network, weights.tensors, str(path))
        network.eval().requires_grad_(False)
        at_one_size, checks_colors = text.get("sizes") == "one", text.get("colors") == "checked"
        return TrainedHead(network, classes, table, at_one_size, checks_colors, features.name, features.sha256)


def _check_backbone(metadata: Mapping[str, str], features: FrameFeatures, path: Path) -> None:
    """Refuse other features than those that a head learned from. A head that does not record its weights can only warn."""
    name, recorded = metadata["backbone"], metadata.get("backbone_sha256")
    if name != features.name or recorded not in (None, features.sha256):
        raise CheckpointError(
            f"{path}: was trained with other weights of {name}",
            hint="use the `weights` that it was trained with, or none if it used the default",
        )
    if recorded is None and features.sha256 != pretrained.CATALOG[name].sha256:
        log.warning(
            "%s: the given weights are not the published weights of %s; labels are wrong unless this head was trained with them",
            path,
            name,
        )


class DeferredHead(TrainedHead):
    """A head that learns when it is first used or saved. Tracked objects need none, but a later call may apply it to another clip.

    Args:
        lessons: gives the frames that it will learn from. Their classes are places in `classes`.
    """

    def __init__(
        self,
        lessons: Callable[[], Sequence[Lesson]],
        classes: tuple[int, ...],
        table: LabelTable,
        features: FrameFeatures,
        seed: int,
    ) -> None:
        vars(self).update(classes=classes, table=table, checks_colors=True, backbone=features.name)  # these fields are frozen
        self._lessons = lessons
        self._features = features
        self._seed = seed

    @functools.cached_property
    def network(self) -> Head:
        """The head, which is trained now."""
        trained = train_head(
            self._lessons(), self.table, self._features, seed=self._seed, effort=_DEFERRED_EFFORT, num_classes=len(self.classes)
        )
        return trained.network

    def metadata(self) -> dict[str, str]:
        """The metadata of its file."""
        return super().metadata() | {"backbone_sha256": self._features.sha256}


def _stored_lessons(tensors: Mapping[str, Tensor], num_classes: int, path: Path) -> list[Lesson]:
    planes, maps = (tensors.get(name, torch.empty(0)) for name in ("planes", "maps"))
    are_images = planes.dtype == maps.dtype == torch.uint8 and maps.ndim == 4 and maps.numel() > 0 and maps.shape[1] == 1
    if not (are_images and planes.shape == (3 * len(maps), *maps.shape[1:]) and int(maps.max()) < num_classes):
        raise CheckpointError(
            f"{path}: the training frames stored in this segmentation head are damaged", hint="label their clip again"
        )
    frames = planes.reshape(len(maps), 3, *maps.shape[2:])
    return list(zip(frames.permute(0, 2, 3, 1).numpy(), maps[:, 0].numpy().astype(np.int16), strict=True))


# --- training -------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _View:
    """One view of a painted frame: its features, and the class number (of the head) at each position, -1 where unpainted."""

    taps: list[Tensor]
    targets: Tensor

    def part(self, sides: tuple[int, int], generator: np.random.Generator) -> _View:
        """A random part of it, measured in cells of 32 pixels: four parts teach more than one view."""
        whole = [4 * side // _SIZE_MULTIPLE for side in self.targets.shape[-2:]]
        height, width = (min(pair) for pair in zip(sides, whole, strict=True))
        top, left = (int(generator.integers(side - kept + 1)) for side, kept in zip(whole, (height, width), strict=True))

        def cut(tensor: Tensor) -> Tensor:
            cell = tensor.shape[-1] // whole[1]
            return tensor[..., top * cell : (top + height) * cell, left * cell : (left + width) * cell]

        return _View([cut(tap) for tap in self.taps], cut(self.targets))


def train_head(
    frames: Sequence[Lesson],
    table: LabelTable,
    features: FrameFeatures,
    *,
    seed: int = 0,
    lessons: Iterable[Lesson] = (),
    effort: float = 1,
    num_classes: int | None = None,
) -> TrainedHead:
    """Train a head on painted frames. It sees them at several sizes, mirrored, and in other light, so that it recognizes things
    that come closer. Enlarged views are taken equally often around each class, since small things would hardly appear in them
    otherwise.

    The loss is cross-entropy, with each class weighted by one over the square root of its share; unpainted pixels are ignored.

    Args:
        table: meaning of the classes.
        seed: the same seed gives the same head.
        lessons: further frames of the clip, labeled by a teacher; each is seen as it is.
        effort: share of the usual views and steps.
        num_classes: to have scores for all classes below this; by default, for those that the frames show.
    """
    shown = {int(value) for _, painted in frames for value in np.unique(painted) if value >= 0}
    classes = tuple(sorted(shown) if num_classes is None else range(num_classes))
    generator = np.random.default_rng(seed)
    numbers = np.full(max(classes) + 2, _IGNORED, np.int64)
    numbers[list(classes)] = np.arange(len(classes))
    views = _views(frames, numbers, features, generator, effort * _NUM_VIEWS)
    taught = [_view(to_work_size(pixels), torch.from_numpy(numbers[ids]), 1, False, features, generator) for pixels, ids in lessons]
    views += taught
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(seed)
        network = Head(len(classes), features.channels)
    network.standardize([view.taps for view in views])
    if features.needs_balance:
        network.balance()
    weights = _class_weights(views, len(classes))
    num_steps = round(effort * min(_MOST_STEPS, _LEAST_STEPS + _FRAME_STEPS * (len(frames) - 1))) + _LESSON_STEPS * len(taught)
    frame_cells = (side // _SIZE_MULTIPLE for side in work_size(frames[0][0].shape[:2]))
    height, width = (max(_LEAST_CELLS, (side + 1) // 2) for side in frame_cells)
    optimizer = uncompiled(torch.optim.AdamW)(network.parameters(), _RATE, weight_decay=_WEIGHT_DECAY)
    for step in progress.follow(range(num_steps), "learning the painted frames", num_steps):
        for group in optimizer.param_groups:
            group["lr"] = _RATE * min(1.0, (step + 1) / _WARM_UP) * 0.5 * (1 + math.cos(math.pi * step / num_steps))
        view = views[int(generator.integers(len(views)))].part((height, width), generator)
        kept = [bool(generator.random() >= _TAP_DROPOUT) for _ in view.taps]
        if not any(kept):
            kept = [True] * len(kept)
        loss = F.cross_entropy(network(view.taps, kept), view.targets, weight=weights, ignore_index=_IGNORED, reduction="sum")
        loss = loss / weights[view.targets.clamp(min=0)][view.targets >= 0].sum().clamp(min=1e-6)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
    network.eval().requires_grad_(False)
    return TrainedHead(
        network, classes, table, bool(taught), checks_colors=True, backbone=features.name, backbone_sha256=features.sha256
    )


def _views(
    frames: Sequence[Lesson], numbers: np.ndarray, features: FrameFeatures, generator: np.random.Generator, count: float
) -> list[_View]:
    """Features of the painted frames, scaled, cropped, mirrored and with changed light; small enough to keep all of them."""
    per_frame = max(1, min(2 * len(_SCALES), round(count / len(frames))))
    views: list[_View] = []
    for pixels, painted in frames:
        image, known = to_work_size(pixels), torch.from_numpy(numbers[painted])
        for number in range(per_frame):
            index = len(views)
            scale = 1.0 if per_frame == 1 else _SCALES[(number // 2 if per_frame == 2 * len(_SCALES) else 2 + index) % len(_SCALES)]
            views.append(_view(image, known, scale, index % 2 == 1, features, generator))
    return views


def _view(
    image: Tensor, known: Tensor, scale: float, mirrored: bool, features: FrameFeatures, generator: np.random.Generator
) -> _View:
    height, width = image.shape[-2:]
    tall, wide = (max(_SIZE_MULTIPLE, round(side * scale / _SIZE_MULTIPLE) * _SIZE_MULTIPLE) for side in (height, width))
    scaled = resized(image, (tall, wide))
    classes = F.interpolate(known[None, None].float(), size=(tall, wide), mode="nearest-exact")
    if scale > 1:
        top, left = _place(known, (tall, wide), (height, width), generator)
        scaled, classes = (tensor[..., top : top + height, left : left + width] for tensor in (scaled, classes))
    if mirrored:
        scaled, classes = scaled.flip(-1), classes.flip(-1)
    gain, offset = 1 + generator.uniform(-_CONTRAST, _CONTRAST), generator.uniform(-_BRIGHTNESS, _BRIGHTNESS)
    taps = features(((scaled + 1) * gain - 1 + offset).clamp(-1, 1))
    targets = F.interpolate(classes, size=taps[0].shape[-2:], mode="nearest-exact")[:, 0].long()
    return _View([tap.clone() for tap in taps], targets)


def _place(known: Tensor, whole: tuple[int, int], part: tuple[int, int], generator: np.random.Generator) -> tuple[int, int]:
    """Top and left of a part of an enlarged frame, with a pixel of a random painted class in its middle half, if there is room."""
    number = int(generator.choice(torch.unique(known[known >= 0]).numpy()))
    pixels = (known == number).nonzero()
    pixel = pixels[int(generator.integers(len(pixels)))].tolist()
    corner = (
        int(np.clip(place * side / full - generator.uniform(0.25, 0.75) * kept, 0, side - kept))
        for place, full, side, kept in zip(pixel, known.shape, whole, part, strict=True)
    )
    top, left = corner
    return top, left


def _class_weights(views: Sequence[_View], num_classes: int) -> Tensor:
    counts = torch.zeros(num_classes)
    for view in views:
        counts += torch.bincount(view.targets[view.targets >= 0], minlength=num_classes).float()
    weights = (counts / counts.sum()).clamp(min=_LEAST_SHARE).rsqrt()
    return weights / weights.mean()
