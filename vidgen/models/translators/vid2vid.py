"""vid2vid: each frame from a window of the condition and the frames generated before it.

This file registers the translator, whose code is in `vidgen.models.vid2vid`.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018.
"""

from vidgen.models.networks import discriminators
from vidgen.models.vid2vid.generators import published
from vidgen.models.vid2vid.kinds import build, stages
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.settings import (
    Config,
    Discriminators,
    LossWeights,
    PastCorruption,
    Region,
    Schedule,
    inputs,
    pretrained,
)

__all__ = [
    "RENAMES",
    "Config",
    "Discriminators",
    "LossWeights",
    "PastCorruption",
    "Region",
    "Schedule",
    "Vid2Vid",
    "build",
    "inputs",
    "pretrained",
    "stages",
]

RENAMES = {"generator": published.rename_original, "discriminator": discriminators.rename_original}
"""Renaming rules for the published files: `G{s}` are generators, `D` and `D_T{s}` discriminators."""
