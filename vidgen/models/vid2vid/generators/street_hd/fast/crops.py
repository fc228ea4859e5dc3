"""Object coordinates, without running the network for plates.

About half of all objects are plates, and they have the same coordinates in every pose.
"""

import torch
from torch import Tensor

from flow.warp import is_plain_inference
from vidgen.models.networks.derived import derived
from vidgen.models.vid2vid.generators.street_hd.catalog import CROP_SIZE, STYLE_KINDS
from vidgen.models.vid2vid.generators.street_hd.object_coordinates import Crops, ObjectCoordinateNetwork, Objects, is_solid


def crops_of(network: ObjectCoordinateNetwork, objects: Objects, outline: Tensor) -> Crops:
    """See `ObjectCoordinateNetwork.forward`."""
    if not is_plain_inference():
        crops: Crops = network(objects, outline)
        return crops
    maps = derived(network, _of_each_style).index_select(1, objects.style)
    solid = is_solid(objects.style).nonzero()[:, 0]
    if len(solid):
        solids = Objects(*(field[solid] for field in objects))
        maps[:, solid] = torch.stack(network(solids, outline[solid]))
    return Crops(*maps)


def _of_each_style(network: ObjectCoordinateNetwork) -> Tensor:
    """Return the maps [C,len(STYLE_KINDS),*CROP_SIZE] of all styles in some pose."""
    styles = torch.arange(len(STYLE_KINDS), device=network.styles.weight.device)
    ones = network.styles.weight.new_ones(len(styles), 4)
    objects = Objects(styles, view=ones[:, 0], box=ones, paint=ones[:, :3], gait=ones[:, :2], tint=ones[:, :3])
    return torch.stack(network(objects, ones.new_zeros(len(styles), 1, *CROP_SIZE)))
