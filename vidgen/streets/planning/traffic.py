"""Decides which vehicles a frame shows, and how: a track gets its body when it first appears, and a pose in every frame.

The look-ahead tells whether a track is a vehicle or a slip of the labels. A vehicle enters as soon as the labels have room for it,
which is mostly while it is still hidden, and it stays until it is hidden again or the labels leave no room.
"""

import statistics
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from vidgen.media.imaging.association import shared_pixels
from vidgen.media.imaging.masks import Component, overlap
from vidgen.models.geometry.clock import MIN_OBSERVATIONS, SLIP_S, frames_in, frames_to_confirm
from vidgen.models.geometry.instances import Instance
from vidgen.models.geometry.pinhole import Pose
from vidgen.streets.planning.bodies import Candidates, choose_body
from vidgen.streets.planning.collisions import clear_of
from vidgen.streets.planning.detection import MIN_PIXELS, Detections, silhouette_of
from vidgen.streets.planning.key_frames import MAX_INTERVAL_S, MIN_IOU, KeyFrame, turn_between, vehicles_between
from vidgen.streets.planning.occlusion import near_to_far
from vidgen.streets.planning.plan import Vehicle
from vidgen.streets.planning.track import Observation, VehicleTrack, Viewpoint
from vidgen.streets.planning.tracker import MAX_HIDDEN_S, VehicleTracker
from vidgen.streets.planning.trajectory import Axes, smooth_axes, smooth_position

_PAST_OBSERVATIONS = 14
_MAX_SPILL = 0.3
"""A vehicle that is not seen must leave if this share of its silhouette lies on the background. It may enter with half of it."""
_ONCOMING_ODDS = ((1.0, 2.6), (-2.2, 1.8))
"""The log odds that a vehicle faces the camera, by meters toward the oncoming side."""
_CLEAR_MOTION = 3.0
_LANES_M = (-2.0, 4.8)
_PASSING_M = 4.0
"""The extent of two lanes toward the oncoming side, and the camera's way from which it tells a parked vehicle."""
_LOYALTY = ((0.015, 0.06), (0.6, 2.5))
"""The log odds that it takes to correct the front of a vehicle in view, by its height in frame widths."""
_MAX_TURN = np.radians(12)
"""From one key frame to the next."""
_MAX_VOTES = 8
_FULL_VOTE_HEIGHT = 0.04
"""The last so many oncoming vehicles vote on the side of the traffic; in full from this height in frame widths on."""
_VOTE_OF_ROAD = {False: -0.5, True: 0.9}


@dataclass
class _Shown:
    """What has been settled about a track by drawing it.

    Attributes:
        heading: the last one, in the world.
        has_moved: whether its motion has told its front.
        is_present: whether the last key frame has it.
    """

    vehicle: Vehicle
    heading: float | None = None
    has_moved: bool = False
    is_present: bool = False


