"""A click does what it seems to do, also while the server has yet to answer."""

import pytest

from tests.app.studio import test_jobs_in_browser
from tests.app.studio.test_jobs import small_maps, write_folder
from tests.app.studio.test_page_in_browser import floor, reach
from tests.media_clips import smooth_frames, write_clip
from tests.training.test_recipes import write_maps

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user

TABS = "[...document.querySelectorAll('nav button')].map((tab) => [tab.offsetLeft, tab.offsetWidth])"


def hold_back(page, ending):
    """Delay the requests whose path ends so, until the page calls `release()`."""
    page.ask(f"""{{
      const [real, gate] = [window.fetch, Promise.withResolvers()];
      window.fetch = async (path, options) => {{
        if (path.endsWith({ending!r})) {{
          window.release = gate.resolve;
          await gate.promise;
        }}
        return real(path, options);
      }};
    }}""")


def test_the_tabs_stay_in_place_when_a_clip_turns_out_to_allow_a_street(user, tmp_path):
    hold_back(user.page, "/drive")
    user.drop(write_clip(tmp_path / "clip.mkv", smooth_frames(2)))
    user.sees("window.release", "select")
    before = user.page.ask(TABS)
    user.page.ask("release()")
    user.sees("document.querySelector('nav [data-mode=street]:enabled')", "select")
    assert user.page.ask(TABS) == before


def test_a_panel_takes_no_click_until_its_settings_are_loaded(user, tmp_path):
    hold_back(user.page, "api/tables")
    user.drop(write_folder(tmp_path / "maps", small_maps(2)))
    user.page.wait("!!window.release")
    user.page.click(*user.page.place("#light [value=night]"))
    assert user.text("#status") == ""
    user.page.ask("release()")
    user.sees("command.textContent", "street")
    assert "--light" not in user.text("#command")
    user.click("#light [value=night]")
    user.sees("command.textContent.includes('--light night')", "street")


def test_a_mode_that_is_slow_to_load_does_not_block_the_next(user, tmp_path):
    user.drop(write_clip(tmp_path / "clip.mkv", smooth_frames(2)))
    reach(user.page, "select")
    hold_back(user.page, "/change")
    user.click("nav [data-mode=learn]")
    user.page.wait("!!window.release")
    user.click("nav [data-mode=loop]")
    user.click("#loop-method button:last-child")
    assert user.page.ask("document.querySelector('#loop-method button:last-child').ariaPressed") == "true"
    user.page.ask("release()")
    reach(user.page, "loop")


def test_an_object_cannot_be_blurred_before_it_is_located(user, tmp_path):
    user.drop(write_clip(tmp_path / "clip.mkv", smooth_frames(2, 96, 160)))
    reach(user.page, "select")
    write_maps(user.projects / "clip" / "clip.labels.mkv", [floor(time) % 2 for time in range(2)])
    user.reload()
    hold_back(user.page, "/moments/0")
    user.click("nav [data-mode=edit]")
    user.page.wait("!!window.release")
    assert user.page.ask("document.querySelector('#blur').matches(':disabled')")
    user.page.ask("release()")
    user.click("#blur")
    user.sees("document.querySelector('#blur').ariaPressed === 'true'", "edit")
