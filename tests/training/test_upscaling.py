"""Paired video whose targets are larger than its inputs, from the files to the enlarged clip."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

import vidgen
from tests.paired_scenes import panning, write_frames, write_pairs
from vidgen import nn
from vidgen.app import cli
from vidgen.app.commands.export import export
from vidgen.errors import ConfigError, InputError
from vidgen.inference.live import Live
from vidgen.media.cameras import LiveFrame
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import to_pixels, to_tensor
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.plan import Request, plan
from vidgen.training.survey import survey
from vidgen.types import Stage

SMALL = ["model.generator.channels=[16, 16]", "data.crop_width=16", "data.crop_height=16", "train.sample_frames=2"]
LARGE = panning(12, (96, 144))


def resized(frames, size) -> np.ndarray:
    return np.stack([resize_image(frame, size) for frame in frames])


def error(frames, targets) -> float:
    return float(np.sqrt(np.square(np.array(list(frames), float) - targets).mean()))


@pytest.fixture(scope="module")
def result(tmp_path_factory) -> dict:
    folder = tmp_path_factory.mktemp("upscaling")
    sets = [*SMALL, "train.steps_per_epoch=1", "train.stretch=0.2"]
    return vidgen.train(write_frames(folder / "clip", LARGE), folder / "run", sets=sets, upscale=3)


@pytest.mark.parametrize("ratio", [2, 3, 4])
def test_the_survey_finds_the_ratio_and_crops_show_the_same_place(tmp_path, ratio):
    found = survey(write_pairs(tmp_path, resized(LARGE, (96 // ratio, 144 // ratio)), LARGE, ("lr", "hr")))
    data = plan(found, Request(SMALL)).settings.data
    assert (data.upscale, data.paired_video.varies_crops) == (ratio, True)
    clips = PairedClips(data, found.sequences, seed=0, size_multiple=4)
    for num_frames in (1, 2):
        batch = clips.batch(Stage("", 1, 0, 0, clip_frames=num_frames), 0, range(8), primer_frames=0, batch_size=8)
        reduced = torch.nn.functional.avg_pool2d(batch.target.flatten(0, 1), ratio)
        assert torch.allclose(reduced, batch.condition.frames.flatten(0, 1), atol=0.01)
    assert batch.flow[:, 1, 0].abs().median() == pytest.approx(2, abs=0.3)  # in the pixels of the target


@pytest.mark.parametrize(
    ("size", "fault"),
    [
        ((64, 96), "a ratio of 1.5; .* exactly 2, 3 or 4 times"),
        ((48, 36), "a ratio of 4 in width and 2 in height"),
        ((12, 18), "a ratio of 8;"),
        ((192, 288), "a ratio of 0.5;"),
    ],
)
def test_other_ratios_are_refused(tmp_path, size, fault):
    with pytest.raises(InputError, match=fault):
        survey(write_pairs(tmp_path, resized(LARGE[:2], size), LARGE[:2]))


def test_all_clips_must_have_one_ratio(tmp_path):
    for name, size in (("one", (48, 72)), ("two", (24, 36))):
        write_pairs(tmp_path, resized(LARGE[:2], size), LARGE[:2], (f"train_A/{name}", f"train_B/{name}"))
    with pytest.raises(InputError, match=r"two: is 36x24.* a ratio of 4, but all pairs .* 2"):
        survey(tmp_path)


def test_the_option_must_agree_with_pairs_of_two_sizes(tmp_path):
    pairs = write_pairs(tmp_path, resized(LARGE[:2], (48, 72)), LARGE[:2])
    assert not survey(pairs, upscale=2).data.reduces_inputs
    with pytest.raises(ConfigError, match="the targets are 2 times as large"):
        survey(pairs, upscale=4)


def test_a_clip_and_its_proxy_are_no_pair_without_names_that_say_so(tmp_path):
    assert not survey(write_pairs(tmp_path, resized(LARGE, (48, 72)), LARGE, ("monday", "tuesday"))).is_paired


def test_a_clip_of_any_size_is_its_own_input(tmp_path):
    (clip,) = survey(write_frames(tmp_path, LARGE[:2, :95, :142]), upscale=4).sequences
    target, given = (frame.pixels for frame in clip.read(1).values())
    assert np.array_equal(target, LARGE[1, :92, :140])
    assert np.array_equal(given, resize_image(target, (23, 35)))


def test_a_data_set_gives_small_inputs_and_large_targets(tmp_path):
    item = nn.ClipDataset(write_pairs(tmp_path, resized(LARGE[:2], (48, 72)), LARGE[:2]), num_frames=2, size=(24, 24))[0]
    sides = {name: tuple(tensor.shape[-2:]) for name, tensor in item.items()}
    assert sides == {"frames": (24, 24), "target": (48, 48), "flow": (48, 48), "confidence": (48, 48)}
    assert torch.allclose(torch.nn.functional.avg_pool2d(item["target"], 2), item["frames"], atol=0.02)


@pytest.mark.long
class TestTrainedModel:
    scene = panning(3, (93, 138), seed=1)
    small = resized(scene, (31, 46))

    def test_it_beats_lanczos_on_another_scene(self, result):
        lanczos = [cv2.resize(frame, (138, 93), interpolation=cv2.INTER_LANCZOS4) for frame in self.small]
        assert error(vidgen.load(result["run"]).translate(self.small), self.scene) < 0.95 * error(lanczos, self.scene)
        assert result["comparison"]["gain_db"] > 0

    @pytest.mark.parametrize(
        ("options", "size"), [([], (93, 138)), (["--smoothing", "0.5"], (93, 138)), (["--side-by-side"], (93, 276))]
    )
    def test_translate_writes_the_large_size(self, result, tmp_path, capsys, options, size):
        clip = write_frames(tmp_path / "small", self.small)
        assert cli.main(["translate", result["run"], str(clip), "-o", f"{tmp_path}/large/", "--json", *options]) == 0
        assert json.loads(capsys.readouterr().out)["size"] == [93, 138]
        assert open_source(tmp_path / "large").size == size

    def test_it_is_explained_and_continues_a_large_frame(self, result, tmp_path):
        clip, first = write_frames(tmp_path / "small", self.small), write_frames(tmp_path / "first", self.scene[:1])
        assert cli.main(["translate", result["run"], str(clip), "-o", f"{tmp_path}/parts/", "--explain"]) == 0
        frames = list(vidgen.load(result["run"]).translate(clip, first_frames=first / "000.png"))
        assert np.array_equal(frames[0], self.scene[0])
        assert error(frames[1:], self.scene[1:]) < error(resized(self.small[1:], (93, 138)), self.scene[1:])

    def test_a_result_above_the_size_limit_is_refused(self, result):
        with pytest.raises(InputError, match="would be 11520x6480; the limit is 64 million"):
            vidgen.load(result["run"]).session((2160, 3840))

    def test_live_frames_are_large(self, result):
        shown = []
        Live(vidgen.load(result["run"]), [LiveFrame(self.small[0], 0.0, "camera")]).run(shown.append)
        assert shown[0].pixels.shape == (93, 138, 3)

    def test_the_module_carries_the_large_frame(self, result):
        small = self.small[:, :28, :44]
        output, state = nn.SequentialGenerator.from_pretrained(result["run"])(frames=to_tensor(small)[None])
        assert state.past[0].shape[-2:] == (84, 132)
        expected = list(vidgen.load(result["run"], precision="fp32").translate(small))
        assert error(to_pixels(output.frames[0].detach()), expected) < 0.5

    def test_an_exported_graph_draws_the_same_frames(self, result, tmp_path):
        pytest.importorskip("onnxscript"), pytest.importorskip("onnxruntime")
        export(Path(result["run"]), tmp_path / "model.onnx")
        graph = vidgen.load(tmp_path / "model.onnx", backend="onnxruntime", precision="fp32")
        assert (graph.choice.backend, graph.backend.card.output.at((10, 20))) == ("onnxruntime", (1, 3, 30, 60))
        assert error(graph.translate(self.small), list(vidgen.load(result["run"], precision="fp32").translate(self.small))) < 0.5

    def test_it_is_no_start_for_pairs_of_one_size_unless_they_are_reduced(self, result, tmp_path):
        pairs, options = write_pairs(tmp_path / "pairs", LARGE // 2, LARGE), {"init": Path(result["run"]), "dry_run": True}
        with pytest.raises(ConfigError, match=r"enlarges 3 times, but the pairs .* have one size"):
            vidgen.train(pairs, tmp_path / "run", **options)
        vidgen.train(pairs, tmp_path / "run", sets=SMALL, upscale=3, **options)

    def test_the_model_must_have_the_ratio_of_the_data(self, tmp_path):
        clip = write_frames(tmp_path / "clip", LARGE)
        with pytest.raises(ConfigError, match="ratio of 2, but this model draws at a ratio of 3"):
            vidgen.train(clip, tmp_path / "run", sets=["model.generator.upscale=3"], upscale=2, dry_run=True)
