"""The options of an evaluation, as one value."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Literal

from vidgen.errors import ConfigError
from vidgen.evaluation.catalog import named_metrics
from vidgen.evaluation.inputs import FramesLike
from vidgen.evaluation.metrics.score import METRICS
from vidgen.evaluation.metrics.segmentation import InputRange, Segmenter
from vidgen.evaluation.networks import WeightsFile
from vidgen.evaluation.protocols import Protocol, ProtocolName, find_protocol
from vidgen.evaluation.rates import MIN_COMMON_RATE
from vidgen.evaluation.report import DINO_SCORES, FORMULA_SETS, INSPECTED_SCORES, LATEST_FORMULA, Gate
from vidgen.media.arrays import ArrayFormat, ValueRange

DEFAULT_CACHE = Path("~/.cache/vidgen/flow")
MIN_HEIGHT = 16
MAX_FRAME_RATE = 1000


@dataclass(frozen=True, kw_only=True)
class Options:
    """The options of `vidgen.evaluate`, by the same names; see there.

    Raises:
        ConfigError: a number is out of its range.
    """

    source: FramesLike | None = None
    target: FramesLike | None = None
    reference_set: str | Path | None = None
    label_maps: FramesLike | None = None
    styles: str | Path | None = None
    compare: Mapping[str, FramesLike] | None = None
    metrics: str | Sequence[str] = "default"
    strides: Sequence[int] = (1, 3, 9)
    eval_height: int | None = 288
    fps: Fraction | float | None = None
    flow: str = "dis"
    flow_weights: Path | None = None
    flow_from: str = "auto"
    fast: bool = False
    segmenter: str | Segmenter | None = None
    segmenter_range: InputRange = "unit"
    segmenter_classes: Sequence[int] | None = None
    labels: str | None = None
    weights: Mapping[str, WeightsFile] | None = None
    allow_trim: bool = False
    allow_truncated: bool = False
    cache: Path | None = DEFAULT_CACHE
    fail_if: Sequence[str] = ()
    findings: bool | None = None
    identity: bool = False
    fail_on_findings: bool = False
    fail_on_melting: bool = False
    consistency: bool | None = None
    compare_fps: Fraction | float | None = None
    instances: FramesLike | None = None
    annotations: str | Path | None = None
    layout: str | None = None
    value_range: ValueRange | None = None
    assumed_fps: Fraction | float | None = None
    kind: Literal["pictures", "labels", "depth", "matte"] | None = None
    protocol: ProtocolName | None = None
    formula: int = LATEST_FORMULA

    def __post_init__(self) -> None:
        if self.instances is not None and self.annotations is not None:
            raise ConfigError("`instances`: cannot be combined with `annotations`, which have their own instance maps")
        if self.eval_height is not None and self.eval_height < MIN_HEIGHT:
            raise ConfigError(f"`eval_height` {self.eval_height}: expected at least {MIN_HEIGHT}")
        for name, rate in (("fps", self.fps), ("assumed_fps", self.assumed_fps)):
            if rate is not None and not 0 < rate <= MAX_FRAME_RATE:
                raise ConfigError(f"`{name}` {float(rate):g}: expected more than 0 and at most {MAX_FRAME_RATE} frames per second")
        if self.compare_fps is not None and not MIN_COMMON_RATE <= self.compare_fps <= MAX_FRAME_RATE:
            raise ConfigError(f"`compare_fps`: expected {MIN_COMMON_RATE:g} to {MAX_FRAME_RATE} frames per second")
        if self.formula not in FORMULA_SETS:
            raise ConfigError(f"`formula` {self.formula!r}: expected {' or '.join(map(str, FORMULA_SETS))}")
        if self.consistency is False and self._gates(*DINO_SCORES):
            raise ConfigError("`fail_if`: has a condition on the consistency or the drift, which are turned off")
        if self.consistency is False and self.fail_on_melting:
            raise ConfigError("`fail_on_melting`: needs DINOv2, which is turned off with the consistency")

    @property
    def paper(self) -> Protocol | None:
        """The protocol that was chosen."""
        return None if self.protocol is None else find_protocol(self.protocol)

    def following_protocol(self) -> Options:
        """Return these options with what their protocol prescribes. An optional metric is only included with its file.

        Raises:
            ConfigError: its reference is missing, or another option contradicts it.
        """
        paper = self.paper
        if paper is None:
            return self
        if paper.reference is not None and getattr(self, paper.reference) is None:
            raise ConfigError(f"`protocol` {paper.name}: needs `{paper.reference}`")
        contradicts = {
            "metrics": self.metrics != "default"
            and (self.metrics == "all" or not named_metrics(self.metrics) <= set(paper.metrics)),
            "eval_height": self.eval_height not in (Options.eval_height, None),
            "strides": tuple(self.strides) not in (Options.strides, (1,)),
            "fast": self.fast,
            "flow": paper.flow is not None and self.flow not in (Options.flow, paper.flow),
            "flow_from": self.flow_from not in (Options.flow_from, paper.reference),
        }
        if names := [f"`{name}`" for name, holds in contradicts.items() if holds]:
            raise ConfigError(f"`protocol` {paper.name}: has its own settings; leave out {', '.join(names)}")
        possible = [name for name in paper.metrics if name not in paper.optional or METRICS[name].weights in (self.weights or {})]
        return replace(
            self,
            metrics=possible if self.metrics == "default" else self.metrics,
            eval_height=None,
            strides=(1,),
            flow=paper.flow or self.flow,
            flow_from=paper.reference if paper.reference and paper.reference in self.references else self.flow_from,
        )

    def _gates(self, *keys: str) -> bool:
        return any(Gate.parse(text).key in keys for text in self.fail_if)

    @property
    def asks_for_consistency(self) -> bool:
        """Whether the consistency is wanted even if DINOv2 must be downloaded."""
        return (self.gates_findings or self._gates(*DINO_SCORES)) if self.consistency is None else self.consistency

    @property
    def gates_findings(self) -> bool:
        """Whether some or all findings fail the evaluation."""
        return self.fail_on_findings or self.fail_on_melting

    @property
    def frame_rate(self) -> Fraction | None:
        """Frames per second for all inputs."""
        return None if self.fps is None else Fraction(self.fps).limit_denominator(1001)

    @property
    def assumed_rate(self) -> Fraction | None:
        """Frames per second of the inputs that state none."""
        return None if self.assumed_fps is None else Fraction(self.assumed_fps).limit_denominator(1001)

    @property
    def arrays(self) -> ArrayFormat:
        """How frames in memory are read."""
        return ArrayFormat(self.layout, self.value_range)

    @property
    def inspects(self) -> bool:
        """Whether to look for findings."""
        is_wanted = self.metrics in ("default", "all") if self.findings is None else self.findings
        is_needed = self.identity or self.has_instances or self.fail_on_findings or self.asks_for_consistency
        return is_wanted or is_needed or self._gates(*INSPECTED_SCORES)

    @property
    def has_instances(self) -> bool:
        """Whether there are maps that tell objects apart."""
        return self.instances is not None or self.annotations is not None

    @property
    def references(self) -> dict[str, FramesLike]:
        """The inputs that are compared frame by frame, by role."""
        return {name: where for name, where in (("source", self.source), ("target", self.target)) if where is not None}
