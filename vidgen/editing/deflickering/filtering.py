"""Steadies a clip along its motion, a few frames at a time.

Each frame first gets the brightness of its scene. Then, light and color become the mean of the surrounding frames, each warped to
match the frame. Fine detail does not change, unless it differs in every frame, for instance after a filter or a network for single
images. Then it is averaged as well, and sharpened to its original level.

Where only a part of a frame boils, that part is found by its neighbors in time: both differ from it in the same way. Something that
comes into view, or is covered, differs from one of them only, and so leaves no ghost.
"""

from collections import deque
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace

import cv2
import numpy as np

from vidgen.editing.deflickering.exposure import Exposure, toned
from vidgen.editing.deflickering.flows import DETAIL_HEIGHT, Sizes, shrunk
from vidgen.editing.deflickering.overlays import keep_overlays
from vidgen.media.frames import Frame
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.motion import FlowField, resized_flow, warp

REACH = 2
"""Number of frames on either side that are averaged."""

_AREA_PIXELS = 5.0
"""The blur that divides light and color from fine detail, at the size for detail."""
_MISMATCH_PIXELS, _AGREEMENT_PIXELS = 1.0, 2.0
"""The blurs over which a neighbor differs from a frame, and over which two neighbors agree."""
_MAX_EXPONENT = 16
"""Weights stay far above the subnormal numbers, with which a CPU is slow."""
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
    """A frame before and after its exposure is corrected.

    Attributes:
        small, correction: its corrected colors, and what the correction has added to them; float32, at the size for light.
        detail: what is finer than its light and color, around 128; uint8, at the size for detail.
        motions: into the nearby frames of its scene, by distance, at the size for light.
    """

    original: np.ndarray
    pixels: np.ndarray
    boils: bool
    small: np.ndarray
    correction: np.ndarray
    detail: np.ndarray
    motions: dict[int, FlowField] = field(default_factory=dict)

    @staticmethod
    def of(original: np.ndarray, pixels: np.ndarray, *, boils: bool) -> _Tracked:
        sizes = Sizes.of(pixels)
        fine, fine_original = shrunk(pixels, sizes.detail), shrunk(original, sizes.detail)
        small, small_original = (shrunk(each.astype(np.float32), sizes.light) for each in (fine, fine_original))
        light = cv2.resize(blurred(small, _AREA_PIXELS * len(small) / len(fine)), sizes.detail[::-1])
        detail = cv2.addWeighted(fine, 1, light, -1, 128, dtype=cv2.CV_8U)
        return _Tracked(original, pixels, boils, small, small - small_original, detail)

    def smoothed(self, values: np.ndarray) -> np.ndarray:
        """Keep only the light and color of values at the size for light."""
        return blurred(values, _AREA_PIXELS * len(self.small) / len(self.detail))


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
        yield replace(frame, pixels=colors if frame.pixels.shape[2] == 3 else np.dstack([colors, frame.pixels[..., 3:]]))


