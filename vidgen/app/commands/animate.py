"""`vidgen animate`: animate a still image, or make a new clip from a short one."""

from __future__ import annotations

import itertools
import logging
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import AfterValidator, Field

from vidgen.app.commands.footage import Consent
from vidgen.app.commands.functions import call
from vidgen.app.commands.one_image import OneImage, Shaped, stated
from vidgen.errors import ConfigError
from vidgen.media.imaging.weather import FALLING, Weather
from vidgen.system import durable, file_types, progress
from vidgen.system.tasks import Argument, Clips, ClipTask, Open, Option, Share, Source, Unused, VideoQuality

if TYPE_CHECKING:
    from vidgen.animation.cinemagraph.steering import Steering
    from vidgen.animation.options import Purpose, SingleImageOptions, Walk
    from vidgen.animation.results import Animation, Plan

_MOVEMENTS = ("sway", "flow", "flicker", "rock", "breathe", "steam", "smoke", "still")
log = logging.getLogger(__name__)

_OF_WALKS = ("start_scale", "alpha", "beta")
_MAX_FRAMES = 2000
"""Without a trained model; the patch method holds all frames in memory."""


def _pair(text: str, expected: str = "X,Y, such as 2,0 for two pixels to the right in a frame") -> tuple[float, float]:
    try:
        across, down = (float(part) for part in text.split(","))
    except ValueError:
        across = down = math.nan
    if not (math.isfinite(across) and math.isfinite(down)):
        raise ValueError(f"expected {expected}")
    return across, down


def _arrow(text: str) -> tuple[float, float, float, float]:
    place, _, step = text.partition(":")
    expected = "X,Y:DX,DY, such as 640,500:-2,0 for two pixels to the left in a frame"
    return *_pair(place, expected), *_pair(step, expected)


def _word(text: str) -> tuple[str, str]:
    """What is pointed at, and its movement."""
    movement, colon, what = text.partition(":")
    if not colon:
        movement, what = "auto", text
    if (colon and movement not in _MOVEMENTS) or not what.strip():
        raise ValueError(f"expected {', '.join(_MOVEMENTS[:-1])} or {_MOVEMENTS[-1]}, followed by a colon and a name or position")
    return what.strip(), movement


def _click(text: str) -> tuple[tuple[float, float], str]:
    place, movement = _word(text)
    return _pair(place, "X,Y or HOW:X,Y, such as sway:320,200"), movement


def _factor(text: str) -> tuple[str, float]:
    name, _, factor = text.partition(":")
    try:
        return name, float(factor)
    except ValueError:
        raise ValueError("expected WHAT:FACTOR, such as sky:0.5") from None


