"""Commands that generate one image, or samples, from an image."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

from pydantic import Field

from vidgen.app.commands.animate import animate_each
from vidgen.app.commands.functions import call
from vidgen.app.commands.one_image import OneImage, Shaped, ToImage, read_by, stated
from vidgen.errors import ConfigError, InputError
from vidgen.system import durable
from vidgen.system.tasks import Argument, MetricNetworks, Option

if TYPE_CHECKING:
    import numpy as np

    from vidgen.animation.options import Purpose
    from vidgen.evaluation.metrics.learned import MetricNetworks as Networks

log = logging.getLogger(__name__)

_SHEET = "sheet.png"

Scale = Annotated[int, Field(ge=0)]


class Sample(Shaped, OneImage):
    """Generate new images in the style of a single image."""

    examples = "vidgen sample birds.png -o sheet.png --num-samples 6 --aspect 16:9 --score"

    image: Annotated[Path, Argument("IMAGE")]
    out: Annotated[Path, Option("PATH", "-o")]
    """Contact sheet (.png), or folder for the samples and the sheet."""
    num_samples: Annotated[int, Field(ge=1, le=1000)] = 6
    """Number of samples."""
    start_scale: Scale = 0
    """Coarsest scale that varies; finer ones keep the layout."""
    score: bool = False
    """Measure fidelity, diversity and copying."""
    pretrained: MetricNetworks = ()

    def check(self) -> None:
        """Check that pretrained networks are used."""
        for name in (entry.partition("=")[0] for entry in self.pretrained):
            if name != "sifid":
                raise ConfigError(f"`pretrained` {name}: not used for scores of samples; sifid=FILE adds SIFID")
            if not self.score:
                raise ConfigError(f"`pretrained` {name}: only used for scores", hint="add `score`")

    def places(self) -> list[durable.Output]:
        """The sheet, or the folder."""
        if self.out.suffix and self.out.suffix.lower() != ".png":
            raise InputError(f"{self.out}: images are written as .png, or into a folder")
        return [durable.Output(self.out, "file" if self.out.suffix else "folder")]

    def reads(self) -> list[Path]:
        """The image."""
        return read_by([self.image])

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Write and measure the samples."""
        from vidgen.animation import library
        from vidgen.animation.images import contact_sheet, read_image, size_text
        from vidgen.evaluation.networks import WeightsFile, load_networks
        from vidgen.media import images

        files = WeightsFile.parse_all(self.pretrained)
        networks = load_networks(files, files)[0]
        image, settings = read_image(self.image), self.settings()
        samples = list(library.sample(image, self.num_samples, settings, shape=self.shape(), start_scale=self.start_scale))
        original = image.downscaled(settings.side("sample", max(image.size))).pixels
        sheet = contact_sheet([original, *samples], num_columns=min(4, len(samples) + 1))
        (place,) = self.places()
        if place.is_file:
            images.write_png(self.out, samples[0] if self.num_samples == 1 and not self.score else sheet)
        else:
            encoded = {f"{index:03d}.png": images.encode_png(pixels) for index, pixels in enumerate(samples)}
            durable.fill_output_folder(place, {**encoded, _SHEET: images.encode_png(sheet)})
        scores = {"scores": score_samples(samples, original, networks)} if self.score else {}
        return {"samples": len(samples), "size": size_text(samples[0].shape), **scores}


