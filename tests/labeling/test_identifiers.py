"""Faces and license plates are hidden whole, however they are named."""

import json
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.animation.moving_scenes import texture
from tests.labeling.test_objects import TABLE
from tests.labeling.test_words import KINDS, ColorDetector, boxes, film
from vidgen.editing.hiding.effects import obscured
from vidgen.errors import InputError
from vidgen.labeling import search
from vidgen.labeling.detections import FrameDetection
from vidgen.labeling.identifier_search import _may_be_face
from vidgen.labeling.identifiers import FACE, PLATE
from vidgen.labeling.jumps import jumps_in
from vidgen.labeling.words import Query, parse_queries
from vidgen.media.frames import open_source
from vidgen.media.images import read_image, write_png
from vidgen.models.weights import hub
from vidgen.models.weights.detector import Detection

A_FACE, A_PLATE = np.s_[20:50, 20:50], np.s_[80:95, 300:340]


@pytest.fixture(autouse=True)
def detector(tmp_path, monkeypatch):
    """There is no SAM."""
    monkeypatch.chdir(tmp_path)
    networks = {hub.OWL_VIT: ColorDetector()}
    monkeypatch.setattr(hub, "load", networks.__getitem__)
    return networks[hub.OWL_VIT]


def covered(result):
    return np.any([open_source(maps["output"], kind="labels").read(0, 1)[0].pixels for maps in result["labeled"].values()], axis=0)


@pytest.mark.parametrize(
    ("texts", "kind"),
    [
        (["People\u2019s faces", "every human face", "faces of pedestrians", "faces near the dog"], FACE),
        (["faces only", "dog walkers' faces", "faces of dog walkers"], FACE),
        (["license numbers", "registration number plates"], PLATE),
        (["plates", "number plates", "numberplates", "licence-plate", "plates of the trucks"], PLATE),
        (["dog's face", "faces of the cats", "clock face", "dinner plates", "plate", "face masks"], None),
    ],
)
def test_the_noun_decides_what_is_searched(texts, kind):
    assert [Query.parse(text).identifier for text in texts] == [kind] * len(texts)


@pytest.mark.parametrize(
    "words",
    [
        "faces, plates",
        "faces/plates",
        "faces and/or plates",
        "every face and number plate",
        "everyone's face and the plate of each car",
    ],
)
def test_no_way_to_ask_for_all_leaves_some_out(words):
    assert [(query.identifier, query.is_plural) for query in parse_queries([words])] == [(FACE, True), (PLATE, True)]


@pytest.mark.parametrize("words", ["faces and license plates", "people's faces+plates", "face & plate"])
def test_whole_boxes_are_covered_after_one_pass_of_the_detector(detector, words):
    (classes,) = film([boxes(**{"face": A_FACE, "license plate": A_PLATE})])
    mask = covered(vidgen.edit("clip.mkv", blur=words))
    assert mask[classes > 0].all()
    assert not mask[:, 60:285].any()
    assert detector.num_looks == 1


@pytest.mark.parametrize("options", [{"blur": "plates and faces"}, {"blur": "plates", "pixelate": "faces"}])
def test_an_absent_thing_does_not_stop_the_other(caplog, options):
    film([boxes(face=A_FACE)])
    result = vidgen.edit("clip.mkv", "out/", **options)
    before, after = (open_source(name).read(0, 1)[0].pixels for name in ("clip.mkv", "out"))
    assert (before != after)[A_FACE].any()
    assert result["absent"] == ["plates"]
    assert "found no 'plate'" in caplog.text
    assert vidgen.label("clip.mkv", find="plates and faces").summary()["method"] == "boxes"


def test_it_is_an_error_if_nothing_can_be_hidden():
    film([boxes()])
    with pytest.raises(InputError, match="found no 'face'"):
        vidgen.edit("clip.mkv", blur=["faces@0f-1f", "faces and plates"])


def test_the_head_of_a_person_without_a_detected_face_is_covered():
    film([boxes(person=np.s_[20:100, 200:230])])
    result = vidgen.edit("clip.mkv", blur="faces")
    assert covered(result)[20:35, 207:223].all()
    assert not covered(result)[45:].any()
    assert result["overlooked"] == {"faces": [[0, 0]]}


