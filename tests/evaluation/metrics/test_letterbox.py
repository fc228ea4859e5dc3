"""Bars, borders, size and dither hardly change the steadiness. A caption hides some flicker, and H.264 removes some."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.test_findings import inspect, pan
from tools.benchmarks import corrupt
from vidgen.evaluation.inspection import Inspector
from vidgen.evaluation.metrics.dither import remove_ordered_dither
from vidgen.evaluation.metrics.letterbox import NUM_PROBE_FRAMES, find_letterbox
from vidgen.evaluation.ranking import MIN_DIFFERENCE
from vidgen.media.frames import open_sink


def with_random_bars(frames: np.ndarray, random: np.random.Generator) -> tuple[np.ndarray, list[int]]:
    left, top, right, bottom = random.integers(1, 150, 4) * random.permutation([1, *random.integers(2, size=3)])
    count, height, width, _ = frames.shape
    color = random.choice([(0, 0, 0), (16, 16, 16), (255, 255, 255), (0, 0, 160)])
    result = np.full((count, top + height + bottom, left + width + right, 3), color, np.uint8)
    result[:, top : top + height, left : left + width] = frames
    return result, [left, top, left + width, top + height]


def saved(path: Path, frames: np.ndarray, rate: int = 25) -> Path:
    with open_sink(path, time_base=Fraction(1, rate), frame_rate=Fraction(rate)) as sink:
        for index, frame in enumerate(frames):
            sink.write(frame, index)
    return path


@pytest.mark.parametrize("seed", range(12))
def test_bars_of_any_depth_are_found_to_the_pixel(seed: int) -> None:
    frames, corners = with_random_bars(pan(3), np.random.default_rng(seed))
    assert find_letterbox(frames).corners == corners


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_bars_size_and_dither_keep_the_steadiness_and_a_caption_that_of_the_rest(seed: int, tmp_path: Path) -> None:
    random = np.random.default_rng(seed)
    frames = corrupt.exposure(pan(10, speed=random.integers(1, 4)), random.uniform(1, 4))
    frames = corrupt.blotches(frames, random.uniform(0, 3))
    scale = random.uniform(0.6, 2)
    packaged = {change.__name__: change(frames) for change in (corrupt.border, corrupt.dither)}
    packaged["bars"], _ = with_random_bars(frames, random)
    packaged["size"] = [cv2.resize(frame, None, fx=scale, fy=scale, interpolation=cv2.INTER_CUBIC) for frame in frames]
    packaged["gif"] = saved(tmp_path / "video.gif", frames)
    plain = inspect(frames).steadiness
    assert 10 < plain < 90
    scores = {name: inspect(video).steadiness for name, video in packaged.items()}
    assert scores == pytest.approx(dict.fromkeys(packaged, plain), abs=MIN_DIFFERENCE)

    # What a caption hides is lost, so the rest is compared.
    captioned = corrupt.caption(frames)
    rest = Inspector(frames.shape[1:], 25, letterbox=find_letterbox(captioned))
    for frame in frames:
        rest.add(frame)
    rest.finish()
    assert 0.1 < rest.tracker.covered.mean() < 0.25
    assert inspect(captioned).steadiness == pytest.approx(rest.steadiness().value, abs=MIN_DIFFERENCE)


@pytest.mark.long
def test_compression_costs_a_steady_video_nothing(tmp_path: Path) -> None:
    """A flickering one gains up to 10 points, since the encoder removes some of its flicker."""
    compressed = inspect(saved(tmp_path / "video.mp4", pan()))
    assert compressed.steadiness == pytest.approx(inspect(pan()).steadiness, abs=MIN_DIFFERENCE)
    assert compressed.findings == []


def test_subtitles_may_change_within_a_bar() -> None:
    frames = corrupt.bars(pan(3))[:, 10:].copy()
    for index, frame in enumerate(frames):
        cv2.putText(frame, f"Line {index}", (100, 240), 0, 0.7, (255, 255, 255), 2)
    assert find_letterbox(frames).corners == [0, 34, 320, 210]


def test_scenery_before_a_tripod_and_bars_that_end_are_no_letterbox() -> None:
    tripod = pan(4, speed=0)
    tripod[:, 60:100, 100:160] = pan(4)[:, :40, :60]
    assert find_letterbox(tripod) is None
    opening = pan(NUM_PROBE_FRAMES + 2)
    opening[:-1, :30] = 0
    assert find_letterbox(opening) is None


def test_a_plain_video_is_not_read_to_its_end() -> None:
    frames = iter(pan(NUM_PROBE_FRAMES + 5))
    assert find_letterbox(frames) is None
    assert len(list(frames)) == 5


def test_a_finding_is_placed_in_the_whole_frame_of_a_stream() -> None:
    frames = np.pad(corrupt.pop(pan(10), 24), ((0, 0), (0, 0), (320, 0), (0, 0)))
    report = inspect(iter(frames))
    (finding,) = report.findings
    assert (report.inspection.picture, report.provenance.num_frames) == ([320, 0, 640, 176], 10)
    assert finding.box == pytest.approx([395, 40, 437, 82], abs=16)
    assert np.nonzero(finding.heat_map())[1].min() * 16 == finding.box[0]


@pytest.mark.long
def test_the_ordered_dither_of_a_gif_does_not_stick(tmp_path: Path) -> None:
    assert inspect(saved(tmp_path / "pan.gif", pan(photo=skimage.data.astronaut()))).findings == []


def test_a_gray_photo_has_no_dither_to_remove() -> None:
    (gray,) = corrupt.desaturate(pan(1))
    assert remove_ordered_dither(gray) is gray
