"""The parts that a package needs from one above or beside it. It asks for them by name, and imports them only then."""

import pkgutil
from typing import Any, Literal

Name = Literal[
    "street model", "street network", "street library", "scene file", "canvas clips", "canvases", "ground truth", "evaluate"
]

_HOMES: dict[Name, str] = {
    # For `inference`: what a model file becomes if it keeps photos of streets.
    "street model": "vidgen.streets.translation.model:StreetModel",
    "street library": "vidgen.streets.library:Library",
    # For `inference`: what a model becomes if its generator is that of street-hd.
    "street network": "vidgen.streets.network.model:NetworkModel",
    # For `streets`: the true scene of a generated drive.
    "scene file": "vidgen.data.drives.scene_file:scene_beside",
    # For `training`: the clips that the street renderer makes.
    "canvas clips": "vidgen.data.canvases.clips:paint_clips",
    "canvases": "vidgen.data.canvases.photo_pairs:Canvases",
    "ground truth": "vidgen.data.rendered.truth.source:TruthSource",
    # For `training`: the scores of a finished run.
    "evaluate": "vidgen.evaluation:evaluate",
}


def find(name: Name) -> Any:
    """Import the class or function that is registered under a name."""
    return pkgutil.resolve_name(_HOMES[name])
