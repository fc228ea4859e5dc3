"""`vidgen condition`: convert a video to a condition video."""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import Field

import vidgen
from vidgen.errors import ConfigError
from vidgen.system import durable, progress
from vidgen.system.tasks import (
    Argument,
    Clips,
    ClipTask,
    Cut,
    ImageRate,
    Option,
    Seed,
    Share,
    Source,
    Unused,
    VideoQuality,
    unused_rate,
)

if TYPE_CHECKING:
    from vidgen.labeling.conditions import ConditionSettings
    from vidgen.media.decoding import FrameKind
    from vidgen.media.frames import FrameSink

_OF_POINTS = ("pose", "body", "hands", "face")
_OF_LIMBS = ("pose", "body", "hands")
_ONLY_FOR: dict[str, Sequence[str]] = {
    **dict.fromkeys(("low", "high", "blur"), ("edges", "distance")),
    "line_width": ("lines",),
    "steady": _OF_POINTS,
    "drop": _OF_LIMBS,
    "seed": _OF_LIMBS,
    "remove_face": (*_OF_LIMBS, "densepose"),
}
Threshold = Annotated[float, Field(ge=0, le=1000)]


class Condition(Cut, ClipTask):
    """Draw the edges, lines, poses or faces of a video."""

    examples = "vidgen condition drive.mp4 --to edges -o edges.mp4\nvidgen condition drive.mp4 --to pose --points poses -o pose.mp4"

    clips: Annotated[Clips, Argument("[CLIP]...", several="all", decides=False)] = ()
    to: Annotated[Literal["edges", "edge-map", "lines", "distance", "pose", "body", "hands", "face", "densepose"], Option()]
    """What to draw: Canny edges, sketch-like edges (edge-map), pen lines, distances from edges, or people from --points; densepose
    rescales the part ids."""
    out: Annotated[Source, Option("PATH", "-o", several="all", decides=False)]
    """Video, or folder of frames."""
    points: Annotated[Source | None, Option("PATH", several="each", contents=("**/*.json",))] = None
    """Folder of OpenPose JSON files or text files with 68 landmarks, or a COCO keypoints file."""
    weights: Annotated[Path | None, Option("WHEEL", several="all")] = None
    """Find the points with the models in the wheel of mediapipe 0.10.21."""
    save_points: Annotated[Source | None, Option("FOLDER", several="./")] = None
    """Also write the points as OpenPose JSON, for --points and training."""
    people: Annotated[int, Field(ge=1, le=16)] = 1
    """Maximum number of people per frame with --weights."""
    steady: bool | None = None
    """Smooth the points over time. [default: only with --weights]"""
    low: Threshold = 100
    """Low threshold of edges."""
    high: Threshold = 200
    """High threshold of edges."""
    blur: Annotated[float, Field(ge=0, le=20)] = 0
    """Gaussian blur before edge detection, in pixels."""
    edge_network: Annotated[Path | None, Option("FILE")] = None
    """Use HED for edge-map: weights file of its PyTorch port."""
    line_width: Annotated[float, Field(ge=0.3, le=20)] = 1
    """Width of pen lines, in pixels."""
    all_channels: bool = False
    """All 15 channels of a face: face/clip becomes face-1/clip to face-5/clip."""
    part_labels: Annotated[Source | None, Option("PATH", several=".mkv")] = None
    """Also write the part labels of a face."""
    crop: bool = False
    """Crop to the face, or to the middle of a pose, as published models expect."""
    frames: Annotated[Source | None, Option("PATH", several=".mp4")] = None
    """Also write the frames with the same crop."""
    drop: Share = 0
    """Probability of leaving out limbs, hands and faces."""
    remove_face: bool = False
    """Remove faces from DensePose images; with --drop, jitter heads."""
    fps: ImageRate = None
    quality: VideoQuality = "good"
    seed: Seed = 0

    def unused(self) -> Unused:
        """What belongs to other drawings."""
        yield from unused_rate(self.clip)
        yield f"with `to` {self.to}", [name for name, kinds in _ONLY_FOR.items() if self.to not in kinds]
        if self.weights is None:
            yield "without `weights`", ("people",)
        if self.to in _OF_POINTS:
            yield "on points", ("edge_network",)
        if self.to in _OF_LIMBS and not self.drop:
            yield "without `drop`", ("seed", "remove_face")

    def check(self) -> None:
        """Check that the additional outputs are possible."""
        super().check()
        if self.part_labels is not None and self.to != "face":
            raise ConfigError(f"`part_labels` {self.part_labels}: only available for faces, not for {self.to}")
        if self.all_channels and self.to != "face":
            raise ConfigError(f"`all_channels`: only available for faces, not for {self.to}")
        if self.save_points is not None and self.to not in _OF_POINTS:
            raise ConfigError(f"`save_points` {self.save_points}: {self.to} does not use keypoints")

    def places(self) -> list[durable.Output]:
        """The condition, its JSON file, and additional outputs."""
        from vidgen.labeling.conditions import output_names
        from vidgen.media.frames import output_place, sidecar_place

        places = [output_place(name) for name in output_names(self.out, self.settings)]
        places += [output_place(self.frames)] if self.frames else []
        places += [_points_place(self.save_points)] if self.save_points else []
        return [*places, sidecar_place(self.out), *([output_place(self.part_labels, kind="labels")] if self.part_labels else [])]

    @property
    def settings(self) -> ConditionSettings:
        """The settings for drawing the condition."""
        from vidgen.labeling.conditions import ConditionSettings

        names = ("low", "high", "blur", "line_width", "all_channels", "crop", "drop", "remove_face", "seed", "steady", "people")
        return ConditionSettings(self.to, **{name: getattr(self, name) for name in names}, edge_network=self.edge_network)

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Draw the condition of a clip."""
        with durable.together():
            return self._write(claim)

    def _write(self, claim: durable.Claim) -> dict[str, Any]:
        from vidgen.labeling.conditions import open_condition, output_names
        from vidgen.media.frames import folder_rate, open_source, sidecar_path, sink_like
        from vidgen.media.keypoints import OPENPOSE_SUFFIX, openpose_json

        source = open_source(self.clip, start=self.start, end=self.end, frame_rate=folder_rate(self.fps))
        video = open_condition(source, self.settings, self.points, self.weights)
        names = output_names(self.out, self.settings)
        with ExitStack() as stack:

            def sink(path: str, written: FrameKind = "pictures") -> FrameSink:
                return stack.enter_context(
                    sink_like(source, path, kind=written, quality=self.quality, single=source.single, claim=claim)
                )

            drawn = [sink(name) for name in names]
            parts = sink(self.part_labels, "labels") if self.part_labels else None
            cropped = sink(self.frames) if self.frames else None
            saved = stack.enter_context(durable.replacing_output(_points_place(self.save_points))) if self.save_points else None
            if saved is not None:
                durable.operations.make_folder(saved)
            count = 0
            for frame in progress.follow(video, f"drawing {self.to} of {source.name}", source.num_frames):
                if saved is not None and frame.points is not None:
                    name = source.frame_names[count] if source.frame_names else f"{count:05d}"
                    durable.operations.write(saved / f"{name}{OPENPOSE_SUFFIX}", json.dumps(openpose_json(frame.points)).encode())
                count += 1
                for place, image in zip(drawn, frame.pictures, strict=True):
                    place.write(image, frame.pts, frame.duration)
                if parts is not None and frame.parts is not None:
                    parts.write(frame.parts, frame.pts, frame.duration)
                if cropped is not None:
                    cropped.write(frame.frame, frame.pts, frame.duration)
        details: dict[str, Any] = {"vidgen": vidgen.__version__, "input": source.name, "kind": self.to, "frames": count}
        if self.to in _OF_POINTS:
            steady = video.steadiness
            details["empty_frames"] = video.empty
            details["largest_step"] = round(steady.step, 2)
            details["motion_there"] = round(steady.motion, 2)
            details["at_frame"] = steady.frame
            details["deviation_from_motion"] = round(steady.deviation, 2)
            details["deviation_as_found"] = round(steady.found_deviation, 2)
        durable.write_json(sidecar_path(self.out), details)
        return {"output": self.out if len(names) == 1 else list(names), **details}


def _points_place(folder: str) -> durable.Output:
    return durable.Output(Path(folder), "folder")
