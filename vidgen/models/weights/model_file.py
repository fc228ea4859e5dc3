"""Model cards: versioned metadata that make a model file self-contained."""

import json
import logging
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated, Any

import pydantic
import torch
from pydantic import Field
from torch.overrides import TorchFunctionMode

import vidgen
from vidgen.errors import CheckpointError, VidgenError, printable
from vidgen.media.label_names import nearest_classes
from vidgen.media.labels import LabelTable
from vidgen.media.working import WorkingSpace
from vidgen.models import translators
from vidgen.models.translators.base import Networks, Translator
from vidgen.models.translators.settings import ModelConfig
from vidgen.models.weights import lite0, pretrained
from vidgen.models.weights.checkpoints import find_weights
from vidgen.models.weights.files import Weights, load_into
from vidgen.system import config
from vidgen.types import Input, Pretrained

log = logging.getLogger(__name__)

_MORE_ELEMENTS, _SPARE_ELEMENTS = 4, 1 << 22
"""Limit on allocations while building a network, relative to the elements of its weights; initialization needs some extra."""
_ALLOCATE = {getattr(torch, name) for name in ("empty", "zeros", "ones", "full", "rand", "randn", "arange", "eye", "linspace")}
_DRAW = {torch.nn.init.kaiming_uniform_, torch.nn.init.normal_, torch.nn.init.uniform_, torch.Tensor.normal_}
_SIZE = pydantic.TypeAdapter(tuple[Annotated[int, Field(gt=0, le=1 << 16)], Annotated[int, Field(gt=0, le=1 << 16)]])

FORMAT = 1
"""Current format. Format 0, which is still read, held the run's whole configuration, including training options."""


