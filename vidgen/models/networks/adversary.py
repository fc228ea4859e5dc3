"""A discriminator with its objective, image pool and loss weights, shared by all translators."""

from collections.abc import Sequence
from dataclasses import dataclass

import torch
from torch import Tensor, nn

from vidgen.models.networks.choices import CriticObjective
from vidgen.models.networks.image_pool import ImagePool
from vidgen.models.networks.losses import (
    DiscriminatorFeatures,
    accuracy,
    feature_matching,
    gradient_penalty,
    multiscale_adversarial,
)
from vidgen.types import Losses


@dataclass(frozen=True)
class Adversary:
    """A patch, pixel or multi-scale discriminator and the losses of the generator and the discriminator.

    The translator owns the discriminator (and the pool) as submodules.

    Attributes:
        discriminator: [N,C,H,W] -> the outputs of its stages, the last being the logits; for several scales, a list of those,
            finest first; it then also takes `num_scales`.
        objective: "wasserstein" adds the gradient penalty.
        pool: history of generated images (Shrivastava et al., CVPR 2017).
        prefix, suffix: for the names of the losses: `<prefix>gan<suffix>`, `<prefix>discriminator<suffix>_real`.
    """

    discriminator: nn.Module
    objective: CriticObjective = "least_squares"
    gan_weight: float = 1.0
    feature_matching_weight: float = 0.0
    penalty_weight: float = 0.0
    pool: ImagePool | None = None
    prefix: str = ""
    suffix: str = ""

    def features(self, images: Tensor, num_scales: int | None = None) -> DiscriminatorFeatures:
        """[scale][stage] outputs for images [N,C,H,W], the condition among their channels."""
        features = self.discriminator(images) if num_scales is None else self.discriminator(images, num_scales)
        return [features] if isinstance(features[0], Tensor) else features

    def generator_losses(
        self, fakes: Sequence[Tensor], real: Tensor, *, num_scales: int | None = None, factor: float = 1.0
    ) -> Losses:
        """Adversarial loss and feature matching of the generator, summed over `fakes`.

        Args:
            fakes: versions of the generated images (after and before blending, for instance), [N,C,H,W] each.
            real: the ground truth under the same condition, [N,C,H,W].
            num_scales: scales in use, if not all have been added yet.
            factor: for the adversarial loss.
        """
        truth = None
        if self.feature_matching_weight:
            with torch.no_grad():
                truth = self.features(real, num_scales)
        adversarial, matching = [], []
        for fake in fakes:
            features = self.features(fake, num_scales)
            adversarial.append(multiscale_adversarial(features, real=True, learner="generator", objective=self.objective))
            if truth is not None:
                matching.append(feature_matching(features, truth))
        losses = {f"{self.prefix}gan{self.suffix}": self.gan_weight * factor * torch.stack(adversarial).sum()}
        if matching:
            name = f"{self.prefix}feature_matching{self.suffix}"
            losses[name] = self.feature_matching_weight * torch.stack(matching).sum()
        return losses

    def discriminator_losses(
        self, fakes: Sequence[Tensor], real: Tensor, *, num_scales: int | None = None, accuracies: dict[str, Tensor] | None = None
    ) -> Losses:
        """Half the sum of the losses on real and on generated images; the real one counts once per fake, as published.

        Gradients do not reach `fakes`. The accuracy on the first of them is entered in `accuracies`.
        """
        fakes = [fake.detach() if self.pool is None else self.pool(fake) for fake in fakes]
        of_real = self.features(real, num_scales)
        truth = multiscale_adversarial(of_real, real=True, learner="discriminator", objective=self.objective)
        of_fakes = [self.features(fake, num_scales) for fake in fakes]
        terms = [multiscale_adversarial(each, real=False, learner="discriminator", objective=self.objective) for each in of_fakes]
        name = f"{self.prefix}discriminator{self.suffix}"
        if accuracies is not None:
            accuracies[name] = accuracy([stages[-1] for stages in of_fakes[0]], [stages[-1] for stages in of_real], self.objective)
        losses = {f"{name}_real": 0.5 * len(fakes) * truth, f"{name}_fake": 0.5 * torch.stack(terms).sum()}
        if self.objective == "wasserstein":
            penalties = [gradient_penalty(lambda images: self.features(images)[-1][-1], real, fake) for fake in fakes]
            losses[f"{name}_penalty"] = self.penalty_weight * torch.stack(penalties).sum()
        return losses
