"""The photos and objects that streets are made of.

It is the memory bank of Qi et al., "Semi-parametric Image Synthesis", CVPR 2018. Every photo also counts as its mirror image: photo
2n is the stored photo n, and 2n + 1 its mirror image. Objects are numbered in the same way.
"""

import functools
from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import blurred, nearest_filled
from vidgen.media.label_names import nearest_classes, standard_name
from vidgen.media.label_roles import NO_CLASS, OBJECTS, Role, is_kind_of, roles_of
from vidgen.streets.library.catalog import Catalog
from vidgen.streets.library.index import LAYOUT_CELLS, LAYOUT_EXTENT, NO_PHOTO, ObjectIndex, PhotoIndex
from vidgen.streets.library.library_file import LibraryFile, Photo
from vidgen.streets.planning.world.legend import Legend

_MIN_LABELED_SHARE = 2 / 3
_MIN_SHOWN_SHARE = 0.01
_OUTLINE_BLUR_PX = 0.7
_DECODED_PHOTOS = 8
_DECODED_OBJECTS = 256
"""How many are kept in memory."""


@dataclass(frozen=True)
class _Shelf:
    """One file of a library.

    Attributes:
        relabeling: the library's class for each of the file's, uint8 [256].
        objects: the numbers of its objects that the library has a class for.
    """

    file: LibraryFile
    relabeling: np.ndarray
    objects: np.ndarray


