"""The included network `street-hd`, on drives that it has not seen."""

from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

import vidgen
from vidgen import cli, nn
from vidgen.data.drives import TABLE, Drive
from vidgen.errors import ConfigError
from vidgen.inference.explanation import Explanation
from vidgen.inference.model import Options
from vidgen.weights.checkpoints import shipped

pytestmark = pytest.mark.long

HEIGHT, WIDTH = SIZE = (256, 512)
FPS = 20
ROAD, SKY, BUILDING, CAR = (TABLE.names.index(name) for name in ("road", "sky", "building", "car"))


@pytest.fixture(scope="module")
def model():
    return vidgen.load("street-hd", device="cpu", precision="fp32", backend="torch")


def drive(speed, count=3):
    return list(Drive(seed=4242, size=SIZE, fps=FPS, speed=speed, pitch=0).frames(count))


def drawn(model, *maps, **options):
    return np.array(list(model.translate(np.stack(maps), table=TABLE, **options)), int)


@torch.no_grad()
def last_flow_and_mask(model, *maps):
    generator = nn.SequentialGenerator.from_pretrained("street-hd")
    output, _ = generator(**nn.generator_inputs(model, np.stack(maps), table=TABLE))
    return output.flow[0, -1].numpy(), output.mask[0, -1, 0].numpy()


def with_a_car():
    """An empty street with one car from behind, and a pixel of that car."""
    (scene,) = Drive(seed=4242, size=SIZE, traffic="none", pitch=0).frames(1)
    labels = scene.labels.copy()
    labels[126:176, 226:286] = CAR
    return labels, (256, 155)


@pytest.mark.parametrize("speed", [5, 12, -5], ids=["slow", "fast", "reversing"])
def test_the_flow_moves_the_road_at_the_speed_of_the_drive(model, speed):
    scenes = drive(abs(speed))[:: np.sign(speed)]
    flow, _ = last_flow_and_mask(model, *(scene.labels for scene in scenes))
    is_road = scenes[-1].labels == ROAD
    step_m = speed / FPS
    below_horizon = np.arange(HEIGHT)[:, None] - HEIGHT / 2
    true_flow = -below_horizon * step_m / (scenes[-1].depth_m + step_m)
    assert flow[1][is_road].mean() == pytest.approx(true_flow[is_road].mean(), rel=0.3)


def test_a_standing_camera_keeps_its_picture(model):
    first, *_, before, last = drawn(model, *[drive(5)[0].labels] * 20)
    assert np.abs(last - before).mean() < 0.1
    assert np.abs(last - first).mean() < 2


def test_a_cut_is_drawn_anew(model):
    (elsewhere,) = Drive(seed=7, road="highway", size=SIZE).frames(1)
    _, mask = last_flow_and_mask(model, drive(5)[0].labels, elsewhere.labels)
    assert mask.min() > 0.99


def test_one_wide_frame_has_a_bright_sky_and_patterned_houses(model):
    (scene,) = Drive(seed=4242, size=(188, 621)).frames(1)
    (frame,) = drawn(model, scene.labels)
    assert frame.shape == (188, 621, 3)
    assert frame[scene.labels == SKY].mean() > 2 * frame[scene.labels == ROAD].mean()
    assert frame[scene.labels == BUILDING].std() > 15


@pytest.mark.parametrize("name", ["road", "car", "sky"])
def test_a_map_of_one_class_gives_finite_frames(model, name):
    generator = nn.SequentialGenerator.from_pretrained("street-hd")
    maps = np.full((3, 64, 128), TABLE.names.index(name), np.uint8)
    with torch.no_grad():
        output, _ = generator(**nn.generator_inputs(model, maps, table=TABLE))
    assert output.frames.isfinite().all()


def test_it_draws_at_the_size_of_its_input_up_to_a_limit(model):
    assert model.working_size((512, 1024)) == (512, 1024)
    assert model.working_size((2048, 4096)) == (1024, 2048)


