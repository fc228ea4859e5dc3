"""Follows vehicles from key frame to key frame, by giving each track its pixels.

1. The tracks are predicted and projected. An instance continues the track that it overlaps most.
2. An area without instances that is one vehicle does the same.
3. Other pixels go to all silhouettes that cover them, or else to the nearest. A track that explains nothing on its own is hidden,
   and coasts.
4. What is left over continues a lost track, or begins a new one. The nearest comes first, so that a row of parked cars is taken
   apart one car at a time.
5. A track that has lost its place to a lesser one gets it back.
"""

import itertools
from collections.abc import Collection

import cv2
import numpy as np

from vidgen.media.imaging.association import associate, mask_overlaps, shared_pixels
from vidgen.media.imaging.masks import Component, components, distance_to
from vidgen.models.geometry.clock import MIN_OBSERVATIONS
from vidgen.models.geometry.id_stability import IdStability
from vidgen.models.geometry.instances import shift, without_strays
from vidgen.models.geometry.pinhole import Pose
from vidgen.streets.planning.bodies import Candidates, choose_body
from vidgen.streets.planning.detection import MIN_PIXELS, Detections, silhouette_of
from vidgen.streets.planning.occlusion import near_to_far
from vidgen.streets.planning.tangents import Tangents, tangents_of
from vidgen.streets.planning.track import GOOD_COST, VehicleTrack, Viewpoint

MAX_HIDDEN_S = 2.7
_MAX_TRACKS = 80
_MAX_BIRTHS = 24
"""Tried in one frame. Both bound the time that noise can take."""
_MIN_IOU = 0.15
"""Of a silhouette with the track that it continues."""
_SAME_PLACE_IOU = 0.4
"""This much tells that an area has taken the place of a track."""
_SURE_IOU = 0.7
"""Such pairs tell whether ids last. If they do, the same id counts as much."""
_TOLERANCE = 0.11
"""Heights of a silhouette within which pixels are its own."""
_FIRST_REACH = 0.3
"""The same while its velocity is not known."""
_MAX_SPILL = 0.2
"""Share of a silhouette that may lie on the background. With more, it spans several vehicles, and they are taken apart anew."""
_GOOD_SPILL = 0.05
"""So much of it costs as much as a good fit."""
_MIN_SHARE = 0.1
"""Less of a silhouette or of an area than this is a rim, not a sign of a vehicle."""
_CORE = (0.92, 0.8, 0.95)
_CLEARANCE_M = 0.22
"""Shrunk by those factors and lifted by this, a hull lies within its vehicle."""
_MIN_HEIGHT_M = 0.4
"""Of an area that begins a track."""
_USUAL_ASPECT = 1.4
"""The width of a car in a row over its height."""
_BAD_COST = 6.0
"""Of a fit for which other bodies are tried, and even a lone area is taken apart."""
_COST_OF_COVERAGE = 2.5
"""Of explaining less of an area, by a factor of e."""
_SIDE_VIEW = np.radians(60)
"""The least angle to the line of sight at which a vehicle shows its side."""


