"""Routes that learn a change and apply it: `vidgen train --target` or `vidgen keyframes`, and then `vidgen translate`."""

import hashlib
import re
from pathlib import Path
from typing import Any

from fastapi import FastAPI
from fastapi.responses import FileResponse
from pydantic import Field

from vidgen.app.studio.changes import Change, Examination, Learned, examine_frames, examine_pair
from vidgen.app.studio.edits import Document
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.messages import describe_failure
from vidgen.app.studio.projects import Project, version_of
from vidgen.app.studio.reels import add_clip, find_reel
from vidgen.app.studio.results import Word, decimal, new_result, option, run_command, shell_line, suffix_for
from vidgen.app.studio.state import Studio
from vidgen.editing.stylization.keyframes import MAX_KEYS
from vidgen.editing.stylization.unfinished import unfinished_path
from vidgen.errors import InputError, VidgenError
from vidgen.media.folders import frames_in
from vidgen.media.frames import open_source
from vidgen.models.weights.model_file import read_card
from vidgen.models.weights.sharing import write_slim
from vidgen.system import durable

_SMOOTHING_OF_STROKES = 0.5
"""The model of painted strokes translates each frame alone."""
_UNFINISHED = ".learning-"
"""How the folder of a stopped training begins. It is hidden, so that backups and the list of files leave it out."""
_GUESSED = "no name says which video is the original; swap them if this is backward"
_RECIPE = re.compile(r" \(\w+/\w+\)$")
"""The name of a configuration, at the end of a reason."""


class GivenFile(Document):
    """The id of one of the project's files."""

    file: str = Field(max_length=200)


