"""The index of the tools."""

from __future__ import annotations

import re

from tests.conftest import REPOSITORY


def test_the_readme_has_one_row_for_each_tool() -> None:
    folder = REPOSITORY / "tools"
    tools = [path.name for path in folder.glob("[!._]*") if path.suffix in ("", ".py", ".sh")]
    rows = re.findall(r"(?m)^\| `([\w.-]+)/?` \|", (folder / "README.md").read_text(encoding="utf-8"))
    assert sorted(rows) == sorted(tools)
