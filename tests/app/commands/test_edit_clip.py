"""`vidgen edit`, from files to files."""

import re
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

import vidgen
from tests.scenes import clip, error
from vidgen.app import cli
from vidgen.editing.clips import open_editor, table_of
from vidgen.errors import ConfigError, InputError, OutputError
from vidgen.media.frames import open_sink, open_source
from vidgen.media.imaging.masks import overlap
from vidgen.media.labels import LabelTable
from vidgen.media.places import overwriting, result_beside, table_path
from vidgen.models.scene.edits import Edit, Key, ObjectEdit
from vidgen.system import durable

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


@pytest.mark.long
def test_a_clip_needs_only_the_label_maps_beside_it():
    assert vidgen.edit("clip.mkv") == {"classes": {"road": "95.7 %", "car": "4.3 %"}}
    assert cli.main(["edit", "clip.mkv", "--remove", "car", "--quality", "lossless"]) == 0
    assert error(read("clip-edited.mkv")[LABELS > 0], EMPTY[LABELS > 0]) < 3
    assert open_source("clip-edited.mkv").frame_rate == 50


@pytest.mark.long
def test_a_preview_is_the_frame_of_the_video():
    vidgen.edit("clip.mkv", "out/", move=["car:0,0@0f", "car:30,5@0.1s"], bend="car:30")
    edit = Edit([ObjectEdit((1,), keys={"move": [Key((0, 0)), Key((30, 5), 5)], "bend": [Key((30,))]})])
    assert np.array_equal(open_editor("clip.mkv", "clip.labels.mkv").frame(3, edit), read("out")[3])


@pytest.mark.long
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
def test_a_model_repaints(plain_street):
    vidgen.edit("clip.mkv", "out/", model=plain_street, paint="car:rectangle:100,5,120,20")
    assert error(read("out")[:, 5:20, 100:120], FRAMES[:, 5:20, 100:120]) > 10
    assert np.array_equal(read("out")[:, 25:], FRAMES[:, 25:])


