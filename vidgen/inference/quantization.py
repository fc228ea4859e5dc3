"""Exported graphs whose wide convolutions compute in 8 bits, calibrated on frames that the model draws itself.

Warping, normalization, narrow layers and the last wide one stay in float32.
"""

import contextlib
import itertools
import logging
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from vidgen.errors import ConfigError
from vidgen.inference.backends import choice
from vidgen.inference.backends.graphs import GraphBackend
from vidgen.inference.graph import METADATA_KEY, GraphCard

_WIDE = 24
"""Convolutions with fewer channels on either side are not quantized."""

_Arrays = Mapping[str, np.ndarray]


def quantize(path: Path, video: Sequence[_Arrays]) -> GraphCard:
    """Replace a float32 graph by one in int8, and return its card.

    The first half of the video sets the range of every layer. All of its steps are then compared, each from the same state.

    Args:
        video: frames of real input from `Session.build`.

    Raises:
        ConfigError: the frames in int8 are too different.
    """
    import onnx
    from onnxruntime import quantization

    exact = GraphBackend(path, "onnxruntime")
    card = replace(exact.card, precision="int8")
    steps = itertools.chain(choice.probe_steps(exact), exact.steps(video[: -(-len(video) // 2)]))
    feeds = (exact.feeds(step.arrays, step.state, 0) for step in steps)

    class Reader(quantization.CalibrationDataReader):  # type: ignore[misc]
        def get_next(self) -> _Arrays | None:
            return next(feeds, None)

    def write(source: onnx.ModelProto, card: GraphCard) -> None:
        onnx.helper.set_model_props(source, {METADATA_KEY: card.to_json()})
        onnx.save(source, path)

    model = onnx.load(path)
    wide = {tensor.name for tensor in model.graph.initializer if len(tensor.dims) == 4 and min(tensor.dims[:2]) >= _WIDE}
    names = [node.name for node in model.graph.node if node.op_type == "Conv" and node.input[1] in wide]
    del names[-1:]  # the rounding of the last one shows as grain
    if not names:
        raise ConfigError(
            f"`precision` int8: this model has too few convolutions of {_WIDE} channels or more", hint="use `precision` fp32"
        )
    with tempfile.TemporaryDirectory(prefix="vidgen-int8-") as scratch, _without_advice():
        draft = Path(scratch) / "int8.onnx"
        # Weights of 7 bits cannot overflow the 16-bit sums of CPUs without VNNI.
        options = {"activation_type": quantization.QuantType.QUInt8, "per_channel": True, "reduce_range": True}
        quantization.quantize_static(path, draft, Reader(), op_types_to_quantize=["Conv"], nodes_to_quantize=names, **options)
        model = onnx.load(draft)
    write(model, card)
    rounded = GraphBackend(path, "onnxruntime")
    differences = [np.abs(rounded.step(step.arrays, step.state, 0)[0] - step.frame).mean() for step in exact.steps(video)]
    difference = float(np.max(differences))
    worst = float(np.max([difference, choice.compare(rounded).difference]))
    if not worst <= choice.LIMITS["int8"]:
        raise ConfigError(
            f"`precision` int8: changes the frames of this model by {worst:.3f} on average; the limit is {choice.LIMITS['int8']}",
            hint="use `precision` fp32",
        )
    card = replace(card, check=replace(card.check, real_difference=difference))
    write(model, card)
    return card


@contextlib.contextmanager
def _without_advice() -> Iterator[None]:
    """The quantizer logs advice for its own users to the root logger, and gives that a handler if it has none."""
    root, handler = logging.getLogger(), logging.NullHandler()

    def is_error(record: logging.LogRecord) -> bool:
        return record.levelno >= logging.ERROR

    root.addHandler(handler)
    root.addFilter(is_error)
    try:
        yield
    finally:
        root.removeFilter(is_error)
        root.removeHandler(handler)
