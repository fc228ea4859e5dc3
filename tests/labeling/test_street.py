"""`vidgen label --street`. Quick tests label drawn streets with a network that reads their colors; long ones use the real one."""

import itertools
import json
import logging
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

from vidgen.app import cli
from vidgen.errors import InputError
from vidgen.labeling.street import TABLE, StreetLabeler, StreetLabels, find_fixed, labeler, shows_street
from vidgen.labeling.street.classes import EGO_VEHICLE, KNOWN, LANE_MARKING, ROAD, SKY, ids_of
from vidgen.labeling.street.drives import Drive
from vidgen.labeling.street.motion import chained
from vidgen.labeling.street.network import NUM_PATCHES, Features, StreetHead, work_size
from vidgen.labeling.street.objects import Objects, ObjectTracker, separate
from vidgen.labeling.street.outlines import outlined
from vidgen.media import images, labels
from vidgen.media.frames import open_sink, open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import components, overlap

BUILDING, POLE, PERSON, CAR, TRUCK = ids_of("building", "pole", "person", "car", "truck")
SIZE = HEIGHT, WIDTH = 108, 192
COLORS = {SKY: (120, 180, 240), BUILDING: (190, 120, 70), ROAD: (90, 90, 90), CAR: (30, 40, 190), EGO_VEHICLE: (40, 170, 40)}
GRAIN = cv2.GaussianBlur(np.random.default_rng(0).normal(0, 30, (HEIGHT, 4 * WIDTH)), (0, 0), 1.5)[..., None]


def drawn(time: int, *, has_hood: bool = False) -> tuple[np.ndarray, np.ndarray]:
    """An image and its classes; the street with its two cars moves left by two pixels a frame."""
    world = np.full(GRAIN.shape[:2], SKY, np.uint8)
    world[30:60], world[60:] = BUILDING, ROAD
    world[50:75, 60:100] = world[55:70, 130:160] = CAR
    classes = world[:, 2 * time : 2 * time + WIDTH].copy()
    if has_hood:
        classes[95:] = EGO_VEHICLE
    palette = np.zeros((TABLE.num_classes, 3))
    palette[list(COLORS)] = list(COLORS.values())
    return (palette[classes] + GRAIN[:, 2 * time : 2 * time + WIDTH]).clip(0, 255).astype(np.uint8), classes


def shares_of(classes: np.ndarray) -> np.ndarray:
    return (classes[..., None] == np.array(KNOWN)).astype(np.float32)


def reach_of(boxes: list[tuple[int, int, int, int]], size: tuple[int, ...]) -> np.ndarray:
    """What the head would say of the cells in some boxes; later boxes hide earlier ones."""
    reach = np.ones((*size, 4), np.float32)
    for left, top, right, bottom in boxes:
        y, x = np.mgrid[top:bottom, left:right] + 0.5
        reach[top:bottom, left:right] = np.dstack([x - left, y - top, right - x, bottom - y])
    return reach


