"""Registers the declarations of vid2vid, which are in `vidgen.models.vid2vid.settings`. Does not import torch."""

from vidgen.models.vid2vid.settings import Config, inputs, pretrained

__all__ = ["Config", "inputs", "pretrained"]
