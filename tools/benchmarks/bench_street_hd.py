"""Measure `street-hd` beside other street models, at 1024x512 and without instance maps.

    python tools/benchmarks/bench_street_hd.py street-hd street street-gan --real data/cityscapes_drives --pictures out
    python tools/benchmarks/bench_street_hd.py street-hd --real data/cityscapes_drives --parts real generated --ablate

--real is a folder as for bench_streets.py. The parts are:

    real        the graded look distance, the likeness of cars, and the warping error relative to the real video's
    generated   on three drives that no model has seen, the share of the true motion that optical flow finds
    cars        the vehicles that change their appearance, scored as by street_tracks.py; only for models like street-hd
    minute      the first and the last second of a generated drive of one minute, at 512x256
    speed       `vidgen translate` from file to file, in processes of its own; on an idle Linux machine
"""

from __future__ import annotations

import argparse
import functools
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import street_tracks
import torch
from bench_street_gan import MINUTE, RenderedDrive, draw, graded_look, motion_scores, pixel_scores
from bench_street_speed import join_drives
from bench_streets import TABLE, Drive, drives_in, show, stills_of
from street_drives import DRIVES
from street_scores import Measured, car_likeness
from torch.nn import functional as F

import vidgen
from vidgen.data import drives as generated
from vidgen.data.rendered.shots import GeneratedShot
from vidgen.evaluation.look import look_tokens
from vidgen.media import images
from vidgen.media.label_names import nearest_classes
from vidgen.networks import noise
from vidgen.streets.roles import is_kind_of
from vidgen.vid2vid.generators.street_hd import grids
from vidgen.vid2vid.generators.street_hd.camera import Camera
from vidgen.vid2vid.generators.street_hd.catalog import CROP, CROP_SIZE, Family
from vidgen.vid2vid.generators.street_hd.foreground import objects_of
from vidgen.vid2vid.generators.street_hd.model import StreetHdModel
from vidgen.vid2vid.generators.street_hd.network import NUM_CHANCES
from vidgen.vid2vid.generators.street_hd.tracks import Tracks, families_of

PARTS = ("real", "generated", "cars", "minute", "speed")
SIZE = (512, 1024)
UNSEEN = [
    generated.Drive(seed=2027 + number, road=road, size=SIZE, fps=17.0) for number, road in enumerate(("town", "bends", "avenue"))
]
NUM_UNSEEN_FRAMES, FIRST_UNSEEN_FRAME = 12, 100
CROPS = {"building": 192, "car": 192, "person": 96}
"""The side of the crops of each class, in pixels."""
NUM_CROPS = 8
POLL_SECONDS = 0.05


@functools.cache
def unseen_drives() -> list[RenderedDrive]:
    """Render the generated drives with their true flow."""
    library, found = vidgen.load("street").library, []
    nearest = nearest_classes(library.class_names, TABLE.names)
    classes = np.array([nearest.get(label, 0) for label in range(256)], np.uint8)
    classes[library.class_names.index("lane marking")] = TABLE.names.index("road")  # real label maps have none either
    for drive in UNSEEN:
        pairs = list(GeneratedShot(drive, FIRST_UNSEEN_FRAME, NUM_UNSEEN_FRAMES, has_hood=False).render(library))
        frames, labels, flows, hidden = (
            np.stack([getattr(pair, name) for pair in pairs]) for name in ("image", "labels", "flow", "is_occluded")
        )
        found.append(RenderedDrive(Drive(drive.road, classes[labels], None, Measured(frames)), flows[1:], hidden[1:]))
    return found


def cars_of(drive: Drive) -> np.ndarray:
    """Return the ids of the cars of a drive, and 0 elsewhere."""
    return (1 + drive.instances.astype(np.int32)) * (drive.classes == TABLE.names.index("car"))


def generated_scores(videos: list[np.ndarray]) -> dict[str, float]:
    """Compare a video of each unseen drive with its true motion."""
    rows = [motion_scores(*pair) | pixel_scores(*pair) for pair in zip(videos, unseen_drives(), strict=True)]
    return {name: float(np.nanmean([row[name] for row in rows])) for name in ("road", "houses", "stuck", "warping error")}


