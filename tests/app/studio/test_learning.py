"""What the studio makes of a clip with its correction."""

import hashlib
import json
import shutil
from pathlib import Path

import numpy as np
import pytest

from tests.app.studio import test_jobs
from tests.app.studio.test_edits import finish, until
from tests.app.studio.test_jobs import assert_command_makes, bundle, dropped, flickering
from tests.media_clips import write_clip
from vidgen.app.studio.jobs import Job, Stopped
from vidgen.app.studio.projects import Projects
from vidgen.media import images

folder, client, _in_an_empty_folder = test_jobs.folder, test_jobs.client, test_jobs._in_an_empty_folder
FRAMES = flickering(0)


def clip(name, frames=FRAMES, gain=1.0):
    return write_clip(Path(name), [np.uint8(frame * gain) for frame in frames])


def graded(index):
    return images.encode_png(np.uint8(FRAMES[index] * (1.0, 0.8, 0.5)))


def change_of(client, project):
    return client.get(f"/{project['id']}/change").json


def shorten_trainings(monkeypatch):
    """Let a few steps stand for the time limit."""
    call = Job.call

    def with_few_steps(job, arguments):
        words = list(arguments)
        if "--time-limit" in words:
            place = words.index("--time-limit")
            words[place : place + 2] = "--steps", "4"
        call(job, words)

    monkeypatch.setattr(Job, "call", with_few_steps)


def test_the_names_of_a_pair_give_its_direction(client):
    project = dropped(client, {"clean.mkv": clip("a.mkv"), "noisy.mkv": clip("b.mkv", gain=0.5)})
    change = change_of(client, project)
    assert project["has_change"]
    assert change["reasons"][0] == "16 pairs of 144x96; the model translates noisy.mkv into clean.mkv"
    assert (change["doubts"], change["problem"]) == ([], None)


def test_a_guessed_direction_is_doubted_until_it_is_swapped(client):
    project = dropped(client, {"one.mkv": clip("a.mkv"), "two.mkv": clip("b.mkv", gain=0.5)})
    assert not project["has_change"]
    assert "swap them" in change_of(client, project)["doubts"][0]
    client.send("POST", f"/{project['id']}/change/swap", {})
    change = change_of(client, project)
    assert (change["reasons"][0].endswith("two.mkv into one.mkv"), change["doubts"]) == (True, [])


def test_what_training_would_refuse_is_refused_at_once_and_leaves_nothing(client, folder):
    project = dropped(client, {"shot.mkv": clip("a.mkv")})
    assert "drop the corrected clip" in client.send("POST", f"/{project['id']}/change/learn", {}).json["error"]
    for corrected, problem in ((clip("b.mkv"), "nothing to learn"), (clip("c.mkv", FRAMES[:9], 0.5), "9")):
        file = client.send("POST", f"/{project['id']}/files", bundle({"graded.mkv": corrected})).json["id"]
        found = client.send("POST", f"/{project['id']}/change", {"file": file}).json["error"]
        assert (problem in found, "shot.mkv" in found, "/" in found) == (True, True, False), found
    assert (client.get(f"/{project['id']}").json, list((folder / project["id"] / "files").iterdir())) == (project, [])
    assert "not learned" in client.send("POST", f"/{project['id']}/change/apply", {"file": file}).json["error"]


def test_corrected_frames_are_told_from_thumbnails(client):
    shot = clip("shot.mkv")
    assert not dropped(client, {"shot.mkv": shot, "shot-1.png": images.encode_png(FRAMES[1])})["has_change"]
    change = change_of(client, dropped(client, {"shot.mkv": shot, "shot_2.png": graded(2), "shot_12.png": graded(12)}))
    assert change["reasons"][0] == "you corrected frames 2, 12 of 16"
    assert [side["frames"] for side in change["sides"]] == [2, 2]


