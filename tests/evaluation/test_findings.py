"""What `vidgen evaluate` finds in videos with known faults, and how it says and shows that."""

import gc
import json
import sys
import tracemalloc
import webbrowser
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.test_measure import save, save_video
from tools.benchmarks import corrupt
from vidgen.app.cli import main
from vidgen.app.commands.evaluate import Evaluate
from vidgen.app.pages.findings import with_heat
from vidgen.evaluation import Report, answer, evaluate, inspection, read_reports, shots
from vidgen.media.frames import open_source

PHOTO = skimage.data.chelsea()


def pan(length: int = 14, speed: int = 2, photo: np.ndarray = PHOTO) -> np.ndarray:
    return np.stack([photo[40:216, speed * t : speed * t + 320] for t in range(length)])


def inspect(frames, **options) -> Report:
    return evaluate(frames, metrics="frame_diff", eval_height=16, findings=True, **options)


def kinds(frames, **options) -> list[str]:
    return [finding.kind for finding in inspect(frames, **options).findings]


@pytest.mark.parametrize("fault", corrupt.FAULTS[:-3], ids=lambda fault: fault.apply.__name__)
@pytest.mark.mostly_long
def test_a_plain_fault_is_named_and_nothing_else(fault: corrupt.Fault):
    frames = pan(28 if fault.apply is corrupt.blocks else 14)
    assert kinds(fault.apply(frames, fault.strengths[1])) == [fault.kind]


@pytest.mark.long
def test_bands_are_found_in_an_upright_video_but_not_if_they_lie_on_the_scene():
    assert kinds(np.rot90(corrupt.bands(pan(), 6), axes=(1, 2))) == ["rolling_bands"]
    striped = corrupt.bands(PHOTO[None], 12)[0]
    assert kinds([striped[3 * step : 3 * step + 176, :320] for step in range(14)]) == []


@pytest.mark.long
def test_a_steady_video_is_compared_with_its_source():
    frames = pan(8)
    assert answer(inspect(frames, source=frames))[1] == "It moves like the source."
    blurred = [cv2.GaussianBlur(frame, (0, 0), 4) for frame in frames]
    assert "of the detail of the source" in " ".join(answer(evaluate(blurred, source=frames, fast=True, cache=None)))


@pytest.mark.long
def test_wrong_motion_is_located():
    source = pan()[::-1]
    assert answer(inspect(corrupt.slide(source, 1.5), source=source))[1].startswith("Motion at the bottom is off by 1")


@pytest.mark.parametrize("change", corrupt.HARMLESS)
@pytest.mark.mostly_long
def test_what_real_footage_does_is_no_finding(change):
    report = inspect(change(pan(20)))
    assert report.findings == []
    assert answer(report)[0].startswith("Steady")


def moving(motion, length: int = 16) -> list[np.ndarray]:
    """Gravel whose pixel (x, y), counted from the center, shows the place `motion(x, y, time)`."""
    gravel, (y, x) = np.dstack([skimage.data.gravel()] * 3), np.mgrid[-88:88, -160:160]
    return [cv2.remap(gravel, *np.float32(motion(x, y, time)) + 256, cv2.INTER_CUBIC) for time in range(length)]


@pytest.mark.parametrize(("share", "found"), [(0.25, ["still_ground"]), (0, []), (1.5, [])], ids=["creeping", "hood", "road"])
@pytest.mark.mostly_long
def test_the_ground_must_keep_up_with_a_camera_that_travels(share: float, found: list[str]):
    report = inspect(moving(lambda x, y, time: (x, y) * 0.98 ** (time * np.where(y > 0, share, 1)))[::-1])  # zooming in blurs
    assert [finding.kind for finding in report.findings] == found
    for finding in report.findings:
        assert finding.amount == pytest.approx(share, abs=0.05)
        assert answer(report)[1].startswith("The road or ground at the bottom")


