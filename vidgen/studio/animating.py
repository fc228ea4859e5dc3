"""Routes that make a photo move: a small preview, and the loop of `vidgen animate` with the same steering."""

from __future__ import annotations

import functools
import tempfile
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
from fastapi import FastAPI
from fastapi.responses import Response

from vidgen import progress
from vidgen.media import images
from vidgen.media.frames import open_sink
from vidgen.single_image.cinemagraph.contents import PhotoContents
from vidgen.single_image.cinemagraph.framing import frame_around, largest_crop
from vidgen.single_image.cinemagraph.motion import PhotoMotion
from vidgen.single_image.cinemagraph.regions import resize_regions, to_colors, within
from vidgen.single_image.cinemagraph.rendering import FRAME_RATE, NUM_FRAMES, motion_map, render_loop
from vidgen.single_image.cinemagraph.steering import NothingFoundError, Steering, largest_side, steered_motion, steered_regions
from vidgen.single_image.images import InputImage
from vidgen.studio.drafts import Draft
from vidgen.studio.edits import Arrows
from vidgen.studio.jobs import Job
from vidgen.studio.loops import GROUPS, Loop
from vidgen.studio.projects import UNKNOWN, Clip, Project, read_map
from vidgen.studio.results import Word, decimal, new_result, option
from vidgen.studio.state import Studio

