"""Makes an input of an ONNX graph optional, so that programs which do not know it keep working.

The graph pads the input with zeros to the size of the frame. If a program leaves it out, ONNX Runtime takes its initializer, which
is one pixel of zeros, and OpenVINO takes an empty tensor. OpenVINO's graph has no initializer, since it would turn the input into a
constant.

No single file serves both fully. ONNX Runtime lets a program leave out only three kinds of input. One has a dense initializer, and
OpenVINO cannot feed it. One has a sparse initializer, which onnx's shape inference rejects, and with it the full check and
quantization. One has the type `optional`, and OpenVINO lacks the operators that read it.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np

from vidgen import durable

OPTIONAL = "surfaces"
_SIZED_LIKE = "labels"


def add_default(path: Path, *, for_openvino: bool = False) -> None:
    """Change the graph in a file so that `OPTIONAL` is zero unless it is given."""
    import onnx
    from onnx.helper import make_node
    from onnx.numpy_helper import from_array

    model = onnx.load(path)
    graph = model.graph
    port = next(port for port in graph.input if port.name == OPTIONAL)
    _, channels, height, width = port.type.tensor_type.shape.dim
    height.dim_param, width.dim_param = f"{OPTIONAL}_height", f"{OPTIONAL}_width"
    if not for_openvino:
        graph.initializer.append(from_array(np.zeros((1, channels.dim_value, 1, 1), np.float32), OPTIONAL))

    wanted, given, missing, zeros, pads, padded = (
        f"{OPTIONAL}_{name}" for name in ("wanted", "given", "missing", "zeros", "pads", "padded")
    )
    for node in graph.node:
        node.input[:] = [padded if name == OPTIONAL else name for name in node.input]
    padding = [
        make_node("Shape", [_SIZED_LIKE], [wanted], start=-2),
        make_node("Shape", [OPTIONAL], [given], start=-2),
        make_node("Sub", [wanted, given], [missing]),
        make_node("Constant", [], [zeros], value_ints=[0] * 6),  # before all four axes, and after the first two
        make_node("Concat", [zeros, missing], [pads], axis=0),
        make_node("Pad", [OPTIONAL, pads], [padded]),
    ]
    for index, node in enumerate(padding):
        graph.node.insert(index, node)
    durable.write_bytes(path, model.SerializeToString())
