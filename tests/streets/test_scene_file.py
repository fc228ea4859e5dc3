"""Known facts replace guesses: the scene file of a generated drive, and a stated camera."""

import json
import shutil
from contextlib import closing
from pathlib import Path

import numpy as np
import pytest

import vidgen
from vidgen.app.commands.drive import drive
from vidgen.data.drives import Drive
from vidgen.data.drives.scene_file import scene_beside
from vidgen.data.drives.scene_planner import ScenePlanner
from vidgen.errors import ConfigError, InputError
from vidgen.inference.model import Options
from vidgen.media.frames import open_source
from vidgen.streets.library import fleet
from vidgen.streets.translation.planner_process import PlannerProcess

STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "scene"
DRIVE = Drive(seed=5, size=(64, 128), fps=10, height_m=2)
"""The stored maps show its first four frames."""


@pytest.fixture(scope="module")
def street():
    return vidgen.load("street")


@pytest.fixture
def maps(tmp_path):
    return shutil.copytree(STORED, tmp_path / "copy") / "drive.mkv"


def first_plan(street, inputs, **options):
    with closing(street.stream(inputs, Options(work_size="input", **options))) as frames:
        return next(frames).painting.drawing.plan


def test_a_stored_scene_file_of_version_1_opens(maps):
    sources = (open_source(path, kind="labels") for path in (maps, maps.with_name("drive.instances.mkv")))
    assert scene_beside(*sources).drive == DRIVE


@pytest.mark.long
@pytest.mark.parametrize("name", ["drive.mkv", "folder"])
def test_one_frame_from_the_middle_has_its_true_camera(street, tmp_path, name):
    written = drive(tmp_path / name, seed=5, size="128x64", fps=10, seconds=0.4, camera_height=2)
    inputs = street.open(written["labels"], instances=written["instances"], start="2f", end="3f")
    assert first_plan(street, inputs).pinhole == next(DRIVE.frames(1, start=2)).pinhole
    street.translate(inputs, work_size="input").save(tmp_path / "out.mp4")
    assert json.loads((tmp_path / "out.mp4.json").read_text())["scene"] == written["scene"]


@pytest.mark.long
def test_a_folder_with_a_replaced_frame_no_longer_matches(tmp_path, caplog):
    drive(tmp_path / "maps", size="64x32", fps=10, seconds=0.3)
    first, second, _ = sorted((tmp_path / "maps").glob("*.png"))
    shutil.copy(first, second)
    assert scene_beside(open_source(tmp_path / "maps", kind="labels")) is None
    assert "edited or cut" in caplog.text


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("}", "", "is damaged"),
        ('"town"', '"moon"', "is damaged"),
        ('"pitch": 0.02', '"pitch": NaN', "is damaged"),
        ('"version": 1', '"version": 2', "version 2; expected"),
        ('"seed": 5', '"seed": 6', "a street scene that does not match"),
        ("128", "128000000", "a street scene that does not match"),
    ],
)
def test_a_faulty_scene_file_is_refused(street, maps, old, new, message):
    scene = maps.with_name("drive.mkv.scene.json")
    scene.write_text(scene.read_text().replace(old, new))
    with pytest.raises(InputError, match=message):
        street.open(maps)


@pytest.mark.parametrize(("name", "message"), [("labels", "other label maps"), ("instances", "other instance maps")])
def test_the_street_of_changed_maps_is_estimated(street, maps, caplog, name, message):
    scene = maps.with_name("drive.mkv.scene.json")
    scene.write_text(scene.read_text().replace(f'"{name}_sha256": "', f'"{name}_sha256": "0'))
    assert street.open(maps, instances=maps.with_name("drive.instances.mkv")).scene is None
    assert message in caplog.text


@pytest.mark.long
def test_a_stated_camera_outweighs_the_scene_file_and_the_estimate(street, maps):
    pinhole = first_plan(street, street.open(maps), fov=90, camera_height=1.7).pinhole
    assert (pinhole.focal_length, pinhole.height_m) == pytest.approx((0.5, 1.7))


@pytest.mark.long
def test_an_estimated_plan_has_one_camera_for_traffic_and_scenery(street, maps):
    for frame in street.stream(street.open(maps), Options(work_size="input", look_ahead_seconds=0)):
        plan = frame.painting.drawing.plan
        assert plan.depth_m is None
        assert plan.pinhole == plan.world.view.pinhole


@pytest.mark.parametrize("stated", [{"fov": 0}, {"fov": 180}, {"fov": np.nan}, {"camera_height": 0}])
def test_an_impossible_camera_is_refused(street, stated):
    with pytest.raises(ConfigError, match=next(iter(stated))):
        street.session((64, 128), **stated)


@pytest.mark.long
def test_another_process_goes_on_with_the_same_plans(street):
    planner, maps = ScenePlanner(DRIVE, 3, street.library), (np.zeros(DRIVE.size, np.uint8), None, None)
    assert planner.push(*maps).geometry.is_cut
    with closing(PlannerProcess(planner, fleet.shapes())) as process:
        assert np.array_equal(process.push(*maps).depth_m, planner.push(*maps).depth_m)
