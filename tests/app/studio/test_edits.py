"""Edits in the studio: objects that move by keys, painted layers, and projects that travel."""

import io
import json
import shutil
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tests.app.studio.test_server import ask, one_file, serving
from tests.chromium import until
from tests.media_clips import smooth_frames, write_clip
from tests.training.test_recipes import write_maps
from vidgen.app.cli import main
from vidgen.app.studio.projects import Projects
from vidgen.media import images
from vidgen.media.frames import open_source

SIZE = (48, 64)
EMPTY = np.full(SIZE, 255, np.uint8)


def labels(time: int) -> np.ndarray:
    """Two birds of class 1 before a sky of class 0 and over a floor of class 2; they fly to the right."""
    ids = np.zeros(SIZE, np.uint8)
    ids[40:] = 2
    ids[10:18, 4 + time : 12 + time] = 1
    ids[24:32, 30 + time : 38 + time] = 1
    return ids


@dataclass(frozen=True)
class Answer:
    status: int
    headers: Any
    content: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.content)


class Client:
    """Asks a studio for things of the project `clip`, or of all."""

    def __init__(self, address: str) -> None:
        self.address = address

    def get(self, path: str) -> Answer:
        return Answer(*ask(self.address, f"api/projects{path}"))

    def drop(self, name: str, content: bytes) -> Answer:
        return Answer(*ask(self.address, "api/drops", data=one_file(name, content)))

    def send(self, method: str, path: str, content: Any) -> Answer:
        data = content if isinstance(content, bytes) else json.dumps(content).encode()
        kind = {} if isinstance(content, bytes) else {"Content-Type": "application/json"}
        return Answer(*ask(self.address, f"api/projects{path}", data=data, method=method, **kind))


@pytest.fixture
def projects(tmp_path: Path) -> Path:
    return tmp_path / "projects"


@pytest.fixture
def client(projects: Path, tmp_path: Path) -> Iterator[Client]:
    """A studio with a project `clip` whose label maps are tracked."""
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(6, *SIZE))
    with serving(projects) as address:
        found = Client(address)
        assert found.drop("clip.mkv", clip.read_bytes()).json == {"id": "clip"}
        write_maps(projects / "clip" / "clip.labels.mkv", [labels(time) for time in range(6)])
        yield found


def moment(client: Client, index: int, *objects: dict[str, Any]) -> tuple[np.ndarray, np.ndarray, Any]:
    """The edited map and the painted layer of a frame, and the headers."""
    answer = client.send("POST", f"/clip/moments/{index}", {"objects": objects})
    assert answer.status == 200, answer.content
    under, layer = np.frombuffer(answer.content, np.uint8).reshape(2, *SIZE)
    return under, layer, answer.headers


def key(frame: int, *values: float, hold: bool = False) -> dict[str, Any]:
    return {"frame": frame, "values": values, "hold": hold}


def test_an_object_moves_from_key_to_key_and_a_held_key_waits(client: Client) -> None:
    assert (moment(client, 2)[0] == labels(2)).all()
    moved = {"classes": [1], "move": [key(0, 0, 0), key(4, 0, -8)]}
    assert (moment(client, 0, moved)[0] == labels(0)).all()
    assert (moment(client, 2, moved)[0][6:14, 6:14] == 1).all()
    assert (moment(client, 5, moved)[0][2:10, 9:17] == 1).all()
    moved["move"] = [key(0, 0, 0, hold=True), key(4, 0, -8)]
    assert (moment(client, 3, moved)[0] == labels(3)).all()


def test_one_of_two_objects_of_a_class_is_chosen_by_a_click(client: Client, projects: Path) -> None:
    whole = client.get("/clip/objects/1?x=6&y=12").json
    assert (whole["classes"], whole["instances"]) == ([1], [])
    numbers = [np.where(labels(time) == 1, 1000, 0).astype(np.uint16) for time in range(6)]
    for ids in numbers:
        ids[20:][ids[20:] == 1000] = 1001
    write_maps(projects / "clip" / "clip.instances.mkv", numbers)
    write_maps(projects / "clip" / "clip.labels.mkv", [labels(time) for time in range(6)])
    one = client.get("/clip/objects/1?x=6&y=12").json
    assert (one["classes"], one["instances"]) == ([], [1000])
    assert client.get("/clip/objects/1?x=20&y=2").json["classes"] == [0]
    edited = moment(client, 0, {**one, "gone": [[0, 3]]})[0]
    assert not (edited[:20] == 1).any()
    assert (edited[24:32, 30:38] == 1).all()


