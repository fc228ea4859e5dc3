"""Notices a user's own module that hides the package `flow`, which is installed with vidgen."""

import importlib.util
import os


def describe_hidden_flow() -> str | None:
    """Say which file Python would import in place of our package `flow`; None if it finds ours. Nothing is imported."""
    try:
        spec = importlib.util.find_spec("flow")
    except ValueError:  # a module that was made at run time
        return None
    if spec is None or spec.origin is None:
        return None
    folders = spec.submodule_search_locations or []
    if any(map(_is_ours, folders)):
        return None
    return f"{folders[0] if folders else spec.origin} hides the package 'flow', which vidgen needs; rename or remove it"


def variables_for_child() -> dict[str, str]:
    """Return the variables that keep `python -m vidgen` from importing a `flow` of the user's from the working folder."""
    has_other = os.path.isfile("flow.py") or (os.path.isfile("flow/__init__.py") and not _is_ours("flow"))
    return {"PYTHONSAFEPATH": "1"} if has_other else {}


def _is_ours(package: str) -> bool:
    return os.path.isfile(os.path.join(package, "weights", "network.safetensors"))
