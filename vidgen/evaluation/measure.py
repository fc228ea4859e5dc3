"""Measure a video: is it steady, does it move like its source, and how close is it to paired real frames or a set of real ones?

This takes one pass over the frames, with constant memory. The motion of the reference is estimated once and cached by the
content of its frames.
"""

import logging
import re
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, fields, replace
from functools import partial
from inspect import signature
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch

import vidgen
from flow.engines import create_engine
from vidgen.errors import ConfigError
from vidgen.evaluation.ahead import Ahead, look_ahead, workers
from vidgen.evaluation.catalog import DOWNLOADING_METRICS, WEIGHTS, missing_inputs, named_metrics
from vidgen.evaluation.colorization import ColorizationMeter
from vidgen.evaluation.compare import compare_reports, rank
from vidgen.evaluation.findings import Finder
from vidgen.evaluation.inputs import FramesLike, Inputs, is_set, name_of, open_set, pixels_of, place_of, resampled
from vidgen.evaluation.kinds import MELTING
from vidgen.evaluation.look import LOOK_METRICS, LookMeter
from vidgen.evaluation.map_scores.measuring import evaluate_maps
from vidgen.evaluation.map_scores.options import MapOptions, asks_for_pictures
from vidgen.evaluation.metrics import temporal
from vidgen.evaluation.metrics.features import MIN_SIDE, FeatureMeter, feature_scores
from vidgen.evaluation.metrics.fidelity import AlignmentMeter, FidelityMeter, fidelity_scores
from vidgen.evaluation.metrics.learned import MetricNetworks, NetworkMeter, network_scores
from vidgen.evaluation.metrics.motion import Engine, MotionCache
from vidgen.evaluation.metrics.programs import load_program
from vidgen.evaluation.metrics.quality import MAX_DECIBELS
from vidgen.evaluation.metrics.score import METRICS, Need, Score, base_of
from vidgen.evaluation.metrics.segmentation import SegmentationMeter, Segmenter, accuracy
from vidgen.evaluation.networks import WeightsFile, at_hand, load_networks, missing_weights
from vidgen.evaluation.options import Options
from vidgen.evaluation.protocols import Protocol
from vidgen.evaluation.rates import common_rate
from vidgen.evaluation.report import (
    Gate,
    MetricValue,
    ProtocolUsed,
    Provenance,
    Report,
    SegmenterUsed,
    Verdict,
    WeightsUsed,
)
from vidgen.evaluation.sets import SetSample, VideoAgainstSet
from vidgen.evaluation.styles import measure_styles
from vidgen.media import labels as label_tables
from vidgen.media.arrays import holds_ids, is_in_memory
from vidgen.media.frames import open_source
from vidgen.media.labels import LabelTable
from vidgen.media.maps import are_label_maps
from vidgen.models.networks.feature_distance import unit_features
from vidgen.models.networks.feature_maps import LITE0
from vidgen.models.weights import hub
from vidgen.models.weights.lite0 import MissingLite0Error
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

SLOW_METRICS = {"tof_farneback", "cdc", "mabd"}
NAMED_ONLY_METRICS = {"video_fid", *LOOK_METRICS}
"""They need a download, or not every file of their network gives them, so even "all" leaves them out."""
VERDICT_NETWORKS = {LITE0}
SMALL_WEIGHTS = {"lpips-heads", "dists-weights"}
IGNORED_ID = 255
FRAMES_AHEAD = 4
"""Number of frames that are read ahead, so that other threads can do the slow work in the meantime."""