class SuperResolve(ToImage):
    """Enlarge an image with detail from the image itself."""

    examples = "vidgen super-resolve small.png -o large.png --factor 4"

    image: Annotated[Path, Argument("IMAGE")]
    factor: Annotated[float, Field(gt=1)] = 4.0
    """Upscaling factor per side."""

    def planned(self) -> tuple[Path, Purpose]:
        """The image."""
        return self.image, "super_resolution"

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Enlarge the image, with detail from the image itself."""
        from vidgen.animation import library

        return self.write(library.super_resolve(self.image, self.factor, self.settings()))


class EditImage(ToImage):
    """Hide the seams in a photo whose parts you moved by hand.

    IMAGE is the original, EDITED its copy with parts copied or moved.
    """

    examples = "vidgen edit-image tree.png moved.png -o out.png"

    image: Annotated[Path, Argument("IMAGE")]
    edited: Annotated[Path, Argument("EDITED")]
    mask: Path | None = None
    """Mask of the edited regions (white = edited).  [default: the difference of the two images]"""
    start_scale: Scale | None = None
    """Scale the edit is injected at; finer scales keep more of it."""

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Render the edited parts in the style of the original."""
        from vidgen.animation import library

        settings = self.settings()
        return self.write(library.edit_image(self.image, self.edited, settings, mask=self.mask, start_scale=self.start_scale))


class Harmonize(ToImage):
    """Blend a pasted object into an image.

    NAIVE is the image with the object pasted in.
    """

    examples = "vidgen harmonize pasted.png --image painting.png --mask mask.png -o out.png"

    naive: Annotated[Path, Argument("NAIVE")]
    image: Path
    """The image without the pasted object."""
    mask: Path | None = None
    """Mask of the pasted object (white).  [default: the difference of the two images]"""
    start_scale: Scale | None = None
    """Scale the composite is injected at; finer scales keep more of it."""

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Render the object in the style of the image."""
        from vidgen.animation import library

        settings = self.settings()
        return self.write(library.harmonize(self.naive, self.image, settings, mask=self.mask, start_scale=self.start_scale))


class Paint(ToImage):
    """Render a rough painting in the style of an image."""

    examples = "vidgen paint sketch.png --image photo.png -o out.png --start-scale 1"

    painting: Annotated[Path, Argument("PAINTING")]
    image: Path
    """The image whose style to use."""
    start_scale: Scale = 1
    """Scale the painting is injected at; finer scales keep more of it."""

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Render the painting."""
        from vidgen.animation import library

        return self.write(library.paint(self.painting, self.image, self.settings(), start_scale=self.start_scale))


def score_samples(samples: Sequence[np.ndarray], original: np.ndarray, networks: Networks | None = None) -> dict[str, Any]:
    """The three scores of `vidgen.evaluation.metrics.single`, or the reason for a missing one; images are uint8 [H,W,C].

    Args:
        networks: the network for SIFID, to compute it too.
    """
    import numpy as np
    import torch

    from vidgen.evaluation.metrics.single import sifid, single_scores

    tensors = [torch.from_numpy(np.ascontiguousarray(pixels[:, :, :3])).permute(2, 0, 1).float() / 255 for pixels in samples]
    reference = torch.from_numpy(original).permute(2, 0, 1).float() / 255
    scores = single_scores(tensors, reference)
    if networks is not None and networks.sifid is not None:
        scores["sifid"] = sifid(networks, [pixels[:, :, :3] for pixels in samples], original)
    for name, value in scores.items():
        if value.note:
            log.warning("%s: %s", name, value.note)
    return stated(scores)


# Functions for these commands.


def animate(source: str, output: str, **options: Any) -> dict[str, Any]:
    """See `vidgen.app.commands.animate.Animate`."""
    return animate_each([source], output, **options)


def sample(image: Path, output: Path, **options: Any) -> dict[str, Any]:
    """See `Sample`."""
    return call(Sample, image=image, out=output, **options)


def super_resolve(image: Path, output: Path, **options: Any) -> dict[str, Any]:
    """See `SuperResolve`."""
    return call(SuperResolve, image=image, out=output, **options)


def harmonize(naive: Path, image: Path, output: Path, **options: Any) -> dict[str, Any]:
    """See `Harmonize`."""
    return call(Harmonize, naive=naive, image=image, out=output, **options)


def edit(image: Path, edited: Path, output: Path, **options: Any) -> dict[str, Any]:
    """See `EditImage`."""
    return call(EditImage, image=image, edited=edited, out=output, **options)
