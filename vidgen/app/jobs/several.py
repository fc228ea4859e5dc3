"""A task for several clips as a batch: one task for each, passed to workers as JSON values."""

import functools
import hashlib
import importlib
import itertools
import json
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any

import pydantic

from vidgen.app.jobs import batch, earlier_ledgers, ledger
from vidgen.app.jobs.clips import (
    MAX_CLIPS,
    Clip,
    Listed,
    common_folder,
    is_copy,
    is_still_image,
    mark_further_output,
    marked,
    names_file,
    parse_shard,
    place_of,
    read_list,
    relative_name,
    stem_of,
    without_gc,
)
from vidgen.app.jobs.companions import Companion, OneSourceError
from vidgen.app.jobs.engines import Engine, Work, in_processes, in_this_process
from vidgen.app.jobs.inputs import Inputs, declared_inputs, files_named, files_of, list_clips, with_descriptions
from vidgen.app.jobs.lists import Cell
from vidgen.errors import ConfigError, InputError, OutputError, PartialFailure
from vidgen.media import paths
from vidgen.system import durable
from vidgen.system.platforms import quoted
from vidgen.system.tasks import ClipTask, Workers, command_of


def run_each(task: ClipTask) -> dict[str, Any]:
    """Run a task for each of its clips, and return a report.

    Raises:
        PartialFailure: some failed; the others are done.
    """
    shard = parse_shard(task.shard)
    sources = find_sources(task)
    _check_folder(task.output, len(sources))
    folder = Path(paths.expanded(task.output))
    task = earlier_ledgers.continued(task, folder)
    for name in type(task).options():
        value = getattr(task, name)
        if value and task.several(name) == "never":
            found = paths.display(str(value[0] if isinstance(value, tuple) else value))
            raise ConfigError(f"`{name}` {found}: only supported for one input, but there are {len(sources)}")
    clips = _clips(task, sources)
    faults = [clip.fault for clip in clips if clip.fault is not None]
    if faults and len(faults) == len(clips):
        raise InputError(faults[0] + (f" (and {len(faults) - 1} more inputs)" if len(faults) > 1 else ""))
    for_videos = earlier_ledgers.for_videos(task, folder)
    shared = Each(task, for_videos)
    job = batch.Job(
        command_of(type(task)),
        Work("vidgen.app.jobs.several:open_each", shared.as_told()),
        folder,
        task.decisive(),
        task.changed(overwrite=False).stored(),
        shared.places,
        shared.reads,
        functools.partial(earlier_ledgers.names_for, task),
        for_videos,
        shared.is_unworked,
        lambda skipped: task.check_skipped(map(shared.task_for, skipped)),
    )

    def all_inputs() -> Iterator[Path]:
        """Include the clips that are done, or that another shard does."""
        yield from declared_inputs(task.model_copy(update={"clips": ()}))
        yield from (file for clip in clips if clip.fault is None for file in with_descriptions(files_of(shared.task_for(clip))))

    with durable.protecting(all_inputs):
        engine = engine_for(task)
        report = batch.run(job, clips, engine=engine, shard=shard, overwrite=task.overwrite, skip_existing=task.skip_existing)
        task.finish(shared.task_for(clip) for clip in clips)
    if report.num_failed:
        typed = quoted(Path(task.output))
        raise PartialFailure(
            f"{report.num_failed} of {report.num_clips} inputs failed; first error: {report.failures[0]}",
            hint=f"`vidgen jobs status {typed}` lists them, `vidgen jobs retry {typed}` tries them again",
        )
    return report.to_dict()


def engine_for(task: Workers) -> Engine:
    """The engine for the clips.

    Raises:
        ConfigError: an option belongs to the other engine.
    """
    if task.engine == "ray":
        from vidgen.app.jobs.cluster import on_ray

        return on_ray(task.address, task.workers, task.gpus_per_worker)
    for name in ("address", "gpus_per_worker"):
        value = getattr(task, name)
        if value is not None:
            raise ConfigError(f"`{name}` {value}: is for clusters, but the engine is {task.engine}")
    return in_this_process if task.workers is None else in_processes(task.workers)


