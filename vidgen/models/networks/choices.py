"""Options of the building blocks, as named in configurations. Does not import torch."""

from typing import Literal

NormKind = Literal["batch", "instance", "none"]
Upsampling = Literal["transposed", "resize"]

GanObjective = Literal["least_squares", "hinge", "vanilla"]
CriticObjective = Literal["least_squares", "hinge", "vanilla", "wasserstein"]
"""A "wasserstein" critic also needs `vidgen.models.networks.losses.gradient_penalty`."""

DiscriminatorInput = Literal["features", "pixels", "segmentation"]
"""Input of the discriminator used with the feature losses:

- features: normalized features of the pretrained network.
- pixels: tiles of about 22 pixels.
- segmentation: pixels; it classifies each one as its class or as generated. Source: Sushko et al., "You Only Need
  Adversarial Supervision for Semantic Image Synthesis" (OASIS), ICLR 2021.
"""

Form = Literal["paper", "gru", "stretched", "image", "residual"]
"""How a unit mixes its features x with an image I of their size ([.,.] concatenates channels, P projects x if widths differ):

- paper: m = sigmoid(conv([x, I])), z = f(conv([m x, I])), n = sigmoid(conv([x, I])), y = (1 - n) z + n P(x); equations 3 to 7.
- gru: the same with the gate inverted, as in a gated recurrent unit: y = (1 - u) P(x) + u z.
- stretched: gru with leaky ReLU gates, scaled to 0..1 over each map. The release's decoder.
- image: the mask applies to the contribution of the image, x' = x + m conv(I), and y = P(x) + conv(f(N(conv(f(N(x')))))). The
release's encoder
  and discriminator.
- residual: y = P(x) + f(conv([x, I])), without masks: the paper's baseline.
"""

HintNormalization = Literal["picture", "data"]
SkipKind = Literal["paper", "symmetric"]

LevelNorm = Literal["batch", "none"]
MIN_SIDE = 12
"""Shortest side of a level of the pyramid of a single image, in pixels: the discriminators see 11."""
