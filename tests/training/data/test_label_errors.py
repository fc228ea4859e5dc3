"""A segmenter's errors on the maps of training clips."""

import numpy as np

from vidgen.training.data.label_errors import LabelErrors

NAMES = ("sky", "road", "car", "truck", "lane marking", "unlabeled")


def layers():
    labels = np.zeros((64, 128), np.int64)
    labels[32:], labels[24:44, 30:70], labels[46:54, 90:98], labels[:8, :8] = 1, 2, 4, -1
    instances = (labels == 2) * np.where(np.arange(128) < 50, 7, 8)
    return {"labels": labels, "instances": instances, "target": np.zeros((3, 64, 128), np.uint8)}


def disturbed(count=40):
    return [LabelErrors(NAMES, np.random.default_rng(seed)).apply(layers()) for seed in range(count)]


def test_most_labels_stay_right_and_all_stay_in_the_table():
    maps = np.stack([one["labels"] for one in disturbed()])
    assert 0.005 < (maps != layers()["labels"]).mean() < 0.08
    assert set(np.unique(maps)) == set(range(-1, len(NAMES)))
    assert (maps[:, 2, 2] == -1).all()


def test_the_cached_layers_and_the_frame_are_not_changed():
    given = layers()
    result = LabelErrors(NAMES, np.random.default_rng(0)).apply(given)
    assert result["target"] is given["target"]
    assert all(np.array_equal(given[name], value) for name, value in layers().items())


def test_some_clips_lose_their_markings_and_some_their_instances():
    clips = disturbed()
    assert 5 < sum(one["labels"][50, 94] == 1 for one in clips) < 25
    assert 10 < sum(one["instances"][34, 40] == one["instances"][34, 60] for one in clips) < 30
