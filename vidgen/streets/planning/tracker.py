"""Follows vehicles from frame to frame, by giving each track its pixels.

The tracks are predicted and projected, the nearer hiding the farther. An instance continues the track that it overlaps most, and a
pixel without an instance goes to the nearest silhouette. What is left over begins new tracks, nearest first, so that a row of
parked cars is taken apart one car at a time.
"""

from __future__ import annotations

import itertools
from collections.abc import Collection
from dataclasses import replace

import cv2
import numpy as np

from vidgen.imaging.association import associate, mask_overlaps, shared_pixels
from vidgen.imaging.masks import Component, components, distance_to
from vidgen.streets.planning.bodies import Candidates, choose_body
from vidgen.streets.planning.detection import MIN_PIXELS, Detections, silhouette_of
from vidgen.streets.planning.id_stability import IdStability
from vidgen.streets.planning.instances import Instance, shift, without_strays
from vidgen.streets.planning.occlusion import near_to_far
from vidgen.streets.planning.pinhole import Pose, rotation_by
from vidgen.streets.planning.tangents import Tangents, tangents_of
from vidgen.streets.planning.track import Track, Viewpoint

MAX_HIDDEN_FRAMES, _MAX_MISSES = 40, 4
_MAX_TRACKS, _MAX_BIRTHS = 80, 24
"""At a time, and tried in one frame. They bound the time that noise can take."""
_MIN_IOU, _SURE_IOU = 0.15, 0.7
_ID_BONUS = 0.4
_MIN_GAP_M = 2.0
"""By which the near end of a vehicle lies behind that of one which hides it."""
_REACH, _TOLERANCE = 0.3, 0.1
"""Heights of a silhouette within which it takes pixels when it is predicted, and explains them once it is fitted."""
_RIM = 0.06
"""Share of its height around a silhouette that those behind it cannot take."""
_MAX_SPILL = 0.2
"""Share of a silhouette that may lie on the background. With more, it spans several vehicles, and they are taken apart anew."""
_MIN_VISIBLE = 0.1
"""Share of its silhouette that a track needs to be seen."""
_CORE, _CLEARANCE_M = (0.92, 0.8, 0.95), 0.22
_COST_OF_SPILL = 80.0
_CLEAR_HEIGHT_PX, _CLEAR_SHARE = 14, 0.6
_REVIEW_AGES = (4, 10)
_GOOD_COST = 3.0
"""An area that one usual vehicle fits at this cost is one."""
_USUAL_ASPECT, _MAX_ASPECT = 1.4, 3.5
_NUM_DENTS = 2
"""The deepest ones on each side of an area's foot are tried as the borders of its nearest vehicle."""
_COST_OF_COVERAGE = 5.0
"""Of explaining less of an area, by a factor of e."""
_MAX_SURPRISE, _MAX_ASIDE_M, _MAX_DISTANCE_RATIO = 6.0, 3.5, 2.5
"""Of a lost track that is found again: in cost, across the line of sight, and along it."""
_COLLISION = 0.55
"""Two vehicles cannot be nearer than this share of their mean width and length."""


