"""Configuration of SinGAN for one clip. Does not import torch."""

from typing import Annotated, Literal

from pydantic import Field

from vidgen.models.translators.settings import Count, Weight
from vidgen.models.translators.settings.clip_cascade import SingleClipConfig, inputs, pretrained

__all__ = ["Config", "inputs", "pretrained"]


class Config(SingleClipConfig):
    """SinGAN with convolutions in time, trained on one clip."""

    kind: Literal["clip_singan"] = "clip_singan"
    channels: Count = 24
    steps_per_scale: Count = 2000
    learning_rate: Annotated[float, Field(gt=0)] = 2e-3
    """It falls to zero during each scale."""
    num_crops: Count = 1
    """Crops per step; they are taken mostly where the clip moves."""
    penalty_weight: Weight = 0.1
    reconstruction_weight: Weight = 1.0
    """Lower than for images, since the error is relative to how much the clip changes."""
