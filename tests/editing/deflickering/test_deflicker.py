"""`vidgen deflicker` on tiny clips whose motion and flicker are known exactly."""

import itertools
import re
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

from tests.media_clips import write_clip
from vidgen.app import cli
from vidgen.editing.deflickering.exposure import measure_exposure
from vidgen.editing.deflickering.filtering import steadied
from vidgen.evaluation.metrics.changes import ChangeTracker
from vidgen.media.color import Color
from vidgen.media.frames import Frame, open_sink, open_source

HEIGHT, WIDTH, NUM_FRAMES, STEP = 48, 80, 10, 2


def texture(seed: int) -> np.ndarray:
    rng = np.random.default_rng(seed)
    noise = rng.normal(0, 1, (HEIGHT, WIDTH + STEP * NUM_FRAMES, 3)).astype(np.float32)
    smooth = cv2.GaussianBlur(noise, (0, 0), 2) * 9 + cv2.GaussianBlur(noise, (0, 0), 6) * 18
    return (120 + 14 * smooth / smooth.std() * 2).clip(30, 215)


def pan(seed: int = 0, num_frames: int = NUM_FRAMES) -> list[np.ndarray]:
    """An image that passes by, two pixels a frame."""
    picture = texture(seed)
    return [picture[:, STEP * index : STEP * index + WIDTH] for index in range(num_frames)]


def as_frames(pictures: list[np.ndarray]) -> list[Frame]:
    return [Frame(picture.round().clip(0, 255).astype(np.uint8), index, f"frame {index}") for index, picture in enumerate(pictures)]


def steady(frames: list[Frame], strength: float = 1.0) -> list[np.ndarray]:
    return [frame.pixels for frame in steadied(frames, measure_exposure([frame.pixels for frame in frames]), strength)]


def flicker(pictures: list[np.ndarray]) -> float:
    """Mean squared change along the motion, which is known."""
    pairs = itertools.pairwise(pictures)
    changes = [first[8:-8, STEP + 8 : -8].astype(float) - second[8:-8, 8 : -STEP - 8] for first, second in pairs]
    return float(np.mean(np.square(changes)))


def sharpness(pictures: list[np.ndarray]) -> float:
    return float(np.mean([np.abs(cv2.Laplacian(picture.astype(np.float32), cv2.CV_32F)).mean() for picture in pictures]))


def test_pumping_brightness_and_color_go_and_sharpness_stays() -> None:
    rng = np.random.default_rng(1)
    frames = as_frames([picture * rng.normal(1, 0.08) + rng.normal(0, 5, 3) for picture in pan()])
    given, result = [frame.pixels for frame in frames], steady(frames)
    assert flicker(result) < 0.05 * flicker(given)
    assert sharpness(result) == pytest.approx(sharpness(given), rel=0.03)
    half = flicker(steady(frames, 0.5))
    assert flicker(result) < half < 0.5 * flicker(given)


def test_flicker_of_a_part_of_the_image_goes() -> None:
    rng = np.random.default_rng(2)
    fields = [cv2.resize(rng.normal(0, 12, (3, 4, 3)).astype(np.float32), (WIDTH, HEIGHT)) for _ in range(NUM_FRAMES)]
    frames = as_frames([picture + field for picture, field in zip(pan(), fields, strict=True)])
    given, result = [frame.pixels for frame in frames], steady(frames)
    assert flicker(result) < flicker(given) / 3
    assert sharpness(result) > 0.97 * sharpness(given)


def test_texture_that_is_drawn_anew_in_every_frame_becomes_steady_and_stays_sharp() -> None:
    rng = np.random.default_rng(3)
    strokes = [cv2.GaussianBlur(rng.normal(0, 60, (HEIGHT, WIDTH, 3)).astype(np.float32), (0, 0), 1.2) for _ in range(NUM_FRAMES)]
    frames = as_frames([picture + stroke for picture, stroke in zip(pan(), strokes, strict=True)])
    given, result = [frame.pixels for frame in frames], steady(frames)
    assert flicker(result) < flicker(given) / 3
    assert sharpness(result) > 0.85 * sharpness(given)


