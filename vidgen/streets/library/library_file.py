"""The stored form of a library: safetensors with encoded images, and a named array for each column of its index.

Format 1 had no instances, cutouts or black levels, and kept its objects in one table of 14 columns.
"""

import itertools
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields

import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from vidgen.errors import CheckpointError, InputError
from vidgen.media import images
from vidgen.media.imaging.areas import values_of
from vidgen.media.imaging.masks import Component, components, nearest_filled
from vidgen.media.label_roles import OBJECTS, classes_in, roles_of
from vidgen.streets.library.index import LAYOUT_CELLS, NO_PHOTO, SILHOUETTE_CELLS, ObjectIndex, PhotoIndex
from vidgen.streets.textures import OPAQUE

FORMAT = 2
_JPEG_QUALITY = 92
_MIN_OBJECT = 0.012
"""Frame widths. An object with less area than a square of this side is not indexed."""
_PHOTO_COLUMNS = {"vanishing_points": "points", "layouts": "layouts", "colors": "colors", "clutter": "clutter", "blacks": "blacks"}
_MAX_POSITION, _MAX_SIDE_PX, _MAX_CLUTTER, _MAX_ID = 16.0, 65536.0, 10.0, 2**31 - 1
_BOX_TOLERANCE = 1e-4


@dataclass(frozen=True)
class Photo:
    """An image uint8 [H,W,3] with its labels uint8 [H,W], and perhaps ids uint16 [H,W] that tell its objects apart.

    Attributes:
        horizon: frame widths below the top, if that is known. One label map does not tell it where a wall closes the street.
    """

    image: np.ndarray
    labels: np.ndarray
    instances: np.ndarray | None = None
    horizon: float | None = None


@dataclass(frozen=True)
class Cutout:
    """An object without a background: uint8 [h,w,4], with straight alpha. See `ObjectIndex` for the rest."""

    pixels: np.ndarray
    label: int
    identity: int
    heading: float = np.nan

    def colors_and_mask(self) -> tuple[np.ndarray, np.ndarray]:
        """uint8 [h,w,3], and where it is opaque."""
        return self.pixels[..., :3], self.pixels[..., 3] > OPAQUE


def pack(
    photos: Iterable[Photo],
    class_names: Sequence[str],
    cutouts: Iterable[Cutout] = (),
    quality: int = _JPEG_QUALITY,
    *,
    is_rendered: bool = False,
) -> bytes:
    """The content of a library. One that `is_rendered` shows the town whose textures all street models share."""
    roles = roles_of(class_names)
    arrays = {"format": np.array([FORMAT])} | ({"rendered": np.array([True])} if is_rendered else {})
    photo_rows, object_rows = [], []
    for number, cutout in enumerate(cutouts):
        arrays |= _encoded_cutout(number, cutout, quality)
        colors, is_opaque = cutout.colors_and_mask()
        object_rows.append(ObjectIndex.of(cutout.label, colors, is_opaque, identity=cutout.identity, heading=cutout.heading))

    identities = itertools.count(max((int(row.identities[0]) for row in object_rows), default=-1) + 1)
    for number, photo in enumerate(photos):
        arrays |= _encoded_photo(number, photo, quality)
        photo_rows.append(PhotoIndex.of(photo.image, photo.labels, roles, len(class_names), photo.horizon))
        for label, instance, area in _objects_in(photo, roles):
            row = ObjectIndex.of(label, photo.image[area.window], area.mask, identity=next(identities))
            object_rows.append(row.in_photo(number, instance, area.box, photo.labels.shape))
    return save(arrays | _columns(photo_rows, object_rows))


def _encoded_cutout(number: int, cutout: Cutout, quality: int) -> dict[str, np.ndarray]:
    """Its colors go on beyond its outline, or JPEG would give it a fringe."""
    return {
        f"cutout {number}": _bytes(images.encode_jpeg(nearest_filled(*cutout.colors_and_mask()), quality)),
        f"alpha {number}": _bytes(images.encode_png(np.ascontiguousarray(cutout.pixels[..., 3]))),
    }


