"""The timing of GIF, animated WebP and animated PNG, as browsers read it."""

from fractions import Fraction

import numpy as np
import pytest
from PIL import Image, ImageSequence

from vidgen.media.frames import open_sink, open_source

FORMATS = pytest.mark.parametrize("name", ["a.gif", "a.webp", "a.apng"])


def gray(level):
    return np.full((16, 16, 3), level, np.uint8)


def write(path, rate, ticks, **options):
    with open_sink(path, time_base=Fraction(1, rate), frame_rate=Fraction(rate), **options) as sink:
        for index, tick in enumerate(ticks):
            sink.write(gray(8 * index), tick)
    return path


def delays(path):
    with Image.open(path) as image:
        return [frame.convert("RGB").info["duration"] for frame in ImageSequence.Iterator(image)]


@FORMATS
@pytest.mark.parametrize("rate", [15, 24, 50, 60, 120, 240])
def test_an_animation_plays_at_the_speed_of_its_clip(tmp_path, caplog, name, rate):
    found = delays(write(tmp_path / name, rate, range(31)))
    assert min(found) >= 20
    assert sum(found) == pytest.approx(31_000 / rate, abs=15 if rate > 50 else 5)
    assert (len(found) < 31) == ("some are left out" in caplog.text) == (rate > 50)


@FORMATS
def test_a_pause_after_a_short_frame_shows_its_own_picture(tmp_path, name):
    path = write(tmp_path / name, 200, [0, 10, 11, 210, 220])
    assert delays(path) == [50, 1000, 50]
    assert open_source(path).read(1, 2)[0].pixels.mean() == pytest.approx(16, abs=2)


@pytest.mark.parametrize("rate", [15, 24, 30])
def test_a_gif_is_read_at_the_rate_that_it_was_written_with(tmp_path, rate):
    assert open_source(write(tmp_path / "a.gif", rate, range(rate))).frame_rate == rate


@pytest.mark.parametrize(("stated", "starts"), [(0, [0, 100, 200, 300]), ([30, 0, 0, 70], [0, 30, 130, 230])])
def test_a_frame_without_a_delay_lasts_as_long_as_in_a_browser(tmp_path, stated, starts):
    first, *rest = (Image.fromarray(gray(level)) for level in (0, 50, 100, 150))
    first.save(tmp_path / "a.gif", save_all=True, append_images=rest, duration=stated)
    source = open_source(tmp_path / "a.gif")
    assert [1000 * frame.pts * source.time_base for frame in source] == starts
    assert [frame.pixels.mean() for frame in source] == [0, 50, 100, 150]


@FORMATS
@pytest.mark.parametrize("num_frames", [1, 1_000_000])
def test_a_huge_animation_is_announced_with_its_first_frame(tmp_path, caplog, name, num_frames):
    write(tmp_path / name, 25, [0], num_frames=num_frames)
    assert ("frames of 16x16 may take" in caplog.text) == (num_frames > 1)


def test_a_lossless_webp_is_exact(tmp_path):
    frames = np.random.default_rng(0).integers(0, 255, (2, 16, 16, 3), np.uint8)
    with open_sink(tmp_path / "a.webp", time_base=Fraction(1), frame_rate=Fraction(1), quality="lossless") as sink:
        for index, frame in enumerate(frames):
            sink.write(frame, index)
    assert np.array_equal([frame.pixels for frame in open_source(tmp_path / "a.webp")], frames)


@pytest.mark.parametrize("name", ["a.webp", "a.apng"])
def test_an_animation_that_loses_its_transparency_says_so(tmp_path, caplog, name):
    caplog.set_level("INFO")
    first, second = (Image.new("RGBA", (16, 16), (level, 0, 0, 128)) for level in (0, 200))
    first.save(tmp_path / name, save_all=True, append_images=[second], duration=50)
    assert len(list(open_source(tmp_path / name))) == 2
    assert caplog.messages == [f"{tmp_path / name}: transparent parts are shown on white"]
