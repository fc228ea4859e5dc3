"""Animate close-ups, everyday photos, rivers and landscapes; measure what sways, what bends, and which way water flows.

    python tools/benchmarks/bench_animate.py OUT FOLDER... [--before CHECKOUT] [--photo NAME] [--method patch] [--step 2] \\
        [--command]

A photo that is in none of the folders is skipped; that of a clip is its first frame. The close-ups are loops of Generative Image
Dynamics (Li et al.) and filmed objects of PhysDreamer (Zhang et al.). The landscapes are in Debian's endless-sky-high-dpi, and
among the demo photos of 3D Cinemagraphy (Li et al.). The rivers are loops by Mahapatra and Kulkarni from the true mean motion of
filmed water. Boxes and clicks are model-labelled. Motion is DIS optical flow.

    correlation  of how far each place moves in the loop and in the clip, outside the sky
    on texture   the same without plain places, where flow is noise; the baseline takes local contrast for the motion
    camera       whether it had to move
    bending      in a box on a bloom or a lantern: the flow that a shift and a turn leave, over that they explain
    bend         in boxes on faces and rigid things: pixels that the flow departs from one shift, turn and scale
    aligned      the same after that motion is undone, since the flow errs by pixels on a plain or striped thing that moves
    direction    the cosine between the flow of our loop and that of the true one, weighted by the true speed
    rigid        mean motion of all but sky, water and plants, over that of sky and water, which SAM 2.1 outlines from the clicks

OUT gets a sheet for each photo. That of a close-up has the two frames that differ most, above how far the loop and the clip move.
The others have what is meant to move, what did change, a row and a column through the loop, and crops at four times.

`subject_scores.py` describes the tables on pointing at subjects and on driving into streets.
"""

import argparse
import itertools
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np

sys.path.append(str(Path(__file__).resolve().parents[1] / "building"))

import subject_scores
import sway_scores
from fluid_head import label, points
from sway_scores import correlation, displacements, flow

from vidgen.animation import library
from vidgen.animation.cinemagraph.grids import coordinates, grid_size, sampled
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.cinemagraph.rendering import motion_map, render_loop
from vidgen.animation.cinemagraph.rigid import contrast
from vidgen.animation.images import contact_sheet, read_image, resize_mask
from vidgen.animation.options import SingleImageOptions
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.media.imaging.masks import distance_to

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
NUM_ALIGNMENTS = 6
SUBJECT_ROWS = "subjects.json"
CLIP_STEP = 4
PLAIN_LEVELS = 6
PANEL_PIXELS, CROP_PIXELS = 330, 170

Measured = Iterator[tuple[dict[str, float], np.ndarray]]
"""The figures and the sheet of each loop of one photo."""


@dataclass(frozen=True)
class Loop:
    """Every `step`-th frame of an animation, the picture of what is meant to move, and the CPU seconds that both took."""

    frames: np.ndarray
    step: int
    overview: np.ndarray
    regions: np.ndarray
    says: str
    seconds: float


def animated(photo: np.ndarray, method: str, step: int) -> Loop:
    """The default animation of a photo, or that of another method."""
    started = time.process_time()
    animation = library.animate(photo, options=SingleImageOptions(method=method), loop=True)
    if (motion := animation.motion) is None:
        frames = np.stack([resize_mask(frame, photo.shape[:2]) for frame in itertools.islice(animation.frames, 0, None, step)])
        return Loop(frames, step, photo, np.zeros(photo.shape[:2], np.uint8), "all moves", time.process_time() - started)
    frames = np.stack(list(render_loop(photo, motion, step=step)))
    return Loop(frames, step, motion_map(photo, motion), motion.regions, motion.description, time.process_time() - started)


def flows(frames: np.ndarray, step: int = 1) -> np.ndarray:
    """Pixels per frame at some times of a loop, [N,H,W,2]."""
    starts = np.linspace(1, len(frames) - 3, NUM_FLOWS).astype(int)
    return np.stack([flow(frames[start], frames[start + 1]) / step for start in starts])


def bend(frames: np.ndarray, box: np.ndarray, num_alignments: int = 0) -> float:
    """The greatest root mean square, at some times, of what a similarity leaves of the flow in a box; weighted by contrast."""
    (left, top), (right, bottom) = box
    window = np.s_[max(0, top - 2 * MARGIN) : bottom + 2 * MARGIN, max(0, left - 2 * MARGIN) : right + 2 * MARGIN]
    inside = np.s_[top - window[0].start : bottom - window[0].start, left - window[1].start : right - window[1].start]
    first = frames[0][window]
    grid = coordinates(frames[0].shape)[window] @ (1, 1j)
    design = np.column_stack([grid[inside].ravel(), np.ones(grid[inside].size)])
    weight = np.hypot(*np.gradient(first[inside].mean(2))).ravel()
    worst = 0.0
    for index in np.linspace(0, len(frames), NUM_FLOWS + 2)[1:-1].astype(int):
        places = grid
        for _ in range(1 + num_alignments):
            aligned = sampled(frames[index], np.dstack([places.real, places.imag]).astype(np.float32))
            moves = flow(first, aligned)[inside].reshape(-1, 2) @ (1, 1j)
            similarity = np.linalg.lstsq(design * weight[:, None], moves * weight)[0]
            places = places + np.polyval(similarity, grid)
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


