"""The options that describe an edit; `parsing` reads them."""

import re
from collections.abc import Callable
from typing import Annotated, ClassVar

from vidgen.system.tasks import Option, Task


class EditOptions(Task):
    """Shared by `edit` and `edit-labels`."""

    heading: ClassVar[str | None] = "Edits"

    remove: Annotated[tuple[str, ...], Option("OBJECT[@START-END]")] = ()
    """Remove an object."""
    move: Annotated[tuple[str, ...], Option("OBJECT:DX,DY")] = ()
    """Move an object right and down, in pixels."""
    scale: Annotated[tuple[str, ...], Option("OBJECT:FACTOR")] = ()
    """Make an object larger or smaller."""
    rotate: Annotated[tuple[str, ...], Option("OBJECT:DEGREES")] = ()
    """Rotate an object clockwise about its base."""
    bend: Annotated[tuple[str, ...], Option("OBJECT:DEGREES")] = ()
    """Lean the top of an object to the right, while its base stays."""
    copy_: Annotated[tuple[str, ...], Option("OBJECT:DX,DY")] = ()
    """Add a copy of an object."""
    set_class: Annotated[tuple[str, ...], Option("OBJECT:CLASS")] = ()
    """Repaint an object as another class."""
    paint: Annotated[tuple[str, ...], Option("CLASS:X,Y,R")] = ()
    """Repaint a disk, or a stroke through more points; also CLASS:polygon:X,Y,... and CLASS:rectangle:X,Y,X,Y."""


class EffectOptions(Task):
    """Edits that only a clip with its real frames can have."""

    heading: ClassVar[str | None] = "Edits"

    blur: Annotated[tuple[str, ...], Option("OBJECT[:PIXELS][@START-END]")] = ()
    """Blur an object, such as faces. PIXELS is the size of the details that are lost.  [default: a sixth of the object]"""
    pixelate: Annotated[tuple[str, ...], Option("OBJECT[:PIXELS][@START-END]")] = ()
    """Cover an object with blocks."""
    background: Annotated[str | None, Option("blur|COLOR|FILE")] = None
    """Blur or replace all but the selected objects.  [default objects: the subjects of label maps that you made, or else people]"""


def object_names(options: EditOptions, effects: EffectOptions) -> list[str]:
    """The objects that some options name, as they were typed."""
    moves = (*options.move, *options.scale, *options.rotate, *options.bend, *options.copy_)
    return _names((*options.remove, *moves, *options.set_class)) + obscured_names(effects)


def obscured_names(effects: EffectOptions) -> list[str]:
    """List the objects to blur or pixelate, as they were typed."""
    return _names((*effects.blur, *effects.pixelate))


def with_objects(values: tuple[str, ...], rename: Callable[[str], str]) -> tuple[str, ...]:
    """The values of an option, each with another name for its object."""
    return tuple(rename(name) + text.removeprefix(name) for name, text in zip(_names(values), values, strict=True))


def _names(values: tuple[str, ...]) -> list[str]:
    return [re.split("[:@]", text)[0] for text in values]
