"""The report on a video: one type for measurements, files, tables and pages, and the reader of the files.

Within a `schema_version`, keys of the file keep their names and meanings. New ones may be added; readers ignore those that they
do not know.  `scores.schema.json` is the shipped copy of `json_schema()`.
"""

import difflib
import json
import math
import os
import re
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Literal, get_args

import numpy as np
from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    FiniteFloat,
    NonNegativeFloat,
    NonNegativeInt,
    PlainSerializer,
    PositiveInt,
    PrivateAttr,
    SerializerFunctionWrapHandler,
    WithJsonSchema,
    model_serializer,
    model_validator,
)

from vidgen.errors import ConfigError, InputError, PartialFailure, QualityGateError, printable
from vidgen.evaluation.documents import check_version, read_json, validated
from vidgen.evaluation.kinds import DRIFT, KINDS, Severity
from vidgen.evaluation.metrics.score import (
    FIDELITY_SCORES,
    METRICS,
    NO_TEXTURE,
    NO_WARPING_ERROR,
    RENAMED,
    Better,
    Score,
    base_of,
    metric_of,
)
from vidgen.media import paths
from vidgen.media.tables import to_csv
from vidgen.system import durable

SCHEMA_VERSION = 1
SCHEMA_FILE = Path(__file__).with_name("scores.schema.json")
MAX_FILE_BYTES = 1 << 29
ROLES = ("output", "source", "target", "labels", "reference_set")
STEADINESS, CONSISTENCY, MOTION = "steadiness", "consistency", "motion"
INSPECTED_SCORES = (STEADINESS, CONSISTENCY, DRIFT, MOTION)
DINO_SCORES = (CONSISTENCY, DRIFT)
"""Those that need DINOv2."""
MOTION_LOSS, DECAY_ONSET = "motion_loss", "decay_onset"
FIXED_SECONDS = (10, 20, 30, 60, 120, 240)
"""At which the drift is given too, as `drift@10` and so on."""
GATED_SCORES = (*INSPECTED_SCORES, MOTION_LOSS, *(f"{DRIFT}@{seconds}" for seconds in FIXED_SECONDS))
NOTHING_MOVES = "nothing moves"
ABLAZE = "it shows little but flames"
UNFOLLOWED = "too little of it can be followed from frame to frame"
ENDS_UNLIKE_START = "it ends unlike its start"
TOO_SHORT_FOR_DRIFT = "it is shorter than five seconds"
FORMULA_SETS = {
    2: {STEADINESS: 2, CONSISTENCY: 1, DRIFT: 1, MOTION: 1},
    3: {STEADINESS: 3, CONSISTENCY: 2, DRIFT: 1, MOTION: 2},
    4: {STEADINESS: 3, CONSISTENCY: 3, DRIFT: 2, MOTION: 2},
}
"""By the option `formula`, the version of each score. Add a set for any change after which stored values no longer compare."""
LATEST_FORMULA = max(FORMULA_SETS)
FORMULAS = FORMULA_SETS[LATEST_FORMULA]
MAX_UNJUDGED = 0.5
"""Share of the frames; with more, a video is not judged as a whole."""
MAX_HEAT = 9
"""Heat maps are stored as rows of digits."""
_GATE = re.compile(r"\s*([\w@/]+)\s*(<=|>=|<|>)\s*(\S+)\s*")


def _column(values: object) -> np.ndarray:
    if isinstance(values, np.ndarray):
        return values
    if not isinstance(values, list) or not all(value is None or _is_number(value) for value in values):
        raise ValueError("expected a list of finite numbers and nulls")
    return np.array([math.nan if value is None else value for value in values], dtype=np.float64)


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool) and abs(value) <= sys.float_info.max


Column = Annotated[
    np.ndarray,
    BeforeValidator(_column),
    PlainSerializer(lambda values: [float(value) if math.isfinite(value) else None for value in values], return_type=list),
    WithJsonSchema({"type": "array", "items": {"anyOf": [{"type": "number"}, {"type": "null"}]}}),
]
"""One float64 per frame; NaN for no value, which is null in the file."""


