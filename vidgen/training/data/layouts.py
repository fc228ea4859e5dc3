"""Finds the files of public data sets as they are downloaded, and converts them to a folder per role, with equal names."""

import itertools
import logging
import os
import re
import shutil
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.media import decoding, images, labels, paths
from vidgen.media.conversion import log_once
from vidgen.media.frames import open_source
from vidgen.media.imaging.drawings import draw_pose
from vidgen.media.keypoints import OPENPOSE_SUFFIX, PointFrame, fitted, read_points
from vidgen.media.label_recognition import recognize
from vidgen.media.sampling import spread_over
from vidgen.media.stills import find_stills
from vidgen.system import durable, progress

TABLE_NAME = "labels.json"
"""The label table in each part of an imported data set."""
_LISTING = ".imported"
CLASS_LISTS = ("labelmap.txt", "class_names.txt", "label_colors.txt", "_classes.csv")
"""Class lists written by annotation tools next to label maps."""
SPLITS = {
    **dict.fromkeys(("train", "training", "trainval"), "train"),
    **dict.fromkeys(("val", "valid", "validation", "dev"), "val"),
    **dict.fromkeys(("test", "testing"), "test"),
}
"""Names of splits, and the split for each."""


@dataclass(frozen=True)
class Part:
    """One split of a data set, which becomes a root for training.

    Attributes:
        name: name of its folder; empty without splits.
        files: by path in the root, such as `images/aachen/1.png`: the source file, or a function that returns the pixels of a PNG.
        table: label table: the name of an included one, or a file.
        settings: matching keys for a training configuration.
        left_out: number of images without a partner.
    """

    name: str
    files: Mapping[str, Path | Callable[[], np.ndarray]]
    table: str | None
    settings: Mapping[str, str]
    left_out: int = 0

    def stills(self, role: str) -> dict[str, Path]:
        """The files of a role, such as "images", by the names that they share with their partners."""
        found = {place.removeprefix(f"{role}/"): file for place, file in self.files.items() if place.startswith(f"{role}/")}
        return {name.rpartition(".")[0]: file for name, file in found.items() if isinstance(file, Path)}


def read_split(kind: str, folder: Path, split: str) -> Part | None:
    """One split of a data set of `STREETS`, or None if `folder` does not have it. No file of another split is opened."""
    part = STREETS[kind](folder, split)
    return part if part is not None and part.files else None


def read_layout(kind: str, folder: Path) -> list[Part]:
    """The splits of the data set in `folder`.

    Raises:
        InputError: the folder does not contain data of this `kind`, or no files match.
    """
    if kind not in _READERS:
        raise InputError(f"data set {kind!r}: unknown; known are {', '.join(KINDS)}")
    if not folder.is_dir():
        raise paths.missing(folder) if not folder.exists() else InputError(f"{paths.display(folder)}: is a file, not a folder")
    parts = [part for part in _READERS[kind](folder) if part.files]
    if not parts:
        held = ", ".join(paths.display(entry.name) for entry in paths.list_folder(folder)[:8]) or "nothing"
        raise InputError(f"{paths.display(folder)}: contains no {kind} data; expected {_EXPECTED[kind]}, found {held}")
    return parts


def write_layout(parts: Iterable[Part], out: Path, *, copy: bool = False, overwrite: bool = False) -> list[dict[str, Any]]:
    """Create the folder `out` atomically, with links to the files or copies.

    Args:
        overwrite: whether to replace an earlier import, that nobody has changed.

    Returns:
        root, number of files per role, and number of omitted images of each part.

    Raises:
        OutputError: `out` exists, or cannot be written.
    """
    parts = list(parts)
    # The checks of a claim know no links, so an earlier import is recognized by its own listing.
    places = [] if overwrite and _is_earlier_import(out, parts) else [durable.Output(out, "folder")]
    with durable.claim(places), durable.replacing(out) as temporary:
        for part in parts:
            what = f"writing {part.name or out.name}"
            for place, content in progress.follow(part.files.items(), what, len(part.files)):
                target = temporary / part.name / place
                durable.operations.make_folder(target.parent)
                if not isinstance(content, Path):
                    images.write_png(target, content())
                elif copy or not _link(content, target):
                    shutil.copyfile(content, target)
            if part.table is not None:
                durable.write_json(temporary / part.name / TABLE_NAME, labels.find(part.table).to_dict())
        durable.write_bytes(temporary / _LISTING, _listing(temporary))
    return [_describe(part, out) for part in parts]


