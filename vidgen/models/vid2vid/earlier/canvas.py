"""A vid2vid generator that makes a filmed frame of a canvas: a collage that already has the right things in the right places.

With the occlusion mask m, the foreground's share f, and the flow w = camera flow + learned flow, a frame is

    m * (f * foreground + (1 - f) * background) + (1 - m) * warp(previous frame, w)

Foreground and background are drawn as changes to the canvas, so the network only has to learn what a collage lacks: soft outlines,
a camera's grain, and steadiness. Like temporal anti-aliasing, it keeps the past wherever the canvas has merely trembled.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equation 9; Yang et al., "A Survey of Temporal Antialiasing
Techniques", 2020.
"""

from dataclasses import replace

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame
from vidgen.models.networks.compact import ADAM_BETAS
from vidgen.models.networks.light import SLOPE, LightUNet, changed_image, convolution, subpixel_head
from vidgen.models.networks.references import KeptLibrary
from vidgen.models.networks.warps import warp_bicubic, warp_bilinear
from vidgen.models.vid2vid.blocks.flow_head import DIFFERENCE_GAIN, FLOW_STRIDE, FlowHead
from vidgen.models.vid2vid.blocks.guidance import same_class
from vidgen.models.vid2vid.explanation import explain_frame
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.earlier import CanvasSettings
from vidgen.models.vid2vid.stages import scheduled_stages
from vidgen.models.vid2vid.windows import ConditionWindow, WindowModel
from vidgen.types import Condition, Output, Phase, Stage

_NUM_INPUTS = 9
"""The canvas, the warped past's difference from it, and where the canvas, its classes and its neighbors' classes have changed."""
_MIN_MASK, _MIN_FOREGROUND_MASK = 0.15, 0.6
"""Least new share of a pixel, so that no fault stays. Objects move by themselves, and would fade or leave trails with less."""


class CanvasGenerator(nn.Module):
    """One frame from the labels and canvases of two frames, the previous frame, and the camera's flow.

    Args:
        width, num_levels: see `LightUNet`.
        use_foreground: draw the foreground classes with layers of their own.
    """

    def __init__(self, num_labels: int, *, width: float, num_levels: int, use_foreground: bool) -> None:
        super().__init__()
        self.size_multiple = max(2**num_levels, FLOW_STRIDE)
        self.unet = LightUNet(_NUM_INPUTS, width=width, num_levels=num_levels, is_residual=True)
        channels = self.unet.head.in_channels
        self.classes = nn.Parameter(torch.randn(channels, num_labels + 1) / 4)  # the last is for pixels without a class
        self.flow_head = FlowHead()
        self.mask_head = subpixel_head(channels, 1, gain=0.1)
        self.foreground = None
        if use_foreground:
            self.foreground = nn.Sequential(
                convolution(channels, channels // 2), nn.LeakyReLU(SLOPE), subpixel_head(channels // 2, 3, gain=0.02)
            )

    def forward(self, window: ConditionWindow, inputs: FrameInputs) -> Drawing:
        """Draw one frame per sample."""
        past, raw_only, camera_flow = inputs.previous, inputs.raw_only, inputs.now["camera_flow"]
        previous_canvas, canvas = window.extras.float().unbind(1)
        labels = window.labels[:, -1].long()

        # What the camera's flow leaves unexplained tells the rest of the motion, and what is new.
        brightness = canvas.mean(1, keepdim=True)
        brightness_before = warp_bilinear(previous_canvas.mean(1, keepdim=True), camera_flow)
        new_class = 1 - same_class(window.labels, camera_flow)
        flow = camera_flow + self.flow_head(torch.cat([brightness, new_class], dim=1), brightness_before)
        warped = warp_bicubic(past, flow)
        has_past = in_frame(flow) if raw_only is None else in_frame(flow) & ~raw_only

        changes = torch.cat([warped - canvas, brightness_before - brightness], dim=1) * (DIFFERENCE_GAIN * has_past)
        seen = torch.cat([canvas, changes, torch.where(has_past, new_class, 1.0), _outlines(labels)], dim=1)
        classes = F.embedding(labels[:, ::2, ::2] % self.classes.shape[1], self.classes.t()).movedim(-1, 1)
        features = self.unet.features(seen, beside=classes)

        change = _pixels(self.unet.head, features)
        min_mask = torch.full_like(brightness, _MIN_MASK)
        if self.foreground is not None:
            was_foreground, is_foreground = window.foreground_mask(0), window.foreground_mask(1)
            assert was_foreground is not None
            assert is_foreground is not None
            change = torch.lerp(change, _pixels(self.foreground, features), is_foreground)
            near_objects = torch.maximum(is_foreground, warp_bilinear(was_foreground, camera_flow))
            min_mask = min_mask + (_MIN_FOREGROUND_MASK - _MIN_MASK) * near_objects
        raw = changed_image(canvas, change)
        mask = occlusion_mask(_pixels(self.mask_head, features), min_mask, has_past)
        return Drawing(raw, flow, mask, warped)


def occlusion_mask(logit: Tensor, min_mask: Tensor, has_past: Tensor) -> Tensor:
    """The share of each pixel that is drawn anew: all of it where there is no past."""
    return torch.where(has_past, min_mask + (1 - min_mask) * torch.sigmoid(logit), 1.0)


def _pixels(head: nn.Module, features: Tensor) -> Tensor:
    return F.pixel_shuffle(head(features).float(), 2)


def _outlines(labels: Tensor) -> Tensor:
    """1 where the pixel to the right or below has another class, for ids [N,H,W]; float [N,1,H,W]."""
    right = F.pad(labels[..., 1:] != labels[..., :-1], (0, 1))
    below = F.pad(labels[..., 1:, :] != labels[..., :-1, :], (0, 0, 0, 1))
    return (right | below).float().unsqueeze(1)


class CanvasModel(WindowModel):
    """vid2vid with a `CanvasGenerator`, and the library from which its canvases are drawn."""

    settings: CanvasSettings

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        settings = self.settings
        self.add_patch_discriminators()
        network = CanvasGenerator(
            config.num_labels, width=settings.width, num_levels=settings.num_levels, use_foreground=bool(settings.foreground_labels)
        )
        self.generator.append(network)
        self.size_multiple = network.size_multiple
        self.library = KeptLibrary()
        self.add_feature_discriminator()
        self.add_warp_error_discriminator()

    @property
    def per_class_parameters(self) -> frozenset[str]:
        return frozenset({"generator.0.classes"})

    def draw(self, inputs: FrameInputs) -> Drawing:
        drawing: Drawing = self.generator[0](self.window(inputs), inputs)
        return drawing

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        window = self._window(self._encode(condition))
        return explain_frame(output, window.extras[:, -1], window.foreground_mask())

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        return scheduled_stages(config, steps_per_epoch, warms_up_on_stills=False)

    def generator_phase(self, stage: Stage) -> Phase:
        return Phase("generator", tuple(self.generator), replace(self.generator_optimizer, betas=ADAM_BETAS))
