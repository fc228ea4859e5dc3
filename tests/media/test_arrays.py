"""Tensors, arrays and PIL images give the pixels of their files, or an error that names the argument to set."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from PIL import Image

import vidgen
from vidgen.errors import ConfigError, InputError
from vidgen.media.arrays import RECOGNIZED, ArrayFormat, to_tensor
from vidgen.media.images import write_png

TEXTURE = np.random.default_rng(0).integers(0, 256, (8, 12, 3), dtype=np.uint8).repeat(4, 0).repeat(4, 1)
PIXELS = np.stack([np.roll(TEXTURE, step, axis=1) for step in range(8)])
LEVELS = torch.from_numpy(PIXELS).permute(0, 3, 1, 2)
FLOATS = LEVELS / 255
IDS = PIXELS[..., 0] // 64
FORMS = {
    "torchvision": LEVELS,
    "floats": FLOATS,
    "half precision": FLOATS.half(),
    "gradients": FLOATS.clone().requires_grad_(),
    "channels before time": FLOATS.transpose(0, 1)[None],
    "diffusers pt": FLOATS[None],
    "diffusers np": PIXELS[None] / 255,
    "diffusers pil": [list(map(Image.fromarray, PIXELS))],
    "with alpha": [Image.fromarray(frame).convert("RGBA") for frame in PIXELS],
    "outputs of a network": list(FLOATS.split(1)),
}


@pytest.mark.parametrize("form", FORMS)
def test_every_usual_form_gives_the_same_pixels(form: str) -> None:
    assert np.array_equal(RECOGNIZED.pictures(FORMS[form], "clip"), PIXELS)


def test_bfloat16_is_right_to_one_level() -> None:
    assert np.abs(np.array(RECOGNIZED.pictures(FLOATS.bfloat16(), "clip"), int) - PIXELS).max() <= 1


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (FLOATS[:3], "set `layout` to 'TCHW' or 'CTHW'"),
        (FLOATS * 2 - 1, r"set `value_range` .* \(-1, 1\)"),
        (LEVELS.float(), r"set `value_range` .* \(0, 255\)"),
        (LEVELS.long(), r"set `value_range` .* \(0, 255\)"),
        (FLOATS.index_fill(0, torch.tensor(5), torch.nan), "NaN"),
        (FLOATS[:0], "has no frames"),
        (FLOATS[None][:0], "has no frames"),
        ([], "has no frames"),
        (torch.stack([FLOATS, FLOATS]), "a batch of 2 clips"),
        ([FLOATS, FLOATS[:5]], "pass clips one by one"),
        (torch.zeros(8, 4, 32, 32), "is not that of frames"),
        (["a.png"], "got str"),
    ],
)
def test_what_is_in_doubt_is_refused(data: Any, message: str) -> None:
    with pytest.raises(InputError, match=message):
        RECOGNIZED.pictures(data, "clip")


@pytest.mark.parametrize("layout", ["TCHW", "CTHW", "THWC", "BCTHW"])
def test_three_frames_survive_the_round_trip_in_a_stated_format(layout: str) -> None:
    tensor = to_tensor(PIXELS[:3], layout, (-1, 1))
    assert np.array_equal(ArrayFormat(layout, (-1, 1)).pictures(tensor, "clip"), PIXELS[:3])


def test_a_stated_range_is_checked(caplog: pytest.LogCaptureFixture) -> None:
    with pytest.raises(InputError, match="far outside"):
        ArrayFormat(value_range=(0, 1)).pictures(FLOATS * 2 - 1, "clip")
    with pytest.raises(ConfigError, match="value_range"):
        ArrayFormat(value_range=(1, 0))
    ArrayFormat(value_range=(-1, 1)).pictures(FLOATS, "clip")
    assert "as if its range were 0..1" in caplog.text


@pytest.mark.parametrize("num_frames", [1, 3, 4, 8])
def test_ids_are_not_taken_for_channels(num_frames: int) -> None:
    ids = IDS[:num_frames]
    tensor = torch.from_numpy(ids).long()
    for form in (ids, tensor, tensor[None], tensor[:, None], list(tensor.float()), list(map(Image.fromarray, ids))):
        assert np.array_equal(RECOGNIZED.label_maps(form, "labels"), ids)


def test_depth_keeps_its_values() -> None:
    meters = 80 * FORMS["gradients"][:, :1]
    assert np.array_equal(RECOGNIZED.depth_maps(meters, "depth"), meters.detach()[:, 0].numpy())


def test_values_that_are_no_ids_are_refused() -> None:
    for data, message in ((IDS / 255, "whole numbers"), (IDS.astype(int) - 1, "from -1"), (LEVELS[0], "'CHW' or 'THW'")):
        with pytest.raises(InputError, match=message):
            RECOGNIZED.label_maps(data, "labels")


@pytest.mark.long
def test_files_arrays_and_tensors_get_equal_scores(tmp_path: Path) -> None:
    for index, (frame, ids) in enumerate(zip(PIXELS, IDS, strict=True)):
        write_png(tmp_path / "frames" / f"{index}.png", frame)
        write_png(tmp_path / "labels" / f"{index}.png", ids)
    options: dict[str, Any] = {"target": PIXELS // 2, "consistency": False, "cache": None, "fast": True}
    expected = vidgen.evaluate(tmp_path / "frames", source=tmp_path / "labels", **options)
    assert expected["psnr"] is not None
    for form in (PIXELS, FORMS["gradients"], iter(FLOATS)):
        assert vidgen.evaluate(form, source=torch.from_numpy(IDS).long(), **options).all_scores() == expected.all_scores()
    assert vidgen.evaluate(FLOATS, assumed_fps=50, **options)["motion"] == pytest.approx(2 * expected["motion"], abs=0.2)
    with pytest.raises(InputError, match="ends after 5 frames"):
        vidgen.evaluate(FLOATS, target=FLOATS[:5], metrics="psnr")


@pytest.mark.long
def test_a_model_translates_tensors_to_tensors() -> None:
    model = vidgen.load("street-world", device="cpu")
    expected = list(model.translate(IDS[:2], table=model.table, work_size="input"))
    result = model.translate(torch.from_numpy(IDS[:2]).long(), table=model.table, work_size="input").to_tensor()
    assert result.shape == (2, 3, 32, 48)
    assert np.array_equal(RECOGNIZED.pictures(result, "result"), expected)


@pytest.mark.long
@pytest.mark.parametrize("part", [0, slice(None)], ids=["image", "clip"])
def test_a_tensor_is_animated_like_its_pixels(part: Any) -> None:
    options = vidgen.SingleImageOptions(method="patch")
    expected = vidgen.animate(PIXELS[part], options=options, num_frames=6).to_tensor()
    assert expected.shape == (6, 3, 32, 48)
    assert torch.equal(
        vidgen.animate(FLOATS[part] * 2 - 1, options=options, num_frames=6, value_range=(-1, 1)).to_tensor(), expected
    )
