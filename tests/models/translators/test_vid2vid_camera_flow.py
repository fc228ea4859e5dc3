"""vid2vid with the camera's flow: all generators, their training data, and sessions."""

from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from toy_street import Street, write_clip

import vidgen
from flow.warp import warp
from tests.street_scenes import ROAD, SIZE, drive, maps
from vidgen.errors import ConfigError
from vidgen.inference.model import Options
from vidgen.models.translators import vid2vid
from vidgen.models.translators.settings import DataFacts
from vidgen.models.vid2vid.blocks.flow_head import lucas_kanade
from vidgen.models.vid2vid.blocks.guidance import Guide, stabilized
from vidgen.system import config
from vidgen.training.data.clips import Clips
from vidgen.training.data.rough_copies import Roughness, continued, rough_copy
from vidgen.training.data.sequences import find_sequences, find_table
from vidgen.training.data.settings import DataSettings
from vidgen.types import Condition, Stage

GENERATORS = {
    "published": {"base_channels": 4, "num_blocks": 2, "num_downsamplings": 2, "num_scales": 2},
    "compact": {"kind": "compact", "width": 0.25, "num_levels": 3, "lean": True, "max_generated": 0.05},
    "canvas": {"kind": "canvas", "width": 0.25, "num_levels": 3, "foreground_labels": (1,)},
    "enhancer": {"kind": "enhancer", "width": 0.25, "num_levels": 3, "foreground_labels": (1,)},
}


def smooth_noise(*shape):
    noise = torch.randn(*shape, generator=torch.Generator().manual_seed(0))
    return torch.nn.functional.avg_pool2d(noise, 5, 1, 2)


def guided(kind):
    torch.manual_seed(0)
    generator = GENERATORS[kind]
    training = {"discriminators": {"patch": False, "num_temporal_scales": 0}, "features": {}}
    settings = vid2vid.Config(num_input_frames=2, first_frame="zeros", generator=generator, **training)
    canvas = {"has_canvas": kind in ("canvas", "enhancer"), "has_library": kind == "enhancer"}
    facts = DataFacts(2, 3 * (kind in ("canvas", "enhancer")), False, (32, 64), has_camera_flow=True, **canvas)
    return vid2vid.build(settings.following(facts).for_use()).eval()


def panning(kind, num_frames=3):
    wide = smooth_noise(1, 3, 32, 64 + 8 * num_frames)
    canvases = torch.stack([wide[..., 8 * time : 8 * time + 64] for time in range(num_frames)], dim=1)
    flow = torch.zeros(1, num_frames, 2, 32, 64)
    flow[:, :, 0] = 8
    labels = torch.zeros(1, num_frames, 32, 64, dtype=torch.int64)
    return Condition(labels=labels, frames=canvases if kind in ("canvas", "enhancer") else None, camera_flow=flow)


@pytest.mark.parametrize("kind", GENERATORS)
@pytest.mark.mostly_long
def test_an_untrained_generator_already_moves_with_the_camera(kind):
    with torch.no_grad():
        output, _ = guided(kind).translate(panning(kind))
    assert output.flow[0, -1].mean((1, 2)).tolist() == pytest.approx([8, 0], abs=1.5)
    assert output.mask[0, -1, 0, :, 8:48].mean() < 0.7


@pytest.mark.long
def test_a_recipe_that_redraws_enlarged_texture_keeps_it_with_the_cameras_flow():
    settings = vid2vid.Config(
        generator={**GENERATORS["compact"], "anchor_frames": 8, "past_enlargement": 1.1, "past_tolerance": 0.2}
    )
    plain, with_guide = (
        vid2vid.build(settings.following(DataFacts(2, 0, False, (32, 64), has_camera_flow=has_flow))).generator[0]
        for has_flow in (False, True)
    )
    assert (plain.rules.max_enlargement, plain.rules.tolerance) == (1.1, 0.2)
    assert (with_guide.rules.max_enlargement, with_guide.rules.tolerance) == (None, None)


