"""The files of the renderer's truth.

    ROOT/truth/swatches/NAME.png
    ROOT/truth/SPLIT/GROUP/glimpse-NUMBER.npz      the fields of `TruthClip`
    ROOT/truth/SPLIT/GROUP/portrait-NUMBER.npz     the fields of `ObjectCrop`

Each folder appears whole or not at all, and depends only on the seed and on its own number.
"""

import io
import zipfile
import zlib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np

from vidgen.data.rendered.shots import GeneratedShot
from vidgen.data.rendered.truth import clips
from vidgen.data.rendered.truth.clips import TruthClip
from vidgen.data.rendered.truth.object_crops import ObjectCrop, object_crop
from vidgen.data.rendered.truth.texture_samples import texture_samples
from vidgen.errors import InputError
from vidgen.media import images, paths
from vidgen.streets.library import Library
from vidgen.system import durable, progress
from vidgen.training.data import rendered_drives as files

FOLDER, TEXTURE_SAMPLES = "truth", "swatches"
GROUPS_PER_DRIVE = 8
CLIPS_PER_GROUP, OBJECT_CROPS_PER_GROUP = 8, 32
_FIRST_SHOT = 2**20
"""The roads of clips are numbered from here, so that they differ from those of the drives."""

_PREFIXES = {TruthClip: "glimpse", ObjectCrop: "portrait"}
"""Of the names of their files."""


def complete(root: Path, num_drives: int, seed: int, fixed: Mapping[str, Any], library: Library) -> dict[str, int]:
    """Write the truth that a data set still lacks. Returns the numbers of its clips and object crops.

    Args:
        fixed: the fields of `Drive` that the user has chosen.
    """
    num_groups = GROUPS_PER_DRIVE * num_drives
    folders = {number: root / FOLDER / files.split_of(number) / f"{number:05}" for number in range(num_groups)}
    missing = [number for number, folder in folders.items() if not folder.is_dir()]
    for number in progress.follow(missing, "rendering the truth", len(missing)):
        durable.write_folder(folders[number], _group(number, seed, fixed, library))
    if not (root / FOLDER / TEXTURE_SAMPLES).is_dir():
        pictures = {f"{name}.png": images.encode_png(pixels) for name, pixels in texture_samples(library).items()}
        durable.write_folder(root / FOLDER / TEXTURE_SAMPLES, pictures)
    names = [path.name for folder in folders.values() for path in folder.iterdir()]
    return {f"{prefix}s": sum(name.startswith(prefix) for name in names) for prefix in _PREFIXES.values()}


def list_records[Record: (TruthClip, ObjectCrop)](split: Path, kind: type[Record]) -> list[Path]:
    """List the clips or the object crops of a split."""
    return sorted(split.glob(f"[0-9]*/{_PREFIXES[kind]}-*.npz"))


def read_record[Record: (TruthClip, ObjectCrop)](path: Path, kind: type[Record]) -> Record:
    """Read a clip or an object crop.

    Raises:
        InputError: the file is damaged.
    """
    try:
        with np.load(path, allow_pickle=False) as arrays:
            return kind.read(arrays)
    except (OSError, EOFError, ValueError, KeyError, zipfile.BadZipFile, zlib.error) as error:
        raise InputError(
            f"{paths.display(path)}: is no ground truth of a rendered data set ({error})",
            hint="delete the folder that holds it, and run the command that made the data set again",
        ) from error


def _group(number: int, seed: int, fixed: Mapping[str, Any], library: Library) -> dict[str, bytes]:
    shot = GeneratedShot.choose(seed, _FIRST_SHOT + number, clips.SIZE, None, fixed)
    of_clips, of_object_crops = np.random.default_rng([seed, number]).spawn(2)
    records: list[TruthClip | ObjectCrop] = [
        *clips.clips_of(shot.drive, shot.start / shot.drive.fps, CLIPS_PER_GROUP, of_clips),
        *(object_crop(library, of_object_crops) for _ in range(OBJECT_CROPS_PER_GROUP)),
    ]
    return {f"{_PREFIXES[type(record)]}-{index:02}.npz": _encoded(record) for index, record in enumerate(records)}


def _encoded(record: TruthClip | ObjectCrop) -> bytes:
    buffer = io.BytesIO()
    np.savez_compressed(buffer, **record._asdict())
    return buffer.getvalue()
