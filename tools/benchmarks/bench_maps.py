"""Measures how `vidgen deflicker` steadies label maps, depth and mattes, beside a temporal median and a frozen map.

    python tools/benchmarks/bench_maps.py DATA [labels|truth|depth|matte|speed]... [--clips tuning|held-out|all]

Steadiness is measured with the learned flow, which the filter does not use. A third of the clips was held out while the filter was
designed. DATA has the folders cityscapes_drives, camvid, depth_clips and davis.
"""

import argparse
import itertools
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np

from flow.engines import create_engine
from flow.files import write_flow
from vidgen.app.commands.deflicker import Deflicker
from vidgen.app.commands.functions import call
from vidgen.editing.map_steadying.clips import steadied
from vidgen.evaluation.inputs import as_tensor
from vidgen.evaluation.map_scores.measuring import evaluate_maps
from vidgen.evaluation.map_scores.tallies import MeanIou
from vidgen.evaluation.report import aligned
from vidgen.media.frames import open_source
from vidgen.media.imaging.motion import fine_flow, reduced
from vidgen.media.layers import MapKind
from vidgen.media.maps import open_maps
from vidgen.media.sources import ArraySource
from vidgen.models.runtime import limit_threads

CLIPS = {
    "labels": {"tuning": ("aachen0", "aachen2"), "held-out": ("aachen4",)},
    "truth": {"tuning": ("[:53]",), "held-out": ("[53:]",)},
    "depth": {"tuning": ("camel", "horsejump-high", "scooter-black"), "held-out": ("kite-walk",)},
    "matte": {"tuning": ("bmx-trees", "dog", "parkour", "kite-surf"), "held-out": ("car-shadow", "cows")},
}
THIN_IN_CITYSCAPES, THIN_IN_CAMVID = (17, 19, 20), (2, 6)
"""Poles, lights and signs."""
COMMON_PIXELS = 100
"""In a frame, on average. TC rises by several points whenever a class of a few stray pixels goes entirely."""
MAX_FRAMES, MATTE_HEIGHT = 40, 240
Row = dict[str, float | None]


def temporal_median(maps: np.ndarray, kind: MapKind) -> np.ndarray:
    """Return the median of five frames at each pixel, without flow; of ids, the most frequent."""
    padded = np.pad(maps, ((2, 2), (0, 0), (0, 0)), "reflect")
    windows = [padded[index : index + 5][[2, 1, 3, 0, 4]] for index in range(len(maps))]  # the nearest wins a tie
    if kind != "labels":
        return np.stack([np.median(window, axis=0) for window in windows])
    winners = (np.stack([(window == one).sum(axis=0, dtype=np.uint8) for one in window]).argmax(axis=0) for window in windows)
    return np.stack([np.take_along_axis(window, winner[None], 0)[0] for window, winner in zip(windows, winners, strict=True)])


def versions(maps: np.ndarray, footage: np.ndarray, kind: MapKind) -> Iterator[tuple[str, np.ndarray]]:
    """Yield the maps as they came, steadied, and after the two baselines."""
    yield "input", maps
    yield "deflicker", np.stack(list(steadied(open_maps(maps, kind), ArraySource(footage)))).astype(maps.dtype)
    yield "median", temporal_median(maps, kind).astype(maps.dtype)
    yield "frozen", np.repeat(maps[:1], len(maps), axis=0)


def read_footage(where: str) -> np.ndarray:
    """Read frames as [T,H,W,3]."""
    return np.stack([frame.pixels for frame in open_source(where)])


def scorer(footage: np.ndarray, kind: MapKind, folder: Path, common: Sequence[int] = ()) -> Callable[..., Row]:
    """Estimate the learned flow once, and return a function from maps to their scores."""
    engine = create_engine("learned")
    for index, pair in enumerate(itertools.pairwise(footage)):
        write_flow(folder / f"{index:03d}.flo", engine(*(2 * as_tensor(frame) - 1 for frame in pair))[0])

    def scores(maps: np.ndarray, truth: np.ndarray | None = None) -> Row:
        source = None if kind == "labels" else footage
        report = evaluate_maps(maps, kind=kind, source=source, target=truth, flow_files=folder)
        row = {key: report[key] for key in report.metrics}
        if report.maps is not None and common:
            name_of = open_maps(maps, kind).name_of  # type: ignore[attr-defined]
            row["tc, common classes"] = float(np.mean([report.maps.classes["tc"].get(name_of(id_), 0) for id_ in common]))
        return row

    return scores


def of_labels(maps_at: str, footage_at: str, thin: Sequence[int], folder: Path) -> Iterator[tuple[str, Row]]:
    """Yield TC, also of the common classes alone, the mIoU with the input, and the thin pixels: how many there are and stay."""
    maps, footage = np.stack(list(open_maps(maps_at, "labels"))).astype(np.uint8), read_footage(footage_at)
    scores = scorer(footage, "labels", folder, np.flatnonzero(np.bincount(maps.ravel()) >= COMMON_PIXELS * len(maps)).tolist())
    for name, result in versions(maps, footage, "labels"):
        (overlap := MeanIou()).add(maps, result)
        stay, before, after = (sum(each[id_] for id_ in thin) for each in (overlap.shared, overlap.in_reference, overlap.in_other))
        yield name, scores(result) | {"miou with input": overlap.value, "thin": after / before, "thin in place": stay / before}


