"""Animations that start from a clip: its loop, variations by patches or a trained model, and a photo that moves like it."""

import itertools
import logging
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np

from vidgen.animation import clips
from vidgen.animation.cache import run_folder
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.framing import Framing, frame_around, largest_crop
from vidgen.animation.cinemagraph.regions import RegionKind
from vidgen.animation.cinemagraph.rendering import NUM_FRAMES
from vidgen.animation.cinemagraph.steering import Steering, largest_side
from vidgen.animation.clip_loop import MAX_LOOP_FRAMES, loop_clip
from vidgen.animation.images import InputImage, Size, check_size, size_text
from vidgen.animation.options import Shape, SingleImageOptions, Walk, is_plain_loop
from vidgen.animation.results import Animation, NativeFrames, Plan
from vidgen.animation.still_part import MovingPart, exposed_like, find_moving_part, over_still
from vidgen.animation.video_texture import training
from vidgen.animation.video_texture.footage import CLIP_FILE, Footage, inside_black_bars, read_footage
from vidgen.animation.video_texture.layout import rearrange
from vidgen.animation.video_texture.model import VideoTexture
from vidgen.animation.video_texture.regions import regions_like
from vidgen.animation.video_texture.solids import Retiming, find_solids
from vidgen.animation.video_texture.transfer import animate_region, bend_flames, has_only_small_flames
from vidgen.errors import ConfigError, InputError
from vidgen.media import paths
from vidgen.media.frames import FrameSource, open_source
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.system import file_types

log = logging.getLogger(__name__)

_MAX_LEARNED_SIDE = 1920
"""A model keeps its clip in memory."""


def animate_clip(
    clip: FrameSource, walk: Walk, options: SingleImageOptions, steering: Steering, rate: Fraction | None
) -> Animation:
    """Make a loop or a variation of a clip. Only a loop of its own frames takes another `rate`.

    Raises:
        InputError: the clip is too short, too long or too small for the method, or has no motion to learn.
        ConfigError: the options do not fit it.
    """
    size = _reduced_size(clip, options.max_side or max(clip.size)) if is_plain_loop(walk, options) else clip.size
    is_masked = steering.chooses_regions or steering.freeze is not None
    part = find_moving_part(clip, steering, size, MAX_LOOP_FRAMES) if is_masked else MovingPart(np.ones(size, bool))
    if is_plain_loop(walk, options):
        animation = loop_clip(clip, part, _framing(walk.shape, part.mask), walk.num_frames, rate)
    else:
        animation = _variation(clip, walk, options, part)
    if is_masked:
        animation = replace(animation, regions=part.mask * np.uint8(RegionKind.PAINTED))
    if clip.audio is not None:
        log.info("%s: its sound is left out, since it would be out of sync with the result", clip.name)
    return replace(animation, pixel_aspect=clip.pixel_aspect)


def plan_clip(clip: FrameSource, walk: Walk, options: SingleImageOptions) -> Plan:
    """Preview `animate_clip`."""
    if is_plain_loop(walk, options):
        return Plan("loop", ((min(clip.count(), MAX_LOOP_FRAMES), *_reduced_size(clip, options.max_side or max(clip.size))),))
    if not options.trains:
        size = _reduced_size(clip, options.shown_side("animation", max(clip.size)))
        work = clips.at_side(size, clips.matching_side((clip.count(), *size)))
        return Plan("patch", tuple(clips.pyramid_sizes((clip.count(), *work), walk.vary)))
    footage = _footage(clip, options)
    if not _needs_model(footage, _solids(footage, walk, options), options):
        return Plan(options.method, (footage.frames.shape[:3],))
    scales = training.plan_scales(footage, options)
    return Plan(options.method, tuple(scale.size for scale in scales), clip_scales=scales)


