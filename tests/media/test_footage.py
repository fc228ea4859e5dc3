"""Footage as editors bring it: color, bit depth, alpha, crop, metadata and cameras."""

import io
import logging
import struct
import threading
from fractions import Fraction
from types import SimpleNamespace

import av
import cv2
import numpy as np
import pytest
from PIL import ExifTags, Image, ImageCms, PngImagePlugin

from tests.media_clips import smooth_frames, write_clip
from vidgen.errors import InputError
from vidgen.media import cameras, images
from vidgen.media.color import HLG, LINEAR, PQ, Color, NativeImage
from vidgen.media.frames import list_sources, open_source, write_edited, write_like, write_native
from vidgen.media.planning import Request
from vidgen.media.tracks import later_timecode

P3, BT2020 = 12, 9
RAMP = np.dstack([np.linspace(*ends, 64 * 96).reshape(64, 96) for ends in ((40, 220), (60, 200), (90, 150))])
DEEP = np.rint(RAMP * 257).astype(np.uint16)
CUTOUT = np.dstack([RAMP, 255 * (np.indices((64, 96))[1] >= 48)]).astype(np.uint8)


def clip(path, pixels=DEEP, codec="prores_ks", layout="yuv422p10le", count=3, add=lambda _: (), **tags):
    with av.open(str(path), "w", options={"movflags": "+faststart"} if path.suffix == ".mov" else {}) as out:
        stream = out.add_stream(codec, rate=25, width=96, height=64, pix_fmt=layout)
        packets = add(out)
        given = "rgba" if pixels.shape[2] == 4 else "rgb48le" if pixels.dtype == np.uint16 else "rgb24"
        frame = av.VideoFrame.from_ndarray(pixels, given).reformat(format=layout, dst_colorspace="ITU601", dst_color_range="MPEG")
        for target in (frame, stream.cctx):
            for name, value in tags.items():
                setattr(target, name, value)
        for index in range(count):
            frame.pts = index
            out.mux(stream.encode(frame))
        out.mux([*stream.encode(), *packets])
    return path


def first(source):
    return next(iter(source)).pixels


def piped(path, monkeypatch):
    monkeypatch.setattr("sys.stdin", SimpleNamespace(buffer=io.BytesIO(path.read_bytes())))
    return list(cameras.live_frames("-", kind="pictures", stop=threading.Event()))[-1].pixels


def copied(path, out, quality="good", **options):
    source = open_source(path)
    write_edited(source, (frame.pixels for frame in source), out, Request(quality=quality), **options)
    return open_source(out)


def linear_profile():
    content = bytearray(ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes())
    for entry in range(struct.unpack_from(">I", content, 128)[0]):
        tag, start, _ = struct.unpack_from(">4sII", content, 132 + 12 * entry)
        if tag.endswith(b"TRC"):
            content[start : start + 12] = b"curv" + bytes(8)
    return bytes(content)


@pytest.mark.parametrize(
    ("primaries", "transfer", "signal", "expected"),
    [
        (P3, 1, (0.9175, 0.2003, 0.1386), (255, 0, 0)),
        (BT2020, 1, (113 / 255, 173 / 255, 81 / 255), (40, 180, 60)),
        (BT2020, HLG, (0.38,) * 3, (101,) * 3),  # the gray card of BT.2408: 26 of 203 cd/m2
        (BT2020, PQ, (0.38,) * 3, (101,) * 3),
        (BT2020, HLG, (1.0,) * 3, (255,) * 3),
        (1, LINEAR, (0.216,) * 3, (128,) * 3),
    ],
)
def test_files_and_pipes_are_converted_to_srgb(tmp_path, monkeypatch, primaries, transfer, signal, expected):
    pixels = np.full((64, 96, 3), np.multiply(signal, 65535), np.uint16)
    path = clip(tmp_path / "a.mkv", pixels, "ffv1", "gbrp16le", color_primaries=primaries, color_trc=transfer, colorspace=0)
    assert np.abs(first(open_source(path)) - expected).max() <= 4
    assert np.array_equal(piped(path, monkeypatch), first(open_source(path)))


@pytest.mark.parametrize("color", [Color(P3), Color(BT2020, HLG), Color(BT2020, PQ), Color(1, LINEAR)])
def test_every_srgb_color_comes_back_from_the_color_of_a_clip(color):
    colors = np.random.default_rng(0).integers(0, 256, (64, 64, 3), np.uint8)
    assert np.abs(color.to_srgb(color.from_srgb(colors)) - colors).max() < 1


