"""Models of paired video, street-hd and users' generators open whole, and so do their recipes, scores and depth maps."""

import json
import tarfile
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from safetensors.torch import load_file

import vidgen
from tests.compatibility.stored_generators import EXACTLY, FORMULAS, GENERATORS, LABELS, MODELS, PAN, SCORES
from tests.stored import run
from vidgen.evaluation.report import Report
from vidgen.media.images import read_image
from vidgen.media.label_names import lineage
from vidgen.models.networks.optional import optional_weights
from vidgen.models.translators.settings import DataFacts
from vidgen.models.vid2vid.generators.street_hd.catalog import RIDER, Group, Surface
from vidgen.models.vid2vid.settings.street_hd import StreetHdSettings
from vidgen.training.settings import load_run_config

ARCHIVE = Path(__file__).parents[1] / "fixtures" / "stored" / "generators.tar.xz"
pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def unpacked(tmp_path, monkeypatch):
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(tmp_path, filter="data")
    monkeypatch.chdir(tmp_path)


def frames_in(folder):
    return np.array([read_image(file) for file in sorted(Path(folder).glob("*.png"))], int)


@pytest.mark.parametrize("name", sorted(MODELS.keys() - {"street-hd"}))
def test_a_model_draws_the_same_frames(name):
    run(f"translate {MODELS[name]} {EXACTLY} -o found/")
    assert np.abs(frames_in("found") - frames_in(f"drawn/{name}")).mean() < 0.5


def test_street_hd_keeps_every_stored_weight_and_shows_its_own_textures():
    """Its compositing may improve, so its frames are compared once their finest detail is gone."""
    stored = load_file("street-hd.safetensors")
    network = vidgen.load("street-hd.safetensors", device="cpu", precision="fp32").translator
    loaded, optional = network.state_dict(), optional_weights(network)
    assert {name for name in loaded if name.startswith("generator.")} - stored.keys() == optional
    assert not any(loaded[name].any() for name in optional)
    for name, value in stored.items():
        if name.startswith("generator."):
            torch.testing.assert_close(loaded[name], value / 127 if value.dtype == torch.int8 else value.float())

    run(f"translate {MODELS['street-hd']} {EXACTLY} -o found/")
    differences = (frames_in("found") - frames_in("drawn/street-hd")).astype(np.float32)
    assert np.abs([cv2.blur(one, (5, 5)) for one in differences]).mean() < 0.5


def test_a_run_of_paired_video_resumes():
    before = Path("run/metrics.jsonl").read_text()
    assert json.loads(run("train -o run --resume --steps 7 --threads 1 --json"))["steps"] == 7
    assert Path("run/metrics.jsonl").read_text().startswith(before)


@pytest.mark.parametrize("name", GENERATORS)
def test_a_generator_that_is_built_as_it_was_loads_its_file(name):
    frames = GENERATORS[name]().load(f"{name}.safetensors").eval()(LABELS)[0].frames
    assert np.abs(frames.detach().numpy() - np.load(f"drawn/{name}.npy")).mean() < 0.005


def test_a_recipe_that_extends_two_others_has_the_same_values():
    settings = load_run_config(Path("recipes/more/mine.yaml"), [])
    generator = settings.model.generator
    assert (generator.kind, generator.channels, generator.flicker_weight) == ("paired", (4, 4), 2)
    assert (settings.model.features, settings.data.crop_width, settings.train.batch_size) == (None, 32, 8)


@pytest.mark.parametrize("formula", FORMULAS)
def test_a_formula_gives_the_same_scores(formula):
    stored, found = json.loads(Path(f"formula{formula}.json").read_text()), json.loads(run(f"{SCORES} --formula {formula}"))
    assert found.keys() >= stored.keys()
    for score in ("steadiness", "motion"):
        assert found[score] == pytest.approx(stored[score], rel=0.005)
    assert Report.model_validate(stored).steadiness == stored["steadiness"]


def test_a_ranking_by_a_protocol_is_reported():
    run("report ranking.json -o ranking.html")
    assert "flickering" in Path("ranking.html").read_text(encoding="utf-8")


def test_bright_is_near_in_a_saved_depth_map(real_weights):
    run(f"{PAN} -o pan/")
    first, *others = (cv2.cvtColor(np.uint8(frame), cv2.COLOR_RGB2GRAY) for frame in frames_in("pan"))
    flows = [cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM).calc(first, other, None) for other in others]
    shift = max((flow[..., 0] for flow in flows), key=np.std)
    brightness = cv2.resize(read_image(Path("depth.png"))[..., 0], shift.shape[::-1])
    assert np.abs(shift[brightness > 200]).mean() > np.abs(shift[brightness < 50]).mean()


def test_the_plain_network_loads_a_file_that_was_saved_under_compile():
    frames = GENERATORS["own"]().load("compiled.safetensors")(LABELS)[0].frames
    assert np.abs(frames.detach().numpy() - np.load("drawn/compiled.npy")).mean() < 0.005


def test_a_file_with_synchronized_norms_opens_after_it_is_saved_again():
    GENERATORS["synchronized"]().load("synchronized.safetensors").save("synchronized.safetensors", overwrite=True)
    assert len(list(vidgen.load("synchronized.safetensors", device="cpu").translate(LABELS))) == 2


def test_a_run_of_street_hd_that_reads_riders_as_people_keeps_its_classes():
    def following(*names):
        return stored.following(DataFacts(len(names), 0, True, (64, 128), label_lineages=tuple(map(lineage, names)))).classes

    stored = StreetHdSettings(classes=(Surface.ROAD, Group.PERSON))
    assert following("road", "rider") == stored.classes
    assert following("rider", "road") == (RIDER, Surface.ROAD)
