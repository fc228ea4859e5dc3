"""State shared by the routes: projects, jobs, and recently used clips and models."""

import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import lru_cache
from pathlib import Path
from typing import Literal

from vidgen.app.studio.drafts import Drafts
from vidgen.app.studio.drawing import Renderer
from vidgen.app.studio.jobs import Job, Jobs, is_stop
from vidgen.app.studio.projects import Clip, Project, Projects, version_of
from vidgen.editing.clips import Editor, open_editor
from vidgen.errors import InputError
from vidgen.inference.model import Model
from vidgen.models.weights.checkpoints import shipped
from vidgen.system import progress
from vidgen.system.tasks import Task

INCLUDED = "street-hd"
"""The included model of the start page."""

_MAX_CLIPS, _MAX_RENDERERS, _MAX_EDITORS = 12, 5, 3


class Studio:
    """State of the server.

    Args:
        folder: of the projects.
        model: draws on the start page.
        tasks: commands that need no project, by their names.
    """

    def __init__(
        self, folder: Path, model: Path, threads: int | None = None, tasks: Mapping[str, type[Task]] | None = None
    ) -> None:
        self.projects = Projects(folder.absolute())
        self.projects.remove_leftovers()
        self.tasks = tasks or {}
        self.model = model
        self.jobs = Jobs(self.projects.folder)
        self.requests: list[Job] = []  # the slow ones that are under way
        self.saving = threading.Lock()
        self.drafts = Drafts()
        self.threads = threads
        self._clips = lru_cache(_MAX_CLIPS)(lambda path, kind, version, reader: Clip(path, kind=kind))
        self.editors = lru_cache(_MAX_EDITORS)(
            lambda project, use, version: (threading.Lock(), self.open_editor(project, with_model=use == "repaint"))
        )
        self._renderers: dict[str, tuple[int, Renderer]] = {}
        self._lock, self._loading = threading.Lock(), threading.Lock()

    def clip(self, path: Path, kind: str = "pictures", reader: str = "player") -> Clip:
        """An open clip; reopened when its file changes. Each reader has its own, so that none has to seek because of another."""
        with self._lock:
            return self._clips(path, kind, version_of(path), reader)

    def close_clips(self) -> None:
        """Windows cannot delete the files that they hold open."""
        self._clips.cache_clear()

    def clip_of(self, project: Project) -> Clip:
        """The project's clip.

        Raises:
            InputError: it has no clip.
        """
        if project.clip is None:
            raise InputError(f"{project.id}: has no clip yet")
        return self.clip(project.clip, project.clip_kind)

    @contextmanager
    def waiting(self) -> Iterator[None]:
        """Show the progress of a request that the user waits for, and end it if the user stops it."""
        self.requests.append(request := Job("request"))
        try:
            with progress.shown_on(request):
                yield
        except Exception as error:
            if not is_stop(error):
                raise
            raise InputError("Stopped.") from None
        finally:
            self.requests.remove(request)

    def open_editor(self, project: Project, *, with_model: bool, with_clip: bool = True) -> Editor:
        """The renderer of `vidgen edit` for a project; raises `InputError` if it has no label maps."""
        if not project.labels.is_file():
            raise InputError("select an object and track it first")
        instances = project.instances if project.instances.is_file() else None
        model = Model.load(project.run, threads=self.threads) if with_model else None
        return open_editor(
            project.clip if with_clip else None, project.labels, instances=instances, table=project.table(), model=model
        )

    @contextmanager
    def editor(self, project: Project, index: int, use: Literal["maps", "frames", "repaint"]) -> Iterator[Editor]:
        """Borrow a cached editor for a frame that the user waits for."""
        self.clip_of(project).check(index)
        with self.borrowed_editor(project, use) as editor, self.waiting():
            yield editor

    @contextmanager
    def borrowed_editor(self, project: Project, use: Literal["maps", "frames", "repaint"]) -> Iterator[Editor]:
        """A cached editor. Each use has its own, so that a click does not wait for a clean plate."""
        files = project.labels, project.instances, *(project.manifests if use == "repaint" else ())
        lock, editor = self.editors(project, use, (*map(version_of, files), project.table().names))
        with lock:
            yield editor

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
                newest = max((int(version_of(file)) for file in project.manifests), default=0)
                if not newest:
                    raise InputError(f"{project.id}: has no trained model yet")
                where, classes, version = project.run, [one.name for one in project.details().classes], newest
            found = self._renderers.get(key)
            if found is not None and found[0] == version:
                return found[1]
            renderer = Renderer(Model.load(where, threads=self.threads), classes)
            if found is not None:
                found[1].close()
            while len(self._renderers) >= _MAX_RENDERERS:
                self._renderers.pop(next(iter(self._renderers)))[1].close()
            self._renderers[key] = (version, renderer)
            return renderer

    def close(self) -> None:
        """Stop all jobs."""
        self.jobs.close()
        for _, renderer in self._renderers.values():
            renderer.close()
