"""Routes that loop a clip or make variations of it with `vidgen animate`, and save any video as a GIF or a WebP."""

import tempfile
from pathlib import Path
from typing import Any, Literal

from fastapi import FastAPI
from fastapi.responses import Response
from pydantic import Field

from vidgen.animation.options import Vary
from vidgen.app.studio.edits import Document
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import Project
from vidgen.app.studio.reels import find_reel
from vidgen.app.studio.results import ResultKind, Word, option, results_of, run_command
from vidgen.app.studio.state import Studio
from vidgen.errors import InputError
from vidgen.media.frames import open_source, write_like
from vidgen.system import progress

_MAX_ANIMATED_FRAMES = 1200
"""Of a GIF or a WebP, which is sent in one piece."""


class Length(Document):
    """The duration of a result; None leaves it to the clip."""

    seconds: float | None = Field(default=None, gt=0, le=60)


class Variation(Length):
    """Options of `vidgen animate`."""

    method: Literal["fast", "patch"] = "fast"
    vary: Vary = "motion"


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    def start(project: Project, kind: ResultKind, length: Length, options: list[Word]) -> dict[str, Any]:
        clip = studio.clip_of(project)
        if clip.num_frames == 1 or project.details().has_maps:
            raise InputError(f"{project.id}: a loop needs a filmed clip, not a photo or label maps")
        frames = [] if length.seconds is None else option("num-frames", max(2, round(length.seconds * clip.rate)))

        def work(job: Job) -> None:
            run_command(project, job, kind, ["animate", clip.path, "--loop", *options, *frames, "-o"], before=None)

        return studio.jobs.start(project.id, kind, work)

    @app.post("/api/projects/{name}/clip-loop")
    def make_loop(name: str, body: Length) -> dict[str, Any]:
        return start(studio.projects.get(name), "clip_loop", body, [])

    @app.post("/api/projects/{name}/variations")
    def make_variation(name: str, body: Variation) -> dict[str, Any]:
        """Make one with a new seed; the clip is learned only once."""
        project = studio.projects.get(name)
        seed = max([project.details().last_deleted, *(int(result.id) for result in results_of(project))])
        return start(
            project, "variation", body, [*option("method", body.method), *option("vary", body.vary), *option("seed", seed)]
        )

    @app.get("/api/projects/{name}/reels/{reel}/{kind}")
    def read_animated_image(name: str, reel: str, kind: Literal["gif", "webp"]) -> Response:
        found = find_reel(studio.projects.get(name), reel)
        source = open_source(found.path)
        if (num_frames := source.count()) > _MAX_ANIMATED_FRAMES:
            raise InputError(f"{found.title}: has {num_frames} frames; the limit for a .{kind} is {_MAX_ANIMATED_FRAMES}")
        with studio.waiting(), tempfile.TemporaryDirectory() as folder:
            write_like(source, progress.follow(source, "converting", num_frames), path := Path(folder, f"video.{kind}"))
            return Response(path.read_bytes(), media_type=f"image/{kind}")
