"""Label dash-camera clips, for the training of vid2vid/street_canvas.

    python tools/label_roads.py ROADS -o data/roads

Of each clip in ROADS and its folders, the 30 frames that change most are labeled as `vidgen label --street` would. The result has
train/, and held_out/ if there is a clip named 0050.
"""

from __future__ import annotations

import argparse
import itertools
from pathlib import Path

import numpy as np

from vidgen import durable
from vidgen.imaging.conditions import resize_image
from vidgen.labeling.street import TABLE, StreetLabeler, find_fixed
from vidgen.media import images
from vidgen.media.frames import open_source

SIZE, NUM_FRAMES, NUM_STILLS, HELD_OUT = (432, 768), 30, 6, "0050"


def liveliest(frames: list[np.ndarray]) -> list[np.ndarray]:
    """The `NUM_FRAMES` consecutive frames that change most."""
    if len(frames) <= NUM_FRAMES:
        return frames
    changes = [np.abs(now[::8, ::8].astype(int) - before[::8, ::8]).mean() for before, now in itertools.pairwise(frames)]
    first = int(np.convolve(changes, np.ones(NUM_FRAMES - 1), "valid").argmax())
    return frames[first : first + NUM_FRAMES]


def label_clip(clip: Path, labeler: StreetLabeler, out: Path) -> None:
    """Write a sequence of the data set."""
    frames = [resize_image(frame.pixels[: frame.pixels.shape[1] * 9 // 16], SIZE) for frame in open_source(clip)]
    stills = frames[:: max(1, len(frames) // NUM_STILLS)]
    fixed = find_fixed(stills, [labeler.still(still) for still in stills])
    chosen = liveliest(frames)
    for index, (frame, labels) in enumerate(zip(chosen, labeler.video(chosen, fixed), strict=True)):
        for kind, pixels in (("images", frame), ("labels", labels.classes), ("instances", labels.instance_ids())):
            images.write_png(out / kind / clip.stem / f"{index:05}.png", pixels)
    durable.write_json(out / "labels.table.json", TABLE.to_dict())


def main() -> None:
    """Write the data set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("roads", type=Path)
    parser.add_argument("camvid", type=Path, nargs="?", help="has no effect: the included labeler has learned from CamVid")
    parser.add_argument("-o", "--out", type=Path, required=True)
    options = parser.parse_args()
    clips, labeler = sorted(options.roads.rglob("*.mp4")), StreetLabeler()
    for number, clip in enumerate(clips, 1):
        label_clip(clip, labeler, options.out / ("held_out" if clip.stem == HELD_OUT else "train"))
        print(f"\r{number} of {len(clips)}", end="", flush=True)


if __name__ == "__main__":
    main()
