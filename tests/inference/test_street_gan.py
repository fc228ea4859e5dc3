"""The included network `street-gan`, on drives that it has not seen."""

from pathlib import Path

import numpy as np
import pytest
import torch

import vidgen
from vidgen import nn
from vidgen.data.drives import TABLE, Drive
from vidgen.inference.explanation import Explanation
from vidgen.inference.model import Options
from vidgen.models.weights.checkpoints import shipped

pytestmark = pytest.mark.long

HEIGHT, WIDTH = SIZE = (256, 512)
FPS = 20


@pytest.fixture(scope="module")
def model():
    return vidgen.load("street-gan", device="cpu", precision="fp32", backend="torch")


def drive(speed):
    return list(Drive(seed=4242, size=SIZE, fps=FPS, speed=speed, pitch=0).frames(2))


@torch.no_grad()
def last_flow_and_mask(model, *maps):
    generator = nn.SequentialGenerator.from_pretrained("street-gan")
    output, _ = generator(**nn.generator_inputs(model, np.stack(maps), table=TABLE))
    return output.flow[0, -1].numpy(), output.mask[0, -1, 0].numpy()


@pytest.mark.parametrize("speed", [5, 12])
def test_the_learned_flow_moves_the_road_at_the_speed_of_the_drive(model, speed):
    before, now = drive(speed)
    flow, mask = last_flow_and_mask(model, before.labels, now.labels)
    is_road = now.labels == TABLE.names.index("road")
    step_m = speed / FPS
    below_horizon = np.arange(HEIGHT)[:, None] - HEIGHT / 2
    true_flow = -below_horizon * step_m / (now.depth_m + step_m)
    assert flow[1][is_road].mean() == pytest.approx(true_flow[is_road].mean(), rel=0.3)
    assert mask[is_road].mean() < 0.35


def test_a_standing_camera_has_no_flow(model):
    labels = drive(5)[0].labels
    flow, _ = last_flow_and_mask(model, labels, labels)
    assert np.median(np.abs(flow)) < 0.02


def test_a_cut_is_drawn_anew(model):
    (elsewhere,) = Drive(seed=7, road="highway", size=SIZE).frames(1)
    _, mask = last_flow_and_mask(model, drive(5)[0].labels, elsewhere.labels)
    assert mask.min() > 0.99


def test_one_wide_frame_has_a_bright_sky_and_patterned_houses(model):
    (scene,) = Drive(seed=4242, size=(188, 621)).frames(1)
    (frame,) = model.translate(scene.labels[None], table=TABLE)
    sky, road, houses = (frame[scene.labels == TABLE.names.index(name)] for name in ("sky", "road", "building"))
    assert sky.mean() > 2 * road.mean()
    assert houses.std() > 15


def test_cars_are_in_the_foreground_and_the_road_is_in_the_background(model):
    labels = drive(5)[0].labels
    (panels,) = Explanation(model, model.open(labels[None]), Options(table=TABLE)).panels()
    for name, layer, other in (("car", "foreground", "background"), ("road", "background", "foreground")):
        is_class = labels == TABLE.names.index(name)
        assert np.array_equal(panels[layer][is_class], panels["frame"][is_class])
        assert not panels[other][is_class].any()


def test_a_loss_on_the_flow_reaches_the_flow_branch(model):
    generator = nn.SequentialGenerator.from_pretrained("street-gan")
    maps = np.stack([frame.labels[::4, ::4] for frame in drive(12)])
    output, _ = generator(**nn.generator_inputs(model, maps, table=TABLE, work_size="input"))
    output.flow.abs().mean().backward()
    assert generator.translator.generator[0].ego_flow.scene.head.weight.grad.any()


def test_it_draws_the_stored_frames(model):
    """Models that were fine-tuned from it must keep their frames, so the generator's arithmetic may not change."""
    with np.load(Path(__file__).parents[1] / "fixtures/stored/street_gan.npz") as stored:
        frames = list(model.translate(stored["labels"], table=TABLE, work_size="input"))
        assert np.abs(np.array(frames, int) - stored["frames"]).mean() < 0.1


def test_a_standing_camera_keeps_its_first_picture(model):
    maps = np.stack([drive(5)[0].labels] * 20)
    first, *_, before, last = (frame.astype(int) for frame in model.translate(maps, table=TABLE))
    assert np.abs(last - before).mean() < 0.1
    assert np.abs(last - first).mean() < 2


def test_the_file_is_small():
    assert shipped()["street-gan"].stat().st_size < 10_000_000
