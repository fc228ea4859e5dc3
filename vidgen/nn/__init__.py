"""The networks, losses and data of vid2vid as plain PyTorch, for training loops of your own.

Clips are float [B,T,3,H,W] in -1..1, and label maps are int64 [B,T,H,W]. Flow is [B,T,2,H,W] in pixels, from each frame into the
one before it. `vidgen.nn.metrics` has the temporal metrics, and needs torchmetrics.
"""

from flow.warp import warp
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs
from vidgen.nn.data import ClipDataset
from vidgen.nn.discriminators import ImageDiscriminator, VideoDiscriminator
from vidgen.nn.flow_network import FlowNetwork, load_flow_network
from vidgen.nn.generator import SequentialGenerator, generator_inputs
from vidgen.nn.losses import TemporalConsistencyLoss, discriminator_loss, flow_loss, generator_loss

__all__ = [
    "ClipDataset",
    "Drawing",
    "FlowNetwork",
    "FrameInputs",
    "ImageDiscriminator",
    "SequentialGenerator",
    "TemporalConsistencyLoss",
    "VideoDiscriminator",
    "discriminator_loss",
    "flow_loss",
    "generator_inputs",
    "generator_loss",
    "load_flow_network",
    "warp",
]
