"""`data check` reads the folders of well-known tools and systems as they are meant, and leaves out nothing without a word."""

import shutil
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from vidgen.app.commands.data import check
from vidgen.media.frames import list_sources, open_sink
from vidgen.media.images import write_png


def fill(folder: Path, kind: str, names: tuple[str, ...] = ("0", "1", "2"), *, seed: int = 0) -> None:
    """A folder of images: photos, ids, colors or objects."""
    for index, name in enumerate(names):
        classes = np.zeros((24, 32), np.uint8)
        classes[12:, 4 * index + seed :] = 1
        photo = np.random.default_rng(index + 10 * seed).integers(0, 255, (24, 32, 3), dtype=np.uint8)
        colors = np.array([(0, 0, 0), (250, 50, 83)], np.uint8)[classes]
        pixels = {"photos": photo, "ids": classes, "colors": colors, "objects": classes.astype(np.uint16) * 26001}[kind]
        if kind == "photos":
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(pixels).save(folder / f"{name}.jpg")
        else:
            write_png(folder / f"{name}.png", pixels)


def read_as(root: Path) -> list[str]:
    """How each part is read, without its sequences' kind; none may have a fault."""
    report = check(root)
    parts = report.get("parts", [report])
    assert [fault for part in parts for fault in part["faults"]] == []
    return [" ".join(item.removeprefix("data.") for item in part["read_as"] if "pairs" not in item) for part in parts]


def test_each_split_of_pix2pixhd_and_spade_has_its_own_labels(tmp_path: Path) -> None:
    for seed, split in enumerate(("test", "train")):
        for role, kind in (("img", "photos"), ("label", "ids"), ("inst", "objects")):
            fill(tmp_path / f"{split}_{role}", kind, seed=seed)
    assert read_as(tmp_path) == [
        f"target={split}_img condition.labels.folder={split}_label condition.instances={split}_inst" for split in ("test", "train")
    ]
    shutil.rmtree(tmp_path / "test_img")
    assert read_as(tmp_path)[1].startswith("target=train_img condition.labels.folder=train_label ")


@pytest.mark.parametrize("names", [("train_A", "train_B", "test_A", "test_B"), ("trainA", "trainB", "testA", "testB")])
def test_b_is_made_from_a_of_the_same_split(tmp_path: Path, names: tuple[str, ...]) -> None:
    for seed, name in enumerate(names):
        fill(tmp_path / name, "ids" if name.endswith("A") else "photos", seed=seed)
    assert read_as(tmp_path) == [f"target={b} condition.labels.folder={a}" for a, b in (names[2:], names[:2])]


def test_unpaired_images_are_a_fault(tmp_path: Path) -> None:
    fill(tmp_path / "trainA", "photos", ("horse", "mare", "foal"))
    fill(tmp_path / "trainB", "photos", ("grevy", "plains", "mountain"))
    (fault,) = check(tmp_path)["faults"]
    assert "do not match; without a partner" in fault


def test_roles_that_are_divided_into_splits_are_not_one_data_set(tmp_path: Path) -> None:
    for seed, split in enumerate(("train", "valid")):
        fill(tmp_path / "images" / split, "photos", seed=seed)
        fill(tmp_path / "labels" / split, "ids", seed=seed)
    assert read_as(tmp_path) == [f"target=images/{split} condition.labels.folder=labels/{split}" for split in ("train", "valid")]


def test_segnet_folders_are_split(tmp_path: Path) -> None:
    for split in ("train", "val", "test"):
        fill(tmp_path / split, "photos")
        fill(tmp_path / f"{split}annot", "ids")
    assert read_as(tmp_path) == [f"target={split} condition.labels.folder={split}annot" for split in ("test", "train", "val")]


def test_a_voc_export_of_cvat_has_its_own_classes(tmp_path: Path) -> None:
    fill(tmp_path / "JPEGImages", "photos")
    fill(tmp_path / "SegmentationClass", "colors")
    fill(tmp_path / "SegmentationObject", "objects")
    (tmp_path / "labelmap.txt").write_text("# label:color_rgb:parts:actions\nbackground:0,0,0::\nmy car:250,50,83::\n")
    (tmp_path / "ImageSets").mkdir()
    roles = "target=JPEGImages condition.labels.folder=SegmentationClass condition.labels.table=labelmap.txt"
    assert read_as(tmp_path) == [f"{roles} condition.instances=SegmentationObject"]
    assert list(check(tmp_path)["roles"][1]["classes"]) == ["background", "my car"]


