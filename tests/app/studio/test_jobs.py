"""What the studio makes of dropped files, and that the command of each result makes that result."""

import json
import shlex
import shutil
import threading
import zipfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import vidgen
from tests.animation.test_cinemagraph_fluids import PHOTO
from tests.animation.test_cinemagraph_wind_flames_camera import recognizing
from tests.app.studio.test_edits import SIZE, Answer, Client, finish, frames_of, key, labels
from tests.app.studio.test_server import ask, serving
from tests.chromium import until
from tests.media_clips import smooth_frames, write_clip
from tests.training.test_recipes import write_maps
from vidgen.app.cli import main
from vidgen.app.studio.drafts import Draft
from vidgen.app.studio.jobs import Jobs
from vidgen.app.studio.projects import Projects
from vidgen.app.studio.recognition import recognize_maps
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media import labels as tables
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image

EXAMPLES = Path(vidgen.__file__).parent / "data" / "examples"
STORED = Path(__file__).parents[2] / "fixtures" / "stored"
ROAD = (128, 64, 128)


def small_maps(count: int) -> list[np.ndarray]:
    """Of the example's street, in Cityscapes' colors."""
    cityscapes = np.array([23, 11, 17, 7, 8, 21, 7, 26, 24])
    frames = open_source(EXAMPLES / "street.mkv", kind="labels").read(0, count)
    return [tables.named("cityscapes").colorize(cityscapes[frame.pixels[::4, ::4]]) for frame in frames]


def small_drive(path: Path) -> Path:
    return write_clip(path, [frame.pixels for frame in open_source(EXAMPLES.parent / "drive" / "drive.mp4").read(0, 2)])


def flickering(gain: float) -> list[np.ndarray]:
    """A pan over the lake, in which every other frame is darker."""
    lake = resize_image(images.read_image(EXAMPLES / "lake.jpg"), (96, 176))
    return [np.uint8(lake[:, time : time + 144] * (1 - gain * (time % 2))) for time in range(16)]


def write_folder(folder: Path, frames: Sequence[np.ndarray]) -> Path:
    for index, pixels in enumerate(frames):
        images.write_png(folder / f"{index}.png", pixels)
    return folder


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("jobs") / "Ann's $HOME projects"


@pytest.fixture(scope="module")
def client(folder: Path) -> Iterator[Client]:
    with serving(folder) as address:
        yield Client(address)


def bundle(files: Mapping[str, bytes | Path]) -> bytes:
    contents = {name: file.read_bytes() if isinstance(file, Path) else file for name, file in files.items()}
    return json.dumps([[name, len(content)] for name, content in contents.items()]).encode() + b"\n" + b"".join(contents.values())


def drop(client: Client, files: Mapping[str, bytes | Path] | bytes) -> Answer:
    return Answer(*ask(client.address, "api/drops", data=files if isinstance(files, bytes) else bundle(files)))


def dropped(client: Client, files: Mapping[str, bytes | Path]) -> dict[str, Any]:
    answer = drop(client, files)
    assert answer.status == 200, answer.content
    return client.get(f"/{answer.json['id']}").json


def frame_of(client: Client, reel: Mapping[str, Any], index: int) -> np.ndarray:
    return images.decode(ask(client.address, f"{reel['url']}{index}")[2], "frame")


def assert_command_makes(reel: Mapping[str, Any], project: Path, kind: str = "pictures") -> list[str]:
    """Run the command of a result in the current folder, split as a shell does; returns its words."""
    program, *words = shlex.split(reel["command"])
    assert (program, main(words)) == ("vidgen", 0)
    assert np.array_equal(frames_of(Path(reel["download"]), kind), frames_of(project / "films" / reel["file"], kind))
    return words


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tests.chromium.TIMEOUT_SECONDS", 300)  # for jobs
    monkeypatch.setattr("vidgen.system.cpus._asked", None)  # as in the commands of jobs; threads change what x264 writes


# --- what is dropped -------------------------------------------------------------------------------------------------------


