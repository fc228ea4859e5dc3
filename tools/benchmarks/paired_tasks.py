"""Five tasks of paired video, made from real and rendered clips, and the scores of a result.

Each task has two clips. Settings are chosen on the `tuning` clips, and the `judged` clips only give the final figures.

As a command, it applies one of the filters to a clip, which gives pairs to try `vidgen train` with:

    python tools/benchmarks/paired_tasks.py dark CLIP dark/
"""

import argparse
import io
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import av
import cv2
import numpy as np

from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.imaging import motion
from vidgen.media.imaging.conditions import resize_image
from vidgen.types import Size

SIZE, LARGE_SIZE = (240, 432), (480, 848)
"""(height, width). The large one is about that of the DAVIS clips, in multiples of 8 for the plain U-Net."""
NUM_TEST_FRAMES = 24
CLIPS = {
    "judged": {"colorize": "camel", "brighten": "parkour", "deblock": "bmx-trees", "paint": "dog", "night": "5"},
    "tuning": {"colorize": "cows", "brighten": "horsejump-high", "deblock": "drift-straight", "paint": "kite-surf", "night": "3"},
}
"""The DAVIS clip of each task, or the seed of its drive."""
TASKS = tuple(CLIPS["judged"])

_EXPOSURE = 0.25
_NOISE_LEVELS = 6.0
_RATE_FACTOR = 40
_DRIVE_SECONDS = 4


def vidgen(*arguments: str | Path, checkout: Path | None = None) -> None:
    """Run a command on one thread. In another checkout, its paths must be absolute."""
    command = [sys.executable, "-m", "vidgen", *map(str, arguments), "--threads", "1", "--quiet"]
    subprocess.run(command, check=True, cwd=checkout, stdout=subprocess.DEVNULL)


def read_frames(where: Path) -> np.ndarray:
    """Return a clip as uint8 [T,H,W,3]."""
    return np.stack([frame.pixels for frame in open_source(where)])


def write_frames(folder: Path, frames: np.ndarray) -> None:
    """Write uint8 [T,H,W,3] as numbered images."""
    for index, pixels in enumerate(frames):
        write_png(folder / f"{index:04d}.png", pixels)


def gray(frames: np.ndarray) -> np.ndarray:
    """Remove the colors."""
    return np.stack([cv2.cvtColor(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB) for frame in frames])


def dark_and_noisy(frames: np.ndarray) -> np.ndarray:
    """Underexpose, and add a sensor's noise."""
    noise = np.random.default_rng(0).normal(0, _NOISE_LEVELS, frames.shape)
    return (_EXPOSURE * frames + noise).round().clip(0, 255).astype(np.uint8)


def compressed(frames: np.ndarray) -> np.ndarray:
    """Encode with H.264 at a very low quality, and decode."""
    file = io.BytesIO()
    with av.open(file, "w", format="mp4") as container:
        stream = container.add_stream("libx264", 24, {"crf": str(_RATE_FACTOR), "threads": "1"})
        stream.cctx.height, stream.cctx.width = frames.shape[1:3]
        for pixels in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(pixels, "rgb24")))
        container.mux(stream.encode())
    file.seek(0)
    with av.open(file, "r") as container:
        return np.stack([frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)])


def watercolor(frames: np.ndarray) -> np.ndarray:
    """Flatten areas and darken outlines, with OpenCV's stylization filter."""
    return np.stack([cv2.stylization(frame, sigma_s=40, sigma_r=0.3) for frame in frames])


FILTERS = {"gray": gray, "dark": dark_and_noisy, "compressed": compressed, "watercolor": watercolor}
_DAMAGE_OF_TASK = {"colorize": gray, "brighten": dark_and_noisy, "deblock": compressed}


def day_and_night(seed: str, size: Size) -> tuple[np.ndarray, np.ndarray]:
    """Render one drive on a sunny day and in a rainy night."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        drive = ["data", "drive", "-o", str(folder / "drive.mkv"), "--seconds", str(_DRIVE_SECONDS), "--seed", seed]
        subprocess.run([sys.executable, "-m", "vidgen", *drive, "--size", f"{size[1]}x{size[0]}"], check=True)
        render = ["translate", "street", folder / "drive.mkv", "--instances", folder / "drive.instances.mkv"]
        vidgen(*render, "--weather", "sun", "-o", f"{folder}/day/")
        vidgen(*render, "--weather", "rain", "--light", "night", "-o", f"{folder}/night/")
        return read_frames(folder / "day"), read_frames(folder / "night")


def read_davis(data: Path, clip: str, size: Size = SIZE) -> np.ndarray:
    """Return a clip of DAVIS at a (height, width), uint8 [T,H,W,3]."""
    return np.stack([resize_image(frame.pixels, size) for frame in open_source(data / "davis" / clip / "clip.mp4")])


def make_pairs(task: str, clip: str, data: Path, size: Size) -> tuple[np.ndarray, np.ndarray]:
    """Return the inputs and targets of a task, uint8 [T,H,W,3]."""
    if task == "night":
        return day_and_night(clip, size)
    real = read_davis(data, clip, size)
    return (real, watercolor(real)) if task == "paint" else (_DAMAGE_OF_TASK[task](real), real)


def write_task(folder: Path, task: str, clip: str, data: Path, size: Size) -> None:
    """Write `pairs/train_A` and `pairs/train_B`, and the clip's last frames as `input` and `target`."""
    inputs, targets = make_pairs(task, clip, data, size)
    write_frames(folder / "pairs/train_A/clip", inputs[:-NUM_TEST_FRAMES])
    write_frames(folder / "pairs/train_B/clip", targets[:-NUM_TEST_FRAMES])
    write_frames(folder / "input", inputs[-NUM_TEST_FRAMES:])
    write_frames(folder / "target", targets[-NUM_TEST_FRAMES:])


@dataclass(frozen=True)
class Scores:
    """How close a result is to its target.

    Attributes:
        psnr: in dB, over all frames.
        flicker: the mean change of the error from frame to frame, along the target's flow, in levels of 255.
        uncovered_psnr: the PSNR where the previous frame has no match. Ghosts lower it.
    """

    psnr: float
    flicker: float
    uncovered_psnr: float


def score(results: np.ndarray, targets: np.ndarray) -> Scores:
    """Compare two clips, uint8 [T,H,W,3]."""
    errors = results.astype(np.float32) - targets
    changes, uncovered = [], []
    for index in range(1, len(targets)):
        flow, is_matched = matched_flow(targets[index], targets[index - 1])
        changes.append(np.abs(errors[index] - motion.warp(errors[index - 1], flow))[is_matched])
        uncovered.append(errors[index][~is_matched])
    return Scores(_psnr(errors), float(np.concatenate(changes).mean()), _psnr(np.concatenate(uncovered)))


def matched_flow(frame: np.ndarray, previous: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the flow into the previous frame, and where the flow back agrees with it."""
    flow = motion.fine_flow(frame, previous)
    return flow, motion.confidence(flow, motion.fine_flow(previous, frame)) > 0.5


def _psnr(errors: np.ndarray) -> float:
    return float(10 * np.log10(255**2 / np.square(errors).mean()))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("filter", choices=FILTERS)
    parser.add_argument("clip", type=Path)
    parser.add_argument("out", type=Path, help="a folder for the frames")
    options = parser.parse_args()
    write_frames(options.out, FILTERS[options.filter](read_frames(options.clip)))
