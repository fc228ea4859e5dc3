"""Follows objects from frame to frame, in a table with a fixed number of rows.

Every cell of an object votes for its whole box, and says how wrong it may be. A track takes the mean of the votes that resemble its
own box as the measurement of a Kalman filter. A peak of the score that no track explains starts a new one, if it lies on the
labels of an object. An instance casts one vote, and gets a track of its own. `track_management` decides which tracks are drawn.

Source: Bewley et al., "Simple Online and Realtime Tracking", ICIP 2016.
"""

from collections.abc import Callable
from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.vid2vid.generators.street_hd import grids, instances
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import FOCAL_LENGTH, KINDS
from vidgen.models.vid2vid.generators.street_hd.geometry import Geometry, Labels, families_of

NUM_TRACKS = 64
NUM_IDENTITIES = 256
"""Styles and paints repeat after so many objects."""
_NUM_VOTES = 1024
_BIRTH_SCORE, _SEEN_SCORE, _MIN_SCORE = 0.38, 0.2, 0.1
"""The scores with which a peak starts a track, with which it confirms one, and with which a cell votes."""
_MAX_MISSES = 8
"""A track ends after so many frames without a peak, or after as many as it has had peaks."""
_SLACK = 0.012
"""Radians that are added to the sides of boxes when they are compared, since small objects move by more than their size."""
_SHIFT_SCALE, _GROWTH_SCALE = 0.45, 0.55
"""Two boxes resemble each other by 1 / e if they lie so many sides apart, or if a side differs by this logarithm."""
_MIN_VOTE, _NEW_BELOW, _SAME_ABOVE = 0.08, 0.45, 0.7
"""The resemblance with which a vote counts, below which a peak is a new object, and above which two tracks are one."""
ACCELERATION, _FIRST_SPEED = 0.02, 0.1
"""The deviations of an object's change of velocity in a frame, and of its velocity at first; in sides of its box."""
_SAME_ID_GAIN = 3.0
"""The factor on the resemblance of an instance and the track that had its id. Some maps number their objects anew in each frame."""
_LOOK_GAIN = 0.25
"""The share of each frame's votes in a track's depth, view, kind and stride."""


class Tracks(NamedTuple):
    """The objects of N videos, [N,NUM_TRACKS,C] each. Rows without hits are free.

    Attributes:
        box, velocity: the middle and the log sides on the cylinder, and their change in a frame if the camera stood still; 4 each.
        correction: what this frame's votes have added to those two; 8.
        variances: of the box, of box and velocity together, and of the velocity, in sides of the box; 3.
        disparity, view_votes, kind_votes, stride: the running means of what `Geometry` has.
        score: of its peak in this frame, or 0.
        hits, misses: the frames in which it has had a peak, and those since the last one.
        identity: a whole number below `NUM_IDENTITIES`.
        instance: what `instances.counted` had for it when it was last seen.
    """

    box: Tensor
    velocity: Tensor
    correction: Tensor
    variances: Tensor
    disparity: Tensor
    view_votes: Tensor
    kind_votes: Tensor
    stride: Tensor
    score: Tensor
    hits: Tensor
    misses: Tensor
    identity: Tensor
    instance: Tensor

    @classmethod
    def of_table(cls, table: Tensor) -> Tracks:
        """Split a table [...,NUM_FIELDS]."""
        return cls(*table.split(list(_FIELDS), dim=-1))

    @property
    def table(self) -> Tensor:
        """All fields side by side."""
        return torch.cat(self, dim=-1)


_FIELDS = (4, 4, 8, 3, 1, 4, len(KINDS), 1, 1, 1, 1, 1, 1)
NUM_FIELDS = sum(_FIELDS)


