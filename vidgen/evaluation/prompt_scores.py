"""The value with which each clip enters a comparison of models: at one length for all, and the worst one if the clip fails."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from statistics import median
from typing import NamedTuple

import numpy as np

from vidgen.evaluation import ranking
from vidgen.evaluation.kinds import DRIFT
from vidgen.evaluation.metrics.drift import COLLAPSED, DECAYED, MIN_VIDEO_SECONDS
from vidgen.evaluation.report import (
    ABLAZE,
    CONSISTENCY,
    DECAY_ONSET,
    FIXED_SECONDS,
    MOTION,
    MOTION_LOSS,
    NOTHING_MOVES,
    STEADINESS,
    TOO_SHORT_FOR_DRIFT,
    Finding,
    Report,
)

WORST = {STEADINESS: 0.0, CONSISTENCY: 0.0, DRIFT: COLLAPSED, DECAY_ONSET: 0.0, MOTION: 0.0, MOTION_LOSS: 100.0}
"""What a clip that fails counts as."""
MIN_LENGTH_SHARE = 0.5
"""Of the usual length of both its model and its prompt, below which a clip has broken off."""
SAME_LENGTH_RATIO = 1.02
MIN_CUT_SECONDS = 2.0
"""A timeline is too coarse for a shorter length."""
_NOT_MEASURED = "not measured"


class Clip(NamedTuple):
    """A video of a model for a prompt; it has no report if it is missing or cannot be read."""

    model: str
    prompt: str
    name: str
    report: Report | None
    is_missing: bool = False

    @property
    def title(self) -> str:
        """Its name, with that of its model."""
        return f"{self.model}/{self.name}"

    @property
    def seconds(self) -> float | None:
        """Its length."""
        if self.report is None or (inspection := self.report.inspection) is None:
            return None
        return inspection.duration or self.report.provenance.num_frames / inspection.frame_rate

    def withheld(self, key: str) -> str | None:
        """Say why it lacks a score; None if it has one."""
        score = None if self.report is None else self.report.all_scores().get(key)
        return _NOT_MEASURED if score is None else score.reason if score.value is None else None


@dataclass(frozen=True)
class PromptScores:
    """The clips of several models, which all have the same prompts."""

    clips: Sequence[Clip]

    @cached_property
    def failures(self) -> dict[str, str]:
        """By title, why a clip fails. If none of a prompt's clips can be judged, the prompt is to blame, and not the models."""
        return {clip.title: reason for clip in self.clips if (reason := self._failure(clip))}

    @cached_property
    def lengths(self) -> tuple[float, float]:
        """The seconds of the shortest and of the longest clip that does not fail."""
        lengths = [clip.seconds for clip in self._sound or self.clips if clip.seconds]
        return min(lengths, default=0.0), max(lengths, default=0.0)

    @cached_property
    def common_seconds(self) -> float:
        """The length at which all are scored; infinite for whole clips, as in stored scores that have no timeline."""
        shortest, longest = self.lengths
        can_be_cut = self._sound and self._have_timelines and shortest >= MIN_CUT_SECONDS
        return shortest if can_be_cut and longest > SAME_LENGTH_RATIO * shortest else math.inf

    @property
    def is_cut(self) -> bool:
        """Whether some clips are scored only in part."""
        return self.common_seconds < math.inf

    @cached_property
    def keys(self) -> list[str]:
        """The scores that were measured. The drift is also given at the fixed times that lie well before the end."""
        reports = [clip.report for clip in self.clips if clip.report]
        keys = ranking.measured_scores(reports)
        if self.common_seconds < MIN_VIDEO_SECONDS:
            return [key for key in keys if key != DRIFT]
        if DRIFT in keys and self._have_timelines:
            earlier = [f"{DRIFT}@{seconds}" for seconds in FIXED_SECONDS if SAME_LENGTH_RATIO * seconds < self.lengths[0]]
            place = keys.index(DRIFT)
            keys[place : place + 1] = [*earlier, DRIFT, DECAY_ONSET]
        return keys + [MOTION_LOSS] * any(report.motion_loss is not None for report in reports)

    def value(self, clip: Clip, key: str) -> float | None:
        """Give the value that a clip counts with; None if it does not count. `drift@SECONDS` is a point of the drift's curve."""
        name, _, seconds = key.partition("@")
        report = clip.report
        if report is None or clip.title in self.failures:
            return WORST[name]
        if seconds and report.timeline:
            return report.timeline.lasting_drift(float(seconds), self.common_seconds)
        if seconds:
            points = {time: value for curve in report.drift_curves for time, value in zip(curve.times, curve.values, strict=True)}
            return float(np.interp(float(seconds), [*points], [*points.values()])) if points else None
        if name == DECAY_ONSET:  # a clip that does not decay counts with the whole length
            onsets = [each.start for each in self.findings(clip) if each.kind == DRIFT]
            return None if report.drift is None else min([*onsets, self.lengths[0]])
        return report.timeline.at(name, self.common_seconds) if report.timeline and self.is_cut else report.get(name)

    def findings(self, clip: Clip) -> list[Finding]:
        """List the moderate and severe findings within the common length."""
        findings = [each for each in (clip.report.findings if clip.report else ()) if each.level]
        has_decayed = not self.is_cut or (self.value(clip, DRIFT) or 0) >= DECAYED
        return [each for each in findings if each.start < self.common_seconds and (each.kind != DRIFT or has_decayed)]

    def values(self, key: str) -> dict[str, dict[str, list[float]]]:
        """Give a score by model and prompt, for the prompts that have it in all models. A model that mostly lacks it has none."""
        found: dict[str, dict[str, list[float]]] = {clip.model: {} for clip in self.clips}
        for clip in self.clips:
            if (value := self.value(clip, key)) is not None:
                found[clip.model].setdefault(clip.prompt, []).append(value)
        most = max(map(len, found.values()))
        found = {model: values for model, values in found.items() if 2 * len(values) >= most}
        shared = [prompt for prompt in self.by_prompt if all(prompt in values for values in found.values())]
        return {model: {prompt: values[prompt] for prompt in shared} for model, values in found.items() if shared}

    @cached_property
    def by_prompt(self) -> dict[str, list[Clip]]:
        """The clips of each prompt."""
        prompts: dict[str, list[Clip]] = {}
        for clip in self.clips:
            prompts.setdefault(clip.prompt, []).append(clip)
        return prompts

    @cached_property
    def _sound(self) -> list[Clip]:
        return [clip for clip in self.clips if clip.title not in self.failures]

    @property
    def _have_timelines(self) -> bool:
        return all(clip.report and clip.report.timeline for clip in self._sound)

    @cached_property
    def _usual_seconds(self) -> dict[str, float]:
        models = dict.fromkeys(clip.model for clip in self.clips)
        return {
            model: median([each.seconds for each in self.clips if each.model == model and each.seconds] or [0]) for model in models
        }

    def _failure(self, clip: Clip) -> str | None:
        if clip.report is None:
            return "it is missing" if clip.is_missing else "it cannot be read"
        rivals = [each for each in self.by_prompt[clip.prompt] if each.report]
        usual = min(self._usual_seconds[clip.model], max(each.seconds or 0 for each in rivals))
        if (clip.seconds or 0) < MIN_LENGTH_SHARE * usual:
            return f"it ends after {clip.seconds or 0:.1f} s"
        if clip.report.inspection and clip.report.inspection.lost_color:
            return None
        for key in ranking.BETTER:
            reason = clip.withheld(key)
            is_to_blame = reason == NOTHING_MOVES or any(each.withheld(key) is None for each in rivals)
            if reason not in (None, _NOT_MEASURED, ABLAZE, TOO_SHORT_FOR_DRIFT) and is_to_blame:
                return reason
        return None
