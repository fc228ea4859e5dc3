"""State shared by the routes: projects, jobs, and recently used clips and models."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from functools import partial
from pathlib import Path

import numpy as np
from fastapi import Request

from vidgen.errors import InputError
from vidgen.inference.model import Model
from vidgen.studio.animation import Stage
from vidgen.studio.drawing import Renderer
from vidgen.studio.projects import Clip, Project, Projects, version_of
from vidgen.studio.work import Jobs
from vidgen.tasks import Task
from vidgen.weights.checkpoints import shipped

INCLUDED = "street-world"
"""The included model of the start page."""

MAX_BODY_BYTES = 64 * 2**20
_MAX_CLIPS, _MAX_RENDERERS, _MAX_STAGES = 8, 5, 2


class Studio:
    """State of the server.

    Args:
        folder: of the projects.
        model: draws on the start page.
        tasks: commands for single pictures, by their names.
    """

    def __init__(
        self, folder: Path, model: Path, threads: int | None = None, tasks: Mapping[str, type[Task]] | None = None
    ) -> None:
        self.projects = Projects(folder)
        self.tasks = tasks or {}
        self.model = model
        self.jobs = Jobs()
        self.saving = threading.Lock()
        self._threads = threads
        self._clips: dict[tuple[str, str], Clip] = {}
        self._stages: dict[tuple[str, str, int], Stage] = {}
        self._renderers: dict[str, tuple[int, Renderer]] = {}
        self._lock, self._loading = threading.Lock(), threading.Lock()

    def clip(self, path: Path, kind: str = "pictures") -> Clip:
        """An open clip; reopened when its file changes."""
        with self._lock:
            key = (f"{kind}:{path}", version_of(path))
            if key not in self._clips:
                while len(self._clips) >= _MAX_CLIPS:
                    self._clips.pop(next(iter(self._clips)))
                self._clips[key] = Clip(path, kind=kind)
            return self._clips[key]

    def clip_of(self, project: Project) -> Clip:
        """The project's clip.

        Raises:
            InputError: it has no clip.
        """
        if project.clip is None:
            raise InputError(f"{project.id}: has no clip yet")
        return self.clip(project.clip)

    def stage(self, project: Project) -> Stage:
        """The label maps of a project's clip, ready to be edited.

        Raises:
            InputError: the clip has no label maps yet.
        """
        if not project.labels.is_file():
            raise InputError("spread the painted labels over the clip first")
        labels = self.clip(project.labels, "labels")
        instances = self.clip(project.instances, "labels") if project.instances.is_file() else None
        with self._lock:
            version = version_of(project.labels) + version_of(project.instances)
            key = (str(project.labels), version, len(project.details().classes))
            if key not in self._stages:
                while len(self._stages) >= _MAX_STAGES:
                    self._stages.pop(next(iter(self._stages)))
                self._stages[key] = Stage(labels, instances, key[2])
                threading.Thread(target=self._stages[key].prepare, name="vidgen-studio-stage", daemon=True).start()
            return self._stages[key]

    def renderer(self, project: Project | str | None) -> Renderer:
        """The renderer of a project, an included model or the start page; reloaded when training has written new weights."""
        with self._loading:
            key, where, classes, version = "", self.model, None, 0
            if isinstance(project, str):
                if project not in shipped():
                    raise InputError(f"{project}: no such model; included are {', '.join(shipped())}")
                key, where = f":{project}", shipped()[project]
            elif project is not None:
                key = project.id
                newest = max((file.stat().st_mtime_ns for file in project.run.glob("checkpoints/*/manifest.json")), default=0)
                if not newest:
                    raise InputError(f"{project.id}: has not learned anything yet")
                where, classes, version = project.run, [one.name for one in project.details().classes], newest
            found = self._renderers.get(key)
            if found is not None and found[0] == version:
                return found[1]
            renderer = Renderer(Model.load(where, threads=self._threads), classes, partial(self._unedited, project))
            if found is not None:
                found[1].close()
            while len(self._renderers) >= _MAX_RENDERERS:
                self._renderers.pop(next(iter(self._renderers)))[1].close()
            self._renderers[key] = (version, renderer)
            return renderer

    def _unedited(self, project: Project | str | None, frame: int) -> np.ndarray | None:
        if not isinstance(project, Project) or not project.labels.is_file():
            return None
        labels = self.clip(project.labels, "labels")
        return labels.frame(frame) if frame < labels.num_frames else None

    def close(self) -> None:
        """Stop all jobs."""
        self.jobs.close()
        for _, renderer in self._renderers.values():
            renderer.close()


async def read_body(request: Request, limit: int = MAX_BODY_BYTES) -> bytes:
    """The whole body.

    Raises:
        InputError: it is larger than the limit.
    """
    content = bytearray()
    async for part in request.stream():
        content += part
        if len(content) > limit:
            raise InputError(f"the request is larger than {limit >> 20} MiB")
    return bytes(content)
