"""The generator that adds fine texture to upscaled frames."""

import pytest
import torch

import vidgen
from tests.paired_scenes import panning, write_frames
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.vid2vid.generators.textured import DetailNetwork
from vidgen.models.vid2vid.kinds import build
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Condition

CLIP = to_tensor(panning(3, (32, 48)))[None]


def randomized(network):
    torch.manual_seed(0)
    torch.nn.init.normal_(network.head.weight, std=0.05)
    return network.requires_grad_(False)


def untrained(kind, num_input_frames=2):
    torch.manual_seed(0)
    generator = {"kind": kind, "channels": [8, 8], "flow_width": 128, "flow_height": 128, "upscale": 2}
    settings = {"generator": generator, "discriminators": {"patch": False, "num_temporal_scales": 0}, "condition_channels": 3}
    return build(Config.model_validate(settings | {"num_input_frames": num_input_frames})).eval().requires_grad_(False)


@pytest.mark.parametrize("num_input_frames", [1, 2])
def test_the_detail_lies_on_the_frames_of_the_pixel_loss_and_never_changes_them(num_input_frames):
    textured = untrained("textured", num_input_frames)
    randomized(textured.detail_network)
    output, _ = textured.translate(Condition(frames=CLIP))
    plain, _ = untrained("paired", num_input_frames).translate(Condition(frames=CLIP))
    assert torch.allclose(output.extras["plain"], plain.frames, atol=1e-4)
    assert (output.frames - plain.frames).abs().mean() > 0.001


def test_the_detail_has_no_grid_and_no_favorite_diagonal():
    network, frame = randomized(DetailNetwork()), CLIP[:, 0].repeat(1, 1, 2, 1)
    detail, _ = network(frame)
    shifted, _ = network(frame.roll((1, 1), (2, 3)))
    assert torch.allclose(shifted[..., 17:-15, 17:-15], detail[..., 16:-16, 16:-16], atol=1e-5)
    assert torch.allclose(network(frame.flip(-1))[0], detail.flip(-1), atol=1e-5)


def test_flat_areas_stay_flat():
    detail, _ = randomized(DetailNetwork())(torch.full((1, 3, 16, 16), 0.3))
    assert detail.abs().max() < 1e-5


def test_detail_does_not_build_up_in_a_still_shot():
    model = untrained("textured")
    randomized(model.detail_network).hold[0] = 1
    output, _ = model.translate(Condition(frames=CLIP[:, :1].expand(-1, 12, -1, -1, -1)))
    strengths = output.extras["detail"][0].std(dim=(1, 2, 3))
    assert strengths[-1] < 1.1 * strengths[5]


@pytest.mark.long
def test_texture_is_learned_on_top_of_a_stored_model(tmp_path, caplog):
    clip = write_frames(tmp_path / "clip", panning(8))
    sets = ["model.generator.channels=[8, 8]", "train.stretch=0.003", "train.sample_frames=2", "train.batch_size=2"]
    options = {"sets": [*sets, "train.micro_batch_size=2"], "upscale": 2}
    vidgen.train(clip, tmp_path / "plain", **options)
    caplog.clear()
    vidgen.train(clip, tmp_path / "textured", init=tmp_path / "plain", texture=True, **options)
    assert "hardly closer" not in caplog.text

    plain, textured = (vidgen.load(tmp_path / name, precision="fp32").translator for name in ("plain", "textured"))
    output, _ = textured.translate(Condition(frames=CLIP))
    assert torch.allclose(output.extras["plain"], plain.translate(Condition(frames=CLIP))[0].frames, atol=1e-4)
    assert output.extras["detail"].abs().max() > 0
    last_step = (tmp_path / "textured" / "metrics.jsonl").read_text().splitlines()[-1]
    assert all(name in last_step for name in ("image_gan", "temporal_gan", "image_discriminator", "temporal_discriminator"))