def _listing(folder: Path) -> bytes:
    """The name, size and time of change of each file and link in an import."""
    entries = ((path, path.lstat()) for path in sorted(folder.rglob("*")) if path.name != _LISTING and not path.is_dir())
    lines = (f"{path.relative_to(folder).as_posix()} {status.st_size} {status.st_mtime_ns}\n" for path, status in entries)
    return os.fsencode("".join(lines))


def _is_earlier_import(out: Path, parts: Sequence[Part]) -> bool:
    """Whether a folder is as an import left it, and holds none of the files that are to be imported."""
    if not (out / _LISTING).is_file() or (out / _LISTING).read_bytes() != _listing(out):
        return False
    folders = {content.parent for part in parts for content in part.files.values() if isinstance(content, Path)}
    return not any(folder.resolve().is_relative_to(out.resolve()) for folder in folders)


def _describe(part: Part, out: Path) -> dict[str, Any]:
    root = out / part.name
    counts = Counter(place.partition("/")[0] for place in part.files)
    described: dict[str, Any] = {"root": str(root), **counts}
    if part.left_out:
        described["left_out"] = part.left_out
    if part.table is not None:
        described["label_table"] = part.table
    described["settings"] = [f"data.root={root}", *(f"{key}={value}" for key, value in part.settings.items())]
    return described


def _link(source: Path, target: Path) -> bool:
    """Try to link a file; False if the system does not support it."""
    try:
        os.symlink(os.path.realpath(source), target)
    except OSError, NotImplementedError:
        return False
    return True


_MAX_LIST_BYTES = 16 << 20
_NUM_INSPECTED = 8
_CARLA_SENSORS = (r"^(?!.*se[gm]).*rgb", r"^(?!.*(instance|lidar)).*se[gm]")
"""Usual names of the folders of the camera and of the semantic camera; recording scripts choose them freely."""

_DIRECTIONS = {
    **dict.fromkeys(("front", "forward", "center", "central"), "front"),
    **dict.fromkeys(("back", "rear"), "back"),
    **dict.fromkeys(("top", "topdown", "bev"), "top"),
    "left": "left",
    "right": "right",
}
_FRONT = frozenset({"front"})

_CITYSCAPES_FILES = {"labelIds": "cityscapes", "labelTrainIds": "cityscapes_train_ids", "color": "palette:cityscapes"}
"""Endings of label maps in order of preference, with their tables."""


# --- the layouts ------------------------------------------------------------------------------------------------------------


def _cityscapes(folder: Path, split: str) -> Part | None:
    """Source: Cordts et al., 2016: leftImg8bit/SPLIT/CITY/*_leftImg8bit.png and gtFine/SPLIT/CITY with several files per frame."""
    found = _stills_below(folder, f"gtFine/{split}", f"gtCoarse/{split}")
    table, maps = _cityscapes_maps(found)
    roles = {"images": _ending_with(_stills_below(folder, f"leftImg8bit/{split}"), "_leftImg8bit"), "labels": maps}
    instances = _ending_with(found, r"_gt(Fine|Coarse)_instanceIds")
    return _part(split, roles | ({"instances": instances} if instances else {}), table) if table else None


