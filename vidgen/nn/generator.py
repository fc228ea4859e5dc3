"""vid2vid's sequential generator as a module that can be trained, loaded and saved."""

import hashlib
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from vidgen.errors import CheckpointError, ConfigError, InputError
from vidgen.inference.backends.choice import Choice
from vidgen.inference.backends.pytorch import TorchBackend
from vidgen.inference.inputs import Video
from vidgen.inference.loading import TorchParts, facts_of
from vidgen.inference.model import Model, load
from vidgen.inference.session import Backend
from vidgen.media.labels import LabelTable, plain
from vidgen.models.conditions.settings import ConditionSettings, LabelSettings
from vidgen.models.runtime import Runtime
from vidgen.models.translators import vid2vid
from vidgen.models.translators.settings import ModelConfig
from vidgen.models.vid2vid.generators.custom import CustomModel
from vidgen.models.vid2vid.recurrence import Carry
from vidgen.models.vid2vid.settings.base import GeneratorSettings
from vidgen.models.vid2vid.settings.custom import CustomSettings
from vidgen.models.weights.files import Weights, load_into, pack
from vidgen.models.weights.model_file import ModelCard, read_card
from vidgen.models.weights.sharing import write_shared
from vidgen.nn.layers import WRAPPERS, Layer, class_name, detached_copy, layers_of, without_wrappers
from vidgen.nn.precision import translate
from vidgen.nn.shapes import check_classes, check_clips, check_ids, check_same_extent
from vidgen.system import config, durable
from vidgen.types import Condition, Input, Output

_RGB = 3


