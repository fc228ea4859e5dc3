"""Objects that change their look are named, and those that only move, hide or pass through shade are not."""

import json
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.test_findings import inspect, pan
from tools.benchmarks import corrupt
from vidgen.app.cli import main
from vidgen.app.pages.findings import cut_out
from vidgen.errors import ConfigError, InputError
from vidgen.evaluation import Report, answer, read_reports
from vidgen.evaluation.objects import meter
from vidgen.evaluation.objects.color_names import color_name
from vidgen.evaluation.objects.regions import find_regions

BLUE, RED, GREEN = (40, 70, 170), (170, 30, 35), (40, 140, 60)
SWAPPED = [BLUE] * 6 + [RED] * 6
ROAD, CAR = 7, 26


def cars(paints, *, growth: int = 0) -> tuple[np.ndarray, np.ndarray]:
    """Frames and ids: car 12 has these paints, or is hidden for None; the green car 5 touches it."""
    frames = pan(len(paints))[::-1].copy()
    ids = np.zeros(frames.shape[:3], np.uint16)
    for time, paint in enumerate(paints):
        for number, left, color in ((5, 40 + 2 * time, GREEN), (12, 100 + 2 * time, paint)):
            if color is not None:
                body = np.full((40, 60, 3), color, np.uint8)
                body[5:15, 10:50] = 20
                height, width = 40 + 2 * growth * time, 60 + 3 * growth * time
                frames[time, 80 : 80 + height, left : left + width] = cv2.resize(body, (width, height))
                ids[time, 80 : 80 + height, left : left + width] = number
    return frames, ids


def write_maps(folder: Path, maps: np.ndarray) -> Path:
    folder.mkdir()
    for index, values in enumerate(maps):
        cv2.imwrite(str(folder / f"{index:03}.png"), values)
    return folder


def renumbered(ids: np.ndarray) -> np.ndarray:
    return np.stack([np.where(each, each + time, 0) for time, each in enumerate(ids)])


def changes(report: Report) -> list[tuple]:
    return [(each.object_id, each.colors, each.worst_frame) for each in report.findings if each.kind == "object_change"]


@pytest.mark.long
def test_a_repainted_car_is_named_in_words_in_json_and_on_the_page(tmp_path: Path, capsys):
    frames, ids = cars(SWAPPED)
    frames, ids = corrupt.bars(frames), corrupt.bars(ids[..., None])
    video, maps = saved(tmp_path / "cars.mkv", frames, 5), write_maps(tmp_path / "ids", ids)
    assert main(["evaluate", str(video), "--instances", str(maps), "--json"]) == 0
    (tmp_path / "scores.json").write_text(capsys.readouterr().out)
    report = read_reports(tmp_path / "scores.json")[None]
    assert [(one.id, one.color, one.changes) for one in report.objects] == [(5, "green", []), (12, "blue", [1.2])]
    finding = report.findings[0]
    assert finding.box == [112, 124, 172, 164]
    assert [tuple(cut_out(frames[crop.frame], crop)[90, 96]) for crop in finding.crops] == [BLUE] * 4 + [RED] * 4
    assert answer(report)[1] == "Object 12 changes from blue to red at 1.2 s (moderate)."
    assert main(["report", str(tmp_path / "scores.json"), "-o", str(tmp_path / "page.html")]) == 0
    page = (tmp_path / "page.html").read_text("utf-8")
    assert page.count('alt="Before the change"') == page.count('alt="After the change"') == 4


@pytest.mark.long
@pytest.mark.parametrize("ids_last", [True, False])
def test_a_car_is_followed_while_it_is_hidden(tmp_path: Path, ids_last: bool):
    frames, ids = cars([BLUE] * 6 + [None] * 4 + [RED] * 6)
    report = inspect(frames, instances=write_maps(tmp_path / "ids", ids if ids_last else renumbered(ids)))
    assert changes(report) == [(12 if ids_last else 2, ["blue", "red"], 10)]