@pytest.mark.parametrize(
    ("options", "kind", "message"),
    [
        ({"remove": "car@2-4"}, ConfigError, "starts after the end of the clip, at 0.12s or 6f"),
        ({"remove": "car@4f-2f"}, ConfigError, "ends before it starts"),
        ({"remove": "car@0.021-0.03"}, ConfigError, "contains no frame"),
        ({"remove": "bus"}, ConfigError, "no class 'bus'; known are road, car"),
        ({"remove": "background"}, ConfigError, "cannot remove the background"),
        ({"blur": "background"}, ConfigError, "expected an object"),
        ({"move": ["car:9,0", "car:0,9"]}, ConfigError, "already has such a value"),
        ({"blur": "car:1"}, ConfigError, "between 2 and 1000 pixels"),
        ({"pixelate": "car:big"}, ConfigError, "expected OBJECT, OBJECT:PIXELS"),
        ({"background": "bleu"}, ConfigError, "no such file; expected blur, a color"),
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


def detail(frames):
    return np.abs(np.diff(frames.astype(float), axis=-2)).mean()


@pytest.mark.parametrize("style", ["blur", "pixelate"])
def test_an_obscured_object_loses_its_detail_for_a_while_and_the_rest_keeps_its_pixels(style):
    vidgen.edit("clip.mkv", "out/", **{style: "car:8@0f-3f"})
    out = read("out")
    assert detail(out[0, 32:48, 22:38]) < 0.7 * detail(FRAMES[0, 32:48, 22:38])
    assert (out[:3] != FRAMES[:3]).any(axis=3)[LABELS[:3] > 0].mean() > 0.95
    assert np.array_equal(out[3:], FRAMES[3:])
    assert np.array_equal(out[:, :, 80:], FRAMES[:, :, 80:])


def test_blocks_are_flat_and_follow_a_moved_object():
    vidgen.edit("clip.mkv[0:2]", "out/", pixelate="car:10", move="car:60,0")
    assert np.ptp(read("out")[0, 30:40, 80:90], axis=(0, 1)).max() == 0


def test_frames_that_stay_uncovered_are_named(caplog):
    write("gaps.mkv", LABELS * np.array([1, 1, 0, 0, 0, 0], np.uint8)[:, None, None], kind="labels")
    vidgen.edit("clip.mkv", "followed/", labels="gaps.mkv", blur="1")
    assert "nothing is blurred" not in caplog.text
    assert (read("followed") != FRAMES).any(axis=3)[LABELS > 0].mean() > 0.95
    write("gone.mkv", [*FRAMES[:2], *EMPTY[2:]])
    vidgen.edit("gone.mkv", "out/", labels="gaps.mkv", blur="1")
    assert "nothing is blurred or pixelated in frames 2-5, where" in caplog.text


def test_a_blur_that_would_hide_nothing_is_refused():
    write("late.mkv", LABELS * np.array([0, 0, 0, 1, 1, 1], np.uint8)[:, None, None], kind="labels")
    durable.write_json(table_path("late.mkv"), table_of("clip.labels.mkv").to_dict())
    with pytest.raises(InputError, match="nothing would be hidden"):
        vidgen.edit("clip.mkv[0:2]", "out/", labels="late.mkv[0:2]", blur="car")


def test_a_background_becomes_a_color_or_a_repeated_clip():
    write("back/", [np.full((20, 20, 3), level, np.uint8) for level in (10, 90, 250, 30)])
    vidgen.edit("clip.mkv", "green/", background="#00b140")
    vidgen.edit("clip.mkv", "clip/", background="back")
    assert (read("green")[:, :25] == (0, 177, 64)).all()
    assert error(read("green")[LABELS > 0], FRAMES[LABELS > 0]) < 4
    assert read("clip")[:, 0, 0, 0].tolist() == [10, 90, 250, 30, 10, 90]


def test_a_blurred_background_has_no_halo_of_the_subject():
    vidgen.edit("clip.mkv[0:1]", "out/", background="blur")
    out = read("out")[0]
    assert detail(out[:, 60:]) < 0.6 * detail(FRAMES[0, :, 60:])
    assert error(out[32:48, 22:38], FRAMES[0, 32:48, 22:38]) == 0
    assert abs(np.subtract(out[40:48, 41, 0], out[40:48, 41, 1], dtype=float).mean()) < 4


@pytest.mark.long
@pytest.mark.parametrize("name", ["matte.mp4", "cutout.mov", "cutout.mkv", "cutout/"])
def test_a_lossy_matte_and_a_cutout_serve_as_masks(name):
    vidgen.edit("clip.mkv", **{re.split("[./]", name)[0]: name})
    editor = open_editor("clip.mkv", name)
    assert editor.table.names == ("id 0", "id 255")
    assert all(overlap(editor.scene.maps(index).labels == 1, LABELS[index] == 1) > 0.95 for index in range(6))


@pytest.mark.parametrize("levels", [(0, 1), (0, 128), (100, 255)])
def test_lossy_ids_are_not_taken_for_a_matte(levels):
    maps = np.array(levels, np.uint8)[LABELS]
    maps[:, :4, :4] = 255 * (levels[1] > 1)
    with open_sink("ids.mp4", time_base=Fraction(1, 50), frame_rate=Fraction(50)) as sink:
        for index, frame in enumerate(maps):
            sink.write(np.dstack([frame] * 3), index)
    with pytest.raises(InputError, match="lossless codec, unless it is a matte"):
        open_editor("clip.mkv", "ids.mp4")


@pytest.mark.parametrize("form", ["white on black", "jpeg", "layer", "paint on the frame"])
def test_one_mask_holds_for_all_frames(form):
    mask = LABELS[0] * np.uint8(255)
    painted = np.where(mask[..., None] > 0, np.uint8([255, 0, 255]), FRAMES[0][..., ::-1])
    name = "mask.jpg" if form == "jpeg" else "mask.png"
    cv2.imwrite(name, {"layer": np.dstack([painted, mask]), "paint on the frame": painted}.get(form, mask))
    scene = open_editor("clip.mkv", name).scene
    assert scene.num_frames == 6
    assert overlap(scene.maps(5).labels == 1, mask > 0) > 0.95


def test_an_interrupt_between_two_outputs_replaces_neither(monkeypatch):
    vidgen.edit("clip.mkv[0:2]", "out.mkv", blur="car", matte="matte/")
    before = {file: file.read_bytes() for file in Path().rglob("*") if file.is_file()}

    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr("vidgen.editing.clips.write_like", interrupt)
    with pytest.raises(KeyboardInterrupt):
        vidgen.edit("clip.mkv[2:4]", "out.mkv", blur="car", matte="matte/", overwrite=True)
    assert {file: file.read_bytes() for file in Path().rglob("*") if file.is_file()} == before


def test_y_replaces_the_default_output_and_without_it_a_number_is_added():
    for flags, expected in (([], 1), (["-y"], 1), ([], 2)):
        assert cli.main(["edit", "clip.mkv[0:1]", "--blur", "car", *flags]) == 0
        assert len(list(Path().glob("clip-edited*"))) == expected
    with overwriting(True):
        assert result_beside("clip.mkv[0:1]", ".mkv") == Path("clip-2.mkv")
    assert cli.main(["config", "list", "-y"]) == 0
