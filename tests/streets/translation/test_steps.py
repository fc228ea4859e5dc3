"""Threads, parts and shared plans change no frame of a street."""

import io
import json
import threading
from fractions import Fraction
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

from tests.street_scenes import SIZE
from vidgen.app import cli
from vidgen.errors import ConfigError, InputError
from vidgen.inference.live import Live
from vidgen.media import images
from vidgen.media.cameras import LiveFrame
from vidgen.media.frames import open_source
from vidgen.streets.canvas import Canvas
from vidgen.streets.planning.planner import Planner
from vidgen.streets.translation import steps


def translate(line):
    return cli.main(["translate", "street", "--work-size", "input", "--backend", "torch", *line.split()])


def frames_of(path, **options):
    return [frame.pixels for frame in open_source(path, **options)]


@pytest.mark.long
def test_stages_side_by_side_give_the_frames_of_stages_in_series(street_model, drive_file, monkeypatch):
    translation = street_model.translate(drive_file, work_size="input", look_ahead=0.3, weather="rain", light="dusk")
    side_by_side = list(translation)
    monkeypatch.setattr(steps, "FIRST_PART_FRAMES", 100)
    monkeypatch.setattr(steps, "_PLANS_AHEAD", 0)
    monkeypatch.setattr(steps, "_FRAMES_AHEAD", 0)
    monkeypatch.setattr(steps, "prefetch", lambda start, *_: start())
    assert np.array_equal(side_by_side, list(translation))


@pytest.mark.long
def test_a_session_has_the_same_weather(street_model, drive_file):
    options, maps = {"work_size": "input", "weather": "snow:1", "seed": 3}, frames_of(drive_file, kind="labels")[:4]
    stepped = list(map(street_model.session(SIZE, **options).step, maps))
    assert np.array_equal(stepped, list(street_model.translate(maps, look_ahead=0, **options)))


@pytest.mark.long
def test_keywords_take_the_words_of_the_command_and_are_never_dropped_silently(street_model, drive_file):
    inputs = street_model.open(drive_file, end="1f")
    street_model.translate(inputs, weather="none", look_ahead=np.float32(1), work_size="input").save("a.mp4")
    with pytest.raises(ConfigError, match="is open already, so it cannot take depth"):
        street_model.translate(inputs, depth="depth")


@pytest.mark.long
def test_planning_goes_on_where_the_kept_plans_end(street_model, drive_file):
    options = {"work_size": "input", "look_ahead": 0.2}
    translation = street_model.translate(street_model.open(drive_file, keep_plans=True), **options)
    first = [frame for _, frame in zip(range(4), translation, strict=False)]
    assert np.array_equal(whole := list(translation), list(street_model.translate(drive_file, **options)))
    assert np.array_equal(first, whole[:4])


@pytest.mark.long
def test_weathers_and_seeds_of_a_pipe_share_one_plan(street_model, drive_file, monkeypatch):
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(drive_file.read_bytes())))
    with patch.object(Planner, "push", autospec=True, side_effect=Planner.push) as push:
        assert translate("- -o a.apng --end 4f --weather none,fog:0.5 --num-samples 2 --annotations v1.0 --sheet sheet.png") == 0
    assert push.call_count == 4
    alone = street_model.translate(drive_file, end="4f", work_size="input", weather="fog:0.5", seed=1)
    assert np.array_equal(frames_of("a-fog0_5-2.apng"), list(alone))
    assert Path("v1.0-none-2/coco.json").read_text() == Path("v1.0-fog0_5-2/coco.json").read_text()
    assert images.read_size(Path("sheet.png"))[1] == 4 * 488


@pytest.mark.long
def test_weathers_in_a_folder_are_a_batch_that_continues(drive_file, capsys):
    line = "drive.mkv -o videos --end 2f --weather sun --weather fog --annotations truth --json"
    assert translate(line) == 0
    assert sorted(file.parent.name for file in Path("truth").rglob("coco.json")) == ["drive-fog", "drive-sun"]
    Path("videos/drive-fog.mp4").unlink()
    capsys.readouterr()
    assert translate(line) == 0
    assert [result["weather"] for result in json.loads(capsys.readouterr().out)["results"]] == ["fog"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--weather rain,hail", "expected sun, rain, fog or snow"),
        ("--weather fog:2", "from 0 to 1"),
        ("--num-samples 123456789", "the limit is 1000000"),
        ("--annotations a.png --sheet a.png", "also the path of another output"),
        ("--annotations truth --annotation-format yolo,voc", "voc: expected yolo"),
        ("--annotation-format yolo", "needs a folder"),
        ("--annotations truth --min-box-size 3", "yolo, mot or coco"),
        ("--annotations mine -y", "has other files"),
        ("--annotations truth --explain", "cannot be used with"),
    ],
)
def test_bad_options_are_refused_before_any_work(drive_file, capsys, options, message):
    Path("mine").mkdir()
    Path("mine/coco.json").write_text("mine")
    assert translate(f"drive.mkv -o a.mp4 {options}") != 0
    assert message in capsys.readouterr().err
    assert sorted(path.name for path in Path().rglob("*")) == ["coco.json", "drive.mkv", "mine"]


@pytest.mark.parametrize("options", ["-o a.png --sheet a.png", "-o a.png --sheet a-fog.png --weather rain,fog -y"])
def test_a_sheet_replaces_no_result(drive_file, capsys, options):
    images.write_png(Path("map.png"), frames_of(drive_file, kind="labels")[0])
    assert translate(f"map.png {options}") == 2
    assert "also the path of another output" in capsys.readouterr().err


def test_without_an_input_it_says_where_to_get_one(capsys):
    assert translate("") == 2
    assert "vidgen data drive" in capsys.readouterr().err


def test_maps_wider_than_8k_are_drawn_smaller_or_refused(street_model):
    assert max(street_model.session((1024, 10240)).work_size) < 8192
    with pytest.raises(ConfigError, match="10240x1024"):
        street_model.session((1024, 10240), work_size="input")


def test_a_map_too_narrow_for_its_height_is_refused_with_its_scaled_size(street_model):
    with pytest.raises(InputError, match=r"64x9000, or \dx\d+ at the model's scale"):
        street_model.session((9000, 64))


@pytest.mark.long
def test_a_first_frame_is_refused(street_model, drive_file):
    with pytest.raises(ConfigError, match="cannot continue"):
        street_model.translate(drive_file, first_frames="black.png")


@pytest.mark.long
def test_a_stated_look_ahead_is_never_cut_and_the_default_is_recorded_as_used(street_model, drive_file):
    fast = street_model.open(frames_of(drive_file, kind="labels")[:1], frame_rate=Fraction(100))
    with pytest.raises(ConfigError, match="at most 150 frames ahead"):
        list(street_model.translate(fast, look_ahead=2))
    assert street_model.translate(fast, work_size="input").save("a.mp4")["look_ahead_seconds"] == 1.5


@pytest.mark.long
def test_a_live_street_is_planned_at_the_rate_at_which_it_gets_frames(street_model, drive_file, monkeypatch):
    delivered, intervals_s, draw = threading.Semaphore(), [], Canvas.draw

    def camera():
        for number, labels in enumerate(frames_of(drive_file, kind="labels")[:7]):
            delivered.acquire()
            yield LiveFrame(labels, number / 4, "camera")

    def noting(canvas, plan, filmed):
        intervals_s.append(plan.interval_s)
        return draw(canvas, plan, filmed)

    monkeypatch.setattr(Canvas, "draw", noting)
    Live(street_model, camera(), work_size="input", patience=None).run(lambda _: delivered.release())
    assert intervals_s[-1] == 0.25
