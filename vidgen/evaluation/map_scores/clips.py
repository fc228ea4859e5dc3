"""The maps of a clip beside their footage, truth and flow, read in one pass."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from flow.files import SUFFIXES, read_flow
from vidgen.errors import InputError
from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.map_scores.classes import Sides
from vidgen.evaluation.map_scores.options import MapOptions
from vidgen.evaluation.metrics.motion import Engine
from vidgen.media import labels, paths
from vidgen.media.arrays import ArrayFormat
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource, open_source
from vidgen.media.imaging.motion import reduced, resized_flow, warp
from vidgen.media.label_recognition import has_names, table_beside
from vidgen.media.maps import DepthMaps, LabelMaps, Maps, open_maps, resized
from vidgen.media.partners import paired

_FLOW_HEIGHTS = 288, 540
"""Flow is estimated at the height of the maps, but within these, and never above that of the footage."""
_COLOR_FALLOFF, _MIN_VISIBILITY = 50, 0.01
"""Those of Khan et al."""


@dataclass(frozen=True)
class Moment:
    """One frame of all inputs.

    Attributes:
        values: the map under test, [H,W]: classes, depth with 0 for holes and sky, or alpha.
        footage: float32 [H,W,3] in levels of 255, at the size of the map.
        truth: like `values`, at its own size.
        valid: the pixels that the user wants counted, bool, at its own size.
        is_sky: of depth, bool [H,W].
        is_unknown: where depth is not finite, or is sky at a far number; None if nowhere.
    """

    values: np.ndarray
    footage: np.ndarray | None = None
    truth: np.ndarray | None = None
    valid: np.ndarray | None = None
    is_sky: np.ndarray | None = None
    is_unknown: np.ndarray | None = None

    @cached_property
    def like_truth(self) -> np.ndarray:
        """The map at the size of the truth."""
        assert self.truth is not None
        return resized(self.values, self.truth.shape)

    def counted(self, size: tuple[int, ...]) -> np.ndarray:
        """Return where the map is known and `valid`, at a (height, width)."""
        return self.known(size) if self.valid is None else self.known(size) & resized(self.valid, size)

    def measured(self, size: tuple[int, ...]) -> np.ndarray:
        """Return where depth has neither a hole nor sky. With `valid`, a 0 counts, as in the authors' program."""
        return self.known(size) if self.valid is not None else resized((self.values == 0).astype(np.float32), size) == 0

    def known(self, size: tuple[int, ...]) -> np.ndarray:
        """Return where nothing unknown enters the map at a (height, width)."""
        return np.ones(size, bool) if self.is_unknown is None else resized(self.is_unknown.astype(np.float32), size) == 0


@dataclass(frozen=True)
class Pair:
    """Two consecutive moments.

    Attributes:
        flow: float32 [H,W,2] on the grid of the first map, into the second; None without footage and files.
        backward_flow: on the grid of the second, into the first; None unless a score needs it.
        is_known: where a flow file has a vector, bool [H,W].
    """

    first: Moment
    second: Moment
    flow: np.ndarray | None = None
    backward_flow: np.ndarray | None = None
    is_known: np.ndarray | bool = True

    def pulled_back(self, image: np.ndarray) -> np.ndarray:
        """Sample an image of the second moment bilinearly on the grid of the first; it is 0 outside the frame."""
        assert self.flow is not None
        return warp(image, self.flow, border=cv2.BORDER_CONSTANT)

    @cached_property
    def is_visible(self) -> np.ndarray:
        """Where the footage keeps its color along the flow, bool [H,W]; everywhere without footage."""
        if self.first.footage is None or self.second.footage is None:
            return np.ones(self.first.values.shape, bool) & self.is_known
        change = (self.first.footage - self.pulled_back(self.second.footage)) / 255
        distance = np.sqrt(np.einsum("yxc,yxc->yx", change, change))
        is_alike: np.ndarray = np.exp(-_COLOR_FALLOFF * distance) > _MIN_VISIBILITY
        return is_alike & self.is_known


