"""Roads, facades, foliage and sky: each class is covered by cards, which move with the camera and are replaced when they blur."""

from __future__ import annotations

import cv2
import numpy as np

from vidgen.imaging.conditions import resize_labels
from vidgen.streets.coordinates import grid, scaling, transformed
from vidgen.streets.drawing import close_ups, segments, trim
from vidgen.streets.drawing.cards import CELL_PX, CLOSE_UP_EXTENT, Card, Y, shares_of, zoom_of
from vidgen.streets.drawing.close_ups import Piece
from vidgen.streets.library import materials
from vidgen.streets.library.retrieval import Retrieval
from vidgen.streets.planning.egomotion import Geometry
from vidgen.streets.roles import Role, where_class
from vidgen.streets.textures import Texture

_SEAMS = {Role.GROUND: 0.025, Role.WALL: 0.008}
_SOFT_SEAM = 0.03
"""Frame widths over which two cards blend; only houses meet at an edge."""
_FADE_FRAMES = 8
"""A new card fades in over this many frames."""
_KEEP_FRAMES = 8
"""A hidden card is kept for this many frames."""
_MAX_BLUR = 1.8
"""A card is replaced if a new one would have this many times its resolution."""
_MAX_ENLARGEMENT = {Role.WALL: 1.2, Role.FOLIAGE: 1.2, Role.GROUND: 1.8}
"""Beyond it, a card is cut from the photo's higher resolution. Motion blurs the ground anyway."""
_MAX_GAP = 0.04
"""Frame widths by which a card may go on beyond its box."""
_MIN_HOLE = 0.04
"""Frame widths. An open area smaller than a square of this side gets no card of its own."""
_CONTEXT = 0.08
"""Frame widths above and below a strip, or beside a band, whose classes help to choose its photo."""
_TEXTURE_MARGIN = 0.08
"""Frame widths around a piece that its texture also covers, since outlines change."""


