"""Objects by name. Quick tests replace the detector and SAM by a search for colors."""

import json
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from skimage import data

import vidgen
from tests.labeling.test_objects import TABLE, ColorSam, disks
from vidgen.app import cli
from vidgen.editing.clips import open_editor
from vidgen.editing.parsing import parse_object
from vidgen.errors import ConfigError, InputError, OutputExistsError
from vidgen.labeling import tracking
from vidgen.labeling.finding import open_search
from vidgen.labeling.words import Query, class_named, single_names
from vidgen.media.frames import open_sink, open_source
from vidgen.media.images import read_image, write_png
from vidgen.media.imaging.masks import Component, overlap
from vidgen.models.weights import hub
from vidgen.models.weights.detector import Detection

KINDS = {"ball": range(1, 9), "first ball": [1], "second ball": [2], "person": [1], "face": [3], "horse": [4], "bicycle": [5]}
KINDS |= {"tennis racket": [6], "license plate": [7], "car": [8]}


class ColorDetector:
    num_looks = 0

    def propose(self, pixels, keep_aspect=False):
        self.num_looks += 1
        return pixels

    def select(self, pixels, size, names, min_score):
        masks = [(pixels == TABLE.colors[number]).all(axis=2) for number in KINDS.get(names[0], ())]
        return [Detection(names[0], 0.5, tuple(Component.of(mask).box.tolist())) for mask in masks if self.sees(mask)]

    def sees(self, mask):
        return mask.mean() > 0.004


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def detector(monkeypatch):
    networks = {hub.SAM: ColorSam(), hub.OWL_VIT: ColorDetector()}
    monkeypatch.setattr(hub, "load", networks.__getitem__)
    monkeypatch.setattr(tracking, "_FLOW_SIDE", 64)
    return networks[hub.OWL_VIT]


def film(maps, name="clip.mkv", **options):
    with open_sink(name, time_base=Fraction(1, 8), frame_rate=Fraction(8), quality="lossless", **options) as sink:
        for index, classes in enumerate(maps):
            sink.write(classes.astype(np.uint8) if options else TABLE.colorize(classes), index)
    return maps


@pytest.mark.parametrize(
    ("text", "phrase", "is_plural"),
    [
        ("Tennis Player", "tennis player", False),
        ("the bus", "bus", False),
        ("man with dogs", "man with dogs", False),
        ("people", "person", True),
        ("women in red", "woman in red", True),
        ("all the sheep", "sheep", True),
        ("every car", "car", True),
        ("number plates", "number plate", True),
        ("horses", "horse", True),
        ("benches", "bench", True),
        ("puppies", "puppy", True),
        ("glasses", "glasses", True),
        ("tomatoes", "tomato", True),
        ("shoes", "shoe", True),
        ("scarves", "scarf", True),
        ("beanies", "beanie", True),
        ("minibuses", "minibus", True),
        ("cattle", "cow", True),
        ("schoolchildren", "schoolchild", True),
        ("people walking", "person walking", True),
        ("man walking dogs", "man walking dogs", False),
        ("cars parked outside", "car parked outside", True),
        ("red racing cars", "red racing car", True),
        ("top hat", "top hat", False),
    ],
)
def test_a_plural_means_every_one(text, phrase, is_plural):
    assert Query.parse(text) == Query(text, phrase, is_plural)


@pytest.mark.parametrize(
    ("text", "key", "unchecked"),
    [
        ("the car on the right", "right car", ""),
        ("rightmost red car", "right red car", ""),
        ("two of the dogs", "2 dog", ""),
        ("3 windows in the top-left corner", "3 left top window", ""),
        ("car to the left of the bus", "car to the left of the bus", "to the left of the bus"),
        ("everyone except the man", "every person except the man", "except the man"),
        ("largest parked cars", "every largest parked car", "largest parked"),
        ("faces of all people", "every face of all people", ""),
        ("children's faces", "every children's face", "children's"),
    ],
)
def test_each_word_is_obeyed_or_reported(text, key, unchecked):
    assert (Query.parse(text).key, Query.parse(text).unchecked) == (key, unchecked)


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("faces and license plates", ["faces", "license plates"]),
        ("black and white dog & cat", ["black and white dog", "cat"]),
        ("man with hat and scarf", ["man with hat and scarf"]),
        ("left and right cars", ["left cars", "right cars"]),
    ],
)
def test_and_joins_objects(text, parts):
    assert single_names([text], ()) == parts


