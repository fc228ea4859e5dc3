"""Shared options and results of the commands for a single image or clip."""

from __future__ import annotations

import math
import time
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import pydantic

from vidgen.errors import ConfigError, InputError
from vidgen.models.weights.devices import on_device
from vidgen.system import durable
from vidgen.system.tasks import Device, Duration, Option, Overwrite, Seed, Task, Threads, Unused

if TYPE_CHECKING:
    import numpy as np

    from vidgen.animation.options import Purpose, Shape, SingleImageOptions
    from vidgen.animation.results import Plan
    from vidgen.evaluation.metrics.score import Score

SMALLEST, LARGEST = 16, 8192


def _two_numbers(text: str, separator: str, example: str) -> tuple[float, float]:
    try:
        first, second = (float(part) for part in text.lower().split(separator))
    except ValueError:
        first = second = math.nan
    if not (0 < first < math.inf and 0 < second < math.inf):
        raise ValueError(f"expected WIDTH{separator}HEIGHT, such as {example}")
    return first, second


def _size(text: str) -> str:
    _two_numbers(text, "x", "320x180")
    return text


def _aspect(text: str) -> str:
    _two_numbers(text, ":", "16:9")
    return text


def _side(text: str) -> str:
    if text != "auto" and not (text.isdecimal() and SMALLEST <= int(text) <= LARGEST):
        raise ValueError(f"expected auto, or pixels from {SMALLEST} to {LARGEST}")
    return text


class Shaped(Task):
    """The size of the result."""

    size: Annotated[Annotated[str, pydantic.AfterValidator(_size)] | None, Option("WxH")] = None
    """Output size (WxH)."""
    aspect: Annotated[Annotated[str, pydantic.AfterValidator(_aspect)] | None, Option("W:H")] = None
    """Output aspect ratio, keeping the original area; a photo's loop is cropped."""

    def shape(self) -> Shape:
        """The options as a `Shape`.

        Raises:
            ConfigError: both are given.
        """
        from vidgen.animation.options import Shape

        if self.size is not None and self.aspect is not None:
            raise ConfigError("`size` and `aspect`: use only one of them")
        if self.size is not None:
            width, height = _two_numbers(self.size, "x", "")
            return Shape(size=(round(height), round(width)))
        if self.aspect is not None:
            width, height = _two_numbers(self.aspect, ":", "")
            return Shape(aspect=width / height)
        return Shape()


class OneImage(Task):
    """A model of a single image or clip."""

    method: Literal["auto", "patch", "fast", "consingan", "singan"] = "patch"
    """patch: nearest patches, no training; fast: small SinGAN, minutes; consingan, singan: as published."""
    time_limit: Duration | None = None
    """Training time, such as 90s, 5m, 1h30m."""
    run_: Annotated[Path | None, Option("FOLDER", several="never", reads=False)] = None
    """Run folder: train into it, or reuse the model trained there."""
    max_size: Annotated[str, pydantic.AfterValidator(_side), Option("auto|N")] = "auto"
    """Downscale to this longer side first."""
    dry_run: Annotated[bool, Option(several="never")] = False
    """Print scales and estimated time; do not train."""
    device: Device = "auto"
    threads: Threads = None
    seed: Seed = 0
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """What only a training takes."""
        if not self.settings().trains:
            yield "without a `method` that trains", ("time_limit",)

    def settings(self) -> SingleImageOptions:
        """The options as `SingleImageOptions`."""
        from vidgen.animation.options import SingleImageOptions

        side = None if self.max_size == "auto" else int(self.max_size)
        return SingleImageOptions(self.method, self.time_limit, side, self.run_, self.seed, self.device)

    def planned(self) -> tuple[str | Path, Purpose]:
        """The source and purpose of the model."""
        return dict(self)["image"], "sample"

    def preview(self) -> Plan:
        """Plan the work, for a dry run."""
        from vidgen.animation import library

        return library.plan(*self.planned(), self.settings())

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Write and describe the result."""
        raise NotImplementedError

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Create the result, or with --dry-run, only the plan."""
        from vidgen.models.runtime import limit_threads

        started = time.monotonic()
        limit_threads(self.threads)
        if self.dry_run:
            return self.preview().report()
        with on_device(self.device):
            values = self.make(claim)
        out = str(dict(self)["out"])
        method = "patch" if self.method == "auto" else self.method
        return {"output": out, "method": method, **values, "seconds": round(time.monotonic() - started, 1)}


class ToImage(OneImage):
    """A command that writes one image."""

    out: Annotated[Path, Option("PATH", "-o")]
    """Image to write (.png)."""

    def places(self) -> list[durable.Output]:
        """The image."""
        if self.out.suffix.lower() != ".png":
            raise InputError(f"{self.out}: images are written as .png")
        return [durable.Output(self.out)]

    def reads(self) -> list[Path]:
        """All input images."""
        return read_by(getattr(self, name, None) for name in ("image", "edited", "naive", "painting", "mask"))

    def write(self, pixels: np.ndarray) -> dict[str, Any]:
        """Write the image and return its size."""
        from vidgen.animation.images import size_text
        from vidgen.media import images

        images.write_png(self.out, pixels)
        return {"size": size_text(pixels.shape)}


def read_by(places: Iterable[str | Path | None]) -> list[Path]:
    """The files at these paths, to protect them from being overwritten."""
    from vidgen.media.frames import files_read

    return [file for where in places if where is not None for file in files_read(where)]


def stated(scores: Mapping[str, Score]) -> dict[str, Any]:
    """Each value, or the reason for its absence."""
    return {name: score.reason if score.value is None else round(score.value, 4) for name, score in scores.items()}
