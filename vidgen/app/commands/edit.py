"""Edit the objects of a label map, and render the result with a trained model."""

import itertools
import logging
import os
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

from vidgen.app.commands.answers import written_video
from vidgen.app.commands.functions import call
from vidgen.app.commands.inputs import check_order, files_of_model, further_inputs, load_model, suggestion
from vidgen.editing.clips import open_editor
from vidgen.editing.images import list_objects, read_still, stored_instances, stored_labels, styles_by_output
from vidgen.editing.instance_ids import holds_instances
from vidgen.editing.options import EditOptions
from vidgen.editing.parsing import parse_edit
from vidgen.errors import ConfigError
from vidgen.media import images, paths
from vidgen.media.frames import Frame, files_read, sidecar_path, sidecar_place
from vidgen.media.places import LABELS_MARK
from vidgen.system import durable, file_types
from vidgen.system.tasks import Argument, Compute, Conditioning, Open, Option, Overwrite, Seed, Source, Styles

log = logging.getLogger(__name__)


FOR_IMAGES = ("set_style", "variants", "styles", "style", "reference")


class EditLabels(EditOptions, Conditioning, Styles, Compute):
    """Change objects in label maps, and let a model draw them.

    An OBJECT is one or more classes (head+beak), or IDs of the instance map. In a single image without an instance map, each
    connected region of a class is an object, numbered CLASS * 1000 + 0, 1, ... from the largest. Without edit options, only list
    the objects. All edit options are repeatable.

    \b
      --set-class 26003:truck                 change the class
      --remove 26003, --remove 26003:road     fill with the surroundings, or with a class
      --move 26003:-40,0                      move by 40 pixels to the left
      --paint road:10,90,60,90,5              stroke of radius 5 through two points
      --paint road:polygon:0,99,50,60,99,99   polygon
      --paint sky:rectangle:0,0,99,30         rectangle, by two opposite corners
      --set-style 26003:4                     change the style (models with a feature encoder)
      --variants 26003:3                      three images, each with another style of one object

    Only a single image takes --set-style and --variants. In a clip, @TIME after a value makes it a keyframe, with smooth changes in
    between. Without MODEL, only the label maps of a clip are written.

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

    model: Annotated[Path, Argument("MODEL")]
    labels: Annotated[Source | None, Argument("[LABELS]")] = None
    out: Annotated[Path | None, Option(also="-o")] = None
    """Image or video to write; the edited maps are written next to it."""
    open_: Open = False
    over: Annotated[Source | None, Option("CLIP")] = None
    """Clips only: keep the real pixels and the sound of the labeled clip; the model only draws what is repainted."""
    set_style: Annotated[tuple[str, ...], Option("ID:STYLE")] = ()
    """Change the style of an object."""
    variants: Annotated[str | None, Option("ID:N")] = None
    """Write N images with the styles 0..N-1 of the object."""
    seed: Seed = 0
    overwrite: Overwrite = False

    @property
    def is_of_clip(self) -> bool:
        """Whether the label maps are a clip instead of a single image."""
        return self.labels is None or is_clip(self.labels)

    def check(self) -> None:
        """Check that the edits fit the input."""
        if self.is_of_clip:
            if self.labels is None and not is_clip(self.model):
                raise ConfigError(f"{self.model}: expected the label maps of a clip, or a model and label maps")
            if self.labels is None:
                self._refuse(("over",), "needs a model before the label maps")
            self._refuse(FOR_IMAGES, "is only available for single images, not for clips")
            return
        self._refuse(("over",), f"is only available for clips, but {self.labels} is a single image")
        assert self.labels is not None
        check_order(self.model, [self.labels])
        if self._renders and self.out is None:
            raise ConfigError("edits need an output image", hint="`out` edited.png")
        if self.out is not None and self.out.suffix.lower() != ".png":
            raise ConfigError(f"{self.out}: edited images are written as .png", hint=suggestion(self.out, ".png"))

    def to_text(self, result: dict[str, Any]) -> str | None:
        """The video, if one was written."""
        return written_video(result)

    def _refuse(self, names: Sequence[str], why: str) -> None:
        name = next((name for name in names if getattr(self, name)), None)
        if name is not None:
            raise ConfigError(f"`{name}`: {why}")

    @property
    def _renders(self) -> bool:
        return any(getattr(self, name) for name in (*EditOptions.model_fields, *FOR_IMAGES))

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Edit label maps and render them; the edited maps are written next to the result. Without edits, list the objects."""
        if self.is_of_clip:
            return self._edit_clip()
        from vidgen.inference.style_choice import choose_style

        loaded = load_model(self.model, self)
        table = loaded.table
        if table is None:
            raise ConfigError(f"{self.model}: this model does not read label maps")
        opened = loaded.open(str(self.labels), further=further_inputs(loaded, self.input, instances=self.instances))
        main = opened.main.read(0, 1)[0]
        companions = {name: source.read(0, 1)[0] for name, source in opened.further.items()}
        objects = companions.get("instances", main if holds_instances(main, table) else None)
        still = read_still(main, objects, table)
        if self.out is None or not self._renders:
            if self.out is not None:
                log.warning("%s is not written, since there are no edits", self.out)
            return {"objects": list_objects(still)}
        still = still.edited(parse_edit(self, still))
        maps = {self.out.with_suffix(".labels.png"): Frame(stored_labels(main, still), main.pts, main.name)}
        if objects is not None:
            maps[self.out.with_suffix(".instances.png")] = Frame(stored_instances(still.instances), objects.pts, objects.name)
        style = choose_style(loaded, styles=self.styles, chosen=self.style, reference=self.reference, seed=self.seed)
        assignments = styles_by_output(self.out, style, self.set_style, self.variants, still)
        edited = list(maps.values())
        if objects is not None and ("instances" in companions or any(item.kind == "instances" for item in loaded.inputs)):
            companions["instances"] = edited[1]
        sources = (self.labels, self.instances, *(entry.partition("=")[2] for entry in self.input), *(self.reference or ()))
        read = [file for where in sources if where for file in files_read(where)]
        with durable.claim([*assignments, *maps], inputs=[*read, *files_of_model(self.model)], overwrite=self.overwrite):
            for path, assignment in assignments.items():
                image = loaded.picture(edited[0], companions, style=assignment, seed=self.seed)
                images.write_png(path, image)
            for path, frame in maps.items():
                images.write_png(path, frame.pixels)
        return {
            "output": [str(path) for path in assignments] if self.variants else str(self.out),
            "maps": [str(path) for path in maps],
            "objects": list_objects(still),
        }

    def _edit_clip(self) -> dict[str, Any]:
        started, labels = time.monotonic(), self.labels or str(self.model)
        model = None if self.labels is None else load_model(self.model, self)
        editor = open_editor(self.over, labels, self.instances, model=model, seed=self.seed)
        edit = parse_edit(self, editor)
        if edit.is_empty:
            return {"classes": editor.class_shares()}
        maps, video = _outputs(labels, self.out, None if model is None else self.model, self.overwrite)
        count = editor.scene.num_frames
        if model is None:
            editor.write(edit, labels=maps, overwrite=self.overwrite)
            return {"output": str(maps), "labels": str(maps), "frames": count}
        from vidgen.inference.model import Inputs, Options, Translation

        with durable.claim([sidecar_place(video)], overwrite=self.overwrite):
            editor.write(edit, video, labels=maps, overwrite=self.overwrite)
            made = Translation(model, Inputs(editor.sources.labels), Options(self.seed))
            details = made.describe(count, time.monotonic() - started) | {"input": str(maps)}
            durable.write_json(sidecar_path(video), details | ({"over": self.over} if self.over else {}))
        return {"output": str(video), "labels": str(maps), "frames": count}


