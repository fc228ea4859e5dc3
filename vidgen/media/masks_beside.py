"""Photos and their masks in one folder, told apart by name, as annotation tools and public data sets store them."""

import logging
import re
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Literal

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.imaging.label_maps import is_label_map

log = logging.getLogger(__name__)

_MASK_WORDS = (
    "masks?|msk|semantic[ _-]segmentation|semantic|semseg|sem|seg|segmentations?|segm|labels?|labelids|lbl|gt|groundtruth"
    "|annotations?|annot|matte|lesion|l"
)
_PHOTO_WORDS = "images?|img|photos?|pictures?|pic|rgb|sat|original|input|color"
_FOR_PHOTOS = (".jpg", ".jpeg", ".jfif", ".jpe", ".webp")
_KNOWN_ENDING = re.compile(r"_(mask|seg|labels|L)$")
"""Any other word is only a hint, which the pixels must confirm."""
_MANY = 0.5


def _word(words: str) -> re.Pattern[str]:
    """Finds one of some words with the mark that separates it from the rest of a name."""
    return re.compile(rf"(?:^|[ ._-])(?:{words})(?=$|[ ._-])|^(?:{words})(?=\d)", re.IGNORECASE)


_MASK, _PHOTO = _word(_MASK_WORDS), _word(_PHOTO_WORDS)


def of_kind(files: Sequence[Path], kind: Literal["pictures", "labels"]) -> list[Path]:
    """The files of a folder to read as photos or as label maps; all of them, unless it holds both.

    Masks have the names of their photos and a word for masks, as in `x.png` and `x_mask.png`, or the same name and a lossless
    format, as in `x.jpg` and `x.png`.
    """
    masks = find_masks(files)
    if not masks:
        return list(files)
    if kind == "labels":
        return [path for path in files if path in masks]
    _mention(files[0].parent, next(path for path in files if path in masks).name)
    return [path for path in files if path not in masks]


def find_masks(files: Sequence[Path]) -> frozenset[Path]:
    """The files that are masks of others in the list; empty if it holds photos or masks alone."""
    masks = {path: _without(_MASK, path.stem) for path in files}
    marked = {path: name for path, name in masks.items() if name != path.stem}
    if marked and len(marked) < len(files):
        photos = {path.stem for path in files if path not in marked}
        photos |= {_without(_PHOTO, stem) for stem in photos}
        if sum(bool(name) and name in photos for name in marked.values()) > _MANY * len(marked):
            is_known = all(_KNOWN_ENDING.search(path.stem) for path in marked)
            return frozenset(marked) if is_known or _is_mask(next(iter(marked))) else frozenset()
    photos = {path.stem for path in files if path.suffix.lower() in _FOR_PHOTOS}
    twins = [path for path in files if path.stem in photos and path.suffix.lower() not in _FOR_PHOTOS]
    return frozenset(twins) if len(twins) > _MANY * len({path.stem for path in files}) and _is_mask(twins[0]) else frozenset()


def plain_name(name: str) -> str:
    """The name of a still without words for photos and masks in its last part: `day/image_1` and `day/mask_1` give `day/1`.

    Some tools keep the suffix of a photo in the name of its mask: `1.jpg.png` belongs to `1.jpg`.
    """
    folder, slash, stem = name.rpartition("/")
    stem = Path(stem).stem if images.is_image(Path(stem)) else stem
    return folder + slash + _without(_PHOTO, _without(_MASK, stem))


def _without(word: re.Pattern[str], name: str) -> str:
    """A name without the last occurrence of a word."""
    found = list(word.finditer(name))
    if not found:
        return name
    before, after = name[: found[-1].start()], name[found[-1].end() :]
    return before + after if before else after.lstrip(" ._-")


def _is_mask(path: Path) -> bool:
    read = images.read_image if path.suffix.lower() in _FOR_PHOTOS else images.read_labels
    try:
        return is_label_map(read(path), any_count=True)
    except InputError:
        return False


@lru_cache(maxsize=64)
def _mention(folder: Path, mask: str) -> None:
    log.info("%s: holds photos and their masks, such as %s; the photos are read", paths.display(folder), paths.display(mask))
