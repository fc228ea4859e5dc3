"""Street models from end to end: the included one, stored ones, trained ones, and the look of footage."""

import json
import shutil
from pathlib import Path

import cv2
import numpy as np
import pytest

import vidgen
from tests.street_scenes import CAR, SIZE, drive, maps
from vidgen.app import cli
from vidgen.errors import ConfigError, InputError
from vidgen.inference.model import Options
from vidgen.labeling import street
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.labels import named
from vidgen.models.weights.files import pack
from vidgen.models.weights.model_file import ModelCard
from vidgen.streets import looks
from vidgen.streets.library.index import NO_PHOTO
from vidgen.system import durable
from vidgen.training.settings import load_run_config

STORED = Path(__file__).parents[1] / "fixtures" / "streets"
AS_CITYSCAPES = np.array([23, 11, 17, 7, 8, 21, 35, 26, 24], np.uint8)
SMALL = {"work_size": "input", "table": labels.named("street")}


@pytest.fixture(scope="module")
def included():
    return vidgen.load("street")


@pytest.mark.long
def test_a_stored_model_of_format_1_opens_whole():
    model, expected = vidgen.load(STORED / "model.safetensors"), np.load(STORED / "expected.npz")
    assert np.abs(model.library.photo(0)[0].astype(int) - expected["photo"]).mean() < 0.5
    frame, _ = model.backend.step({"labels": expected["labels"], "frames": expected["canvas"]}, None, 0)
    assert np.abs(frame - expected["frame"]).max() < 0.02
    assert model.session(SIZE).step(maps()[0]).std() > 10


def write_stills(root, size=(48, 80)):
    for seed in range(8):
        for kind, pixels in (("images", drive(seed, 1, size)[0].image), ("labels", maps(seed, 1, size)[0])):
            images.write_png(root / kind / f"drive{seed}" / "0.png", pixels)
    (root / "labels.table.json").write_text(json.dumps(labels.named("street").to_dict()))
    return root


@pytest.mark.long
@pytest.mark.parametrize(("kind", "sets"), [("vid2vid", []), ("sims", ["model.canvas_weight=30"])])
def test_stills_of_streets_train_a_model_that_resumes_and_streams(tmp_path, kind, sets):
    root = write_stills(tmp_path / "set")
    for name, steps in (("whole", 3), ("resumed", 2), ("resumed", 3)):
        vidgen.train(root, tmp_path / name, steps=steps, sets=[] if (tmp_path / name).exists() else sets)
    whole, resumed = (vidgen.load(tmp_path / name) for name in ("whole", "resumed"))
    assert (whole.kind, len(whole.library)) == (kind, 16)
    session = resumed.session(SIZE)
    session.step(maps()[7])
    session.reset()
    assert np.array_equal(
        list(whole.translate(maps()[:3], options=Options(look_ahead_seconds=0))), [session.step(one) for one in maps()[:3]]
    )
    with pytest.raises(ConfigError, match="footage cannot be turned off"):
        whole.session(SIZE, use_footage=False)


@pytest.mark.long
def test_the_included_model_reads_large_maps_of_cityscapes():
    ids = cv2.resize(np.array([23, 11, 17, 7, 8, 21, 7, 26, 24], np.uint8)[maps()[0]], (2048, 1024), interpolation=0)
    (frame,) = vidgen.load("street").translate([ids])
    assert frame.shape == (1024, 2048, 3)
    assert frame[ids == 23].mean() > frame[ids == 7].mean() + 40
    assert frame[ids == 21].mean(axis=0).argmax() == 1


def test_the_included_model_is_a_vid2vid_with_rendered_street_furniture(included):
    library, generator = included.library, included.translator.generator[0]
    assert (included.kind, generator.foreground is not None) == ("vid2vid", True)
    assert included.table.names[:12] == labels.named("camvid").names
    assert included.path.stat().st_size < 25e6
    assert (library.objects.photos[np.isfinite(library.objects.headings)] == NO_PHOTO).all()
    kinds = {included.table.names[label] for label in library.candidates}
    assert kinds == {"pole", "traffic light", "sign"}


