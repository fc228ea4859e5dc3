"""Measures how `vidgen deflicker` finds and removes slow changes of color.

    python tools/benchmarks/bench_color_drift.py CLIP...

Each clip must be steady footage of one scene. A copy gets the fault of a colorizer: the surfaces of one color slowly take another
and change back, and all colors flicker. The table has the mean distance of the colors from the clip's in CIELAB, without lightness.
"""

import argparse
import tempfile
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from vidgen.app.commands.deflicker import Deflicker
from vidgen.app.commands.functions import call
from vidgen.media.frames import open_sink, open_source
from vidgen.media.imaging.motion import reduced

HEIGHT, NUM_FRAMES = 240, 75
SHIFT, SIMILAR, FLICKER = 45.0, 12.0, 2.0
"""In CIELAB: how far colors move, how near to the chosen one they are, and the deviation of their flicker."""
COLUMNS = ("faulty", "keep", "auto", "remove", "clean, remove")


def to_lab(frames: np.ndarray) -> np.ndarray:
    """Convert uint8 [T,H,W,3] to CIELAB."""
    return np.array([cv2.cvtColor(frame / np.float32(255), cv2.COLOR_RGB2Lab) for frame in frames])


def with_drift(frames: np.ndarray, seed: int) -> np.ndarray:
    """Shift the colors near the clip's median one, in the middle 60 % of the clip, and more on one side of the frame."""
    random, lab = np.random.default_rng(seed), to_lab(frames)
    chosen, angle = np.median(lab[:, ::8, ::8], axis=(0, 1, 2)), random.uniform(0, 2 * np.pi)
    across = np.linspace(1, 0.3, lab.shape[2])[:: random.choice([1, -1])]
    envelope = np.interp(np.linspace(0, 1, len(lab)), (0.1, 0.3, 0.6, 0.8), (0, 1, 1, 0))
    for frame, amount in zip(lab, envelope, strict=True):
        distance = np.linalg.norm((cv2.GaussianBlur(frame, (0, 0), 2) - chosen) * (0.5, 1, 1), axis=2)
        shift = SHIFT * amount * across * np.exp(-0.5 * (distance / SIMILAR) ** 2)
        frame[..., 1:] += shift[..., None] * (np.cos(angle), np.sin(angle)) + random.normal(0, FLICKER, 2)
    return np.array([np.rint(255 * cv2.cvtColor(frame, cv2.COLOR_Lab2RGB)).astype(np.uint8) for frame in lab])


def color_error(frames: np.ndarray, truth: np.ndarray) -> float:
    """Return the mean distance of two clips' colors."""
    return float(np.linalg.norm((to_lab(frames) - to_lab(truth))[..., 1:], axis=3).mean())


def deflickered(frames: np.ndarray, color_drift: str) -> np.ndarray:
    """Run the command with this option."""
    with tempfile.TemporaryDirectory() as folder:
        clip, out = f"{folder}/clip.mkv", f"{folder}/steady.mkv"
        with open_sink(clip, time_base=Fraction(1, 25), frame_rate=Fraction(25), quality="lossless") as sink:
            for index, frame in enumerate(frames):
                sink.write(frame, index)
        call(Deflicker, clips=[clip], out=out, color_drift=color_drift, quality="lossless", threads=1)
        return np.array([frame.pixels for frame in open_source(out)])


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", nargs="+", type=Path)
    rows = []
    print(f"| clip | {' | '.join(COLUMNS)} |")
    for seed, clip in enumerate(parser.parse_args().clips):
        clean = np.array([reduced(frame.pixels, HEIGHT) for frame in open_source(clip, end=f"{NUM_FRAMES}f")])
        faulty = with_drift(clean, seed)
        results = [faulty, *(deflickered(faulty, mode) for mode in ("keep", "auto", "remove")), deflickered(clean, "remove")]
        rows.append([color_error(result, clean) for result in results])
        print(f"| {clip} | {' | '.join(f'{error:.1f}' for error in rows[-1])} |", flush=True)
    print(f"| mean | {' | '.join(f'{error:.1f}' for error in np.mean(rows, axis=0))} |")


if __name__ == "__main__":
    main()
