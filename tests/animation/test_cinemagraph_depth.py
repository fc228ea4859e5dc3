"""Every photo gets a depth, through which the camera moves; and defaults do no harm to cups."""

import cv2
import numpy as np
import pytest
import skimage.data
from PIL import Image

import vidgen
from tests.animation.test_cinemagraph_bodies import with_red
from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE, flows, run
from tests.animation.test_cinemagraph_subjects import STREET, THING, THING_PATCHES, animated, outlining_red, thing_on_ground
from tests.animation.test_cinemagraph_wind_flames_camera import box, filmed, recognizing, standing
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.corridor import Corridor, Drive
from vidgen.animation.cinemagraph.depth import Shapes, layers_of_map, under
from vidgen.animation.cinemagraph.depth_maps import read_disparity, sharpened
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.cinemagraph.steering import Steering
from vidgen.animation.cinemagraph.surfaces import fitted_surface
from vidgen.animation.images import resize_mask
from vidgen.errors import ConfigError, InputError
from vidgen.media.imaging.masks import Component

ROWS, COLUMNS = np.indices(SIZE, np.float32)
SUBJECT = box((40, 130), (90, 150))


def test_a_surface_is_the_solution_of_its_least_squares_problem():
    random = np.random.default_rng(0)
    disparity, trust = random.uniform(0.5, 2, (2, 5, 6))
    cells = np.eye(30).reshape(5, 6, 30)
    slopes = [np.diff(cells, axis=axis) for axis in (0, 1)]
    curvatures = [np.diff(cells, 2, 0), np.diff(cells, 2, 1), np.sqrt(2) * np.diff(slopes[0], axis=1)]
    terms = np.vstack(
        [np.sqrt(weight) * term.reshape(-1, 30) for weight, group in ((2, slopes), (3, curvatures)) for term in group]
    )
    exact = np.linalg.solve(np.diag(trust.ravel()) + terms.T @ terms, (trust * disparity).ravel())
    assert fitted_surface(disparity, trust, np.full((5, 6), 2), np.full((5, 6), 3)).ravel() == pytest.approx(exact, abs=3e-3)


def test_the_estimate_follows_an_edge_of_the_photo_and_the_outline_of_a_subject():
    photo = np.where(COLUMNS[..., None] < 124, 40, 200).repeat(3, 2).astype(np.uint8)
    patches = resize_mask((COLUMNS < 124).astype(np.float32), (16, 24))
    step, plain_step = (each[80, 121] - each[80, 127] for each in (sharpened(patches, photo, []), resize_mask(patches, SIZE)))
    assert step > 2 * plain_step > 0
    subject = box((44, 126), (94, 146))
    patches = resize_mask(subject.astype(np.float32), (16, 24))
    step, plain_step = (each[80, 94] - each[80, 93] for each in (sharpened(patches, PHOTO, [subject]), resize_mask(patches, SIZE)))
    assert step > 4 * plain_step > 0


@pytest.mark.long
def test_a_picture_without_depth_shifts_and_does_not_orbit(monkeypatch):
    recognizing(monkeypatch)
    frames, motion = animated(PHOTO, 8, camera="orbit")
    assert motion.description == "the camera shifts"
    assert abs(np.median(flows(frames[:3]).sum(0)[..., 0])) > 2
    assert animated(PHOTO, 1, camera="dolly-zoom")[1].description == "the camera zooms out"
    assert animated(thing_on_ground(monkeypatch), 1, camera="orbit")[1].description.endswith("the camera orbits the subject")


def test_a_subject_has_some_relief_and_its_feet_stay_on_the_ground():
    subject = box((40, 130), (70, 170))
    disparity = np.where(subject, 0.5 + (COLUMNS - 70) / 250, ROWS / 400)
    layers = layers_of_map(disparity, [subject])
    (card,) = layers.cards
    assert 0.08 < np.ptp(under(subject, card.disparity)) < 0.3
    feet, head = box((129, 130), (90, 150)), box((40, 60), (90, 150))
    assert np.abs(under(feet, card.disparity - layers.background)).max() < 0.05
    assert under(head, card.disparity - layers.background).min() > 0.4


def test_a_face_is_leveled():
    bumps = 0.5 + 0.2 * np.sin(COLUMNS / 12) * np.sin(ROWS / 12)
    face = box((50, 100), (100, 140))
    free, level = (layers_of_map(bumps, shapes=Shapes(protected)).background for protected in (None, face))
    assert np.ptp(under(face, level)) < 0.02 < 0.1 < np.ptp(under(face, free))


def test_a_dolly_zoom_keeps_the_size_of_the_subject_and_shrinks_the_distance():
    near, far = filmed(with_red(SUBJECT), "dolly-zoom", standing(SUBJECT), 2)
    assert Component.of(far[..., 0] == 255).box == pytest.approx(Component.of(near[..., 0] == 255).box, abs=1)
    ramp = np.dstack([COLUMNS] * 3).astype(np.uint8)
    first, last = (np.ptp(frame[3]) for frame in filmed(ramp, "dolly-zoom", standing(SUBJECT), 2))
    assert last > 1.1 * first


@pytest.mark.parametrize("path", ["push", "pan", "orbit", "dolly-zoom"])
def test_a_one_way_move_never_turns_back(path):
    ramp = np.dstack([COLUMNS] * 3).astype(np.uint8)
    seen = np.array([frame[:20, :30].mean() for frame in filmed(ramp, path, standing(), 8, is_one_way=True)])
    assert abs(seen[-1] - seen[0]) > 3
    assert (np.diff(seen) * np.sign(seen[-1] - seen[0])).min() >= 0