class _Part(BaseModel):
    """A part of the report; optional parts without a value are left out of the file."""

    model_config = ConfigDict(extra="ignore", strict=True, allow_inf_nan=False, frozen=True, arbitrary_types_allowed=True)

    @model_serializer(mode="wrap")
    def _without_absent(self, serialize: SerializerFunctionWrapHandler) -> dict[str, Any]:
        fields = type(self).model_fields
        return {
            name: value
            for name, value in serialize(self).items()
            if value is not None or fields[name].is_required() or name in ("ranking", "reference_set", *INSPECTED_SCORES)
        }


class MetricValue(_Part):
    """One score."""

    value: FiniteFloat | None = Field(description="null if it could not be measured; `reason` says why")
    unit: str
    better: Better = Field(description="one: best at 1; context: says how far to trust the others")
    n: NonNegativeInt = Field(description="number of frames, pairs or samples behind it")
    skipped: NonNegativeInt = Field(description="number of others that could not be used")
    reason: str | None = None
    note: str | None = Field(default=None, description="how far to trust the value")
    follows: str | None = Field(default=None, description="of a score of maps: the program whose values it gives")
    deviation: FiniteFloat | None = Field(default=None, description="standard deviation over random subsets of the samples")

    @staticmethod
    def of(key: str, score: Score) -> MetricValue:
        """A score together with the catalog's entry for its key."""
        metric = metric_of(key)
        return MetricValue(
            value=score.value,
            unit=metric.unit,
            better=metric.better,
            n=score.count,
            skipped=score.skipped,
            reason=score.reason,
            note=score.note,
            deviation=score.deviation,
        )

    @property
    def is_reliable(self) -> bool:
        """Whether the value is not marked as unreliable."""
        return not (self.note or "").startswith("unreliable")


class Verdict(_Part):
    """Whether the video may be ranked by its steadiness."""

    rankable: bool
    reasons: list[str] = Field(description="why not")
    remarks: list[str] = Field(default_factory=list, description="what else to know before trusting the numbers")


class Crop(_Part):
    """Where an object is in one frame."""

    frame: NonNegativeInt
    time: NonNegativeFloat
    box: list[NonNegativeInt] = Field(description="left, top, right and bottom, in pixels", min_length=4, max_length=4)


class FollowedObject(_Part):
    """An object that was compared with itself. Times are seconds from the first frame."""

    id: int = Field(description="that of the instance maps or the annotations' track, if those last; or else a running number")
    label: str = Field(description="its class; object, without label maps")
    color: str = Field(description="when it is first seen")
    start: NonNegativeFloat
    end: NonNegativeFloat
    num_frames: PositiveInt = Field(description="in which it is large enough to be judged")
    changes: list[NonNegativeFloat] = Field(description="the times of its findings; empty if it keeps its appearance")


class Finding(_Part):
    """A fault of the video. Times are seconds from its first frame."""

    kind: str = Field(description=", ".join(KINDS))
    severity: Severity
    spoiled: float | None = Field(
        default=None, ge=0, le=1, description="share of the video that it spoils, by time, area and strength; gives the severity"
    )
    start: NonNegativeFloat
    end: NonNegativeFloat
    worst: NonNegativeFloat
    worst_frame: NonNegativeInt
    num_frames: PositiveInt = Field(description="number of frames between start and end that have it")
    box: list[int] = Field(description="left, top, right and bottom in the worst frame, in its pixels", min_length=4, max_length=4)
    area: float = Field(description="share of the worst frame")
    label: str | None = Field(default=None, description="the class of the label maps that has it")
    amount: float = Field(description="where and while it was found")
    overall: float | None = Field(
        default=None, description="of flicker and boiling: the RMS over the whole video, which compares between videos"
    )
    unit: str
    remedy: str | None = Field(default=None, description="the command of vidgen that mends it")
    heat: list[Annotated[str, Field(pattern="^[0-9]{1,999}$")]] = Field(
        description="rows of a coarse map of the worst frame, from 0 (not here) to 9", min_length=1, max_length=999
    )
    clip: str | None = Field(default=None, description="of pooled maps: the name of the clip that has it")
    object_id: int | None = Field(default=None, description="of a changing object: its id in `objects`")
    colors: list[str] | None = Field(default=None, description="its old and its new color", min_length=2, max_length=2)
    changes: list[str] | None = Field(default=None, description="of a drift: what changes, the largest change first", max_length=9)
    crops: list[Crop] | None = Field(default=None, description="views of it before and after the change", max_length=99)

    @property
    def level(self) -> int:
        """The severity as 0, 1 or 2."""
        return get_args(Severity).index(self.severity)

    @property
    def title(self) -> str:
        """A few words, such as "missing motion (road)"."""
        name = KINDS[self.kind].title if self.kind in KINDS else self.kind
        return printable(name if self.label is None else f"{name} ({self.label})")

    def __str__(self) -> str:
        """Such as "flicker: severe, from 0.42 to 1.04 s, worst in frame 17"."""
        return f"{self.title}: {self.severity}, from {self.start:.2f} to {self.end:.2f} s, worst in frame {self.worst_frame}"

    def __repr__(self) -> str:
        """The same, so that a list of findings can be read; `model_dump` has all fields."""
        return f"<Finding {self}>"

    def heat_map(self) -> np.ndarray:
        """`heat` as float32 [h,w] in 0..1."""
        return np.array(list(zip(*self.heat, strict=False)), np.float32).T / MAX_HEAT


