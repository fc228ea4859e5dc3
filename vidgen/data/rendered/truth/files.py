"""The files of the renderer's truth.

    ROOT/truth/swatches/NAME.png
    ROOT/truth/SPLIT/GROUP/glimpse-NUMBER.npz      the fields of `Glimpse`
    ROOT/truth/SPLIT/GROUP/portrait-NUMBER.npz     the fields of `Portrait`

Each folder appears whole or not at all, and depends only on the seed and on its own number.
"""

from __future__ import annotations

import io
import zipfile
import zlib
from collections.abc import Mapping
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from vidgen.data.rendered.shots import GeneratedShot
from vidgen.data.rendered.truth import glimpses
from vidgen.data.rendered.truth.glimpses import Glimpse
from vidgen.data.rendered.truth.portraits import Portrait, portrait
from vidgen.data.rendered.truth.swatches import swatches
from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.streets.library import Library
from vidgen.system import durable, progress
from vidgen.training.data import rendered_drives as files

FOLDER, SWATCHES = "truth", "swatches"
GROUPS_PER_DRIVE = 8
GLIMPSES_PER_GROUP, PORTRAITS_PER_GROUP = 8, 32
_FIRST_SHOT = 2**20
"""The roads of glimpses are numbered from here, so that they differ from those of the drives."""

Record = TypeVar("Record", Glimpse, Portrait)


def complete(root: Path, num_drives: int, seed: int, fixed: Mapping[str, Any], library: Library) -> dict[str, int]:
    """Write the truth that a data set still lacks. Returns the numbers of its glimpses and portraits.

    Args:
        fixed: the fields of `Drive` that the user has chosen.
    """
    num_groups = GROUPS_PER_DRIVE * num_drives
    folders = {number: root / FOLDER / files.split_of(number) / f"{number:05}" for number in range(num_groups)}
    missing = [number for number, folder in folders.items() if not folder.is_dir()]
    for number in progress.follow(missing, "rendering the truth", len(missing)):
        durable.write_folder(folders[number], _group(number, seed, fixed, library))
    if not (root / FOLDER / SWATCHES).is_dir():
        pictures = {f"{name}.png": images.encode_png(pixels) for name, pixels in swatches(library).items()}
        durable.write_folder(root / FOLDER / SWATCHES, pictures)
    names = [path.name for folder in folders.values() for path in folder.iterdir()]
    return {f"{kind}s": sum(name.startswith(kind) for name in names) for kind in ("glimpse", "portrait")}


def list_records(split: Path, kind: type[Record]) -> list[Path]:
    """List the glimpses or the portraits of a split."""
    return sorted(split.glob(f"[0-9]*/{kind.__name__.lower()}-*.npz"))


def read_record(path: Path, kind: type[Record]) -> Record:
    """Read a glimpse or a portrait.

    Raises:
        InputError: the file is damaged.
    """
    try:
        with np.load(path, allow_pickle=False) as arrays:
            return kind.read(arrays)
    except (OSError, EOFError, ValueError, KeyError, zipfile.BadZipFile, zlib.error) as error:
        raise InputError(
            f"{paths.display(path)}: is not a {kind.__name__.lower()} of a rendered data set ({error})",
            hint="delete the folder that holds it, and run the command that made the data set again",
        ) from error


def _group(number: int, seed: int, fixed: Mapping[str, Any], library: Library) -> dict[str, bytes]:
    shot = GeneratedShot.choose(seed, _FIRST_SHOT + number, glimpses.SIZE, None, fixed)
    of_glimpses, of_portraits = np.random.default_rng([seed, number]).spawn(2)
    records: list[Glimpse | Portrait] = [
        *glimpses.glimpses_of(shot.drive, shot.start / shot.drive.fps, GLIMPSES_PER_GROUP, of_glimpses),
        *(portrait(library, of_portraits) for _ in range(PORTRAITS_PER_GROUP)),
    ]
    return {f"{type(record).__name__.lower()}-{index:02}.npz": _encoded(record) for index, record in enumerate(records)}


def _encoded(record: Glimpse | Portrait) -> bytes:
    buffer = io.BytesIO()
    np.savez_compressed(buffer, **record._asdict())
    return buffer.getvalue()