def follow(
    before: Tracks, num_born: Tensor, geometry: Geometry, camera: Camera, labels: Labels, frame_height: float
) -> tuple[Tracks, Tensor]:
    """Update the tracks with the votes of a frame. Returns them, and how many [N,1] have been born so far."""
    ids = None if labels.instances is None else instances.of_cells(labels.instances)
    votes, cells, peak_scores = _votes_of(geometry, ids)

    # The network also sees objects that the labels miss, which is right for those that it knows, but would invent new ones.
    birth_scores = peak_scores * (labels.objects > 0).flatten(1).gather(1, cells)[..., None]
    if ids is not None:
        of_instances = _votes_of_instances(geometry, ids, frame_height)
        votes = Tracks.of_table(torch.cat([votes.table, of_instances.table], dim=1))
        peak_scores, birth_scores = (torch.cat([scores, of_instances.score], dim=1) for scores in (peak_scores, birth_scores))
    peaks = Tracks.of_table(rows(votes._replace(score=birth_scores).table, birth_scores[..., 0].topk(NUM_TRACKS).indices))
    expected = before._replace(box=_passed(before, camera) + before.velocity, variances=one_frame_later(before.variances))
    tracks = _updated(expected, votes, peak_scores)

    sameness = _resemblance if ids is None else _sameness

    # Of two tracks on one object, the younger one ends.
    is_outdone = (sameness(tracks, tracks) > _SAME_ABOVE) & (tracks.hits.transpose(1, 2) > tracks.hits)
    is_lost = tracks.misses > tracks.hits.clamp(max=_MAX_MISSES)
    tracks = tracks._replace(hits=tracks.hits * ~(is_lost | is_outdone.any(2, keepdim=True)))

    # Peaks come sorted by their scores, so those before a peak are stronger.
    is_explained = (sameness(peaks, tracks) > _NEW_BELOW) | (sameness(peaks, peaks).tril(-1) > _NEW_BELOW)
    is_born = (peaks.score > _BIRTH_SCORE) & ~is_explained.any(2, keepdim=True)
    identities = (num_born[..., None] + is_born.cumsum(1)) % NUM_IDENTITIES
    newborn = peaks._replace(hits=peaks.hits * is_born, identity=identities)

    # If the table is full, the smallest objects give way.
    everyone = torch.cat([tracks.table, newborn.table], dim=1)
    priority = torch.cat([(one.hits > 0) * (one.box[..., 3:].exp() + one.hits.clamp(max=2)) for one in (tracks, newborn)], dim=1)
    priority, kept = priority[..., 0].topk(NUM_TRACKS)
    return Tracks.of_table(rows(everyone, kept) * (priority[..., None] > 0)), identities[:, -1]


def one_frame_later(variances: Tensor) -> Tensor:
    """Return the `Tracks.variances` that a frame without votes would leave."""
    motion = variances.new_tensor([[1.0, 0, 0], [2, 1, 0], [1, 1, 1]])
    return variances @ motion + ACCELERATION**2 * variances.new_tensor([0.25, 0.5, 1])


def rows(table: Tensor, numbers: Tensor) -> Tensor:
    """Take some rows, int64 [N,K], of each of N tables."""
    return table.gather(1, numbers[..., None].expand(-1, -1, table.shape[2]))


def _passed(tracks: Tracks, camera: Camera) -> Tensor:
    """Return where the boxes would be if the objects stood still while the camera moves."""
    angle, drop, log_sides = tracks.box.split([1, 1, 2], dim=2)
    nearing = (camera.speed * tracks.disparity * torch.cos(angle).clamp(min=0.3)).clamp(-0.3, 0.3)
    growth = nearing * torch.cos(angle)
    turned = angle + nearing * torch.sin(angle) - camera.yaw / FOCAL_LENGTH
    return torch.cat([turned, drop * growth.exp(), log_sides + growth], dim=2)


def _votes_of(geometry: Geometry, ids: Tensor | None) -> tuple[Tracks, Tensor, Tensor]:
    """Return the cells with the highest scores as tracks, their numbers [N,V], and the scores [N,V,1] of the peaks among them.

    Cells that belong to an instance, [N,P], do not vote by themselves.
    """
    scores = torch.sigmoid(geometry.score_logits)
    peak_scores = scores * (scores >= F.max_pool2d(scores, 3, stride=1, padding=1))
    if ids is not None:
        scores, peak_scores = (maps * (ids == 0).view_as(maps) for maps in (scores, peak_scores))
    score, numbers = scores.flatten(1).topk(_NUM_VOTES)
    if not torch.compiler.is_compiling():  # an exported graph has fixed shapes
        count = max(NUM_TRACKS, int((score > _MIN_SCORE).sum(1).max()))
        score, numbers = score[:, :count], numbers[:, :count]

    def of_votes(maps: Tensor) -> Tensor:
        return rows(maps.flatten(2).transpose(1, 2), numbers)

    return _as_votes(geometry, of_votes, score[..., None]), numbers, of_votes(peak_scores)


def _votes_of_instances(geometry: Geometry, ids: Tensor, frame_height: float) -> Tracks:
    """Return a sure vote for each instance: the mean of its cells, with a box that holds them all."""
    numbers, is_member = instances.largest(ids, NUM_TRACKS)
    weights = is_member * (torch.sigmoid(geometry.score_logits).flatten(2) ** 3 + 1e-9)
    total = weights.sum(2, keepdim=True)
    weights = weights / total.clamp(min=1e-9)
    votes = _as_votes(geometry, lambda maps: weights @ maps.flatten(2).transpose(1, 2), (total > 0).to(total.dtype))

    x, y = grids.positions(geometry.boxes, frame_height)
    places = torch.stack(torch.broadcast_tensors(*grids.onto_cylinder(x, y - geometry.vanishing_point[:, 1, None, None])), dim=1)
    return votes._replace(box=instances.around(votes.box, places.flatten(2), is_member), instance=numbers * votes.score)


