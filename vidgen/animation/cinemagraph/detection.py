"""Outline sky, water and smoke: what the head recognizes patch by patch is fitted to the colors of the photo."""

import cv2
import numpy as np

from vidgen.animation.cinemagraph.grids import coordinates, extent, grid_size, odd_side, sampled, smoothed, touched_cells
from vidgen.animation.cinemagraph.head import CLASSES, probability_of
from vidgen.animation.cinemagraph.regions import RegionKind, resize_regions
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import connected_to, enclosed_by
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import closed, components, distance_to, grown, without_small

_WATERS = ("lake", "sea", "river", "fall", "fountain")
_FLUIDS = {RegionKind.SKY: ("sky",), RegionKind.LAKE: _WATERS, RegionKind.SMOKE: ("smoke",)}
"""The classes of the head that share one outline."""
_MIN_AREA = 0.01
"""Share of the photo below which a finding is more likely an error than the subject."""
_CERTAIN = 0.8
"""Probability that a region must reach somewhere."""

_OUTLINE_CELLS = 960
_NUM_COLORS = 48
_COLOR_REACH_EXTENTS = 0.04
"""Outlines are refined by the colors within this distance, a little more than a patch."""
_SPECK_EXTENTS = 0.001
_NUM_MEAN_FIELD_STEPS = 3
_NUM_COLOR_SAMPLES = 3000
_LAB_WEIGHTS = np.array([1, 2, 2], np.float32)
"""8-bit Lab overstates lightness."""

_THIN_EXTENTS, _THIN_LEVELS = 0.014, 10
"""Twigs and masts: their greatest width, and their least contrast."""
_SKY_LIGHT_CELLS = 120
_SILHOUETTE = 0.7
"""Share of the brightness of the sky close by; clouds darken more gradually."""

_SUN_EXTENTS = 0.08
"""Greatest radius of an overexposed sun."""
_SUN_LEVELS, _SUN_RANGE_LEVELS = 220, 10
"""Its least brightness, and how far it may be below the brightest place."""
_GLOW_RADII = 2

_SPRAY = 0.55
"""Probability from which a place is part of a jet."""
_SPRAY_SATURATIONS = (0.25, 0.5)
"""Between these, spray becomes too colored for a fountain."""

_MIN_PUDDLE_AREA = 0.002
_WATER_CELLS = 240
_WATER_REACH_EXTENTS = 0.04
_RIVER_PRIOR = 3
"""The head has seen many lakes and few rivers; its vote for a river counts so many times."""
_FALL_SHARE = 0.8
"""Of the probability of water, from which a place is a fall or a fountain."""


def refined(probabilities: np.ndarray, photo: np.ndarray, kind_of_sky: RegionKind = RegionKind.SKY) -> np.ndarray:
    """Sky, water and smoke at the size of a photo, uint8 [H,W] of `RegionKind`, from the head's probabilities, [h,w,K]."""
    size = photo.shape[0], photo.shape[1]
    regions = np.zeros(size, np.uint8)
    probabilities = _without_colored_spray(_without_wet_rock(probabilities, photo), photo)
    fluids = np.dstack([probability_of(probabilities, *names) for names in _FLUIDS.values()])
    if fluids.max() <= _CERTAIN:
        return regions
    coarse = np.dstack([(1 - fluids.sum(2)).clip(0), fluids])
    small = resize_image(photo, grid_size(size, _OUTLINE_CELLS))
    substances = resize_mask(snapped(coarse, small), size).argmax(2)
    for index, kind in enumerate(_FLUIDS, 1):
        mask = connected_to(resize_mask(coarse[..., index], size) > _CERTAIN, substances == index)
        if kind == RegionKind.SKY and kind_of_sky != RegionKind.SKY:
            regions[_painted_sky(photo, mask)] = kind_of_sky
            continue
        if kind == RegionKind.SKY:
            mask &= ~(_thin_things(photo, mask) | _sun(photo, mask))
        elif kind == RegionKind.LAKE:
            mask = without_small(mask, _MIN_PUDDLE_AREA * mask.size)
        np.copyto(regions, _kinds_of_water(probabilities, mask) if kind == RegionKind.LAKE else np.uint8(kind), where=mask)
    return regions * ((regions > 0).mean() > _MIN_AREA)


