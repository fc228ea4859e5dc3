"""The losses that compare generated frames with real ones: those of the generator, and those of each discriminator.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, section 3, and facts of the authors' release. Losses on pretrained
features (`Config.features`) are not in the original.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import pairwise
from typing import Literal

import torch
from torch import Tensor

from flow.warp import compose
from vidgen.models.networks.adversary import Adversary
from vidgen.models.networks.discriminators import MultiscaleDiscriminator
from vidgen.models.networks.encoding import encode, fold_time
from vidgen.models.networks.feature_adversary import FeatureAdversary
from vidgen.models.networks.losses import perceptual
from vidgen.models.translators.base import Networks, feature_inputs
from vidgen.models.vid2vid.blocks.guidance import FLOW_SCALE
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Batch, Losses, Output, Phase, Stage, Step


@dataclass(frozen=True)
class VideoLosses:
    """The objective of both sides of the game.

    Attributes:
        of_frames, of_region: discriminators of whole frames, and of a square in them.
        of_motion: discriminators of windows of frames, at growing strides.
        on_features: losses and discriminators on pretrained features.
        num_generator_scales: how many scales the generator has once all have grown.
        judges_raw: whether the frames before blending are judged too, as in the paper.
    """

    config: Config
    of_frames: MultiscaleDiscriminator | None
    of_region: MultiscaleDiscriminator | None
    of_motion: Sequence[MultiscaleDiscriminator]
    on_features: FeatureAdversary | None
    num_generator_scales: int = 1
    judges_raw: bool = False

    def frame_losses(
        self,
        step: Step,
        batch: Batch,
        output: Output,
        networks: Networks,
        *,
        pixel_weights: Tensor | None = None,
    ) -> Losses:
        """Compute the generator's losses on single frames: the adversarial ones, and the likeness to the real frames.

        Args:
            pixel_weights: [N,1,H,W], how much each pixel counts in the L1 and the feature losses.
        """
        weights, factor = self.config.losses, step.between(step.stage.adversarial)
        real, fakes = fold_time(batch.window_target), self._versions(output)
        losses: Losses = {}
        if self.of_frames is not None and factor:
            pairs, real_pair = self._frame_pairs(batch, output, fakes)
            losses |= self._frames.generator_losses(pairs, real_pair, num_scales=self._num_scales(step.stage), factor=factor)
        if self.on_features is not None:
            backbone = networks[self.on_features.network]
            losses |= self.on_features.generator_losses(
                *feature_inputs(self.config, batch, output), output, backbone, factor=factor, pixel_weights=pixel_weights
            )
        if weights.perceptual_weight:
            terms = [perceptual(networks["vgg19"], frames, real) for frames in fakes]
            losses["perceptual"] = weights.perceptual_weight * torch.stack(terms).sum()
        if weights.l1_weight:
            errors = [(frames.float() - real).abs() for frames in fakes]
            errors = errors if pixel_weights is None else [pixel_weights * error for error in errors]
            losses["l1"] = weights.l1_weight * torch.stack([error.mean() for error in errors]).sum()
        return losses

    def motion_losses(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Compute the generator's losses against the discriminators of the region and of motion."""
        factor, num_scales = step.between(step.stage.adversarial), self._num_scales(step.stage)
        losses: Losses = {}
        if self.of_region is not None and factor:
            fake, truth = self._region_inputs(batch, output)
            losses |= self._region.generator_losses([fake], truth, factor=factor)
        for scale in range(len(self.of_motion)):
            if factor and self.windows(scale, batch):
                fake, truth = self.motion_inputs(scale, batch, output)
                losses |= self._motion(scale).generator_losses([fake], truth, num_scales=num_scales, factor=factor)
        return losses

    def discriminator_losses(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """The losses of the discriminator that learns in this phase."""
        num_scales = self._num_scales(step.stage)
        match phase.name:
            case "feature_discriminator":
                assert self.on_features is not None
                backbone = networks[self.on_features.network]
                return self.on_features.discriminator_losses(*feature_inputs(self.config, batch, output), output, backbone)
            case "discriminator":
                fakes, real = self._frame_pairs(batch, output, self._versions(output))
                return self._frames.discriminator_losses(fakes, real, num_scales=num_scales, accuracies=output.accuracies)
            case "region":
                fake, real = self._region_inputs(batch, output)
                return self._region.discriminator_losses([fake], real, accuracies=output.accuracies)
        fake, real = self.motion_inputs(phase.scale, batch, output)
        return self._motion(phase.scale).discriminator_losses([fake], real, num_scales=num_scales, accuracies=output.accuracies)

    # -- the games ----------------------------------------------------------------------------------------------------

    @property
    def _frames(self) -> Adversary:
        weights = self.config.losses
        assert self.of_frames is not None
        objective = self.config.discriminators.objective
        return Adversary(self.of_frames, objective, weights.gan_weight, weights.feature_matching_weight)

    @property
    def _region(self) -> Adversary:
        """Its feature matching counts per scale of the discriminator of whole frames."""
        region, weights, shape = self.config.discriminators.region, self.config.losses, self.config.discriminators
        assert region is not None
        assert self.of_region is not None
        share = len(self.of_region.scales) / shape.num_scales
        return Adversary(
            self.of_region,
            shape.objective,
            region.weight * weights.gan_weight,
            region.weight * weights.feature_matching_weight * share,
            prefix="region_",
        )

    def _motion(self, scale: int) -> Adversary:
        weights = self.config.losses
        return Adversary(
            self.of_motion[scale],
            self.config.discriminators.objective,
            weights.temporal_gan_weight,
            weights.feature_matching_weight,
            prefix="temporal_",
            suffix=f"_{scale}",
        )

    def _num_scales(self, stage: Stage) -> int:
        """Image scales that discriminators see; those of generator scales to come are left out."""
        return max(1, self.config.discriminators.num_scales - (self.num_generator_scales - stage.num_active_scales))

    # -- what discriminators see --------------------------------------------------------------------------------------

    def _versions(self, output: Output) -> list[Tensor]:
        """The generated frames and, if they are judged, those before blending, [N,3,H,W] each."""
        raw = output.raw if self.judges_raw else None
        return [fold_time(frames) for frames in (output.frames, raw) if frames is not None]

    def _condition(self, batch: Batch, output: Output) -> Tensor:
        """The condition of the generated frames, [N,C,H,W] with one-hot labels; computed once for all discriminators."""
        if "condition" not in output.extras:
            config = self.config
            encoded = encode(batch.window_condition, num_labels=config.num_labels, use_instances=config.use_instances)
            output.extras["condition"] = fold_time(encoded)
        condition: Tensor = output.extras["condition"]
        return condition

    def _frame_pairs(self, batch: Batch, output: Output, versions: list[Tensor]) -> tuple[list[Tensor], Tensor]:
        """Condition and frame, of every generated version and of the ground truth, [N,C+3,H,W] each."""
        condition = self._condition(batch, output)
        fakes = [torch.cat([condition, frames], dim=1) for frames in versions]
        return fakes, torch.cat([condition, fold_time(batch.window_target)], dim=1)

    def _region_inputs(self, batch: Batch, output: Output) -> tuple[Tensor, Tensor]:
        """The square around the region of each frame, generated and real, under its condition: [N, C+3, side, side].

        Of a frame without the region its middle is taken, so that all processes take equally many.
        """
        condition = self._condition(batch, output)
        side = min(max(16, condition.shape[-1] // 32 * 8), condition.shape[-2])
        crops: tuple[list[Tensor], list[Tensor]] = ([], [])
        images = (fold_time(output.frames), fold_time(batch.window_target))
        for index, inside in enumerate(self._region_mask(condition)):
            rows, columns = (inside.any(axis).nonzero().flatten().tolist() for axis in (1, 0))
            top, left = (
                _start_of_square(places, side, length) for places, length in zip((rows, columns), inside.shape, strict=True)
            )
            square = (slice(None), slice(top, top + side), slice(left, left + side))
            for collected, frames in zip(crops, images, strict=True):
                collected.append(torch.cat([condition[index][square], frames[index][square].float()]))
        return torch.stack(crops[0]), torch.stack(crops[1])

    def _region_mask(self, condition: Tensor) -> Tensor:
        region = self.config.discriminators.region
        assert region is not None
        if region.channel is not None:
            return condition[:, self.config.num_labels + region.channel] > region.above
        return condition[:, list(region.labels)].sum(1) > 0

    def windows(self, scale: int, batch: Batch) -> list[tuple[int, ...]]:
        """Frames of the clip that the discriminator of motion at `scale` sees of this update; see `temporal_windows`."""
        discriminating = self.config.discriminators
        return temporal_windows(
            batch.start - batch.primer_frames,
            batch.stop - batch.start,
            num_frames=discriminating.num_temporal_frames,
            scale=scale,
            num_scales=discriminating.num_temporal_scales,
            mode=discriminating.temporal_windows,
        )

    def motion_inputs(self, scale: int, batch: Batch, output: Output) -> tuple[Tensor, Tensor]:
        """Generated and real windows [N, 3*tD + 2*(tD-1), H, W]; both carry the same reference flows, divided by 20."""
        windows = self.windows(scale, batch)
        real = batch.target[:, batch.primer_frames :]
        generated = output.frames if output.history is None else torch.cat([output.history, output.frames], dim=1)
        forgotten = batch.stop - batch.primer_frames - generated.shape[1]
        inputs: tuple[list[Tensor], list[Tensor]] = ([], [])
        for window in windows:
            flows = _window_flows(window, batch) / FLOW_SCALE
            for collected, frames, first in zip(inputs, (generated, real), (forgotten, 0), strict=True):
                collected.append(torch.cat([*(frames[:, frame - first] for frame in window), flows], dim=1))
        return torch.cat(inputs[0]), torch.cat(inputs[1])


def _window_flows(window: tuple[int, ...], batch: Batch) -> Tensor:
    """Reference flows between the frames of a window, [B, 2*(tD-1), H, W]. Those over several frames are chained."""
    assert batch.flow is not None
    steps = batch.flow[:, batch.primer_frames :].unbind(1)
    return torch.cat([reduce(compose, steps[later:earlier:-1]) for earlier, later in pairwise(window)], dim=1)


def _start_of_square(places: list[int], side: int, length: int) -> int:
    """First row or column of a square of `side` centered on `places` and kept inside 0..length-1."""
    center = (places[0] + places[-1]) // 2 if places else length // 2
    return min(max(0, center - side // 2), length - side)


def temporal_windows(
    first: int, count: int, *, num_frames: int, scale: int, num_scales: int, mode: Literal["dense", "sparse"] = "dense"
) -> list[tuple[int, ...]]:
    """Frames of a clip that the temporal discriminator at `scale` sees once frames first..first+count-1 are new, as windows, the
    newest first.

    dense: windows of stride num_frames^scale end at the newest frame and every num_frames frames before it, as long as they
    hold a new frame. sparse: only every num_frames^scale-th frame of the clip takes part, and windows share one frame.
    Frames further back than the longest window's reach are forgotten.
    """
    stride = num_frames**scale
    reach = num_frames ** (num_scales - 1) * (num_frames - 1)
    if mode == "sparse" and scale > 0:
        new = [frame for frame in range(first, first + count) if frame % stride == 0]
        before = [frame for frame in range(first) if frame % stride == 0]
        known = before[max(0, len(before) - (num_frames - 1)) :] + new
        windows = []
        end = len(known)
        while end >= num_frames and end > len(known) - len(new):
            windows.append(tuple(known[end - num_frames : end]))
            end -= num_frames - 1
        return windows
    oldest = max(0, first - reach)
    span = stride * (num_frames - 1)
    windows = []
    end = first + count - 1
    while end >= first and end - span >= oldest:
        windows.append(tuple(range(end - span, end + 1, stride)))
        end -= num_frames
    return windows
