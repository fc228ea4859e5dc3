"""Reads depth maps: gray or float images, arrays, videos, CARLA's 24 bits in three channels, and the usual color maps.

Most files give only numbers. Which end of them is near is told from the sky and the ground of the picture that they belong to.
"""

from collections.abc import Sequence
from contextlib import suppress
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.color import to_uint8
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource, MappedSource, open_source
from vidgen.media.label_images import channels, narrow_codes_of
from vidgen.media.layers import Layer, MapKind
from vidgen.media.sources import ArraySource
from vidgen.system import durable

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
_KITTI_COMMENT = "depth in meters times 256, written by vidgen"
_DISPARITY_COMMENT = "disparity: near is bright, written by vidgen"
_OWN_COCO = b'{"info": {"description": "A generated street"'


def encode_kitti(depth_m: np.ndarray) -> bytes:
    """Return depth [H,W] as a PNG of KITTI that states its unit. It has 0 where the depth is 256 meters or more."""
    steps = np.rint(_STEPS_PER_METER * depth_m)
    return images.encode_png(np.where((steps > 0) & (steps < 2**16), steps, 0).astype(np.uint16), fast=True, comment=_KITTI_COMMENT)


def encode_disparity(disparity: np.ndarray) -> bytes:
    """Return disparity [H,W] in 0..1 as a gray PNG that states that near is bright."""
    return images.encode_png(to_uint8(255 * disparity), fast=True, comment=_DISPARITY_COMMENT)


def is_own_disparity(file: Path) -> bool:
    """Tell whether a file states that near is bright, so that nothing about it needs to be guessed."""
    return images.read_comment(file) == _DISPARITY_COMMENT


def is_own_kitti(file: Path) -> bool:
    """Tell whether vidgen wrote a depth map. Those of earlier releases do not say so, but the folder of their annotations does."""
    if images.read_comment(file) == _KITTI_COMMENT:
        return True
    folder = file.resolve().parent
    if folder.name != "depth" or file.suffix != ".png" or not _is_own_coco(folder.parent / "coco.json"):
        return False
    written = durable.read_manifest(durable.Output(folder.parent, "folder").manifest)
    return not written or durable.fingerprint(file) in written.values()


def _is_own_coco(file: Path) -> bool:
    with suppress(OSError), file.open("rb") as opened:
        return opened.read(len(_OWN_COCO)) == _OWN_COCO
    return False


def read_map(source: Path | np.ndarray) -> np.ndarray:
    """Read one depth map as it is stored: numbers [H,W], or channels [H,W,3].

    Raises:
        InputError: it cannot be read, or is no single map.
    """
    if isinstance(source, Path):
        paths.check_file(Path(paths.split_cut(str(source))[0]))
    maps = open_depth(source, start=None, end=None, frame_rate=FOLDER_FRAME_RATE)
    if maps.count() > 1:
        raise InputError(f"{maps.name}: is {[maps.count(), *maps.size]}; expected a depth map with a number for each pixel")
    return next(iter(maps)).pixels


def is_gray(pixels: np.ndarray) -> bool:
    """Tell whether a map has one channel, or three that differ only by compression."""
    if pixels.ndim == 2:
        return True
    step = max(1, len(pixels) // _SAMPLE_SIDE)
    sample = np.nan_to_num(pixels[::step, ::step, :3].astype(np.float32), posinf=0, neginf=0)
    return bool(np.ptp(sample, axis=2).mean() <= _MAX_COLOR_SHARE * np.ptp(sample))


def nearest_color_map(pixels: np.ndarray) -> tuple[float, int, str]:
    """Return the mean distance of colors uint8 [H,W,3] from the nearest color map, the number of levels used, and its name."""
    colors = pixels.reshape(-1, 3)
    sample = colors[np.linspace(0, len(colors) - 1, min(len(colors), 2 * _SAMPLE_SIDE**2)).astype(int)][None]
    matches = {coloring: _match_colors(sample, coloring) for coloring in COLOR_MAPS}
    return min((float(errors.mean()), len(np.unique(levels)), coloring) for coloring, (levels, errors) in matches.items())


def find_coloring(pixels: np.ndarray, name: str) -> str:
    """Tell how a map holds its numbers: `GRAY`, `CARLA`, `CARLA_BGR`, or one of `COLOR_MAPS`.

    Raises:
        InputError: in none of these ways.
    """
    if is_gray(pixels):
        return GRAY
    if pixels.dtype == np.uint8:
        error, num_levels, coloring = nearest_color_map(pixels)
        if error <= _MAX_COLOR_ERROR and num_levels >= _MIN_LEVELS:
            return coloring
        # Where depth changes from row to row, the lowest of three bytes leaps, while the highest hardly changes.
        steps = np.abs(np.diff(pixels.astype(np.int16), axis=0))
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
    return narrow_codes_of(pixels[..., ::-1] if coloring == CARLA else pixels).astype(np.float32)


def from_numbers(numbers: np.ndarray, coloring: str) -> np.ndarray:
    """Return the colors, uint8 [H,W,3], that stand for numbers [H,W] in CARLA's code or in a color map."""
    if coloring in COLOR_MAPS:
        return cv2.applyColorMap(np.rint(numbers).clip(0, 255).astype(np.uint8), COLOR_MAPS[coloring])[..., ::-1].copy()
    colors = channels(np.rint(numbers).clip(0, 2**24 - 1).astype(np.int32))
    return (colors[..., ::-1] if coloring == CARLA else colors).astype(np.uint8)


def _match_colors(pixels: np.ndarray, color_map: str) -> tuple[np.ndarray, np.ndarray]:
    """Find the nearest level of a color map for each pixel, and its distance; [H,W] both."""
    palette = cv2.applyColorMap(np.arange(256, dtype=np.uint8)[None], COLOR_MAPS[color_map])[0, :, ::-1]
    _, first, places = np.unique(narrow_codes_of(pixels).ravel(), return_index=True, return_inverse=True)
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
    where: str | Path | np.ndarray | Sequence[np.ndarray], *, start: str | None, end: str | None, frame_rate: Fraction
) -> FrameSource:
    """Open the depth maps of a video, as `open_source` does, or those in memory. They have no alpha.

    Raises:
        InputError: there is nothing readable.
    """
    if not isinstance(where, str | Path):
        return _WithoutAlpha(in_memory(where, "`depth`", "depth", frame_rate))
    return _WithoutAlpha(open_source(where, maps="depth", start=start, end=end, frame_rate=frame_rate))


def in_memory(maps: np.ndarray | Sequence[np.ndarray], name: str, kind: MapKind, frame_rate: Fraction) -> FrameSource:
    """Return depth or mattes as a source: one map, a stack or a list, with any further axes of one entry."""
    if isinstance(maps, np.ndarray):
        maps = maps.squeeze()
        maps = [maps] if maps.ndim <= 2 or maps.shape[2:] in ((3,), (4,)) else maps
    return ArraySource([np.squeeze(one) for one in maps], name=name, frame_rate=frame_rate, layer=Layer(kind))


class _WithoutAlpha(MappedSource):
    def change(self, pixels: np.ndarray) -> np.ndarray:
        return pixels if pixels.ndim == 2 else pixels[..., :3] if self.layer else to_uint8(pixels[..., :3])
