"""Count how often the check of label maps corrects or refuses a fault, and how often it doubts sound maps.

The maps of labeled clips are spoiled in several ways, and also drawn roughly, which is no fault. Thresholds are chosen on the
`tuning` clips, and every third clip is only `judged`. Labeled stills are each checked alone.

    python tools/benchmarks/bench_label_checks.py DATA --clips judged
"""

import argparse
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

import cv2
import numpy as np
from paired_tasks import dark_and_noisy

from vidgen.media import labels
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.sources import ArraySource
from vidgen.training.data.sequences import Sequence, with_alignment
from vidgen.training.survey.pair_checks import PairCheck, check_label_maps

SIZE, NUM_FRAMES, NUM_SPARE_FRAMES = (270, 480), 20, 8
_TABLE = labels.plain(256, ())

Labeled = tuple[np.ndarray, np.ndarray]
"""Frames, uint8 [T,H,W,3], and their classes, uint8 [T,H,W]."""


def labeled_clips(data: Path) -> Iterator[tuple[Path, Path]]:
    """Yield the places of frames and of their label maps."""
    yield from ((clip / "clip.mp4", clip / "masks") for clip in sorted(data.glob("davis/*")))
    for name in ("camvid", "cityscapes_drives", "face"):
        yield from ((clip, data / name / "labels" / clip.name) for clip in sorted(data.glob(f"{name}/images/*")))


def labeled_stills(data: Path) -> Iterator[tuple[Path, Path]]:
    """Yield the places of photos and of their label maps."""
    for photos, maps in (("camvid_stills/train", "camvid_stills/trainannot"), ("kitti/images", "kitti/labels")):
        yield from zip(sorted((data / photos).iterdir()), sorted((data / maps).iterdir()), strict=True)


def _part(places: Iterator[tuple[Path, Path]], name: str) -> list[tuple[Path, Path]]:
    return [place for number, place in enumerate(places) if (number % 3 == 0) == (name == "judged")]


def read(frames: Path, maps: Path) -> Labeled:
    """Return the beginning of a labeled clip."""
    pictures, source, count = open_source(frames), open_source(maps, kind="labels"), NUM_FRAMES + NUM_SPARE_FRAMES
    count = min(count, source.count())
    stored = np.stack([frame.pixels if frame.pixels.ndim == 2 else frame.pixels[..., 1] for frame in source.between(0, count)])
    classes = np.stack([resize_labels(ids.astype(np.uint8), SIZE) for ids in stored])
    return np.stack([resize_image(frame.pixels, SIZE) for frame in pictures.between(0, count)]), classes


def _each(change: Callable[[np.ndarray], np.ndarray], maps: np.ndarray) -> np.ndarray:
    return np.stack(list(map(change, maps)))


def _boxed(classes: np.ndarray) -> np.ndarray:
    """Replace each class by the box around it, the largest first."""
    boxes = np.zeros_like(classes)
    for label, _ in Counter(classes[::4, ::4].ravel().tolist()).most_common():
        x, y, width, height = cv2.boundingRect((classes == label).astype(np.uint8))
        boxes[y : y + height, x : x + width] = label
    return boxes


def _shifted(maps: np.ndarray, x: int, y: int) -> np.ndarray:
    matrix = np.array([[1.0, 0, x], [0, 1, y]])
    return _each(
        lambda ids: cv2.warpAffine(ids, matrix, SIZE[::-1], flags=cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE), maps
    )


def cases(frames: np.ndarray, maps: np.ndarray, other: np.ndarray) -> Iterator[tuple[str, np.ndarray, np.ndarray]]:
    """Yield each case with its frames and maps."""
    yield "sound", frames, maps
    yield "sound, drawn 6 pixels too wide", frames, _each(lambda ids: cv2.dilate(ids, np.ones((13, 13), np.uint8)), maps)
    yield "sound, rounded to blobs", frames, _each(lambda ids: cv2.medianBlur(ids, 31), maps)
    yield "sound, as boxes", frames, _each(_boxed, maps)
    yield "sound, dark and noisy footage", dark_and_noisy(frames), maps
    yield "maps 1 frame early", frames, maps[1:]
    yield "maps 3 frames late", frames[3:], maps
    yield "maps 8 frames early", frames, maps[8:]
    yield "2 frames dropped", np.delete(frames, [10, 11], axis=0), maps
    yield "shifted by 8 and 5 pixels", frames, _shifted(maps, 8, -5)
    yield "another clip", frames, other


