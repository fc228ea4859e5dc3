"""Draw what flows or ripples, in a seamless loop. Pixels outside its region stay the same, bit for bit."""

import functools
import math
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, doubled, extent, grid_size, odd_side, sampled, smoothed
from vidgen.animation.cinemagraph.lights import highlights
from vidgen.animation.cinemagraph.motion import LAYERS, PhotoMotion, nearness
from vidgen.animation.cinemagraph.regions import OPEN_WATER, SKIES, RegionKind
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import box_of, connected_to
from vidgen.media.imaging.masks import blurred, depth_inside, distance_to, grown, nearest_filled

_CELLS = 240
"""The resolution of smooth maps."""
_MARGIN_EXTENTS, _FADE_EXTENTS = 0.004, 0.025
"""Inside an outline: where colors may belong to still things, and where motion fades if the photo has no edge there."""
_EDGE_LEVELS = 40
"""Across an outline, which make it the edge of a thing in front."""
_EDGE_REACH_EXTENTS = 0.0125

_TRAVEL_EXTENTS = 0.06
"""How far things flow in a cycle. More distorts them, less makes the repetition obvious."""
_SPEED_PERCENTILE = 90
_MIN_CYCLE_FRAMES = 12
"""A shorter cycle flickers."""
_NUM_STEPS = 16
"""Along a cycle."""
_FIELD_BLUR_CELLS = 1.5
_DISSOLVE_CYCLES = 0.35
"""In which a place changes from one copy to the other."""
_CROSSFADE_SHARE = 0.05
"""Of a plain crossfade in that change. No copy then has the weight 0 within a cycle, so that confidence can decide."""
_PATCH_TRAVELS, _GRAIN_TRAVELS = 1 / 2, 1 / 20
"""The size of the patches that change copies together, and of the finest texture that their outlines follow."""
_TEXTURE_WEIGHT = 0.5
"""Against chance, in the order of those patches."""
_TRUSTED_EXTENTS, _UNTRUSTED_SHARE = 0.025, 0.3
"""Confidence in a copy rises over this distance inside the outline, after this share of it."""
_MIN_CONFIDENCE = 0.02
_WEIGHT_GAIN = 1e4
"""OpenCV adds 1e-5 to the sum of weights, which would darken places with little confidence."""
_BROAD_EXTENTS = 0.06
"""Wider things in a current stay in their place."""
_FOAM_LEVELS = 70
"""Foam differs this much from the water around it."""
_FOAM_TRAVEL_EXTENTS, _FOAM_CYCLE_FRAMES = 0.012, 18
"""It goes at most this far in a cycle of at least this length, so that its two copies overlap."""
_HORIZON_EXTENTS = 0.012
"""On each side of the horizon, which stays still."""
_DROP_EXTENTS = 0.025
"""The greatest width of a drop or streak of spray."""
_SPARK_TRAVEL_EXTENTS = 0.02
_STROKE_EXTENTS, _STROKE_TRAVEL_EXTENTS = 0.04, 0.035
"""Narrower things in a painted sky are strokes, which go so far in a cycle."""
_STROKE_SHARPENING = 0.4
_STAR_EXTENTS, _CURTAIN_EXTENTS = 0.008, 0.12
"""The rays of an aurora are between these widths."""

_RIPPLE_CELLS = 960
_RIPPLES = ((0.05, 36), (0.025, 24), (0.014, 18))
"""In the foreground: the wavelength in extents, and the period in frames, which grows with its root."""
_RIPPLE_ASPECT = 5
"""Seen at a low angle, waves look this many times as wide as high."""
_STEEPNESS = 0.045
"""Displacement over wavelength."""
_SHORE_EXTENTS = 0.01
"""Over this distance, ripples die down."""
_NUM_WAVES = 12
_WAVE_RADIANS, _WAVE_LENGTHS = (-1, 1), (0.7, 1.4)
"""The ranges of their directions, from that toward the viewer, and of their relative lengths."""


