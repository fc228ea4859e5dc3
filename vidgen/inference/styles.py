"""Styles: typical appearances of each class, clustered from the features that an encoder computes for objects in training images.

Source: Wang et al., CVPR 2018 (pix2pixHD), section 3.4: instance-wise pooled encoder features, clustered per class by k-means;
an image is then generated with one cluster per object. Two intentional differences: objects of a class without styles get
zeros instead of uninitialized memory, and a class without any large object keeps its small ones.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import cv2
import numpy as np
import pydantic

from vidgen.errors import CheckpointError, ConfigError, InputError
from vidgen.models.weights import files

LARGE = 1 / 64
"""Minimum share of the image for an object to count as large; small ones have unreliable features."""

KIND = "styles"
"""Kind of file, in the metadata of a styles file."""


@dataclass(frozen=True)
class Styles:
    """Cluster centers per class.

    Attributes:
        centers: class -> float32 [k,C], most frequent first.
        origin: what they were made from, for information.
    """

    centers: Mapping[int, np.ndarray]
    origin: Mapping[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        widths = {centers.shape[-1] for centers in self.centers.values()}
        if len(widths) != 1 or any(centers.ndim != 2 or not len(centers) for centers in self.centers.values()):
            raise InputError(f"styles: expected [k,C] centers of one width C per class, got widths {sorted(widths)}")

    @property
    def num_channels(self) -> int:
        return int(next(iter(self.centers.values())).shape[1])

    def one(self, label: int, style: int) -> np.ndarray:
        """Features [C] of one style of a class.

        Raises:
            ConfigError: the class has no such style.
        """
        known = self.centers.get(label, ())
        if not 0 <= style < len(known):
            have = (
                f"has styles 0..{len(known) - 1}" if len(known) else f"has no styles; classes with styles: {sorted(self.centers)}"
            )
            raise ConfigError(f"style {style}: class {label} {have}")
        chosen: np.ndarray = known[style]
        return chosen

    def write(self, path: Path) -> None:
        """Write a safetensors file, all or nothing."""
        import torch

        from vidgen.models.weights.sharing import write_shared

        tensors = {f"class_{label}": torch.from_numpy(np.ascontiguousarray(centers)) for label, centers in self.centers.items()}
        write_shared(path, files.Weights(tensors, {"kind": KIND, "origin": json.dumps(dict(self.origin))}))

    @staticmethod
    def read(path: Path) -> Styles:
        """Read a styles file.

        Raises:
            CheckpointError: it is missing, damaged or another kind of file.
        """
        stored = files.read_weights(path)
        if stored.metadata.get("kind") != KIND:
            raise CheckpointError(
                f"{path}: is not a styles file", hint="create them with: vidgen styles MODEL DATA -o styles.safetensors"
            )
        try:
            centers = {int(name.removeprefix("class_")): value.float().numpy() for name, value in stored.tensors.items()}
            origin = pydantic.TypeAdapter(dict[str, str]).validate_json(stored.metadata["origin"], strict=True)
            return Styles(centers, origin)
        except (KeyError, ValueError, TypeError, InputError) as error:
            raise CheckpointError(f"{path}: is a damaged file of styles", hint="create them again with: vidgen styles") from error


@dataclass(frozen=True)
class ObjectFeatures:
    """An encoder's result for one object: its class and id, its features [C], and the share of the image that it covers."""

    label: int
    number: int
    vector: np.ndarray
    share: float


def object_features(features: np.ndarray, labels: np.ndarray, regions: np.ndarray) -> list[ObjectFeatures]:
    """Features of each region of an image; a region's class is that of most of its pixels.

    Args:
        features: float32 [C,H,W], the same all over a region.
        labels, regions: int64 [H,W], class of each pixel and number of its region.
    """
    vectors = features.reshape(len(features), -1)
    numbers, first, places = np.unique(regions.ravel(), return_index=True, return_inverse=True)
    found = []
    for index, number in enumerate(numbers.tolist()):
        inside = labels.ravel()[places.ravel() == index]
        label = int(np.bincount(inside + 1).argmax()) - 1
        found.append(ObjectFeatures(label, number, vectors[:, first[index]], len(inside) / regions.size))
    return found


def gather(objects: Iterable[ObjectFeatures]) -> dict[int, np.ndarray]:
    """The input of `cluster`: class -> float32 [N,C+1]. Objects without a class are left out."""
    rows: dict[int, list[np.ndarray]] = {}
    for item in objects:
        if item.label >= 0:
            rows.setdefault(item.label, []).append(np.append(item.vector, item.share))
    return {label: np.array(found, np.float32) for label, found in rows.items()}


def cluster(features: Mapping[int, np.ndarray], num_styles: int = 10, *, seed: int = 0) -> dict[int, np.ndarray]:
    """Centers of up to `num_styles` clusters per class, most frequent first.

    Args:
        features: class -> float32 [N,C+1], features of each object and, last, the share of the image it covers.
    """
    centers = {}
    criteria = (cv2.TERM_CRITERIA_EPS + cv2.TERM_CRITERIA_MAX_ITER, 100, 1e-6)
    for label, rows in sorted(features.items()):
        large = rows[rows[:, -1] > LARGE] if (rows[:, -1] > LARGE).any() else rows
        vectors = np.ascontiguousarray(large[:, :-1], np.float32)
        found, counts = np.unique(vectors, axis=0, return_counts=True)
        if len(found) > num_styles:
            cv2.setRNGSeed(seed % 2**31)  # it does not accept larger ones
            _, members, means = cv2.kmeans(vectors, num_styles, np.zeros(0, np.int32), criteria, 10, cv2.KMEANS_PP_CENTERS)
            found, counts = np.asarray(means), np.bincount(members.ravel().astype(np.intp), minlength=num_styles)
        centers[label] = found[np.argsort(-counts, kind="stable")]
    return centers


@dataclass(frozen=True)
class StyleAssignment:
    """The features of each object in a scene: those chosen for it or its class, or a random style.

    The random style depends only on the seed and the object's id, so an object keeps its style along a video.

    Attributes:
        num_channels: C of the features.
        styles: the styles to choose from; objects without any get zeros.
        of_object, of_class: object id, class -> features [C]; the former take precedence.
    """

    num_channels: int
    styles: Styles | None = None
    of_object: Mapping[int, np.ndarray] = field(default_factory=dict)
    of_class: Mapping[int, np.ndarray] = field(default_factory=dict)
    seed: int = 0

    def features(self, labels: np.ndarray, instances: np.ndarray) -> np.ndarray:
        """Feature map float32 [C,H,W] of a scene, given by int64 [H,W] classes and object ids."""
        num_labels = int(labels.max()) + 2
        keys, places = np.unique((instances.ravel() + 1) * num_labels + labels.ravel() + 1, return_inverse=True)
        vectors = np.stack([self._of(key % num_labels - 1, key // num_labels - 1) for key in keys.tolist()])
        painted: np.ndarray = vectors[places.ravel()].T.reshape(self.num_channels, *labels.shape)
        return np.ascontiguousarray(painted)

    def _of(self, label: int, number: int) -> np.ndarray:
        for known, key in ((self.of_object, number), (self.of_class, label)):
            if key in known:
                return known[key].astype(np.float32)
        centers = self.styles.centers.get(label) if self.styles else None
        if centers is None:
            return np.zeros(self.num_channels, np.float32)
        drawn: np.ndarray = centers[np.random.default_rng((self.seed, number + 1)).integers(len(centers))]
        return drawn.astype(np.float32)
