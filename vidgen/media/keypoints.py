"""Points of people from other programs: OpenPose JSON, COCO keypoints and results, and text files of 68 face landmarks."""

import json
import logging
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.imaging.drawings import NUM_BODY, NUM_FACE, NUM_HAND, Person
from vidgen.media.numbering import check_same_numbers

log = logging.getLogger(__name__)

_MAX_BYTES = 256 << 20
_FARTHEST = 1 << 16
_MAX_PEOPLE = 1000
_MOST_FRAMES = 10_000_000
_KEYS = {
    "pose_keypoints_2d": ("body", NUM_BODY),
    "face_keypoints_2d": ("face", NUM_FACE),
    "hand_left_keypoints_2d": ("left_hand", NUM_HAND),
    "hand_right_keypoints_2d": ("right_hand", NUM_HAND),
}
_OLD_KEYS = {"body_parts": "pose_keypoints_2d", **{key.removesuffix("_2d"): key for key in _KEYS}}
"""Names used by OpenPose before version 1.2."""

_WHOLE_BODY = {"face_kpts": ("face", 68), "lefthand_kpts": ("left_hand", NUM_HAND), "righthand_kpts": ("right_hand", NUM_HAND)}
_FEET = (19, 20, 21, 22, 23, 24)
"""The points of COCO-WholeBody beside the 17 of COCO."""

_COCO, _COCO_WHOLE_BODY = 17, 133
_COCO_OF_BODY = {
    0: 0,
    15: 2,
    16: 1,
    17: 4,
    18: 3,
    2: 6,
    3: 8,
    4: 10,
    5: 5,
    6: 7,
    7: 9,
    9: 12,
    10: 14,
    11: 16,
    12: 11,
    13: 13,
    14: 15,
}
"""COCO's point for each of BODY_25; the neck and the middle of the hips are halfway between two."""

_PARTS_OF_IMAGE = 2.0
"""Points of people this small are fractions of the image, not pixels."""
_CLEARLY_NEGATIVE = -0.1
_OUTSIDE, _MANY, _SURE = 0.05, 0.1, 0.5
_SAME_ASPECT = 1.02

NUM_LANDMARKS = 68
SUFFIXES = (".json", ".txt", ".pts")
OPENPOSE_SUFFIX = "_keypoints.json"
"""Ending of OpenPose's files, one per frame."""


@dataclass(frozen=True)
class PointFrame:
    """The points of one frame.

    Attributes:
        people: in the order of the file; empty if nobody was found.
        name: of the file, for messages.
        canvas: (height, width) of the image that the points were found in, if the file states it.
    """

    people: tuple[Person, ...]
    name: str
    canvas: tuple[int, int] | None = None

    @property
    def landmarks(self) -> np.ndarray | None:
        """(x, y) of 68 points of the first face, float [68,2]; None if there is no face or one of its points is missing."""
        for person in self.people:
            points = person.face[:NUM_LANDMARKS]
            if (points[:, 2] > 0).all():
                return points[:, :2].copy()
        return None


def read_points(
    where: str | Path,
    frame_names: Sequence[str] | None = None,
    *,
    size: tuple[int, int] | None = None,
    files: Sequence[Path] = (),
    num_frames: int | None = None,
) -> list[PointFrame]:
    """The points of all frames of a clip, in order.

    Args:
        where: a folder of OpenPose JSON files or of text files of landmarks, one per frame in natural order; one such file; a COCO
            file (`images` and `annotations`), whose frames are its images by file name; or the results of AlphaPose or MMPose for a
            clip, which list only frames with people.
        frame_names: of the clip's images, without suffix; a COCO file may list more images than these.
        size: (height, width) of the clip, to which points are scaled; without it, they stay as stored.
        files: the clip's images, whose folders distinguish images of the same name.
        num_frames: length of the clip, to complete results that leave out frames without people.

    Raises:
        InputError: there is nothing readable, a file has another number of points than its format, or the points belong to
            images of another aspect or with other numbers.
    """
    path = Path(paths.expanded(where))
    if path.is_dir():
        entries = [entry for entry in paths.list_folder(path) if entry.suffix.lower() in SUFFIXES and entry.is_file()]
        if not entries:
            raise InputError(f"{paths.display(path)}: contains no .json, .txt or .pts files of points")
        if len(files) == len(entries):  # callers report other counts
            check_same_numbers(paths.display(files[0].parent), files, paths.display(path), entries)
        found = [frame for entry in entries for frame in _read_one(entry, single=True)]
    else:
        paths.check_file(path)
        found = _read_one(path, frame_names, files, num_frames)
    return found if size is None else fitted(found, size)


