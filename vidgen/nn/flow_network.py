"""The included optical flow network."""

from pathlib import Path

from flow.engines import SHIPPED_WEIGHTS, load_network
from flow.network import FlowNetwork

__all__ = ["FlowNetwork", "load_flow_network"]


def load_flow_network(path: str | Path | None = None) -> FlowNetwork:
    """Load the included flow network, or one from `vidgen flow train`.

    `network(first, second)` takes images [N,3,H,W] in -1..1, and returns the flow [N,2,H,W] from the first into the second.
    Gradients reach the images. The weights are frozen until you call `requires_grad_()`.

    Raises:
        flow.errors.FlowError: the file is missing, or belongs to another network.
    """
    return load_network(path or SHIPPED_WEIGHTS)
