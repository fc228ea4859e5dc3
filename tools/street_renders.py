"""Render annotated stills of streets in all weathers, for `street_head.py --renders`.

    python tools/label_roads.py ROADS -o data/roads
    python tools/street_renders.py data/roads/train -o data/renders

The layouts are those of the labeled shots, and of procedural streets, whose outlines are exact.
"""

from __future__ import annotations

import argparse
import itertools
import json
from pathlib import Path

from vidgen import cli
from vidgen.data.street import Street, write_clip
from vidgen.labeling.street.shots import TABLE_FILE
from vidgen.media.sampling import spread_over

SIZE = (432, 768)
WEATHERS = ("none", "sun", "rain", "none", "sun", "fog:0.5", "snow")
LIGHTS = ("day", "overcast", "dusk", "day", "overcast", "night")
"""The two lengths have no common divisor, so all combinations occur."""


def main() -> int:
    """Write OUT/annotations, with a folder for each still."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shots", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--num-shots", type=int, default=28)
    parser.add_argument("--num-procedural", type=int, default=14)
    options = parser.parse_args()
    shots, out = options.shots.resolve(), options.out.resolve()

    layouts = [(shot, str(shots / TABLE_FILE)) for shot in spread_over(sorted(shots.glob("labels/*/")), options.num_shots)]
    for seed in range(options.num_procedural):
        write_clip(out / "procedural", Street(seed, *SIZE), 1, sequence=str(seed))
        layouts.append((out / "procedural" / "labels" / str(seed), "street"))

    jobs = []
    for seed, ((labels, table), weather, light) in enumerate(zip(layouts, itertools.cycle(WEATHERS), itertools.cycle(LIGHTS))):
        chosen = {"label_encoding": table, "weather": weather, "light": light, "seed": seed, "end": "1f"}
        jobs.append({"input": str(labels), "output": f"{seed:03}.mp4", "options": chosen})
    (out / "list.json").write_text(json.dumps(jobs), encoding="utf-8")
    return cli.main(["translate", "street", f"--inputs={out}/list.json", f"--out={out}/videos", f"--annotations={out}/annotations"])


if __name__ == "__main__":
    raise SystemExit(main())
