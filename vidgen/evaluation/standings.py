"""Which of several videos is the steadiest or the most consistent, and which of two models makes the better ones."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from vidgen.errors import ConfigError, DamagedVideoError, InputError, PartialFailure, QualityGateError, printable
from vidgen.evaluation.copies import without_copies
from vidgen.evaluation.metrics.score import base_of
from vidgen.evaluation.pairing import pair_names
from vidgen.evaluation.protocols import find_protocol
from vidgen.evaluation.rates import common_rate, rates_differ
from vidgen.evaluation.report import CONSISTENCY, INSPECTED_SCORES, STEADINESS, Report, aligned
from vidgen.media.frames import FrameSource, list_sources, open_source
from vidgen.media.paths import few, split_cut
from vidgen.system import progress
from vidgen.system.file_types import kind_of

MIN_DIFFERENCE = 3.0
"""Points of a score that tell two videos apart; encoding or scaling a video again mostly changes it by less."""
CONFIDENCE = 0.95
_BETTER = {STEADINESS: "steadier", CONSISTENCY: "more consistent"}
_BEST = {STEADINESS: "the steadiest", CONSISTENCY: "the most consistent"}


@dataclass(frozen=True)
class Standings:
    """Videos, by name, in the order of a score; those without it come last.

    Attributes:
        unreadable: the error of each video that was left out.
        rank_by: "steadiness" or "consistency".
    """

    reports: Mapping[str, Report]
    unreadable: Sequence[str] = ()
    rank_by: str = STEADINESS

    @staticmethod
    def of(reports: Mapping[str, Report], unreadable: Sequence[str] = (), rank_by: str = STEADINESS) -> Standings:
        """Put reports in order."""
        order = sorted(reports.items(), key=lambda item: math.inf if (points := item[1].get(rank_by)) is None else -points)
        return Standings(dict(order), unreadable, rank_by)

    def table(self) -> list[str]:
        """A line for each video, after a heading."""
        keys = _measured_scores(self.reports.values())
        rows = [
            (printable(name), *(_points(report.get(key)) for key in keys), _remark(report, self.rank_by))
            for name, report in self.reports.items()
        ]
        return aligned([("video", *keys, "findings"), *rows])

    def conclusion(self) -> str:
        """One sentence on the best two, and another if their frame rates differ."""
        return _with_conditions(self._winner(), self.reports.values(), self.rank_by)

    def _winner(self) -> str:
        key = self.rank_by
        scored = [(printable(name), value, each) for name, each in self.reports.items() if (value := each.get(key)) is not None]
        if len(scored) < 2:
            return f"They cannot be ranked: {f'only {scored[0][0]}' if scored else 'none'} has a {key}."
        (best, best_points, best_report), (second, second_points, second_report) = scored[:2]
        points = f"{_points(best_points)} against {_points(second_points)}"
        if best_points - second_points < MIN_DIFFERENCE:
            return f"{best} and {second} cannot be told apart: {points}."
        clauses = [
            f"{best} is {_BETTER[key]}: {points}" if len(self.reports) == 2 else f"{best} is {_BEST[key]}: {points} for {second}"
        ]
        shared = {finding.kind for finding in best_report.findings}
        if own := [finding.title for finding in second_report.findings if finding.kind not in shared]:
            clauses.append(f"{second} has {' and '.join(list(dict.fromkeys(own))[:2])}")
        if key == STEADINESS and _lacks_color(best_report, second_report):
            clauses.append(f"but {best} has no color that could flicker")
        return "; ".join(clauses) + "."

    def lines(self) -> list[str]:
        """The table, what was left out, and the conclusion."""
        return [*self.table(), *(f"Left out: {error}." for error in self.unreadable), self.conclusion()]

    def to_dict(self) -> dict[str, Any]:
        """As JSON values."""
        videos = {name: report.to_dict() for name, report in self.reports.items()}
        means = protocol_means(self.reports.values())
        return {
            "conclusion": self.conclusion(),
            "rank_by": self.rank_by,
            "unreadable": list(self.unreadable),
            **({"means": means} if means else {}),
            "videos": videos,
        }

    def lines_of_means(self) -> list[str]:
        """A line with the `protocol_means`, if there are any."""
        return _lines_of_means("all videos", self.reports)

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video."""
        _enforce(self.reports, self.unreadable, strict=strict)


