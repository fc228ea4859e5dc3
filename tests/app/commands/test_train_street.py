"""`vidgen train DRIVE --street` with steps or a time limit."""

import json
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest

import vidgen
from tests.street_scenes import drive, maps
from tests.streets.test_models import AS_CITYSCAPES
from vidgen.app import cli
from vidgen.labeling import street
from vidgen.media.frames import open_sink

pytestmark = pytest.mark.long
SIZE = (144, 240)
QUICK = "--street --set train.stretch=0.001 --set train.sample_frames=2"


class _Labeler:
    """Knows the label maps of the procedural drive, so that no network is downloaded."""

    def still(self, image):
        return next(self.video([image]))

    def video(self, frames):
        for classes in maps(5, len(frames), SIZE):
            yield street.StreetLabels(AS_CITYSCAPES[classes], np.zeros(SIZE, np.int32), np.ones(SIZE, np.float32))


@pytest.fixture(autouse=True)
def _drives(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(street, "StreetLabeler", _Labeler)
    for name, times in (("drive.mp4", range(4)), ("standing.mp4", [0] * 3)):
        with open_sink(name, time_base=Fraction(1, 12), frame_rate=Fraction(12)) as sink:
            for index, time in enumerate(times):
                sink.write(drive(5, 4, SIZE)[time].image, index)


def train(line):
    return cli.main(["train", *line.split()])


def test_both_discriminators_play_and_the_run_resumes_without_its_footage():
    assert train(f"drive.mp4 {QUICK} --steps 4 -o whole") == 0
    assert train(f"drive.mp4 {QUICK} --steps 2 -o resumed") == 0
    Path("drive.mp4").unlink()
    assert train("-o resumed --resume --steps 4") == 0
    whole, resumed = (Path(name, "metrics.jsonl").read_text().splitlines() for name in ("whole", "resumed"))
    assert whole == resumed
    assert json.loads(whole[-1])["accuracies"].keys() == {"image_discriminator", "warp_error_discriminator"}
    assert len(vidgen.load("resumed").library.file.photos) == 4


def test_a_run_of_other_footage_is_only_replaced_on_request(capsys):
    assert train(f"drive.mp4 {QUICK} --steps 1 -o run") == 0
    (first,) = Path("run").glob("shots-*")
    assert train(f"standing.mp4 {QUICK} --steps 2 -o run") == 1
    assert "contains a run that was trained on different footage" in capsys.readouterr().err
    assert train(f"standing.mp4 {QUICK} --steps 4 -o run --overwrite") == 0
    (second,) = Path("run").glob("shots-*")
    assert second != first


def test_a_run_that_is_stopped_while_it_labels_leaves_no_shots_and_starts_again(monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr("vidgen.streets.looks.save_model", interrupt)
        assert train(f"drive.mp4 {QUICK} --steps 1") == 130
    assert not list(Path().glob("runs/drive/shots-*"))
    assert train(f"drive.mp4 {QUICK} --steps 1") == 0
