"""Label maps and data sets of other people are recognized without an option."""

import json
import logging
from pathlib import Path

import cv2
import numpy as np
import pytest
from toy_street import Street

import vidgen
from tests.media_clips import write_clip
from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import images, labels
from vidgen.media.frames import Frame, open_source
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_recognition import LabelReader, recognize
from vidgen.media.label_restoration import open_label_maps
from vidgen.training.data.sequences import find_sequences, validation_of
from vidgen.training.recipes import choose
from vidgen.training.survey import survey

SHOWN = {
    "sky": np.s_[:30],
    "building": np.s_[4:40, :30],
    "tree": np.s_[8:40, 70:],
    "sidewalk": np.s_[40:50, :20],
    "car": np.s_[32:48, 50:66],
    "person": np.s_[30:44, 22:28],
}


def street(name: str) -> np.ndarray:
    """One street, as the files of an included table store it."""
    table = labels.named(name)
    road, *others = nearest_classes(["road", *SHOWN], table.names).values()
    classes = np.full((64, 96), road)
    for place, index in zip(SHOWN.values(), others, strict=True):
        classes[place] = index
    return table.colorize(classes) if table.values is None else np.array(table.values, np.uint8)[classes]


def in_red(ids: np.ndarray) -> np.ndarray:
    return np.dstack([ids, 0 * ids, 0 * ids])


def as_camvid(pixels: np.ndarray, given: labels.LabelTable | None = None) -> np.ndarray:
    return LabelReader(labels.CAMVID, given).read(Frame(pixels, 0, "map"))


@pytest.mark.parametrize("name", [name for name in (*labels.NAMES, *labels.PALETTES) if "voc" not in name and name != "street"])
def test_a_street_in_any_table_is_the_same_street(name):
    pixels = street(name)
    assert np.array_equal(as_camvid(pixels), street("camvid"))


def test_ids_that_the_model_also_has_are_not_misread_and_one_line_says_so(caplog):
    assert street("carla_13").max() < labels.CAMVID.num_classes
    reader = LabelReader(labels.CAMVID)
    with caplog.at_level(logging.DEBUG, "vidgen.media.label_recognition"):
        found = [reader.read(Frame(in_red(street("carla_13")), 0, "map")) for _ in range(2)]
    assert np.array_equal(found, [street("camvid")] * 2)
    note, detail = caplog.records
    assert (note.levelname, "read as carla_13" in note.message) == ("INFO", True)
    assert (detail.levelname, "vehicle -> car" in detail.message) == ("DEBUG", True)
    assert all(record.once for record in caplog.records)


def test_maps_that_show_no_street_need_a_stated_table_unless_the_model_has_its_own_classes():
    camvid = labels.named("camvid")
    private = labels.LabelTable((*camvid.names[:7], "wall", *camvid.names[8:]), camvid.colors, camvid.values)
    for ids in (street("camvid")[::-1], street("camvid")[:30]):
        with pytest.raises(InputError, match="the label table of its ids is unknown"):
            as_camvid(ids)
        assert np.array_equal(as_camvid(ids, camvid), ids)
        assert np.array_equal(LabelReader(private).read(Frame(ids, 0, "map")), ids)


def test_a_blank_map_keeps_the_table_of_the_model_and_a_stray_id_is_an_error():
    assert not as_camvid(np.zeros((8, 8), np.uint8)).any()
    stray = street("camvid")
    stray[5, 5] = 12
    with pytest.raises(InputError, match="label id 12 at row 5"):
        as_camvid(stray)
    assert recognize([Frame(np.arange(2, dtype=np.uint8).repeat(32).reshape(8, 8), 0, "mask")]) is None


def test_a_table_without_related_classes_is_refused():
    bird = labels.LabelTable(("background", "bird"), labels.distinct_colors(2), (0, 1))
    with pytest.raises(InputError, match=r"according to cityscapes, it mostly shows road, sky.*only background, bird"):
        LabelReader(bird).read(Frame(street("cityscapes"), 0, "map"))


def test_a_given_table_is_mapped_by_names_or_else_by_position():
    assert np.array_equal(as_camvid(street("street"), labels.STREET), street("camvid"))
    assert np.array_equal(as_camvid(street("street"), labels.plain(12)), street("street"))
    thirteen = labels.LabelTable((*labels.CAMVID.names, "terrain"), labels.distinct_colors(13), tuple(range(13)))
    assert np.array_equal(LabelReader(thirteen, labels.named("carla_13")).read(Frame(street("carla_13"), 0, "")), street("camvid"))


