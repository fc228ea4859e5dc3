"""Runs any task: for a command, `jobs retry` and other programs."""

import logging
from collections.abc import Sequence
from pathlib import Path

from vidgen.app.jobs.clips import mark_further_output, marked, names_file, parse_shard
from vidgen.app.jobs.inputs import declared_inputs, files_of, list_clips
from vidgen.errors import ConfigError
from vidgen.media import folders, paths
from vidgen.system import durable
from vidgen.system.tasks import ClipTask, Result, Task, Workers

log = logging.getLogger(__name__)


def run(task: Task) -> Result:
    """Run a task, and return its result.

    A task for several clips becomes a batch with a ledger in the output folder; a single clip is done directly.

    Raises:
        PartialFailure: some of several clips failed; the others are done.
        VidgenError: it cannot be done.
    """
    with durable.protecting(lambda: declared_inputs(task)), folders.with_subfolders(task.is_gate):
        task.check()
        return _run(task)


def _run(task: Task) -> Result:
    if not isinstance(task, ClipTask):
        task.warn_of_unused()
        with durable.claim(task.places(), inputs=task.reads(), overwrite=getattr(task, "overwrite", False)) as claim:
            return task.begin()(task, claim)
    task = task.for_inputs()
    if (task.out is None or names_file(task.out)) and len(clips := _clips_in_folder(task)) == 1:
        task = task.changed(clips=clips[0])
    if task.out is None and task.fills_folder is None:
        if len(task.clips) != 1 or task.inputs is not None:
            raise ConfigError("the results of several inputs need a folder", hint="set it with `out`")
        task = task.placed()
    parse_shard(task.shard)  # an invalid one is an error even for a single clip
    if _has_several(task):
        from vidgen.app.jobs.several import run_each

        return run_each(task)
    variants = [task.changed(**_outputs_of_variant(task, mark), **own) if own else task for mark, own in task.variants()]
    task.warn_of_unused()
    for name in sorted(task.stored().keys() & {*Workers.model_fields, "shard"}):
        log.warning("`%s` has no effect on a single input", name)
    result = _do(task, variants)
    task.finish(variants)
    return result


def _outputs_of_variant(task: ClipTask, mark: str) -> dict[str, str]:
    further = {name: mark_further_output(getattr(task, name), suffix, mark) for name, suffix in task.further_outputs().items()}
    return {"out": marked(task.output, mark), **further}


def _has_several(task: ClipTask) -> bool:
    if task.fills_folder is not None:
        return task.fills_folder
    return task.inputs is not None or len(task.clips) > 1 or len(list_clips(task, task.clip)) > 1 or bool(_clips_in_folder(task))


def _clips_in_folder(task: ClipTask) -> list[Path]:
    """List the clips of a task whose only input is a folder of clips; none for any other input."""
    if len(task.clips) != 1 or not (folder := Path(paths.expanded(task.clip))).is_dir():
        return []
    return [clip for clip in list_clips(task, task.clip) if clip != folder]


def _do(task: ClipTask, variants: Sequence[ClipTask]) -> Result:
    """The results of one clip, whose places are reserved from the start."""
    left = [variant for variant in variants if not (task.skip_existing and variant.places()[0].exists())]
    if task.is_gate:
        task.check_skipped(variant for variant in variants if variant not in left)
    results: list[Result] = [{"output": variant.out, "skipped": True} for variant in variants if variant not in left]
    places = [place for variant in left for place in variant.places()]
    if left:
        files = [file for variant in left for file in (*files_of(variant), *variant.reads())]
        with durable.claim(places, inputs=files, overwrite=task.overwrite) as claim:
            work = task.begin()
            results += [work(variant, claim) for variant in left]
    return results[0] if len(results) == 1 else {"results": results}