def fitted(frames: Sequence[PointFrame], size: tuple[int, int]) -> list[PointFrame]:
    """The points of a clip in pixels of its frames.

    Files hold pixels of these or of larger images whose size they state, or fractions of the image, 0..1 or -1..1.

    Args:
        size: (height, width) of the frames.

    Raises:
        InputError: the points belong to images of another aspect, or to larger ones of an unknown size.
    """
    places = _places(frames)
    if not len(places):
        return [replace(frame, canvas=size) for frame in frames]
    extent = np.array([size[1], size[0]], np.float64)
    if min(size) > 2 * _PARTS_OF_IMAGE and np.abs(places).max() <= _PARTS_OF_IMAGE:
        is_signed = bool(places.min() < _CLEARLY_NEGATIVE)
        log.info("%s: its points are read as fractions of the image, %s", frames[0].name, "-1..1" if is_signed else "0..1")
        return [_moved(frame, extent / 2, 1.0, size) if is_signed else _moved(frame, extent, 0.0, size) for frame in frames]
    _check_inside([frame for frame in frames if frame.canvas is None], size)
    return [_from_canvas(frame, size) for frame in frames]


def _check_inside(frames: Sequence[PointFrame], size: tuple[int, int]) -> None:
    """Refuse the points of larger images. Detectors also guess joints beyond the edge, but with little confidence."""
    places, extent = _places(frames, _SURE), np.array(size[::-1])
    if len(places) and (share := (places > (1 + _OUTSIDE) * extent).any(1).mean()) > _MANY:
        x, y = places.max(0).round().astype(int).tolist()
        raise InputError(
            f"{frames[0].name}: {share:.0%} of the points lie outside the frames, which are {size[1]}x{size[0]},"
            f" as far as ({x}, {y})",
            hint="give the frames that the points were found in, or add their canvas_width and canvas_height to OpenPose's files",
        )


def _places(frames: Sequence[PointFrame], min_confidence: float = 0) -> np.ndarray:
    """(x, y) of all points that were found, [N,2]."""
    parts = [getattr(person, part.name) for frame in frames for person in frame.people for part in fields(person)]
    every = np.concatenate([np.zeros((0, 3)), *parts])
    places: np.ndarray = every[every[:, 2] > min_confidence, :2]
    return places


def _moved(frame: PointFrame, scale: np.ndarray, offset: float, size: tuple[int, int]) -> PointFrame:
    """The frame with its points at (place + offset) * scale; absent ones stay at 0."""

    def moved(points: np.ndarray) -> np.ndarray:
        return np.column_stack([np.where(points[:, 2:] > 0, (points[:, :2] + offset) * scale, 0), points[:, 2]])

    people = tuple(Person(**{part.name: moved(getattr(person, part.name)) for part in fields(person)}) for person in frame.people)
    return replace(frame, people=people, canvas=size)


def _from_canvas(frame: PointFrame, size: tuple[int, int]) -> PointFrame:
    if frame.canvas is None or frame.canvas == size:
        return replace(frame, canvas=size)
    (height, width), (canvas_height, canvas_width) = size, frame.canvas
    aspect = (width * canvas_height) / (height * canvas_width)
    if frame.people and max(aspect, 1 / aspect) > _SAME_ASPECT:
        raise InputError(
            f"{frame.name}: its points belong to an image of {canvas_width}x{canvas_height}, but the frames are {width}x{height},"
            " which have another aspect",
            hint="give the frames that the points were found in, or find the points in these",
        )
    return _moved(frame, np.array([width / canvas_width, height / canvas_height]), 0.0, size)


