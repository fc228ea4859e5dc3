"""The stored settings of a photo's loop."""

from typing import Annotated, Literal

from pydantic import Field

from vidgen.animation.cinemagraph.camera_choice import CameraChoice
from vidgen.animation.cinemagraph.regions import SOURCES, SUBSTANCES, RegionKind
from vidgen.animation.cinemagraph.rendering import NUM_FRAMES
from vidgen.app.studio.edits import Document

Group = Literal["sky", "water", "wind", "hair", "flakes", "flames", "smoke", "light", "boats", "breath"]
_SUBSTANCES: dict[Group, list[str]] = {
    "sky": ["sky"],
    "water": ["water"],
    "wind": ["plants", "cloth"],
    "hair": ["hair"],
    "flakes": ["flakes"],
    "flames": ["fire", "lava"],
    "smoke": ["smoke"],
    "light": ["lightning", "lights", "fireworks"],
    "boats": ["boats"],
    "breath": ["breath"],
}
GROUPS = {group: [kind for name in names for kind in SUBSTANCES[name]] for group, names in _SUBSTANCES.items()}
GROUPS["smoke"] = [RegionKind.SMOKE, *SOURCES]
"""What one switch of the page stills."""
Movement = Literal["sway", "flow", "flicker", "rock", "breathe", "steam", "smoke", "still"]
BRUSHES = ("still", "moves", "sways")
"""What the ids of a photo's strokes mean."""
DEPTH_BRUSHES = (0.5, 0.2, -0.2, -0.5)
"""What the ids of its depth strokes add to the disparity, which is 0 at the farthest place and 1 at the nearest."""
_MAX_POINTERS = 50


class Click(Document):
    """A pixel of the photo, and how the thing there moves."""

    x: int = Field(ge=0)
    y: int = Field(ge=0)
    movement: Movement


class Word(Document):
    """The English name of something in the photo, and how it moves."""

    text: str = Field(min_length=1, max_length=80, pattern=r"^\S(.*\S)?$")
    movement: Movement


class Loop(Document):
    """The content of `loop.json`. Most fields are options of `vidgen animate`."""

    camera: CameraChoice = "auto"
    strength: float = Field(default=1, gt=0, le=10)
    strengths: dict[Group, Annotated[float, Field(gt=0, le=10)]] = Field(default_factory=dict)
    weather: Literal["rain", "snow"] | None = None
    num_frames: int = Field(default=NUM_FRAMES, ge=2, le=600)
    aspect: str | None = Field(default=None, pattern=r"^[1-9]\d?:[1-9]\d?$")
    off: list[Group] = Field(default_factory=list, max_length=len(GROUPS))
    words: list[Word] = Field(default_factory=list, max_length=_MAX_POINTERS)
    clicks: list[Click] = Field(default_factory=list, max_length=_MAX_POINTERS)
    like: str | None = Field(default=None, max_length=200)
    """The id of a clip among the project's files, whose motion the photo gets."""

    @property
    def factors(self) -> dict[str, float]:
        """The `strengths` as `Steering` takes them."""
        return {name: factor for group, factor in self.strengths.items() if factor != 1 for name in _SUBSTANCES[group]}

    @property
    def pointers(self) -> list[tuple[tuple[float, float] | str, str]]:
        """As `Steering` takes them, in the order of the command."""
        named = [(word.text, word.movement) for word in self.words]
        return [*named, *(((click.x, click.y), click.movement) for click in self.clicks)]
