"""The time and memory that a model of paired video takes at 960x540, for a clip and for ten times its length.

    python tools/benchmarks/bench_paired_speed.py RUN CLIP

Each length is a run of `vidgen translate` into an H.264 file. The time of a frame is the difference of the two runs, so it includes
decoding and encoding, but not the start. The machine should be idle.
"""

from __future__ import annotations

import argparse
import itertools
import sys
import tempfile
from fractions import Fraction
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks.bench_street_hd import timed_translation
from vidgen.imaging.conditions import resize_image
from vidgen.media.frames import open_sink, open_source

_SIZE, _FRAME_RATE = (540, 960), 24


def write_clip(path: Path, clip: Path, num_frames: int) -> None:
    """Write the first frames of a clip at the measured size, and repeat them if there are too few."""
    frames = itertools.islice(itertools.cycle(open_source(clip)), num_frames)
    with open_sink(path, time_base=Fraction(1, _FRAME_RATE), frame_rate=Fraction(_FRAME_RATE)) as sink:
        for index, frame in enumerate(frames):
            sink.write(resize_image(frame.pixels, _SIZE), index)


def main() -> None:
    """Print the time of a frame, and the peak memory at both lengths."""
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
    seconds, cpu_seconds, _, num_frames = (long - short for short, long in zip(*runs, strict=True))
    print(f"a frame: {seconds / num_frames:.3f} s, {cpu_seconds / num_frames:.3f} CPU s")
    for _, _, peak_mib, length in runs:
        print(f"{length} frames: {peak_mib:.0f} MiB")


if __name__ == "__main__":
    main()
