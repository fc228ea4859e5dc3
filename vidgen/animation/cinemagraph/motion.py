"""How the regions of a photo move: a steady velocity field from their kinds, shapes and streaks, and from a user's arrows."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.bodies import away_from_pole
from vidgen.animation.cinemagraph.camera_paths import CameraMove
from vidgen.animation.cinemagraph.corridor import DriveMove
from vidgen.animation.cinemagraph.fireworks import from_bursts
from vidgen.animation.cinemagraph.grids import coordinates, extent, gradient, grid_size, smoothed
from vidgen.animation.cinemagraph.hair import People
from vidgen.animation.cinemagraph.journeys import Journey
from vidgen.animation.cinemagraph.regions import KINDS, SKIES, RegionKind, resize_regions
from vidgen.animation.cinemagraph.strokes import along_strokes
from vidgen.animation.images import resize_mask, size_text
from vidgen.errors import ConfigError, InputError
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import components, distance_to, nearest_filled

LAYERS = (
    [RegionKind.SKY],
    [RegionKind.BRUSHWORK],
    [RegionKind.AURORA],
    [RegionKind.SMOKE],
    [RegionKind.SEA, RegionKind.RIVER, RegionKind.FALL],
    [RegionKind.FOUNTAIN],
    [RegionKind.FIRE],
    [RegionKind.LAVA],
    [RegionKind.FIREWORKS],
    [RegionKind.PAINTED],
)
"""Kinds that flow into one another."""
FLUIDS = [RegionKind.LAKE, *(kind for layer in LAYERS for kind in layer)]
"""Kinds that can be given a direction. A lake only flows then."""
_MIN_CROSSING = 16
"""Frames that crossing the photo takes at least; faster motion only flickers."""
_GUIDANCE = 6.0
"""How much harder it is for water to cross a clear streak or bank than to follow it."""

_FIELD_CELLS = 160
_FIELD_BLUR_EXTENTS, _FINE_BLUR_EXTENTS = 0.015, 0.005
_FINE_KINDS = (RegionKind.FOUNTAIN, RegionKind.BRUSHWORK, RegionKind.FIREWORKS)
"""In these, opposite directions lie close together."""
_FAR_SIZE = 0.2
"""Of things at the far end of level ground, against those at the bottom of the photo."""
_MIN_GROUND_SHARE = 1 / 3
"""Of the photo's height. Ground that takes less does not come all the way to the camera."""
_SMOKE_DIRECTION = (0.4, -0.9)
"""In a wind to the right."""
_EDDY_EXTENTS, _EDDY_SPEED = 0.035, 0.45
"""The size of the curls of smoke, and their speed against its drift."""
_JET_CORE = 0.25
"""Water rises where it is farther from the side of a jet than this share of the way to the middle."""
_BLAZE_EXTENTS = 0.04
"""From this half width on, a fire streams at full speed. A candle's flame has no texture to carry."""
_SEA_ACROSS, _SEA_TOWARD = (0.4, 1.0), 0.3
"""Waves roll to the side by at least and at most this, and toward the viewer by that: motion in depth is foreshortened."""
_FULL_SHORE_SHARE = 0.1
"""Of the photo's height. A shore that is so much longer on one side turns the waves fully."""
_RIVER_TOWARD = 0.3
"""Added to the axis of a river, toward the viewer."""
_LEVEL_SLOPE = 0.07
"""A bank that falls by less is level."""
_DOWN_OR_RIGHT = (0.05, 1)
"""Tells the downstream end of that axis."""
_BANK_BLUR_EXTENTS, _BANK_NOISE = 0.015, 0.005
_STREAK_CELLS, _STREAK_BLUR_EXTENTS, _STREAK_NOISE_LEVELS = 480, 0.002, 0.5
_ORIENTATION_EXTENTS = 0.02
"""Over this distance, streaks and banks have one direction."""
_ARROW_REACH_CELLS = 2
"""An arrow this near to a region is on it."""


class Arrow(NamedTuple):
    """What is at the pixel (x, y) moves by (dx, dy) pixels per frame, to the right and down."""

    x: float
    y: float
    dx: float
    dy: float