def test_label_maps_are_told_from_footage(tmp_path: Path) -> None:
    maps = small_maps(2)
    flat = np.array([(40, 90, 200), (240, 200, 30), (40, 90, 200)], np.uint8)[labels(0)]
    clips = {
        write_folder(tmp_path / "colors", maps): True,
        write_clip(tmp_path / "compressed.mp4", maps): True,
        write_clip(tmp_path / "footage.mkv", smooth_frames(2)): False,
        write_folder(tmp_path / "gray", [smooth_frames(1)[0][..., 0].copy()]): False,
        write_folder(tmp_path / "cartoon", [flat]): False,
    }
    assert {clip: recognize_maps(clip).has_maps for clip in clips} == clips


def test_a_folder_of_maps_is_one_clip_in_the_order_of_its_numbers(client: Client) -> None:
    first, last = (images.encode_png(pixels) for pixels in (small_maps(1)[0], small_maps(1)[0][:, ::-1].copy()))
    project = dropped(client, {"my maps/10.png": last, "my maps/9.png": first, "my maps/notes.txt": b"hello"})
    assert (project["name"], project["has_maps"], project["frames"]) == ("my maps", True, 2)
    shown = frame_of(client, project["reels"][0], 0)
    assert shown[-3, 80].tolist() == pytest.approx(ROAD, abs=8)
    assert np.abs(shown - small_maps(1)[0].astype(int)).mean() < np.abs(shown[:, ::-1] - small_maps(1)[0].astype(int)).mean() / 2


def test_videos_of_one_name_stay_apart_and_within_their_project(client: Client, folder: Path, tmp_path: Path) -> None:
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(2))
    project = dropped(client, {"a/<b>.mkv": clip, "../../b/<b>.mkv": clip})
    assert [reel["title"] for reel in project["reels"]] == ["a <b>", ".. .. b <b>"]
    assert len(list((folder / project["id"] / "videos").iterdir())) == 2


def test_several_videos_are_told_apart_by_kind_and_a_copy_with_sound_counts_once(client: Client) -> None:
    filmed = write_clip(Path("filmed.mp4"), smooth_frames(6, *SIZE))
    write_maps(Path("ids.mkv"), [labels(time) for time in range(6)])
    gray = write_clip(Path("gray.mp4"), [frame[..., [0, 0, 0]] for frame in smooth_frames(6, *SIZE)])
    project = dropped(client, {"a.mp4": filmed, "a-audio.mp4": filmed, "b.mkv": Path("ids.mkv"), "c.mp4": gray})
    assert (project["name"], [reel["has_maps"] for reel in project["reels"]]) == ("a, b, c", [False, True, False])
    reels = client.get(f"/{project['id']}/checks").json["subjects"]
    assert [(reel["kind"], reel["lacks"]) for reel in reels.values()] == [("pictures", None), ("labels", None), (None, "kind")]
    assert "choose whether" in client.send("POST", f"/{project['id']}/checks", {"videos": ["video-3"]}).json["error"]


def test_wrong_drops_are_refused_and_leave_nothing(client: Client, tmp_path: Path) -> None:
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(2))
    small, large = (images.encode_png(smooth_frames(1, side, side)[0]) for side in (32, 48))
    before = client.get("").json
    for files, reason in (
        ({"notes.txt": b"hello"}, "notes.txt: is neither a video nor an image"),
        ({"a.txt": b"a", "b.txt": b"b"}, "neither a video nor an image"),
        ({"clip.mp4": b""}, "the file is empty"),
        ({"a.mkv": clip, "b.mp4": b"no video"}, "b.mp4"),
        ({"a.mkv": clip, **{f"{number}.png": small for number in range(30)}}, "30 images and 1 videos"),
        ({"a.mkv": b"no video", "b.png": small}, "a.mkv"),
        ({"1.png": small, "2.png": large}, "differ in size"),
        ({"set/images/1.png": small, "set/labels/1.png": small}, "2 folders"),
        ({f"{number}.png": b"" for number in range(15_001)}, "15,001 files"),
        (bundle({"a.mkv": clip})[:-1], "incomplete"),
        (b"no list", "list of its files"),
    ):
        answer = drop(client, files)
        assert (answer.status, reason in answer.json["error"]) == (400, True), answer.content
    assert client.get("").json == before


