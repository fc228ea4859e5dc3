"""Which of several videos is the steadiest, is the most consistent, or drifts least."""

import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.errors import ConfigError, DamagedVideoError, InputError, PartialFailure, QualityGateError, printable
from vidgen.evaluation.copies import without_copies
from vidgen.evaluation.keeping import keeping
from vidgen.evaluation.kinds import DRIFT
from vidgen.evaluation.metrics.score import base_of
from vidgen.evaluation.protocols import find_protocol
from vidgen.evaluation.rates import common_rate, rates_differ
from vidgen.evaluation.report import CONSISTENCY, INSPECTED_SCORES, STEADINESS, TOO_SHORT_FOR_DRIFT, Report, aligned
from vidgen.media.folders import with_subfolders
from vidgen.media.frames import FrameSource, list_sources, open_source
from vidgen.media.paths import clip_name, few
from vidgen.system import progress
from vidgen.system.file_types import kind_of

MIN_DIFFERENCE = 3.0
"""Points of a score that tell two videos apart; encoding or scaling a video again mostly changes it by less."""
MAX_CLIPS_AT_ONCE = 4
"""More threads would mostly wait for Python's lock, and each keeps frames."""
BETTER = {STEADINESS: "is steadier", CONSISTENCY: "is more consistent", DRIFT: "drifts less"}
_BEST = {STEADINESS: "is the steadiest", CONSISTENCY: "is the most consistent", DRIFT: "drifts least"}


