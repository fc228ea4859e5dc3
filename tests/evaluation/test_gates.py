"""A quality gate tells a bad video from a metric that could not be computed."""

from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tests.evaluation import test_findings
from tests.evaluation.test_measure import pan, save
from vidgen.app.cli import main
from vidgen.errors import InputError, PartialFailure, VidgenError
from vidgen.evaluation import evaluate, rank_videos, read_reports
from vidgen.evaluation.inputs import Inputs
from vidgen.media.color import Color
from vidgen.media.frames import open_sink
from vidgen.media.images import write_png
from vidgen.models.weights import hub, lite0


def exit_code(frames: Any, *conditions: str, **options: Any) -> int:
    report = evaluate(frames, fail_if=conditions, findings=False, fast=True, cache=None, **options)
    with pytest.raises(VidgenError) as caught:
        report.enforce()
    assert len(report.faults) == len(conditions)
    assert (report.faults == report.unchecked) == (caught.value.exit_code == 3)
    return caught.value.exit_code


def test_a_missing_network_is_no_bad_video(monkeypatch: pytest.MonkeyPatch) -> None:
    def offline(*_: object) -> None:
        raise lite0.MissingLite0Error("cannot be downloaded")

    monkeypatch.setattr("vidgen.evaluation.networks.load_pretrained", offline)
    assert exit_code(pan(2), "feature_distance>100", target=pan(2)) == 3


def test_a_missing_target_or_too_few_frames_are_no_bad_video() -> None:
    assert exit_code(pan(2), "psnr<30") == 3
    assert exit_code(pan(2), "flicker_global>1") == 3


def test_a_bad_video_still_fails() -> None:
    assert exit_code(pan(2), "psnr<30", "frame_diff>0") == 4
    assert exit_code(np.full_like(pan(2), 128), "warp_error_norm>3", source=pan(2)) == 4


def test_a_ranking_and_a_stored_report_list_an_unchecked_condition_and_exit_with_3(tmp_path: Path) -> None:
    for name in "ab":
        save(tmp_path / name, list(pan(2)))
    ranking = rank_videos([str(tmp_path / name) for name in "ab"], fail_if=["psnr<20"], consistency=False, fast=True)
    first, second = ranking.reports.values()
    first.save(tmp_path / "scores.json")
    stored = read_reports(tmp_path / "scores.json")[None]
    assert stored.faults == second.faults == ["psnr was not measured"]
    for result in ranking, stored, stored.model_copy(update={"faults": []}):  # some releases wrote only `unchecked`
        with pytest.raises(PartialFailure, match="could not be checked"):
            result.enforce()


def test_the_gate_for_findings_is_refused_without_its_network_unless_that_is_turned_off(tmp_path: Path, capsys) -> None:
    frames = test_findings.pan(8)
    with pytest.raises(hub.OfflineError, match="`fail_on_findings`: needs DINOv2"):
        test_findings.inspect(frames, fail_on_findings=True)
    assert main(["evaluate", str(save(tmp_path / "clip", list(frames))), "--fail-on-findings"]) == 1
    assert "with --no-consistency" in capsys.readouterr().err
    assert test_findings.inspect(frames, fail_on_findings=True, consistency=False).faults == []


def test_the_gate_for_findings_does_not_pass_a_shot_that_is_too_short_to_be_checked() -> None:
    frames = test_findings.pan(16)
    frames[12:] = frames[12:, ::-1]
    report = test_findings.inspect(frames, fail_on_findings=True, consistency=False)
    assert report.findings == []
    with pytest.raises(PartialFailure, match="could not be looked for in 25% of it"):
        report.enforce()


def test_label_maps_that_cover_half_of_the_video_are_refused(tmp_path: Path) -> None:
    frames = test_findings.pan(4)
    options = {"label_maps": save(tmp_path / "maps", list(np.full_like(frames[:2], 7))), "labels": "cityscapes"}
    with pytest.raises(InputError, match="maps: has fewer frames than the video"):
        test_findings.inspect(frames, **options)
    assert test_findings.inspect(frames, allow_trim=True, **options).provenance.num_frames == 4


def test_short_label_maps_are_refused_before_a_frame_is_measured(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    frames = test_findings.pan(4)
    maps = save(tmp_path / "maps", list(np.full_like(frames[:3], 7)))
    monkeypatch.delattr("vidgen.evaluation.maps.LabelMaps.step")
    with pytest.raises(InputError, match="maps: has fewer frames than the video"):
        evaluate(save(tmp_path / "video", list(frames)), label_maps=maps, labels="cityscapes", fast=True, cache=None)


@pytest.mark.parametrize(
    ("pattern", "color", "levels", "decibels"),
    [("%d.png", Color(bits=16), (100, 100.255), 60), ("%d.exr", Color(bits=32, is_float=True), (300, 325.5), 20)],
    ids=["between two levels", "above white"],
)
def test_the_psnr_counts_errors_that_8_bits_would_hide(
    tmp_path: Path, pattern: str, color: Color, levels: tuple[float, float], decibels: float
) -> None:
    for name, level in zip(("output", "target"), levels, strict=True):
        with open_sink(tmp_path / name / pattern, time_base=Fraction(1, 25), frame_rate=Fraction(25), color=color) as sink:
            for index in range(2):
                sink.write(np.full((16, 16, 3), level, np.float32), index)
    report = evaluate(tmp_path / "output", target=tmp_path / "target", metrics=["psnr"], kind="pictures", cache=None)
    assert report.metrics["psnr"].value == pytest.approx(decibels, abs=0.3)
    assert not any("itself" in remark for remark in report.verdict.remarks)


def test_every_named_video_of_maps_must_pass_a_gate_that_can_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    save(Path("footage"), [pan(1)[0]] * 4)
    for index in range(4):
        mask = np.zeros(pan(1)[0].shape[:2], np.uint8)
        mask[8:24, 8:24] = 1
        write_png(Path(f"steady/{index}.png"), mask)
        write_png(Path(f"blinking/{index}.png"), mask * (index % 2))
    line = ["evaluate", "--kind", "labels", "--source", "footage", "--fail-if", "tc<0.9", "steady"]
    assert main([*line, "--compare", "baseline=blinking"]) == 0
    assert main([*line, "blinking"]) == 4
    assert main([*line, "--fail-on-melting"]) == 2


def test_files_of_unequal_lengths_are_refused_before_any_frame_is_read(tmp_path: Path) -> None:
    places = {"output": save(tmp_path / "result", pan(4)), "target": save(tmp_path / "target", pan(3))}
    with pytest.raises(InputError, match=r"\(the target\) ends after 3 frames"):
        Inputs(places, fps=None, height=None)
