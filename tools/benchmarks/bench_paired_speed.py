"""The time and memory that a model of paired video takes, for a clip and for a longer one.

    python tools/benchmarks/bench_paired_speed.py RUN CLIP
    python tools/benchmarks/bench_paired_speed.py UPSCALER CLIP --size 480x270 --frames 2 --before CHECKOUT

Each length is a run of `vidgen translate` into an H.264 file. The time of a frame is the difference of the two runs, so it includes
decoding and encoding, but not the start. `--before` measures another checkout in the same way. Unless the model upscales, it then
takes turns with the plain U-Net of `bench_paired.py` on the same frames. The machine should be idle.
"""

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
from tools.benchmarks.bench_street_hd import Timing, timed_translation
from vidgen.inference.model import Model
from vidgen.media.frames import open_sink, open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.system import heap
from vidgen.types import Size

_FRAME_RATE = 24


def write_clip(path: Path, clip: Path, num_frames: int, size: Size) -> None:
    """Write the first frames of a clip at the measured size, and repeat them if there are too few."""
    frames = itertools.islice(itertools.cycle(open_source(clip)), num_frames)
    with open_sink(path, time_base=Fraction(1, _FRAME_RATE), frame_rate=Fraction(_FRAME_RATE)) as sink:
        for index, frame in enumerate(frames):
            sink.write(resize_image(frame.pixels, size), index)


def seconds_of_networks(model: Model, clip: Path, size: Size) -> dict[str, float]:
    """Return the median time that the model and an untrained plain U-Net take for a frame."""
    heap.keep_freed_memory()
    session = model.session(size)
    unet = plain_unet.PlainUNet(mean=0, deviation=1)
    unet.to(memory_format=torch.channels_last)  # type: ignore[call-overload]

    def plain_step(pixels: np.ndarray) -> np.ndarray:
        return plain_unet.translate(unet, np.pad(pixels, [(0, -size[0] % 8), (0, -size[1] % 8), (0, 0)])[None])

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
    parser.add_argument("--times", type=int, default=10, help="how many times as long the longer one is")
    parser.add_argument("--size", default="960x540", help="of the input")
    parser.add_argument("--before", type=Path, help="a checkout to compare with")
    options = parser.parse_args()
    width, height = map(int, options.size.split("x"))
    model = Model.load(options.run)
    megapixels = height * width * model.facts.upscale**2 / 1e6

    checkouts = {"now": None} | ({"before": options.before} if options.before else {})
    runs: dict[str, list[Timing]] = {name: [] for name in checkouts}
    with tempfile.TemporaryDirectory() as temporary:
        for num_frames in (options.frames, options.times * options.frames):
            clip = Path(temporary, f"{num_frames}.mp4")
            write_clip(clip, options.clip, num_frames, (height, width))
            for name, checkout in checkouts.items():
                runs[name].append(timed_translation(options.run, str(clip), Path(temporary), checkout))
        alone = seconds_of_networks(model, clip, (height, width)) if model.facts.upscale == 1 else {}
    for name, (short, long) in runs.items():
        seconds, cpu_seconds = ((long[field] - short[field]) / (long.num_frames - short.num_frames) for field in (0, 1))
        peaks = ", ".join(f"{run.peak_mib:.0f} MiB for {run.num_frames} frames" for run in (short, long))
        print(f"{name}: {seconds:.3f} s and {cpu_seconds:.3f} CPU s a frame, {cpu_seconds / megapixels:.3f} a megapixel; {peaks}")
    for name, median in alone.items():
        print(f"{name} alone: {median:.3f} s")


if __name__ == "__main__":
    main()
