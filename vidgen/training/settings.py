"""The settings in the configuration of a run. Needs no torch."""

import functools
import logging
import operator
import os
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import BeforeValidator, Field, create_model

from vidgen.errors import ConfigError
from vidgen.models import translators
from vidgen.models.networks.feature_maps import LITE0
from vidgen.system import config
from vidgen.system.config import Settings
from vidgen.training.data.nvidia import with_nvidia_folders
from vidgen.training.data.settings import DataSettings
from vidgen.types import OptimizerName

log = logging.getLogger(__name__)

REDUCES_FRAMES = "model.generator.reduces_frames"


OWN_FOLDER = Path("$RUN")
"""At the start of `data.root`, the folder of the configuration. A run that holds its data can so be moved."""
SHOTS = re.compile(r"shots-[0-9a-f]{12}")
"""The folder of labeled shots in a run."""


class FlowSettings(Settings):
    """Where the reference flow of real frames comes from."""

    engine: Literal["dis", "dis-fast", "farneback", "learned", "raft-small", "raft-large", "folder"] = "dis"
    """folder reads existing flow files, for instance from `vidgen flow`."""
    weights: Path | None = None
    """Weights file (needed by raft-small and raft-large), or the folder with a folder of flow files for each sequence."""
    sha256: Annotated[str, Field(pattern="^[0-9a-fA-F]{8,64}$")] | None = None
    """Expected checksum of the weights file, or its first digits."""
    cache: Path | None = None
    """Keep the flow of whole frames in this folder, by content, for later epochs and runs."""


def _old_convention(value: Any) -> Any:
    return "none" if value == "raw" else value


def _named_engine(value: Any) -> Any:
    return {"engine": value} if isinstance(value, str) else value


