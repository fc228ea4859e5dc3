"""Steadies a clip along its motion, a few frames at a time.

Each frame first gets the brightness of its scene. Then, light and color become the mean of the surrounding frames, each warped to
match the frame. Fine detail does not change, unless it differs in every frame, for instance after a filter or a network for single
images. Then it is averaged as well, and sharpened to its original level.

Where only a part of a frame boils, that part is found by its neighbors in time: both differ from it in the same way. Something that
comes into view, or is covered, differs from one of them only, and so leaves no ghost.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

import cv2
import numpy as np

from vidgen.editing.deflickering.exposure import Exposure, Tone
from vidgen.editing.deflickering.overlays import keep_overlays
from vidgen.media.color import to_uint8
from vidgen.media.frames import Frame
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.motion import FlowField, flow_both_ways, reduced, resized_flow, structure, warp

HEIGHT = 288
"""Maximum height at which motion and light are estimated."""

REACH = 2
"""Number of frames on either side that are averaged."""

_AREA_PIXELS = 5.0
"""The blur that divides light and color from fine detail, at `HEIGHT`."""
_MISMATCH_PIXELS, _AGREEMENT_PIXELS = 1.0, 2.0
"""The blurs over which a neighbor differs from a frame, and over which two neighbors agree."""
_MIN_CONFIDENCE = 0.5
"""Of the flow, from which a pixel is tracked."""
_MIN_TOLERANCE_LEVELS, _TOLERANCE = 2.0, 3.0
"""By which the detail of a neighbor may differ: at least, and in times its median difference."""
_STEADY_DETAIL, _REDRAWN_DETAIL = 2.5, 5.0
"""Change of fine detail along the motion, in gray levels: usual in footage, and typical of detail that is redrawn in every
frame."""
_CORRECTION_NOISE_LEVELS = 2.0
_NEEDLESS_SHARES = (0.25, 0.75)
"""Of the exposure correction. Below the first none of it is needless, and above the second all; the rest is noise."""
_MIN_SUPPORT = 0.02
"""Mean confidence around a pixel, below which its light fades to what it was."""

_SHARPENING_PIXELS, _MAX_SHARPENING = 1.5, 1.5
"""The blur of the unsharp mask, and its largest gain."""
_GRAIN_PIXELS = 0.7
"""The blur that keeps grain from counting as sharpness."""
_PART_SHARE = 1 / 24
"""Of the height: the blur over which boiling and sharpness are measured."""
_CALM_LEVELS, _BOILING_LEVELS = 1.0, 2.5
"""Of detail that lasts one frame: from which a part of a frame that boils is averaged a little, and in full."""
_BOILING_TOLERANCE = 4.0
"""Times those levels, by which a neighbor may differ and still show the same thing."""
_BOILING_LENIENCE = 4.0
"""Times the usual tolerance, which the flow's check gains where texture boils, since that disturbs the search."""


@dataclass
class _Tracked:
    """A frame before and after its exposure is corrected, and its motion into the nearby frames of its scene by distance."""

    original: np.ndarray
    pixels: np.ndarray
    scene: int
    is_outlier: bool
    boils: bool
    small: np.ndarray
    correction: np.ndarray
    structure: np.ndarray
    motions: dict[int, FlowField] = field(default_factory=dict)


def steadied(frames: Iterable[Frame], exposure: Exposure, strength: float = 1.0, boiling: Container[int] = ()) -> Iterator[Frame]:
    """The frames of a clip, native pixels, without their flicker.

    Args:
        exposure: measured on the same frames.
        strength: 0..1, share of the flicker to remove.
        boiling: frames in which some texture is known to boil. Snow and spray last one frame too, so this is not guessed.
    """
    waiting: deque[Frame] = deque()

    def exposed() -> Iterator[tuple[np.ndarray, np.ndarray]]:
        for frame, tone in zip(frames, exposure.tones, strict=False):
            waiting.append(frame)
            colors = np.ascontiguousarray(frame.pixels[..., :3])
            yield colors, toned(colors, tone, strength)

    for _, colors in keep_overlays(_averaged(keep_overlays(exposed()), exposure, strength, boiling)):
        frame = waiting.popleft()
        yield replace(frame, pixels=np.dstack([colors, frame.pixels[..., 3:]]))


def toned(colors: np.ndarray, tone: Tone, strength: float = 1.0) -> np.ndarray:
    """Correct the brightness and color of a whole frame, [H,W,3]."""
    gain, offset = tone
    return cv2.transform(colors, np.column_stack([np.diag(1 + strength * (gain - 1)), strength * offset]))