def test_every_route_that_changes_something_refuses_other_sites(client: Client, folder: Path) -> None:
    from vidgen.app.studio.app import create_app

    routes = [(method, route.path) for route in create_app(folder).routes for method in getattr(route, "methods", ())]
    assert ("POST", "/api/drops") in routes
    for method, path in routes:
        foreign = {"Host": "studio.example"} if method == "GET" else {"Origin": "http://other.example"}
        assert ask(client.address, path[1:], method=method, **foreign)[0] == 403


@pytest.mark.long
def test_the_examples_open_with_what_their_jobs_need(client: Client) -> None:
    def opened(job: str) -> dict[str, Any]:
        assert ask(client.address, f"api/examples/{job}")[1]["Content-Type"] == "image/jpeg"
        return client.get(f"/{json.loads(ask(client.address, f'api/examples/{job}', method='POST')[2])['id']}").json

    assert opened("street")["has_maps"]
    assert (opened("photo")["frames"], opened("check")["frames"]) == (1, 48)
    assert [one["name"] for one in opened("clip")["classes"]] == ["background", "walker"]
    assert ask(client.address, "api/examples/other", method="POST")[0] == 400


# --- jobs ------------------------------------------------------------------------------------------------------------------


def test_a_project_does_one_job_at_a_time_and_projects_do_not_wait_for_each_other(tmp_path: Path) -> None:
    jobs, both = Jobs(tmp_path), threading.Barrier(2, timeout=60)
    jobs.start("one", "street", lambda _: both.wait())
    with pytest.raises(InputError, match="is busy"):
        jobs.start("one", "check", lambda _: None)
    jobs.start("other", "check", lambda _: both.wait())
    until(lambda: jobs.get("one").state == jobs.get("other").state == "done")


def test_a_long_draft_keeps_only_its_latest_frames() -> None:
    draft = Draft((8, 8), 24, 1000)
    for index in range(610):
        draft.add(np.full((8, 8, 3), min(index, 255), np.uint8))
    assert [draft.describe()[name] for name in ("first", "ready", "frames")] == [10, 610, 1000]
    assert draft.frame(0) == draft.frame(10) != draft.frame(11)
    with pytest.raises(InputError, match="not been rendered yet"):
        draft.frame(610)


def test_a_stored_project_keeps_its_results_their_commands_and_its_checks(tmp_path: Path) -> None:
    shutil.copytree(STORED / "0.2" / "studio-results", tmp_path / "moved")
    with serving(tmp_path / "moved") as address:
        photo, videos = (Client(address).get(f"/{name}").json for name in ("photo", "2-videos"))
        checks = Client(address).get("/2-videos/checks").json
    assert (photo["loop"]["camera"], photo["loop"]["num_frames"], photo["outdated"]) == ("pan", 4, False)
    assert shlex.split(photo["reels"][1]["command"])[1:4] == ["animate", str(tmp_path / "moved" / "photo" / "clip.png"), "--loop"]
    assert [(reel["title"], reel.get("before")) for reel in videos["reels"]] == [
        ("calm", None),
        ("shaky", None),
        ("Steadied 1", "video-2"),
    ]
    assert checks["videos"][-1]["findings"][0]["remedy"] == "deflicker"


def test_a_video_of_an_earlier_release_is_shown_without_a_command(tmp_path: Path) -> None:
    project = shutil.copytree(STORED / "0.2" / "studio" / "drive", tmp_path / "projects" / "drive")
    (project / "films").mkdir()
    shutil.copy(project / "clip.mp4", project / "films" / "001.mp4")
    with serving(tmp_path / "projects") as address:
        clip, saved = Client(address).get("/drive").json["reels"]
        assert (saved["command"], saved["before"]) == (None, "clip")
        assert np.array_equal(frame_of(Client(address), clip, 1), frame_of(Client(address), saved, 1))


