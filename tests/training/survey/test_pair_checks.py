"""The check of paired video names the clip, the frame and the true offset, shift or zoom."""

import re
from dataclasses import replace

import cv2
import numpy as np
import pytest

from tests.folder_layouts import STILLS, graded, noisy, poses
from tests.media_clips import smooth_frames, write_clip
from tests.paired_scenes import gray, panning
from vidgen.media.frames import open_source
from vidgen.media.sources import ArraySource
from vidgen.training.data.held_out_pairs import hold_out
from vidgen.training.data.sequences import Sequence, with_alignment
from vidgen.training.survey import pair_checks
from vidgen.training.survey.pair_checks import check_pairs

LONG = panning(140)
COLOR = LONG[:40]


def clip(inputs, targets, name="clip") -> Sequence:
    given, wanted = ArraySource(inputs, name=f"in/{name}"), ArraySource(targets, name=f"out/{name}")
    return Sequence(name, wanted, {"in": given}, 0, len(inputs))


def reports(clips) -> list[str]:
    return [doubt.text for doubt in check_pairs(clips).doubts]


def moved(frames, zoom=1.0, shift=(0, 0), degrees=0.0) -> list[np.ndarray]:
    height, width = frames[0].shape[:2]
    matrix = cv2.getRotationMatrix2D(((width - 1) / 2, (height - 1) / 2), -degrees, zoom)
    matrix[:, 2] += shift
    return [cv2.warpAffine(frame, matrix, (width, height), borderMode=cv2.BORDER_REFLECT) for frame in frames]


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    ("inputs", "targets", "report"),
    [
        (LONG[5:45], COLOR, "from frame 0 on: the target is 5 frames behind the input; training corrects that"),
        (LONG[:100], LONG[40:], "from frame 0 on: the input is 40 frames behind the target"),
        (COLOR, np.delete(LONG[:42], [24, 25], 0), "from frame 24 on: the input is 2 frames behind the target, as if"),
        (COLOR, np.insert(LONG[:39], 30, LONG[29], 0), "from frame 30 on: the target is 1 frame behind the input, as if"),
        (COLOR, [*COLOR[:10], *COLOR[11:21], *COLOR[20:]], r"in frames 10 to (19|20): the input is 1 frame behind"),
        (COLOR, [*COLOR[:17], STILLS[0], *COLOR[18:]], "in frame 17: input and target have hardly any edges in common"),
        (COLOR, moved(COLOR, shift=(5, -7)), "from frame 0 on: the target is shifted by about x=5, y=-7 pixels;"),
        (COLOR, [*COLOR[:23], *moved(COLOR[23:], shift=(0, 3))], "from frame 23 on: the target is shifted by about x=0, y=3"),
        (COLOR, moved(COLOR, zoom=1.04), r"from frame 0 on: the target is zoomed by about \+(3\.[7-9]|4\.[0-3]) %;"),
        (COLOR, moved(COLOR, zoom=0.9), r"zoomed by about -(9\.[5-9]|10\.[0-5]) %;"),
        (COLOR, moved(COLOR, degrees=3), r"the target is rotated by about (2\.[7-9]|3\.[0-3]) degrees;"),
    ],
    ids=["offset", "far", "dropped", "repeated", "for a while", "odd frame", "shift", "reframed", "in", "out", "rotated"],
)
def test_a_misalignment_is_described_and_corrected(inputs, targets, report):
    pair = clip(noisy(inputs), graded(targets))
    found = check_pairs([pair])
    assert re.search(report, found.doubts[0].text), found.doubts
    assert {doubt.kind for doubt in found.doubts} == {"correctable"}

    parts = with_alignment([clip(inputs, targets)], found.alignment)
    pairs = [[frame.pixels for frame in each.values()] for part in parts for each in part.frames()]
    assert len(pairs) >= 0.6 * len(inputs)
    is_resampled = "zoomed" in report or "rotated" in report
    assert min(cv2.PSNR(*each) for each in pairs) > (26 if is_resampled else 100)


