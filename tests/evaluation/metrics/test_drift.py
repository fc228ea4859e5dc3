"""The decay of long video. Only tests with `real_weights` have DINOv2."""

from pathlib import Path

import cv2
import numpy as np
import pytest
import skimage.data

from tests.evaluation.metrics.test_letterbox import saved
from tests.evaluation.test_findings import PHOTO, inspect, pan
from tools.benchmarks import ruins
from vidgen.app.cli import main
from vidgen.app.pages.findings import draw
from vidgen.errors import PartialFailure
from vidgen.evaluation import answer
from vidgen.evaluation.decay import decay_finding
from vidgen.evaluation.metrics.collapse import Collapse, CollapseFinder
from vidgen.evaluation.metrics.drift import COLLAPSED, DECAYED, Change, DriftMeter, ShotDrift, change_between, with_collapse
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.metrics.patches import Key, Patches
from vidgen.evaluation.report import Finding
from vidgen.media.frames import open_source

NUM_PATCHES = 40


def patches(scene: int = 0, shift: float = 0.0, tint: float = 0.0) -> Patches:
    """Unrelated features for each scene, all moved in one direction."""
    features = np.random.default_rng(scene).normal(size=(NUM_PATCHES, 200))
    features /= np.linalg.norm(features, axis=1, keepdims=True)
    drifted = (1 - shift) * features
    colors = np.column_stack([np.full(NUM_PATCHES, 50), np.full((NUM_PATCHES, 2), (10 + tint, 0))])
    return Patches(features + shift * np.eye(200)[0], drifted, features, colors, np.ones(NUM_PATCHES), np.ones(NUM_PATCHES))


def drifts_of(frames: list[Patches | None], rate: float = 3, cuts: tuple[int, ...] = ()) -> list[ShotDrift]:
    meter = DriftMeter()
    for index, frame in enumerate(frames):
        if index in cuts:
            meter.note_jump(is_cut=True)
        if frame is not None:
            meter.add(Key(index, index / rate, frame))
    return meter.finish()


def test_a_common_shift_counts_in_full_and_new_places_do_not() -> None:
    assert change_between(patches(), patches(shift=0.2)).shift == pytest.approx(20)
    assert change_between(patches(), patches(tint=20)).shift == pytest.approx(5)
    moved = Patches(*(values[::-1] for values in patches()))
    assert change_between(patches(), moved).distance == pytest.approx(0, abs=1e-6)
    with_new = change_between(patches(), Patches.joined([patches(scene=1), moved]))
    assert with_new.shift == pytest.approx(0)
    assert 15 < with_new.distance < 25  # half of its patches are new


def test_things_that_only_leave_or_only_arrive_are_no_shift() -> None:
    crowded = Patches.joined([patches(), patches(1, shift=1), patches(2, shift=1)])
    for start, end in ((crowded, patches()), (patches(), crowded)):
        change = change_between(start, end)
        assert change.drift() < DECAYED < change.distance


def test_shade_is_no_change_of_color() -> None:
    lit = patches(tint=40)
    black = np.array([-16, 0, 0])
    shaded = lit._replace(colors=black + 0.6 * (lit.colors - black))
    assert change_between(lit, shaded).color == pytest.approx(0, abs=1e-6)


def test_a_high_drift_without_a_finding_is_not_called_steady() -> None:
    conclusion = answer(inspect(pan(10)).model_copy(update={"drift": 25.0}))[0]
    assert "but it ends unlike its start" in conclusion
    assert "Drift 25, which may come from new scenery" in conclusion


def test_each_shot_is_compared_with_its_own_start_but_a_jump_within_a_scene_begins_none() -> None:
    sound, decaying = drifts_of([patches()] * 15 + [patches(1, shift=0.3 * (step > 5)) for step in range(30)], cuts=(15, 21))
    assert (sound.first, sound.last, sound.onset) == (0, 14, None)
    assert decaying.first == 15
    assert decaying.drift == change_between(patches(), patches(shift=0.3)).drift() > DECAYED


def test_a_stretch_that_is_frozen_counts_for_its_time() -> None:
    (shot,) = drifts_of([patches()] * 15 + [None] * 40 + [patches(shift=0.2)])
    assert shot.drift == change_between(patches(), patches(shift=0.2)).drift()


