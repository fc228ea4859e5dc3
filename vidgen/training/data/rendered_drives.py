"""The files of a rendered data set. Reading its description does not import torch.

    ROOT/drives.json                        the options that it was made with
    ROOT/labels.table.json                  the classes
    ROOT/SPLIT/KIND/DRIVE/NUMBER.png        SPLIT is train or val, and KIND is one of `KINDS`

Flow and occlusion lead into the previous frame, so their numbers begin with 1.
"""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vidgen.errors import OutputError
from vidgen.media import paths
from vidgen.system import durable

DESCRIPTION, TABLE_FILE = "drives.json", "labels.table.json"
KINDS = ("images", "labels", "instances", "flow", "occlusion")
_FORMAT = "rendered drives 1"
_VALIDATION_PERIOD = 10


def split_of(number: int) -> str:
    """Return the split of a drive. It does not change when the data set grows, and two drives give one of each."""
    return "val" if number % _VALIDATION_PERIOD == 1 else "train"


def options_of(root: Path) -> dict[str, Any] | None:
    """Return the options of the rendered data set in a folder, or None if it holds none."""
    try:
        description = json.loads((root / DESCRIPTION).read_bytes())
    except OSError, ValueError:
        return None
    is_ours = isinstance(description, dict) and description.pop("format", None) == _FORMAT
    return description if is_ours else None


def begin(root: Path, options: Mapping[str, Any]) -> None:
    """Start a data set in an empty folder, or check that the one there can be continued.

    Raises:
        OutputError: the folder holds something else, or a data set with other options.
    """
    stored = options_of(root)
    if stored is None:
        if paths.list_folder(root):
            raise OutputError(
                f"{paths.display(root)}: the folder has other files, and was not changed", hint="choose another folder"
            )
        durable.write_json(root / DESCRIPTION, {"format": _FORMAT, **options})
        return
    for name in sorted({*stored, *options}):
        if stored.get(name) != options.get(name):
            how = f"with `{name}` {stored[name]}" if name in stored else f"without `{name}`"
            raise OutputError(
                f"{paths.display(root)}: this data set was made {how}", hint="use the same options, or another folder"
            )


def is_written(split: Path, name: str) -> bool:
    """Tell whether a drive is complete. Each of its folders appears whole or not at all."""
    return all((split / kind / name).is_dir() for kind in KINDS)
