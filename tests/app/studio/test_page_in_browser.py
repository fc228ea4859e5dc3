"""The studio in a real browser."""

import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.app.studio.test_edits import frames_of
from tests.app.studio.test_server import ask, serving, upload
from tests.chromium import Browser, browser, is_downloaded, until
from tests.media_clips import smooth_frames, write_clip
from tests.training.test_recipes import write_maps
from vidgen.app.studio.projects import Project
from vidgen.media import images

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def chromium(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with browser(tmp_path_factory.mktemp("profile")) as found:
        yield found


@pytest.fixture(autouse=True)
def _leave_the_page_before(chromium: Browser) -> None:
    """It still tries to reach its server."""
    chromium.open("about:blank")
    chromium.requests.clear()
    chromium.complaints.clear()


def draw(chromium: Browser, *places: tuple[float, float]) -> None:
    """A gesture on the canvas, in shares of its width and height."""
    chromium.drag(*[chromium.place("#canvas", *place) for place in places])


def click(chromium: Browser, selector: str) -> None:
    chromium.click(*chromium.place(selector))


def reach(chromium: Browser, mode: str, frame: int | None = None) -> None:
    """Wait until the page is idle in a mode, and at a frame."""
    is_there = "true" if frame is None else f"number.textContent.startsWith('{frame} /')"
    is_idle = "!busy.textContent && !panel.inert"
    chromium.wait(f"!!document.querySelector('#status.bad') || document.body.dataset.mode === '{mode}' && {is_idle} && {is_there}")
    assert chromium.ask("document.querySelector('#status.bad')?.textContent") is None


def shown(chromium: Browser, across: float, down: float) -> list[int]:
    """The color of the canvas at a place."""
    return chromium.ask(f"""new Promise(requestAnimationFrame).then(() => {{
      const pixel = new OffscreenCanvas(1, 1).getContext('2d');
      pixel.drawImage(canvas, -Math.floor({across} * canvas.width), -Math.floor({down} * canvas.height));
      return [...pixel.getImageData(0, 0, 1, 1).data.slice(0, 3)];
    }})""")


def saved(folder: Path, frame: int) -> np.ndarray:
    return images.read_labels(folder / "painted" / f"{frame:05d}.png")


@pytest.mark.parametrize("width", [1280, 400])
def test_an_image_follows_the_brush(chromium: Browser, tmp_path: Path, width: int) -> None:
    with serving(tmp_path) as address:
        chromium.open(f"{address}/#:draw", width=width)
        chromium.wait("!document.getElementById('picture').hidden")
        assert chromium.ask("document.documentElement.scrollWidth") <= width
        before = chromium.ask("Number(document.getElementById('picture').dataset.number)")
        draw(chromium, (0.3, 0.8), (0.5, 0.8))
        chromium.wait(f"Number(document.getElementById('picture').dataset.number) > {before}")
        assert {request.startswith((address, "blob:")) for request in chromium.requests} == {True}
        assert chromium.complaints == []


def test_what_is_painted_is_exact_undone_and_found_again(chromium: Browser, tmp_path: Path) -> None:
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(4, 96, 160))
    with serving(tmp_path / "projects") as address:
        name = upload(address, clip, "<b>My clip.mkv")
        folder = tmp_path / "projects" / name
        chromium.open(f"{address}/#{name}")
        reach(chromium, "select", 0)
        assert chromium.ask("document.getElementById('title').textContent") == "<b>My clip"
        chromium.press("1")
        chromium.press("f")
        draw(chromium, (0.5, 0.5))
        chromium.press("2")
        chromium.press("b")
        draw(chromium, (0.2, 0.5), (0.8, 0.5))
        until(lambda: (folder / "painted" / "00000.png").exists() and set(np.unique(saved(folder, 0))) == {0, 1})
        for _ in range(20):  # faster than they are saved
            draw(chromium, (0.2, 0.2), (0.8, 0.2))
            chromium.ask("document.getElementById('undo').click()")
            chromium.ask("new Promise((done) => setTimeout(done, 50))")
        chromium.ask("document.getElementById('undo').click()")
        until(lambda: set(np.unique(saved(folder, 0))) == {0})
        chromium.ask("document.getElementById('redo').click()")
        chromium.press("ArrowRight")
        reach(chromium, "select", 1)
        assert set(np.unique(saved(folder, 0))) == {0, 1}
        chromium.press("ArrowLeft")
        reach(chromium, "select", 0)
        assert not chromium.ask("document.getElementById('status').classList.contains('bad')")
        assert chromium.complaints == []


