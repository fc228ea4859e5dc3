"""The fixture for real data, apart from `conftest`, so that tests can use it without torch."""

import os
from pathlib import Path

import pytest


@pytest.fixture(scope="session")
def data_root() -> Path:
    """Real clips, images and flow ground truth."""
    folder = Path(os.environ.get("VIDGEN_DATA", Path(__file__).resolve().parents[2] / "shared" / "data"))
    if not folder.is_dir():
        pytest.skip(f"{folder} is absent (set VIDGEN_DATA)")
    return folder
