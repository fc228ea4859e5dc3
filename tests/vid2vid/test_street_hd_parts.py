"""The parts of street-hd that have no weights, against geometry that is known."""

import numpy as np
import pytest
import torch

from vidgen.kernels import compiler
from vidgen.vid2vid.generators.street_hd import (
    background,
    camera,
    catalog,
    decoder,
    fast,
    grids,
    ground,
    layers,
    places,
    tracks,
    walls,
)
from vidgen.vid2vid.generators.street_hd.camera import Camera
from vidgen.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, KIND_NAMES, KINDS, Surface
from vidgen.vid2vid.generators.street_hd.geometry import Geometry
from vidgen.vid2vid.generators.street_hd.textures import Places, Textures, as_bytes
from vidgen.vid2vid.generators.street_hd.tracks import Tracks

ROWS, COLUMNS = 32, 128
HEIGHT = ROWS / COLUMNS
WALL_M = 8.0
X, Y = grids.positions(torch.empty(ROWS, COLUMNS), HEIGHT)


def moving(way_m=0.0, yaw=0.0):
    return Camera.of(torch.zeros(1, 2), torch.tensor([[way_m / (FOCAL_LENGTH * CAMERA_HEIGHT_M), yaw, 0.0]]))


def corridor(noise=0.0):
    """The walls that a camera sees between two endless rows of houses."""
    disparity = (X.abs() * CAMERA_HEIGHT_M / WALL_M).clamp(min=0.01) * (1 + noise * torch.randn(COLUMNS))
    surfaces = torch.zeros(1, len(Surface), ROWS, COLUMNS)
    surfaces[:, Surface.HOUSE] = 1
    return walls.observe(surfaces, disparity.log().expand(1, 1, ROWS, COLUMNS), moving(), torch.zeros(3, 1), HEIGHT)


def place_of(state, x):
    lots = walls.lots_of(state, 1024)
    column = round(1024 * (x + 0.5))
    return float(catalog.LOT_M * lots.number[0, 0, column] + lots.across_m[0, 0, column])


@pytest.mark.parametrize("side", [-1, 1])
@pytest.mark.parametrize("step_m", [0.5, -0.25, 0.0])
def test_a_place_on_a_wall_travels_with_that_wall(side, step_m):
    state, depth_m = corridor(), 30.0
    first = place_of(state, side * FOCAL_LENGTH * WALL_M / depth_m)
    for _ in range(16):
        state, depth_m = walls.carry(state, corridor(), moving(step_m)), depth_m - step_m
    assert place_of(state, side * FOCAL_LENGTH * WALL_M / depth_m) == pytest.approx(first, abs=0.6)


@pytest.mark.long
def test_houses_keep_their_width_on_a_long_drive():
    state = seen = corridor()
    for _ in range(150):
        state = walls.carry(state, seen, moving(1.0))
    true_m = FOCAL_LENGTH * WALL_M * (1 / 0.3 - 1 / 0.45)
    for left, right in ((-0.45, -0.3), (0.3, 0.45)):
        widths_m = np.diff([place_of(state, x) for x in np.linspace(left, right, 16)])
        assert np.median(widths_m) == pytest.approx(true_m / 15, rel=0.3)


def test_each_house_is_a_plane_whatever_the_noise():
    torch.manual_seed(0)
    lots = walls.lots_of(corridor(noise=0.01), 1024)
    own = lots.disparity[0, 0][lots.number[0, 0] == lots.number[0, 0, 100]]
    assert len(own) > 40
    assert own.diff(n=2).abs().max() < 1e-6


@pytest.mark.long
def test_dashes_come_nearer_by_the_way_that_the_camera_goes():
    y = torch.linspace(0.05, 0.3, 2000)[:, None]
    road = ground.observe(torch.tensor([[-1.65, 0, 0]]), torch.tensor([[-9.0, 9, -9, -9]]), torch.zeros(2))

    def dash_m(road):
        on_ground = ground.rows_of(y, 2048, road, moving()).at(grids.middles(2048, y.device))
        is_dash = (ground.markings(on_ground, road) > 0.5) & (on_ground.along_m > 8.5) & (on_ground.along_m < 15)
        assert on_ground.across_m[is_dash].mean() == pytest.approx(-1.65, abs=0.02)
        return float(on_ground.along_m[is_dash].min())

    assert dash_m(road) - dash_m(ground.carry(road, road, moving(1.0))) == pytest.approx(1.0, abs=0.05)


def test_the_motion_between_two_maps_is_found():
    true, disparity = moving(0.6, yaw=0.01), (0.03 + 0.1 * X.abs()).expand(1, ROWS, COLUMNS)
    across, down = true.flow(X, Y, disparity)[0]

    def pattern(x, y):
        return torch.stack([torch.sin((17 + 3 * n) * x + n) * torch.cos((40 - 2 * n) * y) for n in range(8)])[None]

    before, now = pattern(X, Y), pattern(X + across, Y + down)
    fit = camera.fit_motion(before, now, disparity[:, None], torch.ones(1, 1, ROWS, COLUMNS), moving(), torch.zeros(1), HEIGHT)
    assert fit.motion[0].tolist() == pytest.approx([float(true.speed), 0.01, 0], rel=0.05, abs=5e-4)


