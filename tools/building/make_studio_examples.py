"""Write the examples of the studio's start page. The model `street` draws them.

python tools/building/make_studio_examples.py  # all of them, into vidgen/data/examples
python tools/building/make_studio_examples.py --only covers
"""

import argparse
import sys
import tempfile
from collections.abc import Iterable, Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np

sys.path.append(str(Path(__file__).resolve().parents[2] / "examples"))

from toy_street import Street, StreetFrame

import vidgen
from vidgen.inference.model import Translation
from vidgen.labeling.writing import overlay
from vidgen.media import images, labels
from vidgen.media.frames import FrameKind, open_sink, open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.label_reports import clip_fingerprint
from vidgen.system import durable

HEIGHT, WIDTH, RATE, NUM_FRAMES = 360, 640, 24, 48
COVER_SIZE = (270, 480)

DRIVE = Street(6, HEIGHT, WIDTH, RATE)
TRIPOD = Street(3, 2 * HEIGHT, 2 * WIDTH, fps=12, variety=0.6, speed=0)
TRIPOD_FRAMES, TRIPOD_WINDOW = range(32, 52), np.s_[190 : 190 + HEIGHT, WIDTH:]
WALKER_PIXEL = (370, 1124)
"""The row and the column of a pedestrian in the first of these frames."""
SHAKY, SHAKY_START = Street(25, HEIGHT, WIDTH, RATE, variety=0.6, speed=5), 96
FLICKER_FRAMES, FLICKER_GAIN = range(3, 22), 0.07
BOILING_FRAMES, BOILING_AREA, BOILING_LEVELS = range(27, 46), np.s_[0:170, 0:400], 12
GRAIN_PIXELS = 4
FIRST_INSTANCE = 1000


def write(path: Path, frames: Iterable[np.ndarray], kind: FrameKind = "pictures", rate: int = RATE) -> None:
    """A video with so many frames per second."""
    with open_sink(path, time_base=Fraction(1, rate), frame_rate=Fraction(rate), kind=kind, overwrite=True) as sink:
        for index, pixels in enumerate(frames):
            sink.write(pixels, index)


def street(folder: Path) -> None:
    """The segmentation video of a drive, and that of its objects."""
    frames = list(DRIVE.frames(NUM_FRAMES))
    write(folder / "street.mkv", (frame.labels for frame in frames), "labels")
    write(folder / "street.instances.mkv", (frame.instances for frame in frames), "labels")
    durable.write_json(folder / "street.mkv.table.json", labels.named("street").to_dict())


def translate(frames: Iterable[StreetFrame], **options: Any) -> Translation:
    """Make a street of the maps of a procedural drive."""
    maps, instances = zip(*((frame.labels, frame.instances) for frame in frames), strict=True)
    return vidgen.load("street").translate(np.stack(maps), instances=np.stack(instances), table=labels.named("street"), **options)


def clip(folder: Path) -> None:
    """A pedestrian before a standing camera, with the true masks."""
    frames = list(TRIPOD.frames(len(TRIPOD_FRAMES), TRIPOD_FRAMES.start))
    walker = frames[0].instances[WALKER_PIXEL]
    with tempfile.TemporaryDirectory() as scratch:
        truth = Path(scratch, "truth")
        translate(frames, light="day", work_size="input").save(Path(scratch, "street.mp4"), annotations=truth)
        pictures = [images.read_image(file)[TRIPOD_WINDOW].copy() for file in sorted((truth / "images").iterdir())]
        drawn = [images.read_labels(file) for file in sorted((truth / "instances").iterdir())]
    masks = []
    for frame, ids in zip(frames, drawn, strict=True):
        on_walker = ids[(frame.instances == walker) & (ids >= FIRST_INSTANCE)]
        masks.append((ids[TRIPOD_WINDOW] == np.bincount(on_walker).argmax()).astype(np.uint8))
    write(folder / "walker.mp4", pictures, rate=TRIPOD.fps)
    write(folder / "walker.labels.mkv", masks, "labels", TRIPOD.fps)
    table = labels.LabelTable(("background", "walker"), ((0, 0, 0), (40, 200, 255)), (0, 1), (255,))
    durable.write_json(folder / "walker.labels.mkv.table.json", table.to_dict())
    report = {"input": "walker.mp4", "clip_fingerprint": clip_fingerprint(open_source(folder / "walker.mp4"))}
    durable.write_json(folder / "walker.labels.mkv.json", report)


def flicker(folder: Path) -> None:
    """A drive whose brightness flickers at first, and whose sky and roofs boil later."""
    random = np.random.default_rng(0)

    def spoiled(index: int, image: np.ndarray) -> np.ndarray:
        pixels = image.astype(np.float32)
        if index in FLICKER_FRAMES:
            pixels *= 1 + FLICKER_GAIN * random.uniform(-1, 1)
        if index in BOILING_FRAMES:
            height, width = pixels[BOILING_AREA].shape[:2]
            grain = random.normal(0, BOILING_LEVELS, (height // GRAIN_PIXELS, width // GRAIN_PIXELS))
            fading = np.outer(np.hanning(height), np.hanning(width)) ** 0.3
            pixels[BOILING_AREA] += (fading * cv2.resize(grain, (width, height), interpolation=cv2.INTER_CUBIC))[..., None]
        return pixels.clip(0, 255).round().astype(np.uint8)

    frames = translate(SHAKY.frames(NUM_FRAMES, SHAKY_START), weather="sun")
    write(folder / "flicker.mp4", (spoiled(index, frame) for index, frame in enumerate(frames)))


def covers(folder: Path) -> None:
    """The pictures on the cards."""

    def frame(name: str, index: int, kind: FrameKind = "pictures") -> np.ndarray:
        return open_source(folder / name, kind=kind).read(index, index + 1)[0].pixels

    def halves(left: np.ndarray, right: np.ndarray) -> np.ndarray:
        return np.hstack([left[:, : WIDTH // 2], right[:, WIDTH // 2 :]])

    made = next(
        iter(vidgen.load("street").translate(folder / "street.mkv", instances=folder / "street.instances.mkv", weather="sun"))
    )
    sidewalk = frame("walker.mp4", 0)
    is_walker = frame("walker.labels.mkv", 0, "labels")
    marked = overlay(sidewalk, is_walker, labels.LabelTable.from_file(folder / "walker.labels.mkv.table.json"))
    drive = frame("flicker.mp4", 0)
    pictures = {
        "street": halves(labels.named("street").colorize(frame("street.mkv", 0, "labels")), made),
        "photo": images.read_image(folder / "lake.jpg"),
        "check": halves(cv2.convertScaleAbs(drive, alpha=0.6), drive),
        "clip": np.where(is_walker[..., None] > 0, marked, sidewalk),
    }
    for name, pixels in pictures.items():
        durable.write_bytes(folder / f"{name}-cover.jpg", images.encode_jpeg(resize_image(pixels, COVER_SIZE), 82))


def main(arguments: Sequence[str] | None = None) -> None:
    """Write them."""
    parts = {part.__name__: part for part in (street, clip, flicker, covers)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=parts, help="write only this part")
    parser.add_argument("-o", "--out", type=Path, default=Path(vidgen.__file__).parent / "data" / "examples", help="folder")
    options = parser.parse_args(arguments)
    for name, part in parts.items():
        if options.only in (None, name):
            part(options.out)


if __name__ == "__main__":
    main()
