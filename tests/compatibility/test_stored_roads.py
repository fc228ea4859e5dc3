"""Scene files, rendered data sets, their runs, scores with a protocol, batches of photos and generated projects open whole."""

import json
import shutil
import tarfile
import zipfile
from pathlib import Path

import numpy as np
import pytest

from tests.app.studio.test_edits import Client, frames_of
from tests.app.studio.test_jobs import frame_of
from tests.app.studio.test_server import serving
from tests.compatibility.stored_roads import DRAW, LOOP, PAIRS, PHOTOS, ROADS, SCORES, STREET, views_of
from tests.stored import run
from vidgen.data.drives.scene_file import scene_beside
from vidgen.evaluation.report import Report
from vidgen.media.frames import open_source
from vidgen.training.preflight import find_problems
from vidgen.training.settings import load_run_config

STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "roads"


@pytest.fixture
def in_a_copy(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(STORED, tmp_path / "kept"))


@pytest.mark.mostly_long
@pytest.mark.parametrize("road", ROADS)
def test_a_road_is_generated_as_it_was(road):
    """A scene file holds only the parameters of its drive. So a road that is to change needs a new name."""
    with np.load(STORED / "views.npz") as stored:
        is_changed = (stored[road] != views_of(road)).any(axis=1)
    assert is_changed.sum(axis=(1, 2)).max() <= 4  # another CPU may round a pixel on an edge the other way


@pytest.mark.parametrize("road", ROADS)
def test_the_scene_file_of_a_road_fits_its_maps(road):
    labels, instances = (open_source(STORED / f"maps/{road}{suffix}", kind="labels") for suffix in (".mkv", ".instances.mkv"))
    assert scene_beside(labels, instances).drive.road == road


@pytest.mark.long
def test_a_street_has_the_same_cameras_and_fields(in_a_copy):
    run(f"{STREET} --overwrite")
    then, now = (list(map(json.loads, (folder / "truth/cameras.jsonl").read_text().splitlines())) for folder in (STORED, Path()))
    for key in ("intrinsics", "camera_to_world"):
        assert np.allclose([camera[key] for camera in now], [camera[key] for camera in then], atol=0.01)
    then, now = (json.loads((folder / "truth/coco.json").read_text()) for folder in (STORED, Path()))
    assert (now["categories"], now["images"]) == (then["categories"], then["images"])
    assert now["annotations"][0].keys() >= then["annotations"][0].keys()


@pytest.mark.long
def test_scores_keep_their_protocol_and_their_fields(in_a_copy):
    stored = json.loads(Path("scores.json").read_text())
    assert Report.model_validate(stored).model_dump(mode="json")["provenance"]["protocol"] == stored["provenance"]["protocol"]
    again = json.loads(run(SCORES))
    assert again.keys() >= stored.keys()
    assert again["metrics"].keys() >= stored["metrics"].keys()


@pytest.mark.long
def test_a_rendered_data_set_gets_a_further_drive_and_keeps_the_others(in_a_copy):
    run(f"{PAIRS} 3")
    assert list(Path("pairs").glob("*/images/drive-0002"))
    assert all(file.read_bytes() == file.relative_to(STORED).read_bytes() for file in (STORED / "pairs").rglob("*.png"))


def test_the_configuration_of_a_run_on_rendered_drives_is_read_and_fits_them(in_a_copy):
    settings = load_run_config(Path("config.yaml"), [])
    assert settings.model.generator.kind == "driving"
    assert find_problems(settings) == []


@pytest.mark.long
def test_a_run_on_rendered_drives_draws_the_frames_that_it_drew_and_resumes(in_a_copy):
    with tarfile.open("run.tar.xz") as archive:
        archive.extractall(filter="data")
    run(f"{DRAW} found/")
    expected = frames_of(Path("drawn"))
    assert expected.std(axis=(1, 2)).min() > 5
    assert np.abs(frames_of(Path("found")).astype(int) - expected).mean() < 0.3
    assert json.loads(run("train -o run --resume --steps 3 --threads 1 --json"))["steps"] == 3


def test_the_studio_shows_a_generated_drive_with_its_check_and_a_photo_with_its_motions(in_a_copy):
    with serving(Path("projects")) as address:
        client = Client(address)
        maps, street = client.get("/generated-drive").json["reels"]
        assert [frame_of(client, reel, 1).shape for reel in (maps, street)] == [(64, 128, 3)] * 2
        assert [video["id"] for video in client.get("/generated-drive/checks").json["videos"]] == ["001"]
        loop = client.get("/photo").json["loop"]
    assert street["settings"].items() >= {"annotations": True, "annotation_format": "coco"}.items()
    assert {key: loop[key] for key in LOOP} == LOOP
    with zipfile.ZipFile(Path("projects/generated-drive/films", street["companions"][0])) as archive:
        assert "cameras.jsonl" in archive.namelist()


def test_a_batch_of_photos_is_known_to_be_done_and_keeps_its_weathers(in_a_copy):
    report = json.loads(run(PHOTOS))
    assert (report["done"], report["done_before"]) == (0, 2)
    then, now = (json.loads((folder / "mixed.json").read_text())["weathers"] for folder in (STORED, Path()))
    assert now == {name: weather for name, weather in then.items() if name.startswith("images/")}
    assert json.loads(run("jobs status mixed --json"))["failed"] == 0
