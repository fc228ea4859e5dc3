"""Loops of a clip's own frames."""

import cv2
import numpy as np
import pytest

import vidgen
from tests.media_clips import write_clip
from tests.single_image.moving_scenes import steps_of_loop, swinging_disk, texture
from vidgen.media.frames import open_source
from vidgen.single_image import clip_animation
from vidgen.single_image.looping import Seam, find_seam, forward_and_back, morph

GROUND = texture(48, 96) // 3


def ball(x):
    return cv2.circle(GROUND.copy(), (round(x), 24), 7, (255, 255, 255), -1)


def pendulum(num_frames, period):
    return [ball(48 + 25 * np.sin(2 * np.pi * index / period)) for index in range(num_frames)]


def test_a_pendulum_loops_after_a_whole_swing_although_it_passes_each_place_twice():
    assert find_seam(pendulum(34, period=24), 16).period == 24


def test_half_a_swing_is_not_cut_where_it_returns_in_the_other_direction():
    seam = find_seam(list(swinging_disk(14, period=20)), 16)
    assert seam is None or seam.overlap > 0


def test_a_slow_drift_is_spread_over_the_seam():
    wide = texture(48, 140)
    shifts = [index / 8 + 2 * np.sin(2 * np.pi * index / 20) for index in range(30)]
    frames = [cv2.getRectSubPix(wide, (96, 48), (60 + shift, 23.5)) for shift in shifts]
    assert steps_of_loop(list(Seam(0, 20, 7).play(frames, 20))).max() < 0.6 * steps_of_loop(frames[:20]).max()


def test_what_crosses_the_picture_has_no_seam_even_if_it_waits_first():
    assert find_seam([ball(8 + 6 * max(0, index - 20)) for index in range(34)], 16) is None


def test_a_morph_never_shows_a_thing_in_two_places():
    between = morph(ball(15), ball(80), 0.4)
    assert between[:, :48].max() == 255
    assert between[:, 64:].max() < 100


@pytest.mark.parametrize("num_frames", [48, 47, 73])
def test_a_given_length_holds_whole_swings(num_frames):
    frames = pendulum(34, period=24)
    played = list(find_seam(frames, 16, num_frames).play(frames, num_frames))
    assert len(played) == num_frames
    assert steps_of_loop(played)[-1] <= steps_of_loop(frames[:24]).max()


def test_forward_and_back_has_any_length_and_never_jumps():
    assert list(forward_and_back(4, 6)) == [0, 1, 2, 3, 2, 1]
    for length in range(2, 12):
        for num_frames in range(1, 60):
            indices = np.array(list(forward_and_back(length, num_frames)))
            assert len(indices) == num_frames
            assert 0 <= indices.min() <= indices.max() < length
            assert np.abs(indices - np.roll(indices, 1)).max() <= 1


def test_a_long_pan_with_sound_plays_its_first_frames_forward_and_back_and_says_so(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(clip_animation, "MAX_LOOP_FRAMES", 20)
    wide = texture(48, 200)
    path = write_clip(tmp_path / "pan.mp4", [wide[:, 4 * index :][:, :64].copy() for index in range(24)], with_sound=True)
    with caplog.at_level("INFO", "vidgen"):
        animation = vidgen.animate(path, loop=True)
    own = [frame.pixels for frame in open_source(path)]
    assert np.array_equal(list(animation.frames), own[:20] + own[18:0:-1])
    assert "forward and back" in animation.description
    assert "first 20 frames" in caplog.text
    assert "sound is left out" in caplog.text


@pytest.mark.parametrize("length", [2, 3, 5, 12])
def test_a_short_clip_in_which_nothing_moves_loops_in_any_shape(tmp_path, length):
    path = write_clip(tmp_path / "still.mp4", [GROUND] * length)
    animation = vidgen.animate(path, vidgen.Walk(num_frames=7, loop=True, shape=vidgen.Shape(aspect=1.0)))
    assert np.shape(list(animation.frames)) == (7, 48, 48, 3)
