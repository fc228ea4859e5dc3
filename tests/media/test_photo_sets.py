"""The files of a data set say which images are photos, and no path in its copy leads back to the originals."""

import base64
import json
import shutil
from pathlib import Path
from xml.etree import ElementTree

import cv2
import numpy as np
import pytest
import yaml
from PIL import Image

from vidgen.errors import InputError, OutputExistsError
from vidgen.media.photo_sets.copying import carry_annotations
from vidgen.media.photo_sets.files import DataSet
from vidgen.media.photo_sets.roles import find_roles

COLORS = cv2.resize(np.random.default_rng(0).integers(30, 220, (6, 8, 3), np.uint8), (64, 48))
RAMP = np.add.outer(np.arange(48, dtype=np.uint8) * 4, np.arange(64, dtype=np.uint8))
DIRECTIONS = (COLORS - 127.5) / np.linalg.norm(COLORS - 127.5, axis=2, keepdims=True)
IMAGES = {
    "depth": Image.fromarray(RAMP),
    "deep depth": Image.fromarray(RAMP * np.uint16(200)),
    "turbo": Image.fromarray(cv2.applyColorMap(RAMP, cv2.COLORMAP_TURBO)[..., ::-1].copy()),
    "normals": Image.fromarray(np.uint8(127.5 * (DIRECTIONS + 1))),
    "wheel": Image.fromarray(np.dstack([COLORS[..., :2], np.full_like(RAMP, 255)]), "HSV").convert("RGB"),
    "color": Image.fromarray(COLORS),
    "gray": Image.fromarray(COLORS[..., 0]),
    "palette": Image.fromarray(COLORS).quantize(256),
    "deep": Image.fromarray(COLORS[..., 0] * np.uint16(200)),
    "mask": Image.fromarray(np.uint8(255) * np.tri(48, 64, dtype=np.uint8)),
    "black": Image.new("RGB", (64, 48)),
}
PHOTOS = {"images/train/a.jpg": "color", "images/train/my b.jpg": "color", "images/val/a.jpg": "color"}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(files):
    """Write a data set from texts, bytes and the names of `IMAGES`. HERE stands for the working folder."""
    for name, content in files.items():
        file = Path("set", name)
        file.parent.mkdir(parents=True, exist_ok=True)
        if content in IMAGES:
            IMAGES[content].save(file)
        else:
            file.write_bytes(content if isinstance(content, bytes) else content.replace("HERE", Path.cwd().as_posix()).encode())


def copy(files, root="set", out="out"):
    """Copy a data set of `PHOTOS` and some annotation files."""
    write(PHOTOS | files)
    shutil.copytree(Path(root, "images"), Path(out, "images"), dirs_exist_ok=True)
    return carry_annotations(DataSet(Path(root)), [], Path(out), overwrite=False)


def copied(name):
    return Path("out", name).read_bytes().decode().replace(Path.cwd().as_posix(), "HERE")


@pytest.mark.parametrize(
    ("photos", "maps"),
    [
        ({"rgb/0.jpg": "color"}, {"depth/0.png": "depth", "normal/0.png": "normals", "optical_flow/0.png": "wheel"}),
        ({"0.png": "color"}, {"0_depth.jpg": "turbo", "0_mask.jpg": "mask", "0_L.png": "mask"}),
        ({"images/0.jpg": "color"}, {"images/0.png": "mask", "images/depth/0.png": "depth", "masks/img_0.png": "turbo"}),
        ({"semantics/training/image_2/0_10.png": "color"}, {"semantics/training/semantic_rgb/0_10.png": "mask"}),
        (
            {"leftImg8bit/a_1_2_leftImg8bit.png": "color"},
            {"disparity/a_1_2_disparity.png": "deep depth", "gtFine/a_1_2.png": "mask"},
        ),
        ({"a.png": "color", "b.png": "palette", "c.png": "gray"}, {}),
        ({"train/1.jpg": "color", "val/1.jpg": "gray"}, {}),
        ({"images/train2017/1.png": "deep", "images/train2017/2.png": "black"}, {}),
        ({"normal/1.jpg": "color", "crash/1.jpg": "color"}, {}),
        ({"image_0/1.png": "gray", "image_2/1.png": "color"}, {"disp_occ_0/1.png": "deep depth"}),
        ({"renders/0.png": "color"}, {"normal/0.png": "normals", "depth/0.png": "turbo"}),
    ],
)
def test_the_layout_tells_photos_from_maps(photos, maps):
    write(photos | maps)
    roles = find_roles(DataSet(Path("set")))
    assert (set(map(str, roles.photos)), set(map(str, roles.maps)), roles.doubtful) == (set(photos), set(maps), set())


