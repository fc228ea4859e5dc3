"""Contact sheets of results."""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.panels import add_caption

_CELL_HEIGHT, _CAPTIONED_CELL_HEIGHT = 128, 288
_GAP = 4


class Cell(NamedTuple):
    """A result, and what it was made of."""

    clip: Path
    style: Path | None
    seed: int
    output: str
    caption: str = ""


def write_sheet(path: Path, results: Sequence[Cell]) -> None:
    """Write a contact sheet, with a row for each input and a column for each variant. Videos are shown by their middle frame."""
    clips = list(dict.fromkeys(cell.clip for cell in results))
    columns = list(dict.fromkeys((cell.style, cell.seed, cell.caption) for cell in results))
    made = {(cell.clip, cell.style, cell.seed, cell.caption): Path(cell.output) for cell in results}
    rows: list[list[Path | None]] = [[clip, *(made.get((clip, *column)) for column in columns)] for clip in clips]
    first = next((image for row in rows for image in map(_middle, row) if image is not None), None)
    if first is None:
        return
    styles, _, captions = zip(*columns, strict=True)
    if any(styles):
        rows.insert(0, [None, *styles])
    height = _CAPTIONED_CELL_HEIGHT if any(captions) else _CELL_HEIGHT
    size = height, max(1, round(first.shape[1] * height / first.shape[0]))
    cells = [[_cell(_middle(file), size) for file in row] for row in rows]
    if any(captions):  # of streets, whose label ids would look black
        cells = [
            [add_caption(cell, caption, paths.display(clip.name)) for cell, caption in zip(row[1:], captions, strict=True)]
            for clip, row in zip(clips, cells, strict=True)
        ]
    images.write_png(path, np.vstack([np.hstack(row) for row in cells]))


def _middle(path: Path | None) -> np.ndarray | None:
    """Read the middle frame; None for a pipe, a result that failed, or an input that is no picture."""
    if path is None or paths.is_standard_input(path):
        return None
    try:
        source = open_source(path)
        place = source.count() // 2
        return source.read(place, place + 1)[0].pixels
    except InputError:
        return None


def _cell(image: np.ndarray | None, size: tuple[int, int]) -> np.ndarray:
    """The whole image, scaled to fit, on white with a margin."""
    cell = np.full((size[0] + 2 * _GAP, size[1] + 2 * _GAP, 3), 255, np.uint8)
    if image is not None:
        factor = min(size[0] / image.shape[0], size[1] / image.shape[1])
        height, width = (max(1, round(side * factor)) for side in image.shape[:2])
        top, left = (cell.shape[0] - height) // 2, (cell.shape[1] - width) // 2
        cell[top : top + height, left : left + width] = resize_image(image, (height, width))
    return cell
