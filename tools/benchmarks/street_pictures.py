"""Make pictures of a street model beside the real drives.

    python tools/benchmarks/street_pictures.py street data/cityscapes_drives -o pictures

For each drive, without its instance maps: the first, middle and last frame with the map and the real frame; each near sign along
its way; crops of canvas, frame and real frame at three times the size; a slice of the road through time; and consecutive crops
around the largest warping error.
"""

import argparse
from collections import defaultdict
from pathlib import Path

import cv2
import numpy as np
from bench_streets import drives_in
from street_scores import Measured

import vidgen
from vidgen.inference.model import Options
from vidgen.media import images, labels
from vidgen.media.imaging.masks import grown
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import Role
from vidgen.streets.drawing.overview import map_from_above
from vidgen.streets.translation.steps import StreetFrame
from vidgen.types import SurfaceKind

CROP_PX = 128
STRIP_PX = 96
NUM_VIEWS = 10
WORST_FRAMES, WORST_COLUMNS = 18, 6
NEAR_SIGN = 0.025
"""Frame widths."""


def sign_strips(frames: list[StreetFrame]) -> list[np.ndarray]:
    """Return a row of crops for each sign that comes near."""
    ways = defaultdict(list)
    for frame in frames:
        for fixture in frame.painting.drawing.plan.world.fixtures:
            if fixture.plates:
                corners_px = fixture.box.reshape(2, 2) * frame.pixels.shape[1]
                side_px = 8 + round(1.5 * np.ptp(corners_px, axis=0).max())
                ways[fixture.identity].append(cv2.getRectSubPix(frame.pixels, (side_px, side_px), corners_px.mean(axis=0).tolist()))
    near = [crops for crops in ways.values() if max(map(len, crops)) > 2 * NEAR_SIGN * frames[0].pixels.shape[1]]
    chosen = ([crops[index] for index in np.linspace(0, len(crops) - 1, NUM_VIEWS, dtype=int)] for crops in near)
    return [np.hstack([cv2.resize(crop, (STRIP_PX, STRIP_PX)) for crop in crops]) for crops in chosen]


def crops(frame: StreetFrame, real: np.ndarray, kinds: np.ndarray) -> np.ndarray:
    """Return columns of road, curb, wall and tree."""
    shown = kinds[frame.painting.labels]
    road = shown == SurfaceKind.ASPHALT
    curb = grown(road, 4) & np.isin(shown, (SurfaceKind.PAVING, SurfaceKind.GRASS))
    columns = []
    for mask in (road, curb, shown == SurfaceKind.WALL, shown == SurfaceKind.FOLIAGE):
        *_, (left, top) = cv2.minMaxLoc(cv2.blur(mask.astype(np.float32), (CROP_PX, CROP_PX), anchor=(0, 0))[:-CROP_PX, :-CROP_PX])
        window = np.s_[top : top + CROP_PX, left : left + CROP_PX]
        columns.append(np.vstack([image[window] for image in (frame.painting.image, frame.pixels, real)]))
    return cv2.resize(np.hstack(columns), None, fx=3, fy=3, interpolation=cv2.INTER_CUBIC)


def road_slice(video: np.ndarray) -> np.ndarray:
    """Return the lower half of the middle column, with time to the right."""
    _, height, width, _ = video.shape
    return video[:, height // 2 :, width // 2].swapaxes(0, 1).repeat(8, axis=1)


def worst_place(video: np.ndarray) -> list[np.ndarray]:
    """Return rows of consecutive crops, half as high as the frame, around the time and place of the largest warping error."""
    if len(video) < WORST_FRAMES:
        return []
    measured = Measured(video)
    small = np.array(measured.small, np.float32)
    warped = np.stack([warp(frame, flow) for frame, flow in zip(small[:-1], measured.flows, strict=True)])
    window = (small.shape[1] // 4,) * 2
    errors = np.stack([cv2.blur(error, window) for error in np.square(warped - small[1:]).sum(axis=-1)])
    time, row, column = np.unravel_index(errors.argmax(), errors.shape)

    scale, side = video.shape[1] / small.shape[1], min(video.shape[1:3]) // 2
    extent = np.array([WORST_FRAMES, side, side])
    center = np.array([time + 1, scale * row, scale * column], int)
    first, top, left = np.clip(center - extent // 2, 0, video.shape[:3] - extent)
    cells = video[first : first + WORST_FRAMES, top : top + side, left : left + side]
    return [np.hstack(cells[start : start + WORST_COLUMNS]) for start in range(0, WORST_FRAMES, WORST_COLUMNS)]


def main() -> None:
    """Write the pictures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model")
    parser.add_argument("drives", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    options = parser.parse_args()
    model = vidgen.load(options.model)
    for seed, drive in enumerate(drives_in(options.drives)):
        chosen = Options(seed=seed, table=labels.named("cityscapes_lanes"), work_size="input")
        frames = list(model.stream(model.open(drive.classes), chosen))
        ours = np.stack([frame.pixels for frame in frames])
        real, middle = ours if drive.real is None else drive.real.frames, len(ours) // 2
        rows = []
        for index in (0, middle, -1):
            above = map_from_above(frames[index].painting.drawing.plan, model.library.roles == Role.FOLIAGE, (ours.shape[1],) * 2)
            rows.append(np.hstack([above, ours[index], real[index]]))
        sheets = {
            "frames": rows,
            "signs": sign_strips(frames),
            "crops": [crops(frames[middle], real[middle], model.library.legend.kinds)],
            "slice": [np.hstack([road_slice(ours), road_slice(real)])],
            "worst": worst_place(ours),
        }
        for name, parts in sheets.items():
            if parts:
                images.write_png(options.out / f"{drive.name}-{name}.png", np.vstack(parts))


if __name__ == "__main__":
    main()
