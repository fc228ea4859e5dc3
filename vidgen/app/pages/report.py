"""A page of results from evaluation and training: findings with a synchronized player, then curves, tables and samples.

The page is self-contained: one file without external references.
"""

from __future__ import annotations

import hashlib
import json
import logging
import math
import os
import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cache, partial
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any

import vidgen
from vidgen.app.pages import curves, findings, players, templates
from vidgen.app.pages.privacy import FolderFilter, settings_without_folders
from vidgen.errors import ConfigError, InputError, printable
from vidgen.evaluation.compare import compare_reports, distance_from_best, is_contest
from vidgen.evaluation.metrics.score import METRICS, RENAMED, Score, base_of
from vidgen.evaluation.ranking import BETTER, VideoRanking, formula_conflict, rate_remark
from vidgen.evaluation.report import INSPECTED_SCORES, MOTION, ROLES, STEADINESS, Difference, MetricValue, Provenance, Report
from vidgen.evaluation.sentences import answer, remedy
from vidgen.media import images, paths
from vidgen.media.frames import FOLDER_FRAME_RATE, Frame, FrameSource, ImageSource, open_source
from vidgen.media.maps import open_maps
from vidgen.media.partners import with_square_pixels
from vidgen.system import config, durable

if TYPE_CHECKING:
    from vidgen.evaluation.metrics.temporal import Columns

log = logging.getLogger(__name__)

DEFAULT_RANK_KEY = "warp_error_norm"
MIN_FRAME_RATE, MAX_FRAME_RATE = 0.01, 1000
_CONDITIONS = ("source", "target", "flow", "flow_from", "size", "strides", "num_frames")
_BETTER = {"low": "lower", "high": "higher", "one": "near 1", "context": "context"}
_NOT_MEASURED = MetricValue(value=None, unit="", better="context", n=0, skipped=0, reason="not measured")
_SAMPLE_RATE = Fraction(2)
_SHARE_OF_VIDEOS = 0.7


@dataclass(frozen=True)
class ScoredVideo:
    """A report and its name on the page.

    Attributes:
        file: its source; videos that it names are shown if they are below the folder of this file. None if it was just measured.
    """

    name: str
    file: Path | None
    report: Report

    @property
    def provenance(self) -> Provenance:
        return self.report.provenance


def write_report(
    scored: Sequence[ScoredVideo],
    runs: Sequence[Path],
    out: Path,
    *,
    max_megabytes: float = 30.0,
    max_height: int = 480,
    fps: float | None = None,
    rank_by: str = DEFAULT_RANK_KEY,
    allow_paths: Sequence[Path] = (),
    overwrite: bool = False,
    left_out: Sequence[str] = (),
) -> list[str]:
    """Write a page about runs and scores.

    Args:
        scored: the evaluated outputs.
        runs: folders of training runs.
        out: path of the page.
        max_megabytes: approximate limit on the size of the page; videos are reduced to fit.
        max_height: of the videos in it.
        fps: frames per second for folders of images.
        rank_by: the score that ranks several outputs.
        allow_paths: folders and files, besides the folder of each file of scores, whose videos may be shown. Scores may come from
            other people, and so may the readers of the page, so other videos named by the scores are not embedded.
        left_out: the videos that a ranking could not include, each with the reason.

    Returns:
        descriptions of anything that could not be shown.

    Raises:
        ConfigError: `out` is not a page, or `rank_by` is not a score that ranks outputs.
        OutputError: `out` exists, or cannot be written.
    """
    if out.suffix.lower() not in (".html", ".htm"):
        raise ConfigError(f"{paths.display(out)}: expected a name that ends with .html")
    rank_by = RENAMED.get(rank_by, rank_by)
    if rank_by == MOTION or (base_of(rank_by) in METRICS and METRICS[base_of(rank_by)].better == "context"):
        raise ConfigError(f"`rank_by` {rank_by}: cannot be used for ranking, since it only gives context for other scores")
    if scored and not any(rank_by in item.report.all_scores() for item in scored) and rank_by != DEFAULT_RANK_KEY:
        raise ConfigError(f"`rank_by` {rank_by}: not found in the scores")
    with durable.claim([out], inputs=[item.file for item in scored if item.file], overwrite=overwrite):
        budget = max_megabytes * 1e6 * _SHARE_OF_VIDEOS * 3 / 4 / (len(runs) + bool(scored))
        notes = [f"left out: {printable(text)}" for text in left_out]
        measured = _Measured.of(distinct(scored), notes, rank_by, allow_paths) if scored else None
        visuals = measured.visuals(budget, max_height, fps) if measured is not None else {}
        trainings = [_training(f"run{index}", run, budget, max_height) for index, run in enumerate(runs)]
        payload = {
            "players": {
                **visuals.get("players", {}),
                **{key: value for run in trainings for key, value in run["players"].items()},
            },
            "charts": visuals.get("charts", []),
            "trainings": [run["charts"] for run in trainings],
        }
        without_folders = FolderFilter(
            [*(path for item in scored for path in _paths_of(item)), *map(str, runs), *map(os.path.realpath, runs)]
        )
        page = templates.render(
            "report.html.j2",
            finalize=without_folders,
            title=_title(runs, scored),
            version=vidgen.__version__,
            measured=measured and {**measured.values(), **visuals},
            trainings=trainings,
            notes=notes,
            payload=without_folders(payload),
        )
        durable.write_text(out, page)
        return [*notes, *(note for run in trainings for note in run["notes"])]


