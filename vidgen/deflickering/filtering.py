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

from vidgen.deflickering.exposure import Exposure, Tone
from vidgen.deflickering.overlays import keep_overlays
from vidgen.imaging.masks import blurred
from vidgen.imaging.motion import FlowField, flow_both_ways, reduced, structure, warp
from vidgen.media.color import to_uint8
from vidgen.media.frames import Frame

HEIGHT = 288
"""Maximum height at which motion and light are estimated."""

REACH = 2
"""Number of frames on either side that are averaged."""

_AREA = 5.0
_LEAST_TOLERANCE, _TOLERANCE = 2.0, 3.0
_STEADY_DETAIL, _REDRAWN_DETAIL = 2.5, 5.0
"""Change of fine detail along the motion, in gray levels: usual in footage, and typical of detail that is redrawn in every
frame."""

_FINE, _MOST_SHARPENING = 1.5, 1.5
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
            yield colors, _toned(colors, tone, strength)

    for _, colors in keep_overlays(_averaged(keep_overlays(exposed()), exposure, strength, boiling)):
        frame = waiting.popleft()
        yield replace(frame, pixels=np.dstack([colors, frame.pixels[..., 3:]]))


def _toned(colors: np.ndarray, tone: Tone, strength: float) -> np.ndarray:
    gain, offset = tone
    return cv2.transform(colors, np.column_stack([np.diag(1 + strength * (gain - 1)), strength * offset]))


def _averaged(
    pairs: Iterable[tuple[np.ndarray, np.ndarray]], exposure: Exposure, strength: float, boiling: Container[int]
) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Original and corrected frames, the latter averaged along the motion."""
    window: deque[_Tracked] = deque(maxlen=2 * REACH + 1)
    num_read = 0
    for num_read, ((original, pixels), scene) in enumerate(zip(pairs, exposure.scenes, strict=False), 1):
        small, is_outlier = reduced(pixels, HEIGHT), num_read - 1 in exposure.outliers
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
    now = window[place]
    if not now.motions:
        return now.original, now.pixels
    total, change = np.ones(now.small.shape[:2], np.float32), np.zeros_like(now.small)
    weights, redrawn, pumping = {}, [], np.zeros_like(change)
    caused, energy = np.zeros_like(total), np.zeros_like(total)
    differences = _differences(window, place)
    details = {distance: wrong - blurred(wrong, _AREA) for distance, wrong in differences.items()}
    boiling = _boiling_levels(details) if now.boils else np.zeros_like(total)
    boiling_share = ((boiling - _CALM_LEVELS) / (_BOILING_LEVELS - _CALM_LEVELS)).clip(0, 1)
    for distance, motion in now.motions.items():
        wrong = differences[distance]
        fine = blurred(np.abs(details[distance]).mean(2), 1.0)
        seen = motion.confidence > 0.5
        usual = float(np.median(fine[seen])) if seen.any() else 0.0
        redrawn.append(usual)
        # Pixels that differ more than the rest show something else, and would leave a ghost.
        tolerance = np.maximum(max(_LEAST_TOLERANCE, _TOLERANCE * usual), _BOILING_TOLERANCE * boiling)
        trust = motion.confidence ** (1 / (1 + _BOILING_LENIENCE * boiling_share))
        weight = trust * np.exp(-np.square(fine / tolerance))
        weights[distance] = weight
        total += weight
        change += weight[..., None] * wrong
        added = warp(window[place + distance].correction, motion.flow) - now.correction
        weighted = weight[..., None] * added
        pumping += weighted
        caused += np.einsum("ijk,ijk->ij", weighted, wrong)
        energy += np.einsum("ijk,ijk->ij", weighted, added)
    # By least squares, the share of the exposure correction that causes change instead of removing it, as in an inset or a window.
    needless = blurred(caused, _AREA) / (blurred(energy, _AREA) + _LEAST_TOLERANCE**2)
    needless = (2 * needless - 0.5).clip(0, 1)[..., None]  # below a quarter and above three, the rest is noise
    change -= needless * pumping
    confidence = 1 - 1 / total
    areas = blurred(change * (confidence / total)[..., None], _AREA) / (blurred(confidence, _AREA) + 0.02)[..., None]
    height, width = now.pixels.shape[:2]
    result = now.pixels + cv2.resize(strength * areas - needless * now.correction, (width, height))
    frame_share = (float(np.median(redrawn)) - _STEADY_DETAIL) / (_REDRAWN_DETAIL - _STEADY_DETAIL)
    share = np.maximum(boiling_share, min(1.0, frame_share))
    if share.any():
        others = {distance: window[place + distance].pixels for distance in weights}
        shares = {distance: share * weight / total for distance, weight in weights.items()}
        result += strength * _detail_change(now, others, shares)
        result = _as_sharp(result, now.pixels)
    return now.original, to_uint8(result) if now.pixels.dtype == np.uint8 else result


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
    first, second, *_ = [details[distance] for distance in sorted(details, key=abs)] * 2
    agreed = np.sqrt(blurred((first * second).mean(2), 2.0).clip(0))
    return blurred(np.sqrt(agreed), _PART_SHARE * len(agreed)) ** 2


def _detail_change(now: _Tracked, others: dict[int, np.ndarray], shares: dict[int, np.ndarray]) -> np.ndarray:
    """The difference between the fine detail of a frame and its mean over the surrounding frames, float32 [H,W,3]."""
    pixels = now.pixels
    size = pixels.shape[1], pixels.shape[0]
    change = np.zeros(pixels.shape, np.float32)
    for distance, other in others.items():
        flow = now.motions[distance].flow
        scale = np.array([size[0] / flow.shape[1], size[1] / flow.shape[0]], np.float32)
        moved = warp(other, cv2.resize(flow, size) * scale, cv2.INTER_CUBIC)
        change += cv2.resize(shares[distance], size)[..., None] * cv2.subtract(moved, pixels, dtype=cv2.CV_32F)
    change -= cv2.resize(blurred(reduced(change, HEIGHT), _AREA), size)
    return change


def _as_sharp(result: np.ndarray, own: np.ndarray) -> np.ndarray:
    """Restore the amount of fine detail of each part of the frame, since averaging loses some of it."""
    fine = result - blurred(result, _FINE)
    details = (reduced(np.abs(_detail(each)), HEIGHT // 4) for each in (own.astype(np.float32), result, fine))
    had, has, adds = (blurred(detail, _PART_SHARE * len(detail)) for detail in details)
    gain = ((had - has) / adds.clip(1e-3)).clip(0, _MOST_SHARPENING)
    sharper: np.ndarray = result + cv2.resize(gain, own.shape[1::-1])[..., None] * fine
    return sharper


def _detail(pixels: np.ndarray) -> np.ndarray:
    return cv2.Laplacian(cv2.GaussianBlur(cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY), (0, 0), 0.7), cv2.CV_32F)
