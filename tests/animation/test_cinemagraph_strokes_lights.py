"""A painted sky flows along its strokes, lights twinkle, fireworks run outward, and aurora and lava glow."""

import cv2
import numpy as np
import pytest

import vidgen
from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE, flows, regions_of
from tests.animation.test_cinemagraph_wind_flames_camera import SLIVERS, loop, recognizing
from vidgen.animation.cinemagraph.contents import find_regions
from vidgen.animation.cinemagraph.grids import coordinates
from vidgen.animation.cinemagraph.motion import Arrow, estimate_motion
from vidgen.animation.cinemagraph.outlining import Outliner
from vidgen.animation.cinemagraph.regions import RegionKind, to_colors
from vidgen.animation.cinemagraph.steering import Steering
from vidgen.animation.clips import loop_gap
from vidgen.errors import InputError
from vidgen.media.imaging.masks import distance_to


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


def test_a_painted_sky_is_found_with_its_stars_and_another_drifts(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:12], thing=np.s_[5:7, 11:13], details={"brushwork": np.s_[:8]})
    painting = swirl()
    painting[120:] = (20, 60, 20)
    regions = find_regions(painting)
    assert (regions[:110] == RegionKind.BRUSHWORK).mean() > 0.98
    assert not regions[125:].any()
    recognizing(monkeypatch, sky=np.s_[:12], details={"brushwork": np.s_[:2]})
    assert set(np.unique(find_regions(painting))) == {RegionKind.STILL, RegionKind.SKY}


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


LAMPS = [(30, 40), (110, 50), (200, 100)]


def street(background):
    photo = (PHOTO // 8 + background).astype(np.uint8)
    for center in LAMPS:
        cv2.circle(photo, center, 1, (255, 240, 170), cv2.FILLED)
    return photo


def burst():
    photo = np.full((*SIZE, 3), (10, 10, 40), np.uint8)
    random = np.random.default_rng(0)
    for angle in np.linspace(0, 2 * np.pi, 48, endpoint=False):
        for radius in np.arange(random.uniform(4, 14), 45, 14):
            start, end = (
                np.rint(16 * ((120, 70) + one * np.array([np.cos(angle), np.sin(angle)]))) for one in (radius, radius + 10)
            )
            cv2.line(photo, start.astype(int).tolist(), end.astype(int).tolist(), (255, 170, 60), 1, cv2.LINE_AA, 4)
    return photo


def steered(photo, **options):
    animation = vidgen.animate(photo, num_frames=36, steering=Steering(**{"camera": "none", **options}))
    return np.stack(list(animation.frames)).astype(int), animation.motion


def test_lights_twinkle_at_night_each_in_its_own_time_but_not_on_people(monkeypatch):
    recognizing(monkeypatch, being=np.s_[8:12, 18:22], details={"lights": np.s_[:]})
    monkeypatch.setattr(Outliner, "is_available", False)
    photo = street(0)
    frames, motion = steered(photo)
    assert motion.description == "lights twinkle; the rest is still"
    first, second, on_person = (frames[:, y - 2 : y + 3, x - 2 : x + 3].mean((1, 2, 3)) for x, y in LAMPS)
    assert min(np.ptp(first), np.ptp(second)) > 15
    assert np.corrcoef(first, second)[0, 1] < 0.8
    assert np.ptp(on_person) == 0
    assert (frames == photo)[:, distance_to(motion.regions > 0) > 6].all()
    assert loop_gap(list(frames.astype(np.uint8))) < 2


def test_by_day_lights_only_twinkle_if_they_are_named_or_painted(monkeypatch):
    recognizing(monkeypatch, details={"lights": np.s_[:]})
    photo = street(100)
    assert not find_regions(photo).any()
    for options in ({"pointers": [("lights", "auto")]}, {"mask": to_colors(regions_of(lamps=np.s_[30:60]))}):
        assert np.ptp(steered(photo, **options)[0][:, 40, 30, 0]) > 20
    with pytest.raises(InputError, match="'fireworks': found nothing"):
        steered(photo, pointers=[("fireworks", "auto")])


def test_one_light_is_stilled_by_a_click_and_all_by_their_strength(monkeypatch):
    recognizing(monkeypatch, details={"lights": np.s_[:]})
    photo = street(0)
    frames, _ = steered(photo, pointers=[(LAMPS[0], "still")])
    assert [np.ptp(frames[:, y, x], axis=0).any() for x, y in LAMPS] == [False, True, True]
    frames, motion = steered(photo, strengths={"lights": 0})
    assert (frames == photo).all()
    assert motion.description == "the photo is still"


def test_fireworks_and_their_light_run_outward_in_their_own_color(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:], details={"fireworks": np.s_[2:12, 7:17]})
    photo = burst()
    frames, motion = steered(photo, only=["fireworks"])
    assert motion.description == "fireworks burst; the rest is still"
    ways = coordinates(SIZE) - (120, 70)
    radii = np.hypot(*ways.T).T
    ring = (radii > 10) & (radii < 40)
    assert (motion.regions[ring] == RegionKind.FIREWORKS).all()
    assert (ways * motion.velocity).sum(2)[ring].min() > 0
    inner, outer = (frames[:, abs(radii - radius) < 4, 0].mean(1).argmin() for radius in (15, 30))
    assert 3 < (outer - inner) % 36 < 16
    sparks = frames[frames[..., 0] > 100]
    assert (sparks[:, 0] >= sparks[:, 1]).all()
    assert (frames == photo)[:, radii > 65].all()


