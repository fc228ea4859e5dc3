"""`street-hd` obeys its labels, and has paints, weather, light and ground truth."""

import json
from fractions import Fraction

import cv2
import numpy as np
import pytest

import vidgen
from flow.files import read_flow
from tests.inference.test_street_hd import BUILDING, CAR, FPS, ROAD, SIZE, SKY, drawn, drive, empty_street, with_a_car
from vidgen.data.drives import TABLE
from vidgen.errors import ConfigError
from vidgen.media.images import read_image, read_labels
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.motion import warp
from vidgen.streets.annotations.formats import THINGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def model():
    return vidgen.load("street-hd", device="cpu", precision="fp32", backend="torch")


def annotate(model, folder, maps, formats=(), **options):
    translation = model.translate(np.stack(maps), table=TABLE, frame_rate=Fraction(FPS), **options)
    translation.save(folder / "street.mp4", annotations=folder / "truth", annotation_format=formats)
    return folder / "truth"


def maps_in(folder):
    return np.array([read_labels(file) for file in sorted(folder.iterdir())])


def is_thing(labels):
    return (labels >= THINGS.start) & (labels < THINGS.stop)


def iou(one, other):
    return (one & other).sum() / (one | other).sum()


@pytest.fixture(scope="module")
def scenes():
    return drive(8, 6)


@pytest.fixture(scope="module")
def truth(model, scenes, tmp_path_factory):
    return annotate(model, tmp_path_factory.mktemp("drive"), [scene.labels for scene in scenes], "yolo,mot")


def test_objects_fill_clean_labels(truth, scenes):
    assert iou(is_thing(maps_in(truth / "labels")), is_thing(np.array([scene.labels for scene in scenes]))) > 0.85


def test_the_annotations_have_the_layout_of_the_renderer_and_do_not_change_the_frames(model, truth, scenes):
    folders = {"images", "labels", "instances", "depth", "flow", "flow_backward", "yolo", "mot"}
    assert {path.name for path in truth.glob("[!.]*")} == {*folders, "coco.json", "cameras.jsonl"}
    assert {path.name for path in truth.parent.iterdir()} == {"truth", "street.mp4", "street.mp4.json"}
    frames = [read_image(file) for file in sorted((truth / "images").iterdir())]
    assert np.array_equal(frames, drawn(model, *(scene.labels for scene in scenes)))


def test_the_flow_moves_each_frame_onto_the_next(truth):
    before, now = (read_image(truth / f"images/0000{number}.png").astype(np.float32) for number in (4, 5))
    flow, is_valid = read_flow(truth / "flow_backward/00005.png")
    flow, is_valid = flow.permute(1, 2, 0).contiguous().numpy(), is_valid.squeeze().numpy()
    assert is_valid.mean() > 0.8
    assert np.abs(warp(before, flow) - now)[is_valid].mean() < 0.35 * np.abs(before - now)[is_valid].mean()


def test_the_depth_and_the_cameras_are_near_the_true_ones(truth, scenes):
    depth_m, last = cv2.imread(str(truth / "depth/00005.png"), cv2.IMREAD_UNCHANGED) / 256, scenes[-1]
    for label, tolerance in ((ROAD, 0.2), (CAR, 0.3), (BUILDING, 0.4)):
        assert np.median((depth_m / last.depth_m)[last.labels == label]) == pytest.approx(1, abs=tolerance)
    assert np.median(depth_m[last.labels == SKY]) == 0
    first, *_, camera = (np.array(json.loads(line)["camera_to_world"]) for line in (truth / "cameras.jsonl").open())
    assert (camera - first)[2, 3] == pytest.approx(5 * 8 / FPS, rel=0.35)


def test_a_3d_box_lies_around_its_car(model, tmp_path):
    labels, _ = with_a_car()
    folder = annotate(model, tmp_path, [labels], instances=np.uint8([labels == CAR]))
    (car,) = json.loads((folder / "coco.json").read_text())["annotations"]
    box, (left, top, width, height) = car["box_3d"], car["bbox"]
    corners_m = (np.indices((2, 2, 2)).reshape(3, -1).T - 0.5) * box["size"] @ np.transpose(box["rotation"]) + box["center"]
    seen = corners_m @ np.transpose(json.loads((folder / "cameras.jsonl").read_text())["intrinsics"])
    seen = seen[:, :2] / seen[:, 2:]
    assert box_overlaps(np.r_[seen.min(0), seen.max(0)], np.array([left, top, left + width, top + height])).item() > 0.7


def test_instances_decide_how_many_people_there_are(model, tmp_path):
    labels, instances = empty_street(), np.zeros(SIZE, np.uint8)
    labels[118:160, 230:275] = TABLE.names.index("person")
    for count in (2, 3, 5):
        instances[118:160, 230:275] = 1 + np.arange(45) * count // 45
        folder = annotate(model, tmp_path / str(count), [labels] * 2, instances=np.stack([instances] * 2))
        assert len({one["track_id"] for one in json.loads((folder / "coco.json").read_text())["annotations"]}) == count


