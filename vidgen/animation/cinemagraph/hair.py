"""Hair in the wind: waves run from the crown to the tips, and grow on their way.

The hair bends the frame around it only where that is plain. It comes to rest toward the face, the body, and every edge in
the background, so these keep their shape. A cut-out would tear them wherever its outline errs.
"""

from typing import NamedTuple

import cv2
import numpy as np

from vidgen.animation.cinemagraph.detection import snapped
from vidgen.animation.cinemagraph.grids import coordinates, extent, grid_size, sampled_sharply, smoothed, smoothstep, touched_cells
from vidgen.animation.cinemagraph.oscillation import Oscillation, random_amplitudes, traveling
from vidgen.animation.cinemagraph.wind import Wind
from vidgen.animation.images import resize_mask
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import closed, components, depth_inside, distance_to, nearest_filled, without_holes

_OUTLINE_CELLS, _CELLS = 480, 160
_PARTING_EXTENTS = 0.02
"""Locks and faces that are closer belong to one head."""
_CROWN_PERCENTILE = 5
"""The crown is the middle of the highest hair."""
_SCALP_HEADS, _FREE_HEADS = 0.3, 1.3
"""Between these distances from the crown, in widths of the head, hair goes from lying still to swinging fully."""
_STIFFNESS = 1.5
_LOOSE_HEADS, _MIN_LOOSE_SHARE = 1.0, 0.15
"""Hair hangs loose if this share of it is so far from the crown."""
_WAVES = {72: (0.035, 3.0), 36: (0.026, 1.4), 24: (0.01, 0.8)}
"""By period in frames: the amplitude at the tips and the length of a wave, both in widths of the head."""
_LOCK_HEADS, _LOCK_WAVES = 0.5, 0.2
"""Locks that are this far apart differ by about this share of a wave."""
_FACE_REST_HEADS, _EDGE_REST_HEADS = 0.2, 0.16
"""Over these distances from a face and from an edge, the motion dies down."""
_EDGE_LEVELS = 20
_WISP_EXTENTS, _REACH_EXTENTS = 0.02, 0.08
"""Outside the hair: how far edges are its own strands, and how far plain surroundings give way."""
_MAX_HEAD_EXTENTS = 0.4
"""In a close-up, hair swings as far as on a head of this width."""
_MIN_FACE_CELLS, _MIN_PIXELS = 50, 0.5
_MAX_STRENGTH = 2.5


class People(NamedTuple):
    """Masks, bool [H,W], of faces, and of all that is surely a person and not hair."""

    faces: np.ndarray
    bodies: np.ndarray


def hair_in(photo: np.ndarray, hair: np.ndarray, face: np.ndarray, being: np.ndarray) -> np.ndarray:
    """The outline of all hair, bool [H,W], from the probabilities [h,w] of hair, of a face, and of any part of a person."""
    rest = (1 - hair - face).clip(0)
    belief = snapped(
        np.dstack([hair, face, rest * being, rest * (1 - being)]), resize_image(photo, grid_size(photo.shape, _OUTLINE_CELLS))
    )
    is_hair = resize_mask(belief[..., 0] - belief[..., 1:].max(2), (photo.shape[0], photo.shape[1])) > 0
    return without_holes(is_hair, (_PARTING_EXTENTS * extent(photo.shape)) ** 2)


def is_loose(hair: np.ndarray, faces: np.ndarray) -> bool:
    """Whether some hair is long enough for its motion to show."""
    inside, ways, _ = _heads(hair, faces)
    return bool((np.hypot(*ways[inside].T) > _LOOSE_HEADS).mean() > _MIN_LOOSE_SHARE)


