"""Routes for the frames of a clip, the maps painted on them, and the outlines of clicked objects."""

import asyncio
import functools
import threading
from typing import Any, Literal

import numpy as np
from fastapi import FastAPI, Request
from fastapi.responses import Response
from pydantic import Field

from vidgen.app.studio.edits import Document
from vidgen.app.studio.loops import BRUSHES, DEPTH_BRUSHES
from vidgen.app.studio.projects import MAP_ROUTES, UNKNOWN, canvas_size, is_saved, read_map, reduced, save_painted
from vidgen.app.studio.reels import frame_response
from vidgen.app.studio.state import Studio
from vidgen.app.studio.uploads import received
from vidgen.errors import InputError
from vidgen.labeling.outlines import Outliner
from vidgen.labeling.prompts import Prompt
from vidgen.media.imaging import conditions

_UNSURE = 128
"""Confidence of 0..255 below which a pixel's class counts as a guess."""


class Clicks(Document):
    """Points (x, y, whether inside the object) and a box (left, top, right, bottom), in pixels of the canvas."""

    points: tuple[tuple[float, float, bool], ...] = Field(default=(), max_length=100)
    box: tuple[float, float, float, float] | None = None


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""
    saving, outlining = asyncio.Lock(), threading.Lock()
    outliner = functools.cache(Outliner.load)
    embedding = functools.lru_cache(maxsize=4)(lambda clip, index: outliner().embed(reduced(clip.frame(index))))

    @app.post("/api/projects/{name}/outlines/{index}")
    def outline(name: str, index: int, body: Clicks) -> Response:
        """Mask of a clicked object, one byte per pixel. Without clicks, only prepare the frame, which takes most of the time."""
        clip = studio.clip_of(studio.projects.get(name))
        height, width = canvas_size(clip.size)
        places = [point[:2] for point in body.points] + ([body.box[:2], body.box[2:]] if body.box else [])
        if not all(0 <= x < width and 0 <= y < height for x, y in places):
            raise InputError(f"the click is outside the frame of {width}x{height}")
        with outlining, studio.waiting():
            embedded = embedding(clip, index)
            mask = outliner().outline(embedded, Prompt(points=body.points, box=body.box)).tobytes() if places else b""
        note = (
            "SAM 2.1 could not be downloaded, so outlines are rough. Drag a box for better ones." if outliner().sam is None else ""
        )
        return Response(mask, media_type="application/octet-stream", headers={"X-Note": note})

    @app.get("/api/projects/{name}/frames/{index}")
    def frame(name: str, index: int, small: bool = False) -> Response:
        return frame_response(studio.clip_of(studio.projects.get(name)), index, small=small)

    @app.get("/api/projects/{name}/maps/{index}")
    @app.get("/api/projects/{name}/motion/{index}")
    @app.get("/api/projects/{name}/depth/{index}")
    def read(request: Request, name: str, index: int) -> Response:
        """Ids of a frame, one byte per pixel: painted, otherwise spread, otherwise empty. The header X-Map states which."""
        project = studio.projects.get(name)
        size = canvas_size(studio.clip_of(project).size)
        kind = MAP_ROUTES[request.url.path.split("/")[-2]]
        painted = project.painted(kind).get(index)
        if painted is not None:
            ids, origin = read_map(painted, size), "painted"
        elif kind == "painted" and project.labels.is_file():
            ids, origin = conditions.resize_labels(studio.clip(project.labels, "labels").frame(index), size), "spread"
        else:
            ids, origin = np.full(size, UNKNOWN, np.uint8), "empty"
        headers = {"X-Map": origin, "X-Version": project.version(index, kind)}
        return Response(ids.tobytes(), media_type="application/octet-stream", headers=headers)

    @app.get("/api/projects/{name}/guesses/{index}")
    def guesses(name: str, index: int) -> Response:
        """Mask of the uncertain labels of a frame: 1 or 0, one byte per pixel."""
        project = studio.projects.get(name)
        size = canvas_size(studio.clip_of(project).size)
        if not project.confidence.is_file() or index in project.painted():
            return Response(bytes(size[0] * size[1]), media_type="application/octet-stream")
        confidence = conditions.resize_labels(studio.clip(project.confidence, "labels").frame(index), size)
        return Response((confidence < _UNSURE).tobytes(), media_type="application/octet-stream")

    @app.put("/api/projects/{name}/{kind}/{index}")
    async def write(
        request: Request, name: str, kind: Literal["maps", "layers", "motion", "depth"], index: int, version: str
    ) -> dict[str, Any]:
        """Save a painted frame (`maps`), a layer, or the strokes that steer a photo; an empty one is removed.

        `version` is the version that was edited. A request may be repeated, in case its answer was lost.
        """
        project = studio.projects.get(name)
        clip = studio.clip_of(project)
        stored = MAP_ROUTES[kind]
        clip.check(index)
        height, width = canvas_size(clip.size)
        async with received(request) as uploaded:
            if (count := uploaded.stat().st_size) != height * width:
                raise InputError(f"the painted map has {count} pixels; expected {width}x{height}")
            ids = np.fromfile(uploaded, np.uint8)
        known = len(project.details().classes)
        known = {"motion": max(known, len(BRUSHES)), "depth": len(DEPTH_BRUSHES)}.get(kind, known)
        if ((ids >= known) & (ids != UNKNOWN)).any():
            raise InputError(f"the map has a class that is not in the palette; reload the page ({known} classes)")
        painting = (project, index, ids.reshape(height, width), clip.size, stored)
        async with saving:
            if version == project.version(index, stored):
                await asyncio.to_thread(save_painted, *painting)
            elif not await asyncio.to_thread(is_saved, *painting):
                raise InputError(f"frame {index} was changed in another tab; reopen the frame to see the changes")
        return {"painted": sorted(project.painted(stored)), "version": project.version(index, stored)}
