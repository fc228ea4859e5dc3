"""Divides a misaligned clip into parts that match, each with the offset and the displacement that make it so.

The first misalignment is undone from its frame on, and the rest is checked again. So every correction is verified.
"""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from vidgen.media.imaging.registration import Displacement, find_displacement
from vidgen.media.sampling import spread_over
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.data.settings import AlignedPart
from vidgen.training.survey.alignment import Misalignment, input_of

_MOST_CORRECTIONS = 8
"""A clip that needs more has another frame rate or another camera."""
_UNSURE_FRAMES = 1
"""On either side of a change within a clip. Its frame is not always found exactly."""
_NUM_REGISTERED = 5
_NOISE_PIXELS = 0.75
"""Registration is no more exact than this between pictures that look different."""


@dataclass(frozen=True)
class Correction:
    """What is left of a clip.

    Attributes:
        parts: those that match once they are aligned.
        misalignments: what was found, in order. Each offset is relative to the part before it.
        num_unrelated: how many pairs are left out because they show different things.
    """

    parts: tuple[AlignedPart, ...]
    misalignments: tuple[Misalignment, ...]
    num_unrelated: int


def corrected(
    clip: Clip, found: Misalignment, find: Callable[[Clip], Misalignment | None], *, is_measured: bool = False
) -> Correction | None:
    """Correct a clip whose first misalignment is known. Return None if that fails, or costs more than half of its related pairs.

    Args:
        find: gives the first misalignment of a part.
        is_measured: whether its displacements are shifts that hold for a whole part. Otherwise, several frames are registered.
    """
    parts: list[AlignedPart] = []
    misalignments: list[Misalignment] = []
    rest: AlignedPart | None = AlignedPart()
    view: Clip | None = clip
    fault: Misalignment | None = found
    num_unrelated = 0
    while rest is not None and view is not None and fault is not None:
        if len(misalignments) == _MOST_CORRECTIONS or fault.may_be_larger:
            return None
        misalignments.append(fault)
        is_at_start, stop = fault.first == view.first, view.first + view.num_frames
        unsure = 0 if is_at_start or fault.is_unrelated else _UNSURE_FRAMES
        if fault.first - unsure > view.first:
            parts.append(rest.model_copy(update={"stop": fault.first - unsure}))
        if fault.is_unrelated:
            num_unrelated += (stop if fault.last is None else fault.last + 1) - fault.first
            rest = None if fault.last is None else rest.model_copy(update={"first": fault.last + 1})
        else:
            without_partner = max(0, -fault.offset)  # the inputs whose targets were dropped
            first = rest.first if is_at_start and not parts else fault.first + without_partner + unsure
            rest = AlignedPart(first=first, offset=rest.offset + fault.offset, matrix=rest.matrix)
            if fault.displacement:
                rest = _shifted(rest, fault.displacement.shift) if is_measured else _registered(clip, rest, fault.last)
        view = None if rest is None else clip.aligned(rest)
        fault = None if view is None else find(view)
    if rest is not None and view is not None:
        parts.append(rest)
    num_kept = sum(part.num_frames for part in map(clip.aligned, parts) if part is not None)
    if 2 * num_kept < clip.num_frames - num_unrelated:
        return None
    return Correction(tuple(parts), tuple(misalignments), num_unrelated)


def _shifted(part: AlignedPart, shift: np.ndarray) -> AlignedPart:
    (_, _, x), (_, _, y) = part.matrix or np.zeros((2, 3))
    return part.model_copy(update={"matrix": ((1.0, 0.0, float(x + shift[0])), (0.0, 1.0, float(y + shift[1])))})


def _registered(clip: Clip, part: AlignedPart, last: int | None) -> AlignedPart:
    """Give a part the median displacement of its frames up to `last`. One that is nearly a shift by whole pixels becomes that."""
    in_time = part.model_copy(update={"matrix": None})
    if (view := clip.aligned(in_time)) is None:
        return part
    count = view.num_frames if last is None else int(np.clip(last + 1 - view.first, 1, view.num_frames))
    pairs = (view.read(index).values() for index in spread_over(range(count), _NUM_REGISTERED))
    matrix = np.median([find_displacement(given.pixels, target.pixels).matrix for target, given in pairs], axis=0)
    size = input_of(clip).size
    shift = Displacement(matrix, size).shift.round()
    if Displacement(matrix - np.column_stack([np.zeros((2, 2)), shift]), size).largest_move < _NOISE_PIXELS:
        if not shift.any():
            return in_time
        matrix = np.column_stack([np.eye(2), shift])
    return part.model_copy(update={"matrix": tuple(map(tuple, (matrix.round(5) + 0.0).tolist()))})
