"""Finds the focal length, the height and the pitch of the camera, with cars as the yardstick.

Cars are about equally large. Fitted freely, they show where the ground is, and they fit best under the true focal length.
Source: Hoiem, Efros and Hebert, "Putting Objects in Perspective", CVPR 2006, for height and horizon.
"""

import statistics
from collections import deque
from collections.abc import Sequence
from dataclasses import astuple, dataclass, replace

import numpy as np

from vidgen.errors import ConfigError
from vidgen.models.geometry.clock import frames_in, retention
from vidgen.models.geometry.instances import Instance
from vidgen.models.geometry.measured_depth import GroundPlane, fit_pinhole
from vidgen.models.geometry.pinhole import Pinhole, focal_length_of
from vidgen.streets.planning.bodies import Candidates
from vidgen.streets.planning.detection import Detections
from vidgen.streets.planning.fitting import HEADINGS, fit_positions, road_costs
from vidgen.streets.planning.tangents import Tangents, tangents_of

_FOCAL_LENGTHS = (0.5, 0.63, 0.8, 1.0)
"""Frame widths: from a simulator's 90 degrees to a dash camera's 53."""
_HEIGHTS_M = np.geomspace(0.8, 25, 80)[:, None]
_HORIZON_SHIFTS = np.linspace(-0.1, 0.1, 101)
_FOCAL_SPREAD = 0.3
_HEIGHT_SPREAD = 0.2
_HORIZON_SPREAD = 0.012
"""Usual errors of a guess: of two logarithms, and in frame widths."""
_SIZE_SPREAD = 0.1
_SLOPE = 0.004
_OUTLIER_COST = 9.0
"""No sample costs more; it may be a van, or a row of cars."""
_PARKING_SPACE_M = 5.5
"""Without instances, a sample may be two cars in a row, which look like one through a wide lens."""
_MAX_INDEPENDENT = 6
"""More samples mostly show the same cars again."""
_SAMPLE_INTERVAL_S = 0.4
_SAMPLES_PER_FRAME = 5
_NUM_SAMPLES = 40
_MIN_QUALITY = 0.008
_SETTLING_S = 1.5
"""In about this time the camera levels out and adopts a new estimate, so that errors neither add up nor show as a jump."""


@dataclass(frozen=True)
class StatedCamera:
    """The attributes of a `Pinhole` that the user knows. Those that are None are estimated."""

    focal_length: float | None = None
    height_m: float | None = None

    @classmethod
    def of(cls, fov_degrees: float | None, height_m: float | None) -> StatedCamera:
        """Check a horizontal field of view and a height."""
        if fov_degrees is not None and not 10 <= fov_degrees <= 150:
            raise ConfigError(f"`fov` {fov_degrees:g}: expected 10 to 150 degrees")
        if height_m is not None and not 0.3 <= height_m <= 25:
            raise ConfigError(f"`camera_height` {height_m:g}: expected 0.3 to 25 meters")
        return cls(None if fov_degrees is None else focal_length_of(fov_degrees), height_m)

    def imposed_on(self, pinhole: Pinhole) -> Pinhole:
        """Return a camera with the stated values in place of its own."""
        return replace(pinhole, focal_length=self.focal_length or pinhole.focal_length, height_m=self.height_m or pinhole.height_m)


UNSTATED = StatedCamera()


@dataclass(frozen=True)
class CarSample:
    """The silhouette of what may be one car, and the x at which the road vanishes in its frame."""

    tangents: Tangents
    road_x: float