class Each:
    """Runs a task for one clip after the other."""

    def __init__(self, task: ClipTask, for_videos: Mapping[str, Any]) -> None:
        self._task, self._for_videos = task, for_videos
        self._input_options = [name for name in task.input_options() if task.option(name).decides]
        self._files_named = functools.lru_cache(files_named)

    def as_told(self) -> dict[str, Any]:
        """JSON values for `open_each`."""
        kind = type(self._task)
        return {"class": f"{kind.__module__}:{kind.__qualname__}", "task": self._task.stored(), "for_videos": self._for_videos}

    def task_for(self, clip: Clip) -> ClipTask:
        """The task of one clip."""
        own = {"clips": (clip.values["input"],), "out": clip.output, "overwrite": clip.values.get("overwrite", False)}
        if self._for_videos and not is_still_image(clip.values["input"]):
            own |= self._for_videos
        task = self._task.model_copy(update=own)
        return task.changed(**clip.values["options"]) if "options" in clip.values else task

    def is_unworked(self, clip: Clip) -> bool:
        """See `Job`."""
        return clip.fault is None and is_copy(clip.values["input"], clip.output) and self.task_for(clip).replaces_copies()

    def places(self, clip: Clip) -> Sequence[durable.Output]:
        """See `Job`."""
        return self.task_for(clip).places()

    def reads(self, clip: Clip) -> Inputs:
        """The clip, what lies beside it, and every input that its options name."""
        task, where = self.task_for(clip), clip.values["input"]
        files = files_of(task)
        named = (
            file for name in self._input_options for file in self._files_named(getattr(task, name), task.option(name).contents)
        )
        further = {*with_descriptions(files), *named}.difference(files)
        return Inputs(files, sorted(further), _cut_of(where))


def _cut_of(where: str) -> str:
    return where.removeprefix(paths.split_cut(where)[0])


class Worker(Each):
    """Runs the tasks in a worker, which has loaded what all clips need."""

    def __init__(self, task: ClipTask, for_videos: Mapping[str, Any]) -> None:
        """Load it."""
        super().__init__(task, for_videos)
        self._work = task.begin()

    def __call__(self, clip: Clip) -> dict[str, Any]:
        """Do a clip."""
        task = self.task_for(clip)
        task.warn_of_unused()
        with durable.claim(task.places(), inputs=[*files_of(task), *task.reads()], overwrite=task.overwrite) as claim:
            result: dict[str, Any] = self._work(task, claim)
        return result


def open_each(options: Mapping[str, Any]) -> Worker:
    """A worker for the values from `Each.as_told`, ready to work."""
    module, _, name = options["class"].partition(":")
    return Worker(getattr(importlib.import_module(module), name)(**options["task"]), options["for_videos"])


# --- which clips ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Source:
    """A clip from the command line or a list.

    Attributes:
        where: path for `open_source`.
        options: options that a list sets for it.
        output: path in the output folder, if a list sets it.
        fault: why it cannot be read, if already known.
    """

    where: str
    options: Mapping[str, Any] = field(default_factory=dict)
    output: str | None = None
    fault: str | None = None


@without_gc()
def find_sources(task: ClipTask) -> list[Source]:
    """All clips from the command line and a list; if there are several, an unreadable one does not stop the others.

    Raises:
        ConfigError: a list has an unknown key or a wrong option.
        InputError: a single input, or the list, cannot be read.
    """
    items = task.items()
    sources = [Source(*item) for item in itertools.islice(items or (), MAX_CLIPS + 1)]
    for where in task.clips if items is None else ():
        try:
            sources += [Source(str(clip)) for clip in _without_results(list_clips(task, where), where, task.out)]
        except InputError as error:
            if len(task.clips) == 1 and task.inputs is None:
                raise
            sources.append(Source(where, fault=str(error)))
    if task.inputs is not None:
        sources += _listed(task, task.inputs)
    if len(sources) > MAX_CLIPS:
        raise InputError(f"{len(sources):,} inputs: a batch can have at most {MAX_CLIPS:,}", hint="run it in parts")
    return sources


