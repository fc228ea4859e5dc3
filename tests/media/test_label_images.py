"""A label image says the same whatever way it is stored, and what cannot be told is refused or mentioned."""

import logging
from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image

from vidgen.errors import InputError
from vidgen.labeling.painted import find_table, read_map
from vidgen.media import images, labels
from vidgen.media.frames import Frame
from vidgen.media.labels import LabelTable

COLORS = ((0, 0, 0), (128, 64, 128), (220, 20, 60))


def scene() -> np.ndarray:
    classes = np.zeros((48, 64), np.uint8)
    classes[24:] = 1
    classes[8:20, 10:20] = 2
    return classes


def mask() -> np.ndarray:
    drawn = np.zeros((96, 128), np.uint8)
    cv2.circle(drawn, (60, 50), 25, 255, -1)
    cv2.circle(drawn, (20, 20), 4, 255, -1)
    return drawn


def indexed(classes: np.ndarray, order: list[int]) -> Image.Image:
    """An image whose palette has the colors of the classes in an order of its own."""
    places = np.argsort(order).astype(np.uint8)
    image = Image.fromarray(places[classes])
    image.putpalette([channel for value in order for channel in COLORS[value]])
    return image


def saved(image: Image.Image | np.ndarray, path: Path) -> Frame:
    (image if isinstance(image, Image.Image) else Image.fromarray(image)).save(path)
    return read_map(path)


def classes_by_color(table: LabelTable, frame: Frame) -> list[tuple[int, int, int]]:
    return [table.colors[place] for place in table.read(frame).ravel()]


