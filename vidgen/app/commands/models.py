"""`vidgen models`: list, import, slim and describe models."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import pydantic

from vidgen.errors import ConfigError
from vidgen.inference.description import info
from vidgen.system import durable
from vidgen.system.tasks import Argument, Option, Overwrite, Task, Unused, WithFrames

if TYPE_CHECKING:
    import numpy as np


class ListModels(Task):
    """List translators with their configurations, and the included models."""

    examples = "vidgen models list"

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Read their descriptions."""
        from vidgen.app.commands import catalog

        return {**catalog.models(), **catalog.translators()}

    def to_text(self, result: Mapping[str, Any]) -> str:
        """A line for each; papers and configurations are in the JSON result."""
        from vidgen.app.commands import catalog

        trainable = {name: entry["about"] for name, entry in result.items() if isinstance(entry, Mapping)}
        return catalog.as_text({"Included models": catalog.models(), "Translators to train (see 'vidgen config list')": trainable})


class Weights(Task):
    """A command that writes a weights file."""

    out: Annotated[Path, Option(also="-o")]
    """Weights file to write (.safetensors)."""
    overwrite: Overwrite = False

    def check(self) -> None:
        """Check the suffix."""
        if self.out.suffix != ".safetensors":
            from vidgen.app.commands.inputs import suggestion

            raise ConfigError(f"{self.out}: weights are written as .safetensors", hint=suggestion(self.out, ".safetensors"))


class SlimModel(Weights):
    """Write a model file with only what translation needs, a fraction of the size."""

    examples = "vidgen models slim runs/street -o street.safetensors"

    model: Annotated[Path, Argument("MODEL")]
    with_frames: WithFrames = False

    def places(self) -> list[durable.Output]:
        """The file."""
        return [durable.Output(self.out)]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the weights; for a run, the averaged ones if available."""
        from vidgen.models.weights.model_file import read_card
        from vidgen.models.weights.sharing import write_slim

        write_slim(self.out, *read_card(self.model), with_frames=self.with_frames)
        return info(self.out)


def _size(text: str) -> str:
    if re.fullmatch(r"[1-9]\d*x[1-9]\d*", text) is None:
        raise ValueError("expected WIDTHxHEIGHT, such as 1024x512")
    return text


class ImportModel(Weights):
    """Convert published weights to a weights file of vidgen.

    FILES are named as published (latest_net_G.pth), or given as G=street.pth.
    """

    examples = "vidgen models import --from vid2vid latest_net_G0.pth latest_net_G1.pth -o city.safetensors"

    files: Annotated[tuple[str, ...], Argument("FILES"), pydantic.Field(min_length=1)]
    from_: Annotated[str, Option("SYSTEM")]
    """pix2pix, pix2pixhd, vid2vid, or singan (a folder)."""
    label_table: Annotated[str | None, Option("NAME|FILE|COUNT|none")] = None
    """Label table of its input.  [default: from the number of channels]"""
    size: Annotated[Annotated[str, pydantic.AfterValidator(_size)] | None, Option("WxH")] = None
    """Working resolution.  [default: that of the published models]"""
    foreground: Annotated[tuple[Annotated[int, pydantic.Field(ge=0)], ...], Option("CLASS")] = ()
    """Class of vid2vid's foreground branch; repeatable."""

    def unused(self) -> Unused:
        """What belongs to models with a condition."""
        if self.from_ == "singan":
            yield "on SinGAN", ("label_table", "size", "foreground")

    @property
    def clusters(self) -> list[str]:
        """pix2pixHD's file of clusters; its styles are written next to the weights."""
        return [file for file in self.files if file.endswith(".npy")]

    def places(self) -> list[durable.Output]:
        """The weights and any styles."""
        return [durable.Output(self.out), *([durable.Output(self._styles)] if self.clusters else [])]

    @property
    def _styles(self) -> Path:
        return self.out.with_suffix(".styles.safetensors")

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Convert the files; see `vidgen.models.weights.published`."""
        from vidgen.inference.styles import Styles
        from vidgen.models.weights import published, singan
        from vidgen.models.weights.sharing import write_shared

        if len(self.clusters) > 1:
            raise ConfigError(
                f"{self.clusters[1]}: only one file of style clusters can be imported; {self.clusters[0]} was already given"
            )
        others = [file for file in self.files if file not in self.clusters]
        found = [Styles(_centers(file), {"imported": file}) for file in self.clusters]
        if self.from_ == "singan":
            made = singan.import_weights(_single_folder(others))
        else:
            width, height = (int(side) for side in self.size.split("x")) if self.size else (0, 0)
            size = (height, width) if self.size else None
            made = published.import_weights(self.from_, others, labels=self.label_table, size=size, foreground=self.foreground)
        with durable.together():
            for styles in found:
                styles.write(self._styles)
            write_shared(self.out, made, with_frames=True)  # a conversion keeps what the published files hold
        return info(self.out)


class Info(Task):
    """Describe a weights file or run."""

    examples = "vidgen models info runs/street"

    file: Annotated[Path, Argument("FILE")]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Read and describe it."""
        return info(self.file)


def _centers(file: str) -> dict[int, np.ndarray]:
    import numpy as np

    from vidgen.models.weights import arrays

    return {label: np.array(centers, np.float32) for label, centers in arrays.read_array_dictionary(Path(file)).items()}


def _single_folder(files: Sequence[str]) -> Path:
    if len(files) != 1:
        raise ConfigError(f"`from` singan: expected one folder, got {len(files)} names")
    return Path(files[0])
