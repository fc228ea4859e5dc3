"""NumPy's threads: as many as the user says, and one for small matrices."""

import cv2
import pytest

from vidgen.system import blas, cpus

pytestmark = pytest.mark.skipif(not blas.pools().info(), reason="this NumPy does not use OpenBLAS with threads of its own")


def counts():
    return {pool["num_threads"] for pool in blas.pools().info()}


@pytest.fixture(autouse=True)
def three_threads(monkeypatch):
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    with blas.pools().limit(limits=3):
        yield


def test_the_threads_come_back_when_the_last_user_leaves_in_any_order():
    first, second = blas.one_thread(), blas.one_thread()
    first.__enter__()
    second.__enter__()
    first.__exit__(None, None, None)
    assert counts() == {1}
    second.__exit__(None, None, None)
    assert counts() == {3}


def test_they_come_back_after_an_error():
    with pytest.raises(ZeroDivisionError):
        blas.one_thread()(divmod)(1, 0)
    assert counts() == {3}


def test_a_limit_set_meanwhile_holds_afterwards():
    with blas.one_thread():
        blas.limit(2)
        assert counts() == {1}
    assert counts() == {2}


@pytest.mark.parametrize(("asked", "stated", "expected"), [(1, None, 1), (8, None, 2), (None, None, 3), (1, "3", 3)])
def test_the_threads_of_a_command_are_those_of_numpy_unless_it_has_its_own(monkeypatch, asked, stated, expected):
    monkeypatch.setattr(cpus, "available", lambda: 2)
    monkeypatch.setattr(cpus, "_asked", None)
    monkeypatch.setattr(cv2, "setNumThreads", lambda _: None)
    if stated:
        monkeypatch.setenv("OPENBLAS_NUM_THREADS", stated)
    cpus.limit(asked)
    assert counts() == {expected}
