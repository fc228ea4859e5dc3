"""Tells the photos of a data set from its maps: masks, label maps, depth maps and other images that annotate a photo.

The annotation files decide. A word such as gt or normal in a name is only a hint, since cars and classes have such names too: the
pixels or the layout have to agree. A map that looks like a photo is always doubtful.
"""

import functools
import itertools
import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.photo_sets import formats
from vidgen.media.photo_sets.files import DataSet, Name, is_image
from vidgen.media.photo_sets.looks import Look, look_of
from vidgen.system import progress

Role = Literal["photo", "map"]

_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_PHOTO_WORDS = re.compile(r"(jpeg|left|right)?(image|img|photo|picture|frame)s?|rgb")
_MAP_WORDS = re.compile(
    r"(depth|disparity|label|mask|seg|segmentation|semseg|semantic|instance|normal|color|tri|heat)maps?|anns?"
    r"|(train|val|test)?annot(ation)?s?"
    r"|depths?|disp|disparity|disparities|masks?|labels?|labelids|segs?|segmentations?|semseg|semantics?|inst|instances?|panoptic"
    r"|gt|gtfine|gtcoarse|groundtruth|truth|mattes?|occlusions?|normals|lidar|velodyne|conditioning"
)
_LOSSLESS_MAP_WORDS = re.compile(r"normal|flow|alpha|edges?|albedo")
"""These may as well name a class of photos, so they do not count for JPEG files."""
_TRUTH_WORDS = re.compile(r"gt|groundtruth|truth")
"""In data sets for restoration, the ground truth is a photo."""
_SPLIT_WORDS = re.compile(r"train(ing)?|val(id|idation)?|test(ing)?")
_KEYS_OF_PHOTOS = (("images", "file_name"), ("annotation", "filename"), ("image", "name"))
"""Where COCO, Pascal VOC and CVAT name a photo."""
_MAX_PARTNERS = 16
"""Sequences repeat their file names, so a name may have thousands of partners."""


@dataclass
class Roles:
    """The photos and the maps of a data set, and those of them for which the evidence was weak."""

    photos: list[Name] = field(default_factory=list)
    maps: list[Name] = field(default_factory=list)
    doubtful: set[Name] = field(default_factory=set)


def find_roles(data_set: DataSet) -> Roles:
    """Decide for each image whether it is a photo. A damaged one counts as a photo, and fails when its turn comes."""
    evidence, roles = _Evidence(data_set), Roles()
    for name in progress.follow(data_set.images, "finding the photos", len(data_set.images)):
        role, is_certain = evidence.role_of(name)
        (roles.maps if role == "map" else roles.photos).append(name)
        if not is_certain:
            roles.doubtful.add(name)
    return roles


def role_by_name(name: Name) -> Role | None:
    """Return what the innermost part of a path says that says anything, as depth/ does in images/depth/0.png."""
    parts = (name.stem, *reversed(name.parent.parts))
    said = [_role_of_words(part, is_lossless=not _is_jpeg(name)) for part in parts]
    if said[0] == "photo" and "map" in said[1:]:  # a map is often named after its photo, as in masks/img_1.png
        said[0] = None
    return next(filter(None, said), None)


