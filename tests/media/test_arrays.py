"""Tensors, arrays and PIL images give the pixels of their files, or an error that names the argument to set."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from PIL import ExifTags, Image, ImageSequence

import vidgen
from vidgen.errors import ConfigError, InputError
from vidgen.media.arrays import RECOGNIZED, ArrayFormat, to_tensor
from vidgen.media.color import make_profile
from vidgen.media.images import read_image, write_png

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
def test_a_model_translates_tensors_to_tensors(plain_street) -> None:
    model = vidgen.load(plain_street, device="cpu")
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


@pytest.mark.parametrize("clip", [PIXELS, PIXELS / 255, FLOATS, FLOATS[None], PIXELS[..., 0], PIXELS[:2, ..., 0]])
def test_a_list_that_holds_one_clip_is_that_clip(clip: Any) -> None:
    expected = RECOGNIZED.pictures(clip, "clip")
    for batch in ([clip], (clip,)):
        assert np.array_equal([frame.pixels for frame in RECOGNIZED.open(batch, "clip")], expected)
    with pytest.raises(InputError, match="expected one frame"):
        RECOGNIZED.frame(clip, "clip")


@pytest.mark.parametrize("num_frames", [1, 2, 3, 4, 8])
def test_a_list_that_holds_one_clip_of_ids_is_that_clip(num_frames: int) -> None:
    assert np.array_equal(RECOGNIZED.label_maps([torch.from_numpy(IDS[:num_frames]).long()], "labels"), IDS[:num_frames])


@pytest.mark.parametrize("num_frames", [3, 4])
def test_few_gray_frames_are_not_silently_taken_for_colors(num_frames: int, caplog: pytest.LogCaptureFixture) -> None:
    gray = PIXELS[:num_frames, ..., 0]
    for stated in (ArrayFormat(are_drawings=True), ArrayFormat("THW")):
        assert np.array_equal(np.array(stated.pictures(gray, "clip"))[..., 0], gray)
    assert len(RECOGNIZED.pictures(LEVELS[0], "image")) == len(ArrayFormat("CHW").pictures(gray, "image")) == 1
    assert not caplog.text
    assert len(RECOGNIZED.pictures(gray, "clip")) == 1
    assert "set `layout` to 'THW'" in caplog.text


def turned() -> Image.Exif:
    exif = Image.Exif()
    exif[ExifTags.Base.Orientation] = 6
    return exif


@pytest.mark.parametrize(
    ("name", "image", "options"),
    [
        ("phone.jpg", Image.fromarray(TEXTURE), {"exif": turned()}),
        ("scan.tif", Image.fromarray(TEXTURE), {"exif": turned()}),
        ("wide.png", Image.fromarray(TEXTURE), {"icc_profile": make_profile(gamma=1.0)}),
        ("print.jpg", Image.fromarray(TEXTURE).convert("CMYK"), {}),
        ("deep.png", Image.fromarray(TEXTURE[..., 0] * np.uint16(257)), {}),
        ("palette.png", Image.fromarray(TEXTURE).quantize(8), {"transparency": 0}),
        ("cutout.png", Image.fromarray(np.dstack([TEXTURE, TEXTURE[..., 0]])), {}),
    ],
)
def test_a_pil_image_is_read_as_its_file_is(tmp_path: Path, name: str, image: Image.Image, options: dict[str, Any]) -> None:
    image.save(tmp_path / name, **options)
    with Image.open(tmp_path / name) as opened:
        assert np.array_equal(RECOGNIZED.pictures(opened, "image"), [read_image(tmp_path / name)])


def test_a_pil_image_of_ids_keeps_them_beside_an_alpha_channel() -> None:
    assert np.array_equal(RECOGNIZED.label_maps(Image.fromarray(IDS[0]).convert("LA"), "labels"), IDS[:1])


def test_an_opened_animation_gives_all_its_frames(tmp_path: Path) -> None:
    first, *others = map(Image.fromarray, PIXELS)
    first.save(tmp_path / "clip.gif", save_all=True, append_images=others)
    with Image.open(tmp_path / "clip.gif") as opened:
        for form in (opened, ImageSequence.Iterator(opened)):
            assert np.array_equal([frame.pixels for frame in RECOGNIZED.open(form, "clip")], PIXELS)
        opened.seek(2)
        assert np.array_equal(RECOGNIZED.pictures(opened, "frame"), PIXELS[2:3])


def test_a_pil_image_whose_file_is_closed_is_refused(tmp_path: Path) -> None:
    write_png(tmp_path / "a.png", TEXTURE)
    with Image.open(tmp_path / "a.png") as opened:
        pass
    with pytest.raises(InputError, match="closed"):
        RECOGNIZED.pictures(opened, "image")