def _paths_of(item: ScoredVideo) -> list[str]:
    """List the files that some scores name, as they are stated and where they lie."""
    provenance = item.provenance
    files = [*map(provenance.path, ROLES), *(used.path for used in provenance.weights.values()), str(item.file or "")]
    files += [provenance.segmenter.name] if provenance.segmenter else []
    return [form for file in files if file for form in (file, os.path.realpath(file.removeprefix("@").replace("\0", "")))]


def _title(runs: Sequence[Path], scored: Sequence[ScoredVideo]) -> str:
    names = [*(run.resolve().name for run in runs), *(item.name for item in scored)]
    return ", ".join(names[:4]) + (f" and {len(names) - 4} more" if len(names) > 4 else "")


def distinct(scored: Sequence[ScoredVideo]) -> list[ScoredVideo]:
    """The same with distinct names: outputs with equal names also show their file of scores, then a number."""
    result: list[ScoredVideo] = []
    for item in scored:
        alike = sum(other.name == item.name for other in scored) > 1
        name = base = (
            f"{item.name} ({paths.display(item.file.stem)})" if alike and item.file and item.file.stem != item.name else item.name
        )
        count = 1
        while any(name == other.name for other in result):
            count += 1
            name = f"{base} {count}"
        result.append(replace(item, name=name))
    return result


