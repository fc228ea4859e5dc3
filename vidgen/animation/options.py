"""Options shared by all single-image applications: the method, and the motion of animations."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, get_args

from vidgen.animation.images import MAX_SIDE, Size, size_text
from vidgen.errors import ConfigError
from vidgen.models.networks import patches
from vidgen.models.runtime import Precision

Method = Literal["auto", "patch", "fast", "consingan", "singan"]
Kind = Literal["singan", "consingan"]
Vary = Literal["motion", "texture", "layout"]
Profile = Literal["fast", "faithful"]
Purpose = Literal["sample", "animation", "super_resolution"]
"""The application, which determines a model's border, number of scales and loss weights."""

TRAINED: Mapping[str, tuple[Kind, Profile]] = {
    "fast": ("singan", "fast"),
    "consingan": ("consingan", "fast"),
    "singan": ("singan", "faithful"),
}
METHODS = ("auto", "patch", *TRAINED)
_AUTO_SIDES: Mapping[Purpose, int | None] = {"sample": 640, "animation": 1080, "super_resolution": None}
_AUTO_TRAINED_SIDE = 250
DEFAULT_FRAMES = 48
"""Default number of frames for animations of a still image."""


@dataclass(frozen=True)
class SingleImageOptions:
    """The method for modeling an image.

    Attributes:
        method: "patch" uses the image's patches without training; "fast" trains SinGAN in minutes; "consingan" trains
            ConSinGAN; "singan" trains SinGAN as published. "auto" is "patch", except that it animates only what can move.
            On a clip, "fast" trains a pyramid of denoisers, and "singan" has convolutions in time.
        budget_seconds: total time, including training, for methods that train; None trains the whole schedule.
        max_side: longer side of the working size in pixels; by default it depends on the method.
        model: run folder of a trained or new model; by default in the user's cache.
        seed: the same seed gives the same result.
        device, precision: for computing the model.

    Raises:
        ConfigError: an unknown method, an unsupported size, or a model for a method without training.
    """

    method: Method = "auto"
    budget_seconds: float | None = None
    max_side: int | None = None
    model: Path | None = None
    seed: int = 0
    device: str = "auto"
    precision: Precision = "auto"

    def __post_init__(self) -> None:
        if self.method not in METHODS:
            raise ConfigError(f"method {self.method}: unknown; known methods are {', '.join(METHODS)}")
        if self.max_side is not None and not patches.MIN_SIDE <= self.max_side <= MAX_SIDE:
            raise ConfigError(f"longer side {self.max_side}: must be {patches.MIN_SIDE} to {MAX_SIDE} pixels")
        if self.model is not None and not self.trains:
            raise ConfigError(f"model {self.model}: the method patch does not train a model; use {' or '.join(TRAINED)}")

    @property
    def trains(self) -> bool:
        return self.method in TRAINED

    @property
    def kind(self) -> Kind:
        """The translator to train."""
        return TRAINED[self.method][0]

    @property
    def profile(self) -> Profile:
        """fast shares work between updates and trains on crops; faithful follows the publication."""
        return TRAINED[self.method][1]

    def side(self, purpose: Purpose, own: int) -> int:
        """Longer side of the working size for an image with the longer side `own`."""
        if self.max_side is not None:
            return self.max_side
        if self.trains:
            return _AUTO_TRAINED_SIDE
        return self.shown_side(purpose, own)

    def shown_side(self, purpose: Purpose, own: int) -> int:
        """Longer side of the result if detail of the image can be added to the working size."""
        return self.max_side or _AUTO_SIDES[purpose] or own


@dataclass(frozen=True)
class Shape:
    """Size of a result; that of the image by default.

    Attributes:
        size: (height, width).
        aspect: width over height, at the image's area; the loop of a photo is cropped to it instead.
    """

    size: Size | None = None
    aspect: float | None = None

    def of(self, own: Size) -> Size | None:
        """(height, width) for an image of size `own`; None if unchanged.

        Raises:
            ConfigError: the size is not supported.
        """
        if self.size is None and self.aspect is None:
            return None
        if self.size is not None:
            size, asked = self.size, f"size {size_text(self.size)}"
        else:
            assert self.aspect is not None
            width = math.sqrt(own[0] * own[1] * self.aspect)
            size = (round(width / self.aspect), round(width))
            asked = f"aspect {self.aspect:g}: gives {size_text(size)}"
        if min(size) < patches.MIN_SIDE or max(size) > MAX_SIDE:
            raise ConfigError(f"{asked}; width and height must be from {patches.MIN_SIDE} to {MAX_SIDE} pixels")
        return size


@dataclass(frozen=True)
class Walk:
    """A walk through noise around an image, which makes an animation.

    Attributes:
        num_frames: number of frames; None for 48, or 72 for the loop of a photo, or the length of a clip.
        loop: whether the first frame follows the last.
        start_scale: the coarsest scale that moves; finer ones move less. None for automatic.
        alpha: how strongly the walk is pulled back to the image.
        beta: smoothness of the motion, 0..1.
        shape: size of the frames.
        motion: relative speed; 1 suits most images, 2 is about twice as fast.
        vary: what is new in a variation of a clip: the "motion"; the "texture" even of cloth and solid things; or the "layout".
    """

    num_frames: int | None = None
    loop: bool = False
    start_scale: int | None = None
    alpha: float = 0.1
    beta: float = 0.9
    shape: Shape = Shape()
    motion: float = 1.0
    vary: Vary = "motion"

    def __post_init__(self) -> None:
        if self.vary not in get_args(Vary):
            raise ConfigError(f"`vary` {self.vary!r}: expected {' or '.join(get_args(Vary))}")

    @property
    def needs_noise(self) -> bool:
        """Whether it sets something that only a walk through noise has."""
        return self != Walk(self.num_frames, self.loop, shape=self.shape, motion=self.motion, vary=self.vary)

    def length(self, own: int = DEFAULT_FRAMES) -> int:
        """Number of frames, `own` by default."""
        return own if self.num_frames is None else self.num_frames


def is_plain_loop(walk: Walk, options: SingleImageOptions) -> bool:
    """Whether a clip is looped with its own frames."""
    return options.method == "auto" and walk.loop and walk.vary == "motion"
