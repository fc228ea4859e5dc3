"""`vidgen keyframes`: a whole clip in the style of a few frames that were painted over."""

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Literal

import numpy as np

from vidgen.app.commands import answers
from vidgen.app.commands.footage import FootageTask
from vidgen.editing.stylization import correction
from vidgen.editing.stylization.keyframes import Keys, checked_cuts, read_keys
from vidgen.editing.stylization.look import NUM_STEPS, averaged_over_shifts, learned_look
from vidgen.editing.stylization.propagation import propagated
from vidgen.editing.stylization.unfinished import training_folder
from vidgen.errors import ConfigError, printable
from vidgen.media.frames import FrameSource, files_read, output_place, write_edited
from vidgen.media.places import look_path
from vidgen.media.planning import Request, plan_result
from vidgen.media.working import OpaqueSource
from vidgen.system import durable, progress
from vidgen.system.tasks import (
    Argument,
    Clips,
    Compute,
    Count,
    Duration,
    Keep,
    Open,
    Option,
    Seed,
    Source,
    Unused,
    unused_rate,
)


class Keyframes(FootageTask, Compute):
    """Give a whole clip the style of a few frames that you painted over.

    STYLED are frames of the clip, restyled by hand or by any program. Each is placed by its edges, and by the frame number in
    its name. If they only correct the clip's colors or light, it keeps its own detail. The style is also saved as a small
    model for 'vidgen translate' and 'vidgen live'.
    """

    examples = "vidgen keyframes clip.mp4 styled/3.png\nvidgen keyframes clip.mp4 styled/ -o painted.mp4 --time-limit 5m"
    mark = "-styled"

    clips: Annotated[Clips, Argument("CLIP", several="all", decides=False, is_one=True)] = ()
    styled: Annotated[tuple[Source, ...], Argument("STYLED...", several="never")] = ()
    at: Annotated[tuple[str, ...], Option("TIME")] = ()
    """Time of a styled frame, such as 12.4s; repeatable. [default: by its name]"""
    open_: Open = False
    method: Literal["auto", "strokes", "correction"] = "auto"
    """Move the painted strokes, or keep the clip's detail and learn a correction."""
    steps: Count | None = None
    """Training steps. [default: 200 for strokes, 500 for a correction]"""
    time_limit: Duration | None = None
    """Train for this time instead, such as 90s, 5m."""
    keep: Keep = ()
    seed: Seed = 0

    def unused(self) -> Unused:
        """The rate of folders, and one of two lengths."""
        yield from unused_rate(self.clip)
        if self.time_limit is not None:
            yield "with a `time_limit`", ("steps",)

    def check(self) -> None:
        """Check that there is a look to learn."""
        super().check()
        if not self.styled and self.inputs is None:
            raise ConfigError("no styled frame was given", hint="paint over a frame of the clip, and add its file")

    def request(self) -> Request:
        """What the result is to keep."""
        return replace(super().request(), keep=self.keep)

    def places(self) -> list[durable.Output]:
        """The clip, and the model of its look."""
        return [output_place(self.output), durable.Output(look_path(self.output))]

    def reads(self) -> list[Path]:
        """The styled frames."""
        return [file for where in self.styled for file in files_read(where)]

    def to_text(self, result: Mapping[str, Any]) -> str | None:
        """The video and the model."""
        return f"{answers.written_video(result)}\nthe style as a model: {printable(result['model'])}" if "model" in result else None

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Learn the look, then draw the clip in it.

        Raises:
            InputError: the clip is too small, or a styled frame does not belong to it.
        """
        started = time.monotonic()
        source = self.open(self.clip)
        if plan_result(source, self.output, self.request()).has_alpha:
            source = OpaqueSource(source)
        keys = read_keys(self.styled, source, at=self.at)
        cuts, look = checked_cuts(source, keys), look_path(self.output)
        is_correction = self.method == "correction" or (self.method == "auto" and correction.keeps_detail(source, keys))
        with training_folder(self.output, source, keys, is_correction, self.steps, self.seed) as folder:
            model, frames = (self._corrected if is_correction else self._painted)(source, keys, cuts, folder)
            frames = progress.follow(frames, f"painting {source.name}", source.count())
            with durable.together():
                write_edited(source, frames, self.output, self.request(), is_repainted=True, claim=claim)
                durable.write_bytes(look, model.read_bytes())
        return {
            "output": self.output,
            "model": str(look),
            "frames": source.count(),
            "size": list(source.size),
            "method": "correction" if is_correction else "strokes",
            "key_frames": list(keys),
            "cuts": cuts,
            "seconds": round(time.monotonic() - started, 1),
        }

    def _painted(self, source: FrameSource, keys: Keys, cuts: Sequence[int], folder: Path) -> tuple[Path, Iterator[np.ndarray]]:
        """Learn a look, and give its model file and the frames with the moved strokes."""
        from vidgen.app.commands.inputs import load_model

        model = learned_look(source, keys, folder, steps=self.steps or NUM_STEPS, **self._training)
        draw = averaged_over_shifts(load_model(model, self).session(source.size).step)
        return model, propagated(source, keys, draw, cuts)

    def _corrected(self, source: FrameSource, keys: Keys, cuts: Sequence[int], folder: Path) -> tuple[Path, Iterator[np.ndarray]]:
        """Learn a correction, and give its model file and the corrected frames."""
        from vidgen.app.commands.inputs import load_model

        clip = correction.CorrectedClip(source, keys, cuts, load=lambda model: load_model(model, self))
        model = clip.learned(folder, steps=self.steps or correction.NUM_STEPS, **self._training)
        return model, clip.frames(model)

    @property
    def _training(self) -> dict[str, Any]:
        compute = {"device": self.device, "precision": self.precision, "threads": self.threads}
        return {"seed": self.seed, "time_limit_seconds": self.time_limit, **compute}
