"""Compares what a clip holds with what its result can hold, before any work.

    what the source holds ─► what the user wants to keep ─► what the command leaves intact ─► what the format holds

The user chooses a loss with `keep`, or by naming a format that is known to lack something, as .mp4 lacks alpha. One line then
says what is left out. Any other loss is refused, unless the user allows it. A default output has a format that loses nothing.
"""

import enum
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from vidgen.errors import InputError
from vidgen.media import film, images, label_arrays, paths, sinks, tracks
from vidgen.media.color import HLG, PQ, RGB, SRGB, Color
from vidgen.media.encoding import Quality, encoding_of
from vidgen.media.layers import Layer
from vidgen.media.presentation import PLAIN, Presentation
from vidgen.media.sources import FrameSource
from vidgen.system import file_types
from vidgen.system.keeping import ALPHA, COLOR, DEPTH, EVERYTHING
from vidgen.types import Size

FOLDER = "/"
"""In place of a suffix."""
_VIDEOS = (".mp4", ".mov", ".mkv")
_MOST_COUNTED_FRAMES = 30


@dataclass(frozen=True)
class Request:
    """What a command makes of a clip, and what its user has chosen.

    Attributes:
        keep: those of depth, color and alpha that the user has named. Without any, all are kept that the format can hold.
        also_keeps: those that the command keeps even if they are not named.
        is_footage: False for a picture that is no version of the footage, such as a matte. That is 8-bit sRGB.
        color: takes the place of the source's, as if that had been converted.
        size: (height, width) of the result, if it differs.
        adds_alpha: whether the result has transparent parts of its own.
        numbers_as, layer: of maps that keep their stored numbers, the suffix of the files, and the layer that they replace.
    """

    keep: Collection[str] = ()
    allow_loss: bool = False
    quality: Quality = "good"
    color: Color | None = None
    size: Size | None = None
    adds_alpha: bool = False
    also_keeps: Collection[str] = (DEPTH, COLOR)
    is_footage: bool = True
    numbers_as: str | None = None
    layer: Layer | None = None

    @property
    def kept(self) -> Collection[str]:
        """What is wanted of depth, color and alpha."""
        return ({*self.keep, *self.also_keeps} if self.keep else EVERYTHING) if self.is_footage else ()


class Cause(enum.Enum):
    """Why something is left out."""

    MEANT = enum.auto()
    """The user has said so, or it has no place in any result: a position, or what describes the pixels as they were."""
    FORMAT = enum.auto()
    """The format is known to lack it. Naming the format accepts that, but a default must avoid it."""
    UNEXPECTED = enum.auto()


@dataclass(frozen=True)
class Plan:
    """How a result is stored.

    Attributes:
        suffix: of its files.
        tags: of a video that is made from stills, or the timecode of the first of some stills.
        losses: what it lacks, in words.
    """

    suffix: str
    color: Color
    has_alpha: bool = False
    presentation: Presentation = PLAIN
    inheritance: film.Inheritance = field(default_factory=film.Inheritance)
    tags: dict[str, str] = field(default_factory=dict)
    losses: dict[str, Cause] = field(default_factory=dict)

    def lost(self, *causes: Cause) -> list[str]:
        """List the losses with some causes."""
        return [what for what, cause in self.losses.items() if cause in causes]


def plan_result(source: FrameSource, out: str | Path, request: Request, *, is_before_work: bool = True) -> Plan:
    """Decide how to store a result, and find now whatever would spoil it.

    Args:
        is_before_work: decode the source to find damage. Otherwise reading finds it, and the result is dropped.

    Raises:
        InputError: the source is damaged, or the result would lose something that the user has not chosen to lose.
    """
    if request.adds_alpha or ALPHA in request.keep:
        sinks.check_alpha(out)
    plan = _plan(source, FOLDER if sinks.is_folder(out) else sinks.suffix_of(out), request)
    if request.is_footage and (further := _beside_the_maps(source, out, plan.suffix)):
        plan = replace(plan, losses=plan.losses | {paths.few(further, 3): Cause.FORMAT})
    if (lost := plan.lost(Cause.UNEXPECTED)) and not request.allow_loss:
        raise _refusal(source, paths.display(out), lost, request)
    if request.is_footage and is_before_work:
        source.check()
    return plan


def default_suffix(source: FrameSource, request: Request, usual: str = ".mp4") -> str:
    """Choose the format of a result that the user has not named: the usual one if it loses nothing. It may be `FOLDER`.

    Raises:
        InputError: every format loses something, and that is not allowed.
    """
    if source.single:
        return _suffix_of_frames(source, request)
    suffix, lost = _best_format(source, request, (usual, *_VIDEOS) if source.has_clock else (usual, FOLDER))
    if lost and not request.allow_loss:
        raise _refusal(source, "its result", lost, request)
    return suffix


