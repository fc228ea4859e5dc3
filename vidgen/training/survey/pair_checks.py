"""Checks whether inputs and targets show the same thing at the same place and time, and corrects or refuses those that do not."""

import functools
import itertools
import logging
import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.imaging.label_maps import is_shaded
from vidgen.media.imaging.motion import reduced
from vidgen.media.imaging.pixels import as_levels
from vidgen.media.imaging.registration import Displacement
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.sampling import spread_over
from vidgen.system import progress
from vidgen.training.data.deep_pairs import in_working_space
from vidgen.training.data.sequences import MOST_LEFT_OUT
from vidgen.training.data.sequences import Sequence as Clip
from vidgen.training.data.settings import AlignedPart, DataSettings
from vidgen.training.survey.alignment import LEAST_MOVE_PIXELS, STRONG_FIT, WINDOW_FRAMES, Misalignment, find_misalignment, input_of
from vidgen.training.survey.corrections import Correction, corrected
from vidgen.training.survey.doubts import Doubt
from vidgen.training.survey.label_alignment import OutlineSource, find_label_misalignment, needs_check
from vidgen.training.survey.scenes import LEAST_FIT, signature

log = logging.getLogger(__name__)

Alignment = dict[str, tuple[AlignedPart, ...]]

_MOST_PAIRS, _MOST_PIXELS = 1500, 200_000_000
"""Up to so many pairs, with so many pixels in their targets, every pair is compared before a training."""
_WINDOW_COST, _MOST_WINDOWS = 2 * WINDOW_FRAMES, 16
"""A window costs about as much as so many pairs, and in a video a seek besides."""
_REGISTERED_IN_CLIP, _MOST_REGISTERED = 5, 100
_MOST_DESCRIBED = 5
"""So many findings are reported. After so many faults, the check ends."""
_ABOVE_CHANCE = 1.5
"""A clip must fit its target so much better than clips fit the targets of others, with which they may share a grid or a frame."""
_MOST_MISFIT_STILLS = 0.2
"""A single label map says little, so only more than this share of unrelated ones mean a mix-up. Fewer are kept."""
_MOST_LABELED_CLIPS = 24
"""Of more labeled clips, the others are compared only if one of these is misaligned."""
_MOST_CORRECTED = 2000
"""Their alignment must fit into a configuration file."""
_UNCHECKED = "if the two sides do belong together, as a drawing and its photo may, add `set` data.is_checked=false"
_NUM_SAMPLES = 5
_SAME_RATE = 0.01
_THUMBNAIL_ROWS = 360
_GRAY_LEVELS = 2
"""A frame whose channels differ by no more than this has no color."""
_SAME_EDGES = 0.6
_EXTREME_LEVELS, _MOST_EXTREMES = 16, 0.5
"""A matte has more than this share of its pixels within so many levels of black or white."""


@dataclass(frozen=True)
class PairCheck:
    """What the check of some pairs found.

    Attributes:
        alignment: the value of `data.alignment` that corrects what is correctable.
    """

    doubts: tuple[Doubt, ...]
    alignment: Alignment


@dataclass(frozen=True)
class _Finding:
    """A clip with its first misalignment, and its correction if there is one."""

    clip: Clip
    first: Misalignment
    correction: Correction | None


def has_checked_pairs(data: DataSettings) -> bool:
    """Whether some data have images or label maps that are to be compared with their targets.

    Stored flow and further inputs would not follow a correction.
    """
    kinds = {item.kind for item in data.condition.file_inputs if item.folder is not None}
    is_comparable = data.condition.is_one_image or kinds - {"instances"} == {"labels"}
    is_wanted = data.is_checked and (data.paired_video is None or data.paired_video.is_checked)
    return is_wanted and is_comparable and not (data.unpaired or data.sources or data.flow)


