"""`docs/credits.md` says where every image, clip and model of the project comes from."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.conftest import REPOSITORY

NUM_SNIFFED_BYTES = 8000
"""As git does: a file is binary if it has a zero byte among so many."""


@pytest.fixture(scope="module")
def tracked() -> list[str]:
    """The paths of the project's files."""
    if shutil.which("git") is None or not (REPOSITORY / ".git").exists():
        pytest.skip("not a git checkout")
    listed = subprocess.run(["git", "ls-files", "-z"], cwd=REPOSITORY, capture_output=True, encoding="utf-8", check=True)
    return [name for name in listed.stdout.split("\0") if (REPOSITORY / name).is_file()]


def credited() -> list[str]:
    """The files and folders in the first column of the rows that give a source and a license."""
    page = (REPOSITORY / "docs" / "credits.md").read_text(encoding="utf-8")
    cells = re.findall(r"(?m)^\| (`[^|]+) \| [^|]+ \| [^|]+ \|$", page)
    return [entry for cell in cells for entry in re.findall(r"`([^`]+)`", cell)]


def covers(entry: str, name: str) -> bool:
    return name.startswith(entry) if entry.endswith("/") else name == entry


def is_media_or_model(path: Path) -> bool:
    """Told by the content, so that no new format slips through."""
    with path.open("rb") as file:
        return path.suffix == ".svg" or b"\0" in file.read(NUM_SNIFFED_BYTES)


def test_every_image_clip_and_model_is_credited(tracked: list[str]) -> None:
    entries = credited()
    found = [name for name in tracked if is_media_or_model(REPOSITORY / name)]
    assert {Path(name).suffix for name in found} >= {".jpg", ".mp4", ".png", ".safetensors", ".webp"}
    missing = [name for name in found if not any(covers(entry, name) for entry in entries)]
    assert missing == [], "add their source and license to docs/credits.md"


def test_everything_that_is_credited_exists(tracked: list[str]) -> None:
    assert [entry for entry in credited() if not any(covers(entry, name) for name in tracked)] == []