def _cityscapes_maps(found: Mapping[str, Path]) -> tuple[str | None, dict[str, Path]]:
    kinds = ((table, _ending_with(found, f"_gt(Fine|Coarse)_{ending}")) for ending, table in _CITYSCAPES_FILES.items())
    return next(((table, maps) for table, maps in kinds if maps), (None, {}))


def _cityscapes_sequence(folder: Path) -> Iterator[Part]:
    """Source: Cordts et al., 2016: leftImg8bit_sequence/SPLIT/CITY/*_leftImg8bit.png, snippets of 30 frames, one of them in gtFine.

    If every frame has a label map, for example from a segmentation network, these are the condition. Otherwise the annotated frames
    are written to `painted`, named by their position, to label the rest from them.
    """
    images_at = _below(folder, "leftImg8bit_sequence")
    if images_at is None:
        return
    for split in _folders(images_at):
        table, maps = _cityscapes_maps(_stills_below(folder, f"gtFine_sequence/{split.name}", f"gtFine/{split.name}"))
        snippets = _snippets(_ending_with(find_stills(split), "_leftImg8bit"))
        is_complete = all(name in maps for frames in snippets.values() for name in frames)
        files: dict[str, Path | Callable[[], np.ndarray]] = {}
        for snippet, frames in snippets.items():
            for position, (name, path) in enumerate(frames.items()):
                stem = name.rpartition("/")[2]
                files[f"images/{snippet}/{stem}{path.suffix.lower()}"] = path
                if name in maps:
                    place = f"labels/{snippet}/{stem}" if is_complete else f"painted/{snippet}/{position}"
                    files[f"{place}{maps[name].suffix.lower()}"] = maps[name]
        shown = {"data.condition.labels.table": TABLE_NAME} if is_complete else {"data.condition.edges": "{}"}
        yield Part(split.name, files, table, {"data.pairs": "sequences", **shown})


def _snippets(frames: Mapping[str, Path]) -> dict[str, dict[str, Path]]:
    """Consecutive frames CITY/CITY_SEQUENCE_FRAME, by the name of the first."""
    found: dict[str, dict[str, Path]] = {}
    before: tuple[str, int] | None = None
    for name, path in frames.items():
        recording, _, number = name.rpartition("_")
        if not number.isdecimal():
            raise InputError(f"{paths.display(path)}: expected a name such as aachen_000000_000019_leftImg8bit.png")
        if before != (recording, int(number) - 1):
            snippet = found.setdefault(name.rpartition("/")[2], {})
        snippet[name] = path
        before = recording, int(number)
    return found


def _camvid(folder: Path, split: str) -> Part | None:
    """Source: Brostow et al., 2009: 701_StillsRaw_full and LabeledApproved_full; SegNet's copy: train and trainannot, and so on.

    The split "" is the whole of the former.
    """
    maps = _stills_below(folder, f"{split}annot", f"{split}_labels") if split else {}
    if maps:
        stills = _stills_below(folder, split)
    else:
        maps = _stills_below(folder, "LabeledApproved_full", *([] if split else ["labels"]))
        stills = _stills_below(folder, "701_StillsRaw_full", "images") if maps else {}
        stills = {name: path for name, path in stills.items() if split in ("", _camvid_split(path.stem))}
    maps = {name: path for name, path in (_ending_with(maps, "_L") or maps).items() if name in stills}
    if not maps:
        return None
    table = table_of(maps) or ""
    if "camvid" not in table:
        table = "camvid" if images.read_labels(next(iter(maps.values()))).ndim == 2 else "palette:camvid_32"
    # Frames of a drive have numbers after its name: 0016E5_07983.
    roles = {"images": stills, "labels": maps}
    return _part(split, {role: {_in_folder(name): path for name, path in found.items()} for role, found in roles.items()}, table)


def _camvid_split(name: str) -> str:
    """The usual split of a frame: 367 for training, 101 for validation and 233 for testing."""
    if name.startswith("Seq05VD") or "0001TP_008550" <= name < "0001TQ":
        return "test"
    return "val" if "0016E5_07959" <= name <= "0016E5_08159" else "train"


