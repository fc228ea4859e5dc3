"""The settings of the compact generator, and the shape that it shares with the layered one."""

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal, Self

from pydantic import Field, model_validator

from vidgen.models.translators.settings import Count, Material
from vidgen.models.vid2vid.settings.windows import (
    ForegroundLabels,
    NumFootageFrames,
    NumLevels,
    NumReferences,
    Share,
    Width,
    WindowSettings,
)

SIZES = {
    "small": {"width": 0.35, "lean": True},
    "medium": {"width": 0.8, "lean": True},
    "large": {"width": 0.8, "lean": False},
}


class CompactShape(WindowSettings):
    """Wide layers at a quarter of the size and below, modulated by the labels."""

    kind: str
    size: Annotated[Literal["small", "medium", "large"] | None, Field(exclude=True)] = None
    """Stands for width and lean, unless they are set too; runs store those. Without a kind, it chooses the compact generator."""
    num_levels: NumLevels = 4
    width: Width = 1.0
    lean: bool = False
    """Fewer layers at the fine levels, and none at full size. Frames take about half the time."""
    num_footage_frames: NumFootageFrames = 0

    @model_validator(mode="after")
    def _expand_size(self) -> Self:
        if self.size is not None:
            values = {key: value for key, value in SIZES[self.size].items() if key not in self.model_fields_set}
            if self.model_fields_set >= type(self).model_fields.keys():
                raise ValueError(
                    "size: has no effect in a complete configuration, such as that of a run; "
                    "change generator.width and generator.lean instead"
                )
            vars(self).update(values, size=None)
            self.model_fields_set.update(values)
        return self

    def recipes(self) -> Mapping[Material, str]:
        return {"labeled_clips": "vid2vid/one_clip_lean"} if self.lean else {}


class CompactSettings(CompactShape):
    """Draws more detail than the paper's generator in the same time on a CPU. Rules decide how much of its past it keeps."""

    num_scales: ClassVar[int] = 1

    kind: Literal["compact"] = "compact"
    flow: Literal["learned", "none"] = "learned"
    """"none" generates every frame without warping the previous one."""
    foreground_labels: ForegroundLabels = ()
    max_generated: Share = 0.25
    """Largest newly generated share of a pixel if the labels, moved along the flow, agree. With lean, it is the exact share."""
    anchor_frames: Count = 1
    """Number of frames whose known surfaces are warped from one earlier frame, along composed flows. 1 warps every frame from
    the previous one, which is best if the labels describe every detail. 8 keeps the texture of photographs from stretching into
    streaks along the motion."""
    anchor_forgets: bool = False
    """With anchor_frames above 1: what past_tolerance has replaced is not warped from the earlier frame again, so that its
    outline does not come back."""
    past_tolerance: Annotated[float, Field(gt=0, le=2)] | None = None
    """Difference in color, of -1..1, between the warped and the generated frame above which max_generated no longer applies. It
    repairs smears in long clips. By default, and with the camera's flow, only the labels decide."""
    past_enlargement: Annotated[float, Field(gt=1, le=4)] | None = None
    """Maximum magnification of warped texture, for instance when the camera approaches, before it is generated again. By default,
    and with the camera's flow, there is no limit."""
    moving_noise: bool = False
    """With anchor_frames above 1: the noise follows the flow, so that new texture travels with its surface."""
    num_references: NumReferences = 0
