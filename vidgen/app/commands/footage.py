"""What the commands that make a clip of a clip share: the consent to a loss, and the default output."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar, Self

from vidgen.errors import ConfigError, InputError
from vidgen.system import file_types
from vidgen.system.tasks import AllowTruncated, ClipTask, Cut, ImageRate, Task, VideoQuality

if TYPE_CHECKING:
    from vidgen.media.planning import Request
    from vidgen.media.sources import FrameSource


class Consent(Task):
    """Options that accept what is otherwise refused."""

    allow_loss: bool = False
    """Accept a result that lacks something of its source, such as closed captions or a track."""
    allow_truncated: AllowTruncated = False


class FootageTask(Consent, Cut, ClipTask):
    """A command that reads one clip as footage, and writes one.

    Attributes:
        mark: ends the name of its default output.
    """

    mark: ClassVar[str]

    quality: VideoQuality = "good"
    fps: ImageRate = None

    def open(self, clip: str) -> FrameSource:
        """Open a clip as the options say."""
        from vidgen.media.frames import folder_rate, open_source

        rate = folder_rate(self.fps)
        return open_source(clip, start=self.start, end=self.end, frame_rate=rate, allow_truncated=self.allow_truncated)

    def request(self) -> Request:
        """What the result is to keep."""
        from vidgen.media.planning import Request

        return Request(allow_loss=self.allow_loss, quality=self.quality)

    def placed(self) -> Self:
        """Set the default output, next to the clip."""
        if self.clip == "-":
            raise ConfigError("`out` is missing, which standard input needs")
        return self.changed(out=default_output(self.clip, self.open(self.clip), self.request(), self.mark))

    def fitting_suffix(self, clip: str) -> str | None:
        """That of a format which loses nothing."""
        return suffix_in_batch(clip, self.open, self.request())


def suffix_in_batch(clip: str, open_clip: Callable[[str], FrameSource], request: Request) -> str | None:
    """The format for one of several clips. A photo that PNG holds in any case is not opened, so a long list starts at once."""
    from vidgen.media.planning import default_suffix

    if (suffix := Path(clip).suffix.lower()) in file_types.IMAGES and suffix not in (".tif", ".tiff"):
        return None
    try:
        return default_suffix(open_clip(clip), replace(request, allow_loss=True))
    except InputError:  # its own job reports that
        return None


def default_output(clip: str, source: FrameSource, request: Request, mark: str, usual: str = ".mp4") -> str:
    """A free name next to a clip, in a format that loses nothing of it.

    Raises:
        InputError: there is no such format.
    """
    from vidgen.media.places import result_beside
    from vidgen.media.planning import FOLDER, default_suffix

    suffix = default_suffix(source, request, usual)
    return f"{result_beside(clip, '', mark)}/" if suffix == FOLDER else str(result_beside(clip, suffix, mark))
