"""A generated drive and its annotations in all formats are still inputs, and are written again with the same files and fields.

`tests/fixtures/stored/drive` was written by the code of commit b7bdf27, with `DRIVE` and `STREET`. All its pixels are rendered.
"""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from tests.app.studio.test_edits import frames_of
from tests.stored import run

pytestmark = pytest.mark.long
STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "drive"
DRIVE = "data drive --seconds 0.2 --fps 10 --size 96x48 -o maps.mkv"
STREET = (
    "translate street maps.mkv --work-size input -o street.mp4 --annotations truth --annotation-format yolo,mot,cityscapes,coco"
)


@pytest.fixture(autouse=True)
def in_a_copy(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(STORED, tmp_path / "kept"))


def test_a_seed_keeps_its_maps():
    run(f"{DRIVE} --overwrite")
    assert (frames_of(Path("maps.mkv"), "labels") == frames_of(STORED / "maps.mkv", "labels")).mean() > 0.999


def test_its_annotations_are_inputs():
    line = "translate street truth/labels --instances truth/instances --depth truth/depth --work-size input --weather fog"
    run(f"{line} -o recognized.mp4")
    run(f"{line} -o stated.mp4 --depth-encoding kitti")
    assert np.array_equal(frames_of(Path("recognized.mp4")), frames_of(Path("stated.mp4")))


def test_its_annotations_are_replaced_by_the_same_files_and_fields():
    run(f"{STREET} --overwrite")
    assert [file for file in STORED.rglob("*") if not file.relative_to(STORED).exists()] == []
    for name in ("truth/yolo/data.yaml", "truth/mot/seqinfo.ini"):
        assert Path(name).read_text() == (STORED / name).read_text()
    assert np.loadtxt("truth/mot/gt/gt.txt", delimiter=",").shape[1] == 9
    then, now = (json.loads((folder / "truth/coco/annotations.json").read_text()) for folder in (STORED, Path()))
    assert now["categories"] == [{**one, "id": one["id"] + 1} for one in then["categories"]]  # see docs/upgrading.md
    assert now["images"] == then["images"]
    assert now["annotations"][0].keys() >= then["annotations"][0].keys()
