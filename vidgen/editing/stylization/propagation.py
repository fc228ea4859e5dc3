"""The strokes of key frames, propagated along the motion of a clip.

A network that learned a look from key frames gets the colors right everywhere, but not the single brushstrokes. So every frame
takes the pixels of the key frames before and after it wherever it still shows the same surface, and those of the network elsewhere.
Motion is composed from frame to frame and then corrected against the key frame itself, so strokes are resampled once and do not
drift.

Source: the network: Texler et al., "Interactive Video Stylization Using Few-Shot Patch-Based Training", SIGGRAPH 2020; blending of
two keys by their error: Jamriška et al., "Stylizing Video by Example", SIGGRAPH 2019.
"""

import bisect
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.color import to_uint8
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.motion import FlowField, fine_flow, resized_flow, stays_inside, warp

REACH = 150
"""Frames before a key frame that get its strokes. They are followed backwards, and so are held in memory, at a small size."""
_FADE = 25
_MOTION_PIXELS, _LEAST_SIDE = 360 * 360, 64
_SAME_COLOR = 26.0
"""Difference in color, of 255, at which a surface counts as the same by half."""
_MOST_STRAIN = 0.9
"""Stretching or shearing at which strokes count by half."""
_RECOVERY = 0.15
"""How much confidence may grow in a frame; strokes that came and went at once would flicker."""

Draw = Callable[[np.ndarray], np.ndarray]


@dataclass(frozen=True)
class _Key:
    """A key frame: its index, the reduced frame of the clip, its painting, and what the network draws for it, reduced."""

    index: int
    frame: np.ndarray
    painting: np.ndarray
    drawn: np.ndarray


class _Track:
    """Follows frames away from a key frame, in either direction."""

    def __init__(self, key: _Key) -> None:
        self.key = key
        self._last = key.frame
        self.motion = FlowField(np.zeros((*key.frame.shape[:2], 2), np.float32), np.ones(key.frame.shape[:2], np.float32))

    def step(self, frame: np.ndarray) -> FlowField:
        """Motion from the next reduced frame into the key frame."""
        moved = fine_flow(frame, self._last)
        flow = moved + warp(self.motion.flow, moved)
        drift = cv2.GaussianBlur(fine_flow(frame, warp(self.key.frame, flow)), (0, 0), 2) / 2
        flow = cv2.GaussianBlur(drift + warp(flow, drift), (0, 0), 1.5)
        self.motion = FlowField(flow, np.minimum(self._confidence(frame, flow), warp(self.motion.confidence, moved) + _RECOVERY))
        self._last = frame
        return self.motion

    def _confidence(self, frame: np.ndarray, flow: np.ndarray) -> np.ndarray:
        apart = np.maximum.reduce(cv2.split(cv2.absdiff(frame, warp(self.key.frame, flow)))) / np.float32(_SAME_COLOR)
        strain = sum(np.square(slope) for part in cv2.split(flow) for slope in np.gradient(part)) / _MOST_STRAIN**2
        return 1 / (1 + np.square(cv2.GaussianBlur(np.square(apart) + strain + np.float32(8) * ~stays_inside(flow), (0, 0), 2)))


def propagated(
    source: FrameSource,
    paintings: Mapping[int, np.ndarray],
    draw: Draw,
    cuts: Sequence[int] = (),
    *,
    draw_alone: Draw | None = None,
    detail_map: np.ndarray | None = None,
) -> Iterator[np.ndarray]:
    """The clip in the look of its key frames, which it shows exactly.

    Args:
        paintings: uint8 [H,W,3] at the size of the clip, by the index of their frame; a fourth channel limits the look to
            what it covers.
        draw: the network, from a frame to its image, uint8 [H,W,3] each.
        cuts: indices at which scenes begin, in order; no stroke crosses one.
        draw_alone: draws a frame out of order, if `draw` remembers the frames before.
        detail_map: float32 [3,3], the linear map from the clip's fine detail to that of the paintings. Each frame then keeps its
            own detail, and only the rest of a painting is moved.
    """
    scale = min(1.0, (_MOTION_PIXELS / (source.size[0] * source.size[1])) ** 0.5)
    size = max(_LEAST_SIDE, round(source.size[0] * scale)), max(_LEAST_SIDE, round(source.size[1] * scale))
    begins = sorted({0, *cuts, *(index + 1 for index in paintings)})
    reached = {max(index - REACH, begins[bisect.bisect(begins, index) - 1]): index for index in paintings}
    before: _Track | None = None
    ahead: list[FlowField] = []
    for index, frame in enumerate(source):
        if index in cuts:
            before = None
        if index in reached:
            number = reached[index]
            real = source.read(number, number + 1)[0].pixels
            painting = _without_detail(paintings[number], real, detail_map)
            drawn = _without_detail((draw_alone or draw)(real), real, detail_map)
            after = _Key(number, resize_image(real, size), painting, resize_image(drawn, size))
            backwards = _Track(after)
            earlier = [resize_image(other.pixels, size) for other in source.between(index, number)] if number > index else []
            ahead = [backwards.step(earlier.pop()) for _ in range(len(earlier))]
        if index in paintings:
            before = _Track(after)
            if draw_alone is not None:
                draw(frame.pixels)  # the past of the next frame
            yield paintings[index][..., :3]
            continue
        layers = [] if before is None else [(before.key, before.step(resize_image(frame.pixels, size)))]
        if ahead:
            motion = ahead.pop()
            layers.append((after, replace(motion, confidence=motion.confidence * min(1.0, (REACH - len(ahead)) / _FADE))))
        if layers:
            drawn = draw(frame.pixels)
            rest = _without_detail(drawn, frame.pixels, detail_map)
            yield to_uint8(_blended(frame.pixels, rest, layers, index) + cv2.subtract(drawn, rest, dtype=cv2.CV_32F))
        else:
            yield draw(frame.pixels) if any(painting.shape[2] == 3 for painting in paintings.values()) else frame.pixels


def _without_detail(image: np.ndarray, frame: np.ndarray, detail_map: np.ndarray | None) -> np.ndarray:
    """Return what an image adds to the mapped colors of its frame, as float32; without a map, the image itself."""
    return image if detail_map is None else image - cv2.transform(frame.astype(np.float32), detail_map)


def _blended(frame: np.ndarray, drawn: np.ndarray, layers: Sequence[tuple[_Key, FlowField]], index: int) -> np.ndarray:
    """The network's image under the moved key frames, of which the nearer and better one counts more; float32."""
    (height, width), (rows, columns) = drawn.shape[:2], layers[0][1].confidence.shape
    weights = [np.square(motion.confidence / abs(index - key.index)) + 1e-20 for key, motion in layers]
    covered = np.maximum.reduce([motion.confidence for _, motion in layers])
    light = resize_image(drawn, (rows, columns)).astype(np.float32)
    result = drawn.astype(np.float32)
    for (key, motion), weight in zip(layers, weights, strict=True):
        flow = resized_flow(motion.flow, (height, width))
        change_of_light = cv2.resize(cv2.GaussianBlur(light - warp(key.drawn, motion.flow), (0, 0), 5), (width, height))
        share = cv2.resize(covered * weight / sum(weights), (width, height))[..., None]
        painting = warp(key.painting, flow, cv2.INTER_CUBIC)
        change = share * (painting[..., :3] + change_of_light - drawn)
        if painting.shape[2] == 4:
            to_frame = cv2.resize(weight / sum(weights), (width, height))[..., None] * cv2.subtract(frame, drawn, dtype=cv2.CV_32F)
            change += (1 - painting[..., 3:] / np.float32(255)) * (to_frame - change)
        result += change
    return result
