"""Measure `street-hd` beside other street models, without instance maps.

    python tools/benchmarks/bench_street_hd.py street-hd street --real data/cityscapes_drives --before CHECKOUT --pictures out \\
        --maps data/stuttgart/labels data/camvid/labels/0016E5@15 data/carla/drive.gif

--real is a folder of drives at 1024x512 as for bench_streets.py, at 17 frames a second. --maps are further label maps, with their
frame rate after an @ if they are a folder with another one. --before adds the street-hd of another checkout to the parts real,
lasting, labels, speed and sizes. The parts are:

    labels      on all label maps, the IoU of the drawn objects with the labeled ones, and the share of each family that they cover
    truth       the warping error of the stored flow relative to DIS's, and how DETR's detections match the written boxes
    real        the graded look distance, the likeness of cars, the warping error relative to the real video's, and the share of
                DETR's objects in the real frames that it finds in the drawn ones
    lasting     on all label maps, the transient content, and the share of the objects that live for half a second or less
    mask        the warping error and the sharpness with the occlusion mask, and with constants in its place
    generated   on three drives that no model has seen, the share of the true motion that optical flow finds
    cars        the vehicles that change their appearance, scored as by street_tracks.py
    minute      the first and the last second of a generated drive of one minute, at 512x256
    speed       `vidgen translate` from file to file, also with rain at night, in processes of its own; on an idle Linux machine
    sizes       the same at half and at twice the size, and `vidgen live`
"""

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
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import numpy as np
import street_hd_videos
import street_tracks
import street_truth
import torch
from bench_street_speed import join_drives
from bench_streets import TABLE, Drive, drives_in, show, stills_of
from rendered_scores import MINUTE, RenderedDrive, graded_look, motion_scores, pixel_scores
from street_drives import DRIVES
from street_hd_videos import Video, video_of
from street_scores import Measured, car_likeness, objects_found
from transients import TransientContent, transient_content

import vidgen
from vidgen.data import drives as generated
from vidgen.data.rendered.shots import GeneratedShot
from vidgen.evaluation.look import look_tokens
from vidgen.evaluation.metrics.identity import patch_features
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_recognition import LabelReader
from vidgen.models.vid2vid.generators.street_hd import steps
from vidgen.models.vid2vid.generators.street_hd.catalog import Family
from vidgen.models.vid2vid.generators.street_hd.geometry import families_of
from vidgen.models.vid2vid.generators.street_hd.model import StreetHdModel
from vidgen.models.vid2vid.generators.street_hd.network import Picture
from vidgen.models.weights import hub

PARTS = ("labels", "truth", "real", "lasting", "mask", "generated", "cars", "minute", "speed", "sizes")
SIZE, FPS = (512, 1024), 17.0
UNSEEN = [
    generated.Drive(seed=2027 + number, road=road, size=SIZE, fps=FPS) for number, road in enumerate(("town", "bends", "avenue"))
]
NUM_UNSEEN_FRAMES, FIRST_UNSEEN_FRAME = 12, 100
MAX_FRAMES = 60
NUM_TRANSIENT_FRAMES, UPPER_SHARE, TRANSIENT_COLUMNS = 16, 300 / 512, 52
"""Transient content is measured in each piece of so many frames, in the upper part of the frame, with so many patches across."""
MIN_OBJECT_PX, SHORT_S = 16, 0.5
CONSTANT_MASKS = (0.2, 0.35, 0.5, 0.7, 1.0)
NUM_CROPS, CROP_PX = 8, 192
POLL_SECONDS = 0.05


class Maps(NamedTuple):
    """The label maps of a drive as Cityscapes' ids [T,H,W], and its real frames, if it has any."""

    name: str
    classes: np.ndarray
    fps: float
    real: Measured | None = None