# --- what was measured ----------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Measured:
    """The scores of all outputs, side by side.

    Attributes:
        scored: best first if they are comparable, otherwise in the order of the inputs.
        differences: reasons why they are not comparable.
        notes: receives descriptions of anything that could not be shown.
    """

    scored: list[ScoredVideo]
    differences: list[str]
    rank_by: str
    notes: list[str]
    allow_paths: Sequence[Path]

    @staticmethod
    def of(scored: Sequence[ScoredVideo], notes: list[str], rank_by: str, allow_paths: Sequence[Path]) -> _Measured:
        differences = _differences(scored)
        if not any(rank_by in item.report.all_scores() for item in scored):
            has_steadiness = all(item.report.steadiness is not None for item in scored)
            rank_by = STEADINESS if has_steadiness else next(iter(key for item in scored for key in item.report.metrics), rank_by)
        reports = [item.report for item in scored]
        differences += filter(None, (formula_conflict(reports, key) for key in INSPECTED_SCORES))
        if remark := rate_remark(reports):
            notes.append(remark)
        if not differences:
            scored = sorted(scored, key=lambda item: _rank_key(item, rank_by))
        return _Measured(list(scored), differences, rank_by, notes, allow_paths)

    def values(self) -> dict[str, Any]:
        """Values for the text of the template."""
        keys = sorted({key for item in self.scored for key in item.report.metrics}, key=_table_order)
        has_one_engine = len({item.provenance.flow for item in self.scored}) == 1  # sizes and lengths may differ, as in `evaluate`
        ranking = VideoRanking.of({item.name: item.report for item in self.scored}, rank_by=self.rank_by)
        return {
            "winner": ranking.conclusion() if len(self.scored) > 1 and has_one_engine and self.rank_by in BETTER else None,
            "outputs": [self._card(item) for item in self.scored],
            "ranking": self._ranking() if len(self.scored) > 1 and not self.differences else [],
            "rank_by": self.rank_by,
            "rank_about": METRICS[base_of(self.rank_by)].about if base_of(self.rank_by) in METRICS else "",
            "differences": self.differences,
            "rows": [self._row(key) for key in keys],
            "comparisons": [
                {"first": item.name, "second": name, "entries": entries}
                for item in self.scored
                for name, entries in item.report.comparisons.items()
            ],
            "provenance": [(item.name, self._provenance(item)) for item in self.scored],
        }

    def _provenance(self, item: ScoredVideo) -> list[tuple[str, str]]:
        return _flat(item.provenance.model_dump() | {"scores read from": item.file and paths.display(item.file)})

    def _card(self, item: ScoredVideo) -> dict[str, Any]:
        lines = answer(item.report) or ["Only scores were measured; faults were not looked for."]
        return {
            "name": item.name,
            "answer": [*lines, *remedy(item.report, Path(item.provenance.output).name)],
            "report": item.report,
            "drift_plot": findings.drift_plot(item.report, (9, 2)),
        }

    def _ranking(self) -> list[dict[str, Any]]:
        best = self.scored[0]
        place, rows = 0, []
        for item in self.scored:
            ranked = _is_rankable(item, self.rank_by) and item.report.get(self.rank_by) is not None
            place += ranked
            rows.append(
                {
                    "place": place if ranked else None,
                    "name": item.name,
                    "value": item.report.get(self.rank_by),
                    "reasons": [] if ranked else item.report.reasons,
                    "difference": None if item is best else self._difference(best, item),
                }
            )
        return rows

    def _difference(self, best: ScoredVideo, item: ScoredVideo) -> Difference | None:
        """How far `item` is from the best, with a 95 % interval; None without per-frame values."""
        if not all("sharpness" in other.report.per_frame for other in (best, item)):
            return None
        try:
            compared = compare_reports(item.report, best.report, partial(_summarize, strides=item.provenance.strides or [1]))
        except (InputError, KeyError, ValueError, IndexError) as error:
            log.debug("%s and %s: cannot compute a confidence interval (%s)", item.name, best.name, error)
            return None
        return compared.get(self.rank_by)

    def _row(self, key: str) -> dict[str, Any]:
        known = next(item.report.metrics[key] for item in self.scored if key in item.report.metrics)
        distances = {
            item.name: distance_from_best(value, known.better)
            for item in self.scored
            if item.report.verdict.rankable and (value := item.report.get(key)) is not None
        }
        has_best = len(set(distances.values())) > 1 and is_contest(key, known.better) and not self.differences
        best = min(distances.values()) if has_best else None
        return {
            "key": key,
            "about": METRICS[base_of(key)].about if base_of(key) in METRICS else "",
            "unit": known.unit,
            "better": _BETTER[known.better],
            "cells": [
                (item.report.metrics.get(key, _NOT_MEASURED), best is not None and distances.get(item.name) == best)
                for item in self.scored
            ],
        }

    # --- images

    def visuals(self, budget: float, max_height: int, fps: float | None) -> dict[str, Any]:
        """Player, curves and findings; unreadable parts are left out with a note."""
        sources = self._open(fps)
        columns = {item.name: item.report.per_frame for item in self.scored if item.report.per_frame}
        if not columns:
            self.notes.append("the scores have no per-frame values, so there are no curves; evaluate again to get them")
        num_frames = min(item.provenance.num_frames for item in self.scored)
        clips = self._players(sources, budget, max_height, num_frames) if sources else {}
        length = max((len(values) for named in columns.values() for values in named.values()), default=0)
        times = _extended(clips.pop("times", []), length, 1 / float(fps or self._frame_rate()))
        charts = curves.frame_charts(columns)
        cuts = sorted({cut for item in self.scored for cut in item.report.cuts})
        return {
            "videos": [],
            "reductions": [],
            **clips,
            "charts": charts,
            "players": {"main": {"times": times, "cuts": cuts, "name": "frames"}} if charts or clips else {},
            "findings": self._findings(sources),
        }

    def _frame_rate(self) -> float:
        stated = (item.provenance.frame_rate for item in self.scored)
        return next(
            (rate for rate in stated if rate is not None and MIN_FRAME_RATE <= rate <= MAX_FRAME_RATE), float(FOLDER_FRAME_RATE)
        )

    def _open(self, fps: float | None) -> dict[str, FrameSource]:
        """The videos: source and target, each shown once if the outputs share it, then the outputs."""
        rate = Fraction(fps if fps is not None else self._frame_rate()).limit_denominator(100_000)
        sources: dict[str, FrameSource] = {}
        for role in ("source", "target"):
            named = {text: item for item in reversed(self.scored) if (text := item.provenance.path(role)) is not None}
            for text, item in named.items():
                label = role if len(named) == 1 else f"{role} of {item.name}"
                self._try_open(sources, label, text, item, rate, role)
        is_same = all(item.provenance.source == item.provenance.target for item in self.scored)
        if "source" in sources and "target" in sources and is_same:
            sources = {"source and target": sources["source"]}
        for item in self.scored:
            self._try_open(sources, item.name, item.provenance.output, item, rate, "output")
        return sources

    def _try_open(
        self, sources: dict[str, FrameSource], label: str, text: str, item: ScoredVideo, rate: Fraction, role: str
    ) -> None:
        try:
            if text == "-":
                raise InputError("it came from standard input, which is not stored")
            self._check_allowed(text, item)
            if item.report.maps is None or role == "source":
                source = open_source(text, allow_truncated=True, frame_rate=rate)
            else:
                source = open_maps(text, item.report.maps.kind, frame_rate=rate).pictures()
        except (InputError, OSError, ValueError) as error:  # a name from a file may be invalid on this system
            advice = getattr(error, "hint", None) or "if it was moved, put it back or evaluate it in its new place"
            self.notes.append(f"{label} is not shown: {error}; {advice}")
            return
        name = f"{label} (output)" if label in sources else label
        sources[name] = source
        stated = item.provenance.num_frames
        if isinstance(source, ImageSource) and source.num_frames is not None and source.num_frames < stated:
            self.notes.append(f"{label} has {source.num_frames} frames, but had at least {stated} when it was evaluated")

    def _check_allowed(self, text: str, item: ScoredVideo) -> None:
        """Refuse other places: scores from other people could name any video on this machine.

        Raises:
            InputError: it is neither below the folder of the scores nor below an allowed path.
        """
        place = Path(paths.split_cut(text)[0]).resolve()
        if item.file and not any(place.is_relative_to(root.resolve()) for root in (item.file.parent, *self.allow_paths)):
            folder = paths.display(place.parent)
            raise InputError(
                f"{paths.display(place)} was not opened, since it is outside the folder that contains the scores file",
                hint=f"to show it, add `allow_path` {folder}",
            )

    def _players(self, sources: dict[str, FrameSource], budget: float, max_height: int, num_frames: int) -> dict[str, Any]:
        lead = next((name for name, source in sources.items() if not isinstance(source, ImageSource)), next(iter(sources)))
        try:
            clips = players.embed(
                with_square_pixels(sources), lead=lead, max_bytes=budget, max_height=max_height, max_frames=num_frames
            )
        except InputError as error:
            self.notes.append(f"the videos are not shown: {error}")
            return {}
        self.notes.extend(f"{name}: {source.damage}" for name, source in sources.items() if source.damage)
        if len(clips.times) < num_frames and not any("first" in words for words in clips.reductions):
            self.notes.append(f"the players end after {len(clips.times)} of the {num_frames} evaluated frames")
        self._note_changes(sources)
        names = [item.name for item in self.scored]
        return {
            "videos": [
                {"name": name, "color": names.index(name) if name in names else None, "uri": clips.uri(name)}
                for name in clips.videos
            ],
            "reductions": clips.reductions,
            "times": clips.times,
            "size": clips.size,
        }

    def _note_changes(self, sources: Mapping[str, FrameSource]) -> None:
        """Note which videos have changed since they were evaluated. Resampled and cropped frames are not those of the file."""
        digest_of = cache(lambda name, num_frames: _digest(sources[name], num_frames))
        for item in self.scored:
            provenance = item.provenance
            if provenance.fps is not None:
                continue
            names = {
                role: f"{role} of {item.name}" if f"{role} of {item.name}" in sources else role for role in ("source", "target")
            }
            if provenance.protocol is None or provenance.protocol.name != "tecogan":
                names = {"output": _name_of_output(item, sources), **names}
            for role, name in names.items():
                measured = provenance.content_sha256.get(role)
                if name in sources and measured is not None and digest_of(name, provenance.num_frames) not in (measured, None):
                    self.notes.append(
                        f"{name} has changed since {item.name} was evaluated:"
                        " the player shows the new version, the scores are for the old one"
                    )

    def _findings(self, sources: Mapping[str, FrameSource]) -> dict[str, dict[str, Any]]:
        drawn = {}
        for item in self.scored:
            video = sources.get(_name_of_output(item, sources))
            if item.report.maps is not None:  # their faults are shown over the footage
                video = sources.get(f"source of {item.name}", sources.get("source", video))
            try:
                if video is not None:
                    drawn[item.name] = findings.draw(item.report, video)
            except InputError as error:
                self.notes.append(f"the findings of {item.name} are not drawn: {error}")
        return drawn


