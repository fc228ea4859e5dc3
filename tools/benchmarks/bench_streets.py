"""Measure street models on drives that they never saw.

    python tools/benchmarks/bench_streets.py street --drive data/cityscapes_drives --before CHECKOUT --ablate --like town/0053.mp4
    python tools/benchmarks/bench_streets.py street --drive data/roads/held_out --scores look --grade data/roads/train/images
    python tools/benchmarks/bench_streets.py street runs/camvid --stills CamVid/test CamVid/testannot --grade CamVid/train --untuned

--drive has images/, labels/ and perhaps instances/, each with the frames of a drive or with a folder for each of several. Without
images/, only sheets are made. The score "objects" needs the package timm. The look distance is that of all drives together,
and can only be compared at the same number of frames.
"""

import argparse
import copy
import inspect
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from unittest.mock import patch

import cv2
import numpy as np
import torch
from street_scores import ABOVE_THE_HOOD, Measured, motion_scores, objects_found, road_scores, similarity

import vidgen
from vidgen.evaluation.look import graded_look_tokens, grading_curves, look_distance, look_tokens
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.imaging.masks import overlap
from vidgen.media.label_recognition import LabelReader
from vidgen.media.label_roles import is_kind_of
from vidgen.media.sampling import spread_over
from vidgen.models.vid2vid.generators.enhancer import Enhancer

MAX_FRAMES = 60
SCORES = ("motion", "road", "look", "similarity", "objects", "consistency")
LOOK_STRIDE, NUM_GRADING_FRAMES = 5, 16
TABLE = labels.named("cityscapes_lanes")

Result = tuple[np.ndarray, float, np.ndarray]
"""Frames, the CPU seconds of one, and where signs and lights were drawn."""


def _without(part: str, replacement: object) -> Callable[[], AbstractContextManager[object]]:
    return partial(patch, part, replacement)


ABLATIONS = {
    "no generator": _without("vidgen.streets.translation.session.StreetSession._generated", lambda _, painting: painting.image),
    "no textures": _without("vidgen.models.vid2vid.generators.enhancer._TEXTURE_CONTRAST", 0.0),
    "no learned flow": _without("vidgen.models.vid2vid.blocks.flow_head.FlowHead.forward", lambda _, now, before: 0 * now[:, :2]),
    "no mask": _without("vidgen.models.vid2vid.generators.enhancer.occlusion_mask", lambda logit, *_: torch.ones_like(logit)),
    "no instances": _without("vidgen.streets.translation.session.StreetSession._instances_of", lambda *_: None),
    "no camera": _without("vidgen.models.geometry.odometry.Odometry.fit", lambda _, match, last: last),
    "no shading": _without("vidgen.streets.drawing.painter.cast_shadows", lambda *_: None),
}
SKIPPED_IF_PLAIN = ("no textures", "no learned flow")
"""A plain generator, such as the included one, runs without these parts anyway."""
EARLIER_NAMES = {"no network": "no generator", "no outline filter": "no mask"}


@dataclass(frozen=True)
class Drive:
    """The maps of a drive, as Cityscapes' ids [T,H,W], and its real frames, if it has any."""

    name: str
    classes: np.ndarray
    instances: np.ndarray | None
    real: Measured | None


def drives_in(root: Path) -> Iterator[Drive]:
    """The first frames of each drive."""
    table_file = root / "labels.table.json"
    table = labels.find(str(table_file)) if table_file.is_file() else None
    for folder in [path for path in sorted((root / "labels").iterdir()) if path.is_dir()] or [root / "labels"]:
        name = folder.relative_to(root / "labels")
        yield read_drive(name.name or root.name, root / "images" / name, folder, root / "instances" / name, table)


