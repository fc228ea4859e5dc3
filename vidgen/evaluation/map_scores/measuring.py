"""Measures label maps, depth or mattes: one clip, or a data set whose clips are pooled as the authors of each score do."""

import math
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch

import vidgen
from vidgen.errors import InputError
from vidgen.evaluation.compare import is_contest, rank
from vidgen.evaluation.inputs import name_of, place_of
from vidgen.evaluation.map_scores.classes import Sides, ignore_unlabeled, match_classes
from vidgen.evaluation.map_scores.clips import MapClip
from vidgen.evaluation.map_scores.depth import DepthMeter
from vidgen.evaluation.map_scores.findings import MapFinder
from vidgen.evaluation.map_scores.labels import WINDOWS, LabelMeter
from vidgen.evaluation.map_scores.mattes import MatteMeter
from vidgen.evaluation.map_scores.meter import MapMeter
from vidgen.evaluation.map_scores.options import MAP_METRICS, MapOptions
from vidgen.evaluation.map_scores.tallies import MeanIou, Tally
from vidgen.evaluation.metrics.motion import Engine
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.temporal import Columns, columns_of
from vidgen.evaluation.report import Difference, Finding, Gate, MapDetails, MetricValue, Provenance, Report, Verdict
from vidgen.media import paths
from vidgen.media.labels import IGNORED
from vidgen.media.maps import LabelMaps, list_maps
from vidgen.media.partners import describe_size
from vidgen.media.stills import match_names
from vidgen.system import progress

_METERS: dict[str, type[MapMeter]] = {"labels": LabelMeter, "depth": DepthMeter, "matte": MatteMeter}
_MAX_FROZEN_SHARE = 0.4
"""Maps that are only renewed in every other frame exceed it."""
_MAX_ASPECT_DIFFERENCE = 0.02
_FINDINGS = "the search for flicker"
_WHY_NONE = {
    **{name: f"needs more than {length} frames" for name, length in WINDOWS.items()},
    "tcc": "no pixel counts, or the maps are smaller than its window of 11 pixels",
    "frozen_maps": "nothing moves enough to tell",
}


@dataclass(frozen=True)
class MeasuredClip:
    """What one pass over a clip gives.

    Attributes:
        tallies: of the chosen scores, and of `frozen_maps`.
        class_names: of the classes in the tallies.
        num_covered: for each score, and for the findings, how many frames have entered it.
    """

    clip: MapClip
    tallies: dict[str, Tally]
    class_names: dict[int, str]
    columns: Columns
    findings: list[Finding]
    remarks: list[str]
    is_blank: bool
    num_covered: dict[str, int]


def measure_clip(where: Any, options: MapOptions) -> MeasuredClip:
    """Measure the maps of one clip."""
    return _measure(MapClip(where, options), _create_engine(options))


def _measure(clip: MapClip, engine: Engine | None) -> MeasuredClip:
    chosen = clip.options.chosen_metrics()
    meter, finder = _METERS[clip.options.kind](clip, chosen), MapFinder(clip)
    rows: list[dict[str, float]] = []
    pairs = clip.pairs(engine, both_ways="opw_nvds" in chosen)
    for pair in progress.follow(pairs, f"measuring {clip.maps.source.name}", clip.num_frames - 1):
        if not rows:
            rows.append(meter.add_moment(pair.first))
        rows.append(meter.add_pair(pair) | meter.add_moment(pair.second) | finder.add(pair))
    tallies = {name: tally for name, tally in meter.tallies.items() if name in chosen} | {"frozen_maps": finder.frozen}
    classes = {
        class_ for tally in tallies.values() if isinstance(tally, MeanIou) for class_ in tally.in_reference + tally.in_other
    } - {IGNORED}
    namer = clip.sides or clip.maps
    names = {class_: namer.name_of(class_) for class_ in classes} if isinstance(namer, Sides | LabelMaps) else {}
    columns = {name: values for name, values in columns_of(rows).items() if name in chosen}
    remarks = [*meter.remarks(), *_stretching(clip)]
    if finder.inspected and (num_left := clip.num_frames - len(finder.inspected)):
        remarks.append(f"flicker could not be looked for in {num_left} maps, whose footage cannot be followed")
    covered = {name: _num_covered(name, rows, clip) for name in chosen} | {_FINDINGS: len(finder.inspected)}
    return MeasuredClip(clip, tallies, names, columns, finder.findings(), remarks, finder.is_blank, covered)


