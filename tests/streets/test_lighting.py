"""The depth of a canvas, and its light and weather, on made-up plans."""

import functools
from dataclasses import replace

import numpy as np
import pytest

from tests.street_scenes import BUILDING, CAR, CLASSES, ROAD, SKY, TREE, library, library_of, maps
from vidgen.media.imaging.motion import warp
from vidgen.media.imaging.weather import KINDS, Weather
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.models.geometry.coordinates import grid
from vidgen.models.geometry.pinhole import Pinhole, Pose
from vidgen.streets.canvas import Canvas
from vidgen.streets.library import fleet, town
from vidgen.streets.library.library_file import Photo
from vidgen.streets.lighting.daylight import DAYLIGHTS
from vidgen.streets.lighting.ground import Ground
from vidgen.streets.lighting.landmarks import Landmarks
from vidgen.streets.planning.plan import Vehicle
from vidgen.streets.planning.planner import Planner
from vidgen.streets.planning.world.legend import Legend
from vidgen.streets.planning.world.survey import Survey
from vidgen.streets.textures import Texture

SIZE, HORIZON_ROW = (128, 256), 48
PINHOLE = Pinhole(0.5, HORIZON_ROW / 256, height_m=1.5)
NAMES = tuple("hydrant" if name == "lane marking" else name for name in CLASSES)  # no lines and no wear


def street(left=BUILDING):
    """A road between two rows that stand 6 m to each side."""
    x, y = np.moveaxis(grid(*SIZE) - [0.5, PINHOLE.horizon], -1, 0)
    disparity = np.maximum(np.abs(x) / 4, 0.02)
    return np.select([y > disparity, y < -5 * disparity, x < 0], [ROAD, SKY, left], BUILDING).astype(np.uint8)


@pytest.fixture(autouse=True)
def plain_ground(monkeypatch):
    monkeypatch.setattr(town, "ground", lambda _: Texture(np.full((8, 8), town.NEUTRAL, np.uint8)))


