"""Routes that turn what is dropped on the page, or an included example, into a project."""

import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib import resources
from pathlib import Path, PurePosixPath
from typing import Any, Literal, NamedTuple

from fastapi import FastAPI, Request
from fastapi.concurrency import run_in_threadpool
from fastapi.responses import FileResponse
from pydantic import ValidationError

from vidgen.app.studio import archives
from vidgen.app.studio.changes import are_corrected_frames, named_change
from vidgen.app.studio.learning import change_to
from vidgen.app.studio.loops import Loop
from vidgen.app.studio.names import portable, portable_file
from vidgen.app.studio.projects import Clip, Details, PaintClass, Project, Projects, check_clip_name, copy_file
from vidgen.app.studio.recognition import recognize_kind, shows_drive
from vidgen.app.studio.state import Studio
from vidgen.app.studio.uploads import Upload, received, received_files, without_side_files
from vidgen.editing.stylization.keyframes import MAX_KEYS
from vidgen.errors import CheckpointError, InputError
from vidgen.evaluation.copies import without_copies
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.media.labels import LabelTable
from vidgen.media.paths import comparable, few, list_folder
from vidgen.media.places import table_path
from vidgen.media.sampling import spread_over
from vidgen.system import durable

MAX_VIDEOS = 50
_NUM_SIZES_COMPARED = 50
_TABLE_ENDING = ".table.json"
_EXAMPLES_FOLDER = Path(str(resources.files("vidgen.data") / "examples"))


class ExampleProject(NamedTuple):
    """A project to try a job with: its name, its clip, and further files by their names in the project."""

    name: str
    clip: str
    files: dict[str, str]
    has_maps: bool = False


