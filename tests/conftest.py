"""Shared fixtures: where real data and parity files are, and one thread so that results do not depend on the machine."""

import functools
import gc
import json
import logging
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from pathlib import Path

os.environ.setdefault("OMP_NUM_THREADS", "1")  # of the programs that tests start; read when torch is imported
# Tests run as if offline with an empty cache. The first process keeps the user's settings for `pretrained_folder`.
os.environ.setdefault(
    "HUB_OF_USER", json.dumps({name: os.environ.get(name) for name in ("HF_HUB_OFFLINE", "HF_HUB_CACHE", "VIDGEN_PRETRAINED")})
)
os.environ.update(HF_HUB_OFFLINE="1", HF_HUB_CACHE=str(Path(__file__).with_name("no-cache")), VIDGEN_PRETRAINED="")
os.environ["TORCH_HOME"] = os.environ["HF_HUB_CACHE"]
os.environ["VIDGEN_FEATURE_NETWORK"] = "efficientnet_lite0"  # which needs no download; `real_weights` restores the default

import cv2
import pytest
import torch
from toy_street.world import World

from tests.lite0 import LITE0_FILE
from tests.real_data import data_root as data_root
from vidgen.app import cli
from vidgen.models.weights import hub, lite0
from vidgen.system import cpus
from vidgen.training import deadline

REPOSITORY = Path(__file__).resolve().parents[1]
LONGEST = (
    "training/test_runs",
    "project/test_examples",
    "single_image/",
    "commands/",
    "labeling/",
    "inference/test_export",
    "project/test_configs",
    "jobs/",
    "translators/",
)
"""Beginnings of the paths of files that train and start programs."""
TIMEOUT_SECONDS, SLOW_TIMEOUT_SECONDS = 600, 7200
"""A test that takes longer counts as hanging, and fails."""
_STARTED = time.monotonic()


@pytest.fixture(scope="session")
def parity_root() -> Path:
    """Weights, inputs and outputs of the original networks."""
    return Path(__file__).with_name("fixtures") / "parity"


@pytest.fixture(scope="session")
def pretrained_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The real pretrained networks, downloaded if need be: a value for VIDGEN_PRETRAINED. Offline, only CI fails."""
    settings = {name: value for name, value in (os.environ | json.loads(os.environ["HUB_OF_USER"])).items() if value is not None}
    done = subprocess.run(
        [sys.executable, "-m", "vidgen", "models", "download", "--json"], env=settings, capture_output=True, text=True
    )
    if done.returncode:
        (pytest.fail if os.environ.get("CI") else pytest.skip)(done.stderr)
    folder = tmp_path_factory.mktemp("pretrained")
    shutil.copytree(LITE0_FILE.parent, folder / lite0.SOURCE.name)
    for name in hub.NETWORKS:
        (folder / name).symlink_to(json.loads(done.stdout)[name])
    return folder


@pytest.fixture
def real_weights(pretrained_folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the real pretrained networks to a `long` test, and to the programs that it starts."""
    monkeypatch.setenv(hub.FOLDER_VARIABLE, str(pretrained_folder))
    monkeypatch.delenv("VIDGEN_FEATURE_NETWORK")


@pytest.fixture(autouse=True, scope="session")
def _temporary_files_lie_with_those_of_the_tests(tmp_path_factory: pytest.TempPathFactory) -> None:
    """What a process that a test kills leaves behind goes with the folders of the tests, of which pytest keeps the newest."""
    folder = str(tmp_path_factory.mktemp("temporary"))
    os.environ.setdefault("RAY_TMPDIR", tempfile.gettempdir())  # its sockets have no room for a long path
    os.environ["TMPDIR"] = tempfile.tempdir = folder


@pytest.fixture(autouse=True, scope="session")
def _files_need_not_reach_the_disk() -> Iterator[None]:
    """No test loses power. Programs that tests start do wait for the disk."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "fsync", os.fstat)  # refuses the same bad descriptors
        yield


@pytest.fixture(autouse=True, scope="session")
def _one_thread_from_the_start() -> None:
    torch.set_num_threads(1)


@pytest.fixture(autouse=True, scope="session")
def _heads_learn_quickly() -> None:
    """The small scenes of the tests are learned in a sixth of the steps that frames of real clips take."""
    from vidgen.labeling import head

    head._LEAST_STEPS = 120


@pytest.fixture(autouse=True, scope="session")
def _no_machine_is_too_slow() -> None:
    """Time limits of seconds shorten a training, and never refuse it; tests of the refusal bring their own clock."""
    deadline.GRACE_SECONDS = TIMEOUT_SECONDS


@pytest.fixture(autouse=True, scope="session")
def _streets_are_built_once() -> Iterator[None]:
    """Building a procedural street takes as long as drawing twenty small frames of it. See also `fresh_streets`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("toy_street.World", functools.lru_cache(maxsize=32)(World))
        yield


