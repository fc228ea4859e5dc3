"""The cache of models stays within its size."""

import os

from vidgen.animation import cache
from vidgen.training.run import Folder


def test_the_least_recently_used_models_go_but_not_one_in_training_or_a_foreign_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    folders = {}
    for age, name in enumerate(["recent", "old", "training", "used again"]):
        with cache.run_folder(None, [name]) as folders[name], Folder(folders[name]).locked():
            (folders[name] / "config.yaml").write_bytes(bytes(100_000))
        os.utime(folders[name], (1e9 - age,) * 2)
    folders["foreign"] = folders["old"].with_name("notes")
    folders["foreign"].mkdir()
    monkeypatch.setattr(cache, "MAX_BYTES", 250_000)
    with Folder(folders["training"]).locked(), cache.run_folder(None, ["used again"]):
        os.utime(folders["training"], (0, 0))
    assert [name for name, folder in folders.items() if not folder.exists()] == ["old"]
