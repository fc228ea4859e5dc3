"""Runs a batch: finds the remaining clips, passes them to workers, and records the results."""

import functools
import logging
import os
import time
from collections import Counter, deque
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from itertools import zip_longest
from pathlib import Path
from typing import Any

import vidgen
from vidgen.app.jobs import ledger
from vidgen.app.jobs.clips import Clip, check_distinct, in_shard, without_gc
from vidgen.app.jobs.engines import Engine, Outcome, Work, in_this_process
from vidgen.app.jobs.inputs import Inputs
from vidgen.app.jobs.outputs import first_modified
from vidgen.media import paths
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

MAX_TRIES = 3
"""How often a clip is tried if its workers die."""
MAX_RESULTS = 1000
"""Maximum number of results in a report; the ledger has all of them."""
_MOST_SHOWN = 20
_BUSY_SECONDS = 60.0
_BUSY_WAIT_SECONDS = 0.2


@dataclass(frozen=True)
class Job:
    """What a batch does with each of its clips.

    Attributes:
        command: the command that runs it.
        work: the work of its workers.
        folder: of the outputs and the ledger.
        decides: everything besides the clip that determines its result; results with other values belong to another job.
        task: the complete task as JSON values, for running it again.
        places: what a clip writes; its output comes first.
        reads: what a clip is made from, which no output may replace.
        former: takes the starts in a ledger, and returns this job's earlier name for a clip there, if it has one.
        for_videos: options that its videos get because an earlier release began it; the ledger remembers them.
        is_unworked: whether a clip's existing output is only a copy of its input, which is replaced.
        check_skipped: gets the clips whose existing outputs are to be kept, before any work, and may refuse.
    """

    command: str
    work: Work
    folder: Path
    decides: Mapping[str, Any]
    task: Mapping[str, Any]
    places: Callable[[Clip], Sequence[durable.Output]]
    reads: Callable[[Clip], Inputs]
    former: Callable[[Sequence[Mapping[str, Any]]], Callable[[Clip], str] | None] = lambda starts: None
    for_videos: Mapping[str, Any] = field(default_factory=dict)
    is_unworked: Callable[[Clip], bool] = lambda clip: False
    check_skipped: Callable[[Sequence[Clip]], None] = lambda clips: None

    @functools.cached_property
    def digest(self) -> str:
        """The job's name in the ledger."""
        return ledger.job_name(self.command, self.decides)

    def name_for(self, clip: Clip) -> str:
        """The job's name for one clip, which may depend on the clip's own values."""
        return ledger.clip_job_name(self.digest, clip.values)

    def key(self, clip: Clip) -> str:
        """The name of a clip's output in the ledger: relative to the folder if it is inside."""
        path = os.path.abspath(clip.output)
        return path[len(self._below) :].replace(os.sep, "/") if path.startswith(self._below) else path

    @functools.cached_property
    def _below(self) -> str:
        """Prefix of the absolute paths of everything in the folder."""
        return os.path.join(os.path.abspath(self.folder), "")


@dataclass
class Report:
    """The results of a batch.

    Attributes:
        results: results of the tasks done by this start, up to `MAX_RESULTS`.
        failures: the first reasons of failures.
        num_before: number of clips done by earlier starts.
        skipped: outputs that already existed and were not changed.
    """

    folder: Path
    num_clips: int = 0
    num_done: int = 0
    num_failed: int = 0
    num_before: int = 0
    skipped: list[str] = field(default_factory=list)
    results: list[dict[str, Any]] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    seconds: float = 0.0

    def to_dict(self) -> dict[str, Any]:
        """JSON values, including the result of each clip unless there are too many."""
        results = self.results + [{"output": path, "skipped": True} for path in self.skipped]
        counts = {"done": self.num_done, "failed": self.num_failed, "done_before": self.num_before, "skipped": len(self.skipped)}
        if self.num_clips > MAX_RESULTS:
            results = []
        return {"ledger": str(self.folder / ledger.NAME), **counts, "seconds": round(self.seconds, 2), "results": results}