def video_suffix(source: FrameSource) -> str:
    """Choose the format of a result that must be one video file: the one that loses least."""
    return _best_format(source, Request(), _VIDEOS)[0]


def _best_format(source: FrameSource, request: Request, suffixes: Sequence[str]) -> tuple[str, list[str]]:
    """The first format that loses least, and what it loses."""
    losses = {}
    for suffix in suffixes:
        losses[suffix] = _plan(source, suffix, request).lost(Cause.FORMAT, Cause.UNEXPECTED)
        if not losses[suffix]:
            break
    return min(losses.items(), key=lambda item: len(item[1]))


def _refusal(source: FrameSource, result: str, lost: list[str], request: Request) -> InputError:
    plans = {suffix: _plan(source, suffix, request) for suffix in (_VIDEOS if source.has_clock else ())}
    fitting = (suffix for suffix, plan in plans.items() if not {*lost} & {*plan.losses} and not plan.lost(Cause.UNEXPECTED))
    way = next((f"write {suffix}, which keeps it, or " for suffix in fitting), "")
    return InputError(f"{source.name}: {result} would lose its {_joined(lost)}", hint=f"{way}accept the loss with `allow_loss`")


def _joined(names: list[str]) -> str:
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))


def _plan(source: FrameSource, suffix: str, request: Request) -> Plan:
    if request.numbers_as is not None:  # a still of the same type is written with all else that it holds
        inheritance = film.Inheritance(layer=request.layer, first_in_stack=source.first_in_stack)
        plan = Plan(request.numbers_as, request.color or SRGB, inheritance=inheritance)
        return plan if source.origin is None else _with_video(plan, source, source.origin, request)
    suffix = _suffix_of_frames(source, request) if suffix == FOLDER else suffix
    plan = _plan_pixels(source, suffix, request)
    if source.origin is not None:
        plan = _with_video(plan, source, source.origin, request)
    elif source.paths and not source.has_clock and images.is_frame_file(source.paths[0]) and request.is_footage:
        plan = _with_stills(plan, source, request)
    if request.is_footage:
        return plan
    return replace(plan, inheritance=film.Inheritance(source.is_anonymized), losses=dict.fromkeys(plan.losses, Cause.MEANT))


def _beside_the_maps(source: FrameSource, out: str | Path, suffix: str) -> list[str]:
    """List the further arrays or channels of maps that are lost. They stay only in a file of their own type for each file."""
    if source.layer is None or not source.paths:
        return []
    first, is_one_file = source.paths[0], sinks.output_place(out, kind="numbers").is_file
    if film.is_same_type(first, suffix) and is_one_file == (len(source.paths) == 1):
        return []
    if label_arrays.is_array(first):
        return [entry.removesuffix(".npy") for entry in label_arrays.Stored.at(first, source.layer).others]
    return film.read_header(first, source.layer).further if images.is_read_as_film(first, source.layer) else []


def _suffix_of_frames(source: FrameSource, request: Request) -> str:
    """Only OpenEXR holds any light, and only DPX its own headers. All else becomes PNG."""
    if DEPTH not in request.kept:
        return ".png"
    if source.color.is_float:
        return film.EXR
    return film.DPX if source.paths and source.paths[0].suffix.lower() == film.DPX else ".png"


def _plan_pixels(source: FrameSource, suffix: str, request: Request) -> Plan:
    own = request.color or source.color
    keep = EVERYTHING if suffix == film.EXR and request.is_footage else request.kept
    wanted = own if COLOR in keep else own.as_srgb()
    if DEPTH not in keep:
        wanted = replace(wanted, bits=SRGB.bits, is_float=False) if COLOR in keep else SRGB
    color = nearest_color(wanted, suffix)
    is_transparent = request.adds_alpha or (request.is_footage and source.is_transparent())
    has_alpha = request.adds_alpha or (is_transparent and ALPHA in keep and suffix not in sinks.WITHOUT_ALPHA)

    bits, chroma = color.bits, color.chroma
    if suffix in sinks.VIDEO_SUFFIXES:
        presentation = _presentation(source, request, color)
        encoding = encoding_of(
            suffix, request.quality, request.size or source.size, color, has_alpha, presentation, source.pixel_aspect
        )
        bits, chroma = encoding.color_for(color).bits, encoding.chroma
    elif suffix != film.EXR:
        bits = min(bits, 16)
    is_rgb_file = suffix not in sinks.VIDEO_SUFFIXES and suffix != film.EXR
    losses = {
        "transparency": (is_transparent and not has_alpha, ALPHA),
        "colors outside sRGB": (color.is_srgb and not own.is_srgb, COLOR),
        "highlights above white": (own.is_float and suffix != film.EXR, DEPTH),
        f"depth of {own.bits} bits": (bits < own.bits, DEPTH),
        f"chroma of {':'.join(own.chroma)}": (own.needs_its_chroma and own.bits <= bits and chroma < own.chroma, DEPTH),
        "levels above white": (own.bits > 8 and own.matrix != RGB and is_rgb_file and bits > 8, DEPTH),
    }
    causes = {what: Cause.FORMAT if name in keep else Cause.MEANT for what, (is_lost, name) in losses.items() if is_lost}
    return Plan(suffix, color, has_alpha, losses=causes)


