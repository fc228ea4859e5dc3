"""Write a small file of every kind that users keep: `python -m tests.stored FOLDER`.

`tests/fixtures/stored` has a folder for each release, written by the code of that release; `tests/compatibility` opens them.
`0.2/studio` is a project of a procedural street, painted with its exact labels, with a tiny network in its run.
`0.2/deferred.head.safetensors` is the head of tracked objects, which holds the frames of `data/images/clip` and their labels.
`0.2/streets` has rendered photos, a street model and a smaller run of them, its frames, and the result of `street_retouching`.
"""

import contextlib
import gzip
import io
import json
import shlex
import shutil
import sys
from pathlib import Path

import numpy as np
import torch
from PIL import Image
from safetensors import safe_open
from safetensors.torch import save_file

from tests.study_people import answers_to, confused, study_in
from vidgen.app import cli
from vidgen.models.weights import model_file
from vidgen.types import Condition

LABELED = "data: {root: data, condition: {labels: {num_classes: 4}}}"
OF_VIDEO = (
    "discriminators: {base_channels: 2, num_layers: 1, num_scales: 1, num_temporal_scales: 0}, losses: {perceptual_weight: 0},"
    " schedules: [{clip_frames: 3, window_frames: 1}]"
)
MODELS = {
    "vid2vid": f"generator: {{base_channels: 2, num_downsamplings: 2, num_blocks: 1}}, {OF_VIDEO}",
    "compact": f"generator: {{kind: compact, num_levels: 3, width: 0.25}}, {OF_VIDEO}",
    "pix2pixhd": "generator: {base_channels: 2, num_downsamplings: 1, num_blocks: 1}, losses: {perceptual_weight: 0},"
    " encoder: {base_channels: 2, num_downsamplings: 1}, discriminators: {base_channels: 2, num_layers: 1, num_scales: 1}",
    "pix2pix": "generator: {base_channels: 2, network: resnet, num_blocks: 1}, discriminator: {base_channels: 2, num_layers: 1}",
    "sketchygan": "generator: {base_channels: 2, noise_channels: 2}, discriminator: {base_channels: 2, objective: logistic},"
    " losses: {perceptual_weight: 0}",
    "style2paints": "generator: {base_channels: 2, mid_channels: 4, num_levels: 2}, discriminator: null,"
    " hint: {encoder: color_statistics, normalization: data}",
    "singan": "base_channels: 4, min_size: 18, max_size: 32, steps_per_scale: 1",
    "consingan": "base_channels: 4, min_size: 18, max_size: 32, steps_per_scale: 1, num_stages: 2",
}
THINGS = "target: photos, pairs: stills, width: 32, height: 32, condition: {classes: {}, sketch: {}}"
DATA = {
    "pix2pixhd": "data: {root: data, condition: {labels: {num_classes: 4}, instances: labels}}",
    "sketchygan": f"data: {{root: things, {THINGS}}}",
    "style2paints": "data: {root: data, target: images/clip, pairs: stills, condition: {lines: {}, style: {size: 32, warp: 0}}}",
    "singan": "data: {root: data/images/clip, target: 000.png, flip: false}",
    "consingan": "data: {root: data/images/clip, target: 000.png, flip: false}",
}
USES = {
    "vid2vid": "data/labels/clip",
    "compact": "data/labels/clip",
    "pix2pixhd": "data/labels/clip --instances data/labels/clip",
    "pix2pix": "data/labels/clip",
    "sketchygan": "things/sketch.png --class car",
    "style2paints": "things/sketch.png --style data/images/clip/000.png",
    "singan": "data/images/clip/000.png",
    "consingan": "data/images/clip/000.png",
}
"""What each model translates; one thread and fp32, so that any machine gives the same frames."""


ADDED = {
    "footage": (f"vid2vid, generator: {{base_channels: 2, num_blocks: 1, num_footage_frames: 2}}, {OF_VIDEO}", LABELED, "vid2vid"),
    "cut": ("cut, generator: {width: 0.25, num_levels: 2}", "data: {root: data, condition: {pictures: [images]}}", "singan"),
    "flat": (
        "style2paints, generator: {network: flat, width: 0.25, num_levels: 2}, discriminator: null,"
        " hint: {encoder: color_statistics}",
        DATA["style2paints"],
        "style2paints",
    ),
}
"""Kinds of models that 0.2 gained later: their settings, their data, and their key in `USES`."""


def run(line: str) -> str:
    """What a command line writes."""
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert cli.main(["-q", *shlex.split(line)]) == 0, line
    return out.getvalue()


def translate(kind: str, model: str, out: str) -> None:
    suffix = ".png" if USES[kind].partition(" ")[0].endswith(".png") else ""
    run(f"translate {model} {USES[kind]} -o {out}{suffix} --precision fp32 --threads 1 --overwrite")


