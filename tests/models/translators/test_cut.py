"""Translation without pairs: its losses, its data, and a short training."""

import math

import numpy as np
import pytest
import torch

import vidgen
from tests.media_clips import smooth_frames
from vidgen.app import cli
from vidgen.errors import VidgenError
from vidgen.media.images import write_png
from vidgen.models.translators import cut


def test_the_contrast_of_orthogonal_patches_follows_the_formula():
    places, weights = torch.eye(4).view(1, 4, 2, 2), cut.LossWeights(temperature=0.5)
    same, mirrored = (float(cut.patch_contrast(torch.nn.Identity(), side, places, weights)) for side in (places, places.flip(-1)))
    assert (same, mirrored) == pytest.approx((math.log(math.e**2 + 3) - 2, math.log(math.e**2 + 3)))


def test_the_sliced_distance_sees_values_but_not_their_places():
    values = torch.arange(64.0).view(1, 1, 8, 8)
    assert float(cut.sliced_distance(values, values.flip(-1) + 3)) == pytest.approx(3)


def test_only_contrast_that_the_input_lacks_counts_as_invented():
    plain, stripes = torch.zeros(1, 3, 16, 16), (torch.arange(16.0) % 2).expand(1, 3, 16, 16)
    assert float(cut.invented_contrast(stripes, plain)) == pytest.approx(0.48, abs=1e-3)
    assert float(cut.invented_contrast(plain, stripes)) == float(cut.invented_contrast(-1.5 * stripes, stripes)) == 0


@pytest.fixture
def sets(tmp_path):
    """Three images, and two red ones with other names and another shape."""
    for index, pixels in enumerate(smooth_frames(3, 40, 60)):
        write_png(tmp_path / "trainA" / f"day{index}.png", pixels)
    for index, pixels in enumerate(smooth_frames(2, 70, 30, seed=1)):
        write_png(tmp_path / "trainB" / f"dusk{index}.png", (pixels * [1, 0.2, 0.2]).astype(np.uint8))
    sizes = ["data.width=64", "data.height=48", "data.crop_width=32", "data.crop_height=32"]
    return [f"data.root={tmp_path}", *sizes, "model.generator.width=0.25", "train.stretch=0.01"]


@pytest.mark.long
def test_a_look_is_learned_from_folders_that_have_nothing_in_common(sets, tmp_path):
    vidgen.train(
        "cut/unpaired",
        tmp_path / "run",
        sets=[
            *sets,
            "model.schedule.learning_rate=0.002",
            "model.losses={gan_weight: 0.1, steadiness_weight: 1}",
        ],
    )
    assert cli.main(["-q", "models", "slim", str(tmp_path / "run"), "-o", str(tmp_path / "dusk.safetensors")]) == 0
    day = smooth_frames(1, seed=2)[0]
    dusk = vidgen.load(tmp_path / "dusk.safetensors").session((48, 64)).step(day)
    assert dusk[..., 1].mean() < 0.95 * day[..., 1].mean()
    assert np.corrcoef(day[..., 0].ravel(), dusk[..., 0].ravel())[0, 1] > 0.6


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ("model={kind: pix2pix}", "pix2pix needs pairs"),
        ("data.condition.pictures=[winter]", "winter: no such folder"),
        ("data.condition.edges={}", "no other condition"),
    ],
)
def test_what_cannot_work_without_pairs_is_refused(sets, tmp_path, change, message):
    with pytest.raises(VidgenError, match=message):
        vidgen.train("cut/unpaired", tmp_path / "run", sets=[*sets, change])
