"""The real frames that a model keeps at the size of its clip, as short pieces of video with their label maps.

For a short while before and after the clip, its outermost frames follow their `Course`. Before revision 4, only the keyframes were
kept, as JPEG; thumbnails tell how they move to the moments between them.
"""

from __future__ import annotations

import contextlib
import functools
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass, fields

import cv2
import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from vidgen import processors
from vidgen.errors import CheckpointError, InputError
from vidgen.media import images, reel
from vidgen.media.conditions import resize_picture
from vidgen.media.course import Course
from vidgen.media.motion import fetch, fine_flow, resized_flow, stays_inside
from vidgen.media.shapes import Shape, shapes_of
from vidgen.media.survey import NUM_FRAMES, course_of
from vidgen.threads import in_order

TILE = 4
"""Layouts have one label for this many pixels of the model's size, down and across."""
MAX_CLASSES = 255
MOST_SPACING = 16
"""Frames from one keyframe to the next. They are decoded together."""
_MOST_ENCODERS = 4
"""Each holds up to 100 MB of frames."""
_REVISION = 4
_REACH, _FADE = 48, 5
"""Frames by which the clip is continued, and over how many of them it fades."""
_BEYOND = 16
"""This many continued frames have a layout. Before revision 3, a continuation ends there."""
_BASELINE = 3
"""Before revision 3, speed is measured over this many frames."""
_SEPARATE, _MOST_SEARCHED = 0.3, 48
"""A class consists of objects if this share of it lies in separate areas, in up to this many keyframes."""
_LARGEST = 0.05
"""Share of the frame above which an object would look like a rigid cutout."""
_SAME_COLOR = 30.0
"""Difference to a thumbnail, of 255, at which a moved frame counts by half."""


@dataclass(frozen=True)
class View:
    """One kept frame, moved to another moment.

    Attributes:
        frame: its number among the kept ones.
        flow: float32 [h,w,2], from that moment into it, at the model's size.
        weight: float32 [h,w], how much it counts next to another view.
    """

    frame: int
    flow: np.ndarray
    weight: np.ndarray


class Specimens:
    """The objects of one class in the kept frames, with their poses [N,4] and silhouettes [N,M] stacked for comparisons."""

    def __init__(self, found: Sequence[tuple[int, Shape]]) -> None:
        self.frames, self.shapes = [frame for frame, _ in found], [shape for _, shape in found]
        self.poses = np.stack([shape.pose for shape in self.shapes])
        self.silhouettes = np.stack([shape.silhouette for shape in self.shapes])