class DriftCurve(_Part):
    """How far the look of a shot has moved from its start. Times are seconds from the first frame of the video."""

    start: NonNegativeFloat
    end: NonNegativeFloat
    drift: NonNegativeFloat = Field(description="the score of the shot")
    times: list[NonNegativeFloat] = Field(min_length=1)
    values: list[NonNegativeFloat] = Field(description="one for each time; since version 2 of the drift, they rise to the score")

    @model_validator(mode="after")
    def _check_lengths(self) -> DriftCurve:
        if len(self.times) != len(self.values):
            raise ValueError("there must be one value for each time")
        return self


class Timeline(_Part):
    """The scores that the video would have if it ended at each of some times. Videos of other lengths are compared by them."""

    times: list[NonNegativeFloat] = Field(description="seconds; the last is the end of the video", min_length=1)
    scores: dict[str, list[float | None]] = Field(description="by name: a value for each time")

    @model_validator(mode="after")
    def _check_lengths(self) -> Timeline:
        if any(len(values) != len(self.times) for values in self.scores.values()):
            raise ValueError("there must be one value for each time")
        return self

    def at(self, key: str, seconds: float) -> float | None:
        """Interpolate a score; None before its first value."""
        known = {time: value for time, value in zip(self.times, self.scores.get(key, ()), strict=False) if value is not None}
        return round(float(np.interp(seconds, [*known], [*known.values()])), 1) if known and seconds >= min(known) else None

    def lasting_drift(self, seconds: float, end_seconds: float = math.inf) -> float | None:
        """Give the least drift from a time to the end, which is the value of the drift's curve."""
        first, last = self.at(DRIFT, min(seconds, end_seconds)), self.at(DRIFT, end_seconds)
        if first is None or last is None:
            return None
        between = (drift for time, drift in zip(self.times, self.scores[DRIFT], strict=True) if seconds < time < end_seconds)
        return min(first, last, *(drift for drift in between if drift is not None))


class Inspection(_Part):
    """What the findings rest on."""

    frame_rate: float = Field(ge=1e-6, description="frames per second; the mean, if the rate varies")
    duration: float | None = Field(default=None, gt=0, description="seconds")
    num_inspected: NonNegativeInt = Field(description="frames with texture, in shots that are long enough")
    motion_from: str | None = Field(description="what gave the expected motion: source, target or label maps")
    identity: bool = Field(description="whether the identity of the subject was checked")
    melting: bool = Field(default=False, description="whether objects that melt were looked for, which needs DINOv2")
    cuts: list[int] = Field(description="frames at which the video itself changes scene")
    notes: list[str]
    withheld: str | None = Field(default=None, description="why there is no steadiness")
    steadiness_cause: str | None = Field(default=None, description="why the steadiness is low, if no finding says so")
    consistency_cause: str | None = Field(default=None, description="why the consistency is low")
    unjudged: float = Field(default=0.0, ge=0, le=1, description="share of the frames that overlap too little to show faults")
    unchecked: float = Field(default=0.0, ge=0, le=1, description="share of those frames, and of those in shots that are too short")
    has_color: bool = Field(default=True, description="false for shades of one color, in which color cannot flicker")
    lost_color: bool = Field(default=False, description="whether the steadiness is withheld only because the reference has color")
    outlines_followed: float | None = Field(
        default=None, description="share of the motion of the label maps' outlines that the texture beside them makes too"
    )
    formulas: dict[str, int] = Field(
        default={STEADINESS: 1}, description="by score: the version of its formula; only values of one version compare"
    )
    picture: list[int] | None = Field(
        default=None,
        description="left, top, right and bottom of what was inspected, within bars and borders",
        min_length=4,
        max_length=4,
    )
    compared_rate: float | None = Field(
        default=None,
        gt=0,
        description="a lower frame rate at which steadiness and consistency were measured too; the worse value counts",
    )
    consistency_withheld: str | None = Field(default=None, description="why there is no consistency, although it was measured")
    drift_withheld: str | None = Field(default=None, description="why there is no drift, although it was measured")
    lacks_network: bool = Field(default=False, description="whether the consistency was left out since DINOv2 was not downloaded")


