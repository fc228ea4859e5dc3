"""Hair waves beside a still face, and the snow or sparks of a photo drift."""

import cv2
import numpy as np
import pytest

from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE, regions_of
from tests.animation.test_cinemagraph_strokes_lights import steered
from tests.animation.test_cinemagraph_wind_flames_camera import box, loop, recognizing
from vidgen.animation.cinemagraph.contents import find_regions
from vidgen.animation.cinemagraph.outlining import Outliner
from vidgen.animation.cinemagraph.regions import RegionKind, to_colors
from vidgen.animation.clips import loop_gap
from vidgen.errors import InputError

FACE = box((30, 70), (100, 140))


def portrait(monkeypatch, end=150):
    """Return a face before a textured wall, with red hair that falls on both sides of it down to a row."""
    hair = box((10, end), (80, 160)) & ~box((30, 160), (100, 140))
    details = {"hair": np.s_[1 : end // 10, 8:16], "other": np.s_[7:, 10:14], "face": np.s_[3:7, 10:14]}
    recognizing(monkeypatch, being=np.s_[1:, 8:16], details=details)
    monkeypatch.setattr(Outliner, "is_available", False)
    photo = PHOTO * np.uint8((0, 1, 1))
    photo[FACE] = PHOTO[FACE] // 4 + np.uint8((90, 150, 100))
    photo[hair] = (250, 40, 20)
    return photo, hair


def left_edge(frames, row):
    return 100 - frames[:, row, 60:100, 0].sum(1) / 250


def test_waves_grow_toward_the_tips_while_face_wall_and_camera_stay(monkeypatch):
    photo, _ = portrait(monkeypatch)
    frames, motion = steered(photo, camera="auto")
    assert motion.description == "hair waves; the rest is still"
    crown, middle, tips = (np.ptp(left_edge(frames, row)) for row in (15, 60, 140))
    assert crown < 1 < middle + 0.5 < tips
    assert (frames == photo)[:, FACE].all()
    shows_wall = frames[:, :, :77, 0] == 0
    assert (frames == photo)[:, :, :77].all(3)[shows_wall].mean() > 0.99
    assert loop_gap(list(frames.astype(np.uint8))) < 2


def test_plain_skin_beside_the_hair_does_not_give_way(monkeypatch):
    photo, _ = portrait(monkeypatch)
    chest = box((90, 160), (102, 138))
    photo[chest] = np.nonzero(chest)[1][:, None] * (0, 2, 2) - (0, 100, 100)
    assert (steered(photo)[0] == photo)[:, chest].all()


def test_the_waves_travel_down_the_hair(monkeypatch):
    frames, _ = steered(portrait(monkeypatch)[0])
    upper, lower = (np.fft.fft(left_edge(frames, row))[1] for row in (100, 120))
    assert 0 < np.angle(upper / lower) < 2.5


@pytest.mark.long
def test_short_hair_only_moves_if_it_is_named_or_clicked(monkeypatch):
    photo, hair = portrait(monkeypatch, end=50)
    assert not find_regions(photo).any()
    for pointer in (("hair", "auto"), ("hair", "sway"), ((120, 20), "auto")):
        assert ((steered(photo, pointers=[pointer])[1].regions == RegionKind.HAIR) == hair).mean() > 0.98


@pytest.mark.long
def test_hair_is_painted_stilled_and_given_its_wind(monkeypatch):
    photo, hair = portrait(monkeypatch)
    frames, _ = steered(photo)
    assert np.ptp(left_edge(steered(photo, mask=to_colors(hair * np.uint8(RegionKind.HAIR)))[0], 140)) > 1.5
    assert (steered(photo, strengths={"hair": 0})[0] == photo).all()
    assert np.ptp(left_edge(steered(photo, strengths={"hair": 2})[0], 140)) > 1.7 * np.ptp(left_edge(frames, 140))
    assert steered(photo, arrows=[(90, 100, -1, 0)])[1].wind == -1
    with pytest.raises(InputError, match="nothing moves"):
        steered(photo, pointers=[((90, 100), "still")])


def flurry(color):
    """Return a night with a light twig, and with one flake at (60, 60)."""
    photo = np.full((*SIZE, 3), 30, np.uint8)
    cv2.line(photo, (150, 20), (220, 90), (220, 220, 220))
    return cv2.circle(photo, (60, 60), 1, color, cv2.FILLED)


def rows_of_flake(frames):
    light = frames[:, :, 30:100, 0].clip(30).sum(2) - 70 * 30
    return light @ np.arange(SIZE[0]) / light.sum(1)


def test_snow_leaves_its_place_and_falls_while_a_twig_stays(monkeypatch):
    recognizing(monkeypatch, details={"flakes": np.s_[:]})
    photo = flurry((240, 240, 240))
    frames, motion = steered(photo)
    assert motion.description == "flakes drift; the rest is still"
    assert np.abs(frames[0] - photo).max() <= 2
    assert (np.diff(rows_of_flake(frames[:5])) > 0.1).all()
    assert frames[18, 60, 60].max() < 35
    assert (frames == photo)[:, :, 120:].all()
    assert (steered(photo, strengths={"flakes": 0})[0] == photo).all()


@pytest.mark.parametrize(("color", "way"), [((250, 150, 30), -1), ((240, 240, 240), 1)])
def test_beside_a_fire_sparks_rise_and_snow_falls(color, way):
    frames = loop(flurry(color), regions_of(flakes=np.s_[:100], fire=np.s_[150:, 230:]), 36).astype(int)
    assert way * np.diff(rows_of_flake(frames[[0, 4]] - frames[[0, 4], :1, 30:31] + 30)).item() > 0.3
