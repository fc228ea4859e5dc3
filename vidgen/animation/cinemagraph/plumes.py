"""Steam and smoke that the photo does not have. They rise from the mouth of a cup or a chimney, curl, and fade.

Each pixel is traced back through rising eddies, the farther the higher it is, to a column of straight wisps. The eddies and the
wisps are tiles of noise that scroll by a whole number of tiles in a loop. Lengths are in widths of the plume.

Source: Bridson et al., "Curl-Noise for Procedural Fluid Flow", SIGGRAPH 2007.
"""

from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, extent, grid_size, sampled, smoothstep, window_around
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.masks import Component, blurred, components, depth_inside, grown
from vidgen.models.scene.compositing import over


class _Vapor(NamedTuple):
    """How a plume is drawn.

    Attributes:
        height: where it has faded.
        spread, lean: how much wider it gets, and how far the wind takes it, for each unit that it rises.
        density: the optical depth of its wisps.
        haze: the density between the wisps, relative to theirs.
        lit_level, shaded_level: the grays of its two sides. The first shows before a dark background, and the second before a
            bright one.
    """

    height: float
    spread: float
    lean: float
    density: float
    haze: float
    lit_level: int
    shaded_level: int


_VAPORS = {
    RegionKind.STEAM_SOURCE: _Vapor(height=2.4, spread=0.08, lean=0.08, density=0.55, haze=0.15, lit_level=255, shaded_level=140),
    RegionKind.SMOKE_SOURCE: _Vapor(height=3.6, spread=0.4, lean=0.35, density=0.8, haze=0.6, lit_level=180, shaded_level=70),
}
_SHADE_WIDTHS = 0.12
"""The shaded side of a wisp lies this far beside its lit side."""
_WIDTH_EXTENTS = (0.12, 0.4)
"""The unit of length is the width of the mouth, within these limits."""
_HEADROOM_SHARE = 0.7
"""It is also at most this share of the room above the mouth, so that the plume curls and thins inside the photo."""
_MAX_GAIN = 3
"""A plume is made up to this much denser before a background that gives it little contrast."""
_CELLS = 240
_TILE_CELLS, _TILE_WIDTHS, _TILE_FRAMES = 192, 2.0, 72
"""A tile has this resolution and size, and passes in this time."""
_EDDIES = ((0.17, 0.03, 1.0), (0.06, 0.007, 0.7))
"""Each set of eddies has a radius, the length of one step through it, and a scale, which sets how fast it rises."""
_SHEETS = ((0.0, 1, 1.2), (0.37, -1, 3.0))
"""A sharp sheet lies before a soft one. Each has a delay in cycles, a side, and a blur in cells."""
_EDGE_RADII = 1.4
_NUM_STEPS = 6
_WISP_SIZE = (0.055, 0.3)
_ONSET = 0.35
"""Steam becomes visible over this height, as it cools."""
_HANDLE_RADII = 0.55
"""What is thinner than this share of a vessel is a handle, a spout or a spoon."""
_RIM_SHARE = 0.93
_MOUTH_SHARE = 0.7
"""The rim is the first row with that share of a vessel's width, and steam rises from this share of it."""
_POINT_EXTENTS = 0.04
_FLATNESS = 0.2
"""A source is this much less high than wide."""


def mouth_in(opening: np.ndarray) -> np.ndarray:
    """Return the mask of the source of steam in the middle of a vessel's opening."""
    area = max(components(opening), key=lambda area: area.num_pixels)
    y, x = np.argwhere(area.mask).mean(0) + area.box[1::-1]
    return _flat_ellipse(x, y, _MOUTH_SHARE * area.mask.shape[1], opening.shape) & area.in_frame(opening.shape)


