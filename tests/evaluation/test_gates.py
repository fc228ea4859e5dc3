"""A quality gate tells a bad video from a metric that could not be computed."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from tests.evaluation.test_measure import pan
from vidgen.errors import VidgenError
from vidgen.evaluation import evaluate
from vidgen.weights import lite0


def exit_code(frames: Any, *conditions: str, **options: Any) -> int:
    report = evaluate(frames, fail_if=conditions, findings=False, fast=True, cache=None, **options)
    with pytest.raises(VidgenError) as caught:
        report.enforce()
    assert bool(report.faults) == (caught.value.exit_code == 4)
    return caught.value.exit_code


def test_a_missing_network_is_no_bad_video(monkeypatch: pytest.MonkeyPatch) -> None:
    def offline(*_: object) -> None:
        raise lite0.MissingLite0Error("cannot be downloaded")

    monkeypatch.setattr("vidgen.evaluation.networks.load_pretrained", offline)
    assert exit_code(pan(2), "feature_distance>100", target=pan(2)) == 3


def test_a_missing_target_or_too_few_frames_are_no_bad_video() -> None:
    assert exit_code(pan(2), "psnr<30") == 3
    assert exit_code(pan(2), "flicker_global>1") == 3


def test_a_bad_video_still_fails() -> None:
    assert exit_code(pan(2), "psnr<30", "frame_diff>0") == 4
    assert exit_code(np.full_like(pan(2), 128), "warp_error_norm>3", source=pan(2)) == 4
