"""Stored runs of animated clips open, and their networks draw the frames that they drew."""

from pathlib import Path

import numpy as np
import pytest

import vidgen
from vidgen.animation.video_texture import training
from vidgen.animation.video_texture.model import VideoTexture
from vidgen.media.images import read_image
from vidgen.media.imaging.pixels import to_pixels
from vidgen.models.networks.clip_pyramid import VideoNoise

FOLDER = Path(__file__).parents[1] / "fixtures" / "stored" / "clips"


def drawn_by(run: Path) -> np.ndarray:
    translator = vidgen.load(run, device="cpu", precision="fp32").translator
    return np.hstack(list(to_pixels(translator.generate(range(3), VideoNoise(0)))))  # type: ignore[operator]


@pytest.mark.long
@pytest.mark.parametrize("method", ["fast", "singan"])
def test_a_stored_run_of_a_clip_draws_the_same_frames(method: str) -> None:
    run = FOLDER / method
    assert training.is_complete(run)
    assert np.abs(drawn_by(run).astype(int) - read_image(FOLDER / f"{method}.png")).max() <= 2
    texture = VideoTexture(run)
    assert next(texture.render(texture.backdrop, 1)).shape == (16, 32, 3)
