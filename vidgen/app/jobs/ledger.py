"""The ledger of a batch: `jobs.jsonl` in the output folder, with one line for each finished clip.

Lines are only ever appended, so a crash costs at most the last one, and that clip is done again. The last line about an output
counts. A line names the job that wrote it by a hash of everything that determines the result, so that outputs of other jobs are
recognized. Shards, which may run on different hosts, have one ledger each, and readers read all of them.

While a batch runs, a journal next to it lists the clips that were started: an output that has no line yet may be replaced, and a
clip that repeatedly killed the driver itself is not tried forever.
"""

import hashlib
import json
import os
import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from vidgen.app.jobs.clips import without_gc
from vidgen.app.jobs.lists import read_json
from vidgen.errors import BusyError, InputError, OutputError
from vidgen.media import paths
from vidgen.system import durable

NAME = "jobs.jsonl"
FORMAT = 3
"""Format version of the lines that say what was run. They leave out defaults, so a new default needs a new version."""
_SYNC_SECONDS = 2.0
_WRITE_TRIES = 6
_WAIT_SECONDS = 0.5


def file_name(shard: tuple[int, int] = (1, 1)) -> str:
    """Name of the ledger of a batch, or of one of its shards."""
    return NAME if shard[1] == 1 else f"jobs.{shard[0]}-{shard[1]}.jsonl"


def job_name(command: str, decides: Mapping[str, Any] | None) -> str:
    """The name of a job, from everything besides the clip that determines its results."""
    return _hash([command, decides])[:12]


def clip_job_name(job: str, values: Mapping[str, Any]) -> str:
    """The name of a job for one clip, which may have values of its own."""
    special = {name: value for name, value in values.items() if name != "input"}
    return f"{job}-{_hash(special)[:8]}" if special else job


def _hash(value: Any) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=str).encode()).hexdigest()


@dataclass
class Record:
    """The content of all ledgers in a folder.

    Attributes:
        entries: the last line about each output, by the output's path in the folder.
        jobs: the starts of jobs, in the order of each ledger.
        num_torn: number of lines that cannot be read, for instance after a crash.
    """

    entries: dict[str, dict[str, Any]] = field(default_factory=dict)
    jobs: list[dict[str, Any]] = field(default_factory=list)
    num_torn: int = 0

    def done(self, key: str, names: Collection[str]) -> dict[str, Any] | None:
        """The entry for an output that this job, which may have several names, has finished; otherwise None."""
        entry = self.entries.get(key)
        return entry if entry is not None and entry["status"] == "done" and entry["job"] in names else None

    def written(self, key: str, names: Collection[str]) -> list[str | None]:
        """The hashes of the outputs of a clip, as earlier starts of this job have written them; empty if they have written none."""
        entry = self.entries.get(key)
        hashes = [] if entry is None or entry["job"] not in names else [entry.get("sha256"), *entry.get("further_sha256", ())]
        return hashes if any(hashes) else []


@without_gc()
def read(folder: Path) -> Record:
    """Read the ledgers of an output folder; returns an empty record if there are none.

    Raises:
        InputError: one cannot be read.
    """
    record = Record()
    try:
        files = [folder / NAME, *sorted(folder.glob("jobs.*-*.jsonl"), key=paths.natural_key)]
        for file in files:
            if file.is_file():
                _read_into(record, file)
    except OSError as error:
        raise paths.unreadable(folder, error) from error
    return record


def _read_into(record: Record, file: Path) -> None:
    with open(file, "rb") as lines:
        for line in lines:
            try:
                value = read_json(line)
                if "output" in value:
                    known = value["status"] in ("done", "failed") and isinstance(value["job"], str)
                    key = value["output"] if known else None
                    if not isinstance(key, str):
                        raise ValueError
                    record.entries[key] = value
                elif value.get("format", 1) > FORMAT:
                    raise InputError(f"{paths.display(file)}: was written by a later version of vidgen ({value.get('vidgen')})")
                else:
                    told = value["arguments" if "format" not in value else "task"]
                    if not isinstance(told, dict) or not isinstance(value["clips"], int):
                        raise ValueError
                    record.jobs.append(value)
            except ValueError, TypeError, KeyError, RecursionError:
                record.num_torn += 1


