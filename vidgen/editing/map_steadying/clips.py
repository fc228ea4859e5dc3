"""Steadies the maps of a clip, frame by frame, with only a window of frames in memory."""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from vidgen.editing.map_steadying.depth import steadied_depth
from vidgen.editing.map_steadying.labels import steadied_labels
from vidgen.editing.map_steadying.mattes import steadied_mattes
from vidgen.errors import InputError
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.areas import flat_share
from vidgen.media.maps import DepthMaps, Maps
from vidgen.system import progress

_MAX_IDS_IN_VIEW = 4096
_MIN_FLAT_SHARE = 0.5


def steadied(maps: Maps, footage: FrameSource, strength: float = 1) -> Iterator[np.ndarray]:
    """Return the steadied `values` of some maps, which are computed as they are taken.

    Args:
        footage: with one frame for each; see `vidgen.media.partners.paired`.
        strength: from 0, which changes nothing, to 1.

    Raises:
        InputError: there is one map only, or label maps are pictures.
    """
    if maps.source.count() < 2:
        raise InputError(f"{maps.source.name}: holds one map; removing flicker needs at least two")
    first = next(iter(maps))
    if maps.kind == "labels" and flat_share(first) < _MIN_FLAT_SHARE and len(np.unique(first)) > _MAX_IDS_IN_VIEW:
        raise InputError(f"{maps.source.name}: has thousands of values and no flat regions; expected label maps")
    if not strength:
        return iter(maps)
    pixels = _Pixels(footage, f"steadying {maps.source.name}")
    if isinstance(maps, DepthMaps):
        return steadied_depth(maps, pixels, strength, ceiling=maps.ceiling, sky=maps.sky, has_unit=maps.has_unit)
    return (steadied_labels if maps.kind == "labels" else steadied_mattes)(maps, pixels, strength)


@dataclass(frozen=True)
class _Pixels:
    """The pixels of a clip, as often as they are wanted. Each pass shows its progress."""

    source: FrameSource
    doing: str

    def __iter__(self) -> Iterator[np.ndarray]:
        return (frame.pixels for frame in progress.follow(self.source, self.doing, self.source.count()))
