"""Count how often the check of paired video corrects or refuses a fault, and how often it doubts sound pairs.

Real clips are changed in five ways, and each pair is then spoiled in several ways. Thresholds are chosen on the `tuning` clips, and
every third clip is only `judged`. With --frames, the time and memory of surveying and checking so many pairs are measured instead.

    python tools/benchmarks/bench_pair_checks.py DATA --clips judged
    python tools/benchmarks/bench_pair_checks.py DATA --frames 10000
"""

import argparse
import itertools
import os
import re
import resource
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
from paired_tasks import SIZE, compressed, dark_and_noisy, gray

from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.sources import ArraySource
from vidgen.training.data.sequences import Sequence, with_alignment
from vidgen.training.survey import survey
from vidgen.training.survey.pair_checks import check_pairs

NUM_FRAMES, NUM_SPARE_FRAMES = 24, 12
_NUM_FILES, _NUM_SHOT_FRAMES = 50, 4


def read_clips(data: Path, part: str) -> dict[str, np.ndarray]:
    """Return the first frames of DAVIS's clips and of ordinary ones, uint8 [T,H,W,3]."""
    files = [*sorted(data.glob("davis/*/clip.mp4")), *sorted(data.glob("steadiness/clean/*.mp4"))]
    length, clips = NUM_FRAMES + NUM_SPARE_FRAMES, {}
    for number, file in enumerate(files):
        if (number % 3 == 2) == (part == "judged") and (source := open_source(file)).count() >= length:
            name = file.parent.name if file.stem == "clip" else file.stem
            clips[name] = np.stack([resize_image(frame.pixels, SIZE) for frame in source.between(0, length)])
    return clips


