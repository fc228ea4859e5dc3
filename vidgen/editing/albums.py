"""Edits a folder of photos of several sizes, which cannot be one clip, photo by photo."""

import logging
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeGuard

from vidgen.errors import ConfigError
from vidgen.labeling.runs import runs_of
from vidgen.labeling.words import NotFoundError
from vidgen.media import images, paths
from vidgen.media.anonymity import anonymized
from vidgen.media.frames import FrameSource, ImageSource, open_source, output_place, write_edited
from vidgen.system import durable, progress

log = logging.getLogger(__name__)

EditPhoto = Callable[[Path, Path], Mapping[str, Any]]
"""Edits a photo into a file, and returns the result of `vidgen.edit`."""


def is_album(source: FrameSource) -> TypeGuard[ImageSource]:
    """Whether a source is images of more than one size."""
    return isinstance(source, ImageSource) and any(
        images.read_size(file) != source.size for file in source.files if images.is_image(file)
    )


def edit_album(album: ImageSource, out: str | Path, edit_photo: EditPhoto, *, is_hiding: bool, overwrite: bool) -> dict[str, Any]:
    """Write all photos into a folder, or none. One that lacks the objects is named, and written as it is.

    Args:
        is_hiding: whether the edit obscures something. Such a photo is then `anonymized` like the others.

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
                log.warning("%s, so the photo is left unchanged", error)
                photo = anonymized(open_source(file)) if is_hiding else open_source(file)
                write_edited(photo, (frame.pixels for frame in photo), folder / f"{stem}.png")
    runs = {name: runs_of(indices) for name, indices in overlooked.items()}
    return {"output": str(out), "frames": album.count(), "unchanged": unchanged, "overlooked": runs}
