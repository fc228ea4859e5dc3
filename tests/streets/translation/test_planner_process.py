"""A planner in another process makes the same street, and never outlives it."""

import os
from contextlib import closing

import numpy as np
import pytest

from tests.street_scenes import CLASSES, maps
from vidgen.errors import VidgenError
from vidgen.media.frames import open_source
from vidgen.streets.library import fleet
from vidgen.streets.planning.planner import Planner
from vidgen.streets.translation import steps
from vidgen.streets.translation.planner_process import PlannerProcess

pytestmark = pytest.mark.long
OPTIONS = {"work_size": "input", "look_ahead": 0.2}


@pytest.fixture
def expected(street_model, drive_file):
    return list(street_model.translate(drive_file, **OPTIONS))


@pytest.fixture
def started(expected, monkeypatch):
    """The processes that streets start from here on."""
    processes = []

    def start(*arguments):
        processes.append(PlannerProcess(*arguments))
        return processes[-1]

    monkeypatch.setattr(steps, "_is_worth_a_process", lambda _: True)
    monkeypatch.setattr(steps, "PlannerProcess", start)
    return processes


def test_one_process_plans_all_parts_whatever_the_working_folder_holds(street_model, drive_file, expected, started):
    drive_file.with_name("json.py").write_text("raise SystemExit")
    assert np.array_equal(list(street_model.translate(drive_file, **OPTIONS)), expected)
    assert [one._process.poll() is not None for one in started] == [True]


def test_another_process_goes_on_where_the_kept_plans_end(street_model, drive_file, expected, started):
    translation = street_model.translate(street_model.open(drive_file, keep_plans=True), **OPTIONS)
    assert len(list(zip(range(4), translation, strict=False))) == 4
    assert np.array_equal(list(translation), expected)
    assert [one._process.poll() is not None for one in started] == [True, True]


def test_a_street_whose_planner_was_killed_says_so_and_resumes(street_model, drive_file, expected, started, monkeypatch):
    def kill(process):
        process._process.kill()
        return process.copy()

    translation = street_model.translate(drive_file, **OPTIONS)
    with monkeypatch.context() as patched:
        patched.setattr(PlannerProcess, "finish", kill)
        with pytest.raises(VidgenError, match="plans the street has ended"):
            translation.save("street.apng")
    assert list(drive_file.parent.glob("*.resume/checkpoint.json"))
    translation.save("street.apng")
    assert np.array_equal([frame.pixels for frame in open_source("street.apng")], expected)


def test_it_ends_quietly_when_its_caller_is_gone(capfd):
    process = PlannerProcess(Planner(CLASSES, fleet.shapes()), fleet.shapes())
    assert process.push(next(iter(maps())), None, None).geometry.is_cut
    process._calls.close()
    assert process._process.wait() == 0
    process.close()
    assert not capfd.readouterr().err


def test_other_text_on_its_standard_output_is_no_result(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text("print('hello' * 50_000, end='', flush=True); print('later')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("OPENCV_LOG_LEVEL", "INFO")
    with closing(PlannerProcess(Planner(CLASSES, fleet.shapes()), fleet.shapes())) as process:
        assert process.push(next(iter(maps())), None, None).geometry.is_cut