@pytest.mark.parametrize(
    ("text", "centers", "warning"),
    [
        ("ball on the right", [170], ""),
        ("left ball", [20], ""),
        ("ball in the middle", [90], ""),
        ("balls on the left", [20, 90], ""),
        ("two rightmost balls", [90, 170], "too few matching objects at the right"),
        ("four balls", [20, 90, 170], "shows only 3"),
        ("second ball", [90], "'second' is only a hint"),
    ],
)
def test_place_and_number_choose_among_objects(detector, caplog, text, centers, warning):
    film([disks(20, 90, 170)])
    found = vidgen.label("clip.mkv", find=text).finds.detections
    assert sorted(int(one.corners[:, 1].mean()) for one in found) == centers
    assert warning in caplog.text if warning else "WARNING" not in caplog.text


@pytest.mark.parametrize("text", ["", "all", "12", "dog,cat", "car:40,40", "background"])
def test_what_names_no_object_is_refused(text):
    with pytest.raises(ConfigError):
        Query.parse(text)


def test_a_plural_means_the_class_of_a_scene_but_not_one_tracked_object():
    assert class_named("all cars", ("road", "car")) == class_named("people", ("road", "person")) == 1
    assert (class_named("cars", ("background", "car")), class_named("The car", ("background", "car"))) == (None, 1)


@pytest.mark.long
def test_one_command_finds_and_removes_and_the_next_one_needs_no_search(detector, capsys):
    maps = film([disks(20 + 9 * time) for time in range(6)])
    assert cli.main(["edit", "clip.mkv", "--remove", "ball", "-o", "out/"]) == 0
    said = capsys.readouterr()
    assert "ball: found in the box from 38,21 to 57,40 in frame 3" in said.err
    assert "ball: shown in clip.labels.mkv.found.png" in said.out
    assert max(np.abs(frame.pixels - np.array(TABLE.colors[0])).max() for frame in open_source("out")) < 8
    for frame, right in zip(open_source("clip.labels.mkv", kind="labels"), maps, strict=True):
        assert overlap(frame.pixels > 0, right > 0) > 0.9
    assert vidgen.edit("clip.mkv", remove="the Ball")["labeled"] == {}
    assert detector.num_looks == 1


def test_a_blur_hides_every_object_of_its_name_although_an_earlier_edit_kept_one(detector):
    film([disks(20, 90)] * 2)
    vidgen.edit("clip.mkv", "removed/", remove="ball")
    assert len(vidgen.edit("clip.mkv", "blurred/", blur="ball")["labeled"]["ball"]["found"]) == 2
    before, after = (open_source(name).read(0, 1)[0].pixels for name in ("clip.mkv", "blurred"))
    assert all((before != after).any(axis=2)[disks(x) > 0].mean() > 0.5 for x in (20, 90))


def test_a_plural_takes_those_that_enter_later_or_return_and_counts_each_once(detector):
    maps = film([disks(20, 215 - 4 * time, 60 if time < 3 or time > 12 else -50) for time in range(17)])
    labeling = vidgen.label("clip.mkv", find="balls")
    assert all(overlap(frame.classes > 0, maps[frame.index] > 0) > 0.85 for frame in labeling)
    assert [one["frame"] for one in labeling.summary()["found"]] == ["0", "0", "3", "13"]


@pytest.mark.parametrize(
    ("box", "score"),
    [((0, 0, 200, 64), 0.13), ((0, 0, 200, 64), 0.26), ((5, 10, 110, 50), 0.13), ((140, 10, 180, 50), 0.13)],
    ids=["the scene", "a street", "a group", "a chair"],
)
def test_a_large_doubtful_box_is_no_object(detector, monkeypatch, box, score):
    film([disks(20, 90)] * 2)
    select = detector.select
    monkeypatch.setattr(detector, "select", lambda *given: [*select(*given), Detection("ball", score, box)])
    assert len(next(open_search(open_source("clip.mkv")).detections(Query.parse("balls"), [range(2)]))) == 2
    assert all(overlap(frame.classes > 0, disks(20, 90) > 0) > 0.9 for frame in vidgen.label("clip.mkv", find="balls"))


