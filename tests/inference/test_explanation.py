"""`vidgen translate --explain`."""

import numpy as np
import pytest

from tests.street_scenes import SIZE, maps
from vidgen.app import cli
from vidgen.media import images
from vidgen.media.frames import open_source

pytestmark = pytest.mark.long
HEIGHT, WIDTH = SIZE


@pytest.fixture(autouse=True)
def _maps(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for number, classes in enumerate(maps()[:3]):
        images.write_png(tmp_path / "maps" / f"{number}.png", classes)


@pytest.mark.parametrize("model", ["street", None])
def test_a_sheet_ends_with_the_frame_and_shows_when_the_past_is_used(model, plain_street):
    line = ["translate", model or str(plain_street), "maps", "--label-encoding", "street", "--work-size", "input"]
    assert cli.main([*line, "-o", "plain", "--backend", "torch"]) == 0
    assert cli.main([*line, "-o", "sheets", "--explain"]) == 0
    plain, sheets = (np.stack([frame.pixels for frame in open_source(name)]) for name in ("plain", "sheets"))
    assert np.array_equal(sheets[:, -HEIGHT:, 3 * WIDTH :], plain)
    masks = sheets[:, -HEIGHT:, :WIDTH]
    assert masks[0].min() == 255
    if model == "street":  # which keeps its past only along outlines
        assert masks[-1].min() < 220 < np.median(masks[-1])
        assert sheets.shape[1] > 3 * HEIGHT
    else:
        assert masks[-1].min() < 220
        first_row = sheets[:, : sheets.shape[1] // 2]
        assert np.array_equal(first_row[1:, -HEIGHT:, WIDTH : 2 * WIDTH], plain[:-1])


def test_a_sheet_is_not_put_beside_its_input(capsys):
    assert cli.main(["translate", "street", "maps", "-o", "sheets", "--explain", "--side-by-side"]) == 2
    assert "shows the input already" in capsys.readouterr().err
