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

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

import torch
from torch import Tensor
from torch.nn import functional as F

from flow.warp import in_frame, is_plain_inference, resize_flow
from vidgen.models.networks import planes, tiles
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.tiles import Window
from vidgen.models.networks.warps import warp_bicubic
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.generators.paired_network import CELL_PIXELS, PairedNetwork, resized
from vidgen.models.vid2vid.generators.paired_tiles import TiledFrame
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs, compose
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.types import Batch, Condition, Losses, OptimizerSettings, Output, Phase, Stage, Step

_NUM_FITTED_PIXELS = 10_000
"""Of each frame, for the color map."""
_HEAD_CHANNELS = 4 * 4
"""A gain and three residuals for 2x2 pixels. Muon would leave so narrow a layer to Adam, which learns it more slowly."""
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
        windows = tiles.split((height, width), (_TILE[0] // self.upscale, _TILE[1] // self.upscale), CELL_PIXELS)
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
            raw, mask, warped = (resized(output.extras[name][:, -1], (height, width)) for name in ("raw", "mask", "warped"))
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


def _reduced(images: Tensor, size: tuple[int, int]) -> Tensor:
    """Average 4x4 pixels for each new one. That is close to an area average, which exported graphs do not have."""
    return planes.halve(resized(images, (2 * size[0], 2 * size[1])))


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
    return torch.addcmul(resized(offset, guide.shape[-2:]), resized(contrast, guide.shape[-2:]), guide)
