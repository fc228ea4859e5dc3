"""Plants a collapse, a freeze or a repetition in sound clips, and edits real footage, which must get no such finding."""

from collections.abc import Iterator, Sequence
from itertools import cycle
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from ruins import RUINS

from vidgen.evaluation import Report
from vidgen.evaluation.inputs import pixels_of, resampled
from vidgen.evaluation.kinds import REPETITION, STANDSTILL
from vidgen.evaluation.metrics.drift import COLLAPSED
from vidgen.media.frames import open_source

RATE, NUM_FRAMES, SIZE = 4, 40, (416, 234)
MAX_ONSET_ERROR_SECONDS = 2.0
SHOTS_PER_EDIT = 4


class Case(NamedTuple):
    """A video, uint8 [T,H,W,3], with a `fault` from a frame on; or an edit, which has none."""

    name: str
    fault: str
    frames: np.ndarray
    onset: int = 0

    def is_reported(self, report: Report) -> bool:
        """Tell whether a report names the fault at about its time; of an edit, whether it names any of the three."""
        kinds = {"collapse": ["drift"], "freeze": [STANDSTILL, "frozen"], "repetition": [REPETITION]}
        if self.fault == "edit":
            return any(each.kind in (STANDSTILL, REPETITION, "drift") for each in report.findings)
        starts = [each.start for each in report.findings if each.kind in kinds[self.fault]]
        is_worst = self.fault != "collapse" or report.drift == COLLAPSED
        return is_worst and any(abs(start - self.onset / RATE) <= MAX_ONSET_ERROR_SECONDS for start in starts)


def read(path: Path) -> np.ndarray:
    """Read the start of a clip at the common rate and size."""
    frames = zip(pixels_of(resampled(open_source(path), RATE)), range(NUM_FRAMES), strict=False)
    return np.stack([cv2.resize(frame, SIZE, interpolation=cv2.INTER_AREA) for frame, _ in frames])


def planted(paths: Sequence[Path], num_collapses: int, random: np.random.Generator) -> Iterator[Case]:
    """Give each clip so many collapses within a second, two kinds of freeze and two kinds of repetition."""
    ruins = cycle(RUINS.items())
    for path in paths:
        frames, steps = read(path), np.arange(NUM_FRAMES)
        for _ in range(num_collapses):
            (name, ruin), onset = next(ruins), random.integers(10, 28)
            picture = ruin(frames[onset], random).clip(0, 255)
            wide = np.hstack([picture, picture[:, ::-1]])
            moving = np.stack([wide[:, step : step + SIZE[0]] for step in steps * random.integers(3)])
            yield Case(f"{path.stem}, {name}", "collapse", _blended(frames, moving, onset, random.integers(1, RATE + 1)), onset)
        onset = random.integers(16, 24)
        grain = random.normal(0, 4, frames.shape) * (steps > onset)[:, None, None, None]
        yield Case(f"{path.stem}, with grain", "freeze", (frames[steps.clip(0, onset)] + grain).clip(0, 255), onset)
        slowing = np.cumsum(np.clip((onset - steps) / (2 * RATE), 0, 1)) - 1
        yield Case(f"{path.stem}, slowly", "freeze", _at(frames, slowing), onset)
        period = random.integers(3, 16)
        looping = np.where(steps < onset, steps, onset - period + (steps - onset) % period)
        yield Case(f"{path.stem}, every {period} frames", "repetition", frames[looping], onset)
        yield Case(f"{path.stem}, backward", "repetition", frames[np.abs(onset - np.abs(onset - steps))], onset)


def edits(paths: Sequence[Path], random: np.random.Generator) -> Iterator[Case]:
    """Join shots of up to four seconds by cuts and dissolves. Every other video ends with a title, or fades to black."""
    title = cv2.putText(np.zeros((*SIZE[::-1], 3), np.uint8), "The End", (120, 125), cv2.FONT_HERSHEY_DUPLEX, 1.3, (255,) * 3, 2)
    endings = cycle([None, title, None, 0 * title])
    shuffled = [paths[index] for index in random.permutation(len(paths))]
    for first, ending in zip(range(0, len(paths) - 1, SHOTS_PER_EDIT), endings, strict=False):
        group = shuffled[first : first + SHOTS_PER_EDIT]
        video, *shots = [read(path)[: random.integers(2 * RATE, 4 * RATE + 1)] for path in group]
        for shot in [*shots, *([] if ending is None else [np.stack([ending] * 4 * RATE)])]:
            overlap = min(RATE * (not shot.any() or random.integers(2)), len(shot) - 1)
            before, shared = np.split(video, [len(video) - overlap])
            video = np.concatenate([before, _blended(shared, shot[:overlap], 0, overlap), shot[overlap:]])
        yield Case(", ".join(path.stem for path in group), "edit", video)


def _blended(frames: np.ndarray, others: np.ndarray, first: int, length: int) -> np.ndarray:
    shares = np.clip((np.arange(len(frames)) + 1 - first) / max(length, 1), 0, 1)[:, None, None, None]
    return (1 - shares) * frames + shares * others


def _at(frames: np.ndarray, places: np.ndarray) -> np.ndarray:
    earlier, shares = places.astype(int), (places % 1)[:, None, None, None]
    return (1 - shares) * frames[earlier] + shares * frames[earlier + 1]