def evaluate(result: FramesLike, **keywords: Any) -> Report:
    """Measure the quality of a video.

    Each video is a path, a tensor, an array, or a list or an iterator of frames. Floats are rounded to 8 bits, as in a file.

    Args:
        result: the video under test; for metrics of a reference set alone, also a folder of videos.
        keywords: those of `vidgen.evaluation.options.Options`, such as `source`, `target` and `fail_if`.

    Raises:
        InputError: inputs cannot be read, or differ in length, shape or frame rate.
        ConfigError: an option is wrong.
        CheckpointError: a weights file is missing, damaged, or for another network.
        flow.errors.FlowError: the engine cannot be used.
    """
    options = Options(**keywords).following_protocol()
    kind, compare = options.kind, options.compare
    may_be_maps = kind is None and not asks_for_pictures(options.metrics, options.protocol)
    if may_be_maps and isinstance(result, str | Path) and are_label_maps(result):
        log.info("%s: read as label maps; if they are pictures, add `kind` pictures", name_of(result))
        kind = "labels"
    if kind not in (None, "pictures"):
        shared = {name: getattr(options, name) for name in (field.name for field in fields(MapOptions)) if hasattr(options, name)}
        return evaluate_maps(result, compare=compare, **shared | {"kind": kind})
    gates = [Gate.parse(text) for text in options.fail_if]
    if compare and options.fps is None and options.compare_fps is None:
        files = [each for each in (result, *compare.values()) if isinstance(each, str | Path) and str(each) != "-"]
        videos = (open_source(file, allow_truncated=options.allow_truncated) for file in files if not is_set(file))
        options = replace(options, compare_fps=common_rate(videos))
    evaluator = _Evaluator.create(options, holds_several=options.reference_set is not None and is_set(result))
    reference = evaluator.sample_reference_set()
    report = evaluator.measure(result, reference)
    others = {name: evaluator.measure(other, reference) for name, other in (compare or {}).items()}
    scores = report.all_scores()
    missed = {gate: reason for gate in gates if (reason := gate.fault(scores))}
    gaps = _gaps_in_findings(report, options)
    # Without a reference, videos of other lengths are only ranked; their frames cannot be paired.
    paired = {name: other for name, other in others.items() if options.references or _num_frames(other) == _num_frames(report)}
    return report.compared_with(
        others,
        faults=[*missed.values(), *_faults_of_findings(report, options), *gaps],
        unchecked=[*(reason for gate, reason in missed.items() if gate.is_undecided(scores)), *gaps],
        comparisons={name: compare_reports(report, other, evaluator.summarize) for name, other in paired.items()},
        ranking=rank({name_of(result): report, **others}) if others else None,
    )


# `help` and the completion of notebooks list each option.
evaluate.__signature__ = signature(evaluate).replace(  # type: ignore[attr-defined]
    parameters=[signature(evaluate).parameters["result"], *signature(Options).parameters.values()]
)


def _faults_of_findings(report: Report, options: Options) -> list[str]:
    """Return why `fail_on_findings` or `fail_on_melting` fails a video."""
    if not options.gates_findings:
        return []
    if failing := [each for each in report.findings if options.fail_on_findings or each.kind == MELTING]:
        return [f"found {report.model_copy(update={'findings': failing}).list_findings()}"]
    return [] if report.is_judged else ["its steadiness could not be judged"]


def _gaps_in_findings(report: Report, options: Options) -> list[str]:
    """Return why those gates cannot pass a video, although they have found nothing."""
    if not (options.gates_findings and report.is_judged and report.inspection and report.inspection.unchecked):
        return []
    share = max(report.inspection.unchecked, 0.01)
    return [f"faults could not be looked for in {share:.0%} of it, where frames overlap too little or shots are too short"]


def _fetch_network_of_gate() -> None:
    try:
        hub.fetch(hub.DINOV2)
    except hub.OfflineError as error:
        raise hub.OfflineError(f"`fail_on_findings`: needs DINOv2 to check objects, but {error}", hint=error.hint) from error


def _num_frames(report: Report) -> int:
    return len(report.per_frame.get("sharpness", ()))


# --- choosing -------------------------------------------------------------------------------------------------------------


def _available(options: Options) -> frozenset[Need]:
    """The kinds of input that were given."""
    needs: set[Need] = set()
    if options.source is not None:
        needs |= {"source", "reference"}
    if options.target is not None:
        needs |= {"target", "reference", "real"}
    if options.reference_set is not None:
        needs |= {"reference_set", "real"}
    if options.segmenter is not None:
        needs |= {"segmenter", "labels"}
    if options.styles is not None:
        needs |= {"styles"}
    return frozenset(needs)


