"""Edits take the objects of panoptic maps, and keep them apart in the maps that they write."""

from pathlib import Path

import numpy as np

from vidgen.editing.clips import open_editor
from vidgen.editing.images import read_still
from vidgen.editing.instance_ids import ShortIds
from vidgen.media import images, labels
from vidgen.media.frames import Frame

ROAD, SKY, PERSON, CAR = 7, 23, 24, 26
TABLE = labels.named("cityscapes")


def panoptic_map() -> np.ndarray:
    """Two cars that touch, and a person with the number of the first; the class is in red."""
    pixels = np.full((40, 60, 3), (SKY, 0, 0), np.uint8)
    pixels[20:] = ROAD, 0, 0
    pixels[22:32, :10], pixels[22:32, 10:30], pixels[22:32, 40:45] = (CAR, 0, 1), (CAR, 0, 2), (PERSON, 0, 1)
    return pixels


def test_a_still_takes_its_objects_from_a_color_image() -> None:
    frame = Frame(panoptic_map(), 0, "map.png")
    objects = read_still(frame, frame, TABLE).objects.values()
    assert sorted((one.label, one.area.num_pixels) for one in objects) == [(PERSON, 50), (CAR, 100), (CAR, 200)]


def test_a_clip_of_panoptic_maps_needs_no_instance_maps(tmp_path: Path) -> None:
    images.write_png(tmp_path / "0.png", panoptic_map())
    maps = open_editor(None, tmp_path, table=TABLE).scene.maps(0)
    assert maps.instances is not None
    assert len(np.unique(maps.instances[maps.labels == CAR])) == 2


def test_ids_that_differ_only_above_16_bits_stay_apart_in_all_frames() -> None:
    car, person, ids = (CAR << 16) + 1, (PERSON << 16) + 1, ShortIds()
    assert ids.convert(np.array([[car, 26003, ROAD << 16]])).tolist() == [[40000, 26003, ROAD]]
    assert ids.convert(np.array([[car, person, 40000]])).tolist() == [[40000, 40002, 40001]]
