"""Find solid things as wholes: the one that a user points at, and those that float.

SAM answers a point with a part, such as a door or a sail. So it is given the box of the whole thing, which comes from OWL-ViT
if that is on this machine, and otherwise from the head.
"""

import itertools
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property

import numpy as np

from vidgen.animation.cinemagraph.bodies import waterline
from vidgen.animation.cinemagraph.grids import box_mask, extent, point_mask
from vidgen.animation.cinemagraph.head import LIKELY, PATCH_EXTENTS, SUSPECTED
from vidgen.animation.cinemagraph.moorings import boat_probability, single_boats
from vidgen.animation.cinemagraph.naming import Finder
from vidgen.animation.cinemagraph.outlining import Outliner
from vidgen.animation.cinemagraph.regions import OPEN_WATER, RegionKind
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.masks import Component, closed, components, grown, share_by_component, union, without_holes
from vidgen.models.weights import hub

BEINGS = ("person", "animal", "bird", "dog", "cat", "horse")
VESSELS = ("cup", "mug", "drinking glass", "bowl", "cooking pot", "frying pan", "teapot", "plate of food")
CHIMNEYS = ("chimney", "smokestack")
_FLOATING = ("boat", "sailboat", "ship", "buoy", "duck", "swan")
_VEHICLES = ("car", "truck", "bus", "train", "tram", "airplane", "bicycle", "motorcycle", "balloon")
_MOUNTS = ("bicycle", "motorcycle", "horse")
WHOLES = (*BEINGS, *VESSELS, *_FLOATING, *_VEHICLES)

_MIN_PROBABILITY = 0.15
"""Where the head gives things and beings less than this, it sees scenery."""
_MIN_FLOATING_AREA = 0.0015
_MOORED_AREA = 0.02
"""These are shares of the photo. From the second on, a boat rocks even if it lies right at a quay."""
_MAX_FLOATING = 24
_MIN_WET_SHARE = 0.6
"""At least this share of the strip below a floating thing is water."""
_MIN_WET_OUTLINE = 0.15
"""At least this share of the surroundings of a moored boat is water."""
_MAX_GAP_SHARE = 0.1
"""A smaller gap in a floating thing is a window, or paint that looks like water."""
_MIN_BELLY = 0.5
"""The lowest quarter of a swimming animal is at least so wide, relative to its height. One that wades has legs there."""