@dataclass(frozen=True)
class PhotoMotion:
    """What moves in a photo, and how.

    Attributes:
        regions: the `RegionKind` of each pixel, uint8 [H,W].
        velocity: pixels per frame to the right and down, float32 [H,W,2].
        strength: relative size of all motion that is not a velocity: ripples, swaying, flames, and the camera's path.
        wind: 1 if it blows to the right, -1 to the left.
        camera: None if it stands.
        frozen: what keeps the pixels of the photo whatever passes over it, bool [H,W]; or None.
        people: toward whom their hair comes to rest; or None.
        factors: on the strength, for each kind.
        journeys: the solid things that travel, from far to near.
        notes: sentences about requests that could not be followed as they were given.
        suggestion: if little but the camera moves, a pixel (x, y) of the original and the movement that could be asked for there.
    """

    regions: np.ndarray
    velocity: np.ndarray
    strength: float = 1.0
    wind: int = 1
    camera: CameraMove | DriveMove | None = None
    frozen: np.ndarray | None = None
    people: People | None = None
    factors: tuple[float, ...] = (1.0,) * len(RegionKind)
    journeys: Sequence[Journey] = ()
    notes: Sequence[str] = ()
    suggestion: tuple[tuple[int, int], str] | None = None

    def strength_of(self, kind: RegionKind) -> float:
        """The strength with which one kind moves."""
        return self.strength * self.factors[kind]

    @property
    def description(self) -> str:
        """One line, such as "sky drifts right, water falls; the rest is still"."""
        present = [kind for kind in KINDS if kind != RegionKind.STILL and self.factors[kind] and (self.regions == kind).any()]
        parts = list(dict.fromkeys(map(self._phrase, present)))
        parts += [f"an object travels {_way(*journey.velocity)}" for journey in self.journeys]
        if self.camera is not None:
            return ", ".join([*parts, self.camera.description])
        if not parts:
            return "the photo is still"
        return ", ".join(parts) + ("" if self.regions.all() else "; the rest is still")

    def _phrase(self, kind: RegionKind) -> str:
        way = _way(*cv2.mean(self.velocity, (self.regions == kind).view(np.uint8))[:2])
        names_way = KINDS[kind].has_direction and (kind, way) != (RegionKind.FALL, "down")
        return f"{KINDS[kind].phrase} {way}" if names_way else KINDS[kind].phrase


def _way(dx: float, dy: float) -> str:
    return ("right", "down", "left", "up")[round(2 * math.atan2(dy, dx) / math.pi)]


def estimate_motion(
    photo: np.ndarray, regions: np.ndarray, arrows: Sequence[Arrow] = (), speed: float = 1.0, gusts: Sequence[Arrow] = ()
) -> PhotoMotion:
    """The motion that suits the regions of a photo, uint8 [H,W,3]. An arrow steers the kind nearest to it; lakes then flow.

    Args:
        gusts: further arrows, which only tell the direction of the wind.

    Raises:
        InputError: nothing moves.
        ConfigError: an arrow is outside the photo or too fast.
    """
    if not regions.any():
        raise InputError("nothing moves: the photo has no region to animate")
    size = regions.shape[0], regions.shape[1]
    check_arrows(arrows, size, speed)
    regions, steered = _assigned(regions, arrows)
    kinds = resize_regions(regions, grid_size(size, _FIELD_CELLS))
    streaks = _streaks(photo, regions, kinds.shape)
    wind = _wind(photo, regions, [*gusts, *(arrow for kind in SKIES for arrow in steered.get(kind, []))])

    def field_of(kind: RegionKind, body: np.ndarray) -> np.ndarray:
        if kind in steered:
            return along_arrows(steered[kind], body, size)
        return _natural(photo, kind, body, kinds, streaks, wind) * (KINDS[kind].speed * extent(size) / 1000)

    velocity = np.zeros((*size, 2), np.float32)
    for layer in LAYERS:
        if (known := np.isin(kinds, layer)).any():
            field = np.zeros((*kinds.shape, 2), np.float32)
            for kind in layer:
                for body in _bodies(kinds, kind):
                    field[body] = field_of(kind, body)[body]
            blur_extents = _FINE_BLUR_EXTENTS if layer[0] in _FINE_KINDS else _FIELD_BLUR_EXTENTS
            field = speed * smoothed(nearest_filled(field, known), blur_extents)
            np.copyto(velocity, resize_mask(field, size), where=np.isin(regions, layer)[..., None])
    return PhotoMotion(regions, velocity, speed, wind)


def check_arrows(arrows: Sequence[Arrow], size: tuple[int, ...], speed: float) -> None:
    """Check arrows on a photo of (height, width).

    Raises:
        ConfigError: one is outside it, or too fast.
    """
    for arrow in arrows:
        if not (0 <= arrow.x < size[1] and 0 <= arrow.y < size[0]):
            raise ConfigError(f"`arrow`: {arrow.x:g},{arrow.y:g} is outside the image of {size_text(size)}")
        check_speed(speed * np.array([arrow.dx, arrow.dy]), size, "arrow")


def check_speed(velocity: np.ndarray, size: tuple[int, ...], name: str) -> None:
    """Check velocities [...,2] that a user gave.

    Raises:
        ConfigError: one is too fast.
    """
    fastest = np.abs(velocity).reshape(-1, 2).max(0)
    if not (fastest * _MIN_CROSSING <= size[::-1]).all():
        raise ConfigError(
            f"`{name}`: {fastest[0]:g},{fastest[1]:g} pixels per frame are too fast for an image of {size_text(size)}",
            hint=f"use at most {size[1] // _MIN_CROSSING},{size[0] // _MIN_CROSSING}; 1 to 5 look natural",
        )


