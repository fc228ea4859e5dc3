"""Every kind of map, in every format, means the same to `evaluate`, and comes back from `deflicker` as it went in."""

import json
from pathlib import Path

import numpy as np
import pytest

from tests.map_formats import FORMATS, LOSSY, WITHOUT_IDS
from tests.maps import WALL, depth_of, panning, write_frames
from vidgen.app import cli
from vidgen.media.map_writing import default_output, output_places, write_maps
from vidgen.media.maps import open_maps
from vidgen.media.planning import Request
from vidgen.system import durable

FOOTAGE, IDS = (each[:, 12:60, 44:90] for each in panning(3))  # 46 columns, which DPX pads
SHARES = {"depth": depth_of(panning(3)[1])[:, 12:60, 44:90] / 9, "matte": (IDS != WALL) * np.linspace(1, 0.2, 46)}
ALL = FORMATS | WITHOUT_IDS | LOSSY
CASES = [(kind, name) for kind in ("labels", "depth", "matte") for name in ALL]


@pytest.fixture(autouse=True)
def _workplace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def saved(format_, values):
    format_.write(path := Path(f"maps{format_.suffix}"), values.astype(format_.dtype))
    return path


def same(one, other):
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(same(one[key], other[key]) for key in one)
    return one.dtype == other.dtype and np.array_equal(one, other, equal_nan=True)


@pytest.mark.parametrize(("kind", "name"), CASES)
def test_maps_are_scored_and_written_back(kind, name, capsys):
    format_, truth = ALL[name], IDS if kind == "labels" else SHARES[kind]
    levels = truth * float(format_.top)
    path = saved(format_, IDS if kind == "labels" else levels if format_.top == 1 else levels.round())
    np.save("truth.npy", truth)
    code = cli.main(["--json", "evaluate", str(path), "--kind", kind, "--target", "truth.npy"])
    printed = capsys.readouterr()
    if kind == "labels" and name not in FORMATS:
        assert code == 2
        assert "label" in printed.err
        return
    assert code == 0, printed.err
    score, best, slack = {"labels": ("miou", 1, 0), "depth": ("abs_rel", 0, 0.003), "matte": ("mad", 0, 1)}[kind]
    assert json.loads(printed.out)["metrics"][score]["value"] == pytest.approx(best, abs=slack * (5 if name in LOSSY else 1))

    words = [
        "--json",
        "deflicker",
        str(path),
        "--kind",
        kind,
        "--source",
        write_frames(Path("footage"), FOOTAGE),
        "--strength",
        "0",
    ]
    if not format_.suffix:
        for number, file in enumerate(sorted(Path("footage").iterdir()), 1001):
            file.rename(file.with_stem(str(number)))
    assert cli.main(words) == 0, capsys.readouterr().err
    before, after = format_.read(path), format_.read(Path(json.loads(capsys.readouterr().out)["output"]))
    if name in LOSSY and format_.suffix:
        assert np.abs(before.astype(int) - after).mean() < 1.5
    else:
        assert same(before, after)


@pytest.mark.parametrize("name", FORMATS | WITHOUT_IDS)
def test_any_numbers_that_are_written_are_read_again(name):
    """A map gets the numbers of another one, of a random size, with random values, holes and NaN."""
    format_, random = ALL[name], np.random.default_rng(list(name.encode()))
    for kind in ("depth", "matte", "labels")[: 2 + (name in FORMATS)]:
        shape = 3, *(2 * random.integers(18, 24, 2) + ("H.264" not in name))
        top = 200 if kind == "labels" else format_.top
        values = random.random(shape) * top * (random.random(shape) > 0.1)
        values = values if top == 1 else values.round()
        if kind == "depth" and top == 1:
            values[random.random(shape) < 0.1] = np.nan
        Path(kind).mkdir()
        where = str(saved(format_, values).rename(f"{kind}/maps{format_.suffix}"))
        maps = open_maps(where, kind)
        wanted, out = list(maps)[::-1], default_output(where, maps, "-new")
        with durable.claim(output_places(where, out)) as claim:
            write_maps(where, maps, wanted, out, Request(), claim)
        assert np.array_equal(list(open_maps(out, kind)), wanted, equal_nan=True), kind
