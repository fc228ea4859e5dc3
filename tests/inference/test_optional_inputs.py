"""A graph runs with and without its optional input, at any size."""

import functools

import numpy as np
import pytest

from vidgen.inference.backends.graphs import MAKERS, engine_version
from vidgen.inference.optional_inputs import add_default
from vidgen.system.telemetry import import_openvino

onnx = pytest.importorskip("onnx")
onnxruntime = pytest.importorskip("onnxruntime")

GRAPH = """<ir_version: 9, opset_import: ["": 20]>
step (int64[1,H,W] labels, float[1,3,H,W] surfaces) => (float[1,3,H,W] frame) { frame = Exp(surfaces) }"""


LABELS, SURFACES = np.zeros((1, 4, 6), np.int64), np.ones((1, 3, 4, 6), np.float32)


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "graph.onnx"
    onnx.save(onnx.parser.parse_model(GRAPH), path)
    return path


def assert_input_is_optional(run):
    np.testing.assert_allclose(run({"labels": LABELS})[0], np.exp(0 * SURFACES), rtol=1e-5)
    np.testing.assert_allclose(run({"labels": LABELS, "surfaces": SURFACES})[0], np.exp(SURFACES), rtol=1e-5)


@pytest.mark.parametrize("name", MAKERS)
def test_a_users_program_may_give_the_input_or_leave_it_out(file, name):
    if not engine_version(name):
        pytest.skip(f"{name} is not installed")
    add_default(file, for_openvino=name == "openvino")
    if name == "openvino":
        run = import_openvino().Core().compile_model(file, "CPU", {"INFERENCE_PRECISION_HINT": "f32"})
    else:
        run = functools.partial(onnxruntime.InferenceSession(file).run, None)
    assert_input_is_optional(run)
    assert len(MAKERS[name](file, "fp32", 1, None).inputs) == 2


@pytest.mark.long
def test_the_graph_passes_the_full_check_and_its_quantized_copy_keeps_the_default(file, tmp_path):
    from onnxruntime.quantization import quantize_dynamic

    add_default(file)
    onnx.checker.check_model(file, full_check=True)
    quantize_dynamic(file, tmp_path / "small.onnx")
    assert_input_is_optional(functools.partial(onnxruntime.InferenceSession(tmp_path / "small.onnx").run, None))