def test_no_crossing_is_invented(model):
    """Only a dashed line crosses the middle of a lane."""
    maps = [np.where(scene.labels == TABLE.names.index("lane marking"), ROAD, scene.labels) for scene in drive(12, 1)]
    for seed in range(8):
        (frame,) = drawn(model, *maps, seed=seed)
        is_bright = (frame[..., 1] > 110) & (maps[0] == ROAD)
        assert (is_bright[140:].sum(1) / (maps[0] == ROAD)[140:].sum(1).clip(min=1)).max() < 0.25


def test_each_paint_colors_its_own_car_from_the_first_frame(model):
    labels = empty_street()
    labels[126:176, 196:256], labels[126:166, 262:310], labels[126:156, 150:186] = CAR, CAR, CAR
    plain, painted = (drawn(model, *[labels] * 5, paints=paints) for paints in ((), ("254,150@4=#ff0000", "264,150@3=#00ff00")))
    for frame in painted:
        assert frame[150:165, 205:245].mean((0, 1)).argmax() == 0
        assert frame[146:156, 270:300].mean((0, 1)).argmax() == 1
        assert np.ptp(frame[150:165, 205:245].mean((0, 1))) > 40
    assert np.abs(painted - plain)[:, 126:156, 150:180].max() <= 1


def test_of_two_paints_for_one_car_the_later_option_counts(model):
    labels, (column, row) = with_a_car()
    paints, covered = (f"{column},{row}@2=#ff0000", f"{column},{row}=#00ff00"), []
    frames = drawn(model, *[labels] * 3, paints=paints, on_covered_paint=covered.append)
    assert (frames[-1][labels == CAR].mean(0).argmax(), covered) == (1, [paints[0]])


def test_a_paint_covers_the_box_of_a_truck(model):
    labels = empty_street()
    labels[84:176, 190:260] = TABLE.names.index("truck")
    plain, painted = (drawn(model, *[labels] * 2, paints=paints)[-1, 100:140, 205:245] for paints in ((), ("225,120=yellow",)))
    assert np.ptp(plain.mean((0, 1))) < 30
    assert painted[..., :2].mean() > painted[..., 2].mean() + 60


def test_the_sky_leaves_no_bright_rim_at_night(model, scenes):
    *_, frame = drawn(model, *(scene.labels for scene in scenes[:3]), light="night")
    is_sky = (scenes[2].labels == SKY).view(np.uint8)
    rim = cv2.morphologyEx(is_sky, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) > 0
    assert np.percentile(frame[rim].mean(1), 95) < 45
    assert frame.max() > 200


def test_fog_has_the_outlines_of_what_is_drawn(model, tmp_path):
    """A car does not fill the corners of a square label. Clear air there would be a halo."""
    labels, _ = with_a_car()
    folder = annotate(model, tmp_path, [labels], instances=np.uint8([labels == CAR]), weather="fog:1")
    frame, (shown,) = read_image(folder / "images/00000.png").mean(2), maps_in(folder / "labels")
    is_corner = (labels == CAR) & (cv2.dilate(is_thing(shown).view(np.uint8), np.ones((3, 3), np.uint8)) == 0)
    assert is_corner[:132].sum() > 20
    assert frame[:132][is_corner[:132]].mean() > frame[is_thing(shown)].mean() + 40


@pytest.mark.parametrize(("weather", "light"), [("rain", "night"), ("snow:0.3", None), ("sun", "dusk")])
def test_a_session_has_the_weather_of_a_video_at_any_size(model, weather, light):
    maps = [scene.labels[:101, 150:353] for scene in drive(8, 2)]
    session = model.session(maps[0].shape, table=TABLE, fps=FPS, weather=weather, light=light)
    frames = drawn(model, *maps, look_ahead=0, weather=weather, light=light)
    assert np.abs(frames - [session.step(one) for one in maps]).mean() < 0.1
    assert np.abs(frames - drawn(model, *maps, look_ahead=0)).mean() > 3


@pytest.mark.parametrize("name", ["road", "car", "sky"])
def test_a_map_of_one_class_gets_its_weather_and_its_annotations(model, name, tmp_path):
    maps = np.full((2, 64, 128), TABLE.names.index(name), np.uint8)
    assert maps_in(annotate(model, tmp_path, maps, "coco", weather="rain", light="dusk") / "labels").shape == maps.shape


def test_the_options_that_only_the_renderer_has_are_refused(model):
    with pytest.raises(ConfigError, match="`fov`: is only for the model street"):
        drawn(model, empty_street(), fov=60)
    with pytest.raises(ConfigError, match="`light` noon"):
        model.session(SIZE, light="noon")