def _name_of_output(item: ScoredVideo, sources: Mapping[str, FrameSource]) -> str:
    name = f"{item.name} (output)"
    return name if name in sources else item.name


def _digest(video: FrameSource, num_frames: int) -> str | None:
    """The SHA-256 of the pixels of the first frames, as in `Provenance`; None if there are fewer, which has its own note."""
    content, count = hashlib.sha256(), 0
    with suppress(InputError):
        for frame in islice(video, min(num_frames, sys.maxsize)):
            content.update(frame.pixels.tobytes())
            count += 1
    return content.hexdigest() if count == num_frames else None


def _extended(times: list[float], length: int, interval: float) -> list[float]:
    """The times of `length` frames or more: if fewer are shown than were evaluated, the curves continue at the same pace."""
    if len(times) > 1:
        interval = times[-1] / (len(times) - 1)
    start = times[-1] + interval if times else 0.0
    return times + [start + index * interval for index in range(length - len(times))]


def _summarize(columns: Columns, strides: Sequence[int]) -> dict[str, Score]:
    """The scores of a range of frames, for intervals."""
    from vidgen.evaluation.metrics import temporal

    means = {key: temporal.mean_score(columns, key, "no frame has it") for key in columns if base_of(key) in METRICS}
    return means | temporal.summarize(columns, strides)