class Traffic:
    """The vehicles of one shot. Frames are first observed, and then planned in the same order."""

    def __init__(self, candidates: dict[int, Candidates], seed: int, identities: Iterator[int]) -> None:
        self._candidates = candidates
        self._kinds = {label: next(iter(shapes)).kind for label, shapes in candidates.items()}
        self._seed = seed
        self._identities = identities
        self._tracker = VehicleTracker(candidates)
        self._tracks: dict[VehicleTrack, _Shown | None] = {}
        self._keys: deque[tuple[Detections, Viewpoint]] = deque()  # observed, but not yet planned
        self._last_key: tuple[Detections, Viewpoint] | None = None
        self._before = self._after = KeyFrame(-1, (), {})
        self._latest = 0
        self._lacks_instances = False
        self._last_plan: tuple[np.ndarray, KeyFrame] | None = None
        self._votes_for_left: dict[int, float] = {}
        self._road_suggests_left = False

    @property
    def keeps_left(self) -> bool:
        """Whether oncoming vehicles have passed on the right, or else whether the road has its room there."""
        return sum(self._votes_for_left.values()) + _VOTE_OF_ROAD[self._road_suggests_left] > 0

    def observe(self, found: Detections, viewpoint: Viewpoint, road_suggests_left: bool) -> None:
        """Take in the next frame."""
        self._road_suggests_left = road_suggests_left
        self._newest = found, viewpoint
        if self._is_key(found, viewpoint):
            self._add_key(found, viewpoint)

    def plan(self, viewpoint: Viewpoint) -> tuple[Vehicle, ...]:
        """Return the vehicles of an observed frame, from far to near. If no key frame follows it, the newest frame becomes one."""
        if viewpoint.number > self._after.number:
            if not self._keys:
                self._add_key(*self._newest)
            self._before, self._after = self._after, self._plan_key(*self._keys.popleft())
        return vehicles_between(self._before, self._after, viewpoint.number)

    def _is_key(self, found: Detections, viewpoint: Viewpoint) -> bool:
        if self._last_key is None or viewpoint.number == 1:  # the second frame tells the velocities
            return True
        last_found, last_viewpoint = self._last_key
        is_due = viewpoint.number - last_viewpoint.number >= frames_in(MAX_INTERVAL_S, viewpoint.interval_s)
        return is_due or overlap(found.vehicles, last_found.vehicles) < MIN_IOU

    def _add_key(self, found: Detections, viewpoint: Viewpoint) -> None:
        self._last_key = found, viewpoint
        self._keys.append(self._last_key)
        self._tracker.step(found, viewpoint)
        self._latest = viewpoint.number
        self._lacks_instances = bool(found.undivided.any())
        for track in self._tracker.tracks:
            self._tracks.setdefault(track)

    def _plan_key(self, found: Detections, viewpoint: Viewpoint) -> KeyFrame:
        """Return the vehicles of a key frame. While the labels stand still, so do they."""
        self._forget_before(viewpoint.time_s)
        if self._last_plan is None or not np.array_equal(self._last_plan[0], found.labels):
            key_frame = self._vehicles_in(found, viewpoint)
            is_unconfirmed = viewpoint.number == self._latest and any(map(self._is_tentative, self._tracks))
            if is_unconfirmed:  # the same labels again would confirm it
                self._last_plan = None
                return key_frame
            self._last_plan = found.labels, key_frame
        return replace(self._last_plan[1], number=viewpoint.number)

    def _vehicles_in(self, found: Detections, viewpoint: Viewpoint) -> KeyFrame:
        shown = {track: one or self._settle(track) for track, one in self._tracks.items() if self._is_due(track, viewpoint)}
        self._tracks.update(shown)
        axes = {track: smooth_axes(track.observations) for track in shown}
        for track, one in shown.items():
            one.has_moved |= abs(axes[track].by_motion) > _CLEAR_MOTION and _is_reliable(track)
            is_parked = one.vehicle.is_parked if one.heading is not None else self._seems_parked(track, axes[track])
            one.vehicle = replace(one.vehicle, is_parked=is_parked and not one.has_moved)
            self._vote(one.vehicle.identity, track, axes[track])
        vehicles = {
            track: replace(one.vehicle, pose=self._pose(track, one, axes[track], viewpoint)) for track, one in shown.items()
        }
        for track, one in shown.items():
            one.is_present = _is_present(
                track, vehicles[track], found, viewpoint, was_present=one.is_present or viewpoint.number == 0
            )
        present = _kept_apart({track: vehicles[track] for track in shown if shown[track].is_present}, viewpoint)
        in_order, hidden = _far_to_near(present, found, viewpoint)
        for track in hidden:
            shown[track].is_present = track.last.viewpoint.number >= viewpoint.number
        return KeyFrame(viewpoint.number, in_order, {one.identity: one.pose for one in (vehicles | present).values()})

    def _forget_before(self, time_s: float) -> None:
        for track, shown in list(self._tracks.items()):
            num_past = sum(one.viewpoint.time_s < time_s for one in track.observations)
            is_over = track.last.viewpoint.time_s < time_s - SLIP_S and track not in self._tracker.tracks
            if is_over and not (shown and shown.is_present):
                del self._tracks[track]
            del track.observations[: max(0, num_past - _PAST_OBSERVATIONS)]

    def _is_tentative(self, track: VehicleTrack) -> bool:
        """Whether it has only just been seen, and may be a scrap of another vehicle's outline."""
        return self._lacks_instances and track.observations[0].viewpoint.number == self._latest > 0

    def _is_due(self, track: VehicleTrack, now: Viewpoint) -> bool:
        """Tell whether a track needs a pose. One that has left must be confirmed again, or it would blink."""
        shown = self._tracks[track]
        return (shown is not None and shown.is_present) or self._is_confirmed(track, now)

    def _is_confirmed(self, track: VehicleTrack, now: Viewpoint) -> bool:
        """Tell whether the labels show a vehicle from now on: for long enough, or until the frame or the look-ahead ends."""
        numbers = [one.viewpoint.number for one in track.observations if one.viewpoint.number >= now.number]
        if not numbers or self._is_tentative(track):
            return False
        is_known = len(track.observations) >= MIN_OBSERVATIONS or now.number == 0
        if is_known and _has_instances(track):
            return True
        steps = np.diff(numbers)
        is_unbroken = steps <= frames_in(MAX_INTERVAL_S, now.interval_s)
        ends_out_of_sight = numbers[-1] == self._latest or (is_known and _drives_out(track))
        if numbers[0] == now.number and ends_out_of_sight and is_unbroken.all():
            return True
        return bool(steps[is_unbroken].sum() >= frames_to_confirm(now.interval_s))

    def _settle(self, track: VehicleTrack) -> _Shown:
        identity = next(self._identities)
        label = statistics.mode(one.label for one in track.observations)
        # Where chance decides the model, the identity alone would begin every drive with the same car.
        first = track.observations[0].tangents
        random = np.random.default_rng([self._seed % 2**64, identity, first.area.num_pixels * first.is_cut])
        shape, scale = choose_body(track.observations, self._candidates[label], random)
        track.reshape(shape, scale)
        if shape.kind != self._kinds[label]:  # many tables call all vehicles cars
            label = next((other for other, kind in self._kinds.items() if kind == shape.kind), label)
        return _Shown(Vehicle(identity, label, shape, scale, track.last.pose))

    def _seems_parked(self, track: VehicleTrack, axes: Axes) -> bool:
        """Whether the camera drives past a vehicle that is clear of its own lane and of the oncoming one."""
        aside_m, _ = _on_the_road(track, axes)
        first, last = track.observations[0].viewpoint, track.last.viewpoint
        is_passed = np.linalg.norm(last.pose.position_m - first.pose.position_m) > _PASSING_M
        is_in_lane = _LANES_M[0] < (aside_m if self.keeps_left else -aside_m) < _LANES_M[1]
        return bool(is_passed and not is_in_lane and abs(axes.by_motion) < _CLEAR_MOTION / 3)

    def _vote(self, identity: int, track: VehicleTrack, axes: Axes) -> None:
        """Count the side on which an oncoming vehicle passes. Its vote is revised for as long as it is in view."""
        aside_m, alignment = _on_the_road(track, axes)
        self._votes_for_left.pop(identity, None)
        if abs(alignment) > 0.9 and alignment * axes.by_motion < -_CLEAR_MOTION / 2 and abs(aside_m) > 1:
            clarity = max(one.tangents.quality for one in track.observations) / _FULL_VOTE_HEIGHT
            self._votes_for_left[identity] = float(np.copysign(min(1, clarity), aside_m))
            self._votes_for_left = dict(list(self._votes_for_left.items())[-_MAX_VOTES:])

    def _pose(self, track: VehicleTrack, shown: _Shown, axes: Axes, viewpoint: Viewpoint) -> Pose:
        numbers = [one.viewpoint.number for one in track.observations]
        axis = float(np.interp(viewpoint.number, numbers, axes.headings))
        odds = axes.by_motion
        if not shown.has_moved:
            aside_m, alignment = _on_the_road(track, axes)
            odds += axes.by_shape - alignment * np.interp(aside_m if self.keeps_left else -aside_m, *_ONCOMING_ODDS)
        heading = axis + np.pi * (odds < 0)
        if shown.heading is not None:
            height = np.interp(viewpoint.number, numbers, [one.tangents.height for one in track.observations])
            turn = turn_between(shown.heading, axis)
            is_backward = odds * np.cos(shown.heading + turn - axis) < -np.interp(height, *_LOYALTY)
            heading = shown.heading + np.clip(turn, -_MAX_TURN, _MAX_TURN) + np.pi * is_backward
        shown.heading = heading
        position_m = smooth_position(
            track.observations, axes.headings + heading - axis, shown.vehicle.shape.hull_m * shown.vehicle.scale, viewpoint
        )
        return Pose(position_m, heading - viewpoint.pose.heading)