def drawn_vehicles(model: vidgen.Model, labels: list[np.ndarray]) -> Iterator[street_tracks.Drawn]:
    """Yield the outlines of the vehicles that a model like street-hd draws as a map of ids, with the heading and look of each."""
    session = model.session(labels[0].shape, table=TABLE)
    chances = noise.uniform_of_video([NUM_CHANCES], 0, offset=0).view(-1, 3)[:, :2]
    left, top, right, bottom = CROP
    for one in labels:
        session.step(one)
        memory = session._state.memory
        tracks, camera = Tracks.of_table(memory["tracks"]), Camera(*memory["camera"].unbind(1))
        ids, vehicles = torch.zeros(one.shape, dtype=torch.int32), {}
        x, y = grids.positions(ids, len(one) / one.shape[1])
        angles, drops = grids.onto_cylinder(x, y - camera.horizon[0])
        is_drawn = (tracks.opacity[0, :, 0] > 0.5) & (families_of(tracks.kind)[0, :, Family.VEHICLE] > 0)
        objects = objects_of(tracks, chances)
        with torch.inference_mode():
            distances = model.translator.network.foreground.places(objects, torch.zeros(len(objects.style), 1, *CROP_SIZE)).distance
        for row in reversed(is_drawn.nonzero()[:, 0].tolist()):
            angle, drop, width, height = objects.box[row]
            across = ((angles - angle) / width - left) / (right - left)
            down = ((drops - drop) / height - top) / (bottom - top)
            grid = 2 * torch.stack([across.expand_as(down), down], dim=-1) - 1
            ids[F.grid_sample(distances[None, None, row], grid[None], align_corners=False)[0, 0] > 0] = 1 + row
            look = int(tracks.identity[0, row]), int(objects.style[row])
            vehicles[1 + row] = float(objects.view[row] + angle), look
        yield ids.numpy(), vehicles


