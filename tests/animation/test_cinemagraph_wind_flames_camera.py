"""Wind, flames and a moving camera in a photo; people and things keep their shape."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data
from PIL import Image

import vidgen
from tests.animation.test_cinemagraph_fluids import EXAMPLES, LANDSCAPE, MASK, PHOTO, SIZE, flows, regions_of
from tests.app.commands.test_images import run
from vidgen.animation import library
from vidgen.animation.cinemagraph import head
from vidgen.animation.cinemagraph.bodies import away_from_pole
from vidgen.animation.cinemagraph.camera_paths import CameraMove
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.cutouts import plate_behind
from vidgen.animation.cinemagraph.depth import Card, DepthLayers, layers_of_map
from vidgen.animation.cinemagraph.depth_maps import read_disparity
from vidgen.animation.cinemagraph.flames import Flames
from vidgen.animation.cinemagraph.foliage import Foliage
from vidgen.animation.cinemagraph.framing import frame_around
from vidgen.animation.cinemagraph.lights import blaze_in, is_like_a_candle
from vidgen.animation.cinemagraph.motion import Arrow, PhotoMotion, eddies, estimate_motion, jet
from vidgen.animation.cinemagraph.oscillation import Oscillation, traveling
from vidgen.animation.cinemagraph.outlining import Outline, Outliner
from vidgen.animation.cinemagraph.regions import RegionKind, read_regions, to_colors
from vidgen.animation.cinemagraph.rendering import motion_map, render_loop
from vidgen.animation.cinemagraph.steering import Steering
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.animation.clips import loop_gap
from vidgen.animation.options import Shape, SingleImageOptions, Walk
from vidgen.errors import ConfigError, InputError
from vidgen.media import images
from vidgen.media.imaging.masks import distance_to

RED = (255, 0, 0)
NOTHING = np.zeros(SIZE, bool)


def box(rows, columns):
    mask = NOTHING.copy()
    mask[slice(*rows), slice(*columns)] = True
    return mask


def loop(photo, regions, num_frames=24, **changes):
    return np.stack(list(render_loop(photo, replace(estimate_motion(photo, regions), **changes), num_frames)))


def standing(*subjects, horizon=80):
    """Return the layers of subjects that stand on a ground, which rises from the horizon to 1 at row 130."""
    disparity = np.tile(((np.arange(160, dtype=np.float32) - horizon) / (130 - horizon)).clip(0)[:, None], (1, 240))
    for subject in subjects:
        disparity[subject] = 1
    return layers_of_map(disparity, subjects)


def filmed(photo, path, layers, num_frames=8, is_one_way=False, strength=1):
    motion = PhotoMotion(
        NOTHING.astype(np.uint8), np.zeros((*SIZE, 2), np.float32), strength, camera=CameraMove(path, layers, is_one_way)
    )
    return list(render_loop(photo, motion, num_frames))


def unlikeness(first, second, window):
    """Mean levels by which a part of a frame differs from the best shifted and scaled copy of it in another frame."""
    part = first[window][..., 0].astype(np.float32)
    start = np.float32([[1, 0, window[1].start], [0, 1, window[0].start]])
    scores = cv2.matchTemplate(second[..., 0], first[window][..., 0], cv2.TM_SQDIFF)
    start[:, 2] = cv2.minMaxLoc(scores)[2]
    _, fit = cv2.findTransformECC(part, second[..., 0].astype(np.float32), start, cv2.MOTION_AFFINE)
    fit[:, :2] = np.eye(2) * np.trace(fit[:, :2]) / 2
    return np.abs(cv2.warpAffine(second[..., 0], fit, part.shape[::-1], flags=cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP) - part).mean()


def recognizing(monkeypatch, bloom=np.s_[:0], wall=np.s_[:0], opening=np.s_[:0], details=(), **boxes):
    """Stands in for the heads: each class is certain in its box of patches, and the rest is still. Things stand on the ground."""
    classes = np.zeros((16, 24), int)
    for name, patches in boxes.items():
        classes[patches] = head.CLASSES.index(name)
    probabilities = np.eye(len(head.CLASSES), dtype=np.float32)[classes]
    blooms = np.zeros(classes.shape, np.float32)
    blooms[bloom] = 1
    disparity = np.linspace(-1, 1, 16, dtype=np.float32).clip(0)[:, None] * head.probability_of(probabilities, "ground")
    disparity[head.probability_of(probabilities, "being", "thing") > 0] = 0.5
    parts = np.zeros_like(classes)
    parts[wall], parts[opening] = 1, 2
    vessel = np.eye(3, dtype=np.float32)[parts]
    fine = np.zeros_like(classes)
    for name, patches in dict(details).items():
        fine[patches] = head.DETAILS.index(name)
    fine = np.eye(len(head.DETAILS), dtype=np.float32)[fine]
    recognition = head.Recognition(probabilities, blooms, blooms, probabilities, np.ones_like(blooms), disparity, vessel, fine)
    monkeypatch.setattr(head, "recognize", lambda photo: recognition)


def flag_on_pole(side):
    photo = np.full((*SIZE, 3), (120, 170, 240), np.uint8)
    photo[20:, 119:122] = 30
    cloth = box((25, 65), (122, 182) if side > 0 else (59, 119))
    photo[cloth] = RED
    return photo, cloth


def test_an_oscillation_closes_its_loop_and_a_wave_travels_forward():
    wave = Oscillation({10: traveling(np.arange(8) / 8), 500: np.zeros(8)}, num_frames=22)
    assert wave.at(1) == pytest.approx(wave.at(0), abs=1e-5)
    assert [wave.at(time).argmax() for time in (0, 1 / 8, 1 / 4)] == [0, 2, 4]


def test_foliage_sways_more_toward_its_tips_and_what_holds_it_stands():
    regions = regions_of(foliage=np.s_[:120])
    frames = loop(PHOTO, regions)
    assert (frames[:, 120:] == PHOTO[120:]).all()
    assert loop_gap(list(frames)) < 1.3
    random = np.random.default_rng(0)
    foliage = Foliage(PHOTO, regions, np.ones(SIZE, np.float32), [], Wind(1, 72, random), 1)
    swing = np.std([foliage.displacement(index / 24)[..., 0] for index in range(24)], 0).mean(1)
    assert swing[10] > 2 * swing[112] > 0


@pytest.mark.parametrize("direction", [-1, 1])
def test_a_gust_crosses_the_photo_with_the_wind(direction):
    gusts = Wind(direction, 72, np.random.default_rng(0)).gusts(np.array([0, 0.35]))
    left, right = np.transpose([gusts.at(index / 72) for index in range(72)])
    assert right == pytest.approx(np.roll(left, direction * 10), abs=1e-4)


@pytest.mark.parametrize("side", [-1, 1])
def test_a_flag_is_held_at_its_pole_and_tells_the_clouds_their_way(side):
    photo, cloth = flag_on_pole(side)
    assert away_from_pole(photo, cloth) == pytest.approx((side, 0), abs=0.05)
    regions = np.where(cloth, RegionKind.CLOTH, regions_of(sky=np.s_[:15])).astype(np.uint8)
    assert side * estimate_motion(photo, regions).velocity[5, 5, 0] > 0
    frames = loop(photo, regions)
    is_flag = frames[..., 2] < 100
    near, far = (np.ptp(is_flag[:, :, 120 + side * pixels].argmax(1)) for pixels in (6, 50))
    assert near <= 2 < 4 <= far
    assert (frames[:, :, 119:122] == photo[:, 119:122]).all()
    is_uncovered = (np.abs(frames.astype(int) - (120, 170, 240)).max(3) < 10) & cloth
    assert is_uncovered.sum((1, 2)).max() > 50


@pytest.mark.parametrize(("kind", "held", "free"), [(RegionKind.CLOTH, 44, 115), (RegionKind.PLANT, 115, 44)])
def test_cloth_hangs_from_its_top_and_a_plant_stands_on_its_roots(kind, held, free):
    photo = PHOTO // 8 + 150
    thing = box((40, 120), (100, 130))
    photo[thing] = RED
    left_edges = (loop(photo, thing * np.uint8(kind), 72)[..., 2] < 80).argmax(2)
    assert np.ptp(left_edges[:, held]) <= 1 < 4 <= np.ptp(left_edges[:, free])


def test_a_flame_licks_above_its_wick_and_lights_a_face_without_moving_it():
    photo = PHOTO // 2
    flame = cv2.ellipse(NOTHING.astype(np.uint8), (60, 80), (6, 20), 0, 0, 360, 1, cv2.FILLED) > 0
    photo[flame] = (255, 240, 180)
    frames = loop(photo, flame * np.uint8(RegionKind.FIRE), 72)
    rows = (frames[..., 0] > 200).any(2)
    assert np.ptp(rows.argmax(1)) >= 6
    assert np.ptp(rows[:, ::-1].argmax(1)) <= 1
    near, far = (frames[:, 60:100, left : left + 20, 0].reshape(72, -1).astype(float) for left in (95, 220))
    assert near.mean(1).std() > 3 * far.mean(1).std() > 0
    assert np.corrcoef(near)[0].min() > 0.99
    assert loop_gap(list(frames)) < 2


def fire_by_the_sea():
    photo = np.full((*SIZE, 3), (70, 110, 190), np.uint8)
    photo[:70] = (235, 225, 215)
    flame = cv2.ellipse(NOTHING.astype(np.uint8), (120, 90), (14, 40), 0, 0, 360, 1, cv2.FILLED) > 0
    photo[flame] = (255, 140, 20)
    return photo, flame


def test_a_flame_hides_a_bright_background_and_leaves_its_horizon_level():
    photo, flame = fire_by_the_sea()
    flames = Flames(photo, flame, 1, 72, np.random.default_rng(0))
    frames = np.stack([photo] * 12)
    for index, frame in enumerate(frames):
        flames.draw(frame, index / 12)
    is_flame = frames[..., 2] < 60
    assert (is_flame & ~flame).sum() > 300
    assert np.abs(frames[is_flame].astype(int) - (255, 140, 20)).mean() < 6
    is_uncovered = np.stack([distance_to(one) > 3 for one in is_flame]) & flame
    behind = np.broadcast_to(photo[:, :1], frames.shape)
    assert is_uncovered[:, 60:80].sum() > 30
    assert np.abs(frames.astype(int) - behind)[is_uncovered].mean() < 3


def test_a_blaze_has_its_white_core_but_not_the_bright_sky_beside_it():
    photo, flame = fire_by_the_sea()
    photo[85:100, 115:125] = (245, 240, 230)
    assert (blaze_in(photo, distance_to(flame) < 8) == flame).all()


SLIVERS = [np.s_[80, 80], np.s_[-1], np.s_[:, 0]]


@pytest.mark.parametrize("kind", [RegionKind.FIRE, RegionKind.LIGHT, RegionKind.CLOTH, RegionKind.PLANT])
def test_a_flame_a_light_or_a_cutout_that_fills_the_photo_moves_and_keeps_its_contrast(kind):
    frames = loop(PHOTO, regions_of(**{kind.name: np.s_[:]}), 2).astype(float)
    assert np.abs(frames[1] - frames[0]).mean() > 4
    assert frames.mean() == pytest.approx(PHOTO.mean(), rel=0.05)
    assert frames.std((1, 2, 3)) / frames.mean((1, 2, 3)) == pytest.approx(PHOTO.std() / PHOTO.mean(), rel=0.2)


@pytest.mark.parametrize("kind", [RegionKind.FIRE, RegionKind.LIGHT])
@pytest.mark.parametrize("place", SLIVERS)
def test_a_sliver_of_a_flame_or_a_light_flickers_and_only_lights_what_is_far(kind, place):
    regions = regions_of(**{kind.name: place})
    frames = loop(PHOTO, regions, 2).astype(float)
    is_far = distance_to(regions > 0) > 20
    assert np.abs(frames[1] - frames[0]).max() > 10
    assert (np.abs(frames - PHOTO) <= 0.2 * PHOTO + 1)[:, is_far].all()


@pytest.mark.parametrize("kind", [RegionKind.CLOTH, RegionKind.PLANT])
@pytest.mark.parametrize("place", SLIVERS)
def test_a_sliver_of_a_cutout_leaves_what_is_far_untouched(kind, place):
    regions = regions_of(**{kind.name: place})
    is_far = distance_to(regions > 0) > 20
    assert (loop(PHOTO, regions, 2)[:, is_far] == PHOTO[is_far]).all()


class Inverting:
    """Stands in for a trained model, and changes every pixel."""

    def __init__(self, image, *_):
        self.original = image

    def animate(self, walk, seed):
        yield 255 - self.original.pixels


@pytest.mark.parametrize(
    ("method", "sky", "mask", "moves"),
    [
        ("singan", np.s_[:8], None, (True, False)),
        ("singan", np.s_[:0], None, (True, True)),
        ("singan", np.s_[:8], ~NOTHING, (True, True)),
        ("singan", np.s_[:8], box((100, 160), (0, 240)), (False, True)),
        ("patch", np.s_[:8], None, (True, True)),
    ],
)
def test_a_generator_moves_the_mask_or_else_all_but_solid_things(method, sky, mask, moves, monkeypatch):
    recognizing(monkeypatch, sky=sky)
    monkeypatch.setattr(library, "prepare", Inverting)
    (frame,) = vidgen.animate(PHOTO, Walk(1), SingleImageOptions(method), steering=Steering(mask=mask)).frames
    assert tuple((frame[rows] != PHOTO[rows]).any() for rows in (np.s_[:60], np.s_[100:])) == moves


def test_what_is_frozen_is_not_even_lit():
    frames = loop(PHOTO, regions_of(fire=np.s_[:30, :30]), 4, frozen=MASK)
    assert (frames[:, MASK] == PHOTO[MASK]).all()
    assert np.ptp(frames[:, 60:100, :20], axis=0).mean() > 1  # its light reaches that far


def test_a_jet_rises_in_its_middle_and_falls_at_its_sides():
    down = jet(box((20, 150), (100, 131)))[..., 1]
    assert down[140, 115] < 1.5 * down[25, 115] < 0 < min(down[100, 100], down[100, 130])


def test_a_river_below_a_level_bank_goes_with_the_wind_whatever_stands_before_it():
    regions = regions_of(sky=np.s_[:30], river=np.s_[80:], still=np.s_[100:, 150:])
    for dx in (-1, 1):
        assert dx * estimate_motion(PHOTO, regions, [Arrow(5, 5, dx, 0)]).velocity[120, 60, 0] > 0


def test_smoke_curls_without_thinning():
    field = eddies(SIZE)
    divergence = np.gradient(field[..., 0], axis=1) + np.gradient(field[..., 1], axis=0)
    assert np.abs(divergence).max() < 1e-4 < 0.5 < field.std()


def test_an_arrow_on_the_sky_turns_the_wind_and_passes_over_foliage():
    motion = estimate_motion(PHOTO, regions_of(sky=np.s_[:40], foliage=np.s_[40:]), [Arrow(100, 50, -1, 0)])
    assert (motion.wind, motion.description) == (-1, "sky drifts left, plants sway")


@pytest.mark.parametrize("path", ["push", "pan", "orbit"])
@pytest.mark.mostly_long
def test_the_camera_moves_a_subject_as_a_whole_against_its_background(path):
    subject = box((40, 130), (90, 150))
    photo = PHOTO.copy()
    photo[..., 2] = 200 * ~subject
    frames = filmed(photo, path, standing(subject), 16)
    assert max(unlikeness(frames[0], frame, np.s_[60:110, 100:140]) for frame in frames[2::4]) < 2
    assert loop_gap(frames) < 1.6
    field = flows(frames[:5]).sum(0)
    stretch = np.diff(field[60:110, 100:140, 0], axis=1).mean() - np.diff(field[10:35, 60:180, 0], axis=1).mean()
    shift = field[60:110, 100:140, 0].mean() - field[10:30, 100:140, 0].mean()
    assert stretch > 0.015 if path == "push" else shift > 2
    for frame in frames:  # nothing of it stays behind
        rows, columns = np.nonzero(frame[..., 2] < 100)
        assert len(rows) > 0.93 * (np.ptp(rows) + 1) * (np.ptp(columns) + 1)


@pytest.mark.parametrize("path", ["push", "pan", "orbit", "dolly-zoom"])
def test_the_camera_never_looks_beyond_the_photo(path):
    ramp = np.dstack([np.tile(np.arange(240, dtype=np.uint8), (160, 1))] * 3)
    for frame in filmed(ramp, path, standing(horizon=60)):
        assert np.diff(frame[..., 0].astype(int), axis=1).min() >= 0
        assert (frame[:, 4] > frame[:, 0]).all()
        assert (frame[:, -1] > frame[:, -5]).all()


def test_a_depth_map_of_any_size_and_range_moves_near_things_more(tmp_path):
    depth = np.full((80, 120), 1000, np.uint16)
    depth[40:] = 1100
    Image.fromarray(depth).save(tmp_path / "depth.png")
    assert read_disparity(tmp_path / "depth.png", SIZE)[[0, -1], 0].tolist() == [0, 1]
    frames = list(vidgen.animate(PHOTO, num_frames=16, steering=Steering(depth=tmp_path / "depth.png", camera="pan")).frames)
    across = flows(frames[:5]).sum(0)[..., 0]
    assert np.median(across[100:]) > np.median(across[:50]) + 2
    with pytest.raises(InputError, match="shows no depth"):
        read_disparity(np.ones(SIZE), SIZE)


@pytest.mark.parametrize(("nearest", "of_sky"), [(3, 1000), (3, np.inf), (3, 0), (0, 60)])
def test_a_map_of_distances_is_turned_around(nearest, of_sky):
    sky = box((0, 60), (0, 240))
    distance = np.where(sky, of_sky, np.linspace(60, nearest, 160)[:, None])
    top, middle, bottom = read_disparity(distance, SIZE, lambda: (sky, ~sky))[[0, 110, -1], 0]
    assert top == 0 < middle < 0.5 < bottom


def test_without_any_network_a_photo_is_refused_unless_the_camera_is_to_move(caplog):
    with pytest.raises(InputError, match="cannot look for sky and water") as caught:
        vidgen.animate(PHOTO, num_frames=8)
    assert "`camera` push" in caught.value.hint
    animation = vidgen.animate(PHOTO, num_frames=8, steering=vidgen.Steering(camera="push"))
    frames = list(animation.frames)
    assert animation.motion.description == "the camera pushes in"
    assert "only the camera moves" in caplog.text
    assert unlikeness(frames[0], frames[4], np.s_[50:110, 80:160]) < 2 < np.abs(frames[4].astype(int) - frames[0]).mean()


def test_a_black_photo_is_said_to_show_no_motion(caplog):
    assert (
        vidgen.animate(np.zeros_like(PHOTO), steering=vidgen.Steering(camera="push")).motion.description == "the camera pushes in"
    )
    assert "is a single flat color" in caplog.text


def test_planks_go_on_straight_behind_a_round_subject():
    planks = np.tile(PHOTO[:1], (160, 1, 1))
    disk = cv2.circle(NOTHING.astype(np.uint8), (120, 80), 50, 1, cv2.FILLED) > 0
    plate = plate_behind(np.where(disk[..., None], np.uint8(RED), planks), disk)
    assert np.array_equal(plate[25:36, 116:125], planks[25:36, 116:125])
    assert np.ptp(plate, axis=2).max() == 0


def test_the_camera_moves_only_if_nothing_else_visibly_does(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:8])
    clear = PHOTO.copy()
    clear[:80] = (120, 170, 240)
    assert vidgen.animate(PHOTO).motion.camera is None
    assert vidgen.animate(clear).motion.description == "sky drifts right, the camera pushes in"
    assert vidgen.animate(clear, steering=Steering(camera="none")).motion.camera is None


def test_people_lettering_and_poles_stand_among_foliage(monkeypatch):
    recognizing(monkeypatch, plant=np.s_[:], being=np.s_[4:10, 3:7], lettering=np.s_[14, 12:16])
    photo = PHOTO.copy()
    photo[:, 200:203] = 0
    changes = np.ptp(list(vidgen.animate(photo, num_frames=6, steering=Steering(camera="none")).frames), axis=0).max(2)
    assert changes[40:100, 30:70].max() == changes[140:150, 120:160].max() == changes[20:140, 200:203].max() == 0
    assert changes[20:100, 110:170].mean() > 5


def test_only_the_bright_warm_part_of_a_fire_is_flame(monkeypatch):
    recognizing(monkeypatch, fire=np.s_[5:11, 8:16])
    photo = PHOTO // 4
    flame = box((60, 100), (100, 120))
    photo[flame] = (255, 200, 60)
    photo[60:100, 120:130] = (60, 120, 255)
    assert np.array_equal(PhotoContents(photo).regions, flame * RegionKind.FIRE)


def test_a_candle_is_told_from_a_round_lamp_and_from_a_slice_of_one():
    def is_candle(bright, flame):
        return is_like_a_candle(np.where(bright[..., None], 255, PHOTO // 4), flame)

    slender = box((60, 100), (100, 112))
    lamp = box((60, 100), (90, 130))
    assert [is_candle(slender, slender), is_candle(lamp, lamp), is_candle(lamp, slender)] == [True, False, False]


def test_a_candle_is_found_in_a_photo_that_was_toned_down():
    flame = box((60, 100), (100, 112))
    assert is_like_a_candle(np.where(flame[..., None], 200, PHOTO // 4), flame)


def test_a_subject_whose_outline_would_cut_a_person_is_not_cut_out(monkeypatch):
    recognizing(monkeypatch, being=np.s_[3:13, 8:16])
    monkeypatch.setattr("vidgen.models.weights.hub.find", lambda *_, **__: Path())
    for outline, count in ((box((30, 130), (80, 160)), 1), (box((65, 130), (80, 160)), 0)):
        monkeypatch.setattr(Outliner, "at", lambda *_, outline=outline: Outline(outline, 0.95))
        assert len(PhotoContents(PHOTO).subjects) == count


def test_another_shape_is_a_crop_of_the_same_loop():
    def frames(**shape):
        steering = Steering(mask=to_colors(LANDSCAPE))
        return np.stack(list(vidgen.animate(PHOTO, Walk(4, shape=Shape(**shape)), steering=steering).frames))

    assert np.array_equal(frames(aspect=1), frames()[:, :, 40:200])
    small = frames(size=(80, 120))
    assert small.shape == (4, 80, 120, 3)
    assert np.ptp(small[:, 35:45], axis=0).max() == 0 < np.ptp(small[:, 60:], axis=0).mean()


def test_a_photo_is_cropped_however_large_it_is_before_it_is_reduced(monkeypatch):
    monkeypatch.setattr("vidgen.animation.options.MAX_SIDE", 240)
    walk = Walk(1, shape=Shape(aspect=0.5))
    animation = vidgen.animate(PHOTO, walk, SingleImageOptions(max_side=120), steering=Steering(mask=to_colors(LANDSCAPE)))
    assert next(animation.frames).shape == (80, 40, 3)


def test_what_is_told_to_sway_is_not_silently_left_still_by_a_velocity():
    with pytest.raises(ConfigError, match="cannot be combined with sway"):
        Steering(velocity=(1, 0), pointers=[("curtain", "sway")])


def test_a_crop_keeps_what_is_of_interest():
    rows, columns = frame_around(box((50, 100), (190, 230)).astype(float), (160, 90)).window
    assert (rows, columns.stop - columns.start) == (slice(0, 160), 90)
    assert columns.start < 190 < 230 <= columns.stop


def test_a_gif_of_one_frame_is_a_photo(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Image.fromarray(PHOTO).save("photo.gif")
    result = run("animate photo.gif --camera pan --num-frames 3 -o frames/", capsys)
    assert (result["frames"], result["camera"], result["description"]) == (3, "pan", "the camera pans")


def test_every_kind_survives_a_saved_mask_and_shows_in_the_map():
    regions = np.tile(np.arange(240) % len(RegionKind), (160, 1)).astype(np.uint8)
    assert np.array_equal(read_regions(to_colors(regions), PHOTO), regions)
    camera = CameraMove("push", DepthLayers(DepthLayers.flat(SIZE).background, [Card(MASK, DepthLayers.flat(SIZE).background + 1)]))
    image = motion_map(PHOTO, replace(estimate_motion(PHOTO, LANDSCAPE), camera=camera))
    assert np.array_equal(image[70:90, 30:200], PHOTO[70:90, 30:200])
    assert image[80, 20].tolist() == [255, 255, 0]
    assert (image[5, :, 2] > image[5, :, 0]).all()


@pytest.mark.long
def test_a_portrait_gets_a_camera_and_its_face_keeps_its_shape(real_weights):
    animation = vidgen.animate(skimage.data.astronaut(), num_frames=8)
    frames = list(animation.frames)
    assert animation.motion.camera.layers.subject[70:150, 190:260].all()
    assert max(unlikeness(frames[0], frame, np.s_[70:150, 190:260]) for frame in frames[1:]) < 2


@pytest.mark.long
def test_clicks_and_words_say_what_moves(real_weights):
    lake = images.read_image(EXAMPLES / "lake.jpg")
    regions = vidgen.animate(lake, steering=Steering(pointers=[((300, 60), "still"), ((300, 650), "flow")])).motion.regions
    assert regions[[60, 650], 300].tolist() == [RegionKind.STILL, RegionKind.RIVER]
    motion = vidgen.animate(skimage.data.coffee(), steering=Steering(pointers=[("spoon", "flicker")])).motion
    assert (motion.regions[280, 360], motion.regions[130, 280], motion.camera) == (RegionKind.LIGHT, RegionKind.STILL, None)
    with pytest.raises(InputError, match="found nothing"):
        vidgen.animate(lake, steering=Steering(pointers=[("giraffe", "sway")]))
