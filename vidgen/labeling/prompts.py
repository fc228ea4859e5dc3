"""What people give to point out an object: clicks, a box, or paint."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.labeling.overpainting import BACKGROUND
from vidgen.labeling.painted import PaintedFrame, index_at
from vidgen.media.frames import FrameSource
from vidgen.media.imaging.masks import distance_to
from vidgen.media.labels import LabelTable, distinct_colors

Method = Literal["auto", "sam", "dinov2", "head"]
Point = tuple[float, float, bool]
"""x and y in pixels, and whether that is on the object."""

MAX_OBJECTS = 8
"""More painted objects in a frame than this make a scene: each costs as much time as the head takes for all."""
_SURROUNDS = 0.6
"""Share of the frame's border that a class holds if it is the background."""
_BORDER_INSET = 0.01
"""The border is read this share of the shorter side inside the frame: rough paint often stops just short of the edge."""
_GAP = 0.04
"""Paint of one class that is nearer than this share of the frame's shorter side is one object."""
_FRAGMENT = 0.25
"""So is paint with less than this share of an object's area, within the length of that object from it."""
_SPECK = 1e-4
"""Share of the frame below which stray paint is no further object."""


@dataclass(frozen=True)
class Prompt:
    """One object in one frame.

    Attributes:
        box: left, top, right, bottom.
        paint: bool [H,W]: a stroke or dot on the object, or its rough or exact shape.
        index, name: of the frame and of the class.
    """

    points: Sequence[Point] = ()
    box: Sequence[float] | None = None
    paint: np.ndarray | None = None
    index: int = 0
    name: str = "object"


def typed_prompts(source: FrameSource, clicks: Sequence[str], outside: Sequence[str], boxes: Sequence[str]) -> list[Prompt]:
    """A prompt for each name and frame in texts such as `car:410,220@0f` and `car:300,100,620,290@1.5s`.

    Raises:
        InputError: a text has another form or points outside the clip, or a prompt is incomplete.
    """
    found: dict[tuple[str, int], Prompt] = {}
    for text in boxes:
        name, index, (x0, y0, x1, y1) = _parsed(text, "LEFT,TOP,RIGHT,BOTTOM", source)
        if x1 - x0 < 1 or y1 - y0 < 1:
            raise InputError(f"{text}: the box is empty; expected LEFT,TOP,RIGHT,BOTTOM, not a width and a height")
        if (name, index) in found:
            raise InputError(f"{text}: {name} has a box in that frame already", hint="give each object a name of its own")
        found[name, index] = Prompt(box=(x0, y0, x1, y1), index=index, name=name)
    for texts, is_inside in ((clicks, True), (outside, False)):
        for text in texts:
            name, index, (x, y) = _parsed(text, "X,Y", source)
            if not is_inside and (name, index) not in found:
                raise InputError(
                    f"{text}: a point marked as outside {name} needs a click on that object or a box, with the same name and time"
                )
            prompt = found.get((name, index), Prompt(index=index, name=name))
            found[name, index] = replace(prompt, points=(*prompt.points, (x, y, is_inside)))
    return list(found.values())


def _parsed(text: str, form: str, source: FrameSource) -> tuple[str, int, list[float]]:
    place, has_time, time = text.partition("@")
    name, _, listed = (part.strip() for part in place.rpartition(":"))
    words, (height, width) = listed.split(","), source.size
    if len(words) != len(form.split(",")) or not all(re.fullmatch(r" *-?\d+(\.\d*)? *", word) for word in words):
        raise InputError(f"{text}: expected NAME:{form}@TIME, in pixels from the top left corner")
    numbers = [float(word) for word in words]
    if min(numbers) < 0 or max(numbers[::2]) > width or max(numbers[1::2]) > height:
        raise InputError(f"{text}: lies outside the frame, which is {width}x{height}")
    if max(numbers) <= 1 and any(number % 1 for number in numbers):
        raise InputError(f"{text}: expected pixels of the frame, which is {width}x{height}, not fractions of it")
    if name == BACKGROUND:
        raise InputError(f"{text}: {BACKGROUND} is a reserved name for everything that is not an object")
    return name or Prompt.name, index_at(time, source) if has_time else 0, numbers


def with_classes(table: LabelTable | None, names: Sequence[str]) -> LabelTable:
    """A table that also has these classes; without one, they follow the background."""
    table = table or LabelTable((BACKGROUND,), ((128, 128, 128),), (0,))
    new = [name for name in dict.fromkeys(names) if name not in table.names]
    colors = [color for color in distinct_colors(table.num_classes + len(new)) if color not in table.colors]
    taken = {*(table.values or ()), *table.ignore}
    free = [value for value in range(len(taken) + len(new)) if value not in taken]
    values = table.values and (*table.values, *free[: len(new)])
    return replace(table, names=(*table.names, *new), colors=(*table.colors, *colors[: len(new)]), values=values)


def background_of(painted: Sequence[PaintedFrame], table: LabelTable) -> int | None:
    """The class around the objects: the one of that name, or the one along most of the border. Scenes have none."""
    if BACKGROUND in table.names:
        return table.names.index(BACKGROUND)
    sides = [_border(item.classes) for item in painted]
    classes, counts = np.unique(np.concatenate(sides or [np.full(1, -1)]), return_counts=True)
    most = int(classes[counts.argmax()])
    return most if most >= 0 and counts.max() > _SURROUNDS * counts.sum() else None


def painted_prompts(painted: PaintedFrame, table: LabelTable, background: int) -> Iterator[Prompt]:
    """A prompt for each object in a painted frame."""
    gap = np.ones((max(1, round(_GAP * min(painted.classes.shape))),) * 2, np.uint8)
    for number in np.setdiff1d(painted.classes, (-1, background)):
        area = painted.classes == number
        groups = cv2.connectedComponents(cv2.dilate(area.view(np.uint8), gap))[1]
        sizes = np.bincount(groups[area])
        left = sizes > 0
        while left.any():
            largest = (sizes * left).argmax()
            paint = area & (groups == largest)
            distances = distance_to(paint, rough=True)
            is_near = np.isin(range(len(sizes)), groups[area & (distances < max(cv2.boundingRect(paint.view(np.uint8))[2:]))])
            own = left & is_near & (sizes < _FRAGMENT * sizes[largest])
            own[largest] = True
            yield Prompt(paint=area & own[groups], index=painted.index, name=table.names[number])
            left &= ~own & (sizes > _SPECK * area.size)


def shows_objects(painted: PaintedFrame, table: LabelTable, background: int) -> bool:
    """Whether a few objects were painted, and no scenery.

    Scenery spans the frame, like a road or the sky; or several of its classes share the border, like walls and windows.
    """
    border = _border(painted.classes)
    others = border[~np.isin(border, (-1, background))]
    if len(others) > (1 - _SURROUNDS) * len(border) and len(np.unique(others)) > 1:
        return False
    return all(
        count <= MAX_OBJECTS and prompt.paint is not None and not prompt.paint.any(axis=0).all()
        for count, prompt in enumerate(painted_prompts(painted, table, background), 1)
    )


def _border(classes: np.ndarray) -> np.ndarray:
    inset = int(_BORDER_INSET * min(classes.shape))
    lines = [inset, -1 - inset]
    return np.concatenate([classes[lines].ravel(), classes[:, lines].ravel()])