class TrainingTime(Document):
    """How long to learn."""

    minutes: float = Field(default=2, gt=0, le=24 * 60)


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.get("/api/projects/{name}/change")
    def describe_change(name: str) -> dict[str, Any]:
        """What is translated into what, with the `reasons` and `doubts` of the plan, or the `problem` that prevents a training."""
        project = studio.projects.get(name)
        change = Change.of(project)
        described: dict[str, Any] = {**change.model_dump(), "reasons": [], "doubts": [], "problem": None, "sides": None}
        if change.source is None:
            return described
        with studio.waiting():
            try:
                found = _examined(project, change)
            except VidgenError as error:
                return described | {"problem": describe_failure(error, studio.projects.folder)}
        doubts = [*[_GUESSED] * change.is_guessed, *found.doubts]
        return described | {
            "reasons": [project.with_given_names(_RECIPE.sub("", reason)) for reason in found.reasons],
            "doubts": [project.with_given_names(doubt) for doubt in doubts],
            "sides": found.sides and [studio.drafts.keep(side).describe() for side in found.sides],
            "is_stopped": _run_folder(project, change).exists(),
            "command": shell_line(_training_command(project, change)),
        }

    @app.post("/api/projects/{name}/change")
    def set_corrected(name: str, body: GivenFile) -> dict[str, Any]:
        """Take a file as the corrected version of the project's clip, or as its corrected frames, if training accepts it."""
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        with project.trying(body.file), studio.waiting():
            change = change_to(project, body.file, studio.clip_of(project).num_frames)
            _examined(project, change)
            change.with_models_of(Change.of(project)).save(project)
        return {}

    @app.post("/api/projects/{name}/change/swap")
    def swap_sides(name: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        change = Change.of(project)
        if change.target is None:
            raise InputError(f"{project.id}: has no two clips to swap")
        change.swapped().save(project)
        return {}

    @app.post("/api/projects/{name}/change/learn")
    def learn(name: str, body: TrainingTime) -> dict[str, Any]:
        """Train a model, or resume a stopped one, and apply it to the original clip. The job's `draft` has the training time."""
        project = studio.projects.get(name)
        change = Change.of(project)
        command = [*_training_command(project, change), *option("time-limit", f"{decimal(body.minutes)}m"), *_threads(studio)]

        def work(job: Job) -> None:
            job.draft = lambda: {"training_seconds": 60 * body.minutes}
            (_learn_from_pair if change.frames is None else _learn_from_frames)(studio, project, job, change, command)

        return studio.jobs.start(project.id, "change", work)

    @app.post("/api/projects/{name}/change/apply")
    def apply(name: str, body: GivenFile) -> dict[str, Any]:
        """Translate one of the project's files with the latest model."""
        project = studio.projects.get(name)
        learned = _learned(project)
        studio.jobs.check_idle(project.id)
        with project.trying(body.file):
            reel = add_clip(project, body.file)
        return studio.jobs.start(project.id, "apply", lambda job: _apply(studio, project, job, learned, reel))

    @app.get("/api/projects/{name}/change/model")
    def read_model(name: str) -> FileResponse:
        project = studio.projects.get(name)
        return _file(_model_path(project, _learned(project)), "application/octet-stream")

    @app.get("/api/projects/{name}/change/comparison")
    def read_comparison(name: str) -> FileResponse:
        """The worst of the compared frames, as input, result and target."""
        project = studio.projects.get(name)
        return _file(_model_path(project, _learned(project)).with_suffix(".png"), "image/png")


def change_to(project: Project, file: str, num_frames: int) -> Change:
    """Return the change from a project's clip of so many frames to one of its files. A few images are corrected frames."""
    if project.details().clip is None:
        raise InputError(f"{project.id}: holds several videos; drop one clip with its corrected version")
    path = project.file(file)
    num_images = len(frames_in(path)) if path.is_dir() else open_source(path).count()
    are_few = num_images <= MAX_KEYS if path.is_dir() else num_images == 1
    if are_few and num_images != num_frames:
        return Change(source="clip", frames=file)
    return Change(source="clip", target=add_clip(project, file))


def _sides(project: Project, change: Change) -> tuple[Path, Path]:
    """Return the original clip, and the corrected clip or frames."""
    if change.source is None:
        raise InputError("drop the corrected clip, or a few corrected frames, first")
    corrected = find_reel(project, change.target or "").path if change.frames is None else project.file(change.frames)
    return find_reel(project, change.source).path, corrected


def _examined(project: Project, change: Change) -> Examination:
    sides = _sides(project, change)
    return (examine_pair if change.frames is None else examine_frames)(*sides, " ".join(map(version_of, sides)))


def _training_command(project: Project, change: Change) -> list[Word]:
    source, corrected = _sides(project, change)
    return ["train", source, "--target", corrected] if change.frames is None else ["keyframes", source, corrected]


def _threads(studio: Studio) -> list[Word]:
    return [] if studio.threads is None else option("threads", studio.threads)


def _run_folder(project: Project, change: Change) -> Path:
    """Return where a stopped training of a change waits. Earlier versions named it by times, which copying changes."""

    def named(sides: list[tuple[str, object]]) -> Path:
        return project.folder / f"{_UNFINISHED}{hashlib.sha256(str(sides).encode()).hexdigest()[:12]}"

    sides = _sides(project, change)
    if (earlier := named([(side.name, version_of(side)) for side in sides])).exists():
        return earlier
    return named([(side.relative_to(project.folder).as_posix(), _num_bytes(side)) for side in sides])


def _num_bytes(clip: Path) -> int:
    return sum(file.stat().st_size for file in open_source(clip).paths)


def _learn_from_pair(studio: Studio, project: Project, job: Job, change: Change, command: list[Word]) -> None:
    """Keep only the weights and the comparison of a run that ends. One that is stopped waits, and the same pair resumes it."""
    run = _run_folder(project, change)
    job.call([*command, "-o", run])
    comparison = dict(job.result["comparison"])
    picture = Path(comparison.pop("picture")).read_bytes()
    with durable.scratch_folder(project.folder) as scratch:
        write_slim(scratch / "model.safetensors", *read_card(run))
        content = (scratch / "model.safetensors").read_bytes()
    learned = Learned(number=_next_number(project), comparison=comparison)
    durable.write_bytes(_model_path(project, learned).with_suffix(".png"), picture)
    _keep_model(project, change, learned, content)
    durable.operations.remove(run)
    job.draft, job.work = None, lambda job: _apply(studio, project, job, learned, change.source or "")
    job.work(job)


def _learn_from_frames(studio: Studio, project: Project, job: Job, change: Change, command: list[Word]) -> None:
    """The command continues a training that lies beside its result, whose number may be another one by then."""
    suffix, number = suffix_for(find_reel(project, change.source or "").path), _next_number(project)
    waiting = _run_folder(project, change)
    with new_result(project, job, "changed", suffix, before=change.source, settings={"model": number}) as (path, record):
        if waiting.exists():
            durable.operations.remove(unfinished_path(path))
            durable.operations.replace(waiting, unfinished_path(path))
        try:
            job.call([*record([*command, "-o"]), path])
        finally:
            if unfinished_path(path).exists():
                durable.operations.replace(unfinished_path(path), waiting)
    model = Path(job.result["model"])
    _keep_model(project, change, Learned(number=number, method=job.result["method"]), model.read_bytes())
    model.unlink()


def _keep_model(project: Project, change: Change, learned: Learned, content: bytes) -> None:
    durable.write_bytes(_model_path(project, learned), content)
    change.model_copy(update={"learned": learned, "is_guessed": False}).save(project)


def _apply(studio: Studio, project: Project, job: Job, learned: Learned, reel: str) -> None:
    smoothing = option("smoothing", _SMOOTHING_OF_STROKES) if learned.method == "strokes" else []
    command = ["translate", _model_path(project, learned), find_reel(project, reel).path, *smoothing, *_threads(studio), "-o"]
    run_command(
        project, job, "changed", command, suffix_for(find_reel(project, reel).path), before=reel, settings={"model": learned.number}
    )


def _learned(project: Project) -> Learned:
    if (learned := Change.of(project).learned) is None:
        raise InputError(f"{project.id}: has not learned a change yet")
    return learned


def _model_path(project: Project, learned: Learned) -> Path:
    return project.models / f"{learned.number}.safetensors"


def _next_number(project: Project) -> int:
    """Earlier models stay, since the commands of their results name them."""
    return 1 + max((int(path.stem) for path in project.models.glob("*.safetensors") if path.stem.isdecimal()), default=0)


def _file(path: Path, media_type: str) -> FileResponse:
    if not path.is_file():
        raise InputError(f"{path.name}: no such file in this project")
    return FileResponse(path, media_type=media_type)
