"""An edit from text, such as `bird:60,0@2s`, for a clip or a single label map."""

import logging
import math
import re
from dataclasses import replace
from typing import Protocol, get_args

import numpy as np

from vidgen.editing import shapes
from vidgen.editing.options import EditOptions, EffectOptions, object_names, obscured_names
from vidgen.editing.overlaps import AND, classes_of
from vidgen.errors import ConfigError, InputError
from vidgen.labeling.overpainting import BACKGROUND
from vidgen.labeling.prompts import with_classes
from vidgen.labeling.words import class_named, single_names
from vidgen.media import paths
from vidgen.media.frames import FrameSource
from vidgen.media.labels import LabelTable
from vidgen.models.scene.edits import (
    MAX_BEND,
    MAX_SCALE,
    Change,
    ClassChange,
    Edit,
    Key,
    Maps,
    ObjectEdit,
    Obscuring,
    ObscuringStyle,
    Selection,
)
from vidgen.models.scene.store import Scene
from vidgen.system.platforms import quoted

log = logging.getLogger(__name__)

_NUMBER = r"[-+]?\d{1,9}(?:\.\d+)?"
_FORMS: dict[Change, str] = {"move": "DX,DY", "scale": "FACTOR", "rotate": "DEGREES", "bend": "DEGREES"}
_PAINT_FORMS = "CLASS:X,Y,...,RADIUS, CLASS:polygon:X,Y,X,Y,X,Y,... or CLASS:rectangle:X,Y,X,Y"
_MAX_RADIUS_PIXELS = 10_000
_MAX_TIME = 1e9
_MIN_BLOCK_PIXELS, _MAX_BLOCK_PIXELS = 2, 1000


class Editable(Protocol):
    """What an edit is for: a clip or a still."""

    @property
    def scene(self) -> Scene:
        """Its maps."""

    @property
    def table(self) -> LabelTable:
        """Their classes."""

    @property
    def timing(self) -> FrameSource | None:
        """The source whose times count; None for a still."""

    def report_absent(self, name: str) -> None:
        """Warn or raise that it does not show an object."""

    def new_instance(self, label: int, num_earlier: int) -> int | None:
        """The id of a new area of a class, after some others of this edit; None if it does not number them."""


def parse_edit(options: EditOptions, editable: Editable) -> Edit:
    """The edit that some options describe. An object is always named by what it was before the edit.

    Raises:
        ConfigError: an option is invalid, names an unknown class, or a time range without any frame.
        InputError: an object cannot be found, or paint misses the frame.
    """
    parser = _Parser(editable)
    for text in options.set_class:
        parser.set_class(text)
    for text in options.copy_:
        parser.copy(text)
    for text in options.remove:
        parser.remove(text)
    for change in _FORMS:
        for text in getattr(options, change):
            parser.transform(change, text)
    for text in options.paint:
        parser.paint(text)
    return Edit([*parser.copies, *parser.objects.values()], new_classes=parser.new_classes)


def parse_obscurings(options: EffectOptions, editable: Editable) -> list[Obscuring]:
    """The objects to blur and to pixelate.

    Raises:
        ConfigError, InputError: as for `parse_edit`; or no frame shows any of them, so that nothing would be hidden.
    """
    parser = _Parser(editable)
    items = [parser.obscuring(style, text) for style in get_args(ObscuringStyle) for text in getattr(options, style)]
    if items and not any(parser.is_shown(item.area) for item in items):
        raise InputError(
            f"{', '.join(obscured_names(options))}: no label map shows it, so nothing would be hidden",
            hint="without edits, the command lists the classes of the maps",
        )
    return items


def check_syntax(options: EditOptions, effects: EffectOptions, clip: FrameSource) -> None:
    """Raise the errors of an edit that do not depend on label maps, before anyone waits for those.

    Raises:
        ConfigError: an option is invalid.
    """
    anything = _Anything(clip, with_classes(None, single_names(object_names(options, effects), ())))
    removals = [text for text in options.remove if ":" not in text]
    options = options.model_copy(update={"set_class": (), "paint": (), "remove": removals})  # those name classes too
    parse_edit(options, anything)
    parse_obscurings(effects, anything)