@pytest.mark.parametrize("person", [np.s_[10:110, 200:260], np.s_[10:70, 200:285]], ids=["bent over", "crouching"])
def test_a_head_that_is_turned_away_is_covered_instead_of_the_back(person, monkeypatch):
    monkeypatch.setitem(KINDS, "head", KINDS["tennis racket"])
    film([boxes(person=person, head=np.s_[10:34, 200:222])])
    mask = covered(vidgen.edit("clip.mkv", blur="faces"))
    assert mask[10:34, 200:222].all()
    assert not mask[:, 230:].any()


def test_a_faint_face_around_the_shoulders_gives_way_to_the_head():
    person, shoulders = FrameDetection("person", 0, 0.4, (0, 0, 120, 210)), FrameDetection("face", 0, 0.03, (5, 9, 58, 70))
    assert _may_be_face(shoulders, person, [FrameDetection("head", 0, 0.06, (5, 5, 60, 70))])
    assert not _may_be_face(shoulders, person, [FrameDetection("head", 0, 0.06, (4, 0, 31, 23))])


def test_a_head_at_the_hips_of_an_upright_person_is_someone_elses(monkeypatch):
    monkeypatch.setitem(KINDS, "head", KINDS["tennis racket"])
    film([boxes(person=np.s_[10:110, 200:240], head=np.s_[44:64, 202:222])])
    assert covered(vidgen.edit("clip.mkv", blur="faces"))[10:28, 210:230].all()


def test_a_distant_person_is_covered_and_every_edit_warns_of_misses(caplog):
    film([boxes(person=np.s_[20:50, 200:212])])
    assert covered(vidgen.edit("clip.mkv", blur="faces"))[20:26, 203:209].all()
    vidgen.edit("clip.mkv", pixelate="faces")
    assert caplog.text.count("can go undetected when distant or partly hidden") == 2


def test_a_small_person_whose_box_ends_at_the_chest_is_looked_at_again(detector, monkeypatch):
    film([boxes(person=np.s_[40:76, 200:212])])
    select = detector.select

    def without_head(pixels, size, names, min_score):
        found = select(pixels, size, names, min_score)
        is_whole_frame = tuple(size) == open_source("clip.mkv").size
        return [Detection(one.name, one.score, (200, 52, 212, 76)) for one in found] if is_whole_frame else found

    monkeypatch.setattr(detector, "select", without_head)
    monkeypatch.setattr(detector, "sees", np.any)
    assert covered(vidgen.edit("clip.mkv", blur="faces"))[41:46, 203:209].all()


def test_a_doubtful_plate_of_the_size_of_its_car_is_dropped(detector, monkeypatch):
    film([boxes(**{"car": np.s_[20:100, 20:180], "license plate": A_PLATE})])
    select = detector.select

    def with_whole_car(pixels, size, names, min_score):
        cars = select(pixels, size, ["car"], min_score) if names == ["license plate"] else []
        return [*select(pixels, size, names, min_score), *(Detection(names[0], 0.13, car.box) for car in cars)]

    monkeypatch.setattr(detector, "select", with_whole_car)
    assert not covered(vidgen.edit("clip.mkv", blur="number plates"))[:, :200].any()


def test_a_near_face_does_not_widen_the_blur_of_a_far_one():
    frame = np.random.default_rng(0).integers(0, 255, (240, 400, 3), np.uint8)
    mask = np.zeros((240, 400), bool)
    mask[20:212, 20:212] = mask[100:116, 320:336] = True
    result = obscured(frame, mask, "blur", block=32)
    assert result[mask].std() < 3
    assert np.array_equal(result[124:, 280:], frame[124:, 280:])


@pytest.fixture
def _two_faces(monkeypatch):
    monkeypatch.setitem(KINDS, "face", (*KINDS["face"], *KINDS["horse"]))
    film([boxes(face=A_FACE, horse=np.s_[20:50, 250:280])])


@pytest.mark.usefixtures("_two_faces")
@pytest.mark.parametrize(("words", "num_hidden"), [("face", 2), ("the face", 2), ("one face", 1), ("left face", 1)])
def test_every_face_is_hidden_unless_a_number_or_a_place_says_otherwise(words, num_hidden):
    mask = covered(vidgen.edit("clip.mkv", blur=f"{words}:8"))
    assert mask[35, [35, 265]].sum() == num_hidden


@pytest.mark.usefixtures("_two_faces")
@pytest.mark.parametrize(("labeled", "blurred"), [("face", "face"), ("face", "faces"), ("face and number plate",) * 2])
def test_maps_of_one_face_do_not_serve_to_hide_faces(labeled, blurred):
    vidgen.label("clip.mkv", find=labeled).save()
    vidgen.edit("clip.mkv", "out/", blur=blurred)
    before, after = (open_source(name).read(0, 1)[0].pixels for name in ("clip.mkv", "out"))
    assert (before != after).any(axis=2)[21, [21, 251]].all()


