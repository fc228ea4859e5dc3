"""The discriminator of style2paints V1, which predicts the style of an image, and the losses of the generator and the
discriminator.

Source: Zhang et al., "Style Transfer for Anime Sketches with Enhanced Residual U-net and Auxiliary Classifier GAN", ACPR 2017,
equations 3 and 4.
"""

from dataclasses import dataclass
from typing import Literal

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.models.networks.choices import NormKind
from vidgen.models.networks.losses import accuracy, adversarial
from vidgen.models.networks.style_unet import Conv, initialize_he
from vidgen.types import Losses

StyleObjective = Literal["bce", "mse", "literal"]
_FLOOR = 0.1
_EPSILON = 1e-6


class StyleDiscriminator(nn.Module):
    """Predicts the style hint of an image, without seeing the drawing: one logit for each number of the hint.

    Stacked 4x4 convolutions of stride 2 as in DCGAN, the mean over all positions, and a linear layer.

    Args:
        num_styles: length of a hint (4096 in the paper); 0 for no style head.
        has_realness: add a second head with one logit, real or generated, for steps with the plain DCGAN objective.
    """

    def __init__(
        self, num_styles: int, *, base_channels: int = 64, num_layers: int = 4, norm: NormKind = "none", has_realness: bool = False
    ) -> None:
        super().__init__()
        layers: list[nn.Module] = []
        before = 3
        for layer in range(num_layers):
            width = base_channels * 2 ** min(layer, 3)
            layers.append(Conv(before, width, halves=True, norm=norm if layer else "none"))
            before = width
        self.layers = nn.Sequential(*layers)
        self.styles = nn.Linear(before, num_styles) if num_styles else None
        self.realness = nn.Linear(before, 1) if has_realness else None
        initialize_he(self)

    def forward(self, images: Tensor, *, realness: bool = False) -> Tensor:
        """[N,3,H,W] in -1..1 -> float32 logits [N,num_styles], or [N,1] for realness."""
        head = self.realness if realness else self.styles
        if head is None:
            raise ValueError(f"this discriminator has no head for {'realness' if realness else 'styles'}")
        features = self.layers(images).mean((-2, -1))
        logits: Tensor = head(features)
        return logits.float()


def soft_targets(hints: Tensor) -> Tensor:
    """Targets of the discriminator for normalized hints [N,K]: 0.1 to 0.9, since 0 means generated."""
    return _FLOOR + (1 - 2 * _FLOOR) * torch.sigmoid(hints)


@dataclass(frozen=True)
class StyleAdversary:
    """The style discriminator and the losses of generator and discriminator.

    Attributes:
        objective: "bce", binary cross-entropy with the style as soft target, 0 for generated images; "mse", squared error
            instead; "literal", equation 3 as printed, log(D + 1 - V) + log(1 - D(G)), whose first term rises with D for any V, so
            the style is lost.
        matches: the generator aims for the soft target of the desired style instead of raising all outputs.
        gan_weight: of the generator's loss.
    """

    discriminator: StyleDiscriminator
    objective: StyleObjective = "bce"
    matches: bool = True
    gan_weight: float = 1.0

    def generator_losses(self, fake: Tensor, target: Tensor, *, realness: bool = False, factor: float = 1.0) -> Losses:
        """Loss of the generator.

        Args:
            fake: [N,3,H,W].
            target: soft targets [N,K] of the desired styles.
            realness: use the plain objective of equation 4 in this step.
        """
        logits = self.discriminator(fake, realness=realness)
        if realness:
            loss = adversarial(logits, real=True, learner="generator", objective="vanilla")
        else:
            wanted = target if self.matches else torch.ones_like(target)
            if self.objective == "mse":
                loss = F.mse_loss(logits, wanted)
            else:  # non-saturating: -log D rather than log(1 - D)
                loss = F.binary_cross_entropy_with_logits(logits, wanted)
        return {"gan": self.gan_weight * factor * loss}

    def discriminator_losses(
        self, fake: Tensor, real: Tensor, target: Tensor, *, realness: bool = False, accuracies: dict[str, Tensor] | None = None
    ) -> Losses:
        """Losses of the discriminator; gradients do not reach `fake`.

        Args:
            target: soft targets [N,K] of the real images.
            accuracies: gets the discriminator's. A real image should have the higher mean output.
        """
        of_real, of_fake = (self.discriminator(images, realness=realness) for images in (real, fake.detach()))
        if accuracies is not None:
            accuracies["discriminator"] = accuracy([of_fake.flatten(1).mean(1)], [of_real.flatten(1).mean(1)], "wasserstein")
        if realness:
            losses = [
                adversarial(logits, real=is_real, learner="discriminator", objective="vanilla")
                for logits, is_real in ((of_real, True), (of_fake, False))
            ]
        elif self.objective == "mse":
            losses = [F.mse_loss(of_real, target), of_fake.square().mean()]
        else:
            as_generated = F.binary_cross_entropy_with_logits(of_fake, torch.zeros_like(of_fake))
            if self.objective == "bce":
                losses = [F.binary_cross_entropy_with_logits(of_real, target), as_generated]
            else:
                losses = [-(torch.sigmoid(of_real) + 1 - target + _EPSILON).log().mean(), as_generated]
        return {"discriminator_real": losses[0], "discriminator_fake": losses[1]}
