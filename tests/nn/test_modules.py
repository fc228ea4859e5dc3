"""The generator, the discriminators and the losses, as a training loop of one's own uses them."""

import copy
from pathlib import Path

import numpy as np
import pytest
import safetensors.torch
import torch

import vidgen
from vidgen import nn
from vidgen.errors import ConfigError, InputError, OutputExistsError
from vidgen.media.labels import named
from vidgen.models.weights.checkpoints import shipped
from vidgen.models.weights.model_file import read_card

RANDOM = torch.Generator().manual_seed(0)
LABELS = torch.randint(4, (1, 4, 4, 6), generator=RANDOM).repeat_interleave(8, 2).repeat_interleave(8, 3)
TEXTURE = torch.nn.functional.interpolate(torch.rand(2, 3, 8, 16, generator=RANDOM) - 0.5, scale_factor=4, mode="bicubic")
PAN = torch.stack([TEXTURE[..., 2 * step : 2 * step + 48] for step in range(4)], dim=1)
CITYSCAPES_ROAD, CITYSCAPES_SKY, CITYSCAPES_CAR = 7, 23, 26
TINY = {"base_channels": 4, "num_downsamplings": 2, "num_blocks": 2}


def test_the_state_continues_a_video() -> None:
    generator = nn.SequentialGenerator(4, **TINY)
    whole, _ = generator(LABELS)
    first, state = generator(LABELS[:, :2])
    second, _ = generator(LABELS[:, 2:], state=state)
    torch.testing.assert_close(torch.cat([first.frames, second.frames], dim=1), whole.frames)
    second.frames.sum().backward()
    assert all(parameter.grad is not None for parameter in generator.parameters())


def test_a_frozen_generator_passes_gradients_to_its_input() -> None:
    frames = PAN.half().requires_grad_()
    output, _ = nn.SequentialGenerator(condition_channels=3, **TINY).requires_grad_(False)(frames=frames)
    output.frames.square().sum().backward()
    assert frames.grad.abs().sum() > 0


def test_gradients_reach_the_earlier_inputs_that_a_frame_has_read() -> None:
    frames = PAN.clone().requires_grad_()
    output, _ = nn.SequentialGenerator(condition_channels=3, **TINY)(frames=frames)
    output.frames[:, -1].square().sum().backward()
    assert frames.grad.any(dim=(0, 2, 3, 4)).tolist() == [False, True, True, True]


@pytest.mark.parametrize("network", [TINY, {"size": "small"}], ids=["published", "compact"])
def test_a_saved_generator_is_a_model_that_draws_the_same(network: dict, tmp_path: Path) -> None:
    torch.manual_seed(0)
    generator, file = nn.SequentialGenerator(4, **network).eval(), tmp_path / "model.safetensors"
    generator.save(file, size=(32, 48))
    expected = generator(LABELS)[0].frames
    torch.testing.assert_close(nn.SequentialGenerator.from_pretrained(file)(LABELS)[0].frames, expected)
    translated = vidgen.load(file, device="cpu", precision="fp32").translate(LABELS).to_tensor("BTCHW", (-1, 1))
    torch.testing.assert_close(translated, expected, atol=0.01, rtol=0)
    with pytest.raises(OutputExistsError):
        generator.save(file, size=(32, 48))


@pytest.mark.long
@pytest.mark.parametrize("name", shipped())
def test_every_included_vid2vid_model_gives_a_generator_that_learns(name: str, tmp_path: Path) -> None:
    if read_card(Path(name))[0].kind != "vid2vid":
        with pytest.raises(ConfigError, match="only vid2vid"):
            nn.SequentialGenerator.from_pretrained(name)
        return
    generator = nn.SequentialGenerator.from_pretrained(name)
    model = vidgen.load(name, device="cpu", precision="fp32")
    labels = np.full((2, 64, 128), CITYSCAPES_SKY, np.uint8)
    labels[:, 32:] = CITYSCAPES_ROAD
    labels[:, 28:44, 50:74] = CITYSCAPES_CAR
    options = {"table": model.table if name == "any" else named("cityscapes"), "work_size": "input"}
    labels = model.table.colorize(labels[0])[None].repeat(2, 0) if name == "any" else labels
    output, _ = generator(**nn.generator_inputs(model, labels, **options))
    assert (output.frames - model.translate(labels, **options).to_tensor("BTCHW", (-1, 1))).abs().mean() < 0.01
    assert output.frames.shape == (1, 2, 3, 64, 128)
    output.frames.square().mean().backward()
    learns = [parameter.grad is not None and bool(parameter.grad.any()) for parameter in generator.parameters()]
    assert sum(learns) > len(learns) / 2
    generator.save(tmp_path / "tuned.safetensors")
    assert type(vidgen.load(tmp_path / "tuned.safetensors")) is type(model)


