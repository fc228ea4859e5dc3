"""What goes in comes out: each command that makes a clip of a clip, on each format. One line names what a format lacks."""

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import av
import numpy as np
import OpenEXR
import pytest
import torch

from tests import footage
from tests.footage import BT2020, HLG, LAMP, P3, lit, read_exr, shot, with_alpha, write_exr, write_pngs, write_video
from tests.paired_scenes import panning, write_frames, write_pairs
from vidgen import train
from vidgen.app import cli
from vidgen.editing.stylization import correction
from vidgen.media.conversion import log_once
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.models.weights.files import pack
from vidgen.models.weights.model_file import read_card

pytestmark = pytest.mark.long


class Format(NamedTuple):
    """A source, an output, and what that output has. Warnings are given by a few of their words."""

    write: Callable[[], object]
    out: str
    codec: str
    bits: int
    tags: tuple[int, int] = (1, 1)
    warnings: tuple[str, ...] = ()
    is_transparent: bool = False


def video(*arguments, frames=None, **tags):
    return lambda: write_video(Path("in.mov"), shot() if frames is None else frames, *arguments, **tags)


WIDE, HDR = {"color_primaries": P3, "color_trc": 1}, {"color_primaries": BT2020, "color_trc": HLG}
CUTOUT = with_alpha(shot())
PRORES_4444 = video("prores_ks", "yuva444p10le", frames=CUTOUT)
TEN_OF_TWELVE = "depth of 12 bits"
"""FFmpeg decodes ProRes 4444 with 12 bits, but encodes it with 10."""
FORMATS = {
    "H.264": Format(video("libx264", "yuv420p"), "out.mp4", "h264", 8),
    "H.264 in P3": Format(video("libx264", "yuv420p", **WIDE), "out.mp4", "h264", 8, (P3, 1)),
    "ProRes 422": Format(video(), "out.mov", "prores", 10),
    "HLG": Format(video(**HDR), "out.mp4", "hevc", 10, (BT2020, HLG), ("chroma of 4:2:2",)),
    "ProRes 4444": Format(PRORES_4444, "out.mov", "prores", 12, (1, 1), (TEN_OF_TWELVE,), True),
    "ProRes to WebM": Format(video(), "out.webm", "vp9", 8, warnings=("depth of 10 bits",)),
    "ProRes to frames": Format(video(), "out/%04d.png", "png", 16, warnings=("sound, timecode",)),
    "PNG with alpha": Format(lambda: write_pngs("in", CUTOUT, np.uint8), "out/%04d.png", "png", 8, is_transparent=True),
    "PNG of 16 bits": Format(lambda: write_pngs("in", shot()), "out/%04d.png", "png", 16),
    "DPX": Format(lambda: footage.write_dpx("in", shot()), "out/%04d.png", "png", 16),
    "DPX to DPX": Format(lambda: footage.write_dpx("in", shot()), "out/%04d.dpx", "dpx", 10),
    "TIFF": Format(lambda: write_pngs("in", CUTOUT), "out/%04d.tif", "tiff", 16, is_transparent=True),
    "PPM": Format(lambda: write_pngs("in", shot()), "out/%04d.ppm", "ppm", 16),
    "EXR to PNG": Format(lambda: write_exr("in", lit(shot())), "out/%04d.png", "png", 16, warnings=("highlights above white",)),
    "EXR": Format(lambda: write_exr("in", lit(CUTOUT)), "out/%04d.exr", "exr", 16, is_transparent=True),
}
COMMANDS = {
    "translate": "translate {model} {clip} --backend torch --smoothing 0",
    "smoothed": "translate {model} {clip} --backend torch --smoothing 0.1",
    "keyframes": "keyframes {clip} key.png --at 0f --method correction",
    "deflicker": "deflicker {clip}",
    "edit": "edit {clip} masks --blur 1",
}