@pytest.mark.long
def test_a_stopped_training_of_a_pair_is_continued_in_a_copy_of_its_project(client, folder, monkeypatch):
    name = dropped(client, {"clean.mkv": clip("a.mkv"), "noisy.mkv": clip("b.mkv", gain=0.5)})["id"]
    call = Job.call

    def stopped_after_a_step(job, arguments):
        call(job, [*arguments, "--stop-after", "0.001s"])
        raise Stopped

    with monkeypatch.context() as patch:
        patch.setattr(Job, "call", stopped_after_a_step)
        shorten_trainings(patch)
        client.send("POST", f"/{name}/change/learn", {})
        until(lambda: client.get(f"/{name}").json["job"]["state"] == "stopped")
    shorten_trainings(monkeypatch)
    shutil.copytree(folder / name, folder / "copy", copy_function=shutil.copyfile)  # with other times
    shutil.rmtree(folder / name)
    name = "copy"
    assert any("resuming from step 1 of 4" in line for line in finish(client, name, "change/learn", {})["job"]["lines"])
    assert not list((folder / name).rglob("checkpoints"))


@pytest.mark.long
def test_a_stopped_training_of_frames_is_continued_even_after_another_result(client, folder):
    project = dropped(client, {"shot.mkv": clip("shot.mkv", FRAMES[:4]), "2.png": graded(2)})
    name, films = project["id"], folder / project["id"] / "films"
    client.send("POST", f"/{name}/change/learn", {})
    until(lambda: client.get(f"/{name}/job").json["progress"].get("done", 0) > 0 and list(films.glob(".*/**/config.yaml")))
    client.send("POST", f"/{name}/stop", {})
    until(lambda: client.get(f"/{name}/job").json["state"] == "stopped")
    assert change_of(client, project)["is_stopped"]
    write_clip(films / "001.mp4", FRAMES[:2])
    assert any("resuming from step" in line for line in finish(client, name, "change/learn", {"minutes": 0.02})["job"]["lines"])
    assert (change_of(client, project)["is_stopped"], list((folder / name).rglob("checkpoints"))) == (False, [])


def test_a_stored_change_opens_even_if_its_corrected_clip_was_deleted(client, folder):
    project = dropped(client, {"shot.mkv": clip("shot.mkv")})
    Projects(folder).get(project["id"]).update(further=["1/graded.mkv"])
    learned = {"number": 1, "method": "pairs", "comparison": {"gain_db": 3.0}}
    stored = {"source": "clip", "target": "file-1", "frames": None, "is_guessed": False, "learned": learned}
    (folder / project["id"] / "change.json").write_text(json.dumps(stored))
    assert client.get(f"/{project['id']}").json["has_change"]
    change = change_of(client, project)
    assert (change["learned"], change["problem"]) == ({**learned, "is_outdated": False}, "file-1: no such video")


def test_a_stopped_training_that_is_named_by_times_is_found(client, folder):
    project = dropped(client, {"clean.mkv": clip("a.mkv"), "noisy.mkv": clip("b.mkv", gain=0.5)})
    sides = [(name, str((folder / project["id"] / "videos" / name).stat().st_mtime_ns)) for name in ("noisy.mkv", "clean.mkv")]
    (folder / project["id"] / f".learning-{hashlib.sha256(str(sides).encode()).hexdigest()[:12]}").mkdir()
    assert change_of(client, project)["is_stopped"]


@pytest.mark.long
def test_corrected_frames_give_a_model_for_other_clips(client, folder, monkeypatch):
    shorten_trainings(monkeypatch)
    name = dropped(client, {"shot.mkv": clip("shot.mkv", FRAMES[:6]), "2.png": graded(2)})["id"]
    finish(client, name, "change/learn", {})
    file = client.send("POST", f"/{name}/files", bundle({"other.mkv": clip("other.mkv", FRAMES[10:12])})).json["id"]
    reel = finish(client, name, "change/apply", {"file": file})["reels"][-1]
    assert_command_makes(reel, folder / name)
    assert test_jobs.frames_of(Path(reel["download"]))[..., 2].mean() == pytest.approx(FRAMES[10][..., 2].mean() / 2, abs=10)
    assert json.loads((folder / name / "change.json").read_text())["learned"]["method"] == "correction"
