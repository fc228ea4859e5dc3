"""Further inputs for each of several clips, such as instance maps, found by the names of the clips."""

import glob
import os
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import decoding, images, paths
from vidgen.media.frames import is_float_file, list_sources
from vidgen.media.maps import list_maps
from vidgen.media.places import labels_beside


class Companion:
    """A further input of several clips: a single source for one clip, or a folder with one for each.

    The folder may mirror the tree of the inputs, or have all of them side by side under their names.
    """

    def __init__(self, where: str | Path, *, several: bool, option: str) -> None:
        """Look at what is there, once for all inputs.

        Args:
            several: whether there are several inputs, so that one source cannot belong to all.
            option: its option, for messages.

        Raises:
            InputError: there is nothing readable.
        """
        self._text, self._several, self._option = os.fspath(where), several, option
        self._folder = Path(paths.expanded(self._text))
        self._is_single = not several and not self._folder.is_dir()
        self._candidates: list[Path] = []
        if option in ("flow_files", "backward_flow_files", "cameras"):  # these are no clips
            entries = paths.list_folder(self._folder) if self._folder.is_dir() else []
            self._candidates = [entry for entry in entries if entry.is_dir() or entry.suffix == ".npz"] or [self._folder]
        elif option in ("depth", "target", "valid_masks") and (floats := _float_clips(self._folder)):
            self._candidates = floats
            self._is_single = not several and floats == [self._folder]
        elif not self._is_single:
            try:
                self._candidates = list_sources(self._text, nested=False)
            except InputError:
                if not (several and self._folder.is_dir() and any(entry.is_dir() for entry in paths.list_folder(self._folder))):
                    raise  # or it has the tree of the inputs
        self._is_clip = self._folder.is_dir() and self._candidates == [self._folder]
        label_maps = [maps for maps in map(labels_beside, self._candidates) if not self._is_clip and maps.is_file()]
        self._by_name = paths.by_clip_name(label_maps) | paths.by_clip_name(self._candidates)
        self._images: dict[str, list[Path]] | None = None

    def of(self, job: Path, identity: str | None = None) -> str:
        """The one that belongs to an input.

        Args:
            job: a clip or image from `list_sources`.
            identity: its path relative to the common folder of all inputs; the same path here takes precedence.

        Raises:
            InputError: nothing has that name, or there is one clip or image for several inputs.
        """
        if self._is_single:
            return self._text
        if identity is not None and "/" in identity and (mirrored := self._mirrored(identity)) is not None:
            return str(mirrored)
        candidates, by_name = self._candidates, self._by_name
        if self._is_clip and (self._several or (images.is_image(job) and job.is_file())):  # each of its images belongs to one input
            candidates = [entry for entry in paths.list_folder(self._folder) if images.is_image(entry)]
            self._images = self._images or paths.by_clip_name(candidates)
            by_name = self._images
        if len(candidates) == 1 and not self._several:
            return str(candidates[0])
        name = paths.comparable(paths.clip_name(job))
        fitting = by_name.get(name, [])
        if len(fitting) == 1 and (len(candidates) > 1 or self._folder.is_dir()):
            return str(fitting[0])
        shown = paths.display(self._text)
        if len(candidates) == 1 or (self._is_clip and not fitting):
            raise OneSourceError(
                f"`{self._option}` {shown}: each input needs its own source, but found nothing called {paths.display(name)}",
                hint="give a folder with one for each input, under the same name",
            )
        count, held = len(fitting) or "nothing", paths.few([clip.name for clip in candidates], 3)
        raise InputError(f"`{self._option}` {shown}: has {count} called {paths.display(name)}; it has {held}")

    def _mirrored(self, identity: str) -> Path | None:
        """The entry at the input's own place in a tree like that of the inputs, with any suffix."""
        place = self._folder / identity
        if os.path.lexists(place):
            return place
        stem = place.stem if _has_clip_suffix(place) else place.name
        if (place.parent / stem).is_dir():
            return place.parent / stem
        if not place.parent.is_dir():
            return None
        beside = filter(_has_clip_suffix, place.parent.glob(f"{glob.escape(stem)}.*"))
        fitting = [entry for entry in beside if paths.clip_name(entry) == stem]
        return fitting[0] if len(fitting) == 1 else None


class OneSourceError(InputError):
    """There is one clip or image for several inputs."""


def _float_clips(folder: Path) -> list[Path]:
    """List a folder, its stacks, or the folders in it, if they hold maps that `list_sources` does not take for frames."""

    def has_floats(path: Path) -> bool:
        return path.is_dir() and any(map(is_float_file, paths.list_folder(path)))

    if has_floats(folder):
        return list_maps(folder)
    return list(filter(has_floats, paths.list_folder(folder))) if folder.is_dir() else []


def _has_clip_suffix(path: Path) -> bool:
    return is_float_file(path) or images.is_image(path) or decoding.is_video(path) or images.is_animation_name(path)
