"""The published systems, one file each, with their configurations in `settings`. Adding a file registers a translator."""

import importlib
import logging
import os
import pkgutil
from functools import cache
from types import ModuleType

from vidgen.errors import ConfigError

log = logging.getLogger(__name__)

_SHARED = {"base", "settings", "cascade", "clip_cascade"}
"""Files and folders that are not translators."""


def _names() -> list[str]:
    return sorted(item.name for item in pkgutil.iter_modules(__path__) if item.name not in _SHARED)


@cache
def _imported(name: str) -> ModuleType | str:
    """A translator, or the reason why it cannot be imported: one broken file does not affect the rest."""
    try:
        return importlib.import_module(f"{__name__}.{name}")
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
        log.warning("translator %s cannot be imported (%s); other translators still work", name, reason)
        return reason


def available() -> dict[str, ModuleType]:
    """Name -> module of every translator that can be imported."""
    return {name: module for name in _names() if isinstance(module := _imported(name), ModuleType)}


def declarations() -> dict[str, ModuleType]:
    """Name -> module with a translator's declarations, `Config`, `inputs` and `pretrained`, without its networks.

    The module is a file in `vidgen.models.translators.settings`, which does not need torch, or else the translator itself.
    """
    apart = {item.name for item in pkgutil.iter_modules([os.path.join(path, "settings") for path in __path__])}
    found: dict[str, ModuleType] = {}
    for name in _names():
        if name in apart:
            found[name] = importlib.import_module(f"{__name__}.settings.{name}")
        elif isinstance(module := _imported(name), ModuleType):
            found[name] = module
    return found


def declared(kind: str, where: str = "model.kind") -> ModuleType:
    """The declarations of one translator.

    Raises:
        ConfigError: there is no such translator, or its file cannot be imported.
    """
    return declarations().get(kind) or find(kind, where)


def find(kind: str, where: str = "model.kind") -> ModuleType:
    """The module of one translator. The others are not imported, which would delay the first frame.

    Raises:
        ConfigError: there is no such translator, or its file cannot be imported.
    """
    if kind not in _names():
        raise ConfigError(f"{where}: {kind!r} is not a translator; known are {', '.join(available())}")
    if isinstance(module := _imported(kind), str):
        raise ConfigError(f"{where}: {kind} cannot be imported here ({module})")
    return module
