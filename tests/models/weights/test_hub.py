"""Pretrained networks by name, from a hub that the tests serve themselves."""

import copy
import errno
import hashlib
import os
import shutil
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pytest
import torch
from huggingface_hub import constants, file_download

from vidgen.app import cli
from vidgen.errors import CheckpointError
from vidgen.models.weights import hub
from vidgen.system import progress

CONTENT = bytes(range(250)) * 8000
NETWORK = hub.Network("maker/small", "a" * 40, {hub.WEIGHTS: hashlib.sha256(CONTENT).hexdigest()}, lambda _: torch.nn.Linear(2, 2))


class Handler(BaseHTTPRequestHandler):
    def answer(self, status):
        self.server.requests += 1
        if self.server.token and self.headers["Authorization"] != f"Bearer {self.server.token}":
            status = 401
        self.send_response(status)
        for name, value in {"X-Repo-Commit": NETWORK.revision, "ETag": "b" * 64, "Content-Length": len(CONTENT)}.items():
            self.send_header(name, str(value))
        self.end_headers()

    def do_HEAD(self):
        threading.Event().wait(self.server.delay_seconds)
        self.answer(self.server.failures.pop() if self.server.failures else 200)

    def do_GET(self):
        self.answer(self.server.file_status)
        self.wfile.write(self.server.content)


@pytest.fixture
def server(tmp_path, monkeypatch):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        vars(server).update(content=CONTENT, requests=0, delay_seconds=0, failures=[], file_status=200, token=None)
        monkeypatch.setattr("time.sleep", lambda _: None)
        monkeypatch.setattr(hub, "_CONNECT_SECONDS", 60)  # for a busy machine
        monkeypatch.setenv("HF_TOKEN", "hf_example")
        address = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.setattr(constants, "ENDPOINT", address)
        monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", address + "/{repo_id}/resolve/{revision}/{filename}")
        monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
        monkeypatch.setattr(constants, "HF_HUB_DISABLE_TELEMETRY", True)
        monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def test_a_network_is_downloaded_once_with_progress(server):
    megabytes = []
    with progress.shown_on(SimpleNamespace(task=lambda *_: nullcontext(megabytes.append))):
        folder = hub.fetch(NETWORK)
    assert ((folder / hub.WEIGHTS).read_bytes(), megabytes[-1]) == (CONTENT, 2)
    server.requests = 0
    assert (hub.fetch(NETWORK), server.requests) == (folder, 0)


def test_the_size_is_stated_before_a_download(server, caplog):
    server.file_status = 403
    with caplog.at_level("INFO"), pytest.raises(hub.OfflineError):
        hub.fetch(NETWORK)
    assert "downloading maker/small (2 MB) from 127.0.0.1, once" in caplog.messages


def test_a_network_is_checked_and_built_once_whoever_asks(server, monkeypatch):
    random_state = torch.get_rng_state()
    with ThreadPoolExecutor(3) as pool:
        first, *others = pool.map(torch.inference_mode()(hub.load), [NETWORK] * 3)
    monkeypatch.delattr(hashlib, "file_digest")
    assert all(other is first for other in [*others, hub.load_if_available(NETWORK, otherwise="")])
    assert torch.equal(torch.get_rng_state(), random_state)
    assert not first.weight.is_inference()


def test_a_later_process_reads_a_large_file_only_if_it_has_changed(server, monkeypatch, tmp_path):
    monkeypatch.setattr(constants, "HF_ASSETS_CACHE", str(tmp_path / "assets"))
    monkeypatch.setattr(hub, "_MIN_STAMPED_BYTES", 0)
    file = hub.fetch(NETWORK) / hub.WEIGHTS
    with monkeypatch.context() as later:
        later.delattr(hub, "_sha256")
        hub.fetch(NETWORK)
    file.write_bytes(CONTENT[::-1])
    os.utime(file, (1, 1))
    assert (hub.fetch(NETWORK) / hub.WEIGHTS).read_bytes() == CONTENT


