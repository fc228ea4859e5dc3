"""Count how often `vidgen evaluate` is right; prints the tables on evaluation in docs/benchmarks.md.

    python tools/benchmarks/sensitivity.py DATA
    python tools/benchmarks/sensitivity.py DATA --table pairs --table ordinary
    python tools/benchmarks/sensitivity.py CLIP... -o tables.md

DATA holds the clips that `HALVES`, `FRESH` and `fast_motion.CLIPS` list, steadiness/pairs/NAME/{flicker,steady}.mp4,
steadiness/clean/NAME.mp4, cityscapes_drives, camvid, and rated/ratings.csv with its clips. Other clips only get known faults. Some
tables download DINOv2.
"""

import functools
import sys
import tempfile
from collections.abc import Iterator, Sequence
from fractions import Fraction
from itertools import islice
from pathlib import Path
from typing import Any

import av
import click
import fast_motion
import numpy as np
from corrupt import CHEATS, CONVERSIONS, DELIVERIES, FAULTS, HARMLESS, UNMATCHED, Fault, Frames, dither, morph
from motion_table import motion_rows
from object_tables import real_rows, swap_rows
from pop_ins import NUM_FRAMES, POP_FRAME, cutouts, plantings
from ratings import REAL, RatedClip, agreement, plain_scores, read_ratings
from rich.console import Console
from rich.progress import track

from vidgen.app.pages.players import even_size, fit
from vidgen.errors import InputError, VidgenError
from vidgen.evaluation import Report, evaluate
from vidgen.evaluation.metrics.perception import ranks
from vidgen.evaluation.ranking import MIN_DIFFERENCE
from vidgen.media.frames import list_sources, open_sink, open_source
from vidgen.system import durable

RATE = 25
HALVES = {
    "development": [
        *(f"davis/{name}/clip.mp4" for name in ("bmx-trees", "car-shadow", "dog", "horsejump-high", "kite-surf")),
        *("camvid/images/0016E5", "roads/highway.mp4"),
        *(f"roads/country/{name}.mp4" for name in ("0050", "0290", "1320", "1660", "1870")),
    ],
    "test": [
        *(f"davis/{name}/clip.mp4" for name in ("camel", "drift-straight", "cows", "parkour", "scooter-black")),
        *("face/images/clip", "video/drive.mp4"),
        *(f"roads/country/{name}.mp4" for name in ("2330", "3190", "5040", "5290")),
        "video/cockatoo/clip.mp4",
    ],
}
FRESH = ["video/cars.mp4", "roads/town"]
"""Ordinary footage that chose no setting; the beginning of every third clip is measured."""
TIMING = {"frozen", "repeated_frames", "dropped_frames"}
"""Faults that many ordinary clips really have."""
TABLES = ("people", "fast", "pairs", "ordinary", "letterbox", "cheats", "faults", "pops", "harmless", "objects", "motion")
SHORT_FRAMES = 20
"""Of fresh clips, and of flickering ones that are changed."""
NUM_DISAGREEMENTS = 5


@click.command(help=__doc__)
@click.argument("clips", nargs=-1, required=True, type=click.Path(path_type=Path))
@click.option("-o", "--output", type=click.Path(path_type=Path), help="Also write the tables to this Markdown file.")
@click.option("--frames", type=click.IntRange(2), default=36, show_default=True, help="Frames of each clip that get faults.")
@click.option("--height", default=288, show_default=True, help="They are reduced to this height first.")
@click.option("--damaged", type=click.IntRange(1), default=8, show_default=True, help="The first so many clips get faults.")
@click.option("--half", type=click.Choice(list(HALVES)), default="test", help="Which clips of DATA to use.")
@click.option("--identity", is_flag=True, help="Also check the identity of the subject, with DINOv2.")
@click.option("--table", "tables", type=click.Choice(TABLES), multiple=True, default=TABLES, help="Only this one; repeatable.")
def main(
    clips: tuple[Path, ...],
    output: Path | None,
    frames: int,
    height: int,
    damaged: int,
    half: str,
    identity: bool,
    tables: tuple[str, ...],
) -> None:
    """Print the tables; what was missed or wrongly found goes to stderr."""
    data = clips[0]
    paths = [data / path for path in HALVES[half]] if (data / "davis").is_dir() else list(clips)

    @functools.cache
    def beginnings() -> dict[str, Frames]:
        return {str(path): _beginning(path, frames, height) for path in paths[:damaged]}

    makers = {
        "faults": lambda: _fault_table(beginnings(), identity),
        "harmless": lambda: _harmless_table(paths, beginnings(), identity),
    }
    if (data / "steadiness").is_dir():
        pairs = sorted((data / "steadiness/pairs").iterdir())
        makers["pairs"] = lambda: _pair_table(pairs)
        makers["ordinary"] = lambda: _ordinary_table(data, min(frames, SHORT_FRAMES))
        makers["fast"] = lambda: _fast_tables(data, height)
        flickering = [pair / "flicker.mp4" for pair in pairs]
        makers["letterbox"] = lambda: _letterbox_table(flickering, min(frames, SHORT_FRAMES), height)
        makers["cheats"] = lambda: _cheat_table(flickering, min(frames, SHORT_FRAMES), height)
    if (data / "cityscapes_drives").is_dir():
        makers["objects"] = lambda: _object_tables(data, half)
    if (data / "cityscapes_drives").is_dir() and (data / "camvid").is_dir():
        makers["motion"] = lambda: _motion_table(data)
    if (data / "davis").is_dir():
        makers["pops"] = lambda: _pop_table(paths, cutouts(data / "davis"), height)
    if (data / "rated").is_dir():
        makers["people"] = lambda: _people_tables(read_ratings(data / "rated"))
    try:
        lines = []
        for name in filter(makers.__contains__, tables):
            for line in makers[name]():
                print(line, flush=True)
                lines.append(line)
        if output is not None:
            durable.write_text(output, "\n".join(lines) + "\n")
    except VidgenError as error:
        raise click.ClickException(str(error)) from error


