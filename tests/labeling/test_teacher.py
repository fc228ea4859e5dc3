"""DINOv2 as a teacher of the head."""

import json
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

import vidgen
from tests.labeling.test_painted_frames import scene, write_scene
from vidgen.app import cli
from vidgen.errors import CheckpointError
from vidgen.labeling import head as heads
from vidgen.labeling import teacher as teachers
from vidgen.labeling.head import FrameFeatures, TrainedHead, to_work_size, train_head
from vidgen.labeling.painted import read_painted
from vidgen.labeling.refine import refine
from vidgen.media import labels
from vidgen.media.frames import open_source
from vidgen.models.networks.dinov2 import Dinov2Features
from vidgen.models.weights import hub

TABLE = labels.named("camvid")


def small_dinov2(width=128):
    """Random weights of two layers, named as in transformers."""
    shapes = {"embeddings.cls_token": (1, 1, width), "embeddings.mask_token": (1, width)}
    shapes["embeddings.position_embeddings"] = (1, 17, width)
    layers = {"embeddings.patch_embeddings.projection": (width, 3, 14, 14), "layernorm": (width,)}
    for prefix in ("encoder.layer.0.", "encoder.layer.1."):
        layers |= {f"{prefix}attention.attention.{name}": (width, width) for name in ("query", "key", "value")}
        layers |= {f"{prefix}attention.output.dense": (width, width), f"{prefix}norm1": (width,), f"{prefix}norm2": (width,)}
        layers |= {f"{prefix}mlp.fc1": (4 * width, width), f"{prefix}mlp.fc2": (width, 4 * width)}
        shapes |= {f"{prefix}layer_scale{number}.lambda1": (width,) for number in (1, 2)}
    shapes |= {f"{name}.weight": shape for name, shape in layers.items()} | {
        f"{name}.bias": shape[:1] for name, shape in layers.items()
    }
    random = np.random.RandomState(0)
    return {
        name: torch.tensor(random.normal(0, np.prod(shape[1:]) ** -0.5, shape), dtype=torch.float32)
        for name, shape in shapes.items()
    }


def probe():
    return torch.tensor(np.random.RandomState(1).uniform(-1, 1, (1, 3, 28, 42)), dtype=torch.float32)


@pytest.fixture(autouse=True)
def _lessons_are_learned_quickly(monkeypatch):
    monkeypatch.setattr(heads, "_LESSON_STEPS", 10)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    found = write_scene(tmp_path_factory.mktemp("scene"))
    (found / "dinov2").mkdir()
    save_file(small_dinov2(), found / "dinov2" / "model.safetensors")
    return found


def test_the_features_are_those_of_transformers():
    expected = [[0.95289, 0.99905, 0.7733], [0.8434, 0.67495, 0.86994]]  # Dinov2Model of transformers 5.27
    np.testing.assert_allclose(Dinov2Features(small_dinov2())(probe())[0, 5].numpy(), expected, atol=2e-4)


@pytest.mark.long
def test_a_lesson_teaches_a_look_that_was_not_painted():
    features, (picture, classes) = FrameFeatures.load(), scene(12)
    picture[classes == 2] = picture[classes == 2][:, ::-1] // 2 + (50, 110, 20)  # nearly the green of the grass

    def found(lessons):
        head = train_head([scene(0)], TABLE, features, lessons=lessons)
        return np.mean(refine(head.probabilities(to_work_size(picture), features)[0].numpy(), picture)[0][classes == 2] == 2)

    assert found([(picture, classes)] * 4) > 0.9 > 0.6 > found([])


@pytest.mark.long
def test_lessons_cover_the_scene_and_do_not_grow_with_it(folder, monkeypatch):
    monkeypatch.setattr(teachers, "_MOST_LESSONS", 2)
    teacher, source = teachers.Teacher(FrameFeatures.load(), folder / "dinov2"), open_source(folder / "images")
    lessons = teacher.lessons({3: scene(3)}, source, range(1, 8), TABLE, 0)
    for (pixels, classes), time in zip(lessons, (1, 7), strict=True):
        assert np.array_equal(pixels, scene(time)[0])
        assert np.mean(classes == scene(time)[1]) > 0.9


@pytest.mark.long
def test_paint_overrules_the_teacher_where_nothing_has_changed(folder, monkeypatch):
    everywhere_a_disk = torch.tensor([0.0, 0, 1]).view(1, 3, 1, 1).expand(1, 3, 32, 48)
    monkeypatch.setattr(TrainedHead, "probabilities", lambda *_: everywhere_a_disk)
    teacher, source = teachers.Teacher(FrameFeatures.load(), folder / "dinov2"), open_source(folder / "images")
    ((_, classes),) = teacher.lessons({0: scene(0)}, source, range(7, 8), TABLE, 0)
    assert np.mean(classes[:, 70:] == scene(7)[1][:, 70:]) > 0.8


@pytest.mark.long
def test_a_taught_head_labels_clips_without_its_teacher(folder, tmp_path):
    clip, out, head = str(folder / "images"), str(tmp_path / "out.mkv"), tmp_path / "out.mkv.head.safetensors"
    assert cli.main(["label", clip, str(folder / "labels" / "f000.png"), "--teacher", str(folder / "dinov2"), "-o", out]) == 0
    assert json.loads(Path(f"{out}.json").read_text())["teacher"] == str(folder / "dinov2" / "model.safetensors")
    assert TrainedHead.load(head, FrameFeatures.load()).at_one_size
    for frame, again in zip(open_source(out, kind="labels"), vidgen.label(clip, head=head, teacher="gone"), strict=True):
        assert min(np.mean(ids == scene(again.index)[1]) for ids in (frame.pixels, again.classes)) > 0.95


@pytest.mark.long
def test_dinov2_teaches_scenes_by_default(folder, real_weights):
    labeling = vidgen.label(folder / "images", [folder / "labels" / "f000.png"])
    assert min(np.mean(frame.classes == scene(frame.index)[1]) for frame in labeling) > 0.95
    assert labeling.summary()["method"] == "dinov2"


@pytest.mark.parametrize(
    ("tensors", "reason"),
    [
        (None, "model.safetensors: no such weights file"),
        ({"weight": torch.ones(1)}, "model.safetensors: these are not the weights of DINOv2"),
        ({"embeddings.register_tokens": torch.ones(1)}, "with registers"),
    ],
)
def test_other_weights_are_refused(folder, tmp_path, tensors, reason):
    if tensors:
        save_file(tensors, tmp_path / "model.safetensors")
    with pytest.raises(CheckpointError, match=reason):
        vidgen.label(folder / "images", [folder / "labels" / "f000.png"], teacher=tmp_path)


@pytest.mark.slow
def test_a_beak_that_was_painted_from_the_front_is_found_from_the_side(data_root, monkeypatch, real_weights):
    monkeypatch.setattr(heads, "_LEAST_STEPS", 700)
    folder = data_root / "video" / "cockatoo"
    source = open_source(folder / "clip.mp4")
    (front, side), table = read_painted([folder / "0.png", folder / "279.png"], source)
    teacher = teachers.Teacher(FrameFeatures.load(), hub.fetch(hub.DINOV2))
    ((_, classes),) = teacher.lessons({0: (source.read(0, 1)[0].pixels, front.classes)}, source, range(279, 280), table, 0)
    found, beak = (ids == table.colors.index((40, 40, 60)) for ids in (classes, side.classes))
    assert (found & beak).sum() > 0.5 * (found | beak).sum()