def _without_wet_rock(probabilities: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """To DINOv2, the rock around a fall is part of it. Falling water is white, so what is much darker than the fall is still."""
    fall = probabilities[..., CLASSES.index("fall")]
    light = resize_image(photo, probabilities.shape[:2]).max(2) + 1.0
    light_of_fall = np.average(light, weights=fall**4 + 1e-12)  # where it is surest
    return _made_still(probabilities, "fall", (1 - light / light_of_fall).clip(0))


def _without_colored_spray(probabilities: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """To DINOv2, drops on a window and glitter are spray too. That of a fountain is white."""
    colors = resize_image(photo, probabilities.shape[:2])
    saturation = 1 - colors.min(2) / (colors.max(2) + 1.0)
    return _made_still(probabilities, "fountain", np.interp(saturation, _SPRAY_SATURATIONS, (0, 1)))


def _made_still(probabilities: np.ndarray, name: str, share: np.ndarray) -> np.ndarray:
    """The probabilities, with a share [h,w] of one class given to "still"."""
    result = probabilities.copy()
    moved = share * probability_of(probabilities, name)
    result[..., CLASSES.index(name)] -= moved
    result[..., CLASSES.index("still")] += moved
    return result


def snapped(coarse: np.ndarray, photo: np.ndarray, cells: tuple[int, int] | None = None) -> np.ndarray:
    """Probabilities [h,w,K] at the size of a photo, where each pixel agrees with the pixels of its color around it.

    Each step is belief = sqrt(coarse) * votes^2, and the result is not normalized. Votes are counted in `cells`, or else in [h,w].

    Source: mean-field steps of a dense CRF (Krähenbühl and Koltun, NeurIPS 2011).
    """
    grid = _BilateralGrid(photo, cells or coarse.shape)
    prior = np.sqrt(resize_mask(coarse, (photo.shape[0], photo.shape[1])) + 1e-4)
    belief = prior**4
    summing = np.ones((coarse.shape[2], coarse.shape[2]))
    for _ in range(_NUM_MEAN_FIELD_STEPS):
        belief /= cv2.transform(belief, summing) + 1e-12
        belief = prior * smoothed(grid.votes(belief), _SPECK_EXTENTS) ** 2
    return belief


def along_edges(coarse: np.ndarray, photo: np.ndarray) -> np.ndarray:
    """Enlarge values [h,w] in 0..1 to the size of a photo, so that each pixel gets the mean of the nearby pixels of its color.

    Source: Kopf et al., "Joint Bilateral Upsampling", SIGGRAPH 2007.
    """
    values = resize_mask(coarse, (photo.shape[0], photo.shape[1]))
    return smoothed(_BilateralGrid(photo, coarse.shape).votes(np.dstack([values, 1 - values]))[..., 0], _SPECK_EXTENTS)


class _BilateralGrid:
    """A coarse plane for each of a photo's main colors. The planes lie one below the other, so that one image holds them all."""

    def __init__(self, photo: np.ndarray, size: tuple[int, ...]) -> None:
        self._rows, self._columns = rows, columns = size[:2]
        cells_per_pixel = columns / photo.shape[1], rows / photo.shape[0]
        places = ((coordinates(photo.shape) + 0.5) * cells_per_pixel - 0.5).clip(0, (columns - 1, rows - 1))
        places[..., 1] += _color_clusters(photo) * rows
        self._places = places.astype(np.float32)
        x, y = places.round().astype(np.intp).reshape(-1, 2).T
        self._cells = y * columns + x

    def votes(self, belief: np.ndarray) -> np.ndarray:
        """The mean belief [H,W,K] of the nearby pixels of each pixel's color: splat, blur and slice."""
        num_cells = _NUM_COLORS * self._rows * self._columns
        sums = np.column_stack([np.bincount(self._cells, part.ravel(), num_cells) for part in cv2.split(belief)])
        planes = sums.reshape(_NUM_COLORS, self._rows, self._columns, -1)
        votes = np.vstack([smoothed(plane, _COLOR_REACH_EXTENTS) for plane in planes]) + 1e-3
        return sampled(votes / votes.sum(2, keepdims=True), self._places)


def _color_clusters(photo: np.ndarray) -> np.ndarray:
    """For each pixel the nearest of the photo's main colors by k-means, [H,W]."""
    lab = cv2.cvtColor(photo, cv2.COLOR_RGB2LAB) * _LAB_WEIGHTS
    samples = np.random.default_rng(0).choice(lab.reshape(-1, 3), _NUM_COLOR_SAMPLES)
    cv2.setRNGSeed(0)
    ten_steps = cv2.TERM_CRITERIA_MAX_ITER, 10, 0
    _, _, centers = cv2.kmeans(samples, _NUM_COLORS, np.empty(0), ten_steps, 1, cv2.KMEANS_PP_CENTERS)
    # |color - center|^2 is least where color.center - |center|^2 / 2 is greatest. Row by row, to save memory.
    return np.stack([(row @ centers.T - np.square(centers).sum(1) / 2).argmax(1) for row in lab])


def _painted_sky(photo: np.ndarray, found: np.ndarray) -> np.ndarray:
    """A sky with its stars and its dark strokes, bool [H,W], but without the dark tips of trees and towers that reach into it."""
    stroke_pixels = _THIN_EXTENTS * extent(found.shape)
    sky = closed(found, stroke_pixels)
    sky |= enclosed_by(sky)
    light = cv2.medianBlur(np.maximum.reduce(cv2.split(photo)), max(3, odd_side(stroke_pixels)))
    return sky & ~connected_to(~sky, grown(_silhouettes(light, sky), stroke_pixels / 4))


def _thin_things(photo: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """Branches, masts, wires and birds before the sky, bool [H,W]: darker than both sides, and attached or nearly black."""
    side_pixels = odd_side(_THIN_EXTENTS * extent(sky.shape))
    light = np.maximum.reduce(cv2.split(photo))  # in which blue gaps between clouds are not dark
    contrast = cv2.subtract(cv2.medianBlur(light, max(3, side_pixels)), light)
    is_attached = distance_to(~sky) < side_pixels
    is_clear = contrast > np.where(is_attached, 2 * _THIN_LEVELS, light // 2)
    thin = connected_to(is_clear, contrast > _THIN_LEVELS)
    return grown(thin | _silhouettes(light, sky), 1)  # the median misses where they join something wider


def _silhouettes(light: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """What is much darker than the sky around it, though it may be too wide for a median."""
    size = grid_size(sky.shape, _SKY_LIGHT_CELLS)
    sums, area = (smoothed(resize_mask(part.astype(np.float32), size), _THIN_EXTENTS) for part in (light * sky, sky))
    return sky & (light < resize_mask(_SILHOUETTE * sums / (area + 1e-6) - _THIN_LEVELS, sky.shape[:2]))


def _sun(photo: np.ndarray, sky: np.ndarray) -> np.ndarray:
    """The sun or moon with its glow, bool [H,W]: all that is brightest in the sky, if that is nearly white and one small disk."""
    light = cv2.medianBlur(cv2.cvtColor(photo, cv2.COLOR_RGB2GRAY), 5) * sky
    is_brightest = light > max(_SUN_LEVELS, int(light.max()) - _SUN_RANGE_LEVELS)
    disk = np.zeros_like(light)
    if (points := cv2.findNonZero(is_brightest.view(np.uint8))) is not None:
        (x, y), radius = cv2.minEnclosingCircle(points)
        is_solid = len(points) > radius**2  # a third of the circle
        if radius < _SUN_EXTENTS * extent(sky.shape) and is_solid:
            cv2.circle(disk, (round(x), round(y)), round(_GLOW_RADII * radius), 1, cv2.FILLED)
    return disk.view(bool)


def _kinds_of_water(probabilities: np.ndarray, water: np.ndarray) -> np.ndarray:
    """The kind of each pixel of the water, uint8 [H,W]. A body of water is of one kind, apart from its falls or jets."""
    size = grid_size(water.shape, _WATER_CELLS)
    votes = {name: resize_mask(smoothed(probability_of(probabilities, name), _WATER_REACH_EXTENTS), size) for name in _WATERS}
    kinds = np.full(size, RegionKind.LAKE, np.uint8)
    for body in components(touched_cells(water, size)):
        total = {name: vote[body.window][body.mask].sum() for name, vote in votes.items()}
        totals = {
            RegionKind.LAKE: total["lake"],
            RegionKind.SEA: total["sea"],
            RegionKind.RIVER: _RIVER_PRIOR * total["river"] + total["fall"],
            RegionKind.FOUNTAIN: total["fountain"],
        }
        kinds[body.window][body.mask] = max(totals, key=totals.__getitem__)
    in_the_air = votes["fall"] + votes["fountain"] > _FALL_SHARE * sum(votes.values())
    is_fountain = votes["fountain"][in_the_air].sum() > votes["fall"][in_the_air].sum()
    kinds[in_the_air] = RegionKind.FOUNTAIN if is_fountain else RegionKind.FALL
    kinds = resize_regions(kinds, water.shape)
    # Spray has no color of its own to fit an outline to.
    is_spray = resize_mask(probability_of(probabilities, "fountain", "fall"), (water.shape[0], water.shape[1])) > _SPRAY
    return np.where((kinds == RegionKind.FOUNTAIN) & ~is_spray, np.uint8(RegionKind.STILL), kinds)