def test_a_wide_sign_glows_as_a_whole(monkeypatch):
    recognizing(monkeypatch, details={"lights": np.s_[:]})
    photo = street(0)
    photo[100:116, 60:76] = (60, 210, 210)
    sign = steered(photo)[0][:, 103:113, 63:73, 1]
    assert np.ptp(sign.mean((1, 2))) > max(25, 3 * sign.std((1, 2)).max())


def test_a_large_white_lamp_in_the_dark_is_no_daylight(monkeypatch):
    recognizing(monkeypatch, details={"lights": np.s_[10:12, 6:8]})
    photo = street(0)
    photo[101:119, 61:79] = 255
    assert find_regions(photo)[110, 70] == RegionKind.LAMPS


def test_stars_twinkle_in_their_places(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:12], details={"stars": np.s_[:12]})
    photo = np.full((*SIZE, 3), 20, np.uint8)
    photo[10:100:20, 10::20] = 120
    frames, _ = steered(photo)
    assert np.ptp(frames[:, 10:100:20, 10::20, 0], axis=0).mean() > 30
    assert frames[:, 20:100:20].max() < 25


def test_an_aurora_shimmers_before_its_stars_and_follows_the_word_sky(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:12], details={"aurora": np.s_[2:8]})
    photo = np.full((*SIZE, 3), 20, np.uint8)
    photo[20:80, :, 1] = 130 + 25 * np.sin(np.arange(SIZE[1]) / 2)
    photo[10, 100] = 255
    frames, motion = steered(photo)
    assert motion.description == "an aurora shimmers; the rest is still"
    assert np.median(np.ptp(frames[:, 50, :, 1], axis=0)) > 40
    assert (frames[:, 10, :, 0].argmax(1) == 100).all()
    assert (frames == photo)[:, 130:].all()
    assert (steered(photo, strengths={"sky": 0})[0] == photo).all()


def test_lava_runs_down_between_still_rocks(monkeypatch):
    recognizing(monkeypatch, details={"lava": np.s_[2:14, 10:14]})
    photo = PHOTO // 6
    photo[20:140, 105:135] = PHOTO[20:140, 105:135] * (1.1, 0.5, 0) + (60, 0, 0)
    frames, motion = steered(photo, only=["lava"])
    assert motion.description == "lava flows; the rest is still"
    assert np.median(motion.velocity[40:120, 110:130, 1]) > 0.1
    assert np.median(np.ptp(frames[:, 40:120, 110:130, 0], axis=0)) > 20
    assert (frames == photo)[:, :, :95].all()


@pytest.mark.parametrize("kind", [kind for kind in RegionKind if kind >= RegionKind.BRUSHWORK])
@pytest.mark.parametrize("place", [*SLIVERS, np.s_[:]])
def test_any_mask_of_these_kinds_leaves_what_is_far_untouched(kind, place):
    regions = regions_of(**{kind.name: place})
    is_far = distance_to(regions > 0) > (25 if kind == RegionKind.HAIR else 10)
    assert (loop(PHOTO, regions, 2)[:, is_far] == PHOTO[is_far]).all()