def parse_object(name: str, editable: Editable, where: str) -> ObjectEdit:
    """An object without keys: classes such as `head+beak`, or ids of the instance maps."""
    selection = _Parser(editable).selection(name, where)
    return ObjectEdit(selection.classes, selection.instances)


class _Anything:
    """An `Editable` for a clip without label maps, in whose every frame each class has one pixel."""

    def __init__(self, clip: FrameSource, table: LabelTable) -> None:
        labels = np.arange(table.num_classes)[None]
        self.scene = Scene(clip.count(), (1, table.num_classes), lambda _: Maps(labels))
        self.table = table
        self.timing = clip

    def report_absent(self, name: str) -> None:
        """Nothing is absent."""

    def new_instance(self, label: int, num_earlier: int) -> None:
        """It has no instances."""


class _Parser:
    """Collects an edit, option by option."""

    def __init__(self, editable: Editable) -> None:
        self._editable = editable
        self._scene = editable.scene
        self._is_still = editable.timing is None
        self.objects: dict[Selection, ObjectEdit] = {}
        self.copies: list[ObjectEdit] = []
        self.new_classes: list[ClassChange] = []

    def set_class(self, text: str) -> None:
        where = f"`set_class` {text}"
        name, colon, new = text.partition(":")
        if not colon:
            raise ConfigError(f"{where}: expected OBJECT:CLASS, such as tree:snow or 26003:road")
        self._change_class(self.selection(name, where), self._class(new, where))

    def copy(self, text: str) -> None:
        """A key at a new time moves the last copy of its object; a key at a time that this has adds another copy."""
        selection, key = self._key(text, "move", f"`copy` {text}")
        own = [place for place, item in enumerate(self.copies) if Selection.union([item]) == selection]
        if own and all(other.time != key.time for other in self.copies[own[-1]].keys["move"]):
            self.copies[own[-1]] = _with_key(self.copies[own[-1]], "move", key)
        else:
            self.copies.append(ObjectEdit(selection.classes, selection.instances, {"move": [key]}, copied=True))

    def remove(self, text: str) -> None:
        where = f"`remove` {text}"
        match = re.fullmatch(r"(?P<name>[^:@]+)(?::(?P<fill>.+)|@(?P<start>[^-@]+)-(?P<stop>[^-@]+))?", text)
        if match is None:
            raise ConfigError(f"{where}: expected OBJECT, OBJECT:CLASS or OBJECT@START-END, such as bird@1s-2.5s or bird@10f-20f")
        if match["name"].lower() == BACKGROUND and match["fill"] is None and not self._is_still:
            raise ConfigError(
                f"{where}: cannot remove the background, since nothing lies behind it",
                hint="'vidgen edit' replaces it with --background COLOR or FILE, and --cutout FILE.mov makes it transparent",
            )
        span = (0, math.inf) if match["start"] is None else self._span(match["start"], match["stop"], where)
        selection = self.selection(match["name"], where)
        if match["fill"] is not None:
            self._change_class(selection, self._class(match["fill"], where))
        else:
            item = self._object(selection)
            self.objects[selection] = replace(item, gone=[*item.gone, span])

    def transform(self, change: Change, text: str) -> None:
        selection, key = self._key(text, change, f"`{change}` {text}")
        item = self._object(selection)
        if self._is_still and change == "move":  # without time, moves are steps
            key = Key(tuple(np.add(item.at(change, 0), key.values).tolist()))
        elif any(other.time == key.time for other in item.keys.get(change, ())):
            hint = "combine both values" if self._is_still else "give each value its own time, such as @0s and @2s"
            raise ConfigError(f"`{change}` {text}: this object already has such a value at that time", hint=hint)
        self.objects[selection] = _with_key(item, change, key)

    def obscuring(self, style: ObscuringStyle, text: str) -> Obscuring:
        where = f"`{style}` {text}"
        match = re.fullmatch(r"(?P<name>[^:@]+)(?::(?P<block>\d{1,9}))?(?:@(?P<start>[^-@]+)-(?P<stop>[^-@]+))?", text)
        if match is None:
            raise ConfigError(f"{where}: expected OBJECT, OBJECT:PIXELS or OBJECT@START-END, such as faces:16 or faces@1s-2.5s")
        if match["name"].lower() == BACKGROUND:
            raise ConfigError(
                f"{where}: expected an object, not the background", hint="to blur the background, use `background` blur"
            )
        block = None if match["block"] is None else int(match["block"])
        if block is not None and not _MIN_BLOCK_PIXELS <= block <= _MAX_BLOCK_PIXELS:
            raise ConfigError(f"{where}: expected between {_MIN_BLOCK_PIXELS} and {_MAX_BLOCK_PIXELS} pixels")
        times = (0, math.inf) if match["start"] is None else self._span(match["start"], match["stop"], where)
        return Obscuring(self.selection(match["name"], where), style, block, times)

    def paint(self, text: str) -> None:
        where = f"`paint` {text}"
        match = re.fullmatch(r"(?P<name>[^:]*):(?:(?P<shape>polygon|rectangle|):)?(?P<numbers>-?\d{1,9}(?:,-?\d{1,9})*)", text)
        if match is None:
            raise ConfigError(f"{where}: expected {_PAINT_FORMS}")
        label = self._class(match["name"], where)
        area = _shape(match["shape"], [int(number) for number in match["numbers"].split(",")], self._scene.size, where)
        if not area.any():
            raise InputError(f"{where}: the shape lies outside the image of {area.shape[1]}x{area.shape[0]}")
        self._change_class(area, label)

    def selection(self, name: str, where: str) -> Selection:
        """The object with a name, which is reported if no frame shows it."""
        selection = self._named(name, where)
        if self.is_shown(selection):
            return selection
        for change in self.new_classes:
            if isinstance(change.area, Selection) and selection.instances == (change.instance,):
                return change.area  # named by the id that it is about to get
        self._editable.report_absent(name)
        return selection

    def is_shown(self, selection: Selection) -> bool:
        return any(selection.mask(self._scene.maps(index)).any() for index in range(self._scene.num_frames))

    def _named(self, name: str, where: str) -> Selection:
        names = self._editable.table.names
        parts = single_names([name], names)
        if not all(part.isdecimal() and (self._is_still or part not in names) for part in parts):
            return Selection.union(Selection(classes_of(self._class(part, where), names)) for part in parts)
        if self._scene.maps(0).instances is not None:
            return Selection.union([Selection(instances=tuple(map(int, parts)))])
        if all(f"id {part}" in names for part in parts):  # the classes of bare masks have no other names
            return self._named("+".join(f"id {part}" for part in parts), where)
        raise InputError(
            f"object {parts[0]}: is given by number, but there are no instance maps",
            hint=f"name a class instead: {', '.join(map(quoted, names))}; or give the maps with `instances`",
        )

    def _class(self, text: str, where: str) -> int:
        """The index of a class, by its name or its id."""
        table = self._editable.table
        ids = table.values or range(table.num_classes)
        if (label := class_named(text, table.names)) is not None:
            return label
        if text.isdecimal() and int(text) in ids:
            return ids.index(int(text))
        raise ConfigError(f"{where}: no class {text!r}; known are {', '.join(name for name in table.names if AND not in name)}")

    def _object(self, selection: Selection) -> ObjectEdit:
        return self.objects.get(selection) or ObjectEdit(selection.classes, selection.instances)

    def _change_class(self, area: Selection | np.ndarray, label: int) -> None:
        num_earlier = sum(change.label == label for change in self.new_classes)
        self.new_classes.append(ClassChange(area, label, self._editable.new_instance(label, num_earlier)))

    def _key(self, text: str, change: Change, where: str) -> tuple[Selection, Key]:
        form = f"OBJECT:{_FORMS[change]}"
        num_commas = form.count(",")
        match = re.fullmatch(rf"(?P<name>[^:@]+):(?P<values>{_NUMBER}(?:,{_NUMBER}){{{num_commas}}})(?:@(?P<time>.+))?", text)
        if match is None:
            example = f"bird:12{',12' * num_commas}"
            expected = f"{form}, such as {example}" if self._is_still else f"{form} or {form}@TIME, such as {example}@1.5s"
            raise ConfigError(f"{where}: expected {expected}")
        values = tuple(float(value) for value in match["values"].split(","))
        if change == "scale" and not 1 / MAX_SCALE <= values[0] <= MAX_SCALE:
            raise ConfigError(f"{where}: expected a factor between {1 / MAX_SCALE} and {MAX_SCALE}")
        if change == "bend" and abs(values[0]) > MAX_BEND:
            raise ConfigError(f"{where}: expected an angle between -{MAX_BEND} and {MAX_BEND} degrees")
        time = 0.0 if match["time"] is None else self._time(match["time"], where)
        if time > self._scene.num_frames:
            log.warning("%s: this key frame is never reached, since it lies after %s", text, self._end(where))
        return self.selection(match["name"], where), Key(values, time)

    def _span(self, first: str, second: str, where: str) -> tuple[float, float]:
        start, stop = self._time(first, where), self._time(second, where)
        if stop < start:
            raise ConfigError(f"{where}: ends before it starts")
        if math.ceil(start) >= self._scene.num_frames:
            hint = "plain numbers are seconds; frames are written like 10f"
            raise ConfigError(f"{where}: starts after {self._end(where)}", hint=hint)
        if math.ceil(start) >= stop:
            raise ConfigError(f"{where}: the time range contains no frame (its end is exclusive)")
        return start, stop

    def _time(self, text: str, where: str) -> float:
        """A time as a frame index, which may lie between two frames."""
        source = self._timing(where)
        try:
            parsed = paths.parse_position(text, plain="seconds")
        except InputError:
            parsed = None
        if parsed is None or parsed.value > _MAX_TIME:
            raise ConfigError(f"{where}: {text!r} is not a time; expected seconds such as 1.5s, or frames such as 45f")
        if parsed.unit == "frames":
            return float(parsed.value)
        index = round(float(parsed.value * source.frame_rate), 2)  # containers round their times
        return source.index_at(parsed.value) if index < self._scene.num_frames and source.has_variable_rate() else index

    def _end(self, where: str) -> str:
        count = self._scene.num_frames
        return f"the end of the clip, at {float(count / self._timing(where).frame_rate):.4g}s or {count}f"

    def _timing(self, where: str) -> FrameSource:
        if (source := self._editable.timing) is None:
            raise ConfigError(f"{where}: has a time, but the label map is a single image")
        return source


def _with_key(item: ObjectEdit, change: Change, key: Key) -> ObjectEdit:
    """An object with a key, in place of any other at that time."""
    others = [other for other in item.keys.get(change, ()) if other.time != key.time]
    return replace(item, keys={**item.keys, change: [*others, key]})


def _shape(name: str | None, numbers: list[int], size: tuple[int, int], where: str) -> np.ndarray:
    """The mask of a stroke, polygon or rectangle."""
    points = list(zip(numbers[::2], numbers[1::2], strict=False))
    has_radius = len(numbers) % 2 == 1
    if name == "rectangle" and len(numbers) == 4:
        return shapes.rectangle(size, *points)
    if name == "polygon" and len(points) >= 3 and not has_radius:
        return shapes.polygon(size, points)
    if not name and points and has_radius and 0 <= numbers[-1] <= _MAX_RADIUS_PIXELS:
        return shapes.stroke(size, points, radius_pixels=numbers[-1])
    raise ConfigError(f"{where}: {len(numbers)} numbers; expected {_PAINT_FORMS}")
