"""`vidgen data drive --pairs`: a rendered data set that training reads as it is."""

import itertools
import shutil
from pathlib import Path

import numpy as np
import pytest
from toy_street import Street

import vidgen
from flow.files import read_flow
from tests.app.functions import train_flow
from vidgen.app import cli
from vidgen.app.commands import data
from vidgen.app.commands.drive import drive
from vidgen.data.rendered.flow_pairs import rendered_pairs
from vidgen.data.rendered.pairs import Hood, Pair
from vidgen.data.rendered.shots import GeneratedShot
from vidgen.errors import InputError, OutputError
from vidgen.media import images
from vidgen.media.imaging.motion import warp
from vidgen.media.labels import named
from vidgen.training.data import rendered_drives as files
from vidgen.training.settings import load_run_config

BUILDING = 1
OPTIONS = {"pairs": 2, "size": "128x64", "seconds": 0.4, "fps": 10, "road": "town", "speed": 8}


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rendered") / "drives"
    assert cli.main(["data", "drive", "-o", str(folder), *(f"--{name}={value}" for name, value in OPTIONS.items())]) == 0
    return folder


def contents(folder):
    return {file.relative_to(folder): file.read_bytes() for file in folder.rglob("*.png")}


def test_drives_vary_in_all_that_is_not_fixed():
    drives = [GeneratedShot.choose(0, number, (64, 128), None, {"side": "left"}).drive for number in range(60)]
    for field in ("road", "traffic", "fps", "speed", "height_m", "pitch", "focal_length"):
        assert len({getattr(one, field) for one in drives}) >= 3, field
    assert {one.side for one in drives} == {"left"}
    assert all(one.speed is None for one in drives if one.road == "junctions")


def test_a_hood_stands_still_and_hides_the_road():
    size = (40, 80)
    ones = np.ones(size, np.uint8)
    reversing = Pair(np.zeros((*size, 3), np.uint8), ones, ones, np.full((*size, 2), (0, 2), np.float32), ones == 0)
    pair = Hood(9, size, np.random.default_rng(0)).lay_over(reversing)
    edge = (pair.labels[:, 40] == 9).argmax()
    assert not pair.flow[edge:, 40].any()
    assert np.flatnonzero(pair.is_occluded[:, 40]).tolist() == [edge - 2, edge - 1]


