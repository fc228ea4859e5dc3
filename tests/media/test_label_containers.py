"""Label maps give the same classes through any container, or an error that names the true cause."""

import io
import json
import sys
from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
from PIL import Image
from toy_street import Street

from tests.media.test_label_names import FINE
from tests.media_clips import write_clip
from vidgen.errors import InputError, LossyLabelsError
from vidgen.media import images, labels
from vidgen.media.frames import Frame, list_sources, open_source
from vidgen.media.label_names import nearest_classes
from vidgen.media.label_recognition import LabelReader, sample_frames
from vidgen.media.label_restoration import open_label_maps

MODEL = labels.LabelTable(FINE, labels.CAMVID.colors + labels.distinct_colors(10), tuple(range(len(FINE))))
OUTLINES = {
    "sky": [0, 0, 100, 0, 100, 100, 0, 100],
    "building": [0, 0, 28, 0, 46, 35, 56, 40, 56, 52, 0, 70],
    "tree": [54, 36, 62, 14, 76, 2, 100, 0, 100, 70, 54, 52],
    "pavement": [0, 64, 46, 50, 56, 50, 100, 64, 100, 100, 0, 100],
    "road": [48, 50, 54, 50, 100, 82, 100, 100, 0, 100, 0, 92],
    "pole": [24, 22, 26, 22, 26, 66, 24, 66],
    "car": [54, 47, 66, 47, 70, 54, 70, 66, 52, 66, 52, 54],
    "pedestrian": [10, 46, 15, 46, 15, 70, 10, 70],
}
"""Corners in percent of the frame."""
STREET_TABLES = [name for name in labels.NAMES if name != "voc"]
SIZES = [(180, 320), (360, 480), (536, 1280), (720, 1280)]


def drive(size=SIZES[0], seed=0, num_frames=2) -> np.ndarray:
    """Indices into `OUTLINES`, [T,H,W]."""
    generator, maps = np.random.default_rng(seed), np.zeros((num_frames, *size), np.uint8)
    center, zoom = generator.uniform(40, 60, 2), generator.uniform(1, 1.2)
    for time, one in enumerate(maps):
        for index, outline in enumerate(OUTLINES.values()):
            corners = (np.reshape(outline, (-1, 2)) - center) * (zoom + 0.02 * time) + center
            cv2.fillPoly(one, [np.int32(corners * size[::-1] / 100)], index)
    return maps


def stored_as(name: str, maps: np.ndarray) -> np.ndarray:
    table = labels.named(name)
    classes = np.array(list(nearest_classes(list(OUTLINES), table.names).values()))[maps]
    return table.colorize(classes) if table.values is None else np.array(table.values, np.uint8)[classes]


def truth(maps: np.ndarray) -> np.ndarray:
    return np.array([FINE.index(name) for name in OUTLINES])[maps]


def read(where, given=None, own=MODEL) -> np.ndarray:
    source, reader = open_label_maps(where, own), LabelReader(own, given)
    reader.inspect(source)
    return np.array([reader.read(frame) for frame in source])


def folder(path: Path, frames, suffix=".png", change=lambda image: image, **options) -> Path:
    path.mkdir()
    for index, pixels in enumerate(frames):
        change(Image.fromarray(np.ascontiguousarray(pixels))).save(path / f"{index}{suffix}", **options)
    return path


def in_rgb(frames: np.ndarray) -> np.ndarray:
    return frames if frames.ndim == 4 else frames[..., None].repeat(3, -1)


def video(path: Path, frames, codec="libx264", **options) -> Path:
    settings = {"crf": "18", "preset": "veryfast"} if codec == "libx264" else {"qmax": "3"}
    return write_clip(path.with_suffix(".mp4"), in_rgb(frames), codec=codec, codec_options=settings, **options)


def resized(frames: np.ndarray) -> list[np.ndarray]:
    """Smoothly, there and back."""
    return [cv2.resize(cv2.resize(one, None, fx=1.5, fy=1.5), one.shape[1::-1], interpolation=cv2.INTER_AREA) for one in frames]


def animation(path: Path, frames, **options) -> Path:
    first, *rest = map(Image.fromarray, in_rgb(frames))
    first.save(path, save_all=True, append_images=rest, **options)
    return path


