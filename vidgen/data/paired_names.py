"""Recognizes an input and its target by their names, such as `train_A` and `train_B`, or `source.mp4` and `target.mp4`."""

from __future__ import annotations

import itertools
import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from vidgen.data.layouts import words_of
from vidgen.data.settings import ConditionSettings, DataSettings

_INPUT_WORDS = {"a", "source", "src", "input", "inputs", "before", "lq", "lr", "noisy", "gray", "grey"}
_TARGET_WORDS = {"b", "target", "targets", "output", "outputs", "after", "hq", "hr", "clean", "color", "gt"}
_NAMES_OF_ROLES = ("target", "labels", "instances", "edges", "lines", "sketch", "style")


def find_pair(names: Sequence[str]) -> tuple[str, str] | None:
    """Return the input and the target among some names, if just two differ in nothing but the words for these roles."""
    pairs = [(first, second) for first, second in itertools.permutations(names, 2) if _is_pair(first, second)]
    return pairs[0] if len(pairs) == 1 else None


def names_a_role(source: str, target: str) -> bool:
    """Tell whether one of two names says that it is an input, or the other that it is a target."""
    of_source, of_target = (set(words_of(name.partition("/")[0])) for name in (source, target))
    return bool(of_source & _INPUT_WORDS or of_target & {"target", "targets"})


def _is_pair(first: str, second: str) -> bool:
    own, other = (set(words_of(name.partition("/")[0])) for name in (first, second))
    only_first, only_second = own - other, other - own
    return bool(only_first and only_second) and only_first <= _INPUT_WORDS and only_second <= _TARGET_WORDS


def settings_of_pair(source: Path, target: Path) -> DataSettings:
    """Return the data set in which one clip, or folder of clips, is the input for another."""
    source, target = (Path(os.path.abspath(path)) if path.name in ("", "..") else path for path in (source, target))
    folder = os.path.abspath(source)
    with suppress(ValueError):  # on Windows, there is no relative path to another drive
        folder = Path(os.path.relpath(source.parent.resolve() / source.name, target.parent.resolve())).as_posix()
    name = f"./{folder}" if folder in _NAMES_OF_ROLES else folder
    return DataSettings(root=target.parent, target=target.name, condition=ConditionSettings(pictures=(name,)))
