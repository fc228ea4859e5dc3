"""Training batches that are cut on the device, from labeled stills and clips alike.

The frames are read once, and lie on the device as bytes, with the reference flow of each. A sample is a stream of shots. Some
streams cut to a new frame at every moment, and so show many scenes. The others run on for up to a whole clip, and so teach a
generator to go on from its own results. A still becomes a shot by a zoom and a pan, whose flow is exact.

A view of a frame is (x, y, half width, half height), where the whole frame reaches from -1 to 1. A negative width mirrors it.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame, warp
from vidgen.errors import ConfigError
from vidgen.media.imaging import pixels
from vidgen.media.labels import LabelTable
from vidgen.models.runtime import Runtime
from vidgen.system import control_groups, cpus, progress
from vidgen.system.threads import in_order
from vidgen.training.data.clips import CONFIDENCE_THRESHOLD, Clips
from vidgen.training.data.reference_flow import FlowFiles
from vidgen.training.data.sequences import Sequence
from vidgen.training.data.settings import DataSettings
from vidgen.types import Batch, Condition, FlowEstimator, Size, Stage

_BYTES_PER_PIXEL = 5
"""Three for the colors, one for the label, and one for the flow, which has half the size."""
_MEMORY_SHARE = 0.5
_FRAMES_AT_ONCE = 16
_SHORTEST_SHOT = 4
_FASTEST_PAN = 0.06
"""Of a view's half size, per frame."""
_STILL_CAMERA_SHARE = 0.1
_TO_EDGES = 1.3
"""Views are placed as if the frame were so much larger, and then pushed back. Otherwise, few would show its edges."""
_JITTER_CELLS = (12, 24)
_GOLDEN = (math.sqrt(5) - 1) / 2
"""Its multiples spread the kinds of streams evenly over the samples."""


@dataclass(frozen=True)
class _Store:
    """All frames, [F,...] each: uint8 colors [H,W,3], the label ids plus 1 [H,W], and the flow [2,H/2,W/2] as views count."""

    frames: Tensor
    labels: Tensor
    flows: Tensor


