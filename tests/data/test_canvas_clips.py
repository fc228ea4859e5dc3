"""Training clips of true canvases."""

from types import SimpleNamespace

import cv2
import numpy as np
import pytest
from toy_street import Street, write_clip

from flow.warp import warp
from tests.street_scenes import SIZE
from vidgen.data.canvases.clips import CanvasClips, add_weather
from vidgen.data.canvases.patch_matching import nearest_patch
from vidgen.data.canvases.shots import ShotPainter, choose_shots, softness_of
from vidgen.errors import ConfigError
from vidgen.media.label_roles import Role
from vidgen.system import config
from vidgen.training.data.sequences import Sequence, find_sequences, find_table
from vidgen.training.data.settings import DataSettings
from vidgen.types import Stage


def clips_of(root, library, num_synthetic=0):
    write_clip(root, Street(5, *SIZE, fps=20), 6)
    condition = {"labels": {"table": "street"}, "camera_flow": True, "canvas": {"library": library, "num_photos": 2}}
    settings = config.from_data({"root": str(root), "condition": condition}, DataSettings, "test")
    sequences = find_sequences(settings)
    painter = ShotPainter(settings.condition.canvas, root, sequences, find_table(settings, sequences), SIZE)
    return CanvasClips(settings, sequences, painter, 6, seed=0, size_multiple=16, num_synthetic=num_synthetic)


@pytest.mark.long
def test_canvases_and_footage_follow_their_flows_also_when_mirrored(tmp_path):
    batch = clips_of(tmp_path, "data").batch(Stage("test", 1, 1, 1, clip_frames=6), 0, range(6), primer_frames=0, batch_size=6)
    given = batch.condition.tensors
    assert len(given["labels"].unique(dim=0)) == 2
    for frames, flow in (
        (batch.target, batch.flow),
        (given["frames"], given["canvas_flow"]),
        (given["frames"], given["camera_flow"]),
    ):
        before, now = frames[:, -2], frames[:, -1]
        assert ((warp(before, flow[:, -1]) - now).abs().mean((1, 2, 3)) < (before - now).abs().mean((1, 2, 3))).all()
    is_judged = given["judged_labels"] >= 0
    assert 0.7 < is_judged.float().mean() < 1
    assert (given["judged_labels"] == given["labels"])[is_judged].all()


@pytest.mark.long
@pytest.mark.parametrize(
    ("library", "message"), [("street", "and the label maps have different classes"), ("flowers", "is not a street model")]
)
def test_a_library_that_does_not_fit_is_refused(tmp_path, library, message):
    with pytest.raises(ConfigError, match=message):
        clips_of(tmp_path, library)


@pytest.mark.long
def test_every_tenth_step_is_a_synthetic_clip_that_differs_from_its_answer_only_at_outlines(tmp_path):
    clips, stage = clips_of(tmp_path, "data", num_synthetic=1), Stage("test", 1, 1, 1, clip_frames=3, window_frames=3)
    footage, synthetic = (clips.batch(stage, step, range(1), primer_frames=0, batch_size=1).condition.tensors for step in (8, 9))
    assert "steady_frames" not in footage
    assert synthetic["frames"].shape[1] == 12
    assert 0.005 < ((synthetic["frames"] - synthetic["steady_frames"]).abs() > 0.1).float().mean() < 0.1


def test_a_plain_road_is_not_judged_against_one_with_a_marking():
    canvas, labels = np.full((32, 200, 3), 80, np.uint8), np.zeros((32, 200), int)
    footage = canvas.copy()
    footage[:, 5:20], labels[:, 120:] = 220, 1
    moment = {"frames": canvas, "target": footage, "labels": labels, "judged_labels": labels}
    _, left = nearest_patch(moment, (0, 0), (32, 32), np.random.default_rng(0))
    assert 20 <= left < 96


def test_footage_is_soft_where_it_lacks_fine_detail():
    footage, roles = np.random.default_rng(0).integers(80, 100, (96, 96, 3), np.uint8), np.full((96, 96), Role.WALL)
    roles[48:] = Role.GROUND
    assert not softness_of(footage, roles).any()
    footage[48:] = cv2.blur(footage[48:], (7, 7))
    assert softness_of(footage, roles)[Role.GROUND] > 0.7 > 0.1 > softness_of(footage, roles)[Role.WALL]


def test_shots_come_from_all_over_a_long_drive():
    shots = choose_shots([Sequence("drive", SimpleNamespace(), {}, 100, 1300)], num_frames=26)
    assert [(shot.first, shot.num_frames) for shot in shots] == [(425, 13), (1075, 13)]


def test_canvas_and_footage_get_the_same_weather():
    gray = np.full((2, 2, 32, 32, 3), 100, np.uint8)
    results = np.stack([add_weather(gray, np.random.default_rng(seed)) for seed in range(60)])
    assert np.array_equal(results[:, 0], results[:, 1])
    levels = results.reshape(60, -1).mean(axis=1)
    assert levels.min() < 60 < np.median(levels) == 100 < 140 < levels.max()