def nearest_color(color: Color, suffix: str) -> Color:
    """Return the nearest color that files with this suffix can state."""
    if suffix in sinks.ANIMATION_SUFFIXES:
        return SRGB
    if suffix == ".png" or (suffix in film.TIFF and color.profile is not None):
        return color
    return color if color.profile is None and suffix in sinks.VIDEO_SUFFIXES else color.as_srgb()


def _presentation(source: FrameSource, request: Request, color: Color) -> Presentation:
    """What still applies to the result. A picture of another height has no fields, and one in sRGB no high dynamic range."""
    if source.origin is None or not request.is_footage:
        return PLAIN
    stated = tracks.read_contents(source.origin).presentation
    if (request.size or source.size)[0] != source.size[0]:
        stated = replace(stated, field_order=None)
    return stated if color.transfer in (PQ, HLG) else replace(stated, mastering_display=None, light_levels=None)


def _with_video(plan: Plan, source: FrameSource, origin: tracks.Origin, request: Request) -> Plan:
    contents, wanted = tracks.read_contents(origin), _presentation(source, request, plan.color)
    losses = plan.losses | dict.fromkeys(contents.never_kept, Cause.MEANT)
    if plan.suffix not in sinks.VIDEO_SUFFIXES:
        can_hold = plan.suffix in (film.EXR, film.DPX) and source.frame_rate <= _MOST_COUNTED_FRAMES
        tags = {"timecode": str(contents.timecode)} if can_hold and film.TIMECODE.fullmatch(contents.timecode or "") else {}
        lost = [name for name in (*contents.tracks, *contents.unwritable, *wanted.names) if name not in tags]
        return replace(plan, tags=tags, losses=losses | dict.fromkeys(lost, Cause.FORMAT))
    size = request.size or source.size
    encoding = encoding_of(plan.suffix, request.quality, size, plan.color, plan.has_alpha, wanted, source.pixel_aspect)
    kept = encoding.presentation
    losses |= dict.fromkeys([*contents.unwritable, *(name for name in wanted.names if name not in kept.names)], Cause.UNEXPECTED)
    unexpected, usual = tracks.losses(origin, file_types.VIDEOS[plan.suffix].writer)
    return replace(
        plan, presentation=kept, losses=losses | dict.fromkeys(usual, Cause.FORMAT) | dict.fromkeys(unexpected, Cause.UNEXPECTED)
    )


def _with_stills(plan: Plan, source: FrameSource, request: Request) -> Plan:
    first = source.paths[0]
    tags = {name.lower(): text for name, text in images.read_credits(first, is_anonymized=source.is_anonymized).items()}
    if not images.is_dpx_or_exr(first):
        keeps_exif = plan.suffix == ".png" or (plan.suffix in film.TIFF and film.is_same_type(first, plan.suffix))
        losses = dict.fromkeys(images.lost_exif(first, is_kept=keeps_exif and not source.is_anonymized), Cause.MEANT)
        if further := images.further_channels(first):
            losses[f"channels {paths.few(further, 3)}"] = Cause.UNEXPECTED
        return replace(plan, tags=tags, inheritance=film.Inheritance(source.is_anonymized), losses=plan.losses | losses)
    header = film.read_header(first)
    losses = dict(plan.losses)
    is_same_type = plan.suffix == first.suffix.lower()
    if (not is_same_type or source.is_anonymized) and header.has_attributes(besides_harmless=is_same_type):
        losses[f"{first.suffix[1:].upper()} headers"] = Cause.MEANT
    # They would show what was hidden, or no longer match the picture.
    has_layers = is_same_type and not source.is_retouched and (request.size or source.size) == source.size
    losses |= dict.fromkeys(_beside_the_picture(source, header, has_layers), Cause.UNEXPECTED if is_same_type else Cause.FORMAT)
    tags |= {"timecode": header.timecode} if header.timecode else {}
    return replace(plan, tags=tags, inheritance=film.Inheritance(source.is_anonymized, has_layers, source.window), losses=losses)


def _beside_the_picture(source: FrameSource, header: film.Header, has_layers: bool) -> Iterator[str]:
    if header.further and not has_layers:
        yield f"channels {paths.few(header.further, 3)}"
    if source.window is None and film.whole_window(source.paths).size != header.shown.size:
        yield "overscan outside the display window"
