"""Track management: decides which tracks are drawn, and as what. An object exists for good, or not at all.

The decision may read the tracks of the next frames. An object then begins only if it is still seen in the last of them, or hidden
by a nearer one. It is drawn through the frames in which it is missed, and its box is smoothed in both directions. Without later
frames, it begins once it has been seen a few times. Either way, it keeps its kind and its heading from the moment at which it is
large enough to show them.

Source: the smoother: Rauch, Tung and Striebel, "Maximum Likelihood Estimates of Linear Dynamic Systems", 1965.
"""

from collections.abc import Sequence
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.vid2vid.generators.street_hd.catalog import FOCAL_LENGTH, FRAME_ANGLE, KINDS, Family
from vidgen.models.vid2vid.generators.street_hd.geometry import families_of
from vidgen.models.vid2vid.generators.street_hd.tracks import NUM_TRACKS, Tracks, one_frame_later, rows

_PATIENCE = 3
"""Without later frames, an object must be seen so often to begin, and missed more often than this to end."""
_SEEN_SHARE = 0.7
"""With later frames, it must be seen or hidden in this share of them."""
_CLEARLY_NEARER = 1.2
"""The ratio of disparities from which one object hides another. Below it, both tracks may follow the same object."""
_SHOWS_KIND, _SHOWS_HEADING = 0.02, 0.04
"""Radians. An object that is lower than the first may still become another kind, and one below the second may turn around."""
_LOYALTY = 0.5
"""By how much the votes must favor that."""
_MOTION_VOTES, _CLEAR_SPEED = 1.0, 0.3
"""What moves points the way it goes. That counts as so many votes, once it covers this share of its height in a frame."""
_VIEW_LAG = 3
"""The frames by which a running mean of votes lags behind them."""
_CYCLE_S = 1.05
"""The time of two steps, or of one turn of the pedals."""


class ConfirmedTracks(NamedTuple):
    """The tracks of N frames as they are drawn, from near to far; [N,NUM_TRACKS,C] each. The ones that are drawn come first.

    Attributes:
        is_drawn: 1 or 0.
        box, box_before: the middle and the log sides on the cylinder, in this frame and in the previous one.
        velocity: the mean of that of `Tracks` over the look-ahead.
        disparity, stride, identity: see `Tracks`.
        view: the cosine and the sine of the view angle.
        kind: 1 for its kind, and 0 for the others.
        phase: the cycles of its steps so far.
        paint: the color that the user has chosen, and 1; or four zeros.
        instance: that of `Tracks` if it is seen in this frame, or 0.
    """

    is_drawn: Tensor
    box: Tensor
    box_before: Tensor
    velocity: Tensor
    disparity: Tensor
    stride: Tensor
    identity: Tensor
    view: Tensor
    kind: Tensor
    phase: Tensor
    paint: Tensor
    instance: Tensor

    @classmethod
    def of_table(cls, table: Tensor) -> ConfirmedTracks:
        """Split a table [N,NUM_TRACKS,NUM_FIELDS]."""
        return cls(*table.split(list(_FIELDS), dim=2))

    @property
    def table(self) -> Tensor:
        """All fields side by side."""
        return torch.cat(self, dim=2)


_FIELDS = (1, 4, 4, 4, 1, 1, 1, 2, len(KINDS), 1, 4, 1)
NUM_FIELDS = sum(_FIELDS)


def choose(
    window: Sequence[Tracks], before: ConfirmedTracks, is_new: Tensor, look_ahead: int, interval_s: float
) -> ConfirmedTracks:
    """Confirm the tracks of one frame.

    Args:
        window: the tracks of that frame, and of up to `look_ahead` later frames of its shot.
        before: the confirmed tracks of the previous frame.
        is_new: bool [N], True where a shot begins.
        interval_s: the time between two frames.
    """
    now, is_new = window[0], is_new[:, None, None]
    later = _aligned(window)
    is_same = ((now.identity == before.identity.transpose(1, 2)) & (now.hits > 0) & ~is_new).to(now.box.dtype)
    last = ConfirmedTracks.of_table(is_same @ (before.is_drawn * before.table))
    was_drawn = last.is_drawn > 0

    box = _smoothed_box(later)
    is_hidden = _is_hidden(later)
    goes_on = was_drawn & (_goes_on(later, box) | is_hidden[:, 0])
    is_drawn = (now.hits > 0) & (goes_on | _begins(later, is_hidden, is_new, look_ahead))
    keeps_kind, keeps_heading = (was_drawn & (last.box[..., 3:].exp() > least) for least in (_SHOWS_KIND, _SHOWS_HEADING))
    is_seen = _is_seen(later)
    weights = is_seen / is_seen.sum(1, keepdim=True).clamp(min=1)
    kind_votes, view_votes, velocity = ((weights * each).sum(1) for each in (later.kind_votes, later.view_votes, later.velocity))
    kind = F.one_hot((kind_votes + _LOYALTY * last.kind).argmax(2), len(KINDS)).to(box.dtype)

    # An outline shows an object's axis well, but hardly which end is its front. Its motion does.
    twice = later.view_votes[:, : 1 + 2 * _VIEW_LAG, :, 2:].sum(1)
    angle = torch.atan2(twice[..., 1:], twice[..., :1] + 1e-9) / 2
    axis = torch.cat([torch.cos(angle), torch.sin(angle)], dim=2)
    heading = view_votes[..., :2] + _MOTION_VOTES * _way_of(velocity, box)
    points_along = (axis * (heading * ~keeps_heading + _LOYALTY * last.view)).sum(2, keepdim=True) >= 0

    confirmed = ConfirmedTracks(
        is_drawn=is_drawn.to(box.dtype),
        box=box,
        box_before=torch.where(was_drawn, last.box, box),
        velocity=velocity,
        disparity=now.disparity,
        stride=now.stride,
        identity=now.identity,
        view=torch.where(points_along, axis, -axis),
        kind=torch.where(keeps_kind, last.kind, kind),
        phase=(last.phase + interval_s / _CYCLE_S) % 1,
        paint=is_same @ before.paint,  # also through frames in which it is not drawn
        instance=now.instance * _is_seen(now),
    )
    return ConfirmedTracks.of_table(rows(confirmed.table, _nearness(confirmed).topk(NUM_TRACKS).indices))


