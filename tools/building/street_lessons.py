"""The images that teach the head of `vidgen label --street`, and what is known about their pixels; see `street_head.py`.

Renders have exact labels. Footage is labeled only in part, so a lesson says for each pixel which classes it may have, as bits: an
unlabeled pixel of a dash camera is anything but the hood. DETR finds the objects, and SAM 2.1 outlines them.
"""

import functools
import hashlib
import itertools
import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch

from vidgen.labeling.street.classes import KNOWN, TABLE, channels_of, ids_of
from vidgen.labeling.street.markings import paint_contrast
from vidgen.labeling.street.network import work_size
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.media.imaging.areas import FIRST_OBJECT, connected_to
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.masks import blurred, grown, union
from vidgen.models.networks.frozen import IMAGENET_DEVIATION, IMAGENET_MEAN, normalized
from vidgen.models.weights import hub, sam


def any_of(*names: str) -> int:
    """The bits of some classes."""
    return sum(1 << channel for channel in channels_of(ids_of(*names)))


ANYTHING = (1 << len(KNOWN)) - 1
EGO, ASPHALT, PAINT = any_of("ego vehicle"), any_of("road"), any_of("lane marking")
ROAD = ASPHALT | PAINT
SKY = any_of("sky")
VEHICLE, CYCLIST = any_of("car", "truck", "bus"), any_of("rider", "bicycle", "motorcycle")
SIGNAL = any_of("traffic light", "traffic sign")
COUNTED = VEHICLE | CYCLIST | any_of("person")
CAMVID = (
    SKY,
    any_of("building", "wall"),
    any_of("pole"),
    ROAD,
    any_of("sidewalk"),
    any_of("vegetation", "terrain"),
    SIGNAL | any_of("building"),  # with the lettering of shops
    any_of("fence"),
    VEHICLE,
    any_of("person"),
    CYCLIST,
    ANYTHING,
)
DETECTED = {
    "car": any_of("car"),
    "truck": any_of("truck", "car"),  # COCO's trucks include vans and pickups
    "bus": any_of("bus"),
    "person": any_of("person", "rider"),
    "bicycle": any_of("bicycle"),
    "motorcycle": any_of("motorcycle"),
    "traffic light": any_of("traffic light"),
    "stop sign": any_of("traffic sign"),
}
EGO_REGIONS = ("hood", "mirror")
REGIONS = {
    "road": ROAD,
    "asphalt": ASPHALT,
    "sign": any_of("traffic sign"),
}
"""The regions of `street_head.txt` that are not simply the class of their name."""
DETECTOR, DETECTOR_REVISION = "facebook/detr-resnet-50", "1d5f47bd3bdd2c4bbfa585418ffe6da5028b4c0b"
POSSIBLE_SCORE, SURE_SCORE = 0.3, 0.85
PAINT_CONTRAST, ASPHALT_CONTRAST = 0.35, 0.18
"""Road with more contrast than the first is paint, and with less than the second is not."""
PAINT_BRIGHTNESS = 1.15
"""Times the mean of the road around it; between two shadows, plain asphalt has contrast too."""
HOOD_DOUBT_PIXELS, SKY_DOUBT_PIXELS, LARGE_VEHICLE_DOUBT_PIXELS = 5, 6, 30
SAME_SKY_LEVELS, SKY_EDGE_LEVELS = 12, 6
LOWEST_SKY = 0.62
"""Share of the height."""
FEWER_PATCHES = 20 * 28
"""For images without a street."""
FLOWER_STEP = 220


@dataclass
class Lesson:
    """An image at its work size.

    Attributes:
        source: the kind of footage.
        image: uint8 [H,W,3].
        allowed: int32 [H,W], a bit for each class that the pixel may have.
        objects: int32 [H,W], a number for each object; 0 where there is none, or none is known.
    """

    source: str
    image: np.ndarray
    allowed: np.ndarray
    objects: np.ndarray

    def narrow(self, where: np.ndarray, classes: int) -> None:
        """Allow only some classes in an area, where that contradicts nothing."""
        self.allowed[where & (self.allowed & classes > 0)] &= classes


@dataclass(frozen=True)
class Detection:
    """An object with COCO's name, and its box in pixels: left, top, right, bottom."""

    name: str
    score: float
    box: np.ndarray

    def area(self, size: tuple[int, ...], margin: int = 0) -> np.ndarray:
        """The box as a mask."""
        left, top, right, bottom = (np.rint(self.box) + margin * np.array([-1, -1, 1, 1])).clip(min=0).astype(int)
        mask = np.zeros(size[:2], bool)
        mask[top:bottom, left:right] = True
        return mask


