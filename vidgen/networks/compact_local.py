"""A finer scale of the compact generator, which adds detail to a frame of half its size.

    raw = enlarged coarse frame + new detail
    frame = raw + (1 - mask) * (detail of the warped past - detail of raw)

Flow and mask are those of the coarser scale. Colors and shapes come from there in every frame, so they cannot drift here.

Source: the local enhancer of Wang et al., "High-Resolution Image Synthesis and Semantic Manipulation with Conditional GANs",
CVPR 2018, section 3.2, as a level of a Laplacian pyramid.
"""

from __future__ import annotations

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.networks.compact import ADAM_BETAS, NOISE_SIDE, draw_noise_shift
from vidgen.networks.compact_driving import resampling_blur, resting_noise
from vidgen.networks.compact_embedding import Embedding, condition_of
from vidgen.networks.compact_layers import SLOPE, enlarged, pixels_of, without_grid
from vidgen.networks.fast_convolution import convolved
from vidgen.networks.layers import beside
from vidgen.networks.sequential import Composition, FrameInputs, Motion, SequentialGenerator
from vidgen.networks.warps import warp_bicubic

_EMBEDDING_CHANNELS = 6
_FINE_CHANNELS, _COARSE_CHANNELS = 32, 48
_DETAIL_GAIN = 8.0
"""Detail is faint; this brings it to the scale of the other inputs."""
_HEAD_DEVIATION = 0.001


class LocalCompactGenerator(SequentialGenerator):
    """Doubles the size of a `DrivingGenerator`'s frames. No layer runs at full size.

    Args:
        num_labels, num_extras, num_condition_frames: see `CompactGenerator`.
    """

    noise: Tensor
    adam_betas = ADAM_BETAS

    def __init__(self, num_labels: int, num_extras: int, num_condition_frames: int) -> None:
        super().__init__()
        self.embedding = Embedding(num_labels, num_extras, _EMBEDDING_CHANNELS, num_condition_frames)
        self.read = nn.Conv2d(_EMBEDDING_CHANNELS + 3 + 1, _FINE_CHANNELS, 2, 2)
        self.read_frame = nn.Conv2d(3 + 3 + 1, _FINE_CHANNELS, 3, padding=1)
        self.edges = nn.Conv2d(_FINE_CHANNELS, _FINE_CHANNELS, 3, padding=1)
        self.down = nn.Conv2d(_FINE_CHANNELS, _COARSE_CHANNELS, 3, 2, 1)
        self.middle = nn.Conv2d(_COARSE_CHANNELS, _COARSE_CHANNELS, 3, padding=1)
        self.up = nn.Conv2d(_COARSE_CHANNELS, _FINE_CHANNELS, 3, padding=1)
        self.mix = nn.Conv2d(_FINE_CHANNELS, _FINE_CHANNELS, 3, padding=1)
        self.head = nn.Conv2d(_FINE_CHANNELS, 4 * 3, 3, padding=1, bias=False)
        for layer in (self.read, self.read_frame, self.edges, self.down, self.middle, self.up, self.mix):
            nn.init.kaiming_normal_(layer.weight, a=SLOPE)
        nn.init.normal_(self.embedding.weight)
        nn.init.normal_(self.head.weight, 0.0, _HEAD_DEVIATION)
        tile = torch.randn(1, NOISE_SIDE, NOISE_SIDE, generator=torch.Generator().manual_seed(1))
        self.register_buffer("noise", tile, persistent=False)

    @property
    def per_class_parameters(self) -> tuple[str, ...]:
        return ("embedding.weight",)

    def compose(self, inputs: FrameInputs) -> Composition:
        coarse = inputs.coarse
        assert inputs.past is not None
        assert coarse is not None
        assert coarse.flow is not None
        assert coarse.mask is not None
        assert coarse.motion is not None
        flow, mask = 2 * enlarged(coarse.flow), enlarged(coarse.mask)
        warped = warp_bicubic(inputs.past[:, -3:].float(), flow)
        past_detail = _finest_octave(warped)
        raw = (enlarged(coarse.frame) + self._draw(inputs, coarse, past_detail)).clamp(-1, 1)
        frame = (raw + (1 - mask) * (past_detail - _finest_octave(raw))).clamp(-1, 1)
        motion = Motion(2 * enlarged(coarse.motion.flow), enlarged(coarse.motion.visibility_logit))
        return Composition(frame, raw, flow, mask, warped=warped, motion=motion)

    def _draw(self, inputs: FrameInputs, coarse: Composition, past_detail: Tensor) -> Tensor:
        """Draw new detail [N,3,H,W] that fits the labels, the coarse frame, and the detail that is there already."""
        assert coarse.flow is not None
        assert coarse.mask is not None
        motion = resampling_blur(coarse.flow)
        seen_share = (1 - coarse.mask) * motion
        present = self.embedding.present(condition_of(inputs.window))
        noise = resting_noise(self.noise, present, inputs.noise_shift or draw_noise_shift(), enlarged(motion))
        fine = self.read(beside(present, _DETAIL_GAIN * enlarged(seen_share) * past_detail, noise))
        picture = beside(coarse.frame, _DETAIL_GAIN * _finest_octave(coarse.frame), 1 - seen_share)
        fine = convolved(self.read_frame, picture.to(fine.dtype), plus=fine, slope=SLOPE)

        context = F.leaky_relu(self.down(fine), SLOPE)
        context = self.up(convolved(self.middle, context, slope=SLOPE))
        x = convolved(self.edges, fine, plus=enlarged(context), slope=SLOPE)
        x = convolved(self.mix, x, plus=fine, slope=SLOPE)
        return without_grid(pixels_of(self.head(x).float()))


def _finest_octave(image: Tensor) -> Tensor:
    """Return what an image [N,C,H,W] loses at half its size."""
    return image - enlarged(F.avg_pool2d(image, 2))