@pytest.mark.long
def test_an_animal_that_looks_far_more_like_another_species_is_not_taken(detector, monkeypatch):
    film([disks(20, 90)] * 2)
    scores = {"horse": (0.5, 0.25), "young horse": (0.2, 0.2), "camel": (0.55, 0.5), "elephant": (0, 0.25)}
    select = detector.select

    def scored(pixels, size, names, min_score):
        balls = zip(select(pixels, size, ["ball"], min_score), scores.get(names[0], ()), strict=False)
        return [Detection(names[0], score, ball.box) for ball, score in balls if score]

    monkeypatch.setattr(detector, "select", scored)
    for name in ("horses", "young horses"):
        assert all(overlap(frame.classes > 0, disks(20, 90) == 1) > 0.9 for frame in vidgen.label("clip.mkv", find=name))
    with pytest.raises(InputError, match="found no 'elephant'") as refusal:
        vidgen.label("clip.mkv", find="elephant")
    assert "'camel'" in refusal.value.hint


def boxes(**places):
    classes = np.zeros((120, 400), np.int64)
    for name, box in places.items():
        classes[box] = KINDS[name][0]
    return classes


def test_a_face_that_is_too_small_in_the_frame_is_found_on_its_person(detector):
    maps = film([boxes(person=np.s_[20:100, 200:230], face=np.s_[24:34, 210:220])] * 2)
    assert not detector.sees(maps[0] == 3)
    result = vidgen.edit("clip.mkv", blur="faces")
    assert result["labeled"]["faces"]["found"][0]["box"] == pytest.approx([210, 24, 220, 34], abs=1)
    assert result["overlooked"] == {}


@pytest.mark.long
def test_a_person_whose_face_is_not_found_is_named_in_every_edit(detector, capsys):
    alone = boxes(face=np.s_[20:50, 20:50])
    film([alone] * 6 + [alone + boxes(person=np.s_[20:100, 200:230])] * 3)
    for _ in range(2):
        assert cli.main(["edit", "clip.mkv", "--pixelate", "faces"]) == 0
        assert "faces: not found on every person or vehicle in frames 6-8" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("mount", "feet", "names", "taken"),
    [
        ("horse", 80, ["horse"], {1, 4}),
        ("horse", 80, ["person"], {1}),
        ("horse", 80, ["horse", "person"], {4}),
        ("bicycle", 80, ["person"], {1, 5}),
        ("bicycle", 110, ["bicycle"], {5}),
    ],
    ids=["a horse", "its rider", "both named", "a cyclist", "a bystander"],
)
def test_a_rider_and_a_mount_are_one_object(detector, mount, feet, names, taken):
    (classes,) = film([boxes(**{mount: np.s_[50:100, 100:180], "person": np.s_[20:feet, 110:125]})])
    (frame,) = vidgen.label("clip.mkv", find=names)
    assert {number for number in (1, *KINDS[mount]) if (frame.classes[classes == number] == 1).mean() > 0.5} == taken


@pytest.mark.parametrize(
    ("left", "names", "is_taken"),
    [(120, ["person"], True), (200, ["person"], False), (120, ["person", "tennis racket"], False)],
    ids=["in the hand", "on the ground", "both named"],
)
def test_a_person_includes_what_they_carry(detector, left, names, is_taken):
    (classes,) = film([boxes(**{"person": np.s_[20:100, 100:125], "tennis racket": np.s_[50:65, left : left + 25]})])
    (frame,) = vidgen.label("clip.mkv", find=names)
    assert ((frame.classes[classes == 6] == 1).mean() > 0.5) == is_taken


def test_a_belonging_has_its_own_track_and_is_not_lost_while_it_is_hidden(detector):
    person = {"person": np.s_[20:100, 100:125]}
    maps = film([boxes(**person, **({"tennis racket": np.s_[50:65, 120:145]} if time < 5 else {})) for time in range(7)])
    labeling = vidgen.label("clip.mkv", find="person")
    assert labeling.save("maps.mkv")["lost"] == {}
    for frame, right in zip(open_source("maps.mkv", kind="labels"), maps, strict=True):
        assert overlap(frame.pixels > 0, right > 0) > 0.9


def test_one_of_several_is_taken_with_a_warning(detector, caplog):
    film([disks(20, 90)] * 2)
    assert len(vidgen.label("clip.mkv", find="ball").finds.detections) == 1
    assert "shows 2 of these objects; the most prominent one is taken, and 'every ball' takes all" in caplog.text


def test_an_object_is_found_although_the_middle_frame_lacks_it_and_bare_frames_are_named(detector, caplog):
    film([disks(20) if time < 3 else disks() for time in range(16)])
    assert vidgen.edit("clip.mkv", pixelate="ball")["lost"] == {"ball": [[3, 15]]}
    assert "nothing is blurred or pixelated in frames 3-15" in caplog.text
    assert vidgen.edit("clip.mkv[2:6]", pixelate="ball")["lost"] == {"ball": [[1, 3]]}


