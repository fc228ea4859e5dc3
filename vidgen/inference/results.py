"""Decides in which color a model reads footage, and in which its result is saved."""

from dataclasses import replace
from pathlib import Path

from vidgen.errors import ConfigError
from vidgen.inference.facts import Facts
from vidgen.inference.inputs import FRAMES, Inputs
from vidgen.inference.streaming import LayOut
from vidgen.media.color import SRGB, Color
from vidgen.media.planning import Request
from vidgen.media.results import Result
from vidgen.media.working import OpaqueSource, WorkingSource
from vidgen.models.conditions.settings import ConditionSettings
from vidgen.system.keeping import COLOR, DEPTH


def reads_footage(condition: ConditionSettings) -> bool:
    """Whether a model's main input is a picture, whose color and alpha its result keeps; a drawing's alpha is only its paper."""
    return any(item.kind == "picture" for item in condition.file_inputs[:1])


class TranslatedClip:
    """The way from a model's inputs to its saved result.

    Args:
        request: what the user has chosen.
        is_sheet: whether each frame shows several pictures. That is always 8-bit sRGB.

    Attributes:
        inputs: as the model must read them.
        settings: what frames that were saved before an interruption must agree with, besides their inputs.

    Raises:
        ConfigError: `keep` cannot be obeyed.
        InputError: see `plan_result`.
    """

    def __init__(self, facts: Facts, inputs: Inputs, out: str | Path, request: Request, *, is_sheet: bool) -> None:
        self.inputs, self._space, source = inputs, facts.working_space, inputs.template
        is_footage = FRAMES in inputs.further or reads_footage(facts.condition)
        if request.keep and (is_sheet or not is_footage):
            reason = "several pictures side by side are 8-bit sRGB" if is_sheet else f"{source.name} is not read as footage"
            raise ConfigError(f"`keep`: cannot be used here, since {reason}")

        self._is_changed = facts.changes_footage and not is_sheet
        own = source.color if is_footage else SRGB
        request = replace(
            request,
            color=_converted(own, self._space.result_color) if self._is_changed else own,
            size=facts.result_size(source.size),
            also_keeps=(DEPTH, COLOR) if self._is_changed else (),
            is_footage=(is_footage or self._is_changed) and not is_sheet,
        )
        self.result = Result(source, out, request)

        plan = self.result.plan
        self.settings = [] if plan.color.is_plain and not plan.has_alpha else [repr(plan.color), plan.has_alpha]
        # A relit drive is its own frames with changes, so what sRGB cannot hold of them passes by.
        self._passes_excess = self._is_changed or (
            FRAMES in inputs.further and request.is_footage and not own.is_float and not plan.color.is_srgb
        )
        if self._is_changed and not (own.is_plain and plan.color.is_plain):
            self.inputs = replace(inputs, main=WorkingSource(source, on_white=not plan.has_alpha))
        elif plan.has_alpha and source is inputs.main:
            self.inputs = replace(inputs, main=OpaqueSource(source))

    def stored(self, lay_out: LayOut) -> LayOut:
        """Extend the way in which frames are shown by their conversion for the file."""
        if self._passes_excess:
            return lambda frame: self.result.of_changed(lay_out(frame), frame.pts, self._space)
        return lambda frame: self.result.of_drawn(lay_out(frame), frame.pts)


def _converted(own: Color, target: Color | None) -> Color:
    """Return the color of a source after the conversion that a model has learned, with no less depth than either has."""
    if target is None:
        return own
    deeper = target if target.bits > own.bits else own
    return replace(target, bits=deeper.bits, chroma=deeper.chroma, has_alpha=own.has_alpha)