def test_the_curve_crosses_the_line_only_if_the_shot_has_decayed() -> None:
    (passing,) = drifts_of([patches()] * 6 + [patches(shift=0.3)] * 15 + [patches()] * 30)
    assert max(passing.values) > DECAYED > max(passing.curve) == passing.drift
    assert passing.onset is None
    (lasting,) = drifts_of([patches()] * 30 + [patches(shift=0.3)] * 30)
    assert lasting.curve == sorted(lasting.curve)
    assert lasting.curve[-1] == lasting.drift > DECAYED
    assert 30 <= lasting.onset <= 36


RUIN = 7
BLACK = patches(8)._replace(colors=np.zeros((NUM_PATCHES, 3)), detail=np.zeros(NUM_PATCHES))


@pytest.mark.parametrize(
    ("shots", "collapse"),
    [
        ([(patches(), 6), (patches(RUIN), 1)], Collapse(5, 6)),
        ([(patches(), 3), (patches(RUIN), 2), (patches(1), 3)], Collapse(2, 3)),
        ([(patches(), 5), (BLACK, 3)], Collapse(4, 5)),
        ([(patches(), 4), (patches(1), 4)], None),  # an edit
        ([(patches(), 3), (patches(RUIN), 1), (patches(), 3)], None),  # a hand before the lens
        ([(patches(), 20), (BLACK, 3)], None),  # the end of a film
        ([(patches(), 3), (patches(1), 3), (BLACK, 3)], None),
        ([(patches(), 3), (BLACK, 3), (patches(1), 3)], None),
        ([(patches(RUIN), 4), (BLACK, 4)], None),  # an abstract film
    ],
)
def test_a_ruin_that_lasts_is_a_collapse(shots: list[tuple[Patches, int]], collapse: Collapse | None) -> None:
    finder, frames = CollapseFinder(lambda *_: patches(RUIN).last), [frame for frame, count in shots for _ in range(count)]
    for index, frame in enumerate(frames):
        finder.add(Key(index, index, frame))
    assert finder.finish(len(frames)) == collapse


@pytest.mark.parametrize("length", [2, 15])
def test_a_collapse_continues_its_shot_with_the_worst_drift(length: int) -> None:
    shots = drifts_of([patches()] * length + [patches(RUIN)] * 15, cuts=(length,))
    (shot,) = with_collapse(shots, Collapse(length - 1, length), length + 14)
    assert (shot.onset, shot.last, shot.drift) == (length, length + 14, COLLAPSED)
    assert shot.curve[-3:] == [0, COLLAPSED, COLLAPSED]


def test_changes_are_named_by_their_size_and_there_is_always_one() -> None:
    assert Change(30, 20, color=8, chroma=7, contrast=0.02, detail=-0.7, subject=0.1).in_words() == [
        "detail melts",
        "colors saturate",
    ]
    assert Change(30, 20, color=1, chroma=0, contrast=-0.1, detail=0, subject=0.1).in_words() == ["contrast falls"]


def swaying(seconds: float, rate: int, decay_from: float = np.inf, photo: np.ndarray = PHOTO) -> np.ndarray:
    """A camera that sways before a photo, which from some time on saturates and blurs."""
    frames = []
    for time in np.arange(0, seconds, 1 / rate):
        left, decay = round(30 + 25 * np.sin(time)), np.clip((time - decay_from) / 2, 0, 1)
        frame = cv2.GaussianBlur(photo[40:216, left : left + 320], (0, 0), 0.01 + 4 * decay).astype(float)
        gray = frame.mean(axis=2, keepdims=True)
        frames.append(np.rint(gray + (1 + 1.5 * decay) * (frame - gray)).clip(0, 255).astype(np.uint8))
    return np.stack(frames)


