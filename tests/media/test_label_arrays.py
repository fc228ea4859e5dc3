"""Label maps in NumPy's files."""

import numpy as np
import pytest

from vidgen.errors import InputError
from vidgen.media.frames import files_read, list_sources, open_source

MAPS = np.arange(3 * 4 * 6).reshape(3, 4, 6)


def read(where) -> list[np.ndarray]:
    return [frame.pixels for frame in open_source(where, kind="labels")]


@pytest.mark.parametrize("name", ["", "*.npy", "%d.npy"])
def test_a_file_for_each_frame_is_one_clip(tmp_path, name):
    for number, ids in zip((9, 10, 11), MAPS, strict=True):
        np.save(tmp_path / f"{number}.npy", ids[None])
    assert list_sources(tmp_path / name) == [tmp_path / name]
    assert np.array_equal(read(tmp_path / name), MAPS)
    assert tmp_path / "10.npy" in files_read(tmp_path / name)


@pytest.mark.parametrize("dtype", ["int8", "uint8", ">i4", "int64", "float16"])
def test_one_file_may_hold_a_whole_clip(tmp_path, dtype):
    np.save(tmp_path / "clip.npy", MAPS.astype(dtype))
    np.savez_compressed(tmp_path / "clip.npz", predictions=MAPS.astype(dtype)[:, None])
    for name in ("clip.npy[1:]", "clip.npz[1:]"):
        assert np.array_equal(read(tmp_path / name), MAPS[1:])


def test_ignored_pixels_become_void_and_large_ids_stay(tmp_path):
    np.save(tmp_path / "map.npy", [[-1, -100], [7, 26003]])
    assert read(tmp_path / "map.npy")[0].tolist() == [[255, 255], [7, 26003]]


@pytest.mark.parametrize(
    ("array", "reason"),
    [
        (MAPS / 7, "contains non-integer values"),
        (MAPS << 20, "the largest supported id is 65535"),
        (MAPS.ravel(), "expected ids"),
        ({"a": 1}, "not a readable"),
    ],
)
def test_other_arrays_are_refused_with_the_reason(tmp_path, array, reason):
    np.save(tmp_path / "map.npy", array)
    with pytest.raises(InputError, match=reason):
        read(tmp_path / "map.npy")
