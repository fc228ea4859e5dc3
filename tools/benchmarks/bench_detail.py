"""Upscaling and real camera noise: `vidgen train` against plain filters, on scenes that it did not learn from.

    python tools/benchmarks/bench_detail.py DATA -o out/detail
    python tools/benchmarks/bench_detail.py DATA -o out/detail --scenes tuning --parts texture --seeds 1 --seconds 60

DATA holds davis/NAME/clip.mp4, and PolyU's crops in noise/noisy and noise/clean. Each training has one thread and so many CPU
seconds, which include its start. Finished trainings and scores are used again, so an interrupted benchmark continues.
The ablations all start from the model of the pixel loss, and learn texture for a third of that time.
Each scene gets a sheet of eight consecutive crops, in rows: input, pixel loss, the first row with texture, and target.
"""

import argparse
import functools
import itertools
import json
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tools.benchmarks.bench_paired import train_for, write_sheet
from tools.benchmarks.paired_tasks import score, write_frames
from vidgen.evaluation.look import look_distance, look_tokens
from vidgen.inference.model import Model
from vidgen.media.frames import open_source
from vidgen.media.images import read_image
from vidgen.media.imaging.conditions import resize_image

UPSCALE, LARGE_SIZE, SMALL_SIZE = 4, (480, 848), (120, 212)
TRAINING_CLIPS, NUM_TRAINING_FRAMES = ("camel", "drift-straight", "horsejump-high"), 48
TEST_CLIPS = {"tuning": ("cows", "kite-surf", "scooter-black"), "judged": ("bmx-trees", "car-shadow", "dog", "parkour")}
NUM_TEST_FRAMES, SCORED_FRAMES, LOOK_STRIDE = 20, slice(12, 20), 2
NOISE_SCENES = {
    "tuning": (("fruit", "desk", "reciever"), ("chair", "circuit")),
    "judged": (("fruit", "desk", "reciever", "chair", "circuit"), ("bicycle", "plug", "toy")),
}
"""Those for the training, and those for the test."""
NLMEANS_STRENGTHS = (2, 3, 4, 6)
ABLATIONS = {
    "texture added to the pixel loss": (),
    "without the temporal discriminator": ("model.generator.temporal_gan_weight=0",),
    "without the image discriminator": ("model.generator.image_gan_weight=0",),
}
ABLATION_SHARE = 1 / 3
PARTS = ("pixel", "texture", "ablations", "noise")

Enlarge = Callable[[np.ndarray], np.ndarray]
"""Makes a large clip of a small one, uint8 [T,H,W,3] both."""


@dataclass(frozen=True)
class Bench:
    """The options that all parts share."""

    data: Path
    out: Path
    scenes: str
    seconds: float
    sets: Sequence[str]

    def frames(self, clip: str, count: int) -> np.ndarray:
        """Return the first frames of a clip of DAVIS, cropped to the large size."""
        source = open_source(self.data / "davis" / clip / "clip.mp4")
        return np.stack([frame.pixels[: LARGE_SIZE[0], : LARGE_SIZE[1]] for frame in itertools.islice(source, count)])

    def trained(self, name: str, pairs: Path, sets: Sequence[str] = (), *, texture: bool = False, share: float = 1.0) -> Path:
        """Train a model for a share of the seconds, unless that is done, and return its run."""
        run = self.out / f"{name}-{self.seconds:g}s"
        if not (run / "comparison.png").exists():
            train_for(share * self.seconds, pairs, run, [*sets, *self.sets], texture=texture)
        return run


# --- upscaling --------------------------------------------------------------------------------------------------------------


def reduced(frames: np.ndarray) -> np.ndarray:
    """Average tiles of 4x4 pixels."""
    return np.stack([resize_image(frame, SMALL_SIZE) for frame in frames])


def lanczos(frames: np.ndarray) -> np.ndarray:
    """Enlarge with OpenCV's Lanczos filter."""
    return np.stack([cv2.resize(frame, LARGE_SIZE[::-1], interpolation=cv2.INTER_LANCZOS4) for frame in frames])


def upscaling_pairs(bench: Bench) -> Path:
    """Write the training pairs, unless they exist."""
    pairs, draft = bench.out / "pairs", bench.out / "unfinished-pairs"
    if not pairs.exists():
        for clip in TRAINING_CLIPS:
            frames = bench.frames(clip, NUM_TRAINING_FRAMES)
            write_frames(draft / "train_A" / clip, reduced(frames))
            write_frames(draft / "train_B" / clip, frames)
        draft.rename(pairs)
    return pairs


def upscaler(run: Path) -> Enlarge:
    """Return a model as a function."""
    model = Model.load(run, threads=1)
    return lambda frames: np.stack(list(model.translate(frames)))


def scores_of(bench: Bench, name: str, enlarge: Enlarge) -> np.ndarray:
    """Return the PSNR, the flicker and the look distance, as means over the test clips."""
    file = bench.out / bench.scenes / f"{name}-{bench.seconds:g}s.json"
    if not file.exists():
        by_clip = {}
        for clip in TEST_CLIPS[bench.scenes]:
            targets = bench.frames(clip, NUM_TEST_FRAMES)
            results, targets = enlarge(reduced(targets))[SCORED_FRAMES], targets[SCORED_FRAMES]
            scores = score(results, targets)
            look = look_distance(look_tokens(results[::LOOK_STRIDE]), _real_tokens(bench, clip))
            by_clip[clip] = [scores.psnr, scores.flicker, look]
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps(by_clip))
    return np.mean(list(json.loads(file.read_text()).values()), axis=0)


