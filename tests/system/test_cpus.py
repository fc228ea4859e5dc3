"""Threads: no more than a container may fill, as many as the user says, and asleep while they wait."""

import gc
import os
import re
import subprocess
import sys
import threading
from contextlib import contextmanager
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from click.testing import CliRunner

from tests.conftest import REPOSITORY
from tools.benchmarks import bench_busy, bench_footage
from vidgen.models import runtime
from vidgen.system import control_groups, cpus, spinning, tuning
from vidgen.training.estimate import available_megabytes


def _groups(root: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text + "\n")
    return root


@pytest.mark.parametrize(
    ("groups", "files", "expected"),
    [
        ("0::/\n", {"cpu.max": "150000 100000"}, 1.5),
        ("0::/\n", {"cpu.max": "max 100000"}, float("inf")),
        ("0::/jobs/one\n", {"jobs/cpu.max": "200000 100000", "jobs/one/cpu.max": "400000 100000"}, 2.0),
        ("0::/outside/of/a/container\n", {"cpu.max": "300000 100000"}, 3.0),
        (
            "4:memory:/job\n2:cpu,cpuacct:/job\n",
            {"cpu,cpuacct/job/cpu.cfs_quota_us": "250000", "cpu,cpuacct/job/cpu.cfs_period_us": "100000"},
            2.5,
        ),
        ("1:cpu:/\n0::/\n", {"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, float("inf")),
    ],
)
def test_the_quota_of_a_container_or_job_is_known(tmp_path: Path, groups: str, files: dict[str, str], expected: float) -> None:
    assert cpus.quota(groups, _groups(tmp_path, files)) == expected


@pytest.mark.parametrize(
    ("groups", "files", "expected"),
    [
        ("0::/jobs/one\n", {"jobs/memory.max": "4096", "jobs/one/memory.max": "max"}, 4096),
        ("4:memory:/job\n2:cpu:/\n", {"memory/job/memory.limit_in_bytes": "8192", "cpu/memory.limit_in_bytes": "1"}, 8192),
        ("", {}, float("inf")),
    ],
)
def test_the_memory_of_a_container_or_job_is_known(tmp_path, groups, files, expected):
    assert control_groups.memory(groups, _groups(tmp_path, files)) == expected


def test_available_memory_is_within_the_limit_of_a_job(monkeypatch):
    assert 0 < available_megabytes() <= os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
    monkeypatch.setattr(control_groups, "memory", lambda _: 300 << 20)
    assert available_megabytes() == control_groups.free_memory_bytes() >> 20 == 300


def test_several_processes_share_what_may_be_used_unless_the_user_says_otherwise(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cpus, "available", lambda: 8)
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    assert [cpus.environment(count)["OMP_NUM_THREADS"] for count in (1, 3, 20)] == ["8", "2", "1"]
    assert cpus.environment(3, threads=5)["OMP_NUM_THREADS"] == "5"
    monkeypatch.setenv("OMP_NUM_THREADS", "4,2")
    assert cpus.environment(3)["OMP_NUM_THREADS"] == "4"
    assert cpus.default_threads() == 4


@pytest.mark.parametrize(
    ("said", "expected"),
    [({}, "None 5000"), ({"OMP_WAIT_POLICY": "ACTIVE"}, "ACTIVE None"), ({"GOMP_SPINCOUNT": "7"}, "None 7")],
)
def test_threads_sleep_while_they_wait_unless_the_user_says_otherwise(said: dict[str, str], expected: str) -> None:
    code = (
        "import os, vidgen.app.cli as cli; cli.main([]); print(os.environ.get('OMP_WAIT_POLICY'), os.environ.get('GOMP_SPINCOUNT'))"
    )
    names = ("OMP_WAIT_POLICY", "GOMP_SPINCOUNT", "KMP_BLOCKTIME")
    environment = {name: value for name, value in os.environ.items() if name not in names}
    done = subprocess.run([sys.executable, "-c", code], env=environment | said, cwd=REPOSITORY, capture_output=True, text=True)
    assert done.stdout.strip() == expected, done.stderr


@pytest.mark.parametrize(("said", "expected"), [(None, "16"), ("30", "30")])
def test_the_threads_of_numpy_sleep_early_unless_the_user_says_otherwise(monkeypatch, said, expected):
    monkeypatch.setattr(os, "environ", {"OPENBLAS_THREAD_TIMEOUT": said} if said else {})
    tuning.tune_process()
    assert os.environ["OPENBLAS_THREAD_TIMEOUT"] == expected


def test_so_do_those_of_opencv(monkeypatch):
    monkeypatch.setattr(os, "environ", {"OPENCV_THREAD_POOL_ACTIVE_WAIT_MAIN": "7"})
    tuning.tune_process()
    assert [os.environ[f"OPENCV_THREAD_POOL_ACTIVE_WAIT_{thread}"] for thread in ("MAIN", "WORKER")] == ["7", "100"]


def test_threads_that_only_sleep_outnumber_the_processors_and_end_with_their_context() -> None:
    before = set(threading.enumerate())
    with spinning.no_spinning():
        sleepers = [thread for thread in set(threading.enumerate()) - before if thread.name == "vidgen-sleeper"]
        assert len(sleepers) * max(1, torch.get_num_threads() - 1) >= cpus.visible()
    assert not all(thread.is_alive() for thread in sleepers)


def test_threads_spin_only_while_the_machine_is_idle(monkeypatch: pytest.MonkeyPatch) -> None:
    # Seconds run and waited: idle twice, busy, at rest, busy while a thread ends, idle.
    times = [{"1": pair} for pair in [(0, 0), (1, 0.01), (2, 0.02), (3, 1), (3, 1), (4, 2), (5, 2)]]
    for moment in times[:5]:
        moment["2"] = (0, 50)
    ended, events, own, scheduled = threading.Event(), [], threading.current_thread(), spinning.scheduled
    monkeypatch.setattr(spinning, "scheduled", lambda: times.pop(0) if threading.current_thread() is own else scheduled())
    monkeypatch.setattr(ended, "wait", lambda _: not times)

    @contextmanager
    def brake():
        events.append(("sleep", 7 - len(times)))
        yield
        events.append(("spin", 7 - len(times)))

    spinning.follow(spinning._load(ended), brake)
    assert events == [("sleep", 0), ("spin", 2), ("sleep", 4), ("spin", 7)]


def test_the_waiting_of_threads_is_read_where_the_system_tells(tmp_path: Path) -> None:
    assert spinning.scheduled(tmp_path / "none") == {}
    assert spinning.scheduled(_groups(tmp_path, {"7/schedstat": "1500000000 250000000 3", "8/stat": ""})) == {"7": (1.5, 0.25)}


def test_a_container_limits_the_threads_of_torch_and_the_user_comes_first(monkeypatch: pytest.MonkeyPatch) -> None:
    before = torch.get_num_threads()
    monkeypatch.setattr(cpus, "available", lambda: 2)
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    try:
        torch.set_num_threads(3)
        runtime.limit_threads(None)
        assert torch.get_num_threads() == 2
        monkeypatch.setenv("OMP_NUM_THREADS", "3")
        torch.set_num_threads(3)
        runtime.limit_threads(None)
        assert torch.get_num_threads() == 3
    finally:
        torch.set_num_threads(before)


@pytest.mark.parametrize(("said", "expected"), [({}, "7"), ({"OPENCV_FOR_THREADS_NUM": "5"}, "5")])
def test_opencv_follows_omp_num_threads_unless_it_has_a_number_of_its_own(said, expected):
    code = "import cv2, vidgen; print(cv2.getNumThreads())"
    environment = {name: value for name, value in os.environ.items() if name != "OPENCV_FOR_THREADS_NUM"} | {"OMP_NUM_THREADS": "7"}
    done = subprocess.run([sys.executable, "-c", code], env=environment | said, cwd=REPOSITORY, capture_output=True, text=True)
    assert done.stdout.strip() == expected, done.stderr


def test_a_number_of_threads_also_holds_for_opencv():
    before = cv2.getNumThreads()
    try:
        runtime.limit_threads(3)
        runtime.limit_threads(None)
        assert cv2.getNumThreads() == 3
    finally:
        cv2.setNumThreads(before)


@pytest.mark.parametrize(
    ("said", "expected"),
    [({}, "5"), ({"OMP_NUM_THREADS": "7"}, "5"), ({"OMP_NUM_THREADS": "7", "OPENCV_FOR_THREADS_NUM": "3"}, "3")],
)
def test_opencv_gets_the_share_of_its_process_unless_it_has_a_number_of_its_own(monkeypatch, said, expected):
    monkeypatch.setattr(os, "environ", dict(said))
    cpus.settle()
    assert cpus.environment(2, threads=5)["OPENCV_FOR_THREADS_NUM"] == expected


@pytest.mark.parametrize(
    ("available", "stated", "asked", "expected"),
    [(8, "", None, 0), (6, "", None, 6), (8, "3", None, 3), (8, "3", 2, 2), (8, "3", 5, 5), (4, "", 6, 4)],
)
def test_codecs_keep_to_the_number_of_threads(monkeypatch, available, stated, asked, expected):
    monkeypatch.setattr(os, "cpu_count", lambda: 8)
    monkeypatch.setattr(cpus, "available", lambda: available)
    monkeypatch.setattr(cpus, "_asked", None)
    monkeypatch.setenv("OMP_NUM_THREADS", stated)
    runtime.limit_threads(asked)
    assert cpus.codec_threads() == expected


def test_a_frame_of_the_included_model_is_timed() -> None:
    clock, processor = bench_busy.timer("torch")(0.0)
    assert min(clock, processor) > 0


@pytest.mark.long
def test_a_translation_is_timed_with_and_without_its_footage(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for number in range(3):
        cv2.imwrite(str(tmp_path / f"{number}.png"), np.zeros((32, 48), np.uint8))
    model = str(REPOSITORY / "tests/fixtures/stored/0.2/models/footage.safetensors")
    done = CliRunner().invoke(bench_footage.main, [model, str(tmp_path), "--turns", "1"])
    assert re.search(r"(│ \d+ +){4}│", done.output), done.output
    refused = CliRunner().invoke(bench_footage.main, [model, f"{tmp_path}[0:1]"])
    assert (refused.exit_code, "timing needs at least two" in refused.output) == (1, True)
    del refused
    gc.collect()
    assert not capsys.readouterr().err, "its progress bar ends with it, and not in a later test"


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="other systems bind no threads")
@pytest.mark.parametrize("imports", ["vidgen, torch", "torch, vidgen"])
def test_a_program_that_imports_vidgen_keeps_its_settings_and_all_its_bound_threads(imports):
    code = f"""
import os, threading, {imports}
from vidgen.models import runtime; from vidgen import system
before = torch.get_num_threads()
runtime.Runtime.choose("cpu")
assert torch.get_num_threads() == min(before, {cpus.available()})
assert threading.active_count() == 1 and "GOMP_SPINCOUNT" not in os.environ
assert system.heap.keep_freed_memory.cache_info().misses == 0
"""
    environment = {name: value for name, value in os.environ.items() if "OMP_" not in name} | {"OMP_PROC_BIND": "true"}
    subprocess.run([sys.executable, "-c", code], env=environment, cwd=REPOSITORY, check=True)
