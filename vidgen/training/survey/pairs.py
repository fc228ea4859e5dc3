"""Finds the input and the target of paired video. Names propose a pair and its direction, and the pictures decide."""

import os
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import decoding, images, masks_beside, paths
from vidgen.media.folders import without_side_files
from vidgen.media.frames import open_source
from vidgen.media.places import LABELS_MARK, is_generated
from vidgen.media.sampling import spread_over
from vidgen.media.stills import match_names
from vidgen.models.conditions.settings import ConditionSettings, FileInput
from vidgen.training.data.layouts import SPLITS, split_of, words_of
from vidgen.training.data.sequences import match_sequences, paths_of
from vidgen.training.data.settings import DataSettings
from vidgen.training.data.sizes import upscale_between
from vidgen.training.data.wildcards import has_wildcard, matching_files, split_at_wildcard
from vidgen.training.survey import contents
from vidgen.training.survey.doubts import Doubt
from vidgen.training.survey.layout import Layout, pair_command, shown
from vidgen.training.survey.names import Direction, direction_of, directions_among, kind_by_name, two_families
from vidgen.training.survey.scenes import show_same_scene

_NAMES_OF_ROLES = ("target", "labels", "instances", "edges", "lines", "sketch", "style")
_MOST_TRIED = 3
"""Of the pairs that names propose, and of the clips of each."""


@dataclass(frozen=True)
class Candidate:
    """Two places that may be a pair.

    Attributes:
        data: how they would be read.
        is_one_scene: whether their pictures show the same; None if they are too blank to tell, or cannot be read.
    """

    direction: Direction
    data: DataSettings
    is_one_scene: bool | None

    @classmethod
    def at(cls, root: Path, direction: Direction) -> Candidate:
        """Look at two places under a root."""
        data = read_as_pair(root, direction.source, direction.target)
        try:
            partners = spread_over(_partners(data), 2 * _MOST_TRIED)
            return cls(direction, data, show_same_scene([(open_source(given), open_source(wanted)) for given, wanted in partners]))
        except InputError:
            return cls(direction, data, None)

    def is_pair(self) -> bool:
        """Decide it. If names and pictures leave no doubt, faults of the files are for training to report. Otherwise they count."""
        if self.direction.is_declared:
            return True
        if self.is_one_scene is False:  # a mosaic, a rough render or a map may share no edges with its target
            return self.direction.names_both_roles and not self._has_videos and not match_sequences(self.data).faults
        if self.data.upscale > 1 and not self.direction.words:  # they may be clips and their proxies
            return self.data.pairs != "sequences" and bool(self.is_one_scene)
        may_be_takes = self.data.pairs == "sequences" and (self._has_videos or not self.direction.words)
        is_certain = not may_be_takes and (self.is_one_scene or self.direction.is_named_twice)
        return is_certain or not match_sequences(self.data).faults

    def layout(self) -> Layout:
        """Return them as paired video."""
        source, _, words = self.direction
        said = " and ".join(map(repr, words))
        why = f"the word{'s' * (len(words) > 1)} {said} in {'their names' if len(words) > 1 else 'the name'}"
        notes = (f"{shown(self.data.root, source)} is the input, by {why}",) if words and not self.direction.is_declared else ()
        return Layout(self.data, self.data.condition.pictures[0], notes, is_direction_guessed=not words and self.data.upscale == 1)

    def doubts(self) -> tuple[Doubt, ...]:
        """Say why they are not read as a pair, if they looked like one. That is a fault if their names leave no other reading."""
        root, (source, target, words) = self.data.root, self.direction
        both, command = f"{shown(root, source)} and {shown(root, target)}", pair_command(root, source, target)
        if self.is_one_scene and (faults := match_sequences(self.data).faults):
            if self.direction.names_both_roles:
                hint = "make the two sides match; to learn from one of them alone, name it instead of the folder"
                return (Doubt("fault", f"{both} show the same scene, but cannot be paired; {faults[0]}", hint),)
            text = f"{both} show the same scene, but are not read as a pair; {faults[0]}"
        elif self.is_one_scene:
            other = "" if words else f"; or: {pair_command(root, target, source)}"
            text = f"{both} show the same scene, but are not read as a pair; to translate one into the other: {command}{other}"
        elif self.direction.is_named_twice:
            text = f"{both} are named like a pair, but do not show the same scene; to pair them all the same: {command}"
        else:
            return ()
        return (Doubt("note", text),)

    @property
    def _has_videos(self) -> bool:
        return any((self.data.root / place).is_file() for place in self.direction[:2])