def run(
    job: Job,
    clips: Sequence[Clip],
    *,
    engine: Engine = in_this_process,
    shard: tuple[int, int] = (1, 1),
    overwrite: bool = False,
    skip_existing: bool = False,
) -> Report:
    """Do every clip that this job has not done yet, and record the results in the ledger.

    Raises:
        OutputError: two clips share an output, or an output cannot be written; raised before any work.
        BusyError: the same batch is already running.
        VidgenError: the work cannot start, for instance because a model cannot be loaded.
    """
    started = time.monotonic()
    check_distinct(clips)
    clips = clips if shard[1] == 1 else [clip for clip in clips if in_shard(clip.identity, shard)]
    report = Report(job.folder, len(clips))
    digest = job.digest
    record = ledger.read(job.folder)
    former = job.former(record.jobs)

    def names(clip: Clip) -> tuple[str, ...]:
        return (job.name_for(clip),) if former is None else (job.name_for(clip), former(clip))

    undone = clips if overwrite else _undone(job, clips, record, names)
    report.num_before = len(clips) - len(undone)
    with ledger.opened(job.folder, digest, shard) as (lines, begun):
        todo, fresh, skipped = [], [], []
        for clip in undone:
            key = job.key(clip)
            written = record.written(key, names(clip))
            was_cut_off = begun.deaths.get(key) or (key in begun.deaths and key not in record.entries)
            is_free = bool(was_cut_off and not written) or job.is_unworked(clip)  # no hash tells what is there
            if skip_existing and not is_free and clip.fault is None and _has_other_result(job.places(clip), written):
                skipped.append(clip)
                continue
            consent: dict[str, Any] = {"overwrite": overwrite or is_free}
            if written and not consent["overwrite"]:
                consent = {"overwrite": True, "replaces": written}
            todo.append((clip, consent, written))
            fresh += [] if clip.fault is not None or written or is_free else [clip]
        job.check_skipped(skipped)
        report.skipped = [clip.output for clip in skipped]
        _check(job, fresh, overwrite=overwrite)
        lines.write(
            {
                "format": ledger.FORMAT,
                "job": digest,
                "command": job.command,
                "vidgen": vidgen.__version__,
                "clips": len(clips),
                "shard": None if shard[1] == 1 else f"{shard[0]}/{shard[1]}",
                "working_folder": os.getcwd(),
                "task": job.task,
                **({"for_videos": job.for_videos} if job.for_videos else {}),
            }
        )
        if former is not None:
            left = set(map(id, undone))
            _rename(job, [clip for clip in clips if id(clip) not in left], record, lines)
        _Driver(job, report, lines, begun).run(todo, engine)
    report.seconds = time.monotonic() - started
    return report


@without_gc()
def _undone(job: Job, clips: Sequence[Clip], record: ledger.Record, names: Callable[[Clip], Collection[str]]) -> list[Clip]:
    """The clips that this job has not done, whose outputs are gone, or whose inputs have changed since."""
    undone, num_changed = [], 0
    for clip in clips:
        entry = record.done(job.key(clip), names(clip))
        if entry is None or job.is_unworked(clip) or _lacks_output(job, clip, entry):
            undone.append(clip)
        elif clip.fault is None and "inputs" in entry and job.reads(clip).differ_from(entry["inputs"]):
            undone.append(clip)
            num_changed += 1
    if num_changed:
        log.info("%d of %d inputs have changed since their results were written; doing them again", num_changed, len(clips))
    return undone


def _lacks_output(job: Job, clip: Clip, entry: Mapping[str, Any]) -> bool:
    if not os.path.lexists(clip.output):
        return True
    if clip.fault is not None or "further_sha256" not in entry:
        return False
    further = zip(job.places(clip)[1:], entry["further_sha256"], strict=False)
    return any(sha256 and place.kind != "sidecar" and not place.exists() for place, sha256 in further)


def _has_other_result(places: Sequence[durable.Output], written: Sequence[str | None]) -> bool:
    return places[0].exists() and (not written or first_modified(places, written) is not None)


def _rename(job: Job, clips: Sequence[Clip], record: ledger.Record, lines: ledger.Ledger) -> None:
    """Record finished clips under the job's present name, which a status counts by."""
    for clip in clips:
        entry = record.entries[job.key(clip)]
        if entry["job"] != job.name_for(clip):
            lines.write({**entry, "job": job.name_for(clip)})


def _check(job: Job, clips: Sequence[Clip], *, overwrite: bool) -> None:
    places = [place for clip in clips for place in job.places(clip)]
    durable.check_places(places, inputs=[file for clip in clips for file in job.reads(clip).files], overwrite=overwrite)