@pytest.mark.parametrize(
    ("annotations", "maps"),
    [
        ({"coco.json": '{"images": [{"file_name": "a/1.png"}, {"file_name": "b/1.png"}]}'}, set()),
        ({"data.yaml": "train: a\nval: b\n"}, set()),
        ({"train.txt": "./a/1.png\n./b/1.png\n"}, set()),
        ({"b/1.xml": "<annotation><filename>1.png</filename></annotation>"}, set()),
        ({"pairs.csv": "image,depth_path\nb/1.png,a/1.png\n"}, {"a/1.png"}),
        ({"metadata.jsonl": '{"image": "b/1.png", "conditioning_image": "a/1.png"}\n'}, {"a/1.png"}),
    ],
)
def test_annotation_files_outrank_a_guess_from_the_pixels(annotations, maps):
    write({"a/1.png": "color", "b/1.png": "gray"})
    guessed = find_roles(DataSet(Path("set")))
    assert list(map(str, guessed.maps)) == list(map(str, guessed.doubtful)) == ["b/1.png"]
    write(annotations)
    roles = find_roles(DataSet(Path("set")))
    assert (set(map(str, roles.maps)), roles.doubtful) == (maps, set(roles.maps))


@pytest.mark.parametrize("look", ["color", "gray"])
@pytest.mark.parametrize(
    ("name", "other"),
    [
        ("normal/0.png", "accident/0.png"),
        ("train/normal/img_0.png", "train/accident/img_0.png"),
        ("images/normal/0.png", "images/accident/0.png"),
        ("with_mask/0.jpg", "helmet/0.jpg"),
        ("mask/0.jpg", "no_mask/0.jpg"),
        ("gt/0.png", "hazy/0.png"),
        ("train/images/mustang_gt_001.jpg", "train/images/civic_001.jpg"),
        ("images/mustang_gt_001.jpg", "images/mustang_001.jpg"),
        ("ann_arbor_7.png", "detroit_7.png"),
        ("ann_arbor/7.png", "detroit/8.png"),
    ],
)
def test_a_word_in_its_name_does_not_make_a_photo_a_map(name, other, look):
    write({name: look, other: look})
    assert find_roles(DataSet(Path("set"))).maps == []


@pytest.mark.parametrize("look", ["color", "gray", "deep"])
@pytest.mark.parametrize(
    ("name", "photo"),
    [
        ("albedo/0.png", "rgb/0.png"),
        ("gt/0.png", "images/0.jpg"),
        ("0_gt.png", "0_rgb.png"),
        ("train_masks/0.png", "train_cars/0.jpg"),
    ],
)
def test_a_map_that_looks_like_a_photo_is_doubtful(name, photo, look):
    write({name: look, photo: "color"})
    roles = find_roles(DataSet(Path("set")))
    assert list(map(str, roles.maps)) == list(map(str, roles.doubtful)) == [name]


def test_a_doubtful_map_becomes_a_photo_in_a_folder_named_images():
    write({"a/1.png": "color", "b/images/1.png": "gray"})
    assert find_roles(DataSet(Path("set"))).maps == []


