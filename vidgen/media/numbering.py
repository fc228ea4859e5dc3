"""What the numbers in the names of frames say: when each is shown, and which belong together."""

import logging
import statistics
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.conversion import log_once
from vidgen.media.sampling import spread_over

_MAX_MISSING = 4
"""For each frame that is there. Wider gaps lie between separate shots."""
_NUM_COMPARED, _COMPARED_SIZE = 5, (64, 64)
_CLEARLY_NEARER = 0.7
"""The ratio of two distances between pictures, below which one pairing is the right one."""


def frame_times(files: Sequence[Path]) -> list[int] | None:
    """When each file is shown by its number, in frames from the first; None if the numbers do not count frames."""
    if (numbers := paths.frame_numbers(files)) is None:
        return None
    stride = min(statistics.multimode(after - before for before, after in pairwise(numbers)))
    gaps = [(before, after) for before, after in pairwise(numbers) if after - before != stride]
    # Dates and times of day skip to the next hundred, as from 120059 to 120100.
    is_clock = all(number % 100 < 60 for number in numbers) and all(before // 100 != after // 100 for before, after in gaps)
    if is_clock or any((after - before) % stride for before, after in gaps):
        return None
    times = [(number - numbers[0]) // stride for number in numbers]
    return times if times[-1] < (1 + _MAX_MISSING) * len(times) else None


def check_same_numbers(name: str, files: Sequence[Path], other_name: str, other_files: Sequence[Path]) -> None:
    """Check that their numbers match, including gaps, or that one was renumbered; see `check_shift`.

    Raises:
        InputError: a numbered file has no partner.
    """
    missing = [
        f"{paths.few([file.name for file in alone], 3)} of {owner}"
        for owner, alone in zip((name, other_name), paths.unpaired(files, other_files), strict=True)
        if alone
    ]
    if missing:
        raise InputError(
            f"{other_name}: its file numbers do not match those of {name}; without a partner: {' and '.join(missing)}",
            hint="remove files without a partner, or renumber both",
        )
    check_shift(files, other_files)


def check_shift(files: Sequence[Path], other_files: Sequence[Path]) -> None:
    """Check that two sequences may be paired in their order, although their numbers differ.

    If the numbers are shifted and overlap, either pairing could be meant, and the pictures decide. If they cannot, only counting
    from 0 and from 1 is accepted.

    Raises:
        InputError: equal numbers would not meet, and nothing shows that one sequence was renumbered.
    """
    if (shifted := paths.first_shifted_pair(files, other_files)) is None:
        return
    pair = " with ".join(paths.display(file.name) for file in shifted)
    numbers, others = paths.frame_numbers(files) or [], paths.frame_numbers(other_files) or []
    by_number = dict(zip(others, other_files, strict=True))
    rivals = [(a, b, by_number[number]) for a, b, number in zip(files, other_files, numbers, strict=False) if number in by_number]
    if rivals and len({number - other for number, other in zip(numbers, others, strict=False)}) == 1:
        in_order, numbered = _distances(spread_over(rivals, _NUM_COMPARED))
        is_renumbered = in_order < _CLEARLY_NEARER * numbered
        if not is_renumbered and (numbered < _CLEARLY_NEARER * in_order or {numbers[0], others[0]} != {0, 1}):
            folders = " and ".join(paths.display(file.parent) for file in shifted)
            raise InputError(
                f"{folders}: their frame numbers overlap, but are shifted, which would pair {pair}",
                hint="cut both to the numbers that they share, as in FOLDER[3:], or renumber one of them",
            )
    log_once(logging.WARNING, f"inputs are numbered differently, and are paired in their order: {pair}, and so on")


def _distances(rivals: Sequence[tuple[Path, Path, Path]]) -> tuple[float, float]:
    """How much the first picture of each triple differs from the second and from the third; 0 for files that are no pictures."""

    def pattern(file: Path) -> np.ndarray:
        small = cv2.resize(images.read_native(file).shown(), _COMPARED_SIZE, interpolation=cv2.INTER_AREA).mean(axis=2)
        standardized: np.ndarray = (small - small.mean()) / (small.std() + 1)
        return standardized

    try:
        patterns = np.array([list(map(pattern, files)) for files in rivals])
    except InputError:
        return 0, 0
    in_order, numbered = np.abs(patterns[:, 1:] - patterns[:, :1]).mean(axis=(0, 2, 3))
    return in_order, numbered