def given_pair(source: Path, target: Path) -> Layout:
    """Return the data set in which one clip, folder of clips or pattern is the input for another."""
    source, target = (Path(os.path.abspath(path)) if path.name in ("", "..") else path for path in (source, target))
    root, place = split_at_wildcard(target)
    folder = os.path.abspath(source)
    with suppress(ValueError):  # on Windows, there is no relative path to another drive
        folder = Path(os.path.relpath(source.parent.resolve() / source.name, root.resolve())).as_posix()
    data = read_as_pair(root, folder, place, is_given=True)
    return Layout(data, data.condition.pictures[0])


def read_as_pair(root: Path, source: str, target: str, *, is_given: bool = False) -> DataSettings:
    """Return the settings for two places: as clips if that pairs the same files as their names do, and otherwise as stills.

    Args:
        is_given: whether the user paired the places. Equally many files with unrelated names are then paired in order.
    """
    condition = ConditionSettings(pictures=(f"./{source}" if source in _NAMES_OF_ROLES else source,))
    data = DataSettings(root=root, target=target, condition=condition)
    with suppress(InputError):  # it is reported when they are opened
        if any(_are_stills(_images_of_clip(given), _images_of_clip(wanted), is_given) for given, wanted in _partners(data)):
            data = data.model_copy(update={"pairs": "stills"})
        data = data.model_copy(update={"upscale": _upscale_of(data)})
    return data


def _upscale_of(data: DataSettings) -> int:
    """Return how many times as large the first target is as its input, or 1 if no model could learn that."""
    ratios = (upscale_between(open_source(given).size, open_source(wanted).size) for given, wanted in _partners(data))
    return next(ratios, None) or 1


def are_crossed(first: Sequence[Path], second: Sequence[Path]) -> bool:
    """Whether two lists of images have no frame numbers, and their order would pair other files than their names do."""
    if not first or not second or any(paths.frame_numbers(files) is not None for files in (first, second)):
        return False
    names = _matched_names(first, second)
    return names[0] != names[1]


def first_pair(root: Path, directions: Sequence[Direction]) -> tuple[Layout | None, list[Candidate]]:
    """Try some directions in turn. Return the first that is a pair, and those that were refused before it."""
    refused: list[Candidate] = []
    for direction in directions[:_MOST_TRIED]:
        candidate = Candidate.at(root, direction)
        if candidate.is_pair():
            return candidate.layout(), refused
        refused.append(candidate)
    return None, refused


def has_pair_of_folders(root: Path, folders: Sequence[str]) -> bool:
    """Whether two of some folders are both named as sides, and hold a pair."""
    named = [direction for direction in directions_among(folders) if direction.is_named_twice]
    filled = [direction for direction in named if all(contents.holds_frames(root / name) for name in direction[:2])]
    return first_pair(root, filled)[0] is not None


