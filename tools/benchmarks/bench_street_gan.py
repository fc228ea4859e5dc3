"""Measure networks that draw a street from label maps alone, at 512x256.

    python tools/benchmarks/bench_street_gan.py street-gan street-world street --real data/cityscapes_drives \\
        --rendered data/drives --minute
    python tools/benchmarks/bench_street_gan.py runs/street_gan --rendered data/drives --curve 8

--real is a folder as for bench_streets.py, and --rendered a data set of `vidgen data drive --pairs`, of which only the validation
split is read. No instance maps are given to the models. Look distances can only be compared within one part of the table.
"""

import argparse
import functools
import itertools
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from bench_streets import TABLE, Drive, drives_in, look_of, read_drive, show, stills_of
from street_scores import Measured, estimated_flows, objects_found

import vidgen
from flow.files import read_flow
from vidgen.data import drives as generated
from vidgen.evaluation.look import graded_look_tokens, look_distance, look_tokens
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import middle_of_aspect, resize_image, resize_labels
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import is_kind_of
from vidgen.media.sampling import spread_over

SIZE = (256, 512)
FOLLOWED = {"road": "road", "houses": "building"}
MIN_MOTION_PX, STUCK_SHARE = 1.0, 0.25
"""A pixel sticks if it should move by the first, and moves by less than the second times its true motion."""
MINUTE = generated.Drive(seed=2027, size=SIZE, fps=15.0)
PUBLISHED_FRAMES = [number for number in range(4, 30) if number % 3]
"""The frames of the Stuttgart drive that the video on vid2vid's project page shows."""
SHEET_FRAMES = 8


@dataclass(frozen=True)
class RenderedDrive:
    """A drive with its true flow [T-1,H,W,2] into each previous frame, and its occlusions, bool [T-1,H,W]."""

    drive: Drive
    flows: np.ndarray
    is_occluded: np.ndarray


def at_size(drive: Drive) -> Drive:
    """Crop and reduce a drive to `SIZE`."""
    middle = middle_of_aspect(drive.classes.shape[1:], SIZE)
    classes = np.stack([resize_labels(one[middle], SIZE) for one in drive.classes])
    real = drive.real and Measured(np.stack([resize_image(frame[middle], SIZE) for frame in drive.real.frames]))
    return Drive(drive.name, classes, None, real)


def rendered_drives(root: Path) -> Iterator[RenderedDrive]:
    """Read the validation split of a rendered data set."""
    split = root / "val"
    table = labels.find(str(root / "labels.table.json"))
    for maps in sorted((split / "labels").iterdir()):
        drive = read_drive(maps.name, split / "images" / maps.name, maps, table=table)
        if drive.classes.shape[1:] != SIZE:
            raise SystemExit(f"{root}: expected frames of 512x256")
        flows, occlusions = (
            sorted((split / kind / drive.name).iterdir())[: len(drive.classes) - 1] for kind in ("flow", "occlusion")
        )
        yield RenderedDrive(
            drive,
            np.stack([read_flow(file)[0].permute(1, 2, 0).contiguous().numpy() for file in flows]),
            np.stack([cv2.imread(str(file), cv2.IMREAD_GRAYSCALE) > 0 for file in occlusions]),
        )


def draw(model: vidgen.Model, classes: np.ndarray) -> np.ndarray:
    """Translate label maps. A street model paints lane markings only if the table has none."""
    has_markings = is_kind_of(TABLE.names, "lane marking")[classes].any()
    return np.stack(list(model.translate(classes, table=TABLE if has_markings else labels.named("cityscapes"))))


def graded_look(frames: list[np.ndarray], real: list[np.ndarray], real_look: torch.Tensor) -> float:
    """Return the look distance of some frames after they got the color histograms of the real ones."""
    return look_distance(graded_look_tokens(frames, real), real_look)