def test_a_folder_with_other_files_or_options_is_left_alone(tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    with pytest.raises(OutputError, match="has other files"):
        files.begin(tmp_path, {"seed": 0})
    (tmp_path / "notes.txt").unlink()
    files.begin(tmp_path, {"seed": 0})
    with pytest.raises(OutputError, match="made with `seed` 0"):
        files.begin(tmp_path, {"seed": 1})
    with pytest.raises(OutputError, match="made without `road`"):
        files.begin(tmp_path, {"seed": 0, "road": "town"})


def test_a_stored_description_is_read():
    assert files.options_of(Path(__file__).parents[1] / "fixtures/rendered") == {"seed": 0, "size": "512x256"}


@pytest.mark.long
def test_only_the_options_that_were_typed_are_fixed(root):
    assert files.options_of(root).keys() == {"seed", "plain_facades", *OPTIONS} - {"pairs"}


@pytest.mark.long
def test_the_flow_explains_a_frame_except_where_it_is_occluded(root):
    errors, changes = [], []
    for (split, name), number in itertools.product([("train", "drive-0000"), ("val", "drive-0001")], (1, 2, 3)):
        before, now = (images.read_image(root / f"{split}/images/{name}/{one:05}.png") for one in (number - 1, number))
        before = before.astype(np.float32)
        flow = read_flow(root / f"{split}/flow/{name}/{number:05}.png")[0].permute(1, 2, 0).contiguous().numpy()
        is_occluded = images.read_labels(root / f"{split}/occlusion/{name}/{number:05}.png") > 0
        error = np.abs(warp(before, flow) - now)
        errors.append(error[~is_occluded].mean())
        changes.append(np.abs(before - now)[~is_occluded].mean())
        assert error[is_occluded].mean() > 2 * errors[-1]
    assert sum(errors) < 0.46 * sum(changes)


@pytest.mark.long
def test_it_is_checked_and_previewed_but_not_packed_without_its_flow(root, tmp_path):
    for part in data.check(root)["parts"]:
        assert part["faults"] == []
        assert "road" in part["roles"][1]["classes"]
        assert not [note for note in part["notes"] if "not used" in note]
    assert cli.main(["data", "preview", str(root), "-o", str(tmp_path / "sheet.png")]) == 0
    with pytest.raises(InputError, match="shards cannot hold"):
        data.pack(root, tmp_path / "shards")


@pytest.mark.long
@pytest.mark.parametrize("kind", ["flow", "occlusion"])
def test_the_check_finds_damaged_and_missing_ground_truth(root, tmp_path, kind):
    copy = shutil.copytree(root, tmp_path / "drives")
    (copy / f"train/{kind}/drive-0000/00002.png").write_bytes(b"damaged")
    (copy / f"val/{kind}/drive-0001/00002.png").unlink()
    (damaged,), (missing,) = (part["faults"] for part in data.check(copy)["parts"])
    assert "00002.png" in damaged
    assert f"contains 2 {kind} files; 4 frames need 3" in missing


@pytest.mark.long
def test_an_interrupted_data_set_is_completed_and_can_gain_real_maps(root, tmp_path):
    copy = shutil.copytree(root, tmp_path / "drives")
    shutil.rmtree(copy / "val/flow/drive-0001")
    kept = copy / "train/images/drive-0000/00000.png"
    written_at = kept.stat().st_mtime_ns
    maps = shutil.copytree(root / "val/labels", tmp_path / "labels")
    shutil.copy(root / files.TABLE_FILE, tmp_path)
    assert drive(copy, maps=maps, **OPTIONS) == {"root": str(copy), "train": 2, "val": 1, "frames": 12}
    assert contents(copy / "val") == contents(root / "val")
    assert kept.stat().st_mtime_ns == written_at
    given, drawn = (images.read_labels(path / "00001.png") for path in (maps / "drive-0001", copy / "train/labels/maps-drive-0001"))
    assert (given == drawn).mean() > 0.8


@pytest.mark.long
def test_plain_facades_change_the_houses_but_not_the_drive(root, tmp_path):
    drive(tmp_path, **OPTIONS | {"seconds": 0.2}, plain_facades=True)
    labels = [images.read_labels(folder / "train/labels/drive-0000/00000.png") for folder in (root, tmp_path)]
    varied, plain = (images.read_image(folder / "train/images/drive-0000/00000.png").astype(int) for folder in (root, tmp_path))
    assert (labels[0] == labels[1]).mean() > 0.98
    assert np.abs(varied - plain)[labels[0] == BUILDING].mean() > 5


@pytest.mark.long
def test_train_reads_it_as_it_is_with_its_true_flow(root, tmp_path):
    vidgen.train(root, tmp_path / "run", steps=1, sets=["train.init=null", "model.generator.size=small"])
    data = load_run_config(tmp_path / "run/config.yaml", []).data
    assert (data.flow, data.occlusion, data.validation.labels) == ("train/flow", "train/occlusion", "val/labels")
    assert len(list(vidgen.load(tmp_path / "run").translate(root / "val/labels/drive-0001"))) == 4


@pytest.mark.long
def test_a_stored_recipe_of_two_scales_still_learns_from_it_and_its_model_is_fine_tuned_on_another_table(root, tmp_path):
    short = "{epochs: 1, decay_epochs: 0, clip_frames: 3, finest_only_epochs: 1}"
    sets = [f"model.schedules=[{short}, {short}]", "train.steps_per_epoch=1", "train.batch_size=1", "train.micro_batch_size=1"]
    command = [
        "train",
        "vid2vid/street_gan",
        f"--set=data.root={root}",
        "-o",
        str(tmp_path / "run"),
        *(f"--set={one}" for one in sets),
    ]
    assert cli.main([*command, "--steps=1"]) == 0
    assert vidgen.load(tmp_path / "run").working_size((64, 128)) == (32, 64)
    assert (tmp_path / "run/samples/step-0000001.png").is_file()
    assert cli.main([*command, "--steps=2"]) == 0
    model = vidgen.load(tmp_path / "run")
    assert model.translator.num_active_scales == 2
    assert np.shape(list(model.translate(root / "val/labels/drive-0001", table=model.table))) == (4, 64, 128, 3)

    clip = tmp_path / "clip"
    for number, frame in enumerate(Street(0, 96, 144).frames(6)):
        images.write_png(clip / f"images/{number}.png", frame.image)
        images.write_png(clip / f"labels/{number}.png", named("street").colorize(frame.labels))
    vidgen.train(clip, tmp_path / "tuned", init=tmp_path / "run", sets=sets)
    tuned = vidgen.load(tmp_path / "tuned")
    assert tuned.trained_size == (64, 96)
    assert tuned.card.model.generator.kind == "driving"
    assert "car" in [tuned.table.names[label] for label in tuned.card.model.generator.foreground_labels]
    shutil.rmtree(clip / "labels")
    with pytest.raises(InputError, match="has no label maps"):
        vidgen.train(clip, tmp_path / "unlabeled", init=tmp_path / "run")


@pytest.mark.long
def test_the_flow_network_learns_from_its_pairs(root, tmp_path):
    pairs = rendered_pairs(root)
    assert len(pairs) == 3
    for now, before, flow, is_visible in pairs:
        moved, still = (np.abs(now.astype(int) - other)[is_visible].mean() for other in (warp(before, np.float32(flow)), before))
        assert moved < 0.8 * still
    assert Path(train_flow(tmp_path / "run", drives=root, steps=1, height=64, width=64, max_noise=0.1)["weights"]).is_file()
    with pytest.raises(InputError, match="holds no rendered drives"):
        rendered_pairs(tmp_path)
