"""Which layer of an OpenEXR file, or which array of an .npz, holds a map."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from vidgen.errors import InputError
from vidgen.media import paths

MapKind = Literal["labels", "depth", "matte"]
NOUNS: dict[MapKind, str] = {"labels": "label maps", "depth": "depth maps", "matte": "mattes"}
_NAMES: dict[MapKind, str] = {
    "labels": "labels?|class(es)?|ids?|index\\w*|seg\\w*|semantics?|pred\\w*|masks?",
    "depth": "z|depths?|disp|disparit(y|ies)|distances?",
    "matte": "mattes?|masks?|alphas?|pha|roto",
}


class UnclearLayerError(InputError):
    """Several layers of a file may hold the maps, or none.

    Attributes:
        names: of those that may.
    """

    names: Sequence[str] = ()


def suggests(name: str, kind: MapKind) -> bool:
    """Tell whether a name has a word for a kind of map."""
    return any(re.fullmatch(_NAMES[kind], word) for word in re.findall("[a-z]+", name.lower()))


@dataclass(frozen=True)
class Layer:
    """The maps that are wanted of a file.

    Attributes:
        name: as the user gave it, in full or from a dot on; None to go by their kind.
    """

    kind: MapKind
    name: str | None = None

    def likeliest(self, names: Sequence[str]) -> list[str]:
        """List the names that end with a word for the kind, as `View.Depth`, or else those that have one, as `Denoising Depth`."""
        exact = [name for name in names if re.fullmatch(_NAMES[self.kind], name.rpartition(".")[2].lower())]
        return exact or [name for name in names if suggests(name, self.kind)]

    def choose(self, file: Path, names: Sequence[str], fitting: Sequence[str]) -> str:
        """Return the one of all `names` that the user gave, or else the only one that is `fitting`.

        Raises:
            UnclearLayerError: there are several, or none.
        """
        if self.name is not None:
            ending = f".{self.name.lower()}"
            fitting = [self.name] if self.name in names else [name for name in names if f".{name.lower()}".endswith(ending)]
        if len(fitting) == 1:
            return fitting[0]
        found = "each of which may be" if fitting else "but no" if self.name else "none of which seems to be"
        wanted = self.name if self.name and not fitting else f"the {NOUNS[self.kind]}"
        example = paths.display(next(iter(fitting or names), "LAYER"))
        error = UnclearLayerError(
            f"{paths.display(file)}: holds {paths.few(fitting or names, 8)}, {found} {paths.display(wanted)}",
            hint=f"name one in brackets after the file or folder, as in 'NAME[{example}]'",
        )
        error.names = fitting
        raise error