@functools.cache
def gray_library(glow=0):
    """Its walls are plain too, so that only the light shows."""
    image = np.full((*SIZE, 3), 80, np.uint8)
    image[street() == SKY] = 220
    plain = library_of([Photo(image, street(left)) for left in (BUILDING, TREE)], names=NAMES)
    plain.catalog.texture = lambda *_: Texture(np.full((800, 800, 3), 80, np.uint8))
    plain.catalog.material = lambda *_: Texture(np.full((800, 800, 3), (glow // 2, 0, 0), np.uint8))
    return plain


def plans(count=1, labels=None, yaw=0.0, **changes):
    first = Planner(NAMES, fleet.shapes()).push(street() if labels is None else labels)
    legend = Legend(NAMES)
    survey = Survey(legend, first.interval_s)
    for index in range(count):
        camera = CameraStep(np.array([0.5, PINHOLE.horizon]), *((0.3, Rotation(yaw)) if index else ()))
        geometry = replace(first.geometry, camera=camera, is_cut=not index)
        survey.observe(legend.read(geometry), PINHOLE, 0.0)
        world = replace(survey.plan(keeps_left=False), markings=[])
        yield replace(first, pinhole=PINHOLE, geometry=geometry, world=world, **changes)


def paint(weather=None, light=None, glow=0, **planning):
    canvas = Canvas(gray_library(glow), daylight=DAYLIGHTS.get(light), weather=weather and Weather.parse(weather))
    return [canvas.draw(plan) for plan in plans(**planning)]


def image(*arguments, **options):
    return paint(*arguments, **options)[-1].image.astype(float)


def car(x_m, z_m, heading=0.0):
    return (Vehicle(1, CAR, fleet.shapes()[0], np.ones(3), Pose(np.array([x_m, 1.5, z_m]), heading)),)


def pixel(x_m, z_m, height_m=0.0):
    return tuple((PINHOLE.project(np.array([[x_m, 1.5 - height_m, z_m]]))[0, ::-1] * 256).astype(int))


def test_depth_is_in_meters():
    depth_m = paint(vehicles=car(0, 12))[0].depth_m
    assert depth_m[pixel(2, 8)] == pytest.approx(8, rel=0.03)
    assert depth_m[pixel(6, 20, 2)] == pytest.approx(20, rel=0.1)
    assert depth_m[pixel(0, 10, 0.6)] == pytest.approx(10, abs=0.5)
    assert depth_m[0, 128] == np.inf


def test_a_stray_speck_on_the_road_does_not_bring_a_house_nearer():
    labels = street()
    labels[110:113, 203:206] = BUILDING
    assert paint(labels=labels)[0].depth_m[pixel(6, 20, 2)] == pytest.approx(20, rel=0.1)


def test_fog_grows_with_distance_and_strength_and_has_no_bands():
    foggy = image("fog")[..., 1]
    assert foggy[pixel(0, 6)] < foggy[pixel(0, 15)] < foggy[pixel(0, 40)] < foggy[0, 128]
    assert image("fog:0.3")[pixel(0, 15)][1] < foggy[pixel(0, 15)] - 20
    assert np.abs(np.diff(foggy[44])).max() <= 2


def test_fog_follows_a_given_depth():
    near, far = (image("fog", depth_m=np.full(SIZE, depth_m, np.float32)) for depth_m in (3, 60))
    assert far[pixel(6, 20, 2)].min() > near[pixel(6, 20, 2)].max() + 50


def test_the_sun_lights_one_side_and_the_other_casts_a_shadow():
    sunny = image("sun")[..., 0]
    assert sunny[pixel(6, 16, 2)] > 1.5 * sunny[pixel(-6, 16, 2)]
    assert sunny[pixel(-3, 16)] < 0.6 * sunny[pixel(6, 16, 2)]


def test_a_car_casts_its_shadow_away_from_the_sun():
    sunny = image("sun", labels=street(left=SKY), vehicles=car(-1, 8))[..., 0]
    assert sunny[pixel(0.7, 8)] < 0.7 * sunny[pixel(-2.7, 7)]


@pytest.mark.parametrize(("weather", "yaw"), [("sun", 0), ("sun", 0.01), ("snow", 0.01)])
def test_shadows_and_snow_move_with_the_road(weather, yaw):
    before, now = paint(weather, count=3, labels=street(left=TREE), yaw=yaw)[1:]
    road = np.s_[80:, 20:-20]
    moved, unmoved = (
        np.abs(past[road] - now.image[road].astype(float)).mean() for past in (warp(before.image, now.flow), before.image)
    )
    assert moved < unmoved / 3


def test_a_wet_road_mirrors_tail_lights_below_them():
    wet, dry = (image(weather, "night", vehicles=car(0, 12)) @ [1, -1, 0] for weather in ("rain", None))
    row, column = np.unravel_index((wet - dry).argmax(), SIZE)
    assert (wet - dry).max() > 30
    assert row == pytest.approx(pixel(0, 10, -0.85)[0], abs=10)
    assert 5 < abs(column - 128) < 26


def test_snow_lies_on_the_ground_and_not_on_walls():
    snowy, plain = image("snow"), image(light="overcast")
    assert snowy[80:].mean() > plain[80:].mean() + 50
    assert snowy[80:].std() > 8
    assert snowy[pixel(6, 13, 2)] == pytest.approx(plain[pixel(6, 13, 2)], abs=20)


@pytest.mark.long
def test_a_car_leaves_tracks_in_the_snow():
    canvas = Canvas(gray_library(), weather=Weather("snow"))
    for plan, z_m in zip(plans(3), (6, 11, 16), strict=True):
        behind_it = canvas.draw(replace(plan, vehicles=car(0, z_m))).image
    darkening = (image("snow", count=3) - behind_it)[pixel(0, 7)[0], :, 1]
    assert min(darkening[:128].max(), darkening[128:].max()) > 15 > darkening[128]


@pytest.mark.long
def test_windows_shine_at_night_only_and_light_the_ground():
    assert np.array_equal(image(light="day", glow=255), image(light="day"))
    added = image(light="night", glow=255) - image(light="night")
    assert added[pixel(6, 20, 2)][0] > 60
    assert added[pixel(4.5, 14)][0] > 5


def test_headlights_shine_where_their_car_faces():
    added = image(light="night", vehicles=car(-4, 16, np.pi / 2)) - image(light="night")
    assert added[pixel(2, 16)][1] > 10 > added[pixel(2, 8)][1]


def test_the_bright_sky_of_the_photos_leaves_no_fringe_at_night():
    drawing = paint(light="night", labels=street(left=TREE))[0].drawing
    assert drawing.image[:HORIZON_ROW].max() < 110
    assert drawing.surfaces.sky_alpha[0, 128] == 1


def test_landmarks_stay_in_place_fade_in_and_are_forgotten():
    first, later = plans(2)
    ground, lamps, ahead_m = Ground(first), Landmarks(spacing_m=10), np.array([[2.0, 30]])
    lamps.step(ground, ahead_m, np.ones(1))
    for frame in range(1, 500):
        ground.advance(later)
        later = replace(later, world=replace(later.world, view=later.world.view.advance(later.geometry.camera, PINHOLE)))
        lamps.step(ground, ahead_m, np.ones(1))
        if frame == 25:
            assert lamps.local_m[0] == pytest.approx([2, 30 - 25 * 0.45])
            assert lamps.opacities.tolist() == pytest.approx([1, 2 / 15])
    assert len(lamps.local_m) <= 6


@pytest.mark.long
def test_a_weather_changes_no_house_and_no_car():
    canvases = Canvas(library()), Canvas(library(), daylight=DAYLIGHTS["dusk"], weather=Weather("snow"))
    plain, other = ([canvas.step(labels) for labels in maps()[:3]][-1] for canvas in canvases)
    for name in ("labels", "ids", "flow", "depth_m"):
        assert np.array_equal(getattr(plain, name), getattr(other, name))
    below_sky = other.drawing.surfaces.sky_alpha == 0
    assert np.abs(plain.image.astype(int) - other.drawing.image)[below_sky].max() <= 1


@pytest.mark.mostly_long
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("only", "size"), [(SKY, (33, 47)), (ROAD, (16, 16)), (BUILDING, (61, 19)), (CAR, (24, 40))])
def test_any_label_map_can_be_lit(kind, only, size):
    canvas = Canvas(gray_library(), daylight=DAYLIGHTS["dusk"], weather=Weather(kind))
    with np.errstate(invalid="raise", divide="raise", over="raise"):
        painting = [canvas.step(np.full(size, only)) for _ in range(2)][-1]
    assert painting.finish(painting.image).shape == (*size, 3)
    assert painting.depth_m.min() > 0


@pytest.mark.mostly_long
@pytest.mark.parametrize("kind", KINDS)
def test_a_weather_fades_to_the_unlit_drawing(kind):
    planning = {"labels": street(left=TREE), "vehicles": car(0, 12)}
    assert np.abs(image(f"{kind}:0.001", **planning) - image(**planning)).max() <= 2
