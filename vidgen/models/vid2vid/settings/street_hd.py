"""The settings of the generator of `street-hd`."""

from collections.abc import Mapping
from typing import Annotated, Literal, Self

from pydantic import Field

from vidgen.errors import ConfigError
from vidgen.models.translators.settings import DataFacts, Material, Weight
from vidgen.models.vid2vid.generators.street_hd.catalog import RIDER, Group, Surface, class_of
from vidgen.models.vid2vid.settings.base import BaseConfig, GeneratorSettings
from vidgen.types import Input

Steps = Annotated[int, Field(ge=0)]


class StreetHdSettings(GeneratorSettings):
    """A generator of streets that predicts places, and looks them up in learned textures.

    Its first stages learn from the truth that `vidgen data drive --pairs N --truth` writes. `schedules` then train its
    shading and its occlusion mask on clips.
    """

    kind: Literal["street-hd"] = "street-hd"
    classes: tuple[Annotated[int, Field(ge=0, le=RIDER)], ...] = ()
    """What each label is drawn as. It follows from the names in the label table."""
    geometry_steps: Steps = 0
    """Steps in which it learns depth, the camera's motion, the lanes, and the boxes of objects."""
    sequence_steps: Steps = 0
    """Further steps, on sequences of eight frames, in which it learns to read its own last prediction."""
    texture_steps: Steps = 0
    """Steps in which it learns the textures of houses, trees and the ground."""
    object_steps: Steps = 0
    """Steps in which it learns the places on objects, and their textures."""
    mask_steps: Steps = 0
    """Steps after all others, in which the occlusion mask learns to hide the errors of label maps."""
    follows_outlines: bool = True
    """Let the limbs of people follow their labels. Otherwise they stride by themselves, which ragged labels cannot blur."""
    tunes_textures: bool = False
    """Let the background's textures also learn from the clips. The model then holds pieces of their frames."""
    carries_places: bool = True
    """Move the places on walls and on the ground with the camera. Otherwise they are found anew in every frame."""
    blends: bool = True
    """Blend the background with the warped previous frame. Otherwise the occlusion mask is always 1."""
    shading_weight: Weight = 10.0
    """The difference from the real frame on the ground, the sky and poles, whose colors do not depend on a random texture."""
    color_weight: Weight = 5.0
    """The difference in the mean and the deviation of each surface's colors, which also holds for houses and trees."""
    steadiness_weight: Weight = 1.5
    """The change from the previous frame along the reference flow, relative to the change that blending makes to the new one."""

    def check(self, config: BaseConfig) -> None:
        super().check(config)
        if config.num_input_frames != 2 or config.first_frame != "zeros":
            raise ValueError("the generator street-hd needs num_input_frames 2 and first_frame zeros")
        if self.classes and len(self.classes) != config.num_labels:
            raise ValueError(f"generator.classes has {len(self.classes)} entries for {config.num_labels} labels")

    def needed_footage(self) -> str | None:
        return "the pieces of its training frames that its textures show" if self.tunes_textures else None

    def recipes(self) -> Mapping[Material, str]:
        return {"rendered_drives": "vid2vid/street_hd", "filmed_drives": "vid2vid/street_hd_tuning"}

    def following(self, facts: DataFacts) -> Self:
        self.check_data(facts)
        classes = tuple(int(class_of(lineage)) for lineage in facts.label_lineages)
        if Surface.ROAD not in classes or facts.condition_channels:
            raise ConfigError(
                "data.condition: the generator street-hd reads only label maps, whose table must have a class for the road"
            )
        if self.classes == tuple(Group.PERSON if one == RIDER else one for one in classes):
            return self  # a stored run that reads riders as people has to go on doing so
        return self.model_copy(update={"classes": classes})

    def inputs(self, config: BaseConfig) -> tuple[Input, ...]:
        return (*config.frame_inputs(), Input("noise", "noise", 1, per_frame=False))
