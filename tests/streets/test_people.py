"""People and two-wheelers: how they are told apart, planned from silhouettes with known paths, and drawn."""

import itertools

import cv2
import numpy as np
import pytest

from tests.street_scenes import CAR, CLASSES, PEDESTRIAN, TREE, gray_photo, library_of
from tests.streets.test_vehicles import CAMERA, WIDTH, error_degrees, pose, street
from vidgen.media.imaging.masks import Component, components
from vidgen.media.imaging.motion import warp
from vidgen.media.label_roles import roles_of
from vidgen.models.geometry.pinhole import Pose
from vidgen.streets.canvas import Canvas
from vidgen.streets.drawing.outfits import outfit_of
from vidgen.streets.library import figures, fleet
from vidgen.streets.planning.figures import kinds
from vidgen.streets.planning.figures.crowd import Crowd
from vidgen.streets.planning.figures.detector import MAX_FIGURES, FigureDetector
from vidgen.streets.planning.plan import Figure
from vidgen.streets.planning.planner import Planner
from vidgen.streets.planning.track import Viewpoint

NAMES = (*CLASSES, "rider", "bicycle")
RIDER, BICYCLE, POLE = map(NAMES.index, ("rider", "bicycle", "pole"))
HEAD, TRUNK, LEGS, WHEELS = (0.09, 1.5, 1.72, 0.09), (0.24, 0.8, 1.5, 0.15), (0.15, 0, 0.8, 0.15), (0.1, 0, 0.9, 0.88)
"""Boxes: half the width, the bottom, the top and half the length."""
WALKER, PARKED = dict.fromkeys((LEGS, TRUNK, HEAD), PEDESTRIAN), {WHEELS: BICYCLE}
CYCLIST = {WHEELS: BICYCLE, TRUNK: RIDER, HEAD: RIDER}


def scene(*places, body=WALKER):
    """Paint figures at (x, z, degrees)."""
    labels, _ = street()
    for place in places:
        for (width, bottom, top, length), label in body.items():
            corners = np.array([(x, -y, z) for x in (-width, width) for y in (bottom, top) for z in (-length, length)])
            cv2.fillConvexPoly(labels, CAMERA.polygon_px(pose(*place).place(corners), WIDTH), label)
    return labels


def passage(degrees, step_m, body=WALKER, count=10):
    step = step_m * np.array([np.sin(np.radians(degrees)), np.cos(np.radians(degrees))])
    return [scene((*(time * step + (0, 8)), degrees), body=body) for time in range(count)]


def planned(video, look_ahead=30, instances=None):
    planner = Planner(NAMES, fleet.shapes(), look_ahead=look_ahead)
    return [plan.figures for plan in [*(planner.push(labels, instances) for labels in video), *planner.finish()] if plan]


def painted(video):
    return list(Canvas(library_of([gray_photo()], names=NAMES), look_ahead=30).stream(zip(video)))


def test_people_who_touch_are_drawn_apart_each_with_a_head():
    (painting,) = painted([scene((-0.45, 10), (0, 10), (0.45, 10))])
    heads = components(painting.labels[:78] == PEDESTRIAN)
    assert sorted(head.box[::2].mean() for head in heads) == pytest.approx([146, 160, 174], abs=3)
    assert np.unique(painting.ids).tolist() == [0, 1, 2, 3]


def test_neither_a_raised_arm_nor_a_pole_makes_two_people_of_one():
    labels = scene((0, 10))
    labels[72:82, 166:168] = PEDESTRIAN
    labels[40:140, 155:158] = POLE
    assert len(planned([labels])[0]) == 1


def test_a_crowd_without_heads_is_divided_by_its_instances_or_else_by_its_size():
    labels = scene()
    labels[75:125, 100:170] = PEDESTRIAN
    ids = (labels == PEDESTRIAN) * (1 + (np.arange(WIDTH) > 135))
    assert [len(planned([labels], instances=one)[0]) for one in (ids, None)] == [2, 4]


def test_the_legs_of_a_distant_walker_stay_apart():
    for look in range(figures.count("pedestrian")):
        mesh = outfit_of("pedestrian", look, height_px=20)
        corners = mesh.points_at(phase=0, swing=1)[mesh.faces]
        at_ankles = corners[(corners[..., 1] > -0.1).any(axis=1)]
        assert np.abs(at_ankles[..., 2].mean(axis=1)).min() > 0.03


def test_a_distant_outline_that_is_frozen_does_not_walk():
    assert [one.swing for (one,) in planned([scene((1, 40))] * 3)] == [0, 0, 0]


def test_noise_gives_a_bounded_number_of_people():
    labels = scene()
    labels[np.ix_(np.arange(len(labels)) % 10 < 7, np.arange(WIDTH) % 6 < 2)] = PEDESTRIAN
    assert len(planned([labels])[0]) == MAX_FIGURES


