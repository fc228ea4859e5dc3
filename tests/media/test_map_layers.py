"""Maps among the layers, windows and arrays of their files, and what becomes of the rest when they are written."""

from pathlib import Path

import cv2
import numpy as np
import OpenEXR
import pytest
import tifffile
from PIL import Image

from tests.map_formats import read_exr, read_video, write_exr, write_video
from tests.maps import BOX, depth_of, panning, write_frames
from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.media.depth import encode_kitti, is_own_kitti
from vidgen.media.frames import open_source
from vidgen.media.map_writing import output_places, write_maps
from vidgen.media.maps import list_maps, open_maps
from vidgen.media.planning import Request
from vidgen.system import durable

FOOTAGE, IDS = panning(2)
DEPTH, ALPHA = depth_of(IDS), np.float32(IDS == BOX)
LIGHT = np.float32(((FOOTAGE / 255 + 0.055) / 1.055) ** 2.4)


@pytest.fixture(autouse=True)
def _workplace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def colors(prefix, light):
    return {prefix + name: light[..., place] for place, name in enumerate("RGB")}


def shot(channels_of, **header):
    for index in range(2):
        write_exr(f"shot/{index}.exr", channels_of(index), **header)
    return "shot"


def rewritten(where, kind, values, out, footage=None):
    with durable.claim(output_places(where, out)) as claim:
        write_maps(where, open_maps(where, kind), values, out, Request(), claim, footage)


def test_an_opaque_alpha_of_a_plate_does_not_hide_its_matte():
    where = shot(lambda index: colors("", LIGHT[index]) | {"A": np.ones_like(ALPHA[0]), "Object_0.Y": ALPHA[index]})
    assert np.array_equal(list(open_maps(where, "matte")), ALPHA)


def test_two_mattes_are_both_named_and_the_hint_chooses():
    where = shot(lambda index: {"car.Y": ALPHA[index], "wall.Y": 1 - ALPHA[index]})
    with pytest.raises(InputError, match="holds car, wall, each of which") as error:
        open_maps(where, "matte")
    assert "'NAME[car]'" in error.value.hint
    assert np.array_equal(list(open_maps("shot[car]", "matte")), ALPHA)
    assert np.array_equal(list(open_maps("shot/*.exr[wall][1:]", "matte")), 1 - ALPHA[1:])
    with pytest.raises(InputError, match="holds car, wall, but no tree"):
        open_maps("shot[tree]", "matte")


def test_parts_of_a_file_are_layers():
    Path("shot").mkdir()
    for index in range(2):
        named = {
            "rgba": {"RGB": LIGHT[index], "A": ALPHA[index]},
            "depth": {"Y": DEPTH[index]},
            "labels": {"Y": np.uint32(IDS[index])},
        }
        OpenEXR.File([OpenEXR.Part({}, channels, name) for name, channels in named.items()]).write(f"shot/{index}.exr")
    for kind, maps in {"depth": DEPTH, "matte": ALPHA, "labels": IDS}.items():
        assert np.array_equal(list(open_maps("shot", kind)), maps)


def test_a_glob_that_ends_with_brackets_stays_a_glob():
    for name in ("take", "take1"):
        Path(name).mkdir()
    assert paths.split_cut("take[12]") == ("take[12]", paths.Cut())
    assert paths.split_cut("take[Z]") == ("take", paths.Cut(layer="Z"))


def test_a_data_window_follows_its_matte_and_grows_only_if_it_must():
    Path("shot").mkdir()
    whole = np.int32([0, 0]), np.int32([127, 71])
    for index, left in enumerate((70, 60)):
        box = np.int32([left, 20]), np.int32([119, 59])
        write_exr(f"shot/{index}.exr", {"A": ALPHA[index, 20:60, left:120]}, dataWindow=box, displayWindow=whole)
    assert np.array_equal(list(open_maps("shot", "matte")), ALPHA)
    rewritten("shot", "matte", [ALPHA[0] / 2, 1 - ALPHA[1]], "out/")
    assert np.array_equal(read_exr("out/0.exr")["A"], ALPHA[0, 20:60, 70:120] / 2)
    assert np.array_equal(read_exr("out/1.exr")["A"], 1 - ALPHA[1])


