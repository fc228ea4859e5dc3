"""Operations on the planes of tensors [N,C,H,W] that OpenCV does several times as fast as torch, with the same result."""

import cv2
import numpy as np
from torch import Tensor

MAX_SIDE = 32_766
"""Of an image that `warped` takes."""
_INTERPOLATIONS = {"nearest": cv2.INTER_NEAREST, "bilinear": cv2.INTER_LINEAR, "bicubic": cv2.INTER_CUBIC}


def warped(image: Tensor, flow: Tensor, mode: str) -> Tensor:
    """Sample an image along a flow [N,2,h,w] that begins at its corner, as `flow.warp.sample` does in that mode."""
    result, (height, width) = image.new_empty(*image.shape[:2], *flow.shape[2:]), image.shape[2:]
    margin = 2 if mode == "bicubic" else 0
    for planes, (across, down), targets in zip(_rows(image), _rows(flow), result.numpy(), strict=True):
        x = _within(across + np.arange(flow.shape[3], dtype=np.float32), width, margin)
        y = _within(down + np.arange(flow.shape[2], dtype=np.float32)[:, None], height, margin)
        for plane, target in zip(planes, targets, strict=True):
            cv2.remap(plane, x, y, _INTERPOLATIONS[mode], dst=target, borderMode=cv2.BORDER_REPLICATE)
    return result


def enlarged(planes: Tensor, factor: int, mode: str = "bilinear") -> Tensor:
    """Enlarge as `F.interpolate` does in that mode."""
    count, num_channels, height, width = planes.shape
    result = planes.new_empty(count, num_channels, factor * height, factor * width)
    for plane, target in zip(_array(planes.flatten(0, 1)), result.flatten(0, 1).numpy(), strict=True):
        cv2.resize(plane, (factor * width, factor * height), dst=target, interpolation=_INTERPOLATIONS[mode])
    return result


def clamped_to_neighbors(planes: Tensor, limits: Tensor) -> Tensor:
    """Clamp each value to the range of the 3x3 `limits` around it."""
    result, square = planes.new_empty(planes.shape), np.ones((3, 3), np.uint8)
    for plane, limit, target in zip(*(_array(each.flatten(0, 1)) for each in (planes, limits, result)), strict=True):
        np.maximum(plane, cv2.erode(limit, square, dst=target), out=target)
        np.minimum(target, cv2.dilate(limit, square), out=target)
    return result


def _array(tensor: Tensor) -> np.ndarray:
    return tensor.detach().contiguous().numpy()


def _rows(tensor: Tensor) -> np.ndarray:
    """OpenCV takes a crop without a copy, if its rows are contiguous."""
    return tensor.detach().numpy() if tensor.stride(-1) == 1 else _array(tensor)


def _within(places: np.ndarray, length: int, margin: int) -> np.ndarray:
    """Keep coordinates at most `margin` outside of a side, in place. NaN becomes its middle, as in `flow.warp.bounded`."""
    cv2.patchNaNs(places, (length - 1) / 2)
    return np.clip(places, -margin, length - 1 + margin, out=places)
