"""Depth maps are read with their numbers, from every usual kind of file."""

from fractions import Fraction

import av
import cv2
import numpy as np
import OpenEXR
import pytest

from vidgen.errors import InputError
from vidgen.media import depth
from vidgen.media.frames import open_sink

ROWS = np.tile(np.arange(96, dtype=np.float32)[:, None], (1, 160))
SKY, GROUND, NOTHING = ROWS < 20, ROWS >= 40, ROWS < 0
METERS = np.where(SKY, np.float32(600), 200 / (ROWS.clip(40) - 36))


def as_carla(meters):
    code = np.rint(meters.astype(float) / 1000 * (2**24 - 1)).astype(int)
    return np.dstack([code % 256, code // 256 % 256, code // 65536]).astype(np.uint8)


def numbers_in(source):
    pixels = depth.read_map(source)
    return depth.to_numbers(pixels, depth.find_coloring(pixels, "map"))


@pytest.mark.parametrize(
    ("name", "stored", "scale"),
    [
        ("a.pfm", METERS, 1),
        ("a.tiff", METERS, 1),
        ("a.png", np.uint16(100 * METERS), 100),
        ("a.png", np.dstack([np.uint16(100 * METERS)] * 3), 100),
        ("a.png", as_carla(METERS), 2**24 / 1000),
        ("a.png", cv2.cvtColor(as_carla(METERS), cv2.COLOR_RGB2BGRA), 2**24 / 1000),
        ("a.pfm", np.dstack([METERS] * 3), 1),
        ("a.tiff", np.float64(METERS), 1),
    ],
)
def test_images_keep_their_numbers(tmp_path, name, stored, scale):
    cv2.imwrite(str(tmp_path / name), stored)
    assert np.allclose(numbers_in(tmp_path / name) / scale, METERS, atol=0.011)


def test_exr_gets_no_display_curve(tmp_path):
    encoder = av.CodecContext.create("exr", "w")
    encoder.height, encoder.width, encoder.pix_fmt = *METERS.shape, "grayf32le"
    (packet,) = encoder.encode(av.VideoFrame.from_ndarray(METERS, "grayf32le")) + encoder.encode(None)
    (tmp_path / "a.exr").write_bytes(bytes(packet))
    assert np.array_equal(numbers_in(tmp_path / "a.exr"), METERS)


PICTURE = {"R": ROWS, "G": ROWS / 2, "B": ROWS / 3}


@pytest.mark.parametrize(
    "channels",
    [
        {**PICTURE, "Z": METERS},
        {"V": METERS, "A": ROWS},
        {"R": METERS, "G": 0 * ROWS, "B": 0 * ROWS},
        dict.fromkeys("RGB", METERS),
        {**PICTURE, "View.Depth.Z": METERS},
        {"normal.X": ROWS, "normal.Z": ROWS, "left.Z": METERS},
    ],
)
def test_the_depth_of_an_exr_is_found_among_its_channels(tmp_path, channels):
    OpenEXR.File({}, dict(channels)).write(str(tmp_path / "a.exr"))
    assert np.array_equal(numbers_in(tmp_path / "a.exr"), METERS)


def test_an_exr_without_depth_or_without_its_end_is_refused(tmp_path):
    OpenEXR.File({}, dict(PICTURE)).write(str(path := tmp_path / "a.exr"))
    with pytest.raises(InputError, match="has the channels B, G, R"):
        numbers_in(path)
    path.write_bytes(path.read_bytes()[:-100])
    with pytest.raises(InputError, match="damaged"):
        numbers_in(path)


def test_three_bytes_are_recognized_with_little_ground():
    assert depth.find_coloring(as_carla(np.vstack([METERS[[30] * 300], METERS])), "map") == depth.CARLA


@pytest.mark.parametrize("name", depth.COLOR_MAPS)
def test_color_maps_are_undone_also_after_jpeg(tmp_path, name):
    cv2.imwrite(str(tmp_path / "a.jpg"), cv2.applyColorMap(np.uint8(2.5 * ROWS), depth.COLOR_MAPS[name]))
    assert np.abs(numbers_in(tmp_path / "a.jpg") - 2.5 * ROWS).mean() < 1.5


def test_pictures_and_label_maps_are_no_depth():
    noise = np.random.default_rng(0).integers(0, 256, (96, 160, 3), np.uint8)
    for pixels in (noise, np.uint8(np.where(SKY[..., None], (0, 0, 255), (255, 0, 0)))):
        with pytest.raises(InputError, match="cannot decode its colors"):
            numbers_in(pixels)


@pytest.mark.parametrize(("sky", "ground"), [(SKY, GROUND), (NOTHING, GROUND), (SKY, NOTHING)])
def test_the_sky_or_the_ground_tells_which_end_is_near(sky, ground):
    assert depth.grows_with_distance(METERS, sky, ground) is True
    assert depth.grows_with_distance(1 / METERS, sky, ground) is False


def test_an_uneven_sky_tells_that_a_map_is_upside_down():
    assert depth.seems_upside_down(1 / METERS[::-1], SKY)
    assert not any(depth.seems_upside_down(numbers, SKY) for numbers in (METERS, 1 / METERS, ROWS))


def test_a_sky_of_zeros_is_no_evidence():
    assert depth.grows_with_distance(METERS * ~SKY, SKY, GROUND) is True
    assert depth.grows_with_distance(METERS * ~SKY, SKY, NOTHING) is None


@pytest.mark.parametrize("name", ["stack.npy", "arrays", "arrays/*.npy", "video.mkv", "images"])
def test_the_maps_of_a_video_can_be_cut(tmp_path, name):
    maps = np.uint16([100 * METERS + index for index in range(4)])
    np.save(tmp_path / "stack.npy", maps)
    (tmp_path / "arrays").mkdir()
    for out in ("video.mkv", "images"):
        with open_sink(tmp_path / out, time_base=Fraction(1), frame_rate=Fraction(1), kind="labels") as sink:
            for index, one in enumerate(maps):
                sink.write(one, index)
                np.save(tmp_path / "arrays" / f"{index}.npy", one)
    source = depth.open_depth(tmp_path / name, start="1", end="3f", frame_rate=Fraction(1))
    assert np.array_equal([frame.pixels for frame in source], maps[1:3])
