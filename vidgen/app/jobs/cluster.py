"""Batches on a Ray cluster: actors that have loaded what the task needs, on any of its machines.

All machines see the inputs and the output folder under the same paths. Ray restarts a dead actor, on another machine if its
own is gone. This module decides what happens to the clips it was processing: outputs appear by a rename, with the ledger next to
them, so the cluster has no state that matters.
"""

import logging
import os
import re
import socket
import time
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import nullcontext
from dataclasses import asdict
from typing import Any

import vidgen
from vidgen.app.jobs import engines
from vidgen.app.jobs.clips import Clip
from vidgen.app.jobs.engines import MAX_LOST_STARTS, Begin, Engine, Outcome, Work, attempt, error_of, outcome_of, reason_of
from vidgen.app.jobs.local_ray import confined
from vidgen.errors import ConfigError, MissingExtraError, VidgenError, install_hint
from vidgen.system import cpus
from vidgen.system.tuning import tune_process

log = logging.getLogger(__name__)

_PATIENCE_SECONDS = 30.0
_CONNECT_SECONDS = 5.0
_HEAD_SECONDS = 5.0
_REST_SECONDS = 1.0
_LAST_WORDS_SECONDS = 600


def on_ray(address: str | None = None, num_workers: int | None = None, gpus: float | None = None) -> Engine:
    """Actors of a Ray cluster.

    Args:
        address: address of the cluster; `auto` for the one on this machine; None to start one here for this batch.
        num_workers: number of workers; None for as many as fit.
        gpus: GPUs for each worker; may be a fraction.

    Raises:
        MissingExtraError: Ray is not installed.
        ConfigError: it does not have that many GPUs.
    """
    if gpus is not None and gpus > 1 and gpus != int(gpus):
        raise ConfigError(f"`gpus_per_worker` {gpus:g}: with Ray, a worker gets a fraction of one GPU, or whole GPUs")
    # Set before Ray is imported, since it would send usage data.
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    os.environ.setdefault("RAY_gcs_rpc_server_reconnect_timeout_s", str(_LAST_WORDS_SECONDS))  # Ray would end this process
    try:
        import ray
    except ImportError as error:
        raise MissingExtraError("Ray is not installed", hint=install_hint("cluster")) from error

    def run(work: Work, clips: deque[Clip], begin: Begin) -> Iterator[Outcome]:
        if not clips:
            return
        with confined() if _is_local(address) else nullcontext():
            _connect(ray, address)
            try:
                wanted = num_workers or _room(ray, gpus)
                _check_room(ray, gpus)
                yield from _Actors(ray, work, min(wanted, len(clips)), gpus).run(clips, begin)
            finally:
                ray.shutdown()

    return run


def _is_local(address: str | None) -> bool:
    """Whether Ray starts a new head for this address."""
    return not address or address == "local"


def _connect(ray: Any, address: str | None) -> None:
    if address is not None and not _answers(address):
        raise ConfigError(
            f"`address` {address}: cannot connect to a Ray cluster", hint="start Ray on the head node first: ray start --head"
        )
    try:
        ray.init(
            address=address or "local",
            include_dashboard=False if _is_local(address) else None,
            log_to_driver=False,
            logging_level=logging.ERROR,
        )
    except (ConnectionError, ValueError, RuntimeError, TimeoutError, ray.exceptions.RayError) as error:
        if _is_refusal(error):
            raise ConfigError(
                f"`address` {address}: authentication failed; the Ray cluster expects another token, or none",
                hint="set RAY_AUTH_MODE and RAY_AUTH_TOKEN_PATH here as on its head; `ray get-auth-token` there shows the token",
            ) from error
        raise ConfigError(f"`address` {address}: there is no Ray cluster ({reason_of(error)[:200]})") from error


def _is_refusal(error: Exception) -> bool:
    """Whether a cluster responded, but refused access."""
    return type(error).__name__ == "AuthenticationError" or "authenticat" in str(error).lower()


