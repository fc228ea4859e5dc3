"""The generator for paired video, whose input is an image of the same scene: it restores, colorizes, relights or restyles.

    drawn = color(input) * (1 + gain) + residual         a linear color map, corrected by a small U-Net
    past  = warp(previous frame) + share * color(input - warp(previous input))
    frame = mask * drawn + (1 - mask) * past

The U-Net learns first, on single frames. Then a gate learns the mask and the share on clips. Against noise it keeps the previous
frame, with a share of 0. For colorizing it keeps only what that frame added to its input, with a share of 1.
The U-Net never sees its own results, so errors cannot grow along a video, however long it is.

With `reduces_frames`, all of this happens at the size of the flow, and the frame is enlarged with the input as its guide.
With `upscale`, the U-Net works at the input's size, and its last layer enlarges. The past is as large as the result, and takes over
only what the small input can show of the drawn frame. So it collects finer detail from frames whose pixels fall on other places.
That is back-projection: Irani and Peleg, "Improving Resolution by Image Registration", 1991.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.engines import VIDEO_WEIGHTS, load_network
from flow.network import FlowNetwork
from flow.refinement import refine
from flow.warp import in_frame, is_plain_inference, resize_flow
from vidgen.models.networks import planes, tiles
from vidgen.models.networks.compact_layers import enlarged
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.fast_convolution import convolved
from vidgen.models.networks.tiles import Window
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.generators.paired_tiles import TiledFrame
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs, compose
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Size, Stage, Step

_RIDGE = 1e-3
"""Holds the color map near the identity in directions in which the input hardly varies, as a share of its variance."""
_LEAST_DEVIATION = 0.01
_NUM_FITTED_PIXELS = 10_000
"""Of each frame, for the color map."""
_HEAD_CHANNELS = 4 * 4
"""A gain and three residuals for 2x2 pixels. Muon would leave so narrow a layer to Adam, which learns it more slowly."""
_HEAD_SCALE = 0.25
"""Corrections are small, so the last layer takes smaller steps."""
_MOST_KEPT = 0.95
"""The largest share of the past in a pixel. Whatever is wrong in it fades within about 20 frames."""
_AGREEMENT = 0.06
"""An untrained gate keeps about half of a past that differs from the drawn frame by this much."""
_LEAST_DISAGREEMENT = 0.01
"""About one level of 255. Smaller differences say nothing more."""
_MOST_TRUST = 3.0
"""The gate changes the log odds of keeping the past by at most this. A gate that had shut would never learn again."""
_MISMATCH_GAIN = 100.0
"""The gate sees differences on a logarithmic scale, from about one level of 255 on."""
_CELL_PIXELS = 4
_NUM_DIFFERENCES = 3
_GATE_CHANNELS = 16
_CUT_SHARE = 0.05
"""In training, so many frames get the past of another clip, which teaches the gate to drop it after a cut."""
_SAME_SURFACE = 0.1
"""The squared difference of colors along the flow at which the flicker of a pixel counts by 1/e."""
_LEAST_SQUARED_ERROR = 1e-6
_TILE = (576, 960)
"""The (height, width) of the result that an upscaler computes at a time."""
_GUIDE_RADIUS = 1
_FLAT_VARIANCE = 1e-3
"""Where a reduced frame varies less than this, the input's detail keeps its contrast."""


