"""The comparison of models as a paper needs it: a table in CSV, Markdown and LaTeX, and a plot of the drift."""

import re
from collections.abc import Sequence

from vidgen.app.pages.plots import drift_of_models
from vidgen.errors import printable
from vidgen.evaluation.intervals import CONFIDENCE, Estimate
from vidgen.evaluation.kinds import DRIFT, KINDS
from vidgen.evaluation.model_comparison import ModelComparison, with_margin
from vidgen.evaluation.report import CONSISTENCY, STEADINESS
from vidgen.media.tables import to_csv

_ARROWS = {STEADINESS: " ↑", CONSISTENCY: " ↑", DRIFT: " ↓"}
_LATEX = {
    **{sign: f"\\{sign}" for sign in "&%$#_{}"},
    **{sign: f"{{{sign}}}" for sign in "[*-"},  # or else they belong to the line break before them, or to a dash
    "\\": r"\textbackslash{}",
    "~": r"\textasciitilde{}",
    "^": r"\textasciicircum{}",
    "<": r"\textless{}",
    ">": r"\textgreater{}",
    "|": r"\textbar{}",
    "±": r"$\pm$",
    "↑": r"$\uparrow$",
    "↓": r"$\downarrow$",
}
_LAST_LATIN = 0xFF


def paper_files(comparison: ModelComparison) -> dict[str, bytes]:
    """Make the files, by name. There is no plot if no model has a drift."""
    tables = {"table.csv": _csv(comparison), "table.md": _markdown(comparison), "table.tex": _latex(comparison)}
    files = {name: text.encode("utf-8", "replace") for name, text in tables.items()}
    counted = comparison.values(DRIFT)
    curves = {
        row.name: [report.drift_curves for clip, report in comparison.reports_of(row.name).items() if clip in counted[row.name]]
        for row in comparison.rows
        if row.name in counted
    }
    if curves:
        files |= {"drift.pdf": drift_of_models(curves, "pdf"), "drift.png": drift_of_models(curves, "png")}
    return files


def _csv(comparison: ModelComparison) -> str:
    def cells(estimate: Estimate | None) -> list[float | None]:
        if estimate is None:
            return [None, None, None, 0]
        bounds = [None, None] if estimate.interval is None else [round(bound, 3) for bound in estimate.interval]
        return [round(estimate.mean, 3), *bounds, estimate.num_clips]

    names = [*comparison.keys, *(f"share_{kind}" for kind in comparison.rows[0].findings)]
    heading = ["model", "place", *(name + suffix for name in names for suffix in ("", "_low", "_high", "_clips"))]
    rows = [
        [row.name, row.place, *(cell for each in (*row.scores.values(), *row.findings.values()) for cell in cells(each))]
        for row in comparison.rows
    ]
    return to_csv([heading, *rows])


def _cells(comparison: ModelComparison) -> list[list[str]]:
    """Give the heading and the rows, as plain text."""
    scores = [key.capitalize() + _ARROWS.get(key, "") for key in comparison.keys]
    kinds = [f"{KINDS[kind].title.capitalize()} (%)" for kind in comparison.rows[0].findings]
    rows = [
        [printable(row.name), *map(with_margin, row.scores.values()), *(f"{100 * each.mean:.0f}" for each in row.findings.values())]
        for row in comparison.rows
    ]
    return [["Model", *scores, *kinds], *rows]


def _caption(comparison: ModelComparison) -> str:
    count = len(comparison.clips)
    sentences = [f"Means over {count} {'prompt' if count == 1 else 'prompts'}, with {CONFIDENCE:.0%} confidence intervals."]
    if comparison.rows[0].findings:
        sentences.append("Percentages are the shares of clips with a moderate or severe finding of that kind.")
    return " ".join([*sentences, comparison.conclusion()])


def _markdown(comparison: ModelComparison) -> str:
    def escaped(text: str) -> str:
        return re.sub(r"[\\`*_\[\]<>|&$~#]", r"\\\g<0>", text)

    heading, *rows = ["| " + " | ".join(map(escaped, row)) + " |" for row in _cells(comparison)]
    rule = "|---|" + "--:|" * (len(comparison.keys) + len(comparison.rows[0].findings))
    return "\n".join([heading, rule, *rows, "", "\n\n".join(map(escaped, [_caption(comparison), *comparison.notes()])), ""])


def _latex(comparison: ModelComparison) -> str:
    def escaped(text: str) -> str:
        """Characters that pdfLaTeX would stop at become their code points."""
        return "".join(_LATEX.get(sign, sign if ord(sign) <= _LAST_LATIN else f"(U+{ord(sign):04X})") for sign in text)

    def line(cells: Sequence[str]) -> str:
        return " & ".join(cells) + r" \\"

    heading, *rows = ([escaped(cell) for cell in row] for row in _cells(comparison))
    first_kind = 1 + len(comparison.keys)
    heading[first_kind:] = [rf"\rotatebox{{90}}{{{title}}}" for title in heading[first_kind:]]
    lines = [
        r"% Needs \usepackage{booktabs,graphicx}.",
        *(f"% {note}" for note in comparison.notes()),
        r"\begin{table*}",
        r"\centering\small",
        rf"\caption{{{escaped(_caption(comparison))}}}",
        r"\smallskip",
        r"\resizebox{\ifdim\width>\linewidth\linewidth\else\width\fi}{!}{%",
        rf"\begin{{tabular}}{{l{'r' * (len(heading) - 1)}}}",
        r"\toprule",
        line(heading),
        r"\midrule",
        *map(line, rows),
        r"\bottomrule",
        r"\end{tabular}}",
        r"\end{table*}",
    ]
    return "\n".join([*lines, ""])
