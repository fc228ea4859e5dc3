"""What a video states besides its frames is kept, or its loss is refused."""

import shutil
import subprocess
from fractions import Fraction

import av
import numpy as np
import pytest
from av.stream import Disposition

from tests.media_clips import smooth_frames, write_clip
from vidgen.errors import InputError
from vidgen.media import tracks
from vidgen.media.anonymity import anonymized
from vidgen.media.frames import open_source, write_native
from vidgen.media.planning import Request, default_suffix
from vidgen.media.presentation import with_fields

MASTERING = "G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(40000000,50)"
HDR10 = f"mastering-display={MASTERING}:cll=4000,400:transfer=smpte2084:colorprim=bt2020"
needs_ffprobe = pytest.mark.skipif(shutil.which("ffprobe") is None, reason="needs ffprobe")


def video(path, codec="libx264", layout="yuv420p", options=None, size=(64, 96), num_tracks=1, **settings):
    with av.open(str(path), "w") as file:
        streams = [file.add_stream(codec, rate=25, options=dict(options or {})) for _ in range(num_tracks)]
        for stream in streams:
            stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = *size, layout
            for name, value in settings.items():
                setattr(stream.cctx, name, value)
        for pixels in [*smooth_frames(4, *size), None]:
            for stream in streams:
                frame = None if pixels is None else av.VideoFrame.from_ndarray(pixels, "rgb24").reformat(format=layout)
                is_top_first = frame is not None and "tff" in str(options)  # x264 takes the order from each frame
                file.mux(stream.encode(with_fields(frame, "tff") if is_top_first else frame))
    return open_source(path)


def copied(source, out, **wishes):
    write_native(source, source.native(), out, Request(**wishes))
    return open_source(out)


def presentation(source):
    return tracks.read_contents(source.origin).presentation


@pytest.mark.parametrize("quality", ["good", "lossless"])
@pytest.mark.parametrize("name", ["b.mp4", "b.mov", "b.mkv"])
@pytest.mark.parametrize(
    ("parameters", "layout", "stated"),
    [
        ("tff=1", "yuv420p", {"field_order": "tff"}),
        ("bff=1", "yuv422p10le", {"field_order": "bff"}),
        ("frame-packing=4", "yuv420p", {"stereo": "top_bottom"}),
        (HDR10, "yuv422p10le", {"mastering_display": MASTERING, "light_levels": "4000,400"}),
    ],
    ids=["tff", "bff", "3D", "HDR10"],
)
@pytest.mark.mostly_long
def test_what_tells_a_player_how_to_show_a_clip_is_kept(tmp_path, parameters, layout, stated, name, quality):
    source = video(tmp_path / "a.mp4", layout=layout, options={"x264-params": parameters})
    result = presentation(copied(source, tmp_path / name, quality=quality))
    assert {key: value for key, value in vars(result).items() if value} == stated


@needs_ffprobe
@pytest.mark.long
@pytest.mark.parametrize(
    ("parameters", "line"),
    [("bff=1", "interlaced_frame=1\ntop_field_first=0"), ("tff=1", "top_field_first=1"), (HDR10, "max_content=4000")],
)
def test_ffprobe_finds_it_too(tmp_path, parameters, line):
    copied(video(tmp_path / "a.mp4", layout="yuv420p10le", options={"x264-params": parameters}), tmp_path / "b.mp4")
    assert line in subprocess.check_output(["ffprobe", "-v", "error", "-show_frames", tmp_path / "b.mp4"], text=True)


def test_fields_are_kept_at_a_height_like_that_of_ntsc(tmp_path):
    source = video(tmp_path / "a.mp4", layout="yuv422p", options={"x264-params": "bff=1"}, size=(54, 96))
    assert presentation(copied(source, tmp_path / "b.mp4")).field_order == "bff"


def test_a_loss_that_nobody_expects_is_refused_with_both_ways_on(tmp_path, caplog):
    source = video(tmp_path / "a.mp4", options={"x264-params": "tff=1"})
    with pytest.raises(InputError, match=r"b\.webm would lose its field order") as refusal:
        copied(source, tmp_path / "b.webm")
    assert refusal.value.hint == "write .mp4, which keeps it, or accept the loss with `allow_loss`"
    assert not (tmp_path / "b.webm").exists()
    copied(source, tmp_path / "b.webm", allow_loss=True)
    copied(source, tmp_path / "b.gif")
    assert caplog.messages == [f"{tmp_path / name}: leaves out the source's field order" for name in ("b.webm", "b.gif")]