class VehicleTracker:
    """The vehicles of one shot.

    Attributes:
        tracks: those that may still be seen again.
    """

    def __init__(self, candidates: dict[int, Candidates]) -> None:
        self._candidates = candidates
        self._ids = IdStability()
        self._previous_number = -1
        self.tracks: list[VehicleTrack] = []

    def step(self, found: Detections, viewpoint: Viewpoint) -> None:
        """Add an observation to each track that the next key frame shows."""
        self._found, self._viewpoint = found, viewpoint
        self._open = found.undivided.copy()
        poses = [track.predict(viewpoint) for track in self.tracks]
        order = near_to_far([track.hull_m for track in self.tracks], poses)
        self._expected = {self.tracks[index]: self._silhouette(self.tracks[index].hull_m, poses[index]) for index in order}

        self._follow_instances()
        if found.undivided.any():
            self._follow_lone_areas()
            self._follow_undivided()
            self._explain_the_rest()
            self._hand_back()

        for track, silhouette in self._expected.items():
            if self._is_seen(track):
                track.num_misses = 0
                if len(track.observations) == MIN_OBSERVATIONS:
                    self._reconsider_body(track)
            elif found.exposed_share(silhouette) > 0.5:
                track.num_misses += 1
        self.tracks = list(filter(self._may_return, self.tracks))
        self._previous_number = viewpoint.number

    def _may_return(self, track: VehicleTrack) -> bool:
        """Tell whether a track is kept. A scrap of an outline has no known velocity, and would coast onto another vehicle."""
        if track.instance is None and len(track.observations) < MIN_OBSERVATIONS:
            return self._is_seen(track) or self._was_seen(track)
        return track.num_misses <= MIN_OBSERVATIONS and self._viewpoint.time_s - track.last.viewpoint.time_s <= MAX_HIDDEN_S

    def _follow_instances(self) -> None:
        """Let each instance continue or begin a track, the nearest first."""
        partners = dict(zip(self._found.instances, self._match_instances(), strict=True))
        for instance in sorted(partners, key=lambda area: -area.box[3])[:_MAX_TRACKS]:
            if track := partners[instance]:
                self._observe(track, instance)
            else:
                new = self._reconsider_body(self._new_track(instance))
                track = self._admit(new, is_distinct=self._ids.is_stable, taken=partners.values())
            if track:
                track.instance = instance

    def _match_instances(self) -> list[VehicleTrack | None]:
        """Find the track that each instance continues."""
        instances, tracks = self._found.instances, list(self._expected)
        if not instances or not tracks:
            return [None] * len(instances)
        is_taken = np.zeros_like(self._found.undivided)
        visible, before = [], []
        for track, silhouette in self._expected.items():
            was_seen = self._was_seen(track)
            visible.append(Component(silhouette.box, silhouette.mask & ~is_taken[silhouette.window]))
            before.append(self._moved_on(track.instance, track) if was_seen and track.instance else silhouette)
            is_taken[silhouette.window] |= silhouette.mask & was_seen
        ious = (mask_overlaps(visible, instances) + mask_overlaps(before, instances)) / 2
        ious *= _may_continue(tracks, list(map(self._found.label_of, instances)), ious)

        last_ids = [track.instance.number if track.instance else None for track in tracks]
        ious += _SURE_IOU * self._ids.agreement(last_ids, [one.number for one in instances], is_sure=ious > _SURE_IOU)
        return [None if partner is None else tracks[partner] for partner in associate(ious, _MIN_IOU).previous]

    def _moved_on(self, area: Component, track: VehicleTrack) -> Component:
        """Shift an area of the previous key frame sideways, as far as its track is expected to move."""
        motion_px = self._expected[track].box - self._silhouette(track.hull_m, track.last.pose).box
        return shift([area], np.array([round(motion_px[::2].mean()), 0]))[0]

    def _follow_lone_areas(self) -> None:
        """Give a whole area to the track that it continues, if it is one vehicle. The labels outweigh any prediction here."""
        areas = self._found.areas_in(self._open)
        tracks = self._seen_until_now()
        for area, partner in zip(areas, associate(self._continuity(tracks, areas), _SAME_PLACE_IOU).previous, strict=True):
            if partner is None:
                continue
            track = tracks[partner]
            self._observe(track, area)
            if self._is_one_vehicle(track):
                self._expected[track] = self._silhouette(track.hull_m, track.last.pose)
                self._open[area.window] &= ~area.mask
            else:
                track.observations.pop()

    def _follow_undivided(self) -> None:
        """Fit each track to the pixels of its class that its silhouette covers, or is the nearest to."""
        least_px = np.full(self._found.labels.shape, np.inf, np.float32)
        reaches = {}
        for track in self._unhidden_tracks():
            share = _FIRST_REACH if len(track.observations) < MIN_OBSERVATIONS else _TOLERANCE
            reach, distances_px = _surroundings(self._expected[track], share, least_px.shape)
            is_open = self._open_to(track, reach)
            np.minimum(least_px[reach.window], distances_px, out=least_px[reach.window], where=is_open)
            if not self._is_seen(track):
                reaches[track] = reach, is_open, distances_px
        for track, (reach, is_open, distances_px) in reaches.items():
            (area,) = shift([without_strays(is_open & (distances_px <= least_px[reach.window]))], reach.box)
            if area.num_pixels >= MIN_PIXELS and (tangents := self._tangents_of(area)).free_share:
                track.observe(self._viewpoint, tangents, track.last.label)
                is_misfit = tangents.is_clear and track.last.costs.min() > _BAD_COST  # from afar, two cars looked like one
                if is_misfit or self._spill(track) > _MAX_SPILL:
                    track.observations.pop()

    def _open_to(self, track: VehicleTrack, area: Component) -> np.ndarray:
        """Return the pixels of an area that have a track's class and no instance."""
        return area.mask & self._open[area.window] & (self._found.labels[area.window] == track.last.label)

    def _unhidden_tracks(self) -> list[VehicleTrack]:
        """Leave out the tracks that cover hardly a pixel alone: first those that were seen longest ago, and then the farthest."""
        covered = {track: self._open_to(track, one) for track, one in self._expected.items()}
        counts = np.zeros(self._found.labels.shape, np.uint8)
        for track, one in self._expected.items():
            counts[one.window] += covered[track]
        far_to_near = reversed(self._expected)
        unhidden = []
        for track in sorted(far_to_near, key=lambda track: track.last.viewpoint.number):
            one = self._expected[track]
            if np.count_nonzero(covered[track] & (counts[one.window] == 1)) > _MIN_SHARE * one.num_pixels:
                unhidden.append(track)
            else:
                counts[one.window] -= covered[track]
        return unhidden[::-1]

    def _explain_the_rest(self) -> None:
        """Find tracks for the undivided pixels that lie clear of all fitted silhouettes."""
        rest = self._open.copy()
        for track in filter(self._is_seen, self.tracks):
            self._erase(rest, track)
        square = np.ones((3, 3), np.uint8)
        rest &= cv2.dilate(cv2.erode(rest.view(np.uint8), square), square, iterations=3).view(bool)  # slivers go, corners stay
        areas = self._found.areas_in(rest)
        for _ in range(_MAX_BIRTHS):
            areas = [area for area in areas if self._is_tall_enough(area)]
            if not areas:
                break
            area = max(areas, key=lambda area: area.box[3])
            areas.remove(area)
            if self._admit(track := self._nearest_vehicle_in(area)):
                self._erase(rest, track)
                left_over = components(area.mask & rest[area.window], MIN_PIXELS)
                areas += shift([part for part in left_over if part.num_pixels < area.num_pixels], area.box)

    def _hand_back(self) -> None:
        """Let a track that was just lost go on in place of one that now stands there, and is not half as well known."""
        lost = self._seen_until_now()
        seen = list(filter(self._is_seen, self.tracks))
        ious = self._continuity(lost, [self._silhouette(track.hull_m, track.last.pose) for track in seen])
        evidence_before = np.array([track.evidence - track.last.tangents.quality for track in seen])
        ious *= np.greater.outer([track.evidence for track in lost], 2 * evidence_before)
        for usurper, partner in zip(seen, associate(ious, _SAME_PLACE_IOU).previous, strict=True):
            if partner is not None:
                self._continue(lost[partner], usurper)
                usurper.observations.pop()
                if not usurper.observations:
                    self.tracks.remove(usurper)

    def _continuity(self, tracks: list[VehicleTrack], areas: list[Component]) -> np.ndarray:
        """Return the IoUs of areas with where tracks are expected, or were: a car ahead stays in place through a bend."""
        as_expected = mask_overlaps([self._expected[track] for track in tracks], areas)
        return np.maximum(as_expected, mask_overlaps([track.last.tangents.area for track in tracks], areas))

    def _continue(self, track: VehicleTrack, other: VehicleTrack) -> None:
        """Give a track the last silhouette of another, and also its body if that fits clearly better."""
        track.observe(self._viewpoint, other.last.tangents, other.last.label)
        if track.last.costs.min() > other.last.costs.min() + GOOD_COST:
            track.adopt(other)

    def _is_tall_enough(self, area: Component) -> bool:
        pinhole = self._viewpoint.pinhole
        meter_px = (area.box[3] - pinhole.horizon * self._found.labels.shape[1]) / pinhole.height_m
        return bool(len(area.mask) > _MIN_HEIGHT_M * abs(meter_px))

    def _nearest_vehicle_in(self, area: Component) -> VehicleTrack:
        """Fit a new track to all of an area, or to the columns around its lowest point if that is better."""
        whole = self._new_track(area)
        if self._is_one_vehicle(whole) or self._is_one_vehicle(self._reconsider_body(whole)):
            return whole
        tracks = [whole, *map(self._new_track, _parts_around_the_foot(area))]
        return min(tracks, key=lambda track: self._misfit(track) - _COST_OF_COVERAGE * np.log1p(self._covered_px(area, track)))

    def _is_one_vehicle(self, new: VehicleTrack) -> bool:
        """Whether a track explains all of its area. Bodies differ most from the side, so a clear side view need not fit well."""
        tangents, pose = new.last.tangents, new.last.pose
        if self._covered_px(tangents.area, new) < (1 - _MIN_SHARE) * tangents.area.num_pixels:
            return False
        if tangents.is_guessed or not tangents.is_clear:
            return self._misfit(new) < GOOD_COST
        is_side_view = abs(np.cos(pose.heading - np.arctan2(*pose.position_m[::2]))) < np.cos(_SIDE_VIEW)
        if is_side_view and _stands_level(tangents.area):
            return self._spill(new) < _MIN_SHARE
        return self._misfit(new) < _BAD_COST

    def _covered_px(self, area: Component, track: VehicleTrack) -> int:
        return int(shared_pixels([self._silhouette(track.hull_m, track.last.pose)], [area])[0, 0])

    def _misfit(self, new: VehicleTrack) -> float:
        candidates = self._candidates[new.last.label]
        rarity = candidates[new.shape] - min(candidates.values()) if new.shape in candidates else 0  # its class may flicker
        return float(new.last.costs.min() + rarity + GOOD_COST * self._spill(new) / _GOOD_SPILL)

    def _spill(self, track: VehicleTrack) -> float:
        """Measure how much of a fitted silhouette lies on the background, but for its rim and the gap under the vehicle."""
        core = self._silhouette(track.hull_m * _CORE - (0, _CLEARANCE_M, 0), track.last.pose)
        return self._found.exposed_share(core) if core.num_pixels else 0.0

    def _new_track(self, area: Component) -> VehicleTrack:
        """Fit the most common shape of its class to an area."""
        track = VehicleTrack(next(iter(self._candidates[self._found.label_of(area)])))
        self._observe(track, area)
        return track

    def _reconsider_body(self, track: VehicleTrack) -> VehicleTrack:
        """Choose another body for a track that fits badly."""
        if track.last.costs.min() > _BAD_COST:
            track.reshape(*choose_body(track.observations, self._candidates[track.last.label]))
        return track

    def _admit(
        self, new: VehicleTrack, *, is_distinct: bool = False, taken: Collection[VehicleTrack | None] = ()
    ) -> VehicleTrack | None:
        """Let a new track begin, or continue one that is expected there. Returns None if there can be no such vehicle."""
        if self._spill(new) > _MAX_SPILL:
            return None
        lost = [] if is_distinct else [track for track in self.tracks if track not in taken and not self._is_seen(track)]
        (ious,) = mask_overlaps([self._silhouette(new.hull_m, new.last.pose)], [self._expected[track] for track in lost])
        ious *= _may_continue(lost, [new.last.label], ious[:, None])[:, 0]
        if ious.max(initial=0) > _MIN_IOU:
            self._continue(lost[ious.argmax()], new)
            return lost[ious.argmax()]
        if len(self.tracks) < _MAX_TRACKS:
            self.tracks.append(new)
        return new

    def _observe(self, track: VehicleTrack, area: Component) -> None:
        track.observe(self._viewpoint, self._tangents_of(area), self._found.label_of(area))

    def _tangents_of(self, area: Component) -> Tangents:
        """Lay lines around an area. If a fitted vehicle hides its foot, it stands behind the middle of that one."""
        tangents = tangents_of(area, self._found.feet_px)
        if tangents.is_clear:
            return tangents
        nearer = [one for one in self.tracks if self._is_seen(one) and one.last.tangents.area.box[3] > area.box[3]]
        (contacts,) = shared_pixels(shift([area], np.array([0, 2])), [one.last.tangents.area for one in nearer])
        if not contacts.any():
            return tangents
        cover_m = nearer[contacts.argmax()].last.pose.position_m
        return tangents.ending_above(self._viewpoint.pinhole.project(cover_m[None])[0, 1])

    def _is_seen(self, track: VehicleTrack) -> bool:
        return track.last.viewpoint is self._viewpoint

    def _was_seen(self, track: VehicleTrack) -> bool:
        return track.last.viewpoint.number == self._previous_number

    def _seen_until_now(self) -> list[VehicleTrack]:
        """List the tracks of the previous key frame that have no pixels in this one yet."""
        return list(filter(self._was_seen, self.tracks))

    def _silhouette(self, hull_m: np.ndarray, pose: Pose) -> Component:
        size = self._found.labels.shape
        return silhouette_of(self._viewpoint.pinhole.polygon_px(pose.place(hull_m), size[1]), size)

    def _erase(self, mask: np.ndarray, track: VehicleTrack) -> None:
        explained, _ = _surroundings(self._silhouette(track.hull_m, track.last.pose), _TOLERANCE, mask.shape)
        mask[explained.window] &= ~self._open_to(track, explained)


