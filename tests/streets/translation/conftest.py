"""The included street, and a small drive for it."""

from fractions import Fraction

import numpy as np
import pytest

import vidgen
from tests.street_scenes import maps
from vidgen.media.frames import open_sink
from vidgen.streets.translation import steps


@pytest.fixture(scope="session")
def street_model():
    return vidgen.load("street")


@pytest.fixture
def drive_file(tmp_path, monkeypatch):
    """Ten maps with Cityscapes' ids, which are translated in parts of 3, 3 and 4 frames."""
    monkeypatch.setattr(steps, "FIRST_PART_FRAMES", 3)
    monkeypatch.setattr(steps, "_is_worth_a_process", lambda _: False)
    monkeypatch.chdir(tmp_path)
    with open_sink("drive.mkv", time_base=Fraction(1, 10), frame_rate=Fraction(10), kind="labels") as sink:
        for index, classes in enumerate(maps()):
            sink.write(np.array([23, 11, 17, 7, 8, 21, 7, 26, 24], np.uint8)[classes], index)
    return tmp_path / "drive.mkv"
