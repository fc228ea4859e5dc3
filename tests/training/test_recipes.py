"""A configuration chosen for somebody's own clips."""

import json
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.media_clips import write_clip
from vidgen.errors import InputError
from vidgen.inference.options import Options
from vidgen.media import images
from vidgen.media.frames import open_sink
from vidgen.media.labels import plain
from vidgen.media.places import labels_beside, table_path
from vidgen.models.scene.footage import Footage
from vidgen.system.config import dump
from vidgen.training import preparation, recipes
from vidgen.training.data.excerpts import excerpts, footage_of
from vidgen.training.data.sequences import find_sequences, find_table
from vidgen.training.recipes import choose, work_size
from vidgen.training.settings import load_run_config
from vidgen.training.survey import PhotosError
from vidgen.training.train import train


def pictures(count: int, height: int = 48, width: int = 96, seed: int = 0) -> list[np.ndarray]:
    """A bright square that moves over a texture."""
    texture = np.random.default_rng(seed).integers(0, 90, (height, width, 3)).astype(np.uint8)
    frames = [texture.copy() for _ in range(count)]
    for time, frame in enumerate(frames):
        frame[10:30, 2 * time : 2 * time + 20] = 230
    return frames


def write_maps(path: Path, maps: list[np.ndarray]) -> Path:
    """A label video."""
    with open_sink(path, time_base=Fraction(1, 25), frame_rate=Fraction(25), kind="labels", overwrite=True) as sink:
        for index, labels in enumerate(maps):
            sink.write(labels, index)
    return path


def write_labeled(clip: Path, count: int = 14, names: tuple[str, ...] = ("back", "square")) -> Path:
    """A clip with the label maps and the table that labeling writes beside it."""
    frames = pictures(count)
    write_clip(clip, frames)
    maps = [(frame[:, :, 0] == 230).astype(np.uint8) for frame in frames]
    write_maps(labels_beside(clip), maps)
    table = {**plain(2).to_dict(), "names": list(names)}
    table_path(labels_beside(clip)).write_text(json.dumps(table))
    return clip


def test_masks_among_the_frames_of_a_clip_are_its_label_maps(tmp_path: Path) -> None:
    for index, frame in enumerate(pictures(14)):
        images.write_png(tmp_path / f"{index}.png", frame)
        images.write_png(tmp_path / f"{index}_mask.png", (frame[:, :, 0] == 230).astype(np.uint8) * 255)
    settings = choose(tmp_path).settings()
    assert settings.data.condition.edges is None
    (sequence,) = find_sequences(settings.data)
    assert (sequence.num_frames, sequence.labels is not None and sequence.labels.count()) == (14, 14)


def test_a_clip_with_label_maps_beside_it_is_trained_on_them_and_one_without_on_its_edges(tmp_path: Path) -> None:
    (tmp_path / "painted").mkdir()
    labeled, bare = write_labeled(tmp_path / "bird.mp4"), write_clip(tmp_path / "painted" / "bare.mp4", pictures(14))
    of_labels, of_edges = choose(labeled).settings(), choose(str(bare)).settings()
    assert of_labels.data.condition.labels is not None
    assert of_labels.data.condition.edges is None
    sequences = find_sequences(of_labels.data)
    table = find_table(of_labels.data, sequences)
    assert table is not None
    assert table.names == ("back", "square")
    assert [sequence.num_frames for sequence in sequences] == [14]
    assert of_edges.data.condition.labels is None
    assert of_edges.data.condition.edges is not None


def test_images_beside_a_clip_are_painted_frames_and_not_the_material(tmp_path: Path) -> None:
    write_labeled(tmp_path / "bird.mp4")
    images.write_png(tmp_path / "3.png", np.zeros((48, 96), np.uint8))
    assert choose(tmp_path).settings().data.target == "bird.mp4"


def test_of_several_clips_those_with_label_maps_are_used(tmp_path: Path) -> None:
    for name in ("a", "b"):
        write_labeled(tmp_path / f"{name}.mp4")
    write_clip(tmp_path / "c.mp4", pictures(14))
    settings = choose(tmp_path).settings()
    assert [sequence.name for sequence in find_sequences(settings.data)] == ["a", "b"]
    write_labeled(tmp_path / "film.mp4")
    (tmp_path / "film.mp4.json").write_text('{"vidgen": "0.2", "model_sha256": "0"}')  # the work of a model
    assert [sequence.name for sequence in find_sequences(choose(tmp_path).settings().data)] == ["a", "b"]
    write_labeled(tmp_path / "b.mp4", names=("wall", "square"))
    with pytest.raises(InputError, match=r"a\.mp4, b\.mp4 have different classes"):
        choose(tmp_path)