@pytest.mark.parametrize("kind", GENERATORS)
@pytest.mark.mostly_long
def test_steps_with_a_state_of_tensors_give_the_frames_of_a_whole_video(kind):
    model, condition = guided(kind), panning(kind)
    state = model.first_state((32, 64))
    with torch.no_grad():
        whole, _ = model.translate(condition)
        for time in range(3):
            frame, state = model.step(condition.slice_time(time, time + 1), state)
            assert (frame[:, 0] - whole.frames[:, time]).abs().max() < 1e-3


@pytest.mark.parametrize("kind", ["canvas", "enhancer"])
def test_a_frame_is_its_drawing_and_its_warped_past_under_the_mask(kind):
    with torch.no_grad():
        output, _ = guided(kind).translate(panning(kind))
    frame, raw, flow, mask = (part[:, -1] for part in (output.frames, output.raw, output.flow, output.mask))
    assert (output.mask[:, 0] == 1).all()
    assert (mask[..., -7:] == 1).all()
    assert (frame - mask * raw - (1 - mask) * warp(output.frames[:, -2], flow)).abs().mean() < 0.01


def test_only_the_foreground_is_drawn_by_its_own_layers():
    model, condition = guided("canvas"), panning("canvas", 1)
    condition.labels[..., 20:30] = 1
    with torch.no_grad():
        before, _ = model.translate(condition)
        model.generator[0].foreground[-1].bias += 1
        after, _ = model.translate(condition)
    assert torch.equal((after.frames != before.frames).any(dim=2), condition.labels == 1)


@pytest.mark.parametrize("kind", GENERATORS)
@pytest.mark.mostly_long
def test_the_explained_parts_add_up_to_the_frame(kind):
    model, condition = guided(kind), panning(kind)
    condition.labels[..., 20:30] = 1
    with torch.no_grad():
        parts = model.explain(condition, model.translate(condition)[0])
    assert ("canvas" in parts) == ("foreground" in parts) == (kind in ("canvas", "enhancer"))
    drawn = parts["background"] + parts.get("foreground", -1) + 1
    assert (torch.lerp(parts["warped past"], drawn, (parts["occlusion mask"] + 1) / 2) - parts["frame"]).abs().max() < 1e-4


def test_no_weights_let_the_enhancer_stain_gray_or_make_day_of_night():
    model, condition = guided("enhancer"), panning("enhancer", 1)
    condition.labels[..., 20:30] = 1
    condition.frames[:] = -0.6
    with torch.no_grad():
        for name, parameter in model.named_parameters():
            if not name.endswith("grade"):
                parameter.normal_()
        frame = model.translate(condition)[0].frames[0, 0]
    assert frame.std(0).max() < 1e-5
    assert 0.3 < (frame + 0.6).abs().max() < 0.4001


def test_a_pole_does_not_fade_however_much_the_enhancer_likes_the_past():
    model, condition = guided("enhancer"), panning("enhancer")
    condition.labels[..., 20:24] = 1
    with torch.no_grad():
        model.generator[0].mask_head[-1].bias -= 100
        mask = model.translate(condition)[0].mask[0, -1, 0, 16]
    uncovered, pole, scenery = mask[13], mask[21], mask[40]
    assert min(uncovered, pole) > 0.7
    assert scenery == pytest.approx(0.3)


def test_lucas_kanade_finds_a_small_shift():
    before = 8 * torch.nn.functional.avg_pool2d(smooth_noise(1, 1, 48, 48), 5, 1, 2)
    now = warp(before, torch.tensor([0.5, -0.25]).view(1, 2, 1, 1).expand(1, 2, 48, 48))
    shift, _ = lucas_kanade(now, before, side=4)
    assert shift[0, :, 2:-2, 2:-2].mean((1, 2)).tolist() == pytest.approx([0.5, -0.25], abs=0.06)


def test_a_guide_carries_over_only_what_keeps_its_class():
    labels, flow = torch.zeros(1, 2, 4, 8), torch.zeros(1, 2, 4, 8)
    labels[0, 0, :, 4], flow[:, 0] = 1, 2
    guide = Guide.of(flow, labels, max_generated=0.25)
    assert guide.max_mask[0, 0, 0].tolist() == [0.25, 0.25, 1, 0.25, 0.25, 0.25, 1, 1]
    assert guide.reduced(2).flow[0, :, 0, 0].tolist() == [1, 0]


