"""`vidgen edit`: edit the objects of a clip."""

from __future__ import annotations

import functools
import logging
import os
import time
from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

import pydantic

from vidgen.app.commands.answers import listed_runs, lost_lines, written_video
from vidgen.app.commands.footage import Consent, default_output
from vidgen.app.commands.functions import call
from vidgen.editing.options import EditOptions, EffectOptions, object_names, obscured_names, with_objects
from vidgen.errors import ConfigError, InputError, printable
from vidgen.labeling.runs import runs_of
from vidgen.models.weights.devices import on_device
from vidgen.system import durable, file_types
from vidgen.system.platforms import quoted
from vidgen.system.tasks import (
    Argument,
    Compute,
    Conditioning,
    ImageRate,
    Keep,
    Open,
    Option,
    Overwrite,
    Seed,
    Source,
    Styles,
    Task,
    Unused,
    VideoQuality,
    unused_rate,
)

if TYPE_CHECKING:
    from vidgen.editing.clips import Editor
    from vidgen.editing.kept_maps import KeptMaps
    from vidgen.editing.naming import NamedLabels
    from vidgen.media.frames import ImageSource
    from vidgen.media.planning import Request
    from vidgen.media.sources import FrameSource
    from vidgen.models.scene import edits

log = logging.getLogger(__name__)

_LAYERS = ("matte", "cutout", "plate")
_FOR_OBJECTS = (*EditOptions.model_fields, *EffectOptions.model_fields, *_LAYERS, "select", "preview")
_DEFAULT_SUBJECTS = "people"


class _Former(Conditioning, Styles):
    """The options that only `edit MODEL LABELS` and `edit IMAGE EDITED` take."""

    heading: ClassVar[str | None] = "As the former name of edit-labels and edit-image"

    set: Annotated[tuple[str, ...], Option("object=ID:class=CLASS")] = ()
    """See --set-class and --set-style of edit-labels."""
    variants: Annotated[str | None, Option("ID:N")] = None
    """See edit-labels."""
    mask: Path | None = None
    """See edit-image."""


