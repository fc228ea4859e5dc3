"""Which of several models makes the better videos, over the prompts that all of them were given."""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain, combinations
from pathlib import Path
from statistics import fmean
from typing import Any, NamedTuple

from vidgen.errors import ConfigError, InputError, PartialFailure, printable
from vidgen.evaluation import ranking
from vidgen.evaluation.copies import without_copies
from vidgen.evaluation.intervals import CONFIDENCE, Estimate, difference_of, mean_of, share_of
from vidgen.evaluation.kinds import DRIFT, MELTING
from vidgen.evaluation.pairing import group_by_prompt
from vidgen.evaluation.prompt_scores import Clip, PromptScores
from vidgen.evaluation.report import INSPECTED_SCORES, MOTION, STEADINESS, Report, aligned
from vidgen.evaluation.stored import holds_scores, read_scores
from vidgen.media.folders import with_subfolders
from vidgen.media.frames import list_sources
from vidgen.media.paths import few

LITTLE_MOTION = 0.5
"""Share of the motion of the next model, below which that of the best one is mentioned."""
UNRELIABLE_KINDS = (MELTING, "morphing")
"""Most objects that melt are missed, so their shares say little about a model."""


class ModelRow(NamedTuple):
    """The results of one model.

    Attributes:
        place: in the ranking, from 1; None without the score that ranks.
        scores: by key; None if most of its clips lack one.
        findings: by kind, the share of its clips that have a moderate or severe one.
        failed: the share of its clips that fail.
    """

    name: str
    place: int | None
    scores: dict[str, Estimate | None]
    findings: dict[str, Estimate]
    failed: Estimate


