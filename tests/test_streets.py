"""Streets from label maps: the camera, the canvas, and a model from training to video."""

from __future__ import annotations

import functools
import json
import tracemalloc
from pathlib import Path

import cv2
import numpy as np
import pytest
from safetensors.numpy import load, save

import vidgen
from vidgen.data.street import Street
from vidgen.errors import CheckpointError, ConfigError
from vidgen.media import images, labels
from vidgen.streets.canvas import Canvas
from vidgen.streets.coordinates import grid, sample
from vidgen.streets.egomotion import EgoMotion
from vidgen.streets.library import Library, components, pack
from vidgen.streets.outlines import OutlineFilter
from vidgen.streets.roles import Role, role_of
from vidgen.streets.shading import shade
from vidgen.streets.tracking import Track

CLASSES = labels.named("street").names
SIZE = (96, 160)
SKY, BUILDING, ROAD, TREE, CAR = map(CLASSES.index, ("sky", "building", "road", "tree", "car"))
STORED = Path(__file__).parent / "data" / "streets"


@functools.cache
def drive(seed=5, count=10, size=SIZE):
    return list(Street(seed, *size, fps=20).frames(count))


def maps(*arguments):
    return [frame.labels for frame in drive(*arguments)]


@functools.cache
def library():
    grain = cv2.GaussianBlur(np.random.default_rng(0).normal(0, 90, SIZE), (0, 0), 1.5)[..., None]
    stills = [drive(seed, 1)[0] for seed in range(20, 28)]
    return Library(
        pack([((one.image + grain).clip(0, 255).astype(np.uint8), one.labels) for one in stills], CLASSES), CLASSES, "test"
    )


def geometries(video):
    return list(map(EgoMotion.of(CLASSES).step, video))


def canvases(video, seed=0):
    return np.stack([image for image, _ in map(Canvas(library(), seed).step, video)])


@pytest.mark.parametrize("table", ["camvid", "camvid_32", "cityscapes", "cityscapes_train_ids", "mapillary", "ade20k", "street"])
def test_tables_of_streets_have_a_camera(table):
    assert EgoMotion.of(labels.named(table).names) is not None


def test_a_scene_without_a_ground_has_none():
    assert EgoMotion.of(["wall", "bird", "sky"]) is None
    assert [role_of(name) for name in ("terrain", "ego vehicle", "fence")] == [Role.GROUND, Role.HOOD, Role.WALL]


@pytest.mark.parametrize("noise", [0, 0.01])
def test_the_road_follows_its_true_motion(noise):
    frames, random = drive(5, 6, (180, 320)), np.random.default_rng(0)
    video = [np.where(random.random((180, 320)) < noise, random.integers(0, 9, (180, 320)), frame.labels) for frame in frames]
    ours, true = (one.flow[frames[-1].labels == ROAD] for one in (geometries(video)[-1], frames[-1]))
    assert (ours * true).sum() / (true * true).sum() == pytest.approx(1, abs=0.25)


def test_a_car_that_stands_shows_a_still_image():
    video = maps()[:1] * 4
    assert np.abs(geometries(video)[-1].flow).max() < 0.01
    assert np.abs(np.diff(canvases(video).astype(int), axis=0)).mean() < 0.05


def test_a_car_that_stops_comes_to_rest():
    found = geometries(maps() + maps()[-1:] * 12)
    assert abs(found[-1].camera.speed) < 0.1 * found[9].camera.speed


def test_reversing_has_the_opposite_speed():
    forward, backward = (geometries(maps()[::step])[-1].camera.speed for step in (1, -1))
    assert backward == pytest.approx(-forward, rel=0.3)


def test_a_turn_moves_everything_sideways():
    wide = maps(5, 1, (96, 240))[0]
    flow = geometries([wide[:, left : left + 160] for left in range(30, 48, 3)])[-1].flow
    assert np.median(flow, axis=(0, 1)) == pytest.approx([3, 0], abs=0.4)


def test_a_cut_starts_anew():
    other = [np.where(one == BUILDING, TREE, one) for one in maps(6, 2)]
    assert [one.is_cut for one in geometries(maps()[:3] + other)] == [True, False, False, True, False]


