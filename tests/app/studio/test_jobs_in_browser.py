"""The four jobs of the studio in a real browser, from the start page to a saved video, with their clicks counted.

With VIDGEN_SCREENSHOTS set to a folder, the tests leave pictures of the page there, 1440 and 400 pixels wide.
"""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from tests.app.studio.test_edits import frames_of
from tests.app.studio.test_jobs import EXAMPLES, flickering, small_drive, small_maps, write_folder
from tests.app.studio.test_learning import shorten_trainings
from tests.app.studio.test_page_in_browser import floor, reach, shown
from tests.app.studio.test_server import serving
from tests.chromium import Browser, browser, is_downloaded, until
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.commands.drive import GenerateDrive
from vidgen.media import images
from vidgen.media.imaging.conditions import resize_image

pytestmark = pytest.mark.browser

WIDE, NARROW = (1440, 900), (400, 800)
WITH_EXAMPLE, WITH_FILE = 3, 5
"""The most clicks that a job may take; a drop counts as one."""
NEAR_CAR, LEFT_CAR = (0.93, 0.68), (0.255, 0.56)
"""In the first frame of the example's street, in shares of its width and height."""


class User:
    """Somebody at the start page, whose clicks are counted."""

    def __init__(self, page: Browser, folder: Path) -> None:
        self.page, self.downloads, self.projects = page, folder / "downloads", folder / "projects"
        self.num_clicks = 0

    def open(self, address: str) -> None:
        self.page.open(address, width=WIDE[0], height=WIDE[1])
        self.page.download_to(self.downloads)
        reach(self.page, "start")

    def click(self, selector: str, across: float = 0.5, down: float = 0.5) -> None:
        element = f"document.querySelector({selector!r})"
        self.page.wait(f"!!{element}?.offsetParent && !{element}.matches(':disabled, [inert] *')")
        self.page.ask(f"{element}.scrollIntoView({{ block: 'nearest' }})")
        self.page.click(*self.page.place(selector, across, down))
        self.num_clicks += 1

    def drop(self, *files: Path, on: str = "#dropzone") -> None:
        self.page.ask(f"document.querySelector({on!r}).scrollIntoView({{ block: 'nearest' }})")
        self.page.drop(*self.page.place(on), *files)
        self.num_clicks += 1

    def type(self, selector: str, text: str) -> None:
        self.click(selector)
        self.page.insert(text)
        self.page.press("Enter")
        self.num_clicks += 1  # or a click on the button beside it

    def text(self, selector: str) -> str:
        return self.page.ask(f"document.querySelector({selector!r}).textContent")

    def sees(self, condition: str, mode: str) -> None:
        """Wait for something, and then until the page is idle."""
        self.page.wait(f"!!document.querySelector('#status.bad') || !!({condition})")
        reach(self.page, mode)

    def complaint(self) -> str:
        self.page.wait("!!document.querySelector('#status.bad')")
        return self.text("#status")

    def reload(self) -> None:
        self.page.reload()
        self.page.wait("!!document.body?.dataset.mode")

    def save(self, name: str, most_clicks: int | None = None) -> np.ndarray:
        """Press Save video, and return the frames of the download."""
        self.click("#save")
        assert most_clicks is None or self.num_clicks <= most_clicks
        return self.downloaded(name)

    def downloaded(self, name: str) -> np.ndarray:
        return frames_of(self.file(name))

    def file(self, name: str) -> Path:
        """Wait for a download."""
        until(lambda: is_downloaded(self.downloads / name) or self.page.ask("!!document.querySelector('#status.bad')"))
        assert (self.downloads / name).exists(), self.text("#status")
        return self.downloads / name

    def looks(self, name: str) -> None:
        """Check that nothing is wider than either window."""
        self.page.wait("!job.hidden || !strip.offsetParent || [...thumbnails.children].every((slot) => slot.firstChild)")
        for width, height in (NARROW, WIDE):
            self.page.resize(width, height)
            self.page.ask("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
            wide = "[document.documentElement, ...document.querySelectorAll('main, aside, header, .choices button')]"
            assert self.page.ask(f"{wide}.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.outerHTML)") == []
            if folder := os.environ.get("VIDGEN_SCREENSHOTS"):
                self.page.screenshot(Path(folder, f"{name}-{width}.png"), whole=False)


@pytest.fixture(scope="module")
def chromium(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    """Its videos do not start by themselves, which would take most of the CPU."""
    with browser(tmp_path_factory.mktemp("profile"), ["--force-prefers-reduced-motion"]) as found:
        yield found


@pytest.fixture
def user(chromium: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[User]:
    monkeypatch.setattr("tests.chromium.TIMEOUT_SECONDS", 300)
    found = User(chromium, tmp_path)
    chromium.complaints.clear()
    chromium.dialogs.clear()
    with serving(found.projects, tasks=[GenerateDrive]) as address:
        found.open(address)
        yield found
        chromium.open("about:blank")
    assert [text for text in chromium.complaints if "status of 400" not in text] == []  # refusals are shown in the page


def test_the_street_example_shows_its_first_frame_while_the_rest_is_made(user: User) -> None:
    user.looks("start")
    user.click("#examples [value=street]")
    user.page.wait("!wiper.hidden || !!document.querySelector('#status.bad')")
    assert (user.text("#status"), user.text("#wiper")) == ("", "LabelsStreet")
    user.reload()
    user.page.wait("!wiper.hidden")
    assert user.page.ask("!job.hidden && save.disabled")
    user.looks("street-making")
    user.sees("!save.disabled", "street")
    assert shown(user.page, 0.3, 0.97) == pytest.approx((128, 64, 128), abs=8)  # the road's label
    assert np.ptp(shown(user.page, 0.5, 0.97)) < 40  # asphalt
    user.looks("street")
    assert user.save("Street-001.mp4", WITH_EXAMPLE).shape == (48, 360, 640, 3)
    assert user.text("#command").startswith("vidgen translate street-hd ")


def test_a_click_paints_a_car(user: User, tmp_path: Path) -> None:
    user.drop(write_folder(tmp_path / "maps", small_maps(2)))
    user.sees("command.textContent", "street")
    assert user.page.ask("Boolean(light.offsetParent) && !look.offsetParent")
    user.click("#compare")
    user.click("#car-paints [value=yellow]")
    user.click("#canvas", *NEAR_CAR)
    user.sees("command.textContent.includes('=yellow')", "street")
    red, _, blue = shown(user.page, *NEAR_CAR)
    assert red > blue + 60
    user.looks("street-painted")
    first = user.save(user.text("#command").split()[-1])[0].astype(int)
    red, _, blue = first[int(NEAR_CAR[1] * first.shape[0]), int(NEAR_CAR[0] * first.shape[1])]
    assert red > blue + 60
    user.click("#canvas", 0.5, 0.05)
    assert "no vehicle here" in user.complaint()


def test_two_painted_cars_keep_their_colors_across_a_switch_of_the_model(user: User, tmp_path: Path) -> None:
    user.drop(write_folder(tmp_path / "maps", small_maps(2)))
    user.sees("command.textContent", "street")
    user.click("#compare")
    for color, car in (("yellow", NEAR_CAR), ("red", LEFT_CAR)):
        user.click(f"#car-paints [value={color}]")
        user.click("#canvas", *car)
        user.sees(f"command.textContent.includes('={color}') && !save.disabled", "street")
    user.click("#street-model [value=street]")
    user.sees("document.getElementById('status').textContent.includes('Your paints return with street-hd')", "street")
    assert "--paint" not in user.text("#command")
    user.reload()
    user.click("#street-model [value=street-hd]")
    user.sees("command.textContent.includes('translate street-hd ') && !save.disabled", "street")
    first = user.save(user.text("#command").split()[-1])[0].astype(int)
    yellow, red = (first[int(down * first.shape[0]), int(across * first.shape[1])] for across, down in (NEAR_CAR, LEFT_CAR))
    assert min(yellow[:2]) > yellow[2] + 50
    assert red[0] > max(red[1:]) + 30


def test_a_folder_of_maps_becomes_a_street_in_any_light_and_is_checked(user: User, tmp_path: Path) -> None:
    user.drop(write_folder(tmp_path / "maps", small_maps(8)))
    user.sees("!save.disabled", "street")
    day = user.save("maps-001.mp4", WITH_FILE)
    user.click("#another")
    user.click("#light [value=night]")  # while the other street is made
    user.sees("command.textContent.includes('--light night --seed 1')", "street")
    assert user.save(user.text("#command").split()[-1]).mean() < 0.7 * day.mean()
    user.click("#street-weather [value=fog]")
    user.click("#annotations")
    user.sees("command.textContent.includes('--weather fog --annotations')", "street")
    assert "Save ground truth" in user.text("#files")
    user.looks("street-weather")
    user.click("#street-model [value=street]")
    user.sees("command.textContent.includes('translate street ') && !save.disabled", "street")
    user.drop(write_clip(tmp_path / "drive.mkv", smooth_frames(2, 160, 256)), on="#look")
    assert "dinov2-small is not on this machine" in user.complaint()
    user.page.wait("!save.disabled")  # the last street is back
    user.click("#steady")
    user.sees("conclusion.textContent", "check")
    assert "in 8 frames" in user.text("#conclusion")


def test_a_drive_is_recognized_and_becomes_its_segmentation_video(user: User, tmp_path: Path, real_weights: None) -> None:
    user.drop(small_drive(tmp_path / "dash.mkv"))
    user.sees("!drive.hidden && drive.offsetParent", "select")
    user.looks("drive")
    user.click("#to-street")
    user.sees("!save.disabled", "street")
    assert len(user.save("dash-002.mp4", WITH_FILE)) == 2
    user.click("#street-model [value=street]")
    user.click("#keeps-frames")
    user.sees("command.textContent.includes('--frames')", "street")
    assert user.text("#wiper") == "BeforeAfter"
    user.looks("drive-kept")
    user.click("nav [data-mode=result]")
    user.click("#videos button:last-child")
    user.sees("command.textContent.includes('--street')", "result")
    assert shown(user.page, 0.5, 0.9) == pytest.approx((128, 64, 128), abs=8)


def test_ten_thousand_maps_start_with_their_beginning_and_can_be_stopped(user: User, tmp_path: Path) -> None:
    (tmp_path / "maps").mkdir()
    content = images.encode_png(small_maps(1)[0])
    for number in range(10_000):
        (tmp_path / "maps" / f"{number}.png").write_bytes(content)
    user.drop(tmp_path / "maps")
    user.page.wait("!wiper.hidden || !!document.querySelector('#status.bad')")
    assert (user.text("#extent"), user.text("#number").split()[2]) == ("First 10 sAll 10,000 frames", "249")
    user.click("#stop")
    user.sees("document.getElementById('status').textContent === 'Stopped.'", "street")
    assert user.text("#another") == "Make a street"
    assert not list(user.projects.glob("*/films/*.mp4"))


def test_the_flicker_example_shows_its_findings_and_is_fixed(user: User) -> None:
    user.click("#examples [value=check]")
    user.sees("findings.children.length", "check")
    assert user.page.ask("marks.querySelectorAll('.finding').length === findings.children.length")
    user.click("#fix")
    user.sees("score.querySelector('.earlier')", "check")
    before, after = user.page.ask("[...score.querySelectorAll('b')].map((one) => Number(one.textContent))")
    assert after > before + 10
    assert user.page.ask("!wiper.hidden && wiper.textContent === 'BeforeAfter'")
    user.looks("check-fixed")
    assert len(user.save("Drive-001.mp4", WITH_EXAMPLE)) == 48
    user.click("#ranks button:last-child")
    user.sees("findings.textContent.includes('Boiling')", "check")
    road = shown(user.page, 0.5, 0.95)
    user.click("#findings button:last-child")
    user.page.wait("number.textContent.split(' ')[0] >= 27")
    assert sum(shown(user.page, 0.5, 0.95)) < sum(road) / 2  # all but the roofs is dimmed
    user.looks("check")


def test_dropped_videos_are_ranked_and_the_worse_is_fixed(user: User, tmp_path: Path) -> None:
    names = {"<b>shaky.mkv": 0.2, "calm.mkv": 0}
    user.drop(*(write_clip(tmp_path / name, flickering(gain)) for name, gain in names.items()))
    user.sees("winner.textContent", "check")
    assert user.text("#winner").startswith("calm is steadier")
    assert user.text("#ranks [aria-pressed=true]").startswith("calm")
    user.looks("ranking")
    user.click("#ranks button:last-child")
    user.click("#fix")
    user.sees("score.querySelector('.earlier')", "check")
    assert np.diff(user.save("_b_shaky, calm-001.mp4", WITH_FILE).mean(axis=(1, 2, 3))).std() < 3


def test_a_dropped_pair_is_learned_and_applied_to_another_clip(user: User, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shorten_trainings(monkeypatch)
    clean = smooth_frames(8, 64, 96)
    user.drop(write_clip(tmp_path / "clean.mkv", clean), write_clip(tmp_path / "input.mkv", [frame // 2 for frame in clean]))
    user.sees("reasons.textContent", "learn")
    assert "translates input.mkv into clean.mkv" in user.text("#reasons")
    user.click("#learn-change")
    user.page.wait("/left/.test(document.getElementById('change-stage').textContent)")
    user.sees("comparison.firstChild.naturalWidth", "learn")
    other = [frame[::-1] for frame in clean[:2]]
    user.drop(write_clip(tmp_path / "other.mkv", [frame // 2 for frame in other]), on="#another-clip")
    user.sees("command.textContent.includes('other.mkv')", "learn")
    user.looks("learned")
    assert user.save("clean, input-002.mp4").mean() == pytest.approx(np.mean(other), abs=10)


def test_the_walker_of_the_example_is_removed(user: User) -> None:
    user.click("#examples [value=clip]")
    user.sees("!object.disabled && objects.textContent === 'walker'", "edit")
    user.looks("edit")
    user.click("#remove")
    edited = user.save("Walker-001.mp4", WITH_EXAMPLE).astype(int)
    reach(user.page, "result")
    is_walker = frames_of(EXAMPLES / "walker.labels.mkv", "labels") == 1
    blueness = edited[..., 2] - edited[..., 0]
    assert (blueness[is_walker] > 20).mean() < 0.02  # the walker wears blue trousers, before a beige wall
    assert "--remove walker" in user.text("#command")
    user.click("#compare")
    user.looks("result")


def test_a_named_object_is_pixelated_and_cut_out(user: User, tmp_path: Path, real_weights: None) -> None:
    filmed = frames_of(EXAMPLES / "walker.mp4")[:2]
    is_walker = frames_of(EXAMPLES / "walker.labels.mkv", "labels")[0] == 1
    user.drop(write_clip(tmp_path / "clip.mkv", filmed))
    user.page.wait("document.body.dataset.mode === 'select'")
    user.type("#words", "walking person")
    user.sees("document.body.dataset.mode === 'edit' && objects.textContent === 'walking person'", "edit")
    user.click("#pixelate")
    changed = np.abs(user.save("clip-001.mp4", WITH_FILE)[0].astype(int) - filmed[0]).max(2) > 30
    assert changed[is_walker].mean() > 0.2 > 10 * changed[~is_walker].mean()
    assert "--pixelate 'walking person'" in user.text("#command")
    user.click("nav [data-mode=edit]")
    user.sees("!object.disabled", "edit")
    user.click("#layers [value=matte]")
    matte = user.downloaded("clip-002.mp4")[0, ..., 0] > 127
    assert (matte & is_walker).sum() > 0.6 * (matte | is_walker).sum()


def test_the_photo_example_shows_what_moves_and_loops(user: User) -> None:
    user.click("#examples [value=photo]")
    user.sees("found.textContent", "animate")
    assert user.text("#found").startswith("Sky drifts")
    assert (user.text("#groups"), user.text("#wiper")) == ("SkyWater", "What movesLoop")
    user.looks("photo")
    user.click("#aspect [value='9:16']")
    user.sees("aspect.querySelector('[aria-pressed=true]').value", "animate")
    frames = user.save("Lake-001.mp4", WITH_EXAMPLE)
    assert frames.shape[:2] == (72, 720)
    assert frames.shape[2] == pytest.approx(405, abs=1)
    assert np.abs(frames[0, :100].astype(int) - frames[30, :100]).mean() > 1


def test_a_dropped_photo_keeps_its_settings_and_takes_back_a_click_that_fails(user: User, tmp_path: Path) -> None:
    images.write_png(tmp_path / "photo.png", resize_image(images.read_image(EXAMPLES / "lake.jpg"), (108, 192)))
    user.drop(tmp_path / "photo.png")
    user.sees("found.textContent", "animate")
    assert "dinov2-small is not on this machine" in user.text("#missing")
    user.click("#path [value=pan]")
    user.click("#length [value='48']")
    assert len(user.save("photo-001.mp4", WITH_FILE)) == 48
    user.click("nav [data-mode=animate]")
    user.sees("found.textContent.includes('pans')", "animate")
    user.click("#movement [value=flow]")
    user.click("#canvas", 0.7, 0.8)
    assert "is not on this machine" in user.complaint()
    until(lambda: json.loads((user.projects / "photo" / "loop.json").read_text())["clicks"] == [])
    user.reload()
    user.sees("found.textContent.includes('pans')", "animate")
    assert user.text("#length [aria-pressed=true]") == "2 s"


def test_wrong_files_are_named_and_markup_stays_text(user: User, tmp_path: Path) -> None:
    (tmp_path / "<b>notes.txt").write_text("hello")
    user.drop(tmp_path / "<b>notes.txt")
    assert user.complaint() == "<b>notes.txt: is neither a video nor an image"
    name = "<img src=x onerror=alert(1)>"
    user.drop(write_clip(tmp_path / f"{name}.mkv", [np.dstack([80 * floor(time)] * 3) for time in range(2)]))
    user.sees("document.body.dataset.mode === 'select'", "select")
    user.type("#words", "<b>dog</b>")
    assert "owlvit-base-patch32 is not on this machine" in user.complaint()
    user.click("#home")
    user.sees("projects.children.length", "start")
    assert (user.text("#projects strong"), user.page.dialogs) == (name, [])
    user.click("#projects .delete")
    user.sees("!projects.children.length", "start")
    assert not list(user.projects.iterdir())


def test_a_generated_drive_opens_as_a_street(user: User) -> None:
    user.page.wait("!generate.hidden && generate.getBoundingClientRect().bottom < innerHeight")
    user.click("#generate")
    assert not user.page.ask("!!document.querySelector('#form [type=file]')")
    user.type("#form [name=size]", "12")
    user.page.wait("document.querySelector('#form .bad').textContent.includes('WIDTHxHEIGHT')")
    user.looks("generate-drive")
    user.page.ask("document.querySelector('#form [name=size]').value = '128x64'")
    user.type("#form [name=seconds]", "0.08")
    user.sees("command.textContent.includes('--instances')", "street")
    assert frames_of(next(user.projects.glob("generated-drive/**/*.mp4"))).shape == (2, 64, 128, 3)


def test_the_drawing_card_paints_with_the_street_model(user: User) -> None:
    user.click("#commands button")
    user.sees("!picture.hidden && picture.naturalWidth === 640", "draw")
    assert user.text("#models option:checked") == "street-hd"
    user.looks("draw")
