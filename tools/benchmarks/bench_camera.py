"""Make the default loop of some photos, and measure how far things move in it and what bends.

    python tools/benchmarks/bench_camera.py DATA -o out/camera [--before CHECKOUT] [--folders depth subjects everyday]

Motion is optical flow, chained from one of the loop's two most different frames to the other.

    moves        a tenth of the picture moves this far against the median motion, in percent of the width; 1.5 shows on a phone
    parallax     the same against the best shift and zoom, so that a plain zoom has none
    3 times      the factor on the parallax at --motion 3; a star marks a photo for which the command names a limit.
                 It is too low if the flow loses a background that is plain, or that passes behind the subject
    lines        the ninth decile of how far straight edges sag, in pixels of a photo that is 500 pixels square
    face         how far the flow in the middle of a person or an animal departs from one shift, turn and scale, in the same unit
    correlation  of the horizontal flow of an orbit with MiDaS's disparity, if there is a NAME.depth.png beside the photo
    CPU s        for finding what moves and the depth, and for drawing all 72 frames

The third to fifth are measured only if the camera moves. Each photo gets a sheet with the two frames at full size, above four
consecutive crops of the outline at which they agree least.
"""

import argparse
import itertools
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
from bench_animate import NUM_ALIGNMENTS, bend
from sway_scores import flow

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.grids import coordinates, extent, sampled
from vidgen.animation.cinemagraph.rendering import NUM_FRAMES, LoopRenderer
from vidgen.animation.cinemagraph.rigid import straight_edges
from vidgen.animation.cinemagraph.steering import Steering, steered_motion
from vidgen.animation.images import InputImage, read_image, resize_mask
from vidgen.media import images
from vidgen.media.imaging.masks import blurred, depth_inside

COLUMNS = ("moves", "parallax", "3 times", "lines", "face", "correlation", "CPU s")
VISIBLE_PERCENT = 1.5
STEP = 6
"""Every so many frames are drawn."""
UNIT_PIXELS = 500
LINE_EXTENTS = 0.1
MIN_FACE_PIXELS = 16
CROP_ENLARGEMENT = 3


def chained_flow(frames: Sequence[np.ndarray]) -> np.ndarray:
    """Return the flow from the first frame to the last, by way of the others."""
    places = start = coordinates(frames[0].shape)
    for pair in itertools.pairwise(frames):
        places = places + sampled(flow(*pair), places, cv2.BORDER_REPLICATE)
    return places - start


def ninth_decile(moves: np.ndarray) -> float:
    """Return the length that a tenth of some vectors [H,W,2] exceed, in percent of the width."""
    return float(100 * np.percentile(np.linalg.norm(moves, axis=2), 90) / moves.shape[1])


def parallax(moves: np.ndarray) -> float:
    """Return the `ninth_decile` of what the best shift and zoom leave of a flow."""
    places = coordinates(moves.shape) - np.subtract(moves.shape[1::-1], 1) / 2
    rest = moves - moves.mean((0, 1))
    return ninth_decile(rest - places * (rest * places).sum() / np.square(places).sum())


def sag(frame: np.ndarray, moves: np.ndarray) -> float:
    """Return the ninth decile of the pixels by which a flow bends the straight edges of a frame. A cubic smooths its noise."""
    along = np.linspace(-1, 1, 32)
    sags = []
    for start, end in straight_edges(frame, LINE_EXTENTS * extent(frame.shape)):
        normal = (end - start)[::-1] * (1, -1) / np.linalg.norm(end - start)
        across = sampled(moves, np.linspace(start, end, len(along), dtype=np.float32)[None])[0] @ normal
        curve, line = (np.polyval(np.polyfit(along, across, degree), along) for degree in (3, 1))
        sags.append(np.ptp(curve - line))
    return float(np.percentile(sags, 90)) if sags else np.nan


def face_bend(frames: list[np.ndarray], contents: PhotoContents) -> float:
    """Return the `bend` in a square well inside the largest person or animal."""
    depth = depth_inside(contents.probability("being") > 0.5)
    half_side = int(depth.max() / 2)
    if 2 * half_side < MIN_FACE_PIXELS:
        return np.nan
    middle = np.array(cv2.minMaxLoc(depth)[3])
    return bend(np.stack(frames), np.array([middle - half_side, middle + half_side]), NUM_ALIGNMENTS)


def depth_correlation(photo: InputImage, contents: PhotoContents, truth: Path) -> float:
    """Return the correlation of an orbit's horizontal flow with a disparity map."""
    renderer = LoopRenderer(photo.pixels, steered_motion(photo, photo, Steering(camera="orbit"), 1, contents), NUM_FRAMES)
    frames = [renderer.frame(eighths / 8) for eighths in (6, 7, 0, 1, 2)]
    in_photo = coordinates(photo.size) + chained_flow([*frames[:3], photo.pixels])
    disparity = sampled(resize_mask(images.read_image(truth)[..., 0], photo.size), in_photo)
    return float(np.corrcoef(chained_flow(frames)[..., 0].ravel(), disparity.ravel())[0, 1])


