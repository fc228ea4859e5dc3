"""Fine-tune `street-hd` on a filmed drive, and compare it with the included model.

    python tools/benchmarks/bench_street_tuning.py data/camvid -o runs/tuning

The folder has images/ and labels/ of one drive. The run learns from its first half on one thread, which needs a core to itself.
Both models are measured on its last quarter. The frames in between are not used.
"""

import argparse
import shutil
from pathlib import Path

import numpy as np
from bench_streets import look_of, show
from street_scores import Measured, objects_found

import vidgen
from vidgen.evaluation.look import look_distance
from vidgen.media import images
from vidgen.media.frames import open_source

START = Path("street-hd")


def split(drive: Path, out: Path) -> None:
    """Copy the frames for training to train/, and those for the test to test/."""
    for kind in ("images", "labels"):
        files = sorted(file for file in (drive / kind).rglob("*") if file.is_file())
        for name, chosen in (("train", files[: len(files) // 2]), ("test", files[len(files) * 3 // 4 :])):
            (out / name / kind).mkdir(parents=True)
            for file in chosen:
                shutil.copyfile(file, out / name / kind / file.name)


def scores_of(video: Measured, real: Measured) -> dict[str, float]:
    """Compare generated frames with the filmed ones."""
    return {
        "look": look_distance(look_of([video.frames]), look_of([real.frames])),
        "mean error": float(np.abs(video.frames.astype(np.int16) - real.frames).mean()),
        "objects": objects_found(video, real),
        "warping": video.warping_error / real.warping_error,
    }


def main() -> None:
    """Print the table, and write the last frame of each row beside the filmed one."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("drive", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True, help="a new folder")
    parser.add_argument("--minutes", type=float, default=10, help="of the fine-tuning")
    parser.add_argument("--init", type=Path, default=START, help="the model to fine-tune")
    options = parser.parse_args()
    out, seconds = options.out, 60 * options.minutes
    if out.exists():
        parser.error(f"{out} exists already")
    split(options.drive, out)

    tuned = out / "fine-tuned"
    vidgen.train(out / "train", out=tuned, init=options.init, time_limit_seconds=seconds, threads=1)

    real = Measured(np.stack([frame.pixels for frame in open_source(out / "test/images")]))
    last_frames = [real.frames[-1]]
    for path in (options.init, tuned):
        frames = np.stack(list(vidgen.Model.load(path, threads=1).translate(out / "test/labels")))
        show(path.name, "held out", scores_of(Measured(frames), real))
        last_frames.append(frames[-1])
    images.write_png(out / "last_frames.png", np.hstack(last_frames))


if __name__ == "__main__":
    main()
