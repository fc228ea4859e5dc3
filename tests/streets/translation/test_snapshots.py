"""Snapshots restore state exactly, and hold nothing but data."""

import io
import itertools
from collections import Counter, defaultdict, deque

import numpy as np
import pytest
import torch

from vidgen.media.label_roles import Role
from vidgen.models.geometry.camera import CameraStep, Rotation
from vidgen.streets.translation import snapshots


def restore(state, constants=()):
    return snapshots.load(io.BytesIO(b"".join(snapshots.dump(state, constants))), constants)


def test_values_keep_their_types():
    containers = [deque([1], 3), Counter(a=2), defaultdict(list, {(1, 2): [3]}), {4}, np.s_[1:2, ::3], itertools.count(5, 2)]
    numbers = [0.1, np.inf, np.float32(0.1), np.True_, np.zeros((0, 2)), np.array(3), torch.ones(2, dtype=torch.bfloat16)]
    state = [*containers, *numbers, Role.SKY, CameraStep(np.ones(2), rotation=Rotation(yaw=1))]
    assert repr(restore(state)) == repr(state)


def test_shared_objects_cycles_layouts_and_random_numbers_go_on():
    constant, array, random = object(), np.arange(24).reshape(2, 3, 4).transpose(1, 2, 0), np.random.default_rng(1)
    state = {"one": array, "same": array, "constant": constant, "random": random}
    state["cycle"] = state
    found = restore(state, [constant])
    assert found["one"] is found["same"]
    assert (found["one"].tolist(), found["one"].strides) == (array.tolist(), array.strides)
    assert found["cycle"] is found
    assert found["constant"] is constant
    assert found["random"].random() == random.random()


def test_functions_and_foreign_classes_are_refused():
    with pytest.raises(TypeError, match="cannot hold"):
        snapshots.dump([restore])
    with pytest.raises(ValueError, match="not a vidgen class"):
        snapshots.load(io.BytesIO(b'[0, "object", "fractions:Fraction", {}]\n'))
