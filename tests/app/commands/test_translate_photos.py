"""A data set of photos gets weather, and trains as it is."""

import json
import shlex
import shutil
from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import ExifTags, Image

from vidgen.app import cli
from vidgen.app.commands.translate import Translate
from vidgen.labeling.street import StreetLabeler, StreetLabels
from vidgen.media import images
from vidgen.media.images import encode_like

SIZES = {"images/train/a.jpg": (96, 64), "images/train/b.v2.PNG": (51, 77), "images/val/a.jpg": (80, 48)}
ANNOTATIONS = {"labels/train/a.txt": "0 .5 .5 .1 .1\n", "labels/val/a.txt": "", "coco.json": "{}", "Annotations/a.xml": "<a/>"}


def photo(size):
    return cv2.resize(np.random.default_rng(0).integers(60, 140, (6, 8, 3), np.uint8), size)


def translate(line):
    return cli.main(["translate", "street", *shlex.split(line)])


@pytest.fixture(autouse=True)
def labeled(tmp_path, monkeypatch):
    """Write the data set, and list the photos that are labeled. To save time, each shows sky, houses and a road."""

    def still(_, image):
        seen.append(image)
        classes = cv2.resize(np.uint8([[23], [11], [7], [7]]), image.shape[1::-1], interpolation=cv2.INTER_NEAREST)
        return StreetLabels(classes, np.zeros(classes.shape, np.int32), np.ones(classes.shape, np.float32))

    seen = []
    monkeypatch.setattr(StreetLabeler, "__init__", lambda _: None)
    monkeypatch.setattr(StreetLabeler, "still", still)
    monkeypatch.chdir(tmp_path)
    for name in (*SIZES, *ANNOTATIONS):
        Path("set", name).parent.mkdir(parents=True, exist_ok=True)
    for name, size in SIZES.items():
        Image.fromarray(photo(size)).save(f"set/{name}")
    for name, text in ANNOTATIONS.items():
        Path("set", name).write_text(text)
    images.write_png(Path("set/masks/a.png"), np.uint8(photo((96, 64))[..., 0] > 100))
    return seen


@pytest.mark.long
def test_photos_keep_their_names_sizes_and_annotations_in_each_weather(labeled):
    for _ in range(2):
        assert translate("set --photos --weather fog,rain:0.5 -o out") == 0
    assert len(labeled) == len(SIZES)
    for copy in ("out/fog", "out/rain0_5"):
        for name in SIZES:
            with Image.open(f"set/{name}") as before, Image.open(f"{copy}/{name}") as after:
                assert (after.size, after.format) == (before.size, before.format)
                assert np.abs(np.array(after, int) - before).mean() > 10
        for name in (*ANNOTATIONS, "masks/a.png"):
            assert Path(copy, name).read_bytes() == Path("set", name).read_bytes()
    assert json.loads(Path("out.json").read_text())["weathers"]["rain0_5/images/val/a.jpg"] == "rain:0.5"


@pytest.mark.long
def test_photos_of_two_sizes_need_no_option_and_a_damaged_one_stops_no_other():
    Path("set/images/train/c.jpg").write_bytes(b"\xff\xd8")
    assert translate("set/images/train --light night -o out") == 3
    assert images.read_size(Path("out/b.v2.PNG")) == (77, 51)


def test_the_draw_of_a_photo_depends_only_on_the_seed_and_its_name():
    def drawn(seed):
        task = Translate(model="street", clips="set", photos=True, weather="rain,fog:0.2-0.4", random_weather=True, seed=seed)
        return {item.output: item.options["weather"][0] for item in task.items()}

    few = drawn(1)
    for number in range(30):
        Path(f"set/{number}.jpg").hardlink_to("set/images/val/a.jpg")
    assert few.items() < drawn(1).items() != drawn(2).items()
    strengths = [float(text.removeprefix("fog:")) for text in drawn(1).values() if text != "rain"]
    assert 5 < len(strengths) < 29
    assert 0.2 <= min(strengths) < max(strengths) <= 0.4


