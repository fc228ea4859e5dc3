"""Render annotated stills of procedural streets in all weathers, for `street_head.py`.

python tools/building/street_renders.py -o data/renders
"""

import argparse
import itertools
import json
from pathlib import Path

import numpy as np

from vidgen.app import cli
from vidgen.data.drives import Drive, DriveFrame
from vidgen.labeling.street.classes import PEOPLE
from vidgen.labeling.street.shots import TABLE_FILE
from vidgen.media import images
from vidgen.media.sampling import spread_over

SIZE = (432, 768)
WEATHERS = ("none", "sun", "rain", "none", "sun", "fog:0.5", "snow")
LIGHTS = ("day", "overcast", "dusk", "day", "overcast", "night")
"""The two lengths have no common divisor, so all combinations occur."""
ROADS = ("town", "junctions", "town", "bends", "junctions")
CANDIDATE_FRAMES = range(0, 400, 50)


def layout(seed: int) -> DriveFrame:
    """Choose the frame of a random drive that shows the most of people, who are rare."""
    random = np.random.default_rng(seed)
    drive = Drive(
        seed,
        road=ROADS[seed % len(ROADS)],
        traffic=random.choice(["light", "normal"]),
        side=random.choice(["left", "right"]),
        size=SIZE,
        height_m=random.uniform(1.2, 1.7),
        pitch=random.uniform(-0.05, 0.05),
        focal_length=random.uniform(0.7, 1.2),
    )
    frames = (next(drive.frames(1, start)) for start in CANDIDATE_FRAMES)
    return max(frames, key=lambda frame: np.isin(frame.labels, PEOPLE).sum())


def main() -> int:
    """Write OUT/annotations, with a folder for each still."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("shots", type=Path, nargs="?", help="a split of label_roads.py, for further layouts")
    parser.add_argument("--num-shots", type=int, default=28)
    parser.add_argument("--num-procedural", type=int, default=len(WEATHERS) * len(LIGHTS))
    options = parser.parse_args()
    out = options.out.resolve()

    layouts = []
    for seed in range(options.num_procedural):
        frame = layout(seed)
        labels, instances = (out / kind / f"{seed:03}" for kind in ("labels", "instances"))
        images.write_png(labels / "0.png", frame.labels)
        images.write_png(instances / "0.png", frame.instances)
        layouts.append(({"input": str(labels), "instances": str(instances)}, "cityscapes_lanes"))
    if options.shots:
        shots = options.shots.resolve()
        for shot in spread_over(sorted(shots.glob("labels/*/")), options.num_shots):
            layouts.append(({"input": str(shot)}, str(shots / TABLE_FILE)))

    jobs = []
    for seed, ((inputs, table), weather, light) in enumerate(zip(layouts, itertools.cycle(WEATHERS), itertools.cycle(LIGHTS))):
        chosen = {"label_encoding": table, "weather": weather, "light": light, "seed": seed, "end": "1f"}
        jobs.append({**inputs, "output": f"{seed:03}.mp4", "options": chosen})
    (out / "list.json").write_text(json.dumps(jobs), encoding="utf-8")
    return cli.main(["translate", "street", f"--inputs={out}/list.json", f"--out={out}/videos", f"--annotations={out}/annotations"])


if __name__ == "__main__":
    raise SystemExit(main())