# --- results and their commands --------------------------------------------------------------------------------------------

BIRD = "Ann's $(bird) <b>"


def tracked(client: Client, folder: Path, name: str = BIRD) -> Path:
    """A project whose class 1 has a name."""
    project = Projects(folder).get(dropped(client, {"birds.mkv": write_clip(Path("clip.mkv"), smooth_frames(6, *SIZE))})["id"])
    classes = project.details().classes
    project.update(classes=[classes[0], classes[1].model_copy(update={"name": name}), classes[2]])
    write_maps(project.labels, [labels(time) for time in range(6)])
    Path(f"{project.labels}.table.json").write_text(json.dumps(project.table().to_dict()))
    return project.folder


def saved_edit(client: Client, project: Path, edits: Mapping[str, Any]) -> dict[str, Any]:
    assert client.send("PUT", f"/{project.name}/edits?version=0", edits).status == 200
    reel = finish(client, project.name, "film?over=true")["reels"][-1]
    assert (frames_of(project / "films" / reel["file"]).astype(int) - frames_of(project / "clip.mkv")).max() > 20
    return reel


@pytest.mark.long
@pytest.mark.parametrize(
    ("objects", "others", "words"),
    [
        ([{"effect": "pixelate"}], {"background": "#00b140"}, ["--pixelate", BIRD, "--background", "#00b140"]),
        ([{"effect": "blur", "gone": [[1, 3]]}], {"matte": {"grow": 2, "shadows": False}}, [f"{BIRD}@1f-3f", "--no-shadows"]),
        ([{"move": [key(0, -3, 0, hold=True), key(4, 9, 1.5)], "scale": [key(2, 1.5)]}], {}, [f"{BIRD}:-3,0@3f"]),
        ([{"move": [key(0, 3, 0)]}, {"copied": True, "move": [key(2, 6, 0)]}], {"background": "blur"}, ["--copy"]),
        ([{"copied": True, "move": [key(0, 9, 0)], "rotate": [key(0, 30)]}], {}, ["studio", "--render"]),
    ],
)
def test_the_command_of_an_edit_makes_its_video(
    client: Client, folder: Path, objects: list[dict[str, Any]], others: dict[str, Any], words: list[str]
) -> None:
    project = tracked(client, folder)
    reel = saved_edit(client, project, {"objects": [{"classes": [1], **item} for item in objects], **others})
    assert set(words) <= set(assert_command_makes(reel, project))
    assert reel["is_current"]
    write_maps(project / "clip.labels.mkv", [labels(0)] * 6)
    assert not client.get(f"/{project.name}").json["reels"][-1]["is_current"]


@pytest.mark.long
def test_a_dropped_background_and_a_class_that_no_option_can_name_are_in_the_command(client: Client, folder: Path) -> None:
    project = tracked(client, folder, "bird:2@home")
    red = images.encode_png(np.full((20, 30, 3), (255, 0, 0), np.uint8))
    background = client.send("POST", f"/{project.name}/files", bundle({"my <wall>.png": red})).json["id"]
    reel = saved_edit(client, project, {"objects": [{"classes": [1], "effect": "blur"}], "background": background})
    assert_command_makes(reel, project)
    assert frames_of(Path(reel["download"]))[0, 2, 60].tolist() == pytest.approx((255, 0, 0), abs=8)
    assert "no such file" in client.send("POST", f"/{project.name}/previews/0", {"background": "../clip.mkv"}).json["error"]


@pytest.mark.long
def test_the_command_of_a_cutout_makes_it(client: Client, folder: Path) -> None:
    project = tracked(client, folder)
    reel = finish(client, project.name, "layer", {"layer": "cutout", "objects": [{"classes": [1]}]})["reels"][-1]
    assert_command_makes(reel, project)
    alpha = next(iter(open_source(reel["download"]).native())).pixels[..., 3]
    assert ((alpha > 127) == (labels(0) == 1)).mean() > 0.98
    assert client.get(f"/{project.name}/films/001.mov").content == (project / "films" / "001.mov").read_bytes()


