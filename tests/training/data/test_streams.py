"""Batches that are cut on the device: their flow, their cuts, and their independence of anything but seed and step."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
import torch

from flow.engines import create_engine
from flow.warp import in_frame, warp
from vidgen.errors import ConfigError
from vidgen.media.images import write_png
from vidgen.models.runtime import Runtime
from vidgen.training.data.sequences import find_sequences, find_table
from vidgen.training.data.settings import DataSettings
from vidgen.training.data.streams import Streams
from vidgen.training.recorder import sample_batches
from vidgen.types import Stage

STAGE = Stage("frames", 10, 0.1, 0.1, clip_frames=8)
PAN = 4
"""Pixels by which the clip's scene moves to the left in each frame."""


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """Two stills and a clip of a smooth texture. The label says whether a pixel is bright."""
    root, random = tmp_path_factory.mktemp("streams"), np.random.default_rng(0)
    for name, length in {"a": 1, "b": 1, "clip": 20}.items():
        scene = cv2.resize(random.integers(0, 256, (12, 40, 3), np.uint8), (320, 96), interpolation=cv2.INTER_CUBIC)
        for index in range(length):
            image = scene[:, PAN * index : PAN * index + 192]
            write_png(root / "images" / name / f"{index:03d}.png", image)
            write_png(root / "labels" / name / f"{index:03d}.png", (image[..., 1] > 127).astype(np.uint8))
    return root


def _streams(root, seed=0, **changes):
    plain = {"root": root, "condition": {"labels": {"num_classes": 2}}, "width": 128, "height": 64, "enlarge": 1.5}
    settings = DataSettings.model_validate({**plain, "streams": {"label_jitter": 0}, **changes})
    sequences = find_sequences(settings)
    options = {"seed": seed, "size_multiple": 32, "flow": create_engine("dis"), "runtime": Runtime.choose("cpu")}
    return Streams(settings, sequences, find_table(settings, sequences), **options)


def test_a_sample_has_a_frame_to_draw_if_the_data_begin_with_a_still(root):
    (batch,) = sample_batches(_streams(root), num_frames=4, num_past_frames=1)
    assert batch.window_target.shape[1] == 1


def _batch(streams, step=0, stage=STAGE, indices=range(8)):
    return streams.batch(stage, step, indices, primer_frames=0, batch_size=8)


@pytest.mark.parametrize("sequences", [["a", "b"], ["clip"]])
@pytest.mark.parametrize("crop", [{}, {"crop_width": 64, "crop_height": 32}])
def test_the_flow_leads_into_the_previous_frame_of_a_shot_and_the_labels_fit(root, sequences, crop):
    batch = _batch(_streams(root, sequences=sequences, **crop))
    goes_on = ~batch.condition.tensors["cuts"].flatten()
    now, before, flow = (each.flatten(0, 1)[goes_on] for each in (batch.target, batch.previous_target, batch.flow))
    inside = in_frame(flow).expand_as(now)
    assert (warp(before, flow) - now).abs()[inside].mean() < 0.25 * (before - now).abs().mean()
    assert batch.confidence.flatten(0, 1)[goes_on].mean() > 0.8
    assert ((batch.target[:, :, 1] > 0) == batch.condition.labels).float().mean() > 0.95


def test_half_of_the_streams_cut_at_every_frame_and_a_cut_has_no_past(root):
    batch = _batch(_streams(root))
    cuts = batch.condition.tensors["cuts"]
    assert cuts[:, 0].all()
    assert cuts.all(1).sum() in (4, 5)
    assert (cuts[~cuts.all(1)].sum(1) <= 2).all()
    assert not batch.flow[cuts].any()
    assert not batch.confidence[cuts].any()


def test_the_flow_learns_from_whole_frames_of_clips(root):
    batch = _batch(_streams(root, crop_width=32, crop_height=32, flip=False), stage=replace(STAGE, learning="flow"))
    assert batch.target.shape == (8, 8, 3, 64, 128)
    assert batch.condition.tensors["view"].flatten(0, 1).unique(dim=0).tolist() == [[-1, -1, 1, 1]]
    flow = batch.flow[~batch.condition.tensors["cuts"]]
    assert flow[:, 0].median() == pytest.approx(PAN * 128 / 192, abs=0.2)


def test_a_view_says_where_a_crop_lies_also_if_it_is_mirrored(root):
    streams = _streams(root, sequences=["a"], crop_width=64, crop_height=32, enlarge=1)
    batch, whole = _batch(streams), streams.excerpt(0, 0, 1, 0).target[0, 0]
    for crop, (left, top, _, _) in zip(batch.target[:, 0], batch.condition.tensors["view"][:, 0].tolist(), strict=True):
        row, column = round((top + 1) * 32), round((left + 1) * 64)
        parts = (frame[:, row : row + 32, column : column + 64] for frame in (whole, whole.flip(-1)))
        assert min((part - crop).abs().mean() for part in parts) < 0.12


def test_a_batch_depends_only_on_seed_step_and_index(root):
    streams = _streams(root)
    expected = _batch(streams, 3)
    assert not torch.equal(_batch(streams, 4).target, expected.target)
    assert not torch.equal(_batch(_streams(root, seed=1), 3).target, expected.target)
    assert all(map(torch.equal, _batch(_streams(root), 3).tensors, expected.tensors, strict=True))
    assert torch.equal(_batch(streams, 3, indices=range(4, 8)).target, expected.target[4:])


def test_frames_that_fit_in_no_memory_are_refused_before_any_is_read(root):
    with pytest.raises(ConfigError, match=r"the frames would take \d+ GB"):
        _streams(root, width=1 << 18, height=1 << 17)
