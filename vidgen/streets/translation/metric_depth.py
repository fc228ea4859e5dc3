"""Converts the depth maps of a drive to meters.

Files do not state their encoding. But under the right one the road is flat, and lies below the camera at a plausible height.
"""

import logging
import math
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.media import depth, paths
from vidgen.media.frames import Frame
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import nearest_filled
from vidgen.media.label_roles import Role, where_role
from vidgen.models.geometry.measured_depth import fit_ground, fit_view_degrees, ray_lengths
from vidgen.system.progress import ONCE

log = logging.getLogger(__name__)

_CARLA_RANGE_M = 1000.0
_CARLA_LOG_RANGE = 5.70378
_METERS_PER_UNIT = {
    "m": 1.0,
    "cm": 0.01,
    "mm": 0.001,
    "km": 1000.0,
    "kitti": 1 / 256,
    "carla": _CARLA_RANGE_M / (2**24 - 1),
    "carla-gray": _CARLA_RANGE_M / 255,
}
_CARLA_LOG = "carla-log"
_RELATIVE = "relative"
_CHOICES = f"{', '.join([*_METERS_PER_UNIT, _CARLA_LOG, _RELATIVE])}, or meters per unit, such as 0.1 or 1000/65535"
_ALONG_RAYS = "-ray"
"""Marks distances from the camera, as in m-ray:90 for a horizontal field of view of 90 degrees."""
_MAX_OF_8_BITS, _MAX_OF_16_BITS = 255, 65535
_8_BITS_TO_100_M, _16_BITS_TO_100_M, _16_BITS_TO_1000_M = "100/255", "100/65535", "1000/65535"
_MAX_UNEVENNESS = 0.05
"""The median distance of the road's inverse depth from a plane, as a share of its interquartile range."""
_ON_A_VEHICLE = (0.4, 3.0)
"""Depth tells only a camera's height in meters times its focal length in frame widths: the scale of a `GroundPlane`."""
_ON_A_MAST = (3.0, 30.0)
_DASH_CAMERA = 1.2
_MIN_Z_BUFFER_MEDIAN = 0.8
"""Most of a street is over five times as far as the near plane."""
_RANGE_M = (0.1, 10_000.0)
_UNITS_OF_LAYOUTS = {
    r"/frames/depth/Camera_[01]/depth_\d{5}\.png": "cm",  # Virtual KITTI 2
    r"/vkitti_[\d.]+_depthgt/\d{4}/[^/]+/\d{5}\.png": "cm",  # Virtual KITTI
    r"/proj_depth/(groundtruth|velodyne_raw)/image_0[23]/\d{10}\.png": "kitti",
}
"""How the paths of public data sets end."""


@dataclass(frozen=True)
class _Encoding:
    """How numbers become meters. Those of inverse depth have a `level_of_infinity`, and distances along rays `view_degrees`."""

    unit: str
    meters_per_unit: float = 1.0
    level_of_infinity: float | None = None
    view_degrees: float | None = None

    @property
    def name(self) -> str:
        return self.unit if self.view_degrees is None else f"{self.unit}{_ALONG_RAYS}:{self.view_degrees:g}"

    @classmethod
    def parse(cls, text: str) -> _Encoding:
        unit, is_along_rays, degrees = text.partition(_ALONG_RAYS)
        if not is_along_rays:
            return cls.of_unit(unit)
        if not (re.fullmatch(r":\d+(\.\d+)?", degrees) and 0 < float(degrees[1:]) < 180):
            raise ConfigError(
                f"`depth_encoding` {text}: expected a horizontal field of view in degrees, as in {unit}{_ALONG_RAYS}:90"
            )
        return replace(cls.of_unit(unit), view_degrees=float(degrees[1:]))

    @classmethod
    def of_unit(cls, text: str) -> _Encoding:
        if text in (_CARLA_LOG, _RELATIVE):
            return cls(text)
        try:
            meters, is_fraction, units = text.partition("/")
            meters_per_unit = _METERS_PER_UNIT.get(text) or float(meters) / (float(units) if is_fraction else 1)
        except ValueError, ZeroDivisionError:
            meters_per_unit = math.nan
        if not 0 < meters_per_unit < math.inf:
            raise ConfigError(f"`depth_encoding` {text}: expected {_CHOICES}")
        return cls(text, meters_per_unit)

    def to_meters(self, numbers: np.ndarray) -> np.ndarray:
        """Convert a map [H,W] to depth along the camera's axis."""
        meters = self._decode(numbers)
        if self.view_degrees is None:
            return meters
        rows, columns = np.arange(numbers.shape[0])[:, None], np.arange(numbers.shape[1])
        return meters / ray_lengths(rows, columns, numbers.shape, self.view_degrees)

    def _decode(self, numbers: np.ndarray) -> np.ndarray:
        if self.unit == _CARLA_LOG:
            return _CARLA_RANGE_M * np.exp(_CARLA_LOG_RANGE * (numbers.clip(0, 255) / 255 - 1))
        with np.errstate(divide="ignore", over="ignore"):
            return self.meters_per_unit * (numbers if self.level_of_infinity is None else 1 / (numbers - self.level_of_infinity))


