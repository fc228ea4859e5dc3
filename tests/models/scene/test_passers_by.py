"""Passers-by against traces, on made-up cells: an object of 30 by 20, and a patch that differs from the background."""

import numpy as np
import pytest

from vidgen.models.scene.changes import Change
from vidgen.models.scene.passers_by import find_changed_areas, find_passers_by

GRID = (60, 120)
OBJECT = np.s_[15:45, 20:40]


def cells(*boxes):
    mask = np.zeros(GRID, bool)
    for box in boxes:
        mask[box] = True
    return mask


def frame_with(changed, objects=None, shadow=None, is_shade=False):
    objects = cells(OBJECT) if objects is None else objects
    shadow = cells() if shadow is None else shadow
    return find_changed_areas(objects, shadow, Change(80.0 * changed, is_darker=changed, is_shade=changed & is_shade))


def patch(column):
    return cells(np.s_[20:28, column : column + 8])


def passers_by(frames, index):
    return find_passers_by(frames.__getitem__, index, len(frames), claimed=~cells(OBJECT))


def test_a_small_thing_that_stays_on_the_object_is_carried():
    assert not passers_by([frame_with(patch(40))] * 6, 3).any()


@pytest.mark.parametrize("columns", [(40, 43, 46, 49, 52), (52, 49, 46, 43, 40)], ids=["leaves", "arrives"])
def test_a_small_thing_that_is_apart_at_another_time_passes_by(columns):
    found = passers_by([frame_with(patch(column)) for column in columns], columns.index(40))
    assert found[patch(40)].all()


def test_something_else_that_is_apart_does_not_count():
    found = passers_by([frame_with(patch(40) | patch(90))] * 3, 1)
    assert found[patch(90)].all()
    assert not found[patch(40)].any()


def test_who_steps_out_from_behind_the_object_was_never_carried():
    frames = [frame_with(cells(np.s_[20:32, 40 : 40 + width])) for width in (6, 9, 12, 15)]
    assert not passers_by(frames[:1], 0).any()
    assert passers_by(frames, 0)[20:32, 40:46].all()


def test_a_racket_is_carried_although_its_player_leaves_the_frame():
    players = [cells(np.s_[15:45, left:40]) for left in (20, 30, 36, 40)]
    assert not passers_by([frame_with(patch(40), objects=player) for player in players], 0).any()


@pytest.mark.parametrize("kind", ["shadow", "soft shade"])
def test_a_large_shadow_is_no_passer_by(kind):
    dark = cells(np.s_[45:55, 10:70])
    frame = frame_with(dark, shadow=dark) if kind == "shadow" else frame_with(dark, is_shade=True)
    assert not passers_by([frame], 0).any()


def test_legs_that_were_taken_for_a_shadow_go_with_their_body_but_the_shadow_beside_them_does_not():
    body, legs, shadow = cells(np.s_[15:35, 50:60]), cells(np.s_[35:48, 53:56]), cells(np.s_[45:50, 20:53])
    found = passers_by([frame_with(body | legs | shadow, shadow=legs | shadow)], 0)
    assert found[body | legs].all()
    assert not found[45:50, 20:44].any()
