"""The unit of a depth map is told from its road."""

import shutil
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.media.test_depth import GROUND, METERS, SKY, as_carla
from tests.streets.translation.test_steps import translate
from vidgen.errors import ConfigError, InputError
from vidgen.media import depth, images
from vidgen.media.frames import Frame
from vidgen.media.label_roles import Role
from vidgen.streets.translation.metric_depth import DepthReader

ROLES = np.select([SKY, GROUND], [Role.SKY, Role.GROUND], Role.WALL).astype(np.uint8)
WALL = np.full_like(ROLES, Role.WALL)
LABELS = np.select([SKY, GROUND], [23, 7], 11).astype(np.uint8)


def read(pixels, roles=ROLES, encoding=None):
    return DepthReader(encoding).read(Frame(pixels, 0, "map"), roles)


@pytest.mark.mostly_long
@pytest.mark.parametrize("top", [0, 20], ids=["sky", "no sky"])
@pytest.mark.parametrize(
    ("pixels", "tolerance"),
    [
        (as_carla(METERS), 0.001),
        (np.uint8(np.rint(255 * (1 + np.log(METERS / 1000) / 5.70378))), 0.02),
        (np.uint8(np.rint(0.255 * METERS)), 0.35),
        (np.uint8(np.rint(METERS * ~SKY)), 0.15),
        (np.uint16(1000 * METERS.clip(max=65)), 0.01),
        (np.uint16(256 * METERS * ~SKY), 0.01),
        (np.where(SKY, np.inf, METERS), 0.001),
        (METERS / 1000, 0.001),
        (np.uint8(800 / METERS), 0.1),
        (1 - 0.3 / METERS, 0.05),
        (0.1 / METERS, 0.1),
    ],
)
def test_every_form_gives_meters(pixels, tolerance, top):
    assert np.allclose(read(pixels[top:], ROLES[top:]), np.where(SKY, np.inf, METERS)[top:], rtol=tolerance)


def test_logarithmic_depth_that_is_clipped_near_the_camera_is_not_taken_for_linear():
    pixels = np.uint8(np.rint(255 * (1 + np.log(0.7 * METERS / 1000) / 5.70378)).clip(min=1))
    assert np.allclose(read(pixels)[20:70], 0.7 * METERS[20:70], rtol=0.02)


def along_rays(meters, view_degrees):
    x, y = np.meshgrid(np.arange(160) - 79.5, np.arange(96) - 47.5)
    focal_length = 80 / np.tan(np.radians(view_degrees / 2))
    return meters * np.sqrt(x**2 + y**2 + focal_length**2) / focal_length


@pytest.mark.mostly_long
@pytest.mark.parametrize("view_degrees", [50, 60, 90, 120])
@pytest.mark.parametrize(
    ("store", "tolerance"),
    [
        (np.float32, 0.002),
        (np.flipud, 0.002),
        (lambda meters: as_carla(meters.clip(max=1000)), 0.002),
        (lambda meters: np.uint16(1000 * meters.clip(max=65) * ~SKY), 0.002),
        (lambda meters: np.uint8(np.rint(255 * (1 + np.log(meters.clip(max=1000) / 1000) / 5.70378))), 0.03),
    ],
    ids=["floats", "upside down", "carla", "mm", "carla-log"],
)
def test_distance_along_the_rays_becomes_depth(store, tolerance, view_degrees, caplog):
    assert np.allclose(read(store(along_rays(METERS, view_degrees)))[44:], METERS[44:], rtol=tolerance)
    assert "read as distances along the rays" in caplog.text


def test_a_stated_unit_is_along_the_axis_until_the_hint_is_followed(caplog):
    distances = along_rays(METERS, 70)
    assert np.allclose(read(distances, encoding="m")[20:], distances[20:], rtol=0.002)
    assert "give `depth_encoding` m-ray:70" in caplog.text
    caplog.clear()
    for roles in (ROLES, WALL):
        assert np.allclose(read(distances, roles, "m-ray:70")[20:], METERS[20:], rtol=0.002)
    assert "WARNING" not in caplog.text


def test_a_question_about_the_unit_keeps_the_rays():
    with pytest.raises(InputError, match="may be cm-ray:90 or kitti-ray:90"):
        read(np.uint16(100 * along_rays(METERS, 90) * ~SKY))


