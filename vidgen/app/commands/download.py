"""`vidgen models download`: fetch pretrained networks ahead of their first use."""

from typing import Annotated, Any

from vidgen.errors import ConfigError
from vidgen.models.weights import hub
from vidgen.system import durable
from vidgen.system.tasks import Argument, Task


class Download(Task):
    """Download the pretrained networks, to work offline later.

    They are sam2.1-hiera-tiny (156 MB), dinov2-small (88 MB), owlvit-base-patch32 (613 MB) and resnet18.a1_in1k (47 MB), all
    under the Apache-2.0 license. Without a NAME, all four are downloaded. Prints their folders.
    """

    examples = "vidgen models download"

    names: Annotated[tuple[str, ...], Argument("[NAME]...")] = ()

    def check(self) -> None:
        """Check the names."""
        self._networks()

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Fetch what is missing, and check what is there."""
        return {network.name: str(hub.fetch(network)) for network in self._networks()}

    def _networks(self) -> list[hub.Network[Any]]:
        known = hub.NETWORKS | {network.repository: network for network in hub.NETWORKS.values()}
        if unknown := [name for name in self.names if name not in known]:
            raise ConfigError(f"{unknown[0]!r} is not a known pretrained network; expected {' or '.join(hub.NETWORKS)}")
        return [known[name] for name in self.names or hub.NETWORKS]
