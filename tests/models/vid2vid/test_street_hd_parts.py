"""The parts of street-hd that have no weights, against geometry that is known."""

import numpy as np
import pytest
import torch

from flow.warp import warp
from vidgen.models.kernels import choice
from vidgen.models.vid2vid.generators.street_hd import (
    background,
    camera,
    catalog,
    decoder,
    fast,
    grids,
    ground,
    layers,
    object_coordinates,
    outlines,
    track_management,
    tracks,
    walls,
)
from vidgen.models.vid2vid.generators.street_hd.camera import Camera
from vidgen.models.vid2vid.generators.street_hd.catalog import CAMERA_HEIGHT_M, FOCAL_LENGTH, KIND_NAMES, KINDS, Surface
from vidgen.models.vid2vid.generators.street_hd.geometry import Geometry, Labels
from vidgen.models.vid2vid.generators.street_hd.instances import counted
from vidgen.models.vid2vid.generators.street_hd.textures import TextureCoordinates, Textures, as_bytes
from vidgen.models.vid2vid.generators.street_hd.track_management import ConfirmedTracks
from vidgen.models.vid2vid.generators.street_hd.tracks import Tracks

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
        on_ground = ground.ground_at(ground.rows_of(y, 2048, road, moving()), grids.middles(2048, y.device))
        is_dash = (
            (ground.markings(on_ground, road.paint, torch.tensor(-0.7)) > 0.5)
            & (on_ground.along_m > 8.5)
            & (on_ground.along_m < 15)
        )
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


def votes_for(*objects, heading=1.0):
    """A geometry in which some cells vote for objects of (kind, angle)."""
    scores, boxes = torch.full((1, 1, ROWS, COLUMNS), -9.0), torch.zeros(1, 4, ROWS, COLUMNS)
    kinds, views = torch.zeros(1, len(KINDS), ROWS, COLUMNS), torch.tensor([heading, 0, 1, 0]).view(1, 4, 1, 1) + boxes
    for number, (kind, angle) in enumerate(objects):
        cells = np.s_[10:13, 8 * number : 8 * number + 3]
        scores[0, 0][cells], scores[0, 0, 11, 8 * number + 1] = 0, 2
        boxes[0, :, *cells] = torch.tensor([angle, 0.02, -2.5, -2.8])[:, None, None]
        kinds[0, KIND_NAMES.index(kind)][cells] = 20
    others = torch.full_like(scores, -4)
    return Geometry(torch.zeros(1, 2), *[others] * 6, scores, boxes, views, kinds, others, others + 1.7, others, others)


def followed(*frames, is_labeled=True, instances=None):
    """Yield the tracks of each frame, which is a list of objects or a geometry."""
    found, num_born = Tracks.of_table(torch.zeros(1, tracks.NUM_TRACKS, tracks.NUM_FIELDS)), torch.zeros(1, 1)
    for frame in frames:
        geometry = frame if isinstance(frame, Geometry) else votes_for(*frame)
        labels = Labels.of(torch.full((1, 4 * ROWS, 4 * COLUMNS), catalog.Group.CAR if is_labeled else Surface.ROAD), instances)
        found, num_born = tracks.follow(found, num_born, geometry, moving(), labels, HEIGHT)
        yield found


def casts(frames, look_ahead):
    every = list(followed(*frames))
    chosen = [ConfirmedTracks.of_table(torch.zeros(1, tracks.NUM_TRACKS, track_management.NUM_FIELDS))]
    for time in range(len(frames)):
        chosen.append(
            track_management.choose(every[time : time + 1 + look_ahead], chosen[-1], torch.tensor([time == 0]), look_ahead, 0.05)
        )
    return chosen[1:]


def angles_by_identity(chosen):
    shown = chosen.is_drawn[0, :, 0] > 0
    return dict(zip(chosen.identity[0, shown, 0].tolist(), chosen.box[0, shown, 0].tolist(), strict=True))


