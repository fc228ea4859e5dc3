"""Loops and variations of a clip, and a photo that moves like one, in a real browser."""

import pytest

from tests.animation.moving_scenes import texture, waterfall
from tests.app.studio import test_jobs_in_browser
from tests.media_clips import write_clip
from vidgen.app.studio.jobs import Job
from vidgen.errors import InputError
from vidgen.media import images

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user


def test_a_clip_is_looped_varied_and_saved_as_gif_and_webp(user, tmp_path):
    user.drop(write_clip(tmp_path / "fall.mp4", list(waterfall(8))))
    user.sees("document.body.dataset.mode === 'select'", "select")
    user.click("nav [data-mode=loop]")
    user.click("#make-loop")
    user.sees("!about.hidden", "loop")
    assert "forward and back" in user.text("#status")
    user.looks("clip-loop")
    for kind in ("gif", "webp"):
        user.click(f"#files [value={kind}]")
        assert user.downloaded(f"fall-001.{kind}").shape == (14, 48, 80, 3)
    for control in ("#loop-method [value=patch]", "#loop-vary [value=layout]", "#make-variation"):
        user.click(control)
    user.sees("command.textContent.includes('--method patch --vary layout --seed 1')", "loop")
    assert len(user.save("fall-002.mp4")) == 8


def test_a_clip_beside_a_photo_gives_it_its_motion(user, tmp_path, monkeypatch):
    def echo(job, arguments):
        raise InputError(" ".join(getattr(word, "name", word) for word in arguments))

    monkeypatch.setattr(Job, "call", echo)  # in place of minutes of training
    images.write_png(tmp_path / "photo.png", texture(96, 128))
    user.drop(tmp_path / "photo.png", write_clip(tmp_path / "fall.mp4", list(waterfall(8))))
    user.sees("liked.textContent.includes('fall.mp4')", "animate")
    user.looks("photo-like")
    user.click("#save")
    assert "--loop --like fall.mp4 -o" in user.complaint()
