"""The subject of a photo moves: it rocks, travels, steams or breathes, and the camera neither tears nor crops it."""

import numpy as np
import pytest
import skimage.data
import torch

import vidgen
from tests.animation.test_cinemagraph_bodies import detecting, with_red
from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE, flows
from tests.animation.test_cinemagraph_wind_flames_camera import NOTHING, box, filmed, loop, recognizing, standing
from vidgen.animation.cinemagraph import head
from vidgen.animation.cinemagraph.bodies import find_bodies
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.corridor import Corridor, Drive
from vidgen.animation.cinemagraph.depth import under
from vidgen.animation.cinemagraph.grids import box_mask
from vidgen.animation.cinemagraph.journeys import Journey, Traveler, plate_without
from vidgen.animation.cinemagraph.outlining import Outline, Outliner
from vidgen.animation.cinemagraph.plumes import mouth_of
from vidgen.animation.cinemagraph.regions import RegionKind, to_colors
from vidgen.animation.cinemagraph.steering import Steering
from vidgen.animation.clips import loop_gap
from vidgen.errors import ConfigError, InputError
from vidgen.labeling.street import TABLE, StreetLabels
from vidgen.media.imaging.masks import components, overlap
from vidgen.models.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, normalized
from vidgen.models.weights import hub

BOAT = box((90, 110), (80, 160)) | box((30, 90), (116, 124))
THING = box((60, 120), (100, 140))
THING_PATCHES = np.s_[6:12, 10:14]
ROWS, COLUMNS = np.indices(SIZE)
STREET = np.where(abs(COLUMNS - 120) < 3 * (ROWS - 70), TABLE.names.index("road"), TABLE.names.index("building")).astype(np.uint8)


def outlining_red(monkeypatch):
    """Stands in for SAM, which outlines all that is red in a box, and only a small part around a point."""

    def at(self, points=(), box=None):
        corners = np.tile(points[0], 2) + np.array([-5, -5, 5, 5]) if box is None else np.add(box, [-2, -2, 2, 2])
        return Outline((self._photo[..., 0] == 255) & box_mask(corners, self._photo.shape), 0.95)

    monkeypatch.setattr(Outliner, "is_available", True)
    monkeypatch.setattr(Outliner, "at", at)
    monkeypatch.setattr(Outliner, "in_box", lambda self, shares: at(self, box=shares * np.tile(SIZE[::-1], 2)))
    monkeypatch.setattr(Outliner, "readings", lambda *_: [])


def boat_on(monkeypatch, surface):
    """Return the photo of a red boat with a mast, which the networks see on a class of the head."""
    recognizing(monkeypatch, sky=np.s_[:7], **{surface: np.s_[8:]}, thing=BOAT.reshape(16, 10, 24, 10).any((1, 3)))
    outlining_red(monkeypatch)
    photo = with_red(BOAT)
    photo[70:80, :, 2] = 0  # the shore
    return photo


def thing_on_ground(monkeypatch, name="thing"):
    recognizing(monkeypatch, sky=np.s_[:3], ground=np.s_[7:], **{name: THING_PATCHES})
    outlining_red(monkeypatch)
    return with_red(THING)


def labeling(monkeypatch, classes):
    monkeypatch.setattr(PhotoContents, "street_labels", StreetLabels(classes, np.zeros(SIZE, np.int32), np.ones(SIZE, np.float32)))


def animated(photo, num_frames=12, **steering):
    animation = vidgen.animate(photo, num_frames=num_frames, steering=Steering(**steering))
    return np.stack(list(animation.frames)), animation.motion


def red_column(frames, row):
    red = frames[:, row, :, 0].astype(float)
    return red @ np.arange(SIZE[1]) / red.sum(1)


@pytest.mark.parametrize("pointers", [[], [((100, 100), "sway")]])
def test_a_boat_rocks_about_its_waterline_with_a_straight_mast(monkeypatch, pointers):
    photo = boat_on(monkeypatch, "lake")
    frames, motion = animated(photo, pointers=pointers)
    assert (motion.regions[BOAT] == RegionKind.FLOATING).all()
    top, middle, foot = (red_column(frames, row) for row in (35, 60, 85))
    assert np.ptp(top) > 1.5 * np.ptp(foot) > 1
    assert middle == pytest.approx((top + foot) / 2, abs=0.2)
    assert (frames[:, 74:76, :60] == photo[74:76, :60]).all()  # the shore


