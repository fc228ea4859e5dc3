"""Write drives on all roads, a rendered data set with a run, scores, foggy photos and projects: `python stored_roads.py FOLDER`.

`tests/fixtures/stored/roads` was written by the code of commit 097ee85. All its pixels are rendered.
"""

import contextlib
import hashlib
import json
import shutil
import sys
from pathlib import Path

import numpy as np
from safetensors import safe_open
from safetensors.numpy import save_file

from tests.app.studio.test_edits import Client, finish, until
from tests.app.studio.test_jobs import dropped
from tests.app.studio.test_server import ask, serving
from tests.stored import run
from vidgen.app.commands.drive import GenerateDrive
from vidgen.data.drives import Drive
from vidgen.media import images

ROADS = ("town", "country", "bends", "junctions", "turns", "residential", "avenue", "highway")
STREET = "translate street maps/turns.mkv --instances maps/turns.instances.mkv --work-size input -o street.mp4 --annotations truth"
SCORES = "evaluate street.mp4 --target street.mp4 --protocol full-size --no-consistency --no-cache --json"
PAIRS = "data drive -o pairs --size 128x64 --seconds 0.2 --fps 15 --plain-facades --json --pairs"
PHOTOS = "translate street photos --photos --weather rain,fog:0.3-0.9 --random-weather --seed 1 -o mixed/ --json"
DRAW = "translate run pairs/val/labels/drive-0001 --instances pairs/val/instances/drive-0001 --precision fp32 --threads 1 -o"
LOOP = {
    "camera": "drive",
    "strengths": {"boats": 2.0},
    "words": [{"text": "dog", "movement": "breathe"}],
    "clicks": [{"x": 20, "y": 30, "movement": "rock"}, {"x": 60, "y": 10, "movement": "steam"}],
}
_PERIOD = 251
"""Of the values of a large tensor; a prime, so that its filters differ."""
_STAGE = "{epochs: 1, decay_epochs: 0, clip_frames: 3, max_clip_frames: 3}"
_TINY = (
    f"data.root=pairs 'model.schedules=[{_STAGE}]' model.generator.num_scales=1 model.generator.size=small "
    "model.generator.width=0.25 model.features=null model.losses.warp_error_gan_weight=0 "
    "train.batch_size=1 train.micro_batch_size=1 train.sample_every_steps=0 train.precision=fp32"
)


def views_of(road: str) -> np.ndarray:
    """Return labels and instances [N,2,H,W] of a road, with every kind of traffic, on both sides, and far from the start."""
    size = (64, 128)
    drives = (
        Drive(0, road, "normal", "right", size),
        Drive(1, road, "jam", "left", size, speed=6),
        Drive(2, road, "light", "right", size, height_m=2.5, pitch=0.1, focal_length=0.6, tremble_px=1),
    )
    frames = [next(drive.frames(1, start)) for drive in drives for start in (0, 330, 4100)]
    return np.array([[frame.labels, frame.instances] for frame in frames], np.uint16)


def write_run() -> None:
    """Write `run.tar.xz`, a run of vid2vid/street_gan, and what it draws. Its 9 MB pack small, since their values repeat."""
    run(f"train vid2vid/street_gan -o run --steps 2 --threads 1 --set {_TINY}")
    shutil.copy("run/config.yaml", "config.yaml")
    (checkpoint,) = Path("run/checkpoints").iterdir()
    manifest = json.loads((checkpoint / "manifest.json").read_text())
    for path in checkpoint.glob("*.safetensors"):
        with safe_open(path, "np") as file:
            tensors, metadata = {name: file.get_tensor(name) for name in file.keys()}, file.metadata()  # noqa: SIM118
        save_file({name: np.resize(value.flat[:_PERIOD], value.shape) for name, value in tensors.items()}, path, metadata)
        manifest["files"][path.name] = [path.stat().st_size, hashlib.sha256(path.read_bytes()).hexdigest()]
    (checkpoint / "manifest.json").write_text(json.dumps(manifest))
    Path("run/config.yaml").write_text(Path("config.yaml").read_text().replace(f"{Path.cwd()}/", ""))
    run(f"{DRAW} drawn/")
    shutil.make_archive("run", "xztar", base_dir="run")
    shutil.rmtree("run")


def write_projects() -> None:
    """Write a generated drive with a checked street, and a photo with the motions and the camera that were new."""
    with serving(Path("projects"), tasks=[GenerateDrive]) as address:
        client = Client(address)
        options = json.dumps({"road": "bends", "size": "128x64", "seconds": 0.2, "fps": 15}).encode()
        ask(address, "api/commands/generate-drive", data=options, method="POST", **{"Content-Type": "application/json"})
        until(lambda: b'"running"' not in ask(address, "api/pictures")[2])
        finish(client, "generated-drive", "street", {"annotations": True, "annotation_format": "coco", "num_frames": 2})
        finish(client, "generated-drive", "checks", {"videos": ["001"]})

        dropped(client, {"photo.png": Path("truth/images/00000.png")})
        assert client.send("PUT", "/photo/loop?version=0", LOOP).status == 200


def write() -> None:
    np.savez_compressed("views.npz", **{road: views_of(road) for road in ROADS})
    for seed, road in enumerate(ROADS):
        run(f"data drive --road {road} --seed {seed} --seconds 0.2 --fps 10 --size 96x48 -o maps/{road}.mkv")
    run(STREET)
    Path("scores.json").write_text(run(SCORES))
    run(f"{PAIRS} 2")
    write_run()
    write_projects()
    Path("street.mp4.json").unlink()

    shutil.copytree("truth/images", "photos/images")
    images.write_png(Path("photos/masks/00000.png"), images.read_labels(Path("truth/labels/00000.png")))
    Path("photos/data.yaml").write_text("train: images\nval: images\nnames: [car]\n")
    run(PHOTOS)

    for path in (*Path().rglob("*.json*"), *Path().rglob("*.yaml")):
        path.write_text(path.read_text().replace(f"{Path.cwd()}/", "").replace(str(Path.cwd()), "."))


if __name__ == "__main__":
    Path(sys.argv[1]).mkdir(parents=True)
    with contextlib.chdir(sys.argv[1]):
        write()