def is_clip(where: str | Path) -> bool:
    """Whether label maps are a clip instead of a single image."""
    return file_types.kind_of(paths.split_cut(paths.expanded(where))[0]) in ("a video", "a folder of images")


def _outputs(labels: str, output: Path | None, model: Path | None, overwrite: bool) -> tuple[Path, Path]:
    """Paths of the edited label maps and the video: by default free names in the run or next to the label maps."""
    if output is not None:
        return (output, output) if model is None else (output.with_name(f"{output.stem}{LABELS_MARK}.mkv"), output)
    place = Path(os.path.abspath(paths.split_cut(paths.expanded(labels))[0]))
    name = paths.clip_name(place).removesuffix(LABELS_MARK)
    folder = model / "results" if model is not None and file_types.kind_of(model) == "a run folder" else place.parent
    stems = (f"{name}-edited{'' if number == 1 else f'-{number}'}" for number in itertools.count(1))
    pairs = ((folder / f"{stem}{LABELS_MARK}.mkv", folder / f"{stem}.mp4") for stem in stems)
    return next(pair for pair in pairs if overwrite or not any(map(os.path.lexists, pair)))


def edit_labels(model: Path, labels: str | None = None, output: Path | None = None, **options: Any) -> dict[str, Any]:
    """See `EditLabels`; `options` are its own."""
    return call(EditLabels, model=model, labels=labels, out=output, **options)
