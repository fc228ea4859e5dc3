"""Paired video is found by every command alike, checked for misalignment, and cut into training clips."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

import vidgen
from flow.warp import warp
from tests.paired_scenes import gray, panning, write_frames, write_pairs
from vidgen.app.commands.data import check
from vidgen.errors import ConfigError, InputError
from vidgen.media.frames import open_sink
from vidgen.media.images import write_png
from vidgen.media.imaging.pixels import to_pixels
from vidgen.training.data.held_out_pairs import hold_out
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.data.paired_detail import gains_by_reducing
from vidgen.training.data.sequences import find_sequences
from vidgen.training.recorder import sample_batches
from vidgen.training.settings import data_as_learned
from vidgen.training.survey import survey
from vidgen.types import Stage

COLOR = panning(12)
GRAY = gray(COLOR)


def write_video(path: Path, frames: np.ndarray, rate: int = 24) -> Path:
    with open_sink(path, time_base=Fraction(1, rate), frame_rate=Fraction(rate), quality="lossless") as sink:
        for index, frame in enumerate(frames):
            sink.write(frame, index)
    return path


def notes_on(root: Path, inputs: np.ndarray, targets: np.ndarray) -> list[str]:
    return check(write_pairs(root, inputs, targets))["notes"]


@pytest.mark.mostly_long
@pytest.mark.parametrize(
    "names",
    [("train_A", "train_B"), ("source", "target"), ("before", "after"), ("noisy", "clean"), ("lq", "gt"), ("src", "images")],
)
def test_check_and_training_translate_the_same_folders(tmp_path, names):
    write_pairs(tmp_path, GRAY, COLOR, names)
    recipe, report = vidgen.choose(tmp_path), check(tmp_path)
    data = recipe.settings().data
    assert (data.condition.pictures, data.target, data.condition.edges) == (names[:1], names[1], None)
    assert report["translates"] == f"{tmp_path / names[0]} into {tmp_path / names[1]}"
    assert report["translates"] in recipe.material
    assert report["notes"] == report["faults"] == []


def test_two_videos_are_a_pair_if_their_names_say_so(tmp_path):
    write_video(tmp_path / "source.mkv", GRAY), write_video(tmp_path / "target.mkv", COLOR)
    assert survey(tmp_path).data.condition.pictures == ("source.mkv",)
    assert check(tmp_path)["translates"].endswith("target.mkv")
    (tmp_path / "source.mkv").rename(tmp_path / "a.mkv"), (tmp_path / "target.mkv").rename(tmp_path / "b.mkv")
    assert len(survey(tmp_path).sequences) == 2


@pytest.mark.parametrize("name", ["elsewhere/day", "target"])
def test_any_clip_can_be_the_input_of_a_target(tmp_path, name):
    write_frames(tmp_path / name, GRAY)
    data = vidgen.choose(tmp_path / name, target=write_video(tmp_path / "night.mkv", COLOR)).settings().data
    (clip,) = find_sequences(data)
    target, given = clip.read(3).values()
    assert np.array_equal(given.pixels, GRAY[3])
    assert np.abs(target.pixels.astype(int) - COLOR[3]).max() <= 2


def test_a_folder_that_training_does_not_read_is_named(tmp_path):
    write_frames(write_pairs(tmp_path, GRAY, COLOR, ("source", "target")) / "depth", 255 - GRAY)
    recipe = vidgen.choose(tmp_path)
    assert recipe.settings().data.condition.pictures == ("source",)
    (warning,) = recipe.warnings(recipe.settings())
    assert "depth: is not read in training" in warning
    assert warning in check(tmp_path)["notes"]


def test_images_beside_a_folder_without_a_role_are_learned_from_their_edges(tmp_path):
    recipe = vidgen.choose(write_pairs(tmp_path, GRAY, COLOR, ("depth", "images")))
    assert (recipe.configuration, recipe.settings().data.condition.pictures) == ("vid2vid/one_clip", ())
    (warning,) = recipe.warnings(recipe.settings())
    assert "depth: is not read in training" in warning
    assert "translates" not in check(tmp_path)


def test_a_clip_with_a_few_corrected_frames_is_sent_to_keyframes(tmp_path):
    with pytest.raises(InputError) as caught:
        vidgen.choose(write_video(tmp_path / "clip.mkv", GRAY), target=write_frames(tmp_path / "corrected", COLOR[::4]))
    assert "vidgen keyframes" in caught.value.hint


def test_texture_needs_paired_video(tmp_path):
    with pytest.raises(ConfigError, match="is for paired video"):
        vidgen.choose(write_frames(tmp_path / "clip", COLOR), texture=True)


@pytest.mark.parametrize("numbers", [[5], [0, 4, 8], [0, 2, 4, 6, 8, 10]])
def test_a_few_corrected_jpegs_give_a_model_of_single_frames(tmp_path, numbers):
    (tmp_path / "target").mkdir()
    for number in numbers:
        write_png(tmp_path / f"source/{number}.png", GRAY[number])
        (tmp_path / f"target/{number}.jpg").write_bytes(cv2.imencode(".jpg", COLOR[number, ..., ::-1])[1].tobytes())
    assert vidgen.choose(tmp_path).settings().model.num_input_frames == 1
    assert check(tmp_path)["notes"] == []


@pytest.mark.parametrize(
    ("inputs", "targets", "doubt"),
    [
        (GRAY[1:], COLOR[:-1], "the target is 1 frame behind the input"),
        (
            GRAY[:-2],
            COLOR[2:],
            "the input is 2 frames behind the target; training corrects that",
        ),
        (GRAY, np.roll(COLOR, 3, axis=1), "shifted by about x=0, y=3 pixels"),
        (COLOR, GRAY, "are they swapped?"),
    ],
)
@pytest.mark.mostly_long
def test_doubtful_pairs_are_noted(tmp_path, inputs, targets, doubt):
    (note,) = notes_on(tmp_path, inputs, targets)
    assert doubt in note


def test_a_still_scene_in_other_colors_is_aligned(tmp_path):
    still = np.repeat(COLOR[:1], 8, axis=0)
    noisy = (still / 4 + np.random.default_rng(0).normal(0, 4, still.shape)).clip(0, 255).astype(np.uint8)
    assert notes_on(tmp_path, noisy, 255 - still) == []


def test_unrelated_clips_are_a_fault(tmp_path):
    (fault,) = check(write_pairs(tmp_path, GRAY, panning(12, seed=1)))["faults"]
    assert "the pairs do not match" in fault


def test_identical_clips_are_a_fault(tmp_path):
    (fault,) = check(write_pairs(tmp_path, COLOR, COLOR))["faults"]
    assert "nothing to learn" in fault


@pytest.mark.parametrize(("targets", "fault"), [(COLOR[:-1], "frame counts must match"), (COLOR[:, :32], "equal sizes")])
def test_clips_that_do_not_match_are_refused(tmp_path, targets, fault):
    with pytest.raises(InputError, match=fault):
        vidgen.choose(write_video(tmp_path / "one.mkv", GRAY), target=write_video(tmp_path / "other.mkv", targets))


def test_different_frame_rates_are_named(tmp_path):
    source = write_video(tmp_path / "source.mkv", GRAY)
    write_video(tmp_path / "target.mkv", COLOR, rate=30)
    assert any("paired in order, not by time" in note for note in check(tmp_path)["notes"])
    with pytest.raises(InputError) as caught:
        vidgen.choose(source, target=write_video(tmp_path / "half.mkv", COLOR[:-1], rate=12))
    assert "24 and 12 frames per second" in caught.value.hint


@pytest.mark.parametrize(("num_frames", "num_held_out"), [(9, 0), (25, 2)])
def test_held_out_pairs_are_not_trained_on(tmp_path, num_frames, num_held_out):
    frames = panning(num_frames, (16, 16))
    (training,), held_out = hold_out(survey(write_pairs(tmp_path, gray(frames), frames)).sequences, most=8)
    assert sum(clip.num_frames for clip in held_out) == training.first == num_held_out
    assert training.first + training.num_frames == num_frames


@pytest.mark.long
def test_clips_follow_the_flow_of_large_frames_and_never_cross_a_cut(tmp_path):
    frames = np.concatenate([panning(14, (320, 400)), panning(14, (320, 400), seed=1) // 3])
    data = vidgen.choose(write_pairs(tmp_path, gray(frames), frames)).settings().data
    clips = PairedClips(data, find_sequences(data), seed=0, size_multiple=16)
    batch = clips.batch(Stage("", 1, 0, 0, clip_frames=4), 0, range(16), primer_frames=0, batch_size=16)
    now, before, flow = (part.flatten(0, 1) for part in (batch.target[:, 1:], batch.target[:, :-1], batch.flow[:, 1:]))
    errors = (now - warp(before, flow))[..., 8:-8, 8:-8].abs().mean(dim=(1, 2, 3))
    assert batch.target.shape[-2:] == (96, 96)
    assert errors.max() < 0.02
    assert set(flow[:, 0].mean(dim=(1, 2)).round().tolist()) == {-2, 2}, "mirrored clips move the other way"


@pytest.mark.parametrize(("size", "shown"), [((544, 32), np.s_[16:528, :]), ((32, 800), np.s_[:, 16:784])])
def test_samples_show_the_middle_of_large_frames(tmp_path, size, shown):
    frames = panning(6, size)
    data = vidgen.choose(write_pairs(tmp_path, gray(frames), frames)).settings().data
    (batch,) = sample_batches(PairedClips(data, find_sequences(data), seed=0, size_multiple=16), num_frames=1, num_past_frames=0)
    assert np.array_equal(to_pixels(batch.target[0, 0]), frames[0][shown])
    assert np.array_equal(to_pixels(batch.condition.frames[0, 0]), gray(frames)[0][shown])


def enlarged(frames: np.ndarray, factor: int) -> np.ndarray:
    return np.stack([cv2.resize(frame, None, fx=factor, fy=factor, interpolation=cv2.INTER_CUBIC) for frame in frames])


def noisy(frames: np.ndarray) -> np.ndarray:
    return (frames + np.random.default_rng(0).normal(0, 12, frames.shape)).clip(0, 255).astype(np.uint8)


LARGE = enlarged(COLOR[:1], 4)


@pytest.mark.parametrize(
    ("inputs", "targets", "gains"),
    [
        (gray(LARGE), LARGE, True),
        (gray(noisy(LARGE)), noisy(LARGE), False),
        (LARGE, (255 * (LARGE / 255) ** 0.6).astype(np.uint8), False),
        (noisy(LARGE), LARGE, False),
        (noisy(LARGE) // 4, LARGE, False),
        (np.zeros_like(LARGE), np.zeros_like(LARGE), False),
        (GRAY[:1], COLOR[:1], False),
    ],
    ids=["colorize", "colored grain", "tone curve", "denoise", "brighten", "black", "small"],
)
def test_only_a_coarse_change_that_depends_on_the_surroundings_gains_by_reducing(inputs, targets, gains):
    assert gains_by_reducing(zip(inputs, targets, strict=True), (64, 96)) == gains


@pytest.mark.long
def test_large_gray_frames_are_learned_at_the_size_of_the_flow(tmp_path):
    frames = enlarged(COLOR[:1], 7)
    recipe = vidgen.choose(write_pairs(tmp_path, gray(frames), frames))
    data = data_as_learned(recipe.settings())
    assert (data.width, data.height) == (384, 256)
    assert "it learns at 384x256" in " ".join(recipe.reasons(recipe.settings()))
    assert data_as_learned(vidgen.choose(tmp_path, texture=True).settings()).width is None
    with pytest.raises(ConfigError, match=r"data\.width: has no effect"):
        data_as_learned(recipe.settings(["data.width=320"]))
    assert data_as_learned(recipe.settings(["data.width=320", "model.generator.reduces_frames=false"])).width == 320
