"""Steering the loop of a photo, in a real browser."""

import cv2
import numpy as np
import pytest

from tests.animation.test_cinemagraph_bodies import with_red
from tests.animation.test_cinemagraph_subjects import STREET, boat_on, labeling
from tests.animation.test_cinemagraph_wind_flames_camera import box
from tests.app.studio import test_jobs_in_browser
from tests.app.studio.test_page_in_browser import draw, shown
from tests.chromium import until
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.app.studio.edits import Arrows
from vidgen.media import images

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user
LANTERN = box((30, 120), (120, 160))


@pytest.fixture
def lantern(user, tmp_path, monkeypatch):
    """Opens the photo of a red lantern."""
    monkeypatch.setattr(PhotoContents, "regions", LANTERN * np.uint8(RegionKind.PENDANT))
    images.write_png(tmp_path / "photo.png", with_red(LANTERN))
    user.drop(tmp_path / "photo.png")
    user.sees("found.textContent.includes('swing')", "animate")


def test_a_dragged_thing_follows_the_pointer_and_swings_back(user, lantern):
    def mouse(kind, across):
        x, y = user.page.place("#canvas", across, 0.6)
        user.page.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", buttons=1, clickCount=1)

    def is_red(column):
        return shown(user.page, column / 240, 0.7)[0] > 127

    edge = next(column for column in range(150, 170) if not is_red(column))
    mouse("mousePressed", 0.58)
    mouse("mouseMoved", 0.4)
    until(lambda: not is_red(edge - 4))
    mouse("mouseMoved", 0.8)
    until(lambda: is_red(edge + 4))
    mouse("mouseReleased", 0.8)
    user.page.wait("import('/page/workspace.js').then(({ view }) => !!view.original)")  # the loop is back
    assert (is_red(edge - 2), is_red(edge + 2)) == (True, False)
    assert not (user.projects / "photo" / "arrows.json").exists()


def test_a_gif_is_offered_at_once_with_about_its_weight(user, lantern):
    user.looks("photo-things")
    promised = float(user.text("#gifs small").split()[1]) * 1e6
    user.click("#gifs button")
    assert user.downloaded("photo-240.gif").shape == (72, 160, 240, 3)
    assert (user.downloads / "photo-240.gif").stat().st_size == pytest.approx(promised, rel=0.3)


def test_painted_sway_its_strength_and_snow_are_saved(user, lantern):
    user.page.press("b")
    user.click("#palette button:nth-child(3)")
    draw(user.page, (0.8, 0.1), (0.8, 0.9))
    user.sees("found.textContent.startsWith('Plants sway')", "animate")
    user.click("#groups [type=range]", 0.99)
    user.click("#falling [value=snow]")
    frames = user.save("photo-001.mp4")
    assert "--motion-of plants:3 --motion-of cloth:3 --weather snow" in user.text("#command")
    assert np.ptp(frames[:, :, :60, 0], axis=0).max() > 60


def test_the_ordinary_depth_brush_shows_and_is_undone_after_a_look_at_the_move(user, lantern, monkeypatch):
    monkeypatch.setattr(PhotoContents, "disparity", np.full(LANTERN.shape, 0.3, np.float32))
    user.click("nav [data-mode=depth]")
    user.sees("!compare.hidden", "depth")
    before = shown(user.page, 0.2, 0.5)
    draw(user.page, (0.2, 0.1), (0.2, 0.9))
    until(lambda: shown(user.page, 0.2, 0.5)[0] > before[0] + 45)
    user.click("#to-animate")
    user.sees("found.textContent.includes('camera')", "animate")
    user.click("nav [data-mode=depth]")
    user.sees("!compare.hidden", "depth")
    user.click("#undo")
    until(lambda: shown(user.page, 0.2, 0.5) == before)
    assert not list(user.projects.glob("photo/depth/*"))