def pair_of_videos(root: Path, entries: Sequence[Path]) -> tuple[Direction | None, tuple[Doubt, ...]]:
    """Find a video among the entries that is named as the partner of another video or of a folder, and return any doubts.

    Videos such as take_a and take_b are two clips, unlike train_A and train_B. So are walk and walk_final, among further videos.
    """
    videos = [entry.name for entry in _footage(entries) if entry.is_file()]
    folders = [entry.name for entry in entries if entry.is_dir()]
    named = [name for name in videos if split_of(name) or "a" not in words_of(name)]
    directions = [
        direction
        for direction in directions_among([name for name in (*named, *folders) if split_of(name) in (None, "train")])
        if sum(name in videos for name in direction[:2]) >= (1 if direction.is_named_twice else 2)
        and not (len(videos) > 2 and direction.is_version)
    ]
    layout, refused = first_pair(root, directions)
    if layout is not None:
        return directions[len(refused)], ()
    if not refused and len(videos) == 2 and _have_equal_lengths(root, videos):
        refused = [Candidate.at(root, Direction(videos[0], videos[1]))]
    return None, refused[0].doubts() if refused else ()


def pair_of_families(root: Path, within: str = "") -> tuple[Layout | None, tuple[Doubt, ...]]:
    """Find both sides among the entries of one folder, as in `01_hazy.jpg` and `01_GT.jpg`, and return any doubts.

    Args:
        within: the place of that folder, or of several such folders, ending with a slash.
    """
    folders = list(filter(Path.is_dir, matching_files(root, within).values())) if has_wildcard(root, within) else [root / within]
    sampled = [entry for folder in spread_over(folders, contents.NUM_COMPARED) for entry in _footage(paths.list_folder(folder))]
    entries = list({entry.name: entry for entry in sampled if not _names_a_part(entry)}.values())
    masks = sorted(masks_beside.find_masks(list(filter(images.is_still, entries))))
    patterns = None if masks and not contents.holds_photos(masks[0]) else two_families(entries)
    if patterns is None:
        return None, ()
    first, second = (within + pattern for pattern in patterns)
    candidate = Candidate.at(root, direction_of(first, second) or Direction(first, second))
    is_named = candidate.direction.words not in ((), ("a",))
    if is_named and not _has_label_maps(entries, patterns) and candidate.is_pair():
        return candidate.layout(), ()
    return None, candidate.doubts() if candidate.is_one_scene and not masks else ()


def sides_in_shots(root: Path, shots: Sequence[str]) -> list[str]:
    """Return the names that most of some folders hold, as `blur` and `sharp` in `SHOT/`; none if label maps are among them."""
    inside = {shot: [entry.name for entry in _footage(paths.list_folder(root / shot), with_images=False)] for shot in shots}
    counts = Counter(name for names in inside.values() for name in names)
    sides = [name for name, count in counts.items() if 2 * count > len(shots) and name.lower() not in SPLITS]
    named_as_maps = [name for name in sides if kind_by_name(name) in ("labels", "instances")]
    return sides if all(_is_photo_side(root, inside, name) for name in named_as_maps) else []


def pair_in_shots(root: Path, shots: Sequence[str], directions: Sequence[Direction]) -> Layout | None:
    """Try some directions between the sides inside each of some folders."""
    used = [shot for shot in shots if "eval" not in words_of(shot)] or list(shots)
    folder = used[0] if len(used) == 1 else "*"
    likely = (each for each in directions[:_MOST_TRIED] if not _has_rivals(each, directions) or _is_usual_pair(root, used, each))
    layout = first_pair(root, [_within(folder, each) for each in likely])[0]
    if layout is None:
        return None
    return _of_shots_only(layout, used) if len(used) > 1 else replace(layout, notes=(*layout.notes, *_left_out(root, shots, used)))


def _within(folder: str, direction: Direction) -> Direction:
    return direction._replace(source=f"{folder}/{direction.source}", target=f"{folder}/{direction.target}")


def _has_rivals(direction: Direction, directions: Sequence[Direction]) -> bool:
    """Whether only the alphabet chooses one of its sides, as for `input` among the results of several methods."""
    return not direction.is_named_twice and sum(other.words == direction.words for other in directions) > 1


def _is_usual_pair(root: Path, shots: Sequence[str], direction: Direction) -> bool:
    """Whether two sides show the same scene in most shots."""
    compared = spread_over(shots, 2 * _MOST_TRIED)
    return 2 * sum(Candidate.at(root, _within(shot, direction)).is_one_scene is False for shot in compared) < len(compared)