def _all_of_camvid(folder: Path) -> Iterator[Part]:
    whole = read_split("camvid", folder, "")
    return _splits("camvid", folder, ("train", "val", "test")) if whole is None else iter([whole])


def _kitti(folder: Path, split: str) -> Part | None:
    """Source: Alhaija et al., 2018: training/image_2 and training/semantic, in the ids of Cityscapes; testing has no labels."""
    maps = _stills_below(folder, "training/semantic") if split == "train" else {}
    return _part(split, {"images": _stills_below(folder, "training/image_2"), "labels": maps}, "cityscapes") if maps else None


def _bdd100k(folder: Path, split: str) -> Part | None:
    """Source: Yu et al., 2020: images/10k/SPLIT and labels/sem_seg/masks/SPLIT; in 2018, seg/images/SPLIT and seg/labels/SPLIT."""
    maps = _stills_below(folder, f"sem_seg/masks/{split}", f"labels/sem_seg/masks/{split}")
    maps = maps or _ending_with(_stills_below(folder, f"labels/{split}"), "_train_id")
    stills = _stills_below(folder, f"images/10k/{split}", f"10k/{split}", f"images/{split}") if maps else {}
    return _part(split, {"images": stills, "labels": maps}, "cityscapes_train_ids")


def _carla(folder: Path, split: str) -> Part | None:
    """Source: Dosovitskiy et al., 2017: recordings with a folder for each sensor, such as rgb and semantic_segmentation."""
    roles: dict[str, dict[str, Path]] = {"images": {}, "labels": {}}
    for recording in _nested(folder, split):
        place = recording.relative_to(folder)
        sensors = [
            [entry.name for entry in _folders(recording) if re.search(words, entry.name.lower())] for words in _CARLA_SENSORS
        ]
        if all(sensors) and next(filter(None, map(split_of, place.parts)), "train") == split:
            photos, maps = (find_stills(recording / name) for name in one_camera(recording, *sensors))
            if not photos.keys() & maps.keys():
                photos, maps = _by_number(photos), _by_number(maps)
            for role, found in {"images": photos, "labels": maps}.items():
                roles[role].update({(place / name).as_posix(): path for name, path in found.items()})
    roles["images"] = _of_front_camera(roles["images"])
    table = table_of(roles["labels"])
    return _part(split, roles, table) if table else None


def _by_number(stills: Mapping[str, Path]) -> dict[str, Path]:
    """Stills without the sensor in their names: rgb_0001 and 0001_semseg become 0001. Unchanged if they would not stay apart."""
    numbered = {}
    for name, path in stills.items():
        number = "_".join(re.findall(r"[0-9]+", path.stem))
        numbered[Path(name).with_name(number or path.stem).as_posix()] = path
    return numbered if len(numbered) == len(stills) else dict(stills)


def _of_front_camera(stills: Mapping[str, Path]) -> dict[str, Path]:
    """Stills without those in the folders of other cameras, such as back/1.png, if there are some of the front camera."""
    cameras = {name: _camera_of(name.rpartition("/")[0].replace("/", "_")) for name in stills}
    if _FRONT not in cameras.values():
        return dict(stills)
    return {name: path for name, path in stills.items() if cameras[name] in (_FRONT, frozenset())}


def _splits(kind: str, folder: Path, names: Iterable[str] = ("test", "train", "train_extra", "val")) -> Iterator[Part]:
    return filter(None, (read_split(kind, folder, split) for split in names))


def table_of(maps: Mapping[str, Path]) -> str | None:
    """The name of the included table of label files, from a sample of them."""
    files = spread_over(list(maps.values()), _NUM_INSPECTED)
    return recognize([frame for file in files for frame in open_source(file, kind="labels")]) if files else None