def _num_covered(name: str, rows: Sequence[Mapping[str, float]], clip: MapClip) -> int:
    """Count the frames that a score covers. Truth may be sparse on purpose, so a score against it covers the frames without any."""
    measured = {index for index, row in enumerate(rows) if math.isfinite(row.get(name, math.nan))}
    if name == "frozen_maps":  # where nothing moves, nothing is frozen
        return clip.num_frames
    if "target" in MAP_METRICS[clip.options.kind][name].needs:
        return clip.num_frames - sum(math.isnan(row.get(name, 0)) for row in rows) if measured else 0
    return len(measured | {index - 1 for index in measured})


def _stretching(clip: MapClip) -> list[str]:
    size = clip.maps.source.size
    return [
        f"the maps are {describe_size(size)} and the {role} {describe_size(other.size)}; they count as stretched, not as cropped"
        for role, other in clip.companions.items()
        if abs(size[0] * other.size[1] / (size[1] * other.size[0]) - 1) > _MAX_ASPECT_DIFFERENCE
    ]


def _create_engine(options: MapOptions) -> Engine | None:
    """Return the engine that estimates the flow; None if files have it, or there is no footage."""
    if options.source is None or options.flow_files is not None:
        return None
    return Engine.create(options.flow, options.flow_weights, fast=options.fast)


def evaluate_maps(maps: Any, *, compare: Mapping[str, Any] | None = None, **options: Any) -> Report:
    """Measure label maps, depth or mattes with the scores of their field.

    Args:
        maps: a path, a tensor, an array [T,H,W] or a list of maps. The clips in a folder of clips are pooled.
        compare: other maps of the same footage, by name, to measure in the same way and rank.
        options: those of `MapOptions`, among them `kind` and `source`.

    Raises:
        InputError: an input cannot be read, or does not belong to the maps.
        ConfigError: an option is wrong, or a score lacks its footage or truth.
    """
    settings = MapOptions(**options)
    settings.chosen_metrics()
    gates = [Gate.parse(text) for text in settings.fail_if]
    engine = _create_engine(settings)
    opened = [(where, _open_clips(where, settings)) for where in (maps, *(compare or {}).values())]
    if settings.labels != "ids":
        sets = [[clip.sides for clip in clips.values() if clip.sides is not None] for _, clips in opened]
        for sides in sets:
            match_classes(sides)
        ignore_unlabeled([each for sides in sets for each in sides])  # alike for all that are compared
    reports = []
    for where, clips in opened:
        measured = {name: _measure(clip, engine) for name, clip in clips.items()}
        reports.append(_gated(_report(where, measured, settings, engine), measured, gates, settings))
    report, *others = reports
    compared = dict(zip(compare or {}, others, strict=True))
    return report.compared_with(
        compared,
        comparisons={name: _differences(report, other) for name, other in compared.items()},
        ranking=rank({name_of(maps): report, **compared}) if compared else None,
    )


def _gated(report: Report, clips: Mapping[str, MeasuredClip], gates: Sequence[Gate], settings: MapOptions) -> Report:
    missed = {gate: reason for gate in gates if (reason := gate.fault(report.metrics))}
    faults = list(missed.values())
    if gates or settings.fail_on_findings:  # frozen maps pass any gate on steadiness
        faults += report.reasons
    if settings.fail_on_findings and report.findings:
        faults.append(f"found {report.list_findings()}")
    unchecked = [reason for gate, reason in missed.items() if gate.is_undecided(report.metrics)]
    passed = [gate.key for gate in gates if gate not in missed] + [_FINDINGS] * settings.fail_on_findings
    gaps = [gap for check in dict.fromkeys(passed) if (gap := _gap(check, clips))]
    gaps += [damage for each in clips.values() if passed and (damage := each.clip.maps.source.damage)]
    return report.model_copy(update={"faults": faults + gaps, "unchecked": unchecked + gaps})


