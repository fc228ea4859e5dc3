"""Finds the black bars around a picture."""

import numpy as np

_BLACK_LEVELS = 20
"""Black is 16 in a video that was read with the wrong range."""
_NOISE_LEVELS = 4
_WHOLE_LINE, _BESIDE_WRITING = 0.95, 0.5
"""The shares of a bar's line that are black: at its inner edge, and where it holds a caption."""
_EDGE_PX = 8
"""Compression carries the picture this far into a bar."""
_MIN_PICTURE_SHARE = 0.2


def within_bars(brightest: np.ndarray) -> tuple[slice, slice]:
    """Return the rows and columns of the picture. A bar has one shade of black and ends in a straight edge, unlike a night sky.

    Args:
        brightest: the highest level that each pixel has in any channel of some frames, uint8 [H,W].
    """
    corners = brightest[[0, 0, -1, -1], [0, -1, 0, -1]]
    is_black = brightest <= min(int(corners.min()) + _NOISE_LEVELS, _BLACK_LEVELS)
    has_rows, has_columns = (is_black.mean(axis=axis) < _WHOLE_LINE for axis in (1, 0))
    if not (has_rows.any() and has_columns.any()):
        return slice(0, len(has_rows)), slice(0, len(has_columns))
    return _between(is_black[:, has_columns].mean(axis=1)), _between(is_black[has_rows].mean(axis=0))


def _between(black_shares: np.ndarray) -> slice:
    length = len(black_shares)
    start, stop = _depth(black_shares), length - _depth(black_shares[::-1])
    return slice(start, stop) if stop - start >= _MIN_PICTURE_SHARE * length else slice(0, length)


def _depth(black_shares: np.ndarray) -> int:
    depth = int(np.logical_and.accumulate(black_shares > _BESIDE_WRITING).sum())
    return depth if black_shares[:depth][-_EDGE_PX:].max(initial=0) > _WHOLE_LINE else 0
