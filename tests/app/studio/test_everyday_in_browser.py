"""What anybody does between the jobs of the studio, and footage that is out of the ordinary, in a real browser."""

import csv
import time
from fractions import Fraction

import numpy as np
import pytest

from tests.app.studio import test_jobs_in_browser
from tests.app.studio.test_jobs import flickering
from tests.app.studio.test_page_in_browser import draw, floor, reach, saved
from tests.chromium import until
from tests.evaluation.metrics import test_letterbox
from tests.media.test_planning import video
from tests.media_clips import smooth_frames, write_clip
from tests.training.test_recipes import write_maps
from vidgen.app.pages.server import Server
from vidgen.app.studio.app import create_app
from vidgen.app.studio.changes import Change, Learned
from vidgen.app.studio.projects import Project
from vidgen.evaluation.ranking import rank_videos
from vidgen.media import images

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user


def test_a_project_has_a_date_and_a_name_and_back_goes_back(user, tmp_path):
    user.drop(write_clip(tmp_path / "clip.mkv", smooth_frames(2)))
    reach(user.page, "select")
    user.click("nav [data-mode=loop]")
    reach(user.page, "loop")
    user.page.typed = "<b>First"
    user.click("#title")
    user.page.wait("document.title.startsWith('<b>First')")
    for step, mode in ((-1, "select"), (-1, "start"), (2, "loop"), (-2, "start")):
        user.page.ask(f"history.go({step})")
        reach(user.page, mode)
    user.page.typed = "Second"
    user.click("#projects .rename")
    user.sees("projects.textContent.startsWith('Second')", "start")
    assert time.strftime("%Y") in user.text("#projects p")
    user.page.ask("projects.scrollIntoView()")
    user.looks("projects")
    user.click("#projects .delete")
    user.sees("!projects.children.length", "start")
    user.page.ask("history.forward()")
    assert (user.complaint(), user.page.ask("document.body.dataset.mode")) == ("clip: no such project", "start")


