"""Graphs in int8 are calibrated on real input, stay close to torch, and say what they are."""

import logging

import numpy as np
import pytest
from toy_street import Street

from tests.exporting import NUM_LABELS, write_model
from vidgen.app.commands.bench import bench
from vidgen.app.commands.export import export
from vidgen.errors import ConfigError
from vidgen.inference.backends import choice
from vidgen.inference.graph import read_card
from vidgen.inference.model import Model
from vidgen.media.images import write_png

onnx = pytest.importorskip("onnx")
pytest.importorskip("onnxscript")
pytest.importorskip("onnxruntime")
pytestmark = pytest.mark.long
MAPS = [
    np.roll(np.kron(np.random.RandomState(0).randint(0, NUM_LABELS, (4, 6)), np.ones((8, 8))), t, 1).astype("u1") for t in range(4)
]


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def _folder(place, maps):
    place.mkdir()
    for index, labels in enumerate(maps):
        write_png(place / f"{index:03}.png", labels)
    return place


def _weights(folder, channels=24):
    generator = {"network": "resnet", "dropout": 0, "base_channels": channels, "num_blocks": 1, "norm": "none"}
    model = {"kind": "pix2pix", "generator": generator}
    return write_model(folder / "model.safetensors", model, {"labels": {"num_classes": NUM_LABELS}}, (32, 48))


def test_wide_layers_are_stored_in_8_bits_and_draw_nearly_the_same(tmp_path, caplog):
    weights, graph = _weights(tmp_path), tmp_path / "model.onnx"
    written = export(weights, graph, precision="int8", check_on=_folder(tmp_path / "maps", MAPS))
    assert not [record for record in caplog.records if record.name == "root" and record.levelno >= logging.WARNING]
    assert written["precision"] == read_card(graph).precision == "int8"
    assert 0 < written["difference_on_real_input"] < choice.LIMITS["int8"]
    kernels = [tensor.data_type for tensor in onnx.load(graph).graph.initializer if len(tensor.dims) == 4]
    assert set(kernels) == {onnx.TensorProto.INT8, onnx.TensorProto.FLOAT}
    there, here = Model.load(graph), Model.load(weights, device="cpu", precision="fp32")
    assert there.choice.precision == "int8"
    rounded, exact = (np.array(list(model.translate([maps.T.copy() for maps in MAPS])), float) for model in (there, here))
    assert np.abs(rounded - exact).mean() < 0.1 * exact.std()
    assert {(row["precision"], "failed" in row) for row in bench(graph, num_frames=1)["rows"]} == {("int8", False)}
    with pytest.raises(ConfigError, match="was exported in int8"):
        Model.load(graph, precision="fp32")


@pytest.mark.parametrize(
    ("name", "channels", "has_input", "message"),
    [
        ("model.onnx", 24, False, "needs input to calibrate on"),
        ("model.pt2", 24, True, "only for the formats onnx and openvino"),
        ("model.onnx", 4, True, "too few convolutions"),
        ("model.onnx", 24, True, "changes the frames of this model"),
    ],
)
def test_nothing_is_written_if_int8_does_not_work(name, channels, has_input, message, tmp_path, monkeypatch):
    monkeypatch.setitem(choice.LIMITS, "int8", 1e-7)
    maps = _folder(tmp_path / "maps", MAPS) if has_input else None
    with pytest.raises(ConfigError, match=message):
        export(_weights(tmp_path, channels), tmp_path / name, precision="int8", check_on=maps)
    assert not (tmp_path / name).exists()


@pytest.mark.slow
def test_the_sky_of_a_long_video_gets_no_grain(tmp_path):
    maps = [frame.labels for frame in Street(9, 128, 256).frames(40)]
    export("any", tmp_path / "model.onnx", precision="int8", check_on=_folder(tmp_path / "maps", maps[:8]))
    skies = [list(Model.load(path).translate(maps))[-1][:12, 110:150].astype(float) for path in (tmp_path / "model.onnx", "any")]
    rounded, exact = (np.abs(np.diff(sky, 2, axis=1)).mean() for sky in skies)
    assert rounded < 1.3 * exact
