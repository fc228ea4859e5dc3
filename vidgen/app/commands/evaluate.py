"""`vidgen evaluate` and `vidgen class-scores`: measure generated videos and images."""

from __future__ import annotations

import logging
import os
import re
import sys
import webbrowser
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import fields
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import pydantic

from vidgen.app.commands.maps import KindTask, MapInputs
from vidgen.errors import ConfigError, printable
from vidgen.evaluation.catalog import list_metrics, named_metrics
from vidgen.evaluation.keeping import keeping
from vidgen.evaluation.map_scores.options import MapOptions, asks_for_pictures
from vidgen.evaluation.protocols import ProtocolName
from vidgen.models.weights.devices import measuring_on
from vidgen.models.weights.hub import OfflineError
from vidgen.system import durable
from vidgen.system.platforms import quoted
from vidgen.system.tasks import (
    ENCODINGS,
    AllowTrim,
    AllowTruncated,
    Argument,
    Clips,
    Count,
    Device,
    MetricNetworks,
    Option,
    Source,
    Task,
    Threads,
    Unused,
)

if TYPE_CHECKING:
    from vidgen.evaluation.metrics.segmentation import Segmenter
    from vidgen.evaluation.model_comparison import ModelComparison
    from vidgen.evaluation.ranking import VideoRanking
    from vidgen.evaluation.report import Report

log = logging.getLogger(__name__)


def _numbers(text: str) -> str:
    if not re.fullmatch(r"\d{1,6}(,\d{1,6})*", text):
        raise ValueError("expected whole numbers separated by commas, such as 1,3,9")
    return text


def _rate(text: str) -> str:
    try:
        Fraction(text)
    except ValueError, ZeroDivisionError:
        raise ValueError("expected frames per second, such as 12 or 30000/1001") from None
    return text


_OPTIONS_OF_ANY_KIND = (
    *("open_", "table", "label_encoding", "compare", "csv", "per_frame"),
    *("strict", "device", "threads", "no_cache", "list_metrics", "schema_"),
)
"""Those that apply to maps too, beside `MapOptions`."""
_OPTIONS_OF_SCORES = ("clips", "compare", "rank_by", "open", "table", "csv", "paper", "strict", "overwrite", "threads", "strides")
"""Those that stored scores take; `for_terminal` sets the last."""
Numbers = Annotated[str, pydantic.AfterValidator(_numbers)]
Rate = Annotated[str, pydantic.AfterValidator(_rate)]