class ColorMap(nn.Module):
    """The linear map of colors that brings the inputs closest to their targets. It is the identity until it is fitted.

    Attributes:
        mean, deviation: of the inputs' colors.
    """

    matrix: Tensor
    offset: Tensor
    mean: Tensor
    deviation: Tensor
    is_fitted: Tensor

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("matrix", torch.eye(3))
        self.register_buffer("offset", torch.zeros(3, 1, 1))
        self.register_buffer("mean", torch.zeros(3, 1, 1))
        self.register_buffer("deviation", torch.full((1,), 0.5))
        self.register_buffer("is_fitted", torch.tensor(0))

    def fit(self, inputs: Tensor, targets: Tensor) -> None:
        """Solve for the map by least squares, from pairs of colors [3,P]."""
        inputs, targets = inputs.cpu().double(), targets.cpu().double()
        covariance = torch.cov(torch.cat([inputs, targets]), correction=0)
        variance = covariance[:3, :3].diagonal().mean().clamp(min=_LEAST_DEVIATION**2)
        ridge = _RIDGE * variance * torch.eye(3)
        matrix = torch.linalg.solve(covariance[:3, :3] + ridge, covariance[:3, 3:] + ridge).T
        self.matrix.copy_(matrix)
        self.offset.copy_((targets.mean(1) - matrix @ inputs.mean(1)).view(3, 1, 1))
        self.mean.copy_(inputs.mean(1).view(3, 1, 1))
        self.deviation.copy_(variance.sqrt())
        self.is_fitted.fill_(1)

    def forward(self, images: Tensor) -> Tensor:
        """Map the colors of [N,3,H,W]."""
        return self.of_change(images) + self.offset

    def of_change(self, change: Tensor) -> Tensor:
        """Return what a change [N,3,H,W] of the input does to the mapped colors. Autocast would round a matrix product."""
        red, green, blue = change.split(1, dim=1)
        of_red, of_green, of_blue = (self.matrix[:, channel, None, None] for channel in range(3))
        return (of_red * red).addcmul(of_green, green).addcmul(of_blue, blue)

    def standardized(self, images: Tensor) -> Tensor:
        """Bring inputs to a mean of 0 and a deviation of 1, however dark they are."""
        return (images - self.mean) / self.deviation


class ResidualBlock(nn.Module):
    """Adds two convolutions to its input."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.first = nn.Conv2d(channels, channels, 3, padding=1)
        self.second = nn.Conv2d(channels, channels, 3, padding=1)

    def forward(self, features: Tensor) -> Tensor:
        return convolved(self.second, convolved(self.first, features, slope=0), plus=features)


class UNet(nn.Module):
    """Predicts a gain and a residual for each pixel, both 0 at first. No layer normalizes, or works at the result's size."""

    def __init__(self, channels: tuple[int, ...], upscale: int = 1) -> None:
        super().__init__()
        levels = list(itertools.pairwise(channels))
        self.tile = max(2, upscale)
        self.stem = nn.Conv2d(3, channels[0], 4, stride=2, padding=1) if upscale == 1 else nn.Conv2d(3, channels[0], 3, padding=1)
        self.down = nn.ModuleList(nn.Sequential(nn.Conv2d(fine, coarse, 2, 2), ResidualBlock(coarse)) for fine, coarse in levels)
        self.narrow = nn.ModuleList(nn.Conv2d(coarse, fine, 1) for fine, coarse in reversed(levels))
        self.up = nn.ModuleList(nn.Conv2d(fine, fine, 3, padding=1) for fine, _ in reversed(levels))
        self.head = _starting_at_zero(nn.Conv2d(channels[0], 4 * self.tile**2, 3, padding=1))

    @property
    def reach(self) -> int:
        """How many pixels around it a feature of the last layer depends on. Each level adds 3.5 of its own."""
        return 2 + 7 * (2 ** len(self.down) - 1)

    def forward(self, images: Tensor) -> tuple[Tensor, Tensor]:
        """Return the gain [N,1,H,W] and the residual [N,3,H,W] for standardized images."""
        features, skips = convolved(self.stem, _channels_last(images), slope=0), []
        for block in self.down:
            skips.append(features)
            features = block(features)
        for narrow, conv in zip(self.narrow, self.up, strict=True):
            features = skips.pop() + enlarged(narrow(features))
            features = features + convolved(conv, features, slope=0)
        gain, residual = planes.depth_to_space((_HEAD_SCALE * self.head(features)).float(), self.tile).split([1, 3], dim=1)
        return gain, residual