def test_overscan_and_a_channel_that_equals_the_map_stay():
    shown = np.int32([4, 4]), np.int32([123, 67])
    where = shot(lambda index: {"Z": DEPTH[index], "mist.Y": DEPTH[index]}, displayWindow=shown)
    rewritten(where, "depth", 2 * DEPTH[:, 4:68, 4:124], "out/")
    expected = DEPTH[1].copy()
    expected[4:68, 4:124] *= 2
    assert np.array_equal(read_exr("out/1.exr")["Z"], expected)
    assert np.array_equal(read_exr("out/1.exr")["mist.Y"], DEPTH[1])


def test_a_hole_that_is_closed_in_a_cutout_gets_the_colors_of_the_footage():
    holed = ALPHA.copy()
    holed[:, 30:40, 90:100] = 0
    where = shot(lambda index: colors("", LIGHT[index] * holed[index, ..., None]) | {"A": holed[index]})
    rewritten(where, "matte", ALPHA / 2, "out/", open_source(write_frames(Path("footage"), FOOTAGE)))
    assert read_exr("out/1.exr")["G"] == pytest.approx(LIGHT[1, ..., 1] * ALPHA[1] / 2, abs=1e-3)


@pytest.mark.parametrize(("extra", "share"), [("assocalpha", 0.5), ("unassalpha", 1)])
def test_a_tiff_keeps_its_kind_of_alpha_and_its_further_channel(extra, share):
    Path("shot").mkdir()
    for index, alpha in enumerate(np.uint16(ALPHA)):
        pixels = np.dstack([20000 * alpha, 400 * alpha, 2 * alpha, 65535 * alpha, IDS[index]])
        tifffile.imwrite(f"shot/{index}.tif", pixels, photometric="rgb", extrasamples=[extra, "unspecified"], planarconfig="contig")
    rewritten("shot", "matte", ALPHA / 2, "out/")
    with tifffile.TiffFile("out/1.tif") as file:
        assert [each.name.lower() for each in map(tifffile.EXTRASAMPLE, file.pages[0].extrasamples)] == [extra, "unspecified"]
        assert file.asarray()[40, 90].tolist() == [20000 * share, 400 * share, 2 * share, 32768, BOX]


@pytest.mark.parametrize("dtype", [bool, np.uint8, np.uint16])
def test_white_is_opaque_even_if_it_is_zero(dtype):
    tifffile.imwrite(
        "a.tif", ((1 - ALPHA[0]) * (1 if dtype is bool else np.iinfo(dtype).max)).astype(dtype), photometric="miniswhite"
    )
    assert np.array_equal(next(iter(open_maps("a.tif", "matte"))), ALPHA[0])
    assert np.array_equal(next(iter(open_source("a.tif"))).pixels[..., 0], 255 * ALPHA[0])
    rewritten("a.tif", "matte", ALPHA[1:], "out/")
    assert np.array_equal(np.array(Image.open("out/a.tif")) > 0, ALPHA[1])


def test_the_arrays_of_an_archive_are_told_apart_and_kept():
    np.savez("all.npz", depths=DEPTH, masks=ALPHA, poses=np.ones((2, 4, 4)), note="left")
    np.savez("two.npz", first=DEPTH, second=2 * DEPTH)
    assert np.array_equal(list(open_maps("all.npz", "matte")), ALPHA)
    with pytest.raises(InputError, match="holds first, second, each of which may be the depth maps"):
        open_maps("two.npz", "depth")
    assert np.array_equal(list(open_maps("two.npz[second]", "depth")), 2 * DEPTH)
    rewritten("all.npz", "depth", 2 * DEPTH, "out.npz")
    with np.load("out.npz") as result:
        assert (result["note"], result["poses"].shape) == ("left", (2, 4, 4))
        assert np.array_equal(result["depths"], 2 * DEPTH)
        assert np.array_equal(result["masks"], ALPHA)