def openpose_json(frame: PointFrame) -> dict[str, Any]:
    """The people of a frame in OpenPose's format, which `read_points` reads; absent parts are empty lists."""
    people: list[dict[str, list[float]]] = []
    for person in frame.people:
        parts = {key: getattr(person, attribute) for key, (attribute, _) in _KEYS.items()}
        people.append({key: points.ravel().tolist() if points.any() else [] for key, points in parts.items()})
    canvas = {} if frame.canvas is None else {"canvas_width": frame.canvas[1], "canvas_height": frame.canvas[0]}
    return {"version": 1.3, "people": people, **canvas}


def _read_one(
    path: Path,
    frame_names: Sequence[str] | None = None,
    files: Sequence[Path] = (),
    num_frames: int | None = None,
    *,
    single: bool = False,
) -> list[PointFrame]:
    """The frames in a file; with `single`, there must be one."""
    name = paths.display(path)
    if path.suffix.lower() != ".json":
        return [PointFrame((_landmarks(path),), name)]
    content = _json(path)
    if isinstance(content, Mapping) and "annotations" in content and not single:
        return _coco(content, name, frame_names, files)
    results = _results_by_frame(content)
    if results is not None and not (single and len(results) != 1):
        counts_from_one = isinstance(content, Mapping) or any("frame_id" in item for item in content)  # as MMPose does
        return _results(results, name, frame_names, num_frames, int(counts_from_one))
    frames = content if isinstance(content, list) else [content]  # editors save the frames of a clip as one list
    if single and len(frames) != 1:
        raise InputError(f"{name}: holds {len(frames)} frames; in a folder, each file holds one", hint="give the file itself")
    return [_openpose(frame, name if len(frames) == 1 else f"{name}: frame {index}") for index, frame in enumerate(frames)]


def _json(path: Path) -> Any:
    try:
        content = json.loads(paths.read_text(path, _MAX_BYTES))
    except (ValueError, RecursionError) as error:
        raise InputError(f"{paths.display(path)}: not valid JSON ({error})") from error
    if not isinstance(content, Mapping | list) or not content:
        raise InputError(f"{paths.display(path)}: does not contain a JSON object of points")
    return content


def _openpose(content: Any, name: str) -> PointFrame:
    people = content.get("people") if isinstance(content, Mapping) else None
    if not isinstance(people, list) or len(people) > _MAX_PEOPLE:
        raise InputError(f"{name}: no list of people; an OpenPose file has the key people")
    canvas = _canvas(content, "canvas_")
    return PointFrame(tuple(_person(item, f"{name}: person {index}") for index, item in enumerate(people)), name, canvas)


def _canvas(content: Mapping[str, Any], prefix: str) -> tuple[int, int] | None:
    """(height, width) of the image that points belong to, where `content` tells."""
    sides = [content.get(f"{prefix}{side}") for side in ("height", "width")]
    if not all(isinstance(side, int | float) and 1 <= side <= _FARTHEST for side in sides):
        return None
    height, width = (round(float(side or 0)) for side in sides)
    return height, width