@pytest.mark.parametrize("label", [ROAD, BUILDING])
def test_texture_moves_with_its_surface(label):
    before, now = canvases(maps())[-2:].astype(np.float32)
    frame = drive()[-1]
    inside = cv2.erode(((frame.labels == label) & ~frame.occluded).view(np.uint8), np.ones((5, 5))) > 0
    moved = sample(before, grid(*SIZE) + frame.flow / SIZE[1])
    assert np.abs(moved - now)[inside].mean() < 0.6 * np.abs(before - now)[inside].mean()


def test_a_crossing_car_keeps_its_look():
    video = np.stack([np.where(maps()[0] == CAR, ROAD, maps()[0])] * 14)
    for time, classes in enumerate(video):
        classes[60:80, 20 + 4 * time : 50 + 4 * time] = CAR
    first, *_, last = (image[classes == CAR].astype(int) for image, classes in zip(canvases(video), video, strict=True))
    assert first.std() > 10
    assert np.abs(first - last).mean() < 2


def plain_street():
    classes = np.full(SIZE, SKY, np.uint8)
    classes[20:, :], classes[40:] = BUILDING, ROAD
    return classes


def test_the_ground_is_dark_under_a_car_and_at_a_curb():
    classes, image = plain_street(), np.full((*SIZE, 3), 100, np.uint8)
    classes[40:70, :40] = CLASSES.index("pavement")
    classes[42:70, 80:130] = classes[70:75, 80:88] = classes[70:75, 122:130] = CAR
    shade(image, geometries([classes])[0], library().is_raised)
    assert image[73, 105, 0] < 50 < image[70, 20, 0] < 90 < 110 < image[69, 20, 0]
    assert (image[classes == CAR] == 100).all()
    assert (image[85:] == 100).all()


def test_a_row_of_cars_is_drawn_as_whole_cars_that_hide_one_another():
    single, row, photo = plain_street(), plain_street(), np.zeros((*SIZE, 3), np.uint8)
    single[38:68, 60:100], photo[50:56, 76:84] = CAR, (255, 0, 0)
    row[38:80, 100:156] = row[38:62, 72:104] = row[38:52, 56:75] = CAR
    canvas, _ = Canvas(Library(pack([(photo, single)], CLASSES), CLASSES, "test")).step(row)
    badges = sorted(box[::2].mean() for box, _ in components(canvas[..., 0] > 128))
    assert badges == pytest.approx([65, 88, 128], abs=5)


def test_an_outline_well_outside_of_a_silhouette_pulls_its_box():
    track = Track(np.ones((200, 200), bool), np.array([20, 20, 60, 60]))
    track.fit(np.array([(66, y) for y in range(20, 60)], np.float32), num_steps=3)
    assert track.box[2] == pytest.approx(66, abs=1.5)


def test_specks_on_the_hood_are_drawn_as_road():
    classes = plain_street()
    classes[90:, 60:100] = classes[45:, :30] = CAR
    found = geometries([classes])[0].labels
    assert (found[92, 80], found[92, 10]) == (ROAD, CAR)


def test_classes_that_no_photo_shows_are_not_flat():
    names, classes = (*CLASSES, "fence"), plain_street()
    photo = np.random.default_rng(0).integers(0, 256, (*SIZE, 3), np.uint8)
    canvas = Canvas(Library(pack([(photo, classes)], names), names, "test"))
    classes[20:40, :60], classes[35:75, 100:112] = names.index("fence"), names.index("pedestrian")
    first, second = (canvas.step(classes)[0].mean(axis=2) for _ in range(2))
    assert first[20:40, :60].std() > 10
    assert first[35:75, 100:112].std() > 5
    assert np.abs(first - second).mean() < 0.1


def test_the_seed_chooses_the_street():
    first, again, other = (canvases(maps()[:1], seed) for seed in (0, 0, 1))
    assert np.array_equal(first, again)
    assert (first != other).mean() > 0.1


def test_training_canvases_take_nothing_from_their_own_photo_or_its_neighbors():
    photos = [(np.full((*SIZE, 3), 100, np.uint8), maps()[0]) for _ in range(6)]
    for photo, _ in photos[:3]:
        photo[::4] = 255
    canvas, _ = Canvas(Library(pack(photos, CLASSES), CLASSES, "test"), own=0).step(maps()[0])
    assert canvas[maps()[0] == BUILDING].std() < 2


