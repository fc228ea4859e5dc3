"""Which of several models makes the better videos, over the prompts that all of them have."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations
from pathlib import Path
from typing import Any, NamedTuple

from vidgen.errors import ConfigError, InputError, PartialFailure, printable
from vidgen.evaluation import ranking
from vidgen.evaluation.copies import without_copies
from vidgen.evaluation.intervals import CONFIDENCE, Estimate, mean_of, share_of
from vidgen.evaluation.pairing import pair_names
from vidgen.evaluation.report import CONSISTENCY, MOTION, NOTHING_MOVES, STEADINESS, Report, aligned
from vidgen.evaluation.stored import holds_scores, read_scores
from vidgen.media.frames import list_sources
from vidgen.media.paths import few

LITTLE_MOTION = 0.5
"""Share of the motion of the next model, below which that of the best one is mentioned."""


class ModelRow(NamedTuple):
    """The results of one model.

    Attributes:
        place: in the ranking, from 1; None without the score that ranks.
        scores: by key; None if most of its clips lack one.
        findings: by kind, the share of its clips that have a moderate or severe one.
    """

    name: str
    place: int | None
    scores: dict[str, Estimate | None]
    findings: dict[str, Estimate]


@dataclass(frozen=True)
class ModelComparison:
    """Two or more models on the same clips.

    Attributes:
        names: of the models.
        clips: by name, the report on each model's video.
        unpaired: videos that not all of them have.
        unreadable: the error of each video that was left out, with its partners.
        rank_by: the score that decides: "steadiness", "consistency" or "drift".
        is_gated: whether a quality gate is meant for all videos, and so for the unpaired ones too.
    """

    names: tuple[str, ...]
    clips: Mapping[str, tuple[Report, ...]]
    unpaired: Sequence[str] = ()
    unreadable: Sequence[str] = ()
    rank_by: str = STEADINESS
    is_gated: bool = False

    @property
    def reports(self) -> dict[str, Report]:
        """All reports, by model and clip."""
        return {f"{name}/{clip}": each for clip, row in self.clips.items() for name, each in zip(self.names, row, strict=True)}

    @cached_property
    def keys(self) -> list[str]:
        """The scores that were measured."""
        return ranking.measured_scores(self.reports.values())

    def reports_of(self, model: str) -> dict[str, Report]:
        """The reports of one model, by clip."""
        return {clip: row[self.names.index(model)] for clip, row in self.clips.items()}

    def values(self, key: str) -> dict[str, dict[str, float]]:
        """Give a score by model and clip, for the clips that have it in all models. A model in which most lack it is left out."""
        found = {
            model: {clip: value for clip, report in self.reports_of(model).items() if (value := _counted(report, key)) is not None}
            for model in self.names
        }
        most = max(map(len, found.values()))
        found = {model: values for model, values in found.items() if 2 * len(values) >= most}
        shared = [clip for clip in self.clips if all(clip in values for values in found.values())]
        return {model: {clip: values[clip] for clip in shared} for model, values in found.items() if shared}

    @cached_property
    def rows(self) -> list[ModelRow]:
        """A row for each model, the best first."""
        means = {key: {model: mean_of([*each.values()]) for model, each in self.values(key).items()} for key in self.keys}
        ranked = means.get(self.rank_by, {})
        order = sorted(ranked, key=lambda model: -ranking.merit(self.rank_by, ranked[model].mean))
        kinds = sorted({kind for report in self.reports.values() for kind in _kinds_in(report)})
        return [
            ModelRow(
                model,
                order.index(model) + 1 if model in order else None,
                {key: means[key].get(model) for key in self.keys},
                {kind: share_of([kind in _kinds_in(each) for each in self.reports_of(model).values()]) for kind in kinds},
            )
            for model in [*order, *(model for model in self.names if model not in order)]
        ]

    def lead(self, model: str | None = None, other: str | None = None) -> Estimate | None:
        """By how much a model is better than another, clip by clip; by default the first two. None if either has no score."""
        values = self.values(self.rank_by)
        ours, theirs = values.get(model or self.names[0]), values.get(other or self.names[1])
        if not (ours and theirs):
            return None
        return mean_of([ranking.merit(self.rank_by, ours[clip] - theirs[clip]) for clip in ours])

    def within_chance(self) -> list[tuple[str, str]]:
        """List the pairs of ranked models whose difference may be zero."""
        ranked = [row.name for row in self.rows if row.place]
        return [pair for pair in combinations(ranked, 2) if (lead := self.lead(*pair)) and lead.may_be_zero]

    def conclusion(self) -> str:
        """Say which model is the best, which differences are within chance, and what speaks against the ranking."""
        return ranking.with_conditions(self._verdict(), self.reports.values(), self.rank_by)

    def _verdict(self) -> str:
        ranked = [row for row in self.rows if row.place]
        if len(ranked) < 2:
            return f"They cannot be compared: no clip has a {self.rank_by} in {'both' if len(self.names) == 2 else 'two of them'}."
        sentences = [self._best_two(*ranked[:2])]
        if len(ranked) > 2:
            pairs = "; ".join(f"{printable(one)} and {printable(other)}" for one, other in self.within_chance())
            sentences.insert(0, f"Ranked by {self.rank_by}: {', '.join(printable(row.name) for row in ranked)}.")
            sentences.append(f"Within chance: {pairs}." if pairs else "No difference is within chance.")
        ours, theirs = (row.scores.get(MOTION) for row in ranked[:2])
        if ours and theirs and ours.mean < LITTLE_MOTION * theirs.mean:
            name, other = (printable(row.name) for row in ranked[:2])
            sentences.append(
                f"But {name} has only {ours.mean / theirs.mean:.0%} of the motion of {other}, and stillness scores well."
            )
        return " ".join(sentences)

    def _best_two(self, best: ModelRow, second: ModelRow) -> str:
        lead, name, other = self.lead(best.name, second.name), printable(best.name), printable(second.name)
        assert lead is not None
        points = " against ".join(
            ranking.points(score and score.mean) for score in (best.scores[self.rank_by], second.scores[self.rank_by])
        )
        if lead.interval is None:
            return f"{name} and {other} cannot be told apart by one clip: {points}."
        low, high = lead.interval
        evidence = f"{points} over {lead.num_clips} clips (difference {low:.1f} to {high:.1f}, {CONFIDENCE * 100:.0f} % interval)"
        if lead.may_be_zero:
            return f"{name} and {other} cannot be told apart: {evidence}."
        pairs = zip(self.reports_of(best.name).values(), self.reports_of(second.name).values(), strict=True)
        if self.rank_by == STEADINESS and (num_gray := sum(ranking.lacks_color(*pair) for pair in pairs)):
            evidence += f"; but in {num_gray} of them, only {other} has color that could flicker"
        return f"{name} {ranking.BETTER[self.rank_by]}{f' than {other}' if len(self.names) > 2 else ''}: {evidence}."

    def notes(self) -> list[str]:
        """Say which videos the means leave out, or count although they have no score."""
        notes = [f"Left out: {printable(text)}." for text in ranking.left_out_videos(self.unreadable, self.unpaired)]
        if frozen := [name for name, report in self.reports.items() if _is_frozen(report)]:
            notes.append(f"Nothing moves in {few(frozen)}, which counts as a steadiness and a consistency of 0.")
        for key in self.keys:
            lacking = [f"{name} ({_reason(each, key)})" for name, each in self.reports.items() if _counted(each, key) is None]
            if lacking:
                count = max(map(len, self.values(key).values()), default=0)
                notes.append(f"The {key} is the mean over {count} of {len(self.clips)} clips; there is none for {few(lacking)}.")
        return notes

    def lines(self) -> list[str]:
        """A table of the models, for two also one of the clips, what was left out, and the conclusion."""
        by_clip = []
        if len(self.names) == 2:
            heading = ("clip", *(f"{printable(name)} {key}" for key in self.keys for name in self.names))
            rows = [
                (printable(clip), *(ranking.points(report.get(key)) for key in self.keys for report in pair))
                for clip, pair in self.clips.items()
            ]
            by_clip = [*aligned([heading, *rows]), ""]
        by_model = [
            (
                printable(row.name),
                *map(with_margin, row.scores.values()),
                ", ".join(f"{kind} {share.mean:.0%}" for kind, share in row.findings.items() if share.mean) or "none",
            )
            for row in self.rows
        ]
        return [*by_clip, *aligned([("model", *self.keys, "clips with findings"), *by_model]), *self.notes(), self.conclusion()]

    def to_dict(self) -> dict[str, Any]:
        """As JSON values."""
        means = {name: ranking.protocol_means(self.reports_of(name).values()) for name in self.names}
        table = [
            {"model": row.name, "place": row.place, "scores": _as_json(row.scores), "findings": _as_json(row.findings)}
            for row in self.rows
        ]
        return {
            "conclusion": self.conclusion(),
            "models": list(self.names),
            "rank_by": self.rank_by,
            **_as_json({"lead": self.lead()}),
            "table": table,
            "within_chance": [list(pair) for pair in self.within_chance()],
            "notes": self.notes(),
            **({"means": means} if any(means.values()) else {}),
            "unpaired": list(self.unpaired),
            "unreadable": list(self.unreadable),
            "videos": {name: report.to_dict() for name, report in self.reports.items()},
        }

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video. A gate does not pass videos that were not measured."""
        ranking.enforce_all(self.reports, self.unreadable, strict=strict)
        if self.is_gated and self.unpaired:
            hint = "to check every video, evaluate each folder by itself"
            raise PartialFailure(f"the quality gate could not be checked for {few(self.unpaired)}, without a partner", hint=hint)

    def lines_of_means(self) -> list[str]:
        """A line with the `protocol_means` of each model, if there are any."""
        return [line for name in self.names for line in ranking.lines_of_means(name, self.reports_of(name))]


