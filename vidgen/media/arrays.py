"""Reads frames that are in memory: torch tensors, NumPy arrays and PIL images, alone or in lists.

Pictures become 8-bit pixels, as if they had been saved, so a tensor gives the same result as its file. An order of axes or a range
of values that is in doubt is never guessed. torch is only imported to make a tensor.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.media import images
from vidgen.media.color import SRGB, NativeImage, without_opaque_alpha
from vidgen.media.sources import FOLDER_FRAME_RATE, ArraySource, Frame

if TYPE_CHECKING:
    from torch import Tensor

log = logging.getLogger(__name__)

type InMemory = Tensor | np.ndarray | images.PillowImage | Sequence[Any]
type ValueRange = tuple[float, float]
"""The values of black and white."""

UNIT_RANGE: ValueRange = (0, 1)
_USUAL_RANGES = (UNIT_RANGE, (-1, 1), (0, 255), (0, 65535))
_ROUNDING = 0.01
"""Floats may exceed 0..1 by this much and still count as that range. It is about one step of bfloat16."""
_OVERSHOOT = 0.5
"""Values may exceed a stated range by this share of it, as the output of a network does. They are clipped."""

_AXES = "BTHWC"
_GRAY, _RGB, _RGBA = 1, 3, 4
_CHANNELS_OF_LAYOUT = {
    "HW": (_GRAY,),
    "HWC": (_GRAY, _RGB, _RGBA),
    "CHW": (_GRAY, _RGB, _RGBA),
    "THW": (_GRAY,),
    "THWC": (_GRAY, _RGB, _RGBA),
    "TCHW": (_GRAY, _RGB),  # four channels are more likely the latents of a diffusion model
    "CTHW": (_RGB,),
    "BTHWC": (_GRAY, _RGB),
    "BTCHW": (_GRAY, _RGB),
    "BCTHW": (_RGB,),
}
"""These layouts are recognized if they give a frame one of these numbers of channels."""


def is_in_memory(value: object) -> bool:
    """Tell whether all frames of a value are at hand, unlike those of a path or an iterator."""
    return isinstance(value, np.ndarray | list | tuple | images.PillowImage) or _is_tensor(value)


@dataclass(frozen=True)
class ArrayFormat:
    """What a caller states about its arrays.

    Attributes:
        layout: the order of the axes, in the letters B (a batch of one), T, C, H and W. None recognizes it by the shape.
        value_range: the values of black and white in pictures that are not uint8. None only accepts floats in 0..1.
        are_drawings: the pictures are usually gray, so three or four planes of a NumPy array of uint8 are as many frames.

    Raises:
        ConfigError: one of them has another form.
    """

    layout: str | None = None
    value_range: ValueRange | None = None
    are_drawings: bool = False

    def __post_init__(self) -> None:
        if self.layout is not None and not _is_layout(self.layout):
            raise ConfigError(f"`layout` {self.layout!r}: expected H, W and any of B, T and C in their order, such as 'TCHW'")
        if self.value_range is not None and not _is_range(self.value_range):
            raise ConfigError(f"`value_range` {self.value_range!r}: expected the values of black and white, such as (-1, 1)")

    def pictures(self, data: Any, name: str, *, keep_alpha: bool = False) -> list[np.ndarray]:
        """Return the frames of a clip or an image as uint8 [H,W,3]. With `keep_alpha`, they may have a fourth channel.

        Raises:
            InputError: there are no frames, their layout or range is in doubt, or a value is not finite.
        """
        frames = self._split(data, name, are_labels=False)
        value_range = self._range_of([frame for frame in frames if frame.dtype != np.uint8], name)
        return [_in_color(_to_levels(frame, value_range), keep_alpha=keep_alpha) for frame in frames]

    def label_maps(self, data: Any, name: str) -> list[np.ndarray]:
        """Return label or instance maps as ids, uint8 or uint16 [H,W], or as colors, uint8 [H,W,3].

        Raises:
            InputError: there are no frames, their layout is in doubt, or a value is no id.
        """
        frames = self._split(data, name, are_labels=True)
        if frames[0].shape[2] != _GRAY:
            return self.pictures(frames, name)
        return [_to_ids(frame[..., 0], name) for frame in frames]

    def depth_maps(self, data: Any, name: str) -> Any:
        """Return the depth maps of a tensor as arrays [H,W] or [H,W,C] with the same values, and anything else as it is."""
        if not any(map(_is_tensor, _listed(data) or [data])):
            return data
        return [frame.squeeze() for frame in self._split(data, name, are_labels=True)]

    def open(self, data: Any, name: str, *, are_labels: bool = False, frame_rate: Fraction = FOLDER_FRAME_RATE) -> ArraySource:
        """Return `pictures` or `label_maps` as a source of frames."""
        data = _unwrapped(data if is_in_memory(data) else list(map(_kept, data)), are_labels=are_labels)
        arrays = self.label_maps(data, name) if are_labels else self.pictures(data, name)
        items = _listed(data) or [data] * len(arrays)
        frames = []
        for index, (item, array) in enumerate(zip(items, arrays, strict=True)):
            pixels = np.ascontiguousarray(array)
            if isinstance(item, Frame):
                frames.append(replace(item, pixels=pixels))
            else:
                frames.append(Frame(pixels, index, f"{name} frame {index}", palette=_palette(item) if are_labels else None))
        return ArraySource(frames, name=name, frame_rate=frame_rate)

    def frame(self, item: Any, name: str) -> np.ndarray:
        """Return one frame of a stream as uint8 [H,W,3]."""
        return self.pictures([[item]], name)[0]

    def _split(self, data: Any, name: str, *, are_labels: bool) -> list[np.ndarray]:
        """Return each frame as [H,W,C], with its values as they are."""
        data = _unwrapped(data, are_labels=are_labels)
        items = _listed(data)
        if items is None:
            array = self._to_numpy(data, name, are_labels=are_labels)
            if array.size == 0:
                raise InputError(f"{name}: has no frames; its shape is {list(array.shape)}")
            is_tensor = _is_tensor(data)
            layouts = _layouts_of_maps(array, is_tensor=is_tensor) if are_labels else self._layouts(array, name, is_tensor)
            return _frames_of(array, self._choose(layouts, array, name), name)
        if not items:
            raise InputError(f"{name}: has no frames")
        names = (f"{name} frame {index}" for index in range(len(items)))
        return [_only_frame(self._to_numpy(item, own, are_labels=are_labels), own) for item, own in zip(items, names, strict=True)]

    def _to_numpy(self, item: Any, name: str, *, are_labels: bool) -> np.ndarray:
        if isinstance(item, images.PillowImage):
            return images.pixels_in_memory(item, name, are_labels=are_labels, as_stored=self.value_range is not None)
        if _is_tensor(item):
            tensor = item.detach().cpu()
            is_narrow = tensor.is_floating_point() and tensor.element_size() < np.float32().itemsize  # NumPy has no bfloat16
            item = (tensor.float() if is_narrow else tensor).numpy()
        array = np.asarray(getattr(item, "pixels", item))
        if array.dtype.kind not in "biuf":
            raise InputError(f"{name}: expected a tensor, an array of numbers or a PIL image, got {type(item).__name__}")
        return array

    def _layouts(self, array: np.ndarray, name: str, is_tensor: bool) -> list[str]:
        """List the layouts that pictures may have. Three or four planes are one image in color, as torchvision has it."""
        layouts = _possible_layouts(array)
        if "CHW" not in layouts:
            return layouts
        if self.are_drawings and not is_tensor and array.dtype == np.uint8:
            return ["THW"]
        is_gray = len(array) == _GRAY or bool((array[:_RGB] == array[0]).all())
        if self.layout is None and not is_gray and (self.are_drawings or not is_tensor):
            advice = "set `layout` to 'THW' for gray frames, or to 'CHW'"
            log.warning("%s: the shape %s is read as one image in color; %s", name, list(array.shape), advice)
        return ["CHW"]

    def _choose(self, layouts: Sequence[str], array: np.ndarray, name: str) -> str:
        """Choose the stated layout, or else the only one that the shape allows. The inputs of one call may differ in it."""
        if self.layout is not None and _fits(self.layout, array.shape, (_GRAY, _RGB, _RGBA)):
            return self.layout
        shape = list(array.shape)
        if not layouts:
            raise InputError(
                f"{name}: the shape {shape} is not that of frames, such as [T,3,H,W], [T,H,W,3], or [T,H,W] of class ids; "
                "for another order of axes, set `layout`"
            )
        if len(layouts) > 1:
            raise InputError(f"{name}: the shape {shape} is ambiguous; set `layout` to {' or '.join(map(repr, layouts))}")
        if self.layout is not None and len(self.layout) == array.ndim:
            log.warning("%s: the shape %s does not fit `layout` %s, and is read as %s", name, shape, self.layout, layouts[0])
        return layouts[0]

    def _range_of(self, frames: Sequence[np.ndarray], name: str) -> ValueRange:
        """Check the values of frames against their range, and return it."""
        if not frames:
            return UNIT_RANGE
        ends = np.array([(frame.min(), frame.max()) for frame in frames], np.float64)
        if not np.isfinite(ends).all():
            raise InputError(f"{name}: has NaN or infinite values")
        lowest, highest = ends.min(), ends.max()
        found = f"{name}: has {frames[0].dtype} values from {lowest:.4g} to {highest:.4g}"

        def is_within(value_range: ValueRange, share: float) -> bool:
            black, white = value_range
            margin = share * (white - black)
            return bool(black - margin <= lowest and highest <= white + margin)

        if self.value_range is None:
            if frames[0].dtype.kind in "fb" and is_within(UNIT_RANGE, _ROUNDING):
                return UNIT_RANGE
            likely = next((usual for usual in _USUAL_RANGES if is_within(usual, _OVERSHOOT)), (0, 255))
            raise InputError(f"{found}; set `value_range` to the values of black and white, such as {likely}")
        if not is_within(self.value_range, _OVERSHOOT):
            raise InputError(f"{found}, far outside `value_range` {self.value_range}")
        if tuple(self.value_range) != UNIT_RANGE and is_within(UNIT_RANGE, 0) and lowest < highest and len(frames) > 1:
            log.warning("%s, as if its range were 0..1, but is read with `value_range` %s", found, self.value_range)
        return self.value_range


RECOGNIZED = ArrayFormat()
"""The format of a caller who states nothing."""


def to_tensor(frames: Iterable[np.ndarray], layout: str = "TCHW", value_range: ValueRange = UNIT_RANGE) -> Tensor:
    """Collect frames of uint8 [H,W,3] in one float32 tensor. An alpha channel is left out.

    Raises:
        ConfigError: the layout or the range has another form.
        InputError: there are no frames.
    """
    import torch

    ArrayFormat(layout, value_range)
    if not set(layout) >= set("TC"):
        raise ConfigError(f"`layout` {layout!r}: a video needs the axes T and C, as in 'TCHW'")
    colors = [frame[..., :_RGB] for frame in frames]
    if not colors:
        raise InputError("no frames to convert to a tensor; an animation's frames can be iterated only once")
    pixels, axes = (np.stack(colors)[None], _AXES) if "B" in layout else (np.stack(colors), "THWC")
    levels = torch.from_numpy(np.ascontiguousarray(pixels.transpose([axes.index(axis) for axis in layout])))
    black, white = value_range
    return levels.float().div_(255).mul_(white - black).add_(black)


def holds_ids(data: Any) -> bool:
    """Tell whether frames in memory have one channel of whole numbers, as label maps without a palette do."""
    items = _listed(_unwrapped(data, are_labels=True)) or [data]
    if _palette(items[0]) is not None:
        return False
    try:
        first = RECOGNIZED._split(data, "", are_labels=True)[0]
    except InputError:
        return False
    return first.shape[2] == _GRAY and first.dtype.kind in "iu"


# --- containers -----------------------------------------------------------------------------------------------------------


def _is_tensor(value: object) -> bool:
    return hasattr(value, "__torch_function__")


def _listed(data: Any) -> Sequence[Any] | None:
    """Return the frames of a list, or None for an array. The pipelines of diffusers wrap that list in a batch."""
    if not isinstance(data, list | tuple):
        return None
    return data[0] if len(data) == 1 and isinstance(data[0], list | tuple) else data


def _unwrapped(data: Any, *, are_labels: bool) -> Any:
    """Return the frames of a PIL image, and the clip of a list that holds one. Anything else stays as it is."""
    if isinstance(data, images.PillowImage):
        return [images.frames_in_memory(data)]
    if not isinstance(data, list | tuple) or len(data) != 1 or not (isinstance(data[0], np.ndarray) or _is_tensor(data[0])):
        return data
    (item,) = data
    shape = tuple(item.shape[1:] if item.ndim == len("BCHW") and len(item) == 1 else item.shape)
    has_colors = not are_labels or str(item.dtype).endswith("uint8") or "float" in str(item.dtype)
    has_planes = _fits("CHW", shape, _CHANNELS_OF_LAYOUT["CHW"] if has_colors else (_GRAY,))
    is_frame = len(shape) < len("HWC") or (len(shape) == len("HWC") and (has_planes or shape[-1] <= _RGBA))
    return data if is_frame else item


def _kept(item: Any) -> Any:
    """Copy a PIL image that an iterator has given. `ImageSequence` gives the same one for every frame."""
    return item.copy() if isinstance(item, images.PillowImage) else item


def _palette(item: Any) -> np.ndarray | None:
    return images.palette_of(item) if isinstance(item, images.PillowImage) and item.mode == "P" else None


def _only_frame(array: np.ndarray, name: str) -> np.ndarray:
    """Return an item of a list as [H,W,C]. It may have the batch axis with which a network returned it."""
    array = array[0] if array.ndim == len("BCHW") and len(array) == 1 else array
    layouts = [layout for layout in _possible_layouts(array) if "T" not in layout]
    if not layouts or array.size == 0:
        raise InputError(f"{name}: expected one frame, such as [3,H,W] or [H,W,3], got {list(array.shape)}; pass clips one by one")
    return _frames_of(array, layouts[0], name)[0]


# --- layouts --------------------------------------------------------------------------------------------------------------


def _is_layout(layout: object) -> bool:
    return isinstance(layout, str) and len(set(layout)) == len(layout) and set("HW") <= set(layout) <= set(_AXES)


def _fits(layout: str, shape: Sequence[int], channels: Sequence[int]) -> bool:
    """Tell whether a layout gives frames one of these numbers of channels, and sides that are too long to be channels."""
    if len(layout) != len(shape):
        return False
    sizes = dict(zip(layout, shape, strict=True))
    return sizes.get("C", _GRAY) in channels and min(sizes["H"], sizes["W"]) > _RGBA


def _possible_layouts(array: np.ndarray) -> list[str]:
    layouts = [layout for layout, channels in _CHANNELS_OF_LAYOUT.items() if _fits(layout, array.shape, channels)]
    if not layouts and array.shape[-1:] == (_RGB,):  # frames of very few pixels
        return [layout for layout in ("HWC", "THWC") if len(layout) == array.ndim]
    return layouts


def _layouts_of_maps(array: np.ndarray, *, is_tensor: bool) -> list[str]:
    """List the layouts that label maps may have. Colors only come first in tensors of uint8 or floats, as torchvision has them."""
    has_color_type = array.dtype == np.uint8 or array.dtype.kind == "f"
    layouts = []
    for layout in _possible_layouts(array):
        num_channels = array.shape[layout.index("C")] if "C" in layout else _GRAY
        if layout == "CHW" and not (is_tensor and num_channels == _RGB):
            continue
        if num_channels == _GRAY or has_color_type or layout.endswith("C"):
            layouts.append(layout)
    if _fits("BTHW", array.shape, (_GRAY,)) and len(array) == 1 < array.shape[1] and array.dtype.kind in "iu":
        layouts.append("BTHW")
    return layouts


def _frames_of(array: np.ndarray, layout: str, name: str) -> list[np.ndarray]:
    """Return views [H,W,C] of the frames of an array."""
    absent = "".join(axis for axis in _AXES if axis not in layout)
    batch = array[(None,) * len(absent)].transpose([(absent + layout).index(axis) for axis in _AXES])
    if len(batch) > 1:
        raise InputError(f"{name}: the shape {list(array.shape)} is a batch of {len(batch)} clips; pass them one by one")
    return list(batch[0])


# --- values ---------------------------------------------------------------------------------------------------------------


def _is_range(value_range: Any) -> bool:
    try:
        black, white = value_range
        return bool(0 < white - black < math.inf)
    except TypeError, ValueError:
        return False


def _to_levels(frame: np.ndarray, value_range: ValueRange) -> np.ndarray:
    if frame.dtype == np.uint8:
        return frame
    black, white = value_range
    return np.rint((frame.astype(np.float32) - black) * (255 / (white - black))).clip(0, 255).astype(np.uint8)


def _in_color(pixels: np.ndarray, *, keep_alpha: bool) -> np.ndarray:
    if pixels.shape[2] == _GRAY:
        return pixels.repeat(_RGB, axis=2)
    if pixels.shape[2] == _RGBA and not keep_alpha:
        pixels = NativeImage(without_opaque_alpha(pixels), SRGB).shown()
    return np.ascontiguousarray(pixels)


def _to_ids(values: np.ndarray, name: str) -> np.ndarray:
    if values.dtype in (np.uint8, np.uint16):
        return values
    if values.dtype.kind == "f" and not np.array_equal(values, np.rint(values)):
        raise InputError(
            f"{name}: ids must be whole numbers; torchvision's ToTensor divides them by 255, and PILToTensor keeps them"
        )
    lowest, highest = float(values.min()), float(values.max())
    if lowest < 0 or highest > np.iinfo(np.uint16).max:
        raise InputError(f"{name}: has ids from {lowest:.0f} to {highest:.0f}; expected 0 to 65535")
    return values.astype(np.uint8 if highest <= np.iinfo(np.uint8).max else np.uint16)
