"""The route that makes a project of a procedural drive: `vidgen data drive`."""

from pathlib import Path
from typing import Any

from fastapi import FastAPI

from vidgen.app.studio.forms import checked_fields, command_line
from vidgen.app.studio.images import FOLDER
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.state import Studio

_TASK = "generate-drive"
_CLIP = "clip.mkv"


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add it, if the studio has that task. It must come before the route of all other commands."""
    if _TASK not in studio.tasks:
        return

    @app.post(f"/api/commands/{_TASK}")
    def generate_drive(options: dict[str, Any]) -> dict[str, Any]:
        """Start it as the start page's job, whose result names the new `project`."""
        kind = studio.tasks[_TASK]
        checked_fields(kind, options)
        task = kind(**options, out=Path(_CLIP))

        def work(job: Job) -> None:
            with studio.projects.creating("Generated drive") as project:
                _, *words = command_line(task, project.folder / _CLIP)
                job.call(["data", "drive", *words, "--instances", project.instances])
                project.update(clip=_CLIP, has_maps=True, is_drive=False)
            job.result = {"project": project.id}

        studio.projects.folder.mkdir(parents=True, exist_ok=True)  # for the lock of the job
        return studio.jobs.start(FOLDER, _TASK, work)
