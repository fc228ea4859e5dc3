"""The included network `street-hd`, on drives that it has not seen."""

import errno
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

import vidgen
from vidgen import nn
from vidgen.app import cli
from vidgen.data.drives import TABLE, Drive
from vidgen.errors import ConfigError
from vidgen.inference.explanation import Explanation
from vidgen.inference.model import Options
from vidgen.models.networks.optional import optional_weights
from vidgen.models.vid2vid import recurrence
from vidgen.models.weights.checkpoints import shipped

pytestmark = pytest.mark.long

HEIGHT, WIDTH = SIZE = (256, 512)
FPS = 20
ROAD, SKY, BUILDING, CAR, TRUCK, SIGN, POLE, FENCE = map(
    TABLE.names.index, ("road", "sky", "building", "car", "truck", "traffic sign", "pole", "fence")
)


@pytest.fixture(scope="module")
def model():
    return vidgen.load("street-hd", device="cpu", precision="fp32", backend="torch")


def drive(speed, count=3):
    return list(Drive(seed=4242, size=SIZE, fps=FPS, speed=speed, pitch=0).frames(count))


def drawn(model, *maps, **options):
    return np.array(list(model.translate(np.stack(maps), table=TABLE, frame_rate=Fraction(FPS), **options)), int)


@torch.no_grad()
def last_flow_and_mask(model, *maps):
    generator = nn.SequentialGenerator.from_pretrained("street-hd")
    output, _ = generator(**nn.generator_inputs(model, np.stack(maps), table=TABLE))
    return output.flow[0, -1].numpy(), output.mask[0, -1, 0].numpy()


def empty_street():
    (scene,) = Drive(seed=4242, size=SIZE, traffic="none", pitch=0).frames(1)
    return scene.labels.copy()


def panels_of(model, *maps, **options):
    inputs = model.open(np.stack(maps), frame_rate=Fraction(FPS))
    return list(Explanation(model, inputs, Options(table=TABLE, **options)).panels())


def is_covered(panels):
    """Tell where an object or its shadow is. The foreground is shown over a middle gray."""
    return np.abs(panels["foreground"] - 127.5).max(axis=2) > 1


def with_a_car():
    """An empty street with one car from behind, and a pixel of that car."""
    labels = empty_street()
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


def test_a_file_and_a_session_get_their_frames_from_the_recurrence(model, monkeypatch):
    compose, maps = recurrence.compose, [scene.labels for scene in drive(8, 2)]
    monkeypatch.setattr(recurrence, "compose", lambda drawing, *past: compose(replace(drawing, image=drawing.warped * 0), *past))
    assert np.ptp(drawn(model, *maps)[0]) == np.ptp(model.session(SIZE).step(maps[0])) == 0


def test_bf16_draws_the_same_street(model):
    """Processors with instructions for bf16 use it by default."""
    maps, rounded = [scene.labels for scene in drive(8)], vidgen.load("street-hd", device="cpu", precision="bf16")
    frames, exact = (drawn(one, *maps, look_ahead_seconds=0) for one in (rounded, model))
    assert np.abs(frames - exact).mean() < 4
    session = rounded.session(SIZE, table=TABLE)
    assert np.abs([session.step(labels) for labels in maps] - exact).mean() < 4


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


def test_a_car_that_is_labeled_for_a_moment_is_not_drawn(model):
    empty, (labels, _) = empty_street(), with_a_car()
    frames = drawn(model, *[empty] * 3, *[labels] * 4, *[empty] * 10)
    assert np.abs(frames - frames[0])[:, labels == CAR].mean(axis=(1, 2)).max() < 4