def _ade20k(folder: Path) -> Iterator[Part]:
    """Source: Zhou et al., 2017: the SceneParse150 release, images/SPLIT/*.jpg and annotations/SPLIT/*.png."""
    images_at, labels_at = _below(folder, "images"), _below(folder, "annotations")
    if images_at is None or labels_at is None:
        return
    for split in _folders(images_at):
        if (labels_at / split.name).is_dir():
            yield _part(split.name, {"images": find_stills(split), "labels": find_stills(labels_at / split.name)}, "ade20k")


def _coco_stuff(folder: Path) -> Iterator[Part]:
    """Source: Caesar et al., 2018: images/SPLIT/*.jpg and stuffthingmaps (or annotations)/SPLIT/*.png; SPADE's copy: SPLIT_img, ...

    Renumbered maps, such as *_labelTrainIds.png, are ignored.
    """
    images_at = _below(folder, "images") or folder
    maps_at = _below(folder, "stuffthingmaps") or _below(folder, "annotations") or _below(folder, "pixelmaps")
    for split in _folders(images_at):
        if maps_at is not None and (maps_at / split.name).is_dir() and split.resolve() != (maps_at / split.name).resolve():
            maps = {name: path for name, path in find_stills(maps_at / split.name).items() if not name.endswith("_labelTrainIds")}
            yield _part(split.name, {"images": find_stills(split), "labels": maps}, "coco_stuff")
    names = {entry.name: entry for entry in _folders(folder)}
    for split_name in (name.removesuffix("_img") for name in names if name.endswith("_img")):
        if f"{split_name}_label" in names:
            roles = {"images": "_img", "labels": "_label", "instances": "_inst"}
            at = {role: names[split_name + ending] for role, ending in roles.items() if split_name + ending in names}
            yield _part(split_name, {role: find_stills(place) for role, place in at.items()}, "coco_stuff")


def _voc(folder: Path) -> Iterator[Part]:
    """Source: Everingham et al., 2012: JPEGImages, SegmentationClass, SegmentationObject, and ImageSets/Segmentation/SPLIT.txt.

    Annotation tools (CVAT, LabelMe) export custom classes in these folders, with a class list.
    """
    names = ("JPEGImages", "SegmentationClass", "SegmentationObject", "ImageSets")
    root = next((place for place in _nested(folder) if all((place / name).is_dir() for name in names[:2])), None)
    if root is None:
        return
    at = {role: root / name for role, name in zip(("images", "labels", "instances"), names, strict=False) if (root / name).is_dir()}
    roles = {role: find_stills(place) for role, place in at.items()}
    table = next((str(root / name) for name in CLASS_LISTS if (root / name).is_file()), "voc")
    lists = {path.stem: path for path in paths.list_folder(root / names[3] / "Segmentation")} if (root / names[3]).is_dir() else {}
    for split in ("train", "val"):
        if split in lists:
            listed = set(paths.read_names(lists[split], _MAX_LIST_BYTES).split())
            yield _part(
                split, {role: {name: found[name] for name in found.keys() & listed} for role, found in roles.items()}, table
            )
    if not {"train", "val"} & lists.keys():
        yield _part("", roles, table)


def _mapillary(folder: Path) -> Iterator[Part]:
    """Source: Neuhold et al., 2017: SPLIT/images/*.jpg, SPLIT/labels/*.png, SPLIT/instances/*.png, since 2.0 below SPLIT/v1.2."""
    for split in [place for near in _nested(folder) for place in _folders(near) if (place / "images").is_dir()]:
        maps_at = next((place for place in (split / "v1.2", split) if (place / "labels").is_dir()), None)
        if maps_at is not None:
            roles = {"images": find_stills(split / "images"), "labels": find_stills(maps_at / "labels")}
            if (maps_at / "instances").is_dir():
                roles["instances"] = find_stills(maps_at / "instances")
            yield _part(split.name, roles, "mapillary")