@dataclass(frozen=True)
class VideoRanking:
    """Videos, by name, in the order of a score; those without it come last.

    Attributes:
        unreadable: the error of each video that was left out.
        rank_by: "steadiness", "consistency" or "drift".
    """

    reports: Mapping[str, Report]
    unreadable: Sequence[str] = ()
    rank_by: str = STEADINESS

    @staticmethod
    def of(reports: Mapping[str, Report], unreadable: Sequence[str] = (), rank_by: str = STEADINESS) -> VideoRanking:
        """Put reports in order."""
        order = sorted(
            reports.items(), key=lambda item: math.inf if (value := item[1].get(rank_by)) is None else -merit(rank_by, value)
        )
        return VideoRanking(dict(order), unreadable, rank_by)

    def table(self) -> list[str]:
        """A line for each video, after a heading."""
        keys = measured_scores(self.reports.values())
        rows = [
            (printable(name), *(points(report.get(key)) for key in keys), _remark(report, self.rank_by))
            for name, report in self.reports.items()
        ]
        return aligned([("video", *keys, "findings"), *rows])

    def conclusion(self) -> str:
        """One sentence on the best two, and another if their frame rates differ."""
        return with_conditions(self._winner(), self.reports.values(), self.rank_by)

    def _winner(self) -> str:
        key = self.rank_by
        scored = [(printable(name), value, each) for name, each in self.reports.items() if (value := each.get(key)) is not None]
        if len(scored) < 2:
            return f"They cannot be ranked: {f'only {scored[0][0]}' if scored else 'none'} has a {key}."
        (best, best_points, best_report), (second, second_points, second_report) = scored[:2]
        listed = f"{points(best_points)} against {points(second_points)}"
        if merit(key, best_points - second_points) < MIN_DIFFERENCE:
            return f"{best} and {second} cannot be told apart: {listed}."
        clauses = [f"{best} {BETTER[key]}: {listed}" if len(self.reports) == 2 else f"{best} {_BEST[key]}: {listed} for {second}"]
        shared = {finding.kind for finding in best_report.findings}
        if own := [finding.title for finding in second_report.findings if finding.kind not in shared]:
            clauses.append(f"{second} has {' and '.join(list(dict.fromkeys(own))[:2])}")
        if key == STEADINESS and lacks_color(best_report, second_report):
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
        return lines_of_means("all videos", self.reports)

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video."""
        enforce_all(self.reports, self.unreadable, strict=strict)


def merit(key: str, value: float) -> float:
    """Give a score, or a difference of two, the sign with which higher is better."""
    return -value if key == DRIFT else value


def protocol_means(reports: Iterable[Report]) -> dict[str, float | None]:
    """Average the scores of a protocol, and CDC and MABD, over all videos, as papers do; None if a video lacks the score."""
    papers = [(report, used and find_protocol(used.name)) for report in reports for used in [report.provenance.protocol]]
    means: dict[str, float | None] = {}
    for key in dict.fromkeys(key for report, paper in papers for key in report.metrics if paper or key in ("cdc", "mabd")):
        values = [value for report, _ in papers if (value := report.get(key)) is not None]
        means[key] = None
        if len(values) == len(papers):
            weights = [report.metrics[key].n if paper and base_of(key) in paper.pooled else 1 for report, paper in papers]
            means[key] = float(np.average(values, weights=weights))
    return means


def lines_of_means(name: str, reports: Mapping[str, Report]) -> list[str]:
    """List the `protocol_means` of some videos, and those that are missing."""
    means = protocol_means(reports.values())
    listed = ", ".join(f"{key} {mean:.6g}" for key, mean in means.items() if mean is not None)
    lines = [f"Mean of {printable(name)}: {listed}"] if listed else []
    for key in (key for key, mean in means.items() if mean is None):
        lacking = few([clip for clip, report in reports.items() if report.get(key) is None])
        lines.append(f"No mean {key} of {printable(name)}, since it is missing for {lacking}.")
    return lines


def left_out_videos(unreadable: Sequence[str], unpaired: Sequence[str]) -> list[str]:
    """Name each video that was not measured, with the reason."""
    return [*(f"{name} (no video of that name in every other folder)" for name in unpaired), *unreadable]


def left_out_of(ranking: Mapping[str, Any]) -> list[str]:
    """`left_out_videos` of the JSON values of a ranking or a comparison; none for other scores."""
    lists = (ranking.get(key) for key in ("unreadable", "unpaired"))
    return left_out_videos(*(list(map(str, names)) if isinstance(names, list) else [] for names in lists))


def rank_videos(places: Sequence[str | Path], *, rank_by: str = STEADINESS, **options: Any) -> VideoRanking:
    """Measure videos, folders of videos or patterns, and rank them; `options` are those of `evaluate`.

    Args:
        rank_by: "steadiness"; or "consistency" or "drift", which download DINOv2 once.

    Raises:
        InputError: unreadable videos leave fewer than two.
    """
    with with_subfolders(has_gate(options)):
        clips = without_copies(list(dict.fromkeys(clip for place in places for clip in _clips_at(place))))
    reports, unreadable = measure_all(clips, options_for(rank_by, options))
    names = dict(zip(clips, short_names(clips), strict=True))
    return VideoRanking.of({names[clip]: report for clip, report in reports.items()}, unreadable, rank_by)


def has_gate(options: Mapping[str, Any]) -> bool:
    """Tell whether some options of `evaluate` vouch for all videos, so that none may be left out."""
    return any(value for name, value in options.items() if name.startswith("fail_"))


def _clips_at(place: str | Path) -> list[Path]:
    """List the clips at a place. A video that is still empty is one of them, and fails when it is opened."""
    return [Path(place)] if kind_of(place) == "a video" else list_sources(place)


def short_names(clips: Sequence[Path]) -> list[str]:
    """Distinct names: without suffix and folder, unless those are needed to tell them apart."""
    stems = list(map(clip_name, clips))
    with_folders = [f"{clip.parent.name}/{stem}".lstrip("/") for clip, stem in zip(clips, stems, strict=True)]
    for names in (stems, with_folders, [clip.name for clip in clips], [str(clip) for clip in clips]):
        if all(names) and len(set(names)) == len(clips):
            return names
    return [f"{clip} ({number})" for number, clip in enumerate(clips, 1)]


def options_for(rank_by: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """Complete the options of `evaluate`, so that it measures the score that ranks.

    Raises:
        ConfigError: that score is unknown, or turned off.
    """
    if rank_by not in BETTER:
        raise ConfigError(f"`rank_by` {rank_by!r}: expected {' or '.join(BETTER)}")
    if rank_by == STEADINESS:
        return dict(options)
    if options.get("consistency") is False:
        raise ConfigError(f"`rank_by` {rank_by}: that score is turned off")
    return {**options, "consistency": True}


def measure_all(clips: Sequence[Path], options: Mapping[str, Any]) -> tuple[dict[Path, Report], list[str]]:
    """Measure the clips that can be read, at one frame rate, and collect the errors of the others."""
    from vidgen.evaluation.ahead import side_by_side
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
    with (
        keeping({}),
        side_by_side(
            partial(evaluate, **{"melting": "short", **options, "findings": True}), readable, MAX_CLIPS_AT_ONCE
        ) as results,
    ):
        for clip, result in zip(readable, progress.follow(results, "measuring videos", len(readable)), strict=True):
            try:
                reports[clip] = result()
            except DamagedVideoError as error:
                leave_out(clip, error)
    return reports, list(map(str, errors.values()))


def enforce_all(reports: Mapping[str, Report], unreadable: Sequence[str], *, strict: bool) -> None:
    """`Report.enforce` for each video; a gate that fails outranks one that could not be checked."""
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


def with_conditions(conclusion: str, reports: Collection[Report], key: str) -> str:
    """Add to a conclusion that the frame rates differ; or replace it, if the scores do not compare."""
    if conflict := formula_conflict(reports, key):
        return f"They cannot be ranked: {conflict}."
    remark = rate_remark(reports)
    return conclusion if remark is None else f"{conclusion} {remark}"


def measured_scores(reports: Collection[Report]) -> list[str]:
    """List the scores that some video has, or that are withheld for another reason than its length."""
    entries = [item for report in reports for item in report.all_scores().items()]
    return [key for key in INSPECTED_SCORES if any(name == key and each.reason != TOO_SHORT_FOR_DRIFT for name, each in entries)]


def points(score: float | None) -> str:
    """Format a score for a table."""
    return "-" if score is None else f"{score:.0f}"


def _remark(report: Report, key: str) -> str:
    score = report.all_scores().get(key)
    withheld = None if score is None else score.reason
    cause = None
    if inspection := report.inspection:
        cause = {STEADINESS: inspection.steadiness_cause, CONSISTENCY: inspection.consistency_cause}.get(key)
    return "; ".join(filter(None, [withheld and f"no score, since {withheld}", report.list_findings(), cause])) or "none"


def lacks_color(report: Report, other: Report) -> bool:
    """Whether both have a score, and only the other one has color."""
    if report.inspection is None or other.inspection is None or None in (report.steadiness, other.steadiness):
        return False
    return other.inspection.has_color and not report.inspection.has_color
