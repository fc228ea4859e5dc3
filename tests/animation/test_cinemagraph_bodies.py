"""Blooms, lanterns and laundry are found, keep their shape, and swing before a background that stands."""

from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

import vidgen
from tests.animation.test_cinemagraph_fluids import PHOTO, SIZE
from tests.animation.test_cinemagraph_wind_flames_camera import NOTHING, RED, box, loop, recognizing
from vidgen.animation.cinemagraph.bodies import find_bodies
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.cutouts import Layers
from vidgen.animation.cinemagraph.foliage import clumps
from vidgen.animation.cinemagraph.motion import estimate_motion
from vidgen.animation.cinemagraph.naming import Finder, single_things
from vidgen.animation.cinemagraph.outlining import Outline, Outliner
from vidgen.animation.cinemagraph.plants import joined
from vidgen.animation.cinemagraph.regions import RegionKind, add_bodies, restricted, to_colors, within
from vidgen.animation.cinemagraph.rendering import LoopRenderer
from vidgen.animation.cinemagraph.steering import Steering
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.errors import ConfigError
from vidgen.media.imaging.masks import Component, components, distance_to, grown
from vidgen.models.networks.owl_vit import Candidates

BLOOM = box((40, 90), (90, 140))
BLOOM_PATCHES = np.s_[4:9, 9:14]
IN_FOLIAGE = np.where(BLOOM, RegionKind.PLANT, RegionKind.FOLIAGE).astype(np.uint8)


def with_red(mask):
    """The texture, in red inside a mask and in blue outside it."""
    photo = PHOTO.copy()
    photo[..., 0] = 255 * mask
    photo[..., 2] = 255 * ~mask
    return photo


@pytest.fixture
def prompts(monkeypatch):
    """Stands in for SAM, which outlines each box as it is; the list of those boxes."""
    asked = []

    def in_box(_, corners):
        asked.append(corners)
        left, top, right, bottom = np.rint(corners * np.tile(SIZE[::-1], 2)).astype(int)
        return Outline(box((top, bottom), (left, right)), 0.95)

    monkeypatch.setattr("vidgen.models.weights.hub.find", lambda *_, **__: Path())
    monkeypatch.setattr(Outliner, "in_box", in_box)
    monkeypatch.setattr(Outliner, "readings", lambda *_: [])
    monkeypatch.setattr(Outliner, "around", lambda *_: None)
    return asked


def detecting(monkeypatch, scores):
    """Stands in for OWL-ViT: the scores of names, by boxes in pixels."""
    boxes = torch.tensor(list(scores)) / torch.tensor(SIZE[::-1] * 2)
    monkeypatch.setattr("vidgen.models.weights.hub.is_downloaded", lambda _: True)
    monkeypatch.setattr(Finder, "_candidates", Candidates(boxes, *[torch.empty(0)] * 3))
    monkeypatch.setattr(
        Finder, "_scores", lambda _, names: np.array([[one.get(name, 0) for name in names] for one in scores.values()])
    )


@pytest.mark.parametrize("kind", [RegionKind.PLANT, RegionKind.PENDANT])
def test_a_body_keeps_its_shape_and_leaves_nothing_behind_on_a_wall_that_stands(kind):
    photo = with_red(BLOOM)
    frames = loop(photo, BLOOM * np.uint8(kind), 8, strength=3)
    is_red = frames[..., 0] > 127
    assert (BLOOM & ~is_red).sum((1, 2)).max() > 60
    for frame, mask in zip(frames, is_red, strict=True):
        assert cv2.minAreaRect(cv2.findNonZero(mask.view(np.uint8)))[1] == pytest.approx((49.5, 49.5), abs=1)
        assert frame[distance_to(mask) > 2, 0].max() < 10
        is_wall = distance_to(mask | BLOOM) > 5
        assert np.array_equal(frame[is_wall], photo[is_wall])


def test_bodies_at_rest_give_the_photo_again():
    photo = cv2.GaussianBlur(with_red(BLOOM), (0, 0), 1)
    assert np.abs(loop(photo, BLOOM * np.uint8(RegionKind.PENDANT), 1, strength=0)[0].astype(int) - photo).max() < 12