def of_depth(data: Path, clip: str, folder: Path) -> Iterator[tuple[str, Row]]:
    """Yield scores that do not depend on the scale, which differs between the two models."""
    place = f"{data}/depth_clips/{clip}_{{}}.mp4[:{MAX_FRAMES}]"
    maps, rival = (np.stack(list(open_maps(place.format(name), "depth"))).astype(np.uint8) for name in ("per_frame", "video_model"))
    footage = read_footage(place.format("clip"))
    scores = scorer(footage, "depth", folder)
    for name, result in (*versions(maps, footage, "depth"), ("video model", rival)):
        row = scores(result)
        row["opw by deviation"] = (row.pop("opw") or 0) / float(result.std(axis=(1, 2)).mean())
        yield name, row | {"edges": float(np.mean([sharpness(one, own) for one, own in zip(result, maps, strict=True)]))}


def sharpness(depth: np.ndarray, original: np.ndarray) -> float:
    """Return the share of the step at the original's strongest edges that is taken within 3 pixels, of that within 9."""
    narrow, wide, own = (
        cv2.morphologyEx(image, cv2.MORPH_GRADIENT, np.ones((side, side), np.uint8))
        for image, side in ((depth, 3), (depth, 9), (original, 3))
    )
    edges = own >= np.quantile(own, 0.99)
    return float(narrow[edges].mean() / wide[edges].mean())


def of_mattes(data: Path, clip: str, folder: Path) -> Iterator[tuple[str, Row]]:
    """Soften true masks, and let a patch of the subject fade or a ghost appear in every other frame on average."""
    place, cut, random = data / "davis" / clip, f"[:{MAX_FRAMES}]", np.random.default_rng(0)
    footage = np.stack([reduced(frame, MATTE_HEIGHT) for frame in read_footage(f"{place}/clip.mp4{cut}")])
    truth = np.stack([reduced(alpha, MATTE_HEIGHT) for alpha in open_maps(f"{place}/masks{cut}", "matte")])
    spoiled, (rows, columns) = truth.copy(), np.indices(truth.shape[1:])
    for alpha in spoiled:
        if random.random() < 0.5 and alpha.any():
            y, x = random.choice(np.argwhere(alpha > 0)) + random.normal(0, 10, 2)
            patch = np.exp(-(np.square(np.hypot(rows - y, columns - x) / random.uniform(8, 25)) ** 2))
            alpha += (patch * (random.integers(2) - alpha)).astype(np.float32)
    scores = scorer(footage, "matte", folder)
    for name, result in versions(spoiled, footage, "matte"):
        yield name, scores(result, truth)
    yield "truth, deflickered", scores(np.stack(list(steadied(open_maps(truth, "matte"), ArraySource(footage)))), truth)


def of_speed(data: Path, folder: Path) -> Iterator[tuple[str, Row]]:
    """Yield the CPU time of the whole command for a frame of 1024x512, and that of the flow of labels in both directions."""
    footage, labels = (f"{data}/cityscapes_drives/{part}/aachen0" for part in ("images", "labels"))
    ids, frames = np.stack(list(open_maps(labels, "labels"))), read_footage(footage)
    np.save(folder / "depth.npy", np.float32(1 + ids + np.linspace(50, 0, ids.shape[1])[:, None]))
    np.save(folder / "matte.npy", np.stack([cv2.blur(np.float32(one == 26), (5, 5)) for one in ids]))
    for kind, maps in (("labels", labels), ("depth", folder / "depth.npy"), ("matte", folder / "matte.npy")):
        started = time.process_time()
        for first, second in itertools.pairwise(frames):
            fine_flow(first, second), fine_flow(second, first)
        flow = time.process_time() - started
        call(Deflicker, clips=[maps], kind=kind, source=footage, out=folder / f"steady-{kind}{Path(maps).suffix}", threads=1)
        whole = time.process_time() - started - flow
        yield kind, {"ms of flow": 1000 * flow / len(frames), "ms in all": 1000 * whole / len(frames), "ratio": whole / flow}


def main() -> None:
    """Print a table for each part."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("parts", nargs="*", default=[*CLIPS, "speed"])
    parser.add_argument("--clips", choices=("tuning", "held-out", "all"), default="all")
    options = parser.parse_args()
    limit_threads(1)
    data = options.data
    drives, camvid = f"{data}/cityscapes_drives/{{}}/{{}}", f"{data}/camvid/{{}}/0016E5{{}}"
    parts: dict[str, Callable[[str, Path], Iterator[tuple[str, Row]]]] = {
        "labels": lambda clip, at: of_labels(drives.format("labels", clip), drives.format("images", clip), THIN_IN_CITYSCAPES, at),
        "truth": lambda clip, at: of_labels(camvid.format("labels", clip), camvid.format("images", clip), THIN_IN_CAMVID, at),
        "depth": lambda clip, at: of_depth(data, clip, at),
        "matte": lambda clip, at: of_mattes(data, clip, at),
        "speed": lambda _, at: of_speed(data, at),
    }
    for part in options.parts:
        for group, clips in CLIPS.get(part, {options.clips: ("aachen0",)}).items():
            for clip in clips if options.clips in (group, "all") else ():
                with tempfile.TemporaryDirectory() as folder:
                    rows = dict(parts[part](clip, Path(folder)))
                cells = [
                    (name, *("-" if value is None else f"{value:.4g}" for value in row.values())) for name, row in rows.items()
                ]
                print(
                    "\n".join(aligned([(f"{part} {clip} ({group})", *next(iter(rows.values()))), *cells])), end="\n\n", flush=True
                )


if __name__ == "__main__":
    main()
