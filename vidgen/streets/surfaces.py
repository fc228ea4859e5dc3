"""Roads, facades, foliage and sky as textured planes that the camera passes.

A surface is covered by cards: bands of the ground, and vertical strips of upright classes. Each is cut from one photo and moves by
the homography of its plane. It is chosen for its *close-up*, the view in which it will reach the edge of the frame, so it keeps its
windows from far to near, and arrives sharp. Compare Mallya et al., "World-Consistent Video-to-Video Synthesis", ECCV 2020.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.imaging.conditions import resize_labels
from vidgen.streets.egomotion import Geometry, grid, transformed
from vidgen.streets.retrieval import Retrieval
from vidgen.streets.roles import Role
from vidgen.streets.settings import STREET
from vidgen.streets.textures import Texture, local_mean, scaling, tiled, warped

_CELL = 4
"""Cards are laid out on cells of this many pixels."""
_CLOSE_UP = (-0.5, 1.5)
"""Textures cover no more of a close-up than this, in frame widths."""


@dataclass
class _Card:
    """A textured plane.

    Attributes:
        close_up, first_close_up: the homography from the frame into the close-up, now and when the card was chosen.
        texels: from there into the texture.
        box: its extent in the frame, (left, top) and (right, bottom).
        points: where the frame shows it, [N,2].
    """

    photo: int
    texture: Texture
    close_up: np.ndarray
    first_close_up: np.ndarray
    texels: np.ndarray
    box: np.ndarray
    points: np.ndarray
    opacity: float
    frames_hidden: int = 0

    def inset(self, points: np.ndarray) -> np.ndarray:
        """How far points of the frame lie inside it; negative outside."""
        (x, y), ((left, top), (right, bottom)) = points.T, self.box
        return np.minimum(np.minimum(x - left, right - x), np.minimum(y - top, bottom - y))

    def has_texture(self, points: np.ndarray) -> np.ndarray:
        """Whether points of the frame lie on its texture, or so near that its mirror image does not show."""
        places = transformed(self.texels, transformed(self.close_up, points).clip(*_CLOSE_UP)) / self.texture.size
        return np.maximum(*np.abs(places - 0.5).T) < 0.6

    def move(self, step: np.ndarray, axis: int) -> None:
        """Follow a homography from the new frame into the previous one. Ends beyond the frame move as its visible ends do."""
        self.close_up = self.close_up @ step
        ends = np.tile(self.points[len(self.points) // 2], (2, 1))
        ends[:, axis] = self.box[:, axis].clip(self.points[:, axis].min(), self.points[:, axis].max())
        ahead = 2 * ends - transformed(step, ends)
        self.box[:, axis] += (ahead - transformed(step, ahead))[:, axis]


def _zoom(homography: np.ndarray, points: np.ndarray, axis: int) -> np.ndarray:
    """The enlargement of lengths along an axis in which depth does not change; negative behind the camera."""
    return homography[axis, axis] / (points @ homography[2, :2] + homography[2, 2] + 1e-9)


class Surface:
    """The cards of one class in one shot."""

    def __init__(self, label: int, retrieval: Retrieval) -> None:
        self._label, self._retrieval, self._role = label, retrieval, Role(retrieval.library.roles[label])
        self._axis = int(self._role == Role.GROUND)  # along which depth changes
        self._feather = STREET.feather[min(self._role, Role.FOLIAGE)]
        self._cards: list[_Card] = []

    def draw(self, canvas: np.ndarray, frame: Geometry) -> None:
        """Move on to the next frame, and paint the pixels of the class."""
        for card in self._cards:
            if self._role != Role.HOOD:
                card.move(frame.camera.homography(self._plane(frame, card.points)), self._axis)
            card.opacity = min(1.0, card.opacity + 1 / STREET.fade_frames)
            card.frames_hidden += 1
        self._cards = [card for card in self._cards if card.frames_hidden <= STREET.fade_frames]
        mask = (frame.labels == self._label).view(np.uint8)
        if not mask.any():
            return
        cells = cv2.dilate(mask, np.ones((3 * _CELL, 3 * _CELL), np.uint8))[::_CELL, ::_CELL] > 0
        points = (np.argwhere(cells)[:, ::-1] + 0.5) * _CELL / mask.shape[1]
        self._cover(frame, points)
        total = np.zeros(len(points), np.float32)
        for card, weight in zip(self._cards, self._weights(points), strict=True):
            if weight.any():
                card.points, card.frames_hidden = points[weight > 0], 0
                total += weight
                alpha = np.zeros(cells.shape, np.float32)
                alpha[cells] = np.divide(weight, total, out=np.ones_like(total), where=total > 0)
                _paint(canvas, card, alpha, mask)

    def _plane(self, frame: Geometry, points: np.ndarray) -> np.ndarray:
        """The plane through some points of the class. Walls may run along the street; foliage faces the camera."""
        if self._role == Role.GROUND:
            return frame.camera.ground
        if (stixels := frame.stixels.get(self._label)) is None:
            return np.zeros(3)
        x, middle = points[:, 0], float(points[:, 0].mean())
        disparity = stixels.take((x * len(stixels)).astype(int), mode="clip")
        mean, slope, offset = disparity.mean(), 0.0, middle - frame.camera.vanishing_point[0]
        if self._role == Role.WALL and abs(offset) > STREET.min_card:
            slope = np.clip(np.mean((x - middle) * disparity) / (x.var() + 1e-9), *sorted([0, mean / offset]))
        return np.array([slope, 0, mean - slope * middle])

    def _wanted_zoom(self, frame: Geometry, points: np.ndarray) -> np.ndarray:
        """How much points can grow before they leave the frame."""
        if self._role > Role.FOLIAGE:
            return np.ones(len(points))
        (x, y), (height, width) = frame.camera.vanishing_point, frame.labels.shape
        reach = np.maximum((points[:, 0] - x) / (1 - x), (x - points[:, 0]) / x)
        if self._role == Role.GROUND:
            along = (points[:, 1] - y) / (height / width - y)
        else:
            along = (y - points[:, 1]) / max(y, STREET.min_card)
            along /= STREET.card_span ** (1 if self._role == Role.WALL else 0.5)  # tops may leave first; floors repeat best
        lines = (points[:, self._axis] * width / _CELL).astype(int)
        farthest = np.zeros(lines.max() + 1)
        np.maximum.at(farthest, lines, along if self._axis else np.maximum(reach, along))
        return 1 / farthest[lines].clip(1 / STREET.max_zoom, 1)

    def _cover(self, frame: Geometry, points: np.ndarray) -> None:
        """Add cards, nearest first, wherever there is no sharp one."""
        wanted, is_open = self._wanted_zoom(frame, points), np.ones(len(points), bool)
        # Windows and markings that are near must not change in plain view; leaves may.
        limit = STREET.max_blur * (1 if self._role >= Role.FOLIAGE else np.sqrt(STREET.max_zoom / wanted))
        for card in self._cards:
            zoom = _zoom(card.close_up, points, 1 - self._axis)
            blur = np.minimum(wanted, STREET.card_span * _zoom(card.first_close_up, points, 1 - self._axis).clip(min=1)) / zoom
            is_unfit = ~card.has_texture(points) if self._role == Role.FOLIAGE else zoom > wanted * STREET.max_zoom
            is_open &= is_unfit | (card.inset(points) < -STREET.min_card) | (blur > limit) | (zoom < 0)
        opacity, least = 1 / STREET.fade_frames if self._cards else 1.0, (STREET.min_card * frame.labels.shape[1] / _CELL) ** 2
        while not self._cards or is_open.sum() > least:
            close_up, box, is_taken = self._next_piece(frame, points, wanted, is_open)
            if not self._cards or (is_taken & is_open).sum() > least / 2:
                self._cards.append(self._card(frame, close_up, box, points[is_taken], opacity))
            is_open &= ~is_taken

    def _next_piece(
        self, frame: Geometry, points: np.ndarray, wanted: np.ndarray, is_open: np.ndarray
    ) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """The close-up and the box of a card that begins at the nearest open point, and the points that it takes."""
        axis, center = self._axis, frame.camera.vanishing_point
        box = np.array([[-9.0, -9.0], [9.0, 9.0]])  # far beyond the frame
        if self._role > Role.FOLIAGE:
            return np.eye(3), box, np.ones(len(points), bool)
        offsets = points - center
        first = int(np.argmax(np.where(is_open, offsets[:, 1] if axis else np.abs(offsets[:, 0]), -np.inf)))
        side = 1 if offsets[first, 0] > 0 else -1
        outward = offsets[:, 1] if axis else side * offsets[:, 0]
        is_taken = outward <= outward[first]
        if axis and np.mean(np.abs(offsets[:, 0]) < offsets[:, 1] / 2) < 0.1:  # a sidewalk on each side
            is_taken &= side * offsets[:, 0] >= 0
            box[int(side < 0), 0] = center[0]
        is_near = is_taken & (outward >= outward[first] / STREET.card_span)
        plane = self._plane(frame, points[is_near])
        advance = (1 - 1 / wanted[is_near & is_open].min(initial=wanted[first])) / max(
            plane @ [*points[first], 1], STREET.min_disparity
        )
        close_up = np.eye(3) - advance * np.outer([*center, 1], plane)
        is_beyond = (wanted > STREET.card_span * _zoom(close_up, points, 1 - axis)) | (
            ~is_open & (outward < outward[is_open].min())
        )
        is_beyond |= STREET.card_span * (points @ plane[:2] + plane[2]) < plane @ [*points[first], 1]
        end = outward[is_taken & is_beyond].max(initial=0)
        is_taken &= outward > min(end, outward[first] - STREET.min_card)
        places, overlap = points[is_taken, axis], self._feather / 2
        box[:, axis] = places.min() - overlap, places.max() + overlap
        if wanted[first] < 1.05:  # it goes on beyond the frame, for turns and for reversing
            box[int(axis or side > 0), axis] += (axis or side) * np.ptp(box[:, axis]).clip(min=0.25)
        return close_up, box, is_taken

    def _card(self, frame: Geometry, close_up: np.ndarray, box: np.ndarray, points: np.ndarray, opacity: float) -> _Card:
        axis, center, (height, width) = self._axis, frame.camera.vanishing_point, frame.labels.shape
        labels = resize_labels(frame.labels, (-(-height // _CELL), -(-width // _CELL)))
        around = grid(*labels.shape).reshape(-1, 2)
        low, high = points.min(axis=0), points.max(axis=0)
        margin = np.where(np.arange(2) == axis, _CELL / width, 2 * STREET.min_card)
        is_near = ((around >= low - margin) & (around <= high + margin)).all(axis=1)
        offsets = transformed(close_up, around) - center
        is_near &= offsets[:, 1] > -center[1]  # or else photos would be enlarged to cover what leaves the frame early
        photo, affine = self._retrieval.surface(
            self._label, offsets[is_near], labels.ravel()[is_near], [card.photo for card in self._cards]
        )
        places = transformed(close_up, points).clip(*_CLOSE_UP)
        corner = np.floor((places.min(axis=0) - 2 * STREET.min_card) * width)
        size = np.ceil((places.max(axis=0) + 2 * STREET.min_card) * width - corner).astype(int)
        texels = scaling(width, -corner)
        plane = self._plane(frame, points) @ np.linalg.inv(texels @ close_up)
        pixels = self._cut(photo, affine @ scaling(1, -center) @ np.linalg.inv(texels), (size[1], size[0]), plane, width)
        return _Card(photo, Texture(pixels), close_up, close_up, texels, box, points, opacity)

    def _cut(self, photo: int, into_photo: np.ndarray, size: tuple[int, int], plane: np.ndarray, width: int) -> np.ndarray:
        """The class in a photo, in the video's light, and repeated along its plane where the photo shows something else."""
        (image, labels), color = self._retrieval.library.photo(photo), self._retrieval.color(self._label).astype(np.float32)
        into_photo = scaling(image.shape[1]) @ into_photo
        inside = cv2.erode(
            (labels == self._label).view(np.uint8), np.ones((3, 3), np.uint8), iterations=1 + 4 * (self._role == Role.SKY)
        )
        beyond = cv2.BORDER_REFLECT if self._role == Role.FOLIAGE else cv2.BORDER_CONSTANT  # leaves have no perspective
        known = warped(inside, into_photo, size, cv2.INTER_NEAREST, beyond) > 0
        if known.mean() < STREET.min_card:  # no photo has the class in this place: take it from where it is thickest
            thickest = cv2.minMaxLoc(cv2.distanceTransform(np.pad(inside, 1), cv2.DIST_L2, 3))[3]
            into_photo = scaling(1, thickest - transformed(into_photo, np.divide(size[::-1], 2))) @ into_photo
            known = warped(inside, into_photo, size, cv2.INTER_NEAREST, beyond) > 0
        if not known.any():
            return np.full((*size, 3), color, np.uint8)
        pixels = Texture(image).view(into_photo, size).astype(np.float32)
        if self._role > Role.FOLIAGE:
            pixels = cv2.medianBlur(pixels.astype(np.uint8), 3 | width // 25).astype(np.float32)  # no wires or lamps in the sky
            return cv2.convertScaleAbs(tiled(pixels, known, (), 1 + width // 50))
        if self._role == Role.GROUND:  # haze and vignetting would come toward the camera as stripes
            pixels *= (color + 1) / (local_mean(pixels, known, 2 * STREET.min_card * width) + 1)
        else:
            pixels *= ((color + 1) / np.add(cv2.mean(pixels, known.view(np.uint8))[:3], 1, dtype=np.float32)) ** STREET.relighting
        return cv2.convertScaleAbs(tiled(pixels, known, _shifts(known, plane, self._axis), 2 + round(self._feather * width / 4)))

    def _weights(self, points: np.ndarray) -> np.ndarray:
        """The share of each card at each point. Later cards lie on top, and the nearest opaque one goes on into gaps."""
        insets = np.stack([card.inset(points) for card in self._cards])
        opacities = np.array([[card.opacity] for card in self._cards])
        alphas = opacities * (insets / self._feather).clip(0, 1)
        uncovered = np.cumprod(1 - alphas[::-1], axis=0)[::-1]
        alphas[:-1] *= uncovered[1:]
        nearness = insets - 100 * (opacities < 1)
        nearest = (1 + (nearness - nearness.max(axis=0)) / self._feather).clip(min=0)
        return (alphas + uncovered[0] * nearest / nearest.sum(axis=0)).astype(np.float32)


def _shifts(known: np.ndarray, plane: np.ndarray, axis: int) -> list[np.ndarray]:
    """Steps by which a segment is repeated. Those across the axis of depth grow with disparity, which keeps the perspective."""
    counts = [known.sum(axis=1), known.sum(axis=0)]
    extents = [np.average(count, weights=count) for count in counts]
    middle = [np.average(np.arange(len(count)), weights=count) for count in counts[::-1]]
    across = np.outer(np.eye(3)[1 - axis], plane) * extents[1 - axis] / max(plane @ [*middle, 1], 1e-3)
    along = np.outer(np.eye(3)[axis], [0, 0, extents[axis]])
    steps = (0.7 * across, 1.5 * across, 0.3 * across, 0.7 * along, 3 * across, 1.5 * along)
    to_ground = [] if axis else [-0.15 * across]  # a gap at the foot takes the foot again, not the roof
    return [np.eye(3) + step for step in (*to_ground, *(sign * step for step in steps for sign in (1, -1)))]


def _paint(canvas: np.ndarray, card: _Card, alpha: np.ndarray, mask: np.ndarray) -> None:
    """Blend a card into the masked pixels of the canvas; `alpha` has one value per cell."""
    width = mask.shape[1]
    left, top = (card.points.min(axis=0) * width / _CELL - 1).clip(min=0).astype(int)
    right, bottom = (card.points.max(axis=0) * width / _CELL + 2).astype(int)
    box = np.s_[_CELL * top : _CELL * bottom, _CELL * left : _CELL * right]
    rows, columns = mask[box].shape
    pixels = card.texture.view(
        card.texels @ card.close_up @ scaling(1 / width, _CELL * np.array([left, top]) / width), (rows, columns)
    )
    alpha = cv2.resize(alpha[top:bottom, left:right], None, fx=_CELL, fy=_CELL)[:rows, :columns] * mask[box]
    canvas[box] = cv2.blendLinear(pixels, canvas[box], alpha, 1 - alpha)
