"""The generator of labeled clips, with the included weights of its flow and its mask."""

from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file
from torch import Tensor
from torch.nn import functional as F

from tests.training.test_recipes import write_labeled
from vidgen.errors import ConfigError
from vidgen.models.translators import vid2vid
from vidgen.models.vid2vid.blocks.contrast import lost_detail
from vidgen.models.vid2vid.blocks.outline_flow import ROLES, Motion
from vidgen.models.vid2vid.generators.layered import LayeredModel
from vidgen.models.vid2vid.settings.layered import LayeredSettings
from vidgen.training import recipes, run
from vidgen.training.plan import Request, final_recipe
from vidgen.training.settings import load_run_config
from vidgen.training.survey import survey
from vidgen.training.train import train
from vidgen.types import Condition

HEIGHT, WIDTH, SUBJECT = 96, 144, 3


@pytest.fixture(scope="module")
def model() -> LayeredModel:
    torch.manual_seed(0)
    generator = LayeredSettings(lean=True, num_levels=3, width=0.25)
    judges = {"patch": False, "num_temporal_scales": 0}
    built = vid2vid.build(vid2vid.Config(num_labels=4, num_input_frames=2, generator=generator, discriminators=judges))
    built.load_state_dict(built.initial_weights({}), strict=False)
    built.network.flow.roles.weight.data[:, ROLES.index("foreground")] = torch.tensor([-4.0, -4, -4, -4, 4])
    return built.eval().requires_grad_(False)


def scene(pan: int = 0, subject_at: int | None = None) -> Tensor:
    """Labels [H,W] of three classes that have moved to the right, and of a disk in front of them."""
    rows, columns = torch.meshgrid(torch.arange(HEIGHT), torch.arange(WIDTH), indexing="ij")
    labels = (torch.sin((columns - pan) / 9) + torch.sin(rows / 8) > 0.5).long() + (rows > 80)
    return labels if subject_at is None else torch.where((columns - subject_at) ** 2 + (rows - 48) ** 2 < 20**2, SUBJECT, labels)


@pytest.mark.parametrize(("pan", "step"), [(0, 0), (3, 3), (0, 4), (3, -3), (-7, -7)])
def test_background_and_foreground_each_follow_their_own_outlines(model: LayeredModel, pan: int, step: int) -> None:
    flow = model.network.flow(torch.stack([scene(0, 70), scene(pan, 70 + step)])[None]).flow[0]
    assert flow[:, 40:56, 62:78].mean((1, 2)).tolist() == pytest.approx([-step, 0], abs=1)
    assert flow[:, 20:70, 115:135].mean((1, 2)).tolist() == pytest.approx([-pan, 0], abs=0.7)


def test_the_mask_redraws_what_comes_into_view_and_not_an_outline_that_jitters(model: LayeredModel) -> None:
    def mask_where_they_differ(before: Tensor, now: Tensor) -> float:
        warped, drawn = (0.3 * labels.expand(1, 3, -1, -1) - 0.4 for labels in (before, now))
        flow = torch.zeros(1, 2, HEIGHT, WIDTH)
        still = Motion(flow, flow[:, :1] - 4, flow)
        return model.network.mask(drawn, warped, torch.stack([before, now])[None], still)[0, 0, before != now].mean().item()

    assert mask_where_they_differ(scene(), scene(1)) < 0.35
    assert mask_where_they_differ(scene(0, 70), scene()) > 0.8


def test_a_still_scene_does_not_boil(model: LayeredModel) -> None:
    frames = model.translate(Condition(labels=scene(0, 70).expand(1, 4, -1, -1)))[0].frames[0]
    assert (frames - frames[0]).abs().max() < 1 / 255 < frames[0].std()


def test_a_video_is_the_same_in_chunks(model: LayeredModel) -> None:
    condition = Condition(labels=torch.stack([scene(2 * time, 70 - time) for time in range(4)])[None])
    _, carry = model.translate(condition.slice_time(0, 2))
    assert torch.equal(model.translate(condition.slice_time(2, 4), carry)[0].frames, model.translate(condition)[0].frames[:, 2:])


def test_averaged_textures_get_their_contrast_back_and_others_stay_as_they_are() -> None:
    textures = F.avg_pool2d(torch.randn(3, 3, 65, 65, generator=torch.Generator().manual_seed(0)), 2, 1) / 4
    drawn, blend = textures[:1], textures.mean(0, keepdim=True)
    assert blend.std() < 0.6 * drawn.std() < 0.7 * (blend + lost_detail(blend, drawn)).std() < 0.8 * drawn.std()
    assert not lost_detail(drawn, blend).any()


def test_flow_and_mask_learn_on_whole_frames_and_a_longer_run_goes_on_with_single_ones() -> None:
    stages = run.stages(load_run_config(Path(recipes.OF_LABELS), []))
    (of_motion,) = (stage for stage in stages if stage.uses_past)
    assert (of_motion.clip_frames, of_motion.zoom, stages[-1].clip_frames) == (8, (0, 0), 1)


def test_the_rules_of_the_compact_generator_are_never_ignored(tmp_path: Path) -> None:
    clip, sets = write_labeled(tmp_path / "clip.mkv"), ["model.generator.max_generated=0.5"]
    assert final_recipe(survey(clip), Request(sets)).configuration == "vid2vid/one_clip_labels"
    with pytest.raises(ConfigError, match="max_generated: unknown key"):
        train(recipes.OF_LABELS, tmp_path / "run", sets=[*sets, f"data.root={tmp_path}", "data.target=clip.mkv"])


@pytest.mark.long
def test_a_run_trains_every_part_and_resumes_bit_for_bit_around_the_stage_of_motion(tmp_path: Path) -> None:
    clip, sets = write_labeled(tmp_path / "clip.mkv"), ["train.sample_every_steps=0", "data.width=64", "data.height=32"]
    sets += ["model.schedules.0.clip_frames=3", "data.num_held_out=0", "train.stretch=1e-6"]

    def weights(folder: str, num_steps: int) -> dict[str, Tensor]:
        train(clip, tmp_path / folder, sets=[*sets, f"train.max_steps={num_steps}"])
        return load_file(tmp_path / folder / "checkpoints" / f"step-{num_steps:07d}" / "model.safetensors")

    def changed(one: dict[str, Tensor], other: dict[str, Tensor]) -> set[str]:
        return {name.split(".")[2] for name in one if name.startswith("generator.") and not torch.equal(one[name], other[name])}

    before, after, last = (weights("parts", num_steps) for num_steps in (2, 3, 4))
    assert changed(before, after) == {"flow", "mask"}
    assert changed(after, last) == {"embedding", "condition_layers", "start", "trunk", "tail"}
    assert not changed(last, weights("whole", 4))
