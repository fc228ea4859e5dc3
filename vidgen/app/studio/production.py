"""Routes for long-running work, and for its results: label maps, a model and videos."""

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal
from urllib.parse import quote

from fastapi import FastAPI
from fastapi.responses import FileResponse, Response, StreamingResponse
from pydantic import BaseModel, ConfigDict, Field

from vidgen.app.studio import archives
from vidgen.app.studio.edit_commands import edit_command, layer_command
from vidgen.app.studio.edits import MAX_OBJECTS, Document, Edits, MovedObject
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import MAX_CLASSES, PaintClass, Project
from vidgen.app.studio.reels import companions_of
from vidgen.app.studio.results import new_result, results_of, run_command, suffix_for
from vidgen.app.studio.state import INCLUDED, Studio
from vidgen.editing.clips import table_of
from vidgen.errors import InputError
from vidgen.labeling.words import Query
from vidgen.media.planning import Request
from vidgen.system import durable

_LARGEST_COUNTED = 64
"""Instance maps have room for this many classes."""

_SAMPLE_STEPS = 20
"""Steps between training samples, so that a training of one minute shows some."""

_LABELS = ".labels.mkv"
_MEDIA_TYPES = {
    ".zip": "application/zip",
    ".mp4": "video/mp4",
    ".mov": "video/quicktime",
    ".mkv": "video/x-matroska",
    ".json": "application/json",
}


class LearnBody(BaseModel):
    """The training time."""

    model_config = ConfigDict(extra="forbid")

    minutes: float = Field(default=12, gt=0, le=7 * 24 * 60)


class FindBody(Document):
    """What to select, in English."""

    words: str = Field(min_length=1, max_length=80)


class LayerBody(Document):
    """A layer of some objects; without any, of all subjects."""

    layer: Literal["cutout", "matte", "plate"]
    objects: list[MovedObject] = Field(default_factory=list, max_length=MAX_OBJECTS)


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.post("/api/projects/{name}/spread")
    def spread(name: str) -> dict[str, Any]:
        """Label the whole clip from its painted frames, and from the words that were searched."""
        return _start_tracking(studio, studio.projects.get(name))

    @app.post("/api/projects/{name}/find")
    def find(name: str, body: FindBody) -> dict[str, Any]:
        """Label the whole clip with one more object, which is searched by its name."""
        return _start_tracking(studio, studio.projects.get(name), Query.parse(body.words).name)

    @app.post("/api/projects/{name}/learn")
    def learn(name: str, body: LearnBody) -> dict[str, Any]:
        """Train a model on the clip and its label maps; a stopped training resumes."""
        project = studio.projects.get(name)
        if not project.labels.is_file():
            raise InputError("select an object and track it first")
        arguments = ["train", "-o", str(project.run), "--time-limit", f"{body.minutes}m"]

        def work(job: Job) -> None:
            if project.has_current_run:  # perhaps from another machine
                job.call([*arguments, "--resume", "--set", f"data.root={project.folder}"])
            else:
                project.update(trained=project.training())
                job.call([*arguments, "--overwrite", project.clip, "--set", f"train.sample_every_steps={_SAMPLE_STEPS}"])

        return studio.jobs.start(project.id, "learn", work)

    @app.post("/api/projects/{name}/film")
    def save_video(name: str, over: bool = False) -> dict[str, Any]:
        """Render all edits: with `over` into the clip, as the previews do; otherwise from the model alone."""
        project = studio.projects.get(name)
        content, edits = project.content(), Edits.read(project.edits)
        needs_model = edits.to_edit(project).repaint is not None or not over
        own_editor = studio.open_editor(project, with_model=needs_model, with_clip=over)
        command = edit_command(project, edits, own_editor.scene.num_frames) if over else []
        suffix = suffix_for(studio.clip_of(project).path) if over else ".mp4"
        basis = content if command is None else project.tracks()

        def work(job: Job) -> None:
            # The editor of the previews already has the clean plate, which takes most of the time.
            with (
                nullcontext(own_editor) if needs_model else studio.borrowed_editor(project, "frames") as editor,
                new_result(project, job, "edit", suffix, basis=basis, content=content) as (out, record),
            ):
                record(["studio", project.folder, "--render"] if command is None else command)
                edit = edits.for_frames(project, editor) if over else edits.to_edit(project)
                request = Request(allow_loss=job.allows_loss)
                editor.write(edit, video=out, labels=out.with_suffix(_LABELS), request=request, overwrite=True)

        return studio.jobs.start(project.id, "film", work)

    @app.post("/api/projects/{name}/layer")
    def save_layer(name: str, body: LayerBody) -> dict[str, Any]:
        """Write the cutout, the matte or the clean plate of some objects, where they were filmed."""
        project = studio.projects.get(name)
        if not project.labels.is_file():
            raise InputError("select an object and track it first")
        fields = {"content": project.content(), "basis": project.tracks(), "settings": body.model_dump()}
        command = layer_command(project, body.layer, body.objects, Edits.read(project.edits))
        suffix = {"cutout": ".mov", "matte": ".mp4"}.get(body.layer) or suffix_for(studio.clip_of(project).path)

        def work(job: Job) -> None:
            run_command(project, job, body.layer, command, suffix, **fields)

        return studio.jobs.start(project.id, "film", work)

    @app.post("/api/projects/{name}/stop")
    def stop(name: str) -> dict[str, Any]:
        studio.jobs.stop(studio.projects.get(name).id)
        return {}

    @app.post("/api/projects/{name}/accept-loss")
    def accept_loss(name: str) -> dict[str, Any]:
        return studio.jobs.accept_loss(studio.projects.get(name).id)

    @app.get("/api/projects/{name}/sample")
    def sample(name: str) -> Response:
        """The latest complete sample from training."""
        folder = studio.projects.get(name).run / "samples"
        samples = sorted(folder.glob("step-*.png"), key=lambda path: path.stat().st_mtime)
        if not samples:
            return Response(status_code=204)
        return FileResponse(samples[-1], media_type="image/png")

    @app.get("/api/projects/{name}/films/{film}")
    def read_video(name: str, film: str) -> FileResponse:
        """A video, or its label maps."""
        project = studio.projects.get(name)
        results = results_of(project)
        known = {path.name for result in results for path in (result.path, *companions_of(result))}
        if film not in known | {path.name for path in project.videos()}:
            raise InputError(f"{film}: no such video")
        return FileResponse(project.films / film, media_type=_MEDIA_TYPES[Path(film).suffix])

    @app.get("/api/projects/{name}/archive")
    def export(name: str) -> StreamingResponse:
        """The whole project as one file."""
        project = studio.projects.get(name)
        headers = {"Content-Disposition": f"attachment; filename*=utf-8''{quote(project.stem)}{archives.SUFFIX}"}
        return StreamingResponse(archives.packed(project.folder), media_type="application/zip", headers=headers)


