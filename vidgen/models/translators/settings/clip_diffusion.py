"""Configuration of the diffusion pyramid for one clip. Does not import torch."""

from typing import Annotated, Literal

from pydantic import Field

from vidgen.models.translators.settings import Weight
from vidgen.models.translators.settings.clip_cascade import SingleClipConfig, inputs, pretrained

__all__ = ["Config", "inputs", "pretrained"]


class Config(SingleClipConfig):
    """A pyramid of denoisers in space and time, trained on one clip."""

    kind: Literal["clip_diffusion"] = "clip_diffusion"
    num_sampling_steps: Annotated[int, Field(ge=1, le=32)] = 8
    """Denoising steps per scale."""
    condition_noise: Weight = 0.02
    """Noise on a scale's inputs in training, so that it tolerates the errors of the coarser scales, and other scenes."""