class MapDetails(_Part):
    """What belongs to the scores of label maps, depth or mattes."""

    kind: Literal["labels", "depth", "matte"]
    classes: dict[str, dict[str, float]] = Field(description="for tc and miou: the IoU of each class, by its name")
    clips: dict[str, dict[str, float | None]] = Field(description="of a pooled data set: the scores of each clip, by its name")


class Difference(_Part):
    """Another video's score, this one's minus that, and a 95 % interval of the difference."""

    value: FiniteFloat | None
    difference: FiniteFloat | None
    low: FiniteFloat | None
    high: FiniteFloat | None


class Ranking(_Part):
    """Ranking of the compared videos."""

    order: dict[str, list[str]] = Field(description="by score: names of the videos that have it, best first")
    left_out: dict[str, list[str]] = Field(description="by name: why it is ranked by fidelity only")


class WeightsUsed(_Part):
    """A weights file of a published network."""

    path: str
    sha256: str
    published: bool | None = Field(description="whether it is the published file; null if unknown")


class SegmenterUsed(_Part):
    """The segmentation network."""

    name: str
    sha256: str | None = Field(description="of its file; null for a Python function")
    range: Literal["unit", "signed", "imagenet"]
    classes: list[int] | None


class ProtocolUsed(_Part):
    """The paper whose settings were used."""

    name: str
    description: str
    differences: list[str] = Field(description="what is not as in the paper, a sentence each")


class Provenance(_Part):
    """Everything that the numbers depend on. Paths are absolute, or relative to the folder of the file with the report."""

    output: str
    source: str | None = None
    target: str | None = None
    labels: str | None = Field(default=None, description="label maps")
    reference_set: str | None = None
    flow: str | None = Field(description="the engine, its settings and versions")
    flow_from: Literal["source", "target"] | None
    size: list[PositiveInt] | None = Field(
        description="height and width at which frames were compared, apart from `fidelity_size`", min_length=2, max_length=2
    )
    fidelity_size: list[PositiveInt] | None = Field(
        default=None, description="that of PSNR, SSIM and their variants; if absent, it is `size`", min_length=2, max_length=2
    )
    own_size: list[PositiveInt] | None = Field(
        default=None, description="height and width of the output before it was scaled", min_length=2, max_length=2
    )
    protocol: ProtocolUsed | None = None
    strides: list[PositiveInt]
    num_frames: NonNegativeInt
    frame_rate: FiniteFloat | None = Field(description="frame rate according to the output's file")
    fps: FiniteFloat | None = Field(description="frame rate to which all inputs were converted")
    versions: dict[str, str]
    weights: dict[str, WeightsUsed]
    segmenter: SegmenterUsed | None
    content_sha256: dict[str, str] = Field(description="of the decoded pixels of each input, as far as they were measured")

    def path(self, role: str) -> str | None:
        """The path of the input with this role; None if there was none."""
        return getattr(self, role)

    def with_paths(self, change: Any) -> Provenance:
        """The same with every path replaced by `change(path)`."""
        places = {role: path for role in ROLES if (path := self.path(role)) is not None}
        return self.model_copy(update={role: change(path) for role, path in places.items()})


