"""Whether a video of a project holds pictures, label maps, depth or a matte, and what it is measured against."""

import functools
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from vidgen.app.studio.projects import Project, version_of
from vidgen.app.studio.recognition import VideoKind, recognize_kind
from vidgen.app.studio.reels import Reel, reels_of
from vidgen.app.studio.results import Word, option


@dataclass(frozen=True)
class Subject:
    """A reel as `vidgen evaluate` and `vidgen deflicker` take it.

    Attributes:
        kind: None if only the user can tell.
        source: the label maps of a street, or the footage of maps; cut to its length.
    """

    reel: Reel
    kind: VideoKind | None
    source: Path | None

    @property
    def lacks(self) -> str | None:
        """What must be given before it can be measured: its `kind` or its `footage`."""
        if self.kind is None:
            return "kind"
        return "footage" if self.kind != "pictures" and self.source is None else None

    @property
    def options(self) -> list[Word]:
        """Those that tell a command what it holds."""
        is_evident = self.kind == "pictures" and _recognized(self.reel.path, version_of(self.reel.path)) != "labels"
        return [*([] if is_evident else option("kind", self.kind)), *(option("source", self.source) if self.source else [])]


def subjects_of(project: Project, known: Mapping[str, VideoKind]) -> dict[str, Subject]:
    """Describe all reels.

    Args:
        known: the kinds as which some were measured earlier.
    """
    details, reels = project.details(), reels_of(project)
    origins = {name: _origin(reels, name) for name in reels}
    kinds = {name: details.kinds.get(origin) or known.get(origin) or _kind(reels[origin]) for name, origin in origins.items()}
    filmed = [name for name, reel in reels.items() if reel.result is None and kinds[name] == "pictures"]
    footage = details.footage or (filmed[0] if len(filmed) == 1 else None)
    subjects = {}
    for name, reel in reels.items():
        made, kind = reels[origins[name]].result, kinds[name]
        if made is None:
            source = None if kind == "pictures" or footage not in reels else reels[footage].path
        elif (before := made.record.before) in reels and (kind == "pictures") != (kinds[before] == "pictures"):
            is_whole = reels[before].num_frames == reel.num_frames
            source = reels[before].path if is_whole else Path(f"{reels[before].path}[0:{reel.num_frames}]")
        else:
            source = None
        subjects[name] = Subject(reel, kind, source)
    return subjects


def _origin(reels: Mapping[str, Reel], name: str) -> str:
    """Return the reel of which one is the steadied version, or else itself."""
    result = reels[name].result
    before = result.record.before if result is not None and result.record.kind == "steadied" else None
    return _origin(reels, before) if before is not None and before in reels else name


def _kind(reel: Reel) -> VideoKind | None:
    if reel.kind != "pictures":
        return "labels"
    if reel.result is not None:
        return "matte" if reel.result.record.kind == "matte" else "pictures"
    return _recognized(reel.path, version_of(reel.path))


@functools.lru_cache(256)
def _recognized(path: Path, _version: str) -> VideoKind | None:
    return recognize_kind(path)
