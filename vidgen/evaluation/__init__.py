"""Quality of videos: measure them, compare them, read and write the results."""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from vidgen.evaluation.map_scores.measuring import evaluate_maps
    from vidgen.evaluation.measure import evaluate
    from vidgen.evaluation.model_comparison import compare_models
    from vidgen.evaluation.ranking import rank_videos
    from vidgen.evaluation.report import Report, read_reports
    from vidgen.evaluation.sentences import answer

__all__ = ["Report", "answer", "compare_models", "evaluate", "evaluate_maps", "rank_videos", "read_reports"]

_HOMES = {
    "Report": "report",
    "answer": "sentences",
    "compare_models": "model_comparison",
    "rank_videos": "ranking",
    "evaluate": "measure",
    "evaluate_maps": "map_scores.measuring",
    "read_reports": "report",
}


def __getattr__(name: str) -> Any:
    """Import what measuring needs on first use, so that reports are read without torch."""
    if name not in _HOMES:
        raise AttributeError(f"module 'vidgen.evaluation' has no attribute {name!r}")
    return getattr(importlib.import_module(f"vidgen.evaluation.{_HOMES[name]}"), name)
