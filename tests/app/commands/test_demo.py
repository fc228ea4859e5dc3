"""The demo makes everything it shows, whole."""

import base64
import html
import re
import shlex
from pathlib import Path

import numpy as np
import pytest

from tests.app import functions
from tests.labeling.test_painted_frames import LENGTH, scene
from tests.media_clips import write_clip
from vidgen.app import cli
from vidgen.app.commands import demo, demo_street
from vidgen.errors import OutputError, OutputExistsError
from vidgen.evaluation import answer, evaluate
from vidgen.labeling.painted import read_painted, with_names
from vidgen.media import images
from vidgen.media.frames import open_source


@pytest.mark.slow
def test_the_demo_films_a_clip_anew_from_one_painted_frame(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clip = write_clip(tmp_path / "clip.mp4", [scene(time)[0] for time in range(LENGTH)])
    files = {"drive.mp4": clip.read_bytes(), "60.png": images.encode_png(scene(3)[1].astype(np.uint8)), "LICENSE": b""}
    monkeypatch.setattr(demo, "asset", files.get)
    monkeypatch.setattr(demo, "PAINTED", "3.png")
    files["3.png"] = files["60.png"]
    monkeypatch.setattr(demo, "NAMES", "sky,grass,ball")
    monkeypatch.setattr(demo, "CROP", (64, 32))
    monkeypatch.setattr(demo, "EDITS", {"car.mp4": ("moved", {"move": ["ball:6,0"], "paint": ["ball:5,5,3"]})})
    out = tmp_path / "demo"
    functions.demo(out, minutes=0.02)
    assert "moved" in (out / "index.html").read_text()
    assert {entry.name for entry in out.iterdir() if not entry.name.startswith(".")} <= demo.WRITTEN | {"3.png"}
    assert open_source(out / "car.mp4").count() == LENGTH


@pytest.mark.slow
def test_the_demo_shows_the_three_jobs_without_training(tmp_path: Path) -> None:
    assert cli.main(["demo", "-o", str(tmp_path / "demo")]) == 0
    page = (tmp_path / "demo" / "index.html").read_text(encoding="utf-8")
    sections = re.findall(r"(?s)<section.*?</section>", page)
    assert [section.count("<video src=") for section in sections] == [2, 1, 2]
    assert all(section.index("<h2") < section.index("<video") < section.index("<p>") for section in sections)
    assert "vidgen studio" in page
    lines = [
        shlex.split(line) for block in re.findall(r"(?s)<pre.*?>(.*?)</pre>", page) for line in html.unescape(block).splitlines()
    ]
    inputs = [word for words in lines for word in words[: words.index("-o")] if Path(word).suffix]
    assert (len(inputs), [name for name in inputs if not Path(name).is_file()]) == (7, [])
    assert re.search(r"found flicker from .*, and boiling", sections[2])
    for name in ("translated.mp4", "lake.mp4"):
        assert answer(evaluate(tmp_path / "demo" / name, consistency=False))[0].startswith("Steady")
    demo.check_place(tmp_path / "demo", overwrite=True)


def test_the_clip_and_its_painted_frame_come_with_vidgen(tmp_path: Path) -> None:
    for name in (demo.CLIP, demo.PAINTED):
        (tmp_path / name).write_bytes(demo.asset(name))
    found, table = read_painted([tmp_path / demo.PAINTED], open_source(tmp_path / demo.CLIP))
    assert found[0].index == 60
    names = with_names(table, demo.NAMES).names
    assert names[table.colors.index((200, 40, 60))] == "car"
    edited = [text for _, options in demo.EDITS.values() for texts in options.values() for text in texts]
    assert {name for text in edited for name in text.split(":")} <= set(names)


def test_the_demo_of_an_earlier_release_can_be_overwritten(tmp_path: Path) -> None:
    for name in ("drive.mp4", "rain.mp4", "vid2vid-flow.mp4", "car.mp4", "mountains.mp4", "mountains.labels.mkv"):
        (tmp_path / name).touch()
    with pytest.raises(OutputExistsError, match="contains an earlier demo"):
        demo.check_place(tmp_path, overwrite=False)
    demo.check_place(tmp_path, overwrite=True)


@pytest.mark.long
def test_the_demo_leaves_one_page_whose_videos_show_the_same_frame(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(demo_street, "NUM_DRIVES", 2)
    monkeypatch.setattr(demo_street, "NUM_FRAMES", 5)
    monkeypatch.setattr(demo_street, "HEIGHT", 64)
    monkeypatch.setattr(demo_street, "WIDTH", 128)
    out = tmp_path / "demo"
    result = functions.demo(out, minutes=0.02, street=True)
    page = (out / "index.html").read_text()
    videos = re.findall(r'<video src="data:video/mp4;base64,([^"]+)"[^>]*aria-label="([^"]*)"', page)
    names = [name for _, name in videos]
    assert (names[0], names[-1]) == ("label map (input)", "ground truth")
    assert any(name.startswith("generated") for name in names)
    for index, (content, _) in enumerate(videos):
        (tmp_path / f"{index}.mp4").write_bytes(base64.b64decode(content))
        clip = open_source(tmp_path / f"{index}.mp4")
        assert [round(float(frame.pts * clip.time_base) * demo_street.FPS, 1) for frame in clip] == [0, 1, 2, 3, 4]
    assert "://" not in page
    assert result["scores"]["warp_error@1"] is not None
    assert (out / "preview.png").stat().st_size > 1000
    assert {entry.name for entry in out.iterdir()} == demo_street.WRITTEN - {"config.yaml", "data", "labels.png", "result.json"}
    with pytest.raises(OutputExistsError, match="demo: contains an earlier demo"):
        functions.demo(out, minutes=0.02)
    (out / "thesis.tex").touch()
    with pytest.raises(OutputError, match=r"contains other files, such as thesis\.tex"):
        functions.demo(out, minutes=0.02, overwrite=True)