def _differences(scored: Sequence[ScoredVideo]) -> list[str]:
    """Descriptions of the evaluation conditions in which the scores differ."""
    words = []
    for key in _CONDITIONS:
        values = [getattr(item.provenance, key) for item in scored]
        texts = dict.fromkeys(
            "none" if value is None else value if isinstance(value, str) else json.dumps(value) for value in values
        )
        digests = {item.provenance.content_sha256.get(key) for item in scored}
        if len(digests) > 1 or (None in digests and len(texts) > 1):
            words.append(f"{key.replace('_', ' ')}: {' / '.join(texts)}{' with another content' if len(texts) == 1 else ''}")
    if len({item.provenance.size and tuple(item.provenance.size) for item in scored}) == 1:
        sizes = dict.fromkeys(json.dumps(size) for item in scored if (size := item.report.fidelity_size))
        if len(sizes) > 1:
            words.append(f"size for PSNR and SSIM: {' / '.join(sizes)}")
    protocols = dict.fromkeys(item.provenance.protocol.name if item.provenance.protocol else "none" for item in scored)
    if len(protocols) > 1:
        words.append(f"protocol: {' / '.join(protocols)}")
    return words


def _is_rankable(item: ScoredVideo, key: str) -> bool:
    """Tell whether an output gets a place. The verdict is about its warping error, not about the scores of an inspection."""
    return key in INSPECTED_SCORES or item.report.verdict.rankable