def test_equal_colors_are_one_class_where_palettes_are_ordered_anew(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    frames = [saved(indexed(scene(), order), tmp_path / f"{order[0]}.png") for order in ([0, 1, 2], [2, 0, 1], [1, 2, 0])]
    table = labels.discover([frames])
    assert table.colors == COLORS
    assert "palettes differ" in caplog.text
    assert all(np.array_equal(table.read(frame), scene()) for frame in frames)


def test_indices_stay_ids_where_palettes_agree_and_later_images_are_read_by_color(tmp_path: Path) -> None:
    table = labels.discover([[saved(indexed(scene(), [0, 1, 2]), tmp_path / "a.png")]])
    assert (table.values, table.colors) == ((0, 1, 2), COLORS)
    table = LabelTable.from_dict(table.to_dict())
    assert np.array_equal(table.read(saved(indexed(scene(), [2, 0, 1]), tmp_path / "b.png")), scene())
    assert np.array_equal(table.read(saved(scene(), tmp_path / "c.png")), scene())


def test_a_palette_that_does_not_know_the_classes_leaves_the_ids_alone(tmp_path: Path) -> None:
    image = Image.fromarray(scene())
    image.putpalette([(37 * value) % 256 for value in range(768)])
    frame = saved(image, tmp_path / "a.png")
    assert np.array_equal(labels.CAMVID.read(frame), scene())
    assert np.array_equal(labels.plain(3).read(frame), scene())


def test_pascal_voc_is_read_alike_by_its_ids_and_by_its_colors(tmp_path: Path) -> None:
    voc = labels.named("voc")
    image = Image.fromarray(scene())
    image.putpalette([channel for color in voc.colors for channel in color])
    frame = saved(image, tmp_path / "a.png")
    assert np.array_equal(voc.read(frame), scene())
    assert np.array_equal(labels.named("palette:voc").read(frame), scene())
    assert np.array_equal(voc.read(saved(image.convert("RGB").quantize(3), tmp_path / "b.png")), scene())


@pytest.mark.parametrize("store", ["1 bit", "gray", "colors", "indexed", "gif", "opaque", "tiff"])
def test_a_mask_in_black_and_white_has_two_classes(tmp_path: Path, store: str) -> None:
    gray = Image.fromarray(mask())
    image = {"1 bit": gray.convert("1"), "colors": gray.convert("RGB"), "indexed": gray.convert("RGB").quantize(2)}.get(store, gray)
    image = gray.convert("LA") if store == "opaque" else image
    frame = saved(image, tmp_path / {"gif": "a.gif", "tiff": "a.tif"}.get(store, "a.png"))
    for table in (find_table([frame]), labels.discover([[frame]])):
        assert (table.num_classes, table.ignore) == (2, ())
        found = table.read(frame)
        assert np.array_equal(found == found[50, 60], mask() > 0)


def test_whole_numbers_in_floating_point_are_ids(tmp_path: Path) -> None:
    assert np.array_equal(saved(Image.fromarray(scene().astype(np.float32)), tmp_path / "a.tif").pixels, scene())


def test_white_is_one_class_whether_it_is_stored_as_1_or_as_255(tmp_path: Path) -> None:
    gray = Image.fromarray(mask())
    frames = [saved(gray, tmp_path / "a.png"), saved(gray.convert("1"), tmp_path / "b.png")]
    table = labels.discover([frames])
    assert table.num_classes == 2
    assert np.array_equal(*map(table.read, frames))


@pytest.mark.parametrize("store", ["gray", "colors", "indexed"])
def test_soft_edges_are_no_classes(tmp_path: Path, store: str, caplog: pytest.LogCaptureFixture) -> None:
    soft = cv2.GaussianBlur(mask(), (0, 0), 1.5)
    painted = Image.fromarray(np.stack([soft, soft // 2, 255 - soft], axis=-1))
    frame = saved({"gray": Image.fromarray(soft), "colors": painted, "indexed": painted.quantize(32)}[store], tmp_path / "a.png")
    for table in (labels.discover([[frame]]), LabelTable.from_dict(find_table([frame]).to_dict())):
        assert table.num_classes == 2
        found = table.read(frame)
        assert ((found == found[50, 60]) == (mask() > 0)).mean() > 0.995
    assert "smoothed outlines" in caplog.text


def test_thin_classes_stay_classes(tmp_path: Path) -> None:
    street = scene()
    street[2:40, 30:32] = 17  # a pole, narrower than what counts as an area, with ids between its neighbors'
    street[20:24, 40:42] = 19
    street[:12] += 23
    table = labels.discover([[saved(street, tmp_path / "a.png")]])
    assert table.values == tuple(np.unique(street).tolist())


def test_images_that_lost_their_colors_to_an_optimizer_are_read_with_the_others(tmp_path: Path) -> None:
    colors = np.array([(0, 0, 0), (128, 128, 128), (200, 0, 0)], np.uint8)
    whole, gray = scene(), np.minimum(scene(), 1)
    frames = [saved(colors[whole], tmp_path / "a.png"), saved(colors[gray][:, :, 0], tmp_path / "b.png")]
    frames.append(saved(Image.fromarray(colors[whole]).quantize(3), tmp_path / "c.png"))
    table = labels.discover([frames])
    assert all(np.array_equal(table.read(frame), right) for frame, right in zip(frames, (whole, gray, whole), strict=True))
    with pytest.raises(InputError, match=r"d\.png: holds ids, unlike earlier label files"):
        labels.discover([[frames[0], saved(whole, tmp_path / "d.png")]])


def test_ids_stored_in_three_equal_channels_are_ids(tmp_path: Path) -> None:
    frame = saved(np.repeat(scene()[:, :, None], 3, axis=2), tmp_path / "a.png")
    assert np.array_equal(labels.plain(3).read(frame), scene())


def test_ids_are_no_colors(tmp_path: Path) -> None:
    painted = LabelTable(("road", "car"), ((0, 0, 0), (128, 64, 128)), None, nearest=True)
    with pytest.raises(InputError, match="holds ids, but the label table expects colors"):
        painted.read(saved(scene(), tmp_path / "a.png"))


def test_images_of_16_bits_that_lose_their_levels_say_so_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    warm = np.linspace(22000, 24000, 64 * 48).reshape(48, 64).astype(np.uint16)
    with caplog.at_level(logging.WARNING):
        for name, pixels in (("a.png", warm), ("b.png", warm + 5)):
            Image.fromarray(pixels).save(tmp_path / name)
            images.read_image(tmp_path / name)
    (record,) = caplog.records
    assert "uses a small part of its range (22000 to 24000 of 65535, which leaves 8 levels" in record.message