def _encoded_photo(number: int, photo: Photo, quality: int) -> dict[str, np.ndarray]:
    arrays = {
        f"photo {number}": _bytes(images.encode_jpeg(photo.image, quality)),
        f"labels {number}": _bytes(images.encode_png(photo.labels)),
    }
    if photo.instances is not None:
        arrays[f"instances {number}"] = _bytes(images.encode_png(photo.instances))
    return arrays


def _columns(photo_rows: list[PhotoIndex], object_rows: list[ObjectIndex]) -> dict[str, np.ndarray]:
    """Both indices, under their names in the file."""
    photos = PhotoIndex.joined(photo_rows)
    objects = ObjectIndex.joined([ObjectIndex.empty(), *object_rows])
    photo_columns = {key: getattr(photos, name) for name, key in _PHOTO_COLUMNS.items()}
    return photo_columns | {f"object {name}": column for name, column in vars(objects).items()}


def _objects_in(photo: Photo, roles: np.ndarray) -> Iterator[tuple[int, int, Component]]:
    """The class, instance and area of each object that is large enough."""
    min_pixels = int(np.ceil((_MIN_OBJECT * photo.labels.shape[1]) ** 2))
    instances = np.zeros(photo.labels.shape, np.uint8) if photo.instances is None else photo.instances
    for label in classes_in(photo.labels):
        if roles[label] not in OBJECTS:
            continue
        mask = photo.labels == label
        for instance in values_of(instances[mask]).tolist():
            yield from ((label, instance, area) for area in components(mask & (instances == instance), min_pixels))


def _bytes(content: bytes) -> np.ndarray:
    return np.frombuffer(content, np.uint8)


class LibraryFile:
    """The result of `pack`, in any format so far. Its index is checked at once, and each image when it is decoded.

    Raises:
        CheckpointError: the content is damaged, or of a later format.
    """

    def __init__(self, content: bytes, num_classes: int, where: str) -> None:
        self._where = where
        try:
            arrays = load(content)
            found = int(arrays["format"][0])
            if found > FORMAT:
                raise CheckpointError(
                    f"{where}: the model's photo library has format {found}; this version of vidgen reads up to {FORMAT}"
                )
            self._arrays = _from_format_1(arrays) if found == 1 else arrays
            self.photos = PhotoIndex(**{name: self._arrays[key] for name, key in _PHOTO_COLUMNS.items()})
            self.objects = ObjectIndex(*(self._arrays[f"object {field.name}"] for field in fields(ObjectIndex)))
            _check_photos(self.photos, num_classes)
            _check_objects(self.objects, num_classes, len(self.photos))
            self._check_images()
        except KeyError as error:
            raise self._damaged(f"{error} is missing") from error
        except (SafetensorError, ValueError, IndexError, TypeError, OverflowError) as error:
            raise self._damaged(str(error)) from error

    @property
    def is_rendered(self) -> bool:
        """See `pack`. In earlier files, only rendered photos had material maps."""
        return "rendered" in self._arrays or "material 0" in self._arrays

    def photo(self, number: int) -> Photo:
        """Decode a photo."""
        image = self._decoded(f"photo {number}", channels=(3,))
        labels = self._decoded(f"labels {number}", like=image)
        has_instances = f"instances {number}" in self._arrays
        return Photo(image, labels, self._decoded(f"instances {number}", like=image) if has_instances else None)

    def cutout(self, number: int) -> np.ndarray:
        """Decode an object that has no photo: uint8 [h,w,4], whose colors go on beyond its outline."""
        colors = self._decoded(f"cutout {number}", channels=(3,))
        return np.dstack([colors, self._decoded(f"alpha {number}", like=colors)]).astype(np.uint8)

    def _check_images(self) -> None:
        keys = [f"{kind} {number}" for number in range(len(self.photos)) for kind in ("photo", "labels")]
        keys += [f"{kind} {number}" for number in np.flatnonzero(self.objects.photos == NO_PHOTO) for kind in ("cutout", "alpha")]
        for key in keys:
            _require(self._arrays[key].size > 0, f"{key} is empty")

    def _decoded(self, key: str, *, channels: tuple[int, ...] = (), like: np.ndarray | None = None) -> np.ndarray:
        try:
            pixels = images.decode(self._arrays[key].tobytes(), key)
        except InputError as error:
            raise self._damaged(str(error)) from error
        if pixels.shape[2:] != channels or (like is not None and pixels.shape[:2] != like.shape[:2]):
            raise self._damaged(f"{key} has the shape {pixels.shape}")
        return pixels

    def _damaged(self, cause: str) -> CheckpointError:
        return CheckpointError(f"{self._where}: the model's photo library is damaged ({cause})")