def _clip(frames: np.ndarray, maps: np.ndarray) -> Sequence:
    count = min(NUM_FRAMES, len(frames))
    return Sequence("clip", ArraySource(frames[:count]), {"labels": ArraySource(maps[:count])}, 0, count)


def _is_right(case: str, found: PairCheck, clip: Sequence, truth: Labeled) -> bool:
    """Whether sound maps pass, unrelated ones are refused, and each of the others gets its own frame, within 2 pixels."""
    is_refused = any(doubt.kind == "fault" for doubt in found.doubts)
    if case.startswith("sound") or case == "another clip":
        return is_refused if case == "another clip" else not found.doubts
    if case.startswith("shifted"):
        moves = [np.array(part.matrix or np.zeros((2, 3)))[:, 2] for part in found.alignment.get("clip", ()) if not part.offset]
        return not is_refused and len(moves) == 1 and np.abs(moves[0] - (-8, 5)).max() <= 2
    right = {(frame.tobytes(), ids.tobytes()) for frame, ids in zip(*truth, strict=True)}
    pairs = (pair.values() for part in with_alignment([clip], found.alignment) for pair in part.frames())
    return not is_refused and all((frame.pixels.tobytes(), ids.pixels.tobytes()) in right for frame, ids in pairs)


def count_reports(clips: dict[str, Labeled]) -> None:
    """Print for each case how many clips are corrected, refused or passed, and how often that is right."""
    counts: dict[str, Counter[str]] = {}
    maps_of = [maps for _, maps in clips.values()]
    others = [*maps_of[1:], maps_of[0]]
    for (name, truth), other in zip(clips.items(), others, strict=True):
        for case, frames, maps in cases(*truth, other):
            clip = _clip(frames, maps)
            found = check_label_maps([clip], _TABLE)
            kinds, is_right = {doubt.kind for doubt in found.doubts}, _is_right(case, found, clip, truth)
            outcome = "refused" if "fault" in kinds else "corrected" if kinds else "passed"
            counts.setdefault(case, Counter()).update({"clips": 1, outcome: 1, "right": int(is_right)})
            if not is_right:
                print(f"{name}, {case}: {outcome}", *(doubt.text for doubt in found.doubts), sep="; ", flush=True)
    print("| case | clips | corrected | refused | passed | right |\n|---|---|---|---|---|---|")
    for case, count in counts.items():
        print("|", case, *(f"| {count[key]}" for key in ("clips", "corrected", "refused", "passed", "right")), "|")


def count_stills(stills: list[Labeled]) -> None:
    """Print how many stills are doubted with their own map, and how many are refused with that of another."""
    num_doubted = sum(bool(check_label_maps([_clip(*still)], _TABLE).doubts) for still in stills)
    wrong = (_clip(frame, stills[number - len(stills) // 2][1]) for number, (frame, _) in enumerate(stills))
    num_refused = sum(any(doubt.kind == "fault" for doubt in check_label_maps([clip], _TABLE).doubts) for clip in wrong)
    print(f"of {len(stills)} stills, {num_doubted} are doubted with their own map, and {num_refused} refused with another")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "data", type=Path, help="a folder with davis/, camvid/, cityscapes_drives/, face/, camvid_stills/ and kitti/"
    )
    parser.add_argument("--clips", choices=("tuning", "judged"), default="judged")
    options = parser.parse_args()
    cv2.setNumThreads(1)
    count_reports({str(maps): read(frames, maps) for frames, maps in _part(labeled_clips(options.data), options.clips)})
    count_stills([read(frame, ids) for frame, ids in _part(labeled_stills(options.data), options.clips)])