def with_margin(score: Estimate | None) -> str:
    """Format a mean with half of its interval, such as "96.2 ± 1.4"."""
    if score is None:
        return "-"
    return f"{score.mean:.1f}" + ("" if score.interval is None else f" ± {score.interval[1] - score.mean:.1f}")


def _as_json(estimates: Mapping[str, Estimate | None]) -> dict[str, Any]:
    return {key: None if each is None else each._asdict() for key, each in estimates.items()}


def _is_frozen(report: Report) -> bool:
    return report.inspection is not None and report.inspection.withheld == NOTHING_MOVES


def _counted(report: Report, key: str) -> float | None:
    """Give the value with which a video enters a mean. The formulas of both scores lose the frozen share, which here is all."""
    return 0.0 if key in (STEADINESS, CONSISTENCY) and _is_frozen(report) else report.get(key)


def _reason(report: Report, key: str) -> str:
    score = report.all_scores().get(key)
    return (score and score.reason) or "not measured"


def _kinds_in(report: Report) -> set[str]:
    return {finding.kind for finding in report.findings if finding.level}


def compare_models(
    first: str | Path, second: str | Path, *others: str | Path, rank_by: str = STEADINESS, **options: Any
) -> ModelComparison:
    """Measure the videos that `pair_names` finds in the folders of all models; `options` are those of `evaluate`.

    The folders may instead all hold stored scores, with a JSON file for each clip; those take no options.

    Args:
        rank_by: "steadiness"; or "consistency" or "drift", which download DINOv2 once.

    Raises:
        InputError: no name is in all folders, or unreadable videos leave none.
        ConfigError: stored scores come with options, or with folders of videos.
    """
    places = (first, second, *others)
    names = tuple(ranking.short_names([Path(place) for place in places]))
    stored = _stored_scores(places, options)
    folders = _clips_by_name(places, [list(each) for each in stored] or [without_copies(list_sources(place)) for place in places])
    partners = [pair_names(folders[0], folder) for folder in folders]
    shared = {
        clip: [folder[pairs[clip]] for folder, pairs in zip(folders, partners, strict=True)]
        for clip in folders[0]
        if all(clip in pairs for pairs in partners)
    }
    if not shared:
        where = "both" if len(places) == 2 else "all of them"
        hint = f"give the videos of a clip the same name in {where}; to rank all videos instead, name each one"
        raise InputError(f"{' and '.join(map(printable, places))}: no video has the same name in {where}", hint=hint)
    videos = list(dict.fromkeys(video for row in shared.values() for video in row))
    measuring = ranking.options_for(rank_by, options)
    known = {file: report for each in stored for file, report in each.items()}
    reports, unreadable = (known, []) if stored else ranking.measure_all(videos, measuring)
    complete = {clip: tuple(reports[video] for video in row) for clip, row in shared.items() if reports.keys() >= set(row)}
    if not complete:
        raise InputError(f"no clip can be read in all folders; first error: {unreadable[0]}")
    paired = set(videos)
    unpaired = [f"{name}/{clip}" for name, each in zip(names, folders, strict=True) for clip in each if each[clip] not in paired]
    is_gated = any(options.get(name) for name in ("fail_if", "fail_on_findings", "fail_on_melting"))
    return ModelComparison(names, complete, unpaired, unreadable, rank_by, is_gated)


