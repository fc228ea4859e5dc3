"""Write the files that streets, edits by words, rankings and the studio keep: `python -m tests.compatibility.stored_jobs FOLDER`.

`tests/fixtures/stored/0.2-jobs` was written by the code of commit 503b370. All its pixels are rendered. Its look holds the
generator that the model `street` had then, which learned from JAAD (Rasouli, Kotseruba and Tsotsos; CC BY 4.0).
"""

import contextlib
import json
import shutil
import sys
from pathlib import Path

import numpy as np
import torch

import vidgen
from tests.app.studio.test_edits import Client, finish
from tests.app.studio.test_jobs import EXAMPLES, bundle, dropped
from tests.app.studio.test_server import serving
from tests.media_clips import write_clip
from tests.stored import run
from tests.street_scenes import drive
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.weights import model_file
from vidgen.types import Condition

STREET_MODELS = {"canvas": "canvas/run", "look": "look/mine"}
_TINY_CANVAS_RUN = (
    "model.generator.width=0.25 model.generator.num_levels=3 model.generator.foreground_labels=[7] model.features=null"
    " model.discriminators.patch=true model.discriminators.base_channels=2 data.root=data data.width=160 data.height=96"
    " data.crop_width=64 data.crop_height=64 data.max_frame_step=1 data.condition.canvas.num_photos=2 train.sample_every_steps=0"
)


def generator_changes(model: Path, surfaces: torch.Tensor | None = None) -> np.ndarray:
    """Return what the generator of a street model adds to three frames of a made-up, moving canvas: float32 [3,3,16,32]."""
    card, weights, where = model_file.read_card(model)
    translator = card.build_for(weights, where).eval()
    model_file.fill(translator, weights, where)
    pattern = torch.sin(torch.arange(3 * 16 * 32.0) / 3).view(1, 3, 16, 32) / 2
    stripes = (torch.arange(32) // 3 % 9).expand(1, 16, 32)
    canvas, classes = (torch.stack([image.roll(shift, -1) for shift in range(3)], dim=1) for image in (pattern, stripes))
    camera_flow = torch.tensor([-0.75, 0.25]).view(2, 1, 1).expand(1, 3, 2, 16, 32)
    with torch.no_grad():
        output, _ = translator.translate(Condition(labels=classes, frames=canvas, camera_flow=camera_flow, surfaces=surfaces))
    return (output.frames - canvas)[0].numpy()


def stills_of(model: Path) -> dict[str, np.ndarray]:
    """Return the stills of a street model: their labels and instances, and every fourth pixel of their photos."""
    file = vidgen.load(model).library.file
    stills = [file.photo(index) for index in range(len(file.photos))]
    return {
        "photos": np.array([still.image[::4, ::4] for still in stills]),
        "labels": np.array([still.labels for still in stills]),
        "instances": np.array([still.instances for still in stills if still.instances is not None]),
    }


def write_canvas_run() -> None:
    for index, frame in enumerate(drive(5, 3)):
        images.write_png(Path(f"canvas/data/images/drive/{index}.png"), frame.image)
        images.write_png(Path(f"canvas/data/labels/drive/{index}.png"), frame.labels)
    Path("canvas/data/labels.table.json").write_text(json.dumps(labels.named("street").to_dict()))
    with contextlib.chdir("canvas"):
        run(f"train vid2vid/street_canvas -o run --steps 2 --precision fp32 --set {_TINY_CANVAS_RUN}")


def write_look() -> None:
    _write_video("look/drive.mp4", _example("flicker.mp4", 2, (144, 256)))
    run("label look/drive.mp4 --street --instances look/objects.mkv")
    run("train look/drive.mp4 --street --with-frames -o look/mine")
    for name, model in STREET_MODELS.items():
        np.savez_compressed(f"{name}/expected.npz", changes=generator_changes(Path(model)), **stills_of(Path(model)))


def write_maps_of_words() -> None:
    _write_video("words/clip.mp4", _example("walker.mp4", 2, (180, 320)))
    for words in ("person", "car"):
        run(f"edit words/clip.mp4 --select {words} --matte matte.mkv -y")
    for path in (*Path().glob("matte.*"), *Path("words").glob("*.found.png")):
        path.unlink()


def write_ranking() -> None:
    (wall,) = _example("walker.mp4", 1, (96, 176))
    for name, gain in {"steady": 0, "flicker": 0.2}.items():
        _write_video(f"ranking/{name}.mp4", [np.uint8(wall[:, x : x + 144] * (1 - gain * (x % 2))) for x in range(16)])
    Path("ranking/ranking.json").write_text(run("evaluate ranking/steady.mp4 ranking/flicker.mp4 --strides 1 --no-cache --json"))


def write_projects() -> None:
    """Write a street with a look, a photo with the settings of its loop, and the backup of a clip with a searched word."""
    with serving(Path("projects")) as address:
        client = Client(address)
        maps = Path("look/drive.labels.mkv")
        instances, table = Path("look/objects.mkv"), Path(f"{maps}.table.json")
        dropped(client, {"maps.mkv": maps, "maps.instances.mkv": instances, "maps.mkv.table.json": table})
        look = client.send("POST", "/maps/files", bundle({"look.mp4": Path("look/drive.mp4")})).json["id"]
        finish(client, "maps", "street", {"seed": 3, "light": "dusk", "like": look, "num_frames": 1})

        dropped(client, {"photo.jpg": images.encode_jpeg(drive(5, 3)[0].image)})
        movements = {"words": [{"text": "car", "movement": "still"}], "clicks": [{"x": 20, "y": 30, "movement": "sway"}]}
        client.send("PUT", "/photo/loop?version=0", {"camera": "push", "aspect": "1:1", "off": ["water"], **movements})

        dropped(client, {"walker.mp4": Path("words/clip.mp4")})
        finish(client, "walker", "find", {"words": "car"})
        edits = {"objects": [{"classes": [3], "effect": "pixelate"}], "background": "#00b140"}
        client.send("PUT", "/walker/edits?version=0", edits)
        finish(client, "walker", "film?over=true")
        Path("projects/walker/clip.labels.mkv.found.png").unlink()
        shutil.rmtree("projects/walker/clip.paint", ignore_errors=True)
        _make_paths_relative()
        Path("walker.zip").write_bytes(client.get("/walker/archive").content)
    shutil.rmtree("projects/walker")


def _example(name: str, num_frames: int, size: tuple[int, int]) -> list[np.ndarray]:
    return [resize_image(frame.pixels, size) for frame in open_source(EXAMPLES / name).read(0, num_frames)]


def _write_video(name: str, frames: list[np.ndarray]) -> None:
    Path(name).parent.mkdir(exist_ok=True)
    write_clip(Path(name), frames)


def _make_paths_relative() -> None:
    for path in (*Path().rglob("*.json"), *Path().rglob("*.yaml")):
        path.write_text(path.read_text().replace(f"{Path.cwd()}/", ""))


if __name__ == "__main__":
    Path(sys.argv[1]).mkdir(parents=True)
    with contextlib.chdir(sys.argv[1]):
        for write in (write_canvas_run, write_look, write_maps_of_words, write_ranking, write_projects):
            write()