def check_pairs(clips: Sequence[Clip], *, is_thorough: bool = False, may_differ: bool = False) -> PairCheck:
    """Compare the two sides of clips that have one input.

    Args:
        is_thorough: compare every pair, however many there are. By default, long footage is sampled in every clip.
        may_differ: the model also learns between sides that share few edges, such as a map and its aerial photo. Such pairs are
            corrected where that is certain, and never refused.

    Raises:
        InputError: the inputs equal their targets, or a frame cannot be read.
    """
    is_upscaled, clips = clips[0].upscale > 1, [clip.at_input_size() for clip in clips]
    places = [(clip, index) for clip in clips for index in spread_over(range(clip.num_frames), _NUM_SAMPLES)]
    samples = spread_over(places, _NUM_SAMPLES)
    pairs = [_pair(*sample) for sample in samples]
    if not (is_upscaled or may_differ) and all(itertools.starmap(np.array_equal, pairs)) and all(map(_is_unchanged, clips)):
        raise InputError(f"{input_of(clips[0]).name}: has the same pixels as {clips[0].target.name}, so there is nothing to learn")

    usual_fit = float(np.median(list(itertools.starmap(_fit, pairs))))
    are_filmed = all(map(is_shaded, itertools.chain(*pairs)))  # a night or a sky may be blank, but is no drawing
    is_lenient = may_differ and usual_fit < STRONG_FIT and not (are_filmed and usual_fit < LEAST_FIT)
    least_fit = _least_fit(clips, usual_fit)
    find = functools.partial(find_misalignment, needs_common_edges=usual_fit >= STRONG_FIT or are_filmed, least_fit=least_fit)
    search = functools.partial(_findings, clips, find, is_lenient=is_lenient)
    findings, faulty = search(is_thorough=is_thorough)
    are_sampled_stills = not is_thorough and sum(clip.num_frames for clip in clips) == len(clips) > _MOST_REGISTERED
    if findings and not (faulty or is_lenient) and are_sampled_stills:  # each needs its own correction
        findings, faulty = search(is_thorough=True)

    doubts = list(_faults(faulty) if faulty else _corrections(findings))
    if usual_fit < LEAST_FIT and not (findings or may_differ):
        log.warning("the two sides share too few edges to tell whether they match; check them with 'vidgen data preview'")
    doubts += _differing_rates(clips)
    if all(itertools.starmap(_only_loses_color, pairs)):
        doubts.append(Doubt("note", "the input has colors, but the target is gray; are they swapped?"))
    return PairCheck(tuple(doubts), _alignment(findings))


def check_label_maps(clips: Sequence[Clip], table: LabelTable | LabelReader, *, is_thorough: bool = False) -> PairCheck:
    """Compare the outlines of label maps with the edges of their frames. Maps that vidgen made of these frames need no check.

    Args:
        is_thorough: see `check_pairs`.

    Raises:
        InputError: a frame cannot be read, or a map has a value that the table lacks.
    """
    clips = [replace(clip, inputs={"labels": OutlineSource(clip.inputs["labels"], table)}) for clip in filter(needs_check, clips)]
    if not clips:
        return PairCheck((), {})
    are_stills = all(clip.num_frames == 1 for clip in clips)
    most_unrelated = _MOST_MISFIT_STILLS if are_stills else MOST_LEFT_OUT

    def search(chosen: Sequence[Clip]) -> tuple[list[_Finding], list[_Finding]]:
        found, faulty = _findings(
            chosen, find_label_misalignment, is_thorough=is_thorough or are_stills, are_labels=True, most_unrelated=most_unrelated
        )
        return [each for each in found if not (are_stills and each.first.is_unrelated)], faulty

    sample = clips if is_thorough else spread_over(clips, _MOST_REGISTERED if are_stills else _MOST_LABELED_CLIPS)
    findings, faulty = search(sample)
    if findings and not faulty and len(sample) < len(clips):  # each needs its own correction
        findings, faulty = search(clips)
    return PairCheck(tuple(_faults(faulty) if faulty else _corrections(findings)), _alignment(findings))


def _alignment(findings: Sequence[_Finding]) -> Alignment:
    return {each.clip.name: each.correction.parts for each in findings if each.correction}


def _faults(findings: Sequence[_Finding]) -> Iterator[Doubt]:
    for each in findings[:_MOST_DESCRIBED]:
        unrelated = [fault for fault in each.correction.misalignments if fault.is_unrelated] if each.correction else []
        if unrelated or each.first.is_unrelated:
            hint = f"give each input its own target, or remove these pairs; {_UNCHECKED}"
            yield Doubt("fault", _described(each.clip, [*unrelated, each.first][0]), hint)
        else:
            hint = f"export both sides with the same frames and framing; {_UNCHECKED}"
            yield Doubt("fault", f"{_described(each.clip, each.first)}, and vidgen cannot correct that", hint)
    if len(findings) >= _MOST_DESCRIBED:
        yield Doubt("fault", f"more pairs may be at fault; the check ended after these {_MOST_DESCRIBED}")