def _rank_key(item: ScoredVideo, key: str) -> tuple[bool, bool, float]:
    entry = item.report.all_scores().get(key, _NOT_MEASURED)
    distance = math.inf if entry.value is None else distance_from_best(entry.value, entry.better)
    return not _is_rankable(item, key), entry.value is None, distance


def _table_order(key: str) -> tuple[int, list[float], str]:
    names = list(METRICS)
    base = base_of(key)
    return names.index(base) if base in names else len(names), [float(part) for part in re.findall(r"\d+", key)], key


def _flat(value: Mapping[str, Any], prefix: str = "") -> list[tuple[str, str]]:
    """Nested values as lines of text."""
    lines: list[tuple[str, str]] = []
    for key, part in value.items():
        name = f"{prefix}{str(key).replace('_', ' ')}"
        if isinstance(part, Mapping):
            lines += _flat(part, f"{name}: ")
        elif part is not None:
            lines.append((name, ", ".join(map(str, part)) if isinstance(part, list) else str(part)))
    return lines


# --- training -------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Samples:
    """Images of one size as the frames of a clip."""

    files: Sequence[Path]
    size: tuple[int, int]
    time_base: Fraction = 1 / _SAMPLE_RATE
    frame_rate: Fraction = _SAMPLE_RATE

    def __iter__(self):  # type: ignore[no-untyped-def]
        for index, file in enumerate(self.files):
            yield Frame(images.read_image(file), index, paths.display(file))


def _training(key: str, run: Path, budget: float, max_height: int) -> dict[str, Any]:
    """Curves and samples of a run."""
    training = curves.read_training(run / "metrics.jsonl")
    notes = list(training.faults)
    if not training.charts:
        notes.append("no steps are recorded yet")
    settings = None
    if (run / "config.yaml").is_file():
        try:
            settings = config.to_yaml(settings_without_folders(config.read(run / "config.yaml").data))
        except ConfigError:
            notes.append("its configuration cannot be read")
    values: dict[str, Any] = {
        "key": key,
        "name": run.resolve().name,
        "num_steps": training.num_steps,
        "stages": [name for _, name in training.marks],
        "config": settings,
        "notes": notes,
        "reductions": [],
        "players": {},
        "samples": None,
        "clip": None,
        "charts": {"key": key, "charts": training.charts, "steps": training.steps, "marks": training.marks},
    }
    _add_samples(values, run / "samples", budget, max_height)
    return values


def _add_samples(values: dict[str, Any], folder: Path, budget: float, max_height: int) -> None:
    """All sample images as one clip through training, and the latest sample clip."""
    listed = paths.list_folder(folder) if folder.is_dir() else []
    steps = {int(match[1]): file for file in listed if (match := re.fullmatch(r"step-(\d{1,12})\.png", file.name))}
    newest = next((file for file in reversed(listed) if re.fullmatch(r"step-\d{1,12}\.mp4", file.name)), None)
    try:
        if steps:
            files = [steps[step] for step in sorted(steps)]
            visuals = _Samples(files, images.read_size(files[-1]))
            clips = players.embed({"samples": visuals}, lead="samples", max_bytes=budget / 2, max_height=2 * max_height)
            values["samples"] = clips.uri("samples")
            values["players"][f"{values['key']}-samples"] = {"times": clips.times, "steps": sorted(steps), "cuts": []}
            values["reductions"] += clips.reductions
        if newest is not None:
            clip = players.embed({"sample": open_source(newest)}, lead="sample", max_bytes=budget / 2, max_height=2 * max_height)
            values["clip"] = clip.uri("sample")
            values["clip_name"] = paths.display(newest.name)
            values["players"][f"{values['key']}-clip"] = {"times": clip.times, "cuts": []}
            values["reductions"] += clip.reductions
    except InputError as error:
        values["notes"].append(f"not all samples are shown: {error}")
    if not steps:
        values["notes"].append("there are no samples yet")