def test_its_generator_becomes_the_same_model_again(model):
    assert nn.SequentialGenerator.from_pretrained("street-hd").to_model().facts == model.facts


def test_markings_are_only_added_to_label_maps_that_have_none(model):
    (scene,) = Drive(seed=4242, size=SIZE, traffic="none", pitch=0).frames(1)
    is_marking = scene.labels == TABLE.names.index("lane marking")
    is_asphalt = cv2.erode((scene.labels == ROAD).view(np.uint8), np.ones((5, 5), np.uint8)) > 0

    def bright_asphalt(labels):
        return np.count_nonzero(drawn(model, labels)[0, ..., 1][is_asphalt] > 100)

    assert bright_asphalt(scene.labels) == 0
    assert bright_asphalt(np.where(is_marking, ROAD, scene.labels)) > 20


def test_a_shadow_fades_out_without_a_step(model):
    labels, (column, _) = with_a_car()
    generator = nn.SequentialGenerator.from_pretrained("street-hd")
    with torch.no_grad():
        output, _ = generator(**nn.generator_inputs(model, labels[None], table=TABLE))
    opacity = output.extras["opacity"][0, 0, 0, :, column]
    last = int(opacity.nonzero().max())
    assert opacity[last] < 0.02


def test_the_seed_chooses_the_town(model):
    labels = drive(5)[0].labels
    one, again, other = (drawn(model, labels, seed=seed)[0] for seed in (1, 1, 2))
    assert np.array_equal(one, again)
    assert np.abs(one - other)[labels == BUILDING].mean() > 10


def test_a_paint_changes_one_car_and_stays(model):
    labels, (column, row) = with_a_car()
    red, blue = (drawn(model, labels, labels, labels, paints=(f"{column},{row}={name}",))[-1] for name in ("red", "blue"))
    more_red, _, more_blue = (red - blue)[labels == CAR].mean(0)
    assert more_red > 10
    assert more_blue < -10
    assert np.abs(red - blue)[:100].max() <= 1


@pytest.mark.parametrize(("paint", "cause"), [("red", "expected X,Y"), ("600,10=red", "outside"), ("1,1=reddish", "unknown")])
def test_a_wrong_paint_is_refused(model, paint, cause):
    with pytest.raises(ConfigError, match=cause):
        drawn(model, drive(5)[0].labels, paints=(paint,))


def test_an_explanation_has_the_car_in_the_foreground_and_the_sky_in_the_background(model):
    labels, (column, row) = with_a_car()
    (panels,) = Explanation(model, model.open(labels[None]), Options(table=TABLE)).panels()
    assert {"depth", "places", "background", "foreground", "flow", "occlusion mask"} <= panels.keys()
    assert np.allclose(panels["foreground"][row, column], panels["frame"][row, column], atol=1)
    assert np.median(np.abs(panels["background"].astype(int) - panels["frame"])[labels == SKY]) == 0


def test_it_draws_the_stored_frames(model):
    """Models that were fine-tuned from it must keep their frames, so the generator's arithmetic may not change."""
    with np.load(Path(__file__).parents[1] / "fixtures/stored/street_hd.npz") as stored:
        assert np.abs(drawn(model, *stored["labels"]) - stored["frames"]).mean() < 0.5


@pytest.mark.slow
def test_its_graph_draws_the_same_frames(model, tmp_path):
    graph = tmp_path / "street.onnx"
    assert cli.main(["export", "street-hd", "--size", f"{WIDTH}x{HEIGHT}", "-o", str(graph)]) == 0
    maps = [scene.labels for scene in drive(8)]
    assert np.abs(drawn(vidgen.load(graph, backend="onnxruntime"), *maps) - drawn(model, *maps)).mean() < 0.5


def test_the_file_is_small():
    assert shipped()["street-hd"].stat().st_size < 15_000_000
