"""The index of the tools."""

import re

from tests.conftest import REPOSITORY

TOOLS = REPOSITORY / "tools"
GROUPS = ("benchmarks", "building", "stress")


def test_the_readme_has_one_row_for_each_tool() -> None:
    loose = [path for path in TOOLS.glob("[!._]*") if path.name not in (*GROUPS, "README.md")]
    tools = [path.name for path in loose] + [path.name for group in GROUPS for path in (TOOLS / group).glob("*.py")]
    rows = re.findall(r"(?m)^\| `(?:\.\./)?([\w.-]+)/?` \|", (TOOLS / "README.md").read_text(encoding="utf-8"))
    assert sorted(rows) == sorted(tools)
