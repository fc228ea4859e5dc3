"""Work that cannot fit into a time limit is refused early."""

from types import SimpleNamespace

import pytest

from vidgen.errors import ConfigError
from vidgen.system import progress
from vidgen.training import deadline, timing


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(deadline, "time", clock)
    monkeypatch.setattr(deadline, "GRACE_SECONDS", 10.0)
    return clock


def paint(clock, durations):
    with deadline.preparing_within(0.0, 45.0):
        for seconds in progress.follow(durations, "painting", len(durations)):
            clock.now += seconds


def test_preparation_that_is_too_slow_ends_after_its_first_items(clock):
    with pytest.raises(ConfigError, match="painting would only end after about 1m 40s"):
        paint(clock, [1] * 100)
    assert clock.now == 3


def test_a_slow_first_item_is_not_taken_for_the_pace(clock):
    paint(clock, [20] + [1] * 20)
    assert clock.now == 40


def test_a_step_of_a_long_clip_is_refused_at_its_second_window(clock):
    on_window = timing._window_watcher(deadline.Deadline(0.0, 45.0), num_stages=4)
    on_window(1, 30)
    clock.now += 2
    with pytest.raises(ConfigError, match="would only end after about 4m 58s"):
        on_window(2, 30)