def test_neighbors_swing_apart_without_a_crack():
    numbers = (box((40, 120), (60, 120)) + 2 * box((40, 120), (120, 180))).astype(np.uint8)
    regions = np.zeros(SIZE, np.uint8)
    add_bodies(regions, numbers, [RegionKind.PENDANT] * 2)
    photo = with_red(numbers > 0)
    renderer = LoopRenderer(photo, estimate_motion(photo, regions), 72)
    left, right = sorted(renderer.bodies, key=lambda one: one.body.middle.real)
    left.pull, right.pull = -1, 1
    assert renderer.frame(0)[50:110, 100:140, 0].min() > 240


def test_a_thing_leaves_no_line_on_the_one_behind_it():
    behind, front = box((40, 120), (60, 120)), box((40, 120), (120, 180))
    layers = Layers(with_red(grown(front, 1)), [Component.of(behind), Component.of(front)])
    assert layers.cut_out(0, reach_pixels=5).rgba[..., 0].max() < 10


def test_neighbors_share_a_gust_and_a_larger_thing_is_slower():
    regions = (box((20, 30), (20, 30)) | box((20, 140), (60, 120))) * np.uint8(RegionKind.PENDANT)
    small, large = sorted(find_bodies(regions), key=lambda body: body.length)
    swings = Wind(1, 72, np.random.default_rng(0)).swings(0, np.repeat([small.period_frames, large.period_frames], 20))
    angles = np.array([swings.at(index / 72) for index in range(72)])
    speeds = np.diff(angles, axis=0).std(0)
    assert speeds[:20].mean() > 1.3 * speeds[20:].mean()
    assert 0.3 < np.corrcoef(angles.T[:20]).mean() < 0.95


@pytest.mark.parametrize(("greenery", "toward"), [(np.s_[:], 1j), (np.s_[:60], -1j), (np.s_[50:70, :100], -1), (np.s_[:0], 1j)])
def test_a_plant_is_held_where_its_greenery_leads(greenery, toward):
    regions = BLOOM * np.uint8(RegionKind.PLANT)
    regions[greenery] = IN_FOLIAGE[greenery]
    (body,) = find_bodies(regions)
    assert np.sign(body.hold - body.middle) == pytest.approx(toward, abs=0.05)


def test_a_stem_that_was_not_outlined_stays_on_its_bloom():
    frames = loop(with_red(BLOOM | box((90, 160), (113, 117))), IN_FOLIAGE, 8, strength=3)
    bloom, stem = ((frames[:, row, :, 0] > 127).argmax(1) for row in (80, 100))
    assert np.ptp(stem - bloom) <= np.ptp(bloom) / 2 >= 2


def test_a_blurred_background_stays_nearly_still():
    photo = PHOTO.copy()
    photo[:, 120:] = 128 + 100 * np.sin(np.arange(120) / 12)[:, None]
    frames = loop(photo, np.full(SIZE, RegionKind.FOLIAGE, np.uint8), 8)[..., 0].astype(float)
    sharp, soft = (part.std(0).mean() / np.abs(np.diff(part)).mean() for part in (frames[..., :90], frames[..., 170:]))
    assert sharp > 3 * soft


def test_a_clump_ends_at_its_outline():
    photo = np.full((*SIZE, 3), 30, np.uint8)
    boughs = [box((40, 60), (40, 100)), box((66, 86), (40, 100))]
    photo[boughs[0] | boughs[1]] = 200
    first, second = (np.unique(clumps(photo)[grown(bough, -3)]).tolist() for bough in boughs)
    assert len(first) == len(second) == 1
    assert first != second


def test_a_plant_that_the_frame_cuts_off_opens_no_gap_there():
    bloom = box((60, 160), (0, 80))
    assert loop(with_red(bloom), bloom * np.uint8(RegionKind.PLANT), 8, strength=3)[:, 75:, :60, 0].min() > 240


def test_a_stem_and_a_petal_belong_to_their_bloom_but_a_neighbor_does_not():
    parts = [box((90, 150), (112, 117)), box((50, 60), (80, 90)), box((10, 45), (140, 180)), BLOOM]
    whole, neighbor = joined(parts)
    assert whole[parts[0] | parts[1] | BLOOM].all()
    assert np.array_equal(neighbor, parts[2])