class Evaluate(MapInputs, KindTask):
    """Check whether a video is steady, and measure its quality.

    Several videos, or a folder of them, are ranked. Several folders are compared clip by clip, as the outputs of several models;
    they hold videos, or the scores that -o has written.

    Label maps, depth and mattes get the scores of their field; --source is their footage, and --target their truth.

    With -o, write the scores of each video; --source, --target and the maps are then folders with one file for each.
    """

    examples = (
        "vidgen evaluate street.mp4\n"
        "vidgen evaluate street.mp4 other.mp4\n"
        "vidgen evaluate street.mp4 --source labels.mkv --target real.mp4\n"
        "vidgen evaluate labels.mkv --kind labels --source real.mp4\n"
        "vidgen evaluate street.mp4 --target real.mp4 --json"
        " --fail-if 'warp_ratio_target>3' --fail-if 'sharpness_ratio<0.65' > scores.json"
    )

    clips: Annotated[Clips, Argument("[OUTPUT]...", several="all", decides=False)] = ()
    out: Annotated[Source | None, Option("FOLDER", "-o", several="all", decides=False)] = None
    """Evaluate each OUTPUT separately; write its scores here as JSON."""
    source: Annotated[Source | None, Option("INPUT", several="each")] = None
    """The input video that OUTPUT was translated from."""
    target: Annotated[Source | None, Option("INPUT", several="each")] = None
    """Ground truth: the paired real video."""
    instances: Annotated[Source | None, Option("INPUT", several="each")] = None
    """Instance maps or masks, to check that each object keeps its appearance."""
    annotations: Annotated[Path | None, Option("FOLDER", several="never", contents=("coco.json",))] = None
    """Take the objects from the annotations that were written with a street."""
    open_: Annotated[bool, Option(several="never")] = False
    """Write a page that shows the findings, and open it."""
    table: Annotated[bool, Option(several="never")] = False
    """Print all scores after the answer."""
    consistency: bool | None = None
    """Score consistency and drift, and find objects that melt; downloads DINOv2 once.  [default: if it is on this machine]"""
    melting: bool | None = None
    """Look for objects that melt, which doubles the time.  [default: not in videos of over 10 s that are ranked or stored by -o]"""
    rank_by: Literal["steadiness", "consistency", "drift"] = "steadiness"
    """Rank several videos by this score. Consistency suits the clips of one generator, and drift suits long videos."""
    formula: Annotated[int, pydantic.Field(ge=2, le=4), Option("2|3|4")] = 4
    """Version of the scores; 2 and 3 compare with earlier reports, but their consistency ignores slow decay."""
    identity: bool = False
    """Also check that the subject stays the same; downloads DINOv2 once."""
    fail_on_findings: bool = False
    """Exit with code 4 if there is a finding, or the video cannot be judged; downloads DINOv2 once."""
    fail_on_melting: bool = False
    """Exit with code 4 if an object melts, or the video cannot be judged; downloads DINOv2 once."""
    reference_set: Annotated[Source | None, Option("FOLDER")] = None
    """Unpaired real images or videos."""
    styles: Annotated[Source | None, Option("FOLDER")] = None
    """Style images, to check the colors of each result."""
    metrics: Annotated[str, Option("default|all|A,B")] = "default"
    """Metrics to compute."""
    protocol: ProtocolName | None = None
    """Measure as a paper does: full-size PSNR and SSIM, Lai's warping error, TecoGAN's tOF and tLP, VBench, or vid2vid's FID."""
    flow: Annotated[str, Option("ENGINE")] = "dis"
    """Optical flow engine. With label maps as the source, dis-fast takes less than half the time."""
    flow_weights: Path | None = None
    """Weights file of the flow engine, if it needs one."""
    flow_from: Literal["auto", "source", "target"] = "auto"
    """Video whose motion is the reference: the target if present (auto)."""
    eval_height: Count = 288
    """Downscale all inputs to this height first, except for PSNR and SSIM."""
    strides: Annotated[Numbers, Option("A,B")] = "1,3,9"
    """Frame strides for the temporal metrics."""
    fast: bool = False
    """Use coarse flow and stride 1 only."""
    fps: Annotated[Rate | None, Option("RATE")] = None
    """Resample all inputs to this frame rate first (the frame shown at each time)."""
    compare_fps: Annotated[Rate | None, Option("RATE")] = None
    """Score videos at this lower frame rate too; the worse values count.  [default: the lowest of the ranked videos]"""
    pretrained: MetricNetworks = ()
    segmenter: Annotated[str | None, Option("NET")] = None
    """Segmentation network: TorchScript, .onnx, or MODULE:FUNCTION. Its code is run."""
    segmenter_range: Literal["unit", "signed", "imagenet"] = "unit"
    """Input normalization of the segmenter: 0..1, -1..1, or ImageNet statistics."""
    segmenter_classes: Annotated[Numbers | None, Option("A,B")] = None
    """Label class of each segmenter class."""
    label_maps: Annotated[Source | None, Option("INPUT", "--labels", several="each")] = None
    """Label maps for comparison with the segmentation; without --segmenter, a small network is trained on them and --target.
    [default: the source]"""
    label_encoding: Annotated[str | None, Option(ENCODINGS.removeprefix("auto|"))] = None
    """How the label maps encode classes."""
    allow_trim: AllowTrim = False
    allow_truncated: AllowTruncated = False
    cache: Annotated[Path | None, Option("FOLDER", several="all", decides=False, reads=False)] = None
    """Cache folder for reference flow.  [default: ~/.cache/vidgen/flow]"""
    no_cache: Annotated[bool, Option(several="all", decides=False)] = False
    """Do not cache reference flow."""
    csv: Annotated[Path | None, Option(several="never", reads=False)] = None
    """Write one row of scores per video."""
    paper: Annotated[Path | None, Option("FOLDER", several="never", reads=False)] = None
    """Write the table of several models as CSV, Markdown and LaTeX, with a plot of their drift; downloads DINOv2 once."""
    per_frame: Annotated[Path | None, Option(several="never", reads=False)] = None
    """Write the per-frame values as CSV."""
    compare: Annotated[tuple[str, ...], Option("NAME=INPUT", several="never")] = ()
    """Evaluate another video too and compare; repeatable."""
    fail_if: Annotated[tuple[str, ...], Option("CONDITION")] = ()
    """Exit with code 4 if the condition holds, such as 'steadiness<80'; repeatable."""
    strict: bool = False
    """Exit with code 3 if a metric has no value."""
    device: Device = "auto"
    threads: Threads = None
    list_metrics: Annotated[bool, Option(several="never")] = False
    """List all metrics and exit."""
    schema_: Annotated[bool, Option(several="never")] = False
    """Print the JSON schema of --json and exit."""

    def unused(self) -> Unused:
        """What belongs to another kind of input, to an absent segmenter, or to absent label maps."""
        of_depth = ("backward_flow_files", "depth_scale", "max_depth", "valid_masks", "cameras")
        if self.kind != "labels" or self.target is None:
            yield "without `kind` labels and a `target`", ("target_encoding",)
        if self.kind != "depth":
            yield "without `kind` depth", of_depth
        if self.map_kind is not None:
            shared = {*KindTask.model_fields, *self._values_for(MapOptions), *_OPTIONS_OF_ANY_KIND}
            yield "on maps", [name for name in type(self).model_fields if name not in shared]
            if self.flow_files is not None or self.source is None:
                yield "unless flow is estimated from a `source`", ("flow", "flow_weights", "fast")
            if self.kind != "labels":
                yield "without `kind` labels", ("label_encoding",)
            return
        yield "on pictures", ("flow_files",)
        if self.segmenter is None and self.label_maps is None:
            yield "without a `segmenter`", ("segmenter_range", "segmenter_classes")
            if self.source is None:
                yield "without label maps", ("label_encoding",)

    def check(self) -> None:
        """Check the names of metrics, that there is a video, and that a batch has a folder for its scores."""
        from vidgen.evaluation.report import Gate

        if self.metrics not in ("default", "all"):
            named_metrics(self.metrics)
        for condition in self.fail_if:
            Gate.parse(condition)
        self._others()
        if self.out is not None or self.list_metrics or self.schema_:
            return
        names = ("inputs", "shard", "skip_existing", "workers", "address", "gpus_per_worker")
        of_batches = [name for name in names if getattr(self, name)]
        if of_batches:
            hint = "choose a folder for the scores with -o"
            raise ConfigError(f"`{of_batches[0]}`: only applies to batch evaluation, which needs an output folder", hint=hint)
        super().check()

    def for_inputs(self) -> Evaluate:
        """Recognize label maps, unless scores of pictures are named."""
        return self if asks_for_pictures(self.metrics, self.protocol) else super().for_inputs()

    def for_terminal(self) -> Evaluate:
        """The answer alone needs no longer strides, which take half the time."""
        needs_scores = self.table or self.open_ or self.places() or self.fail_if or self.strict or self.metrics != "default"
        task = self.for_inputs()
        return task if needs_scores or task.map_kind or "strides" in self.stored() else self.changed(strides="1")

    @property
    def fills_folder(self) -> bool:
        """Whether there is a folder for scores; without one, they are shown."""
        return self.out is not None

    def suffix(self, *, picture: bool) -> str:
        """Scores are JSON."""
        return ".json"

    def places(self) -> list[durable.Output]:
        """The scores, and tables of them."""
        files = [durable.Output(Path(path)) for path in (self.out, self.per_frame, self.csv) if path is not None]
        return files if self.paper is None else [*files, durable.Output(self.paper, "folder")]

    def reads(self) -> list[Path]:
        """The files used for comparison."""
        from vidgen.media.frames import files_read

        others = (*(entry.partition("=")[2] for entry in self.compare), self.reference_set, self.styles)
        return [file for where in others if where for file in files_read(where)]

    def begin(self) -> Callable[[Evaluate, durable.Claim], Any]:
        """The clips of a batch share their networks."""
        loaded: dict[Hashable, Any] = {}

        def run(task: Evaluate, claim: durable.Claim) -> Any:
            with keeping(loaded):
                return task.run(claim)

        return run

    def run(self, claim: durable.Claim) -> Any:
        """Measure a video and write its scores if requested, even if they fail a gate."""
        if self.list_metrics:
            return list_metrics()
        if self.schema_:
            from vidgen.evaluation.report import json_schema

            return json_schema()
        self._check_files_exist()
        if self.paper is not None and not self._compares_models():
            raise ConfigError("`paper`: needs two or more folders of videos or of scores, one for each model, and no `out`")
        with measuring_on(self.device):
            try:
                return self.for_inputs()._evaluate()  # a batch may mix pictures and label maps
            except OfflineError as error:
                if self.consistency is None and (self.fail_on_findings or self.paper):
                    error.hint = f"{error.hint}; or leave out the checks that need DINOv2, with --no-consistency"
                raise

    def _check_files_exist(self) -> None:
        """Report a mistyped name before torch is loaded. A ranking leaves out the videos that it cannot read instead."""
        from vidgen.media import paths

        for where in filter(None, (self.clip if len(self.clips) == 1 else None, self.source, self.target)):
            is_plain_name = where != "-" and not re.search(r"[*?\[%@~]|://", where)
            if is_plain_name and not os.path.lexists(where):
                paths.check_file(Path(where))

    def _evaluate(self) -> Any:
        from vidgen.evaluation.measure import evaluate
        from vidgen.evaluation.ranking import left_out_of, options_for

        if self.map_kind is not None:
            return self._hand_over(self._measure_maps())
        others, options = self._others(), options_for(self.rank_by, self._options())
        if self._reads_scores():  # they take no options
            options = {name: value for name, value in self.stored().items() if name not in _OPTIONS_OF_SCORES}
        if self.out is None and (self._compares_models() or self._ranks()):
            ranking = self._rank(others, options)
            self._write(ranking.reports, ranking)
            self._show(ranking.reports, left_out_of(ranking.to_dict()))
            return ranking
        return self._hand_over(evaluate(self.clip, compare=others, **options))

    def _hand_over(self, report: Report) -> Any:
        """Write and show the report on one clip, and return the result of the command."""
        self._write({self.clip: report, **report.compared}, report)
        self._show({self._names()[0]: report, **report.compared})
        if self.out is None:
            return report
        report.enforce(strict=self.strict)
        return {"output": self.out, "video": self.clip}

    def _names(self) -> list[str]:
        from vidgen.evaluation.ranking import short_names

        return short_names(list(map(Path, self.clips))) if len(self.clips) > 1 else [Path(self.clip).stem]

    def _measure_maps(self) -> Report:
        """Further clips are other maps of the same footage. Unlike those of `compare`, they must pass the gates too."""
        from vidgen.evaluation.map_scores.measuring import evaluate_maps
        from vidgen.models.runtime import limit_threads

        limit_threads(self.threads)
        others = {**dict(zip(self._names()[1:], self.clips[1:], strict=True)), **self._others()}
        report = evaluate_maps(self.clip, compare=others, labels=self.label_encoding, **self._values_for(MapOptions))
        for name in self._names()[1:]:
            further = report.compared[name]
            faults = [*report.faults, *(f"{printable(name)}: {fault}" for fault in further.faults)]
            unchecked = [*report.unchecked, *(f"{printable(name)}: {gap}" for gap in further.unchecked)]
            report = report.compared_with(report.compared, faults=faults, unchecked=unchecked)
        return report

    def _ranks(self) -> bool:
        """Whether there are several videos, which are not measured together against a reference set or styles."""
        from vidgen.media.frames import list_sources

        return len(self.clips) > 1 or (self.reference_set is None and self.styles is None and len(list_sources(self.clip)) > 1)

    def _reads_scores(self) -> bool:
        from vidgen.evaluation.stored import holds_scores

        return self._compares_models() and any(map(holds_scores, (*self.clips, *self._others().values())))

    def _compares_models(self) -> bool:
        """Whether there are several folders of videos or of scores, and nothing else."""
        from vidgen.evaluation.inputs import is_set
        from vidgen.evaluation.stored import holds_scores

        places = [*self.clips, *self._others().values()]
        is_against_set = len(self.clips) == 1 and (self.reference_set or self.styles)
        may_compare = self.out is None and len(places) > 1 and not is_against_set
        return may_compare and all(holds_scores(place) or is_set(place) for place in places)

    def _rank(self, others: Mapping[str, str], options: Mapping[str, Any]) -> VideoRanking | ModelComparison:
        from vidgen.evaluation.inputs import is_set
        from vidgen.evaluation.model_comparison import compare_models
        from vidgen.evaluation.ranking import rank_videos

        for name in self.belongings():
            if is_set(getattr(self, name)):
                raise ConfigError(
                    f"`{name}`: holds several clips, but ranking compares all videos with the same clip",
                    hint="use -o to pair them by name",
                )
        if self.per_frame is not None:
            raise ConfigError(
                "`per_frame`: only supported for one video", hint="use -o instead; each video's JSON has its per-frame values"
            )
        places = [*self.clips, *others.values()]
        if self.melting is None:  # rankings have a default of their own
            options = {name: value for name, value in options.items() if name != "melting"}
        if self._compares_models():
            comparison = compare_models(*places, rank_by=self.rank_by, **options)
            names = (*comparison.names[: len(self.clips)], *others)
            return comparison.renamed(names) if len(set(names)) == len(names) else comparison
        if others:
            raise ConfigError(
                "`compare`: needs one video as input, or only folders of videos",
                hint="list all videos without `compare`",
            )
        return rank_videos(places, rank_by=self.rank_by, **options)

    def _others(self) -> dict[str, str]:
        others: dict[str, str] = {}
        for text in self.compare:
            name, sign, path = text.partition("=")
            if not (name and sign and path) or name in others:
                raise ConfigError(f"`compare` {text!r}: expected NAME=PATH, each NAME once")
            others[name] = path
        return others

    def _values_for(self, options: type) -> dict[str, Any]:
        """Give the options that a dataclass has by the same names."""
        return {field.name: getattr(self, field.name) for field in fields(options) if field.name in type(self).model_fields}

    def _options(self) -> dict[str, Any]:
        """Those of `evaluate` that all videos share. Only the ones that the command line spells differently are named."""
        from vidgen.evaluation.networks import WeightsFile
        from vidgen.evaluation.options import Options
        from vidgen.models.runtime import limit_threads

        limit_threads(self.threads)
        files = WeightsFile.parse_all(self.pretrained)
        return {name: value for name, value in self._values_for(Options).items() if name != "compare"} | {
            "strides": _listed(self.strides),
            "fps": None if self.fps is None else Fraction(self.fps),
            "compare_fps": None if self.compare_fps is None else Fraction(self.compare_fps),
            "segmenter": self.segmenter or self._trained_segmenter(files),
            "segmenter_classes": None if self.segmenter_classes is None else _listed(self.segmenter_classes),
            "labels": self.label_encoding,
            "weights": files,
            "cache": None if self.no_cache else self.cache or Options.cache,
            "findings": self.open_ or None,
            "consistency": True if self.paper and self.consistency is None else self.consistency,
            "melting": ("short" if self.out else True) if self.melting is None else self.melting,
        }

    def _write(self, rows: Mapping[str, Report], result: Report | VideoRanking | ModelComparison) -> None:
        """Write the files that are wanted: all of them, or none."""
        from vidgen.evaluation.model_comparison import ModelComparison
        from vidgen.evaluation.report import Report, frames_csv, scores_csv

        with durable.together():
            if self.csv is not None:
                durable.write_text(self.csv, scores_csv(rows))
            if isinstance(result, Report) and self.per_frame is not None:
                durable.write_text(self.per_frame, frames_csv(result.per_frame))
            if self.out is not None:
                durable.write_json(Path(self.out), result.to_dict())
            if isinstance(result, ModelComparison) and self.paper is not None:
                from vidgen.app.pages.paper import paper_files

                durable.fill_output_folder(durable.Output(self.paper, "folder"), paper_files(result))

    def _show(self, reports: Mapping[str, Report], left_out: Sequence[str] = ()) -> None:
        """Write the page and open it, if that is wanted."""
        if not self.open_:
            return
        from vidgen.app.pages.report import DEFAULT_RANK_KEY, ScoredVideo, write_report
        from vidgen.media.places import free

        rank_by = DEFAULT_RANK_KEY if self.rank_by == "steadiness" else self.rank_by
        page = free(Path("report.html"))
        scored = [ScoredVideo(printable(name), None, each) for name, each in reports.items()]
        write_report(scored, [], page, rank_by=rank_by, left_out=left_out)
        log.info("opening the report %s", page)
        webbrowser.open(page.resolve().as_uri())

    def _trained_segmenter(self, files: Any) -> Segmenter | None:
        """A segmentation network trained on real frames with label maps, if none is given."""
        if self.target is None or self.label_maps is None:
            return None
        from vidgen.evaluation.measure import find_label_table
        from vidgen.labeling.segmenter import train_segmenter

        given = files.get("efficientnet_lite0")
        table = find_label_table(self.label_encoding)
        return train_segmenter(
            self.target, self.label_maps, table, weights=given.path if given else None, allow_trim=self.allow_trim
        )

    def to_json(self, result: Any) -> Any:
        """Scores; of several videos, how many were measured."""
        if isinstance(result, dict):
            return {name: value for name, value in result.items() if name != "results"}
        return result.to_dict()

    def to_text(self, result: Any) -> str | None:
        """The answer. Programs that read the output get the table of scores, and the answer goes to the log."""
        if self.schema_:
            import json

            return json.dumps(result, indent=2)
        if isinstance(result, dict):
            return None
        from vidgen.evaluation.report import Report

        if isinstance(result, Report) and result.maps is not None:
            return self._text_of_maps(result)
        reports = [result] if isinstance(result, Report) else result.reports.values()
        if any(report.inspection and report.inspection.lacks_network for report in reports):
            log.info("To check objects and measure consistency and drift, add --consistency; it downloads DINOv2 (88 MB) once.")
        if not isinstance(result, Report):
            tables = [f"\n{printable(name)}\n{report.table(with_verdict=False)}" for name, report in result.reports.items()]
            tables += [f"\n{line}" for line in result.lines_of_means()]
            return "\n".join([*result.lines(), *(tables if self.table or self.protocol or self.metrics != "default" else [])])
        text = "\n".join(self._answer(result))
        if text and (self.table or self.protocol):
            return f"{text}\n\n{result.table(with_verdict=result.provenance.flow_from is not None)}"
        if text and sys.stdout.isatty():
            return text
        for line in text.splitlines():
            log.info("%s", line)
        return str(result.table())

    def _text_of_maps(self, report: Report) -> str:
        from vidgen.evaluation.map_scores.table import table
        from vidgen.evaluation.sentences import answer

        reports = {self._names()[0]: report, **report.compared}
        lines = [f"{printable(name)}: {answer(each)[0]}" for name, each in reports.items()]
        if not report.compared:
            lines = answer(report)
        if not report.compared and self.source and report.maps and any(finding.remedy for finding in report.findings):
            command = f"vidgen deflicker {quoted(Path(self.clip))} --kind {report.maps.kind} --source {quoted(Path(self.source))}"
            lines.append(printable(f"To reduce the flicker: {command}" + " -o steady/" * bool(report.maps.clips)))
        return "\n".join([*lines, "", *table(reports, in_detail=self.table)])

    def _answer(self, report: Report) -> list[str]:
        """The sentences, the command that mends what can be mended, and the ranking if there are other videos."""
        from vidgen.evaluation.sentences import answer, ranking_of, remedy

        lines = answer(report)
        if lines and report.compared:
            return [*lines[:-1], *ranking_of(report, self.rank_by).lines()]
        return [*lines, *remedy(report, self.clip)]

    def enforce(self, result: Any) -> None:
        """Fail if a gate was missed or, with --strict, if a metric has no value."""
        if not isinstance(result, dict):
            result.enforce(strict=self.strict)


