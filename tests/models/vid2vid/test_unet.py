"""The generator unet: its recurrence, its looks, its enhancer, and what its losses ask for."""

import weakref
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
import torch
from torch.nn import functional as F

import vidgen
from vidgen.models.networks.features import Vgg16Features
from vidgen.models.vid2vid.blocks.looks import class_shares, looks_of, mean_look, painted
from vidgen.models.vid2vid.kinds import build, stages
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Batch, Condition, Step

CLASSES, HEIGHT, WIDTH = 4, 32, 64
PLAIN = {"num_labels": CLASSES, "num_input_frames": 2, "first_frame": "zeros"}
PLAIN |= {"discriminators": {"patch": False, "num_temporal_scales": 0, "base_channels": 4}}
PLAIN |= {"schedules": [{"epochs": 2, "decay_epochs": 0, "clip_frames": 3}]}


def _config(**generator):
    defaults = {"kind": "unet", "channels": [8, 16, 16], "foreground_labels": [3], "feature_networks": []}
    return Config.model_validate({**PLAIN, "generator": defaults | generator})


def _labels(num_frames=3, scale=1):
    """Sky above a road, and a box that moves to the right."""
    labels = torch.zeros(1, num_frames, HEIGHT, WIDTH, dtype=torch.long)
    labels[:, :, HEIGHT // 2 :] = 1
    for time in range(num_frames):
        labels[:, time, 8:24, 8 + 2 * time : 24 + 2 * time] = 3
    return labels.repeat_interleave(scale, 2).repeat_interleave(scale, 3)


@torch.no_grad()
def _frames(model, labels):
    return model.eval().translate(Condition(labels=labels))[0]


def test_a_look_has_the_color_and_the_detail_of_each_class_that_is_in_view():
    labels = _labels()[:, 0]
    colors = torch.tensor([[0.5, 0.2, -0.1], [-0.6, -0.6, -0.6], [0.0, 0.0, 0.0], [0.9, -0.9, 0.0]])
    frame = colors[labels].permute(0, 3, 1, 2) + 0.2 * (labels == 1) * torch.randn(1, 1, HEIGHT, WIDTH)
    looks = looks_of(frame, class_shares(labels, CLASSES))
    torch.testing.assert_close(looks[0, :, :3], colors, atol=0.03, rtol=0)
    assert looks[0, :, 4].tolist() == [1, 1, 0, 1]
    assert looks[0, 1, 3] > 4 * looks[0, 0, 3]
    torch.testing.assert_close(mean_look(torch.cat([looks, 0 * looks])), looks)
    assert torch.equal(painted(looks, labels)[0, :, 10, 10], looks[0, 3])
    assert not painted(looks, torch.full_like(labels, -1)).any()


def test_a_frame_blends_what_is_drawn_with_the_warped_past_and_the_first_has_none():
    output = _frames(build(_config()), _labels())
    assert output.mask[:, 0].eq(1).all()
    assert 0.05 < output.mask[:, 1:].mean() < 0.95
    torch.testing.assert_close(output.extras["blend"], torch.lerp(output.warped, output.raw, output.mask))
    torch.testing.assert_close(output.frames[:, 0], output.raw[:, 0])


def test_later_frames_are_as_sharp_as_what_is_drawn():
    model = vidgen.load("street-photos", device="cpu")
    trees = torch.full((1, 8, 96, 192), model.table.names.index("vegetation"))
    output = _frames(model.backend.translator, trees)
    frame, drawn, blend = (float(x[0, -1].diff().abs().mean()) for x in (output.frames, output.raw, output.extras["blend"]))
    assert blend < 0.95 * drawn
    assert frame == pytest.approx(drawn, rel=0.03)


def test_a_new_object_is_drawn_whole_however_much_the_network_wants_to_keep():
    model, labels = build(_config()), _labels(2)
    labels[:, 1, 4:12, 44:56] = 2
    model.network.unet.write.pixels.bias.data[-4:] = 20
    mask = _frames(model, labels).mask[0, 1, 0]
    assert mask[4:12, 45:55].eq(1).all()
    assert mask[26:30, 36:56].max() == pytest.approx(0.25)


def test_a_damaged_past_shows_at_first_and_is_forgotten():
    model, labels = build(_config()).eval(), Condition(labels=_labels(1).expand(-1, 40, -1, -1))
    with torch.no_grad():
        _, carry = model.translate(labels.slice_time(0, 1))
        damaged = replace(carry, past=(1 - carry.past[0],)).remembering(features=5 * torch.randn_like(carry.memory["features"]))
        ours, sound = (model.translate(labels, each)[0] for each in (damaged, carry))
    assert (ours.raw - sound.raw)[:, 0].abs().mean() > 0.05
    assert (ours.frames - sound.frames)[:, -1].abs().max() < 2 / 255


def test_only_the_foreground_classes_come_from_the_foreground():
    torch.manual_seed(0)
    with_foreground = _frames(build(_config()), _labels(1)).frames
    torch.manual_seed(0)
    without = _frames(build(_config(foreground_labels=[])), _labels(1)).frames
    differs, is_foreground = (with_foreground != without).any(2), (_labels(1) == 3).float()
    assert differs[is_foreground > 0].all()
    assert not differs[F.max_pool2d(is_foreground, 7, 1, 3) == 0].any()  # a soft edge and a filter reach three pixels


def test_an_exported_step_gives_the_frames_of_translate():
    model, labels = build(_config()), _labels()
    expected, state = _frames(model, labels).frames, model.first_state((HEIGHT, WIDTH))
    for time in range(3):
        with torch.no_grad():
            frame, state = model.step(Condition(labels=labels[:, time : time + 1]), state)
        torch.testing.assert_close(frame[:, 0], expected[:, time], atol=1e-5, rtol=0)


def test_the_noise_of_what_moves_by_one_pixel_does_not_hang_on_rounding():
    model = build(_config())

    def frames(pixels):
        model.network.flow.forward = lambda _: SimpleNamespace(flow=torch.full((1, 2, HEIGHT, WIDTH), pixels))
        return _frames(model, _labels(1).expand(-1, 2, -1, -1)).raw[..., 8:-8, 8:-8]

    torch.testing.assert_close(frames(1 - 1e-5), frames(1 + 1e-5), atol=1e-4, rtol=0)


def test_it_draws_in_the_look_that_it_has_adopted():
    model, labels = build(_config()), _labels(1)
    before = _frames(model, labels).frames
    model.adopt_look([(torch.full((1, 3, HEIGHT, WIDTH), gray), labels[:, 0]) for gray in (0.2, 0.6)])
    assert model.network.look[0, :, 0].tolist() == pytest.approx([0.4, 0.4, 0, 0.4])
    assert not torch.equal(_frames(model, labels).frames, before)


def test_the_look_of_a_class_that_is_not_in_view_changes_nothing():
    """A crop shows few classes in training, while the look of a model has all."""
    model, labels = build(_config()), _labels(1)
    for name, parameter in model.named_parameters():
        if name.endswith("styles"):
            torch.nn.init.normal_(parameter, std=0.1)
    before = _frames(model, labels).frames
    model.network.look[0, 2] = 1
    assert torch.equal(_frames(model, labels).frames, before)


def test_an_untrained_enhancer_only_enlarges_and_small_frames_do_without_it():
    model = build(_config(enhancer_rows=2 * HEIGHT, foreground_labels=[]))
    small, large = (_frames(model, _labels(1, scale)).frames[:, 0] for scale in (1, 2))
    assert (F.avg_pool2d(large, 2) - small).abs().mean() < 0.2 * (small - small.mean((2, 3), keepdim=True)).abs().mean()


def test_each_stage_trains_its_own_part():
    schedule = {"epochs": 2, "decay_epochs": 0, "finest_only_epochs": 1}
    config = Config.model_validate(_config(enhancer_rows=64, flow_epochs=1).model_dump() | {"schedules": [schedule]})
    model = build(config)
    names = {parameter: name.split(".")[0] for name, parameter in model.network.named_parameters()}
    learning = [{names[each] for each in model.generator_phase(stage).parameters()} for stage in stages(config, 1)]
    assert learning == [{"flow"}, {"enhancer"}, {"unet", "enhancer"}]


def _training_batch(cuts):
    labels = _labels().expand(2, -1, -1, -1)
    condition = Condition(labels=labels, cuts=torch.tensor(cuts))
    return Batch(condition, torch.rand(2, 3, 3, HEIGHT, WIDTH) - 0.5, torch.zeros(2, 3, 2, HEIGHT, WIDTH))


def test_a_cut_in_training_hides_the_past_and_brings_a_new_look():
    config = _config(looks="frame")
    batch = _training_batch([[True, False, False], [True, False, True]])
    output, _ = build(config).rollout(batch, Step(stages(config, 1)[0]))
    looks = output.extras["looks"]
    assert output.mask[:, 2].flatten(1).amin(1).lt(1).tolist() == [True, False]
    assert torch.equal(looks[0, 2], looks[0, 0])
    assert not torch.equal(looks[1, 2], looks[1, 0])


@pytest.mark.long
def test_the_discriminators_learn_to_tell_generated_frames_and_their_flicker():
    config = _config(feature_networks=["vgg16"])
    model, networks, step = build(config), {"vgg16": Vgg16Features().requires_grad_(False)}, Step(stages(config, 1)[0])
    still = torch.rand(1, 1, 3, HEIGHT, WIDTH).expand(2, 3, -1, -1, -1) - 0.5
    first, second, _ = Batch(**vars(_training_batch([[True, False, False]] * 2)) | {"target": still}).windows(1)
    model.calibrate([first], networks)
    generator, *critics = model.phases(step.stage)
    with torch.no_grad():
        output, _ = model.rollout(second, step, model.rollout(first, step)[1])
        assert model.losses(generator, step, second, output, networks)["warp"] > 0
    for phase in critics:
        optimizer = torch.optim.Adam(phase.parameters(), 0.01)
        for _ in range(30):
            optimizer.zero_grad()
            sum(model.losses(phase, step, second, output, networks).values()).backward()
            optimizer.step()
        assert output.accuracies[phase.name] > 0.9


def test_other_texture_of_the_same_kind_costs_less_than_a_blur():
    config = _config(feature_networks=["vgg16"])
    model, networks, step = build(config), {"vgg16": Vgg16Features().requires_grad_(False)}, Step(stages(config, 1)[0])
    window = _training_batch([[True, False, False]] * 2).windows(1)[0]
    model.calibrate([window], networks)
    with torch.no_grad():
        output, _ = model.rollout(window, step)

    def losses(frames):
        return model.losses(model.generator_phase(step.stage), step, window, replace(output, frames=frames, raw=frames), networks)

    other, gray = losses(window.window_target.flip(0)), losses(torch.zeros_like(output.frames))
    assert other["texture"] < 0.5 * gray["texture"]


def test_a_crop_is_not_pulled_to_the_mean_look_of_the_data():
    config = _config(feature_networks=["vgg16"])
    model, step = build(config), Step(stages(config, 1)[0])
    window = _training_batch([[True, False, False]] * 2).windows(1)[0]
    model.adopt_look([(window.window_target[:, 0] - 0.5, window.condition.labels[:, 0])])
    with torch.no_grad():
        perfect = replace(model.rollout(window, step)[0], frames=window.window_target, raw=window.window_target)
        losses = model.losses(model.generator_phase(step.stage), step, window, perfect, {"vgg16": Vgg16Features()})
    assert losses["look"] == pytest.approx(0, abs=1e-6)


@pytest.mark.parametrize("change", [{"num_input_frames": 3}, {"discriminators": {}}, {"features": {}}])
def test_settings_that_it_would_ignore_are_refused(change):
    with pytest.raises(ValueError, match=r"generator\.kind: unet"):
        Config.model_validate({**PLAIN, "generator": {"kind": "unet"}, **change})


def test_the_features_of_a_frame_are_freed_with_its_output_and_wait_for_no_collector():
    config = _config(feature_networks=["vgg16"])
    model, step = build(config), Step(stages(config, 1)[0])
    window = _training_batch([[True, False, False]] * 2).windows(1)[0]
    with torch.no_grad():
        output, _ = model.rollout(window, step)
        model.losses(model.generator_phase(step.stage), step, window, output, {"vgg16": Vgg16Features()})
    comparison = weakref.ref(output.extras["comparison"])
    del output
    assert comparison() is None


def test_the_included_weights_know_the_colors_of_streets_and_keep_them():
    model = vidgen.load("street-photos", device="cpu")
    sky, trees, road = (model.table.names.index(name) for name in ("sky", "vegetation", "road"))
    labels = np.full((96, 192), sky, np.uint8)
    labels[16:, :64], labels[64:] = trees, road
    session = model.session(labels.shape)
    first, *_, last = (session.step(labels) for _ in range(12))
    for frame in (first, last):
        above, beside, below = (frame[labels == label].mean(0) for label in (sky, trees, road))
        assert above[2] > above[0] + 10
        assert beside[1] > beside[2] + 5
        assert above.mean() > below.mean() + 40