@pytest.mark.parametrize("look_ahead", [None, 0])
@pytest.mark.parametrize("mistake", ["missed", "truck", "shreds"])
def test_a_car_stays_whole_through_two_frames_of_wrong_labels(model, mistake, look_ahead):
    empty, (labels, _) = empty_street(), with_a_car()
    is_shred = np.random.default_rng(0).random((HEIGHT // 8, WIDTH // 8)).repeat(8, 0).repeat(8, 1) < 0.5
    wrong = {"missed": empty, "truck": np.where(labels == CAR, TRUCK, labels), "shreds": np.where(is_shred, empty, labels)}
    maps = *[labels] * 10, *[wrong[mistake].astype(np.uint8)] * 2, *[labels] * 4
    _, before, *others = panels_of(model, *maps, look_ahead_seconds=look_ahead)[8:]
    body = np.s_[142:164, 238:274]
    for panels in others:
        assert is_covered(panels)[body].mean() > 0.99
        assert panels["frame"][body].mean((0, 1)) == pytest.approx(before["frame"][body].mean((0, 1)), abs=12)
        if look_ahead is None:  # later frames also hold it still
            assert np.abs(panels["frame"].astype(int) - before["frame"])[body].mean() < 15


def test_a_fence_hides_the_car_behind_it_but_not_its_roof(model):
    labels, (column, _) = with_a_car()
    labels[154:190, 190:330] = FENCE
    *_, panels = panels_of(model, *[labels] * 4)
    shows_background = np.abs(panels["background"].astype(int) - panels["frame"]).max(axis=2) <= 4
    assert shows_background[160:174, column - 20 : column + 20].mean() > 0.95
    assert shows_background[136:150, column - 15 : column + 15].mean() < 0.2


def test_a_board_is_one_flat_sign_that_fills_its_labels(model):
    labels = empty_street()
    labels[70:165, 398:402], labels[50:100, 360:440] = POLE, SIGN
    (panels,) = panels_of(model, labels)
    rows, columns = np.nonzero(is_covered(panels)[40:110, 350:450])
    assert is_covered(panels)[56:94, 376:428].all()
    assert len(rows) > 0.93 * np.ptp(rows) * np.ptp(columns)  # no vehicle fills its box
    down_its_texture = panels["places"][56:94, 376:428, 1].astype(int)
    assert down_its_texture[-4:].mean() > 2 * down_its_texture[:4].mean()


def test_an_object_has_its_own_flow(model):
    labels, (column, row) = with_a_car()
    maps = [np.where(np.roll(labels, 3 * time, axis=1) == CAR, CAR, empty_street()).astype(np.uint8) for time in range(8)]
    flow, _ = last_flow_and_mask(model, *maps)
    assert flow[0, row, column + 21] == pytest.approx(-3, abs=1)
    assert abs(flow[0, row + 60, column]) < 0.5


def test_the_mask_takes_more_of_the_past_where_the_labels_are_suddenly_wrong(model):
    labels, wrong = empty_street(), empty_street()
    wrong[200:230, 300:380] = FENCE
    _, mask = last_flow_and_mask(model, *[labels] * 4, wrong)
    assert mask[205:225, 310:370].mean() < np.median(mask[200:230, 100:200]) - 0.03


def test_the_frames_are_the_same_for_any_number_of_threads(model):
    maps, before, results = [scene.labels for scene in drive(8, 5)], torch.get_num_threads(), []
    try:
        for count in (1, 2, 4):
            torch.set_num_threads(count)
            results.append(drawn(model, *maps))
            assert torch.get_num_threads() == count
    finally:
        torch.set_num_threads(before)
    assert all(np.array_equal(results[0], other) for other in results[1:])


def test_threads_that_a_program_starts_meanwhile_keep_their_cores(model):
    before = torch.get_num_threads()
    torch.set_num_threads(2)
    try:
        with closing(iter(model.translate(np.stack([empty_street()] * 2), table=TABLE))) as frames, ThreadPoolExecutor() as pool:
            next(frames)
            assert pool.submit(torch.get_num_threads).result() == 2
    finally:
        torch.set_num_threads(before)


def test_without_a_look_ahead_it_draws_the_frames_of_a_session(model):
    maps, session = [scene.labels for scene in drive(8, 5)], model.session(SIZE, table=TABLE, fps=FPS)
    assert np.abs(drawn(model, *maps, look_ahead=0) - [session.step(one) for one in maps]).max() <= 2


def test_what_follows_a_cut_does_not_change_what_precedes_it(model):
    maps = [scene.labels for scene in drive(8, 4)]
    elsewhere = [scene.labels for scene in Drive(seed=7, road="highway", size=SIZE).frames(3)]
    assert np.array_equal(drawn(model, *maps, *elsewhere)[:4], drawn(model, *maps))


def test_more_cars_than_it_can_follow_leave_the_nearest_ones_drawn(model):
    labels, (column, row) = with_a_car()
    for number in range(90):
        top, left = 100 + 9 * (number // 30), 2 + 17 * (number % 30)
        labels[top : top + 7, left : left + 11] = CAR
    assert is_covered(panels_of(model, *[labels] * 3)[-1])[row, column]


@pytest.mark.parametrize("error", [OSError(errno.ENOSPC, "No space left on device"), KeyboardInterrupt()])
def test_an_error_ends_all_threads_and_leaves_no_file(model, tmp_path, error):
    def fail(_):
        raise error

    maps, before = np.stack([empty_street()] * 40), torch.get_num_threads()
    torch.set_num_threads(2)
    try:
        with pytest.raises((type(error), vidgen.errors.OutputError)):
            model.translate(maps, table=TABLE).save(tmp_path / "street.mp4", on_frame=fail)
        assert torch.get_num_threads() == 2
    finally:
        torch.set_num_threads(before)
    assert not list(tmp_path.iterdir())
    assert not [thread for thread in threading.enumerate() if thread.name.startswith("vidgen-data")]


def test_weights_without_the_optional_layers_load_as_zeros(model):
    generator = nn.SequentialGenerator.from_pretrained("street-hd")
    optional = optional_weights(generator)
    assert all(generator.get_parameter(name).any() for name in optional)
    generator.load_state_dict({name: value for name, value in generator.state_dict().items() if name not in optional})
    assert len(optional) == 8
    assert not any(generator.get_parameter(name).any() for name in optional)


def test_every_weight_shapes_the_frames(model):
    generator = nn.SequentialGenerator.from_pretrained("street-hd").requires_grad_(True)
    maps = np.stack([scene.labels[::2, ::2] for scene in drive(8)])
    generator(**nn.generator_inputs(model, maps, table=TABLE))[0].frames.square().sum().backward()
    assert [name for name, weight in generator.named_parameters() if weight.grad is None or not weight.grad.any()] == []


def test_it_draws_the_stored_frames(model):
    """A single sign is too small to move the mean, so each square of 16 pixels is compared too."""
    with np.load(Path(__file__).parents[1] / "fixtures/stored/street_hd.npz") as stored:
        errors = np.abs(drawn(model, *stored["labels"]) - stored["frames"]).mean(axis=3)
        assert (stored["labels"] == SIGN).any()
    assert errors.mean() < 0.5
    assert max(cv2.blur(one, (16, 16)).max() for one in errors) < 6


def test_its_graph_draws_the_same_frames(model, tmp_path):
    graph = tmp_path / "street.onnx"
    assert cli.main(["export", "street-hd", "--size", f"{WIDTH}x{HEIGHT}", "-o", str(graph)]) == 0
    maps = [scene.labels for scene in drive(8)]
    assert np.abs(drawn(vidgen.load(graph, backend="onnxruntime"), *maps) - drawn(model, *maps, look_ahead=0)).mean() < 0.5


def test_the_file_is_small():
    assert shipped()["street-hd"].stat().st_size < 15_000_000


def test_a_paint_that_meets_no_vehicle_or_no_frame_is_refused(model, tmp_path):
    labels, (column, row) = with_a_car()
    hit, beside, too_late = f"{column},{row}=red", "10,10@1=blue", f"{column},{row}@2=green"
    for miss, cause in ((beside, "frame 1 shows no vehicle"), (too_late, "last frame has the number 1")):
        made = []
        with pytest.raises(ConfigError, match=cause):
            model.translate([labels] * 2, table=TABLE, paints=(hit, miss)).save(tmp_path / "a.mp4", report=made.append)
        assert not made
        assert not list(tmp_path.iterdir())
    with pytest.raises(ConfigError, match="frame 0 shows no vehicle"):
        model.session(SIZE, table=TABLE, paints=("20,20=red",)).step(labels)
    missed = []
    assert len(drawn(model, labels, labels, paints=(hit, beside, too_late), on_missed_paint=missed.append)) == 2
    assert missed == [too_late, beside]


def test_a_look_ahead_beyond_the_limit_is_refused_with_the_longest_one(model):
    with pytest.raises(ConfigError, match="at most 30 frames ahead") as caught:
        drawn(model, empty_street(), look_ahead=4)
    assert caught.value.hint == "set it to 1.5 or less"
    assert len(drawn(model, empty_street(), look_ahead=1.5)) == 1


def test_it_cannot_continue_a_first_frame(model):
    with pytest.raises(ConfigError, match="cannot continue"):
        model.open(empty_street()[None], first_frames="first.png")