def test_maps_without_outlines_keep_the_expected_speed():
    blank, ones = torch.zeros(1, 8, ROWS, COLUMNS), torch.ones(1, 1, ROWS, COLUMNS)
    fit = camera.fit_motion(blank, blank, ones / 10, ones, moving(0.7), torch.zeros(1), HEIGHT)
    assert float(fit.motion[0, 0]) == pytest.approx(float(moving(0.7).speed))


def votes_for(*objects):
    """A geometry in which some cells vote for objects of (kind, angle)."""
    scores, boxes = torch.full((1, 1, ROWS, COLUMNS), -9.0), torch.zeros(1, 4, ROWS, COLUMNS)
    kinds, views = torch.zeros(1, len(KINDS), ROWS, COLUMNS), torch.tensor([1.0, 0, 1, 0]).view(1, 4, 1, 1) + boxes
    for number, (kind, angle) in enumerate(objects):
        cells = np.s_[10:13, 8 * number : 8 * number + 3]
        scores[0, 0][cells], scores[0, 0, 11, 8 * number + 1] = 0, 2
        boxes[0, :, *cells] = torch.tensor([angle, 0.02, -2.5, -2.8])[:, None, None]
        kinds[0, KIND_NAMES.index(kind)][cells] = 20
    return Geometry(*[torch.full_like(scores, -4)] * 7, scores, boxes, views, kinds)


def followed(*frames):
    found, num_born = Tracks.of_table(torch.zeros(1, tracks.NUM_TRACKS, tracks.NUM_FIELDS)), torch.zeros(1, 1)
    for objects in frames:
        found, num_born = tracks.follow(found, num_born, votes_for(*objects), moving())
    return found


def angles_by_identity(found):
    shown = found.opacity[0, :, 0] > 0
    return dict(zip(found.identity[0, shown, 0].tolist(), found.box[0, shown, 0].tolist(), strict=True))


def test_objects_keep_their_identities_while_they_move_and_through_a_missed_frame():
    frames = [[("car", -0.3 + 0.01 * time), ("car", 0.2), ("pedestrian", 0.2)] for time in range(12)]
    frames[6] = []
    first, last = angles_by_identity(followed(frames[0])), angles_by_identity(followed(*frames))
    assert len(first) == 3
    assert last == pytest.approx({identity: angle + 0.11 * (angle < 0) for identity, angle in first.items()}, abs=0.005)


def test_an_object_without_votes_fades_out():
    assert not angles_by_identity(followed([("car", 0.0)], *[[]] * 8))


def test_a_paint_goes_to_the_vehicle_at_its_point():
    found = followed([("car", -0.3), ("car", 0.2), ("pedestrian", 0.2)])
    brush = torch.tensor([[[0.5 + FOCAL_LENGTH * np.tan(0.2), 0.55, 0.9, 0.1, 0.1, 1]]], dtype=torch.float32)
    painted = tracks.painted(found, brush, moving(), HEIGHT)
    (row,) = painted.paint[0, :, 3].nonzero()[:, 0].tolist()
    assert painted.paint[0, row].tolist() == pytest.approx([0.9, 0.1, 0.1, 1])
    assert (float(painted.box[0, row, 0]), KIND_NAMES[painted.kind[0, row].argmax()]) == (pytest.approx(0.2), "car")


def stripes():
    textures = Textures([64, 64], 64, num_halvings=4).requires_grad_(False)
    textures.detail[0, :, :64:2], textures.detail[0, :, 1:64:2], textures.detail[0, :, 64:] = 0.5, -0.5, 0.9
    return textures


def test_a_texture_is_blurred_only_in_the_direction_in_which_pixels_are_large():
    across = ((torch.arange(64) + 0.5) / 64)[None]
    small, large, first = torch.full_like(across, 1 / 64), torch.full_like(across, 1 / 4), torch.zeros(1, 64, dtype=torch.int64)
    assert stripes()(Places(first, across + 3, across, small, large)).abs().min() > 0.49
    assert stripes()(Places(first, across, across, large, small)).abs().max() < 1e-5  # and its neighbor does not bleed in


def test_textures_load_from_bytes_and_forget_their_earlier_mipmaps():
    textures = Textures([64, 64], 64, num_halvings=4).requires_grad_(False)
    assert not textures.mipmaps().any()
    textures.load_state_dict(stripes().state_dict() | {"detail": as_bytes(stripes().detail)})
    torch.testing.assert_close(textures.mipmaps(), stripes().mipmaps(), atol=0.005, rtol=0)


@torch.inference_mode()
def test_textures_that_are_made_in_inference_mode_follow_their_changes():
    textures = stripes()
    assert textures.mipmaps().any()
    textures.detail.zero_()
    assert not textures.mipmaps().any()