def street_retouching(model: Path) -> np.ndarray:
    """What the network of a street model adds to a made-up canvas with all of its classes, float32 [3,16,24]."""
    card, weights, where = model_file.read_card(model)
    translator = card.build_for(weights, where).eval()
    model_file.fill(translator, weights, where)
    canvas = torch.sin(torch.arange(3 * 16 * 24.0)).view(1, 1, 3, 16, 24) / 2
    labels = (torch.arange(24) // 2).expand(1, 1, 16, 24)
    with torch.no_grad():
        output, _ = translator.translate(Condition(labels=labels, frames=canvas))
    return (output.frames - canvas)[0, 0].numpy()


def write() -> None:
    """Everything, in the working folder."""
    _write_inputs()
    for kind, model in MODELS.items():
        name = "vid2vid" if kind == "compact" else kind
        train = "train: {steps_per_epoch: 2, sample_every_steps: 0, precision: fp32}"
        Path(f"{kind}.yaml").write_text(f"model: {{kind: {name}, {model}}}\n{DATA.get(kind, LABELED)}\n{train}\n")
        run(f"train {kind}.yaml -o runs/{kind} --steps 2 --threads 1")
        run(f"models slim runs/{kind} -o models/{kind}.safetensors")
        if kind == "compact":
            _thin_out(Path("models/compact.safetensors"))
        translate(kind, f"models/{kind}.safetensors", f"expected/{kind}")
        Path(f"{kind}.yaml").unlink()
    run("styles runs/pix2pixhd data -o styles.safetensors --num-styles 2")
    shutil.move("runs/pix2pix", "run")
    shutil.rmtree("runs")
    write_added()
    run("data pack data -o packed")
    run("data check data --write-labels table.json")
    write_head("labeled")
    run("translate models/pix2pix.safetensors data/labels/* -o batch --precision fp32 --threads 1")
    run("animate things/photos/car/0.png things/photos/tree/0.png --num-frames 2 -o animations")
    Path("scores.json").write_text(run("evaluate expected/pix2pix --target data/images/clip --strides 1 --json"))
    run("flow data/images/clip/000.png data/images/clip/001.png -o flow.flo")
    run("study expected/pix2pix expected/vid2vid --real data/images/clip -o study.html --num-checks 1")
    Path("answers.json").write_text(json.dumps(answers_to(study_in(Path("study.html")), "anna", confused(0.4, 0), seed=0)))
    Path("study.html").unlink()
    _compress(Path("models/compact.safetensors"))


def write_head(name: str) -> None:
    """A head and the label maps that it gives, in a working folder that has the inputs."""
    head = Path(f"{name}.head.safetensors")
    run(f"label data/images/clip data/labels/clip/000.png -o {name}")
    _round_off(head)
    run(f"label data/images/other --apply {head} -o expected/{name}")
    Path("expected", head).unlink()
    _compress(head)


def write_added() -> None:
    """The models of `ADDED`, in a working folder that has the inputs."""
    for name, (model, data, use) in ADDED.items():
        Path("added.yaml").write_text(f"model: {{kind: {model}}}\n{data}\n")
        run(f"train added.yaml -o runs/{name} --steps 2 --threads 1 --precision fp32")
        run(f"models slim runs/{name} -o models/{name}.safetensors")
        translate(use, f"models/{name}.safetensors", f"expected/{name}")
    Path("added.yaml").unlink()
    shutil.move("runs/footage", "footage-run")
    shutil.rmtree("runs")


def _compress(path: Path) -> None:
    path.with_name(f"{path.name}.gz").write_bytes(gzip.compress(path.read_bytes(), mtime=0))
    path.unlink()


def _thin_out(path: Path) -> None:
    """Leave every 64th weight: the smallest compact network has a million."""
    tensors, metadata = _read(path)
    for value in tensors.values():
        if value.ndim > 1:
            value.flatten()[torch.arange(value.numel()) % 64 != 0] = 0
    save_file(tensors, path, metadata)


def _round_off(path: Path) -> None:
    """Leave two bits of each mantissa."""
    tensors, metadata = _read(path)
    for value in tensors.values():
        if value.dtype == torch.float32:
            value.view(torch.int32).bitwise_and_(-(1 << 21))
    save_file(tensors, path, metadata)


def _read(path: Path) -> tuple[dict[str, torch.Tensor], dict[str, str]]:
    with safe_open(path, "pt") as file:
        return {name: file.get_tensor(name) for name in file.keys()}, file.metadata()  # noqa: SIM118


def _write_inputs() -> None:
    rows, columns = np.mgrid[:32, :48]
    for frame in range(4):
        inside = (rows - 14) ** 2 + (columns - 12 - 6 * frame) ** 2 < 60
        labels = np.where(inside, 2, rows > 20).astype(np.uint8)
        colors = np.array([(90, 120, 200), (80, 90, 70), (210, 60, 40)], np.uint8)
        pictures = colors[labels] + (3 * columns % 32)[..., None].astype(np.uint8)
        for role, pixels in (("labels", labels), ("images", pictures)):
            for clip, shown in (("clip", pixels), ("other", pixels[:, ::-1])):
                path = Path(f"data/{role}/{clip}/{frame:03}.png")
                path.parent.mkdir(parents=True, exist_ok=True)
                Image.fromarray(shown).save(path)
    sketch = np.full((32, 32), 255, np.uint8)
    sketch[8:24, 6], sketch[8:24, 25], sketch[8, 6:25], sketch[23, 6:25] = 0, 0, 0, 0
    for name, color in (("car", (180, 40, 40)), ("tree", (40, 140, 50))):
        photo = np.full((32, 32, 3), 120, np.uint8)
        photo[8:24, 6:26] = color
        for role, pixels in (("photos", photo), ("sketches", sketch)):
            path = Path(f"things/{role}/{name}/0{'-1' * (role == 'sketches')}.png")
            path.parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(pixels).save(path)
    Image.fromarray(sketch).save("things/sketch.png")


if __name__ == "__main__":
    torch.set_num_threads(1)
    folder = Path(sys.argv[1])
    folder.mkdir(parents=True)
    with contextlib.chdir(folder):
        write()
