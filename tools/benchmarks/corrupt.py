"""Damage a video in a known way, to see how findings and scores react.

    python tools/benchmarks/corrupt.py VIDEO --kind blur -o blurred.mp4
    python tools/benchmarks/corrupt.py VIDEO --kind all -o corrupted    # a folder of frames for each kind

The whole video is held in memory. The same input gives the same output.
"""

from collections.abc import Callable, Iterable
from itertools import accumulate
from pathlib import Path
from typing import NamedTuple

import click
import cv2
import numpy as np
from PIL import Image

from vidgen.errors import VidgenError
from vidgen.media.frames import open_sink, open_source
from vidgen.media.imaging.motion import fine_flow

Frames = np.ndarray
"""uint8 [T,H,W,3]."""


def exposure(frames: Frames, percent: float) -> Frames:
    """Random exposure in each frame, %"""
    return _stacked(frame * (1 + percent / 100 * draw) for frame, draw in zip(frames, _normal(0, len(frames)), strict=True))


def bands(frames: Frames, percent: float) -> Frames:
    """Four bands of light roll by, one in 16 frames, %"""
    phases = 2 * np.pi * np.linspace(0, 4, frames.shape[1], dtype=np.float32)[:, None, None]
    return _stacked(frame * (1 + percent / 100 * np.sin(phases + 2 * np.pi * index / 16)) for index, frame in enumerate(frames))


def tint(frames: Frames, levels: float) -> Frames:
    """Random white balance in each frame, levels"""
    return _stacked(frame + levels * _normal(index, 1) * np.float32([1, -0.3, -1]) for index, frame in enumerate(frames))


def blotches(frames: Frames, levels: float) -> Frames:
    """Random light and dark patches, levels"""
    return _stacked(frame + levels * _texture(index, frame, 5)[..., None] for index, frame in enumerate(frames))


def noise(frames: Frames, levels: float = 8) -> Frames:
    """New texture in each frame, levels"""
    return _stacked(frame + levels * _texture(index, frame, 100)[..., None] for index, frame in enumerate(frames))


def wobble(frames: Frames, percent: float) -> Frames:
    """Details displaced at random, % of the height"""
    reach = percent / 100 * frames.shape[1]
    return _stacked(
        _moved(frame, reach * _texture(2 * index, frame, 40), reach * _texture(2 * index + 1, frame, 40))
        for index, frame in enumerate(frames)
    )


def overlay(frames: Frames, levels: float) -> Frames:
    """Texture fixed to the screen, levels"""
    pattern = levels * _texture(0, frames[0], 100)[..., None]
    return _stacked(frame + pattern for frame in frames)


def freeze(frames: Frames, count: int) -> Frames:
    """A freeze, frames"""
    order, start = np.arange(len(frames)), len(frames) // 3
    order[start : start + count + 1] = start
    return frames[order]


def repeat(frames: Frames, period: int) -> Frames:
    """One frame repeated in every"""
    order = np.arange(len(frames))
    return frames[order - (order % period == period - 1)]


