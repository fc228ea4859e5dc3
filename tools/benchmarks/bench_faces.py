"""CPU seconds a frame of `vidgen edit --blur faces` on one thread, without imports. The results stay in a new folder.

python tools/benchmarks/bench_faces.py FOLDER 'town.mp4[0:30]' ...
"""

from __future__ import annotations

import argparse
import shutil
import time
from pathlib import Path

import vidgen
from vidgen.media.paths import split_cut
from vidgen.weights import hub


def main() -> None:
    """Blur a copy of each clip, so that no kept label maps are used."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("clips", nargs="+")
    options = parser.parse_args()
    options.folder.mkdir(parents=True)
    hub.load(hub.OWL_VIT)
    for number, clip in enumerate(options.clips):
        file = split_cut(clip)[0]
        copy = shutil.copyfile(file, options.folder / f"{number}-{Path(file).name}")
        started = time.process_time()
        result = vidgen.edit(f"{copy}{clip.removeprefix(file)}", blur="faces", device="cpu", threads=1)
        print(f"{result['output']}: {(time.process_time() - started) / result['frames']:.2f} s a frame")


if __name__ == "__main__":
    main()
