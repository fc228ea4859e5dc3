"""Routes that make a photo move: a small preview, and the loop of `vidgen animate` with the same regions and arrows."""

from __future__ import annotations

import functools
import tempfile
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
from fastapi import FastAPI
from fastapi.responses import Response

from vidgen import progress
from vidgen.media import images
from vidgen.media.frames import open_sink
from vidgen.single_image.cinemagraph.contents import find_regions
from vidgen.single_image.cinemagraph.motion import Arrow, estimate_motion
from vidgen.single_image.cinemagraph.regions import resize_regions, to_colors, within
from vidgen.single_image.cinemagraph.rendering import FRAME_RATE, render_loop
from vidgen.studio.edits import Arrows
from vidgen.studio.jobs import Job
from vidgen.studio.projects import UNKNOWN, Clip, Project, read_map, reduced
from vidgen.studio.state import Studio
from vidgen.weights.hub import OfflineError

_PREVIEW_SIDE, _PREVIEW_STEP = 640, 2
"""Pixels of the longer side, and frames of the loop for each one shown: a preview should take about a second."""
_ARROW_FRAMES = 4 * FRAME_RATE
"""A drawn arrow is the distance covered in this many frames."""


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.post("/api/projects/{name}/loop/preview")
    def preview(name: str) -> Response:
        """The loop as a small video; empty if nothing moves. The header X-Motion describes it."""
        project = studio.projects.get(name)
        clip = studio.clip_of(project)
        photo = reduced(clip.frame(0), _PREVIEW_SIDE)
        with progress.shown_on(studio.foreground):
            regions = _regions(project, clip, (photo.shape[0], photo.shape[1]))
        if not regions.any():
            return Response(headers={"X-Motion": "nothing moves yet; brush over what should, or save to move the camera"})
        motion = estimate_motion(photo, regions, _arrows(project, photo.shape[1] / clip.size[1]))
        rate = Fraction(FRAME_RATE, _PREVIEW_STEP)
        with tempfile.TemporaryDirectory() as folder:
            with open_sink(path := Path(folder, "loop.mp4"), time_base=1 / rate, frame_rate=rate) as sink:
                for index, frame in enumerate(render_loop(photo, motion, step=_PREVIEW_STEP)):
                    sink.write(frame, index, 1)
            return Response(path.read_bytes(), media_type="video/mp4", headers={"X-Motion": motion.description})

    @app.post("/api/projects/{name}/loop")
    def save(name: str) -> dict[str, Any]:
        project = studio.projects.get(name)
        clip = studio.clip_of(project)

        def work(job: Job) -> None:
            with project.new_video() as out:
                options = ["--camera=auto"]
                if (regions := _regions(project, clip, clip.size)).any():
                    images.write_png(mask := out.with_suffix(".mask.png"), to_colors(regions))
                    options = [f"--mask={mask}", *(f"--arrow={a.x:f},{a.y:f}:{a.dx:f},{a.dy:f}" for a in _arrows(project, 1))]
                job.call(["animate", clip.path, "-o", out, "--loop", *options])

        return studio.jobs.start(project.id, "film", work)


@functools.lru_cache(maxsize=2)
def _found(clip: Clip) -> np.ndarray:
    try:
        return find_regions(clip.frame(0))
    except OfflineError:
        return np.zeros(clip.size, np.uint8)


def _regions(project: Project, clip: Clip, size: tuple[int, int]) -> np.ndarray:
    """What was found to move, corrected by the brushes."""
    found, path = resize_regions(_found(clip), size), project.painted_path(0, "motion")
    if not path.is_file():
        return found
    painted = read_map(path, size)
    return within(found, np.where(painted == UNKNOWN, found, painted) > 0)


def _arrows(project: Project, scale: float) -> list[Arrow]:
    speed = scale / _ARROW_FRAMES
    return [Arrow(x * scale, y * scale, dx * speed, dy * speed) for x, y, dx, dy in Arrows.read(project.arrows).arrows]
