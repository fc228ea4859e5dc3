"""Label maps beside a clip serve only that clip, and do not change what a command means."""

import json
import os
import shutil
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.labeling.test_objects import disks
from tests.labeling.test_words import _in_a_folder, boxes, detector, film  # noqa: F401
from vidgen.app import cli
from vidgen.editing.kept_maps import KeptMaps
from vidgen.errors import InputError
from vidgen.media.frames import open_source
from vidgen.training.survey.clips import _has_labels

pytestmark = pytest.mark.usefixtures("detector")
REPORT = Path("clip.labels.mkv.json")
PERSON = boxes(person=np.s_[10:110, 100:150], face=np.s_[14:40, 112:138], horse=np.s_[40:80, 300:340])


def drop_from_report(*fields):
    REPORT.write_text(json.dumps({name: value for name, value in json.loads(REPORT.read_text()).items() if name not in fields}))


def first_frame(clip, **options):
    vidgen.edit(clip, "out/", overwrite=True, **options)
    return open_source("out").read(0, 1)[0].pixels


@pytest.mark.mostly_long
@pytest.mark.parametrize("command", ["edit clip.mkv --blur ball", "label clip.mkv --find ball"])
@pytest.mark.parametrize("other", ["clip.mov", "clip.mkv"], ids=["the same stem", "the same name"])
def test_another_clip_gets_maps_of_its_own(command, other):
    film([disks(20)])
    assert cli.main(command.split()) == 0
    earlier = Path("clip.labels.mkv").read_bytes()
    film([disks(150)], "other.mkv")
    Path("other.mkv").replace(other)
    assert vidgen.edit(other, blur="ball")["labeled"]["ball"]["found"][0]["box"][0] > 130
    assert vidgen.edit(other, blur="ball")["labeled"] == {}
    assert Path("clip.labels.mkv").read_bytes() == earlier
    if command.startswith("label"):
        with pytest.raises(InputError, match="a different clip"):
            _has_labels(Path(other))


def test_maps_that_are_renamed_with_their_clip_still_serve_it():
    film([disks(20)])
    vidgen.edit("clip.mkv", blur="ball")
    for file in list(Path().glob("clip.*")):
        shutil.copy(file, file.name.replace("clip", "take"))
    assert vidgen.edit("take.mkv", blur="ball")["labeled"] == {}


def test_maps_of_one_part_do_not_serve_another():
    film([disks(20 + 9 * time) for time in range(4)])
    assert cli.main(["label", "clip.mkv", "--start", "2f", "--find", "ball"]) == 0
    assert (KeptMaps("clip.mkv[0:2]").labels, KeptMaps("clip.mkv[2:4]").labels) == (None, "clip.labels.mkv")


def test_maps_without_a_fingerprint_are_judged_by_name_and_date():
    film([disks(20)])
    vidgen.label("clip.mkv", find="ball").save()
    drop_from_report("clip_fingerprint")
    shutil.copy("clip.mkv", "clip.mov")
    assert (KeptMaps("clip.mkv").labels, KeptMaps("clip.mov").labels) == ("clip.labels.mkv", None)
    os.utime("clip.labels.mkv", (1, 1))
    with pytest.raises(InputError, match="is newer than its label maps"):
        vidgen.edit("clip.mkv", "out/", blur="ball")
    assert not Path("out").exists()
    assert vidgen.edit("clip.mkv", "out/", labels="clip.labels.mkv", blur="ball")["frames"] == 1
    assert cli.main(["label", "clip.mov", "--find", "ball"]) != 0, "it would replace the maps of the other clip"
    REPORT.unlink()
    with pytest.raises(InputError, match=r"of clip\.mov or of clip\.mkv"):
        vidgen.edit("clip.mov", blur="ball")


def test_the_example_has_the_fingerprint_of_its_clip():
    kept = KeptMaps(str(Path(vidgen.__file__).parent / "data/examples/walker.mp4"))
    assert kept.report.clip_fingerprint
    assert "walker" in kept.classes


@pytest.mark.long
@pytest.mark.parametrize(
    ("before", "options"),
    [
        ("edit --blur faces", {"background": "black"}),
        ("edit --blur faces", {"background": "black", "blur": "faces"}),
        ("edit --blur faces", {"background": "black", "select": "faces"}),
        ("edit --blur horse", {"background": "black"}),
        ("edit --select faces --matte matte/", {"blur": "faces"}),
        ("label --find faces", {"background": "black"}),
    ],
)
def test_an_edit_does_not_depend_on_the_command_before(before, options):
    film([PERSON])
    film([PERSON], "fresh.mkv")
    assert cli.main([*before.split(), "clip.mkv"]) == 0
    assert np.array_equal(first_frame("clip.mkv", **options), first_frame("fresh.mkv", **options))


def test_blurred_faces_are_neither_subjects_nor_labels_to_learn_from():
    film([PERSON])
    vidgen.edit("clip.mkv", blur="faces")
    assert not _has_labels(Path("clip.mkv"))
    with pytest.raises(InputError, match="no object is named"):
        vidgen.edit("clip.mkv", matte="matte/")


def test_training_takes_only_the_maps_that_were_asked_for():
    film([disks(20)])
    vidgen.edit("clip.mkv", blur="ball")
    assert not _has_labels(Path("clip.mkv"))
    drop_from_report("clip_fingerprint")
    assert not _has_labels(Path("clip.mkv")), "as an edit of 0.2 left them"
    assert cli.main(["label", "clip.mkv", "--find", "ball"]) == 0
    assert _has_labels(Path("clip.mkv"))


def test_an_earlier_edit_does_not_choose_the_object_of_a_layer():
    film([PERSON])
    vidgen.edit("clip.mkv", blur="horse")
    with pytest.raises(InputError, match="no object is named"):
        vidgen.edit("clip.mkv", matte="matte/")


@pytest.mark.parametrize("field", ["boxes", "search_version"])
def test_faces_that_were_labeled_by_outlines_or_an_earlier_search_are_searched_again(field):
    film([PERSON])
    vidgen.label("clip.mkv", find="faces").save()
    assert not vidgen.edit("clip.mkv", blur="faces")["labeled"]
    drop_from_report(field)
    assert vidgen.edit("clip.mkv", blur="faces")["labeled"]["faces"]["boxes"] == ["faces"]


def test_other_maps_of_an_earlier_search_still_hide_without_a_new_one():
    film([disks(20)])
    vidgen.edit("clip.mkv", blur="balls")
    drop_from_report("search_version")
    assert not vidgen.edit("clip.mkv", blur="balls")["labeled"]


def test_a_cache_that_is_older_than_its_clip_is_searched_again():
    film([disks(20)])
    vidgen.edit("clip.mkv", blur="ball")
    drop_from_report("clip_fingerprint")
    os.utime("clip.labels.mkv", (1, 1))
    assert vidgen.edit("clip.mkv", blur="ball")["labeled"]
