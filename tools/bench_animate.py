"""Animate everyday photos, rivers and landscapes; measure what bends, which way water flows, and the CPU time.

    python tools/bench_animate.py OUT FOLDER... [--photo NAME] [--method patch] [--step 2] [--command]

A photo below that is in none of the folders is skipped. The landscapes are in Debian's endless-sky-high-dpi, and
among the demo photos of 3D Cinemagraphy (Li et al.). The rivers are loops by Mahapatra and Kulkarni from the true mean motion of
filmed water; their first frame is the photo. Boxes and clicks are model-labelled. Motion is DIS optical flow between frames.

    bend       in boxes on faces and rigid things: pixels that the flow from the first frame departs from one shift, turn and scale
    direction  the cosine between the flow of our loop and that of the true one, weighted by the true speed
    rigid      mean motion of all but sky, water and plants, over that of sky and water, which SAM 2.1 outlines from the clicks

OUT gets a sheet for each photo: what is meant to move with the measured field, what did change, a row and a column through the
loop, and crops at full size at four times.
"""

from __future__ import annotations

import argparse
import itertools
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from fluid_head import label, points

from vidgen.imaging.masks import distance_to
from vidgen.imaging.motion import fine_flow
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.single_image import library
from vidgen.single_image.cinemagraph.grids import coordinates, grid_size
from vidgen.single_image.cinemagraph.regions import RegionKind
from vidgen.single_image.cinemagraph.rendering import motion_map, render_loop
from vidgen.single_image.images import contact_sheet, read_image, resize_mask
from vidgen.single_image.options import SingleImageOptions

EVERYDAY = {
    "candle": "27,63 | 33,24 52,56 | 66,40 80,78",
    "city_at_night": "45,75 | 76,12 82,45",
    "espresso": "60,45 | 42,47 60,66",
    "flagpole": "50,23 | 5,38 85,60",
    "fountain": "57,35 | 25,28 38,48 | 10,70 50,95",
    "gown": "72,16 | 52,8 70,26 | 42,45 62,58",
    "park_bench": "20,22 | 60,52 72,66 | 86,20 97,55 | 90,95 99,100",
    "rain_on_window": "55,40 | 54,42 66,62",
    "schooner": "60,35 | 25,72 80,82",
    "snow_lamp": "54,30 | 52,28 56,48 | 66,18 92,58",
    "steam_locomotive": "42,12 | 84,30 93,42 | 85,58 92,70",
}
"""In percent: a point to look at, then boxes that must not bend."""
RIVERS = "00981_00096 00986_00000 00986_01416 00986_02832 00989_01392 00994_02124 00994_02832 00997_01740 01001_00708 01005_01392"
LANDSCAPES = {
    "mountain1@2x": "sky 35,22 10,15 85,12 | lake 50,85 15,70 85,72 90,96",
    "beach1@2x": "sky 20,15 80,12 | sea 25,80 30,45 68,70",
    "beach4@2x": "sky 30,12 80,8 | sea 85,75 80,48 45,38",
    "myrabella8@2x": "sky 62,6 20,20 90,15 | lake 65,80 25,80",
    "nasa0@2x": "sky 75,38 20,20 40,60 96,45 | sea 10,78 25,76 3,82",
    "sea9@2x": "sky 70,22 20,20 8,50 | sea 30,80 80,85",
    "canyon5@2x": "sky 60,6 25,6 90,8 | river 45,85 58,70 35,95",
    "city10@2x": "sky 42,55 15,20 80,30 90,65 | lake 30,97 70,97",
    "sea7@2x": "sky 40,45 20,15 80,20 10,56 50,56 90,55 | sea 40,68 80,66",
    "lava7-sfiera@2x": "sky 45,10 80,10 | smoke 22,82 | smoke 73,42 68,65 85,50",
    "waterfall": "river 70,85 35,88 55,90 | fall 50,58 42,42",
    "clouds": "sky 45,17 85,15 45,55 | sea 45,74",
}
MARGIN = 16
"""Pixels next to what moves that are not measured: optical flow spills over outlines."""
NUM_FLOWS = 3
PANEL_PIXELS, CROP_PIXELS = 330, 170


