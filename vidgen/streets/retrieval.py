"""Chooses photos and objects from a library by shape, place and light."""

from __future__ import annotations

import itertools
from collections import defaultdict, deque
from collections.abc import Sequence

import numpy as np

from vidgen.streets.coordinates import grid
from vidgen.streets.egomotion import Geometry
from vidgen.streets.figures import figure
from vidgen.streets.library import Library, cut_sides
from vidgen.streets.placement import log_aspect, overlaps, proposals
from vidgen.streets.roles import Role
from vidgen.streets.settings import STREET
from vidgen.streets.textures import tiled

_NUM_POINTS, _NEIGHBORS, _SHORTLIST = 64, 2, 256
# Affine maps around the vanishing point that are tried. Those of the ground keep the horizon; a shear is a step to the side.
_UPRIGHT = np.array(
    [
        [[scale, 0, right], [0, scale, down]]
        for scale, right, down in itertools.product((0.5, 0.7, 1, 1.3), np.linspace(-0.42, 0.42, 15), (-0.03, 0, 0.03))
    ]
)
_GROUND = np.array(
    [
        [[scale * width, scale * shear, 0], [0, scale, 0]]
        for scale, width, shear in itertools.product((0.7, 0.85, 1), (0.7, 1, 1.3), np.linspace(-0.9, 0.9, 7))
    ]
)