def floor(time: int) -> np.ndarray:
    """A box of class 1 on a floor of class 2, before a wall of class 0."""
    ids = np.zeros((96, 160), np.uint8)
    ids[72:] = 2
    ids[48:72, 40 + time : 64 + time] = 1
    return ids


def test_an_object_is_moved_by_hand_and_comes_back_with_its_keys(chromium: Browser, tmp_path: Path) -> None:
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(8, 96, 160))
    with serving(tmp_path / "projects") as address:
        folder = tmp_path / "projects" / upload(address, clip, "clip.mkv")
        write_maps(folder / "clip.labels.mkv", [floor(time) for time in range(8)])
        chromium.open(f"{address}/#clip")
        reach(chromium, "edit")
        draw(chromium, (0.32, 0.6), (0.4, 0.5), (0.57, 0.35))
        chromium.wait("document.getElementById('x').value !== '' && document.getElementById('x').value !== '0'")
        chromium.press("ArrowRight")
        reach(chromium, "edit", 1)
        assert chromium.ask("document.querySelector('#objects [aria-pressed=true]').textContent") == "subject"
        chromium.press("ArrowRight")
        reach(chromium, "edit", 2)
        click(chromium, "#hide")
        chromium.press("ArrowRight")
        reach(chromium, "edit", 3)
        (moved,) = json.loads((folder / "edits.json").read_text())["objects"]
        assert moved["classes"] == [1]
        assert moved["move"][0]["values"] == pytest.approx([40, -24], abs=2)
        assert moved["gone"] == [[2, 8]]
        chromium.ask("document.getElementById('undo').click()")
        chromium.wait("document.getElementById('hide').textContent === 'Hide'")
        chromium.press("ArrowRight")  # saves before it opens the next frame
        reach(chromium, "edit", 4)
        chromium.open("about:blank")
        assert json.loads((folder / "edits.json").read_text())["objects"][0]["gone"] == []
        chromium.open(f"{address}/#clip")
        reach(chromium, "edit")
        chromium.wait("document.querySelectorAll('#marks .key').length === 1")
        assert chromium.complaints == []


def test_a_polygon_follows_the_edges_of_the_image(chromium: Browser, tmp_path: Path) -> None:
    picture = np.full((96, 160, 3), 40, np.uint8)
    picture[24:72, 40:120] = (220, 200, 40)
    clip = write_clip(tmp_path / "clip.mkv", [picture] * 2)
    with serving(tmp_path / "projects") as address:
        folder = tmp_path / "projects" / upload(address, clip, "clip.mkv")
        chromium.open(f"{address}/#clip")
        reach(chromium, "select", 0)
        chromium.press("s")
        for x, y in ((42, 22), (80, 26), (118, 22), (118, 74), (80, 70), (42, 74)):  # roughly along its edges
            draw(chromium, (x / 160, y / 96))
        chromium.press("Enter")
        chromium.wait("document.querySelector('#marks .painted') !== null")
    painted = saved(folder, 0) == 1
    assert painted[27:69, 43:117].all()
    assert painted.sum() == pytest.approx(48 * 80, rel=0.08)


SERVER = """
import sys
from pathlib import Path
from vidgen.app.studio.app import create_app
from vidgen.app.pages.server import Server
with Server(create_app(Path(sys.argv[1])), "127.0.0.1", int(sys.argv[2])) as server:
    server.wait()
"""


def test_a_server_that_is_killed_loses_no_stroke(chromium: Browser, tmp_path: Path) -> None:
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(3, 96, 160))
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    address = f"http://127.0.0.1:{port}"

    def start() -> subprocess.Popen[bytes]:
        process = subprocess.Popen([sys.executable, "-c", SERVER, str(tmp_path / "projects"), str(port)])
        while process.poll() is None:
            try:
                socket.create_connection(("127.0.0.1", port)).close()
                return process
            except ConnectionRefusedError:
                time.sleep(0.1)
        raise AssertionError("the studio did not start")

    process = start()
    try:
        folder = tmp_path / "projects" / upload(address, clip, "clip.mkv")
        chromium.open(f"{address}/#clip")
        reach(chromium, "select", 0)
        chromium.press("b")
        draw(chromium, (0.1, 0.2), (0.3, 0.2))
        until((folder / "painted" / "00000.png").exists)
        process.kill()
        process.wait()
        before = saved(folder, 0)
        assert (before[19, 16:48] == 1).all()
        draw(chromium, (0.1, 0.8), (0.3, 0.8))
        chromium.wait("document.getElementById('status').classList.contains('bad')")
        process = start()
        until(lambda: (saved(folder, 0) != before).any())
        assert (saved(folder, 0)[[19, 76], 16:48] == 1).all()
    finally:
        process.kill()
        process.wait()


