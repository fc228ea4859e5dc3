"""What earlier releases stored opens whole: models give the same frames, runs resume, everything else is read."""

import gzip
import json
import shutil
from pathlib import Path
from unittest import mock

import numpy as np
import pytest
from safetensors.numpy import load_file

import vidgen
from tests import stored
from tests.scenes import error
from vidgen.app.jobs import ledger
from vidgen.errors import CheckpointError
from vidgen.labeling import head
from vidgen.media import labels
from vidgen.media.images import read_image
from vidgen.models.scene.footage import Footage
from vidgen.models.weights.files import pack, read_weights
from vidgen.system import config
from vidgen.training import settings as run_settings

FOLDER = Path(__file__).parents[1] / "fixtures" / "stored"
FIRST, SECOND = FOLDER / "0.1", FOLDER / "0.2"
ANIMATE = "animate things/photos/car/0.png things/photos/tree/0.png --num-frames 2 -o animations"


@pytest.fixture
def kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A copy of what 0.2 wrote, as the working folder."""
    folder = tmp_path / "kept"
    shutil.copytree(SECOND, folder)
    for path in folder.rglob("*.gz"):
        path.with_suffix("").write_bytes(gzip.decompress(path.read_bytes()))
    monkeypatch.chdir(folder)
    return folder


def largest_difference(expected: str | Path, found: str | Path) -> int:
    """In gray levels, of two images or folders of them."""
    pairs = [(Path(expected), Path(found))]
    if Path(expected).is_dir():
        names = sorted(path.name for path in Path(expected).glob("*.png"))
        assert names == sorted(path.name for path in Path(found).glob("*.png"))
        pairs = [(Path(expected, name), Path(found, name)) for name in names]
    return max(int(np.abs(read_image(a).astype(int) - read_image(b).astype(int)).max()) for a, b in pairs)


@pytest.mark.parametrize("kind", [*stored.MODELS, *stored.ADDED])
def test_a_stored_model_gives_the_frames_that_it_gave(kept: Path, kind: str) -> None:
    stored.translate(stored.ADDED[kind][2] if kind in stored.ADDED else kind, f"models/{kind}.safetensors", f"found/{kind}")
    name = kind if Path("expected", kind).is_dir() else f"{kind}.png"
    assert largest_difference(f"expected/{name}", f"found/{name}") <= 2


def test_a_stored_run_resumes_and_its_configuration_trains_again(kept: Path) -> None:
    stored.run("doctor run")
    stored.run("train -o run --resume --steps 3 --threads 1")
    assert json.loads(Path("run/metrics.jsonl").read_text().splitlines()[-1])["step"] == 3
    stored.run("train run/config.yaml --set data.root=packed -o again --steps 1 --threads 1")  # from stored shards


@pytest.mark.parametrize("version", [14, 15])
def test_stored_footage_shows_the_frames_that_it_kept(version: int) -> None:
    footage = Footage((SECOND / f"footage-{version}.safetensors").read_bytes(), "the model")
    for index in range(4):
        assert np.array_equal(footage.frame(index, (32, 48)), read_image(SECOND / f"expected/footage/00{index}.png"))
        assert np.array_equal(footage.labels(index), read_image(SECOND / f"data/labels/clip/00{index}.png")[..., 0])


@pytest.mark.long
def test_a_stored_run_with_footage_is_edited_and_resumes(kept: Path) -> None:
    stored.run("edit-labels footage-run data/labels/clip --move 'class 2:10,0' -o moved --threads 1")
    assert error(read_image(Path("moved/000.png"))[11:17, 19:25], read_image(Path("data/images/clip/000.png"))[11:17, 9:15]) < 3
    stored.run("train -o footage-run --resume --steps 3 --threads 1")
    stored.translate("vid2vid", "footage-run", "found")
    assert largest_difference("expected/footage", "found") <= 2


def test_the_network_of_a_stored_street_model_draws_what_it_drew(kept: Path) -> None:
    expected = np.load("streets/retouching.npy")
    found = stored.street_retouching(Path("streets/model.safetensors"))
    assert np.abs(found - expected).max() < np.abs(expected).max() / 100


@pytest.mark.long
def test_a_stored_street_model_makes_the_street_of_its_own_photos(kept: Path) -> None:
    stored.run("translate streets/model.safetensors streets/labels -o found --precision fp32 --threads 1")
    for name in ("0.png", "1.png"):
        # How the photos are placed and joined may improve, so only the colors of the large classes are compared.
        classes = read_image(Path("streets/labels", name))[..., 0]
        expected, found = read_image(Path("streets/expected", name)), read_image(Path("found", name))
        for label in np.flatnonzero(np.bincount(classes.ravel()) > classes.size / 10):
            assert error(found[classes == label].mean(axis=0), expected[classes == label].mean(axis=0)) < 30, label
        assert found.std() > expected.std() / 2


def test_a_stored_street_model_keeps_all_its_weights_and_photos_when_it_is_written_again(kept: Path) -> None:
    stored.run("models slim streets/model.safetensors -o again.safetensors --with-frames")
    before, after = load_file("streets/model.safetensors"), load_file("again.safetensors")
    assert before.keys() == after.keys()
    assert all(np.array_equal(before[name], after[name]) for name in before)


@pytest.mark.long
def test_a_stored_street_run_resumes(kept: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir("streets")
    stored.run("train -o run --resume --steps 3 --threads 1")
    assert json.loads(Path("run/metrics.jsonl").read_text().splitlines()[-1])["step"] == 3


def test_a_run_of_the_first_release_resumes_and_gives_the_frames_that_it_gave(kept: Path) -> None:
    shutil.copytree(FIRST / "run", "first")
    stored.run("translate first data/labels/clip -o found --precision fp32 --threads 1")
    assert largest_difference(FIRST / "expected", "found") <= 2
    stored.run("doctor first")
    stored.run("train -o first --resume --steps 3 --threads 1")
    assert json.loads(Path("first/metrics.jsonl").read_text().splitlines()[-1])["step"] == 3


@pytest.mark.parametrize("path", sorted((FIRST / "configs").glob("*.yaml")), ids=lambda path: path.stem)
def test_the_configuration_of_any_run_of_the_first_release_is_read(path: Path) -> None:
    settings = run_settings.load_run_config(path, [])
    assert "vgg19" not in settings.train.pretrained
    assert (settings.train.batch_size, settings.train.max_steps) == (1, 4)
    assert config.from_data(settings.model_dump(mode="json"), run_settings.run_schema(), "again") == settings


@pytest.mark.parametrize("name", ["labeled", "with-colors"])
def test_a_stored_head_gives_the_labels_that_it_gave(kept: Path, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("VIDGEN_FEATURE_NETWORK")  # the head names its network
    stored.run(f"label data/images/other --apply {name}.head.safetensors -o found")
    changed = [np.mean(read_image(path) != read_image(Path("found", path.name))) for path in Path("expected", name).glob("*.png")]
    assert len(changed) == 4
    assert max(changed) < 0.01


def test_a_stored_head_with_damaged_frames_is_refused(kept: Path) -> None:
    file = Path("deferred.head.safetensors")
    content = read_weights(file)
    file.write_bytes(pack(content.tensors | {"maps": content.tensors["maps"] + 9}, content.metadata))
    with pytest.raises(CheckpointError, match="damaged"):
        head.TrainedHead.load(file, mock.Mock())


def test_a_stored_head_that_holds_frames_learns_from_exactly_those(kept: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    training = mock.Mock()
    monkeypatch.setattr(head, "train_head", training)
    assert head.TrainedHead.load(Path("deferred.head.safetensors"), mock.Mock()).table.names == ("background", "road", "ball")
    for index, (pixels, classes) in zip(range(4), training.call_args.args[0], strict=True):
        assert np.array_equal(pixels, read_image(Path(f"data/images/clip/00{index}.png")))
        assert np.array_equal(classes, read_image(Path(f"data/labels/clip/00{index}.png"))[..., 0])


def test_stored_tables_styles_and_flow_are_used(kept: Path) -> None:
    assert labels.find("table.json").num_classes == 3
    line = "translate models/pix2pixhd.safetensors data/labels/clip --instances data/labels/clip --threads 1"
    stored.run(f"{line} -o styled --styles styles.safetensors --style 'class 1=1'")
    Path("pairs/one").mkdir(parents=True)
    shutil.copy("flow.flo", "pairs/one/flow10.flo")
    for number in (0, 1):
        shutil.copy(f"data/images/clip/00{number}.png", f"pairs/one/frame1{number}.png")
    assert json.loads(stored.run("flow eval pairs --engine dis --json"))["dis"]


def test_a_stored_batch_is_known_to_be_done_and_can_be_repeated(kept: Path) -> None:
    assert json.loads(stored.run("jobs status batch --json"))["done"] == 2
    line = "translate models/pix2pix.safetensors data/labels/clip data/labels/other -o batch --precision fp32 --threads 1 --json"
    assert json.loads(stored.run(line))["done_before"] == 2
    Path("batch/clip.mp4").unlink()
    stored.run("jobs retry batch")
    assert Path("batch/clip.mp4").is_file()


@pytest.mark.parametrize("release", [FIRST, SECOND], ids=lambda path: path.name)
@pytest.mark.parametrize("line", [ANIMATE, f"{ANIMATE} --method patch --fps 12", "jobs retry animations"])
@pytest.mark.mostly_long
def test_a_stored_batch_of_animations_continues_with_the_defaults_that_it_began_with(kept: Path, release: Path, line: str) -> None:
    shutil.copytree(release / "animations", "animations", dirs_exist_ok=True)
    Path("animations/tree/0.mp4").unlink()
    report = json.loads(stored.run(f"{line} --json"))
    assert (report["done_before"], report["done"]) == (1, 1)
    assert ledger.read(Path("animations")).jobs[-1]["task"].items() >= {("method", "patch"), ("fps", 12)}
    assert json.loads(stored.run(f"{ANIMATE} --json"))["done_before"] == 2


def test_a_stored_batch_that_was_overwritten_has_the_new_defaults(kept: Path) -> None:
    stored.run(f"{ANIMATE} --overwrite")
    assert json.loads(stored.run(f"{ANIMATE} --json"))["done_before"] == 2
    assert "method" not in ledger.read(Path("animations")).jobs[-1]["task"]
    assert json.loads(stored.run(f"{ANIMATE} --method patch --fps 12 --skip-existing --json"))["done_before"] == 0


def test_stored_scores_and_answers_are_read(kept: Path) -> None:
    stored.run("report scores.json run -o report.html")
    assert "psnr" in Path("report.html").read_text().lower()
    assert json.loads(stored.run("study score answers.json --json"))


@pytest.mark.parametrize("num_sketches", [3, 4])
def test_gray_sketches_in_one_array_give_a_frame_each(num_sketches: int) -> None:
    sketches = np.full((num_sketches, 32, 32), 255, np.uint8)
    sketches[:, 16, 4:28] = 0
    model = vidgen.load(SECOND / "models/sketchygan.safetensors")
    assert len(list(model.translate(sketches, class_name="car"))) == num_sketches
