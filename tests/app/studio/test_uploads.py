"""Uploads that are too large, stopped or full of side files, and two studios in one folder."""

import http.client
import json
import os
import threading
from contextlib import closing
from pathlib import Path

import pytest

from tests.app.studio.test_edits import Client
from tests.app.studio.test_jobs import dropped
from tests.app.studio.test_server import serving
from tests.chromium import until
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.studio.jobs import Jobs
from vidgen.media import images
from vidgen.media.animations import encode_animation


def begin_upload(address: str, num_bytes: int) -> closing[http.client.HTTPConnection]:
    start = json.dumps([["drive.mp4", num_bytes]]).encode() + b"\n"
    connection = http.client.HTTPConnection(address.removeprefix("http://"), timeout=60)
    connection.request("POST", "/api/drops", start, {"Origin": address, "Content-Length": str(len(start) + num_bytes)})
    return closing(connection)


def test_too_large_an_upload_is_refused_before_it_is_sent(tmp_path: Path) -> None:
    with serving(tmp_path) as address, begin_upload(address, 9 << 30) as connection:
        assert "larger than 8 GiB" in json.load(connection.getresponse())["error"]


def test_a_stopped_upload_leaves_no_file_and_no_error(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    with serving(tmp_path) as address:
        with begin_upload(address, 1000):
            until(lambda: os.listdir(tmp_path))
        until(lambda: not os.listdir(tmp_path))
    assert not caplog.records


def test_a_dropped_folder_gives_its_videos_without_their_side_files(tmp_path: Path) -> None:
    frames = smooth_frames(2)
    clip, still = write_clip(tmp_path / "clip.mkv", frames), images.encode_png(frames[0])
    files = {"out/a_1.mkv": clip, "out/a_1.png": still, "out/a_1.labels.mkv": clip, "out/thumbs/b_1.png": still}
    with serving(tmp_path / "projects") as address:
        project = dropped(Client(address), files | {"out/b_1.webp": encode_animation(frames, [1, 1], ".webp")})
    assert project["videos"] == ["a_1.mkv", "b_1.webp"]


def test_a_project_that_is_busy_in_another_studio_takes_no_job_and_is_not_deleted(tmp_path: Path) -> None:
    other, finished = Jobs(tmp_path), threading.Event()
    with serving(tmp_path) as address:
        client = Client(address)
        dropped(client, {"clip.mkv": write_clip(tmp_path / "clip.mkv", smooth_frames(2))})
        other.start("clip", "check", lambda _: finished.wait(60))
        for method, route in (("POST", "/clip/deflicker?video=clip"), ("DELETE", "/clip")):
            assert "is busy in another studio" in client.send(method, route, b"").json["error"]
        finished.set()
        until(lambda: other.get("clip").state == "done")
        assert client.send("DELETE", "/clip", b"").status == 200
    assert os.listdir(tmp_path) == ["clip.mkv"]
