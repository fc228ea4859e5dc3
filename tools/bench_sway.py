"""Animate the first frames of clips in which things sway, and compare each loop with its clip.

    python tools/bench_sway.py OUT FOLDER [--before CHECKOUT] [--split tuning] [--step 7]

FOLDER has loops of Generative Image Dynamics (Li et al.) and filmed objects of PhysDreamer (Zhang et al.), as .mp4. Every third one
by name is held out: do not look at it while choosing settings. CHECKOUT is another version of vidgen, which is measured too.

    correlation  of how far each place moves in the loop and in the clip, outside the sky. That is the standard deviation of DIS
                 optical flow from the first frame. Local contrast is the baseline.
    on texture   the same without plain places, where the flow in a filmed clip is noise
    camera       whether it had to move
    bending      in a model-labelled box on a bloom or a lantern: the flow that a shift and a turn leave, over that they explain

OUT gets a sheet for each photo: the two frames that differ most, and below them how far the loop and the clip move.
"""

from __future__ import annotations

import argparse
import itertools
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from bench_animate import flow
from fluid_head import points

import vidgen
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.single_image.cinemagraph.grids import coordinates, grid_size
from vidgen.single_image.cinemagraph.regions import RegionKind
from vidgen.single_image.cinemagraph.rendering import render_loop
from vidgen.single_image.cinemagraph.rigid import contrast
from vidgen.single_image.images import contact_sheet, resize_mask

BODIES = {
    "carnations": "29,23 45,36",
    "dandelion": "55,33 73,63",
    "lanterns": "58.5,3 62,9",
    "lotus": "58,60 69,76",
    "sunflower": "64,74 69,84",
    "tulips": "35,65 45,83",
    "yellow_tulip": "30,24 40,37",
}
"""Two corners of a box inside each, in percent."""
CELLS = 32
CLIP_STEP = 4
PLAIN_LEVELS = 6
STILL_PIXELS = 0.05


def draw_loops(clips: Sequence[Path], out: Path, step: int) -> None:
    """Store the default animation of each clip's first frame."""
    out.mkdir(parents=True, exist_ok=True)
    for clip in clips:
        photo = next(iter(open_source(clip))).pixels
        started = time.process_time()
        motion = vidgen.animate(photo).motion
        frames = np.stack(list(render_loop(photo, motion, step=step)))
        seconds = time.process_time() - started
        sky = motion.regions == RegionKind.SKY
        np.savez(out / clip.stem, frames=frames, sky=sky, camera=motion.camera is not None, seconds=seconds)


def displacements(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Of each pixel from its mean place, as x + iy, [T,H,W]."""
    fields = np.stack([flow(frames[0], frame) for frame in frames]) @ np.array([1, 1j], np.complex64)
    return fields - fields.mean(0)


def correlation(first: np.ndarray, second: np.ndarray, ignored: np.ndarray) -> float:
    """Pearson's, of two maps over the cells outside a mask; 0 if the first is flat."""
    grid = grid_size(first.shape, CELLS)
    first, second, ignored = (resize_mask(part.astype(np.float32), grid) for part in (first, second, ignored))
    counts = ignored < 0.5
    return float(np.corrcoef(first[counts], second[counts])[0, 1]) if np.ptp(first[counts]) else 0.0


def bending(moves: np.ndarray, corners: str) -> float:
    """What the best rigid motion leaves of `displacements` in a box, over that motion; NaN if nothing moves there."""
    (left, top), (right, bottom) = (points(corners) * moves.shape[:0:-1]).astype(int)
    inside = moves[:, top:bottom, left:right].reshape(len(moves), -1)
    places = coordinates((bottom - top, right - left)).reshape(-1, 2) @ (1, 1j)
    turn = 1j * (places - places.mean())
    angles = (inside @ turn.conj()).real / np.vdot(turn, turn).real
    rigid = inside.mean(1, keepdims=True) + np.outer(angles, turn)
    return float((inside - rigid).std() / rigid.std()) if rigid.std() > STILL_PIXELS else np.nan


def sheet(frames: np.ndarray, swings: Sequence[np.ndarray]) -> np.ndarray:
    """The two frames that differ most, at full size, above some maps."""
    pair = max(itertools.combinations(frames, 2), key=lambda pair: np.abs(pair[0][::4].astype(np.int16) - pair[1][::4]).mean())
    levels = [255 * (swing / max(STILL_PIXELS, np.percentile(swing, 99.5))).clip(max=1) for swing in swings]
    return contact_sheet([*pair, *(np.dstack([level.astype(np.uint8)] * 3) for level in levels)], num_columns=2)


def measure(clip: Path, versions: Sequence[Path]) -> dict[str, float]:
    """The figures of one photo, whose loops are in some folders; writes its sheets there."""
    filmed = [frame.pixels for frame in open_source(clip)][::CLIP_STEP]
    true_swing = displacements(filmed).std(0)
    loops = {folder: dict(np.load(folder / f"{clip.stem}.npz")) for folder in versions}
    sky = np.any([loop["sky"] for loop in loops.values()], 0)
    figures = {"baseline": correlation(contrast(filmed[0]), true_swing, sky)}
    for folder, loop in loops.items():
        moves = displacements(loop["frames"])
        has_body = clip.stem in BODIES and not loop["camera"]
        figures |= {
            f"correlation {folder.name}": correlation(moves.std(0), true_swing, sky),
            f"on texture {folder.name}": correlation(moves.std(0), true_swing, sky | (contrast(filmed[0]) < PLAIN_LEVELS)),
            f"camera {folder.name}": float(loop["camera"]),
            f"bending {folder.name}": bending(moves, BODIES[clip.stem]) if has_body else np.nan,
            f"CPU s {folder.name}": float(loop["seconds"]),
        }
        images.write_png(folder / f"{clip.stem}.png", sheet(loop["frames"], [moves.std(0), true_swing]))
    return figures


def print_table(title: str, clips: Sequence[Path], versions: Sequence[Path]) -> None:
    """Measure some photos."""
    rows = {clip.stem: measure(clip, versions) for clip in clips}
    columns = list(rows[clips[0].stem])
    rows["mean"] = {column: np.nanmean([row[column] for row in rows.values()]) for column in columns}
    print(f"\n| {title} | {' | '.join(columns)} |\n|{'---|' * (len(columns) + 1)}")
    for name, row in rows.items():
        print(f"| {name} | {' | '.join('' if np.isnan(figure) else f'{figure:.2f}' for figure in row.values())} |")


def main() -> None:
    """Draw with each version in a process of its own, then measure."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--before", type=Path)
    parser.add_argument("--split", choices=["tuning", "held-out"])
    parser.add_argument("--step", type=int, default=7, help="draw only every so many frames")
    parser.add_argument("--draw-into", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    clips = sorted(options.folder.rglob("*.mp4"), key=lambda clip: clip.stem)
    splits = {"tuning": [clip for clip in clips if clip not in clips[2::3]], "held-out": clips[2::3]}
    splits = {name: split for name, split in splits.items() if split and options.split in (name, None)}
    if options.draw_into:
        draw_loops([clip for split in splits.values() for clip in split], options.draw_into, options.step)
        return
    checkouts = {"before": options.before, "now": Path(__file__).parents[1]}
    versions = {options.out / name: checkout for name, checkout in checkouts.items() if checkout}
    for folder, checkout in versions.items():
        subprocess.run(
            [sys.executable, *sys.argv, "--draw-into", folder], env=os.environ | {"PYTHONPATH": str(checkout)}, check=True
        )
    for name, split in splits.items():
        print_table(name, split, list(versions))


if __name__ == "__main__":
    main()