def cached(folder: Path, image: np.ndarray, compute: Callable[[], np.ndarray]) -> np.ndarray:
    """A result for an image, which is computed only once."""
    file = folder / f"{hashlib.sha256(image.tobytes()).hexdigest()[:16]}.npy"
    if not file.exists():
        folder.mkdir(parents=True, exist_ok=True)
        np.save(file, compute())
    return np.load(file)


@functools.cache
def detector() -> Any:
    """DETR, which needs the package timm."""
    from transformers import DetrForObjectDetection

    return DetrForObjectDetection.from_pretrained(DETECTOR, revision=DETECTOR_REVISION).eval()


def detect(image: np.ndarray, cache: Path) -> list[Detection]:
    """Possible objects, the nearest last: those that stand lowest in the image."""

    @torch.no_grad()
    def table() -> np.ndarray:
        pixels = normalized(torch.tensor(image).permute(2, 0, 1)[None] / 255, IMAGENET_MEAN, IMAGENET_DEVIATION)
        found = detector()(pixels)
        scores = found.logits[0].softmax(1)[:, [detector().config.label2id[name] for name in DETECTED]]
        centers, sizes = found.pred_boxes[0].chunk(2, dim=1)
        return torch.cat([centers - sizes / 2, centers + sizes / 2, scores], dim=1).numpy()

    rows = cached(cache / "detr", image, table)
    boxes, scores = rows[:, :4] * np.tile(image.shape[1::-1], 2), rows[:, 4:]
    found = [Detection(list(DETECTED)[row.argmax()], float(row.sum()), box) for box, row in zip(boxes, scores, strict=True)]
    return sorted((one for one in found if one.score > POSSIBLE_SCORE), key=lambda one: one.box[3])


def outlines(image: np.ndarray, found: list[Detection], cache: Path) -> np.ndarray:
    """SAM's mask of each object, bool [N,H,W]."""

    def logits() -> np.ndarray:
        network = hub.load(hub.SAM)
        features = network.embed(image)
        corners = [(one.box.reshape(2, 2) / image.shape[1::-1]).tolist() for one in found]
        prompts = [[(*first, sam.TOP_LEFT), (*last, sam.BOTTOM_RIGHT)] for first, last in corners]
        return np.array([network.outline(features, prompt)[0].logits for prompt in prompts], np.float16)

    masks = (cv2.resize(one.astype(np.float32), image.shape[1::-1]) > 0 for one in cached(cache / "sam", image, logits))
    return np.array([mask & one.area(image.shape, 1) for mask, one in zip(masks, found, strict=True)])


def add_objects(lesson: Lesson, found: list[Detection], masks: Iterable[np.ndarray]) -> None:
    """Give outlined objects their class and number; near ones hide far ones."""
    before = lesson.allowed.copy()
    for number, (one, mask) in enumerate(zip(found, masks, strict=True), 1):
        classes = DETECTED[one.name]
        if one.name == "person":
            rides = any(other.name in ("bicycle", "motorcycle") and (other.area(mask.shape) & mask).any() for other in found)
            classes = classes if rides else any_of("person")
        fits = mask & (before & classes > 0)
        lesson.allowed[fits] = before[fits] & classes
        if classes & COUNTED:
            lesson.objects[fits] = number


def add_markings(lesson: Lesson) -> None:
    """Divide the road into asphalt and paint by its contrast. Its edges stay open: a curb is bright too."""
    contrast, road = paint_contrast(lesson.image), lesson.allowed == ROAD
    inner = cv2.erode(road.view(np.uint8), np.ones((5, 5), np.uint8)) > 0
    brightest_near = cv2.dilate(contrast, np.ones((7, 7), np.uint8))
    brightness = lesson.image[..., :2].mean(axis=2)
    road_around = blurred(brightness * road, len(road) / 12) / blurred(road, len(road) / 12).clip(min=1e-6)
    lesson.narrow(road & (brightness < PAINT_BRIGHTNESS * road_around), ASPHALT)
    lesson.narrow(inner & (contrast > PAINT_CONTRAST) & (contrast > brightest_near / 2), PAINT)
    lesson.narrow(road & (contrast < np.maximum(ASPHALT_CONTRAST, brightest_near / 3)), ASPHALT)


