"""A change to learn: a clip with its corrected version, or with a few corrected frames. It is examined as the commands do."""

import functools
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from pydantic import Field

from vidgen.app.studio.drafts import Draft
from vidgen.app.studio.edits import Document
from vidgen.app.studio.projects import Project
from vidgen.editing.stylization import correction
from vidgen.editing.stylization.keyframes import read_keys
from vidgen.errors import InputError
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.system import durable
from vidgen.training.plan import Request, plan
from vidgen.training.survey import survey
from vidgen.training.survey.doubts import refuse_faults
from vidgen.training.survey.names import direction_of
from vidgen.training.survey.pair_checks import check_pairs
from vidgen.training.survey.pairs import pair_of_videos

_COMPARED_SIZE = (64, 64)
_THUMBNAIL_LEVELS = 4
"""At that size, a thumbnail differs from its frame by less than this, on average."""
_KEYS_PER_SECOND = 1


class Learned(Document):
    """A model of the change.

    Attributes:
        number: its name in the project's `models`.
        method: `pairs`, or the one that `vidgen keyframes` chose.
        comparison: as `vidgen train` reports it, but without the picture.
        is_outdated: whether other corrections were dropped since.
    """

    number: int = Field(ge=1)
    method: str = "pairs"
    comparison: dict[str, Any] | None = None
    is_outdated: bool = False


class Change(Document):
    """The content of `change.json`.

    Attributes:
        source, target: the reels of the original and of the corrected clip.
        frames: instead of a target, the id of the corrected frames among the project's files.
        is_guessed: whether nothing says which of two videos is the original.
        learned, learned_backward: the latest model from the source to the target, and that of the other direction.
    """

    source: str | None = None
    target: str | None = None
    frames: str | None = Field(default=None, max_length=200)
    is_guessed: bool = False
    learned: Learned | None = None
    learned_backward: Learned | None = None

    @classmethod
    def of(cls, project: Project) -> Change:
        """Return the stored change. Without one, it leads between two videos as their names say, or else from the first."""
        if project.change.is_file():
            return cls.read(project.change)
        if len(names := project.details().videos) != 2:
            return cls()
        direction = direction_of(names[0], names[1])
        change = cls(source="video-1", target="video-2", is_guessed=direction is None)
        return change.swapped() if direction is not None and direction.source == names[1] else change

    def swapped(self) -> Change:
        """Return the change in the other direction."""
        return Change(source=self.target, target=self.source, learned=self.learned_backward, learned_backward=self.learned)

    def with_models_of(self, earlier: Change) -> Change:
        """Return it with the models of the change that it replaces."""
        alike = earlier if earlier.source == self.source else earlier.swapped()
        models = {"learned": alike.learned, "learned_backward": alike.learned_backward}
        return self.model_copy(update={name: one and one.model_copy(update={"is_outdated": True}) for name, one in models.items()})

    def save(self, project: Project) -> None:
        """Write `change.json`."""
        durable.write_json(project.change, self.model_dump())


def named_change(project: Project) -> Change | None:
    """Return the change between a project's two videos, if `vidgen train` would read their folder as a pair."""
    names, folder = project.details().videos, project.folder / "videos"
    direction, _ = pair_of_videos(folder, [folder / name for name in names]) if len(names) == 2 else (None, ())
    if direction is None:
        return None
    source, target = (f"video-{names.index(name) + 1}" for name in (direction.source, direction.target))
    return Change(source=source, target=target)


def are_corrected_frames(stills: Sequence[Path], clip: Path) -> bool:
    """Tell whether all images show frames of a clip, and are not merely its thumbnails."""
    try:
        source = open_source(clip)
        keys = read_keys(stills, source)
    except InputError:
        return False

    def small(pixels: np.ndarray) -> np.ndarray:
        return resize_image(np.ascontiguousarray(pixels[..., :3]), _COMPARED_SIZE).astype(np.float32)

    differences = (np.abs(small(key) - small(source.read(index, index + 1)[0].pixels)).mean() for index, key in keys.items())
    return any(difference > _THUMBNAIL_LEVELS for difference in differences)


@dataclass(frozen=True)
class Examination:
    """What a training would do.

    Attributes:
        reasons, doubts: a sentence each.
        sides: for corrected frames, the clip's own ones and the corrected ones.
    """

    reasons: tuple[str, ...]
    doubts: tuple[str, ...] = ()
    sides: tuple[Draft, Draft] | None = None


@functools.lru_cache(maxsize=8)
def examine_pair(source: Path, target: Path, _versions: str) -> Examination:
    """Survey two clips and plan their training, as `vidgen train SOURCE --target TARGET` does.

    Raises:
        InputError: they are no pair.
    """
    found = survey(source, target)
    checked = check_pairs(found.sequences)
    doubts = refuse_faults(checked.doubts)
    planned = plan(found.with_change_measured(checked.alignment), Request(has_time_limit=True))
    return Examination(planned.reasons, (*planned.warnings, *doubts))


@functools.lru_cache(maxsize=2)
def examine_frames(clip: Path, frames: Path, _versions: str) -> Examination:
    """Place corrected frames in their clip, and choose the method, as `vidgen keyframes` does.

    Raises:
        InputError: they do not belong to it.
    """
    source = open_source(clip)
    keys = read_keys([frames], source)
    originals, corrected = (Draft(source.size, _KEYS_PER_SECOND, len(keys)) for _ in range(2))
    for index, key in keys.items():
        originals.add(source.read(index, index + 1)[0].pixels)
        corrected.add(np.ascontiguousarray(key[..., :3]))
    placed = f"you corrected frame{'s' * (len(keys) > 1)} {', '.join(map(str, keys))} of {source.count()}"
    if correction.keeps_detail(source, keys):
        method = "the clip's detail is kept, so the model learns a correction of color and light"
    else:
        method = "the clip's detail is painted over, so the strokes follow its motion, and the model learns their style"
    return Examination((placed, method), sides=(originals, corrected))
