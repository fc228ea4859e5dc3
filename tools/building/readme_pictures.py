"""Make the pictures of results in the README by running its commands, and two more for the manual.

    make demo
    python tools/building/readme_pictures.py

The picture of the report needs Chromium.
"""

import argparse
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from PIL import Image

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests import chromium
from vidgen.media.animations import encode_animation
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.panels import grid
from vidgen.system import durable

REPOSITORY = Path(__file__).resolve().parents[2]
WINDOW = (1100, 720)
OF_THE_MANUAL = (
    "vidgen translate street demo/segmentation.mkv --weather sun,rain,snow -o street.mp4",
    "vidgen translate street-hd demo/segmentation.mkv --explain --end 32f -o parts.mp4",
)


def save_animation(frames: Sequence[np.ndarray], fps: float, width: int, picture: Path) -> None:
    """Write frames as an animated WebP file of a given width."""
    height = round(width * frames[0].shape[0] / frames[0].shape[1])
    small = [resize_image(frame, (height, width)) for frame in frames]
    durable.write_bytes(picture, encode_animation(small, [1 / fps] * len(small), ".webp", "draft", all_key_frames=True))


def street(folder: Path, picture: Path) -> None:
    """Show the drive, with its label maps in a corner."""
    video, maps = open_source(folder / "street.mp4"), open_source(folder / "demo/segmentation.mkv")
    height, width = (side // 4 for side in video.size)
    frames = [frame.pixels.copy() for frame in video]
    for frame, labels in zip(frames, maps, strict=True):
        frame[:height, :width] = resize_image(labels.pixels, (height, width))
    save_animation(frames, float(video.frame_rate), 640, picture)


def weather(folder: Path, picture: Path) -> None:
    """Show the label maps beside the three weathers."""
    files = ["demo/segmentation.mkv", "street-sun.mp4", "street-rain.mp4", "street-snow.mp4"]
    videos = [open_source(folder / file) for file in files]
    frames = [grid([frame.pixels for frame in moment], 2) for moment in zip(*videos, strict=True)]
    save_animation(frames, float(videos[0].frame_rate), 896, picture)


def photo(folder: Path, picture: Path) -> None:
    """Show every other frame of the loop."""
    video = open_source(folder / "lake.mp4")
    save_animation([frame.pixels for frame in video][::2], float(video.frame_rate) / 2, 640, picture)


def findings(folder: Path, picture: Path) -> None:
    """Show the first screen of the report."""
    with chromium.browser(folder / "browser") as page:
        page.open((folder / "report.html").as_uri(), width=WINDOW[0], height=WINDOW[1])
        page.wait("document.querySelector('video').readyState >= 2")
        page.screenshot(folder / "report.png", whole=False)
    Image.open(folder / "report.png").save(picture)


def network(folder: Path, picture: Path) -> None:
    """Show the parts from which vid2vid makes its frames, once it has a past."""
    video = open_source(folder / "parts.mp4")
    save_animation([frame.pixels for frame in video][2:], float(video.frame_rate), 1280, picture)


def main() -> None:
    """Run the commands in a temporary folder, and replace the pictures in docs/."""
    makers = {maker.__name__: maker for maker in (street, photo, findings, weather, network)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=makers, default=list(makers))
    parser.add_argument("--demo", type=Path, default=REPOSITORY / "demo", help="the folder that `vidgen demo` wrote")
    options = parser.parse_args()
    readme = (REPOSITORY / "README.md").read_text(encoding="utf-8")
    of_the_readme = [re.findall(rf"(?m)^vidgen {verb} demo/.*", readme)[0] for verb in ("translate street-hd", "animate", "report")]
    commands = dict(zip(makers, [*of_the_readme, *OF_THE_MANUAL], strict=True))
    for name in options.only:
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(scratch)
            (folder / "demo").symlink_to(options.demo.resolve())
            subprocess.run([sys.executable, "-P", "-m", *shlex.split(commands[name])], cwd=folder, check=True)
            makers[name](folder, REPOSITORY / "docs" / f"{name}.webp")


if __name__ == "__main__":
    main()
