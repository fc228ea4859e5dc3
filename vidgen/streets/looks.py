"""The look of a drive: stills of it are labeled, and become the library of a street model. Nothing is trained."""

from __future__ import annotations

import hashlib
import itertools
import json
import logging
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, overload

import numpy as np

import vidgen
from vidgen.errors import CheckpointError, InputError, OutputError
from vidgen.inference.backends.choice import cache_folder
from vidgen.inference.model import Model
from vidgen.inference.options import needs_renderer
from vidgen.media import images, paths
from vidgen.media.frames import files_read, list_sources, open_source
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import grown
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_roles import NO_CLASS, Role, roles_of
from vidgen.media.labels import IGNORED, LabelTable
from vidgen.media.photo_sets.files import Name
from vidgen.media.photo_sets.looks import Look, look_of_pixels
from vidgen.media.photo_sets.roles import role_by_name
from vidgen.media.sampling import spread_over
from vidgen.media.sources import ImageSource
from vidgen.models.weights.checkpoints import shipped
from vidgen.streets.library import Library, library_file
from vidgen.streets.library.leveling import leveled
from vidgen.streets.library.library_file import Photo
from vidgen.streets.translation.model import STREET, StreetModel
from vidgen.system import durable, progress

if TYPE_CHECKING:
    from vidgen.labeling.street import StreetLabels

log = logging.getLogger(__name__)

Footage = str | Path | Sequence[str | Path]
"""A drive, a photo, a folder of photos or of drives, or several of these."""

_STILLS_PER_CLIP, _MAX_STILLS = 16, 64
_MAX_PIXELS, _MIN_HEIGHT_PX = 1152 * 648, 144
_MIN_CONFIDENCE = 0.5
"""What the labeler is less sure of is not used."""
_FIXED_MARGIN = 0.04
"""Share of the height. The rim of a hood, with its reflections, would be repeated all along the road."""
_MAX_CACHED = 20
"""Looks, of about 3 MB each, and as many labeled drives."""


@overload
def street_like(footage: Footage, *, model: StreetModel | None = None) -> StreetModel: ...
@overload
def street_like(footage: Footage, *, model: Model) -> Model: ...
def street_like(footage: Footage, *, model: Model | None = None) -> Model:
    """A street model with the town, the weather and the light of some footage.

    The first call labels up to 16 stills of each clip, and keeps them in vidgen's cache folder. What they lack or show badly comes
    from the included library, in their light.

    Example:
        >>> vidgen.street_like("drive.mp4").translate("labels.mkv").save("street.mp4")  # doctest: +SKIP

    Args:
        model: the street model whose generator is used; by default the included one. A `unet` takes only the color and the
            amount of detail of each class, and nothing is kept.

    Raises:
        InputError: some footage cannot be read, or none of it shows a street.
        ConfigError: the model is no street model.
        CheckpointError: DINOv2 is not on this machine, and cannot be downloaded.
    """
    if model is None or not model.takes_looks:
        model = street_model(model, "like")
    assert model.table is not None
    given = [footage] if isinstance(footage, str | Path) else footage
    clips = [clip for where in given for clip in footage_clips(where)]
    if not clips:
        raise InputError("`like`: needs a driving video or photos of streets, but got none")
    if not isinstance(model, StreetModel):
        return model.in_look_of(_at_size_of(photo, model) for photo in _photos(clips, model.table))
    name = ", ".join(map(paths.display, given))
    return model.with_library(_cached_library(clips, model.table, name))


def _at_size_of(photo: Photo, model: Model) -> tuple[np.ndarray, np.ndarray]:
    """Return a photo and its class ids at the size of a model's training, at which its detail counts."""
    ids = resize_labels(photo.labels, model.trained_size).astype(np.int64)
    return resize_image(photo.image, model.trained_size), np.where(ids == NO_CLASS, IGNORED, ids)


def footage_clips(where: str | Path) -> list[Path]:
    """List the clips at a place. If it is a data set, its label maps, instance maps and depth maps are left out."""
    clips = list_sources(where)
    folder = Path(where).expanduser()
    named = [clip for clip in clips if folder in clip.parents and role_by_name(Name(*clip.relative_to(folder).parts)) == "map"]
    maps = [clip for clip in named if not _starts_in_color(clip)]
    if not maps or maps == clips:
        return clips
    log.info(
        "%s: these hold maps, and are not used as footage: %s", paths.display(where), paths.few(list(map(paths.display, maps)))
    )
    return [clip for clip in clips if clip not in maps]


def _starts_in_color(clip: Path) -> bool:
    try:
        return look_of_pixels(open_source(clip).read(0, 1)[0].pixels) == Look.COLOR
    except InputError:  # ids or floats that are no image
        return False


def street_model(model: Model | None, option: str) -> StreetModel:
    """Return the street model that an option needs; by default the included one."""
    model = model or Model.load(shipped()[STREET])
    if not isinstance(model, StreetModel):
        raise needs_renderer(option, model.path)
    return model


def save_model(model: StreetModel, path: Path, *, with_frames: bool) -> None:
    """Write a result of `street_like` as a weights file, with its stills.

    Raises:
        ConfigError: its stills show real footage, and `with_frames` is not set.
        OutputError: it cannot be written.
    """
    from vidgen.models.networks.references import KeptLibrary
    from vidgen.models.weights import files
    from vidgen.models.weights.model_file import read_card
    from vidgen.models.weights.sharing import write_slim

    card, weights, file = read_card(model.path)
    stills = KeptLibrary()
    stills.fill(model.library.content)
    own = files.Weights({**weights.tensors, "library.content": stills.content}, weights.metadata)
    write_slim(path, card, own, file, with_frames=with_frames)


