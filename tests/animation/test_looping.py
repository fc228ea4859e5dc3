"""Loops of a clip's own frames."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

import vidgen
from tests.animation.moving_scenes import steps_of_loop, swinging_disk, texture
from tests.media_clips import write_clip
from vidgen.animation import clip_loop, still_part
from vidgen.animation.looping import Seam, find_seam, forward_and_back, morph, own_seam
from vidgen.errors import InputError
from vidgen.media.color import HLG, Color
from vidgen.media.frames import open_sink, open_source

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
    monkeypatch.setattr(clip_loop, "MAX_LOOP_FRAMES", 20)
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


def film(path, frames, durations_ms=None, **options):
    durations_ms = durations_ms or [40] * len(frames)
    with open_sink(path, time_base=Fraction(1, 1000), frame_rate=Fraction(25), **options) as sink:
        for index, frame in enumerate(frames):
            sink.write(frame, sum(durations_ms[:index]), durations_ms[index])
    return path


@pytest.mark.parametrize(("length", "period"), [(24, 24), (25, 24), (48, 48), (12, None), (13, None), (21, None), (30, None)])
def test_only_whole_swings_are_a_loop_already_and_a_repeated_end_is_dropped(length, period):
    assert own_seam(pendulum(length, period=24)) == (period and Seam(0, period, 0))


@pytest.mark.parametrize(("length", "frames_per_round"), [(16, 8), (19, 8), (20, 8), (22, 8), (24, 24), (48, 20)])
def test_a_fast_ball_loops_only_after_whole_rounds(length, frames_per_round):
    places = 64 + 48j + 30 * np.exp(2j * np.pi * np.arange(length) / frames_per_round)
    frames = [cv2.circle(texture(96, 128), (round(place.real), round(place.imag)), 10, (255, 0, 0), -1) for place in places]
    assert (own_seam(frames) is not None) == (length % frames_per_round == 0)


@pytest.mark.parametrize("name", ["in.mkv", "in.webp", "in.apng", "%03d.png"])
def test_a_loop_in_any_format_repeats_as_it_is(tmp_path, name):
    frames = pendulum(12, period=12)
    animation = vidgen.animate(film(tmp_path / name, frames, quality="lossless"), loop=True, num_frames=36)
    assert np.array_equal(list(animation.frames), 3 * frames)


@pytest.mark.parametrize("name", ["out.gif", "out.webp", "out.mp4"])
@pytest.mark.parametrize("paused", [3, 11])
def test_a_loop_keeps_its_pause(tmp_path, name, paused):
    durations = [1000 if index == paused else 50 for index in range(12)]
    clip = film(tmp_path / "in.apng", pendulum(12, period=12), durations)
    result = open_source(vidgen.animate(clip, loop=True).save(tmp_path / name))
    *_, last = frames = list(result)
    assert (np.diff([*(frame.pts for frame in frames), last.pts + last.duration]) * result.time_base * 1000).tolist() == durations


@pytest.mark.parametrize(("num_frames", "num_loops"), [(None, 1), (24, 2)])
def test_another_rate_keeps_the_speed(tmp_path, num_frames, num_loops):
    frames = pendulum(24, period=24)
    animation = vidgen.animate(film(tmp_path / "in.apng", frames), loop=True, frame_rate=12.5, num_frames=num_frames)
    assert animation.frame_rate == 12.5
    assert np.array_equal(list(animation.frames), num_loops * frames[::2])


def test_a_loop_keeps_hdr_and_its_bits_or_says_that_the_format_cannot(tmp_path, caplog):
    frames = [frame * np.float32(0.9) for frame in pendulum(12, period=12)]
    clip = film(tmp_path / "in.mkv", frames, quality="lossless", color=Color(9, HLG, bits=10))
    result = open_source(vidgen.animate(clip, loop=True).save(tmp_path / "out.mkv", quality="lossless"))
    assert (result.color.transfer, result.color.bits) == (HLG, 10)
    assert np.abs(np.subtract([frame.pixels for frame in result.native()], frames)).max() < 0.2
    assert morph(frames[0], frames[1], 0.5).dtype == np.float32
    vidgen.animate(clip, loop=True, weather="snow").save(tmp_path / "out.gif")
    assert "converted to 8-bit sRGB" in caplog.text


UPPER_HALF = np.repeat([True, False], 48 * 96).reshape(96, 96)


@pytest.fixture
def pendulum_above_passer_by(tmp_path):
    frames = [np.vstack([swing, ball(5 + 2.5 * index)]) for index, swing in enumerate(pendulum(34, period=24))]
    return frames, film(tmp_path / "in.mkv", frames, quality="lossless")


@pytest.mark.parametrize("steering", [{"mask": UPPER_HALF}, {"freeze": ~UPPER_HALF}, {"pointers": [("pendulum", "auto")]}])
def test_a_cinemagraph_loops_its_part_whatever_passes_elsewhere(pendulum_above_passer_by, monkeypatch, steering):
    frames, clip = pendulum_above_passer_by
    monkeypatch.setattr(still_part, "apply_pointers", lambda *_: (frames[0][..., 0] == 255) & UPPER_HALF)
    played = np.array(list(vidgen.animate(clip, loop=True, steering=vidgen.Steering(**steering)).frames))
    assert len(played) == 24
    assert (played[:, 48:] == frames[0][48:]).all()
    areas = (played[:, :48, :, 0] > 200).sum(axis=(1, 2))
    assert areas.min() >= 0.95 * (frames[0][:48, :, 0] > 200).sum()  # the ball is whole, wherever it swings


@pytest.mark.parametrize("level", [0, 255])
def test_a_cinemagraph_leaves_out_a_fade_at_its_start(level):
    frames = pendulum(40, period=24)
    faded = [np.uint8(level + (frame - float(level)) * min(1, index / 6)) for index, frame in enumerate(frames)]
    moving = np.zeros((48, 96), bool)
    moving[10:] = True
    played = np.array(list(vidgen.animate(faded, loop=True, steering=vidgen.Steering(mask=moving)).frames))
    assert (played[:, :10] == GROUND[:10]).all()
    assert np.abs(played[:, 40:].astype(int) - GROUND[40:]).max() <= 2


def looped(frames, moving):
    return np.array(list(vidgen.animate(frames, loop=True, steering=vidgen.Steering(mask=moving)).frames), int)


@pytest.mark.parametrize(
    "gain_at",
    [
        lambda index: max(1, 1.2 - index / 60),
        lambda index: 1 - 0.2 * (index > 15),
        lambda index: 1 + np.array([0.15, 0, -0.15]) * min(1, index / 10),
    ],
    ids=["exposure settles", "exposure jumps", "white balance settles"],
)
def test_the_moving_part_of_a_cinemagraph_has_the_exposure_of_the_frozen_one(gain_at):
    frames = [np.uint8((frame // 2 + 40) * gain_at(index)) for index, frame in enumerate(pendulum(40, period=24))]
    played = looped(frames, np.indices((48, 96))[0] >= 10)
    assert np.abs(played[:, 40:] - frames[0][40:]).max() <= 2


def test_a_frozen_lamp_that_flickers_does_not_change_the_exposure_of_the_rest():
    frames = pendulum(40, period=24)
    for index, frame in enumerate(frames):
        frame[:10] = 100 + 60 * (index % 2)
    assert (looped(frames, np.indices((48, 96))[0] >= 10)[:, 40:] == GROUND[40:]).all()


def test_a_clip_that_is_all_frozen_is_refused(pendulum_above_passer_by):
    with pytest.raises(InputError, match="nothing moves; the selected regions are empty or frozen"):
        vidgen.animate(pendulum_above_passer_by[1], loop=True, steering=vidgen.Steering(freeze=np.ones((96, 96), bool)))


def test_the_part_of_a_shaking_clip_does_not_slide_against_the_rest(tmp_path):
    wall = texture(190, 250)
    frames = [wall[y : y + 180, x : x + 240].copy() for y, x in np.random.default_rng(0).integers(0, 3, (8, 2))]
    steering = vidgen.Steering(mask=np.pad(np.ones((60, 120), bool), 60))
    played = list(vidgen.animate(film(tmp_path / "in.apng", frames), loop=True, steering=steering).frames)
    assert np.ptp(played, axis=0)[60:120, 60:180].mean() < 0.1 * np.ptp(frames, axis=0).mean()


def test_what_changes_slowly_gets_a_longer_morph_instead_of_playing_backward():
    random = np.random.default_rng(0)
    rock = random.uniform(60, 160, (48, 64, 3))
    frames = [np.rint(rock + 0.7 * index).astype(np.uint8) for index in range(60)]
    assert find_seam(frames, 24).overlap == 14