@pytest.mark.parametrize("orientation", range(1, 9))
def test_a_photo_of_a_phone_is_stored_as_it_was_turned(orientation):
    exif, before, after = Image.Exif(), Path("before.png"), Path("after.png")
    exif[ExifTags.Base.Orientation] = orientation
    Image.fromarray(photo((30, 20))).save(before, exif=exif)
    after.write_bytes(encode_like(before, images.read_image(before)))
    assert np.array_equal(Image.open(after), photo((30, 20)))
    assert np.array_equal(images.read_image(after), images.read_image(before))


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("set -o out", "the photos would not change"),
        ("set --weather fog -o set/foggy", "overlaps"),
        ("set --weather fog -o out.mp4", "needs one folder"),
        ("set --weather fog:0.5-2 -o out", "from 0 to 1"),
        ("set --weather fog --annotations truth -o out", "cannot be used with"),
        ("set/labels --weather fog -o out", "expected a folder with photos"),
        ("set/masks --weather fog -o out", "but no photo"),
    ],
)
def test_what_cannot_work_is_refused(capsys, line, message):
    assert translate(f"{line} --photos") == 2
    assert message in capsys.readouterr().err
    assert not Path("out").exists()


@pytest.mark.long
def test_only_photos_that_were_changed_are_counted_and_recorded(capsys):
    Path("set/images/train/c.jpg").write_bytes(b"\xff\xd8")
    Path("set/train.txt").write_text("set/images/train/a.jpg\nset/images/train/c.jpg\n")
    Path("set/labels/train.cache").write_text("stale")
    Path("out/images/val").mkdir(parents=True)
    shutil.copy("set/images/val/a.jpg", "out/images/val")
    line = "set --photos --weather fog -o out --skip-existing"
    assert translate(line) == 3
    said = " ".join(capsys.readouterr().err.split())
    assert "photos changed: 3; files copied: 5; annotation files rewritten: 1; files left out: 2" in said
    assert "train.txt: names a file that is missing from the result (images/train/c.jpg)" in said
    assert list(json.loads(Path("out.json").read_text())["weathers"]) == [
        "images/train/a.jpg",
        "images/train/b.v2.PNG",
        "images/val/a.jpg",
    ]


@pytest.mark.long
def test_skipping_passes_no_photo_off_as_another_weather(capsys):
    assert translate("set --photos --weather fog -o out") == 0
    record = Path("out.json").read_bytes()
    assert translate("set --photos --weather rain -o out --skip-existing") != 0
    assert "has the weather fog" in " ".join(capsys.readouterr().err.split())
    assert Path("out.json").read_bytes() == record
    assert translate("set --photos --weather fog --seed 1 -o out --skip-existing") == 0


@pytest.mark.long
def test_clear_copies_in_the_result_are_replaced():
    clear = Path("set/images/val/a.jpg").read_bytes()
    for option in ("", "--skip-existing"):  # the second time, the ledger calls the photo done
        shutil.copytree("set/images", "out/images", dirs_exist_ok=True)
        assert translate(f"set --photos --weather fog -o out {option}") == 0
        assert Path("out/images/val/a.jpg").read_bytes() != clear
    assert Path("set/images/val/a.jpg").read_bytes() == clear


@pytest.mark.parametrize(
    "pixels", [photo((30, 20))[..., 0] * np.uint16(257), np.dstack([photo((30, 20)), np.full((20, 30), 255, np.uint8)])]
)
def test_a_photo_keeps_its_channels_and_its_depth(pixels):
    Image.fromarray(pixels).save("before.png")
    Path("after.png").write_bytes(encode_like(Path("before.png"), images.read_image(Path("before.png"))))
    assert np.array_equal(Image.open("after.png"), pixels)


@pytest.mark.long
def test_at_strength_0_a_photo_is_not_compressed_again():
    assert translate("set --photos --weather fog:0 -o out") == 0
    assert all(Path("out", name).read_bytes() == Path("set", name).read_bytes() for name in SIZES)


@pytest.mark.long
def test_no_photo_stays_clear_without_a_warning(capsys):
    for name in ("images/val/mustang_gt_1.jpg", "images/val/civic_1.jpg", "normal/5.png", "accident/5.png", "albedo/train/a.png"):
        images.write_png(Path("set", name), photo((96, 64)))
    assert translate("set --photos --weather fog -o out") == 0
    clear = [file for file in Path("set").rglob("*.??g") if file.read_bytes() == Path("out", *file.parts[1:]).read_bytes()]
    assert sorted(file.as_posix() for file in clear) == ["set/albedo/train/a.png", "set/masks/a.png"]
    assert "get no weather: albedo/train/a.png;" in " ".join(capsys.readouterr().err.split())