EXAMPLES = {
    "street": ExampleProject(
        "Street",
        "street.mkv",
        {"clip.mkv.table.json": "street.mkv.table.json", "clip.instances.mkv": "street.instances.mkv"},
        has_maps=True,
    ),
    "photo": ExampleProject("Lake", "lake.jpg", {"regions.png": "lake-mask.png"}),
    "check": ExampleProject("Drive", "flicker.mp4", {}),
    "clip": ExampleProject(
        "Walker",
        "walker.mp4",
        {"clip.labels.mkv": "walker.labels.mkv", "clip.labels.mkv.table.json": "walker.labels.mkv.table.json"},
    ),
}


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.post("/api/drops")
    async def drop(request: Request) -> dict[str, str]:
        """A project from one or many files; see `received_files` for the body."""
        async with received_files(request) as uploads:
            return {"id": (await run_in_threadpool(add_dropped, studio.projects, uploads)).id}

    @app.post("/api/projects")
    async def upload(request: Request, name: str) -> dict[str, str]:
        """A project from one file that is the whole body, as when a script restores a backup."""
        check_clip_name(name)
        async with received(request) as file:
            return {"id": (await run_in_threadpool(studio.projects.add, file, name)).id}

    @app.post("/api/examples/{job}")
    def open_example(job: str) -> dict[str, str]:
        return {"id": add_example(studio.projects, _example(job)).id}

    @app.get("/api/examples/{job}")
    def cover(job: str) -> FileResponse:
        _example(job)
        return FileResponse(_EXAMPLES_FOLDER / f"{job}-cover.jpg")

    @app.post("/api/projects/{name}/files")
    async def add_file(request: Request, name: str) -> dict[str, str]:
        """Keep a clip, an image or a folder of images that a job takes besides the project's own, such as a look."""
        project = studio.projects.get(name)
        async with received_files(request) as uploads:
            return {"id": await run_in_threadpool(_keep, project, without_side_files(uploads))}

    @app.post("/api/projects/{name}/reading")
    def set_reading(name: str, kind: Literal["footage", "drive", "maps"]) -> dict[str, Any]:
        """Overrule what the clip was recognized as."""
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        has_maps = kind == "maps"
        Clip(studio.clip_of(project).path, kind="maps" if has_maps else "pictures").frame(0)
        kinds = project.details().kinds | {"clip": "labels" if has_maps else "pictures"}
        project.update(has_maps=has_maps, is_drive=kind == "drive", label_encoding=None, note=None, kinds=kinds)
        return {}

    @app.post("/api/projects/{name}/drive")
    def look_for_drive(name: str) -> dict[str, Any]:
        """Whether the clip is a drive; null if the network that can tell is missing."""
        project = studio.projects.get(name)
        if project.details().is_drive is None:
            clip = studio.clip_of(project)
            try:
                with studio.waiting():  # its download holds up those of other networks
                    is_drive = shows_drive(clip.frame(clip.num_frames // 2))
            except CheckpointError:
                return {"is_drive": None}
            if project.details().is_drive is None:  # or the user has said it meanwhile
                project.update(is_drive=is_drive)
        return {"is_drive": project.details().is_drive}


def _example(job: str) -> ExampleProject:
    if job not in EXAMPLES:
        raise InputError(f"{job[:80]}: no such example; there are {', '.join(EXAMPLES)}")
    return EXAMPLES[job]


def add_example(projects: Projects, example: ExampleProject) -> Project:
    """A new project with a copy of an example."""
    clip = f"clip{Path(example.clip).suffix}"
    with projects.creating(example.name) as project:
        for name, source in {clip: example.clip, **example.files}.items():
            copy_file(_EXAMPLES_FOLDER / source, project.folder / name)
        project.update(clip=clip, has_maps=example.has_maps, is_drive=False)
        if project.labels.is_file():
            table = LabelTable.from_file(table_path(project.labels))
            project.update(
                classes=[PaintClass(name=name, color=color) for name, color in zip(table.names, table.colors, strict=True)]
            )
    return project


def add_path(projects: Projects, path: Path) -> Project:
    """A project of a file or a folder of this machine, with the label table beside it."""
    path = Path(os.path.abspath(path))
    if _is_project_file(path / "project.json"):
        if path.parent.resolve() == projects.folder.resolve():
            return projects.get(path.name)
        files = list(path.rglob("*"))
    else:
        files = [*(list_folder(path) if path.is_dir() else [path]), table_path(path)]
    return add_dropped(
        projects, [Upload(file, PurePosixPath(*file.relative_to(path.parent).parts)) for file in files if file.is_file()]
    )


def add_dropped(projects: Projects, uploads: Sequence[Upload]) -> Project:
    """A project of a file, of the frames in a folder, of several videos, or of an unzipped backup.

    Label maps may bring their table and instance maps.

    Raises:
        InputError: there is nothing to open, or the files do not belong together.
    """
    if (found := next((one for one in uploads if one.name == "project.json" and _is_project_file(one.path)), None)) is not None:
        return _add_unzipped(projects, found.place.parent.name, uploads)
    if (corrected := _add_clip_with_corrected_frames(projects, uploads)) is not None:
        return corrected
    uploads = without_side_files(uploads)
    if len(uploads) == 1:
        return projects.add(uploads[0].path, uploads[0].name)
    photos = [one for one in uploads if one.is_still]
    clips = [one for one in uploads if one.is_video]
    if len(photos) == len(clips) == 1:
        return _add_photo_with_clip(projects, photos[0], clips[0])
    stills, videos = _media(uploads)
    table = next((one.path for one in uploads if one.name.endswith(_TABLE_ENDING)), None)
    if len(stills) == 1:
        return projects.add(stills[0].path, stills[0].name, table)
    if stills:
        with projects.creating(stills[0].folder or Path(stills[0].name).stem) as project:
            _copy_frames(stills, project.folder / "clip")
            project.adopt("clip", table)
            _check_sizes(project.folder / "clip")
        return project
    instances = [one for one in videos if "instance" in one.name.lower()]
    if len(videos) == 1 or (len(videos) == 2 and len(instances) == 1):
        main = next((one for one in videos if one not in instances), videos[0])
        project = projects.add(main.path, main.name, table)
        if len(videos) == 1:
            return project
        if project.details().has_maps:
            copy_file(instances[0].path, project.instances)
            return project
        shutil.rmtree(project.folder)
    return _add_videos(projects, videos)


def _is_project_file(path: Path) -> bool:
    """Other programs have a `project.json` too."""
    try:
        details = Details.model_validate_json(path.read_bytes())
    except OSError, ValidationError:
        return False
    return bool(details.clip or details.videos)


def _add_unzipped(projects: Projects, name: str, uploads: Sequence[Upload]) -> Project:
    files = archives.by_place({str(one.place): one.path for one in uploads}, "the folder")
    with projects.creating(name) as project:
        for place, file in files.items():
            copy_file(file, project.folder / place)
        project.check_clip()
    return project


def _add_clip_with_corrected_frames(projects: Projects, uploads: Sequence[Upload]) -> Project | None:
    """Make a project that learns a change, if these are one clip and some of its frames as they should look."""
    clips = [one for one in uploads if one.is_video] if len(uploads) <= 1 + MAX_KEYS else []
    if len(clips) != 1:
        return None
    (clip,) = clips
    stills = [one for one in uploads if one.is_still and Path(one.name).stem != Path(clip.name).stem]  # that is its cover
    if not stills or not are_corrected_frames([one.path for one in stills], clip.path):
        return None
    project = projects.add(clip.path, clip.name)
    with _removed_on_failure(project):
        change_to(project, _keep(project, stills), Clip(clip.path).num_frames).save(project)
    return project


@contextmanager
def _removed_on_failure(project: Project) -> Iterator[None]:
    try:
        yield
    except BaseException:
        shutil.rmtree(project.folder, ignore_errors=True)
        raise


def _add_photo_with_clip(projects: Projects, photo: Upload, clip: Upload) -> Project:
    """Make a project of a photo that moves like a clip."""
    project = projects.add(photo.path, photo.name)
    with _removed_on_failure(project):
        durable.write_json(project.loop, Loop(like=_keep(project, [clip])).model_dump())
    return project


def _media(uploads: Sequence[Upload]) -> tuple[list[Upload], list[Upload]]:
    """The images and the videos among some files, of which there is only one kind."""
    videos = [one for one in uploads if one.is_video]
    stills = [one for one in uploads if one.is_still]
    if stills and videos:
        raise InputError(f"these are {len(stills)} images and {len(videos)} videos; drop the frames of one clip, or videos")
    if not stills and not videos:
        is_backup = any(one.name.lower().endswith(archives.SUFFIX) for one in uploads)
        raise InputError("open one backup at a time" if is_backup else f"{uploads[0].name}: is neither a video nor an image")
    return stills, videos


def _copy_frames(stills: Sequence[Upload], folder: Path) -> None:
    folders = sorted({one.folder for one in stills})
    if len(folders) > 1:
        raise InputError(f"the images are in {len(folders)} folders, such as {folders[-1]}; drop the folder of one clip")
    for one, name in zip(stills, _distinct_names(stills), strict=True):
        copy_file(one.path, folder / name)


def _check_sizes(folder: Path) -> None:
    files = spread_over(open_source(folder).paths, _NUM_SIZES_COMPARED)
    if len({images.read_size(file) for file in files}) > 1:
        raise InputError("these images differ in size, so they are not the frames of a clip; drop one photo at a time")


def _add_videos(projects: Projects, videos: Sequence[Upload]) -> Project:
    if len(videos) > MAX_VIDEOS:
        raise InputError(f"got {len(videos)} videos; the studio ranks up to {MAX_VIDEOS} (use 'vidgen evaluate' for more)")
    names = _distinct_names(videos)
    with projects.creating(f"{len(videos)} videos") as project:
        for one, name in zip(videos, names, strict=True):
            copy_file(one.path, project.folder / "videos" / name)
            Clip(project.folder / "videos" / name).frame(0)
        clips = without_copies([project.folder / "videos" / name for name in names])
        for copy in {*names} - {clip.name for clip in clips}:
            (project.folder / "videos" / copy).unlink()
        kinds = {f"video-{number}": "labels" for number, clip in enumerate(clips, 1) if recognize_kind(clip) == "labels"}
        given = dict(zip(names, _distinct_titles(videos), strict=True))
        titles = [Path(given[clip.name]).stem for clip in clips]
        project.update(name=few(titles, 3)[:200], videos=[clip.name for clip in clips], titles=titles, kinds=kinds)
        if (change := named_change(project)) is not None:
            change.save(project)
    return project


def _distinct_names(uploads: Sequence[Upload]) -> list[str]:
    """The names of their copies; with a number, if that is needed to tell them apart."""
    names = list(map(portable_file, _distinct_titles(uploads)))
    return names if _are_distinct(names) else [f"{number} {name}" for number, name in enumerate(names, 1)]


def _distinct_titles(uploads: Sequence[Upload]) -> list[str]:
    """Their names; with their folders, if that is needed to tell them apart."""
    names = [one.name for one in uploads]
    return names if _are_distinct(names) else [f"{one.folder} {one.name}".lstrip() for one in uploads]


def _are_distinct(names: Sequence[str]) -> bool:
    """Also on a disk that ignores case and Unicode forms."""
    return len({comparable(name).casefold() for name in names}) == len(names)


def _keep(project: Project, uploads: Sequence[Upload]) -> str:
    """Copy files into a new numbered folder of the project's `files`, and return their id: NUMBER/NAME."""
    stills, videos = _media(uploads)
    if len(videos) > 1:
        raise InputError(f"these are {len(videos)} videos; drop one")
    project.files.mkdir(exist_ok=True)
    number = 1 + max((int(path.name) for path in project.files.iterdir() if path.name.isdecimal()), default=0)
    folder = project.files / str(number)
    folder.mkdir()
    try:
        if len(stills) > 1:
            _copy_frames(stills, kept := folder / portable(stills[0].folder or "images"))
        else:
            (only,) = stills or videos
            copy_file(only.path, kept := folder / portable_file(only.name))
        Clip(kept).frame(0)
    except BaseException:
        shutil.rmtree(folder, ignore_errors=True)
        raise
    return f"{number}/{kept.name}"
