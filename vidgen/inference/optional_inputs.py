"""Makes inputs of an ONNX graph optional, so that programs which do not know them keep working.

The graph pads such an input with zeros to the size of the frame. If a program leaves it out, ONNX Runtime takes its initializer,
which is one pixel of zeros, and OpenVINO takes an empty tensor.

No single file serves every program. ONNX Runtime lets a program leave out only three kinds of input. One has a dense initializer,
which OpenVINO turns into a constant that cannot be fed. One has a sparse initializer, which onnx's shape inference rejects, and
with it the full check and quantization. One has the type `optional`, and OpenVINO lacks the operators that read it.
"""

from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Any, Literal

import numpy as np

from vidgen.system import durable

Initializer = Literal["dense", "sparse", "none"]


def add_defaults(path: Path, names: Sequence[str], sized_like: str, initializer: Initializer = "dense") -> None:
    """Change the graph in a file so that some inputs are zero unless they are given.

    Args:
        names: inputs whose last two sides are either fixed, or those of the frame. The first has the frame's. Those with fixed
            sides count only if it is given, since OpenVINO fills them with whatever its memory held.
        sized_like: a required input of the frame's size.
    """
    import onnx
    from onnx.helper import make_sparse_tensor, tensor_dtype_to_np_dtype
    from onnx.numpy_helper import from_array

    model = onnx.load(path)
    graph = model.graph
    types = {port.name: port.type.tensor_type for port in graph.input}
    for node in graph.node:
        node.input[:] = [_filled(name) if name in names else name for name in node.input]

    filling = []
    for name in names:
        sides = types[name].shape.dim
        zeros = np.zeros([side.dim_value or 1 for side in sides], tensor_dtype_to_np_dtype(types[name].elem_type))
        zero = np.zeros(1, zeros.dtype)
        if sides[-1].dim_value:
            filling += _zero_unless_given(name, names[0], zero)
        else:
            sides[-2].dim_param, sides[-1].dim_param = f"{name}_height", f"{name}_width"
            filling += _padding(name, zeros.ndim, sized_like)
        if initializer == "dense":
            graph.initializer.append(from_array(zeros, name))
        elif initializer == "sparse":
            graph.sparse_initializer.append(
                make_sparse_tensor(from_array(zero, name), from_array(np.zeros(1, np.int64)), zeros.shape)
            )

    for index, node in enumerate(filling):
        graph.node.insert(index, node)
    durable.write_bytes(path, model.SerializeToString())


def without_initializers(path: Path, names: Collection[str]) -> bytes:
    """Return the graph of a file in a form in which OpenVINO can feed these inputs."""
    import onnx

    model = onnx.load(path)
    for tensor in [tensor for tensor in model.graph.initializer if tensor.name in names]:
        model.graph.initializer.remove(tensor)
    return bytes(model.SerializeToString())


def _filled(name: str) -> str:
    return f"{name}_filled"


def _padding(name: str, rank: int, sized_like: str) -> list[Any]:
    """Return the nodes that pad the last two sides of an input to those of another one."""
    from onnx.helper import make_node

    wanted, given, missing, zeros, pads = (f"{name}_{step}" for step in ("wanted", "given", "missing", "zeros", "pads"))
    return [
        make_node("Shape", [sized_like], [wanted], start=-2),
        make_node("Shape", [name], [given], start=-2),
        make_node("Sub", [wanted, given], [missing]),
        make_node("Constant", [], [zeros], value_ints=[0] * (2 * rank - 2)),  # before all axes, and after all but the last two
        make_node("Concat", [zeros, missing], [pads], axis=0),
        make_node("Pad", [name, pads], [_filled(name)]),
    ]


def _zero_unless_given(name: str, other: str, zero: np.ndarray) -> list[Any]:
    """Return the nodes that replace an input by zeros if another one is empty."""
    from onnx import TensorProto
    from onnx.helper import make_node
    from onnx.numpy_helper import from_array

    width, is_given, default = (f"{name}_{step}" for step in ("width_of_other", "is_given", "default"))
    return [
        make_node("Shape", [other], [width], start=-1),
        make_node("Cast", [width], [is_given], to=TensorProto.BOOL),
        make_node("Constant", [], [default], value=from_array(zero)),
        make_node("Where", [is_given, name, default], [_filled(name)]),
    ]
