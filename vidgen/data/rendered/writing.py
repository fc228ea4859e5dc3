"""Renders the drives that a data set still lacks."""

import itertools
import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import torch

from flow.files import write_flow
from vidgen.data.rendered.pairs import Pair
from vidgen.data.rendered.shots import GeneratedShot, LabeledShot
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.frames import list_sources, open_source
from vidgen.media.label_recognition import LabelReader
from vidgen.media.labels import LabelTable
from vidgen.media.places import table_path
from vidgen.streets.library import Library
from vidgen.system import durable, progress
from vidgen.training.data import rendered_drives as files

log = logging.getLogger(__name__)

Shot = GeneratedShot | LabeledShot
_MAX_FLOW_PX = 511
"""KITTI's format holds no more."""


def labeled_shots(folder: Path, table: LabelTable, size: tuple[int, int], seed: int) -> dict[str, LabeledShot]:
    """Open the label maps of each drive in a folder, by name.

    Raises:
        InputError: there are none, or a drive has a single frame.
    """
    shared_table = LabelTable.from_file(table_path(folder)) if table_path(folder).is_file() else None
    shots = {}
    for number, path in enumerate(list_sources(folder, nested=False)):
        maps, reader = open_source(path, kind="labels"), LabelReader(table, shared_table)
        if maps.count() < 2:
            raise InputError(f"{maps.name}: has one label map; expected the consecutive label maps of a driving video")
        reader.inspect(maps)
        shots[f"maps-{path.name}"] = LabeledShot(maps, reader, size, seed + number)
    return shots


def complete(root: Path, groups: Sequence[Mapping[str, Shot]], library: Library, table: LabelTable) -> dict[str, int]:
    """Write the missing drives of some groups, each of which is split by itself. Returns the numbers of drives and frames."""
    durable.write_json(root / files.TABLE_FILE, table.to_dict())
    drives = [(files.split_of(number), *item) for group in groups for number, item in enumerate(group.items())]
    missing = [(split, name, shot) for split, name, shot in drives if not files.is_written(root / split, name)]
    if len(missing) < len(drives):
        log.info("%d of %d clips are already rendered", len(drives) - len(missing), len(drives))

    num_done = itertools.count(1)
    with progress.task("rendering frames", sum(shot.num_frames for *_, shot in missing)) as update:

        def rendered(shot: Shot) -> Iterator[Pair]:
            for pair in shot.render(library):
                yield pair
                update(next(num_done))

        for split, name, shot in missing:
            _write_drive(root / split, name, rendered(shot))

    splits = [split for split, *_ in drives]
    return {"train": splits.count("train"), "val": splits.count("val"), "frames": sum(shot.num_frames for *_, shot in drives)}


def _write_drive(split: Path, name: str, pairs: Iterable[Pair]) -> None:
    """Write the frames and maps of a drive, one frame at a time."""
    with durable.together(), ExitStack() as stack:
        folders = {kind: stack.enter_context(durable.replacing(split / kind / name)) for kind in files.KINDS}
        for folder in folders.values():
            durable.operations.make_folder(folder)
        for number, pair in enumerate(pairs):
            file = f"{number:05}.png"
            maps = {"images": pair.image, "labels": pair.labels, "instances": pair.instances}
            if number:
                flow = pair.flow.clip(-_MAX_FLOW_PX, _MAX_FLOW_PX)
                maps["occlusion"] = np.uint8(255) * (pair.is_occluded | (flow != pair.flow).any(axis=2))
                write_flow(folders["flow"] / file, torch.from_numpy(flow).permute(2, 0, 1))
            for kind, pixels in maps.items():
                durable.operations.write(folders[kind] / file, images.encode_png(pixels, fast=True))
