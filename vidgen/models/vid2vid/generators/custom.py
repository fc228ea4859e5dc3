"""A generator that the user has written: any module that maps `FrameInputs` to a `Drawing`."""

from torch import Tensor, nn

from vidgen.errors import ConfigError
from vidgen.models.vid2vid.model import Vid2Vid
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs
from vidgen.models.vid2vid.settings import Config
from vidgen.models.vid2vid.settings.custom import CustomSettings


class CustomModel(Vid2Vid):
    """Runs a user's module in the recurrence. If the module has a method `first_memory`, it carries those tensors.

    Raises:
        ConfigError: there is no module. Files never name code to import, so only the user can supply it.
    """

    def __init__(self, config: Config, network: nn.Module | None = None) -> None:
        super().__init__(config)
        settings = config.generator_as(CustomSettings)
        if network is None:
            raise ConfigError(
                f"model.generator.kind: this generator ({settings.name or 'custom'}) has modules whose code is not part of vidgen",
                hint="in Python, build the same vidgen.nn.SequentialGenerator again, and call its methods load and to_model",
            )
        self.generator.append(network)
        self.size_multiple = settings.size_multiple

    def first_memory(self, size: tuple[int, int]) -> dict[str, Tensor]:
        first_memory = getattr(self.generator[0], "first_memory", None)
        return {} if first_memory is None else dict(first_memory(size))

    def draw(self, inputs: FrameInputs) -> Drawing:
        drawing = self.generator[0](inputs)
        if not isinstance(drawing, Drawing):
            raise TypeError(f"{type(self.generator[0]).__name__}.forward returned {type(drawing).__name__}; expected a Drawing")
        return drawing
