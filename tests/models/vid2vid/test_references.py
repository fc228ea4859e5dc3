"""Real frames that a model keeps: which one is found, and what a video makes of it."""

from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file
from torch import Tensor

import vidgen
from tests import tiny
from vidgen.models.translators import vid2vid
from vidgen.models.translators.vid2vid import Vid2Vid
from vidgen.models.vid2vid.blocks.references import ReferenceFrames
from vidgen.models.weights.files import Weights, load_into, read_weights
from vidgen.models.weights.model_file import ModelCard
from vidgen.models.weights.sharing import write_slim
from vidgen.training.train import train
from vidgen.types import Batch, Condition


def street(edge: int, width: int = 64) -> Tensor:
    """Labels [32,width]: class 1 from `edge` on, class 0 before it."""
    return (torch.arange(width) >= edge).long().expand(32, width)


def picture_of(edge: int, enlarged: int = 1) -> Tensor:
    """The frame [3,32,64] of a layout: a gray that says where its edge is, and that eight bits can hold."""
    return torch.full((3, 32 * enlarged, 64 * enlarged), edge / 127.5 - 1)


def remembering(**changes: object) -> Vid2Vid:
    """A small model that has seen frames of four layouts."""
    shape = {"kind": "compact", "num_levels": 3, "width": 0.25, "num_references": 4, "anchor_frames": 4, **changes}
    torch.manual_seed(0)
    config = vid2vid.Config(num_labels=2, generator=shape, discriminators={"base_channels": 4})
    model = vid2vid.build(config).eval()
    edges = (8, 24, 40, 56)
    model.calibrate([Batch(Condition(labels=street(edge)[None, None]), picture_of(edge)[None, None]) for edge in edges], {})
    return model


def test_the_frame_of_the_most_similar_layout_is_found_at_any_size() -> None:
    references = remembering().references
    assert references is not None
    for edge, expected in ((10, 8), (39, 40), (64, 56)):
        for enlarged in (1, 2):
            now = street(edge * enlarged, 64 * enlarged).repeat_interleave(enlarged, 0)[None, None].float()
            picture, before = references.like(now)
            torch.testing.assert_close(picture[0], picture_of(expected, enlarged))
            assert torch.equal(
                before, street(expected * enlarged, 64 * enlarged).repeat_interleave(enlarged, 0)[None, None].float()
            )


@pytest.mark.long
def test_a_video_begins_as_if_the_most_similar_real_frame_had_come_before() -> None:
    model = remembering()
    labels = torch.stack([street(edge) for edge in (22, 20, 18, 18, 18, 18, 17)])[None]
    with torch.no_grad():
        frames = model.translate(Condition(labels=labels))[0].frames
        known = model.prime(Condition(labels=street(24)[None, None]), picture_of(24)[None, None])
        continued = model.translate(Condition(labels=labels[:, :1]), known)[0].frames
        state, steps = model.first_state((32, 64)), []
        for time in range(7):
            frame, state = model.step(Condition(labels=labels[:, time : time + 1]), state)
            steps.append(frame)
    torch.testing.assert_close(frames[:, :1], continued)
    torch.testing.assert_close(frames, torch.cat(steps, dim=1), atol=1e-4, rtol=0)


def test_worn_texture_comes_back_where_a_real_frame_shows_the_same() -> None:
    torch.manual_seed(0)
    ids = street(24)[None, None].float()
    texture = torch.nn.functional.interpolate(torch.rand(1, 3, 16, 32) - 0.5, scale_factor=2.0, mode="bilinear")
    references = ReferenceFrames(2)
    references.fill([references.packed(texture[0], ids[0])], 1)
    worn = torch.nn.functional.avg_pool2d(texture, 5, 1, 2, count_include_pad=False)
    fresh = references.refreshed(worn, ids)
    assert float((fresh - texture).abs().mean()) < 0.5 * float((worn - texture).abs().mean())
    assert torch.equal(references.refreshed(worn, 1 - ids), worn)  # other things are there
    assert torch.equal(references.refreshed(worn + 2, ids).round(decimals=3), (worn + 2).round(decimals=3))  # or in another light


@pytest.mark.long
def test_a_model_file_holds_the_frames_and_one_without_them_has_none() -> None:
    model = remembering()
    other = vid2vid.build(model.config)
    load_into(other, model.state_dict(), "the file")
    assert other.references is not None
    assert torch.equal(other.references.pictures, model.references.pictures)  # type: ignore[union-attr]
    assert not [name for name in remembering(num_references=0).state_dict() if name.startswith("references")]


def test_a_slim_model_file_stores_them_as_images(tmp_path: Path) -> None:
    model = remembering()
    assert model.references is not None
    rows, columns = torch.meshgrid(torch.arange(32), torch.arange(64), indexing="ij")
    model.references.pictures[:] = torch.stack([rows * 7, columns * 3, rows + columns]).byte()
    card = ModelCard(model.config, {}, None, (32, 64))
    write_slim(
        file := tmp_path / "slim.safetensors", card, Weights(model.state_dict(), card.metadata()), tmp_path, with_frames=True
    )
    assert {name for name in load_file(file) if name.startswith("references")} == {
        "references.pictures:jpeg",
        "references.labels:png",
        "references.extras",
    }
    read = read_weights(file).tensors
    assert torch.equal(read["references.labels"], model.references.labels)
    assert (read["references.pictures"].int() - model.references.pictures.int()).abs().float().mean() < 3


@pytest.mark.long
def test_a_training_keeps_frames_of_its_data(tmp_path: Path) -> None:
    shape = "{kind: compact, num_levels: 3, width: 0.25, num_references: 3}"
    config = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data"))
    train(config, tmp_path / "run", sets=[f"model.generator={shape}"], steps=1)
    references = vidgen.load(tmp_path / "run").translator.references
    assert references.pictures.shape == (3, 3, tiny.HEIGHT, tiny.WIDTH)
    assert references.labels.min() >= 1


def test_frames_are_kept_from_all_over_the_clip() -> None:
    references = ReferenceFrames(0)
    frames = [references.packed(torch.full((3, 8, 8), place / 10), torch.full((1, 8, 8), place / 10)) for place in range(10)]
    references.fill(frames, 4)
    assert [round(float(picture.float().mean() / 127.5 - 1), 1) for picture in references.pictures] == [0.0, 0.3, 0.6, 0.9]


def test_still_classes_are_known_after_loading_without_reading_a_tensor() -> None:
    torch.manual_seed(0)
    references, loaded = ReferenceFrames(3), ReferenceFrames(3)
    references.fill([references.packed(torch.rand(1, 32, 64).expand(3, -1, -1) * 2 - 1, street(32)[None].float())] * 2, 2)
    loaded.load_state_dict(references.state_dict())
    assert loaded.standing(torch.tensor([-1.0, 0, 1, 2])).tolist() == [0, 1, 1, 0]
    assert loaded.to("meta").standing(torch.empty(4, device="meta")).shape == (4,)  # as an export needs it
