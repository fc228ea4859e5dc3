"""Weather as users spell it, and rain and snow as they fall."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from vidgen.errors import ConfigError
from vidgen.media.imaging.precipitation import Observer, Precipitation, overlay
from vidgen.media.imaging.weather import FALLING, Weather

SIZE = (180, 320)
TRIPOD, OPEN_AIR = Observer.on_tripod(*SIZE), np.full(SIZE, np.inf)


def alpha(weather="snow", time_s=0.0, observer=TRIPOD, depth_m=OPEN_AIR, seed=0):
    return Precipitation(Weather.parse(weather), seed, period_s=3).alpha(time_s, observer, depth_m)


@pytest.mark.parametrize("text", ["sun", "fog:0.25", "rain:1", "snow:0"])
def test_a_weather_keeps_its_spelling(text):
    assert str(Weather.parse(text.upper())) == text


@pytest.mark.parametrize("text", ["hail", "", "fog:", "fog:2", "fog:nan", "fog:-0.1", "fog:thick"])
def test_an_unknown_weather_or_strength_is_refused(text):
    with pytest.raises(ConfigError, match="from 0 to 1" if ":" in text else "sun, rain, fog or snow"):
        Weather.parse(text)


@pytest.mark.parametrize("kind", FALLING)
def test_it_loops_without_a_jump_and_grows_with_its_strength(kind):
    first = alpha(kind)
    assert np.abs(alpha(kind, 3 - 1e-5) - first).sum() < 0.05 * first.sum()
    assert np.abs(alpha(kind, 1.5) - first).sum() > first.sum()
    assert 0 == alpha(f"{kind}:0").sum() < alpha(f"{kind}:0.2").sum() < first.sum()
    assert not np.array_equal(alpha(kind, seed=1), first)


def test_snow_falls_and_stays_behind_when_the_camera_moves():
    (_, down), _ = cv2.phaseCorrelate(alpha(), alpha(time_s=0.04))
    (right, _), _ = cv2.phaseCorrelate(alpha(), alpha(observer=replace(TRIPOD, position_m=np.array([0.04, 0, 0]))))
    assert 1.5 < down < 26  # 4 cm, seen from 8 m and from 0.5 m
    assert 1.5 < -right < 26


def test_what_is_near_hides_it():
    depth_m = OPEN_AIR.copy()
    depth_m[:, :160] = 0.4
    assert alpha(depth_m=depth_m)[:, :150].sum() == 0 < alpha(depth_m=depth_m)[:, 160:].sum()


def test_flakes_never_darken_the_sky():
    frame = np.array([[[250] * 3, [0] * 3]], np.uint8)
    assert overlay(frame, np.full((1, 2), 0.5, np.float32), 200)[0, :, 0].tolist() == [250, 100]
