"""`vidgen edit`, from files to files."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

import vidgen
from tests.scenes import clip, error
from vidgen import cli, durable
from vidgen.editing.clips import open_editor
from vidgen.errors import ConfigError, InputError, OutputError
from vidgen.media.frames import open_sink, open_source
from vidgen.media.labels import LabelTable
from vidgen.scene.edits import Edit, Key, ObjectEdit

FRAMES, LABELS, EMPTY = clip(6, speed=8)


def write(name, frames, **options):
    with open_sink(name, time_base=Fraction(1, 50), frame_rate=Fraction(50), quality="lossless", **options) as sink:
        for index, frame in enumerate(frames):
            sink.write(frame, index)


def read(name):
    return np.stack([frame.pixels for frame in open_source(name).native()])


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write("clip.mkv", FRAMES)
    write("clip.labels.mkv", LABELS, kind="labels")
    durable.write_json(Path("clip.labels.mkv.table.json"), LabelTable(("road", "car"), ((0, 0, 0), (9, 9, 9)), (0, 1)).to_dict())


def test_a_clip_needs_only_the_label_maps_beside_it():
    assert vidgen.edit("clip.mkv") == {"classes": {"road": "95.7 %", "car": "4.3 %"}}
    assert cli.main(["edit", "clip.mkv", "--remove", "car", "--quality", "lossless"]) == 0
    assert error(read("clip-edited.mkv")[LABELS > 0], EMPTY[LABELS > 0]) < 3
    assert open_source("clip-edited.mkv").frame_rate == 50


def test_a_preview_is_the_frame_of_the_video():
    vidgen.edit("clip.mkv", "out/", move=["car:0,0@0f", "car:30,5@0.1s"], bend="car:30")
    edit = Edit([ObjectEdit((1,), keys={"move": [Key((0, 0)), Key((30, 5), 5)], "bend": [Key((30,))]})])
    assert np.array_equal(open_editor("clip.mkv", "clip.labels.mkv").frame(3, edit), read("out")[3])


@pytest.mark.parametrize("times", ["0.04s-0.08s", "2f-4f"])
def test_a_folder_of_masks_has_the_rate_of_its_clip(times):
    write("masks/", LABELS, kind="labels")
    vidgen.edit("clip.mkv", "out/", labels="masks", remove=f"id 1@{times}")
    assert np.flatnonzero((read("out") != FRAMES).any(axis=(1, 2, 3))).tolist() == [2, 3]


def test_a_part_of_a_clip_takes_that_part_of_its_maps_and_can_have_several_copies():
    vidgen.edit("clip.mkv[4:6]", "out/", copy=["car:-30,0", "car:30,0"])
    for left in (24, 54, 84):
        assert np.array_equal(read("out")[0, 32:48, left : left + 16], FRAMES[4, 32:48, 54:70])


@pytest.mark.parametrize("name", ["car.mov", "car.webm", "car/"])
def test_layers_have_alpha(name):
    vidgen.edit("clip.mkv[0:2]", cutout=name, matte="matte/")
    assert error(read(name)[..., 3], 255 * LABELS[:2]) < 1
    assert error(read("matte")[..., 0], 255 * LABELS[:2]) < 1


def test_untouched_pixels_keep_all_sixteen_bits():
    Path("deep").mkdir()
    deep = FRAMES[:2].astype(np.uint16) * 256 + 77
    for index, frame in enumerate(deep):
        cv2.imwrite(f"deep/{index}.png", frame)
    vidgen.edit("deep", "out/", labels="clip.labels.mkv[0:2]", remove="car")
    result = cv2.imread("out/1.png", cv2.IMREAD_UNCHANGED)
    assert np.array_equal(result[:, 70:], deep[1, :, 70:])
    assert error(result[30:50, 28:48], deep[1, 30:50, 28:48]) > 10_000


def test_a_photo_with_its_mask_is_edited_like_a_clip():
    cv2.imwrite("photo.png", FRAMES[0, ..., ::-1])
    cv2.imwrite("mask.png", LABELS[0])
    assert cli.main(["edit", "photo.png", "mask.png", "--remove", "1"]) == 0
    (result,) = read("photo-edited.png")
    assert error(result[LABELS[0] > 0], EMPTY[0, LABELS[0] > 0]) < 25
    assert np.array_equal(result[:, 60:], FRAMES[0, :, 60:])


def test_a_mistyped_folder_of_frames_is_not_taken_for_a_model():
    write("frames/", FRAMES)
    with pytest.raises(InputError, match="framez: not found") as caught:
        vidgen.edit("framez", labels="clip.labels.mkv", remove="car")
    assert "frames" in caught.value.hint


@pytest.mark.long
def test_a_model_repaints():
    vidgen.edit("clip.mkv", "out/", model="street-world", paint="car:rectangle:100,5,120,20")
    assert error(read("out")[:, 5:20, 100:120], FRAMES[:, 5:20, 100:120]) > 10
    assert np.array_equal(read("out")[:, 25:], FRAMES[:, 25:])


@pytest.mark.parametrize(
    ("options", "kind", "message"),
    [
        ({"remove": "car@2-4"}, ConfigError, "starts after the end of the clip, at 0.12s or 6f"),
        ({"remove": "car@4f-2f"}, ConfigError, "ends before it starts"),
        ({"remove": "car@0.021-0.03"}, ConfigError, "holds no frame"),
        ({"remove": "bus"}, ConfigError, "no class 'bus'; known are road, car"),
        ({"remove": "1"}, InputError, "is given by number, but there are no instance maps"),
        ({"set_class": "car:road"}, ConfigError, "needs a trained `model`"),
        ({"out": "a.mp4"}, ConfigError, "there is no edit"),
        ({"remove": "car", "mask": "a.png"}, ConfigError, "no effect on a clip"),
        ({"remove": "car", "cutout": "a.mp4"}, InputError, "has no alpha channel"),
        ({"remove": "car", "labels": "clip.labels.mkv[0:3]"}, InputError, "has 6 frames of 128x72, but"),
        ({"remove": "car", "out": "clip.mkv", "overwrite": True}, OutputError, "input"),
    ],
)
def test_bad_input_is_named_and_nothing_is_written(options, kind, message):
    before = set(Path().iterdir())
    with pytest.raises(kind, match=message):
        vidgen.edit("clip.mkv", **options)
    assert set(Path().iterdir()) == before
