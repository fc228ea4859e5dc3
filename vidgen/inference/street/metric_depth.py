"""Converts the depth maps of a drive to meters.

Files do not state their unit. But the road's depth tells how high the camera is, and only one unit gives a likely height.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Iterable

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.imaging.conditions import resize_labels
from vidgen.imaging.masks import nearest_filled
from vidgen.media import depth
from vidgen.media.frames import Frame
from vidgen.streets.planning.measured_depth import GroundPlane, fit_ground
from vidgen.streets.roles import Role, where_role

log = logging.getLogger(__name__)

_METERS_PER_UNIT = {"m": 1.0, "cm": 0.01, "mm": 0.001, "km": 1000.0, "kitti": 1 / 256, "carla-gray": depth.CARLA_RANGE_M / 255}
_CARLA_LOG, _RELATIVE = "carla-log", "relative"
ENCODINGS = ("auto", *_METERS_PER_UNIT, _CARLA_LOG, _RELATIVE)
_CARLA_LOG_RANGE = 5.70378
_USUAL_SCALE, _LIKELY_SCALES = 1.2, (0.3, 30.0)
"""Of a `GroundPlane`: that of a dash camera, and those from a wide lens on a bumper to a mast."""
_RANGE_M = (0.1, 10_000.0)


class DepthReader:
    """Reads the depth maps of one video. They come with the roles of their labels, uint8 [h,w], and are resized to those.

    Args:
        encoding: one of `ENCODINGS`.

    Raises:
        ConfigError: it is none.
    """

    def __init__(self, encoding: str | None = None) -> None:
        self.encoding = encoding or "auto"
        if self.encoding not in ENCODINGS:
            raise ConfigError(f"`depth_encoding` {encoding}: expected one of {', '.join(ENCODINGS)}")
        self._coloring: str | None = None
        self._relative_scale = 1.0
        self._level_of_infinity: float | None = None  # of inverse depth

    def inspect(self, samples: Iterable[tuple[Frame, np.ndarray]]) -> None:
        """Decide how to read all maps, by the sample with the most ground.

        Raises:
            InputError: they are no depth, contradict the given encoding, or their unit is in doubt.
        """
        frame, roles = max(samples, key=lambda sample: np.count_nonzero(where_role(sample[1], Role.GROUND)))
        coloring = depth.find_coloring(frame.pixels, frame.name)
        numbers = depth.to_numbers(resize_labels(frame.pixels, roles.shape), coloring)
        if not (np.isfinite(numbers) & (numbers > 0)).any():
            raise InputError(f"{frame.name}: shows no depth; expected finite numbers above 0")
        sky, ground = where_role(roles, Role.SKY), where_role(roles, Role.GROUND)
        is_inverse = depth.grows_with_distance(numbers, sky, ground) is False
        if coloring in (depth.CARLA, depth.CARLA_BGR):
            self.encoding = "m"
        elif self.encoding == "auto" and (is_inverse or coloring in depth.COLOR_MAPS):
            self.encoding = _RELATIVE
        elif self.encoding == "auto":
            self.encoding = self._guess_unit(frame, numbers, sky, ground)
        if is_inverse and self.encoding != _RELATIVE:
            hint = "leave out `depth_encoding`" if coloring == depth.GRAY else None
            raise InputError(f"{frame.name}: is no depth in {self.encoding}, since near things have the larger numbers", hint=hint)

        if is_inverse:
            self._level_of_infinity = float(np.median(np.nan_to_num(numbers[sky]))) if sky.any() else 0.0
        if self.encoding == _RELATIVE:
            self._relative_scale = _USUAL_SCALE / self._require_ground(frame, numbers, ground).scale
        self._coloring = coloring
        nearest_m = np.percentile(self.read(frame, roles), 1, method="nearest")
        log.info("%s: read as depth (%s); the nearest things are %.1f m away", frame.name, self.encoding, nearest_m)
        if self.encoding == "carla-gray":
            log.warning("%s: has steps of 3.9 m, which show in fog; CARLA's raw and logarithmic depth are finer", frame.name)

    def read(self, frame: Frame, roles: np.ndarray) -> np.ndarray:
        """Return meters, float16 [h,w]. The sky is infinite, and unknown pixels have the depth of the nearest known one."""
        if self._coloring is None:
            self.inspect([(frame, roles)])
        assert self._coloring is not None
        meters = self._to_meters(depth.to_numbers(resize_labels(frame.pixels, roles.shape), self._coloring), self.encoding)
        sky = where_role(roles, Role.SKY)
        is_known = (meters > 0) & np.isfinite(meters) & ~sky
        meters = nearest_filled(meters, is_known, ~is_known & ~sky).clip(*_RANGE_M)
        return np.where(sky | ~is_known.any(), np.inf, meters).astype(np.float16)

    def _to_meters(self, numbers: np.ndarray, encoding: str) -> np.ndarray:
        if encoding == _CARLA_LOG:
            return depth.CARLA_RANGE_M * np.exp(_CARLA_LOG_RANGE * (numbers.clip(0, 255) / 255 - 1))
        with np.errstate(divide="ignore", over="ignore"):
            distances = numbers if self._level_of_infinity is None else 1 / (numbers - self._level_of_infinity)
            return distances * _METERS_PER_UNIT.get(encoding, self._relative_scale)

    def _guess_unit(self, frame: Frame, numbers: np.ndarray, sky: np.ndarray, ground: np.ndarray) -> str:
        if frame.pixels.dtype == np.uint8:
            candidates = [_CARLA_LOG, "carla-gray"]
        elif frame.pixels.dtype.kind == "f":
            candidates = ["m", "cm", "mm", "km"]
        else:  # KITTI has no depth in the sky
            candidates = ["cm", "mm"] if sky.any() and np.median(numbers[sky]) else ["cm", "mm", "kitti"]
        planes = {encoding: fit_ground(self._to_meters(numbers, encoding), ground) for encoding in candidates}
        lowest, highest = _LIKELY_SCALES
        scales = {encoding: plane.scale for encoding, plane in planes.items() if plane and lowest <= plane.scale <= highest}
        if not scales:
            hint = f"if it is the depth of these label maps, give `depth_encoding`: {', '.join(ENCODINGS[1:])}"
            raise InputError(f"{frame.name}: cannot tell its unit, since it shows no road at a likely distance", hint=hint)
        return min(scales, key=lambda encoding: abs(math.log(scales[encoding] / _USUAL_SCALE)))

    def _require_ground(self, frame: Frame, numbers: np.ndarray, ground: np.ndarray) -> GroundPlane:
        plane = fit_ground(self._to_meters(numbers, _RELATIVE), ground)
        if plane is None:
            raise InputError(f"{frame.name}: has no unit, and no road by which it could be scaled", hint="give depth in meters")
        return plane
