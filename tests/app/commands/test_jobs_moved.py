"""A batch is retried after its project folder has moved."""

import shutil
from contextlib import chdir

import pytest

from tests.app.functions import retry
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.cli import main
from vidgen.errors import InputError


def test_relative_paths_move_with_the_results_but_not_with_the_results_alone(tmp_path):
    (tmp_path / "old").mkdir()
    with chdir(tmp_path / "old"):
        for name in ("a.mkv", "b.mkv"):
            write_clip(tmp_path / "old" / name, smooth_frames(3, 32, 48))
        assert main(["deflicker", "a.mkv", "b.mkv", "-o", "films/steady"]) == 0
    results = (tmp_path / "old").rename(tmp_path / "new") / "films" / "steady"
    (results / "b.mp4").unlink()
    kept = (results / "a.mp4").stat().st_mtime_ns
    with pytest.raises(InputError, match="old, which no longer exists"):
        retry(shutil.copytree(results, tmp_path / "alone"))
    retry(results)
    assert (results / "b.mp4").is_file()
    assert (results / "a.mp4").stat().st_mtime_ns == kept