@pytest.mark.long
def test_jelly_warps_but_a_winding_current_does_not():
    assert kinds(corrupt.jelly(pan(30), 0.5)) == ["warping"]
    assert kinds(moving(lambda x, y, time: (x + 0.2 * time * np.sin(y / 15), y + 0.2 * time * np.sin(x / 15)), 30)) == []


def test_texture_does_not_stick_when_things_pass_a_still_camera():
    frames = np.stack(moving(lambda x, y, time: (x, y)))
    for time, frame in enumerate(frames):
        frame[60:120] = frame[60:120] * (0.7 + 0.3 * np.sin((np.arange(320) - 2 * time) / 5))[:, None]
    assert "sticking" not in kinds(frames)


def test_a_knock_is_no_dropped_frame():
    lefts = 40 + np.cumsum([0, 2, 2, 2, 2, 2, 8, 2, -2, -2, -2, -2])
    assert kinds([PHOTO[40:216, left : left + 320] for left in lefts]) == []


def test_a_finding_says_when_and_where():
    frames = corrupt.pop(pan(), 24).repeat(2, axis=1).repeat(2, axis=2)
    report = inspect(frames)
    (finding,) = report.findings
    assert (finding.start, finding.end, finding.worst_frame) == (7 / 25, 8 / 25, 7)
    assert finding.box == pytest.approx([150, 81, 234, 165], abs=32)
    assert "left" in answer(report)[1]
    marked = np.argwhere((with_heat(frames[7], finding).astype(int) - frames[7]).max(axis=2) > 20)
    assert marked.mean(axis=0) == pytest.approx([123, 192], abs=20)


def test_what_leaves_the_frame_does_not_pop():
    frames = pan()
    frames[:7, 40:120, :12] = 255
    assert kinds(frames) == []


def test_flicker_is_measured_in_levels():
    (finding,) = inspect([frame + np.uint8(4 * (t % 2)) for t, frame in enumerate(pan())]).findings
    assert finding.amount == pytest.approx(4, abs=0.5)


@pytest.mark.long
def test_a_black_frame_and_unrelated_frames_are_not_excused_as_cuts():
    frames = pan()
    frames[7] = 0
    assert kinds(frames) == ["broken_frames"]
    unrelated = inspect(
        [frame[::-1] if t % 2 else frame for t, frame in enumerate(pan(8))], fail_on_findings=True, consistency=False
    )
    assert (unrelated.inspection.unjudged, unrelated.faults) == (1, ["its steadiness could not be judged"])


@pytest.mark.parametrize(("rate", "returns", "is_broken"), [(25, False, True), (4, True, True), (4, False, False)])
def test_half_a_second_between_two_unrelated_pictures_is_no_broken_frame(rate: int, returns: bool, is_broken: bool):
    frames = pan(16)
    frames[7:9] = frames[7:9, ::-1]
    if not returns:
        frames[9:] = 255 - frames[9:, :, ::-1]
    assert ("broken_frames" in kinds(frames, assumed_fps=rate, consistency=False)) == is_broken


@pytest.mark.parametrize("frames", [pan(1), pan(2), np.full_like(pan(8), 128), pan(8)[:, :1, :1]], ids=["1", "2", "gray", "pixel"])
def test_what_cannot_be_judged_is_not_called_steady(frames: np.ndarray):
    report = inspect(frames, fail_on_findings=True, consistency=False)
    assert answer(report)[0].startswith("Cannot tell")
    assert report.faults == ["its steadiness could not be judged"]


@pytest.mark.long
def test_a_still_scene_is_only_a_fault_if_its_source_moves():
    still = pan(10, speed=0)
    assert answer(inspect(still))[1].startswith("Nothing moves")
    assert kinds(corrupt.noise(still, 1)) == []
    assert kinds(still, source=pan(10)) == ["missing_motion"]


