"""Reads depth maps: gray or float images, arrays, videos, CARLA's 24 bits in three channels, and the usual color maps.

Most files give only numbers. Which end of them is near is told from the sky and the ground of the picture that they belong to.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import images, label_arrays, paths
from vidgen.media.frames import open_source
from vidgen.media.sources import Frame, FrameSource, cut_range
from vidgen.system import durable

MapReader = Callable[[Path | np.ndarray], np.ndarray]

GRAY, CARLA, CARLA_BGR = "gray", "carla", "carla bgr"
COLOR_MAPS = {name: getattr(cv2, f"COLORMAP_{name.upper()}") for name in ("inferno", "magma", "plasma", "viridis", "turbo", "jet")}
_SPECTRAL = np.frombuffer(bytes.fromhex("5e4fa2 3288bd 66c2a5 abdda4 e6f598 ffffbf fee08b fdae61 f46d43 d53e4f 9e0142"), np.uint8)
"""ColorBrewer's, from blue to red, in which Depth Anything V2 and Marigold show depth. OpenCV lacks it."""
COLOR_MAPS["spectral"] = np.dstack(
    [np.interp(np.linspace(0, 10, 256), range(11), _SPECTRAL[channel::3])[:, None] for channel in (2, 1, 0)]
).astype(np.uint8)
_MAX_COLOR_SHARE = 0.02
"""Of the range of a gray map, by which compression makes its channels differ."""
_MAX_COLOR_ERROR, _MIN_LEVELS = 8.0, 16
"""The mean distance of a map's colors from its color map, and how many of that one's levels it must use."""
_MIN_LOW_BYTE_STEP = 8
_SAMPLE_SIDE = 64
_MIN_SHARE = 0.01
"""Of a picture. Less sky or ground tells nothing."""
_MAX_SKY_SPREAD = 0.1
"""Of the spread of the whole map."""
_STEPS_PER_METER = 256
_UNIT_CHUNK = b"tEXtComment\0depth in meters times 256, written by vidgen"
_DISPARITY_CHUNK = b"tEXtComment\0disparity: near is bright, written by vidgen"
_PNG_HEADER_BYTES = 33
_OWN_COCO = b'{"info": {"description": "A generated street"'


def encode_kitti(depth_m: np.ndarray) -> bytes:
    """Return depth [H,W] as a PNG of KITTI that states its unit. It has 0 where the depth is 256 meters or more."""
    steps = np.rint(_STEPS_PER_METER * depth_m)
    return _png_with(_UNIT_CHUNK, np.where((steps > 0) & (steps < 2**16), steps, 0).astype(np.uint16))


def encode_disparity(disparity: np.ndarray) -> bytes:
    """Return disparity [H,W] in 0..1 as a gray PNG that states that near is bright."""
    return _png_with(_DISPARITY_CHUNK, np.rint(255 * disparity.clip(0, 1)).astype(np.uint8))


def is_own_disparity(file: Path) -> bool:
    """Tell whether a file states that near is bright, so that nothing about it needs to be guessed."""
    return _DISPARITY_CHUNK in _beginning(file)


def _png_with(chunk: bytes, pixels: np.ndarray) -> bytes:
    content = cv2.imencode(".png", pixels)[1].tobytes()
    return content[:_PNG_HEADER_BYTES] + images.png_chunk(chunk) + content[_PNG_HEADER_BYTES:]


def is_own_kitti(file: Path) -> bool:
    """Tell whether vidgen wrote a depth map. Those of earlier releases do not say so, but the folder of their annotations does."""
    if _UNIT_CHUNK in _beginning(file):
        return True
    folder = file.resolve().parent
    if folder.name != "depth" or file.suffix != ".png" or not _beginning(folder.parent / "coco.json").startswith(_OWN_COCO):
        return False
    written = durable.read_manifest(durable.Output(folder.parent, "folder").manifest)
    return not written or durable.fingerprint(file) in written.values()


def _beginning(file: Path) -> bytes:
    try:
        with file.open("rb") as opened:
            return opened.read(2 * _PNG_HEADER_BYTES + len(_UNIT_CHUNK))
    except OSError:
        return b""


def read_map(source: Path | np.ndarray) -> np.ndarray:
    """Read one depth map as it is stored: numbers [H,W], or channels [H,W,3].

    Raises:
        InputError: it cannot be read, or has another shape.
    """
    pixels = read_channels(source)
    return pixels if pixels.ndim == 2 else pixels[..., :3]


