"""Every kind of model trains, resumes and draws on a GPU: on a real one if there is one, or else on `simulated_gpu`."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import load_file
from toy_street import Street

import vidgen
from flow.files import write_flow
from tests import media_clips, simulated_gpu, tiny
from tests.animation.moving_scenes import waterfall
from vidgen.animation.video_texture.training import CONFIGS as CLIP_CONFIGS
from vidgen.app import cli
from vidgen.data.drives import Drive
from vidgen.media.images import read_image, write_png
from vidgen.models.networks.compact import LabelWindow, default_blocks, default_widths
from vidgen.models.networks.features import Vgg16Features, Vgg19Features
from vidgen.models.runtime import Runtime, bf16_is_fast
from vidgen.models.vid2vid.blocks.anchor import Anchor
from vidgen.models.vid2vid.generators.compact import ClipGenerator, PastRules
from vidgen.models.vid2vid.recurrence import compose

pytestmark = pytest.mark.gpu

CUDA = pytest.param("cuda", marks=pytest.mark.skipif(not torch.cuda.is_available(), reason="there is no GPU"))
SIDE, NUM_FRAMES = 64, 14
LABELS, IMAGES = ["labels/street"], ["images/street"]
INSTANCES = [*LABELS, "--instances", "labels/street"]
CONTINUED = [*INSTANCES, "--first-frame", "images/street/000.png"]  # untrained batch norms magnify the rounding of a blank past
STYLED = [*IMAGES, "--style", "images/street/000.png"]
SKETCHES = ["sketches/street", "--class", "street"]
CROPS = ["data.crop_width=32", "data.crop_height=32"]
TABLE = "data.condition.labels={table: street}"
STREET = [TABLE, "model.generator.foreground_labels=[7]"]
PUBLISHED = [
    TABLE,
    "data.condition.instances=labels",
    "model.generator.base_channels=8",
    "model.generator.num_blocks=2",
    "model.discriminators.base_channels=4",
    "model.discriminators.num_layers=2",
    "train.pretrained={vgg19: vgg19.pth}",
]
SKETCHY = ["data.target=images", "data.exclude=[]", "data.sources={sketches: {sketches: sketches}}"]
SHORT = "epochs: 1, decay_epochs: 0, clip_frames: 3, max_clip_frames: 3, window_frames: 2, max_window_frames: 2"
SCALES = ["model.generator.num_scales=2", f"model.schedules=[{{{SHORT}}}, {{{SHORT}, finest_only_epochs: 1}}]"]
UNRENDERED = ["data.target=images", "data.condition.labels.folder=labels", "data.condition.instances=labels"]
UNRENDERED += ["data.flow=null", "data.occlusion=null", "data.validation=null"]
NARROW = ["model.generator.base_channels=4", "model.generator.mid_channels=64", "data.width=256", "data.height=256"]
UNET = [TABLE, "model.generator.channels=[8, 16, 16]", "model.schedules.0.clip_frames=2", "model.discriminators.base_channels=4"]
UNET += ["model.generator.feature_networks=[vgg16]", "train.pretrained={vgg16: vgg16.pth}"]
RECIPES = {
    "vid2vid/street_photos": ([*UNET, *CROPS], LABELS),
    "vid2vid/street_photos_gpu": (UNET, LABELS),
    "vid2vid/street_photos_1024": ([*UNET, "model.generator.enhancer_rows=64"], LABELS),
    "vid2vid/camvid_lean": ([*STREET, *CROPS, "data.frames=0:12", "data.held_out=12:14"], LABELS),
    "vid2vid/one_clip_lean": ([TABLE, "data.condition.labels.folder=labels", "data.target=images", *CROPS], LABELS),
    "vid2vid/camvid_full": ([*STREET, *CROPS], LABELS),
    "vid2vid/street_2k": ([*PUBLISHED, *STREET, *SCALES, "model.discriminators.num_scales=2"], CONTINUED),
    "vid2vid/street_gan": ([*STREET, *SCALES, *UNRENDERED, "model.generator.size=small"], LABELS),
    "vid2vid/street_canvas": (
        [
            *STREET,
            "data.condition.canvas.num_photos=2",
            "data.width=64",
            "data.height=64",
            *CROPS,
        ],
        LABELS,
    ),
    "vid2vid/street_enhancer": (
        [
            "data.condition.labels={table: street}",
            "data.condition.canvas={library: data, num_photos: 2, num_pairs: 3}",
            "model.generator.foreground_labels=[7]",
            "data.width=64",
            "data.height=64",
            *CROPS,
        ],
        LABELS,
    ),
    "sims/street": (["data.condition.labels={table: street}", "data.condition.canvas.num_pairs=2", *CROPS], LABELS),
    "pix2pixhd/street_2048": (PUBLISHED, INSTANCES),
    "pix2pixhd/cityscapes_small": ([TABLE, "data.condition.instances=labels"], INSTANCES),
    "pix2pix/camvid_edges_small": ([], IMAGES),
    "pix2pix/camvid_edges_small_published": (["data.frames=0:12", "data.held_out=12:14"], IMAGES),
    "cut/unpaired": (
        ["data.target=images", "data.condition.pictures=[sketches]", "data.crop_width=64", "data.crop_height=64"],
        IMAGES,
    ),
    "sketchygan/photos": (["data.target=images", "data.crop_width=64", "data.crop_height=64"], SKETCHES),
    "sketchygan/things_small": (["data.target=images"], SKETCHES),
    "sketchygan/paper": ([*SKETCHY, "model.generator.base_channels=8", "model.discriminator.base_channels=4"], SKETCHES),
    "style2paints/flat": (["data.target=images"], STYLED),
    "style2paints/street_small": ([], STYLED),
    "style2paints/published": ([*NARROW, "model.hint.encoder=color_statistics", "train.pretrained={}"], STYLED),
}
"""Included configurations: what fits them to the small street, and the arguments for a translation."""


@pytest.fixture(scope="session")
def device():
    real = Runtime.choose("auto").device.type
    return simulated_gpu.install() if real == "cpu" else real


@pytest.fixture(scope="session")
def precision(device):
    return "bf16" if device == simulated_gpu.NAME or bf16_is_fast(torch.device(device)) else "fp32"


@pytest.fixture(scope="session")
def _street(tmp_path_factory):
    root = tmp_path_factory.mktemp("street")
    for index, frame in enumerate(Street(0, SIDE, SIDE).frames(NUM_FRAMES)):
        sketch = np.where(np.diff(frame.labels, append=0)[..., None], 0, np.full(3, 255)).astype(np.uint8)
        for folder, picture in {"images": frame.image, "labels": frame.labels.astype(np.uint8), "sketches": sketch}.items():
            write_png(root / folder / "street" / f"{index:03d}.png", picture)
    torch.manual_seed(0)
    torch.save(Vgg19Features().state_dict(), root / "vgg19.pth")
    torch.save(Vgg16Features().state_dict(), root / "vgg16.pth")
    return root


@pytest.fixture(autouse=True)
def _in_the_street(_street, monkeypatch):
    monkeypatch.chdir(_street)


def _run(*arguments):
    assert cli.main(["--debug", *map(str, arguments)]) == 0


def _pixels(folder, count=None):
    return np.concatenate([read_image(path).ravel() for path in sorted(folder.glob("*.png"))[:count]]).astype(float)


def _losses(run):
    return [value for line in (run / "metrics.jsonl").read_text().splitlines() for value in json.loads(line)["losses"].values()]


def _assert_same_as_on_the_cpu(device, folder, *arguments):
    """Run a command that writes a folder of frames on both devices."""
    for name, where in {"there": device, "here": "cpu"}.items():
        _run(*arguments, "-o", f"{folder / name}/", "--device", where)
    expected = _pixels(folder / "here")
    assert expected.std() > 1
    assert np.abs(_pixels(folder / "there") - expected).mean() < 1


@pytest.mark.parametrize("recipe", RECIPES)
def test_every_stage_trains_and_the_model_draws_the_same_as_on_the_cpu(device, precision, recipe, tmp_path):
    sets, inputs = RECIPES[recipe]
    small = ["data.root=.", f"data.width={SIDE}", f"data.height={SIDE}", "data.frames=null", "train.stretch=1e-6"]
    small += ["train.batch_size=1", "train.micro_batch_size=1", "train.sample_frames=2", f"train.precision={precision}"]
    run = tmp_path / "run"
    vidgen.train(Path(recipe), run, sets=[*small, *sets], device=device, stop_after_seconds=0)
    assert vidgen.train(None, run, resume=True, device=device)["ended"] == "complete"
    assert np.isfinite(_losses(run)).all()
    translate = ["translate", run, *inputs, "--end", "3f", "--backend", "torch"]
    _assert_same_as_on_the_cpu(device, tmp_path, *translate, "--precision", "fp32")
    _run(*translate, "-o", f"{tmp_path}/fast/", "--device", device, "--precision", precision)
    assert np.abs(_pixels(tmp_path / "fast", 1) - _pixels(tmp_path / "here", 1)).mean() < 4  # later frames add up their rounding


def test_the_included_street_draws_at_1024x512_in_float32(device):
    labels = [frame.labels for frame in Drive(size=(512, 1024)).frames(2)]
    there, here = (
        vidgen.load("street-hd", device=name, precision=kind, backend="torch").session((512, 1024), work_size="input")
        for name, kind in ((device, "auto"), ("cpu", "fp32"))
    )
    for frame in labels:
        expected = here.step(frame).astype(int)
        assert expected.std() > 10
        assert np.abs(there.step(frame) - expected).mean() < 0.5


@pytest.mark.parametrize(
    ("recipe", "method"), [("singan/small", "singan"), ("singan/fast", "fast"), ("consingan/animation", "consingan")]
)
def test_one_image_is_learned_sampled_and_animated(device, recipe, method, tmp_path, monkeypatch):
    monkeypatch.setattr("vidgen.models.runtime.bf16_is_fast", lambda _: False)  # these commands have no --precision
    image, run = "images/street/000.png", tmp_path / "run"
    sets = ["data.root=.", f"data.target={image}", "model.max_size=40", "train.stretch=1e-6"]
    assert vidgen.train(Path(recipe), run, sets=sets, device=device)["ended"] == "complete"
    assert np.isfinite(_losses(run)).all()
    for command, count in (("sample", "--num-samples"), ("animate", "--num-frames")):
        _assert_same_as_on_the_cpu(device, tmp_path / command, command, image, "--method", method, "--run", run, count, 3)


@pytest.mark.parametrize("method", ["fast", "singan"])
def test_one_clip_is_learned_and_animated(device, method, tmp_path, monkeypatch):
    monkeypatch.setattr("vidgen.models.runtime.bf16_is_fast", lambda _: False)
    monkeypatch.setitem(CLIP_CONFIGS, method, CLIP_CONFIGS[method].model_copy(update={"channels": 4, "steps_per_scale": 2}))
    clip = media_clips.write_clip(tmp_path / "fall.mp4", list(waterfall(8)))
    options = vidgen.SingleImageOptions(method, model=tmp_path / "run", device=device)
    first, second = vidgen.animate(clip, options=options, num_frames=2).frames
    assert np.isfinite(_losses(tmp_path / "run")).all()
    assert (first != second).any()


@pytest.mark.parametrize("data", [["--num-streets", 1], ["--video", "images/street"]], ids=["synthetic", "video"])
def test_the_flow_network_trains(device, data, tmp_path):
    sizes = ["--steps", 2, "--height", 48, "--width", 48, "--batch-size", 1]
    known = shutil.copytree("images/street", tmp_path / "known", ignore=lambda _, names: sorted(names)[2:])
    write_flow(known / "truth.flo", torch.zeros(2, SIDE, SIDE))
    _run(
        "flow",
        "train",
        "-o",
        tmp_path / "run",
        "--textures",
        "images/street",
        "--measure",
        known,
        *data,
        *sizes,
        "--device",
        device,
    )
    assert json.loads((tmp_path / "run/log.jsonl").read_text())["endpoint_error_known"] > 0
    assert all(values.isfinite().all() for values in load_file(tmp_path / "run/weights.safetensors").values())


def test_a_dry_run_does_not_build_a_network_that_is_too_large(device, tmp_path, monkeypatch):
    monkeypatch.setattr("vidgen.training.dry_run.available_megabytes", lambda: 0)
    config = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data"))
    assert "seconds" not in vidgen.train(config, tmp_path / "run", dry_run=True, device=device)


@pytest.mark.parametrize("device", ["meta", CUDA])
@pytest.mark.parametrize("lean", [False, True])
def test_frames_and_gradients_stay_on_the_device(device, lean):
    """Like a GPU, the meta device rejects tensors that were left on the CPU."""
    rules = PastRules(anchor_frames=8, tolerance=0.2, max_enlargement=1.2, moving_noise=True, anchor_forgets=True)
    shape = (default_widths(4), default_blocks(4))
    network = ClipGenerator(8, 0, *shape, rules, num_condition_frames=2, num_past_frames=1, lean=lean).to(device)
    window = LabelWindow(torch.zeros(1, 2, 512, 1024, dtype=torch.int64, device=device))
    first = network(window, torch.zeros(1, 3, 512, 1024, device=device))
    second = network(window, compose(first).frame, anchor=Anchor.in_memory(first.memory), still=window.labels.float())
    frame = compose(second).frame
    frame.mean().backward()
    assert frame.shape == (1, 3, 512, 1024)
    assert {part.device.type for part in (frame, *second.memory.values(), network.start.weight.grad)} == {device}


@pytest.mark.parametrize("on_gpu", [False, True])
def test_a_model_draws_the_same_on_the_cpu_as_where_it_was_trained(device, on_gpu, tmp_path):
    """With the recipe that `vidgen train FOLDER` chooses."""
    device = device if on_gpu else "cpu"
    tiny.write_data(tmp_path / "data", 1)
    vidgen.train(tmp_path / "data", tmp_path / "run", steps=2, device=device, sets=["data.width=96", "data.height=64"])
    labels = np.indices((64, 96)).sum(0).astype(np.uint8) // 80
    there, here = (
        vidgen.load(tmp_path / "run", device=name, precision="fp32").session((64, 96), use_footage=False)
        for name in (device, "cpu")
    )
    for _ in range(3):
        expected = here.step(labels).astype(int)
        assert expected.std() > 1
        assert np.abs(there.step(labels) - expected).mean() < 2
