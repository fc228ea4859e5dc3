"""Draw label maps with a street model, and note which objects it draws. bench_street_hd.py also runs this file in other checkouts.

python tools/benchmarks/street_hd_videos.py MODEL MAPS.npz RESULT.npz
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

import numpy as np

import vidgen
from vidgen.media import labels

_PARENT = "vidgen" if Path(vidgen.__file__).with_name("vid2vid").is_dir() else "vidgen.models"
"""The generator lies elsewhere in earlier checkouts."""
catalog, fast, foreground = (
    import_module(f"{_PARENT}.vid2vid.generators.street_hd.{name}") for name in ("catalog", "fast", "foreground")
)
FOCAL_LENGTH = catalog.FOCAL_LENGTH
_SHADOW = 3
"""Its place among the maps of `Sprites`."""
_LAST_CITYSCAPES_ID = 34


class Video(NamedTuple):
    """Frames uint8 [T,H,W,3], and a row [frame, identity, pixels of the longer side] for each object that a frame shows.

    Attributes:
        is_drawn: where street-hd has drawn objects, bool [T,H,W] with its padding; empty for other models.
    """

    frames: np.ndarray
    objects: np.ndarray
    is_drawn: np.ndarray


@contextmanager
def drawn_outlines() -> Iterator[list[np.ndarray]]:
    """Collect where street-hd draws objects on one thread, by drawing them once more without their shadows."""
    masks, covered = [], fast.covered

    def noted(textures: Any, sprites: Any, surfaces: Any, image: Any, flow: Any) -> Any:
        maps = sprites.maps.clone()
        maps[:, _SHADOW] = 0
        masks.append(
            covered(textures, sprites._replace(maps=maps), surfaces, image.clone(), flow.clone()).opacity[0, 0].numpy() > 0.5
        )
        return covered(textures, sprites, surfaces, image, flow)

    with patch.object(fast, "covered", noted):
        yield masks


@contextmanager
def drawn_objects() -> Iterator[list[Any]]:
    """Collect the table of objects of each frame that street-hd draws on one thread."""
    tables, objects_of = [], foreground.objects_of

    def noted(table: Any, latent: Any) -> Any:
        tables.append(table)
        return objects_of(table, latent)

    with patch.object(foreground, "objects_of", noted):
        yield tables


def video_of(model: vidgen.Model, classes: np.ndarray, fps: float, annotations: Path | None = None, **options: Any) -> Video:
    """Translate maps of Cityscapes' ids. A street model paints lane markings only if the table has none."""
    table = labels.named("cityscapes_lanes" if classes.max() > _LAST_CITYSCAPES_ID else "cityscapes")
    translation, made = model.translate(classes, table=table, frame_rate=Fraction(fps), **options), []
    with drawn_objects() as tables, drawn_outlines() as masks:
        if annotations is None:
            made += translation
        else:
            translation.save(annotations.with_suffix(".mp4"), annotations=annotations, on_frame=lambda one: made.append(one.pixels))

    rows, edge = [], np.arctan(0.5 / FOCAL_LENGTH)
    for number, objects in enumerate(tables):
        is_drawn = (objects.is_drawn if hasattr(objects, "is_drawn") else objects.opacity)[0, :, 0].numpy() > 0
        angle, _, width, height = objects.box[0].numpy().T
        width, height = np.exp(width), np.exp(height)
        sides_px = np.maximum(width, height) * FOCAL_LENGTH * classes.shape[2]
        shows = is_drawn & (np.abs(angle) - width / 2 < edge)
        rows += [(number, *pair) for pair in zip(objects.identity[0, shows, 0].tolist(), sides_px[shows], strict=True)]
    return Video(np.stack(made), np.array(rows).reshape(-1, 3), np.array(masks))


if __name__ == "__main__":
    name, maps, result = sys.argv[1:]
    with np.load(maps) as given:
        np.savez(result, **video_of(vidgen.Model.load(name, threads=1), given["classes"], float(given["fps"]))._asdict())
