"""Every piece of advice for users of vid2vid, pix2pixHD and SinGAN works when it is followed."""

import json
import re
import shlex
import shutil
from pathlib import Path

import numpy as np
import pytest

from tests.conftest import REPOSITORY
from tests.stored import run
from tests.training.test_preflight import write_nvidia_layout
from vidgen.app.cli import main
from vidgen.app.cli.originals import SINGAN, TRAINING
from vidgen.media.images import read_image, read_size, write_png
from vidgen.training.settings import load_run_config

PAGE = " ".join((REPOSITORY / "docs/migrating.md").read_text(encoding="utf-8").split())
OF_BOTH = (
    "--dataroot data --tf_log --batchSize 2 --nThreads 1 --no_instance --loadSize 128 --fineSize 32 --no_flip --ngf 4 "
    "--n_blocks_local 1 --ndf 4 --num_D 1 --n_layers_D 2 --lambda_feat 5 --lr 0.0003 --niter 7 --niter_decay 3 --niter_fix_global 2"
)
FLAGS = {
    "vid2vid": f"{OF_BOTH} --max_t_step 2 --n_blocks 2 --n_downsample_G 2 --n_frames_G 2 --no_first_img --fg_labels 26,28 "
    "--n_frames_D 2 --n_scales_temporal 1 --no_vgg --lambda_F 5 --lambda_T 5 --TTUR --niter_step 3 --n_frames_total 3 "
    "--max_frames_per_gpu 2 --max_frames_backpropagate 2 --n_scales_spatial 2",
    "pix2pixhd": f"{OF_BOTH} --n_blocks_global 1 --n_downsample_global 2 --no_vgg_loss --no_ganFeat_loss --pool_size 2 "
    "--label_feat --feat_num 2 --nef 4 --n_downsample_E 2 --n_local_enhancers 1",
}
"""The flags of each train.py that become settings, with values that make a tiny run."""
OTHER_FLAGS = {"vid2vid": "--no_flow --n_frames_total 30 --max_frames_per_gpu 6", "pix2pixhd": "--instance_feat"}
RECIPES = re.findall(r"(?:vid2vid|pix2pixhd)/\w+", PAGE.partition("## Train on your data")[0])
TINY = (
    "--steps 1 --threads 1 --set data.width=96 data.height=48 model.generator.base_channels=4 model.discriminators.base_channels=4"
)


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def advice(capsys):
    """Give a function that types a line with flags of the originals, and returns the answer to each."""

    def ask(line):
        capsys.readouterr()
        assert main(shlex.split(line)) == 2
        answers = dict(re.findall(r"^\s*(--\w+): (.*)", capsys.readouterr().err, re.MULTILINE))
        assert set(answers) == set(re.findall(r"--\w+", line))
        return answers

    return ask


def write_data(program, root="data"):
    """Write the folders of a program. pix2pixHD has stills instead of sequences."""
    write_nvidia_layout(Path(root), splits=("train", "test"))
    for split in ("train", "test") if program == "pix2pixhd" else ():
        for old, new in (("A", "label"), ("B", "img"), ("inst", "inst")):
            shutil.move(f"{root}/{split}_{old}/seq0", "stills")
            shutil.rmtree(f"{root}/{split}_{old}")
            shutil.move("stills", f"{root}/{split}_{new}")


def test_all_flags_that_become_settings_are_tried():
    tried = re.findall(r"--\w+", " ".join([*FLAGS.values(), *OTHER_FLAGS.values(), "--input_nc"]))
    assert {flag for flag, answer in TRAINING.items() if answer.startswith("--set")} == set(tried)


@pytest.mark.mostly_long
@pytest.mark.parametrize("recipe", RECIPES)
def test_each_advised_setting_is_taken_by_each_recipe_of_its_program(recipe, advice):
    program = recipe.partition("/")[0]
    for flag, answer in advice(f"train {recipe} {FLAGS[program]} {OTHER_FLAGS[program]}").items():
        if (recipe, flag) != ("vid2vid/street_2k", "--n_scales_spatial"):  # its three schedules need three scales
            load_run_config(Path(recipe), shlex.split(answer)[1:])


@pytest.mark.parametrize("recipe", ["pix2pixhd/street", "pix2pixhd/street_2048", "vid2vid/street_2k"])
def test_the_flags_of_a_schedule_change_that_of_the_finest_scale(recipe, advice):
    answers = advice(f"train {recipe} --niter 7 --niter_fix_global 2")
    finest = load_run_config(Path(recipe), [answer.removeprefix("--set ") for answer in answers.values()]).model.schedules[-1]
    assert (finest.epochs, finest.finest_only_epochs) == (7, 2)


