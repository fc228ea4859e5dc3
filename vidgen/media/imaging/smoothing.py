"""Temporal smoothing for models that generate every frame independently: each frame is blended with the warped previous one."""

import numpy as np
import torch
from torch import Tensor
from torch.nn import functional as F

from flow.consistency import REFERENCE_HEIGHT
from flow.engines import create_engine
from flow.warp import forward_backward_occlusion, resize_flow, warp
from vidgen.media.imaging.pixels import to_pixels, to_tensor

MOTION_HEIGHT = 288
"""Motion is estimated at no more than this height: flicker affects large areas, and time grows with the number of pixels."""

_SAME_COLOR = 0.1


class TemporalSmoother:
    """Blends each generated frame with the previous result, warped along the motion of the source frames.

    Motion comes from the source (frames, or label maps in color), never from the flickering result. The new frame stays unchanged
    wherever the source cannot be tracked from its previous frame: it is occluded, enters the image, or looks different. Source:
    the forward-backward test of Sundaram et al., ECCV 2010; see `flow.warp.forward_backward_occlusion`.

    Args:
        weight: 0..1, share of the previous result where the source can be tracked.
        engine: a name for `flow.engines.create_engine`.
    """

    def __init__(self, weight: float, engine: str = "dis") -> None:
        self.weight = weight
        self._estimate = create_engine(engine)
        self.last: tuple[Tensor, Tensor] | None = None

    def __call__(self, generated: np.ndarray, source: np.ndarray) -> np.ndarray:
        """The next frame of the smoothed video.

        Args:
            generated: [H,W,3], the output of the model. The result has its type: uint8, or float32 on the same scale.
            source: uint8 [H,W,3], the frame it was generated from.
        """
        result, current = to_tensor(generated)[None], _reduced(to_tensor(source)[None])
        if self.last is not None:
            last_result, previous = self.last
            flow, visible = self._motion(current, previous)
            size = (generated.shape[0], generated.shape[1])
            share = self.weight * F.interpolate(visible, size=size, mode="bilinear", align_corners=False)
            result = torch.lerp(result, warp(last_result, resize_flow(flow, size)), share)
        self.last = result, current
        if generated.dtype == np.uint8:
            return to_pixels(result[0])
        return ((result[0] + 1) * (255 / 2)).permute(1, 2, 0).contiguous().numpy()

    def _motion(self, current: Tensor, previous: Tensor) -> tuple[Tensor, Tensor]:
        """Flow of `current` into `previous` [1,2,h,w], and a mask of the pixels that can be tracked, 0 or 1, [1,1,h,w]."""
        flow, backward = self._estimate(current, previous), self._estimate(previous, current)
        occluded = forward_backward_occlusion(flow, backward, reference_height=REFERENCE_HEIGHT)
        same = (warp(previous, flow) - current).abs().mean(1, keepdim=True) < _SAME_COLOR
        return flow, (same & ~occluded).float()


def _reduced(image: Tensor) -> Tensor:
    height, width = image.shape[-2:]
    if height <= MOTION_HEIGHT:
        return image
    size = (MOTION_HEIGHT, round(width * MOTION_HEIGHT / height))
    return F.interpolate(image, size=size, mode="bilinear", align_corners=False, antialias=True)