class _Driver:
    """Feeds an engine, and decides what happens to clips whose workers died."""

    def __init__(self, job: Job, report: Report, lines: ledger.Ledger, begun: ledger.Begun) -> None:
        self._job, self._report, self._lines = job, report, lines
        self._names: dict[str, str] = {}
        self._written: dict[str, Sequence[str | None]] = {}
        self._tries: Counter[str] = Counter(begun.deaths)
        self._busy_since: dict[str, float] = {}

    def run(self, todo: Sequence[tuple[Clip, Mapping[str, Any], Sequence[str | None]]], engine: Engine) -> None:
        """Do clips, each with the values that say what it may replace, and the hashes of what it has written before."""
        queue: deque[Clip] = deque()
        for clip, consent, written in todo:
            self._written[self._job.key(clip)] = written
            self._names[self._job.key(clip)] = self._job.name_for(clip)
            clip = replace(clip, values={**clip.values, **consent})
            tries = self._tries[self._job.key(clip)]
            if clip.fault is not None:
                self._end(Outcome(clip, "failed", reason=clip.fault))
            elif tries >= MAX_TRIES:
                self._end(Outcome(clip, "failed", reason=f"the process died {tries} times while working on this clip"))
            else:
                queue.append(clip)
        total = len(queue)
        at_work: set[str] = set()

        def begin(clip: Clip) -> None:
            at_work.add(self._job.key(clip))
            self._lines.begin(self._job.key(clip))

        with (
            progress.task(f"{self._job.command}: clips", total if total > 1 else None) as update,
            closing(engine(self._job.work, queue, begin)) as outcomes,  # type: ignore[type-var]
        ):
            try:
                for outcome in outcomes:
                    at_work.discard(self._job.key(outcome.clip))
                    again = self._again(outcome)
                    if again is not None:
                        queue.append(again)
                    update(total - len(queue) - len(at_work))
            except (Exception, KeyboardInterrupt, SystemExit) as error:
                # Stopped normally: clips in progress are not suspected of killing workers.
                for key in at_work:
                    self._lines.settle(key)
                if isinstance(error, KeyboardInterrupt) and not error.args:
                    raise KeyboardInterrupt("the finished results are kept; run the same command to resume") from None
                raise

    def _again(self, outcome: Outcome) -> Clip | None:
        """Record an outcome; returns the clip if it should be tried again."""
        key = self._job.key(outcome.clip)
        if outcome.status == "died":
            self._tries[key] += 1
            if self._tries[key] < MAX_TRIES:
                values = {name: value for name, value in outcome.clip.values.items() if name != "replaces"}
                return replace(outcome.clip, values={**values, "overwrite": True})  # it may have died after writing
            reason = f"{outcome.reason}, {self._tries[key]} times"
            outcome = Outcome(outcome.clip, "failed", reason=reason)
        elif outcome.status == "busy":
            since = self._busy_since.setdefault(key, time.monotonic())
            if time.monotonic() - since < _BUSY_SECONDS:
                time.sleep(_BUSY_WAIT_SECONDS)  # its previous worker may be about to end
                return outcome.clip
        self._end(outcome)
        return None

    def _end(self, outcome: Outcome) -> None:
        report, key = self._report, self._job.key(outcome.clip)
        entry: dict[str, Any] = {"clip": outcome.clip.identity, "output": key, "job": self._names[key]}
        first, *further = [new or old for new, old in zip_longest(outcome.written, self._written[key])] or [None]
        entry |= {"sha256": first, **({"further_sha256": further} if further else {})}
        if outcome.status == "done":
            report.num_done += 1
            if len(report.results) < MAX_RESULTS:
                report.results.append(dict(outcome.details))
            entry |= {"status": "done", "seconds": outcome.seconds, "inputs": outcome.inputs}
            self._lines.write(entry)
        else:
            report.num_failed += 1
            reason = outcome.reason or "failed"
            if len(report.failures) < _MOST_SHOWN:
                report.failures.append(reason)
                log.error("%s", reason)
            elif report.num_failed == _MOST_SHOWN + 1:
                log.error("further failures are listed in %s", paths.display(self._job.folder / ledger.NAME))
            foreign = {"foreign": True} if outcome.is_foreign else {}
            self._lines.write({**entry, "status": "failed", "reason": reason, "seconds": outcome.seconds, **foreign})
        self._lines.settle(key)
