"""The state of a batch, from its ledger."""

from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vidgen.app.jobs import ledger
from vidgen.system import durable

_MOST_LISTED = 100


def status(folder: Path) -> dict[str, Any]:
    """The number of finished, failed and remaining clips in an output folder, with reasons.

    Raises:
        InputError: the folder contains no batch.
    """
    record = ledger.require(folder)
    latest = latest_starts(record)
    current = {job["job"] for job in latest}
    entries = [entry for entry in record.entries.values() if entry["job"].partition("-")[0] in current]
    failed = [entry for entry in entries if entry["status"] == "failed"]
    done = [entry for entry in entries if entry["status"] == "done"]
    total = sum(job["clips"] for job in latest)
    running = [owner for file in folder.glob(".jobs*.lock") if (owner := durable.holder(file)) is not None]
    result: dict[str, Any] = {
        "command": ", ".join(sorted({job["command"] for job in latest})),
        "clips": total,
        "done": len(done),
        "failed": len(failed),
        "left": max(0, total - len(done) - len(failed)),
        "running": ", ".join(running) or None,
        "seconds": round(sum(entry.get("seconds", 0.0) for entry in entries), 1),
        "reasons": dict(Counter(_kind(entry) for entry in failed).most_common(10)),
        "failures": {entry["output"]: entry["reason"] for entry in failed[:_MOST_LISTED]},
    }
    if len(failed) > _MOST_LISTED:
        result["further_failures"] = len(failed) - _MOST_LISTED
    if record.num_torn:
        result["torn_lines"] = record.num_torn
    return result


def latest_starts(record: Any) -> list[dict[str, Any]]:
    """The last start of the last job, for each of its shards."""
    last = record.jobs[-1]
    if last["shard"] is None:
        return [last]
    parts = last["shard"].partition("/")[2]
    shards = {job["shard"]: job for job in record.jobs if job["job"] == last["job"] and job["shard"] is not None}
    return [job for shard, job in shards.items() if shard.partition("/")[2] == parts]


def _kind(entry: Mapping[str, Any]) -> str:
    """The reason for a failure without its file name, to count equal ones."""
    reason = str(entry["reason"])
    _, separator, rest = reason.partition(": ")
    return rest if separator else reason
