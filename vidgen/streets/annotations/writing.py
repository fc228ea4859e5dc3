"""Writes the ground truth of a street: what its canvases show, in the conventions of Cityscapes, KITTI and COCO."""

import json
import logging
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np

import vidgen
from vidgen.inference.annotation_options import AnnotationOptions
from vidgen.media.coco import describe_mask
from vidgen.media.depth import encode_kitti
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.motion import invert_flow, resized_flow, stays_inside, warp
from vidgen.media.imaging.polygons import polygons_around
from vidgen.media.label_names import nearest_classes
from vidgen.streets.annotations.formats import (
    CLASS_NAMES,
    THINGS,
    WRITERS,
    AnnotatedFrame,
    AnnotatedVideo,
    coco_lines,
    link_or_copy,
    write_lines,
)
from vidgen.streets.annotations.geometry import describe_boxes, describe_camera
from vidgen.streets.annotations.objects import Candidates, Tracks, find_objects, instance_values
from vidgen.streets.annotations.visibility import visible_share
from vidgen.streets.canvas import PaintedCanvas
from vidgen.streets.translation.steps import StreetFrame
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

FOLDERS = ("images", "labels", "instances", "depth", "flow", "flow_backward")
_OBJECTS = "objects"
_OUTLINED = "outlined"
"""Folders with the COCO annotations of each frame, with run lengths and with polygons, until they are joined."""
_CAMERAS = "cameras"
_NUM_LABELS = 256
_FLOW_STEPS_PER_PIXEL, _FLOW_ZERO = 64, 2**15


@dataclass
class _State:
    """How far a video is annotated. The `segments` of its last frame have a value for each track and for each other class."""

    tracks: Tracks
    num_frames: int = 0
    num_objects: int = 0
    num_shots: int = 0
    segments: np.ndarray | None = None