LOSE_AN_ANSWER = """
{
  const real = window.fetch;
  window.fetch = async (path, options) => {
    const answer = await real(path, options);
    if (options?.method !== 'PUT') return answer;
    window.fetch = real;
    throw new TypeError('Failed to fetch');
  };
}
"""


def test_a_save_whose_answer_is_lost_does_not_block_later_strokes(chromium: Browser, tmp_path: Path) -> None:
    clip = write_clip(tmp_path / "clip.mkv", smooth_frames(3, 96, 160))
    with serving(tmp_path / "projects") as address:
        folder = tmp_path / "projects" / upload(address, clip, "clip.mkv")
        chromium.open(f"{address}/#clip")
        reach(chromium, "select", 0)
        chromium.ask(LOSE_AN_ANSWER)
        chromium.press("b")
        draw(chromium, (0.1, 0.2), (0.3, 0.2))
        chromium.wait("document.getElementById('status').classList.contains('bad')")
        draw(chromium, (0.1, 0.8), (0.3, 0.8))
        until(lambda: (saved(folder, 0)[[19, 76], 16:48] == 1).all())
        chromium.wait("!document.getElementById('status').classList.contains('bad')")


STROKES = """
(async () => {
  const { Grid, History, stroke } = await import('/page/grid.js');
  const { Live } = await import('/page/live.js');
  if (!window.bench) {
    const grid = new Grid(256, 128, new Uint8Array(256 * 128));
    const picture = new Image();
    const live = new Live({ project: '', grid, picture });
    window.bench = { grid, history: new History(grid), live };
  }
  const { grid, history, live } = window.bench;
  for (let number = 0; number < 1000; number++) {
    const from = { x: Math.random() * 256, y: Math.random() * 128, r: 4 };
    history.begin();
    live.send(history.touch(stroke(grid, from, { ...from, x: from.x + 9 }, number % 8)));
    history.commit();
    while (number % 100 === 99 && (!live.number || live.shown < live.number)) await new Promise((done) => setTimeout(done, 20));
  }
  return [history.done.length, history.size];
})()
"""


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_ten_thousand_strokes_fill_no_memory(chromium: Browser, tmp_path: Path) -> None:
    def used() -> tuple[float, float]:
        """Megabytes of the page, and of this process with its server."""
        chromium.call("HeapProfiler.collectGarbage")
        pages = int(Path("/proc/self/statm").read_text().split()[1])
        return chromium.call("Runtime.getHeapUsage")["usedSize"] / 2**20, pages * os.sysconf("SC_PAGE_SIZE") / 2**20

    with serving(tmp_path) as address:
        chromium.open(f"{address}/#:draw")
        chromium.wait("!document.getElementById('picture').hidden")
        for _ in range(2):
            chromium.ask(STROKES)
        before = used()
        for _ in range(8):
            steps, size = chromium.ask(STROKES)
        after = used()
    assert steps <= 1000
    assert size <= 64 * 2**20
    assert after[0] - before[0] < 5
    assert after[1] - before[1] < 60


GRID = """
import('/page/grid.js').then(({ Grid, History, drop, fill, heal, lift, polygon, region, stroke }) => {
  const grid = new Grid(8, 6, new Uint8Array(48));
  const history = new History(grid);
  const rows = () => Array.from({ length: 6 }, (_, y) => [...grid.ids.slice(8 * y, 8 * y + 8)].join(''));
  const steps = {};
  const step = (name, change) => { history.begin(); history.touch(change()); history.commit(); steps[name] = rows(); };
  step('polygon', () => polygon(grid, [{ x: 1, y: 1 }, { x: 4, y: 1 }, { x: 4, y: 3 }, { x: 1, y: 3 }], 1));
  step('fill', () => fill(grid, 7, 5, 2));
  const members = region(grid, 1, 1);
  const object = lift(grid, members);
  step('heal', () => heal(grid, members));
  step('drop', () => drop(grid, object, { dx: 3, dy: 2 }));
  step('dot', () => stroke(grid, { x: 0.5, y: 5.5, r: 0.5 }, { x: 0.5, y: 5.5, r: 0.5 }, 7));
  for (let i = 0; i < 5; i++) history.undo();
  steps.undone = rows();
  for (let i = 0; i < 5; i++) history.redo();
  steps.redone = rows();
  return JSON.stringify(steps);
})
"""