class TrainSettings(Settings):
    """Training settings that apply to every model."""

    renamed: ClassVar[Mapping[str, str]] = {
        "clips_per_step": "batch_size",
        "clips_at_once": "micro_batch_size",
        "average_decay": "ema_decay",
        "gradient_clip": "max_grad_norm",
        "max_bad_steps": "max_nonfinite_steps",
        "perceptual_weights": "pretrained.vgg19",
        "perceptual_convention": "perceptual_input_normalization",
    }

    seed: Annotated[int, Field(ge=0, lt=2**63)] = 0
    batch_size: Annotated[int, Field(ge=1)] = 1
    """Clips per training step, over all processes."""
    micro_batch_size: Annotated[int, Field(ge=1)] = 1
    """Clips that go through the network together; more need more memory."""
    accumulate: bool = True
    """Add up the gradients of all micro-batches for one update. Otherwise, the micro-batches take turns and each makes its own
    updates, so that consecutive updates on long clips see different scenes."""
    steps_per_epoch: Annotated[int, Field(ge=1)] | None = None
    """Number of steps in the unit that schedules count in; by default, one pass over the sequences."""
    init: str | None = None
    """Start from the weights of this model: a run folder, a weights file, or a model that comes with vidgen, such as street-hd.
    Classes start from those of the same name, or from similar ones."""
    stretch: Annotated[float, Field(gt=0)] = 1.0
    """Factor for the length of every stage of the schedule; a time limit sets it."""
    stretch_from: tuple[tuple[Annotated[int, Field(ge=0)], Annotated[float, Field(gt=0)]], ...] = ()
    """Steps, each with a factor for the length of the schedule after it; a time limit adds them during the run."""
    schedule_steps: Annotated[int, Field(ge=1)] | None = None
    """Scale the schedule to this many steps, if that leaves one for each stage; the option `steps` of a new run sets it."""
    max_steps: Annotated[int, Field(ge=1)] | None = None
    """Train this many steps: stop in the middle of the schedule, or make its last stage longer."""
    precision: Literal["auto", "fp32", "bf16"] = "auto"
    """auto uses bf16 if the CPU is fast at it."""
    cuda_graphs: bool = True
    """On one CUDA device, record a step once and replay it, if the model allows that."""
    ema_decay: Annotated[float, Field(gt=0, lt=1)] | None = None
    """Keep an exponential moving average of the generator with this decay; translation then uses it."""
    optimizer: OptimizerName = "adam"
    """Optimizer of the generator. muon trains convolution kernels with orthogonalized momentum, and everything else with Adam; it
    improves painting by style, and makes no difference for label maps and edges. Discriminators always use Adam."""
    muon_momentum: Annotated[float, Field(ge=0, lt=1)] = 0.95
    """Momentum of muon. A generator that mostly learns from its discriminator follows it more closely with less."""
    max_grad_norm: Annotated[float, Field(gt=0)] | None = None
    """Maximum gradient norm per phase."""
    max_nonfinite_steps: Annotated[int, Field(ge=0)] = 5
    """Maximum number of consecutive steps that are skipped because a loss or gradient is not finite."""
    checkpoint_every_steps: Annotated[int, Field(ge=1)] = 200
    keep_checkpoints: Annotated[int, Field(ge=1)] = 2
    sample_every_steps: Annotated[int, Field(ge=0)] = 200
    """Interval for writing an image strip and a short clip to samples/; 0 for never."""
    sample_frames: Annotated[int, Field(ge=1)] = 8
    pretrained: Mapping[str, Path] = Field(default_factory=dict)
    """Weights files of pretrained networks by name, such as `vgg19: vgg19-dcbb9e9d.pth` (torchvision's state dict) for
    model.losses.perceptual_weight; those that are downloaded need none."""
    perceptual_input_normalization: Annotated[Literal["none", "imagenet"], BeforeValidator(_old_convention)] = "none"
    """none passes images in -1..1 to VGG-19 unchanged, as pix2pixHD and vid2vid do."""
    flow: Annotated[FlowSettings, BeforeValidator(_named_engine)] = FlowSettings()
    """Reference flow of real frames; `flow: learned` is short for `flow: {engine: learned}`."""
    process_timeout_minutes: Annotated[float, Field(gt=0)] = 5.0
    """With several processes: end if another one does not respond for this long. No checkpoint or sample may take longer."""
    tensorboard: bool = False
    """Also log to TensorBoard (needs the extra `track`)."""


class RunSettings(Settings):
    """A complete run. `model` is the configuration of one of the translators, selected by its `kind`."""

    model: Any
    data: DataSettings
    train: TrainSettings = TrainSettings()

    def with_train(self, **changes: Any) -> Self:
        """Return a copy with other values in `train`."""
        return self.model_copy(update={"train": self.train.model_copy(update=changes)})

    def with_data(self, **changes: Any) -> Self:
        """Return a copy with other values in `data`."""
        return self.model_copy(update={"data": self.data.model_copy(update=changes)})

    def with_data_root(self, root: Path) -> Self:
        """Return a copy that finds its data elsewhere."""
        return self.with_data(root=root)


@functools.cache
def run_schema() -> type[RunSettings]:
    """`RunSettings` with `model` typed as the union of all translators' configurations."""
    configs = [module.Config for module in translators.declarations().values()]
    union = functools.reduce(operator.or_, configs)
    annotation = Annotated[union, Field(discriminator="kind")] if len(configs) > 1 else union
    return create_model("Run", __base__=RunSettings, model=(annotation, ...))  # type: ignore[arg-type]


def load_run_config(path: Path, sets: list[str]) -> RunSettings:
    """Read a run's configuration file.

    Raises:
        ConfigError: it has errors; the message names the place of each.
    """
    settings: RunSettings = config.load(path, run_schema(), sets, is_stored=(path.parent / "checkpoints").is_dir())
    settings = settings.with_data_root(_data_root(settings.data, path.parent))
    return _fitted_to_inputs(settings.model_copy(update={"data": with_nvidia_folders(settings.data)}))