def _from_format_1(arrays: Mapping[str, np.ndarray]) -> dict[str, np.ndarray]:
    table = arrays["objects"].reshape(-1, 14)
    _require(bool(np.isfinite(table).all()), "objects: expected finite numbers")
    photos, labels, boxes, sides_px, cut_sides, log_colors = np.split(table, np.cumsum([1, 1, 4, 1, 4]), axis=1)
    objects = ObjectIndex(
        labels=labels[:, 0].astype(int),
        photos=photos[:, 0].astype(int),
        boxes=boxes,
        instances=np.zeros(len(table), int),
        identities=np.arange(len(table)),
        headings=np.full(len(table), np.nan),
        sides_px=sides_px[:, 0],
        cut_sides=cut_sides > 0,
        silhouettes=arrays["silhouettes"].reshape(-1, SILHOUETTE_CELLS, SILHOUETTE_CELLS),
        log_colors=log_colors,
    )
    added = {"blacks": np.zeros((len(arrays["points"]), 3), np.float32)}
    return {**arrays, **added, **{f"object {name}": column for name, column in vars(objects).items()}}


def _check_photos(photos: PhotoIndex, num_classes: int) -> None:
    count = len(photos)
    _require(count > 0, "there are none")
    _check("points", photos.vanishing_points, "f", (count, 2), -1, _MAX_POSITION)
    _check("layouts", photos.layouts, "u", (count, LAYOUT_CELLS, LAYOUT_CELLS), 0, 255)
    _check("colors", np.nan_to_num(photos.colors), "f", (count, num_classes, 3), 0, 255)
    _check("clutter", photos.clutter, "f", (count, num_classes), 0, _MAX_CLUTTER)
    _check("blacks", photos.blacks, "f", (count, 3), 0, 255)


def _check_objects(objects: ObjectIndex, num_classes: int, num_photos: int) -> None:
    count = len(objects)
    _check("object labels", objects.labels, "i", (count,), 0, num_classes - 1)
    _check("object photos", objects.photos, "i", (count,), NO_PHOTO, num_photos - 1)
    _check("object boxes", objects.boxes, "f", (count, 4), 0, _MAX_POSITION)
    _check("object sizes", objects.boxes[:, 2:] - objects.boxes[:, :2], "f", (count, 2), _BOX_TOLERANCE, _MAX_POSITION)
    _check("object instances", objects.instances, "i", (count,), 0, _MAX_ID)
    _check("object identities", objects.identities, "i", (count,), 0, _MAX_ID // 2)
    _check("object headings", np.nan_to_num(objects.headings), "f", (count,), -180, 180)
    _check("object sides_px", objects.sides_px, "f", (count,), 1, _MAX_SIDE_PX)
    _check("object cut_sides", objects.cut_sides, "b", (count, 4), 0, 1)
    _check("object silhouettes", objects.silhouettes, "u", (count, SILHOUETTE_CELLS, SILHOUETTE_CELLS), 0, 255)
    _check("object log_colors", objects.log_colors, "f", (count, 3), 0, np.log(257))


def _check(name: str, values: np.ndarray, kind: str, shape: tuple[int, ...], low: float, high: float) -> None:
    """Check the kind of NumPy type, the shape and the range of an array."""
    _require(values.dtype.kind == kind, f"{name}: has the type {values.dtype}")
    _require(values.shape == shape, f"{name}: expected the shape {shape}, found {values.shape}")
    _require(bool(((values >= low) & (values <= high)).all()), f"{name}: expected numbers from {low:g} to {high:g}")


def _require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise ValueError(otherwise)
