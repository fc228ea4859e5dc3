"""The losses of the street's generator, which has no pairs to learn from.

A canvas shows other houses than the footage of its label map. So only discriminators see the footage, and every loss that compares
pixels compares with the canvas: the discriminators say how a frame should look, and the canvas what it shows.

Source: Richter et al., "Enhancing Photorealism Enhancement", TPAMI 2022.
"""

from dataclasses import dataclass

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from flow.warp import in_frame, warp
from vidgen.models.networks.encoding import fold_time
from vidgen.models.networks.feature_discriminators import Features, Shift, feature_loss
from vidgen.models.networks.losses import masked_l1
from vidgen.models.translators.base import Networks
from vidgen.models.translators.settings import FeatureSettings
from vidgen.models.vid2vid.discriminators.classes import ClassDiscriminator, accuracy, logistic_loss
from vidgen.models.vid2vid.settings import LossWeights
from vidgen.types import Batch, Losses, Output, Phase, Step

PHASE = "image_discriminator"
_CONTENT_MAPS = slice(-2, None)
"""The deep features, which tell what is shown; the shallow ones are free to take the look."""
_FAINT = 0.15
"""Errors below this count by their size, and not by their square: washed-out grain is faint, but everywhere."""
_SAME_SURFACE = 0.1
"""Largest difference of two canvases along the flow, of -1..1, at which they show the same surface."""


@dataclass(frozen=True)
class _Judged:
    """The features of the last frame of each clip, and the labels under which it is judged."""

    features: Features
    labels: Tensor
    shift: Shift


