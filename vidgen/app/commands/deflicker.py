"""`vidgen deflicker`: steady footage of a flickering clip."""

from __future__ import annotations

import logging
import time
from collections.abc import Mapping, Sequence
from fractions import Fraction
from typing import TYPE_CHECKING, Annotated, Any, Literal

from vidgen.app.commands.footage import FootageTask
from vidgen.app.commands.maps import KindTask
from vidgen.errors import ConfigError, InputError, printable
from vidgen.system import durable, progress
from vidgen.system.tasks import Open, Option, Share, Source, Threads, Unused, unused_rate

if TYPE_CHECKING:
    from vidgen.editing.deflickering.clips import Measured
    from vidgen.editing.deflickering.drift import Drift
    from vidgen.evaluation.report import Finding
    from vidgen.media.frames import FrameSource
    from vidgen.media.layers import MapKind
    from vidgen.media.maps import Maps

log = logging.getLogger(__name__)


class Deflicker(FootageTask, KindTask):
    """Steady the brightness, color and texture of a video.

    Removes pulsing light, and flicker from filters or image models that change each frame separately. Cuts, sound and sharpness are
    preserved.

    Label maps, depth and mattes are steadied along the motion of their footage, and keep their format.
    """

    examples = (
        "vidgen deflicker clip.mp4\n"
        "vidgen deflicker street.mp4 -o steady.mp4 --strength 0.7\n"
        "vidgen deflicker labels.mkv --kind labels --source real.mp4"
    )
    mark = "-steady"

    open_: Open = False
    source: Annotated[Source | None, Option("INPUT", several="each")] = None
    """The footage that label maps, depth or mattes belong to."""
    strength: Share = 1.0
    """How much of the flicker to remove."""
    color_drift: Literal["auto", "remove", "keep"] = "auto"
    """Slow changes of color, as after colorizing. auto removes them if the colors also flicker, and change back in the end."""
    threads: Threads = None

    def unused(self) -> Unused:
        """The rate of folders, and what belongs to the other kind of input."""
        yield from unused_rate(self.clip)
        if self.kind is not None:
            yield ("on pictures", ("source",)) if self.map_kind is None else ("on maps", ("color_drift",))

    def placed(self) -> Deflicker:
        """Set the default output. That of maps has their own format."""
        if self.map_kind is None:
            return super().placed()
        from vidgen.media.map_writing import default_output

        return self.changed(out=default_output(self.clip, self._open_maps(self.map_kind)[0], self.mark))

    def fitting_suffix(self, clip: str) -> str | None:
        """Maps keep their own format in a batch too."""
        from vidgen.media.frames import open_source
        from vidgen.media.layers import UnclearLayerError
        from vidgen.media.map_writing import own_suffix
        from vidgen.media.maps import are_label_maps

        kind = self.map_kind or ("labels" if self.kind is None and not clip.endswith(".mp4") and are_label_maps(clip) else None)
        try:
            return super().fitting_suffix(clip) if kind is None else own_suffix(open_source(clip, maps=kind))
        except UnclearLayerError:  # the clip comes without the name of its layer
            return ".npz" if clip.lower().endswith(".npz") else "/"
        except InputError:  # it fails in its turn
            return None

    def open(self, clip: str) -> FrameSource:
        """Open a clip, with the overscan of OpenEXR if its result can hold that."""
        from vidgen.media import film, sinks

        source = super().open(clip)
        holds_overscan = self.out is None or sinks.is_folder(self.out) or sinks.suffix_of(self.out) == film.EXR
        return source.with_overscan() if holds_overscan else source

    def places(self) -> list[durable.Output]:
        """The steady clip."""
        from vidgen.media import map_writing, sinks

        return [sinks.output_place(self.output)] if self.map_kind is None else map_writing.output_places(self.clip, self.output)

    def to_text(self, result: Mapping[str, Any]) -> str | None:
        """The video, and how steady it was and is."""
        from vidgen.app.commands.answers import written_video

        video = written_video(result)
        if video is None or "steadiness" not in result:
            return video
        before, after = ("-" if points is None else f"{points:.0f}" for points in result["steadiness"].values())
        left = f"; still found: {', '.join(result['left'])}" if result["left"] else ""
        return f"{video}\nsteadiness {before} before, {after} after{left}"

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Deflicker the clip."""
        kind = self.for_inputs().map_kind  # a batch may mix pictures and label maps
        if kind is None and self.kind is None and self.source is not None:  # as pictures, their numbers would be spoiled
            raise ConfigError(
                f"{printable(self.clip)}: has footage as `source`, but is no lossless label map",
                hint="add `kind` depth or matte; pictures need no `source`",
            )
        return self._steady_pictures(claim) if kind is None else self._steady_maps(kind, claim)

    def _open_maps(self, kind: MapKind) -> tuple[Maps, FrameSource]:
        """Open the maps and their footage, whose frame rate they take if they have none."""
        from vidgen.media.frames import folder_rate, open_source
        from vidgen.media.layers import NOUNS
        from vidgen.media.maps import open_maps
        from vidgen.media.partners import paired

        if self.source is None:
            hint = "if they are flat pictures, such as a cartoon, add `kind` pictures" if kind == "labels" else None
            raise ConfigError(f"{printable(self.clip)}: steadying {NOUNS[kind]} needs their footage as `source`", hint=hint)
        if self.clip == "-":
            raise ConfigError(f"{NOUNS[kind]} cannot be read from standard input", hint="save them in a file")
        options: dict[str, Any] = {"start": self.start, "end": self.end, "allow_truncated": self.allow_truncated}
        footage = open_source(self.source, frame_rate=folder_rate(self.fps), **options)
        rate = footage.frame_rate if self.fps is None else folder_rate(self.fps)
        maps = open_maps(self.clip, kind, frame_rate=rate, **options)
        return maps, paired(maps.source, footage, "footage")

    def _steady_maps(self, kind: MapKind, claim: durable.Claim) -> dict[str, Any]:
        from vidgen.editing.map_steadying.clips import steadied
        from vidgen.media.map_writing import write_maps
        from vidgen.system import cpus

        cpus.limit(self.threads)
        started = time.monotonic()
        maps, footage = self._open_maps(kind)
        source = maps.source
        values = steadied(maps, footage, self.strength)
        write_maps(self.clip, maps, values, self.output, self.request(), claim, footage)
        seconds = round(time.monotonic() - started, 1)
        return {"output": self.output, "kind": kind, "frames": source.count(), "size": list(source.size), "seconds": seconds}

    def _steady_pictures(self, claim: durable.Claim) -> dict[str, Any]:
        from vidgen.editing.deflickering.clips import deflicker
        from vidgen.evaluation.inspection import inspect_video
        from vidgen.media.frames import open_source
        from vidgen.media.planning import plan_result
        from vidgen.system import cpus

        cpus.limit(self.threads)
        started = time.monotonic()
        source = self.open(self.clip)
        plan_result(source, self.output, self.request())
        before, findings = inspect_video(source)
        boiling = {frame for finding in findings if finding.kind == "boiling" for frame in _frames_of(finding, source)}
        options: dict[str, Any] = {"strength": self.strength, "request": self.request(), "claim": claim}
        measured = deflicker(source, self.output, boiling=boiling, holds_colors=self._holds_colors(findings), **options)
        exposure, result = measured.exposure, open_source(self.output, frame_rate=source.frame_rate)
        after, left = inspect_video(result)
        self._explain(measured, source.name)
        drift = ["slow change of color"] if _still_drifts(measured, result) else []
        return {
            "output": self.output,
            "frames": len(exposure.scenes),
            "size": list(source.size),
            "scenes": exposure.scenes[-1] + 1,
            "steadiness": {"before": _rounded(before.value), "after": _rounded(after.value)},
            "left": [*dict.fromkeys(finding.title for finding in left), *drift],
            "seconds": round(time.monotonic() - started, 1),
        }

    def _holds_colors(self, findings: Sequence[Finding]) -> Literal["never", "if_they_return", "always"]:
        if self.color_drift == "remove":
            return "always"
        flickers = any(finding.kind == "color_flicker" for finding in findings)
        return "if_they_return" if self.color_drift == "auto" and flickers else "never"

    def _explain(self, measured: Measured, name: str) -> None:
        """Say what `auto` has decided, and how to overrule it."""
        if self.color_drift != "auto":
            return
        if measured.removed:
            log.info("%s: removed a slow change of color %s; `color_drift` keep leaves it", name, _where(measured.removed))
        if measured.kept:
            advice = "if that is not the light, add `color_drift` remove"
            log.warning("%s: colors change slowly %s; %s", name, _where(measured.kept), advice)


def _where(drifts: Sequence[Drift]) -> str:
    first, others = drifts[0].frames, len(drifts) - 1
    return f"in frames {first[0]} to {first[-1]}" + f", and in {others} more of its scenes" * bool(others)


def _still_drifts(measured: Measured, result: FrameSource) -> bool:
    """Tell whether a slow change of color was kept, or could not be removed."""
    from vidgen.editing.deflickering.drift import find_drifts

    if measured.kept or not measured.removed:
        return bool(measured.kept)
    frames = progress.follow(result.native(), f"following the colors of {result.name}", result.num_frames)
    return bool(find_drifts((frame.pixels for frame in frames), measured.exposure.scenes, measured.exposure.flows))


def _frames_of(finding: Finding, source: FrameSource) -> range:
    """Those of a finding, with the ones before and after, against which it was measured."""
    first, stop = (source.index_at(Fraction(seconds)) for seconds in (finding.start, finding.end))
    return range(first - 1, stop + 2)


def _rounded(steadiness: float | None) -> float | None:
    return None if steadiness is None else round(steadiness, 1)