def read_drive(name: str, photos: Path, maps: Path, objects: Path | None = None, table: labels.LabelTable | None = None) -> Drive:
    """Up to `MAX_FRAMES` of some folders."""
    source, reader = open_source(maps, kind="labels"), LabelReader(TABLE, table)
    reader.inspect(source)
    classes = np.stack([reader.read(frame).clip(min=0) for frame in source.read(0, min(MAX_FRAMES, source.count()))])
    instances = None if objects is None else _frames(objects, len(classes), kind="labels")
    real = _frames(photos, len(classes))
    return Drive(name, classes.astype(np.uint8), instances, None if real is None else Measured(real))


def _frames(folder: Path, count: int, **opening: str) -> np.ndarray | None:
    return np.stack([frame.pixels for frame in open_source(folder, **opening).read(0, count)]) if folder.is_dir() else None


def translated(model: vidgen.Model, classes: np.ndarray, instances: np.ndarray | None, seed: int, **options: str) -> Result:
    """Translate a drive. The source of this function also runs in the other checkout."""
    from vidgen.streets.canvas import Canvas

    def draw(canvas: Canvas, plan: object, original: Callable | None = vars(Canvas).get("draw")) -> object:  # noqa: B008
        painting = original(canvas, plan)
        signs.append(model.library.is_kind_of("sign")[painting.labels])
        return painting

    table = vidgen.media.labels.named("cityscapes_lanes" if classes.max() > 34 else "cityscapes")
    further = {} if instances is None else {"instances": instances}
    signs, started = [], time.process_time()
    with patch.object(Canvas, "draw", draw, create=True):
        frames = list(
            model.translate(classes, options=vidgen.inference.model.Options(seed=seed, table=table, **options), **further)
        )
    return np.stack(frames), (time.process_time() - started) / len(frames), np.array(signs)


def translate_all(model: vidgen.Model, maps: list[tuple[np.ndarray, np.ndarray | None]], seed: int, **options: str) -> list[Result]:
    """Translate labels and instances of several drives, each with another seed. This also runs in the other checkout."""
    translated(model, maps[0][0][:2], None, seed)  # kernels are compiled on first use
    takes_instances = (model.library is not None and model.kind == "vid2vid") or any(
        item.name == "instances" for item in model.inputs
    )
    return [
        translated(model, ids, objects if takes_instances else None, seed + index, **options)
        for index, (ids, objects) in enumerate(maps)
    ]


def translated_by(checkout: Path, model: str, drives: list[Drive], seed: int, **options: str) -> list[Result]:
    """`translate_all` by another version of vidgen."""
    program = (
        "import sys, time, vidgen, numpy as np\nfrom unittest.mock import patch\n"
        f"{inspect.getsource(translated)}\n{inspect.getsource(translate_all)}\n"
        f"files = [np.load(f'{{index}}.npz') for index in range({len(drives)})]\n"
        "maps = [(file['classes'], file.get('instances')) for file in files]\n"
        f"for index, result in enumerate(translate_all(vidgen.Model.load(sys.argv[1], threads=1), maps, {seed}, **{options!r})):\n"
        "    np.savez(f'{index}.npz', *result)"
    )
    with tempfile.TemporaryDirectory() as folder:
        files = [Path(folder, f"{index}.npz") for index in range(len(drives))]
        for file, drive in zip(files, drives, strict=True):
            np.savez(file, classes=drive.classes, **({} if drive.instances is None else {"instances": drive.instances}))
        subprocess.run(
            [sys.executable, "-c", program, os.path.abspath(model) if os.path.exists(model) else model],
            cwd=folder,
            env=os.environ | {"PYTHONPATH": str(checkout.resolve())},
            check=True,
        )
        return [(result["arr_0"], float(result["arr_1"]), result["arr_2"]) for result in map(np.load, files)]


def grade(results: list[Result], photos: Path) -> list[Result]:
    """Give all results together the color histograms of some photos: the plain baseline of a look."""
    files = sorted(file for file in photos.rglob("*") if file.suffix in (".png", ".jpg"))
    curves = grading_curves((frames[-1] for frames, *_ in results), map(images.read_image, spread_over(files, NUM_GRADING_FRAMES)))
    return [(np.stack([cv2.LUT(frame, curves) for frame in frames]), *rest) for frames, *rest in results]


