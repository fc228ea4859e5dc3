"""Sky and water of a photo move in a loop, and the rest stays still."""

import itertools
from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data
import torch

import vidgen
from flow.files import write_flow
from tests.app.commands.test_images import run
from vidgen.animation.cinemagraph.camera_choice import shows_motion
from vidgen.animation.cinemagraph.contents import find_regions
from vidgen.animation.cinemagraph.detection import refined
from vidgen.animation.cinemagraph.head import CLASSES
from vidgen.animation.cinemagraph.motion import FLUIDS, Arrow, estimate_motion
from vidgen.animation.cinemagraph.regions import RegionKind, read_regions, to_colors, within
from vidgen.animation.cinemagraph.rendering import render_loop
from vidgen.animation.cinemagraph.steering import Steering, largest_side
from vidgen.animation.clips import loop_gap
from vidgen.app import cli
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.media.imaging.masks import distance_to

EXAMPLES = Path(vidgen.__file__).parent / "data" / "examples"
SIZE = 160, 240
GRAIN = cv2.GaussianBlur(np.random.default_rng(0).normal(0, 1, SIZE), (0, 0), 1.5)
PHOTO = (128 + 30 * GRAIN / GRAIN.std()).clip(0, 255).astype(np.uint8)[..., None].repeat(3, 2)


def regions_of(**boxes):
    regions = np.zeros(SIZE, np.uint8)
    for name, box in boxes.items():
        regions[box] = RegionKind[name.upper()]
    return regions


LANDSCAPE = regions_of(sky=np.s_[:60], lake=np.s_[100:])
MASK = regions_of(painted=np.s_[20:140, 20:220]) > 0


def flows(frames):
    search = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    return np.stack([search.calc(*pair, None) for pair in itertools.pairwise(frame[..., 0].copy() for frame in frames)])


@pytest.fixture
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    mask = MASK * np.uint8(255)
    for name, pixels in {"a": PHOTO, "mask": mask, "small": mask[:32, :32], "kinds": to_colors(LANDSCAPE)}.items():
        images.write_png(Path(f"{name}.png"), pixels)
    write_flow("other.flo", torch.ones(2, 20, 20))


def test_what_is_masked_flows_in_a_closed_loop_without_tears_or_double_exposure():
    frames = np.stack(list(vidgen.animate(PHOTO, num_frames=24, steering=Steering(mask=MASK, velocity=(0.5, 0))).frames))
    assert (frames[:, ~MASK] == PHOTO[~MASK]).all()
    assert np.median(flows(frames)[:, MASK], (0, 1)) == pytest.approx((0.5, 0), abs=0.1)
    assert loop_gap(list(frames)) < 1.05
    assert frames[:, MASK].std((1, 2)).min() > 0.85 * PHOTO[MASK].std()  # a crossfade keeps 0.71
    steps = np.abs(np.diff(frames[:, 30:130, 30:210].astype(int), axis=2))
    assert steps.max() < 1.3 * steps[0].max()


def test_clouds_pass_behind_a_mast_and_take_nothing_of_it_along():
    photo, regions = PHOTO.copy(), regions_of(sky=np.s_[:], still=np.s_[:, 100:104])
    photo[regions == 0] = 255, 0, 0
    frames = np.stack(list(render_loop(photo, estimate_motion(photo, regions, speed=4), 24, step=4)))
    assert np.ptp(frames[:, regions > 0], axis=2).max() == 0
    assert np.ptp(frames[:, :, 106], axis=0).mean() > 20


def test_a_lake_ripples_and_its_reflection_stays():
    frames = list(render_loop(PHOTO, estimate_motion(PHOTO, LANDSCAPE), 24))
    assert np.abs(frames[12][130:].astype(int) - frames[0][130:]).mean() > 3
    assert np.corrcoef(np.mean(frames, 0)[100:].ravel(), PHOTO[100:].ravel())[0, 1] > 0.98
    assert loop_gap([frame[100:] for frame in frames]) < 1.1


def test_water_goes_down_in_a_fall_and_spreads_in_its_pool():
    motion = estimate_motion(PHOTO, regions_of(fall=np.s_[30:100, 105:135], river=np.s_[100:]))
    assert motion.velocity[70, 120, 1] > 3 * abs(motion.velocity[70, 120, 0])
    assert motion.velocity[130, 40, 0] < 0 < motion.velocity[130, 200, 0]
    assert motion.description == "water falls, water flows down; the rest is still"


@pytest.mark.parametrize("slant", [-1, 1])
def test_water_follows_its_streaks(slant):
    streaked = cv2.filter2D(PHOTO, -1, np.eye(25)[::slant] / 25)
    dx, dy = estimate_motion(streaked, regions_of(fall=np.s_[:])).velocity[MASK].mean(0)
    assert slant * dx > 0.5 * dy > 0


