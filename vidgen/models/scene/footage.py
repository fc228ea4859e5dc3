"""The clip that a model file keeps: groups of pictures as raw H.264, with their label maps as PNG, in one safetensors file.

OpenCV converts the colors, since the rounding of FFmpeg's scaler depends on the CPU.
"""

import contextlib
import functools
from collections.abc import Iterable, Iterator

import cv2
import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from vidgen.errors import CheckpointError, InputError
from vidgen.media import images
from vidgen.media.decoding import decode_planes
from vidgen.media.encoding import encode_planes
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.models.scene.edits import Maps
from vidgen.models.scene.store import NUM_SAMPLES, Scene, spread
from vidgen.system import cpus
from vidgen.system.threads import in_order

MAX_CLASSES = 255
"""Label maps are uint8, and this value is that of unlabeled pixels."""
MAX_GROUP = 16
"""Frames from one keyframe to the next."""
_VERSIONS = (14, 15)
"""The formats that are read; the last is written. 14 has further arrays, which are ignored."""
_MAX_PIXELS, _MAX_SIDE = 1920 * 1080, 16384
_X264 = (
    "qp=23:ipratio=1:bframes=0:scenecut=0"  # all frames are equally good, or sharpness would pulse
    ":deblock=-3,-3:deadzone-intra=2:deadzone-inter=6:dct-decimate=0"  # keeps faint texture
    ":psy=0"  # or colors would be stored half as precisely
    ":cpu-independent=1"
)

_Group = list[tuple[np.ndarray, np.ndarray]]


def thumbnail_of(labels: np.ndarray) -> np.ndarray:
    """Every fourth label of a map, down and across."""
    return labels[2::4, 2::4]


def pack(frames: Iterable[tuple[np.ndarray, np.ndarray, bool]]) -> bytes:
    """The content of a `Footage`. The same frames give the same bytes.

    Args:
        frames: for each one, its label map, int [h,w] at the model's size; its pixels, uint8 [H,W,3]; and whether it is a
            keyframe. The first and the last frame of each clip must be keyframes.
    """
    files: dict[str, bytes] = {}
    keyframes: list[int] = []
    thumbnails: list[np.ndarray] = []
    for group, content in in_order(_encoded, _groups(frames), min(cpus.allowed(), 4)):  # each holds up to 100 MB
        keyframes.append(len(thumbnails))
        files[f"pictures {len(thumbnails)}"] = content
        for labels, _ in group:
            files[f"labels {len(thumbnails)}"] = images.encode_png(labels)
            thumbnails.append(thumbnail_of(labels).copy())
    files["layouts"] = images.encode_png(np.concatenate(thumbnails))
    arrays = {name: np.frombuffer(content, np.uint8) for name, content in files.items()}
    return save({**arrays, "kept": np.array(keyframes, np.int64), "revision": np.array(_VERSIONS[-1:])})


def _groups(frames: Iterable[tuple[np.ndarray, np.ndarray, bool]]) -> Iterator[_Group]:
    group: _Group = []
    for labels, pixels, is_keyframe in frames:
        if group and (is_keyframe or len(group) == MAX_GROUP):
            yield group
            group = []
        height, width = pixels.shape[:2]
        scale = min(1.0, (_MAX_PIXELS / (height * width)) ** 0.5, _MAX_SIDE / max(height, width))
        group.append((labels.astype(np.uint8), resize_image(pixels, (round(height * scale), round(width * scale)))))
    yield group


def _encoded(group: _Group) -> tuple[_Group, bytes]:
    planes = (np.stack(cv2.split(cv2.cvtColor(pixels, cv2.COLOR_RGB2YCrCb))) for _, pixels in group)
    return group, encode_planes(planes, {"preset": "veryfast", "x264-params": _X264})


class Footage:
    """The result of `pack`, ready for use.

    Attributes:
        size: (height, width) of the label maps.
        keyframes: their indices.
        sampled_keyframes: a few of those, from all over the clip.
        keyframe: the pixels of one of those, without decoding the frames that follow it.
        thumbnails: of all label maps, uint8 [N,h/4,w/4].

    Raises:
        CheckpointError: the content is damaged, or of an unknown format.
    """

    def __init__(self, content: bytes, where: str) -> None:
        self._where = where
        with self._reading():
            self._arrays = load(content)
            if (version := int(self._arrays["revision"][0])) not in _VERSIONS:
                raise CheckpointError(
                    f"{where}: its stored footage has format version {version}; this vidgen reads {_VERSIONS[0]} to {_VERSIONS[-1]}"
                )
            self.keyframes: list[int] = self._arrays["kept"].tolist()
            self.size: tuple[int, int] = self.labels(0).shape
            self.thumbnails = self._image("layouts").reshape(self.keyframes[-1] + 1, *thumbnail_of(self.labels(0)).shape)
        self.sampled_keyframes = [self.keyframes[place] for place in spread(len(self.keyframes), NUM_SAMPLES)]
        self.keyframe = functools.lru_cache(NUM_SAMPLES)(lambda index: self._decoded(index, 1)[0])
        self._group = functools.lru_cache(2)(self._decoded)

    def labels(self, index: int) -> np.ndarray:
        """The label map of a frame, uint8 [h,w]."""
        return self._image(f"labels {index}")

    def frame(self, index: int, size: tuple[int, int]) -> np.ndarray:
        """The pixels of a frame at a (height, width), uint8."""
        with self._reading():
            first = max(keyframe for keyframe in self.keyframes if keyframe <= index)
            stop = min((keyframe for keyframe in self.keyframes if keyframe > index), default=first + 1)
            return resize_image(self._group(first, min(stop - first, MAX_GROUP))[index - first], size)

    def scene(self, size: tuple[int, int]) -> Scene:
        """All of it as a scene of a (height, width)."""
        frames = functools.partial(self.frame, size=size)
        return Scene(len(self.thumbnails), size, lambda index: Maps(resize_labels(self.labels(index), size)), lambda: frames)

    def _image(self, name: str) -> np.ndarray:
        with self._reading():
            return images.decode(self._arrays[name].tobytes(), self._where)

    def _decoded(self, keyframe: int, count: int) -> list[np.ndarray]:
        with self._reading():
            content = self._arrays[f"pictures {keyframe}"].tobytes()
            frames = decode_planes(content, count, 2 * _MAX_PIXELS)  # the decoder counts its padding
            return [cv2.cvtColor(cv2.merge(list(planes)), cv2.COLOR_YCrCb2RGB) for planes in frames]

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        try:
            yield
        except (SafetensorError, KeyError, IndexError, ValueError, InputError) as error:
            raise CheckpointError(f"{self._where}: its stored footage is damaged ({error})") from error
