"""Finds cloth, people and other things that keep their shape, and gives them new timing. A model of textures would tear them.

They play as a loop of the clip's own frames, at a speed that varies. One side of the picture is some frames ahead of the other, as
under a rolling shutter whose direction varies too. So a flag takes shapes that no frame has, and yet stays in one piece.
"""

import functools
import math
from collections.abc import Iterable, Iterator

import cv2
import numpy as np

from vidgen.animation import looping
from vidgen.animation.cinemagraph.grids import coordinates, touched_cells
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_phase
from vidgen.animation.video_texture.footage import Footage, sample_flows
from vidgen.animation.video_texture.model import feather_inward
from vidgen.media.imaging.masks import Component, blurred, components, union
from vidgen.media.imaging.motion import fine_flow, reduced, resized_flow, warp

_MAX_ERROR_RATIO = 0.92
"""See `_has_inertia`. Fire, water and smoke have 0.95 to 1.2; flags, people and a teapot 0.5 to 0.9."""
_MIN_FRAME_SHARE = 0.005
"""Flow is not reliable in a smaller area."""
_NEARLY_ALL = 0.9
"""Share of what moves; the rest is not worth a model."""
_FLOW_ROWS = 360
_MAX_SHEAR, _FAST_QUANTILE = 0.25, 0.9
"""How much the shutter may skew the fast parts of a thing."""
_MAX_SPREAD_FRAMES = 12
"""Between the sides of the picture."""
_PERIODS_FRAMES = (67, 109, 277)
_SPEED_VARIATION = 0.06
"""Caused by each period."""
_MAX_SPEED_CHANGE = 0.2
"""With which whole cycles are fitted into a loop."""
_ENDLESS_FRAMES = 10**6
_TURN_SHARPNESS = 0.98
"""Of playing forward and back: 0 is a sine wave, and 1 turns at once."""
_BLEND_FRAMES = 0.5
"""Part of the time between two frames in which both show; blending costs sharpness."""
_ERROR_BLUR_PIXELS = 1.5


def find_solids(footage: Footage) -> np.ndarray:
    """Return the connected areas of what moves in which things keep their shape; bool [H,W]."""
    areas = components(footage.moving, math.ceil(_MIN_FRAME_SHARE * footage.moving.size))
    solids = union((area.in_frame(footage.size) for area in areas if _has_inertia(footage.frames, area)), footage.size)
    return footage.moving if solids.sum() >= _NEARLY_ALL * footage.moving.sum() else solids


def _has_inertia(frames: np.ndarray, area: Component) -> bool:
    """Tell whether the latest flow helps to predict the next frame, beyond the mean flow.

    It does not for a stream, whose flow is steady, nor for flames and ripples, whose flow is new in each frame.
    """
    frames = frames[:, *area.window]
    flows = sample_flows(frames)
    steady = np.mean(list(flows.values()), axis=0)
    inside = touched_cells(area.mask, steady.shape[:2])

    def warping_error(index: int, flow: np.ndarray) -> float:
        here, following = (reduced(frame, len(flow)) for frame in frames[index : index + 2])
        return float(np.square(cv2.absdiff(here, warp(following, flow))[inside], dtype=np.float32).mean())

    with_latest = sum(warping_error(index, (flow + steady) / 2) for index, flow in flows.items())
    return with_latest < _MAX_ERROR_RATIO * sum(warping_error(index, steady) for index in flows)


