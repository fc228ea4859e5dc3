"""`vidgen deflicker` on colors that change slowly."""

import json

import cv2
import numpy as np
import pytest

from tests.paired_scenes import write_frames
from vidgen.app import cli
from vidgen.editing.deflickering.drift import DriftFinder, find_drifts, held_colors
from vidgen.editing.deflickering.exposure import measure_exposure
from vidgen.media.frames import open_source

NUM_FRAMES = 40
THERE_AND_BACK = np.interp(np.arange(NUM_FRAMES), (4, 12, 26, 34), (0, 1, 1, 0))
LASTING = np.interp(np.arange(NUM_FRAMES), (4, 24), (0, 1))


def hillside(redness, flicker=0.0):
    """A pan over a green texture, whose upper half turns red by so much in each frame."""
    random = np.random.default_rng(0)
    lightness = cv2.resize(random.uniform(35, 70, (12, 24)), (96 + NUM_FRAMES, 64), interpolation=cv2.INTER_CUBIC)
    upper = np.interp(np.arange(64), (24, 40), (1, 0))[:, None]
    frames = []
    for index, amount in enumerate(redness):
        lab = np.dstack(np.broadcast_arrays(lightness[:, index : index + 96], 45 * amount * upper - 15, 20))
        lab[..., 1:] += random.normal(0, flicker, 2)
        frames.append(cv2.cvtColor(lab.astype(np.float32), cv2.COLOR_Lab2RGB))
    return np.rint(255 * np.array(frames)).astype(np.uint8)


STEADY = hillside(0 * LASTING)


def worst_error(frames):
    """The error beyond the cast of the first frame, whose colors are the ones to hold."""
    errors = np.array(frames, float) - STEADY
    return np.abs(errors - errors[0].mean(axis=(0, 1))).mean(axis=(1, 2, 3)).max()


def test_a_drift_is_found_with_its_frames_and_whether_it_returns():
    frames = [*STEADY[:10], *hillside(THERE_AND_BACK), *hillside(LASTING)[:20]]
    returning, lasting = find_drifts(frames, [0] * 10 + [1] * NUM_FRAMES + [2] * 20, measure_exposure(frames).flows)
    assert (returning.scene, returning.returns, lasting.scene, lasting.returns) == (1, True, 2, False)
    assert (returning.frames[0], returning.frames[-1]) == pytest.approx((17, 41), abs=2)


def held(frames):
    finder = DriftFinder([0] * len(frames), measure_exposure(frames).flows)
    return [held_colors(pixels, finder.add(index, pixels)) for index, pixels in enumerate(frames)]


def test_held_colors_keep_depth_alpha_and_highlights():
    pixels = np.insert(hillside(LASTING)[:24].astype(np.float32), 3, 200, axis=3)
    pixels[:, 60:, :4, :3] = 600
    last = held(pixels)[-1]
    assert np.abs(last[:56, :, :3] - STEADY[23, :56]).mean() < 4
    assert (last[..., 3] == 200).all()
    assert last[60:, :4, :3].min() > 580


def test_a_scene_without_anything_to_follow_stays_as_it_is():
    frames = [np.full((3, 2, 3), level, np.uint8) for level in (0, 255, 0)]
    assert [pixels.max() for pixels in held(frames)] == [0, 255, 0]


@pytest.fixture
def deflicker(tmp_path, capsys):
    def run(frames, *options):
        write_frames(tmp_path / "clip", frames)
        assert cli.main(["deflicker", str(tmp_path / "clip"), "-o", str(tmp_path / "out"), "--overwrite", "--json", *options]) == 0
        printed = capsys.readouterr()
        is_left = "slow change of color" in json.loads(printed.out)["left"]
        return worst_error([frame.pixels for frame in open_source(tmp_path / "out")]), is_left, printed.err

    return run


@pytest.mark.long
def test_flickering_colors_that_return_are_held_unless_the_user_keeps_them(deflicker):
    clip = hillside(THERE_AND_BACK, flicker=3)
    error, is_left, messages = deflicker(clip)
    assert (error < 4, is_left) == (True, False)
    assert "--color-drift keep" in messages
    error, is_left, _ = deflicker(clip, "--color-drift", "keep")
    assert (error > 12, is_left) == (True, True)


@pytest.mark.long
@pytest.mark.parametrize(("redness", "flicker"), [(LASTING, 3), (THERE_AND_BACK, 0)], ids=["a sunset", "stage light"])
def test_what_may_be_the_light_stays_and_the_named_option_removes_it(deflicker, redness, flicker):
    error, is_left, messages = deflicker(hillside(redness, flicker))
    assert (error > 12, is_left) == (True, True)
    assert "add --color-drift remove" in messages
    error, is_left, _ = deflicker(hillside(redness, flicker), "--color-drift", "remove")
    assert (error < 4, is_left) == (True, False)