def _may_continue(tracks: list[VehicleTrack], labels: list[int], ious: np.ndarray) -> np.ndarray:
    """Which pairs [N,M] have one class, or one place: a truck's label may flicker, but a speck of a car on it is not the truck."""
    return np.equal.outer([track.last.label for track in tracks], labels) | (ious > _SAME_PLACE_IOU)


def _stands_level(area: Component) -> bool:
    """Whether both ends of an area reach equally far down, as two wheels do. A row of cars climbs toward the horizon."""
    lowest_rows = np.where(area.mask.any(axis=0), area.mask[::-1].argmax(axis=0), len(area.mask))
    third = 1 + len(lowest_rows) // 3
    return bool(abs(lowest_rows[:third].min() - lowest_rows[-third:].min()) <= _TOLERANCE * len(area.mask))


def _parts_around_the_foot(area: Component) -> list[Component]:
    """Cut out the columns around the lowest point of an area: between its deepest dents, or as wide as a usual car."""
    height, width = area.mask.shape
    foot = np.nonzero(area.mask[-1 - height // 16 :])[1].mean()
    dents = _dents_in(area.mask)
    usual = min(width, round(_USUAL_ASPECT * height))
    starts = np.clip(foot - usual * np.array([0.15, 0.5, 0.85]), 0, width - usual).astype(int)
    spans = {(start, start + usual) for start in starts}
    spans.update(itertools.product([0, *dents[dents < foot][:1] + 1], [width, *dents[dents > foot][:1] - 1]))
    return [
        shift([Component.of(area.mask[:, left:right].copy())], np.add(area.box[:2], (left, 0)))[0]
        for left, right in sorted(spans)
        if height / 3 < right - left < width and area.mask[:, left:right].any()
    ]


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
