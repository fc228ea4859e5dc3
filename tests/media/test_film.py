"""The stills of film. Other libraries write the files, and check what vidgen has made of them."""

import os
import sys
from fractions import Fraction

import av
import cv2
import numpy as np
import OpenEXR
import OpenImageIO as oiio  # noqa: N813
import pytest
from PIL import ExifTags, Image, PngImagePlugin

from tests.footage import lit, shot, write_dpx
from tests.map_formats import read_video, write_video
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.anonymity import anonymized
from vidgen.media.frames import open_source, write_native
from vidgen.media.planning import Request

LEVELS = 255 * shot(1)[0]
LIGHT = (((LEVELS / 255 + 0.055) / 1.055) ** 2.4).astype(np.float16)
DEPTH = np.linspace(1, 900, 64 * 96, dtype=np.float32).reshape(64, 96)
DPX_ORIENTATION_OFFSET = 768


def layer(name, light=LIGHT):
    return {f"{name}{channel}": np.ascontiguousarray(light[..., place]) for place, channel in enumerate("RGB")}


def exr(path, channels, compression=OpenEXR.ZIP_COMPRESSION, **header):
    OpenEXR.File({"compression": compression, **header}, dict(channels)).write(str(path))
    return path


def window(*corners):
    return np.array(corners[:2], np.int32), np.array(corners[2:], np.int32)


def copied(source, out, **wishes):
    write_native(source, source.native(), out, Request(**wishes))
    return out


def channels_of(path):
    parts = OpenEXR.File(str(path), separate_channels=True).parts
    return {name: channel.pixels for part in parts for name, channel in part.channels.items()}


@pytest.mark.parametrize(
    ("channels", "compression"),
    [
        (layer("") | layer("diffuse.", LIGHT / 3), OpenEXR.DWAB_COMPRESSION),
        (layer("View.Combined.") | layer("View.AO.", LIGHT / 3), OpenEXR.ZIP_COMPRESSION),
        (layer("left.") | {"Z": DEPTH}, OpenEXR.PIZ_COMPRESSION),
    ],
)
def test_the_picture_is_found_among_the_layers(tmp_path, channels, compression):
    assert np.abs(images.read_image(exr(tmp_path / "a.exr", channels, compression)) - LEVELS).mean() < 1


def test_an_ambiguous_file_lists_its_layers(tmp_path):
    with pytest.raises(InputError, match="has the layers diffuse, gloss, and it is not clear"):
        images.read_image(exr(tmp_path / "a.exr", layer("diffuse.") | layer("gloss.")))


@pytest.mark.parametrize("largest_id", [70_000, 4_000_000_001])
def test_further_channels_and_ids_survive_exactly(tmp_path, largest_id):
    further = {"View.Depth.Z": DEPTH, "id": (largest_id - np.arange(64 * 96).reshape(64, 96)).astype(np.uint32)}
    source = open_source(exr(tmp_path / "a.exr", layer("View.Combined.") | further))
    result = channels_of(copied(source, tmp_path / "b.exr"))
    assert result.keys() == layer("View.Combined.").keys() | further.keys()
    for name, pixels in (layer("View.Combined.") | further).items():
        assert result[name].dtype == pixels.dtype
        assert np.array_equal(result[name], pixels)


def test_parts_survive_with_their_names(tmp_path):
    parts = [OpenEXR.Part({}, {"Z": DEPTH}, "depth"), OpenEXR.Part({}, layer(""), "rgba")]
    OpenEXR.File(parts).write(str(tmp_path / "a.exr"))
    result = copied(open_source(tmp_path / "a.exr"), tmp_path / "b.exr")
    assert [part.name() for part in OpenEXR.File(str(result)).parts] == ["depth", "rgba"]
    assert np.array_equal(channels_of(result)["Z"], DEPTH)
    assert np.array_equal(channels_of(result)["G"], LIGHT[..., 1])


def test_overscan_is_hidden_and_is_kept_or_refused(tmp_path):
    windows = {"dataWindow": window(-8, -8, 87, 55), "displayWindow": window(0, 0, 79, 47)}
    source = open_source(exr(tmp_path / "a.exr", layer(""), pixelAspectRatio=2.0, **windows))
    assert np.abs(next(iter(source)).pixels - LEVELS[8:56, 8:88]).max() < 1
    with pytest.raises(InputError, match="would lose its overscan"):
        copied(source, tmp_path / "b.exr")
    result = OpenEXR.File(str(copied(source.with_overscan(), tmp_path / "b.exr")))
    assert all(np.array_equal(result.header()[name], corners) for name, corners in windows.items())
    assert result.header()["pixelAspectRatio"] == 2
    assert np.array_equal(result.channels()["RGB"].pixels, LIGHT)