def _on_the_road(track: VehicleTrack, axes: Axes) -> tuple[float, float]:
    """Return how far a vehicle is to the right of the camera where it is nearest, and the cosine of its axis to the road."""
    step = int(np.argmin([one.pose.position_m[2] for one in track.observations]))
    nearest: Observation = track.observations[step]
    x_m, _, ahead_m = nearest.pose.position_m
    lane_m, road_heading = nearest.viewpoint.road_at(ahead_m)
    return float(x_m - lane_m), float(np.cos(axes.headings[step] - nearest.viewpoint.pose.heading - road_heading))


def _is_present(track: VehicleTrack, vehicle: Vehicle, found: Detections, now: Viewpoint, *, was_present: bool) -> bool:
    """Decide whether a key frame has a vehicle."""
    times = np.array([one.viewpoint.time_s - now.time_s for one in track.observations])
    since_s, until_s = -times[times <= 0].max(initial=-np.inf), times[times >= 0].min(initial=np.inf)
    spill = found.exposed_share(_silhouette(vehicle, found, now), on_vehicles=since_s > SLIP_S)
    if since_s + until_s <= SLIP_S or (was_present and until_s <= MAX_INTERVAL_S):
        is_misplaced = _nearest_observation(track, now).tangents.is_cut and spill > 2 * _MAX_SPILL
        return not is_misplaced
    if was_present:
        return bool(spill < _MAX_SPILL and min(since_s, until_s) < MAX_HIDDEN_S)
    return bool(spill < _MAX_SPILL / 2 and until_s < MAX_HIDDEN_S)


