"""Plots of drift over time: that of one video for pages, and that of several models for a paper."""

import io
import threading
import warnings
from collections.abc import Mapping, Sequence
from itertools import cycle
from typing import Literal

import matplotlib as mpl
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from vidgen.errors import printable
from vidgen.evaluation.intervals import Estimate
from vidgen.evaluation.metrics.drift import DECAYED
from vidgen.evaluation.report import DriftCurve

_GRAY = "#858585"
"""Legible on light and on dark pages."""
_COLORS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#000000")
"""Those of Okabe and Ito, which color-blind readers tell apart."""
_MARKERS = "os^Dv"
_SAVING = threading.Lock()
"""Matplotlib's settings and fonts belong to the process."""


def drift_of_video(curves: Sequence[DriftCurve], size_inches: tuple[float, float]) -> bytes:
    """Plot the curve of each shot, as a PNG with a transparent background."""
    figure, axes = _drift_axes(size_inches, _GRAY)
    for curve in curves:
        axes.plot(curve.times, curve.values, color=_COLORS[1], linewidth=2)
    axes.set(
        xlim=(0, max(1, *(curve.end for curve in curves))), ylim=(0, 1.1 * max(1.2 * DECAYED, *(max(c.values) for c in curves)))
    )
    return _saved(figure, "png", is_transparent=True)


def drift_of_models(models: Mapping[str, Mapping[float, Estimate]], kind: Literal["pdf", "png"], *, marks_decay: bool) -> bytes:
    """Plot the mean drift of each model, given by seconds, within its interval."""
    figure, axes = _drift_axes((5.0, 3.2), "black", marks_decay=marks_decay)
    lines = []
    for points, color, marker in zip(models.values(), cycle(_COLORS), cycle(_MARKERS)):
        times, means = list(points), [each.mean for each in points.values()]
        lows, highs = zip(*(each.interval or (each.mean, each.mean) for each in points.values()), strict=True)
        axes.fill_between(times, lows, highs, color=color, alpha=0.15, linewidth=0)
        marked = slice((len(times) - 1) % 5, None, 5)
        lines += axes.plot(times, means, color=color, marker=marker, markevery=marked, markersize=4, clip_on=False)
    axes.set(xlim=(0, max(map(max, models.values()))), ylim=(0, max(axes.get_ylim()[1], 1.2 * DECAYED)))
    legend = figure.legend(lines, list(map(printable, models)), loc="outside upper center", ncols=3, frameon=False)
    for text in legend.get_texts():
        text.set_parse_math(False)
    return _saved(figure, kind, is_transparent=False)


def _drift_axes(size_inches: tuple[float, float], ink: str, *, marks_decay: bool = True) -> tuple[Figure, Axes]:
    figure = Figure(size_inches, layout="constrained")
    axes = figure.subplots()
    if marks_decay:
        axes.axhline(DECAYED, color=_GRAY, linestyle="--", linewidth=0.8)
        axes.annotate("decay", (0.01, DECAYED), xycoords=axes.get_yaxis_transform(), color=_GRAY, va="bottom", fontsize="small")
    axes.set_xlabel("time (s)", color=ink)
    axes.set_ylabel("drift", color=ink)
    axes.tick_params(colors=ink)
    axes.spines[["top", "right"]].set_visible(False)
    axes.spines[:].set_color(ink)
    return figure, axes


def _saved(figure: Figure, kind: str, *, is_transparent: bool) -> bytes:
    content = io.BytesIO()
    with _SAVING, mpl.rc_context({"pdf.fonttype": 42}), warnings.catch_warnings():  # publishers refuse the default, Type 3
        warnings.filterwarnings("ignore", "Glyph .* missing")
        figure.savefig(content, format=kind, dpi=200, transparent=is_transparent)
    return content.getvalue()
