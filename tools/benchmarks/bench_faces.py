"""Count the heads that `vidgen edit --blur faces` misses, and how much of a person it blurs; prints a table.

    python tools/benchmarks/bench_faces.py FOLDER 'town.mp4[0:30]' davis/parkour/clip.mp4 ...

People are those in a folder `masks` beside a clip, as in DAVIS, or else the boxes that DETR finds in some frames. The head of an
upright person is taken to be the middle of their top. The time is that of one thread, without imports. The results stay in the
new FOLDER.
"""

import argparse
import itertools
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from street_scores import DETECTOR_ROWS, detect

import vidgen
from vidgen.media.frames import open_source
from vidgen.media.paths import split_cut
from vidgen.models.weights import hub

STRIDE = 5
"""DETR sees one in so many frames."""
MIN_SCORE = 0.9
MIN_HEIGHT_PX = 25
UPRIGHT_ASPECT = 2
HEAD_HEIGHTS, HEAD_WIDTHS = 1 / 8, 1 / 2
MIN_COVERED = 0.5
"""The blurred share of a head that is not missed."""


def main() -> None:
    """Blur a copy of each clip, so that no kept label maps are used."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("clips", nargs="+")
    options = parser.parse_args()
    options.folder.mkdir(parents=True)
    hub.load(hub.OWL_VIT)
    print("| clip | heads missed | blurred share of a person: mean | largest | CPU seconds per frame |\n" + "|---" * 5 + "|")
    for number, clip in enumerate(options.clips):
        file = split_cut(clip)[0]
        cut = clip.removeprefix(file)
        copy = shutil.copyfile(file, options.folder / f"{number}-{Path(file).name}")
        started = time.process_time()
        result = vidgen.edit(f"{copy}{cut}", options.folder / f"{number}-blurred.mp4", blur="faces", device="cpu", threads=1)
        seconds = (time.process_time() - started) / result["frames"]

        (kept_maps,) = options.folder.glob(f"{number}-*.labels.mkv")
        is_blurred = [frame.pixels > 0 for frame in open_source(kept_maps, kind="labels")]
        masks = Path(file).with_name("masks")
        people = masked_people(f"{masks}{cut}") if masks.is_dir() else detected_people(clip)
        heads, bodies = np.reshape([blurred_shares(person, is_blurred[index]) for index, person in people], (-1, 2)).T
        missed = f"{(heads < MIN_COVERED).sum()} of {np.isfinite(heads).sum()}"
        print(f"| {clip} | {missed} | {bodies.mean():.0%} | {bodies.max(initial=0):.0%} | {seconds:.2f} |", flush=True)


def masked_people(masks: str) -> Iterator[tuple[int, np.ndarray]]:
    """Yield the number of each frame that shows the subject, with its mask."""
    frames = enumerate(open_source(masks, kind="labels"))
    return ((index, frame.pixels > 0) for index, frame in frames if frame.pixels.any())


def detected_people(clip: str) -> Iterator[tuple[int, np.ndarray]]:
    """Yield the same for each person that DETR is sure of, whose mask is their box."""
    for index, frame in itertools.islice(enumerate(open_source(clip)), STRIDE // 2, None, STRIDE):
        found, size = detect(frame.pixels), frame.pixels.shape[:2]
        boxes = found.boxes[(found.names == "person") & (found.scores >= MIN_SCORE)] * size[0] / DETECTOR_ROWS
        for left, top, right, bottom in np.rint(boxes).astype(int).clip(min=0):
            if bottom - top >= MIN_HEIGHT_PX:
                person = np.zeros(size, bool)
                person[top:bottom, left:right] = True
                yield index, person


def blurred_shares(person: np.ndarray, is_blurred: np.ndarray) -> tuple[float, float]:
    """Measure the blurred share of someone's head, which is NaN unless they are upright, and that of their whole mask."""
    rows, columns = np.nonzero(person)
    height, width = np.ptp(rows) + 1, np.ptp(columns) + 1
    is_top = rows < rows.min() + HEAD_HEIGHTS * height
    is_head = is_top & (np.abs(columns - np.median(columns[is_top])) <= HEAD_WIDTHS * width / 2)
    covered = is_blurred[rows, columns]
    return covered[is_head].mean() if height >= UPRIGHT_ASPECT * width else np.nan, covered.mean()


if __name__ == "__main__":
    main()
