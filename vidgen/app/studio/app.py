"""The server of the studio."""

import mimetypes
import secrets
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from importlib import resources
from pathlib import Path
from typing import Any

from fastapi import FastAPI, Request
from fastapi.exceptions import RequestValidationError
from fastapi.responses import FileResponse, JSONResponse
from fastapi.staticfiles import StaticFiles
from pydantic import BaseModel, ConfigDict, Field
from starlette.requests import ClientDisconnect

from vidgen.app.pages.guard import Guard
from vidgen.app.studio import (
    animating,
    checking,
    clip_loops,
    drives,
    editing,
    images,
    intake,
    learning,
    painting,
    production,
    reels,
    rendering,
    streets,
)
from vidgen.app.studio.edits import Arrows, Edits
from vidgen.app.studio.loops import Loop
from vidgen.app.studio.messages import describe_failure, describe_invalid
from vidgen.app.studio.projects import MAX_CLASSES, PaintClass, canvas_size, version_of
from vidgen.app.studio.state import INCLUDED, Studio
from vidgen.errors import CheckpointError, InputError, OutputError, VidgenError
from vidgen.system.tasks import Task, command_of


class ClassesBody(BaseModel):
    """The palette."""

    model_config = ConfigDict(extra="forbid")

    classes: list[PaintClass] = Field(min_length=1, max_length=MAX_CLASSES)


class NameBody(BaseModel):
    """The name of a project. Its folder keeps the first one, since the commands of its results name that."""

    model_config = ConfigDict(extra="forbid", str_strip_whitespace=True)

    name: str = Field(min_length=1, max_length=200)


def create_app(
    folder: Path,
    *,
    token: str = "",
    threads: int | None = None,
    model: Path | None = None,
    tasks: Sequence[type[Task]] = (),
) -> FastAPI:
    """The application.

    Args:
        folder: of the projects.
        model: draws on the start page; None for the included one.
        token: required in every request; empty on a loopback address.
        tasks: commands that need no project; the page has a form for each.
    """
    studio = Studio(folder, model or Path(INCLUDED), threads, {command_of(task): task for task in tasks})

    @asynccontextmanager
    async def lifespan(_: FastAPI) -> AsyncIterator[None]:
        yield
        studio.close()

    app = FastAPI(lifespan=lifespan, docs_url=None, redoc_url=None, openapi_url=None)
    app.add_middleware(Guard, token=token)
    app.state.studio = studio

    @app.exception_handler(VidgenError)
    async def refuse(_: Request, error: VidgenError) -> JSONResponse:
        # The page tries again to save what met a full disk, and offers to try a download again.
        answer = {"error": describe_failure(error, studio.projects.folder), "may_pass": isinstance(error, CheckpointError)}
        return JSONResponse(answer, 507 if isinstance(error, OutputError) else 400)

    @app.exception_handler(RequestValidationError)
    async def refuse_body(_: Request, error: RequestValidationError) -> JSONResponse:
        return JSONResponse({"error": describe_invalid(error.errors()[0])}, 400)

    @app.exception_handler(ClientDisconnect)
    async def end_quietly(*_: object) -> JSONResponse:
        return JSONResponse({"error": "the upload was stopped"}, 400)

    page = Path(str(resources.files("vidgen.app.studio") / "page"))

    @app.get("/")
    def index() -> FileResponse:
        return FileResponse(page / "index.html")

    session = secrets.token_hex(8)

    @app.get("/api/session")
    def read_session() -> str:
        """Changes with each start, so that an open page can tell that its drafts are gone."""
        return session

    @app.get("/api/progress")
    def progress() -> dict[str, Any]:
        """Of what a slow request is doing, such as a download or a clean plate."""
        return next(filter(None, [request.progress for request in studio.requests]), {})

    @app.delete("/api/progress")
    def stop_request() -> dict[str, Any]:
        for request in studio.requests.copy():
            request.stop()
        return {}

    _add_projects(app, studio)
    jobs = (editing, animating, clip_loops, streets, learning, checking, production)
    for part in (intake, reels, painting, *jobs, rendering, drives, images):
        part.add_routes(app, studio)
    for suffix, kind in {".js": "text/javascript", ".css": "text/css", ".html": "text/html"}.items():
        mimetypes.add_type(kind, suffix)  # the Windows registry often says text/plain, which browsers refuse
    app.mount("/page", StaticFiles(directory=page))
    return app


def _add_projects(app: FastAPI, studio: Studio) -> None:
    @app.get("/api/projects")
    def list_projects() -> list[dict[str, Any]]:
        found = []
        for project in studio.projects:
            try:
                job = studio.jobs.get(project.id)
                is_busy = job is not None and job.state == "running"
                version = version_of(project.clip or project.folder)
                name, changed = project.details().name, project.changed()
                found.append({"id": project.id, "name": name, "changed": changed, "busy": is_busy, "version": version})
            except InputError as error:
                found.append({"id": project.id, "name": project.id, "error": str(error)})
        return found

    @app.get("/api/projects/{name}")
    def describe_project(name: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        details = project.details()
        described: dict[str, Any] = {
            "id": project.id,
            "stem": project.stem,
            **details.model_dump(exclude={"format", "trained", "saved"}),
        }
        if project.clip is not None:
            clip = studio.clip_of(project)
            height, width = canvas_size(clip.size)
            described |= {"width": width, "height": height, "frames": clip.num_frames, "rate": clip.rate}
            described["pixel"] = width / clip.size[1]
        job, edits = studio.jobs.get(project.id), Edits.read(project.edits).model_dump()
        work = None if job is None else job.describe()  # first, so that the files of a finished job are listed
        videos = reels.describe_reels(project)
        return described | {
            "painted": sorted(project.painted()),
            "layers": sorted(project.painted("layers")),
            "edits": edits["objects"],
            "matte": edits["matte"],
            "background": edits["background"],
            "loop": Loop.read(project.loop).model_dump(),
            "reels": videos,
            "arrows": Arrows.read(project.arrows).arrows,
            "versions": project.versions(),
            "spread": project.labels.is_file(),
            "has_change": project.change.is_file(),
            "learned": bool(project.manifests),
            "films": [path.name for path in project.videos()],
            "outdated": next((reel["is_outdated"] for reel in reversed(videos) if reel.get("kind") in ("edit", "loop")), False),
            "job": work,
        }

    @app.get("/api/projects/{name}/versions")
    def read_versions(name: str) -> dict[str, str]:
        """A page that knows other ones shows something else than the project holds."""
        return studio.projects.get(name).versions()

    @app.get("/api/projects/{name}/job")
    def describe_job(name: str) -> dict[str, Any] | None:
        job = studio.jobs.get(studio.projects.get(name).id)
        return None if job is None else job.describe()

    @app.put("/api/projects/{name}/name")
    def rename(name: str, body: NameBody) -> dict[str, Any]:
        studio.projects.get(name).update(name=body.name)
        return {}

    @app.put("/api/projects/{name}/classes")
    def set_classes(name: str, body: ClassesBody) -> dict[str, Any]:
        project = studio.projects.get(name)
        names = [one.name.casefold() for one in body.classes]
        if len(set(names)) < len(names):
            raise InputError("two classes have the same name")
        if len(names) < len(project.details().classes):
            raise InputError("the palette was changed in another tab; reload the page")
        project.update(classes=body.classes)
        return {}

    @app.delete("/api/projects/{name}")
    def delete_project(name: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        studio.jobs.check_idle(project.id)
        studio.projects.delete(project)
        studio.jobs.forget(project.id)
        return {}