def _aligned(window: Sequence[Tracks]) -> Tracks:
    """Return the tracks of the first frame in each of the W frames, [N,W,NUM_TRACKS,C]. They are zeros once they have ended."""
    tables = torch.stack([tracks.table for tracks in window], dim=1)
    every = Tracks.of_table(tables)
    is_same = (every.identity[:, :1] == every.identity.transpose(2, 3)) & (every.hits.transpose(2, 3) > 0)
    return Tracks.of_table(is_same.to(tables.dtype) @ tables)


def _is_seen(tracks: Tracks) -> Tensor:
    return (tracks.hits > 0) & (tracks.misses == 0)


def _is_hidden(tracks: Tracks) -> Tensor:
    """Tell which objects are missed because their middle lies behind a nearer one."""
    is_seen = _is_seen(tracks)
    is_behind = is_seen.transpose(2, 3) & (tracks.disparity.transpose(2, 3) > _CLEARLY_NEARER * tracks.disparity)
    for axis in (0, 1):
        middle, side = tracks.box[..., axis, None], tracks.box[..., 2 + axis, None].exp()
        is_behind = is_behind & (2 * (middle - middle.transpose(2, 3)).abs() < side.transpose(2, 3))
    return is_behind.any(-1, keepdim=True) & (tracks.hits > 0) & ~is_seen


def _begins(later: Tracks, is_hidden: Tensor, is_new: Tensor, look_ahead: int) -> Tensor:
    """Tell which objects will last. In the first frame of a shot, so do those that are about to leave the frame."""
    is_seen = _is_seen(later)
    hits = later.hits.amax(1)
    lasts = (is_seen | is_hidden)[:, -1] & (hits >= _PATIENCE) & (hits + is_hidden.sum(1) >= _SEEN_SHARE * (1 + look_ahead))
    leaves = (is_seen & _is_at_the_edge(later.box)).any(1) & is_seen[:, :_PATIENCE].all(1)
    is_there = (hits >= _SEEN_SHARE * is_seen.shape[1]) | leaves
    return is_seen[:, 0] & ((is_new & is_there) | lasts)


def _goes_on(later: Tracks, box: Tensor) -> Tensor:
    """Tell which objects will be seen again, or may be. One that leaves the frame is drawn until it is gone."""
    num_later = later.hits.shape[1] - 1
    return _is_seen(later).any(1) | (later.misses[:, 0] + num_later <= _PATIENCE) | _is_at_the_edge(box)


def _is_at_the_edge(box: Tensor) -> Tensor:
    return box[..., :1].abs() + box[..., 2:3].exp() / 2 > FRAME_ANGLE


def _smoothed_box(later: Tracks) -> Tensor:
    """Pass the corrections of the later frames back to the box of the first."""
    a, b, c = later.variances.unbind(3)
    next_a, next_b, next_c = one_frame_later(later.variances).unbind(3)
    ahead = torch.stack([a + b, b, b + c, c], dim=3).unflatten(3, (2, 2))
    inverse = torch.stack([next_c, -next_b, -next_b, next_a], dim=3).unflatten(3, (2, 2))
    gains = ahead @ inverse / (next_a * next_c - next_b * next_b).clamp(min=1e-20)[..., None, None]
    corrections = later.correction.unflatten(3, (2, 4))

    shift = torch.zeros_like(corrections[:, 0])
    for time in range(later.box.shape[1] - 1, 0, -1):
        shift = gains[:, time - 1] @ (shift + corrections[:, time])
    return later.box[:, 0] + shift[:, :, 0]


def _way_of(velocity: Tensor, box: Tensor) -> Tensor:
    """Return how surely each object moves away from the camera, and to the right; [N,K,2] in -1..1."""
    heights = torch.cat([-velocity[..., 3:], velocity[..., :1]], dim=2) / box[..., 3:].exp()
    return torch.tanh(heights / _CLEAR_SPEED)


def _nearness(confirmed: ConfirmedTracks) -> Tensor:
    """Return how far below the horizon each object meets the ground, [N,K]. Those that are not drawn come last."""
    foot = confirmed.box[..., 1] + confirmed.box[..., 3].exp() / 2
    of_plates = confirmed.disparity[..., 0] * torch.cos(confirmed.box[..., 0]) / FOCAL_LENGTH
    nearness = torch.where(families_of(confirmed.kind)[..., Family.PLATE] > 0, of_plates, foot)
    return torch.where(confirmed.is_drawn[..., 0] > 0, nearness, -torch.inf)
