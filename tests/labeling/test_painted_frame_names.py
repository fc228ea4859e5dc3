"""Which frame a painted one is, what its classes are called, and where label maps go."""

import logging
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.labeling.test_painted_frames import COLORS, LENGTH, scene
from tests.media_clips import write_clip
from vidgen.app.commands import label as command
from vidgen.errors import InputError
from vidgen.labeling.painted import find_table, read_painted, with_earlier_names, with_names
from vidgen.media import images
from vidgen.media.frames import Frame, open_source
from vidgen.media.imaging.cuts import find_cuts
from vidgen.media.labels import LabelTable


@pytest.fixture
def clip(tmp_path: Path) -> Path:
    """The rolling disk as a video."""
    return write_clip(tmp_path / "clip.mp4", [scene(time)[0] for time in range(LENGTH)])


def paint(path: Path, time: int) -> Path:
    """The label map of a moment, under any name."""
    images.write_png(path, scene(time)[1].astype(np.uint8))
    return path


@pytest.mark.parametrize(
    ("name", "time"), [("0004.png", 3), ("4.png", 4), ("00005.png", 5), ("out-0001.png", 0), (f"{LENGTH}.png", LENGTH - 1)]
)
def test_painted_frames_count_from_0_or_as_ffmpeg_from_1(
    clip: Path, name: str, time: int, caplog: pytest.LogCaptureFixture
) -> None:
    with caplog.at_level(logging.INFO):
        found, _ = read_painted([paint(clip.parent / name, time)], open_source(clip))
    assert [item.index for item in found] == [time]
    assert f"taken as the frame at {time / 25:.2f} s" in caplog.text


def test_numbers_mean_frames_of_the_file_also_where_a_part_of_it_is_labeled(clip: Path) -> None:
    part = open_source(clip, start="2f", end="7f")
    assert read_painted([paint(clip.parent / "5.png", 5)], part)[0][0].index == 3
    with pytest.raises(InputError, match=r"7\.png: .* has frames 2 to 6, but no frame 7"):
        read_painted([paint(clip.parent / "7.png", 7)], part)


def test_a_moment_can_be_said_and_the_time_of_a_screenshot_is_no_number(clip: Path) -> None:
    source = open_source(clip)
    assert read_painted([paint(clip.parent / "6.png", 2)], source, at=["0.09s"])[0][0].index == 2
    assert read_painted([paint(clip.parent / "6.png", 2)], source, at=["2f"])[0][0].index == 2
    assert read_painted([paint(clip.parent / "vlcsnap-2026-12-20-01h52m05s002.png", 5)], source)[0][0].index == 5
    with pytest.raises(InputError, match=r"ends at 0\.32 s"):
        read_painted([clip.parent / "6.png"], source, at=["12.4s"])


def test_classes_are_named_by_their_order_their_color_or_their_id() -> None:
    painted = LabelTable(("a", "b", "c"), COLORS, None)
    assert with_names(painted, "sky, grass, ball").names == ("sky", "grass", "ball")
    assert with_names(painted, "ball=#c82828,grass=#60a040").names == ("a", "grass", "ball")
    ids = find_table([Frame(np.array([[0, 3, 7]], np.uint8), 0, "x.png")])
    assert with_names(ids, "road=3").names == ("id 0", "road", "id 7")
    for text, fault in (
        ("sky,grass", "2 names for 3 painted classes"),
        ("sky=yellow", "nothing is painted in that color"),
        ("sky=blu", "'blu' is not a color"),
        ("x=#c82828,x=#5aa03c", "each class needs its own name"),
    ):
        with pytest.raises(InputError, match=fault):
            with_names(painted, text)


def test_where_nothing_is_painted_yet_a_frame_to_paint_is_offered(clip: Path) -> None:
    offer = command.label_each([str(clip)])
    assert offer["paint"] == str(clip.parent / "clip.paint" / "frame-4.png")
    assert images.read_image(Path(offer["paint"])).shape == scene(4)[0].shape
    assert offer["next"].endswith("clip.paint/4.png")


@pytest.mark.long
def test_label_maps_go_beside_the_clip_with_a_guess_to_correct_and_may_be_made_again(clip: Path) -> None:
    table = LabelTable(("sky", "grass", "ball"), COLORS, None)
    images.write_png(clip.parent / "2.png", table.colorize(scene(2)[1]))
    result = command.label_each([str(clip)], painted=[str(clip.parent / "2.png")], names="ball=#c82828")
    assert result["output"] == str(clip.parent / "clip.labels.mkv")
    assert "ball" in result["classes"]
    guess = Path(result["guess"])
    assert guess == clip.parent / "clip.paint" / f"{result['paint_next'][0]}.png"
    again, _ = read_painted([clip.parent / "2.png", guess], open_source(clip))
    assert len(again) == 2
    again = command.label_each([str(clip)], painted=[str(guess)])
    assert again["frames"] == LENGTH
    assert "ball" in again["classes"]


def test_names_of_an_earlier_table_are_kept_by_color_or_by_id() -> None:
    painted = LabelTable(("color 1", "color 2"), COLORS[1:], None)
    earlier = LabelTable(("sky", "grass", "ball"), COLORS, (0, 1, 2))
    assert with_earlier_names(painted, earlier).names == ("grass", "ball")
    ids = find_table([Frame(np.array([[2, 5]], np.uint8), 0, "x.png")])
    assert with_earlier_names(ids, earlier).names == ("ball", "id 5")


def test_what_comes_close_and_fills_the_image_is_no_cut_and_another_image_is() -> None:
    generator = np.random.default_rng(0)
    behind, before = (
        cv2.resize(generator.integers(0, 255, (12, 20, 3)).astype(np.uint8), (320, 192), interpolation=cv2.INTER_CUBIC)
        for _ in range(2)
    )
    frames = [behind.copy() for _ in range(16)]
    for frame in frames[8:]:
        frame[:, :200] = 10
    assert find_cuts(frames) == []
    assert find_cuts([*frames[:8], *[before] * 8]) == [8]