class Gate(nn.Module):
    """Decides for each cell of 4x4 pixels what to keep of the warped past, from how well it agrees with the present.

    It sees only how large the differences are, and not what they show. So it is small, and learns in a few dozen steps.
    """

    def __init__(self) -> None:
        super().__init__()
        self.first = nn.Conv2d(2 * _NUM_DIFFERENCES, _GATE_CHANNELS, 3, padding=1)
        self.context = nn.Conv2d(_GATE_CHANNELS, _GATE_CHANNELS, 3, padding=1)
        self.head = _starting_at_zero(nn.Conv2d(_GATE_CHANNELS, 2, 3, padding=1))

    def forward(self, *differences: Tensor) -> tuple[Tensor, Tensor]:
        """Return the trust in the past, [N,1,H/4,W/4], and the share of the input's change that the past follows, [N,1,H,W].

        An untrained gate has a trust of 0, and follows the whole change.

        Args:
            differences: three differences [N,3,H,W] between the present and the warped past.
        """
        of_pixels = [_cell_magnitudes(difference) for difference in differences]
        of_cells = [_magnitude(_cell_means(difference)) for difference in differences]  # noise cancels out in these
        mismatches = torch.log1p(_MISMATCH_GAIN * torch.cat([*of_pixels, *of_cells], dim=1)) - 1
        features = convolved(self.first, _channels_last(mismatches), slope=0)
        features = features + convolved(self.context, features, slope=0)
        trust, followed = (_HEAD_SCALE * self.head(features).float()).split(1, dim=1)
        return _MOST_TRUST * torch.tanh(trust / _MOST_TRUST), planes.enlarge(1 + followed, _CELL_PIXELS)


def _share_of_past(disagreement: Tensor, trust: Tensor) -> Tensor:
    """Return how much to keep of a past that differs from the drawn frame by [N,3,H,W]; [N,1,H,W].

    The share falls with the fourth power of the difference. That drops the past behind objects and after cuts, whatever the trust.
    """
    log_odds = trust - 4 * torch.log((_cell_magnitudes(disagreement) + _LEAST_DISAGREEMENT) / _AGREEMENT)
    return planes.enlarge(_MOST_KEPT * torch.sigmoid(log_odds), _CELL_PIXELS)


def _magnitude(colors: Tensor) -> Tensor:
    return colors.abs().mean(dim=1, keepdim=True)


def _cell_magnitudes(colors: Tensor) -> Tensor:
    return _cell_means(colors.abs()).mean(dim=1, keepdim=True)


def _cell_means(values: Tensor) -> Tensor:
    return planes.shrink(values, _CELL_PIXELS)


class InputFlow(nn.Module):
    """Estimates the motion of the input at one (height, width), so that it costs the same for frames of any size.

    The flow network is not trained here. Its weights are stored with the model, which therefore keeps those that it began with.
    """

    def __init__(self, size: tuple[int, int]) -> None:
        super().__init__()
        self.size = size
        has_values = torch.empty(0).device.type != "meta"
        self.network = load_network(VIDEO_WEIGHTS) if has_values else FlowNetwork()

    def forward(self, now: Tensor, before: Tensor, color: ColorMap) -> Tensor:
        """Return the flow [N,2,H,W] in pixels from one input [N,3,H,W] into the one before."""
        height, width = now.shape[-2:]
        return _resized(self.coarse(_resized(now, self.size), _resized(before, self.size), color, (height, width)), (height, width))

    def coarse(self, now: Tensor, before: Tensor, color: ColorMap, frame_size: Size) -> Tensor:
        """Return the flow of inputs that have its own size, but in the pixels of a frame."""
        first, second = (color.standardized(image) / 2 for image in (now, before))
        rough = self.network.at_multiples(planes.halve(first), planes.halve(second), num_halvings=0)
        flow = refine(first.mean(1, keepdim=True), second.mean(1, keepdim=True), planes.enlarge(2 * rough, 2))
        return torch.cat([flow[:, :1] / self.size[1] * frame_size[1], flow[:, 1:] / self.size[0] * frame_size[0]], dim=1)


