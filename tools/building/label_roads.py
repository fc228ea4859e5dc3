"""Label dash-camera clips, for the training of vid2vid/street_enhancer.

    python tools/building/label_roads.py ROADS -o data/roads

Shots from all over each clip in ROADS and its folders are labeled in the classes of the model `street`. Every third clip goes to
held_out/, and the others to train/.
"""

import argparse
from pathlib import Path

import vidgen
from vidgen.labeling.street import StreetLabeler
from vidgen.labeling.street.shots import write_shots
from vidgen.media.frames import open_source


def main() -> None:
    """Write the data set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("roads", type=Path)
    parser.add_argument("camvid", type=Path, nargs="?", help="has no effect")
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--shots", type=int, default=3, help="of each clip")
    parser.add_argument("--frames", type=int, default=5, help="of each shot")
    parser.add_argument("--photos", type=Path, nargs="+", default=[], help="stills to add to train/")
    options = parser.parse_args()
    clips, labeler, table = sorted(options.roads.rglob("*.mp4")), StreetLabeler(), vidgen.load("street").table
    held_out = clips[1::3]
    for split, chosen in (("train", [clip for clip in clips if clip not in held_out] + options.photos), ("held_out", held_out)):
        if chosen:
            print(f"{split}: {', '.join(clip.stem for clip in chosen)}", flush=True)
            sources, num_shots = [open_source(clip) for clip in chosen], options.shots * len(chosen)
            write_shots(sources, labeler, table, options.out / split, num_shots=num_shots, shot_frames=options.frames)


if __name__ == "__main__":
    main()
