"""Turns clips and object crops into training examples, with the errors of a segmenter. `street_hd.losses` names the tensors."""

import cv2
import numpy as np
from numpy.random import Generator

from vidgen.data.drives.solids import TABLE
from vidgen.data.rendered.pairs import Hood
from vidgen.data.rendered.truth.clips import TruthClip
from vidgen.data.rendered.truth.mistakes import Mistakes
from vidgen.data.rendered.truth.object_crops import PLACE_STEPS, ObjectCrop
from vidgen.media.label_names import lineage
from vidgen.models.vid2vid.generators.street_hd import catalog
from vidgen.models.vid2vid.generators.street_hd.catalog import CELL_PX, Family, Surface
from vidgen.training.data.label_errors import trembling

Example = dict[str, np.ndarray]

HEIGHTS = (160, 192, 256, 256, 256, 256, 288, 320)
"""The rows of a batch of clips, from the wide frames of KITTI to nearly 4:3."""
_CLASSES = np.array([catalog.class_of(tuple(lineage(name))) for name in TABLE.names], np.uint8)
_ROAD, _PAINT, _HOOD = map(TABLE.names.index, ("road", "lane marking", "ego vehicle"))
_RIGHT_HAND_SHARE = 0.85
"""Outlines hardly tell a car's front from its rear, so the network should expect the more common side of traffic."""
_UNMARKED_SHARE, _HOOD_SHARE, _MISTAKEN_SHARE, _INSTANCE_SHARE = 0.7, 0.1, 0.8, 0.2
_FIRST_FRAME_SHARE = 0.25
"""Of the examples that begin as a video does, without an earlier label map."""
_MIN_OBJECT_PIXELS = 12
"""An object that shows fewer pixels gets a lower score."""
_PEAK_WIDTH = 0.75
"""The deviation of an object's score, relative to that of its visible part."""
_AREA_POWER = 0.4
"""An object counts by this power of its area, so that neither a near bus nor a distant crowd outweighs the rest."""
_VEHICLE_WEIGHT = 2.0