@pytest.mark.long
def test_a_cutout_hides_what_the_edits_hide(client: Client, folder: Path) -> None:
    project = tracked(client, folder)
    layer = {"layer": "cutout", "objects": [{"classes": [1]}]}
    finish(client, project.name, "layer", layer)
    (project / "edits.json").write_text('{"objects": [{"classes": [1], "effect": "blur"}]}')
    finish(client, project.name, "layer", layer)
    assert not np.array_equal(*(frames_of(project / "films" / name)[0][labels(0) == 1] for name in ("001.mov", "002.mov")))
    assert not list(project.glob("*-edited*"))


@pytest.mark.long
def test_the_command_of_a_street_makes_it(client: Client, folder: Path) -> None:
    for name in ("street.mkv", "street.instances.mkv"):
        write_maps(Path(name), [frame.pixels[::4, ::4].copy() for frame in open_source(EXAMPLES / name, kind="labels").read(0, 4)])
    table = EXAMPLES / "street.mkv.table.json"
    name = dropped(client, {file.name: file for file in (Path("street.instances.mkv"), Path("street.mkv"), table)})["id"]
    assert "expected sun" in client.send("POST", f"/{name}/street", {"weather": "hail"}).json["error"]
    settings = {"seed": 2, "light": "dusk", "weather": "fog:0.5", "annotations": True, "num_frames": 3}
    reel = finish(client, name, "street", settings)["reels"][-1]
    assert {"--instances", "--seed", "dusk", "fog:0.5", "3f"} <= set(assert_command_makes(reel, folder / name))
    assert (reel["frames"], reel["before"]) == (3, "clip")
    with zipfile.ZipFile(folder / name / "films" / reel["companions"][0]) as archive:
        assert archive.read("labels/00002.png") == Path("annotations/labels/00002.png").read_bytes()
    assert "drop the footage of these maps" in client.send("POST", f"/{name}/checks", {"videos": ["clip"]}).json["error"]
    finish(client, name, f"deflicker?video={reel['id']}", {})
    checks = client.get(f"/{name}/checks").json["videos"]
    assert [shlex.split(check["command"])[-2:] for check in checks] == [["--source", f"{folder / name / 'clip.mkv'}[0:3]"]] * 2


@pytest.mark.long
def test_the_commands_of_a_drive_make_its_segmentation_video_and_its_street(
    client: Client, folder: Path, real_weights: None
) -> None:
    name = dropped(client, {"dash.mkv": small_drive(Path("dash.mkv"))})["id"]
    assert client.send("POST", f"/{name}/drive", {}).json == {"is_drive": True}
    _, maps, street = finish(client, name, "street", {"like": "clip", "num_frames": 1})["reels"]
    assert_command_makes(maps, folder / name, "labels")
    assert "--like" in assert_command_makes(street, folder / name)
    settings = {"keeps_frames": True, "weather": "rain", "annotations": True, "annotation_format": "yolo", "num_frames": 1}
    rain = finish(client, name, "street", settings)["reels"][-1]
    assert {"--frames", "yolo"} <= set(assert_command_makes(rain, folder / name))
    with zipfile.ZipFile(folder / name / "films" / rain["companions"][0]) as archive:
        assert "yolo/data.yaml" in archive.namelist()
    lake = dropped(client, {"lake.mkv": write_clip(Path("lake.mkv"), flickering(0))})["id"]
    assert client.send("POST", f"/{lake}/drive", {}).json == {"is_drive": False}