def test_the_size_is_that_of_the_clip_in_about_as_many_pixels(tmp_path: Path) -> None:
    assert work_size((720, 1280)) == (256, 144)
    assert work_size((1920, 1080)) == (144, 256)
    assert work_size((2160, 3840)) == (256, 144)
    width, height = work_size((480, 480))
    assert width == height == 192
    for size in ((1080, 1440), (1000, 2400), (600, 500)):
        width, height = work_size(size)
        assert width / height == pytest.approx(size[1] / size[0], rel=0.06)
        assert width * height == pytest.approx(256 * 144, rel=0.25)


def test_large_frames_are_learned_at_their_size_in_crops(tmp_path: Path) -> None:
    data = choose(write_clip(tmp_path / "large.mp4", pictures(6, 360, 640))).settings().data
    assert (data.width, data.height, data.crop_width, data.crop_height) == (480, 272, 256, 144)
    data = choose(write_clip(tmp_path / "small.mp4", pictures(14))).settings().data
    assert (data.width, data.crop_width) == (work_size((48, 96))[0], None)


def test_what_is_set_by_hand_comes_before_what_is_chosen(tmp_path: Path) -> None:
    settings = choose(write_labeled(tmp_path / "bird.mp4")).settings(["data.width=128", "data.height=64", "data.flip=true"])
    assert (settings.data.width, settings.data.height, settings.data.flip) == (128, 64, True)


def test_photos_a_single_frame_and_an_empty_folder_are_no_clips(tmp_path: Path) -> None:
    (tmp_path / "photos").mkdir()
    for index in range(4):
        noise = np.random.default_rng(index).integers(0, 255, (3, 4, 3)).astype(np.uint8)
        images.write_png(tmp_path / "photos" / f"{index}.png", noise.repeat(20, 0).repeat(20, 1))
    with pytest.raises(PhotosError, match="4 images show different things"):
        choose(tmp_path / "photos")
    images.write_png(tmp_path / "photos" / "large.png", np.zeros((80, 90, 3), np.uint8))
    with pytest.raises(PhotosError, match="several sizes"):
        choose(tmp_path / "photos")
    with pytest.raises(PhotosError, match="a single image"):
        choose(tmp_path / "photos" / "0.png")
    with pytest.raises(InputError, match=r"has 1 frame; a clip for training needs at least 6"):
        choose(write_clip(tmp_path / "one.mp4", pictures(1)))
    (tmp_path / "empty").mkdir()
    with pytest.raises(InputError, match="empty"):
        choose(tmp_path / "empty")


def test_videos_are_kept_small_and_without_cuts(tmp_path: Path) -> None:
    first, second = pictures(20), [255 - frame for frame in pictures(16, seed=3)]
    clip = write_clip(tmp_path / "cut.mp4", [*first, *second])
    sequences = find_sequences(choose(clip).settings().data)
    kept = excerpts(sequences, (24, 48), max_frames=100)
    assert [part.num_frames for part in kept] == [20, 16]
    assert {frames["target"].pixels.shape for part in kept for frames in part.frames()} == {(24, 48, 3)}
    few = excerpts(sequences, (24, 48), max_frames=14)
    assert sum(part.num_frames for part in few) <= 14


