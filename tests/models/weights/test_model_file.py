"""Model files: what they say of themselves is read, checked, and goes on being read in later versions."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

import vidgen
from tests import tiny
from tests.app.functions import slim
from vidgen.app.commands.models import info
from vidgen.errors import CheckpointError, ConfigError
from vidgen.inference.model import Model
from vidgen.media.labels import LabelTable
from vidgen.models.translators import pix2pixhd, vid2vid
from vidgen.models.vid2vid.settings.published import PublishedSettings
from vidgen.models.weights import model_file
from vidgen.models.weights.checkpoints import find_weights
from vidgen.models.weights.files import Weights, pack
from vidgen.models.weights.model_file import FORMAT, ModelCard, read_card, start_from
from vidgen.system import durable
from vidgen.training.train import train

OLD_CLASSES = ("road", "boat", "Vegetation")
NEW_CLASSES = ("tree", "road", "spoon")
OLD = Path(__file__).parents[2] / "fixtures" / "model_of_0.1.safetensors"


def _card() -> ModelCard:
    shape = PublishedSettings(base_channels=4, num_downsamplings=1, num_blocks=2)
    discriminators = vid2vid.Discriminators(base_channels=4, num_temporal_scales=0)
    config = vid2vid.Config(num_labels=3, generator=shape, discriminators=discriminators)
    return ModelCard(config, {"labels": {"num_classes": 3}}, None, (16, 16))


def _changed(**texts: str) -> dict[str, str]:
    return {**_card().metadata(), **texts}


def test_a_card_is_read_as_it_was_written() -> None:
    assert ModelCard.read(_card().metadata(), "m") == _card()


def test_a_model_file_of_the_first_release_translates_in_any_later_one(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(vidgen, "__version__", "1.0.0")
    data = tiny.write_data(tmp_path / "data", num_sequences=1, num_frames=3)
    model = vidgen.load(str(OLD))
    assert caplog.messages == []
    frames = list(model.translate(str(data / "labels" / "clip0")))
    assert [frame.shape for frame in frames] == [(tiny.HEIGHT, tiny.WIDTH, 3)] * 3
    assert model.trained_size == (tiny.HEIGHT, tiny.WIDTH)


def test_no_random_weights_are_drawn_for_a_model_that_is_loaded(tmp_path: Path) -> None:
    trained = _card().build()
    weights = Weights(trained.state_dict(), _card().metadata())
    before = torch.get_rng_state()
    loaded = _card().build_for(weights, tmp_path)
    assert torch.equal(torch.get_rng_state(), before)
    model_file.fill(loaded, weights, tmp_path)
    torch.testing.assert_close(loaded.state_dict(), trained.state_dict(), rtol=0, atol=0)


def test_a_card_of_a_network_that_the_file_does_not_hold_takes_no_memory(tmp_path: Path) -> None:
    shape = PublishedSettings(base_channels=2048, num_downsamplings=3, num_blocks=9)  # hundreds of gigabytes
    card = replace(_card(), model=vid2vid.Config(num_labels=3, generator=shape))
    path = tmp_path / "small.safetensors"
    path.write_bytes(pack({"generator.weight": torch.zeros(8)}, card.metadata()))
    assert path.stat().st_size < 10_000
    for use in (lambda: Model.load(path), lambda: info(path), lambda: slim(path, tmp_path / "out.safetensors")):
        with pytest.raises(CheckpointError, match="describes a larger network than the file contains"):
            use()


@pytest.mark.parametrize("size", ["[0, 16]", "[16]", "[1e400, 2]", '["16", 16]', "[16, 1048576]", "[-1, 16]", "null"])
def test_a_card_without_a_sensible_size_is_damaged(size: str) -> None:
    with pytest.raises(CheckpointError, match="its model card is damaged"):
        ModelCard.read(_changed(size=size), "m")


def test_a_later_format_is_one_clear_line() -> None:
    with pytest.raises(CheckpointError, match=f"m: has model format 9; this version of vidgen reads formats up to {FORMAT}"):
        ModelCard.read(_changed(format="9"), "m")


def test_an_input_that_the_translator_does_not_declare_is_named() -> None:
    inputs = [{"name": "sound", "kind": "noise", "channels": 1}]
    with pytest.raises(
        CheckpointError,
        match=r"m: reads the input 'sound', which the installed vid2vid translator does not declare \(its inputs: labels\)",
    ):
        ModelCard.read(_changed(inputs=json.dumps(inputs)), "m")


def test_a_translator_that_does_not_exist_is_named() -> None:
    with pytest.raises(ConfigError, match=r"m: 'sketchy' is not a translator; known are .*vid2vid"):
        ModelCard.read(_changed(model='{"kind": "sketchy"}'), "m")


def test_weights_of_others_say_that_they_carry_no_card() -> None:
    with pytest.raises(CheckpointError, match="m: these weights have no vidgen model card"):
        ModelCard.read({"format": "pt"}, "m")


@pytest.mark.parametrize("key", ["model", "condition", "labels", "size", "pretrained", "inputs"])
@pytest.mark.parametrize("text", ["", "{", "[1]", '"a"', "[" * 100000, "7", "null"])
def test_a_damaged_card_is_an_error_of_ours(key: str, text: str) -> None:
    if (key, text) == ("labels", "null"):
        pytest.skip("means that there are none")
    with pytest.raises((CheckpointError, ConfigError), match=r"^m: "):
        ModelCard.read(_changed(**{key: text}), "m")


def test_unknown_training_options_do_not_matter_to_a_model(tmp_path: Path) -> None:
    config = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data"))
    train(config, tmp_path / "run", steps=1)
    weights, _ = find_weights(tmp_path / "run")
    old: dict[str, Any] = {"model": json.loads(weights.metadata["model"]), "train": {"an option of long ago": 1}}
    old["data"] = {"root": ".", "condition": json.loads(weights.metadata["condition"])}
    metadata = {"config": json.dumps(old), "labels": weights.metadata["labels"], "size": weights.metadata["size"]}
    durable.write_bytes(tmp_path / "old.safetensors", pack(weights.tensors, metadata))
    card, _, _ = read_card(tmp_path / "old.safetensors")
    assert torch.is_tensor(card.build().active_scales)


def test_a_run_is_not_resumed_with_another_pretrained_network(tmp_path: Path) -> None:
    from vidgen.training.resuming import check_same_networks

    before = ModelCard(_card().model, {}, None, (16, 16), {"vgg19": "a" * 64})
    now = ModelCard(_card().model, {}, None, (16, 16), {"vgg19": "b" * 64})
    with pytest.raises(CheckpointError, match="was trained with another vgg19"):
        check_same_networks(before.metadata(), now, Path("run"))


def test_a_run_is_not_resumed_with_other_classes_in_the_places_of_its_own() -> None:
    from vidgen.training.resuming import check_same_classes

    def card(*values: int) -> ModelCard:
        names = tuple(f"id {value}" for value in values)
        return replace(_card(), table=LabelTable(names, tuple((value, 0, 0) for value in values), values))

    check_same_classes(card(0, 1, 2).table, card(0, 1, 2).table, Path("run"))
    for now, message in (((0, 2, 9), r"gone: 1; new: 9"), ((0, 2, 1), "in another order"), ((0, 1), "gone: 2")):
        with pytest.raises(CheckpointError, match=f"other classes than when the run began .*{message}"):
            check_same_classes(card(0, 1, 2).table, card(*now).table, Path("run"))


@pytest.mark.long
def test_a_slim_file_translates_as_the_run_does_and_starts_a_new_training(tmp_path: Path) -> None:
    data = tiny.write_data(tmp_path / "data", num_frames=4)
    config = tiny.write_config(tmp_path, data)
    train(config, tmp_path / "run", steps=2)
    slim(tmp_path / "run", tmp_path / "slim.safetensors")
    whole = max(path.stat().st_size for path in (tmp_path / "run").rglob("model.safetensors"))
    assert (tmp_path / "slim.safetensors").stat().st_size < whole
    labels = str(data / "labels" / "clip0")
    frames = [
        np.stack(list(vidgen.load(path, precision="fp32").translate(labels)))
        for path in (tmp_path / "run", tmp_path / "slim.safetensors")
    ]
    assert np.abs(frames[0].astype(int) - frames[1]).mean() < 1, "half precision changes no more than a gray level"
    train(config, tmp_path / "next", steps=1, init=tmp_path / "slim.safetensors")
    other = tiny.write_config(tmp_path, data, "pix2pixhd")
    with pytest.raises(CheckpointError, match="its generator does not fit this model"):
        train(other, tmp_path / "other", steps=1, init=tmp_path / "slim.safetensors")


@pytest.mark.parametrize("module", [vid2vid, pix2pixhd])
@pytest.mark.long
def test_a_model_of_other_classes_starts_each_class_from_the_most_alike(module: Any) -> None:
    tables = [LabelTable(names, tuple((index, 0, 0) for index in range(len(names))), None) for names in (OLD_CLASSES, NEW_CLASSES)]
    translators, cards = [], []
    for seed, table in enumerate(tables):
        torch.manual_seed(seed)
        settings = module.Config.model_validate(
            {"num_labels": table.num_classes, "generator": {"kind": "compact", "width": 0.25}, "losses": {"perceptual_weight": 0}}
        )
        translators.append(module.build(settings))
        cards.append(ModelCard(settings, {}, table, (32, 32)))
    old, new = translators
    (name,) = new.per_class_parameters
    before = new.state_dict()[name].clone()
    halves = {key: value.half() if value.is_floating_point() else value for key, value in old.state_dict().items()}
    old.load_state_dict(halves)
    start_from(new, cards[1], Weights(halves, cards[0].metadata()), Path("old.safetensors"))
    source, filled = old.state_dict()[name], new.state_dict()[name]
    for index, place in enumerate((2, 0, None)):
        assert torch.equal(filled[:, index], before[:, index] if place is None else source[:, place])
    rest = [key for key in new.state_dict() if key.startswith("generator.") and key != name]
    assert all(torch.equal(new.state_dict()[key], old.state_dict()[key]) for key in rest)


def test_an_unknown_name_is_no_shipped_model(tmp_path: Path) -> None:
    with pytest.raises(CheckpointError, match="no such weights file or run folder"):
        find_weights(tmp_path / "street-that-is-not")


def test_two_classes_never_start_from_the_same_vector(plain_street) -> None:
    card, weights, path = model_file.read_card(plain_street)
    table = LabelTable(("grass", "tree"), ((0, 0, 0), (1, 1, 1)), (0, 1))
    mine = ModelCard(card.model.model_copy(update={"num_labels": 2}), card.condition, table, card.size)
    torch.manual_seed(0)
    model_file.start_from(translator := mine.build(), mine, weights, path)
    grass, tree = translator.generator[0].embedding.weight.detach()[:, :2, 0, 0].t()
    assert torch.equal(tree, weights.tensors["generator.0.embedding.weight"][:, card.table.names.index("tree"), 0, 0].float())
    assert (grass - tree).norm() > tree.norm() / 2


def test_the_outlines_of_instances_keep_their_weights_with_another_table(plain_street):
    card, weights, path = model_file.read_card(plain_street)
    table = LabelTable(("tree",), ((0, 0, 0),), (0,))
    mine = ModelCard(card.model.model_copy(update={"num_labels": 1}), card.condition, table, card.size)
    model_file.start_from(translator := mine.build(), mine, weights, path)
    assert torch.equal(
        translator.generator[0].embedding.weight[:, -1], weights.tensors["generator.0.embedding.weight"][:, -1].float()
    )


@pytest.mark.long
def test_averaged_weights_load_in_their_checkpoint_and_a_copy_says_what_it_lacks(tmp_path: Path) -> None:
    settings = tiny.write_config(tmp_path, tiny.write_data(tmp_path / "data"))
    train(settings, tmp_path / "run", steps=1, sets=["train.ema_decay=0.9"])
    (averaged,) = (tmp_path / "run").rglob("ema.safetensors")
    assert Model.load(averaged).sha256 == Model.load(tmp_path / "run").sha256
    with pytest.raises(CheckpointError, match="only the averaged generator"):
        Model.load(averaged.rename(tmp_path / "ema.safetensors"))