def _without_results(clips: list[Path], where: str, out: str | None) -> list[Path]:
    """Drop the results of earlier starts from the clips of a folder that contains the output folder."""
    if out is None or not os.path.isdir(outer := place_of(paths.expanded(where))):
        return clips
    folder = Path(os.path.abspath(paths.expanded(out)))
    if Path(outer) not in folder.parents:
        return clips
    entries = ledger.read(folder).entries
    results = {str(folder / key) for key, entry in entries.items() if entry.get("sha256") or not entry.get("foreign")}
    return [clip for clip in clips if place_of(str(clip)) not in results] or clips


def _listed(task: ClipTask, listed: Path) -> Iterator[Source]:
    """The clips of a list: further inputs of a clip are next to its path, and options for it in `options`."""
    names = {name.removesuffix("_"): name for name in type(task).options()}
    belongings = [word for word, name in names.items() if task.several(name) == "each" and word != "input"]
    changes = {word: name for word, name in names.items() if task.several(name) == "same"}
    renamed = earlier_ledgers.renamed_options(type(task))
    changes |= {old: names[new] for old, new in renamed.items() if new in changes and old not in changes}
    for line in read_list(listed, inputs=belongings, options=changes):
        options: dict[str, Any] = {}
        for word, value in line.options.items():
            options[changes[word].removesuffix("_")] = _checked(type(task), changes[word], value, f"{line.where}: options: {word}")
        yield Source(line.input, {**line.values, **options}, line.output, _fault_of(line))


def _checked(kind: type[ClipTask], name: str, value: Any, where: str) -> Any:
    """Check a value of a list, as strictly as in a configuration: "3" is not a number, except in tables."""
    reader = _reader(kind, name)
    try:
        if isinstance(value, Cell):
            return reader.dump_python(reader.validate_strings(value.for_type(_type_of(kind, name))), mode="json")
        reader.validate_json(json.dumps(value), strict=True)
    except pydantic.ValidationError as error:
        raise ConfigError(f"{where}: {error.errors()[0]['msg'].removeprefix('Value error, ')}, got {value!r}") from None
    except ValueError as error:
        raise ConfigError(f"{where}: {error}, got {value!r}") from None
    return value


@functools.cache
def _type_of(kind: type[ClipTask], name: str) -> str:
    """The type of an option in JSON Schema. Times and rates count as numbers, although they may have units."""
    if kind.option(name).metavar in ("TIME", "RATE"):
        return "number"
    schema = _reader(kind, name).json_schema()
    return str(schema.get("anyOf", [schema])[0].get("type"))


@functools.cache
def _reader(kind: type[ClipTask], name: str) -> pydantic.TypeAdapter[Any]:
    item = kind.model_fields[name]
    annotation: Any = item.annotation
    return pydantic.TypeAdapter(Annotated[annotation, *item.metadata] if item.metadata else annotation)


def _fault_of(line: Listed) -> str | None:
    location, _ = paths.split_cut(line.input)
    may_exist = location == "-" or os.path.lexists(location) or paths.is_pattern(location) or paths.is_glob(location)
    if may_exist:
        return None
    if location.isascii():
        return f"{paths.display(line.input)}: not found ({line.where})"
    is_text = location.encode(errors="ignore").decode() == location
    return f"{paths.missing(Path(location))} ({line.where}{'' if is_text else '; save the list as UTF-8'})"


# --- where their results go ------------------------------------------------------------------------------------------------


def _check_folder(out: str, count: int) -> None:
    """Raise an error for a single output file where a batch needs a folder."""
    if names_file(out):
        needs = f"{count} inputs need" if count > 1 else "a batch needs"
        raise OutputError(f"{paths.display(out)}: is a file name, but {needs} an output folder", hint="give a folder: results/")