EXACT = {
    "png": lambda path, frames, _: folder(path, frames),
    "rgb png": lambda path, frames, _: folder(path, in_rgb(frames)),
    "ffv1": lambda path, frames, _: write_clip(path.with_suffix(".mkv"), in_rgb(frames), codec="ffv1", pixel_format="bgr0"),
}
INEXACT = {
    "h264": lambda path, frames, way: video(path, frames, **way),
    "mpeg4": lambda path, frames, way: video(path, frames, "mpeg4", **way),
    "frames of h264": lambda path, frames, way: folder(path, [one.pixels for one in open_source(video(path, frames, **way))]),
    "jpeg": lambda path, frames, _: folder(path, frames, ".jpg", quality=90),
    "resized": lambda path, frames, _: folder(path, resized(frames)),
    "png-8": lambda path, frames, _: folder(path, resized(in_rgb(frames)), change=Image.Image.quantize),
    "gif": lambda path, frames, _: animation(path.with_suffix(".gif"), frames),
    "dithered gif": lambda path, frames, _: write_clip(path.with_suffix(".gif"), in_rgb(frames), codec="gif", pixel_format="rgb8"),
    "webp": lambda path, frames, _: animation(path.with_suffix(".webp"), frames, quality=90),
}
CONTAINERS = EXACT | INEXACT


def check_random_case(seed: int, path: Path, sizes) -> None:
    generator = np.random.default_rng(seed)
    container, size = list(CONTAINERS)[seed % len(CONTAINERS)], sizes[generator.integers(len(sizes))]
    are_ids = generator.random() < (0.6 if container in EXACT else 0.15)
    name = str(generator.choice(STREET_TABLES if are_ids else [name for name in labels.PALETTES if "voc" not in name]))
    way = {"matrix": generator.choice(["601", "709"]), "color_range": generator.choice(["limited", "full"])}
    way["tagged"], is_swapped = generator.random(2) < 0.3
    maps = drive(size, seed)
    frames = stored_as(name, maps)
    frames = np.ascontiguousarray(frames[..., ::-1]) if is_swapped and not are_ids else frames
    case = f"{name} as {container}, {size}, {way}, swapped: {is_swapped}"
    try:
        found = read(CONTAINERS[container](path, frames, way))
    except InputError as error:
        is_excused = are_ids and (container in INEXACT or "equally well" in str(error))
        if not is_excused:
            pytest.fail(f"{case}: {error}")
    else:
        assert (found == truth(maps)).mean() >= 0.99, case


@pytest.mark.parametrize("seed", range(len(CONTAINERS)))
@pytest.mark.mostly_long
def test_any_table_in_any_container_gives_the_same_classes(tmp_path, seed):
    check_random_case(seed, tmp_path / "maps", SIZES[:1])


@pytest.mark.long
@pytest.mark.parametrize("seed", range(len(CONTAINERS), 4 * len(CONTAINERS)))
def test_any_table_in_any_container_and_size_gives_the_same_classes(tmp_path, seed):
    check_random_case(seed, tmp_path / "maps", SIZES)


MAPS = drive()
COLORS, TRUTH = stored_as("palette:cityscapes", MAPS), truth(MAPS)


def is_right(found: np.ndarray) -> bool:
    return bool((found == TRUTH).mean() >= 0.99)


@pytest.mark.parametrize("name", STREET_TABLES)
def test_ids_that_a_model_of_many_classes_also_has_are_not_taken_for_its_own(name, caplog):
    reader = LabelReader(MODEL)
    assert is_right(np.array([reader.read(Frame(ids, 0, "map")) for ids in stored_as(name, MAPS)]))
    assert not caplog.messages


@pytest.mark.mostly_long
@pytest.mark.parametrize("seed", range(4))
def test_the_procedural_street_is_not_taken_for_the_models_ids(seed):
    frame = Frame(next(iter(Street(seed, 96, 160).frames(1))).labels, 0, "map")
    assert np.array_equal(LabelReader(MODEL).read(frame), LabelReader(MODEL, labels.STREET).read(frame))


@pytest.mark.parametrize("name", ["cityscapes_train_ids", "carla_13", "carla", "ade20k_train_ids", "camvid"])
@pytest.mark.mostly_long
def test_real_drives_are_recognized_in_other_tables(data_root, tmp_path, name):
    table = labels.named(name)
    values = np.array([*table.values, *table.ignore], np.uint8)
    for own, place in {"camvid": "camvid_stills/testannot", "cityscapes": "stuttgart/labels"}.items():
        converter = LabelReader(table, labels.named(own))
        frames = sample_frames(open_source(list_sources(data_root / place)[0], kind="labels"))
        where = folder(tmp_path / own, [values[converter.read(frame)][::4, ::4] for frame in frames])
        assert (read(where) == read(where, table)).mean() >= 0.99


