"""Training on footage of more than 8 bits, on OpenEXR, and from one color space to another."""

from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.footage import BT2020, HLG, LAMP, lit, read_exr, shot, write_exr, write_pngs, write_video
from vidgen.app import cli
from vidgen.app.commands.export import export
from vidgen.media.frames import open_source
from vidgen.training.data.paired_clips import PairedClips
from vidgen.training.data.sequences import find_sequences
from vidgen.training.data.settings import DataSettings

CLEAN = shot(8)
SMALL = ["model.generator.channels=[16, 24]", "data.crop_width=32", "data.crop_height=32", "train.sample_every_steps=0"]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def trained(given, target, steps=1):
    sets = [word for assignment in SMALL for word in ("--set", assignment)]
    assert cli.main(["train", str(given), "--target", str(target), "-o", "run", "--steps", str(steps), *sets]) == 0
    return vidgen.load("run", precision="fp32")


@pytest.mark.parametrize(("reads_depth", "most_error"), [(True, 0.01), (False, 1)])
@pytest.mark.parametrize("more", [{}, {"max_kept_frames": 8}, {"upscale": 2, "reduces_inputs": True}])
def test_batches_have_the_levels_between_those_of_8_bits(reads_depth, most_error, more):
    write_pngs("a", CLEAN / 2)
    write_pngs("b", CLEAN)
    paired = {"num_held_out": 0, "reads_depth": reads_depth}
    settings = DataSettings(root=Path(), target="b", condition={"pictures": ["a"]}, paired_video=paired, **more)
    batch = PairedClips(settings, find_sequences(settings), seed=0, size_multiple=4).excerpt(0, 0, 2, 0)
    error = 255 * np.abs((batch.target[0].permute(0, 2, 3, 1).numpy() + 1) / 2 - CLEAN[:2]).max()
    assert most_error / 100 < error < most_error
    assert batch.condition.tensors["frames"].mean() == pytest.approx(CLEAN[:2].mean() - 1, abs=0.01)


@pytest.mark.long
def test_a_model_learns_what_happens_above_white_and_its_graph_does_the_same():
    dim, bright = lit(CLEAN), lit(CLEAN)
    dim[:, *LAMP] = 2
    model = trained(write_exr("a", dim), write_exr("b", bright), steps=60)
    model.translate("a").save("out/%04d.exr")
    assert np.median(read_exr("out")[:, *LAMP]) == pytest.approx(8, rel=0.3)
    assert np.median(read_exr("out")[:, 32:] / bright[:, 32:]) == pytest.approx(1, abs=0.05)

    eight_bits = np.rint(255 * CLEAN[0]).astype(np.uint8)
    assert np.abs(model.session((64, 96)).step(eight_bits) - 255 * CLEAN[0]).mean() < 10

    export(Path("run"), Path("model.onnx"))
    vidgen.load("model.onnx", backend="onnxruntime").translate("a").save("graph/%04d.exr")
    assert read_exr("graph") == pytest.approx(read_exr("out"), rel=0.03)


@pytest.mark.long
def test_a_model_that_learned_hlg_to_bt709_writes_bt709():
    hlg = write_video(Path("hlg.mov"), CLEAN * 0.8, color_primaries=BT2020, color_trc=HLG)
    graded = write_video(Path("graded.mov"), CLEAN, "libx264", "yuv420p", color_primaries=1, color_trc=1)
    trained(hlg, graded).translate(hlg).save("out.mov")
    result = open_source("out.mov")
    assert (result.color.primaries, result.color.transfer, result.color.bits) == (1, 1, 10)
    assert np.abs(next(iter(result.native())).pixels - 255 * CLEAN[0]).mean() < 6