def run(output: str, **options: Any) -> Report:
    """Measure a video; `options` are those of `Evaluate`."""
    from vidgen.app.jobs import driver

    report: Report = driver.run(Evaluate(clips=(output,), **options))
    return report


def _listed(text: str) -> list[int]:
    return [int(part) for part in text.split(",")]


class ClassScores(Task):
    """Count the generated images that a classifier recognizes.

    GENERATED contains one folder per class. A classifier trained on the real images measures how many are recognized as their
    class. Numbers at the end of names (car-1.png) count samples of one sketch. '--pretrained inception=FILE' adds Inception Score
    and FID.
    """

    examples = "vidgen class-scores generated --real datasets/things/photos"

    generated: Annotated[Path, Argument("GENERATED")]
    real: Annotated[Path, Option("FOLDER")]
    """Real images, in one folder per class."""
    pretrained: MetricNetworks = ()

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Train the classifier, and measure."""
        from vidgen.evaluation.classes import evaluate_classes
        from vidgen.evaluation.networks import WeightsFile

        files = WeightsFile.parse_all(self.pretrained)
        other = next((name for name in files if name not in ("inception", "efficientnet_lite0")), None)
        if other is not None:
            raise ConfigError(f"`pretrained` {other}: not used here; expected inception or efficientnet_lite0")
        return evaluate_classes(self.generated, self.real, files)
