"""The network that scores label maps learns only from frames that have their maps."""

import numpy as np
import pytest

from vidgen.errors import InputError
from vidgen.labeling.segmenter import train_segmenter
from vidgen.media import labels
from vidgen.media.images import write_png


def test_maps_of_half_the_video_are_refused_unless_it_may_be_trimmed(tmp_path):
    ids = np.zeros((32, 48), np.uint8)
    ids[:, 24:] = 1
    for index in range(4):
        write_png(tmp_path / f"frames/{index}.png", np.dstack([255 * ids] * 3))
        if index < 2:
            write_png(tmp_path / f"maps/{index}.png", ids)
    with pytest.raises(InputError, match=r"has 2 frames, but .* has 4"):
        train_segmenter(tmp_path / "frames", tmp_path / "maps", labels.plain(2))
    assert train_segmenter(tmp_path / "frames", tmp_path / "maps", labels.plain(2), allow_trim=True).num_classes == 2
