"""Pretrained networks by name, from a hub that the tests serve themselves."""

import errno
import hashlib
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pytest
import torch
from huggingface_hub import constants, file_download

from vidgen import cli, progress
from vidgen.errors import CheckpointError
from vidgen.weights import hub

CONTENT = bytes(range(250)) * 8000
NETWORK = hub.Network("maker/small", "a" * 40, {hub.WEIGHTS: hashlib.sha256(CONTENT).hexdigest()}, lambda _: torch.nn.Linear(2, 2))


class Handler(BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.server.awake.wait()
        self.server.requests += 1
        self.send_response(200)
        for name, value in {"X-Repo-Commit": NETWORK.revision, "ETag": "b" * 64, "Content-Length": len(CONTENT)}.items():
            self.send_header(name, str(value))
        self.end_headers()

    def do_GET(self):
        self.do_HEAD()
        self.wfile.write(self.server.content)


@pytest.fixture
def server(tmp_path, monkeypatch):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.content, server.requests, server.awake = CONTENT, 0, threading.Event()
        server.awake.set()
        address = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.setattr(constants, "ENDPOINT", address)
        monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", address + "/{repo_id}/resolve/{revision}/{filename}")
        monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
        monkeypatch.setattr(constants, "HF_HUB_DISABLE_TELEMETRY", True)
        monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.awake.set()
        server.shutdown()


def test_a_network_is_downloaded_once_with_progress(server):
    megabytes = []
    with progress.shown_on(SimpleNamespace(task=lambda *_: nullcontext(megabytes.append))):
        folder = hub.fetch(NETWORK)
    assert ((folder / hub.WEIGHTS).read_bytes(), megabytes[-1]) == (CONTENT, 2)
    server.requests = 0
    assert (hub.fetch(NETWORK), server.requests) == (folder, 0)


def test_a_network_is_checked_and_built_once_whoever_asks(server, monkeypatch):
    random_state = torch.get_rng_state()
    with ThreadPoolExecutor(3) as pool:
        first, *others = pool.map(torch.inference_mode()(hub.load), [NETWORK] * 3)
    monkeypatch.delattr(hashlib, "file_digest")
    assert all(other is first for other in [*others, hub.load_if_available(NETWORK, otherwise="")])
    assert torch.equal(torch.get_rng_state(), random_state)
    assert not first.weight.is_inference()


@pytest.mark.parametrize(("content", "reason"), [(CONTENT[::-1], "wrong SHA-256"), (CONTENT[:999], "failed")], ids=["other", "cut"])
def test_a_bad_download_is_refused_and_the_next_one_works(server, monkeypatch, content, reason):
    monkeypatch.setattr("time.sleep", lambda _: None)
    server.content = content
    with pytest.raises(CheckpointError, match=reason):
        hub.find(NETWORK, otherwise="")
    server.content = CONTENT
    assert (hub.fetch(NETWORK) / hub.WEIGHTS).read_bytes() == CONTENT


def test_a_full_disk_is_named(server, monkeypatch):
    def full(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(file_download, "http_get", full)
    with pytest.raises(CheckpointError, match="No space left") as caught:
        hub.fetch(NETWORK)
    assert "HF_HOME" in caught.value.hint


def test_a_silent_hub_counts_as_offline(server, monkeypatch, caplog):
    monkeypatch.setattr(hub, "_ANSWER_SECONDS", 0.05)
    server.awake.clear()
    assert hub.find(NETWORK, otherwise="doing without") is None
    (line,) = caplog.messages
    assert "cannot be reached" in line
    assert line.endswith("; doing without")


def test_a_folder_serves_offline_and_is_checked_too(tmp_path, monkeypatch):
    monkeypatch.setenv(hub.FOLDER_VARIABLE, str(tmp_path))
    (tmp_path / "small").mkdir()
    (tmp_path / "small" / hub.WEIGHTS).write_bytes(CONTENT)
    assert hub.fetch(NETWORK) == tmp_path / "small"
    (tmp_path / "small" / hub.WEIGHTS).write_bytes(CONTENT[1:])
    with pytest.raises(CheckpointError, match="SHA-256"):
        hub.fetch(NETWORK)


@pytest.mark.parametrize(("names", "code", "reason"), [([], 1, "HF_HUB_OFFLINE"), (["sam"], 2, "sam2.1-hiera-tiny")])
def test_the_command_says_why_it_cannot_download(capsys, names, code, reason):
    assert cli.main(["models", "download", *names]) == code
    assert reason in capsys.readouterr().err


@pytest.mark.long
def test_the_real_dinov2_loads_by_name(real_weights):
    assert hub.load(hub.DINOV2).channels == 384
