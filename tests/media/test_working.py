"""What networks see of footage, and what bypasses them."""

import json

import numpy as np
import pytest

from vidgen.media.color import HLG, SRGB, Color, NativeImage, from_light
from vidgen.media.working import WHITE, WorkingSpace, loses_excess, with_excess

EXR, HDR, VIDEO = Color(bits=16, is_float=True), Color(9, HLG, 9, bits=10, chroma="420"), Color(matrix=1, chroma="420")
LOG = WorkingSpace(is_log_input=True, is_log_result=True)


def lamp():
    pixels = np.full((32, 32, 3), 100, np.float32)
    pixels[8:24, 8:24] = 600
    return NativeImage(pixels, EXR)


def test_light_up_to_64_times_white_comes_back_from_the_logarithmic_scale():
    pixels = 255 * from_light(np.float32([0, 0.01, 0.18, 1, 8, 64]))
    levels = LOG.encode(pixels)
    assert levels[:3] == pytest.approx(pixels[:3])
    assert 250 < levels.max() <= WHITE
    assert LOG.decode(levels) == pytest.approx(pixels, rel=1e-4)


@pytest.mark.parametrize(
    ("colors", "expected"),
    [
        ([(VIDEO, Color(transfer=13, bits=16))], WorkingSpace()),
        ([(HDR, HDR)], WorkingSpace()),
        ([(HDR, VIDEO)], WorkingSpace(result_color=VIDEO)),
        ([(HDR, VIDEO), (VIDEO, VIDEO)], WorkingSpace()),
        ([(EXR, EXR)], LOG),
        ([(EXR, SRGB)], WorkingSpace(is_log_input=True, result_color=SRGB)),
    ],
)
def test_only_pairs_that_all_differ_in_color_teach_a_conversion(colors, expected):
    space = WorkingSpace.of_pairs(colors)
    assert space == expected == WorkingSpace.from_dict(json.loads(json.dumps(space.to_dict())))


@pytest.mark.parametrize("values", [{"is_log_input": "much"}, {"result_color": {"bits": 0}}, {"result_color": {"matrix": 99}}, []])
def test_a_damaged_working_space_is_refused(values):
    with pytest.raises(ValueError, match=r"validation|color"):
        WorkingSpace.from_dict(values)


@pytest.mark.parametrize("factor", [1, 2])
def test_a_highlight_bypasses_a_network_at_any_size(factor):
    result = with_excess(lamp().pixels.clip(0, 254).repeat(factor, 0).repeat(factor, 1), lamp(), WHITE)
    assert result[16 * factor, 16 * factor] == pytest.approx(600, abs=5)
    assert not loses_excess(lamp(), result)


def test_a_lamp_that_was_painted_out_does_not_come_back():
    result = with_excess(np.full((32, 32, 3), 100, np.float32), lamp(), WHITE)
    assert result[12:20, 12:20].max() == 100
    assert loses_excess(lamp(), result)


def test_noise_below_black_stays_removed():
    noisy = np.random.default_rng(0).normal(5, 10, (32, 32, 3)).astype(np.float32)
    assert with_excess(np.full_like(noisy, 5), NativeImage(noisy, EXR), WHITE).std() < 0.3
    assert not loses_excess(NativeImage(noisy, EXR), np.full_like(noisy, 5))