class AnnotationWriter:
    """Annotates the frames of one video in a folder of its own, in constant memory.

    Args:
        class_names: those of the canvases.
        source: the label maps, whose size and frame names the files get.
    """

    def __init__(self, folder: Path, class_names: Sequence[str], source: FrameSource, options: AnnotationOptions) -> None:
        self.state = _State(Tracks(float(source.frame_rate)))
        self._folder = folder
        self._source = source
        self._options = options
        nearest = nearest_classes(class_names, CLASS_NAMES)
        self._to_cityscapes = np.array([nearest.get(label, 0) for label in range(_NUM_LABELS)], np.uint8)
        for name in (*FOLDERS, _OBJECTS, _OUTLINED, _CAMERAS):
            durable.operations.make_folder(folder / name)

    def write(self, frame: StreetFrame) -> None:
        """Annotate the next frame."""
        painting, index, size = frame.painting, self.state.num_frames, self._source.size
        given = frame.given_maps and frame.given_maps()
        classes = given.labels if given else cv2.LUT(resize_labels(painting.labels, size), self._to_cityscapes)
        given_ids = given.instances if given else None
        backward = resized_flow(painting.flow, size)
        plan, planned_ids = painting.drawing.plan, resize_labels(painting.ids, size)
        found = find_objects(classes, planned_ids if given_ids is None else given_ids)
        boxes = describe_boxes(plan, planned_ids, found)
        tracks = self.state.tracks.step(found, None if given_ids is None else backward, is_cut=painting.is_cut)

        instances, segments = classes.astype(np.uint16), classes.astype(np.int32)
        objects: list[dict[str, Any]] = []
        for one, track, box, value in zip(found, tracks, boxes, instance_values(found), strict=True):
            mask = one.area.in_frame(size)
            instances[mask] = value
            segments[mask] += _NUM_LABELS * track.by_motion
            ids = {"id": self.state.num_objects + len(objects) + 1, "image_id": index + 1, "category_id": one.label}
            identity = {"track_id": track, "instance_value": value, "iscrowd": int(value == one.label)}
            objects.append({**ids, **identity, **describe_mask(mask), "box_3d": box})

        shot = self.state.num_shots + bool(painting.is_cut)
        camera = {"file_name": self._file_name(index), "shot": shot, **describe_camera(plan, size)}
        self._write_file(self._folder / _CAMERAS / str(index), json.dumps(camera).encode())
        self._write_png("images", index, frame.pixels)
        self._write_png("labels", index, classes)
        self._write_png("instances", index, instances)
        self._write_file(self._folder / "depth" / self._file_name(index), encode_kitti(resize_labels(painting.depth_m, size)))
        self._write_file(self._folder / _OBJECTS / str(index), json.dumps(objects).encode())
        if self._options.formats:
            outlined = [_outlined(one, instances == one["instance_value"], painting) for one in objects]
            self._write_file(self._folder / _OUTLINED / str(index), json.dumps(outlined).encode())
        if self.state.segments is not None:
            was_visible = _stays_on_segment(backward, segments, self.state.segments) & (not painting.is_cut)
            forward, stays_visible = invert_flow(backward, was_visible)
            self._write_png("flow_backward", index, encode_flow(backward, was_visible))
            self._write_png("flow", index - 1, encode_flow(forward, stays_visible))
        self.state = _State(self.state.tracks, index + 1, self.state.num_objects + len(objects), shot, segments)

    def publish(self, output: durable.Output) -> None:
        """Fill a claimed folder with all maps, `coco.json` and each format. Its own files stay, in case it is interrupted."""
        if not self.state.tracks.ids_last:
            log.info("%s: the instance ids change between frames, so tracks follow the objects' motion instead", output.label)
        with durable.replacing_output(output) as temporary:
            for name in FOLDERS:
                if any((self._folder / name).iterdir()):  # one frame has no flow
                    shutil.copytree(self._folder / name, temporary / name, copy_function=link_or_copy)
            cameras = (self._folder / _CAMERAS / str(index) for index in range(self.state.num_frames))
            write_lines(temporary / "cameras.jsonl", (file.read_text(encoding="ascii") for file in cameras))
            head = self._coco_head()
            write_lines(
                temporary / "coco.json", coco_lines(head, (one for frame in self._frames(_OBJECTS) for one in frame.objects))
            )
            for name in self._options.formats:
                frames = progress.follow(self._frames(_OUTLINED), f"writing {name} annotations", self.state.num_frames)
                WRITERS[name](
                    AnnotatedVideo(output.location.name, temporary, head, frames, self._options.min_box_size), temporary / name
                )

    def _frames(self, kind: str) -> Iterator[AnnotatedFrame]:
        """Read the frames' objects back, each with the track that counts in the end."""
        numbers = self.state.tracks.numbers()
        for index in range(self.state.num_frames):
            objects = json.loads((self._folder / kind / str(index)).read_bytes())
            for one in objects:
                track = Candidates(*one["track_id"])
                one["track_id"] = numbers[track.by_id] if self.state.tracks.ids_last else track.by_motion
            yield AnnotatedFrame(self._file_name(index), objects)

    def _coco_head(self) -> dict[str, Any]:
        frames, (height, width) = range(self.state.num_frames), self._source.size
        common = {"height": height, "width": width, "video_id": 1}
        return {
            "info": {"description": "A generated street", "version": vidgen.__version__},
            "licenses": [],
            "categories": [{"id": label, "name": CLASS_NAMES[label]} for label in THINGS],
            "videos": [{"id": 1, "name": Path(self._source.name).name, "fps": float(self._source.frame_rate)}],
            "images": [{"id": index + 1, "frame_id": index, "file_name": self._file_name(index), **common} for index in frames],
        }

    def _file_name(self, index: int) -> str:
        return f"{self._source.frame_names[index]}.png" if self._source.frame_names else f"{index:05d}.png"

    def _write_png(self, kind: str, index: int, pixels: np.ndarray) -> None:
        stored = pixels if pixels.ndim == 2 else cv2.cvtColor(pixels, cv2.COLOR_RGB2BGR)  # Pillow cannot write 16-bit colors
        self._write_file(self._folder / kind / self._file_name(index), cv2.imencode(".png", stored)[1].tobytes())

    @staticmethod
    def _write_file(path: Path, content: bytes) -> None:
        durable.operations.remove(path)  # it may be linked to a published one
        durable.operations.write(path, content)
        durable.operations.sync(path)


def _outlined(annotation: dict[str, Any], mask: np.ndarray, painting: PaintedCanvas) -> dict[str, Any]:
    polygons = [polygon.ravel().tolist() for polygon in polygons_around(mask)]
    return {**annotation, "segmentation": polygons, "visibility": round(visible_share(mask, painting), 3)}


def encode_flow(flow: np.ndarray, is_valid: np.ndarray) -> np.ndarray:
    """Convert flow [H,W,2] to KITTI's uint16 [H,W,3]: across, down, and whether it is valid."""
    steps = np.rint(_FLOW_STEPS_PER_PIXEL * flow + _FLOW_ZERO)
    fits = (steps >= 0) & (steps < 2**16)
    return np.dstack([np.where(fits, steps, _FLOW_ZERO), is_valid & fits[..., 0] & fits[..., 1]]).astype(np.uint16)


def _stays_on_segment(flow: np.ndarray, here: np.ndarray, there: np.ndarray) -> np.ndarray:
    return stays_inside(flow, slack=0) & (warp(there.astype(np.float64), flow, cv2.INTER_NEAREST) == here)