def _facades(folder: Path) -> Iterator[Part]:
    """Source: Isola et al., 2017: SPLIT/*.jpg, each the photo on the left and the drawing of its labels on the right."""
    splits = [entry for entry in _folders(folder) if entry.name in ("train", "val", "test")] or [folder]
    for split in splits:
        if not any(images.is_image(entry) for entry in paths.list_folder(split)):
            continue
        files: dict[str, Callable[[], np.ndarray]] = {}
        for name, path in find_stills(split).items():
            height, width = images.read_size(path)
            if width % 2:
                raise InputError(f"{paths.display(path)}: is {width}x{height}; two images side by side need an even width")
            files[f"images/{name}.png"] = _half(path, 0)
            files[f"drawings/{name}.png"] = _half(path, 1)
        settings = {"data.pairs": "stills", "data.condition.pictures": "[drawings]"}
        yield Part(split.name if split != folder else "", files, None, settings)


def _half(path: Path, side: int) -> Callable[[], np.ndarray]:
    def read() -> np.ndarray:
        image = images.read_image(path)
        middle = image.shape[1] // 2
        return image[:, side * middle : (side + 1) * middle]

    return read


def _openpose(folder: Path) -> Iterator[Part]:
    """Source: Cao et al., 2019: a file of keypoints for each frame of a folder of frames or of a video."""
    keypoints: dict[Path, list[Path]] = {}
    clips: dict[Path, list[Path]] = {}
    for parent, folders, names in os.walk(folder):
        folders[:] = sorted(name for name in folders if not (name.startswith(".") or paths.is_of_system(name)))
        visible = (Path(parent, name) for name in names if not (name.startswith(".") or paths.is_of_system(name)))
        for path in sorted(visible, key=paths.natural_key):
            if path.name.endswith(OPENPOSE_SUFFIX):
                keypoints.setdefault(path.parent, []).append(path)
            elif decoding.is_video(path):
                clips[path] = [path]
            elif images.is_image(path):
                clips.setdefault(path.parent, []).append(path)
    # OpenPose's renderings are named like its files of keypoints; they are not the images.
    clips = {place: files for place, files in clips.items() if not all("_rendered" in path.stem for path in files)}
    files: dict[str, Path | Callable[[], np.ndarray]] = {}
    for place, frames in keypoints.items():
        partner = _clip_of(place, folder, clips, several=len(keypoints) > 1)
        files |= _posed(paths.clip_name(partner), partner, clips[partner], frames)
    yield Part("", files, None, {"data.pairs": "sequences", "data.condition.pictures": "[openpose]"})


def _clip_of(place: Path, folder: Path, clips: Mapping[Path, list[Path]], *, several: bool) -> Path:
    """The folder of frames or the video that the keypoints in `place` belong to."""
    if place in clips:
        return place
    fitting = paths.by_clip_name(clips).get(paths.comparable(place.name), [])
    if len(clips) == 1 and not several:
        fitting = list(clips)
    if len(fitting) != 1:
        found = ", ".join(paths.display(clip.relative_to(folder)) for clip in clips) or "none"
        raise InputError(
            f"{paths.display(place)}: {len(fitting)} clips belong to these keypoints; expected one folder of frames or one video "
            f"named {paths.display(place.name)} (clips there: {found})"
        )
    return fitting[0]


