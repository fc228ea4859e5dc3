"""Keeps libraries from sending usage statistics to their makers, which they do by default."""

import importlib
import os
import sys
from typing import Any

_REPORTER = "openvino_telemetry"


def opt_out() -> None:
    """Tell ONNX Runtime and huggingface_hub not to report. Each reads this once, and others may be the first to load it."""
    os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
    os.environ.setdefault("HF_HUB_DISABLE_TELEMETRY", "1")


def import_openvino() -> Any:
    """OpenVINO, which reports every import unless it finds its reporting package missing.

    Raises:
        ImportError: it is not installed.
    """
    modules: dict[str, Any] = sys.modules
    is_hidden = modules.setdefault(_REPORTER, None) is None
    try:
        return importlib.import_module("openvino")
    finally:
        if is_hidden:
            modules.pop(_REPORTER, None)
