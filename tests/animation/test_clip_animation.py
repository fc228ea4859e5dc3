"""`animate` with a model of a clip: new video, runs and the cache, layouts, and photos that move like it."""

import itertools
import json
import signal
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.animation.moving_scenes import STREAM, steps_of_loop, swinging_disk, texture, waterfall
from tests.media_clips import write_clip
from vidgen import SingleImageOptions
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.clips import clip_variation
from vidgen.animation.video_texture import regions, training
from vidgen.app import cli
from vidgen.errors import ConfigError, InputError
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.media.imaging.masks import grown
from vidgen.training.recorder import Recorder

FAST = SingleImageOptions("fast")
PHOTO = (texture(60, 90, seed=7) * (0.4, 0.9, 0.6)).astype(np.uint8)
POOL = np.s_[20:, 30:70]


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """A working folder with a clip and a photo, its own cache, and tiny models."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    for method, config in training.CONFIGS.items():
        monkeypatch.setitem(training.CONFIGS, method, config.model_copy(update={"channels": 4, "steps_per_scale": 4}))
    write_clip(tmp_path / "fall.mp4", list(waterfall()), codec_options={"crf": "8"})
    images.write_png(tmp_path / "photo.png", PHOTO)


def frames_of(source="fall.mp4", options=FAST, **arguments):
    return np.stack(list(vidgen.animate(source, options=options, **arguments).frames))


def run(line, capsys):
    assert cli.main(["--json", "animate", *line.split()]) == 0
    return json.loads(capsys.readouterr().out)


@pytest.mark.long
def test_each_seed_gives_another_loop_from_one_cached_model_and_the_rock_stays():
    clip = np.stack([frame.pixels for frame in open_source("fall.mp4")])
    first, other = (frames_of(options=SingleImageOptions("fast", seed=seed), loop=True, num_frames=91) for seed in (1, 2))
    assert first.shape == (91, *clip.shape[1:])
    assert (first[:, :, :12] == clip[8, :, :12]).all()
    assert np.abs(first.astype(int) - other)[0][STREAM].mean() > 10
    steps = steps_of_loop(first)
    assert steps.max() < 1.5 * steps.mean()  # neither at the seam, nor between chunks
    assert steps.mean() == pytest.approx(steps_of_loop(clip)[:-1].mean(), rel=0.4)
    assert len(list(Path("cache/vidgen/single").iterdir())) == 1
    endless = vidgen.animate("fall.mp4", options=FAST, num_frames=10**9)
    assert len(list(itertools.islice(endless.frames, 2))) == 2


@pytest.mark.long
@pytest.mark.parametrize("method", ["fast", "singan"])
def test_an_interrupted_training_resumes_to_the_same_frames(method, monkeypatch):
    expected = frames_of(options=SingleImageOptions(method), num_frames=3)
    step_done = Recorder.step_done

    def interrupting(self, record, trainer):
        if record.step == 5:
            self._stop.signal = signal.SIGINT
        return step_done(self, record, trainer)

    monkeypatch.setattr(Recorder, "step_done", interrupting)
    options = SingleImageOptions(method, budget_seconds=1e6, model=Path("run"))
    with pytest.raises(KeyboardInterrupt, match="step 5 of 8"):
        frames_of(options=options)
    with pytest.raises(InputError, match="not complete"):
        frames_of("photo.png", like="run")
    assert np.array_equal(frames_of(options=options, num_frames=3), expected)


@pytest.mark.long
def test_a_time_limit_shortens_the_schedule_and_the_run_belongs_to_its_clip(monkeypatch, capsys):
    monkeypatch.setitem(training.CONFIGS, "fast", training.CONFIGS["fast"].model_copy(update={"steps_per_scale": 10**7}))
    assert len(run("fall.mp4 --method fast --dry-run", capsys)["scales"]) == 2
    line = "animate fall.mp4 --method fast --time-limit 1s --run run --num-frames 2 --aspect 1:1 -o a.mp4"
    assert cli.main(line.split()) == 0
    assert "too few to learn" in capsys.readouterr().err
    assert open_source("a.mp4").size == (48, 48)
    assert training.is_complete(Path("run"))
    write_clip(Path("other.mp4"), list(waterfall(seed=3)))
    with pytest.raises(ConfigError, match="another clip"):
        frames_of("other.mp4", SingleImageOptions("fast", model=Path("run")))
    with pytest.raises(ConfigError, match="holds a clip_diffusion model"):
        frames_of(options=SingleImageOptions("singan", model=Path("run")))


@pytest.mark.long
def test_a_new_layout_moves_the_scene_itself():
    clip = waterfall(8)
    kept, rearranged = (np.stack(list(clip_variation(list(clip), 8, vary=vary, noise=0.3))) for vary in ("motion", "layout"))
    assert np.abs(rearranged.astype(int) - clip).mean() > 2 * np.abs(kept.astype(int) - clip).mean()
    learned = frames_of(walk=vidgen.Walk(8, vary="layout"))
    assert np.abs(learned.astype(int) - clip)[:, :, :12].mean() > 10
    assert learned.std(axis=0).max() > 10


@pytest.mark.long
@pytest.mark.parametrize("kind", ["clip_diffusion", "clip_singan"])
def test_the_included_configuration_is_estimated_and_learns_all_frames(kind):
    sets = ["data.root=.", "data.target=fall.mp4", "model.channels=4", "model.steps_per_scale=1"]
    assert vidgen.train(f"{kind}/clip", "run", sets=sets, dry_run=True)["memory_mb"] > 0
    assert vidgen.train(f"{kind}/clip", "run", sets=sets)["ended"] == "complete"
    assert vidgen.load("run").translator.num_frames == 16
    assert ("accuracies" in Path("run/metrics.jsonl").read_text(encoding="utf-8")) == (kind == "clip_singan")


@pytest.mark.long
def test_a_solid_thing_needs_no_training_unless_it_is_to_be_redrawn(capsys):
    write_clip(Path("disk.mp4"), list(swinging_disk()), codec_options={"crf": "8"})
    assert run("disk.mp4 --method fast --dry-run", capsys)["training"] == "none"
    assert "keeps its shape" in run("disk.mp4 --method fast --num-frames 2 -o a.mp4", capsys)["description"]
    assert not Path("cache/vidgen/single").exists()
    assert "keeps its shape" in run("disk.mp4 --method fast --run run --num-frames 2 -o b.mp4", capsys)["description"]
    assert training.is_complete(Path("run"))
    assert "model draws" in run("disk.mp4 --method fast --run run --vary texture --num-frames 2 -o c.mp4", capsys)["description"]


def test_a_candle_keeps_its_own_flame(monkeypatch):
    photo = np.zeros((120, 160, 3), np.uint8)
    photo[40:70, 78:84] = 255
    kinds = grown(photo[..., 0] > 0, 6) * np.uint8(RegionKind.PAINTED)
    kinds[photo[..., 0] > 0] = RegionKind.FIRE
    monkeypatch.setattr(regions, "_matching_regions", lambda *_: kinds)
    frames = frames_of(photo, like="fall.mp4", num_frames=12)
    assert frames.std(axis=0).max() > 50
    assert (frames.max(axis=(1, 2, 3)) == 255).all()
    assert not frames[:, kinds == 0].any()
    assert not Path("cache/vidgen/single").exists()


def finding(monkeypatch, in_clip, in_photo):
    """Stand in for the recognition: the whole clip is of one kind, and the photo's `POOL` of another."""

    def found(original, image, steering, contents):
        kinds = np.zeros(image.size, np.uint8)
        kinds[POOL] = in_photo
        return kinds if image.name == "photo.png" else np.full_like(kinds, in_clip)

    monkeypatch.setattr(regions, "steered_regions", found)


