"""The comparison of models as a paper needs it: a table in CSV, Markdown and LaTeX, and a plot of the drift."""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from vidgen.app.pages.plots import drift_of_models
from vidgen.errors import InputError, printable
from vidgen.evaluation.intervals import CONFIDENCE, Estimate
from vidgen.evaluation.kinds import DRIFT, REPETITION, STANDSTILL
from vidgen.evaluation.metrics.drift import DECAYED
from vidgen.evaluation.model_comparison import ModelComparison, with_interval
from vidgen.evaluation.ranking import formula_conflict
from vidgen.evaluation.rates import MIN_COMMON_RATE, rates_differ
from vidgen.evaluation.report import (
    CONSISTENCY,
    DECAY_ONSET,
    FORMULA_SETS,
    INSPECTED_SCORES,
    MOTION,
    MOTION_LOSS,
    STEADINESS,
    Inspection,
    Report,
)
from vidgen.media.tables import to_csv

_SCORES = {
    STEADINESS: ("Steadiness", "↑"),
    CONSISTENCY: ("Consistency", "↑"),
    DRIFT: ("Drift", "↓"),
    DECAY_ONSET: ("Decay onset (s)", "↑"),
    MOTION: ("Motion", ""),
    MOTION_LOSS: ("Motion loss (%)", "↓"),
}
_KINDS = {
    DRIFT: "Decayed look",
    "frozen": "Frozen",
    STANDSTILL: "Halting",
    REPETITION: "Repeating",
    "blank_frames": "Blank",
    "brightness_flicker": "Flickering",
    "color_flicker": "Flickering in color",
}
"""The findings that are reliable enough to print. The CSV file has further ones."""
_FEW_PROMPTS = 6
_NUM_TIMES = 51
_LATEX = {
    **{sign: f"\\{sign}" for sign in "&%$#_{}"},
    **{sign: f"{{{sign}}}" for sign in "[*-"},  # or else they belong to the line break before them, or to a dash
    "\\": r"\textbackslash{}",
    "~": r"\textasciitilde{}",
    "^": r"\textasciicircum{}",
    "<": r"\textless{}",
    ">": r"\textgreater{}",
    "|": r"\textbar{}",
    "\N{MULTIPLICATION SIGN}": r"$\times$",
    "↑": r"$\uparrow$",
    "↓": r"$\downarrow$",
}
_LAST_LATIN = 0xFF


class _Column(NamedTuple):
    """The `arrow` points to the better values. Each cell has a value for a model, and maybe an interval."""

    title: str
    arrow: str
    cells: list[tuple[str, str]]

    def is_best(self, value: str) -> bool:
        """Tell whether no model is better as printed, and some model is worse."""
        numbers = {float(text) for text, _ in self.cells if text != "-"}
        return (
            bool(self.arrow) and len(numbers) > 1 and value != "-" and float(value) == (max if self.arrow == "↑" else min)(numbers)
        )


def paper_files(comparison: ModelComparison) -> dict[str, bytes]:
    """Make the files, by name. There is no plot if no model has a drift.

    Raises:
        InputError: stored scores were measured by different formulas, or at different frame rates.
    """
    for key in INSPECTED_SCORES:
        if conflict := formula_conflict(comparison.reports.values(), key):
            raise InputError(
                f"`paper`: the models cannot be compared: {conflict}", hint="store the scores with `out` and `overwrite`"
            )
    rates = [min(own) for name in comparison.names if (own := _compared_rates(comparison.reports_of(name).values()))]
    if comparison.is_stored and rates_differ(rates) and min(rates) >= MIN_COMMON_RATE:
        hint = f"store all scores again, with `compare_fps` {min(rates):.5g} and `overwrite`"
        raise InputError(f"`paper`: the models were measured at {_span(rates)} fps, which favors the higher rate", hint=hint)
    tables = {"table.csv": _csv(comparison), "table.md": _markdown(comparison), "table.tex": _latex(comparison)}
    files = {name: text.encode("utf-8", "replace") for name, text in tables.items()}
    if curves := _curves(comparison):
        marks_decay = _has_one_scale(comparison)
        files |= {f"drift.{kind}": drift_of_models(curves, kind, marks_decay=marks_decay) for kind in ("pdf", "png")}
    return files


def _curves(comparison: ModelComparison) -> dict[str, dict[float, Estimate]]:
    """Give each model's mean drift by seconds, where it covers as many prompts as the table does."""
    finals = {row.name: final for row in comparison.rows if (final := row.scores.get(DRIFT))}
    curves: dict[str, dict[float, Estimate]] = {name: {} for name in finals}
    end = (
        min(comparison.scores.common_seconds, comparison.scores.lengths[1])
        if _has_one_scale(comparison)
        else comparison.scores.lengths[0]
    )
    for seconds in np.linspace(0, end, _NUM_TIMES).tolist() if finals else ():
        for name, mean in comparison.means(f"{DRIFT}@{seconds}").items():
            if name in finals and mean.num_clips == finals[name].num_clips:
                curves[name][seconds] = mean
    return {name: curve for name, curve in curves.items() if curve}


