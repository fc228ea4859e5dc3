"""Each kind of generator has keys of its own, and files in which the kinds shared them still open."""

from pathlib import Path

import pytest

from vidgen.errors import ConfigError
from vidgen.models.vid2vid import kinds
from vidgen.models.vid2vid.settings import Config
from vidgen.system import config

STORED = config.read(Path(__file__).parents[2] / "fixtures/stored/roads/config.yaml").data["model"]["generator"]
SHARED = STORED | {"ego_motion": False, "num_scales": 1, "foreground_labels": [], "max_generated": 0.25}
OTHER_SECTIONS = {"num_input_frames": 2, "first_frame": "zeros", "discriminators": {"patch": False, "num_temporal_scales": 0}}


def read(generator: dict) -> Config:
    return config.from_data({"generator": generator, **OTHER_SECTIONS}, Config, "mine.yaml")


@pytest.mark.parametrize(
    ("keys", "kind", "model"),
    [
        ({"kind": "published", "num_scales": 2}, "published", "PublishedModel"),
        ({"kind": "compact", "foreground_labels": [1]}, "compact", "CompactModel"),
        ({"kind": "compact", "layered": True, "motion_epochs": 3}, "layered", "LayeredModel"),
        ({"kind": "compact", "ego_motion": True, "num_scales": 2}, "driving", "DrivingModel"),
        ({"kind": "enhancer", "textures": True}, "enhancer", "EnhancerModel"),
        ({"kind": "canvas", "width": 0.5}, "canvas", "CanvasModel"),
    ],
)
def test_a_section_with_the_keys_of_all_kinds_keeps_its_own(keys: dict, kind: str, model: str) -> None:
    settings = read(SHARED | keys)
    written = settings.generator.model_dump(mode="json")
    assert (written["kind"], kinds.model_class(settings).__name__) == (kind, model)
    assert written.items() >= {key: value for key, value in keys.items() if key not in ("kind", "layered", "ego_motion")}.items()
    assert ("base_channels" in written) == (kind == "published")
    assert read(written) == settings


@pytest.mark.parametrize(
    ("generator", "key"),
    [
        ({"kind": "layered", "base_channels": 8}, "base_channels"),
        ({"kind": "compact", "layered": True, "max_generated": 0.5}, "max_generated"),
        ({"size": "small", "num_scales": 2}, "num_scales"),
        ({"kind": "published", "textures": True}, "textures"),
        ({"kind": "enhancer", "flow": "none"}, "flow"),
    ],
)
def test_a_value_that_a_kind_cannot_follow_is_refused(generator: dict, key: str) -> None:
    with pytest.raises(ConfigError, match=f"generator.{key}: unknown key"):
        read(generator)
