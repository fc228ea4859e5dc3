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

__version__ = "0.5.0.dev0"

_HOMES = {
    "Animation": "vidgen.animation.results",
    "Frame": "vidgen.media.frames",
    "Inputs": "vidgen.inference.model",
    "LabelTable": "vidgen.media.labels",
    "Labeling": "vidgen.labeling.clips",
    "Model": "vidgen.inference.model",
    "Options": "vidgen.inference.model",
    "Recipe": "vidgen.training.recipes",
    "Report": "vidgen.evaluation.report",
    "Session": "vidgen.inference.session",
    "Shape": "vidgen.animation.options",
    "SingleImageOptions": "vidgen.animation.options",
    "Steering": "vidgen.animation.cinemagraph.steering",
    "StreetModel": "vidgen.streets.translation.model",
    "StyleAssignment": "vidgen.inference.styles",
    "Translation": "vidgen.inference.model",
    "Walk": "vidgen.animation.options",
    "animate": "vidgen.animation.library",
    "choose": "vidgen.training.recipes",
    "edit": "vidgen.app.commands.edit_clip",
    "edit_image": "vidgen.animation.library",
    "evaluate": "vidgen.evaluation",
    "harmonize": "vidgen.animation.library",
    "label": "vidgen.labeling.clips",
    "load": "vidgen.inference.model",
    "open_drive": "vidgen.streets.own_drives",
    "paint": "vidgen.animation.library",
    "sample": "vidgen.animation.library",
    "street_like": "vidgen.streets.looks",
    "super_resolve": "vidgen.animation.library",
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
    from vidgen.animation.cinemagraph.steering import Steering
    from vidgen.animation.library import animate, edit_image, harmonize, paint, sample, super_resolve
    from vidgen.animation.options import Shape, SingleImageOptions, Walk
    from vidgen.animation.results import Animation
    from vidgen.app.commands.edit_clip import edit
    from vidgen.evaluation import evaluate
    from vidgen.evaluation.report import Report
    from vidgen.inference.model import Inputs, Model, Options, Translation, load
    from vidgen.inference.session import Session
    from vidgen.inference.styles import StyleAssignment
    from vidgen.labeling.clips import Labeling, label
    from vidgen.media.frames import Frame
    from vidgen.media.labels import LabelTable
    from vidgen.streets.looks import street_like
    from vidgen.streets.own_drives import open_drive
    from vidgen.streets.translation.model import StreetModel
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