@pytest.mark.long
def test_a_slow_change_is_found_once_although_views_are_judged_in_blocks(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(meter, "MAX_VIEWS", 16)
    frames, ids = cars([BLUE] * 4 + list(np.linspace(BLUE, RED, 8)) + [RED] * 8)
    assert changes(inspect(frames, instances=write_maps(tmp_path / "ids", ids))) == [(12, ["blue", "red"], pytest.approx(8, abs=1))]


@pytest.mark.long
def test_another_model_in_the_same_paint_changes_the_look(tmp_path: Path):
    frames, ids = cars([BLUE] * 12)
    for time in range(6, 12):
        frames[time][ids[time] == 12] = frames[time][ids[time] == 12][::-1]
    assert changes(inspect(frames, instances=write_maps(tmp_path / "ids", ids))) == [(12, None, 6)]


@pytest.mark.long
@pytest.mark.parametrize("event", ["coming near", "shade", "a lamp", "a cut"])
def test_what_real_objects_do_is_no_change(tmp_path: Path, event: str):
    frames, ids = cars(SWAPPED if event == "a cut" else [BLUE] * 12, growth=int(event == "coming near"))
    if event == "shade":
        frames[:, 50:150] = frames[:, 50:150] * np.linspace(1.3, 0, 12).clip(0.4, 1)[:, None, None, None]
    elif event == "a lamp":
        frames[:6] //= 2
    elif event == "a cut":
        frames[6:] = np.where(ids[6:, ..., None], frames[6:], 255 - pan(6)[:, ::-1])
    report = inspect(frames, instances=write_maps(tmp_path / "ids", ids))
    assert [one.changes for one in report.objects] == [[]] * (4 if event == "a cut" else 2)


@pytest.mark.long
def test_a_white_car_that_enters_a_shadow_alone_is_no_change(tmp_path: Path):
    sunny, shaded = (175, 172, 160), (108, 118, 125)
    frames, ids = cars([sunny] * 5 + list(np.linspace(sunny, shaded, 5)) + [shaded] * 5)
    assert changes(inspect(frames, instances=write_maps(tmp_path / "ids", ids))) == []


@pytest.mark.long
def test_a_white_car_that_turns_gray_without_turning_bluer_is_repainted(tmp_path: Path):
    white, gray = (175, 175, 175), (118, 118, 118)
    frames, ids = cars([white] * 5 + list(np.linspace(white, gray, 5)) + [gray] * 5)
    report = inspect(frames, instances=write_maps(tmp_path / "ids", ids))
    assert [(number, frame) for number, _, frame in changes(report)] == [(12, pytest.approx(7, abs=1))]


@pytest.mark.long
def test_label_maps_alone_locate_the_car_within_its_row(tmp_path: Path):
    frames, ids = cars(SWAPPED)
    report = inspect(frames, source=write_maps(tmp_path / "labels", np.uint8(np.where(ids, CAR, ROAD))), labels="cityscapes")
    (finding,) = (each for each in report.findings if each.crops)
    assert (finding.label, finding.colors, finding.worst_frame) == ("car", ["blue", "red"], 6)
    assert 110 <= finding.box[0] < finding.box[2] <= 172


@pytest.mark.long
def test_the_encoding_of_a_source_is_not_called_unused(tmp_path: Path, capsys):
    frames, ids = cars([BLUE] * 6)
    video, maps = saved(tmp_path / "cars.mkv", frames), write_maps(tmp_path / "labels", np.uint8(np.where(ids, CAR, ROAD)))
    command = ["evaluate", str(video), "--label-encoding", "cityscapes", "--fast", "--eval-height", "32", "--json"]
    assert main([*command, "--source", str(maps), "--no-cache"]) == 0
    printed = capsys.readouterr()
    assert [one["label"] for one in json.loads(printed.out)["objects"]] == ["car"]
    assert "no effect" not in printed.err
    assert main(command) == 0
    assert "--label-encoding has no effect without label maps" in capsys.readouterr().err


@pytest.mark.long
def test_annotations_name_a_car_by_its_track(tmp_path: Path):
    frames, ids = cars(SWAPPED)
    write_maps(tmp_path / "instances", np.where(ids, 1000 * CAR + renumbered(ids), ROAD))
    objects = [
        {"image_id": time + 1, "track_id": track, "instance_value": 1000 * CAR + track + time, "iscrowd": 0}
        for time in range(12)
        for track in (5, 12)
    ]
    (tmp_path / "coco.json").write_text(json.dumps({"annotations": objects}))
    assert answer(inspect(frames, annotations=tmp_path))[1].startswith("Car 12 changes from blue to red")


def test_maps_that_do_not_belong_to_the_video_are_refused(tmp_path: Path):
    frames, ids = cars([BLUE] * 3)
    maps = write_maps(tmp_path / "ids", ids[:2])
    for video, message in (
        (frames, "has fewer frames"),
        (frames[:1], "has more frames"),
        (frames[:, :, :200], "aspect ratios must match"),
    ):
        with pytest.raises(InputError, match=message):
            inspect(video, instances=maps)
    assert inspect(frames, instances=maps, allow_trim=True).objects == []
    (tmp_path / "coco.json").write_text('{"annotations": [{"id": 1}]}')
    with pytest.raises(InputError, match="the track of each object"):
        inspect(frames, annotations=tmp_path)
    with pytest.raises(ConfigError, match="cannot be combined"):
        inspect(frames, instances=maps, annotations=tmp_path)


def test_scenery_and_traffic_lights_are_no_objects():
    names = ("background", "traffic light", "vegetation", "traffic sign", "dog")
    classes = np.pad(np.arange(1, 5).repeat(10)[None].repeat(10, axis=0), 5)
    assert [region.label for region in find_regions(None, classes, names)] == ["traffic sign", "dog"]


def test_colors_have_everyday_names():
    colors = {"red": (1, 0, 0), "blue": (0, 0, 1), "yellow": (1, 0.9, 0), "brown": (0.4, 0.25, 0.1), "black": (0.1, 0.1, 0.1)}
    assert list(map(color_name, cv2.cvtColor(np.float32([list(colors.values())]), cv2.COLOR_RGB2Lab)[0])) == list(colors)