class MapClip:
    """The inputs for the scores of one clip.

    Raises:
        InputError: one cannot be read, or does not belong to the maps.
    """

    def __init__(self, where: Any, options: MapOptions) -> None:
        self.options = options
        stated = Fraction(options.fps or options.assumed_fps or 0).limit_denominator(1001)
        footage = None if options.source is None else _open_footage(options, stated or FOLDER_FRAME_RATE)
        self.maps = self._open(where, options.labels, stated or (footage.frame_rate if footage else FOLDER_FRAME_RATE))
        source = self.maps.source
        self.num_frames = source.count()
        if self.num_frames < 2:
            raise InputError(f"{source.name}: holds one map; its scores need at least two")
        rate = (footage or source).frame_rate
        self.truth = None if options.target is None else self._open(options.target, options.target_encoding, rate)
        self._valid = None if options.valid_masks is None else open_maps(options.valid_masks, "matte", frame_rate=rate)
        self.footage = None if footage is None else paired(source, footage, "footage")
        self.companions = {} if self.footage is None else {"footage": self.footage}
        for role, other in (("truth", self.truth), ("masks", self._valid)):
            if other is not None:
                other.source = self.companions[role] = paired(source, other.source, role)
        self.sides = (
            Sides(self.maps, self.truth) if isinstance(self.maps, LabelMaps) and isinstance(self.truth, LabelMaps) else None
        )
        if self.sides is not None and options.labels == "ids":
            self.sides.truth.table = None
        self._flow_files, self._backward_flow_files = map(self._list_flow, (options.flow_files, options.backward_flow_files))
        self.frame_rate = float(source.frame_rate)

    def _open(self, where: Any, encoding: str | None, rate: Fraction) -> Maps:
        """Open maps, with the label table that is given, or else that which lies beside them if it names their classes."""
        table = None if encoding in (None, "ids") else labels.find(str(encoding))
        maps = open_maps(where, self.options.kind, frame_rate=rate, table=table, allow_truncated=self.options.allow_truncated)
        if encoding is None and isinstance(maps, LabelMaps) and (beside := table_beside(maps.source)) and has_names(beside[1]):
            maps.table = beside[1]
        return maps

    def moments(self, *, with_footage: bool = False) -> Iterator[Moment]:
        """Yield all frames; footage is left out unless it is asked for."""
        return (moment for moment, _ in self._read(with_footage))

    def pairs(self, engine: Engine | None, *, both_ways: bool) -> Iterator[Pair]:
        """Yield all pairs of consecutive frames, with the flow of the files or else of the engine."""
        size = self.maps.source.size
        for index, ((first, earlier), (second, later)) in enumerate(itertools.pairwise(self._read(with_footage=True))):
            flow = backward_flow = None
            is_known: np.ndarray | bool = True
            if self._flow_files:
                flow, is_known = _read_flow(self._flow_files[index], size)
            elif engine is not None and earlier is not None and later is not None:
                flow = _estimate_flow(engine, earlier, later, size)
            if both_ways and self._backward_flow_files:
                backward_flow = _read_flow(self._backward_flow_files[index], size)[0]
            elif both_ways and engine is not None and earlier is not None and later is not None:
                backward_flow = _estimate_flow(engine, later, earlier, size)
            yield Pair(first, second, flow, backward_flow, is_known)

    def _read(self, with_footage: bool) -> Iterator[tuple[Moment, np.ndarray | None]]:
        """Yield each moment, and its footage at the size for flow."""
        absent, (height, width) = itertools.repeat(None), self.maps.source.size
        pictures = (frame.pixels for frame in self.footage) if with_footage and self.footage is not None else absent
        truths = absent if self.truth is None else (numbers for numbers, _ in self._numbers(self.truth))
        masks = absent if self._valid is None else (alpha > 0.5 for alpha in self._valid)
        for (values, stored), pixels, truth, valid in zip(self._numbers(self.maps), pictures, truths, masks, strict=False):
            moment = Moment(values, None, truth, valid)
            if isinstance(self.maps, DepthMaps):
                is_unknown = (stored != 0) & ~self.maps.sky.is_distance(stored)
                moment = replace(moment, is_sky=self.maps.sky.covers(stored), is_unknown=is_unknown if is_unknown.any() else None)
            if pixels is None:
                yield moment, None
                continue
            footage = cv2.resize(pixels, (width, height), interpolation=cv2.INTER_AREA).astype(np.float32)
            yield replace(moment, footage=footage), reduced(pixels, int(np.clip(height, *_FLOW_HEIGHTS)))

    def _numbers(self, maps: Maps) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        """Yield what the scores see of each map, and its stored values."""
        if isinstance(maps, LabelMaps):
            classes_of = self.sides.true_classes if self.sides is not None and maps is self.truth else maps.classes
            return ((classes, classes) for classes in map(classes_of, maps.frames()))
        if not isinstance(maps, DepthMaps):
            return ((alpha, alpha) for alpha in maps)
        scale = np.float32((self.options.depth_scale if maps.holds_integers else None) or 1)
        return ((np.where(maps.sky.is_distance(values), values / scale, 0), values) for values in maps)

    def _list_flow(self, folder: str | Path | None) -> list[Path]:
        if folder is None:
            return []
        entries = paths.list_folder(Path(paths.expanded(folder)))
        by_format = ([file for file in entries if file.suffix.lower() == suffix] for suffix in sorted(SUFFIXES))
        files = next(filter(None, by_format), [])  # previews in PNG may lie beside .flo files
        if len(files) != self.num_frames - 1:
            needed = f"the {self.num_frames} maps of {self.maps.source.name} need {self.num_frames - 1}, one for each pair"
            raise InputError(f"{paths.display(folder)}: has {len(files)} flow files, but {needed}")
        return files


def _open_footage(options: MapOptions, rate: Fraction) -> FrameSource:
    if isinstance(options.source, str | Path):
        return open_source(options.source, frame_rate=rate, allow_truncated=options.allow_truncated)
    return ArrayFormat(value_range=options.value_range).open(options.source, "the footage", frame_rate=rate)


def _read_flow(file: Path, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    flow, is_known = read_flow(file)
    return resized_flow(flow.permute(1, 2, 0).contiguous().numpy(), size), resized(is_known[0].numpy(), size)


def _estimate_flow(engine: Engine, here: np.ndarray, there: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    flow = engine.estimate(2 * as_tensor(here) - 1, 2 * as_tensor(there) - 1)
    return resized_flow(flow[0].permute(1, 2, 0).contiguous().numpy(), size)