def fluid_layers(photo: np.ndarray, motion: PhotoMotion, num_frames: int, random: np.random.Generator) -> list[FluidLayer]:
    """The layers that flow or ripple in a loop of this length."""
    layers: list[FluidLayer] = []
    regions = _without_horizon(motion.regions)
    for kinds in LAYERS:
        mask = np.isin(regions, kinds)
        parts: dict[type[_Advection], np.ndarray] = {_OWN_ADVECTIONS.get(kinds[0], _Advection): mask}
        if RegionKind.RIVER in kinds and mask.any():
            foam = _foam(photo, mask) & (regions != RegionKind.FALL)  # the streaks of a fall slide along themselves
            parts = {_Current: mask & ~foam, _Foam: mask & grown(foam, _FOAM_TRAVEL_EXTENTS * extent(mask.shape))}
        moving = {kind: part for kind, part in parts.items() if motion.velocity[part].any()}
        layers += [kind(photo, part, motion.velocity, num_frames, random) for kind, part in moving.items()]
    if (mask := motion.regions == RegionKind.LAKE).any():
        layers.append(_Ripples(photo, mask, motion.strength_of(RegionKind.LAKE), num_frames, random))
    return layers


def _without_horizon(regions: np.ndarray) -> np.ndarray:
    """Return the regions with a still strip where sky meets water. Each has some pixels of the other, which would nick the line."""
    sky, water = np.isin(regions, SKIES), np.isin(regions, OPEN_WATER)
    if not (sky.any() and water.any()):
        return regions
    reach_pixels = _HORIZON_EXTENTS * extent(regions.shape)
    return regions * ~((sky & grown(water, reach_pixels)) | (water & grown(sky, reach_pixels)))


def _broad_colors(colors: np.ndarray, grid: tuple[int, int], width_extents: float = _BROAD_EXTENTS) -> np.ndarray:
    """Return the colors of water without its waves and foam, on a grid that has `_CELLS` along the extent of the photo."""
    return cv2.medianBlur(resize_mask(colors, grid), odd_side(width_extents * _CELLS))


def _foam(photo: np.ndarray, water: np.ndarray) -> np.ndarray:
    """Return what stands out on water so much that the eye would follow it, with its fringe: foam, wakes and the gaps in them."""
    grid = grid_size(water.shape, _CELLS)
    is_inside = resize_mask(water.astype(np.float32), grid) == 1
    colors = nearest_filled(resize_mask(photo, grid), is_inside)
    broad = _broad_colors(colors, grid)
    rims = cv2.morphologyEx(broad, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))  # of foam that is itself broad
    levels = np.maximum(cv2.absdiff(colors, broad), rims).max(2) * is_inside
    foam = connected_to(levels > _FOAM_LEVELS, levels > _FOAM_LEVELS / 2)
    return resize_mask(grown(foam, 1).astype(np.float32), (water.shape[0], water.shape[1])) > 0


