"""What the studio hands to the browser is what its page shows, or else the page says why there is nothing."""

import csv
import json
import shutil
import zipfile

import numpy as np
import pytest

from tests.app.studio import test_jobs_in_browser
from tests.app.studio.test_edits import Client
from tests.app.studio.test_jobs import flickering
from tests.app.studio.test_page_in_browser import floor, reach
from tests.app.studio.test_server import serving
from tests.media_clips import write_clip
from tests.training.test_recipes import write_maps
from vidgen.app.studio.changes import Change, Learned
from vidgen.app.studio.projects import Project

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user

STRIPES = np.dstack([np.tile(np.uint8([20, 20, 235, 235]), (96, 40))] * 3)


def open_tracked(user, folder):
    """Edit a clip of stripes in which a box is tracked."""
    user.drop(write_clip(folder / "clip.mkv", [STRIPES] * 2))
    reach(user.page, "select")
    write_maps(user.projects / "clip" / "clip.labels.mkv", [floor(0) % 2] * 2)
    user.reload()
    user.click("nav [data-mode=edit]")
    user.sees("!object.disabled", "edit")


def is_hidden(frames):
    return frames[:, 52:68, 44:60].std() < STRIPES.std() / 2


def test_a_video_that_lacks_the_latest_blur_is_made_again(user, tmp_path):
    open_tracked(user, tmp_path)
    assert not is_hidden(user.save("clip-001.mp4"))
    user.click("nav [data-mode=edit]")
    user.click("#blur")
    user.click("nav [data-mode=result]")
    user.sees("outdated.offsetParent", "result")
    user.looks("outdated")
    assert is_hidden(user.save("clip-002.mp4"))
    user.sees("outdated.hidden", "result")
    (user.downloads / "clip-001.mp4").unlink()
    user.click("#videos button:last-child")
    user.click("#save-earlier")
    assert not is_hidden(user.downloaded("clip-001.mp4"))


@pytest.mark.parametrize("has_own_edit", [False, True])
def test_nothing_is_saved_of_what_another_tab_has_changed_until_a_reload(user, tmp_path, has_own_edit):
    open_tracked(user, tmp_path)
    Client(user.page.ask("location.origin")).send("PUT", "/clip/edits?version=0", {"objects": [], "background": "#00b140"})
    if has_own_edit:
        user.click("#pixelate")
        assert "another tab" in user.complaint()
    for button in ("#save", "#archive"):
        user.page.ask("import('/page/ui.js').then(({ say }) => say(''))")
        user.click(button)
        assert "another tab" in user.complaint()
    assert not list(user.projects.glob("clip/films/*"))
    assert not user.downloads.exists()
    user.reload()
    user.sees("!object.disabled", "edit")
    assert user.save("clip-001.mp4")[0, 5, 5].tolist() == pytest.approx((0, 177, 64), abs=8)


def test_a_backup_holds_the_edit_of_a_moment_ago(user, tmp_path):
    open_tracked(user, tmp_path)
    user.page.ask("pixelate.click(), archive.click()")
    with zipfile.ZipFile(user.file("clip.zip")) as backup:
        assert json.loads(backup.read("edits.json"))["objects"][0]["effect"] == "pixelate"


@pytest.mark.parametrize(("is_deleted", "reason"), [(True, "no such project"), (False, "does not answer")])
def test_a_download_that_cannot_be_made_is_an_error_on_the_page(chromium, tmp_path, is_deleted, reason):
    def press_all():
        for button in ("#save", "#archive", "#files button"):
            chromium.ask("import('/page/ui.js').then(({ say }) => say(''))")
            user.click(button)
            assert reason in user.complaint()

    user = test_jobs_in_browser.User(chromium, tmp_path)
    with serving(user.projects) as address:
        user.open(address)
        open_tracked(user, tmp_path)
        user.save("clip-001.mp4")
        user.page.wait("[...thumbnails.children].every((slot) => slot.firstChild)")
        if is_deleted:
            shutil.rmtree(user.projects / "clip")
            press_all()
    if not is_deleted:
        press_all()
    chromium.open("about:blank")
    assert [file.name for file in user.downloads.iterdir()] == ["clip-001.mp4"]


def test_wrong_corrections_are_refused_and_others_keep_the_model(user, tmp_path):
    frames = flickering(0)
    user.drop(write_clip(tmp_path / "clip.mkv", frames))
    reach(user.page, "select")
    user.click("nav [data-mode=learn]")
    user.sees("corrected.offsetParent", "learn")
    user.drop(write_clip(tmp_path / "graded.mkv", [frame // 2 for frame in frames]), on="#corrected")
    user.sees("reasons.textContent.includes('graded.mkv')", "learn")
    project = Project(user.projects / "clip")
    Change(source="clip", target="file-1", learned=Learned(number=1)).save(project)
    project.models.mkdir()
    (project.models / "1.safetensors").write_text("weights")
    user.drop(write_clip(tmp_path / "short.mkv", frames[:3]), on="#corrected")
    assert "short.mkv" in user.complaint()
    user.reload()
    user.sees("learned.offsetParent && reasons.textContent.includes('graded.mkv')", "learn")
    user.drop(write_clip(tmp_path / "darker.mkv", [frame // 3 for frame in frames]), on="#corrected")
    user.sees("gain.textContent.includes('earlier corrections')", "learn")
    user.click("#model")
    assert user.file("clip.safetensors").read_text() == "weights"


def test_a_video_of_one_frame_is_listed_as_not_ranked(user, tmp_path):
    clips = {"calm": flickering(0), "shaky": flickering(0.2), "short": flickering(0)[:1]}
    user.drop(*(write_clip(tmp_path / f"{name}.mkv", frames) for name, frames in clips.items()))
    user.sees("winner.textContent", "check")
    assert "short is not ranked: " in user.text("#winner")
    assert user.text("#ranks button:last-child") == "short–"
    user.looks("not-ranked")
    user.click("#save-table")
    rows = csv.DictReader(user.file("calm, shaky, short-scores.csv").read_text().splitlines())
    assert [(row["video"], bool(row["steadiness"])) for row in rows] == [("calm", True), ("shaky", True), ("short", False)]


def test_check_opens_the_dropped_clip_and_names_what_it_checks(user, tmp_path):
    user.drop(write_clip(tmp_path / "lake.mkv", flickering(0)))
    reach(user.page, "select")
    write_clip(Project(user.projects / "lake").new_video(), flickering(0)[:8])
    user.reload()
    user.click("nav [data-mode=check]")
    user.sees("conclusion.textContent", "check")
    assert (user.text("#checked"), "16 frames" in user.text("#conclusion")) == ("Is “lake” steady?", True)
    user.click("#ranks button:last-child")
    user.sees("conclusion.textContent.includes('8 frames')", "check")
    assert user.text("#checked") == "Is “Edited clip 1” steady?"