class Lead(NamedTuple):
    """By how many points the first of two models is better, on average over clips; the interval is None for one clip."""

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
        unreadable: the error of each video that was left out, with its partner.
        rank_by: the score that decides, "steadiness" or "consistency".
    """

    names: tuple[str, str]
    clips: Mapping[str, tuple[Report, Report]]
    unpaired: Sequence[str] = ()
    unreadable: Sequence[str] = ()
    rank_by: str = STEADINESS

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
        """One sentence on which model is better, and another if their frame rates differ."""
        return _with_conditions(self._winner(), self.reports.values(), self.rank_by)

    def _winner(self) -> str:
        lead = self.lead()
        if lead is None:
            return f"They cannot be compared: no clip has a {self.rank_by} in both."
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
        caveat = (
            f"; but in {num_gray} of them, only {other} has color that could flicker"
            if num_gray and self.rank_by == STEADINESS
            else ""
        )
        return f"{name} is {_BETTER[self.rank_by]}: {evidence}{caveat}."

    def lines(self) -> list[str]:
        """A table of the clips, what was left out, and the conclusion."""
        keys = _measured_scores(self.reports.values())
        rows = [
            (printable(clip), *(_points(report.get(key)) for key in keys for report in pair)) for clip, pair in self.clips.items()
        ]
        unscored = {name: report for name, report in self.reports.items() if report.get(self.rank_by) is None}
        left_out = [f"{name} ({_remark(report, self.rank_by)})" for name, report in unscored.items()]
        left_out += left_out_videos(self.unreadable, self.unpaired)
        table = aligned([("clip", *(f"{printable(name)} {key}" for key in keys for name in self.names)), *rows])
        return [*table, *(f"Left out: {printable(text)}." for text in left_out), self.conclusion()]

    def to_dict(self) -> dict[str, Any]:
        """As JSON values."""
        lead = self.lead()
        means = [protocol_means(reports.values()) for reports in self._by_model()]
        return {
            "conclusion": self.conclusion(),
            "models": list(self.names),
            "rank_by": self.rank_by,
            "lead": None if lead is None else lead._asdict(),
            **({"means": dict(zip(self.names, means, strict=True))} if any(means) else {}),
            "unpaired": list(self.unpaired),
            "unreadable": list(self.unreadable),
            "videos": {name: report.to_dict() for name, report in self.reports.items()},
        }

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video."""
        _enforce(self.reports, self.unreadable, strict=strict)

    def lines_of_means(self) -> list[str]:
        """A line with the `protocol_means` of each model, if there are any."""
        return [line for name, reports in zip(self.names, self._by_model(), strict=True) for line in _lines_of_means(name, reports)]

    def _by_model(self) -> list[dict[str, Report]]:
        return [{clip: pair[side] for clip, pair in self.clips.items()} for side in (0, 1)]

    def _points(self) -> np.ndarray:
        """[N,2], of the clips that have both."""
        pairs = [(first.get(self.rank_by), second.get(self.rank_by)) for first, second in self.clips.values()]
        return np.array([pair for pair in pairs if None not in pair], float).reshape(-1, 2)


def protocol_means(reports: Iterable[Report]) -> dict[str, float | None]:
    """Average each score of a protocol over all videos, as its paper reports a data set; None if a video lacks the score."""
    protocols = [(report, find_protocol(used.name)) for report in reports if (used := report.provenance.protocol)]
    means: dict[str, float | None] = {}
    for key in dict.fromkeys(key for report, _ in protocols for key in report.metrics):
        values = [value for report, _ in protocols if (value := report.get(key)) is not None]
        means[key] = None
        if len(values) == len(protocols):
            weights = [report.metrics[key].n if base_of(key) in paper.pooled else 1 for report, paper in protocols]
            means[key] = float(np.average(values, weights=weights))
    return means


def _lines_of_means(name: str, reports: Mapping[str, Report]) -> list[str]:
    means = protocol_means(reports.values())
    listed = ", ".join(f"{key} {mean:.6g}" for key, mean in means.items() if mean is not None)
    lines = [f"Mean of {printable(name)}: {listed}"] if listed else []
    for key in (key for key, mean in means.items() if mean is None):
        lacking = few([clip for clip, report in reports.items() if report.get(key) is None])
        lines.append(f"No mean {key} of {printable(name)}, since it is missing for {lacking}.")
    return lines