@pytest.mark.parametrize(("camber", "curb_m"), [(0.02, 0), (0.02, 0.15), (0, 0.15)])
def test_camber_and_curbs_are_not_taken_for_rays(camber, curb_m, caplog):
    aside_m = np.abs(np.arange(160) - 79.5) / 130 * METERS
    meters = METERS * (1 + GROUND * (camber * aside_m.clip(max=4) - curb_m * (aside_m > 4)) / 1.5)
    assert np.allclose(read(meters)[20:], meters[20:], rtol=0.002)
    assert "WARNING" not in caplog.text


@pytest.mark.parametrize("encoding", ["m-ray", "m-ray:0", "m-ray:180", "m-ray:wide"])
def test_rays_need_a_field_of_view(encoding):
    with pytest.raises(ConfigError, match="as in m-ray:90"):
        DepthReader(encoding)


def test_the_gaps_of_a_laser_scan_are_filled():
    assert np.allclose(read(np.uint16(256 * METERS * ~SKY * (np.arange(160) % 4 == 0)))[20:], METERS[20:], rtol=0.01)


def test_where_two_units_are_plausible_it_asks():
    with pytest.raises(InputError, match="may be cm or kitti"):
        read(np.uint16(100 * METERS))
    assert np.allclose(read(np.uint16(70 * METERS))[20:], 0.7 * METERS[20:], rtol=0.01)  # too low for KITTI's unit


def in_16_bits(far_m):
    return np.uint16(np.rint(65535 * np.where(SKY, 1, 0.7 * METERS / far_m)))


@pytest.mark.parametrize("top", [0, 20], ids=["sky", "no sky"])
def test_16_bits_up_to_1000_m_are_not_taken_for_a_metric_unit(top):
    with pytest.raises(InputError, match=" or 1000/65535"):
        read(in_16_bits(1000)[top:], ROLES[top:])
    assert np.allclose(read(in_16_bits(1000)[top:], ROLES[top:], "1000/65535")[20:], 0.7 * METERS[top + 20 :], rtol=0.005)


def test_16_bits_up_to_100_m_are_not_taken_for_a_metric_unit():
    with pytest.raises(InputError, match=r"may be .* or 100/65535"):
        read(in_16_bits(100))
    assert np.allclose(read(in_16_bits(100), encoding="100/65535")[20:], 0.7 * METERS[20:], rtol=0.005)


@pytest.mark.parametrize(
    ("path", "units_per_meter"),
    [
        ("Scene01/clone/frames/depth/Camera_0/depth_00000.png", 100),
        ("vkitti_1.3.1_depthgt/0001/clone/00000.png", 100),
        ("drive_0001_sync/proj_depth/groundtruth/image_02/0000000005.png", 256),
    ],
)
def test_the_layout_of_a_data_set_settles_its_unit(tmp_path, path, units_per_meter):
    meters = METERS * 100 / units_per_meter
    frame = Frame(np.uint16(np.where(SKY, 65535, 100 * METERS)), 0, "map")
    for place in (tmp_path / path, tmp_path / "depth.png"):
        images.write_png(place, frame.pixels)
    with pytest.raises(InputError, match="cannot tell its depth unit"):
        DepthReader().inspect([(frame, ROLES)], [tmp_path / "depth.png"])
    reader = DepthReader()
    reader.inspect([(frame, ROLES)], [tmp_path / path])
    assert np.allclose(reader.read(frame, ROLES)[20:], meters[20:], rtol=0.01)


def test_a_high_camera_needs_a_stated_unit_unless_the_colors_tell():
    with pytest.raises(InputError, match="unusually high"):
        read(5 * METERS)
    for pixels, encoding in ((5 * METERS, "m"), (as_carla(5 * METERS), None)):
        assert np.allclose(read(pixels, encoding=encoding)[20:], 5 * METERS[20:], rtol=0.002)


def test_8_bits_up_to_100_m_are_not_taken_for_whole_meters():
    meters = 0.7 * METERS
    pixels = np.uint8(np.rint(2.55 * meters.clip(max=100)))
    with pytest.raises(InputError, match="may be m or 100/255"):
        read(pixels)
    assert np.allclose(read(pixels, encoding="100/255")[20:], meters[20:], atol=0.25)
    assert np.allclose(read(np.uint8(np.rint(meters.clip(max=255))))[20:], meters[20:], atol=0.51)


@pytest.mark.parametrize("pixels", [as_carla(METERS / 5), METERS**2, METERS * np.hypot(1, np.linspace(0, 2, 160)) ** 2])
def test_where_no_unit_is_plausible_it_asks(pixels):
    with pytest.raises(InputError, match="cannot tell its depth unit"):
        read(pixels)