def _corrections(findings: Sequence[_Finding]) -> Iterator[Doubt]:
    found = [(each.clip, fault) for each in findings if each.correction for fault in each.correction.misalignments]
    for clip, fault in found[:_MOST_DESCRIBED]:
        remedy = "leaves these out" if fault.is_unrelated else "corrects that"
        yield Doubt("correctable", f"{_described(clip, fault)}; training {remedy}")
    if len(found) > _MOST_DESCRIBED:
        yield Doubt("correctable", f"training makes {len(found) - _MOST_DESCRIBED} more such corrections")


def _pair(clip: Clip, index: int) -> tuple[np.ndarray, np.ndarray]:
    target, given = clip.read(index).values()
    return given.pixels, target.pixels


def _fit(given: np.ndarray, target: np.ndarray) -> float:
    return float(signature(given) @ signature(target))


def _least_fit(clips: Sequence[Clip], usual_fit: float) -> float:
    """The fit below which a whole clip is unrelated, from the same moment of several clips. Takes of one scene tell nothing."""
    chosen = spread_over(clips, _NUM_SAMPLES)
    index = min(clip.num_frames for clip in chosen) // 2
    signatures = [tuple(map(signature, _pair(clip, index))) for clip in chosen]
    crossed = [given @ target for (given, _), (_, target) in itertools.permutations(signatures, 2) if given.shape == target.shape]
    chance = float(np.median(crossed or [0]))
    return max(LEAST_FIT, min(_ABOVE_CHANCE * chance, usual_fit / 2)) if chance < STRONG_FIT else LEAST_FIT


def _is_unchanged(clip: Clip) -> bool:
    """Compare all bits, since a change may lie above white, or between the levels of 8 bits."""
    (deep,), _ = in_working_space([clip])
    pairs = (pair.values() for pair in deep.frames())
    return all(np.array_equal(as_levels(first.pixels), as_levels(second.pixels)) for first, second in pairs)


def _only_loses_color(given: np.ndarray, target: np.ndarray) -> bool:
    """Whether the target is a gray copy of a colored input, and not a matte or a depth map."""
    given, target = reduced(given, _THUMBNAIL_ROWS), reduced(target, _THUMBNAIL_ROWS)
    if np.ptp(given, axis=2).max() <= _GRAY_LEVELS or np.ptp(target, axis=2).max() > _GRAY_LEVELS:
        return False
    is_matte = np.mean((target < _EXTREME_LEVELS) | (target > 255 - _EXTREME_LEVELS)) > _MOST_EXTREMES
    return not is_matte and _fit(given, target) >= _SAME_EDGES


def _differing_rates(clips: Sequence[Clip]) -> Iterator[Doubt]:
    for clip in clips:
        source, target = input_of(clip), clip.target
        if source.has_clock and target.has_clock and abs(source.frame_rate / target.frame_rate - 1) > _SAME_RATE:
            rates = f"{source.name} has {float(source.frame_rate):.4g} frames per second, and {target.name}"
            yield Doubt("note", f"{rates} {float(target.frame_rate):.4g}; frames are paired in order, not by time")
            return


