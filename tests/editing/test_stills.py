"""Edits of scenes: each does what its name says, exactly where it says, and leaves its input alone."""

from pathlib import Path

import numpy as np
import pytest

from vidgen.editing.options import EditOptions
from vidgen.editing.parsing import parse_edit
from vidgen.editing.stills import Still
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.imaging.areas import FIRST_OBJECT
from vidgen.media.labels import plain

ROAD, SKY, CAR = 7, 23, 26
TABLE = plain(35)


@pytest.fixture
def scene() -> Still:
    """Sky over road; cars 26000 (4x6) and 26001 (2x2) on the road."""
    labels = np.full((20, 30), SKY, np.int64)
    labels[10:] = ROAD
    instances = labels.copy()
    labels[12:16, 4:10], instances[12:16, 4:10] = CAR, 26000
    labels[12:14, 20:22], instances[12:14, 20:22] = CAR, 26001
    return Still(labels, instances, TABLE)


def edited(still: Still, **options: str) -> Still:
    """Each option has its texts, separated by semicolons."""
    return still.edited(parse_edit(EditOptions(**{name: texts.split(";") for name, texts in options.items()}), still))


def _changed(before: Still, after: Still) -> np.ndarray:
    return (before.labels != after.labels) | (before.instances != after.instances)


def test_objects_are_listed_with_class_size_and_place(scene: Still) -> None:
    first, second = scene.objects.values()
    assert (first.number, first.label, first.area.num_pixels, first.area.box.tolist()) == (26000, CAR, 24, [4, 12, 10, 16])
    assert (second.number, second.area.num_pixels) == (26001, 4)


def test_an_object_of_a_counted_class_gets_the_next_number_and_else_joins_the_area(scene: Still) -> None:
    painted = edited(scene, paint=f"{CAR}:rectangle:0,0,1,1;{CAR}:rectangle:5,0,5,0")
    assert [painted.objects[number].area.num_pixels for number in (26002, 26003)] == [4, 1]
    road = edited(scene, set_class=f"26001:{ROAD}")
    assert set(np.unique(road.instances[12:14, 20:22])) == {ROAD}
    assert (road.labels[12:14, 20:22] == ROAD).all()
    assert np.array_equal(_changed(scene, road), scene.instances == 26001)
    assert (edited(scene, set_class="26001:24").instances[12:14, 20:22] == 24).all()


@pytest.mark.parametrize("name", ["26001", "24"])
def test_an_object_that_changes_its_class_moves_by_its_old_id_or_its_new_one(scene: Still, name: str) -> None:
    assert np.argwhere(edited(scene, set_class="26001:24", move=f"{name}:3,0").labels == 24).min(axis=0).tolist() == [12, 23]


def test_a_removed_object_leaves_what_lies_nearest_but_no_other_object(scene: Still) -> None:
    labels, instances = scene.labels.copy(), scene.instances.copy()
    labels[12:16, 10:12], instances[12:16, 10:12] = CAR, 26005  # touches the car that goes
    gone = edited(Still(labels, instances, TABLE), remove="26000")
    assert 26000 not in gone.objects
    assert set(np.unique(gone.labels[12:16, 4:10])) == {ROAD}
    assert gone.objects[26005].area.num_pixels == 8
    assert (edited(scene, remove=f"26000:{SKY}").labels[12:16, 4:10] == SKY).all()


def test_a_removed_object_at_the_horizon_leaves_sky_above_and_road_below(scene: Still) -> None:
    gone = edited(edited(scene, move="26000:0,-4"), remove="26000")
    assert np.array_equal(gone.labels[8:12, 4:10], np.repeat([[SKY], [SKY], [ROAD], [ROAD]], 6, axis=1))
    assert np.array_equal(gone.labels[8:12, 4:10], gone.instances[8:12, 4:10])


@pytest.mark.parametrize("moves", ["26000:3,2", "26000:3,0;26000:0,2"])
def test_a_moved_object_keeps_its_shape_and_is_cut_at_the_border(scene: Still, moves: str) -> None:
    moved = edited(scene, move=moves)
    assert moved.objects[26000].area.box.tolist() == [7, 14, 13, 18]
    assert moved.objects[26000].area.num_pixels == 24
    assert moved.labels[12, 4] == ROAD
    assert edited(scene, move="26000:-6,0").objects[26000].area.num_pixels == 16
    with pytest.raises(InputError, match="takes it out of the image of 30x20"):
        edited(scene, move="26000:100,0")