def test_the_table_beside_label_maps_decides(tmp_path):
    images.write_png(tmp_path / "map.png", street("street"))
    (tmp_path / "map.png.table.json").write_text(json.dumps(labels.STREET.to_dict()))
    reader, source = LabelReader(labels.CAMVID), open_source(tmp_path / "map.png", kind="labels")
    reader.inspect(source)
    assert np.array_equal(reader.read(*source), street("camvid"))


def test_a_model_draws_the_same_frames_from_another_table(plain_street):
    model = vidgen.load(plain_street)
    (expected,), (found,) = (model.translate([street(name)]) for name in ("street", "cityscapes"))
    assert np.array_equal(found, expected)
    assert np.array_equal(model.session((64, 96)).step(street("palette:camvid_32")), expected)


def test_lossy_colors_are_restored_but_lossy_ids_and_photos_are_refused(tmp_path):
    colors = street("palette:cityscapes").repeat(3, 0).repeat(3, 1)[1:-1, 1:-1]
    for frame in open_label_maps(write_clip(tmp_path / "colors.mp4", [colors] * 2)):
        assert (frame.pixels == colors).all(2).mean() > 0.99
        assert len(np.unique(as_camvid(frame.pixels))) == 7
    for name, pixels in {"ids": np.dstack([street("cityscapes")] * 3), "photo": photo(0)}.items():
        with pytest.raises(LossyLabelsError):
            open_label_maps(write_clip(tmp_path / f"{name}.mp4", [pixels] * 2))


def photo(seed: int) -> np.ndarray:
    return cv2.resize(np.random.default_rng(seed).integers(0, 255, (16, 24, 3), np.uint8), (96, 64))


def write_splits(root: Path, image: str, label: str, pixels: np.ndarray, *, is_clip: bool = False) -> Path:
    """Seven pairs for training, six for validation, and a test split that cannot be read."""
    for split, count in {"train": 7, "val": 6, "test": 8}.items():
        for index in range(count):
            shown = np.roll(photo(count), index, 1) if is_clip else photo(10 * count + index)
            for pattern, content in ((image, shown), (label, pixels)):
                file = root / pattern.format(split, f"a_{index}")
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_bytes(b"unreadable" if split == "test" else images.encode_png(content))
    return root


@pytest.mark.parametrize(
    ("layout", "image", "label", "table"),
    [
        ("camvid", "{}/{}.png", "{}annot/{}.png", "camvid"),
        ("camvid", "CamVid/{}/{}.png", "CamVid/{}_labels/{}_L.png", "palette:camvid_32"),
        ("cityscapes", "a_trainvaltest/leftImg8bit/{}/a/{}_leftImg8bit.png", "gtFine/{}/a/{}_gtFine_labelIds.png", "cityscapes"),
        ("kitti", "{}ing/image_2/{}.png", "{}ing/semantic/{}.png", "cityscapes"),
        ("bdd100k", "bdd100k/images/10k/{}/{}.png", "l_trainval/bdd100k/labels/sem_seg/masks/{}/{}.png", "cityscapes_train_ids"),
        ("bdd100k", "seg/images/{}/{}.png", "seg/labels/{}/{}_train_id.png", "cityscapes_train_ids"),
        ("carla", "{}/town/rgb/{}.png", "{}/town/semantic_segmentation/{}.png", "carla"),
        (None, "images/{}/{}.png", "labels/{}/{}.png", "cityscapes"),
        (None, "{}/images/{}.png", "{}/masks/{}.png", "mapillary"),
    ],
)
@pytest.mark.mostly_long
def test_a_download_is_trained_on_train_and_sampled_from_val_and_test_is_not_read(tmp_path, layout, image, label, table):
    recipe = choose(write_splits(tmp_path, image, label, in_red(street(table)) if layout == "carla" else street(table)))
    data = recipe.settings().data
    counts = [sum(one.num_frames for one in find_sequences(part)) for part in (data, validation_of(data)) if part]
    assert (data.layout, data.condition.labels.table, counts) == (layout, table, [7] if layout == "kitti" else [7, 6])
    assert "no motion is learned" in " ".join(recipe.notes)