@dataclass(eq=False)
class Contestant:
    """A model of this checkout, or the included model of that name in another one."""

    name: str
    path: Path
    checkout: Path | None = None
    _videos: dict[str, Video] = field(default_factory=dict)
    _scratch: tempfile.TemporaryDirectory[str] = field(default_factory=tempfile.TemporaryDirectory)

    @functools.cached_property
    def model(self) -> vidgen.Model:
        """The model of this checkout."""
        return vidgen.Model.load(self.path, threads=1)

    @property
    def street_hd(self) -> StreetHdModel | None:
        """Its translator, if that is the street-hd of this checkout."""
        return self.model.translator if self.checkout is None and isinstance(self.model.translator, StreetHdModel) else None

    def video(self, maps: Maps) -> Video:
        """Draw a drive, once."""
        if maps.name not in self._videos:
            self._videos[maps.name] = (
                self._drawn_elsewhere(maps)
                if self.checkout
                else video_of(self.model, maps.classes, maps.fps, self.annotations(maps))
            )
        return self._videos[maps.name]

    def annotations(self, maps: Maps) -> Path:
        """Return the folder in which a model of this checkout leaves the ground truth of its `video`."""
        return Path(self._scratch.name, maps.name.replace(".", " "))

    def _drawn_elsewhere(self, maps: Maps) -> Video:
        with tempfile.TemporaryDirectory() as folder:
            np.savez(Path(folder, "maps.npz"), classes=maps.classes, fps=maps.fps)
            line = [sys.executable, street_hd_videos.__file__, str(self.path), "maps.npz", "video.npz"]
            subprocess.run(line, cwd=folder, env=environment_of(self.checkout), check=True)
            with np.load(Path(folder, "video.npz")) as found:
                return Video(**found)


def environment_of(checkout: Path | None) -> dict[str, str]:
    """Return that of a process which imports another checkout, or this one."""
    return dict(os.environ) | ({} if checkout is None else {"PYTHONPATH": str(checkout.resolve())})


def read_maps(argument: str) -> Maps:
    """Read label maps in any form that `translate` reads. Wide ones are reduced to the width of `SIZE`."""
    path, _, fps = argument.partition("@")
    source, reader = vidgen.load("street-hd").open(path).main, LabelReader(TABLE, None)
    reader.inspect(source)
    scale = min(1, SIZE[1] / source.size[1])
    size = round(scale * source.size[0]), round(scale * source.size[1])
    frames = source.read(0, min(MAX_FRAMES, source.count()))
    classes = np.stack([resize_labels(reader.read(frame).clip(min=0).astype(np.uint8), size) for frame in frames])
    name = next(part for part in reversed(Path(path).parts) if part != "labels")
    return Maps(name, classes, float(fps or (FPS if Path(path).is_dir() else source.frame_rate)))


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


def transients_of(frames: np.ndarray) -> tuple[float, TransientContent]:
    """Return the mean figure of the pieces of a video, and the transient content of all of it."""
    network, upper = hub.load(hub.DINOV2), frames[:, : round(UPPER_SHARE * frames.shape[1])]
    grid = round(TRANSIENT_COLUMNS * upper.shape[1] / upper.shape[2]), TRANSIENT_COLUMNS
    whole = transient_content([patch_features(network, frame, grid).reshape(*grid, -1) for frame in upper])
    pieces = np.array_split(whole.maps, max(1, round(len(frames) / NUM_TRANSIENT_FRAMES)))
    return float(np.mean([TransientContent(piece).figure for piece in pieces])), whole


def lifetimes(video: Video, fps: float) -> Counter[str]:
    """Count the objects of some size, the short-lived ones, those of them within the clip, and those that blink."""
    counts: Counter[str] = Counter()
    for identity in np.unique(video.objects[:, 1]):
        frames, _, sides_px = video.objects[video.objects[:, 1] == identity].T
        if sides_px.max() >= MIN_OBJECT_PX:
            is_short = len(frames) <= SHORT_S * fps
            is_cut_short = frames[0] == 0 or frames[-1] == len(video.frames) - 1
            counts.update(objects=1, short=int(is_short), inner=int(is_short and not is_cut_short))
            counts.update(blinking=int(np.ptp(frames) >= len(frames)))
    return counts


