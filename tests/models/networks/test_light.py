"""The light U-Net, and what sketches and line art add to it."""

import cv2
import numpy as np
import pytest
import torch

import vidgen
from vidgen.app import cli
from vidgen.errors import CheckpointError
from vidgen.media.images import write_png
from vidgen.media.imaging.edge_maps import stroke_distance
from vidgen.media.imaging.outlines import freehand, outlines
from vidgen.models.networks.flat_painter import painted
from vidgen.models.networks.light import LightUNet
from vidgen.models.networks.sketch_light import ink
from vidgen.models.networks.style_hints import palette_of, pooled_features


def disc(color, side=64):
    return cv2.circle(np.full((side, side, 3), (0, 130, 0), np.uint8), (side // 2, side // 2), side * 5 // 16, color, -1)


@torch.no_grad()
def test_a_crop_gives_the_pixels_of_the_whole_frame():
    torch.manual_seed(0)
    network, picture = LightUNet(3, width=0.25, num_levels=2), torch.rand(1, 3, 32, 128)
    torch.testing.assert_close(network(picture[..., :64])[..., :32], network(picture)[..., :32], atol=1e-4, rtol=0)


def test_a_stroke_looks_the_same_however_much_paper_surrounds_it():
    for width in (16, 200):
        distance = torch.from_numpy(stroke_distance(np.tile(np.arange(width) == 4, (8, 1))))
        assert ink(2 * distance[None, None] - 1)[0, 0, 3, 4:6].tolist() == pytest.approx([1.5, 2 / np.e - 0.5], abs=1e-3)


def test_a_palette_is_the_subject_the_background_and_the_center():
    picture = torch.from_numpy(disc((255, 0, 0), 240)).permute(2, 0, 1)[None] / 127.5 - 1
    assert palette_of(picture)[0].tolist() == pytest.approx([1, -1, -1, -1, 0, -1, 1, -1, -1], abs=0.12)


def test_outlines_follow_colors_of_equal_brightness_and_plain_images_have_none():
    rows, columns = np.nonzero(outlines(disc((255, 0, 0))))
    assert len(rows) > 100
    assert np.abs(np.hypot(rows - 32, columns - 32) - 20).max() < 2
    assert not freehand(disc((0, 130, 0)), np.random.default_rng(0)).any()


def test_color_is_flat_up_to_a_line_and_does_not_cross_it():
    torch.manual_seed(0)
    drawing, colors = torch.ones(1, 1, 64, 64), torch.where(torch.arange(64) < 32, -0.5, 0.5).expand(1, 3, 64, 64)
    drawing[..., 32] = -1
    result = painted(colors + 0.2 * torch.randn(1, 3, 64, 64), drawing)
    assert (result - colors)[..., 16:48, [20, 31, 33, 44]].abs().max() < 0.06
    assert result[..., 32].max() < -0.5


@pytest.mark.long
def test_one_photo_per_class_is_enough_to_train_and_gives_its_palette(tmp_path):
    for name, color in (("blue", (0, 0, 255)), ("red", (255, 0, 0))):
        write_png(tmp_path / "photos" / name / "only.png", disc(color))
    sizes = [f"data.{side}=64" for side in ("width", "height", "crop_width", "crop_height")]
    vidgen.train("sketchygan/photos", tmp_path / "run", sets=[f"data.root={tmp_path}", *sizes, "train.stretch=0.001"])
    assert vidgen.load(tmp_path / "run").translator.generator.palettes[..., :3].argmax(-1).tolist() == [[2] * 16, [0] * 16]


def test_the_included_model_draws_white_daisies_and_yellow_sunflowers():
    from tools.building.flowers import sketch

    model, drawing = vidgen.load("flowers"), sketch("sunflowers", 0)
    daisy, sunflower, other = (
        model.session((320, 320), class_name=name, seed=seed).step(drawing)
        for name, seed in (("daisy", 0), ("sunflowers", 0), ("sunflowers", 1))
    )
    assert (daisy.min(-1) > 150).mean() > 0.1
    assert ((sunflower[..., 0] > 150) & (sunflower[..., 2] < 80)).mean() > 0.1
    assert cv2.absdiff(sunflower, other).mean() > 3


@pytest.mark.long
def test_a_folder_without_sketches_needs_no_settings(tmp_path, caplog):
    write_png(tmp_path / "photos" / "red" / "only.png", disc((255, 0, 0)))
    small = ["train.batch_size=2", "train.micro_batch_size=2", "model.generator.base_channels=4"]
    assert vidgen.train("sketchygan/things_small", tmp_path / "run", sets=[f"data.root={tmp_path}", *small], steps=1)["steps"] == 1
    assert "has no folder sketches" in caplog.text


def test_the_included_model_is_neither_hidden_by_photos_nor_taken_for_a_missing_run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_png(tmp_path / "flowers" / "1.png", np.where(outlines(disc((255, 0, 0))), 0, 255).astype(np.uint8))
    assert cli.main(["-q", "translate", "flowers", "flowers/1.png", "--class", "roses", "-o", "flowers/rose.png"]) == 0
    with pytest.raises(CheckpointError, match="no such weights file"):
        vidgen.load("runs/flowers")


def test_the_hint_of_an_image_whose_last_map_is_one_pixel_is_finite():
    images = torch.tensor([1.0, 3.0]).view(1, 1, 1, 2)
    hint = pooled_features(lambda images: [images, images[..., :1]], images)
    assert hint[0].tolist() == pytest.approx([2, 1, 2**0.5, 0])
