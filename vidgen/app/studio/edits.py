"""The stored edits of a project, and the `Edit` that the renderer gets for them."""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Self, get_args

import numpy as np
from pydantic import BaseModel, ConfigDict, Field, ValidationError, model_validator

from vidgen.app.studio.projects import MAX_CLASSES, UNKNOWN, Project, read_map
from vidgen.editing.backdrops import BLUR, open_backdrop
from vidgen.editing.clips import Editor
from vidgen.errors import InputError
from vidgen.models.scene.edits import MAX_BEND, Backdrop, Change, Edit, Key, ObjectEdit, Obscuring, ObscuringStyle, Selection

MAX_OBJECTS = 50
_MAX_KEYS = 1000
_COLOR = re.compile(r"#[0-9a-f]{6}")


class Document(BaseModel):
    """JSON from the page or from a file."""

    model_config = ConfigDict(extra="forbid", allow_inf_nan=False)

    @classmethod
    def read(cls, path: Path) -> Self:
        """The content of a file, or the defaults if there is none; raises `InputError` if it is damaged."""
        try:
            return cls.model_validate_json(path.read_bytes())
        except FileNotFoundError:
            return cls()
        except (OSError, ValidationError) as error:
            raise InputError(f"{path}: not readable") from error


class MotionKey(Document):
    """The state of an object at a frame: dx and dy in pixels of the clip, a factor, or degrees clockwise."""

    frame: int = Field(ge=0)
    values: tuple[float, ...] = Field(min_length=1, max_length=2)
    hold: bool = False
    """Keep these values until the next key, instead of changing smoothly."""


class MovedObject(Document):
    """An object with its keys: all pixels of some classes, and some objects of the instance maps."""

    classes: list[int] = Field(default_factory=list, max_length=MAX_CLASSES)
    instances: list[int] = Field(default_factory=list, max_length=_MAX_KEYS)
    move: list[MotionKey] = Field(default_factory=list, max_length=_MAX_KEYS)
    scale: list[MotionKey] = Field(default_factory=list, max_length=_MAX_KEYS)
    rotate: list[MotionKey] = Field(default_factory=list, max_length=_MAX_KEYS)
    bend: list[MotionKey] = Field(default_factory=list, max_length=_MAX_KEYS)
    copied: bool = False
    """Whether the original stays too."""
    gone: list[tuple[int, int]] = Field(default_factory=list, max_length=_MAX_KEYS)
    """Ranges of frames, ends excluded, in which it is absent."""
    effect: ObscuringStyle | None = None

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        if not self.classes and not self.instances:
            raise ValueError("an object edit needs a class or an instance to select the object")
        if any(len(key.values) != 2 for key in self.move) or any(
            len(key.values) != 1 for key in (*self.scale, *self.rotate, *self.bend)
        ):
            raise ValueError("a key frame has the wrong number of values; move takes 2, and scale, rotate and bend take 1")
        if any(not 0.05 <= key.values[0] <= 20 for key in self.scale):
            raise ValueError("scale an object by a factor between 0.05 and 20")
        if any(abs(key.values[0]) > MAX_BEND for key in self.bend):
            raise ValueError(f"bend an object by at most {MAX_BEND} degrees")
        return self

    @property
    def changes(self) -> list[Change]:
        """Those that have keys."""
        return [name for name in get_args(Change) if getattr(self, name)]

    @property
    def option_rank(self) -> int | None:
        """The place of its first option in the order in which `vidgen edit` reads them; None if it stays where it was filmed."""
        uses = [self.copied, self.gone, *(getattr(self, name) for name in get_args(Change))]
        return next((rank for rank, use in enumerate(uses) if use), None)

    def to_edit(self) -> ObjectEdit:
        """The same for the renderer."""
        keys = {name: [Key(key.values, key.frame, key.hold) for key in getattr(self, name)] for name in self.changes}
        return ObjectEdit(tuple(self.classes), tuple(self.instances), keys, self.copied, self.gone)


class Matte(Document):
    """How objects are cut out; lengths are in pixels of the clip."""

    grow: int = Field(default=0, ge=0, le=50)
    feather: int = Field(default=0, ge=0, le=50)
    shadows: bool = True


class Edits(Document):
    """The content of `edits.json`."""

    objects: list[MovedObject] = Field(default_factory=list, max_length=MAX_OBJECTS)
    matte: Matte = Matte()
    background: str | None = Field(default=None, max_length=200)
    """What replaces all but the subjects: `blur`, a color such as `#00b140`, or the id of a file of the project."""

    def backdrop(self, project: Project) -> str | Path | None:
        """The background as `vidgen edit` takes it."""
        if self.background is None or self.background == BLUR or _COLOR.fullmatch(self.background):
            return self.background
        return project.file(self.background)

    def for_frames(self, project: Project, editor: Editor) -> Edit:
        """The edit that `vidgen edit` would render: with its background, and with the objects in its order."""
        placed = sorted((item for item in self.objects if item.option_rank is not None), key=lambda item: item.option_rank or 0)
        edit = replace(self.to_edit(project), objects=[item.to_edit() for item in placed])
        if (background := self.backdrop(project)) is None:
            return edit
        if not (subjects := editor.scene.layout.subjects):
            raise InputError("cannot replace the background: no tracked object is in the foreground")
        kept = Selection.union([*edit.objects, Selection(tuple(subjects))])
        return replace(edit, backdrop=Backdrop(kept, open_backdrop(str(background), editor.timing)))

    def to_edit(self, project: Project, *, layers: bool = True) -> Edit:
        """The same for the renderer, with the project's painted layers if it has a model to draw them."""
        if any(item.instances for item in self.objects) and not project.instances.is_file():
            raise InputError("the tracking data for this clip's objects are missing; track them again")
        repaint = partial(read_layer, project, None) if layers and project.manifests and project.painted("layers") else None
        obscured = [
            Obscuring(Selection.union([item.to_edit()]), style)
            for style in get_args(ObscuringStyle)
            for item in self.objects
            if item.effect == style
        ]
        return Edit([item.to_edit() for item in self.objects], repaint=repaint, obscured=obscured, **self.matte.model_dump())


class Arrows(Document):
    """The content of `arrows.json`: x, y, dx and dy of each arrow as it was drawn, in pixels of the photo."""

    arrows: list[tuple[float, float, float, float]] = Field(default_factory=list, max_length=200)


def layer_frame(project: Project, index: int) -> int:
    """The frame whose painted layer covers frame `index`: the last one up to it, or -1."""
    return max((frame for frame in project.painted("layers") if frame <= index), default=-1)


def read_layer(project: Project, size: tuple[int, int] | None, index: int) -> np.ndarray:
    """The strokes painted over a frame, uint8 [H,W]; without `size`, as they are stored."""
    frame = layer_frame(project, index)
    return np.full(size or (1, 1), UNKNOWN, np.uint8) if frame < 0 else read_map(project.painted_path(frame, "layers"), size)
