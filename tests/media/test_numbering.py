"""The numbers of frames tell when they are shown, and which belong together."""

from pathlib import Path

import numpy as np
import pytest

from tests.media_clips import smooth_frames
from vidgen.app import cli
from vidgen.errors import InputError
from vidgen.labeling.segmenter import train_segmenter
from vidgen.media import images, labels
from vidgen.media.frames import open_source
from vidgen.media.numbering import check_same_numbers


@pytest.fixture(autouse=True)
def shifted_folders(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("poses").mkdir()
    for number in range(100, 103):
        images.write_png(Path(f"frames/{number}.png"), np.full((32, 32, 3), number, np.uint8))
        images.write_png(Path(f"maps/{number + 1}.png"), np.eye(32, dtype=np.uint8))
        Path(f"poses/{number + 1}_keypoints.json").write_text('{"people": []}')


def test_shifted_keypoints_are_refused(capsys):
    assert cli.main(["condition", "frames", "--to", "pose", "--points", "poses", "-o", "out.mp4"]) == 2
    assert "100.png of frames and 103_keypoints.json of poses" in capsys.readouterr().err


def test_no_segmenter_learns_from_shifted_maps():
    with pytest.raises(InputError, match=r"100\.png of frames and 103\.png of maps"):
        train_segmenter("frames", "maps", labels.plain(2))


def test_a_comparison_refuses_the_shift(capsys):
    assert cli.main(["compare", "frames", "maps", "-o", "out.mp4"]) == 2
    assert "100.png with 101.png" in capsys.readouterr().err


def numbered(folder, numbers, pictures):
    files = [Path(f"{folder}/{number:04d}.png") for number in numbers]
    for file, picture in zip(files, pictures, strict=False):
        images.write_png(file, picture)
    return files


@pytest.mark.parametrize("shift", [1, 3])
def test_the_pictures_tell_a_renumbered_sequence_from_a_later_part(shift):
    pictures = smooth_frames(12)
    first = numbered("a", range(8), pictures)
    check_same_numbers("a", first, "b", numbered("b", range(shift, 8 + shift), pictures))
    with pytest.raises(InputError, match="overlap, but are shifted"):
        check_same_numbers("a", first, "c", numbered("c", range(shift, 8 + shift), pictures[shift:]))


def test_if_the_pictures_tell_nothing_only_counting_from_0_and_from_1_is_paired():
    flat = [np.zeros((8, 8, 3), np.uint8)] * 8
    first = numbered("a", range(8), smooth_frames(8))
    check_same_numbers("a", first, "b", numbered("b", range(1, 9), flat))
    with pytest.raises(InputError, match="overlap, but are shifted"):
        check_same_numbers("a", first, "c", numbered("c", range(3, 11), flat))


@pytest.mark.parametrize(
    ("numbers", "times"),
    [
        ((1001, 1002, 1005, 1006), [0, 1, 4, 5]),
        ((0, 5, 10, 20), [0, 1, 2, 4]),
        ((0, 30, 60, 95), [0, 1, 2, 3]),
        ((1, 2, 901, 902), [0, 1, 2, 3]),
        ((*range(120048, 120060), 120100), list(range(13))),
    ],
)
def test_frames_after_missing_ones_keep_their_times(numbers, times):
    numbered("clip", numbers, smooth_frames(1) * len(numbers))
    source = open_source("clip")
    assert [frame.pts for frame in source] == times
    assert source.index_at(times[-1] * source.time_base) == len(times) - 1
