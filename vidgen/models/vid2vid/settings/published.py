"""The settings of the paper's generator."""

from typing import Annotated, Literal

from pydantic import Field

from vidgen.models.networks.choices import NormKind, Upsampling
from vidgen.models.translators.settings import Count
from vidgen.models.vid2vid.settings.windows import ForegroundLabels, NumFootageFrames, NumReferences, Share, WindowSettings


class PublishedSettings(WindowSettings):
    """The networks of the paper, at one or more scales."""

    kind: Literal["published"] = "published"
    base_channels: Count = 128
    """Width after the first convolution at the coarsest scale; finer scales halve it."""
    num_downsamplings: Annotated[int, Field(ge=1, le=6)] = 3
    num_blocks: Count = 9
    """Residual blocks from encoder to head at the coarsest scale."""
    num_local_blocks: Count = 3
    """Residual blocks at each finer scale."""
    num_scales: Annotated[int, Field(ge=1, le=4)] = 1
    """Spatial scales, each twice as fine as the one before."""
    norm: NormKind = "batch"
    upsampling: Upsampling = "transposed"
    flow: Literal["learned", "none"] = "learned"
    """"none" generates every frame without warping the previous one."""
    foreground_labels: ForegroundLabels = ()
    max_generated: Share = 0.25
    """With the camera's flow: largest newly generated share of a pixel if the labels, moved along the flow, agree."""
    num_references: NumReferences = 0
    num_footage_frames: NumFootageFrames = 0
