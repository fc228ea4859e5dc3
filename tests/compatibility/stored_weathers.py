"""Write a batch of weathers, a ranking, an edit's maps and studio projects: `python -m tests.compatibility.stored_weathers FOLDER`.

`tests/fixtures/stored/weathers` was written by the code of commit 376cfb0. All its pixels are rendered.
"""

import contextlib
import shutil
import sys
from pathlib import Path

import numpy as np

from tests.app.studio.test_edits import Client, finish
from tests.app.studio.test_jobs import dropped
from tests.app.studio.test_server import serving
from tests.stored import run
from tests.street_scenes import maps
from vidgen.media import images

STORED = Path(__file__).parents[1] / "fixtures" / "stored"
BATCH = "translate run maps --weather rain,fog:0.5 -o videos/ --annotations truth/ --work-size input --backend torch --json"
BORROWED = ("enhancer/run", "0.2-jobs/ranking/steady.mp4", "0.2-jobs/ranking/flicker.mp4", "0.2-jobs/words/clip.mp4")


def borrow_inputs() -> None:
    """Copy the inputs that other fixtures hold into the working folder."""
    for path in map(STORED.joinpath, BORROWED):
        (shutil.copytree if path.is_dir() else shutil.copy)(path, path.name)


def write() -> None:
    borrow_inputs()
    for index, classes in enumerate(maps()[:2]):
        images.write_png(Path(f"maps/{index}.png"), np.array([23, 11, 17, 7, 8, 21, 7, 26, 24], np.uint8)[classes])
    run(BATCH)
    Path("ranking.json").write_text(run("evaluate steady.mp4 flicker.mp4 --strides 1 --no-cache --json"))
    run("edit clip.mp4 --select person --matte matte.mkv")
    with serving(Path("projects")) as address:
        client = Client(address)
        dropped(client, {"maps.png": Path("maps/0.png")})
        finish(client, "maps", "street", {"light": "night", "weather": "snow:0.4", "annotations": True})
        dropped(client, {"wall.mp4": Path("steady.mp4")})
        finish(client, "wall", "clip-loop", {})

    shutil.rmtree("run")
    for path in (*Path().glob("*.mp4"), *Path().glob("matte.*"), *Path().glob("*.found.png")):
        path.unlink()
    for path in Path().rglob("*.json*"):
        path.write_text(path.read_text().replace(f"{Path.cwd()}/", "").replace(str(Path.cwd()), "."))


if __name__ == "__main__":
    Path(sys.argv[1]).mkdir(parents=True)
    with contextlib.chdir(sys.argv[1]):
        write()
