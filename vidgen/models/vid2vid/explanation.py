"""Pictures of the parts from which a sequential generator has made a frame."""

import torch
from torch import Tensor

from flow.files import flow_to_picture
from flow.pixels import normalize
from vidgen.types import Output

_FULL_COLOR_SPEED = 1 / 50
"""Widths per frame. With a fixed scale, the colors of the flow do not flicker."""


def explain_frame(output: Output, canvas: Tensor | None = None, foreground_mask: Tensor | None = None) -> dict[str, Tensor]:
    """Return the parts of an output's last frame, [B,3,H,W] in -1..1 each. One that the model lacks is black."""
    frame = output.frames[:, -1].float()
    drawn = frame if output.raw is None else output.raw[:, -1].float()
    black = torch.full_like(frame, -1.0)
    previous = None if output.previous is None else output.previous[:, -1]
    source = {"previous frame": previous} if canvas is None else {"canvas": canvas}
    parts = {
        **source,
        "flow": None if output.flow is None else flow_colors(output.flow[:, -1]),
        "warped past": None if output.warped is None else output.warped[:, -1],
        "occlusion mask": None if output.mask is None else (2 * output.mask[:, -1] - 1).expand_as(frame),
        "foreground": None if foreground_mask is None else torch.lerp(black, drawn, foreground_mask),
        "background": drawn if foreground_mask is None else torch.lerp(drawn, black, foreground_mask),
        "frame": frame,
    }
    return dict((f"no {name}", black) if image is None else (name, image.float()) for name, image in parts.items())


def flow_colors(flow: Tensor) -> Tensor:
    """Show a flow [B,2,H,W] as an image in -1..1, whose hue is the direction."""
    return normalize(flow_to_picture(flow.cpu().nan_to_num(0, 0, 0), max_flow=_FULL_COLOR_SPEED * flow.shape[-1]))