def cover(lesson: Lesson, random: np.random.Generator) -> None:
    """Paint a hood of any color, a time stamp or black bars over a lesson: the real ones are those of only four cars."""
    height, width = lesson.allowed.shape
    image, covered = lesson.image.copy(), np.zeros((height, width), np.uint8)
    kind = random.choice(["hood", "stamp", "bars"], p=[0.5, 0.3, 0.2])
    if kind == "hood":
        rows, columns = np.mgrid[:height, :width]
        top = height * (random.uniform(0.76, 0.92) + random.uniform(0.05, 0.4) * (columns / width - random.uniform(0.4, 0.6)) ** 2)
        covered[rows > top] = 1
        mirrored = image[(0.55 * height - 4 * (rows - top)).clip(0, height - 1).astype(int), columns]
        color = random.uniform(0, 160) * random.uniform(0.3, 1, 3) ** random.integers(2)
        gloss = random.uniform(0.1, 0.5)
        image[covered > 0] = ((1 - gloss) * color + gloss * cv2.GaussianBlur(mirrored, (0, 0), 2))[covered > 0]
    elif kind == "stamp":
        text = "20{:02}/{:02}/{:02} {:02}:{:02}:{:02} {}km/h".format(*random.integers(1, 30, 7))
        scale = random.uniform(0.4, 0.7)
        (length, tall), _ = cv2.getTextSize(text, cv2.FONT_HERSHEY_SIMPLEX, scale, 1)
        left, base = int(random.integers(width - length)), int(random.choice([tall + 6, height - 8, height - 16]))
        color = (255, 255, int(random.choice([0, 255])))
        cv2.putText(image, text, (left, base), cv2.FONT_HERSHEY_SIMPLEX, scale, color, 1, cv2.LINE_AA)
        covered[base - tall - 2 : base + 3, left : left + length] = 1
    else:
        bars, thickness = covered if random.random() < 0.5 else covered.T, random.integers(15, 50)
        bars[:thickness] = bars[-thickness:] = 1
        image[covered > 0] = 0
    lesson.image = image
    lesson.allowed[covered > 0] = EGO
    lesson.objects[covered > 0] = 0


def camvid_lessons(folder: Path, step: int) -> Iterator[Lesson]:
    """CamVid's test stills. Their terms allow only measuring."""
    for path in sorted((folder / "test").iterdir())[::step]:
        image = images.read_image(path)
        size = work_size(image.shape)
        classes = resize_labels(images.read_labels(folder / "testannot" / f"{path.stem}.png"), size)
        yield Lesson("camvid", resize_image(image, size), np.array(CAMVID, np.int32)[classes], np.zeros(size, np.int32))


def cityscapes_bits() -> np.ndarray:
    """Map the ids of Cityscapes to the classes that they allow."""
    bits = np.full(TABLE.num_classes, ANYTHING, np.int32)
    bits[list(KNOWN)] = 1 << np.arange(len(KNOWN))
    bits[list(ids_of("road"))] = ROAD
    return bits


def rendered_lessons(folder: Path) -> Iterator[Lesson]:
    """Read the results of `street_renders.py`."""
    for number, job in enumerate(json.loads((folder / "list.json").read_text(encoding="utf-8"))):
        (path,) = (folder / "annotations" / Path(job["output"]).stem).glob("images/*.png")
        image = images.read_image(path)
        size = work_size(image.shape)
        classes, objects = (
            resize_labels(images.read_labels(path.parents[1] / kind / path.name), size) for kind in ("labels", "instances")
        )
        objects = np.where(objects < FIRST_OBJECT, 0, objects).astype(np.int32)
        lesson = Lesson("renders", resize_image(image, size), cityscapes_bits()[classes], objects)
        if job["options"]["weather"] not in ("rain", "snow"):  # whose reflections and tracks look like paint
            add_markings(lesson)
        if number % 4 == 0:
            cover(lesson, np.random.default_rng(number))
        yield lesson


Region = tuple[str, np.ndarray]


def read_regions() -> Iterator[tuple[str, list[int], list[Region]]]:
    """Each file of `street_head.txt`, with its frames and regions; corners are in 0..1."""
    entries: list[tuple[str, list[int], list[Region]]] = []
    for line in Path(__file__).resolve().with_name("street_head.txt").read_text(encoding="utf-8").splitlines():
        name, *words = line.split()
        if name.endswith(":"):
            entries.append((name[:-1], [int(word) for word in words], []))
        elif name != "#":
            entries[-1][2].append((name, np.array([word.split(",") for word in words], float) / 100))
    yield from entries


