"""The driver that runs the steps of every model."""

import itertools
import subprocess
import sys
import threading
from contextlib import closing

import pytest

from vidgen.inference import pipeline


@pytest.mark.parametrize(("lead", "num_workers"), [(0, 0), (2, 0), (0, 1), (1, 3)])
def test_threads_change_no_item(lead, num_workers):
    steps = [
        pipeline.each(lambda number: 2 * number, lead=lead),
        pipeline.windows(3),
        pipeline.each(sum, lead=lead, num_workers=num_workers),
        pipeline.each(str),
    ]
    assert list(pipeline.run(steps, range(5))) == ["6", "12", "18", "14", "8"]


def test_a_step_with_a_lead_works_while_the_next_one_does():
    has_second = threading.Event()

    def early(number):
        if number == 1:
            has_second.set()
        return number

    steps = [pipeline.each(early, lead=1), pipeline.each(lambda _: (has_second.wait(60), threading.get_ident()))]
    assert list(pipeline.run(steps, range(2))) == [(True, threading.get_ident())] * 2


@pytest.mark.parametrize("lead", [0, 2])
def test_an_error_comes_after_the_items_before_it(lead):
    steps = [pipeline.each(lambda number: 6 // number, lead=lead), pipeline.windows(2), pipeline.each(max, num_workers=1)]
    results = pipeline.run(steps, [3, 2, 1, 0])
    assert list(itertools.islice(results, 3)) == [3, 6, 6]
    with pytest.raises(ZeroDivisionError):
        next(results)


def test_few_items_wait_and_closing_ends_the_threads():
    endless, has_ended = itertools.count(), threading.Event()

    def passing(items):
        try:
            yield from items
        finally:
            has_ended.set()

    with closing(pipeline.run([pipeline.Step(passing, lead=2), pipeline.each(abs, lead=2)], endless)) as results:
        assert list(itertools.islice(results, 50)) == list(range(50))
    assert has_ended.wait(60)
    assert next(endless) <= 50 + 2 * (2 + 1)


@pytest.mark.long
def test_it_needs_no_torch():
    program = "import sys, vidgen.inference.pipeline, vidgen.inference.model; sys.exit('torch' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