@pytest.fixture(scope="module")
def identity(tmp_path_factory):
    """A model of paired video that changes nothing."""
    folder = tmp_path_factory.mktemp("identity")
    sets = ["model.generator.channels=[16, 24]", "model.num_input_frames=1", "data.crop_width=32", "data.crop_height=32"]
    train(write_pairs(folder / "pairs", panning(8) // 2, panning(8)), folder / "run", sets=sets, steps=1)
    card, weights, _ = read_card(folder / "run")
    untrained = {name: torch.clone(value) for name, value in card.build().state_dict().items()}
    (folder / "identity.safetensors").write_bytes(pack(untrained, weights.metadata))
    return folder / "identity.safetensors"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def run(identity, capsys, monkeypatch):
    """Run a command so that it changes next to nothing, and return its warnings and errors."""
    monkeypatch.setattr(correction, "trained_in", lambda *_, **__: identity)

    def command(line, out, *options, code=0):
        clip = "in.mov" if Path("in.mov").exists() else "in"
        if "key.png" in line:
            write_png(Path("key.png"), shown(clip, on_white="depth,color" in options))
        if "masks" in line:
            masks = np.zeros((footage.NUM_FRAMES, 64, 96), np.uint8)
            masks[:, 44:52, 36:44] = 1
            write_frames(Path("masks"), masks)
        capsys.readouterr()
        log_once.cache_clear()
        assert cli.main([*line.format(model=identity, clip=clip).split(), *(["-o", out] if out else []), *options]) == code
        messages = capsys.readouterr().err.splitlines()
        return [text for text in messages if text.startswith(("warning", "error")) and "numbered differently" not in text]

    return command


def shown(clip, *, on_white):
    source = open_source(clip)
    if on_white:
        return next(iter(source)).pixels
    return np.rint(source.color.to_srgb(next(iter(source.native())).pixels[..., :3])).clip(0, 255).astype(np.uint8)


def native(where):
    return np.array([frame.pixels for frame in open_source(where).native()], np.float32)


def codec_of(out):
    with av.open(str(min(Path("out").glob("[0-9]*"))) if "%" in out else out) as file:
        return file.streams.video[0].cctx.name


def assert_tracks_are_kept(out):
    with av.open(out) as file:
        assert len(file.streams.audio) == 1
        assert footage.TIMECODE in [text for part in (file, *file.streams) for text in part.metadata.values()]


def assert_warnings(found, expected):
    assert len(found) == len(expected), found
    assert all(any(words in warning for warning in found) for words in expected), found


@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize("command", COMMANDS)
def test_a_result_has_what_its_source_has(run, command, name):
    case = FORMATS[name]
    source = case.write()
    assert_warnings(run(COMMANDS[command], case.out), case.warnings)

    color = open_source(case.out).color
    assert (codec_of(case.out), color.bits, (color.primaries, color.transfer)) == (case.codec, case.bits, case.tags)
    before, after = native(source), native(case.out)
    assert after.shape == before.shape
    assert np.abs(after - before.clip(max=None if case.codec == "exr" else 255))[:, :40].mean() < 2.5
    if case.bits > 8:
        assert np.mean(np.abs(after - after.round())[:, 24:40, :64, :3] > 0.1) > 0.3, "levels between those of 8 bits"
    if "%" not in case.out:
        assert_tracks_are_kept(case.out)
    elif source == "in":
        assert [file.stem for file in sorted(Path("out").glob("[0-9]*"))] == ["1001", "1002", "1003"]
    if case.codec == "exr":
        assert read_exr("out")[:, :40] == pytest.approx(read_exr("in")[:, :40], rel=0.1, abs=0.02)


@pytest.mark.parametrize(
    ("name", "default"),
    [("H.264", ".mp4"), ("HLG", ".mov"), ("ProRes 4444", ".mkv"), ("PNG with alpha", ".png"), ("DPX", ".dpx"), ("EXR", ".exr")],
)
@pytest.mark.parametrize("command", ["translate", "keyframes", "deflicker", "edit"])
def test_the_default_output_loses_nothing(run, command, name, default):
    source = open_source(FORMATS[name].write())
    assert_warnings(run(COMMANDS[command], None), [])
    (out,) = (path for path in Path().glob("in-*") if path.suffix not in (".json", ".safetensors"))
    result = open_source(out)
    assert result.paths[0].suffix == (".mov" if (command, name) == ("edit", "H.264") else default)
    assert (result.color.bits, result.color.transfer) == (source.color.bits, source.color.transfer)
    assert result.is_transparent() == source.is_transparent()


@pytest.mark.parametrize("name", ["ProRes 4444", "PNG with alpha"])
@pytest.mark.parametrize("command", ["translate", "keyframes", "edit"])
def test_keep_without_alpha_shows_transparent_parts_on_white(run, command, name):
    FORMATS[name].write()
    assert_warnings(run(COMMANDS[command], FORMATS[name].out, "--keep", "depth,color"), ["transparency"])
    result = native(FORMATS[name].out)
    assert result.shape[3] == 3
    assert result[:, :, 90:].min() > 250


@pytest.mark.parametrize("command", ["translate", "keyframes", "edit"])
def test_a_container_without_alpha_refuses_to_keep_it(run, command):
    FORMATS["ProRes 4444"].write()
    assert_warnings(run(COMMANDS[command], "out.mp4", "--keep", "alpha", code=2), [".mp4 has no alpha channel"])
    assert not Path("out.mp4").exists()


@pytest.mark.parametrize("first", [shot()[0], np.insert(shot()[0], 3, 1, axis=2)], ids=["RGB", "opaque RGBA"])
def test_alpha_that_begins_in_a_later_frame_is_kept(run, first):
    write_pngs("in", [first, *CUTOUT[1:]], np.uint8)
    assert_warnings(run(COMMANDS["translate"], "out/"), [])
    assert np.array_equal(native("out[1:]"), native("in[1:]"))


def test_a_model_that_draws_anew_keeps_everything_unless_it_is_told_to_keep_less(run):
    write_video(Path("in.mov"), CUTOUT, "prores_ks", "yuva444p10le", **HDR)
    run("keyframes {clip} key.png --at 0f --method strokes --steps 1", "painted.mov")
    line = "translate painted.look.safetensors {clip} --backend torch --smoothing 0"

    assert_warnings(run(line, "plain.mov", "--keep", "alpha"), ["colors outside sRGB, depth of 12 bits"])
    assert open_source("plain.mov").color.is_srgb
    assert_tracks_are_kept("plain.mov")

    assert_warnings(run(line, "kept.mov"), [TEN_OF_TWELVE])
    assert open_source("kept.mov").color == open_source("in.mov").color
    assert np.abs(native("kept.mov") - native("in.mov"))[..., 3].max() < 1
    kept, plain = (shown(name, on_white=True)[:, :32].mean((0, 1)) for name in ("kept.mov", "plain.mov"))
    assert kept == pytest.approx(plain, abs=2)


@pytest.mark.parametrize("edit", ["--move 1:40,20", "--copy 1:40,20"])
def test_a_moved_lamp_keeps_its_light_and_its_fine_levels(edit):
    light = lit(shot())
    light[:, *LAMP] = np.linspace(4, 8, 24)[:, None]
    masks = np.zeros((footage.NUM_FRAMES, 64, 96), np.uint8)
    masks[:, 2:22, 2:30] = 1
    write_exr("in", light), write_frames(Path("masks"), masks)
    assert cli.main(["edit", "in", "masks", *edit.split(), "-o", "out/"]) == 0
    result = read_exr("out")
    assert result[:, 26:38, 46:66] == pytest.approx(light[:, 6:18, 6:26], rel=0.01)
    assert (result[:, *LAMP].max() < 1) == edit.startswith("--move")


def test_a_bright_sky_goes_on_behind_a_removed_object():
    light, masks = np.full((footage.NUM_FRAMES, 64, 96, 3), 3.0), np.zeros((footage.NUM_FRAMES, 64, 96), np.uint8)
    light[:, 24:40, 40:56], masks[:, 24:40, 40:56] = 0.1, 1
    write_exr("in", light), write_frames(Path("masks"), masks)
    assert cli.main(["edit", "in", "masks", "--remove", "1", "-o", "out/"]) == 0
    assert read_exr("out") == pytest.approx(3, rel=0.1)


def test_alpha_follows_a_moved_object():
    frames, masks = np.insert(shot(), 3, 0, axis=3), np.zeros((footage.NUM_FRAMES, 64, 96), np.uint8)
    frames[:, 24:40, 16:32, 3] = masks[:, 24:40, 16:32] = 1
    write_pngs("in", frames, np.uint8), write_frames(Path("masks"), masks)
    assert cli.main(["edit", "in", "masks", "--move", "1:40,0", "-o", "out/"]) == 0
    result = native("out")
    assert result[:, :, :48, 3].max() == 0
    assert np.abs(result[:, 26:38, 58:70] - native("in")[:, 26:38, 18:30]).max() <= 2


def test_a_lamp_shines_on_after_a_new_grade(run):
    write_exr("in", lit(shot()))
    write_png(Path("graded.png"), (shown("in", on_white=True) * 0.9).astype(np.uint8))
    run("keyframes {clip} graded.png --at 0f --method strokes --steps 1", "out/")
    assert read_exr("out")[0, 8:16, 8:24].min() > 5


def test_each_clip_of_a_batch_gets_a_format_that_fits():
    Path("clips").mkdir()
    write_video(Path("clips/plain.mov"), shot(), "libx264", "yuv420p"), write_video(Path("clips/deep.mov"), shot())
    write_video(Path("clips/camera.mp4"), shot(), "libx264", "yuv422p10le")
    write_exr("clips/lit", lit(shot()))
    assert cli.main(["deflicker", "clips", "-o", "out"]) == 0
    assert [Path("out", name).is_file() for name in ("plain.mp4", "deep.mov", "lit/shot.1001.exr")] == [True] * 3
    (camera,) = Path("out").glob("camera.m??")
    assert open_source(camera).color.chroma == open_source("clips/camera.mp4").color.chroma


def test_a_loop_keeps_its_highlights_and_refuses_to_lose_transparency(capsys):
    write_exr("lit", lit(np.concatenate([shot(8), shot(8)[::-1]] * 2)))
    assert cli.main(["animate", "lit", "--loop"]) == 0
    assert read_exr("lit-loop").max() == pytest.approx(8, rel=0.05)
    write_pngs("in", CUTOUT, np.uint8)
    assert cli.main(["animate", "in", "--loop"]) == 2
    assert "would lose its transparency" in capsys.readouterr().err


def test_side_by_side_has_8_bits_and_says_so(run):
    FORMATS["ProRes 422"].write()
    assert_warnings(run(COMMANDS["translate"], "out.mov", "--side-by-side"), ["depth of 10 bits"])
    assert_tracks_are_kept("out.mov")
    assert_warnings(run(COMMANDS["translate"], "b.mov", "--side-by-side", "--keep", "depth", code=2), ["side by side"])


def test_colors_outside_srgb_pass_through_a_model(run):
    frames = shot()
    frames[:, *LAMP] = 0.1, 0.8, 0.1
    write_video(Path("in.mov"), frames, color_primaries=BT2020, color_trc=1)
    assert_warnings(run(COMMANDS["translate"], "out.mkv", "--quality", "lossless"), [])
    assert np.abs(native("out.mkv") - native("in.mov")).max() < 1


@pytest.mark.parametrize("command", ["translate", "keyframes", "deflicker", "edit"])
def test_nan_is_replaced_and_negative_light_is_kept(run, command):
    light = lit(shot())
    light[:, 30, 50], light[:, 10, 10], light[:, 24:32, 70:90, 2] = np.nan, np.inf, -0.05
    write_exr("in", light, np.float32)
    assert_warnings(run(COMMANDS[command], "out/%04d.exr"), ["NaN or infinite"])
    result = read_exr("out")
    assert np.isfinite(result).all()
    assert result[:, 10, 10] == pytest.approx(8, rel=0.05)
    assert result[:, 26:30, 74:86, 2] == pytest.approx(-0.05, rel=0.3)


def test_exr_keeps_its_attributes_and_its_further_channels(run):
    timecode = OpenEXR.TimeCode()
    timecode.hours, timecode.frame = 1, 7
    write_exr("in", lit(shot()), channels={"Z": np.ones((64, 96), np.float32)}, timeCode=timecode, owner="A001")
    assert_warnings(run(COMMANDS["translate"], "out/%04d.exr"), [])
    result = OpenEXR.File("out/1001.exr")
    assert (result.header()["owner"], result.header()["timeCode"].hours, result.header()["timeCode"].frame) == ("A001", 1, 7)
    assert (result.channels()["Z"].pixels == 1).all()
    assert_warnings(run(COMMANDS["translate"], "frames/%04d.png"), ["highlights above white"])
    assert_warnings(run(COMMANDS["edit"], "blurred/", code=2), ["would lose its channels Z"])
    run(COMMANDS["edit"], "blurred/", "--allow-loss")
    assert list(OpenEXR.File("blurred/shot.1001.exr").channels()) == ["RGB"]


@pytest.mark.parametrize("command", ["translate", "keyframes", "deflicker", "edit"])
def test_damaged_frames_are_refused_unless_they_are_accepted(run, command):
    path = write_video(Path("in.mov"), shot())
    with av.open(str(path)) as file:
        place, size = [(packet.pos, packet.size) for packet in file.demux(video=0)][1]
    content = path.read_bytes()
    path.write_bytes(content[:place] + bytes(size) + content[place + size :])
    assert_warnings(run(COMMANDS[command], "out.mov", code=2), ["damaged after 0.00 s"])
    assert_warnings(run(COMMANDS[command], "out.mov", "--allow-truncated"), ["the frames that can be decoded are used"])
    assert open_source("out.mov").count() == footage.NUM_FRAMES
