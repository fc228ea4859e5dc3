"""The studio's preview of a photo's loop."""

import json

import pytest

from tests.animation.test_cinemagraph_fluids import PHOTO
from tests.animation.test_cinemagraph_wind_flames_camera import recognizing
from tests.app.studio.test_server import ask, serving, upload
from vidgen.media import images


@pytest.mark.long
def test_the_preview_names_what_is_found_to_move(tmp_path, monkeypatch):
    recognizing(monkeypatch, sky=slice(0, 6), plant=slice(6, 12))
    images.write_png(photo := tmp_path / "photo.png", PHOTO)
    with serving(tmp_path / "projects") as address:
        project = upload(address, photo, "photo.png")
        status, _, content = ask(address, f"api/projects/{project}/loop/draft", method="POST")
    assert (status, json.loads(content)["description"]) == (200, "sky drifts right, plants sway; the rest is still")