class Calibration:
    """The camera of one shot, which is estimated anew whenever half of its samples are new."""

    def __init__(self, candidates: dict[int, Candidates], interval_s: float, stated: StatedCamera = UNSTATED) -> None:
        self._stated = stated
        self._frames_per_sample = frames_in(_SAMPLE_INTERVAL_S, interval_s)
        self._kept = retention(interval_s, _SETTLING_S)
        usual_shapes = {label: next(iter(shapes)) for label, shapes in candidates.items()}
        self._cars = {label: shape for label, shape in usual_shapes.items() if shape.kind == "car"}
        self._samples: deque[CarSample] = deque(maxlen=_NUM_SAMPLES)
        self._sways = deque([0.0], maxlen=frames_in(2 * _SETTLING_S, interval_s))  # of the horizon, in the latest frames
        self._num_frames = self._num_new = 0
        self._guess = self._estimate = Pinhole(1, 0.5)
        self._pinhole: Pinhole | None = None

    def add(self, found: Detections, road_x: float, horizon: float, pitch: float = 0.0) -> None:
        """Take the clearest cars of the next frame, the horizon that its ground suggests, and how far it has pitched."""
        self._sways.append(self._kept * self._sways[-1] - pitch)
        self._guess = self._stated.imposed_on(Pinhole(len(found.labels) / found.labels.shape[1], horizon))
        if self._num_frames % self._frames_per_sample == 0:
            areas = sorted(found.instances or found.areas_in(found.undivided), key=lambda area: -area.num_pixels)
            cars = [tangents_of(area, found.feet_px) for area in areas[:_NUM_SAMPLES] if found.label_of(area) in self._cars]
            clear = [CarSample(car, road_x) for car in cars if car.quality > _MIN_QUALITY][:_SAMPLES_PER_FRAME]
            self._samples += clear
            self._num_new += len(clear)
        self._num_frames += 1

    def next_pinhole(self, pitch: float = 0.0, plane: GroundPlane | None = None) -> Pinhole:
        """Return the camera of the next frame, which traffic and scenery share.

        Args:
            pitch: how far it has pitched since the last frame, as in a `Rotation`.
            plane: the ground, if a simulator's depth shows it.
        """
        if not self._samples:
            self._estimate = self._guess
        elif 2 * self._num_new >= len(self._samples):
            self._estimate = calibrate(self._samples, next(iter(self._cars.values())).hull_m, self._guess, self._stated)
            self._num_new = 0
        # The estimate is the mean horizon of many frames, so the camera must sway around it, and not away from it.
        wanted = replace(self._estimate, horizon=self._estimate.horizon - statistics.fmean(self._sways))
        if plane is not None:
            wanted = self._stated.imposed_on(fit_pinhole(self._estimate, plane, self._stated.focal_length))
        pairs = zip(astuple(self._pinhole or wanted), astuple(wanted), strict=True)
        settled = Pinhole(*(new + self._kept * (old - new) for old, new in pairs))
        self._pinhole = replace(settled, horizon=float(settled.horizon - pitch if plane is None else plane.horizon))
        return self._pinhole


def calibrate(samples: Sequence[CarSample], hull_m: np.ndarray, guess: Pinhole, stated: StatedCamera = UNSTATED) -> Pinhole:
    """Return the camera that best explains some silhouettes as those of a usual car on the ground."""
    heights_m = _HEIGHTS_M if stated.height_m is None else np.array([[stated.height_m]])
    lengths = _FOCAL_LENGTHS if stated.focal_length is None else [stated.focal_length]
    rough, _ = _fit_ground(samples, hull_m, guess, guess, heights_m)
    fits = [_fit_ground(samples, hull_m, replace(rough, focal_length=length), guess, heights_m) for length in lengths]
    return min(fits, key=lambda fit: fit[1])[0]


def _fit_ground(
    samples: Sequence[CarSample], hull_m: np.ndarray, pinhole: Pinhole, guess: Pinhole, heights_m: np.ndarray
) -> tuple[Pinhole, float]:
    """Search heights and horizons at one focal length; returns the best camera and its cost."""
    horizons = guess.horizon + _HORIZON_SHIFTS
    tilts = np.arctan2(pinhole.frame_height / 2 - horizons, pinhole.focal_length) - pinhole.pitch
    costs = _student_cost(np.log(heights_m / guess.height_m) / _HEIGHT_SPREAD) + _student_cost(_HORIZON_SHIFTS / _HORIZON_SPREAD)
    costs += np.square(np.log(pinhole.focal_length / guess.focal_length) / _FOCAL_SPREAD) / 2
    pair_m = np.vstack([hull_m - (0, 0, side * _PARKING_SPACE_M / 2) for side in (-1, 1)])
    for sample in samples:
        own = np.minimum(_sample_costs(sample, hull_m, HEADINGS[::2], pinhole, tilts, heights_m), _OUTLIER_COST)
        if not isinstance(sample.tangents.area, Instance):
            own = np.minimum(own, _sample_costs(sample, pair_m, np.array([0, np.pi]), pinhole, tilts, heights_m))
        costs += min(1, _MAX_INDEPENDENT / len(samples)) * own
    row, column = np.unravel_index(costs.argmin(), costs.shape)
    return replace(pinhole, height_m=float(heights_m[row, 0]), horizon=float(horizons[column])), float(costs.min())


def _sample_costs(
    sample: CarSample, hull_m: np.ndarray, angles: np.ndarray, pinhole: Pinhole, tilts: np.ndarray, heights_m: np.ndarray
) -> np.ndarray:
    """Fit a hull at some angles to the road; returns the cost of each height and tilt of the camera."""
    fit = fit_positions(hull_m, sample.tangents, pinhole, angles + pinhole.heading_toward(sample.road_x), is_grounded=False)
    of_headings = fit.costs + road_costs(angles)
    _, below_m, ahead_m = fit.positions_m[of_headings.argmin()]
    errors = (below_m + tilts * ahead_m - heights_m) / (_SIZE_SPREAD * heights_m + _SLOPE * abs(ahead_m))
    return of_headings.min() + errors**2 / 2


def _student_cost(deviations: np.ndarray) -> np.ndarray:
    """Return a cost with heavy tails, under which a camera on a mast is rare but possible."""
    return 1.5 * np.log1p(np.square(deviations) / 2)
