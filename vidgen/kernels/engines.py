"""The engines of `flow.engines`, with dis in kernels if they are available."""

from __future__ import annotations

from functools import partial
from pathlib import Path

from flow import engines
from vidgen.kernels import compiler, dis


def create_engine(name: str, *, path: Path | str | None = None, sha256: str | None = None) -> engines.Engine:
    """An engine by name."""
    engine = engines.create_engine(name, path=path, sha256=sha256)  # this also checks the arguments
    return partial(engines.on_gray_pictures, dis.estimate) if _is_compiled(name) else engine


def cache_key(name: str, path: Path | str | None = None) -> str:
    """Everything that affects its results. Rounding can flip a doubtful match, and a cache must change no result."""
    return engines.describe(name, path) + (", compiled" if _is_compiled(name) else "")


def _is_compiled(name: str) -> bool:
    return name == "dis" and compiler.is_available()
