"""Tells what each folder of one data set is for: real images, label maps, the input of a pair, or clips of their own."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.labels import LabelTable
from vidgen.models.conditions.settings import ConditionSettings, LabelSettings
from vidgen.training.data.layouts import CLASS_LISTS, one_camera, words_of
from vidgen.training.data.sequences import match_sequences
from vidgen.training.data.settings import DataSettings
from vidgen.training.survey import contents
from vidgen.training.survey.layout import Layout
from vidgen.training.survey.names import GROUND_TRUTH, Direction, Kind, direction_of, directions_among, kind_by_name, own_words
from vidgen.training.survey.pairs import Candidate, are_crossed, first_pair, pair_in_shots, pair_of_families, sides_in_shots

_MOST_COMPARED = 3
"""With so many other folders the target is compared, before all are taken for separate clips."""


@dataclass(frozen=True)
class _Roles:
    """The folders of a data set.

    Attributes:
        pictures: those of images, beginning with the likeliest target.
    """

    pictures: list[str]
    labels: str | None
    instances: str | None


def layout_of(root: Path, names: Sequence[str], *, is_all: bool = False) -> Layout:
    """Return how to read some folders or videos under a root. Label maps take precedence over a paired input.

    Args:
        is_all: whether the root holds no footage of another split.
    """
    roles = _roles_of(root, names)
    if roles.labels is not None or not roles.pictures:
        return Layout(_settings_of(root, roles, names[0]))
    pair, refused = _find_pair(root, roles.pictures)
    if pair is not None:
        return _with_other_inputs(pair, roles)
    doubts = refused[0].doubts() if refused else ()
    if is_all and roles.instances is None and (clips := _as_clips(root, roles.pictures, refused)):
        return replace(clips, doubts=doubts)
    return Layout(_settings_of(root, roles, names[0]), doubts=doubts)


# --- label maps and real images ---------------------------------------------------------------------------------------------


def _roles_of(root: Path, names: Sequence[str]) -> _Roles:
    kinds = _kinds_of(root, names)
    targets, unknown, labels, instances = (
        [name for name, found in kinds.items() if found == kind] for kind in ("target", None, "labels", "instances")
    )
    labels.sort(key=_is_not_plain)
    if not labels and len(names) > 1:
        labels = _label_maps_among(root, [*unknown, *(targets if len(targets) > 1 else ())])
        targets, unknown = ([name for name in some if not _covers(name, labels)] for some in (targets, unknown))
    if not targets and unknown:
        targets, unknown = unknown[-1:], unknown[:-1]
    if not labels and len(unknown) == 1 and words_of(unknown[0])[-1:] == ["a"] and contents.holds_ids(root / unknown[0]):
        labels, unknown = unknown, []
    if targets and labels:
        photos, maps = one_camera(root, targets, labels)
        targets, labels = [photos, *(name for name in targets if name != photos)], [maps]
    return _Roles([*targets, *unknown], next(iter(labels), None), next(iter(instances), None))


def _kinds_of(root: Path, names: Sequence[str]) -> dict[str, Kind | None]:
    """Return what the name of each folder suggests, unless its content speaks against it. The target of a pair comes first."""
    kinds = {name: kind_by_name(name) for name in names}
    pictures = [name for name, kind in kinds.items() if kind in ("target", None)]
    for name in names:
        if kinds[name] == "labels" and any(_is_target_of(root, name, other) for other in pictures[:_MOST_COMPARED]):
            kinds[name] = "target"
    pair = next(iter(directions_among([name for name, kind in kinds.items() if kind in ("target", None)])), None)
    if pair is None or not pair.is_named_twice or (kinds[pair.target] is None and GROUND_TRUTH & set(pair.words)):
        return kinds  # a ground truth may consist of label maps
    first: dict[str, Kind | None] = {pair.target: "target", pair.source: None}
    return first | {name: kind for name, kind in kinds.items() if name not in first}


def _is_target_of(root: Path, name: str, other: str) -> bool:
    """Whether a folder that is named like label maps, as `gt` is, holds the targets of another one instead."""
    direction = direction_of(other, name)
    if direction is not None and direction.is_named_twice and own_words(name, other) == {"gt"}:
        return not contents.holds_ids(root / name)
    if not all(contents.holds_photos(root / place) for place in (name, other)):
        return False
    return bool(Candidate.at(root, Direction(other, name)).is_one_scene)


def _is_not_plain(name: str) -> bool:
    """Whether the name of a folder of label maps has several words."""
    return re.fullmatch(r"[a-z]+", Path(name).stem.lower()) is None


def _label_maps_among(root: Path, names: Sequence[str]) -> list[str]:
    """The folders whose files are label maps, whatever they are called; or their subfolder for labels, as in v1.2/labels."""
    found = []
    for name in names:
        inner = [entry.name for entry in paths.list_folder(root / name) if entry.is_dir()] if (root / name).is_dir() else []
        place = next((f"{name}/{entry}" for entry in inner if kind_by_name(entry) == "labels"), name)
        if contents.holds_label_maps(root / place):
            found.append(place)
    return found


def _covers(name: str, places: Sequence[str]) -> bool:
    return any(Path(place).is_relative_to(name) for place in places)


def _settings_of(root: Path, roles: _Roles, any_name: str) -> DataSettings:
    """Return the settings that read all other folders as inputs of the likeliest target."""
    target, *others = roles.pictures or [roles.labels or any_name]
    condition = ConditionSettings(
        labels=None if roles.labels is None else LabelSettings(folder=roles.labels, table=_table_of(root, roles.labels)),
        pictures=tuple(f"./{name}" if name == "target" else name for name in others),
        instances=roles.instances if roles.instances != target else None,
    )
    is_of_stills = contents.differ_in_size(root / target) or (
        roles.labels is not None and are_crossed(contents.images_in(root / target), contents.images_in(root / roles.labels))
    )
    return DataSettings(root=root, target=target, condition=condition, pairs="stills" if is_of_stills else "sequences")


def _table_of(root: Path, folder: str) -> str:
    """The table for a folder of label maps. Mapillary Vistas keeps that of SPLIT/v2.0/labels in config_v2.0.json."""
    listed = Path("..", f"config_{Path(folder).parts[0]}.json")
    return listed.as_posix() if (root / listed).is_file() else table_beside(root)


def table_beside(root: Path, folder: str = "") -> str:
    """The class list of an annotation tool under the root; without one, every value is a class."""
    for name in CLASS_LISTS:
        with suppress(InputError):
            if (root / folder / name).is_file() and LabelTable.from_file(root / folder / name):
                return (Path(folder) / name).as_posix()
    return "discover"


# --- pairs and clips --------------------------------------------------------------------------------------------------------


def _find_pair(root: Path, pictures: Sequence[str]) -> tuple[Layout | None, list[Candidate]]:
    """Find paired video among or inside some folders, first where names give its direction. Also return what was refused."""
    named = _named_directions(pictures)
    pair, refused = first_pair(root, named)
    may_be_shots = pair is not None and named[len(refused)].is_declared  # such as a and b
    if not may_be_shots and (pair is not None or _is_data_set(pictures)):
        return pair, refused
    shots = [name for name in pictures if (root / name).is_dir() and "/" not in name]
    sides = sides_in_shots(root, shots)
    if may_be_shots:
        return pair_in_shots(root, shots, [each for each in directions_among(sides) if each.is_named_twice]) or pair, refused
    if shots and (pair := pair_in_shots(root, shots, directions_among(sides)) or _pair_of_files(root, shots)):
        return pair, refused
    if not refused and len(pictures) == 2 and kind_by_name(pictures[0]) != "target":
        pair, refused = first_pair(root, [Direction(pictures[1], pictures[0])])
    if pair is not None or len(sides) != 2 or any(candidate.is_one_scene for candidate in refused):
        return pair, refused
    if len(shots) > 1:
        return pair_in_shots(root, shots, [Direction(sides[0], sides[1])]), refused
    return None, [Candidate.at(root, Direction(f"{shots[0]}/{sides[0]}", f"{shots[0]}/{sides[1]}"))]  # they may be two takes


def _named_directions(pictures: Sequence[str]) -> list[Direction]:
    """Return the directions that names give. A folder `labels` is only among the pictures if it holds the targets."""
    labels = [name for name in pictures if kind_by_name(name) == "labels"]
    into_labels = [Direction(other, name, ("label",)) for name in labels for other in pictures if other != name]
    named = directions_among(pictures)
    if _is_data_set(pictures[:1]):
        named = [direction for direction in named if not direction.only_lies_beside(pictures[0])]
    return named or into_labels


def _is_data_set(pictures: Sequence[str]) -> bool:
    """Whether one folder is named like `images`. It stands by itself, so what lies beside it needs a word for its role."""
    named = [name for name in pictures if kind_by_name(name) == "target"]
    return len(named) == 1 and "target" not in words_of(named[0])


def _pair_of_files(root: Path, folders: Sequence[str]) -> Layout | None:
    """Find both sides among the files of each folder, or of each of its subfolders."""
    within = f"{folders[0]}/" if len(folders) == 1 else "*/"
    has_subfolders = any(map(Path.is_dir, paths.list_folder(root / folders[0])))
    return pair_of_families(root, within)[0] or (pair_of_families(root, f"{within}*/")[0] if has_subfolders else None)


def _with_other_inputs(pair: Layout, roles: _Roles) -> Layout:
    """Add the folders that lie beside a pair. Training does not read them, but a `ClipDataset` does."""
    data, source = pair.data, str(pair.source)
    if data.target not in roles.pictures:
        return pair
    others = [name for name in roles.pictures if name not in (data.target, source.removeprefix("./"))]
    condition = ConditionSettings(pictures=(source, *others), instances=roles.instances)
    return replace(pair, data=data.model_copy(update={"condition": condition}))


def _as_clips(root: Path, pictures: Sequence[str], refused: Sequence[Candidate]) -> Layout | None:
    """Read all folders as clips of their own, unless they are several views of the same frames."""
    target, *others = pictures
    if not others or _is_data_set(pictures):
        return None
    candidates = refused or [Candidate.at(root, Direction(other, target)) for other in others[:_MOST_COMPARED]]
    if any(candidate.is_pair() for candidate in candidates):
        return None
    is_of_stills = any(contents.differ_in_size(root / name) for name in pictures)
    has_clips_inside = all((root / name).is_dir() and not contents.images_in(root / name) for name in pictures)
    data = DataSettings(root=root, target="*/*" if has_clips_inside else ".", pairs="stills" if is_of_stills else "sequences")
    if not is_of_stills and len(match_sequences(data).sequences) < len(pictures):
        return None
    return Layout(data, notes=(f"it learns from {paths.few(sorted(pictures, key=paths.natural_key))} as separate clips",))