@pytest.mark.long
def test_the_compression_of_a_small_smooth_clip_is_not_taken_for_a_zoom(tmp_path):
    frames = smooth_frames(16)
    files = write_clip(tmp_path / "clip.mkv", frames), write_clip(tmp_path / "dark.mkv", [frame // 3 for frame in frames])
    assert reports([clip(*([frame.pixels for frame in open_source(file).read(10, 12)] for file in files))]) == []


def test_a_shift_is_undone_in_a_larger_target_too():
    large = np.stack([cv2.resize(frame, None, fx=2, fy=2, interpolation=cv2.INTER_NEAREST) for frame in COLOR[:8]])
    pair = replace(clip(COLOR[:8], moved(large, shift=(8, -6))), upscale=2)
    (part,) = with_alignment([pair], check_pairs([pair]).alignment)
    target, given = (frame.pixels for frame in part.read(3).values())
    assert np.array_equal(target[::2, ::2], given)


def test_pairs_that_drift_apart_again_and_again_are_a_fault():
    (doubt,) = check_pairs([clip(LONG[:100], graded(np.delete(LONG, range(7, 140, 7), 0)[:100]))]).doubts
    assert (doubt.kind, doubt.text.endswith("cannot correct that")) == ("fault", True)


def test_a_few_unrelated_stills_are_left_out():
    stills = [panning(1, seed=seed) for seed in range(25)]
    pairs = [clip(gray(stills[index]), stills[24 if index == 7 else index], str(index)) for index in range(24)]
    found = check_pairs(pairs)
    assert [doubt.kind for doubt in found.doubts] == ["correctable"]
    assert [part.name for part in with_alignment(pairs, found.alignment)] == [str(index) for index in range(24) if index != 7]


@pytest.mark.parametrize("share", [1, 0.2])
def test_one_wrong_clip_in_four_is_a_fault(share, monkeypatch):
    monkeypatch.setattr(pair_checks, "_MOST_PAIRS", share * 48)
    scenes = [panning(12, seed=seed) for seed in range(5)]
    (doubt,) = check_pairs([clip(gray(scenes[index]), scenes[4 if index == 2 else index], str(index)) for index in range(4)]).doubts
    assert doubt.kind == "fault"
    assert "in/2 and out/2, from frame 0 on" in doubt.text


@pytest.mark.mostly_long
@pytest.mark.parametrize("wrong", [2, 0, None])
def test_a_wrong_clip_is_found_although_all_clips_share_a_grid(wrong):
    def scene(seed):
        coarse = np.random.default_rng(seed).integers(30, 226, (12, 18, 3), np.uint8)
        wide = cv2.resize(coarse, None, fx=8, fy=8, interpolation=cv2.INTER_CUBIC)
        return np.stack([wide[:, index : index + 128] for index in range(12)])

    found = reports([clip(scene(index), scene(9 if index == wrong else index) // 2, str(index)) for index in range(4)])
    assert [f"do not match: in/{wrong} and out/{wrong}" in text for text in found] == [True] * (wrong is not None)


def test_a_mostly_blank_clip_is_doubted_only_if_the_other_clips_share_edges(caplog):
    scenes = [panning(3, seed=seed) for seed in range(4)]
    inputs = [*map(gray, scenes[:3]), poses(3)]
    (doubt,) = reports([clip(*pair, str(index)) for index, pair in enumerate(zip(inputs, scenes, strict=True))])
    assert "in/3 and out/3" in doubt
    with caplog.at_level("WARNING"):
        assert reports([clip(poses(3), scene) for scene in scenes]) == []
    assert "too few edges to tell" in caplog.text


def sky(seed):
    """Footage in which one level covers nearly everything."""
    frames = np.full((3, 128, 192, 3), 100, np.uint8) + (np.indices((128, 192)).sum(axis=0) // 2 % 2).astype(np.uint8)[..., None]
    frames[:, 100:, 40 * seed : 40 * seed + 96] = panning(3, seed=seed)[:, :28, :96]
    return frames


def test_blank_footage_must_share_edges_with_its_target():
    assert reports([clip(sky(0), graded(sky(0)))]) == []
    assert [doubt.kind for doubt in check_pairs([clip(sky(0), sky(2))]).doubts] == ["fault"]


def test_a_model_for_unlike_sides_refuses_only_unrelated_footage():
    def kinds(inputs, targets):
        return [doubt.kind for doubt in check_pairs([clip(inputs, targets)], may_differ=True).doubts]

    other = panning(8, seed=3)
    assert kinds(other // 128 * 200, COLOR[:8]) == kinds(COLOR[:8], COLOR[:8]) == []
    shading = np.arange(96, dtype=np.uint8)[:, None]
    assert kinds(COLOR[:8] // 2 + shading, other // 2 + shading) == ["fault"]


def test_frames_before_a_gap_are_not_blamed_in_a_fast_pan_over_a_repetitive_texture():
    texture = cv2.resize(
        np.random.default_rng(0).integers(30, 226, (12, 32, 3), np.uint8), None, fx=8, fy=8, interpolation=cv2.INTER_CUBIC
    )
    frames = [texture[:, 3 * time : 3 * time + 128] for time in range(42)]
    (doubt,) = reports([clip(frames[:40], graded(frames[:24] + frames[26:]))])
    assert "from frame 24 on: the input is 2 frames behind" in doubt


def test_every_still_is_compared():
    targets = STILLS[[0, 1, 2, 4, 3, 5]]
    doubts = reports([clip(gray(STILLS[[index]]), targets[[index]], str(index)) for index in range(6)])
    assert [re.search(r"in/(\d)", doubt)[1] for doubt in doubts] == ["3", "4"]


def test_of_long_footage_a_sample_finds_the_very_frame(monkeypatch):
    monkeypatch.setattr(pair_checks, "_MOST_PAIRS", 20)
    (doubt,) = reports([clip(gray(LONG[:139]), np.delete(LONG, 77, 0))])
    assert "from frame 77 on: the input is 1 frame behind" in doubt


def faded(frames, length):
    return (frames * np.minimum(1, np.arange(len(frames)) / length)[:, None, None, None]).astype(np.uint8)


MATTE = np.stack([cv2.GaussianBlur(255 * (frame[..., [0, 0, 0]] > 160).astype(np.uint8), (0, 0), 0.7) for frame in COLOR[:12]])


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    ("inputs", "targets"),
    [
        (COLOR[:12], MATTE),
        (noisy(faded(COLOR, 12)), faded(COLOR, 12)),
        (poses(12), COLOR[:12]),
        (gray(STILLS), STILLS),
        (noisy(COLOR[[0] * 12]), COLOR[[0] * 12]),
        (gray(COLOR[:3, :8, :8]), COLOR[:3, :8, :8]),
    ],
    ids=["matte", "fade-in", "drawing", "stills", "tripod", "tiny"],
)
def test_sound_pairs_are_not_doubted(inputs, targets):
    assert reports([clip(inputs, targets)]) == []


@pytest.mark.parametrize("fades_out", [False, True])
def test_held_out_pairs_are_typical(fades_out):
    frames = faded(faded(COLOR, 10)[::-1], 10)[::-1] if fades_out else faded(COLOR, 10)
    training, (held_out,) = hold_out([clip(frames // 2, frames)], most=8)
    assert np.array_equal([pair["target"].pixels for pair in held_out.frames()], COLOR[held_out.first :][:4])
    used = [index for part in (*training, held_out) for index in range(part.first, part.first + part.num_frames)]
    assert sorted(used) == list(range(40))
    assert hold_out([clip(frames // 2, frames)], most=8, is_typical=False)[1][0].first == 0
