"""What would swing in a breeze: blooms, leaves and things that hang, if the photo is about them and nobody holds or wears them."""

from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph import head
from vidgen.animation.cinemagraph.grids import extent
from vidgen.animation.cinemagraph.head import CERTAIN, LIKELY, SUSPECTED
from vidgen.animation.cinemagraph.naming import Finder, Match
from vidgen.animation.cinemagraph.outlining import Outliner, numbered
from vidgen.animation.cinemagraph.plants import PlantMaps, find_plants
from vidgen.animation.cinemagraph.regions import OPEN_WATER, RegionKind, add_bodies, resize_regions
from vidgen.animation.cinemagraph.rigid import contrast, focus
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import connected_to
from vidgen.media.imaging.masks import blurred, components, grown, overlap, share_by_component, union, without_small
from vidgen.models.weights import hub

_SALIENCE_BLUR_PATCHES = 0.7
_SALIENT_PERCENTILE = 97
_SALIENCE_RANGE = 0.5
"""How much lower a backdrop's cosine is than that of the subject."""
_MIN_SALIENCE = 0.6
_MIN_PLANT_AREA = 0.008
"""Share of the photo, from which SAM is asked."""
_MIN_THING_SHARE = 0.07
"""Of what is salient, which must be man-made for OWL-ViT to be asked."""
_MIN_NEARNESS = 0.15
"""The second head sees at least this much of a near plant in a fruit, and less in a stone or a toy."""
_MAX_PROTECTED_SHARE = 0.1
"""The first head takes no more than this share of a fruit for an animal or for lettering."""
_MIN_BOX_SHARE = 0.3
"""Of its box, which a hanging thing fills."""
_MIN_PERSON_AREA = 0.006
"""Share of the photo. A bee is smaller, and rides on its bloom."""
_HELD_SHARE = 0.5
"""Of a bouquet, which lies in the convex hull of whoever holds it."""


class Thing(NamedTuple):
    """A rough mask, on the outliner's grid, and its kind."""

    mask: np.ndarray
    kind: RegionKind