def _have_equal_lengths(root: Path, videos: Sequence[str]) -> bool:
    try:
        return len({open_source(root / name).count() for name in videos}) == 1
    except InputError:
        return False


def _left_out(root: Path, shots: Sequence[str], used: Sequence[str]) -> Iterator[str]:
    if others := [shot for shot in shots if shot not in used]:
        yield f"it leaves out {paths.few([os.fspath(root / shot) for shot in others])}, by the name"


def _of_shots_only(layout: Layout, shots: Sequence[str]) -> Layout:
    """Select the sequences of some shots, if the wildcard also matches those of another split."""
    names = [sequence.name for sequence in match_sequences(layout.data).sequences]
    chosen = tuple(name for name in names if name.partition("/")[0] in map(paths.comparable, shots))
    if len(chosen) in (0, len(names)):
        return layout
    others = list(dict.fromkeys(name.partition("/")[0] for name in names))
    notes = (*layout.notes, *_left_out(layout.data.root, others, shots))
    return replace(layout, data=layout.data.model_copy(update={"sequences": chosen}), notes=notes)


def _is_photo_side(root: Path, inside: dict[str, list[str]], side: str) -> bool:
    shot = next(shot for shot, names in inside.items() if side in names)
    return contents.holds_photos(root / shot / side)


def _names_a_part(entry: Path) -> bool:
    """Whether a folder or video is named as a split or as maps. Its name then has a meaning of its own."""
    is_of_maps = kind_by_name(entry.name) in ("labels", "instances") and "gt" not in words_of(entry.name)
    return (entry.is_dir() or decoding.is_video(entry)) and (is_of_maps or split_of(entry.name) is not None)


def _has_label_maps(entries: Sequence[Path], patterns: Sequence[str]) -> bool:
    firsts = (next((entry for entry in entries if entry.match(pattern)), None) for pattern in patterns)
    return any(first is not None and contents.holds_label_maps(first) for first in firsts)


def _footage(entries: Sequence[Path], *, with_images: bool = True) -> list[Path]:
    """Return the folders and videos among some entries, without those that vidgen wrote; or the images, if they are more."""
    clips = [entry for entry in entries if entry.is_dir() or (decoding.is_video(entry) and not is_generated(entry))]
    clips = [clip for clip in without_side_files(clips) if not clip.stem.endswith(LABELS_MARK)]
    frames = [entry for entry in entries if with_images and (images.is_still(entry) or images.is_dpx_or_exr(entry))]
    return max(clips, frames, key=len)


def _partners(data: DataSettings) -> list[tuple[Path, Path]]:
    """Return the clips or stills of both sides that have the same name, or else all of them in order."""
    found = {role.name: paths_of(data, role) for role in (*data.condition.file_inputs, FileInput("target", "picture", data.target))}
    given, wanted = (match_names(found) if data.pairs == "stills" else found).values()
    by_name = [(path, wanted[name]) for name, path in given.items() if name in wanted]
    return by_name or list(zip(given.values(), wanted.values(), strict=False))


def _images_of_clip(clip: Path) -> list[Path]:
    if os.path.lexists(clip) or not paths.is_glob(clip.name) or paths.split_cut(os.fspath(clip))[1]:
        return contents.images_in(clip)
    return list(filter(images.is_still, paths.matching_glob(os.fspath(clip))))


def _are_stills(given: Sequence[Path], wanted: Sequence[Path], may_differ_in_names: bool) -> bool:
    """Whether two lists of images must be paired by name."""
    if given and contents.have_several_sizes(wanted):
        return True
    if not are_crossed(given, wanted):
        return False
    first, second = _matched_names(given, wanted)
    return not (may_differ_in_names and len(given) == len(wanted) and set(first).isdisjoint(second))


def _matched_names(*sides: Sequence[Path]) -> list[list[str]]:
    names = match_names({str(number): {file.stem: file for file in files} for number, files in enumerate(sides)})
    return [list(found) for found in names.values()]