class FluidLayer:
    """A region as a texture that goes on behind the still things around it. All maps cover the box around the region."""

    fade_extents = _FADE_EXTENTS
    levels_per_step = 1
    """By how much the frame changes if the texture changes by 1."""

    def __init__(self, photo: np.ndarray, mask: np.ndarray) -> None:
        self.box = box_of(mask) or np.s_[:, :]
        self.extent = extent(mask.shape)
        self.depth = distance_to(~mask)[self.box]
        self.size = self.depth.shape[0], self.depth.shape[1]
        half_depth = float(1 + self.depth.max()) / 2  # a narrow region moves too
        margin = min(_MARGIN_EXTENTS * self.extent, half_depth)
        fade = min(self.fade_extents * self.extent, half_depth)
        self.texture = self.moving_part(nearest_filled(photo[self.box], self.depth >= margin))
        hardness = resize_mask(_hardness(photo, mask), mask.shape)[self.box]
        self._alpha = (self.depth / (fade + hardness * (margin - fade))).clip(0, 1)
        self._rest = 1 - self._alpha
        self._doubled = doubled(self.texture)
        self._places = 2 * coordinates(self.size) + 0.5

    def grid(self, side: int) -> tuple[int, int]:
        """The size of the box if the extent of the photo were at most `side`."""
        return grid_size(self.size, math.ceil(side * extent(self.size) / self.extent))

    def moving_part(self, colors: np.ndarray) -> np.ndarray:
        """The texture for the colors of the region, both uint8 [H,W,3]."""
        return colors

    def warped(self, offsets: np.ndarray) -> np.ndarray:
        """The texture, sampled at offsets in pixels, [h,w,2] on any grid."""
        return cv2.cvtColor(sampled(self._doubled, resize_mask(2 * offsets, self.size) + self._places), cv2.COLOR_RGBA2RGB)

    def at(self, time: float) -> np.ndarray:
        """The texture at a share of the loop."""
        raise NotImplementedError

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Add the change of the texture, which keeps the soft edges of still things as they are."""
        moved = cv2.blendLinear(self.at(time), self.texture, self._alpha, self._rest)
        change = cv2.subtract(moved, self.texture, dtype=cv2.CV_16S)
        change *= self.levels_per_step
        frame[self.box] = cv2.add(frame[self.box], change, dtype=cv2.CV_8U)


class _Advection(FluidLayer):
    """A texture carried along a steady field, in two copies: one leaves the photo, and one arrives at it when the cycle ends.

    A crossfade would show everything twice. Instead, each patch of the texture changes copies at a time of its own, so most
    pixels show only one. Where a copy comes from behind a still thing, the other is preferred.

    Source: Holynski et al., "Animating Pictures with Eulerian Motion Fields", CVPR 2021, with backward warping for splatting.
    """

    travel_extents = _TRAVEL_EXTENTS
    min_cycle_frames = _MIN_CYCLE_FRAMES

    def __init__(
        self, photo: np.ndarray, mask: np.ndarray, velocity: np.ndarray, num_frames: int, random: np.random.Generator
    ) -> None:
        super().__init__(photo, mask)
        grid = self.grid(_CELLS)
        inside = mask[self.box]
        velocity = velocity[self.box]
        self._cells = coordinates(grid)
        self._pixels_per_cell = np.divide(self.size, grid, dtype=np.float32)[::-1]

        travel_pixels = self.travel_extents * self.extent
        speed = float(np.percentile(np.hypot(*velocity[inside].T), _SPEED_PERCENTILE))
        self._num_cycles = max(1, min(num_frames // self.min_cycle_frames, round(num_frames * speed / travel_pixels)))
        field = blurred(resize_mask(nearest_filled(velocity, inside), grid), _FIELD_BLUR_CELLS) / self._pixels_per_cell
        cells_per_cycle = field * (num_frames / self._num_cycles)
        self._upstream = Streamlines(-cells_per_cycle)
        self._downstream = Streamlines(cells_per_cycle)

        trust = (depth_inside(inside) / (_TRUSTED_EXTENTS * self.extent) - _UNTRUSTED_SHARE).clip(0, 1)
        self._confidence = _MIN_CONFIDENCE + resize_mask(trust, grid)
        self._starts = (1 - _DISSOLVE_CYCLES) * self._order(travel_pixels / extent(self.size), random)

    def _order(self, travel_extents: float, random: np.random.Generator) -> np.ndarray:
        """When each cell changes copies, uniform in 0..1: in random patches whose outlines follow those in the texture."""
        gray = resize_mask(self.texture, self._cells.shape[:2]).mean(2, dtype=np.float32)
        both_copies = gray + sampled(gray, self._cells + self._downstream.steps[-1])
        patch_extents = _PATCH_TRAVELS * travel_extents
        noise = smoothed(random.standard_normal(gray.shape), patch_extents)
        detail = smoothed(both_copies, _GRAIN_TRAVELS * travel_extents) - smoothed(both_copies, patch_extents)
        order = noise / (noise.std() + 1e-9) + _TEXTURE_WEIGHT * np.tanh(detail / (detail.std() + 1))
        ranks = order.ravel().argsort().argsort().reshape(order.shape)
        return ranks.astype(np.float32) / order.size

    def at(self, time: float) -> np.ndarray:
        phase = time * self._num_cycles % 1
        leaving = self._upstream.at(phase)
        arriving = self._downstream.at(1 - phase)
        share = dissolved(phase, starts=sampled(self._starts, self._cells + leaving))
        copies = [self.warped(offsets * self._pixels_per_cell) for offsets in (leaving, arriving)]
        return cv2.blendLinear(copies[0], copies[1], self._weight(1 - share, leaving), self._weight(share, arriving))

    def _weight(self, share: np.ndarray, offsets: np.ndarray) -> np.ndarray:
        """Of a copy, at full size: share * confidence^2 of the place that it comes from."""
        confidence = sampled(self._confidence, self._cells + offsets, cv2.BORDER_REPLICATE)
        return resize_mask(share * confidence**2 * _WEIGHT_GAIN, self.size)


class Streamlines:
    """Where a steady field, float32 [h,w,2] in cells per cycle, takes each cell; by Euler's method.

    Attributes:
        steps: the offsets [h,w,2] after equal parts of a cycle.
    """

    def __init__(self, field: np.ndarray) -> None:
        cells = coordinates(field.shape)
        self.steps = [np.zeros_like(field)]
        for _ in range(_NUM_STEPS):
            self.steps.append(self.steps[-1] + sampled(field, cells + self.steps[-1]) / _NUM_STEPS)

    def at(self, phase: float) -> np.ndarray:
        """The offsets after any share of a cycle."""
        step = min(int(phase * _NUM_STEPS), _NUM_STEPS - 1)
        return self.steps[step] + (phase * _NUM_STEPS - step) * (self.steps[step + 1] - self.steps[step])


def dissolved(phase: float, starts: np.ndarray) -> np.ndarray:
    """The share of the arriving copy at a phase of the cycle: a smoothstep from each place's own start."""
    progress = ((phase - starts) / _DISSOLVE_CYCLES).clip(0, 1)
    share = progress * progress * (3 - 2 * progress)
    return share + _CROSSFADE_SHARE * (phase - share)