@dataclass(frozen=True)
class Loop:
    """Every `step`-th frame of an animation, the picture of what is meant to move, and the CPU seconds that both took."""

    frames: np.ndarray
    step: int
    overview: np.ndarray
    sways: np.ndarray
    says: str
    seconds: float


def animated(photo: np.ndarray, method: str, step: int) -> Loop:
    """The default animation of a photo, or that of another method."""
    started = time.process_time()
    animation = library.animate(photo, options=SingleImageOptions(method=method), loop=True)
    if (motion := animation.motion) is None:
        frames = np.stack([resize_mask(frame, photo.shape[:2]) for frame in itertools.islice(animation.frames, 0, None, step)])
        return Loop(frames, step, photo, np.zeros(photo.shape[:2], bool), "all moves", time.process_time() - started)
    frames = np.stack(list(render_loop(photo, motion, step=step)))
    sways = np.isin(motion.regions, (RegionKind.FOLIAGE, RegionKind.PLANT))
    return Loop(frames, step, motion_map(photo, motion), sways, motion.description, time.process_time() - started)


def flow(first: np.ndarray, second: np.ndarray) -> np.ndarray:
    """From one frame to another, [H,W,2] in pixels."""
    return fine_flow(first[..., 1].copy(), second[..., 1].copy())


def flows(frames: np.ndarray, step: int = 1) -> np.ndarray:
    """Pixels per frame at some times of a loop, [N,H,W,2]."""
    starts = np.linspace(1, len(frames) - 3, NUM_FLOWS).astype(int)
    return np.stack([flow(frames[start], frames[start + 1]) / step for start in starts])


def bend(frames: np.ndarray, box: np.ndarray) -> float:
    """The greatest root mean square, at some times, of what a similarity leaves of the flow in a box; weighted by contrast."""
    (left, top), (right, bottom) = box
    window = np.s_[max(0, top - 2 * MARGIN) : bottom + 2 * MARGIN, max(0, left - 2 * MARGIN) : right + 2 * MARGIN]
    inside = np.s_[top - window[0].start : bottom - window[0].start, left - window[1].start : right - window[1].start]
    first = frames[0][window]
    x, y = coordinates(first[inside].shape).reshape(-1, 2).T
    design = np.column_stack([x + 1j * y, np.ones_like(x)])
    weight = np.hypot(*np.gradient(first[inside].mean(2))).ravel()
    worst = 0.0
    for index in np.linspace(0, len(frames), NUM_FLOWS + 2)[1:-1].astype(int):
        moves = flow(first, frames[index][window])[inside].reshape(-1, 2) @ (1, 1j)
        similarity = np.linalg.lstsq(design * weight[:, None], moves * weight)[0]
        worst = max(worst, np.average(np.abs(moves - design @ similarity) ** 2, weights=weight**2) ** 0.5)
    return worst


def direction(found: np.ndarray, true: np.ndarray) -> float:
    """The mean cosine between two fields [H,W,2], weighted by the true speed. Water that hardly moves counts as 0."""
    still_pixels = 0.02
    unit = found / np.maximum(np.linalg.norm(found, axis=2, keepdims=True), still_pixels)
    return float((unit * true).sum() / np.linalg.norm(true, axis=2).sum())