def test_the_maps_of_the_labeler_of_drives_are_recognized_without_their_table():
    ids = stored_as("cityscapes", MAPS)[0]
    ids[150:, 150:160] = 35
    assert (LabelReader(MODEL).read(Frame(ids, 0, "map"))[150:, 150:160] == FINE.index("lane marking")).all()


def test_a_palette_with_the_models_colors_in_another_order_is_read_by_color(tmp_path):
    palette = np.array([*(MODEL.colors[FINE.index(name)] for name in OUTLINES), (1, 2, 3)], np.uint8)

    def indexed(image):
        image.putpalette(palette.tobytes())
        return image

    assert is_right(read(folder(tmp_path / "a", MAPS, change=indexed)))


def test_the_palette_tells_the_matrix_and_the_range_and_the_warning_names_them(tmp_path, caplog):
    assert is_right(read(video(tmp_path / "a", COLORS[..., ::-1], matrix="709", color_range="full", tagged=False)))
    (line,) = caplog.messages
    assert "red and blue are swapped; the color matrix is BT.709; the range is full" in line


@pytest.mark.long
def test_a_black_first_frame_decides_nothing(tmp_path):
    for name, colors in {"with": COLORS, "without black": stored_as("palette:street", MAPS)}.items():
        found = read(video(tmp_path / name, np.concatenate([0 * colors[:1], colors])))
        assert (found[1:] == read(folder(tmp_path / name, colors))).mean() >= 0.99
    reader, ids = LabelReader(MODEL), stored_as("cityscapes_train_ids", MAPS)
    assert is_right(np.array([reader.read(Frame(one, 0, "map")) for one in (0 * ids[0], *ids)])[1:])


def test_a_lossy_video_is_restored_from_standard_input(tmp_path, monkeypatch):
    for file in (video(tmp_path / "a", COLORS), EXACT["ffv1"](tmp_path / "b", stored_as("carla", MAPS), None)):
        monkeypatch.setattr(sys, "stdin", SimpleNamespace(buffer=io.BytesIO(file.read_bytes())))
        assert is_right(read("-"))


def test_a_class_of_a_larger_palette_that_comes_late_is_found(tmp_path):
    frames = stored_as("palette:carla", drive(num_frames=9))
    frames[7, 150:, 150:170] = 157, 234, 50
    assert (read(video(tmp_path / "a", frames))[7, 155:, 155:165] == FINE.index("lane marking")).all()


def test_a_few_blended_pixels_get_the_class_next_to_them():
    colors = COLORS[0].copy()
    colors[2, 130:160] = np.resize([(26, 26, 26), (77, 77, 77), (51, 51, 0)], (30, 3))
    table = labels.named("palette:cityscapes")
    assert np.array_equal(table.decode(colors, "map"), table.decode(COLORS[0], "map"))


def test_the_instance_camera_of_carla_has_the_classes_in_red(tmp_path):
    objects = np.random.default_rng(0).integers(0, 256, (len(OUTLINES), 2), np.uint8)[MAPS]
    assert is_right(read(folder(tmp_path / "a", np.concatenate([stored_as("carla", MAPS)[..., None], objects], -1))))


@pytest.mark.parametrize("container", ["png", "h264"])
def test_an_unknown_color_is_named_with_its_place(tmp_path, container):
    colors = COLORS.copy()
    colors[:, 100:130, 200:240] = 0, 255, 255
    with pytest.raises(InputError, match=r"color \(\d, 25\d, 25\d\) at row 1[0-2]\d, column 2[0-3]\d .* not in palette:cityscapes"):
        read(CONTAINERS[container](tmp_path / "a", colors, {}))


@pytest.mark.parametrize("container", ["png", "h264", "resized"])
@pytest.mark.mostly_long
def test_colors_of_ones_own_are_refused_until_their_table_is_given_or_lies_beside(tmp_path, container):
    table = labels.LabelTable(tuple(OUTLINES), labels.distinct_colors(20)[12:], None)
    where = CONTAINERS[container](tmp_path / "a", table.colorize(MAPS), {})
    with pytest.raises(InputError, match=r"has the colors \(.*not those of"):
        read(where)
    assert is_right(read(where, table))
    Path(f"{where}.table.json").write_text(json.dumps(table.to_dict()))
    assert is_right(read(where))