def test_the_reflection_of_a_mast_leans_with_it():
    photo = with_red(BOAT | box((130, 160), (116, 124)))
    regions = np.where(BOAT, RegionKind.FLOATING, RegionKind.LAKE).astype(np.uint8)
    frames = loop(photo, regions, factors=tuple(float(kind != RegionKind.LAKE) for kind in RegionKind))
    assert np.ptp(red_column(frames, 150)) > 1
    assert red_column(frames, 150) == pytest.approx(red_column(frames, 70), abs=0.2)
    assert loop_gap(list(frames)) < 1.6


def test_a_boat_on_land_does_not_rock(monkeypatch):
    photo = boat_on(monkeypatch, "ground")
    assert RegionKind.FLOATING not in PhotoContents(photo).regions
    with pytest.raises(InputError, match="cannot rock"):
        animated(photo, pointers=[((100, 100), "rock")])


def test_a_boat_whose_hull_is_frozen_keeps_its_mast_still(monkeypatch):
    _, motion = animated(boat_on(monkeypatch, "lake"), 1, freeze=box((90, 110), (80, 160)))
    assert RegionKind.FLOATING not in motion.regions


@pytest.mark.parametrize(("top", "floats"), [(10, True), (2, False)])
def test_a_swimming_animal_rocks_and_a_wading_one_stands(monkeypatch, top, floats):
    recognizing(monkeypatch, lake=np.s_[:], being=np.s_[top:12, 10:13])
    outlining_red(monkeypatch)
    assert (RegionKind.FLOATING in PhotoContents(with_red(box((10 * top, 120), (100, 130)))).regions) == floats


def test_a_sail_before_water_rocks_with_its_hull_even_if_it_is_not_recognized(monkeypatch):
    recognizing(monkeypatch, lake=np.s_[:], plant=np.s_[2:10, 10:14], thing=np.s_[10:12, 8:16])
    regions = PhotoContents(with_red(box((20, 100), (100, 140)) | box((100, 120), (80, 160)))).regions
    assert (regions[25:115, 120] == RegionKind.FLOATING).all()


