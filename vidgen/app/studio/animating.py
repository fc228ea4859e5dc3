"""Routes that make a photo move: a small preview, and the loop of `vidgen animate` with the same steering."""

import functools
import re
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Annotated, Any

import numpy as np
from fastapi import FastAPI, Query
from fastapi.responses import Response

from vidgen.animation.cinemagraph.camera_choice import CameraChoice
from vidgen.animation.cinemagraph.contents import PhotoContents
from vidgen.animation.cinemagraph.framing import Framing, frame_around, largest_crop
from vidgen.animation.cinemagraph.motion import PhotoMotion
from vidgen.animation.cinemagraph.regions import BODIES, RegionKind, resize_regions, to_colors, within
from vidgen.animation.cinemagraph.rendering import FRAME_RATE, NUM_FRAMES, LoopRenderer, motion_map
from vidgen.animation.cinemagraph.steering import (
    NothingFoundError,
    Steering,
    largest_side,
    steered_motion,
    steered_regions,
)
from vidgen.animation.images import InputImage
from vidgen.animation.results import Animation
from vidgen.animation.weather import add_weather
from vidgen.app.studio import loop_gifs
from vidgen.app.studio.depths import corrected_depth, depth_picture, estimated_disparity
from vidgen.app.studio.drafts import Draft
from vidgen.app.studio.edits import Arrows
from vidgen.app.studio.jobs import Job
from vidgen.app.studio.loops import BRUSHES, GROUPS, Loop
from vidgen.app.studio.messages import describe_failure
from vidgen.app.studio.projects import UNKNOWN, Clip, Project, read_map
from vidgen.app.studio.pulling import Pulling
from vidgen.app.studio.results import Word, decimal, new_result, option
from vidgen.app.studio.state import Studio
from vidgen.errors import ConfigError, InputError
from vidgen.media import images
from vidgen.media.depth import encode_disparity
from vidgen.media.imaging.weather import FALLING, Weather
from vidgen.system import durable, progress