class Report(_Part):
    """Scores of one video by vidgen evaluate.

    `report["psnr"]` is a value; `report.metrics["psnr"]` also says what it rests on, or why there is none.
    """

    schema_version: Literal[1] = 1
    metrics: dict[str, MetricValue] = Field(
        description="by key: a name of the catalog, with a stride or scale if it has one: psnr, warp_error@3"
    )
    verdict: Verdict
    steadiness: float | None = Field(
        default=None, ge=0, le=100, description="from the video alone, 100 at best; null if withheld, or without an inspection"
    )
    consistency: float | None = Field(
        default=None,
        ge=0,
        le=100,
        description="whether things stay themselves, by DINOv2, 100 at best; null if withheld or not measured",
    )
    drift: float | None = Field(
        default=None, ge=0, description="decay of the worst shot, by DINOv2, 0 at best; null if withheld or not measured"
    )
    drift_curves: list[DriftCurve] = Field(default_factory=list, description="one for each shot that has a drift")
    drift_at: dict[str, NonNegativeFloat] | None = Field(
        default=None, description=f"by seconds: the curve of the drift at those of {FIXED_SECONDS} that the video reaches"
    )
    decay_onset: NonNegativeFloat | None = Field(default=None, description="seconds; the start of the first finding of drift")
    motion: float | None = Field(
        default=None, ge=0, description="speed of the fastest 5 % of the picture, in percent of its shorter side per second"
    )
    motion_loss: float | None = Field(
        default=None, ge=-100, le=100, description="percent by which the last five seconds move less than the first five"
    )
    timeline: Timeline | None = None
    findings: list[Finding] = Field(default_factory=list, description="the most severe first; empty for a clean video")
    objects: list[FollowedObject] | None = Field(default=None, description="absent without label maps or instance maps")
    inspection: Inspection | None = Field(default=None, description="absent if findings were not looked for")
    maps: MapDetails | None = Field(default=None, description="absent for pictures")
    cuts: list[int] = Field(default_factory=list, description="frames at which the reference, or else the video, changes scene")
    faults: list[str] = Field(
        default_factory=list,
        description="conditions of `fail_if` and `fail_on_findings` that hold or could not be checked, in words",
    )
    unchecked: list[str] = Field(default_factory=list, description="those of `faults` that could not be checked")
    comparisons: dict[str, dict[str, Difference]] = Field(default_factory=dict, description="by name of another video, by score")
    ranking: Ranking | None = None
    provenance: Provenance
    per_frame: dict[str, Column] = Field(
        default_factory=dict, description="values behind the scores, without those that span a cut"
    )
    _compared: dict[str, Report] = PrivateAttr(default_factory=dict)

    @model_validator(mode="before")
    @classmethod
    def _read_old_names(cls, document: Any) -> Any:
        """Accept the names that older versions use for some metrics."""
        if not isinstance(document, dict) or not isinstance(document.get("metrics"), dict):
            return document
        return document | {"metrics": {RENAMED.get(key, key): entry for key, entry in document["metrics"].items()}}

    @model_validator(mode="after")
    def _check_columns(self) -> Report:
        lengths = {name: len(values) for name, values in self.per_frame.items()}
        if len(set(lengths.values())) > 1:
            shortest, longest = min(lengths, key=lengths.__getitem__), max(lengths, key=lengths.__getitem__)
            raise ValueError(
                f"per_frame: {longest!r} has {lengths[longest]} values, but {shortest!r} has {lengths[shortest]}; "
                "there must be one per frame"
            )
        return self

    def __getitem__(self, key: str) -> float | None:
        return self.all_scores()[key].value

    def get(self, key: str) -> float | None:
        """The value of a score; None if it was not measured."""
        entry = self.all_scores().get(key)
        return None if entry is None else entry.value

    @property
    def reasons(self) -> list[str]:
        """Why the video should not be ranked; empty if it may be."""
        return self.verdict.reasons

    @property
    def proven_faults(self) -> list[str]:
        """The `faults` that speak against the video, which are all but the `unchecked` ones."""
        return [fault for fault in self.faults if fault not in self.unchecked]

    @property
    def is_judged(self) -> bool:
        """Whether the video shows enough for a lack of findings to mean that it is steady."""
        inspection = self.inspection
        if inspection is None or not inspection.num_inspected or inspection.unjudged > MAX_UNJUDGED:
            return False
        return inspection.withheld is None or inspection.lost_color

    @property
    def fidelity_size(self) -> list[int] | None:
        """The height and width at which PSNR, SSIM and their variants were measured; None without such scores."""
        return (self.provenance.fidelity_size or self.provenance.size) if FIDELITY_SCORES & self.metrics.keys() else None

    @property
    def has_reduced_fidelity(self) -> bool:
        """Whether those scores come from reduced frames, as in stored reports, and so are too high."""
        provenance = self.provenance
        return self.fidelity_size is not None and provenance.fidelity_size is None and provenance.own_size != provenance.size

    @property
    def compared(self) -> dict[str, Report]:
        """The reports on the videos that this one was compared with, by name; they are not saved with it."""
        return self._compared

    def compared_with(self, others: Mapping[str, Report], **changes: Any) -> Report:
        """A copy with `changes`, and with the reports on other videos."""
        result = self.model_copy(update=changes)
        result._compared = dict(others)
        return result

    def to_dict(self) -> dict[str, Any]:
        """The report as JSON values."""
        return self.model_dump(mode="json")

    def to_json(self) -> str:
        """The report as JSON text; `json_schema` describes it."""
        return json.dumps(self.to_dict(), indent=2, allow_nan=False)

    def save(self, path: Path) -> None:
        """Write the report. Paths below its folder become relative, so that the folder can be moved as a whole."""
        durable.write_text(path, self.relative_to(path.parent).to_json() + "\n")

    def relative_to(self, folder: Path) -> Report:
        """A copy with paths below `folder` relative to it."""
        return self.model_copy(update={"provenance": self.provenance.with_paths(lambda path: _relative(path, folder))})

    def all_scores(self) -> dict[str, MetricValue]:
        """The metrics, and the scores that an inspection has measured or withheld."""
        inspection = self.inspection
        if inspection is None:
            return self.metrics
        entry = partial(MetricValue, unit="0..100", better="high", n=inspection.num_inspected, skipped=0)
        scores = {STEADINESS: entry(value=self.steadiness, reason=inspection.withheld)}
        if self.motion is not None:
            scores[MOTION] = entry(value=self.motion, unit="% of the shorter side per second", better="context")
        if self.consistency is not None or inspection.consistency_withheld:
            scores[CONSISTENCY] = entry(value=self.consistency, reason=inspection.consistency_withheld)
        if self.drift is not None or inspection.drift_withheld:
            scores[DRIFT] = entry(value=self.drift, reason=inspection.drift_withheld, unit="points", better="low")
        for seconds, drift in (self.drift_at or {}).items():
            scores[f"{DRIFT}@{seconds}"] = entry(value=drift, unit="points", better="low")
        if self.decay_onset is not None:
            scores[DECAY_ONSET] = entry(value=self.decay_onset, unit="s")
        if self.motion_loss is not None:
            scores[MOTION_LOSS] = entry(value=self.motion_loss, unit="%", better="low")
        return self.metrics | scores

    def grouped_findings(self) -> list[list[Finding]]:
        """The findings by kind and class, in their order."""
        groups: dict[str, list[Finding]] = {}
        for finding in self.findings:
            groups.setdefault(finding.title, []).append(finding)
        return list(groups.values())

    def list_findings(self) -> str:
        """All that is wrong, in one line."""
        return ", ".join(f"{group[0].severity} {group[0].title}" for group in self.grouped_findings())

    def method(self) -> list[str]:
        """Say in a few sentences how the metrics were measured: at which size, with which flow, and by which protocol."""
        provenance, lines = self.provenance, []
        if provenance.size is not None:
            line = "Measured at {1}x{0}".format(*provenance.size)
            is_scaled = provenance.own_size not in (None, provenance.size)
            if provenance.own_size is not None:
                line += ", scaled down from {1}x{0}".format(*provenance.own_size) if is_scaled else ", the full size"
            names = set(map(base_of, self.metrics)) & METRICS.keys()
            if provenance.flow and any("reference" in METRICS[name].needs for name in names):
                line += f", with the flow of the {provenance.flow_from} by {provenance.flow}"
            lines.append(f"{line}.")
            if is_scaled and self.has_reduced_fidelity:
                lines.append("Scaling has raised its PSNR and SSIM; evaluate it again to get those of the full frames.")
            elif is_scaled and (size := self.fidelity_size):
                whose = "the full size" if size == provenance.own_size else "the size of the target"
                lines.append(f"PSNR and SSIM are measured at {size[1]}x{size[0]}, {whose}.")
        if provenance.protocol is not None:
            lines += [f"Protocol {provenance.protocol.name}: {provenance.protocol.description}.", *provenance.protocol.differences]
        return list(map(printable, lines))

    def table(self, *, with_verdict: bool = True) -> str:
        """The report as text: one metric per line, then comparisons, the method and the verdict."""
        rows = [(key, _text(entry.value), entry.better, _remark(entry)) for key, entry in self.metrics.items()]
        lines = aligned([("metric", "value", "better", "unit, or why there is no value"), *rows])
        for name, differences in self.comparisons.items():
            lines += ["", f"compared with {name} (difference, 95 % interval)"]
            lines += aligned(
                [(key, *map(_text, (entry.value, entry.difference, entry.low, entry.high))) for key, entry in differences.items()]
            )
        if self.ranking is not None:
            lines += ["", "ranking, best first", *aligned([(key, ", ".join(names)) for key, names in self.ranking.order.items()])]
            lines += [f"left out: {name}: {'; '.join(reasons)}" for name, reasons in self.ranking.left_out.items()]
        cuts = [f"cuts before frames {', '.join(map(str, self.cuts))}"] if self.cuts else []
        lines += cuts
        if method := self.method():
            lines += ["", *method]
        notes = [f"note: {remark}" for remark in self.verdict.remarks]
        if not with_verdict:
            return "\n".join(lines)
        if self.reasons == [NO_WARPING_ERROR]:  # the verdict is about that score, and says nothing against the video
            return "\n".join([*lines, *notes])
        doubt = f"but it has findings: {self.list_findings()}" if self.findings else "nothing speaks against it"
        verdict = [f"not ranked: {reason}" for reason in self.reasons] or [f"may be ranked: {doubt}"]
        return "\n".join([*lines, "", *verdict, *notes])

    def enforce(self, *, strict: bool = False) -> None:
        """Raise an error if a condition of `fail_if` or `fail_on_findings` holds.

        Args:
            strict: also raise one if a metric has no value.

        Raises:
            QualityGateError: a condition of `fail_if` holds, or its score is withheld.
            PartialFailure: a gate could not be checked on the whole video; or `strict`, and some metric has no value.
        """
        if self.proven_faults:
            raise QualityGateError("; ".join(self.proven_faults))
        if self.unchecked:
            raise PartialFailure("the quality gate could not be checked: " + "; ".join(self.unchecked))
        missing = [f"{key} ({entry.reason})" for key, entry in self.metrics.items() if entry.value is None]
        if strict and missing:
            raise PartialFailure("no value for " + ", ".join(missing))


