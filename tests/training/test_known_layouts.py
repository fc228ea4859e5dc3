"""What version 4f096df chose for the folders that it read correctly is still chosen.

`tests/fixtures/layouts.json` holds its recipe for each case, and the folders that its `ClipDataset` read.
"""

import json
from pathlib import Path

import numpy as np
import pytest

from tests.folder_layouts import (
    COLOR,
    COLORED_MAPS,
    GRAY,
    IDS,
    OTHER,
    STILLS,
    THIRD,
    graded,
    noisy,
    of_several_sizes,
    poses,
    street_maps,
    write_layout,
)
from tests.paired_scenes import gray
from vidgen.media.labels import named
from vidgen.training import recipes
from vidgen.training.plan import Request, final_recipe
from vidgen.training.survey import find_split, survey
from vidgen.training.train import _initial_model

PINNED = Path(__file__).parents[1] / "fixtures/layouts.json"


def pair(source: str, target: str, given=GRAY, wanted=COLOR) -> dict:
    return {f"{source}/{{}}.png": given, f"{target}/{{}}.png": wanted}


LARGE_STILLS = STILLS.repeat(2, axis=1).repeat(2, axis=2)
STREETS = {f"{role}/{clip}/{{}}.png": each for clip in "ab" for role, each in (("images", COLOR), ("labels", street_maps()))}
LABELED = pair("labels", "images", street_maps())
PAIRS = pair("train_A", "train_B")
RENDERED = {**pair("train/labels/drive", "train/images/drive", IDS), "train/instances/drive/{}.png": IDS}

LAYOUTS = {
    "one video": {"clip.mkv": COLOR},
    "videos": {"park.mkv": COLOR, "yard.mkv": OTHER, "zoo.mkv": THIRD},
    "takes a and b": {"take_a.mkv": COLOR, "take_b.mkv": graded(COLOR)},
    "videos of one scene": {"day.mkv": COLOR, "night.mkv": graded(COLOR)},
    "video with label maps": {"clip.mkv": COLOR, "clip.labels.mkv": IDS},
    "frames": {"{}.png": COLOR},
    "frames and masks": {"{}.png": COLOR, "{}_mask.png": IDS},
    "one folder of frames": {"walk/{}.png": COLOR},
    "images": {"images/a/{}.png": COLOR, "images/b/{}.png": OTHER},
    "images and depth": pair("depth", "images"),
    "images and labels": LABELED,
    "images and colored gt": pair("gt", "images", COLORED_MAPS),
    "images and gt": pair("gt", "images", IDS),
    "input and ids in gt": pair("input", "gt", COLOR, IDS),
    "maps of any name": pair("klassen", "kamera", street_maps()),
    "labels and instances": {**LABELED, "instances/{}.png": IDS},
    "labeled stills": {"images/{word}.png": of_several_sizes(STILLS), "masks/{word}.png": of_several_sizes(IDS[:6])},
    "streets": STREETS,
    "splits of labels": {f"{split}/{name}": each for split in ("train", "val") for name, each in LABELED.items()},
    "splits inside roles": {**pair("labels/train", "images/train", IDS), **pair("labels/val", "images/val", IDS)},
    "label maps in train_A": pair("train_A", "train_B", street_maps()),
    "train_A and train_B": PAIRS,
    "poses in train_A": pair("train_A", "train_B", poses()),
    "poses in source": pair("source", "target", poses()),
    "train_A and test_A": {**PAIRS, **pair("test_A", "test_B"), **pair("val_A", "val_B")},
    "A and B in splits": {**pair("train/A", "train/B"), **pair("val/A", "val/B")},
    "splits inside A and B": {**pair("A/train", "B/train"), **pair("A/val", "B/val")},
    "source and target": pair("source", "target"),
    "source, target and depth": {**pair("source", "target"), "depth/{}.png": 255 - GRAY},
    "input and output": pair("input", "output"),
    "before and after": pair("before", "after"),
    "gray and color": pair("gray", "color"),
    "noisy and clean": pair("noisy", "clean", noisy(COLOR)),
    "lq and gt": pair("lq", "gt", noisy(COLOR)),
    "src and images": pair("src", "images"),
    "blur and sharp": pair("blur", "sharp"),
    "day and night": pair("day", "night", COLOR, graded(COLOR)),
    "color and matte": pair("color", "matte", COLOR, gray(COLOR > 128) * 255),
    "several paired clips": {**pair("input/a", "target/a"), **pair("input/b", "target/b", gray(OTHER), OTHER)},
    "paired videos": {"source.mkv": GRAY, "target.mkv": COLOR},
    "folders of paired videos": {"lq/a.mkv": GRAY, "hq/a.mkv": COLOR, "lq/b.mkv": gray(OTHER), "hq/b.mkv": OTHER},
    "numbered stills": pair("source", "target", gray(STILLS), STILLS),
    "named stills": {"source/{word}.png": gray(STILLS), "target/{word}.png": STILLS},
    "stills with endings": {"source/{word}_in.png": gray(STILLS), "target/{word}_out.png": STILLS},
    "stills of several sizes": pair("source", "target", of_several_sizes(gray(LARGE_STILLS)), of_several_sizes(LARGE_STILLS)),
    "frames with other names": {"source/plate.100{}.png": GRAY, "target/comp_{}.png": COLOR},
    "two halves": {f"{split}/{{}}.png": np.concatenate([GRAY, COLOR], axis=2)[:, :, 32:160] for split in ("train", "val")},
    "rendered drives": RENDERED,
}