def crops_around(frames: np.ndarray, content: TransientContent) -> np.ndarray:
    """Show consecutive crops of the place with the most transient content. The crops stand still in the frame."""
    worst, (_, height, width, _) = int(content.per_frame.argmax()), frames.shape
    x, y = content.worst_place(worst)
    first, top, left = (
        int(np.clip(middle - side / 2, 0, length - side))
        for middle, side, length in (
            (worst, NUM_CROPS, len(frames)),
            (y * UPPER_SHARE * height, CROP_PX, height),
            (x * width, CROP_PX, width),
        )
    )
    return np.hstack(frames[first : first + NUM_CROPS, top : top + CROP_PX, left : left + CROP_PX])


def drawn_vehicles(model: vidgen.Model, labels: np.ndarray, fps: float) -> Iterator[street_tracks.Drawn]:
    """Yield the outlines of the vehicles that street-hd draws as a map of ids, with the heading and the look of each."""
    drawn = []
    with patch.object(
        steps.StreetSteps,
        "finish",
        lambda _, one, finish=steps.StreetSteps.finish: drawn.append(_vehicles_in(*one)) or finish(_, one),
    ):
        video_of(model, labels, fps)
    return ((ids[: labels.shape[1], : labels.shape[2]], vehicles) for ids, vehicles in drawn)


def _vehicles_in(scene: steps.Scene, picture: Picture) -> street_tracks.Drawn:
    confirmed, objects = scene.track_state.confirmed, scene.sprites.objects
    rows = (confirmed.is_drawn[0, :, 0] * families_of(confirmed.kind)[0, :, Family.VEHICLE]).nonzero()[:, 0].tolist()
    looks = {row: (int(confirmed.identity[0, row]), int(objects.style[row])) for row in rows}
    vehicles = {1 + row: (float(objects.view[row] + objects.box[row, 0]), look) for row, look in looks.items()}
    owners = (picture.owners * (picture.cover > 0.5))[0, 0].int().numpy()
    return owners * np.isin(owners, list(vehicles)), vehicles


class Timing(NamedTuple):
    """What a run of `vidgen translate` has taken."""

    seconds: float
    cpu_seconds: float
    peak_mib: float
    num_frames: int


def timed_translation(model: Path, labels: str, folder: Path, checkout: Path | None = None, options: Sequence[str] = ()) -> Timing:
    """Run the command, with its result in a folder."""
    line = [
        sys.executable,
        "-P",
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
        *options,
    ]
    started = time.perf_counter()
    with subprocess.Popen(line, stdout=subprocess.PIPE, env=environment_of(checkout)) as process:
        assert process.stdout is not None
        peak_kib = 0
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:  # its ru_maxrss would count the memory of this process
            found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8"))
            peak_kib = int(found[1]) if found else peak_kib
            time.sleep(POLL_SECONDS)
        usage, answer = ended[2], process.stdout.read()
    return Timing(time.perf_counter() - started, usage.ru_utime + usage.ru_stime, peak_kib / 1024, json.loads(answer)["frames"])


