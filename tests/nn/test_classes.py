"""The classes of a `ClipDataset` do not depend on which ids occur in its files."""

from pathlib import Path

import numpy as np
import pytest

from vidgen.errors import ConfigError
from vidgen.media.images import write_png
from vidgen.nn import ClipDataset, SequentialGenerator

ROAD, SIDEWALK, BUILDING, VEGETATION, SKY, CAR = 7, 8, 11, 21, 23, 26


def write(folder: Path, labels: np.ndarray) -> None:
    for number in range(2):
        write_png(folder / f"images/a/{number}.png", np.full((*labels.shape[:2], 3), 99, np.uint8))
        write_png(folder / f"labels/a/{number}.png", labels)


def street() -> np.ndarray:
    ids = np.full((64, 128), SKY, np.uint8)
    ids[16:, :40], ids[20:, 96:], ids[36:], ids[36:, 24:104], ids[30:44, 56:76] = BUILDING, VEGETATION, SIDEWALK, ROAD, CAR
    return ids


def stripes(*values) -> np.ndarray:
    return np.repeat(np.array([values] * 32, np.uint8), 32 // len(values), axis=1)


def clips(root: Path, **options) -> ClipDataset:
    return ClipDataset(root, 2, flow=None, **options)


def test_an_id_is_its_own_class_in_every_split(tmp_path: Path):
    write(tmp_path / "train", stripes(0, 5))
    write(tmp_path / "val", stripes(5, 9))
    train, val = clips(tmp_path), clips(tmp_path, split="val")
    assert train.num_labels == val.num_labels == 10
    assert [each[0]["labels"].unique().tolist() for each in (train, val)] == [[0, 5], [5, 9]]


def test_colors_are_numbered_with_a_warning_and_their_table_numbers_other_data_alike(tmp_path: Path, caplog):
    red, green = (200, 10, 10), (10, 200, 10)
    write(tmp_path / "both", stripes(red, green))
    write(tmp_path / "one", stripes(red))
    both = clips(tmp_path / "both")
    assert "2 values that occur are numbered" in caplog.text
    assert clips(tmp_path / "one", label_table=both.table)[0]["labels"].unique() == both[0]["labels"][0, 0, 0] == 1


def test_label_maps_get_the_classes_of_a_model_by_name(tmp_path: Path):
    write(tmp_path, street())
    table = SequentialGenerator.from_pretrained("street-hd").table
    for options in ({"label_table": "street-hd"}, {"label_table": table, "label_encoding": "cityscapes"}):
        labels = clips(tmp_path, **options)[0]["labels"][0]
        assert [table.names[labels[row, 64]] for row in (0, 35, 63)] == ["sky", "car", "road"]
    with pytest.raises(ConfigError, match="only needed if"):
        clips(tmp_path, label_table="cityscapes", label_encoding="cityscapes")


def test_frames_of_another_aspect_are_cropped_or_stretched(tmp_path: Path):
    write(tmp_path, stripes(0, 1, 2, 3))
    seen = [clips(tmp_path, size=(32, 16), fit=fit)[0]["labels"].unique().tolist() for fit in ("crop", "stretch")]
    assert seen == [[1, 2], [0, 1, 2, 3]]


def test_the_step_in_the_changelog_numbers_the_ids_that_occur(tmp_path: Path):
    write(tmp_path, stripes(0, 40, 90, 90))
    guide = (Path(__file__).parents[2] / "CHANGELOG.md").read_text(encoding="utf-8")
    assert 'pass `label_table="discover"`' in guide
    earlier = clips(tmp_path, label_table="discover")
    assert (clips(tmp_path).num_labels, earlier.num_labels) == (91, 3)
    assert earlier[0]["labels"][0, 0, ::8].tolist() == [0, 1, 2, 2]
