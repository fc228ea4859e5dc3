"""`train FOLDER` finds label maps by what the files are, and pairs them with the photos of their camera."""

import json
from pathlib import Path

import numpy as np
import pytest

from tests.media.test_label_recognition import photo, street, write_splits
from vidgen.errors import InputError
from vidgen.media import images, labels
from vidgen.training.survey import survey


def write(root: Path, files: dict[str, np.ndarray | None]) -> Path:
    """Six files for each pattern; photos where no pixels are given."""
    for pattern, pixels in files.items():
        for index in range(6):
            images.write_png(root / pattern.format(index), np.roll(photo(0), index, 1) if pixels is None else pixels)
    return root


def folders_read(root: Path) -> set[tuple[str, ...]]:
    pairs = ((clip.target, clip.inputs["labels"]) for clip in survey(root).sequences)
    return {tuple(source.paths[0].parent.relative_to(root).as_posix() for source in pair) for pair in pairs}


@pytest.mark.parametrize(
    ("image", "label", "table"),
    [
        ("img_dir/{}/{}.png", "ann_dir/{}/{}.png", "cityscapes_train_ids"),
        ("{}/images/{}.png", "{}/v1.2/labels/{}.png", "mapillary"),
        ("{}/kamera/{}.png", "{}/klassen/{}.png", "palette:cityscapes"),
        ("{}/images/{}.png", "{}/class_images/{}.png", "cityscapes"),
    ],
)
@pytest.mark.mostly_long
def test_label_maps_are_found_in_a_folder_of_any_name(tmp_path, image, label, table):
    found = survey(write_splits(tmp_path, image, label, street(table)))
    assert (found.data.condition.labels.table, found.is_street) == (table, True)
    assert folders_read(tmp_path) == {tuple(pattern.format("train", "").rpartition("/")[0] for pattern in (image, label))}


def test_mapillary_2_brings_its_own_table(tmp_path):
    names = ["Lane Marking - Dashed Line", *labels.STREET.names]
    config = {"labels": [{"name": "-", "readable": name, "color": [index, 0, 0]} for index, name in enumerate(names)]}
    (tmp_path / "config_v2.0.json").write_text(json.dumps(config))
    found = survey(write_splits(tmp_path, "{}/images/{}.png", "{}/v2.0/labels/{}.png", street("street") + 1))
    assert (found.data.condition.labels.table, found.is_street) == ("../config_v2.0.json", True)


def test_depth_and_line_drawings_are_no_label_maps(tmp_path):
    depth = np.arange(64 * 96).reshape(64, 96).astype(np.uint16)
    lines = np.where(street("camvid") == 8, 0, 255).astype(np.uint8)
    assert survey(write(tmp_path, {"rgb/{}.png": None, "depth/{}.png": depth, "lines/{}.png": lines})).data.condition.labels is None


@pytest.mark.parametrize(
    ("image", "label"),
    [("rgb/rgb_{}.png", "semseg/semseg_{}.png"), ("rgb/{}_cam.png", "tags/{}_tags.png"), ("out/rgb_{}.png", "out/semseg_{}.png")],
)
def test_a_recording_may_have_the_sensor_in_its_file_names(tmp_path, image, label):
    found = survey(write(tmp_path, {image: None, label: street("palette:carla")}))
    assert (sum(clip.num_frames for clip in found.sequences), found.is_street) == (6, True)


@pytest.mark.parametrize(
    ("photos", "maps"),
    [
        (["rgb_front", "rgb_back", "rgb_front_left"], ["semantic_front", "semantic_back", "semantic_front_left"]),
        (["rgb_front", "rgb_back"], ["semantic_front"]),
        (["rgb_right", "rgb_front"], ["semantic_right"]),
        (["rgb_front", "rgb_back"], ["semantic"]),
        (["rgb_2", "rgb_1"], ["semantic_2"]),
        (["images_front", "images_back"], ["labels_front", "labels_back"]),
        (["rgb/front", "rgb/back"], ["semantic/front", "semantic/back"]),
        (["front/rgb", "back/rgb"], ["front/semantic", "back/semantic"]),
    ],
    ids=str,
)
@pytest.mark.mostly_long
def test_of_several_cameras_the_front_one_is_taken_and_never_paired_with_another(tmp_path, photos, maps):
    files = {f"{name}/{{}}.png": None for name in photos} | {f"{name}/{{}}.png": street("carla") for name in maps}
    assert folders_read(write(tmp_path, files)) == {(photos[0], maps[0])}


def test_photos_and_label_maps_of_different_cameras_are_refused(tmp_path):
    with pytest.raises(InputError, match="rgb_back and the label maps in semantic_front come from different cameras"):
        survey(write(tmp_path, {"rgb_back/{}.png": None, "semantic_front/{}.png": street("carla")}))


@pytest.mark.parametrize("content", ["{", "{}"])
def test_a_damaged_table_beside_label_maps_is_named(tmp_path, content):
    write(tmp_path, {"images/{}.png": None, "labels/{}.png": street("cityscapes")})
    (tmp_path / "labels.table.json").write_text(content)
    with pytest.raises(InputError, match=r"labels\.table\.json: "):
        survey(tmp_path)
