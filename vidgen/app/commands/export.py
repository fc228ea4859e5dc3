"""`vidgen export`: export a model to run without vidgen."""

import itertools
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Literal

from vidgen.app.commands.frame_sizes import FrameSize, rows_and_columns
from vidgen.app.commands.functions import call
from vidgen.errors import ConfigError
from vidgen.system import config, durable
from vidgen.system.tasks import Argument, Checkpoint, Conditioning, Option, Overwrite, Source, Unused, WithFrames

Form = Literal["onnx", "openvino", "pt2"]
SUFFIXES: dict[Form, str] = {"onnx": ".onnx", "openvino": ".xml", "pt2": ".pt2"}
NUM_REAL_FRAMES = 3
NUM_INT8_FRAMES = 24


class Export(Conditioning):
    """Export one step of a model to run without vidgen.

    The graph takes the inputs of one frame (labels as ids), its noise and the recurrent state, and returns the frame and the next
    state. Its size is free, except for street-hd and models of a single image. It is compared with PyTorch before the file is
    written. A JSON card in its metadata describes all inputs.
    """

    examples = (
        "vidgen export runs/street -o street.onnx --check-on labels.mkv\nvidgen export runs/street -o street.xml --format openvino"
    )

    model: Annotated[Path, Argument("MODEL")]
    out: Annotated[Path, Option(also="-o")]
    """File to write: .onnx, .xml (OpenVINO; weights next to it) or .pt2."""
    format: Form | None = None
    """File format; pt2 is a torch.export program.  [default: by the suffix]"""
    check_on: Annotated[Source | None, Option("INPUT")] = None
    """Also compare with PyTorch on the first frames of this input."""
    precision: Literal["fp32", "int8"] = "fp32"
    """Precision of the wide layers; int8 is calibrated on --check-on, and is faster but changes the frames a little."""
    size: Annotated[FrameSize | None, Option("WxH")] = None
    """For street-hd, whose graph has one frame size: that size.  [default: 1024x512]"""
    checkpoint: Checkpoint = "auto"
    with_frames: WithFrames = False
    overwrite: Overwrite = False
    sparse_defaults: bool = False
    """Let OpenVINO feed the optional inputs of an .onnx file. The file then fails onnx's full check, and cannot be quantized."""

    def unused(self) -> Unused:
        """What belongs to a real input, and to run folders."""
        if self.check_on is None:
            yield "without `check_on`", ("instances", "input")
        if self.out.suffix.lower() != SUFFIXES["onnx"]:
            yield "unless the format is onnx", ("sparse_defaults",)
        if not self.model.is_dir():
            yield "unless the model is a run folder", ("checkpoint",)

    @property
    def form(self) -> Form:
        """The format, which must match the suffix.

        Raises:
            ConfigError: it does not.
        """
        by_suffix = {suffix: name for name, suffix in SUFFIXES.items()}
        form = self.format or by_suffix.get(self.out.suffix.lower())
        if form is None or SUFFIXES[form] != self.out.suffix.lower():
            needed = ", ".join(f"{suffix} for {name}" for suffix, name in by_suffix.items())
            raise ConfigError(f"{self.out}: the suffix {self.out.suffix or '(none)'} does not match a format; expected {needed}")
        return form

    def places(self) -> list[durable.Output]:
        """The file and, for OpenVINO, its weights."""
        beside = [self.out.with_suffix(".bin")] if self.form == "openvino" else []
        return [durable.Output(place) for place in (self.out, *beside)]

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Write one step of the model and compare it with torch; see `vidgen.inference.export`."""
        from vidgen.app.commands.inputs import further_inputs
        from vidgen.inference.export import export, with_graph_size
        from vidgen.inference.loading import GRAPH_SUFFIX
        from vidgen.inference.model import Model
        from vidgen.inference.streaming import conditions_of
        from vidgen.models.weights import sharing

        if self.model.suffix.lower() == GRAPH_SUFFIX:
            hint = "export the run or weights file that it was made from"
            raise ConfigError(f"{self.model}: is already an exported model", hint=hint)
        loaded = Model.load(self.model, device="cpu", precision="fp32", weights=self.checkpoint)
        sharing.prepare_for_export(loaded.translator, self.out, with_frames=self.with_frames)
        loaded.facts = replace(loaded.facts, keeps_frames=loaded.translator.keeps_frames)
        loaded.facts = with_graph_size(loaded.facts, None if self.size is None else rows_and_columns(self.size))
        arrays = []
        if self.check_on is not None:
            opened = loaded.open(self.check_on, further=further_inputs(loaded, self.input, instances=self.instances))
            session = loaded.session(opened.main.size, table=loaded.label_reader(None, opened.main))
            count = NUM_INT8_FRAMES if self.precision == "int8" else NUM_REAL_FRAMES
            arrays = [condition for _, condition in itertools.islice(conditions_of(session, opened), count)]
        condition = sharing.condition_without_paths(loaded.card.condition)
        facts = replace(loaded.facts, condition=config.from_data(condition, type(loaded.facts.condition), str(self.model)))
        hashes = {"weights": loaded.sha256, **loaded.card.pretrained}
        options: dict[str, Any] = {"form": self.form, "hashes": hashes, "real": arrays, "precision": self.precision}
        exported = export(
            loaded.translator,
            facts,
            loaded.card.inputs,
            self.out,
            with_defaults=True,
            sparse_defaults=self.sparse_defaults,
            **options,
        )
        card, files = exported.card, exported.files.values()
        return {
            "files": [str(file) for file in files],
            "kind": loaded.kind,
            "precision": card.precision,
            "inputs": {port.name: f"{port.dtype} {list(port.shape)}" for port in (*card.inputs, *card.noise)},
            "states": {port.name: f"{port.dtype} {list(port.shape)}" for port in card.states},
            "size_multiple": None if card.facts.fixed_size else card.facts.size_multiple,
            "difference_to_torch": card.check.difference,
            "difference_on_real_input": card.check.real_difference,
            "tolerance": card.check.tolerance,
            "megabytes": round(sum(file.stat().st_size for file in files) / 1e6, 1),
        }


def export(model: Path, out: Path, **options: Any) -> dict[str, Any]:
    """See `Export`; `options` are its own."""
    return call(Export, model=model, out=out, **options)
