"""SinGAN's cascade over a pyramid, trained level by level, and on it the base of single-image generators.

Levels count from 0, the coarsest. Images are float [B,3,H,W] in -1..1; sizes are (height, width) in pixels.
"""

from abc import abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

import torch
from torch import Tensor, nn
from torch.nn import functional as F

from vidgen.errors import ConfigError
from vidgen.models.networks.losses import accuracy, gradient_penalty
from vidgen.models.networks.single_image import Pyramid, Size, noise_loop, noise_walk, random_window, resize_to
from vidgen.models.translators.base import Carry, Translator
from vidgen.models.translators.settings.cascade import SingleImageConfig
from vidgen.types import Batch, Condition, Losses, Output, Stage

_SAME_IMAGE = 0.04
"""Largest mean difference of equal images, in units of -1..1: it allows for other methods of downscaling and compression."""


class Cascade[CarryT: Carry](Translator[CarryT]):
    """A pyramid of generators for one image or clip, trained from coarse to fine; each scale starts from the one below.

    Buffers:
        num_begun_scales: number of scales whose training has started.
    """

    num_begun_scales: Tensor
    size_multiple = 1

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("num_begun_scales", torch.tensor(0))

    @property
    def needed_footage(self) -> str:
        return "the image or clip that it has learned"

    def begin(self, stage: Stage) -> None:
        """Start scales up to the number of the stage; no effect if they have already been started."""
        if self.num_begun_scales.is_meta:
            return
        for level in range(int(self.num_begun_scales), stage.num_active_scales):
            if level > 0:
                self._start_from_scale_below(level)
            self.num_begun_scales.fill_(level + 1)
            self._prepare_scale(level)

    @abstractmethod
    def _start_from_scale_below(self, level: int) -> None:
        """Initialize a scale from the previous one."""

    def _prepare_scale(self, level: int) -> None:
        """Measure what a scale needs before its first step."""


def critic_loss(critic: Callable[[Tensor], Tensor], fake: Tensor, real: Tensor, output: Output) -> Tensor:
    """Return a patch critic's Wasserstein loss, and note its accuracy in the output. Gradients do not reach `fake`."""
    of_fake, of_real = critic(fake.detach()).float(), critic(real).float()
    # A critic's scores have no fixed zero, so it is right if it prefers the real patch to the generated one in the same place.
    output.accuracies["discriminator"] = accuracy([of_fake - of_real], [of_real - of_fake])
    return of_fake.mean() - of_real.mean()


@dataclass(frozen=True)
class Samples:
    """Number of samples generated so far; each has its own noise."""

    count: int

    def detach(self) -> Samples:
        return self


@dataclass(frozen=True)
class ScaleMemory:
    """State that is constant while a scale is trained.

    Attributes:
        level: the scale.
        real: [1,3,h,w], the image at that scale.
    """

    level: int
    real: Tensor

    def detach(self) -> Self:
        return self


@dataclass(frozen=True)
class Surroundings:
    """The neighborhood of the learned image in noise space, for levels with free noise.

    Attributes:
        sizes: of all levels.
        layout: the state at the input of the first free level.
        still: the fixed noise of every free level, by number.
    """

    translator: SingleImageTranslator
    sizes: tuple[Size, ...]
    layout: Any
    still: Mapping[int, Tensor]

    def walk(
        self, num_frames: int, *, alpha: float, beta: float, loop: bool, generator: torch.Generator | None
    ) -> Iterator[dict[int, Tensor]]:
        """Deviations from the fixed noise for every free level, frame by frame; zero for the first frame."""
        paths = {}
        for level, still in self.still.items():
            shape = self.translator.draw(level, self.sizes[level], 1, generator).shape
            if loop:
                paths[level] = noise_loop(shape, num_frames, alpha=alpha, beta=beta, device=still.device, generator=generator)
            else:
                paths[level] = noise_walk(shape, alpha=alpha, beta=beta, device=still.device, generator=generator)
        for _ in range(num_frames):
            yield {level: next(path) for level, path in paths.items()}

    def picture(self, away: Mapping[int, Tensor], amplitude: float = 1.0) -> Tensor:
        """The image [1,3,H,W] for given deviations, scaled by `amplitude`."""
        state = self.layout
        for level, still in self.still.items():
            state = self.translator.advance(level, still + amplitude * away[level], state, self.sizes[level])
        return self.translator._finished(state, self.sizes, None)


