"""Videos next to each other: a page with a synchronized player, or a video of labeled panels."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any, Literal

import cv2
import numpy as np

import vidgen
from vidgen.app.pages import players, templates
from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.clock import SAME_RATE, at_rate, constant_rates, need_pairing_by_time
from vidgen.media.encoding import Quality
from vidgen.media.frames import FOLDER_FRAME_RATE, Frame, FrameSource, ImageSource, MappedSource, open_sink, open_source
from vidgen.media.imaging.panels import add_caption, grid
from vidgen.media.labels import LabelTable
from vidgen.media.numbering import check_shift
from vidgen.media.partners import with_one_matrix, with_square_pixels
from vidgen.media.places import table_path
from vidgen.system import durable, progress

View = Literal["side", "wipe", "difference"]
WIPE_SECONDS = 4.0
DIFFERENCE_GAIN = 4


@dataclass(frozen=True)
class Aligned:
    """A source at a common frame rate, `num_frames` long.

    Attributes:
        resampled: whether frames are repeated or left out; otherwise they keep their times.
    """

    source: FrameSource
    frame_rate: Fraction
    num_frames: int
    resampled: bool

    @property
    def size(self) -> tuple[int, int]:
        return self.source.size

    @property
    def time_base(self) -> Fraction:
        return 1 / self.frame_rate if self.resampled else self.source.time_base

    def __iter__(self) -> Iterator[Frame]:
        if not self.resampled:
            yield from islice(self.source, self.num_frames)
            return
        frames = at_rate(self.source, self.frame_rate, self.source.frame_rate)
        frame = next(frames)
        for tick in range(self.num_frames):
            yield Frame(frame.pixels, tick, frame.name)
            frame = next(frames, frame)


def open_named(named: Sequence[tuple[str | None, Path]], fps: float | None) -> dict[str, FrameSource]:
    """The inputs by name; folders have `fps`, or the highest rate of the videos."""
    rate = None if fps is None else Fraction(fps).limit_denominator(100_000)
    opened = [open_source(path) for _, path in named]
    stated = [source.frame_rate for source in opened if not isinstance(source, ImageSource)]
    rate = rate or max(stated, default=FOLDER_FRAME_RATE)
    sources: dict[str, FrameSource] = {}
    for (name, path), source in zip(named, opened, strict=True):
        label = base = name or _default_name(path, [other for _, other in named])
        while label in sources:
            label = f"{base} ({len(sources) + 1})"
        options = {"frame_rate": rate} if isinstance(source, ImageSource) else {}
        sources[label] = _open(path, **options)
    return with_one_matrix(sources)


class _ShownLabels(MappedSource):
    """Label maps in the colors of their table."""

    def __init__(self, whole: FrameSource, table: LabelTable) -> None:
        super().__init__(whole)
        self._table = table

    def change(self, pixels: np.ndarray) -> np.ndarray:
        return self._table.colorize(self._table.read(Frame(pixels, 0, self.name)))


def _open(path: Path, **options: Any) -> FrameSource:
    """A video; label maps with a table beside them are shown in its colors."""
    table = table_path(path)
    if not table.is_file():
        return open_source(path, **options)
    return _ShownLabels(open_source(path, kind="labels", **options), LabelTable.from_file(table))


def _default_name(path: Path, all_paths: Sequence[Path]) -> str:
    """The file's name, with its folder if other files have the same name."""
    alike = sum(other.stem == path.stem for other in all_paths) > 1
    return paths.display(Path(path.parent.name) / path.stem if alike and path.parent.name else path.stem or str(path))


