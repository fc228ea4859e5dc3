"""Recognizes jobs in ledgers of earlier formats, whose names are hashes of options as they were then.

Format 1, which has no number, holds all arguments by their earlier names. Format 2 leaves out the defaults of its time.
"""

import logging
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from vidgen.app.jobs import ledger
from vidgen.app.jobs.clips import Clip
from vidgen.system import durable
from vidgen.system.tasks import ClipTask, command_of

log = logging.getLogger(__name__)

_NAMES_OF_BATCHES = {"inputs": "clips", "inputs_list": "inputs", "gpus": "gpus_per_worker"}
_NAMES = {
    "animate": {"budget_seconds": "time_limit", "model": "run", "output": "out", "frame_rate": "fps"},
    "condition": {"clip": "clips", "kind": "to", "frame_rate": "fps"},
    "evaluate": {"labels": "label_encoding", "weights": "pretrained"},
    "label": {"clip": "clips", "head": "apply", "labels": "label_encoding", "counted": "count", "frame_rate": "fps"},
    "translate": {
        "labels": "label_encoding",
        "further": "input",
        "steady": "smoothing",
        "chosen": "style",
        "frame_rate": "fps",
        "compiled": "compile",
        "weights": "checkpoint",
        "samples": "num_samples",
        "class_name": "class",
        "inverted": "invert",
    },
}
_FORMER_DEFAULTS: dict[str, dict[str, Any]] = {"animate": {"method": "patch", "fps": 12.0}}
"""By command, the defaults of formats 1 and 2 that have changed since."""
_OF_BATCHES = ("inputs", "out", "inputs_list", "shard", "engine", "workers", "address", "gpus", "skip_existing", "overwrite")
_UNDECISIVE = ("threads", "device", "cache", "no_cache")
_TRANSLATE = (
    *("labels", "side_by_side", "work_size", "steady", "styles", "chosen", "reference", "start", "end", "frame_rate", "precision"),
    *("quality", "seed", "weights", "class_name", "inverted", "pretrained"),
)


def renamed_options(kind: type[ClipTask]) -> dict[str, str]:
    """The current name of each option that ledgers of format 1, and the lists that they refer to, call otherwise."""
    return _NAMES_OF_BATCHES | _NAMES.get(command_of(kind), {})


def task_of(kind: type[ClipTask], arguments: Mapping[str, Any]) -> ClipTask:
    """The task that these arguments describe."""
    names = renamed_options(kind)
    return kind(**{names.get(name, name): value["path"] if isinstance(value, dict) else value for name, value in arguments.items()})


def continued(task: ClipTask, folder: Path) -> ClipTask:
    """The task with the defaults that the batch in a folder began with, so that all its results are alike."""
    command = command_of(type(task))
    defaults = {name: value for name, value in _FORMER_DEFAULTS.get(command, {}).items() if name not in task.stored()}
    if task.overwrite or not defaults:
        return task
    then = task.model_copy(update=defaults)
    if names_for(then, ledger.read(folder).jobs) is None:
        return task
    log.info(
        "continuing the batch with its original settings: %s", " and ".join(f"{name} {value}" for name, value in defaults.items())
    )
    return then


def for_videos(task: ClipTask, folder: Path) -> dict[str, Any]:
    """The options that the videos of a begun batch need to come out as its first ones did: 0.2 made their loops of patches."""
    options = task.stored()
    if task.overwrite or command_of(type(task)) != "animate" or "loop" not in options or "method" in options:
        return {}
    job = ledger.job_name("animate", task.decisive())
    latest = next((start for start in reversed(ledger.read(folder).jobs) if start["job"] == job), None)
    if latest is None or not (latest.get("for_videos") or str(latest.get("vidgen")).startswith("0.2.")):
        return {}
    log.info("continuing the batch with its original settings: method patch for clips")
    return {"method": "patch"}


def names_for(task: ClipTask, starts: Sequence[Mapping[str, Any]]) -> Callable[[Clip], str] | None:
    """The name of this very job for each clip in the ledger; None if it had no other name.

    Args:
        starts: the lines of the ledger that say what was run.
    """
    command = command_of(type(task))
    defaults = _FORMER_DEFAULTS.get(command, {})
    for start in reversed([start for start in starts if start["command"] == command]):
        if "format" not in start:
            digest = ledger.job_name(command, _decisive(task, start["arguments"]))
            if digest == start["job"]:
                return lambda clip: _name(task, digest, clip)
        elif defaults and start["format"] == 2:
            digest = ledger.job_name(command, dict(item for item in task.decisive().items() if item not in defaults.items()))
            if digest == start["job"]:
                return lambda clip: ledger.clip_job_name(digest, clip.values)
        elif defaults and start["job"] != ledger.job_name(command, task.decisive()):
            break  # another job has taken over the folder, and may have the name that this one had
    return None


def _name(task: ClipTask, digest: str, clip: Clip) -> str:
    options = clip.values.get("options", {})
    special = _special_to_translation(task, options) if command_of(type(task)) == "translate" else _by_former_names(task, options)
    return ledger.clip_job_name(digest, special)


def _decisive(task: ClipTask, arguments: Mapping[str, Any]) -> dict[str, Any] | None:
    """The values that the job's name is a hash of; None if the task has decisive options that did not exist then."""
    fields = {name.removesuffix("_"): name for name in type(task).options()}
    known = {old: renamed_options(type(task)).get(old, old) for old in arguments}
    decisive = task.decisive()
    if not set(decisive) <= set(known.values()):
        return None
    if command_of(type(task)) == "translate":
        values = {old: _as_told(getattr(task, fields[known[old]])) for old in _TRANSLATE}
        return {**values, "model": decisive["model"]}
    result = {}
    for old, new in known.items():
        if old not in (*_OF_BATCHES, *_UNDECISIVE) and task.several(fields[new]) != "each":
            value = getattr(task, fields[new])
            is_file = isinstance(value, Path) and value.is_file()
            result[old] = durable.fingerprint(value).sha256 if is_file else _as_told(value, {"path": str(value)})
    return result


def _as_told(value: Any, path: Any = None) -> Any:
    if isinstance(value, Path):
        return path or str(value)
    return list(value) if isinstance(value, tuple) else value


def _by_former_names(task: ClipTask, options: Mapping[str, Any]) -> dict[str, Any]:
    former = {new: old for old, new in renamed_options(type(task)).items()}
    return {"arguments": {former.get(name, name): value for name, value in options.items()}} if options else {}


def _special_to_translation(task: ClipTask, options: Mapping[str, Any]) -> dict[str, Any]:
    shared = dict(task)
    inputs: dict[str, Any] = {name: options[name] for name in ("instances", "first_frame") if name in options}
    if "first_frame" not in options and shared["first_frame"] is not None:
        inputs["first_frame"] = str(shared["first_frame"])
    for index, entry in enumerate(options.get("input", ())):
        word, _, path = entry.partition("=")
        inputs[word or f"?{index}"] = path
    if "style" in options:
        inputs["style"] = options["style"][-1]
    special: dict[str, Any] = {"inputs": inputs} if inputs else {}
    if "num_samples" in options:
        special["sample"] = options["seed"] - shared["seed"]
    former = {new: old for old, new in renamed_options(type(task)).items()}
    told = ("instances", "first_frame", "input", "style", "num_samples", *(("seed",) if "sample" in special else ()))
    changed = {former.get(name, name): value for name, value in options.items() if name not in told}
    return special | ({"options": changed} if changed else {})
