"""Orbit photos, and compare the parallax with their depth.

    python tools/benchmarks/bench_camera.py DATA -o out/camera [--before CHECKOUT] [--folders depth subjects everyday]

DATA/depth has photos NAME.jpg with MiDaS's disparity as NAME.depth.png. The photos of the other folders are only drawn and timed.

    correlation  of the horizontal optical flow between the two most different frames with that disparity; 0 for a flat move
    parallax     the range of that flow in pixels; a move with less than 3 is flat
    CPU s        for finding what moves and the depth, and for drawing all 72 frames

Each photo gets a sheet with the depth of its layers and those two frames, at full size.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

import numpy as np
from sway_scores import flow

from vidgen.media import images
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.depth import DepthLayers
from vidgen.single_image.cinemagraph.grids import coordinates, sampled
from vidgen.single_image.cinemagraph.rendering import NUM_FRAMES, render_loop
from vidgen.single_image.cinemagraph.steering import Steering, steered_motion
from vidgen.single_image.images import read_image, resize_mask

FLAT_PIXELS = 3
STEP = NUM_FRAMES // 4
"""An orbit is farthest to each side after one and after three of these."""


def depth_picture(layers: DepthLayers, size: tuple[int, int]) -> np.ndarray:
    """Show the layers in gray."""
    disparity = resize_mask(layers.background, size)
    for card in layers.cards:
        own = resize_mask(np.broadcast_to(card.disparity, layers.background.shape).astype(np.float32), size)
        disparity = np.where(card.mask, own, disparity)
    return np.dstack([255 * disparity.clip(0, 1)] * 3).astype(np.uint8)


def measure(path: Path, out: Path) -> tuple[list[float], str]:
    """Return the figures and the description of one orbit, and write its sheet."""
    photo = read_image(path)
    started = time.process_time()
    motion = steered_motion(photo, photo, Steering(camera="orbit"), 1, PhotoContents(photo.pixels))
    frames = render_loop(photo.pixels, motion, step=STEP)
    next(frames)
    prepared = time.process_time()
    right, _, left = frames
    seconds = prepared - started + (time.process_time() - prepared) * NUM_FRAMES / 3
    assert motion.camera is not None
    images.write_png(
        out / f"{path.parent.name}-{path.stem}.png", np.hstack([depth_picture(motion.camera.layers, photo.size), left, right])
    )

    across = flow(left, right)[..., 0]
    parallax = float(np.ptp(np.percentile(across, (5, 95))))
    correlation = np.nan
    if (truth := path.with_suffix(".depth.png")).exists():
        in_photo = coordinates(photo.size) + flow(left, photo.pixels)
        disparity = sampled(resize_mask(images.read_image(truth)[..., 0], photo.size), in_photo)
        correlation = np.corrcoef(across.ravel(), disparity.ravel())[0, 1] if parallax >= FLAT_PIXELS else 0
    return [correlation, parallax, seconds], motion.description


def print_table(files: list[Path], out: Path) -> None:
    """Measure some photos with the vidgen that was imported."""
    out.mkdir(parents=True, exist_ok=True)
    print(f"\n| {files[0].parent.name}, {out.name} | correlation | parallax | CPU s | says |\n|---|---|---|---|---|")
    rows = []
    for path in files:
        figures, says = measure(path, out)
        rows.append(figures)
        print(f"| {path.stem} | {' | '.join(f'{figure:.2f}' for figure in figures)} | {says} |", flush=True)
    num_flat = sum(parallax < FLAT_PIXELS for _, parallax, _ in rows)
    print(f"| mean | {' | '.join(f'{mean:.2f}' for mean in np.mean(rows, 0))} | {num_flat} of {len(rows)} are flat |", flush=True)


def main() -> None:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="measure another version of vidgen too")
    parser.add_argument("--folders", nargs="+", default=["depth"])
    parser.add_argument("--title", default="now", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.before:
        arguments = [options.data, "-o", options.out, "--title", "before", "--folders", *options.folders]
        subprocess.run([sys.executable, __file__, *arguments], env=os.environ | {"PYTHONPATH": str(options.before)}, check=True)
    for folder in options.folders:
        print_table(sorted((options.data / folder).glob("*.jpg")), options.out / options.title)


if __name__ == "__main__":
    main()