def _person(content: Any, where: str) -> Person:
    if not isinstance(content, Mapping):
        raise InputError(f"{where}: not a JSON object with points")
    content = {_OLD_KEYS.get(key, key): values for key, values in content.items() if values}
    unknown = [key for key, values in content.items() if isinstance(values, list) and len(values) > 2 and not key.endswith("_3d")]
    if unknown and not _KEYS.keys() & content.keys():
        raise InputError(f"{where}: has the keys {paths.few(unknown)}; expected {', '.join(_KEYS)}")
    known: dict[str, np.ndarray] = {}
    for key, (attribute, count) in _KEYS.items():
        values = content.get(key)
        if not values:  # OpenPose writes an empty list for parts that it did not look for
            known[attribute] = np.zeros((count, 3))
            continue
        points = _triples(values, f"{where}, {key}")
        if attribute == "body" and len(points) == 18:
            points = _body_of_18(points)
        if attribute == "face" and len(points) == NUM_LANDMARKS:
            points = np.concatenate([points, np.zeros((NUM_FACE - NUM_LANDMARKS, 3))])
        if len(points) != count:
            more = " (BODY_25) or 18 (COCO)" if attribute == "body" else ""
            raise InputError(f"{where}, {key}: has {len(points)} points; expected {count}{more}")
        known[attribute] = points
    return Person(**known)


def _triples(values: Any, where: str) -> np.ndarray:
    try:
        points = np.array(values, dtype=np.float64)
    except (TypeError, ValueError, OverflowError) as error:
        raise InputError(f"{where}: not numbers") from error
    if points.ndim != 1 or len(points) % 3 or not np.isfinite(points).all():
        raise InputError(f"{where}: expected x, y and score of each point in one list of finite numbers")
    _check_near(points, where)
    return points.reshape(-1, 3)


def _check_near(points: np.ndarray, where: str) -> None:
    """Check that points lie near the image.

    Raises:
        InputError: a point lies where no image reaches; drawing a curve to it would never end.
    """
    if np.abs(points).max(initial=0) > _FARTHEST:
        raise InputError(f"{where}: a point is more than {_FARTHEST} pixels away; expected positions in the image")


def _body_of_18(points: np.ndarray) -> np.ndarray:
    """BODY_25 from OpenPose's 18 points; feet are absent."""
    body = np.zeros((NUM_BODY, 3))
    body[:8] = points[:8]
    body[[9, 10, 11, 12, 13, 14]] = points[[8, 9, 10, 11, 12, 13]]
    body[[15, 16, 17, 18]] = points[[14, 15, 16, 17]]
    body[8] = _middle(points[8], points[11])
    return body


