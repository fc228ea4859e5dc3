"""Configuration of SinGAN. Does not import torch."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal

from pydantic import Field

from vidgen.errors import InputError
from vidgen.models.networks.choices import LevelNorm
from vidgen.models.translators.settings import Count
from vidgen.models.translators.settings.cascade import SingleImageConfig, inputs, pretrained

if TYPE_CHECKING:
    from vidgen.models.networks.single_image import Pyramid

__all__ = ["Config", "inputs", "pretrained"]


class Config(SingleImageConfig):
    """SinGAN; the defaults are the published ones."""

    kind: Literal["singan"] = "singan"
    scale_factor: Annotated[float, Field(gt=0.3, lt=0.95)] = 0.75
    """Ratio between the sizes of adjacent scales; adjusted so that the coarsest has min_size."""
    count_scales: Literal["ceil", "floor"] = "ceil"
    """Rounding of the number of scales; floor for super-resolution."""
    sizes: tuple[tuple[Count, Count], ...] | None = None
    """Heights and widths of all scales, coarsest first, overriding the above; for imported weights."""
    base_channels: Count = 32
    """Width at the coarsest scale; it doubles every 4 scales."""
    max_channels: Count = 128
    """Maximum width of a scale."""
    num_layers: Annotated[int, Field(ge=3, le=9)] = 5
    generator_norm: LevelNorm = "batch"
    discriminator_norm: LevelNorm = "batch"
    num_generator_steps: Count = 3
    crop_size: Annotated[int, Field(ge=32)] | None = None
    """Train larger scales on random squares of this side; whole images by default."""
    num_kept_cascades: Annotated[int, Field(ge=0)] = 0
    """Number of stored results of the coarser scales to draw from; 0 generates a new one for every update."""
    legacy_quantize: bool = False
    """Round images between scales to 8 bits, like the published code; only for its weights."""
    paint_scale: Annotated[int, Field(ge=1)] | None = None
    """Retrain only this scale on images reduced to a few colors (paint-to-image); starts from a trained model."""
    num_paint_colors: Annotated[int, Field(ge=2, le=64)] = 5
    """Number of colors for paint-to-image."""

    @property
    def pyramid(self) -> Pyramid:
        from vidgen.models.networks.single_image import plan_pyramid, pyramid_of  # needs torch

        size = self.known_size
        if self.sizes is not None:
            return pyramid_of(self.sizes)
        try:
            return plan_pyramid(
                size,
                min_size=self.min_size,
                max_size=self.max_size,
                scale_factor=self.scale_factor,
                count=self.count_scales,
            )
        except ValueError as error:
            raise InputError(str(error)) from None

    def width(self, level: int) -> int:
        return min(self.base_channels * 2 ** (level // 4), self.max_channels)

    def check_scales(self) -> None:
        super().check_scales()
        levels = self.pyramid.num_levels
        if self.paint_scale is not None and self.paint_scale >= levels:
            raise ValueError(f"paint_scale: {self.paint_scale} is not one of the scales 0 to {levels - 1}")
