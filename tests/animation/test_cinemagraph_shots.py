"""A camera move is plain to see, grows with the motion, and keeps lines straight and outlines whole."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from tests.animation.test_cinemagraph_bodies import with_red
from tests.animation.test_cinemagraph_depth import COLUMNS, ROWS, SUBJECT
from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE, regions_of
from tests.animation.test_cinemagraph_subjects import STREET, labeling, outlining_red
from tests.animation.test_cinemagraph_wind_flames_camera import box, filmed, recognizing, standing
from vidgen.animation.cinemagraph.camera_paths import CameraMove
from vidgen.animation.cinemagraph.cutouts import left_behind, textured_plate
from vidgen.animation.cinemagraph.depth import Shapes, layers_of_map, under
from vidgen.animation.cinemagraph.framing import headroom
from vidgen.animation.cinemagraph.motion import estimate_motion
from vidgen.animation.cinemagraph.rendering import LoopRenderer
from vidgen.animation.cinemagraph.shots import Shot, with_visible_travel
from vidgen.animation.cinemagraph.steering import Steering, steered_motion
from vidgen.animation.cinemagraph.straight_lines import find_lines
from vidgen.animation.images import InputImage
from vidgen.media.imaging.masks import Component, grown

VALLEY = (ROWS / 160).astype(np.float32)
ROOM = np.maximum(np.abs(COLUMNS - 120) / 120, np.abs(ROWS - 80) / 80)
EVERYWHERE = np.ones(SIZE, bool)


def motion_of(photo, speed=1, **steering):
    image = InputImage(photo, name="photo")
    return steered_motion(image, image, Steering(**steering), speed)


def shift_of(first, second, window):
    """Return the pixels by which a part of a frame lies farther right in another."""
    scores = cv2.matchTemplate(second[..., 1], first[window][..., 1], cv2.TM_SQDIFF)
    return cv2.minMaxLoc(scores)[2][0] - window[1].start


def cup_that_fills_the_height(monkeypatch):
    recognizing(monkeypatch, thing=np.s_[:, 7:17])
    outlining_red(monkeypatch)
    return with_red(box((2, 158), (70, 170)))


@pytest.mark.long
def test_a_subject_without_room_around_it_gets_a_visible_orbit_that_grows_with_the_motion(monkeypatch):
    photo = cup_that_fills_the_height(monkeypatch)
    shifts = []
    for speed in (1, 3):
        motion = motion_of(photo, speed)
        assert (motion.description, list(motion.notes)) == ("the camera orbits the subject", [])
        renderer = LoopRenderer(photo, motion, 72)
        right, left = renderer.frame(0.25), renderer.frame(0.75)
        assert Component.of(right[..., 0] == 255).box == pytest.approx(Component.of(left[..., 0] == 255).box, abs=1)
        shifts.append(shift_of(right, left, np.s_[20:80, 2:16]))
    assert shifts[0] > 0.025 * 240
    assert shifts[1] / shifts[0] == pytest.approx(3, abs=0.5)


@pytest.mark.parametrize("range_", [0.6, 1])
def test_a_shallow_scene_gets_the_same_parallax_as_a_deep_one(range_):
    layers = layers_of_map(range_ * VALLEY)
    visibility = np.ones(layers.grid)
    move = with_visible_travel(CameraMove("pan", layers), SIZE, visibility)
    assert Shot(move, SIZE, 1).parallax(visibility) == pytest.approx(0.03, abs=0.002)


@pytest.mark.parametrize(("depth", "path"), [(VALLEY, "pan"), (ROOM, "push")], ids=["valley", "room"])
def test_the_default_move_suits_the_scene(depth, path):
    camera = motion_of(PHOTO, depth=depth).camera
    assert camera.path == path
    assert Shot(camera, SIZE, 1).parallax(np.ones(camera.layers.grid)) > 0.015


@pytest.mark.parametrize(
    ("path", "cause"), [("push", "it would run into what is nearest"), ("pan", "too little of the photo would stay")]
)
def test_a_move_that_cannot_be_as_strong_as_asked_says_why(path, cause, caplog):
    motion = motion_of(PHOTO, 10, depth=VALLEY, camera=path)
    factor = Shot(motion.camera, SIZE, 10).factor
    assert 2 < factor < 10
    assert f"the camera moves {factor:.1f} times as far as usual, not 10, or else {cause}" in caplog.text


def test_a_drive_that_cannot_go_as_far_as_asked_says_why(monkeypatch):
    recognizing(monkeypatch, ground=np.s_[8:])
    labeling(monkeypatch, STREET)
    assert not motion_of(PHOTO, 1.5, camera="drive").notes
    assert motion_of(PHOTO, 10, camera="drive").notes[0].endswith("not 10, or else it would run into what is ahead")


def test_what_flows_goes_on_flowing_in_the_background_and_on_a_card():
    motion = replace(estimate_motion(PHOTO, regions_of(painted=np.s_[:])), camera=CameraMove("pan", standing(SUBJECT)))
    renderer = LoopRenderer(PHOTO, motion, 24)
    changes = cv2.absdiff(renderer.frame(0), renderer.frame(0.5))  # a pan passes the same place at both times
    assert min(changes[60:110, 100:140].mean(), changes[10:30].mean()) > 10


@pytest.mark.parametrize(("beings", "moves"), [(np.s_[:0], False), (np.s_[10:14, 4:8], True)], ids=["empty", "animal"])
def test_the_camera_moves_around_an_animal_although_the_sky_drifts(monkeypatch, beings, moves):
    recognizing(monkeypatch, sky=np.s_[:5], being=beings)
    assert (motion_of(PHOTO).camera is not None) == moves


def test_a_push_toward_a_large_subject_starts_with_the_photo_itself():
    subject = box((4, 156), (6, 234))
    assert cv2.absdiff(filmed(with_red(subject), "push", standing(subject), 1)[0], with_red(subject)).mean() < 1.5


def test_a_weak_move_is_weaker_even_if_the_subject_limits_the_usual_one():
    move = CameraMove("push", standing(box((0, 160), (2, 238))))
    usual, weak = (Shot(move, SIZE, factor) for factor in (1, 0.5))
    assert usual.limit == "the subject would be cropped"
    assert weak.strength == pytest.approx(usual.strength / 2)


def test_the_pieces_of_a_rail_are_one_line_and_only_what_stands_is_upright():
    photo = np.full((*SIZE, 3), 200, np.uint8)
    photo[30:, :90] = photo[30:, 150:] = 60
    lines = find_lines(photo, ground=COLUMNS > 120)
    (rail,) = (line for line in lines if np.ptp(line.points[:, 1]) < 2)
    assert np.ptp(rail.points[:, 0]) > 220
    assert not ((rail.points[:, 0] > 100) & (rail.points[:, 0] < 140)).any()
    assert {round(line.points[0, 0], -1): line.is_upright for line in lines if line is not rail} == {90: True, 150: False}


@pytest.mark.parametrize("slant", [0, 0.5])
def test_a_pole_stays_straight_over_hills_at_three_times_the_motion(slant):
    photo = np.full((*SIZE, 3), 200, np.uint8)
    cv2.line(photo, (round(120 - 80 * slant), 0), (round(120 + 80 * slant), 160), (0, 0, 0), 4, cv2.LINE_AA)
    hills = (0.5 + 0.4 * np.sin(ROWS / 15)).astype(np.float32)

    def sag(lines):
        darkness = (200.0 - filmed(photo, "pan", layers_of_map(hills, shapes=Shapes(lines=lines)), 4, strength=3)[1][..., 0])[5:-5]
        middles = darkness @ np.arange(240) / darkness.sum(1)
        return np.ptp(middles - np.polyval(np.polyfit(range(150), middles, 1), range(150)))

    assert sag(find_lines(photo, ground=~EVERYWHERE)) < 0.7 < 4 < sag([])


def test_what_is_uncovered_continues_slanted_stripes_also_beyond_the_edge():
    rows, columns = np.indices((160, 260))
    stripes = np.dstack([(128 + 100 * np.sin((rows + columns) * np.pi / 10)).astype(np.uint8)] * 3)
    plate = textured_plate(np.where(SUBJECT[..., None], np.uint8(0), stripes[:, :240]), SUBJECT, (0, 0, 0, 20))
    errors = cv2.absdiff(plate, stripes)[..., 0]
    assert errors[:, :240][grown(SUBJECT, -5)].mean() < 20
    assert errors[:, 245:].mean() < 20  # a mirror image is off by 80


def test_what_is_uncovered_takes_on_a_color_beside_it_that_no_patch_has():
    subject = box((40, 160), (90, 150))
    wall = PHOTO // 8 + 200
    wall[grown(subject, 12)] -= 150  # too narrow to hold a patch
    plate = textured_plate(np.where(subject[..., None], np.uint8(0), wall), subject, (0, 0, 0, 0))
    uncovered = grown(subject, -4) & ~grown(subject, -12)
    assert cv2.absdiff(plate, wall)[uncovered].mean() < 60  # patches alone are off by 135


def test_a_beak_that_the_outline_lacks_stays_on_the_bird():
    beak = box((60, 66), (150, 160))
    photo = np.where((SUBJECT | beak)[..., None], np.uint8(20), PHOTO // 8 + 180)
    doubtful = left_behind(photo, SUBJECT)
    assert doubtful[63, 153]
    assert not doubtful[75:].any()
    layers = layers_of_map(np.where(SUBJECT, 1, VALLEY / 2), [SUBJECT], Shapes(doubtful=doubtful))
    gaps = layers.cards[0].disparity - layers.background
    assert under(box((62, 64), (149, 152)), gaps).max() < 0.1 < 0.4 < under(box((60, 66), (88, 90)), gaps).min()


@pytest.mark.parametrize("size", [(2, 300), (300, 3), (40, 900), (1, 1)])
@pytest.mark.parametrize("path", ["pan", "dolly-zoom"])
@pytest.mark.mostly_long
def test_a_photo_of_any_shape_keeps_its_size_and_brightness(size, path):
    photo = cv2.resize(PHOTO, size[::-1])
    depth = cv2.resize(ROOM, size[::-1]) if size != (1, 1) else None
    frame = LoopRenderer(photo, motion_of(photo, 3, depth=depth, camera=path), 72).frame(0.3)
    assert frame.shape == photo.shape
    assert frame.mean() == pytest.approx(photo.mean(), abs=10)


@pytest.mark.parametrize("speed", [1, 3])
@pytest.mark.parametrize("path", ["pan", "push", "orbit"])
def test_a_move_keeps_a_summit_and_most_of_the_sky_above_it(path, speed):
    summit_row = 12
    sky = summit_row + abs(COLUMNS - 150) / 3 > ROWS
    layers = replace(layers_of_map(VALLEY), headroom=headroom(sky))
    move = with_visible_travel(CameraMove(path, layers), SIZE, np.ones(layers.grid))
    shot = Shot(move, SIZE, speed)
    top_rows = [(shot.pose(index / 12).source(-shot.center, 0.1) + shot.center)[1] for index in range(12)]
    assert max(top_rows) < summit_row / 2
    assert shot.strength > 0.9


def test_walls_that_leave_the_photo_at_the_top_are_no_summits():
    assert headroom((abs(COLUMNS - 120) < 60) & (ROWS < 80)) == pytest.approx(20 / 160, abs=0.01)
    assert headroom(~EVERYWHERE) == 1
