"""The label maps for an edit that names objects in words. What no earlier maps have is found, tracked, and kept beside the clip."""

from __future__ import annotations

import json
import logging
import os
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from fractions import Fraction
from pathlib import Path

import numpy as np

from vidgen import durable
from vidgen.editing.clips import Editor, open_editor, table_of
from vidgen.editing.parsing import parse_object
from vidgen.errors import ConfigError, InputError
from vidgen.labeling.places import output_places
from vidgen.labeling.previews import Masks, preview
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.runs import Runs
from vidgen.labeling.words import NotFoundError, Query, class_named, single_names
from vidgen.media import paths
from vidgen.media.frames import FOLDER_FRAME_RATE, FrameSource, open_source, sidecar_path
from vidgen.media.places import LABELS_MARK, labels_beside, named_labels_beside
from vidgen.system.platforms import quoted
from vidgen.weights.hub import OfflineError

log = logging.getLogger(__name__)

_MAX_REPORT_BYTES = 1 << 24
_COPY_SECONDS = 10
"""Files that were copied together differ in age by less."""


@dataclass(frozen=True)
class NamedLabels:
    """Where the objects of an edit are labeled; see `vidgen.editing.clips.open_editor`.

    Attributes:
        labels: the clip's label maps.
        further: by name, the maps of the objects that those lack.
        found: the report of each object that was labeled just now.
    """

    labels: str
    further: Mapping[str, str] = field(default_factory=dict)
    found: Mapping[str, Mapping[str, object]] = field(default_factory=dict)


def maps_beside(clip: str) -> str | None:
    """The label maps next to a clip, with its cut; None if there are none.

    Raises:
        InputError: the clip is label maps itself.
    """
    location = paths.split_cut(clip)[0]
    if Path(location).stem.endswith(LABELS_MARK):
        raise InputError(f"{paths.display(location)}: is label maps", hint="give their clip, or use 'vidgen edit-labels'")
    beside = labels_beside(Path(clip))
    return f"{beside}{clip.removeprefix(location)}" if beside.exists() else None


@contextmanager
def labeled(clip: str, names: Sequence[str], frame_rate: Fraction = FOLDER_FRAME_RATE) -> Iterator[NamedLabels]:
    """Label maps with all of some objects. A class of the maps beside the clip comes first, then what an earlier call has found.

    The first object of a clip becomes its label maps, and each further one gets a file of its own, so nothing is ever replaced. If
    the clip's folder cannot be written, they last as long as this context.

    Raises:
        InputError: an object is not in the clip, or there are neither maps nor names.
        ConfigError: the same, if the clip has maps: the name may be a mistyped class.
        CheckpointError: a network cannot be downloaded.
    """
    source = open_source(clip, frame_rate=frame_rate)
    labels = maps_beside(clip)
    known = () if labels is None else table_of(labels).names
    missing = [Query.parse(name) for name in unknown_names(names, known)]
    further = {query.name: place for query in missing if (place := _found_earlier(clip, query))}
    for earlier in filter(None, (labels, *further.values())):
        _warn_if_older(earlier, source)
    found: dict[str, Mapping[str, object]] = {}
    with tempfile.TemporaryDirectory(prefix="vidgen-") as scratch:
        for query in (query for query in missing if query.name not in further):
            is_first = labels is None and not found and not paths.split_cut(clip)[1]
            out = labels_beside(Path(clip)) if is_first else named_labels_beside(Path(clip), query.key)
            if not os.access(out.parent, os.W_OK):
                log.warning("%s cannot be written, so the label maps are not kept", paths.display(out.parent))
                out = Path(scratch, out.name)
            with _mistyped(query, known):
                found[query.name] = _label(source, query, out)
            further[query.name] = str(out)
        if labels is None and not further:
            hint = f"name an object, as in `remove` dog; or click it: vidgen label {quoted(clip)} --click NAME:X,Y@0f"
            raise InputError(f"{source.name}: has no label maps; expected {paths.display(labels_beside(Path(clip)))}", hint=hint)
        yield NamedLabels(labels or further.pop(next(iter(further))), further, found)


def needs_search(clip: str, names: Sequence[str]) -> bool:
    """Whether some objects are in none of the label maps beside a clip, so that `labeled` would take long."""
    labels = maps_beside(clip)
    missing = unknown_names(names, () if labels is None else table_of(labels).names)
    return not all(_found_earlier(clip, Query.parse(name)) for name in missing)


def unknown_names(names: Sequence[str], known: Sequence[str]) -> list[str]:
    """The objects in some names such as `horse+rider` that are neither classes nor ids; each once, however it is spelled."""
    unknown: list[str] = []
    for name in single_names(names, known):
        is_repeated = class_named(name, with_classes(None, unknown).names) is not None
        if not (name.isdecimal() or is_repeated) and class_named(name, known) is None:
            unknown.append(name)
    return unknown