def mouth_of(vessel: np.ndarray, point: np.ndarray | None = None, openings: np.ndarray | None = None) -> np.ndarray:
    """Return the mask of the source of steam on a cup, a pot or a chimney.

    It lies in the vessel's part of the `openings`, or else on its top. A pixel (x, y) off its body, as on a spout, is the source.
    """
    has_left, has_right = np.logical_or.accumulate(vessel, 1), np.logical_or.accumulate(vessel[:, ::-1], 1)[:, ::-1]
    vessel = has_left & has_right & np.logical_or.accumulate(vessel, 0)  # SAM leaves out the drink
    handle_pixels = _HANDLE_RADII * float(depth_inside(vessel).max())
    body = grown(depth_inside(vessel) > handle_pixels, handle_pixels + 1) & vessel
    if point is not None and not grown(body, handle_pixels / 2)[int(point[1]), int(point[0])]:
        return _flat_ellipse(point[0], point[1], _POINT_EXTENTS * extent(vessel.shape), vessel.shape)
    if openings is not None and (openings & body).any():
        return mouth_in(openings & vessel)
    area = Component.of(body)
    widths = area.mask[: 1 + min(area.mask.shape) // 3].sum(1)
    rim = int(np.argmax(widths >= _RIM_SHARE * widths.max()))
    x = area.box[0] + np.flatnonzero(area.mask[rim]).mean()
    width = _MOUTH_SHARE * widths[rim]
    return _flat_ellipse(x, area.box[1] + rim - _FLATNESS * width / 2, width, vessel.shape)  # below that row is the wall


def _flat_ellipse(x: float, y: float, width: float, size: tuple[int, ...]) -> np.ndarray:
    radii = max(2, round(width / 2)), max(1, round(_FLATNESS * width / 2))
    return cv2.ellipse(np.zeros(size, np.uint8), (int(x), int(y)), radii, 0, 0, 360, 1, cv2.FILLED).view(bool)


class Plume:
    """The steam or smoke of one source. Its strength is a factor on its density."""

    def __init__(self, photo: np.ndarray, source: Component, kind: RegionKind, wind: Wind, strength: float) -> None:
        self._vapor = vapor = _VAPORS[kind]
        self._num_cycles = max(1, round(wind.num_frames / _TILE_FRAMES))
        left, _, right, bottom = source.box.tolist()
        unit_pixels = float(np.clip(min(right - left, _HEADROOM_SHARE * bottom), *np.multiply(_WIDTH_EXTENTS, extent(photo.shape))))
        reach_pixels = unit_pixels * (0.5 + vapor.height * (vapor.spread + vapor.lean))
        box = np.array([left - reach_pixels, bottom - vapor.height * unit_pixels, right + reach_pixels, bottom])
        self._window = rows, columns = window_around(box, 0, photo.shape)
        behind = photo[self._window]
        pixels = resize_mask(coordinates(behind.shape), grid_size(behind.shape, _CELLS))
        across = (pixels[..., 0] + columns.start - (left + right) / 2) / unit_pixels
        up = (bottom - rows.start - pixels[..., 1]) / unit_pixels
        across -= wind.direction * vapor.lean * up * np.tanh(up)
        self._places = np.dstack([across, up])

        mouth = (right - left) / unit_pixels
        self._radius = (mouth + vapor.spread * up + max(0, 1 - mouth) * np.tanh(up) / 3) / 2
        self._turbulence = np.dstack([np.tanh(up + mouth / 5)] * 2)
        onset = smoothstep(up / (_ONSET * min(1, mouth)) - np.square(across / self._radius).clip(max=1) / 2)
        self._density = strength * vapor.density * onset * smoothstep(1 - up / vapor.height)
        self._eddies = [(step * _curl(_tile((radius, radius), wind.random)), scale) for radius, step, scale in _EDDIES]
        self._wisps = _tile(_WISP_SIZE, wind.random)

        weights = (abs(across) < self._radius) * self._density + 1e-9
        brightness = np.average(resize_mask(behind, up.shape).mean(2), weights=weights)
        contrast = max(vapor.lit_level - brightness, brightness - vapor.shaded_level)
        self._density *= min(_MAX_GAIN, 255 / float(contrast))

        # The shade follows the blurred background. If it followed each pixel, it would turn a highlight into a dark spot.
        whiteness = blurred(resize_mask(behind, up.shape).min(2), _SHADE_WIDTHS * unit_pixels * len(up) / len(behind))
        self._shade_levels = resize_mask((whiteness - vapor.shaded_level).clip(0), behind.shape[:2])
        self._to_shade = np.array([[1, 0, _SHADE_WIDTHS * unit_pixels], [0, 1, 0]])

    def opacity(self, time: float) -> np.ndarray:
        """Return its opacity at a share of the loop, on a coarse grid over its window."""
        phase = time * self._num_cycles % 1
        sheets = [blurred(self._sheet(phase + delay, side), blur) for delay, side, blur in _SHEETS]
        return 1 - np.exp(-self._density * np.mean(sheets, 0))

    def _sheet(self, phase: float, side: int) -> np.ndarray:
        """Return the relative density of one thin sheet of vapor, which is mirrored if `side` is -1."""
        places = self._places * np.array([side, 1], np.float32)
        for _ in range(_NUM_STEPS):
            places = places + self._turbulence * sum(_scrolled(tile, places, scale, phase) for tile, scale in self._eddies)
        wisps = np.square((_scrolled(self._wisps, places, 1, phase) + 1).clip(0) / 2)
        return smoothstep(_EDGE_RADII - abs(places[..., 0]) / self._radius) * (self._vapor.haze + wisps)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Lay it over the frame at a share of the loop."""
        part = frame[self._window]
        lit = resize_mask(self.opacity(time), part.shape[:2])
        shaded = cv2.warpAffine(lit, self._to_shade, part.shape[1::-1])
        shade = shaded * self._shade_levels
        lightened = over(part, np.maximum(part, self._vapor.lit_level), lit)
        part[:] = cv2.subtract(lightened, cv2.merge([shade] * 3), dtype=cv2.CV_8U)


def _tile(radii: tuple[float, float], random: np.random.Generator) -> np.ndarray:
    """Return noise of variance 1 that repeats in both directions, blurred across and up by some radii."""
    waves = 2 * np.pi * np.fft.fftfreq(_TILE_CELLS, _TILE_WIDTHS / _TILE_CELLS)
    spectrum = np.exp(-(np.square(radii[0] * waves) + np.square(radii[1] * waves)[:, None]) / 2)
    spectrum[0] = 0  # no wisp stands in one place for ever
    noise = np.fft.ifft2(spectrum * np.exp(2j * np.pi * random.random(spectrum.shape))).real
    return (noise / noise.std()).astype(np.float32)


def _curl(potential: np.ndarray) -> np.ndarray:
    """Return the field without sources, [h,w,2], that circles the hills of a tile. Its variance is 1."""
    along_y, along_x = (np.roll(potential, -1, axis) - np.roll(potential, 1, axis) for axis in (0, 1))
    field = np.dstack([along_y, -along_x])
    return field / field.std()


def _scrolled(tile: np.ndarray, places: np.ndarray, scale: float, phase: float) -> np.ndarray:
    """Return the values at some places of a tile that has risen by a share of its height."""
    cells = _TILE_CELLS / (_TILE_WIDTHS * scale)
    return sampled(tile, cv2.transform(places, np.array([[cells, 0, 0], [0, cells, -phase * _TILE_CELLS]])), cv2.BORDER_WRAP)