def test_a_black_and_white_mask_survives_compression_but_ids_do_not(tmp_path):
    table = labels.LabelTable(("background", "car"), ((0, 0, 0), (255, 255, 255)), (0, 1))
    masks = (list(OUTLINES).index("car") == MAPS).astype(np.uint8)
    assert (read(video(tmp_path / "mask", 255 * masks), own=table) == masks).mean() > 0.999
    for name, ids in {"two": masks, "red": np.stack([MAPS, 0 * MAPS, 0 * MAPS], -1)}.items():
        with pytest.raises(LossyLabelsError, match="changes label ids") as caught:
            read(video(tmp_path / name, ids), own=table)
        assert "export the ids again" in caught.value.hint


@pytest.mark.parametrize("container", ["png", "h264", "png-8"])
@pytest.mark.parametrize(("opacity", "cause", "hint"), [(0, "footage", "vidgen label CLIP --street"), (0.5, "overlay", "opacity")])
@pytest.mark.mostly_long
def test_footage_and_overlays_are_called_so(tmp_path, container, opacity, cause, hint):
    footage = [frame.pixels for frame in open_source(Path(images.__file__).parents[1] / "data/drive/drive.mp4").read(0, 2)]
    with pytest.raises(InputError, match=f"looks like (an|a photo or ordinary) {cause}") as caught:
        read(CONTAINERS[container](tmp_path / "a", np.uint8(opacity * COLORS + (1 - opacity) * np.array(footage)), {}))
    assert hint in caught.value.hint


def test_ids_of_an_unknown_table_are_refused(tmp_path):
    with pytest.raises(InputError, match="by the model's table there is hardly any road at the bottom") as caught:
        read(folder(tmp_path / "few", np.uint8([3, 1, 5, 4, 0, 2, 8, 9])[MAPS]))
    assert "`label_encoding` classes.csv" in caught.value.hint
    with pytest.raises(InputError, match="label id"):
        read(folder(tmp_path / "many", 40 + 3 * MAPS))


def test_ids_that_two_tables_explain_alike_are_asked_about(tmp_path):
    ids = stored_as("synthia", MAPS)
    ids[:, 96:122, 100:128] = 12
    with pytest.raises(InputError, match=r"fit the tables synthia.*synthia.* equally well"):
        read(folder(tmp_path / "a", ids))


def with_table(path: Path, ids: np.ndarray, names, values, colors=None) -> Path:
    table = labels.LabelTable(tuple(names), colors or labels.distinct_colors(len(names)), tuple(values))
    Path(f"{path}.table.json").write_text(json.dumps(table.to_dict()))
    return folder(path, ids)


def test_the_table_beside_wins_with_plurals_with_other_ids_and_beside_a_single_frame(tmp_path):
    assert is_right(read(with_table(tmp_path / "plural", MAPS, [f"{name.title()}s" for name in OUTLINES], range(8))))
    assert is_right(read(with_table(tmp_path / "reversed", np.uint8(21 - TRUTH), FINE, range(21, -1, -1))))
    assert np.array_equal(read(with_table(tmp_path / "single", MAPS[:1], OUTLINES, range(8))), TRUTH[:1])


def test_the_table_beside_is_named_if_it_lacks_an_id_or_its_names_mean_nothing_to_the_model(tmp_path):
    with pytest.raises(InputError, match=r"label id 7 .*short\.table\.json"):
        read(with_table(tmp_path / "short", MAPS, list(OUTLINES)[:7], range(7)))
    with pytest.raises(InputError, match=r"according to foreign\.table\.json, it mostly shows"):
        read(with_table(tmp_path / "foreign", MAPS, "abcdefgh", range(8)))


def test_a_table_beside_with_renamed_or_unnamed_classes_keeps_the_ids(tmp_path):
    ids = TRUTH.astype(np.uint8)
    assert is_right(read(with_table(tmp_path / "renamed", ids, [f"Klasse {name}" for name in FINE], MODEL.values, MODEL.colors)))
    assert is_right(
        read(with_table(tmp_path / "unnamed", ids, [f"id {value}" for value in np.unique(ids)], np.unique(ids).tolist()))
    )


@pytest.mark.parametrize(("size", "matrix"), [((536, 1280), "709"), ((600, 800), "709"), ((576, 1024), "601")])
def test_untagged_footage_is_high_definition_where_players_think_so(tmp_path, size, matrix):
    green = np.full((1, *size, 3), (40, 180, 60), np.uint8)
    (frame,) = open_source(video(tmp_path / "a", green, matrix=matrix, tagged=False))
    assert np.abs(frame.pixels[0, 0].astype(int) - (40, 180, 60)).max() <= 2
