"""Boxes between the keyframes of the detector."""

import cv2
import numpy as np
import pytest

from vidgen.labeling.box_tracking import BoxTrack, BoxTracker, box_mask, tighten
from vidgen.labeling.detections import FrameDetection

SIZE = (120, 240)


def texture(seed, height, width):
    return cv2.resize(np.random.default_rng(seed).integers(0, 255, (height // 4, width // 4, 3), np.uint8), (width, height))


def true_box(index):
    """It jumps between the keyframes, where no straight line would find it."""
    left, top = 10 + 5 * index, 70 - round(16 * abs(np.sin(np.pi * index / 8)))
    return left, top, left + 28, top + 28


def frames():
    for left, top, right, bottom in map(true_box, range(33)):
        frame = texture(0, *SIZE) // 2
        frame[top:bottom, left:right] = texture(1, 28, 28)
        yield frame


def tracks(detected):
    tracker = BoxTracker(frames(), 0)
    for index in range(0, 33, 8):
        tracker.update(index, [FrameDetection("face", index, 0.5, true_box(index))] if index in detected else [])
    return tracker.tracks


@pytest.mark.parametrize("detected", [(0, 8, 16, 24, 32), (0, 16, 32), (16,)])
def test_a_face_is_covered_in_every_frame_although_looks_miss_it(detected):
    (track,) = tracks(detected)
    for index in range(33):
        left, top, right, bottom = true_box(index)
        mask = box_mask([track.boxes[index]], SIZE)
        assert mask[top:bottom, left:right].all()
        assert mask.sum() < 3 * 28**2


@pytest.mark.parametrize("order", [1, -1], ids=["lost forward", "lost backward"])
def test_a_path_that_is_lost_does_not_enlarge_the_box_if_the_other_one_arrives(order, monkeypatch):
    head = np.array([true_box(index) for index in range(9)], float)
    lost = head[::order][0] + np.outer(range(9), [0, 12, 0, 12])
    paths = iter([lost, head[::-1]] if order == 1 else [head, lost])
    tracker = BoxTracker(frames(), 0)
    tracker.update(0, [FrameDetection("face", 0, 0.5, true_box(0))])
    monkeypatch.setattr(tracker, "_follow", lambda *_: next(paths))
    tracker.update(8, [FrameDetection("face", 8, 0.5, true_box(8))])
    (track,) = tracker.tracks
    assert np.allclose([track.boxes[index] for index in range(9)], head)


def test_a_box_that_is_not_detected_again_ends():
    assert sorted(tracks([0])[0].boxes) == list(range(17))


def test_a_box_that_has_left_the_frame_covers_nothing():
    assert not box_mask([np.array([-60.0, 10, -30, 40])], SIZE).any()


def test_a_face_that_moves_by_its_own_width_is_followed():
    clip = np.stack([texture(0, *SIZE)] * 7)
    for index, frame in enumerate(clip):
        frame[40:64, 20 + 26 * index : 44 + 26 * index] = texture(1, 24, 24)
    tracker = BoxTracker(iter(clip), 0)
    tracker.update(0, [FrameDetection("face", 0, 0.5, (20, 40, 44, 64))])
    tracker.update(6, [])
    assert tracker.tracks[0].boxes[6] == pytest.approx([176, 40, 200, 64], abs=2)


@pytest.mark.parametrize(
    ("seen", "expected"),
    [
        ([(60, 60, 80, 80)], (60, 60, 80, 80)),
        ([(60, 60, 66, 66)], (0, 0, 100, 100)),
        ([(60, 60, 80, 80), (10, 10, 30, 30)], (0, 0, 100, 100)),
        ([], (0, 0, 100, 100)),
    ],
    ids=["the face", "a smaller face", "two faces", "none"],
)
def test_a_box_around_two_paths_shrinks_only_to_a_face_that_must_be_its_own(seen, expected):
    ends = [FrameDetection("face", index, 0.5, (0, 0, 20, 20)) for index in (0, 10)]
    track = BoxTrack(ends, {5: np.array([0, 0, 100, 100])})
    tighten([track], 5, [FrameDetection("face", 5, 0.5, box) for box in seen])
    assert tuple(track.boxes[5]) == expected


@pytest.mark.parametrize(("has_left", "covered"), [(True, [1]), (False, [0, 1, 2])])
def test_a_box_crosses_a_jump_only_with_its_face(has_left, covered):
    pictures = [texture(seed, *SIZE) for seed in (2, 3, 4)]
    for picture in pictures[1:2] if has_left else pictures:
        picture[30:78, 90:138] = texture(1, 48, 48)
    tracker = BoxTracker(iter(pictures), 0, jumps={1, 2})
    for index in range(3):
        tracker.update(index, [FrameDetection("face", 1, 0.5, (100, 40, 128, 68))] if index == 1 else [])
    assert [sorted(track.boxes) for track in tracker.tracks] == [covered]