class Retiming:
    """New timing for the part of a clip in a mask, which is not empty.

    Attributes:
        seam: of the loop that plays; None if the clip plays forward and back.
    """

    def __init__(self, footage: Footage, mask: np.ndarray, num_frames: int, *, loop: bool, seed: int) -> None:
        area = Component.of(mask)
        self._box = area.window
        self._alpha = feather_inward(mask)[self._box]
        self._frames = list(footage.frames[:, *self._box])
        self._flow = functools.lru_cache(4 * _MAX_SPREAD_FRAMES)(self._estimate_flow)
        spread = _spread_frames(footage.frames[:, *self._box], area.mask)
        self._period = num_frames if loop else _ENDLESS_FRAMES
        random = np.random.default_rng(seed % 2**64)

        # Choose the cycle that repeats, a whole number of times in a loop.
        small = [looping.for_analysis(frame) for frame in self._frames]
        self.seam = looping.find_seam(small, float(footage.frame_rate), num_frames if loop else None, _MAX_SPEED_CHANGE)
        if self.seam is None:
            length = min(len(self._frames), max(2, self._period // 2 + 1))
            self._frames = self._frames[random.integers(len(self._frames) - length + 1) :][:length]
            self._cycle_frames = self._period / math.ceil(self._period / (2 * length - 2))
        else:
            self._frames = list(self.seam.play(self._frames, self.seam.period))
            self._cycle_frames = self._period / round(self._period / self.seam.period)

        # Each pixel is ahead by a + b x + c y frames; a, b and c oscillate around random values.
        places = (2 * coordinates(area.mask.shape) - area.mask.shape[::-1]) / max(area.mask.shape)
        self._ramps = np.dstack([np.ones(area.mask.shape), places]).astype(np.float32)
        tilt = spread / 2 * random_phase(random)
        self._mean_lead = np.array([random.uniform(0, self._cycle_frames), tilt.real, tilt.imag], np.float32)
        amplitudes: dict[float, np.ndarray] = {}
        for period in _PERIODS_FRAMES:
            lead = _SPEED_VARIATION * min(period, self._period) / math.tau
            sway = min(lead, abs(tilt) / len(_PERIODS_FRAMES))
            amplitudes[period] = np.array([size * random_phase(random) for size in (lead, sway, sway)])
        self._lead = Oscillation(amplitudes, self._period)

    def composite(self, backgrounds: Iterable[np.ndarray]) -> Iterator[np.ndarray]:
        """Yield copies of frames, uint8 [H,W,3], with the retimed part over them."""
        for index, background in enumerate(backgrounds):
            frame = background.copy()
            retimed = self._interpolate(self._times(index))
            frame[self._box] = cv2.blendLinear(retimed, frame[self._box], self._alpha, 1 - self._alpha)
            yield frame

    def _times(self, index: int) -> np.ndarray:
        """Return the moment of the cycle that each pixel of a result shows, in frames; float32 [h,w]."""
        lead = self._ramps @ (self._mean_lead + self._lead.at(index / self._period))
        phase = (index % self._cycle_frames + lead) / self._cycle_frames
        if self.seam is not None:
            return phase * len(self._frames)
        triangle = np.arcsin(_TURN_SHARPNESS * np.sin(math.tau * phase)) / math.asin(_TURN_SHARPNESS)
        return (1 + triangle.clip(-1, 1)) * min(self._cycle_frames / 2, len(self._frames) - 1) / 2

    def _interpolate(self, times: np.ndarray) -> np.ndarray:
        """Return the picture in which each pixel has a time of its own, from the two nearest frames moved along their flow."""
        total = np.zeros((*times.shape, 3), np.float32)
        for moment in range(math.floor(times.min()), math.ceil(times.max()) + 1):
            index = moment % len(self._frames)
            for direction, is_on_side in ((1, times >= moment), (-1, times < moment)):
                distance = np.abs(times - moment)
                weight = is_on_side * (0.5 + (0.5 - distance) / _BLEND_FRAMES).clip(0, 1)
                if (shown := weight > 0).any():
                    flow = resized_flow(self._flow(index, direction), times.shape) * cv2.merge([-distance] * 2)
                    total[shown] += weight[shown, None] * warp(self._frames[index], flow, cv2.INTER_CUBIC)[shown]
        return np.rint(total).astype(np.uint8)

    def _estimate_flow(self, index: int, direction: int) -> np.ndarray:
        """Return the flow into the next or previous frame; zero where it explains nothing, as on the wall behind a flag."""
        here, there = (reduced(self._frames[at % len(self._frames)], _FLOW_ROWS) for at in (index, index + direction))
        flow = fine_flow(here, there)
        errors = (cv2.cvtColor(cv2.absdiff(here, other), cv2.COLOR_RGB2GRAY) for other in (there, warp(there, flow)))
        unmoved, moved = (blurred(error, _ERROR_BLUR_PIXELS) for error in errors)
        return flow * blurred(moved < 2 * unmoved, _ERROR_BLUR_PIXELS)[..., None]


def _spread_frames(frames: np.ndarray, mask: np.ndarray) -> float:
    """Return by how many frames the ends of the longer side may differ."""
    speeds = np.linalg.norm(list(sample_flows(frames).values()), axis=3)
    inside = touched_cells(mask, speeds.shape[1:])
    sides_per_frame = float(np.quantile(speeds[:, inside], _FAST_QUANTILE)) / max(inside.shape)
    return min(_MAX_SHEAR / (sides_per_frame + 1e-9), _MAX_SPREAD_FRAMES, len(frames) / 3)
