"""Gives the label maps of a generated drive the errors of a segmenter: wavering classes, missing patches and false objects.

Each kind of error lies where a smooth random field exceeds a threshold, so it covers a patch of the frame for a few frames.
"""

from collections.abc import Iterable, Iterator
from statistics import NormalDist

import cv2
import numpy as np

from vidgen.data.drives import TABLE, DriveFrame
from vidgen.media.imaging.masks import nearest_filled
from vidgen.media.label_roles import OBJECTS, Role, roles_of
from vidgen.models.geometry.clock import retention

CONFUSIONS = {
    "car": "truck",
    "truck": "bus",
    "bus": "truck",
    "person": "rider",
    "rider": "person",
    "traffic sign": "traffic light",
    "traffic light": "traffic sign",
    "fence": "wall",
    "wall": "building",
    "sidewalk": "road",
    "terrain": "sidewalk",
}
CONFUSED_SHARE, MISSING_SHARE, FALSE_SHARE = 0.04, 0.05, 0.015
"""The shares of all pixels that get a similar class, that lose their object, and where a wall becomes a truck or a sign."""
PATCH = 0.02
"""The deviation of the fields' blur, in frame widths."""
MEMORY_S = 0.25
TREMBLE = 0.002
"""The deviation of outlines, in frame widths."""
TRUCK_M, SIGN_M = 3.0, 5.0
"""False objects appear on walls up to these heights."""


def segmented(frames: Iterable[DriveFrame], fps: float, seed: int) -> Iterator[np.ndarray]:
    """Yield a faulty label map for each frame. Like most segmenters, it knows no lane markings."""
    random, kept = np.random.default_rng(seed), retention(1 / fps, MEMORY_S)
    label_of, roles = TABLE.names.index, roles_of(TABLE.names)
    similar = np.array([label_of(CONFUSIONS.get(name, name)) for name in TABLE.names], np.uint8)
    thresholds = [NormalDist().inv_cdf(1 - share) for share in (CONFUSED_SHARE, MISSING_SHARE, FALSE_SHARE)]
    fields = None
    for frame in frames:
        height, width = frame.labels.shape
        fresh = cv2.GaussianBlur(random.standard_normal((height, width, 3), np.float32), (0, 0), PATCH * width)
        fresh /= fresh.std()
        fields = fresh if fields is None else kept * fields + np.sqrt(1 - kept**2) * fresh
        is_confused, is_missing, is_false = np.moveaxis(fields > thresholds, -1, 0)

        labels = frame.trembling(TREMBLE * width, random).labels
        labels[labels == label_of("lane marking")] = label_of("road")
        labels = np.where(is_confused, similar[labels], labels)
        is_object = np.isin(roles, OBJECTS)[labels]
        labels = nearest_filled(labels, known=~is_object, holes=is_object & is_missing)

        down, _ = frame.pinhole.rays_by_row((np.arange(height) + 0.5) / width)
        up_m = frame.pinhole.height_m - down[:, None] * frame.depth_m
        is_false = is_false & (roles[labels] == Role.WALL)
        labels[is_false & (up_m < SIGN_M)] = label_of("traffic sign")
        labels[is_false & (up_m < TRUCK_M)] = label_of("truck")
        yield labels
