"""From settings to a model. This is the only place that asks for the kind of a generator."""

from vidgen.errors import ConfigError
from vidgen.models.translators.base import Networks
from vidgen.models.vid2vid.earlier.canvas import CanvasModel
from vidgen.models.vid2vid.earlier.driving import DrivingModel
from vidgen.models.vid2vid.generators.compact import CompactModel
from vidgen.models.vid2vid.generators.custom import CustomModel
from vidgen.models.vid2vid.generators.enhancer import EnhancerModel
from vidgen.models.vid2vid.generators.layered import LayeredModel
from vidgen.models.vid2vid.generators.paired import PairedModel
from vidgen.models.vid2vid.generators.published import PublishedModel
from vidgen.models.vid2vid.generators.street_hd.model import StreetHdModel
from vidgen.models.vid2vid.generators.textured import TexturedModel
from vidgen.models.vid2vid.generators.unet import UnetModel
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.settings import Config
from vidgen.types import Stage

_MODELS: dict[str, type[Vid2Vid]] = {
    "published": PublishedModel,
    "unet": UnetModel,
    "compact": CompactModel,
    "layered": LayeredModel,
    "enhancer": EnhancerModel,
    "paired": PairedModel,
    "textured": TexturedModel,
    "street-hd": StreetHdModel,
    "custom": CustomModel,
    "canvas": CanvasModel,
    "driving": DrivingModel,
}


def model_class(config: Config) -> type[Vid2Vid]:
    """Return the model that a configuration describes."""
    return _MODELS[config.generator.kind]


def build(config: Config, networks: Networks | None = None) -> Vid2Vid:
    """Return an untrained model.

    Raises:
        ConfigError: it has no condition to read, or names classes or channels that do not exist.
    """
    config.check_condition()
    _check_classes(config, "generator.foreground_labels", getattr(config.generator, "foreground_labels", None) or ())
    if region := config.discriminators.region:
        _check_classes(config, "discriminators.region.labels", region.labels)
        if region.channel is not None and region.channel >= config.condition_channels:
            key = "model.discriminators.region.channel"
            raise ConfigError(f"{key}: {region.channel} is outside the {config.condition_channels} condition channels")
    return model_class(config)(config)


def stages(config: Config, steps_per_epoch: int) -> tuple[Stage, ...]:
    """Return the schedule that trains a model."""
    return model_class(config).stages(config, steps_per_epoch)


def _check_classes(config: Config, key: str, classes: tuple[int, ...]) -> None:
    for label in classes:
        if label >= config.num_labels:
            raise ConfigError(
                f"model.{key}: {label} is not a class; the label maps have {config.num_labels} (0..{config.num_labels - 1})"
            )
