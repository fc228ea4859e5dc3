"""Write drives on all roads, a rendered data set with a run's settings, scores and foggy photos: `python stored_roads.py FOLDER`.

`tests/fixtures/stored/roads` was written by the code of commit 097ee85. All its pixels are rendered.
"""

from __future__ import annotations

import contextlib
import shutil
import sys
from pathlib import Path

import numpy as np

from tests.stored import run
from vidgen.data.drives import Drive
from vidgen.media import images

ROADS = ("town", "country", "bends", "junctions", "turns", "residential", "avenue", "highway")
STREET = "translate street maps/turns.mkv --instances maps/turns.instances.mkv --work-size input -o street.mp4 --annotations truth"
SCORES = "evaluate street.mp4 --target street.mp4 --protocol full-size --no-consistency --no-cache --json"
PAIRS = "data drive -o pairs --size 128x64 --seconds 0.2 --fps 15 --plain-facades --json --pairs"
PHOTOS = "translate street photos --photos --weather rain,fog:0.3-0.9 --random-weather --seed 1 -o mixed/ --json"
_STAGE = "{epochs: 1, decay_epochs: 0, clip_frames: 3, max_clip_frames: 3}"
_TINY = (
    f"data.root=pairs 'model.schedules=[{_STAGE}]' model.generator.num_scales=1 model.generator.size=small "
    "model.generator.width=0.25 model.features=null model.losses.warp_error_gan_weight=0 "
    "train.batch_size=1 train.micro_batch_size=1 train.sample_every_steps=0"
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


def write() -> None:
    np.savez_compressed("views.npz", **{road: views_of(road) for road in ROADS})
    for seed, road in enumerate(ROADS):
        run(f"data drive --road {road} --seed {seed} --seconds 0.2 --fps 10 --size 96x48 -o maps/{road}.mkv")
    run(STREET)
    Path("scores.json").write_text(run(SCORES))
    run(f"{PAIRS} 2")
    run(f"train vid2vid/street_gan -o run --steps 2 --threads 1 --set {_TINY}")
    shutil.move("run/config.yaml", "config.yaml")
    shutil.rmtree("run")  # it has 9 MB; street_gan.npz holds what this generator draws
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
