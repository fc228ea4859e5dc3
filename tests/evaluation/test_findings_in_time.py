"""Findings at the ends of a video, and in files whose frames have times of their own."""

from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from tests.evaluation.test_findings import inspect, kinds, pan
from tests.media_clips import write_clip
from tools.benchmarks import corrupt
from vidgen.evaluation import answer
from vidgen.media.frames import open_source


def test_frames_that_are_washed_out_are_found_at_the_end_too():
    finding = inspect(corrupt.wash(pan(16), 40)[::-1]).findings[0]
    assert (finding.kind, finding.worst_frame, finding.num_frames) == ("unsettled_end", 15, 4)


@pytest.mark.long
def test_a_black_half_is_a_fault_at_either_end_but_a_short_leader_is_none():
    half_black = corrupt.blackout(pan(16), 8)
    for frames, start in ((half_black, 8 / 25), (half_black[::-1], 0)):
        (finding,) = inspect(frames).findings
        assert (finding.kind, finding.start, finding.amount) == ("blank_frames", start, 8)
    assert kinds(corrupt.blackout(pan(12), 2)[::-1]) == []


def test_a_flash_is_reported_at_its_frame():
    frames = pan(16)
    frames[9] += np.minimum(255 - frames[9], 25)
    assert inspect(frames).findings[0].worst_frame == 9


@pytest.mark.parametrize("suffix", [".gif", ".webp", ".apng"])
@pytest.mark.mostly_long
def test_a_frame_that_is_shown_for_long_is_a_freeze(tmp_path: Path, suffix: str):
    path = tmp_path / f"clip{suffix}"
    first, *rest = map(Image.fromarray, pan(9)[:, ::2, ::2].copy())
    first.save(path, save_all=True, append_images=rest, duration=[60] * 4 + [1020] + [60] * 4, lossless=True, method=0)
    report = inspect(path)
    assert answer(report)[0].startswith("Not steady: 1 finding in 9 frames (1.5 s).")
    assert answer(report)[1] == "The video freezes for 16 frames (severe; 0.2 s to 1.3 s)."
    source = open_source(path)
    assert source.has_variable_rate()
    assert [source.index_at(Fraction(time, 100)) for time in (23, 24, 125, 126)] == [3, 4, 4, 5]


def test_findings_have_the_times_of_a_variable_rate(tmp_path: Path):
    times = [0, 2, 4, 6, 8, 10, 12, 15, 18, 21, 24, 27]
    write_clip(tmp_path / "clip.mkv", list(corrupt.pop(pan(12), 24)), pts=times)
    (finding,) = inspect(tmp_path / "clip.mkv").findings
    assert (finding.kind, finding.start, finding.end) == ("popping", pytest.approx(12 / 25), pytest.approx(15 / 25))