def _as_votes(geometry: Geometry, of_votes: Callable[[Tensor], Tensor], score: Tensor) -> Tracks:
    """Make tracks with some scores [N,V,1] of the values [N,V,C] that a function takes from each map."""
    variance = (2 * of_votes(geometry.log_errors)).exp()
    return Tracks.of_table(score.new_zeros(*score.shape[:2], NUM_FIELDS))._replace(
        box=of_votes(geometry.boxes),
        variances=torch.cat([variance, 0 * variance, 0 * variance + _FIRST_SPEED**2], dim=2),
        disparity=of_votes(geometry.log_nearest).exp(),
        view_votes=of_votes(geometry.views),
        kind_votes=of_votes(geometry.kind_logits).softmax(2),
        stride=of_votes(geometry.stride_logits).sigmoid(),
        score=score,
        hits=(score > _MIN_SCORE).to(score.dtype),
    )


def _updated(tracks: Tracks, votes: Tracks, peak_scores: Tensor) -> Tracks:
    """Give each vote to the track that it resembles most, and move each track toward the mean of its votes."""
    is_instance = votes.instance > 0
    has_its_id = is_instance & (votes.instance == tracks.instance.transpose(1, 2))
    resemblance = _resemblance(votes, tracks) * torch.where(has_its_id, _SAME_ID_GAIN, 1.0)
    is_own = (resemblance >= resemblance.amax(2, keepdim=True)) & (resemblance > _MIN_VOTE)
    is_own = is_own & ~(is_instance & (resemblance < (resemblance * (is_own & is_instance)).amax(1, keepdim=True)))  # one for each
    weights = (is_own * resemblance * votes.score**3).transpose(1, 2)
    mean = Tracks.of_table(weights @ votes.table / weights.sum(2, keepdim=True).clamp(min=1e-9))
    score = (is_own * peak_scores).amax(1)[..., None]
    is_seen = score > _SEEN_SCORE

    of_box, of_both, _ = tracks.variances.split(1, dim=2)
    trust = is_seen / (of_box + mean.variances[..., :1])
    surprise = trust * (mean.box - tracks.box)
    explained = trust * torch.cat([of_box * of_box, of_box * of_both, of_both * of_both], dim=2)
    gain = is_seen * (1 / (tracks.hits + 1)).clamp(min=_LOOK_GAIN)

    # A missed object stops growing by itself. Otherwise, a near car that has left the frame would swell until it is back.
    shift, growth = (tracks.velocity + of_both * surprise).split(2, dim=2)
    return Tracks(
        box=tracks.box + of_box * surprise,
        velocity=torch.cat([shift, growth * is_seen], dim=2),
        correction=torch.cat([of_box * surprise, of_both * surprise], dim=2),
        variances=tracks.variances - explained,
        disparity=torch.lerp(tracks.disparity, mean.disparity, 2 * gain),
        view_votes=torch.lerp(tracks.view_votes, mean.view_votes, gain),
        kind_votes=torch.lerp(tracks.kind_votes, mean.kind_votes, gain),
        stride=torch.lerp(tracks.stride, mean.stride, gain),
        score=score,
        hits=tracks.hits + is_seen,
        misses=(tracks.misses + 1) * ~is_seen,
        identity=tracks.identity,
        instance=torch.where(is_seen, (is_own * votes.instance).amax(1)[..., None], tracks.instance),
    )


def _sameness(some: Tracks, others: Tracks) -> Tensor:
    """Return the `_resemblance` of objects in one frame. Between instances, it is 1 or 0."""
    ids, other_ids = (tracks.instance * ((tracks.hits > 0) & (tracks.misses == 0)) for tracks in (some, others))
    other_ids = other_ids.transpose(1, 2)
    return torch.where((ids > 0) & (other_ids > 0), (ids == other_ids).to(ids.dtype), _resemblance(some, others))


def _resemblance(some: Tracks, others: Tracks) -> Tensor:
    """Compare each of some boxes with each of others, [N,A,B] in 0..1. It is 0 for free rows and for different families."""
    distance = torch.zeros((), device=some.box.device)
    for axis in (0, 1):
        sides, other_sides = (tracks.box[..., 2 + axis].exp() + _SLACK for tracks in (some, others))
        shift = (some.box[:, :, None, axis] - others.box[:, None, :, axis]) * 2 / (sides[:, :, None] + other_sides[:, None])
        growth = sides.log()[:, :, None] - other_sides.log()[:, None]
        distance = distance + (shift / _SHIFT_SCALE).square() + (growth / _GROWTH_SCALE).square()
    families, other_families = (families_of(tracks.kind_votes) * (tracks.hits > 0) for tracks in (some, others))
    return torch.exp(-distance.clamp(max=20)) * (families @ other_families.transpose(1, 2))
