"""Write models of paired video, street-hd and users' generators, with recipes and scores: `python stored_generators.py ARCHIVE`.

`tests/fixtures/stored/generators.tar.xz` was written by the code of commit 4f096df. All its pixels are generated.
"""

import contextlib
import hashlib
import json
import shutil
import sys
import tempfile
from fractions import Fraction
from pathlib import Path

import numpy as np
import torch
from safetensors import safe_open
from safetensors.numpy import save_file

from tests.paired_scenes import gray, panning, write_pairs
from tests.stored import run
from vidgen import nn
from vidgen.media.frames import open_sink
from vidgen.media.images import write_png

MODELS = {
    "run": "run pairs/train_A --end 3f",
    "correction": "graded.look.safetensors pairs/train_B --end 3f",
    "street-hd": "street-hd.safetensors drive.mkv --instances drive.instances.mkv --seed 3",
}
"""What each stored model translates."""
EXACTLY = "--precision fp32 --backend torch --threads 1"
SCORES = "evaluate steady.mkv --no-consistency --no-cache --threads 1 --json"
FORMULAS = (2, 3)
PAN = "animate photo.png --camera pan --depth depth.png --num-frames 8 --threads 1"
LABELS = (torch.arange(48) // 12).expand(1, 2, 32, 48)

_PERIOD = 251
"""Of the values of a large tensor; a prime, so that its filters differ."""
_BASE_RECIPE = """extends: vid2vid/paired
model:
  generator: {channels: [4, 4], flicker_weight: 3}
data: {root: pairs, crop_width: 32, crop_height: 32}
"""
_RECIPE = """extends: ../base.yaml
model:
  generator: {flicker_weight: 2}
  features: null
train: {batch_size: 8}
"""


class Tiny(torch.nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.embedding = torch.nn.Embedding(5, 4)
        self.head = torch.nn.Conv2d(4 + 3, 6, 3, padding=1)

    def forward(self, inputs: nn.FrameInputs) -> nn.Drawing:
        classes = self.embedding(inputs.now["labels"] + 1).movedim(-1, 1)
        image, flow, mask = self.head(torch.cat([classes, inputs.previous], 1)).split([3, 2, 1], 1)
        return nn.Drawing(image.tanh(), flow, mask.sigmoid())


def _published() -> nn.SequentialGenerator:
    return nn.SequentialGenerator(4, base_channels=2, num_downsamplings=1, num_blocks=1)


def _with_spectral_norm() -> nn.SequentialGenerator:
    generator = _published()
    torch.nn.utils.spectral_norm(next(layer for layer in generator.modules() if type(layer) is torch.nn.Conv2d))
    return generator


GENERATORS = {
    "own": lambda: nn.SequentialGenerator(4, network=Tiny()),
    "compiled": lambda: nn.SequentialGenerator(4, network=torch.compile(Tiny(), backend="eager")),
    "parallel": lambda: nn.SequentialGenerator(4, network=torch.nn.DataParallel(Tiny())),
    "synchronized": lambda: torch.nn.SyncBatchNorm.convert_sync_batchnorm(_published()),
    "spectral": _with_spectral_norm,
}
"""How users built the generators that they saved."""


def repeat_values(path: Path) -> None:
    """Make the values of a file's tensors repeat, so that it packs small."""
    with safe_open(path, "np") as file:
        tensors, metadata = {name: file.get_tensor(name) for name in file.keys()}, file.metadata()  # noqa: SIM118
    save_file({name: np.resize(value.flat[:_PERIOD], value.shape) for name, value in tensors.items()}, path, metadata)


def write_run() -> None:
    run("train pairs -o run --steps 5 --threads 1 --set 'model.generator.channels=[4, 4]' train.sample_every_steps=0")
    (checkpoint,) = Path("run/checkpoints").iterdir()
    manifest = json.loads((checkpoint / "manifest.json").read_text())
    for path in checkpoint.glob("*.safetensors"):
        repeat_values(path)
        manifest["files"][path.name] = [path.stat().st_size, hashlib.sha256(path.read_bytes()).hexdigest()]
    (checkpoint / "manifest.json").write_text(json.dumps(manifest))


def write_models() -> None:
    clip = panning(12, (32, 48))
    write_pairs(Path("pairs"), gray(clip), clip)
    write_run()

    write_png(Path("0.png"), np.uint8(clip[0] * (1.1, 1, 0.7)))
    run("keyframes pairs/train_B 0.png -o graded.mkv --steps 10 --threads 1")
    repeat_values(Path("graded.look.safetensors"))

    run("data drive --seconds 0.3 --fps 10 --size 128x64 -o drive.mkv")
    nn.SequentialGenerator.from_pretrained("street-hd").save("street-hd.safetensors")
    repeat_values(Path("street-hd.safetensors"))

    for name, arguments in MODELS.items():
        run(f"translate {arguments} {EXACTLY} -o drawn/{name}/")


def write_generators() -> None:
    for name, build in GENERATORS.items():
        generator = build().eval()
        generator.save(f"{name}.safetensors", size=(32, 48))
        np.save(f"drawn/{name}.npy", generator(LABELS)[0].frames.detach().half())


def write_scores() -> None:
    flickering = np.uint8(panning(64)[::4] * np.resize([1, 0.9], 16)[:, None, None, None])
    clip = np.uint8(panning(64)[::4] + np.random.default_rng(0).normal(0, 4, flickering.shape))  # formulas differ on fast motion
    for name, frames in (("steady", clip), ("flickering", flickering)):
        with open_sink(Path(f"{name}.mkv"), time_base=Fraction(1, 25), frame_rate=Fraction(25)) as sink:
            for index, frame in enumerate(frames):
                sink.write(np.ascontiguousarray(frame), index)
    for formula in FORMULAS:
        Path(f"formula{formula}.json").write_text(run(f"{SCORES} --formula {formula}"))
    Path("ranking.json").write_text(run("evaluate steady.mkv flickering.mkv --protocol vbench --no-cache --threads 1 --json"))


def write() -> None:
    write_models()
    write_generators()
    write_scores()

    Path("recipes/more").mkdir(parents=True)
    Path("recipes/base.yaml").write_text(_BASE_RECIPE)
    Path("recipes/more/mine.yaml").write_text(_RECIPE)

    run("translate street drive.mkv --end 1f -o frames/")
    shutil.move(next(Path("frames").glob("*.png")), "photo.png")
    shutil.rmtree("frames")
    run("animate photo.png --camera pan --save-depth depth.png --num-frames 8 -o pan.mp4")

    for path in (*Path().glob("drawn/*.json"), Path("frames.json"), Path("pan.mp4"), Path("graded.mkv")):
        path.unlink()
    for path in (*Path().rglob("*.json*"), *Path().rglob("*.yaml")):
        path.write_text(path.read_text().replace(f"{Path.cwd()}/", "").replace(str(Path.cwd()), "."))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        with contextlib.chdir(folder):
            write()
        shutil.make_archive(sys.argv[1].removesuffix(".tar.xz"), "xztar", folder)
