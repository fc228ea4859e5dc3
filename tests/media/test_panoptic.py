"""Maps that hold classes and objects together, as data sets publish them."""

import numpy as np
import pytest

import vidgen
from tests.media.test_label_recognition import SHOWN, as_camvid, in_red, photo, street
from vidgen.errors import InputError
from vidgen.media import images, labels
from vidgen.media.frames import Frame
from vidgen.media.panoptic import split_panoptic

OBJECTS = np.zeros((64, 96), np.uint16)
OBJECTS[SHOWN["car"]] = np.repeat([3, 200], 8)  # two cars that touch
CITYSCAPES = np.where(OBJECTS, 26000 + OBJECTS, street("cityscapes"))
LAYOUTS = {
    "Cityscapes' instanceIds": CITYSCAPES,
    "Cityscapes' panoptic": np.uint8(np.dstack([CITYSCAPES % 256, CITYSCAPES // 256, 0 * OBJECTS])),
    "KITTI-360": street("cityscapes").astype(np.uint16) * 1000 + OBJECTS,
    "DeepLab, where road is 0": street("cityscapes_train_ids").astype(np.uint16) * 1000 + OBJECTS,
    "KITTI": street("cityscapes").astype(np.uint16) * 256 + OBJECTS,
    "Mapillary": street("mapillary").astype(np.uint16) * 256 + OBJECTS,
    "KITTI-STEP": np.uint8(np.dstack([street("cityscapes_train_ids"), 0 * OBJECTS, OBJECTS])),
    "CARLA": np.uint8(np.dstack([street("carla"), 20 + OBJECTS, 140 + street("carla")])),
    "BDD100K": np.uint8(np.dstack([street("bdd100k_panoptic"), 4 * (OBJECTS > 0), 0 * OBJECTS, 1 + street("camvid") + OBJECTS])),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_one_file_gives_the_classes_and_the_objects(tmp_path, layout):
    images.write_png(tmp_path / "map.png", LAYOUTS[layout])
    pixels = images.read_labels(tmp_path / "map.png")
    assert np.array_equal(as_camvid(pixels), street("camvid"))
    ids = labels.instance_ids(pixels, "map")
    for car in (OBJECTS == 3, OBJECTS == 200):
        assert np.array_equal(ids == ids[car][0], car)


@pytest.mark.parametrize("pixels", [LAYOUTS["KITTI-STEP"], in_red(street("cityscapes_train_ids"))], ids=["objects", "no objects"])
def test_void_in_the_red_channel_is_unlabeled(pixels):
    pixels, expected = pixels.copy(), street("camvid")
    pixels[10:14, :6], expected[10:14, :6] = (255, 0, 0), 11
    assert np.array_equal(as_camvid(pixels), expected)


def test_colors_and_plain_ids_are_not_split():
    palettes = [street(name) for name in labels.PALETTES if "voc" not in name]
    painted = np.uint8([(0, 0, 0), (255, 0, 0), (0, 128, 0), (255, 128, 0)])[street("camvid") % 4]
    large_ids = 100 * street("cityscapes").astype(np.uint16)
    assert not any(map(split_panoptic, [*palettes, painted, large_ids, in_red(street("carla")), photo(0) // 8]))


def test_an_instance_map_may_have_any_flat_colors_but_is_no_photo():
    assert len(np.unique(labels.instance_ids(street("palette:camvid"), "map"))) == 7
    with pytest.raises(InputError, match="looks like a photo"):
        labels.instance_ids(photo(0), "map")


@pytest.mark.parametrize("model", [None, "street"])
def test_a_model_gets_the_objects_without_a_second_input(model, plain_street):
    session = vidgen.load(model or plain_street).session(OBJECTS.shape, work_size="input")
    arrays = session.build({"labels": Frame(LAYOUTS["Cityscapes' panoptic"], 0, "map")})
    assert np.array_equal(arrays["instances"][0, 0], CITYSCAPES)


def test_an_object_of_bdd100k_keeps_its_id_whatever_else_is_in_view(tmp_path):
    bitmask = np.zeros((64, 96, 4), np.uint8)
    found = []
    for place, values in enumerate([(0, 0, 0, 0), (3, 0, 0, 1), (3, 4, 0, 2), (1, 0, 1, 2)]):
        bitmask[20:40, 20 * place : 20 * place + 20] = values
        images.write_png(tmp_path / "map.png", bitmask)
        found.append(set(labels.instance_ids(images.read_labels(tmp_path / "map.png"), "map").ravel()))
    assert {0} == found[0] < found[1] < found[2] < found[3]
