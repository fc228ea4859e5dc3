"""Measure the CPU time and the memory with which photos get fog, including their labeling, on one thread.

    python tools/benchmarks/bench_photos.py DATA/weather/clear_day/images --num-photos 1000

The photos are repeated as often as needed. A first run of one photo loads the networks, and is not counted.
"""

import argparse
import itertools
import os
import resource
import shutil
import tempfile
import time
from pathlib import Path

from vidgen.app import cli


def main() -> None:
    """Print the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--num-photos", type=int, default=6)
    parser.add_argument("--as-drives", action="store_true", help="give each photo as an input, for releases without --photos")
    options = parser.parse_args()
    photos = itertools.cycle(sorted(options.folder.iterdir()))
    for count in (1, options.num_photos):
        with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryDirectory() as out:
            numbered = enumerate(itertools.islice(photos, count))
            files = [shutil.copy(photo, os.path.join(folder, f"{number}{photo.suffix}")) for number, photo in numbered]
            inputs, began = files if options.as_drives else [folder, "--photos"], time.process_time()
            assert cli.main(["-q", "translate", "street", *inputs, "--weather", "fog", "--threads", "1", "-o", f"{out}/fog/"]) == 0
            seconds = (time.process_time() - began) / count
        print(f"peak memory after {count}: {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024} MB")
    print(f"{seconds:.2f} CPU seconds a photo")


if __name__ == "__main__":
    main()
