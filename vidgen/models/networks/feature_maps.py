"""The pretrained networks whose features serve losses and labels, and the shapes of their maps. Does not import torch."""

import os
from dataclasses import dataclass
from typing import Final, Literal

from vidgen.errors import ConfigError

FeatureNetwork = Literal["resnet18", "efficientnet_lite0"]
RESNET18: Final = "resnet18"
LITE0: Final = "efficientnet_lite0"
NETWORK_VARIABLE = "VIDGEN_FEATURE_NETWORK"


@dataclass(frozen=True)
class FeatureMaps:
    """The maps that a network returns, shallow to deep.

    Attributes:
        critic_stride: of the deepest map that is worth its time to a discriminator.
    """

    channels: tuple[int, ...]
    strides: tuple[int, ...]
    critic_stride: int

    def count_to(self, stride: int) -> int:
        """Count the maps up to a stride."""
        return sum(own <= stride for own in self.strides)

    def between(self, finest: int, coarsest: int) -> slice:
        """Select one map for each stride in a range, with both ends."""
        return slice(max(0, self.count_to(finest) - 1), self.count_to(coarsest))


FEATURE_MAPS: dict[FeatureNetwork, FeatureMaps] = {
    RESNET18: FeatureMaps((64, 64, 128, 256, 512), (2, 4, 8, 16, 32), critic_stride=16),
    LITE0: FeatureMaps((32, 16, 24, 40, 112, 320), (2, 2, 4, 8, 16, 32), critic_stride=32),
}


def default_network() -> FeatureNetwork:
    """Return the network for new runs and heads: ResNet-18, unless VIDGEN_FEATURE_NETWORK names the other.

    Raises:
        ConfigError: it names neither.
    """
    name = os.environ.get(NETWORK_VARIABLE) or RESNET18
    if name not in FEATURE_MAPS:
        raise ConfigError(f"{NETWORK_VARIABLE}={name}: expected {' or '.join(FEATURE_MAPS)}")
    return name
