"""A report in plain words: is the video steady, and if not, what is wrong, when and where."""

from pathlib import Path

import numpy as np

from vidgen.errors import printable
from vidgen.evaluation.kinds import DRIFT, KINDS, OBJECT_CHANGE
from vidgen.evaluation.metrics.drift import DECAYED, MIN_VIDEO_SECONDS
from vidgen.evaluation.ranking import VideoRanking, short_names
from vidgen.evaluation.report import ENDS_UNLIKE_START, STEADINESS, Finding, Inspection, Report, counted
from vidgen.evaluation.severity import MODERATE, are_slight, counts_in_steadiness, is_low, is_noise
from vidgen.system.platforms import quoted

MAX_LINES = 6
_BLURRED_SHARE = 0.8
"""Of the reference's detail, below which a video is said to be blurred."""
_WIDE_AREA, _WIDE_DEVIATION = 0.6, 0.22
"""Shares of the frame and of its sides, from which a fault is all over it. An even spread has a deviation of 0.29."""
_PLACES = (("top left", "top", "top right"), ("left", "center", "right"), ("bottom left", "bottom", "bottom right"))
_LOW_CONSISTENCY = "things do not keep their look"
_ESTIMATED = "was only compared with vidgen's own estimate of the camera"
_OUTLINES_UNCHECKED = f"the motion, which {_ESTIMATED}, since too few outlines move"
_BETWEEN_OUTLINES_UNCHECKED = f"motion that the labels do not show, such as the speed of the road, which {_ESTIMATED}"


def answer(report: Report) -> list[str]:
    """At most `MAX_LINES` sentences, the conclusion first; none if the video was not inspected."""
    if report.maps is not None:
        return _answer_on_maps(report)
    inspection = report.inspection
    if inspection is None:
        return []
    groups = report.grouped_findings()
    closing = [ranking_of(report).conclusion()] if report.compared else []
    limits = caveats(report)
    room = MAX_LINES - 1 - len(limits) - len(closing)
    lines = [sentence(group[0], len(group) - 1) for group in groups]
    if len(lines) > room:
        lines[room - 1 :] = [f"Also: {', '.join(group[0].title for group in groups[room - 1 :])}."]
    remarks = [f"Note: {remark}." for remark in report.verdict.remarks]
    lines += [*inspection.notes, *_against_reference(report, inspection), *remarks]
    if report.steadiness is not None and not inspection.has_color:
        lines.append("It has no color, so only brightness and texture count.")
    unchecked = [] if inspection.motion_from or report.provenance.source else ["motion against a source"]
    if inspection.motion_from == "label maps":
        unchecked += [_OUTLINES_UNCHECKED if inspection.outlines_followed is None else _BETWEEN_OUTLINES_UNCHECKED]
    if unchecked and report.is_judged and not groups:
        lines.append(f"Not checked: {'; '.join(unchecked)}.")
    lines += _kept_looks(report)
    return [_conclusion(report, inspection), *lines[:room], *limits, *closing]


def _answer_on_maps(report: Report) -> list[str]:
    groups = report.grouped_findings()
    maps = counted(report.provenance.num_frames, "map")
    if report.reasons:
        conclusion = f"Do not trust these scores: {'; '.join(report.reasons)}."
    elif report.findings:
        verdict = "Mostly steady" if are_slight(report.findings) else "Not steady"
        conclusion = f"{verdict}: {counted(len(report.findings), 'finding')} in {maps}."
    else:
        conclusion = f"No flicker found in {maps}." if report.provenance.flow else f"Finding flicker in {maps} needs their footage."
    lines = [(f"{printable(first.clip)}: " if first.clip else "") + sentence(first, len(others)) for first, *others in groups]
    if len(lines) >= MAX_LINES:
        lines[MAX_LINES - 2 :] = [f"Also: {', '.join(group[0].title for group in groups[MAX_LINES - 2 :])}."]
    return [conclusion, *lines, *(f"Note: {remark}." for remark in report.verdict.remarks)]


def caveats(report: Report) -> list[str]:
    """Say what the scores leave out of the findings, and whether objects were left unchecked."""
    lines = _beyond_the_score(report)
    inspection = report.inspection
    if inspection is not None and not inspection.melting and report.is_judged:
        unchecked = "Objects were not checked for melting" if report.objects or inspection.identity else "Objects were not checked"
        if report.drift is not None:
            return [*lines, "Objects were not checked for melting."]
        if (inspection.duration or 0) >= MIN_VIDEO_SECONDS:
            unchecked += ", nor was slow decay"
        lines.append(unchecked + (", since DINOv2 has not been downloaded." if inspection.lacks_network else "."))
    return lines


