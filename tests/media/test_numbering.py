"""A shift between two numbered folders is named by everything that pairs them."""

from pathlib import Path

import numpy as np
import pytest

from vidgen.app import cli
from vidgen.errors import InputError
from vidgen.labeling.segmenter import train_segmenter
from vidgen.media import images, labels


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


def test_a_comparison_names_the_shift(capsys):
    assert cli.main(["compare", "frames", "maps", "-o", "out.mp4"]) == 0
    assert "100.png with 101.png" in capsys.readouterr().err