def _inspections(comparison: ModelComparison) -> list[Inspection]:
    return [report.inspection for report in comparison.reports.values() if report.inspection]


def _has_one_scale(comparison: ModelComparison) -> bool:
    """Tell whether a drift of `DECAYED` is a finding. In version 1, it may be only new scenery."""
    return all(each.formulas.get(DRIFT, 1) > 1 for each in _inspections(comparison))


def _compared_rates(reports: Iterable[Report]) -> list[float]:
    timed = [each for each in reports if each.provenance.frame_rate and each.steadiness is not None]
    return [each.inspection.compared_rate or each.inspection.frame_rate for each in timed if each.inspection]


def _span(values: Sequence[float]) -> str:
    return " to ".join(dict.fromkeys(f"{round(value, 1):g}" for value in (min(values), max(values))))


def _counted(counts: Sequence[int], noun: str) -> str:
    return f"{_span(counts)} {noun}{'' if max(counts) == 1 else 's'}"


def _csv(comparison: ModelComparison) -> str:
    def cells(estimate: Estimate | None) -> list[float | None]:
        if estimate is None:
            return [None, None, None, 0, 0]
        bounds = [None, None] if estimate.interval is None else [round(bound, 3) for bound in estimate.interval]
        return [round(estimate.mean, 3), *bounds, estimate.num_clips, estimate.num_prompts]

    names = [*comparison.scores.keys, *(f"share_{kind}" for kind in [*comparison.rows[0].findings, "failed"])]
    heading = ["model", "place", *(name + suffix for name in names for suffix in ("", "_low", "_high", "_clips", "_prompts"))]
    rows = [
        [
            row.name,
            row.place,
            *(cell for each in (*row.scores.values(), *row.findings.values(), row.failed) for cell in cells(each)),
        ]
        for row in comparison.rows
    ]
    return to_csv([heading, *rows])


def _title(comparison: ModelComparison, key: str) -> str:
    name, _, seconds = key.partition("@")
    if name == DRIFT and not seconds and any("@" in other for other in comparison.scores.keys):
        seconds = _span(comparison.scores.lengths[:1])
    return _SCORES[name][0] + (f" at {seconds} s" if seconds else "")


def _columns(comparison: ModelComparison) -> Iterator[_Column]:
    rows = comparison.rows
    for key in comparison.scores.keys:
        cells = [with_interval(row.scores[key]).partition(" ")[::2] for row in rows]
        yield _Column(_title(comparison, key), _SCORES[key.partition("@")[0]][1], cells)
    shares = {title: [row.findings[kind] for row in rows] for kind, title in _KINDS.items() if kind in rows[0].findings}
    if comparison.scores.failures:
        shares["Failed"] = [row.failed for row in rows]
    for title, estimates in shares.items():
        yield _Column(f"{title} (%)", "↓", [(f"{100 * each.mean:.0f}", "") for each in estimates])


def _caption(comparison: ModelComparison) -> str:
    return " ".join([*_coverage(comparison), _conditions(comparison), *_meanings(comparison), *_ranking(comparison)])


def _coverage(comparison: ModelComparison) -> Iterator[str]:
    """Count the prompts and the clips of the means, and those that are left out."""
    means = {
        key: found for key in comparison.scores.keys if (found := [each for row in comparison.rows if (each := row.scores[key])])
    }
    first = next(iter(means.values()), [comparison.rows[0].failed])
    count = first[0].num_prompts
    intervals = f", with {CONFIDENCE:.0%} intervals from resampling the prompts" if count > 1 else ""
    intervals += " (of so few, about their range)" * (1 < count < _FEW_PROMPTS)
    yield f"Means over {_counted([count], 'prompt')} ({_counted([each.num_clips for each in first], 'clip')} per model){intervals}."
    for key, (mean, *_) in means.items():
        if mean.num_prompts != count:
            yield f"{_title(comparison, key)} covers {_counted([mean.num_prompts], 'prompt')}."
    if comparison.unpaired:
        yield f"Left out for lack of the same prompt in all models: {_counted([len(comparison.unpaired)], 'clip')}."


