"""A clip in the look of its key frames: where they belong, how their strokes travel, and the command."""

import json

import cv2
import numpy as np
import pytest

import vidgen
from tests.media_clips import write_clip
from tests.paired_scenes import gray, panning
from tools.benchmarks.brushwork import painted
from vidgen.app import cli
from vidgen.editing.stylization import propagation
from vidgen.editing.stylization.correction import keeps_detail
from vidgen.editing.stylization.keyframes import read_keys
from vidgen.editing.stylization.look import averaged_over_shifts
from vidgen.errors import InputError
from vidgen.media.frames import open_source
from vidgen.media.images import decode, encode_jpeg, write_png
from vidgen.media.sources import ArraySource


def pan(seed, count=7):
    """Frames of a texture that moves two pixels to the left in each."""
    coarse = np.random.default_rng(seed).integers(30, 225, (12 + seed, 24 - seed, 3), dtype=np.uint8)
    wide = cv2.resize(coarse, (128, 64), interpolation=cv2.INTER_CUBIC)
    return [wide[:, 2 * time : 2 * time + 96].copy() for time in range(count)]


def carry(frames, keys, cuts=()):
    """With a network that draws everything black."""
    return list(propagation.propagated(ArraySource(frames, name="clip"), keys, np.zeros_like, cuts))


def test_strokes_move_with_their_surface_before_and_after_the_key_frame():
    strokes = pan(1)
    result = carry(pan(0), {3: strokes[3]})
    assert np.array_equal(result[3], strokes[3])
    for found, wanted in zip(result, strokes, strict=True):
        assert cv2.absdiff(found, wanted)[:, 16:-16].mean() < 4


def test_what_the_key_frame_does_not_show_is_drawn_by_the_network():
    frames = pan(0)
    frames[5][20:44, 30:60] = (255, 0, 255)
    result = carry(frames, {3: np.full_like(frames[0], 200)})
    assert result[5][26:38, 36:54].max() < 10
    assert result[4][26:38, 36:54].min() > 190


def test_one_look_fades_into_the_next_unless_there_is_a_cut():
    frames = pan(0)
    keys = {0: np.full_like(frames[0], 100), 6: np.full_like(frames[0], 200)}
    assert [frame[32, 48, 0] for frame in carry(frames, keys)] == pytest.approx([100, 104, 120, 150, 180, 196, 200], abs=2)
    assert [frame[32, 48, 0] for frame in carry(frames, keys, [2, 4])] == [100, 100, 0, 0, 200, 200, 200]


def test_strokes_fade_in_where_the_reach_of_a_key_frame_begins(monkeypatch):
    monkeypatch.setattr(propagation, "REACH", 4)
    monkeypatch.setattr(propagation, "_FADE", 2)
    keys = dict.fromkeys((5, 6), np.full((64, 96, 3), 200, np.uint8))
    assert [frame[32, 48, 0] for frame in carry(pan(0), keys)] == [0, 100, 200, 200, 200, 200, 200]