def _stored_scores(places: Sequence[str | Path], options: Mapping[str, Any]) -> list[dict[Path, Report]]:
    """Read the reports of each model; none if the places hold videos."""
    others = [place for place in places if not holds_scores(place)]
    if len(others) == len(places):
        return []
    if others:
        hint = "first store its scores too, with `out`"
        raise ConfigError(f"{printable(others[0])}: holds no scores, but another folder does", hint=hint)
    if options:
        raise ConfigError(f"`{min(options)}`: applies to videos, but the folders hold stored scores")
    return [read_scores(Path(place)) for place in places]


def _clips_by_name(places: Sequence[str | Path], listed: Sequence[Sequence[Path]]) -> list[dict[str, Path]]:
    """Name the clips of several folders alike: with their subfolders, if any folder needs those to tell its clips apart."""
    found = [dict(zip(ranking.short_names(clips), clips, strict=True)) for clips in listed]
    needs_subfolders = any(len(Path(name).parts) > 1 for clips in found for name in clips)
    if not (needs_subfolders and all(Path(place).is_dir() for place in places)):
        return found
    return [_by_relative_path(list(clips.values()), Path(place)) for clips, place in zip(found, places, strict=True)]


def _by_relative_path(clips: Sequence[Path], folder: Path) -> dict[str, Path]:
    without_suffix = {(clip if clip.is_dir() else clip.with_suffix("")).relative_to(folder).as_posix(): clip for clip in clips}
    return without_suffix if len(without_suffix) == len(clips) else {clip.relative_to(folder).as_posix(): clip for clip in clips}