def test_a_bloom_is_found_and_its_saved_mask_gives_the_same_loop(monkeypatch, prompts):
    recognizing(monkeypatch, plant=np.s_[:], bloom=BLOOM_PATCHES)
    found = vidgen.animate(with_red(BLOOM), num_frames=2)
    assert found.motion.camera is None
    assert ((found.motion.regions == RegionKind.PLANT) != BLOOM).sum() < 20
    again = vidgen.animate(with_red(BLOOM), num_frames=2, steering=Steering(mask=to_colors(found.motion.regions)))
    assert np.array_equal(list(found.frames), list(again.frames))


def test_a_click_stills_a_whole_bloom(monkeypatch, prompts):
    recognizing(monkeypatch, plant=np.s_[:], bloom=BLOOM_PATCHES)
    regions = vidgen.animate(with_red(BLOOM), steering=Steering(pointers=[((95, 45), "still")])).motion.regions
    assert not regions[grown(BLOOM, -2)].any()


@pytest.mark.parametrize("person", [np.s_[9:, 8:15], np.s_[1:, 5:18]], ids=["bouquet", "print on a shirt"])
def test_a_flower_that_a_person_holds_or_wears_stays_still(monkeypatch, prompts, person):
    recognizing(monkeypatch, being=person, plant=BLOOM_PATCHES, bloom=BLOOM_PATCHES)
    assert not PhotoContents(with_red(BLOOM)).regions[BLOOM].any()
    assert prompts


def test_most_of_a_meadow_stays_foliage(monkeypatch, prompts):
    recognizing(monkeypatch, plant=np.s_[:], bloom=np.s_[::2, ::2])
    rows, columns = np.indices(SIZE) // 10
    regions = PhotoContents(with_red((rows % 2 == 0) & (columns % 2 == 0))).regions
    assert 12 < len(find_bodies(regions)) <= len(prompts) <= 32
    assert (regions == RegionKind.FOLIAGE).mean() > 0.8


def test_no_slab_is_cut_out_of_a_meadow(monkeypatch, prompts):
    recognizing(monkeypatch, plant=np.s_[:], bloom=BLOOM_PATCHES)
    assert (PhotoContents(PHOTO).regions[BLOOM] == RegionKind.FOLIAGE).all()
    assert prompts


def test_a_bloom_with_a_dark_heart_is_outlined_whole(monkeypatch, prompts):
    petals = box((40, 120), (40, 200))
    patches = petals[::10, ::10].copy()
    patches[6:10, 11:13] = False
    recognizing(monkeypatch, plant=np.s_[:], bloom=patches)
    assert (PhotoContents(with_red(petals)).regions[grown(petals, -2)] == RegionKind.PLANT).all()
    assert len(prompts) == 1


def test_a_bouquet_without_outlines_stays_still_but_a_bush_beside_its_owner_sways(monkeypatch):
    plants = (BLOOM | box((0, 160), (180, 240)))[::10, ::10]
    recognizing(monkeypatch, being=np.s_[1:, 5:18], plant=plants, bloom=plants)
    regions = PhotoContents(PHOTO).regions
    assert not regions[BLOOM].any()
    assert (regions[:, 200:] == RegionKind.FOLIAGE).all()


def test_the_detector_is_not_downloaded_unasked(monkeypatch, prompts, caplog):
    recognizing(monkeypatch, thing=np.s_[2:6])
    monkeypatch.setattr("vidgen.models.weights.hub.fetch", lambda network: pytest.fail(f"fetched {network.name}"))
    with caplog.at_level("INFO", "vidgen"):
        assert not PhotoContents(PHOTO).regions.any()
    assert not caplog.text  # the head cannot tell a lantern from a mug, so a hint would be a guess


def test_without_further_downloads_a_bloom_sways_as_foliage(monkeypatch, caplog):
    recognizing(monkeypatch, plant=np.s_[:10], bloom=BLOOM_PATCHES, thing=np.s_[12:])
    assert (PhotoContents(PHOTO).regions[BLOOM] == RegionKind.FOLIAGE).all()
    assert caplog.text.count("nothing is cut out") == 1