@dataclass(frozen=True)
class ModelComparison:
    """Two or more models on the same prompts.

    Attributes:
        names: of the models.
        clips: their videos, at least one of each model for each prompt.
        unpaired: videos whose prompts not all of them have.
        unreadable: the error of each video that cannot be read.
        rank_by: the score that decides: "steadiness", "consistency" or "drift".
        is_gated: whether a quality gate is meant for all videos, and so for the unpaired ones too.
        is_stored: whether the reports were read, and so may have been measured in different ways.
    """

    names: tuple[str, ...]
    clips: Sequence[Clip]
    unpaired: Sequence[str] = ()
    unreadable: Sequence[str] = ()
    rank_by: str = STEADINESS
    is_gated: bool = False
    is_stored: bool = False

    def renamed(self, names: Sequence[str]) -> ModelComparison:
        """Give the models other names."""
        new = dict(zip(self.names, names, strict=True))
        return replace(self, names=tuple(names), clips=[clip._replace(model=new[clip.model]) for clip in self.clips])

    @property
    def reports(self) -> dict[str, Report]:
        """All reports, by model and clip."""
        return {clip.title: clip.report for clip in self.clips if clip.report}

    @cached_property
    def scores(self) -> PromptScores:
        """The value with which each clip counts."""
        return PromptScores(self.clips)

    def reports_of(self, model: str) -> dict[str, Report]:
        """The reports of one model, by clip."""
        return {clip.name: clip.report for clip in self.clips if clip.model == model and clip.report}

    def means(self, key: str) -> dict[str, Estimate]:
        """Average a score for each model that has it."""
        return {model: mean_of(prompts.values()) for model, prompts in self.scores.values(key).items()}

    @cached_property
    def rows(self) -> list[ModelRow]:
        """A row for each model, the best first."""
        means = {key: self.means(key) for key in self.scores.keys}
        ranked = means.get(self.rank_by, {})
        order = sorted(ranked, key=lambda model: -ranking.merit(self.rank_by, ranked[model].mean))
        found = {clip.title: {each.kind for each in self.scores.findings(clip)} for clip in self.clips}
        for title in self.scores.failures if DRIFT in means else ():
            found[title].add(DRIFT)
        kinds = sorted(set().union(*found.values()).difference(UNRELIABLE_KINDS))

        def share(model: str, titles: Container[str]) -> Estimate:
            prompts = self.scores.by_prompt.values()
            return share_of([[clip.title in titles for clip in clips if clip.model == model] for clips in prompts])

        return [
            ModelRow(
                model,
                order.index(model) + 1 if model in order else None,
                {key: means[key].get(model) for key in means},
                {kind: share(model, {title for title in found if kind in found[title]}) for kind in kinds},
                share(model, self.scores.failures),
            )
            for model in [*order, *(model for model in self.names if model not in order)]
        ]

    @cached_property
    def _ranked_values(self) -> dict[str, dict[str, list[float]]]:
        return self.scores.values(self.rank_by) if self.rank_by in self.scores.keys else {}

    def lead(self, model: str | None = None, other: str | None = None) -> Estimate | None:
        """By how much a model is better than another, prompt by prompt; by default the first two. None if either has no score."""
        ours, theirs = self._ranked_values.get(model or self.names[0]), self._ranked_values.get(other or self.names[1])
        if not (ours and theirs):
            return None
        if self.rank_by == DRIFT:
            ours, theirs = theirs, ours
        return difference_of([(ours[prompt], theirs[prompt]) for prompt in ours])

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
        return " ".join([*sentences, *self.doubts()])

    def doubts(self) -> list[str]:
        """Say so if the best model owes its place to stillness."""
        ranked = [row for row in self.rows if row.place][:2]
        motions = [motion.mean for row in ranked if (motion := row.scores.get(MOTION))]
        if len(motions) < 2 or motions[0] >= LITTLE_MOTION * motions[1]:
            return []
        name, other = (printable(row.name) for row in ranked)
        return [f"But {name} has only {motions[0] / motions[1]:.0%} of the motion of {other}, and stillness scores well."]

    def _best_two(self, best: ModelRow, second: ModelRow) -> str:
        lead, name, other = self.lead(best.name, second.name), printable(best.name), printable(second.name)
        assert lead is not None
        points = " against ".join(
            ranking.points(score and score.mean) for score in (best.scores[self.rank_by], second.scores[self.rank_by])
        )
        if lead.interval is None:
            return f"{name} and {other} cannot be told apart by one prompt: {points}."
        low, high = lead.interval
        evidence = (
            f"{points} over {lead.num_prompts} prompts (difference {low:.1f} to {high:.1f}, {CONFIDENCE * 100:.0f} % interval)"
        )
        if lead.may_be_zero:
            return f"{name} and {other} cannot be told apart: {evidence}."
        gray = [
            any(ranking.lacks_color(ours, theirs) for ours in _reports(clips, best.name) for theirs in _reports(clips, second.name))
            for clips in self.scores.by_prompt.values()
        ]
        if self.rank_by == STEADINESS and (num_gray := sum(gray)):
            evidence += f"; but in {num_gray} of them, only {other} has color that could flicker"
        return f"{name} {ranking.BETTER[self.rank_by]}{f' than {other}' if len(self.names) > 2 else ''}: {evidence}."

    def notes(self) -> list[str]:
        """Say which videos the means leave out, count as failures, or count only in part."""
        scores = self.scores
        notes = [f"Left out: {printable(text)}." for text in ranking.left_out_videos((), self.unpaired)]
        if failures := [f"{title} ({reason})" for title, reason in scores.failures.items()]:
            notes.append(f"These clips fail, and count with the worst scores: {few(failures)}.")
        if scores.is_cut:
            shortest = next(clip.title for clip in self.clips if clip.seconds == scores.common_seconds)
            notes.append(f"Only the first {scores.common_seconds:.1f} s of each clip count, the length of {printable(shortest)}.")
        for key in filter(INSPECTED_SCORES.__contains__, scores.keys):
            lacking = [clip for clip in self.clips if scores.value(clip, key) is None]
            if lacking:
                count = max(map(len, scores.values(key).values()), default=0)
                names = few([f"{clip.title} ({clip.withheld(key) or 'not in that time'})" for clip in lacking])
                notes.append(f"The {key} is the mean over {count} of {len(scores.by_prompt)} prompts; there is none for {names}.")
        return notes

    def lines(self) -> list[str]:
        """A table of the models, for two also one of the prompts, what was left out, and the conclusion."""
        keys = [key for key in self.scores.keys if key in INSPECTED_SCORES]
        by_prompt = []
        if len(self.names) == 2:
            heading = ("prompt", *(f"{printable(name)} {key}" for key in keys for name in self.names))
            rows = [
                (printable(prompt), *(self._points(clips, name, key) for key in keys for name in self.names))
                for prompt, clips in self.scores.by_prompt.items()
            ]
            by_prompt = [*aligned([heading, *rows]), ""]
        by_model = [
            (
                printable(row.name),
                *(with_interval(row.scores[key]) for key in keys),
                ", ".join(f"{kind} {each.mean:.0%}" for kind, each in {"failed": row.failed, **row.findings}.items() if each.mean)
                or "none",
            )
            for row in self.rows
        ]
        return [*by_prompt, *aligned([("model", *keys, "clips with findings"), *by_model]), *self.notes(), self.conclusion()]

    def _points(self, clips: Sequence[Clip], model: str, key: str) -> str:
        values = [value for clip in clips if clip.model == model and (value := self.scores.value(clip, key)) is not None]
        return ranking.points(fmean(values) if values else None)

    def to_dict(self) -> dict[str, Any]:
        """As JSON values."""
        means = {name: ranking.protocol_means(self.reports_of(name).values()) for name in self.names}
        table = [
            {
                "model": row.name,
                "place": row.place,
                "scores": _as_json(row.scores),
                "findings": _as_json(row.findings),
                "failed": row.failed._asdict(),
            }
            for row in self.rows
        ]
        return {
            "conclusion": self.conclusion(),
            "models": list(self.names),
            "rank_by": self.rank_by,
            **_as_json({"lead": self.lead()}),
            "table": table,
            "within_chance": [list(pair) for pair in self.within_chance()],
            "seconds": self.scores.common_seconds if self.scores.is_cut else None,
            "failures": self.scores.failures,
            "notes": self.notes(),
            **({"means": means} if any(means.values()) else {}),
            "unpaired": list(self.unpaired),
            "unreadable": list(self.unreadable),
            "videos": {name: report.to_dict() for name, report in self.reports.items()},
        }

    def enforce(self, *, strict: bool = False) -> None:
        """`Report.enforce` for every video. A gate does not pass videos that were not measured."""
        ranking.enforce_all(self.reports, self.unreadable, strict=strict)
        if self.is_gated and (missing := [clip.title for clip in self.clips if clip.is_missing]):
            raise PartialFailure(f"the quality gate could not be checked for {few(missing)}, which the other models have")
        if self.is_gated and self.unpaired:
            hint = "to check every video, evaluate each folder by itself"
            raise PartialFailure(f"the quality gate could not be checked for {few(self.unpaired)}, without a partner", hint=hint)

    def lines_of_means(self) -> list[str]:
        """A line with the `protocol_means` of each model, if there are any."""
        return [line for name in self.names for line in ranking.lines_of_means(name, self.reports_of(name))]