@pytest.mark.parametrize(
    ("name", "stated", "changed"),
    [
        ("data.yaml", "path: ../datasets/set # root\ntrain: images/train", {"path": "HERE/out"}),
        ("data.yaml", "path: 'C:\\data\\images'\ntrain: train", {"path": "HERE/out/images"}),
        ("config/data.yaml", "path: HERE/set\ntrain: images/train", {"path": "HERE/out"}),
        ("config/data.yaml", "{path: set, train: &all [images/train, images/val], val: *all}", {"path": "HERE/out"}),
        ("data.yaml", "\ufefftrain: HERE/set/images/train\r\nnames: {0: car}", {"train": "HERE/out/images/train"}),
        (
            "data.yaml",
            "train: ../images/train\nval: ../set/images/val",
            {"train": "HERE/out/images/train", "val": "HERE/out/images/val"},
        ),
        ("data.yaml", "path: HERE\ntrain: set/images/train", {"path": "HERE/out", "train": "HERE/out/images/train"}),
        ("data.yaml", "train: images/train # stays", {}),
    ],
)
def test_a_data_yaml_leads_to_the_copy(name, stated, changed, caplog):
    assert copy({name: stated}).num_rewritten == bool(changed)
    assert yaml.safe_load(copied(name)) == yaml.safe_load(stated) | changed
    assert not caplog.text


@pytest.mark.parametrize(
    ("name", "text", "old"),
    [
        ("train.txt", "{}/images/train/a.jpg\r\n{}/images/train/my b.jpg\r\n./images/val/a.jpg", "set"),
        ("train.txt", "\ufeff{}/images/val/a.jpg 1,2,3,4,0\n7 {}/images/train/my b.jpg 640 480\n", "HERE/set"),
        ("lists/train.lst", "{}/images/val/a.jpg\t{}/images/train/a.jpg\n", "../../set"),
        ("train.txt", "{}/images/val/a.jpg\n", "/content/drive/cars"),
        ("train.txt", "{}/images/val/a.jpg\n", "data"),
        ("obj.data", "classes = 1\ntrain = {}/obj.data\nbackup = backup/\n", "set"),
        ("boxes.csv", 'file;box\n{}/images/val/a.jpg;"1;2"\n', "set"),
        ("coco.json", '{"images": [{"file_name": "{}/images/val/a.jpg", "id": 1}], "root": "{}/images/"}', "HERE/set"),
        ("index.jsonl", '{"{}/images/val/a.jpg": [1, 2]}\n', "set"),
    ],
)
def test_paths_that_would_lead_back_are_changed(name, text, old, caplog):
    assert copy({name: text.replace("{}", old)}).num_rewritten == 1
    assert copied(name) == text.replace("{}", "HERE/out")
    assert not caplog.text


def test_escaped_and_foreign_paths_are_understood():
    escaped = json.dumps({"image": f"{Path.cwd().as_posix()}/set/images/val/a.jpg"}).replace("/", "\\/")
    voc = r"<annotation><filename>a.jpg</filename><path>C:\Users\me\a.jpg</path><name>a &amp; b</name></annotation>"
    copy({"a.json": escaped, "voc/val/a.xml": voc, "wide.txt": "set\\images\\val\\a.jpg\r\n".encode("utf-16")})
    assert json.loads(copied("a.json")) == {"image": "HERE/out/images/val/a.jpg"}
    assert [tag.text for tag in ElementTree.fromstring(copied("voc/val/a.xml"))] == ["a.jpg", "HERE/out/images/val/a.jpg", "a & b"]
    assert Path("out/wide.txt").read_text("utf-16") == f"{Path.cwd().as_posix()}/out/images/val/a.jpg\n"


def test_a_list_that_was_read_from_within_the_data_set_is_changed(monkeypatch):
    write(PHOTOS | {"train.txt": "images/val/a.jpg\n", "coco.json": '{"file_name": "images/val/a.jpg"}'})
    with monkeypatch.context() as within:
        within.chdir("set")
        assert carry_annotations(DataSet(Path()), [], Path("../out"), overwrite=False).num_rewritten == 1
    assert copied("train.txt") == "HERE/out/images/val/a.jpg\n"


