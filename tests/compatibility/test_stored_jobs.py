"""What streets, edits by words, rankings and the studio stored opens whole. How a street is rendered may change."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from tests.app.studio.test_edits import Client, frames_of
from tests.app.studio.test_jobs import frame_of
from tests.app.studio.test_server import serving
from tests.compatibility.stored_jobs import STREET_MODELS, generator_changes, stills_of
from tests.stored import run
from vidgen.evaluation.report import read_reports

STORED = Path(__file__).parents[1] / "fixtures" / "stored" / "0.2-jobs"


@pytest.fixture(autouse=True)
def _in_a_copy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(STORED, tmp_path / "kept"))


@pytest.mark.parametrize("name", STREET_MODELS)
def test_the_canvas_generator_draws_the_frames_that_it_drew(name: str) -> None:
    expected = np.load(f"{name}/expected.npz")["changes"]
    for found, frame in zip(generator_changes(Path(STREET_MODELS[name])), expected, strict=True):
        assert np.abs(found - frame).max() < np.abs(frame).max() / 100


@pytest.mark.parametrize("name", STREET_MODELS)
def test_a_street_model_has_all_its_stills(name: str) -> None:
    expected, found = np.load(f"{name}/expected.npz"), stills_of(Path(STREET_MODELS[name]))
    assert np.array_equal(found["labels"], expected["labels"])
    assert np.array_equal(found["instances"], expected["instances"])
    assert np.abs(found["photos"].astype(int) - expected["photos"]).mean() < 1.5  # JPEG decoders differ


@pytest.mark.long
@pytest.mark.parametrize("model", STREET_MODELS.values())
def test_a_street_model_draws_the_stored_maps_of_a_drive(model: str) -> None:
    run(f"translate {model} look/drive.labels.mkv --instances look/objects.mkv -o found --work-size input --backend torch")
    frames = frames_of(Path("found"))
    assert frames.shape == (2, 144, 256, 3)
    assert frames.std(axis=(1, 2)).min() > 10


@pytest.mark.long
def test_a_run_of_the_canvas_generator_resumes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir("canvas")
    run("train -o run --resume --steps 3 --threads 1")
    assert json.loads(Path("run/metrics.jsonl").read_text().splitlines()[-1])["step"] == 3
    assert not np.array_equal(generator_changes(Path("run")), np.load("expected.npz")["changes"])


@pytest.mark.long
@pytest.mark.parametrize(("word", "maps"), [("person", "clip.labels.mkv"), ("car", "clip.car.labels.mkv")])
def test_a_word_selects_what_its_kept_maps_show_without_a_search(word: str, maps: str) -> None:
    run(f"edit words/clip.mp4 --select {word} --no-shadows --matte found.mkv")
    found, expected = frames_of(Path("found.mkv"))[..., 0] > 127, frames_of(Path("words", maps), "labels") == 1
    assert (found & expected).sum() / (found | expected).sum() > 0.75


def test_a_ranking_has_its_scores_and_findings() -> None:
    reports = read_reports(Path("ranking/ranking.json"))
    assert reports["steady"].steadiness > reports["flicker"].steadiness
    assert "brightness_flicker" in [finding.kind for finding in reports["flicker"].findings]


def test_the_studio_shows_projects_and_a_backup_with_their_settings_and_results() -> None:
    with serving(Path("projects")) as address:
        client = Client(address)
        assert client.drop("walker.zip", Path("walker.zip").read_bytes()).json == {"id": "walker"}
        maps, photo, walker = (client.get(f"/{name}").json for name in ("maps", "photo", "walker"))
        street, edited = maps["reels"][1], walker["reels"][1]
        assert [frame_of(client, video, 0).shape for video in (street, edited)] == [(144, 256, 3), (180, 320, 3)]
    assert street["settings"].items() >= {"seed": 3, "light": "dusk", "like": "1/look.mp4"}.items()
    assert "--instances" in street["command"]
    assert photo["loop"].items() >= {"camera": "push", "aspect": "1:1", "off": ["water"]}.items()
    assert (photo["loop"]["words"][0]["text"], photo["loop"]["clicks"][0]["movement"]) == ("car", "sway")
    assert (walker["found"], walker["background"], walker["edits"][0]["effect"]) == ({"3": "car"}, "#00b140", "pixelate")