def measure_close_up(path: Path, loops: Sequence[Loop]) -> Measured:
    """Whether the same things sway as in the clip."""
    filmed = [frame.pixels for frame in open_source(path)][::CLIP_STEP]
    true_swing = displacements(filmed).std(0)
    sky = np.any([loop.regions == RegionKind.SKY for loop in loops], 0)
    sky_or_plain = sky | (contrast(filmed[0]) < PLAIN_LEVELS)
    box = sway_scores.BODIES.get(path.stem)
    for loop in loops:
        moves = displacements(loop.frames)
        swing = moves.std(0)
        moves_camera = "camera" in loop.says
        figures = {
            "correlation": correlation(swing, true_swing, sky),
            "on texture": correlation(swing, true_swing, sky_or_plain),
            "baseline": correlation(contrast(filmed[0]), true_swing, sky_or_plain),
            "camera": float(moves_camera),
            "bending": sway_scores.bending(moves, box) if box and not moves_camera else np.nan,
        }
        yield figures, sway_scores.sheet(loop.frames, [swing, true_swing])


def measure_everyday(path: Path, loops: Sequence[Loop]) -> Measured:
    """Whether faces and rigid things keep their shape."""
    sides = loops[0].regions.shape[::-1]
    point, *boxes = ((points(part) * sides).astype(int) for part in EVERYDAY[path.stem].split(" | "))
    places = np.array([point[0], boxes[0].sum(0) // 2])
    for loop in loops:
        field = flows(loop.frames, loop.step).mean(0)
        figures = {
            "bend": max(bend(loop.frames, box) for box in boxes),
            "aligned": max(bend(loop.frames, box, NUM_ALIGNMENTS) for box in boxes),
        }
        yield figures, sheet(loop, field, places)


def measure_river(path: Path, loops: Sequence[Loop]) -> Measured:
    """Whether water flows as in the clip."""
    true_field = flows(np.stack([frame.pixels for frame in open_source(path)])).mean(0)
    *_, fastest = cv2.minMaxLoc(cv2.blur(np.linalg.norm(true_field, axis=2), (31, 31)))
    for loop in loops:
        field = flows(loop.frames, loop.step).mean(0)
        yield {"direction": direction(field, true_field)}, sheet(loop, field, np.array([fastest]))


def measure_landscape(path: Path, loops: Sequence[Loop]) -> Measured:
    """Whether land and houses stand."""
    photo = read_image(path).pixels
    prompts = LANDSCAPES[path.stem].split(" | ")
    places = np.array([points(prompt)[0] * photo.shape[1::-1] for prompt in prompts[::-1]], int)
    is_fluid = label(photo, prompts) > 0
    for loop in loops:
        fields = flows(loop.frames, loop.step)
        speed = np.linalg.norm(fields, axis=3).mean(0)
        sways = np.isin(loop.regions, (RegionKind.FOLIAGE, RegionKind.PLANT))
        is_rigid = distance_to(is_fluid | sways) > MARGIN
        yield {"rigid": speed[is_rigid].mean() / speed[is_fluid].mean()}, sheet(loop, fields.mean(0), places)


@dataclass(frozen=True)
class Group:
    """Photos that are measured alike, in every `step`-th frame."""

    title: str
    names: Sequence[str]
    suffix: str
    step: int
    measure: Callable[[Path, Sequence[Loop]], Measured]

    def files(self, options: argparse.Namespace) -> list[Path]:
        """Those that were asked for and are in one of the folders."""
        paths = (path for folder in options.folders[::-1] for path in folder.rglob("*" + self.suffix))
        found = {path.stem: path for path in paths if path.parent.name != "subjects"}  # some have the same names
        return [found[name] for name in self.names if name in found and name in (options.photo or self.names)]


GROUPS = (
    Group("close-ups", sway_scores.NAMES.split(), ".mp4", 7, measure_close_up),
    Group("everyday", list(EVERYDAY), ".jpg", 7, measure_everyday),
    Group("rivers", RIVERS.split(), ".mp4", 2, measure_river),
    Group("landscapes", list(LANDSCAPES), ".jpg", 4, measure_landscape),
)


def command_seconds(path: Path, method: str, out: Path) -> float:
    """CPU seconds of the whole command, with its start and the encoding of the video."""
    options = ["--loop", "--method", method, "--threads", "1", "-y", "-o", out / f"{path.stem}.mp4"]
    before = sum(os.times()[2:4])
    subprocess.run([sys.executable, "-P", "-m", "vidgen", "animate", path, *options], check=True, capture_output=True)
    return sum(os.times()[2:4]) - before


def draw_loops(options: argparse.Namespace) -> None:
    """Store the loops of the version that this process has imported."""
    for group in GROUPS:
        for path in group.files(options):
            print(f"drawing {path.name} ({options.draw_into.name})", file=sys.stderr)
            photo = read_image(path).pixels if group.suffix == ".jpg" else next(iter(open_source(path))).pixels
            loop = animated(photo, options.method, options.step or group.step)
            if options.command:
                images.write_png(file := options.draw_into / f"{group.title}-{path.stem}.png", photo)
                loop = replace(loop, seconds=command_seconds(file, options.method, options.out / options.draw_into.name))
            np.savez(options.draw_into / f"{path.name}.npz", **vars(loop))
    rows = []
    for path in subject_scores.find(options.folders, options.photo):
        print(f"steering {path.name} ({options.draw_into.name})", file=sys.stderr)
        rows += subject_scores.measure(path, options.out / options.draw_into.name)
    (options.draw_into / SUBJECT_ROWS).write_text(json.dumps(rows), encoding="utf-8")


def read_loop(file: Path) -> Loop:
    """What `draw_loops` stored."""
    with np.load(file) as stored:
        return Loop(**{name: value if value.ndim else value.item() for name, value in stored.items()})


def print_row(name: str, figures: Sequence[Sequence[float]], says: str = "") -> None:
    """A cell has one figure of each version."""
    cells = (" → ".join("-" if np.isnan(figure) else f"{figure:.3f}" for figure in cell) for cell in np.transpose(figures))
    print(f"| {name} | {' | '.join(cells)} | {says} |", flush=True)


def print_table(group: Group, files: Sequence[Path], versions: Sequence[Path], out: Path) -> None:
    """Measure the loops in the folder of each version, and write their sheets."""
    rows = []
    for path in files:
        loops = [read_loop(version / f"{path.name}.npz") for version in versions]
        row = []
        for version, loop, (figures, picture) in zip(versions, loops, group.measure(path, loops), strict=True):
            images.write_png(out / version.name / f"{group.title}-{path.stem}.png", picture)
            row.append([*figures.values(), loop.seconds])
        if not rows:
            columns = [group.title, *figures, "CPU s", "says"]
            print(f"\n| {' | '.join(columns)} |\n|{'---|' * len(columns)}")
        rows.append(row)
        print_row(path.stem, row, loops[-1].says)
    print_row(f"mean of {len(rows)}", np.ma.masked_invalid(rows).mean(0).filled(np.nan))


def print_subject_tables(versions: Sequence[Path]) -> None:
    """Print what `subject_scores` has measured for each version."""
    stored = [json.loads((version / SUBJECT_ROWS).read_text(encoding="utf-8")) for version in versions]
    for title, columns in {table: list(figures) for table, _, figures, _ in stored[-1]}.items():
        print(f"\n| {' | '.join([title, *columns, 'says'])} |\n|{'---|' * (len(columns) + 2)}")
        rows = []
        for loops in zip(*stored, strict=True):
            table, name, _, says = loops[-1]
            if table == title:
                rows.append([list(figures.values()) for _, _, figures, _ in loops])
                print_row(name, rows[-1], says)
        print_row(f"mean of {len(rows)}", np.mean(rows, 0))


def compare(options: argparse.Namespace, scratch: Path) -> None:
    """Draw with each version in a process of its own, and measure all with this one."""
    checkouts = {"before": options.before, "now": Path(__file__).resolve().parents[2]}
    versions = {scratch / name: checkout for name, checkout in checkouts.items() if checkout}
    for folder, checkout in versions.items():
        folder.mkdir()
        (options.out / folder.name).mkdir(parents=True, exist_ok=True)
        environment = os.environ | {"PYTHONPATH": str(checkout)}
        subprocess.run([sys.executable, *sys.argv, "--draw-into", folder], env=environment, check=True)
    for group in GROUPS:
        if files := group.files(options):
            print_table(group, files, list(versions), options.out)
    print_subject_tables(list(versions))


def main() -> None:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path)
    parser.add_argument("folders", type=Path, nargs="+")
    parser.add_argument("--before", type=Path, metavar="CHECKOUT", help="measure another version of vidgen too")
    names = [*(name for group in GROUPS for name in group.names), *subject_scores.SUBJECTS, *subject_scores.DRIVES]
    parser.add_argument("--photo", action="append", metavar="NAME", choices=names)
    parser.add_argument("--method", default="auto")
    parser.add_argument("--step", type=int, help="draw only every so many frames; each group has a default")
    parser.add_argument("--command", action="store_true", help="time the whole command, and keep its video")
    parser.add_argument("--draw-into", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.before and not (options.before / "vidgen").is_dir():
        parser.error(f"{options.before} is no checkout of vidgen")
    if not any(group.files(options) for group in GROUPS) and not subject_scores.find(options.folders, options.photo):
        parser.error("the folders have none of the photos")
    if options.draw_into:
        draw_loops(options)
    else:
        with tempfile.TemporaryDirectory() as scratch:
            compare(options, Path(scratch))


if __name__ == "__main__":
    main()