def nearness(plane: np.ndarray) -> np.ndarray:
    """Apparent size of things on level ground, bool [H,W], for each row, [H,1]. It grows linearly, up to 1 at the bottom."""
    far_row = int(plane.any(1).argmax())
    rows = np.arange(len(plane), dtype=np.float32)[:, None]
    depth_rows = max(len(plane) - far_row, _MIN_GROUND_SHARE * len(plane))
    return _FAR_SIZE + (1 - _FAR_SIZE) * (rows - far_row).clip(0) / depth_rows


def _wind(photo: np.ndarray, regions: np.ndarray, arrows: Sequence[Arrow]) -> int:
    """1 or -1: the way that some arrows point, or else the way that flags fly; without either, to the right."""
    if arrows:
        return -1 if sum(arrow.dx for arrow in arrows) < 0 else 1
    flags = [away_from_pole(photo, cloth.in_frame(regions.shape)) for cloth in components(regions == RegionKind.CLOTH)]
    return -1 if sum(outward[0] for outward in flags if outward is not None) < 0 else 1


def _natural(
    photo: np.ndarray, kind: RegionKind, body: np.ndarray, kinds: np.ndarray, streaks: np.ndarray, wind: int
) -> np.ndarray:
    """Velocity of a connected region relative to the speed of its kind, [h,w,2]."""
    everywhere = np.ones((*body.shape, 1), np.float32)
    if kind == RegionKind.SKY:  # level ground upside down, with the root of the true perspective, which would shear tall clouds
        return everywhere * (wind, 0) * np.sqrt(nearness(body[::-1]))[::-1, None]
    if kind == RegionKind.BRUSHWORK:
        return along_strokes(photo, body, everywhere * (wind, 0))
    if kind == RegionKind.AURORA:
        return everywhere * (wind, 0)
    if kind == RegionKind.LAVA:
        return guided(everywhere * (0, 1), streaks)
    if kind == RegionKind.FIREWORKS:
        return guided(_unit(from_bursts(photo, body)), streaks)
    if kind == RegionKind.SMOKE:
        return everywhere * _SMOKE_DIRECTION * (wind, 1) + _EDDY_SPEED * eddies(body.shape)
    if kind == RegionKind.FIRE:
        half_width_extents = min(float(distance_to(~body).max()) / extent(body.shape), _BLAZE_EXTENTS)
        return guided(everywhere * (0, -1), streaks) * (half_width_extents / _BLAZE_EXTENTS) ** 2
    if kind == RegionKind.FOUNTAIN:
        return jet(body)
    banks = gradient(smoothed(~np.isin(kinds, FLUIDS), _BANK_BLUR_EXTENTS))
    if kind == RegionKind.SEA:
        shore_on_right = banks[body, 0].sum() / (_FULL_SHORE_SHARE * len(body))
        across = math.copysign(np.clip(abs(shore_on_right), *_SEA_ACROSS), shore_on_right)
        return everywhere * (across, _SEA_TOWARD) * nearness(body)[..., None]
    guides = streaks + structure_tensor(banks, _BANK_NOISE)
    if kind == RegionKind.FALL:  # falling water gains speed on its way down, as near water seems to
        return guided(everywhere * (0, 1), guides) * np.sqrt(nearness(body))[..., None]
    return guided(_downstream(body, kinds == RegionKind.FALL, wind), guides) * nearness(kinds == kind)[..., None]


def eddies(size: tuple[int, ...]) -> np.ndarray:
    """Whirls without sources or sinks, [h,w,2], of a mean square speed of 1: (dp/dy, -dp/dx) of a smooth random potential p.

    Source: Bridson et al., "Curl-Noise for Procedural Fluid Flow", SIGGRAPH 2007.
    """
    potential = smoothed(np.random.default_rng(0).standard_normal(size), _EDDY_EXTENTS)
    curl = gradient(potential)[..., ::-1] * (1, -1)
    return curl / np.sqrt(np.square(curl).sum(2).mean())


def jet(body: np.ndarray) -> np.ndarray:
    """A fountain, [h,w,2]: water rises in the middle and falls at the sides, at sqrt(depth below the top) as in free fall."""
    from_side = np.stack([distance_to(~row[None])[0] for row in np.pad(body, ((0, 0), (1, 1)))])[:, 1:-1]
    window = np.ones((1, 2 * int(from_side.max()) + 1), np.uint8)
    centrality = from_side / cv2.dilate(from_side, window).clip(1)
    upward = ((centrality - _JET_CORE) / _JET_CORE).clip(-1, 1) * np.sqrt(nearness(body))
    return np.dstack([np.zeros_like(upward), -upward])


