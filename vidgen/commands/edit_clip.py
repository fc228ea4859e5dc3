"""`vidgen edit`: edit the objects of a clip."""

from __future__ import annotations

import os
import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

import pydantic

from vidgen import durable, file_types
from vidgen.commands.answers import written_video
from vidgen.commands.functions import call
from vidgen.deprecation import deprecated
from vidgen.editing.options import EditOptions
from vidgen.errors import ConfigError, InputError
from vidgen.system.platforms import quoted
from vidgen.tasks import (
    Argument,
    Compute,
    Conditioning,
    ImageRate,
    Open,
    Option,
    Overwrite,
    Seed,
    Source,
    Styles,
    Task,
    VideoQuality,
)

if TYPE_CHECKING:
    from vidgen.editing.clips import Editor

_IMAGE_SUFFIXES = (".png", ".jpg", ".jpeg", ".webp", ".bmp", ".tif", ".tiff")
_LAYERS = ("matte", "cutout", "plate")
_FOR_OBJECTS = (*EditOptions.model_fields, *_LAYERS, "select")


class _Former(Conditioning, Styles):
    """The options that only `edit MODEL LABELS` and `edit IMAGE EDITED` take."""

    heading: ClassVar[str | None] = "As the former name of edit-labels and edit-image"

    set: Annotated[tuple[str, ...], Option("object=ID:class=CLASS")] = ()
    """See --set-class and --set-style of edit-labels."""
    variants: Annotated[str | None, Option("ID:N")] = None
    """See edit-labels."""
    mask: Path | None = None
    """See edit-image."""


