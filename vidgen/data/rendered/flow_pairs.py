"""Pairs of rendered frames with their true flow, to train and evaluate flow estimators: as images, label maps and line art."""

import itertools
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np

from flow.files import read_flow
from flow.synthetic import KnownPair
from vidgen.data.rendered.pairs import Pair
from vidgen.data.rendered.shots import GeneratedShot
from vidgen.errors import InputError
from vidgen.inference.model import load
from vidgen.media import images, paths
from vidgen.media.imaging.conditions import canny_edges
from vidgen.media.labels import LabelTable
from vidgen.media.sampling import spread_over
from vidgen.system import progress
from vidgen.training.data import rendered_drives

_MOST_RENDERED_PAIRS = 1000
"""They are held in memory: 1.4 GB at 512x256."""
_SIZE = (256, 512)
_TRAINING_SEED, _HELD_OUT_SEED = 100_001, 100_000
"""Neither is the default seed of `vidgen data drive`, whose drives a training may also have."""


def training_pairs(num_drives: int, min_height: int, min_width: int) -> list[KnownPair]:
    """Render three pairs of each of some drives, in all looks, and large enough for crops of some size."""
    size = max(_SIZE[0], min_height), max(_SIZE[1], min_width)
    return [pair for _, pair in _pairs_of_drives(_TRAINING_SEED, num_drives, size, num_pairs=3)]


def held_out_pairs(num_drives: int) -> Iterator[tuple[str, KnownPair]]:
    """Render two pairs of each of some drives that no training has seen, in all looks and with the name of each."""
    return _pairs_of_drives(_HELD_OUT_SEED, num_drives, _SIZE, num_pairs=2)


def _pairs_of_drives(seed: int, num_drives: int, size: tuple[int, int], num_pairs: int) -> Iterator[tuple[str, KnownPair]]:
    if not num_drives:
        return
    street = load("street", device="cpu")
    assert street.table is not None
    for number in progress.follow(range(num_drives), "rendering drives", num_drives):
        shot = replace(GeneratedShot.choose(seed, number, size, None, {}), num_frames=num_pairs + 1)
        frames = ((frame, _looks_of(frame, street.table)) for frame in shot.render(street.library))
        for (_, before), (frame, now) in itertools.pairwise(frames):
            flow, is_visible = frame.flow.astype(np.float16), ~frame.is_occluded
            yield from ((look, KnownPair(now[look], before[look], flow, is_visible)) for look in now)


def _looks_of(frame: Pair, table: LabelTable) -> dict[str, np.ndarray]:
    """Return a frame as images, uint8 [H,W,3]: itself, its label map in the colors of the classes, and its Canny edges."""
    return {"frames": frame.image, "labels": table.colorize(frame.labels), "lines": np.dstack([canny_edges(frame.image)] * 3)}


def rendered_pairs(root: Path) -> list[KnownPair]:
    """Read pairs of consecutive frames from all over the training split of a data set of rendered drives.

    Raises:
        InputError: the folder holds no such data set, or a frame cannot be read.
    """
    split = root / "train"
    flow_files = sorted(split.glob("flow/*/[0-9]*.png"))
    if rendered_drives.options_of(root) is None or not flow_files:
        raise InputError(
            f"{paths.display(root)}: holds no rendered drives", hint="render some: vidgen data drive --pairs 30 -o FOLDER"
        )

    def read(flow_file: Path) -> KnownPair:
        drive, number = flow_file.parent.name, int(flow_file.stem)
        now, before = (images.read_image(split / "images" / drive / f"{each:05}.png") for each in (number, number - 1))
        is_visible = images.read_labels(split / "occlusion" / drive / flow_file.name) == 0
        return KnownPair(now, before, read_flow(flow_file)[0].permute(1, 2, 0).numpy().astype(np.float16), is_visible)

    chosen = spread_over(flow_files, _MOST_RENDERED_PAIRS)
    return [read(file) for file in progress.follow(chosen, f"reading {paths.display(root)}", len(chosen))]