class Retrieval:
    """The choices for one video, all in the light of one photo.

    Args:
        first: the video's first frame.
        own: in training, the photo that shows it. That one gives the light, but neither it nor its neighbors are chosen.
    """

    def __init__(self, library: Library, first: Geometry, seed: int, own: int | None = None) -> None:
        self.library, self._random = library, np.random.default_rng(seed % 2**64)
        self._recent: dict[int, deque[int]] = defaultdict(lambda: deque(maxlen=3))
        lights = library.lights
        if own is None:
            offsets, labels = grid(*first.labels.shape)[::8, ::8] - first.camera.vanishing_point, first.labels[::8, ::8]
            unusual = np.abs(lights - np.quantile(lights, 0.7, axis=0)).mean(axis=(1, 2))  # the usual light is daylight
            fit = library.agreement(offsets.reshape(-1, 2), labels.ravel()) - STREET.light_weight * unusual
        light = lights[own if own is not None else np.argmax(fit + self._noise(len(library)))]
        distances = np.abs(lights - light).mean(axis=(1, 2))
        self._costs, self._exposures = STREET.light_weight * distances, (light - lights).mean(axis=1)
        if own is not None:
            self._costs[np.abs(np.arange(len(library)) // 2 - own // 2) <= _NEIGHBORS] += 10
        weights = (distances[:, None, None] + 0.1) ** -4 * np.isfinite(library.colors) + 1e-9
        self._colors = np.expm1(np.average(np.nan_to_num(library.colors, nan=np.log(50)), axis=0, weights=weights))

    def _noise(self, count: int) -> np.ndarray:
        return self._random.normal(0, STREET.variety, count)

    def color(self, label: int) -> np.ndarray:
        """The mean color of a class in the video's light, 0..255; dark gray if no photo shows it."""
        return self._colors[label]

    def cutout(self, exemplar: int | None) -> tuple[np.ndarray, np.ndarray]:
        """An object in the video's light, float32 [H,W,3] and filled to the corners, and its mask. None gives a `figure`."""
        if exemplar is None:
            return (pixels := figure(self._random)), np.ones(pixels.shape[:2], bool)
        library, photo = self.library, int(self.library.owners[exemplar])
        image, labels = library.photo(photo)
        left, top, right, bottom = np.rint(library.boxes[exemplar] * image.shape[1]).astype(int)
        inside = labels[top:bottom, left:right] == library.classes[exemplar]
        pixels = tiled(image[top:bottom, left:right].astype(np.float32), inside, (), 2)
        return pixels * np.exp(STREET.relighting * self._exposures[photo]), inside

    def surface(self, label: int, offsets: np.ndarray, labels: np.ndarray, in_view: Sequence[int]) -> tuple[int, np.ndarray]:
        """The photo for a piece of a surface, and the affine map [3,3] from offsets to positions in it.

        Args:
            offsets, labels: points on and around the piece, from the vanishing point [P,2], and their classes [P].
            in_view: the photos of the other pieces.
        """
        library, is_ground = self.library, self.library.roles[label] == Role.GROUND
        maps = _GROUND if is_ground else _UPRIGHT
        change = np.abs(np.log(np.linalg.det(maps[..., :2]))) + 2 * np.abs(maps[..., 2]).sum(axis=1) + np.abs(maps[:, 0, 1]) / 4
        costs = self._costs + self._noise(len(library)) + np.isnan(library.colors[:, label, 0])
        if is_ground:
            costs += STREET.clutter_weight * library.clutter[:, label]
            costs[list(in_view)] -= STREET.repeat_weight
        else:
            costs += STREET.repeat_weight * np.bincount(np.array(in_view, int) // 2, minlength=len(library) // 2).repeat(2)
        costs = costs + STREET.resize_weight * change[:, None]
        is_context = (labels != label) & (library.roles[labels] <= Role.SKY)
        for points, weight in ((labels == label, 1), (is_context, STREET.context_weight)):
            some = self._random.permutation(np.flatnonzero(points))[:_NUM_POINTS]
            costs -= weight * library.agreement(offsets[some] @ maps[..., :2].swapaxes(1, 2) + maps[:, None, :, 2], labels[some])
        best, photo = divmod(int(costs.argmin()), len(library))
        affine = np.vstack([maps[best], [0, 0, 1]])
        affine[:2, 2] += library.points[photo]
        return photo, affine

    def exemplar(
        self, label: int, box: np.ndarray, mask: np.ndarray, frame: Geometry, replaced: int | None = None
    ) -> tuple[int | None, np.ndarray]:
        """The object of the library for a mask in a box of pixels, if it has any of the class, and the box to draw it in.

        For traffic, that is the nearest object in the mask, including its hidden parts.

        Args:
            replaced: an object whose color it should have. That one is kept unless another is clearly better.
        """
        library, width, (middle, horizon) = self.library, frame.labels.shape[1], frame.camera.vanishing_point
        if label not in library.candidates:
            return None, box
        found, costs = self._shortlist(label, box, mask, frame, replaced)
        usual = STREET.aspects[int(library.is_person[label])]
        places = proposals(box, mask, usual, horizon * width) if library.roles[label] == Role.TRAFFIC else box[None]
        boxes, aside = library.boxes[found], places[:, ::2].mean(axis=1) / width - middle
        bearing = boxes[:, ::2].mean(axis=1) - library.points[library.owners[found], 0] - aside[:, None]
        stretch = log_aspect(boxes) - log_aspect(places)[:, None]
        # Traffic is about as high as the camera, and mostly points along the road: the farther aside, the wider it looks.
        too_low = (places[:, 1] - horizon * width).clip(min=0) / (places[:, 3] - places[:, 1])
        unusual = 2 * (log_aspect(places) - np.log(usual) - np.abs(aside)) ** 2 + too_low / 2
        costs = costs + STREET.resize_weight * (2 * np.abs(stretch) + 3 * np.abs(bearing) + unusual[:, None])
        costs -= overlaps(library.silhouettes[found], places, box, mask, ~frame.objects)
        place, best = divmod(int(costs.argmin()), len(found))
        self._recent[label].append(library.owners[found[best]] // 2)
        return int(found[best]), places[place]

    def _shortlist(
        self, label: int, box: np.ndarray, mask: np.ndarray, frame: Geometry, replaced: int | None
    ) -> tuple[np.ndarray, np.ndarray]:
        """The candidates that are worth fitting to a mask, and their costs for light, resolution and wholeness."""
        library, size, found = self.library, frame.labels.shape, self.library.candidates[label]
        is_traffic, owners = library.roles[label] == Role.TRAFFIC, library.owners[found]
        blur = np.log(STREET.max_zoom * (mask.sum() ** 0.5 + STREET.min_card * size[1]) / library.sides[found]).clip(min=0)
        cuts = (library.cuts[found] != (cut_sides(box, size) & ~is_traffic)).sum(axis=1)
        costs = self._costs[owners] / 2 + STREET.resize_weight * (0.75 * blur + cuts) + self._noise(len(found))
        if replaced is None:  # neighboring photos show the same objects
            costs += STREET.repeat_weight * (np.abs(owners[:, None] // 2 - list(self._recent[label])) <= _NEIGHBORS).any(axis=1)
        else:
            costs += np.abs(library.paints[found] - library.paints[replaced]).mean(axis=1)
            costs -= STREET.repeat_weight * (found == replaced)
        if not is_traffic:
            return found, costs + (library.roles[label] == Role.SIGN) * (found % 2)  # lettering must not be mirrored
        shapes = library.silhouettes[found] > 127
        costs += (shapes != (shapes.mean(axis=0) > 0.5)).mean(axis=(1, 2))  # odd ones are groups, or half hidden
        best = costs.argsort()[:_SHORTLIST]
        return found[best], costs[best]
