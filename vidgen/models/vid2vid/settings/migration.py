"""Reads the generator's section of files up to 0.4, in which four kinds shared all keys, and two flags chose further ones."""

from collections.abc import Mapping
from typing import Any

from vidgen.models.vid2vid.settings.base import GeneratorSettings

_FLAGS = {"ego_motion": "driving", "layered": "layered"}
_SHARED_KINDS = ("published", "compact", "enhancer", "canvas")
_IGNORED_KEYS = {
    *("size", "num_levels", "width", "lean", "min_generated", "motion_epochs"),
    *("base_channels", "num_downsamplings", "num_blocks", "num_local_blocks", "norm", "upsampling"),
}
"""A kind that lacks one of these has always ignored its value."""
_RULES = {
    "max_generated": 0.25,
    "anchor_frames": 1,
    "anchor_forgets": False,
    "past_tolerance": None,
    "past_enlargement": None,
    "moving_noise": False,
}
"""Likewise, but the layered generator has refused all but these defaults."""
_DEFAULTS = _RULES | {
    **dict.fromkeys(("textures", "plain", *_FLAGS), False),
    "num_references": 0,
    "num_footage_frames": 0,
    "num_scales": 1,
    "flow": "learned",
    "foreground_labels": (),
}


def kind_of(section: Any) -> str:
    """Return the kind of a generator's settings, or of the plain data that they are read from."""
    if not isinstance(section, Mapping):
        return str(getattr(section, "kind", "published"))
    kind = _stated_kind(section)
    return next((flagged for flag, flagged in _FLAGS.items() if kind == "compact" and section.get(flag) is True), kind)


def migrated(settings: type[GeneratorSettings], section: Any) -> Any:
    """Return a section with its kind, and without the keys that never had an effect on that kind."""
    if not isinstance(section, Mapping):
        return section
    kind, was_shared = kind_of(section), _stated_kind(section) in _SHARED_KINDS
    values = {key: tuple(value) if isinstance(value, list) else value for key, value in section.items()}  # strict mode wants tuples

    def is_idle(key: str, value: Any) -> bool:
        if _FLAGS.get(key) == kind:
            return value is True
        if key in settings.model_fields or not was_shared:
            return False
        return key in _IGNORED_KEYS or (key in _RULES and kind != "layered") or (key in _DEFAULTS and value == _DEFAULTS[key])

    return {key: value for key, value in values.items() if not is_idle(key, value)} | {"kind": kind}


def _stated_kind(section: Mapping[str, Any]) -> str:
    return str(section.get("kind", "compact" if section.get("size") else "published"))