def sheet(renderer: LoopRenderer, first: int, last: int, moves: np.ndarray) -> np.ndarray:
    """Return two frames, above crops of the four that lead up to the second, where it shows most that the first does not."""
    before, after = (renderer.frame(index / NUM_FRAMES) for index in (first, last))
    height, width = before.shape[:2]
    side = min(height, width // (2 * CROP_ENLARGEMENT))
    places = coordinates(before.shape) + moves
    is_in_view = ((places > side / 4) & (places < np.subtract((width, height), side / 4))).all(2)
    error = blurred(cv2.absdiff(sampled(after, places), before).max(2) * is_in_view, side / 8)
    x, y = cv2.minMaxLoc(error)[3]
    left, top = (places[y, x] - side / 2).astype(int).clip(0, (width - side, height - side))
    frames = (renderer.frame(index / NUM_FRAMES % 1) for index in range(last - 3, last + 1))
    crops = np.hstack([frame[top : top + side, left : left + side] for frame in frames])
    return np.vstack([np.hstack([before, after]), cv2.resize(crops, (2 * width, width // 2), interpolation=cv2.INTER_CUBIC)])


def measure(path: Path, out: Path) -> tuple[dict[str, float], bool, str]:
    """Return the figures of one loop, whether a limit is named at three times the motion, and its description. Write its sheet."""
    photo = read_image(path)
    started = time.process_time()
    contents = PhotoContents(photo.pixels)
    motion = steered_motion(photo, photo, Steering(), 1, contents)
    renderer = LoopRenderer(photo.pixels, motion, NUM_FRAMES)
    prepared = time.process_time()
    frames = {index: renderer.frame(index / NUM_FRAMES) for index in range(0, NUM_FRAMES, STEP)}
    seconds = prepared - started + (time.process_time() - prepared) * STEP

    first, last = max(itertools.combinations(frames, 2), key=lambda pair: cv2.norm(frames[pair[0]], frames[pair[1]], cv2.NORM_L1))
    between = range(first, last + 1, STEP)
    moves = chained_flow([frames[index] for index in between])
    images.write_png(out / f"{path.parent.name}-{path.stem}.png", sheet(renderer, first, last, moves))
    figures = {"moves": ninth_decile(moves - np.median(moves, (0, 1))), "parallax": parallax(moves), "CPU s": seconds}
    is_limited = False
    if motion.camera is not None:
        strong = steered_motion(photo, photo, Steering(), 3, contents)
        is_limited = bool(strong.notes)
        renderer = LoopRenderer(photo.pixels, strong, NUM_FRAMES)
        strong_moves = chained_flow([renderer.frame(index / NUM_FRAMES) for index in between])
        figures["3 times"] = parallax(strong_moves) / figures["parallax"]
        figures["lines"] = sag(frames[first], moves) * UNIT_PIXELS / extent(photo.size)
        figures["face"] = face_bend(list(frames.values()), contents) * UNIT_PIXELS / extent(photo.size)
    if (truth := path.with_suffix(".depth.png")).exists():
        figures["correlation"] = depth_correlation(photo, contents, truth)
    return figures, is_limited, motion.description


def print_table(files: list[Path], out: Path) -> None:
    """Measure some photos with the vidgen that was imported."""

    def print_row(name: str, figures: Sequence[float], remark: str) -> None:
        cells = ("" if np.isnan(figure) else f"{figure:.2f}" for figure in figures)
        print(f"| {name} | {' | '.join(cells)} | {remark} |", flush=True)

    out.mkdir(parents=True, exist_ok=True)
    print(f"\n| {files[0].parent.name}, {out.name} | {' | '.join(COLUMNS)} | says |\n{'|---' * (len(COLUMNS) + 2)}|")
    rows = []
    for path in files:
        figures, is_limited, says = measure(path, out)
        rows.append([figures.get(column, np.nan) for column in COLUMNS])
        print_row(path.stem + "*" * is_limited, rows[-1], says)
    table = np.ma.masked_invalid(rows)
    num_moving, num_deep = (table[:, :2] >= VISIBLE_PERCENT).sum(0)
    print_row("mean", table.mean(0).filled(np.nan), f"of {len(rows)}, {num_moving} move visibly, and {num_deep} by parallax")
    print_row("median", np.ma.median(table, 0).filled(np.nan), "")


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
        files = sorted(path for path in (options.data / folder).iterdir() if path.suffixes in ([".jpg"], [".png"]))
        print_table(files, options.out / options.title)


if __name__ == "__main__":
    main()