@pytest.mark.long
def test_the_commands_of_a_ranking_and_of_a_fix_give_the_same(client: Client, folder: Path, capsys: pytest.CaptureFixture) -> None:
    clips = {name: write_clip(Path(name), flickering(gain)) for name, gain in {"calm.mkv": 0, "shaky.mkv": 0.2}.items()}
    name = dropped(client, clips)["id"]
    finish(client, name, "checks", {"videos": ["video-1", "video-2"]})
    checks = client.get(f"/{name}/checks").json
    assert main([*shlex.split(checks["rankings"]["pictures"]["command"])[1:], "--json"]) == 0
    printed = json.loads(capsys.readouterr().out)
    assert printed["conclusion"] == checks["rankings"]["pictures"]["conclusion"]
    assert [video["steadiness"] for video in printed["videos"].values()] == [video["steadiness"] for video in checks["videos"]]
    stored = folder / name / "video-1.scores.json"
    stored.write_text(stored.read_text().replace('"formulas"', '"unknown"'))  # as an earlier version wrote it
    assert client.get(f"/{name}/checks").json["outdated"] == ["video-1"]
    assert_command_makes(finish(client, name, "deflicker?video=video-2")["reels"][-1], folder / name)
    assert client.get(f"/{name}/checks").json["outdated"] == []
    scores = {video["id"]: video["steadiness"] for video in client.get(f"/{name}/checks").json["videos"]}
    assert scores["001"] > scores["video-2"] + 10


@pytest.mark.long
def test_a_switch_stills_the_wind_in_the_preview_and_in_the_command(
    client: Client, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    recognizing(monkeypatch, sky=slice(0, 6), plant=slice(6, 12))
    name = dropped(client, {"photo.png": images.encode_png(PHOTO)})["id"]
    client.send("PUT", f"/{name}/loop?version=0", {"off": ["wind"], "num_frames": 6, "strength": 1.5, "aspect": "1:1"})
    draft = client.send("POST", f"/{name}/loop/draft", {}).json
    assert draft["description"] == "sky drifts right; the rest is still"
    assert [group["name"] for group in draft["groups"]] == ["sky", "wind"]
    project = finish(client, name, "loop")
    assert project["job"]["result"]["description"] == draft["description"]
    assert {"--mask", "--motion", "1:1"} <= set(assert_command_makes(project["reels"][-1], folder / name))
    left = round(draft["window"][0] * PHOTO.shape[1])
    first = frames_of(folder / name / "films" / "001.mp4")[0]
    assert np.abs(first[-20:].astype(int) - PHOTO[-20:, left : left + len(PHOTO)]).mean() < 8


@pytest.mark.long
def test_with_everything_switched_off_only_a_chosen_camera_moves(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    recognizing(monkeypatch, sky=slice(0, 6))
    name = dropped(client, {"photo.png": images.encode_png(PHOTO)})["id"]
    version = client.send("PUT", f"/{name}/loop?version=0", {"off": ["sky"]}).json["version"]
    assert "nothing moves" in client.send("POST", f"/{name}/loop/draft", {}).json["error"]
    client.send("PUT", f"/{name}/loop?version={version}", {"off": ["sky"], "camera": "push", "num_frames": 2})
    description = client.send("POST", f"/{name}/loop/draft", {}).json["description"]
    assert description.startswith("the camera")
    assert finish(client, name, "loop")["job"]["result"]["description"] == description


@pytest.mark.long
def test_a_click_makes_a_mountain_flicker_in_the_preview_and_in_the_command(
    client: Client, folder: Path, real_weights: None
) -> None:
    photo = resize_image(images.read_image(EXAMPLES / "lake.jpg"), (180, 320))
    name = dropped(client, {"lake.png": images.encode_png(photo)})["id"]
    found = client.send("POST", f"/{name}/loop/draft", {}).json
    loop = {"clicks": [{"x": 160, "y": 70, "movement": "flicker"}], "num_frames": 4}
    client.send("PUT", f"/{name}/loop?version=0", loop)
    draft = client.send("POST", f"/{name}/loop/draft", {}).json
    assert ("flickers" in found["description"], "flickers" in draft["description"]) == (False, True)
    project = finish(client, name, "loop")
    assert project["job"]["result"]["description"] == draft["description"]
    assert "--click flicker:160,70" in project["reels"][-1]["command"]
