"""The label maps for an edit that names objects in words. What no earlier maps have is found, tracked, and kept beside the clip."""

from __future__ import annotations

import functools
import logging
import os
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from vidgen.editing.clips import Editor, open_editor
from vidgen.editing.hiding.effects import block_pixels
from vidgen.editing.hiding.effects import obscured as obscured_pixels
from vidgen.editing.kept_maps import KeptMaps
from vidgen.editing.parsing import parse_object
from vidgen.errors import ConfigError, InputError
from vidgen.labeling.absences import Absences
from vidgen.labeling.places import output_places
from vidgen.labeling.previews import Masks, preview
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.runs import Runs
from vidgen.labeling.words import (
    NotFoundError,
    Query,
    class_named,
    names_identifier,
    single_names,
    to_hide,
    warn_of_unchecked_words,
)
from vidgen.media import paths
from vidgen.media.frames import FrameSource, open_source
from vidgen.media.imaging.masks import components, union
from vidgen.media.label_reports import LabelReport
from vidgen.media.sources import ArraySource
from vidgen.models.scene.edits import Selection
from vidgen.models.weights.hub import OfflineError
from vidgen.system import durable
from vidgen.system.platforms import quoted

if TYPE_CHECKING:
    from vidgen.labeling.search import Search

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class NamedLabels:
    """Where the objects of an edit are labeled; see `vidgen.editing.clips.open_editor`.

    Attributes:
        labels: the clip's label maps.
        further: by name, the maps of the objects that those lack; None for one that is not in the clip.
        found: the report of each object that was labeled just now.
    """

    labels: str
    further: Mapping[str, str | None] = field(default_factory=dict)
    found: Mapping[str, Mapping[str, object]] = field(default_factory=dict)


def whole_name(kept: KeptMaps, name: str) -> str:
    """Spell out the name of something to hide, so that it means all that it may mean; see `to_hide`."""
    known = kept.known_classes(is_hiding=True)
    parts = single_names([name], known)
    whole = [to_hide(part) if unknown_names([part], known) else part for part in parts]
    return name if whole == parts and name not in kept.classes else "+".join(whole)


def typed_names(obscured: Sequence[str]) -> dict[str, str]:
    """Map each name that `whole_name` spells out back to the one that was typed."""
    return {to_hide(part): part for part in single_names(obscured, ())}


def missing_objects(kept: KeptMaps, names: Sequence[str], obscured: Sequence[str] = ()) -> list[Query]:
    """Return a query for each named object that is no class of a clip's own maps.

    Args:
        obscured: the names of those that will be blurred or pixelated.
    """
    known = kept.known_classes(is_hiding=bool(obscured))
    to_obscure = {Query.parse(name).key for name in unknown_names(obscured, known)}
    queries = map(Query.parse, unknown_names(names, known))
    return [replace(query, is_obscured=query.key in to_obscure) for query in queries]


@contextmanager
def labeled(kept: KeptMaps, names: Sequence[str], obscured: Sequence[str] = (), *, keep: bool = True) -> Iterator[NamedLabels]:
    """Provide the maps of a clip, and those of its `missing_objects`, which are searched unless an earlier edit has kept them.

    Without `keep`, or if the clip's folder cannot be written, new maps last as long as this context.

    Raises:
        InputError: an object is not in the clip, or there are neither maps nor names.
        ConfigError: the same, if the clip has maps: the name may be a mistyped class.
        CheckpointError: a network cannot be downloaded.
    """
    known = kept.known_classes(is_hiding=bool(obscured))
    queries = missing_objects(kept, names, obscured)
    maps = {query.name: kept.cached(query) for query in queries}
    new = [query for query in queries if maps[query.name] is None]
    found: dict[str, Mapping[str, object]] = {}
    search = None
    absences = Absences()
    with tempfile.TemporaryDirectory(prefix="vidgen-") as scratch:
        for number, query in enumerate(queries):
            if query not in new:
                warn_of_unchecked_words(query)
                continue
            from vidgen.labeling.finding import open_search

            passing = Path(scratch, f"{number}.mkv")
            out = kept.free_file(query) if keep else passing
            if not os.access(out.parent, os.W_OK):
                log.warning("%s cannot be written, so the label maps are not kept", paths.display(out.parent))
                out = passing
            with _mistyped(query.name, known), absences.tolerate(query):
                search = search or open_search(kept.source, new)
                found[query.name] = _label(kept.source, query, out, search, has_picture=not obscured)
                maps[query.name] = str(out)
        present = [*known, *(name for name, where in maps.items() if where)]
        hides_something = any(not unknown_names([name], present) for name in single_names(obscured, known))
        with _mistyped(next(iter(absences.errors), ""), known):
            absences.report(has_others=hides_something)
        labels = kept.labels or next(filter(None, maps.values()), None)
        if labels is None:
            raise _no_maps(kept)
        if hidden := list(filter(names_identifier, single_names(obscured, kept.classes))):
            log.warning(
                "%s: can go undetected when distant or partly hidden; watch the result before you publish it", ", ".join(hidden)
            )
        yield NamedLabels(labels, {name: where for name, where in maps.items() if where != labels}, found)


