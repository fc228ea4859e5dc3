"""`vidgen data drive --pairs N --truth`: what street-hd learns from agrees with the label maps beside it."""

import json
import shutil
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

import vidgen
from vidgen.app.commands.drive import drive
from vidgen.data.drives import TABLE, Drive
from vidgen.data.rendered.truth import examples, files
from vidgen.data.rendered.truth.clips import SIZE, TruthClip, clips_of
from vidgen.data.rendered.truth.mistakes import Mistakes
from vidgen.data.rendered.truth.object_crops import PLACE_STEPS, ObjectCrop
from vidgen.data.rendered.truth.source import TruthSource
from vidgen.errors import InputError
from vidgen.models.vid2vid.generators.street_hd import catalog, grids
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.weights.model_file import read_card

pytestmark = pytest.mark.long
OPTIONS = {"pairs": 2, "size": "128x64", "seconds": 0.3, "fps": 10, "road": "town"}


@pytest.fixture(scope="module")
def clips():
    return list(clips_of(Drive(seed=5), 3.0, 3, np.random.default_rng(0)))


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tmp_path_factory.mktemp("truth") / "drives"
    with pytest.MonkeyPatch.context() as patch:
        for name, count in (("GROUPS_PER_DRIVE", 1), ("CLIPS_PER_GROUP", 2), ("OBJECT_CROPS_PER_GROUP", 6)):
            patch.setattr(files, name, count)
        assert drive(folder, truth=True, **OPTIONS)["glimpses"] == 4
    return folder


def frames_of(clips):
    """Yield the first and the last frame of each clip, and of its mirror image, without a time axis."""
    for clip in (*clips, *map(examples._mirrored, clips)):
        for time in (0, catalog.SEQUENCE_FRAMES - 1):
            labels, *truth = clip.part(time, 1)
            yield TruthClip(labels, *(field[0] for field in truth))


def test_each_object_lies_in_its_box(clips):
    for frame in frames_of(clips):
        x, y = grids.positions(torch.empty(SIZE), SIZE[0] / SIZE[1])
        places = np.dstack(np.broadcast_arrays(*grids.onto_cylinder(x, y - float(frame.camera[1]))))
        is_object = frame.instances > 0
        boxes = frame.objects[frame.instances[is_object] - 1, 2:6]
        assert is_object.sum() > 100
        assert (np.abs(places[is_object] - boxes[:, :2]) < boxes[:, 2:] / 2 + 0.003).all()


def test_the_camera_and_the_depth_align_consecutive_label_maps(clips):
    before = after = 0
    for frame in frames_of(clips):
        camera = Camera.of(*torch.tensor(frame.camera[None, :5]).split([2, 3], dim=1))
        disparity = torch.from_numpy(cv2.resize(frame.disparities[0].astype(np.float32), SIZE[::-1]))[None]
        across, down = SIZE[1] * camera.flow(*grids.positions(disparity, SIZE[0] / SIZE[1]), disparity)[0].numpy()
        rows, columns = np.indices(SIZE, np.float32)
        earlier, now = np.ascontiguousarray(frame.labels)
        moved = cv2.remap(earlier, columns + across, rows + down, cv2.INTER_NEAREST, borderMode=cv2.BORDER_REPLICATE)
        is_scenery = (now == frame.scenery) & (now != TABLE.names.index("road"))
        before, after = before + (earlier != now)[is_scenery].sum(), after + (moved != now)[is_scenery].sum()
    assert after < before / 2


def test_a_cropped_clip_keeps_its_horizon_and_gives_its_objects_peaks(clips):
    example = examples.of_clip(clips[0], np.random.default_rng(1), 192, num_frames=3)
    assert example["labels"].shape == (3, 192, 512)
    assert np.array_equal(example["labels_before"][1:], example["labels"][:-1])
    below_horizon = (192 - 2) / 512 - 192 / 1024 - example["camera"][0, 1]
    assert np.median(example["disparities"][0, 1, -1]) == pytest.approx(below_horizon, rel=0.1)
    scores, weights = example["scores"][0]
    assert scores.max() == pytest.approx(1)
    assert not scores[weights == 0].any()


