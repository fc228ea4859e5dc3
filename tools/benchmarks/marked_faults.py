"""Count the melting objects and the noise that `vidgen evaluate` finds; prints the tables on them in docs/benchmarks.md.

    python tools/benchmarks/marked_faults.py DATA DRAWN --crops crops.png
    python tools/benchmarks/marked_faults.py DATA DRAWN --part test --table noise

marked_faults.csv lists the faults of generated clips, with their frames and a box in shares of the frame. They are model-labelled
from sheets of consecutive frames, before there was a detector. DATA is the folder of sensitivity.py. DRAWN holds MODEL/DRIVE.mp4,
as commit 4f096df translates the label maps of cityscapes_drives and stuttgart at 17 fps and those of camvid at 15 fps, without
instance maps. For DRIVE-backward.mp4, it got the maps in reverse order, and seed 1.

To measure another version of vidgen, put it first on PYTHONPATH.
"""

import csv
import tempfile
import time
from collections.abc import Iterator, Sequence
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import NamedTuple

import av
import click
import cv2
import numpy as np
from PIL import Image

from vidgen.app.pages.findings import cut_out
from vidgen.evaluation import Report, evaluate
from vidgen.evaluation.report import Finding
from vidgen.media.frames import open_source

MARKS = Path(__file__).with_suffix(".csv")
LOCAL_KINDS = {"melting", "morphing", "popping"}
SLACK_FRAMES, SLACK_SHARE = 1, 0.03
"""By which a finding may miss the frames and the box of a mark."""
REAL_FRAMES = 36
NOISY_FRAMES = 12
NOISES = {"none": 0, "grain": 8, "heavy": 25}
"""Strengths of FFmpeg's noise filter."""
PARTS = ("development", "test")


class Mark(NamedTuple):
    """A fault that is plain to see."""

    clip: Path
    part: str
    first: int
    last: int
    box: np.ndarray
    fault: str

    def is_found_in(self, report: Report) -> bool:
        """Tell whether a finding that is more than slight has its worst frame and its center here."""
        height, width = report.provenance.own_size
        for finding in alarms(report):
            center = np.reshape(finding.box, (2, 2)).mean(axis=0) / (width, height)
            is_there = (self.box[:2] - SLACK_SHARE <= center).all() and (center <= self.box[2:] + SLACK_SHARE).all()
            if is_there and self.first - SLACK_FRAMES <= finding.worst_frame <= self.last + SLACK_FRAMES:
                return True
        return False


def read_marks(data: Path, drawn: Path) -> Iterator[Mark]:
    """Read marked_faults.csv."""
    for row in csv.DictReader(MARKS.read_text("utf-8").splitlines()):
        clip = (data if row["clip"].startswith("rated/") else drawn) / f"{row['clip']}.mp4"
        box = np.array([float(row[side]) for side in ("left", "top", "right", "bottom")])
        yield Mark(clip, PARTS[row["held_out"] == "yes"], int(row["first"]), int(row["last"]), box, row["fault"])


def real_clips(data: Path, part: str) -> list[Path]:
    """List footage with fast limbs, water, fire and things that come into view. Every third clip is for the test."""
    patterns = "davis/*/clip.mp4", "steadiness/clean/*.mp4", "cityscapes_drives/images/*", "camvid/images/*"
    clips = [clip for pattern in patterns for clip in sorted(data.glob(pattern))]
    clips += [*sorted(data.glob("roads/town/*.mp4"))[::3], *sorted(data.glob("rated/gt_*.mp4"))]
    return [clip for index, clip in enumerate(clips) if PARTS[index % 3 == 2] == part]


def alarms(report: Report) -> list[Finding]:
    """List the findings of a local change that are more than slight."""
    return [finding for finding in report.findings if finding.kind in LOCAL_KINDS and finding.level]


