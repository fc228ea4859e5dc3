"""Errors in the words of the page, which has fields and buttons instead of parameters and flags."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vidgen.app.studio.projects import Project
from vidgen.errors import VidgenError

_SCRATCH_FOLDER = re.compile(r"\.scratch\.[\w-]+\.part[/\\]")
_REFUSED_VALUE = re.compile(r"`(?P<name>\w+)` (?P<value>.*?): (?:Input|String|List|Tuple|Value|Dictionary) should (?P<rule>.*)")
"""How a task reports what pydantic has refused."""
_OPTION_IN_HINT = re.compile(r"(?<![\w-])--?[a-z]|`allow_|`set`|\w=\w")
_PARAMETER = re.compile(r"`(\w+)`")
_MAX_SHOWN = 40


def describe_failure(error: Exception, folder: Path | None = None) -> str:
    """An error as shown on the page, without the projects' `folder`, and with its hint unless that needs an option."""
    text = str(error) or type(error).__name__
    if refused := _REFUSED_VALUE.match(text):
        return _refusal(**refused.groupdict())
    if (hint := _hint_of(error)) and not _OPTION_IN_HINT.search(hint):
        text = f"{text} ({hint})"
    text = _PARAMETER.sub(lambda found: found[1].replace("_", " "), text)
    text = _SCRATCH_FOLDER.sub("", text)
    if folder is not None:
        for name in set(re.findall(rf"{re.escape(str(folder))}[/\\]([a-z0-9-]+)[/\\]", text)):
            text = Project(folder / name).with_given_names(text)
    return text


def is_refused_loss(error: Exception) -> bool:
    """Tell whether the work would go on if the user accepted that its result lacks something of the source."""
    return bool(re.search("allow[-_]loss", _hint_of(error)))


def describe_invalid(fault: Mapping[str, Any]) -> str:
    """One of pydantic's errors about a request."""
    name = next((part for part in reversed(fault["loc"][1:]) if isinstance(part, str)), "the request")
    _, is_rule, rule = fault["msg"].partition(" should ")
    if fault["type"] == "value_error":
        return fault["msg"].removeprefix("Value error, ")
    if is_rule:
        return _refusal(name, str(fault["input"]), rule)
    reason = {"missing": "is missing", "extra_forbidden": "is unknown; reload the page"}.get(fault["type"], "cannot be read")
    return f"{_title(name)} {reason}."


def _refusal(name: str, value: str, rule: str) -> str:
    if rule.startswith("match pattern"):
        return f"{_title(name)} cannot be “{value[:_MAX_SHOWN]}”."
    rule = re.sub(", (got|unable|not) .*| after validation", "", rule)
    rule = rule.replace("greater than or equal to", "at least").replace("less than or equal to", "at most")
    rule = rule.replace("valid integer", "whole number").replace("valid ", "")
    return f"{_title(name)} must {rule}" + (f", not {value}." if rule.startswith("be ") and 0 < len(value) <= _MAX_SHOWN else ".")


def _title(name: str) -> str:
    return name[:_MAX_SHOWN].replace("_", " ").capitalize()


def _hint_of(error: Exception) -> str:
    return (error.hint or "") if isinstance(error, VidgenError) else ""