def test_a_removed_object_outside_srgb_leaves_no_trace():
    image = NativeImage(np.float32([[[0, 255, 0], [30, 30, 30]]]), Color(BT2020, bits=10))
    assert np.abs(image.edited(image.shown(), np.full((1, 2, 3), 128, np.uint8)) - 128).max() < 0.01


def test_an_unsupported_matrix_is_named(tmp_path):
    with pytest.raises(InputError, match="YCgCo"):
        first(open_source(clip(tmp_path / "a.mkv", codec="ffv1", colorspace=8)))


@pytest.mark.parametrize("name", ["a.png", "a.tif", "a.apng"])
def test_a_profile_counts_by_its_curves_and_not_by_its_name(tmp_path, name):
    Image.new("RGB", (8, 8), (55, 55, 55)).save(tmp_path / name, icc_profile=linear_profile())
    assert (first(open_source(tmp_path / name)) == 128).all()


def test_a_painting_in_display_p3_is_compared_with_its_frame_in_srgb(tmp_path):
    (tmp_path / "a.png").write_bytes(images.encode_png(np.full((8, 8, 3), (87, 177, 76), np.uint8), color=Color(P3)))
    assert images.read_layer(tmp_path / "a.png")[0, 0].tolist() == pytest.approx([40, 180, 60, 255], abs=4)


@pytest.mark.parametrize("level", [np.uint8(55), np.uint16(55 * 257)], ids=["8 bits", "16 bits"])
def test_a_gray_image_is_converted_by_its_profile(tmp_path, level):
    profile = linear_profile().replace(b"RGB ", b"GRAY", 1).replace(b"rTRC", b"kTRC")
    Image.fromarray(np.full((8, 8), level)).save(tmp_path / "a.png", icc_profile=profile)
    assert (first(open_source(tmp_path / "a.png")) == 128).all()


def as_video(path):
    with av.open(path) as photo, av.open(path.with_suffix(".mov"), "w") as out:
        packet = next(photo.demux())
        packet.pts = packet.dts = 0
        packet.stream = out.add_stream_from_template(photo.streams[0])
        out.mux(packet)
    return path.with_suffix(".mov")


@pytest.mark.parametrize("mode", ["RGB", "RGBA", "P"])
def test_a_video_of_png_frames_with_a_profile_is_read(tmp_path, mode):
    profile = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    Image.new("RGB", (96, 64), (51, 51, 51)).convert(mode).save(tmp_path / "a.png", icc_profile=profile)
    assert (first(copied(as_video(tmp_path / "a.png"), tmp_path / "b")) == 51).all()


def test_photos_joined_into_a_video_keep_their_profile_and_rotation_and_lost_exif_is_named(tmp_path, monkeypatch, caplog):
    exif = Image.Exif()
    exif.update({ExifTags.Base.Make: "camera", ExifTags.Base.Orientation: 6})
    Image.new("RGB", (96, 64), (55, 55, 55)).save(tmp_path / "a.jpg", icc_profile=linear_profile(), exif=exif)
    as_video(tmp_path / "a.jpg")
    for name in ("a.jpg", "a.mov"):
        result = copied(tmp_path / name, tmp_path / f"{name}.mkv", quality="lossless")
        assert np.array_equal(first(result), np.full((96, 64, 3), 128))
    assert np.array_equal(piped(tmp_path / "a.mov", monkeypatch), first(result))
    assert "a.jpg.mkv: leaves out the source's colors outside sRGB, EXIF data" in caplog.text


def test_a_profile_stays_with_frames_and_is_converted_for_a_video(tmp_path, caplog):
    color = Color(bits=16, profile=linear_profile())
    (tmp_path / "a.png").write_bytes(images.encode_png(np.full((8, 8, 3), 0.5, np.float32), color=color))
    assert copied(tmp_path / "a.png", tmp_path / "out").color == color
    assert first(copied(tmp_path / "a.png", tmp_path / "a.mkv", quality="lossless")).mean() == pytest.approx(6.5, abs=1)
    assert "colors outside sRGB" in caplog.text


