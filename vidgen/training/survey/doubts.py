"""What may be wrong with training data, and what follows from it."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from vidgen.errors import InputError

Kind = Literal["correctable", "fault", "note"]


@dataclass(frozen=True)
class Doubt:
    """One finding about some data.

    Attributes:
        kind: a training corrects what is `correctable`, refuses a `fault`, and passes on a `note`, which only the user can judge.
        hint: of a fault, the way on.
    """

    kind: Kind
    text: str
    hint: str | None = None

    def __str__(self) -> str:
        return self.text if self.hint is None else f"{self.text}\n{self.hint}"


def refuse_faults(doubts: Iterable[Doubt]) -> list[str]:
    """Return the other doubts in words.

    Raises:
        InputError: there are faults; a line for each.
    """
    doubts = list(doubts)
    if faults := [doubt for doubt in doubts if doubt.kind == "fault"]:
        hints = dict.fromkeys(fault.hint for fault in faults if fault.hint)
        raise InputError("\n".join(fault.text for fault in faults), hint="\n".join(hints) or None)
    return list(map(str, doubts))
