"""The studio beside clips: commands for single images, with forms from their tasks, and models that read drawings."""

import json
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from tests.app.studio.test_server import ask, client, message, serving
from tests.chromium import until
from tests.exporting import CASES, write_model
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.commands.animate import Animate
from vidgen.app.commands.images import EditImage, Sample, SuperResolve
from vidgen.app.commands.keyframes import Keyframes
from vidgen.media import images


@pytest.fixture(scope="module")
def studio(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with serving(tmp_path_factory.mktemp("projects"), tasks=(Animate, Sample, EditImage, SuperResolve)) as address:
        yield address


def test_forms_ask_for_inputs_first_and_for_what_changes_the_result(studio: str) -> None:
    forms = {
        form["name"]: {field["name"]: field for field in form["fields"]} for form in json.loads(ask(studio, "api/commands")[2])
    }
    assert list(forms) == ["animate", "sample", "edit-image", "super-resolve"]
    assert list(forms["edit-image"])[:2] == ["image", "edited"]
    assert {forms["animate"][name]["kind"] for name in ("clips", "mask")} == {"file"}
    assert "patch" in forms["sample"]["method"]["choices"]
    samples = forms["sample"]["num_samples"]
    assert (samples["kind"], samples["default"], samples["minimum"], samples["maximum"]) == ("number", 6, 1, 1000)
    assert forms["animate"]["loop"]["kind"] == "flag"
    assert not {"out", "device", "overwrite", "workers", "inputs", "run"} & {name for form in forms.values() for name in form}


def test_a_checked_form_is_a_command_line_that_gives_the_same_task(tmp_path: Path) -> None:
    from vidgen.app.studio.forms import command_line

    source = tmp_path / "lake.png"
    task = Animate(clips=(str(source),), out=str(tmp_path / "lake.mp4"), loop=True, num_frames=5)
    words = command_line(task, tmp_path / "lake.mp4")
    assert words == ["animate", str(source), f"--out={tmp_path / 'lake.mp4'}", "--num-frames=5", "--loop"]
    factor = SuperResolve(image=source, out=tmp_path / "large.png", factor=2)
    assert command_line(factor, tmp_path / "large.png")[:2] == ["super-resolve", str(source)]


def test_wrong_forms_start_nothing(studio: str) -> None:
    def start(command: str, **options: object) -> tuple[int, str]:
        kind = {"Content-Type": "application/json"}
        status, _, content = ask(studio, f"api/commands/{command}", data=json.dumps(options).encode(), method="POST", **kind)
        return status, json.loads(content)["error"]

    png = images.encode_png(smooth_frames(1)[0])
    name = json.loads(ask(studio, "api/pictures?name=My%20lake.png", data=png, method="POST")[2])["id"]
    assert name == "My lake.png"
    assert start("sample") == (400, "Image: choose an image")
    assert start("sample", image="../../secret.png")[0] == 400
    assert start("sample", image=name, num_samples=0)[0] == 400
    assert "no option" in start("sample", image=name, out="/tmp/x.png")[1]
    assert "no such command" in start("doctor")[1]
    assert ask(studio, "api/pictures?name=lake.png", data=b"no picture", method="POST")[0] == 400
    assert json.loads(ask(studio, "api/pictures")[2]) == {"results": [], "job": None}


@pytest.mark.long
def test_a_form_takes_a_clip_and_several_painted_frames(tmp_path: Path) -> None:
    frames = smooth_frames(4, 64, 96)
    files = {f"{index}.png": images.encode_png(frames[index][..., ::-1]) for index in (0, 3)}
    files["clip.mkv"] = write_clip(tmp_path / "clip.mkv", frames).read_bytes()
    with serving(tmp_path, tasks=(Keyframes,)) as address:
        *styled, clip = (json.loads(ask(address, f"api/pictures?name={name}", data=data)[2])["id"] for name, data in files.items())
        form = json.dumps({"clips": clip, "styled": styled, "steps": 1}).encode()
        assert ask(address, "api/commands/keyframes", data=form, **{"Content-Type": "application/json"})[0] == 200
        until(lambda: b'"running"' not in ask(address, "api/pictures")[2])
        found = json.loads(ask(address, "api/pictures")[2])
    assert found["results"] == ["clip-keyframes.mp4"], found


def picture(address: str, wishes: dict[str, object], size: int = 64) -> bytes:
    """The image of a drawn cross."""
    ids = np.zeros((size, size), np.uint8)
    ids[size // 2], ids[:, size // 2] = 1, 1
    with client.connect(f"ws{address[4:]}/api/draw?width={size}&height={size}", origin=address) as socket:
        socket.send(json.dumps(wishes))
        socket.send(message(1, ids))
        answer: bytes | str = socket.recv(timeout=60)
    return answer.encode() if isinstance(answer, str) else answer


@pytest.mark.long
def test_a_drawing_becomes_an_image_of_the_chosen_class_and_seed(tmp_path: Path) -> None:
    model, condition, size = CASES["sketchygan"]
    weights = write_model(tmp_path / "things.safetensors", model, condition, size)
    with serving(tmp_path / "projects", model=weights) as address:
        first = json.loads(ask(address, "api/first")[2])
        assert ([one["name"] for one in first["classes"]], first["brush"]["id"]) == (["paper", "line"], 1)
        facts = json.loads(ask(address, "api/model")[2])
        assert facts["seed"]
        names = facts["classes"]
        one = picture(address, {"class_name": names[0]})
        assert one[4:6] == b"\xff\xd8"
        assert one == picture(address, {"class_name": names[0]})
        assert one != picture(address, {"class_name": names[1]})
        assert one != picture(address, {"class_name": names[0], "seed": 1})


@pytest.mark.long
def test_line_art_takes_the_colors_of_an_image(tmp_path: Path) -> None:
    model, condition, size = CASES["style2paints, compact"]
    weights = write_model(tmp_path / "paints.safetensors", model, condition, size)
    with serving(tmp_path / "projects", model=weights) as address:
        assert json.loads(ask(address, "api/model")[2])["reference"]
        assert b"choose one" in picture(address, {})
        found = []
        for color in ((250, 30, 30), (30, 30, 250)):
            png = images.encode_png(np.full((40, 50, 3), color, np.uint8))
            reference = json.loads(ask(address, "api/references", data=png, method="POST")[2])["id"]
            found.append(picture(address, {"reference": reference}))
        assert found[0][4:6] == b"\xff\xd8"
        assert found[0] != found[1]
        assert ask(address, "api/references", data=b"no picture", method="POST")[0] == 400
