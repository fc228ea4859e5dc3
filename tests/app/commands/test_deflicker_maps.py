"""`vidgen deflicker` writes maps as they came, and never averages ids."""

import json
import tracemalloc
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import OpenImageIO
import pytest
from PIL import Image

from tests.maps import STRAY, WALL, depth_of, panning, write_frames
from tests.media_clips import write_clip
from vidgen.app import cli
from vidgen.media import depth, labels
from vidgen.media.frames import open_sink
from vidgen.media.map_writing import output_places, write_maps
from vidgen.media.maps import are_label_maps, open_maps
from vidgen.media.planning import Request
from vidgen.system import durable

FOOTAGE, IDS = panning(6)
SPOILED = IDS.copy()
SPOILED[3, 4:16, 90:110] = STRAY
PALETTE = np.random.default_rng(0).integers(0, 256, (40, 3), np.uint8)


@pytest.fixture(autouse=True)
def _workplace(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_frames(Path("footage"), FOOTAGE)


def deflicker(capsys, *words):
    assert cli.main(["--json", "deflicker", *words, "--source", "footage"]) == 0, capsys.readouterr().err
    return json.loads(capsys.readouterr().out)["output"]


def each(suffix, write):
    def save(maps):
        Path("maps").mkdir()
        for index, one in enumerate(maps):
            write(f"maps/frame{index}{suffix}", one)
        return "maps"

    return save


def stack(name, write):
    return lambda maps: (write(name, maps), name)[1]


def indexed(name, ids):
    image = Image.fromarray(ids)
    image.putpalette(PALETTE.tobytes())
    image.save(name)


def ffv1(name, maps):
    with open_sink(name, kind="labels", time_base=Fraction(1, 25), frame_rate=Fraction(25)) as sink:
        for index, one in enumerate(maps):
            sink.write(one, index)


def exr(channel):
    def write(name, values):
        spec = OpenImageIO.ImageSpec(values.shape[1], values.shape[0], 4, "float")
        spec.channelnames = ("R", "G", "B", channel)
        out = OpenImageIO.ImageOutput.create(name)
        assert out.open(name, spec)
        assert out.write_image(np.dstack([FOOTAGE[0] / np.float32(255), values]))
        out.close()

    return write


PNG = each(".png", cv2.imwrite)
LABEL_FORMATS = {
    "8 bits": (lambda ids: ids, PNG),
    "16 bits": (lambda ids: ids.astype(np.uint16) * 1001, PNG),
    "colors": (lambda ids: PALETTE[ids], PNG),
    "palette": (lambda ids: ids, each(".png", indexed)),
    "one bit": (lambda ids: ids != WALL, each(".png", lambda name, mask: Image.fromarray(mask).save(name))),
    "video": (lambda ids: ids, stack("maps.mkv", ffv1)),
    "npy": (lambda ids: np.where(ids == WALL, -1, ids.astype(np.int64)), stack("maps.npy", np.save)),
    "npy for each": (lambda ids: ids.astype(np.int32), each(".npy", np.save)),
    "npy with a channel": (lambda ids: ids[:, None], stack("maps.npy", np.save)),
    "npy in Fortran's order": (np.asfortranarray, stack("maps.npy", np.save)),
    "npz": (lambda ids: ids, stack("maps.npz", lambda name, maps: np.savez(name, classes=maps))),
}


def stored(where):
    """All that the files at a place hold."""
    path = Path(where)
    if path.is_dir():
        return {file.name: stored(file) for file in path.glob("frame*")}
    if path.suffix == ".png":
        with Image.open(path) as image:
            return image.mode, image.getpalette(), image.tobytes()
    if path.suffix == ".mkv":
        return [(frame.pts, frame.pixels.tolist()) for frame in open_maps(path, "labels").frames()]
    arrays = dict(np.load(path)) if path.suffix == ".npz" else {"": np.load(path)}
    return {name: (array.dtype, array.tolist()) for name, array in arrays.items()}


@pytest.mark.parametrize("name", LABEL_FORMATS)
def test_label_maps_are_recognized_and_return_in_their_own_format(name, capsys, monkeypatch):
    encode, save = LABEL_FORMATS[name]
    result = stored(deflicker(capsys, save(encode(SPOILED))))
    Path("truth").mkdir()
    monkeypatch.chdir("truth")
    assert result == stored(save(encode(IDS)))


DEPTH, ALPHA = depth_of(IDS), np.where(IDS == WALL, 0, 0.8).astype(np.float32)
FORMATS = {
    "depth in millimeters": ("depth", lambda maps: (1000 * maps).astype(np.uint16), PNG),
    "depth in pfm": ("depth", lambda maps: maps, each(".pfm", cv2.imwrite)),
    "depth in exr": ("depth", lambda maps: maps, each(".exr", exr("Z"))),
    "depth in half floats": ("depth", lambda maps: maps.astype(np.float16), stack("maps.npy", np.save)),
    "depth in inferno": ("depth", lambda maps: [depth.from_numbers(20 * one, "inferno")[..., ::-1] for one in maps], PNG),
    "depth in a lossy video": (
        "depth",
        lambda maps: [depth.from_numbers(20 * one, "viridis") for one in maps],
        stack("maps.mp4", lambda name, maps: write_clip(Path(name), maps)),
    ),
    "matte in gray": ("matte", lambda maps: (255 * maps).astype(np.uint8), PNG),
    "matte in 16 bits": ("matte", lambda maps: (65535 * maps).astype(np.uint16), PNG),
    "matte in alpha": ("matte", lambda maps: np.concatenate([FOOTAGE, (255 * maps[..., None]).astype(np.uint8)], axis=3), PNG),
    "matte in exr": ("matte", lambda maps: maps, each(".exr", exr("A"))),
    "matte in floats": ("matte", lambda maps: maps, each(".npy", np.save)),
}


@pytest.mark.parametrize("name", FORMATS)
def test_depth_and_mattes_keep_their_format_and_unit(name, capsys):
    kind, encode, save = FORMATS[name]
    spoiled = (DEPTH if kind == "depth" else ALPHA).copy()
    spoiled[3] *= 0.85
    before = open_maps(where := save(encode(spoiled)), kind)
    after = open_maps(deflicker(capsys, where, "--kind", kind), kind)
    assert after.source.paths[0].suffix == before.source.paths[0].suffix
    old, new = (next(maps.frames()).pixels for maps in (before, after))
    assert (new.dtype, new.shape) == (old.dtype, old.shape)
    old_levels, levels = (np.array([one[30:50, 85:100].mean() for one in maps]) for maps in (before, after))
    assert np.ptp(levels) < 0.3 * np.ptp(old_levels)
    assert levels.mean() == pytest.approx(old_levels[0], rel=0.05)
    if name == "matte in alpha":
        assert np.array_equal(new[..., :3], old[..., :3])
    if name.endswith("exr"):
        colors = OpenImageIO.ImageBuf(str(after.source.paths[3])).get_pixels("float")[..., :3]
        assert np.array_equal(colors, FOOTAGE[0] / np.float32(255))


@pytest.mark.parametrize("kind", ["labels", "depth"])
def test_an_archive_is_read_and_written_without_holding_its_stack(kind):
    np.savez_compressed("maps.npz", stack := np.tile(IDS.astype(np.float64), (10, 2, 2)))
    tracemalloc.start()
    try:
        maps = open_maps("maps.npz", kind)
        with durable.claim(output_places("maps.npz", "copy.npz")) as claim:
            write_maps("maps.npz", maps, maps, "copy.npz", Request(), claim)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < stack.nbytes / 2
    assert np.array_equal(np.load("copy.npz")["arr_0"], stack)


def test_a_label_table_comes_along(capsys):
    durable.write_json(Path("maps.table.json"), labels.named("cityscapes").to_dict())
    deflicker(capsys, PNG(SPOILED), "-o", "steady/")
    assert Path("steady.table.json").read_bytes() == Path("maps.table.json").read_bytes()


def test_each_clip_of_a_folder_gets_its_own_footage(capsys):
    for name in "ab":
        write_frames(Path("clips", name), FOOTAGE)
        Path("maps").mkdir(exist_ok=True)
        np.save(f"maps/{name}.npy", SPOILED)
    assert cli.main(["deflicker", "maps", "--source", "clips", "-o", "steady"]) == 0, capsys.readouterr().err
    assert np.array_equal(np.load("steady/b.npy"), IDS)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "needs their footage as --source"),
        (["--source", "footage[:4]"], "2 frames of the footage are missing"),
        (["--source", "footage", "-o", "steady.mp4"], ".mp4 cannot keep the ids"),
    ],
)
def test_what_would_spoil_label_maps_is_refused(words, message, capsys):
    assert cli.main(["deflicker", PNG(SPOILED), *words]) != 0
    assert message in capsys.readouterr().err
    assert not list(Path().glob("*steady*"))


