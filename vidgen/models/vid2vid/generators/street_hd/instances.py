"""Lets instance maps decide how many vehicles and people there are: all cells of an instance cast one vote for `tracks`."""

import torch
from torch import Tensor

from vidgen.media.imaging.areas import FIRST_OBJECT
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, RIDER, Group, Surface

_NUM_IDS = 65521
"""Ids are reduced by this prime, so that they fit a table, and a float holds them exactly."""
_BACKGROUND_SHARE = 0.9


def counted(classes: Tensor, ids: Tensor) -> Tensor:
    """Return a number above 0 for each vehicle and person of instance maps, and 0 elsewhere.

    Where the scenery has the id 0, any other id is an object. Otherwise small ids stand for whole classes, as in Cityscapes.
    Two-wheelers are not counted, since each is drawn as one object with its rider.

    Args:
        classes: those of the catalog, [N,h,w] like the ids.
    """
    is_scenery = classes < len(Surface)
    num_blank, num_scenery = (mask.sum((1, 2), keepdim=True) for mask in (is_scenery & (ids == 0), is_scenery))
    is_object = ids >= torch.where(num_blank >= _BACKGROUND_SHARE * num_scenery, 1, FIRST_OBJECT)
    is_traffic = ((classes >= Group.CAR) & (classes <= Group.PERSON)) | (classes == RIDER)
    return (1 + ids % _NUM_IDS) * (is_object & is_traffic)


def of_cells(ids: Tensor) -> Tensor:
    """Reduce `counted` maps to a row of cells, [N,P]. A cell belongs to an instance if any of its pixels does."""
    return ids.unflatten(2, (-1, CELL_PX)).unflatten(1, (-1, CELL_PX)).amax((2, 4)).flatten(1)


def largest(ids: Tensor, count: int) -> tuple[Tensor, Tensor]:
    """Return the numbers [N,count,1] of the largest objects among `counted` cells [N,P], and their cells, bool [N,count,P].

    Rows that are left over have no cells.
    """
    areas = torch.zeros(len(ids), 1 + _NUM_IDS, device=ids.device).scatter_add(1, ids, (ids > 0).float())
    numbers = areas.topk(count).indices[..., None]
    return numbers, (ids[:, None] == numbers) & (numbers > 0)


def around(box: Tensor, places: Tensor, is_member: Tensor) -> Tensor:
    """Widen boxes [N,K,4] of `Tracks` until they hold the places [N,2,P] on the cylinder of their cells, bool [N,K,P]."""
    middle, half = box[..., :2], box[..., 2:].exp() / 2
    first, last = (
        sign * torch.stack([torch.where(is_member, sign * places[:, None, axis], -torch.inf).amax(2) for axis in (0, 1)], dim=2)
        for sign in (-1, 1)
    )
    first, last = torch.minimum(first, middle - half), torch.maximum(last, middle + half)
    return torch.cat([(first + last) / 2, (last - first).clamp(min=1e-6).log()], dim=2)