def animate_like(
    image: InputImage, like: Path | str, walk: Walk, options: SingleImageOptions, steering: Steering, *, allow_truncated: bool
) -> Animation:
    """Make a loop of a photo that moves like a clip, or like the clip of a run folder.

    Raises:
        InputError: the photo has nothing like the clip, or the clip cannot be learned.
        ConfigError: the options do not fit.
    """
    if steering.needs_flow or walk.motion != 1 or walk.needs_noise:
        raise ConfigError(
            "`like`: the clip decides how things move, so the kind of motion, speed, direction, walk and camera cannot be set"
        )
    photo = image.downscaled(options.max_side or largest_side(image.size))
    options = replace(options, method="fast" if options.method == "auto" else options.method, max_side=None)
    run = Path(like) if file_types.is_model(Path(like)) else None
    footage = _footage_of_run(run) if run else _footage(open_source(like, allow_truncated=allow_truncated), options)
    contents = PhotoContents(photo.pixels)
    regions = regions_like(footage, image, photo, steering, contents)
    region = regions > 0
    framing = _framing(walk.shape, region)
    num_frames = walk.length(NUM_FRAMES)
    if has_only_small_flames(regions):
        frames = bend_flames(photo.pixels, regions, num_frames, seed=options.seed)
        method, description = "flow", "its flames are too small for those of the clip, so they only bend; nothing is trained"
    else:
        texture = VideoTexture(run, options.device) if run else _trained_texture(footage, options)
        frames = animate_region(texture, photo.pixels, regions, num_frames, seed=options.seed)
        method = next(method for method, config in training.CONFIGS.items() if config.kind == texture.config.kind)
        description = f"{region.mean():.1%} of the photo moves like the clip"
    original = [framing.of(photo.pixels)]
    return Animation(
        map(framing.of, frames), footage.frame_rate, original, num_frames, method=method, description=description, regions=regions
    )


