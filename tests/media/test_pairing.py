"""Frames meet the partners that are shown at the same time, in the same shape and with the same colors."""

from fractions import Fraction

import av
import cv2
import numpy as np
import pytest

import vidgen
from tests.media.test_planning import video
from tests.media_clips import smooth_frames, write_clip
from tests.paired_scenes import write_frames
from vidgen.app.pages.comparison import align
from vidgen.errors import InputError
from vidgen.media.clock import at_rate
from vidgen.media.frames import open_source
from vidgen.training.data.sequences import find_sequences
from vidgen.training.survey.pairs import given_pair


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


def pair_of(root, source, target):
    (sequence,) = find_sequences(given_pair(root / source, root / target).data)
    return [(frames["target"].pixels, list(frames.values())[1].pixels) for frames in sequence.frames()], sequence


@pytest.mark.parametrize(
    ("milliseconds", "taken"),
    [(range(0, 240, 20), [0, 2, 4, 6, 8, 10]), ([0, 43, 160, 197, 241], [0, 1, 1, 1, 2, 3, 4])],
    ids=["twice the rate", "a phone that has skipped frames"],
)
def test_training_pairs_frames_by_their_times(tmp_path, milliseconds, taken):
    frames = [np.full((32, 48, 3), 20 * index + 10, np.uint8) for index in range(len(milliseconds))]
    write_clip(tmp_path / "a.mp4", frames, time_base=Fraction(1, 1000), pts=list(milliseconds))
    write_clip(tmp_path / "b.mp4", [frames[index] for index in taken])
    pairs, sequence = pair_of(tmp_path, "a.mp4", "b.mp4")
    assert [(round(target.mean()) // 20, round(given.mean()) // 20) for target, given in pairs] == list(
        zip(taken, taken, strict=True)
    )
    assert all(np.array_equal(list(sequence.read(index).values())[1].pixels, pairs[index][1]) for index in range(len(taken)))


def test_training_refuses_videos_of_different_durations(tmp_path):
    write_clip(tmp_path / "a.mp4", smooth_frames(6), time_base=Fraction(1, 1000), pts=list(range(0, 120, 20)))
    write_clip(tmp_path / "b.mp4", smooth_frames(8))
    with pytest.raises(InputError, match="the frame counts must match"):
        pair_of(tmp_path, "a.mp4", "b.mp4")


def test_a_target_with_square_pixels_is_learned_on_the_grid_of_an_anamorphic_input(tmp_path):
    source = video(tmp_path / "a.mp4", sample_aspect_ratio=Fraction(4, 3))
    write_frames(tmp_path / "b", np.array([cv2.resize(frame.pixels, (128, 64)) for frame in source]))
    assert all(cv2.PSNR(*pair) > 38 for pair in pair_of(tmp_path, "a.mp4", "b")[0])


@pytest.mark.parametrize("matrix", ["ITU601", "ITU709"], ids=["by FFmpeg", "by a player"])
def test_an_untagged_video_has_the_colors_of_the_frames_that_were_taken_from_it(tmp_path, matrix):
    path = write_clip(tmp_path / "a.mp4", [cv2.resize(frame, (1280, 64)) for frame in smooth_frames(2)], tagged=False)
    with av.open(str(path)) as file:
        write_frames(tmp_path / "b", np.array([each.to_ndarray(format="rgb24", src_colorspace=matrix) for each in file.decode()]))
    assert all(cv2.PSNR(*pair) > 38 for pair in pair_of(tmp_path, "a.mp4", "b")[0])


def test_a_comparison_shows_wide_pixels_without_bars(tmp_path):
    source = video(tmp_path / "a.mp4", sample_aspect_ratio=Fraction(2))
    (shown,) = align({"a": source}, allow_trim=False).values()
    assert shown.size == next(iter(shown)).pixels.shape[:2] == (64, 192)
