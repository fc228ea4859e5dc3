"""A graph with an optional input passes onnx's tools, and runs with and without that input."""

from pathlib import Path

import numpy as np
import pytest

from vidgen.inference.optional_inputs import add_default
from vidgen.system.telemetry import import_openvino

onnx = pytest.importorskip("onnx")
GRAPH = """<ir_version: 9, opset_import: ["": 20]>
step (int64[1,H,W] labels, float[1,3,H,W] surfaces) => (float[1,3,H,W] frame) { frame = Exp(surfaces) }"""
WITHOUT = {"labels": np.zeros((1, 4, 6), np.int64)}
WITH = {**WITHOUT, "surfaces": np.ones((1, 3, 4, 6), np.float32)}


def graph(folder: Path, **options: bool) -> Path:
    onnx.save(onnx.parser.parse_model(GRAPH), folder / "step.onnx")
    add_default(folder / "step.onnx", **options)
    return folder / "step.onnx"


def test_it_is_checked_and_quantized_and_stays_optional(tmp_path: Path) -> None:
    onnxruntime, quantization = pytest.importorskip("onnxruntime"), pytest.importorskip("onnxruntime.quantization")
    file, small = graph(tmp_path), tmp_path / "small.onnx"
    onnx.checker.check_model(file, full_check=True)
    quantization.quantize_dynamic(file, small)
    for session in map(onnxruntime.InferenceSession, (file, small)):
        assert np.array_equal(session.run(None, WITHOUT)[0], WITH["surfaces"])
        assert np.allclose(session.run(None, WITH)[0], np.e)


@pytest.mark.parametrize(("for_openvino", "feeds", "expected"), [(False, WITHOUT, 1), (True, WITHOUT, 1), (True, WITH, np.e)])
def test_openvino_runs_both_forms_and_feeds_its_own(tmp_path: Path, for_openvino: bool, feeds: dict, expected: float) -> None:
    try:
        core = import_openvino().Core()
    except ImportError:
        pytest.skip("needs OpenVINO")
    frame = core.compile_model(graph(tmp_path, for_openvino=for_openvino), "CPU")(feeds)[0]
    assert frame == pytest.approx(np.full((1, 3, 4, 6), expected), abs=0.02)