class Tracker:
    """The vehicles of one shot.

    Attributes:
        tracks: those that may still be seen again.
    """

    def __init__(self, candidates: dict[int, Candidates]) -> None:
        self._candidates = candidates
        self._ids = IdStability()
        self._previous_number = -1
        self.tracks: list[Track] = []

    def step(self, found: Detections, viewpoint: Viewpoint) -> None:
        """Add an observation to each track that the next frame shows."""
        self._found, self._viewpoint = found, viewpoint
        self._found = found = self._with_lone_vehicles(found)
        poses = [track.predict(viewpoint) for track in self.tracks]
        order = near_to_far([track.hull_m for track in self.tracks], poses)
        expected = {self.tracks[index]: self._silhouette(self.tracks[index], poses[index]) for index in order}

        self._follow_instances(expected)
        if found.undivided.any():
            self._follow_undivided(expected)
            self._explain_the_rest()

        for track, silhouette in expected.items():
            if self._is_seen(track):
                self._reconsider_body(track)
            elif found.exposed_share(silhouette) > 0.5:
                track.num_misses += 1
        self._previous_number = viewpoint.number
        self.tracks = [
            track
            for track in self.tracks
            if track.num_misses <= _MAX_MISSES and viewpoint.number - track.last.viewpoint.number <= MAX_HIDDEN_FRAMES
        ]

    def _with_lone_vehicles(self, found: Detections) -> Detections:
        """Make an instance of each undivided area that is clearly one whole vehicle."""
        instances, undivided = list(found.instances), found.undivided.copy()
        for area in found.areas_in(undivided)[:_MAX_BIRTHS]:
            if len(area.mask) >= _CLEAR_HEIGHT_PX:
                track = self._new_track(area, is_usual=True)
                if track.last.tangents.free_share > _CLEAR_SHARE and self._misfit(track) < 2 * _GOOD_COST:
                    instances.append(Instance(area.box, area.mask, None))
                    undivided[area.window] &= ~area.mask
        return replace(found, instances=instances, undivided=undivided)

    def _misfit(self, track: Track) -> float:
        return float(track.last.costs.min()) + _COST_OF_SPILL * self._spill(track)

    def _reconsider_body(self, track: Track) -> None:
        """Choose another body for a track that fits badly, at ever longer intervals, until it is drawn."""
        if not track.is_settled and len(track.observations) in _REVIEW_AGES and track.last.costs.min() > 2 * _GOOD_COST:
            track.reshape(*choose_body(track.observations, self._candidates[track.last.label]))

    def _follow_instances(self, expected: dict[Track, Component]) -> None:
        """Let each instance continue or begin a track, the nearest first."""
        partners = dict(zip(self._found.instances, self._match_instances(expected), strict=True))
        for instance in sorted(partners, key=lambda area: -area.box[3])[:_MAX_TRACKS]:
            if track := partners[instance]:
                self._observe(track, instance)
            else:
                is_distinct = self._ids.is_stable and instance.number is not None
                track = self._admit(self._new_track(instance), is_distinct=is_distinct, taken=partners.values())
            if track:
                track.instance = instance

    def _match_instances(self, expected: dict[Track, Component]) -> list[Track | None]:
        """Find the track that each instance continues."""
        instances, tracks = self._found.instances, list(expected)
        if not instances or not tracks:
            return [None] * len(instances)
        is_taken = np.zeros_like(self._found.undivided)
        visible, before = [], []
        for track, silhouette in expected.items():
            was_seen = track.last.viewpoint.number == self._previous_number
            visible.append(Component(silhouette.box, silhouette.mask & ~is_taken[silhouette.window]))
            before.append(track.instance if was_seen and track.instance else silhouette)
            is_taken[silhouette.window] |= silhouette.mask & was_seen
        ious = (mask_overlaps(visible, instances) + mask_overlaps(before, instances)) / 2

        last_ids = [track.instance.number if track.instance else None for track in tracks]
        ious += _ID_BONUS * self._ids.agreement(last_ids, [one.number for one in instances], is_sure=ious > _SURE_IOU)
        return [None if partner is None else tracks[partner] for partner in associate(ious, _MIN_IOU).previous]

    def _follow_undivided(self, expected: dict[Track, Component]) -> None:
        """Give each pixel without an instance to the first silhouette that covers it, or else to the nearest."""
        undivided = self._found.undivided
        owners, least_px = np.full(undivided.shape, -1, np.int8), np.full(undivided.shape, np.inf, np.float32)
        reaches = {track: _surroundings(one, _REACH, undivided.shape) for track, one in expected.items() if one.num_pixels}
        for number, (reach, distances_px) in enumerate(reaches.values()):
            distances_px = (distances_px - _RIM * len(reach.mask)).clip(min=0)
            is_nearest = reach.mask & (distances_px < least_px[reach.window])
            owners[reach.window][is_nearest] = number
            least_px[reach.window][is_nearest] = distances_px[is_nearest]
        for number, (track, (reach, _)) in enumerate(reaches.items()):
            if self._is_seen(track):
                continue
            (area,) = shift([without_strays(undivided[reach.window] & (owners[reach.window] == number))], reach.box)
            if area.num_pixels >= max(MIN_PIXELS, _MIN_VISIBLE * expected[track].num_pixels):
                tangents = self._tangents_of(area)
                if tangents.free_share:
                    track.observe(self._viewpoint, tangents, self._found.label_of(area))
                    self._end_if_impossible(track)

    def _end_if_impossible(self, track: Track) -> None:
        """End a track that has lost its vehicle, or the younger of two that have come to follow the same."""
        rival = self._rival_of(track)
        if rival is not None:
            younger = max(track, rival, key=self.tracks.index)
            self.tracks.remove(younger)
        elif track.instance is None and self._spill(track) > _MAX_SPILL:
            self.tracks.remove(track)

    def _spill(self, track: Track) -> float:
        """Measure how much of a fitted silhouette lies on the background, but for its rim and the gap under the vehicle."""
        core_m = track.hull_m * _CORE - (0, _CLEARANCE_M, 0)
        size = self._found.labels.shape
        core = silhouette_of(self._viewpoint.pinhole.polygon_px(track.last.pose.place(core_m), size[1]), size)
        return self._found.exposed_share(core) if core.num_pixels else 0.0

    def _explain_the_rest(self) -> None:
        """Begin tracks for the undivided pixels that lie clear of all fitted silhouettes."""
        rest = self._found.undivided.copy()
        for track in filter(self._is_seen, self.tracks):
            self._erase(rest, track)
        rest = cv2.morphologyEx(rest.view(np.uint8), cv2.MORPH_OPEN, np.ones((3, 3), np.uint8)).view(bool)
        areas = self._found.areas_in(rest)
        for _ in range(_MAX_BIRTHS):
            areas = [area for area in areas if self._is_tall_enough(area)]
            if not areas:
                break
            area = max(areas, key=lambda area: area.box[3])
            areas.remove(area)
            track = self._nearest_vehicle_in(area)
            if not self._hides_a_nearer_one(track) and self._admit(track):
                self._erase(rest, track)
                left_over = components(area.mask & rest[area.window], MIN_PIXELS)
                areas += shift([part for part in left_over if part.num_pixels < area.num_pixels], area.box)

    def _hides_a_nearer_one(self, new: Track) -> bool:
        """Whether a scrap above another vehicle, such as the roof of a far truck, was fitted as standing in front of it."""
        nearer = [one for one in self.tracks if self._is_seen(one) and one.last.tangents.box[3] > new.last.tangents.box[3]]
        behind = [
            self._silhouette(one, one.last.pose) for one in nearer if one.last.pose.position_m[2] > new.last.pose.position_m[2]
        ]
        (covered,) = shared_pixels([self._silhouette(new, new.last.pose)], behind)
        return any(count > _MAX_SPILL * one.num_pixels for count, one in zip(covered, behind, strict=True))

    def _is_tall_enough(self, area: Component) -> bool:
        """Whether an area has half a meter of height if it stands on the ground."""
        pinhole = self._viewpoint.pinhole
        meter_px = (area.box[3] - pinhole.horizon * self._found.labels.shape[1]) / pinhole.height_m
        return bool(len(area.mask) > abs(meter_px) / 2)

    def _nearest_vehicle_in(self, area: Component) -> Track:
        """Fit a new track to all of an area, or to the columns around its lowest point if that is much better."""
        whole = self._new_track(area)
        if self._misfit(whole) < _GOOD_COST:
            return whole
        height, width = area.mask.shape
        foot = np.nonzero(area.mask[-1 - height // 16 :])[1].mean()
        dents = _dents_in(area.mask)
        lefts, rights = [0, *dents[dents < foot][:_NUM_DENTS] + 1], [width, *dents[dents > foot][:_NUM_DENTS] - 1]
        spans = {
            (left, right) for left in lefts for right in rights if height / 3 < right - left < min(width, _MAX_ASPECT * height)
        }
        if (usual := round(_USUAL_ASPECT * height)) < width:
            starts = np.clip(foot - usual * np.array([0.15, 0.5, 0.85]), 0, width - usual).astype(int)
            spans |= {(start, start + usual) for start in starts}
        parts = [
            shift([Component.of(area.mask[:, left:right].copy())], np.add(area.box[:2], (left, 0)))[0]
            for left, right in sorted(spans)
        ]

        def cost_of(track: Track) -> float:
            covered = shared_pixels([self._silhouette(track, track.last.pose)], [area])[0, 0]
            rarity = self._candidates[track.last.label][track.shape]
            return self._misfit(track) + rarity - _COST_OF_COVERAGE * np.log1p(covered)

        return min([whole, *(self._new_track(part, is_usual=True) for part in parts)], key=cost_of)

    def _new_track(self, area: Component, *, is_usual: bool = False) -> Track:
        """Fit the most common shape of its class to an area, or another if that fits badly."""
        candidates = self._candidates[self._found.label_of(area)]
        track = Track(next(iter(candidates)))
        self._observe(track, area)
        if not is_usual and track.last.costs.min() > 2 * _GOOD_COST:
            track.reshape(*choose_body(track.observations, candidates))
        return track

    def _admit(self, new: Track, *, is_distinct: bool = False, taken: Collection[Track | None] = ()) -> Track | None:
        """Let a new track begin, or continue one that was lost there. Returns None if there can be no such vehicle."""
        if (not is_distinct and self._rival_of(new)) or self._spill(new) > _MAX_SPILL:
            return None
        unseen = [] if is_distinct else [track for track in self.tracks if track not in taken and not self._is_seen(track)]
        lost = {track: self._surprise(track, new) for track in unseen}
        if lost and min(lost.values()) < _MAX_SURPRISE:
            found = min(lost, key=lost.__getitem__)
            found.observe(self._viewpoint, new.last.tangents, new.last.label)
            return found
        if len(self.tracks) < _MAX_TRACKS:
            self.tracks.append(new)
        return new

    def _surprise(self, lost: Track, new: Track) -> float:
        """Measure how much worse a lost track explains a silhouette than a new one does."""
        x, _, z = new.last.pose.position_m
        aside_m, _, along_m = lost.predict(self._viewpoint).position_m @ rotation_by(np.arctan2(x, z))
        if abs(aside_m) > _MAX_ASIDE_M or not 1 / _MAX_DISTANCE_RATIO < along_m / np.hypot(x, z) < _MAX_DISTANCE_RATIO:
            return np.inf
        trial = replace(lost, observations=[lost.last])
        trial.observe(self._viewpoint, new.last.tangents, new.last.label)
        return float(trial.last.costs.min() - new.last.costs.min() + aside_m**2 / 2)

    def _rival_of(self, track: Track) -> Track | None:
        """Find another track that is seen on the same piece of ground."""
        others = [other for other in self.tracks if other is not track and self._is_seen(other)]
        pose = track.last.pose
        offsets_m = np.reshape([other.last.pose.position_m for other in others], (-1, 3)) - pose.position_m
        shares = np.abs(offsets_m @ rotation_by(pose.heading)) / np.ptp(track.hull_m, axis=0)
        return next(itertools.compress(others, shares[:, ::2].max(axis=1) < _COLLISION), None)

    def _observe(self, track: Track, area: Component) -> None:
        track.observe(self._viewpoint, self._tangents_of(area), self._found.label_of(area))

    def _tangents_of(self, area: Component) -> Tangents:
        """Lay lines around an area. If a fitted vehicle hides its foot, it stands behind that one."""
        tangents, pinhole = tangents_of(area, self._found.feet_px), self._viewpoint.pinhole
        if tangents.free_share > _CLEAR_SHARE:
            return tangents
        nearer = [one for one in self.tracks if self._is_seen(one) and one.last.tangents.area.box[3] > area.box[3]]
        (contacts,) = shared_pixels(shift([area], np.array([0, 2])), [one.last.tangents.area for one in nearer])
        if not contacts.any():
            return tangents
        cover = nearer[contacts.argmax()]
        ahead_m = cover.last.pose.place(cover.hull_m)[:, 2].min() + _MIN_GAP_M
        return tangents.ending_above(pinhole.project(np.array([[0, cover.last.pose.position_m[1], ahead_m]]))[0, 1])

    def _is_seen(self, track: Track) -> bool:
        return track.last.viewpoint is self._viewpoint

    def _silhouette(self, track: Track, pose: Pose) -> Component:
        size = self._found.labels.shape
        return silhouette_of(self._viewpoint.pinhole.polygon_px(pose.place(track.hull_m), size[1]), size)

    def _erase(self, mask: np.ndarray, track: Track) -> None:
        explained, _ = _surroundings(self._silhouette(track, track.last.pose), _TOLERANCE, mask.shape)
        mask[explained.window] &= ~(explained.mask & (self._found.labels[explained.window] == track.last.label))


def _dents_in(mask: np.ndarray) -> np.ndarray:
    """Return the columns in which the thickness of a mask has a concave corner, as where two vehicles meet; deepest first."""
    span = max(2, len(mask) // 12)
    thickness = np.pad(len(mask) - mask.argmax(axis=0) - mask[::-1].argmax(axis=0), span)
    depths = (thickness[: -2 * span] + thickness[2 * span :] - 2 * thickness[span:-span]).astype(np.float32)
    peaks = components((depths >= cv2.dilate(depths[None], np.ones((1, 2 * span + 1), np.uint8))) & (depths > 1))
    return np.array(sorted((peak.box[0] for peak in peaks), key=lambda column: -depths[column]), int)


def _surroundings(silhouette: Component, share: float, size: tuple[int, ...]) -> tuple[Component, np.ndarray]:
    """Dilate a silhouette by a share of its height; also returns the distances from it within the new box."""
    radius_px = 1 + round(share * len(silhouette.mask))
    box = (silhouette.box + radius_px * np.array([-1, -1, 1, 1])).clip(0, size[::-1] * 2)
    distances_px = distance_to(shift([silhouette], -box)[0].in_frame((box[3] - box[1], box[2] - box[0])), rough=True)
    return Component(box, distances_px <= radius_px), distances_px
