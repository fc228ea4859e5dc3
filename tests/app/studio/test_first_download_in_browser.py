"""The first use of a pretrained network, which a hub on this machine delivers slowly, or fails to."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from huggingface_hub import constants

from tests.app.studio import test_jobs_in_browser
from tests.app.studio.test_jobs import flickering
from tests.app.studio.test_page_in_browser import reach
from tests.media_clips import write_clip
from vidgen.media import images
from vidgen.models.weights import hub

pytestmark = pytest.mark.browser
chromium, user = test_jobs_in_browser.chromium, test_jobs_in_browser.user


class Handler(BaseHTTPRequestHandler):
    """Sends half of the weights, waits for `goes_on`, and then sends the rest, or other bytes if it `is_faulty`."""

    def do_HEAD(self):
        _, _, name, _, revision, file = self.path.split("/")
        self.file = self.server.folder / name / file
        self.send_response(200)
        etag = hub.NETWORKS[name].checksums[file]
        for header, value in {"X-Repo-Commit": revision, "ETag": etag, "Content-Length": self.file.stat().st_size}.items():
            self.send_header(header, str(value))
        self.end_headers()

    def do_GET(self):
        self.do_HEAD()
        content = self.file.read_bytes()
        half = len(content) // 2 if self.file.name == hub.WEIGHTS else len(content)
        self.wfile.write(content[:half])
        if content[half:]:
            self.server.goes_on.wait()
            self.wfile.write(bytes(len(content) - half) if self.server.is_faulty else content[half:])


@pytest.fixture
def slow_hub(user, pretrained_folder, tmp_path, monkeypatch):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        vars(server).update(folder=pretrained_folder, goes_on=threading.Event(), is_faulty=False)
        address = f"http://127.0.0.1:{server.server_port}"
        settings = {"HF_HUB_CACHE": str(tmp_path / "cache"), "HF_ASSETS_CACHE": str(tmp_path / "assets"), "HF_HUB_OFFLINE": ""}
        for name, value in (settings | {"HF_HUB_DISABLE_TELEMETRY": "1"}).items():
            monkeypatch.setattr(constants, name, value)
            monkeypatch.setenv(name, value)
        monkeypatch.setenv("HF_ENDPOINT", address)
        monkeypatch.setattr(constants, "ENDPOINT", address)
        monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", address + "/{repo_id}/resolve/{revision}/{filename}")
        monkeypatch.setattr(constants, "HF_HUB_DOWNLOAD_TIMEOUT", 600)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.goes_on.set()
        server.shutdown()


def sees_half_of(user, name):
    user.page.wait(f"!job.hidden && stage.textContent.startsWith('Downloading {name}') && Math.abs(progress.position - 0.4) < 0.15")


def test_a_photo_waits_for_its_network_and_tries_again_after_a_failure(user, slow_hub, tmp_path):
    slow_hub.is_faulty = True
    images.write_png(tmp_path / "photo.png", flickering(0)[0])
    user.drop(tmp_path / "photo.png")
    sees_half_of(user, "dinov2-small")
    assert " of 88 MB" in user.text("#stage")
    user.looks("download")
    slow_hub.goes_on.set()
    assert "has the wrong SHA-256" in user.complaint()
    user.looks("download-failed")
    slow_hub.is_faulty = False
    user.click("#retry")
    user.sees("found.textContent", "animate")
    assert user.text("#missing") == ""


def test_a_clip_shows_the_download_that_it_waits_for_and_that_can_be_stopped(user, slow_hub, tmp_path):
    user.drop(write_clip(tmp_path / "clip.mkv", flickering(0)[:2]))
    sees_half_of(user, "")  # that which tells a drive, or that which outlines objects
    user.page.ask("document.getElementById('stop').onclick().then(() => null)")
    slow_hub.goes_on.set()
    assert user.complaint() == "Stopped."
    user.click("nav [data-mode=loop]")
    reach(user.page, "loop")