def _posed(
    name: str, clip: Path, image_files: list[Path], keypoints: list[Path]
) -> Iterator[tuple[str, Path | Callable[[], np.ndarray]]]:
    """The files of one clip: its images, or the video, and a drawing for each frame."""
    source = open_source(clip)
    if clip.is_file():
        if len(keypoints) != source.count():
            raise InputError(f"{paths.display(clip)}: {source.count()} frames, but {len(keypoints)} files of keypoints")
        yield f"images/{name}{clip.suffix}", clip
        places = {path: f"{index:06d}" for index, path in enumerate(keypoints)}
    else:
        by_name = {paths.comparable(path.name.removesuffix(OPENPOSE_SUFFIX)): path for path in keypoints}
        partners = {path: by_name.get(paths.comparable(path.stem)) for path in image_files}
        alone = next((path for path, partner in partners.items() if partner is None), None)
        if alone is not None:
            raise InputError(f"{paths.display(alone)}: has no keypoints; expected {alone.stem}{OPENPOSE_SUFFIX}")
        places = {partner: path.stem for path, partner in partners.items() if partner is not None}
        for path in image_files:
            yield f"images/{name}/{path.name}", path
    points = fitted([read_points(path)[0] for path in places], source.size)
    for stem, found in zip(places.values(), points, strict=True):
        yield f"openpose/{name}/{stem}.png", _drawing(found, source.size)


def _drawing(found: PointFrame, size: tuple[int, int]) -> Callable[[], np.ndarray]:
    return lambda: draw_pose(found.people, size)


STREETS = {"cityscapes": _cityscapes, "camvid": _camvid, "kitti": _kitti, "bdd100k": _bdd100k, "carla": _carla}
"""The data sets that training reads in place."""
_READERS: dict[str, Callable[[Path], Iterator[Part]]] = {
    **{kind: partial(_splits, kind) for kind in STREETS},
    "cityscapes_sequence": _cityscapes_sequence,
    "camvid": _all_of_camvid,
    "ade20k": _ade20k,
    "coco_stuff": _coco_stuff,
    "voc": _voc,
    "mapillary": _mapillary,
    "facades": _facades,
    "openpose": _openpose,
}
_EXPECTED = {
    "cityscapes": "leftImg8bit/SPLIT/CITY/*_leftImg8bit.png and gtFine/SPLIT/CITY/*_gtFine_labelIds.png",
    "cityscapes_sequence": "leftImg8bit_sequence/SPLIT/CITY/*_leftImg8bit.png, beside it gtFine with label maps",
    "camvid": "701_StillsRaw_full and LabeledApproved_full, or train and trainannot (or train_labels)",
    "kitti": "training/image_2 and training/semantic",
    "bdd100k": "images/10k/SPLIT and labels/sem_seg/masks/SPLIT",
    "carla": "folders such as rgb and semantic_segmentation, with equal numbers in their file names",
    "ade20k": "images/SPLIT/*.jpg and annotations/SPLIT/*.png",
    "coco_stuff": "images/SPLIT/*.jpg and stuffthingmaps/SPLIT/*.png (or annotations/SPLIT), or SPLIT_img and SPLIT_label",
    "voc": "JPEGImages and SegmentationClass",
    "mapillary": "training/images/*.jpg and training/labels/*.png (or training/v1.2/labels)",
    "facades": "train, val and test with pairs in one image: the photo on the left, its drawing on the right",
    "openpose": f"files *{OPENPOSE_SUFFIX}, and their frames or video",
}

KINDS = tuple(_READERS)
"""The supported data sets."""


# --- names ------------------------------------------------------------------------------------------------------------------


