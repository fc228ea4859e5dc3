"""What is in a photo: what can move, what must never bend, and what stands before the rest.

Whatever is not recognized as fluid, flame, plant or cloth, and does not hang, is rigid. People and animals overrule all of these;
lettering overrules all but a flag or a hanging thing, which it is printed on.
"""

from collections.abc import Sequence
from functools import cached_property

import cv2
import numpy as np

from vidgen.animation.cinemagraph import head
from vidgen.animation.cinemagraph.depth_maps import sharpened
from vidgen.animation.cinemagraph.detection import refined
from vidgen.animation.cinemagraph.fireworks import fireworks_in
from vidgen.animation.cinemagraph.flakes import flakes_in
from vidgen.animation.cinemagraph.grids import convex_hull, extent, sampled
from vidgen.animation.cinemagraph.hair import People, hair_in, is_loose
from vidgen.animation.cinemagraph.head import CERTAIN, LIKELY, SUSPECTED
from vidgen.animation.cinemagraph.lights import blaze_in, bolts_in, is_daylight, is_like_a_candle, lamps_in, small_flame_in
from vidgen.animation.cinemagraph.loose_things import LooseThings
from vidgen.animation.cinemagraph.naming import Finder
from vidgen.animation.cinemagraph.outlining import Outliner
from vidgen.animation.cinemagraph.regions import (
    BODIES,
    EYE_CATCHING,
    SKIES,
    RegionKind,
    add_bodies,
    bodies_under,
    resize_regions,
    seam_pixels,
)
from vidgen.animation.cinemagraph.rigid import contrast, straight_edges
from vidgen.animation.cinemagraph.solids import Solids
from vidgen.animation.cinemagraph.straight_lines import Line, find_lines
from vidgen.animation.images import resize_mask
from vidgen.labeling.street import StreetLabeler, StreetLabels
from vidgen.media.imaging.areas import connected_to, enclosed_by, flat_share
from vidgen.media.imaging.masks import Component, blurred, components, distance_to, grown, share_by_component, union, without_small
from vidgen.system import heap

_SOLIDS = (*head.RIGID_CLASSES, "cloth", "plant")
_RIGID = ("being", "lettering", "thing")
_FOLIAGE_SHARE = 0.65
"""Of the probability of all solids, from which a solid is foliage."""
_MIN_FOLIAGE_AREA = 0.004
_BLUR_LEVELS, _BLUR_REACH_EXTENTS = 14, 0.08
"""A background with less contrast yields to foliage, so far."""
_POLE_EXTENTS = 0.1
"""No leaf has a straight edge of this length."""
_POLE_OVERSHOOT = 0.3
"""Of that edge, by which a pole is taken to go on at both ends, where leaves hide it."""

_BLAZE_AREA = 0.02
"""Share of the photo from which a fire also has dim, red tongues."""
_MIN_LIGHTNING_AREA = 0.01
_DETAILS = {
    RegionKind.HAIR: ("hair", 0.01),
    RegionKind.LAMPS: ("lights", 0.003),
    RegionKind.FIREWORKS: ("fireworks", 0.01),
    RegionKind.AURORA: ("aurora", 0.02),
    RegionKind.LAVA: ("lava", 0.003),
    RegionKind.FLAKES: ("flakes", 0.01),
}
"""For each kind, the head's name for it, and the share of the photo of which the head must be certain."""
_MIN_STARS_AREA, _AMONG_LAMPS = 0.02, SUSPECTED / 2

_MIN_CLOTH_AREA = 0.002
_MIN_SUBJECT_AREA, _MAX_SUBJECT_AREA = 0.01, 0.8
"""Shares of the photo. What fills it has no background to move against."""
_PORTRAIT_AREA = 0.07
"""Share of the photo that people or animals take in a portrait."""
_MIN_OPENING_PATCHES = 4
_MAX_OUTLINES = 4
_RING_PATCHES = (1, 1.5)
"""So far around an outline, the head should no longer see what is inside it."""
_MAX_CUT_SHARE = 0.08
"""Of that ring, which may show people or lettering; so much is the head's own imprecision."""

_DRAWING_SHARE = 0.7
"""In a drawing, this share of the pixels equal their neighbors. It has no depth, and its lines would fray."""

_MOTION_INTEREST, _ACCENT_INTEREST, _THING_INTEREST = 0.05, 2.0, 0.5
"""Of a pixel that moves, of one that catches the eye, and of one of a thing; that of a person is 1."""


