"""Animate twelve photos that the head did not learn from; measure how much rigid things move, and the CPU time.

    python tools/bench_animate.py OUT FOLDER... [--photo NAME] [--method patch]

The folders hold Debian's endless-sky-high-dpi, and the demo photos of 3D Cinemagraphy (Li et al.) as waterfall.jpg and clouds.jpg.
What should move is model-labelled: SAM 2.1 outlines it from the clicks below. Motion is DIS optical flow in the written video.
OUT gets a sheet for each photo: the mask with the measured field, a row and a column through two loops, and a crop at full size.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path

import cv2
import numpy as np
from fluid_head import label, points

from vidgen.imaging.masks import distance_to
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.single_image.images import resize_mask

PHOTOS = {
    "mountain1@2x": "sky 35,22 10,15 85,12 | lake 50,85 15,70 85,72 90,96",
    "beach1@2x": "sky 20,15 80,12 | sea 25,80 30,45 68,70",
    "beach4@2x": "sky 30,12 80,8 | sea 85,75 80,48 45,38",
    "myrabella8@2x": "sky 62,6 20,20 90,15 | lake 65,80 25,80",
    "nasa0@2x": "sky 75,38 20,20 40,60 96,45 | sea 10,78",
    "sea9@2x": "sky 70,22 20,20 8,50 | sea 30,80 80,85",
    "canyon5@2x": "sky 60,6 25,6 90,8 | river 45,85 58,70 35,95",
    "city10@2x": "sky 42,55 15,20 80,30 90,65 | lake 30,97 70,97",
    "sea7@2x": "sky 40,45 20,15 80,20 | sea 40,68 80,66",
    "lava7-sfiera@2x": "sky 45,10 80,10 | smoke 22,82 | smoke 73,42 68,65 85,50",
    "waterfall": "river 70,85 35,88 55,90 | fall 50,58 42,42",
    "clouds": "sky 45,17 85,15 45,55 | sea 45,74",
}
MARGIN = 16
"""Pixels next to what moves that are not measured: optical flow spills over outlines."""


def measure(path: Path, prompts: list[str], method: str, out: Path) -> tuple[float, float, float, str]:
    """Pixels per frame of rigid things and of the others, CPU seconds of the command, and what it says."""
    video, mask = out / f"{path.stem}.mp4", out / f"{path.stem}-mask.png"
    command = [sys.executable, "-m", "vidgen", "animate", path, "--loop", "--json", "--threads", "1", "-y", "-o", video]
    before = sum(os.times()[2:4])
    result = json.loads(subprocess.check_output(command + (["--save-mask", mask] if method == "auto" else ["--method", method])))
    seconds = sum(os.times()[2:4]) - before
    frames = np.stack([frame.pixels for frame in open_source(video)])
    search, gray = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM), frames[..., 1].copy()
    flows = np.stack([search.calc(gray[index - 2], gray[index], None) / 2 for index in range(4, len(gray), 19)])
    speed, fluid = np.linalg.norm(flows, axis=3).mean(0), label(frames[0], prompts) > 0
    overlay = frames[0] // 2 + (images.read_image(mask) // 2 if method == "auto" else 0)
    images.write_png(out / f"{path.stem}.png", sheet(frames, overlay, flows.mean(0), prompts))
    return speed[distance_to(fluid) > MARGIN].mean(), speed[fluid].mean(), seconds, result.get("description", "")


def sheet(frames: np.ndarray, overlay: np.ndarray, field: np.ndarray, prompts: list[str]) -> np.ndarray:
    """The images to look at, side by side. Time runs down for the row, and to the right for the column."""
    for y in range(24, field.shape[0], 48):
        for x in range(24, field.shape[1], 48):
            cv2.arrowedLine(overlay, (x, y), ((x, y) + 30 * field[y, x]).astype(int).tolist(), (255, 255, 0), 2, tipLength=0.3)
    (x, y), (column, _) = ((points(prompts[index])[0] * field.shape[1::-1]).astype(int) for index in (0, -1))
    crop = frames[len(frames) * 9 // 20, np.clip(y - 120, 0, len(field) - 240) :, max(0, x - 160) :][:240, :320]
    across, down = np.tile(frames[:, y], (2, 1, 1)), np.tile(frames[:, :, column].swapaxes(0, 1), (1, 2, 1))
    return np.hstack([resize_mask(overlay, (240, 480)), resize_mask(across, (240, 400)), resize_mask(down, (240, 192)), crop])


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path)
    parser.add_argument("folders", type=Path, nargs="+")
    parser.add_argument("--photo", action="append", choices=PHOTOS)
    parser.add_argument("--method", default="auto")
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    print("| photo | rigid | sky and water | ratio | CPU s | says |\n|---|---|---|---|---|---|")
    for name in options.photo or PHOTOS:
        if not (found := [path for folder in options.folders for path in folder.rglob(f"{name}.jpg")]):
            parser.error(f"{name}.jpg is in none of the folders")
        rigid, moving, seconds, says = measure(found[0], PHOTOS[name].split(" | "), options.method, options.out)
        print(f"| {name} | {rigid:.3f} | {moving:.2f} | {rigid / moving:.3f} | {seconds:.1f} | {says} |", flush=True)
