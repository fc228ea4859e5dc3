"""How a folder is read, and the sentences that tell the user so."""

import os
from dataclasses import dataclass
from pathlib import Path

from vidgen.media import paths
from vidgen.system.platforms import quoted
from vidgen.training.data.settings import DataSettings
from vidgen.training.survey.doubts import Doubt
from vidgen.training.survey.names import Direction, direction_of


@dataclass(frozen=True)
class Layout:
    """One data set, or one split of it.

    Attributes:
        data: where its files are, with all inputs that lie beside the targets.
        source: of paired video, the input that is translated into the target.
        notes: why it is read like this, a line each.
        doubts: what may not be as the user meant it.
        is_direction_guessed: whether nothing says that `source` is the input, and not the target.
    """

    data: DataSettings
    source: str | None = None
    notes: tuple[str, ...] = ()
    doubts: tuple[Doubt, ...] = ()
    is_direction_guessed: bool = False

    @property
    def direction_doubt(self) -> Doubt | None:
        """The fault that its direction was guessed, with the command for each."""
        if not self.is_direction_guessed or self.source is None:
            return None
        root, sides = self.data.root, (self.source, self.data.target)
        return Doubt(
            "fault",
            f"{' and '.join(shown(root, side) for side in sides)}: are a pair, but no name says in which direction to translate",
            f"run one of these, or rename the sides to input and target\n  {pair_command(root, *sides)}"
            f"\n  {pair_command(root, *reversed(sides))}",
        )


def shown(root: Path, place: str) -> str:
    """Return a place of a data set as the user would write it."""
    return paths.display(os.path.normpath(root / place))


def pair_command(root: Path, source: str, target: str) -> str:
    """Return the command that learns to translate one place into another."""
    given, wanted = (paths.display(quoted(Path(os.path.normpath(root / place)))) for place in (source, target))
    return f"vidgen train {given} --target {wanted}"


def describe_pair(data: DataSettings, source: str | None = None) -> str:
    """Say what is translated into what, such as "pairs/train_A into pairs/train_B"; `source` is the first input by default."""
    given, target = (shown(data.root, place) for place in (source or data.condition.pictures[0], data.target))
    return f"the left halves of {target} into their right halves" if data.pairs == "side_by_side" else f"{given} into {target}"


def describe_unread(data: DataSettings, folder: str) -> str:
    """Say that training passes over a folder of inputs, and how to change that."""
    source, target, _ = direction_of(folder, data.target) or Direction(folder, data.target)
    return f"{shown(data.root, folder)}: is not read in training; to learn from it: {pair_command(data.root, source, target)}"
