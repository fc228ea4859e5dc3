"""Black bars and time stamps stay as they are, and the weather reaches everything between them."""

import cv2
import numpy as np
import pytest

from vidgen.media.frames import Frame
from vidgen.media.imaging.bars import within_bars
from vidgen.media.label_colors import FootageError, find_restorer
from vidgen.media.label_roles import Role
from vidgen.streets.filmed.overlays import Overlays


def still(seed=0):
    return cv2.resize(np.random.default_rng(seed).integers(40, 180, (27, 48, 3), np.uint8), (480, 270))


@pytest.mark.parametrize("black", [0, 16])
@pytest.mark.parametrize("picture", [np.s_[40:230, 0:480], np.s_[0:270, 165:315], np.s_[40:230, 165:315], np.s_[0:240, 0:480]])
def test_bars_and_their_captions_stay(picture, black):
    frame = np.full((270, 480, 3), black, np.uint8)
    frame[250:260, 20:100:4] = 255
    frame[picture] = still()[picture]
    overlays, expected = Overlays.find([frame]), frame.copy()
    expected[picture] = 200
    assert overlays.remove(frame).min() >= 40
    assert np.array_equal(overlays.restore(np.full_like(frame, 200), frame), expected)


def test_a_night_sky_and_a_black_frame_have_no_bars():
    skyline = np.uint8(100 * (np.arange(270)[:, None] > np.linspace(40, 120, 480)))
    assert within_bars(skyline) == within_bars(0 * skyline) == np.s_[0:270, 0:480]


@pytest.mark.parametrize("ink", [(255, 255, 255), (255, 230, 0)])
def test_the_letters_of_a_time_stamp_stay_also_where_they_change(ink):
    stills = [cv2.putText(still(second), f"2024/05/17 14:03:{11 * second:02}", (10, 22), 0, 0.6, ink, 2) for second in range(9)]
    overlays, frame = Overlays.find(stills[:8], may_have_writing=True), stills[8]
    night, letters = overlays.restore(0 * frame, frame), (frame == ink).all(axis=2)
    assert (night[letters] == ink).all()
    assert night[(frame == still(8)).all(axis=2)][:10_000].mean() < 5
    assert overlays.remove(frame).max() < 225

    roles = np.full((270, 480), Role.SKY, np.uint8)
    roles[letters] = Role.HOOD
    assert (overlays.continue_labels(roles, roles) == Role.SKY).all()


@pytest.mark.parametrize(
    "pixels",
    [np.pad(still()[:, :150], ((0, 0), (250, 250), (0, 0))), still() // 12, 180 + still() // 12],
    ids=["between bars", "night", "fog"],
)
def test_footage_with_few_colors_is_not_taken_for_label_maps(pixels):
    with pytest.raises(FootageError):
        find_restorer([Frame(pixels, 0, "drive")], {})
