"""Which of several videos is the steadiest, and which of two models makes the steadier ones."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from vidgen import progress
from vidgen.errors import InputError, PartialFailure, QualityGateError, printable
from vidgen.evaluation.report import Report, aligned
from vidgen.media.frames import list_sources, open_source
from vidgen.media.paths import split_cut

MIN_DIFFERENCE = 3.0
"""Points of steadiness that tell two videos apart; encoding or scaling a video again mostly changes it by less."""
CONFIDENCE = 0.95


@dataclass(frozen=True)
class Standings:
    """Videos, by name, in the order of their steadiness; those without one come last."""

    reports: Mapping[str, Report]

    @staticmethod
    def of(reports: Mapping[str, Report]) -> Standings:
        """Put reports in order."""
        order = sorted(reports.items(), key=lambda item: math.inf if item[1].steadiness is None else -item[1].steadiness)
        return Standings(dict(order))

    def table(self) -> list[str]:
        """A line for each video, after a heading."""
        rows = [(printable(name), _points(report.steadiness), _remark(report)) for name, report in self.reports.items()]
        return aligned([("video", "steadiness", "findings"), *rows])

    def conclusion(self) -> str:
        """One sentence on the best two."""
        scored = [(printable(name), each.steadiness, each) for name, each in self.reports.items() if each.steadiness is not None]
        if len(scored) < 2:
            return f"They cannot be ranked: {f'only {scored[0][0]}' if scored else 'none'} has a steadiness."
        (best, best_points, best_report), (second, second_points, second_report) = scored[:2]
        points = f"{_points(best_points)} against {_points(second_points)}"
        if best_points - second_points < MIN_DIFFERENCE:
            return f"{best} and {second} cannot be told apart: {points}."
        clauses = [f"{best} is steadier: {points}" if len(self.reports) == 2 else f"{best} is the steadiest: {points} for {second}"]
        shared = {finding.kind for finding in best_report.findings}
        if own := [finding.title for finding in second_report.findings if finding.kind not in shared]:
            clauses.append(f"{second} has {' and '.join(list(dict.fromkeys(own))[:2])}")
        if _lacks_color(best_report, second_report):
            clauses.append(f"but {best} has no color that could flicker")
        return "; ".join(clauses) + "."

    def lines(self) -> list[str]:
        """The table and the conclusion."""
        return [*self.table(), self.conclusion()]

    def to_dict(self) -> dict[str, Any]:
        """As JSON values."""
        return {"conclusion": self.conclusion(), "videos": {name: report.to_dict() for name, report in self.reports.items()}}

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video."""
        _enforce(self.reports, strict=strict)


class Lead(NamedTuple):
    """By how many points the first of two models is steadier, on average over clips; the interval is None for one clip."""

    mean: float
    interval: tuple[float, float] | None
    num_clips: int