def _choose_metrics(
    metrics: str | Sequence[str], available: frozenset[Need], files: Mapping[str, WeightsFile], *, only_set: bool
) -> frozenset[str]:
    """The metrics to measure.

    Args:
        only_set: several videos are measured, which only have distances to the reference set.

    Raises:
        ConfigError: one of them is unknown, or something that it needs is missing.
    """
    networks = at_hand(files)
    possible = {name for name, metric in METRICS.items() if metric.needs <= available and metric.weights in {"", *networks}}
    for name in files.keys() - {METRICS[name].weights for name in possible} - SMALL_WEIGHTS:
        missing = next(metric.needs for metric in METRICS.values() if metric.weights == name) - available
        log.warning("weights %s: not used, since there is no %s", name, " and no ".join(sorted(missing)).replace("_", " "))
    of_sets = {name for name, metric in METRICS.items() if metric.needs & {"reference_set", "real"}}
    if metrics in ("default", "all"):
        chosen = (possible if metrics == "all" else possible - SLOW_METRICS) - NAMED_ONLY_METRICS
        return frozenset(chosen & of_sets if only_set else chosen)
    chosen = named_metrics(metrics)
    for name in sorted(chosen - possible):
        if METRICS[name].needs <= available:
            if name in DOWNLOADING_METRICS:
                continue
            raise missing_weights(name, METRICS[name].weights)
        lacking = " and ".join(re.sub(r"\w{3,}", r"`\g<0>`", words) for words in missing_inputs(name, available))
        raise ConfigError(f"`metrics` {name}: needs {lacking}")
    if only_set and chosen - of_sets:
        raise ConfigError(f"`metrics` {min(chosen - of_sets)}: measures one video, but the output has several")
    return frozenset(chosen)


def _network_names(chosen: frozenset[str], available: frozenset[Need], files: Mapping[str, WeightsFile]) -> set[str]:
    """The networks to load: those of the metrics, and those that the verdict uses if there are motion and a target."""
    names = {METRICS[name].weights for name in chosen} - {""}
    has_verdict = "target" in available and any("reference" in METRICS[name].needs for name in chosen)
    return names | (VERDICT_NETWORKS & at_hand(files) if has_verdict else set())


def _without_feature_metrics(chosen: frozenset[str], error: MissingLite0Error, *, are_named: bool) -> frozenset[str]:
    """Leave out the metrics that need EfficientNet-Lite0, and say so.

    Raises:
        MissingLite0Error: they were asked for by name, or there are no others.
    """
    needy = {name for name in chosen if METRICS[name].weights == LITE0}
    if needy == chosen or (needy and are_named):
        raise error
    if needy:
        log.warning("left out %s: %s; to get it, %s", ", ".join(sorted(needy)), error, error.hint)
    return chosen - needy


def _choose_reference(flow_from: str, available: frozenset[Need]) -> str | None:
    if flow_from == "auto":
        return "target" if "target" in available else "source" if "source" in available else None
    if flow_from not in ("source", "target"):
        raise ConfigError(f"`flow_from`: expected auto, source or target, got {flow_from!r}")
    if flow_from not in available:
        raise ConfigError(f"`flow_from` {flow_from}: no `{flow_from}` was given")
    return flow_from


def _checked_strides(strides: Sequence[int]) -> tuple[int, ...]:
    if not strides or min(strides) < 1:
        raise ConfigError(f"`strides`: expected numbers of at least 1, got {tuple(strides)}")
    even = [stride for stride in strides if stride % 2 == 0]
    if even:
        log.warning("even strides miss flicker that alternates from frame to frame; these `strides` are even: %s", even)
    return tuple(sorted({1, *strides}))


def _label_maps(label_maps: FramesLike | None, source: FramesLike | None) -> FramesLike:
    if label_maps is not None:
        return label_maps
    if isinstance(source, str | Path) or (source is not None and is_in_memory(source) and holds_ids(source)):
        return source
    raise ConfigError("`segmenter`: needs label maps to compare with", hint="use `source` LABELS or `label_maps` LABELS")


