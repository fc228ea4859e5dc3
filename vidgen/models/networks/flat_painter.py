"""Coloring as an illustrator does it: flat color up to the lines, and the lines on top.

A network that has to reproduce a photo from its lines turns every line into a ridge of light and shade. Here it only chooses
colors.
They spread within the areas that the lines enclose.

Source: averages along rows and columns with distances that grow at edges: Gastal and Oliveira, "Domain Transform for Edge-Aware
Image and Video Processing", SIGGRAPH 2011.
"""

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.light import LightUNet

_STEPS = (12, 8, 5, 3, 2, 1)
"""Distances in pixels over which color spreads, one after the other."""
_BARRIER = 6.0
"""Color passes one pixel of black ink with weight exp(-this)."""
_OPACITY = 0.7


class FlatPainter(nn.Module):
    """Colors a drawing by a style hint; arguments as for `LightUNet`."""

    def __init__(self, in_channels: int, hint_channels: int, *, width: float = 1.0, num_levels: int = 5) -> None:
        super().__init__()
        self.network = LightUNet(in_channels, hint_channels, width=width, num_levels=num_levels)

    def forward(self, drawing: Tensor, hint: Tensor) -> Tensor:
        """[N,in_channels,H,W] in -1..1 with the lines last, and hints [N,hint_channels] -> [N,3,H,W] in -1..1."""
        return painted(self.draw(drawing, hint), drawing)

    def draw(self, drawing: Tensor, hint: Tensor) -> Tensor:
        """The colors alone, for training: outlines of photos have gaps, through which they would leak."""
        return self.network(0.5 - drawing, hint)


def painted(colors: Tensor, drawing: Tensor) -> Tensor:
    """Colors [N,3,H,W], evened out between the lines of a drawing [N,C,H,W], under these lines; all in -1..1."""
    ink = (1 - drawing[:, -1:].float()) / 2
    colors = colors.float().contiguous()
    for step in _STEPS:
        colors = _spread(_spread(colors, ink, step, -1), ink, step, -2)
    return (colors + 1) * (1 - _OPACITY * ink) - 1


def _spread(colors: Tensor, ink: Tensor, step: int, dim: int) -> Tensor:
    """Average each pixel with the two that are `step` away along `dim`, as far as there is no ink up to them."""

    def neighbors(values: Tensor) -> tuple[Tensor, Tensor]:
        padded = F.pad(values, (step, step, 0, 0) if dim == -1 else (0, 0, step, step), mode="replicate")
        return padded.narrow(dim, 0, values.shape[dim]), padded.narrow(dim, 2 * step, values.shape[dim])

    through = ink.cumsum(dim)
    until = through - ink
    back, ahead = torch.exp(_BARRIER * (neighbors(until)[0] - until)), torch.exp(_BARRIER * (through - neighbors(through)[1]))
    before, after = neighbors(colors)
    return (colors + back * before + ahead * after) / (1 + back + ahead)
