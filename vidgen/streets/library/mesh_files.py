"""The files that `tools/street_library` writes: one for each mesh, so that a video reads only those that it shows."""

from pathlib import Path

import numpy as np
from safetensors.numpy import load

_FOLDER = Path(__file__).with_name("meshes")


def read(name: str) -> dict[str, np.ndarray]:
    """Read the arrays of one file."""
    return load((_FOLDER / f"{name.replace(' ', '-')}.safetensors").read_bytes())


def count(kind: str) -> int:
    """Count the numbered files of a kind."""
    return len(list(_FOLDER.glob(f"{kind}-*.safetensors")))