@pytest.mark.long
@pytest.mark.parametrize("program", FLAGS)
def test_a_whole_command_line_trains_resumes_and_tests(program, advice):
    write_data(program)
    train = (
        f"train {program}/street {' '.join(advice(f'train {program}/street {FLAGS[program]} --name city').values())} --threads 1"
    )
    run(f"{train} --steps 1")
    assert json.loads(run(f"{train} {advice('train --continue_train')['--continue_train']} --steps 2 --json"))["steps"] == 2

    maps = "data/test_A/seq0" if program == "vid2vid" else "data/test_label"
    answers = advice("translate --results_dir results/ --start_frame 1 --how_many 3")
    (checkpoint, *_) = Path("runs/city/checkpoints").glob("step-*")
    assert json.loads(run(f"translate {checkpoint} {maps} {' '.join(answers.values())} --work-size input --json"))["frames"] == 2


@pytest.mark.long
@pytest.mark.parametrize("inputs", ["all", "no instance maps", "images"])
@pytest.mark.parametrize("program", FLAGS)
def test_the_pages_commands_train_and_test_with_any_inputs(program, inputs, advice):
    line, root = re.search(rf"vidgen (train {program}/street -o \S+ --set data.root=(\S+) \S+)", PAGE).groups()
    write_data(program, root)
    maps, further = f"{root}/test_{'A' if program == 'vid2vid' else 'label'}", ""
    if inputs == "all":
        further = advice("translate --use_instance")["--use_instance"].replace("DATA", root)
    else:
        shutil.rmtree(f"{root}/train_inst")
    if inputs == "images":
        photos = Path(root, "train_B" if program == "vid2vid" else "train_img").rename(Path(root, "train_B"))
        shutil.rmtree(maps.replace("test_", "train_"))
        maps = shutil.copytree(photos, f"{root}/train_A")
        setting = advice("train --label_nc 0 --input_nc 3")["--input_nc"]
        of_both, of_vid2vid = setting.split("; for vid2vid add ")
        line += f" {of_both} {of_vid2vid if program == 'vid2vid' else ''}"
    run(f"{line} {TINY}")
    run(f"translate {shlex.split(line)[3]} {maps} {further} -o results/")
    assert any(Path("results").iterdir())


@pytest.mark.long
def test_a_test_starts_from_real_frames_or_from_an_image_model(advice):
    for program in FLAGS:
        write_data(program, program)
        run(f"train {program}/street -o {program}-run {TINY} data.root={program} model.losses.perceptual_weight=0")
    answers = advice("translate --use_real_img --use_single_G --use_instance")
    for number, flag in enumerate(("--use_real_img", "--use_single_G")):
        options = f"{answers[flag].partition(',')[0]} {answers['--use_instance']}"
        options = options.replace("DATA", "vid2vid").replace("SEQUENCE", "seq0").replace("MODEL", "pix2pixhd-run")
        assert json.loads(run(f"translate vid2vid-run vid2vid/test_A/seq0 {options} -o {number}.mp4 --json"))["first_frames_given"]


SINGAN_LINES = {
    "sample a.png": "--gen_start_scale 1",
    "animate a.png --num-frames 2": "",
    "super-resolve a.png": "--sr_factor 2",
    "harmonize b.png --image a.png": "--harmonization_start_scale 1",
    "edit-image a.png b.png": "--editing_start_scale 1",
    "paint b.png --image a.png": "--paint_start_scale 1",
}
OF_ALL_SCRIPTS = "--max_size 32 --manualSeed 3 --not_cuda"


@pytest.mark.long
@pytest.mark.parametrize("line", SINGAN_LINES)
def test_singans_flags_have_an_effect_on_the_command_of_their_script(line, advice, capsys):
    pixels = read_image(REPOSITORY / "vidgen/data/examples/lake.jpg")[::8, ::8][:40, :48]
    write_png(Path("a.png"), pixels)
    write_png(Path("b.png"), np.where(np.pad(np.ones((10, 10, 1), bool), ((15,), (19,), (0,))), 255 - pixels, pixels))
    answers = advice(f"{line.split()[0]} {SINGAN_LINES[line]} {OF_ALL_SCRIPTS}")
    out = "out.mp4" if line.startswith("animate") else "out.png"
    assert main(shlex.split(f"{line} {' '.join(answers.values())} --method singan --time-limit 1s --threads 1 -o {out}")) == 0
    assert "no effect" not in capsys.readouterr().err
    assert not line.startswith("super") or read_size(Path(out))[1] == 2 * 32


def test_all_of_singans_flags_that_become_options_are_tried():
    tried = re.findall(r"--\w+", " ".join([*SINGAN_LINES.values(), OF_ALL_SCRIPTS, "--scale_h --scale_v"]))
    assert {flag for flag, answer in SINGAN.items() if answer.startswith("--")} == set(tried)
