"""A run in several processes, on one host or many."""

import logging
import os
import signal
import socket
import subprocess
import sys
import time
from typing import Any

import psutil

from vidgen.errors import ConfigError, Terminated, TrainingError
from vidgen.system import cpus
from vidgen.training import run
from vidgen.training import settings as run_settings
from vidgen.training.data.clips import Clips
from vidgen.training.data.sequences import find_sequences, find_table
from vidgen.training.run import Folder

log = logging.getLogger(__name__)


def run_under_torchrun(
    devices: int, hosts: int, rendezvous: str | None, restarts: int, threads: int | None, patience: float
) -> None:
    """Let torchrun start `devices` processes of this command here, and wait for them.

    Args:
        patience: seconds after which torchrun itself is killed if none of its processes is left, since it would wait for
            machines that it can no longer reach.

    Raises:
        TrainingError: they failed more often than they may be restarted.
        Terminated: this process was asked to end; the run is saved.
    """
    environment = cpus.environment(devices, threads)
    # Each start of the processes meets at its own store. In one that outlives them, a restarted process may find where those of the
    # previous start listened, and wait there in vain.
    environment["TORCH_DISABLE_SHARE_RDZV_TCP_STORE"] = "1"
    meeting = ["--standalone"]
    if hosts > 1:
        # The same name for processes that meet at one place; the next start of a run, or of another one, gets a new one.
        name = os.environ.get("SLURM_JOB_ID", "vidgen")
        meeting = [f"--nnodes={hosts}", "--rdzv-backend=c10d", f"--rdzv-endpoint={rendezvous}", f"--rdzv-id={name}"]
        own, there = addresses_of(str(rendezvous))
        # Host names may not resolve, and addresses of namespaces and containers belong to no host.
        meeting += [f"--local-addr={own}", f"--rdzv-conf=is_host={'true' if own == there else 'false'}"]
    agent = [*meeting, f"--nproc-per-node={devices}", f"--max-restarts={restarts}", "-m", "vidgen", *sys.argv[1:]]
    # Each of them would print the result; it is printed here once.
    process = subprocess.Popen(
        [sys.executable, "-m", "vidgen.training.launcher", *agent], env=environment, stdout=subprocess.DEVNULL
    )
    received: list[int] = []

    def forward(number: int, frame: object) -> None:
        received.append(number)
        process.send_signal(number)

    before = {number: signal.signal(number, forward) for number in (signal.SIGTERM, signal.SIGINT)}
    try:
        code = _wait(process, patience)
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
    if signal.SIGINT in received:
        raise KeyboardInterrupt("the run is saved; run the same command to resume")
    if received:
        raise Terminated("the run is saved; run the same command to resume")
    if code:
        raise TrainingError(
            "one of the processes failed; see above", hint="run the same command to resume from the last checkpoint"
        )


def _wait(agent: subprocess.Popen[bytes], patience: float) -> int:
    """The exit code of torchrun; 1 if it had to be killed."""
    has_worked, alone_since = False, time.monotonic()
    while True:
        try:
            return agent.wait(timeout=1)
        except subprocess.TimeoutExpired:
            pass
        if _has_children(agent.pid):
            has_worked, alone_since = True, time.monotonic()
        elif has_worked and time.monotonic() - alone_since > patience:
            log.error("no process is left here, and the other machines do not respond")
            agent.kill()
            agent.wait()
            return 1


def _has_children(process: int) -> bool:
    """Whether a process has running child processes; True if the system does not say."""
    try:
        return any(child.status() != psutil.STATUS_ZOMBIE for child in psutil.Process(process).children())
    except psutil.Error:
        return True


def addresses_of(rendezvous: str) -> tuple[str, str]:
    """The address of this machine on the route to the meeting place, and the address of that place.

    Raises:
        ConfigError: it cannot be reached, or is not HOST:PORT.
    """
    host, _, port = rendezvous.rpartition(":")
    try:
        family, *_, place = socket.getaddrinfo(host.strip("[]"), int(port), type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect(place)  # sends nothing
            return str(probe.getsockname()[0]), str(place[0])
    except (OSError, ValueError, OverflowError) as error:
        raise ConfigError(f"`rendezvous` {rendezvous}: cannot be reached ({error}); expected HOST:PORT") from error


def result_in(folder: Folder, requeue: bool) -> dict[str, Any]:
    """The result of a run with several processes, from its folder.

    Raises:
        Unfinished: it stopped before its end, and `requeue` is set.
    """
    settings = run_settings.load_run_config(folder.config, [])
    sequences = find_sequences(settings.data)
    table = find_table(settings.data, sequences)
    clips = Clips(settings.data, sequences, table, seed=settings.train.seed, size_multiple=1, flow=None)
    stages = run.stages(settings, clips)
    total = sum(stage.num_steps for stage in stages)
    total = min(total, settings.train.max_steps or total)
    found = folder.newest_checkpoint()
    step = found.progress.step if found is not None else 0
    if requeue:
        run.check_is_complete(step, total)
    ended = run.ending(stages, step, settings.train.max_steps)
    return {"run": str(folder.path), "steps": step, "of_steps": total, "ended": ended}