@pytest.mark.parametrize(
    ("save", "message"),
    [
        (lambda: each(".jpg", cv2.imwrite)(SPOILED), "add --kind depth or matte"),
        (lambda: stack("maps.npy", np.save)(np.moveaxis(SPOILED, 0, 2)), "seems to be [H,W,T]"),
    ],
    ids=["lossy", "time last"],
)
def test_maps_that_would_be_misread_are_refused(save, message, capsys):
    assert cli.main(["deflicker", save(), "--source", "footage"]) != 0
    assert message in capsys.readouterr().err


def test_depth_in_the_colors_of_depth_anything_is_read():
    blue, yellow, red = (94, 79, 162), (255, 255, 191), (158, 1, 66)
    assert depth.to_numbers(np.uint8([[blue, yellow, red]]), "spectral")[0] == pytest.approx([0, 127.5, 255], abs=0.5)


def test_footage_and_flat_pictures_that_flicker_are_no_label_maps():
    assert not are_label_maps("footage")
    assert not are_label_maps(
        write_frames(Path("cartoon"), np.stack([PALETTE[ids] // 2 + 3 * index for index, ids in enumerate(IDS)]))
    )
    assert not are_label_maps(
        write_frames(Path("soft"), np.stack([cv2.GaussianBlur(255 * (ids != WALL).view(np.uint8), (0, 0), 2) for ids in IDS]))
    )


def test_footage_with_masks_in_its_folder_is_footage():
    for index, ids in enumerate(IDS):
        cv2.imwrite(f"footage/{index:03d}_mask.png", ids)
    assert not are_label_maps("footage")


def test_the_maps_before_some_damage_are_steadied_on_request(capsys):
    ffv1("maps.mkv", IDS)
    with av.open("maps.mkv") as file:
        position = [packet.pos for packet in file.demux()][4]
    content = bytearray(Path("maps.mkv").read_bytes())
    content[position + 20] ^= 255
    Path("maps.mkv").write_bytes(content)
    out = deflicker(capsys, "maps.mkv", "--kind", "labels", "--allow-truncated", "--threads", "1")  # threads read ahead
    steady = np.array(list(open_maps(out, "labels")))
    assert len(steady) == 4
    assert (steady == IDS[:4]).mean() > 0.99


def test_a_batch_takes_the_named_array_of_each_clip(capsys):
    Path("maps").mkdir()
    for name in "ab":
        write_frames(Path("clips", name), FOOTAGE)
        np.savez(f"maps/{name}.npz", left=SPOILED, right=SPOILED)
    assert cli.main(["deflicker", "maps[left]", "--kind", "labels", "--source", "clips", "-o", "steady"]) == 0, (
        capsys.readouterr().err
    )
    assert stored("steady/b.npz") == {"left": (np.uint8, IDS.tolist()), "right": (np.uint8, SPOILED.tolist())}
