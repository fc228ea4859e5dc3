"""The frames of a clip that training keeps in memory."""

import numpy as np

from vidgen.media.images import write_png
from vidgen.training.data.excerpts import excerpts
from vidgen.training.data.sequences import find_sequences
from vidgen.training.data.settings import DataSettings


def test_reduced_maps_keep_their_colors_while_frames_are_averaged(tmp_path):
    stripes = np.zeros((30, 30, 3), np.uint8)
    stripes[:, ::2] = (200, 0, 100)
    for folder in ("images", "labels", "instances"):
        for number in range(2):
            write_png(tmp_path / folder / f"{number}.png", stripes)
    settings = DataSettings(root=tmp_path, condition={"labels": {"table": "discover"}, "instances": "instances"})
    (kept,) = excerpts(find_sequences(settings), (20, 20), max_frames=2)
    reds = {name: set(frame.pixels[..., 0].flat) for name, frame in next(kept.frames(0, 1)).items()}
    assert reds["labels"] == reds["instances"] == {0, 200}
    assert reds["target"] - {0, 200}
