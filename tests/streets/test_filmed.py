"""Weather and light follow what a filmed frame shows."""

import numpy as np
import pytest

from tests.street_scenes import BUILDING, CAR, ROAD, SKY, TREE
from tests.streets.test_lighting import car, gray_library, plans, street
from vidgen.media.imaging.weather import KINDS, Weather
from vidgen.media.label_roles import NO_CLASS
from vidgen.streets.canvas import Canvas
from vidgen.streets.filmed.emitters import Windows, find_lamps, find_signals
from vidgen.streets.filmed.sky import false_patches, separate_sky
from vidgen.streets.lighting.daylight import DAYLIGHTS


def photo_of(labels):
    return np.dstack([np.select([labels == SKY, labels == ROAD], [230, 80], 45).astype(np.uint8)] * 3)


def relit(labels, frame, weather):
    return Canvas(gray_library(), weather=Weather(weather)).step(labels, frame=frame).image


def test_the_sky_has_the_gaps_and_twigs_that_its_label_lacks():
    labels = np.full((100, 400), TREE)
    labels[:50] = SKY
    frame = photo_of(labels)
    frame[70:73, 100:103], frame[48:50, 200] = 230, 45
    sky = separate_sky(frame, frame, np.float32(labels == SKY), np.float32(labels == TREE), labels < 0)
    assert sky.alpha[[10, 71, 49, 71], [10, 101, 200, 200]] == pytest.approx([1, 1, 0, 0], abs=0.05)
    assert sky.foreground.max() < 60


@pytest.mark.parametrize("label", [CAR, NO_CLASS])
def test_no_snow_lies_on_the_hood(label):
    labels = street()
    labels[-12:, 30:-30] = label
    image = relit(labels, photo_of(labels), "snow")
    assert image[-6:, 50:-50].max() < 70 < 120 < image[-30:-16, 50:-50].mean()


def test_a_hood_that_a_segmenter_fills_with_specks_stays_dry_when_they_are_gone():
    canvas, speckled = Canvas(gray_library(), weather=Weather("snow")), street()
    speckled[-12:, 80:100], speckled[-12:, 120:135] = BUILDING, TREE
    for labels in (speckled, street()):
        image = canvas.step(labels, frame=photo_of(street())).image
        assert image[-6:, 90:165].max() < 100 < 120 < image[-30:-16, 90:165].mean()


@pytest.mark.parametrize(
    ("filmed", "is_bright"),
    [((140, 255, 238), [0, 1, 0]), ((255, 110, 120), [1, 0, 0]), ((255, 200, 90), [1, 1, 0]), ((120, 170, 250), [0, 0, 0])],
)
def test_a_lens_with_a_white_core_gets_its_pure_color_but_blue_sky_does_not_shine(filmed, is_bright):
    image = np.full((30, 15, 3), 20, np.uint8)
    image[18:25, 4:11], image[20:23, 6:9] = filmed, 255
    signals = find_signals(image, np.ones((30, 15), bool))
    assert (signals[21, 7] > 0.35).tolist() == is_bright
    assert not signals[:18].any()


@pytest.mark.parametrize("paint", [(20, 170, 130), (240, 190, 40)], ids=["green sign", "yellow housing"])
@pytest.mark.parametrize("labeled", [np.s_[10:40, 10:50], np.s_[20:26, 24:30]], ids=["whole", "a speck"])
def test_paint_that_is_labeled_as_a_traffic_light_does_not_shine(paint, labeled):
    image, mask = np.full((50, 60, 3), (150, 200, 250), np.uint8), np.zeros((50, 60), bool)
    image[10:40, 10:50], image[22:24, 15:45:4], mask[labeled] = paint, 255, True
    assert not find_signals(image, mask).any()


def test_a_patch_of_sky_on_a_tarpaulin_is_false_but_a_gap_in_a_tree_is_true():
    image, labeled = np.full((100, 300, 3), (150, 200, 250), np.uint8), np.zeros((100, 300), bool)
    image[:, 200:], image[50:, :200] = (50, 110, 170), (40, 70, 30)
    image[70:76, 50:56] = image[0, 0]
    labeled[:50, :200] = labeled[69:77, 49:57] = labeled[20:30, 240:250] = True
    assert np.array_equal(false_patches(image, labeled), labeled & (np.arange(300) >= 200))


