"""Follows objects from frame to frame, in a table with a fixed number of rows.

Every cell of an object votes for its whole box. A track takes the mean of the votes that resemble its own box, so it moves
smoothly, and lives as long as a peak of the score is among them. A peak that no track explains starts a new one, which draws a
random number for its style and its paint, and keeps it.

Source: the filter on boxes: Benedict and Bordner, "Synthesis of an Optimal Set of Radar Track-While-Scan Smoothing Equations",
1962.
"""

from __future__ import annotations

from typing import NamedTuple

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.vid2vid.generators.street_hd import grids
from vidgen.vid2vid.generators.street_hd.camera import Camera
from vidgen.vid2vid.generators.street_hd.catalog import FOCAL_LENGTH, KINDS, Family
from vidgen.vid2vid.generators.street_hd.geometry import Geometry

NUM_TRACKS = 64
NUM_IDENTITIES = 256
"""Styles and paints repeat after so many objects."""
_NUM_VOTES = 1024
_BIRTH_SCORE, _OPAQUE_SCORE, _MIN_SCORE, _DEATH_SCORE = 0.38, 0.22, 0.1, 0.02
"""A track whose score falls below the third is no longer drawn, but it keeps its identity until the last."""
_SLACK = 0.012
"""Radians that are added to the sides of boxes when they are compared, since small objects move by more than their size."""
_SHIFT_SCALE, _GROWTH_SCALE = 0.45, 0.55
"""Two boxes resemble each other by 1 / e if they lie so many sides apart, or if a side differs by this logarithm."""
_MIN_VOTE, _NEW_BELOW, _SAME_ABOVE = 0.08, 0.35, 0.7
"""The resemblance with which a vote counts, below which a peak is a new object, and above which two tracks are one."""
_POSITION_GAIN, _VELOCITY_GAIN, _SCORE_GAIN, _VIEW_GAIN, _KIND_GAIN = 0.4, 0.11, 0.4, 0.2, 0.15
"""The share of each frame's votes in a track."""
_HEAD_START = 1
"""The guess that a new object stands still counts as this many frames."""
_VIEW_LOYALTY, _KIND_LOYALTY = 0.45, 0.6
"""By how much the votes must favor it before an object turns around, or becomes another kind."""


class Tracks(NamedTuple):
    """The objects of N videos, [N,NUM_TRACKS,C] each. Rows with a score of 0 are free.

    Attributes:
        box, velocity: the middle and the log sides on the cylinder, and their change in a frame if the camera stood still; 4 each.
        disparity, score, age: 1 each. The age counts frames.
        view_votes, kind_votes: the running means of `Geometry.views` and of the kinds' probabilities.
        view: the cosine and the sine of the view angle with which it is drawn.
        kind: 1 for the kind as which it is drawn, and 0 for the others.
        identity: 1, a whole number below `NUM_IDENTITIES`.
        paint: the color that the user has chosen, and 1; or four zeros.
    """

    box: Tensor
    velocity: Tensor
    disparity: Tensor
    score: Tensor
    age: Tensor
    view_votes: Tensor
    kind_votes: Tensor
    view: Tensor
    kind: Tensor
    identity: Tensor
    paint: Tensor

    @classmethod
    def of_table(cls, table: Tensor) -> Tracks:
        """Split a table [N,NUM_TRACKS,NUM_FIELDS]."""
        return cls(*table.split(list(_FIELDS), dim=2))

    @property
    def table(self) -> Tensor:
        """All fields side by side."""
        return torch.cat(self, dim=2)

    @property
    def opacity(self) -> Tensor:
        """An object fades out when its votes end."""
        return ((self.score - _MIN_SCORE) / (_OPAQUE_SCORE - _MIN_SCORE)).clamp(0, 1)

    def rows(self, numbers: Tensor) -> Tracks:
        """Take some rows, int64 [N,K], of each video."""
        return Tracks.of_table(_rows(self.table, numbers))


_FIELDS = (4, 4, 1, 1, 1, 4, len(KINDS), 2, len(KINDS), 1, 4)
NUM_FIELDS = sum(_FIELDS)


