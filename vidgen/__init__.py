"""vidgen: translate segmentation, edge or pose videos into realistic ones, and measure their quality and stability.

Names are imported on first use, so `import vidgen` is fast.
"""

from __future__ import annotations

import importlib
import os
import warnings
from typing import TYPE_CHECKING, Any

from vidgen.system import cpus, shadowing, telemetry

cpus.settle()  # before torch is imported, which reads its settings once
telemetry.opt_out()
os.environ.setdefault("PYTORCH_ENABLE_MPS_FALLBACK", "1")  # before 2.13, torch has no gradient of a warp on Apple's GPUs
if _clash := shadowing.describe_hidden_flow():
    warnings.warn(_clash, RuntimeWarning, stacklevel=2)  # no error, since parts of vidgen work without it

__version__ = "0.4.0.dev0"

_HOMES = {
    "Animation": "vidgen.single_image.results",
    "Frame": "vidgen.media.frames",
    "Inputs": "vidgen.inference.model",
    "LabelTable": "vidgen.media.labels",
    "Labeling": "vidgen.labeling.clips",
    "Model": "vidgen.inference.model",
    "Options": "vidgen.inference.model",
    "Recipe": "vidgen.training.recipes",
    "Report": "vidgen.evaluation.report",
    "Session": "vidgen.inference.session",
    "Shape": "vidgen.single_image.options",
    "SingleImageOptions": "vidgen.single_image.options",
    "Steering": "vidgen.single_image.cinemagraph.steering",
    "StreetModel": "vidgen.inference.street.model",
    "StyleAssignment": "vidgen.inference.styles",
    "Translation": "vidgen.inference.model",
    "Walk": "vidgen.single_image.options",
    "animate": "vidgen.single_image.library",
    "choose": "vidgen.training.recipes",
    "edit": "vidgen.commands.edit_clip",
    "edit_image": "vidgen.single_image.library",
    "evaluate": "vidgen.evaluation",
    "harmonize": "vidgen.single_image.library",
    "label": "vidgen.labeling.clips",
    "load": "vidgen.inference.model",
    "open_drive": "vidgen.drives",
    "paint": "vidgen.single_image.library",
    "sample": "vidgen.single_image.library",
    "street_like": "vidgen.looks",
    "super_resolve": "vidgen.single_image.library",
    "train": "vidgen.training.train",
}

__all__ = [
    "Animation",
    "Frame",
    "Inputs",
    "LabelTable",
    "Labeling",
    "Model",
    "Options",
    "Recipe",
    "Report",
    "Session",
    "Shape",
    "SingleImageOptions",
    "Steering",
    "StreetModel",
    "StyleAssignment",
    "Translation",
    "Walk",
    "__version__",
    "animate",
    "choose",
    "edit",
    "edit_image",
    "evaluate",
    "harmonize",
    "label",
    "load",
    "open_drive",
    "paint",
    "sample",
    "street_like",
    "super_resolve",
    "train",
]

if TYPE_CHECKING:
    from vidgen.commands.edit_clip import edit
    from vidgen.drives import open_drive
    from vidgen.evaluation import evaluate
    from vidgen.evaluation.report import Report
    from vidgen.inference.model import Inputs, Model, Options, Translation, load
    from vidgen.inference.session import Session
    from vidgen.inference.street.model import StreetModel
    from vidgen.inference.styles import StyleAssignment
    from vidgen.labeling.clips import Labeling, label
    from vidgen.looks import street_like
    from vidgen.media.frames import Frame
    from vidgen.media.labels import LabelTable
    from vidgen.single_image.cinemagraph.steering import Steering
    from vidgen.single_image.library import animate, edit_image, harmonize, paint, sample, super_resolve
    from vidgen.single_image.options import Shape, SingleImageOptions, Walk
    from vidgen.single_image.results import Animation
    from vidgen.training.recipes import Recipe, choose
    from vidgen.training.train import train


def __getattr__(name: str) -> Any:
    if name == "nn":
        return importlib.import_module("vidgen.nn")
    if name not in _HOMES:
        raise AttributeError(f"module 'vidgen' has no attribute {name!r}")
    value = getattr(importlib.import_module(_HOMES[name]), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
