"""Routes for edits: where the objects are, a preview of one frame, and the stored documents."""

import json
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from fastapi import FastAPI
from fastapi.responses import Response

from vidgen.app.studio.edits import Arrows, Document, Edits, MovedObject, layer_frame, read_layer
from vidgen.app.studio.loops import Loop
from vidgen.app.studio.projects import UNKNOWN, canvas_size, reduced, version_of
from vidgen.app.studio.state import Studio
from vidgen.errors import InputError
from vidgen.media.images import encode_png
from vidgen.media.imaging.conditions import resize_labels
from vidgen.models.scene.edits import ObjectEdit
from vidgen.models.scene.store import Scene
from vidgen.system import durable

_WHOLE_CLASS = 0.8
"""An object with at least this fraction of its class's pixels stands for the class, including stray parts."""


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.post("/api/projects/{name}/previews/{index}")
    def preview(name: str, index: int, body: Edits) -> Response:
        """A frame of the video that the edits of the request would give, at the size of the canvas."""
        project = studio.projects.get(name)
        with studio.editor(project, index, "repaint" if body.to_edit(project).repaint else "frames") as editor:
            pixels = editor.frame(index, body.for_frames(project, editor))
        return Response(encode_png(reduced(pixels), fast=True), media_type="image/png")

    @app.post("/api/projects/{name}/moments/{index}")
    def maps(name: str, index: int, body: Edits) -> Response:
        """A frame with the edits of the request: its ids, one byte per pixel, and then those of the painted layer on it.

        Headers: X-Objects, the state of each object; X-Layer, the frame on which the layer was painted, or -1; X-Version, of the
        layer of this very frame.
        """
        project = studio.projects.get(name)
        edit = body.to_edit(project, layers=False)
        with studio.editor(project, index, "maps") as editor:
            size = canvas_size(editor.scene.size)
            ids = resize_labels(editor.maps(index, edit).labels, size)
            states = [_state(editor.scene, item, index) for item in edit.objects]
        both = np.stack([np.where(ids < 0, UNKNOWN, ids), read_layer(project, size, index)]).astype(np.uint8)
        headers = {"X-Objects": json.dumps(states), "X-Layer": str(layer_frame(project, index))}
        return Response(both.tobytes(), 200, headers | {"X-Version": project.version(index, "layers")}, "application/octet-stream")

    @app.get("/api/projects/{name}/objects/{index}")
    def object_at(name: str, index: int, x: int, y: int) -> MovedObject:
        """The object at a place of the canvas, without keys: its whole class, unless there are others of that class."""
        with studio.editor(studio.projects.get(name), index, "maps") as editor:
            found, size = editor.scene.maps(index), canvas_size(editor.scene.size)
        classes = resize_labels(found.labels, size)
        if not (0 <= y < size[0] and 0 <= x < size[1]) or classes[y, x] < 0:
            raise InputError("there is no object here")
        if found.instances is not None:
            instances = resize_labels(found.instances, size)
            if (instances == instances[y, x])[classes == classes[y, x]].mean() < _WHOLE_CLASS:
                return MovedObject(instances=[int(instances[y, x])])
        return MovedObject(classes=[int(classes[y, x])])

    def save(path: Path, body: Document, version: str) -> dict[str, str]:
        """`version` is the version that was edited. A request may be repeated."""
        with studio.saving:
            if version == version_of(path):
                durable.write_json(path, body.model_dump())
            elif body.model_dump() != body.read(path).model_dump():
                raise InputError(f"{path.name} was changed in another tab; reload the page to see the changes")
            return {"version": version_of(path)}

    @app.put("/api/projects/{name}/edits")
    def save_edits(name: str, body: Edits, version: str) -> dict[str, str]:
        return save(studio.projects.get(name).edits, body, version)

    @app.put("/api/projects/{name}/arrows")
    def save_arrows(name: str, body: Arrows, version: str) -> dict[str, str]:
        return save(studio.projects.get(name).arrows, body, version)

    @app.put("/api/projects/{name}/loop")
    def save_loop(name: str, body: Loop, version: str) -> dict[str, str]:
        return save(studio.projects.get(name).loop, body, version)


def _state(scene: Scene, item: ObjectEdit, index: int) -> dict[str, Any]:
    """An object's values in a frame, with its unedited `box` (left, top, right, bottom) and its pivot `foot` on the canvas."""
    pixel, pivot = canvas_size(scene.size)[1] / scene.size[1], scene.pivot(item, index)
    x, y, width, height = cv2.boundingRect(item.mask(scene.maps(index)).astype(np.uint8))
    return {
        "box": [round(pixel * value) for value in (x, y, x + width, y + height)] if width else None,
        "foot": None if pivot is None else [pixel * float(value) for value in pivot],
        "move": item.at("move", index),
        "scale": item.at("scale", index)[0],
        "rotate": item.at("rotate", index)[0],
        "bend": item.at("bend", index)[0],
        "gone": item.is_gone(index),
    }