def _averaged(
    pairs: Iterable[tuple[np.ndarray, np.ndarray]], exposure: Exposure, strength: float, boiling: Container[int]
) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Original and corrected frames, the latter averaged along the motion."""
    window: deque[_Tracked] = deque(maxlen=2 * REACH + 1)
    num_read = 0
    for num_read, ((original, pixels), scene) in enumerate(zip(pairs, exposure.scenes, strict=False), 1):
        small = reduced(pixels, HEIGHT)
        is_outlier = num_read - 1 in exposure.outliers
        correction = cv2.subtract(small, reduced(original, HEIGHT), dtype=cv2.CV_32F)
        boils = num_read - 1 in boiling
        now = _Tracked(original, pixels, scene, is_outlier, boils, small.astype(np.float32), correction, structure(to_uint8(small)))
        for distance, before in enumerate(list(window)[: -REACH - 1 : -1], 1):
            if before.scene == scene and not (is_outlier or before.is_outlier):
                now.motions[-distance], before.motions[distance] = flow_both_ways(now.structure, before.structure)
        window.append(now)
        if num_read > REACH:
            yield _steady(window, len(window) - 1 - REACH, strength)
    for place in range(len(window) - min(REACH, num_read), len(window)):
        yield _steady(window, place, strength)


def _steady(window: Sequence[_Tracked], place: int, strength: float) -> tuple[np.ndarray, np.ndarray]:
    """One frame of a window, as it was and averaged with its neighbors."""
    now = window[place]
    if not now.motions:
        return now.original, now.pixels
    differences = _differences(window, place)
    details = {distance: wrong - blurred(wrong, _AREA_PIXELS) for distance, wrong in differences.items()}
    boiling_levels = _boiling_levels(details) if now.boils else np.zeros(now.small.shape[:2], np.float32)
    weights, usual_levels = _weights(now, details, boiling_levels)
    total_weight = sum(weights.values(), np.ones_like(boiling_levels))

    # Light and color.
    needless, pumping = _needless_correction(window, place, differences, weights)
    change = sum(weights[distance][..., None] * wrong for distance, wrong in differences.items()) - needless * pumping
    light = _smooth_mean(change, total_weight)
    result = now.pixels + cv2.resize(strength * light - needless * now.correction, now.pixels.shape[1::-1])

    # Fine detail, where it boils or if all of it is redrawn.
    redrawn_share = min(1.0, (usual_levels - _STEADY_DETAIL) / (_REDRAWN_DETAIL - _STEADY_DETAIL))
    share = np.maximum(_boiling_share(boiling_levels), redrawn_share)
    if share.any():
        others = {distance: window[place + distance].pixels for distance in weights}
        shares = {distance: share * weight / total_weight for distance, weight in weights.items()}
        result += strength * _detail_change(now, others, shares)
        result = _as_sharp(result, now.pixels)
    return now.original, to_uint8(result) if now.pixels.dtype == np.uint8 else result


def _weights(now: _Tracked, details: dict[int, np.ndarray], boiling_levels: np.ndarray) -> tuple[dict[int, np.ndarray], float]:
    """By distance, how much each pixel of a neighbor counts, [h,w] in 0..1; and the levels by which their detail usually differs.

    weight = confidence * exp(-(mismatch / tolerance)^2). Pixels that differ more than the rest show something else, and would leave
    a ghost.
    """
    weights, usual_levels = {}, []
    lenience = 1 + _BOILING_LENIENCE * _boiling_share(boiling_levels)
    for distance, motion in now.motions.items():
        mismatch = blurred(np.abs(details[distance]).mean(2), _MISMATCH_PIXELS)
        is_tracked = motion.confidence > _MIN_CONFIDENCE
        usual = float(np.median(mismatch[is_tracked])) if is_tracked.any() else 0.0
        tolerance = np.maximum(max(_MIN_TOLERANCE_LEVELS, _TOLERANCE * usual), _BOILING_TOLERANCE * boiling_levels)
        weights[distance] = motion.confidence ** (1 / lenience) * np.exp(-np.square(mismatch / tolerance))
        usual_levels.append(usual)
    return weights, float(np.median(usual_levels))


def _needless_correction(
    window: Sequence[_Tracked], place: int, differences: dict[int, np.ndarray], weights: dict[int, np.ndarray]
) -> tuple[np.ndarray, np.ndarray]:
    """The share [h,w,1] of the exposure correction that causes change instead of removing it, as in an inset or a window.

    With a, what the correction adds to the difference d of a neighbor, least squares give sum(w a.d) / sum(w a.a).

    Returns:
        that share, and sum(w a), [h,w,3].
    """
    now = window[place]
    pumping = np.zeros_like(now.small)
    caused = np.zeros(pumping.shape[:2], np.float32)
    energy = np.zeros_like(caused)
    for distance, motion in now.motions.items():
        added = warp(window[place + distance].correction, motion.flow) - now.correction
        weighted = weights[distance][..., None] * added
        pumping += weighted
        caused += np.einsum("ijk,ijk->ij", weighted, differences[distance])
        energy += np.einsum("ijk,ijk->ij", weighted, added)
    share = blurred(caused, _AREA_PIXELS) / (blurred(energy, _AREA_PIXELS) + _CORRECTION_NOISE_LEVELS**2)
    return _ramp(share, *_NEEDLESS_SHARES)[..., None], pumping


def _smooth_mean(weighted_sum: np.ndarray, total_weight: np.ndarray) -> np.ndarray:
    """The mean change [h,w,3] without its detail. Where neighbors have no weight, it comes from the places around."""
    confidence = 1 - 1 / total_weight
    weighted_mean = weighted_sum * (confidence / total_weight)[..., None]
    return blurred(weighted_mean, _AREA_PIXELS) / (blurred(confidence, _AREA_PIXELS) + _MIN_SUPPORT)[..., None]


def _boiling_share(levels: np.ndarray) -> np.ndarray:
    return _ramp(levels, _CALM_LEVELS, _BOILING_LEVELS)


def _ramp(values: np.ndarray, low: float, high: float) -> np.ndarray:
    """0 up to `low`, and 1 from `high` on."""
    return ((values - low) / (high - low)).clip(0, 1)


def _differences(window: Sequence[_Tracked], place: int) -> dict[int, np.ndarray]:
    """By distance: each neighbor of a frame, warped to match it, minus the frame."""
    now = window[place]
    # At the start or end of a scene, all neighbors are on one side; in a fade, all of them are lighter, or all are darker.
    lopsided = abs(sum(now.motions)) / sum(map(abs, now.motions))
    differences = {}
    for distance, motion in now.motions.items():
        wrong = warp(window[place + distance].small, motion.flow) - now.small
        differences[distance] = wrong - (lopsided * np.median(wrong[::4, ::4], (0, 1))).astype(np.float32)
    return differences


def _boiling_levels(details: dict[int, np.ndarray]) -> np.ndarray:
    """The typical size [h,w] of the detail that only this frame has, given how that of each neighbor differs [h,w,3].

    It is what the two nearest neighbors agree on. The mean of roots keeps one small, fast thing from counting as an area.
    """
    nearest = [details[distance] for distance in sorted(details, key=abs)[:2]]
    agreed = np.sqrt(blurred((nearest[0] * nearest[-1]).mean(2), _AGREEMENT_PIXELS).clip(0))
    return blurred(np.sqrt(agreed), _PART_SHARE * len(agreed)) ** 2


def _detail_change(now: _Tracked, others: dict[int, np.ndarray], shares: dict[int, np.ndarray]) -> np.ndarray:
    """The difference between the fine detail of a frame and its mean over the surrounding frames, float32 [H,W,3]."""
    pixels = now.pixels
    size = pixels.shape[1], pixels.shape[0]
    change = np.zeros(pixels.shape, np.float32)
    for distance, other in others.items():
        moved = warp(other, resized_flow(now.motions[distance].flow, size[::-1]), cv2.INTER_CUBIC)
        change += cv2.resize(shares[distance], size)[..., None] * cv2.subtract(moved, pixels, dtype=cv2.CV_32F)
    change -= cv2.resize(blurred(reduced(change, HEIGHT), _AREA_PIXELS), size)
    return change


def _as_sharp(result: np.ndarray, own: np.ndarray) -> np.ndarray:
    """Restore the amount of fine detail of each part of the frame, since averaging loses some of it."""
    fine = result - blurred(result, _SHARPENING_PIXELS)
    details = (reduced(np.abs(_detail(each)), HEIGHT // 4) for each in (own.astype(np.float32), result, fine))
    had, has, adds = (blurred(detail, _PART_SHARE * len(detail)) for detail in details)
    gain = ((had - has) / adds.clip(1e-3)).clip(0, _MAX_SHARPENING)
    sharper: np.ndarray = result + cv2.resize(gain, own.shape[1::-1])[..., None] * fine
    return sharper


def _detail(pixels: np.ndarray) -> np.ndarray:
    return cv2.Laplacian(blurred(cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY), _GRAIN_PIXELS), cv2.CV_32F)