@pytest.mark.parametrize(("name", "out"), [("a.mp4", "b.mkv"), ("a.mkv", "b.mp4")])
def test_a_second_video_track_is_kept_unless_it_would_show_what_is_hidden(tmp_path, name, out):
    source = video(tmp_path / name, num_tracks=2)
    copied(source, tmp_path / out)
    with av.open(str(tmp_path / name)) as before, av.open(str(tmp_path / out)) as after:
        assert np.array_equal(*([frame.to_ndarray() for frame in file.decode(video=1)] for file in (before, after)))
        assert [bool(stream.disposition & Disposition.default) for stream in after.streams] == [True, False]
    with pytest.raises(InputError, match="would lose its further video track"):
        copied(anonymized(source), tmp_path / "c.mkv")
    copied(anonymized(source), tmp_path / "c.mkv", allow_loss=True)
    with av.open(str(tmp_path / "c.mkv")) as file:
        assert len(file.streams) == 1


def test_attachments_choose_matroska_and_stay_out_of_an_anonymized_result(tmp_path):
    with av.open(str(video(tmp_path / "a.mp4").path)) as plain, av.open(str(tmp_path / "a.mkv"), "w") as file:
        stream = file.add_stream_from_template(plain.streams[0])
        file.add_attachment("font.ttf", "font/ttf", b"glyphs")
        for packet in (packet for packet in plain.demux() if packet.size):
            packet.stream = stream
            file.mux(packet)
    source = open_source(tmp_path / "a.mkv")
    assert default_suffix(source, Request()) == ".mkv"
    for clip, name, contents in ((source, "b.mkv", [b"glyphs"]), (anonymized(source), "c.mkv", [])):
        with av.open(str(copied(clip, tmp_path / name).path)) as file:
            assert [stream.data for stream in file.streams.attachments] == contents


def test_the_timecode_of_mpeg2_is_kept(tmp_path):
    copied(video(tmp_path / "a.mpg", "mpeg2video", options={"gop_timecode": "10:00:00:00"}), tmp_path / "b.mov")
    with av.open(str(tmp_path / "b.mov")) as file:
        assert file.streams.video[0].metadata["timecode"] == "10:00:00:00"


@pytest.mark.parametrize(
    ("name", "quality"),
    [
        *((name, "good") for name in ("b.mp4", "b.mkv", "b.webm", "b.gif", "b", "%d.exr")),
        ("b.mkv", "lossless"),
        ("b.mov", "lossless"),
    ],
)
@pytest.mark.parametrize("layout", ["yuv420p", "rgba"])
@pytest.mark.mostly_long
def test_wide_pixels_look_the_same_in_every_format(tmp_path, layout, name, quality):
    source = video(tmp_path / "a.mov", "png" if layout == "rgba" else "libx264", layout, sample_aspect_ratio=Fraction(4, 3))
    assert copied(source, tmp_path / "out" / name, quality=quality).displayed_size == (64, 128)


@pytest.mark.parametrize(("name", "codec", "size"), [("a.dv", "dvvideo", (576, 720)), ("a.h264", "libx264", (64, 96))])
def test_ffmpeg_identifies_a_file_whatever_its_name(tmp_path, name, codec, size):
    source = open_source(video(tmp_path / name, codec, size=size).path.rename(tmp_path / "capture.bin"))
    assert (len(list(source)), source.frame_rate, source.size) == (4, 25, size)


def test_an_alpha_channel_that_hides_nothing_needs_no_other_format(tmp_path):
    source = open_source(write_clip(tmp_path / "a.gif", smooth_frames(3), codec="gif", pixel_format="rgb8"))
    assert source.color.has_alpha
    assert default_suffix(source, Request()) == ".mp4"


def test_sound_that_must_be_converted_is_refused_if_it_is_damaged(tmp_path):
    path = write_clip(tmp_path / "a.mp4", smooth_frames(12), with_sound=True)
    with av.open(str(path)) as file:
        place, size = [(packet.pos, packet.size) for packet in file.demux(audio=0)][3]
    content = path.read_bytes()
    path.write_bytes(content[:place] + bytes(size) + content[place + size :])
    with pytest.raises(InputError, match="would lose its damaged parts of the sound"):
        copied(open_source(path), tmp_path / "b.webm")
    assert copied(open_source(path), tmp_path / "b.webm", allow_loss=True).audio is not None


def test_the_chroma_of_broadcast_video_with_8_bits_is_kept_by_default(tmp_path):
    source = video(tmp_path / "a.mov", "mpeg2video", "yuv422p")
    assert default_suffix(source, Request()) == ".mov"
    assert [copied(source, tmp_path / name).color.chroma for name in ("b.mov", "b.mkv", "b.mp4")] == ["422", "422", "420"]
