"""A painted sky flows along its strokes."""

import cv2
import numpy as np
import pytest

from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE, flows, regions_of
from tests.animation.test_cinemagraph_wind_flames_camera import loop, recognizing
from vidgen.animation.cinemagraph.contents import find_regions
from vidgen.animation.cinemagraph.grids import coordinates
from vidgen.animation.cinemagraph.motion import Arrow, estimate_motion
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.clips import loop_gap


def swirl():
    """Return a painting with level strokes, and with round ones within 40 pixels of (120, 60)."""
    random = np.random.default_rng(0)
    picture = np.full((*SIZE, 3), 130, np.uint8)
    for x, y in random.integers(0, SIZE[::-1], (5000, 2)).tolist():
        color, radius = [int(random.integers(90, 220))] * 3, round(np.hypot(x - 120, y - 60))
        if radius < 40:
            start = np.degrees(np.arctan2(y - 60, x - 120))
            cv2.ellipse(picture, (120, 60), (radius, radius), 0, start, start + 500 / (radius + 1), color, 1, cv2.LINE_AA)
        else:
            cv2.line(picture, (x - 4, y), (x + 4, y), color)
    return picture


def test_a_painted_sky_is_found_with_its_stars_and_a_smooth_one_drifts(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:12], thing=np.s_[5:7, 11:13])
    painting = swirl()
    painting[120:] = (20, 60, 20)
    regions = find_regions(painting)
    assert (regions[:110] == RegionKind.BRUSHWORK).mean() > 0.98
    assert not regions[125:].any()
    assert set(np.unique(find_regions(cv2.GaussianBlur(painting, (0, 0), 3)))) == {RegionKind.STILL, RegionKind.SKY}


def test_a_swirl_turns_as_a_whole_and_stays_sharp_above_still_ground():
    painting, regions = swirl(), regions_of(brushwork=np.s_[:130])
    velocity = estimate_motion(painting, regions).velocity
    x, y = (coordinates(SIZE) - (120, 60)).transpose(2, 0, 1)
    ring = (np.hypot(x, y) > 8) & (np.hypot(x, y) < 25)
    clockwise = (x * velocity[..., 1] - y * velocity[..., 0])[ring] / (np.hypot(x, y) * np.hypot(*velocity.T).T)[ring]
    assert np.percentile(clockwise, 10) > 0.8
    frames = loop(painting, regions, 18)
    assert flows(frames[:6])[:, 10:110, 185:225, 0].mean() > 0.15
    assert (frames[:, 130:] == painting[130:]).all()
    assert loop_gap(list(frames)) < 1.5
    sharpness = [np.abs(np.diff(frame[:120].astype(int), axis=0)).mean() for frame in (painting, *frames)]
    assert sharpness == pytest.approx([sharpness[0]] * 19, rel=0.2)


def test_an_arrow_steers_a_painted_sky_and_turns_the_wind():
    motion = estimate_motion(PHOTO, regions_of(brushwork=np.s_[:60]), [Arrow(100, 30, -1, 0)])
    assert motion.wind == -1
    assert motion.velocity[30, 100] == pytest.approx((-1, 0), abs=0.01)
