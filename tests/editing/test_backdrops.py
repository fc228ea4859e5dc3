"""A clip in the background plays in its own time."""

import pytest
from PIL import Image

from vidgen.editing.backdrops import open_backdrop
from vidgen.media.frames import open_source


def gif(path, milliseconds):
    first, *others = (Image.new("RGB", (8, 8), (10 * index, 0, 0)) for index in range(len(milliseconds)))
    first.save(path, save_all=True, append_images=others, duration=milliseconds)
    return str(path)


@pytest.mark.parametrize(
    ("of_background", "of_clip", "shown"),
    [
        ([2000, 500, 500], [500] * 7, [0, 0, 0, 0, 1, 2, 0]),
        ([500, 500, 2000], [500] * 7, [0, 1, 2, 2, 2, 2, 0]),
        ([100] * 8, [500, 100, 100], [0, 5, 6]),
    ],
)
def test_a_held_frame_lasts_as_long_as_it_says(tmp_path, of_background, of_clip, shown):
    backdrop = open_backdrop(gif(tmp_path / "behind.gif", of_background), open_source(gif(tmp_path / "clip.gif", of_clip)))
    assert [backdrop(index)[0, 0, 0] // 10 for index in range(len(of_clip))] == shown