@click.command(help=__doc__)
@click.argument("data", type=click.Path(exists=True, path_type=Path))
@click.argument("drawn", type=click.Path(exists=True, path_type=Path))
@click.option("--part", "parts", type=click.Choice(PARTS), multiple=True, default=PARTS, help="Only these clips.")
@click.option("--table", "tables", type=click.Choice(["melting", "noise"]), multiple=True, default=["melting", "noise"])
@click.option("--crops", type=click.Path(path_type=Path), help="Save the crops of all findings as one image.")
def main(data: Path, drawn: Path, parts: Sequence[str], tables: Sequence[str], crops: Path | None) -> None:
    """Print the tables; the result of each clip goes to stderr."""
    if "melting" in tables:
        click.echo("| clips | marked faults found | real clips with such a finding | CPU seconds |\n|---|---|---|---|")
        reports: dict[Path, Report] = {}
        for part in parts:
            marks = [mark for mark in read_marks(data, drawn) if mark.part == part]
            reports |= _melting_row(part, marks, real_clips(data, part))
        if crops is not None and (strips := [strip for clip, report in reports.items() for strip in _strips(clip, report)]):
            Image.fromarray(np.vstack(strips)).save(crops)
    if "noise" in tables:
        click.echo(f"\n| clips with moderate boiling or worse | {' | '.join(NOISES)} |\n{'|---' * (1 + len(NOISES))}|")
        for part in parts:
            _noise_row(part, [clip for clip in real_clips(data, part) if clip.is_relative_to(data / "davis")])


def _melting_row(part: str, marks: Sequence[Mark], real: Sequence[Path]) -> dict[Path, Report]:
    start = time.process_time()
    reports = {}
    for clip in dict.fromkeys([*(mark.clip for mark in marks), *real]):
        is_long = clip in real and (open_source(clip).num_frames or 0) > REAL_FRAMES
        reports[clip] = _inspected(Path(f"{clip}[0:{REAL_FRAMES}]") if is_long else clip, consistency=True)
        click.echo(f"{clip}: {[(each.kind, each.worst_frame, each.amount) for each in alarms(reports[clip])]}", err=True)
    found = [mark.is_found_in(reports[mark.clip]) for mark in marks]
    for mark, is_found in zip(marks, found, strict=True):
        click.echo(f"{'found' if is_found else 'missed'}: {mark.clip.stem}, frame {mark.first}: {mark.fault}", err=True)
    num_wrong = sum(bool(alarms(reports[clip])) for clip in real)
    click.echo(f"| {part} | {sum(found)} of {len(marks)} | {num_wrong} of {len(real)} | {time.process_time() - start:.0f} |")
    return reports


def _strips(clip: Path, report: Report) -> Iterator[np.ndarray]:
    """Make a row of crops for each finding that has some, all of one width."""
    for finding in filter(lambda each: each.crops, alarms(report)):
        frames = [frame.pixels for frame in islice(open_source(clip), finding.crops[-1].frame + 1)]
        views = [cut_out(frames[crop.frame], crop) for crop in finding.crops]
        strip = np.hstack([*views, *[np.zeros_like(views[0])] * (6 - len(views))])
        text = f"{clip.parent.name}/{clip.stem}, frame {finding.worst_frame}: {finding.amount:.2f}"
        yield cv2.putText(strip, text, (4, 14), cv2.FONT_HERSHEY_SIMPLEX, 0.5, (255, 255, 0))


def _noise_row(part: str, clips: Sequence[Path]) -> None:
    cells = []
    for name, strength in NOISES.items():
        num_found = 0
        for clip in clips:
            with tempfile.TemporaryDirectory() as folder:
                _add_noise(clip, strength, Path(folder) / "noisy.mp4")
                report = _inspected(Path(folder) / "noisy.mp4", consistency=False)
            click.echo(f"{clip}, {name}: {report.steadiness} {report.list_findings()}", err=True)
            num_found += any(finding.kind == "boiling" and finding.level for finding in report.findings)
        cells.append(f"{num_found} of {len(clips)}")
    click.echo(f"| {part} | {' | '.join(cells)} |")


def _add_noise(clip: Path, strength: int, path: Path) -> None:
    """Save the beginning of a clip with fresh noise in each frame."""
    with av.open(clip) as source, av.open(path, "w") as file:
        video = source.streams.video[0]
        graph = av.filter.Graph()
        graph.link_nodes(graph.add_buffer(video), graph.add("noise", f"alls={strength}:allf=t"), graph.add("buffersink"))
        graph.configure()
        stream = file.add_stream("libx264", Fraction(24), {"crf": "23", "preset": "veryfast", "threads": "1"})
        stream.cctx.width, stream.cctx.height = video.cctx.width, video.cctx.height
        for frame in islice(source.decode(video), NOISY_FRAMES):
            graph.push(frame)
            file.mux(stream.encode(graph.pull()))
        file.mux(stream.encode())


def _inspected(video: Path, *, consistency: bool) -> Report:
    return evaluate(video, metrics="frame_diff", eval_height=32, findings=True, consistency=consistency)


if __name__ == "__main__":
    main()