def motion_scores(frames: np.ndarray, truth: RenderedDrive) -> dict[str, float]:
    """Compare the motion that DIS sees in a video with the true motion."""
    seen = estimated_flows(frames)
    along, whole = (np.einsum("...c,...c", flows, truth.flows) for flows in (seen, truth.flows))
    moves = ~truth.is_occluded & (whole > MIN_MOTION_PX**2)
    masks = {name: moves & is_kind_of(TABLE.names, kind)[truth.drive.classes[1:]] for name, kind in FOLLOWED.items()}
    scores = {name: _mean(along[mask]) / _mean(whole[mask]) for name, mask in masks.items()}
    return scores | {"stuck": _mean((along < STUCK_SHARE * whole)[np.any(list(masks.values()), axis=0)])}


def pixel_scores(frames: np.ndarray, truth: RenderedDrive) -> dict[str, float]:
    """Return mean errors in levels of 255: along the true flow, and against the true frames where the past is of no use."""
    warped = np.stack([warp(frame, flow, cv2.INTER_CUBIC) for frame, flow in zip(frames[:-1], truth.flows, strict=True)])
    changes, errors = (np.abs(frames[1:].astype(np.int16) - other) for other in (warped, truth.drive.real.frames[1:]))
    return {
        "warping error": _mean(changes[~truth.is_occluded]),
        "error where uncovered": _mean(errors[truth.is_occluded]),
        "error of cars": _mean(errors[is_kind_of(TABLE.names, "car")[truth.drive.classes[1:]]]),
    }