@dataclass(frozen=True)
class ModelComparison:
    """Two models on the same clips.

    Attributes:
        names: of the models.
        clips: by name, the report on each model's video.
        unpaired: videos that only one of them has.
    """

    names: tuple[str, str]
    clips: Mapping[str, tuple[Report, Report]]
    unpaired: Sequence[str] = ()

    @property
    def reports(self) -> dict[str, Report]:
        """All reports, by model and clip."""
        return {
            f"{name}/{clip}": report for clip, pair in self.clips.items() for name, report in zip(self.names, pair, strict=True)
        }

    def lead(self) -> Lead | None:
        """With Student's interval of the paired differences; None if no clip has both scores."""
        differences = np.subtract(*self._points().T)
        count = len(differences)
        if count < 2:
            return Lead(float(differences[0]), None, count) if count else None
        mean = float(differences.mean())
        margin = student_quantile(CONFIDENCE, count - 1) * float(differences.std(ddof=1)) / math.sqrt(count)
        return Lead(mean, (mean - margin, mean + margin), count)

    def conclusion(self) -> str:
        """One sentence on which model is steadier."""
        lead = self.lead()
        if lead is None:
            return "They cannot be compared: no clip has a steadiness in both."
        better, worse = (0, 1) if lead.mean >= 0 else (1, 0)
        name, other = printable(self.names[better]), printable(self.names[worse])
        means = self._points().mean(axis=0)
        points = f"{_points(means[better])} against {_points(means[worse])}"
        if lead.interval is None:
            return f"{name} and {other} cannot be told apart by one clip: {points}."
        low, high = sorted(bound * (1 if lead.mean >= 0 else -1) for bound in lead.interval)
        evidence = f"{points} over {lead.num_clips} clips (difference {low:.1f} to {high:.1f}, {CONFIDENCE * 100:.0f} % interval)"
        if low <= 0:
            return f"{name} and {other} cannot be told apart: {evidence}."
        num_gray = sum(_lacks_color(pair[better], pair[worse]) for pair in self.clips.values())
        caveat = f"; but in {num_gray} of them, only {other} has color that could flicker" if num_gray else ""
        return f"{name} is steadier: {evidence}{caveat}."

    def lines(self) -> list[str]:
        """A table of the clips, what was left out, and the conclusion."""
        rows = [(printable(clip), *(_points(report.steadiness) for report in pair)) for clip, pair in self.clips.items()]
        left_out = [f"{name} ({_remark(report)})" for name, report in self.reports.items() if report.steadiness is None]
        left_out += [f"{name} (no video of that name in the other folder)" for name in self.unpaired]
        table = aligned([("clip", *map(printable, self.names)), *rows])
        return [*table, *(f"Left out: {printable(text)}." for text in left_out), self.conclusion()]

    def to_dict(self) -> dict[str, Any]:
        """As JSON values."""
        lead = self.lead()
        return {
            "conclusion": self.conclusion(),
            "models": list(self.names),
            "lead": None if lead is None else lead._asdict(),
            "unpaired": list(self.unpaired),
            "videos": {name: report.to_dict() for name, report in self.reports.items()},
        }

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video."""
        _enforce(self.reports, strict=strict)

    def _points(self) -> np.ndarray:
        """[N,2], of the clips that have both."""
        pairs = [(first.steadiness, second.steadiness) for first, second in self.clips.values()]
        return np.array([pair for pair in pairs if None not in pair], float).reshape(-1, 2)


def rank_videos(places: Sequence[str | Path], **options: Any) -> Standings:
    """Measure videos, folders of videos or patterns, and rank them; `options` are those of `evaluate`.

    Raises:
        InputError: a video cannot be read.
    """
    clips = list(dict.fromkeys(clip for place in places for clip in list_sources(place)))
    return Standings.of(dict(zip(short_names(clips), _measured(clips, options), strict=True)))


def compare_models(first: str | Path, second: str | Path, **options: Any) -> ModelComparison:
    """Measure the videos of two folders that have the same names, apart from suffixes; `options` are those of `evaluate`.

    Raises:
        InputError: no name is in both, or a video cannot be read.
    """
    name, other_name = short_names([Path(first), Path(second)])
    ours, theirs = (dict(zip(short_names(clips), clips, strict=True)) for clips in map(list_sources, (first, second)))
    shared = [clip for clip in ours if clip in theirs]
    if not shared:
        hint = "give the videos of a clip the same name in both; to rank all of them instead, name each video"
        raise InputError(f"{printable(first)} and {printable(second)}: no video has the same name in both", hint=hint)
    reports = _measured([folder[clip] for clip in shared for folder in (ours, theirs)], options)
    unpaired = [f"{model}/{clip}" for model, clips in ((name, ours), (other_name, theirs)) for clip in clips if clip not in shared]
    pairs = zip(reports[::2], reports[1::2], strict=True)
    return ModelComparison((name, other_name), dict(zip(shared, pairs, strict=True)), unpaired)


def short_names(clips: Sequence[Path]) -> list[str]:
    """Distinct names: without suffix and folder, unless those are needed to tell them apart."""
    files = [Path(split_cut(str(clip))[0]) for clip in clips]
    stems = [file.name if file.is_dir() else file.stem for file in files]
    with_folders = [f"{file.parent.name}/{stem}".lstrip("/") for file, stem in zip(files, stems, strict=True)]
    for names in (stems, with_folders, [clip.name for clip in clips], [str(clip) for clip in clips]):
        if all(names) and len(set(names)) == len(clips):
            return names
    return [f"{clip} ({number})" for number, clip in enumerate(clips, 1)]


def student_quantile(confidence: float, degrees: int) -> float:
    """The t for which P(|T| < t) = confidence.

    With t = sqrt(degrees) tan(angle), the density of the angle is proportional to cos(angle)^(degrees - 1).
    """
    angles = np.linspace(0, math.pi / 2, 100_001)
    mass = np.cumsum(np.cos(angles) ** (degrees - 1))
    return math.sqrt(degrees) * math.tan(np.interp(confidence * mass[-1], mass, angles))


def _measured(clips: Sequence[Path], options: Mapping[str, Any]) -> list[Report]:
    from vidgen.evaluation.measure import evaluate

    for clip in clips:  # so that a damaged file stops the work before it begins
        if clip != Path("-"):
            open_source(clip, allow_truncated=options.get("allow_truncated", False))
    return [evaluate(clip, **{**options, "findings": True}) for clip in progress.follow(clips, "measuring videos", len(clips))]


def _enforce(reports: Mapping[str, Report], *, strict: bool) -> None:
    if faults := [f"{printable(name)}: {fault}" for name, report in reports.items() for fault in report.faults]:
        raise QualityGateError("; ".join(faults))
    for name, report in reports.items():
        try:
            report.enforce(strict=strict)
        except PartialFailure as error:
            raise PartialFailure(f"{printable(name)}: {error}") from error


def _points(steadiness: float | None) -> str:
    return "-" if steadiness is None else f"{steadiness:.0f}"


def _remark(report: Report) -> str:
    withheld = None if report.inspection is None else report.inspection.withheld
    return "; ".join(filter(None, [withheld and f"no score, since {withheld}", report.list_findings()])) or "none"


def _lacks_color(report: Report, other: Report) -> bool:
    """Whether both have a score, and only the other one has color."""
    if report.inspection is None or other.inspection is None or None in (report.steadiness, other.steadiness):
        return False
    return other.inspection.has_color and not report.inspection.has_color