@pytest.mark.parametrize(
    ("inputs", "message"),
    [
        ({"labels": LABELS[0]}, r"expected int64 \[B,T,H,W\]"),
        ({"labels": LABELS[:0]}, "not empty"),
        ({"labels": LABELS + 1}, "expected 0 to 3"),
        ({"labels": LABELS[..., 1:]}, "multiples of 4"),
        ({"labels": LABELS, "instances": LABELS}, "reads labels, but got labels, instances"),
    ],
)
def test_the_generator_names_a_wrong_input(inputs: dict[str, torch.Tensor], message: str) -> None:
    with pytest.raises(InputError, match=message):
        nn.SequentialGenerator(4, **TINY)(**inputs)


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float64, pytest.param(torch.float16, marks=pytest.mark.long)])
@pytest.mark.parametrize("network", [{**TINY, "norm": "none"}, {"size": "small", "num_levels": 3}], ids=["published", "compact"])
def test_generator_and_discriminators_learn_in_any_type(network: dict, dtype: torch.dtype) -> None:
    torch.manual_seed(0)
    generator, labels = nn.SequentialGenerator(4, **network), LABELS[:, :2]
    expected = generator(labels)[0].frames
    output, _ = generator.to(dtype)(labels)
    assert output.frames.dtype == dtype
    assert (output.frames - expected).abs().mean() < 0.02

    of_images, of_motion = nn.ImageDiscriminator(4, base_channels=4).to(dtype), nn.VideoDiscriminator(2, base_channels=4).to(dtype)
    judged = of_images(output.frames, labels) + of_motion(output.frames, output.flow)
    nn.generator_loss(judged, judged).backward()
    assert all(weight.grad.dtype == dtype and weight.grad.isfinite().all() for weight in generator.parameters())


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float64])
def test_the_flow_network_runs_in_any_type(dtype: torch.dtype) -> None:
    flow = nn.load_flow_network().to(dtype)(PAN[:, 1].to(dtype), PAN[:, 0].to(dtype))
    assert flow[:, 0].median().item() == pytest.approx(2, abs=0.5)


def test_weights_are_plain_tensors_that_other_libraries_can_save_and_flatten() -> None:
    generators = (nn.SequentialGenerator(condition_channels=1, **TINY), nn.SequentialGenerator.from_pretrained("street"))
    for module in (*generators, nn.VideoDiscriminator(base_channels=4), nn.load_flow_network()):
        module.load_state_dict(safetensors.torch.load(safetensors.torch.save(module.state_dict())))
        assert len(torch.nn.utils.parameters_to_vector(module.parameters())) == sum(map(torch.numel, module.parameters()))


def test_the_discriminators_judge_every_frame_and_every_window() -> None:
    of_images = nn.ImageDiscriminator(4, base_channels=4)(PAN[:1], LABELS)
    of_motion = nn.VideoDiscriminator(base_channels=4)(PAN[:1], torch.zeros(1, 4, 2, 32, 48))
    assert [len(scale[-1]) for scale in of_images + of_motion] == [4, 4, 2, 2]


def test_the_adversarial_losses_have_the_values_of_least_squares() -> None:
    zeros, ones = ([[torch.full((2,), value)] * 5] for value in (0.0, 1.0))
    assert (nn.discriminator_loss(zeros, ones), nn.discriminator_loss(ones, zeros)) == (0, 1)
    assert (nn.generator_loss(ones, ones), nn.generator_loss(zeros, ones)) == (0, 1 + 10 * 4)


@pytest.mark.parametrize("dtype", [torch.float32, torch.float16, torch.bfloat16])
def test_the_temporal_loss_counts_flicker_but_not_motion(dtype: torch.dtype) -> None:
    loss = copy.deepcopy(nn.TemporalConsistencyLoss())
    flash = torch.tensor([0, 0.2, 0, 0.2], requires_grad=True)
    assert loss(PAN.to(dtype), PAN.to(dtype)) < 0.01
    value = loss((PAN + flash.view(4, 1, 1, 1)).to(dtype), PAN.to(dtype))
    value.backward()
    assert value.item() == pytest.approx(0.2, abs=0.03)
    assert flash.grad.sign().tolist() == [-1, 1, -1, 1]


def test_the_flow_network_and_the_flow_loss_agree_on_the_direction() -> None:
    flow, confidence = nn.TemporalConsistencyLoss(nn.load_flow_network()).motion(PAN)
    assert flow[:, 1:, 0].median().item() == pytest.approx(2, abs=0.5)
    assert nn.flow_loss(flow, flow, confidence, PAN) < 0.1 * nn.flow_loss(-flow, flow, confidence, PAN)


@pytest.mark.parametrize(
    ("frames", "reference", "message"),
    [
        (PAN, PAN[:, :3], "the other inputs have"),
        (PAN[:0], PAN[:0], "is empty"),
        (PAN[:, :1], PAN[:, :1], "at least 2 frames"),
        (PAN, PAN * torch.nan, "got nan"),
        (PAN, PAN * 255, "expected values in -1..1"),
        (PAN, None, "give either"),
    ],
)
def test_the_temporal_loss_names_a_wrong_input(frames: torch.Tensor, reference: torch.Tensor | None, message: str) -> None:
    with pytest.raises(InputError, match=message):
        nn.TemporalConsistencyLoss()(frames, reference)
