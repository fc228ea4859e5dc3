"""Point at the subjects of photos, and drive into streets. `bench_animate.py` runs this for the photos that it finds.

The subjects are photos of ImageNet in a folder `subjects`. Their points and boxes are model-labelled. The streets are the three
drives of Cityscapes in the vid2vid release, in folders such as `images/aachen0`.

    moves     how far the box on the subject gets from its first place, in pixels
    bend      what one shift, turn and scale leave of the flow in that box, in pixels
    changed   the share of the photo that changes visibly
    drive     the mean end-point error against the flow of the next half second, at the best speed, in pixels at 512x256
    zoom      the same for the best zoom into the middle of the frame
    any zoom  the same if the zoom's center is fitted to the real flow too, which also explains a turn

Each sheet has the two frames that differ most, and a row and a column of the subject through time.
"""

import itertools
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from sway_scores import flow, most_different

from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.grids import coordinates
from vidgen.animation.cinemagraph.rendering import render_loop
from vidgen.animation.cinemagraph.rigid import contrast
from vidgen.animation.cinemagraph.steering import Steering, steered_motion
from vidgen.animation.images import read_image, resize_mask
from vidgen.errors import ConfigError, InputError
from vidgen.media import images
from vidgen.media.imaging.motion import stays_inside, warp

SUBJECTS = {
    "airliner": ("arrow", 35, 55, 55, 59),
    "black_swan": ("breathe", 35, 40, 60, 60),
    "catamaran": ("arrow", 37, 40, 45, 72),
    "drake": ("arrow", 45, 44, 65, 58),
    "espresso": ("steam", 42, 52, 58, 75),
    "golden_retriever": ("breathe", 20, 42, 40, 58),
    "lifeboat": ("arrow", 25, 42, 70, 66),
    "lion": ("breathe", 49, 58, 56, 66),
    "schooner": ("arrow", 25, 73, 75, 80),
    "soup_bowl": ("steam", 35, 40, 65, 60),
    "sports_car": ("arrow", 25, 45, 75, 70),
    "steam_locomotive": ("smoke", 39, 19, 45, 25),
    "teapot": ("steam", 60, 42, 80, 68),
    "canoe": ("arrow", 26, 52, 58, 60),
    "dutch_oven": ("steam", 30, 40, 70, 70),
    "goose": ("breathe", 42, 43, 62, 57),
    "persian_cat": ("breathe", 30, 75, 70, 95),
    "speedboat": ("arrow", 30, 52, 60, 66),
    "streetcar": ("arrow", 25, 48, 65, 66),
}
"""What is asked of each subject, and a box on it in percent. The request points at the middle of the box."""
DRIVES = ("aachen0", "aachen2", "aachen4")
STEP = 3
ARROW = (0.8, 0.0)
VISIBLE_LEVELS = 12
SLICE_PIXELS = 120
STARTS = (0, 10, 20)
HALF_SECOND_FRAMES = 8
DRIVE_SIZE = (256, 512)
DRIVE_SPEED = 3
"""At this speed, the loop passes the place that the real car reaches."""
PLAIN_LEVELS = 12
ROUND_TRIP_PIXELS = 3


def find(folders: Sequence[Path], names: Sequence[str] | None) -> list[Path]:
    """Return the photos of subjects and the folders of drives that were asked for."""
    patterns = [*(f"subjects/{name}.jpg" for name in SUBJECTS), *(f"images/{name}" for name in DRIVES)]
    paths = [path for folder in folders for path in folder.rglob("*") if not names or path.stem in names]
    return [path for pattern in patterns for path in paths if path.match(pattern)]


def measure(path: Path, out: Path) -> Iterator[tuple[str, str, dict[str, float], str]]:
    """Yield the table, the name, the figures and the description of each loop, and write its sheet."""
    return measure_drive(path, out) if path.is_dir() else measure_subject(path, out)


def steered(contents: PhotoContents, speed: float = 1, **steering: Any) -> tuple[np.ndarray, str]:
    """Return the frames of a loop and its description. A refused request gives the photo and the reason."""
    image = read_image(contents.photo)
    try:
        motion = steered_motion(image, image, Steering(**steering), speed, contents)
    except (ConfigError, InputError) as error:
        return np.stack([contents.photo] * 2), f"refused: {error}"
    return np.stack(list(render_loop(contents.photo, motion, step=STEP))), motion.description