def crops_of(frames: np.ndarray, classes: np.ndarray) -> np.ndarray:
    """Show consecutive crops of the largest wall, car and person, a row each. The crops stand still in the frame."""
    rows, last = [], len(frames) * 2 // 3
    for name, side in CROPS.items():
        mask = is_kind_of(TABLE.names, name)[classes[last - NUM_CROPS // 2, : len(frames[0]) * 4 // 5]]
        *_, (column, row) = cv2.minMaxLoc(cv2.blur(mask.astype(np.float32), (side // 2, side // 2), borderType=cv2.BORDER_CONSTANT))
        top, left = (
            int(np.clip(middle - side // 2, 0, length - side))
            for middle, length in zip((row, column), frames.shape[1:3], strict=True)
        )
        crops = frames[last - NUM_CROPS : last, top : top + side, left : left + side]
        rows.append(np.hstack([cv2.resize(crop, (max(CROPS.values()),) * 2, interpolation=cv2.INTER_CUBIC) for crop in crops]))
    return np.vstack(rows)


def timed_translation(model: Path, labels: str, folder: Path) -> tuple[float, float, float, int]:
    """Run the command; returns its seconds, its CPU seconds, its peak MiB and its number of frames."""
    line = [
        sys.executable,
        "-m",
        "vidgen",
        "--json",
        "-q",
        "translate",
        str(model),
        labels,
        "-o",
        str(folder / "out.mp4"),
        "--overwrite",
    ]
    started = time.perf_counter()
    with subprocess.Popen(line, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        peak_kib = 0
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:  # its ru_maxrss would count the memory of this process
            found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8"))
            peak_kib = int(found[1]) if found else peak_kib
            time.sleep(POLL_SECONDS)
        usage, answer = ended[2], process.stdout.read()
    return time.perf_counter() - started, usage.ru_utime + usage.ru_stime, peak_kib / 1024, json.loads(answer)["frames"]


class Benchmark:
    """The parts of the table. Each prints rows for one model."""

    def __init__(self, root: Path, pictures: Path | None) -> None:
        self._root, self._pictures = root, pictures
        self._drives = list(drives_in(root))
        self._stills = stills_of(drive.real.frames for drive in self._drives)

    @functools.cached_property
    def _look(self) -> torch.Tensor:
        return look_tokens(self._stills)

    def real(self, name: str, model: vidgen.Model) -> None:
        """Compare with the filmed frames."""
        videos = [draw(model, drive.classes) for drive in self._drives]
        pairs = list(zip(videos, self._drives, strict=True))
        likenesses = [value for video, drive in pairs for value in car_likeness(video, drive.real.frames, cars_of(drive))]
        scores = {
            "graded look": graded_look(stills_of(videos), self._stills, self._look),
            "likeness of cars": np.mean(likenesses),
            "warping": np.mean([Measured(video).warping_error / drive.real.warping_error for video, drive in pairs]),
        }
        show(name, "real", scores)
        self._write_pictures(name, videos, self._drives)

    def generated(self, name: str, model: vidgen.Model) -> None:
        """Compare with the true motion."""
        drives = [truth.drive for truth in unseen_drives()]
        videos = [draw(model, drive.classes) for drive in drives]
        show(name, "generated", generated_scores(videos))
        self._write_pictures(name, videos, drives)

    def _write_pictures(self, name: str, videos: list[np.ndarray], drives: list[Drive]) -> None:
        if self._pictures is None:
            return
        for video, drive in zip(videos, drives, strict=True):
            images.write_png(self._pictures / f"{drive.name} {name}.png", video[len(video) // 2])
            images.write_png(self._pictures / f"{drive.name} {name} crops.png", crops_of(video, drive.classes))

    def cars(self, name: str, model: vidgen.Model) -> None:
        """Follow the true vehicles of the drives of street_tracks.py, without its traffic jam."""
        if not isinstance(model.translator, StreetHdModel):
            return
        counts: Counter[str] = Counter()
        for number, drive in enumerate(DRIVES.values()):
            if drive.traffic != "jam":
                truths = list(replace(drive, seed=number).frames(street_tracks.NUM_FRAMES, street_tracks.FIRST_FRAME))
                counts += street_tracks.count_errors(truths, drawn_vehicles(model, [truth.labels for truth in truths]))
        show(name, "cars", street_tracks.shares_of(counts))

    def minute(self, name: str, model: vidgen.Model) -> None:
        """Compare the first and the last second. They show other places, so the last one is also drawn without a past."""
        count = round(MINUTE.fps)
        labels = np.stack([frame.labels for frame in MINUTE.frames(60 * count)])
        frames = draw(model, labels)
        for which, second in {
            "first": frames[:count],
            "last": frames[-count:],
            "restarted last": draw(model, labels[-count:]),
        }.items():
            look = graded_look(list(second), self._stills, self._look)
            show(name, f"{which} second", {"sharpness": Measured(second).gradient_energy ** 0.5, "graded look": look})
        if self._pictures:
            images.write_png(
                self._pictures / f"minute {name}.png", np.hstack([np.vstack(half) for half in np.split(frames[149::150], 2)])
            )

    def speed(self, name: str, model: vidgen.Model) -> None:
        """Time one frame and all frames; their difference is the time of the further frames."""
        for stride in (1, 2):
            with tempfile.TemporaryDirectory() as scratch:
                folder = Path(scratch)
                join_drives(self._root, folder, stride)
                first, whole = (timed_translation(model.path, f"{folder / 'labels'}{part}", folder) for part in ("[0:2]", ""))
            seconds, cpu_seconds = ((whole[index] - first[index]) / (whole[3] - first[3]) for index in (0, 1))
            scores = {"s a frame": seconds, "CPU s a frame": cpu_seconds, "s for two frames": first[0]}
            show(name, f"{SIZE[1] // stride} wide", scores | {"MiB for two frames": first[2], "MiB": whole[2]})


@contextmanager
def without(part: str, model: StreetHdModel) -> Iterator[None]:
    """Turn off a part that needs no other training."""
    settings, network = model.settings, model.network
    model.settings = settings.model_copy(update={"blends": part != "mask"})
    network.carries_places = part != "carried places"
    try:
        yield
    finally:
        model.settings, network.carries_places = settings, settings.carries_places


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="+", type=Path)
    parser.add_argument("--real", type=Path, required=True)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument(
        "--ablate", action="store_true", help="rows for the first model without its mask, and without carried places"
    )
    parser.add_argument("--pictures", type=Path, help="a folder for frames and consecutive crops")
    options = parser.parse_args()
    benchmark = Benchmark(options.real, options.pictures)
    for number, path in enumerate(options.models):
        model = vidgen.Model.load(path, threads=1)
        for part in options.parts:
            getattr(benchmark, part)(path.stem, model)
        for missing in ("mask", "carried places") if options.ablate and not number else ():
            with without(missing, model.translator):
                for part in (part for part in options.parts if part in ("real", "generated")):
                    getattr(benchmark, part)(f"without {missing}", model)
    if "generated" in options.parts:
        show("true frames", "generated", generated_scores([truth.drive.real.frames for truth in unseen_drives()]))


if __name__ == "__main__":
    main()