@dataclass(frozen=True)
class EnhancerLosses:
    """The objective of the generator and of the image discriminator. Batches come from `data.canvas_clips`."""

    weights: LossWeights
    feature_weights: FeatureSettings
    of_images: ClassDiscriminator
    foreground_labels: tuple[int, ...]

    def generator(self, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Compute the losses of look, content and motion."""
        if is_synthetic(batch):
            return self._synthetic_losses(batch, output)
        backbone, canvases = networks[self.of_images.network], batch.window_condition.tensors["frames"]
        judged = self._judged(batch, output, backbone)
        losses = {"l1": self.weights.l1_weight * F.l1_loss(output.frames, canvases)}
        if weight := self.feature_weights.likeness_weight:
            with torch.no_grad():
                of_canvas = self.of_images.features(judged.shift(_as_filmed(canvases[:, -1], batch)), backbone)
            losses["content"] = weight * feature_loss(judged.features[_CONTENT_MAPS], of_canvas[_CONTENT_MAPS])
        if weight := self.weights.foreground_l1_weight:
            labels = batch.window_condition.tensors["labels"]
            is_foreground = torch.isin(labels, labels.new_tensor(self.foreground_labels)).unsqueeze(2)
            losses["foreground_l1"] = weight * ((output.frames - canvases).abs() * is_foreground).mean()
        if weight := self.feature_weights.gan_weight * step.between(step.stage.adversarial):
            losses["image_gan"] = weight * logistic_loss(self.of_images(judged.features, judged.labels), real=True)
        if canvases.shape[1] > 1:
            losses |= self._motion_losses(batch, output)
        return losses

    def discriminator(self, phase: Phase, step: Step, batch: Batch, output: Output, networks: Networks) -> Losses:
        """Compute the image discriminator's losses, on like patches of the generated and the real frames."""
        backbone = networks[self.of_images.network]
        with torch.no_grad():
            judged = self._judged(batch, output, backbone)
            of_footage = self.of_images.features(judged.shift(batch.window_target[:, -1]), backbone)
        fake = self.of_images([values.detach() for values in judged.features], judged.labels)
        condition = batch.window_condition.tensors
        real = self.of_images(of_footage, _shifted(condition.get("real_labels", condition["judged_labels"]), judged.shift))
        output.accuracies[PHASE] = accuracy(fake, real)
        return {f"{PHASE}_real": logistic_loss(real, real=True), f"{PHASE}_fake": logistic_loss(fake, real=False)}

    def _judged(self, batch: Batch, output: Output, backbone: nn.Module) -> _Judged:
        """Compute it once for both sides. The last frame has been through the recurrence, as users' frames have."""
        if "judged" not in output.extras:
            shift = Shift.draw(self.feature_weights.max_shift)
            labels = batch.window_condition.tensors["judged_labels"]
            # Only the drawing learns from it. The mask would learn to drop the past, since any one canvas is sharper alone.
            assert output.raw is not None
            frame = output.raw[:, -1] + (output.frames[:, -1] - output.raw[:, -1]).detach()
            features = self.of_images.features(shift(_as_filmed(frame, batch)), backbone)
            output.extras["judged"] = _Judged(features, _shifted(labels, shift), shift)
        return output.extras["judged"]

    def _synthetic_losses(self, batch: Batch, output: Output) -> Losses:
        """Teach the mask to come near the steady frame, and the flow head to follow it. The drawing learns nothing here."""
        assert output.raw is not None and output.warped is not None and output.mask is not None and output.flow is not None  # noqa: PT018
        condition, raw = batch.window_condition.tensors, output.raw.detach()
        steady = condition["steady_frames"]
        frames = torch.lerp(output.warped.detach(), raw, output.mask)
        errors = frames - (steady + raw - condition["frames"])
        before, now = _pairs(steady)
        inside = in_frame(fold_time(condition["camera_flow"][:, 1:])).float()
        return {
            "steady": self.weights.steady_weight * (errors.square() + _FAINT * errors.abs()).mean(),
            "flow_warp": self.weights.flow_warp_weight * masked_l1(warp(before, fold_time(output.flow[:, 1:])), now, inside),
        }

    def _motion_losses(self, batch: Batch, output: Output) -> Losses:
        """Teach the flow head how the canvases really move, and make what the generator adds travel with its surface."""
        assert output.raw is not None
        assert output.flow is not None
        condition = batch.window_condition.tensors
        before, now = _pairs(condition["frames"])
        added_before, added = _pairs(output.raw - condition["frames"])
        flow, given_flow = fold_time(output.flow[:, 1:]), fold_time(condition["camera_flow"][:, 1:])

        inside = in_frame(given_flow).float()
        unexplained = (warp(before, given_flow) - now).abs().mean(1, keepdim=True)
        same_surface = inside * (unexplained < _SAME_SURFACE)
        return {
            "flow_warp": self.weights.flow_warp_weight * masked_l1(warp(before, flow), now, inside),
            "warp": self.weights.warp_weight * masked_l1(added, warp(added_before, given_flow), same_surface),
        }


def is_synthetic(batch: Batch) -> bool:
    """Tell whether a batch comes from `data.canvases.synthetic`, and so has ground truth and no footage."""
    return "steady_frames" in batch.condition.tensors


def _as_filmed(frame: Tensor, batch: Batch) -> Tensor:
    """Take from the last frames [B,3,H,W] the fine detail that their footage lacks, so that only its sharp scales count."""
    if (softness := batch.window_condition.tensors.get("softness")) is None:
        return frame
    return torch.lerp(frame, _softened(frame), softness[:, -1:])


def _softened(images: Tensor) -> Tensor:
    return F.avg_pool2d(F.avg_pool2d(F.pad(images, (2, 2, 2, 2), mode="replicate"), 3, 1), 3, 1)


def _shifted(labels: Tensor, shift: Shift) -> Tensor:
    """Shift the last of some label maps [B,T,H,W] as its frame is."""
    return shift(labels[:, -1:].float())[:, 0]


def _pairs(frames: Tensor) -> tuple[Tensor, Tensor]:
    """Split [B,T,C,H,W] into the earlier and the later frames of all consecutive pairs, [N,C,H,W] each."""
    return fold_time(frames[:, :-1]), fold_time(frames[:, 1:])
