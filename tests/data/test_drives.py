"""Procedural drives: their truth fits their maps, their traffic is possible, and the command writes them."""

import itertools
import tracemalloc
from dataclasses import replace

import cv2
import numpy as np
import pytest

from vidgen.app.cli import main
from vidgen.data.drives import TABLE, Drive
from vidgen.data.drives.road_users import DENSITIES, RoadUsers
from vidgen.data.drives.roads import LAYOUTS, Route
from vidgen.errors import InputError
from vidgen.media.frames import open_source

SMALL = Drive(size=(96, 192), fps=10)


def frame_of(number=0, **changes):
    return next(replace(SMALL, **changes).frames(1, start=number))


def test_a_frame_depends_only_on_the_seed_and_its_time():
    *_, third = SMALL.frames(3)
    assert np.array_equal(third.instances, frame_of(6, fps=30).instances)
    assert (third.labels != frame_of(2, seed=1).labels).mean() > 0.1


@pytest.mark.mostly_long
@pytest.mark.parametrize("number", [0, 864_000])
@pytest.mark.parametrize("road", LAYOUTS)
def test_depth_and_camera_put_each_pixel_on_the_road_or_on_its_object(road, number):
    frame = frame_of(number, road=road)

    def points_of(mask):
        rays = [frame.pinhole.ray(x, y) for y, x in (np.argwhere(mask) + 0.5) / mask.shape[1]]
        return frame.camera.place(rays * frame.depth_m[mask][:, None])

    assert points_of(frame.labels == TABLE.names.index("road"))[:, 1] == pytest.approx(0, abs=0.03)
    shown = frame.objects.keys() & set(frame.instances.flat)
    assert shown
    for one in map(frame.objects.get, shown):
        offsets_m = points_of(frame.instances == one.identity) - one.pose.position_m
        assert np.hypot(*offsets_m.T[::2]).max() < one.body.length_m / 2 + 0.5


@pytest.mark.long
def test_a_town_has_people_cyclists_signs_and_lights():
    shown = {TABLE.names[label] for frame in replace(SMALL, fps=0.5).frames(12) for label in np.unique(frame.labels)}
    assert shown > {"car", "person", "rider", "bicycle", "traffic sign", "traffic light", "lane marking"}
    assert not frame_of(traffic="none").instances.any()


@pytest.mark.parametrize(("side", "sign"), [("right", -1), ("left", 1)])
def test_oncoming_traffic_passes_on_the_other_side(side, sign):
    frame = frame_of(side=side, traffic="jam")
    oncoming = [one.pose for one in frame.objects.values() if one.body.name == "car" and np.cos(one.pose.heading) < 0]
    x_m, _, _ = min((pose.position_m - frame.camera.position_m for pose in oncoming), key=np.linalg.norm)
    assert sign * x_m > 2


@pytest.mark.long
@pytest.mark.parametrize(("road", "seed"), [("bends", 0), ("country", 0), *(("junctions", seed) for seed in range(3))])
def test_nobody_is_run_over_or_jumps_or_shares_an_id(road, seed):
    def footprint(user):
        size_m = np.ptp(user.body.solid.corners_m, axis=(0, 1))
        return tuple(user.pose.position_m[::2]), tuple(size_m[::2]), -np.degrees(user.pose.heading)

    traffic, before = RoadUsers(Route(LAYOUTS[road], 1, seed), DENSITIES["jam"], None), {}
    for time_s in np.arange(0, 30, 0.4):
        users = traffic.at(time_s)
        places = {one.identity: one.pose.position_m for one in users}
        assert len(places) == len(users)
        assert all(np.linalg.norm(places[one] - before[one]) < 5 for one in places.keys() & before.keys())
        for (name, one), (other_name, other) in itertools.combinations([(one.body.name, footprint(one)) for one in users], 2):
            assert name == other_name == "person" or not cv2.rotatedRectangleIntersection(one, other)[0], (time_s, name, other_name)
        before = places


def test_trembling_moves_only_outlines_and_keeps_instances_on_their_labels():
    clean, noisy = frame_of(), frame_of(tremble_px=1)
    assert 0.005 < (clean.labels != noisy.labels).mean() < 0.1
    assert noisy.instances[noisy.labels == TABLE.names.index("car")].all()


@pytest.mark.long
def test_the_road_behind_is_forgotten():
    tracemalloc.start()
    sizes = [tracemalloc.get_traced_memory()[0] for _ in replace(SMALL, road="country", fps=0.14).frames(30)]
    tracemalloc.stop()
    assert max(sizes[24:]) < 1.15 * max(sizes[:20])


@pytest.mark.parametrize("wrong", [{"road": "moon"}, {"fps": 0}, {"size": (0, 8)}])
def test_an_impossible_drive_is_refused(wrong):
    with pytest.raises(InputError, match=next(iter(wrong))):
        Drive(**wrong)


@pytest.mark.parametrize(("out", "instances"), [("a.mkv", "a.instances.mkv"), ("a", "a-instances")])
def test_the_command_writes_both_maps_exactly_and_names_the_next_one(out, instances, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert main(f"data drive -o {out} --seconds 0.2 --fps 10 --size 192x96".split()) == 0
    assert f"translate street-hd {out} --instances {instances}" in capsys.readouterr().out
    for truth, labels, ids in zip(SMALL.frames(2), *(open_source(one, kind="labels") for one in (out, instances)), strict=True):
        assert np.array_equal(labels.pixels, TABLE.colorize(truth.labels))
        assert np.array_equal(ids.pixels, truth.instances)


@pytest.mark.parametrize(
    "wrong",
    [
        "--seconds 0",
        "--seconds 31536000",
        "--size 9x9",
        "-o a.mp4",
        "--instances a.mkv",
        "--fov 0",
        "--fov 180",
        "--fov nan",
        "--camera-height 0",
        "--speed -1",
        "--road junctions --speed 5",
    ],
)
def test_the_command_refuses_bad_options_and_writes_nothing(wrong, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main(f"data drive -o a.mkv {wrong}".split()) != 0
    assert not list(tmp_path.iterdir())


def test_the_command_takes_a_camera_and_a_speed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    options = "--fov 90 --camera-height 2 --speed 20"
    assert main(f"data drive -o a.mkv --seconds 0.2 --fps 10 --size 192x96 {options}".split()) == 0
    _, second = open_source("a.mkv", kind="labels")
    assert np.array_equal(second.pixels, TABLE.colorize(frame_of(1, focal_length=0.5, height_m=2, speed=20).labels))