def left_out_videos(unreadable: Sequence[str], unpaired: Sequence[str]) -> list[str]:
    """Name each video that was not measured, with the reason."""
    return [*(f"{name} (no video of that name in the other folder)" for name in unpaired), *unreadable]


def left_out_of(ranking: Mapping[str, Any]) -> list[str]:
    """`left_out_videos` of the JSON values of a ranking or a comparison; none for other scores."""
    lists = (ranking.get(key) for key in ("unreadable", "unpaired"))
    return left_out_videos(*(list(map(str, names)) if isinstance(names, list) else [] for names in lists))


def rank_videos(places: Sequence[str | Path], *, rank_by: str = STEADINESS, **options: Any) -> Standings:
    """Measure videos, folders of videos or patterns, and rank them; `options` are those of `evaluate`.

    Args:
        rank_by: "steadiness", or "consistency", which downloads DINOv2 once.

    Raises:
        InputError: unreadable videos leave fewer than two.
    """
    clips = without_copies(list(dict.fromkeys(clip for place in places for clip in _clips_at(place))))
    reports, unreadable = _measure_all(clips, options_for(rank_by, options))
    names = dict(zip(clips, short_names(clips), strict=True))
    return Standings.of({names[clip]: report for clip, report in reports.items()}, unreadable, rank_by)


def _clips_at(place: str | Path) -> list[Path]:
    """List the clips at a place. A video that is still empty is one of them, and fails when it is opened."""
    return [Path(place)] if kind_of(place) == "a video" else list_sources(place)


def compare_models(first: str | Path, second: str | Path, *, rank_by: str = STEADINESS, **options: Any) -> ModelComparison:
    """Measure the videos of two folders that `pair_names` pairs, apart from suffixes; `options` are those of `evaluate`.

    Args:
        rank_by: "steadiness", or "consistency", which downloads DINOv2 once.

    Raises:
        InputError: no name is in both, or unreadable videos leave fewer than two.
    """
    name, other_name = short_names([Path(first), Path(second)])
    ours, theirs = _clips_by_name(first, second)
    shared = pair_names(ours, theirs)
    renamed = {partner: clip for clip, partner in shared.items()}
    theirs = {renamed.get(clip, clip): path for clip, path in theirs.items()}
    if not shared:
        hint = "give the videos of a clip the same name in both; to rank all of them instead, name each video"
        raise InputError(f"{printable(first)} and {printable(second)}: no video has the same name in both", hint=hint)
    reports, unreadable = _measure_all(
        [folder[clip] for clip in shared for folder in (ours, theirs)], options_for(rank_by, options)
    )
    unpaired = [f"{model}/{clip}" for model, clips in ((name, ours), (other_name, theirs)) for clip in clips if clip not in shared]
    complete = [clip for clip in shared if ours[clip] in reports and theirs[clip] in reports]
    pairs = {clip: (reports[ours[clip]], reports[theirs[clip]]) for clip in complete}
    return ModelComparison((name, other_name), pairs, unpaired, unreadable, rank_by)


def _clips_by_name(*places: str | Path) -> list[dict[str, Path]]:
    """Name the clips of several folders alike: with their subfolders, if any folder needs those to tell its clips apart."""
    found = [dict(zip(short_names(clips), clips, strict=True)) for clips in map(without_copies, map(list_sources, places))]
    needs_subfolders = any(len(Path(name).parts) > 1 for clips in found for name in clips)
    if not (needs_subfolders and all(Path(place).is_dir() for place in places)):
        return found
    return [_by_relative_path(list(clips.values()), Path(place)) for clips, place in zip(found, places, strict=True)]


def _by_relative_path(clips: Sequence[Path], folder: Path) -> dict[str, Path]:
    without_suffix = {(clip if clip.is_dir() else clip.with_suffix("")).relative_to(folder).as_posix(): clip for clip in clips}
    return without_suffix if len(without_suffix) == len(clips) else {clip.relative_to(folder).as_posix(): clip for clip in clips}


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


