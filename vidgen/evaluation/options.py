"""The options of an evaluation, as one value."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Literal

from vidgen.errors import ConfigError
from vidgen.evaluation.catalog import named_metrics
from vidgen.evaluation.inputs import FramesLike
from vidgen.evaluation.metrics.score import METRICS, base_of
from vidgen.evaluation.metrics.segmentation import InputRange, Segmenter
from vidgen.evaluation.networks import WeightsFile
from vidgen.evaluation.protocols import Protocol, ProtocolName, find_protocol
from vidgen.evaluation.rates import MIN_COMMON_RATE
from vidgen.evaluation.report import DINO_SCORES, FORMULA_SETS, INSPECTED_SCORES, LATEST_FORMULA, MOTION_LOSS, Gate
from vidgen.media.arrays import ArrayFormat, ValueRange

MIN_HEIGHT = 16
MAX_FRAME_RATE = 1000
SHORT_SECONDS = 10.5
"""Ten seconds, and the further frames that many generators add."""


@dataclass(frozen=True, kw_only=True)
class Options:
    """The keyword arguments of `vidgen.evaluate`.

    Attributes:
        source: the video or label maps that it was generated from.
        target: paired real frames, if there are any.
        reference_set: real frames that are not paired: a folder of images, or of videos.
        label_maps: label maps of the result's frames; by default the source.
        styles: style images, to measure how often a result is closest to its own style; the result is then a folder of
            images or videos, or one of these, named or described as by `translate`.
        compare: other videos, by name, to measure in the same way and compare.
        metrics: "default", "all" (including the slow ones), or names, as a list or separated by commas.
        strides: distances in frames at which steadiness is measured; 1 is always included.
        eval_height: reduce frames to this height first (by area averages; never enlarged); None keeps the size. PSNR, SSIM and
            their variants are always those of the full frames.
        fps: bring all inputs to this frame rate first, by taking the frame shown at each time. Inputs without a rate (folders,
            frames in memory) are assumed to have that of the first video among the inputs, or 25.
        flow: engine that estimates motion, one of `flow.engines.ENGINES`.
        flow_weights: its weights file, if it needs one.
        flow_from: whose motion is followed: "source", "target", or "auto" (the target if there is one: label maps have no
            texture).
        fast: coarser flow, and stride 1 only.
        segmenter: network that finds classes, for `pixel_acc` and `miou`: a TorchScript or .onnx file, or MODULE:CALLABLE. Its code
            is run. See `vidgen.evaluation.metrics.segmentation.Segmenter` for its input and output.
        segmenter_range: range of its input: "unit" (0..1), "signed" (-1..1) or "imagenet".
        segmenter_classes: the label class that each of its classes stands for, if they are not the same.
        labels: meaning of label values: "ids" (class numbers, 255 is ignored), a known table, palette:NAME, or a table file.
        weights: files of published networks, by the names of `vidgen.evaluation.catalog.WEIGHTS`.
        allow_trim: stop with the shortest input instead of raising an error for different lengths.
        allow_truncated: use the readable frames of a video that ends in the middle of its data.
        cache: folder for the motion of the reference, or None.
        fail_if: conditions for which `Report.enforce` fails, such as "steadiness<80" or "warp_error@1>0.02".
        findings: whether to measure the steadiness and look for faults; by default, unless `metrics` are chosen by name.
        identity: also check that the subject stays the same. This downloads DINOv2 once.
        fail_on_findings: let `Report.enforce` fail if there is a finding, or if any part of the video cannot be checked. This
            downloads DINOv2 once, unless `consistency` is False, which turns off the checks that need it.
        fail_on_melting: the same, but objects that melt are the only findings that count.
        consistency: whether to measure the consistency and the drift, and to look for objects that melt. True downloads DINOv2
            once, and so does a condition on them in `fail_if`. By default, it is on if DINOv2 is on this machine.
        melting: whether DINOv2 looks for objects that melt or morph; "short" does so only in videos of up to ten seconds, or for
            a gate on findings. That halves the time of a long video, and is the default of `rank_videos` and `compare_models`.
        compare_fps: measure the steadiness and the consistency of a faster video at this frame rate too, and count the worse
            values. By default, it is the lowest rate among `result` and `compare`.
        instances: instance maps or masks of the result's frames, to check that each object keeps its look. Label maps alone do
            that too, but do not tell touching objects apart.
        annotations: instead, the folder of annotations that was written with a street.
        layout: the order of the axes of a tensor or an array, such as "TCHW", if its shape is ambiguous.
        value_range: the values of black and white in frames that are not uint8, such as (-1, 1). Floats in 0..1 need none.
        assumed_fps: the frame rate of folders and of frames in memory, on which the times of findings and some scores depend.
        protocol: measure as a paper does: "full-size" (PSNR and SSIM), "lai" (warping error), "tecogan" (tOF and tLP), "vbench"
            (flickering and consistencies) or "vid2vid" (FID). `report.provenance.protocol` lists what still differs.
        formula: the version of the scores. Choose 2 or 3 to compare with scores that were stored with it: their consistency
            ignores slow decay, and version 2 counts fast motion as unrest.
        kind: what `result` holds; by default pictures, unless a path holds lossless label maps. Maps get the scores of
            `vidgen.evaluation.evaluate_maps`, which has further options.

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
    cache: Path | None = Path("~/.cache/vidgen/flow")
    fail_if: Sequence[str] = ()
    findings: bool | None = None
    identity: bool = False
    fail_on_findings: bool = False
    fail_on_melting: bool = False
    consistency: bool | None = None
    melting: bool | Literal["short"] = True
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
        if self.melting is False and self.fail_on_melting:
            raise ConfigError("`fail_on_melting`: needs `melting`, which is turned off")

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
        return any(base_of(Gate.parse(text).key) in keys for text in self.fail_if)

    @property
    def asks_for_consistency(self) -> bool:
        """Whether the consistency is wanted even if DINOv2 must be downloaded."""
        return (self.gates_findings or self._gates(*DINO_SCORES)) if self.consistency is None else self.consistency

    @property
    def gates_findings(self) -> bool:
        """Whether some or all findings fail the evaluation."""
        return self.fail_on_findings or self.fail_on_melting

    def finds_melting(self, seconds: float | None) -> bool:
        """Tell whether to look for objects that melt in a video of this length, which may be unknown."""
        return self.melting if isinstance(self.melting, bool) else self.gates_findings or (seconds or 0) <= SHORT_SECONDS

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
        return is_wanted or is_needed or self._gates(*INSPECTED_SCORES, MOTION_LOSS)

    @property
    def has_instances(self) -> bool:
        """Whether there are maps that tell objects apart."""
        return self.instances is not None or self.annotations is not None

    @property
    def references(self) -> dict[str, FramesLike]:
        """The inputs that are compared frame by frame, by role."""
        return {name: where for name, where in (("source", self.source), ("target", self.target)) if where is not None}
