"""Reads a clip, or a folder that directly holds videos or frames, with the label maps that labeling wrote beside them."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import ConfigError, InputError
from vidgen.media import images, masks_beside, paths
from vidgen.media.folders import videos_in
from vidgen.media.frames import open_source, sidecar_path
from vidgen.media.imaging.cuts import frame_difference
from vidgen.media.label_reports import LabelReport, clip_fingerprint
from vidgen.media.labels import LabelTable
from vidgen.media.places import LABELS_MARK, is_generated, labels_beside
from vidgen.media.sampling import spread_over
from vidgen.system import file_types
from vidgen.training.data.layouts import SPLITS
from vidgen.training.data.settings import DataSettings
from vidgen.training.data.wildcards import is_expanded, split_at_wildcard
from vidgen.training.survey.contents import NUM_COMPARED, sizes_among
from vidgen.training.survey.layout import Layout
from vidgen.training.survey.pairs import has_pair_of_folders, pair_of_families, pair_of_videos

_UNLIKE_LEVELS = 25.0
"""Of `frame_difference`, from which neighboring images show different things."""


class PhotosError(InputError):
    """The images show different things, but frames of a clip were expected."""


def clips_at(path: Path) -> Layout | None:
    """Return the clips at a path; None for a folder that may be a data set.

    Raises:
        PhotosError: the images are not frames of a clip.
        InputError, ConfigError: the path leads to something else.
    """
    kind = file_types.kind_of(path)
    if kind == "a video" or (kind == "an image" and images.is_animation(path)):
        return Layout(_of_clips(path.parent, [path]))
    if is_expanded(path):
        root, place = split_at_wildcard(path)
        return Layout(DataSettings(root=root, target=place))
    if kind == "nothing":
        raise paths.missing(path)
    if kind == "an image":
        raise PhotosError(f"{paths.display(path)}: is a single image; expected a clip")
    if kind in ("a run folder", "a checkpoint folder"):
        raise ConfigError(f"{paths.display(path)}: is {kind}; expected a clip or a folder of clips")
    if not path.is_dir():
        raise InputError(f"{paths.display(path)}: is {kind}; expected a clip or a folder of clips")
    return _clips_in(path)


def _clips_in(folder: Path) -> Layout | None:
    entries = paths.list_folder(folder)
    subfolders = [entry.name for entry in entries if entry.is_dir()]
    has_splits = any(SPLITS.get(name) == "train" or name == "LabeledApproved_full" for name in subfolders)
    if has_splits:
        return None  # files beside these, or beside a pair, are previews or the videos that frames were taken from
    videos = [clip for clip in videos_in(folder) if not clip.stem.endswith(LABELS_MARK) and not is_generated(clip)]
    has_clips = bool(videos) and {"images", "labels"}.isdisjoint(subfolders)
    image_files = list(filter(images.is_still, entries))
    if not (has_clips or image_files) or has_pair_of_folders(folder, subfolders):
        return None
    pair, doubts = pair_of_families(folder)
    if pair is not None:
        return pair
    if not has_clips:
        return Layout(_of_frames(folder, image_files), doubts=doubts)
    direction, more_doubts = pair_of_videos(folder, entries)
    return None if direction else Layout(_of_clips(folder, videos), doubts=doubts or more_doubts)


def _of_frames(folder: Path, image_files: Sequence[Path]) -> DataSettings:
    """The frames of one clip, with the label maps beside their folder, or the masks among them."""
    photos = masks_beside.of_kind(image_files, "pictures")
    _check_frames(folder, photos)
    data = _of_clips(folder.parent, [folder])
    if len(photos) == len(image_files) or data.condition.labels is not None:
        return data
    masks = {"labels": {"folder": folder.name, "table": "discover"}}
    return DataSettings.model_validate({"root": folder.parent, "target": folder.name, "condition": masks})


def _has_labels(clip: Path) -> bool:
    """Whether a clip has label maps beside it to learn from. Those that an edit has cached do not count.

    Raises:
        InputError: they are those of another clip.
    """
    maps = labels_beside(clip)
    report = LabelReport.beside(maps)
    if not maps.exists() or report.is_cache:
        return False
    if report.clip_fingerprint is not None and report.clip_fingerprint != clip_fingerprint(open_source(clip)):
        hint = f"label this clip; or, if the footage is the same, delete {paths.display(sidecar_path(maps))}"
        raise InputError(
            f"{paths.display(maps)}: these label maps were made for a different clip than {paths.display(clip)}", hint=hint
        )
    return True


def _of_clips(root: Path, clips: Sequence[Path]) -> DataSettings:
    """Clips in one folder, with the label maps next to them."""
    labeled = [clip for clip in clips if _has_labels(clip)]
    if len(clips) == 1:
        clip = clips[0]
        condition = {}
        if labeled:
            maps = labels_beside(clip).name
            condition = {"labels": {"folder": maps, "table": table_written_for(root, maps)}}
        return DataSettings.model_validate({"root": root, "target": clip.name, "condition": condition})
    chosen: dict[str, Any] = {"root": root, "target": "."}
    if labeled:
        files = {table_written_for(root, labels_beside(clip).name) for clip in labeled}
        contents = {(root / table).read_text("utf-8") if table != "discover" else table for table in files}
        if len(contents) > 1:
            names = paths.few([clip.name for clip in labeled], 3)
            raise InputError(
                f"{paths.display(root)}: the label maps of {names} have different classes",
                hint="label all clips with the head trained on one of them",
            )
        chosen["condition"] = {"labels": {"folder": ".", "table": sorted(files)[0]}}
    return DataSettings.model_validate(chosen)


def table_written_for(root: Path, folder: str) -> str:
    """The label table that labeling wrote next to label maps, as named in configurations; otherwise one of all ids that occur."""
    maps = root / folder
    found = [root / f"{folder}.table.json", *(sorted(maps.glob("*.table.json")) if maps.is_dir() else [])]
    tables = [table for table in found if table.is_file()]
    if not tables:
        return "discover"
    if len({LabelTable.from_file(table).names for table in tables}) > 1:
        raise InputError(
            f"{paths.display(maps)}: the label tables {paths.few([table.name for table in tables], 3)} list different classes; "
            "all clips must use the same classes",
            hint="label all clips with the head trained on one of them",
        )
    return tables[0].relative_to(root).as_posix()


def _check_frames(folder: Path, image_files: Sequence[Path]) -> None:
    """Check that images are the frames of one clip.

    Raises:
        PhotosError: images have several sizes, or neighbors show different things.
    """
    sizes = sizes_among(image_files)
    source = open_source(folder) if len(sizes) == 1 else None
    if source is None:
        raise PhotosError(f"{paths.display(folder)}: has {len(image_files)} images of several sizes, not the frames of a clip")
    if len(image_files) < 2:
        return
    starts = spread_over(range(len(image_files) - 1), NUM_COMPARED)
    changes = [frame_difference(*(frame.pixels for frame in source.read(start, start + 2))) for start in starts]
    if np.median(changes) > _UNLIKE_LEVELS:
        raise PhotosError(
            f"{paths.display(folder)}: its {len(image_files)} images show different things; they are not frames of a clip"
        )
