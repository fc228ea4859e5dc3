"""`vidgen keyframes` with one painted frame, beside EbSynth and an earlier release.

    python tools/benchmarks/bench_strokes.py DATA -o out/strokes --before ../vidgen-before
    python tools/benchmarks/bench_strokes.py DATA -o out/strokes --clips cows kite-surf lynx --steps 400 800

DATA holds davis/NAME/clip.mp4, which `brushwork.py` paints, and the lynx of Ezsynth's example in painted/: clip.mp4, an artist's
keys/000.png and heldout/019.png, and ebsynth.mp4. The first frame is the key. The PSNR compares the last frame with its own
painting. Flicker is the mean change along the clip's flow, and detail is what a small blur removes, both in levels of 255.
The time is that of the whole command on one thread. Results in the output folder are used again.
"""

import argparse
import itertools
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks.bench_keyframes import timed_keyframes
from tools.benchmarks.brushwork import painted
from tools.benchmarks.paired_tasks import matched_flow, read_davis, read_frames, write_frames
from vidgen.media.images import read_image, write_png
from vidgen.media.imaging import motion
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.panels import add_caption, grid

LYNX = "lynx"
TUNING_CLIPS, JUDGED_CLIPS = ("cows", "kite-surf", LYNX), ("camel", "dog")
_DAVIS_FRAMES = slice(0, 40, 2)
_SHOWN_FRAMES = (6, 12, 19)
_DETAIL_PIXELS = 1.5


def painted_clip(data: Path, clip: str) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the frames of a clip, and the paintings of its first and its last frame."""
    if clip != LYNX:
        frames = read_davis(data, clip)[_DAVIS_FRAMES]
        return frames, painted(frames[0]), painted(frames[-1])
    frames = read_frames(data / "painted/clip.mp4")
    first, last = (
        resize_image(read_image(data / "painted" / name), frames.shape[1:3]) for name in ("keys/000.png", "heldout/019.png")
    )
    return frames, first, last


def scores(results: np.ndarray, frames: np.ndarray, last_painting: np.ndarray) -> tuple[float, float, float]:
    """Return the PSNR, the flicker and the detail."""
    levels, changes = results.astype(np.float32), []
    for (earlier, later), (before, after) in zip(itertools.pairwise(frames), itertools.pairwise(levels), strict=True):
        flow, is_matched = matched_flow(later, earlier)
        changes.append(np.abs(after - motion.warp(before, flow))[is_matched])
    detail = np.mean([np.abs(frame - cv2.GaussianBlur(frame, (0, 0), _DETAIL_PIXELS)).mean() for frame in levels[1:]])
    return cv2.PSNR(results[-1], last_painting), float(np.concatenate(changes).mean()), float(detail)


def rows(data: Path, folder: Path, steps: Sequence[int], before: Path | None) -> Iterator[str]:
    """Yield a row for each way to paint the clip that the folder is named after, and draw a sheet."""
    frames, key, last_painting = painted_clip(data, folder.name)
    write_frames(folder / "input", frames)
    write_png(folder / "keys/0000.png", key)

    seconds = {"before": timed_keyframes(folder, "before", checkout=before)} if before else {}
    seconds |= {f"{count}-steps": timed_keyframes(folder, f"{count}-steps", "--steps", str(count)) for count in steps}
    if not steps:
        seconds["vidgen"] = timed_keyframes(folder, "vidgen")
    results = {name: read_frames(folder / name) for name in seconds}
    if folder.name == LYNX:
        results["EbSynth"] = read_frames(data / "painted/ebsynth.mp4")

    for name, result in results.items():
        cells = [f"{value:.2f}" for value in scores(result, frames, last_painting)]
        time = f"{seconds[name]:.0f}" if name in seconds else ""
        yield f"| {' | '.join([folder.name, name, *cells, time])} |"
    panels = [add_caption(clip[index], name) for name, clip in {"input": frames, **results}.items() for index in _SHOWN_FRAMES]
    write_png(folder / "sheet.png", grid(panels, len(_SHOWN_FRAMES)))


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--clips", choices=(*TUNING_CLIPS, *JUDGED_CLIPS), nargs="+", default=(*JUDGED_CLIPS, LYNX))
    parser.add_argument("--steps", type=int, nargs="+", default=(), help="lengths of the training, instead of the default")
    parser.add_argument("--before", type=Path, help="a checkout of an earlier release")
    options = parser.parse_args()

    print("| clip | result | PSNR | flicker | detail | CPU seconds |")
    print("|---" * 6 + "|")
    for clip in options.clips:
        for row in rows(options.data, options.out / clip, options.steps, options.before):
            print(row, flush=True)


if __name__ == "__main__":
    main()