def _conditions(comparison: ModelComparison) -> str:
    """Say at which length, rate and size the clips were scored, and by which formula."""
    scores, inspections = comparison.scores, _inspections(comparison)
    what = f"Whole clips of {_span(scores.lengths)} s"
    if scores.is_cut:
        what = f"The first {_span([scores.common_seconds])} s of clips of {_span(scores.lengths)} s"
    own = [each.frame_rate for each in inspections]
    rates = _span(_compared_rates(comparison.reports.values()) or own)
    rate = f"{_span(own)} fps"
    if rates != _span(own):
        rate += f" and again at {rates} fps, where the lower steadiness and consistency count"
    sizes = sorted({tuple(size[::-1]) for report in comparison.reports.values() if (size := report.provenance.own_size)})
    extremes = dict.fromkeys("\N{MULTIPLICATION SIGN}".join(map(str, size)) for size in sizes[:1] + sizes[-1:])
    pixels = f" ({' to '.join(extremes)} pixels)" if sizes else ""
    formula = next((number for number, versions in FORMULA_SETS.items() if versions == inspections[0].formulas), None)
    version = f"formula {formula}" if formula else "an earlier formula"
    return f"{what}{pixels} are scored by {version} of vidgen, at {rate}."


def _meanings(comparison: ModelComparison) -> Iterator[str]:
    keys = comparison.scores.keys
    if DRIFT in keys and _has_one_scale(comparison):
        yield f"A clip's look has decayed if its drift reaches {DECAYED:g} of 100; subjects that morph may stay below that."
    if DECAY_ONSET in keys:
        yield f"A clip without decay counts with an onset of {_span(comparison.scores.lengths[:1])} s."
    if count := len(comparison.scores.failures):
        yield f"A missing, unreadable, blank or otherwise failed clip counts with the worst scores ({count} in all)."
    if MOTION in keys:
        yield "Motion is in percent of the shorter side per second."
    if MOTION_LOSS in keys:
        yield "Motion loss compares the end with the start, and is negative for a gain."
    if titles := [title for kind, title in _KINDS.items() if kind in comparison.rows[0].findings]:
        yield f"The shares of clips ({', '.join(titles).lower()}) count moderate and severe findings."
    yield "The best values are bold."


def _ranking(comparison: ModelComparison) -> Iterator[str]:
    if sum(row.place is not None for row in comparison.rows) < 2:
        return
    pairs = ", or ".join(" from ".join(map(printable, pair)) for pair in comparison.within_chance())
    test = f"cannot tell {pairs}" if pairs else "tells all of them apart"
    yield f"Models are ordered by {comparison.rank_by}, in which a paired t-test {test}."
    yield from comparison.doubts()


def _markdown(comparison: ModelComparison) -> str:
    def escaped(text: str) -> str:
        return re.sub(r"[\\`*_\[\]<>|&$~#]", r"\\\g<0>", text)

    table = [["Model", "---", *(escaped(printable(row.name)) for row in comparison.rows)]]
    for column in _columns(comparison):
        cells = [f"{f'**{value}**' if column.is_best(value) else value} {interval}".strip() for value, interval in column.cells]
        table.append([f"{column.title} {column.arrow}".strip(), "--:", *cells])
    lines = ["| " + " | ".join(row) + " |" for row in zip(*table, strict=True)]
    return "\n".join([*lines, "", "\n\n".join(map(escaped, [_caption(comparison), *comparison.notes()])), ""])


def _latex(comparison: ModelComparison) -> str:
    def escaped(text: str) -> str:
        """Characters that pdfLaTeX would stop at become their code points."""
        return "".join(_LATEX.get(sign, sign if ord(sign) <= _LAST_LATIN else f"(U+{ord(sign):04X})") for sign in text)

    def line(cells: Iterable[str]) -> str:
        return " & ".join(cells) + r" \\"

    def signed(text: str) -> str:
        return re.sub(r"-(?=\d)", "$-$", text)

    columns = list(_columns(comparison))
    titles = [f"{column.title} {column.arrow}".strip().partition(" ")[::2] for column in columns]
    heading = [line([first, *map(escaped, words)]) for first, words in zip(("", "Model"), zip(*titles, strict=True), strict=True)]
    rows = []
    for place, row in enumerate(comparison.rows):
        values, intervals = zip(*(column.cells[place] for column in columns), strict=True)
        marked = [rf"\textbf{{{value}}}" if column.is_best(value) else value for column, value in zip(columns, values, strict=True)]
        rows.append(line([escaped(printable(row.name)), *map(signed, marked)]))
        if any(intervals):
            rows.append(line(["", *(each and rf"{{\scriptsize {signed(each)}}}" for each in intervals)]) + "[2pt]")
    lines = [
        r"% Needs \usepackage{booktabs,graphicx}.",
        *(f"% {note}" for note in comparison.notes()),
        r"\begin{table*}",
        r"\centering\small",
        rf"\caption{{{escaped(_caption(comparison))}}}",
        r"\label{tab:temporal-quality}",
        r"\smallskip\setlength{\tabcolsep}{4pt}",
        r"\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{%",
        rf"\begin{{tabular}}{{l{'c' * len(columns)}}}",
        r"\toprule",
        *heading,
        r"\midrule",
        *rows,
        r"\bottomrule",
        r"\end{tabular}}",
        r"\end{table*}",
    ]
    return "\n".join([*lines, ""])
