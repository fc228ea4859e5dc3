"""The settings with which papers measure, and how vidgen still differs from each. Does not import torch.

Under every protocol, frames keep their size, and neither cuts nor blank frames are left out.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from vidgen.errors import ConfigError, InputError

if TYPE_CHECKING:
    from torch import Tensor

    from vidgen.evaluation.metrics.temporal import Columns

ProtocolName = Literal["full-size", "lai", "tecogan", "vbench", "vid2vid"]

_CROP_MULTIPLE, _MIN_CROPPED_PIXELS = 32, 16
"""TecoGAN crops each side to a multiple of the first, by at least the second."""


@dataclass(frozen=True)
class Protocol:
    """How a paper measures.

    Attributes:
        reference: the argument of `evaluate` that the video is compared with, if any.
        differences: what is not as in the paper; {flow} stands for the engine.
        flow: the engine that the paper prescribes, if vidgen has it.
        num_dropped_frames: left out at each end of the video.
        crops: whether only the middle of each frame counts; see `crop`.
        crops_larger_output: whether an output that is larger than the target is cut to its size, from the top left corner.
        lpips_network: the backbone that the paper uses, if any.
        optional: the `metrics` that are only measured if the file of their network is given, with the paper's names for them.
        pooled: the `metrics` whose mean over a data set counts each frame once. For the others, it counts each video once.
    """

    name: ProtocolName
    description: str
    metrics: tuple[str, ...]
    reference: Literal["source", "target", "reference_set"] | None
    differences: tuple[str, ...]
    flow: str | None = None
    num_dropped_frames: int = 0
    crops: bool = False
    crops_larger_output: bool = False
    lpips_network: str | None = None
    optional: Mapping[str, str] = field(default_factory=dict, hash=False)
    pooled: tuple[str, ...] = ()

    def crop(self, images: Tensor) -> Tensor:
        """Return the part of images [N,C,H,W] that counts.

        Raises:
            InputError: nothing would be left.
        """
        if not self.crops:
            return images
        for axis in (-2, -1):
            side = images.shape[axis]
            kept = (side - _MIN_CROPPED_PIXELS) // _CROP_MULTIPLE * _CROP_MULTIPLE
            if kept <= 0:
                raise InputError(f"`protocol` {self.name}: needs at least {_CROP_MULTIPLE + _MIN_CROPPED_PIXELS} pixels a side")
            images = images.narrow(axis, (side - kept) // 2, kept)
        return images

    def without_ends(self, columns: Columns) -> Columns:
        """Return the per-frame values with NaN for the pairs that have a dropped frame.

        Raises:
            InputError: no pair would be left.
        """
        dropped = self.num_dropped_frames
        if not dropped:
            return columns
        trimmed = {name: columns[name].copy() for name in self.metrics if name in columns}
        for values in trimmed.values():
            if len(values) < 2 * dropped + 2:
                raise InputError(f"`protocol` {self.name}: needs at least {2 * dropped + 2} frames, got {len(values)}")
            values[: dropped + 1] = values[-dropped:] = float("nan")
        return columns | trimmed


PROTOCOLS = (
    Protocol(
        "full-size",
        "PSNR and SSIM (Wang et al. 2004) of RGB, averaged over frames",
        ("psnr", "ssim"),
        "target",
        (
            "The paper has gray images; this SSIM is the mean of R, G and B, as scikit-image gives it with gaussian_weights=True "
            "and use_sample_covariance=False.",
            "A frame that equals the target's is left out of the PSNR, which would be infinite.",
        ),
    ),
    Protocol(
        "lai",
        "the warping error of Lai et al. (2018), along the flow of the input and with their occlusion mask",
        ("warp_error",),
        "source",
        (
            "The flow comes from {flow}, not from FlowNet2, so measure your baselines again.",
            "It is a mean over R, G and B, as in the authors' code; the paper's formula gives three times as much.",
            "Frames are not saved as JPEG first, and a fully occluded frame is left out instead of counting as 0.",
        ),
    ),
    Protocol(
        "tecogan",
        "tOF and tLP of TecoGAN (Chu et al. 2020), without the border and the first and last two frames",
        ("tof_farneback", "tlp"),
        "target",
        (
            "tOF is in pixels; the paper's tables show ten times as much.",
            "Each video has its own mean; to average over all frames of a data set, weight the videos by n in the JSON.",
        ),
        flow="farneback",
        num_dropped_frames=2,
        crops=True,
        crops_larger_output=True,
        lpips_network="alexnet",
        optional={"tlp": "tLP"},
    ),
    Protocol(
        "vbench",
        "the temporal flickering, subject consistency and background consistency of VBench (Huang et al. 2024)",
        ("vbench_temporal_flickering", "dino_consistency", "clip_consistency"),
        None,
        (
            "Subject consistency is dino_consistency, and background consistency is clip_consistency. VBench shows percent.",
            "VBench measures flickering only in still videos. Here every video gets a value, which motion lowers.",
            "Its leaderboard uses its own prompts for each dimension, so other videos do not compare with it.",
            "Left out are motion smoothness, dynamic degree, aesthetic quality, imaging quality, and the nine dimensions that "
            "compare a video with its prompt.",
        ),
        optional={"dino_consistency": "Subject consistency", "clip_consistency": "Background consistency"},
        pooled=("dino_consistency", "clip_consistency"),
    ),
    Protocol(
        "vid2vid",
        "the FID of vid2vid (Wang et al. 2018), on the features of I3D",
        ("video_fid",),
        "reference_set",
        (
            "The authors published no code for it. The last pooled layer and clips of 16 frames at 224x224 are vidgen's choice, so "
            "measure your baselines again.",
            "The paper's second FID, on ResNeXt, is not computed.",
        ),
    ),
)


def find_protocol(name: str) -> Protocol:
    """Return the protocol of this name.

    Raises:
        ConfigError: there is none.
    """
    for protocol in PROTOCOLS:
        if protocol.name == name:
            return protocol
    raise ConfigError(f"`protocol` {name!r}: expected one of {', '.join(protocol.name for protocol in PROTOCOLS)}")
