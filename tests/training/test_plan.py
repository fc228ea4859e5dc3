"""A plan follows from the survey, the initial model and the options alone, and a run keeps it."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.folder_layouts import COLOR, GRAY, OTHER, STILLS, THIRD, graded, of_several_sizes, write_layout
from tests.paired_scenes import panning
from vidgen.app import cli
from vidgen.errors import InputError
from vidgen.media.images import write_png
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.system.config import dump
from vidgen.training.plan import Configuration, EarlierRun, InitialModel, Origin, Request, plan
from vidgen.training.run import Folder
from vidgen.training.settings import load_run_config
from vidgen.training.survey import survey

SMALL = ["model.generator.channels=[16, 24]", "train.sample_every_steps=0"]
UNNAMED = {"day/{}.png": COLOR, "night/{}.png": graded(COLOR)}


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def earlier_run(settings, old_keys=lambda text: text, origin=None) -> EarlierRun:
    file = Path("run/config.yaml")
    (file.parent / "checkpoints").mkdir(parents=True)
    file.write_text(old_keys(dump(settings)))
    return EarlierRun(load_run_config(file, []), file, origin or Origin())


def test_a_plan_reads_no_clip():
    found = survey(write_layout(Path("data"), {"low/{}.png": COLOR // 4, "high/{}.png": COLOR}))
    shutil.rmtree("data")
    planned = plan(found, Request(steps=3))
    assert (planned.settings.data.target, planned.settings.train.max_steps, planned.warnings) == ("high", 3, ())
    assert planned.reasons[:2] == (
        "8 pairs of 96x64; the model translates data/low into data/high (vid2vid/paired)",
        "data/low is the input, by the words 'low' and 'high' in their names",
    )


def test_a_new_generator_brings_its_own_recipe():
    class Newcomer(PairedSettings):
        def recipes(self):
            return {"pairs": "vid2vid/paired_texture"}

    initial = InitialModel(Config(generator=Newcomer()), rows=64)
    assert "(vid2vid/paired_texture)" in plan(survey(write_layout(Path("data"), UNNAMED)), Request(), initial).reasons[0]


@pytest.mark.parametrize(
    ("files", "source", "target"),
    [
        ({"groundtruth/{}.png": COLOR, "input/{}.png": GRAY}, "groundtruth", "input"),
        ({"monday/{}.png": COLOR, "tuesday/{}.png": OTHER}, "monday", "tuesday"),
        ({"before.mkv": COLOR, "after.mkv": OTHER, "park.mkv": THIRD}, "before.mkv", "after.mkv"),
    ],
)
def test_a_run_that_read_its_folder_otherwise_resumes_as_it_began(files, source, target, caplog):
    root = write_layout(Path("data"), files)
    earlier = earlier_run(plan(survey(root / source, root / target), Request()).settings)
    planned = plan(survey(root), Request(), earlier=earlier)
    assert (planned.is_new, planned.settings.data.condition.pictures, planned.settings.data.target) == (False, (source,), target)
    assert f"data/{source} into " in caplog.text


def test_a_run_keeps_the_values_that_its_included_configuration_had():
    name = "vid2vid/street_hd"
    earlier = earlier_run(load_run_config(Path(name), ["model.generator.object_steps=2001"]), origin=Origin(name))
    now = Configuration(load_run_config(Path(name), []), name)
    assert plan(now, Request(), earlier=earlier).settings.model_dump() == earlier.settings.model_dump()
    assert plan(now, Request(["model.generator.mask_steps=10"]), earlier=earlier).settings.model.generator.mask_steps == 10
    assert plan(Configuration(now.settings, "another"), Request(), earlier=earlier).settings.model.generator.object_steps != 2001


def test_a_run_follows_the_keys_that_its_own_file_changes_adds_or_drops_and_no_others():
    def configuration(train: str) -> Configuration:
        Path("mine.yaml").write_text(f"model: {{kind: pix2pix}}\ndata: {{root: data}}\ntrain: {train}")
        return Configuration(load_run_config(Path("mine.yaml"), []))

    started = plan(configuration("{seed: 4, keep_checkpoints: 7}"), Request())
    earlier = earlier_run(started.settings.with_train(batch_size=3), origin=started.origin)  # as if that had been the default
    now = plan(configuration("{keep_checkpoints: 8, sample_frames: 2}"), Request(), earlier=earlier).settings.train
    assert (now.seed, now.keep_checkpoints, now.sample_frames, now.batch_size) == (0, 8, 2, 3)


def test_a_given_direction_is_never_replaced_by_that_of_an_earlier_run():
    root = write_layout(Path("data"), {"day/{}.png": STILLS, "night/{}.png": graded(STILLS)})
    earlier = earlier_run(plan(survey(root), Request()).settings)
    assert plan(survey(root / "night", root / "day"), Request(), earlier=earlier).settings.data.target == "day"


def test_an_earlier_run_keeps_its_held_out_pairs():
    found = survey(write_layout(Path("data"), UNNAMED))
    new = plan(found, Request()).settings
    earlier = earlier_run(new, lambda text: text.replace("    holds_out_typical: true\n", ""))
    for subject in (found, Configuration(load_run_config(Path("vid2vid/paired"), []))):
        assert not plan(subject, Request(), earlier=earlier).settings.data.paired_video.holds_out_typical
    assert new.data.paired_video.holds_out_typical


@pytest.mark.parametrize("content", ['{"format": "plan 1", "reasons": ["a"], "warnings": ["b"], "reminders": ["b"]}', "{", "[]"])
def test_a_plan_without_an_origin_stops_no_run(content):
    Path("plan.json").write_text(content)
    assert Folder(Path()).read_origin() == Origin()


@pytest.mark.long
@pytest.mark.parametrize("more", [[], ["--dry-run"], ["--upscale", "2"]])
def test_an_unknown_direction_is_refused_with_a_command_for_each(more, capsys):
    write_layout(Path("data"), UNNAMED)
    assert cli.main(["train", "data", "-o", "run", "--steps", "1", *more]) == 2
    assert "vidgen train data/night --target data/day" in capsys.readouterr().err
    assert not Path("run").exists()


@pytest.mark.long
def test_a_run_learns_from_corrected_pairs_and_resumes_with_them():
    frames = panning(16)
    write_layout(Path("data"), {"input/{}.png": frames[:13], "target/{}.png": graded(frames[3:])})
    assert vidgen.train("data", "run", sets=SMALL, steps=1)["comparison"]["result_psnr"] > 25
    assert "data/input into data/target" in json.loads(Path("run/plan.json").read_text())["reasons"][0]
    assert [part.offset for part in load_run_config(Path("run/config.yaml"), []).data.alignment[""]] == [-3]
    assert vidgen.train("data", "run", sets=SMALL, steps=2)["comparison"]["result_psnr"] > 25


@pytest.mark.long
def test_another_model_learns_from_corrected_pairs_too():
    frames = panning(16)
    write_layout(Path("data"), {"input/{}.png": frames[:13], "target/{}.png": graded(frames[3:])})
    data = "{root: data, target: target, width: 64, height: 32, condition: {pictures: [input]}}"
    model = "{kind: pix2pix, generator: {network: compact}, discriminator: null, losses: {gan_weight: 0}}"
    Path("own.yaml").write_text(f"model: {model}\ndata: {data}\ntrain: {{sample_every_steps: 0}}\n")
    vidgen.train("own.yaml", "run", steps=1)
    ((part,),) = load_run_config(Path("run/config.yaml"), []).data.alignment.values()
    assert part.offset == -3


@pytest.mark.long
def test_the_change_is_measured_on_the_corrected_pairs():
    small = panning(12)
    write_layout(Path("data"), {"input/{}.png": small[:9], "target/{}.png": small[3:].repeat(2, axis=1).repeat(2, axis=2)})
    assert not survey("data").keeps_colors
    vidgen.train("data", "run", sets=["train.sample_every_steps=0"], steps=1)
    assert load_run_config(Path("run/config.yaml"), []).data.paired_video.varies_crops


@pytest.mark.long
def test_unrelated_pairs_are_refused_unless_the_user_vouches_for_them():
    write_layout(Path("data"), {"input/{}.png": OTHER, "target/{}.png": COLOR})
    with pytest.raises(InputError, match="do not match") as caught:
        vidgen.train("data", "run", sets=SMALL, steps=1)
    assert not Path("run").exists()
    assert vidgen.train("data", "run", sets=[*SMALL, caught.value.hint.split()[-1]], steps=1)["steps"] == 1


@pytest.mark.long
def test_unusable_validation_data_are_refused_before_the_training():
    files = {"train/input/{}.png": GRAY, "train/target/{}.png": COLOR, "val/input/{}.png": GRAY, "val/target/{}.png": COLOR}
    sorted((write_layout(Path("data"), files) / "val/target").iterdir())[1].write_bytes(b"no image")
    with pytest.raises(InputError, match="the validation data cannot be used") as caught:
        vidgen.train("data", "run", steps=1)
    assert not Path("run").exists()
    assert vidgen.train("data", "run", sets=[caught.value.hint.split()[-1]], steps=1)["steps"] == 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("files", "given", "run"),
    [
        ({"a/blur/{}.png": GRAY, "a/sharp/{}.png": COLOR, "b/blur/{}.png": OTHER // 2, "b/sharp/{}.png": OTHER}, ["data"], "data"),
        ({"low/{word}.png": of_several_sizes(STILLS // 2), "gt/gt_{word}.png": of_several_sizes(STILLS)}, ["data"], "data"),
        ({"a.100{}.png": GRAY, "b.100{}.png": COLOR}, ["data/a.%04d.png", "data/b.%04d.png"], "a"),
    ],
    ids=["shots", "stills of several sizes", "patterns"],
)
def test_a_layout_trains_resumes_and_translates(files, given, run):
    write_layout(Path("data"), files)
    options = {"target": given[1]} if len(given) > 1 else {}
    for steps in (1, 2):
        result = vidgen.train(given[0], sets=SMALL, steps=steps, **options)
    assert (result["run"], result["steps"]) == (f"runs/{run}", 2)
    assert len(list(vidgen.load(result["run"]).translate(GRAY[:2]))) == 2


def test_a_stored_plan_keeps_its_doubt_about_the_direction(tmp_path):
    (tmp_path / "plan.json").write_text('{"format": "plan 1", "reasons": [], "warnings": [], "reminders": ["may be backward"]}')
    assert Folder(tmp_path).read_reminders() == ["may be backward"]


def _fine_tuning(size, gpu_bytes=None, lengths=(8,)):
    """The settings with which a small unet goes on learning from labeled clips of a (height, width)."""
    for clip, length in enumerate(lengths):
        for index in range(length):
            labels = (np.indices(size)[1] > 40 + index).astype(np.uint8)
            write_png(Path(f"data/labels/{clip}/{index}.png"), labels)
            write_png(Path(f"data/images/{clip}/{index}.png"), np.uint8([[20, 90, 200], [220, 120, 40]])[labels])
    unet = load_run_config(Path("vid2vid/street_photos"), ["model.generator.channels=[8, 16]"]).model
    return plan(survey(Path("data")), Request(gpu_bytes=gpu_bytes), InitialModel(unet, 256)).settings


def test_on_a_cpu_a_unet_is_fine_tuned_on_crops_and_keeps_the_stills_among_clips():
    settings = _fine_tuning((360, 480), lengths=(8, 1))
    assert (settings.model.generator.channels, settings.model.generator.feature_networks) == ((8, 16), ("resnet18",))
    assert (settings.data.width, settings.data.height, settings.data.crop_width) == (480, 352, 224)
    assert (settings.train.batch_size, settings.data.max_kept_frames) == (1, None)


@pytest.mark.parametrize(
    ("size", "gigabytes", "expected"),
    [
        ((256, 512), 80, (512, 16, None)),
        ((256, 512), 6, (512, 4, None)),
        ((512, 1024), 80, (1024, 4, 448)),
        ((512, 1024), 8, (576, 4, None)),
    ],
)
def test_the_memory_of_a_gpu_chooses_batch_and_size(size, gigabytes, expected):
    settings = _fine_tuning(size, gigabytes * 10**9)
    assert (settings.data.width, settings.train.micro_batch_size, settings.model.generator.enhancer_rows) == expected
    assert settings.data.crop_width is None
