"""A click on a vehicle, and strokes on the depth of a photo."""

from pathlib import Path

import numpy as np
import pytest

from tests.app.studio import test_jobs
from tests.app.studio.test_edits import finish
from tests.app.studio.test_jobs import assert_command_makes, dropped, small_maps, write_folder
from tests.media_clips import write_clip
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.app.studio.depths import corrected_depth
from vidgen.app.studio.projects import UNKNOWN, Clip
from vidgen.app.studio.vehicles import Place, VehiclePaint, check_vehicle
from vidgen.errors import InputError
from vidgen.media import images

folder, client, _in_an_empty_folder = test_jobs.folder, test_jobs.client, test_jobs._in_an_empty_folder
CAR, ROAD = (0, 0, 142), (128, 64, 128)


def test_a_click_must_meet_a_vehicle_and_only_the_click_is_painted():
    colors = np.full((40, 80, 3), ROAD, np.uint8)
    colors[10:21, 5:16] = CAR
    maps, click = Clip(write_folder(Path("maps"), [colors] * 2)), Place(x=11, y=11, frame=1)
    check_vehicle(click, maps)
    with pytest.raises(InputError, match="no vehicle"):
        check_vehicle(Place(x=30, y=11, frame=1), maps)
    assert VehiclePaint(color="red", places=[Place(x=9, y=15, frame=0), click]).option == "11,11@1=red"


@pytest.mark.long
def test_the_command_of_a_painted_street_makes_it_and_a_miss_is_reported(client, folder):
    name = dropped(client, {"maps.mkv": write_clip(Path("maps.mkv"), small_maps(2))})["id"]
    hit = {"color": "red", "places": client.send("POST", f"/{name}/reels/clip/vehicle", {"x": 148, "y": 61, "frame": 0}).json}
    miss = {"color": "#203060", "places": [{"x": 80, "y": 2, "frame": 1}]}
    assert "street has" in client.send("POST", f"/{name}/street", {"model": "street-hd", "like": "clip"}).json["error"]
    project = finish(client, name, "street", {"model": "street-hd", "paints": [hit, miss], "light": "dusk"})
    assert project["job"]["result"]["unpainted"] == [miss]
    words = set(assert_command_makes(project["reels"][-1], folder / name))
    assert words & {"street-hd", "148,61=red", "80,2@1=#203060"} == {"street-hd", "148,61=red"}


def test_a_stroke_shifts_the_depth_under_it_and_no_other(monkeypatch):
    monkeypatch.setattr(PhotoContents, "disparity", np.full((60, 120), 0.4, np.float32))
    strokes = np.full((60, 120), UNKNOWN, np.uint8)
    strokes[:, :40], strokes[:, 80:] = 1, 3
    depth = corrected_depth(PhotoContents(np.full((60, 120, 3), 90, np.uint8)), strokes)
    assert depth[30, [15, 60, 105]].tolist() == pytest.approx([0.6, 0.4, 0], abs=0.01)


def test_a_thin_stroke_has_the_strength_of_its_brush(monkeypatch):
    monkeypatch.setattr(PhotoContents, "disparity", np.full((360, 640), 0.4, np.float32))
    strokes = np.full((360, 640), UNKNOWN, np.uint8)
    strokes[:, 316:324] = 1
    depth = corrected_depth(PhotoContents(np.full((360, 640, 3), 90, np.uint8)), strokes)
    assert depth[180, [290, 320, 350]].tolist() == pytest.approx([0.4, 0.6, 0.4], abs=0.01)


@pytest.mark.long
def test_the_command_of_a_photo_has_its_painted_depth(client, folder):
    name = dropped(client, {"photo.png": images.encode_png(test_jobs.flickering(0)[0])})["id"]
    strokes = np.full((96, 144), UNKNOWN, np.uint8)
    strokes[40:, 50:90] = 0
    client.send("PUT", f"/{name}/depth/0?version=0", strokes.tobytes())
    client.send("PUT", f"/{name}/loop?version=0", {"num_frames": 4})
    words = assert_command_makes(finish(client, name, "loop")["reels"][-1], folder / name)
    depth = images.read_labels(Path(words[words.index("--depth") + 1]))
    assert depth[70, 70] > depth[70, 20] + 100