def _no_maps(kept: KeptMaps) -> InputError:
    if kept.main_file.exists():
        return InputError(f"{kept.source.name}: no object is named", hint="name one, as in `remove` dog or `select` dog")
    hint = f"name an object, as in `remove` dog; or click it: vidgen label {quoted(Path(kept.clip))} --click NAME:X,Y@0f"
    return InputError(f"{kept.source.name}: has no label maps; expected {paths.display(kept.main_file)}", hint=hint)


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
    for where in filter(None, (maps.labels, *maps.further.values())):
        reported = getattr(LabelReport.beside(paths.split_cut(paths.expanded(where))[0]), key)
        for name, runs in reported.items():
            if any(class_named(wanted, [name]) is not None for wanted in single_names(names, list(reported))):
                found[name] = _within_cut(runs, open_source(where, kind="labels"))
    return {name: runs for name, runs in found.items() if runs}


def _within_cut(runs: Runs, source: FrameSource) -> Runs:
    """Runs of a whole file, counted in the part of it that a source reads."""
    shifted = ([first - source.num_before, last - source.num_before] for first, last in runs)
    return [[max(first, 0), min(last, source.count() - 1)] for first, last in shifted if last >= 0 and first < source.count()]


def first_outlines(kept: KeptMaps, names: Sequence[str], obscured: Sequence[str] = (), labels: str | None = None) -> np.ndarray:
    """A picture, uint8 [h,w,3], of what some names would select, with rulers. Nothing is tracked.

    The obscured objects are blurred in it.

    Args:
        labels: maps in place of those beside the clip; the names must then be their classes.
    """
    shown: Masks = {}
    absences = Absences()
    known = kept.known_classes(is_hiding=bool(obscured)) if labels is None else ()
    queries = [] if labels else missing_objects(kept, names, obscured)
    finders = [functools.partial(_mask_of_query, query, shown) for query in queries if query.is_obscured]
    for query in queries:
        with _mistyped(query.name, known), absences.tolerate(query):
            for index, masks in _first_masks(kept, query).items():
                shown.setdefault(index, {}).update(masks)
    if (maps := labels or kept.labels) is not None:
        editor = open_editor(kept.clip, maps, frame_rate=kept.source.frame_rate)
        for name in single_names(names, editor.table.names):
            if labels or not unknown_names([name], known):
                _show_first(editor, name, shown)
                if name in single_names(obscured, editor.table.names):
                    finders.append(functools.partial(_mask_of_class, editor, name))
    absences.report(has_others=bool(shown))

    def hide(pixels: np.ndarray, index: int) -> np.ndarray:
        mask = union((find(pixels, index) for find in finders), pixels.shape)
        return obscured_pixels(pixels, mask, "blur", block_pixels(max((area.num_pixels for area in components(mask)), default=0)))

    return preview(kept.source, shown, hide)


def _mask_of_class(editor: Editor, name: str, _pixels: np.ndarray, index: int) -> np.ndarray:
    return editor.hidden_mask(index, Selection.union([parse_object(name, editor, name)]))


def _mask_of_query(query: Query, shown: Masks, pixels: np.ndarray, index: int) -> np.ndarray:
    """Search a frame that is shown for the sake of another object."""
    from vidgen.labeling.finding import outline_named

    if query.name in shown.get(index, {}):
        return shown[index][query.name]
    with suppress(NotFoundError):
        return outline_named(ArraySource([pixels], name=f"frame {index}"), [query]).get(0, {})[query.name]
    return np.zeros(pixels.shape[:2], bool)


def _first_masks(kept: KeptMaps, query: Query) -> Masks:
    if (earlier := kept.cached(query)) is None:
        from vidgen.labeling.finding import outline_named

        return outline_named(kept.source, [query])
    shown: Masks = {}
    _show_first(open_editor(kept.clip, earlier, frame_rate=kept.source.frame_rate), query.name, shown)
    return shown


def _show_first(editor: Editor, name: str, shown: Masks) -> None:
    selection = parse_object(name, editor, name)
    for index in range(editor.scene.num_frames):
        if (mask := selection.mask(editor.scene.maps(index))).any():
            shown.setdefault(index, {})[name] = mask
            return


def _label(source: FrameSource, query: Query, out: Path, search: Search, *, has_picture: bool) -> dict[str, object]:
    from vidgen.labeling import clips, writing

    # There are no maps of this name, so whatever lies under the names of their companions was left by deleted ones.
    with durable.claim(
        output_places(out, has_head=False, has_finds=has_picture), inputs=source.paths, overwrite=not out.exists()
    ) as claim:
        labeling = clips.learn(source, (), with_classes(None, ()), queries=[query], search=search)
        return writing.save(replace(labeling, has_picture=has_picture), out, has_head=False, claim=claim)


@contextmanager
def _mistyped(name: str, known: Sequence[str]) -> Iterator[None]:
    """If a search fails, say which classes there are."""
    try:
        yield
    except (NotFoundError, OfflineError) as error:
        if not known:
            raise
        raise ConfigError(f"no class {name!r}; known are {', '.join(known)}; and {error}", hint=error.hint) from error