@pytest.mark.mostly_long
@pytest.mark.parametrize(("degrees", "step_m"), [(90, 0.09), (-90, 0.05), (0, 0.1), (180, 0.1)])
def test_a_walker_faces_the_way_and_takes_steps_as_long_as_it(degrees, step_m):
    track = [one for (one,) in planned(passage(degrees, step_m, count=16))]
    assert max(error_degrees(one, degrees) for one in track) < 25
    assert (track[-1].phase - track[0].phase) * kinds.PEDESTRIAN.cycle_m == pytest.approx(15 * step_m, rel=0.3)


@pytest.mark.long
def test_who_waits_stands_still_and_a_flicker_is_nobody():
    video = passage(0, 0, count=20)
    video[5] = scene((3, 10))
    assert [[(one.identities, one.swing) for one in frame] for frame in planned(video)] == [[((1,), 0)]] * 20


@pytest.mark.long
@pytest.mark.parametrize("look_ahead", [0, 30])
def test_two_who_pass_each_other_keep_their_identities(look_ahead):
    first, *_, last = planned([scene((x, 10, 90), (-x, 10.6, -90)) for x in np.arange(-1.2, 1.2, 0.08)], look_ahead)
    before, after = ({one.identities: np.sign(one.pose.position_m[0]) for one in frame} for frame in (first, last))
    assert len(before) == 2
    assert after == {identities: -side for identities, side in before.items()}


@pytest.mark.parametrize("cover", [TREE, CAR])
def test_a_half_hidden_person_is_not_shrunk_and_stays_behind(cover):
    labels, hidden = scene((0, 14)), street((-2.05, 10, 90))[1] > 0
    labels[hidden] = cover
    assert CAMERA.project(planned([labels])[0][0].pose.position_m[None])[0, 1] * WIDTH == pytest.approx(115, abs=8)
    assert Component.of(painted([labels])[0].labels == PEDESTRIAN).box == pytest.approx(
        Component.of(labels == PEDESTRIAN).box, abs=5
    )


@pytest.mark.mostly_long
@pytest.mark.parametrize("degrees", [-90, 90, 0, 180])
@pytest.mark.parametrize("body", [CYCLIST, dict.fromkeys(CYCLIST, RIDER)], ids=["two classes", "one class"])
def test_a_cyclist_is_one_figure_that_points_along_its_way(body, degrees):
    track = [one for (one,) in planned(passage(degrees, 0.2, body))]
    assert {(one.kind, len(one.identities)) for one in track} == {(kinds.CYCLIST, len(set(body.values())))}
    assert max(error_degrees(one, degrees) for one in track) < 30


def test_a_cyclist_who_is_overtaken_shows_their_back_although_odometry_is_slow():
    crowd = Crowd(itertools.count(1))
    viewpoints = [Viewpoint(time, CAMERA, Pose(np.array([0, 0, 0.25 * time]), 0.0), road_heading=0) for time in range(15)]
    for time, viewpoint in enumerate(viewpoints):
        labels = scene((2, 14 - 0.4 * time), body=CYCLIST)
        crowd.observe(FigureDetector(NAMES).detect(labels, roles_of(NAMES)[labels], None), viewpoint)
    assert max(error_degrees(crowd.plan(viewpoint, keeps_left=False)[0], 0) for viewpoint in viewpoints) < 30


def test_rider_and_bicycle_are_drawn_on_their_own_labels_over_a_shadow():
    labels = scene((0, 8, 90), body=CYCLIST)
    (painting,) = painted([labels])
    assert [np.unique(painting.ids[painting.labels == label]).tolist() for label in (RIDER, BICYCLE)] == [[1], [2]]
    assert Component.of(painting.labels == BICYCLE).box == pytest.approx(Component.of(labels == BICYCLE).box, abs=7)
    assert painting.image[138:141, 155:165].mean() < 0.7 * painting.image[138:141, 40:50].mean()


@pytest.mark.parametrize("degrees", [0, 90])
def test_a_parked_bicycle_shows_the_side_that_its_outline_has(degrees):
    ((bicycle,),) = planned([scene((0, 8, degrees), body=PARKED)])
    assert abs(np.sin(bicycle.pose.heading)) == pytest.approx(degrees / 90, abs=0.2)


@pytest.mark.long
def test_legs_open_and_close_and_the_flow_follows_them():
    video = painted(passage(90, 0.08))
    stances = [Component.of(one.ids[128:] > 0).mask.shape[1] for one in video]
    assert max(stances) > 1.7 * min(stances)
    for before, now in itertools.pairwise(video):
        assert warp((before.ids > 0).astype(np.float32), now.flow)[120:][now.ids[120:] > 0].mean() > 0.8


@pytest.mark.parametrize("kind", kinds.BY_CLASS.values(), ids=lambda kind: kind.name)
def test_each_mesh_stays_within_the_box_of_its_kind(kind):
    box = Figure((1,), (0,), kind, 1, Pose(np.zeros(3), 0), 0, 0).box_m
    points = np.vstack([figures.mesh(kind.name, number).key_frames.reshape(-1, 3) for number in range(figures.count(kind.name))])
    assert points.min(axis=0).clip(max=box.min(axis=0)) == pytest.approx(box.min(axis=0))
    assert points.max(axis=0).clip(min=box.max(axis=0)) == pytest.approx(box.max(axis=0))