def numbers_drawn(frames, look_ahead):
    return "".join(str(int(chosen.is_drawn.sum())) for chosen in casts(frames, look_ahead))


def seen_in(pattern, angle=0.1):
    return [[("car", angle)] if mark == "x" else [] for mark in pattern]


def test_objects_keep_their_identities_while_they_move_and_through_a_missed_frame():
    frames = [[("car", -0.3 + 0.01 * time), ("car", 0.2), ("pedestrian", 0.2)] for time in range(12)]
    frames[6] = []
    first, *_, last = map(angles_by_identity, casts(frames, look_ahead=0))
    assert len(first) == 3
    assert last == pytest.approx({identity: angle + 0.11 * (angle < 0) for identity, angle in first.items()}, abs=0.005)


@pytest.mark.parametrize(
    ("seen", "look_ahead", "drawn"),
    [
        ("..xxxxxx............", 6, "00000000000000000000"),
        ("..xxxxxxxx..........", 6, "00111111110000000000"),
        ("xxx.................", 6, "00000000000000000000"),
        ("xxxxxxx.....xxx.....", 6, "11111111111111100000"),
        ("..................xx", 6, "00000000000000000000"),
        ("xx", 6, "11"),
        ("..xx................", 0, "00000000000000000000"),
        ("..xxxxx..x..........", 0, "00001111111110000000"),
    ],
)
def test_an_object_is_drawn_for_good_or_not_at_all(seen, look_ahead, drawn):
    assert numbers_drawn(seen_in(seen), look_ahead) == drawn


@pytest.mark.parametrize(("log_ratio", "drawn"), [(0.5, "2222222222"), (0.0, "1122222222")], ids=["nearer car", "no nearer"])
def test_a_pedestrian_who_is_hidden_by_a_car_still_exists(log_ratio, drawn):
    frames = [votes_for(("car", 0.1), *[("pedestrian", 0.11)] * (time < 4 or time > 7)) for time in range(10)]
    for frame in frames:
        frame.log_nearest[..., :4] += log_ratio
    assert numbers_drawn(frames, look_ahead=6) == drawn


def test_no_object_begins_where_the_labels_show_none():
    *_, last = followed(*seen_in("xxx"), is_labeled=False)
    assert not last.hits.any()


def test_a_passing_car_is_drawn_until_it_has_left_the_frame():
    frames = [[("car", 0.3 + 0.015 * time)] if time < 12 else [] for time in range(20)]
    angles = [list(angles_by_identity(chosen).values()) for chosen in casts(frames, look_ahead=6)]
    half_width = np.exp(-2.5) / 2
    assert max(angle for found in angles for angle in found) - half_width > catalog.FRAME_ANGLE


def test_a_near_car_that_has_left_the_frame_does_not_swell_back_into_it():
    frames = [votes_for(("car", 0.4 + 0.04 * time)) for time in range(10)] + [votes_for()] * 8
    for time, frame in enumerate(frames[:10]):
        frame.boxes[:, 2:] = -1.5 + 0.12 * time
    boxes = torch.stack([chosen.box[0, 0] for chosen in casts(frames, look_ahead=6)[9:]])
    inner_sides = boxes[:, 0] - boxes[:, 2].exp() / 2
    assert (inner_sides[1:].diff() > 0).all()
    assert inner_sides[-1] > catalog.FRAME_ANGLE


def test_an_object_keeps_its_kind_and_its_heading():
    frames = [votes_for(("car", 0.1))] * 8 + [votes_for(("truck", 0.1), heading=-1.0)] * 12
    for look_ahead in (0, 6):
        last = casts(frames, look_ahead)[-1]
        assert (KIND_NAMES[last.kind[0, 0].argmax()], last.view[0, 0].tolist()) == ("car", pytest.approx([1, 0], abs=1e-3))


def test_later_frames_calm_a_trembling_box():
    noise = np.random.default_rng(0).normal(0, 0.008, 30)
    frames = [[("car", float(0.005 * time + error))] for time, error in enumerate(noise)]

    def jerk(look_ahead):
        return np.diff([float(chosen.box[0, 0, 0]) for chosen in casts(frames, look_ahead)], n=2).std()

    assert jerk(8) < jerk(0) / 3