needs_kernels = pytest.mark.skipif(not compiler.is_supported(), reason="kernels need AVX2, on Linux or Windows")
BYTES = 0.02
"""What rounding to 8 bits, again in each mipmap, may change in a texture whose values span about 2."""


@pytest.mark.long
@needs_kernels
@pytest.mark.usefixtures("checked_kernels")
def test_the_compiled_background_is_the_plain_one():
    torch.manual_seed(0)
    size = (96, 200)
    textures = Textures([64] * len(catalog.SWATCHES), 64, num_halvings=4).requires_grad_(False)
    textures.colors.uniform_(-0.5, 0.5)
    textures.tones.uniform_(-0.02, 0.02)
    road = ground.observe(torch.tensor([[-1.6, 0.1, 0.002]]), torch.tensor([[9.0, 9, 0, -9]]), torch.tensor([5.0, 7]))
    scenery = background.Scenery(
        moving(), torch.ones(1, 1, 1), walls.lots_of(corridor(), size[1]), road, torch.rand(walls.NUM_LOTS)
    )
    classes, confirmed = torch.randint(catalog.NUM_CLASSES, (1, *size)), torch.rand(1, ROWS, COLUMNS, catalog.NUM_CLASSES).round()
    confirmed[..., len(Surface) :] = 0
    likeliest = torch.randint(len(Surface), (1, 2 * ROWS, 2 * COLUMNS))
    shading = decoder.Shading(0.5 + torch.rand(1, 1 + len(decoder.OWN_GAINS), 24, 50), torch.rand(1, 1, 24, 50), torch.empty(0))

    surfaces, layout = background.surfaces_of(classes, confirmed, likeliest), background.layout_of(scenery, size[0])
    colors = background.draw(textures, surfaces, layout)
    with torch.inference_mode():
        assert torch.equal(fast.surfaces_of(classes, confirmed, likeliest), surfaces)
        errors = (fast.background_of(textures, surfaces, layout) - colors).abs()
        compiled = fast.shaded(colors, surfaces, shading)
    assert 0 < errors.mean() < BYTES / 10
    assert (errors > BYTES).float().mean() < 1e-3  # rounding may choose another mipmap
    torch.testing.assert_close(compiled, decoder.shaded(colors, surfaces, shading))


def crowd(count):
    """Objects of all styles, many of which overlap or leave the frame."""
    boxes = (torch.rand(count, 4) - torch.tensor([0.5, 0.5, -0.1, -0.1])) * torch.tensor([1.0, 0.3, 0.5, 0.3])
    return places.Objects(torch.randint(len(catalog.STYLE_KINDS), (count,)), 6 * torch.rand(count), boxes, torch.rand(count, 3))


@pytest.mark.long
@needs_kernels
@pytest.mark.usefixtures("checked_kernels")
def test_the_compiled_foreground_is_the_plain_one():
    torch.manual_seed(0)
    textures = Textures([64] * len(catalog.STYLE_KINDS), 32, num_halvings=4, has_paint=True).requires_grad_(False)
    textures.colors.uniform_(-0.3, 0.3)
    textures.detail.uniform_(0, 0.3)
    count = 2 * 14
    maps = torch.rand(count, 8, 5, 8) * torch.tensor([1, 1, 8, 0.3, 1, 0.3, 0.1, 0.1]).view(8, 1, 1)
    maps[:, 2:4] = (maps[:, 2:4] - torch.tensor([5, 0.2]).view(2, 1, 1)).clamp(min=torch.tensor([-9, 0]).view(2, 1, 1))
    maps = grids.resized(maps, catalog.CROP_SIZE).transpose(0, 1).flatten(1, 2)[None]
    opacity = (2 * torch.rand(count) - 0.3).clamp(0, 1)
    sheet = layers.Sheet(crowd(count), opacity, maps, 1 + 9 * torch.rand(count), torch.tensor([0.0, -0.03]).view(2, 1, 1))
    surfaces = torch.randint(len(Surface), (2, 96, 200))

    plain = layers.draw(textures, sheet, surfaces)
    with torch.inference_mode():
        compiled = fast.foreground_of(textures, sheet, surfaces)
    assert (plain.mask > 0.9).float().mean() > 0.1
    assert ((compiled.mask - plain.mask).abs() > 1e-3).float().mean() < 1e-3
    errors = (compiled.over(torch.zeros(1)) - plain.over(torch.zeros(1))).abs()
    assert 0 < errors.mean() < BYTES / 10
    assert (errors > BYTES).float().mean() < 1e-3


def test_the_kept_maps_of_plates_are_those_of_any_pose_and_follow_the_weights():
    torch.manual_seed(0)
    network, objects, outline = places.PlaceNetwork(), crowd(8), torch.rand(8, 1, *catalog.CROP_SIZE)
    for _ in range(2):
        with torch.inference_mode():
            kept = network(objects, outline)
        with torch.no_grad():
            torch.testing.assert_close(kept, network(objects, outline), atol=1e-4, rtol=1e-4)
            network.styles.weight.normal_()