def layout_of(labels: np.ndarray) -> np.ndarray:
    """A label map [h,w], thinned out for comparisons."""
    return labels[TILE // 2 :: TILE, TILE // 2 :: TILE]


def pack(frames: Iterable[tuple[np.ndarray, np.ndarray, bool]]) -> bytes:
    """The content of a `Footage`.

    Args:
        frames: for each one, its label map, int [h,w] at the model's size; its picture, uint8 [H,W,3]; and whether it is a
            keyframe. The first and the last frame of each clip must be keyframes.
    """
    files, layouts, keyframes = {}, list[np.ndarray](), []
    first, last = [], deque[tuple[np.ndarray, np.ndarray]](maxlen=NUM_FRAMES)

    def pieces() -> Iterator[list[np.ndarray]]:
        piece: list[np.ndarray] = []
        for time, (labels, picture, is_keyframe) in enumerate(frames):
            if piece and (is_keyframe or len(piece) == MOST_SPACING):
                yield piece
                piece = []
            if not piece:
                keyframes.append(time)
            piece.append(reel.limited(picture))
            files[f"labels {time}"] = images.encode_png(labels.astype(np.uint8))
            layouts.append(layout_of(labels).astype(np.uint8))
            last.appendleft((labels, picture))
            if time < NUM_FRAMES:
                first.append((labels, resize_picture(picture, labels.shape)))
        yield piece

    encoded = list(in_order(reel.encode, pieces(), min(processors.default_threads(), _MOST_ENCODERS)))
    files |= {f"pictures {time}": content for time, content in zip(keyframes, encoded, strict=True)}
    files["layouts"] = images.encode_png(np.concatenate(layouts))
    arrays = {name: np.frombuffer(content, np.uint8) for name, content in files.items()}
    for end, outermost in (("before", first), ("after", [(ids, resize_picture(one, ids.shape)) for ids, one in last])):
        arrays |= {f"{end} {name}": np.ascontiguousarray(part) for name, part in asdict(course_of(outermost)).items()}
    return save({**arrays, "kept": np.array(keyframes, np.int64), "revision": np.array([_REVISION])})


class Footage:
    """The result of `pack`, ready for use. Moments are the frames of the clip and those that continue it at both ends.

    Attributes:
        size: (height, width) of the label maps.
        picture, labels: the picture uint8 [H,W,3] and the label map uint8 [h,w] of a kept frame.
        revision: which rules the model was made for, so that it keeps its frames. 2 adds stand-ins and checks continuations, 3
            adds courses, 4 keeps every frame.
        camera_gain: before revision 3, the share of a measured camera movement that is followed at once beyond the clip.
        specimens: the kept objects of a class; None for surfaces such as the sky, even if a piece is sometimes cut off.
        cutout: the surroundings of a shape in a kept frame: pixels, their corner (x, y), and their number per pixel of a map.

    Raises:
        CheckpointError: the content is damaged, or of a later revision.
    """

    def __init__(self, content: bytes, where: str) -> None:
        self._where = where
        self.picture = functools.lru_cache(4)(self._picture)
        self.labels = functools.lru_cache(2 * _MOST_SEARCHED)(functools.partial(self._decoded, "labels"))
        self._piece = functools.lru_cache(1)(self._pictures)
        self.specimens = functools.cache(self._specimens)
        self.cutout = functools.lru_cache(64)(self._cutout)
        self._small = functools.lru_cache(4)(lambda time: resize_picture(self._decoded("thumbnail", time), self.size))
        self._flow = functools.cache(lambda *frames: fine_flow(*(resize_picture(self.picture(one), self.size) for one in frames)))
        with self._reading():
            self._arrays = load(content)
            self.revision = int(self._arrays.get("revision", [1])[0])
            if self.revision > _REVISION:
                raise CheckpointError(
                    f"{where}: its real frames have revision {self.revision}; this version of vidgen reads up to {_REVISION}"
                )
            self.camera_gain = float(self._arrays.get("camera_gain", [1])[0])
            self.size: tuple[int, int] = self.labels(0).shape
            times = self._arrays["kept"]
            self._layouts = self._decoded("layouts").reshape(times[-1] + 1, *layout_of(self.labels(0)).shape)
            self._kept: np.ndarray = np.arange(times[-1] + 1) if self.revision > 3 else times  # the time of each kept frame
            self._keyframes: np.ndarray = times if self.revision > 3 else np.arange(len(times))  # their numbers among those
            self._courses = [
                Course(*(self._arrays[f"{end} {field.name}"] for field in fields(Course)))
                for end in ("before", "after")
                if self.revision > 2
            ]
        self._moments = range(-_BEYOND, len(self._layouts) + _BEYOND)

    @functools.cached_property
    def layouts(self) -> np.ndarray:
        """The layout of every moment, uint8 [N,h/TILE,w/TILE]."""
        return np.stack(
            [
                self._layouts[time] if self.was_filmed(moment) else layout_of(self.labels_in(*self.views(moment)[0]))
                for moment, time in enumerate(self._moments)
            ]
        )

    def _specimens(self, label: int) -> Specimens | None:
        frames = np.unique(self._keyframes[np.linspace(0, len(self._keyframes) - 1, _MOST_SEARCHED).round().astype(int)]).tolist()
        areas = {frame: np.count_nonzero(self.labels(frame) == label) for frame in frames}
        found = [(frame, shape) for frame in frames if areas[frame] for shape in shapes_of(self.labels(frame), label)]
        small = [(frame, shape) for frame, shape in found if shape.area < _LARGEST * self.size[0] * self.size[1]]
        return Specimens(small) if sum(shape.area for _, shape in small) > _SEPARATE * sum(areas.values()) else None

    def _cutout(self, frame: int, shape: Shape) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        picture, outline = self.picture(frame, is_keyframe=True), shape.outline_at(shape.pose)
        density = np.divide(picture.shape[:2], self.size)[::-1]
        start, stop = (np.array([outline.min(axis=0) - 3, outline.max(axis=0) + 4]) * density).astype(int).clip(min=0)
        return picture[start[1] : stop[1], start[0] : stop[0]].copy(), start, density

    @functools.cached_property
    def _areas(self) -> np.ndarray:
        return np.stack([np.bincount(layout.ravel(), minlength=256) for layout in self._layouts])

    def by_areas(self, layout: np.ndarray) -> int:
        """The filmed moment whose classes are most nearly as large as those of a layout, wherever they are."""
        return _BEYOND + int(np.abs(self._areas - np.bincount(layout.ravel(), minlength=256)).sum(axis=1).argmin())

    def was_filmed(self, moment: int) -> bool:
        """Whether a moment is a frame of the clip, and not a continuation."""
        return not self.distance(moment)

    def distance(self, moment: int) -> int:
        """By how many frames a moment continues the clip; 0 if it was filmed."""
        return max(0, _BEYOND - moment, moment - _BEYOND - len(self._layouts) + 1)

    def presence(self, moment: int) -> float:
        """1 for a moment that the footage can show, falling to 0 at the end of a continuation."""
        return float(np.clip(((_REACH if self._courses else _BEYOND) + 1 - self.distance(moment)) / _FADE, 0, 1))

    def course(self, moment: int) -> Course | None:
        """The course that a moment beyond the clip is on; None before revision 3."""
        return self._courses[moment > _BEYOND] if self._courses else None

    def outermost(self, moment: int) -> int:
        """The kept frame that a moment beyond the clip continues."""
        return 0 if moment < _BEYOND else len(self._kept) - 1

    def continued(self, moment: int, flow: np.ndarray) -> tuple[list[View], np.ndarray]:
        """Like `views`, for a moment beyond the clip and its flow into the outermost frame."""
        view = View(self.outermost(moment), flow, np.ones(self.size, np.float32))
        return [view], self.presence(moment) * cv2.blur(stays_inside(flow).astype(np.float32), (5, 5))

    def views(self, moment: int) -> tuple[list[View], np.ndarray]:
        """The kept frames that make up a moment, and how well they tell what it looks like, float32 [h,w] in 0..1."""
        time, everywhere = moment - _BEYOND, np.ones(self.size, np.float32)
        if steps := self.distance(moment):
            if course := self.course(moment):
                return self.continued(moment, resized_flow(course.flow(course.after(steps)), self.size))
            flow = _carried(layout_of(self._velocity(self.outermost(moment))) / TILE, steps)
            return self.continued(moment, cv2.resize(TILE * flow, self.size[::-1]))
        after = int(np.searchsorted(self._kept, time))
        if self._kept[after] == time:
            return [View(after, np.zeros((*self.size, 2), np.float32), everywhere)], everywhere
        return self._between(after, time)

    def _between(self, after: int, time: int) -> tuple[list[View], np.ndarray]:
        """`views` of a time of which only a thumbnail was kept; `after` is the next kept frame."""
        now, views, known = self._small(time), [], []
        for frame in (after - 1, after):
            then = self._small(int(self._kept[frame]))
            flow = fine_flow(now, then)
            apart = np.maximum.reduce(cv2.split(cv2.absdiff(now, fetch(then, flow)))) / np.float32(_SAME_COLOR)
            wrong = cv2.GaussianBlur(np.square(apart) + np.float32(4) * ~stays_inside(flow), (0, 0), 3)
            views.append(View(frame, flow, 1 / np.square(wrong + 0.2) / abs(time - int(self._kept[frame]))))
            known.append(1 / (1 + wrong * np.square(wrong)))
        return views, np.maximum(*known)

    def labels_in(self, view: View) -> np.ndarray:
        """The label map of a view, uint8 [h,w]."""
        return fetch(self.labels(view.frame), view.flow, cv2.INTER_NEAREST)

    def picture_of(self, views: Sequence[View], size: tuple[int, int]) -> np.ndarray:
        """The blend of one or two views, uint8 [H,W,3] at `size`."""
        moved = []
        for view in views:
            picture = resize_picture(self.picture(view.frame), size)
            moved.append(fetch(picture, resized_flow(view.flow, size), cv2.INTER_CUBIC) if view.flow.any() else picture)
        if len(views) == 1:
            return moved[0]
        share = cv2.resize(views[0].weight / (views[0].weight + views[-1].weight), size[::-1])
        return cv2.blendLinear(moved[0], moved[-1], share, 1 - share)

    def _velocity(self, frame: int) -> np.ndarray:
        """The flow of one frame into the clip, from its first or last kept frame."""
        distances = np.abs(self._kept - self._kept[frame])
        other = int(np.where(distances > 0, np.abs(distances - _BASELINE), np.inf).argmin())
        return self._flow(frame, other) / np.float32(distances[other])

    def _picture(self, frame: int, is_keyframe: bool = False) -> np.ndarray:
        """With `is_keyframe`, the frames that follow it are not decoded."""
        if self.revision < 4:
            return self._decoded("picture", frame)
        with self._reading():
            if is_keyframe:
                return self._pictures(frame, 1)[0]
            index = int(np.searchsorted(self._keyframes, frame, "right"))
            first, stop = np.append(self._keyframes, len(self._kept))[index - 1 : index + 1].tolist()
            return self._piece(first, min(stop - first, MOST_SPACING))[frame - first]

    def _pictures(self, keyframe: int, count: int) -> list[np.ndarray]:
        return reel.decode(self._arrays[f"pictures {keyframe}"].tobytes(), count)

    def _decoded(self, *name: object) -> np.ndarray:
        with self._reading():
            return images.decode(self._arrays[" ".join(map(str, name))].tobytes(), self._where)

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        try:
            yield
        except (SafetensorError, KeyError, IndexError, ValueError, InputError) as error:
            raise CheckpointError(f"{self._where}: its real frames are damaged ({error})") from error


def _carried(velocity: np.ndarray, steps: int) -> np.ndarray:
    """The flow over some frames in which every surface keeps its flow `velocity`, float32 [h,w,2]."""
    velocity = cv2.GaussianBlur(velocity, (0, 0), 1.5)
    flow = np.zeros_like(velocity)
    for _ in range(steps):
        velocity = fetch(velocity, velocity / 2)
        flow = velocity + fetch(flow, velocity)
    return flow
