"""The time and memory that a model of paired video takes at 960x540, for a clip and for ten times its length.

    python tools/benchmarks/bench_paired_speed.py RUN CLIP

Each length is a run of `vidgen translate` into an H.264 file. The time of a frame is the difference of the two runs, so it includes
decoding and encoding, but not the start. Then the model alone and the plain U-Net of `bench_paired.py` take turns on the same
frames. The machine should be idle.
"""

from __future__ import annotations

import argparse
import itertools
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path

import numpy as np
import torch

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks import plain_unet
from tools.benchmarks.bench_street_hd import timed_translation
from vidgen.inference.model import Model
from vidgen.media.frames import open_sink, open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.system import heap

_SIZE, _FRAME_RATE = (540, 960), 24
_UNET_PADDING = ((0, 4), (0, 0), (0, 0))
"""Makes the height a multiple of 8."""


def write_clip(path: Path, clip: Path, num_frames: int) -> None:
    """Write the first frames of a clip at the measured size, and repeat them if there are too few."""
    frames = itertools.islice(itertools.cycle(open_source(clip)), num_frames)
    with open_sink(path, time_base=Fraction(1, _FRAME_RATE), frame_rate=Fraction(_FRAME_RATE)) as sink:
        for index, frame in enumerate(frames):
            sink.write(resize_image(frame.pixels, _SIZE), index)


def seconds_of_networks(run: Path, clip: Path) -> dict[str, float]:
    """Return the median time that the model and an untrained plain U-Net take for a frame."""
    heap.keep_freed_memory()
    session = Model.load(run).session(_SIZE)
    unet = plain_unet.PlainUNet(mean=0, deviation=1)
    unet.to(memory_format=torch.channels_last)  # type: ignore[call-overload]

    def plain_step(pixels: np.ndarray) -> np.ndarray:
        return plain_unet.translate(unet, np.pad(pixels, _UNET_PADDING)[None])

    steps: dict[str, Callable[[np.ndarray], np.ndarray]] = {"the model": session.step, "a plain U-Net": plain_step}
    seconds: dict[str, list[float]] = {name: [] for name in steps}
    for frame in open_source(clip):
        for name, step in steps.items():
            started = time.perf_counter()
            step(frame.pixels)
            seconds[name].append(time.perf_counter() - started)
    return {name: statistics.median(times) for name, times in seconds.items()}


def main() -> None:
    """Print the times of a frame, and the peak memory at both lengths."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", type=Path)
    parser.add_argument("clip", type=Path)
    parser.add_argument("--frames", type=int, default=30, help="the shorter length")
    options = parser.parse_args()

    runs = []
    with tempfile.TemporaryDirectory() as temporary:
        for num_frames in (options.frames, 10 * options.frames):
            clip = Path(temporary, f"{num_frames}.mp4")
            write_clip(clip, options.clip, num_frames)
            runs.append(timed_translation(options.run, str(clip), Path(temporary)))
        alone = seconds_of_networks(options.run, clip)
    seconds, cpu_seconds, _, num_frames = (long - short for short, long in zip(*runs, strict=True))
    print(f"a frame: {seconds / num_frames:.3f} s, {cpu_seconds / num_frames:.3f} CPU s")
    for name, median in alone.items():
        print(f"{name} alone: {median:.3f} s")
    for _, _, peak_mib, length in runs:
        print(f"{length} frames: {peak_mib:.0f} MiB")


if __name__ == "__main__":
    main()
