"""vid2vid's generator `driving`: its flow branch, its two scales, and teacher forcing."""

from dataclasses import replace

import pytest
import torch
from pydantic import ValidationError

from flow.warp import warp
from vidgen.models.networks.compact_layers import enlarged
from vidgen.models.networks.encoding import encode
from vidgen.models.translators import vid2vid
from vidgen.models.vid2vid.blocks import ego_flow
from vidgen.models.vid2vid.windows import ConditionWindow
from vidgen.types import Batch, Condition, Step

SIZE = (64, 96)


def build(num_scales=1, **generator):
    shape = {"kind": "driving", "size": "small", "num_scales": num_scales, "foreground_labels": [2], "max_generated": 0.3}
    config = vid2vid.Config.model_validate(
        {
            "num_labels": 3,
            "use_instances": True,
            "num_input_frames": 2,
            "generator": shape | generator,
            "discriminators": {"patch": False, "num_temporal_scales": 0},
            "losses": {"perceptual_weight": 0, "l1_weight": 1, "unseen_share": 0.25, "warp_error_gan_weight": 1},
            "past": {"teacher_forcing": True},
        }
    )
    torch.manual_seed(0)
    return vid2vid.build(config)


def panning(num_frames=4):
    """A clip whose content moves two pixels to the right in each frame."""
    labels = torch.zeros(SIZE, dtype=torch.int64)
    labels[40:], labels[21:46, 30:53] = 1, 2
    labels = torch.stack([labels.roll(2 * time, 1) for time in range(num_frames)])[None]
    flow = torch.zeros(1, num_frames, 2, *SIZE)
    flow[:, :, 0] = -2
    confidence = torch.ones(1, num_frames, 1, *SIZE)
    confidence[..., :2] = 0
    target = (labels[:, :, None] - 1.0).expand(-1, -1, 3, -1, -1) / 2
    return Batch(Condition(labels=labels, instances=labels), target, flow, confidence, primer_frames=1)


def rolled_out(model, batch):
    step = Step(vid2vid.stages(model.config, 1)[0], 0.0)
    carry = model.prime(batch.condition.slice_time(0, 1), batch.target[:, :1])
    for window in batch.windows(1):
        output, carry = model.rollout(window, step, carry.detach())
    return output, model.losses(model.phases(step.stage)[0], step, window, output, {})


@pytest.mark.parametrize("speed", [0.12, 0.0, -0.08])
def test_the_camera_is_fitted_to_the_outlines_and_moves_the_bare_road_too(speed):
    rows, columns = torch.meshgrid(torch.arange(32.0), torch.arange(64.0), indexing="ij")
    offsets = torch.stack([columns - 32, rows - 16])[None]
    scene = ego_flow._Scene(offsets, 0.3 + offsets[:, 1:].relu() / 16, torch.ones(1, 1, 32, 64))
    true = speed * scene.basis(torch.tensor([speed]))[:, 0] + torch.tensor([0.5, -0.2]).view(1, 2, 1, 1)
    before = enlarged(torch.randn(1, 4, 8, 16, generator=torch.Generator().manual_seed(0)), 4)
    before[:, :, 18:] = 0
    assert (ego_flow._fit_camera(scene, before, warp(before, true)) - true).abs().max() < 0.05


def test_maps_without_outlines_give_no_motion_of_the_camera():
    scene = ego_flow._Scene(torch.ones(1, 2, 8, 8), torch.ones(1, 1, 8, 8), torch.ones(1, 1, 8, 8))
    flat = torch.ones(1, 4, 8, 8)
    assert ego_flow._fit_camera(scene, flat, flat).abs().max() < 1e-3


@torch.no_grad()
def test_nothing_of_the_past_is_kept_across_a_cut():
    labels = panning().condition.labels
    labels[:, 2:] = labels[:, 2:].flip(2)
    output, _ = build().eval().translate(Condition(labels=labels, instances=labels))
    assert [bool((mask == 1).all()) for mask in output.mask[0]] == [True, False, True, False]


def test_the_coarse_scale_sees_the_maps_that_it_was_trained_on():
    def window(labels):
        return ConditionWindow(
            encode(Condition(labels=labels, instances=labels), num_labels=3, use_instances=True, as_ids=True), 3, True
        )

    labels = panning().condition.labels
    halved, small = window(labels).halved(), window(labels[..., 1::2, 1::2])
    assert torch.equal(halved.labels, small.labels)
    assert (halved.extras != small.extras).sum() < 0.03 * small.extras.sum()  # corners


