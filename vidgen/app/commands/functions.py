"""Commands as Python functions."""

from typing import Any

from vidgen.system.tasks import Task


def call(kind: type[Task], /, **options: Any) -> dict[str, Any]:
    """Run a command with the given options."""
    from vidgen.app.jobs.driver import run

    result: dict[str, Any] = run(kind(**options))
    return result
