"""Properties of a model that are independent of its backend. Does not import torch."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from vidgen.media.labels import LabelTable
from vidgen.media.working import WorkingSpace
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.system import config
from vidgen.types import Size


@dataclass(frozen=True)
class Facts:
    """Properties of a model without its network.

    Attributes:
        kind: name of the translator.
        condition: how frames become its condition.
        table: meaning of the labels it reads, or None.
        size: (height, width) of the training frames.
        size_multiple: the network's heights and widths are multiples of this.
        num_past_frames: number of earlier frames that each new one depends on; 0 for image translators.
        style_regions: the regions that have one style each, for models with a style encoder.
        num_style_channels: length of the vector that describes a style; 0 without an encoder.
        fixed_size: whether the network only accepts frames of `size`.
        max_size: if it draws at the size of its input, the largest such size; larger inputs are reduced to as many pixels.
        only_size: the size at which its exported graph draws, if that graph accepts no other.
        reads_areas: whether missing instance maps are replaced by the connected areas of each class, and not by zeros.
        keeps_frames: whether it stores real frames of `size`, with which new ones must be aligned.
        reads_surfaces: whether it draws with textures on the surfaces of a street.
        changes_footage: whether its result is its input image with changes, and so keeps that image's size and bit depth.
        working_space: what such a model has learned about the colors of its inputs and results.
        upscale: how many times as wide and high its results are as its inputs.
    """

    kind: str
    condition: ConditionSettings
    table: LabelTable | None
    size: Size
    size_multiple: int
    num_past_frames: int = 0
    style_regions: Literal["instances", "labels"] = "instances"
    num_style_channels: int = 0
    fixed_size: bool = False
    keeps_frames: bool = False
    reads_surfaces: bool = False
    max_size: Size | None = None
    only_size: Size | None = None
    reads_areas: bool = True
    changes_footage: bool = False
    working_space: WorkingSpace = field(default_factory=WorkingSpace)
    upscale: int = 1

    def result_size(self, size: Size) -> Size:
        """Return the (height, width) of the frames that it makes of inputs of this size."""
        return self.upscale * size[0], self.upscale * size[1]

    @property
    def graph_size(self) -> Size | None:
        """The one size that its exported graph has, or None if the graph takes any."""
        return self.only_size or (self.size if self.fixed_size else None)

    def to_dict(self) -> dict[str, Any]:
        """JSON values."""
        return {
            **vars(self),
            "condition": self.condition.model_dump(mode="json"),
            "table": None if self.table is None else self.table.to_dict(),
            "size": list(self.size),
            "working_space": self.working_space.to_dict(),
        }

    @classmethod
    def from_dict(cls, values: Mapping[str, Any], where: str) -> Facts:
        """The inverse of `to_dict`.

        Raises:
            ConfigError: the condition is not valid.
            KeyError, TypeError, ValueError: something else is missing or of another type.
        """
        read = {
            **values,
            "condition": config.from_data(values["condition"], ConditionSettings, where),
            "table": None if values["table"] is None else LabelTable.from_dict(values["table"]),
            "size": _size_of(values["size"]),
            "working_space": WorkingSpace.from_dict(values.get("working_space", {})),
            **{name: _size_of(values[name]) for name in ("max_size", "only_size") if values.get(name) is not None},
        }
        return cls(**read)


def _size_of(sides: Any) -> Size:
    height, width = sides
    return int(height), int(width)