class Solids:
    """The solid things of one photo. All masks are bool [H,W].

    Args:
        probability: gives the map of some classes of the head.
        fluids: the `RegionKind` of sky, water and smoke, uint8 [H,W].
    """

    def __init__(
        self, photo: np.ndarray, probability: Callable[..., np.ndarray], fluids: np.ndarray, outliner: Outliner, finder: Finder
    ) -> None:
        self._photo = photo
        self._probability = probability
        self._outliner = outliner
        self._finder = finder
        self._size = fluids.shape
        self._is_solid = fluids == RegionKind.STILL
        self._is_water = np.isin(fluids, OPEN_WATER)
        self._patch_pixels = PATCH_EXTENTS * extent(self._size)
        self._thing = probability("thing", "being")
        self._is_scenery = probability("still", "ground") > np.maximum(self._thing, LIKELY)

    def may_be_at(self, point: Sequence[float]) -> bool:
        """Tell whether a pixel (x, y) may show a thing or a being, and not scenery."""
        return bool(self._thing[int(point[1]), int(point[0])] > _MIN_PROBABILITY)

    def box_at(self, point: Sequence[float]) -> np.ndarray | None:
        """Return the box in pixels of the whole thing at a pixel (x, y), or None if that shows scenery."""
        if not self.may_be_at(point):
            return None
        if hub.is_downloaded(hub.OWL_VIT) and (box := self._finder.box_at(point, WHOLES)) is not None:
            return box
        near = grown(point_mask(point, self._size), self._patch_pixels)
        rough = connected_to(near, self._thing > LIKELY)
        return Component.of(rough).box if rough.any() else None

    def outline_at(self, point: Sequence[float]) -> np.ndarray | None:
        """Return the exact mask of the whole thing at a pixel (x, y), or None if that shows scenery."""
        if self.may_be_at(point):
            self._finder.fetch()
        if (box := self.box_at(point)) is None:
            return None
        mask = self._outliner.closely_in(self._with_rider(box))
        return mask if grown(mask, self._patch_pixels)[int(point[1]), int(point[0])] else None

    def outline_of_floating(self, rough: np.ndarray) -> np.ndarray:
        """Return the exact mask of a floating thing. Its box reaches up to the masthead, which the head misses before a shore."""
        box = Component.of(rough).box.astype(float)
        if hub.is_downloaded(hub.OWL_VIT):
            for detected in self._finder.boxes_of(_FLOATING):
                if box_overlaps(detected[None], box).item() > LIKELY:
                    box[1] = min(box[1], detected[1])
        mask = self._outliner.closely_in(box[None])

        # SAM may add the houses behind a boat. The head takes a mast for scenery too, but that is thin.
        backdrop = mask & self._is_scenery & ~rough
        mast_pixels = self._patch_pixels / 2
        houses = grown(grown(backdrop, -mast_pixels), 2 * mast_pixels) & ~rough
        mask = connected_to(rough, mask & ~houses)
        return mask if mask.any() else rough

    def _with_rider(self, box: np.ndarray) -> np.ndarray:
        """Return a box as [1,4], or with those of a rider and a mount if it is on one of them."""
        if hub.is_downloaded(hub.OWL_VIT):
            for mount, person in itertools.product(self._finder.boxes_of(_MOUNTS), self._finder.boxes_of(["person"])):
                is_between_ends = mount[0] < person[::2].mean() < mount[2]
                straddles = person[1] < mount[1] and mount[1::2].mean() < person[3]
                if is_between_ends and straddles and box_overlaps(np.stack([mount, person]), box).max() > LIKELY:
                    return np.stack([box, mount, person])
        return box[None]

    @cached_property
    def floating(self) -> list[np.ndarray]:
        """Boats, buoys and swimming animals. Each mask is generous, so that no part is left behind."""
        if not self._is_water.any():
            return []
        largest = sorted(self._on_water(), key=lambda part: -part.num_pixels)[:_MAX_FLOATING]
        roughs = (part.in_frame(self._size) for part in largest)
        afloat = [self.with_masts(rough) for rough in roughs if not self._wades(rough)]
        return [*afloat, *self._moored(union(afloat, self._size))]

    def _moored(self, afloat: np.ndarray) -> Iterator[np.ndarray]:
        """Yield each boat among the other large things that touch water, and that stand on no ground."""
        is_thing = (self._thing > LIKELY) & (share_by_component(self._thing > LIKELY, afloat) == 0)
        is_ground = self._probability("ground") > LIKELY
        for part in components(is_thing, round(_MOORED_AREA * is_thing.size)):
            rough = part.in_frame(self._size)
            around = grown(rough, self._patch_pixels) & ~rough
            may_be_moored = (
                self._is_water[around].sum() > _MIN_WET_OUTLINE * around.sum() and self._share_over(rough, is_ground) < LIKELY
            )
            if may_be_moored and boat_probability(self._photo, rough) > SUSPECTED:  # much goes to "dock"
                yield from single_boats(self.with_masts(rough), self._outliner)

    def _on_water(self) -> Iterator[Component]:
        """Yield the rough area of each thing that has water below it. Boats that overlap rock as one."""
        probability = self._thing + self._probability("cloth")
        # A dip within a patch, such as a gangway, does not divide a thing.
        with_sails = (probability > LIKELY) | (closed(probability > LIKELY, self._patch_pixels) & (probability > SUSPECTED))
        for part in components(with_sails, round(_MIN_FLOATING_AREA * self._thing.size)):
            rough = part.in_frame(self._size)
            spans_photo = part.mask.shape[1] == self._size[1]  # a quay, or a row of boats
            is_flag = self._thing[rough].mean() < self._probability("cloth")[rough].mean()
            if not spans_photo and not is_flag and self._is_afloat(rough):
                yield part

    def _is_afloat(self, rough: np.ndarray) -> bool:
        """Tell whether a thing has water below it. A small one needs water beside it too, or it may stand on the far bank."""
        left, top, right, bottom = Component.of(rough).box
        reach = 2 * self._patch_pixels
        beside = box_mask(np.array([left - reach, top, right + reach, bottom - self._patch_pixels / 2]), self._size)
        is_off_shore = rough.mean() > _MOORED_AREA or self._is_water[beside].sum() > self._patch_pixels**2 / 2
        return bool(is_off_shore and self._share_over(rough, self._is_water) > _MIN_WET_SHARE)

    def may_float(self, mask: np.ndarray) -> bool:
        """Tell whether what a user points at is a thing on water. This asks for less evidence than `floating` does."""
        return bool(self._thing[mask].mean() > _MIN_PROBABILITY and self._share_over(mask, self._is_water) > SUSPECTED)

    def _share_over(self, mask: np.ndarray, surface: np.ndarray) -> float:
        """Return the share of a thing's width that has a surface just below it."""
        area = Component.of(mask)
        rows = waterline(area) + np.arange(round(self._patch_pixels) + 1)[:, None]
        return float(surface[rows.clip(max=len(mask) - 1), np.arange(*area.box[::2])].any(0).mean())

    def _wades(self, mask: np.ndarray) -> bool:
        """Tell whether a rough mask shows a person or an animal that stands in the water. Only SAM sees its legs."""
        if self._probability("being")[mask].mean() <= self._probability("thing")[mask].mean():
            return False
        if self._outliner.is_available:
            mask = self._outliner.whole_in(Component.of(mask).box)
        widths = Component.of(mask).mask.sum(1)
        return not mask.any() or bool(widths[-len(widths) // 4 :].mean() < _MIN_BELLY * len(widths))

    def with_masts(self, mask: np.ndarray) -> np.ndarray:
        """Return a thing in one piece, with what sticks out of it and has sky or water on both sides."""
        left, _, right, bottom = Component.of(mask).box
        window = np.s_[:bottom, max(0, left - round(self._patch_pixels)) : right + round(self._patch_pixels)]
        is_solid = self._is_solid[window] | mask[window]
        is_shore = np.logical_and.accumulate(is_solid, 1) | np.logical_and.accumulate(is_solid[:, ::-1], 1)[:, ::-1]
        parts = np.zeros_like(mask)
        parts[window] = is_solid & ~is_shore
        whole = mask | (share_by_component(parts & ~mask & ~self._is_scenery, self._thing) > _MIN_PROBABILITY)
        whole[window] |= self._sails_over(whole[window], window)
        whole = without_holes(whole, _MAX_GAP_SHARE * whole.sum())
        pieces = components(whole | closed(whole, self._patch_pixels / 3))
        return max(pieces, key=lambda piece: np.count_nonzero(mask[piece.window] & piece.mask)).in_frame(self._size)

    def _sails_over(self, hull: np.ndarray, window: tuple[slice, slice]) -> np.ndarray:
        """Return what rises from a hull and ends before water. It cannot be the shore, whatever the head takes it for."""
        rows, columns = np.arange(len(hull))[:, None], np.arange(hull.shape[1])
        is_unknown = self._is_solid[window] & ~hull & ~self._is_scenery[window]
        row_above = np.maximum.accumulate(np.where(is_unknown, 0, rows))
        row_below = np.minimum.accumulate(np.where(is_unknown, len(hull) - 1, rows)[::-1])[::-1]
        return is_unknown & (self._is_water[window] | hull)[row_above, columns] & hull[row_below, columns]