def _variation(clip: FrameSource, walk: Walk, options: SingleImageOptions, part: MovingPart) -> Animation:
    if not part.mask.all() and walk.shape != Shape():
        raise ConfigError("`size` and `aspect`: cannot be used with masks, since a masked variation keeps the shape of its clip")
    if clip.has_variable_rate():
        log.warning(
            "%s: a variation is written at a constant frame rate; `loop` without a `method` keeps the clip's frame times", clip.name
        )
    animation = (_learned_variation if options.trains else _patch_variation)(clip, walk, options)
    still = animation.original[min(part.still_index, len(animation.original) - 1)]
    moving = resize_labels(part.mask, still.shape[:2])
    if not moving.all():  # a variation mixes all frames, so it has the clip's usual exposure
        still = exposed_like(still, animation.original[len(animation.original) // 2], moving)
    native = None if clip.color.is_plain else NativeFrames(clip.color, iter(()))  # new frames, in the clip's color and depth
    return replace(animation, frames=over_still(animation.frames, still, moving), native=native)


def _patch_variation(clip: FrameSource, walk: Walk, options: SingleImageOptions) -> Animation:
    size = _reduced_size(clip, options.shown_side("animation", max(clip.size)))
    frames = [resize_image(frame.pixels, size) for frame in itertools.islice(clip, clips.MAX_CLIP_FRAMES + 1)]
    clips.check_length(clip.count() if len(frames) > clips.MAX_CLIP_FRAMES else len(frames))
    num_frames, shape = walk.length(len(frames)), walk.shape.of(size)
    work_side = clips.matching_side((max(len(frames), num_frames), *size))
    picture = inside_black_bars(frames) if walk.vary == "layout" else np.s_[:, :]
    generated = clips.clip_variation(
        [frame[picture] for frame in frames],
        num_frames,
        size=shape,
        work_side=work_side,
        loop=walk.loop,
        vary=walk.vary,
        seed=options.seed,
    )

    def with_bars(pixels: np.ndarray) -> np.ndarray:
        frame = frames[0].copy()
        frame[picture] = pixels
        return frame

    return Animation(generated if shape else map(with_bars, generated), clip.frame_rate, frames, num_frames)


def _learned_variation(clip: FrameSource, walk: Walk, options: SingleImageOptions) -> Animation:
    walk.shape.of(clip.size)  # a wrong size is refused before the training
    footage = _footage(clip, options)
    num_frames = walk.length(len(footage.frames))
    solids, moving = _solids(footage, walk, options), footage.moving
    frames: Iterator[np.ndarray] = itertools.repeat(footage.middle_frame, num_frames)
    if _needs_model(footage, solids, options):
        texture = _trained_texture(footage, options)
        backdrop = rearrange(texture, options.seed) if walk.vary == "layout" else texture.backdrop
        moving = backdrop.moving
        frames = texture.render(replace(backdrop, moving=moving & ~solids), num_frames, loop=walk.loop, seed=options.seed)

    description = f"the model draws {moving.mean():.0%} of the picture"
    if solids.any():
        retiming = Retiming(footage, solids, num_frames, loop=walk.loop, seed=options.seed)
        frames = retiming.composite(frames)
        order = "forward and back" if retiming.seam is None else "in a loop"
        description = f"{solids[moving].mean():.0%} of what moves keeps its shape, so it plays {order} with new timing"
        log.info(
            "%s: cloth and solid objects are only retimed, since a model would distort them; `vary` texture generates them too",
            clip.name,
        )
    framing = _framing(walk.shape, moving)
    original = [framing.of(frame) for frame in footage.frames]
    return Animation(map(framing.of, frames), clip.frame_rate, original, num_frames, method=options.method, description=description)


def _solids(footage: Footage, walk: Walk, options: SingleImageOptions) -> np.ndarray:
    """Return the mask of what is retimed instead of drawn. SinGAN draws everything, as published."""
    return find_solids(footage) if options.method == "fast" and walk.vary == "motion" else np.zeros(footage.size, bool)


def _needs_model(footage: Footage, solids: np.ndarray, options: SingleImageOptions) -> bool:
    """Tell whether anything is left to draw, or a run folder is asked for."""
    return options.model is not None or not solids[footage.moving].all()


def _footage(clip: FrameSource, options: SingleImageOptions) -> Footage:
    if options.method not in training.CONFIGS:
        raise ConfigError(f"method {options.method}: does not learn from a clip; {' and '.join(training.CONFIGS)} do")
    return read_footage(clip, _reduced_size(clip, options.max_side or _MAX_LEARNED_SIDE))


def _footage_of_run(folder: Path) -> Footage:
    if not (folder / CLIP_FILE).is_file():
        raise InputError(f"{paths.display(folder)}: is not the run folder of an animated clip, which holds {CLIP_FILE}")
    if not training.is_complete(folder):
        raise InputError(f"{paths.display(folder)}: its training is not complete", hint="repeat the command that started it")
    training.warn_if_cut_short(folder)
    return Footage.load(folder)


def _trained_texture(footage: Footage, options: SingleImageOptions) -> VideoTexture:
    """Return the model of a clip, trained first if necessary. All seeds share it."""
    with run_folder(options.model, [footage.sha256, options.method, options.budget_seconds]) as folder:
        training.train(footage, folder, options)
    training.warn_if_cut_short(folder)
    return VideoTexture(folder, options.device)


def _reduced_size(clip: FrameSource, side: int) -> Size:
    size = clips.at_side(clip.size, side)
    check_size(size, clip.name, before=None if size == clip.size else clip.size)
    if size != clip.size:
        log.info("%s: downscaled to %s from %s", clip.name, size_text(size), size_text(clip.size))
    return size


def _framing(shape: Shape, interest: np.ndarray) -> Framing:
    """Return the crop of a shape that keeps most of a mask."""
    own = interest.shape[0], interest.shape[1]
    size = shape.of(own)
    if shape.size is None and shape.aspect is not None:
        size = largest_crop(own, shape.aspect)
    return Framing(np.s_[:, :], own) if size is None else frame_around(interest.astype(np.float32), size)