@pytest.mark.parametrize("num_scales", [1, 2])
@torch.no_grad()
def test_the_steps_of_a_graph_equal_a_translation(num_scales):
    model, condition = build(num_scales).eval(), panning(3).condition
    expected, state = model.translate(condition)[0].frames, model.first_state(SIZE)
    for time in range(3):
        frame, state = model.step(condition.slice_time(time, time + 1), state)
        torch.testing.assert_close(frame[:, 0], expected[:, time], atol=1e-4, rtol=0)


def test_a_clip_from_a_real_frame_follows_the_reference_flow_and_its_real_surfaces():
    batch = panning()
    output, _ = rolled_out(build(), batch)
    assert torch.equal(output.flow[:, 0], batch.flow[:, -1])
    assert output.extras["real_surfaces"][0, 0, 0, 10, :8].round().tolist() == [0] * 6 + [1] * 2


def test_a_clip_without_real_surfaces_follows_the_learned_flow_and_its_background_counts_less():
    batch = panning()
    output, losses = rolled_out(build(), replace(batch, confidence=0 * batch.confidence))
    assert torch.equal(output.flow, output.extras["learned_flow"])
    weights = torch.where(batch.condition.labels[:, -1:] == 2, 1.0, 0.25)
    torch.testing.assert_close(losses["l1"], (weights * (output.frames[:, 0] - batch.target[:, -1]).abs()).mean())


def test_every_weight_of_both_scales_learns():
    model = build(2)
    _, losses = rolled_out(model, panning())
    assert losses.keys() == {"l1", "flow", "occlusion", "flow_warp", "warp", "warp_error_gan"}
    sum(losses.values()).backward()
    assert [name for name, weight in model.generator.named_parameters() if weight.grad is None] == []
    assert set(model.phases(vid2vid.stages(model.config, 1)[0])[0].parameters()) == set(model.generator.parameters())


@pytest.mark.parametrize("change", [{"lean": False}, {"num_scales": 3}, {"anchor_frames": 8}, {"kind": "compact"}])
def test_settings_that_it_cannot_follow_are_refused(change):
    with pytest.raises(ValidationError, match=r"driving|num_scales"):
        build(**change)


@torch.no_grad()
def test_the_fine_scale_cannot_draw_stripes_that_repeat_every_two_pixels():
    model, condition = build(num_scales=2).eval(), panning(1).condition
    plain = model.translate(condition, None)[0].frames
    stripes = torch.tensor([0.1, -0.1]).repeat(6)[:, None, None]
    model.generator[1].head.register_forward_hook(lambda layer, inputs, output: output + stripes)
    torch.testing.assert_close(model.translate(condition, None)[0].frames, plain, atol=1e-4, rtol=0)


@pytest.mark.parametrize("finest_only_epochs", [0, 1])
def test_real_frames_stand_in_for_the_coarse_scale_only_while_it_does_not_learn(finest_only_epochs):
    schedule = vid2vid.Schedule(finest_only_epochs=finest_only_epochs)
    model = vid2vid.build(build(2).config.model_copy(update={"real_coarse_frames": True, "schedules": (schedule,)}))
    batch = panning()
    output, losses = rolled_out(model, batch)
    sum(losses.values()).backward()
    coarse, fine = model.generator
    assert all(weight.grad is not None for weight in fine.parameters())
    assert all(weight.grad is None for weight in coarse.parameters()) == bool(finest_only_epochs)
    errors = (output.frames - batch.target).abs().mean((0, 2, 3, 4))
    assert (errors[-1] < 0.06 and errors.argmin() == 3) == bool(finest_only_epochs)


def test_real_coarse_frames_are_refused_for_other_generators():
    with pytest.raises(ValidationError, match="real_coarse_frames: needs"):
        vid2vid.Config(real_coarse_frames=True)


@torch.no_grad()
def test_the_foreground_is_drawn_without_its_past_and_keeps_half_as_much_of_it():
    model = build().eval()

    def after(label, brightness):
        labels = torch.full((1, 1, *SIZE), label)
        condition = Condition(labels=labels, instances=labels)
        return model.translate(condition, model.prime(condition, torch.full((1, 1, 3, *SIZE), brightness)))[0]

    model.generator[0].ego_flow.register_forward_hook(lambda layer, inputs, output: (0 * output[0] + 1, 0 * output[1] + 20))
    for label, kept_share, sees_past in ((1, 0.7, True), (2, 0.35, False)):
        dark, bright = after(label, -0.5), after(label, 0.5)
        assert torch.equal(dark.raw, bright.raw) != sees_past
        torch.testing.assert_close(bright.frames[..., 8, 8], (1 - kept_share) * bright.raw[..., 8, 8] + kept_share * 0.5)
