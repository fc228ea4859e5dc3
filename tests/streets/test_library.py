"""Libraries of streets: their files, their fallback, their light, and what is chosen from them."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from safetensors.numpy import load, save

from tests.street_scenes import (
    CAR,
    CLASSES,
    ROAD,
    SIZE,
    TREE,
    box_cars,
    gray_photo,
    library,
    library_of,
    plain_street,
)
from vidgen.errors import CheckpointError
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import Library, town
from vidgen.streets.library.catalog import Picture
from vidgen.streets.library.library_file import Photo
from vidgen.streets.library.light import Light, casts_of

STORED = Path(__file__).parents[1] / "fixtures" / "streets"


@pytest.mark.long
def test_damaged_and_later_libraries_are_refused():
    with pytest.raises(CheckpointError, match="model: the model's photo library is damaged"):
        Library(library().content[:999], CLASSES, "model")
    with pytest.raises(CheckpointError, match="format 3; this version of vidgen reads up to 2"):
        Library(save(load(library().content) | {"format": np.array([3])}), CLASSES, "model")


def contents():
    return {1: load((STORED / "model.safetensors").read_bytes())["library.content"].tobytes(), 2: library().content}


@pytest.mark.parametrize("version", [1, 2])
def test_each_damaged_column_of_an_index_is_refused(version):
    arrays = load(contents()[version])
    for name in (name for name in arrays if not name[-1].isdigit() and name != "format"):
        column = arrays[name]
        damaged = [column[:-1], column[..., None].repeat(2, -1), np.full(column.shape, np.inf, np.float32)]
        for changed in [{key: value for key, value in arrays.items() if key != name}, *({**arrays, name: one} for one in damaged)]:
            with pytest.raises(CheckpointError, match="model: the model's photo library is damaged"):
                Library(save(changed), CLASSES, "model")


def test_missing_and_undecodable_photos_are_named():
    arrays = load(library().content)
    with pytest.raises(CheckpointError, match="'photo 3' is missing"):
        Library(save({key: value for key, value in arrays.items() if key != "photo 3"}), CLASSES, "model")
    with pytest.raises(CheckpointError, match="labels 0 has the shape"):
        Library(save(arrays | {"labels 0": arrays["photo 0"]}), CLASSES, "model").photo(0)


def test_a_stored_library_of_format_2_opens_whole():
    stored = Library((STORED / "library-2.safetensors").read_bytes(), CLASSES, "stored")
    assert (len(stored), len(stored.objects)) == (2, 18)
    assert np.abs(stored.photo(0)[0][:30].astype(int) - 100).max() <= 1
    assert stored.objects.headings[:4].tolist() == [0, 0, 15, -15]
    assert stored.cutout(3)[20, 0] == pytest.approx([0, 0, 255, 255], abs=3)
    assert [stored.cutout(number).shape for number in (14, 16)] == [(20, 30, 4), (20, 20, 4)]


def test_a_stored_library_with_materials_is_one_of_the_rendered_town():
    stored = Library((STORED / "library-2-materials.safetensors").read_bytes(), CLASSES, "stored")
    assert stored.photo(0)[0].shape == (*SIZE, 3)
    assert stored.file.is_rendered
    assert not library_of([gray_photo()]).file.is_rendered


def two_touching_cars():
    photo, instances = gray_photo(), np.zeros(SIZE, np.uint16)
    photo.labels[50:70, 40:90] = CAR
    instances[:, 70:] = 7
    return Photo(photo.image, photo.labels, instances)


def test_instances_keep_touching_objects_apart_and_mirror_images_are_mirrored():
    objects = library_of([two_touching_cars()]).objects
    assert 160 * objects.boxes[:, ::2] == pytest.approx(np.array([[40, 70], [90, 120], [70, 90], [70, 90]]), abs=1e-4)
    assert objects.photos.tolist() == [0, 1, 0, 1]


@pytest.mark.long
def test_a_fallback_of_other_classes_supplies_only_what_is_missing():
    names, striped = ("road", "sky", "vegetation", "building", "boat"), np.full((*SIZE, 3), 160, np.uint8)
    striped[np.arange(SIZE[0]) % 12 < 4] = 240
    theirs = np.array([1, 3, 0, 0], np.uint8)[plain_street()]
    theirs[10:40, :80] = 2
    backed = library_of([gray_photo()] * 6).backed_by(library_of([Photo(striped, theirs)], names=names), is_trusted=True)
    classes = plain_street()
    classes[10:40, 100:] = TREE
    image = Canvas(backed).step(classes).image.astype(float)
    assert image[28:38, :90].std() < 2
    assert image[15:35, 110:].std() > 8
    assert image[15:35, 110:].mean() == pytest.approx(100, abs=12)


def striped_photo(classes):
    image = np.full((*SIZE, 3), 100, np.uint8)
    image[:, np.arange(SIZE[1]) % 16 < 8] = 140
    return Photo(image, classes)


def with_trees(columns):
    classes = plain_street()
    classes[15:38, :columns] = TREE
    return classes


def test_a_scrap_of_a_class_gives_neither_its_color_nor_its_texture():
    footage = Photo(np.where(with_trees(3)[..., None] == TREE, 0, gray_photo(120).image), with_trees(3))
    backed = library_of([footage], fallback=library_of([striped_photo(with_trees(100))]))
    leaves = Canvas(backed).step(with_trees(60)).image[22:32, 5:50]
    assert leaves.mean() == pytest.approx(120, abs=15)
    assert leaves.std() > 8


def test_a_known_horizon_is_kept():
    assert library_of([replace(gray_photo(), horizon=0.1)]).photos.vanishing_points[:, 1] == pytest.approx([0.1, 0.1])


def test_objects_of_the_fallback_take_the_brightness_hue_and_haze_of_the_footage():
    def photo(color, black):
        image = np.full((*SIZE, 3), color, np.uint8)
        image[:2] = black
        return Photo(image, plain_street())

    backed = library_of([photo((100, 70, 50), 20)], fallback=library_of([photo((160, 160, 160), 0)], box_cars()))
    relit = Light(backed, casts_of(backed), 0).relit_object(np.array([[[0] * 3, [160] * 3]], np.uint8), 0)
    assert relit[0] == pytest.approx(np.array([[20, 20, 20], [100, 70, 50]]), abs=2)


def test_classes_take_their_colors_from_the_photos_in_the_same_light():
    several = library_of([gray_photo(40), gray_photo(44), gray_photo(200)])
    assert Light(several, casts_of(several), 0).color(ROAD) == pytest.approx([41] * 3, abs=1.5)


def test_a_new_texture_displaces_those_that_are_long_out_of_view():
    texture = library_of([gray_photo()]).catalog.texture
    passed, in_view, new = map(Picture, town.names("fence")[:3])
    first = {picture: texture(picture, None) for picture in (passed, in_view)}
    assert all(texture(in_view, None) is first[in_view] for _ in range(1000))
    texture(new, None)
    assert texture(in_view, None) is first[in_view]
    assert texture(passed, None) is not first[passed]


@pytest.mark.parametrize("side", ["left", "right", "ahead"])
def test_most_houses_of_each_side_have_a_shop_that_is_lit_at_night(side):
    num_rows = round(town.GROUND_FLOOR_M * town.WALL_TEXELS_PER_M)
    glows = [np.hsplit(town.pixels(name), 2)[0] for name in town.names(f"material-house-{side}")]
    assert np.mean([glow[-num_rows:].mean() > 15 for glow in glows]) > 0.5
