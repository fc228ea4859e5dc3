"""A stored model of paired video opens, and draws the frames that it drew.

`python -m tests.compatibility.test_stored_paired` wrote `tests/fixtures/stored/paired`, from generated frames.
"""

import gzip
import tempfile
from pathlib import Path

import numpy as np
import pytest
import torch

import vidgen
from tests.paired_scenes import gray, panning, write_pairs
from vidgen.media.images import read_image, write_png
from vidgen.weights.files import pack
from vidgen.weights.model_file import for_use, read_card

STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "paired"


def drawn(folder: Path, inputs: np.ndarray) -> np.ndarray:
    """Translate three frames that lie side by side."""
    (folder / "model.safetensors").write_bytes(gzip.decompress((STORED / "model.safetensors.gz").read_bytes()))
    model = vidgen.load(folder / "model.safetensors", device="cpu", precision="fp32")
    return np.hstack(list(model.translate(np.stack(np.hsplit(inputs, 3)))))


@pytest.mark.long
def test_a_stored_model_draws_the_same_frames(tmp_path):
    frames = drawn(tmp_path, read_image(STORED / "input.png"))
    assert np.abs(frames.astype(int) - read_image(STORED / "expected.png")).max() <= 2


def write(folder: Path) -> None:
    """Train a tiny model. Its flow network keeps only its biases, so that the file compresses well."""
    clip = panning(7, (32, 48))
    sets = ["model.generator.channels=[4, 4]", "train.stretch=0.01", "model.generator.steadying_share=0.2"]
    vidgen.train(write_pairs(folder / "pairs", gray(clip), clip), folder / "run", sets=sets)
    slim = for_use(*read_card(folder / "run"))
    tensors = {
        name: torch.zeros_like(value) if ".flow." in name and value.ndim > 1 else value for name, value in slim.tensors.items()
    }
    write_png(STORED / "input.png", np.hstack(list(gray(clip[:3]))))
    (STORED / "model.safetensors.gz").write_bytes(gzip.compress(pack(tensors, slim.metadata), mtime=0))
    write_png(STORED / "expected.png", drawn(folder, read_image(STORED / "input.png")))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        write(Path(temporary))