def test_a_drop_beside_its_box_goes_into_it_and_opens_no_project(user, tmp_path):
    user.drop(write_clip(tmp_path / "clip.mkv", flickering(0)))
    reach(user.page, "select")
    user.click("nav [data-mode=learn]")
    user.sees("corrected.offsetParent", "learn")
    graded = write_clip(tmp_path / "graded.mkv", [frame // 2 for frame in flickering(0)])
    user.drop(graded, on="#canvas")
    user.sees("document.getElementById('status').textContent.includes('dashed box')", "learn")
    user.drop(graded, on="section[data-in=learn] h2")
    user.sees("reasons.textContent.includes('graded.mkv')", "learn")
    assert [path.name for path in user.projects.iterdir()] == ["clip"]

    comparison = {"pairs": 2, "held_out": True, "input_psnr": 20, "result_psnr": 20.1, "lacks_gain": True}
    project = Project(user.projects / "clip")
    Change(source="clip", target="file-1", learned=Learned(number=1, comparison=comparison)).save(project)
    images.write_png(project.models / "1.png", flickering(0)[0])
    user.reload()
    user.sees("learned.offsetParent", "learn")
    assert "from 20.0 to 20.1 dB. That is hardly a gain" in user.text("#gain")
    user.click("#swap")
    user.sees("!learned.offsetParent", "learn")
    assert (user.text("#learn-change"), user.text("#change-stage")[:33]) == (
        "Learn the change",
        "This direction is not learned yet",
    )
    user.page.ask("document.getElementById('change-minutes').value = -1")
    user.click("#learn-change")
    assert user.complaint() == "Minutes must be greater than 0, not -1."
    user.looks("swapped")
    user.click("#swap")
    user.page.wait("!!learned.offsetParent")


def test_videos_of_different_rates_are_ranked_as_by_the_command_and_saved(user, tmp_path):
    lake = flickering(0)[0]
    slow = [np.uint8(lake * (1 - 0.015 * (time % 2))) for time in range(12)]
    fast = [np.uint8(lake * (1 - 0.01 * abs(time % 8 - 4))) for time in range(48)]  # a stronger pulse, in smaller steps
    clips = [
        test_letterbox.saved(tmp_path / f"{name}.mkv", frames, len(frames)) for name, frames in (("fast", fast), ("slow", slow))
    ]
    user.drop(*clips)
    user.sees("winner.textContent", "check")
    assert user.text("#winner") == rank_videos(clips, strides=(1,)).conclusion()
    assert user.text("#winner").startswith("slow is steadier")
    user.looks("ranking-rates")
    for button, name in (("#save-table", "fast, slow-scores.csv"), ("#save-report", "fast, slow-report.html")):
        user.click(button)
        user.file(name)
    rows = csv.DictReader(user.file("fast, slow-scores.csv").read_text().splitlines())
    assert "".join(f"{row['video']}{float(row['steadiness']):.0f}" for row in rows) == user.text("#ranks")
    report = user.file("fast, slow-report.html").read_text()
    assert "data:video/" in report
    assert "slow is steadier" in report.partition("</header>")[0]


def test_depth_is_not_judged_until_its_kind_and_its_footage_are_known(user, tmp_path):
    ramp = np.linspace(40, 200, 96)[:, None, None] + np.linspace(0, 40, 144)[:, None] * np.ones(3)
    depths = {"calm.mkv": [np.uint8(ramp)] * 16, "pulsing.mkv": [np.uint8(ramp - 30 * (time % 2)) for time in range(16)]}
    user.drop(*(write_clip(tmp_path / name, frames) for name, frames in depths.items()))
    user.sees("question.textContent.includes('What does it hold')", "check")
    assert not list(user.projects.glob("*/*.scores.json"))
    user.click("#kinds [value=depth]")
    user.sees("footage.offsetParent", "check")
    user.drop(write_clip(tmp_path / "filmed.mkv", [flickering(0)[0]] * 16), on="#footage")
    user.sees("winner.textContent", "check")
    assert user.text("#winner") == "calm has the best OPW; lower is better."
    assert "--kind depth --source" in user.text("#command")
    user.drop(write_clip(tmp_path / "short.mkv", flickering(0)[:3]), on="#footage")
    assert "short.mkv" in user.complaint()
    assert (len(list(user.projects.glob("*/*.scores.json"))), len(list(user.projects.glob("*/files/*")))) == (2, 1)


def test_an_anamorphic_clip_is_shown_wide_and_painted_where_the_pointer_is(user, tmp_path):
    video(tmp_path / "clip.mp4", size=(96, 96), sample_aspect_ratio=Fraction(2))
    user.drop(tmp_path / "clip.mp4")
    user.sees("number.textContent && thumbnails.querySelector('img')", "select")
    assert user.page.ask("canvas.clientWidth / canvas.clientHeight") == pytest.approx(2, abs=0.01)
    assert user.page.ask("thumbnails.querySelector('img').naturalWidth") == 144
    user.page.press("b")
    draw(user.page, (0.25, 0.75))
    until((user.projects / "clip" / "painted" / "00000.png").exists)
    assert np.argwhere(saved(user.projects / "clip", 0) == 1).mean(0) == pytest.approx((72, 24), abs=1)


def test_a_refused_loss_can_be_accepted_and_its_error_goes_with_its_project(user, tmp_path):
    def refused():
        video(tmp_path / "clip.mkv", size=(96, 160), num_tracks=2)
        user.drop(tmp_path / "clip.mkv")
        reach(user.page, "select")  # without an error
        write_maps(user.projects / "clip" / "clip.labels.mkv", [floor(time) % 2 for time in range(4)])
        user.reload()
        user.click("nav [data-mode=edit]")
        user.sees("!object.disabled", "edit")
        user.click("#blur")
        user.click("#save")
        return user.complaint()

    assert refused().endswith("clip.mkv: 001.mp4 would lose its further video track")
    user.click("#home")
    user.click("#projects .delete")
    user.sees("!projects.children.length", "start")
    refused()
    user.looks("loss")
    user.click("#accept")
    user.page.wait("accept.hidden")
    assert len(user.downloaded("clip-001.mp4")) == 4
    assert "--allow-loss" in user.text("#command")


def test_the_page_goes_on_after_a_restart_during_a_job_or_a_preview(chromium, tmp_path):
    user, app = test_jobs_in_browser.User(chromium, tmp_path), create_app(tmp_path / "projects")
    images.write_png(tmp_path / "photo.png", flickering(0)[0])
    chromium.complaints.clear()
    with Server(app, "127.0.0.1", 0) as server:
        port = int(server.address.rstrip("/").rpartition(":")[2])
        chromium.open(server.address)
        reach(chromium, "start")
        user.drop(tmp_path / "photo.png")
        user.sees("found.textContent", "animate")
        user.click("#play")
    assert "does not answer" in user.complaint()
    with Server(app := create_app(tmp_path / "projects"), "127.0.0.1", port):
        chromium.wait("!document.querySelector('#status.bad') && !!strip.offsetParent")
        user.click("#home")
        user.drop(write_clip(tmp_path / "clip.mkv", smooth_frames(2)))
        user.click("nav [data-mode=loop]")
        reach(chromium, "loop")
        app.state.studio.jobs.start("clip", "clip_loop", lambda job: until(lambda: job.is_stopping))
        app.state.studio.jobs.get("clip").stop = lambda: None  # it is still running when the server goes
        user.reload()
        chromium.wait("!job.hidden")
    with Server(create_app(tmp_path / "projects"), "127.0.0.1", port):
        chromium.wait("job.hidden && !document.getElementById('make-loop').disabled && !busy.textContent")
        assert user.complaint() == "The studio was restarted before the work was done."
        user.looks("restarted")
        chromium.open("about:blank")
    app.state.studio.jobs.get("clip").is_stopping = True
    assert [text for text in chromium.complaints if "Failed to load resource" not in text] == []
