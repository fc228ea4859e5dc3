"""Measures `vidgen animate` on clips: new video, new layouts, loops, and photos that move like them.

    python tools/benchmarks/bench_clips.py textures fire.mp4 lake.mp4 --out bench     # fast, patch and a cross-fade
    python tools/benchmarks/bench_clips.py layouts fish/input.mp4 --out bench         # beside the other videos of that folder
    python tools/benchmarks/bench_clips.py loops walk.mp4 --out bench
    python tools/benchmarks/bench_clips.py photos hearth.jpg --like fire.mp4 --out bench
    python tools/benchmarks/bench_clips.py memory fire.mp4 --out bench

It prints a table, and writes a sheet per result: a frame of the clip and three consecutive frames of the result at full size, with
slices through time. Trained models stay in vidgen's cache, and are used again. Seconds are CPU seconds.
"""

import argparse
import re
import resource
import time
import zlib
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
import torch

import vidgen
from vidgen.animation.clips import at_side
from vidgen.animation.images import contact_sheet
from vidgen.media import images
from vidgen.media.frames import open_source
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.motion import fine_flow, warp
from vidgen.media.imaging.pixels import to_tensor
from vidgen.models.networks import patches
from vidgen.models.runtime import limit_threads
from vidgen.system.heap import keep_freed_memory

Row = dict[str, str | float]

_MOVING_LEVELS = 2.0
"""Standard deviation over time from which a pixel is measured."""
_PHOTO_SIDE, _PHOTO_FRAMES = 640, 36
_LONG_FRAMES, _REPORT_FRAMES = 640, 160
_NNF_SIDE, _NNF_ROUNDS = 128, 8
_NNF_MATCHING = patches.Matching(window=(3, 3, 3), num_components=24, layout=0.0)


def read(path: Path) -> np.ndarray:
    """Read a video as uint8 [T,H,W,3]."""
    return np.stack([frame.pixels for frame in open_source(path)])


def learned_part(path: Path) -> str:
    """Return the source that names the first two thirds of a clip."""
    return f"{path}[0:{2 * open_source(path).count() // 3}]"


def gray(video: np.ndarray) -> np.ndarray:
    """Return the brightness of a video, float32 [T,H,W]."""
    return np.stack([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in video]).astype(np.float32)


def cross_fade(clip: np.ndarray) -> np.ndarray:
    """Loop a clip by fading its last quarter into its first."""
    overlap = len(clip) // 4
    share = np.linspace(0, 1, overlap + 2)[1:-1, None, None, None]
    faded = np.rint((1 - share) * clip[-overlap:] + share * clip[:overlap]).astype(np.uint8)
    return np.concatenate([clip[overlap:-overlap], faded])


def texture_scores(result: np.ndarray, learned: np.ndarray, unseen: np.ndarray) -> Row:
    """Compare a loop with the footage, where that moves; footage would get 1 for each.

    Novelty is the distance to the nearest learned frame, relative to that of the unseen frames. Warping is the change that
    optical flow does not explain: it grows when things boil or tear.
    """
    result, learned, unseen = gray(result), gray(learned), gray(unseen)
    moving = blurred(learned.std(axis=0), 2) > _MOVING_LEVELS
    known = torch.from_numpy(learned[:, moving])

    def change(video: np.ndarray) -> float:
        return float(np.abs(np.diff(video[:, moving], axis=0)).mean())

    def sharpness(video: np.ndarray) -> float:
        return float(np.mean([np.abs(cv2.Laplacian(frame, -1))[moving].mean() for frame in video]))

    def warping(video: np.ndarray) -> float:
        pairs = zip(video[:-1:3].astype(np.uint8), video[1::3].astype(np.uint8), strict=True)
        return float(np.mean([cv2.absdiff(here, warp(there, fine_flow(here, there)))[moving].mean() for here, there in pairs]))

    def distance(video: np.ndarray) -> float:
        return float(torch.cdist(torch.from_numpy(video[:, moving]), known, p=1).amin(dim=1).mean())

    return {
        "change": change(result) / change(learned),
        "sharpness": sharpness(result) / sharpness(learned),
        "novelty": distance(result) / distance(unseen),
        "warping": warping(result) / warping(learned),
        "seam": change(result[[-1, 0]]) / change(result),
    }


def nnf_scores(result: np.ndarray, clip: np.ndarray) -> Row:
    """Return the mean squared error to the clip's nearest 3x3x3 patch, in levels, and how badly the field of offsets compresses.

    Source: Nikankin et al., "SinFusion", ICML 2023. The search here is approximate and at a small size, so the numbers compare
    only with each other.
    """
    size = at_side((clip.shape[1], clip.shape[2]), _NNF_SIDE)
    made, real = (to_tensor(np.stack([resize_image(frame, size) for frame in video])).transpose(0, 1) for video in (result, clip))
    example = patches.Example(real, real, _NNF_MATCHING)
    matches = patches.Matches.aligned((len(result) - 2, *example.grid[1:]), example.grid)
    unmoved = matches.places.clone()
    patches.search(matches, example.describe(made), example.keys, None, _NNF_ROUNDS, torch.Generator().manual_seed(0))
    offsets = (matches.places - unmoved).T.to(torch.int8).numpy().tobytes()
    return {"NNFDIST": float(matches.costs.mean()) * 127.5**2, "NNFDIV": len(zlib.compress(offsets)) / len(offsets)}


