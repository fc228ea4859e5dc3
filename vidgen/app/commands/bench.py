"""`vidgen bench`: measure the speed of a model on this machine."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

import pydantic

from vidgen.app.commands.functions import call
from vidgen.system import durable
from vidgen.system.tasks import Argument, Count, Option, Task, Threads


def _size(text: str) -> str:
    if not re.fullmatch(r"[1-9]\d*x[1-9]\d*", text.lower()):
        raise ValueError("expected WxH, such as 256x192")
    return text


class Bench(Task):
    """Measure the speed and accuracy of every backend."""

    examples = "vidgen bench runs/street --size 512x256"

    model: Annotated[Path, Argument("MODEL")]
    size: Annotated[tuple[Annotated[str, pydantic.AfterValidator(_size)], ...], Option("WxH")] = ()
    """Frame size; repeatable.  [default: training size]"""
    num_frames: Count = 10
    """Number of timed frames."""
    threads: Threads = None

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Measure; see `vidgen.inference.speed`."""
        from vidgen.inference.speed import measure

        sizes = [(int(height), int(width)) for width, height in (size.lower().split("x") for size in self.size)]
        return measure(self.model, sizes, self.num_frames, self.threads)

    def to_text(self, result: dict[str, Any]) -> str:
        """A table."""
        from vidgen.inference.speed import as_text

        return as_text(result)


def bench(model: Path, *, sizes: Sequence[str] = (), num_frames: int = 10, threads: int | None = None) -> dict[str, Any]:
    """See `Bench`."""
    return call(Bench, model=model, size=sizes, num_frames=num_frames, threads=threads)
