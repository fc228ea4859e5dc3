"""Lays out the annotations of a street as the tools of YOLO, MOTChallenge, Cityscapes and COCO expect them."""

import json
import os
import re
import shutil
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np

from vidgen.media import images, labels
from vidgen.media.imaging.areas import FIRST_OBJECT, values_of
from vidgen.media.imaging.masks import Component, grown
from vidgen.media.imaging.polygons import joined, polygons_through
from vidgen.system import durable

THINGS = range(24, 34)
"""The ids of Cityscapes that have instances: from person to bicycle."""
CLASS_NAMES = labels.named("cityscapes").names[: THINGS.stop]
_HUMANS = ("person", "rider")
_MOT_CLASSES = (
    "pedestrian",
    "person on vehicle",
    "car",
    "bicycle",
    "motorbike",
    "non motorized vehicle",
    "static person",
    "distractor",
)
"""Counted from 1. It has none for trucks and buses."""
_MOT_NAMES = {"person": "pedestrian", "rider": "person on vehicle", "bicycle": "bicycle", "motorcycle": "motorbike"}


class AnnotatedFrame(NamedTuple):
    """A frame's file name, and its objects: COCO annotations with polygons and `visibility`."""

    file_name: str
    objects: list[dict[str, Any]]


@dataclass(frozen=True)
class AnnotatedVideo:
    """What all formats are made of.

    Attributes:
        folder: it has images/, labels/ and instances/.
        coco: the content of a COCO file, without its annotations.
    """

    name: str
    folder: Path
    coco: Mapping[str, Any]
    frames: Iterable[AnnotatedFrame]
    min_box_size: int

    @property
    def size(self) -> tuple[int, int]:
        """(height, width) of the frames."""
        return self.coco["images"][0]["height"], self.coco["images"][0]["width"]

    def is_target(self, one: Mapping[str, Any]) -> bool:
        """Tell whether an annotation is a single object that is large enough to be found."""
        return not one["iscrowd"] and max(one["bbox"][2:]) >= self.min_box_size


def write_yolo(video: AnnotatedVideo, out: Path) -> None:
    """Write a data set for Ultralytics, whose detectors take the boxes of its polygons."""
    for frame in video.frames:
        link_or_copy(video.folder / "images" / frame.file_name, out / "images" / frame.file_name)
        lines = []
        for one in filter(video.is_target, frame.objects):
            polygon = joined([np.reshape(part, (-1, 2)) for part in one["segmentation"]]) / video.size[::-1]
            lines.append(" ".join([str(THINGS.index(one["category_id"])), *(f"{value:.6f}" for value in polygon.flat)]))
        write_lines((out / "labels" / frame.file_name).with_suffix(".txt"), lines)
    names = ", ".join(CLASS_NAMES[label] for label in THINGS)
    write_lines(out / "data.yaml", ["train: images", "val: images  # replace it with other data", f"names: [{names}]"])


def write_mot(video: AnnotatedVideo, out: Path) -> None:
    """Write a sequence of MOTChallenge, which counts frames, pixels and classes from 1.

    Source: Milan et al., "MOT16: A Benchmark for Multi-Object Tracking", 2016.
    """

    def rows() -> Iterator[str]:
        for number, frame in enumerate(video.frames, 1):
            link_or_copy(video.folder / "images" / frame.file_name, out / "img1" / f"{number:06d}.png")
            for one in (one for one in frame.objects if not one["iscrowd"]):
                left, top, width, height = one["bbox"]
                name = _MOT_NAMES.get(CLASS_NAMES[one["category_id"]], "car")
                if name == "pedestrian" and not video.is_target(one):
                    name = "distractor"  # with the flag alone, finding this person would count as a false positive
                kind = 1 + _MOT_CLASSES.index(name)
                box = f"{left + 1},{top + 1},{width},{height}"
                yield f"{number},{one['track_id']},{box},{int(video.is_target(one))},{kind},{one['visibility']}"

    write_lines(out / "gt" / "gt.txt", rows())
    write_lines(out / "gt" / "labels.txt", _MOT_CLASSES)
    sequence = {
        "name": _plain(video.name),
        "imDir": "img1",
        "frameRate": max(1, round(video.coco["videos"][0]["fps"])),
        "seqLength": len(video.coco["images"]),
        "imWidth": video.size[1],
        "imHeight": video.size[0],
        "imExt": ".png",
    }
    write_lines(out / "seqinfo.ini", ["[Sequence]", *(f"{key}={value}" for key, value in sequence.items())])