@pytest.mark.parametrize("step", [6, 40])
@pytest.mark.mostly_long
def test_a_cartoon_may_hold_its_frames(step: int):
    paper = np.full((176, 320, 3), (150, 200, 250), np.uint8)
    report = inspect([cv2.circle(paper.copy(), (20 + step * (t // 3), 90), 30, (200, 40, 40), -1) for t in range(24)])
    assert report.findings == []
    assert "cartoon" in answer(report)[1]


@pytest.mark.long
def test_stutter_of_the_source_is_not_counted_but_its_flicker_is():
    frames = corrupt.drop(corrupt.tint(pan(), 4), 2)
    report = inspect(frames, source=frames)
    assert [finding.kind for finding in report.findings] == ["color_flicker"]
    assert "Not counted, since the source has it too: dropped frames." in answer(report)


def test_the_answer_has_six_lines_at_most_and_no_praise():
    report = inspect(corrupt.tint(pan(8), 4))
    many = [report.findings[0].model_copy(update={"label": f"class\n{index}"}) for index in range(9)]
    report = report.model_copy(update={"findings": many, "verdict": report.verdict.model_copy(update={"reasons": []})})
    lines = "\n".join(answer(report)).splitlines()
    assert (len(lines), lines[0]) == (6, f"Not steady: 9 findings in 8 frames (0.3 s). Steadiness {report.steadiness:.0f} of 100.")
    assert "nothing speaks against it" not in report.table()


@pytest.fixture
def video(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    name = "a&b.mkv" if sys.platform == "win32" else "<b onclick=x>a&b.mkv"
    return save_video(tmp_path / name, list(corrupt.tint(pan(8)[:, ::2, ::2], 4))).name


@pytest.mark.long
def test_people_get_the_answer_and_programs_the_table(video: str, capsys, monkeypatch):
    assert main(["evaluate", video, "--threads", "1"]) == 0
    piped = capsys.readouterr()
    assert piped.out.startswith("metric ")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    main(["evaluate", video])
    text = capsys.readouterr().out
    assert text.startswith("Not steady")
    assert text in piped.err
    main(["evaluate", video, "--table"])
    assert capsys.readouterr().out == text + "\n" + piped.out
    assert "not ranked" not in piped.out
    assert main(["report", video]) == 0
    assert text.splitlines()[0] in capsys.readouterr().out


def test_a_clip_that_is_too_short_to_drift_is_not_said_to_be_free_of_it():
    assert answer(inspect(pan(10)))[0].startswith("Steady: no flicker, boiling or sticking texture, stutter or popping found")


def test_only_scores_that_nobody_sees_are_left_out():
    assert Evaluate(clips=["a.mp4"]).for_terminal().strides == "1"
    for options in ({"table": True}, {"fail_if": ["warp_error@9>1"]}, {"csv": "a.csv"}, {"out": "scores"}):
        assert Evaluate(clips=["a.mp4"], **options).for_terminal().strides == "1,3,9"


def test_the_tool_writes_every_kind_of_damage(tmp_path: Path):
    frames = pan(3)[:, :48, :64]
    corrupt.main([str(save(tmp_path / "in", list(frames))), "--kind", "all", "-o", str(tmp_path / "out")], standalone_mode=False)
    written = {path.name: np.stack([frame.pixels for frame in open_source(path)]) for path in (tmp_path / "out").iterdir()}
    assert len(written) == 16
    assert all((damaged != frames).any() for damaged in written.values())
    assert np.array_equal(written["doubled"], frames[[0, 0, 2]])


@pytest.mark.long
def test_findings_fail_the_gate_and_are_kept_in_json(video: str, capsys):
    assert main(["evaluate", video, "--fail-on-findings", "--no-consistency", "--metrics", "grid", "--json"]) == 4
    Path("scores.json").write_text(capsys.readouterr().out)
    assert read_reports(Path("scores.json"))[None].findings[0].kind == "color_flicker"
    assert main(["evaluate", str(save(Path("clean"), list(pan(8)))), "--fail-on-findings", "--no-consistency", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["findings"] == []


@pytest.mark.long
def test_pages_need_only_the_video(video: str, monkeypatch):
    opened = []
    monkeypatch.setattr(webbrowser, "open", opened.append)
    assert main(["report", video]) == main(["evaluate", video, "--open"]) == main(["compare", video, f"b={video}"]) == 0
    assert opened == [Path("report-2.html").resolve().as_uri()]
    report, shown, compared = (Path(f"{name}.html").read_text("utf-8") for name in ("report", "report-2", "compare"))
    assert report.index("Color flickers") < report.index("<video") < report.index('alt="Heat map"') < report.index("<table")
    for page in (report, shown, compared):
        assert "a&amp;b" in page
        assert "<b onclick" not in page


@pytest.mark.long
def test_a_long_video_is_judged_in_blocks_of_constant_memory(monkeypatch):
    monkeypatch.setattr(shots, "BLOCK", 32)
    inspector, sizes = inspection.Inspector((176, 320, 3), 25), []
    tracemalloc.start()
    try:
        for index in range(141):
            inspector.add(np.roll(PHOTO, index, axis=1)[:176, :320] + np.uint8(4 * (index % 2)))
            if index in (40, 140):
                gc.collect()  # or else the sizes depend on when it last ran
                sizes.append(tracemalloc.get_traced_memory()[0])
    finally:
        tracemalloc.stop()
    assert sizes[1] - sizes[0] < 100 * 1000  # the changes of a frame take 15 kB
    assert [(finding.kind, finding.num_frames) for finding in inspector.finish()] == [("brightness_flicker", 140)]


@pytest.mark.parametrize(("speed_px", "found"), [(40, []), (0, ["missing_motion"])], ids=["too fast for the flow", "still"])
def test_motion_is_not_missing_where_the_flow_cannot_follow_it(speed_px: int, found: list[str]):
    grain = np.random.default_rng(0).integers(95, 105, (48, 800, 1), np.uint8)
    flow = np.full((11, 20, 2), np.nan, np.float32)
    flow[-3:] = (40, 0)
    inspector = inspection.Inspector((176, 320), 25, ["road"])
    for index, frame in enumerate(pan(10, speed=0)):
        frame[-48:] = grain[:, speed_px * index :][:, :320]
        inspector.add(frame, shots.Expected(flow, np.zeros((11, 20), int)))
    assert [finding.kind for finding in inspector.finish() if finding.kind.endswith("_motion")] == found


@pytest.mark.long
@pytest.mark.parametrize("name", ["aachen0", "aachen2", "aachen4"])
def test_a_filmed_drive_moves_like_its_label_maps(data_root: Path, name: str):
    photos, labels = (f"{data_root}/cityscapes_drives/{kind}/{name}[0:14]" for kind in ("images", "labels"))
    assert {"missing_motion", "wrong_motion"}.isdisjoint(kinds(photos, source=labels))


@pytest.mark.long
def test_a_road_that_stands_still_is_named_with_and_without_ground_truth(data_root: Path):
    labels = f"{data_root}/camvid/labels/0016E5[0:16]"
    real = np.stack([frame.pixels for frame in islice(open_source(data_root / "camvid/images/0016E5"), 16)])
    is_road = np.stack([frame.pixels == 3 for frame in open_source(labels)])
    report = inspect(real, source=labels)
    assert report.findings == []
    assert "of their outlines' motion" in answer(report)[1]
    assert "such as the speed of the road" in answer(report)[2]
    flat = np.stack([40 + 4 * frame.pixels for frame in open_source(labels)])
    assert "sliding" in kinds(corrupt.overlay(flat, 20), source=labels)
    for target in (None, real):
        report = inspect(np.where(is_road, real[:1], real), source=labels, target=target)
        assert answer(report)[1].startswith("Texture on the road stays in place")


@pytest.mark.long
def test_a_subject_that_turns_into_another_is_found(real_weights):
    cat = pan(26, photo=skimage.data.rocket())
    cat[:, 38:138, 110:210] = cv2.resize(PHOTO, (100, 100), interpolation=cv2.INTER_AREA)
    assert "identity_change" in kinds(corrupt.morph(cat, [skimage.data.coffee()] * 26, 85), identity=True)
    assert kinds(cat, identity=True) == []