def test_waves_roll_to_the_shore_and_all_is_slower_toward_the_horizon():
    across = estimate_motion(PHOTO, regions_of(sky=np.s_[:70], sea=np.s_[70:, 50:])).velocity[:, 150, 0]
    assert across[155] < 2 * across[75] < 0 < 1.5 * across[65] < across[5]


def test_arrows_steer_their_own_regions():
    regions = regions_of(sky=np.s_[:40], painted=np.s_[80:], still=np.s_[80:, 100:140])
    velocity = estimate_motion(PHOTO, regions, [Arrow(90, 100, -2, 0), Arrow(230, 150, 0, 1)]).velocity
    assert velocity[100, [10, 145]] == pytest.approx(np.array([(-2, 0), (0, 1)]), abs=0.01)
    assert np.array_equal(velocity[:40], estimate_motion(PHOTO, regions).velocity[:40])


def test_paint_extends_a_region_nearby_and_is_a_new_one_elsewhere():
    wanted = regions_of(sky=np.s_[:66], painted=np.s_[120:])
    assert np.array_equal(within(regions_of(sky=np.s_[:60]), wanted > 0), wanted)


def test_outlines_follow_the_photo_and_leave_out_masts_and_the_sun():
    photo = PHOTO // 2
    photo[:84] = PHOTO[:84] // 16 + (110, 150, 210)
    photo[10:84, 60] -= 30
    cv2.circle(photo, (180, 30), 6, (255, 255, 240), cv2.FILLED)
    probabilities = np.zeros((16, 24, len(CLASSES)), np.float32)
    probabilities[..., RegionKind.SKY] = np.interp(range(16), (5, 10), (0.95, 0.05))[:, None]
    probabilities[..., RegionKind.STILL] = 1 - probabilities[..., RegionKind.SKY]
    sky = refined(probabilities, photo) == RegionKind.SKY
    assert sky[:83, 63:160].all()
    assert sky[84:].sum() + sky[10:, 60].sum() + sky[24:37, 174:187].sum() == 0
    assert shows_motion(PHOTO, sky * RegionKind.SKY)
    assert not shows_motion(photo, sky * RegionKind.SKY)


def test_a_branch_that_the_head_takes_for_sky_is_still():
    photo = PHOTO // 16 + np.uint8([110, 150, 240])
    photo[40:45] = 20
    probabilities = np.zeros((16, 24, len(CLASSES)), np.float32)
    probabilities[..., RegionKind.SKY] = 1
    sky = refined(probabilities, photo) == RegionKind.SKY
    assert not sky[40:45].any()
    assert sky[48:].all()


@pytest.mark.parametrize(
    "kind", [kind for kind in (*FLUIDS, RegionKind.FOLIAGE) if kind not in (RegionKind.FIRE, RegionKind.FIREWORKS)]
)
@pytest.mark.parametrize("box", [np.s_[:], np.s_[80, 80], np.s_[-1], np.s_[:, 0]])
@pytest.mark.mostly_long
def test_regions_of_any_shape_render(kind, box):
    regions = regions_of(**{kind.name: box})
    _, frame = render_loop(PHOTO, estimate_motion(PHOTO, regions), 2)
    assert np.array_equal(frame[regions == 0], PHOTO[regions == 0])
    assert np.abs(frame.astype(int) - PHOTO).mean() < 15


def test_photos_keep_their_size_up_to_4k():
    assert [largest_side(size) for size in ((2160, 4096), (1000, 12000), (6144, 8192))] == [4096, 4096, 3434]


