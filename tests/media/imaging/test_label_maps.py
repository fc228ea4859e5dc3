"""Whether a picture is a label map."""

import numpy as np
import pytest

from vidgen.media.imaging.label_maps import is_label_map

ROWS, COLUMNS = np.indices((96, 128))
IDS = (ROWS // 32 * 2 + COLUMNS // 64).astype(np.uint8)
COLORS = np.random.default_rng(0).integers(30, 256, (6, 3), np.uint8)
NOISE = np.random.default_rng(1).integers(0, 256, (96, 128, 3), np.uint8)


@pytest.mark.parametrize(
    ("pixels", "alone", "with_any_count"),
    [
        pytest.param(IDS, True, True, id="ids"),
        pytest.param(COLORS[IDS], True, True, id="colors"),
        pytest.param((IDS > 2) * np.uint8(255), False, True, id="mask"),
        pytest.param((ROWS // 8 * 1000 + COLUMNS // 8).astype(np.uint16), False, True, id="many objects"),
        pytest.param(NOISE, False, False, id="photo"),
        pytest.param(np.pad(NOISE, ((180, 180), (0, 0), (0, 0))), False, False, id="photo between bars"),
        pytest.param(ROWS.astype(np.uint8), False, False, id="gradient"),
        pytest.param(np.dstack([(100 + ROWS // 5 + COLUMNS // 5).astype(np.uint8)] * 3), False, False, id="fog"),
    ],
)
def test_flat_regions_make_a_label_map(pixels: np.ndarray, alone: bool, with_any_count: bool) -> None:
    assert (is_label_map(pixels), is_label_map(pixels, any_count=True)) == (alone, with_any_count)