@dataclass(frozen=True)
class ModelCard:
    """The description of a trained model, without its tensors.

    Attributes:
        model: configuration of the translator.
        condition: the conversion of frames to its condition (`data.condition` of the run), as plain data.
        table: label table of its input, or None.
        size: (height, width) of the frames it was trained on.
        pretrained: SHA-256 of each declared pretrained network.
        extra: additional text, such as the source of imported weights.
        version: version of vidgen that wrote it.
        working_space: what a model of paired video has learned about the colors of its inputs and results.
    """

    model: ModelConfig
    condition: Mapping[str, Any]
    table: LabelTable | None
    size: tuple[int, int]
    pretrained: Mapping[str, str] = field(default_factory=dict)
    extra: Mapping[str, str] = field(default_factory=dict)
    version: str = vidgen.__version__
    working_space: WorkingSpace = field(default_factory=WorkingSpace)

    @property
    def kind(self) -> str:
        """Name of the translator."""
        kind: str = self.model.kind  # type: ignore[attr-defined]
        return kind

    @property
    def inputs(self) -> tuple[Input, ...]:
        """The declared inputs of the model."""
        declared: tuple[Input, ...] = translators.find(self.kind).inputs(self.model)
        return declared

    def metadata(self) -> dict[str, str]:
        """The card as metadata for a weights file."""
        return {
            "format": str(FORMAT),
            "vidgen": self.version,
            "model": json.dumps(self.model.model_dump(mode="json")),
            "inputs": json.dumps([vars(item) for item in self.inputs]),
            "condition": json.dumps(dict(self.condition)),
            "labels": json.dumps(self.table.to_dict() if self.table else None),
            "size": json.dumps(self.size),
            "pretrained": json.dumps(dict(self.pretrained)),
            **({} if self.working_space == WorkingSpace() else {"working_space": json.dumps(self.working_space.to_dict())}),
            **self.extra,
        }

    @staticmethod
    def read(metadata: Mapping[str, str], where: str) -> ModelCard:
        """The card from the metadata of a weights file.

        Raises:
            CheckpointError: it is damaged, or was not written by vidgen or by a later version.
        """
        if "config" not in metadata and "model" not in metadata:
            raise CheckpointError(f"{where}: these weights have no vidgen model card; train with vidgen or import them first")
        version = metadata.get("format", "0")
        if not version.isdecimal() or int(version) > FORMAT:
            raise CheckpointError(f"{where}: has model format {version}; this version of vidgen reads formats up to {FORMAT}")
        try:
            if int(version) == 0:
                run = json.loads(metadata["config"])
                model, condition = run["model"], run["data"]["condition"]
            else:
                model, condition = json.loads(metadata["model"]), json.loads(metadata["condition"])
            labels = json.loads(metadata.get("labels", "null"))
            height, width = _SIZE.validate_json(metadata["size"], strict=True)
            pretrained = json.loads(metadata.get("pretrained", "{}"))
            written = json.loads(metadata.get("inputs", "[]"))
            kind = model["kind"]
            table = None if labels is None else LabelTable.from_dict(labels)
            size = (height, width)
            names = {item["name"] for item in written}
            condition = dict(condition)
            space = WorkingSpace.from_dict(json.loads(metadata.get("working_space", "{}")))
            pretrained = {name: lite0.IDENTITY if value == lite0.REPACKED else value for name, value in dict(pretrained).items()}
        except (KeyError, TypeError, ValueError, AttributeError, IndexError, RecursionError, VidgenError) as error:
            raise CheckpointError(f"{where}: its model card is damaged ({error})") from error
        settings = config.with_earlier_defaults(config.from_data(model, translators.find(kind, where).Config, where))
        extra = {name: text for name, text in metadata.items() if name == "imported"}
        card = ModelCard(settings, condition, table, size, pretrained, extra, metadata.get("vidgen", "0.1"), space)
        unknown = names - {item.name for item in card.inputs}
        if unknown:
            known = ", ".join(item.name for item in card.inputs) or "none"
            raise CheckpointError(
                f"{where}: reads the input {sorted(unknown)[0]!r}, "
                f"which the installed {kind} translator does not declare (its inputs: {known})"
            )
        return card

    def build(self, networks: Networks | None = None) -> Translator[Any]:
        """The untrained translator."""
        translator: Translator[Any] = translators.find(self.kind).build(self.model, networks)
        return translator

    def networks_in_use(self, where: Path, files: Mapping[str, Path]) -> Networks:
        """The pretrained networks required at inference.

        Args:
            where: the model; for a run folder, files named in its configuration are also used.
            files: weights files by name of the network.

        Raises:
            ConfigError, CheckpointError: a file is missing or differs from the one used in training.
        """
        declared = [item for item in self.declared_networks if item.when == "both"]
        for name in sorted(files.keys() - {item.name for item in declared}):
            log.warning("`pretrained` %s has no effect, since %s does not use it", name, printable(where))
        if not declared:
            return {}
        known = {**_files_of_run(where), **files}
        loaded = pretrained.load(declared, {item.name: known[item.name] for item in declared if item.name in known})
        for name, found in loaded.sha256.items():
            expected = self.pretrained.get(name, found)
            if found != expected:
                raise CheckpointError(
                    f"{printable(where)}: was trained with another {name} (SHA-256 {expected[:12]}..., found {found[:12]}...)"
                )
        return loaded.networks

    @property
    def declared_networks(self) -> tuple[Pretrained, ...]:
        """The declared pretrained networks of the model."""
        declared: tuple[Pretrained, ...] = translators.find(self.kind).pretrained(self.model)
        return declared

    def build_for(self, weights: Weights, where: Path, networks: Networks | None = None) -> Translator[Any]:
        """Build a blank translator to `fill` with given tensors, without allocating memory if the card describes another size.

        Raises:
            CheckpointError: the card describes a larger network than the file.
        """
        num_elements = sum(tensor.numel() for tensor in weights.tensors.values())
        with _Allocations(_MORE_ELEMENTS * num_elements + _SPARE_ELEMENTS, where), _BlankParameters():
            return self.build(networks)


def _files_of_run(where: Path) -> dict[str, Path]:
    """Weights files of pretrained networks from the configuration of a run folder; empty for other paths."""
    place = where / "config.yaml"
    if not place.is_file():
        return {}
    try:
        named = config.read(place).data.get("train", {}).get("pretrained", {})
        return {name: Path(path) for name, path in named.items()}
    except VidgenError, AttributeError, TypeError:
        return {}


class _Allocations(TorchFunctionMode):
    """Refuses allocations above a total number of elements."""

    def __init__(self, most: int, where: Path) -> None:
        super().__init__()
        self._left, self._where = most, where

    def __torch_function__(
        self, function: Any, types: Any, arguments: tuple[Any, ...] = (), options: Mapping[str, Any] | None = None
    ) -> Any:
        options = options or {}
        if function in _ALLOCATE:
            self._left -= _num_elements(*arguments, *([options["size"]] if "size" in options else []))
            if self._left < 0:
                raise CheckpointError(f"{printable(self._where)}: its model card describes a larger network than the file contains")
        return function(*arguments, **options)


class _BlankParameters(TorchFunctionMode):
    """Gives parameters zeros instead of random values, which take longer to draw than the weights take to read."""

    def __torch_function__(
        self, function: Any, types: Any, arguments: tuple[Any, ...] = (), options: Mapping[str, Any] | None = None
    ) -> Any:
        options = options or {}
        if function in _DRAW and isinstance(tensor := arguments[0] if arguments else options["tensor"], torch.nn.Parameter):
            return torch.nn.init.zeros_(tensor)
        return function(*arguments, **options)


