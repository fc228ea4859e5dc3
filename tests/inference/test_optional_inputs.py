"""A graph with an optional input passes onnx's tools, and runs with and without that input."""

from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.paired_scenes import gray, panning, write_pairs
from tests.stored import run
from vidgen.inference.backends.graphs import ENGINES, engine_version
from vidgen.inference.optional_inputs import add_defaults
from vidgen.system.telemetry import import_openvino

onnx = pytest.importorskip("onnx")
GRAPH = """<ir_version: 9, opset_import: ["": 20]>
step (int64[1,H,W] labels, float[1,3,H,W] surfaces) => (float[1,3,H,W] frame) { frame = Exp(surfaces) }"""
WITHOUT = {"labels": np.zeros((1, 4, 6), np.int64)}
WITH = {**WITHOUT, "surfaces": np.ones((1, 3, 4, 6), np.float32)}


def graph(folder: Path, initializer: str = "dense") -> Path:
    onnx.save(onnx.parser.parse_model(GRAPH), folder / "step.onnx")
    add_defaults(folder / "step.onnx", ["surfaces"], "labels", initializer)
    return folder / "step.onnx"


def test_it_is_checked_and_quantized_and_stays_optional(tmp_path: Path) -> None:
    onnxruntime, quantization = pytest.importorskip("onnxruntime"), pytest.importorskip("onnxruntime.quantization")
    file, small = graph(tmp_path), tmp_path / "small.onnx"
    onnx.checker.check_model(file, full_check=True)
    quantization.quantize_dynamic(file, small)
    for session in map(onnxruntime.InferenceSession, (file, small)):
        assert np.array_equal(session.run(None, WITHOUT)[0], WITH["surfaces"])
        assert np.allclose(session.run(None, WITH)[0], np.e)


def openvino_core():
    try:
        return import_openvino().Core()
    except ImportError:
        pytest.skip("needs OpenVINO")


def test_onnx_runtime_takes_a_sparse_default(tmp_path: Path) -> None:
    session = pytest.importorskip("onnxruntime").InferenceSession(graph(tmp_path, "sparse"))
    assert np.array_equal(session.run(None, WITHOUT)[0], WITH["surfaces"])
    assert np.allclose(session.run(None, WITH)[0], np.e)


@pytest.mark.parametrize(
    ("initializer", "feeds", "expected"),
    [("dense", WITHOUT, 1), ("none", WITHOUT, 1), ("none", WITH, np.e), ("sparse", WITHOUT, 1), ("sparse", WITH, np.e)],
)
def test_openvino_runs_every_form_and_feeds_all_but_the_dense_one(tmp_path: Path, initializer: str, feeds: dict, expected: float):
    frame = openvino_core().compile_model(graph(tmp_path, initializer), "CPU")(feeds)[0]
    assert frame == pytest.approx(np.full((1, 3, 4, 6), expected), abs=0.02)


CLIP = panning(7, (32, 48))
FIRST, SECOND = (frame.transpose(2, 0, 1)[None] / np.float32(127.5) - 1 for frame in gray(CLIP)[:2])


@pytest.fixture(scope="module")
def correction(tmp_path_factory) -> Path:
    """A network as `vidgen keyframes` trains it for a color grade. With reduced frames, it also has states of a fixed size."""
    folder = tmp_path_factory.mktemp("correction")
    write_pairs(folder, gray(CLIP), CLIP, ("frames", "styled"))
    sets = [
        "data.condition.pictures=[frames]",
        "data.target=styled",
        f"data.root={folder}",
        "data.crop_width=32",
        "data.crop_height=32",
    ]
    sets += ["model.generator.channels=[4, 4]", "model.generator.reduces_frames=true", "train.stretch=0.002"]
    vidgen.train("vid2vid/paired", folder / "run", sets=sets)
    return folder / "run"


def check_with_and_without_states(step, correction: Path, outputs: list[str]) -> None:
    """Two frames alone are two first frames, and with the states they are a video."""
    model = vidgen.load(correction, device="cpu", precision="fp32", backend="torch")
    video, alone = (model.translate(clip).to_tensor("TCHW", (-1, 1)).numpy()[-1:] for clip in (gray(CLIP)[:2], gray(CLIP)[1:2]))
    after = step({"frames": FIRST})
    assert np.abs(step({"frames": SECOND})["frame"] - alone).max() < 0.01
    carried = step({"frames": SECOND, **{name.removeprefix("next_"): after[name] for name in outputs if name.startswith("next_")}})
    assert np.abs(carried["frame"] - video).max() < 0.01
    assert carried["next_num_frames"] == 2


@pytest.mark.long
def test_a_correction_needs_only_its_frames_and_still_takes_its_states(correction: Path, tmp_path: Path) -> None:
    run(f"export {correction} -o {(file := tmp_path / 'look.onnx')}")
    onnx.checker.check_model(file, full_check=True)
    session = pytest.importorskip("onnxruntime").InferenceSession(file)
    names = [port.name for port in session.get_outputs()]
    check_with_and_without_states(lambda feeds: dict(zip(names, session.run(None, feeds), strict=True)), correction, names)

    expected = np.array(list(vidgen.load(correction, backend="torch", precision="fp32").translate(gray(CLIP))), int)
    for engine in filter(engine_version, ENGINES):
        frames = list(vidgen.load(file, backend=engine, precision="fp32").translate(gray(CLIP)))
        assert np.abs(frames - expected).mean() < 0.5


@pytest.mark.long
@pytest.mark.parametrize("output", ["look.onnx --sparse-defaults", "look.xml"])
def test_openvino_feeds_the_states_of_a_correction_or_leaves_them_out(correction: Path, tmp_path: Path, output: str) -> None:
    core = openvino_core()
    run(f"export {correction} -o {tmp_path}/{output}")
    compiled = core.compile_model(tmp_path / output.split()[0], "CPU", {"INFERENCE_PRECISION_HINT": "f32"})
    names = [name for port in compiled.outputs for name in port.names]
    check_with_and_without_states(lambda feeds: compiled.create_infer_request().infer(feeds), correction, names)