def _cached_library(clips: list[Path], table: LabelTable, name: str) -> Library:
    place = cache_folder() / "looks" / f"{footage_key(clips, [library_file.FORMAT, table.names])}.safetensors"
    try:
        return Library(place.read_bytes(), table.names, name)
    except OSError, CheckpointError:  # it is missing or damaged
        content = library_file.pack(_photos(clips, table), table.names)
    if all(map(files_read, clips)):  # standard input has nothing to recognize it by
        _keep(place, content)
    return Library(content, table.names, name)


def footage_key(clips: list[Path], settings: Sequence[object]) -> str:
    """Changes with the footage, the labeler and some settings. Hashing an hour of video would take longer than labeling it."""
    labeler = Path(vidgen.__file__).parent / "labeling" / "street" / "head.safetensors"
    files = [labeler, *(file for clip in clips for file in files_read(clip))]
    states = [(str(file.resolve()), file.stat().st_size, file.stat().st_mtime_ns) for file in files]
    cuts = [clip.name for clip in clips]
    description = json.dumps([vidgen.__version__, *settings, cuts, states])
    return hashlib.sha256(description.encode()).hexdigest()[:32]


def drop_oldest(entries: Iterable[Path]) -> None:
    """Keep a folder of the cache within its limit."""
    newest_first = sorted(entries, key=lambda entry: -entry.stat().st_mtime_ns)
    for entry in newest_first[_MAX_CACHED:]:
        durable.operations.remove(entry)


def _keep(place: Path, content: bytes) -> None:
    try:
        place.parent.mkdir(parents=True, exist_ok=True)
        durable.write_bytes(place, content)
        drop_oldest(place.parent.glob("[!.]*.safetensors"))
    except (OutputError, OSError) as error:
        log.warning("this style cannot be cached: %s", error)


def _photos(clips: list[Path], table: LabelTable) -> Iterator[Photo]:
    """The labeled stills of all clips."""
    from vidgen.labeling import street

    chosen = spread_over(clips, _MAX_STILLS)
    stills = [(clip, _stills(clip, min(_STILLS_PER_CLIP, _MAX_STILLS // len(chosen)))) for clip in chosen]
    labeler, classes = street.StreetLabeler(), _usable_classes(street.TABLE, table)
    without_street = []
    for clip, images_of_clip in stills:
        name = paths.display(clip)
        looked_at = progress.follow(images_of_clip, f"looking at {name}", len(images_of_clip))
        labeled = [(image, labeler.still(image)) for image in looked_at]
        streets = [(image, labels) for image, labels in labeled if street.shows_street(labels)]
        if not streets:
            without_street.append(name)
        for _, of_one_camera in itertools.groupby(streets, key=lambda pair: pair[0].shape):
            yield from leveled(_usable_parts(list(of_one_camera), classes), roles_of(table.names))
    if len(without_street) == len(stills):
        raise InputError(f"{paths.few(without_street)}: shows no street; expected a road ahead, as seen from a vehicle")
    for name in without_street:
        log.warning("%s: shows no street, and is left out", name)


def _usable_parts(stills: list[tuple[np.ndarray, StreetLabels]], classes: np.ndarray) -> list[Photo]:
    """The stills of one camera, without a class where the labeler is unsure, and on what is fixed to the camera."""
    from vidgen.labeling.street import find_fixed

    fixed = find_fixed(*zip(*stills, strict=True))
    fixed = grown(fixed, _FIXED_MARGIN * len(fixed))
    photos = []
    for image, labels in stills:
        is_usable = ~fixed & (labels.confidence >= _MIN_CONFIDENCE)
        photos.append(Photo(image, np.where(is_usable, classes[labels.classes], np.uint8(NO_CLASS)), labels.instance_ids()))
    return photos


def _usable_classes(found: LabelTable, wanted: LabelTable) -> np.ndarray:
    """The model's class for each of the labeler's, uint8 [256]. The hood of the footage is no part of its look."""
    nearest = nearest_classes(found.names, wanted.names)
    is_outside = roles_of(found.names) < Role.HOOD
    return np.array([nearest.get(label, NO_CLASS) if is_outside[label] else NO_CLASS for label in range(256)], np.uint8)


def _stills(clip: Path, count: int) -> list[np.ndarray]:
    """Frames from all over a clip, or photos from all over a folder, whose sizes may differ."""
    source = open_source(clip)
    chosen = spread_over(range(source.count()), count)
    if isinstance(source, ImageSource):
        found = (images.read_image(source.paths[index]) for index in chosen)
    else:
        found = (source.read(index, index + 1)[0].pixels for index in chosen)
    return [_at_useful_size(image, source.name) for image in found]


def _at_useful_size(image: np.ndarray, name: str) -> np.ndarray:
    height, width = image.shape[:2]
    if height < _MIN_HEIGHT_PX:
        raise InputError(f"{name}: is {width}x{height}; street footage must be at least {_MIN_HEIGHT_PX} pixels high")
    factor = (_MAX_PIXELS / (height * width)) ** 0.5
    return image if factor >= 1 else resize_image(image, (round(factor * height), round(factor * width)))