def _heads(hair: np.ndarray, faces: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """On a grid: the hair [h,w], the way from the nearest head's crown in its widths [h,w,2], and that width in extents [h,w]."""
    grid = grid_size(hair.shape, _CELLS)
    inside, places = touched_cells(hair, grid), coordinates(grid)
    heads = closed(inside | touched_cells(faces, grid), _PARTING_EXTENTS * extent(grid)) | inside
    is_crown, widths = np.zeros(grid, bool), np.zeros(grid, np.float32)
    for part in components(heads):
        own = places[part.window][part.mask]
        x, y = own[own[:, 1] <= np.percentile(own[:, 1], _CROWN_PERCENTILE)].mean(0).astype(int)
        is_crown[y, x] = True
        widths[part.window][part.mask] = 2 * depth_inside(part.mask).max()
    for face in components(touched_cells(faces, grid), _MIN_FACE_CELLS):  # heads that touch have a crown each
        left, top, right, _ = face.box.tolist()
        is_crown[max(0, top - round(_SCALP_HEADS * (right - left))), (left + right) // 2] = True
    widths = nearest_filled(widths, heads)
    return inside, (places - nearest_filled(places, is_crown)) / widths[..., None], widths / extent(grid)


def _freedom(photo: np.ndarray, hair: np.ndarray, people: People, head_extents: float) -> np.ndarray:
    """How freely each cell may move, 0..1, from the hair on a grid."""
    grid = hair.shape[0], hair.shape[1]
    outside_extents = distance_to(hair) / extent(grid)
    is_edge = cv2.morphologyEx(resize_mask(photo, grid), cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)).max(2) > _EDGE_LEVELS
    is_fixed = (is_edge & (outside_extents > _WISP_EXTENTS)) | (outside_extents > _REACH_EXTENTS)
    is_fixed |= touched_cells(people.bodies, grid) & ~hair
    faces = touched_cells(people.faces, grid)
    from_fixed, from_faces = ((distance_to(mask) - 1) / (head_extents * extent(grid)) for mask in (is_fixed, faces))
    return smoothstep(from_fixed / _EDGE_REST_HEADS) * smoothstep(from_faces / _FACE_REST_HEADS)


class Hair:
    """All hair of a mask, which is displaced across the way from its crown."""

    def __init__(self, photo: np.ndarray, mask: np.ndarray, people: People, wind: Wind, strength: float) -> None:
        inside, ways, widths = _heads(mask, people.faces)
        grid = inside.shape[0], inside.shape[1]
        widths = widths.clip(max=_MAX_HEAD_EXTENTS)
        head_extents = float(np.median(widths[inside]))
        lengths = np.hypot(*cv2.split(ways))
        growth = ((lengths - _SCALP_HEADS) / (_FREE_HEADS - _SCALP_HEADS)).clip(0, 1) ** _STIFFNESS
        pixels = min(strength, _MAX_STRENGTH) * growth * widths * extent(mask.shape)
        across = ways[..., ::-1] * (wind.direction, -wind.direction) / (lengths[..., None] + 1e-6)
        freedom = _freedom(photo, inside, people, head_extents)
        swings = smoothed(across * pixels[..., None], _PARTING_EXTENTS) * freedom[..., None]
        waves: dict[float, np.ndarray] = {}
        for period, (amplitude, length) in _WAVES.items():
            delays = _LOCK_WAVES * random_amplitudes(grid, max(1, _LOCK_HEADS * head_extents * extent(grid)), wind.random).real
            waves[period] = amplitude * swings * traveling(smoothed(lengths, _PARTING_EXTENTS) / length + delays)[..., None]
        self._offsets = Oscillation(waves, wind.num_frames)
        moves = resize_mask(np.abs(swings).max(2), (mask.shape[0], mask.shape[1])) > _MIN_PIXELS
        self._box = box_of(moves) or np.s_[:1, :1]
        self._moves = moves[self._box].astype(np.uint8)
        self._places = coordinates(self._moves.shape)

    def draw(self, frame: np.ndarray, time: float) -> None:
        """Warp the frame to a share of the loop."""
        offsets = resize_mask(self._offsets.at(time), (frame.shape[0], frame.shape[1]))[self._box]
        part = frame[self._box]
        cv2.copyTo(sampled_sharply(part, self._places - offsets), self._moves, part)