@pytest.mark.long
def test_a_street_model_takes_instances_of_the_size_of_its_labels(included):
    session = included.session(SIZE, **SMALL)
    assert session.step(maps()[0], instances=drive()[0].instances).shape == (*SIZE, 3)
    with pytest.raises(InputError, match="instances: differs in size"):
        session.step(maps()[1], instances=np.zeros((8, 8), np.uint16))


@pytest.mark.long
def test_light_is_for_streets_and_has_four_names(plain_street, included):
    day, night = (included.session(SIZE, light=name, **SMALL).step(maps()[0]).mean() for name in ("day", "night"))
    assert day > 2 * night
    with pytest.raises(ConfigError, match="`light` noon: expected one of day, overcast, dusk, night"):
        included.session(SIZE, light="noon")
    with pytest.raises(ConfigError, match="`light`: is only for the models street-hd and street"):
        vidgen.load(plain_street).session((128, 256), light="day")


@pytest.mark.long
def test_the_look_ahead_is_for_streets_and_is_bounded(plain_street, included):
    with pytest.raises(ConfigError, match="`look_ahead` 60: expected 0 to 10 seconds"):
        list(included.translate(maps(), options=Options(look_ahead_seconds=60)))
    with pytest.raises(ConfigError, match="`look_ahead`: is only for the models street-hd and street"):
        list(vidgen.load(plain_street).translate(maps(), options=Options(look_ahead_seconds=1)))


class _Labeler:
    """Knows the label maps of the procedural drive, so that no network is downloaded."""

    num_stills = 0

    def still(self, image):
        _Labeler.num_stills += 1
        classes = AS_CITYSCAPES[maps(5, 1, image.shape[:2])[0]] if image.any() else np.zeros(image.shape[:2], np.uint8)
        return street.StreetLabels(classes, np.zeros(classes.shape, np.int32), np.ones(classes.shape, np.float32))


