"""An animated WebP file can store every frame whole."""

import numpy as np
import pytest

from vidgen.media.animations import encode_animation
from vidgen.media.frames import open_source


def test_key_frames_keep_a_slight_change(tmp_path):
    levels = [100, 103, 106, 109]
    frames = [np.full((32, 32, 3), level, np.uint8) for level in levels]
    path = tmp_path / "fade.webp"
    path.write_bytes(encode_animation(frames, [0.1] * 4, ".webp", "draft", all_key_frames=True))
    assert [frame.pixels[..., :3].mean() for frame in open_source(path)] == pytest.approx(levels, abs=2)
