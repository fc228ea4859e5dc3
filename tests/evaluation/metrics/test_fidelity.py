"""What makes a video look better or worse than it is: threads, intros, still passages, bars, and a frame too late."""

import re

import cv2
import numpy as np
import pytest
import torch
from toy_street import Street

from tests.evaluation.test_measure import grainy, pan
from vidgen.app import cli
from vidgen.evaluation import evaluate
from vidgen.evaluation.metrics.temporal import ROUNDING_ERROR, columns_of, find_cuts, summarize

Clip = list[np.ndarray]
BLACK = np.zeros((64, 96, 3), np.uint8)


def scores(output: Clip, target: Clip, metrics: str, **options: object):
    return evaluate(output, target=target, metrics=metrics, cache=None, fast=True, **options)


@pytest.mark.long
def test_scores_do_not_depend_on_the_number_of_threads():
    num_threads = torch.get_num_threads()
    found = []
    try:
        for threads in (1, 2, 3):
            torch.set_num_threads(threads)
            report = scores(grainy(pan(5)), pan(5), "default")
            assert torch.get_num_threads() == threads
            found.append({key: entry.value for key, entry in report.metrics.items() if entry.value is not None})
    finally:
        torch.set_num_threads(num_threads)
    assert "kernel_distance/8" in found[0]
    for other in found[1:]:
        assert other == pytest.approx(found[0], rel=1e-6)


@pytest.mark.long
def test_a_black_intro_changes_no_score_of_fidelity_or_steadiness():
    names = "psnr,ssim,ssim_luma,tpsnr,tssim,warp_error,noise_temporal,feature_distance,kernel_distance"
    alone = scores(grainy(pan(8)), pan(8), names)
    opened = scores([BLACK] * 5 + grainy(pan(8)), [BLACK] * 5 + pan(8), names)
    for key, entry in alone.metrics.items():
        assert opened[key] == pytest.approx(entry.value, rel=1e-6), key
    assert "5 of 13 frames are blank" in " ".join(opened.verdict.remarks)


def test_an_intro_that_the_output_fails_to_show_counts():
    failed = scores([BLACK + 90] * 5 + grainy(pan(8)), [BLACK] * 5 + pan(8), "psnr")
    assert failed["psnr"] < scores(grainy(pan(8)), pan(8), "psnr")["psnr"] - 5


def test_a_video_that_begins_with_the_real_frame_is_not_lifted_by_it():
    noisy, real = grainy(pan(8)), pan(8)
    begun = scores([real[0], *noisy[1:]], real, "psnr")
    assert begun["psnr"] == pytest.approx(scores(noisy[1:], real[1:], "psnr")["psnr"], rel=1e-6)
    assert "1 frame" in begun.metrics["psnr"].note


def test_a_still_passage_says_nothing_of_changes():
    still = [pan(1)[0]] * 6
    moving = scores(grainy(pan(8)), pan(8), "tpsnr,tssim")
    noisy = grainy(pan(8))
    paused = scores([noisy[0]] * 6 + noisy, still + pan(8), "tpsnr,tssim")
    for key in ("tpsnr", "tssim"):
        assert paused[key] == pytest.approx(moving[key], rel=1e-6), key


def test_motion_after_a_long_still_passage_is_neither_a_cut_nor_a_jump():
    still, error = 20, 2e-3
    rows = [{"reference_error": 0.0, "coverage@1": 1.0} for _ in range(still)]
    rows += [{"reference_error": error, "coverage@1": 0.9} for _ in range(10)]
    assert find_cuts(columns_of(rows)) == []
    rows[-5]["reference_error"] = 30 * error
    assert find_cuts(columns_of(rows)) == [still + 5]
    slides = [{"reference_error": 0.05 if index % 8 == 7 else 0.0, "coverage@1": 1.0} for index in range(32)]
    assert find_cuts(columns_of(slides)) == [7, 15, 23, 31]

    steady = {"sharpness": 1.0, "sharpness_reference": 1.0}
    pairs = [(0.0, 0.0)] * still + [(40 * error, ROUNDING_ERROR * 2)] * 10
    rows = [{**steady, "warp_error@1": output, "reference_error": reference} for output, reference in pairs]
    assert summarize(columns_of(rows), (1,))["jumps"].value == 0


def test_black_bars_are_told():
    def boxed(clip: Clip) -> Clip:
        return [np.concatenate([BLACK[:12], frame, BLACK[:12]]) for frame in clip]

    report = scores(boxed(grainy(pan(4))), boxed(pan(4)), "psnr")
    assert "black bars fill 27% of the image" in " ".join(report.verdict.remarks)
    assert "bars" not in " ".join(scores(grainy(pan(4)), pan(4), "psnr").verdict.remarks)


@pytest.mark.parametrize("word", ["late", "early"])
def test_an_output_that_is_one_frame_off_is_told_and_the_advice_aligns_it(word: str):
    first, second = pan(10), pan(11)[1:]
    output, target = (first, second) if word == "late" else (second, first)
    output = grainy(output, 20)
    report = scores(output, target, "psnr")
    remarks = " ".join(report.verdict.remarks)
    assert f"one frame {word}" in remarks
    assert f"take the {'output' if word == 'late' else 'target'} from its second frame on" in remarks
    aligned = (output[1:], target) if word == "late" else (output, target[1:])
    assert scores(*aligned, "psnr", allow_trim=True)["psnr"] > report["psnr"] + 1


def test_frozen_and_aligned_outputs_are_not_called_late_or_early():
    for output in (grainy(pan(10), 20), [pan(1)[0]] * 10, [pan(10)[5]] * 10):
        assert "one frame" not in " ".join(scores(output, pan(10), "psnr").verdict.remarks)


@pytest.mark.long
def test_the_gates_of_the_example_fire_for_known_faults_and_not_for_a_good_copy():
    example = " ".join(cli.cli.commands["evaluate"].examples)
    gates = re.findall(r"--fail-if '([^']+)'", example)
    clip = [frame.image for frame in Street(0, 96, 128).frames(8)]
    faults = {
        "blurred": [cv2.GaussianBlur(frame, (0, 0), 2) for frame in clip],
        "noisy": grainy(clip, 10),
        "frozen": [clip[0]] * len(clip),
        "flickering": [np.clip(frame.astype(int) + 8 * (-1) ** index, 0, 255).astype(np.uint8) for index, frame in enumerate(clip)],
    }
    for name, output in {"good": grainy(clip, 0.5), **faults}.items():
        report = scores(output, clip, "warp_ratio_target,sharpness_ratio", fail_if=gates)
        assert bool(report.faults) == (name in faults), (name, report.faults)