@pytest.mark.parametrize("is_labeled", [False, True])
def test_no_picture_beside_the_clip_shows_a_hidden_face(is_labeled):
    film([face_at(30)])
    if is_labeled:
        vidgen.edit("clip.mkv", blur="faces")
    picture = read_image(Path(vidgen.edit("clip.mkv", preview=True, blur="faces")["output"]))
    scale = 960 / open_source("clip.mkv").size[1]
    across_the_edge = picture[44 + round(35 * scale), 44 + round(28 * scale) : 44 + round(32 * scale)].astype(int)
    assert 0 < np.abs(np.diff(across_the_edge, axis=0)).max() < 10
    assert not list(Path().glob("*.found.png"))


def face_at(left):
    return boxes(face=np.s_[20:50, left : left + 30])


@pytest.mark.parametrize("lefts", [(20, 300, 120, 220, 20), (20, 200, 200, 200, 20)], ids=["time lapse", "held frames"])
def test_faces_that_leap_between_keyframes_are_covered(lefts):
    maps = film(list(map(face_at, lefts)))
    masks = open_source(vidgen.edit("clip.mkv", blur="faces")["labeled"]["faces"]["output"], kind="labels")
    assert all(mask.pixels[classes > 0].all() for mask, classes in zip(masks, maps, strict=True))


def test_a_face_that_shows_only_between_two_keyframes_is_covered(monkeypatch):
    monkeypatch.setattr(search, "find_jumps", lambda _: [])  # as if something had uncovered it bit by bit
    maps = film([boxes(face=A_FACE) for _ in range(2)] + [face_at(300)] * 3 + [boxes(face=A_FACE) for _ in range(2)])
    masks = open_source(vidgen.edit("clip.mkv", blur="faces")["labeled"]["faces"]["output"], kind="labels")
    assert all(mask.pixels[classes > 0].all() for mask, classes in zip(masks, maps, strict=True))


@pytest.mark.parametrize(("gain", "offset"), [(1, 0), (0.12, 0), (0.12, 200)], ids=["day", "night", "haze"])
def test_a_pan_has_no_jumps_until_something_appears(gain, offset):
    frames = [texture(144, 300)[:, 3 * index :][:, :256] // 2 for index in range(6)]
    frames[3][60:76, 100:116] = 255
    assert list(jumps_in(np.uint8(gain * frame + offset) for frame in frames)) == [3, 4]


@pytest.mark.long
def test_kept_maps_that_skipped_frames_are_not_used():
    film([face_at(20), face_at(300), face_at(20)])
    vidgen.edit("clip.mkv", blur="faces")
    assert not vidgen.edit("clip.mkv", blur="faces")["labeled"]
    file = Path("clip.labels.mkv.json")
    file.write_text(json.dumps({key: value for key, value in json.loads(file.read_text()).items() if key != "search_version"}))
    assert vidgen.edit("clip.mkv", blur="faces")["labeled"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("widths", "warning"),
    [
        ((360,) * 4, "nothing is blurred or pixelated in frames c, where"),
        ((360, 300, 100, 200), "c.png, so the photo is left unchanged"),
    ],
)
def test_each_photo_of_a_folder_is_searched_and_one_without_a_face_is_named(caplog, widths, warning):
    Path("album").mkdir()
    faces = {name: classes > 0 for name, classes in zip("abcd", [face_at(20), face_at(250), boxes(), face_at(140)], strict=True)}
    for number, ((name, face), width) in enumerate(zip(faces.items(), widths, strict=True)):
        wall = np.random.default_rng(number).integers(0, 40, (*face.shape, 3), np.uint8) + 60 * number
        wall[face] = TABLE.colors[3]
        write_png(Path(f"album/{name}.png"), wall[:, :width])
    vidgen.edit("album", "out/", blur="faces")
    for (name, face), width in zip(faces.items(), widths, strict=True):
        changed = (read_image(Path(f"album/{name}.png")) != read_image(Path(f"out/{name}.png"))).any(axis=2)
        assert changed[face[:, :width]].sum() >= face.sum() / 2
        assert changed.sum() <= 6 * face.sum()
    assert warning in caplog.text
    assert len(list(Path("album").iterdir())) == 4
