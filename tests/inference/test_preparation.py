"""What `--backend auto` chooses if OpenVINO is installed."""

import pytest

from tests.exporting import CASES, write_model
from vidgen.errors import CheckpointError
from vidgen.inference import loading, model
from vidgen.inference.backends import choice, preparation


@pytest.fixture(autouse=True)
def _with_openvino(monkeypatch):
    monkeypatch.setattr(loading, "engine_for", lambda backend, device: ("openvino", ""))


@pytest.mark.long
def test_a_model_with_real_frames_stays_on_torch(tmp_path):
    chosen = model.Model.load(write_model(tmp_path / "model.safetensors", *CASES["vid2vid, lean"]), backend="auto").choice
    assert chosen.backend == "torch"
    assert "keeps real frames" in chosen.why


@pytest.mark.parametrize("content", [b"", b"<html>not found</html>", b"\x02" + bytes(7) + b"{x", b"\x01" + bytes(7) + b"7"])
def test_a_damaged_model_is_named(tmp_path, content):
    (tmp_path / "broken.safetensors").write_bytes(content)
    with pytest.raises(CheckpointError, match="broken"):
        model.Model.load(tmp_path / "broken.safetensors", backend="auto", num_frames=1)


@pytest.mark.parametrize(
    ("flags", "stays"), [("sse2 avx2", True), ("avx2 avx512_bf16", False), ("avx2 amx_bf16", False), ("", False)]
)
def test_long_videos_stay_on_torch_on_x86_without_bf16(flags, stays, tmp_path, monkeypatch):
    monkeypatch.setattr(choice.cpus, "facts", lambda: {"flags": flags})
    weights = write_model(tmp_path / "model.safetensors", *CASES["pix2pix, ResNet"])
    assert bool(preparation.why_torch_is_faster(weights, "0" * 64, 1000)) == stays
