"""The data set, the metrics, and the two examples that train with `vidgen.nn`."""

import multiprocessing
import re
import runpy
import shutil
from pathlib import Path

import numpy as np
import pytest
import torch
from torch.utils.data import DataLoader

import vidgen
from tests.conftest import REPOSITORY
from tests.nn.test_modules import PAN
from tests.tiny import write_data
from vidgen.errors import InputError
from vidgen.media.images import read_labels
from vidgen.nn import ClipDataset


def test_clips_come_from_every_sequence_that_is_long_enough(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    write_data(tmp_path, num_sequences=2, num_frames=3)
    write_data(tmp_path, num_sequences=1, num_frames=6)
    clips = ClipDataset(tmp_path, 3)
    assert (len(clips), clips.num_labels) == (4 + 1, 4)
    assert clips[1].keys() == {"labels", "target", "flow", "confidence"}
    assert np.array_equal(clips[1]["labels"][2], read_labels(tmp_path / "labels/clip0/003.png"))
    assert ClipDataset(tmp_path / "images/clip0", flow=None)[0].keys() == {"target"}
    assert len(ClipDataset(tmp_path, 4, stride=2)) == 2
    assert "fewer than 4 frames: clip1" in caplog.text
    with pytest.raises(InputError, match="longest sequence has 6"):
        ClipDataset(tmp_path, 7)
    with pytest.raises(InputError, match="no split val"):
        ClipDataset(tmp_path, split="val")


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:This DataLoader will create", "ignore:.*use of fork")
@pytest.mark.parametrize("method", sorted({"spawn", multiprocessing.get_all_start_methods()[0]}))
def test_workers_read_the_same_clips_of_a_video_that_is_open_already(method: str) -> None:
    clips = ClipDataset(REPOSITORY / "vidgen/data/examples/walker.mp4", 2, size=(32, 48), stride=12)
    expected = list(DataLoader(clips))
    assert len(expected) > 1
    torch.testing.assert_close(list(DataLoader(clips, num_workers=2, multiprocessing_context=method)), expected)


@pytest.mark.long
def test_metrics_average_the_scores_of_evaluate_over_clips() -> None:
    from torchmetrics import MetricCollection

    from vidgen.nn.metrics import Flicker, MotionError, Steadiness, WarpingError

    preds = PAN + torch.tensor([0, 0.2, 0, 0.1]).view(4, 1, 1, 1)
    metrics = MetricCollection({"warp_error@1": WarpingError(), "flicker_local": Flicker(), "tof": MotionError()})
    with pytest.raises(InputError, match="at least 2 frames"):
        metrics.update(preds[:1, :1], PAN[:1, :1])
    metrics.update(preds[:1], PAN[:1])
    metrics.update([preds[1, :3]], [PAN[1, :3]])
    for wrong in (preds[:0], preds[0], preds[:, :2], preds.index_fill(0, torch.tensor(1), torch.nan)):
        with pytest.raises(InputError):
            metrics.update(wrong, PAN)
    options = {"metrics": list(metrics), "value_range": (-1, 1), "layout": "TCHW", "cache": None}
    reports = [vidgen.evaluate(preds[part], source=PAN[part], **options) for part in (0, np.s_[1, :3])]
    for name, value in metrics.compute().items():
        assert value.item() == pytest.approx(np.mean([report[name] for report in reports]), rel=1e-5)
    there_and_back = [0, 1, 2, 3, 2, 1] * 2
    assert Steadiness()(preds[:1, there_and_back]) < Steadiness()(PAN[:1, there_and_back])


@pytest.mark.long
@pytest.mark.parametrize("condition", ["labels", "images"])
def test_the_example_trains_and_scores_a_generator(condition: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    data = write_data(tmp_path / "data", 1, 6)
    if condition == "images":
        shutil.rmtree(data / "labels")
        shutil.copytree((data / "images").rename(data / "train_A"), data / "train_B")
    main = runpy.run_path(str(REPOSITORY / "examples/train_vid2vid.py"))["main"]
    main(data, tmp_path / "model.safetensors", steps=12, workers=0, without=["discriminators"] * (condition == "images"))
    printed = capsys.readouterr().out
    first, last, first_of_included, last_of_included = map(float, re.findall(r"L1 ([\d.]+)", printed))
    assert last < 0.8 * first
    assert last_of_included < 0.8 * first_of_included
    assert re.search(r"PSNR: \d.*warping error: \d", printed, re.S)
    assert (tmp_path / "model.png").is_file()
    assert (tmp_path / "model.own.safetensors").is_file()
    inputs = next((data / ("labels" if condition == "labels" else "train_A")).iterdir())
    assert len(list(vidgen.load(tmp_path / "model.safetensors", device="cpu").translate(inputs))) == 6


def test_the_example_prints_the_baseline_of_the_manual(capsys: pytest.CaptureFixture[str]) -> None:
    example = runpy.run_path(str(REPOSITORY / "examples/train_vid2vid.py"))
    example["print_scores"]([{"PSNR": 19.0}, {"PSNR": 21.0}], is_comparable=True)
    assert capsys.readouterr().out == "PSNR: 20 +- 1.4 over 2 seeds (baseline 19.66 +- 0.24)\n"
    cells = re.findall(r"([\d.]+) ± ([\d.]+)", (REPOSITORY / "docs/pytorch.md").read_text(encoding="utf-8"))
    assert [(float(mean), float(deviation)) for mean, deviation in cells] == list(example["BASELINE"].values())


@pytest.mark.long
def test_the_temporal_loss_steadies_a_network(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("sys.argv", ["temporal_loss", "--steps", "60"])
    runpy.run_path(str(REPOSITORY / "examples/temporal_loss.py"), run_name="__main__")
    before, after = map(float, re.findall(r"warping error ([\d.]+)", capsys.readouterr().out))
    assert after < 0.9 * before