def cartoon(frames: np.ndarray) -> np.ndarray:
    """Flatten areas, keep few colors, and draw outlines."""
    flat = [cv2.medianBlur(frame, 7) for frame in frames]
    return np.stack([(frame // 48 * 48 + 15) * (cv2.Canny(frame, 60, 140) == 0)[..., None] for frame in flat])


def blurred(frames: np.ndarray) -> np.ndarray:
    """Blur as a fast pan does."""
    return np.stack([cv2.blur(frame, (13, 3)) for frame in frames])


def moved(frames: np.ndarray, zoom: float = 1.0, shift: tuple[int, int] = (0, 0)) -> np.ndarray:
    """Zoom around the center, and shift by (x, y)."""
    height, width = frames.shape[1:3]
    matrix = cv2.getRotationMatrix2D(((width - 1) / 2, (height - 1) / 2), 0, zoom)
    matrix[:, 2] += shift
    return np.stack([cv2.warpAffine(frame, matrix, (width, height), borderMode=cv2.BORDER_REFLECT) for frame in frames])


CHANGES: list[Callable[[np.ndarray], np.ndarray]] = [gray, dark_and_noisy, compressed, cartoon, blurred]


def spoiled(clip: np.ndarray, other: np.ndarray) -> Iterator[tuple[str, np.ndarray, str]]:
    """Yield each fault with its targets, and a regular expression for the right report."""
    yield "none", clip, "^$"
    yield "offset of 1 frame", clip[1:], "input is 1 frame behind"
    yield "offset of 12 frames", clip[12:], "input is 12 frames behind"
    yield "2 frames dropped", np.delete(clip, [14, 15], axis=0), "frame 1[345] on: the input is 2 frames behind"
    yield "shift", moved(clip, shift=(-3, 4)), "frame 0 on: the target is shifted by about x=-3, y=4 pixels;"
    yield "zoom of 3 %", moved(clip, zoom=1.03), r"frame 0 on: the target is zoomed by about \+(2\.[6-9]|3\.[0-4]) %;"
    yield "another clip", other, "frame 0 on: .* hardly any edges"


def count_reports(clips: dict[str, np.ndarray], *, is_verbose: bool) -> None:
    """Print for each fault how many pairs are corrected, refused or passed, and how many are then learned from rightly.

    That means that the targets which training gets have at least 30 dB against the true ones, or 25 dB after a zoom.
    """
    counts: dict[str, Counter[str]] = {}
    others = [*list(clips.values())[1:], next(iter(clips.values()))]
    for (name, clip), other in zip(clips.items(), others, strict=True):
        faults, truth = list(spoiled(clip, other)), ArraySource(clip[:NUM_FRAMES], name="truth")
        for change in CHANGES:
            given = ArraySource(change(clip[:NUM_FRAMES]), name="input")
            for fault, targets, expected in faults:
                pair = Sequence(name, ArraySource(targets[:NUM_FRAMES], name="target"), {"input": given}, 0, NUM_FRAMES)
                found = check_pairs([pair])
                report, kinds = " ".join(doubt.text for doubt in found.doubts), {doubt.kind for doubt in found.doubts}
                outcome = "refused" if "fault" in kinds else "corrected" if "correctable" in kinds else "passed"
                parts = with_alignment([replace(pair, inputs={"input": truth})], found.alignment)
                scores = [min(50, cv2.PSNR(*(frame.pixels for frame in each.values()))) for part in parts for each in part.frames()]
                is_sound = outcome != "refused" and min(scores) >= (25 if "zoom" in fault else 30)
                is_named = bool(re.search(expected, report))
                counts.setdefault(fault, Counter()).update({"pairs": 1, outcome: 1, "sound": is_sound, "named": is_named})
                if is_verbose and not is_sound and (outcome, fault) != ("refused", "another clip"):
                    print(f"{name}, {change.__name__}, {fault}: {outcome}, {min(scores, default=0):.0f} dB; {report}", flush=True)
    print("| fault | pairs | corrected | refused | passed | learned rightly | named exactly |\n|---|---|---|---|---|---|---|")
    for fault, count in counts.items():
        print("|", fault, *(f"| {count[key]}" for key in ("pairs", "corrected", "refused", "passed", "sound", "named")), "|")


def count_wrong_clips(clips: dict[str, np.ndarray]) -> None:
    """Print how often a clip with a wrong target is refused among three sound ones, and how often with its own."""
    counts: Counter[str] = Counter()
    shots = [clip[:_NUM_SHOT_FRAMES] for clip in clips.values()]
    for change, number in itertools.product(CHANGES, range(len(shots))):
        own, wrong, *others = (shots[(number + step) % len(shots)] for step in range(5))
        for case, target in (("wrong", wrong), ("sound", own)):
            pairs = [_pair("odd", change(own), target), *(_pair("other", change(shot), shot) for shot in others)]
            counts[case] += any(doubt.kind == "fault" for doubt in check_pairs(pairs).doubts)
    print(f"one clip in four is refused: {counts['wrong']} wrong and {counts['sound']} sound ones of {len(CHANGES) * len(shots)}")


def _pair(name: str, given: np.ndarray, target: np.ndarray) -> Sequence:
    return Sequence(name, ArraySource(target, name=name), {"input": ArraySource(given, name=name)}, 0, len(given))


def time_survey(data: Path, num_frames: int) -> None:
    """Print the CPU seconds and the peak memory for PNG files of 854x480, whose target drops a frame after two thirds."""
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(temporary)
        for index, frame in enumerate(open_source(data / "davis/camel/clip.mp4").between(0, _NUM_FILES)):
            write_png(root / f".files/noisy{index}.png", dark_and_noisy(frame.pixels))
            write_png(root / f".files/clean{index}.png", frame.pixels)
        there_and_back = [*range(_NUM_FILES), *range(_NUM_FILES - 2, 0, -1)]
        for side in ("noisy", "clean"):
            (root / side).mkdir()
            numbers = list(itertools.islice(itertools.cycle(there_and_back), num_frames + 1))
            del numbers[2 * num_frames // 3 if side == "clean" else -1]
            for index, number in enumerate(numbers):
                os.link(root / f".files/{side}{number}.png", root / side / f"{index:05}.png")
        started = time.process_time()
        clips = survey(root).sequences
        surveyed = time.process_time()
        print(*check_pairs(clips).doubts, sep="\n")
    seconds = f"survey {surveyed - started:.1f}, check {time.process_time() - surveyed:.1f} CPU seconds"
    print(f"{num_frames} pairs: {seconds}; peak memory {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10} MB")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="a folder with davis/ and steadiness/clean/")
    parser.add_argument("--clips", choices=("tuning", "judged"), default="judged")
    parser.add_argument("--frames", type=int)
    parser.add_argument("--verbose", action="store_true", help="print every wrong report")
    options = parser.parse_args()
    cv2.setNumThreads(1)
    if options.frames:
        time_survey(options.data, options.frames)
    else:
        real_clips = read_clips(options.data, options.clips)
        count_reports(real_clips, is_verbose=options.verbose)
        count_wrong_clips(real_clips)