def test_the_original_camvid_is_split_by_the_names_of_its_frames(tmp_path):
    for name in ("0001TP_008520", "0001TP_008550", "0006R0_f00930", "0016E5_07959", "0016E5_08190", "Seq05VD_f00000"):
        for file, pixels in {
            f"701_StillsRaw_full/{name}": photo(0),
            f"LabeledApproved_full/{name}_L": street("palette:camvid_32"),
        }.items():
            (tmp_path / file).parent.mkdir(exist_ok=True)
            images.write_png(tmp_path / f"{file}.png", pixels)
    assert [Path(one.name).name for one in survey(tmp_path).sequences] == ["0001TP_008520", "0006R0_f00930", "0016E5_08190"]


def test_flawed_pairs_of_a_download_are_left_out_with_a_warning(tmp_path, caplog):
    write_splits(tmp_path, "images/10k/{}/{}.png", "labels/sem_seg/masks/{}/{}.png", street("cityscapes_train_ids"))
    (tmp_path / "labels/sem_seg/masks/train/a_0.png").unlink()
    images.write_png(tmp_path / "images/10k/train/a_1.png", np.rot90(photo(0)))
    assert (len(survey(tmp_path).sequences), caplog.text.count("left out")) == (5, 2)


@pytest.mark.long
@pytest.mark.parametrize("is_clip", [False, True])
def test_samples_show_the_validation_split(tmp_path, is_clip):
    root = write_splits(tmp_path / "set", "{}/{}.png", "{}annot/{}.png", street("camvid") % 2, is_clip=is_clip)
    assert survey(root).has_motion == is_clip
    vidgen.train(root, tmp_path / "run", steps=1, sets=["data.width=96", "data.height=64"])
    real = images.read_image(tmp_path / "run/samples/step-0000001.png")[-64:, :96]
    assert any(np.array_equal(real, frame.pixels) for frame in open_source(root / "val"))


@pytest.mark.long
def test_a_run_that_read_a_data_set_in_another_way_is_resumed_as_it_was(tmp_path):
    root = write_splits(tmp_path / "set", "{}/{}.png", "{}annot/{}.png", street("camvid"))
    sets = ["data.width=96", "data.height=64", "train.sample_every_steps=0"]
    earlier = [f"data.root={root}", "data.target=val", "data.condition.labels.folder=valannot"]
    vidgen.train("pix2pixhd/stills", tmp_path / "run", steps=1, sets=[*sets, *earlier])
    assert vidgen.train(root, tmp_path / "run", steps=2, sets=sets)["steps"] == 2


def test_ids_that_differ_from_the_models_only_in_small_classes_are_not_misread(caplog):
    (frame,) = Street(2, 96, 160).frames(1)
    assert np.array_equal(as_camvid(frame.labels), as_camvid(frame.labels, labels.STREET))
    assert not caplog.messages


@pytest.mark.parametrize("name", ["camvid", "cityscapes", "cityscapes_train_ids", "carla"])
@pytest.mark.parametrize("hidden", [("building", "sidewalk", "person"), ("building", "sidewalk", "person", "car")])
def test_a_country_road_with_few_classes_is_recognized(name, hidden):
    ids, expected = street(name), street("camvid")
    for pixels in (ids, expected):
        for other in hidden:
            pixels[SHOWN[other]] = pixels[SHOWN["tree"]][0, 0]
    assert np.array_equal(as_camvid(ids), expected)


def test_an_unknown_id_points_to_the_option_that_reads_it():
    with pytest.raises(InputError) as refusal:
        as_camvid(street("cityscapes")[::-1])
    assert "`label_encoding`" in refusal.value.hint


@pytest.mark.parametrize(
    "text",
    [
        "Category r g b\nSky 90 200 255\nTrafficSign 255 255 0\nCar 255 127 80\n",
        "Category(:id) r g b\nSky 90 200 255\nTrafficSign 255 255 0\nCar:12 255 127 80\n",
        "sky  90 200 255\ntraffic sign\t255 255 0\ncar 255 127 80\n",
        "name,r,g,b\nsky,90,200,255\nsign,255,255,0\ncar,255,127,80\n",
    ],
)
def test_a_text_file_may_have_its_colors_after_the_names(tmp_path, text):
    (tmp_path / "colors.txt").write_text(text)
    colors = np.uint8([[(255, 127, 80), (90, 200, 255), (255, 255, 0)]])
    classes = as_camvid(colors, labels.find(str(tmp_path / "colors.txt")))
    assert [labels.CAMVID.names[index] for index in classes[0]] == ["car", "sky", "sign"]