def without_fine_tuning(model: vidgen.Model) -> vidgen.Model:
    """Return a street model with the included generator in place of its own."""
    other = copy.copy(model)
    generator = replace(vidgen.load("street")._generator(), class_names=model.library.class_names)
    other._generator = lambda: generator
    return other


def has_plain_generator(model: vidgen.Model) -> bool:
    """Tell whether a street model skips its learned textures and its learned flow."""
    return any(isinstance(module, Enhancer) and module.is_plain for module in model.translator.modules())


def variants(options: argparse.Namespace) -> dict[str, Callable[[list[Drive]], list[Result]]]:
    """The rows of the table."""

    def run(model: vidgen.Model, ablation: Callable[[], AbstractContextManager[object]], drives: list[Drive]) -> list[Result]:
        with ablation():
            return translate_all(model, [(drive.classes, drive.instances) for drive in drives], options.seed, **weather)

    weather = {"weather": options.weather} if options.weather else {}
    models = {name: vidgen.Model.load(name, threads=1) for name in options.model}
    first = next(iter(models.values()))
    rows = {Path(name).stem: partial(run, model, nullcontext) for name, model in models.items()}
    for name in () if options.ablate is None else options.ablate or ABLATIONS:
        if name in SKIPPED_IF_PLAIN and has_plain_generator(first):
            print(f"{name}: left out, since the generator of {options.model[0]} does not use this part", file=sys.stderr)
            continue
        rows[name] = partial(run, first, ABLATIONS[EARLIER_NAMES.get(name, name)])
    if options.grade:
        rows["graded"] = lambda drives: grade(run(first, nullcontext, drives), options.grade)
        rows["graded canvas"] = lambda drives: grade(run(first, ABLATIONS["no generator"], drives), options.grade)
    if options.untuned:
        rows["not fine-tuned"] = partial(run, without_fine_tuning(models[options.model[-1]]), nullcontext)
    for footage in options.like:
        rows[f"like {footage.stem}"] = partial(run, vidgen.street_like(footage, model=first), nullcontext)
    if options.before:
        checkout, model, *_ = *options.before, "street"
        rows["before"] = partial(translated_by, Path(checkout), model, seed=options.seed, **weather)
    return rows


def scores_of(frames: np.ndarray, drive: Drive, wanted: list[str]) -> dict[str, float]:
    """A row of the table."""
    if drive.real is None:
        return {}
    result = Measured(frames)
    scores = motion_scores(result, drive.real, drive.classes, TABLE.names) if "motion" in wanted else {}
    if "road" in wanted:
        scores |= road_scores(result, drive.real, drive.classes == TABLE.names.index("road"))
    if "consistency" in wanted:
        scores |= {
            f"{name} less real": (getattr(result.report, name) or np.nan) - getattr(drive.real.report, name)
            for name in ("steadiness", "consistency")
        }
        print(*result.report.findings, sep="\n")
    if "similarity" in wanted:
        scores["similarity"] = similarity(result, drive.real)
    if "objects" in wanted:
        scores["objects"] = objects_found(result, drive.real)
    return scores


def sign_score(signs: np.ndarray, drive: Drive) -> dict[str, float]:
    """Compare drawn signs and lights with the given ones, above the hood."""
    if signs.shape != drive.classes.shape:
        return {}
    rows = slice(int(ABOVE_THE_HOOD * signs.shape[1]))
    return {"sign IoU": overlap(signs[:, rows], is_kind_of(TABLE.names, "sign")[drive.classes[:, rows]])}