def test_a_small_data_window_lies_on_black(tmp_path):
    path = exr(tmp_path / "a.exr", layer("") | {"Z": DEPTH}, dataWindow=window(4, 2, 99, 65), displayWindow=window(0, 0, 119, 79))
    result = channels_of(copied(open_source(path), tmp_path / "b.exr"))
    assert np.array_equal(result["Z"][2:66, 4:100], DEPTH)
    assert np.array_equal(result["G"], np.pad(LIGHT[..., 1], ((2, 14), (4, 20))))


def test_a_position_is_never_kept_and_an_anonymized_result_keeps_only_the_credits(tmp_path):
    source = open_source(
        exr(tmp_path / "a.exr", layer(""), latitude=48.2, owner="Ada", comments="Take 3", note="at 48.2082 16.3738")
    )
    plain = OpenEXR.File(str(copied(source, tmp_path / "b.exr")))
    hidden = OpenEXR.File(str(copied(anonymized(source), tmp_path / "c.exr")))
    assert plain.header().keys() & {"latitude", "owner", "comments", "note"} == {"owner", "comments"}
    assert hidden.header().keys() & {"latitude", "owner", "comments", "note"} == {"owner"}


@pytest.mark.skipif(sys.platform != "linux", reason="other systems allow only Unicode in names")
def test_a_name_that_is_not_utf8_is_read_and_written(tmp_path):
    path = exr(tmp_path / "a.exr", layer("")).rename(tmp_path / os.fsdecode(b"caf\xe9.exr"))
    result = copied(open_source(path), tmp_path / os.fsdecode(b"th\xe9.exr"))
    assert np.array_equal(images.read_image(result), images.read_image(path))


def test_a_broken_header_is_called_damaged(tmp_path):
    path = exr(tmp_path / "a.exr", layer(""))
    path.write_bytes(path.read_bytes().replace(b"chlist", b"chl\xd7st"))
    with pytest.raises(InputError, match="damaged"):
        open_source(path)


def test_a_huge_frame_is_refused_from_its_header(tmp_path):
    with pytest.raises(InputError, match="million pixels"):
        open_source(exr(tmp_path / "a.exr", layer(""), displayWindow=window(0, 0, 20_000, 20_000)))


@pytest.mark.parametrize(("code", "flipped"), [(0, np.s_[:]), (1, np.s_[:, ::-1]), (2, np.s_[::-1]), (3, np.s_[::-1, ::-1])])
def test_dpx_is_read_and_written_upright(tmp_path, code, flipped):
    (path,) = write_dpx(tmp_path / "in", LEVELS[flipped][None] / 255).iterdir()
    content = bytearray(path.read_bytes())
    content[DPX_ORIENTATION_OFFSET] = code
    path.write_bytes(content)
    with av.open(str(copied(open_source(path), tmp_path / "b.dpx"))) as file:
        assert np.abs(next(file.decode()).to_ndarray(format="rgb48le") / 257 - LEVELS).max() < 1
    assert np.array_equal(images.read_native(tmp_path / "b.dpx").pixels, images.read_native(path).pixels)


def test_the_timecode_of_dpx_reaches_its_frames_and_a_video(tmp_path):
    spec = oiio.ImageSpec(96, 64, 3, "uint16")
    spec.attribute("smpte:TimeCode", oiio.TypeTimeCode, (0x01001007, 0))
    spec["PixelAspectRatio"] = 2.0
    out = oiio.ImageOutput.create("dpx")
    assert out.open(str(tmp_path / "a.dpx"), spec) and out.write_image(LEVELS.astype(np.float32) / 255) and out.close()  # noqa: PT018
    with av.open(str(copied(open_source(copied(open_source(tmp_path / "a.dpx"), tmp_path / "b")), tmp_path / "c.mov"))) as file:
        assert file.streams.video[0].metadata["timecode"] == "01:00:10:07"
        assert file.streams.video[0].sample_aspect_ratio == Fraction(2)