def lost_frames(maps: NamedLabels, names: Sequence[str]) -> dict[str, Runs]:
    """The frames in which the tracker has probably lost some objects, as the reports beside their label maps say."""
    return _reported(maps, names, "lost")


def overlooked_frames(maps: NamedLabels, names: Sequence[str]) -> dict[str, Runs]:
    """Like `lost_frames`, those in which a person's face or a vehicle's plate was not found."""
    return _reported(maps, names, "overlooked")


def _reported(maps: NamedLabels, names: Sequence[str], key: str) -> dict[str, Runs]:
    found = {}
    for where in (maps.labels, *maps.further.values()):
        report = sidecar_path(paths.split_cut(paths.expanded(where))[0])
        try:
            reported = json.loads(paths.read_bounded(report, _MAX_REPORT_BYTES))[key]
            for name, runs in reported.items():
                if any(class_named(wanted, [name]) is not None for wanted in single_names(names, list(reported))):
                    found[name] = _within_cut(runs, open_source(where, kind="labels"))
        except (InputError, ValueError, KeyError, TypeError, AttributeError, RecursionError):  # maps of other programs have none
            continue
    return {name: runs for name, runs in found.items() if runs}


def _within_cut(runs: Runs, source: FrameSource) -> Runs:
    """Runs of a whole file, counted in the part of it that a source reads."""
    shifted = ([int(first) - source.num_before, int(last) - source.num_before] for first, last in runs)
    return [[max(first, 0), min(last, source.count() - 1)] for first, last in shifted if last >= 0 and first < source.count()]


def first_outlines(
    clip: str, names: Sequence[str], labels: str | None = None, frame_rate: Fraction = FOLDER_FRAME_RATE
) -> np.ndarray:
    """A picture, uint8 [h,w,3], of what some names would select, with rulers. Nothing is tracked.

    Args:
        labels: maps in place of those beside the clip; the names must then be their classes.
    """
    source = open_source(clip, frame_rate=frame_rate)
    maps = labels or maps_beside(clip)
    editor = None if maps is None else open_editor(clip, maps, frame_rate=frame_rate)
    known = () if editor is None else editor.table.names
    missing = [] if labels else unknown_names(names, known)
    shown: Masks = {}
    for query in map(Query.parse, missing):
        with _mistyped(query, known):
            for index, masks in _first_masks(clip, source, query).items():
                shown.setdefault(index, {}).update(masks)
    if editor is not None:
        for name in (name for name in names if labels or not unknown_names([name], known)):
            _show_first(editor, name, shown)
    return preview(source, shown)


def _first_masks(clip: str, source: FrameSource, query: Query) -> Masks:
    if (earlier := _found_earlier(clip, query)) is None:
        from vidgen.labeling.finding import outline_named

        return outline_named(source, [query])
    shown: Masks = {}
    _show_first(open_editor(clip, earlier, frame_rate=source.frame_rate), query.name, shown)
    return shown


def _show_first(editor: Editor, name: str, shown: Masks) -> None:
    selection = parse_object(name, editor, name)
    for index in range(editor.scene.num_frames):
        if (mask := selection.mask(editor.scene.maps(index))).any():
            shown.setdefault(index, {})[name] = mask
            return


def _found_earlier(clip: str, query: Query) -> str | None:
    """The maps of an object in this part of a clip, or in all of it."""
    location = paths.split_cut(clip)[0]
    if (own := named_labels_beside(Path(clip), query.key)).exists():
        return str(own)
    whole = named_labels_beside(Path(location), query.key)
    return f"{whole}{clip.removeprefix(location)}" if whole.exists() else None


def _warn_if_older(labels: str, clip: FrameSource) -> None:
    """Another clip may have been saved under the same name. The times of copied files tell nothing, so this is no error."""
    file = Path(paths.split_cut(labels)[0])
    if clip.paths and file.stat().st_mtime + _COPY_SECONDS < clip.paths[0].stat().st_mtime:
        log.warning("%s is newer than %s; if it has changed, delete these label maps", clip.name, paths.display(file))


def _label(source: FrameSource, query: Query, out: Path) -> dict[str, object]:
    from vidgen.labeling import clips, writing

    # There are no maps of this name, so whatever lies under the names of their companions was left by deleted ones.
    with durable.claim(
        output_places(out, has_head=False, has_finds=True), inputs=source.paths, overwrite=not out.exists()
    ) as claim:
        labeling = clips.learn(source, (), with_classes(None, ()), queries=[query])
        return writing.save(labeling, out, has_head=False, claim=claim)


@contextmanager
def _mistyped(query: Query, known: Sequence[str]) -> Iterator[None]:
    """If a search fails, say which classes there are."""
    try:
        yield
    except (NotFoundError, OfflineError) as error:
        if not known:
            raise
        raise ConfigError(f"no class {query.name!r}; known are {', '.join(known)}; and {error}", hint=error.hint) from error