def sheet(frames: np.ndarray) -> np.ndarray:
    """Four frames at full size; below them slices through time of a road's column and a facade's row."""
    count, height, width, _ = frames.shape
    stills = frames[np.linspace(0, count - 1, 4).astype(int)]
    slices = (frames[:, :, width * 3 // 5].swapaxes(0, 1), frames[:, height // 3])
    last_row = [cv2.resize(np.ascontiguousarray(one), (width, height // 2)) for one in slices]
    return np.vstack([np.hstack(stills[:2]), np.hstack(stills[2:]), np.hstack(last_row)])


def show(variant: str, drive: str, scores: dict[str, float]) -> None:
    """Print a row."""
    print(variant, drive, *(f"{name} {value:.3f}" for name, value in scores.items()), sep=" | ", flush=True)


def stills_of(videos: Iterable[np.ndarray]) -> list[np.ndarray]:
    """Return the frames by which the look of some videos is measured."""
    return [frame for video in videos for frame in video[::-LOOK_STRIDE]]


def look_of(videos: Iterable[np.ndarray]) -> torch.Tensor:
    """Return the `look_tokens` of some frames of each video, counted from its end."""
    return look_tokens(stills_of(videos))


def graded_look_of(results: list[Result], drives: list[Drive]) -> torch.Tensor:
    """Return the same after a plain grade, which gives all results together the color histograms of the real frames."""
    return graded_look_tokens(stills_of(frames for frames, *_ in results), stills_of(drive.real.frames for drive in drives))


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model", nargs="+")
    parser.add_argument("--drive", type=Path, action="append", default=[])
    parser.add_argument("--stills", type=Path, nargs=2, metavar=("IMAGES", "LABELS"), help="translate each of these maps alone")
    parser.add_argument("--like", type=Path, action="append", default=[], help="a row with the look of this drive")
    parser.add_argument("--before", nargs="+", metavar=("CHECKOUT", "MODEL"), help="a row for another version of vidgen")
    parser.add_argument("--grade", type=Path, metavar="PHOTOS", help="rows for the first model and its canvas in these colors")
    parser.add_argument("--untuned", action="store_true", help="a row for the last model's library with the included generator")
    parser.add_argument("--ablate", nargs="*", choices=[*ABLATIONS, *EARLIER_NAMES], help="a row without each of these parts")
    parser.add_argument("--scores", nargs="*", choices=SCORES, default=SCORES)
    parser.add_argument("--no-instances", action="store_true", help="leave out the instance maps in all rows")
    parser.add_argument("--weather")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--sheets", type=Path)
    options = parser.parse_args()
    drives = [drive for root in options.drive for drive in drives_in(root)]
    drives = [replace(drive, instances=None) for drive in drives] if options.no_instances else drives
    stills = None if options.stills is None else read_drive("stills", *options.stills)
    has_look = "look" in options.scores
    real_look = (
        look_of(drive.real.frames for drive in drives) if has_look and drives and all(drive.real for drive in drives) else None
    )
    real_look_of_stills = look_tokens(stills.real.frames) if has_look and stills else None
    for variant, run in variants(options).items():
        rows, results = [], run(drives) if drives else []
        for drive, (frames, seconds, signs) in zip(drives, results, strict=True):
            rows.append(scores_of(frames, drive, options.scores) | sign_score(signs, drive) | {"CPU s a frame": seconds})
            show(variant, drive.name, rows[-1])
            if options.sheets:
                images.write_png(options.sheets / f"{drive.name} {variant}.png", sheet(frames))
        if rows:
            names = max(rows, key=len)  # a drive without real frames has no scores
            show(variant, "mean", {name: float(np.nanmean([row.get(name, np.nan) for row in rows])) for name in names})
        if real_look is not None:
            looks = {"look distance": look_of(frames for frames, *_ in results), "graded": graded_look_of(results, drives)}
            show(variant, "all", {name: look_distance(tokens, real_look) for name, tokens in looks.items()})
        if stills is not None:
            alone = run([Drive("still", classes[None], None, None) for classes in stills.classes])
            frames = np.concatenate([frame for frame, *_ in alone])
            scores = scores_of(frames, stills, [name for name in options.scores if name == "similarity"])
            if real_look_of_stills is not None:
                scores["look distance"] = look_distance(look_tokens(frames), real_look_of_stills)
            show(variant, stills.name, scores)


if __name__ == "__main__":
    main()
