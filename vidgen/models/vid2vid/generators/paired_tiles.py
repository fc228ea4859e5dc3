"""A frame of an upscaler, computed for one window at a time, so that only frames take memory at the result's size.

Windows are in the pixels of the input. The motion is estimated for the whole frame, and the past is read wherever it leads.
"""

import math
from collections.abc import Callable

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.tiles import Window
from vidgen.models.networks.warps import warp_part
from vidgen.models.vid2vid.generators.paired_network import CELL_PIXELS, PairedNetwork
from vidgen.models.vid2vid.recurrence import Composition, Drawing, FrameInputs, compose

_BICUBIC_REACH = 2

Reader = Callable[[Window], Tensor]
"""Gives images [N,C,h,w] for a window in the pixels of the result."""


class TiledFrame:
    """Gives the same pixels as the network does for the whole frame, up to rounding.

    Args:
        multiple: of the sizes that the U-Net takes.
    """

    def __init__(self, network: PairedNetwork, inputs: FrameInputs, multiple: int) -> None:
        self.inputs, self._network, self._multiple = inputs, network, multiple
        self._image, self._scale = inputs.now["frames"], network.upscale
        height, width = self._image.shape[-2:]
        self._size, self._result_size = (height, width), (self._scale * height, self._scale * width)
        if inputs.past:
            self._before = inputs.before[-1]["frames"]
            flow = network.flow.coarse(self._for_flow(self._image), self._for_flow(self._before), network.color, self._result_size)
            self._flow_rows = F.interpolate(flow, (flow.shape[2], self._result_size[1]), mode="bilinear")

    def around(self, window: Window, margin: int) -> Window:
        """Return a window that is larger by at least a margin, and whose cells lie where they do in the whole frame."""
        return window.grown(margin, self._size, CELL_PIXELS)

    def composed(self, window: Window, previous: Reader) -> Composition:
        """Draw a window, and blend it with the previous frame."""
        if not self.inputs.past:
            return compose(Drawing(self._drawn(window)))
        outer = self.around(window, self._network.gate_reach)
        inner, large = window.within(outer).times(self._scale), outer.times(self._scale)
        drawn, flow = self._drawn(outer), self._flow(large)
        box, into_box = self._reached(large, flow)
        image_before, frame_before = (warp_part(past, into_box) for past in (self._enlarged(self._before, box), previous(box)))
        warped, kept = self._network.keep(self._enlarged(self._image, large), drawn, image_before, frame_before)
        mask = 1 - kept * self._in_frame(large, flow)
        drawn, flow, mask, warped = map(inner.of, (drawn, flow, mask, warped))
        return compose(Drawing(drawn, flow, mask, warped), raw_only=self.inputs.raw_only)

    def warped(self, window: Window, past: Reader) -> Tensor:
        """Move something of the previous frame into a window."""
        large = window.times(self._scale)
        box, into_box = self._reached(large, self._flow(large))
        return warp_part(past(box), into_box)

    def sparse(self, images: Tensor) -> Tensor:
        """Take one pixel of the result for each of the input."""
        return images[..., :: self._scale, :: self._scale]

    def parts(self, made: Composition, inner: Window) -> dict[str, Tensor]:
        """Return what explains some pixels of a composition, at the input's size."""
        if made.flow is None or made.mask is None or made.warped is None:
            return {}
        named = {"raw": made.raw, "flow": made.flow, "mask": made.mask, "warped": made.warped}
        parts = {name: self.sparse(inner.of(part)) for name, part in named.items()}
        return parts | {"flow": parts["flow"] / self._scale}

    def _drawn(self, window: Window) -> Tensor:
        outer = window.grown(self._network.unet.reach, self._size, self._multiple)
        return window.within(outer).times(self._scale).of(self._network.draw(outer.of(self._image).contiguous())).clamp(-1, 1)

    def _enlarged(self, image: Tensor, box: Window) -> Tensor:
        """Return a window of the result's pixels in an enlarged input."""
        outer = box.times(1 / self._scale).grown(_BICUBIC_REACH + 1, self._size)
        return box.within(outer.times(self._scale)).of(self._network.at_result_size(outer.of(image)))

    def _for_flow(self, image: Tensor) -> Tensor:
        enlarged = map(self._network.at_result_size, image.split(1, dim=1))  # one plane at a time
        return torch.cat([F.interpolate(plane, self._network.flow.size, mode="bilinear") for plane in enlarged], dim=1)

    def _flow(self, large: Window) -> Tensor:
        """Finish the bilinear enlargement of the flow, for a window of the result's pixels."""
        rows = self._flow_rows[..., large.left : large.right]
        centers = torch.arange(large.top, large.bottom, device=rows.device) + 0.5
        places = (centers * (rows.shape[2] / self._result_size[0]) - 0.5).clamp(0, rows.shape[2] - 1)
        above, below = (rows.index_select(2, index.long()) for index in (places.floor(), places.ceil()))
        return torch.lerp(above, below, places.frac()[:, None])

    def _reached(self, large: Window, flow: Tensor) -> tuple[Window, Tensor]:
        """Return the pixels of the previous frame that a flow reads, and the flow as if they began at the window's corner."""
        height, width = self._result_size
        (left, up), (right, down) = (extreme(flow, (0, 2, 3)).nan_to_num().tolist() for extreme in (torch.amin, torch.amax))
        sides = (large.top + up, large.left + left, large.bottom + down, large.right + right)
        within = (min(max(math.floor(side), 0), length) for side, length in zip(sides, (height, width) * 2, strict=True))
        box = Window(*within).grown(_BICUBIC_REACH + 1, self._result_size)
        return box, flow + flow.new_tensor([large.left - box.left, large.top - box.top]).view(2, 1, 1)

    def _in_frame(self, large: Window, flow: Tensor) -> Tensor:
        """`flow.warp.in_frame` for a window."""
        height, width = self._result_size
        x = flow[:, :1] + torch.arange(large.left, large.right, device=flow.device)
        y = flow[:, 1:] + torch.arange(large.top, large.bottom, device=flow.device)[:, None]
        return (x.clamp(-0.5, width - 0.5) == x) & (y.clamp(-0.5, height - 0.5) == y)