def _averaged(
    pairs: Iterable[tuple[np.ndarray, np.ndarray]], exposure: Exposure, strength: float, boiling: Container[int]
) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Original and corrected frames, the latter averaged along the motion."""
    window: deque[_Tracked] = deque(maxlen=2 * REACH + 1)
    num_read = 0
    for index, ((original, pixels), scene) in enumerate(zip(pairs, exposure.scenes, strict=False)):
        now, num_read = _Tracked.of(original, pixels, boils=index in boiling), index + 1
        if index and exposure.scenes[index - 1] == scene and not exposure.outliers & {index - 1, index}:
            link = exposure.flows[index]
            now.motions[-1], window[-1].motions[1] = link.backward, link.forward
            for distance in range(1, REACH):
                if -distance in window[-1].motions:
                    now.motions[-distance - 1] = link.backward.then(window[-1].motions[-distance])
                    earlier = window[-distance - 1].motions
                    earlier[distance + 1] = earlier[distance].then(link.forward)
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
    details = {
        distance: warp(window[place + distance].detail, resized_flow(motion.flow, now.detail.shape[:2]))
        for distance, motion in now.motions.items()
    }
    boiling_levels = _boiling_levels(now, details) if now.boils else None
    weights, usual_levels = _weights(now, details, boiling_levels)
    total_weight = 1 + np.sum(list(weights.values()), axis=0)

    # Light and color.
    for_colors = {distance: _for_colors(weight) for distance, weight in weights.items()}
    needless, pumping = _needless_correction(window, place, differences, for_colors)
    change = sum(for_colors[distance] * wrong for distance, wrong in differences.items()) - _for_colors(needless) * pumping
    size = now.pixels.shape[1::-1]
    added = cv2.resize(strength * _smooth_mean(now, change, total_weight), size)

    # Fine detail, where it boils or if all of it is redrawn.
    redrawn_share = np.float32(np.clip((usual_levels - _STEADY_DETAIL) / (_REDRAWN_DETAIL - _STEADY_DETAIL), 0, 1))
    share = redrawn_share if boiling_levels is None else np.maximum(_boiling_share(boiling_levels), redrawn_share)
    if share.any():
        others = {distance: window[place + distance].pixels for distance in weights}
        shares = {distance: strength * share * weight / total_weight for distance, weight in weights.items()}
        added += _detail_change(now, others, shares)
        added += _sharpening(added + now.pixels, now.pixels)

    exposed = now.pixels
    if needless.any():
        needless = cv2.resize(needless, size)
        exposed = cv2.blendLinear(now.original, exposed, needless, 1 - needless)
    return now.original, cv2.add(exposed, added, dtype=cv2.CV_8U if exposed.dtype == np.uint8 else cv2.CV_32F)


def _for_colors(values: np.ndarray) -> np.ndarray:
    """Repeat values [h,w] for three channels. NumPy is slow to broadcast them."""
    return cv2.cvtColor(values, cv2.COLOR_GRAY2RGB)


def _channel_sum(values: np.ndarray) -> np.ndarray:
    return cv2.transform(values, np.ones((1, 3)))


def _weights(
    now: _Tracked, details: dict[int, np.ndarray], boiling_levels: np.ndarray | None
) -> tuple[dict[int, np.ndarray], float]:
    """By distance, how much each pixel of a neighbor counts, [h,w] in 0..1; and the levels by which their detail usually differs.

    weight = confidence * exp(-(mismatch / tolerance)^2). Pixels that differ more than the rest show something else, and would leave
    a ghost.
    """
    weights, usual_levels = {}, []
    for distance, motion in now.motions.items():
        levels = _channel_sum(cv2.absdiff(details[distance], now.detail).astype(np.float32))
        mismatch = blurred(shrunk(levels, now.small.shape[:2]), _MISMATCH_PIXELS * len(now.small) / len(levels)) / 3
        tracked = mismatch[::3, ::3][motion.confidence[::3, ::3] > _MIN_CONFIDENCE]
        usual = float(np.median(tracked)) if tracked.size else 0.0
        tolerance: float | np.ndarray = max(_MIN_TOLERANCE_LEVELS, _TOLERANCE * usual)
        confidence = motion.confidence
        if boiling_levels is not None:
            tolerance = np.maximum(tolerance, _BOILING_TOLERANCE * boiling_levels)
            confidence = confidence ** (1 / (1 + _BOILING_LENIENCE * _boiling_share(boiling_levels)))
        weights[distance] = confidence * np.exp(-np.square(mismatch / tolerance).clip(max=_MAX_EXPONENT))
        usual_levels.append(usual)
    return weights, float(np.median(usual_levels))


def _needless_correction(
    window: Sequence[_Tracked], place: int, differences: dict[int, np.ndarray], weights: dict[int, np.ndarray]
) -> tuple[np.ndarray, np.ndarray]:
    """The share [h,w] of the exposure correction that causes change instead of removing it, as in an inset or a window.

    With a, what the correction adds to the difference d of a neighbor, least squares give sum(w a.d) / sum(w a.a).

    Returns:
        that share, and sum(w a), [h,w,3].
    """
    now = window[place]
    pumping, caused, energy = np.zeros((3, *now.small.shape), np.float32)
    for distance, motion in now.motions.items():
        added = warp(window[place + distance].correction, motion.flow) - now.correction
        weighted = weights[distance] * added
        pumping += weighted
        cv2.accumulateProduct(weighted, differences[distance], caused)
        cv2.accumulateProduct(weighted, added, energy)
    share = now.smoothed(_channel_sum(caused)) / (now.smoothed(_channel_sum(energy)) + _CORRECTION_NOISE_LEVELS**2)
    return _ramp(share, *_NEEDLESS_SHARES), pumping


def _smooth_mean(now: _Tracked, weighted_sum: np.ndarray, total_weight: np.ndarray) -> np.ndarray:
    """The mean change [h,w,3] without its detail. Where neighbors have no weight, it comes from the places around."""
    confidence = 1 - 1 / total_weight
    weighted_mean = weighted_sum * _for_colors(confidence / total_weight)
    return now.smoothed(weighted_mean) / _for_colors(now.smoothed(confidence) + _MIN_SUPPORT)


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
        if lopsided:
            wrong -= (lopsided * np.median(wrong[::4, ::4], (0, 1))).astype(np.float32)
        differences[distance] = wrong
    return differences


def _boiling_levels(now: _Tracked, details: dict[int, np.ndarray]) -> np.ndarray:
    """The typical size [h,w] of the detail that only this frame has, given that of each neighbor, warped to match it.

    It is what the two nearest neighbors agree on. The mean of roots keeps one small, fast thing from counting as an area.
    """
    nearest = [cv2.subtract(details[distance], now.detail, dtype=cv2.CV_32F) for distance in sorted(details, key=abs)[:2]]
    product = shrunk(_channel_sum(nearest[0] * nearest[-1]), now.small.shape[:2]) / 3
    agreed = np.sqrt(blurred(product, _AGREEMENT_PIXELS * len(product) / len(now.detail)).clip(0))
    return blurred(np.sqrt(agreed), _PART_SHARE * len(agreed)) ** 2


def _detail_change(now: _Tracked, others: dict[int, np.ndarray], shares: dict[int, np.ndarray]) -> np.ndarray:
    """The difference between the fine detail of a frame and its mean over the surrounding frames, float32 [H,W,3]."""
    pixels = now.pixels
    size = pixels.shape[1], pixels.shape[0]
    change = np.zeros(pixels.shape, np.float32)
    for distance, other in others.items():
        moved = warp(other, resized_flow(now.motions[distance].flow, size[::-1]), cv2.INTER_CUBIC)
        cv2.accumulateProduct(
            _for_colors(cv2.resize(shares[distance], size)), cv2.subtract(moved, pixels, dtype=cv2.CV_32F), change
        )
    change -= cv2.resize(now.smoothed(shrunk(change, now.small.shape[:2])), size)
    return change


def _sharpening(result: np.ndarray, own: np.ndarray) -> np.ndarray:
    """What restores the amount of fine detail of each part of the frame, since averaging loses some of it."""
    fine = result - blurred(result, _SHARPENING_PIXELS)
    height = min(len(own), DETAIL_HEIGHT // 4)
    size = height, max(1, own.shape[1] * height // len(own))
    had, has, adds = (
        blurred(shrunk(np.abs(_detail(each)), size), _PART_SHARE * height) for each in (own.astype(np.float32), result, fine)
    )
    gain = ((had - has) / adds.clip(1e-3)).clip(0, _MAX_SHARPENING)
    sharpening: np.ndarray = _for_colors(cv2.resize(gain, own.shape[1::-1])) * fine
    return sharpening


def _detail(pixels: np.ndarray) -> np.ndarray:
    return cv2.Laplacian(blurred(cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY), _GRAIN_PIXELS), cv2.CV_32F)