def _gap(check: str, clips: Mapping[str, MeasuredClip]) -> str | None:
    """Say which frames and clips a score, or the search for flicker, does not cover."""
    counts = {name: (each.num_covered[check], each.clip.num_frames) for name, each in clips.items()}
    parts = [f"{covered} of {total} frames{name and f' of {name}'}" for name, (covered, total) in counts.items() if covered < total]
    return f"{check} covers only {paths.few(parts, 3)}" if parts else None


def _differences(report: Report, other: Report) -> dict[str, Difference]:
    values = {key: (entry.value, other[key]) for key, entry in report.metrics.items() if is_contest(key, entry.better)}
    return {
        key: Difference(value=theirs, difference=None if ours is None or theirs is None else ours - theirs, low=None, high=None)
        for key, (ours, theirs) in values.items()
    }


# --- data sets ------------------------------------------------------------------------------------------------------------


def _open_clips(where: Any, options: MapOptions) -> dict[str, MapClip]:
    """Open each clip with its own footage, truth and flow, so that all refusals come before the work."""
    found = list_maps(where) if isinstance(where, str | Path) else []
    if len(found) < 2:
        own = {
            role: _only_clip(place) for role in ("source", "target", "valid_masks") if (place := getattr(options, role)) is not None
        }
        return {"": MapClip(found[0] if found else where, replace(options, **own))}
    companions: dict[str, dict[str, Path]] = {}
    for role in ("source", "target", "valid_masks", "flow_files", "backward_flow_files", "cameras"):
        if (place := getattr(options, role)) is not None:
            holds_clips = role in ("source", "target", "valid_masks")
            companions[role] = _by_name(list_maps(place) if holds_clips else _entries(place))
    companions = match_names({"maps": _by_name(found), **companions})
    clips = {}
    for name, clip in companions.pop("maps").items():
        for role, named in companions.items():
            if name not in named:
                lacks = f"has nothing for the clip {paths.display(name)}; it has {paths.few(list(named), 3)}"
                raise InputError(f"`{role}` {paths.display(getattr(options, role))}: {lacks}", hint="give it an entry of that name")
        partners: dict[str, Any] = {role: named[name] for role, named in companions.items()}
        clips[name] = MapClip(clip, replace(options, **partners))
    return clips


def _only_clip(where: Any) -> Any:
    if not isinstance(where, str | Path):
        return where
    first, *others = list_maps(where)
    if others:
        hint = "name the one that belongs to them, or the folder with the maps of all clips"
        raise InputError(f"{paths.display(where)}: holds {len(others) + 1} clips, but the maps are one clip", hint=hint)
    return first


def _entries(where: str | Path) -> list[Path]:
    place = paths.expanded(where)
    return paths.list_folder(Path(place)) if os.path.lexists(place) or not paths.is_glob(place) else paths.matching_glob(place)


def _by_name(clips: Sequence[Path]) -> dict[str, Path]:
    """Name clips by the parts in which their paths differ: `a` for `data/a/mask` and `b` for `data/b/mask`."""
    places = [Path(paths.split_cut(os.fspath(clip))[0]) for clip in clips]
    parts = [(place if place.is_dir() else place.with_suffix("")).parts for place in places]
    for end, rest in ((0, slice(1, None)), (-1, slice(-1))):
        while parts and min(map(len, parts)) > 1 and len({own[end] for own in parts}) == 1:
            parts = [own[rest] for own in parts]
    named = {"/".join(own): clip for own, clip in zip(parts, clips, strict=True)}
    if len(named) < len(clips):
        twin = next(clip for clip in clips if clip not in named.values())
        raise InputError(f"{paths.display(twin)}: another clip has the same name", hint="choose one format with a glob")
    return named


# --- the report -----------------------------------------------------------------------------------------------------------