def test_fifty_boats_all_stay_whole():
    boats = (ROWS % 32 // 8 == 2) & (COLUMNS % 24 // 12 == 1)
    frames = loop(with_red(boats), np.where(boats, RegionKind.FLOATING, RegionKind.LAKE).astype(np.uint8), 3)
    for frame in frames:
        assert [boat.num_pixels for boat in components(frame[..., 0] > 127)] == pytest.approx([96] * 50, rel=0.15)


def test_an_arrow_moves_a_whole_thing_and_leaves_the_sky_its_speed(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    frames, motion = animated(photo, 24, arrows=[(110, 70, -4, 0)])
    assert motion.description == "sky drifts right, an object travels left; the rest is still"
    assert overlap(frames[15, ..., 0] > 127, np.roll(THING, -60, 1)) > 0.97
    assert frames[15][THING][:, 1].std() > PHOTO.std() / 2  # the fill has texture
    assert frames[-1][THING][:, 0].mean() > 180  # it returns


@pytest.mark.parametrize("down", [-5, 0.5])
def test_a_traveler_grows_with_its_distance_below_the_horizon(down):
    foot, scale = Traveler(PHOTO, PHOTO, Journey(THING, NOTHING, (1, down), horizon=70), 72).pose(0.8)
    assert 0 < scale == pytest.approx((foot[1] - 70) / 50)
    assert (foot[1] - 120) / (foot[0] - 120) == pytest.approx(down)


def test_a_shadow_travels_with_its_thing(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    photo[120:128, 100:140] //= 4
    blue = animated(photo, arrows=[(110, 70, 10, 0)])[0][6, 124, :, 2]
    assert blue[170:190].max() < 100 < 240 < blue[110:130].min()


@pytest.mark.parametrize(("left", "foot", "hides"), [(170, 140, True), (130, 140, True), (170, 100, False)])
def test_a_traveler_stays_whole_and_passes_behind_only_a_post_that_stands_nearer(monkeypatch, left, foot, hides):
    post = box((30, foot), (left, left + 6))
    photo = thing_on_ground(monkeypatch)
    photo[post] = 0
    recognizing(monkeypatch, ground=np.s_[7:], still=np.s_[3 : foot // 10, left // 10], thing=THING_PATCHES)
    monkeypatch.setattr(Outliner, "readings", lambda *_: [post])
    way = left - 110
    red = animated(photo, arrows=[(110, 70, way / 6, 0)])[0][6, 80, :, 0]
    assert (red[left + 3] < 20) == hides
    assert red[left + 9 : left + 27].min() > 230


def test_the_shore_goes_on_behind_a_boat_and_no_other_boat_is_copied_there():
    empty = np.dstack([0 * ROWS, 200 * (ROWS // 10 % 2), ROWS]).astype(np.uint8)
    other = box((90, 110), (40, 60))
    photo = np.where((BOAT | other)[..., None], np.uint8(255), empty)
    plate = plate_without(photo, [Journey(BOAT, NOTHING, (1, 0), floats=True, neighbors=other)])
    assert np.array_equal(plate[~other], empty[~other])
    assert (plate[other] == 255).all()


def test_a_slim_traveler_of_the_color_of_its_background_is_opaque():
    gray, frame = np.full_like(PHOTO, 100), np.zeros_like(PHOTO)
    Traveler(gray, gray, Journey(box((60, 120), (100, 104)), NOTHING, (1, 0)), 20).draw(frame, 0.5)
    assert frame[90, 112].min() > 90


def test_a_rider_travels_with_the_horse(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    detecting(monkeypatch, {(100, 85, 140, 120): {"horse": 0.5}, (110, 60, 130, 110): {"person": 0.4}})
    (journey,) = animated(photo, 1, arrows=[(103, 115, 1, 0)])[1].journeys
    assert journey.mask[62:118, 120].all()


@pytest.mark.parametrize(("speed", "freeze", "reason"), [(0, None, "has no length"), (1, THING & (ROWS > 100), "partly frozen")])
def test_an_object_that_is_held_does_not_travel(monkeypatch, caplog, speed, freeze, reason):
    assert not animated(thing_on_ground(monkeypatch), 1, arrows=[(110, 70, speed, 0)], freeze=freeze)[1].journeys
    assert reason in caplog.text


def test_an_arrow_on_the_background_moves_that_place_and_leaves_the_sky_its_way(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    frames, motion = animated(photo, arrows=[(200, 120, -1, 0)])
    assert motion.description == "sky drifts right, the painted part flows left; the rest is still"
    assert motion.velocity[120, 200] == pytest.approx((-1, 0), abs=0.01)
    assert np.ptp(frames[:, 112:128, 192:208], axis=0).mean() > 5
    assert (frames == photo)[:, 60:, :160].all()


def test_an_arrow_that_a_thing_cannot_follow_says_so(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    with pytest.raises(InputError, match="has an arrow already"):
        animated(photo, arrows=[(110, 70, 1, 0), (120, 90, -1, 0)])
    recognizing(monkeypatch, thing=np.s_[6:12, :4])
    with pytest.raises(InputError, match="left edge of the photo cuts this object off"):
        animated(with_red(box((60, 120), (0, 40))), arrows=[(10, 70, 1, 0)])


@pytest.mark.parametrize("movement", ["steam", "smoke"])
def test_a_plume_rises_fades_and_loops_without_any_network(movement):
    frames, motion = animated(np.zeros_like(PHOTO), 36, pointers=[((120, 140), movement)])
    assert motion.description == f"{movement} rises; the rest is still"
    assert frames[:, 143:].max() == frames[:, :50].max() == 0
    assert frames[:, 120:130].mean() > 2 * frames[:, 65:75].mean()
    assert flows(list(frames[:6]))[:, 110:130, 115:125, 1].mean() < -0.3
    assert loop_gap(list(frames)) < 1.5


@pytest.mark.parametrize("level", [0, 150, 205, 255])
def test_steam_shows_before_any_gray_beside_a_dark_area(level):
    photo = np.full_like(PHOTO, level)
    photo[:, :120] = 0
    frames, _ = animated(photo, pointers=[((120, 140), "steam")])
    assert np.ptp(frames[:, :, 122:], axis=0).max() > 20


def test_a_highlight_stays_bright_behind_steam():
    photo = np.full_like(PHOTO, 120)
    photo[128, 122] = 255
    assert animated(photo, pointers=[((120, 140), "steam")])[0][:, 128, 122].min() > 250


@pytest.mark.parametrize("corner", [(0, 0), (239, 159)])
def test_steam_from_a_corner_stays_near_it(corner):
    frames, _ = animated(PHOTO, 2, pointers=[(corner, "steam")])
    assert (frames[:, :, 60:180] == PHOTO[:, 60:180]).all()


def test_steam_rises_from_the_top_of_a_mug_or_from_a_clicked_spout():
    mug = THING | box((80, 84), (140, 170))
    assert np.argwhere(mouth_of(mug, np.array([110, 110]))).mean(0) == pytest.approx((62, 120), abs=4)
    assert np.argwhere(mouth_of(mug, np.array([168, 81]))).mean(0) == pytest.approx((81, 168), abs=1)


def test_the_word_steam_finds_a_cup_and_a_saved_mask_gives_the_same_loop(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    detecting(monkeypatch, {(100, 60, 140, 120): {"mug": 0.5}})
    frames, motion = animated(photo, 3, pointers=[("steam", "auto")])
    assert (motion.regions[60:70, 120] == RegionKind.STEAM_SOURCE).any()
    assert np.array_equal(animated(photo, 3, mask=to_colors(motion.regions))[0], frames)
    with pytest.raises(InputError, match="nothing for smoke to rise from"):
        animated(photo, pointers=[("smoke", "auto")])


def test_a_chest_breathes_while_the_face_keeps_its_pixels(monkeypatch):
    photo = thing_on_ground(monkeypatch, "being")
    detecting(monkeypatch, {(100, 60, 140, 120): {"person": 0.5}, (110, 60, 130, 78): {"human face": 0.3}})
    frames, _ = animated(photo, pointers=[((120, 65), "breathe")])
    assert (frames[:, 60:78, 110:130] == photo[60:78, 110:130]).all()
    assert 0.5 < np.ptp(frames[:, 98, :, 0].sum(1) / 255) < 3
    with pytest.raises(InputError, match="not a person or an animal"):
        animated(thing_on_ground(monkeypatch), pointers=[((120, 65), "breathe")])


def test_steam_is_not_silently_left_out_of_a_clip():
    with pytest.raises(ConfigError, match="only things in a still image"):
        animated([PHOTO] * 5, pointers=[((5, 5), "steam")])


@pytest.mark.parametrize(
    ("name", "kind"), [("thing", RegionKind.PENDANT), ("still", RegionKind.FOLIAGE), ("being", RegionKind.STILL)]
)
def test_a_fruit_or_a_large_leaf_sways_among_near_leaves_but_an_animal_does_not(monkeypatch, name, kind):
    recognizing(monkeypatch, plant=np.s_[:], **{name: THING_PATCHES})
    outlining_red(monkeypatch)
    recognition = head.recognize(PHOTO)
    near = np.ones_like(recognition.near)
    near[THING_PATCHES] = 0.3
    monkeypatch.setattr(head, "recognize", lambda _: recognition._replace(near=near))
    assert PhotoContents(with_red(THING)).regions[90, 120] == kind


def test_the_foot_of_a_wall_under_ivy_stands(monkeypatch):
    recognizing(monkeypatch, plant=np.s_[:], still=np.s_[12:, 10:14])
    outlining_red(monkeypatch)
    recognition = head.recognize(PHOTO)
    near = head.probability_of(recognition.probabilities, "plant").clip(0.3)
    monkeypatch.setattr(head, "recognize", lambda _: recognition._replace(near=near))
    assert PhotoContents(PHOTO).regions[150, 120] == RegionKind.STILL


def test_a_drive_moves_the_ground_as_a_pinhole_camera_sees_it_and_keeps_poles_straight():
    corridor = Corridor.of(STREET)
    assert np.multiply(corridor.vanishing_point, 240) == pytest.approx((120, 70), abs=3)
    places = np.dstack([COLUMNS, ROWS, ROWS]).astype(np.uint8)
    seen = Drive(places, corridor, 1).view(places, 0.5).astype(float)
    horizon = 240 * corridor.vanishing_point[1]
    before_m, after_m = (1.4 * 240 / (row - horizon) for row in (seen[150, 120, 1], 150))
    assert before_m - after_m == pytest.approx(2, abs=0.15)
    assert np.ptp(seen[:90, 220, 0]) == 0


@pytest.mark.parametrize("strength", [1, 10])
def test_a_drive_into_a_bend_neither_folds_nor_looks_beyond_the_photo(strength):
    ramp = np.dstack([COLUMNS] * 3).astype(np.uint8)
    seen = Drive(ramp, Corridor.of(np.roll(STREET, 50, 1)), strength).view(ramp, 0.8).astype(int)
    assert np.diff(seen, axis=1).min() >= 0


def test_a_street_has_a_drive_and_a_room_has_none(monkeypatch):
    recognizing(monkeypatch, ground=np.s_[8:])
    labeling(monkeypatch, STREET)
    snowy = vidgen.animate(PHOTO, steering=Steering(camera="drive"), weather="snow")
    assert snowy.motion.description == "the camera drives down the street"
    labeling(monkeypatch, np.zeros_like(STREET))
    with pytest.raises(InputError, match="no street to drive into"):
        animated(PHOTO, camera="drive")


@pytest.mark.parametrize("path", ["push", "pan", "orbit"])
def test_the_camera_does_not_crop_a_subject_near_the_edge(path):
    subject = box((30, 156), (5, 100))
    for frame in filmed(with_red(subject), path, standing(subject)):
        height, width = frame[:, 50, 0].sum(), frame[90, :, 0].sum()  # finer than whole pixels
        assert height / width == pytest.approx(126 / 95, abs=0.015)


def test_a_drawing_stays_flat(monkeypatch):
    drawing = thing_on_ground(monkeypatch) * np.uint8([1, 0, 1])
    layers = animated(drawing, 1, camera="orbit")[1].camera.layers
    assert (len(layers.cards), layers.background.max()) == (0, 0)


@pytest.mark.long
def test_a_disputed_part_of_an_outline_holds_on_to_the_background_and_a_mostly_disputed_one_is_not_cut(monkeypatch):
    def layers_with(extra):
        monkeypatch.setattr(PhotoContents, "subjects", [THING | extra])
        return animated(photo, 1, camera="push")[1].camera.layers

    photo = thing_on_ground(monkeypatch)
    bump = box((46, 60), (130, 140))
    layers = layers_with(bump)
    gaps = layers.cards[0].disparity - layers.background
    # The smooth background rises to the disputed part, and is still halfway up 30 pixels from it: 0.2 of the card's 0.45.
    assert under(box((46, 50), (130, 140)), gaps).max() < 0.05 < 0.2 < under(box((60, 64), (100, 102)), gaps).min()
    # An uncut thing keeps the relief of its whole outline, which tilts more with more sky in it. It lifts the sky just above it.
    for sky, max_tilt in ((box((40, 60), (132, 140)) | box((40, 60), (100, 108)), 0.15), (box((40, 60), (100, 140)), 0.25)):
        layers = layers_with(sky)
        thing, beside = under(THING, layers.background), layers.background[:5, np.r_[:8, -8:0]]
        assert not layers.cards
        assert np.ptp(thing) < max_tilt
        assert thing.min() - layers.background[:3].max() > 0.2
        assert thing.min() - beside.max() > 0.25


def test_a_rail_behind_an_uncut_subject_does_not_bend(monkeypatch):
    photo = thing_on_ground(monkeypatch)
    photo[20:26, 10:230] = 0
    monkeypatch.setattr(PhotoContents, "subjects", [])
    assert np.ptp(under(box((23, 24), (10, 230)), animated(photo, 1, camera="push")[1].camera.layers.background)) < 0.03


@pytest.mark.parametrize(("side", "moves"), [(8, True), (40, False)])
def test_a_tiny_flag_does_not_keep_the_camera_still(monkeypatch, side, moves):
    monkeypatch.setattr(PhotoContents, "regions", box((20, 20 + side), (20, 20 + side)) * np.uint8(RegionKind.CLOTH))
    assert (animated(PHOTO, 1)[1].camera is not None) == moves


@pytest.mark.long
def test_a_real_cup_steams_from_its_opening(real_weights):
    regions = vidgen.animate(skimage.data.coffee(), steering=Steering(pointers=[("steam", "auto")])).motion.regions
    assert np.argwhere(regions == RegionKind.STEAM_SOURCE).mean(0) == pytest.approx((110, 290), abs=40)


HULLS = [box((120, 160), (left, left + 50)) for left in (40, 90, 140)]


@pytest.mark.parametrize(("probability", "num_boats"), [(0.9, 3), (0.02, 0)])
def test_moored_boats_that_the_photo_cuts_off_rock_each_by_itself_but_benches_do_not(monkeypatch, probability, num_boats):
    recognizing(monkeypatch, sky=np.s_[:7], lake=np.s_[7:], thing=np.s_[12:, 4:19])
    outlining_red(monkeypatch)
    monkeypatch.setattr(Outliner, "readings", lambda _, cell, score: [hull for hull in HULLS if hull[int(cell[1]), int(cell[0])]])
    monkeypatch.setattr("vidgen.animation.cinemagraph.solids.boat_probability", lambda *_: probability)
    bodies = find_bodies(PhotoContents(with_red(np.any(HULLS, 0))).regions)
    assert sorted(body.middle.real for body in bodies) == pytest.approx([65, 115, 165][:num_boats], abs=6)


@pytest.mark.parametrize(("between", "num_boats"), [(0.35, 1), (0.0, 2)])
def test_a_doubtful_patch_does_not_divide_a_hull_but_a_clear_gap_does(monkeypatch, between, num_boats):
    recognizing(monkeypatch, sky=np.s_[:7], lake=np.s_[7:], thing=np.s_[9:12, 4:19])
    outlining_red(monkeypatch)
    gap = head.recognize(PHOTO).probabilities[9:12, 11]
    gap[:, head.CLASSES.index("thing")], gap[:, head.CLASSES.index("still")] = between, 1 - between
    photo = with_red(box((90, 120), (40, 190)))
    assert len(list(PhotoContents(photo).solids._on_water())) == num_boats


def test_a_loop_is_not_saved_without_the_transparency_of_its_photo_unless_that_is_chosen(monkeypatch, tmp_path):
    cutout = np.dstack([boat_on(monkeypatch, "lake"), np.where(ROWS < 10, 0, 255).astype(np.uint8)])
    with pytest.raises(InputError, match="would lose its transparency"):
        vidgen.animate(cutout, num_frames=2).save(tmp_path / "loop.apng")
    assert not list(tmp_path.iterdir())
    assert vidgen.animate(cutout, num_frames=2).save(tmp_path / "loop.apng", allow_loss=True).is_file()
    assert vidgen.animate(cutout, num_frames=2).save(tmp_path / "loop.mp4").is_file()


@pytest.mark.long
def test_the_classifier_is_that_of_torchvision(real_weights):
    from safetensors.torch import load_file
    from torchvision.models import resnet18

    reference = resnet18().eval()
    reference.load_state_dict(load_file(hub.fetch(hub.RESNET18) / hub.WEIGHTS))
    image = torch.rand(1, 3, 96, 96, generator=torch.Generator().manual_seed(0))
    expected = reference(normalized(image, IMAGENET_MEAN, IMAGENET_DEVIATION)).softmax(1)
    torch.testing.assert_close(hub.load(hub.CLASSIFIER)(2 * image - 1), expected, atol=1e-5, rtol=1e-3)