def test_lanterns_are_found_by_their_likeness_to_a_clear_one(monkeypatch, prompts):
    recognizing(monkeypatch, thing=np.s_[2:6])
    sure, faint = ({"chinese lantern": score, "lanterns": score} for score in (0.3, 0.03))
    detecting(monkeypatch, {(20, 20, 60, 60): sure, (100, 20, 140, 60): faint, (100, 100, 140, 140): faint})
    by_name = Steering(mask=NOTHING, camera="push", pointers=[("lanterns", "auto")])
    for regions in (PhotoContents(PHOTO).regions, vidgen.animate(PHOTO, steering=by_name).motion.regions):
        assert regions[[40, 40, 120], [40, 120, 120]].tolist() == [RegionKind.PENDANT, RegionKind.PENDANT, RegionKind.STILL]


@pytest.mark.parametrize(("rival", "around", "count"), [({}, {}, 1), ({"lamp": 0.2}, {}, 0), ({}, {"person": 0.2}, 0)])
def test_clothes_hang_unless_they_are_doubtful_or_worn(monkeypatch, prompts, rival, around, count):
    recognizing(monkeypatch, thing=np.s_[2:10])
    detecting(monkeypatch, {(90, 40, 140, 90): {"hanging clothes": 0.3} | rival, (80, 10, 150, 160): around})
    assert len(components(PhotoContents(PHOTO).regions == RegionKind.DRAPE)) == count


def test_a_part_of_a_house_that_looks_like_a_lantern_stands(monkeypatch, prompts):
    recognizing(monkeypatch, thing=np.s_[2:6])
    detecting(monkeypatch, {(20, 20, 60, 60): {"chinese lantern": 0.3}, (100, 100, 140, 140): {"chinese lantern": 0.2}})
    assert PhotoContents(PHOTO).regions[[40, 120], [40, 120]].tolist() == [RegionKind.PENDANT, RegionKind.STILL]


def test_a_named_curtain_waves_without_its_window(monkeypatch, prompts):
    recognizing(monkeypatch, sky=np.s_[:1])
    detecting(monkeypatch, {(20, 20, 60, 140): {"curtain": 0.3}, (100, 20, 140, 140): {"curtain": 0.05, "window": 0.2}})
    (curtain,) = PhotoContents(PHOTO).loose_things.named("curtain")
    assert curtain.mask[80, 40]


def test_a_row_of_things_and_their_parts_are_no_things():
    row_two_shirts_and_a_sleeve = np.array([[0, 0, 9, 4], [0, 0, 4, 4], [5, 0, 9, 4], [0, 0, 1, 2]])
    assert single_things(row_two_shirts_and_a_sleeve, np.array([0.3, 0.25, 0.2, 0.1])) == [1, 2]


def test_a_mask_neither_tears_a_plant_nor_adds_a_wall_to_it():
    regions = BLOOM * np.uint8(RegionKind.PLANT)
    assert restricted(regions, box((0, 60), (0, 240))).max() == RegionKind.FOLIAGE
    assert np.array_equal(within(regions, grown(BLOOM, 8)) == RegionKind.PLANT, BLOOM)


def test_each_kind_has_its_own_strength():
    regions = BLOOM * np.uint8(RegionKind.PLANT)
    regions[:20] = RegionKind.SKY
    photo = np.where(BLOOM[..., None], np.uint8(RED), PHOTO)
    for name, stands, moves in (("sky", np.s_[:20], np.s_[20:]), ("plants", np.s_[20:], np.s_[:20])):
        steering = Steering(mask=to_colors(regions), strengths={name: 0})
        changes = np.ptp(list(vidgen.animate(photo, num_frames=24, steering=steering).frames), axis=0)
        assert changes[stands].max() <= 1 < 20 < changes[moves].max()
    for wrong in ({"wind": 1}, {"sky": -1}, {"sky": np.nan}):
        with pytest.raises(ConfigError, match="expected one of sky"):
            Steering(strengths=wrong)


def test_a_peg_does_not_swing_in_place_of_its_card():
    assert single_things(np.array([[4, 0, 5, 3], [0, 0.5, 9, 9]]), np.array([0.15, 0.1])) == [1]