@pytest.mark.parametrize("size", [(8, 8), (37, 61), (90, 30), (16, 200)])
def test_any_label_map_is_covered(size):
    random = np.random.default_rng(0)
    blobs = [cv2.resize(random.integers(0, 9, (side, side), np.uint8), size[::-1], interpolation=0) for side in (2, 3, 5, 20)]
    video = [*(np.full(size, label) for label in (SKY, ROAD, ROAD, BUILDING, CAR, TREE)), *blobs]
    assert canvases(video).any(axis=-1).mean() > 0.99
    assert not canvases([np.full(size, labels.IGNORED)] * 2).any()


def test_a_trembling_skyline_is_steadied_but_a_car_leaves_no_trail():
    video = np.stack(maps()[:1] * 2)
    video[:, :20, 60:100], video[:, 80:] = SKY, ROAD
    video[1, 5:10, 78:83], video[0, 85:92, 70:90] = TREE, CAR
    steady = OutlineFilter()
    _, second = (steady.step(np.dstack([20 * one.labels] * 3), one)[..., 0] for one in geometries(video))
    assert second[7, 80] < 10 * TREE
    assert (second[85:92, 70:90] == 20 * ROAD).all()


def test_damaged_and_later_libraries_are_refused():
    with pytest.raises(CheckpointError, match="model: its photos are damaged"):
        Library(library().content[:999], CLASSES, "model")
    with pytest.raises(CheckpointError, match="format 2; this version of vidgen reads up to 1"):
        Library(save(load(library().content) | {"format": np.array([2])}), CLASSES, "model")


def test_a_stored_model_of_format_1_opens_whole():
    model, expected = vidgen.load(STORED / "model.safetensors"), np.load(STORED / "expected.npz")
    assert np.abs(model.library.photo(0)[0].astype(int) - expected["photo"]).mean() < 0.5
    frame, _ = model.backend.step({"labels": expected["labels"], "frames": expected["canvas"]}, None, 0)
    assert np.abs(frame - expected["frame"]).max() < 0.02
    assert model.session(SIZE).step(maps()[0]).std() > 10


def write_stills(root, size=(48, 80)):
    for seed in range(8):
        for kind, pixels in (("images", drive(seed, 1, size)[0].image), ("labels", maps(seed, 1, size)[0])):
            images.write_png(root / kind / f"drive{seed}" / "0.png", pixels)
    (root / "labels.table.json").write_text(json.dumps(labels.named("street").to_dict()))
    return root


@pytest.mark.long
def test_stills_of_streets_train_a_model_that_resumes_and_streams(tmp_path):
    root = write_stills(tmp_path / "set")
    for name, steps in (("whole", 3), ("resumed", 2), ("resumed", 3)):
        vidgen.train(root, tmp_path / name, steps=steps)
    whole, resumed = (vidgen.load(tmp_path / name) for name in ("whole", "resumed"))
    assert (whole.kind, len(whole.library)) == ("sims", 16)
    session = resumed.session(SIZE)
    session.step(maps()[7])
    session.reset()
    assert np.array_equal(list(whole.translate(maps()[:3])), [session.step(one) for one in maps()[:3]])
    with pytest.raises(ConfigError, match="cannot do without its footage"):
        whole.session(SIZE, use_footage=False)


@pytest.mark.long
def test_the_included_model_reads_large_maps_of_cityscapes():
    ids = cv2.resize(np.array([23, 11, 17, 7, 8, 21, 7, 26, 24], np.uint8)[maps()[0]], (2048, 1024), interpolation=0)
    (frame,) = vidgen.load("street").translate([ids])
    assert frame.shape == (1024, 2048, 3)
    assert frame[ids == 23].mean() > frame[ids == 7].mean() + 40
    assert frame[ids == 21].mean(axis=0).argmax() == 1


@pytest.mark.slow
def test_memory_does_not_grow_along_a_drive():
    canvas, used = Canvas(library()), []
    tracemalloc.start()
    for frame in Street(5, *SIZE).frames(120):
        canvas.step(frame.labels)
        used.append(tracemalloc.get_traced_memory()[0])
    tracemalloc.stop()
    assert np.mean(used[80:]) < 1.2 * np.mean(used[30:70])
