"""Rain and snow in a photo."""

import numpy as np
import pytest

import vidgen
from vidgen.app.commands.animate import animate_each
from vidgen.errors import ConfigError
from vidgen.media import images

WALL = np.full((120, 160, 3), (110, 60, 50), np.uint8)


@pytest.mark.parametrize("weather", ["rain", "snow:1"])
def test_it_falls_in_a_loop_in_a_photo_that_stands(weather):
    animation = vidgen.animate(WALL, weather=weather, num_frames=12)
    frames = np.stack(list(animation.frames)).astype(float)
    steps = np.abs(frames - np.roll(frames, 1, axis=0)).mean(axis=(1, 2, 3))
    assert animation.motion.camera is None
    assert steps.min() > 0.1
    assert steps[0] == pytest.approx(steps[1:].mean(), rel=0.3)
    assert np.abs(np.median(frames, axis=0) - WALL).mean() < 5


def test_the_command_says_what_falls_and_refuses_other_weather(tmp_path):
    photo = tmp_path / "wall.png"
    images.write_png(photo, WALL)
    with pytest.raises(ConfigError, match="expected rain or snow"):
        animate_each([str(photo)], weather="fog")
    assert animate_each([str(photo)], weather="snow", num_frames=4)["description"] == "snow falls, the photo is still"