@pytest.mark.parametrize(
    ("pixels", "encoding"),
    [(as_carla(METERS * 1e6 / 2**24), "mm"), (as_carla(METERS), "m"), (as_carla(METERS / 5), 5000 / 2**24), (10 * METERS, "0.1")],
)
def test_a_stated_encoding_counts(pixels, encoding, caplog):
    assert np.allclose(read(pixels, encoding=encoding)[20:], METERS[20:], rtol=0.002)
    assert "WARNING" not in caplog.text


@pytest.mark.parametrize(
    ("pixels", "encoding", "factor", "warning"),
    [
        (METERS[::-1], None, 1, "upside down"),
        (METERS[::-1], "m", 1, "upside down"),
        (METERS, "0.1", 0.1, "not at a plausible depth"),
    ],
)
def test_what_is_unusual_is_read_with_a_warning(pixels, encoding, factor, warning, caplog):
    assert np.allclose(read(pixels, encoding=encoding)[20:], factor * METERS[20:], rtol=0.002)
    assert warning in caplog.text


@pytest.mark.parametrize("encoding", ["feet", "0", "-1", "nan", "inf", "1/0", "1/"])
def test_an_unknown_encoding_is_refused(encoding):
    with pytest.raises(ConfigError, match="or meters per unit"):
        DepthReader(encoding)


def test_without_a_road_the_unit_must_be_stated():
    with pytest.raises(InputError, match="cannot tell its depth unit"):
        read(METERS, WALL)
    assert np.allclose(read(METERS, WALL, "m"), METERS, rtol=0.001)
    with pytest.raises(InputError, match="shows no depth"):
        read(np.nan * METERS, encoding="m")


@pytest.mark.long
def test_depth_of_another_size_or_length_is_refused(street_model):
    with pytest.raises(InputError, match=r"has 1 depth maps, but .* has 2 frames"):
        street_model.translate([LABELS] * 2, depth=METERS)
    with pytest.raises(InputError, match=r"is 80x48, but .* is 160x96"):
        street_model.translate([LABELS], depth=METERS[::2, ::2])


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "truth"), [("labels/b --depth depth/b -o b.mp4", "truth"), ("labels --depth depth -o all", "truth/b")]
)
def test_the_given_depth_is_what_is_drawn(tmp_path, monkeypatch, line, truth):
    monkeypatch.chdir(tmp_path)
    for name, factor in (("a/0", 1), ("a/1", 1), ("b/0", 2), ("b/1", 2)):
        images.write_png(Path(f"labels/{name}.png"), LABELS)
        Path(f"depth/{name}").parent.mkdir(parents=True, exist_ok=True)
        cv2.imwrite(f"depth/{name}.pfm", factor * METERS)
    assert translate(f"{line} --annotations truth --weather fog --label-encoding cityscapes") == 0
    assert np.allclose(images.read_labels(Path(truth, "depth/1.png")) / 256, 2 * METERS * ~SKY, rtol=0.002)


@pytest.mark.parametrize("further", ["depth", "instances"])
def test_a_shift_between_inputs_is_named(street_model, tmp_path, caplog, further):
    for first in (0, 100, 101):
        for number in (first, first + 1):
            images.write_png(tmp_path / str(first) / f"{further}{number}.png", LABELS)
    with pytest.raises(InputError, match=r"without a partner: \w+100.png .* and \w+102.png"):
        street_model.open(tmp_path / "100", **{further: tmp_path / "101"})
    street_model.open(tmp_path / "100", **{further: tmp_path / "0"})
    assert f"{further}100.png with {further}0.png" in caplog.text


@pytest.mark.parametrize(("scale", "roles"), [(0.1, ROLES), (0.5, ROLES), (1, WALL)], ids=["like cm", "in doubt", "no road"])
def test_own_depth_is_read_back_wherever_it_was_copied(tmp_path, scale, roles):
    file = tmp_path / "copy.png"
    file.write_bytes(depth.encode_kitti(scale * METERS))
    frame, reader = Frame(depth.read_map(file), 0, "map"), DepthReader()
    reader.inspect([(frame, roles)], [file])
    assert np.allclose(reader.read(frame, roles)[GROUND], scale * METERS[GROUND], rtol=0.01)


def test_depth_of_an_earlier_release_is_known_until_it_is_replaced(tmp_path):
    truth = shutil.copytree(Path(__file__).parents[2] / "fixtures/stored/weathers/truth/maps-rain", tmp_path / "truth")
    assert depth.is_own_kitti(truth / "depth/0.png")
    assert not depth.is_own_kitti(truth / "instances/0.png")
    images.write_png(truth / "depth/0.png", np.uint16(METERS))
    assert not depth.is_own_kitti(truth / "depth/0.png")