@pytest.mark.parametrize(("content", "reason"), [(CONTENT[::-1], "wrong SHA-256"), (CONTENT[:999], "failed")], ids=["other", "cut"])
def test_a_bad_download_is_refused_and_the_next_one_works(server, content, reason):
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


@pytest.mark.parametrize(
    "trouble", [{"failures": [429] * 3}, {"failures": [503] * 3}, {"delay_seconds": 0.1}, {"token": "hf_example"}], ids=str
)
def test_a_busy_or_slow_hub_and_a_mirror_that_wants_the_token_deliver(server, monkeypatch, trouble):
    def impatient(url, **options):
        return file_download.get_hf_file_metadata(url, **options | {"timeout": 0.05})

    monkeypatch.setattr("huggingface_hub.get_hf_file_metadata", impatient)
    vars(server).update(copy.deepcopy(trouble))
    assert (hub.fetch(NETWORK) / hub.WEIGHTS).read_bytes() == CONTENT


@pytest.mark.parametrize(
    ("trouble", "cause"),
    [({"failures": [503] * 99}, "503 Service Unavailable"), ({"token": "other"}, "401"), ({"file_status": 403}, "403 Forbidden")],
)
def test_a_hub_that_does_not_deliver_is_done_without_and_its_answer_is_named(server, caplog, trouble, cause):
    vars(server).update(copy.deepcopy(trouble))
    assert hub.load_if_available(NETWORK, otherwise="doing without") is None
    assert f"127.0.0.1 answers {cause}" in caplog.messages[-1]
    assert caplog.messages[-1].endswith("; doing without")


def test_the_public_hub_is_not_told_who_asks(server, monkeypatch):
    monkeypatch.setattr(hub, "_PUBLIC_HUB", constants.ENDPOINT)
    server.token = "hf_example"
    with pytest.raises(hub.OfflineError, match="401"):
        hub.fetch(NETWORK)


def test_without_a_connection_the_cause_is_named_at_the_first_try(server, monkeypatch):
    tries = []

    def fail(*_, **__):
        tries.append(1)
        raise socket.gaierror("Name or service not known")

    monkeypatch.setattr(socket, "getaddrinfo", fail)
    with pytest.raises(hub.OfflineError, match=r"cannot be reached.*Name or service not known"):
        hub.fetch(NETWORK)
    assert len(tries) == 1


def test_a_lookup_of_the_host_that_hangs_counts_as_offline(server, monkeypatch):
    released = threading.Event()
    monkeypatch.setattr(hub, "_CONNECT_SECONDS", 0.02)
    monkeypatch.setattr("huggingface_hub.get_hf_file_metadata", lambda *_, **__: released.wait())
    with pytest.raises(hub.OfflineError, match="timed out"):
        hub.fetch(NETWORK)
    released.set()


def test_two_bars_of_one_download_never_go_back():
    megabytes = []
    bar = hub._bar_class(megabytes.append)
    received, written = bar(), bar()
    for one, step in ((received, 20), (written, 10), (received, 20), (written, 40)):
        one.update(step * 10**6)
    assert megabytes == [20, 20, 40, 50]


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


@pytest.mark.parametrize("trouble", [{"file_status": 403}, {"token": "other"}, {"content": CONTENT[::-1]}, {"content": b"cut"}])
def test_every_failed_download_has_a_hint_that_works_offline(server, monkeypatch, tmp_path, trouble):
    printed = hub.fetch(NETWORK)
    monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path / "other machine"))
    vars(server).update(trouble)
    with pytest.raises(CheckpointError) as caught:
        hub.fetch(NETWORK)
    assert "to pretrained/small here, and set VIDGEN_PRETRAINED=pretrained" in caught.value.hint
    monkeypatch.chdir(tmp_path)
    shutil.copytree(printed, "pretrained/small")
    monkeypatch.setenv("VIDGEN_PRETRAINED", "pretrained")
    assert (hub.fetch(NETWORK) / hub.WEIGHTS).read_bytes() == CONTENT
