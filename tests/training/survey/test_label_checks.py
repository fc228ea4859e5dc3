"""Label maps are compared with their frames: offsets and shifts are corrected, and the maps of other frames are refused."""

from pathlib import Path

import cv2
import numpy as np
import pytest

import vidgen
from tests.folder_layouts import write_layout
from vidgen.app.commands.data import check
from vidgen.errors import InputError
from vidgen.media import labels
from vidgen.media.sources import ArraySource
from vidgen.nn import ClipDataset
from vidgen.training.data.sequences import Sequence, with_alignment
from vidgen.training.settings import load_run_config
from vidgen.training.survey import pair_checks
from vidgen.training.survey.pair_checks import check_label_maps

HEIGHT, WIDTH, NUM_CLASSES = 96, 160, 6
COLORS = np.array([[90, 90, 90], [200, 60, 40], [40, 180, 70], [30, 50, 190], [220, 210, 80], [20, 20, 30]], np.uint8)
TABLE = labels.plain(NUM_CLASSES, ())


def drifting(num_frames: int, seed: int = 0) -> np.ndarray:
    """Return the classes of discs and thin rods that each move their own way, uint8 [T,H,W]."""
    random = np.random.default_rng(seed)
    maps = np.zeros((num_frames, HEIGHT, WIDTH), np.uint8)
    for number in range(30):
        start, speed, rod = random.uniform(0, (WIDTH, HEIGHT)), random.uniform(-2.5, 2.5, 2), random.uniform(-25, 25, 2)
        for time, ids in enumerate(maps):
            place = start + speed * time
            cv2.circle(ids, place.astype(int).tolist(), 3 + number % 7, 1 + number % 5, -1)
            cv2.line(ids, place.astype(int).tolist(), (place + rod).astype(int).tolist(), 1 + number % 5, 2)
    return maps


def filmed(maps: np.ndarray) -> np.ndarray:
    return COLORS[maps] + np.random.default_rng(0).integers(0, 24, (*maps.shape, 1), dtype=np.uint8)


def clip(maps: np.ndarray, frames: np.ndarray, name: str = "clip") -> Sequence:
    return Sequence(name, ArraySource(frames, name=name), {"labels": ArraySource(maps, name=f"maps of {name}")}, 0, len(maps))


MAPS = drifting(16)


@pytest.mark.parametrize(
    ("maps", "shown", "report"),
    [
        (MAPS[3:], MAPS[:13], "the target is 3 frames behind the input"),
        (MAPS[:14], np.delete(MAPS, [8, 9], 0), "from frame 8 on: the input is 2 frames behind the target"),
        (MAPS, np.roll(MAPS, (-4, 6), (1, 2)), "the target is shifted by about x=6, y=-4 pixels"),
    ],
    ids=["offset", "dropped", "shift"],
)
def test_misaligned_maps_get_their_own_frames(maps, shown, report):
    (doubt,) = (found := check_label_maps([clip(maps, filmed(shown))], TABLE)).doubts
    assert doubt.kind == "correctable"
    assert report in doubt.text
    pairs = [pair for part in with_alignment([clip(maps, COLORS[shown])], found.alignment) for pair in part.frames()]
    assert len(pairs) >= 10
    assert all(np.array_equal(COLORS[pair["labels"].pixels], pair["target"].pixels) for pair in pairs)


@pytest.mark.parametrize("num_frames", [1, 6])
def test_one_wrong_clip_in_four_is_a_fault(num_frames):
    scenes = [drifting(num_frames, seed) for seed in range(5)]
    clips = [clip(scenes[4 if index == 2 else index], filmed(scenes[index]), str(index)) for index in range(4)]
    (doubt,) = check_label_maps(clips, TABLE).doubts
    assert doubt.kind == "fault"
    assert "maps of 2 and 2" in doubt.text


def test_an_offset_in_the_sample_has_all_clips_compared(monkeypatch):
    monkeypatch.setattr(pair_checks, "_MOST_LABELED_CLIPS", 1)
    clips = [clip(MAPS[2:10], filmed(MAPS[:8]), name) for name in "ab"]
    assert list(check_label_maps(clips, TABLE).alignment) == ["a", "b"]


def boxes(maps: np.ndarray) -> np.ndarray:
    """Return many small boxes, which follow no edge."""
    rows, columns = np.indices(maps.shape[1:])
    return np.broadcast_to((rows % 16 < 4) & (columns % 40 < 30), maps.shape).astype(np.uint8)


@pytest.mark.parametrize(
    ("maps", "frames"),
    [
        (MAPS, filmed(MAPS)),
        (np.stack([cv2.dilate(ids, np.ones((7, 7), np.uint8)) for ids in np.minimum(MAPS, 1)]), filmed(MAPS)),
        (boxes(MAPS), filmed(MAPS)),
        (np.zeros_like(MAPS), filmed(MAPS)),
        (MAPS, np.zeros_like(filmed(MAPS))),
        (MAPS[[0] * 8], filmed(MAPS[[0] * 8])),
    ],
    ids=["exact", "too wide", "boxes", "empty", "black frames", "tripod"],
)
def test_sound_maps_are_taken_as_they_are(maps, frames):
    assert check_label_maps([clip(maps, frames)], TABLE) == pair_checks.PairCheck((), {})


def written(root: Path, maps: np.ndarray, shown: np.ndarray) -> Path:
    return write_layout(root, {"images/a/{}.png": filmed(shown), "labels/a/{}.png": maps})


def test_every_reader_of_a_data_set_refuses_the_maps_of_another_clip(tmp_path):
    root = written(tmp_path / "data", drifting(6, seed=1), MAPS[:6])
    assert "the pairs do not match" in check(root)["faults"][0]
    with pytest.raises(InputError, match="the pairs do not match"):
        ClipDataset(root, flow=None)
    with pytest.raises(InputError, match="the pairs do not match"):
        vidgen.train(root, tmp_path / "run", steps=1)
    assert not (tmp_path / "run").exists()
    assert len(ClipDataset(root, flow=None, is_checked=False)) == 3


def test_a_data_set_for_pytorch_corrects_an_offset(tmp_path):
    items = ClipDataset(written(tmp_path, MAPS[3:], MAPS[:13]), flow=None)
    shown, wanted = 127.5 * (items[-1]["target"].movedim(1, -1).numpy() + 1), COLORS[items[-1]["labels"].numpy()]
    assert len(items) == 7
    assert np.abs(shown - wanted).max() < 24


@pytest.mark.long
def test_a_run_learns_from_corrected_maps(tmp_path):
    vidgen.train(written(tmp_path / "data", MAPS[3:], MAPS[:13]), tmp_path / "run", sets=["train.sample_every_steps=0"], steps=1)
    assert [part.offset for part in load_run_config(tmp_path / "run/config.yaml", []).data.alignment["a"]] == [3]