@pytest.mark.parametrize("suffix", [".ppm", ".tif"])
def test_sixteen_bits_go_in_and_come_out(tmp_path, suffix):
    deep = np.rint(257 * LEVELS).astype(np.uint16)
    cv2.imwrite(str(tmp_path / f"a{suffix}"), deep)
    result = copied(open_source(tmp_path / f"a{suffix}"), tmp_path / f"b{suffix}")
    assert np.array_equal(cv2.imread(str(result), cv2.IMREAD_UNCHANGED), deep)


def test_a_tiff_of_floats_is_linear_light(tmp_path):
    light = lit(shot(1))[0].astype(np.float32)
    cv2.imwrite(str(tmp_path / "a.tif"), light[..., ::-1], [cv2.IMWRITE_TIFF_COMPRESSION, 1])
    copied(open_source(tmp_path / "a.tif"), tmp_path / "b")
    assert channels_of(tmp_path / "b/a.exr")["R"] == pytest.approx(light[..., 0], rel=1e-4)


@pytest.mark.parametrize(
    ("chunk", "content", "stored"),
    [(b"cICP", bytes([1, 1, 0, 0]), 16 + LEVELS * 219 / 255), (b"gAMA", (35714).to_bytes(4, "big"), LEVELS)],
)
def test_a_png_has_the_levels_of_the_video_that_it_was_taken_from(tmp_path, chunk, content, stored):
    chunks = PngImagePlugin.PngInfo()
    chunks.add(chunk, content)
    Image.fromarray(np.rint(stored).astype(np.uint8)).save(tmp_path / "a.png", pnginfo=chunks)
    assert np.abs(images.read_image(tmp_path / "a.png") - LEVELS).max() < 1.2


@pytest.mark.parametrize("is_hidden", [False, True])
def test_exif_is_kept_without_the_position_and_the_maker_note(tmp_path, is_hidden):
    exif, tag = Image.Exif(), ExifTags.Base
    exif.update({tag.Copyright: "© Ada".encode(), tag.Make: "camera", tag.Orientation: 6, ExifTags.IFD.GPSInfo: {1: "N"}})
    exif[ExifTags.IFD.Exif] = {tag.ISOSpeedRatings: 200, tag.MakerNote: b"secret"}
    Image.new("RGB", (96, 64)).save(tmp_path / "a.jpg", exif=exif)
    source = anonymized(open_source(tmp_path / "a.jpg")) if is_hidden else open_source(tmp_path / "a.jpg")
    with Image.open(copied(source, tmp_path / "b.png")) as image:
        assert set(image.getexif()) == ({tag.Copyright} if is_hidden else {tag.Copyright, tag.Make, ExifTags.IFD.Exif})
        assert image.getexif().get_ifd(ExifTags.IFD.Exif) == ({} if is_hidden else {tag.ISOSpeedRatings: 200})
    assert "© Ada".encode() in (tmp_path / "b.png").read_bytes()
    with av.open(str(copied(source, tmp_path / "b.mp4"))) as file:
        assert file.metadata["copyright"] == "© Ada"


def tiff(path, pixels, channels="RGB", **attributes):
    spec = oiio.ImageSpec(96, 64, len(channels), "uint16")
    spec.channelnames, spec.alpha_channel = tuple(channels), channels.find("A")
    for name, value in attributes.items():
        spec[f"oiio:{name}"] = value
    image = oiio.ImageBuf(spec)
    assert image.set_pixels(oiio.ROI(), pixels.astype(np.float32)) and image.write(str(path))  # noqa: PT018
    return path


@pytest.mark.parametrize("bits", [10, 12])
def test_a_tiff_of_a_scanner_keeps_its_bits(tmp_path, bits):
    image = images.read_native(tiff(tmp_path / "a.tif", LEVELS / 255, BitsPerSample=bits))
    assert (image.color.bits, np.abs(image.pixels - LEVELS).max() < 0.3) == (bits, True)


def test_a_premultiplied_tiff_has_its_own_colors(tmp_path):
    path = tiff(tmp_path / "a.tif", np.dstack([LEVELS / 510, np.full((64, 96), 0.5)]), "RGBA")
    assert np.abs(images.read_native(path).pixels[..., :3] - LEVELS).max() < 0.1


