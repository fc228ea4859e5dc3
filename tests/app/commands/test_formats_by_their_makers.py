"""Each command on files that FFmpeg and OpenImageIO have made. ffprobe and OpenImageIO must say the same of its result."""

import json
import shutil
import subprocess
from pathlib import Path

import numpy as np
import OpenImageIO as oiio  # noqa: N813
import pytest

from tests.app.commands.test_footage_formats import COMMANDS, folder, identity, run  # noqa: F401
from tests.footage import NUM_FRAMES, shot

pytestmark = [pytest.mark.long, pytest.mark.skipif(shutil.which("ffprobe") is None, reason="needs FFmpeg's programs")]

HDR10 = "log-level=none:master-display=G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(10000000,1):max-cll=1000,400"
VIDEOS = {
    "MPEG-2": (
        "-c:v mpeg2video -q 1 -flags +ildct -vf setfield=tff,setsar=16/15 -aspect 4:3 -timecode 10:00:00:00 -f mov",
        "out.mov",
    ),
    "ProRes": (
        "-c:v prores_ks -pix_fmt yuv422p10le -flags +ildct -vf setfield=bff,setsar=2 -timecode 09:59:59:23 -f mov",
        "out.mov",
    ),
    "HDR10": (
        f"-c:v libx265 -pix_fmt yuv420p10le -vf setparams=color_trc=16:color_primaries=9 -x265-params {HDR10} -f mp4",
        "out.mp4",
    ),
    "3D": ("-pix_fmt yuv420p -metadata:s:v stereo_mode=left_right -f matroska", "out.mkv"),
    "raw H.264": ("-pix_fmt yuv420p -vf setsar=4/3 -f h264", "out.mkv"),
}
TIMECODE = ("timecode", (0x01001007, 0))
LAYERS = ("beauty.red", "beauty.green", "beauty.blue", "depth.Z")
STILLS = {
    "OpenEXR": ("exr", "half", LAYERS, {"compression": ("dwaa",), "PixelAspectRatio": (2.0,), "smpte:TimeCode": TIMECODE}),
    "DPX": ("dpx", "uint16", "RGB", {"oiio:BitsPerSample": (10,), "PixelAspectRatio": (2.0,), "smpte:TimeCode": TIMECODE}),
    "TIFF": ("tif", "uint16", "RGB", {"XResolution": (300.0,), "PixelAspectRatio": (2.0,), "Artist": ("A. Name",)}),
    "PPM": ("ppm", "uint16", "RGB", {}),
}
CHECKED = {name: COMMANDS[name] for name in ("translate", "keyframes", "deflicker")} | {"edit": "edit {clip} masks --remove 1"}


def write_video(options):
    raw = "-f rawvideo -pix_fmt rgb24 -s 96x64 -r 25 -i -"
    subprocess.run(f"ffmpeg -v error {raw} {options} in.mov".split(), input=(255 * shot()).astype(np.uint8).tobytes(), check=True)


def probed(name):
    found = json.loads(
        subprocess.check_output(f"ffprobe -v error -of json -select_streams v -show_streams -show_frames {name}".split())
    )
    stream, frame = found["streams"][0], found["frames"][0]
    side_data = {key: value for each in (stream, frame) for item in each.get("side_data_list", ()) for key, value in item.items()}
    return {
        "frames": len(found["frames"]),
        "is deep": "10" in stream["pix_fmt"],
        "is PQ": stream.get("color_transfer") == "smpte2084",
        "timecode": stream.get("tags", {}).get("timecode"),
        **{key: stream.get(key, "1:1") for key in ("width", "height", "sample_aspect_ratio")},
        **{key: frame[key] for key in ("interlaced_frame", "top_field_first")},
        **{key: side_data.get(key) for key in ("max_content", "max_luminance", "type")},
    }


def described(path, attributes):
    image = oiio.ImageBuf(str(path))
    spec = image.spec()
    stated = {name: spec.getattribute(name) for name in attributes if name != "compression"}
    return (spec.channelnames, str(spec.format), spec.width, spec.height, stated), image.get_pixels("float")


@pytest.mark.parametrize("name", VIDEOS)
@pytest.mark.parametrize("command", CHECKED)
def test_ffprobe_says_the_same_of_a_video(run, command, name):  # noqa: F811
    options, out = VIDEOS[name]
    write_video(options)
    assert not any("leaves out" in line for line in run(CHECKED[command], out))
    assert probed(out) == probed("in.mov")


@pytest.mark.parametrize("name", STILLS)
@pytest.mark.parametrize("command", CHECKED)
def test_openimageio_says_the_same_of_stills(run, command, name):  # noqa: F811
    suffix, kind, channels, attributes = STILLS[name]
    spec = oiio.ImageSpec(96, 64, len(channels), kind)
    spec.channelnames, spec.alpha_channel = tuple(channels), -1
    for key, value in attributes.items():
        spec.attribute(key, *value)
    Path("in").mkdir()
    for index, frame in enumerate(shot()):
        image = oiio.ImageBuf(spec)
        image.set_pixels(oiio.ROI(), np.dstack([frame, 9 * frame])[..., : len(channels)].astype(np.float32))
        assert image.write(f"in/{index:04d}.{suffix}")
    line = CHECKED[command].replace("--remove 1", "--move 1:4,0") if name == "OpenEXR" else CHECKED[command]  # Z would show it
    assert run(line, f"out/%04d.{suffix}") == []
    (stated, before), (kept, after) = (described(Path(side, f"0001.{suffix}"), attributes) for side in ("in", "out"))
    assert kept == stated
    assert np.median(np.abs(after - before)) < 0.01


@pytest.mark.parametrize("suffix", ["exr", "dpx"])
def test_the_timecode_of_a_video_counts_on_in_its_frames(run, suffix):  # noqa: F811
    write_video("-c:v prores_ks -timecode 09:59:59:23 -f mov")
    assert not any("timecode" in line for line in run(COMMANDS["deflicker"], f"out/%04d.{suffix}", "--start", "1f"))
    stated = [oiio.ImageBuf(str(path)).spec().getattribute("smpte:TimeCode")[0] for path in sorted(Path("out").glob(f"*.{suffix}"))]
    assert stated == [0x09595924, *range(0x10000000, 0x10000000 + NUM_FRAMES - 2)]