def sheet(frames: np.ndarray) -> np.ndarray:
    """Show the last frames, and below them slices through time of a road's column and a facade's row."""
    height, width = SIZE
    slices = (frames[:, :, width * 3 // 5].swapaxes(0, 1), frames[:, height // 4])
    cells = [*frames[-SHEET_FRAMES:], *(cv2.resize(np.ascontiguousarray(one), (width, height)) for one in slices)]
    return np.vstack([np.hstack(pair) for pair in zip(cells[::2], cells[1::2], strict=True)])


class RenderedDrives:
    """The first validation drives of a rendered data set."""

    def __init__(self, root: Path, count: int) -> None:
        self.truths = list(itertools.islice(rendered_drives(root), count))
        self._look = look_of(truth.drive.real.frames for truth in self.truths)

    def scores(self, videos: list[np.ndarray]) -> dict[str, float]:
        """Compare a video of each drive with the true motion and the renderer's frames."""
        rows = [motion_scores(*pair) | pixel_scores(*pair) for pair in zip(videos, self.truths, strict=True)]
        means = {score: np.nanmean([row[score] for row in rows]) for score in rows[0]}
        return {"look": look_distance(look_of(videos), self._look), **means}


class Benchmark:
    """The parts of the table. Each prints a row for one model."""

    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self.real = [at_size(drive) for drive in drives_in(options.real)] if options.real else []
        self._real_stills = stills_of(drive.real.frames for drive in self.real)

    @functools.cached_property
    def _real_look(self) -> torch.Tensor:
        return look_tokens(self._real_stills)

    @functools.cached_property
    def _minute(self) -> np.ndarray:
        return np.stack([frame.labels for frame in MINUTE.frames(round(60 * MINUTE.fps))])

    def on_real_drives(self, name: str, model: vidgen.Model) -> None:
        """Compare with the filmed frames."""
        draw(model, self.real[0].classes[:2])  # kernels are compiled on first use
        started = time.process_time()
        videos = [draw(model, drive.classes) for drive in self.real]
        seconds = (time.process_time() - started) / sum(map(len, videos))
        for drive, video in zip(self.real, videos, strict=True):
            self._keep_sheet(f"{drive.name} {name}", video)
        pairs = [(Measured(video), drive.real) for video, drive in zip(videos, self.real, strict=True)]
        scores = {"graded look": graded_look(stills_of(videos), self._real_stills, self._real_look)}
        if self._options.objects:
            scores["objects"] = np.nanmean([objects_found(*pair) for pair in pairs])
        scores["warping"] = np.mean([ours.warping_error / real.warping_error for ours, real in pairs])
        show(name, "real", scores | {"CPU s a frame": seconds})

    def over_a_minute(self, name: str, model: vidgen.Model) -> None:
        """Compare the first and the last second. They show other places, so the last one is also drawn without a past."""
        count, frames = round(MINUTE.fps), draw(model, self._minute)
        seconds = {"first": frames[:count], "last": frames[-count:], "restarted last": draw(model, self._minute[-count:])}
        for which, second in seconds.items():
            look = graded_look(list(second), self._real_stills, self._real_look)
            show(name, f"{which} second", {"sharpness": Measured(second).gradient_energy ** 0.5, "graded look": look})
        self._keep_sheet(f"minute {name}", frames)

    def on_published_frames(self, name: str, frames: Iterable[np.ndarray]) -> None:
        """Compare frames of the Stuttgart drive, which has no real ones, with the real frames of the other drives."""
        reduced = [resize_image(frame, SIZE) for frame in frames]
        show(name, "published", {"graded look": graded_look(reduced, self._real_stills, self._real_look)})

    def video(self, name: str, model: vidgen.Model, drive: Drive) -> np.ndarray:
        """Draw a drive, and keep its sheet."""
        frames = draw(model, drive.classes)
        self._keep_sheet(f"{drive.name} {name}", frames)
        return frames

    def _keep_sheet(self, name: str, frames: np.ndarray) -> None:
        if self._options.sheets:
            images.write_png(self._options.sheets / f"{name}.png", sheet(frames))


def _mean(values: np.ndarray) -> float:
    return float(values.mean()) if values.size else np.nan


def parse_options() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="+", type=Path)
    parser.add_argument("--real", type=Path)
    parser.add_argument("--rendered", type=Path)
    parser.add_argument("--drives", type=int, default=6, help="the number of rendered drives")
    parser.add_argument("--objects", action="store_true", help="count the objects that DETR finds again")
    parser.add_argument("--minute", action="store_true", help="measure the drift over a generated drive of one minute")
    parser.add_argument("--published", type=Path, help="a folder with the Stuttgart labels/ and NVIDIA's vid2vid.mp4")
    parser.add_argument("--curve", type=int, metavar="N", help="measure N of each run's checkpoints")
    parser.add_argument("--sheets", type=Path)
    options = parser.parse_args()
    if not options.real and (options.objects or options.minute or options.published):
        parser.error("--objects, --minute and --published need --real")
    return options


def main() -> None:
    """Print the table."""
    options = parse_options()
    benchmark, paths = Benchmark(options), options.models
    rendered = RenderedDrives(options.rendered, options.drives) if options.rendered else None
    if options.curve:
        paths = [path for run in paths for path in spread_over(sorted(run.glob("checkpoints/step-*")), options.curve)]
    for path in paths:
        name, model = path.stem, vidgen.Model.load(path, threads=1)
        if options.real:
            benchmark.on_real_drives(name, model)
        if rendered:
            show(name, "rendered", rendered.scores([benchmark.video(name, model, truth.drive) for truth in rendered.truths]))
        if options.minute:
            benchmark.over_a_minute(name, model)
        if options.published:
            (drive,) = drives_in(options.published)
            benchmark.on_published_frames(name, benchmark.video(name, model, at_size(drive))[PUBLISHED_FRAMES])
    if rendered:
        show("ground truth", "rendered", rendered.scores([truth.drive.real.frames for truth in rendered.truths]))
    if options.published:
        frames = open_source(options.published / "vid2vid.mp4").read(0, len(PUBLISHED_FRAMES))
        benchmark.on_published_frames("NVIDIA", (frame.pixels for frame in frames))


if __name__ == "__main__":
    main()
