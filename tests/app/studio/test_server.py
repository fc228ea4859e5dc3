"""The studio's server: projects, painted frames and images while somebody draws. Its page is tested in test_page_in_browser.py."""

import http.client
import json
import mimetypes
import struct
import urllib.error
import urllib.request
import zlib
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from socket import gethostname
from typing import Any

import numpy as np
import pytest
from websockets.sync import client

from tests.media_clips import FaultyOperations, smooth_frames, write_clip
from vidgen.app import studio as studio_package
from vidgen.app.pages.server import Server, address_of
from vidgen.media import images
from vidgen.system import durable


@contextmanager
def serving(folder: Path, **options: Any) -> Iterator[str]:
    """A studio on this machine; its address."""
    from vidgen.app.studio.app import create_app

    with Server(create_app(folder, **options), "127.0.0.1", 0) as server:
        yield server.address.rstrip("/")


@pytest.fixture(scope="module")
def studio(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with serving(tmp_path_factory.mktemp("projects")) as address:
        yield address


def ask(address: str, path: str, *, data: bytes | None = None, method: str | None = None, **headers: str) -> Any:
    """Status, headers and content of an answer."""
    request = urllib.request.Request(f"{address}/{path}", data=data, method=method, headers={"Origin": address, **headers})
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status, answer.headers, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.headers, error.read()


def one_file(name: str, content: bytes) -> bytes:
    """The body with which the page drops a file."""
    return json.dumps([[name, len(content)]]).encode() + b"\n" + content


def upload(address: str, clip: Path, name: str = "My clip.mkv") -> str:
    status, _, content = ask(address, "api/drops", data=one_file(name, clip.read_bytes()))
    assert status == 200, content
    return json.loads(content)["id"]


@pytest.fixture
def clip(tmp_path: Path) -> Path:
    return write_clip(tmp_path / "clip.mkv", smooth_frames(3))


def test_a_sample_is_shown_only_once_it_is_written(tmp_path: Path, clip: Path) -> None:
    with serving(tmp_path / "projects") as address:
        name = upload(address, clip)
        route, samples = f"api/projects/{name}/sample", tmp_path / "projects" / name / "run" / "samples"
        with durable.replacing(samples / "step-0000020.png") as unfinished:
            unfinished.write_bytes(b"picture")
            assert ask(address, route)[0] == 204
        assert ask(address, route)[::2] == (200, b"picture")


def test_the_page_is_small_and_may_load_nothing_from_elsewhere(studio: str) -> None:
    status, headers, page = ask(studio, "")
    files = [
        ask(studio, f"page/{name}.js")[2]
        for name in (path.stem for path in (Path(studio_package.__file__).parent / "page").glob("*.js"))
    ]
    assert status == 200
    assert headers["Content-Security-Policy"].startswith("default-src 'none'; script-src 'self'")
    assert len(page) + sum(map(len, files)) < 300_000


def test_other_sites_and_other_names_of_this_machine_are_refused(studio: str) -> None:
    assert ask(studio, "api/projects", Host="studio.example")[0] == 403
    assert ask(studio, "api/drops", data=one_file("a.mkv", b"x"), Origin="http://other.example")[0] == 403
    with (
        pytest.raises(Exception, match=r"403|1008|rejected"),
        client.connect(f"ws{studio[4:]}/api/draw?width=64&height=64", origin="http://other.example") as socket,
    ):
        socket.recv(timeout=10)


def test_another_address_needs_the_token(tmp_path: Path) -> None:
    with serving(tmp_path, token="secret") as address:
        assert ask(address, "api/projects")[0] == 403
        assert ask(address, "api/projects", Cookie="vidgen-studio=other")[0] == 403
        assert ask(address, "api/projects", Cookie="vidgen-studio=secret")[0] == 200
        for other in ('prefs={"theme":"dark"}', "user=Ann Lee", "flag"):  # of programs on other ports
            assert ask(address, "api/projects", Cookie=f"{other}; vidgen-studio=secret")[0] == 200
        with closing(http.client.HTTPConnection(address.removeprefix("http://"))) as connection:
            connection.request("GET", "/?token=secret")
            assert "SameSite=lax" in connection.getresponse().headers["Set-Cookie"]  # sent after a link from another site


def test_the_address_of_all_interfaces_is_one_that_other_machines_can_use() -> None:
    assert address_of("0.0.0.0", 80) == address_of("::", 80) == f"http://{gethostname()}:80/"
    assert address_of("::1", 80) == "http://[::1]:80/"


def test_the_types_of_the_page_do_not_depend_on_the_registry(tmp_path: Path) -> None:
    for suffix in (".js", ".css", ".html"):
        mimetypes.add_type("text/plain", suffix)
    with serving(tmp_path) as address:
        kinds = [ask(address, path)[1].get_content_type() for path in ("", "page/app.js", "page/studio.css")]
    assert kinds == ["text/html", "text/javascript", "text/css"]


def test_a_painted_frame_is_kept_exactly_and_read_by_the_next_server(tmp_path: Path, clip: Path) -> None:
    ids = np.full((48, 64), 255, np.uint8)
    ids[10:30, 5:40] = 2
    with serving(tmp_path / "projects") as address:
        name = upload(address, clip)
        assert json.loads(ask(address, f"api/projects/{name}")[2])["frames"] == 3
        status, _, content = ask(address, f"api/projects/{name}/maps/1?version=0", data=ids.tobytes(), method="PUT")
        assert (status, json.loads(content)["painted"]) == (200, [1])
    with serving(tmp_path / "projects") as address:
        _, headers, content = ask(address, f"api/projects/{name}/maps/1")
        assert (headers["X-Map"], content) == ("painted", ids.tobytes())
        assert (images.read_labels(tmp_path / "projects" / name / "painted" / "00001.png") == ids).all()


def test_a_frame_that_another_tab_painted_is_not_overwritten(studio: str, clip: Path) -> None:
    path = f"api/projects/{upload(studio, clip)}/maps/0?version="
    ids = np.zeros(48 * 64, np.uint8).tobytes()
    assert ask(studio, path + "0", data=ids, method="PUT")[0] == 200
    status, _, content = ask(studio, path + "0", data=b"\1" + ids[1:], method="PUT")
    assert status == 400
    assert b"another tab" in content
    assert ask(studio, path)[2] == ids


@pytest.mark.parametrize("kind", ["maps", "layers"])
def test_a_save_can_be_repeated_by_a_page_that_missed_the_answer(studio: str, clip: Path, kind: str) -> None:
    path, version = f"api/projects/{upload(studio, clip)}/{kind}/0?version=", "0"
    for value in (0, 1, 255):  # the last one removes the file
        first, second = (ask(studio, path + version, data=bytes([value]) * 48 * 64, method="PUT") for _ in range(2))
        assert (second[0], second[2]) == (200, first[2])
        version = json.loads(second[2])["version"]
    assert version == "0"


@pytest.mark.parametrize(
    ("name", "content", "reason"),
    [
        ("notes.txt", b"hello", b"neither a video nor an image"),
        ("clip.mp4", b"no video", b"not a readable video"),
        ("clip.mp4", b"", b"empty"),
    ],
)
def test_a_file_that_is_no_clip_is_refused_and_leaves_nothing(studio: str, name: str, content: bytes, reason: bytes) -> None:
    before = ask(studio, "api/projects")[2]
    status, _, answer = ask(studio, "api/drops", data=one_file(name, content))
    assert status == 400
    assert reason in answer
    assert ask(studio, "api/projects")[2] == before


def test_an_image_of_20000_by_20000_pixels_is_refused(studio: str) -> None:
    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    head = struct.pack(">IIBBBBB", 20_000, 20_000, 1, 0, 0, 0, 0)
    rows = zlib.compress(bytes(20_000 * 2501), 1)
    png = b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", rows) + chunk(b"IEND", b"")
    status, _, content = ask(studio, "api/drops", data=one_file("huge.png", png))
    assert status == 400
    assert b"64 million pixels" in content


def test_a_full_disk_keeps_the_frame_as_it_was_and_the_page_is_told_to_try_again(
    studio: str, clip: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = f"api/projects/{upload(studio, clip)}/maps/0"
    first, second = np.zeros(48 * 64, np.uint8).tobytes(), np.ones(48 * 64, np.uint8).tobytes()
    version = json.loads(ask(studio, f"{path}?version=0", data=first, method="PUT")[2])["version"]
    with monkeypatch.context() as full:
        full.setattr(durable, "operations", FaultyOperations(0, OSError(28, "No space left on device")))
        status, _, content = ask(studio, f"{path}?version={version}", data=second, method="PUT")
        assert (status, b"No space left" in content) == (507, True), content
        assert ask(studio, path)[2] == first
    assert ask(studio, f"{path}?version={version}", data=second, method="PUT")[0] == 200


def test_maps_of_another_size_or_with_unknown_classes_are_refused(studio: str, clip: Path) -> None:
    path = f"api/projects/{upload(studio, clip)}/maps/0?version=0"
    assert b"expected 64x48" in ask(studio, path, data=b"123", method="PUT")[2]
    assert b"a class that is not in the palette" in ask(studio, path, data=bytes([77]) * 48 * 64, method="PUT")[2]


def test_a_project_outside_the_folder_cannot_be_named(studio: str) -> None:
    for name in ("..", "%2e%2e", "..%2f..%2fetc", "no-such"):
        assert ask(studio, f"api/projects/{name}/frames/0")[0] in (400, 404)


def message(number: int, ids: np.ndarray, x: int = 0, y: int = 0) -> bytes:
    height, width = ids.shape
    return struct.pack("<IIHHHH", number, 0, x, y, width, height) + ids.tobytes()


def test_drawing_gives_the_image_of_the_newest_map_to_every_page(studio: str) -> None:
    address = f"ws{studio[4:]}/api/draw?width=128&height=64"
    with client.connect(address, origin=studio) as one, client.connect(address, origin=studio) as other:
        for number in range(1, 6):
            one.send(message(number, np.full((64, 128), number, np.uint8)))
        other.send(message(1, np.zeros((64, 128), np.uint8)))
        answers = []
        while not answers or answers[-1][0] != 5:
            answers.append(one.recv(timeout=60))
        assert answers[-1][4:6] == b"\xff\xd8"
        assert other.recv(timeout=60)[4:6] == b"\xff\xd8"


def test_a_message_that_does_not_fit_the_map_ends_the_connection(studio: str) -> None:
    with client.connect(f"ws{studio[4:]}/api/draw?width=128&height=64", origin=studio) as socket:
        socket.send(message(1, np.zeros((64, 128), np.uint8), x=1))
        with pytest.raises(Exception, match="does not fit"):
            socket.recv(timeout=60)


def test_a_range_of_a_file_is_served_as_safari_needs_it(studio: str) -> None:
    assert ask(studio, "api/examples/photo", Range="bytes=0-1")[::2] == (206, b"\xff\xd8")
