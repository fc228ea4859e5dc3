"""Objects of label maps that move over the time of a clip."""

from pathlib import Path

import numpy as np
import pytest

from tests.scenes import scene_of
from tests.training.test_recipes import write_maps
from vidgen.app.commands.edit import edit_labels
from vidgen.editing.renderer import Renderer
from vidgen.errors import ConfigError, InputError
from vidgen.media.frames import open_source
from vidgen.models.scene.edits import Edit, Key, ObjectEdit
from vidgen.models.scene.layout import hidden_part


def edited(frames, objects, index=0):
    return Renderer(scene_of(frames)).maps(index, Edit(objects)).labels


def scene(column: int = 10) -> np.ndarray:
    """Class 1 in a square over a floor of class 2 and a wall of class 0."""
    labels = np.zeros((40, 60), np.int64)
    labels[30:] = 2
    labels[20:30, column : column + 8] = 1
    return labels


def test_an_object_goes_smoothly_from_key_to_key_and_stays_before_and_after() -> None:
    motion = ObjectEdit((1,), keys={"move": [Key((0.0, 0.0), 1.0), Key((20.0, 0.0), 3.0)]})
    assert [motion.at("move", seconds)[0] for seconds in (0, 1, 2, 3, 9)] == [0, 0, pytest.approx(10), 20, 20]
    assert motion.at("move", 1.1)[0] < 0.5


def test_behind_an_object_is_what_is_there_at_other_times() -> None:
    frames = [scene(10), scene(30)]
    frames = [np.where((np.arange(40)[:, None] > 15) & (np.arange(60) < 20) & (frame != 1), 2, frame) for frame in frames]
    motion = ObjectEdit((1,), keys={"move": [Key((25.0, 0.0))]})
    moved = edited(frames, [motion])
    assert (moved[20:30, 35:43] == 1).all()
    assert (moved[20:30, 10:18] == 2).all()


def test_an_object_turns_about_its_foot_grows_doubles_and_vanishes() -> None:
    labels = scene()
    turned = edited([labels] * 3, [ObjectEdit((1,), keys={"rotate": [Key((90.0,))]})], 0)
    assert np.nonzero(turned == 1)[1].mean() > np.nonzero(labels == 1)[1].mean() + 2
    grown = edited([labels] * 3, [ObjectEdit((1,), keys={"scale": [Key((2.0,))]})], 0)
    assert (grown == 1).sum() == pytest.approx(4 * 80, rel=0.25)
    assert grown[31:].max() == 2
    double = edited([labels] * 3, [ObjectEdit((1,), keys={"move": [Key((20.0, 0.0))]}, copied=True)], 0)
    assert (double == 1).sum() == 160
    gone = edited([labels] * 3, [ObjectEdit((1,), gone=[(1.0, 2.0)])], 1)
    assert 1 not in gone
    there = edited([labels] * 3, [ObjectEdit((1,), gone=[(1.0, 2.0)])], 2)
    assert (there == labels).all()


@pytest.mark.parametrize(("down", "front"), [(0, 3), (9, 1)])
def test_the_object_that_stands_lower_is_in_front(down: int, front: int) -> None:
    labels = scene()
    labels[15:36, 40:46] = 3
    assert edited([labels], [ObjectEdit((1,), keys={"move": [Key((29, down))]})])[25 + down, 42] == front


@pytest.mark.parametrize("order", [1, -1])
def test_of_two_moved_objects_the_lower_one_is_in_front_whichever_is_named_first(order: int) -> None:
    labels = scene()
    labels[15:36, 40:46] = 3
    far, near = ObjectEdit((1,), keys={"move": [Key((15, 0))]}), ObjectEdit((3,), keys={"move": [Key((-14, 0))]})
    assert edited([labels], [far, near][::order])[25, 28] == 3


@pytest.mark.parametrize("order", [1, -1])
def test_a_rider_who_moves_with_the_horse_stays_in_front_of_it(order: int) -> None:
    labels = np.zeros((40, 60), np.int64)
    labels[18:36, 10:34] = 1
    labels[8:26, 20:25] = 2
    both = [ObjectEdit((label,), keys={"move": [Key((15, 0))]}) for label in (1, 2)]
    assert np.array_equal(edited([labels], both[::order]), np.roll(labels, 15, axis=1))