class Streams(Clips):
    """`Clips` whose batches are streams of shots on a device; see the module.

    Their conditions also have "cuts", bool [B,T], which is true where a shot begins, and "view" [B,T,4], a `place` for each frame.
    """

    def __init__(
        self,
        settings: DataSettings,
        sequences: list[Sequence],
        table: LabelTable,
        *,
        seed: int,
        size_multiple: int,
        flow: FlowEstimator | FlowFiles | None,
        runtime: Runtime,
    ) -> None:
        super().__init__(settings, sequences, table, seed=seed, size_multiple=size_multiple, flow=None)
        assert settings.streams is not None
        self._streams, self._reference, self._runtime = settings.streams, flow, runtime
        self._lengths = np.array([sequence.num_frames for sequence in sequences])
        self._starts = np.cumsum(self._lengths) - self._lengths
        height, width = self._sizes[0]
        scale = min(settings.enlarge, max(1.0, *(sequence.input_size[1] / width for sequence in sequences)))
        self._stored_size = 2 * round(scale * height / 2), 2 * round(scale * width / 2)
        self._home = _place_for(_BYTES_PER_PIXEL * int(self._lengths.sum()) * math.prod(self._stored_size), runtime.device)

    # -- reading ------------------------------------------------------------------------------------------------------------------

    def load(self) -> None:
        """Read the frames now, and not for the first batch."""
        self._store  # noqa: B018

    @cached_property
    def _store(self) -> _Store:
        assert self.table is not None
        count, (height, width) = int(self._lengths.sum()), self._stored_size
        of_ids = torch.uint8 if self.table.num_classes < 255 else torch.int32
        store = _Store(
            torch.empty(count, height, width, 3, dtype=torch.uint8, device=self._home),
            torch.empty(count, height, width, dtype=of_ids, device=self._home),
            torch.zeros(count, 2, height // 2, width // 2, dtype=torch.float16, device=self._home),
        )
        parts = [(index, first) for index, length in enumerate(self._lengths) for first in range(0, length, _FRAMES_AT_ONCE)]
        read = in_order(lambda part: list(self._read(*part)), iter(parts), cpus.available())
        frames = (frame for part in read for frame in part)
        for index, (image, labels, flow) in enumerate(progress.follow(frames, "reading frames", count)):
            store.frames[index], store.labels[index] = image, labels
            if flow is not None:
                store.flows[index] = flow
        return store

    def _read(self, index: int, first: int) -> Iterator[tuple[Tensor, Tensor, Tensor | None]]:
        """Yield some frames of a sequence, each with its labels and, unless it is the first one, its flow."""
        sequence, previous = self.sequences[index], None
        start, stop = max(0, first - 1), min(sequence.num_frames, first + _FRAMES_AT_ONCE)
        for number, by_role in enumerate(sequence.frames(start, stop), start):
            layers = self._builder.load_training_layers(self._stored_size, by_role)
            if number >= first:
                flow = None if previous is None else self._flow_of(sequence, number, layers["target"], previous)
                yield torch.from_numpy(layers["target"]).permute(1, 2, 0), torch.from_numpy(layers["labels"] + 1), flow
            previous = layers["target"]

    def _flow_of(self, sequence: Sequence, number: int, *images: np.ndarray) -> Tensor | None:
        height, width = (side // 2 for side in self._stored_size)
        if self._reference is None:
            return None
        if isinstance(self._reference, FlowFiles):
            flow = self._reference.between(sequence.name, sequence.first + number, sequence.first + number - 1, (height, width))
        else:
            flow = self._reference(*(F.avg_pool2d(torch.from_numpy(pixels.normalize(image))[None], 2) for image in images))
        return flow[0] * torch.tensor([2 / width, 2 / height])[:, None, None]

    # -- batches ------------------------------------------------------------------------------------------------------------------

    def batch(
        self, stage: Stage, step: int, indices: range, *, primer_frames: int, batch_size: int, progress: float = 0.0
    ) -> Batch:
        """The streams `indices` of the step's batch. A stage in which the flow learns gets whole frames of clips."""
        is_whole = stage.learning == "flow"
        size = self.size if is_whole else (self.settings.crop_height or self.size[0], self.settings.crop_width or self.size[1])
        drawn = [self._stream(step * batch_size + index, stage.clip_frames, size, is_whole=is_whole) for index in indices]
        numbers, cuts, views, moves = (torch.from_numpy(np.stack(part)) for part in zip(*drawn, strict=True))
        random = np.random.default_rng([self._seed, 3, step, indices.start])
        deviations = self._streams.label_jitter * random.random((numbers.numel(), 1, 1, 1))
        jitter = deviations * random.standard_normal((numbers.numel(), 2, *_JITTER_CELLS), np.float32)
        numbers = numbers.flatten() if self._home.type == "cpu" else self._uploaded(numbers.flatten())
        frames, labels, flows = (self._uploaded(stored[numbers]) for stored in vars(self._store).values())
        parts = (cuts, views.float(), moves, torch.from_numpy(jitter).float() * (not is_whole))
        return _cut(_Store(frames, labels, flows), size, *map(self._uploaded, parts))

    def _uploaded(self, values: Tensor) -> Tensor:
        return self._runtime.place(self._runtime.pinned(values))

    def _stream(self, sample: int, num_frames: int, size: Size, *, is_whole: bool) -> tuple[np.ndarray, ...]:
        """Draw the shots of a stream. Each frame gets its number, whether it is a cut, its view, and whether it is filmed."""
        random = np.random.default_rng([self._seed, 2, sample])
        is_of_stills = not is_whole and sample * _GOLDEN % 1 < self._streams.still_share
        chances = np.sqrt(self._lengths)
        if not is_of_stills and (is_clip := self._lengths > 1).any() and (is_whole or random.random() < self._streams.clip_share):
            chances = chances * is_clip
        sequences = random.choice(len(chances), num_frames, p=chances / chances.sum())
        available, is_filmed = self._lengths[sequences], self._lengths[sequences] > 1

        # The first of these shots fill the stream.
        longest = 1 if is_of_stills else 2 * num_frames
        lengths = np.exp(random.uniform(math.log(min(_SHORTEST_SHOT, longest)), math.log(longest), num_frames)).round().astype(int)
        lengths = np.minimum(lengths, np.where(is_filmed, available, num_frames)).clip(max=num_frames)
        shot = np.repeat(np.arange(num_frames), lengths)[:num_frames]
        age = np.arange(num_frames) - (np.cumsum(lengths) - lengths)[shot]
        firsts = self._starts[sequences] + is_filmed * (random.random(num_frames) * (available - lengths + 1)).astype(int)

        start, end = self._views(random, num_frames, size, is_whole=is_whole)
        speed = _FASTEST_PAN * random.random(num_frames) ** 2 * (random.random(num_frames) > _STILL_CAMERA_SHARE) * ~is_filmed
        distance = np.abs(end - start).max(1) / start[:, 2:].max(1)
        views = start[shot] + (age * np.minimum(1 / lengths, speed / (distance + 1e-9))[shot])[:, None] * (end - start)[shot]
        views[:, 2] *= np.where((random.random(num_frames) < 0.5) & self.settings.flip, -1, 1)[shot]
        return firsts[shot] + age * is_filmed[shot], age == 0, views, is_filmed[shot]

    def _views(self, random: np.random.Generator, count: int, size: Size, *, is_whole: bool) -> np.ndarray:
        """Draw the first and the last view of some shots, [2,count,4]. The last is nearer, as after a drive ahead."""
        if is_whole:
            return np.tile([0.0, 0.0, 1.0, 1.0], (2, count, 1))
        zoom = self.settings.enlarge ** np.sort(random.random((2, count, 1)), axis=0)
        halves = np.minimum(1.0, np.divide(size, self._sizes[0]))[::-1] / zoom
        return np.concatenate([(1 - halves) * (_TO_EDGES * random.uniform(-1, 1, halves.shape)).clip(-1, 1), halves], axis=2)


def _place_for(num_bytes: int, device: torch.device) -> torch.device:
    """Return the device if the frames fit there, and otherwise the CPU.

    Raises:
        ConfigError: they fit nowhere.
    """
    if device.type == "cuda" and num_bytes <= _MEMORY_SHARE * torch.cuda.mem_get_info(device)[0]:
        return device
    if num_bytes > (memory := _MEMORY_SHARE * control_groups.free_memory_bytes()):
        raise ConfigError(
            f"data.streams: the frames would take {num_bytes / 1e9:.0f} GB, and {memory / 1e9:.0f} GB can be used here",
            hint="lower data.width and data.height, or choose fewer with data.sequences",
        )
    return torch.device("cpu") if device.type == "cuda" else device


def _cut(stored: _Store, size: Size, cuts: Tensor, views: Tensor, is_filmed: Tensor, jitter: Tensor) -> Batch:
    """Make a batch of whole frames [B*T,...] and their views [B,T,4].

    Args:
        jitter: [B*T,2,h,w], the pixels by which the label maps are displaced, as those of a segmenter are from frame to frame.
    """
    shape, (height, width) = cuts.shape, size
    rows, columns = ((torch.arange(side, device=views.device) + 0.5) * (2 / side) - 1 for side in size)
    grid = torch.stack([columns.expand(height, width), rows[:, None].expand(height, width)])
    pixel = torch.stack([views.new_full((1, 1), 2 / side) for side in (width, height)])
    center, half = views.flatten(0, 1)[..., None, None].chunk(2, dim=1)
    earlier_center, earlier_half = views.roll(1, 1).flatten(0, 1)[..., None, None].chunk(2, dim=1)
    places = center + half * grid

    def sampled(planes: Tensor, at: Tensor, mode: str) -> Tensor:
        return F.grid_sample(planes.float(), at.permute(0, 2, 3, 1), mode, "border", align_corners=False)

    target = (sampled(stored.frames.permute(0, 3, 1, 2), places, "bicubic") / 127.5 - 1).clamp_(-1, 1)
    displaced = places + half * pixel * F.interpolate(jitter, size, mode="bilinear")
    labels = sampled(stored.labels[:, None], displaced, "nearest").long() - 1
    earlier = places + is_filmed.view(-1, 1, 1, 1) * sampled(stored.flows, places, "bilinear")
    goes_on = ~cuts.view(-1, 1, 1, 1)
    flow = goes_on * ((earlier - earlier_center) / earlier_half - grid) / pixel
    error = (target - warp(target.roll(1, 0), flow)).square().sum(1, keepdim=True)
    confidence = (goes_on & in_frame(flow) & (error < CONFIDENCE_THRESHOLD)).float()

    middle, extent = views[..., :2] * views[..., 2:].sign(), views[..., 2:].abs()
    condition = Condition(labels=labels.view(*shape, *size), cuts=cuts, view=torch.cat([middle - extent, middle + extent], dim=2))
    target, flow, confidence = (values.unflatten(0, shape) for values in (target, flow, confidence))
    return Batch(condition, target, flow, confidence)
