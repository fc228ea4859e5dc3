"""The tests, and what they share."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[1] / "examples"))  # many tests draw their frames with its `toy_street`
