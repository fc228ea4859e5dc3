"""Cameras and 3D boxes agree with the depth, the flow and the masks that are written with them."""

import json

import numpy as np
import pytest

from flow.files import read_flow
from tests.stored import run
from vidgen.media.images import read_labels

pytestmark = pytest.mark.long
ROAD, CAR = 7, 26


@pytest.fixture(scope="module", params=["scene file", "estimated"])
def truth(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("geometry")
    run(f"data drive --seconds 0.2 --fps 10 --size 320x160 -o {folder}/maps.mkv")
    if request.param == "estimated":
        next(folder.glob("*scene*")).unlink()
    run(f"translate street {folder}/maps.mkv -o {folder}/a.mp4 --annotations {folder}/truth --work-size input")
    return folder / "truth"


def cameras_of(truth):
    return [json.loads(line) for line in (truth / "cameras.jsonl").read_text().splitlines()]


def points_of(truth, camera, value):
    """Return the pixels [N,2] that have an instance value, and their points [N,3] in the camera."""
    instances, depth = (read_labels(truth / kind / camera["file_name"]) for kind in ("instances", "depth"))
    rows, columns = np.nonzero((instances == value) & (depth > 0))
    rays = np.column_stack([columns + 0.5, rows + 0.5, np.ones(len(rows))]) @ np.linalg.inv(camera["intrinsics"]).T
    return np.column_stack([columns, rows]), rays * depth[rows, columns, None] / 256


def test_the_road_lies_on_the_ground_and_moves_as_the_poses_say(truth):
    before, now = cameras_of(truth)
    pixels, points = points_of(truth, now, ROAD)
    in_world = np.insert(points, 3, 1, axis=1) @ np.transpose(now["camera_to_world"])
    seen = (in_world @ np.linalg.inv(before["camera_to_world"]).T)[:, :3] @ np.transpose(before["intrinsics"])
    flow = read_flow(truth / "flow_backward" / now["file_name"])[0].numpy()[:, pixels[:, 1], pixels[:, 0]].T
    assert np.median(np.abs(in_world[:, 1])) < 0.03
    assert np.median(np.abs(seen[:, :2] / seen[:, 2:] - 0.5 - pixels - flow)) < 0.05 * np.median(np.abs(flow))
    assert (before["shot"], now["shot"]) == (1, 1)


def test_the_largest_car_lies_within_its_box(truth):
    cars = [one for one in json.loads((truth / "coco.json").read_text())["annotations"] if one["category_id"] == CAR]
    car = max(cars, key=lambda one: one["area"])
    _, points = points_of(truth, cameras_of(truth)[car["image_id"] - 1], car["instance_value"])
    box = car["box_3d"]
    assert (np.abs((points - box["center"]) @ box["rotation"]) < 0.55 * np.array(box["size"])).all(axis=1).mean() > 0.95
    assert box["size"] == pytest.approx([1.8, 1.6, 4.3], rel=0.35)