def test_each_earlier_frame_is_stabilized_by_its_own_distance():
    ramp, flow = torch.arange(16.0).expand(1, 2, 1, 4, 16), torch.zeros(1, 2, 4, 16)
    flow[:, 0] = 2
    assert stabilized(ramp, flow)[0, :, 0, 0, 3].tolist() == pytest.approx([7, 5], abs=1e-4)


def test_a_canvas_goes_with_its_generator_and_a_guide_with_a_flow():
    with pytest.raises(ConfigError, match=r"if and only if model\.generator\.kind is canvas"):
        vid2vid.Config().following(DataFacts(2, 3, False, SIZE, has_canvas=True))
    with pytest.raises(ConfigError, match=r"but model\.generator\.flow is none"):
        vid2vid.Config(generator={"flow": "none"}).following(DataFacts(2, 0, False, SIZE, has_camera_flow=True))


def test_a_rough_copy_has_hard_edges_where_the_photo_has_soft_ones():
    segment = np.arange(20)[None].repeat(8, 0) < 10
    soft = cv2.blur(200 * segment.astype(np.float32), (5, 1))
    assert continued(soft, segment, segment)[4, :10].tolist() == [200] * 10


@pytest.mark.long
def test_a_rough_copy_trembles_but_shows_the_same_street():
    frame, random = drive()[0], np.random.default_rng(0)
    roughness = Roughness(flattening=30, sharpening=0, clarity=0, trembling_px=1.5, jitter_px=0.2, flicker=0.01)
    (first, labels), (_, other_labels) = (rough_copy(frame.image, frame.labels, roughness, random) for _ in range(2))
    assert 0.02 < (labels != other_labels).mean() < 0.3
    assert np.abs(first.astype(int) - frame.image)[labels == ROAD].mean() < 6


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    root = tmp_path_factory.mktemp("drive")
    write_clip(root, Street(5, *SIZE, fps=20), 8)
    return root


@pytest.mark.parametrize("canvas", [None, {}], ids=["from the labels", "of rough copies"])
@pytest.mark.mostly_long
def test_training_clips_have_the_flow_of_the_camera_also_when_mirrored(clip, canvas, monkeypatch):
    monkeypatch.setattr("vidgen.training.data.rough_copies._MAX_FLOW_ERROR_PX", 0)
    condition = {"labels": {"table": "street"}, "camera_flow": True, "canvas": canvas}
    settings = config.from_data({"root": str(clip), "condition": condition, "flip": True}, DataSettings, "test")
    sequences = find_sequences(settings)
    clips = Clips(settings, sequences, find_table(settings, sequences), seed=0, size_multiple=8, flow=None)
    for step in range(3):
        batch = clips.batch(Stage("test", 1, 1, 1, clip_frames=6), step, range(1), primer_frames=0, batch_size=1)
        before, now = batch.target[0, -2:].split(1)
        assert (warp(before, batch.condition.tensors["camera_flow"][:, -1]) - now).abs().mean() < 0.7 * (before - now).abs().mean()


@pytest.mark.long
@pytest.mark.parametrize("recipe", ["camvid_small", "street_canvas"])
def test_a_guided_model_trains_resumes_and_streams(clip, tmp_path, recipe):
    sets = [f"data.root={clip}", "data.condition.labels={table: street}", "data.condition.camera_flow=true", "data.frames=0:8"]
    sets += ["data.width=160", "data.height=96", "data.crop_width=64", "data.crop_height=64", "data.held_out=null"]
    sets += ["model.generator.foreground_labels=[7]", "model.generator.width=0.25", "train.init=null", "train.sample_every_steps=0"]
    for name, steps in (("whole", 2), ("resumed", 1), ("resumed", 2)):
        vidgen.train(Path("vid2vid", recipe), tmp_path / name, sets=sets, steps=steps)
    whole, resumed = (vidgen.load(tmp_path / name) for name in ("whole", "resumed"))
    session = resumed.session(SIZE)
    session.step(maps()[7])
    session.reset()
    assert np.array_equal(
        list(whole.translate(maps()[:3], options=Options(look_ahead_seconds=0))), [session.step(one) for one in maps()[:3]]
    )