def write_cityscapes(video: AnnotatedVideo, out: Path) -> None:
    """Write a city of Cityscapes' training set, which has the video's name."""
    city = _plain(video.name)
    photos, maps = out / "leftImg8bit" / "train" / city, out / "gtFine" / "train" / city
    for number, frame in enumerate(video.frames):
        stem, instances = f"{city}_000000_{number:06d}", video.folder / "instances" / frame.file_name
        link_or_copy(video.folder / "images" / frame.file_name, photos / f"{stem}_leftImg8bit.png")
        link_or_copy(video.folder / "labels" / frame.file_name, maps / f"{stem}_gtFine_labelIds.png")
        link_or_copy(instances, maps / f"{stem}_gtFine_instanceIds.png")
        content = {"imgHeight": video.size[0], "imgWidth": video.size[1], "objects": _layers_of(images.read_labels(instances))}
        write_lines(maps / f"{stem}_gtFine_polygons.json", [json.dumps(content)])


def _layers_of(instances: np.ndarray) -> list[dict[str, Any]]:
    """List polygons that give an instance map when they are painted in their order. Each object must be a single one."""
    layers = _scenery_layers(instances, instances < FIRST_OBJECT)
    objects = [value for value in values_of(instances).tolist() if value >= FIRST_OBJECT]
    outlines = {value: joined(polygons_through(instances == value)) for value in objects}
    spills = {value: _spill(outlines[value], instances == value) for value in objects}
    spoiled = {value: Counter(instances[spill.window][spill.mask].tolist()) for value, spill in spills.items()}
    while objects:
        # What another object's polygon paints over has to wait for that one.
        value = min(objects, key=lambda one: sum(spoiled[other][one] for other in objects))
        objects.remove(value)
        layers.append((CLASS_NAMES[value // FIRST_OBJECT], outlines[value]))
        if spills[value].num_pixels:
            around = grown(spills[value].in_frame(instances.shape), 1)  # programs round lines differently
            layers += _scenery_layers(instances, around & (instances < FIRST_OBJECT))
    return [{"label": name, "polygon": [*polygon.tolist(), polygon[0].tolist()]} for name, polygon in layers]


def _scenery_layers(instances: np.ndarray, mask: np.ndarray) -> list[tuple[str, np.ndarray]]:
    """List the named polygons of the scenery and the crowds within a mask. What lies in a hole comes later."""
    layers = []
    for value in values_of(instances[mask]).tolist():
        name = CLASS_NAMES[value] + ("group" if value in THINGS else "")
        layers += [(name, polygon) for polygon in polygons_through(mask & (instances == value))]
    return sorted(layers, key=lambda layer: -cv2.contourArea(layer[1]))


def _spill(outline: np.ndarray, mask: np.ndarray) -> Component:
    """Return what an object's polygon covers besides the object: its holes, and the bridges between its parts."""
    return Component.of(cv2.fillPoly(np.zeros(mask.shape, np.uint8), [outline], (1,)).view(bool) & ~mask)


def write_coco(video: AnnotatedVideo, out: Path) -> None:
    """Write COCO with polygons, for loaders that read no compressed run lengths. Category 0 would be the background."""

    def annotations() -> Iterator[dict[str, Any]]:
        for frame in video.frames:
            link_or_copy(video.folder / "images" / frame.file_name, out / "images" / frame.file_name)
            for one in filter(video.is_target, frame.objects):
                yield {**one, "category_id": 1 + THINGS.index(one["category_id"])}

    categories = [
        {"id": number, "name": name, "supercategory": "human" if name in _HUMANS else "vehicle"}
        for number, name in enumerate(CLASS_NAMES[THINGS.start :], 1)
    ]
    write_lines(out / "annotations.json", coco_lines({**video.coco, "categories": categories}, annotations()))


WRITERS = {"yolo": write_yolo, "mot": write_mot, "cityscapes": write_cityscapes, "coco": write_coco}


def coco_lines(head: Mapping[str, Any], annotations: Iterable[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the lines of a COCO file, without holding its annotations in memory."""
    yield json.dumps(head).removesuffix("}") + ', "annotations": ['
    for number, one in enumerate(annotations):
        yield ("," if number else "") + json.dumps(one)
    yield "]}"


def write_lines(path: Path, lines: Iterable[str]) -> None:
    """Write a new text file within a temporary folder."""
    durable.operations.make_folder(path.parent)
    with durable.appending(path) as file:
        for line in lines:
            file.write_line(line)


def link_or_copy(source: Path | str, target: Path | str) -> None:
    """Give a file a second name, which takes no space where the disk has hard links."""
    durable.operations.make_folder(Path(target).parent)
    try:
        os.link(source, target)
    except OSError:
        shutil.copyfile(source, target)


def _plain(name: str) -> str:
    """Cityscapes' tools split file names at underscores."""
    return re.sub(r"[^A-Za-z0-9]+", "-", name).strip("-") or "street"