def measure_subject(path: Path, out: Path) -> Iterator[tuple[str, str, dict[str, float], str]]:
    """Measure the default loop, the request, and two camera moves."""
    contents = PhotoContents(read_image(path).pixels)
    request, *percent = SUBJECTS[path.stem]
    left, top, right, bottom = (np.tile(contents.size[::-1], 2) * percent // 100).tolist()
    x, y = (left + right) // 2, (top + bottom) // 2
    pointing = {"arrows": [(x, y, *ARROW)]} if request == "arrow" else {"pointers": [((x, y), request)]}
    for table, steering in {"default": {}, request: pointing, "push": {"camera": "push"}, "orbit": {"camera": "orbit"}}.items():
        frames, says = steered(contents, **steering)
        images.write_png(out / f"{table}-{path.stem}.png", sheet(frames, x, y))
        moves, bend = np.max([motion_in(frames[0], frame, np.s_[top:bottom, left:right]) for frame in frames[1:11:3]], 0)
        changed = (np.ptp(frames, axis=0).max(2) > VISIBLE_LEVELS).mean()
        yield table, path.stem, {"moves": float(moves), "bend": float(bend), "changed": float(changed)}, says


def motion_in(first: np.ndarray, second: np.ndarray, box: tuple[slice, slice]) -> tuple[float, float]:
    """Return the median length of the flow in a box, and of what a similarity leaves of it."""
    moves = flow(first, second)[box].reshape(-1, 2) @ (1, 1j)
    places = coordinates(first.shape)[box].reshape(-1, 2) @ (1, 1j)
    design = np.column_stack([places, np.ones_like(places)])
    return np.median(abs(moves)), np.median(abs(moves - design @ np.linalg.lstsq(design, moves)[0]))


def sheet(frames: np.ndarray, x: int, y: int) -> np.ndarray:
    """Put the two most different frames beside a column and a row, in which time runs to the right."""
    slices = [cv2.resize(line.swapaxes(0, 1), (SLICE_PIXELS, frames.shape[1])) for line in (frames[:, :, x], frames[:, y])]
    return np.hstack([*most_different(frames), *slices])


def chained_flows(frames: Sequence[np.ndarray]) -> list[np.ndarray]:
    """Return the flow from the first frame to each later one, at `DRIVE_SIZE`."""
    steps = itertools.starmap(flow, itertools.pairwise(resize_mask(frame, DRIVE_SIZE) for frame in frames))
    return list(itertools.accumulate(steps, lambda total, step: total + warp(step, total)))


def true_flow(frames: Sequence[np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
    """Return the flow through real frames, and the mask of the textured pixels that it follows there and back."""
    forward, backward = chained_flows(frames)[-1], chained_flows(frames[::-1])[-1]
    returns = np.linalg.norm(forward + warp(backward, forward), axis=2) < ROUND_TRIP_PIXELS
    return forward, returns & stays_inside(forward) & (contrast(resize_mask(frames[0], DRIVE_SIZE)) > PLAIN_LEVELS)


def measure_drive(path: Path, out: Path) -> Iterator[tuple[str, str, dict[str, float], str]]:
    """Compare the drive into some frames with the frames that follow. A version that cannot drive pushes in."""
    files = sorted(path.glob("*.jpg"))
    for start in STARTS:
        real = [read_image(file).pixels for file in files[start : start + HALF_SECOND_FRAMES + 1]]
        contents = PhotoContents(real[0])
        still = np.zeros(contents.size, np.uint8)
        frames, says = steered(contents, DRIVE_SPEED, camera="drive", mask=still)
        if says.startswith("refused"):
            frames, says = steered(contents, DRIVE_SPEED, camera="push", mask=still)
        true, known = true_flow(real)
        errors = [mean_length((field - true)[known]) for field in chained_flows(frames)]
        images.write_png(out / f"drive-{path.name}-{start}.png", np.vstack([real[0], frames[1 + np.argmin(errors)], real[-1]]))
        from_middle = coordinates(DRIVE_SIZE)[known] - np.divide(DRIVE_SIZE[::-1], 2)
        rests = [true[known] - gain * from_middle for gain in np.linspace(0, 1, 101)]
        any_zoom = min(mean_length(rest - np.median(rest, 0)) for rest in rests)
        yield (
            "streets",
            f"{path.name} {start}",
            {"drive": min(errors), "zoom": min(map(mean_length, rests)), "any zoom": any_zoom},
            says,
        )


def mean_length(vectors: np.ndarray) -> float:
    """Return the mean length of vectors [N,2]."""
    return float(np.linalg.norm(vectors, axis=1).mean())