def test_a_part_that_is_painted_nearer_moves_as_near_things_do(user, tmp_path, monkeypatch):
    """The paint puts the far half of the ground before the near half, as a map of distances would."""
    rows = np.linspace(0, 1, 160, dtype=np.float32)[:, None] * np.ones(240, np.float32)
    monkeypatch.setattr(PhotoContents, "regions", np.zeros(rows.shape, np.uint8))
    monkeypatch.setattr(PhotoContents, "disparity", 0.4 * rows)
    monkeypatch.setattr("vidgen.animation.cinemagraph.steering._sky_and_ground", lambda _: [rows < 0, rows >= 0])
    images.write_png(
        tmp_path / "photo.png", cv2.resize(np.random.default_rng(0).integers(0, 255, (40, 60, 3), np.uint8), (240, 160))
    )
    user.drop(tmp_path / "photo.png")
    user.click("#path [value=push]")
    user.click("nav [data-mode=depth]")
    user.sees("!compare.hidden", "depth")
    user.click("#palette button")
    user.click("[data-tool=polygon]")
    for corner in ((0.01, 0.01), (0.99, 0.01), (0.99, 0.45), (0.01, 0.45)):
        user.click("#canvas", *corner)
    user.page.press("Enter")
    user.click("#to-animate")
    user.sees("gifs.children.length", "animate")
    user.click("#gifs button")
    for frames in (user.downloaded("photo-240.gif"), user.save("photo-001.mp4")):  # of the preview, and of the command
        first, later = (cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in (frames[0], frames[len(frames) // 2]))
        across = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM).calc(first, later, None)[..., 0]
        growth = np.median(across[:, 150:210], axis=1) - np.median(across[:, 30:90], axis=1)
        assert growth[20:55].mean() > max(1, 1.5 * growth[95:140].mean())


def test_an_arrow_that_steers_nothing_is_taken_back(user, lantern):
    draw(user.page, (0.8, 0.2), (0.95, 0.2))
    assert user.complaint().startswith("The arrow was taken back.")
    assert user.complaint().endswith("for an arrow to steer (click on what should move, or brush over it)")
    user.looks("arrow-taken-back")
    assert len(user.save("photo-001.mp4")) == 72
    assert Arrows.read(user.projects / "photo" / "arrows.json").arrows == []


def test_a_stored_arrow_that_steers_nothing_blocks_nothing_and_can_be_cleared(user, lantern):
    (user.projects / "photo" / "arrows.json").write_text('{"arrows": [[200, 18, 30, 0]]}')
    user.reload()
    user.sees("missing.textContent.startsWith('An arrow is left out')", "animate")
    user.save("photo-001.mp4")
    assert "--arrow" not in user.text("#command")
    user.click("nav [data-mode=animate]")
    user.sees("missing.textContent", "animate")
    user.click("#clear")
    user.sees("!missing.textContent", "animate")


@pytest.fixture
def boat(user, tmp_path, monkeypatch):
    """Opens the photo of a red boat on a lake."""
    images.write_png(tmp_path / "photo.png", boat_on(monkeypatch, "lake"))
    user.drop(tmp_path / "photo.png")
    user.sees("found.textContent.includes('floating things rock')", "animate")


def test_a_dragged_boat_travels_with_its_mast_and_the_lake_does_not_flow(user, boat):
    draw(user.page, (0.5, 0.62), (0.53, 0.62))
    user.page.wait("import('/page/workspace.js').then(({ view }) => !!view.original)")
    assert not (user.projects / "photo" / "arrows.json").exists()  # a short drag only rocks it
    draw(user.page, (0.5, 0.62), (0.9, 0.62))
    user.sees("found.textContent.includes('water ripples, an object travels right')", "animate")
    user.click("#gifs button")
    is_red = user.downloaded("photo-240.gif")[40, ..., 0] > 127
    assert [is_red[row].argmax() for row in (50, 100)] == pytest.approx([116 + 40, 80 + 40], abs=3)


def test_steam_is_added_by_a_click_and_a_lake_is_no_street(user, boat, monkeypatch):
    labeling(monkeypatch, np.zeros_like(STREET))
    user.click("#movement [value=steam]")
    user.click("#canvas", 0.15)
    user.sees("found.textContent.includes('steam rises')", "animate")
    user.looks("photo-steam")
    user.click("#path [value=drive]")
    assert "found no street to drive into" in user.complaint()
    assert user.text("#path [aria-pressed=true]") == "Auto"