@pytest.fixture
def red_photos(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(street, "StreetLabeler", _Labeler)
    for number, size in enumerate([(144, 240), (160, 240)]):
        images.write_png(tmp_path / "red" / f"{number}.png", drive(5, 1, size)[0].image // np.uint8([1, 3, 3]))
    return tmp_path / "red"


@pytest.mark.long
def test_a_unet_takes_the_colors_of_photos_and_keeps_nothing_of_them(red_photos, tmp_path):
    config = load_run_config(Path("vid2vid/street_photos"), ["model.generator.channels=[8, 8]"]).model.for_use()
    table = named("cityscapes")
    card = ModelCard(
        config.model_copy(update={"num_labels": table.num_classes}), {"labels": {"table": "cityscapes"}}, table, (64, 128)
    )
    (tmp_path / "unet.safetensors").write_bytes(pack(card.build().state_dict(), card.metadata()))
    plain = vidgen.load(tmp_path / "unet.safetensors")
    red = vidgen.street_like(red_photos, model=plain)
    sky = red.translator.network.look[0, table.names.index("sky")]
    assert sky[0] > sky[1:3].max() + 0.3
    assert not plain.translator.network.look.any()
    assert not (tmp_path / "cache").exists()
    labels = np.full((64, 128), table.names.index("sky"), np.uint8)
    assert (red.session((64, 128)).step(labels) != plain.session((64, 128)).step(labels)).any()


@pytest.mark.long
def test_a_look_gives_its_light_to_all_pieces_and_is_labeled_once(included, red_photos):
    first = vidgen.street_like(red_photos, model=included)
    _Labeler.num_stills = 0
    again = vidgen.street_like([red_photos], model=included)
    assert (_Labeler.num_stills, len(first.library.file.photos)) == (0, 2)
    assert again.library.content == first.library.content
    classes = maps()[0].copy()
    classes[45:80, 60:110] = CAR
    frame = again.session(SIZE, **SMALL).step(classes)
    for part in (frame, frame[50:75, 65:105]):
        assert part[..., 0].mean() > 1.4 * part[..., 2].mean()
    assert included.library.where == str(included.path)


@pytest.mark.long
@pytest.mark.parametrize("weather", [None, "fog"])
def test_a_look_gives_its_colors_to_the_frames_of_a_drive(included, red_photos, weather):
    own = drive()[0].image
    frame = vidgen.street_like(red_photos, model=included).session(SIZE, weather=weather, **SMALL).step(maps()[0], frames=own)
    assert frame[..., 0].mean() > 1.4 * frame[..., 2].mean()
    assert np.corrcoef(frame[..., 1].ravel(), own[..., 1].ravel())[0, 1] > 0.7


def test_a_changed_photo_or_a_damaged_cache_is_labeled_again(included, red_photos):
    vidgen.street_like(red_photos, model=included)
    (cached,) = (looks.cache_folder() / "looks").iterdir()
    cached.write_bytes(cached.read_bytes()[:100])
    assert len(vidgen.street_like(red_photos, model=included).library.file.photos) == 2
    (red_photos / "1.png").unlink()
    assert len(vidgen.street_like(red_photos, model=included).library.file.photos) == 1


def test_the_maps_of_a_data_set_are_not_taken_for_its_footage(included, red_photos, tmp_path):
    shutil.copytree(red_photos, tmp_path / "set/images")
    shutil.copytree(red_photos, tmp_path / "set/normal")
    images.write_png(tmp_path / "set/labels/0.png", maps()[0])
    images.write_png(tmp_path / "set/instances/0.png", maps()[0] * np.uint16(1000))
    _Labeler.num_stills = 0
    assert len(vidgen.street_like(tmp_path / "set", model=included).library.file.photos) == _Labeler.num_stills == 4


def test_one_clip_without_a_street_does_not_spoil_the_others(included, red_photos, tmp_path, caplog):
    images.write_png(tmp_path / "garage.png", np.zeros((144, 240, 3), np.uint8))
    assert len(vidgen.street_like([red_photos, tmp_path / "garage.png"], model=included).library.file.photos) == 2
    assert "garage.png: shows no street, and is left out" in caplog.text


def test_a_full_cache_spares_a_look_that_is_being_written(included, red_photos, monkeypatch):
    monkeypatch.setattr(looks, "_MAX_CACHED", 1)
    other = looks.cache_folder() / "looks" / "other.safetensors"
    with durable.replacing(other) as unfinished:
        unfinished.write_bytes(b"look")
        vidgen.street_like(red_photos, model=included)
    assert other.read_bytes() == b"look"


def test_footage_that_is_no_drive_or_too_small_is_refused(included, red_photos):
    images.write_png(red_photos / "black.png", np.zeros((144, 240, 3), np.uint8))
    with pytest.raises(InputError, match=r"black\.png: shows no street"):
        vidgen.street_like(red_photos / "black.png", model=included)
    images.write_png(red_photos / "small.png", drive()[0].image)
    with pytest.raises(InputError, match="is 160x96; street footage must be at least 144 pixels high"):
        vidgen.street_like(red_photos / "small.png", model=included)


@pytest.mark.long
def test_a_kept_look_draws_what_like_draws(red_photos, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for number, classes in enumerate(maps()[:2]):
        images.write_png(tmp_path / "maps" / f"{number}.png", classes)
    options = ["--label-encoding", "street", "--work-size", "input", "--light", "dusk", "--backend", "torch"]
    assert cli.main(["train", "red", "--street"]) == 2, "the file would hold the photos"
    assert not Path("runs").exists()
    assert cli.main(["train", "red", "--street", "--with-frames"]) == 0
    assert cli.main(["models", "slim", "runs/red", "-o", "shared.safetensors"]) == 2
    assert cli.main(["translate", "runs/red", "maps", "-o", "kept", *options]) == 0
    assert cli.main(["translate", "street", "maps", "--like", "red", "-o", "like", *options]) == 0
    assert np.array_equal(*([frame.pixels for frame in open_source(name)] for name in ("kept", "like")))
    assert json.loads(Path("like.json").read_text()).items() >= {"like": "red", "light": "dusk"}.items()
    assert cli.main(["train", "red", "--street", "--with-frames"]) == 1
    assert cli.main(["train", "red", "--street", "--devices", "2", "-o", "other"]) == 2
