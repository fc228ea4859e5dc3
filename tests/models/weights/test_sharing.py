"""Files that are meant for other people hold no real frames unless asked to, and no paths."""

import json
import zipfile
from pathlib import Path

import pytest
import torch

import vidgen
from tests.app.functions import slim
from tests.exporting import CASES, write_model
from vidgen import nn
from vidgen.app.commands.export import export
from vidgen.errors import ConfigError
from vidgen.models.scene import footage
from vidgen.models.weights.checkpoints import shipped
from vidgen.models.weights.files import Weights, pack, read_weights
from vidgen.models.weights.sharing import condition_without_paths, write_shared

HOME = "/home/anna/at the doctor"


@pytest.fixture
def remembering(tmp_path: Path) -> Path:
    """A model with reference frames and a stored clip, which names the folder of its data."""
    model, condition, size = next(case for case in CASES.values() if "num_references" in case[0].get("generator", {}))
    model = {**model, "generator": {**model["generator"], "num_footage_frames": 2}}
    condition = {**condition, "labels": {**condition["labels"], "folder": f"{HOME}/maps.mkv"}}
    path = write_model(tmp_path / "private.safetensors", model, condition, size)
    frames = [(torch.zeros(size, dtype=torch.uint8).numpy(), torch.full((*size, 3), 77, dtype=torch.uint8).numpy(), True)] * 2
    weights = read_weights(path)
    content = torch.frombuffer(bytearray(footage.pack(frames)), dtype=torch.uint8)
    path.write_bytes(pack(weights.tensors | {"footage.content": content}, weights.metadata))
    return path


def num_stored_bytes(path: Path) -> int:
    return sum(value.numel() for value in read_weights(path).tensors.values() if value.dtype == torch.uint8)


def test_a_slim_model_has_no_frames_and_no_paths_and_still_translates(remembering: Path, tmp_path: Path) -> None:
    slim(remembering, out := tmp_path / "out.safetensors")
    assert num_stored_bytes(out) == 0
    assert b"anna" in remembering.read_bytes()
    assert b"anna" not in out.read_bytes()
    model = vidgen.load(out)
    assert not model.facts.keeps_frames
    assert len(list(model.translate(torch.zeros(2, *model.trained_size, dtype=torch.uint8).numpy()))) == 2


def test_frames_are_kept_on_request_but_paths_are_not(remembering: Path, tmp_path: Path) -> None:
    slim(remembering, out := tmp_path / "out.safetensors", with_frames=True)
    assert num_stored_bytes(out) == num_stored_bytes(remembering) > 0
    assert b"anna" not in out.read_bytes()


def test_a_generator_that_is_saved_in_python_leaves_its_frames_out_and_keeps_them_itself(remembering: Path, tmp_path: Path) -> None:
    generator = nn.SequentialGenerator.from_pretrained(remembering)
    generator.save(tmp_path / "bare.safetensors")
    generator.save(tmp_path / "whole.safetensors", with_frames=True)
    assert num_stored_bytes(tmp_path / "bare.safetensors") == 0
    assert num_stored_bytes(tmp_path / "whole.safetensors") == num_stored_bytes(remembering)


@pytest.mark.long
@pytest.mark.parametrize("suffix", [".pt2", ".onnx"])
def test_an_export_has_no_frames_and_names_no_folder(remembering: Path, tmp_path: Path, suffix: str) -> None:
    if suffix == ".onnx":
        pytest.importorskip("onnxscript")
    export(remembering, out := tmp_path / f"out{suffix}")
    content = out.read_bytes()
    if suffix == ".pt2":
        with zipfile.ZipFile(out) as archive:
            content = b"".join(archive.read(name) for name in archive.namelist())
    private = read_weights(remembering).tensors
    for name in ("references.pictures", "footage.content"):
        assert private[name].numpy().tobytes() not in content
    for folder in ("anna", str(Path(vidgen.__file__).parent), str(Path(torch.__file__).parent)):
        assert folder.encode() not in content


@pytest.mark.parametrize("write", [slim, export])
def test_a_model_of_one_image_is_written_only_on_request(tmp_path: Path, write) -> None:
    model = write_model(tmp_path / "image.safetensors", *CASES["singan"])
    out = tmp_path / ("out.safetensors" if write is slim else "out.pt2")
    with pytest.raises(ConfigError, match="cannot work without the image") as caught:
        write(model, out)
    assert "`with_frames`" in caught.value.hint
    assert not out.exists()


@pytest.mark.long
def test_rendered_streets_are_shared_freely_and_tuned_textures_are_not(tmp_path: Path) -> None:
    slim(shipped()["street"], out := tmp_path / "street.safetensors")
    assert num_stored_bytes(out) == num_stored_bytes(shipped()["street"])
    weights = read_weights(shipped()["street-hd"])
    settings = json.loads(weights.metadata["model"])
    settings["generator"]["tunes_textures"] = True
    (tuned := tmp_path / "tuned.safetensors").write_bytes(pack(weights.tensors, weights.metadata | {"model": json.dumps(settings)}))
    with pytest.raises(ConfigError, match="pieces of its training frames"):
        slim(tuned, tmp_path / "out.safetensors")


def test_inputs_keep_their_plain_names_and_lose_their_places() -> None:
    condition = {"pictures": ["pose", f"{HOME}/a.mp4"], "canvas": {"library": "data"}, "instances": "../x", "sketch": None}
    expected = {"pictures": ["pose", "input_2"], "canvas": {"library": "data"}, "instances": "instances", "sketch": None}
    assert condition_without_paths(condition) == expected


def test_the_origin_of_imported_weights_names_files_without_their_folders(tmp_path: Path) -> None:
    origin = {"system": "pix2pix", "files": [f"{HOME}/G.pth", r"C:\Users\anna\D.pth"]}
    write_shared(out := tmp_path / "out.safetensors", Weights({"x": torch.ones(1)}, {"imported": json.dumps(origin)}))
    assert json.loads(read_weights(out).metadata["imported"]) == {"system": "pix2pix", "files": ["G.pth", "D.pth"]}
