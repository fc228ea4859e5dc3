"""Routes for the player, which shows every video of a project as a reel of JPEG frames.

So it can show what browsers cannot decode, such as label maps and ProRes, and both sides of its wipe are always the same frame.
A reel is named `clip`, `video-1` for the first of several videos, `file-1` for a further clip, or like its result: `001`.
"""

import functools
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import zip_longest
from pathlib import Path
from typing import Any

from fastapi import FastAPI
from fastapi.responses import Response

from vidgen.app.studio.projects import Clip, Project, as_displayed, canvas_size, version_of
from vidgen.app.studio.results import SavedResult, results_of
from vidgen.app.studio.state import Studio
from vidgen.errors import InputError
from vidgen.media.images import encode_jpeg
from vidgen.media.imaging.conditions import resize_image

_THUMBNAIL_HEIGHT = 72
_JPEG_QUALITY = 90
_KEPT = {"Cache-Control": "max-age=86400"}


@dataclass(frozen=True)
class Reel:
    """A video of a project.

    Attributes:
        kind: as for `Clip`.
        result: None for what the user gave.
    """

    title: str
    path: Path
    kind: str = "pictures"
    result: SavedResult | None = None

    @property
    def num_frames(self) -> int:
        """The length of the video."""
        return int(_facts(self.path, self.kind, version_of(self.path))["frames"])


def reels_of(project: Project) -> dict[str, Reel]:
    """By name: what the user gave, and then the results."""
    details = project.details()
    reels = {
        f"video-{number}": Reel(title or Path(name).stem, project.folder / "videos" / name)
        for number, (name, title) in enumerate(zip_longest(details.videos, details.titles[: len(details.videos)]), 1)
    }
    if details.clip is not None:
        reels["clip"] = Reel(details.name, project.folder / details.clip, project.clip_kind)
    for file in details.further:
        with suppress(InputError):  # it was deleted to save space
            reels[_reel_of_file(file)] = Reel(Path(file).stem, project.file(file))
    for name, reel in reels.items():
        if details.kinds.get(name) == "labels" and reel.kind == "pictures":
            reels[name] = replace(reel, kind="maps")
    for result in results_of(project):
        steadied = reels.get(result.record.before or "") if result.record.kind == "steadied" else None
        kind = steadied.kind if steadied else "maps" if result.record.kind == "labels" else "pictures"
        reels[result.id] = Reel(result.title, result.path, kind, result)
    return reels


def add_clip(project: Project, file: str) -> str:
    """Make one of a project's files a reel, and return its name.

    Raises:
        InputError: there is no such file, or it cannot be played.
    """
    path = project.file(file)
    _facts(path, "pictures", version_of(path))
    project.update(further=list(dict.fromkeys([*project.details().further, file])))
    return _reel_of_file(file)


def _reel_of_file(file: str) -> str:
    return f"file-{file.partition('/')[0]}"


def find_reel(project: Project, name: str) -> Reel:
    """The reel with a name.

    Raises:
        InputError: there is none.
    """
    if (reel := reels_of(project).get(name)) is None:
        raise InputError(f"{name[:80]}: no such video")
    return reel


def describe_reels(project: Project) -> list[dict[str, Any]]:
    """For the page; a result that cannot be read is left out."""
    content = project.content()
    current = {None, content, project.tracks()}
    described = []
    for name, reel in reels_of(project).items():
        version = version_of(reel.path)
        try:
            facts = _facts(reel.path, reel.kind, version)
        except InputError:
            if reel.result is None:
                raise
            continue
        url = f"api/projects/{project.id}/reels/{name}?version={version}-{reel.kind}&frame="
        described.append({"id": name, "title": reel.title, "url": url, "has_maps": reel.kind != "pictures", **facts})
        if reel.result is not None:
            record = reel.result.record
            described[-1] |= record.model_dump(include={"kind", "before", "settings"}) | {
                "file": reel.path.name,
                "download": reel.result.download_name,
                "command": reel.result.command_line,
                "is_current": record.basis in current,
                "is_outdated": reel.result.content not in (None, content),
                "companions": [path.name for path in companions_of(reel.result)],
            }
    return described


def companions_of(result: SavedResult) -> list[Path]:
    """The label maps, instance maps, table and annotations that were written with a result."""
    paths = (result.path.with_suffix(ending) for ending in (".labels.mkv", ".instances.mkv", ".mkv.table.json", ".annotations.zip"))
    return [path for path in paths if path.is_file()]


@functools.lru_cache(1024)
def _facts(path: Path, kind: str, _version: str) -> dict[str, Any]:
    clip = Clip(path, kind=kind)
    height, width = canvas_size(clip.size)
    shape = {"width": width, "height": height, "pixel_aspect": float(clip.pixel_aspect)}
    return {**shape, "frames": clip.num_frames, "rate": clip.rate, "has_sound": clip.has_sound}


def frame_response(clip: Clip, index: int, *, small: bool) -> Response:
    """A frame in the shape in which it is displayed, for the canvas or as a thumbnail."""
    pixels = as_displayed(clip.frame(index), clip.pixel_aspect)
    if small:
        pixels = resize_image(pixels, (_THUMBNAIL_HEIGHT, max(1, round(pixels.shape[1] * _THUMBNAIL_HEIGHT / len(pixels)))))
    return Response(encode_jpeg(pixels, _JPEG_QUALITY), media_type="image/jpeg", headers=_KEPT)


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.get("/api/projects/{name}/reels/{reel}")
    def read_frame(name: str, reel: str, frame: int, small: bool = False) -> Response:
        found = find_reel(studio.projects.get(name), reel)
        return frame_response(studio.clip(found.path, found.kind, reader="thumbnails" if small else "player"), frame, small=small)

    @app.delete("/api/projects/{name}/reels/{reel}")
    def delete_result(name: str, reel: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        found = find_reel(project, reel)
        if found.result is None:
            raise InputError(f"{found.title}: is not a result")
        studio.close_clips()
        found.result.delete()
        return {}

    @app.get("/api/drafts/{draft}")
    def read_draft(draft: str, frame: int) -> Response:
        return Response(studio.drafts.get(draft).frame(frame), media_type="image/jpeg", headers=_KEPT)
