"""The stored scores of a project's videos, in the order that `vidgen evaluate` gives them."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from vidgen.app.studio.kinds import Subject, subjects_of
from vidgen.app.studio.projects import Project
from vidgen.app.studio.recognition import VideoKind
from vidgen.app.studio.reels import reels_of
from vidgen.app.studio.results import shell_line
from vidgen.errors import InputError
from vidgen.evaluation import evaluate
from vidgen.evaluation.compare import rank
from vidgen.evaluation.ranking import VideoRanking, measure_all
from vidgen.evaluation.rates import common_rate, rates_differ
from vidgen.evaluation.report import FORMULAS, STEADINESS, Report, read_reports
from vidgen.media.frames import open_source

_STRIDES = (1,)
"""Steadiness and findings need no longer ones."""


def report_path(project: Project, reel: str) -> Path:
    """Above its video, so that the report names that by a relative path."""
    return project.folder / f"{reel}.scores.json"


def main_score(report: Report) -> str:
    """Name the score that ranks: the steadiness, or the first of those of maps."""
    return STEADINESS if report.maps is None else next(iter(report.metrics))


@dataclass(frozen=True)
class Checks:
    """The reels of a project by their names, and the reports of those that were measured."""

    project: Project
    subjects: dict[str, Subject]
    reports: dict[str, Report]

    @staticmethod
    def of(project: Project) -> Checks:
        """Read the reports. One that is damaged, or took its video for another kind, counts as missing."""
        stored = {}
        for name in reels_of(project):
            with suppress(InputError, KeyError):
                stored[name] = read_reports(report_path(project, name))[None]
        kinds: dict[str, VideoKind] = {name: report.maps.kind if report.maps else "pictures" for name, report in stored.items()}
        subjects = subjects_of(project, kinds)
        return Checks(project, subjects, {name: report for name, report in stored.items() if kinds[name] == subjects[name].kind})

    def subject(self, name: str) -> Subject:
        """Return a reel that can be measured.

        Raises:
            InputError: there is none of this name, or something about it is not known.
        """
        if (found := self.subjects.get(name)) is None:
            raise InputError(f"{name[:80]}: no such video")
        if found.lacks is not None:
            wanted = (
                "choose whether it holds pictures, depth or a matte" if found.lacks == "kind" else "drop the footage of these maps"
            )
            raise InputError(f"{found.reel.title}: {wanted} first")
        return found

    def ranked(self, kind: VideoKind | None) -> dict[str, Report]:
        """Return the reports of one kind, the best first."""
        reports = {name: report for name, report in self.reports.items() if self.subjects[name].kind == kind}
        if kind == "pictures" or not reports:
            return dict(VideoRanking.of(reports).reports)
        order = rank(reports).order.get(main_score(next(iter(reports.values()))), [])
        return {name: reports[name] for name in (*order, *reports)}

    def titles(self, names: Iterable[str]) -> dict[str, str]:
        """Name reels distinctly."""
        reels = {name: self.subjects[name].reel for name in names}
        titles = [reel.title for reel in reels.values()]
        return {name: reel.title if titles.count(reel.title) == 1 else reel.path.name for name, reel in reels.items()}

    def conclusion(self, reports: Mapping[str, Report]) -> str:
        """Compare `ranked` reports in a sentence, and name those that have no place."""
        titled = dict(zip(self.titles(reports).values(), reports.values(), strict=True))
        if (first := next(iter(titled.values()))).maps is None:
            reasons = {name: report.all_scores()[STEADINESS].reason for name, report in titled.items() if report.steadiness is None}
            return " ".join(
                [VideoRanking(titled).conclusion(), *(f"{name} is not ranked: {why}." for name, why in reasons.items())]
            )
        key, ranking = main_score(first), rank(titled)
        best = (
            [f"{order[0]} has the best {key.upper()}; {first.metrics[key].better}er is better."]
            if (order := ranking.order.get(key))
            else []
        )
        return " ".join([*best, *(f"{name} is not ranked: {'; '.join(reasons)}." for name, reasons in ranking.left_out.items())])

    def command(self, names: Iterable[str]) -> str:
        """Return the line that measures reels, with the options that they share."""
        subjects = [self.subjects[name] for name in names]
        first, *others = (subject.options for subject in subjects)
        return shell_line(
            ["evaluate", *(subject.reel.path for subject in subjects), *(first if all(map(first.__eq__, others)) else ())]
        )

    def outdated(self, further: Iterable[str] = ()) -> list[str]:
        """List the reels whose scores do not compare with new ones, once `further` reels are measured too."""
        rate = self._common_rate(further)
        names = []
        for name, report in self.reports.items():
            if (inspection := report.inspection) is not None:
                compared = inspection.compared_rate or inspection.frame_rate
                is_favored = (
                    report.steadiness is not None and rate is not None and compared > rate and rates_differ([compared, rate])
                )
                names += [name] * (is_favored or inspection.formulas != FORMULAS)
        return names

    def measure(self, names: Iterable[str]) -> None:
        """Measure those of some reels that have no scores, and all that are `outdated`.

        Raises:
            InputError: one of them cannot be read; the others have their scores.
        """
        new = [name for name in names if name not in self.reports]
        rate = self._common_rate(new)
        alike: dict[tuple[VideoKind | None, Path | None], dict[Path, str]] = defaultdict(dict)
        for name in (*new, *self.outdated(new)):
            subject = self.subject(name)
            alike[subject.kind, subject.source][subject.reel.path] = name
        errors = []
        for (kind, source), clips in alike.items():
            if kind == "pictures":
                reports, unreadable = measure_all(
                    list(clips), {"kind": kind, "source": source, "strides": _STRIDES, "compare_fps": rate}
                )
                errors += unreadable
            else:
                reports = {clip: evaluate(clip, kind=kind, source=source) for clip in clips}
            for clip, report in reports.items():
                report.save(report_path(self.project, clips[clip]))
        if errors:
            raise InputError("; ".join(errors))

    def _common_rate(self, further: Iterable[str]) -> float | None:
        subjects = (self.subjects[name] for name in {*self.reports, *further})
        return common_rate(open_source(subject.reel.path) for subject in subjects if subject.kind == "pictures")