@pytest.mark.parametrize("is_linked", [True, False])
def test_a_path_to_the_source_of_a_linked_or_copied_photo_is_changed(is_linked):
    write(PHOTOS)
    shutil.move("set/images", "store")
    Path("set/images").symlink_to("../store") if is_linked else shutil.copytree("store", "set/images")
    copy({"train.txt": "HERE/store/val/a.jpg\n", "data.yaml": "train: HERE/store/train\n"})
    assert copied("train.txt") == "HERE/out/images/val/a.jpg\n"
    assert copied("data.yaml") == "train: HERE/out/images/train\n"


def test_labelme_reads_the_new_photo_and_a_file_without_one_is_left_out(caplog):
    write(PHOTOS)
    embedded = {"shapes": [], "imageData": base64.b64encode(Path("set/images/val/a.jpg").read_bytes()).decode()}
    files = {"json/a.json": "..\\images\\val\\a.jpg", "images/val/a.json": "renamed.jpg", "c.json": "c.jpg"}
    write({name: json.dumps(embedded | {"imagePath": path}) for name, path in files.items()})
    carried = carry_annotations(DataSet(Path("set")), [], Path("out"), overwrite=False, has_all_photos=False)
    assert json.loads(copied("json/a.json")) == {"shapes": [], "imageData": None, "imagePath": files["json/a.json"]}
    assert json.loads(copied("images/val/a.json"))["imagePath"] == "a.jpg"
    assert (carried.num_left_out, Path("out/c.json").exists()) == (1, False)
    assert caplog.messages == [f"{Path('out/c.json')}: is left out, because it embeds an original photo"]


@pytest.mark.parametrize(
    ("name", "text", "warning"),
    [
        ("notes.json", '{"made_from": "HERE/other/a.jpg"}', "leads to photos outside the data set"),
        ("train.txt", "/gone/test/a.jpg", "does not have (/gone/test/a.jpg)"),
        ("data.yaml", "train: images/train\ntest: images/test", "does not have (images/test)"),
        ("coco.json", '{"file_name": "set/images/val/a.jpg"', "cannot be parsed"),
    ],
)
def test_a_file_that_does_not_lead_into_the_copy_is_named(name, text, warning, caplog):
    Path("other").mkdir()
    IMAGES["gray"].save("other/a.jpg")
    copy({name: text})
    assert copied(name) == text
    (message,) = caplog.messages
    assert message.startswith(str(Path("out", name)))
    assert warning in message


@pytest.mark.parametrize(("name", "text"), [("data.yaml", "train: images/train\nval: ../other"), ("train.txt", "HERE/other/a.jpg")])
def test_a_list_of_photos_that_would_stay_clear_is_refused(name, text):
    Path("other").mkdir()
    IMAGES["gray"].save("other/a.jpg")
    write(PHOTOS | {name: text})
    with pytest.raises(InputError, match="lists photos outside the data set"):
        find_roles(DataSet(Path("set")))


@pytest.mark.parametrize(("name", "text"), [("boxes.pbtxt", "input: 'HERE/set/images'"), ("cut.json", '{"root": "HERE/set"')])
def test_the_path_of_the_original_is_changed_in_a_file_that_is_not_understood(name, text):
    copy({name: text})
    assert copied(name) == text.replace("/set", "/out")


def test_files_that_may_hold_the_original_pixels_are_left_out(caplog):
    carried = copy({"labels/train.cache": "x", "images_a.npy": "x", "depth/a.npy": "x", "seqinfo.ini": "[Sequence]\nimExt=.jpg\n"})
    assert (carried.num_copied, carried.num_left_out) == (2, 2)
    assert caplog.messages == ["set: files of these types are not copied to the output: .cache, .npy"]


def test_an_edited_copy_is_not_replaced_but_a_plain_one_is():
    files = {"train.txt": "set/images/val/a.jpg\n"}
    Path("out").mkdir()
    Path("out/train.txt").write_text(files["train.txt"], newline="")
    copy(files)
    assert copied("train.txt") == "HERE/out/images/val/a.jpg\n"
    Path("out/train.txt").write_text("edited")
    with pytest.raises(OutputExistsError):
        copy(files)