def follow(before: Tracks, num_born: Tensor, geometry: Geometry, camera: Camera) -> tuple[Tracks, Tensor]:
    """Update the tracks with the votes of a frame. Returns them from near to far, and how many [N,1] have been born so far."""
    votes, peak_scores = _votes_of(geometry)
    peaks = votes._replace(score=peak_scores).rows(peak_scores[..., 0].topk(NUM_TRACKS).indices)
    tracks = _updated(before._replace(box=_passed(before, camera) + before.velocity, age=before.age + 1), votes, peak_scores)

    # Of two tracks on one object, the one with the lower score ends.
    is_outdone = (_resemblance(tracks, tracks) > _SAME_ABOVE) & (tracks.score.transpose(1, 2) > tracks.score)
    tracks = tracks._replace(score=tracks.score * ((tracks.score > _DEATH_SCORE) & ~is_outdone.any(2, keepdim=True)))

    # Peaks come sorted by their scores, so those before a peak are stronger.
    is_explained = (_resemblance(peaks, tracks) > _NEW_BELOW) | (_resemblance(peaks, peaks).tril(-1) > _NEW_BELOW)
    is_born = (peaks.score > _BIRTH_SCORE) & ~is_explained.any(2, keepdim=True)
    identities = (num_born[..., None] + is_born.cumsum(1)) % NUM_IDENTITIES
    newborn = peaks._replace(score=peaks.score * is_born, identity=identities)

    everyone = Tracks.of_table(torch.cat([tracks.table, newborn.table], dim=1))
    priority = (everyone.score > 0) * (everyone.box[..., 3:].exp() + torch.cat([tracks.score, 0 * peaks.score], dim=1))
    kept = _decided(everyone.rows(priority[..., 0].topk(NUM_TRACKS).indices))
    return kept.rows(_nearness(kept).topk(NUM_TRACKS).indices), identities[:, -1]


def painted(tracks: Tracks, brush: Tensor, camera: Camera, frame_height: float) -> Tracks:
    """Give a paint to the nearest vehicle at some points. It keeps that paint for as long as it is followed.

    Args:
        brush: [N,P,6], the x and the y of each point in shares of the frame, the paint, and 1; or zeros.
    """
    x, y = (brush[:, None, :, axis] - 0.5 for axis in (0, 1))
    angle, drop = grids.onto_cylinder(x, frame_height * y - camera.horizon)
    middle_angle, middle_drop, log_width, log_height = tracks.box.split(1, dim=2)
    is_inside = (2 * (angle - middle_angle).abs() < log_width.exp()) & (2 * (drop - middle_drop).abs() < log_height.exp())
    is_vehicle = families_of(tracks.kind)[..., Family.VEHICLE, None] * tracks.score > 0
    is_hit = is_inside & is_vehicle
    strokes = (is_hit & (is_hit.cumsum(1) == 1)).to(brush.dtype) @ brush[..., 2:]
    return tracks._replace(paint=torch.where(strokes[..., 3:] > 0, strokes / strokes[..., 3:].clamp(min=1), tracks.paint))


def families_of(kinds: Tensor) -> Tensor:
    """Sum shares of kinds [...,len(KINDS)] to those of their families."""
    return kinds @ kinds.new_tensor([[float(kind.family == family) for family in Family] for kind in KINDS])


def _passed(tracks: Tracks, camera: Camera) -> Tensor:
    """Return where the boxes would be if the objects stood still while the camera moves."""
    angle, drop, log_sides = tracks.box.split([1, 1, 2], dim=2)
    nearing = (camera.speed * tracks.disparity * torch.cos(angle).clamp(min=0.3)).clamp(-0.3, 0.3)
    growth = nearing * torch.cos(angle)
    turned = angle + nearing * torch.sin(angle) - camera.yaw / FOCAL_LENGTH
    return torch.cat([turned, drop * growth.exp(), log_sides + growth], dim=2)


def _votes_of(geometry: Geometry) -> tuple[Tracks, Tensor]:
    """Return the cells with the highest scores as tracks, and their scores [N,V,1] where they exceed their neighbors, or else 0."""
    scores = torch.sigmoid(geometry.score_logits)
    peak_scores = scores * (scores >= F.max_pool2d(scores, 3, stride=1, padding=1))
    score, numbers = scores.flatten(1).topk(_NUM_VOTES)
    if not torch.compiler.is_compiling():  # an exported graph has fixed shapes
        count = max(NUM_TRACKS, int((score > _MIN_SCORE).sum(1).max()))
        score, numbers = score[:, :count], numbers[:, :count]

    fields = geometry.boxes, geometry.log_nearest, geometry.views, geometry.kind_logits, peak_scores
    box, log_disparity, views, kind_logits, peaks = (_rows(maps.flatten(2).transpose(1, 2), numbers) for maps in fields)
    score = (score * (score > _MIN_SCORE))[..., None]
    blank = Tracks.of_table(score.new_zeros(*numbers.shape, NUM_FIELDS))
    votes = blank._replace(box=box, disparity=log_disparity.exp(), score=score, view_votes=views, kind_votes=kind_logits.softmax(2))
    return votes, peaks


