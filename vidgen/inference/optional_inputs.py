"""Makes an input of an ONNX graph optional, so that programs which do not know it keep working.

The graph pads the input with zeros to the size of the frame. If a program leaves it out, ONNX Runtime takes its initializer, which
is one pixel of zeros, and OpenVINO takes an empty tensor. The initializer is sparse, since OpenVINO ignores that kind. It would
turn an input with a dense one into a constant, which no program could feed.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np

from vidgen import durable

OPTIONAL = "surfaces"
_SIZED_LIKE = "labels"


def add_default(path: Path) -> None:
    """Change the graph in a file so that `OPTIONAL` is zero unless it is given."""
    import onnx
    from onnx.helper import make_node, make_sparse_tensor
    from onnx.numpy_helper import from_array

    model = onnx.load(path)
    graph = model.graph
    port = next(port for port in graph.input if port.name == OPTIONAL)
    _, channels, height, width = port.type.tensor_type.shape.dim
    height.dim_param, width.dim_param = f"{OPTIONAL}_height", f"{OPTIONAL}_width"
    values, indices = from_array(np.zeros(1, np.float32), OPTIONAL), from_array(np.zeros(1, np.int64))
    graph.sparse_initializer.append(make_sparse_tensor(values, indices, (1, channels.dim_value, 1, 1)))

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