def test_a_part_that_boils_becomes_steady_and_the_rest_stays() -> None:
    rng = np.random.default_rng(3)
    clean = [np.vstack(parts) for parts in zip(*map(pan, range(3)), strict=True)]
    strokes = [cv2.GaussianBlur(rng.normal(0, 40, (HEIGHT, WIDTH, 1)).astype(np.float32), (0, 0), 1.2) for _ in clean]
    frames = as_frames(
        [np.vstack([each[:HEIGHT] + stroke[..., None], each[HEIGHT:]]) for each, stroke in zip(clean, strokes, strict=True)]
    )
    exposure = measure_exposure([frame.pixels for frame in frames])
    given = np.stack([frame.pixels for frame in frames])
    result = np.stack([frame.pixels for frame in steadied(frames, exposure, boiling=range(NUM_FRAMES))])
    assert flicker(list(result[:, :HEIGHT])) < flicker(list(given[:, :HEIGHT])) / 3
    assert sharpness(list(result[:, :HEIGHT])) > 0.9 * sharpness(list(given[:, :HEIGHT]))
    assert np.abs(result[:, -HEIGHT:].astype(int) - given[:, -HEIGHT:]).mean() < 0.5


@pytest.mark.long
def test_the_command_halves_real_boiling_and_says_the_score_before_and_after(data_root: Path, tmp_path: Path, capsys) -> None:
    clip, out = data_root / "steadiness/pairs/medm_sde/flicker.mp4", tmp_path / "out.mp4"
    assert cli.main(["deflicker", str(clip), "-o", str(out), "--threads", "1"]) == 0
    before, after = map(int, re.findall(r"\nsteadiness (\d+) before, (\d+) after", capsys.readouterr().out)[0])
    assert after > before + 20
    videos = [[frame.pixels for frame in open_source(path)] for path in (clip, out)]
    given, result = map(boiling_levels, videos)
    assert result[given > 2.5].mean() < given[given > 2.5].mean() / 2
    assert sharpness(videos[1]) > 0.9 * sharpness(videos[0])


def boiling_levels(frames: list[np.ndarray]) -> np.ndarray:
    tracker = ChangeTracker(frames[0].shape)
    return np.sqrt(np.median([tracker.step(frame).transient for frame in frames][2:], axis=0).clip(0))


def test_a_steady_clip_stays_as_it_is() -> None:
    frames = as_frames(pan())
    differences = [np.abs(frame.pixels.astype(int) - pixels) for frame, pixels in zip(frames, steady(frames), strict=True)]
    assert np.mean(differences) < 0.3


def test_a_fade_stays() -> None:
    frames = as_frames([picture * (0.5 + 0.03 * index) for index, picture in enumerate(pan())])
    given, result = ([pixels.mean() for pixels in each] for each in ([frame.pixels for frame in frames], steady(frames)))
    assert np.allclose(given, result, atol=1.5)


def test_what_comes_into_view_leaves_no_ghost() -> None:
    pictures = [picture.copy() for picture in pan()]
    for index, picture in enumerate(pictures):  # a bright square runs against the motion
        picture[20:40, 8 + 5 * index : 24 + 5 * index] = 235
        picture *= 1 + 0.06 * (-1) ** index
    result = steady(as_frames(pictures))
    clean = pan()
    for index in range(3, 7):
        behind = np.s_[22:38, 5 * index - 6 : 5 * index + 4]
        ghost = result[index][behind].astype(float).mean() - clean[index][behind].mean()
        around = result[index].mean() - pictures[index].mean() / (1 + 0.06 * (-1) ** index)
        assert abs(ghost - around) < 12  # a fifth of the square would be 23


@pytest.mark.long
def test_scenes_are_kept_apart_and_a_lamp_that_is_switched_on_stays() -> None:
    dark = [picture * 0.5 for picture in pan(4, 8)]
    frames = as_frames([*pan(5, 8), *dark])
    exposure = measure_exposure([frame.pixels for frame in frames])
    assert exposure.scenes == [0] * 8 + [1] * 8
    result = steady(frames)
    assert np.abs(result[7].astype(float) - frames[7].pixels).mean() < 1
    assert np.abs(result[8].astype(float) - frames[8].pixels).mean() < 1
    lamp = [picture * (0.5 if index < 5 else 0.9) for index, picture in enumerate(pan())]
    assert measure_exposure([frame.pixels for frame in as_frames(lamp)]).scenes == [0] * 5 + [1] * 5


