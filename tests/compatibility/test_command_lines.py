"""The documented command lines of each release end as they did, and write results of the same kind and length."""

import pytest

from tests.compatibility.command_lines import recorded, result_of
from tests.project.test_examples import provide_downloads, workshop  # noqa: F401

CHANGED = {
    "vidgen animate lake.jpg -o lake.mp4 --loop": "--method patch --fps 12",
    "vidgen animate lake.jpg --loop": "--method patch --fps 12",
    "vidgen animate clip.mp4 -o loop.mp4 --loop": "--method patch",
}
"""Lines whose meaning has changed, with what docs/upgrading.md says to add for the earlier one."""


@pytest.mark.long
@pytest.mark.parametrize("entry", recorded(), ids=lambda entry: f"{entry['release']} {entry['line']}")
def test_a_line_of_an_earlier_release_means_the_same(entry, workshop, request):  # noqa: F811
    provide_downloads([entry["line"]], request)
    result = result_of(f"{entry['line']} {CHANGED.get(entry['line'], '')}", workshop)
    assert result["exit"] == entry["exit"]
    assert {name: result["written"].get(name) for name in entry["written"]} == entry["written"]
