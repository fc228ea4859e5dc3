"""Fits each object to its labels, within its crop.

First, the four edges of its box move until its predicted outline lies on that of the labels. It is never bent, so a car stays
rigid. Each cell also keeps a running mean of what the labels say of it. Where they have agreed for some frames, they decide whether
it shows the object. Where they flicker, the predicted shape does. So an object fills a clean outline, and stays whole under a
ragged one.

Source: the forces: Thirion, "Image Matching as a Diffusion Process: An Analogy with Maxwell's Demons", 1998.
"""

from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.vid2vid.generators.street_hd import grids
from vidgen.models.vid2vid.generators.street_hd.catalog import CROP, CROP_SIZE, FAMILY_OF_CLASS, RIDER, Family, Group, Surface
from vidgen.models.vid2vid.generators.street_hd.geometry import families_of
from vidgen.models.vid2vid.generators.street_hd.object_coordinates import Crops, shares_of_box
from vidgen.models.vid2vid.generators.street_hd.track_management import ConfirmedTracks

_COARSE = (CROP_SIZE[0] // 2, CROP_SIZE[1] // 2)
"""Boxes are fitted at half the resolution of the crop."""
NUM_FIELDS = 4 + CROP_SIZE[0] * CROP_SIZE[1]
"""Those of a `Fit`."""
_SCENERY, _UNTOLD = len(Family), len(Family) + 1
_MAY_HIDE = (Surface.POLE, Surface.HOOD, Group.UNKNOWN)
_NUM_STEPS = 3
_BOX_RATE, _EVIDENCE_RATE = 0.75, 0.3
"""The share of each frame in the box, and in the mean evidence."""
_RELAXATION = 0.05
"""The share by which an edge returns toward its track in each frame, which matters once it is hidden."""
_STEP_GAIN, _MAX_STEP_CELLS, _DAMPING = 1.5, 6.0, 2.0
_MAX_OFFSET = 0.35
"""No edge moves further from its track's, in sides of the box."""
_EDGE_CELLS = 1.5
"""So near to the predicted edge, a cell that agrees with its label holds the box back."""
_KEPT_SHARES = (0.5, 0.8)
"""Labels that keep less than the first share of an object do not move it, and count half. From the second on, they count fully."""
_SURE = 0.45
"""From this mean evidence on, the labels decide."""
_SURE_CELLS = 4.0
"""The cells by which a unit of evidence moves the outline."""
_FAR_CELLS = 20.0
"""So far outside of an object, no pixel shows any of it, however small its cells are."""
_FILL_CELLS = {Family.VEHICLE: 2.0, Family.FIGURE: 5.0, Family.PLATE: 2.0}
"""How far a texture is continued beyond the predicted outline."""


class Fit(NamedTuple):
    """What M objects keep for the next frame; zeros for new ones.

    Attributes:
        offsets: [M,2,2], how far the left and right edges, and the upper and lower ones, lie from the track's; in its sides.
        usual: [M,*CROP_SIZE], the running mean of `evidence_of`.
    """

    offsets: Tensor
    usual: Tensor

    @classmethod
    def of_table(cls, table: Tensor) -> Fit:
        """Split a table [M,NUM_FIELDS]."""
        return cls(table[:, :4].reshape(-1, 2, 2), table[:, 4:].reshape(-1, *CROP_SIZE))

    @property
    def table(self) -> Tensor:
        """All fields side by side."""
        return torch.cat([field.flatten(1) for field in self], dim=1)

    def moved(self, box: Tensor) -> Tensor:
        """Apply the offsets to the boxes [N,K,4] of tracks."""
        first, last = self.offsets.view(len(box), -1, 2, 2).unbind(3)
        return box + torch.cat([box[..., 2:].exp() * (first + last) / 2, (1 + last - first).log()], dim=2)


class Maps(NamedTuple):
    """What N frames show.

    Attributes:
        labels: [N,H,W].
        classes: see `StreetNetwork`.
        instances: see `instances.counted`, at any size; None without instance maps.
    """

    labels: Tensor
    classes: Tensor
    instances: Tensor | None


def evidence_of(maps: Maps, confirmed: ConfirmedTracks, grid: Tensor) -> Tensor:
    """Tell where each crop has the labels of its object (1), where it has none (-1), and where they do not tell (0); [M,h,w].

    Args:
        grid: [N,K*h,w,2], where the cells lie in their frames, from -1 to 1.
    """
    count, num_rows, _ = confirmed.box.shape
    shape = count, num_rows, *CROP_SIZE
    shown = grids.looked_up(_meanings(grid.device)[maps.classes], _at(maps.labels, grid)).view(shape)
    families = families_of(confirmed.kind)
    is_alike = shown == families.argmax(2)[..., None, None]

    # Without instances, an object claims the labels of its family unless they lie in or nearer to the box of another one.
    depths = _depths_in_boxes(confirmed.box)
    numbers = torch.arange(num_rows, device=grid.device)
    is_rival = (families @ (families * confirmed.is_drawn).transpose(1, 2) > 0) & (numbers[:, None] != numbers)
    own_depth = depths.masked_fill((numbers[:, None] != numbers)[..., None, None], -torch.inf).amax(2)
    rival_depth = depths.masked_fill(~is_rival[..., None, None], -torch.inf).amax(2)
    is_own = is_alike & grids.nearest(rival_depth < own_depth.clamp(max=0), CROP_SIZE)
    is_empty = shown == _SCENERY
    if maps.instances is not None:
        ids, own_id = _at(maps.instances, grid).view(shape), confirmed.instance[..., None]
        is_counted = (ids > 0) & (own_id > 0)
        is_own = (is_counted & (ids == own_id)) | (~is_counted & is_own)  # ONNX Runtime cannot choose between flags
        may_be_hidden = depths.masked_fill((numbers[:, None] <= numbers)[..., None, None], -torch.inf).amax(2) > 0
        is_empty = is_empty | (is_counted & ~is_own & ~grids.nearest(may_be_hidden, CROP_SIZE))
    is_in_frame = (grid[..., 0].abs() < 1) & (grid[..., 1].abs() < 1)
    return ((is_own.to(grid.dtype) - is_empty.to(grid.dtype)) * is_in_frame.view(shape)).flatten(0, 1)


@torch.no_grad()
def refitted(before: Fit, is_known: Tensor, distance: Tensor, evidence: Tensor) -> Fit:
    """Update the fits with a frame.

    Args:
        is_known: bool [M], False for new objects.
        distance, evidence: [M,*CROP_SIZE], that of `Crops`, and that within the boxes that `before` gives.
    """
    is_known = is_known[:, None, None]
    shifts = _registered(distance[:, None], evidence[:, None])
    found = _shifted(evidence[:, None], shifts, CROP_SIZE)[:, 0]
    was_inside = (before.usual > 0) * found.abs()
    kept = 1 - (was_inside * (found < 0)).sum((1, 2), keepdim=True) / (was_inside.sum((1, 2), keepdim=True) + 1)
    trust = ((kept - _KEPT_SHARES[0]) / (_KEPT_SHARES[1] - _KEPT_SHARES[0])).clamp(0, 1)
    shifts = shifts * torch.where(is_known, _BOX_RATE * trust, 1.0)

    sides = 1 + before.offsets.diff(dim=2)
    offsets = ((1 - _RELAXATION * trust) * before.offsets + sides * shifts).clamp(-_MAX_OFFSET, _MAX_OFFSET)
    evidence = _shifted(evidence[:, None], (offsets - before.offsets) / sides, CROP_SIZE)[:, 0]
    return Fit(offsets, torch.lerp(before.usual, evidence, torch.where(is_known, _EVIDENCE_RATE * (1 + trust) / 2, 1.0)))


def outlined(crops: Crops, fit: Fit, families: Tensor) -> Crops:
    """Give objects the outlines of their labels, where those are sure. `families` [M,len(Family)] has a 1 for that of each."""
    rows, columns = (_blur(side, families.device) for side in CROP_SIZE)
    sureness, reach = rows @ fit.usual @ columns.T, families @ families.new_tensor([_FILL_CELLS[family] for family in Family])
    filled = torch.minimum(_SURE_CELLS * (sureness - _SURE), crops.distance + reach[:, None, None])
    limit = torch.where(sureness < 0, _SURE_CELLS * (sureness + _SURE), torch.inf)
    distance = torch.minimum(torch.maximum(crops.distance, filled), limit)

    # An object that has no label anywhere does not show on poles and on other objects either.
    usual = fit.usual * (crops.distance > 0)
    is_invented = (usual.amax((1, 2), keepdim=True) <= 0) & (usual.amin((1, 2), keepdim=True) < -_SURE)
    distance = torch.where(is_invented, distance.clamp(max=-_FAR_CELLS), distance)

    # What is not drawn casts no shadow.
    drawn, whole = ((maps > 0).sum((1, 2), keepdim=True) for maps in (distance, crops.distance))
    return crops._replace(distance=distance, shadow=crops.shadow * (2 * drawn / (whole + 1)).clamp(max=1))


def _registered(distance: Tensor, evidence: Tensor) -> Tensor:
    """Return the shifts [M,2,2] of the edges that bring the zeros of a distance [M,1,h,w] onto the outline of the labels."""
    padded = F.pad(F.avg_pool2d(distance, 2), (1, 1, 1, 1), mode="replicate")
    distance = padded[..., 1:-1, 1:-1]
    slopes = torch.cat([padded[..., 1:-1, 2:] - padded[..., 1:-1, :-2], padded[..., 2:, 1:-1] - padded[..., :-2, 1:-1]], dim=1)
    inward = slopes * torch.rsqrt(slopes.square().sum(1, keepdim=True) + 1)
    left, top, right, bottom = CROP
    cell = distance.new_tensor([[(right - left) / CROP_SIZE[1]], [(bottom - top) / CROP_SIZE[0]]])
    columns, rows = (shares.clamp(0, 1) for shares in _edge_shares(_COARSE, distance.device))

    def at_edges(maps: Tensor) -> Tensor:
        return torch.stack([maps[:, 0].sum(1) @ columns, maps[:, 1].sum(2) @ rows], dim=1)

    # A cell on the wrong side of the outline pulls it toward itself.
    pulls, holds = distance.clamp(-_MAX_STEP_CELLS, _MAX_STEP_CELLS) * inward, inward.square()
    is_inside, is_on_edge, shifts = distance.sign(), distance.abs() < _EDGE_CELLS, distance.new_zeros(len(distance), 2, 2)
    for _ in range(_NUM_STEPS):
        found = _shifted(evidence, shifts, _COARSE)
        wrong = (-found * is_inside).relu()
        weights = torch.maximum(wrong, found.abs() * is_on_edge)
        shifts = shifts + _STEP_GAIN * cell * at_edges(wrong * pulls) / (at_edges(weights * holds) + _DAMPING)
    return shifts


def _shifted(maps: Tensor, shifts: Tensor, size: tuple[int, int]) -> Tensor:
    """Resample crops [M,C,h,w] for boxes whose edges have moved by [M,2,2] of their sides."""
    left, top, right, bottom = CROP
    columns, rows = _edge_shares(size, maps.device)
    x = 2 * (grids.middles(size[1], maps.device) + shifts[:, 0] @ columns.T / (right - left))
    y = 2 * (grids.middles(size[0], maps.device) + shifts[:, 1] @ rows.T / (bottom - top))
    grid = torch.stack(torch.broadcast_tensors(x[:, None], y[..., None]), dim=3)
    return F.grid_sample(maps, grid, padding_mode="border", align_corners=False)


def _edge_shares(size: tuple[int, int], device: torch.device) -> tuple[Tensor, Tensor]:
    """Return how far each column [w,2] and each row [h,2] of a crop moves with either edge of its box."""
    return _of_edges(size, 0, device), _of_edges(size, 1, device)


@grids.constant
def _of_edges(size: tuple[int, int], axis: int, device: torch.device) -> Tensor:
    shares = shares_of_box(size, device)[axis].flatten()
    return torch.stack([0.5 - shares, 0.5 + shares], dim=1)


def _depths_in_boxes(box: Tensor) -> Tensor:
    """Return the radians by which the coarse cells of each of K crops lie inside each of the K boxes; [N,K,K,h/2,w/2]."""
    middles, sides = box[..., :2, None, None], box[..., 2:, None, None].exp()
    across, down = (
        sides[:, None, :, axis] / 2
        - ((middles[:, :, axis] + sides[:, :, axis] * shares)[:, :, None] - middles[:, None, :, axis]).abs()
        for axis, shares in enumerate(shares_of_box(_COARSE, box.device))
    )
    return torch.minimum(across, down)


def _at(ids: Tensor, grid: Tensor) -> Tensor:
    """Read maps [N,H,W] at the nearest pixels; [N,P]."""
    _, height, width = ids.shape
    x, y = (((grid[..., axis] + 1) * (side / 2)).long().clamp(0, side - 1) for axis, side in enumerate((width, height)))
    return ids.flatten(1).gather(1, (width * y + x).flatten(1))


@grids.constant
def _meanings(device: torch.device) -> Tensor:
    """Return the family of each class, or `_SCENERY`, or `_UNTOLD` for those that may stand in front of an object."""
    meanings = [FAMILY_OF_CLASS.get(one, _UNTOLD if one in _MAY_HIDE else _SCENERY) for one in range(1 + RIDER)]
    return torch.tensor(meanings, device=device)


@grids.constant
def _blur(count: int, device: torch.device) -> Tensor:
    """Return the matrix that blurs a row of cells just enough to smooth its steps."""
    places = torch.arange(count, dtype=torch.float32, device=device)
    return (-(places - places[:, None]).square().clamp(max=30)).softmax(1)
