"""How well the drift tells decayed long videos from sound and real ones, beside three simpler measures.

    python tools/benchmarks/bench_drift.py DATA [FOOTAGE...] [--part tuning|held-out|footage] [--scores FOLDER]
    python tools/benchmarks/bench_drift.py DATA --planted [--part tuning|held-out]
    python tools/benchmarks/bench_drift.py DATA --copies CLIP

DATA has `long/` with clips.csv (file, group, decay from 0 to 3), and real footage in which the camera travels or the light changes.
Every third prompt and every third real clip are held out. docs/benchmarks.md says which settings were chosen without them.
FOOTAGE is further real video, in which only false alarms are counted. --planted counts the collapses, freezes and
repetitions that are found in the sound clips, and the false alarms in edits of real footage.
"""

import csv
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import chain, islice
from pathlib import Path
from typing import NamedTuple

import av
import click
import cv2
import long_faults
import numpy as np
from torch.nn import functional as F

from vidgen.evaluation import Report, evaluate, read_reports
from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.metrics.identity import class_token
from vidgen.evaluation.metrics.perception import ranks
from vidgen.media.frames import open_source
from vidgen.models.weights import hub

MORE_FOOTAGE = (
    "depth_clips/camel_clip",
    "depth_clips/kite-walk_clip",
    *(f"roads/country/{run}" for run in ("0050", "0290", "1870", "2330", "3190", "5290")),
    *(f"roads/town/{run:04}" for run in (4, 27, 32, 45, 47, 60, 61, 63, 65, 67, 70)),
    *(f"steadiness/clean/{name}" for name in ("animation_sintel_bandage_2", "animation_sintel_temple_3")),
    *(f"steadiness/clean/{name}" for name in ("stock_cat", "stock_dog_car")),
    "video/cars",
    "video/drive",
)
DECAYED_GRADE = 2
NUM_FRAMES, NUM_EARLY, NUM_LATE = 14, 2, 3
"""The baselines compare the last of so many evenly spaced frames with the first."""
COPIES = {"half the frame rate": (2, 1, 18), "half the size": (1, 2, 18), "CRF 35": (1, 1, 35)}
"""By what each divides the frame rate and the sides, and its CRF."""


class Clip(NamedTuple):
    """A clip; real footage has no grade."""

    path: Path
    grade: int | None
    is_held_out: bool


class Result(NamedTuple):
    """The measures of a clip, higher for more decay, and whether it has a moderate or severe finding of drift."""

    clip: Clip
    measures: dict[str, float]
    is_reported: bool


def list_clips(data: Path) -> Iterator[Clip]:
    """List the generated clips, and then the real ones."""
    rows = list(csv.DictReader((data / "long/clips.csv").read_text("utf-8").splitlines()))
    generated = [row for row in rows if row["group"] != "real"]
    held_out = sorted({row["group"] for row in generated})[1::3]
    for row in generated:
        yield Clip(data / "long" / row["file"], int(row["decay"]), row["group"] in held_out)
    real = sorted(data / "long" / row["file"] for row in rows if row not in generated)
    for paths in real, [data / f"{name}.mp4" for name in MORE_FOOTAGE]:
        yield from (Clip(path, None, index % 3 == 1) for index, path in enumerate(paths))


def baselines(path: Path) -> dict[str, float]:
    """Measure the change of DINOv2's class token, as VBench does, and that of a color histogram."""
    source = open_source(path)
    places = np.linspace(0, source.count() - 1, NUM_FRAMES).round().astype(int)
    wanted = {*places[:NUM_EARLY], *places[-NUM_LATE:]}
    frames = [frame.pixels for index, frame in enumerate(source) if index in wanted]
    tokens = np.concatenate([F.normalize(class_token(hub.load(hub.DINOV2), as_tensor(frame))).numpy() for frame in frames])
    counts = np.array([cv2.calcHist([frame], [0, 1, 2], None, [8] * 3, [0, 256] * 3).ravel() for frame in frames])
    shares = counts / counts.sum(axis=1, keepdims=True)
    return {
        "class token": float(1 - (tokens[:NUM_EARLY] @ tokens[NUM_EARLY:].T).mean()),
        "color histogram": float(np.abs(shares[:NUM_EARLY].mean(axis=0) - shares[NUM_EARLY:].mean(axis=0)).sum() / 2),
    }


def report_on(path: Path, folder: Path | None, *, consistency: bool = True) -> Report:
    """Evaluate a clip, unless a folder has its report."""
    stored = None if folder is None else folder / f"{path.parent.name}-{path.stem}.json"
    if stored is not None and stored.exists():
        return read_reports(stored)[None]
    report = evaluate(path, metrics="frame_diff", eval_height=32, findings=True, consistency=consistency, melting=False)
    if stored is not None:
        report.save(stored)
    return report


def measure(clip: Clip, folder: Path | None) -> Result:
    """Measure a clip in all ways. A score that is withheld counts as no decay."""
    report = report_on(clip.path, folder)
    measures = {"drift": report.drift or 0.0, **baselines(clip.path), "consistency": -(report.consistency or 100.0)}
    return Result(clip, measures, reports_drift(report))


def reports_drift(report: Report) -> bool:
    """Tell whether a report has a moderate or severe finding of any kind of drift."""
    return any("drift" in finding.kind and finding.level for finding in report.findings)