CALLS = {
    "--target of folders": (pair("day", "dusk"), {"material": "day", "target": "dusk"}),
    "--target against the names": (pair("target", "source"), {"material": "target", "target": "source"}),
    "--target of videos": ({"a/x.mkv": GRAY, "b/y.mkv": COLOR}, {"material": "a/x.mkv", "target": "b/y.mkv"}),
    "--target of named stills": (LAYOUTS["named stills"], {"material": "source", "target": "target"}),
    "--target of renamed stills": ({"a/{word}.png": gray(STILLS), "b/{}.png": STILLS}, {"material": "a", "target": "b"}),
    "--texture": (PAIRS, {"texture": True}),
    "pairs for another generator": (PAIRS, {"sets": ["model.generator.size=small"]}),
    "pairs with a setting": (PAIRS, {"sets": ["model.generator.flicker_weight=2"]}),
    "pairs from another model": (PAIRS, {"init": "any"}),
    "labels for the full generator": (LABELED, {"sets": ["model.generator.lean=false"]}),
    "labels from a lean model": (LABELED, {"init": "any"}),
    "labels from the street": (LABELED, {"init": "street"}),
    "labels from street-hd": (LABELED, {"sets": ["train.init=street-hd"]}),
    "streets from the street": (STREETS, {"init": "street"}),
    "streets from another model": (STREETS, {"init": "any"}),
    "streets for sims": (STREETS, {"sets": ["model.kind=sims"]}),
    "streets with a setting of sims": (STREETS, {"sets": ["model.schedule.epochs=3"]}),
    "streets with a setting of both": (STREETS, {"sets": ["model.features.gan_weight=1"]}),
    "streets with a setting of vid2vid": (STREETS, {"sets": ["model.generator.width=0.5"]}),
    "rendered drives from street-hd": (RENDERED, {"init": "street-hd"}),
}
CASES = {name: (files, {}) for name, files in LAYOUTS.items()} | CALLS


def chosen_recipe(material: Path, *, target=None, texture=False, sets=(), init=None) -> recipes.Recipe:
    request = Request(sets, init=init and Path(init), texture=texture)
    return final_recipe(survey(material, target), request, _initial_model(request.initial_weights))


def resolved(name: str) -> dict:
    """Write a case into the working folder, and return what is chosen for it as JSON values."""
    files, options = CASES[name]
    root = write_layout(Path("data"), files)
    if files is RENDERED:
        (root / "drives.json").write_text('{"format": "rendered drives 1"}')
        (root / "labels.table.json").write_text(json.dumps(named("street").to_dict()))
    options = {key: root / value if key in ("material", "target") else value for key, value in options.items()}
    recipe = chosen_recipe(options.pop("material", root), **options)
    assert bool(recipe.doubts) == (name in ("takes a and b", "videos of one scene"))
    result = {"configuration": recipe.configuration, "values": recipe.values}
    if name in LAYOUTS and files is not RENDERED:
        result["data set"] = find_split(root, "train").data.model_dump(mode="json", exclude_defaults=True)
    return json.loads(json.dumps(result))


@pytest.mark.mostly_long
@pytest.mark.parametrize("name", CASES)
def test_a_layout_resolves_to_the_same_settings(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert resolved(name) == json.loads(PINNED.read_text())[name]