class LooseThings:
    """Finds them in a photo, uint8 [H,W,3]. All maps are on the outliner's grid."""

    def __init__(self, photo: np.ndarray, recognition: head.Recognition, outliner: Outliner, finder: Finder) -> None:
        self._photo = photo
        self._recognition = recognition
        self._outliner = outliner
        self._finder = finder
        self._grid = outliner.grid
        self._patch_cells = head.PATCH_EXTENTS * extent(self._grid)

    def plants(self) -> list[Thing]:
        """Blooms, leaves and fruit that are in focus; none without SAM."""
        plant = self._probability("plant")
        near, bloom = (resize_mask(values, self._grid) for values in (self._recognition.near, self._recognition.bloom))
        is_near_plant = (plant > LIKELY) & (near > CERTAIN)
        if is_near_plant.mean() < _MIN_PLANT_AREA or not self._outliner.is_available:
            return []
        in_focus = resize_mask(focus(self._photo, is_near_plant), self._grid)
        contrasts = resize_mask(contrast(self._photo), self._grid) / 255
        masks = find_plants(self._outliner, PlantMaps(plant, bloom, near, self.salience, in_focus, contrasts))
        return self._stilled_by_people([Thing(mask, RegionKind.PLANT) for mask in masks])

    def hanging(self) -> list[Thing]:
        """Laundry, lanterns and the like; none without SAM, or without OWL-ViT, which is too large to download on a guess."""
        if np.average(self._probability("thing", "cloth"), weights=self.salience**2) < _MIN_THING_SHARE:
            return []
        if not hub.is_downloaded(hub.OWL_VIT) or not self._outliner.is_available:
            return []
        things = self._outlined(self._finder.hanging())
        return self._stilled_by_people([thing for thing in things if self.salience[thing.mask].mean() > _MIN_SALIENCE])

    def among_leaves(self, regions: np.ndarray) -> list[Thing]:
        """Return the fruit and the large leaves that were not recognized, and would stay pinned among leaves seen from near by."""
        kinds = resize_regions(regions, self._grid)
        near = resize_mask(self._recognition.near, self._grid)
        is_leafy = np.isin(kinds, (RegionKind.FOLIAGE, RegionKind.PLANT))
        things = []
        for island in components(np.isin(kinds, (RegionKind.STILL, *OPEN_WATER)), round(_MIN_PLANT_AREA * kinds.size)):
            mask = island.in_frame(self._grid)
            if island.num_pixels > np.count_nonzero(is_leafy):  # it is the background of the leaves
                continue
            ring = grown(mask, 2 * self._patch_cells) & ~mask
            stands = island.box[3] == len(mask)  # it may be the wall, the trunk or the pot that holds the leaves
            if (is_leafy * near)[ring].mean() < LIKELY or near[mask].mean() < (LIKELY if stands else _MIN_NEARNESS):
                continue
            if (self._probability("being", "lettering")[mask] > LIKELY).mean() > _MAX_PROTECTED_SHARE:
                continue
            things.append(Thing(mask, RegionKind.FOLIAGE))
            hangs = not stands and self._probability("thing", "being")[mask].mean() > SUSPECTED
            if hangs and self._outliner.is_available:
                outline, score = self._outliner.in_box(island.box / np.tile(self._grid[::-1], 2))
                if score > CERTAIN and overlap(outline, mask) > LIKELY:
                    things.append(Thing(outline, RegionKind.PENDANT))
        return things

    def named(self, name: str) -> list[Thing]:
        """All things of an English name, if they hang. Raises `OfflineError` if a network is missing."""
        return self._outlined(self._finder.hanging_named(name))

    @cached_property
    def bouquets(self) -> np.ndarray:
        """The mask of the plants in somebody's arms."""
        hulls = np.zeros(self._grid, np.uint8)
        is_near_plant = resize_mask(self._recognition.near, self._grid) > LIKELY
        is_being = (self._probability("being") > LIKELY) & ~is_near_plant
        for person in components(is_being, round(_MIN_PERSON_AREA * hulls.size)):
            cv2.fillConvexPoly(hulls, cv2.convexHull(cv2.findNonZero(person.in_frame(self._grid).view(np.uint8))), 1)
        return share_by_component(is_near_plant, hulls) > _HELD_SHARE

    def draw(self, things: list[Thing], regions: np.ndarray) -> None:
        """Add things to the regions of the photo, with exact outlines."""
        if things:
            masks, kinds = zip(*things, strict=True)
            add_bodies(regions, numbered(self._photo, masks), kinds)

    def _probability(self, *names: str) -> np.ndarray:
        return resize_mask(head.probability_of(self._recognition.probabilities, *names), self._grid)

    @cached_property
    def salience(self) -> np.ndarray:
        """1 on what the photo is about, and 0 on its backdrop."""
        cosines = resize_mask(blurred(self._recognition.salience, _SALIENCE_BLUR_PATCHES), self._grid)
        return (1 - (np.percentile(cosines, _SALIENT_PERCENTILE) - cosines) / _SALIENCE_RANGE).clip(0, 1)

    def _outlined(self, matches: list[Match]) -> list[Thing]:
        """Those of which SAM is sure enough, and that are no wall or word. One with lettering on it keeps its shape."""
        wall = self._probability("still")
        lettering = self._probability("lettering")
        things = []
        for box, kind in matches:
            mask, score = self._outliner.in_box(box)
            fills_its_box = mask.mean() > _MIN_BOX_SHARE * np.prod(box[2:] - box[:2])
            if score < CERTAIN or not fills_its_box:
                continue
            is_wall = kind == RegionKind.PENDANT and wall[mask].mean() > LIKELY  # the head takes curtains for walls too
            if not is_wall and lettering[mask].mean() < LIKELY:
                things.append(Thing(mask, RegionKind.PENDANT if lettering[mask].max() > SUSPECTED else kind))
        return things

    def _stilled_by_people(self, things: list[Thing]) -> list[Thing]:
        """The things, of which those are STILL that touch a person, an animal, a bouquet, or a thing that does.

        The head takes an empty glove or a fleshy petal for a person, so only what it sees beside the things counts.
        """
        together = grown(union((thing.mask for thing in things), self._grid), self._patch_cells)
        people = without_small((self._probability("being") > LIKELY) & ~together, _MIN_PERSON_AREA * together.size)
        is_held = connected_to(grown(people, self._patch_cells) | self.bouquets, together)
        return [Thing(mask, RegionKind.STILL if is_held[mask].any() else kind) for mask, kind in things]