def with_interval(score: Estimate | None) -> str:
    """Format a mean with its interval, such as "96.2 [94.1, 97.6]"."""
    if score is None:
        return "-"
    return f"{score.mean:z.1f}" + ("" if score.interval is None else " [{:z.1f}, {:z.1f}]".format(*score.interval))


def _as_json(estimates: Mapping[str, Estimate | None]) -> dict[str, Any]:
    return {key: None if each is None else each._asdict() for key, each in estimates.items()}


def _reports(clips: Sequence[Clip], model: str) -> list[Report]:
    return [clip.report for clip in clips if clip.model == model and clip.report]


def compare_models(
    first: str | Path, second: str | Path, *others: str | Path, rank_by: str = STEADINESS, **options: Any
) -> ModelComparison:
    """Measure the videos of the prompts that all models were given; `options` are those of `evaluate`.

    The folders may instead all hold stored scores, with a JSON file for each clip; those take no options.

    Args:
        rank_by: "steadiness"; or "consistency" or "drift", which download DINOv2 once.

    Raises:
        InputError: no prompt is in all folders, or unreadable videos leave fewer than two.
        ConfigError: stored scores come with options, or with folders of videos.
    """
    places = (first, second, *others)
    names = tuple(ranking.short_names([Path(place) for place in places]))
    stored = _stored_scores(places, options)
    with with_subfolders(is_gated := ranking.has_gate(options)):
        listed = [list(each) for each in stored] or [without_copies(list_sources(place)) for place in places]
    folders = _clips_by_name(places, listed)
    shared = group_by_prompt(folders)
    if not shared:
        where = "both" if len(places) == 2 else "all of them"
        hint = f"give the videos of a clip the same name in {where}; to rank all videos instead, name each one"
        raise InputError(f"{' and '.join(map(printable, places))}: no video has the same name in {where}", hint=hint)
    paired: list[tuple[Clip, Path | None]] = []
    for prompt, group in shared.items():
        title = prompt if max(map(len, group)) > 1 else next(chain(*group))  # without seeds, it goes by the name of a file
        for model, folder, own in zip(names, folders, group, strict=True):
            paired += [
                (Clip(model, title, name, None, is_missing=not own), folder[name] if own else None) for name in own or [prompt]
            ]
    videos = dict.fromkeys(video for _, video in paired if video)
    known = {file: report for each in stored for file, report in each.items()}
    reports, unreadable = (known, []) if stored else ranking.measure_all(list(videos), ranking.options_for(rank_by, options))
    clips = [clip._replace(report=reports.get(video) if video else None) for clip, video in paired]
    unpaired = [f"{name}/{clip}" for name, each in zip(names, folders, strict=True) for clip in each if each[clip] not in videos]
    return ModelComparison(names, clips, unpaired, unreadable, rank_by, is_gated, is_stored=bool(stored))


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