@pytest.mark.parametrize(
    ("region", "level", "first"),
    [(np.s_[:8], 0, 0), (np.s_[:, :8], 24, 0), (np.s_[41:46, 20:60:2], 235, 4)],
    ids=["bar", "gray bar", "late caption"],
)
@pytest.mark.mostly_long
def test_what_was_steady_stays_steady(region: tuple[slice, ...], level: int, first: int) -> None:
    rng = np.random.default_rng(1)
    frames = as_frames([picture + rng.uniform(-20, 20) for picture in pan()])
    for frame in frames[first:]:
        frame.pixels[region] = level
    result = steady(frames)
    assert all((pixels[region] == level).all() for pixels in result[first:])
    assert flicker(result) < 0.05 * flicker([frame.pixels for frame in frames])


def test_a_moving_part_that_does_not_flicker_does_not_begin_to() -> None:
    rng = np.random.default_rng(1)
    frames = as_frames(
        [np.vstack([np.vstack(parts[1:]) + rng.uniform(-20, 20), parts[0]]) for parts in zip(*map(pan, range(5)), strict=True)]
    )
    result = steady(frames)
    assert flicker([pixels[-HEIGHT:] for pixels in result]) < 0.5
    assert flicker([pixels[:-HEIGHT] for pixels in result]) < 0.05 * flicker([frame.pixels for frame in frames])


@pytest.mark.parametrize(("gain", "failed"), [(0, [5]), (20, [5]), (1.7, [5]), (0.2, [4, 5]), (0, [0]), (0, [1])])
@pytest.mark.mostly_long
def test_a_black_frame_or_a_flash_does_not_shift_its_neighbors(gain: float, failed: list[int]) -> None:
    frames = as_frames([picture * (gain if index in failed else 1) for index, picture in enumerate(pan())])
    shifts = [abs(pixels.mean() - frame.pixels.mean()) for frame, pixels in zip(frames, steady(frames), strict=True)]
    assert np.delete(shifts, failed).max() < 1


def test_color_depth_and_alpha_of_a_clip_are_kept(tmp_path: Path) -> None:
    color, alpha = Color(primaries=12, bits=16), np.tile(np.linspace(100, 255, WIDTH, dtype=np.float32), (HEIGHT, 1))
    with open_sink(tmp_path / "in", time_base=Fraction(1), frame_rate=Fraction(1), color=color) as sink:
        for index in range(6):
            sink.write(np.dstack([pan()[0], alpha]), index)
    assert cli.main(["-q", "deflicker", str(tmp_path / "in"), "-o", str(tmp_path / "out")]) == 0
    result = open_source(tmp_path / "out")
    assert result.color == color
    assert np.abs(result.native().read(3, 4)[0].pixels - np.dstack([pan()[0], alpha])).max() < 0.01


@pytest.mark.long
def test_sound_times_and_size_of_a_clip_are_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    pictures = [frame.pixels for frame in as_frames(pan())[:6]]
    write_clip(Path("clip.mkv"), pictures, pts=[0, 1, 2, 5, 6, 9], with_sound=True)
    assert cli.main(["-q", "deflicker", "clip.mkv"]) == 0
    before, after = open_source("clip.mkv"), open_source("clip-steady.mp4")
    assert after.size == before.size == (HEIGHT, WIDTH)
    assert after.audio is not None
    seconds = [[float(frame.pts * source.time_base) for frame in source] for source in (before, after)]
    assert np.allclose(*seconds, atol=0.002)


def test_one_image_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with open_sink(tmp_path / "one.png", time_base=Fraction(1), frame_rate=Fraction(1)) as sink:
        sink.write(as_frames(pan())[0].pixels, 0)
    assert cli.main(["deflicker", str(tmp_path / "one.png"), "-o", str(tmp_path / "out.mp4")]) == 2
    assert "holds one frame" in capsys.readouterr().err
