"""Counts the findings of missing and wrong motion in filmed drives with label maps, for tools/benchmarks/sensitivity.py."""

from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

import numpy as np

from vidgen.evaluation import Report
from vidgen.media import labels
from vidgen.media.frames import open_source

NUM_FRAMES = 20
DRIVES = (
    *(("cityscapes_drives", name, 0, "cityscapes") for name in ("aachen0", "aachen2", "aachen4")),
    *(("camvid", "0016E5", first, "camvid") for first in (0, 30, 60)),
)
"""Folder, sequence, first frame and label table. The last of each folder chose no rule."""


def motion_rows(data: Path, inspect: Callable[..., Report]) -> Iterator[tuple[str, str]]:
    """Yield what was done to the drives, and in how many of them the motion is found to be off."""
    counts: Counter[str] = Counter()
    for folder, sequence, first, table_name in DRIVES:
        photos, maps = (f"{data / folder / kind / sequence}[{first}:{first + NUM_FRAMES}]" for kind in ("images", "labels"))
        table = labels.named(table_name)
        real = np.stack([frame.pixels for frame in open_source(photos)])
        classes = np.stack([table.read(frame) for frame in open_source(maps, kind="labels")])
        is_road = classes[..., None] == table.names.index("road")
        videos = {
            "as filmed": real,
            "the road stands still": np.where(is_road, real[:1], real),
            "all but the road stands still": np.where(is_road, real, real[:1]),
            "played backward": real[::-1],
        }
        for name, video in videos.items():
            counts[name] += any(finding.kind.endswith("_motion") for finding in inspect(video, source=maps).findings)
    for name, count in counts.items():
        yield name, f"{count} of {len(DRIVES)}"