class Library:
    """The result of `library_file.pack`, ready for retrieval.

    Args:
        fallback: a library, of any classes, for what this one lacks or shows badly.
        is_trusted: always use its own houses and objects, since they are sharp and well labeled, as in a data set.

    Attributes:
        photos, objects: their indices, with those of the fallback last.
        is_fallback_photo, is_fallback_object: bool [N] and [M].
        roles: see `roles_of`.
        catalog: the pictures for its walls.
        candidates: the objects of each class that has any.
        substitutes: what each class is drawn as, uint8 [256]: a related one, if no photo shows it.

    Raises:
        CheckpointError: the content is damaged, or of a later format.
    """

    def __init__(
        self,
        content: bytes,
        class_names: Sequence[str],
        where: str,
        fallback: Library | None = None,
        *,
        is_trusted: bool = False,
    ) -> None:
        self.content = content
        self.class_names = tuple(class_names)
        self.where = where
        self.is_trusted = is_trusted
        self.roles = roles_of(class_names)
        self.legend = Legend(class_names)
        self.file = LibraryFile(content, len(class_names), where)
        self.catalog = Catalog(self.file, class_names)
        self._shelves = [_Shelf(self.file, np.arange(256, dtype=np.uint8), np.arange(len(self.file.objects)))]
        photos, objects = self.file.photos, self.file.objects
        if fallback is not None:
            photos, objects = self._with_fallback(fallback)
        self.photos = photos.interleaved(photos.mirrored())
        self.objects = _in_photos(objects, 0).interleaved(_in_photos(objects.mirrored(), 1))
        self.is_fallback_photo = np.arange(len(self.photos)) >= 2 * len(self.file.photos)
        self.is_fallback_object = np.arange(len(self.objects)) >= 2 * len(self.file.objects)
        self.candidates = {label: np.flatnonzero(self.objects.labels == label) for label in np.unique(objects.labels).tolist()}
        self.substitutes = self._substitutes()
        self._layouts_by_cell = np.ascontiguousarray(self.photos.layouts.transpose(1, 2, 0))
        self._decoded_photo = functools.lru_cache(_DECODED_PHOTOS)(self._decode_photo)
        self.cutout = functools.lru_cache(_DECODED_OBJECTS)(self._decode_cutout)

    def __len__(self) -> int:
        return len(self.photos)

    def backed_by(self, fallback: Library, *, is_trusted: bool = False) -> Library:
        """The same with a fallback, unless that is a copy of it."""
        if fallback.content == self.content:
            return self
        return Library(self.content, self.class_names, self.where, fallback, is_trusted=is_trusted)

    def is_kind_of(self, *kinds: str) -> np.ndarray:
        """Whether each class is one of these, or a special case of one: bool [256]."""
        return is_kind_of(self.class_names, *kinds)

    def photo(self, number: int) -> tuple[np.ndarray, np.ndarray]:
        """An image uint8 [H,W,3] and its labels."""
        photo = self._decoded_photo(number // 2)
        return (cv2.flip(photo.image, 1), cv2.flip(photo.labels, 1)) if number % 2 else (photo.image, photo.labels)

    def agreement(self, offsets: np.ndarray, labels: np.ndarray) -> np.ndarray:
        """The share of points at which each photo has the given classes, [...,N].

        Args:
            offsets: from the vanishing point, in frame widths, [...,P,2].
            labels: uint8 [P].
        """
        cells = _layout_cells(offsets)
        agrees = self._layouts_by_cell[cells[..., 1], cells[..., 0]] == labels[:, None]
        return agrees.sum(axis=-2, dtype=np.uint16) / max(1, len(labels))

    @functools.cached_property
    def shares(self) -> np.ndarray:
        """The share of each photo that each class covers, [N,256]."""
        counts = np.stack([np.bincount(layout.ravel(), minlength=256) for layout in self.photos.layouts])
        counts[:, NO_CLASS] = 0
        return counts / counts.sum(axis=1, keepdims=True).clip(min=1)

    @functools.cached_property
    def own_shares(self) -> np.ndarray:
        """The largest share of each class in one of its own photos, [256]."""
        return self.shares[~self.is_fallback_photo].max(axis=0)

    @property
    def shows_well(self) -> np.ndarray:
        """Whether its own photos have more than a scrap of each class, bool [256]."""
        return self.own_shares >= _MIN_SHOWN_SHARE

    @property
    def is_labeled(self) -> np.ndarray:
        """Whether most of each photo has a class, bool [N]."""
        return self.shares[:, self.roles != Role.VOID].sum(axis=1) >= _MIN_LABELED_SHARE

    def _with_fallback(self, fallback: Library) -> tuple[PhotoIndex, ObjectIndex]:
        relabeling = _relabeling(fallback.class_names, self.class_names)
        theirs = fallback.file
        unwanted = [NO_CLASS, *(np.unique(self.file.objects.labels) if self.is_trusted else ())]
        usable = np.flatnonzero(~np.isin(relabeling[theirs.objects.labels], unwanted))
        self._shelves.append(_Shelf(theirs, relabeling, usable))
        objects = theirs.objects.rows(usable)
        objects = replace(
            objects,
            labels=relabeling[objects.labels],
            photos=np.where(objects.photos == NO_PHOTO, NO_PHOTO, objects.photos + len(self.file.photos)),
            identities=objects.identities + self.file.objects.identities.max(initial=0) + 1,
        )
        photos = _relabeled(theirs.photos, relabeling, len(self.class_names))
        return PhotoIndex.joined([self.file.photos, photos]), ObjectIndex.joined([self.file.objects, objects])

    def _substitutes(self) -> np.ndarray:
        num_classes = len(self.class_names)
        is_surface = np.isfinite(self.photos.colors).any(axis=(0, 2)) & ~np.isin(self.roles[:num_classes], OBJECTS)
        shown = [*self.candidates, *np.flatnonzero(is_surface).tolist()]
        substitutes = np.arange(256, dtype=np.uint8)
        for label, relative in nearest_classes(self.class_names, [self.class_names[label] for label in shown]).items():
            if self.roles[label] == self.roles[shown[relative]]:
                substitutes[label] = shown[relative]
        is_missing_hood = (self.roles == Role.HOOD) & ~np.isin(np.arange(256), shown)
        substitutes[is_missing_hood] = NO_CLASS  # the street goes on behind it
        needs_no_photo = self.is_kind_of("lane marking", "car", "person")
        substitutes[needs_no_photo] = np.flatnonzero(needs_no_photo)
        return substitutes

    def _shelf_of(self, stored: int) -> tuple[_Shelf, int]:
        num_own = len(self.file.photos)
        return (self._shelves[0], stored) if stored < num_own else (self._shelves[1], stored - num_own)

    def _decode_photo(self, stored: int) -> Photo:
        shelf, number = self._shelf_of(stored)
        photo = shelf.file.photo(number)
        return replace(photo, labels=shelf.relabeling[photo.labels.astype(np.uint8)])

    def _decode_cutout(self, number: int) -> np.ndarray:
        """An object as uint8 [h,w,4], whose colors go on beyond its outline."""
        if number % 2:
            return cv2.flip(self.cutout(number - 1), 1)
        if self.objects.photos[number] != NO_PHOTO:
            return self._cut_from_photo(number)
        stored, num_own = number // 2, len(self.file.objects)
        shelf, row = (self._shelves[0], stored) if stored < num_own else (self._shelves[1], stored - num_own)
        return shelf.file.cutout(int(shelf.objects[row]))

    def _cut_from_photo(self, number: int) -> np.ndarray:
        photo = self._decoded_photo(int(self.objects.photos[number]) // 2)
        height, width = photo.labels.shape
        corners_px = np.rint(self.objects.boxes[number].reshape(2, 2) * width).astype(int)
        left, top = corners_px[0].clip(0, [width - 1, height - 1])
        right, bottom = corners_px[1].clip([left + 1, top + 1], None)
        window = np.s_[top:bottom, left:right]
        mask = photo.labels[window] == self.objects.labels[number]
        if photo.instances is not None:
            mask &= photo.instances[window] == self.objects.instances[number]
        inside = cv2.erode(mask.view(np.uint8), np.ones((3, 3), np.uint8)).view(bool)  # its rim has the background's color
        colors = nearest_filled(photo.image[window], inside if inside.any() else mask)
        return np.dstack([colors, cv2.convertScaleAbs(blurred(mask, _OUTLINE_BLUR_PX), alpha=255)])


def _layout_cells(offsets: np.ndarray) -> np.ndarray:
    return ((offsets / LAYOUT_EXTENT + 0.5) * LAYOUT_CELLS).clip(0, LAYOUT_CELLS - 1).astype(int)


def _in_photos(objects: ObjectIndex, parity: int) -> ObjectIndex:
    """With the numbers that their photos have once mirror images count too."""
    return replace(objects, photos=np.where(objects.photos == NO_PHOTO, NO_PHOTO, 2 * objects.photos + parity))


def _relabeling(theirs: Sequence[str], ours: Sequence[str]) -> np.ndarray:
    """Our class for each of theirs, uint8 [256]: the one that means the same, since a sign is no stand-in for a traffic light."""
    by_meaning = {standard_name(name): label for label, name in reversed(list(enumerate(ours)))}
    relabeling = np.full(256, NO_CLASS, np.uint8)
    relabeling[: len(theirs)] = [by_meaning.get(standard_name(name), NO_CLASS) for name in theirs]
    return relabeling


def _relabeled(photos: PhotoIndex, relabeling: np.ndarray, num_classes: int) -> PhotoIndex:
    theirs = np.flatnonzero(relabeling != NO_CLASS)
    colors = np.full((len(photos), num_classes, 3), np.nan, np.float32)
    colors[:, relabeling[theirs]] = photos.colors[:, theirs]
    clutter = np.zeros((len(photos), num_classes), np.float32)
    clutter[:, relabeling[theirs]] = photos.clutter[:, theirs]
    return replace(photos, layouts=relabeling[photos.layouts], colors=colors, clutter=clutter)