def sheet(loop: Loop, field: np.ndarray, places: np.ndarray) -> np.ndarray:
    """The images to look at. Time runs down for the row, and to the right for the column, of the first of the places (x, y)."""
    frames = loop.frames
    size = grid_size(field.shape, PANEL_PIXELS)
    overview = resize_mask(loop.overview, size).copy()
    arrows = 30 * resize_mask(field, size) * size[0] / len(field)
    for y, x in itertools.product(range(10, size[0], 20), range(10, size[1], 20)):
        if np.hypot(*arrows[y, x]) > 2:
            cv2.arrowedLine(
                overview, (x, y), np.add((x, y), arrows[y, x].clip(-18, 18)).astype(int).tolist(), (255, 0, 0), tipLength=0.3
            )
    changed = resize_mask(cv2.convertScaleAbs(np.ptp(frames[:: max(1, len(frames) // 9)], axis=0), alpha=4), size)
    x, y = places[0]
    across = cv2.resize(frames[:, y, max(0, x - 200) : x + 200], (400, size[0]))
    down = cv2.resize(frames[:, max(0, y - 120) : y + 120, x].swapaxes(0, 1), (216, size[0]))
    crops = []
    for place in places[:2]:
        left, top = (place - CROP_PIXELS // 2).clip(0, np.subtract(field.shape[1::-1], CROP_PIXELS).clip(0))
        crops += list(frames[:: len(frames) // 4, top : top + CROP_PIXELS, left : left + CROP_PIXELS][:4])
    rows = [contact_sheet(row, num_columns=len(row)) for row in ([overview, changed, across, down], crops)]
    return contact_sheet(rows, num_columns=1, gap=0)


def measure(name: str, path: Path, method: str, step: int, out: Path) -> tuple[float, Loop]:
    """The figure that suits a photo's group, and its loop; writes its sheet."""
    true = np.stack([frame.pixels for frame in open_source(path)]) if name in RIVERS.split() else None
    photo = read_image(path).pixels if true is None else true[0]
    loop = animated(photo, method, step)
    fields = flows(loop.frames, step)
    if true is not None:
        true_field = flows(true).mean(0)
        fastest = np.unravel_index(cv2.blur(np.linalg.norm(true_field, axis=2), (31, 31)).argmax(), photo.shape[:2])
        places = [np.array(fastest[::-1])]
        figure = direction(fields.mean(0), true_field)
    elif name in EVERYDAY:
        point, *boxes = ((points(part) * photo.shape[1::-1]).astype(int) for part in EVERYDAY[name].split(" | "))
        places = [point[0], boxes[0].sum(0) // 2]
        figure = max(bend(loop.frames, box) for box in boxes)
    else:
        prompts = LANDSCAPES[name].split(" | ")
        places = [(points(prompt)[0] * photo.shape[1::-1]).astype(int) for prompt in prompts[::-1]]
        speed = np.linalg.norm(fields, axis=3).mean(0)
        is_fluid = label(photo, prompts) > 0
        figure = speed[distance_to(is_fluid | loop.sways) > MARGIN].mean() / speed[is_fluid].mean()
    images.write_png(out / f"{name}.png", sheet(loop, fields.mean(0), np.array(places)))
    return figure, loop


def command_seconds(path: Path, method: str, out: Path) -> float:
    """CPU seconds of the whole command, with its start and the encoding of the video."""
    options = ["--loop", "--method", method, "--threads", "1", "-y", "-o", out / f"{path.stem}.mp4"]
    before = sum(os.times()[2:4])
    subprocess.run([sys.executable, "-m", "vidgen", "animate", path, *options], check=True, capture_output=True)
    return sum(os.times()[2:4]) - before


def located(names: list[str], folders: list[Path], suffix: str) -> Iterator[tuple[str, Path]]:
    """The names whose file is in one of the folders, each with that file."""
    for name in names:
        if found := [path for folder in folders for path in folder.rglob(name + suffix)]:
            yield name, found[0]


if __name__ == "__main__":
    groups = {"bend": (list(EVERYDAY), ".jpg"), "direction": (RIVERS.split(), ".mp4"), "rigid": (list(LANDSCAPES), ".jpg")}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path)
    parser.add_argument("folders", type=Path, nargs="+")
    parser.add_argument("--photo", action="append", choices=[name for names, _ in groups.values() for name in names])
    parser.add_argument("--method", default="auto")
    parser.add_argument("--step", type=int, default=1, help="draw only every so many frames")
    parser.add_argument("--command", action="store_true", help="time the whole command too, and keep its video")
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    for title, (names, suffix) in groups.items():
        figures = []
        for name, path in located([name for name in names if name in (options.photo or names)], options.folders, suffix):
            if not figures:
                print(f"\n| photo | {title} | CPU s | says |\n|---|---|---|---|")
            figure, loop = measure(name, path, options.method, options.step, options.out)
            figures.append(figure)
            seconds = command_seconds(path, options.method, options.out) if options.command and suffix == ".jpg" else loop.seconds
            print(f"| {name} | {figure:.3f} | {seconds:.1f} | {loop.says} |", flush=True)
        if figures:
            print(f"| mean of {len(figures)} | {np.mean(figures):.3f} | | |")