_PREVIEW_SIDE, _PREVIEW_STEP = 640, 2
"""Pixels of the longer side, and frames of the loop for each one shown: a preview should take about a second."""
_ARROW_FRAMES = 4 * FRAME_RATE
"""A drawn arrow is the distance covered in this many frames."""


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    def planned(name: str) -> _Plan:
        project = studio.projects.get(name)
        return _Plan(project, _photo(studio.clip_of(project), _PREVIEW_SIDE), Loop.read(project.loop))

    @app.post("/api/projects/{name}/loop/draft")
    def draft(name: str) -> dict[str, Any]:
        """The loop as a small reel, and a reel of one frame that shows what moves.

        `window` is what the loop's shape keeps: left, top, right and bottom, in shares of the photo. `groups` can be switched off.
        """
        with studio.waiting():
            plan = planned(name)
            motion, photo = plan.motion(), plan.photo.small
            loop = Draft(photo.size, FRAME_RATE / _PREVIEW_STEP, len(range(0, plan.loop.num_frames, _PREVIEW_STEP)))
            for frame in plan.preview(motion):
                loop.add(frame)
            still = Draft(photo.size, FRAME_RATE, 1)
            still.add(motion_map(photo.pixels, motion))
            return {
                "loop": studio.drafts.keep(loop).describe(),
                "map": studio.drafts.keep(still).describe(),
                "description": motion.description,
                "groups": _groups(motion.regions, plan.loop),
                "window": plan.window(motion),
                "note": plan.note(),
            }

    @app.post("/api/projects/{name}/loop/preview")
    def preview(name: str) -> Response:
        """The loop as a small video; empty if nothing moves. The header X-Motion describes it."""
        rate = Fraction(FRAME_RATE, _PREVIEW_STEP)
        with studio.waiting(), tempfile.TemporaryDirectory() as folder:
            plan = planned(name)
            try:
                motion = plan.motion()
            except NothingFoundError:
                return Response(headers={"X-Motion": "nothing moves yet; brush over what should"})
            with open_sink(path := Path(folder, "loop.mp4"), time_base=1 / rate, frame_rate=rate) as sink:
                for index, frame in enumerate(plan.preview(motion)):
                    sink.write(frame, index, 1)
            return Response(path.read_bytes(), media_type="video/mp4", headers={"X-Motion": motion.description})

    @app.post("/api/projects/{name}/loop")
    def save(name: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        clip = studio.clip_of(project)
        loop = Loop.read(project.loop)

        def work(job: Job) -> None:
            with new_result(project, job, "loop", before="clip" if loop.aspect is None else None) as (out, record):
                plan = _Plan(project, _photo(clip, largest_side(clip.size)), loop)
                command = ["animate", clip.path, "--loop", *plan.options(out.with_suffix(".mask.png")), "-o"]
                record(command)
                job.call([*command, out])

        return studio.jobs.start(project.id, "film", work)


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
    """

    project: Project
    photo: _Photo
    loop: Loop

    def motion(self) -> PhotoMotion:
        """Raises `NothingFoundError` if nothing moves."""
        with self.photo.lock:
            mask = self._mask()
            steering = Steering(
                mask=mask, arrows=self._arrows(), pointers=self.loop.pointers if mask is None else (), camera=self.loop.camera
            )
            return steered_motion(self.photo.original, self.photo.small, steering, self.loop.strength, self.photo.contents)

    def preview(self, motion: PhotoMotion) -> Iterator[np.ndarray]:
        frames = render_loop(self.photo.small.pixels, motion, self.loop.num_frames, step=_PREVIEW_STEP)
        return progress.follow(frames, "rendering the preview", self.loop.num_frames // _PREVIEW_STEP)

    def window(self, motion: PhotoMotion) -> list[float] | None:
        if self.loop.aspect is None:
            return None
        small = self.photo.small
        runs_networks = not self._needs_mask or motion.camera is not None  # as the command will
        contents = self.photo.contents if runs_networks else PhotoContents(small.pixels)
        across, down = map(int, self.loop.aspect.split(":"))
        rows, columns = frame_around(contents.interest(motion.regions), largest_crop(small.size, across / down)).window
        height, width = small.size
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

    def options(self, mask_path: Path) -> list[Word]:
        """Those of `vidgen animate`; the mask is written if there is one."""
        loop = self.loop
        options: list[tuple[str, object]] = []
        if (mask := self._mask()) is not None:
            images.write_png(mask_path, mask)
            options.append(("mask", mask_path))
        else:
            options += [("find", f"{word.movement}:{word.text}") for word in loop.words]
            options += [("click", f"{click.movement}:{click.x},{click.y}") for click in loop.clicks]
        changed: dict[str, object] = {}
        if loop.like is None:
            options += [("arrow", "{},{}:{},{}".format(*map(decimal, arrow))) for arrow in self._arrows()]
            changed = {"camera": loop.camera != "auto" and loop.camera, "strength": loop.strength != 1 and decimal(loop.strength)}
        else:
            options.append(("like", self.project.file(loop.like)))
        changed |= {"num-frames": loop.num_frames != NUM_FRAMES and loop.num_frames, "aspect": loop.aspect}
        options += [(name, value) for name, value in changed.items() if value]
        return [word for name, value in options for word in option(name, value)]

    @property
    def _needs_mask(self) -> bool:
        return bool(self.loop.off) or self.project.regions.is_file() or self.project.painted_path(0, "motion").is_file()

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
            regions = within(regions, np.where(painted == UNKNOWN, regions, painted) > 0)
        if not regions.any() and self.loop.camera in ("auto", "none"):
            raise NothingFoundError("nothing moves; switch something on, brush over what should move, or move the camera")
        return to_colors(resize_regions(regions, original.size))

    def _arrows(self) -> list[tuple[float, float, float, float]]:
        return [
            (x, y, round(dx / _ARROW_FRAMES, 3), round(dy / _ARROW_FRAMES, 3))
            for x, y, dx, dy in Arrows.read(self.project.arrows).arrows
        ]


def _groups(regions: np.ndarray, loop: Loop) -> list[dict[str, Any]]:
    """Those that move or are switched off, each with a color that it has in the map."""
    present = set(np.unique(regions).tolist())
    described = []
    for name, kinds in GROUPS.items():
        shown = [kind for kind in kinds if kind in present]
        if shown or name in loop.off:
            described.append({"name": name, "color": to_colors(np.array((shown or kinds)[0])).tolist()})
    return described