def _findings(
    clips: Sequence[Clip],
    find: Callable[..., Misalignment | None],
    *,
    is_thorough: bool,
    is_lenient: bool = False,
    are_labels: bool = False,
    most_unrelated: float = MOST_LEFT_OUT,
) -> tuple[list[_Finding], list[_Finding]]:
    """Return the misaligned clips, and those of them that are faults. Sampling limits the time, unless it is to be thorough."""
    num_pairs = sum(clip.num_frames for clip in clips)
    num_pixels = sum(clip.num_frames * math.prod(clip.target.size) for clip in clips)
    share = 1.0 if is_thorough else min(1.0, _MOST_PAIRS / num_pairs, _MOST_PIXELS / num_pixels)
    if share < 1:
        log.info("a sample of the %d pairs is checked for alignment; 'vidgen data check' compares all of them", num_pairs)
    if num_pairs == len(clips):
        clips = spread_over(clips, math.ceil(share * num_pairs))
    windows = [_num_windows(clip, share) for clip in clips]
    total = sum(WINDOW_FRAMES * count if count else clip.num_frames for clip, count in zip(clips, windows, strict=True))
    registered = set(spread_over(range(len(clips)), len(clips) if is_thorough or num_pairs > len(clips) else _MOST_REGISTERED))
    in_each = _REGISTERED_IN_CLIP if is_thorough else int(np.clip(_MOST_REGISTERED // len(clips), 1, _REGISTERED_IN_CLIP))

    most_left_out = most_unrelated * sum(clip.num_frames for clip in clips)

    findings: list[_Finding] = []
    with progress.task("checking the pairs", total) as update:
        num_done = itertools.count(1)

        def first_in(clip: Clip, num_registered: int) -> Misalignment | None:
            return find(
                clip,
                num_windows=_num_windows(clip, share),
                num_registered=num_registered,
                step=lambda: update(min(total, next(num_done))),
            )

        for number, clip in enumerate(clips):
            if (first := first_in(clip, in_each if number in registered else 0)) is not None:
                correction = corrected(clip, first, lambda part: first_in(part, _REGISTERED_IN_CLIP), is_measured=are_labels)
                if is_lenient and (correction is None or correction.num_unrelated):
                    continue
                findings.append(_Finding(clip, first, correction))
                if len(_faulty(findings, most_left_out)) >= _MOST_DESCRIBED:
                    break
    return findings, _faulty(findings, most_left_out)


def _faulty(findings: list[_Finding], most_left_out: float) -> list[_Finding]:
    """Return the clips that cannot be corrected; also those with unrelated pairs, if these are too many to leave out."""
    if len(findings) > _MOST_CORRECTED:
        return findings
    is_mix_up = sum(each.correction.num_unrelated for each in findings if each.correction) > most_left_out
    return [each for each in findings if each.correction is None or (is_mix_up and each.correction.num_unrelated)]


def _num_windows(clip: Clip, share: float) -> int | None:
    """Return at how many places a clip is compared if there is time for a share of its pairs; None for everywhere."""
    if share == 1 or clip.num_frames <= _WINDOW_COST:
        return None
    return int(np.clip(share * clip.num_frames // _WINDOW_COST, 1, _MOST_WINDOWS))


def _described(clip: Clip, fault: Misalignment) -> str:
    where = f"{input_of(clip).name} and {clip.target.name}{_stretch(clip, fault)}"
    causes = [_described_offset(fault, fault.first == clip.first)] if fault.offset else []
    causes += [_described_displacement(fault.displacement)] if fault.displacement else []
    if not causes:
        return f"the pairs do not match: {where}: input and target have hardly any edges in common"
    return f"the pairs are misaligned: {where}: {'; '.join(causes)}"


def _stretch(clip: Clip, fault: Misalignment) -> str:
    """Say which frames are at fault, counted from 0, and with the names of their files."""
    files = input_of(clip).paths

    def frame(index: int) -> str:
        return f"{index} ({paths.display(files[index].name)})" if len(files) > 1 else str(index)

    if clip.target.count() == 1:
        return ""
    if fault.last is None:
        return f", from frame {frame(fault.first)} on"
    if fault.last == fault.first:
        return f", in frame {frame(fault.first)}"
    return f", in frames {frame(fault.first)} to {frame(fault.last)}"


def _described_offset(fault: Misalignment, is_at_start: bool) -> str:
    frames = f"{abs(fault.offset)} frame{'s' * (abs(fault.offset) > 1)}"
    earlier, later = ("input", "target") if fault.offset > 0 else ("target", "input")
    if fault.may_be_larger:
        return f"the {later} is at least {frames} behind the {earlier}"
    found = f"the {later} is {frames} behind the {earlier}"
    if is_at_start and fault.last is None:
        return found
    return f"{found}, as if frames were dropped from the {earlier} or repeated in the {later}"


def _described_displacement(found: Displacement) -> str:
    """Name the parts of a displacement that matter, or at least its largest."""
    half_sides = np.array(found.size[::-1]) / 2
    (x, y), percents = found.shift.round().astype(int), 100 * (found.zoom - 1)
    is_even = np.ptp(found.zoom) * half_sides.min() < LEAST_MOVE_PIXELS
    zoom = f"{percents.mean():+.1f} %" if is_even else f"{percents[0]:+.1f} % in width and {percents[1]:+.1f} % in height"
    pixels_moved = {
        f"shifted by about x={x}, y={y} pixels": np.abs(found.shift).max(),
        f"zoomed by about {zoom}": np.abs((found.zoom - 1) * half_sides).max(),
        f"rotated by about {found.rotation_degrees:.1f} degrees": abs(math.radians(found.rotation_degrees)) * half_sides.max(),
    }
    least = min(LEAST_MOVE_PIXELS, max(pixels_moved.values()))
    return "the target is " + " and ".join(words for words, pixels in pixels_moved.items() if pixels >= least)
