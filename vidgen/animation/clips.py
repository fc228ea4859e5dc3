"""New clips made of the space-time patches of a short one."""

import itertools
import math
from collections.abc import Iterable, Iterator, Sequence

import numpy as np
import torch
from torch import Tensor

from vidgen.animation.images import Size
from vidgen.animation.options import Vary
from vidgen.errors import InputError
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.pixels import to_pixels, to_tensor
from vidgen.models.networks import patches
from vidgen.models.networks.patches import Matching, Synthesis
from vidgen.system import progress

MAX_CLIP_FRAMES = 240
LAYOUT_SIDE, LAYOUT_NOISE = 15, 4.0
"""Shorter side of the coarsest level, and the noise on it in units of -1..1, for a new layout. Source: VGPNN."""
_LAYOUT_RATIO = 0.82
"""Of the sides of consecutive levels. Source: VGPNN."""
_WINDOW = patches.CLIP_PATCH_FRAMES, patches.PATCH_SIDE, patches.PATCH_SIDE
_MATCHING = Matching(window=_WINDOW, num_iterations=3)
_LAYOUT_MATCHING = Matching(window=_WINDOW, num_iterations=5, layout=0.0)
_CLIP_VOXELS = 1_500_000
_CLIP_SIDES = (160, 320)
"""Total pixels of all frames when matching clips (about 20 CPU seconds per million), and limits of the longer side."""


def clip_variation(
    clip: Sequence[np.ndarray],
    num_frames: int,
    *,
    size: Size | None = None,
    work_side: int | None = None,
    loop: bool = False,
    noise: float = 1.0,
    vary: Vary = "motion",
    seed: int = 0,
) -> Iterator[np.ndarray]:
    """Make a new clip from space-time patches of a short one (VGPNN).

    Args:
        clip: uint8 [H,W,3] each.
        size: of the result; the clip's by default.
        work_side: longer side for patch matching, which takes nearly all of the time; detail is copied at the clip's full size. The
            clip's by default.
        loop: whether the first frame follows the last.
        vary: whether the scene keeps its layout.

    Raises:
        InputError: the clip is too short or too long.
    """
    check_length(len(clip))
    height, width = clip[0].shape[:2]
    size = size or (height, width)
    work = at_side((height, width), work_side or max(height, width))
    scale = height / work[0]
    small = [resize_image(frame, work) for frame in clip]
    matched = max(1, round(size[0] / scale)), max(1, round(size[1] / scale))
    synthesis = _synthesis(small, (num_frames, *matched), loop=loop, noise=noise, vary=vary, seed=seed)
    if scale == 1:
        yield from to_pixels(synthesis.volume.transpose(0, 1))
        return
    sharp = np.stack(clip)
    for frame in range(num_frames):
        detail = np.rint(copy_matches(sharp, synthesis.places[:, frame].numpy(), size, scale))
        volume = to_tensor(detail)[:, None]
        broad = patches.resize(volume, (1, synthesis.volume.shape[2], synthesis.volume.shape[3]))
        corrected = volume + patches.resize(synthesis.volume[:, frame : frame + 1] - broad, (1, *size))
        yield to_pixels(corrected[:, 0])


def check_length(num_frames: int) -> None:
    """Check that a clip's length suits the method.

    Raises:
        InputError: it is too short or too long.
    """
    if num_frames < patches.CLIP_PATCH_FRAMES:
        raise InputError(f"the clip has {num_frames} frames; at least {patches.CLIP_PATCH_FRAMES} are required")
    if num_frames > MAX_CLIP_FRAMES:
        raise InputError(f"the clip has {num_frames} frames; at most {MAX_CLIP_FRAMES} are supported", hint="cut it, as in [0:60]")


def pyramid_sizes(size: patches.Size, vary: Vary) -> list[patches.Size]:
    """Return the sizes at which a clip is matched, coarsest first."""
    if vary == "layout":
        return patches.level_sizes(size, coarsest_side=LAYOUT_SIDE, ratio=_LAYOUT_RATIO, min_frames=patches.CLIP_PATCH_FRAMES)
    return patches.level_sizes(size, min_frames=patches.CLIP_PATCH_FRAMES)


def matching_side(size: tuple[int, int, int]) -> int:
    """Longer side for matching a clip of (frames, height, width)."""
    frames, height, width = size
    fitting = math.sqrt(_CLIP_VOXELS / (frames * height * width)) * max(height, width)
    return min(max(height, width), max(_CLIP_SIDES[0], min(_CLIP_SIDES[1], round(fitting))))