_KITTI = _Encoding.of_unit("kitti")
_Z_BUFFER = _Encoding(_RELATIVE, meters_per_unit=-1.0, level_of_infinity=1.0)
"""A renderer's own buffer holds about 1 - near / depth."""


@dataclass(frozen=True)
class _Road:
    """The road under an encoding; see `_ON_A_VEHICLE` and `_MAX_UNEVENNESS`."""

    encoding: _Encoding
    scale: float
    unevenness: float


@dataclass(frozen=True)
class _Sample:
    """A map's numbers, the roles of its labels, and by how much rounding may have changed a number."""

    numbers: np.ndarray
    roles: np.ndarray
    rounding: float

    def plausible_roads(self, encodings: Iterable[_Encoding]) -> list[_Road]:
        """List the flat roads that a vehicle's camera would see, or else one on a mast."""
        flat = [road for road in self.roads(encodings) if road.unevenness <= _MAX_UNEVENNESS]
        for lowest, highest in (_ON_A_VEHICLE, _ON_A_MAST):
            if plausible := [road for road in flat if lowest <= road.scale <= highest]:
                return plausible
        return []

    def roads(self, encodings: Iterable[_Encoding]) -> list[_Road]:
        """List the roads that recede upward. Relative depth is scaled to a dash camera."""
        roads = []
        for encoding in encodings:
            if road := self._road(encoding):
                meters_per_unit = encoding.meters_per_unit * _DASH_CAMERA / road.scale
                scaled = _Road(replace(encoding, meters_per_unit=meters_per_unit), _DASH_CAMERA, road.unevenness)
                roads.append(scaled if encoding.unit == _RELATIVE else road)
        return roads

    @property
    def may_be_z_buffer(self) -> bool:
        """Whether the numbers crowd below 1."""
        return bool(self.numbers.max() <= 1 and np.median(self.numbers) > _MIN_Z_BUFFER_MEDIAN)

    @property
    def units_of_far_planes(self) -> list[str]:
        """The units of 16 bits that may end at a far plane. A street reaches 100 m, but only its sky 1,000 m."""
        if self.numbers.max() == _MAX_OF_16_BITS:
            return [_16_BITS_TO_100_M, _16_BITS_TO_1000_M]
        return [] if where_role(self.roles, Role.SKY).any() else [_16_BITS_TO_1000_M]

    @property
    def inverse(self) -> _Encoding:
        """The encoding of inverse depth that is infinite in the sky."""
        of_sky = np.nan_to_num(self.numbers[where_role(self.roles, Role.SKY)], posinf=0)
        return _Encoding(_RELATIVE, level_of_infinity=float(np.median(of_sky)) if of_sky.size else 0.0)

    def with_fitted_view(self, encoding: _Encoding) -> _Encoding:
        """Return an encoding as one along the rays if that flattens the road. Relative depth is too often bent to tell."""
        if encoding.unit == _RELATIVE or encoding.view_degrees is not None:
            return encoding
        return replace(encoding, view_degrees=fit_view_degrees(*self._meters_and_ground(encoding)))

    def _meters_and_ground(self, encoding: _Encoding) -> tuple[np.ndarray, np.ndarray]:
        meters = encoding.to_meters(self.numbers)
        ground = where_role(self.roles, Role.GROUND) & (meters > 0) & np.isfinite(meters)
        if encoding.unit == _CARLA_LOG:
            ground &= self.numbers > 1  # all that is nearer than 3.4 m has this level
        return meters, ground

    def _road(self, encoding: _Encoding) -> _Road | None:
        meters, ground = self._meters_and_ground(encoding)
        if (plane := fit_ground(meters, ground)) is None:
            return None
        y = (np.nonzero(ground)[0] + 0.5) / ground.shape[1]
        if_flat = (y - plane.horizon) / plane.scale
        with np.errstate(divide="ignore"):
            bounds = [1 / encoding.to_meters(self.numbers + shift)[ground] for shift in (-self.rounding, self.rounding)]
        misfit = np.abs(if_flat - if_flat.clip(np.minimum(*bounds), np.maximum(*bounds)))
        return _Road(encoding, plane.scale, float(np.median(misfit) / np.ptp(np.percentile(if_flat, (25, 75)))))


