"""Things that keep their shape are told from fluids, and get new timing in one piece."""

from fractions import Fraction

import numpy as np
import pytest

from tests.animation.moving_scenes import steps_of_loop, swinging_disk, texture, waterfall
from vidgen.animation.video_texture.footage import Footage, moving_mask
from vidgen.animation.video_texture.solids import Retiming, find_solids
from vidgen.media.imaging.masks import components


def footage_of(frames):
    return Footage(frames, moving_mask(frames), Fraction(16), "clip")


def retime(clip, num_frames, *, loop=True, seed=0):
    footage = footage_of(clip)
    retiming = Retiming(footage, footage.moving, num_frames, loop=loop, seed=seed)
    return retiming.seam, np.stack(list(retiming.composite([footage.middle_frame] * num_frames)))


def test_what_swings_is_solid_and_what_streams_or_flickers_is_not():
    solids = find_solids(footage_of(np.concatenate([swinging_disk(), waterfall(30)], axis=2)))
    assert solids[24, 22:58].all()
    assert not solids[:, 80:].any()
    assert not find_solids(footage_of(np.stack([texture(48, 80, seed) for seed in range(12)]))).any()


@pytest.mark.parametrize(("length", "has_seam"), [(30, True), (14, False)])
def test_a_disk_stays_whole_in_a_loop_of_new_frames(length, has_seam):
    clip = swinging_disk(length)
    seam, frames = retime(clip, 40)
    assert (seam is not None) == has_seam
    for frame in frames:
        (disk,) = components(frame[..., 0] > 150)
        assert disk.num_pixels == pytest.approx(np.pi * 10**2, rel=0.5)
    assert steps_of_loop(frames).max() < 1.5 * steps_of_loop(clip)[:-1].max()
    assert not any(np.array_equal(frames[0], own) for own in clip)


def test_a_swing_is_slowed_to_fill_a_loop_instead_of_playing_backward():
    seam, _ = retime(swinging_disk(period=20), 23)
    assert seam.period == 20


@pytest.mark.parametrize(("num_frames", "loop"), [(1, True), (3, True), (2, False)])
def test_each_seed_gives_other_frames_at_any_length(num_frames, loop):
    first, other = (retime(swinging_disk(8), num_frames, loop=loop, seed=seed)[1] for seed in (-1, 2))
    assert len(first) == num_frames
    assert not np.array_equal(first, other)
