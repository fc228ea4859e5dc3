"""The parts of tools/street_library that need no Blender: meshes, textures, poses, and the camera's picture."""

import importlib
from collections.abc import Callable
from pathlib import Path
from types import ModuleType

import numpy as np
import pytest

Load = Callable[[str], ModuleType]


@pytest.fixture
def load(monkeypatch: pytest.MonkeyPatch) -> Load:
    monkeypatch.syspath_prepend(Path(__file__).parents[2] / "tools")
    return lambda name: importlib.import_module(f"street_library.{name}")


def test_the_faces_of_a_box_point_outward_and_follow_a_turn(load: Load) -> None:
    mesh = load("mesh")
    box, turned = mesh.Mesh(), mesh.Mesh()
    box.box(mesh.Material(1), (0, 4), (0, 2), (0, 1))
    turned.include(box, at=(10, 0, 0), turn=90)
    corners = turned.parts[0].corners
    assert corners.min(axis=(0, 1)) == pytest.approx([8, 0, 0], abs=1e-5)
    assert corners.max(axis=(0, 1)) == pytest.approx([10, 4, 1], abs=1e-5)
    normals = np.cross(corners[:, 1] - corners[:, 0], corners[:, 3] - corners[:, 0])
    assert ((normals * (corners.mean(axis=1) - [9, 2, 0.5])).sum(axis=1) > 0).all()


@pytest.mark.long
def test_the_wear_of_a_road_runs_lengthwise(load: Load) -> None:
    stains = load("textures").road_stains(np.random.default_rng(0), width_m=8, length_m=70)[..., 0]
    assert stains.mean(axis=0).std() > 2 * stains.mean(axis=1).std()


def test_a_catalog_is_read_model_by_model(load: Load) -> None:
    text = "# a comment\nname=Library\nname#1=Van\nmodel#1=/van/van.obj\nname#2=Bus\n"
    assert load("assets").catalog_records(text) == [{"name": "Van", "model": "/van/van.obj"}, {"name": "Bus"}]


@pytest.mark.long
def test_a_stride_moves_the_feet_apart_and_the_hands_against_them(load: Load) -> None:
    poses = load("poses")
    lines = [(-0.08, 0, 0.9), (0.08, 0, 0.9), (-0.22, 0.8, 1.45), (0.22, 0.8, 1.45), (0, 0.9, 1.8)]  # legs, arms, trunk
    points = np.array([(x, 0, z) for x, bottom, top in lines for z in np.linspace(bottom, top, 30)])
    edges = np.array([(start, start + 1) for start in range(len(points)) if start % 30 < 29])
    ahead = -poses.apply(poses.WALKING[1], points, edges, moves_arms=True)[::30, 1]
    foot, other_foot, hand, other_hand, hips = ahead
    assert foot > 0.2
    assert other_foot < -0.2
    assert hand < hips < other_hand


def test_a_cutout_is_cropped_and_has_no_dark_fringe(load: Load) -> None:
    alpha = np.zeros((20, 20, 1), np.float32)
    alpha[4:16, 6:12] = 0.25
    alpha[5:15, 7:11] = 1
    cutout = load("develop").cutout(alpha * np.float32([0.3, 0.3, 0.3, 1]))
    assert cutout.shape == (12, 6, 4)
    assert np.ptp(cutout[..., :3]) <= 1
    assert cutout[0, 0, 3] == 64


def test_grading_brings_a_class_to_its_median_and_leaves_the_others(load: Load) -> None:
    develop, label = load("develop"), load("classes").Label
    labels = np.full((32, 32), label.ROAD, np.uint8)
    labels[:16] = label.BUILDING
    passes = {"color": np.ones((32, 32, 4)) * [0.3, 0.3, 0.3, 1], "label": labels, "depth": np.ones((32, 32))}
    gains = develop.class_gains([passes], {label.ROAD: (80, 80, 80)})
    photo = develop.still(passes, gains, 10, np.random.default_rng(0))
    assert np.median(photo[24:]) == pytest.approx(80, abs=2)
    assert np.median(photo[:8]) == pytest.approx(develop.tone_curve(np.array(0.3)), abs=2)


def test_gaps_between_leaves_are_labeled_as_tree_but_open_sky_is_not(load: Load) -> None:
    label = load("classes").Label
    labels = np.full((40, 40), label.SKY, np.uint8)
    labels[:, :20] = label.TREE
    whole = labels.copy()
    labels[10:13, 8:11] = label.SKY
    assert np.array_equal(load("develop").still_labels({"label": labels}), whole)
