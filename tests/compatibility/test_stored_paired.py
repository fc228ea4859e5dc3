"""Stored models of paired video open, and draw the frames that they drew.

`python -m tests.compatibility.test_stored_paired NAME` wrote `tests/fixtures/stored/NAME`, from generated frames.
"""

import gzip
import sys
import tempfile
from pathlib import Path

import numpy as np
import pytest
import torch

import vidgen
from tests.paired_scenes import gray, panning, write_pairs
from vidgen.media.images import read_image, write_png
from vidgen.models.weights.files import pack
from vidgen.models.weights.model_file import for_use, read_card

STORED = Path(__file__).parents[1] / "fixtures" / "stored"
SETS = {
    "paired": [],
    "paired-reduced": ["model.generator.reduces_frames=true"],
    "paired-textured": ["model.generator.texture_share=0.1"],
}
OPTIONS = {"paired-textured": {"upscale": 2, "texture": True}}


def drawn(stored: Path, folder: Path, inputs: np.ndarray) -> np.ndarray:
    """Translate three frames that lie side by side."""
    (folder / "model.safetensors").write_bytes(gzip.decompress((stored / "model.safetensors.gz").read_bytes()))
    model = vidgen.load(folder / "model.safetensors", device="cpu", precision="fp32")
    return np.hstack(list(model.translate(np.stack(np.hsplit(inputs, 3)))))


@pytest.mark.long
@pytest.mark.parametrize("name", SETS)
def test_a_stored_model_draws_the_same_frames(tmp_path, name):
    frames = drawn(STORED / name, tmp_path, read_image(STORED / name / "input.png"))
    assert np.abs(frames.astype(int) - read_image(STORED / name / "expected.png")).max() <= 2


def write(name: str, folder: Path) -> None:
    """Train a tiny model. Its flow network keeps only its biases, so that the file compresses well."""
    stored, clip = STORED / name, panning(7, (32, 48))
    sets = ["model.generator.channels=[4, 4]", "train.stretch=0.01", "model.generator.steadying_share=0.2", *SETS[name]]
    vidgen.train(write_pairs(folder / "pairs", gray(clip), clip), folder / "run", sets=sets, **OPTIONS.get(name, {}))
    slim = for_use(*read_card(folder / "run"))
    tensors = {key: torch.zeros_like(value) if ".flow." in key and value.ndim > 1 else value for key, value in slim.tensors.items()}
    write_png(stored / "input.png", np.hstack(list(gray(clip[:3]))))
    (stored / "model.safetensors.gz").write_bytes(gzip.compress(pack(tensors, slim.metadata), mtime=0))
    write_png(stored / "expected.png", drawn(stored, folder, read_image(stored / "input.png")))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        write(sys.argv[1], Path(temporary))
