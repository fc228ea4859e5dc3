"""Functions for one image or a short clip: animation, samples, enlargement, harmonization, editing and paint-to-image.

Images are paths or arrays, uint8 [H,W,3] or [H,W,4]; results are such arrays. Only trained models are written.
What learns from an image or a clip is imported when it is used, since the loop of a photo needs none of it.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from vidgen.animation import losses
from vidgen.animation.cinemagraph import rendering
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.framing import Framing, frame_around, largest_crop
from vidgen.animation.cinemagraph.pointing import ADDED_MOVEMENTS
from vidgen.animation.cinemagraph.regions import resize_regions
from vidgen.animation.cinemagraph.steering import Steering, all_but_solids, largest_side, steered_motion, steered_regions
from vidgen.animation.images import MAX_SIDE, InputImage, difference_mask, frozen, read_image, size_text
from vidgen.animation.options import Purpose, Shape, SingleImageOptions, Walk, is_plain_loop
from vidgen.animation.results import Animation, Plan
from vidgen.animation.weather import add_weather
from vidgen.errors import ConfigError, InputError
from vidgen.media import decoding, images, paths
from vidgen.media.arrays import ArrayFormat, InMemory, ValueRange, is_in_memory
from vidgen.media.frames import FOLDER_FRAME_RATE, open_source
from vidgen.media.imaging.weather import FALLING, Weather
from vidgen.media.masks import read_mask
from vidgen.media.sources import ArraySource
from vidgen.models.networks import patches

if TYPE_CHECKING:
    from vidgen.animation.models import SingleImageModel, Trained

log = logging.getLogger(__name__)

PictureLike = Path | str | np.ndarray | InputImage
DEFAULT, DEFAULT_WALK, NO_STEERING = SingleImageOptions(), Walk(), Steering()
IMAGE_RATE = Fraction(12)
"""Frames per second of a walk through noise."""
_MIN_WORKING_SIDE = 640
"""A photo is not made smaller than this for a small loop, or thin things would be lost in it."""


def animate(
    source: PictureLike | InMemory,
    walk: Walk = DEFAULT_WALK,
    options: SingleImageOptions = DEFAULT,
    *,
    loop: bool | None = None,
    num_frames: int | None = None,
    motion: float | None = None,
    frame_rate: Fraction | float | None = None,
    allow_truncated: bool = False,
    steering: Steering = NO_STEERING,
    like: Path | str | None = None,
    weather: str | None = None,
    layout: str | None = None,
    value_range: ValueRange | None = None,
) -> Animation:
    """Animate a still image, or make a new clip from a short one.

    In a photo, fluids flow, plants and flags sway and flames flicker in a loop, and all else is rigid. If none of that would show,
    the camera moves. If `options` names a method or `walk` sets its parameters, the image gets SinGAN's walk through noise instead.

    A clip is learned by the methods "fast" and "singan", which draw new video of any length. Without a method, `loop` joins two of
    its own frames. Otherwise it is recomposed from its patches.

    Example:
        >>> vidgen.animate("photo.jpg", loop=True).save("photo.gif")  # doctest: +SKIP

    Args:
        source: an image or a clip, as a path, a tensor, an array, a PIL image or a list of frames.
        walk: the motion; for a clip, only length, loop, shape and vary are used.
        loop, num_frames, motion: override those of `walk`.
        frame_rate: by default 24 for the loop of a photo, and 12 for a walk; a clip has its own, which only its loop can change.
        allow_truncated: use the available frames of a truncated clip.
        steering: corrections to what moves in an image, and how; for a clip, only what moves.
        like: a clip, or the run folder of one, whose motion the image gets.
        weather: "rain" or "snow", perhaps with a strength such as "snow:0.3". The camera then stands unless it is told to move.
        layout: the order of the axes of a tensor or an array, such as "TCHW", if its shape is ambiguous.
        value_range: the values of black and white in frames that are not uint8, such as (-1, 1). Floats in 0..1 need none.

    Raises:
        InputError: the source cannot be read, or is too small or too short.
        ConfigError: the options do not fit the source.
    """
    changes = {"loop": loop, "num_frames": num_frames, "motion": motion}
    walk = replace(walk, **{name: value for name, value in changes.items() if value is not None})  # type: ignore[arg-type]
    falling = None if weather is None else Weather.parse(weather, FALLING)
    opened = _image_or_clip(source, ArrayFormat(layout, value_range), frame_rate)
    animation = _animate(
        opened, walk, options, steering, like, frame_rate, allow_truncated=allow_truncated, may_stand=bool(falling)
    )
    kept = kept_features(opened, walk, options, steering, is_overdrawn=bool(like or falling))
    unkept = [name for name in losses.held_by(opened, allow_truncated=allow_truncated) if name not in kept]
    animation = replace(animation, unkept=unkept)
    return animation if falling is None else add_weather(animation, falling, options.seed)


def _image_or_clip(source: Any, arrays: ArrayFormat, frame_rate: Fraction | float | None) -> PictureLike | ArraySource:
    """Read what is in memory: one frame is an image, and several are a clip. A path is returned as it is."""
    if not is_in_memory(source):
        return source
    frames = arrays.pictures(source, "the source", keep_alpha=True)
    if len(frames) == 1:
        return frames[0]
    return arrays.open(frames, "the source", frame_rate=Fraction(frame_rate or FOLDER_FRAME_RATE).limit_denominator(1001))


def _animate(
    source: PictureLike | ArraySource,
    walk: Walk,
    options: SingleImageOptions,
    steering: Steering,
    like: Path | str | None,
    frame_rate: Fraction | float | None,
    *,
    allow_truncated: bool,
    may_stand: bool,
) -> Animation:
    """Choose the method that suits the source and the options."""
    is_steered = steering.needs_flow or steering.chooses_regions or steering.freeze is not None
    rate = Fraction(frame_rate or 0).limit_denominator(1001)
    if isinstance(source, ArraySource) or is_clip(source):
        name = source.name if isinstance(source, ArraySource) else str(source)
        if added := [movement for _, movement in steering.pointers if movement in ADDED_MOVEMENTS]:
            raise ConfigError(f"{name} is a clip; only things in a still image can be made to {added[0]}")
        if steering.needs_flow:
            raise ConfigError(
                f"{name} is a clip; only still images take an `arrow`, `direction`, `flow`, `camera`, `one_way` or `depth`"
            )
        if like is not None:
            raise ConfigError(f"`like`: needs a photo to animate, but {name} is a clip")
        from vidgen.animation.clip_animation import animate_clip

        clip = source if isinstance(source, ArraySource) else open_source(name, allow_truncated=allow_truncated)
        return animate_clip(clip, walk, options, steering, rate or None)
    if walk.vary != "motion":
        raise ConfigError(f"`vary` {walk.vary}: only applies to a clip, not an image")
    image = read_image(source)
    if image.opacity is not None:
        log.info("%s: transparent parts are shown on white", image.name)
    if like is not None:
        from vidgen.animation.clip_animation import animate_like

        animation = animate_like(image, like, walk, options, steering, allow_truncated=allow_truncated)
        return replace(animation, frame_rate=rate or animation.frame_rate)
    if not is_walk(walk, options, steering):
        return _cinemagraph(image, walk, options, steering, rate or Fraction(rendering.FRAME_RATE), may_stand=may_stand)
    if is_steered and walk.shape != Shape():
        raise ConfigError("`size` and `aspect`: cannot be used with masks, since a masked animation keeps the shape of its image")
    still = _still_in_walk(image, steering, holds_solids=options.trains and walk.shape == Shape())
    model = prepare(image, "animation", options)
    moving = model.animate(walk, seed=options.seed)
    moving = moving if still is None else frozen(moving, image, still)
    return Animation(moving, rate or IMAGE_RATE, [model.original.pixels], walk.length())


def is_walk(walk: Walk, options: SingleImageOptions, steering: Steering) -> bool:
    """Whether an image gets a walk through noise, and not a loop of what can move in it."""
    return not steering.needs_flow and (options.method != "auto" or (walk.needs_noise and not steering.chooses_regions))


def kept_features(
    source: PictureLike | ArraySource, walk: Walk, options: SingleImageOptions, steering: Steering, *, is_overdrawn: bool
) -> list[str]:
    """Return what of `losses.held_by` an animation keeps. Weather, or the motion of another clip, overdraws transparent parts."""
    if isinstance(source, ArraySource) or is_clip(source):
        return [losses.HIGHLIGHTS] if is_plain_loop(walk, options) else []
    return [losses.TRANSPARENCY] if is_walk(walk, options, steering) and not is_overdrawn else []


def _still_in_walk(image: InputImage, steering: Steering, *, holds_solids: bool) -> np.ndarray | None:
    """What a walk through noise leaves as it is, bool [H,W]: all that is frozen, or outside the chosen regions.

    Args:
        holds_solids: whether solid things stay if no regions are chosen. A generator would make them wobble.
    """
    still = None if steering.freeze is None else read_mask(steering.freeze, image.pixels, allow_empty=True)
    if not (steering.chooses_regions or holds_solids):
        return still
    photo = image.downscaled(largest_side(image.size), quiet=True)
    contents = PhotoContents(photo.pixels)
    moving = steered_regions(image, photo, steering, contents) if steering.chooses_regions else all_but_solids(photo, contents)
    if moving.all():
        return still
    outside = resize_regions(moving, image.size) == 0
    return outside if still is None else outside | still


def _cinemagraph(
    image: InputImage, walk: Walk, options: SingleImageOptions, steering: Steering, rate: Fraction, *, may_stand: bool
) -> Animation:
    if walk.loop and steering.one_way:
        raise ConfigError("`loop` and `one_way`: a camera that does not return cannot loop; give one of them")
    side = options.max_side or largest_side(image.size)
    if walk.shape.size is not None:
        height, width = walk.shape.size
        needed_side = math.ceil(max(image.size) * max(height / image.size[0], width / image.size[1]))
        side = min(side, max(needed_side, _MIN_WORKING_SIDE))
    photo = image.downscaled(side, quiet=walk.shape.size is not None)
    size = walk.shape.of(photo.size)
    if walk.shape.size is None and walk.shape.aspect is not None:
        size = largest_crop(photo.size, walk.shape.aspect)
    contents = PhotoContents(photo.pixels)
    motion = steered_motion(image, photo, steering, walk.motion, contents, may_stand=may_stand)
    framing = Framing(np.s_[:, :], photo.size) if size is None else frame_around(contents.interest(motion.regions), size)
    num_frames = walk.length(rendering.NUM_FRAMES) if steering.velocity is None else walk.length()
    frames = rendering.render_loop(photo.pixels, motion, num_frames, seed=options.seed)
    original = [framing.of(photo.pixels)]
    return Animation(map(framing.of, frames), rate, original, num_frames, motion, estimate_depth=lambda: contents.disparity)


def sample(
    image: PictureLike,
    num_samples: int = 6,
    options: SingleImageOptions = DEFAULT,
    *,
    shape: Shape | None = None,
    start_scale: int = 0,
) -> Iterator[np.ndarray]:
    """Generate new images of any size in the style of an image.

    Args:
        shape: size of the samples; that of the image by default.
        start_scale: coarsest scale at which samples differ; 0 for a free layout.

    Raises:
        InputError: the image cannot be read or is too small, or there is no such scale.
        ConfigError: the options do not fit the source.
    """
    model = prepare(image, "sample", options)
    size = (shape or Shape()).of(model.picture.size)
    return model.sample(num_samples, size=size, start_scale=start_scale, seed=options.seed)


def super_resolve(image: PictureLike, factor: float = 4.0, options: SingleImageOptions = DEFAULT) -> np.ndarray:
    """Enlarge an image by `factor` per side, with detail from the image itself.

    Raises:
        InputError: the image cannot be read or is too small, or the result would be too large.
        ConfigError: the factor is not above 1 and at most 16, or the options do not fit the image.
    """
    picture = read_image(image)
    _check_factor(picture, factor, options)
    return prepare(picture, "super_resolution", options).super_resolve(factor, seed=options.seed)


def harmonize(
    changed: PictureLike,
    image: PictureLike,
    options: SingleImageOptions = DEFAULT,
    *,
    mask: Path | np.ndarray | None = None,
    start_scale: int | None = None,
) -> np.ndarray:
    """Blend pasted content into the style of an image; everything else stays unchanged, at full size.

    Args:
        changed: the image with pasted content.
        image: the original image, of the same size.
        mask: white for pasted content; by default the difference of the two images.
        start_scale: finer scales keep more of the pasted content.

    Raises:
        InputError: an image cannot be read, sizes differ, or the mask is empty.
    """
    pasted, marked, model = _prepare_change(changed, image, mask, options)
    return model.harmonize(pasted, marked, start_scale=start_scale, seed=options.seed)


def edit_image(
    image: PictureLike,
    changed: PictureLike,
    options: SingleImageOptions = DEFAULT,
    *,
    mask: Path | np.ndarray | None = None,
    start_scale: int | None = None,
) -> np.ndarray:
    """Remove the seams after copying or moving parts of an image; everything else stays unchanged, at full size.

    Args and errors are those of `harmonize`.
    """
    moved, marked, model = _prepare_change(changed, image, mask, options)
    return model.edit(moved, marked, start_scale=start_scale, seed=options.seed)


def paint(painting: PictureLike, image: PictureLike, options: SingleImageOptions = DEFAULT, *, start_scale: int = 1) -> np.ndarray:
    """Render a rough painting of any size in the style of an image.

    Args:
        start_scale: scale at which the painting is injected; finer scales keep more of it.

    Raises:
        InputError: an image cannot be read or is too small, or there is no such scale.
    """
    drawn = read_image(painting)
    model = prepare(image, "sample", options)
    return model.paint(drawn.resized(model.picture.size).pixels, start_scale=start_scale, seed=options.seed)


def plan(source: PictureLike, purpose: Purpose, options: SingleImageOptions = DEFAULT, walk: Walk = DEFAULT_WALK) -> Plan:
    """Preview one of the functions above with these options.

    Raises:
        InputError: the source cannot be read, or is too small.
    """
    from vidgen.animation import training
    from vidgen.animation.clip_animation import plan_clip

    if purpose == "animation" and is_clip(source):
        return plan_clip(open_source(str(source)), walk, options)
    image = _at_work(read_image(source), purpose, options)
    if purpose == "animation" and options.method == "auto":
        log.info("showing the plan for the method patch; the default photo animation needs no training either")
    if not options.trains:
        return Plan("patch", tuple(size[1:] for size in patches.level_sizes((1, *image.size))))
    trained = training.plan_training(image, purpose, options)
    return Plan(options.method, tuple(scale.size for scale in trained.scales), trained)


def prepare(image: PictureLike, purpose: Purpose, options: SingleImageOptions = DEFAULT) -> SingleImageModel:
    """The model for an image, trained first if necessary.

    Raises:
        InputError: the image cannot be read, or is too small.
        ConfigError: the options do not fit it, or the model was trained on another image.
    """
    from vidgen.animation.cache import run_folder
    from vidgen.animation.models import Patches

    picture = read_image(image)
    if not options.trains:
        return Patches(picture, max_side=options.side(purpose, max(picture.size)))
    settings = [picture.sha256, options.kind, options.profile, purpose, options.budget_seconds, options.max_side, options.seed]
    with run_folder(options.model, settings) as folder:
        return _trained(picture, folder, purpose, options)


def _trained(picture: InputImage, folder: Path, purpose: Purpose, options: SingleImageOptions) -> Trained:
    from vidgen.animation import training
    from vidgen.animation.models import Trained

    if folder.exists() and not folder.is_dir():
        raise ConfigError(f"model {paths.display(folder)}: expected a run folder, found a file")
    if (folder / "run" / "checkpoints").is_dir():  # the layout of version 0.1
        folder = folder / "run"
    if (folder / "checkpoints").is_dir() and training.is_complete(folder):
        log.info("%s: using the trained model in %s", picture.name, folder)
    else:
        log.info("%s: training on it in %s", picture.name, folder)
        training.train(_at_work(picture, purpose, options), folder, purpose, options)
    training.warn_if_cut_short(folder)
    return Trained(folder, picture, max_side=options.shown_side(purpose, max(picture.size)), device=options.device)


def is_clip(source: PictureLike) -> bool:
    """Whether the source is the path of a video, an animated image or a folder of frames."""
    if not isinstance(source, Path | str):
        return False
    path = Path(paths.split_cut(str(source))[0])
    if not path.exists() and (paths.is_pattern(str(path)) or paths.is_glob(str(path))):
        return True
    is_gif_of_one_frame = path.suffix.lower() == ".gif" and images.is_still(path)
    return (decoding.is_video(path) and not is_gif_of_one_frame) or images.is_animation(path) or path.is_dir()


def _at_work(image: InputImage, purpose: Purpose, options: SingleImageOptions) -> InputImage:
    return image.downscaled(options.side(purpose, max(image.size)))


def _check_factor(image: InputImage, factor: float, options: SingleImageOptions) -> None:
    if not 1 < factor <= 16:
        raise ConfigError(f"factor {factor:g}: must be above 1 and at most 16")
    if max(image.size) * factor > MAX_SIDE and options.max_side is None:
        raise InputError(
            f"{image.name}: {size_text(image.size)} times {factor:g} is more than {MAX_SIDE} pixels a side",
            hint="use a smaller factor or a smaller working size",
        )


def _prepare_change(
    changed: PictureLike, image: PictureLike, mask: Path | np.ndarray | None, options: SingleImageOptions
) -> tuple[InputImage, np.ndarray, SingleImageModel]:
    original, other = read_image(image), read_image(changed)
    if other.size != original.size:
        sizes = size_text(other.size), size_text(original.size)
        raise InputError(f"{other.name}: {sizes[0]}, but {original.name} is {sizes[1]}; expected the same size")
    marked = difference_mask(other.pixels, original.pixels) if mask is None else read_mask(mask, other.pixels)
    return other, marked, prepare(original, "sample", options)
