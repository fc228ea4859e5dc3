"""`vidgen train` on paired video, from the folder to the translated clip."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest

import vidgen
from tests.paired_scenes import panning, write_frames, write_pairs
from vidgen.app import cli
from vidgen.app.commands.export import export
from vidgen.errors import ConfigError
from vidgen.media.frames import open_source
from vidgen.media.images import read_size
from vidgen.models.vid2vid.generators import paired_network
from vidgen.training import comparison

pytestmark = pytest.mark.long
SMALL = ["model.generator.channels=[16, 24]", "data.crop_width=32", "data.crop_height=32", "train.sample_every_steps=0"]
CLEAN = panning(20)


def darkened(frames: np.ndarray) -> np.ndarray:
    return (frames / 3 + np.random.default_rng(0).normal(0, 6, frames.shape)).clip(0, 255).astype(np.uint8)


def error(frames, targets) -> float:
    return float(np.sqrt(np.square(np.array(list(frames), float) - targets).mean()))


@pytest.fixture(scope="module")
def pairs(tmp_path_factory) -> Path:
    return write_pairs(tmp_path_factory.mktemp("pairs"), darkened(CLEAN), CLEAN)


@pytest.fixture(scope="module")
def result(pairs, tmp_path_factory) -> dict:
    sets = [*SMALL, "train.steps_per_epoch=1", "train.stretch=0.3", "model.generator.steadying_share=0.4"]
    return vidgen.train(pairs, tmp_path_factory.mktemp("runs") / "run", sets=sets)


def test_training_ends_with_the_gain_on_held_out_pairs(result):
    scores = result["comparison"]
    assert (scores["pairs"], scores["held_out"]) == (2, True)
    assert scores["result_psnr"] > 24 > 12 > scores["input_psnr"]
    assert read_size(Path(scores["picture"]))[1] == 3 * 96


def test_the_past_removes_noise_and_leaves_no_ghost_after_a_cut(result):
    model, clean = vidgen.load(result["run"]), np.concatenate([panning(6, seed=1), panning(1, seed=2)])
    noisy = darkened(clean)
    in_sequence = list(model.translate(noisy))
    alone = [model.session((64, 96)).step(frame) for frame in noisy]
    assert error(in_sequence[3:6], clean[3:6]) < 0.9 * error(alone[3:6], clean[3:6])
    assert error(in_sequence[6:], clean[6:]) < 1.15 * error(alone[6:], clean[6:])


def test_a_stored_model_keeps_the_flow_network_that_it_began_with(result, monkeypatch):
    noisy = darkened(CLEAN[:2])
    before = list(vidgen.load(result["run"]).translate(noisy))
    monkeypatch.setattr(paired_network, "load_network", lambda path: paired_network.FlowNetwork())
    assert np.array_equal(list(vidgen.load(result["run"]).translate(noisy)), before)


def test_an_exported_graph_holds_the_flow_and_runs_at_any_size(result, tmp_path):
    pytest.importorskip("onnxscript"), pytest.importorskip("onnxruntime")
    export(Path(result["run"]), tmp_path / "model.onnx")
    noisy = darkened(panning(3, (150, 200)))
    graph = vidgen.load(tmp_path / "model.onnx", backend="onnxruntime", precision="fp32")
    assert (graph.choice.backend, graph.working_size((150, 200))) == ("onnxruntime", (150, 200))
    assert error(graph.translate(noisy), list(vidgen.load(result["run"], precision="fp32").translate(noisy))) < 0.5


def test_a_model_of_reduced_frames_learns_and_runs_as_a_graph(tmp_path):
    pytest.importorskip("onnxscript"), pytest.importorskip("onnxruntime")
    frames = panning(10, (256, 256))
    curved = (255 * (frames / 255) ** 2).astype(np.uint8)
    of_size = ["model.generator.reduces_frames=true", "model.generator.flow_width=128", "model.generator.flow_height=128"]
    sets = [*SMALL, *of_size, "train.steps_per_epoch=1", "train.stretch=0.1", "train.sample_every_steps=1000"]
    result = vidgen.train(write_pairs(tmp_path / "pairs", frames, curved), tmp_path / "run", sets=sets)
    assert result["comparison"]["gain_db"] > 15
    assert read_size(Path(result["comparison"]["picture"]))[1] == 3 * 256
    assert read_size(next((tmp_path / "run/samples").glob("*.png")))[1] == 2 * 128

    export(tmp_path / "run", tmp_path / "model.onnx")
    other = panning(3, (300, 200))
    graph = vidgen.load(tmp_path / "model.onnx", backend="onnxruntime", precision="fp32")
    assert error(graph.translate(other), list(vidgen.load(tmp_path / "run", precision="fp32").translate(other))) < 0.5


def test_the_comparison_translates_fewer_large_frames(pairs, tmp_path, monkeypatch):
    monkeypatch.setattr(comparison, "_MOST_PIXELS", 64 * 96)
    assert vidgen.train(pairs, tmp_path / "run", sets=SMALL, steps=1)["comparison"]["pairs"] == 1


def test_footage_of_16_bits_keeps_its_depth(result, tmp_path):
    ramp = np.linspace(8000, 14000, 96).astype(np.uint16)[None, :, None].repeat(64, 0).repeat(3, 2)
    (tmp_path / "deep").mkdir()
    for name in ("0.png", "1.png"):
        (tmp_path / "deep" / name).write_bytes(cv2.imencode(".png", ramp)[1].tobytes())
    translation = vidgen.load(result["run"]).translate(tmp_path / "deep")
    translation.save(tmp_path / "out")
    saved = open_source(tmp_path / "out")
    levels = next(iter(saved.native())).pixels
    assert saved.color.bits == 16
    assert len(np.unique(levels[32, :, 1])) > 90, "8 bits have 24 levels in this ramp"
    assert error([levels], next(iter(translation))) < 1.5


def test_a_run_resumes_bit_for_bit_within_its_clips(pairs, tmp_path):
    sets = [*SMALL, "train.steps_per_epoch=1", "train.stretch=0.01", "model.generator.steadying_share=1"]
    whole = vidgen.train(pairs, tmp_path / "whole", sets=sets)
    vidgen.train(pairs, tmp_path / "resumed", sets=[*sets, f"train.max_steps={whole['steps'] - 1}"])
    vidgen.train(pairs, tmp_path / "resumed", sets=sets)
    logs = [(tmp_path / name / "metrics.jsonl").read_text() for name in ("whole", "resumed")]
    assert logs[0] == logs[1]
    assert "flicker" in json.loads(logs[0].splitlines()[-1])["losses"]


def test_the_command_says_what_it_translates_and_warns_of_an_offset(tmp_path, capsys, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_frames(Path("early"), CLEAN[1:]), write_frames(Path("late"), CLEAN[:-1])
    sets = [part for assignment in SMALL for part in ("--set", assignment)]
    assert cli.main(["train", "early", "--target", "late", "--dry-run", *sets]) == 0
    planned = capsys.readouterr()
    assert "early into late" in planned.out
    assert "the target is 1 frame behind the input" in planned.err
    assert "steps of 1 frame of" in planned.out
    assert "and 1 more to judge the result" in planned.out
    (warning,) = vidgen.train("early", target="late", sets=SMALL, dry_run=True)["warnings"]
    assert "the target is 1 frame behind the input" in warning
    assert cli.main(["train", "early", "--target", "late", "--steps", "1", *sets]) == 0
    assert "on 1 held-out pair, the result has a PSNR of" in capsys.readouterr().out


def test_a_result_without_gain_gets_a_warning(tmp_path, caplog):
    noise = np.random.default_rng(0).integers(-9, 10, CLEAN[:1].shape)
    result = vidgen.train(
        write_pairs(tmp_path / "pair", CLEAN[:1], (CLEAN[:1] + noise).astype(np.uint8)), tmp_path / "run", sets=SMALL, steps=1
    )
    assert not result["comparison"]["held_out"]
    assert result["comparison"]["lacks_gain"]
    assert "hardly closer to the targets" in caplog.text


def test_settings_of_another_generator_still_read_the_input(pairs, tmp_path):
    sets = ["model.generator.size=small", "model.features=null", "train.init=null", "train.sample_every_steps=0"]
    vidgen.train(pairs, tmp_path / "run", sets=sets, steps=1)
    model = vidgen.load(tmp_path / "run")
    assert (model.card.model.generator.kind, [item.name for item in model.inputs]) == ("compact", ["train_A"])


def test_texture_trains_against_discriminators_of_frames_and_of_motion(pairs, tmp_path):
    sets = ["model.generator.channels=[16, 24]", "train.stretch=0.001", "train.sample_every_steps=0"]
    vidgen.train(pairs, tmp_path / "run", sets=sets, texture=True)
    lines = [json.loads(line) for line in (tmp_path / "run/metrics.jsonl").read_text().splitlines()]
    assert [list(line["accuracies"]) for line in lines[-2:]] == [["feature_discriminator"], ["warp_error_discriminator"]]


def test_a_target_needs_a_clip(tmp_path):
    with pytest.raises(ConfigError, match="`target`: needs a clip"):
        vidgen.train("vid2vid/paired", tmp_path / "run", target=tmp_path)
