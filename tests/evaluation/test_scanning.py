"""Bars, cuts and scores come from one reading of a video."""

from pathlib import Path

import pytest

from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.test_findings import inspect, pan
from tools.benchmarks import corrupt
from vidgen.evaluation import scanning
from vidgen.evaluation.metrics import letterbox
from vidgen.media.frames import MappedSource, open_source


class Counting(MappedSource):
    num_decoded = 0

    def change(self, pixels):
        self.num_decoded += 1
        return pixels


@pytest.mark.mostly_long
@pytest.mark.parametrize(("change", "room", "num_decoded"), [(corrupt.unchanged, 3, 4), (corrupt.bars, 4, 4), (corrupt.bars, 3, 8)])
def test_frames_are_decoded_once_if_those_with_bars_fit_in_memory(tmp_path: Path, monkeypatch, change, room: int, num_decoded: int):
    monkeypatch.setattr(letterbox, "NUM_PROBE_FRAMES", 3)
    monkeypatch.setattr(scanning, "MAX_KEPT_FRAMES", room)
    video = open_source(saved(tmp_path / "video.mkv", change(pan(4))))
    frames, source = list(video), Counting(video)
    assert inspect(source).provenance.content_sha256 == inspect(frames).provenance.content_sha256
    assert source.num_decoded == num_decoded


def test_a_report_agrees_with_its_inspection_about_cuts():
    report = inspect(corrupt.cut(pan(6)))
    assert report.cuts == report.inspection.cuts == [3]