def words_of(name: str) -> list[str]:
    """The words of a folder's name in lower case: train, a of trainA; jpeg, images of JPEGImages; train, annot of trainannot."""
    found = [word.lower() for word in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+", Path(name).stem)]
    parted = [re.fullmatch(r"(train|val|test)(annot)", word) for word in found]
    return [part for word, match in zip(found, parted, strict=True) for part in (match.groups() if match else (word,))]


def split_of(name: str) -> str | None:
    """The split of a folder by its name, such as train_img, test_label and trainA."""
    return next((SPLITS[word] for word in words_of(name) if word in SPLITS), None)


def one_camera(where: Path, photos: Sequence[str], maps: Sequence[str]) -> tuple[str, str]:
    """Of folders of photos and of label maps, two that belong to one camera, if possible the front one; else the first.

    Raises:
        InputError: their names state different cameras.
    """

    def rank(pair: tuple[str, str]) -> tuple[bool, ...]:
        first, second = map(_camera_of, pair)
        camera = first or second
        numbers_differ = len({tuple(re.findall(r"[0-9]+", name)) for name in pair} - {()}) > 1
        return camera not in (_FRONT, frozenset()), first != second, "left" not in camera, numbers_differ

    pairs = [pair for pair in itertools.product(photos, maps) if len(set(map(_camera_of, pair)) - {frozenset()}) < 2]
    if not pairs:
        folders = f"the photos in {paths.few(photos)} and the label maps in {paths.few(maps)}"
        raise InputError(f"{paths.display(where)}: {folders} come from different cameras, so they cannot be paired")
    best = min(pairs, key=rank)
    if any(_camera_of(name) != _camera_of(best[0]) for name in photos):
        log_once(logging.INFO, f"of several cameras, {paths.display(best[0])} and {paths.display(best[1])} are read")
    return best


def _camera_of(name: str) -> frozenset[str]:
    """Where the camera of a folder looks, by its name: front and left for rgb_front_left; nothing if it does not say."""
    return frozenset(_DIRECTIONS[word] for word in words_of(name.replace(".", "_").partition("/")[0]) if word in _DIRECTIONS)


def _below(folder: Path, name: str) -> Path | None:
    """The folder with this name in `folder` or one level deeper, as extracted from archives; or `folder` itself."""
    if folder.name == name:
        return folder
    candidates = [folder / name, *(entry / name for entry in _folders(folder))]
    return next((place for place in candidates if place.is_dir()), None)


def _nested(folder: Path, split: str | None = None) -> list[Path]:
    """The folder and two levels of subfolders, as extracted from archives; with `split`, none that is named after another."""
    levels = [[folder]]
    for _ in range(2):
        inner = (entry for place in levels[-1] for entry in _folders(place))
        levels.append([entry for entry in inner if split is None or SPLITS.get(entry.name.lower(), split) == split])
    return [place for level in levels for place in level]


def _stills_below(folder: Path, *names: str) -> dict[str, Path]:
    """The images in the first of these folders that exists, up to two levels below `folder`; none if it holds anything else."""
    places = (root / name for name in names for root in _nested(folder, split_of(name.rpartition("/")[2]) or "train"))
    found = next(filter(Path.is_dir, places), None)
    has_stills = found is not None and any(entry.is_dir() or images.is_still(entry) for entry in paths.list_folder(found))
    return find_stills(found) if found and has_stills else {}


def _folders(folder: Path) -> list[Path]:
    return [entry for entry in paths.list_folder(folder) if entry.is_dir()]


def _ending_with(found: Mapping[str, Path], ending: str) -> dict[str, Path]:
    """The files with this ending, by name without it."""
    matches = ((re.fullmatch(f"(.+?){ending}", name, re.DOTALL), path) for name, path in found.items())
    return {match[1]: path for match, path in matches if match is not None}


def _in_folder(name: str) -> str:
    """The name in a folder named after the part before its number."""
    start = name.rpartition("/")[2].rpartition("_")[0]
    return f"{start}/{name.rpartition('/')[2]}" if start else name


def _part(split: str, roles: Mapping[str, Mapping[str, Path]], table: str) -> Part:
    """The files with names present in all roles; others are left out."""
    by_role = {role: {paths.comparable(name): path for name, path in found.items()} for role, found in roles.items()}
    common = set.intersection(*(set(found) for found in by_role.values()))
    files: dict[str, Path | Callable[[], np.ndarray]] = {
        f"{role}/{name}{path.suffix.lower()}": path
        for role, found in by_role.items()
        for name, path in found.items()
        if name in common
    }
    settings = {"data.pairs": "stills", "data.condition.labels.table": TABLE_NAME}
    if "instances" in roles:
        settings["data.condition.instances"] = "instances"
    return Part(split, files, table, settings, len(by_role["images"]) - len(common))