class _Evidence:
    """What the files of a data set say about its images."""

    def __init__(self, data_set: DataSet) -> None:
        self._stated: dict[Name, Role] = {}
        self._listed: set[Name] = set()
        for name in data_set.names:
            if name.suffix.lower() in formats.SUFFIXES:
                self._read(data_set, name)
        self._named = {name: role_by_name(name) for name in data_set.images}
        self._possible_photos: dict[tuple[str, ...], list[Name]] = defaultdict(list)
        self._in_folders: dict[tuple[Name, tuple[str, ...]], list[Name]] = defaultdict(list)
        for name, role in self._named.items():
            if role != "map":
                self._possible_photos[_scene_of(name)].append(name)
                self._in_folders[name.parent, _scene_of(name)].append(name)
        self._look = functools.cache(lambda name: look_of(data_set.root / name))

    def _read(self, data_set: DataSet, source: Name) -> None:
        try:
            references = formats.AnnotationFile(data_set, source).references
        except InputError:  # reported when it is copied
            return
        for reference in references:
            target, keys = reference.target, reference.keys
            is_listed = keys in ((formats.LISTED,), (formats.SPLIT,))
            if is_listed and target is not None and target.name is None:
                raise InputError(
                    f"{paths.display(data_set.root / source)}: lists photos outside the data set, which would stay as they are"
                    f" ({paths.display(reference.text)})",
                    hint="give a folder that contains those too, or take them out of that file",
                )
            if target is None or target.name is None or target.is_ambiguous or not keys:
                continue
            if is_listed:
                self._listed.add(target.name)
            elif is_image(target.name):
                role = "photo" if keys[-2:] in _KEYS_OF_PHOTOS else _role_of_words(keys[-1], is_lossless=True)
                if role is not None and self._stated.get(target.name) != "photo":
                    self._stated[target.name] = role

    def role_of(self, name: Name) -> tuple[Role, bool]:
        """Return the role of an image, and whether it is certain."""
        if self._stated.get(name) == "photo":
            return "photo", True
        if name in self._stated:
            return "map", not self._look(name).is_like_a_photo
        if self._named[name] == "map":
            return self._role_of_named_map(name)
        scene = _scene_of(name)
        beside = [other for other in self._in_folders[name.parent, scene] if _extends(name, other)]
        if name in self._listed or (self._is_among_photos(name) and not beside):
            return "photo", True
        elsewhere = (other for other in self._possible_photos[scene] if other.parent != name.parent)
        return self._role_by_pixels(name, itertools.chain(beside, elsewhere))

    def _role_of_named_map(self, name: Name) -> tuple[Role, bool]:
        """Judge an image whose name says that it is a map."""
        look = self._look(name)
        if look in (Look.FLAT, Look.CODED):
            return "map", True
        partners = itertools.islice(self._possible_photos.get(_scene_of(name), ()), _MAX_PARTNERS)
        has_its_photo = any(self._is_laid_out_as_map(name, other) for other in partners)
        if look in (Look.SMOOTH, Look.DEEP) and (has_its_photo or not self._is_among_photos(name)):
            return "map", has_its_photo and not look.is_like_a_photo
        if name in self._listed or self._is_among_photos(name):
            return "photo", False
        return "map" if has_its_photo else "photo", False

    def _is_laid_out_as_map(self, name: Name, photo: Name) -> bool:
        """Tell whether an image lies as a map of a photo would: 7_depth.png beside 7.jpg, or depth/7.png beside images/7.jpg."""
        if name.parent == photo.parent:
            return _own_words(name) == _own_words(photo)
        if self._is_among_photos(photo):
            return role_by_name(name.with_stem("0")) == "map"
        return any(map(_names_only_maps, name.parent.parts))

    def _is_among_photos(self, name: Name) -> bool:
        return name.parent in self._listed or _is_folder_of_photos(name.parent)

    def _role_by_pixels(self, name: Name, partners: Iterable[Name]) -> tuple[Role, bool]:
        """Judge an image by its look, and by whether one of the images that it may annotate is a photo in color."""
        look = self._look(name)
        if look in (Look.COLOR, Look.CODED):
            return "photo", True
        has_photo = any(self._look(other) == Look.COLOR for other in itertools.islice(partners, _MAX_PARTNERS))
        if look in (Look.GRAY, Look.SMOOTH):
            return ("map", False) if has_photo else ("photo", True)
        return "map", has_photo and not look.is_like_a_photo


def _own_words(name: Name) -> list[str]:
    """Return the words of a file's name that say neither photo nor map."""
    return [word for word in _words(name.stem) if _role_of_words(word, is_lossless=True) is None]


def _words(text: str) -> list[str]:
    return [word.lower() for word in _WORD.findall(text)]


def _role_of_words(text: str, *, is_lossless: bool) -> Role | None:
    """Return what a name or a key says. In semantic_rgb or depth_image, the word for a map counts."""
    words = _words(text)
    if any(_MAP_WORDS.fullmatch(word) or (is_lossless and _LOSSLESS_MAP_WORDS.fullmatch(word)) for word in words):
        return "map"
    return "photo" if any(map(_PHOTO_WORDS.fullmatch, words)) else None


def _is_folder_of_photos(folder: Name) -> bool:
    """Tell whether a folder is named as images/ or images/train2017/ are."""
    for part in reversed(folder.parts):
        if not all(map(_SPLIT_WORDS.fullmatch, _words(part))):
            return _role_of_words(part, is_lossless=False) == "photo"
    return False


def _names_only_maps(folder: str) -> bool:
    """Tell whether a folder is named like masks/ or train_depth/, and unlike with_mask/, normal/ or gt/, which may hold photos."""
    words = [word for word in _words(folder) if not _SPLIT_WORDS.fullmatch(word)]
    return bool(words) and all(_MAP_WORDS.fullmatch(word) and not _TRUTH_WORDS.fullmatch(word) for word in words)


def _scene_of(name: Name) -> tuple[str, ...]:
    """Return what a photo and its maps have in common: their split, and the numbers or else the first word of their names."""
    splits = {word[:3] for word in _words(str(name.parent)) if _SPLIT_WORDS.fullmatch(word)}
    numbers = re.findall(r"\d+(?!bit)", name.stem)
    return *sorted(splits), *(numbers or _words(name.stem)[:1])


def _extends(name: Name, other: Name) -> bool:
    """Tell whether a name is that of an image beside it with another suffix or ending, as 7.png and 7_L.png are for 7.jpg."""
    return name != other and name.stem.startswith(other.stem)


def _is_jpeg(name: Name) -> bool:
    return name.suffix.lower() in (".jpg", ".jpeg")
