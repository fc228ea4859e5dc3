"""Finds the data sets and splits in a folder. `roles` then tells what each of their folders is for."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Literal

from vidgen.errors import InputError
from vidgen.media import decoding, images, masks_beside, paths
from vidgen.models.conditions.settings import ConditionSettings, LabelSettings
from vidgen.system import file_types
from vidgen.training.data import rendered_drives as rendered
from vidgen.training.data import shards
from vidgen.training.data.layouts import SPLITS, STREETS, read_split, split_of, table_of
from vidgen.training.data.settings import DataSettings
from vidgen.training.survey.contents import differ_in_size, holds_frames, images_in
from vidgen.training.survey.layout import Layout
from vidgen.training.survey.names import directions_among, kind_by_name
from vidgen.training.survey.pairs import pair_of_families, pair_of_videos
from vidgen.training.survey.roles import layout_of, table_beside

_NUM_SAMPLES = 3


def downloaded(root: Path) -> DataSettings | None:
    """Settings for the training split, if the root holds a street data set as it is downloaded."""
    for kind in STREETS:
        with suppress(InputError):  # other data may use the same names of folders
            part = read_split(kind, root, "train")
            table = part and (table_of(part.stills("labels")) if kind == "camvid" else part.table)
            if table:
                condition = {"labels": {"table": table}}
                return DataSettings.model_validate({"root": root, "layout": kind, "pairs": "stills", "condition": condition})
    return None


def find_layouts(root: Path, *, skip: str | None = None) -> list[Layout]:
    """Return how to read a data set that has no configuration: one layout for each of its splits but `skip`.

    Raises:
        InputError: it is not a folder, or contains nothing usable.
    """
    _check_is_folder(root)
    if shards.is_packed(root):
        return [_packed(root)]
    if root.name in SPLITS and rendered.options_of(root.parent) is not None:
        return [Layout(_rendered_split(root))]
    entries = [entry for entry in paths.list_folder(root) if skip is None or split_of(entry.name) != skip]
    folders = [entry for entry in entries if entry.is_dir()]
    if layouts := _in_splits(root, folders) or _in_parts(folders, skip):
        return layouts
    pair, doubts = pair_of_families(root)
    layouts = [pair] if pair else _of_loose_images(root, folders) or _of_entries(root, entries, skip)
    return [replace(layout, doubts=(*doubts, *layout.doubts)) for layout in layouts]


def _check_is_folder(root: Path) -> None:
    if not root.exists():
        raise paths.missing(root)
    kind = file_types.kind_of(root)
    if not root.is_dir() or kind == "a run folder":
        raise InputError(f"{paths.display(root)}: is {kind}; expected the folder of a data set")


def _packed(root: Path) -> Layout:
    """Return the layout of shards, whose folders were sorted before they were packed."""
    data = DataSettings.model_validate({"root": root, **shards.at(root).settings})
    folders = () if data.condition.labels else data.condition.pictures
    named = [pair.source for pair in directions_among([data.target, *folders]) if pair.target == data.target]
    only = folders if len(folders) == 1 and kind_by_name(data.target) != "target" else ()
    return Layout(data, next(iter((*named, *only)), None))


def _in_splits(root: Path, folders: Sequence[Path]) -> list[Layout]:
    """Read folders such as train and val, which each hold a data set."""
    splits = [folder for folder in folders if folder.name.lower() in SPLITS]
    if not splits or _has_roles(folders):
        return []
    if any(entry.is_dir() for split in splits for entry in paths.list_folder(split)):
        return [layout for split in splits for layout in find_layouts(split)]
    if all(map(_has_two_halves, splits)):
        return [Layout(DataSettings(root=root, target=split.name, pairs="side_by_side"), split.name) for split in splits]
    if all(map(_has_masks_beside, splits)):
        return [Layout(_with_masks_beside(root, split.name)) for split in splits]
    return []


def _in_parts(folders: Sequence[Path], skip: str | None) -> list[Layout]:
    """Read folders of other names that each hold photos and label maps."""
    if any(kind_by_name(folder.name) in ("target", "labels") for folder in folders):
        return []
    parts = [folder for folder in folders if _has_roles(list(filter(Path.is_dir, paths.list_folder(folder))))]
    return [layout for part in parts for layout in find_layouts(part, skip=skip)]


def _has_roles(folders: Sequence[Path]) -> bool:
    """Whether some folders are named as photos and as label maps."""
    return {"target", "labels"} <= {kind_by_name(folder.name) for folder in folders}


def _of_loose_images(root: Path, folders: Sequence[Path]) -> list[Layout]:
    """Read images that no folder sorts by their role."""
    if _has_masks_beside(root) or (folders and all(map(_has_masks_beside, folders))):
        return [Layout(_with_masks_beside(root, "."))]
    photos = images_in(root)
    if len(photos) > 1 and len({kind_by_name(path.name) for path in photos}) == 1 and not any(map(_is_footage, folders)):
        return [Layout(DataSettings(root=root, target=".", pairs="stills" if _are_stills(root) else "sequences"))]
    return []


def _of_entries(root: Path, entries: Sequence[Path], skip: str | None) -> list[Layout]:
    """Read folders and videos that each hold one role, as `images`, `train_A` or `labels/train` do."""
    pair, doubts = pair_of_videos(root, entries)
    held = [entry.name for entry in entries if (pair and entry.name in pair[:2]) or _is_footage(entry)]
    if not held and any(map(decoding.is_video, entries)):
        return [Layout(DataSettings(root=root, target="."), doubts=doubts)]
    if not held:
        raise InputError(
            f"{paths.display(root)}: contains no folders of videos or images",
            hint="expected folders such as images/SEQUENCE/*.png and labels/SEQUENCE/*.png",
        )
    by_split: dict[str | None, list[str]] = {}
    for name in held:
        by_split.setdefault(split_of(name), []).append(name)
    if inner := _common_splits([root / name for name in by_split.get(None, [])]):
        return [layout_of(root, [f"{name}/{split}" for name in by_split[None]]) for split in inner if split_of(split) != skip]
    return [layout_of(root, names, is_all=len(by_split) == 1) for names in by_split.values()]


def _is_footage(entry: Path) -> bool:
    if not entry.is_dir():
        return (decoding.is_video(entry) or images.is_still(entry)) and kind_by_name(entry.name) is not None
    return holds_frames(entry)


def _rendered_split(folder: Path) -> DataSettings:
    """Return the settings for one split of `vidgen data drive --pairs`."""
    condition = ConditionSettings(labels=LabelSettings(table=f"../{rendered.TABLE_FILE}"), instances="instances")
    return DataSettings(root=folder, target="images", condition=condition, flow="flow", occlusion="occlusion")


def _common_splits(folders: Sequence[Path]) -> list[str]:
    """The common splits of several folders, as in images/train and labels/train."""
    inner = [{entry.name for entry in paths.list_folder(folder) if entry.is_dir()} for folder in folders if folder.is_dir()]
    common = set.intersection(*inner) if len(inner) > 1 else set()
    return sorted(common) if common and all(name.lower() in SPLITS for names in inner for name in names) else []


def _has_masks_beside(folder: Path) -> bool:
    """Whether a folder holds photos and their masks, as `x.jpg` and `x_mask.png`."""
    return bool(masks_beside.find_masks(images_in(folder)))


def _with_masks_beside(root: Path, folder: str) -> DataSettings:
    condition = ConditionSettings(labels=LabelSettings(folder=folder, table=table_beside(root, folder)))
    pairs: Literal["stills", "sequences"] = "stills" if _are_stills(root / folder) else "sequences"
    return DataSettings(root=root, target=folder, condition=condition, pairs=pairs)


def _are_stills(folder: Path) -> bool:
    """Whether the photos of a folder are not frames of a clip: their sizes differ, or their names have no numbers."""
    photos = masks_beside.of_kind(images_in(folder), "pictures")
    return differ_in_size(folder) or (len(photos) > 1 and paths.frame_numbers(photos) is None)


def _has_two_halves(folder: Path) -> bool:
    files = images_in(folder)
    try:
        sizes = [images.read_size(path) for path in files[:_NUM_SAMPLES]]
    except InputError:
        return False
    return bool(sizes) and all(width == 2 * height for height, width in sizes)
