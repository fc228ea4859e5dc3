"""A clip is prepared for learning: shots, bars, a shaking camera, and what moves."""

import numpy as np
import pytest

from tests.animation.moving_scenes import STREAM, texture, waterfall
from tests.media_clips import write_clip
from vidgen.animation.video_texture.footage import Footage, read_footage
from vidgen.errors import InputError
from vidgen.media.frames import open_source


def footage_of(frames, folder):
    clip = open_source(write_clip(folder / "in.mp4", [frame.copy() for frame in frames], codec_options={"crf": "8"}))
    return read_footage(clip, clip.size)


def test_only_the_stream_moves_and_neither_rock_nor_black_bars(tmp_path):
    moving = footage_of(np.pad(waterfall(), [(0, 0), (16, 16), (0, 0), (0, 0)]), tmp_path).moving
    assert moving[16:-16][STREAM].all()
    assert not moving[:16].any()
    assert not moving[:, :12].any()


def test_a_shaking_camera_is_steadied(tmp_path):
    shifts = np.random.default_rng(0).integers(0, 3, (8, 2))
    shaken = np.stack([frame[y : y + 128, x : x + 200] for frame, (y, x) in zip(waterfall(8, (132, 204)), shifts, strict=True)])
    footage = footage_of(shaken, tmp_path)
    assert footage.frames[:, :, 80:].std(axis=0).mean() < 0.2 * shaken[:, :, 80:].std(axis=0).mean()
    assert not footage.moving[:, 80:].any()


def test_the_longest_shot_is_learned(tmp_path, caplog):
    assert len(footage_of([*waterfall(6, seed=5) // 3, *waterfall(10)], tmp_path).frames) == 10
    assert "cut at frame 6" in caplog.text


def test_a_pan_gets_a_warning(tmp_path, caplog):
    wide = texture(64, 200)
    footage_of([wide[:, 3 * index :][:, :96] for index in range(10)], tmp_path)
    assert "as in a pan" in caplog.text


@pytest.mark.parametrize(
    ("frames", "message"),
    [(waterfall(5), "5 frames .* at least 8"), ([texture(48, 80)] * 9, "nothing moves"), (0 * waterfall(9), "nothing moves")],
)
def test_what_cannot_be_learned_is_refused(tmp_path, frames, message):
    with pytest.raises(InputError, match=message):
        footage_of(frames, tmp_path)


def test_footage_is_stored_without_loss(tmp_path):
    footage = footage_of(waterfall(), tmp_path)
    footage.save(tmp_path)
    assert Footage.load(tmp_path).sha256 == footage.sha256
    assert np.array_equal(Footage.load(tmp_path).moving, footage.moving)
