"""What has been seen of one vehicle, and where to expect it next.

*World* coordinates are the level ones of a shot's first frame. They drift with the errors of odometry, so they only relate frames
that are seconds apart.
"""

from dataclasses import dataclass, field, replace

import numpy as np

from vidgen.models.geometry.clock import DEFAULT_FPS, MIN_OBSERVATIONS
from vidgen.models.geometry.instances import Instance
from vidgen.models.geometry.pinhole import Pinhole, Pose, rotation_by
from vidgen.streets.planning.fitting import HEADINGS, fit_positions, noise_of, planes_of, road_costs
from vidgen.streets.planning.plan import Shape
from vidgen.streets.planning.tangents import Tangents

AXES = HEADINGS[: len(HEADINGS) // 2]
"""Headings without front and rear, which a silhouette hardly tells apart."""
_TURN_PER_KEY_FRAME = np.radians(4)
_SUDDEN_TURN = 2e-4
TURNS = np.exp(-np.square(np.sin(AXES - AXES[:, None]) / _TURN_PER_KEY_FRAME) / 2) + _SUDDEN_TURN
"""The relative probability of each axis, given each one a key frame earlier."""
_FRAME_INDEPENDENCE = 0.6
"""Consecutive silhouettes err alike, so each counts as this much of a measurement."""
_FIRST_SPEEDS = np.array([5.0, 0.0, 10.0])
"""The deviation of a new vehicle's velocity in its own axes, in meters a second."""
_FIRST_SPEEDS_IN_A_ROW = np.array([1.0, 0.0, 4.0])
"""The same where its borders are guessed. They wander, and it would slide sideways from one car of the row to the next."""
_SPEED_CHANGES = np.array([0.5, 0.0, 1.0])
"""The deviation by which that changes in a second."""
_JITTER_M = 0.12
_SHAKE = 0.012
"""By which a position seems to wander in a second: in meters, and in radians across the line of sight."""
_SKID_SPEED = 1.5
"""Meters a second at which a vehicle may seem to move sideways."""
_ROW_WEIGHT = 2.0
"""Where borders are guessed, the road's direction counts so many times: two cars in a row look like one that stands askew."""
SIMILAR_SIZE = 0.15
"""Share by which a body may grow or shrink and still keep its path."""
ODOMETRY_ERROR = 0.3
"""Share of the camera's own way and turn by which something that stands may seem to move."""
GOOD_COST = 4.0
"""Of a body that fits its silhouette. Fits that differ by less are about as good."""
_ROAD_SIGHT_M = 15.0
"""The direction of the road is measured at about this distance."""


@dataclass(frozen=True)
class Viewpoint:
    """The camera in one frame.

    Attributes:
        pose: in the world.
        road_heading: of the road ahead, in level coordinates.
        bend: of the camera's path, in radians a meter.
        interval_s: the time from one frame to the next.
    """

    number: int
    pinhole: Pinhole
    pose: Pose
    road_heading: float
    bend: float = 0.0
    interval_s: float = 1 / DEFAULT_FPS

    @property
    def time_s(self) -> float:
        """Since the shot began."""
        return self.number * self.interval_s

    def road_at(self, ahead_m: float) -> tuple[float, float]:
        """Return the x of the camera's lane at some distance, and the heading of the road there."""
        x_m = ahead_m * (np.tan(self.road_heading) + self.bend * (ahead_m / 2 - _ROAD_SIGHT_M))
        return x_m, self.road_heading + self.bend * (ahead_m - _ROAD_SIGHT_M)

    def from_world(self, point_m: np.ndarray) -> np.ndarray:
        """Return a point of the world in level coordinates."""
        return self.pose.local(point_m)


@dataclass(frozen=True)
class Observation:
    """A silhouette, and what it says about a shape; see `vidgen.streets.planning.fitting`.

    Attributes:
        costs: of each of `HEADINGS` in the world.
        belief: the probability of each of `AXES`, given this and all earlier silhouettes.
        pose: the best one by that belief.
        state, covariance: of a Kalman filter of its position and its velocity, in the world; [6] and [6,6].
    """

    viewpoint: Viewpoint
    tangents: Tangents
    label: int
    planes: np.ndarray
    noise_m: float
    costs: np.ndarray
    belief: np.ndarray
    pose: Pose
    state: np.ndarray
    covariance: np.ndarray


def likelihoods_of(costs: np.ndarray) -> np.ndarray:
    """Turn costs [...,HEADINGS] into the relative likelihoods [...,AXES] of their better directions."""
    of_axes = np.minimum(costs[..., : len(AXES)], costs[..., len(AXES) :])
    return np.exp(-_FRAME_INDEPENDENCE * (of_axes - of_axes.min(axis=-1, keepdims=True)))


@dataclass(eq=False)
class VehicleTrack:
    """One vehicle.

    Attributes:
        scale: see `Vehicle`.
        num_misses: for how many key frames it has been missing where it should have been in view.
        instance: the one that it last had.
    """

    shape: Shape
    scale: np.ndarray = field(default_factory=lambda: np.ones(3))
    observations: list[Observation] = field(default_factory=list)
    num_misses: int = 0
    instance: Instance | None = None

    @property
    def hull_m(self) -> np.ndarray:
        """That of its shape in its size."""
        return self.shape.hull_m * self.scale

    @property
    def last(self) -> Observation:
        """The latest observation."""
        return self.observations[-1]

    @property
    def evidence(self) -> float:
        """A rank for how long, how near and how clearly it has been seen."""
        return sum(one.tangents.quality for one in self.observations)

    def predict(self, viewpoint: Viewpoint) -> Pose:
        """Continue its motion up to a frame."""
        last = self.last
        world_m = last.state[:3] + (viewpoint.time_s - last.viewpoint.time_s) * last.state[3:]
        return Pose(viewpoint.from_world(world_m), last.pose.heading + last.viewpoint.pose.heading - viewpoint.pose.heading)

    def observe(self, viewpoint: Viewpoint, tangents: Tangents, label: int) -> None:
        """Fit it to its silhouette in the next frame."""
        hull_m, pinhole, headings = self.hull_m, viewpoint.pinhole, HEADINGS - viewpoint.pose.heading
        into_world = rotation_by(viewpoint.pose.heading)
        prior = _advance(self.last, viewpoint.time_s) if self.observations else None
        expected = prior and (viewpoint.from_world(prior[0][:3]), into_world.T @ prior[1][:3, :3] @ into_world)
        fit = fit_positions(hull_m, tangents, pinhole, headings, expected)
        belief = TURNS @ self.last.belief if prior else 1
        if prior and not tangents.is_guessed and tangents.is_clear and fit.costs.min() > GOOD_COST:  # it may be astray
            unbiased = fit_positions(hull_m, tangents, pinhole, headings)
            if unbiased.costs.min() < fit.costs.min() - GOOD_COST:
                fit, prior, belief = unbiased, None, 1

        _, road_heading = viewpoint.road_at(fit.positions_m[0, 2])
        road_weight = _ROW_WEIGHT if tangents.is_guessed else 1
        velocity = self.last.state[3:] if self.observations else np.zeros(3)
        if abs(velocity @ into_world[:, 0]) > 2 * _SKID_SPEED:  # it crosses the road
            road_weight = tangents.free_share**2  # or else it would turn as it goes out of sight
        costs = fit.costs + road_weight * road_costs(headings - road_heading)
        skidding = _skidding_costs(self.last) if self.observations else 0
        belief = likelihoods_of(costs + skidding) * belief
        best = min(belief.argmax(), belief.argmax() + len(AXES), key=costs.__getitem__)
        pose = Pose(fit.positions_m[best].copy(), headings[best])

        world_m, scatter = viewpoint.pose.place(pose.position_m), into_world @ np.linalg.inv(fit.information[best]) @ into_world.T
        speeds = rotation_by(HEADINGS[best]) * (_FIRST_SPEEDS_IN_A_ROW if tangents.is_guessed else _FIRST_SPEEDS)
        filtered = _correct(*prior, world_m, scatter) if prior else _begin(world_m, velocity, scatter, speeds)
        planes, noise_m = planes_of(tangents, pinhole), noise_of(hull_m, tangents, pinhole, pose.position_m)
        self.observations.append(
            Observation(viewpoint, tangents, label, planes, noise_m, costs, belief / belief.sum(), pose, *filtered)
        )

    def adopt(self, other: VehicleTrack) -> None:
        """Replace its body and its last observation by those of a new track of the same vehicle. It keeps its velocity."""
        state = np.append(other.last.state[:3], self.observations[-2].state[3:])
        self.shape, self.scale, self.observations[-1] = other.shape, other.scale, replace(other.last, state=state)

    def reshape(self, shape: Shape, scale: np.ndarray) -> None:
        """Take another body. If its size differs, fit it from the clearest silhouette back to the first, and on to the last."""
        growth = np.ptp(shape.hull_m * scale, axis=0) / np.ptp(self.hull_m, axis=0)
        self.shape, self.scale = shape, scale
        if len(self.observations) > 1 and np.abs(growth - 1).max() < SIMILAR_SIZE:
            return
        seen = self.observations
        clearest = int(np.argmax([one.tangents.quality for one in seen]))
        self.observations = []
        for one in seen[clearest::-1]:
            self.observe(one.viewpoint, one.tangents, one.label)
        self.observations.reverse()
        resumed = max(1, clearest - MIN_OBSERVATIONS)
        del self.observations[resumed:]
        for one in seen[resumed:]:
            self.observe(one.viewpoint, one.tangents, one.label)


def _skidding_costs(last: Observation) -> np.ndarray:
    """Return the cost of each of `HEADINGS` for the velocity across it."""
    across = np.stack([np.cos(HEADINGS), -np.sin(HEADINGS)])
    variances = (across * (last.covariance[3::2, 3::2] @ across)).sum(axis=0) + _SKID_SPEED**2
    return 2 * np.log1p(np.square(last.state[3::2] @ across) / variances / 2)


def _begin(world_m: np.ndarray, velocity: np.ndarray, scatter: np.ndarray, speeds: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the state and the covariance of a vehicle whose velocity is a guess, with the deviations [3,3] along its axes."""
    covariance = np.zeros((6, 6))
    covariance[:3, :3], covariance[3:, 3:] = scatter, speeds @ speeds.T
    return np.append(world_m, velocity), covariance


def _advance(last: Observation, time_s: float) -> tuple[np.ndarray, np.ndarray]:
    """Predict the state and the covariance in another frame, at constant velocity."""
    elapsed_s = time_s - last.viewpoint.time_s
    motion = np.eye(6) + elapsed_s * np.eye(6, k=3)
    sight_m = last.state[:3] - last.viewpoint.pose.position_m
    changes = rotation_by(last.pose.heading + last.viewpoint.pose.heading) * _SPEED_CHANGES
    noise = np.zeros((6, 6))
    noise[:3, :3] = _JITTER_M**2 * np.eye(3) + _SHAKE**2 * (sight_m @ sight_m * np.eye(3) - np.outer(sight_m, sight_m))
    noise[3:, 3:] = changes @ changes.T
    return motion @ last.state, motion @ (last.covariance + abs(elapsed_s) * noise) @ motion.T


def _correct(state: np.ndarray, covariance: np.ndarray, world_m: np.ndarray, scatter: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Carry a fitted position and its covariance, which include the prediction, over to the whole state."""
    gain = np.linalg.solve(covariance[:3, :3], covariance[:3]).T
    corrected = covariance + gain @ (scatter - covariance[:3, :3]) @ gain.T
    return state + gain @ (world_m - state[:3]), (corrected + corrected.T) / 2
