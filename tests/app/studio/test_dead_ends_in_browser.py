"""After a slip of the user or a wrong guess of the studio, the page shows a way on."""

import threading
import zipfile

import pytest

from tests.app.studio import test_jobs_in_browser
from tests.app.studio.test_jobs import small_maps, write_folder
from tests.app.studio.test_jobs_in_browser import LEFT_CAR, NEAR_CAR
from tests.app.studio.test_page_in_browser import reach
from tests.app.studio.test_slow_answers_in_browser import hold_back
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.projects import Project
from vidgen.errors import InputError
from vidgen.media import images

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user


def open_as(user, kind):
    user.page.wait("!!reading.offsetParent && !panel.inert")
    user.page.ask(f"reading.value = '{kind}', reading.onchange()")


def test_a_picture_that_was_taken_for_label_maps_can_be_animated(user, tmp_path):
    images.write_png(tmp_path / "poster.png", small_maps(1)[0])
    user.drop(tmp_path / "poster.png")
    user.page.wait("document.body.dataset.mode === 'street'")
    open_as(user, "footage")
    user.sees("found.textContent", "animate")
    user.looks("opened-as")
    assert len(user.save(f"poster-{Project(user.projects / 'poster').new_video().name}")) == 72
    user.click("nav [data-mode=animate]")
    open_as(user, "maps")
    reach(user.page, "street")


def test_a_dropped_folder_of_a_backup_is_its_project_and_a_result_is_deleted(user, tmp_path):
    user.drop(write_clip(tmp_path / "clip.mkv", smooth_frames(2)))
    reach(user.page, "select")
    project = Project(user.projects / "clip")
    write_clip(project.new_video(), smooth_frames(2))
    (project.films / "001.annotations.zip").write_text("ground truth")
    user.page.typed = "हिन्दी 7.5"
    user.click("#title")
    user.page.wait("document.title.startsWith('हिन्दी')")
    user.click("#archive")
    with zipfile.ZipFile(user.file("हिन्दी 7.5.zip")) as backup:
        backup.extractall(tmp_path / "copy")
    user.click("#home")
    reach(user.page, "start")
    user.drop(tmp_path / "copy")
    reach(user.page, "select")
    user.click("nav [data-mode=result]")
    user.sees("!save.disabled", "result")
    user.looks("unzipped")
    assert len(user.save("हिन्दी 7.5-001.mp4")) == 2
    user.click("#delete-result")
    user.sees("!videos.children.length", "result")
    copy = Project(user.projects / "copy")
    assert (list(copy.films.iterdir()), copy.new_video().name) == ([], "002.mp4")


def test_a_double_click_starts_one_thing_and_old_news_go(user, monkeypatch):
    def fail(job, arguments):
        may_fail.wait()
        raise InputError("it went wrong")

    may_fail = threading.Event()
    monkeypatch.setattr(Job, "call", fail)
    try:
        user.page.ask("[1, 2].forEach(() => examples.lastElementChild.click())")
        reach(user.page, "edit")
        user.click("nav [data-mode=loop]")
        reach(user.page, "loop")
        user.page.ask("[1, 2].forEach(() => document.getElementById('make-loop').click())")
        user.page.wait("!job.hidden")
        assert (user.text("#status"), [path.name for path in user.projects.glob("[!.]*")]) == ("", ["walker"])
        user.click("#home")
        user.page.wait("projects.textContent.includes('Working')")
    finally:
        may_fail.set()
    user.page.wait("!projects.textContent.includes('Working')")
    user.click("#projects button")
    assert user.complaint() == "it went wrong"
    user.click("#blur")
    reach(user.page, "edit")
    user.reload()
    user.sees("!object.disabled", "edit")


def test_each_car_has_the_one_paint_that_was_chosen_when_it_was_last_clicked(user, tmp_path):
    user.drop(write_folder(tmp_path / "maps", small_maps(2)))
    user.sees("command.textContent", "street")
    user.click("#compare")
    hold_back(user.page, "/vehicle")
    for color, car in (("yellow", NEAR_CAR), ("red", LEFT_CAR)):
        user.click(f"#car-paints [value={color}]")
        user.click("#canvas", *car)
    user.page.ask("release()")
    user.sees("/=yellow .*=red/.test(command.textContent) && !save.disabled", "street")
    user.click("#car-paints [value=blue]")
    user.click("#canvas", NEAR_CAR[0] - 0.02, NEAR_CAR[1])
    user.sees("command.textContent.includes('=blue') && !save.disabled", "street")
    assert [entry.split(",")[0] for entry in user.text("#painted-cars").split("✕")] == ["Red", "Blue", ""]
    assert "=yellow" not in user.text("#command")
    user.click("#annotations")
    user.sees("command.textContent.includes('--annotations')", "street")
    user.looks("street-repainted")
    user.page.resize(1280, 800)
    assert user.page.ask("panel.scrollTo(0, 0), document.getElementById('save-truth').getBoundingClientRect().bottom") < 760
    user.click("#save-truth")
    assert zipfile.is_zipfile(user.file(user.text("#command").split()[-1].replace(".mp4", ".annotations.zip")))