class PairedNetwork(nn.Module):
    """The parts of the generator. Without a past, it has neither flow nor gate.

    Attributes:
        gate_reach: how many pixels of the input around it a result of `keep` depends on.
    """

    def __init__(self, settings: PairedSettings, *, has_past: bool) -> None:
        super().__init__()
        self.color = ColorMap()
        self.upscale = settings.upscale
        self.gate_reach = 2 + math.ceil(5 * _CELL_PIXELS / self.upscale)  # a bicubic filter, three layers and two enlargements
        self.unet = UNet(settings.channels, settings.upscale)
        if has_past:
            self.flow = InputFlow(settings.flow_size)
            self.gate = Gate()

    def at_result_size(self, images: Tensor) -> Tensor:
        """Enlarge inputs [N,C,H,W] by bicubic interpolation, if results are larger."""
        return images if self.upscale == 1 else planes.enlarge(images, self.upscale, "bicubic")

    def draw(self, image: Tensor) -> Tensor:
        """Translate [N,3,H,W] without the past. The result may exceed -1..1."""
        gain, residual = self.unet(self.color.standardized(image))
        mapped = self.at_result_size(self.color(image))
        return torch.addcmul(mapped + residual, gain, mapped + 1)

    def carry_over(self, image: Tensor, drawn: Tensor, past: Tensor, flow: Tensor) -> Drawing:
        """Move the past along the flow, and choose what to keep of it.

        Args:
            past: [N,6,H,W], the previous frame and its input.
        """
        frame_before, image_before = warp_bicubic(past, flow).split(3, dim=1)
        warped, kept = self.keep(image, drawn, image_before, frame_before)
        return Drawing(drawn, flow, 1 - kept * in_frame(flow), warped, extras={"frame_before": frame_before})

    def keep(self, image: Tensor, drawn: Tensor, image_before: Tensor, frame_before: Tensor) -> tuple[Tensor, Tensor]:
        """Bring the warped previous frame up to date. Return it, and the share [N,1,H,W] of it that is kept."""
        input_change = image - image_before
        drawn_change = drawn - frame_before
        if self.upscale == 1:
            expected_change = self.color.of_change(input_change)
        else:
            expected_change = self.at_result_size(planes.shrink(drawn_change, self.upscale))
        trust, followed = self.gate(input_change / self.color.deviation, drawn_change, drawn_change - expected_change)
        warped = torch.addcmul(frame_before, followed, expected_change).clamp(-1, 1)
        disagreement = drawn - warped
        if self.upscale > 1:
            # Back-projection hides that an object has left, so its fine outline would stay behind.
            disagreement = torch.maximum(disagreement.abs(), drawn_change.abs())
        return warped, _share_of_past(disagreement.detach(), trust)