@pytest.mark.parametrize("count", [3, 4, 6])
def test_the_other_arrays_of_a_cut_archive_are_cut_alike(count):
    depth, numbers = np.stack([DEPTH[0] + index for index in range(count)]), np.arange(count)
    by_frame = {"poses": numbers[:, None, None] * np.eye(4), "names": numbers.astype(str), "times": numbers.astype(">f8")}
    whole = {"intrinsics": np.eye(3), "origin": np.eye(4), "fps": 25, "settings": np.array(["large", None])}
    flow, batch = np.random.default_rng(0).random((count - 1, 5, 7, 2)), np.asfortranarray(by_frame["poses"][None])
    np.savez("all.npz", depths=depth, flow=flow, batch=batch, **by_frame, **whole)
    rewritten("all.npz[depths][1:3]", "depth", depth[1:3], "out.npz")
    expected = {name: each[1:3] for name, each in by_frame.items()} | whole
    with np.load("out.npz", allow_pickle=True) as result:
        np.testing.assert_equal(dict(result), expected | {"depths": depth[1:3], "flow": flow[1:2], "batch": batch[:, 1:3]})


def test_a_format_that_lacks_the_other_arrays_or_channels_says_so(caplog):
    np.savez("all.npz", depths=DEPTH, poses=np.ones((2, 4, 4)))
    shot(lambda index: {"Z": DEPTH[index], "A": ALPHA[index]})
    for where, out in (("all.npz", "a.npz"), ("all.npz", "b.npy"), ("shot", "c/"), ("shot", "d.npy")):
        rewritten(where, "depth", DEPTH, out)
    assert caplog.messages == ["b.npy: leaves out the source's poses", "d.npy: leaves out the source's A"]


def test_depth_in_png_still_states_its_unit():
    Path("depth").mkdir()
    for index, meters in enumerate(DEPTH):
        Path(f"depth/{index}.png").write_bytes(encode_kitti(meters))
    rewritten("depth", "depth", 200 * DEPTH, "out/")
    assert is_own_kitti(Path("out/1.png"))


def test_a_cutout_in_a_video_keeps_its_alpha_and_its_colors():
    cutout = np.concatenate([FOOTAGE, np.uint8(255 * ALPHA[..., None])], axis=3)
    write_video("a.mov", cutout, "qtrle", "argb", "rgba")
    rewritten("a.mov", "matte", ALPHA, "b.mov")
    rewritten(write_frames(Path("frames"), cutout), "matte", ALPHA, "c.mkv")
    assert np.array_equal([read_video(name, "rgba") for name in ("b.mov", "c.mkv")], [cutout, cutout])


def test_a_matte_of_10_bits_stays_opaque_in_files_of_16():
    write_video("a.mkv", np.uint16(1023 * ALPHA), "ffv1", "gray10le")
    rewritten("a.mkv", "matte", ALPHA, "out/")
    assert np.array_equal(cv2.imread("out/00001.png", -1), 65535 * ALPHA[1])


@pytest.mark.parametrize("out", ["out.mp4", "out.gif", "out/%d.png", "out/%d.dpx"])
def test_floats_are_not_written_where_they_would_be_rounded(out):
    np.save("a.npy", DEPTH)
    with pytest.raises(InputError, match="cannot keep the numbers"):
        rewritten("a.npy", "depth", DEPTH, out)


def test_a_folder_of_clips_may_mix_formats():
    write_frames(Path("clips/a"), IDS)
    write_exr("clips/b/0.exr", {"Z": DEPTH[0]})
    write_video("clips/c.mkv", IDS, "ffv1", "gray")
    assert [clip.name for clip in list_maps("clips")] == ["a", "b", "c.mkv"]