def remedy(report: Report, video: str) -> list[str]:
    """A sentence with the command that mends some of the findings; none if no command does."""
    mended = [finding for finding in report.findings if finding.remedy]
    if mended and report.maps is not None:
        return ["To reduce the flicker, give the maps and their footage to vidgen deflicker."]
    titles = " and ".join(dict.fromkeys(finding.title for finding in mended))
    return [printable(f"To reduce the {titles}: vidgen {mended[0].remedy} {quoted(Path(video))}")] if mended else []


def ranking_of(report: Report, rank_by: str = STEADINESS) -> VideoRanking:
    """A video among those that it was compared with."""
    output = report.provenance.output
    (name,) = short_names([Path(output)])
    return VideoRanking.of({output if name in report.compared else name: report, **report.compared}, rank_by=rank_by)


def sentence(finding: Finding, num_others: int = 0) -> str:
    """What is wrong, where, how much and when; `num_others` like it are mentioned."""
    if finding.kind == OBJECT_CHANGE:
        return _object_sentence(finding, num_others)
    if finding.kind == DRIFT:
        return _drift_sentence(finding, num_others)
    what = finding.title
    num_frames = round(finding.amount) if finding.unit == "frames" else finding.num_frames  # one of a GIF stands for several
    if finding.kind in KINDS:  # a later version may have more
        frames = counted(num_frames, "frame")
        what = KINDS[finding.kind].sentence.format(where=_where(finding), amount=max(finding.amount, 0), frames=frames)
    when = f"at {_time(finding.worst)}"
    if num_frames > 1:
        when = f"{_time(finding.start)} to {_time(finding.end)}" + ("" if finding.unit == "frames" else f", worst {when}")
    again = f"; {counted(num_others, 'more time')}" if num_others else ""
    overall = "" if finding.overall is None else f"; {finding.overall:.1f} over the whole video"
    return f"{what} ({finding.severity}; {when}{again}{overall})."


def _object_sentence(finding: Finding, num_others: int) -> str:
    how = "its appearance" if finding.colors is None else "from {} to {}".format(*finding.colors)
    what = KINDS[OBJECT_CHANGE].sentence.format(object=f"{finding.label} {finding.object_id}".capitalize(), how=how)
    others = f"; {num_others} more like it" if num_others else ""
    return printable(f"{what} at {_time(finding.worst)} ({finding.severity}{others}).")


def _drift_sentence(finding: Finding, num_others: int) -> str:
    *others, last = finding.changes or ["its look changes"]
    how = " and ".join(filter(None, [", ".join(others), last]))
    again = f"; {counted(num_others, 'more shot')}" if num_others else ""
    what = KINDS[DRIFT].sentence.format(start=_time(finding.start), how=how)
    return printable(f"{what} ({finding.severity}; worst at {_time(finding.worst)}{again}).")


def _kept_looks(report: Report) -> list[str]:
    if report.objects is None or not report.is_judged:
        return []
    if not report.objects:
        return ["The maps show no object that is large enough to be followed."]
    return [f"Objects that keep their appearance: {sum(not one.changes for one in report.objects)} of {len(report.objects)}."]


def _conclusion(report: Report, inspection: Inspection) -> str:
    num_frames = report.provenance.num_frames
    length = f"{counted(num_frames, 'frame')} ({_time(inspection.duration or num_frames / inspection.frame_rate)})"
    score = "" if report.steadiness is None else _score("Steadiness", report.steadiness, inspection.steadiness_cause)
    if inspection.withheld is not None:
        score = f" No steadiness score, since {inspection.withheld}."
    if report.consistency is not None:
        score += _score("Consistency", report.consistency, inspection.consistency_cause)
    elif inspection.consistency_withheld and report.steadiness is not None:
        score += f" No consistency score, since {inspection.consistency_withheld}."
    is_unexplained = (report.drift or 0) >= DECAYED and all(finding.kind != DRIFT for finding in report.findings)
    if is_unexplained:
        score += f" Drift {report.drift:.0f}, which may come from new scenery as well as from decay."
    elif report.drift is not None:
        score += f" Drift {report.drift:.0f}, where {DECAYED:.0f} or more suggests decay."
    if report.findings:
        return f"{_verdict_on_findings(report)}: {counted(len(report.findings), 'finding')} in {length}.{score}"
    if not report.is_judged:
        return f"Cannot tell from {length}.{score}"
    if is_low(report.steadiness):
        return f"Restless, although no single fault stands out in {length}.{score}"
    if is_unexplained or inspection.consistency_cause == ENDS_UNLIKE_START:
        return f"No fault found in {length}, but {ENDS_UNLIKE_START}.{score}"
    if is_low(report.consistency):
        return f"Little flicker, but {_LOW_CONSISTENCY} in {length}.{score}"
    last = " or popping" if report.drift is None else ", popping or drift"
    return f"Steady: no flicker, boiling or sticking texture, stutter{last} found in {length}.{score}"


