"""The files and the styles of one edited label map."""

from __future__ import annotations

import itertools
import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from vidgen.editing.instance_ids import ShortIds
from vidgen.editing.stills import Still, StillObject, ids_of
from vidgen.errors import ConfigError, InputError
from vidgen.media.frames import Frame
from vidgen.media.labels import LabelTable, instance_ids

if TYPE_CHECKING:
    from vidgen.inference.styles import StyleAssignment

_MAX_LISTED = 20


def read_still(labels: Frame, instances: Frame | None, table: LabelTable) -> Still:
    """The still of a label map and its instance map.

    Raises:
        InputError: the label map holds unknown values, or the maps differ in size.
    """
    if instances is None:
        return Still.from_labels(table.read(labels), table)
    ids = ShortIds().convert(instance_ids(instances.pixels, instances.name))
    return Still(table.read(labels), ids.astype(np.int64), table)


def list_objects(still: Still) -> dict[str, str]:
    """The largest objects by id, described."""
    return {str(item.number): _described(item, still.table) for item in itertools.islice(still.objects.values(), _MAX_LISTED)}


def _described(item: StillObject, table: LabelTable) -> str:
    left, top, right, bottom = item.area.box
    name = table.names[item.label] if item.label >= 0 else "ignored"
    return f"{name}, {item.area.num_pixels} pixels, x {left}..{right - 1}, y {top}..{bottom - 1}"


def stored_instances(instances: np.ndarray) -> np.ndarray:
    """uint16, as files store ids."""
    if instances.max(initial=0) > np.iinfo(np.uint16).max:
        raise InputError(f"object {int(instances.max())}: the largest id in an instance map is 65535")
    return instances.astype(np.uint16)


def stored_labels(before: Frame, still: Still) -> np.ndarray:
    """The edited label map in the format of the file; unedited pixels are unchanged."""
    table = still.table
    changed = table.read(before) != still.labels
    edited = ids_of(table)[still.labels[changed]]
    stored = table.stored(before)
    stored = stored.astype(np.uint16) if edited.max(initial=0) > np.iinfo(stored.dtype).max else stored.copy()
    stored[changed] = edited if table.values is not None else np.array(table.colors, np.uint8)[edited]
    return stored


def styles_by_output(
    output: Path, assignment: StyleAssignment | None, object_styles: Sequence[str], variants: str | None, still: Still
) -> dict[Path, StyleAssignment | None]:
    """The styles of every image to write.

    Raises:
        ConfigError: the model has no styles, or an option is invalid.
    """
    if assignment is None:
        if object_styles or variants:
            wanted = object_styles[0] if object_styles else variants
            raise ConfigError(f"{wanted}: this model has no feature encoder and thus no styles")
        return {output: None}
    for text in object_styles:
        number, style = _numbers("set_style", text, r"(\d+):(\d+)", "ID:STYLE, such as 26003:4")
        assignment = _with_style(assignment, still.object(number), style)
    if variants is None:
        return {output: assignment}
    number, count = _numbers("variants", variants, r"(\d+):(0*[1-9]\d*)", "ID:N, such as 26003:5")
    item = still.object(number)
    return {output.with_stem(f"{output.stem}-{style}"): _with_style(assignment, item, style) for style in range(count)}


def _with_style(assignment: StyleAssignment, item: StillObject, style: int) -> StyleAssignment:
    """The assignment with another style for one object."""
    from vidgen.inference.style_choice import style_of

    if item.label < 0:
        raise InputError(f"object {item.number}: has no class, and so no styles")
    return replace(assignment, of_object={**assignment.of_object, item.number: style_of(assignment.styles, item.label, style)})


def _numbers(option: str, text: str, pattern: str, expected: str) -> list[int]:
    if (match := re.fullmatch(pattern, text)) is None:
        raise ConfigError(f"`{option}` {text}: expected {expected}")
    return [int(number) for number in match.groups()]