@dataclass(frozen=True)
class _Segmenting:
    """A segmentation network, and the meaning of the values in label maps."""

    network: Segmenter
    table: LabelTable

    @staticmethod
    def create(segmenter: str | Segmenter, options: Options) -> _Segmenting:
        table, classes = find_label_table(options.labels), options.segmenter_classes
        if isinstance(segmenter, Segmenter):
            return _Segmenting(segmenter, table)
        wrong = [index for index in classes or () if not 0 <= index < table.num_classes]
        if wrong:
            raise ConfigError(f"`segmenter_classes`: {wrong[0]} is not a label class; they are 0..{table.num_classes - 1}")
        program = load_program(segmenter, "`segmenter`")
        return _Segmenting(Segmenter(segmenter, program, table.num_classes, classes, options.segmenter_range), table)

    def provenance(self) -> SegmenterUsed:
        network, file = self.network, Path(self.network.name).expanduser()
        return SegmenterUsed(
            name=network.name,
            sha256=durable.fingerprint(file).sha256 if file.is_file() else None,
            range=network.input_range,
            classes=None if network.classes is None else list(network.classes),
        )


def find_label_table(labels: str | None) -> LabelTable:
    """The label table that `evaluate` was told to use."""
    if labels is None or labels == "ids":
        return label_tables.plain(IGNORED_ID, (IGNORED_ID,))
    return label_tables.find(labels)