@without_gc()
def lay_out(task: ClipTask, sources: Sequence[Source]) -> list[tuple[str, str]]:
    """Identity and output of each source: outputs mirror the tree of the inputs below their common folder.

    Raises:
        InputError: a list has an output outside the folder.
    """
    folder = paths.expanded(task.output)
    places = [place_of(source.where) for source in sources]
    root = common_folder([place for place, source in zip(places, sources, strict=True) if source.fault is None] or places)
    result = []
    for place, source in zip(places, sources, strict=True):
        identity = relative_name(place, root)
        if source.output is not None:
            name = os.path.normpath(source.output)
            if os.path.isabs(name) or name.split(os.sep)[0] == ".." or name == ".":
                raise InputError(f"{paths.display(source.output)}: must be inside the output folder", hint="give a path inside it")
            name += "/" if source.output.endswith(("/", os.sep)) else ""
        else:
            name = stem_of(place, identity.lstrip("/")) + (task.fitting_suffix(place) or task.suffix(picture=is_still_image(place)))
        result.append((identity, os.path.join(folder, name)))
    return _told_apart(result, sources)


def _told_apart(laid_out: Sequence[tuple[str, str]], sources: Sequence[Source]) -> list[tuple[str, str]]:
    """Mark the outputs of inputs such as a.mov and a.mp4: by their suffixes, or else by a hash of their names and cuts."""
    sharing: dict[str, list[int]] = {}
    for index, (_, output) in enumerate(laid_out):
        if sources[index].output is None:
            sharing.setdefault(output.casefold(), []).append(index)
    result = list(laid_out)
    for indices in (indices for indices in sharing.values() if len(indices) > 1):
        names = [laid_out[index][0] + _cut_of(sources[index].where) for index in indices]
        marks = [os.path.splitext(laid_out[index][0])[1][1:].lower() for index in indices]
        if len(set(marks)) < len(marks):
            marks = [hashlib.sha256(os.fsencode(name)).hexdigest()[:6] for name in names]
        for index, mark in zip(indices, marks, strict=True) if len(set(names)) == len(names) else ():
            result[index] = laid_out[index][0], marked(laid_out[index][1], mark)
    return result


def _clips(task: ClipTask, sources: Sequence[Source]) -> list[Clip]:
    """The clips of the batch: for each source its results, with their own options."""
    belongings = _Belongings(task, several=len(sources) > 1)
    outputs = task.further_outputs()
    variants = task.variants()
    clips = []
    for source, (identity, output) in zip(sources, lay_out(task, sources), strict=True):
        own, fault = dict(source.options), source.fault
        if fault is None:
            found, fault = belongings.of(source, identity)
            own = {**found, **own}
        for name, suffix in outputs.items():
            below = os.path.relpath(output, paths.expanded(task.output))
            own[name] = os.path.join(getattr(task, name), os.path.splitext(below)[0] + suffix.removeprefix("./"))
        for mark, special in task.changed(**source.options).variants() if source.options else variants:
            further = {name: mark_further_output(own[name], suffix, mark) for name, suffix in outputs.items()}
            options = {**own, **special, **further}
            values = {"input": source.where, "options": options} if options else {"input": source.where}
            clips.append(Clip(identity, marked(output, mark), values, fault))
    return clips


class _Belongings:
    """Further inputs of several clips, by option."""

    def __init__(self, task: ClipTask, *, several: bool) -> None:
        self._task, self._several = task, several
        self._found: dict[str, list[tuple[str, Companion]]] = {}
        for name in task.belongings():
            value = getattr(task, name)
            entries = [entry.partition("=") for entry in value] if isinstance(value, tuple) else [("", "", value)]
            self._found[name] = [(f"{word}{sign}", Companion(where, several=several, option=name)) for word, sign, where in entries]

    def of(self, source: Source, identity: str) -> tuple[dict[str, Any], str | None]:
        """The further inputs by option, except for those in the list; and what is wrong with them.

        Raises:
            InputError: there is one source for several clips, or none for a single clip.
        """
        found: dict[str, Any] = {}
        try:
            for name, companions in self._found.items():
                if name not in source.options:
                    entries = [f"{prefix}{companion.of(Path(source.where), identity)}" for prefix, companion in companions]
                    found[name] = entries if isinstance(getattr(self._task, name), tuple) else entries[0]
        except InputError as error:
            if not self._several or isinstance(error, OneSourceError):
                raise
            return found, str(error)
        return found, None