def _report(where: Any, clips: Mapping[str, MeasuredClip], options: MapOptions, engine: Engine | None) -> Report:
    if len({each.clip.maps.table for each in clips.values() if isinstance(each.clip.maps, LabelMaps)}) > 1:
        numbers: dict[str, int] = {}
        clips = {name: _renumbered(each, numbers) for name, each in clips.items()}
    first, chosen = next(iter(clips.values())), options.chosen_metrics()
    tallies = first.tallies
    if is_pooled := len(clips) > 1:
        tallies = {name: type(tally)() for name, tally in tallies.items()}
        for measured in clips.values():
            for name, tally in tallies.items():
                tally.pool(measured.tallies[name])
    names = {class_: name for measured in clips.values() for class_, name in measured.class_names.items()}
    details = MapDetails(
        kind=options.kind,
        classes={
            key: {names[class_]: iou for class_, iou in tally.by_class().items()}
            for key, tally in tallies.items()
            if isinstance(tally, MeanIou)
        },
        clips={name: {key: _finite(own.tallies[key].value) for key in chosen} for name, own in clips.items() if is_pooled},
    )
    reasons = []
    if (frozen := tallies["frozen_maps"].value) > _MAX_FROZEN_SHARE:
        reasons.append(f"{frozen:.0%} of the maps stand still while the scene moves, which flatters their temporal scores")
    if all(measured.is_blank for measured in clips.values()):
        reasons.append("each map has only one value, which flatters their temporal scores")
    remarks = list(dict.fromkeys(remark for measured in clips.values() for remark in measured.remarks))
    findings = [
        finding.model_copy(update={"clip": name or None}) for name, measured in clips.items() for finding in measured.findings
    ]
    return Report(
        metrics={name: _entry(name, tallies[name], options) for name in chosen},
        verdict=Verdict(rankable=not reasons, reasons=reasons, remarks=remarks),
        findings=sorted(findings, key=lambda finding: -(finding.spoiled or 0)),
        maps=details,
        provenance=_provenance(where, list(clips.values()), options, engine),
        per_frame={} if is_pooled else first.columns,
    )


def _renumbered(measured: MeasuredClip, numbers: dict[str, int]) -> MeasuredClip:
    """Number the classes of a clip by their names, so that clips with different tables can be pooled."""
    new = {class_: numbers.setdefault(name, len(numbers)) for class_, name in measured.class_names.items()}
    tallies = {key: tally.renumbered(new) if isinstance(tally, MeanIou) else tally for key, tally in measured.tallies.items()}
    return replace(measured, tallies=tallies, class_names={new[class_]: name for class_, name in measured.class_names.items()})


def _finite(value: float) -> float | None:
    return value if math.isfinite(value) else None


def _score_of(name: str, tally: Tally) -> Score:
    """Return the score of a tally, or why it has none."""
    return Score.of(tally.value, tally.count, tally.num_skipped, _WHY_NONE.get(name, "no pixel counts"))


def _entry(name: str, tally: Tally, options: MapOptions) -> MetricValue:
    return MetricValue.of(name, _score_of(name, tally)).model_copy(update={"follows": MAP_METRICS[options.kind][name].follows})


def _provenance(where: Any, clips: Sequence[MeasuredClip], options: MapOptions, engine: Engine | None) -> Provenance:
    clip = clips[0].clip
    flow = engine.name if engine else None if options.flow_files is None else f"the files in {place_of(options.flow_files)}"
    size = list(clip.maps.source.size) if len({each.clip.maps.source.size for each in clips}) == 1 else None
    return Provenance(
        output=place_of(where),
        source=None if options.source is None else place_of(options.source),
        target=None if options.target is None else place_of(options.target),
        flow=flow,
        flow_from=None if flow is None else "source",
        size=size,
        own_size=size,
        strides=[1],
        num_frames=sum(each.clip.num_frames for each in clips),
        frame_rate=clip.frame_rate,
        fps=None,
        versions={module.__name__: module.__version__ for module in (vidgen, torch, np, cv2)},
        weights={},
        segmenter=None,
        content_sha256={},
    )