# --- measuring ------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Evaluator:
    """How videos are measured; the same for all that are compared.

    Attributes:
        places: by role, what the video under test is compared with: "source", "target", "labels".
        chosen: metrics of the catalog.
        only_set: measure only the distance to the reference set; the result may be several videos.
        flow_from: the role whose motion is followed; None if there is none.
    """

    options: Options
    places: Mapping[str, FramesLike]
    chosen: frozenset[str]
    only_set: bool
    strides: tuple[int, ...]
    engine: Engine
    flow_from: str | None
    networks: MetricNetworks
    weights_used: dict[str, WeightsUsed]
    segmenting: _Segmenting | None

    @staticmethod
    def create(options: Options, *, holds_several: bool) -> _Evaluator:
        """Choose what to measure with these options, and load what that needs.

        Args:
            holds_several: whether the result is several videos, to be compared with a reference set.
        """
        places = options.references
        available = _available(options)
        metrics = options.metrics
        if metrics == "default" and available == {"styles"}:
            metrics = "style_retrieval"  # the others measure one video, which results in many styles are not
        files = options.weights or {}
        only_set = holds_several and not places and options.segmenter is None
        chosen = _choose_metrics(metrics, available, files, only_set=only_set)
        segmenting = None
        if options.segmenter is not None:
            labels = _label_maps(options.label_maps, options.source)
            if any("segmenter" in METRICS[name].needs for name in chosen):
                segmenting = _Segmenting.create(options.segmenter, options)
                places["labels"] = labels
        names = _network_names(chosen, available, files)
        if options.fail_on_findings and options.consistency is None:
            _fetch_network_of_gate()
        if chosen & LOOK_METRICS:
            hub.fetch(hub.DINOV2)  # a failed download is reported before the video is read
        if options.protocol is not None:
            names -= VERDICT_NETWORKS
        try:
            networks, weights_used = load_networks(sorted(names), files)
        except MissingLite0Error as error:
            chosen = _without_feature_metrics(chosen, error, are_named=metrics not in ("default", "all"))
            networks, weights_used = load_networks(sorted(names - {LITE0}), files)
        for name in sorted(files.keys() - weights_used.keys()):
            log.warning("`pretrained` %s has no effect, since none of the chosen metrics takes it for these inputs", name)
        return _Evaluator(
            options=options,
            places=places,
            chosen=chosen,
            only_set=only_set,
            strides=_checked_strides((1,) if options.fast else options.strides),
            engine=Engine.create(options.flow, options.flow_weights, fast=options.fast),
            flow_from=_choose_reference(options.flow_from, available),
            networks=networks,
            weights_used=weights_used,
            segmenting=segmenting,
        )

    @property
    def needs_motion(self) -> bool:
        """Whether a chosen metric follows the motion of the reference."""
        return any("reference" in METRICS[name].needs for name in self.chosen)

    @property
    def _set_metrics(self) -> frozenset[str]:
        """The chosen distances to the reference set. Those to any real frames take the target instead, if there is one."""
        needs = {"reference_set"} if "target" in self.places else {"reference_set", "real"}
        return frozenset(name for name in self.chosen if METRICS[name].needs & needs)

    def measure(self, result: FramesLike, reference: SetSample | None) -> Report:
        """The report on one video, without comparisons; `reference` is the sample of the reference set."""
        if self.chosen == {"style_retrieval"}:
            scores = self._style_scores(result)
            return self._report(scores, [], self._provenance(result, num_frames=scores["style_retrieval"].count))
        if self.only_set and reference is not None and is_set(result):
            assert isinstance(result, str | Path)
            sample = self._sample(result, reference.height, as_stills=False)
            scores = sample.scores(reference)
            provenance = self._provenance(result, num_frames=sample.num_frames)
            return self._report(scores, temporal.verdict(scores), provenance)
        return self._measure_video(result, reference)

    def _style_scores(self, result: FramesLike) -> dict[str, Score]:
        if "style_retrieval" not in self.chosen or self.options.styles is None:
            return {}
        if not isinstance(result, str | Path):
            return {"style_retrieval": Score.missing("needs files whose names say which style they have")}
        return {"style_retrieval": measure_styles(result, self.options.styles)}

    def _measure_video(self, result: FramesLike, reference: SetSample | None) -> Report:
        inputs = Inputs(
            {"output": result, **self.places},
            fps=self.options.frame_rate,
            height=self.options.eval_height,
            table=None if self.segmenting is None else self.segmenting.table,
            allow_trim=self.options.allow_trim,
            allow_truncated=self.options.allow_truncated,
            arrays=self.options.arrays,
            assumed_rate=self.options.assumed_rate,
            paper=self.options.paper,
        )
        sample = None if reference is None else VideoAgainstSet(reference, inputs.measured_rate)
        finder = Finder(inputs, self.options, self.flow_from) if self.options.inspects else None
        fidelity = FidelityMeter(self.chosen)
        blank: list[bool] = []

        def row_of(frames: temporal.Frames) -> dict[str, float]:
            blank.append(frames.is_blank)
            return {name: value for meter in every_meter for name, value in meter.add(frames).items()}

        with workers() as pool:
            meters, begin = self._meters(pool)
            every_meter = [*filter(None, (sample, finder)), fidelity, *meters]
            stream = progress.follow(
                look_ahead(inputs, begin, FRAMES_AHEAD), f"measuring {name_of(result)}", inputs.expected_frames
            )
            columns = temporal.columns_of(map(row_of, stream))
            inspected = {} if finder is None else finder.finish()._asdict()
        cuts: list[int] = []
        if self.options.paper is None:
            cuts = temporal.find_cuts(columns)
            columns = temporal.without_blank(temporal.without_cuts(columns, cuts), blank)
        else:
            columns = self.options.paper.without_ends(columns)
            blank.clear()  # papers count every frame
        scores = self.summarize(columns)
        for meter in meters:
            scores |= meter.scores()
        if self.needs_motion and self.flow_from is not None:
            scores["cuts"] = Score(float(len(cuts)), inputs.num_frames)
        elif finder is not None:
            cuts = finder.cuts
        reasons = temporal.verdict(scores)
        scores |= {} if sample is None else sample.scores()
        scores |= self._style_scores(result)
        remarks = [*_remarks(inputs, scores, blank), *(remark for meter in meters for remark in meter.remarks())]
        provenance = self._provenance(result, inputs=inputs, fidelity_size=fidelity.size)
        report = self._report(scores, reasons, provenance, cuts=cuts, columns=columns, remarks=remarks)
        return report.model_copy(update=inspected)

    def _meters(self, pool: Executor | None) -> tuple[list[temporal.Meter], Callable[[temporal.Frames], None]]:
        """The meters of a video, and a function that starts the slow work for a frame, whose results meters share."""
        paper = self.options.paper
        crop = temporal.uncropped if paper is None else paper.crop
        motion_of = Ahead(MotionCache(self.engine, self.options.cache, as_published=paper is not None), pool)
        flow_of = Ahead(partial(temporal.flow_between, estimate=self.engine.estimate), pool)
        backbone = self.networks.features
        features_of = None if backbone is None else Ahead(partial(torch.inference_mode()(unit_features), backbone), pool)
        flow_from = self.flow_from if self.needs_motion else None
        past: deque[temporal.Frames] = deque(maxlen=max(self.strides))

        def begin(now: temporal.Frames) -> None:
            if flow_from is not None:
                for stride in self.strides[: sum(stride <= len(past) for stride in self.strides)]:
                    motion_of.begin(getattr(past[-stride], flow_from), getattr(now, flow_from))
                if past:
                    flow_of.begin(past[-1].output, now.output)
            if features_of is not None and now.target is not None and min(now.output.shape[-2:]) >= MIN_SIDE:
                features_of.begin(now.output)
                features_of.begin(now.target)
            past.append(now)

        meters = [
            temporal.TemporalMeter(
                self.strides,
                self.engine.estimate,
                motion_of=motion_of,
                flow_from=flow_from,
                farneback=create_engine("farneback") if "tof_farneback" in self.chosen else None,
                chosen=self.chosen,
                flow_of=flow_of,
                crop=crop,
            ),
            FeatureMeter(backbone, self.chosen | ({"kernel_distance"} if self.needs_motion else set()), features_of),
            NetworkMeter(self.networks, self.chosen, crop),
            SegmentationMeter(None if self.segmenting is None else self.segmenting.network, self.chosen),
            AlignmentMeter(),
            LookMeter(self.chosen),
            ColorizationMeter(self.chosen),
        ]
        return meters, begin

    def _report(
        self,
        scores: Mapping[str, Score],
        reasons: list[str],
        provenance: Provenance,
        *,
        cuts: Sequence[int] = (),
        columns: temporal.Columns | None = None,
        remarks: Sequence[str] = (),
    ) -> Report:
        # In the order of the catalog.
        chosen = {key: scores[key] for name in METRICS if name in self.chosen for key in scores if base_of(key) == name}
        return Report(
            metrics={key: MetricValue.of(key, score) for key, score in chosen.items()},
            verdict=Verdict(rankable=not reasons, reasons=reasons, remarks=list(remarks)),
            cuts=list(cuts),
            provenance=provenance,
            per_frame=columns or {},
        )

    def _provenance(
        self, result: FramesLike, *, inputs: Inputs | None = None, fidelity_size: tuple[int, int] | None = None, num_frames: int = 0
    ) -> Provenance:
        """Provenance of one video, or of several if there are no `inputs`."""
        places = {} if inputs is None else {name: place_of(where) for name, where in self.places.items()}
        return Provenance(
            output=place_of(result),
            **places,
            reference_set=None if self.options.reference_set is None else place_of(self.options.reference_set),
            flow=None if inputs is None else self.engine.name,
            flow_from=None if inputs is None else self.flow_from,  # type: ignore[arg-type]  # one of the two, as checked
            size=None if inputs is None else list(inputs.size),
            fidelity_size=None if fidelity_size is None else list(fidelity_size),
            own_size=None if inputs is None else list(inputs.own_size),
            protocol=self._protocol_used(),
            strides=[] if inputs is None else list(self.strides),
            num_frames=num_frames if inputs is None else inputs.num_frames,
            frame_rate=None if inputs is None else inputs.frame_rate,
            fps=None if self.options.frame_rate is None else float(self.options.frame_rate),
            versions={module.__name__: module.__version__ for module in (vidgen, torch, np, cv2)},
            weights=self.weights_used,
            segmenter=None if self.segmenting is None else self.segmenting.provenance(),
            content_sha256={} if inputs is None else inputs.digests,
        )

    def _protocol_used(self) -> ProtocolUsed | None:
        paper = self.options.paper
        if paper is None:
            return None
        differences = [text.format(flow=self.options.flow) for text in paper.differences]
        differences += self._missing_networks(paper)
        differences += [f"The weights of {name} are not the published ones." for name in sorted(self.networks.unpublished)]
        if self.options.fps is not None:
            differences.append(f"The videos were resampled to {float(self.options.fps):g} frames per second.")
        return ProtocolUsed(name=paper.name, description=paper.description, differences=differences)

    def _missing_networks(self, paper: Protocol) -> Iterator[str]:
        """Name the file of each optional metric that was left out, or that was measured with another network than the paper's."""
        others = dict(self.networks.substitutes)
        if self.networks.lpips is not None and self.networks.lpips.name != paper.lpips_network:
            others["lpips"] = self.networks.lpips.name
        for metric, title in paper.optional.items():
            weights = METRICS[metric].weights
            if metric in self.chosen and weights not in others:
                continue
            state = f"uses {others[weights]}" if metric in self.chosen else "was not computed"
            published = WEIGHTS[weights]
            file = next(name for name in published.files if name.startswith(paper.lpips_network or ""))
            place = published.publisher + file if published.publisher.endswith("/") else f"{file} from {published.publisher}"
            yield f"{title} {state}; for the paper's, give {place} as the pretrained network {weights}."

    def summarize(self, columns: temporal.Columns) -> dict[str, Score]:
        """All scores that follow from per-frame values."""
        scores = fidelity_scores(columns)
        scores |= {name: accuracy(columns, name) for name in ("pixel_acc", "pixel_acc_target") if name in columns}
        return scores | temporal.summarize(columns, self.strides) | network_scores(columns, self.networks) | feature_scores(columns)

    # --- sets

    def sample_reference_set(self) -> SetSample | None:
        """The sample of the reference set; None if there is none, or no metric needs it."""
        if self.options.reference_set is None or not self._set_metrics:
            return None
        return self._sample(self.options.reference_set, None, as_stills=True)

    def _sample(self, where: str | Path, height: int | None, *, as_stills: bool) -> SetSample:
        """All images, videos and folders of frames at `where`; without `height`, at a height that fits them."""
        clips, are_stills = open_set(where, allow_truncated=self.options.allow_truncated, as_stills=as_stills)
        smallest = min(clip.size[0] for clip in clips)
        height = height or min(smallest, self.options.eval_height or smallest)
        sample = SetSample.create(height, self._set_metrics, self.networks, are_stills=are_stills, seed=int(as_stills))
        with workers():  # which patches are drawn depends on every bit of the frames
            for clip in clips:
                sample.start_clip(self.options.frame_rate or (clip.frame_rate if clip.has_clock else None))
                frames = pixels_of(clip if are_stills else resampled(clip, self.options.frame_rate))
                for pixels in progress.follow(frames, f"measuring {clip.name}", clip.num_frames):
                    sample.add(pixels)
        return sample


def _remarks(inputs: Inputs, scores: Mapping[str, Score], blank: Sequence[bool]) -> list[str]:
    digests = inputs.digests
    psnr = scores.get("psnr", Score(None)).value
    if psnr is not None and psnr < MAX_DECIBELS:  # the digests are of 8 bits
        del digests["target"]
    remarks = [
        f"the output is the {name} itself, pixel for pixel"
        for name in ("source", "target")
        if digests.get(name) == digests["output"]
    ]
    if inputs.cropped_from is not None:
        remarks.append(
            "the output was cropped from {1}x{0} to the target's size, at the right and the bottom".format(*inputs.cropped_from)
        )
    if (scores.get("motion_ratio", Score(None)).reason or "").startswith("source static"):
        remarks.append("the reference does not move: only steadiness is compared")
    if any(blank) and not all(blank):
        remarks.append(
            f"{sum(blank)} of {len(blank)} frames are blank in the output and in what it is compared with, and were left out"
        )
    return remarks
