"""The scores of maps as text: side by side, by class, and by clip."""

from collections.abc import Mapping

from vidgen.errors import printable
from vidgen.evaluation.report import Report, aligned


def table(reports: Mapping[str, Report], *, in_detail: bool) -> list[str]:
    """Return lines with a column for each report; `in_detail` adds the scores of classes and of clips."""
    names, first = list(map(printable, reports)), next(iter(reports.values()))
    rows = [
        (key, *(_text(report[key]) for report in reports.values()), entry.better, entry.reason or _source_of(entry.follows))
        for key, entry in first.metrics.items()
    ]
    lines = aligned([("score", *names, "better", ""), *rows])
    details = [report.maps for report in reports.values() if report.maps is not None]
    for key in details[0].classes if in_detail else ():
        classes = dict.fromkeys(name for each in details for name in each.classes[key])
        by_class = [(printable(name), *(_text(each.classes[key].get(name)) for each in details)) for name in classes]
        lines += ["", *aligned([(f"{key} by class", *names), *by_class])]
    for name, each in zip(names, details, strict=True):
        if in_detail and each.clips:
            by_clip = [(printable(clip), *map(_text, scores.values())) for clip, scores in each.clips.items()]
            lines += ["", *aligned([(f"clips of {name}", *first.metrics), *by_clip])]
    left_out = [
        f"{name} is not ranked: {reason}."
        for name, report in zip(names, reports.values(), strict=True)
        for reason in report.reasons
    ]
    return [*lines, "", *first.method(), *(left_out if len(names) > 1 else [])]


def _text(value: float | None) -> str:
    return "-" if value is None else f"{value:.4g}"


def _source_of(follows: str | None) -> str:
    return "" if follows is None else f"as {follows}"