def test_masks_of_roboflow_lie_beside_their_photos(tmp_path: Path) -> None:
    for seed, split in enumerate(("test", "train", "valid")):
        fill(tmp_path / split, "photos", ("a_jpg.rf.1", "b_jpg.rf.2"), seed=seed)
        fill(tmp_path / split, "ids", ("a_jpg.rf.1_mask", "b_jpg.rf.2_mask"), seed=seed)
        (tmp_path / split / "_classes.csv").write_text("Pixel Value, Class\n0, background\n1, car\n")
    parts = check(tmp_path)["parts"]
    assert [part["faults"] for part in parts] == [[], [], []]
    assert [[role["frames"] for role in part["roles"]] for part in parts] == [[2, 2]] * 3
    assert list(parts[2]["roles"][1]["classes"]) == ["background", "car"]


def test_each_data_set_of_supervisely_has_its_own_masks(tmp_path: Path) -> None:
    for seed, name in enumerate(("ds0", "ds1")):
        fill(tmp_path / name / "img", "photos", ("a", "b"), seed=seed)
        fill(tmp_path / name / "masks_machine", "ids", ("a.jpg", "b.jpg"), seed=seed)
    assert read_as(tmp_path) == ["target=img condition.labels.folder=masks_machine"] * 2


def test_numbered_photos_are_one_clip_and_their_polygons_are_mentioned(tmp_path: Path) -> None:
    fill(tmp_path, "photos", ("img0", "img1", "img2"))
    for index in range(3):
        (tmp_path / f"img{index}.json").write_text("{}")
    assert read_as(tmp_path) == ["target=."]
    report = check(tmp_path)
    assert report["roles"][0]["frames"] == 3
    assert report["notes"] == [
        "img0.json and 2 more files: not used; export annotations as images of label maps to train with them"
    ]


def test_what_systems_put_beside_files_is_not_read(tmp_path: Path) -> None:
    for role, kind in (("images", "photos"), ("labels", "ids")):
        fill(tmp_path / role / "clip", kind)
    expected = check(tmp_path)
    for place in (tmp_path, tmp_path / "images", tmp_path / "images/clip"):
        for name in ("@eaDir", "#recycle", "__MACOSX", "$RECYCLE.BIN", "System Volume Information"):
            fill(place / name, "photos")
        for name in (".DS_Store", "Thumbs.db", "desktop.ini", "._0.jpg"):
            (place / name).write_bytes(b"x")
    assert check(tmp_path) == expected
    assert list_sources(str(tmp_path / "images/**")) == [tmp_path / "images/clip"]


def video(path: Path, count: int = 3) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with open_sink(path, time_base=Fraction(1, 25), frame_rate=Fraction(25)) as sink:
        for index in range(count):
            sink.write(np.full((24, 32, 3), 40 * index, np.uint8), index)


def test_no_clip_vanishes_behind_another_of_its_name(tmp_path: Path) -> None:
    video(tmp_path / "images/a.mp4")
    video(tmp_path / "images/a.mov")
    fill(tmp_path / "labels/a", "ids")
    (fault,) = check(tmp_path)["faults"]
    assert "a.mov and a.mp4 have the same name" in fault


def test_every_clip_below_a_folder_is_found_once(tmp_path: Path) -> None:
    video(tmp_path / "in/a.mp4")
    video(tmp_path / "in/day 2/b.mp4")
    fill(tmp_path / "in/day 2/c", "photos")
    (tmp_path / "in/empty").mkdir()
    found = [path.relative_to(tmp_path / "in").as_posix() for path in list_sources(str(tmp_path / "in/**"))]
    assert sorted(found) == ["a.mp4", "day 2/b.mp4", "day 2/c"]


def test_sizes_that_an_exif_rotation_exchanges_say_so(tmp_path: Path) -> None:
    fill(tmp_path / "images/clip", "photos")
    fill(tmp_path / "labels/clip", "ids")
    exif = Image.Exif()
    exif[0x0112] = 6
    for path in (tmp_path / "images/clip").iterdir():
        Image.open(path).save(path, exif=exif)
    (fault,) = check(tmp_path)["faults"]
    assert "0.jpg has an EXIF rotation" in fault