def _fitted_to_inputs(settings: RunSettings) -> RunSettings:
    """Let a style encoder do without instance maps, unless it was told to use them. pix2pixHD's data sets need not have any."""
    encoder, condition = getattr(settings.model, "encoder", None), settings.data.condition
    if settings.model.kind != "pix2pixhd" or encoder is None or condition.instances or "regions" in encoder.model_fields_set:
        return settings
    encoder = encoder.model_copy(update={"regions": "labels"}) if condition.labels else None
    log.info("without instance maps, the model learns %s", "a style for each class" if encoder else "no styles")
    return settings.model_copy(update={"model": settings.model.model_copy(update={"encoder": encoder})})


def _data_root(data: DataSettings, folder: Path) -> Path:
    """Find the data that a run holds, also if its configuration names the place where it was before it was moved."""
    if data.root.is_relative_to(OWN_FOLDER):
        return folder / data.root.relative_to(OWN_FOLDER)
    if SHOTS.fullmatch(data.root.name) and (folder / data.root.name).is_dir():
        return folder / data.root.name
    holds_target = (folder / "checkpoints").is_dir() and os.path.isfile(folder / data.target)
    return folder if holds_target and not os.path.exists(data.root) else data.root


def stated_keys(settings: Settings, prefix: str = "") -> list[str]:
    """List the key paths that were given a value, and did not take their default."""
    keys = []
    for name, value in settings:
        if name in settings.model_fields_set:
            keys += [prefix + name, *(stated_keys(value, f"{prefix}{name}.") if isinstance(value, Settings) else ())]
    return keys


def with_values_of[S: Settings](stored: S, given: Settings, keys: Collection[str], prefix: str = "") -> S:
    """Return stored settings with the values that others have at some key paths. A section of another kind is taken whole."""
    changes = {}
    for name, value in given:
        if prefix + name in keys:
            old = getattr(stored, name)
            is_section = isinstance(value, Settings) and type(old) is type(value)
            changes[name] = with_values_of(old, value, keys, f"{prefix}{name}.") if is_section else value
    return stored.model_copy(update=changes)


def with_given_network(settings: RunSettings) -> RunSettings:
    """The settings with EfficientNet-Lite0 as the feature network, if they give its file and choose no other."""
    return config.with_earlier_defaults(settings) if LITE0 in settings.train.pretrained else settings


def data_as_learned(settings: RunSettings) -> DataSettings:
    """The settings of the data, at the size to which the model reduces its frames if it does.

    Raises:
        ConfigError: the data have a size of their own besides.
    """
    size = settings.model.learning_size()
    if size is None:
        return settings.data
    if settings.data.width or settings.data.height:
        raise ConfigError(
            f"data.{'width' if settings.data.width else 'height'}: has no effect, since the model learns at {size[1]}x{size[0]}",
            hint=f"leave it out, or set {REDUCES_FRAMES}=false",
        )
    return settings.data.model_copy(update={"height": size[0], "width": size[1], "fit": "stretch"})


def without_absent_sketches(settings: RunSettings) -> RunSettings:
    """The settings without a curriculum that leads to the usual folder `sketches`, if the data have only photos."""
    data, curriculum = settings.data, getattr(getattr(settings.model, "schedule", None), "curriculum", None)
    source = None if curriculum is None else data.sources.get(curriculum.source)
    if (
        source is None
        or source.sketches != "sketches"
        or (data.root / "sketches").exists()
        or not (data.root / data.target).is_dir()
    ):
        return settings
    log.warning("%s: has no folder sketches/; training on the edges of its photos alone", data.root)
    model = settings.model.model_copy(update={"schedule": settings.model.schedule.model_copy(update={"curriculum": None})})
    others = {name: other for name, other in data.sources.items() if other is not source}
    return settings.model_copy(update={"model": model, "data": data.model_copy(update={"sources": others})})
