"""The edits of a project as options of `vidgen edit`."""

import re
from collections.abc import Iterator, Sequence
from typing import get_args

from vidgen.app.studio.edits import Edits, Matte, MotionKey, MovedObject
from vidgen.app.studio.projects import Project
from vidgen.app.studio.results import Word, decimal, option
from vidgen.editing.clips import table_of
from vidgen.labeling.overpainting import BACKGROUND
from vidgen.models.scene.edits import Change

_PLAIN_NAME = re.compile(r"(?!\d+$)[^:@+\s]([^:@+]*[^:@+\s])?")
"""A class that an option can name: no number, and nothing that separates the parts of an option."""


class _NoOption(Exception):
    """No option says this."""


def edit_command(project: Project, edits: Edits, num_frames: int) -> list[Word] | None:
    """The command that renders the edits; None for those that no option says, such as a painting or a rotated copy."""
    if project.manifests and project.painted("layers"):
        return None
    try:
        options = list(_options(project, edits, num_frames))
    except _NoOption:
        return None
    return [*_inputs(project), *options, *_matte_options(edits.matte), "-o"] if options else None


def layer_command(project: Project, layer: str, objects: Sequence[MovedObject], edits: Edits) -> list[Word]:
    """The command that writes the cutout, the matte or the plate of some objects; without any, of all subjects.

    What the edits obscure is hidden in it.
    """
    names = table_of(project.labels).names
    wanted = [*(("select", item) for item in objects), *((item.effect, item) for item in edits.objects if item.effect)]
    words = [
        word
        for name, item in wanted
        for part in (*(names[label] for label in item.classes), *item.instances)
        for word in option(name, part)
    ]
    return [*_inputs(project), *words, *_matte_options(edits.matte), f"--{layer}"]


def _inputs(project: Project) -> list[Word]:
    assert project.clip is not None
    return ["edit", project.clip, project.labels, *(option("instances", project.instances) if project.instances.is_file() else [])]


def _matte_options(matte: Matte) -> list[Word]:
    lengths = {"grow": matte.grow, "feather": matte.feather}
    words = [word for name, pixels in lengths.items() if pixels for word in option(name, pixels)]
    return words if matte.shadows else [*words, "--no-shadows"]


def _options(project: Project, edits: Edits, num_frames: int) -> Iterator[Word]:
    names = table_of(project.labels).names
    originals = [_name(item, names) for item in edits.objects if not item.copied]
    copies = [item for item in edits.objects if item.copied]
    if len(set(originals)) < len(originals) or (len(copies) > 1 and any(len(item.move) > 1 for item in copies)):
        raise _NoOption  # options of one object are joined
    for item in edits.objects:
        name = _name(item, names)
        if item.copied and (item.gone or item.changes != ["move"]):
            raise _NoOption
        for start, stop in item.gone:
            if not 0 <= start < min(stop, num_frames):
                raise _NoOption
            yield from option("remove", name if start == 0 and stop >= num_frames else f"{name}@{start}f-{stop}f")
        for change in get_args(Change):
            for key in _keys(getattr(item, change)):
                yield from option("copy" if item.copied else change, f"{name}:{key}")
        if item.effect is not None:
            yield from option(item.effect, name)
    if (background := edits.backdrop(project)) is not None:
        yield from option("background", background)


def _name(item: MovedObject, names: Sequence[str]) -> str:
    if not item.classes:
        return "+".join(map(str, item.instances))
    if item.instances or not all(0 <= label < len(names) for label in item.classes):
        raise _NoOption
    own = [names[label] for label in item.classes]
    if not all(_PLAIN_NAME.fullmatch(name) and name.lower() != BACKGROUND for name in own):
        raise _NoOption
    return "+".join(own)


def _keys(keys: Sequence[MotionKey]) -> Iterator[str]:
    """VALUES@TIME of each key. One that is held is repeated in the frame before the next."""
    ordered = sorted(keys, key=lambda key: key.frame)
    for key, following in zip(ordered, [*ordered[1:], None], strict=False):
        values = ",".join(map(decimal, key.values))
        yield values if len(keys) == 1 else f"{values}@{key.frame}f"
        if key.hold and following is not None and following.frame > key.frame + 1:
            yield f"{values}@{following.frame - 1}f"