def _num_elements(*sizes: Any) -> int:
    """Number of elements for sizes given as separate numbers or as a sequence."""
    numbers = sizes[0] if sizes and isinstance(sizes[0], tuple | list | torch.Size) else sizes
    return math.prod(number for number in numbers if isinstance(number, int))


def for_use(card: ModelCard, weights: Weights, where: Path) -> Weights:
    """Reduce a model file to the parts needed at inference, with convolutions in half precision: about a sixth of the size.

    Training can start from it, with new discriminators, but not resume.
    """
    used = {item.name for item in card.declared_networks if item.when == "both"}
    hashes = {name: digest for name, digest in card.pretrained.items() if name in used}
    slim = replace(card, model=card.model.for_use(), pretrained=hashes)
    translator = slim.build_for(weights, where)
    names = translator.state_dict().keys()
    tensors = {name: translator.compact(name, value) for name, value in weights.tensors.items() if name in names}
    return Weights(tensors, slim.metadata())


_LARGEST_MISFIT = 0.5
"""Largest share of a generator's parameters that may be reinitialized when training starts from another model."""


def start_from(translator: Translator[Any], card: ModelCard, weights: Weights, where: Path) -> list[str]:
    """Initialize a translator for a new training with all weights of matching names and shapes.

    The other model may have different classes: each class starts from the one with the same name or else a similar one. If there is
    none, or if the inputs differ, the layers that read them are reinitialized.

    Args:
        card: of the translator.
        weights: the initial weights, with their card.

    Returns:
        the reinitialized parts: layers of the generator, and names of other modules.

    Raises:
        CheckpointError: less than half of the generator matches.
    """
    own = translator.state_dict()
    given = translator.initial_weights(weights.tensors)
    fits = {name: value for name, value in given.items() if name in own and own[name].shape == value.shape}
    theirs = ModelCard.read(weights.metadata, str(where)).table
    if card.table is not None and theirs is not None and card.table.names != theirs.names:
        pairs = nearest_classes(card.table.names, theirs.names)
        for name in translator.per_class_parameters & weights.tensors.keys() & own.keys():
            source, start = weights.tensors[name], own[name].clone()
            if source.shape[0] == start.shape[0] and source.shape[2:] == start.shape[2:]:
                start[:, list(pairs)] = source[:, list(pairs.values())].to(start)
                further, own_further = source[:, len(theirs.names) :], start[:, len(card.table.names) :]
                if further.shape == own_further.shape:  # such as the outlines of instances
                    own_further.copy_(further)
                # Classes that start alike stay alike, and the network learns to tell them apart by their place instead.
                for index in _twins(pairs, card.table.names, theirs.names):
                    start[:, index] = 0.5 * start[:, index] + 0.75**0.5 * own[name][:, index]
                fits[name] = start
    layers = (name for name in own if name.startswith("generator.") and ".textures." not in name)  # textures outweigh them all
    sizes = {name: own[name].numel() for name in layers}
    missing = [name for name in sizes if name not in fits]
    if sum(sizes[name] for name in missing) > _LARGEST_MISFIT * sum(sizes.values()):
        raise CheckpointError(
            f"{where}: its generator does not fit this model; {len(missing)} of {len(sizes)} weights differ, such as {missing[0]}"
        )
    translator.load_state_dict({**own, **fits})
    anew = own.keys() - fits.keys()
    return sorted({name.rpartition(".")[0] if name in sizes else name.split(".")[0] for name in anew})


def _twins(pairs: Mapping[int, int], names: Sequence[str], theirs: Sequence[str]) -> list[int]:
    """The classes that share their starting class with another, which has its name or comes first."""
    owners: dict[int, int] = {}
    ordered = sorted(pairs, key=lambda index: names[index] != theirs[pairs[index]])
    return [index for index in ordered if owners.setdefault(pairs[index], index) != index]


def read_card(path: Path) -> tuple[ModelCard, Weights, Path]:
    """Card and tensors of a weights file, checkpoint folder or run folder, and the file they come from.

    Raises:
        CheckpointError: there are no usable weights.
    """
    weights, file = find_weights(path)
    return ModelCard.read(weights.metadata, str(file)), weights, file


def fill(translator: Translator[Any], weights: Weights, where: Path) -> None:
    """Load the tensors into a translator; every key must match.

    Raises:
        CheckpointError: they belong to another model.
    """
    load_into(translator, weights.tensors, str(where))