def test_a_painted_layer_stays_until_the_next_one(client: Client) -> None:
    layer = EMPTY.copy()
    layer[:5] = 2
    assert client.send("PUT", "/clip/layers/1?version=0", layer.tobytes()).status == 200
    assert client.send("PUT", "/clip/layers/4?version=0", EMPTY.tobytes()).json["painted"] == [1, 4]
    assert [moment(client, index)[2]["X-Layer"] for index in (0, 1, 3, 4)] == ["-1", "1", "1", "4"]
    assert (moment(client, 3)[1] == layer).all()
    assert client.get("/clip").json["painted"] == []


def finish(client: Client, name: str, work: str, content: Any = b"") -> dict[str, Any]:
    """The project after a job."""
    answer = client.send("POST", f"/{name}/{work}", content)
    assert answer.status == 200, answer.content
    until(lambda: client.get(f"/{name}").json["job"]["state"] != "running")
    project = client.get(f"/{name}").json
    assert project["job"]["state"] == "done", project["job"]
    return project


def frames_of(path: Path, kind: Any = "pictures") -> np.ndarray:
    return np.stack([frame.pixels for frame in open_source(path, kind=kind)])


@pytest.mark.long
@pytest.mark.parametrize(
    ("changes", "matte", "options"),
    [
        ({"move": [key(0, 9, -3.5)], "bend": [key(0, 20)]}, {}, ["--move=subject:9,-3.5", "--bend=subject:20"]),
        ({"gone": [[0, 6]]}, {"grow": 2, "feather": 1}, ["--remove=subject", "--grow=2", "--feather=1"]),
    ],
)
def test_previews_and_the_saved_video_are_the_frames_of_the_command(
    client: Client, projects: Path, tmp_path: Path, changes: dict[str, Any], matte: dict[str, int], options: list[str]
) -> None:
    project, edits = Projects(projects).get("clip"), {"objects": [{"classes": [1], **changes}], "matte": matte}
    Path(f"{project.labels}.table.json").write_text(json.dumps(project.table().to_dict()))
    for out in ("frames/", "video.mp4"):
        assert main(["edit", str(project.clip), *options, "-o", f"{tmp_path}/{out}"]) == 0
    expected = frames_of(tmp_path / "frames")
    assert (expected != frames_of(project.clip)).any()
    client.send("POST", "/clip/previews/2", {"objects": [{"classes": [1], "scale": [key(0, 2)]}]})  # must leave no trace
    for index in (4, 0, 5, 2):
        assert (images.decode(client.send("POST", f"/clip/previews/{index}", edits).content, "preview") == expected[index]).all()
    version = client.send("PUT", "/clip/edits?version=0", edits).json["version"]
    assert not finish(client, "clip", "film?over=true")["outdated"]
    assert (frames_of(project.films / "001.mp4") == frames_of(tmp_path / "video.mp4")).all()
    client.send("PUT", f"/clip/edits?version={version}", {"objects": []})
    assert client.get("/clip").json["outdated"]


def test_clicks_and_frames_that_do_not_exist_are_refused(client: Client) -> None:
    for path, content, reason in (
        ("outlines/0", {"points": [[64, 3, True]]}, "outside the frame"),
        ("outlines/0", {"box": [0, -1, 9, 9]}, "outside the frame"),
        ("outlines/6", {}, "has 6 frames"),
        ("previews/-1", {}, "has 6 frames"),
        ("spread", {}, "click an object"),
    ):
        assert reason in client.send("POST", f"/clip/{path}", content).json["error"]


@pytest.mark.long
def test_a_project_of_an_earlier_release_is_repainted_by_its_model(tmp_path: Path) -> None:
    folder = shutil.copytree(Path(__file__).parents[2] / "fixtures" / "stored" / "0.2" / "studio" / "drive", tmp_path / "drive")
    with serving(tmp_path) as address:
        client = Client(address)
        found = client.get("/drive").json
        layer = np.full((found["height"], found["width"]), 255, np.uint8)
        client.send("PUT", "/drive/layers/1?version=0", np.concatenate([layer[:9] * 0 + 5, layer[9:]]).tobytes())
        client.send("PUT", "/drive/layers/3?version=0", layer.tobytes())
        previews = [images.decode(client.send("POST", f"/drive/previews/{index}", {}).content, "preview") for index in range(4)]
        finish(client, "drive", "film?over=true")
        assert finish(client, "drive", "film")["films"] == ["001.mp4", "002.mp4"]
    painted = [False, True, True, False]
    assert (previews != frames_of(folder / "clip.mp4")[:4]).any(axis=(1, 2, 3)).tolist() == painted
    assert (frames_of(folder / "films" / "001.labels.mkv", "labels")[:4, :9] == 5).all(axis=(1, 2)).tolist() == painted