def _relative(path: str, folder: Path) -> str:
    root = os.path.join(os.path.abspath(folder), "")
    return path.removeprefix(root) if path.startswith(root) and len(path) > len(root) else path


def _remark(entry: MetricValue) -> str:
    if entry.reason:
        return entry.reason
    spread = f", deviation {_text(entry.deviation)}" if entry.deviation is not None else ""
    return entry.unit + spread + (f"; {entry.note}" if entry.note else "")


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Rows as lines of a table."""
    widths = [max(map(len, column), default=0) for column in zip(*rows, strict=True)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]


def counted(count: int, noun: str) -> str:
    """Such as "1 frame" or "2 frames"."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def _text(value: float | None) -> str:
    return "-" if value is None else f"{value:.6g}"


# --- gates ----------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Gate:
    """A condition under which the evaluation fails, such as `warp_error@1>0.02`."""

    key: str
    comparison: str
    limit: float

    @staticmethod
    def parse(text: str) -> Gate:
        """Read a condition.

        Raises:
            ConfigError: it is not KEY, a comparison and a number, or the key is unknown.
        """
        match = _GATE.fullmatch(text)
        try:
            key, comparison, limit = match.groups() if match else ("", "", "")
            gate = Gate(key, comparison, float(limit))
        except ValueError:
            gate = None
        if gate is None or math.isnan(gate.limit):
            raise ConfigError(
                f"`fail_if` {text!r}: expected KEY, one of < <= > >=, and a number", hint="`fail_if` 'warp_error@1>0.02'"
            )
        if base_of(gate.key) not in METRICS and gate.key not in GATED_SCORES:
            nearest = ", ".join(difflib.get_close_matches(gate.key, [*GATED_SCORES, *METRICS], cutoff=0))
            raise ConfigError(f"`fail_if` {text!r}: no metric is called {gate.key!r}", hint=f"the most similar names are {nearest}")
        return gate

    def is_undecided(self, metrics: Mapping[str, MetricValue]) -> bool:
        """Tell whether the metric could not be computed, for a reason that says nothing against the video."""
        entry = metrics.get(self.key) or metrics.get(f"{self.key}@1")
        if entry is None or entry.reason == TOO_SHORT_FOR_DRIFT:
            return True
        is_withheld = self.key in INSPECTED_SCORES or entry.reason == NO_TEXTURE.format("output")
        return entry.value is None and not is_withheld

    def fault(self, metrics: Mapping[str, MetricValue]) -> str | None:
        """Why the evaluation fails, or None. A missing value is a failure, since the condition might hold."""
        key = self.key if self.key in metrics else f"{self.key}@1"
        if key not in metrics:
            return f"{self.key} was not measured"
        value = metrics[key].value
        if value is None:
            return f"{key} has no value: {metrics[key].reason}"
        holds = {"<": value < self.limit, "<=": value <= self.limit, ">": value > self.limit, ">=": value >= self.limit}
        return f"{key} is {value:.6g}, which is {self.comparison} {self.limit:g}" if holds[self.comparison] else None