def of_clip(clip: TruthClip, random: Generator, height: int, num_frames: int = 1) -> Example:
    """Take some frames and some rows of a clip, perhaps mirror them, and disturb their label maps.

    Classes become those of the catalog. All results have a time axis.
    """
    if _keeps_right(clip) != (random.random() < _RIGHT_HAND_SHARE):
        clip = _mirrored(clip)
    start = int(random.integers(1 + max(0, len(clip.camera) - num_frames)))
    top = CELL_PX * int(random.integers(1 + (clip.labels.shape[1] - height) // CELL_PX))
    clip = _cropped(clip.part(start, num_frames), top, height)
    labels, instances, hidden, scenery, disparities, camera, lanes, objects = clip

    if random.random() < _UNMARKED_SHARE:
        labels[labels == _PAINT] = scenery[scenery == _PAINT] = _ROAD
    elif (labels == _PAINT).any():
        lanes[:, -len(catalog.LINES) :] = 0  # labeled markings need no others
    if random.random() < _HOOD_SHARE:
        hood = Hood(_HOOD, labels.shape[1:], random).mask
        labels[:, hood], scenery[:, hood], instances[:, hood] = _HOOD, _HOOD, 0
    if random.random() < _MISTAKEN_SHARE:
        labels = Mistakes(clip, random).labels()
    if random.random() < _FIRST_FRAME_SHARE:
        labels[0], camera[0, 2:5] = labels[1], 0

    classes, votes = _CLASSES[labels], list(map(_votes, instances, hidden, objects, strict=True))
    return {
        "labels": classes[1:].astype(np.int64),
        "labels_before": classes[:-1],
        "object_ids": instances * (random.random() < _INSTANCE_SHARE),
        "surfaces_behind": _CLASSES[scenery].clip(max=len(Surface) - 1),
        "is_object": instances > 0,
        "disparities": disparities.astype(np.float32),
        "camera": camera,
        "lanes": lanes,
        **{name: np.stack([one[name] for one in votes]) for name in votes[0]},
    }


def _keeps_right(clip: TruthClip) -> bool:
    """Tell whether vehicles on the right mostly point away from the camera."""
    kinds, views, angles = clip.objects[clip.is_shown][:, :3].T
    return bool(np.sum(_is_vehicle(kinds) * np.cos(views + angles) * np.tanh(10 * angles)) >= 0)


def _is_vehicle(kinds: np.ndarray) -> np.ndarray:
    return np.array([kind.family == Family.VEHICLE for kind in catalog.KINDS])[kinds.astype(int)]


def _mirrored(clip: TruthClip) -> TruthClip:
    left_m, slope, curvature, *exists = clip.lanes.T
    labels, instances, hidden, scenery, disparities = (maps[..., ::-1] for maps in clip[:5])
    lanes = np.column_stack([-left_m - catalog.LANE_M, -slope, -curvature, *exists[::-1]])
    camera = clip.camera * np.array([-1, 1, 1, -1, 1, 1], np.float32)
    objects = np.where(clip.is_shown[..., None], clip.objects * np.array([1, -1, -1, 1, 1, 1, 1], np.float32), 1)
    return TruthClip(labels, instances, hidden, scenery, disparities, camera, lanes, objects)


def _cropped(clip: TruthClip, top: int, height: int) -> TruthClip:
    rows, cells = slice(top, top + height), slice(top // CELL_PX, (top + height) // CELL_PX)
    camera = clip.camera.copy()
    camera[:, 1] -= (top + (height - clip.labels.shape[1]) / 2) / catalog.WORKING_WIDTH
    labels, instances, hidden, scenery = (np.ascontiguousarray(maps[:, rows]) for maps in clip[:4])
    return TruthClip(labels, instances, hidden, scenery, clip.disparities[:, :, cells], camera, clip.lanes, clip.objects)


def _votes(instances: np.ndarray, hidden: np.ndarray, objects: np.ndarray) -> Example:
    """Return the object that each cell of a frame should vote for, its score there, and the weight of that cell."""
    dilated: np.ndarray = cv2.dilate(instances, np.ones((CELL_PX, CELL_PX), np.uint8))
    owners = dilated[CELL_PX // 2 :: CELL_PX, CELL_PX // 2 :: CELL_PX]
    count = 1 + len(objects)
    rows, columns = np.nonzero(instances)
    ids = instances[rows, columns]
    areas = np.bincount(ids, minlength=count)

    # The score falls off from the middle of the visible part.
    distances = np.zeros(owners.shape)
    for pixels, cells in zip((rows, columns), np.indices(owners.shape), strict=True):
        means, squares = (np.bincount(ids, (pixels + 0.5) ** power, count) / areas.clip(min=1) for power in (1, 2))
        variances = _PEAK_WIDTH**2 * (squares - means**2) + (CELL_PX / 2) ** 2
        distances += (CELL_PX * (cells + 0.5) - means[owners]) ** 2 / variances[owners]
    nearest = np.full(count, np.inf)
    np.minimum.at(nearest, owners, distances)
    scores = np.exp((nearest[owners] - distances) / 2) * (areas / _MIN_OBJECT_PIXELS).clip(max=1)[owners]

    objects = np.vstack([np.ones(7, np.float32), objects])
    importance = (areas / CELL_PX**2) ** _AREA_POWER * np.where(_is_vehicle(objects[:, 0]), _VEHICLE_WEIGHT, 1)
    weights = (importance / np.bincount(owners.ravel(), minlength=count).clip(min=1))[owners]
    return {
        "scores": np.array([scores, weights], np.float32),
        "objects": objects[owners].transpose(2, 0, 1),
        "owners": np.stack([owners, hidden[CELL_PX // 2 :: CELL_PX, CELL_PX // 2 :: CELL_PX]]),
    }


def of_object_crop(object_crop: ObjectCrop, random: Generator) -> Example:
    """Add the signed distance to the object's edge, and the outline that a label map would show of it."""
    cover = object_crop.cover.transpose(2, 0, 1) / np.float32(255)
    is_inside = cover[0] > 0.5
    inward_px, outward_px = (cv2.distanceTransform(mask.view(np.uint8), cv2.DIST_L2, 3) for mask in (is_inside, ~is_inside))
    cell_px = len(is_inside) / catalog.CROP_SIZE[0]
    return {
        "colors": object_crop.colors.transpose(2, 0, 1) / np.float32(127.5) - 1,
        "cover": cover,
        "distances": np.where(is_inside, inward_px - 0.5, 0.5 - outward_px)[None] / np.float32(cell_px),
        "places": object_crop.places.transpose(2, 0, 1) / np.float32(PLACE_STEPS),
        "outline": _rough_outline(cover[0], random)[None],
        "object_style": object_crop.style,
        "pose": object_crop.pose,
        "paint": object_crop.paint,
        "gait": object_crop.gait,
    }


def _rough_outline(opacity: np.ndarray, random: Generator) -> np.ndarray:
    """Imitate the labels of a figure: coarse, trembling, perhaps partly hidden, and perhaps merged with a neighbor."""
    height, width = catalog.CROP_SIZE
    (outline,) = trembling([cv2.resize(opacity, (width, height), interpolation=cv2.INTER_AREA)], random.uniform(0, 1.5), 12, random)
    if random.random() < 0.25:
        shift = np.array(
            [[1, 0, random.choice([-1, 1]) * random.uniform(0.4, 0.9) * width], [0, 1, random.normal(0, 2)]], np.float32
        )
        outline = np.maximum(outline, cv2.warpAffine(outline[:, ::-1], shift, (width, height)))
    if random.random() < 0.25:
        outline[int(random.uniform(0.3, 0.8) * height) :, slice(*np.sort(random.integers(-width, 2 * width, 2).clip(0)))] = 0
    blur = random.uniform(0.3, 2.5)
    filled = cv2.GaussianBlur(outline, (0, 0), sigmaX=2 * blur, sigmaY=blur / 2) > random.uniform(0.2, 0.5)
    return cv2.GaussianBlur(filled.astype(np.float32), (0, 0), sigmaX=1.5 * blur, sigmaY=blur / 2)
