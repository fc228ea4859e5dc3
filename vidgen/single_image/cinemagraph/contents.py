"""What is in a photo: what can move, what must never bend, and what stands before the rest.

Whatever is not recognized as fluid, flame, foliage or cloth is rigid. People and animals overrule all four; lettering
overrules all but a flag, which it is printed on.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property

import cv2
import numpy as np

from vidgen.imaging.areas import connected_to
from vidgen.imaging.masks import components, distance_to, grown, union, without_small
from vidgen.networks.owl_vit import Candidates
from vidgen.single_image.cinemagraph import head
from vidgen.single_image.cinemagraph.detection import refined
from vidgen.single_image.cinemagraph.grids import extent
from vidgen.single_image.cinemagraph.lights import blaze_in, bolts_in, is_like_a_candle, small_flame_in
from vidgen.single_image.cinemagraph.outlining import Outliner
from vidgen.single_image.cinemagraph.regions import EYE_CATCHING, RegionKind
from vidgen.single_image.cinemagraph.rigid import contrast, straight_edges
from vidgen.single_image.images import resize_mask
from vidgen.weights import hub

_LIKELY, _CERTAIN = 0.5, 0.8
_SUSPECTED = 0.25
"""Probabilities. A suspicion is enough to protect something."""

_SOLIDS = ("still", "ground", "being", "thing", "lettering", "cloth", "plant")
_FOLIAGE_SHARE = 0.65
"""Of the probability of all solids, from which a solid is foliage."""
_MIN_FOLIAGE_AREA = 0.004
_BLUR_LEVELS, _BLUR_REACH_EXTENTS = 14, 0.08
"""A background with less contrast yields to foliage, so far."""
_POLE_EXTENTS = 0.1
"""No leaf has a straight edge of this length."""
_POLE_OVERSHOOT = 0.3
"""Of that edge, by which a pole is taken to go on at both ends, where leaves hide it."""
_UPRIGHT_SLOPE = 0.1
"""Pixels across for each one down; a flatter edge may be a line on the ground."""

_BLAZE_AREA = 0.02
"""Share of the photo from which a fire also has dim, red tongues."""
_MIN_LIGHTNING_AREA = 0.01

_MIN_CLOTH_AREA = 0.002
_MIN_SUBJECT_AREA, _MAX_SUBJECT_AREA = 0.01, 0.8
"""Shares of the photo. What fills it has no background to move against."""
_PORTRAIT_AREA = 0.07
"""Share of the photo that people or animals take in a portrait."""
_MAX_OUTLINES = 4
_RING_PATCHES = (1, 1.5)
"""So far around an outline, the head should no longer see what is inside it."""
_MAX_CUT_SHARE = 0.08
"""Of that ring, which may show people or lettering; so much is the head's own imprecision."""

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
        self._probabilities: np.ndarray | None = None

    @property
    def _recognized(self) -> np.ndarray:
        if self._probabilities is None:
            self._probabilities = head.recognize(self.photo)
        return self._probabilities

    def probability(self, *names: str) -> np.ndarray:
        """That a pixel shows any of these classes of the head, float32 [H,W]."""
        return resize_mask(head.probability_of(self._recognized, *names), self.size)

    def _found(self, *names: str) -> np.ndarray:
        """The areas that likely show these classes, and certainly do somewhere."""
        probability = self.probability(*names)
        return connected_to(probability > _CERTAIN, probability > _LIKELY)

    @cached_property
    def protected(self) -> np.ndarray:
        """Lettering, people and animals; the larger ones with all that SAM counts to them, such as a gown that looks like smoke."""
        is_being = self.probability("being") > _LIKELY
        outlines = self._outlines(["being"], _MIN_SUBJECT_AREA)
        return is_being | (self.probability("lettering") > _SUSPECTED) | union(outlines, self.size)

    @cached_property
    def regions(self) -> np.ndarray:
        """The `RegionKind` of each pixel, uint8 [H,W]."""
        if (self.photo == self.photo[0, 0]).all():  # the head would take it for sky
            return np.zeros(self.size, np.uint8)
        regions = refined(self._recognized, self.photo)
        if (bolts := self._bolts()).any():
            regions[np.isin(regions, (RegionKind.SKY, RegionKind.SMOKE))] = RegionKind.STILL  # bolts do not drift
            regions[bolts] = RegionKind.LIGHT
        regions[self._foliage(is_solid=regions == RegionKind.STILL)] = RegionKind.FOLIAGE
        regions[self._flames()] = RegionKind.FIRE
        if regions.any():
            regions[self.protected] = RegionKind.STILL
        for cloth in self._cloths():
            regions[cloth] = RegionKind.CLOTH
        return regions

    @cached_property
    def is_level(self) -> np.ndarray:
        """Ground and water, without the rows that a pole crosses: it would be kinked where the ground begins."""
        is_level = self.probability("ground", "lake", "sea", "river") > _SUSPECTED
        on_subjects = grown(union(self.subjects, self.size), self._patch_pixels)
        last_pixel = np.subtract(self.size[::-1], 1)
        for edge in straight_edges(self.photo, _POLE_EXTENTS * self._extent):
            columns, rows = edge.astype(int).clip(0, last_pixel).T
            if np.ptp(columns) < _UPRIGHT_SLOPE * np.ptp(rows) and not on_subjects[rows, columns].all():
                is_level[rows.min() : rows.max()] = False
        return is_level

    @cached_property
    def subjects(self) -> list[np.ndarray]:
        """People, animals and things that can be cut out whole; none without SAM. What touches is one subject."""
        outlines = self._outlines(["being", "thing"], _MIN_SUBJECT_AREA)
        together = components(union(outlines, self.size), round(_MIN_SUBJECT_AREA * self._area))
        subjects = [part.in_frame(self.size) for part in together]
        subjects = [subject for subject in subjects if not self._cuts_protected(subject)]
        is_being = self.probability("being") > _LIKELY
        num_cut_out = (union(subjects, self.size) & is_being).sum()
        misses_the_people = self.is_portrait and num_cut_out < is_being.sum() / 2
        return [] if misses_the_people else subjects

    @property
    def is_portrait(self) -> bool:
        """Whether people or animals are large in the photo; false if it has not been looked at."""
        return self._probabilities is not None and head.probability_of(self._probabilities, "being").mean() > _PORTRAIT_AREA

    def interest(self, regions: np.ndarray) -> np.ndarray:
        """What a crop should keep, [H,W]: people, things, and what moves in front of the sky. It starts no network."""
        interest = _MOTION_INTEREST * (regions > RegionKind.SKY) + _ACCENT_INTEREST * np.isin(regions, EYE_CATCHING)
        if self._probabilities is not None:
            interest += self.probability("being") + _THING_INTEREST * self.probability("thing")
        return interest

    @cached_property
    def candidates(self) -> Candidates:
        """The boxes among which OWL-ViT looks for a word."""
        return hub.load(hub.OWL_VIT).propose(self.photo)

    def _outlines(self, names: Sequence[str], min_area: float) -> list[np.ndarray]:
        """The exact outlines of the largest areas of these classes, as far as SAM is there and agrees with the head."""
        parts = components(self._found(*names), round(min_area * self._area))
        parts = [part for part in parts if part.num_pixels < _MAX_SUBJECT_AREA * self._area]
        parts.sort(key=lambda part: -part.num_pixels)
        if not parts or not self._has_sam:
            return []
        suspected = self.probability(*names) > _SUSPECTED
        roughs = (part.in_frame(self.size) for part in parts[:_MAX_OUTLINES])
        outlines = (self.outliner.around(rough, connected_to(rough, suspected)) for rough in roughs)
        return [outline for outline in outlines if outline is not None]

    @cached_property
    def _has_sam(self) -> bool:
        return hub.find(hub.SAM, otherwise="flags stay still, and subjects move with their background") is not None

    def _cuts_protected(self, subject: np.ndarray) -> bool:
        """Whether a part of a person or a word would stay behind."""
        distance = distance_to(subject) / self._patch_pixels
        ring = (distance > _RING_PATCHES[0]) & (distance < _RING_PATCHES[1])
        is_left = self.probability("being", "lettering")[ring] > _LIKELY
        return not ring.any() or bool(is_left.mean() > _MAX_CUT_SHARE)

    def _cloths(self) -> list[np.ndarray]:
        """Flags. One that a person wears or stands before stays still."""
        near_people = grown(self.probability("being") > _LIKELY, self._patch_pixels)
        return [cloth for cloth in self._outlines(["cloth"], _MIN_CLOTH_AREA) if not (cloth & near_people).any()]

    def _foliage(self, is_solid: np.ndarray) -> np.ndarray:
        """Leaves and grass among the solids, with the blur around them; without poles, and at a distance from people."""
        plant = self.probability("plant")
        foliage = is_solid & (plant > _FOLIAGE_SHARE * self.probability(*_SOLIDS))
        is_plain = contrast(self.photo) < _BLUR_LEVELS
        foliage = without_small(connected_to((plant > _CERTAIN) & ~is_plain, foliage), _MIN_FOLIAGE_AREA * self._area)
        if not foliage.any():
            return foliage
        is_blur = grown(is_plain, -self._patch_pixels / 3)
        is_blur &= is_solid & grown(foliage, _BLUR_REACH_EXTENTS * self._extent)
        rigid = (self.probability("being", "lettering", "thing") > _SUSPECTED).view(np.uint8)
        for start, end in straight_edges(self.photo, _POLE_EXTENTS * self._extent):
            beyond = _POLE_OVERSHOOT * (end - start)
            cv2.line(rigid, np.rint(start - beyond).astype(int).tolist(), np.rint(end + beyond).astype(int).tolist(), 1)
        return connected_to(foliage, foliage | is_blur) & ~grown(rigid.view(bool), self._patch_pixels / 3)

    def _flames(self) -> np.ndarray:
        """All flames. That of a candle is smaller than a patch, so the head only suspects it, and its shape must confirm it."""
        probability = self.probability("fire")
        flames = np.zeros(self.size, bool)
        for part in components(probability > _SUSPECTED):
            rough = part.in_frame(self.size)
            if probability[rough].max() > _CERTAIN and part.num_pixels > _BLAZE_AREA * self._area:
                flames |= blaze_in(self.photo, rough & (probability > _LIKELY))
            elif (flame := small_flame_in(self.photo, rough)).any():
                flames |= flame & (probability[rough].max() > _CERTAIN or is_like_a_candle(self.photo, flame))
        return flames

    def _bolts(self) -> np.ndarray:
        """Where the head sees lightning, the lines that are brighter than both their sides."""
        found = self.probability("lightning") > _LIKELY
        if found.mean() < _MIN_LIGHTNING_AREA:
            return np.zeros(self.size, bool)
        return bolts_in(self.photo, found)


def find_regions(photo: np.ndarray) -> np.ndarray:
    """The `RegionKind` of each pixel of a photo, uint8 [H,W,3] -> uint8 [H,W].

    Raises:
        OfflineError: DINOv2 is not in the cache and cannot be downloaded.
    """
    return PhotoContents(photo).regions