def figures(results: Sequence[Result]) -> dict[str, str]:
    """Compute the cells of one column."""

    def among(holds: Callable[[int | None], bool]) -> list[Result]:
        return [each for each in results if holds(each.clip.grade)]

    generated = among(lambda grade: grade is not None)
    decayed = among(lambda grade: (grade or 0) >= DECAYED_GRADE)
    others = {"sound": among(lambda grade: grade == 0), "real": among(lambda grade: grade is None)}
    cells = {}
    for name in results[0].measures:
        ranked = [ranks(np.array(each)) for each in zip(*((one.measures[name], one.clip.grade) for one in generated), strict=True)]
        areas = [
            np.mean([one.measures[name] > other.measures[name] for one in decayed for other in group]) for group in others.values()
        ]
        cells[name] = f"{np.corrcoef(*ranked)[0, 1]:.2f}, {areas[0]:.2f}, {areas[1]:.2f}"
    for name, group in {"decayed": decayed, **others}.items():
        cells[f"{name} clips with a finding"] = f"{sum(each.is_reported for each in group)} of {len(group)}"
    return cells


def encode(path: Path, frames: Iterable[np.ndarray], size: Sequence[int], rate: Fraction | int, crf: int) -> None:
    """Write frames of (width, height) as H.264."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", rate, options={"crf": str(crf), "preset": "veryfast"})
        stream.cctx.width, stream.cctx.height = size
        for frame in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(frame.astype(np.uint8))))
        file.mux(stream.encode())


def planted_figures(data: Path, *, is_held_out: bool) -> dict[str, str]:
    """Count the reported cases of each kind. The edits also have fire, smoke, rain and water, which are most like ruins."""
    clips = [clip for clip in list_clips(data) if clip.is_held_out == is_held_out and not clip.grade]
    sound = [clip.path for clip in clips if clip.path.parent.name == "long"]
    textures = [path for index, path in enumerate(sorted(data.glob("steadiness/clean/*.mp4"))) if (index % 3 == 1) == is_held_out]
    real = list(dict.fromkeys([*(clip.path for clip in clips if clip.grade is None), *textures]))
    random = np.random.default_rng(is_held_out)
    outcomes: dict[str, list[bool]] = {}
    with tempfile.TemporaryDirectory() as folder:
        for case in chain(long_faults.planted(sound, 4 if is_held_out else 2, random), long_faults.edits(real, random)):
            encode(video := Path(folder, "case.mp4"), case.frames, long_faults.SIZE, long_faults.RATE, crf=23)
            report = report_on(video, None, consistency=case.fault in ("collapse", "edit"))
            outcomes.setdefault(case.fault, []).append(is_reported := case.is_reported(report))
            if is_reported == (case.fault == "edit"):
                found = "; ".join(map(str, report.findings))
                click.echo(f"wrong: {case.fault} at frame {case.onset} of {case.name}: drift {report.drift}; {found}")
    return {f"{fault}s with a finding": f"{sum(each)} of {len(each)}" for fault, each in outcomes.items()}


def drift_of_copies(path: Path) -> dict[str, float | None]:
    """Measure the drift of the `COPIES` of a clip."""
    drifts = {}
    with tempfile.TemporaryDirectory() as folder:
        for name, (step, reduction, crf) in COPIES.items():
            source, copy = open_source(path), Path(folder, f"{name}.mp4")
            size = [side // reduction // 2 * 2 for side in source.size[::-1]]
            frames = (cv2.resize(frame.pixels, size, interpolation=cv2.INTER_AREA) for frame in islice(source, 0, None, step))
            encode(copy, frames, size, source.frame_rate / step, crf)
            drifts[name] = report_on(copy, None).drift
    return drifts


@click.command(help=__doc__)
@click.argument("data", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.argument("footage", nargs=-1, type=click.Path(path_type=Path))
@click.option("--part", type=click.Choice(["tuning", "held-out", "footage"]), help="Measure only these clips.")
@click.option("--planted", is_flag=True, help="Instead, plant faults in the sound clips, and edit the real ones.")
@click.option("--copies", multiple=True, metavar="CLIP", help="Instead, compare a clip of DATA with smaller copies of it.")
@click.option("--scores", type=click.Path(file_okay=False, path_type=Path), help="Keep the reports here, and reuse them.")
def main(data: Path, footage: Sequence[Path], part: str | None, copies: Sequence[str], scores: Path | None, planted: bool) -> None:
    """Print a line for each clip, and the table."""
    if planted:
        names = [part] if part else ["tuning", "held-out"]
        print_table({name: planted_figures(data, is_held_out=name == "held-out") for name in names})
        return
    for name in copies:
        click.echo(f"{name}: drift {report_on(data / name, scores).drift}, {drift_of_copies(data / name)}")
    for path in footage if part in (None, "footage") else ():
        report = report_on(path, scores)
        click.echo(f"{path.name} (footage): drift {report.drift}{', reported' * reports_drift(report)}")
    if copies or part == "footage":
        return
    parts: dict[str, list[Result]] = {}
    for clip in list_clips(data):
        name = "held-out" if clip.is_held_out else "tuning"
        if part in (None, name):
            result = measure(clip, scores)
            parts.setdefault(name, []).append(result)
            scored = ", ".join(f"{key} {abs(result.measures[key])}" for key in ("drift", "consistency"))
            click.echo(f"{clip.path.relative_to(data)} ({name}, grade {clip.grade}): {scored}{', reported' * result.is_reported}")
    click.echo("\nEach measure has its rank correlation with the grades, and its AUC against sound and against real clips.\n")
    print_table({name: figures(results) for name, results in parts.items()})


def print_table(columns: dict[str, dict[str, str]]) -> None:
    """Print the cells of each part as Markdown."""
    click.echo(f"| | {' | '.join(columns)} |\n{'|---' * (len(columns) + 1)}|")
    for row in next(iter(columns.values())):
        click.echo(f"| {row} | {' | '.join(column[row] for column in columns.values())} |")


if __name__ == "__main__":
    main()
