"""A graph runs with and without its optional input, at any size."""

import numpy as np
import pytest

from vidgen.inference.backends.graphs import MAKERS, engine_version
from vidgen.inference.optional_inputs import with_default

onnx = pytest.importorskip("onnx")
onnxruntime = pytest.importorskip("onnxruntime")

GRAPH = """<ir_version: 9, opset_import: ["": 20]>
step (int64[1,H,W] labels, float[1,3,H,W] surfaces) => (float[1,3,H,W] frame) { frame = Exp(surfaces) }"""


def test_the_input_is_zero_unless_it_is_given(tmp_path):
    file = tmp_path / "graph.onnx"
    onnx.save(onnx.parser.parse_model(GRAPH), file)
    file.write_bytes(with_default(file))
    labels, surfaces = np.zeros((1, 4, 6), np.int64), np.ones((1, 3, 4, 6), np.float32)
    assert np.array_equal(onnxruntime.InferenceSession(file).run(None, {"labels": labels})[0], np.exp(0 * surfaces))
    for name in filter(engine_version, MAKERS):
        engine = MAKERS[name](file, "fp32", 1, None)
        assert len(engine.inputs) == 2
        assert np.allclose(engine.run({"labels": labels, "surfaces": surfaces})["frame"], np.e)