@pytest.mark.parametrize("quality", ["good", "lossless"])
@pytest.mark.parametrize("name", ["b.mov", "b.mp4", "b.mkv", "b"])
@pytest.mark.parametrize(("primaries", "transfer"), [(P3, 1), (BT2020, HLG)])
@pytest.mark.mostly_long
def test_an_edit_keeps_color_depth_and_untouched_pixels(tmp_path, primaries, transfer, name, quality):
    source = open_source(clip(tmp_path / "a.mov", color_primaries=primaries, color_trc=transfer))
    picture = first(source)
    picture[:, :32] = 200, 60, 60
    write_edited(source, [picture] * 3, tmp_path / name, Request(quality=quality))
    result = open_source(tmp_path / name)
    assert (result.color.primaries, result.color.transfer, result.color.bits) == (primaries, transfer, 16 if name == "b" else 10)
    change = np.abs(first(result.native()) - first(source.native()))
    assert change[:, 32:].max() < 0.01 if quality == "lossless" else change[:, 40:].mean() < 1
    assert np.abs(first(result)[:, :24].mean((0, 1)) - (200, 60, 60)).max() < 3


@pytest.mark.parametrize("quality", ["good", "lossless"])
@pytest.mark.parametrize("name", ["b.mp4", "b.mkv", "b.webm"])
def test_a_clip_of_8_bits_keeps_its_tags(tmp_path, name, quality):
    path = clip(tmp_path / "a.mp4", codec="libx264", layout="yuv420p", color_primaries=BT2020, color_range=2, colorspace=9)
    result = copied(path, tmp_path / name, quality=quality)
    assert result.color.primaries == BT2020
    assert cv2.absdiff(first(result), first(open_source(path))).mean() < 2


@pytest.mark.parametrize("color_range", [1, 2])
def test_all_bits_agree_with_the_eight_that_ffmpeg_gives(tmp_path, color_range):
    source = open_source(clip(tmp_path / "a.mkv", codec="ffv1", colorspace=1, color_range=color_range))
    assert np.abs(first(source.native()) - first(source)).max() < 1.5


@pytest.mark.parametrize(("name", "out"), [("a.tif", "b"), ("a.png", "b.mkv"), ("a.tif", "b.mov")])
def test_sixteen_bits_survive_exactly(tmp_path, name, out):
    cv2.imwrite(str(tmp_path / name), DEEP[..., ::-1])
    assert np.array_equal(np.rint(257 * first(copied(tmp_path / name, tmp_path / out, quality="lossless").native())), DEEP)


@pytest.mark.parametrize("name", ["b.webm", "b.gif"])
def test_lost_bits_are_named(tmp_path, caplog, name):
    copied(clip(tmp_path / "a.mov"), tmp_path / name)
    assert "depth of 10 bits" in caplog.text


@pytest.mark.parametrize("codec", ["libvpx", "libvpx-vp9"])
def test_the_alpha_of_webm_is_read_also_after_a_seek_and_from_a_pipe(tmp_path, monkeypatch, codec):
    def without_hidden_frames(out):
        out.streams.video[0].cctx.options = {"auto-alt-ref": "0"}
        return ()

    path = clip(tmp_path / "a.webm", CUTOUT, codec, "yuva420p", add=without_hidden_frames)
    for pixels in (first(open_source(path)), open_source(path).read(2, 3)[0].pixels, piped(path, monkeypatch)):
        assert pixels[:, :40].min() > 250 > pixels[:, 56:].max()


@pytest.mark.parametrize("name", ["b.mov", "b.webm", "b.mkv", "b", "b.apng"])
@pytest.mark.parametrize("layout", ["yuv420p", "yuv420p10le"])
def test_frames_are_written_with_alpha(tmp_path, layout, name):
    write_edited(open_source(clip(tmp_path / "a.mkv", codec="ffv1", layout=layout)), [CUTOUT] * 3, tmp_path / name)
    assert np.abs(first(open_source(tmp_path / name).native()) - CUTOUT.astype(float)).mean((0, 1)).max() < 2


def test_mp4_refuses_a_cutout_and_shows_a_transparent_clip_on_white(tmp_path, caplog):
    source = open_source(clip(tmp_path / "a.mov", CUTOUT, layout="yuva444p10le"))
    with pytest.raises(InputError, match="has no alpha channel"):
        write_edited(source, [CUTOUT] * 3, tmp_path / "b.mp4")
    write_native(source, source.native(), tmp_path / "b.mp4")
    assert first(open_source(tmp_path / "b.mp4"))[:, :40].min() > 250
    assert "b.mp4: leaves out the source's transparency" in caplog.text


