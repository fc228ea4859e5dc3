"""The Check mode shows the crops of an object that melts, and the frames of a shot that decays."""

import io
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from tests.app.studio.test_edits import Client, finish
from tests.app.studio.test_jobs import dropped
from tests.app.studio.test_server import serving
from tests.evaluation.metrics.test_drift import swaying
from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.metrics.test_melting import face_becomes_cup
from tests.media_clips import write_clip


@pytest.mark.long
def test_a_melting_object_comes_with_consecutive_crops(real_weights: None, tmp_path: Path) -> None:
    with serving(tmp_path / "projects") as address:
        client = Client(address)
        name = dropped(client, {"a.mkv": write_clip(tmp_path / "a.mkv", list(face_becomes_cup()))})["id"]
        finish(client, name, "checks", {"videos": ["clip"]})
        (video,) = client.get(f"/{name}/checks").json["videos"]
        (crops,) = (finding["crops"] for finding in video["findings"] if finding["kind"] == "melting")
        route = "/{}/checks/clip/crop?frame={}&left={}&top={}&right={}&bottom={}"
        answers = [client.get(route.format(name, crop["frame"], *crop["box"])) for crop in crops]
        assert client.get(route.format(name, 99, 0, 0, 9, 9)).status in range(400, 500)
    images = np.stack([Image.open(io.BytesIO(answer.content)) for answer in answers]).astype(int)
    assert [crop["frame"] for crop in crops] == [2, 3, 4, 5, 6, 7]
    assert np.abs(np.diff(images, axis=0)).mean(axis=(1, 2, 3)).argmax() == 2


@pytest.mark.long
def test_a_drift_comes_with_whole_frames_and_its_curve(real_weights: None, tmp_path: Path) -> None:
    frames = swaying(7, 3, decay_from=1)
    with serving(tmp_path / "projects") as address:
        client = Client(address)
        name = dropped(client, {"a.mp4": saved(tmp_path / "a.mp4", frames, 3)})["id"]
        finish(client, name, "checks", {"videos": ["clip"]})
        (video,) = client.get(f"/{name}/checks").json["videos"]
        (crops,) = (finding["crops"] for finding in video["findings"] if finding["kind"] == "drift")
        first = client.get(f"/{name}/checks/clip/frame?frame={crops[0]['frame']}")
    assert video["drift_plot"].startswith("data:image/png")
    assert np.abs(np.array(Image.open(io.BytesIO(first.content)), int) - frames[0]).mean() < 5