def _threads(nodes: Iterable[Mapping[str, Any]], num_workers: int) -> int:
    """Number of threads for each worker so that all of them fit on the available machines."""
    cores = [int(node["Resources"].get("CPU", 0)) for node in nodes if node.get("Alive")]
    fitting = (count for count in range(max(cores, default=1), 1, -1) if sum(own // count for own in cores) >= num_workers)
    return next(fitting, 1)


def _answers(address: str) -> bool:
    """Whether something listens at HOST:PORT; True for other forms of addresses, which Ray resolves itself."""
    host, separator, port = address.rpartition("://")[2].rpartition(":")
    if not separator or not port.isdecimal():
        return True
    try:
        socket.create_connection((host.strip("[]"), int(port)), timeout=_CONNECT_SECONDS).close()
    except OSError, OverflowError:
        return False
    return True


def _room(ray: Any, gpus: float | None) -> int:
    """How many workers fit, with one CPU core each."""
    resources = ray.cluster_resources()
    room = int(resources.get("CPU", 1))
    return max(1, min(room, int(resources.get("GPU", 0) / gpus)) if gpus else room)


def _check_room(ray: Any, gpus: float | None) -> None:
    has = ray.cluster_resources().get("GPU", 0)
    if gpus and has < min(gpus, 1):
        raise ConfigError(f"`gpus_per_worker` {gpus:g}: the cluster has {has:g} GPUs")


class Worker:
    """The class of the actors, which Ray creates on any machine."""

    def __init__(self, task: str, options: Mapping[str, Any], folder: str) -> None:
        """Store what to do. The first call opens it, so that its answer can report errors."""
        tune_process()
        self._work, self._folder = Work(task, options), folder
        self._opened: engines.Worker | None = None

    def hello(self) -> dict[str, Any]:
        """The version of vidgen here, and whether it can work."""
        about = {"version": vidgen.__version__, "node": socket.gethostname()}
        try:
            self._open()
        except Exception as error:
            hint = error.hint if isinstance(error, VidgenError) else None
            return {**about, "error": {"kind": type(error).__name__, "message": reason_of(error), "hint": hint}}
        return about

    def _open(self) -> engines.Worker:
        if self._opened is None:
            if not os.path.isdir(self._folder):
                raise ConfigError(
                    f"{socket.gethostname()}: this node cannot find the folder {self._folder}",
                    hint="all machines need the same shared folders",
                )
            os.chdir(self._folder)
            self._opened = self._work.open()
        return self._opened

    def do(self, clip: dict[str, Any]) -> dict[str, Any]:
        """Do a clip; see `attempt`."""
        return attempt(self._open(), Clip(**clip))


class _Actors:
    def __init__(self, ray: Any, work: Work, num_workers: int, gpus: float | None) -> None:
        self._ray = ray
        # Ray restarts them. Their clips are assigned again here, so that every clip is counted.
        # A worker requests one core, so that it fits after a machine is lost, and computes with its share of the cores,
        # where Ray would allow only one thread.
        environment = {"OMP_NUM_THREADS": str(cpus.stated_threads() or _threads(ray.nodes(), num_workers))}
        remote = ray.remote(
            num_cpus=1, num_gpus=gpus or 0, max_restarts=-1, max_task_retries=0, runtime_env={"env_vars": environment}
        )(Worker)
        self._actors = [remote.remote(work.task, dict(work.options), os.getcwd()) for _ in range(num_workers)]

    def run(self, clips: deque[Clip], begin: Begin) -> Iterator[Outcome]:
        """See `vidgen.app.jobs.engines.Engine`."""
        ray = self._ray
        head = ray.get_runtime_context().gcs_address
        pending: dict[Any, tuple[Any, Clip | None]] = {actor.hello.remote(): (actor, None) for actor in self._actors}
        idle: list[Any] = []
        resting: list[Any] = []
        num_lost, looked, warned = 0, time.monotonic(), time.monotonic()
        while clips or any(clip is not None for _, clip in pending.values()):
            while clips and idle:
                actor, clip = idle.pop(), clips.popleft()
                begin(clip)
                pending[actor.do.remote(asdict(clip))] = (actor, clip)
            done, _ = ray.wait(list(pending), num_returns=1, timeout=_REST_SECONDS) if pending else ([], [])
            now = time.monotonic()
            if now - looked > _HEAD_SECONDS:
                looked = now
                if not _answers(head):
                    raise VidgenError(
                        f"{head}: the head of the Ray cluster is gone", hint="run the same command again; it continues"
                    )
            if not done:
                if now - warned > _PATIENCE_SECONDS and not any(clip is not None for _, clip in pending.values()):
                    log.warning("no machine of the cluster has room for a worker, or it is still starting; waiting")
                    warned = now
                if not pending:
                    time.sleep(_REST_SECONDS)
                # A dead actor gets work again when it responds, wherever and whenever there is room for it.
                pending |= {actor.hello.remote(): (actor, None) for actor in resting}
                resting = []
            for answer in done:
                warned = now
                actor, lost = pending.pop(answer)
                try:
                    reply = ray.get(answer)
                except ray.exceptions.RayTaskError as error:
                    raise VidgenError(f"a worker failed: {reason_of(error)}") from error
                except ray.exceptions.RayError as error:
                    resting.append(actor)
                    if lost is None and isinstance(error, ray.exceptions.ActorUnavailableError):
                        continue  # it is starting
                    num_lost += 1
                    cause = _cause(error)
                    log.warning("a worker died (%s); Ray is restarting it", cause)
                    if num_lost >= MAX_LOST_STARTS * len(self._actors):
                        raise VidgenError(
                            f"workers died {num_lost} times in a row without finishing a clip; last cause: {cause}"
                        ) from error
                    if lost is not None:
                        yield Outcome(lost, "died", reason=f"the worker died while processing it ({cause})")
                    continue
                idle.append(actor)
                if lost is None:
                    _check(reply)
                else:
                    num_lost = 0
                    yield outcome_of(lost, reply)


def _check(reply: Mapping[str, Any]) -> None:
    if reply["version"] != vidgen.__version__:
        raise ConfigError(
            f"{reply['node']}: has vidgen {reply['version']}, but this machine has {vidgen.__version__}",
            hint="install the same version on all machines of the cluster",
        )
    if "error" in reply:
        raise error_of(**reply["error"])


def _cause(error: Exception) -> str:
    """The relevant part of a long message from Ray: a Python error, if there is one."""
    errors = [
        line.strip() for line in str(error).splitlines() if re.match(r"\s*(ModuleNotFound|Import|Memory|Attribute)\w*Error:", line)
    ]
    return errors[-1][:200] if errors else "its process ended"