# --- reading --------------------------------------------------------------------------------------------------------------


def read_reports(path: Path) -> dict[str | None, Report]:
    """The reports in a file: one under the name None, or several by name.

    Relative paths in them start at the folder of the file; if nothing is there, as with files of vidgen 0.1, at the working folder.

    Raises:
        InputError: the file is missing, or was not written by `Report.save` or `vidgen evaluate --json`; the message names the
            first key that is wrong.
    """
    name = paths.display(path)
    document = read_json(path, MAX_FILE_BYTES, "scores (the JSON of an evaluation) or a run folder")
    if not isinstance(document, dict):
        raise InputError(f"{name}: has a {type(document).__name__} instead of scores")
    parts: dict[str | None, Any] = document
    if "schema_version" in document:
        parts = {None: document}
    elif "conclusion" in document and isinstance(document.get("videos"), dict):  # a ranking, or a comparison of models
        parts = document["videos"]
    if not parts or not all(isinstance(part, dict) and "schema_version" in part for part in parts.values()):
        raise InputError(f"{name}: is not a file of scores: it has no schema_version")
    result: dict[str | None, Report] = {}
    for key, part in parts.items():
        report = validate(part, name if key is None else f"{name}: {key}")
        result[key] = report.model_copy(
            update={"provenance": report.provenance.with_paths(lambda text: _absolute(text, path.parent))}
        )
    return result