@pytest.mark.long
def test_decay_is_found_dated_named_and_shown(real_weights, tmp_path: Path) -> None:
    report = inspect(saved(tmp_path / "decay.mp4", swaying(10, 4, decay_from=3), 4), fail_if=["drift>18"])
    (finding,) = (each for each in report.findings if each.kind == "drift")
    assert finding.level
    assert 3 <= finding.start <= 6
    assert {"colors saturate", "detail melts"} <= set(finding.changes)
    assert answer(report)[1].startswith(f"The picture decays from {finding.start:.1f} s on: ")
    assert report.faults == [f"drift is {report.drift:g}, which is > 18"]
    assert (report.decay_onset, report["drift@10"]) == (finding.start, report.drift)
    assert report.consistency < 50 < report.timeline.at("consistency", 3)
    (curve,) = report.drift_curves
    assert curve.values[0] < DECAYED / 2 < DECAYED < curve.values[-1]
    report.save(tmp_path / "scores.json")
    assert main(["report", str(tmp_path / "scores.json"), "-o", str(tmp_path / "page.html")]) == 0
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert [page.count(text) for text in ("The first frame of the shot", "A later frame", "The drift over time")] == [1, 5, 1]

    larger = [cv2.resize(frame, None, fx=1.5, fy=1.5) for frame in swaying(10, 8, decay_from=3)]
    assert inspect(larger, assumed_fps=8).drift == pytest.approx(report.drift, rel=0.1)


@pytest.mark.long
def test_two_sound_shots_do_not_drift_and_a_source_excuses_its_own_decay(real_weights) -> None:
    report = inspect(np.concatenate([swaying(3, 4), swaying(3, 4, photo=skimage.data.coffee())]), assumed_fps=4)
    assert [curve.start for curve in report.drift_curves] == [0, 3]
    assert report.drift < DECAYED / 2
    decaying = swaying(7, 3, decay_from=1)
    report = inspect(decaying, source=decaying, assumed_fps=3)
    assert report.drift > DECAYED
    assert "drift" not in [finding.kind for finding in report.findings]


@pytest.mark.long
@pytest.mark.parametrize("ruin", [ruins.mush, ruins.fog])
def test_a_picture_that_falls_apart_has_the_worst_scores_but_not_by_the_earlier_formula(real_weights, ruin: ruins.Ruin) -> None:
    frames = swaying(8, 2)
    frames[13:] = ruin(frames[12], np.random.default_rng(0)).clip(0, 255)
    report = inspect(frames, assumed_fps=2, melting=False)
    assert (report.drift, report.consistency, report.decay_onset) == (COLLAPSED, 0, 6.5)
    assert answer(report)[1].startswith("The picture decays from 6.5 s on: it collapses (severe")
    if ruin is ruins.mush:
        assert inspect(frames, assumed_fps=2, melting=False, formula=3).drift < DECAYED


@pytest.mark.long
def test_looking_for_objects_changes_no_score_and_long_videos_of_a_ranking_go_without(real_weights, tmp_path: Path) -> None:
    whole, short = (inspect(saved(tmp_path / f"{melting}.mp4", swaying(11, 2), 2), melting=melting) for melting in (True, "short"))
    assert whole.timeline == short.timeline
    assert (whole.inspection.melting, answer(short)[-1]) == (True, "Objects were not checked for melting.")


@pytest.mark.long
def test_a_short_video_has_no_drift_and_passes_no_gate_on_it(real_weights) -> None:
    report = inspect(pan(8), fail_if=["drift>15"])
    assert report.to_dict()["drift"] is None
    with pytest.raises(PartialFailure, match="shorter than five seconds"):
        report.enforce()


def test_a_long_video_is_not_called_sound_without_saying_that_decay_was_not_checked() -> None:
    assert "nor was slow decay" in answer(inspect(pan(10), assumed_fps=2))[-1]


def test_a_report_shows_the_last_frame_of_a_drift_once(tmp_path: Path) -> None:
    video = saved(tmp_path / "a.mp4", pan(4), 1)
    decay = decay_finding(
        drifts_of([patches(), patches(), *[patches(shift=0.4)] * 2], rate=1)[0], range(5), Letterbox.none((176, 320))
    )
    slow = [decay.model_copy(update={"kind": kind, "crops": None}) for kind in ("color_drift", "blur_drift")]
    report = inspect(video, consistency=False)

    def titles(*findings: Finding) -> list[str]:
        return [each["title"] for each in draw(report.model_copy(update={"findings": findings}), open_source(video))["worst"]]

    assert titles(decay, *slow) == []
    assert titles(*slow) == ["color drift and growing blur"]