# -- real videos ------------------------------------------------------------------------------------------------------------------


def _people_tables(clips: Sequence[RatedClip]) -> Iterator[str]:
    """Compare both scores and two baselines with people's ratings, and count the findings in real and generated clips."""
    reports = {clip: _inspected(clip.path, consistency=True) for clip in clips}
    scores = {clip: (report.steadiness, report.consistency, *plain_scores(clip.path)) for clip, report in reports.items()}
    for clip, report in reports.items():
        click.echo(
            f"{clip.path.stem}: {clip.rating:.1f} {report.steadiness} {report.consistency} {report.list_findings()}", err=True
        )
    groups = clips, [clip for clip in clips if clip.is_held_out]
    yield _heading("score", "all clips", "within a generator", "held out: all", "held out: within")
    for index, name in enumerate(("steadiness", "consistency", "frame difference", "plain cosine")):
        yield _line(name, *(cell for group in groups for cell in agreement(group, [scores[clip][index] for clip in group])))

    real = {clip: np.stack([frame.pixels for frame in open_source(clip.path)]) for clip in clips if clip.model == REAL}
    rows = {
        "generated": [report for clip, report in reports.items() if clip not in real],
        "real": [reports[clip] for clip in real],
        "real, held out": [reports[clip] for clip in real if clip.is_held_out],
        "real, GIF with ordered dither": [_as_gif(frames) for frames in real.values()],
        "real, GIF with error diffusion": [_inspected(dither(frames)) for frames in real.values()],
    }
    yield _heading("rated clips", "with a finding", "other than of timing", "moderate or severe", "not judged", "morphing")
    for name, group in rows.items():
        found = list(map(_kinds, group))
        num_morphing = "-" if "GIF" in name else sum("morphing" in kinds for kinds in found)
        counts = sum(bool(kinds - TIMING) for kinds in found), _num_alarms(group), sum(not each.is_judged for each in group)
        yield _line(name, f"{sum(map(bool, found))} of {len(found)}", *counts, num_morphing)
    yield _heading("clips of", "rating", "steadiness", "consistency")
    for model in sorted({clip.model for clip in clips}):
        values = np.array([(clip.rating, *scores[clip][:2]) for clip in clips if clip.model == model], float)
        yield _line(model, *(f"{mean:.1f}" for mean in np.nanmean(values, axis=0)))
    yield from _disagreement_table(reports)


def _disagreement_table(reports: dict[RatedClip, Report]) -> Iterator[str]:
    """List the clips whose mean rank by both scores is furthest from their rank by people."""
    rows = [(clip.path.stem, round(clip.rating, 1), report.steadiness, report.consistency) for clip, report in reports.items()]
    rows = [row for row in rows if None not in row]
    by_people, *by_scores = map(ranks, np.array([row[1:] for row in rows]).T)
    gaps = np.abs(by_people - np.mean(by_scores, axis=0))
    yield _heading("largest disagreement", "rating", "steadiness", "consistency")
    yield from (_line(*rows[index]) for index in np.argsort(-gaps)[:NUM_DISAGREEMENTS])


