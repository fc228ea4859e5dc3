"""The data.yaml of Ultralytics' YOLO: `train`, `val` and `test` name folders or lists of photos, from the folder `path`.

Source: `check_det_dataset` in ultralytics/data/utils.py. Without `path`, the folder is the file's own.
"""

import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vidgen.media import images, paths
from vidgen.media.photo_sets.files import ROOT, DataSet, Name, Target, as_path, is_absolute, joined

_SPLITS = ("train", "val", "valid", "validation", "test", "minival")
KEYS = ("path", *_SPLITS)


@dataclass(frozen=True)
class Split:
    """One path of a split, as it is written, and what it leads to."""

    text: str
    target: Target | None


@dataclass(frozen=True)
class Splits:
    """The paths of all splits, and the folder of the data set from which the relative ones lead."""

    base: Name
    entries: list[Split]
    source: Name

    def described(self, data: dict[str, Any], copy: str) -> dict[str, Any]:
        """Return the content of the file for a copy of the data set, which is an absolute path."""
        new_texts = {
            split.text: (Name(copy) / split.target.name).as_posix()
            for split in self.entries
            if split.target is not None and split.target.name is not None and not split.target.is_portable
        }
        moved = dict(data)
        for key in _SPLITS:
            if texts := [new_texts.get(text, text) for text in _texts(data.get(key))]:
                moved[key] = texts if isinstance(data[key], list) else texts[0]
        if data.get("path") or self.base != self.source.parent:
            moved["path"] = (Name(copy) / self.base).as_posix()
        return moved


def is_description(data: Any) -> bool:
    """Tell whether the content of a YAML file describes a data set."""
    return isinstance(data, dict) and any(_texts(data.get(key)) for key in _SPLITS)


def find_splits(data: dict[str, Any], data_set: DataSet, source: Name) -> Splits:
    """Find the splits that the file `source` names."""
    texts = [text for key in _SPLITS for text in _texts(data.get(key))]
    stated = str(data.get("path") or "")
    bases = _possible_bases(stated, data_set, source)
    base = max(bases, key=lambda folder: sum(joined(folder, as_path(text)) in data_set for text in texts))
    return Splits(base, [Split(text, _find(text, base, data_set)) for text in texts], source)


def _texts(value: Any) -> list[str]:
    values = value if isinstance(value, list) else [value]
    return values if all(isinstance(text, str) and text for text in values) else []


def _possible_bases(stated: str, data_set: DataSet, source: Name) -> list[Name]:
    """List the folders that `path` may mean, the likeliest first. It often names the place where the data set once was."""
    if not stated:
        return list(source.parents)
    on_disk = (data_set.name_of(place) for place in (Path(os.path.expanduser(stated)), data_set.root / source.parent / stated))
    parts = as_path(stated).parts
    endings = (folder / Name(*parts[start:]) for start in range(len(parts)) for folder in (source.parent, ROOT))
    return [name for name in (*on_disk, *endings, *source.parents) if name is not None and name in data_set]


def _find(text: str, base: Name, data_set: DataSet) -> Target | None:
    path = as_path(text)
    if not is_absolute(text) and joined(base, path) in data_set:
        return Target(joined(base, path), is_portable=True)
    existing = [place for place in (data_set.root / base / path, Path(path)) if os.path.exists(place)]
    if existing:
        names = (data_set.name_of(place) or _copy_of(place, data_set) for place in existing)
        return Target(next(filter(None, names), None))
    # Roboflow writes ../train/images for train/images, and other files name the place where the data set once was.
    endings = (folder / Name(*path.parts[start:]) for start in range(1, len(path.parts)) for folder in (base, ROOT))
    return next((Target(ending) for ending in endings if ending in data_set), None)


def _copy_of(folder: Path, data_set: DataSet) -> Name | None:
    """Find the folder of the data set that has the same entries as one outside it, and the same first photo."""
    entries = paths.list_folder(folder) if folder.is_dir() else []
    first = next(filter(images.is_image, entries), None)
    if first is None or (name := data_set.name_of(first)) is None:
        return None
    own = paths.list_folder(data_set.root / name.parent)
    return name.parent if [entry.name for entry in own] == [entry.name for entry in entries] else None
