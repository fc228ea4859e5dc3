"""Points that other programs found lie where they were found, whatever size of image, keys and names their files have."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from vidgen.errors import InputError
from vidgen.media.keypoints import PointFrame, openpose_json, read_points

SIZE = (120, 160)
BODY = np.array(
    [(80, 20), (80, 35), (65, 36), (60, 50), (58, 65), (95, 36), (100, 50), (102, 65), (80, 68), (72, 68), (71, 88), (70, 108)]
    + [(88, 68), (89, 88), (90, 108), (77, 17), (83, 17), (73, 19), (87, 19)]
    + [(0, 0)] * 6,
    np.float64,
)


def people(points: np.ndarray, key: str = "pose_keypoints_2d") -> dict[str, Any]:
    return {"people": [{key: np.column_stack([points, BODY[:, 0] > 0]).ravel().tolist()}]}


def write(path: Path, content: Any) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(content))
    return path


def body(frame: PointFrame) -> np.ndarray:
    return frame.people[0].body[:, :2]


@pytest.mark.parametrize(
    "content",
    [
        people(BODY),
        people(BODY / (160, 120)),
        people(np.where(BODY > 0, BODY / (160, 120) * 2 - 1, -1)),
        {**people(BODY * 2), "canvas_width": 320, "canvas_height": 240},
        {**people(BODY / (160, 120)), "canvas_width": 512, "canvas_height": 384},
        people(BODY, "pose_keypoints"),
        people(BODY, "body_parts"),
        [{**people(BODY * 4), "canvas_width": 640, "canvas_height": 480}],
    ],
    ids=["pixels", "0..1", "-1..1", "canvas", "0..1 with a canvas", "old key", "oldest key", "list of an editor"],
)
def test_points_are_in_pixels_of_the_frames(tmp_path: Path, content: Any) -> None:
    (frame,) = read_points(write(tmp_path / "a.json", content), size=SIZE)
    np.testing.assert_allclose(body(frame), BODY, atol=1e-9)


def test_saved_points_fit_smaller_frames(tmp_path: Path) -> None:
    found = read_points(write(tmp_path / "a.json", people(BODY)), size=SIZE)
    (smaller,) = read_points(write(tmp_path / "b.json", openpose_json(found[0])), size=(60, 80))
    np.testing.assert_allclose(body(smaller), BODY / 2)


def test_points_of_an_image_of_another_aspect_are_refused(tmp_path: Path) -> None:
    write(tmp_path / "a.json", {**people(BODY), "canvas_width": 512, "canvas_height": 512})
    with pytest.raises(InputError, match="belong to an image of 512x512, but the frames are 160x120"):
        read_points(tmp_path / "a.json", size=SIZE)


@pytest.mark.parametrize("scale", [2, 4])
def test_points_of_larger_frames_are_refused_unless_their_size_is_stated(tmp_path: Path, scale: int) -> None:
    with pytest.raises(InputError, match="of the points lie outside the frames, which are 160x120"):
        read_points(write(tmp_path / "a.json", people(BODY * scale)), size=SIZE)
    stated = {**people(BODY * scale), "canvas_width": 160 * scale, "canvas_height": 120 * scale}
    np.testing.assert_allclose(body(read_points(write(tmp_path / "b.json", stated), size=SIZE)[0]), BODY)


def test_joints_that_are_guessed_beyond_the_edge_are_no_reason_to_refuse(tmp_path: Path) -> None:
    points = np.column_stack([BODY * 2, np.where((SIZE[::-1] > BODY * 2).all(axis=1), 0.9, 0.2)])
    path = write(tmp_path / "a.json", {"people": [{"pose_keypoints_2d": points.ravel().tolist()}]})
    np.testing.assert_allclose(body(read_points(path, size=SIZE)[0]), BODY * 2)


def test_a_person_with_unknown_keys_is_not_nobody(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="has the keys keypoints; expected pose_keypoints_2d"):
        read_points(write(tmp_path / "a.json", people(BODY, "keypoints")))


def coco(names: list[str], **size: int) -> dict[str, Any]:
    """A COCO file whose image number n has its people n pixels further right."""
    points = [np.column_stack([np.arange(17) + 40 + number, np.arange(17) + 50, np.full(17, 2)]) for number in range(len(names))]
    return {
        "images": [{"id": number, "file_name": name, **size} for number, name in enumerate(names)],
        "annotations": [{"image_id": number, "keypoints": found.ravel().tolist()} for number, found in enumerate(points)],
    }


def test_images_of_one_name_in_several_folders_are_told_apart(tmp_path: Path) -> None:
    names = ["a/0.jpg", "a/1.jpg", "b/0.jpg", "b/1.jpg"]
    path = write(tmp_path / "coco.json", coco(names))
    found = read_points(path, ["0", "1"], files=[tmp_path / "b/0.jpg", tmp_path / "b/1.jpg"])
    assert [body(frame)[0, 0] for frame in found] == [42, 43]
    assert [body(frame)[0, 0] for frame in read_points(path)] == [40, 41, 42, 43]
    with pytest.raises(InputError, match=r"lists 2 images called 0: a/0\.jpg, b/0\.jpg"):
        read_points(path, ["0", "1"], files=[tmp_path / "c/0.jpg", tmp_path / "c/1.jpg"])


def test_coco_points_follow_the_size_of_their_images(tmp_path: Path) -> None:
    (frame,) = read_points(write(tmp_path / "a.json", coco(["0.jpg"], width=320, height=240)), size=SIZE)
    assert body(frame)[0].tolist() == [20, 25]


def test_faces_hands_and_feet_of_whole_bodies_are_read(tmp_path: Path) -> None:
    content = coco(["0.jpg"])
    extra = {"face_kpts": 68, "lefthand_kpts": 21, "righthand_kpts": 21, "foot_kpts": 6}
    for start, (key, count) in enumerate(extra.items(), 1):
        content["annotations"][0][key] = np.column_stack([np.full((count, 2), 10 * start), np.ones(count)]).ravel().tolist()
    (frame,) = read_points(write(tmp_path / "a.json", content))
    (person,) = frame.people
    assert frame.landmarks is not None
    assert [points[0].tolist() for points in (person.face, person.left_hand, person.right_hand, person.body[19:])] == [
        [10 * start, 10 * start, 1] for start in (1, 2, 3, 4)
    ]


def found(x: float, count: int = 17) -> list[float]:
    """Points of a person who stands at x, as detectors give them."""
    return np.column_stack([np.full(count, x), np.arange(1, count + 1), np.full(count, 0.9)]).ravel().tolist()


def nose(frame: PointFrame) -> float | None:
    return float(frame.people[0].body[0, 0]) if frame.people else None


@pytest.mark.parametrize(
    "content",
    [
        [{"image_id": f"{index}.jpg", "category_id": 1, "keypoints": found(10 * index), "score": 2.9} for index in (1, 3)],
        [{"image_id": index, "keypoints": found(10 * index, 133)} for index in (3, 1)],
        [
            {
                "frame_id": index,
                "instances": [{"keypoints": np.reshape(found(10 * index), (17, 3))[:, :2].tolist(), "keypoint_scores": [0.9] * 17}][
                    : index % 2
                ],
            }
            for index in range(5)
        ],
    ],
    ids=["AlphaPose", "COCO results", "MMPose"],
)
def test_results_of_detectors_leave_frames_without_people_empty(tmp_path: Path, content: Any) -> None:
    frames = read_points(write(tmp_path / "results.json", content), num_frames=5)
    assert list(map(nose, frames)) == [None, 10, None, 30, None]
    names = ["1", "2", "3"]
    assert list(map(nose, read_points(tmp_path / "results.json", names))) == [10, None, 30]


def test_frames_of_mmpose_may_count_from_one(tmp_path: Path) -> None:
    instance = {"keypoints": np.reshape(found(10), (17, 3))[:, :2].tolist(), "keypoint_scores": [0.9] * 17}
    content = {"meta_info": {}, "instance_info": [{"frame_id": 1, "instances": [instance]}, {"frame_id": 2, "instances": []}]}
    assert list(map(nose, read_points(write(tmp_path / "a.json", content), num_frames=3))) == [10, None, None]
    write(tmp_path / "clip/0.json", [instance])
    assert list(map(nose, read_points(tmp_path / "clip"))) == [10]


def test_whole_bodies_of_detectors_have_faces_hands_and_feet(tmp_path: Path) -> None:
    (frame,) = read_points(write(tmp_path / "a.json", [{"image_id": 0, "keypoints": found(5, 133)}]))
    (person,) = frame.people
    assert (person.body[19, 1], person.face[0, 1], person.left_hand[0, 1], person.right_hand[0, 1]) == (18, 24, 92, 113)


def test_landmarks_of_ibug_are_read(tmp_path: Path) -> None:
    rows = "\n".join(f"{number}.500 {2 * number}.000" for number in range(68))
    (tmp_path / "a.pts").write_text(f"version: 1\nn_points:  68\n{{\n{rows}\n}}\n")
    landmarks = read_points(tmp_path)[0].landmarks
    assert landmarks is not None
    assert landmarks[67].tolist() == [67.5, 134]


@pytest.mark.parametrize("line", ["{x},{y}", "{x} {y}", "{x};{y}", "{x}\t{y}", " {x} , {y} "])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_landmarks_are_read_as_people_save_them(tmp_path: Path, line: str, encoding: str) -> None:
    text = "\r\n".join(line.format(x=f"{number}.5", y=2 * number) for number in range(68)) + "\r\n\r\n"
    (tmp_path / "a.txt").write_bytes(text.encode(encoding))
    (tmp_path / "b.txt").write_bytes(text.replace(".", ",").encode() if ";" in line else text.encode())
    for name in ("a.txt", "b.txt"):
        landmarks = read_points(tmp_path / name)[0].landmarks
        assert landmarks is not None
        assert landmarks[67].tolist() == [67.5, 134]