class PairedModel(Vid2Vid):
    """Runs and trains a `PairedNetwork`."""

    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.settings = config.generator_as(PairedSettings)
        self.num_past_frames = min(self.num_past_frames, 1)
        self.generator.append(PairedNetwork(self.settings, has_past=self.num_past_frames > 0))
        self.size_multiple = 2 ** len(self.settings.channels)
        self.num_primer_frames = 0
        self.changes_footage = True
        self.upscale = self.settings.upscale
        self.add_patch_discriminators()
        self.add_feature_discriminator()
        if self.num_past_frames:
            self.add_warp_error_discriminator()

    @property
    def network(self) -> PairedNetwork:
        """The generator's only scale."""
        network = self.generator[0]
        assert isinstance(network, PairedNetwork)
        return network

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        if not self.settings.reduces_frames or not self.num_past_frames:
            return {}
        return {name: torch.zeros(1, 3, *self.settings.flow_size) for name in ("reduced_input", "reduced_frame")}

    def draw(self, inputs: FrameInputs) -> Drawing:
        if self.settings.reduces_frames and inputs.training is None:  # training gets crops of reduced frames
            return self._draw_reduced(inputs)
        return self._draw_tiled(inputs) or self._draw(inputs)

    def _draw_tiled(self, inputs: FrameInputs) -> Drawing | None:
        """Draw a large frame of an upscaler, with its parts at the input's size. Return None for any other."""
        if self.upscale == 1 or not is_plain_inference():
            return None
        height, width = inputs.now["frames"].shape[-2:]
        windows = tiles.split((height, width), (_TILE[0] // self.upscale, _TILE[1] // self.upscale), _CELL_PIXELS)
        if len(windows) == 1:
            return None
        frame = TiledFrame(self.network, inputs, self.size_multiple)
        parts = tiles.joined(partial(self._draw_tile, frame), windows)
        image = parts.pop("frame")
        return Drawing(image, memory={name: parts.pop(name) for name in inputs.memory}, extras=parts)

    def _draw_tile(self, frame: TiledFrame, window: Window) -> dict[str, Tensor]:
        """Return the "frame", the memory and the parts of a window of the input."""
        made = frame.composed(window, lambda box: box.of(frame.inputs.previous))
        return {"frame": made.frame, **frame.parts(made, Window(0, 0, *made.frame.shape[-2:]))}

    def _draw_reduced(self, inputs: FrameInputs) -> Drawing:
        """Make the frame at the reduced size, with a past of that size, and enlarge it with the detail of the input."""
        color, image = self.network.color, inputs.now["frames"].contiguous()
        small = _reduced(image, self.settings.flow_size)
        small_inputs = replace(inputs, now={"frames": small})
        if self.num_past_frames:
            before, previous = inputs.memory["reduced_input"], inputs.memory["reduced_frame"]
            small_inputs = replace(small_inputs, before=({"frames": before},), past=(previous.unsqueeze(1),))
        made = compose(self._draw(small_inputs), raw_only=inputs.raw_only)
        frame = _enlarged_by_guide(made.frame, color(small), color(image)).clamp(-1, 1)
        if made.flow is None or made.mask is None or made.warped is None:
            return Drawing(frame)
        parts = {"raw": made.raw, "flow": made.flow, "mask": made.mask, "warped": made.warped}
        return Drawing(frame, memory={"reduced_input": small, "reduced_frame": made.frame}, extras=parts)

    def _draw(self, inputs: FrameInputs) -> Drawing:
        network, training = self.network, inputs.training
        image = inputs.now["frames"].contiguous()
        drawn = network.draw(image)
        if training is not None and not training.stage.uses_past:
            return Drawing(drawn)  # unclipped, so that every pixel has a gradient
        drawn = drawn.clamp(-1, 1)
        if not self.num_past_frames:
            return Drawing(drawn)

        image, image_before = network.at_result_size(image), network.at_result_size(inputs.before[-1]["frames"])
        past = torch.cat([inputs.previous, image_before], dim=1).contiguous()
        if training is None or training.batch.flow is None:
            flow = network.flow(image, image_before, network.color)
        else:
            flow = training.batch.flow[:, training.time]
        is_cut = torch.zeros_like(image[:, :1, :1, :1], dtype=torch.bool)
        if training is not None:
            is_cut = torch.rand(is_cut.shape, device=image.device) < _CUT_SHARE
            past = torch.where(is_cut, past.roll(1, dims=0), past)

        drawing = network.carry_over(image, drawn, past, flow)
        return replace(drawing, extras={**drawing.extras, "is_cut": is_cut})

    def explain(self, condition: Condition, output: Output) -> dict[str, Tensor]:
        if "mask" in output.extras:
            height, width = output.frames.shape[-2:]
            raw, mask, warped = (_resized(output.extras[name][:, -1], (height, width)) for name in ("raw", "mask", "warped"))
            flow = resize_flow(output.extras["flow"][:, -1], (height, width))
            output = replace(output, raw=raw[:, None], flow=flow[:, None], mask=mask[:, None], warped=warped[:, None])
        return super().explain(condition, output)

    # -- training -----------------------------------------------------------------------------------------------------

    def calibrate(self, batches: Iterable[Batch], networks: Networks) -> None:
        """Fit the color map, unless the initial weights have one: the U-Net has learned to correct that."""
        if self.features is not None:
            batches = list(batches)
            super().calibrate(batches, networks)
        if not self.network.color.is_fitted:
            self.network.color.fit(*torch.cat([_sampled_colors(batch) for batch in batches], dim=1).split(3))

    @classmethod
    def stages(cls, config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
        """Return the schedule on single frames, and then the stage on clips."""
        (schedule,), settings = config.schedules, config.generator_as(PairedSettings)
        drawing = [schedule.stage("single frames", *ends, steps_per_epoch, uses_past=False) for ends in schedule.stretches()]
        if config.num_input_frames == 1 or not settings.steadying_share:
            return tuple(drawing)
        num_steps = max(1, round(settings.steadying_share * schedule.total_epochs * steps_per_epoch))
        steadying = Stage("steadying", num_steps, schedule.learning_rate, 0.0, clip_frames=schedule.clip_frames)
        return (*drawing, steadying)

    def generator_phase(self, stage: Stage) -> Phase:
        learner = self.network.gate if stage.uses_past else self.network.unet
        return Phase("generator", (learner,), OptimizerSettings(betas=(0.9, 0.99), muon_smallest_side=_HEAD_CHANNELS))

    def discriminator_phases(self, stage: Stage) -> list[Phase]:
        """Train the discriminators of frames against the U-Net, and those of motion against the gate."""
        of_motion = {*self.temporal_discriminators, self.warp_error_discriminator}
        return [phase for phase in super().discriminator_phases(stage) if (phase.modules[0] in of_motion) == stage.uses_past]

    def generator_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        losses = {"pixel": self.settings.pixel_weight * pixel_loss(output.frames - batch.window_target)}
        if not step.stage.uses_past:
            return losses | self.objective.frame_losses(step, batch, output, networks)
        if batch.start > 0:
            warp_error, flicker = _errors_along_flow(batch, output)
            losses |= {"warp": self.settings.pixel_weight * warp_error, "flicker": self.settings.flicker_weight * flicker}
        return losses | self.temporal_losses(step, batch, output, networks)


def pixel_loss(errors: Tensor) -> Tensor:
    """Average the root mean square error of each frame of [B,T,C,H,W]."""
    return (errors.square().mean(dim=(2, 3, 4)) + _LEAST_SQUARED_ERROR).sqrt().mean()


def _sampled_colors(batch: Batch) -> Tensor:
    """Return the colors of some pixels of the input, above those of the target: [6,P]."""
    given, target = fold_time(batch.condition.tensors["frames"]), fold_time(batch.target)
    pairs = torch.cat([given, F.avg_pool2d(target, target.shape[-1] // given.shape[-1])], dim=1).transpose(0, 1).flatten(1)
    return pairs[:, :: max(1, pairs.shape[1] // _NUM_FITTED_PIXELS) | 1].clone()  # an odd step meets all columns


def _errors_along_flow(batch: Batch, output: Output) -> tuple[Tensor, Tensor]:
    """Return the mean error of the warped past, and the mean change of the frame's error since the previous frame.

    Both count where the target shows the same surface as there. The first teaches a past that is worth keeping, even while
    the gate keeps little.
    """
    assert output.flow is not None
    assert output.warped is not None
    flow, target = fold_time(output.flow), fold_time(batch.window_target)
    target_before = warp_bicubic(fold_time(batch.previous_target), flow)
    is_followed = in_frame(flow) & ~fold_time(output.extras["is_cut"])
    weight = is_followed * torch.exp(-(target - target_before).square().sum(dim=1, keepdim=True) / _SAME_SURFACE)
    error, error_before = fold_time(output.frames) - target, fold_time(output.extras["frame_before"]) - target_before
    return (weight * (fold_time(output.warped) - target).abs()).mean(), (weight * (error - error_before).abs()).mean()


def _resized(images: Tensor, size: Sequence[int]) -> Tensor:
    return F.interpolate(images, tuple(size), mode="bilinear")


def _reduced(images: Tensor, size: tuple[int, int]) -> Tensor:
    """Average 4x4 pixels for each new one. That is close to an area average, which exported graphs do not have."""
    return planes.halve(_resized(images, (2 * size[0], 2 * size[1])))


def _enlarged_by_guide(small: Tensor, small_guide: Tensor, guide: Tensor) -> Tensor:
    """Enlarge [N,3,h,w] to the size of a guide, whose detail it gets, scaled by the local contrast of each channel.

    Source: He and Sun, "Fast Guided Filter", 2015. Here the offset is not smoothed, so that no change is lost.
    """

    def local_mean(images: Tensor) -> Tensor:
        return F.avg_pool2d(F.pad(images, (_GUIDE_RADIUS,) * 4, mode="replicate"), 2 * _GUIDE_RADIUS + 1, stride=1)

    # A graph in bfloat16 would lose the variance if it subtracted the means after the products.
    detail, detail_of_guide = small - local_mean(small), small_guide - local_mean(small_guide)
    covariance, variance = local_mean(detail * detail_of_guide), local_mean(detail_of_guide.square())
    contrast = (covariance + _FLAT_VARIANCE) / (variance + _FLAT_VARIANCE)
    offset = small - contrast * small_guide
    return torch.addcmul(_resized(offset, guide.shape[-2:]), _resized(contrast, guide.shape[-2:]), guide)


def _starting_at_zero(conv: nn.Conv2d) -> nn.Conv2d:
    for parameter in conv.parameters():
        nn.init.zeros_(parameter)
    return conv


def _channels_last(images: Tensor) -> Tensor:
    """Bring [N,C,H,W] into the layout that convolutions prefer, except in an exported graph."""
    return images if torch.compiler.is_exporting() else images.contiguous(memory_format=torch.channels_last)