def test_a_still_takes_the_edits_and_the_names_of_clips(scene: Still) -> None:
    assert edited(scene, scale="26000:2").objects[26000].area.num_pixels == pytest.approx(4 * 24, rel=0.15)
    assert edited(scene, rotate="26000:90").objects[26000].area.mask.shape == (6, 4)
    assert (edited(scene, copy="26001:4,0;26001:-4,0").labels == CAR).sum() == 24 + 3 * 4
    assert not edited(scene, remove=TABLE.names[CAR]).objects


def test_a_counted_object_passes_behind_a_nearer_one_but_a_part_stays_on_its_whole(scene: Still) -> None:
    assert edited(scene, move="26001:-14,0").instances[12, 6] == 26000
    assert edited(scene, move="26001:-14,0", remove=f"26000:{ROAD}").instances[12, 6] == 26001
    face = np.zeros((20, 30), np.int64)
    face[2:18, 5:25], face[6:8, 9:12] = 1, 2
    assert (edited(Still.from_labels(face, TABLE), move="2000:4,1").labels[7:9, 13:16] == 2).all()


def test_strokes_polygons_and_rectangles_cover_what_they_enclose(scene: Still) -> None:
    disc = edited(scene, paint=f"{SKY}:15,15,2")
    assert (_changed(scene, disc).sum(), disc.labels[15, 15], disc.labels[15, 17], disc.labels[17, 17]) == (13, SKY, SKY, ROAD)
    line = edited(scene, paint=f"{SKY}:2,18,12,18,12,11,1")
    assert (line.labels[17:20, 2:13] == SKY).all()
    assert (line.labels[11:19, 11:14] == SKY).all()
    triangle = edited(scene, paint=f"{SKY}:polygon:24,19,29,19,29,14")
    assert (triangle.labels[19, 24], triangle.labels[19, 29], triangle.labels[14, 24]) == (SKY, SKY, ROAD)
    assert _changed(scene, edited(scene, paint=f"{SKY}:rectangle:29,19,25,18")).sum() == 10
    with pytest.raises(InputError, match="shape lies outside the image"):
        edited(scene, paint=f"{SKY}:rectangle:40,40,50,50")


def test_no_edit_changes_its_input(scene: Still) -> None:
    labels, instances = scene.labels.copy(), scene.instances.copy()
    edited(scene, move="26000:3,2", remove="26001", paint=f"{SKY}:15,15,2")
    assert np.array_equal(labels, scene.labels)
    assert np.array_equal(instances, scene.instances)


def test_an_unknown_object_is_refused_with_those_that_exist(scene: Still) -> None:
    with pytest.raises(InputError, match="object 26009: not in the image; its objects are 26000, 26001"):
        edited(scene, remove="26009")


def test_without_an_instance_map_connected_areas_are_the_objects(scene: Still) -> None:
    still = Still.from_labels(scene.labels, TABLE)
    assert [still.objects[number].area.num_pixels for number in (26000, 26001)] == [24, 4]
    assert still.objects[23000].label == SKY
    assert (edited(still, remove="26001").labels[12:14, 20:22] == ROAD).all()


@pytest.mark.long
def test_a_real_car_disappears_from_a_real_street(data_root: Path) -> None:
    folder = data_root / "cityscapes_stills"
    name = sorted((folder / "labels").iterdir())[0]
    labels = images.read_labels(name).astype(np.int64)
    instances = images.read_labels(folder / "instances" / name.name.replace("labelIds", "instanceIds")).astype(np.int64)
    street = Still(labels, instances, TABLE)
    car = next(item for item in street.objects.values() if item.label == CAR)
    gone = edited(street, remove=str(car.number))
    hole = instances == car.number
    assert not (gone.labels[hole] == CAR).all()
    assert not _changed(street, gone)[~hole].any()
    assert (gone.instances[hole] < FIRST_OBJECT).all()