@functools.cache
def _real_tokens(bench: Bench, clip: str) -> torch.Tensor:
    return look_tokens(bench.frames(clip, NUM_TEST_FRAMES)[SCORED_FRAMES][::LOOK_STRIDE])


def upscaling_rows(bench: Bench, parts: Sequence[str], num_seeds: int) -> Iterator[str]:
    """Yield the table of upscaling. A row with several seeds has their mean and their range."""

    def row(title: str, *of_seeds: np.ndarray) -> str:
        cells = [
            f"{values.mean():.2f}" + (f" ({values.min():.2f} to {values.max():.2f})" if len(values) > 1 else "")
            for values in np.transpose(of_seeds)
        ]
        return f"| {' | '.join([title, *cells])} |"

    def textured(title: str, sets: Sequence[str] = (), share: float = 1.0) -> str:
        of_seeds = []
        for seed in range(num_seeds):
            name = f"{title.replace(' ', '-')}-{seed}"
            run = bench.trained(name, pairs, [*sets, f"train.seed={seed}"], texture=True, share=share)
            of_seeds.append(scores_of(bench, name, upscaler(run)))
            write_sheets(bench, pixel, run)
        return row(title, *of_seeds)

    yield "| four times as large | PSNR | flicker | look distance |\n|---|---|---|---|"
    yield row("Lanczos", scores_of(bench, "lanczos", lanczos))
    pairs = upscaling_pairs(bench)
    pixel = bench.trained("pixel", pairs)
    yield row("pixel loss", scores_of(bench, "pixel", upscaler(pixel)))
    if "texture" in parts:
        yield textured("texture")
    if "ablations" in parts:
        yield from (textured(title, [f"train.init={pixel}", *sets], ABLATION_SHARE) for title, sets in ABLATIONS.items())


def write_sheets(bench: Bench, pixel: Path, texture: Path) -> None:
    """Draw the crops of each test clip that has none yet."""
    for clip in TEST_CLIPS[bench.scenes]:
        sheet = bench.out / bench.scenes / f"{clip}-{bench.seconds:g}s.png"
        if not sheet.exists():
            targets = bench.frames(clip, NUM_TEST_FRAMES)
            small = reduced(targets)
            given = small.repeat(UPSCALE, axis=1).repeat(UPSCALE, axis=2)
            results = {"pixel loss": upscaler(pixel)(small), "texture": upscaler(texture)(small)}
            write_sheet(sheet, {"input": given, **results, "target": targets})


# --- real camera noise ------------------------------------------------------------------------------------------------------


def nlmeans(stills: np.ndarray, strength: float) -> np.ndarray:
    """Apply FFmpeg's filter to uint8 [N,H,W,3], at full color resolution."""
    raw = ["-f", "rawvideo", "-pix_fmt", "rgb24"]
    reading = [*raw, "-s", f"{stills.shape[2]}x{stills.shape[1]}", "-i", "-"]
    command = ["ffmpeg", "-v", "error", "-filter_threads", "1", *reading, "-vf", f"format=gbrp,nlmeans=s={strength}", *raw, "-"]
    done = subprocess.run(command, input=stills.tobytes(), capture_output=True, check=True)
    return np.frombuffer(done.stdout, np.uint8).reshape(stills.shape)


def noise_rows(bench: Bench) -> Iterator[str]:
    """Yield the table of real camera noise, with the mean PSNR of the test stills."""

    def stills_of(side: str, scenes: Sequence[str]) -> list[Path]:
        return [file for file in sorted((bench.data / "noise" / side).iterdir()) if file.name.split("_")[1] in scenes]

    def psnr(results: Sequence[np.ndarray] | np.ndarray) -> float:
        return float(np.mean([cv2.PSNR(result, target) for result, target in zip(results, clean, strict=True)]))

    training, test = NOISE_SCENES[bench.scenes]
    pairs = bench.out / bench.scenes / "noise"
    for side in ("noisy", "clean"):
        (pairs / side).mkdir(parents=True, exist_ok=True)
        for file in stills_of(side, training):
            shutil.copyfile(file, pairs / side / file.name)
    noisy, clean = (np.stack([read_image(file) for file in stills_of(side, test)]) for side in ("noisy", "clean"))

    yield f"| real camera noise | PSNR |\n|---|---|\n| input | {psnr(noisy):.2f} |"
    best, strength = max((psnr(nlmeans(noisy, strength)), strength) for strength in NLMEANS_STRENGTHS)
    yield f"| nlmeans, at its best strength ({strength}) | {best:.2f} |"
    model = Model.load(bench.trained(f"noise-{bench.scenes}", pairs), threads=1)
    yield f"| vidgen | {psnr([next(iter(model.translate(still[None]))) for still in noisy]):.2f} |"


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--scenes", choices=TEST_CLIPS, default="judged")
    parser.add_argument("--parts", choices=PARTS, nargs="+", default=PARTS)
    parser.add_argument("--seconds", type=float, default=180, help="CPU time of each training")
    parser.add_argument("--seeds", type=int, default=3, help="trainings of each row with texture")
    parser.add_argument("--set", action="append", default=[], help="a change to vidgen's configuration")
    options = parser.parse_args()
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    bench = Bench(options.data, options.out, options.scenes, options.seconds, tuple(options.set))

    if set(options.parts) - {"noise"}:
        for line in upscaling_rows(bench, options.parts, options.seeds):
            print(line, flush=True)
        print()
    if "noise" in options.parts:
        for line in noise_rows(bench):
            print(line, flush=True)


if __name__ == "__main__":
    main()
