"""The CPU time of reading and writing 2K frames, beside that of OpenImageIO or PyAV alone.

    python tools/benchmarks/bench_formats.py [FORMAT ...]

Each copies a clip into a new one with the same settings. PyAV alone converts to RGB and back, as any program that changes pixels.
The check is the further pass by which commands find a damaged video before their own work.
"""

import os
import sys
import tempfile
import time
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import OpenImageIO as oiio  # noqa: N813

from vidgen.media.color import BT709, Color
from vidgen.media.encoding import encoding_of
from vidgen.media.frames import open_sink, open_source, write_native
from vidgen.system import cpus

SIZE, _NUM_TURNS = (1080, 2048), 2
FORMATS = {
    "OpenEXR": ("%d.exr", Color(bits=16, is_float=True), 6),
    "DPX": ("%d.dpx", Color(bits=10), 8),
    "H.264": ("clip.mp4", Color(), 32),
    "ProRes": ("clip.mov", Color(matrix=BT709, bits=10, chroma="422"), 12),
}
"""The file, its color and its frames. Opening a video costs as much as two frames, so videos have the length of a short shot."""


def write_clip(path: Path, color: Color, num_frames: int) -> None:
    """A pan over a smooth pattern with grain."""
    random = np.random.default_rng(0)
    wide = cv2.resize(random.uniform(30, 220, (34, 68, 3)).astype(np.float32), None, fx=32, fy=32, interpolation=cv2.INTER_CUBIC)
    with open_sink(path, time_base=Fraction(1, 25), frame_rate=Fraction(25), color=color) as sink:
        for index in range(num_frames):
            grain = random.standard_normal((*SIZE, 3), np.float32)
            sink.write(color.stored(wide[: SIZE[0], index : index + SIZE[1]] + grain), index)


def _with_vidgen(clip: Path, out: Path) -> None:
    source = open_source(clip)
    write_native(source, source.native(), out)


def _with_openimageio(clip: Path, out: Path) -> None:
    for index in range(len(list(clip.parent.glob(f"*{clip.suffix}")))):
        file, copy = oiio.ImageInput.open(str(clip) % index), oiio.ImageOutput.create(str(out) % index)
        copy.open(str(out) % index, file.spec())
        copy.write_image(file.read_image("float"))
        copy.close()
        file.close()


def _with_pyav(clip: Path, out: Path) -> None:
    color = open_source(clip).color
    encoding, layout = encoding_of(out.suffix, "good", SIZE, color, False), "rgb24" if color.bits == 8 else "rgb48le"
    with av.open(str(clip)) as file, av.open(str(out), "w") as copy:
        stream = copy.add_stream(encoding.codec, rate=25, options=dict(encoding.options))
        stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt, stream.cctx.thread_count = *SIZE, encoding.pixel_format, 1
        for frame in file.decode(video=0):
            copy.mux(stream.encode(av.VideoFrame.from_ndarray(frame.to_ndarray(format=layout), layout)))
        copy.mux(stream.encode())


def _seconds(work: Callable[..., None], *arguments: Path) -> float:
    started = time.process_time()
    work(*arguments)
    return time.process_time() - started


def main() -> None:
    """Print the table."""
    cpus.limit(1)
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # two threads on one core's halves would count twice
    print("format     vidgen  library  ratio  check  (CPU ms for a frame)")
    for name in sys.argv[1:] or FORMATS:
        file, color, num_frames = FORMATS[name]
        with tempfile.TemporaryDirectory() as scratch:
            write_clip(clip := Path(scratch, "in", file), color, num_frames)
            Path(scratch, "alone").mkdir()
            times = [
                (
                    _seconds(_with_vidgen, clip, Path(scratch, f"own{turn}", file)),
                    _seconds(_with_openimageio if "%" in file else _with_pyav, clip, Path(scratch, "alone", file)),
                    _seconds(open_source(clip).check),
                )
                for turn in range(_NUM_TURNS)
            ]
        own, alone, check = 1000 * np.min(times, axis=0) / num_frames
        print(f"{name:10} {own:6.0f} {alone:8.0f} {own / alone:6.2f} {check:6.0f}")


if __name__ == "__main__":
    main()