def test_tools_change_exactly_the_pixels_that_they_should(chromium: Browser, tmp_path: Path) -> None:
    with serving(tmp_path) as address:
        chromium.open(address)
        steps = json.loads(chromium.ask(GRID))
    empty = ["00000000"] * 6
    assert steps["polygon"] == ["00000000", "01110000", "01110000", *empty[:3]]
    assert steps["fill"] == ["22222222", "21112222", "21112222", *["22222222"] * 3]
    assert steps["heal"] == ["22222222"] * 6
    assert steps["drop"] == [*["22222222"] * 3, "22221112", "22221112", "22222222"]
    assert steps["dot"][5] == "72222222"
    assert steps["undone"] == empty
    assert steps["redone"] == steps["dot"]


@pytest.mark.parametrize("has_sam", [False, True])
def test_five_clicks_lead_from_a_clip_to_the_video_without_its_object(
    chromium: Browser, tmp_path: Path, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, has_sam: bool
) -> None:
    if has_sam:
        request.getfixturevalue("real_weights")
    monkeypatch.setattr("tests.chromium.TIMEOUT_SECONDS", 300)
    wall, box = (40, 90, 200), (240, 200, 30)
    filmed = [np.array([wall, box, wall], np.uint8)[floor(2 * time)] for time in range(6)]
    clip = write_clip(tmp_path / "clip.mkv", filmed, pixel_format="yuv444p", codec_options={"qp": "0"})  # no color fringe
    with serving(tmp_path / "projects") as address:
        chromium.open(address, width=1440)
        chromium.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
        reach(chromium, "start")
        chromium.drop(*chromium.place("#dropzone"), clip)
        reach(chromium, "select")
        draw(chromium, *([(0.32, 0.6)] if has_sam else [(0.2, 0.4), (0.45, 0.85)]))  # without SAM, the page asks for a box
        click(chromium, "#track")
        reach(chromium, "edit")
        chromium.wait("!object.disabled")
        chromium.press("Delete")
        reach(chromium, "edit")
        assert shown(chromium, 0.32, 0.6) == pytest.approx(wall, abs=12)
        click(chromium, "#save")
        reach(chromium, "result")
        until(lambda: is_downloaded(tmp_path / "clip-001.mp4"))
        assert chromium.ask("canvas.clientWidth > 1000 && canvas.getBoundingClientRect().bottom < innerHeight && outdated.hidden")
        assert chromium.complaints == []
    frames = frames_of(tmp_path / "clip-001.mp4")
    assert frames.shape == (6, 96, 160, 3)
    assert np.abs(frames - wall).max() < 16
    assert frames_of(tmp_path / "projects" / "clip" / "clip.labels.mkv", "labels").mean() == pytest.approx(
        24**2 / 96 / 160, rel=0.2
    )


