"""Words for colors, with a detector that takes every car for a car of any color."""

import numpy as np
import pytest

from vidgen.labeling.search import Search
from vidgen.labeling.words import NotFoundError, Query
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.models.weights.detector import Detection

PAINTS = {"red": (120, 30, 45), "white": (130, 130, 135), "blue": (30, 60, 140), "black": (25, 25, 30)}


class AnyColorDetector:
    def propose(self, pixels):
        return None

    def select(self, candidates, size, names, min_score):
        return [
            Detection(names[0], 0.5 + 0.02 * (paint in names[0]), (20 * x, 0, 20 * x + 20, 20)) for x, paint in enumerate(PAINTS)
        ]


@pytest.fixture
def find(tmp_path):
    write_png(tmp_path / "cars.png", np.array([list(PAINTS.values())], np.uint8).repeat(20, 0).repeat(20, 1))
    search = Search(AnyColorDetector(), open_source(tmp_path / "cars.png"))
    return lambda text: [list(PAINTS)[one.box[0] // 20] for one in next(search.detections(Query.parse(text), [range(1)]))]


@pytest.mark.parametrize("colors", [*PAINTS, "red and blue"])
def test_only_objects_of_the_named_colors_are_taken(find, colors):
    assert find(f"all {colors} cars") == colors.split(" and ")


def test_a_color_that_nothing_has_is_an_error(find):
    with pytest.raises(NotFoundError) as refusal:
        find("green car")
    assert "another color" in refusal.value.hint