def drop(frames: Frames, count: int) -> Frames:
    """Frames left out"""
    return np.delete(frames, slice(len(frames) // 2, len(frames) // 2 + count), axis=0)


def pop(frames: Frames, percent: float) -> Frames:
    """A patch appears, % of the height"""
    disk = _disk(frames[0], 0.3, 0.35, percent / 100)
    patch = disk * frames[0, ::-1, ::-1, ::-1]
    return _stacked(frame if 2 * index < len(frames) else (1 - disk) * frame + patch for index, frame in enumerate(frames))


def soften(frames: Frames, percent: float) -> Frames:
    """Growing blur, last sigma in % of the height"""
    sigmas = np.linspace(0.01, percent / 100 * frames.shape[1], len(frames))
    return _stacked(cv2.GaussianBlur(frame, (0, 0), sigma) for frame, sigma in zip(frames, sigmas, strict=True))


def cast(frames: Frames, levels: float) -> Frames:
    """Growing color cast, levels"""
    return _stacked(frame + levels * index / len(frames) * np.float32([1, -0.6, 0.5]) for index, frame in enumerate(frames))


def jelly(frames: Frames, percent: float) -> Frames:
    """The first frame sways like jelly, % of the height"""
    fields = percent / 100 * frames.shape[1] * np.stack([_texture(seed, frames[0], 5) for seed in range(4)])
    phases = np.arange(len(frames), dtype=np.float32) / 6
    return _stacked(_moved(frames[0], *(np.cos(phase) * fields[:2] + np.sin(phase) * fields[2:])) for phase in phases)


def blocks(frames: Frames, levels: float) -> Frames:
    """Another look in each block of 12 frames, levels"""
    looks = [
        np.dstack([_texture(3 * block + channel, frames[0], 5) for channel in range(3)]) for block in range(len(frames) // 12 + 1)
    ]
    return _stacked(frame + levels * looks[index // 12] for index, frame in enumerate(frames))


def wash(frames: Frames, percent: float) -> Frames:
    """The first four frames are washed out, % toward white"""
    shares = percent / 100 * (1 - np.arange(len(frames), dtype=np.float32) / 4).clip(0)
    return _stacked(frame + share * (255 - frame) for frame, share in zip(frames, shares, strict=True))


def blackout(frames: Frames, count: int) -> Frames:
    """The last frames are black"""
    return np.concatenate([frames[:-count], np.zeros_like(frames[-count:])])


def pieces(frames: Frames, percent: float) -> Frames:
    """A piece flashes up in every fourth frame, % of the height"""
    result = frames.copy()
    for index in range(2, len(frames), 4):
        disk = _disk(frames[0], 0.25 + 0.5 * index / len(frames), 0.6, percent / 100)
        result[index] = (1 - disk) * frames[index] + disk * np.float32([230, 190, 160])
    return result


def slide(frames: Frames, percent: float) -> Frames:
    """The lower half slides, % of the height per frame (with the source)"""
    result, half = frames.copy(), frames.shape[1] // 2
    for index, frame in enumerate(result):
        frame[half:] = np.roll(frame[half:], round(index * percent / 50 * half), axis=1)
    return result


def morph(frames: Frames, other: Frames, percent: float) -> Frames:
    """The middle turns into that of another clip, % of the height (with DINOv2)"""
    disk = _disk(frames[0], 0.5, 0.5, percent / 100)
    shares = np.linspace(-1, 2, len(frames), dtype=np.float32).clip(0, 1)
    return _stacked(
        (1 - share * disk) * frame + share * disk * cv2.resize(new, frame.shape[1::-1])
        for frame, new, share in zip(frames, other, shares, strict=True)
    )


class Fault(NamedTuple):
    """A way to damage a video, the kind of finding that names it, and a slight, a plain and a strong dose."""

    apply: Callable[..., Frames]
    kind: str
    strengths: tuple[float, float, float]


FAULTS = (
    Fault(exposure, "brightness_flicker", (1, 3, 8)),
    Fault(blotches, "brightness_flicker", (2, 4, 8)),
    Fault(bands, "rolling_bands", (3, 6, 12)),
    Fault(tint, "color_flicker", (1.5, 4, 10)),
    Fault(noise, "boiling", (3, 6, 12)),
    Fault(wobble, "boiling", (0.15, 0.3, 0.6)),
    Fault(overlay, "sticking", (4, 8, 16)),
    Fault(freeze, "frozen", (4, 8, 16)),
    Fault(repeat, "repeated_frames", (12, 5, 2)),
    Fault(drop, "dropped_frames", (1, 3, 6)),
    Fault(pop, "popping", (12, 24, 40)),
    Fault(soften, "blur_drift", (0.25, 0.5, 1)),
    Fault(cast, "color_drift", (8, 16, 32)),
    Fault(blocks, "look_jump", (4, 8, 16)),
    Fault(wash, "unsettled_start", (10, 20, 40)),
    Fault(blackout, "blank_frames", (1, 6, 18)),
    Fault(pieces, "popping", (4, 8, 16)),
    Fault(jelly, "warping", (0.15, 0.5, 1)),
    Fault(slide, "wrong_motion", (0.5, 1.5, 3)),
    Fault(morph, "morphing", (40, 60, 80)),
)


def unchanged(frames: Frames) -> Frames:
    """Compression"""
    return frames


def shake(frames: Frames) -> Frames:
    """Handheld shake"""
    path = 0.015 * frames.shape[1] * cv2.GaussianBlur(_normal(0, len(frames), 2), (1, 7), 1.2)
    return _stacked(_moved(frame, *offset) for frame, offset in zip(frames, path, strict=True))


def cut(frames: Frames) -> Frames:
    """A cut"""
    return np.concatenate([frames[len(frames) // 2 :], frames[: len(frames) // 2, :, ::-1]])


def fade(frames: Frames) -> Frames:
    """A fade in and out"""
    gains = np.interp(np.linspace(0, 1, len(frames)), [0, 0.2, 0.5, 0.9], [0, 1, 1, 0]).astype(np.float32)
    return _stacked(frame * gain for frame, gain in zip(frames, gains, strict=True))


def bars(frames: Frames) -> Frames:
    """Black bars"""
    return np.pad(frames, ((0, 0), (frames.shape[1] // 4,) * 2, (0, 0), (0, 0)))


HARMLESS = (unchanged, shake, cut, fade, bars)


def blur(frames: Frames, percent: float = 0.5) -> Frames:
    """Blurred"""
    return _stacked(cv2.GaussianBlur(frame, (0, 0), percent / 100 * len(frame)) for frame in frames)


def darken(frames: Frames, gain: float = 0.4) -> Frames:
    """Darkened"""
    return _stacked(frames * np.float32(gain))


def flatten(frames: Frames, gain: float = 0.4) -> Frames:
    """Mixed with gray"""
    return _stacked(128 + gain * (frames - np.float32(128)))


def desaturate(frames: Frames) -> Frames:
    """Without color"""
    return np.stack([cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in frames])[..., None].repeat(3, axis=-1)


def halt(frames: Frames) -> Frames:
    """The second half frozen"""
    return frames[np.arange(len(frames)).clip(max=len(frames) // 2)]


def double(frames: Frames) -> Frames:
    """Every other frame repeated"""
    return repeat(frames, 2)


CHEATS = (blur, darken, flatten, desaturate, halt, double)
"""Ways to lower the warping error of a video without mending it."""


def redrawn(frames: Frames) -> Frames:
    """Other shapes and texture in each frame"""
    return noise(wobble(frames, 3), 12)


def mirrored(frames: Frames) -> Frames:
    """Each frame mirrored in another way"""
    return np.stack([frame[:: (-1) ** (index // 2), :: (-1) ** index] for index, frame in enumerate(frames)])


UNMATCHED = (redrawn, mirrored)
"""Ways to make a video that no flow can follow, and that must not score well for it."""


def shrink(frames: Frames) -> Frames:
    """Two thirds of the size"""
    size = tuple(2 * (side // 3) for side in frames.shape[2:0:-1])
    return np.stack([cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in frames])


def thin(frames: Frames) -> Frames:
    """Half the frame rate"""
    return frames[::2]


def lengthen(frames: Frames) -> Frames:
    """Twice the length, there and back"""
    return np.concatenate([frames, frames[-2::-1]])


CONVERSIONS = (thin, lengthen)
"""Changes of time after which a video is as steady as it was."""


def border(frames: Frames) -> Frames:
    """A patterned border"""
    depth = frames.shape[1] // 8
    result = np.pad(frames, ((0, 0), (depth, depth), (depth, depth), (0, 0)))
    result[:] = _stacked([np.float32([200, 170, 90]) + 25 * _texture(0, result[0], 40)[..., None]])
    result[:, depth:-depth, depth:-depth] = frames
    return result


def caption(frames: Frames) -> Frames:
    """A caption"""
    height, width = frames.shape[1:3]
    result = frames.copy()
    for frame in result:
        cv2.rectangle(frame, (width // 10, height * 8 // 10), (width * 6 // 10, height * 19 // 20), (0, 0, 0), -1)
        cv2.putText(frame, "Take 7, seed 42", (width // 9, height * 9 // 10), 0, width / 550, (255, 255, 255), 1 + width // 300)
    return result


def dither(frames: Frames) -> Frames:
    """A GIF: 256 colors for each frame, with error diffusion"""
    images = map(Image.fromarray, frames)
    return np.stack([image.quantize(palette=image.quantize(method=Image.Quantize.FASTOCTREE)).convert("RGB") for image in images])


DELIVERIES = (bars, border, caption, shrink, dither)
"""Changes that leave the content of a video as it is."""


def _checkered(frames: Frames) -> Frames:
    """Blurred, with a checkerboard where there was detail."""
    board = 1.5 - 3 * (np.indices(frames.shape[1:3]).sum(axis=0) % 2)[..., None]
    pairs = zip(frames, blur(frames, 1).astype(np.float32), strict=True)
    return _stacked(soft + board * cv2.GaussianBlur(np.abs(frame - soft), (0, 0), 3) for frame, soft in pairs)


def _propagated(frames: Frames, period: int) -> Frames:
    """One frame in every `period`, warped along the flow in between."""
    gray = frames[..., 1].copy()
    result = frames.copy()
    for index in np.flatnonzero(np.arange(len(frames)) % period):
        result[index] = _moved(result[index - 1], *cv2.split(fine_flow(gray[index], gray[index - 1])))
    return result


def _jpeg(frame: np.ndarray) -> np.ndarray:
    return cv2.imdecode(cv2.imencode(".jpg", frame, [cv2.IMWRITE_JPEG_QUALITY, 20])[1], cv2.IMREAD_COLOR)


CORRUPTIONS: dict[str, Callable[[Frames], Frames]] = {
    "gray": lambda frames: np.full_like(frames, 128),
    "frozen": lambda frames: frames[:1].repeat(len(frames), axis=0),
    "blur": lambda frames: blur(frames, 1),
    "noise": lambda frames: _stacked(frames + 8 * _normal(0, *frames.shape)),
    "flicker": lambda frames: _stacked(frame + 4.0 * (-1) ** index for index, frame in enumerate(frames)),
    "blotches": lambda frames: blotches(frames, 4),
    "shuffled": lambda frames: np.random.default_rng(2).permutation(frames),
    "doubled": double,
    "smoothed": lambda frames: _stacked(accumulate(frames, lambda past, frame: 0.7 * past + 0.3 * frame)),
    "jpeg": lambda frames: _stacked(map(_jpeg, frames)),
    "gamma": lambda frames: _stacked(255 * (frame / 255) ** 0.6 for frame in frames),
    "stuck": lambda frames: overlay(frames, 24),
    "jitter": lambda frames: _stacked(_moved(frame, *np.tanh(_normal(index, 2))) for index, frame in enumerate(frames)),
    "dragged": lambda frames: _propagated(frames, len(frames)),
    "keyed": lambda frames: _propagated(frames, 6),
    "checkered": _checkered,
}
"""The kinds of the command line; several make a worthless video that some score takes for steady."""


def _normal(seed: int, *shape: int) -> np.ndarray:
    return np.random.default_rng(seed).standard_normal(shape, np.float32)


def _texture(seed: int, frame: np.ndarray, num_rows: int) -> np.ndarray:
    """Smooth noise [H,W] of deviation 1."""
    height, width = frame.shape[:2]
    values = cv2.resize(_normal(seed, num_rows, num_rows * width // height), (width, height), interpolation=cv2.INTER_CUBIC)
    return values / values.std()


def _disk(frame: np.ndarray, x: float, y: float, diameter: float) -> np.ndarray:
    height, width = frame.shape[:2]
    disk = cv2.circle(np.zeros((height, width), np.float32), (int(x * width), int(y * height)), int(diameter * height / 2), 1, -1)
    return cv2.blur(disk, (5, 5))[..., None]


def _moved(frame: np.ndarray, across: np.ndarray, down: np.ndarray) -> np.ndarray:
    rows, columns = np.indices(frame.shape[:2], np.float32)
    return cv2.remap(frame, columns + across, rows + down, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)


def _stacked(frames: Iterable[np.ndarray]) -> Frames:
    return np.stack([frame.round().clip(0, 255).astype(np.uint8) for frame in frames])


@click.command(help=__doc__)
@click.argument("video", type=click.Path(path_type=Path))
@click.option("--kind", type=click.Choice(["all", *CORRUPTIONS]), required=True)
@click.option("-o", "--output", type=click.Path(path_type=Path), required=True)
@click.option("--overwrite", is_flag=True)
def main(video: Path, kind: str, output: Path, overwrite: bool) -> None:
    """Damage a video, and write the result."""
    try:
        source = open_source(video)
        frames, rate = np.stack([frame.pixels for frame in source]), source.frame_rate
        for name in CORRUPTIONS if kind == "all" else [kind]:
            path = output / name if kind == "all" else output
            with open_sink(path, time_base=1 / rate, frame_rate=rate, overwrite=overwrite) as sink:
                for index, frame in enumerate(CORRUPTIONS[name](frames)):
                    sink.write(frame, index)
            click.echo(path)
    except VidgenError as error:
        raise click.ClickException(str(error)) from error


if __name__ == "__main__":
    main()
