"""A contact sheet of a data set."""

from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np

from vidgen.media import labels
from vidgen.media.frames import Frame, FrameSource
from vidgen.media.images import GRAY_LEVELS, write_png
from vidgen.media.imaging import conditions, edge_maps
from vidgen.media.labels import LabelTable
from vidgen.training.data import inspection
from vidgen.training.data.sequences import match_sequences
from vidgen.training.survey.folders import find_layouts

_THUMBNAIL_HEIGHT = 160


def write_preview(root: Path, out: Path, num_columns: int, *, of_edge_maps: bool) -> int:
    """Draw a row for each role and sequence over time, or for edge maps a row for each image with every step.

    Returns:
        the number of rows.
    """
    rows = []
    for layout in find_layouts(root):
        settings = layout.data
        found = match_sequences(settings)
        if not found.sequences:
            raise found.faults[0]
        if of_edge_maps:
            frames = [frame for sequence in found.sequences[:8] for frame in _sampled(sequence.target, num_columns)]
            rows += [np.concatenate(list(_edge_map_steps(frame.pixels)), axis=1) for frame in frames]
            continue
        for role in inspection.roles_of(settings, found.sequences):
            frames = [frame for source in role.sources[:4] for frame in _sampled(source, num_columns)]
            table = None if role.kind == "pictures" else _colors(frames)
            rows += [np.concatenate(list(_thumbnails(source, table, num_columns)), axis=1) for source in role.sources[:4]]
    width = max(row.shape[1] for row in rows)
    padded = [np.pad(row, ((2, 2), (0, width - row.shape[1]), (0, 0))) for row in rows]
    write_png(out, np.concatenate(padded))
    return len(rows)


def _edge_map_steps(image: np.ndarray) -> Iterator[np.ndarray]:
    """Thumbnails: the image, the strength of its edges, the result of each step, and the distances; strokes are dark."""
    size = (_THUMBNAIL_HEIGHT, max(1, round(image.shape[1] * _THUMBNAIL_HEIGHT / image.shape[0])))
    steps = edge_maps.edge_map_steps(image)
    grays = [255 - np.rint(255 * steps.strength).astype(np.uint8), *map(edge_maps.drawn, steps.masks.values())]
    mask = steps.drawing == 0
    grays.append(np.rint(255 * edge_maps.stroke_distance(mask)).astype(np.uint8) if mask.any() else np.full_like(grays[0], 255))
    for pixels in (image, *(np.repeat(gray[..., None], 3, axis=2) for gray in grays)):
        yield conditions.resize_image(pixels, size)


def _colors(frames: Sequence[Frame]) -> LabelTable:
    """A table with a color for every value in some label or instance maps."""
    if frames[0].pixels.ndim == 3 or not (frames[0].palette is None or frames[0].palette is GRAY_LEVELS):
        return labels.discover([frames])
    values = np.unique(np.concatenate([np.unique(frame.pixels) for frame in frames])).tolist()
    return LabelTable(tuple(map(str, values)), labels.distinct_colors(len(values)), tuple(values))


def _sampled(source: FrameSource, count: int) -> Iterator[Frame]:
    for index in np.linspace(0, source.count() - 1, count).round().astype(int).tolist():
        yield source.read(index, index + 1)[0]


def _thumbnails(source: FrameSource, table: LabelTable | None, num_columns: int) -> Iterator[np.ndarray]:
    height, width = source.size
    size = (_THUMBNAIL_HEIGHT, max(1, round(width * _THUMBNAIL_HEIGHT / height)))
    for frame in _sampled(source, num_columns):
        if table is None:
            yield conditions.resize_image(frame.pixels, size)
        else:
            yield table.colorize(conditions.resize_labels(table.read(frame), size))
