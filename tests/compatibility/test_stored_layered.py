"""A stored model of a labeled clip opens, and draws the frames that it drew.

`python -m tests.compatibility.test_stored_layered` wrote `tests/fixtures/stored/layered`.
"""

import gzip
import tempfile
from pathlib import Path

import numpy as np
import pytest
import torch

import vidgen
from tests.exporting import CASES, write_model
from tests.models.vid2vid.test_layered import scene
from vidgen.media.images import read_image, write_png
from vidgen.models.weights.files import pack
from vidgen.models.weights.model_file import for_use, read_card

STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "layered"


def drawn(folder: Path) -> np.ndarray:
    """Translate three frames of a pan, and lay them side by side."""
    (folder / "model.safetensors").write_bytes(gzip.decompress((STORED / "model.safetensors.gz").read_bytes()))
    session = vidgen.load(folder / "model.safetensors", device="cpu", precision="fp32").session((48, 72), work_size="input")
    return np.hstack([session.step(scene(4 * time, 70 - 4 * time)[::2, ::2].to(torch.uint8).numpy()) for time in range(3)])


@pytest.mark.long
def test_a_stored_model_draws_the_same_frames(tmp_path: Path) -> None:
    assert np.abs(drawn(tmp_path).astype(int) - read_image(STORED / "expected.png")).max() <= 2


def write(folder: Path) -> None:
    """Store an untrained model whose large layers repeat their values, so that the file compresses well."""
    model, _, size = CASES["vid2vid, layered"]
    model = model | {"generator": model["generator"] | {"num_references": 0, "num_footage_frames": 0}}
    slim = for_use(*read_card(write_model(folder / "whole.safetensors", model, {"labels": {"num_classes": 4}}, size)))
    repeating = {
        name: value.flatten()[torch.arange(value.numel()) % 101].view(value.shape) / (8 if ".flow." in name else 1)
        for name, value in slim.tensors.items()
        if value.ndim == 4
    }
    STORED.mkdir(exist_ok=True)
    (STORED / "model.safetensors.gz").write_bytes(gzip.compress(pack({**slim.tensors, **repeating}, slim.metadata), mtime=0))
    write_png(STORED / "expected.png", drawn(folder))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        write(Path(temporary))