def test_a_training_enables_the_brushes(chromium: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tests.chromium.TIMEOUT_SECONDS", 300)
    with serving(tmp_path / "projects") as address:
        project = Project(tmp_path / "projects" / upload(address, write_clip(tmp_path / "clip.mkv", smooth_frames(8, 96, 160))))
        write_maps(project.labels, [floor(time) for time in range(8)])
        Path(f"{project.labels}.table.json").write_text(json.dumps(project.table().to_dict()))
        chromium.open(f"{address}/#{project.id}")
        reach(chromium, "edit")
        before = shown(chromium, 0.7, 0.3)
        assert chromium.ask("paints.disabled")
        chromium.ask("minutes.value = 0.6, learn.onclick(), null")
        chromium.wait("!paints.disabled || document.querySelector('#status.bad') !== null")
        reach(chromium, "edit")
        assert project.has_current_run
        chromium.press("b")
        draw(chromium, (0.6, 0.3), (0.8, 0.3))
        chromium.press("v")  # hides the overlay
        chromium.wait("document.querySelector('#marks .painted') !== null")
        reach(chromium, "edit")
        assert shown(chromium, 0.7, 0.3) != before


def test_a_photo_moves_where_it_is_brushed_and_along_the_arrow(chromium: Browser, tmp_path: Path) -> None:
    noise = np.random.default_rng(0).integers(0, 256, (24, 40, 3), np.uint8)
    images.write_png(tmp_path / "photo.png", cv2.resize(noise, (160, 96), interpolation=cv2.INTER_CUBIC))
    with serving(tmp_path / "projects") as address:
        chromium.open(f"{address}/#{upload(address, tmp_path / 'photo.png', 'photo.png')}")
        chromium.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
        chromium.wait("missing.textContent.endsWith('Brush over what should move.')")
        chromium.press("b")
        draw(chromium, (0.02, 0.1), (0.98, 0.1), (0.98, 0.2), (0.02, 0.2), (0.02, 0.3), (0.98, 0.3))
        chromium.press("a")
        draw(chromium, (0.7, 0.2), (0.4, 0.2))
        draw(chromium, (0.2, 0.1), (0.9, 0.1))
        click(chromium, "#undo")
        chromium.wait("found.textContent.includes('left') && !busy.textContent")
        for _ in range(3):  # the preview plays
            before = shown(chromium, 0.3, 0.15)
            until(lambda before=before: shown(chromium, 0.3, 0.15) != before)
        click(chromium, "#save")
        reach(chromium, "result")
        until(lambda: is_downloaded(tmp_path / "photo-001.mp4"))
    first, later = frames_of(tmp_path / "photo-001.mp4")[[0, 4]].mean(-1)  # frame 8 is halfway through a cross-fade
    assert cv2.phaseCorrelate(first[6:32, 40:120], later[6:32, 40:120])[0] == pytest.approx((-2, 0), abs=1)
    assert np.abs(first[60:] - later[60:]).mean() < 1


def test_a_trackpad_zooms_as_far_as_a_wheel_and_not_sideways(chromium: Browser, tmp_path: Path) -> None:
    def scroll(count: int, **steps: int) -> float:
        chromium.ask(f"for (let i = 0; i < {count}; i++) canvas.dispatchEvent(new WheelEvent('wheel', {json.dumps(steps)}))")
        return chromium.ask("import('/page/workspace.js').then(({ view }) => view.scale)")

    with serving(tmp_path / "projects") as address:
        chromium.open(f"{address}/#{upload(address, write_clip(tmp_path / 'clip.mkv', smooth_frames(2)))}")
        reach(chromium, "select")
        assert [scroll(1, deltaY=-100), scroll(25, deltaY=-4), scroll(9, deltaX=5)] == pytest.approx([1.2, 1.44, 1.44])


LINES_OF_A_COMMAND = """
import('/page/watch.js').then(({ showCommand }) => {
  showCommand(`vidgen edit /${'a_folder/'.repeat(12)}clip.mkv`);
  document.body.replaceChildren(command);
  Object.assign(command.style, { display: 'block', width: '32ch', padding: 0 });
  const lines = new Map();
  for (const part of command.querySelectorAll('span span')) {
    lines.set(part.offsetTop, (lines.get(part.offsetTop) ?? '') + part.textContent);
  }
  return [command.textContent, ...lines.values()];
})
"""


def test_a_long_path_in_a_command_breaks_after_its_folders(chromium: Browser, tmp_path: Path) -> None:
    with serving(tmp_path) as address:
        chromium.open(address)
        reach(chromium, "start")
        text, _, *lines = chromium.ask(LINES_OF_A_COMMAND)
    assert text == f"vidgen edit /{'a_folder/' * 12}clip.mkv"
    assert lines[:3] == ["/" + "a_folder/" * 3, "a_folder/" * 3, "a_folder/" * 3]


def test_a_class_is_found_by_its_name(chromium: Browser, tmp_path: Path) -> None:
    with serving(tmp_path / "projects") as address:
        upload(address, write_clip(tmp_path / "clip.mkv", smooth_frames(2)), "clip.mkv")
        classes = json.dumps({"classes": [{"name": f"Thing {number}", "color": [number, 0, 0]} for number in range(60)]})
        ask(address, "api/projects/clip/classes", data=classes.encode(), method="PUT", **{"Content-Type": "application/json"})
        chromium.open(f"{address}/#clip")
        reach(chromium, "select")
        chromium.press("/")
        chromium.call("Input.insertText", text="thing 42")
        assert chromium.ask("document.querySelectorAll('#palette button:not([hidden])').length") == 1
        chromium.press("Enter")
        assert chromium.ask("document.querySelector('#palette [aria-pressed=true]').textContent") == "Thing 42"


def test_another_included_model_draws_what_the_camera_sees(tmp_path: Path) -> None:
    fake = ("--use-fake-ui-for-media-stream", "--use-fake-device-for-media-stream")
    with serving(tmp_path / "projects") as address, browser(tmp_path / "profile", fake) as chromium:
        chromium.open(f"{address}/#:draw")
        chromium.wait("!document.getElementById('picture').hidden")
        chromium.ask("models.value = ':flowers', models.onchange()")
        chromium.wait("!document.getElementById('camera').hidden && document.getElementById('picture').naturalWidth === 320")
        chromium.ask("document.getElementById('camera').click()")
        chromium.wait("document.getElementById('picture').naturalWidth === 640")
        chromium.ask("document.getElementById('camera').click()")
        chromium.wait("document.getElementById('picture').naturalWidth === 320")
        assert not chromium.ask("document.getElementById('seen').srcObject.active")
        assert chromium.complaints == []