@pytest.mark.parametrize("times", [range(2, 28), range(400, 401)])
def test_an_object_that_is_seen_briefly_is_a_subject_with_its_depth(times: range) -> None:
    passing = scene()
    passing[15:36, 40:46] = 3
    frames = [scene()] * times.start + [passing] * len(times) + [scene()] * (720 - times.stop)
    renderer = Renderer(scene_of(frames))
    assert renderer.scene.layout.subjects == [1, 3]
    assert renderer.maps(times.start, Edit([ObjectEdit((1,), keys={"move": [Key((29, 0))]})])).labels[25, 42] == 3


def test_only_near_parts_of_an_object_are_joined_behind_a_cover() -> None:
    for gap, is_joined in ((3, True), (30, False)):
        mask = (scene() == 1) | (scene(18 + gap) == 1)
        assert hidden_part(mask, ~mask)[25, 18 + gap // 2] == is_joined


def test_the_command_writes_edited_label_maps_beside_those_of_the_clip(tmp_path: Path) -> None:
    maps = [scene(10 + time).astype(np.uint8) for time in range(5)]
    labels = write_maps(tmp_path / "bird.labels.mkv", maps)
    assert edit_labels(labels)["classes"] == {"id 0": "71.7 %", "id 1": "3.3 %", "id 2": "25.0 %"}
    result = edit_labels(labels, move=["id 1:0,-10"], set_class=["id 2:id 0"])
    assert result["output"] == str(tmp_path / "bird-edited.labels.mkv")
    edited = [frame.pixels for frame in open_source(result["output"], kind="labels")]
    assert len(edited) == 5
    assert (edited[2][10:20, 12:20] == 1).all()
    assert 2 not in edited[2]
    painted = edit_labels(labels, paint=["id 2:rectangle:0,0,5,3"])
    assert painted["output"] == str(tmp_path / "bird-edited-2.labels.mkv")
    assert (open_source(painted["output"], kind="labels").read(4, 5)[0].pixels[:4, :6] == 2).all()
    with pytest.raises(ConfigError, match="no class 'head'; known are id 0, id 1, id 2"):
        edit_labels(labels, rotate=["head:10"])
    with pytest.raises(InputError, match="object 7: is given by number") as caught:
        edit_labels(labels, rotate=["7:10"])
    assert caught.value.hint.startswith("name a class instead: 'id 0', 'id 1', 'id 2';")
    with pytest.raises(ConfigError, match="`rotate` id 1:fast: expected OBJECT:DEGREES"):
        edit_labels(labels, rotate=["id 1:fast"])


def test_two_classes_can_be_swapped_and_a_moved_object_repainted(tmp_path: Path) -> None:
    labels = write_maps(tmp_path / "bird.labels.mkv", [scene().astype(np.uint8)] * 2)
    result = edit_labels(labels, set_class=["id 1:id 2", "id 2:id 1"], move=["id 1:20,0"])
    swapped = open_source(result["output"], kind="labels").read(0, 1)[0].pixels
    assert np.array_equal(swapped[:24], 2 * scene(30)[:24])
    assert (swapped[30:] == 1).all()


def at_the_bottom() -> np.ndarray:
    labels = np.zeros((80, 100), np.int64)
    labels[60:, 40:60] = 1
    return labels


@pytest.mark.parametrize("up", [1, 40])
def test_an_object_that_the_frame_cuts_off_stays_cut_off_when_it_moves_up(up: int) -> None:
    moved = edited([at_the_bottom()], [ObjectEdit((1,), keys={"move": [Key((0, -up))]})])
    assert np.array_equal(moved, np.roll(at_the_bottom(), -up, axis=0))


def test_such_an_object_leaves_no_gap_when_it_tilts_and_no_streak_when_it_lies_down() -> None:
    tilted, lying = (edited([at_the_bottom()], [ObjectEdit((1,), keys={"rotate": [Key((angle,))]})]) for angle in (10, 90))
    assert tilted[-1].sum() >= 20
    assert lying.any(axis=0).sum() <= 22