def _verdict_on_findings(report: Report) -> str:
    """Call a video not steady only if its steadiness agrees. Faults that this score leaves out are named instead."""
    steadiness = report.steadiness
    if steadiness is None or is_low(steadiness):
        return "Mostly steady" if report.is_judged and steadiness is None and are_slight(report.findings) else "Not steady"
    if steadiness <= 100 * (1 - MODERATE) and not are_slight(list(filter(counts_in_steadiness, report.findings))):
        return "Not steady"
    others = ["it is noisy" if is_noise(each) else KINDS[each.kind].apart for each in _uncounted(report)]
    if not others and is_low(report.consistency):
        others = [_LOW_CONSISTENCY]
    return f"Little flicker, but {' and '.join(dict.fromkeys(filter(None, others)))}" if others else "Mostly steady"


def _uncounted(report: Report) -> list[Finding]:
    """List the findings that the steadiness leaves out, unless they are slight even together."""
    findings = [each for each in report.findings if each.kind in KINDS and not counts_in_steadiness(each)]
    return [] if are_slight(findings) else findings


def _score(name: str, points: float, cause: str | None) -> str:
    return f" {name} {points:.0f} of 100" + (f", since {cause}." if cause else ".")


def _beyond_the_score(report: Report) -> list[str]:
    """Explain a high steadiness beside findings that are more than slight."""
    titles = dict.fromkeys("noise" if is_noise(each) else KINDS[each.kind].title for each in _uncounted(report))
    if report.steadiness is None or is_low(report.steadiness) or not titles:
        return []
    text = f"Steadiness rates flicker and stutter, and hardly counts the {' or the '.join(titles)}."
    if report.consistency is not None and not is_low(report.consistency) and KINDS[DRIFT].title not in titles:
        text += " Consistency rates how things keep their look, on average over the whole video."
    return [text]


def _against_reference(report: Report, inspection: Inspection) -> list[str]:
    """Blur makes any video steadier, so it is always mentioned; what is good only if nothing is wrong."""
    name, sharpness = inspection.motion_from, report.get("sharpness_ratio")
    if name is None:
        return []
    is_footage = name == report.provenance.flow_from
    if is_footage and sharpness is not None and sharpness < _BLURRED_SHARE:
        return [f"It has only {sharpness:.0%} of the detail of the {name}, and blur hides unsteadiness."]
    if report.findings or not report.is_judged:
        return []
    if inspection.outlines_followed is not None:
        return [f"It moves like the {name}, and its texture follows {inspection.outlines_followed:.0%} of their outlines' motion."]
    if is_footage and sharpness is not None and report.reasons:
        return [f"But {report.reasons[0]}."]
    return [f"It moves like the {name}" + (f" and has {sharpness:.0%} of its detail." if is_footage and sharpness else ".")]


def _where(finding: Finding) -> str:
    if finding.label is not None:
        return (
            f"on {printable(finding.label)}"
            if finding.label.startswith(("class ", "color "))
            else f"on the {printable(finding.label)}"
        )
    heat = finding.heat_map()
    places = (np.argwhere(heat >= heat.max() / 2) + 0.5) / heat.shape
    if finding.area > _WIDE_AREA or places.std(axis=0).min() > _WIDE_DEVIATION:
        return "across the frame"
    row, column = (3 * places.mean(axis=0)).astype(int)
    return f"at the {_PLACES[row][column]}"


def _time(seconds: float) -> str:
    minutes, rest = divmod(round(seconds, 1), 60)
    return f"{minutes:.0f}:{rest:04.1f}" if minutes else f"{rest:.1f} s"