class ColorReader:
    """In place of the network: each cell has the class of the nearest color."""

    num_calls = 0

    def __call__(self, image: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        self.num_calls += 1
        cells = resize_image(image, (image.shape[0] // 4, image.shape[1] // 4)).astype(np.float32)
        classes = np.array(list(COLORS))[np.abs(cells[:, :, None] - np.array(list(COLORS.values()))).sum(axis=3).argmin(axis=2)]
        return shares_of(classes), reach_of([tuple(car.box) for car in components(classes == CAR)], classes.shape)


def labels_of(classes: np.ndarray) -> StreetLabels:
    return StreetLabels(classes, np.zeros(classes.shape, np.int32), np.ones(classes.shape, np.float32))


def write_video(path: Path, frames: list[np.ndarray]) -> Path:
    with open_sink(path, time_base=Fraction(1, 10), frame_rate=Fraction(10)) as sink:
        for index, pixels in enumerate(frames):
            sink.write(pixels, index)
    return path


def read_maps(path: Path) -> list[np.ndarray]:
    return [frame.pixels for frame in open_source(path, kind="labels")]


# --- classes and the head ---------------------------------------------------------------------------------------------


def test_the_table_is_that_of_cityscapes_with_lane_markings() -> None:
    assert (TABLE.names[:35], TABLE.colors[:35]) == (labels.CITYSCAPES.names, labels.CITYSCAPES.colors)
    assert TABLE.names[35:] == ("lane marking",)
    assert TABLE.values == tuple(range(36))


def test_the_included_head_loads_without_drawing_random_numbers() -> None:
    state = torch.get_rng_state()
    logits, reach = StreetHead.load()(Features(torch.zeros(1, 384, 2, 3), torch.zeros(1, 128, 4, 6), torch.zeros(1, 64, 8, 12)))
    assert (logits.shape, reach.shape) == ((1, len(KNOWN), 8, 12), (1, 4, 8, 12))
    assert logits.isfinite().all()
    assert (reach > 0).all()
    assert torch.equal(state, torch.get_rng_state())


@pytest.mark.parametrize("size", [(2160, 3840), (1920, 1080), (1, 1), (2, 9000), (9000, 2)])
def test_every_shape_costs_about_the_same(size: tuple[int, int]) -> None:
    height, width = work_size(size)
    assert height % 16 == width % 16 == 0
    assert height * width / 16**2 == pytest.approx(NUM_PATCHES, rel=0.1)


# --- objects ----------------------------------------------------------------------------------------------------------


def scene(*objects: tuple[int, tuple[int, int, int, int]]) -> tuple[np.ndarray, np.ndarray]:
    """The shares and the reach of a road with some objects, each a class and a box."""
    classes = np.full((30, 60), ROAD)
    for label, (left, top, right, bottom) in objects:
        classes[top:bottom, left:right] = label
    return shares_of(classes), reach_of([box for _, box in objects], classes.shape)


def test_vehicles_that_touch_are_separate_objects() -> None:
    found = separate(*scene((CAR, (5, 10, 25, 20)), (CAR, (20, 12, 45, 25))))
    assert sorted(mask.sum() for _, mask in found) == [20 * 10 - 5 * 8, 25 * 13]


def test_a_car_behind_a_pole_is_one_object() -> None:
    ((_, mask),) = separate(*scene((CAR, (5, 10, 35, 20)), (POLE, (18, 0, 21, 25))))
    assert mask.sum() == 27 * 10


def test_an_object_keeps_its_class_and_its_number_through_a_miss_and_a_mistake() -> None:
    box, tracker = (5, 10, 25, 20), ObjectTracker()
    assert tracker(*scene((CAR, box))).classes == {1: CAR}
    assert tracker(*scene((CAR, box)), tracker.places).classes == {1: CAR}
    assert tracker(*scene(), tracker.places).classes == {}
    assert tracker(*scene((TRUCK, box)), tracker.places).classes == {1: CAR}
    assert tracker(*scene((PERSON, box)), tracker.places).classes == {2: PERSON}


def test_numbers_go_round_past_those_in_use() -> None:
    tracker, staying = ObjectTracker(), (CAR, (0, 0, 10, 10))
    tracker(*scene(staying))
    tracker._last_number = 998
    assert set(tracker(*scene(staying, (CAR, (20, 0, 30, 10)), (CAR, (40, 0, 50, 10))), tracker.places).classes) == {1, 999, 2}


# --- outlines ---------------------------------------------------------------------------------------------------------


def cell_shares(classes: np.ndarray) -> np.ndarray:
    return cv2.resize(shares_of(classes), None, fx=1 / 4, fy=1 / 4, interpolation=cv2.INTER_AREA)


def test_outlines_lie_on_the_edges_of_the_image_and_a_pole_survives() -> None:
    rows, columns = np.mgrid[:64, :96]
    classes = np.where(rows > 0.3 * columns + 21, BUILDING, SKY)
    classes[:, 41:44] = POLE
    image = np.select([classes[..., None] == label for label in (SKY, BUILDING)], [COLORS[SKY], COLORS[BUILDING]], 20)
    found = outlined(image.astype(np.uint8), cell_shares(classes), Objects(np.zeros((16, 24), np.int32), {})).classes
    assert (found != classes).sum() < 20
    assert overlap(found == POLE, classes == POLE) > 0.9


def test_a_marking_is_as_thin_as_its_paint_and_only_where_the_head_suspects_one() -> None:
    image, classes = np.full((160, 96, 3), 90, np.uint8), np.full((160, 96), ROAD)
    image[:, 21:23] = (220, 200, 40)
    image[:, 70:72] = 220  # a rail
    classes[:, 20:24] = LANE_MARKING
    found = outlined(image, cell_shares(classes), Objects(np.zeros((40, 24), np.int32), {})).classes
    assert np.flatnonzero((found == LANE_MARKING).any(axis=0)).tolist() == [21, 22]


# --- videos -----------------------------------------------------------------------------------------------------------


def test_flows_are_chained_from_where_each_leads() -> None:
    first, second = np.zeros((2, 4, 8, 2), np.float32)
    first[:, 4:, 1] = 1
    second[..., 0] = 2
    assert chained([first, second])[1][0, :4].tolist() == [[2, 0], [2, 0], [2, 1], [2, 1]]


@pytest.mark.long
def test_frames_between_key_frames_follow_the_motion_and_keep_their_objects() -> None:
    network, (frames, truths) = ColorReader(), zip(*map(drawn, range(5)), strict=True)
    found = list(StreetLabeler(network).video(frames))
    assert network.num_calls == 2
    for time, (one, truth) in enumerate(zip(found, truths, strict=True)):
        assert (one.classes.dtype, one.instances.dtype, one.confidence.dtype) == (np.uint8, np.int32, np.float32)
        assert (one.classes == truth).mean() > 0.99
        assert overlap(one.instances == found[0].instances[60, 80], (truth == CAR) & (np.arange(WIDTH) < 110 - 2 * time)) > 0.95


def test_nothing_is_carried_across_a_cut() -> None:
    image, truth = drawn(0)
    *_, before, after = StreetLabeler(ColorReader()).video([image, image, image[::-1]])
    assert (before.classes == truth).mean() > 0.99
    assert (after.classes == truth[::-1]).mean() > 0.99
    assert set(before.instances.flat) & set(after.instances.flat) == {0}


@pytest.mark.long
def test_a_video_is_read_only_as_far_as_the_next_key_frame() -> None:
    read = []

    def endless() -> Iterator[np.ndarray]:
        for time in itertools.count():
            read.append(time)
            yield drawn(time)[0]

    list(itertools.islice(StreetLabeler(ColorReader()).video(endless()), 2))
    assert len(read) == 1 + labeler.KEY_INTERVAL


def test_only_what_is_fixed_is_the_ego_vehicle() -> None:
    fixed = np.zeros(SIZE, bool)
    fixed[60:70] = True
    (found,) = StreetLabeler(ColorReader()).video([drawn(0, has_hood=True)[0]], fixed)
    assert np.array_equal(found.classes == EGO_VEHICLE, fixed)
    assert not found.instances[fixed].any()
    assert np.isfinite(found.confidence).all()


@pytest.mark.parametrize(
    ("frames", "message"),
    [
        ([np.zeros((8, 8, 3), np.float32)], r"frame 0: is float32 \[8, 8, 3\]; expected uint8"),
        ([np.zeros((8, 8), np.uint8)], r"frame 0: is uint8 \[8, 8\]"),
        ([np.zeros((8, 8, 3), np.uint8), np.zeros((8, 9, 3), np.uint8)], "frame 1: is 9x8; expected 8x8"),
    ],
)
def test_other_arrays_than_images_of_one_size_are_refused(frames: list[np.ndarray], message: str) -> None:
    with pytest.raises(InputError, match=message):
        list(StreetLabeler(ColorReader()).video(frames))


# --- what is fixed, and what is a street ------------------------------------------------------------------------------


def passing_stills(times: list[int]) -> list[np.ndarray]:
    """Stills of a textured world, with a time stamp, a wiper and a solid line that stay."""
    world = cv2.resize(np.random.default_rng(1).integers(70, 200, (54, 400, 3), dtype=np.uint8), None, fx=8, fy=8)
    stills = [world[:, 83 * time : 83 * time + 768].copy() for time in times]
    for time, still in zip(times, stills, strict=True):
        cv2.putText(still, f"2031/05/17 12:0{time}:44", (20, 30), cv2.FONT_HERSHEY_SIMPLEX, 0.7, (255, 255, 255), 2)
        cv2.line(still, (500, 431), (700, 300), (10, 10, 10), 12)
        cv2.line(still, (100, 431), (300, 250), (250, 250, 250), 8)
    return stills


def test_a_time_stamp_and_a_wiper_are_fixed_although_the_head_took_them_for_road() -> None:
    fixed = find_fixed(passing_stills([0, 1, 2, 3, 4]), [labels_of(np.full((432, 768), ROAD, np.uint8))] * 5)
    assert fixed[18:28, 25:210].all()
    assert fixed[365, 600]
    assert not fixed[50:, :480].any()
    assert fixed.mean() < 0.04


def test_while_the_vehicle_stands_only_what_the_head_sees_in_most_stills_is_fixed() -> None:
    classes = np.full((3, 432, 768), ROAD, np.uint8)
    classes[:2, 400:] = classes[0, :50] = EGO_VEHICLE
    classes[:, 200:240, 300:400] = EGO_VEHICLE  # nothing of a vehicle floats in the middle
    classes[:, 410:420, 300:400] = SKY  # a reflection
    fixed = find_fixed(passing_stills([0, 0, 0]), list(map(labels_of, classes)))
    assert fixed[400:].all()
    assert not fixed[:400].any()


def test_a_street_has_road_below_and_a_horizon() -> None:
    classes = drawn(0, has_hood=True)[1]
    assert shows_street(labels_of(classes))
    tilted_up = np.full(SIZE, BUILDING)
    tilted_up[-SIZE[0] // 8 :, : SIZE[1] // 4] = ROAD
    assert shows_street(labels_of(tilted_up))
    assert not shows_street(labels_of(np.where(classes == ROAD, BUILDING, classes)))
    assert not shows_street(labels_of(np.full(SIZE, ROAD)))
    assert not shows_street(labels_of(np.full(SIZE, EGO_VEHICLE)))


# --- the command ------------------------------------------------------------------------------------------------------


@pytest.fixture
def reads_colors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(labeler, "StreetNetwork", ColorReader)


@pytest.mark.usefixtures("reads_colors")
def test_the_command_writes_maps_instances_and_their_table(tmp_path: Path) -> None:
    clip = write_video(tmp_path / "drive.mp4", [drawn(time)[0] for time in range(2)])
    assert cli.main(["-q", "label", str(clip), "--street", "--instances", str(tmp_path / "objects.mkv")]) == 0
    classes, objects = read_maps(tmp_path / "drive.labels.mkv")[1], read_maps(tmp_path / "objects.mkv")[1]
    assert (classes == drawn(1)[1]).mean() > 0.97
    assert set(objects[classes == CAR].tolist()) == {26001, 26002}
    assert np.array_equal(objects[classes != CAR], classes[classes != CAR])
    assert labels.LabelTable.from_file(tmp_path / "drive.labels.mkv.table.json") == TABLE
    assert labels.describes_label_maps(tmp_path / "drive.labels.mkv.json")
    assert not list(tmp_path.glob("*.safetensors"))


@pytest.mark.usefixtures("reads_colors")
def test_a_clip_without_a_street_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    clip = write_video(tmp_path / "sky.mp4", [np.full((*SIZE, 3), COLORS[SKY], np.uint8)])
    assert cli.main(["label", str(clip), "--street"]) == 2
    assert "sky.mp4: shows no street" in capsys.readouterr().err
    assert [path.name for path in tmp_path.iterdir()] == ["sky.mp4"]


def test_a_clip_that_is_partly_no_street_gets_a_warning(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    clip = write_video(tmp_path / "drive.mp4", [drawn(0)[0], np.full((*SIZE, 3), COLORS[SKY], np.uint8)])
    with caplog.at_level(logging.WARNING):
        Drive(open_source(clip), StreetLabeler(ColorReader()))
    assert "no street is seen around frame 1" in caplog.text


@pytest.mark.parametrize("other", [["--click", "car:1,1@0f"], ["--not", "car:1,1@0f"], ["--method", "sam"], ["--suggest", "2"]])
def test_options_of_other_kinds_of_labeling_are_refused(other: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert cli.main(["label", "drive.mp4", "--street", *other]) == 2
    assert f"{other[0]} has no effect with --street" in capsys.readouterr().err


@pytest.mark.long
def test_each_scene_has_its_own_hood_and_its_own_numbers(tmp_path: Path) -> None:
    frames = [drawn(time, has_hood=True)[0] for time in range(24)] + [drawn(time)[0][::-1, ::-1] for time in range(3)]
    found = list(Drive(open_source(write_video(tmp_path / "two.mp4", frames)), StreetLabeler(ColorReader())))
    assert len(found) == len(frames)
    assert (found[23].classes[97:] == EGO_VEHICLE).all()
    assert (found[24].classes[97:] == SKY).all()
    assert set(found[23].instances.flat) & set(found[24].instances.flat) == {0}


# --- the real network, on footage that did not teach it ---------------------------------------------------------------


@pytest.mark.long
@pytest.mark.usefixtures("real_weights")
def test_a_drive_of_cityscapes_is_labeled(data_root: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    drives, out = data_root / "cityscapes_drives", tmp_path / "labels.mkv"
    assert cli.main(["label", str(drives / "images/aachen4"), "--street", "--end", "3f", "-o", str(out), "--json"]) == 0
    assert "lane marking" in json.loads(capsys.readouterr().out)["classes"]
    found, truth = read_maps(out)[1], images.read_labels(drives / "labels/aachen4/001.png")
    found = np.where(found == LANE_MARKING, ROAD, found)
    for label in (ROAD, BUILDING, SKY, CAR):
        assert overlap((found == label) & np.isin(truth, KNOWN), truth == label) > 0.7, TABLE.names[label]


@pytest.mark.long
@pytest.mark.usefixtures("real_weights")
@pytest.mark.parametrize(
    ("name", "is_street"),
    [("video/drive.mp4", True), ("roads/town/0028.mp4", True), ("video/cars.mp4", False), ("rivers/00986_00000.mp4", False)],
)
def test_real_streets_are_told_from_other_footage(name: str, is_street: bool, data_root: Path) -> None:
    assert shows_street(StreetLabeler().still(open_source(data_root / name).read(0, 1)[0].pixels)) == is_street
