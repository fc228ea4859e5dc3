"""A compact generator: wide layers at a quarter of the size and below, modulated by the labels at every scale.

The published generators spend most of their arithmetic on narrow layers at full size, which is slow on CPUs, and their
normalization erases flat labels. Here, the condition modulates every normalized layer, pixels of the past are read by
space-to-depth, and only two convolutions run at full size. Without batch statistics and state, inference and training are the same.

On a wide surface with one label, a convolutional network can only derive texture from the grid of its own upsampling, which becomes
visible. So the finer levels also see noise.

Source: Park et al., "Semantic Image Synthesis with Spatially-Adaptive Normalization", CVPR 2019.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.compact_embedding import Embedding, LabelWindow
from vidgen.models.networks.compact_layers import SLOPE, Decoder, Hint, LeanTail, Sum, Tail, coordinates
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.layers import beside
from vidgen.models.networks.tiled_noise import NOISE_SIDE, NoiseShift, tiled_noise

ADAM_BETAS = (0.5, 0.99)
"""Adam's betas for this generator; the published networks use 0.999."""
EMBEDDING_CHANNELS = 16

_INITIAL_DEVIATION = 0.02
_NOISE_CHANNELS = 2
_PAST_CHANNELS = 4
"""The warped past, and how far it can be relied on."""

Noise = Callable[[int, Tensor], Tensor]
"""Returns the noise of a level, with the size and the type of a tensor."""


class Decoded(NamedTuple):
    """What the tails draw, [N,3,H,W] each: an image, fine detail to add to the past, and the image of the foreground."""

    image: Tensor
    repair: Tensor | None
    foreground: Tensor | None


def default_widths(num_levels: int, width: float = 1.0) -> tuple[int, ...]:
    """Channels at full size, 1/2, ..., 1/2^num_levels: 32, 64, 128, 192, 256 for four levels; finer levels have 24 and 32.

    Args:
        width: factor on all of them; they stay multiples of 8.
    """
    coarse = (64, 128, 192, 256)
    fine = (24, *[32] * (num_levels - 4)) if num_levels > 4 else (32,)
    return tuple(max(8, round(channels * width / 8) * 8) for channels in (*fine, *coarse[-num_levels:]))


def default_blocks(num_levels: int, *, lean: bool = False) -> tuple[int, ...]:
    """Residual blocks at full size, 1/2, ..., 1/2^num_levels."""
    coarse = (0, 1, 2, 1) if lean else (1, 2, 2, 1)
    return (0,) * (num_levels - 3) + coarse if num_levels > 4 else (0, *coarse[-num_levels:])


def per_class_parameters(module: nn.Module) -> frozenset[str]:
    """Names of the parameters in `module` whose second axis begins with one entry per class."""
    return frozenset(f"{name}.weight" for name, part in module.named_modules() if isinstance(part, Embedding) and part.num_labels)


