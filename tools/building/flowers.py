"""Data for the included model `flowers`: which photos to leave out, and sketches that are not traced from any photo.

python tools/building/flowers.py wide-shots DATA/photos > DATA/wide.txt      photos without one clear subject, for data.exclude
python tools/building/flowers.py sheet flowers -o out                        out/sketches, out/generated/CLASS and out/sheet.png
vidgen class-scores out/generated --real DATA/photos
"""

import argparse
from collections.abc import Callable, Iterator
from pathlib import Path

import cv2
import numpy as np

import vidgen
from vidgen.media.frames import open_source
from vidgen.media.images import write_png

SIDE = 320
Strokes = Iterator[np.ndarray]
"""Curves as complex points; the image spans -1..1."""


def _circle(radius: float) -> np.ndarray:
    return radius * np.exp(1j * np.linspace(0, 2 * np.pi, 60))


def _petals(hand: np.random.Generator, count: int, inner: float, outer: float, roundness: float) -> Strokes:
    along = np.linspace(-1, 1, 25)
    for index in range(count):
        reach = (outer * hand.uniform(0.88, 1.08) - inner) * (1 - np.abs(along) ** roundness)
        yield (inner + reach) * np.exp(2j * np.pi * (index + along / 2 + reach * hand.normal(0, 0.15)) / count)


def _curve(*points: complex) -> np.ndarray:
    """A Bezier curve."""
    along, rows = np.linspace(0, 1, 30), np.array(points)[:, None]
    while len(rows) > 1:
        rows = rows[:-1] * (1 - along) + rows[1:] * along
    return rows[0]


def _daisy(hand: np.random.Generator) -> Strokes:
    yield _circle(0.19)
    yield from _petals(hand, int(hand.integers(12, 18)), 0.27, 0.72, 4)


def _dandelion(hand: np.random.Generator) -> Strokes:
    yield from _petals(hand, int(hand.integers(34, 44)), 0.5, 0.66, 2)
    for angle in np.linspace(0, 2 * np.pi, 14, endpoint=False):
        yield np.linspace(hand.uniform(0.08, 0.2), hand.uniform(0.3, 0.44), 8) * np.exp(1j * angle)


def _rose(hand: np.random.Generator) -> Strokes:
    yield from _petals(hand, int(hand.integers(5, 8)), 0.58, 0.72, 2.5)
    along = np.linspace(-1, 1, 30)
    for index, radius in enumerate(np.linspace(0.07, 0.52, 10)):
        yield radius * (1 - 0.22 * along**2) * np.exp(1j * (2.4 * index + hand.uniform(1.0, 1.3) * along))


def _sunflower(hand: np.random.Generator) -> Strokes:
    yield _circle(0.32)
    yield from _petals(hand, int(hand.integers(15, 21)), 0.48, 0.78, 1.4)


def _tulip(hand: np.random.Generator) -> Strokes:
    for side in (-1, 1):
        tip = side * hand.uniform(0.28, 0.4) - 0.6j
        yield _curve(0.35j, side * 0.55 + 0.35j, side * 0.45 - 0.2j, tip)
        yield _curve(tip, side * 0.05 - 0.4j, -0.1j + 0.2j * side)
        yield _curve(side * 0.2 - 0.5j, side * 0.14 - 0.66j, -0.7j)
        yield _curve(side * 0.035 + 0.35j, side * 0.035 + 0.05 + 0.8j, side * 0.035 + 1.4j)


FLOWERS: dict[str, Callable[[np.random.Generator], Strokes]] = {
    "daisy": _daisy,
    "dandelion": _dandelion,
    "roses": _rose,
    "sunflowers": _sunflower,
    "tulips": _tulip,
}


def sketch(name: str, seed: int) -> np.ndarray:
    """A flower as an unsteady hand would draw it, uint8 [SIDE,SIDE,3]."""
    hand = np.random.default_rng([seed, list(FLOWERS).index(name)])
    paper = np.full((SIDE, SIDE, 3), 255, np.uint8)
    pose, squeeze = hand.uniform(0.85, 1.1) * np.exp(1j * hand.normal(0, 0.2)), hand.uniform(0.82, 1)
    center, waves = complex(*hand.normal(0, 0.06, 2)), hand.normal(0, 7, (4, 3))
    for stroke in FLOWERS[name](hand):
        points = center + pose * (stroke.real + 1j * squeeze * stroke.imag)
        points = points + sum(0.009 * np.exp(1j * (a * points.real + b * points.imag + c)) for a, b, c in waves)
        places = (np.stack([points.real, points.imag], axis=1) + 1) * SIDE / 2
        cv2.polylines(paper, [np.rint(16 * places).astype(np.int32)], False, (0, 0, 0), 2, cv2.LINE_AA, 4)
    return paper


def sheet(model_name: str, out: Path, num_sketches: int = 6, num_samples: int = 3) -> None:
    """Translate sketches of every class; the sheet shows the first two of each."""
    model, rows = vidgen.load(model_name), []
    for name in FLOWERS:
        row = []
        for folder in ("sketches", "generated"):
            (out / folder / name).mkdir(parents=True, exist_ok=True)
        for number in range(num_sketches):
            row.append(drawing := sketch(name, number))
            write_png(out / "sketches" / name / f"{number}.png", drawing)
            for seed in range(number * num_samples, (number + 1) * num_samples):
                row.append(model.session((SIDE, SIDE), seed=seed, class_name=name).step(drawing))
                write_png(out / "generated" / name / f"{number}-seed{seed}.png", row[-1])
        rows.append(np.hstack(row[: 2 * (1 + num_samples)]))
    write_png(out / "sheet.png", cv2.resize(np.vstack(rows), None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA))


def _prominence(path: Path) -> float:
    """How much the middle of a photo differs from its border, relative to the clutter along the border."""
    photo = cv2.resize(next(iter(open_source(path))).pixels, (32, 32), interpolation=cv2.INTER_AREA)
    colors = cv2.cvtColor(photo, cv2.COLOR_RGB2LAB) * np.array([0.5, 1, 1])
    border = np.concatenate([colors[0], colors[:, -1], colors[-1, ::-1], colors[::-1, 0]])
    apart = np.linalg.norm(colors[8:24, 8:24, None] - border, axis=-1)
    return float(np.percentile(apart, 15, axis=-1).mean() / (6 + np.linalg.norm(np.diff(border, axis=0), axis=1).mean()))


def main() -> None:
    """Run one of the two commands."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=("wide-shots", "sheet"))
    parser.add_argument("source", help="the folder of photos, or the model")
    parser.add_argument("-o", "--out", type=Path, default=Path("out"))
    options = parser.parse_args()
    if options.command == "sheet":
        sheet(options.source, options.out)
        return
    for folder in sorted(Path(options.source).iterdir()):
        photos = sorted(folder.iterdir(), key=_prominence)
        print(*(f"{folder.name}/{photo.name}" for photo in photos[: len(photos) * 3 // 5]), sep="\n")


if __name__ == "__main__":
    main()
