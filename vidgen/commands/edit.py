"""Edit the objects of a label map, and render the result with a trained model."""

from __future__ import annotations

import functools
import itertools
import logging
import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

import numpy as np

from vidgen import durable
from vidgen.commands.edit_clip import edit_clip, is_clip
from vidgen.commands.functions import call
from vidgen.commands.inputs import check_order, files_of_model, further_inputs, suggestion
from vidgen.errors import ConfigError, InputError
from vidgen.media import edits, images
from vidgen.media.edits import Scene, SceneObject
from vidgen.media.frames import Frame, files_read
from vidgen.media.labels import LabelTable
from vidgen.tasks import Argument, Compute, Conditioning, Open, Option, Overwrite, Seed, Source, Styles

if TYPE_CHECKING:
    from vidgen.inference.styles import StyleAssignment

log = logging.getLogger(__name__)

Edit = Callable[[Scene], Scene]

_MAX_LISTED = 20
FOR_PICTURES = ("set_style", "variants", "styles", "style", "reference")
_PAINT = "CLASS:X,Y,...,RADIUS, CLASS:polygon:X,Y,X,Y,X,Y,... or CLASS:rectangle:X,Y,X,Y"


class EditLabels(Conditioning, Styles, Compute):
    """Edit objects in a label map and render the result.

    An ID is a value of the instance map. Without an instance map, each connected region of a class is an object, numbered CLASS *
    1000 + 0, 1, ... from the largest. Without edit options, only list the objects. All edit options are repeatable. Edits are
    applied in this order:

    \b
      --set-class 26003:truck                 change the class
      --remove 26003, --remove 26003:road     fill with the surroundings, or with a class
      --move 26003:-40,0                      move by 40 pixels to the left
      --paint road:10,90,60,90,5              stroke of radius 5 through two points
      --paint road:polygon:0,99,50,60,99,99   polygon
      --paint sky:rectangle:0,0,99,30         rectangle, by two opposite corners
      --set-style 26003:4                     change the style (models with a feature encoder)
      --variants 26003:3                      three images, each with another style of one object

    In a clip, edits can change over time. An OBJECT is one or more classes (head+beak), and @TIME after a value makes it a
    keyframe, with smooth changes in between. Without MODEL, only the label maps are written.

    \b
      --move bird:0,0@0s --move bird:60,0@2s  move over two seconds
      --scale bird:1.5                        larger in the whole clip
      --remove bird@1s-3s                     gone for two seconds
    """

    examples = (
        "vidgen edit-labels runs/city labels.png --instances objects.png\n"
        "vidgen edit-labels runs/city labels.png --instances objects.png --remove 7600 --move 7003:-10,0 -o edited.png\n"
        "vidgen edit-labels runs/street labels.mkv --move car:0,0@0s --move car:40,0@2s -o moved.mp4\n"
        "vidgen edit-labels runs/street labels.mkv --bend tree:30 --over street.mp4 -o windy.mp4"
    )
    former: ClassVar = {
        "output": "out",
        "further": "input",
        "classes": "set_class",
        "removals": "remove",
        "moves": "move",
        "scales": "scale",
        "turns": "rotate",
        "copies": "copy",
        "paints": "paint",
        "object_styles": "set_style",
        "chosen": "style",
    }

    model: Annotated[Path, Argument("MODEL")]
    labels: Annotated[Source | None, Argument("[LABELS]")] = None
    out: Annotated[Path | None, Option(also="-o")] = None
    """Image or video to write; the edited maps are written next to it."""
    open_: Open = False
    over: Annotated[Source | None, Option("CLIP")] = None
    """Clips only: keep the real pixels and the sound of the labeled clip; the model only draws what the edits add or uncover."""
    set_class: Annotated[tuple[str, ...], Option("ID:CLASS")] = ()
    """Change the class of an object; repeatable."""
    remove: Annotated[tuple[str, ...], Option("ID[:CLASS]")] = ()
    """Remove an object; fill with its surroundings or with CLASS."""
    move: Annotated[tuple[str, ...], Option("ID:DX,DY")] = ()
    """Move an object, in pixels."""
    scale: Annotated[tuple[str, ...], Option("OBJECT:FACTOR")] = ()
    """Clips only: make an object larger or smaller."""
    rotate: Annotated[tuple[str, ...], Option("OBJECT:DEGREES")] = ()
    """Clips only: rotate an object clockwise about its base."""
    bend: Annotated[tuple[str, ...], Option("OBJECT:DEGREES")] = ()
    """Clips only: lean the top of an object to the right, while its base stays."""
    copy_: Annotated[tuple[str, ...], Option("OBJECT:DX,DY")] = ()
    """Clips only: add a copy of an object."""
    paint: Annotated[tuple[str, ...], Option("CLASS:X,Y,R")] = ()
    """Paint a disk, stroke, polygon or rectangle; see above."""
    set_style: Annotated[tuple[str, ...], Option("ID:STYLE")] = ()
    """Change the style of an object."""
    variants: Annotated[str | None, Option("ID:N")] = None
    """Write N images with the styles 0..N-1 of the object."""
    seed: Seed = 0
    overwrite: Overwrite = False

    @property
    def is_of_clip(self) -> bool:
        """Whether the label maps are a clip instead of a single picture."""
        return self.labels is None or is_clip(self.labels)

    def check(self) -> None:
        """Check that the edits fit the input."""
        if self.is_of_clip:
            if self.labels is None and not is_clip(self.model):
                raise ConfigError(f"{self.model}: expected the label maps of a clip, or a model and label maps")
            if self.labels is None:
                self._refuse(("over",), "needs a model before the label maps")
            self._refuse(FOR_PICTURES, "is only available for single pictures, not for clips")
            return
        self._refuse(
            ("scale", "rotate", "bend", "copy_", "over"), f"is only available for clips, but {self.labels} is a single picture"
        )
        assert self.labels is not None
        check_order(self.model, [self.labels])
        if self._renders and self.out is None:
            raise ConfigError("edits need an output image", hint="`out` edited.png")
        if self.out is not None and self.out.suffix.lower() != ".png":
            raise ConfigError(f"{self.out}: edited images are written as .png", hint=suggestion(self.out, ".png"))

    def _refuse(self, names: Sequence[str], why: str) -> None:
        name = next((name for name in names if getattr(self, name)), None)
        if name is not None:
            raise ConfigError(f"`{name.removesuffix('_')}`: {why}")

    @property
    def _renders(self) -> bool:
        names = ("set_class", "remove", "move", "paint", "set_style", "variants", "styles", "style", "reference")
        return any(getattr(self, name) for name in names)

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Edit label maps and render them; the edited maps are written next to the result. Without edits, list the objects."""
        if self.is_of_clip:
            model = None if self.labels is None else self.model
            return edit_clip(
                self, self.labels or str(self.model), model, lambda table: [_paint(text, table) for text in self.paint]
            )
        from vidgen.inference.model import Model
        from vidgen.inference.style_choice import choose_style

        loaded = Model.load(self.model, device=self.device, precision=self.precision or "auto", threads=self.threads)
        table = loaded.table
        if table is None:
            raise ConfigError(f"{self.model}: this model does not read label maps")
        opened = loaded.open(str(self.labels), further=further_inputs(loaded, self.input, instances=self.instances))
        main = opened.main.read(0, 1)[0]
        companions = {name: source.read(0, 1)[0] for name, source in opened.further.items()}
        objects = companions.get("instances")
        scene = read_scene(main, objects, table)
        if self.out is None or not self._renders:
            if self.out is not None:
                log.warning("%s is not written, since there are no edits", self.out)
            return {"objects": _listed(scene, table)}
        for change in self.changes(table):
            scene = change(scene)
        maps = {self.out.with_suffix(".labels.png"): Frame(_stored(main, scene, table), main.pts, main.name)}
        if objects is not None:
            maps[self.out.with_suffix(".instances.png")] = Frame(_as_ids(scene.instances), objects.pts, objects.name)
        style = choose_style(loaded, styles=self.styles, chosen=self.style, reference=self.reference, seed=self.seed)
        assignments = _assignments(self.out, style, self.set_style, self.variants, scene, table)
        edited = list(maps.values())
        if objects is not None:
            companions["instances"] = edited[1]
        sources = (self.labels, self.instances, *(entry.partition("=")[2] for entry in self.input), *(self.reference or ()))
        read = [file for where in sources if where for file in files_read(where)]
        with durable.claim([*assignments, *maps], inputs=[*read, *files_of_model(self.model)], overwrite=self.overwrite):
            for path, assignment in assignments.items():
                picture = loaded.picture(edited[0], companions, style=assignment, seed=self.seed)
                images.write_png(path, picture)
            for path, frame in maps.items():
                images.write_png(path, frame.pixels)
        return {
            "output": [str(path) for path in assignments] if self.variants else str(self.out),
            "maps": [str(path) for path in maps],
            "objects": _listed(scene, table),
        }

    def changes(self, table: LabelTable) -> list[Edit]:
        """The requested edits.

        Raises:
            ConfigError: an edit is invalid or names an unknown class.
        """
        return [
            *(_class_change(text, table) for text in self.set_class),
            *(_removal(text, table) for text in self.remove),
            *(_move(text) for text in self.move),
            *(_paint(text, table) for text in self.paint),
        ]


def edit_labels(model: Path, labels: str | None = None, output: Path | None = None, **options: Any) -> dict[str, Any]:
    """See `EditLabels`; `options` are its own, with current or 0.2 names."""
    return call(EditLabels, model=model, labels=labels, output=output, **options)


def _listed(scene: Scene, table: LabelTable) -> dict[str, str]:
    """The largest objects by id, described."""
    return {str(item.number): _described(item, table) for item in itertools.islice(scene.objects.values(), _MAX_LISTED)}


def _assignments(
    output: Path,
    assignment: StyleAssignment | None,
    object_styles: Sequence[str],
    variants: str | None,
    scene: Scene,
    table: LabelTable,
) -> dict[Path, StyleAssignment | None]:
    """The styles of every picture to write.

    Raises:
        ConfigError: the model has no styles, or an option is invalid.
    """
    if assignment is None:
        if object_styles or variants:
            wanted = object_styles[0] if object_styles else variants
            raise ConfigError(f"{wanted}: this model has no feature encoder and thus no styles")
        return {output: None}
    for text in object_styles:
        match = re.fullmatch(r"(\d+):(\d+)", text)
        if match is None:
            raise ConfigError(f"`set_style` {text}: expected ID:STYLE, such as 26003:4")
        assignment = _with_style(assignment, int(match[1]), int(match[2]), scene, table)
    if variants is None:
        return {output: assignment}
    match = re.fullmatch(r"(\d+):(\d+)", variants)
    if match is None or int(match[2]) == 0:
        raise ConfigError(f"`variants` {variants}: expected ID:N, such as 26003:5")
    return {
        output.with_name(f"{output.stem}-{style}{output.suffix}"): _with_style(assignment, int(match[1]), style, scene, table)
        for style in range(int(match[2]))
    }


def _with_style(assignment: StyleAssignment, number: int, style: int, scene: Scene, table: LabelTable) -> StyleAssignment:
    """The assignment with another style for one object."""
    from vidgen.inference.style_choice import style_of

    label = int(np.flatnonzero(_ids(table) == np.bincount(scene.labels[scene.mask(number)] + 1).argmax() - 1)[0])
    return replace(assignment, of_object={**assignment.of_object, number: style_of(assignment.styles, label, style)})


def read_scene(labels: Frame, instances: Frame | None, table: LabelTable) -> Scene:
    """The scene of a label map and its instance map; its labels are the ids in the files, or classes for color-coded files.

    Raises:
        InputError: the label map holds unknown values, or the maps differ in size.
    """
    classes = _ids(table)[table.read(labels)]
    if instances is None:
        return Scene.from_labels(classes)
    if instances.pixels.ndim != 2:
        raise InputError(f"{instances.name}: an instance map must have one channel of whole numbers, found a color picture")
    return Scene(classes, instances.pixels.astype(np.int64))


def _ids(table: LabelTable) -> np.ndarray:
    """The id of each class in a scene; the last entry, -1, is for ignored pixels."""
    return np.array([*(table.values or range(table.num_classes)), -1], np.int64)


def _described(item: SceneObject, table: LabelTable) -> str:
    found = np.flatnonzero(_ids(table)[:-1] == item.label)
    left, top, right, bottom = item.box
    name = table.names[found[0]] if len(found) else "ignored"
    return f"{name}, {item.num_pixels} pixels, x {left}..{right - 1}, y {top}..{bottom - 1}"


def _as_ids(instances: np.ndarray) -> np.ndarray:
    """uint16, as files store ids."""
    if instances.max(initial=0) > np.iinfo(np.uint16).max:
        raise InputError(f"object {int(instances.max())}: the largest id in an instance map is 65535")
    return instances.astype(np.uint16)


def _stored(before: Frame, scene: Scene, table: LabelTable) -> np.ndarray:
    """The edited label map in the format of the file; unedited pixels are unchanged."""
    changed = _ids(table)[table.read(before)] != scene.labels
    edited = scene.labels[changed]
    stored = table.stored(before)
    stored = stored.astype(np.uint16) if edited.max(initial=0) > np.iinfo(stored.dtype).max else stored.copy()
    stored[changed] = edited if table.values is not None else np.array(table.colors, np.uint8)[edited]
    return stored


# -- option syntax ---------------------------------------------------------------------------------------------------------


def _class_change(text: str, table: LabelTable) -> Edit:
    match = re.fullmatch(r"(\d+):(.+)", text)
    if match is None:
        raise ConfigError(f"`set_class` {text}: expected ID:CLASS, such as 26003:road")
    return functools.partial(edits.change_class, number=int(match[1]), label=class_of(match[2], table, f"`set_class` {text}"))


def _removal(text: str, table: LabelTable) -> Edit:
    match = re.fullmatch(r"(\d+)(?::(.+))?", text)
    if match is None:
        raise ConfigError(f"`remove` {text}: expected ID or ID:CLASS, such as 26003 or 26003:road")
    fill = None if match[2] is None else class_of(match[2], table, f"`remove` {text}")
    return functools.partial(edits.remove_object, number=int(match[1]), fill=fill)


def _move(text: str) -> Edit:
    match = re.fullmatch(r"(\d+):([-+]?\d+),([-+]?\d+)", text)
    if match is None:
        raise ConfigError(f"`move` {text}: expected ID:DX,DY in pixels, such as 26003:-40,0")
    return functools.partial(edits.move_object, number=int(match[1]), dx=int(match[2]), dy=int(match[3]))


def _paint(text: str, table: LabelTable) -> Edit:
    name, _, rest = text.partition(":")
    shape, _, listed = rest.rpartition(":")
    if not re.fullmatch(r"-?\d+(,-?\d+)*", listed) or shape not in ("", "polygon", "rectangle"):
        raise ConfigError(f"`paint` {text}: expected {_PAINT}")
    numbers = [int(number) for number in listed.split(",")]
    label = class_of(name, table, f"`paint` {text}")
    points = list(zip(numbers[::2], numbers[1::2], strict=False))
    if shape == "rectangle" and len(numbers) == 4:
        return functools.partial(edits.paint_rectangle, label=label, first=points[0], second=points[1])
    if shape == "polygon" and len(numbers) >= 6 and len(numbers) % 2 == 0:
        return functools.partial(edits.paint_polygon, label=label, corners=points)
    if shape == "" and len(numbers) >= 3 and len(numbers) % 2 == 1 and 0 <= numbers[-1] <= 10_000:
        return functools.partial(edits.paint_stroke, label=label, points=points, radius=numbers[-1])
    raise ConfigError(f"`paint` {text}: {len(numbers)} numbers; expected {_PAINT}")


def class_of(text: str, table: LabelTable, where: str) -> int:
    """The id of a class in a scene, by name or id.

    Raises:
        ConfigError: there is no such class; the message lists all.
    """
    ids = _ids(table)[:-1].tolist()
    if text in table.names:
        return int(ids[table.names.index(text)])
    if text.isdecimal() and int(text) in ids:
        return int(text)
    raise ConfigError(f"{where}: no class {text!r}; known are {', '.join(table.names)}")
