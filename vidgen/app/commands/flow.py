"""`vidgen flow`: estimate optical flow, measure its accuracy, and train its network."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import Field

from vidgen.errors import ConfigError, InputError, printable
from vidgen.models.weights.devices import current_device, measuring_on
from vidgen.system import durable
from vidgen.system.tasks import Argument, Backend, Count, Device, Option, Overwrite, Source, Task, Unused

if TYPE_CHECKING:
    from torch import Tensor

    from flow.engines import Engine
    from vidgen.media.frames import FrameSink

Kind = Literal["flow", "picture"]

_REPLACED = ".replaced"
_FLOW_SUFFIXES = (".flo", ".pfm")


class EngineTask(Task):
    """Options for the flow engine."""

    engine: Annotated[str, Option("NAME")] = "dis"
    """dis, dis-fast, farneback, learned or raft-*."""
    engine_weights: Path | None = None
    """Weights file of the engine, or folder of flow files."""
    sha256: Annotated[str | None, Option("HEX")] = None
    """Expected checksum of the weights file."""

    def unused(self) -> Unused:
        """A checksum without a file."""
        if self.engine_weights is None and "learned" not in self.engine:
            yield "without `engine_weights`", ("sha256",)


class Estimate(EngineTask):
    """Estimate the optical flow between two images or along a video."""

    examples = "vidgen flow estimate drive.mp4 -o flow.mp4\nvidgen flow a.png b.png -o flow.flo --occlusion occluded.png"

    first: Annotated[Source, Argument("FIRST")]
    second: Annotated[Source | None, Argument("[SECOND]")] = None
    out: Annotated[Source | None, Option("PATH", "-o")] = None
    """.flo, .pfm, .png or video file, or a folder of .flo files."""
    occlusion: Annotated[Source | None, Option("OUT", reads=False)] = None
    """Write the occlusion mask: .png, video or folder."""
    into: Literal["previous", "next"] | None = None
    """Frame the flow points into.  [default: previous; next for two images]"""
    kind: Kind | None = None
    """Raw vectors or color wheel.  [default: by the output's suffix]"""
    max_flow: Annotated[float, Field(gt=0)] | None = None
    """Flow magnitude in pixels with full saturation."""
    backend: Backend = "torch"
    device: Device = "auto"
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """Also the scale of colors, if none are written, and a device without a network."""
        yield from super().unused()
        if self.written_kind != "picture":
            yield "unless flow is written as colors", ("max_flow",)
        if not self.engine.startswith(("learned", "raft")) or self.backend not in ("auto", "torch"):
            yield "unless torch runs the `engine` learned or RAFT", ("device",)

    def check(self) -> None:
        """Check that there is an output and that the engine supports it."""
        if self.backend not in ("auto", "torch") and self.engine != "learned":
            raise ConfigError(f"`backend` {self.backend}: only available for the engine learned, not for {self.engine}")
        if self.out is None and self.occlusion is None:
            raise InputError("no output was given", hint="use `out`, `occlusion` or both")
        if self.occlusion is not None and self.engine == "folder":
            raise InputError("`occlusion`: needs flow in both directions, but a folder of flow files has only one direction")

    @property
    def written_kind(self) -> Kind | None:
        """Whether vectors or images are written."""
        return None if self.out is None else _kind_for(self.out, self.kind, is_pair=self.second is not None)

    def places(self) -> list[durable.Output]:
        """Flow and occlusion."""
        from vidgen.media.frames import output_place

        is_pair, places = self.second is not None, []
        if self.occlusion is not None:
            _kind_for(self.occlusion, "picture", is_pair=is_pair)
            places.append(output_place(self.occlusion, single=is_pair))
        if self.out is not None:
            numbers = durable.Output(Path(self.out), "file" if is_pair else "folder")
            places.append(output_place(self.out, single=is_pair) if self.written_kind == "picture" else numbers)
        return places

    def reads(self) -> list[Path]:
        """Images and weights."""
        from vidgen.media.frames import files_read

        weights = [] if self.engine_weights is None else [self.engine_weights]
        return [*(file for where in (self.first, self.second) if where is not None for file in files_read(where)), *weights]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Estimate and write flow between two images or all consecutive frames of a video.

        Returns:
            output, occlusion, kind, engine, backend (for the engine learned, and the reason for its choice), num_fields,
            max_flow (None for numbers), occluded_share (None without occlusion).
        """
        is_quick = self.engine == "learned" and self.second is not None  # done before a GPU has started
        is_for_cpu = self.backend not in ("auto", "torch") or (is_quick and self.device == "auto")
        with measuring_on("cpu" if is_for_cpu else self.device):
            return self._estimate(claim)

    def _estimate(self, claim: durable.Claim) -> dict[str, Any]:
        import numpy as np

        from flow.engines import Learned, create_engine
        from flow.files import write_flow
        from vidgen.evaluation.metrics.motion import offloaded
        from vidgen.inference.flow import learned_network
        from vidgen.inference.flow_fields import clip_scale, estimated, image_pair, video_pairs, write_folder, write_images
        from vidgen.media.frames import open_sink, open_source

        may_export = self.engine == "learned" and current_device().type == "cpu"
        network = learned_network(self.backend, self.engine_weights) if may_export else None
        if network is not None:
            compute: Engine = Learned(self.engine_weights, self.sha256, network=network)
        else:
            compute = offloaded(create_engine(self.engine, path=self.engine_weights, sha256=self.sha256))
        source, kind, max_flow = open_source(self.first), self.written_kind, self.max_flow
        if self.second is None:
            pairs = video_pairs(source, self.into or "previous")
        else:
            pairs = image_pair(source, open_source(self.second), self.into or "next")
        shares: list[float] = []

        def open_images(where: str) -> AbstractContextManager[FrameSink]:
            is_pair = self.second is not None
            return open_sink(
                where,
                time_base=source.time_base,
                frame_rate=source.frame_rate,
                pixel_aspect=source.pixel_aspect,
                single=is_pair,
                claim=claim,
            )

        with durable.together(), ExitStack() as stack:
            sink = None if self.occlusion is None else stack.enter_context(open_images(self.occlusion))
            fields = estimated(pairs, compute, sink, shares)
            if self.out is None:
                num_fields = sum(1 for _ in fields)
            elif kind == "picture":
                if max_flow is None and self.second is None:
                    max_flow = clip_scale(source)
                with open_images(self.out) as images:
                    num_fields, max_flow = write_images(fields, images, max_flow)
            elif self.second is None:
                num_fields = write_folder(fields, durable.Output(Path(self.out), "folder"))
            else:
                write_flow(self.out, next(fields)[0])
                num_fields = 1
        chosen = {"backend": "torch", "why": "requested"} if self.engine == "learned" else None
        return {
            "output": self.out,
            "occlusion": self.occlusion,
            "kind": kind,
            "engine": self.engine,
            "backend": chosen if network is None else network.describe(),
            "num_fields": num_fields,
            "max_flow": max_flow if kind == "picture" else None,
            "occluded_share": float(np.mean(shares)) if shares else None,
        }


def _kind_for(output: str, kind: Kind | None, *, is_pair: bool) -> Kind:
    """The kind of output for a file name.

    Raises:
        InputError: the name is empty, or the kind cannot have it.
    """
    if not output.strip():
        raise InputError("the output has no name")
    suffix = "" if output.endswith(("/", os.sep)) else Path(output).suffix.lower()
    possible: tuple[Kind, ...]
    if is_pair:
        possible = {".flo": ("flow",), ".pfm": ("flow",), ".png": ("picture", "flow")}.get(suffix, ())  # type: ignore[assignment]
        names = "a .flo, .pfm or .png file"
    else:
        possible = ("flow", "picture") if not suffix else () if suffix in _FLOW_SUFFIXES else ("picture",)
        names = "a folder or a video file"
    chosen = kind or next(iter(possible), None)
    if chosen is None or chosen not in possible:
        what = "two images" if is_pair else "a video"
        raise InputError(f"{printable(output)}: expected {names} for the {kind or 'flow'} of {what}")
    return chosen


class Eval(EngineTask):
    """Measure engines (comma-separated) against ground-truth flow."""

    examples = "vidgen flow eval middlebury --engine dis,farneback"

    folder: Annotated[Source, Argument("FOLDER")]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Measure each engine on all pairs of a folder; see `vidgen.evaluation.known_flow`."""
        from flow.engines import create_engine, describe
        from vidgen.evaluation.known_flow import mean_scores, measure, read_pairs

        known, results = read_pairs(Path(self.folder)), {}
        for engine in self.engine.split(","):
            compute = create_engine(engine, path=self.engine_weights, sha256=self.sha256)
            pairs = {name: measure(compute, *pair) for name, pair in known.items()}
            mean = mean_scores(list(pairs.values()))
            results[engine] = {"engine": describe(engine, self.engine_weights), "pairs": pairs, "mean": mean}
        return results


class Table(Task):
    """Compare the accuracy, robustness and speed of flow engines."""

    examples = "vidgen flow table --middlebury middlebury --engine dis,learned --num-streets 1"

    engine: Annotated[str, Option("A,B")] = "dis,dis-fast,farneback,learned"
    """Engines to compare."""
    engine_weights: Path | None = None
    """Weights for the engine 'learned', instead of the included ones."""
    middlebury: Annotated[Path | None, Option("FOLDER")] = None
    """Also measure on the Middlebury pairs in this folder."""
    motorcycle: bool = False
    """Also measure on the stereo pair of scikit-image."""
    num_streets: Count = 6
    """Number of held-out drives to render."""

    def unused(self) -> Unused:
        """Weights without their engine."""
        if "learned" not in self.engine.split(","):
            yield "without `engine` learned", ("engine_weights",)

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Measure on all pairs with known flow; see `vidgen.evaluation.flow_table`."""
        from vidgen.data.rendered.flow_pairs import held_out_pairs
        from vidgen.evaluation.flow_table import table

        return table(
            self.engine.split(","),
            weights=self.engine_weights,
            middlebury=self.middlebury,
            motorcycle=self.motorcycle,
            streets=list(held_out_pairs(self.num_streets)),
        )

    def to_text(self, result: dict[str, Any]) -> str:
        """A table in Markdown."""
        from vidgen.evaluation.flow_table import as_text

        return as_text(result)


class Train(Task):
    """Train the flow network, or continue training it."""

    examples = "vidgen flow train -o runs/flow --textures photos --measure middlebury"

    out: Annotated[Path, Option(also="-o")] = Path("runs/flow")
    """Run folder; training continues if it has a run, or with -y starts again."""
    textures: Path | None = None
    """Photos used as textures for the synthetic scenes."""
    video: Annotated[Source | None, Option("INPUT")] = None
    """Fine-tune on this video, unsupervised."""
    init: Annotated[Path | None, Option("FILE")] = None
    """Start from these weights."""
    num_streets: Annotated[int, Field(ge=0)] = 0
    """Number of drives to render and mix in, as frames, label maps and line art."""
    drives: Annotated[Path | None, Option("FOLDER")] = None
    """Rendered drives to mix in, from 'vidgen data drive --pairs'."""
    motion_scale: Annotated[float, Field(gt=0), Option("PIXELS")] = 3.0
    """Typical motion in the synthetic scenes."""
    max_noise: Annotated[float, Field(ge=0, le=1), Option("SHARE")] = 0.03
    """Strongest noise, as a share of the range of values."""
    measure: Annotated[Path | None, Option("FOLDER")] = None
    """Ground-truth pairs to evaluate at every checkpoint."""
    steps: Count = 10000
    """Number of training steps."""
    height: Count = 160
    """Height of the training crops."""
    width: Count = 192
    """Width of the training crops."""
    batch_size: Count = 4
    """Pairs per step."""
    learning_rate: Annotated[float, Field(gt=0)] = 8e-4
    """Peak learning rate."""
    precision: Literal["fp32", "bf16"] = "fp32"
    """Precision of the arithmetic."""
    device: Annotated[str, Option("cpu|cuda[:N]|mps")] = "cpu"
    """Compute device."""
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """What belongs to synthetic scenes."""
        if self.video is not None:
            yield "with a `video`", ("textures", "num_streets", "drives", "motion_scale", "max_noise")

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Train on synthetic pairs, or fine-tune on a video, which must fit in memory."""
        return self.train()

    def train(self, **settings: Any) -> dict[str, Any]:
        """As `run`, with further fields of `vidgen.training.flow_network.TrainConfig`."""
        from dataclasses import asdict

        from vidgen.evaluation.known_flow import measure, read_pairs
        from vidgen.models.runtime import choose_device
        from vidgen.training.flow_network import CHECKPOINT, LOCK, LOG, WEIGHTS, TrainConfig, check_folder

        device = str(choose_device(self.device))
        names: dict[str, Literal["float32", "bfloat16"]] = {"fp32": "float32", "bf16": "bfloat16"}
        of_scenes: dict[str, Any] = {} if self.video else {"motion_scale": self.motion_scale, "max_noise": self.max_noise}
        config = TrainConfig(
            num_steps=self.steps,
            height=self.height,
            width=self.width,
            batch_size=self.batch_size,
            learning_rate=self.learning_rate,
            precision=names[self.precision],
            **{**of_scenes, **settings},
        )
        pairs = {} if self.measure is None else read_pairs(self.measure)

        def endpoint_errors(network: Engine) -> dict[str, float]:
            def on_device(first: Tensor, second: Tensor) -> Tensor:
                return network(first.to(device), second.to(device)).cpu()

            return {f"endpoint_error_{name}": measure(on_device, *pair)["endpoint_error"] for name, pair in pairs.items()}

        if not (self.out / _REPLACED).is_dir():
            check_folder(self.out)
        files = [self.out / name for name in (WEIGHTS, LOG, CHECKPOINT)]
        with durable.held_folder(self.out, LOCK), _keeping_earlier_run(files):
            if self.overwrite:
                durable.check_places(list(map(durable.Output, files)), inputs=filter(None, [self.init]), overwrite=True)
                _set_aside(files)
            options = {"evaluate": endpoint_errors, "initial": self.init, "device": device}
            weights = self._train(config, options)
        return {"weights": str(weights), "settings": asdict(config)}

    def _train(self, config: Any, options: dict[str, Any]) -> Path:
        import torch

        from flow.synthetic import read_textures
        from vidgen.data.rendered.flow_pairs import rendered_pairs, training_pairs
        from vidgen.media.frames import open_source
        from vidgen.training.flow_network import fine_tune, train_supervised

        if self.video is None:
            made = training_pairs(self.num_streets, config.height, config.width)
            made += rendered_pairs(self.drives) if self.drives else []
            worn = read_textures(self.textures) if self.textures else ()
            return train_supervised(self.out, config, textures=worn, known_pairs=made, **options)
        clip = torch.stack([torch.from_numpy(frame.pixels).permute(2, 0, 1) for frame in open_source(self.video)])
        return fine_tune(self.out, config, clip, **options)


@contextmanager
def _keeping_earlier_run(files: Sequence[Path]) -> Iterator[None]:
    """Let a run that was set aside wait until its replacement is complete, and bring it back if that has saved nothing.

    Args:
        files: those of a run; the last one is its checkpoint.
    """
    aside = files[-1].with_name(_REPLACED)

    def restore() -> None:
        if not (files[-1].exists() and (aside / files[-1].name).exists()):
            for file in files:
                if (aside / file.name).exists():
                    durable.operations.replace(aside / file.name, file)
            durable.remove_if_empty(aside)

    restore()  # after a kill
    try:
        yield
    except BaseException:
        restore()
        raise
    durable.operations.remove(aside)


def _set_aside(files: Sequence[Path]) -> None:
    """Move a run out of the way. If a complete one waits there already, this one is its unfinished replacement."""
    aside = files[-1].with_name(_REPLACED)
    is_taken = aside.exists()
    durable.operations.make_folder(aside)
    for file in filter(Path.exists, files):
        if is_taken:
            durable.operations.remove(file)
        else:
            durable.operations.replace(file, aside / file.name)
