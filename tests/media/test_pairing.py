"""Frames meet the partners that are shown at the same time, in the same shape and with the same colors."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

import vidgen
from tests.media.test_planning import video
from tests.media_clips import smooth_frames, write_clip
from vidgen.media.clock import at_rate
from vidgen.media.frames import open_source


@pytest.mark.parametrize(
    ("milliseconds", "fps", "expected"),
    [
        ([0, 50, 83, 133, 167, 217], Fraction(24000, 1001), [0, 1, 2, 3, 4, 5]),
        ([0, 47, 74, 125, 158, 200], Fraction(25), [0, 1, 2, 3, 4, 5]),
        ([0, 40, 80, 120, 160, 200], Fraction(25, 3), [0, 3]),
        ([0, 40, 80], Fraction(50), [0, 0, 1, 1, 2, 2]),
    ],
    ids=["soft telecine", "jitter", "slower", "faster"],
)
def test_frames_are_taken_by_their_times(tmp_path, milliseconds, fps, expected):
    path = write_clip(tmp_path / "a.mkv", smooth_frames(len(milliseconds)), time_base=Fraction(1, 1000), pts=milliseconds)
    assert [milliseconds.index(frame.pts) for frame in at_rate(open_source(path), fps, fps)] == expected


@pytest.mark.long
def test_two_untagged_videos_get_the_same_matrix(tmp_path):
    for name, size in (("large.mp4", (1280, 720)), ("small.mp4", (640, 360))):
        write_clip(tmp_path / name, [cv2.resize(frame, size) for frame in smooth_frames(2)], tagged=False)
    assert vidgen.evaluate(tmp_path / "small.mp4", target=tmp_path / "large.mp4", metrics="psnr")["psnr"] > 38


@pytest.mark.long
def test_a_clip_is_measured_against_its_anamorphic_source(tmp_path):
    source = video(tmp_path / "a.mp4", sample_aspect_ratio=Fraction(4, 3))
    square = np.array([cv2.resize(frame.pixels, (128, 64)) for frame in source])
    assert vidgen.evaluate(square, target=source.path, metrics="psnr")["psnr"] > 38
