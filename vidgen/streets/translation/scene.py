"""What a street model needs of a scene file, which tells the true camera, traffic and depth of some label maps."""

from collections.abc import Hashable
from pathlib import Path
from typing import Any, Protocol

from vidgen.media.labels import LabelTable
from vidgen.streets.library import Library


class Scene(Hashable, Protocol):
    """The true scene behind some label maps. `vidgen.data.drives.scene_file` reads it."""

    @property
    def path(self) -> Path:
        """The file that it was read from."""

    @property
    def table(self) -> LabelTable:
        """The classes of its label maps."""

    def can_be_drawn_with(self, library: Library) -> bool:
        """Tell whether a library has all of its classes."""

    def planner(self, size: tuple[int, int], library: Library) -> Any:
        """Return what takes the place of the `Planner`, for frames of a (height, width)."""