class Animate(Shaped, OneImage, Consent, ClipTask):
    """Animate a still image, loop a clip, or learn one (SinGAN).

    In a photo, sky and water flow, boats rock, plants sway and flames flicker in a loop. If little would move, the camera
    moves. A clip becomes a loop of its own frames, or new video of any length.
    """

    examples = (
        "vidgen animate lake.jpg -o lake.mp4 --loop\n"
        "vidgen animate lake.jpg -o push.mp4 --loop --camera push --aspect 9:16\n"
        "vidgen animate clip.mp4 -o loop.gif --loop\n"
        "vidgen animate clip.mp4 -o longer.mp4 --num-frames 200"
        "\nvidgen animate painting.png --mask mask.png --direction 1.5,0 -o river.mp4"
    )

    clips: Annotated[Clips, Argument("[SOURCE]...", several="all", decides=False)] = ()
    out: Annotated[Source | None, Option("PATH", "-o", several="all", decides=False)] = None
    """Video (.mp4 .webm .mkv .gif .apng .webp), or PNG folder.  [default: an .mp4 by SOURCE]"""
    open_: Open = False
    num_frames: Annotated[int, Field(ge=1, le=1_000_000)] | None = None
    """Number of frames.  [default: 72; 48 with a --method; or the clip's]"""
    fps: Annotated[float, Field(ge=1, le=120)] | None = None
    """Frame rate.  [default: 24; 12 with a --method; or the clip's]"""
    loop: bool = False
    """Loop seamlessly, as photos do by default."""
    method: Literal["auto", "patch", "fast", "consingan", "singan"] = "auto"
    """auto moves what can move, patch recombines the source, fast trains for minutes, and the GANs longer."""
    like: Annotated[Source | None, Option("CLIP")] = None
    """Move fire, water or smoke as in this clip, or in its --run."""
    weather: Annotated[str | None, Option("KIND[:STRENGTH]")] = None
    """Let rain or snow fall, such as snow:0.3."""
    vary: Literal["motion", "texture", "layout"] = "motion"
    """What is new in a clip; texture includes cloth and solid objects."""
    only: tuple[
        Literal[
            "sky",
            "water",
            "smoke",
            "fire",
            "plants",
            "cloth",
            "hair",
            "flakes",
            "lightning",
            "lights",
            "fireworks",
            "lava",
            "boats",
        ],
        ...,
    ] = ()
    """Move only this; can be repeated."""
    camera: Literal["auto", "push", "pan", "orbit", "dolly-zoom", "drive", "none"] = "auto"
    """Move the camera; auto does if little else moves, and drive needs a street."""
    one_way: bool = False
    """Move the camera without returning; no loop."""
    depth: Annotated[Path | None, Option("IMAGE", several="each")] = None
    """Depth map, instead of the estimated one."""
    save_depth: Annotated[Path | None, Option("IMAGE", several=".png")] = None
    """Write the depth (.png; near is bright)."""
    click: Annotated[tuple[Annotated[str, AfterValidator(lambda text: _click(text) and text)], ...], Option("[HOW:]X,Y")] = ()
    """Move what is at X,Y; HOW is sway, flow, flicker, rock, breathe, steam, smoke or still. Can be repeated."""
    find: Annotated[tuple[Annotated[str, AfterValidator(lambda text: _word(text) and text)], ...], Option("[HOW:]WORD")] = ()
    """Move an object by its name, such as lights or steam:cup. Can be repeated."""
    arrow: Annotated[tuple[Annotated[str, AfterValidator(lambda text: _arrow(text) and text)], ...], Option("X,Y:DX,DY")] = ()
    """Move what is at X,Y by DX,DY pixels per frame. Can be repeated."""
    mask: Annotated[Path | None, Option("IMAGE", several="each")] = None
    """Mask of what moves."""
    freeze: Annotated[Path | None, Option("IMAGE", several="each")] = None
    """Mask of what stays still."""
    save_mask: Annotated[Path | None, Option("IMAGE", several=".png")] = None
    """Write the moving regions (.png), for --mask."""
    direction: Annotated[Annotated[str, AfterValidator(lambda text: _pair(text) and text)] | None, Option("X,Y")] = None
    """Pixels per frame for all that moves."""
    flow: Annotated[Path | None, Option("FILE", several="each")] = None
    """Pixels per frame for each pixel (.flo)."""
    strength: Annotated[float, Field(ge=0, le=10)] = 1.0
    """A further factor on --motion."""
    start_scale: Annotated[int, Field(ge=0)] | None = None
    """Coarsest scale that moves."""
    alpha: Share = 0.1
    """SinGAN's pull toward the original image."""
    beta: Share = 0.9
    """Smoothness of the motion (SinGAN's beta)."""
    motion: Annotated[float, Field(ge=0, le=10)] = 1.0
    """Speed."""
    motion_of: Annotated[
        tuple[Annotated[str, AfterValidator(lambda text: _factor(text) and text)], ...], Option("WHAT:FACTOR")
    ] = ()
    """Speed of a kind of --only, such as sky:0.5."""
    score: bool = False
    """Measure motion, sharpness and borders."""
    quality: VideoQuality = "good"

    def unused(self) -> Unused:
        """What the method for this source does not take."""
        from vidgen.animation import library
        from vidgen.animation.options import is_plain_loop

        yield from super().unused()
        walk, settings = self._walk(), self.settings()
        if library.is_clip(self.clip):
            yield "on a clip", ("strength", "motion", *_OF_WALKS)
            replaces_plain_loop = self.loop and self.method == "auto"
            if self.vary == "texture" and self.method != "fast" and not replaces_plain_loop:
                yield "as texture, except with `method` fast", ("vary",)
            if not is_plain_loop(walk, settings):
                yield "on a variation, which keeps the rate of its clip", ("fps",)
            elif self.weather is None:
                yield "on a loop of the clip's own frames", ("seed",)
        elif self.like:
            if file_types.is_model(self.like):
                yield "if `like` is trained already", ("method", "time_limit", "run_")
        elif not library.is_walk(walk, settings, self._steering()):
            yield "where only chosen parts of a photo, or the camera, move", ("method", "time_limit", "run_", *_OF_WALKS)
        if Path(self.out or "").suffix.lower() in ("", ".gif", ".apng", ".png"):
            yield "on this format", ("quality",)

    def check(self) -> None:
        """Check that the options fit one method."""
        super().check()
        if self.weather is not None:
            Weather.parse(self.weather, FALLING)
        directions = [f"`{name}`" for name in ("arrow", "direction", "flow") if getattr(self, name)]
        if len(directions) > 1:
            raise ConfigError(f"{' and '.join(directions)}: give one of them")
        if (self.num_frames or 0) > _MAX_FRAMES and self.method in ("auto", "patch") and not self.like:
            raise ConfigError(f"`num_frames` {self.num_frames}: at most {_MAX_FRAMES}, except for a `method` that trains")
        if self.like:
            return
        of_camera = {"one_way": self.one_way, "camera": self.camera not in ("auto", "none"), "depth": self.depth}
        of_loops = {"arrow": self.arrow, "save_mask": self.save_mask, "save_depth": self.save_depth, "motion_of": self.motion_of}
        if self.method != "auto" and not (self.direction or self.flow):
            for name, value in (of_loops | of_camera).items():
                if value:
                    raise ConfigError(
                        f"`{name}`: not supported, since the method {self.method} moves the whole image", hint="leave out `method`"
                    )
        is_masked = self.method == "auto" and (self.mask or self.only or self.click or self.find)
        if self.dry_run and (is_masked or self._steering().needs_flow):
            raise ConfigError("`dry_run`: there is no training to plan, since nothing is trained for masked or guided motion")

    def _walk(self) -> Walk:
        from vidgen.animation.options import Walk

        speed = self.motion * self.strength
        return Walk(self.num_frames, self.loop, self.start_scale, self.alpha, self.beta, self.shape(), speed, self.vary)

    def settings(self) -> SingleImageOptions:
        """The options as `SingleImageOptions`; the clip of `like` is learned by the fast method unless another is named."""
        return self.changed(method="fast").settings() if self.like and self.method == "auto" else super().settings()

    def _steering(self) -> Steering:
        from vidgen.animation.cinemagraph.steering import Steering

        velocity = _pair(self.direction) if self.direction else self.flow
        arrows = [_arrow(text) for text in self.arrow]
        pointers: list[tuple[tuple[float, float] | str, str]] = [*map(_word, self.find), *map(_click, self.click)]
        strengths = dict(map(_factor, self.motion_of))
        return Steering(
            self.only, self.mask, self.freeze, arrows, velocity, pointers, self.camera, self.depth, strengths, self.one_way
        )

    def placed(self) -> Animate:
        """Set the default output, next to the input."""
        from vidgen.animation.losses import HIGHLIGHTS
        from vidgen.media.places import result_beside

        lost, unkept = self._losses(".mp4")
        self._refuse(unkept)
        if lost == unkept:
            return self.changed(out=result_beside(self.clip, ".mp4"))
        is_light = HIGHLIGHTS in lost and HIGHLIGHTS not in unkept
        return self.changed(out=f"{result_beside(self.clip, '', '-loop')}/" if is_light else result_beside(self.clip, ".mov"))

    def _losses(self, suffix: str) -> tuple[list[str], list[str]]:
        """What an animation with this suffix lacks of its input, and the part of that which the method cannot keep."""
        from vidgen.animation import library, losses
        from vidgen.media import film
        from vidgen.media.sinks import WITHOUT_ALPHA

        held = losses.held_by(self.clip, allow_truncated=self.allow_truncated)
        is_overdrawn = bool(self.like or self.weather)
        kept = library.kept_features(self.clip, self._walk(), self.settings(), self._steering(), is_overdrawn=is_overdrawn)
        fits = {losses.TRANSPARENCY: suffix not in WITHOUT_ALPHA, losses.HIGHLIGHTS: suffix == film.EXR}
        return [name for name in held if not (name in kept and fits[name])], [name for name in held if name not in kept]

    def _refuse(self, unkept: list[str]) -> None:
        from vidgen.animation import losses

        if not self.allow_loss:
            losses.refuse(unkept, self.clip)

    def suffix(self, *, picture: bool) -> str:
        """Results are videos, even for images."""
        return ".mp4"

    def places(self) -> list[durable.Output]:
        """The animation, its mask and its depth map."""
        from vidgen.media.frames import output_place

        for name, path, what in (("save_mask", self.save_mask, "masks"), ("save_depth", self.save_depth, "depth maps")):
            if path is not None and path.suffix.lower() != ".png":
                raise ConfigError(f"`{name}` {path}: {what} are written as .png")
        return [output_place(self.output), *(durable.Output(path) for path in (self.save_mask, self.save_depth) if path)]

    def to_text(self, result: Mapping[str, Any]) -> str | None:
        """The animation and what moves in it; None if there are scores."""
        from vidgen.app.commands.answers import written_video

        text = None if self.score else written_video(result)
        return text and "\n".join([text, *(result[name] for name in ("description", "suggestion") if name in result)])

    def planned(self) -> tuple[str, Purpose]:
        """The source and the purpose."""
        return self.clip, "animation"

    def preview(self) -> Plan:
        """Plan the work on the source, or the training on the clip of `like`."""
        from vidgen.animation import library

        if self.like and file_types.is_model(self.like):
            raise ConfigError(f"`dry_run`: {self.like} is trained already, so there is no training to plan")
        task = self.changed(vary="texture") if self.like else self  # all of that clip is learned
        return library.plan(self.like or self.clip, "animation", self.settings(), task._walk())

    def make(self, claim: durable.Claim) -> dict[str, Any]:
        """Write the frames and measure them.

        Returns:
            size and length, the scores, and, for a loop, the difference between its last and first frame relative to the mean.
        """
        import numpy as np

        from vidgen.animation import library
        from vidgen.animation.cinemagraph.regions import resize_regions, to_colors
        from vidgen.animation.clips import loop_gap
        from vidgen.animation.images import size_text
        from vidgen.animation.results import open_writer
        from vidgen.evaluation.metrics.single import AnimationMeter
        from vidgen.media import film, images
        from vidgen.media.frames import open_source
        from vidgen.media.imaging.conditions import resize_image
        from vidgen.media.sinks import WITHOUT_ALPHA, is_folder, suffix_of

        suffix = film.EXR if is_folder(self.output) else suffix_of(self.output)  # a folder takes any kind of frames
        lost, unkept = self._losses(suffix)
        self._refuse([] if suffix in WITHOUT_ALPHA else unkept)
        if lost:
            log.warning("%s: leaves out the source's %s", self.output, ", ".join(lost))
        animation = library.animate(
            self.clip,
            self._walk(),
            self.settings(),
            frame_rate=self.fps,
            allow_truncated=self.allow_truncated,
            steering=self._steering(),
            like=self.like,
            weather=self.weather,
        )
        rate, motion = animation.frame_rate, animation.motion
        regions = animation.regions if motion is None else motion.regions
        if self.save_mask is not None and regions is None:
            raise ConfigError(f"`save_mask`: all of {self.clip} is animated, so there is no mask", hint="leave it out")
        values: dict[str, Any] = {"frames": 0}

        def write_frames(write: Callable[[np.ndarray], None]) -> Iterator[np.ndarray]:
            """Write and measure each frame, and yield a thumbnail of it."""
            meter = None
            first = next(animation.frames)  # what a method prepares would distort the time left
            for frame in progress.follow(itertools.chain([first], animation.frames), "rendering", animation.num_frames):
                write(frame)
                values["frames"] += 1
                if self.score:
                    meter = meter or AnimationMeter([resize_image(pixels, frame.shape[:2]) for pixels in animation.original])
                    meter.add(frame[:, :, :3])
                stride = max(2, max(frame.shape) // 160)
                yield frame[::stride, ::stride, :3].copy()
            values.update(size=size_text(first.shape), fps=float(rate))
            if meter is not None:
                values["scores"] = stated(meter.scores())

        with durable.together():
            if self.save_depth is not None:
                self._write_depth(self.save_depth, animation)
            if self.save_mask is not None and regions is not None:
                size = open_source(self.clip, allow_truncated=self.allow_truncated).size
                images.write_png(self.save_mask, to_colors(resize_regions(regions, size)))
            with open_writer(animation, self.output, quality=self.quality, claim=claim) as write:
                gap = loop_gap(write_frames(write))
        if self.loop or regions is not None:
            values["loop_gap"] = round(gap, 3)
        if motion is not None:
            camera = "none" if motion.camera is None else motion.camera.path
            values.update(method="flow", camera=camera, description=motion.description)
            if motion.suggestion is not None:
                (x, y), movement = motion.suggestion
                values["suggestion"] = f"To make it {movement}, add --click {movement}:{x},{y}"
        elif animation.method is not None:
            values.update(method=animation.method, description=animation.description)
        if self.weather is not None and "description" in values:
            values["description"] = f"{Weather.parse(self.weather).kind} falls, {values['description']}"
        return values

    def _write_depth(self, path: Path, animation: Animation) -> None:
        """Write the estimated depth at the size of the source."""
        from vidgen.animation.images import resize_mask
        from vidgen.media.depth import encode_disparity
        from vidgen.media.frames import open_source

        if animation.estimate_depth is None:
            raise ConfigError("`save_depth`: depth is only estimated for the loop of a photo", hint="leave it out")
        disparity = resize_mask(animation.estimate_depth(), open_source(self.clip).size)
        durable.write_bytes(path, encode_disparity(disparity))


def animate_each(inputs: Sequence[str], out: str | None = None, **options: Any) -> dict[str, Any]:
    """Animate one or many images and clips; `options` are those of `Animate`."""
    return call(Animate, clips=inputs, out=out, **options)
