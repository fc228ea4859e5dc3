"""Routes for commands that work on single images; their forms come from the tasks."""

import re
import shutil
from pathlib import Path
from typing import Any

from fastapi import FastAPI, Request
from fastapi.concurrency import run_in_threadpool
from fastapi.responses import FileResponse

from vidgen.app.studio.forms import checked_fields, command_line, form_of
from vidgen.app.studio.names import PLAIN, portable, portable_file
from vidgen.app.studio.projects import check_clip_name
from vidgen.app.studio.state import Studio
from vidgen.app.studio.uploads import received
from vidgen.errors import InputError
from vidgen.media import places
from vidgen.media.frames import open_source
from vidgen.system import durable
from vidgen.system.tasks import ClipTask

FOLDER = "pictures"
"""Within the folder of the projects: `in/` has the images that people gave, `out/` the results."""

_NAME = re.compile(PLAIN)
_NUM_SHOWN = 12


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""
    given, results = (studio.projects.folder / FOLDER / name for name in ("in", "out"))

    def file(folder: Path, name: object) -> Path:
        if isinstance(name, str) and _NAME.fullmatch(name) and (folder / name).is_file():
            return folder / name
        raise InputError(f"{str(name)[:80]}: no such image")

    @app.get("/api/commands")
    def list_commands() -> list[dict[str, Any]]:
        return [form_of(task) for task in studio.tasks.values()]

    @app.post("/api/pictures")
    async def add_picture(request: Request, name: str) -> dict[str, str]:
        """Keep an image or a clip for a command."""
        check_clip_name(name)

        def add(uploaded: Path) -> str:
            open_source(uploaded).read(0, 1)
            given.mkdir(parents=True, exist_ok=True)
            with durable.replacing(target := places.free(given / uploaded.name)) as temporary:
                shutil.copyfile(uploaded, temporary)
            return target.name

        async with received(request, portable_file(name)) as uploaded:
            return {"id": await run_in_threadpool(add, uploaded)}

    @app.post("/api/commands/{name}")
    def start(name: str, options: dict[str, Any]) -> dict[str, Any]:
        """Run a command; files are named by their ids."""
        if name not in studio.tasks:
            raise InputError(f"{name}: no such command in the studio")
        kind = studio.tasks[name]
        fields = checked_fields(kind, options)
        files = {
            word: [str(file(given, one)) for one in (value if isinstance(value, list) and field["is_many"] else [value])]
            for word, field in fields.items()
            if field["kind"] == "file" and (value := options.get(word)) is not None
        }
        missing = next(
            (field["title"] for field in fields.values() if field["is_required"] and not options.get(field["name"])), None
        )
        if missing is not None:
            raise InputError(f"{missing}: choose an image")
        results.mkdir(parents=True, exist_ok=True)
        source, is_clip = Path(next(iter(files.values()))[0]), issubclass(kind, ClipTask)
        out = places.free(results / (portable(f"{source.stem}-{name}") + (".mp4" if is_clip else ".png")))
        paths = {word: tuple(found) if is_clip and fields[word]["is_main"] else Path(found[0]) for word, found in files.items()}
        task = kind(**options | paths, out=out)
        task.check()
        return studio.jobs.start(FOLDER, name, lambda job: job.call([*command_line(task, out), *job.consent]))

    @app.post("/api/pictures/accept-loss")
    def accept_loss() -> dict[str, Any]:
        return studio.jobs.accept_loss(FOLDER)

    @app.get("/api/pictures")
    def list_results() -> dict[str, Any]:
        """The latest results, and the running command."""
        files = [path for path in results.glob("*.*") if _NAME.fullmatch(path.name)] if results.is_dir() else []
        latest = sorted((path for path in files if path.suffix in (".png", ".mp4")), key=lambda path: -path.stat().st_mtime)
        job = studio.jobs.get(FOLDER)
        return {"results": [path.name for path in latest[:_NUM_SHOWN]], "job": None if job is None else job.describe()}

    @app.get("/api/pictures/{name}")
    def read_result(name: str) -> FileResponse:
        return FileResponse(file(results, name))

    @app.delete("/api/commands")
    def stop() -> dict[str, Any]:
        studio.jobs.stop(FOLDER)
        return {}