@pytest.mark.long
def test_a_photo_moves_like_a_clip_or_its_run_and_keeps_its_colors(monkeypatch, capsys):
    finding(monkeypatch, RegionKind.FALL, RegionKind.FOUNTAIN)
    assert run("photo.png --like fall.mp4 --run run --num-frames 12 --save-mask mask.png -o frames", capsys)["method"] == "fast"
    frames = np.stack([frame.pixels for frame in open_source("frames")])
    assert (frames[:, :20] == PHOTO[:20]).all()
    assert frames.std(axis=0)[POOL].mean() > 3
    water = frames[:, *POOL].astype(int)
    assert np.abs(water[1:, 2:] - water[:-1, :-2]).mean() < 0.8 * np.abs(water[1:, :-2] - water[:-1, 2:]).mean()  # it falls
    assert frames.mean(axis=0)[POOL].mean(axis=(0, 1)) == pytest.approx(PHOTO[POOL].mean(axis=(0, 1)), abs=3)
    assert np.array_equal(frames_of("photo.png", like="run", num_frames=12, steering=vidgen.Steering(mask="mask.png")), frames)
    speck = np.zeros(PHOTO.shape[:2], bool)
    speck[5, 5:7] = True
    assert len(frames_of("photo.png", like="run", num_frames=1, steering=vidgen.Steering(mask=speck))) == 1


@pytest.mark.parametrize(
    ("in_clip", "message"), [(RegionKind.FIRE, "found no fire to animate"), (RegionKind.STILL, "not recognized")]
)
def test_a_photo_with_nothing_like_the_clip_is_refused_before_any_training(monkeypatch, in_clip, message):
    finding(monkeypatch, in_clip, RegionKind.LAKE)
    with pytest.raises(InputError, match=message):
        frames_of("photo.png", like="fall.mp4")
    assert not Path("cache/vidgen/single").exists()


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("fall.mp4 --like fall.mp4", "is a clip"),
        ("fall.mp4 --method consingan", "fast and singan do"),
        ("fall.mp4 --num-frames 2001", "at most 2000"),
        ("photo.png --like fall.mp4 --method patch", "fast and singan do"),
        ("photo.png --like fall.mp4 --camera push", "the clip decides"),
        ("photo.png --like photo.png", "at least 8"),
        ("photo.png --vary layout", "only applies to a clip"),
    ],
)
def test_options_that_do_not_fit_are_refused(line, message, capsys):
    assert cli.main(["animate", *line.split(), "-o", "out.mp4"]) == 2
    assert message in capsys.readouterr().err
    assert not Path("out.mp4").exists()


@pytest.mark.long
def test_a_model_that_was_cut_short_says_so_until_it_gets_more_time(monkeypatch, caplog, tmp_path):
    monkeypatch.setitem(training.CONFIGS, "fast", training.CONFIGS["fast"].model_copy(update={"steps_per_scale": 11}))
    monkeypatch.setattr(training, "_MIN_SECONDS", 1e-6)
    for seconds, trains, warns in [(1e-3, True, True), (1e-3, False, True), (1e6, True, False), (1e7, False, False)]:
        caplog.clear()
        with caplog.at_level("INFO", "vidgen"):
            vidgen.animate("fall.mp4", options=SingleImageOptions("fast", budget_seconds=seconds, model=tmp_path / "run"))
        assert ("training on it" in caplog.text, "too few to learn" in caplog.text) == (trains, warns)
    assert not [file for file in Path("run").rglob("*.*") if bytes(tmp_path) in file.read_bytes()]