def _middle(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    return np.array([*((first[:2] + second[:2]) / 2), min(first[2], second[2])])


def _coco(content: Mapping[str, Any], name: str, frame_names: Sequence[str] | None, files: Sequence[Path]) -> list[PointFrame]:
    try:
        listed = {item["id"]: str(item["file_name"]) for item in content["images"]}
        canvases = {item["id"]: _canvas(item, "") for item in content["images"]}
        people: dict[Any, list[Person]] = {key: [] for key in listed}
        for number, item in enumerate(content["annotations"]):
            if any(item.get(key) for key in ("keypoints", *_WHOLE_BODY)):
                people[item["image_id"]].append(_coco_person(item, f"{name}: annotation {number}"))
    except (KeyError, TypeError, AttributeError) as error:
        raise InputError(f"{name}: not a file of COCO keypoints ({type(error).__name__}: {error})") from error
    frames = {key: PointFrame(tuple(people[key]), f"{name}: {paths.display(file)}", canvases[key]) for key, file in listed.items()}
    by_stem: dict[str, list[Any]] = {}
    for key, file in listed.items():
        by_stem.setdefault(paths.comparable(_parts(file)[-1]), []).append(key)
    wanted = None if frame_names is None else list(map(paths.comparable, frame_names))
    if wanted is not None and all(stem in by_stem for stem in wanted):
        places = files if len(files) == len(wanted) else [Path(stem) for stem in wanted]
        return [frames[_meant(by_stem[stem], listed, place, name)] for stem, place in zip(wanted, places, strict=True)]
    has_equal_names = any(len(keys) > 1 for keys in by_stem.values())
    order = {key: file if has_equal_names else _parts(file)[-1] for key, file in listed.items()}
    return [frames[key] for key in sorted(frames, key=lambda key: paths.natural_key(order[key]))]


def _results_by_frame(content: Any) -> dict[str, list[Any]] | None:
    """The people that a detector found in each frame, as in COCO: AlphaPose and others list them by image, MMPose by frame number,
    or without one for a single image.

    None if the file is something else.
    """
    people: dict[str, list[Any]] = {}
    if isinstance(content, Mapping) and isinstance(content.get("instance_info"), list):
        content = content["instance_info"]
    if not isinstance(content, list) or not all(isinstance(item, Mapping) for item in content):
        return None
    for item in content:
        if isinstance(item.get("instances"), list) and "frame_id" in item:
            people.setdefault(str(item["frame_id"]), []).extend(map(_flattened, item["instances"]))
        elif "keypoint_scores" in item:
            people.setdefault("", []).append(_flattened(item))
        elif "image_id" in item and "keypoints" in item:
            people.setdefault(str(item["image_id"]), []).append(item)
        else:
            return None
    return people


def _flattened(instance: Any) -> Any:
    """A person of MMPose with x, y and score of each point in one list."""
    try:
        scores = np.asarray(instance["keypoint_scores"], np.float64)
        return {"keypoints": np.column_stack([np.asarray(instance["keypoints"], np.float64)[:, :2], scores]).ravel().tolist()}
    except KeyError, TypeError, ValueError, IndexError:
        return {"keypoints": "damaged"}


def _results(
    found: Mapping[str, Sequence[Any]], name: str, frame_names: Sequence[str] | None, num_frames: int | None, first: int
) -> list[PointFrame]:
    """The frames of a clip from those with people.

    Args:
        first: the number of the first frame, unless the numbers themselves show it.
    """
    people = {
        paths.comparable(_parts(key)[-1]): tuple(_result_person(item, f"{name}: {key}") for item in items)
        for key, items in found.items()
    }
    stems: Sequence[str] = sorted(people, key=paths.natural_key)
    wanted = [] if frame_names is None else list(map(paths.comparable, frame_names))
    if any(stem in people for stem in wanted):
        stems = wanted
    elif stems and all(stem.isdecimal() for stem in stems):
        numbers = {int(stem): people[stem] for stem in stems}
        last = max(numbers)
        first = 0 if 0 in numbers else 1 if last == num_frames else first
        count = last + 1 - first if num_frames is None else max(num_frames, last + 1 - first)
        if count <= _MOST_FRAMES:
            people = {str(first + index): numbers.get(first + index, ()) for index in range(count)}
            stems = list(people)
    return [PointFrame(people.get(stem, ()), f"{name}: {stem}") for stem in stems]


def _result_person(content: Mapping[str, Any], where: str) -> Person:
    """A person with 17 points, or 133 of a whole body; the score of a point is how certain it is."""
    points = _triples(content["keypoints"], where)
    if len(points) not in (_COCO, _COCO_WHOLE_BODY):
        raise InputError(f"{where}: has {len(points)} points; COCO keypoints are {_COCO}, or {_COCO_WHOLE_BODY} of a whole body")
    body, feet, face, left, right = np.split(points, np.cumsum((_COCO, len(_FEET), NUM_LANDMARKS, NUM_HAND)))
    person = {"body": _body_of_coco(body)}
    if len(points) == _COCO_WHOLE_BODY:
        person["body"][list(_FEET)] = feet
        person["face"] = np.concatenate([face, np.zeros((NUM_FACE - NUM_LANDMARKS, 3))])
        person |= {"left_hand": left, "right_hand": right}
    return Person(**person)


def _body_of_coco(points: np.ndarray) -> np.ndarray:
    """BODY_25 from COCO's 17 points; feet are absent."""
    body = np.zeros((NUM_BODY, 3))
    for ours, theirs in _COCO_OF_BODY.items():
        body[ours] = points[theirs]
    body[1], body[8] = _middle(points[5], points[6]), _middle(points[11], points[12])
    return body


def _parts(file: str) -> list[str]:
    """The folders and the name without suffix of a path from any operating system."""
    *folders, last = file.replace("\\", "/").split("/")
    return [*folders, Path(last).stem]


def _meant(keys: Sequence[Any], listed: Mapping[Any, str], image: Path, name: str) -> Any:
    """The entry of an image in a COCO file; of several with its name, the one in folders of the same names.

    Raises:
        InputError: several fit equally well.
    """
    if len(keys) == 1:
        return keys[0]
    own = [*reversed(image.absolute().parts[:-1])]

    def shared(key: Any) -> int:
        folders = [*reversed(_parts(listed[key])[:-1])]
        return next((count for count, (one, other) in enumerate(zip(folders, own, strict=False)) if one != other), len(folders))

    best = max(map(shared, keys))
    fitting = [key for key in keys if shared(key) == best]
    if len(fitting) > 1:
        raise InputError(
            f"{name}: lists {len(keys)} images called {paths.display(image.stem)}: {paths.few([listed[key] for key in keys], 3)}",
            hint="keep the images of each in a folder with the name given in the file",
        )
    return fitting[0]


def _coco_person(content: Mapping[str, Any], where: str) -> Person:
    body = np.zeros((NUM_BODY, 3))
    if content.get("keypoints"):
        body = _body_of_coco(_seen(content["keypoints"], where, _COCO, "COCO keypoints are"))
    if content.get("foot_kpts"):
        body[list(_FEET)] = _seen(content["foot_kpts"], f"{where}, foot_kpts", len(_FEET), "expected")
    known = {}
    for key, (attribute, count) in _WHOLE_BODY.items():
        if content.get(key):
            points = _seen(content[key], f"{where}, {key}", count, "expected")
            known[attribute] = np.concatenate([points, np.zeros((NUM_FACE - count, 3))]) if attribute == "face" else points
    return Person(body, **known)


def _seen(values: Any, where: str, count: int, wanted: str) -> np.ndarray:
    """Points that are labeled, whether hidden or visible: 1 and 2 in files."""
    points = _triples(values, where)
    if len(points) != count:
        raise InputError(f"{where}: has {len(points)} points; {wanted} {count}")
    points[:, 2] = points[:, 2] > 0
    return points


def _landmarks(path: Path) -> Person:
    name = paths.display(path)
    rows: list[list[float]] = []
    for number, line in enumerate(paths.read_text(path, _MAX_BYTES).splitlines(), 1):
        if not any(rows) and not re.search(
            r"(^|[\s,;])[-+]?[\d.]+(e[-+]?\d+)?([\s,;]|$)", line.replace('"', "").lower().partition(":")[0]
        ):
            continue  # a title, column names, or the head of a .pts file
        if line.strip() == "}":
            break
        try:
            rows.append(_numbers(line))
        except ValueError as error:
            raise InputError(f"{name}: line {number}: expected x and y such as 120.5,88 ({error})") from error
    rows = [row for row in rows if row]
    widths = {len(row) for row in rows}
    if len(rows) != NUM_LANDMARKS or widths != {2}:
        found = f"{len(rows) or 'no'} lines" + (
            f" of {widths.pop()} numbers" if len(widths) == 1 else " of different lengths" if rows else " of numbers"
        )
        raise InputError(f"{name}: has {found}; a face has {NUM_LANDMARKS} lines of x,y")
    points = np.array(rows, dtype=np.float64)
    if not np.isfinite(points).all():
        raise InputError(f"{name}: holds a number that is not finite; a face has {NUM_LANDMARKS} lines of x,y")
    _check_near(points, name)
    face = np.zeros((NUM_FACE, 3))
    face[:NUM_LANDMARKS] = np.column_stack([points, np.ones(NUM_LANDMARKS)])
    return Person(np.zeros((NUM_BODY, 3)), face)


def _numbers(line: str) -> list[float]:
    """The numbers of a line; with semicolons or tabs, a comma is a decimal mark, as in much of Europe."""
    separator = next((mark for mark in ";\t" if mark in line), None)
    line = line.replace('"', "")
    cells = line.replace(",", " ").split() if separator is None else line.replace(",", ".").split(separator)
    return [float(cell) for cell in cells if cell.strip()]