class Edit(EditOptions, EffectOptions, Consent, Compute, _Former):
    """Remove, move, blur or cut out the objects of a clip.

    An OBJECT is a few English words: 'tennis player' selects one object, while 'people' and 'all red cars' select every match.
    It is found and tracked, and its label maps are kept next to the clip. If 'vidgen label' has saved a class of that name there,
    that class is used. With LABELS, your own maps or masks, an OBJECT is a class or an instance id. Join several as in horse+rider.

    Shadows go with their objects. Everything else keeps the clip's pixels, size, rate, sound and bit depth. Without edits, the
    classes are listed. Edits are repeatable. @TIME after a value, in seconds or like 45f, makes it a keyframe, with smooth changes
    in between.
    """

    examples = (
        "vidgen edit clip.mp4 --remove car\n"
        "vidgen edit clip.mp4 --blur 'faces and license plates' -o anonymous.mp4\n"
        "vidgen edit clip.mp4 --background blur -o portrait.mp4\n"
        "vidgen edit clip.mp4 --move car:0,0@0s --move car:40,0@2s -o moved.mp4\n"
        "vidgen edit street.mp4 masks.mkv --select car --cutout car.mov --plate empty.mov"
    )

    clip: Annotated[Source, Argument("CLIP")]
    labels: Annotated[Source | None, Argument("[LABELS]")] = None
    out: Annotated[Source | None, Option("PATH", "-o")] = None
    """The edited video.  [default: next to the clip]"""
    open_: Open = False
    preview: bool = False
    """Only write a picture of the selected objects, with rulers; nothing is tracked."""
    grow: Annotated[float, pydantic.Field(ge=-100, le=100), Option("PIXELS")] = 0
    """Widen the masks, if traces of an object stay behind; negative values trim a moved object."""
    feather: Annotated[float, pydantic.Field(ge=0, le=100), Option("PIXELS")] = 0
    """Soften the edges of moved objects and of layers."""
    no_shadows: bool = False
    """Leave shadows where they are, and whatever else lies outside the masks."""
    matte: Annotated[Source | None, Option("PATH", reads=False)] = None
    """Write the alpha of the objects, white on black."""
    cutout: Annotated[Source | None, Option("PATH", reads=False)] = None
    """Write the objects with alpha: .mov (ProRes 4444), .webm, .mkv or a folder of PNG files."""
    plate: Annotated[Source | None, Option("PATH", reads=False)] = None
    """Write the clip without the objects."""
    select: Annotated[tuple[str, ...], Option("OBJECT")] = ()
    """Put an object into these layers and in front of --background, besides the edited ones.
    [default without edits: all subjects]"""
    model: Path | None = None
    """A model that was trained on the clip; only repainting needs one."""
    quality: VideoQuality = "good"
    keep: Keep = ()
    fps: ImageRate = None
    seed: Seed = 0
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """What belongs to other edits of a clip."""
        may_be_former_command = self.labels is not None and (_is_image(self.clip) or self._names_model())
        if not may_be_former_command:
            yield from unused_rate(self.clip)
            if self.model is None:
                yield "without a `model`", ("seed", "precision")
            if not (self.background or self._layers or self._rearranges):
                yield "on `blur` and `pixelate`", ("feather", "no_shadows")

    def to_text(self, result: dict[str, Any]) -> str | None:
        """The videos that were written, and what to check."""
        if self.preview:
            return printable(result["output"])
        if (text := written_video(result)) is None:
            return None
        lines = [text, *(f"{name}: {result[name]}" for name in _LAYERS if name in result)]
        lines += [
            f"{name}: shown in {report['picture']}" for name, report in result.get("labeled", {}).items() if "picture" in report
        ]
        return "\n".join([*lines, *lost_lines(result)])

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the edited video and the layers."""
        from vidgen.app.jobs import driver
        from vidgen.editing.albums import is_album
        from vidgen.editing.kept_maps import KeptMaps
        from vidgen.media.frames import accepting_damage, folder_rate

        if (former := self.today()) is not self:
            return dict(driver.run(former))
        self._check_options()
        with on_device(self.device), accepting_damage(self.allow_truncated):
            kept = KeptMaps(self.clip, folder_rate(self.fps))
            return self._run_album(kept.source) if is_album(kept.source) else self._run_clip(kept)

    def _run_album(self, album: ImageSource) -> dict[str, Any]:
        from vidgen.editing.albums import edit_album
        from vidgen.editing.kept_maps import KeptMaps
        from vidgen.media.places import result_beside

        if self.labels or self.instances or self.preview or self._layers or not (object_names(self, self) or self.background):
            raise InputError(
                f"{album.name}: its photos differ in size, so only edits of named objects are supported",
                hint="for label maps, layers or a preview, give one photo at a time",
            )

        def edit_photo(photo: Path, out: Path) -> dict[str, Any]:
            kept = KeptMaps(str(photo))
            return self.changed(clip=photo, out=out)._run_clip(kept, keep_maps=False)

        out = self.out or f"{result_beside(self.clip, '', '-edited')}/"
        return edit_album(album, out, edit_photo, effects=self, overwrite=self.overwrite)

    def _run_clip(self, kept: KeptMaps, *, keep_maps: bool = True) -> dict[str, Any]:
        """Edit one clip. The result names its objects as they were typed, although more of them may be hidden."""
        from vidgen.editing.naming import typed_names

        result, typed = self._with_defaults(kept)._run(kept, keep_maps=keep_maps), typed_names(obscured_names(self))
        for field in result.keys() & {"labeled", "lost", "overlooked"}:
            result[field] = {typed.get(name, name): value for name, value in result[field].items()}
        return result | {field: [typed.get(name, name) for name in result[field]] for field in result.keys() & {"absent"}}

    def _with_defaults(self, kept: KeptMaps) -> Edit:
        """Complete what is named. A cache never decides it, but without edits even its classes are listed."""
        from vidgen.editing.naming import whole_name

        if self.labels is not None:
            return self
        if kept.report.is_cache and not any(getattr(self, name) for name in _FOR_OBJECTS):
            return self.changed(labels=kept.matching(kept.main_file))
        whole = functools.partial(whole_name, kept)
        changes = {style: with_objects(values, whole) for style in ("blur", "pixelate") if (values := getattr(self, style))}
        if self.background and not self.select and not kept.has_subjects:
            changes["select"] = (_DEFAULT_SUBJECTS,)
        return self.changed(**changes)

    def _run(self, kept: KeptMaps, *, keep_maps: bool = True) -> dict[str, Any]:
        from vidgen.editing import naming
        from vidgen.labeling.previews import write_preview

        started = time.monotonic()
        names, obscured = [*object_names(self, self), *self.select], obscured_names(self)
        if not self.preview:
            self._check_results(kept.source)
        if self.labels is None:
            self._prepare_search(kept, names)
        if self.preview:
            picture = naming.first_outlines(kept, names, obscured, self.labels)
            return {"output": str(write_preview(picture, self.clip, overwrite=self.overwrite))}
        given = None if self.labels is None else nullcontext(naming.NamedLabels(self.labels))
        with given or naming.labeled(kept, names, obscured, keep=keep_maps) as maps:
            result = self._write(self._editor(maps, names))
            if "output" not in result:
                return result
            doubts = {"lost": naming.lost_frames(maps, names), "overlooked": naming.overlooked_frames(maps, names)}
        absent = [name for name, where in maps.further.items() if where is None]
        return result | {"seconds": round(time.monotonic() - started, 1), "labeled": maps.found, "absent": absent, **doubts}

    @property
    def _layers(self) -> dict[str, str]:
        return {name: path for name in _LAYERS if (path := getattr(self, name)) is not None}

    @property
    def _rearranges(self) -> bool:
        return any(getattr(self, name) for name in EditOptions.model_fields)

    def _check_options(self) -> None:
        if name := next((name for name in self.stored() if name in _Former.model_fields and name != "instances"), None):
            raise ConfigError(f"`{name}` has no effect on a clip")
        if self.model is None and (self.paint or self.set_class):
            raise ConfigError(f"`{'paint' if self.paint else 'set_class'}`: repainting needs a trained `model`")
        if self.select and not (self._layers or self.background or self.preview):
            raise ConfigError("`select`: only chooses the objects of `matte`, `cutout`, `plate` and `background`")

    @property
    def _request(self) -> Request:
        from vidgen.media.planning import Request

        return Request(self.keep, self.allow_loss, self.quality)

    def _check_results(self, clip: FrameSource) -> None:
        """Refuse damage and losses before anything is tracked."""
        from vidgen.editing.clips import plan_results
        from vidgen.media.anonymity import retouched

        is_anonymized = bool(self.blur or self.pixelate or self.background)
        if is_anonymized or self.remove or self.paint or self.set_class or self.plate:
            clip = retouched(clip, is_anonymized=is_anonymized)
        plan_results(clip, self._request, self._video(clip), self.plate, self.cutout)

    def _video(self, clip: FrameSource) -> str | None:
        """The place of the edited video, if there is one. The clip's own container is the first choice."""
        only_layers = self._layers and self.out is None  # what is obscured in them is no reason for another video
        if not (self._rearranges or self.background or ((self.blur or self.pixelate) and not only_layers)):
            return None
        own = Path(self.clip).suffix.lower()
        return self.out or default_output(
            self.clip, clip, self._request, "-edited", own if own in (".mov", ".mkv", ".webm") else ".mp4"
        )

    def _prepare_search(self, kept: KeptMaps, names: Sequence[str]) -> None:
        """Tracking takes minutes, so whatever would fail after it fails now."""
        from vidgen.editing import naming
        from vidgen.editing.backdrops import open_backdrop
        from vidgen.editing.parsing import check_syntax
        from vidgen.media.frames import files_read, output_place

        queries = naming.missing_objects(kept, names, obscured_names(self))
        if (self.paint or self.set_class) and (hidden := [query.name for query in queries if query.is_obscured]):
            raise ConfigError(
                f"{hidden[0]}: cannot be hidden in what the `model` draws, since it is no class of the label maps",
                hint="repaint first, and blur the result with a second command",
            )
        needs_search = not all(map(kept.cached, queries))
        if names and (needs_search or kept.labels is None):
            check_syntax(self, self, kept.source)
        if not needs_search:
            return
        if self.background:
            open_backdrop(self.background, kept.source)
        if not self.preview:
            places = [output_place(out) for out in (self.out, *self._layers.values()) if out is not None]
            durable.check_places(places, inputs=files_read(self.clip), overwrite=self.overwrite)
        from vidgen.models.runtime import limit_threads

        limit_threads(self.threads)

    def _write(self, editor: Editor) -> dict[str, Any]:
        from vidgen.media.frames import files_read

        edit = self._edit(editor)
        if edit is None:
            return {"classes": editor.class_shares()}
        out = self._video(editor.timing)
        inputs = files_read(self.background) if self.background else ()
        editor.write(edit, out, request=self._request, overwrite=self.overwrite, inputs=inputs, **self._layers)
        return {
            "output": str(out or next(iter(self._layers.values()))),
            **self._layers,
            "frames": editor.scene.num_frames,
            "size": list(editor.scene.size),
        }

    def _edit(self, editor: Editor) -> edits.Edit | None:
        """What the options describe; None if they ask for nothing."""
        from vidgen.editing.backdrops import open_backdrop
        from vidgen.editing.parsing import parse_edit, parse_object, parse_obscurings
        from vidgen.models.scene.edits import Backdrop, ObjectEdit, Selection

        edit = replace(parse_edit(self, editor), obscured=parse_obscurings(self, editor))
        if edit.is_empty and not self.background:
            if self.out is not None:
                raise ConfigError(
                    f"{self.out}: there is no edit to write", hint=f"add an edit, such as `remove` {quoted(editor.table.names[-1])}"
                )
            if not self._layers:
                return None
        for text, item in zip((*self.blur, *self.pixelate), edit.obscured, strict=True):
            if bare := [index for index in editor.frames_without(item.area) if item.times[0] <= index < item.times[1]]:
                listed = listed_runs(runs_of(bare), editor.timing.frame_names)
                log.warning(
                    "%s: nothing is blurred or pixelated in frames %s, where it was not found; check that it is out of view there",
                    text,
                    listed,
                )
        selected = [parse_object(name, editor, f"`select` {name}") for name in self.select]
        objects = [*edit.objects, *selected]
        if self._layers and not objects:
            objects = [ObjectEdit(self._subjects(editor))]
        if self.background:
            subjects = Selection.union([*edit.objects, *(selected or [ObjectEdit(self._subjects(editor))])])
            edit = replace(edit, backdrop=Backdrop(subjects, open_backdrop(self.background, editor.timing)))
        return replace(edit, objects=objects, grow=self.grow, feather=self.feather, shadows=not self.no_shadows)

    def _subjects(self, editor: Editor) -> tuple[int, ...]:
        if not (subjects := editor.scene.layout.subjects):
            raise ConfigError(
                f"{self.clip}: cannot tell which class is the foreground subject",
                hint=f"name it, as in `select` {quoted(editor.table.names[-1])}",
            )
        log.info("the foreground subjects are: %s", ", ".join(editor.table.names[label] for label in subjects))
        return tuple(subjects)

    def _editor(self, maps: NamedLabels, names: Sequence[str]) -> Editor:
        from vidgen.app.commands.inputs import load_model
        from vidgen.editing.clips import open_editor
        from vidgen.media.frames import folder_rate, open_source

        open_source(self.clip)
        return open_editor(
            self.clip,
            maps.labels,
            self.instances,
            model=None if self.model is None else load_model(self.model, self),
            seed=self.seed,
            frame_rate=folder_rate(self.fps),
            has_own_table=True,
            further=maps.further,
            names=names,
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
        from vidgen.app.commands.edit import EditLabels
        from vidgen.app.commands.images import EditImage

        given = {name: value for name, value in self.stored().items() if name not in ("clip", "labels")}
        verb, kind = ("edit-image", EditImage) if is_image else ("edit-labels", EditLabels)
        for text in () if is_image else given.pop("set", ()):
            what = "style" if ":style=" in text else "class"
            given.setdefault(f"set_{what}", []).append(text.removeprefix("object=").replace(f":{what}=", ":", 1))
        for name in given:
            if name == "model" or not {name, f"{name}_"} & kind.model_fields.keys():
                raise ConfigError(f"`{name}` has no effect here: 'vidgen {verb}' has no such option.")
        log.info("running 'vidgen %s', which does this edit", verb)
        if is_image:
            return EditImage(image=first, edited=Path(self.labels), **given)
        return EditLabels(model=first, labels=self.labels, **given)

    def _names_model(self) -> bool:
        """Whether the first argument is a model. One that does not exist is taken for a clip, unless one label map follows it."""
        from vidgen.models.weights.checkpoints import shipped

        first = Path(self.clip)
        if file_types.is_model(first) or first.suffix in (".safetensors", ".onnx", ".xml", ".pt2"):
            return True
        is_name = not first.suffix and not first.exists() and not self.clip.endswith(("]", "*"))
        return is_name and (self.clip in shipped() or _is_image(str(self.labels)))


def _is_image(source: str) -> bool:
    """Whether a source is named like one image, and not like a pattern of frames."""
    return Path(source).suffix.lower() in file_types.IMAGES and (Path(source).is_file() or not set("%*") & set(source))


def edit(clip: str | os.PathLike[str], out: str | os.PathLike[str] | None = None, **options: Any) -> dict[str, Any]:
    """Edit the objects of a clip, as `vidgen edit` does.

    Example:
        >>> vidgen.edit("clip.mp4", "empty.mp4", remove="red car")  # doctest: +SKIP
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