def test_the_mistakes_of_a_segmenter_cling_to_objects_for_some_frames(clips):
    clip, counts = clips[0], []
    for seed in range(8):
        is_wrong = Mistakes(clip, np.random.default_rng(seed)).labels()[1:] != clip.labels[1:]
        assert 0 < is_wrong.mean() < 0.2
        for identity in range(1, 8):
            counts.append([(is_wrong & (clip.instances == identity))[time].sum() for time in range(len(is_wrong))])
            counts[-1] = counts[-1] / (clip.instances == identity).sum((1, 2)).clip(min=1)
    is_mistaken = np.array(counts) > 0.4
    assert 0.01 < is_mistaken.mean() < 0.4
    assert is_mistaken[:, 1:][is_mistaken[:, :-1]].mean() > 0.45


def test_a_clip_of_two_frames_is_read_and_stands_still_after_them(clips, tmp_path):
    frame = next(frames_of(clips))
    fields = {name: value for name, value in frame._asdict().items() if name != "hidden"}
    np.savez(tmp_path / "glimpse-00.npz", **fields | {"objects": frame.objects[:, :6]})
    found = files.read_record(tmp_path / "glimpse-00.npz", TruthClip).part(0, 3)
    assert np.array_equal(found.labels, frame.labels[[0, 1, 1, 1]])
    assert np.array_equal(found.objects[2, :, :6], frame.objects[:, :6])
    assert found.camera[:, 2].tolist() == [frame.camera[2], 0, 0]


def test_the_places_of_an_object_crop_run_down_its_object(root):
    for path in files.list_records(root / "truth/train", ObjectCrop):
        object_crop = files.read_record(path, ObjectCrop)
        rows, columns = np.nonzero(object_crop.cover[..., 0] == 255)
        assert np.corrcoef(rows, object_crop.places[rows, columns, 1] / PLACE_STEPS)[0, 1] > 0.7


def test_a_batch_depends_only_on_its_samples(root):
    one, other = (TruthSource(root, seed=3).batch(catalog.CLIPS, 7, samples).condition.tensors for samples in ([8, 9], [9]))
    assert all(torch.equal(one[name][1:], other[name]) for name in one)


def test_a_damaged_record_is_named(root, tmp_path):
    path = tmp_path / "glimpse-00.npz"
    path.write_bytes(files.list_records(root / "truth/train", TruthClip)[0].read_bytes()[:500])
    with pytest.raises(InputError, match=r"glimpse-00\.npz: is no ground truth"):
        files.read_record(path, TruthClip)


def test_training_without_the_truth_says_how_to_add_it(root, tmp_path):
    plain = shutil.copytree(root, tmp_path / "plain", ignore=shutil.ignore_patterns("truth"))
    with pytest.raises(InputError, match="lacks the renderer's truth") as caught:
        vidgen.train(Path("vid2vid/street_hd"), tmp_path / "run", sets=[f"data.root={plain}", "model.features=null"])
    assert "--truth" in caught.value.hint


def test_the_recipe_trains_each_part_in_its_own_stage_and_resumes_bit_for_bit(root, tmp_path):
    sets = [
        f"data.root={root}",
        "model.features=null",
        "train.batch_size=1",
        "train.micro_batch_size=1",
        "train.sample_every_steps=0",
        "train.steps_per_epoch=1",
        "model.schedules=[{epochs: 2, decay_epochs: 0, frame_only_epochs: 1, adversarial_from_epoch: 1, "
        "clip_frames: 3, max_clip_frames: 3}]",
    ]
    sets += [f"model.generator.{part}_steps=1" for part in ("geometry", "sequence", "texture", "object", "mask")]

    def trained(name, steps):
        vidgen.train(Path("vid2vid/street_hd"), tmp_path / name, sets=sets, steps=steps, threads=1)
        return {name: value for name, value in read_card(tmp_path / name)[1].tensors.items() if name.startswith("generator")}

    early, resumed, whole = trained("parts", 3), trained("parts", 7), trained("whole", 7)
    assert all(torch.equal(whole[name], resumed[name]) for name in whole)
    assert {name.split(".")[2] for name in whole if not torch.equal(whole[name], early[name])} == {"foreground", "shader", "mask"}
    steps = map(json.loads, (tmp_path / "whole/metrics.jsonl").read_text().splitlines())
    *first, _, _, last = (step["stage"] for step in steps if "losses" in step)
    assert (first, last) == (["geometry", "sequences", "textures", "objects"], "mask")