def test_a_further_object_leaves_the_earlier_maps_as_they_are(detector):
    film([disks(20, 90)] * 2)
    vidgen.edit("clip.mkv", remove="first ball")
    earlier = Path("clip.labels.mkv").read_bytes()
    vidgen.edit("clip.mkv", matte="both/", select="first ball+second ball")
    assert overlap(read_image(next(Path("both").glob("*.png")))[..., 0] > 127, disks(20, 90) > 0) > 0.9
    assert (Path("clip.labels.mkv").read_bytes(), Path("clip.second-ball.labels.mkv").exists()) == (earlier, True)
    assert vidgen.edit("clip.mkv", "again/", remove="second ball")["labeled"] == {}


def test_objects_that_overlap_are_each_selected_whole():
    body, face = disks(20) > 0, np.zeros((64, 200), bool)
    face[20:28, 16:24] = True
    film([disks(20)])
    film([body], "body.mkv", kind="labels")
    film([face], "face.mkv", kind="labels")
    editor = open_editor("clip.mkv", "body.mkv", further={"face": "face.mkv"}, names=["id 1", "face"])
    for name, mask in (("id 1", body), ("face", face)):
        assert np.array_equal(parse_object(name, editor, "").mask(editor.scene.maps(0)), mask)


def test_the_maps_of_a_part_are_not_taken_for_those_of_the_clip(detector):
    film([disks(20)] * 4)
    vidgen.edit("clip.mkv[1:3]", blur="ball")
    assert not Path("clip.labels.mkv").exists()
    assert vidgen.edit("clip.mkv[1:3]", blur="ball")["labeled"] == {}


def test_a_new_background_goes_behind_people(detector):
    film([disks(20, 90)] * 2)
    vidgen.edit("clip.mkv", "out/", background="black")
    assert overlap(next(iter(open_source("out"))).pixels.max(axis=2) > 60, disks(20) > 0) > 0.85


def test_a_word_for_nothing_is_an_error_and_nothing_is_written(detector):
    film([disks(20)] * 2)
    with pytest.raises(InputError, match=r"found no 'giraffe' in clip\.mkv") as caught:
        vidgen.edit("clip.mkv", remove="giraffes")
    assert "English" in caught.value.hint
    assert [file.name for file in Path().iterdir()] == ["clip.mkv"]


@pytest.mark.parametrize(
    ("options", "kind"),
    [
        ({"move": "ball:3"}, ConfigError),
        ({"remove": "ball@9s-10s"}, ConfigError),
        ({"remove": "background"}, ConfigError),
        ({"background": "bleu"}, ConfigError),
        ({"select": "ball", "cutout": "a.mp4"}, InputError),
        ({"remove": "ball", "out": "taken.mp4"}, OutputExistsError),
    ],
)
def test_a_bad_option_fails_before_the_search(detector, options, kind):
    film([disks(20)] * 2)
    Path("taken.mp4").touch()
    with pytest.raises(kind):
        vidgen.edit("clip.mkv", **options)
    assert detector.num_looks == 0


def test_offline_the_error_names_the_download_and_the_way_without_it(capsys):
    film([disks(20)] * 2)
    assert cli.main(["edit", "clip.mkv", "--remove", "ball"]) == 1
    said = capsys.readouterr().err
    assert "owlvit-base-patch32 is not on this machine" in said
    assert "--click" in said


@pytest.mark.parametrize("line", ["label --find ball", "edit --remove ball", "label --click 20,30 --method head", "label", "edit"])
def test_a_preview_is_only_a_picture_with_the_outline(detector, capsys, line):
    film([disks(-50, 20)] * 2)
    assert cli.main([*line.split(), "clip.mkv", "--preview", "--json"]) == 0
    assert json.loads(capsys.readouterr().out) == {"output": "clip-preview.png"}
    assert sorted(file.name for file in Path().iterdir()) == ["clip-preview.png", "clip.mkv"]
    in_the_disk = read_image(Path("clip-preview.png"))[44 + 125, 44 + 110]
    assert (tuple(in_the_disk) != TABLE.colors[2]) == (" " in line)


@pytest.mark.long
def test_a_real_face_is_pixelated_by_its_name(real_weights):
    write_png(Path("photo.png"), data.astronaut())
    changed = (read_image(Path(vidgen.edit("photo.png", pixelate="face")["output"])) != data.astronaut()).any(axis=2)
    assert changed[90:160, 195:255].mean() > 0.95
    assert not changed[220:].any()