class CompactLayers(nn.Module):
    """The layers that all compact generators have. A subclass adds its own, and calls `embed`, `modulate` and `decode` in turn.

    Args:
        num_labels: classes of the label maps; 0 for none.
        num_extras: further channels per condition frame: images, edges, styles.
        widths, num_blocks: per level, full size first; see `default_widths` and `default_blocks`.
        num_condition_frames: condition frames per window, the present one last.
        lean: run no convolution at full size.
        hint_channels: those of an image that the encoder `hint` reads; 0 for no encoder.
        has_past: whether the tails see the warped past.
        foreground_divisor: how much narrower the tail of the foreground is than the other one; None for no such tail.
    """

    noise: Tensor

    def __init__(
        self,
        num_labels: int,
        num_extras: int,
        widths: Sequence[int],
        num_blocks: Sequence[int],
        *,
        num_condition_frames: int = 1,
        embedding_channels: int = EMBEDDING_CHANNELS,
        modulation_channels: int = 64,
        lean: bool = False,
        hint_channels: int = 0,
        has_past: bool = False,
        foreground_divisor: int | None = None,
    ) -> None:
        super().__init__()
        if len(widths) != len(num_blocks) or len(widths) < 3:
            raise ValueError(
                f"widths and num_blocks need one entry per level and at least 3, got {len(widths)} and {len(num_blocks)}"
            )
        self.lean = lean
        self.num_levels = coarsest = len(widths) - 1
        self.branch_level = branch = max(1, coarsest - 2)
        self.size_multiple = int(2**coarsest)

        self.embedding = Embedding(num_labels, num_extras, embedding_channels, num_condition_frames)
        self.condition_layers = nn.ModuleList()
        for level in range(1, coarsest + 1):
            channels = embedding_channels + (2 if self._has_positions(level) else _NOISE_CHANNELS)
            is_read = not lean or num_blocks[level] or level == coarsest
            self.condition_layers.append(nn.Conv2d(channels, modulation_channels, 3, padding=1) if is_read else nn.Identity())

        self.hint = Hint(hint_channels, branch, coarsest, 0 if lean else widths[1]) if hint_channels else None
        seen_channels = modulation_channels + (0 if self.hint is None else self.hint.channels[-1])
        self.start = nn.Conv2d(seen_channels, widths[coarsest], 3, padding=1)
        self.trunk = Decoder(widths, num_blocks, coarsest, branch, modulation_channels)
        if self.hint is not None:
            self.hint_to_trunk = nn.Conv2d(self.hint.channels[0], widths[branch], 1)

        tail = LeanTail if lean else Tail
        pixel_channels = embedding_channels + _NOISE_CHANNELS + (_PAST_CHANNELS if has_past else 0)
        self.tail = tail(widths, num_blocks, branch, modulation_channels, pixel_channels)
        self.foreground_tail = None
        if foreground_divisor is not None:
            narrow = [width if level >= branch else width // foreground_divisor for level, width in enumerate(widths)]
            self.foreground_tail = tail(narrow, num_blocks, branch, modulation_channels, pixel_channels)

        tiles = torch.randn(len(widths), _NOISE_CHANNELS, NOISE_SIDE, NOISE_SIDE, generator=torch.Generator().manual_seed(0))
        self.register_buffer("noise", tiles, persistent=False)

    def _has_positions(self, level: int) -> bool:
        """Tell whether a level sees coordinates, for the layout, or noise. Finer coordinates would nail texture to the screen."""
        return level >= self.num_levels - 1

    def fixed_noise(self, shift: NoiseShift) -> Noise:
        """Return the noise that stays where it is on the screen."""
        return lambda level, like: tiled_noise(self.noise[level], like, shift)

    def embed(self, condition: Tensor | LabelWindow) -> Tensor:
        """Embed the last frame of a window."""
        return self.embedding.present(condition)

    def modulate(self, present: Tensor, noise: Noise, place: Tensor | None = None) -> list[Tensor]:
        """Compute the features of the condition at 1/2, 1/4, ... of the size, [N,modulation_channels,h,w] each."""
        modulations = []
        coarse = present
        for level, layer in enumerate(self.condition_layers, start=1):
            coarse = F.avg_pool2d(coarse, 2)
            if isinstance(layer, nn.Identity):  # a level without blocks
                modulations.append(coarse)
                continue
            extra = coordinates(coarse, place) if self._has_positions(level) else noise(level, coarse)
            modulations.append(convolved(layer, beside(coarse, extra), slope=0))
        return modulations

    def decode(
        self, present: Tensor, modulations: list[Tensor], hints: list[Tensor], noise: Noise, past: Tensor | None = None
    ) -> Decoded:
        """Draw from the coarsest level up to the pixels.

        Args:
            hints: the levels of the encoder `hint`; empty without one.
            past: [N,4,H,W], the warped past where it can be relied on, and how far it can.
        """
        seen = beside(modulations[-1], hints[-1]) if hints else modulations[-1]
        features = self.trunk(Sum(self.start(seen)), modulations)
        if hints:
            features = features.plus(self.hint_to_trunk, hints[1])
        if self.foreground_tail is not None:  # both tails read them
            features = Sum(features.total())

        fine_noise = noise(0, present)
        pixels = (present, fine_noise) if past is None else (present, fine_noise, past)
        image, repair = self.tail(features, modulations, pixels, hints[0] if hints else None)
        if self.foreground_tail is None:
            return Decoded(image, repair, None)
        return Decoded(image, repair, self.foreground_tail(features, modulations, pixels, None)[0])

    def initialize(self) -> None:
        """Give all layers so far variance-preserving weights, but small ones where they start as nearly no change."""
        for name, module in self.named_modules():
            if not isinstance(module, nn.Conv2d):
                continue
            nn.init.kaiming_normal_(module.weight, a=SLOPE)
            if module.bias is not None:
                nn.init.zeros_(module.bias)
            if name.endswith((".modulation", "tail.head")):
                nn.init.normal_(module.weight, 0.0, _INITIAL_DEVIATION)
            elif name == "flow_branch.head":
                nn.init.normal_(module.weight, 0.0, _INITIAL_DEVIATION / 2)
            elif name == "embedding":
                nn.init.normal_(module.weight, 0.0, 1.0)
            elif name.endswith(".second.conv"):
                nn.init.kaiming_normal_(module.weight, a=SLOPE)
                with torch.no_grad():
                    module.weight.mul_(0.5)
        for tail in self.modules():
            if isinstance(tail, LeanTail):  # four pixels that start differently would show as a grid
                tail.head.weight.data = tail.head.weight.data[::4].repeat_interleave(4, dim=0)


class CompactGenerator(CompactLayers):
    """Draws single images.

    Args:
        num_drawing_channels: how many of the first extras are a drawing, which an encoder reads. Labels describe every pixel, but a
            line describes the surfaces next to it, which takes a wide view.
        layers: further arguments of `CompactLayers`.
    """

    def __init__(
        self,
        num_labels: int,
        num_extras: int = 0,
        *,
        widths: Sequence[int] = (32, 64, 128, 192, 256),
        num_blocks: Sequence[int] = (0, 1, 2, 2, 1),
        num_drawing_channels: int = 0,
        **layers: Any,
    ) -> None:
        if num_drawing_channels > num_extras:
            raise ValueError("num_drawing_channels: must be at most num_extras")
        super().__init__(num_labels, num_extras, widths, num_blocks, hint_channels=num_drawing_channels, **layers)
        self.num_drawing_channels = num_drawing_channels
        self.initialize()

    def forward(self, condition: Tensor | LabelWindow, *, noise_shift: NoiseShift = (0, 0)) -> Tensor:
        """Draw images [N,3,H,W] in -1..1.

        Args:
            condition: [N,num_labels+num_extras,H,W], one-hot labels before the extras; or the same with label ids.
            noise_shift: training draws it anew for every image, so that surfaces take their irregularity from the noise.
        """
        present, noise = self.embed(condition), self.fixed_noise(noise_shift)
        modulations = self.modulate(present, noise)
        hints = [] if self.hint is None else self.hint(self.embedding.present_extras(condition)[:, : self.num_drawing_channels])
        return self.decode(present, modulations, hints, noise).image
