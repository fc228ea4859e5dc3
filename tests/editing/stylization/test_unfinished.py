"""A training on key frames outlasts a failure whose cause may pass."""

from pathlib import Path

import pytest

from tests.paired_scenes import panning
from vidgen.editing.stylization.unfinished import training_folder
from vidgen.errors import OutputError, TrainingError
from vidgen.media.sources import ArraySource


@pytest.mark.parametrize(("error", "is_kept"), [(OutputError, True), (TrainingError, False)])
def test_a_full_disk_keeps_the_training(tmp_path: Path, error: type[Exception], is_kept: bool) -> None:
    frames = panning(2)

    def train() -> None:
        with training_folder(tmp_path / "out.mp4", ArraySource(frames), {0: frames[0]}) as folder:
            (folder / "checkpoints/step-1").mkdir(parents=True)
            raise error("failed")

    with pytest.raises(error):
        train()
    assert any(tmp_path.glob("**/step-1")) == is_kept