class Surface:
    """The cards of one class in one shot."""

    def __init__(self, label: int, retrieval: Retrieval, *, for_lighting: bool = False) -> None:
        self._label = label
        self._retrieval = retrieval
        self._role = Role(retrieval.library.roles[label])
        self._depth_axis = close_ups.depth_axis_of(self._role)
        self._seam = _SEAMS.get(self._role, _SOFT_SEAM)
        self._has_material = for_lighting and self._role == Role.WALL
        self._cards: list[Card] = []

    def draw(self, canvas: np.ndarray, material: np.ndarray, cell_flow: np.ndarray, labels: np.ndarray, frame: Geometry) -> None:
        """Move on to the next frame, paint where `labels` have the class, and enter the motion of its cells in pixels."""
        self._advance(frame)
        mask = (labels == self._label).view(np.uint8)
        if not mask.any():
            return
        is_shown = cv2.dilate(mask, np.ones((3 * CELL_PX, 3 * CELL_PX), np.uint8))[::CELL_PX, ::CELL_PX] > 0
        cells = (cv2.findNonZero(is_shown.view(np.uint8)).reshape(-1, 2) + 0.5) * CELL_PX / mask.shape[1]
        is_inside = mask[::CELL_PX, ::CELL_PX] > 0
        self._cover(frame, cells)
        painted = np.zeros(len(cells), np.float32)
        for card, share in zip(self._cards, shares_of(self._cards, cells, self._seam), strict=True):
            if not share.any():
                continue
            card.cells = cells.compress(share > 0, axis=0)
            card.frames_hidden = 0
            painted += share
            cell_alpha = np.zeros(is_shown.shape, np.float32)
            cell_alpha[is_shown] = np.divide(share, painted, out=np.ones_like(painted), where=painted > 0)
            is_own = np.zeros_like(is_shown)
            is_own[is_shown] = share > 0
            card.paint(canvas, material, is_own, cell_alpha, mask)
            if card.last_step is not None:
                is_on_top = is_own & is_inside & (cell_alpha > 0.5)
                motion = card.flow_at(cells.compress(is_on_top[is_shown], axis=0))
                cell_flow.reshape(-1, 2)[np.flatnonzero(is_on_top)] = motion * mask.shape[1]

    def _plane(self, frame: Geometry, cells: np.ndarray) -> np.ndarray:
        return close_ups.plane_of(self._label, self._role, frame, cells)

    def _advance(self, frame: Geometry) -> None:
        for card in self._cards:
            if self._role != Role.HOOD:
                card.move(frame.camera.homography(self._plane(frame, card.cells)), self._depth_axis)
            card.opacity = min(1.0, card.opacity + 1 / _FADE_FRAMES)
            card.frames_hidden += 1
        self._cards = [card for card in self._cards if card.frames_hidden <= _KEEP_FRAMES]

    def _cover(self, frame: Geometry, cells: np.ndarray) -> None:
        """Add cards, nearest first, wherever there is no sharp one."""
        zooms = close_ups.remaining_zoom(self._role, frame, cells)
        is_open = np.ones(len(cells), bool)
        for card in self._cards:
            reached = np.flatnonzero(is_open & (card.inset(cells) >= -_MAX_GAP))
            if len(reached):
                is_open[reached] = ~self._serves(card, cells.take(reached, axis=0), zooms[reached])
        opacity = 1 / _FADE_FRAMES if self._cards else 1.0
        min_cells = (_MIN_HOLE * frame.labels.shape[1] / CELL_PX) ** 2
        while not self._cards or is_open.sum() > min_cells:
            piece = close_ups.next_piece(self._label, self._role, frame, cells, zooms, is_open, self._seam)
            if not self._cards or (piece.is_taken & is_open).sum() > min_cells / 2:
                self._cards.append(self._new_card(frame, piece, cells[piece.is_taken], opacity))
            is_open &= ~piece.is_taken

    def _serves(self, card: Card, cells: np.ndarray, zooms: np.ndarray) -> np.ndarray:
        """Whether a card has a texture for each cell that is sharp enough."""
        zoom = zoom_of(card.close_up, cells, self._depth_axis)
        first_zoom = zoom_of(card.first_close_up, cells, self._depth_axis).clip(min=1)
        blur = np.minimum(zooms, close_ups.DEPTH_SPAN * first_zoom) / zoom
        # Windows and markings that are near must not change in plain view; leaves may.
        patience = np.sqrt(close_ups.MAX_ZOOM / zooms) if self._role in (Role.GROUND, Role.WALL) else 1
        is_sharp = (blur <= _MAX_BLUR * patience) & (zoom >= 0)
        has_texture = card.has_texture(cells) if self._role == Role.FOLIAGE else zoom <= zooms * close_ups.MAX_ZOOM
        return is_sharp & has_texture

    def _new_card(self, frame: Geometry, piece: Piece, cells: np.ndarray, opacity: float) -> Card:
        """Cut the texture of a piece from a photo, in the video's light, and complete what the photo lacks."""
        width = frame.labels.shape[1]
        plane = self._plane(frame, cells)
        photo, into_photo = self._choose_photo(frame, piece, cells, plane)
        into_texture_px, size = self._texture_layout(piece, cells, width)

        image, photo_labels = self._retrieval.library.photo(photo)
        texture_to_offsets = scaling(1, -frame.camera.vanishing_point) @ np.linalg.inv(into_texture_px)
        into_photo_px = scaling(image.shape[1]) @ into_photo @ texture_to_offsets
        into_photo_px, known = segments.locate(self._segment(photo, photo_labels), self._role, into_photo_px, size)
        pixels = self._view(photo, image, into_photo_px, size)

        pixels = self._retrieval.light.relit_surface(pixels, photo)
        color = self._retrieval.light.color(self._label)
        plane_px = plane @ np.linalg.inv(into_texture_px @ piece.close_up)
        pixels = segments.completed(pixels, known, self._role, color, plane_px, self._seam, width)
        texture = Texture(pixels, is_crisp=self._role == Role.WALL, has_lettering=self._role == Role.WALL)
        card = Card(photo, texture, piece.close_up, piece.close_up, into_texture_px, piece.box, cells, opacity)
        if self._has_material:
            stored = self._retrieval.library.material(photo)
            if stored is None or not known.any():
                material = np.tile(materials.of_plane(plane, frame.camera.vanishing_point), (*size, 1))
            else:
                material = segments.repeat(
                    Texture(stored).view(into_photo_px, size), known, self._role, plane_px, self._seam * width
                )
            card.material = Texture(material, has_lettering=True)
        return card

    def _view(self, photo: int, image: np.ndarray, into_photo_px: np.ndarray, size: tuple[int, int]) -> np.ndarray:
        """Sample a photo's image, or its detail if the image would be enlarged."""
        enlargement = abs(np.linalg.det(into_photo_px[:2, :2])) ** -0.5
        needs_detail = enlargement > _MAX_ENLARGEMENT.get(self._role, np.inf)
        if needs_detail and (detail := self._retrieval.library.detail(photo)) is not None:
            into_photo_px = scaling(detail.shape[1] / image.shape[1]) @ into_photo_px
            image = detail
        return Texture(image, is_crisp=self._role == Role.WALL).view(into_photo_px, size)

    def _segment(self, photo: int, photo_labels: np.ndarray) -> np.ndarray:
        """Return the part of a photo that may become texture. Its curbs may not, since the video has them elsewhere."""
        library, segment = self._retrieval.library, photo_labels == self._label
        if self._role != Role.GROUND:
            return segment
        is_road = library.is_kind_of("road")
        other_level = where_class(photo_labels, (library.roles == Role.GROUND) & (is_road != is_road[self._label]))
        return trim.without_curbs(segment, other_level, library.photos.vanishing_points[photo, Y])

    def _choose_photo(self, frame: Geometry, piece: Piece, cells: np.ndarray, plane: np.ndarray) -> tuple[int, np.ndarray]:
        """A photo that resembles the piece's close-up, and the homography into it from offsets in that."""
        offsets, labels = self._surroundings(frame, piece.close_up, cells)
        by_offsets = plane @ np.linalg.inv(piece.close_up) @ scaling(1, frame.camera.vanishing_point)
        return self._retrieval.surface(self._label, offsets, labels, by_offsets, [card.photo for card in self._cards])

    def _texture_layout(self, piece: Piece, cells: np.ndarray, width: int) -> tuple[np.ndarray, tuple[int, int]]:
        """The homography from the close-up into a texture that covers the piece with a margin, and its (height, width)."""
        in_close_up = transformed(piece.close_up, cells)
        if self._role == Role.WALL:  # what a turn brings into view would be a repetition otherwise
            in_close_up = np.vstack([in_close_up, np.add(in_close_up, (piece.overhang, 0))])
        in_close_up = in_close_up.clip(*CLOSE_UP_EXTENT)
        corner_px = np.floor((in_close_up.min(axis=0) - _TEXTURE_MARGIN) * width)
        columns, rows = np.ceil((in_close_up.max(axis=0) + _TEXTURE_MARGIN) * width - corner_px).astype(int)
        return scaling(width, -corner_px), (rows, columns)

    def _surroundings(self, frame: Geometry, close_up: np.ndarray, cells: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Points on and around a piece, as offsets from the vanishing point in its close-up [P,2], and their classes [P]."""
        height, width = frame.labels.shape
        center = frame.camera.vanishing_point
        labels = resize_labels(frame.labels, (-(-height // CELL_PX), -(-width // CELL_PX)))
        positions = grid(*labels.shape).reshape(-1, 2)
        margin = np.full(2, _CONTEXT)
        margin[self._depth_axis] = CELL_PX / width
        is_near = ((positions >= cells.min(axis=0) - margin) & (positions <= cells.max(axis=0) + margin)).all(axis=1)
        offsets = transformed(close_up, positions) - center
        is_near &= offsets[:, Y] > -center[Y]  # or else photos would be enlarged to cover what leaves the frame early
        return offsets[is_near], labels.ravel()[is_near]