def _fast_tables(data: Path, height: int) -> Iterator[str]:
    """Score ordinary clips with fewer and fewer frames, and count the faults that are found in them at 8 frames per second."""
    max_frames = fast_motion.NUM_FRAMES * max(thinning.stride for thinning in fast_motion.THINNINGS)
    clips = {name: _read(data / name, max_frames, height) for name in fast_motion.CLIPS}
    yield _heading("ordinary clips", "steadiness: mean", "lowest", "held out: mean", "lowest", "no score", "moderate or severe")
    for thinning in fast_motion.THINNINGS:
        inspect = _as_gif if thinning.is_gif else functools.partial(_encoded, crf=20)
        rate = fast_motion.FILMED_RATE // thinning.stride
        reports = {name: inspect(thinning.apply(clip), rate=rate) for name, clip in clips.items()}
        for name, report in reports.items():
            click.echo(f"{thinning.name}, {name}: {report.steadiness} {report.list_findings()}", err=True)
        cells = []
        for group in (fast_motion.CLIPS, fast_motion.HELD_OUT):
            scores = np.array([reports[name].steadiness for name in group], float)
            cells += [f"{np.nanmean(scores):.0f}", f"{np.nanmin(scores):.0f}"]
        yield _line(thinning.name, *cells, _num_withheld(list(reports.values())), _num_alarms(list(reports.values())))

    thinned = [clips[name][:: fast_motion.FAULT_STRIDE][: fast_motion.NUM_FRAMES] for name in fast_motion.DAMAGED]
    inspect = functools.partial(_encoded, crf=20, rate=fast_motion.FILMED_RATE // fast_motion.FAULT_STRIDE)
    yield _heading("applied to every third frame", "strength", f"found, of {len(thinned)}", "steadiness")
    for fault in fast_motion.FAULTS:
        damaged = [inspect(fault.apply(clip, fault.strengths[1])) for clip in thinned]
        num_found = sum(fault.kind in _kinds(report) for report in damaged)
        yield _line(fault.apply.__doc__, fault.strengths[1], num_found, _mean_steadiness(damaged))
    yield _heading("applied to every third frame", "no score", "highest steadiness")
    for change in UNMATCHED:
        damaged = [inspect(change(clip)) for clip in thinned]
        highest = max((report.steadiness for report in damaged if report.steadiness is not None), default="-")
        yield _line(change.__doc__, _num_withheld(damaged), highest)


def _pair_table(pairs: Sequence[Path]) -> Iterator[str]:
    """The steadiness of both videos of each pair, and whether it and two plain scores put the steady one first. A tie is wrong."""
    yield _heading("pair", "held out", "flickering", "steady", "found", "steadiness", "warping error", "frame difference")
    totals = np.zeros(4, int)
    for index, pair in enumerate(pairs):
        videos = pair / "flicker.mp4", pair / "steady.mp4"
        flicker, steady = map(_inspected, videos)
        plain_flicker, plain_steady = map(_plain_scores, videos)
        is_ordered = (
            None not in (flicker.steadiness, steady.steadiness) and steady.steadiness - flicker.steadiness >= MIN_DIFFERENCE
        )
        right = [bool(_kinds(flicker) - TIMING), is_ordered, *np.less(plain_steady, plain_flicker)]
        totals += right
        click.echo(f"{pair.name}: {flicker.list_findings()} | {steady.list_findings()}", err=True)
        yield _line(pair.name, _yes(index % 3 == 1), flicker.steadiness, steady.steadiness, *map(_yes, right))
    yield _line(f"right, of {len(pairs)}", "", "", "", *totals)


def _plain_scores(path: Path) -> tuple[float, float]:
    """The warping error along the video's own flow (Lai et al., ECCV 2018), and the mean difference of frames."""
    report = evaluate(path, source=path, metrics="warp_error,frame_diff", eval_height=180, fast=True, cache=None)
    return report["warp_error@1"], report["frame_diff"]


def _ordinary_table(data: Path, num_frames: int) -> Iterator[str]:
    clean = sorted((data / "steadiness/clean").glob("*.mp4"))
    fresh = [clip for place in FRESH for clip in list_sources(data / place)][::3]
    groups = {
        "development": [path for index, path in enumerate(clean) if index % 3 != 2],
        "held out": clean[2::3],
        "fresh": [Path(f"{path}[0:{num_frames}]") for path in fresh],
    }
    yield _heading("ordinary clips", "with a finding other than of timing", "moderate or severe", "median steadiness", "lowest")
    for name, paths in groups.items():
        reports = {path.stem: _inspected(path, consistency=True) for path in paths}
        wrong = [[each for each in report.findings if each.kind not in TIMING] for report in reports.values()]
        num_alarms = sum(any(each.level for each in findings) for findings in wrong)
        scores = [report.steadiness for report in reports.values() if report.steadiness is not None]
        for clip, report in reports.items():
            click.echo(f"{clip}: {report.steadiness} {report.consistency} {report.list_findings()}", err=True)
        yield _line(name, f"{sum(map(bool, wrong))} of {len(paths)}", num_alarms, f"{np.median(scores):.0f}", f"{min(scores):.0f}")


def _letterbox_table(paths: Sequence[Path], num_frames: int, height: int) -> Iterator[str]:
    """Measure by how many points a letterbox, overlays or compression change the scores of flickering videos, either way."""
    gains: dict[str, list[np.ndarray]] = {}
    for path in paths:
        clip = _read(path, num_frames, height)
        plain = _inspected(clip, consistency=True)
        reports = {str(change.__doc__): _inspected(change(clip), consistency=True) for change in DELIVERIES}
        reports["A GIF with ordered dither"] = _as_gif(clip, consistency=True)
        reports |= {f"H.264 at CRF {crf}": _encoded(clip, crf, preset="medium", consistency=True) for crf in (18, 23)}
        for name, report in reports.items():
            before, after = np.array([(each.steadiness, each.consistency) for each in (plain, report)], float)
            gains.setdefault(name, []).append(after - before)
    yield _heading("change", "steadiness: median", "largest", "consistency: median", "largest")
    for name, rows in gains.items():
        click.echo(f"{name}: {np.round(rows, 1).T.tolist()}", err=True)
        yield _line(name, *(f"{change:.1f}" for change in np.nanquantile(np.abs(rows), [0.5, 1], axis=0).T.flat))


def _cheat_table(paths: Sequence[Path], num_frames: int, height: int) -> Iterator[str]:
    """How the steadiness of flickering videos changes when they are made worse in other ways, or only converted."""
    clips = {path.parent.name: _read(path, num_frames, height) for path in paths}
    before = {name: _encoded(clip, 20).steadiness for name, clip in clips.items()}
    yield _heading("flickering video", "median change", "lowest", "highest", f"raised by {MIN_DIFFERENCE:.0f} or more", "withheld")
    for change in (*CHEATS, *CONVERSIONS):
        after = {name: _encoded(change(clip), 20).steadiness for name, clip in clips.items()}
        gains = {name: round(score - before[name], 1) for name, score in after.items() if None not in (score, before[name])}
        click.echo(f"{change.__name__}: {gains}", err=True)
        spread = [f"{gain:+.1f}" for gain in np.quantile(list(gains.values()), [0.5, 0, 1])] if gains else ["-"] * 3
        yield _line(change.__doc__, *spread, sum(gain >= MIN_DIFFERENCE for gain in gains.values()), len(clips) - len(gains))


# -- known faults -----------------------------------------------------------------------------------------------------------------


def _fault_table(clips: dict[str, Frames], identity: bool) -> Iterator[str]:
    yield _heading("applied", "strengths", "finding", "slight", "plain", "strong", "with another finding", "steadiness")
    for fault in track(FAULTS, "applying faults", console=Console(stderr=True), disable=not sys.stderr.isatty()):
        if fault.apply is not morph or len(clips) > 1:
            yield _fault_row(fault, clips)
            if fault.apply is morph and identity:
                yield _fault_row(fault._replace(kind="identity_change"), clips)


def _pop_table(paths: Sequence[Path], objects: Sequence[np.ndarray], height: int) -> Iterator[str]:
    """Count the planted objects that are reported in the very frame in which they appear or vanish."""
    found = []
    for seed, path in enumerate(paths):
        reports = [_encoded(clip, 20) for clip in plantings(_beginning(path, NUM_FRAMES, height), objects, seed)]
        found.append([("popping", POP_FRAME) in {(each.kind, each.worst_frame) for each in report.findings} for report in reports])
        click.echo(f"{path}: {found[-1]}", err=True)
    yield _heading("an object of 1 % of the frame", "found at the right time")
    for name, hits in zip(("appears", "vanishes"), np.hsplit(np.array(found), 2), strict=True):
        yield _line(name, f"{hits.sum()} of {hits.size}")


def _harmless_table(paths: list[Path], clips: dict[str, Frames], identity: bool) -> Iterator[str]:
    yield _heading("no fault", "clips with a finding", "steadiness")
    rows = {"Whole clips as they are": {str(path): _inspected(path, identity=identity) for path in paths}}
    rows |= {str(change.__doc__): {path: _encoded(change(clip), 28) for path, clip in clips.items()} for change in HARMLESS}
    for name, reports in rows.items():
        wrong = {path: _kinds(report) for path, report in reports.items() if report.findings}
        yield _line(name, f"{len(wrong)} of {len(reports)}", _mean_steadiness(list(reports.values())))
        click.echo(f"{name}: {wrong}", err=True)


def _object_tables(data: Path, half: str) -> Iterator[str]:
    yield _heading("cars change their", "maps", "found, with car and time", "objects with another finding")
    yield from (_line(*row) for row in swap_rows(half, _inspected))
    yield _heading("real clips", "maps", "objects with a finding")
    yield from (_line(*row) for row in real_rows(data, _inspected))


def _motion_table(data: Path) -> Iterator[str]:
    yield _heading("drives with label maps", "missing or wrong motion")
    yield from (_line(*row) for row in motion_rows(data, functools.partial(_encoded, crf=20)))


def _fault_row(fault: Fault, clips: dict[str, Frames]) -> str:
    reports: dict[float, list[Report]] = {strength: [] for strength in fault.strengths}
    networks = {"consistency": fault.kind == "morphing", "identity": fault.kind == "identity_change"}
    for index, (path, clip) in enumerate(clips.items()):
        others = [list(clips.values())[0 if index else 1]] if fault.apply is morph else []  # these two have a subject
        source = clip if fault.kind == "wrong_motion" else None
        for strength in fault.strengths:
            report = _encoded(fault.apply(clip, *others, strength), 20, source=source, **networks)
            reports[strength].append(report)
            if _kinds(report) != {fault.kind}:
                click.echo(f"{fault.apply.__name__} {strength}, {path}: {sorted(_kinds(report))}", err=True)
    counts = [sum(fault.kind in _kinds(report) for report in column) for column in reports.values()]
    num_others = sum(bool(_kinds(report) - {fault.kind}) for column in reports.values() for report in column)
    scores = ", ".join(map(_mean_steadiness, reports.values()))
    return _line(fault.apply.__doc__, ", ".join(map(str, fault.strengths)), f"`{fault.kind}`", *counts, num_others, scores)


# -- what the tables share --------------------------------------------------------------------------------------------------------


def _beginning(path: Path, num_frames: int, height: int) -> Frames:
    frames = _read(path, num_frames, height)
    if len(frames) < num_frames:
        raise InputError(f"{path}: has {len(frames)} frames, but {num_frames} are needed")
    return frames


def _read(path: Path, max_frames: int, height: int) -> Frames:
    source = open_source(path)
    return np.stack([fit(frame.pixels, even_size(source.size, height)) for frame in islice(source, max_frames)])


def _encoded(frames: Frames, crf: int, preset: str = "veryfast", rate: int = RATE, **options: Any) -> Report:
    """`_inspected` after compression."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "clip.mp4"
        with av.open(path, "w") as file:
            stream = file.add_stream("libx264", rate, {"crf": str(crf), "preset": preset, "threads": "1"})
            stream.cctx.height, stream.cctx.width = frames.shape[1:3]
            for frame in (*map(av.VideoFrame.from_ndarray, frames), None):
                file.mux(stream.encode(frame))
        return _inspected(path, **options)


def _as_gif(frames: Frames, rate: int = RATE, **options: Any) -> Report:
    """`_inspected` after vidgen has saved the frames as a GIF."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "clip.gif"
        with open_sink(path, time_base=Fraction(1, rate), frame_rate=Fraction(rate)) as sink:
            for index, frame in enumerate(frames):
                sink.write(frame, index)
        return _inspected(path, **options)


def _inspected(video: Path | Frames, *, consistency: bool = False, **options: Any) -> Report:
    """The steadiness and the findings, which depend neither on the metrics nor on their height."""
    return evaluate(video, metrics="frame_diff", eval_height=32, findings=True, consistency=consistency, **options)


def _kinds(report: Report) -> set[str]:
    return {finding.kind for finding in report.findings}


def _num_alarms(reports: Sequence[Report]) -> int:
    return sum(any(finding.level for finding in report.findings) for report in reports)


def _num_withheld(reports: Sequence[Report]) -> int:
    return sum(report.steadiness is None for report in reports)


def _mean_steadiness(reports: Sequence[Report]) -> str:
    scores = [report.steadiness for report in reports if report.steadiness is not None]
    return f"{np.mean(scores):.1f}" if scores else "-"


def _heading(*names: str) -> str:
    return f"\n{_line(*names)}\n{'|---' * len(names)}|"


def _line(*cells: object) -> str:
    return f"| {' | '.join(map(str, cells))} |"


def _yes(holds: bool) -> str:
    return "yes" if holds else "no"


if __name__ == "__main__":
    main()