def guided(direction: np.ndarray, guides: np.ndarray) -> np.ndarray:
    """Unit vectors [h,w,2] that turn from a rough direction d along the lines of a `structure_tensor` J: (I + guidance J)^-1 d."""
    resistance = np.eye(2) + _GUIDANCE * guides.reshape(*guides.shape[:2], 2, 2)
    return _unit(np.linalg.solve(resistance, direction[..., None])[..., 0])


def _downstream(body: np.ndarray, falls: np.ndarray, wind: int) -> np.ndarray:
    """Rough direction of a river, [h,w,2]: toward a fall and away from its foot, or else along the river toward the viewer.

    A river that crosses the photo below a level far bank shows no way, and goes with the wind. Its near bank tells nothing: that is
    the outline of whatever stands before it.
    """
    places = coordinates(body.shape)
    if (falls := falls & connected_to(body, body | falls)).any():
        away = places - places[falls].mean(0)
        is_above = away[..., 1:] < 0
        return _unit(away * np.where(is_above, -1, 1))
    far_bank_rows = body.argmax(0)[body.any(0)]
    if np.ptp(np.percentile(far_bank_rows, (25, 75))) < _LEVEL_SLOPE * len(far_bank_rows) / 2:
        return np.ones_like(places) * (wind, 0)
    _, axes = np.linalg.eigh(np.cov(places[body].T, bias=True))
    longest = axes[:, 1]
    return np.ones_like(places) * (longest * np.sign(longest @ _DOWN_OR_RIGHT) + (0, _RIVER_TOWARD))


def _streaks(photo: np.ndarray, regions: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """The `structure_tensor` of the texture inside the regions, at `size`."""
    gray = cv2.cvtColor(resize_image(photo, grid_size(photo.shape, _STREAK_CELLS)), cv2.COLOR_RGB2GRAY)
    is_moving = np.isin(resize_regions(regions, gray.shape), FLUIDS)
    slopes = gradient(smoothed(gray, _STREAK_BLUR_EXTENTS)) * is_moving[..., None]
    return resize_mask(structure_tensor(slopes, _STREAK_NOISE_LEVELS), (size[0], size[1]))


def structure_tensor(slopes: np.ndarray, noise: float) -> np.ndarray:
    """J / (trace J + noise^2), with J the local mean of g g^T of slopes g [h,w,2]; [h,w,4] as (xx, xy, yx, yy)."""
    x, y = cv2.split(slopes)
    tensor = smoothed(cv2.merge([x * x, x * y, y * x, y * y]), _ORIENTATION_EXTENTS)
    trace = tensor[..., :1] + tensor[..., 3:]
    return tensor / (trace + noise**2)


def _assigned(regions: np.ndarray, arrows: Sequence[Arrow]) -> tuple[np.ndarray, dict[int, list[Arrow]]]:
    """The regions, with a river for a lake that has an arrow, and the arrows of each kind."""
    steered: dict[int, list[Arrow]] = {}
    closest = nearest_filled(regions, np.isin(regions, FLUIDS)) if arrows else regions
    for arrow in arrows:
        kind = int(closest[int(arrow.y), int(arrow.x)])
        if kind == RegionKind.LAKE:
            kind = RegionKind.RIVER
            regions = np.where(regions == RegionKind.LAKE, np.uint8(kind), regions)
        steered.setdefault(kind, []).append(arrow)
    return regions, steered


def along_arrows(arrows: Sequence[Arrow], body: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """The mean [h,w,2] of the arrows on a region, or of all if it has none, in a photo of (height, width).

    Source: Shepard's interpolation, with the weights 1 / (1 + distance^2)^2.
    """
    starts = np.array([(arrow.x, arrow.y) for arrow in arrows], float) * body.shape[::-1] / size[::-1]
    steps = np.array([(arrow.dx, arrow.dy) for arrow in arrows], float)
    columns, rows = starts.astype(int).T
    is_own = distance_to(body)[rows, columns] < _ARROW_REACH_CELLS
    squared_distances = np.square(coordinates(body.shape)[:, :, None] - starts).sum(3)
    weights = (is_own if is_own.any() else 1) / (1 + squared_distances) ** 2
    return weights @ steps / weights.sum(2, keepdims=True)


def _bodies(kinds: np.ndarray, kind: RegionKind) -> Iterator[np.ndarray]:
    """The connected regions of a kind; sky, sea and fireworks go on behind whatever divides them."""
    mask = kinds == kind
    if kind not in (*SKIES, RegionKind.SEA, RegionKind.FIREWORKS):
        yield from (body.in_frame(mask.shape) for body in components(mask))
    elif mask.any():
        yield mask


def _unit(vectors: np.ndarray) -> np.ndarray:
    return vectors / (np.linalg.norm(vectors, axis=-1, keepdims=True) + 1e-6)