def test_a_one_way_drive_does_not_fade_back():
    returning, onward = (Drive(PHOTO, Corridor.of(STREET), 1, is_one_way=flag).view(PHOTO, 0.999) for flag in (False, True))
    assert cv2.absdiff(returning, PHOTO).mean() < 1 < 10 < cv2.absdiff(onward, PHOTO).mean()


def test_one_way_moves_the_camera_and_is_no_loop(monkeypatch):
    recognizing(monkeypatch, sky=np.s_[:8])
    assert animated(PHOTO, 1, one_way=True)[1].camera.is_one_way
    with pytest.raises(ConfigError, match="cannot loop"):
        vidgen.animate(PHOTO, loop=True, steering=Steering(one_way=True))
    with pytest.raises(ConfigError, match="`one_way`: is only used by a camera that moves"):
        Steering(camera="none", one_way=True)


@pytest.mark.long
def test_a_saved_depth_map_gives_the_same_move(monkeypatch, tmp_path, capsys):
    monkeypatch.chdir(tmp_path)
    Image.fromarray(thing_on_ground(monkeypatch)).save("photo.png")
    run("animate photo.png --camera pan --num-frames 4 --save-depth depth.png -o first/", capsys)
    run("animate photo.png --camera pan --num-frames 4 --depth depth.png -o second/", capsys)
    saved = np.asarray(Image.open("depth.png"))
    assert saved.shape == SIZE
    assert saved[10, 120] < 20 < 100 < saved[90, 120] < saved[-1, 120]
    first, second = (np.asarray(Image.open(sorted((tmp_path / name).glob("*.png"))[1])) for name in ("first", "second"))
    assert cv2.absdiff(first, second).mean() < 1


def test_the_saved_depth_map_of_a_flat_picture_is_taken_back(monkeypatch, tmp_path, capsys):
    monkeypatch.chdir(tmp_path)
    recognizing(monkeypatch)
    Image.fromarray(PHOTO).save("photo.png")
    first = run("animate photo.png --camera orbit --num-frames 2 --save-depth depth.png -o first/", capsys)
    second = run("animate photo.png --camera orbit --num-frames 2 --depth depth.png -o second/", capsys)
    assert first["description"] == second["description"] == "the camera shifts"


def test_a_small_thing_that_is_painted_on_a_flat_depth_map_is_near():
    painted = box((70, 80), (100, 110))
    assert np.array_equal(read_disparity(painted * np.uint8(200), SIZE), painted)


@pytest.mark.parametrize("solid", [{"thing": np.s_[3:13, 7:17]}, {"wall": np.s_[5:11, 9:15]}])
def test_flowers_that_are_printed_on_a_solid_do_not_sway(monkeypatch, solid):
    printed, growing = np.s_[6:10, 10:14], np.s_[6:10, 19:23]
    is_plant = np.zeros((16, 24), bool)
    is_plant[printed] = is_plant[growing] = True
    recognizing(monkeypatch, **solid, plant=is_plant)
    outlining_red(monkeypatch)
    regions = PhotoContents(PHOTO).regions
    assert (regions[80, 120], regions[80, 210]) == (RegionKind.STILL, RegionKind.FOLIAGE)


def test_food_in_a_bowl_belongs_to_its_opening(monkeypatch):
    around_food = np.zeros((16, 24), bool)
    around_food[4:8, 8:16] = True
    around_food[6:8, 10:14] = False
    recognizing(monkeypatch, wall=np.s_[8:12, 8:16], opening=around_food)
    assert PhotoContents(PHOTO).openings[[70, 100], 120].tolist() == [True, False]


@pytest.mark.parametrize("opening", [np.s_[6:8, 10:14], np.s_[:0]], ids=["open", "covered"])
def test_the_suggested_click_adds_steam_above_the_wall_without_the_detector(monkeypatch, tmp_path, capsys, opening):
    monkeypatch.chdir(tmp_path)
    recognizing(monkeypatch, thing=THING_PATCHES, wall=THING_PATCHES, opening=opening)
    outlining_red(monkeypatch)
    photo = with_red(THING)
    Image.fromarray(photo).save("cup.png")
    option = run("animate cup.png --num-frames 1 -o still/", capsys)["suggestion"].partition(", add ")[2]
    assert "steam rises" in run(f"animate cup.png {option} --num-frames 3 -o steam/", capsys)["description"]
    for path in (tmp_path / "steam").glob("*.png"):
        changed = np.asarray(Image.open(path)) != photo
        assert changed[:60].any()
        assert not changed[80:].any()


@pytest.mark.long
def test_breath_is_suggested_for_a_whole_animal_only(monkeypatch):
    recognizing(monkeypatch, ground=np.s_[7:], being=THING_PATCHES)
    outlining_red(monkeypatch)
    (x, y), movement = animated(with_red(THING), 1)[1].suggestion
    assert (THING[y, x], movement) == (True, "breathe")
    recognizing(monkeypatch, being=np.s_[6:, 10:14])
    assert animated(with_red(box((60, 160), (100, 140))), 1)[1].suggestion is None


@pytest.mark.long
def test_the_estimate_agrees_with_a_stereo_camera_and_a_wall_is_flat(real_weights):
    photo, _, truth = skimage.data.stereo_motorcycle()
    is_known = np.isfinite(truth)
    assert np.corrcoef(PhotoContents(photo).disparity[is_known], truth[is_known])[0, 1] > 0.7
    assert not PhotoContents(np.dstack([skimage.data.page()] * 3)).disparity.any()


def test_a_depth_map_that_is_upside_down_is_refused():
    sky = 0.3 * SIZE[0] > ROWS
    upright = np.where(sky, 0, ROWS)
    assert read_disparity(upright, SIZE, lambda: (sky, ~sky))[-1].min() == 1
    with pytest.raises(InputError, match="upside down"):
        read_disparity(upright[::-1], SIZE, lambda: (sky, ~sky))
