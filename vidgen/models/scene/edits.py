"""An edit as a value: objects with keyed transforms, and repainted areas. Times are frame indices, lengths are pixels."""

import itertools
import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

import numpy as np

from vidgen.errors import InputError

Change = Literal["move", "scale", "rotate", "bend"]
ObscuringStyle = Literal["blur", "pixelate"]
_NEUTRAL: dict[Change, tuple[float, ...]] = {"move": (0.0, 0.0), "scale": (1.0,), "rotate": (0.0,), "bend": (0.0,)}
MAX_SCALE = 20
"""Factor by which an object can grow or shrink."""
MAX_BEND = 75
"""Degrees by which the top of an object can lean."""
TRANSPARENT = 255
"""The value of unpainted pixels in a uint8 layer; layers of signed integers have -1."""


@dataclass(frozen=True)
class Maps:
    """The classes of a frame, int [H,W] with -1 for none, and its object ids if they are known."""

    labels: np.ndarray
    instances: np.ndarray | None = None


@dataclass(frozen=True)
class Selection:
    """All pixels of some classes, and of some ids of the instance maps."""

    classes: tuple[int, ...] = ()
    instances: tuple[int, ...] = ()

    @staticmethod
    def union(parts: Iterable[Selection]) -> Selection:
        """Everything that some selections hold."""
        classes, instances = set[int](), set[int]()
        for part in parts:
            classes.update(part.classes)
            instances.update(part.instances)
        return Selection(tuple(sorted(classes)), tuple(sorted(instances)))

    def mask(self, maps: Maps) -> np.ndarray:
        """Its pixels, bool [H,W].

        Raises:
            InputError: there are no instance maps to find it in.
        """
        inside = np.isin(maps.labels, self.classes, kind="sort")
        if self.instances:
            if maps.instances is None:
                raise InputError(f"object {self.instances[0]}: is given by number, but there are no instance maps")
            inside |= np.isin(maps.instances, self.instances, kind="sort")
        return inside


@dataclass(frozen=True)
class Key:
    """A keyframe: dx and dy, a factor, or degrees clockwise. With `hold`, the values stay until the next key."""

    values: tuple[float, ...]
    time: float = 0.0
    hold: bool = False


@dataclass(frozen=True)
class ObjectEdit(Selection):
    """What happens to one object.

    Attributes:
        keys: eased between two keys, constant before the first and after the last.
        copied: whether the original stays as well.
        gone: (start, stop) of the times in which it is absent.
    """

    keys: Mapping[Change, Sequence[Key]] = field(default_factory=dict)
    copied: bool = False
    gone: Sequence[tuple[float, float]] = ()

    def at(self, change: Change, time: float) -> tuple[float, ...]:
        """The values of a change at a time."""
        keys = sorted(self.keys.get(change) or [Key(_NEUTRAL[change])], key=lambda key: key.time)
        for key, following in itertools.pairwise(keys):
            if time < following.time:
                if key.hold or time <= key.time:
                    return key.values
                eased = (1 - math.cos(math.pi * (time - key.time) / (following.time - key.time))) / 2
                return tuple(start + eased * (end - start) for start, end in zip(key.values, following.values, strict=True))
        return keys[-1].values

    def is_gone(self, time: float) -> bool:
        """Whether it is absent."""
        return any(start <= time < stop for start, stop in self.gone)

    def is_transformed(self, time: float) -> bool:
        """Whether its keys put it anywhere but where it was filmed."""
        return any(self.at(change, time) != neutral for change, neutral in _NEUTRAL.items())


@dataclass(frozen=True)
class ClassChange:
    """An object, wherever an edit has moved it, or a painted mask, bool [H,W], that becomes another class.

    Attributes:
        instance: its new id. By default, an object keeps its own, and paint belongs to none: its id is its class.
    """

    area: Selection | np.ndarray
    label: int
    instance: int | None = None


@dataclass(frozen=True)
class Obscuring:
    """An object that is made unrecognizable in the filmed frames, before anything else reads them.

    Attributes:
        block_pixels: the size of the details that are lost; by default it follows from the size of the object.
        times: start and stop.
    """

    area: Selection
    style: ObscuringStyle = "blur"
    block_pixels: int | None = None
    times: tuple[float, float] = (0, math.inf)


@dataclass(frozen=True)
class Backdrop:
    """Another background behind some subjects.

    Attributes:
        frames: gives the background of a frame, uint8 [H,W,3]; None blurs the clip's own.
    """

    subjects: Selection
    frames: Callable[[int], np.ndarray] | None = None


@dataclass(frozen=True)
class Edit:
    """Everything that changes in a clip.

    Attributes:
        objects: those that stand equally low are drawn in this order.
        repaint: gives the classes that are painted over a frame, [h,w] at any size, or None; see `TRANSPARENT`.
        new_classes: happen all at once, so two classes can be swapped; where they overlap, the last counts.
        grow, feather: by how much the masks of the objects are widened, and softened.
        shadows: whether shadows go with their objects, and their traces vanish; see `vidgen.models.scene.traces`.
        obscured: is hidden before all that.
        backdrop: is applied to the result.
    """

    objects: Sequence[ObjectEdit] = ()
    repaint: Callable[[int], np.ndarray | None] | None = None
    new_classes: Sequence[ClassChange] = ()
    grow: float = 0
    feather: float = 0
    shadows: bool = True
    obscured: Sequence[Obscuring] = ()
    backdrop: Backdrop | None = None

    @property
    def is_empty(self) -> bool:
        """Whether it names nothing to change."""
        return not (self.objects or self.repaint or self.new_classes or self.obscured or self.backdrop)

    @property
    def hides_something(self) -> bool:
        """Whether it takes something out of sight, rather than only moving it."""
        return bool(self.obscured or self.backdrop or self.repaint or self.new_classes or any(item.gone for item in self.objects))