def _updated(tracks: Tracks, votes: Tracks, peak_scores: Tensor) -> Tracks:
    """Give each vote to the track that it resembles most, and move each track toward the mean of its votes."""
    resemblance = _resemblance(votes, tracks)
    is_own = (resemblance >= resemblance.amax(2, keepdim=True)) & (resemblance > _MIN_VOTE)
    weights = (is_own * resemblance * votes.score**3).transpose(1, 2)
    total = weights.sum(2, keepdim=True)
    mean = Tracks.of_table(weights @ votes.table / total.clamp(min=1e-9))
    score = (is_own * peak_scores).amax(1)[..., None]

    # A young track fits a line to its few boxes, and an older one forgets the oldest.
    count = tracks.age + 1 + _HEAD_START
    position_gain = (2 * (2 * count - 1) / (count * (count + 1))).clamp(min=_POSITION_GAIN)
    velocity_gain = (6 / (count * (count + 1))).clamp(min=_VELOCITY_GAIN)
    confidence = ((is_own * votes.score).amax(1)[..., None] / _OPAQUE_SCORE).clamp(max=1)
    surprise = confidence * (mean.box - tracks.box)
    return tracks._replace(
        box=tracks.box + position_gain * surprise,
        velocity=(tracks.velocity + velocity_gain * surprise) * (tracks.score > 0),
        disparity=torch.lerp(tracks.disparity, mean.disparity, _POSITION_GAIN * confidence),
        score=torch.lerp(tracks.score, score, _SCORE_GAIN),
        view_votes=torch.lerp(tracks.view_votes, mean.view_votes, _VIEW_GAIN * confidence),
        kind_votes=torch.lerp(tracks.kind_votes, mean.kind_votes, _KIND_GAIN * confidence),
    )


def _decided(tracks: Tracks) -> Tracks:
    """Choose the kind and the view. An outline shows an object's axis well, but hardly which end is its front."""
    kind = F.one_hot((tracks.kind_votes + _KIND_LOYALTY * tracks.kind).argmax(2), len(KINDS)).to(tracks.kind.dtype)
    heading, twice = tracks.view_votes.chunk(2, dim=2)
    angle = torch.atan2(twice[..., 1:], twice[..., :1] + 1e-9) / 2
    axis = torch.cat([torch.cos(angle), torch.sin(angle)], dim=2)
    points_along = (axis * (heading + _VIEW_LOYALTY * tracks.view)).sum(2, keepdim=True) >= 0
    return tracks._replace(kind=kind, view=torch.where(points_along, axis, -axis))


def _nearness(tracks: Tracks) -> Tensor:
    """Order objects by their feet, [N,K]. Signs come first, since only their labels hide them, and unseen ones come last."""
    foot = tracks.box[..., 1] + tracks.box[..., 3].exp() / 2
    return torch.where(tracks.opacity[..., 0] > 0, foot + 2 * families_of(tracks.kind)[..., Family.PLATE], -torch.inf)


def _resemblance(some: Tracks, others: Tracks) -> Tensor:
    """Compare each of some boxes with each of others, [N,A,B] in 0..1. It is 0 for free rows and for different families."""
    distance = torch.zeros((), device=some.box.device)
    for axis in (0, 1):
        sides, other_sides = (tracks.box[..., 2 + axis].exp() + _SLACK for tracks in (some, others))
        shift = (some.box[:, :, None, axis] - others.box[:, None, :, axis]) * 2 / (sides[:, :, None] + other_sides[:, None])
        growth = sides.log()[:, :, None] - other_sides.log()[:, None]
        distance = distance + (shift / _SHIFT_SCALE).square() + (growth / _GROWTH_SCALE).square()
    families, other_families = (families_of(tracks.kind_votes) * (tracks.score > 0) for tracks in (some, others))
    return torch.exp(-distance.clamp(max=20)) * (families @ other_families.transpose(1, 2))


def _rows(table: Tensor, numbers: Tensor) -> Tensor:
    return table.gather(1, numbers[..., None].expand(-1, -1, table.shape[2]))
