"""The mesh and the colors of each figure, which follow from a number, its *look*."""

import functools
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace

import cv2
import numpy as np

from vidgen.streets.drawing.rasterizer import simplify
from vidgen.streets.library import figures
from vidgen.streets.library.figures import AnimatedMesh, Piece

_BLACK, _NAVY, _DENIM, _GRAY, _LIGHT = (34, 35, 39), (36, 44, 66), (50, 64, 90), (78, 80, 84), (176, 178, 180)
_BEIGE, _OLIVE, _RED = (138, 124, 100), (58, 68, 46), (118, 32, 36)
_DYES = {
    Piece.TOP: (_BLACK, _BEIGE, _NAVY, _RED, _BLACK, _LIGHT, _OLIVE, _GRAY, _NAVY, _LIGHT, _DENIM),
    Piece.TROUSERS: (_DENIM, _BLACK, _NAVY, _BLACK, _DENIM, _GRAY, _BLACK),
    Piece.FRAME: (_BLACK, _LIGHT, _NAVY, _BLACK, _RED),
}
"""The square roots of reflectances, of 255. Figures take them in turn, so that neighbors differ."""
_FOLD_CONTRAST = 0.7
_FULL_DETAIL_PX, _MAX_HALVINGS = 256, 3
_CELL_PX = 1.4


def choose_look(kind: str, start: int, in_view: Iterable[int]) -> int:
    """Return the first look from a number on whose mesh is the rarest among those in view."""
    count = figures.count(kind)
    uses = Counter(look % count for look in in_view)
    return min(range(start, start + count), key=lambda look: uses[look % count])


def outfit_of(kind: str, look: int, height_px: float) -> AnimatedMesh:
    """Return a mesh in dyed clothes, with no more detail than it needs at some height."""
    halvings = int(np.clip(np.log2(_FULL_DETAIL_PX / height_px), 0, _MAX_HALVINGS))
    return _dress(kind, look, halvings)


@functools.lru_cache(160)
def _dress(kind: str, look: int, halvings: int) -> AnimatedMesh:
    mesh = _reduce(kind, look % figures.count(kind), halvings)
    atlas = mesh.atlas.copy()
    for piece, dyes in _DYES.items():
        if (rows := mesh.pieces == piece).any():
            gray = cv2.cvtColor(atlas[rows], cv2.COLOR_RGB2GRAY) + np.float32(1)
            folds = (gray / gray.mean()) ** _FOLD_CONTRAST
            atlas[rows] = cv2.merge([cv2.convertScaleAbs(folds, alpha=level) for level in dyes[look % len(dyes)]])
    return replace(mesh, atlas=atlas)


@functools.cache
def _reduce(kind: str, number: int, halvings: int) -> AnimatedMesh:
    """Shrink the atlas, and leave out triangles that are no larger than a pixel."""
    mesh = figures.mesh(kind, number)
    if not halvings:
        return mesh
    factor = 2**halvings
    atlas = cv2.resize(mesh.atlas, None, fx=1 / factor, fy=1 / factor, interpolation=cv2.INTER_AREA)
    pieces = cv2.resize(mesh.pieces[:, None], (1, len(atlas)), interpolation=cv2.INTER_NEAREST_EXACT)[:, 0]
    in_stride = mesh.points_at(phase=0, swing=1)  # at rest, the legs would merge into a skirt
    moved, is_kept = simplify(np.hstack([in_stride, *mesh.key_frames]), mesh.faces, _CELL_PX * factor / _FULL_DETAIL_PX)
    used, faces = np.unique(mesh.faces[is_kept], return_inverse=True)
    key_frames = np.stack(np.hsplit(moved[used, 3:], len(mesh.key_frames)))
    return AnimatedMesh(key_frames, mesh.normals[used], mesh.surface[used], faces.reshape(-1, 3).astype(np.int32), atlas, pieces)