def align(sources: Mapping[str, FrameSource], *, allow_trim: bool) -> dict[str, Aligned]:
    """The videos at a common frame rate and length.

    Raises:
        InputError: they differ in length.
    """
    first, *others = sources.values()
    for other in others:
        check_shift(first.paths, other.paths)
    sources = with_square_pixels(sources)
    rate, resampled = max(constant_rates(sources.values())), need_pairing_by_time(sources.values())
    counts = {name: source.count() for name, source in sources.items()}
    ticks = {name: max(1, round(count * rate / sources[name].frame_rate)) if resampled else count for name, count in counts.items()}
    shortest = min(ticks.values())
    if max(ticks.values()) - shortest > resampled and not allow_trim:
        listed = ", ".join(
            f"{name} has {counts[name]} frames ({counts[name] / float(source.frame_rate):.2f} s)"
            for name, source in sources.items()
        )
        raise InputError(f"the videos differ in length: {listed}", hint="to compare the common part, use `allow_trim`")
    return {
        name: Aligned(source, rate if resampled else source.frame_rate, shortest, resampled) for name, source in sources.items()
    }


def notes_on_rates(sources: Mapping[str, Aligned]) -> list[str]:
    """A note for viewers if the frame rates differ."""
    rates = {name: float(item.source.frame_rate) for name, item in sources.items()}
    if max(rates.values()) / min(rates.values()) - 1 <= SAME_RATE:
        return []
    listed = ", ".join(f"{name} has {rate:.5g}" for name, rate in rates.items())
    if any(item.resampled for item in sources.values()):
        return [f"frame rates differ ({listed} per second): frames of the slower videos are repeated"]
    return [f"frame rates differ ({listed} per second): shown frame by frame, at the times of {next(iter(rates))}"]


def write_page(
    sources: Mapping[str, Aligned], out: Path, view: View, height: int, max_megabytes: float, rate_notes: list[str]
) -> list[str]:
    """Write the page, and return its notes."""
    budget = max_megabytes * 1e6 * 3 / 4
    clips = players.embed(sources, lead=next(iter(sources)), max_bytes=budget, max_height=height)
    notes = [*clips.reductions, *rate_notes]
    page = templates.render(
        "compare.html.j2",
        title=", ".join(sources),
        version=vidgen.__version__,
        videos=[{"name": name, "color": None, "uri": clips.uri(name)} for name in clips.videos],
        view=view,
        notes=notes,
        payload={"players": {"main": {"times": clips.times, "cuts": []}}},
    )
    durable.write_text(out, page)
    return notes


def write_video(
    sources: Mapping[str, Aligned], out: str | Path, view: View, height: int, quality: Quality, claim: durable.Claim
) -> None:
    """Write the panels as one video."""
    lead = next(iter(sources.values()))
    size = (height, max(2, round(lead.size[1] * height / lead.size[0])))
    with open_sink(out, time_base=lead.time_base, frame_rate=lead.frame_rate, quality=quality, claim=claim) as sink:
        for frames in progress.follow(zip(*sources.values(), strict=False), f"writing {Path(out).name}", lead.num_frames):
            panels = dict(zip(sources, (players.fit(frame.pixels, size) for frame in frames), strict=True))
            seconds = float(frames[0].pts * lead.time_base)
            sink.write(_image(panels, view, seconds), frames[0].pts, frames[0].duration)


def _image(panels: Mapping[str, np.ndarray], view: View, seconds: float) -> np.ndarray:
    """All panels in one image, uint8 [H,W,3]."""
    if view == "side":
        return grid([add_caption(pixels, name) for name, pixels in panels.items()])
    (first_name, first), (second_name, second) = panels.items()
    if view == "difference":
        difference = cv2.absdiff(first, second)
        return add_caption(
            cv2.convertScaleAbs(difference, alpha=DIFFERENCE_GAIN), f"|{first_name} - {second_name}| x {DIFFERENCE_GAIN}"
        )
    edge = round(first.shape[1] * (0.5 - 0.45 * math.cos(2 * math.pi * seconds / WIPE_SECONDS)))
    both = np.concatenate([first[:, :edge], second[:, edge:]], axis=1)
    both[:, max(0, edge - 1) : edge + 1] = 255
    return add_caption(both, first_name, second_name)
