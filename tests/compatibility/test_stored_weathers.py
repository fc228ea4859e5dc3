"""Stored weathers, annotations, formulas of scores and fingerprinted maps open whole. How a street is rendered may change."""

import json
import shutil
import zipfile
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.app.studio.test_edits import Client, frames_of
from tests.app.studio.test_jobs import frame_of
from tests.app.studio.test_server import serving
from tests.compatibility.stored_weathers import BATCH, STORED, borrow_inputs
from tests.stored import run
from vidgen.evaluation.report import read_reports


@pytest.fixture(autouse=True)
def _in_a_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(STORED / "weathers", tmp_path / "kept"))
    borrow_inputs()


def test_a_batch_of_weathers_is_known_to_be_done() -> None:
    assert json.loads(run(BATCH))["done_before"] == 2


@pytest.mark.long
def test_annotations_are_inputs_and_are_replaced_by_others_of_the_same_conventions() -> None:
    old, new = Path("truth/maps-rain"), Path("truth/maps-fog0_5")
    inputs = f"{old}/labels --instances {old}/instances --depth {old}/depth --depth-encoding kitti"
    run(f"translate run {inputs} -o again.mp4 --annotations {new} --overwrite --work-size input --backend torch")
    for file in old.glob("*/*.png"):
        then, now = (cv2.imread(str(folder / file.relative_to(old)), cv2.IMREAD_UNCHANGED) for folder in (old, new))
        assert (now.shape, now.dtype) == (then.shape, then.dtype)
        if file.parent.name != "images":
            assert np.isclose(now, then, rtol=0.02).mean() > 0.7, file
    then, now = (json.loads((folder / "coco.json").read_text()) for folder in (old, new))
    assert (now["categories"], now["images"]) == (then["categories"], then["images"])
    assert now["annotations"][0].keys() >= then["annotations"][0].keys()


def test_a_ranking_has_its_scores() -> None:
    reports = read_reports(Path("ranking.json"))
    assert reports["steady"].steadiness > reports["flicker"].steadiness
    assert reports["steady"].inspection.formulas["steadiness"] == 2


@pytest.mark.long
def test_maps_with_the_fingerprint_of_their_clip_are_used_without_a_search() -> None:
    run("edit clip.mp4 --select person --no-shadows --matte found.mkv")
    found, expected = frames_of(Path("found.mkv"))[..., 0] > 127, frames_of(Path("clip.labels.mkv"), "labels") == 1
    assert (found & expected).sum() / (found | expected).sum() > 0.75
    assert not list(Path().glob("*.found.png"))


def test_the_studio_shows_weather_ground_truth_and_loops() -> None:
    with serving(Path("projects")) as address:
        client = Client(address)
        street, loop = (client.get(f"/{name}").json["reels"][1] for name in ("maps", "wall"))
        assert [frame_of(client, reel, 0).shape for reel in (street, loop)] == [(96, 160, 3), (96, 144, 3)]
    assert street["settings"].items() >= {"weather": "snow:0.4", "annotations": True}.items()
    assert "--loop" in loop["command"]
    with zipfile.ZipFile(Path("projects/maps/films", street["companions"][0])) as archive:
        assert "coco.json" in archive.namelist()
