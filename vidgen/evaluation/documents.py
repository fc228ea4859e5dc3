"""Reads the JSON files of scores and of studies, with errors that name the first key that is wrong."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import BaseModel, ValidationError

from vidgen.errors import InputError
from vidgen.media import paths
from vidgen.system import file_types


def json_files_below(folder: Path) -> list[Path]:
    """List the visible JSON files below a folder, in natural order."""
    files = (file for file in folder.rglob("*.json") if file.is_file())
    visible = (file for file in files if not any(part.startswith(".") for part in file.relative_to(folder).parts))
    return sorted(visible, key=paths.natural_key)


def read_json(path: Path, max_bytes: int, expected: str) -> Any:
    """Parse a file; `expected` says what it should hold."""
    content = paths.read_bounded(path, max_bytes)
    try:
        return json.loads(content)
    except (ValueError, RecursionError) as error:
        kind = file_types.other_kind(path, "a JSON file") or f"not valid JSON ({error})"
        raise InputError(f"{paths.display(path)}: is {kind}; expected {expected}") from error


def check_version(document: Mapping[str, Any], known: int, where: str) -> None:
    """Refuse another `schema_version` than the known one."""
    version = document.get("schema_version")
    if version != known or isinstance(version, bool):
        raise InputError(f"{where}: schema_version: got {str(version)[:40]!r}, but this version reads {known}")


def validated[Model: BaseModel](model: type[Model], document: Mapping[str, Any], complaint: str, whole: str = "") -> Model:
    """Check all values of a document; an error begins with the `complaint`, and names a key or else the `whole`."""
    try:
        return model.model_validate(document)
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        parts = complaint, ".".join(map(str, first["loc"]))[:200] or whole, first["msg"].removeprefix("Value error, ")
        raise InputError(": ".join(filter(None, parts))) from error
    except (OverflowError, RecursionError) as error:
        raise InputError(f"{complaint}: {error}") from error