@pytest.fixture(scope="session")
def plain_street(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The file of a small, untrained compact generator that reads the label and instance maps of the toy street."""
    from tests.exporting import write_model

    model = {"kind": "vid2vid", "generator": {"kind": "compact", "width": 0.25}, "losses": {"perceptual_weight": 0}}
    model["discriminators"] = {"patch": False, "num_temporal_scales": 0}
    condition = {"labels": {"table": "street"}, "instances": "instances"}
    return write_model(tmp_path_factory.mktemp("model") / "plain.safetensors", model, condition, (128, 256))


@pytest.fixture
def fresh_streets(monkeypatch: pytest.MonkeyPatch) -> None:
    """Build each street anew, as outside the tests."""
    monkeypatch.setattr("toy_street.World", World)


@pytest.fixture(autouse=True)
def _one_thread_again() -> Iterator[None]:
    """Commands that a test calls may set another number."""
    yield
    if torch.get_num_threads() != 1:
        torch.set_num_threads(1)
    if cv2.getNumThreads() != 1:
        cv2.setNumThreads(1)


@pytest.fixture(autouse=True)
def _same_random_numbers() -> None:
    """What torch draws in a test depends neither on the run nor on the tests before it."""
    torch.default_generator.manual_seed(0)  # `torch.manual_seed` also visits every kind of GPU


@pytest.fixture(autouse=True)
def _codecs_have_their_threads() -> None:
    """Despite OMP_NUM_THREADS: with threads, as users have them, a decoder reports damage later or not at all."""
    cpus._asked = cpus.available()


@pytest.fixture(autouse=True)
def _log_as_at_first() -> Iterator[None]:
    """The command line, called in this process by a test or by what a test is prepared with, sets levels and handlers for good."""
    _reset_log()
    yield
    _reset_log()


def _reset_log() -> None:
    for name, level in (
        (None, logging.WARNING),
        ("vidgen", logging.NOTSET),
        ("flow", logging.NOTSET),
        ("py.warnings", logging.NOTSET),
    ):
        logger = logging.getLogger(name)
        if logger.level != level:  # setting it visits every logger of every library
            logger.setLevel(level)
        logger.handlers[:] = [handler for handler in logger.handlers if not isinstance(handler, cli.Log)]
    logging.captureWarnings(False)
    if logging.root.manager.disable:
        logging.disable(logging.NOTSET)


def pytest_configure(config: pytest.Config) -> None:
    """Provide EfficientNet-Lite0 before the tests are imported, since some copy the environment then."""
    folder = tempfile.TemporaryDirectory()
    config.add_cleanup(folder.cleanup)
    shutil.copytree(LITE0_FILE.parent, Path(folder.name, lite0.SOURCE.name))
    os.environ[hub.FOLDER_VARIABLE] = folder.name


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run the longest files first, so that several processes end at about the same time, and give each test a deadline."""
    for item in items:
        item.add_marker(pytest.mark.timeout(SLOW_TIMEOUT_SECONDS if item.get_closest_marker("slow") else TIMEOUT_SECONDS))
    _mark_further_cases_long([item for item in items if item.get_closest_marker("mostly_long")])
    order = {name: place for place, name in enumerate(LONGEST)}
    items.sort(key=lambda item: next((order[name] for name in LONGEST if item.nodeid.startswith(f"tests/{name}")), len(LONGEST)))


def _mark_further_cases_long(cases: list[pytest.Item]) -> None:
    """Of each parametrized test, only the first case stays in the quick tests."""
    seen = set()
    for case in cases:
        test = case.nodeid.partition("[")[0]
        if test in seen:
            case.add_marker(pytest.mark.long)
        seen.add(test)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Importing makes many objects and little garbage."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_collection_finish() -> None:
    """Spare the garbage collector the million objects of the imported modules; forked tests would also copy their memory."""
    gc.collect()
    gc.freeze()


def pytest_unconfigure() -> None:
    """Let them be collected after all; otherwise Triton, which torch imports, lists its objects as leaks at exit."""
    gc.unfreeze()


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Say how long the whole run took, to watch that the tests stay quick."""
    ran = sum(len(terminalreporter.stats.get(kind, ())) for kind in ("passed", "failed"))
    minutes, seconds = divmod(round(time.monotonic() - _STARTED), 60)
    terminalreporter.write_line(f"{ran} tests in {minutes} min {seconds} s")


@pytest.fixture(autouse=True, scope="session")
def _interrupts_are_heard() -> None:
    """A shell starts what runs in its background deaf to Ctrl-C, and our children would inherit that."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