class DepthReader:
    """Reads the depth maps of one video. They come with the roles of their labels, uint8 [h,w], and are resized to those.

    Args:
        encoding: its name, or meters per unit; by default it is recognized.

    Raises:
        ConfigError: it is neither.
    """

    def __init__(self, encoding: str | float | None = None) -> None:
        self._stated = None if encoding in (None, "auto") else _Encoding.parse(str(encoding))
        self._encoding: _Encoding | None = None
        self._coloring = depth.GRAY
        self._is_upside_down = False

    def inspect(self, samples: Iterable[tuple[Frame, np.ndarray]], files: Sequence[Path] = ()) -> None:
        """Decide how to read all maps: by their files if vidgen wrote them, or else by the sample with the most ground.

        Raises:
            InputError: they are no depth, or their encoding is in doubt.
        """
        if self._stated in (None, _KITTI) and files and depth.is_own_kitti(files[0]):
            log.info("%s: read as depth (%s), as vidgen wrote it", paths.display(files[0]), _KITTI.name, extra=ONCE)
            self._encoding = _KITTI
            return
        frame, roles = max(samples, key=lambda sample: np.count_nonzero(where_role(sample[1], Role.GROUND)))
        self._coloring, self._is_upside_down = depth.find_coloring(frame.pixels, frame.name), False
        upright = _Sample(self._numbers(frame, roles), roles, rounding=0.0 if frame.pixels.dtype.kind == "f" else 0.5)
        if not (np.isfinite(upright.numbers) & (upright.numbers > 0)).any():
            raise InputError(f"{frame.name}: shows no depth; expected finite numbers above 0")

        roads = upright.plausible_roads(self._candidates(frame, upright))
        turned = replace(upright, numbers=upright.numbers[::-1])
        if not roads and (roads := turned.plausible_roads(self._candidates(frame, turned))):
            log.warning("%s: fits its label map only upside down, so all depth maps are flipped vertically", frame.name)
            self._is_upside_down = True
        self._encoding = self._only_one(frame, roads, files) if roads else self._despite_the_road(frame, upright)

        nearest_m = np.percentile(self.read(frame, roles), 1, method="nearest")
        log.info(
            "%s: read as depth (%s); the nearest things are %.1f m away", frame.name, self._encoding.name, nearest_m, extra=ONCE
        )
        self._warn_of_rays(frame, turned if self._is_upside_down else upright, self._encoding)
        if self._encoding.unit == "carla-gray":
            log.warning(
                "%s: its depth has steps of 3.9 m, which show as bands in fog; CARLA's raw and logarithmic depth are finer",
                frame.name,
            )

    def read(self, frame: Frame, roles: np.ndarray) -> np.ndarray:
        """Return meters, float16 [h,w]. The sky is infinite, and unknown pixels have the depth of the nearest known one."""
        if self._encoding is None:
            self.inspect([(frame, roles)])
        assert self._encoding is not None
        meters = self._encoding.to_meters(self._numbers(frame, roles))
        sky = where_role(roles, Role.SKY)
        is_known = (meters > 0) & np.isfinite(meters) & ~sky
        meters = nearest_filled(meters, is_known, ~is_known & ~sky).clip(*_RANGE_M)
        return np.where(sky | ~is_known.any(), np.inf, meters).astype(np.float16)

    def _numbers(self, frame: Frame, roles: np.ndarray) -> np.ndarray:
        pixels = np.flipud(frame.pixels) if self._is_upside_down else frame.pixels
        return depth.to_numbers(resize_labels(pixels, roles.shape), self._coloring)

    def _candidates(self, frame: Frame, sample: _Sample) -> list[_Encoding]:
        """List the stated encoding, or those that are in use for such pixels."""
        units = self._units(frame, sample)
        if self._stated is None:
            return [sample.with_fitted_view(unit) for unit in units]
        return [replace(unit, view_degrees=self._stated.view_degrees) for unit in units]

    def _units(self, frame: Frame, sample: _Sample) -> list[_Encoding]:
        has_24_bits = self._coloring in (depth.CARLA, depth.CARLA_BGR)
        name = None if self._stated is None else self._stated.unit
        if has_24_bits and name in (None, "m"):  # CARLA documents its colors as meters, and nobody counts whole ones in 24 bits
            return [_Encoding.of_unit("carla")]
        if name in (None, _RELATIVE) and sample.may_be_z_buffer and sample.plausible_roads([_Z_BUFFER]):
            return [_Z_BUFFER]
        if name == _RELATIVE or (name is None and self._coloring in depth.COLOR_MAPS):
            return [_Encoding(_RELATIVE), sample.inverse]
        if self._stated is not None:
            return [self._stated]
        if frame.pixels.dtype == np.uint8:
            names = [_CARLA_LOG, "carla-gray", "m", *([_8_BITS_TO_100_M] if sample.numbers.max() == _MAX_OF_8_BITS else [])]
        elif frame.pixels.dtype.kind == "f":
            names = ["m", "cm", "mm", "km"]
        else:
            names = ["m", "cm", "mm", "kitti", *sample.units_of_far_planes]
        return [*map(_Encoding.of_unit, names), sample.inverse]

    def _warn_of_rays(self, frame: Frame, sample: _Sample, encoding: _Encoding) -> None:
        """Name a field of view that was estimated, or that a stated unit seems to lack."""
        if self._stated is None and encoding.view_degrees is not None:
            message = "%s: read as distances along the rays, with an estimated field of view of %g degrees (`depth_encoding` %s)"
            log.warning(message, frame.name, encoding.view_degrees, encoding.name)
        elif self._stated is not None and (fitted := sample.with_fitted_view(encoding)) != encoding:
            log.warning(
                "%s: seems to hold distances along the rays from the camera, not z-depth; if so, give `depth_encoding` %s",
                frame.name,
                fitted.name,
            )

    def _only_one(self, frame: Frame, roads: list[_Road], files: Sequence[Path]) -> _Encoding:
        """Return the encoding that the road confirms, if the user, the layout or the road leaves no other."""
        if self._stated is None and (settled := [road for road in roads if road.encoding.unit == _unit_of_layout(files)]):
            return settled[0].encoding
        names = " or ".join(road.encoding.name for road in roads)
        if len(roads) > 1:
            raise InputError(f"{frame.name}: cannot tell its depth unit; it may be {names}", hint=f"give `depth_encoding`: {names}")
        if self._stated is None and roads[0].scale > _ON_A_MAST[0] and roads[0].encoding.unit != "carla":  # its colors tell
            raise InputError(
                f"{frame.name}: cannot tell its depth unit; in {names}, the camera would be unusually high above the road",
                hint=f"if it is that high, give `depth_encoding` {names}; or else give the meters per unit, such as 0.1",
            )
        return roads[0].encoding

    def _despite_the_road(self, frame: Frame, sample: _Sample) -> _Encoding:
        """Return the stated encoding although the road does not confirm it."""
        if self._stated is None:
            raise InputError(
                f"{frame.name}: cannot tell its depth unit, since no unit gives a flat road and a plausible camera height",
                hint=f"if it is the depth of these label maps, give `depth_encoding`: {_CHOICES}",
            )
        encodings = self._candidates(frame, sample)
        if self._stated.unit == _RELATIVE:
            encodings = [road.encoding for road in sample.roads(encodings)]
        if not encodings:
            raise InputError(
                f"{frame.name}: cannot scale relative depth to meters, since no road was found", hint="give depth in meters"
            )
        if where_role(sample.roles, Role.GROUND).any():
            log.warning(
                "%s: in the stated unit %s, the road is not flat or not at a plausible depth", frame.name, self._stated.name
            )
        return encodings[0]


def _unit_of_layout(files: Sequence[Path]) -> str | None:
    path = files[0].absolute().as_posix() if files else ""
    return next((unit for ending, unit in _UNITS_OF_LAYOUTS.items() if re.search(f"{ending}$", path)), None)
