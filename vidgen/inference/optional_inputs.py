"""Makes inputs of an ONNX graph optional, so that programs which do not know them keep working.

In ONNX, an input that has an initializer may be left out. The default is one pixel of zeros, which the graph expands to the frame.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np

OPTIONAL = "surfaces"
_SIZE, _EXPANDED = f"{OPTIONAL}_size", f"{OPTIONAL}_expanded"
_SIZED_LIKE = "labels"


def with_default(path: Path) -> bytes:
    """Return the content of a graph in which `OPTIONAL` is zero unless it is given."""
    import onnx

    model = onnx.load(path)
    graph = model.graph
    port = next(port for port in graph.input if port.name == OPTIONAL)
    _, channels, height, width = port.type.tensor_type.shape.dim
    height.dim_param, width.dim_param = f"{OPTIONAL}_height", f"{OPTIONAL}_width"
    graph.initializer.append(onnx.numpy_helper.from_array(np.zeros((1, channels.dim_value, 1, 1), np.float32), OPTIONAL))

    for node in graph.node:
        node.input[:] = [_EXPANDED if name == OPTIONAL else name for name in node.input]
    graph.node.insert(0, onnx.helper.make_node("Shape", [_SIZED_LIKE], [_SIZE]))
    graph.node.insert(1, onnx.helper.make_node("Expand", [OPTIONAL, _SIZE], [_EXPANDED]))
    return model.SerializeToString()


def has_default(path: Path) -> bool:
    """Tell whether a file is a result of `with_default`."""
    return _EXPANDED.encode() in path.read_bytes()


def without_default(path: Path) -> bytes:
    """Return the content of a graph that requires `OPTIONAL`. OpenVINO would take its default for a constant."""
    import onnx

    model = onnx.load(path)
    for default in [tensor for tensor in model.graph.initializer if tensor.name == OPTIONAL]:
        model.graph.initializer.remove(default)
    return model.SerializeToString()