@pytest.mark.parametrize("turns", [0, 1])
@pytest.mark.parametrize(("codec", "entry"), [("libx264", b"avc1"), ("prores_ks", b"apch")])
def test_the_crop_and_rotation_of_the_container_apply_to_files_and_pipes(tmp_path, monkeypatch, codec, entry, turns):
    path = clip(tmp_path / "a.mov", codec=codec)
    whole, content = first(open_source(path)), bytearray(path.read_bytes())
    box, place = struct.pack(">I4s8I", 40, b"clap", 64, 1, 48, 1, 4, 1, 2, 1), 0
    for parent in (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd", entry, b"stco"):
        place = content.index(parent, place)
        field = place + 12 if parent == b"stco" else place - 4
        struct.pack_into(">I", content, field, struct.unpack_from(">I", content, field)[0] + len(box))
    place = content.index(entry) + 82
    content[place:place] = box
    if turns:
        struct.pack_into(">9i", content, content.index(b"tkhd") + 44, 0, 1 << 16, 0, -1 << 16, 0, 0, 0, 0, 1 << 30)
    path.write_bytes(content)
    expected = np.rot90(whole[10:58, 20:84], -turns)
    assert open_source(path).size == expected.shape[:2]
    assert np.array_equal(first(open_source(path)), expected)
    assert np.array_equal(piped(path, monkeypatch), expected)


def with_metadata(out):
    tick = Fraction(1, 1000)
    out.metadata.update(timecode="01:00:10:00", creation_time="2024-05-06T07:08:09.000000Z", title="Take 3", location="+48.2+16.4/")
    out.set_chapters(
        [
            {"id": n + 1, "start": 200 * n, "end": 200 * n + 200, "time_base": tick, "metadata": {"title": "abc"[n]}}
            for n in range(3)
        ]
    )
    with av.open(io.BytesIO(b"1\n00:00:00,100 --> 00:00:00,400\nHello\n"), format="srt") as text:
        packet = next(text.demux())
        packet.stream = out.add_stream_from_template(text.streams[0])
    return [packet]


@pytest.mark.parametrize("names", [("b.mkv", "c.mov"), ("b.mov", "c.mp4"), ("b.mp4", "c.mkv"), ("b.mp4", "c.webm")])
def test_a_part_keeps_its_timecode_tags_chapters_and_subtitles(tmp_path, caplog, names):
    copied(clip(tmp_path / "a.mkv", codec="ffv1", layout="yuv420p", count=15, add=with_metadata), tmp_path / names[0])
    copied(f"{tmp_path / names[0]}[7:13]", tmp_path / names[1])
    assert [record.message.rpartition(" ")[2] for record in caplog.records if record.levelname == "WARNING"] == ["location"]
    with av.open(str(tmp_path / names[1])) as result:
        tags = {key.lower(): text for key, text in (result.streams.video[0].metadata | result.metadata).items()}
        assert (tags["timecode"], tags["creation_time"], tags["title"]) == ("01:00:10:07", "2024-05-06T07:08:09.000000Z", "Take 3")
        assert [(each["metadata"]["title"], float(each["start"] * each["time_base"])) for each in result.chapters()] == [
            ("b", 0),
            ("c", 0.12),
        ]
        (line,) = (packet for packet in result.demux(subtitles=0) if b"Hello" in bytes(packet))
        assert (line.pts, float(line.duration * line.time_base)) == (0, 0.12)


@pytest.mark.parametrize(("name", "count"), [("b.mov", 2), ("b.mp4", 1), ("b.mp4", 2)])
def test_even_the_shortest_deep_clip_keeps_its_frames_and_reel_name(tmp_path, name, count):
    def from_a_camera(out):
        out.streams.video[0].metadata.update(timecode="01:00:10:00", reel_name="A001")
        return ()

    assert len(list(copied(clip(tmp_path / "a.mov", count=count, add=from_a_camera), tmp_path / name))) == count
    with av.open(str(tmp_path / name)) as result:
        assert "A001" in [owner.metadata.get("reel_name") for owner in (result, *result.streams)]


def test_what_a_folder_cannot_hold_is_named(tmp_path, caplog):
    copied(clip(tmp_path / "a.mkv", codec="ffv1", add=with_metadata), tmp_path / "b")
    assert "subtitles, chapters, timecode, creation time" in caplog.text


@pytest.mark.parametrize(
    ("start", "count", "expected"),
    [
        ("00:00:59;29", 1, "00:01:00;02"),
        ("00:09:59;29", 1, "00:10:00;00"),
        ("00:01:00;02", 107_892, "01:01:00;02"),
        ("23:59:59:29", 2, "00:00:00:01"),
    ],
)
def test_timecode_counts_dropped_frames_and_midnight(start, count, expected):
    assert later_timecode(start, count, Fraction(30000, 1001)) == expected


@pytest.mark.parametrize(("codec", "options"), [("dpx", {}), ("exr", {"format": "half"}), ("exr", {"format": "float"})])
def test_dpx_and_exr_sequences_are_read_and_keep_their_numbers(tmp_path, codec, options):
    light = (((RAMP / 255 + 0.055) / 1.055) ** 2.4).astype(np.float32)
    frame = av.VideoFrame.from_ndarray(*((DEEP, "rgb48le") if codec == "dpx" else (light, "gbrpf32le")))
    encoder = av.CodecContext.create(codec, "w")
    encoder.height, encoder.width, encoder.pix_fmt, encoder.options = 64, 96, frame.format.name, dict(options)
    content = bytes([*encoder.encode(frame), *encoder.encode(None)][0])
    for number in (1001, 1002, 1003):
        (tmp_path / f"shot.{number}.{codec}").write_bytes(content)
    for where in (tmp_path, tmp_path / f"shot.%04d.{codec}", tmp_path / f"*.{codec}"):
        assert list_sources(where) == [where]
        assert np.abs(first(open_source(where).native()) - RAMP).max() < 0.15
    part = open_source(tmp_path, start="1f")
    write_like(part, part, tmp_path / "out" / "clean.%04d.png")
    assert sorted(path.name for path in tmp_path.glob("out/*.png")) == ["clean.1002.png", "clean.1003.png"]
    (tmp_path / f"shot.1001.{codec}").write_bytes(content[:100])
    with pytest.raises(InputError, match="damaged"):
        open_source(tmp_path)


DPX_TRANSFER_OFFSET = 801
DPX_TRANSFERS = {"printing density": 1, "linear": 2, "logarithmic": 3, "BT.709": 6}


def dpx(transfer, layout="gbrp10le"):
    encoder = av.CodecContext.create("dpx", "w")
    encoder.height, encoder.width, encoder.pix_fmt = 64, 96, layout
    frame = av.VideoFrame.from_ndarray(DEEP, "rgb48le").reformat(format=layout)
    content = bytearray(bytes([*encoder.encode(frame), *encoder.encode(None)][0]))
    content[DPX_TRANSFER_OFFSET] = DPX_TRANSFERS[transfer]
    return bytes(content)


@pytest.mark.parametrize("layout", ["rgb24", "gbrp10le", "rgb48be"])
@pytest.mark.parametrize("transfer", DPX_TRANSFERS)
def test_dpx_is_read_as_it_is_whatever_its_header_says(tmp_path, transfer, layout):
    (tmp_path / "a.dpx").write_bytes(dpx(transfer, layout))
    assert np.abs(first(open_source(tmp_path / "a.dpx")) - RAMP).max() < 2


def test_dpx_in_a_video_is_read_as_it_is_and_its_result_is_not_tagged_as_linear(tmp_path, caplog):
    for number in (1, 2):
        (tmp_path / f"{number}.dpx").write_bytes(dpx("linear"))
    with av.open(str(tmp_path / "%d.dpx")) as frames, av.open(str(tmp_path / "a.mov"), "w") as video:
        stream = video.add_stream_from_template(frames.streams.video[0])
        for packet in frames.demux():
            if packet.size:
                packet.stream = stream
                video.mux(packet)
    for name in ("a.mov", "%d.dpx"):
        assert np.abs(first(open_source(tmp_path / name)) - RAMP).max() < 2
        assert copied(tmp_path / name, tmp_path / "b.mkv", quality="lossless", overwrite=True).color.is_srgb
    assert "linear light" not in caplog.text


def test_a_video_that_is_tagged_as_linear_is_read_so_with_a_warning(tmp_path, caplog):
    source = open_source(clip(tmp_path / "a.mkv", DEEP, "ffv1", "gbrp10le", color_trc=LINEAR, colorspace=0))
    assert all(frame.pixels.mean() > RAMP.mean() + 40 for frame in source)
    assert caplog.text.count("read as linear light") == 1


@pytest.mark.parametrize(("start", "end"), [("1f", "1f"), ("0.08s", "0.04s"), ("5s", None), (None, "0")])
def test_a_time_range_without_frames_is_an_error(tmp_path, start, end):
    with pytest.raises(InputError, match="leaves no frame"):
        open_source(clip(tmp_path / "a.mov"), start=start, end=end)


def test_a_variable_rate_is_known_although_matroska_states_a_constant_one(tmp_path):
    path = write_clip(tmp_path / "a.mkv", smooth_frames(5), pts=[0, 1, 2, 4, 6])
    assert open_source(path).has_variable_rate()
    assert not open_source(path, end="3f").has_variable_rate()


def test_cameras_are_opened_as_macos_and_windows_need_it(monkeypatch):
    devices = [av.DeviceInfo("@mic", "Microphone", False, ["audio"]), av.DeviceInfo("@cam", "Webcam", False, ["video"])]
    monkeypatch.setattr(av, "enumerate_input_devices", lambda _: devices)
    assert cameras.camera_arguments("camera:1", "darwin") == {"file": "1", "format": "avfoundation", "options": {"framerate": "30"}}
    for where, file in (("camera", "video=@cam"), ("camera:Webcam", "video=Webcam"), ("camera:video=Webcam", "video=Webcam")):
        assert cameras.camera_arguments(where, "win32") == {"file": file, "format": "dshow"}
    with pytest.raises(InputError, match=r"no camera 1 here \(cameras: Webcam\)"):
        cameras.camera_arguments("camera:1", "win32")


def test_a_camera_without_a_new_frame_is_asked_again():
    waiting = [2, 1]

    def demux(_):
        if waiting:
            yield waiting.pop()
            raise av.BlockingIOError(11, "try again")

    assert list(cameras._packets(SimpleNamespace(demux=demux), None, threading.Event())) == [1, 2]


@pytest.mark.parametrize(("gamma", "shown"), [(1.0, 188), (1.8, 146), (2.0, 137), (2.2, 128), (0.45, 128)])
def test_the_gamma_of_a_png_is_applied_to_colors_but_not_to_masks(tmp_path, gamma, shown):
    chunks = PngImagePlugin.PngInfo()
    chunks.add(b"gAMA", round(100_000 / gamma).to_bytes(4, "big"))
    for mode, expected in {"RGB": shown, "L": 128}.items():
        Image.new("L", (8, 8), 128).convert(mode).save(tmp_path / "a.png", pnginfo=chunks)
        assert np.abs(images.read_image(tmp_path / "a.png").astype(int) - expected).max() <= 1


def test_the_note_on_converted_colors_names_the_gamma_of_a_png(tmp_path, caplog):
    caplog.set_level(logging.INFO)
    chunks = PngImagePlugin.PngInfo()
    chunks.add(b"gAMA", round(100_000 / 1.8).to_bytes(4, "big"))
    Image.new("RGB", (8, 8), "gray").save(tmp_path / "a.png", pnginfo=chunks)
    images.read_image(tmp_path / "a.png")
    assert caplog.messages == [f"{tmp_path / 'a.png'}: its colors are converted from gamma 1.80 to sRGB"]


def test_frames_that_ffmpeg_takes_from_a_bt709_video_keep_their_levels(tmp_path, caplog):
    caplog.set_level(logging.INFO)
    chunks = PngImagePlugin.PngInfo()
    chunks.add(b"gAMA", (50_994).to_bytes(4, "big"))  # FFmpeg 5.1 writes no cICP that would outrank it
    pixels = RAMP.astype(np.uint8)
    Image.fromarray(pixels).save(tmp_path / "a.png", pnginfo=chunks)
    assert np.array_equal(images.read_image(tmp_path / "a.png"), pixels)
    assert not caplog.messages


@pytest.mark.parametrize("color", [Color(P3), Color(BT2020), Color(transfer=LINEAR)], ids=str)
def test_programs_that_know_only_profiles_see_the_colors_of_our_png(color):
    pixels = RAMP.astype(np.uint8)
    with Image.open(io.BytesIO(images.encode_png(pixels, color=color))) as image:
        seen = ImageCms.profileToProfile(image, io.BytesIO(image.info["icc_profile"]), ImageCms.createProfile("sRGB"))
    assert np.abs(np.array(seen) - color.to_srgb(pixels)).max() <= 2
