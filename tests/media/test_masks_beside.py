"""Photos and their masks in one folder, as Carvana, CamVid, Crack500, medical data and annotation tools store them."""

from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from vidgen.app.commands.data import check, pack
from vidgen.errors import InputError
from vidgen.media.frames import list_sources, open_source
from vidgen.media.masks_beside import of_kind
from vidgen.media.stills import match_names


def fill(folder: Path, photo: str, mask: str, *, count: int = 3, grows: bool = False) -> None:
    """Photos and masks of an object that moves to the right; with `grows`, each photo has a size of its own."""
    for index in range(count):
        size = (24 + 2 * index * grows, 32)
        marked = np.zeros(size, np.uint8)
        marked[8:16, 4 * index : 4 * index + 8] = 255
        noise = np.random.default_rng(index).integers(0, 255, (*size, 3), dtype=np.uint8)
        for name, pixels in ((photo, noise), (mask, marked)):
            path = folder / name.format(index)
            path.parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(pixels).save(path)


NAMES = [
    ("img{}.png", "img{}_mask.png"),
    ("img{}.jpg", "img{}_mask.gif"),
    ("car_{}.png", "car_{}_seg.png"),
    ("{}.jpg", "{}.png"),
    ("0016E5_{}.png", "0016E5_{}_L.png"),
    ("{}_sat.jpg", "{}_mask.png"),
    ("image-{}.png", "mask-{}.png"),
    ("benign ({}).png", "benign ({})_mask.png"),
]


@pytest.mark.parametrize("names", NAMES)
@pytest.mark.parametrize("folder", ["", "train"])
def test_masks_beside_photos_are_their_label_maps(tmp_path: Path, names: tuple[str, str], folder: str) -> None:
    fill(tmp_path / folder, *names)
    report = check(tmp_path)
    photos, masks = report["roles"]
    assert report["faults"] == []
    assert (photos["holds"], photos["frames"], masks["holds"], masks["frames"]) == ("pictures", 3, "label maps", 3)
    assert list(masks["classes"].values()) == ["91.67 %", "8.33 %"]


def test_a_folder_of_both_is_a_clip_of_its_photos_or_of_its_masks(tmp_path: Path) -> None:
    fill(tmp_path, "{}.png", "{}_mask.png")
    assert list_sources(tmp_path) == [tmp_path]
    for where in (tmp_path, tmp_path / "*.png"):
        assert open_source(where).frame_names == ("0", "1", "2")
        assert open_source(where, kind="labels").frame_names == ("0_mask", "1_mask", "2_mask")


@pytest.mark.parametrize("word", ["gt", "l", "annotation"])
def test_a_photo_is_no_mask_for_a_word_in_its_name(tmp_path: Path, word: str) -> None:
    fill(tmp_path, "{}.png", f"{{}}_{word}.png")
    files = sorted(tmp_path.iterdir())
    assert len(of_kind(files, "pictures")) == 3
    for index in range(3):
        (tmp_path / f"{index}_{word}.png").write_bytes((tmp_path / f"{index}.png").read_bytes())
    assert of_kind(files, "pictures") == files


def test_shards_are_not_packed_without_the_masks(tmp_path: Path) -> None:
    fill(tmp_path / "data", "{}.png", "{}_mask.png")
    with pytest.raises(InputError, match="holds photos and their masks, but shards need separate folders"):
        pack(tmp_path / "data", tmp_path / "shards")


def test_photos_of_several_sizes_are_paired_by_name(tmp_path: Path) -> None:
    fill(tmp_path, "{}.png", "{}_mask.png", grows=True)
    report = check(tmp_path)
    assert "data.pairs=stills" in report["read_as"]
    assert [role["sequences"] for role in report["roles"]] == [3, 3]
    assert report["faults"] == []


def test_slices_of_patients_have_their_masks_beside_them(tmp_path: Path) -> None:
    for patient in ("TCGA_CS_4941", "TCGA_CS_4942"):
        fill(tmp_path / patient, patient + "_{}.tif", patient + "_{}_mask.tif")
    report = check(tmp_path)
    assert [(role["sequences"], role["frames"]) for role in report["roles"]] == [(2, 6), (2, 6)]
    assert report["faults"] == []


@pytest.mark.parametrize(
    "names",
    [("a.png", "b.png"), ("mask_1.png", "mask_2.png"), ("no mask 1.png", "2.png"), ("a_label.jpg", "b.jpg", "c.jpg")],
)
def test_other_names_are_all_read(names: tuple[str, ...]) -> None:
    files = [Path(name) for name in names]
    assert of_kind(files, "pictures") == of_kind(files, "labels") == files


def test_images_that_lie_there_in_two_formats_are_no_masks(tmp_path: Path) -> None:
    fill(tmp_path, "{}.jpg", "unused/{}.png")
    for path in tmp_path.glob("*.jpg"):
        Image.open(path).save(path.with_suffix(".png"))
    assert len(of_kind(sorted(tmp_path.glob("*.*")), "pictures")) == 6


def test_label_maps_may_be_gifs(tmp_path: Path) -> None:
    fill(tmp_path, "images/{}.jpg", "labels/{}_mask.gif")
    assert list_sources(tmp_path / "labels") == [tmp_path / "labels"]
    source = open_source(tmp_path / "labels/1_mask.gif", kind="labels")
    (frame,) = source
    assert frame.palette is not None
    assert (frame.palette[frame.pixels][:, :, 0] > 0).sum() == 64
    report = check(tmp_path)
    assert [role["frames"] for role in report["roles"]] == [3, 3]
    assert report["faults"] == []


def test_names_that_begin_with_words_for_photos_and_masks_match() -> None:
    photos, masks = ({f"day/{word}_{index}": Path() for index in "12"} for word in ("image", "mask"))
    assert [list(found) for found in match_names({"target": photos, "labels": masks}).values()] == [["day/1", "day/2"]] * 2