class Benchmark:
    """The parts of the table. Each prints rows for one model."""

    def __init__(self, root: Path, further: list[Maps], pictures: Path | None) -> None:
        self._root, self._pictures = root, pictures
        self._drives = list(drives_in(root))
        self._filmed = [Maps(drive.name, drive.classes, FPS, drive.real) for drive in self._drives]
        self._further = further
        self._stills = stills_of(drive.real.frames for drive in self._drives)

    @functools.cached_property
    def _look(self) -> torch.Tensor:
        return look_tokens(self._stills)

    def labels(self, who: Contestant) -> None:
        """Compare the drawn objects with the label maps."""
        for maps in (*self._filmed, *self._further):
            is_drawn = who.video(maps).is_drawn
            if not is_drawn.size:
                is_drawn = np.isin(street_truth.maps_in(who.annotations(maps) / "labels"), street_truth.OBJECTS)
            _, height, width = maps.classes.shape
            show(who.name, maps.name, street_truth.label_scores(is_drawn[:, :height, :width], maps.classes))

    def truth(self, who: Contestant) -> None:
        """Compare the annotations with the frames."""
        if who.checkout is not None:
            return
        errors, is_found, is_written = [], [], []
        for maps in self._filmed:
            frames, folder = who.video(maps).frames, who.annotations(maps)
            found, written = street_truth.box_matches(frames, folder)
            errors, is_found, is_written = (
                [*errors, street_truth.flow_error(frames, folder)],
                is_found + found,
                is_written + written,
            )
            if self._pictures:
                middle, instances = len(frames) // 2, street_truth.maps_in(folder / "instances")
                images.write_png(
                    self._pictures / f"{maps.name} {who.name} truth.png", street_truth.overlaid(frames[middle], instances[middle])
                )
        boxes = {
            f"of {len(is_found)} boxes found": np.mean(is_found),
            f"of {len(is_written)} detections written": np.mean(is_written),
        }
        show(who.name, "truth", {"flow error": np.mean(errors), **boxes})

    def real(self, who: Contestant) -> None:
        """Compare with the filmed frames."""
        videos = [Measured(who.video(maps).frames) for maps in self._filmed]
        pairs = list(zip(videos, self._drives, strict=True))
        likenesses = [value for video, drive in pairs for value in car_likeness(video.frames, drive.real.frames, cars_of(drive))]
        scores = {
            "graded look": graded_look(stills_of(video.frames for video in videos), self._stills, self._look),
            "likeness of cars": np.mean(likenesses),
            "warping": np.mean([video.warping_error / drive.real.warping_error for video, drive in pairs]),
            "objects found": np.nanmean([objects_found(video, drive.real) for video, drive in pairs]),
        }
        show(who.name, "real", scores)

    def lasting(self, who: Contestant) -> None:
        """Measure what melts, and how long objects live."""
        total: Counter[str] = Counter()
        for maps in (*self._filmed, *self._further):
            video = who.video(maps)
            (figure, content), counts = transients_of(video.frames), lifetimes(video, maps.fps)
            total += counts
            show(who.name, maps.name, {"transient content": figure, **counts})
            if self._pictures:
                images.write_png(self._pictures / f"{maps.name} {who.name}.png", video.frames[len(video.frames) // 2])
                images.write_png(self._pictures / f"{maps.name} {who.name} worst.png", crops_around(video.frames, content))
        if total:
            shares = {"short-lived": total["short"], "not at an end of the clip": total["inner"], "blinking": total["blinking"]}
            show(who.name, f"{total['objects']} objects", {name: count / total["objects"] for name, count in shares.items()})

    def transients_of_the_footage(self) -> None:
        """Measure the filmed frames as `lasting` does."""
        for drive in self._drives:
            show("real frames", drive.name, {"transient content": transients_of(drive.real.frames)[0]})

    def mask(self, who: Contestant) -> None:
        """Compare the occlusion mask with constants. Blur lowers the warping error too, so the sharpness stands beside it."""
        if (translator := who.street_hd) is None:
            return
        for constant in (None, *CONSTANT_MASKS):
            with patch.object(translator, "fixed_mask", constant):
                videos = [(Measured(video_of(who.model, maps.classes, maps.fps).frames), maps.real) for maps in self._filmed]
            scores = {
                "warping": np.mean([video.warping_error / real.warping_error for video, real in videos]),
                "sharpness": np.mean([video.gradient_energy / real.gradient_energy for video, real in videos]),
            }
            show(who.name, "learned mask" if constant is None else f"mask of {constant}", scores)

    def generated(self, who: Contestant) -> None:
        """Compare with the true motion."""
        if who.checkout is None:
            videos = [video_of(who.model, truth.drive.classes, FPS).frames for truth in unseen_drives()]
            show(who.name, "generated", generated_scores(videos))

    def cars(self, who: Contestant) -> None:
        """Follow the true vehicles of the drives of street_tracks.py, without its traffic jam."""
        if who.street_hd is None:
            return
        counts: Counter[str] = Counter()
        for number, drive in enumerate(DRIVES.values()):
            if drive.traffic != "jam":
                truths = list(replace(drive, seed=number).frames(street_tracks.NUM_FRAMES, street_tracks.FIRST_FRAME))
                labels = np.stack([truth.labels for truth in truths])
                counts += street_tracks.count_errors(truths, drawn_vehicles(who.model, labels, drive.fps))
        show(who.name, "cars", street_tracks.shares_of(counts))

    def minute(self, who: Contestant) -> None:
        """Compare the first and the last second. They show other places, so the last one is also drawn without a past."""
        if who.checkout is not None:
            return
        count = round(MINUTE.fps)
        labels = np.stack([frame.labels for frame in MINUTE.frames(60 * count)])
        frames, restarted = (video_of(who.model, maps, MINUTE.fps).frames for maps in (labels, labels[-count:]))
        for which, second in {"first": frames[:count], "last": frames[-count:], "restarted last": restarted}.items():
            look = graded_look(list(second), self._stills, self._look)
            show(who.name, f"{which} second", {"sharpness": Measured(second).gradient_energy ** 0.5, "graded look": look})
        if self._pictures:
            sheet = np.hstack([np.vstack(half) for half in np.split(frames[149::150], 2)])
            images.write_png(self._pictures / f"minute {who.name}.png", sheet)

    def speed(self, who: Contestant) -> None:
        """Time one frame and all frames; their difference is the time of the further frames."""
        self._speed(who, "speed")
        if who.checkout is None:
            self._speed(who, "speed, rain at night", ("--weather", "rain", "--light", "night"))

    def sizes(self, who: Contestant) -> None:
        """Time other sizes, and count the frames that a stream gets."""
        self._speed(who, "speed at 512x256", stride=2)
        self._speed(who, "speed at 2048x1024", stride=0.5)
        with tempfile.TemporaryDirectory() as scratch:
            join_drives(self._root, Path(scratch))
            line = ["-m", "vidgen", "--json", "-q", "live", str(who.path), f"--source={scratch}/labels", "-o", f"{scratch}/out.mp4"]
            answer = json.loads(subprocess.check_output([sys.executable, "-P", *line], env=environment_of(who.checkout)))
        show(who.name, "live", {name: answer[name] for name in ("mean_frames_per_second", "latency_ms_median", "skipped")})

    def _speed(self, who: Contestant, title: str, options: Sequence[str] = (), stride: float = 1) -> None:
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(scratch)
            join_drives(self._root, folder, stride)
            _, first, whole = (
                timed_translation(who.path, f"{folder / 'labels'}{part}", folder, who.checkout, options)
                for part in ("[0:1]", "[0:1]", "")
            )
        count = whole.num_frames - first.num_frames
        scores = {
            "frames a second": count / (whole.seconds - first.seconds),
            "CPU s a frame": (whole.cpu_seconds - first.cpu_seconds) / count,
            "s for one frame": first.seconds,
            "CPU s for one frame": first.cpu_seconds,
            "MiB": whole.peak_mib,
        }
        show(who.name, title, scores)


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="+", type=Path)
    parser.add_argument("--real", type=Path, required=True)
    parser.add_argument("--maps", nargs="+", default=(), help="label maps of further drives")
    parser.add_argument("--before", type=Path, help="another checkout of vidgen")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument(
        "--ablate", action="store_true", help="rows for the first model without its mask, and without carried places"
    )
    parser.add_argument("--pictures", type=Path, help="a folder for frames and consecutive crops")
    options = parser.parse_args()
    benchmark = Benchmark(options.real, list(map(read_maps, options.maps)), options.pictures)

    contestants = [Contestant(path.stem, path) for path in options.models]
    if options.before:
        contestants.append(Contestant("before", Path("street-hd"), options.before))
    for who in contestants:
        for part in options.parts:
            getattr(benchmark, part)(who)
    if options.ablate:
        without_mask, unplaced = (Contestant(f"without {part}", options.models[0]) for part in ("mask", "carried places"))
        without_mask.street_hd.fixed_mask, unplaced.street_hd.network.carries_places = 1.0, False
        for who in (without_mask, unplaced):
            for part in (part for part in options.parts if part in ("real", "generated")):
                getattr(benchmark, part)(who)
    if "lasting" in options.parts:
        benchmark.transients_of_the_footage()
    if "generated" in options.parts:
        show("true frames", "generated", generated_scores([truth.drive.real.frames for truth in unseen_drives()]))


if __name__ == "__main__":
    main()