def _silhouette(vehicle: Vehicle, found: Detections, now: Viewpoint) -> Component:
    size = found.labels.shape
    return silhouette_of(now.pinhole.polygon_px(vehicle.hull_m, size[1]), size)


def _nearest_observation(track: VehicleTrack, now: Viewpoint) -> Observation:
    return min(track.observations, key=lambda one: abs(one.viewpoint.number - now.number))


def _kept_apart(vehicles: dict[VehicleTrack, Vehicle], now: Viewpoint) -> dict[VehicleTrack, Vehicle]:
    """Move vehicles until none stands in another. The nearest of those in sight keep their places, so that no two swap."""

    def rank(track: VehicleTrack) -> tuple[bool, float]:
        is_unseen = not track.observations[0].viewpoint.number <= now.number <= track.last.viewpoint.number
        return is_unseen, float(np.linalg.norm(vehicles[track].pose.position_m))

    placed: dict[VehicleTrack, Vehicle] = {}
    for track in sorted(vehicles, key=rank):
        placed[track] = clear_of(vehicles[track], list(placed.values()))
    return placed


def _drives_out(track: VehicleTrack) -> bool:
    """Whether it ends at the edge of the frame, and is more than a blot that came and went there."""
    first = track.observations[0]
    return track.last.tangents.is_cut and (first.viewpoint.number == 0 or not first.tangents.is_cut)


def _is_reliable(track: VehicleTrack) -> bool:
    """Whether it has often been in plain view, so that a frame without it is the labels' fault."""
    return sum(one.tangents.is_clear for one in track.observations) >= MIN_OBSERVATIONS


def _has_instances(track: VehicleTrack) -> bool:
    """Whether an instance map mostly tells its borders. Guessed ones do not show which vehicle is in front."""
    areas = [one.tangents.area for one in track.observations]
    return 2 * sum(isinstance(area, Instance) for area in areas) > len(areas)


def _far_to_near(
    vehicles: dict[VehicleTrack, Vehicle], found: Detections, now: Viewpoint
) -> tuple[tuple[Vehicle, ...], list[VehicleTrack]]:
    """Order vehicles as their places and their instances show them. Also returns the tracks that nearer ones hide."""
    tracks, bodies = list(vehicles), list(vehicles.values())
    silhouettes = [_silhouette(one, found, now) for one in bodies]
    nearest = [_nearest_observation(track, now) for track in tracks]
    is_outlined = list(map(_has_instances, tracks))
    is_seen = [_has_instances(track) and one.viewpoint.number == now.number for track, one in zip(tracks, nearest, strict=True)]
    shown_px = shared_pixels([one.tangents.area for one in nearest], silhouettes) * np.outer(is_seen, is_outlined)
    order = near_to_far([one.shape.hull_m * one.scale for one in bodies], [one.pose for one in bodies], shown_px)
    is_free, hidden = np.ones(found.labels.shape, bool), []
    for index in order:
        silhouette = silhouettes[index]
        if np.count_nonzero(is_free[silhouette.window] & silhouette.mask) < MIN_PIXELS:
            hidden.append(tracks[index])
        is_free[silhouette.window] &= ~silhouette.mask
    return tuple(bodies[index] for index in reversed(order)), hidden