_PREVIEW_SIDE, _PREVIEW_STEP = 640, 2
"""Pixels of the longer side, and frames of the loop for each one shown: a preview should take about a second."""
_ARROW_FRAMES = 4 * FRAME_RATE
"""A drawn arrow is the distance covered in this many frames."""
_Arrow = tuple[float, float, float, float]


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""
    latest: dict[str, Pulling] = {}  # of the project whose draft was made last

    def planned(name: str, side: int = _PREVIEW_SIDE) -> _Plan:
        """The plan at some size, without the arrows that the preview cannot follow."""
        project = studio.projects.get(name)
        clip, arrows = studio.clip_of(project), tuple(Arrows.read(project.arrows).arrows)
        plan = _Plan(project, _photo(clip, min(_PREVIEW_SIDE, max(clip.size))), Loop.read(project.loop), arrows).without_strays()
        photo = _photo(clip, min(side, max(clip.size)))
        return plan if photo is plan.photo else replace(plan, photo=photo)

    @app.post("/api/projects/{name}/loop/draft")
    def draft(name: str) -> dict[str, Any]:
        """The loop as a small reel, and a reel of one frame that shows what moves.

        `window` is what the loop's shape keeps: left, top, right and bottom, in shares of the photo. `groups` can be switched off,
        `things` can be pulled, and `gifs` can be saved. `strays` are the arrows that are left out, each with the reason.
        """
        with studio.waiting():
            plan = planned(name)
            motion, photo = plan.motion, plan.photo.small
            loop = Draft(photo.size, FRAME_RATE / _PREVIEW_STEP, len(range(0, plan.loop.num_frames, _PREVIEW_STEP)))
            renderer, framing = plan.renderer(motion), plan.framing(motion)
            for frame in plan.frames(renderer, _PREVIEW_STEP):
                loop.add(frame)
            pair = [framing.of(frame) for frame in plan.frames(renderer, stop=2)]
            latest.clear()
            latest[name] = pulling = Pulling(renderer, photo.size)
            still = Draft(photo.size, FRAME_RATE, 1)
            still.add(motion_map(photo.pixels, motion))
            return {
                "loop": studio.drafts.keep(loop).describe(),
                "map": studio.drafts.keep(still).describe(),
                "description": motion.description,
                "groups": _groups(motion.regions, plan.loop),
                "window": plan.window(framing),
                "things": pulling.describe(),
                "strays": plan.strays,
                "gifs": loop_gifs.offers(pair, max(photo.size), max(plan.photo.original.size), plan.loop.num_frames),
                "note": plan.note() or " ".join(f"{note.replace('`', '')}." for note in motion.notes) or None,
            }

    @app.post("/api/projects/{name}/loop/depth")
    def show_depth(name: str) -> dict[str, Any]:
        """A reel of one frame with the depth that the camera would use, and whether that could be estimated."""
        with studio.waiting():
            plan = planned(name)
            photo, contents = plan.photo.small, plan.photo.contents
            with plan.photo.lock, _in_plain_words():
                estimate, painted = estimated_disparity(contents), plan.painted_depth()
            disparity = estimate if painted is None else painted
            still = Draft(photo.size, FRAME_RATE, 1)
            still.add(depth_picture(np.zeros(photo.size, np.float32) if disparity is None else disparity, photo.pixels))
            return {"depth": studio.drafts.keep(still).describe(), "is_estimated": estimate is not None}

    @app.get("/api/projects/{name}/loop/things/{index}")
    def poses(name: str, index: int, time: Annotated[float, Query(ge=0, le=1)] = 0) -> list[str]:
        """Frames in which one of the draft's things is pulled from side to side."""
        if (pulling := latest.get(name)) is None:
            plan = planned(name)
            pulling = Pulling(plan.renderer(plan.motion), plan.photo.small.size)
        return pulling.poses(index, time)

    @app.get("/api/projects/{name}/loop/gif")
    def gif(name: str, side: Annotated[int, Query(ge=1, le=max(loop_gifs.SIDES))]) -> Response:
        """The loop at one of the sizes that its draft offers."""
        with studio.waiting():
            plan = planned(name, max(side, _PREVIEW_SIDE))
            motion = plan.motion
            framing = plan.framing(motion)
            framing = Framing(framing.window, loop_gifs.scaled(framing.size, side / max(plan.photo.small.size)))
            return Response(loop_gifs.encode_gif(map(framing.of, plan.frames(plan.renderer(motion)))), media_type="image/gif")

    @app.post("/api/projects/{name}/loop")
    def save(name: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        clip, content = studio.clip_of(project), project.content()

        def work(job: Job) -> None:
            """Do what the command does, but in this process, whose networks are loaded and may have seen the photo."""
            plan = planned(name, largest_side(clip.size))
            before = "clip" if plan.loop.aspect is None else None
            with _in_plain_words(), new_result(project, job, "loop", before=before, content=content) as (out, record):
                command = record(["animate", clip.path, "--loop", *plan.options(out), "-o"])
                if plan.loop.like is not None:
                    job.call([*command, out])
                    return
                frames = map(plan.framing(plan.motion).of, plan.frames(plan.renderer(plan.motion)))
                Animation(frames, Fraction(FRAME_RATE), [], plan.loop.num_frames).save(out)
                job.result = {"description": plan.motion.description}

        return studio.jobs.start(project.id, "film", work)


@contextmanager
def _in_plain_words() -> Iterator[None]:
    """Errors name parameters in backticks, which the page does not have."""
    try:
        yield
    except (InputError, ConfigError) as error:
        message = re.sub(r"^`(\w+)`", r"\1", str(error).removeprefix("`find` "))
        hint = "click on what should move, or brush over it" if "`" in (error.hint or "") else error.hint
        error.args, error.hint = (message,), hint
        raise


@dataclass(frozen=True)
class _Photo:
    """A photo, a copy at the size that is worked on, and what the networks have found in that; one thread at a time asks them."""

    original: InputImage
    small: InputImage
    contents: PhotoContents
    lock: threading.RLock


@functools.lru_cache(maxsize=3)
def _photo(clip: Clip, side: int) -> _Photo:
    original = InputImage(clip.frame(0), name="the photo")
    small = original.downscaled(side, quiet=True)
    return _Photo(original, small, PhotoContents(small.pixels), threading.RLock())


@dataclass(frozen=True)
class _Plan:
    """The steering of a project's photo, for the preview and as options.

    Clicks and words are options of their own. Once the user brushes or switches something off, all that moves becomes a mask.

    Attributes:
        arrows: as they were drawn.
        strays: further ones that cannot be followed, each with the reason.
    """

    project: Project
    photo: _Photo
    loop: Loop
    arrows: tuple[_Arrow, ...]
    strays: tuple[tuple[_Arrow, str], ...] = ()

    def without_strays(self) -> _Plan:
        """Leave out each arrow that is refused beside the earlier ones."""
        if not self.arrows or self.loop.like is not None or self._refusal() is None:
            return self
        plan = replace(self, arrows=())
        for arrow in self.arrows:
            tried = replace(plan, arrows=(*plan.arrows, arrow))
            plan = tried if (reason := tried._refusal()) is None else replace(plan, strays=(*plan.strays, (arrow, reason)))
        return plan

    def _refusal(self) -> str | None:
        try:
            _ = self.motion
        except (InputError, ConfigError) as error:
            return describe_failure(error)
        return None

    @functools.cached_property
    def motion(self) -> PhotoMotion:
        """Raises `NothingFoundError` if nothing moves."""
        loop, photo = self.loop, self.photo
        with photo.lock, _in_plain_words(), tempfile.TemporaryDirectory() as folder:
            mask, depth = self._mask(), self._depth_file(Path(folder, "depth.png"))
            pointers = loop.pointers if mask is None else ()
            steering = Steering(
                mask=mask, arrows=self._arrows(), pointers=pointers, camera=self._camera(), depth=depth, strengths=loop.factors
            )
            return steered_motion(
                photo.original, photo.small, steering, loop.strength, photo.contents, may_stand=bool(loop.weather)
            )

    def renderer(self, motion: PhotoMotion) -> LoopRenderer:
        return LoopRenderer(self.photo.small.pixels, motion, self.loop.num_frames)

    def frames(self, renderer: LoopRenderer, step: int = 1, stop: int | None = None) -> Iterator[np.ndarray]:
        """Every `step`-th frame of the loop with its weather, or only the first `stop` of those."""
        times = np.arange(0, self.loop.num_frames, step) / self.loop.num_frames
        drawn = times[:stop].tolist()
        animation = Animation(map(renderer.frame, drawn), Fraction(FRAME_RATE, step), [self.photo.small.pixels], len(times))
        if self.loop.weather:
            animation = add_weather(animation, Weather.parse(self.loop.weather, FALLING), seed=0)
        return progress.follow(animation.frames, "rendering the loop", len(drawn))

    def framing(self, motion: PhotoMotion) -> Framing:
        small = self.photo.small
        if self.loop.aspect is None:
            return Framing(np.s_[:, :], small.size)
        runs_networks = not self._needs_mask or motion.camera is not None  # as the command will
        contents = self.photo.contents if runs_networks else PhotoContents(small.pixels)
        across, down = map(int, self.loop.aspect.split(":"))
        return frame_around(contents.interest(motion.regions), largest_crop(small.size, across / down))

    def window(self, framing: Framing) -> list[float] | None:
        if self.loop.aspect is None:
            return None
        rows, columns = framing.window
        height, width = self.photo.small.size
        return [columns.start / width, rows.start / height, columns.stop / width, rows.stop / height]

    def note(self) -> str | None:
        """Why nothing could be found, if that is so."""
        if self._needs_mask:
            return None
        try:
            with self.photo.lock:
                steered_regions(self.photo.original, self.photo.small, Steering(), self.photo.contents)
        except NothingFoundError as error:
            return f"{str(error).removeprefix('the photo: ')}. Brush over what should move."
        return None

    def painted_depth(self) -> np.ndarray | None:
        """The depth map with the user's strokes; None if there are none."""
        if not (strokes := self.project.painted_path(0, "depth")).is_file():
            return None
        with self.photo.lock:
            return corrected_depth(self.photo.contents, read_map(strokes, self.photo.small.size))

    def _depth_file(self, path: Path) -> Path | None:
        """Write the painted depth if the camera can use it. The file says which end is near, whatever the strokes suggest."""
        if self.loop.camera in ("none", "drive") or (disparity := self.painted_depth()) is None:
            return None
        durable.write_bytes(path, encode_disparity(disparity))
        return path

    def options(self, out: Path) -> list[Word]:
        """Those of `vidgen animate`. A mask and a depth map are written beside the video, if there are any."""
        loop = self.loop
        options: list[tuple[str, object]] = []
        if (mask := self._mask()) is not None:
            images.write_png(mask_path := out.with_suffix(".mask.png"), mask)
            options.append(("mask", mask_path))
        else:
            options += [("find", f"{word.movement}:{word.text}") for word in loop.words]
            options += [("click", f"{click.movement}:{click.x},{click.y}") for click in loop.clicks]
        changed: dict[str, object] = {}
        if loop.like is None:
            if (depth := self._depth_file(out.with_suffix(".depth.png"))) is not None:
                options.append(("depth", depth))
            options += [("arrow", "{},{}:{},{}".format(*map(decimal, arrow))) for arrow in self._arrows()]
            options += [("motion-of", f"{name}:{decimal(factor)}") for name, factor in loop.factors.items()]
            camera = self._camera()
            changed = {"camera": camera != "auto" and camera, "motion": loop.strength != 1 and decimal(loop.strength)}
        else:
            options.append(("like", self.project.file(loop.like)))
        changed |= {"num-frames": loop.num_frames != NUM_FRAMES and loop.num_frames, "aspect": loop.aspect, "weather": loop.weather}
        options += [(name, value) for name, value in changed.items() if value]
        return [word for name, value in options for word in option(name, value)]

    @property
    def _needs_mask(self) -> bool:
        return bool(self.loop.off) or self.project.regions.is_file() or self.project.painted_path(0, "motion").is_file()

    @property
    def _moves_camera(self) -> bool:
        """Whether the user has asked for that, by choosing a move or by painting depth."""
        return self.loop.camera != "none" and (self.loop.camera != "auto" or self.project.painted_path(0, "depth").is_file())

    def _camera(self) -> CameraChoice:
        """The chosen move. If nothing could be looked for, the page says so, and offers a push until the user steers."""
        loop = self.loop
        is_steered = loop.camera != "auto" or self._moves_camera or loop.weather or loop.pointers or self._arrows()
        return loop.camera if is_steered or self.note() is None else "push"

    def _mask(self) -> np.ndarray | None:
        """What is found and pointed at, without what is switched off, corrected by the brushes; in colors, at the photo's size."""
        if not self._needs_mask:
            return None
        original, small = self.photo.original, self.photo.small
        given = self.project.regions if self.project.regions.is_file() else None
        try:
            with self.photo.lock:
                regions = steered_regions(original, small, Steering(mask=given, pointers=self.loop.pointers), self.photo.contents)
        except NothingFoundError:
            if self.loop.pointers:
                raise
            regions = np.zeros(small.size, np.uint8)
        regions = regions * ~np.isin(regions, [kind for group in self.loop.off for kind in GROUPS[group]])
        if (strokes := self.project.painted_path(0, "motion")).is_file():
            painted = read_map(strokes, (regions.shape[0], regions.shape[1]))
            sways = (painted == BRUSHES.index("sways")) & ~np.isin(regions, BODIES)
            regions = within(regions, (np.where(painted == UNKNOWN, regions, painted) > 0) & ~sways)
            regions[sways] = RegionKind.FOLIAGE
        if not (regions.any() or self._moves_camera or self.loop.weather or self._arrows()):
            raise NothingFoundError("nothing moves; turn on a kind of motion, brush over what should move, or move the camera")
        return to_colors(resize_regions(regions, original.size))

    def _arrows(self) -> list[_Arrow]:
        return [(x, y, round(dx / _ARROW_FRAMES, 3), round(dy / _ARROW_FRAMES, 3)) for x, y, dx, dy in self.arrows]


def _groups(regions: np.ndarray, loop: Loop) -> list[dict[str, Any]]:
    """Those that move or are switched off, each with a color that it has in the map."""
    present = set(np.unique(regions).tolist())
    described = []
    for name, kinds in GROUPS.items():
        shown = [kind for kind in kinds if kind in present]
        if shown or name in loop.off:
            described.append({"name": name, "color": to_colors(np.array((shown or kinds)[0])).tolist()})
    return described
