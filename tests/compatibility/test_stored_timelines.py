"""Stored scores of formula 4 open whole, and still give their table. They are of a swaying photo, which decays in one clip."""

import json
from pathlib import Path

from vidgen.evaluation import compare_models, read_reports

STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "timelines"


def test_all_values_of_long_video_are_read() -> None:
    file = STORED / "decaying" / "cat.json"
    stored, read = json.loads(file.read_text(encoding="utf-8")), read_reports(file)[None].to_dict()
    for key in ("timeline", "drift_at", "decay_onset", "motion_loss", "drift_curves"):
        assert read[key] == stored[key]


def test_they_are_compared_at_the_shorter_length() -> None:
    comparison = compare_models(STORED / "decaying", STORED / "lasting", rank_by="drift")
    assert (comparison.scores.common_seconds, comparison.rows[0].name) == (6, "lasting")
    assert comparison.rows[1].scores["drift"].mean < comparison.reports["decaying/cat"].drift