def at_side(size: Size, side: int) -> Size:
    """(height, width) with at most `side` pixels along the longer one."""
    scale = min(1.0, side / max(size))
    return max(1, round(size[0] * scale)), max(1, round(size[1] * scale))


def _synthesis(clip: Sequence[np.ndarray], target: patches.Size, *, loop: bool, noise: float, vary: Vary, seed: int) -> Synthesis:
    """Synthesize a volume of size `target` from patches of a clip, at the size for matching."""
    example = to_tensor(np.stack(clip)).transpose(0, 1)
    own = (len(clip), clip[0].shape[0], clip[0].shape[1])
    example_sizes = pyramid_sizes(own, vary)
    ratios = [new / old for new, old in zip(target, own, strict=True)]
    sizes = [
        (
            max(patches.CLIP_PATCH_FRAMES, round(level[0] * ratios[0])),
            max(patches.PATCH_SIDE, round(level[1] * ratios[1])),
            max(patches.PATCH_SIDE, round(level[2] * ratios[2])),
        )
        for level in example_sizes[:-1]
    ]
    generator = torch.Generator().manual_seed(seed)

    def start(size: patches.Size) -> Tensor:
        if vary == "layout":  # the same noise in all frames puts things elsewhere, and leaves them their motion
            return patches.resize(example, size) + noise * LAYOUT_NOISE * torch.randn(3, 1, *size[1:], generator=generator)
        return patches.resize(example, size) + noise * torch.randn(3, *size, generator=generator)

    matching = _LAYOUT_MATCHING if vary == "layout" else _MATCHING
    sizes.append(target)
    voxels = [math.prod(size) for size in sizes for _ in range(matching.num_iterations)]
    done = itertools.accumulate(voxels)
    with progress.task("matching patches", sum(voxels)) as update:
        return patches.synthesize(
            example, sizes, example_sizes, start, loop=loop, matching=matching, seed=seed, on_iteration=lambda: update(next(done))
        )


def copy_matches(clip: np.ndarray, places: np.ndarray, size: Size, scale: float) -> np.ndarray:
    """Copy a frame, float32 [H,W,C] of `size`, from a clip [T,h,w,C] that is `scale` times as large as in matching.

    Every pixel is copied from the positions of the four matches around it, with bilinear weights: if they agree, the result is a
    single sharp pixel; otherwise the parts are blended.

    Args:
        places: [3,h',w'], the matched (frame, row, column).
    """
    matched = places.shape[1], places.shape[2]
    shifts = places[1] - np.arange(matched[0])[:, None], places[2] - np.arange(matched[1])[None]
    own = [np.arange(length) for length in size]
    at = [np.clip((axis + 0.5) / scale - 0.5, 0, length - 1) for axis, length in zip(own, matched, strict=True)]
    first = [np.minimum(axis.astype(int), max(0, length - 2)) for axis, length in zip(at, matched, strict=True)]
    share = [(axis - low).astype(np.float32) for axis, low in zip(at, first, strict=True)]
    colors, total = clip.reshape(-1, clip.shape[3]), np.zeros((*size, clip.shape[3]), np.float32)
    for down, right in itertools.product((0, 1), (0, 1)):
        rows, columns = (np.minimum(low + step, end - 1) for low, step, end in zip(first, (down, right), matched, strict=True))
        near = np.ix_(rows, columns)
        sources = [
            np.clip(axis + np.rint(scale * shift[near]).astype(int), 0, length - 1)
            for axis, shift, length in zip((own[0][:, None], own[1][None]), shifts, clip.shape[1:3], strict=True)
        ]
        weights = np.outer(share[0] if down else 1 - share[0], share[1] if right else 1 - share[1])
        total += weights[..., None] * colors[(places[0][near] * clip.shape[1] + sources[0]) * clip.shape[2] + sources[1]]
    return total


def loop_gap(frames: Iterable[np.ndarray]) -> float:
    """Difference of the last frame and the first, over the mean difference of neighbors: about 1 for a closed loop."""
    rest = iter(frames)
    first = last = next(rest)
    total, num_steps = 0.0, 0
    for frame in rest:
        total += float(np.abs(frame.astype(int) - last).mean())
        num_steps += 1
        last = frame
    gap = float(np.abs(last.astype(int) - first).mean())
    return gap * num_steps / total if total else 0.0