def options_for(rank_by: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """Complete the options of `evaluate`, so that it measures the score that ranks.

    Raises:
        ConfigError: that score is unknown, or turned off.
    """
    if rank_by not in _BETTER:
        raise ConfigError(f"`rank_by` {rank_by!r}: expected {' or '.join(_BETTER)}")
    if rank_by == STEADINESS:
        return dict(options)
    if options.get("consistency") is False:
        raise ConfigError("`rank_by` consistency: that score is turned off")
    return {**options, "consistency": True}


def _measure_all(clips: Sequence[Path], options: Mapping[str, Any]) -> tuple[dict[Path, Report], list[str]]:
    """Measure the clips that can be read, at one frame rate, and collect the errors of the others."""
    from vidgen.evaluation.measure import evaluate

    errors: dict[Path, InputError] = {}

    def leave_out(clip: Path, error: InputError) -> None:
        errors[clip] = error
        if len(clips) - len(errors) < 2:
            raise error

    def open_readable() -> Iterator[FrameSource]:
        for clip in clips:
            try:
                if clip != Path("-"):
                    yield open_source(clip, allow_truncated=options.get("allow_truncated", False))
            except InputError as error:
                leave_out(clip, error)

    rate = common_rate(open_readable())
    if options.get("fps") is None and options.get("compare_fps") is None:
        options = {**options, "compare_fps": rate}
    reports, readable = {}, [clip for clip in clips if clip not in errors]
    for clip in progress.follow(readable, "measuring videos", len(readable)):
        try:
            reports[clip] = evaluate(clip, **{**options, "findings": True})
        except DamagedVideoError as error:
            leave_out(clip, error)
    return reports, list(map(str, errors.values()))


def _enforce(reports: Mapping[str, Report], unreadable: Sequence[str], *, strict: bool) -> None:
    if faults := [f"{printable(name)}: {fault}" for name, report in reports.items() for fault in report.proven_faults]:
        raise QualityGateError("; ".join(faults))
    for name, report in reports.items():
        try:
            report.enforce(strict=strict)
        except PartialFailure as error:
            raise PartialFailure(f"{printable(name)}: {error}") from error
    if unreadable:
        raise PartialFailure(f"{len(unreadable)} of the videos could not be read; first error: {unreadable[0]}")


def formula_conflict(reports: Iterable[Report], key: str) -> str | None:
    """Say so if the values of a score come from different versions of its formula."""
    versions = {each.inspection.formulas.get(key, 1) for each in reports if each.inspection and each.get(key) is not None}
    if len(versions) < 2:
        return None
    return f"their {key} comes from versions {' and '.join(map(str, sorted(versions)))} of its formula; evaluate them again"


def rate_remark(reports: Iterable[Report]) -> str | None:
    """Say at which frame rate the steadiness was compared, if the videos have different ones."""
    timed = [each.inspection for each in reports if each.inspection and each.provenance.frame_rate and each.steadiness is not None]
    own = [each.frame_rate for each in timed]
    compared = [each.compared_rate or each.frame_rate for each in timed]
    if rates_differ(compared):
        rates = f"{min(compared):.3g} to {max(compared):.3g} fps"
        return f"Steadiness was measured at different frame rates, {rates}, which favors the higher."
    if own != compared:
        return f"The frame rates differ, so steadiness was compared at {min(compared):.3g} fps."
    return None


def _with_conditions(conclusion: str, reports: Collection[Report], key: str) -> str:
    if conflict := formula_conflict(reports, key):
        return f"They cannot be ranked: {conflict}."
    remark = rate_remark(reports)
    return conclusion if remark is None else f"{conclusion} {remark}"


def _measured_scores(reports: Collection[Report]) -> list[str]:
    return [key for key in INSPECTED_SCORES if any(key in report.all_scores() for report in reports)]


def _points(score: float | None) -> str:
    return "-" if score is None else f"{score:.0f}"


def _remark(report: Report, key: str) -> str:
    score = report.all_scores().get(key)
    withheld = None if score is None else score.reason
    cause = None
    if inspection := report.inspection:
        cause = inspection.steadiness_cause if key == STEADINESS else inspection.consistency_cause
    return "; ".join(filter(None, [withheld and f"no score, since {withheld}", report.list_findings(), cause])) or "none"


def _lacks_color(report: Report, other: Report) -> bool:
    """Whether both have a score, and only the other one has color."""
    if report.inspection is None or other.inspection is None or None in (report.steadiness, other.steadiness):
        return False
    return other.inspection.has_color and not report.inspection.has_color