def test_a_flow_file_moves_only_what_it_knows(tmp_path):
    field = torch.zeros(2, *SIZE)
    field[0, :, :120] = 1
    write_flow(tmp_path / "left.flo", field)
    frames = np.stack(list(vidgen.animate(PHOTO, num_frames=8, steering=Steering(velocity=tmp_path / "left.flo")).frames))
    assert (frames[:, :, 120:] == PHOTO[:, 120:]).all()
    assert np.abs(frames[3, :, :100].astype(int) - frames[0, :, :100]).mean() > 1


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ("--mask small.png --direction 1,0", "small.png: 32x32, but its image is 240x160"),
        ("--mask mask.png --direction 90,0", "are too fast for an image of 240x160"),
        ("--mask mask.png --direction 0,0", "nothing moves"),
        ("--mask mask.png --direction right", "expected X,Y"),
        ("--mask mask.png --freeze mask.png", "nothing moves"),
        ("--mask kinds.png --only smoke", "found no smoke"),
        ("--direction 1,0", "cannot look for sky and water"),
        ("--flow other.flo", "other.flo: 20x20, but its image is 240x160"),
        ("--arrow 5,5", "expected X,Y:DX,DY"),
        ("--arrow 500,5:1,0", "500,5 is outside the image"),
        ("--arrow 5,5:1,0 --direction 1,0", "give one of them"),
        ("--camera push --method patch", "the method patch moves the whole image"),
        ("--freeze mask.png --size 64x64 --method patch", "keeps the shape"),
        ("--camera none", "cannot look for sky and water"),
        ("--click dance:5,5", "expected sway, flow, flicker, rock, breathe, steam, smoke or still"),
        ("--click sway:5", "expected X,Y or HOW:X,Y"),
        ("--click sway:500,5", "500,5: is outside the image"),
        ("--mask kinds.png --click sway:5,5", "cannot segment the clicked or named objects"),
        ("--find sway:", "expected sway, flow, flicker, rock, breathe, steam, smoke or still"),
        ("--depth small.png", "32x32 does not have the aspect ratio of the photo"),
        ("--depth kinds.png", "cannot decode its colors"),
        ("--depth mask.png --camera none", "only used by a camera that moves"),
        ("--save-mask m.jpg", "masks are written as .png"),
    ],
)
@pytest.mark.mostly_long
def test_what_cannot_flow_is_refused_with_its_cause(options, cause, files, capsys):
    assert cli.main(["animate", "a.png", "-o", "a.mp4", *options.split()]) == 2
    assert cause in capsys.readouterr().err
    assert not Path("a.mp4").exists()


def test_the_command_follows_corrections_and_says_what_moves(files, capsys):
    corrections = "--only water --arrow 9,150:-1,0 --freeze mask.png --save-mask saved.png"
    result = run(f"animate a.png --mask kinds.png {corrections} --num-frames 4 -o frames/", capsys)
    assert (result["description"], result["fps"]) == ("water flows left; the rest is still", 24)
    moves = (LANDSCAPE == RegionKind.LAKE) & ~MASK
    assert np.array_equal(read_regions("saved.png", PHOTO), moves * RegionKind.RIVER)
    changes = np.ptp([frame.pixels for frame in open_source("frames")], axis=0)
    assert changes[~moves].max() == 0 < np.median(changes[moves])


def test_a_walk_through_noise_stays_inside_a_mask_and_outside_what_is_frozen():
    options = vidgen.SingleImageOptions("patch", max_side=48)
    for steering in (Steering(freeze=LANDSCAPE), Steering(mask=to_colors((LANDSCAPE == 0) * RegionKind.FIRE))):
        changes = np.ptp(list(vidgen.animate(PHOTO, options=options, num_frames=3, steering=steering).frames), axis=0)
        assert changes[:12].max() == changes[20:].max() == 0 < changes[12:20].max()


@pytest.mark.long
def test_the_head_finds_what_the_example_mask_shows_and_only_the_flag_in_a_portrait(real_weights):
    photo = images.read_image(EXAMPLES / "lake.jpg")
    found = find_regions(photo)
    assert found[[60, 380, 650], 300].tolist() == [RegionKind.SKY, RegionKind.STILL, RegionKind.LAKE]
    assert (found == read_regions(EXAMPLES / "lake-mask.png", photo)).mean() > 0.97
    assert (find_regions(np.tile(photo[::4, ::4], (1, 6, 1)))[:30] == RegionKind.SKY).mean() > 0.8  # a panorama
    portrait = find_regions(skimage.data.astronaut())
    assert set(np.unique(portrait)) <= {RegionKind.STILL, RegionKind.CLOTH}
    assert not portrait[:, 100:].any()


def test_foam_keeps_its_color_and_churns_in_its_place():
    sea = PHOTO // 4 + np.uint8([0, 70, 80])
    foam = cv2.ellipse(np.zeros(SIZE, np.uint8), (120, 120), (16, 3), 0, 0, 360, 1, cv2.FILLED) > 0
    sea[foam] = 250
    frames = np.stack(list(render_loop(sea, estimate_motion(sea, regions_of(sea=np.s_[:])), step=4))).astype(int)
    red, green, _ = np.moveaxis(frames, 3, 0)
    assert (red <= green + 2).all()  # nothing is brown
    assert red[:, distance_to(foam) > 4].max() < 80
    assert (red[:, foam] > 200).mean(1).min() > 0.6
    assert np.ptp(red[:, distance_to(foam) <= 2], axis=0).max() > 100
    assert np.ptp(red[:, 140:, :80], axis=0).mean() > 10


def test_a_ragged_outline_of_the_sky_does_not_nick_the_horizon():
    photo = np.full((*SIZE, 3), 220, np.uint8)
    photo[80:] = 60
    regions = regions_of(sky=np.s_[:80], sea=np.s_[80:])
    regions[80:82, 100:130] = RegionKind.SKY
    for frame in render_loop(photo, estimate_motion(photo, regions), step=12):
        assert cv2.absdiff(frame, photo).max() <= 2