def write_sheet(path: Path, result: np.ndarray, clip: np.ndarray) -> None:
    """Show the frames around the end of a loop, and the column that changes most through time, for the clip and the result."""
    column = gray(result[::4]).std(axis=0).sum(axis=0).argmax()
    real, made = (video[:, :, column].swapaxes(0, 1).repeat(3, axis=1) for video in (clip, result))
    images.write_png(path, contact_sheet([clip[len(clip) // 2], result[-2], real, result[-1], result[0], made], num_columns=3))


def textures(path: Path, arguments: argparse.Namespace) -> Iterator[Row]:
    """Learn from the first two thirds of a clip, and draw a loop of that length."""
    clip = read(path)
    learned, unseen = np.split(clip, [2 * len(clip) // 3])
    for method in arguments.methods:
        started = prepared = time.process_time()
        if method == "cross-fade":
            result = cross_fade(learned)
        else:
            options = vidgen.SingleImageOptions(method, arguments.time_limit, seed=1)
            animation = vidgen.animate(learned_part(path), options=options, loop=True)
            prepared = time.process_time()
            result = np.stack(list(animation.frames))
        times: Row = {"s to train or load": prepared - started, "s per frame": (time.process_time() - prepared) / len(result)}
        write_sheet(arguments.out / f"{path.stem}-{method}.png", result, learned)
        yield {"clip": path.stem, "method": method, **texture_scores(result, learned, unseen), **times}


def layouts(path: Path, arguments: argparse.Namespace) -> Iterator[Row]:
    """Rearrange a clip twice, and score that beside the other videos in its folder."""
    clip, name = read(path), path.parent.name
    results = {other.stem: read(other) for other in sorted(path.parent.glob(arguments.beside)) if other != path}
    for seed in (1, 2):
        animation = vidgen.animate(path, vidgen.Walk(vary="layout"), vidgen.SingleImageOptions(seed=seed))
        # Through a file, since the others have been compressed too.
        results[f"layout{seed}"] = read(animation.save(arguments.out / f"{name}-layout{seed}.mp4", overwrite=True))
    middles = [video[len(video) // 2] for video in (clip, *results.values())]
    images.write_png(arguments.out / f"{name}-layouts.png", contact_sheet(middles, num_columns=5))
    for method, result in results.items():
        yield {"clip": name, "method": method, **nnf_scores(result, clip)}


def loops(path: Path, arguments: argparse.Namespace) -> Iterator[Row]:
    """Loop a clip without a method. Its seam is the largest step of the joint, relative to the mean step."""
    started = time.process_time()
    animation = vidgen.animate(path, loop=True)
    result = np.stack(list(animation.frames))
    seconds = time.process_time() - started
    write_sheet(arguments.out / f"{path.stem}-loop.png", np.roll(result, 3, axis=0), read(path))  # the middle of a morph
    steps = np.abs(gray(np.roll(result, -1, axis=0)) - gray(result)).mean(axis=(1, 2))
    morph = re.search(r"over (\d+) frames", description := animation.description or "")
    joint = steps[-1 - int(morph[1]) :] if morph else steps[-1:]
    yield {"clip": path.stem, "loop": description, "seam": float(joint.max() / steps.mean()), "s": seconds}


def photos(path: Path, arguments: argparse.Namespace) -> Iterator[Row]:
    """Move a photo like a clip. Where it moves, measure the change between frames and the shift of the mean color, in levels."""
    options = vidgen.SingleImageOptions("fast", arguments.time_limit, max_side=_PHOTO_SIDE)
    animation = vidgen.animate(path, options=options, like=learned_part(arguments.like), num_frames=_PHOTO_FRAMES)
    result, photo = np.stack(list(animation.frames)), animation.original[0]
    write_sheet(arguments.out / f"{path.stem}-like-{arguments.like.stem}.png", result, photo[None])
    moving = np.ptp(result, axis=0).any(axis=2)
    change = np.abs(np.diff(gray(result)[:, moving], axis=0)).mean()
    shift = np.abs(result[:, moving].mean(axis=(0, 1)) - photo[moving].mean(axis=0)).max()
    yield {"photo": path.stem, "result": animation.description or "", "change": float(change), "color shift": float(shift)}


def memory(path: Path, arguments: argparse.Namespace) -> Iterator[Row]:
    """Draw a long video, and report the peak memory of the process along the way (on Linux)."""
    options = vidgen.SingleImageOptions("fast", arguments.time_limit)
    for count, _ in enumerate(vidgen.animate(learned_part(path), options=options, num_frames=_LONG_FRAMES).frames, 1):
        if count % _REPORT_FRAMES == 0:
            yield {"clip": path.stem, "frames": str(count), "peak MiB": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024}


def main() -> None:
    """Print the table."""
    benchmarks = {"textures": textures, "layouts": layouts, "loops": loops, "photos": photos, "memory": memory}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("benchmark", choices=benchmarks)
    parser.add_argument("clips", nargs="+", type=Path)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--methods", nargs="+", default=["fast", "patch", "cross-fade"], help="for textures; also singan")
    parser.add_argument("--time-limit", type=float, help="seconds of training; the whole schedule by default")
    parser.add_argument("--beside", default="*.mp4", help="for layouts: the videos to compare with")
    parser.add_argument("--like", type=Path, help="for photos: the clip")
    parser.add_argument("--threads", type=int, default=1)
    arguments = parser.parse_args()
    if arguments.benchmark == "photos" and arguments.like is None:
        parser.error("photos needs --like")
    keep_freed_memory()
    limit_threads(arguments.threads)
    arguments.out.mkdir(parents=True, exist_ok=True)
    rows = (row for path in arguments.clips for row in benchmarks[arguments.benchmark](path, arguments))
    for number, row in enumerate(rows):
        if number == 0:
            print(f"| {' | '.join(row)} |\n{'|---' * len(row)}|")
        cells = (value if isinstance(value, str) else f"{value:.2f}" for value in row.values())
        print(f"| {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