def region_mask(name: str, corners: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """A region as bool [H,W]."""
    if name in ("hood", "mirror"):
        corners = np.vstack([corners, [(1, 1), (0, 1)] if name == "hood" else [(1, 0)]])
    elif len(corners) == 2:
        (left, top), (right, bottom) = corners
        corners = np.array([(left, top), (right, top), (right, bottom), (left, bottom)])
    return cv2.fillPoly(np.zeros(size, np.uint8), [np.rint(corners * size[::-1]).astype(np.int32)], (1,)) > 0


def road_lessons(folder: Path, cache: Path) -> Iterator[Lesson]:
    """Frames of dash cameras. A later frame of a clip is mirrored, and keeps the regions that stay: the car, and unchanged sky."""
    for name, indices, regions in read_regions():
        source = open_source(folder / name)
        frames = [source.read(index, index + 1)[0].pixels for index in indices]
        if name.startswith("country"):
            frames = [frame[: frame.shape[1] * 9 // 16] for frame in frames]
        size = work_size(frames[0].shape)
        first, masks = resize_image(frames[0].copy(), size), [(kind, region_mask(kind, corners, size)) for kind, corners in regions]
        yield road_lesson(first, [(kind, mask) for kind, mask in masks if kind != "later-truck"], cache)
        for frame in frames[1:]:
            mirrored = resize_image(frame[:, ::-1].copy(), size)
            unchanged = grown(cv2.absdiff(mirrored[:, ::-1].copy(), first).max(axis=2) < SAME_SKY_LEVELS, -SKY_DOUBT_PIXELS)
            staying = [(kind, mask) for kind, mask in masks if kind in EGO_REGIONS]
            staying += [(kind, mask & unchanged) for kind, mask in masks if kind == "sky"]
            staying += [("truck", mask) for kind, mask in masks if kind == "later-truck"]
            yield road_lesson(mirrored, [(kind, mask[:, ::-1]) for kind, mask in staying], cache)


def road_lesson(image: np.ndarray, regions: list[Region], cache: Path) -> Lesson:
    """One frame of a dash camera, from the masks of its regions and from its objects."""
    size = image.shape[:2]
    lesson = Lesson("roads", image, np.full(size, ANYTHING, np.int32), np.zeros(size, np.int32))
    ego = union((mask for kind, mask in regions if kind in EGO_REGIONS), size)
    lesson.narrow(grown(ego, -HOOD_DOUBT_PIXELS), EGO)
    lesson.narrow(~grown(ego, HOOD_DOUBT_PIXELS), ANYTHING & ~EGO)

    possible = [one for one in detect(image, cache) if ego[one.area(size, 1)].mean() < 0.5]
    found = [one for one in possible if one.score > SURE_SCORE]
    masks = outlines(image, found, cache) if found else []
    maybe_objects = union([*masks, *(one.area(size, 1) for one in possible if one.score <= SURE_SCORE)], size)
    for kind, mask in regions:
        if kind in ("truck", "bus"):
            is_inside = [one.name == kind and outline[mask].mean() > 0.5 for one, outline in zip(found, masks, strict=True)]
            lesson.narrow(union([mask, *itertools.compress(masks, is_inside)], size), any_of(kind))
            maybe_objects |= grown(mask, LARGE_VEHICLE_DOUBT_PIXELS)
        elif kind not in EGO_REGIONS:
            lesson.narrow(mask & ~maybe_objects, REGIONS.get(kind) or any_of(kind))
    lesson.narrow(~maybe_objects, ANYTHING & ~COUNTED)
    add_objects(lesson, found, masks)
    extend_sky(lesson)
    add_markings(lesson)
    return lesson


def extend_sky(lesson: Lesson) -> None:
    """Let the sky flow from its regions down to the skyline, through pixels without an edge."""
    change = cv2.morphologyEx(cv2.GaussianBlur(lesson.image, (0, 0), 0.6), cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    smooth = change.max(axis=2) < SKY_EDGE_LEVELS
    smooth[round(LOWEST_SKY * len(smooth)) :] = False
    # Narrow passages are closed, so that it does not leak through a gap in the skyline.
    reached = connected_to(lesson.allowed == SKY, grown(smooth & (lesson.allowed & SKY > 0), -2))
    lesson.narrow(grown(reached, 3), SKY)


def other_lessons(files: Iterable[Path]) -> Iterator[Lesson]:
    """Images without a street, so that not every floor or river is a road."""
    for path in files:
        image = open_source(path).read(0, 1)[0].pixels
        size = work_size(image.shape, FEWER_PATCHES)
        allowed = np.full(size, ANYTHING & ~(ROAD | EGO | any_of("sidewalk")), np.int32)
        yield Lesson("other", resize_image(image, size), allowed, np.zeros(size, np.int32))


def open_lessons(data: Path, renders: Path, no_streets: Iterable[Path], cache: Path) -> Iterator[Lesson]:
    """Yield only images whose terms allow commercial use."""
    yield from road_lessons(data / "roads", cache)
    yield from rendered_lessons(renders)
    yield from other_lessons([*sorted(data.glob("flowers/photos/*/*"))[::FLOWER_STEP], *no_streets])
