"""An output that is replayed from its journal equals one that was written in one go."""

from fractions import Fraction

import numpy as np
import pytest

from vidgen.media.color import Color
from vidgen.media.frames import open_sink, open_source
from vidgen.media.journal import read_journal, write_journal

SIZE = (33, 48)
TIMES = [0, 1, 2, 3, 4, 5, 6, 20, 30, 31, 32, 33, 34]


def write(sink, indices):
    for index in indices:
        sink.write(np.full((*SIZE, 3), 15 * index, np.uint8), TIMES[index])


@pytest.mark.parametrize(
    "name", ["good.mp4", "lossless.mov", "good.mkv", "lossless.mkv", "good.webm", "good.gif", "good.apng", "good"]
)
def test_a_replayed_output_has_the_same_frames_and_times(tmp_path, name):
    options = {"time_base": Fraction(1, 25), "frame_rate": Fraction(25), "quality": name.partition(".")[0]}
    for run in ("whole", "resumed"):
        with open_sink(tmp_path / run / name, **options) as sink:
            for start in (0, 6):
                if (run, start) == ("resumed", 0):
                    sink.replay(read_journal(tmp_path / "0"), SIZE)
                    continue
                with write_journal(tmp_path / str(start)) as journal, sink.recording(journal):
                    write(sink, range(start, start + 6))
            write(sink, [12])
        assert sink.num_frames == len(TIMES)
    whole, resumed = (open_source(tmp_path / run / name) for run in ("whole", "resumed"))
    assert np.array_equal([frame.pixels for frame in whole], [frame.pixels for frame in resumed])
    assert [frame.pixels.mean() for frame in resumed] == pytest.approx(range(0, 195, 15), abs=3)
    assert [frame.pts * resumed.time_base * 25 for frame in resumed] == (TIMES if resumed.has_clock else list(range(13)))


@pytest.mark.parametrize("name", ["a.mov", "a.mkv", "frames", "%d.exr"])
def test_frames_with_depth_and_alpha_are_replayed_too(tmp_path, name):
    options = {"time_base": Fraction(1, 25), "frame_rate": Fraction(25), "color": Color(bits=10), "has_alpha": True}
    pixels = np.full((*SIZE, 4), 100.5, np.float32)
    with open_sink(tmp_path / "whole" / name, **options) as sink, write_journal(tmp_path / "0") as journal, sink.recording(journal):
        sink.write(pixels, 0)
    with open_sink(tmp_path / "resumed" / name, **options) as sink:
        sink.replay(read_journal(tmp_path / "0"), SIZE)
        sink.write(pixels, 1)
    resumed = np.array([frame.pixels for frame in open_source(tmp_path / "resumed" / name).native()])
    assert resumed == pytest.approx(np.stack([pixels] * 2), abs=0.4)
