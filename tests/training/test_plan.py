"""A plan follows from the survey, the initial model and the options alone, and a run keeps it."""

import json
import re
import shutil
from pathlib import Path

import pytest

import vidgen
from tests.folder_layouts import COLOR, GRAY, OTHER, STILLS, THIRD, graded, of_several_sizes, write_layout
from vidgen.app import cli
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.paired import PairedSettings
from vidgen.system.config import dump
from vidgen.training.plan import EarlierRun, InitialModel, Request, plan
from vidgen.training.run import Folder
from vidgen.training.settings import load_run_config
from vidgen.training.survey import survey

SMALL = ["model.generator.channels=[16, 24]", "train.sample_every_steps=0"]
UNNAMED = {"day/{}.png": COLOR, "night/{}.png": graded(COLOR)}


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def earlier_run(settings, old_keys=lambda text: text) -> EarlierRun:
    file = Path("run/config.yaml")
    (file.parent / "checkpoints").mkdir(parents=True)
    file.write_text(old_keys(dump(settings)))
    return EarlierRun(load_run_config(file, []), file, has_checkpoint=True)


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
    def as_written_then(text: str) -> str:
        return re.sub(r" *(follows_outlines|sequence_steps|mask_steps): .*\n", "", text)

    recipe = Path("vid2vid/street_hd")
    then = load_run_config(recipe, ["model.generator.geometry_steps=4500", "model.generator.object_steps=2000"])
    earlier = earlier_run(then, as_written_then)
    once = plan(load_run_config(recipe, []), Request(), earlier=earlier).settings
    assert once.model_dump() == earlier.settings.model_dump()

    shutil.rmtree("run")
    twice = plan(load_run_config(recipe, []), Request(), earlier=earlier_run(once)).settings
    assert twice.model_dump() == once.model_dump()

    sets = ["model.generator.object_steps=10"]
    assert plan(load_run_config(recipe, sets), Request(sets), earlier=earlier).settings.model.generator.object_steps == 10


def test_a_given_direction_is_never_replaced_by_that_of_an_earlier_run():
    root = write_layout(Path("data"), {"day/{}.png": STILLS, "night/{}.png": graded(STILLS)})
    earlier = earlier_run(plan(survey(root), Request()).settings)
    assert plan(survey(root / "night", root / "day"), Request(), earlier=earlier).settings.data.target == "day"


def test_an_earlier_run_keeps_its_held_out_pairs():
    found = survey(write_layout(Path("data"), UNNAMED))
    new = plan(found, Request()).settings
    earlier = earlier_run(new, lambda text: text.replace("    holds_out_typical: true\n", ""))
    for subject in (found, new):
        assert not plan(subject, Request(), earlier=earlier).settings.data.paired_video.holds_out_typical
    assert new.data.paired_video.holds_out_typical


@pytest.mark.parametrize(
    ("content", "reminders"),
    [('{"format": "plan 1", "reasons": ["a"], "warnings": ["b"], "reminders": ["b"]}', ["b"]), ("{", []), ("[]", [])],
)
def test_a_stored_plan_is_read_and_a_damaged_one_stops_no_run(content, reminders):
    Path("plan.json").write_text(content)
    assert Folder(Path()).read_reminders() == reminders


@pytest.mark.long
def test_an_unknown_direction_is_told_before_and_after_the_training_and_after_resuming(capsys):
    write_layout(Path("data"), UNNAMED)
    command = "vidgen train data/night --target data/day"
    assert cli.main(["train", "data", "-o", "run", "--steps", "1", *(f"--set={each}" for each in SMALL)]) == 0
    assert capsys.readouterr().err.count(command) == 2
    assert "data/day into data/night" in json.loads(Path("run/plan.json").read_text())["reasons"][0]
    assert cli.main(["train", "-o", "run", "--resume", "--steps", "2"]) == 0
    assert capsys.readouterr().err.count(command) == 1
    assert cli.main([*command.split()[1:], "-o", "run", "--overwrite", "--steps", "1", *(f"--set={each}" for each in SMALL)]) == 0
    assert "--target" not in capsys.readouterr().err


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