class _Current(_Advection):
    """Flowing water. Only its detail moves: shadows and reflections stay while the water passes through."""

    levels_per_step = 2  # so that no channel of the detail is clipped, which would change its hue
    broad_extents = _BROAD_EXTENTS

    def moving_part(self, colors: np.ndarray) -> np.ndarray:
        broad = resize_mask(_broad_colors(colors, self.grid(_CELLS), self.broad_extents), self.size)
        return cv2.addWeighted(colors, 1 / self.levels_per_step, broad, -1 / self.levels_per_step, 128)


class _Foam(_Advection):
    """Foam on flowing water, which churns in its place. It moves with all its colors, but in short cycles.

    Source: Vlachos, "Water Flow in Portal 2", SIGGRAPH 2010.
    """

    fade_extents = _MARGIN_EXTENTS
    travel_extents = _FOAM_TRAVEL_EXTENTS
    min_cycle_frames = _FOAM_CYCLE_FRAMES

    def __init__(
        self, photo: np.ndarray, mask: np.ndarray, velocity: np.ndarray, num_frames: int, random: np.random.Generator
    ) -> None:
        max_speed = self.travel_extents * extent(mask.shape) / self.min_cycle_frames
        slowed = velocity * (max_speed / cv2.magnitude(*cv2.split(velocity)).clip(max_speed))[..., None]
        super().__init__(photo, mask, slowed, num_frames, random)
        self._photo = photo[self.box]

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Take the place of the current, which overlaps the fringe."""
        frame[self.box] = cv2.blendLinear(self._photo, frame[self.box], self._alpha, self._rest)
        super().draw(frame, time)


class _Spray(_Advection):
    """A fountain. Only drops and streaks move, which are small and bright; what shows through them stays."""

    fade_extents = _MARGIN_EXTENTS

    def moving_part(self, colors: np.ndarray) -> np.ndarray:
        side = odd_side(_DROP_EXTENTS * self.extent)
        return cv2.morphologyEx(colors, cv2.MORPH_TOPHAT, cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (side, side)))


class _Sparks(_Spray):
    """Fireworks and lava. Their sparks go a short way, or those near the center of a burst would swell."""

    travel_extents = _SPARK_TRAVEL_EXTENTS

    def moving_part(self, colors: np.ndarray) -> np.ndarray:
        return highlights(colors, _DROP_EXTENTS * self.extent / extent(self.size))


class _Strokes(_Current):
    """A painted sky. Its strokes run along themselves for a short way, so stars and clouds keep their places and shapes."""

    travel_extents = _STROKE_TRAVEL_EXTENTS
    broad_extents = _STROKE_EXTENTS

    def at(self, time: float) -> np.ndarray:
        """Give the strokes back the grain that sampling and dissolving take."""
        moved = super().at(time)
        return cv2.addWeighted(moved, 1 + _STROKE_SHARPENING, cv2.GaussianBlur(moved, (3, 3), 0), -_STROKE_SHARPENING, 0)


class _Rays(_Current):
    """An aurora. Its rays wander along the curtains, before stars that stay."""

    broad_extents = _CURTAIN_EXTENTS

    def moving_part(self, colors: np.ndarray) -> np.ndarray:
        return super().moving_part(cv2.medianBlur(colors, max(3, odd_side(_STAR_EXTENTS * self.extent))))


_OWN_ADVECTIONS = {
    RegionKind.FOUNTAIN: _Spray,
    RegionKind.FIREWORKS: _Sparks,
    RegionKind.LAVA: _Sparks,
    RegionKind.BRUSHWORK: _Strokes,
    RegionKind.AURORA: _Rays,
}


class _Ripples(FluidLayer):
    """Calm water: random waves run toward the viewer and displace the reflection, which stays in its place.

    Source: Chuang et al., "Animating Pictures with Stochastic Motion Textures", SIGGRAPH 2005.
    """

    def __init__(self, photo: np.ndarray, mask: np.ndarray, height: float, num_frames: int, random: np.random.Generator) -> None:
        super().__init__(photo, mask)
        grid = self.grid(_RIPPLE_CELLS)
        scale = resize_mask(np.sqrt(nearness(mask))[self.box[0]], grid)
        # Places on the water, in extents: perspective shrinks widths by the scale, and depths by its square.
        across = (coordinates(grid)[..., 0] - grid[1] / 2) / scale / _RIPPLE_ASPECT
        toward = np.cumsum(scale**-2, axis=0)
        extents_per_cell = self.size[0] / grid[0] / self.extent
        places = extents_per_cell * np.dstack([across, toward])
        amplitude = height * scale**2 * resize_mask((self.depth / (_SHORE_EXTENTS * self.extent)).clip(0, 1), grid)
        self._trains = []
        for length_extents, period_frames in _RIPPLES:
            pixels = _STEEPNESS * length_extents * self.extent * amplitude
            parts = random_waves(places / length_extents, random) * pixels[..., None]
            self._trains.append(_WaveTrain(max(1, round(num_frames / period_frames)), parts))

    def at(self, time: float) -> np.ndarray:
        return self.warped(functools.reduce(np.add, (train.at(time) for train in self._trains)))


class _WaveTrain(NamedTuple):
    """Waves of about one length, as `random_waves` in pixels. They have a whole number of periods, so that the loop closes."""

    num_periods: int
    parts: np.ndarray

    def at(self, time: float) -> np.ndarray:
        """The offsets (sin(phase - wt), cos(phase - wt)), [h,w,2]: water moves in circles."""
        angle = math.tau * self.num_periods * time
        cosine, sine = math.cos(angle), math.sin(angle)
        return cv2.transform(self.parts, np.array([[-sine, cosine], [cosine, sine]]))


def random_waves(places: np.ndarray, random: np.random.Generator) -> np.ndarray:
    """Cosine and sine parts, [h,w,2], of a sum of plane waves about 1 long at places [h,w,2]; each has a variance of 1."""
    total = np.zeros(places.shape, np.float32)
    for _ in range(_NUM_WAVES):
        angle = random.uniform(*_WAVE_RADIANS)
        length = random.uniform(*_WAVE_LENGTHS)
        start = random.uniform()
        phase = math.tau * cv2.transform(places, np.array([[math.sin(angle) / length, math.cos(angle) / length, start]]))
        total += cv2.merge([np.cos(phase), np.sin(phase)])
    return total * math.sqrt(2 / _NUM_WAVES)


def _hardness(photo: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """How clearly the outline of a mask nearby is an edge in the photo, 0..1 on a coarse grid."""
    grid = grid_size(mask.shape, _CELLS)
    square = np.ones((3, 3), np.uint8)
    edges = cv2.morphologyEx(resize_mask(photo, grid), cv2.MORPH_GRADIENT, square).max(2)
    outline = cv2.morphologyEx(resize_mask(mask.view(np.uint8), grid), cv2.MORPH_GRADIENT, square)
    hard_outline = outline * (edges / _EDGE_LEVELS).clip(max=1)
    return smoothed(hard_outline, _EDGE_REACH_EXTENTS) / (smoothed(outline, _EDGE_REACH_EXTENTS) + 1e-6)