@pytest.mark.parametrize("weather", ["rain", "fog"])
@pytest.mark.parametrize("label", [CAR, BUILDING])
def test_a_false_patch_of_sky_gets_the_weather_of_what_is_around_it(label, weather):
    labels = street()
    labels[20:90, 180:250] = label
    frame, holed = photo_of(labels), labels.copy()
    holed[40:46, 210:216] = SKY
    assert (
        np.abs(relit(holed, frame, weather)[40:46, 210:216].astype(int) - relit(labels, frame, weather)[40:46, 210:216]).mean() < 8
    )


def test_what_is_near_and_black_stays_dark_in_fog():
    frame = photo_of(street())
    frame[-10:, 100:150] = 0
    assert relit(street(), frame, "fog")[-5, 125].max() < 35


def test_fog_thickens_with_distance():
    image = relit(street(), photo_of(street()), "fog")[..., 1]
    road = image[street()[:, 128] == ROAD, 128].astype(int)
    assert road[2] > road[15] + 10 > road[-1] + 20


def test_tail_lights_shine_where_the_picture_has_them_but_red_paint_does_not():
    (plan,) = plans(vehicles=car(0, 10))
    image, ids = photo_of(street()), np.zeros(street().shape, np.int32)
    ids[60:90, 100:150], image[70:73, 104:110] = 1, (150, 30, 30)
    assert np.array_equal(find_lamps(image, plan, ids)[..., 0] > 0.5, image[..., 0] == 150)
    image[78:83, 118:132] = 230, 150, 40  # a yellow license plate
    assert not find_lamps(image, plan, ids)[78:].any()
    image[ids == 1] = 150, 30, 30
    assert not find_lamps(image, plan, ids).any()


def test_a_dark_mirror_that_a_yellow_wall_tints_is_no_tail_light():
    (plan,) = plans(vehicles=car(0, 10))
    image, ids = photo_of(street()), np.zeros(street().shape, np.int32)
    ids[60:90, 100:150], image[80:83, 104:110] = 1, (150, 30, 30)
    image[60:76, 135:150], image[64:72, 141:144] = (200, 180, 90), (48, 33, 33)
    lamps = find_lamps(image, plan, ids)[..., 0]
    assert not lamps[:76].any()
    assert lamps[80:83, 104:110].min() > 0.9


def test_some_windows_are_lit_and_stay_so_as_they_pass():
    wall = np.tile(np.pad(np.full((6, 4), 30, np.uint8), 4, constant_values=150), (4, 30))
    windows, houses, flow = Windows(0), wall > 0, np.full((*wall.shape, 2), (-2, 0), np.float32)
    first, second = (windows.step(np.roll(wall, shift, axis=1), houses, houses / 4, flow) for shift in (0, 2))
    assert 0.2 < (first[wall == 30] > 0).mean() < 0.6
    assert not first[wall == 150].any()
    assert np.array_equal(second, np.roll(first, 2, axis=1))


@pytest.mark.mostly_long
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("only", "size"), [(SKY, (17, 33)), (CAR, (64, 16)), (BUILDING, (32, 32)), (ROAD, (16, 700))])
def test_a_black_frame_of_one_class_can_be_lit(kind, only, size):
    canvas, black = Canvas(gray_library(), daylight=DAYLIGHTS["dusk"], weather=Weather(kind)), np.zeros((*size, 3), np.uint8)
    with np.errstate(invalid="raise"):
        assert [canvas.step(np.full(size, only, np.uint8), frame=black).image.shape for _ in range(2)] == [black.shape] * 2


@pytest.mark.parametrize("kind", KINDS)
def test_a_weather_fades_to_no_change(kind):
    def change(strength):
        painting = Canvas(gray_library(), weather=Weather(kind, strength)).step(street(), frame=frame)
        return np.abs(painting.finish(painting.image) - frame.astype(int)).mean()

    frame = photo_of(street()) // np.uint8([3, 2, 2])
    assert change(0) == 0
    assert change(0.02) < change(0.5) / 10