def render_project(folder: Path, out: Path, *, threads: int | None = None, allow_loss: bool = False) -> None:
    """Write the video that *Save video* would make of a project's clip and edits.

    Raises:
        InputError: it has no label maps.
        OutputError: the video exists or cannot be written.
    """
    project = Project(folder.absolute())
    edits = Edits.read(project.edits)
    studio = Studio(project.folder.parent, Path(INCLUDED), threads)
    editor = studio.open_editor(project, with_model=edits.to_edit(project).repaint is not None)
    editor.write(edits.for_frames(project, editor), video=out, request=Request(allow_loss=allow_loss))


def _start_tracking(studio: Studio, project: Project, words: str | None = None) -> dict[str, Any]:
    """Run `vidgen label`. Words that are found become a class of the palette."""
    details, painted = project.details(), project.painted()
    searched = list(dict.fromkeys([*details.found.values(), *([words] if words else [])]))
    if not (painted or searched) or project.clip is None:
        raise InputError("click an object, type its name, or paint it, first")
    if words and len(details.classes) >= MAX_CLASSES:
        raise InputError(f"the palette is full: it has {MAX_CLASSES} classes")
    table, table_file = project.table(), project.folder / "classes.json"
    names = tuple(details.found.get(number, name) for number, name in enumerate(table.names))  # a class may have been renamed
    arguments = ["label", str(project.clip), *map(str, painted.values()), "-o", str(project.labels), "--overwrite"]
    arguments += ["--label-encoding", str(table_file), "--suggest", "3", "--confidence", str(project.confidence)]
    if len(names) + bool(words) <= _LARGEST_COUNTED:
        arguments += ["--instances", str(project.instances)]
    arguments += [*(f"--at={frame}f" for frame in painted), *(f"--find={text}" for text in searched)]

    def work(job: Job) -> None:
        durable.write_json(table_file, replace(table, names=names).to_dict())
        studio.editors.cache_clear()  # Windows cannot replace the files that they hold open
        job.call(arguments)
        overlooked = {name: list(map(tuple, runs)) for name, runs in job.result.get("overlooked", {}).items()}
        lost = [first for runs in (*job.result.get("lost", {}).values(), *overlooked.values()) for first, _ in runs]
        suggested = [int(frame) for frame in job.result.get("paint_next", ()) if frame.isdecimal()]  # a photo has a name
        is_tracked = job.result.get("method") in ("sam", "boxes")
        project.update(doubts=sorted(set(lost if is_tracked else suggested)), overlooked=overlooked)
        if words:
            job.result = {**job.result, "class": _adopt_classes(project, words)}

    return studio.jobs.start(project.id, "spread", work)


def _adopt_classes(project: Project, words: str) -> int:
    """Add the classes that a search has added to the label maps to the palette, and return that of the words."""
    details, table = project.details(), table_of(project.labels)
    tracked = [PaintClass(name=name, color=color) for name, color in zip(table.names, table.colors, strict=True)]
    number = table.names.index(words)
    project.update(classes=[*details.classes, *tracked[len(details.classes) :]], found={**details.found, number: words})
    return number
