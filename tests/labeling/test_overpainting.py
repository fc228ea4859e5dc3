"""People paint on the frame itself, and seldom cover all of it."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image

import vidgen
from tests.labeling.test_painted_frames import scene, write_scene
from vidgen.errors import InputError
from vidgen.labeling.painted import read_painted, warn_of_misfits, with_names
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.imaging.masks import overlap
from vidgen.media.labels import LabelTable
from vidgen.media.sources import ArraySource

RED, GREEN, BLUE, WHITE = (255, 0, 0), (0, 255, 0), (0, 0, 255), (255, 255, 255)


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_scene(tmp_path_factory.mktemp("scene")) / "images"


def filled(time, color=RED):
    return cv2.circle(scene(time)[0], (20 + 3 * time, 34), 14, color, cv2.FILLED, cv2.LINE_AA)


def read(clip, folder, pictures, table=None):
    for name, picture in pictures.items():
        write_png(folder / name, picture)
    return read_painted([folder / name for name in pictures], open_source(clip), table)


def names(painted, table, *places):
    return [table.names[value] if (value := painted.classes[place]) >= 0 else None for place in places]


@pytest.mark.long
def test_a_filled_subject_labels_the_clip(clip, tmp_path):
    write_png(tmp_path / "mine.png", filled(3))
    labeling = vidgen.label(clip, [tmp_path / "mine.png"])
    assert (labeling.table.names, list(labeling.painted)) == (("background", "color 255,0,0"), [3])
    for frame in labeling:
        assert np.mean((frame.classes == 1) == (scene(frame.index)[1] == 2)) > 0.95


def test_a_painting_with_the_wrong_number_goes_to_the_frame_that_it_shows(clip, tmp_path, caplog):
    (painted,), _ = read(clip, tmp_path, {"1.png": filled(6)})
    assert painted.index == 6
    assert "shows frame 6" in caplog.text


def test_strokes_say_nothing_about_the_rest(clip, tmp_path, caplog):
    picture = scene(0)[0]
    for color, start, stop in ((BLUE, (5, 8), (90, 8)), (GREEN, (5, 57), (90, 57)), (RED, (12, 34), (28, 34))):
        cv2.line(picture, start, stop, color, 4)
    (painted,), table = read(clip, tmp_path, {"f000.png": picture})
    assert names(painted, table, (8, 50), (57, 50), (34, 20), (25, 70)) == ["color 0,0,255", "color 0,255,0", "color 255,0,0", None]
    warn_of_misfits([painted], open_source(clip))
    assert "loosely" not in caplog.text


def test_a_gap_in_a_painting_does_not_count_as_the_nearest_color(clip, tmp_path):
    picture, classes = scene(0)
    painting = np.array([BLUE, GREEN, RED], np.uint8)[classes]
    painting[10:50, 60:85] = picture[10:50, 60:85]
    (painted,), table = read(clip, tmp_path, {"f000.png": painting})
    assert table.num_classes == 3
    assert (painted.classes[10:50, 60:85] == -1).all()
    assert (painted.classes[:, :60] >= 0).all()


def test_a_flat_area_of_the_frame_is_no_paint_even_in_the_same_color(tmp_path):
    picture = scene(0)[0]
    picture[:12] = WHITE
    write_png(tmp_path / "clip" / "0.png", picture)
    (painted,), table = read(tmp_path / "clip", tmp_path, {"0.png": cv2.circle(picture, (20, 34), 14, WHITE, cv2.FILLED)})
    assert names(painted, table, (5, 50), (34, 20)) == ["background", "color 255,255,255"]


def test_the_background_avoids_a_painted_gray_and_keeps_its_class_in_a_corrected_map(clip, tmp_path):
    (first,), table = read(clip, tmp_path, {"f000.png": filled(0, (120, 130, 128))})
    corrected = table.colorize(first.classes.clip(min=0))
    (_, second), both = read(clip, tmp_path, {"f000.png": filled(0, (120, 130, 128)), "f001.png": corrected})
    assert both == table
    assert names(second, both, (5, 70), (34, 20)) == ["background", "color 120,130,128"]


def test_a_given_table_gets_no_background_that_it_lacks(clip, tmp_path):
    (painted,), table = read(clip, tmp_path, {"f000.png": filled(0)}, LabelTable(("sky", "ball"), ((128, 128, 128), RED), None))
    assert names(painted, table, (5, 70), (34, 20)) == [None, "ball"]


def test_a_frame_that_another_program_exported_is_recognized(clip, tmp_path):
    exported = cv2.circle(cv2.convertScaleAbs(scene(5)[0], alpha=1.02, beta=2), (35, 34), 14, RED, cv2.FILLED)
    (painted,), table = read(clip, tmp_path, {"mine.png": exported})
    assert (painted.index, table.num_classes) == (5, 2)


@pytest.mark.parametrize(
    ("picture", "message"),
    [
        (scene(0)[0], "has no paint"),
        (filled(0)[::-1], "photograph"),
    ],
    ids=["unpainted", "another image"],
)
def test_what_cannot_be_read_is_refused(clip, tmp_path, picture, message):
    with pytest.raises(InputError, match=message):
        read(clip, tmp_path, {"f000.png": np.ascontiguousarray(picture)})


def mixed(photo, alpha, color=BLUE):
    return np.rint(photo + alpha[..., None] * (np.array(color) - photo)).astype(np.uint8)


def outline(photo, mask):
    contours, _ = cv2.findContours(mask.astype(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_NONE)
    return cv2.drawContours(photo.copy(), contours, -1, BLUE, 2)


PAINTINGS = {
    "ninety.png": lambda photo, mask: mixed(photo, 0.9 * mask),
    "translucent.png": lambda photo, mask: mixed(photo, 0.4 * mask),
    "soft.png": lambda photo, mask: mixed(photo, cv2.GaussianBlur(mask, (0, 0), 3)),
    "compressed.jpg": mixed,
    "lighter.png": lambda photo, mask: mixed(255 * (photo / 255) ** 0.75, mask),
    "outline.png": outline,
    "layer-3 (1).png": lambda _, mask: (mask[..., None] * (*BLUE, 128)).astype(np.uint8),
    "cut-out.png": lambda photo, mask: np.dstack([photo, 255 * mask]).astype(np.uint8),
}


@pytest.mark.parametrize("name", PAINTINGS)
def test_any_way_to_paint_gives_one_object_in_its_frame(clip, tmp_path, name):
    photo, classes = scene(3)
    Image.fromarray(PAINTINGS[name](photo, (classes == 2).astype(float))).save(tmp_path / name, quality=90)
    (painted,), table = read_painted([tmp_path / name], open_source(clip))
    assert (painted.index, table.num_classes) == (3, 2)
    assert overlap(painted.classes == 1 - table.names.index("background"), classes == 2) > 0.85


def test_translucent_brushes_keep_their_classes_across_frames_and_a_bare_frame_is_skipped(clip, tmp_path):
    patch = np.pad(np.full((24, 24), 0.5), ((20, 20), (66, 6)))
    pictures = {f"{time}.png": mixed(mixed(scene(time)[0], 0.5 * (scene(time)[1] == 2)), patch, RED) for time in (0, 2)}
    both, table = read(clip, tmp_path, {"frame-0.png": scene(0)[0], **pictures})
    table = with_names(table, "ball=blue,patch=red")
    assert [names(one, table, (34, 22), (24, 80), (40, 80)) for one in both] == [["ball", "patch", "patch"]] * 2


def test_colors_go_by_their_everyday_names():
    table = LabelTable(("a", "background", "c"), (GREEN, (128, 128, 128), (195, 195, 195)), None)
    assert with_names(table, "car=green,road=gray").names == with_names(table, "car,road").names == ("car", "background", "road")
    for text, reason in (("car=blue", "nothing is painted"), ("car=green,bus=lime", "both name")):
        with pytest.raises(InputError, match=reason):
            with_names(table, text)


@pytest.mark.long
@pytest.mark.parametrize("name", ["mine.png", "mine.gif"])
@pytest.mark.parametrize("palette", ["adaptive", "dithered", "web"])
def test_a_painted_frame_may_be_exported_with_a_palette(tmp_path, name, palette):
    source = open_source(Path(vidgen.__file__).parent / "data/drive/drive.mp4", end="6f")
    pixels = source.read(3, 4)[0].pixels.copy()
    disc = cv2.circle(np.zeros(source.size, np.uint8), (150, 100), 40, 1, cv2.FILLED) > 0
    pixels[disc] = 230, 30, 40
    picture = Image.fromarray(pixels)
    dithered = picture.quantize(palette=picture.quantize())
    {"adaptive": picture.quantize(), "dithered": dithered, "web": picture.convert("P")}[palette].save(tmp_path / name)
    (painted,), table = read_painted([tmp_path / name], source)
    assert (painted.index, table.num_classes) == (3, 2)
    assert overlap(painted.classes == painted.classes[100, 150], disc) > 0.98


def test_the_transparent_part_of_a_gif_is_not_painted(clip, tmp_path):
    layer = cv2.circle(np.zeros((*scene(0)[1].shape, 4), np.uint8), (20, 34), 14, (*RED, 255), cv2.FILLED)
    Image.fromarray(layer).save(tmp_path / "f000.gif")
    (painted,), table = read_painted([tmp_path / "f000.gif"], open_source(clip))
    assert names(painted, table, (34, 20), (5, 80)) == ["color 255,0,0", "background"]


@pytest.mark.parametrize("num_colors", [32, 256])
def test_a_smooth_frame_that_a_palette_turned_into_bands_is_no_label_map(tmp_path: Path, num_colors: int) -> None:
    rows, columns = np.mgrid[:96, :160]
    frames = np.uint8(np.dstack([60 + columns, 60 + 1.5 * rows, 200 - (rows + columns) / 2]))[None].repeat(3, axis=0)
    cars = [(abs(rows - 54) < 14) & (abs(columns - 40 - 10 * index) < 20) for index in range(3)]
    frames[np.array(cars)] = (170, 70, 50)
    painting = np.where(cars[1][..., None], np.uint8([255, 0, 0]), frames[1])
    Image.fromarray(painting).quantize(num_colors).save(tmp_path / "car.png")
    (found,), table = read_painted([tmp_path / "car.png"], ArraySource(frames))
    assert (found.index, table.num_classes) == (1, 2)
    assert np.array_equal(found.classes == table.colors.index((255, 0, 0)), cars[1])
