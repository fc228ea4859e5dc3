"""Decides in which color a model reads footage, and in which its result is saved."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from vidgen.errors import ConfigError
from vidgen.inference.facts import Facts
from vidgen.inference.inputs import FRAMES, Inputs
from vidgen.inference.streaming import LayOut
from vidgen.media.color import SRGB, Color
from vidgen.media.results import Result, check_keep
from vidgen.media.working import OpaqueSource, WorkingSource
from vidgen.system.keeping import COLOR, DEPTH, parse_keep


class TranslatedClip:
    """The way from a model's inputs to its saved result.

    Args:
        keep: see `Translation.save`.
        is_sheet: whether each frame shows several pictures. That is always 8-bit sRGB.

    Attributes:
        inputs: as the model must read them.

    Raises:
        ConfigError: `keep` cannot be obeyed.
    """

    def __init__(self, facts: Facts, inputs: Inputs, out: str | Path, *, keep: str | Sequence[str], is_sheet: bool) -> None:
        self.keep, self.inputs, self._space = parse_keep(keep), inputs, facts.working_space
        source = inputs.template
        is_footage = FRAMES in inputs.further or any(item.kind == "picture" for item in facts.condition.file_inputs[:1])
        if self.keep and (is_sheet or not is_footage):
            reason = "several pictures side by side are 8-bit sRGB" if is_sheet else f"{source.name} is not read as footage"
            raise ConfigError(f"`keep`: cannot be used here, since {reason}")
        check_keep(self.keep, out)

        self._is_changed = facts.changes_footage and not is_sheet
        own = source.color if is_footage else SRGB
        if self._is_changed:
            color = _converted(own, self._space.result_color)
            self.result = Result(source, out, keep=(DEPTH, COLOR, *self.keep), color=color)
        elif is_sheet:
            self.result = Result(source, out, keep=None, color=replace(own, has_alpha=False))
        else:
            self.result = Result(source, out, keep=self.keep, color=own)

        plan = self.result.plan
        if self._is_changed and not (own.is_plain and plan.color.is_plain):
            self.inputs = replace(inputs, main=WorkingSource(source, on_white=not plan.has_alpha))
        elif plan.has_alpha and source is inputs.main:
            self.inputs = replace(inputs, main=OpaqueSource(source))

    def stored(self, lay_out: LayOut) -> LayOut:
        """Extend the way in which frames are shown by their conversion for the file."""
        if self._is_changed:
            return lambda frame: self.result.of_changed(lay_out(frame), frame.pts, self._space)
        return lambda frame: self.result.of_drawn(lay_out(frame), frame.pts)


def _converted(own: Color, target: Color | None) -> Color:
    """Return the color of a source after the conversion that a model has learned, with no less depth than either has."""
    if target is None:
        return own
    deeper = target if target.bits > own.bits else own
    return replace(target, bits=deeper.bits, chroma=deeper.chroma, has_alpha=own.has_alpha)