def read_channels(source: Path | np.ndarray) -> np.ndarray:
    """Read a map as `read_map` does, but with its alpha channel.

    Raises:
        InputError: it cannot be read, or has another shape.
    """
    if isinstance(source, np.ndarray):
        name, stored = "`depth`", source
    else:
        name, stored = (
            paths.display(source),
            label_arrays.load(source) if label_arrays.is_array(source) else images.read_values(source),
        )
    pixels = np.array(stored.squeeze())
    if not _is_one_map(pixels) or pixels.dtype.kind not in "buif" or not pixels.size:
        raise InputError(f"{name}: is {stored.dtype} {list(stored.shape)}; expected a depth map with a number for each pixel")
    return pixels


def _is_one_map(pixels: np.ndarray) -> bool:
    return pixels.ndim == 2 or (pixels.ndim == 3 and pixels.shape[2] in (3, 4))


def find_coloring(pixels: np.ndarray, name: str) -> str:
    """Tell how a map holds its numbers: `GRAY`, `CARLA`, `CARLA_BGR`, or one of `COLOR_MAPS`.

    Raises:
        InputError: in none of these ways.
    """
    if pixels.ndim == 2:
        return GRAY
    channels = np.nan_to_num(pixels.astype(np.float32), posinf=0, neginf=0)
    if np.ptp(channels, axis=2).mean() <= _MAX_COLOR_SHARE * np.ptp(channels):
        return GRAY
    if pixels.dtype == np.uint8:
        stride = max(1, len(pixels) // _SAMPLE_SIDE)
        matches = {coloring: _match_colors(pixels[::stride, ::stride], coloring) for coloring in COLOR_MAPS}
        coloring, (levels, errors) = min(matches.items(), key=lambda match: match[1][1].mean())
        if errors.mean() <= _MAX_COLOR_ERROR and len(np.unique(levels)) >= _MIN_LEVELS:
            return coloring
        # Where depth changes from row to row, the lowest of three bytes leaps, while the highest hardly changes.
        steps = np.abs(np.diff(channels, axis=0))
        changes = steps.any(axis=2)
        if changes.mean() > _MIN_SHARE:
            red, _, blue = np.percentile(steps[changes], 80, axis=0)
            if min(red, blue) <= 1 and max(red, blue) >= _MIN_LOW_BYTE_STEP:
                return CARLA if red > blue else CARLA_BGR
    known = f"neither CARLA's in a lossless file, nor those of {', '.join(COLOR_MAPS)}"
    raise InputError(f"{name}: cannot decode its colors as depth; they are {known}", hint="save the depth in gray, or as floats")


def to_numbers(pixels: np.ndarray, coloring: str) -> np.ndarray:
    """Return the number of each pixel, float32 [H,W]."""
    if pixels.ndim == 2 or coloring == GRAY:
        return np.atleast_3d(pixels)[..., 0].astype(np.float32)
    if coloring in COLOR_MAPS:
        return _match_colors(pixels, coloring)[0].astype(np.float32)
    return _pack(pixels if coloring == CARLA else pixels[..., ::-1]).astype(np.float32)


def from_numbers(numbers: np.ndarray, coloring: str) -> np.ndarray:
    """Return the colors, uint8 [H,W,3], that stand for numbers [H,W] in CARLA's code or in a color map."""
    if coloring in COLOR_MAPS:
        return cv2.applyColorMap(np.rint(numbers).clip(0, 255).astype(np.uint8), COLOR_MAPS[coloring])[..., ::-1].copy()
    codes = np.rint(numbers).clip(0, 2**24 - 1).astype(np.int32)
    return np.dstack([codes >> shift & 255 for shift in ((0, 8, 16) if coloring == CARLA else (16, 8, 0))]).astype(np.uint8)


def _pack(pixels: np.ndarray) -> np.ndarray:
    low, middle, high = np.moveaxis(pixels.astype(np.int32), -1, 0)
    return low | middle << 8 | high << 16


def _match_colors(pixels: np.ndarray, color_map: str) -> tuple[np.ndarray, np.ndarray]:
    """Find the nearest level of a color map for each pixel, and its distance; [H,W] both."""
    palette = cv2.applyColorMap(np.arange(256, dtype=np.uint8)[None], COLOR_MAPS[color_map])[0, :, ::-1]
    _, first, places = np.unique(_pack(pixels).ravel(), return_index=True, return_inverse=True)
    colors = pixels.reshape(-1, 3)[first]
    distances, levels = cv2.batchDistance(colors.astype(np.float32), palette.astype(np.float32), cv2.CV_32F, K=1)
    return levels[places].reshape(pixels.shape[:2]), distances[places].reshape(pixels.shape[:2])


def grows_with_distance(numbers: np.ndarray, sky: np.ndarray, ground: np.ndarray) -> bool | None:
    """Tell whether the far end of a map has the larger numbers; None if its sky and ground, bool [H,W], do not show it.

    The sky is farther than all else, and the ground recedes upward. A 0 often stands for "unknown", so it is no evidence.
    """
    is_known = (numbers != 0) & ~np.isnan(numbers)
    of_sky, of_rest, of_ground = (numbers[mask & is_known] for mask in (sky, ~sky, ground))
    far_and_near = [(of_sky, of_rest)] if 2 * of_sky.size > np.count_nonzero(sky) else []
    far_and_near.append((of_ground[: of_ground.size // 2], of_ground[of_ground.size // 2 :]))
    for far, near in far_and_near:
        if min(far.size, near.size) > _MIN_SHARE * np.count_nonzero(is_known) and np.median(far) != np.median(near):
            return bool(np.median(far) > np.median(near))
    return None


def seems_upside_down(numbers: np.ndarray, sky: np.ndarray) -> bool:
    """Tell whether the sky, which is equally far everywhere, is even in a map only after that is turned or flipped."""
    if sky.mean() < _MIN_SHARE:
        return False
    parts = numbers, numbers[sky], numbers[::-1][sky], numbers[::-1, ::-1][sky]
    whole, upright, *turned = (np.ptp(np.percentile(part, (10, 90))) for part in parts)
    return bool(min(turned) < _MAX_SKY_SPREAD * whole < upright)


def open_depth(
    where: str | Path | np.ndarray | Sequence[np.ndarray],
    *,
    start: str | None,
    end: str | None,
    frame_rate: Fraction,
    read: MapReader = read_map,
) -> FrameSource:
    """Open the depth maps of a video, as `open_source` does; `read` gives the pixels of each file or array.

    Raises:
        InputError: there is nothing readable.
    """
    if not isinstance(where, str | Path):
        return _DepthMaps("`depth`", _split_stack(where) if isinstance(where, np.ndarray) else where, paths.Cut(), frame_rate, read)
    location, cut = paths.split_cut(paths.expanded(where))
    files = list_files(location)
    if not files:
        try:
            source = open_source(where, kind="labels", start=start, end=end)
            next(iter(source), None)
        except LossyLabelsError:
            return open_source(where, start=start, end=end)
        return source
    maps: Sequence[Path | np.ndarray] = (label_arrays.open_stack(files[0]) if len(files) == 1 else None) or files
    source = _DepthMaps(paths.display(location), maps, cut.with_bounds(start, end), frame_rate, read)
    source.paths = source.paths or tuple(files)
    return source


def is_float_file(path: Path) -> bool:
    """Tell whether a path has the suffix of a NumPy, PFM or OpenEXR file."""
    return label_arrays.is_array(path) or path.suffix.lower() in (".pfm", ".exr")


def list_files(location: str) -> list[Path]:
    """List the images or arrays that a name stands for. Where floats lie beside their previews, only the floats count."""
    if os.path.lexists(location):
        found = paths.list_folder(Path(location)) if os.path.isdir(location) else [Path(location)]
    else:
        found = paths.matching_pattern(location) if paths.is_pattern(location) else paths.matching_glob(location)
    floats = list(filter(is_float_file, found))
    stills = list(filter(images.is_image, found))
    return floats if len(floats) >= len(stills) or images.is_animation(stills[0]) else stills


def _split_stack(stored: np.ndarray) -> list[np.ndarray]:
    maps = stored.squeeze()
    return [maps] if maps.ndim < 2 or _is_one_map(maps) else list(maps)


class _DepthMaps(FrameSource):
    """Files or arrays with one map each."""

    def __init__(self, name: str, maps: Sequence[Path | np.ndarray], cut: paths.Cut, frame_rate: Fraction, read: MapReader) -> None:
        self._read = read
        self._maps = maps[slice(*cut_range(name, np.arange(len(maps)), 1 / frame_rate, cut))]
        self.name, self.size = name, read(self._maps[0]).shape[:2]
        self.time_base, self.frame_rate, self.num_frames = 1 / frame_rate, frame_rate, len(self._maps)
        self.paths = () if isinstance(maps, label_arrays.Stack) else tuple(one for one in self._maps if isinstance(one, Path))

    def __iter__(self) -> Iterator[Frame]:
        return self.between(0, self.count())

    def count(self) -> int:
        return len(self._maps)

    def read(self, start: int, stop: int) -> list[Frame]:
        return list(self.between(start, stop))

    def between(self, start: int, stop: int) -> Iterator[Frame]:
        for index, one in enumerate(self._maps[start:stop], start):
            yield Frame(self._read(one), index, paths.display(one) if isinstance(one, Path) else f"{self.name} frame {index}")