@pytest.mark.long
def test_a_clip_is_trained_without_any_setting_and_the_run_says_what_was_chosen(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    write_labeled(tmp_path / "bird.mp4")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(recipes, "_CROP_PIXELS", 64 * 32)
    monkeypatch.setattr(recipes, "_SIDES", range(32, 97, 16))
    with caplog.at_level("INFO"):
        result = train("bird.mp4", steps=1, sets=["train.sample_every_steps=0"])
    assert result["run"] == "runs/bird"
    assert "14 frames of 96x48; the model reads the label maps in bird.labels.mkv" in caplog.text
    assert "target: bird.mp4" in (tmp_path / "runs" / "bird" / "config.yaml").read_text()


@pytest.mark.long
def test_the_network_is_scored_on_frames_that_only_the_footage_holds(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sets = ["train.sample_every_steps=0", "data.width=64", "data.height=32", "data.num_held_out=2"]
    clip, learned = write_labeled(tmp_path / "clip.mkv", 16), []
    monkeypatch.setattr(preparation, "excerpts", lambda clips, *_, **__: learned.extend(clips) or clips)
    scores = train(clip, tmp_path / "run", steps=1, sets=sets)["network"]
    assert [(one.first, one.num_frames) for one in learned] == [(2, 14)]
    assert (scores["frames"], scores["held_out"], scores["steadiness"]) == (2, True, None)
    assert scores["psnr"] < 25, "the stored footage would be far closer than one step of training"
    translation = vidgen.load(tmp_path / "run").translate(f"{labels_beside(clip)}[0:2]")
    assert translation.save(tmp_path / "copied.mkv")["footage_share"] > 0.99
    alone = vidgen.load(tmp_path / "run").translate(f"{labels_beside(clip)}[0:2]", options=Options(use_footage=False))
    assert alone.save(tmp_path / "alone.mkv")["footage_share"] == 0


@pytest.mark.long
def test_edges_are_learned_from_the_included_weights_too(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "bare").mkdir()
    monkeypatch.chdir(write_clip(tmp_path / "bare" / "clip.mp4", pictures(14)).parent)
    sets = ["train.sample_every_steps=0", "data.width=64", "data.height=32"]
    assert train(".", tmp_path / "run", steps=1, sets=sets)["steps"] == 1
    settings = load_run_config(tmp_path / "run" / "config.yaml", [])
    assert (settings.data.target, settings.data.condition.edges is not None) == ("clip.mp4", True)


def test_larger_frames_are_sampled_less_often_unless_the_user_says_how_often(tmp_path: Path) -> None:
    recipe, large = choose(write_labeled(tmp_path / "clip.mkv")), ["data.width=960", "data.height=544"]
    found = [recipe.settings(sets).train.sample_every_steps for sets in ([], large, [*large, "train.sample_every_steps=7"])]
    assert found == [150, 600, 7]
    assert recipe.settings(["data.width=1920", "data.height=1088"]).train.sample_frames == 2


@pytest.mark.long
def test_runs_and_weights_with_the_full_generator_keep_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    clip, sets = write_labeled(tmp_path / "clip.mkv"), ["train.sample_every_steps=0", "data.width=64", "data.height=32"]
    with monkeypatch.context() as earlier:
        earlier.setattr(recipes, "OF_LABELS", "vid2vid/one_clip_labels")
        train(clip, tmp_path / "old", steps=1, sets=sets)
    assert train(clip, tmp_path / "old", steps=2, sets=sets)["steps"] == 2
    train(clip, tmp_path / "refined", steps=1, sets=sets, init=tmp_path / "old")
    train(clip, tmp_path / "new", steps=1, sets=sets)
    found = [load_run_config(tmp_path / name / "config.yaml", []) for name in ("old", "refined", "new")]
    assert [(one.model.generator.lean, one.train.optimizer) for one in found] == [(False, "adam"), (False, "adam"), (True, "muon")]


@pytest.mark.long
def test_the_footage_of_a_longer_clip_has_no_gaps(tmp_path: Path) -> None:
    recipe = choose(write_labeled(tmp_path / "clip.mkv", 801))
    settings = recipe.settings()
    content = footage_of(find_sequences(settings.data), plain(2), (16, 32), settings.model.generator.num_footage_frames)
    assert len(Footage(content, "the model").thumbnails) == 801
    assert recipe.with_full_generator().settings().model.generator.num_footage_frames == 48


def test_the_batch_grows_with_the_micro_batch_unless_both_are_set(tmp_path: Path) -> None:
    recipe, two = choose(write_labeled(tmp_path / "clip.mkv")), "train.micro_batch_size=2"
    assert [recipe.settings(sets).train.batch_size for sets in ([], [two], [two, "train.batch_size=1"])] == [1, 2, 1]


def test_a_resumed_recipe_keeps_its_stored_settings_but_not_its_length(tmp_path: Path) -> None:
    recipe, file = choose(write_labeled(tmp_path / "bird.mp4")), tmp_path / "config.yaml"
    whole = recipe.settings(["model.generator.width=0.5", "data.width=960", "data.height=544"])
    stored = whole.with_train(max_steps=3, stretch=0.5)
    file.write_text(dump(stored))
    assert recipe.as_started(stored, file).settings().model_dump() == whole.model_dump()
    other = choose(write_labeled(tmp_path / "fish.mp4"))
    assert other.as_started(stored, file) == other


@pytest.mark.parametrize(("size", "learned"), [((512, 1024), (1024, 512)), ((540, 960), (960, 544)), ((1080, 1920), (768, 432))])
def test_a_street_learns_at_the_size_of_footage_that_it_would_draw_unscaled(size, learned):
    assert recipes._street_size(size) == learned