class Edit(EditOptions, Compute, _Former):
    """Remove, move or copy the objects of a clip.

    LABELS are the clip's label maps or masks; by default those that 'vidgen label' wrote next to it. An OBJECT is a class, several
    (horse+rider), or ids of the instance maps. Shadows go with their objects. Everything else keeps the clip's pixels, size,
    rate, sound and bit depth. Without edits, the classes are listed.

    Edits are repeatable. @TIME after a value, in seconds or like 45f, makes it a keyframe, with smooth changes in between.
    """

    examples = (
        "vidgen edit street.mp4 masks.mkv --remove car\n"
        "vidgen edit street.mp4 masks.mkv --move car:0,0@0s --move car:40,0@2s -o moved.mp4\n"
        "vidgen edit street.mp4 masks.mkv --select car --cutout car.mov --plate empty.mov"
    )

    clip: Annotated[Source, Argument("CLIP")]
    labels: Annotated[Source | None, Argument("[LABELS]")] = None
    out: Annotated[Source | None, Option("PATH", "-o")] = None
    """The edited video.  [default: next to the clip]"""
    open_: Open = False
    grow: Annotated[float, pydantic.Field(ge=-100, le=100), Option("PIXELS")] = 0
    """Widen the masks, if traces of an object stay behind; negative values trim a moved object."""
    feather: Annotated[float, pydantic.Field(ge=0, le=100), Option("PIXELS")] = 0
    """Soften the edges of moved objects and of layers."""
    no_shadows: bool = False
    """Leave shadows where they are."""
    matte: Annotated[Source | None, Option("PATH")] = None
    """Write the alpha of the objects, white on black."""
    cutout: Annotated[Source | None, Option("PATH")] = None
    """Write the objects with alpha: .mov (ProRes 4444), .webm, .mkv or a folder of PNG files."""
    plate: Annotated[Source | None, Option("PATH")] = None
    """Write the clip without the objects."""
    select: Annotated[tuple[str, ...], Option("OBJECT")] = ()
    """Put an object into these layers besides the edited ones.  [default without edits: all subjects]"""
    model: Path | None = None
    """A model that was trained on the clip; only repainting needs one."""
    quality: VideoQuality = "good"
    fps: ImageRate = None
    seed: Seed = 0
    overwrite: Overwrite = False

    def to_text(self, result: dict[str, Any]) -> str | None:
        """The videos that were written."""
        text = written_video(result)
        return text and "\n".join([text, *(f"{name}: {result[name]}" for name in _LAYERS if name in result)])

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the edited video and the layers."""
        from vidgen.editing.parsing import parse_edit, parse_object
        from vidgen.jobs import driver
        from vidgen.media.places import result_beside
        from vidgen.scene.edits import ObjectEdit

        if (former := self.today()) is not self:
            return dict(driver.run(former))
        started, editor = time.monotonic(), self._editor()
        edit = parse_edit(self, editor)
        layers = {name: path for name in _LAYERS if (path := getattr(self, name)) is not None}
        if self.select and not layers:
            raise ConfigError("`select`: only chooses the objects of `matte`, `cutout` and `plate`")
        if edit.is_empty and self.out is not None:
            raise ConfigError(f"{self.out}: there is no edit to write", hint=f"`remove` {quoted(editor.table.names[-1])}")
        if edit.is_empty and not layers:
            return {"classes": editor.class_shares()}
        out = None if edit.is_empty else self.out or result_beside(self.clip, self._suffix(editor.scene.num_frames), "-edited")
        objects = [*edit.objects, *(parse_object(name, editor, f"`select` {name}") for name in self.select)]
        if layers and not objects:
            if not editor.scene.layout.subjects:
                raise ConfigError(f"{self.clip}: no class is clearly a subject", hint=f"`select` {quoted(editor.table.names[-1])}")
            objects = [ObjectEdit(tuple(editor.scene.layout.subjects))]
        edit = replace(edit, objects=objects, grow=self.grow, feather=self.feather, shadows=not self.no_shadows)
        editor.write(edit, out, quality=self.quality, overwrite=self.overwrite, **layers)
        return {
            "output": str(out or next(iter(layers.values()))),
            **layers,
            "frames": editor.scene.num_frames,
            "size": list(editor.scene.size),
            "seconds": round(time.monotonic() - started, 1),
        }

    def _suffix(self, num_frames: int) -> str:
        """That of the default output: the clip's own container can hold its tracks."""
        if _is_image(self.clip) and num_frames == 1:
            return ".png"
        suffix = Path(self.clip).suffix.lower()
        return suffix if suffix in (".mov", ".mkv", ".webm") else ".mp4"

    def _editor(self) -> Editor:
        from vidgen.commands.inputs import load_model
        from vidgen.editing.clips import open_editor, table_of
        from vidgen.media import paths
        from vidgen.media.frames import folder_rate, open_source
        from vidgen.media.places import LABELS_MARK, labels_beside

        if name := next((name for name in self.stored() if name in _Former.model_fields and name != "instances"), None):
            raise ConfigError(f"`{name}` has no effect on a clip")
        if self.model is None and (self.paint or self.set_class):
            raise ConfigError(f"`{'paint' if self.paint else 'set_class'}`: repainting needs a trained `model`")
        open_source(self.clip)
        labels = self.labels
        if labels is None:
            location, beside = paths.split_cut(self.clip)[0], labels_beside(Path(self.clip))
            if Path(location).stem.endswith(LABELS_MARK):
                raise InputError(f"{paths.display(location)}: is label maps", hint="give their clip, or use 'vidgen edit-labels'")
            if not beside.exists():
                hint = f"click an object first: vidgen label {quoted(location)} --click NAME:X,Y@0f"
                raise InputError(f"{paths.display(location)}: has no label maps; expected {paths.display(beside)}", hint=hint)
            labels = f"{beside}{self.clip.removeprefix(location)}"
        model = None if self.model is None else load_model(self.model, self)
        return open_editor(
            self.clip, labels, self.instances, table=table_of(labels), model=model, seed=self.seed, frame_rate=folder_rate(self.fps)
        )

    def today(self) -> Task:
        """The task that is meant: with a model or two images, `edit` is the former name of other commands.

        Raises:
            ConfigError: an option would have no effect.
        """
        if self.labels is None:
            return self
        first = Path(self.clip)
        is_image = _is_image(self.clip)
        # Two images are a photo and its mask if an option asks for objects.
        if (is_image and any(getattr(self, name) for name in _FOR_OBJECTS)) or not (is_image or self._names_model()):
            return self
        from vidgen.commands.edit import EditLabels
        from vidgen.commands.images import EditImage

        given = {name: value for name, value in self.stored().items() if name not in ("clip", "labels")}
        verb, kind = ("edit-image", EditImage) if is_image else ("edit-labels", EditLabels)
        for text in () if is_image else given.pop("set", ()):
            what = "style" if ":style=" in text else "class"
            given.setdefault(f"set_{what}", []).append(text.removeprefix("object=").replace(f":{what}=", ":", 1))
        for name in given:
            if name == "model" or not {name, f"{name}_"} & kind.model_fields.keys():
                raise ConfigError(f"`{name}` has no effect here: 'vidgen {verb}' has no such option.")
        deprecated(f"edit {'IMAGE EDITED' if is_image else 'MODEL LABELS'}", verb)
        if is_image:
            return EditImage(image=first, edited=Path(self.labels), **given)
        return EditLabels(model=first, labels=self.labels, **given)

    def _names_model(self) -> bool:
        """Whether the first argument is a model. One that does not exist is taken for a clip, unless one label map follows it."""
        from vidgen.weights.checkpoints import shipped

        first = Path(self.clip)
        if file_types.is_model(first) or first.suffix in (".safetensors", ".onnx", ".xml", ".pt2"):
            return True
        is_name = not first.suffix and not first.exists() and not self.clip.endswith(("]", "*"))
        return is_name and (self.clip in shipped() or _is_image(str(self.labels)))


def _is_image(source: str) -> bool:
    """Whether a source is named like one image, and not like a pattern of frames."""
    return Path(source).suffix.lower() in _IMAGE_SUFFIXES and (Path(source).is_file() or not set("%*") & set(source))


def edit(clip: str | os.PathLike[str], out: str | os.PathLike[str] | None = None, **options: Any) -> dict[str, Any]:
    """Edit the objects of a clip, as `vidgen edit` does.

    Example:
        >>> vidgen.edit("clip.mp4", "empty.mp4", remove="car")  # doctest: +SKIP
        >>> vidgen.edit("clip.mp4", labels="masks/", move=["car:0,0@0s", "car:80,0@2s"], cutout="car.mov")  # doctest: +SKIP

    Args:
        options: those of the command. A repeatable one takes a string, or a list of them.

    Returns:
        what the command prints with `--json`.

    Raises:
        ConfigError: an edit is invalid.
        InputError: the clip or its label maps cannot be read, or do not belong together.
        OutputError: an output exists or cannot be written.
    """
    repeatable = {name.removesuffix("_") for name, field in Edit.model_fields.items() if field.default == ()}
    options |= {name: [value] for name, value in options.items() if name in repeatable and isinstance(value, str)}
    return call(Edit, clip=clip, out=out, **options)
