"""Labeled photos of several sizes keep their sizes, and give one data set."""

import json
import shlex
from pathlib import Path

import numpy as np
import pytest

from vidgen.app import cli
from vidgen.media import images

pytestmark = pytest.mark.long
SIZES = {"000000_10": (50, 164), "000001_10": (48, 160)}
LINE = "translate street seg --label-encoding cityscapes --frames rgb --weather rain --work-size input"


@pytest.fixture(autouse=True)
def _photos(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, size in SIZES.items():
        ids = np.full(size, 23, np.uint8)
        ids[10:], ids[26:], ids[22:38, 70:96] = 11, 7, 26
        images.write_png(Path(f"seg/{name}.png"), ids)
        images.write_png(Path(f"rgb/{name}_leftImg8bit.png"), np.dstack([ids * 6] * 3))


def test_each_keeps_its_size_and_all_share_their_annotation_files():
    line = f"{LINE} -o out/ --annotations truth --annotation-format yolo,coco,cityscapes"
    assert cli.main(shlex.split(line)) == 0
    for folder in ("out", "truth/labels", "truth/yolo/images", "truth/coco/images"):
        assert {file.stem: images.read_size(file) for file in Path(folder).glob("*.png")} == SIZES
    assert [file.as_posix() for file in Path("truth").rglob("data.yaml")] == ["truth/yolo/data.yaml"]
    assert len(list(Path("truth/yolo/labels").iterdir())) == len(list(Path("truth/cityscapes").rglob("*_labelIds.png"))) == 2
    for name in ("coco.json", "coco/annotations.json"):
        coco = json.loads(Path("truth", name).read_text())
        assert {Path(image["file_name"]).stem: (image["height"], image["width"]) for image in coco["images"]} == SIZES
        assert [(one["id"], one["image_id"], one["bbox"]) for one in coco["annotations"]] == [
            (number, number, [70, 22, 26, 16]) for number in (1, 2)
        ]
    assert json.loads(Path("out.json").read_text())["frames"] == 2
    assert cli.main(shlex.split(f"{line} --overwrite")) == 0


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("-o out.mp4", "give a folder as"),
        ("-o out/ --annotations truth --annotation-format mot", "is for videos"),
        ("-o out/ --instances .", "has no file with the name"),
    ],
)
def test_what_cannot_be_done_is_refused(options, message, capsys):
    assert cli.main(shlex.split(f"{LINE} {options}")) == 2
    assert message in capsys.readouterr().err
    assert not list(Path().glob("out*"))
