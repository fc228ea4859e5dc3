"""EfficientNet-Lite0 is known by its values, wherever they come from; without them, users learn what to do."""

import re
import shutil
from pathlib import Path

import pytest
import torch
from huggingface_hub import constants
from safetensors.torch import load_file, save_file

from tests.conftest import REPOSITORY
from tests.evaluation.test_measure import pan
from tests.lite0 import LITE0_FILE
from vidgen.errors import CheckpointError
from vidgen.evaluation.measure import evaluate
from vidgen.labeling.head import FrameFeatures, Head, TrainedHead
from vidgen.media import labels
from vidgen.models.networks.feature_maps import LITE0
from vidgen.models.translators.settings import sketchygan, style2paints
from vidgen.models.weights import hub, lite0, pretrained
from vidgen.training.settings import load_run_config, stated_keys, with_values_of
from vidgen.types import Pretrained


@pytest.fixture
def cached(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Simulate a machine without the network, and return where a download would put it."""
    monkeypatch.delenv(hub.FOLDER_VARIABLE)
    monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path))
    repository, commit = tmp_path / f"models--timm--{lite0.SOURCE.name}", "a" * 40
    (repository / "snapshots" / commit).mkdir(parents=True)
    (repository / "refs").mkdir()
    (repository / "refs" / "main").write_text(commit)
    return repository / "snapshots" / commit / hub.WEIGHTS


def saved_as_by_timm(file: Path, *, is_changed: bool = False) -> Path:
    theirs = {ours: name for name, ours in lite0.timm_layers().items()}
    tensors = {"classifier.bias": torch.zeros(1000)}
    for name, value in lite0.read(LITE0_FILE).items():
        layer, _, part = name.rpartition(".")
        tensors[f"{theirs[layer]}.{part}"] = value.contiguous()
    if is_changed:
        tensors["blocks.6.0.bn3.bias"][0].nextafter_(torch.tensor(torch.inf))
    save_file(tensors, file)
    return file


@pytest.mark.long
def test_a_file_of_timms_own_model_gives_its_features(tmp_path: Path) -> None:
    import timm

    theirs = timm.create_model(lite0.SOURCE.name).eval()
    missing, _ = theirs.load_state_dict(load_file(saved_as_by_timm(tmp_path / "renamed.safetensors")), strict=False)
    assert {name.split(".")[0] for name in missing} == {"conv_head", "bn2", "classifier"}
    save_file(theirs.state_dict(), tmp_path / hub.WEIGHTS)
    images = 2 * torch.rand(1, 3, 64, 75) - 1

    loaded = pretrained.load([Pretrained(LITE0, "the test")], {LITE0: tmp_path / hub.WEIGHTS})

    expected = theirs.forward_intermediates(images, intermediates_only=True)
    torch.testing.assert_close(loaded.networks[LITE0](images)[1:], expected, atol=1e-2, rtol=1e-3)
    assert loaded.sha256 == {LITE0: lite0.IDENTITY}


@pytest.mark.long
def test_a_download_is_used_only_if_every_bit_is_the_same(cached: Path) -> None:
    saved_as_by_timm(cached)
    torch.testing.assert_close(lite0.find(), lite0.read(LITE0_FILE), atol=0, rtol=0)
    saved_as_by_timm(cached, is_changed=True)
    with pytest.raises(lite0.MissingLite0Error, match="no file matches the published weights"):
        lite0.find()


@pytest.mark.usefixtures("cached")
def test_following_the_hint_works_even_beside_a_damaged_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(lite0.MissingLite0Error, match="is not on this machine") as caught:
        lite0.find()
    target, variable, value = re.search(r"--target (\S+) .* set (\w+)=(\S+)", caught.value.hint).groups()
    monkeypatch.chdir(tmp_path)
    package = LITE0_FILE.parents[1]
    shutil.copytree(package, Path(target, package.name))  # as pip does
    Path(target, "damaged.pth").write_bytes(b"damaged")
    monkeypatch.setenv(variable, value)
    assert lite0.are_published(lite0.find())


@pytest.mark.usefixtures("cached")
def test_feature_metrics_are_left_out_in_one_line_unless_they_are_named(caplog: pytest.LogCaptureFixture) -> None:
    frames = pan(3)
    scores = evaluate(frames, target=frames)
    assert scores["ssim"] == pytest.approx(1)
    assert "feature_distance" not in scores.metrics
    (line,) = (message for message in caplog.messages if "lite0" in message)
    assert line.startswith("left out feature_distance, kernel_distance, pair_kernel_distance, temporal_feature_distance: ")
    with pytest.raises(lite0.MissingLite0Error):
        evaluate(frames, target=frames, metrics="ssim,feature_distance")


def test_a_head_notices_other_weights(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    other = FrameFeatures.load(saved_as_by_timm(tmp_path / "other.safetensors", is_changed=True))
    file, parts = tmp_path / "head.safetensors", (Head(2, other.channels), (0, 1), labels.plain(2))
    TrainedHead(*parts, backbone_sha256=lite0.IDENTITY).save(file)
    with pytest.raises(CheckpointError, match="was trained with other weights"):
        TrainedHead.load(file, other)
    TrainedHead(*parts).save(file)
    TrainedHead.load(file, other)
    assert "not the published weights" in caplog.text


@pytest.mark.long
def test_no_included_configuration_or_default_needs_it(monkeypatch):
    monkeypatch.delenv("VIDGEN_FEATURE_NETWORK")
    runs = [load_run_config(file, []) for file in REPOSITORY.glob("configs/*/*.yaml")]
    assert {"sketchygan", "style2paints", "cut"} <= {run.model.kind for run in runs}
    assert [settings for settings in (*runs, style2paints.Config()) if "lite0" in settings.model_dump_json()] == []


@pytest.mark.parametrize("kind", [sketchygan.Config, style2paints.Config])
def test_a_run_that_began_with_it_keeps_it(kind, monkeypatch):
    stored = kind(**kind().model_dump())
    monkeypatch.delenv("VIDGEN_FEATURE_NETWORK")
    assert with_values_of(stored, kind(), stated_keys(kind())).model_dump() == stored.model_dump() != kind().model_dump()