def test_with_a_detail_map_each_frame_keeps_its_own_detail():
    grain = np.random.default_rng(0).integers(-6, 7, (7, 64, 96, 1))
    frames = list((np.array(pan(0)) // 2 + 20 + grain).astype(np.uint8))
    source, keys = ArraySource(frames, name="clip"), {3: frames[3] + 50}
    result = propagation.propagated(source, keys, lambda frame: frame + 40, detail_map=np.eye(3, dtype=np.float32))
    for found, frame in zip(result, frames, strict=True):
        assert cv2.absdiff(found, frame + 50)[:, 16:-16].mean() < 1


def test_only_key_frames_with_the_detail_of_the_clip_are_corrections():
    frames = panning(2)
    source = ArraySource(list(gray(frames)), name="clip")
    tinted = (gray(frames)[1] * np.array([1, 0.8, 0.5])).astype(np.uint8)
    assert keeps_detail(source, {1: tinted})
    assert keeps_detail(source, {1: decode(encode_jpeg(tinted), "key.jpg")})
    assert not keeps_detail(source, {1: painted(frames[1])})
    assert not keeps_detail(source, {1: np.insert(gray(frames)[1], 3, 255, axis=2)})


def test_a_correction_of_half_the_size_gets_the_detail_of_its_frame(tmp_path):
    grain = np.random.default_rng(0).integers(-12, 13, (64, 96, 1))
    frame = (gray(panning(1))[0] // 2 + 40 + grain).astype(np.uint8)
    source, tinted = ArraySource([frame], name="clip"), (frame * np.array([1, 0.8, 0.5])).astype(np.uint8)
    for name, key in (("tinted", tinted), ("painted", painted(frame))):
        write_png(tmp_path / f"{name}.png", cv2.resize(key, (48, 32), interpolation=cv2.INTER_AREA))
    correction, painting = (read_keys([tmp_path / f"{name}.png"], source, at=["0s"]) for name in ("tinted", "painted"))
    assert cv2.absdiff(correction[0], tinted).mean() < 1
    assert keeps_detail(source, correction)
    assert not keeps_detail(source, painting)


def test_shifts_remove_the_grid_of_a_network_and_move_nothing():
    frame = pan(0)[0] // 2
    grid = np.zeros_like(frame)
    grid[::4] += 40
    grid[:, ::4] += 40
    assert np.array_equal(averaged_over_shifts(lambda pixels: pixels)(frame), frame)
    assert np.array_equal(averaged_over_shifts(lambda pixels: pixels + grid)(frame)[:-3, :-3], frame[:-3, :-3] + 20)


@pytest.fixture
def clip(tmp_path):
    return write_clip(tmp_path / "clip.mp4", pan(0))


@pytest.mark.parametrize("name", ["negative.png", "4.png", "frame0005.png", "ComfyUI_00001_.png", "image-83712.png"])
def test_a_key_frame_is_placed_whatever_its_name_size_and_colors(clip, name):
    write_png(clip.with_name(name), cv2.resize(255 - pan(0)[4], (200, 128)))
    keys = read_keys([clip.with_name(name)], open_source(clip))
    assert {index: picture.shape for index, picture in keys.items()} == {4: (64, 96, 3)}


@pytest.mark.parametrize(("picture", "message"), [(pan(5)[4], "do not match any frame"), (pan(0)[4][:, :64], "not cropped")])
def test_key_frames_of_another_clip_or_shape_are_refused(clip, picture, message):
    write_png(clip.with_name("4.png"), picture)
    with pytest.raises(InputError, match=message):
        read_keys([clip.with_name("4.png")], open_source(clip))


def test_a_stated_time_places_even_a_free_painting_but_only_one(clip):
    write_png(free := clip.with_name("free.png"), pan(5)[4])
    assert list(read_keys([free], open_source(clip), at=["2f"])) == [2]
    with pytest.raises(InputError, match="so does another"):
        read_keys([free, free], open_source(clip), at=["2f", "2f"])


@pytest.mark.parametrize("name", ["0006 (1).png", "Name_00001_.png", "5 copy 2.png", "version2.png"])
def test_a_small_moving_object_outranks_a_counter_in_the_name(tmp_path, name):
    frames = [cv2.circle(pan(0)[0], (20 + 8 * time, 20), 2, (250, 240, 60), -1) for time in range(7)]
    write_png(tmp_path / name, frames[5][..., ::-1] // 32 * 32)
    assert list(read_keys([tmp_path / name], ArraySource(frames, name="clip"))) == [5]


def test_the_name_decides_between_frames_that_differ_only_by_noise(tmp_path):
    frames = [cv2.add(pan(0)[0], noise) for noise in np.random.default_rng(0).integers(0, 4, (7, 64, 96, 3), np.uint8)]
    write_png(tmp_path / "3 (1).png", pan(0)[0] // 32 * 32)
    assert list(read_keys([tmp_path / "3 (1).png"], ArraySource(frames, name="clip"))) == [3]


@pytest.mark.parametrize("opacity", [255, 200])
def test_a_transparent_layer_restyles_only_what_it_covers(tmp_path, opacity):
    frames, layer = pan(0), np.zeros((64, 96, 4), np.uint8)
    layer[16:48, 30:60] = np.insert(255 - frames[3][16:48, 30:60], 3, opacity, axis=2)
    write_png(tmp_path / "layer.png", layer)
    *result, other_scene = carry(frames, read_keys([tmp_path / "layer.png"], ArraySource(frames, name="clip")), [6])
    assert np.array_equal(other_scene, frames[6])
    for time, (found, frame) in enumerate(zip(result, frames, strict=False)):
        wanted, left = frame + opacity / 255 * (255 - 2.0 * frame), 36 - 2 * time
        assert np.abs(found - wanted)[19:45, left + 3 : left + 27].mean() < 3
        changed = found != frame
        assert changed.sum() == changed[13:51, left - 3 : left + 33].sum()


@pytest.mark.long
@pytest.mark.parametrize(("options", "method"), [(["--method", "strokes"], "strokes"), ([], "correction")])
def test_the_command_writes_the_film_and_a_model_of_the_look(clip, capsys, options, method):
    wanted = [(frame.pixels * [1, 0.2, 0.2]).astype(np.uint8) for frame in open_source(clip)]
    write_png(clip.with_name("3.png"), wanted[3])
    assert cli.main(["--json", "keyframes", str(clip), str(clip.with_name("3.png")), "--steps", "12", *options]) == 0
    result = json.loads(capsys.readouterr().out)
    assert (result["key_frames"], result["method"]) == ([3], method)
    for frame, truth in zip(open_source(clip.with_name("clip-styled.mp4")), wanted, strict=True):
        assert cv2.absdiff(frame.pixels, truth).mean() < 10
    model = vidgen.load(clip.with_name("clip-styled.look.safetensors"))
    assert [item.name for item in model.inputs] == ["frames"]
    red, green, _ = model.session((64, 96)).step(pan(9)[0]).mean((0, 1))
    assert red > 2 * green