def require(folder: Path) -> Record:
    """Like `read`, for a folder that should have a batch.

    Raises:
        InputError: it has none.
    """
    record = read(folder)
    if not record.jobs:
        raise InputError(f"{paths.display(folder)}: is not the output folder of a batch; {NAME} is missing or empty")
    return record


class Ledger:
    """The ledger of a running batch; see `opened`."""

    def __init__(self, path: Path, job: str, lines: durable.Appender, begun: durable.Appender, was_torn: bool) -> None:
        self._path, self._job = path, job
        self._lines, self._begun = lines, begun
        self._is_torn = was_torn
        self._synced = time.monotonic()
        self._identity = _identity(path)

    def write(self, value: Mapping[str, Any]) -> None:
        """Append a line; waits a few seconds if the disk is full.

        Raises:
            OutputError: the disk stays full, or the file is gone.
        """
        if _identity(self._path) != self._identity:
            raise OutputError(
                f"{paths.display(self._path)}: vanished while the batch ran", hint="run the same command again; it continues"
            )
        line = json.dumps(value, default=str)
        for tries_left in reversed(range(_WRITE_TRIES)):
            try:
                # End a line that was truncated by a full disk first, so that it does not damage the next one.
                self._lines.write_line(f"\n{line}" if self._is_torn else line)
                self._is_torn = False
                break
            except OutputError:
                self._is_torn = True
                if not tries_left:
                    raise
                time.sleep(_WAIT_SECONDS)
        if time.monotonic() - self._synced > _SYNC_SECONDS:
            self.sync()

    def begin(self, key: str) -> None:
        """Record that work on an output starts."""
        self._note("+", key)

    def settle(self, key: str) -> None:
        """Record that work on an output ended normally, whether it succeeded or not."""
        self._note("=", key)

    def _note(self, sign: str, key: str) -> None:
        try:
            self._begun.write_line(sign + json.dumps([self._job, key]))
        except OutputError:  # the disk is full: `write` reports that, and waits
            pass

    def sync(self) -> None:
        """Flush all lines to disk."""
        self._lines.sync()
        self._synced = time.monotonic()


def _identity(path: Path) -> tuple[int, int] | None:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_dev, status.st_ino


@dataclass(frozen=True)
class Begun:
    """The journal of an earlier start of a job: how often each output was started but not finished."""

    deaths: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def read(cls, path: Path, job: str) -> Begun:
        """Read the journal at `path`; empty if there is none."""
        deaths: Counter[str] = Counter()
        try:
            with open(path, "rb") as lines:
                for line in lines:
                    try:
                        owner, key = read_json(line[1:])
                        if owner == job:
                            deaths[key] = deaths[key] + 1 if line[:1] == b"+" else 0
                    except ValueError, TypeError, RecursionError:
                        continue
        except OSError:
            pass
        return cls(deaths)


@contextmanager
def opened(folder: Path, job: str, shard: tuple[int, int] = (1, 1)) -> Iterator[tuple[Ledger, Begun]]:
    """The ledger of a batch, locked for this process, and what an earlier start of the same job had started.

    Raises:
        BusyError: another process is running the same batch.
        OutputError: the folder cannot be written to.
    """
    path = folder / file_name(shard)
    journal = folder / f".{path.name}.begun"
    try:
        durable.operations.make_folder(folder)
    except OSError as error:
        raise durable.describe_write_failure(error, path) from error
    with ExitStack() as stack:
        try:
            stack.enter_context(durable.lock(folder / f".{path.name}.lock"))
        except BusyError as error:
            owner = str(error).rpartition("(")[2].rstrip(")")
            raise BusyError(
                f"{paths.display(folder)}: another batch is writing here ({owner})", hint="wait for it, or choose another folder"
            ) from error
        begun = Begun.read(journal, job)
        with durable.appending(path) as lines, durable.appending(journal) as notes:
            ledger = Ledger(path, job, lines, notes, _ends_torn(path))
            yield ledger, begun
            ledger.sync()
        durable.operations.remove(journal)  # Windows cannot while it is open


def _ends_torn(path: Path) -> bool:
    with open(path, "rb") as file:
        if file.seek(0, os.SEEK_END) == 0:
            return False
        file.seek(-1, os.SEEK_END)
        return file.read(1) != b"\n"