def test_a_saved_selection_of_a_tiff_is_no_alpha_and_is_not_dropped_in_silence(tmp_path):
    source = open_source(tiff(tmp_path / "a.tif", np.dstack([LEVELS / 255, np.zeros((64, 96))]), "RGBS"))
    assert np.abs(next(iter(source.native())).pixels - LEVELS).max() < 0.1
    with pytest.raises(InputError, match="would lose its channels"):
        copied(source, tmp_path / "b")


def test_the_pixel_aspect_that_ffmpeg_states_in_a_png_is_kept(tmp_path):
    with av.open(str(tmp_path / "a.png"), "w") as file:
        stream = file.add_stream("png", width=96, height=64, pix_fmt="rgb24")
        stream.cctx.sample_aspect_ratio = Fraction(16, 15)
        file.mux([*stream.encode(av.VideoFrame.from_ndarray(LEVELS.astype(np.uint8), "rgb24")), *stream.encode()])
    for out in ("b.png", "b.tif", "b.mp4"):
        result = open_source(copied(open_source(tmp_path / "a.png"), tmp_path / out))
        assert (result.size, result.pixel_aspect) == ((64, 96), Fraction(16, 15))


def test_a_png_from_a_video_in_wide_colors_has_its_primaries(tmp_path):
    chunks = PngImagePlugin.PngInfo()
    chunks.add(b"gAMA", (50994).to_bytes(4, "big"))
    chunks.add(b"cHRM", np.array([31270, 32900, 70800, 29200, 17000, 79700, 13100, 4600], ">u4").tobytes())
    Image.fromarray(LEVELS.astype(np.uint8)).save(tmp_path / "a.png", pnginfo=chunks)
    assert images.read_native(tmp_path / "a.png").color.primaries == 9


@pytest.mark.parametrize(("dtype", "tolerance"), [(np.float16, 0), (np.float32, 2e-6)])
def test_light_of_any_brightness_survives_a_copy(tmp_path, dtype, tolerance):
    halves = np.arange(1 << 16, dtype=np.uint16).view(np.float16)
    light = np.dstack([halves[np.isfinite(halves)].reshape(248, 256)] * 3).astype(dtype)
    copied(open_source(exr(tmp_path / "in.exr", layer("", light))), tmp_path / "out" / "%d.exr")
    (file,) = (tmp_path / "out").glob("*.exr")
    np.testing.assert_allclose(oiio.ImageBuf(str(file)).get_pixels(), light.astype(np.float32), rtol=tolerance)


TO_ACESCG = np.array([[0.6131, 0.3395, 0.0474], [0.0702, 0.9164, 0.0135], [0.0206, 0.1096, 0.8698]])
TO_BT2020 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.0880, 0.8956]])


@pytest.mark.parametrize(
    ("matrix", "header"),
    [
        (TO_ACESCG, {"chromaticities": (0.713, 0.293, 0.165, 0.83, 0.128, 0.044, 0.32168, 0.33767)}),
        (TO_ACESCG, {"colorInteropID": "lin_ap1_scene"}),
        (TO_BT2020, {"chromaticities": (0.708, 0.292, 0.170, 0.797, 0.131, 0.046, 0.3127, 0.329)}),
        (np.eye(3), {"chromaticities": (0.0,) * 8}),
    ],
)
def test_stated_primaries_are_converted_and_are_kept_in_openexr(tmp_path, matrix, header):
    light = (LIGHT @ matrix.T).astype(np.float16)
    light[0, 0] = 0.01, 3, 0.01  # outside of sRGB
    path = exr(tmp_path / "a.exr", layer("", light), **header)
    assert np.abs(images.read_image(path) - LEVELS)[1:].max() < 1.5
    result = OpenEXR.File(str(copied(open_source(path), tmp_path / "b.exr")))
    assert header.keys() <= result.header().keys()
    assert np.array_equal(result.channels()["RGB"].pixels, light)


@pytest.mark.parametrize("layout", ["gray", "rgb24", "gray16le", "rgb48be", "gbrp12le"])
def test_a_dpx_whose_rows_are_padded_is_read(tmp_path, layout):
    write_video(tmp_path / "a.dpx", [np.uint8(LEVELS[:, :95])], "dpx", layout, "rgb24")
    assert np.abs(images.read_image(tmp_path / "a.dpx") - read_video(tmp_path / "a.dpx", "rgb48le")[0] / 257).max() < 1