@pytest.mark.parametrize(("ids", "count"), [((1, 1), 1), ((1, 2), 2), ((26001, 26002, 26003), 3)])
def test_instances_decide_the_number_of_tracks(ids, count):
    """The network sees two cars in one place, which it would take for one."""
    instances = torch.zeros(1, ROWS, COLUMNS, dtype=torch.int64)
    instances[0, 10:13, :12] = torch.tensor(ids).repeat_interleave(12 // len(ids))
    for found in followed(*[[("car", -0.4), ("car", -0.4)]] * 4, instances=instances):
        assert sorted(found.identity[found.hits > 0].tolist()) == list(range(1, 1 + count))


def test_ids_of_whole_classes_count_no_objects():
    classes, ids = torch.tensor([[[Surface.ROAD, catalog.Group.CAR, catalog.Group.CAR]]]), torch.tensor([[[7, 26, 26001]]])
    assert (counted(classes, ids) > 0).tolist() == [[[False, False, True]]]


def test_features_are_warped_like_images():
    torch.manual_seed(0)
    features, flow = torch.rand(2, 5, 8, 16), 4 * torch.randn(2, 2, 8, 16)
    torch.testing.assert_close(grids.warped_features(features, flow), warp(features, flow))


@pytest.mark.parametrize("curb_m", [-4.0, 1.8, 3.0])
def test_the_distance_to_the_edge_of_the_road_is_found_up_to_the_sides_of_the_frame(curb_m):
    x, y = grids.positions(torch.empty(256, 512), 0.5)
    beyond_m = (x * CAMERA_HEIGHT_M / y.clamp(min=1e-3) - curb_m) * np.sign(curb_m)
    surfaces = torch.where(y < 0, Surface.SKY, torch.where(beyond_m > 0, Surface.PAVEMENT, Surface.ROAD))
    found_m = grids.resized(
        outlines.road_edge(grids.class_shares(surfaces[None], 2, len(Surface)), moving().horizon, 0.5), (256, 512)
    )
    is_near = (beyond_m.abs() < 0.3) & (y > 0.05) & (y < 0.22)
    assert (found_m[0, 0] - beyond_m)[is_near].abs().quantile(0.98) < 0.06


@pytest.mark.parametrize("width_px", [4, 12])
def test_a_pole_is_bright_on_its_left_and_dark_on_its_right(width_px):
    surfaces = torch.zeros(1, 8, 128, dtype=torch.int64)
    surfaces[..., 61 : 61 + width_px] = Surface.POLE
    light = grids.resized(outlines.pole_light(grids.class_shares(surfaces, 4, len(Surface))), (8, 128))[0, 0, 4, 61 : 61 + width_px]
    assert (light.diff() < 0).all()
    assert float(light.mean()) == pytest.approx(1, abs=0.1)
    assert light[0] > 1.3 > 0.7 > light[-1]


def test_each_bollard_of_a_row_has_the_light_of_a_lone_one():
    lone, row = torch.zeros(2, 1, 8, 128, dtype=torch.int64)
    lone[..., 60:72] = Surface.POLE
    for left in (44, 60, 76):
        row[..., left : left + 12] = Surface.POLE
    lights = [outlines.pole_light(grids.class_shares(surfaces, 4, len(Surface)))[..., 15:18] for surfaces in (lone, row)]
    torch.testing.assert_close(*lights)


def stripes():
    textures = Textures([64, 64], 64, num_halvings=4).requires_grad_(False)
    textures.detail[0, :, :64:2], textures.detail[0, :, 1:64:2], textures.detail[0, :, 64:] = 0.5, -0.5, 0.9
    return textures


def test_the_rim_of_a_crown_has_gaps_but_its_trunk_has_none():
    surfaces = torch.full((1, 64, 64), Surface.SKY)
    surfaces[0, 10:30, 12:52] = surfaces[0, 30:, 31:33] = Surface.FOLIAGE
    openness = outlines.openness(grids.class_shares(surfaces, 1, len(Surface)))[0, 0]
    assert min(openness[10, 32], openness[20, 12], openness[29, 20]) > background.GAP_OPENNESS
    assert not openness[33:, 31:33].any()


def test_a_texture_is_blurred_only_in_the_direction_in_which_pixels_are_large():
    across = ((torch.arange(64) + 0.5) / 64)[None]
    small, large, first = torch.full_like(across, 1 / 64), torch.full_like(across, 1 / 4), torch.zeros(1, 64, dtype=torch.int64)
    assert stripes()(TextureCoordinates(first, across + 3, across, small, large)).abs().min() > 0.49
    blurred = stripes()(TextureCoordinates(first, across, across, large, small))
    assert blurred.abs().max() < 1e-5  # and its neighbor does not bleed in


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


@pytest.fixture
def small_kernels(monkeypatch):
    monkeypatch.delenv("VIDGEN_KERNELS", raising=False)
    monkeypatch.setattr(choice, "LEAST_VALUES", 0)


BYTES = 0.02
"""What rounding to 8 bits, again in each mipmap, may change in a texture whose values span about 2."""


@pytest.mark.long
@pytest.mark.usefixtures("small_kernels")
def test_the_compiled_background_is_the_plain_one():
    torch.manual_seed(0)
    size = (96, 200)
    textures = Textures([64] * len(catalog.TEXTURE_SAMPLES), 64, num_halvings=4).requires_grad_(False)
    textures.colors.uniform_(-0.5, 0.5)
    textures.tones.uniform_(-0.02, 0.02)
    road = ground.observe(torch.tensor([[-1.6, 0.1, 0.002]]), torch.tensor([[9.0, 9, 0, -9]]), torch.tensor([55.0, 7]))
    lots = walls.lots_of(corridor(), size[1])
    scenery = background.Scenery(moving(), torch.ones(1, 1, 1), lots, road, torch.rand(walls.NUM_LOTS))
    classes, labels = torch.randperm(1 + catalog.RIDER), torch.randint(-1, catalog.RIDER, (1, *size))
    confirmed = torch.rand(1, ROWS, COLUMNS, catalog.NUM_CLASSES).round()
    confirmed[..., len(Surface) :] = 0
    likeliest = torch.randint(len(Surface), (1, 2 * ROWS, 2 * COLUMNS))
    shading = decoder.Shading(0.5 + torch.rand(1, 1 + len(decoder.OWN_GAINS), 24, 50), torch.rand(1, 1, 24, 50), torch.empty(0))

    surfaces = background.surfaces_of(classes[labels], confirmed, likeliest)
    layout = background.layout_of(scenery, torch.rand(1, len(Surface), 24, 50), size[0])
    layout = layout._replace(edge_m=ground.EDGE_REACH_M * (2 * torch.rand(1, *size) - 1), openness=torch.rand(1, *size) - 0.5)
    colors, shown = background.draw(textures, surfaces, layout)
    with torch.inference_mode():
        assert torch.equal(fast.surfaces_of(classes, labels, confirmed, likeliest).long(), surfaces)
        compiled_colors, compiled_shown = fast.background_of(textures, surfaces.clone(), layout)
        blocks = grids.nearest(shown[:, ::12, ::20], size).contiguous()
        compiled = fast.shaded(colors, blocks, shading)
    errors = (compiled_colors - colors).abs()
    assert {Surface.SKY, Surface.HOUSE, Surface.FOLIAGE} == set(shown[surfaces == Surface.FOLIAGE].tolist())
    assert (compiled_shown != shown).float().mean() < 1e-3
    assert 0 < errors.mean() < BYTES / 10
    assert (errors > BYTES).float().mean() < 2e-3  # rounding may choose another mipmap, or open another gap
    torch.testing.assert_close(compiled, decoder.shaded(colors, blocks, shading))


@pytest.mark.long
@pytest.mark.usefixtures("small_kernels")
def test_the_compiled_warp_is_the_plain_one():
    torch.manual_seed(0)
    image, previous = 2 * torch.rand(2, 2, 3, 48, 72) - 1
    flow = 6 * torch.randn(2, 2, 48, 72)
    with torch.inference_mode():
        compiled = fast.past_of(image, previous, flow)
    assert 0 < (compiled - decoder.past_of(image, previous, flow)).abs().max() < 3e-3


@pytest.mark.long
def test_the_compiled_shares_and_normal_equations_are_the_plain_ones():
    torch.manual_seed(0)
    classes, level = (
        torch.randint(catalog.NUM_CLASSES, (1, 16, 24)),
        torch.rand(1, 2 * camera.NUM_OUTLINE_CHANNELS + 2, ROWS, COLUMNS),
    )
    turning = moving(0.1)._replace(yaw=torch.full((1, 1, 1), 0.02), pitch=torch.full((1, 1, 1), -0.01))
    with torch.inference_mode():
        shares, equations = grids.class_shares(classes, 2), fast.normal_equations(level, turning, HEIGHT)
    assert torch.equal(shares, grids.class_shares(classes, 2))
    for compiled, plain in zip(equations, camera.normal_equations(level, turning, HEIGHT), strict=True):
        torch.testing.assert_close(compiled, plain, rtol=0, atol=1e-3 * float(plain.abs().max()))


def crowd(count):
    """Objects of all styles, many of which overlap or leave the frame."""
    boxes = (torch.rand(count, 4) - torch.tensor([0.5, 0.5, -0.1, -0.1])) * torch.tensor([1.0, 0.3, 0.5, 0.3])
    styles = torch.randint(len(catalog.STYLE_KINDS), (count,))
    return object_coordinates.Objects(
        styles, 6 * torch.rand(count), boxes, torch.rand(count, 3), torch.rand(count, 2), torch.ones(count, 3)
    )


@pytest.mark.long
@pytest.mark.usefixtures("small_kernels")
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
    horizons, motions = torch.tensor([0.0, -0.03]).view(2, 1, 1), 0.05 * torch.randn(count, 4)
    sprites = layers.Sprites(crowd(count), opacity, maps, 1 + 9 * torch.rand(count), horizons, motions)
    below = torch.randint(len(Surface), (2, 96, 200)), torch.rand(2, 3, 96, 200), torch.rand(2, 2, 96, 200)

    plain = layers.draw(textures, sprites, *below)
    with torch.inference_mode():
        compiled = fast.covered(textures, sprites, *(maps.clone() for maps in below))
    assert (plain.opacity > 0.9).float().mean() > 0.1
    assert ((compiled.opacity - plain.opacity).abs() > 1e-3).float().mean() < 1e-3
    assert ((compiled.cover - plain.cover).abs() > 1e-3).float().mean() < 1e-3
    assert (compiled.owners != plain.owners).float().mean() < 1e-3
    assert ((compiled.flow - plain.flow).abs() > 1e-2).float().mean() < 1e-3
    errors = (compiled.image - plain.image).abs()
    assert 0 < errors.mean() < BYTES / 10
    assert (errors > BYTES).float().mean() < 1e-3


def test_the_kept_maps_of_plates_are_those_of_any_pose_and_follow_the_weights():
    torch.manual_seed(0)
    network, objects, outline = object_coordinates.ObjectCoordinateNetwork(), crowd(8), torch.rand(8, 1, *catalog.CROP_SIZE)
    assert 0 < object_coordinates.is_solid(objects.style).sum() < 8
    for _ in range(2):
        with torch.inference_mode():
            kept = fast.crops_of(network, objects, outline)
        with torch.no_grad():
            torch.testing.assert_close(kept, network(objects, outline), atol=1e-4, rtol=1e-4)
            network.styles.weight.normal_()