class SequentialGenerator(nn.Module):
    """Draws each frame from its condition and the frames before it, by blending new pixels with the warped previous frame.

    Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, equation 4. As by default in the authors' code, gradients do not
    flow back through earlier frames.

    After `to(dtype)`, its output has that type. Flows and warps are still computed in float32, and so is everything in float64.

    Args:
        num_labels: the number of classes in its label maps.
        condition_channels: the channels of its input images, such as edge maps or poses.
        use_instances: whether it reads instance maps too.
        network: a module of your own that draws each frame. It maps `FrameInputs` to a `Drawing`, and may have a method
            `first_memory(size)` for the tensors that it carries. Its only further keyword is `size_multiple`.
        generator: any keys of `model.generator` in a configuration, such as `size="small"` or `base_channels=32`. Without any, it
            is the paper's network.

    Raises:
        ConfigError: a key is unknown or has a wrong value, or there is nothing to read.
    """

    def __init__(
        self,
        num_labels: int = 0,
        *,
        condition_channels: int = 0,
        use_instances: bool = False,
        network: nn.Module | None = None,
        **generator: Any,
    ) -> None:
        super().__init__()
        if network is not None:
            generator = {"kind": "custom", "name": class_name(network), **generator}
        values = {
            "num_labels": num_labels,
            "condition_channels": condition_channels,
            "use_instances": use_instances,
            "generator": generator,
        }
        settings = config.from_data(values, vid2vid.Config, type(self).__name__).for_use()
        settings.check_condition()
        self.translator = vid2vid.build(settings) if network is None else CustomModel(settings, network)
        self._built_layers = layers_of(self.translator.generator)
        self._card: ModelCard | None = None

    @classmethod
    def from_pretrained(cls, model: str | Path) -> SequentialGenerator:
        """Load the generator of an included model, a run folder or a weights file. It is trainable, and in evaluation mode.

        Raises:
            CheckpointError: there are no usable weights.
            ConfigError: it is no vid2vid model, or it has modules of your own; see `load`.
        """
        card, weights, file = read_card(Path(model))
        if not isinstance(card.model, vid2vid.Config):
            raise ConfigError(f"{model}: is a {card.kind} model; only vid2vid has a sequential generator")
        card = replace(card, model=card.model.for_use(), pretrained={})
        translator = card.build_for(weights, file)
        assert isinstance(translator, vid2vid.Vid2Vid)
        names = translator.state_dict().keys()
        load_into(translator, {name: value for name, value in weights.tensors.items() if name in names}, str(file))

        generator = cls.__new__(cls)  # the constructor would build a second network
        nn.Module.__init__(generator)
        generator.translator = translator
        generator._built_layers = layers_of(translator.generator)
        generator._card = card
        return generator.eval()

    @property
    def input_names(self) -> tuple[str, ...]:
        """The keywords that `forward` needs."""
        return tuple(item.name for item in self._inputs if item.kind != "noise")

    @property
    def _inputs(self) -> list[Input]:
        return [item for item in vid2vid.inputs(self.translator.config) if item.when != "training"]

    @property
    def network(self) -> nn.Module:
        """The module that draws, of the coarsest scale if there are several. You may replace any of its parts."""
        return self.translator.generator[0]

    @property
    def table(self) -> LabelTable | None:
        """The classes of a loaded generator, for `ClipDataset`; None for a new one."""
        return None if self._card is None else self._card.table

    @property
    def size_multiple(self) -> int:
        """The number that heights and widths must be multiples of."""
        return self.translator.size_multiple

    def forward(self, labels: Tensor | None = None, *, state: Carry | None = None, **inputs: Tensor) -> tuple[Output, Carry]:
        """Generate a clip. Like a recurrent layer, it returns its output and the state with which the next call continues.

        Args:
            labels: int64 [B,T,H,W], with -1 for no class.
            state: that of the previous call, or None at the start of a video.
            inputs: the others of `input_names`, such as `instances` [B,T,H,W] or `frames` [B,T,C,H,W]; see `Condition`. A
                generator with a seed also takes `noise`, int64 [B].

        Raises:
            InputError: an input is missing or unknown, or has a wrong shape.
        """
        condition = self._condition(inputs if labels is None else {"labels": labels, **inputs})
        output, state = translate(self.translator, condition, state)
        return output, state.detach()

    def _condition(self, tensors: Mapping[str, Tensor]) -> Condition:
        seeds = {item.name for item in self._inputs if item.kind == "noise"}
        if tensors.keys() - seeds != set(self.input_names):
            raise InputError(
                f"this generator reads {', '.join(self.input_names)}, but got {', '.join(tensors) or 'nothing'}; "
                "vidgen.nn.generator_inputs makes the inputs of a trained model"
            )
        first = tensors[self.input_names[0]]
        whole_video = {item.name for item in self._inputs if not item.per_frame}
        checked = {name: torch.zeros(len(first), dtype=torch.int64) for name in seeds} | dict(tensors)
        for item in (item for item in self._inputs if item.per_frame):
            tensor = tensors[item.name]
            if item.kind in ("labels", "instances"):
                check_ids(item.name, tensor)
                checked[item.name] = tensor.long()
            else:
                check_clips(item.name, tensor, item.channels)
                checked[item.name] = tensor.float()
            check_same_extent(item.name, tensor, first)
        if "labels" in checked:
            check_classes(checked["labels"], self.translator.config.num_labels)
        height, width = first.shape[-2:]
        if height % self.size_multiple or width % self.size_multiple:
            raise InputError(f"the inputs are {width}x{height}, but both sides must be multiples of {self.size_multiple}")
        return Condition(whole_video=whole_video, **checked)

    def save(
        self,
        path: str | Path,
        *,
        size: tuple[int, int] | None = None,
        table: LabelTable | None = None,
        overwrite: bool = False,
        with_frames: bool = False,
    ) -> None:
        """Write a .safetensors file that `vidgen translate`, `vidgen.load` and `from_pretrained` open.

        The file holds no code. So if the generator has modules of your own, only `load` opens it. PyTorch's wrappers, such as
        that of `torch.compile`, do not count, and neither do `SyncBatchNorm`, dropout or the argument `inplace`.

        Args:
            size: the (height, width) that it was trained at. A loaded generator keeps its own by default.
            table: the meaning of its classes, such as `ClipDataset.table`. A new generator has plain ids by default.
            with_frames: also store the real frames that a loaded generator holds. Anyone who has the file can see them.

        Raises:
            ConfigError: the size is missing, the table has another number of classes, or its input images are not RGB; or it
                cannot work without real frames, and `with_frames` is not set.
            OutputError: the file exists or cannot be written.
        """
        card = self._card_with(size, table)
        with durable.claim([durable.Output(Path(path))], overwrite=overwrite), without_wrappers(self.translator):
            card, state = replace(card, model=self._stored_settings()), self.translator.state_dict()
            tensors = {name: each.float() if each.is_floating_point() else each for name, each in state.items()}
            write_shared(Path(path), Weights(tensors, card.metadata()), self.translator, with_frames=with_frames)

    def load(self, path: str | Path) -> SequentialGenerator:
        """Fill this generator with the weights, the size and the classes that `save` wrote for one that was built the same way.

        Raises:
            CheckpointError: there are no usable weights, or they belong to another generator.
        """
        card, weights, file = read_card(Path(path))
        if not isinstance(card.model, vid2vid.Config) or card.model.for_use().generator not in self._loadable_settings():
            with without_wrappers(self.translator):
                own = self._stored_settings()
            raise CheckpointError(f"{file}: holds another generator ({_describe(card.model)}) than this one ({_describe(own)})")
        if weights.tensors.keys() == self.translator.state_dict().keys():  # earlier files name the wrappers too
            load_into(self.translator, weights.tensors, str(file))
        else:
            with without_wrappers(self.translator):
                load_into(
                    self.translator, {name.replace("._orig_mod.", "."): each for name, each in weights.tensors.items()}, str(file)
                )
        self._card = replace(card, model=self.translator.config)
        return self

    def to_model(self, *, size: tuple[int, int] | None = None, table: LabelTable | None = None) -> Model:
        """Return a copy on the CPU as a `Model`, which translates files. Unlike `vidgen.load`, it runs modules of your own too.

        Args:
            size, table: as for `save`.

        Raises:
            ConfigError: as for `save`, or the generator reads rendered canvases, or holds an object that cannot be copied.
        """
        card = self._card_with(size, table)
        facts = facts_of(card, self.translator, type(self).__name__)
        if facts.condition.canvas is not None:
            raise ConfigError("this generator reads rendered canvases", hint="save it, and open the file with vidgen.load")
        try:
            with without_wrappers(self.translator):
                translator = detached_copy(self.translator)
        except TypeError as error:
            hint = "remove that attribute from your module first"
            raise ConfigError(f"this generator holds an object that cannot be copied ({error})", hint=hint) from error
        translator.to("cpu", torch.float32).requires_grad_(False).eval()
        runtime = Runtime.choose("cpu", "fp32")
        backend = TorchBackend(translator, runtime, has_noise=any(item.kind == "noise" for item in self._inputs))
        sha256 = hashlib.sha256(pack(translator.state_dict(), {})).hexdigest()
        name = Path(class_name(self.network))
        return Model.of(facts, backend, Choice("torch", "fp32", "asked for"), name, sha256, TorchParts(translator, card, runtime))

    def _stored_settings(self) -> vid2vid.Config:
        """Return its settings. If parts were replaced, they no longer describe it, and must not be used to build it."""
        settings = self.translator.config
        changed = self._changed_layers(lambda layer: (layer.function, layer.tensors))
        if not changed or isinstance(settings.generator, CustomSettings):
            return settings
        return settings.model_copy(update={"generator": self._with_another(changed[0])})

    def _loadable_settings(self) -> list[GeneratorSettings]:
        """Return the settings that a file of this generator may have. Earlier files call any touched layer a replaced one."""
        built = self.translator.config.generator
        if isinstance(built, CustomSettings):
            return [built.model_copy(update={"name": name}) for name in (built.name, *WRAPPERS)]
        touched = self._changed_layers(lambda layer: layer)
        with without_wrappers(self.translator):
            replaced = self._changed_layers(lambda layer: layer.function)
        return [*map(self._with_another, touched + replaced), *([] if replaced else [built])]

    def _changed_layers(self, aspect: Callable[[Layer], object]) -> list[str]:
        """Return the names of the layers that were added or removed since it was built, or that differ in some aspect."""
        built, now = self._built_layers, layers_of(self.translator.generator)
        differing = {name for name in built.keys() & now.keys() if aspect(built[name]) != aspect(now[name])}
        return sorted(differing | (built.keys() ^ now.keys()))

    def _with_another(self, layer: str) -> CustomSettings:
        name = f"{self.translator.config.generator.kind} with another {layer.partition('.')[2] or 'network'}"
        return CustomSettings(name=name, size_multiple=self.size_multiple)

    def _card_with(self, size: tuple[int, int] | None, table: LabelTable | None) -> ModelCard:
        card = self._card or self._new_card(size)
        num_labels = self.translator.config.num_labels
        if table is not None and table.num_classes != num_labels:
            raise ConfigError(f"`table`: has {table.num_classes} classes, but the generator has {num_labels}")
        return replace(card, size=size or card.size, table=table or card.table)

    def _new_card(self, size: tuple[int, int] | None) -> ModelCard:
        model = self.translator.config
        if size is None:
            raise ConfigError("`size`: give the (height, width) that the generator was trained at")
        if model.condition_channels % _RGB:
            raise ConfigError(
                f"cannot save a generator whose condition has {model.condition_channels} channels, not a multiple of 3 (RGB); "
                "save its state_dict() instead"
            )
        condition = ConditionSettings(
            labels=LabelSettings(num_classes=model.num_labels) if model.num_labels else None,
            pictures=tuple(f"pictures{number + 1}" for number in range(model.condition_channels // _RGB)),
            instances="instances" if model.use_instances else None,
        )
        return ModelCard(model, condition.model_dump(mode="json"), plain(model.num_labels) if model.num_labels else None, size)


def _describe(settings: ModelConfig) -> str:
    """Name a generator by the settings that are not defaults."""
    shown = settings.generator if isinstance(settings, vid2vid.Config) else settings
    values = {"kind": getattr(shown, "kind", None), **shown.model_dump(mode="json", exclude_defaults=True)}
    return ", ".join(f"{key}: {value}" for key, value in values.items() if not isinstance(value, dict))


def generator_inputs(model: str | Path | Model, video: Video, **options: Any) -> dict[str, Tensor]:
    """Return the tensors that a model's generator gets for a video, as a batch of one clip: `generator(**inputs)`.

    Labels are mapped to the model's classes, resized and padded. A street is also planned and drawn. This takes as long as
    `Model.translate`, whose keywords are the `options`.

    Raises:
        ConfigError: the model makes this video without its generator.
    """
    model = model if isinstance(model, Model) else load(model, device="cpu")
    if model.footage is not None:
        options["use_footage"] = False  # or its real frames would stand in for the generator
    recorder = _Recorder(model.backend)
    for _ in model.with_backend(recorder).translate(video, **options):
        pass
    if not recorder.seen:
        raise ConfigError(f"{model.path}: does not run its generator for this video, so there are no generator inputs")
    return {name: torch.from_numpy(np.concatenate([step[name] for step in recorder.seen], axis=1)) for name in recorder.seen[0]}


class _Recorder:
    """A backend that keeps the inputs of each step of another one."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self.seen: list[dict[str, np.ndarray]] = []

    def step(self, arrays: Mapping[str, np.ndarray], state: Any, seed: int) -> tuple[np.ndarray, Any]:
        self.seen.append({name: array.copy() for name, array in arrays.items()})
        return self._backend.step(arrays, state, seed)

    def prime(self, arrays: Mapping[str, np.ndarray], frames: np.ndarray) -> Any:
        return self._backend.prime(arrays, frames)

    def describe(self) -> str:
        return self._backend.describe()