def _absolute(text: str, folder: Path) -> str:
    if text == "-" or os.path.isabs(text):
        return text
    beside = os.path.join(os.path.abspath(folder), text)
    return os.path.abspath(text) if not _exists(beside) and _exists(text) else beside


def _exists(text: str) -> bool:
    try:
        return os.path.lexists(paths.split_cut(text)[0])
    except ValueError, InputError:
        return False


def validate(document: Mapping[str, Any], where: str) -> Report:
    """The report in JSON values, after checking all of them.

    Raises:
        InputError: they are not a report; the message names the first key that is wrong.
    """
    check_version(document, SCHEMA_VERSION, where)
    return validated(Report, document, f"{where}: not scores of vidgen evaluate", "the whole")


def json_schema() -> dict[str, Any]:
    """The JSON schema of the file."""
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", **Report.model_json_schema()}


# --- tables ---------------------------------------------------------------------------------------------------------------


def frames_csv(columns: Mapping[str, np.ndarray]) -> str:
    """One line per frame; empty cells for missing values."""
    names = sorted(columns)
    lines = [",".join(["frame", *names])]
    for index, values in enumerate(zip(*(columns[name] for name in names), strict=True)):
        lines.append(",".join([str(index), *("" if math.isnan(value) else repr(float(value)) for value in values)]))
    return "\n".join(lines) + "\n"


def scores_csv(reports: Mapping[str, Report]) -> str:
    """One line per video; empty cells for missing scores."""
    keys = list(dict.fromkeys(key for report in reports.values() for key in report.all_scores()))
    return to_csv([["video", *keys], *([name, *map(report.get, keys)] for name, report in reports.items())])
