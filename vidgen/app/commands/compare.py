"""Side-by-side comparison of videos: a page with a synchronized player, or a video of labeled panels."""

from pathlib import Path
from typing import Annotated, Any

from pydantic import Field

from vidgen.app.commands.inputs import named_input
from vidgen.app.pages.comparison import View, align, notes_on_rates, open_named, write_page, write_video
from vidgen.errors import ConfigError
from vidgen.media.frames import files_read, output_place
from vidgen.system import durable
from vidgen.system.tasks import (
    AllowTrim,
    Argument,
    FolderRate,
    Open,
    Option,
    Overwrite,
    Source,
    Task,
    Unused,
    VideoQuality,
    unused_rate,
)


class Compare(Task):
    """Play videos side by side, to judge them by eye."""

    examples = "vidgen compare ours=street.mp4 theirs=other.mp4 real=frames -o compare.html"

    inputs: Annotated[tuple[Source, ...], Argument("[NAME=]INPUT..."), Field(min_length=1)]
    out: Annotated[Source, Option("PATH", "-o")] = "compare.html"
    """HTML page, or video of labeled panels (.mp4 .webm .mkv .gif .webp)."""
    view: View = "side"
    """Side by side, split by a wipe line, or absolute difference."""
    height: Annotated[int, Field(ge=16)] | None = None
    """Panel height.  [default: that of the smallest input; at most 480 in a page]"""
    fps: FolderRate = None
    allow_trim: AllowTrim = False
    max_megabytes: Annotated[float, Field(gt=0)] = 30.0
    """Approximate maximum size of a page."""
    quality: VideoQuality = "good"
    overwrite: Overwrite = False
    open_: Open = False

    def unused(self) -> Unused:
        """What belongs to folders, or to the other kind of output."""
        yield from unused_rate(*self.inputs)
        yield ("on a page", ("quality",)) if self.is_page else ("on a video", ("max_megabytes",))

    @property
    def is_page(self) -> bool:
        """Whether the output is a page instead of a video."""
        return Path(self.out).suffix.lower() in (".html", ".htm")

    def check(self) -> None:
        """Check that there are videos to compare."""
        if len(self.inputs) < 2:
            raise ConfigError(f"compare: needs at least two videos, got {len(self.inputs)}")
        if self.view != "side" and len(self.inputs) != 2 and not self.is_page:
            hint = "write an HTML page (`out` compare.html), where you can choose any two"
            raise ConfigError(f"`view` {self.view}: needs exactly two videos, got {len(self.inputs)}", hint=hint)

    def places(self) -> list[durable.Output]:
        """The page or video."""
        return [durable.Output(Path(self.out)) if self.is_page else output_place(self.out)]

    def reads(self) -> list[Path]:
        """The videos."""
        return [file for text in self.inputs for file in files_read(named_input(text)[1])]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Show the videos together, all with the aspect of the first.

        Videos with equal numbers of frames are shown frame by frame, at the times of the first; others are resampled to the highest
        frame rate by repeating frames.
        """
        sources = align(open_named([named_input(text) for text in self.inputs], self.fps), allow_trim=self.allow_trim)
        lowest = min(source.size[0] for source in sources.values())
        notes = notes_on_rates(sources)
        if self.is_page:
            height = min(self.height or 480, lowest)
            notes = write_page(sources, Path(self.out), self.view, height, self.max_megabytes, notes)
        else:
            write_video(sources, self.out, self.view, self.height or lowest, self.quality, claim)
        frames = min(source.num_frames for source in sources.values())
        return {"output": self.out, "shows": list(sources), "frames": frames, "notes": notes}