def test_edits_are_kept_unless_they_make_no_sense_or_another_tab_was_faster(client: Client) -> None:
    edits = {"objects": [{"classes": [1], "scale": [key(2, 1.5)]}]}
    version = client.send("PUT", "/clip/edits?version=0", edits).json["version"]
    found = client.get("/clip").json
    assert (found["edits"][0]["scale"][0]["values"], found["versions"]["edits"]) == ([1.5], version)
    assert "another tab" in client.send("PUT", "/clip/edits?version=0", {"objects": []}).json["error"]
    assert client.send("PUT", "/clip/edits?version=0", edits).json["version"] == version  # the first answer may get lost
    for wrong, reason in (
        ({"classes": []}, "needs a class"),
        ({"classes": [1], "scale": [key(0, 0)]}, "between 0.05 and 20"),
        ({"classes": [1], "move": [key(0, 1)]}, "wrong number of values"),
        ({"classes": [1], "move": [{"frame": 0, "values": ["NaN", 0]}]}, "finite"),
    ):
        answer = client.send("PUT", f"/clip/edits?version={version}", {"objects": [wrong]})
        assert (answer.status, reason in answer.json["error"]) == (400, True), answer.content


def test_an_exported_project_opens_on_another_machine(client: Client, tmp_path: Path) -> None:
    layer = np.where(labels(0) == 1, 2, 255).astype(np.uint8)
    client.send("PUT", "/clip/maps/2?version=0", labels(2).tobytes())
    client.send("PUT", "/clip/layers/1?version=0", layer.tobytes())
    archive = client.get("/clip/archive").content
    with serving(tmp_path / "other") as address:
        other = Client(address)
        assert other.drop("my film.zip", archive).json == {"id": "my-film"}
        assert other.send("POST", "?name=restored.zip", archive).json == {"id": "restored"}
        found = other.get("/my-film").json
        assert (found["painted"], found["layers"], found["spread"], found["frames"]) == ([2], [1], True, 6)
        assert other.get("/my-film/maps/2").content == labels(2).tobytes()


@pytest.mark.parametrize(
    ("names", "reason"),
    [
        (["notes.txt"], "not a project"),
        (["project.json", "../outside.txt"], "not part of a project"),
        (["project.json", "/etc/outside"], "not part of a project"),
        ([], "damaged"),
    ],
)
def test_an_archive_that_is_no_project_is_refused_and_writes_nothing(
    client: Client, projects: Path, names: list[str], reason: str
) -> None:
    content = io.BytesIO(b"" if names else b"PK\3\4 nothing")
    if names:
        with zipfile.ZipFile(content, "w") as archive:
            for name in names:
                archive.writestr(name, "{}")
    answer = client.drop("other.zip", content.getvalue())
    assert answer.status == 400
    assert reason in answer.json["error"]
    assert sorted(path.name for path in projects.iterdir()) == ["clip"]
    assert not (projects.parent / "outside.txt").exists()


@pytest.mark.long
def test_consecutive_frames_are_one_video(plain_street: Path) -> None:
    from vidgen.app.studio.drawing import DrawOptions, Renderer, _Request
    from vidgen.inference.model import Model

    renderer = Renderer(Model.load(plain_street))
    maps = [np.full((64, 128), 255, np.uint8) for _ in range(3)]
    for time, ids in enumerate(maps):
        ids[:40], ids[40:], ids[30:50, 20 + 8 * time : 60 + 8 * time] = 0, 1, 2
    first, session = renderer.render(maps[0])
    second, _ = renderer.render(maps[1], past=session)
    steps = [(0, first), (1, second), (1, second), (0, first), (1, second)]
    for frame, expected in steps:
        request = _Request(maps[frame], frame, DrawOptions(), None)  # type: ignore[arg-type]
        assert (renderer._next("page", renderer._pasts.get("page"), request) == expected).all()