class PhotoContents:
    """Finds things in a photo, uint8 [H,W,3], when they are first asked for. Each network sees the photo once.

    All masks are bool [H,W]. Everything raises `OfflineError` if DINOv2 is missing.
    """

    def __init__(self, photo: np.ndarray) -> None:
        self.photo = photo
        self.size = photo.shape[0], photo.shape[1]
        self._extent = extent(self.size)
        self._area = self._extent**2
        self._patch_pixels = head.PATCH_EXTENTS * self._extent
        self.outliner = Outliner(photo)
        self._recognition: head.Recognition | None = None

    @property
    def _recognized(self) -> head.Recognition:
        if self._recognition is None:
            self._recognition = head.recognize(self.photo)
            heap.release_freed_memory()  # before SAM needs its own
        return self._recognition

    def probability(self, *names: str) -> np.ndarray:
        """That a pixel shows any of these classes of the head, float32 [H,W]."""
        return resize_mask(head.probability_of(self._recognized.probabilities, *names), self.size)

    def detail(self, name: str) -> np.ndarray:
        """That a pixel shows one of the head's `DETAILS`, float32 [H,W]."""
        return resize_mask(self._detail_of_patches(name), self.size)

    def _detail_of_patches(self, name: str) -> np.ndarray:
        return np.ascontiguousarray(self._recognized.details[..., head.DETAILS.index(name)])

    @cached_property
    def protected(self) -> np.ndarray:
        """Lettering, people and animals."""
        return self._beings | (self.probability("lettering") > SUSPECTED)

    @cached_property
    def _beings(self) -> np.ndarray:
        """People and animals; the larger ones with all that SAM counts to them, such as a gown that looks like smoke."""
        return (self.probability("being") > LIKELY) | union(self._outlines(["being"], _MIN_SUBJECT_AREA), self.size)

    @cached_property
    def regions(self) -> np.ndarray:
        """The `RegionKind` of each pixel, uint8 [H,W]."""
        if (self.photo == self.photo[0, 0]).all():  # the head would take it for sky
            return np.zeros(self.size, np.uint8)
        regions = self._fluids.copy()
        fireworks = self.outline_of(RegionKind.FIREWORKS, regions)
        if (bolts := self._bolts() & ~fireworks).any():
            regions[np.isin(regions, (*SKIES, RegionKind.SMOKE))] = RegionKind.STILL  # bolts do not drift
            regions[bolts] = RegionKind.LIGHT
        is_held = resize_regions(self.loose_things.bouquets.view(np.uint8), self.size) > 0
        regions[self._foliage(is_solid=(regions == RegionKind.STILL) & ~is_held)] = RegionKind.FOLIAGE
        regions[self._flames()] = RegionKind.FIRE
        regions[self.outline_of(RegionKind.LAVA, regions)] = RegionKind.LAVA
        regions[fireworks] = RegionKind.FIREWORKS
        if regions.any():
            regions[self.protected] = RegionKind.STILL
        self.loose_things.draw(self.loose_things.plants() + self.loose_things.hanging(), regions)
        self._unpin(regions)
        regions[self._patterns(regions)] = RegionKind.STILL
        for cloth in self._cloths():
            regions[cloth | bodies_under(regions, cloth)] = RegionKind.CLOTH
        boats = np.zeros(self.size, np.uint8)
        for number, thing in enumerate(self.solids.floating, 1):
            sails = bodies_under(regions * (boats == 0), thing)  # that were taken for flags
            boats[thing | sails] = number
        add_bodies(regions, boats, [RegionKind.FLOATING] * len(self.solids.floating))
        regions[self.outline_of(RegionKind.LAMPS, regions)] = RegionKind.LAMPS
        if (hair := self.outline_of(RegionKind.HAIR, regions)).any() and is_loose(hair, self.people.faces):
            regions[hair] = RegionKind.HAIR
        regions[self.outline_of(RegionKind.FLAKES, regions)] = RegionKind.FLAKES
        return regions

    def outline_of(self, kind: RegionKind, regions: np.ndarray, *, is_named: bool = False) -> np.ndarray:
        """The hair, lamps, fireworks, aurora, lava or flakes among other regions. If a user names them, a suspicion is enough."""
        name, min_area = _DETAILS[kind]
        rough = self._rough(name, min_area, is_named=is_named)
        if kind == RegionKind.LAMPS:
            stars = self._rough("stars", _MIN_STARS_AREA, is_named=is_named) & (regions == RegionKind.SKY)
            return stars | self._lamps(rough, regions, is_named=is_named)
        if not rough.any():
            return rough
        if kind == RegionKind.HAIR:
            being = head.probability_of(self._recognized.probabilities, "being")
            return connected_to(rough, hair_in(self.photo, self._detail_of_patches("hair"), self._detail_of_patches("face"), being))
        if kind == RegionKind.AURORA:
            return connected_to(rough, np.isin(self._fluids, SKIES))
        if kind == RegionKind.FLAKES:
            return flakes_in(self.photo, (self.detail(name) > SUSPECTED) & ~self.protected)  # most are far smaller than a patch
        return blaze_in(self.photo, rough) if kind == RegionKind.LAVA else fireworks_in(self.photo, rough)

    def _lamps(self, sure: np.ndarray, regions: np.ndarray, *, is_named: bool) -> np.ndarray:
        """What shines at and among the lights that the head is sure of. If a user names them, any glint counts, even by day."""
        if is_named:
            rough = sure | (self.probability("plant", "cloth", *head.LEVEL_CLASSES) < LIKELY)
        elif sure.any() and not is_daylight(self.photo, sure):
            rough = self.detail("lights") > _AMONG_LAMPS
        else:
            return np.zeros(self.size, bool)
        return lamps_in(self.photo, rough & np.isin(regions, (RegionKind.STILL, RegionKind.SKY, RegionKind.LAMPS)) & ~self._beings)

    def _rough(self, name: str, min_area: float, *, is_named: bool) -> np.ndarray:
        """Where the head sees a detail; nowhere, unless it is certain of some share of the photo."""
        if is_named:
            return self.detail(name) > SUSPECTED
        is_certain = (self._detail_of_patches(name) > CERTAIN).mean() > min_area
        return self.detail(name) > LIKELY if is_certain else np.zeros(self.size, bool)

    @cached_property
    def people(self) -> People:
        """Their faces, with ears and necks, and their bodies."""
        return People(self.detail("face") > LIKELY, self.probability("being") * (1 - self.detail("hair")) > LIKELY)

    @cached_property
    def kind_of_sky(self) -> RegionKind:
        """Whether the sky is an aurora, is painted in strokes, or drifts."""
        if self._rough(*_DETAILS[RegionKind.AURORA], is_named=False).any():
            return RegionKind.AURORA
        sky = head.probability_of(self._recognized.probabilities, "sky")
        is_painted = np.average(self._detail_of_patches("brushwork"), weights=sky**2 + 1e-9) > LIKELY
        return RegionKind.BRUSHWORK if is_painted else RegionKind.SKY

    @cached_property
    def _fluids(self) -> np.ndarray:
        return refined(self._recognized.probabilities, self.photo, self.kind_of_sky)

    @property
    def sky(self) -> np.ndarray:
        """The sky, with its sun and the clouds that the head takes for smoke."""
        return self.probability("sky", "smoke") > LIKELY

    @cached_property
    def solids(self) -> Solids:
        """Looks for whole things."""
        return Solids(self.photo, self.probability, self._fluids, self.outliner, self.finder)

    @cached_property
    def subjects(self) -> list[np.ndarray]:
        """People, animals and things that can be cut out whole; none without SAM. What touches is one subject."""
        outlines = self._outlines(["being", "thing"], _MIN_SUBJECT_AREA)
        together = components(union(outlines, self.size), round(_MIN_SUBJECT_AREA * self._area))
        subjects = [part.in_frame(self.size) for part in together]
        subjects = [subject for subject in subjects if not self._cuts_protected(subject)]
        is_being = self.probability("being") > LIKELY
        num_cut_out = (union(subjects, self.size) & is_being).sum()
        misses_the_people = self.is_portrait and num_cut_out < is_being.sum() / 2
        return [] if misses_the_people else subjects

    @cached_property
    def main_subject(self) -> np.ndarray | None:
        """The largest person, animal or thing, whether or not it can be cut out."""
        probability = self.probability("being", "thing")
        parts = components(probability > LIKELY, round(_MIN_SUBJECT_AREA * self._area))
        if not parts:
            return None
        rough = max(parts, key=lambda part: part.num_pixels).in_frame(self.size)
        outline = connected_to(rough, union(self.subjects, self.size))
        if not outline.any() and self.outliner.is_available:
            suspected = connected_to(rough, (probability > SUSPECTED) & grown(rough, 2 * self._patch_pixels))
            outline = self.outliner.whole_in(Component.of(suspected).box)
        return outline if outline[rough].mean() > LIKELY else rough

    @cached_property
    def disparity(self) -> np.ndarray:
        """The estimated depth, float32 [H,W], from 0 for far to 1 for near. All of a drawing or a flat wall is 0."""
        if flat_share(self.photo) > _DRAWING_SHARE:
            return np.zeros(self.size, np.float32)
        return sharpened(self._recognized.disparity, self.photo, self.subjects)

    @cached_property
    def vessels(self) -> np.ndarray:
        """Cups, bowls and pots, with their saucers."""
        probability = 1 - resize_mask(self._recognized.vessel[..., head.VESSEL_PARTS.index("other")], self.size)
        return without_small(_found(probability), _MIN_SUBJECT_AREA * self._area)

    @cached_property
    def openings(self) -> np.ndarray:
        """What is seen of the vessels through their rims. A rim is convex, even if the head does not know the food in it."""
        is_opening = resize_mask(self._recognized.vessel[..., head.VESSEL_PARTS.index("opening")], self.size) > LIKELY
        parts = components(is_opening & self.vessels, round(_MIN_OPENING_PATCHES * self._patch_pixels**2))
        return union((convex_hull(part.in_frame(self.size)) for part in parts), self.size)

    @cached_property
    def street_labels(self) -> StreetLabels:
        """The labels that the photo has if it shows a street. This also needs ResNet-18."""
        return StreetLabeler().still(self.photo)

    @property
    def share_of_beings(self) -> float:
        """The share of the photo that people and animals take; 0 if it has not been looked at."""
        return 0.0 if self._recognition is None else float((self.probability("being") > LIKELY).mean())

    @property
    def is_portrait(self) -> bool:
        """Whether people or animals are large in the photo; false if it has not been looked at."""
        return self._recognition is not None and bool(self.probability("being").mean() > _PORTRAIT_AREA)

    def interest(self, regions: np.ndarray) -> np.ndarray:
        """What a crop should keep, [H,W]: people, things, and what moves in front of the sky. It starts no network."""
        interest = _MOTION_INTEREST * ~np.isin(regions, (RegionKind.STILL, *SKIES)) + _ACCENT_INTEREST * np.isin(
            regions, EYE_CATCHING
        )
        if self._recognition is not None:
            interest += self.probability("being") + _THING_INTEREST * self.probability("thing")
        return interest

    @cached_property
    def finder(self) -> Finder:
        """Looks for things by name."""
        return Finder(self.photo, lambda: self._recognized)

    @cached_property
    def loose_things(self) -> LooseThings:
        """Looks for what would swing."""
        return LooseThings(self.photo, self._recognized, self.outliner, self.finder)

    def _outlines(self, names: Sequence[str], min_area: float) -> list[np.ndarray]:
        """The exact outlines of the largest areas of these classes, as far as SAM is there and agrees with the head."""
        parts = components(_found(self.probability(*names)), round(min_area * self._area))
        parts = [part for part in parts if part.num_pixels < _MAX_SUBJECT_AREA * self._area]
        parts.sort(key=lambda part: -part.num_pixels)
        if not parts or not self.outliner.is_available:
            return []
        suspected = self.probability(*names) > SUSPECTED
        roughs = (part.in_frame(self.size) for part in parts[:_MAX_OUTLINES])
        outlines = (self.outliner.around(rough, connected_to(rough, suspected)) for rough in roughs)
        return [outline for outline in outlines if outline is not None]

    def _cuts_protected(self, subject: np.ndarray) -> bool:
        """Whether a part of a person or a word would stay behind."""
        distance = distance_to(subject) / self._patch_pixels
        ring = (distance > _RING_PATCHES[0]) & (distance < _RING_PATCHES[1])
        is_left = self.probability("being", "lettering")[ring] > LIKELY
        return not ring.any() or bool(is_left.mean() > _MAX_CUT_SHARE)

    def _unpin(self, regions: np.ndarray) -> None:
        """Let what grows among swaying leaves sway too."""
        things = self.loose_things.among_leaves(regions)
        for mask, _ in things:
            island = resize_regions(grown(mask, 1).view(np.uint8), self.size) > 0
            is_seam = grown(np.isin(regions, BODIES), seam_pixels(self.size))
            regions[island & ~is_seam & (self.probability("being", "lettering") < CERTAIN)] = RegionKind.FOLIAGE
        self.loose_things.draw([thing for thing in things if thing.kind in BODIES], regions)

    def _patterns(self, regions: np.ndarray) -> np.ndarray:
        """Plants that are printed on a solid thing: most of them lies on a vessel, or is enclosed by the thing."""
        is_solid = self.vessels | (self.probability("thing") > LIKELY)
        is_plant = np.isin(regions, (RegionKind.PLANT, RegionKind.FOLIAGE))
        return share_by_component(is_plant, self.vessels | enclosed_by(is_solid)) > LIKELY

    def _cloths(self) -> list[np.ndarray]:
        """Flags. One that a person wears or stands before stays still."""
        near_people = grown(self.probability("being") > LIKELY, self._patch_pixels)
        return [cloth for cloth in self._outlines(["cloth"], _MIN_CLOTH_AREA) if not (cloth & near_people).any()]

    def _foliage(self, is_solid: np.ndarray) -> np.ndarray:
        """Leaves and grass among the solids, with the blur around them; without poles, and at a distance from people."""
        plant = self.probability("plant")
        near = self._around(self._recognized.near)
        is_near = (near > LIKELY) & (plant > SUSPECTED)
        foliage = is_solid & (is_near | (plant > _FOLIAGE_SHARE * self.probability(*_SOLIDS)))
        is_sure = plant > np.where(near > CERTAIN, LIKELY, CERTAIN)
        is_plain = contrast(self.photo) < _BLUR_LEVELS
        foliage = without_small(connected_to(is_sure & ~is_plain, foliage), _MIN_FOLIAGE_AREA * self._area)
        if not foliage.any():
            return foliage

        # Add the blur around it, and specks, which would pin the leaves beside them.
        is_blur = grown(is_plain, -self._patch_pixels / 3)
        is_blur &= is_solid & grown(foliage, _BLUR_REACH_EXTENTS * self._extent)
        foliage = connected_to(foliage, foliage | is_blur)
        is_speck = is_solid & ~without_small(is_solid & ~foliage, _MIN_FOLIAGE_AREA * self._area)
        plant_around = self._around(head.probability_of(self._recognized.probabilities, "plant"))
        foliage |= is_speck & (plant_around > SUSPECTED)

        # Take out what is rigid. The head suspects smooth petals of that too.
        rigid_around = self._around(head.probability_of(self._recognized.probabilities, *_RIGID))
        is_petal = (near > LIKELY) & (plant_around > rigid_around)
        is_rigid = ((self.probability(*_RIGID) > SUSPECTED) & ~is_petal) | self.poles
        return foliage & ~grown(is_rigid, self._patch_pixels / 3)

    def _around(self, patches: np.ndarray) -> np.ndarray:
        """The mean of a map over the patches around each pixel."""
        return resize_mask(blurred(patches, 1), self.size)

    @cached_property
    def poles(self) -> np.ndarray:
        """Long straight edges, as thin lines; but not those of near plants, which are stems."""
        near = self._around(self._recognized.near)
        lines = np.zeros(self.size, np.uint8)
        for start, end in straight_edges(self.photo, _POLE_EXTENTS * self._extent):
            if sampled(near, np.linspace(start, end, dtype=np.float32)[None]).mean() > LIKELY:
                continue
            beyond = _POLE_OVERSHOOT * (end - start)
            cv2.line(lines, np.rint(start - beyond).astype(int).tolist(), np.rint(end + beyond).astype(int).tolist(), 1)
        return lines.view(bool)

    @cached_property
    def lines(self) -> list[Line]:
        """What must stay straight when the camera moves."""
        return find_lines(self.photo, self.probability(*head.LEVEL_CLASSES) > CERTAIN)

    def _flames(self) -> np.ndarray:
        """All flames. That of a candle is smaller than a patch, so the head only suspects it, and its shape must confirm it."""
        probability = self.probability("fire")
        flames = np.zeros(self.size, bool)
        for part in components(probability > SUSPECTED):
            rough = part.in_frame(self.size)
            if probability[rough].max() > CERTAIN and part.num_pixels > _BLAZE_AREA * self._area:
                flames |= blaze_in(self.photo, rough & (probability > LIKELY))
            elif (flame := small_flame_in(self.photo, rough)).any():
                flames |= flame & (probability[rough].max() > CERTAIN or is_like_a_candle(self.photo, flame))
        return flames

    def _bolts(self) -> np.ndarray:
        """Where the head sees lightning, the lines that are brighter than both their sides."""
        found = self.probability("lightning") > LIKELY
        if found.mean() < _MIN_LIGHTNING_AREA:
            return np.zeros(self.size, bool)
        return bolts_in(self.photo, found)


def _found(probability: np.ndarray) -> np.ndarray:
    """The areas in which something is likely, and certain somewhere."""
    return connected_to(probability > CERTAIN, probability > LIKELY)


def find_regions(photo: np.ndarray) -> np.ndarray:
    """The `RegionKind` of each pixel of a photo, uint8 [H,W,3] -> uint8 [H,W].

    Raises:
        OfflineError: DINOv2 is not in the cache and cannot be downloaded.
    """
    return PhotoContents(photo).regions
