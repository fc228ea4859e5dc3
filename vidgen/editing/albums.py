"""Edits a folder of photos of several sizes, which cannot be one clip, photo by photo."""

import functools
import logging
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeGuard

import numpy as np

from vidgen.editing.backdrops import open_backdrop
from vidgen.editing.options import EffectOptions, obscured_names
from vidgen.editing.renderer import Renderer
from vidgen.editing.retouched_source import RetouchedSource
from vidgen.errors import ConfigError
from vidgen.labeling.runs import runs_of
from vidgen.labeling.words import NotFoundError
from vidgen.media import images, paths
from vidgen.media.anonymity import anonymized
from vidgen.media.frames import FrameSource, ImageSource, open_source, output_place, write_edited
from vidgen.models.scene.edits import Backdrop, Edit, Maps, Selection
from vidgen.models.scene.store import Scene
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

EditPhoto = Callable[[Path, Path], Mapping[str, Any]]
"""Edits a photo into a file, and returns the result of `vidgen.edit`."""


def is_album(source: FrameSource) -> TypeGuard[ImageSource]:
    """Whether a source is images of more than one size."""
    return isinstance(source, ImageSource) and any(
        images.read_size(file) != source.size for file in source.files if images.is_image(file)
    )


def edit_album(
    album: ImageSource, out: str | Path, edit_photo: EditPhoto, *, effects: EffectOptions, overwrite: bool
) -> dict[str, Any]:
    """Write all photos into a folder, or none. One that lacks the objects is named.

    Raises:
        ConfigError: the output is no folder.
        NotFoundError: all photos lack the objects.
    """
    place = output_place(out)
    if place.kind != "folder":
        raise ConfigError(
            f"{album.name}: its photos differ in size, so they cannot be written to the single file {place.label}",
            hint="use `out` FOLDER/",
        )
    assert album.frame_names is not None
    photos = progress.follow(zip(album.files, album.frame_names, strict=True), f"editing {album.name}", album.count())
    unchanged = []
    overlooked: dict[str, list[int]] = {}
    with durable.claim([place], inputs=album.files, overwrite=overwrite), durable.replacing_output(place) as folder:
        durable.operations.make_folder(folder)
        for index, (file, stem) in enumerate(photos):
            try:
                for name in edit_photo(file, folder / f"{stem}.png")["overlooked"]:
                    log.warning("%s: not detected on some of the people or vehicles in %s", name, paths.display(file))
                    overlooked.setdefault(name, []).append(index)
            except NotFoundError as error:
                unchanged.append(str(file))
                if len(unchanged) == album.count():
                    raise NotFoundError(f"{error}, nor in the other photos") from error
                log.warning(
                    "%s, so %s", error, "all of the photo is background" if effects.background else "the photo is left unchanged"
                )
                _write_without_objects(open_source(file), effects, folder / f"{stem}.png")
    runs = {name: runs_of(indices) for name, indices in overlooked.items()}
    return {"output": str(out), "frames": album.count(), "unchanged": [] if effects.background else unchanged, "overlooked": runs}


def _write_without_objects(photo: FrameSource, effects: EffectOptions, out: Path) -> None:
    """Such a photo is `anonymized` like the others, and all of it is background."""
    if obscured_names(effects) or effects.background:
        photo = anonymized(photo)
    pixels = photo.read(0, 1)[0].pixels
    if effects.background:
        renderer = Renderer(Scene(1, photo.size, lambda _: Maps(np.zeros(photo.size, np.uint8)), lambda: lambda _: pixels))
        edit = Edit(backdrop=Backdrop(Selection(), open_backdrop(effects.background, photo)))
        write_edited(RetouchedSource(photo, functools.partial(renderer.carry, edit=edit)), [renderer.frame(0, edit)], out)
    else:
        write_edited(photo, [pixels], out)