class SingleImageTranslator(Cascade[Samples | ScaleMemory]):
    """A generator trained on one image; every application is a cascade over its levels.

    Call the applications under `torch.inference_mode()` and the runtime's autocast, in eval mode. A "state" is passed from one
    level to the next.

    Buffers (all stored in the weights file, which suffices for every application):
        image: [1,3,H,W], -1..1, the image at the finest scale. has_image: whether it is set.
        amplitudes: [levels], of the noise; 1 at the coarsest.
    """

    config: SingleImageConfig
    pyramid: Pyramid
    image: Tensor
    amplitudes: Tensor
    has_image: Tensor

    def _register_progress(self) -> None:
        """Register the common buffers."""
        self.register_buffer("image", torch.zeros(1, 3, *self.pyramid.finest))
        self.register_buffer("amplitudes", torch.full((self.pyramid.num_levels,), self.config.noise_amplitude))
        self.amplitudes[0] = 1.0
        self.register_buffer("has_image", torch.tensor(0))

    @property
    def num_active_scales(self) -> int:
        """Levels whose training has started; finer ones are not used. On the meta device, without values, all levels."""
        return self.pyramid.num_levels if self.num_begun_scales.is_meta else max(1, int(self.num_begun_scales))

    # -- levels -------------------------------------------------------------------------------------------------------

    @abstractmethod
    def draw(self, level: int, size: Size, num_samples: int, generator: torch.Generator | None = None) -> Tensor:
        """Unit noise of a level for images of `size`."""

    @abstractmethod
    def fixed(self, level: int, size: Size) -> Tensor:
        """The noise of a level for reconstructing the image, for images of `size`."""

    @abstractmethod
    def advance(self, level: int, noise: Tensor, state: Any, size: Size) -> Any:
        """One level of the cascade; `state` is None at the coarsest."""

    @abstractmethod
    def picture(self, state: Any) -> Tensor:
        """The image [B,3,h,w] of a state, unclamped."""

    @abstractmethod
    def layout(self, level: int, sizes: Sequence[Size]) -> Any:
        """The input state of `level` that preserves the image's layout; None for level 0."""

    @abstractmethod
    def inject_image(self, reference: Tensor, level: int, sizes: Sequence[Size]) -> Any:
        """The input state of `level` that represents another image."""

    # -- applications -------------------------------------------------------------------------------------------------

    def generate(
        self,
        size: Size | None = None,
        *,
        start_scale: int = 0,
        start_image: Tensor | None = None,
        num_samples: int = 1,
        stop_scale: int | None = None,
        generator: torch.Generator | None = None,
    ) -> Tensor:
        """New images [num_samples,3,H,W].

        Args:
            size: of the result; the learned size by default. Any aspect.
            start_scale: first level with fresh noise; the coarser ones keep the layout of the learned image.
            start_image: an image [1,3,h,w] to inject at `start_scale` instead of the learned one.
            stop_scale: the last level to run; the result then has that level's size.
        """
        sizes = self.pyramid.sizes_for(size or self.pyramid.finest)
        state = self.layout(start_scale, sizes) if start_image is None else self.inject_image(start_image, start_scale, sizes)
        for level in range(start_scale, self._last_level(stop_scale) + 1):
            state = self.advance(level, self.draw(level, sizes[level], num_samples, generator), state, sizes[level])
        return self._finished(state, sizes, stop_scale)

    def reconstruct(self, stop_scale: int | None = None) -> Tensor:
        """The generator's reconstruction of the learned image [1,3,H,W]."""
        sizes = self.pyramid.sizes
        return self._finished(self.layout(self._last_level(stop_scale) + 1, sizes), sizes, stop_scale)

    def inject(self, reference: Tensor, scale: int, *, num_samples: int = 1, generator: torch.Generator | None = None) -> Tensor:
        """Regenerate an image [1,3,h,w] of any size in the style of the learned image, from level `scale` (1 or finer)."""
        size = self.pyramid.finest
        if reference.shape[-2:] != size:
            reference = resize_to(reference, size)
        return self.generate(size, start_scale=scale, start_image=reference, num_samples=num_samples, generator=generator)

    def animate(
        self,
        num_frames: int,
        *,
        alpha: float = 0.1,
        beta: float = 0.9,
        start_scale: int = 0,
        loop: bool = True,
        size: Size | None = None,
        generator: torch.Generator | None = None,
    ) -> Iterator[Tensor]:
        """Frames [1,3,H,W] of a walk through noise around the learned image; the first is the reconstructed image.

        Args:
            alpha: how strongly the walk is pulled back to the image.
            beta: smoothness of the walk, 0..1.
            start_scale: the first level that moves; finer starts move less.
            loop: close the path, so that the frame after the last is the first.
        """
        surroundings = self.surroundings(start_scale, size)
        for away in surroundings.walk(num_frames, alpha=alpha, beta=beta, loop=loop, generator=generator):
            yield surroundings.picture(away)

    def surroundings(self, start_scale: int, size: Size | None = None) -> Surroundings:
        """The neighborhood of the learned image for animations, with free noise from `start_scale`."""
        sizes = self.pyramid.sizes_for(size or self.pyramid.finest)
        still = {level: self.fixed(level, sizes[level]) for level in range(start_scale, self.num_active_scales)}
        return Surroundings(self, sizes, self.layout(start_scale, sizes), still)

    def _last_level(self, stop_scale: int | None) -> int:
        last = self.num_active_scales - 1
        return last if stop_scale is None else min(stop_scale, last)

    def _finished(self, state: Any, sizes: Sequence[Size], stop_scale: int | None) -> Tensor:
        """The clamped image, enlarged to full size if finer levels are untrained."""
        image = self.picture(state).float()
        if stop_scale is None:
            image = resize_to(image, sizes[-1])
        return image.clamp(-1, 1)

    # -- training -----------------------------------------------------------------------------------------------------

    def translate(self, condition: Condition, carry: Samples | ScaleMemory | None = None) -> tuple[Output, Samples]:
        """Samples of the condition's size; frame k of a stream is sample k."""
        num_samples, num_frames, *_, height, width = condition.main.shape
        begin = carry.count if isinstance(carry, Samples) else 0
        size = self.pyramid.size_for((height, width), self.config.known_size)
        frames = []
        for frame in range(begin, begin + num_frames):
            image = self.generate(size, num_samples=num_samples, generator=torch.Generator().manual_seed(frame))
            frames.append(resize_to(image, (height, width)).clamp(-1, 1))
        return Output(torch.stack(frames, dim=1)), Samples(begin + num_frames)

    def _prepare_scale(self, level: int) -> None:
        if self._knows_image:
            self._measure_amplitude(level)

    def memory(self, stage: Stage, batch: Batch) -> ScaleMemory:
        """The image at the stage's scale.

        Raises:
            ConfigError: it is not the image that the model was trained on.
        """
        self._set_training_image(batch.window_target)
        level = stage.num_active_scales - 1
        return ScaleMemory(level, self.pyramid.level(self.image, level))

    @property
    def _knows_image(self) -> bool:
        return not self.has_image.is_meta and bool(self.has_image)

    def _set_training_image(self, target: Tensor) -> None:
        if self._knows_image:
            self.check_image(target[:1, 0], "data")
            return
        self.image.copy_(self.pyramid.finest_of(target[:1, 0].float()))
        self.has_image.fill_(1)
        for level in range(self.num_active_scales):
            self._measure_amplitude(level)

    def check_image(self, image: Tensor, where: str) -> None:
        """
        Args:
            image: [1,3,h,w], -1..1; the method of downscaling does not matter.

        Raises:
            ConfigError: the model was trained on another image.
        """
        if float((self.pyramid.finest_of(image.float()) - self.image).abs().mean()) > _SAME_IMAGE:
            raise ConfigError(f"{where}: the model was trained on another image", hint="choose another folder for this one")

    @abstractmethod
    def _measure_amplitude(self, level: int) -> None:
        """Set the noise amplitude of a level from the reconstruction error of the previous levels."""

    # -- losses -------------------------------------------------------------------------------------------------------

    def _critic_losses(self, critic: nn.Module, output: Output, real: Tensor) -> Losses:
        """Losses of a critic; gradients do not reach the output."""
        fake = output.frames[:, 0].detach()
        quality = critic_loss(critic, fake, real, output)
        top, left, height, width = random_window((real.shape[-2], real.shape[-1]), self.config.penalty_crop_size)
        rows, columns = slice(top, top + height), slice(left, left + width)
        penalty = gradient_penalty(critic, real[..., rows, columns], fake[..., rows, columns], per_pixel=True)
        return {"discriminator": quality, "discriminator_penalty": self.config.penalty_weight * penalty}

    def _generator_losses(self, critic: nn.Module, fake: Tensor, reconstruction: Tensor, real: Tensor) -> Losses:
        """Losses of a generator: the critic's score of a sample, and the reconstruction error."""
        return {
            "generator": -critic(fake).float().mean(),
            "reconstruction": self.config.reconstruction_weight * F.mse_loss(reconstruction.float(), real),
        }
