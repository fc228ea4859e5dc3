"""`vidgen studio`: a browser page for streets, photos, steadiness and the objects of a clip."""

import logging
import os
import secrets
import webbrowser
from pathlib import Path
from typing import Annotated, Any

import pydantic

from vidgen.errors import InputError
from vidgen.models.weights.checkpoints import shipped
from vidgen.system import durable
from vidgen.system.addresses import LOCALHOST, is_local
from vidgen.system.file_types import is_model, kind_of
from vidgen.system.tasks import Argument, Duration, Option, Task, Threads, Unused

log = logging.getLogger(__name__)


class Studio(Task):
    """Make streets, animate photos, check and edit clips in the browser.

    Drop a photo, a clip, a drive or label maps on the page, or try its examples. CLIP opens as a new project. Give a trained model
    instead of CLIP to draw with it. All data stay on this machine.
    """

    examples = "vidgen studio\nvidgen studio drive.mp4"

    clip: Annotated[Path | None, Argument("[CLIP|MODEL]")] = None
    """A clip, a photo or label maps for a new project, or a trained model."""
    folder: Annotated[Path, Option("PATH", reads=False)] = Path("~/vidgen-studio")
    """Folder of the projects."""
    port: Annotated[int, pydantic.Field(ge=0, le=65535)] = 8322
    """Port of the page; 0 for any free one."""
    host: Annotated[str, Option("ADDRESS")] = LOCALHOST
    """Address of the page; other addresses require a token."""
    no_browser: bool = False
    """Do not open the page in the browser."""
    time_limit: Duration | None = None
    """Stop after this time, such as 90s, 5m."""
    render: Annotated[Path | None, Option("PATH", reads=False)] = None
    """Do not open the page: write the edited video of the project whose folder is CLIP."""
    allow_loss: bool = False
    """Accept a rendered video that lacks something of its clip, such as closed captions or a track."""
    threads: Threads = None

    def unused(self) -> Unused:
        """What belongs to the web page."""
        if self.render is not None:
            yield "with `render`", ("folder", "port", "host", "no_browser", "time_limit")
        else:
            yield "without `render`", ("allow_loss",)

    def check(self) -> None:
        """Check that the clip is valid."""
        if self.render is not None:
            if self.clip is None or not (self.clip / "project.json").is_file():
                raise InputError("`render`: needs the folder of a project in place of CLIP, such as ~/vidgen-studio/drive")
            return
        if self.clip is None or self._is_model or self.clip.suffix.lower() == ".zip" or (self.clip / "project.json").is_file():
            return
        if kind_of(self.clip) not in ("a video", "an image", "a folder of images") and not self._holds_videos:
            raise InputError(
                f"{self.clip}: is {kind_of(self.clip)}; expected a video, an image, a folder of images or a trained model"
            )

    @property
    def _holds_videos(self) -> bool:
        from vidgen.media.folders import videos_in

        return self.clip is not None and self.clip.is_dir() and bool(videos_in(self.clip))

    @property
    def _is_model(self) -> bool:
        return self.clip is not None and (is_model(self.clip) or not self.clip.exists() or str(self.clip) in shipped())

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Serve until Ctrl-C."""
        if self.render is not None and self.clip is not None:
            from vidgen.app.studio.production import render_project

            render_project(self.clip, self.render, threads=self.threads, allow_loss=self.allow_loss)
            return {"output": str(self.render)}
        from vidgen.app.commands.animate import Animate
        from vidgen.app.commands.drive import GenerateDrive
        from vidgen.app.commands.images import EditImage, Harmonize, Paint, Sample, SuperResolve
        from vidgen.app.commands.keyframes import Keyframes
        from vidgen.app.pages.server import Server
        from vidgen.app.studio.app import create_app
        from vidgen.app.studio.intake import add_path

        token = "" if is_local(self.host) else secrets.token_urlsafe(16)
        folder = Path(os.path.expanduser(self.folder))
        tasks = (Animate, GenerateDrive, Keyframes, Sample, EditImage, Harmonize, Paint, SuperResolve)
        model = self.clip if self._is_model else None
        app = create_app(folder, token=token, threads=self.threads, model=model, tasks=tasks)
        with Server(app, self.host, self.port) as server:
            address = server.address + (f"?token={token}" if token else "")
            if self.clip is not None:
                address += "#:draw" if model else f"#{add_path(app.state.studio.projects, self.clip).id}"
            log.info("the studio is at %s (press Ctrl-C to stop)", address)
            if not self.no_browser:
                webbrowser.open(address)
            server.wait(self.time_limit)
        return {"address": server.address, "folder": str(folder)}
