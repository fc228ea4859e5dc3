"""Routes for what changes in the film: objects over time, and painted layers."""

from __future__ import annotations

import json

import numpy as np
from fastapi import FastAPI
from fastapi.responses import Response

from vidgen.errors import InputError
from vidgen.studio.animation import Edits, MovedObject, layer_frame, read_layer
from vidgen.studio.projects import UNKNOWN, version_of
from vidgen.studio.state import Studio


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    @app.post("/api/projects/{name}/moments/{index}")
    def moment(name: str, index: int, body: Edits) -> Response:
        """A frame with the edits of the request: its ids, one byte per pixel, and then those of the painted layer on it.

        Headers: X-Objects, the state of each object; X-Layer, the frame on which the layer was painted, or -1; X-Version, of the
        layer of this very frame.
        """
        project = studio.projects.get(name)
        stage = studio.stage(project)
        edited = stage.moment(index, body)
        layer = read_layer(project, index, stage.size)
        painted = layer_frame(project, index)
        headers = {
            "X-Objects": json.dumps(edited.objects),
            "X-Layer": str(-1 if painted is None else painted),
            "X-Version": project.version(index, "layers"),
        }
        over = np.full(stage.size, UNKNOWN, np.uint8) if layer is None else layer
        return Response(edited.ids.tobytes() + over.tobytes(), media_type="application/octet-stream", headers=headers)

    @app.get("/api/projects/{name}/objects/{index}")
    def object_at(name: str, index: int, x: int, y: int) -> MovedObject:
        """The object at a place of a frame of the clip, without keys."""
        return studio.stage(studio.projects.get(name)).object_at(index, x, y)

    @app.put("/api/projects/{name}/edits")
    def save(name: str, body: Edits, version: str) -> dict[str, str]:
        """Save the objects and their keys. `version` is the version that was edited. A request may be repeated."""
        project = studio.projects.get(name)
        with studio.saving:
            if version == version_of(project.edits):
                body.write(project)
            elif body.model_dump() != Edits.read(project).model_dump():
                raise InputError("the objects were changed in another tab; reload the page to see the changes")
            return {"version": version_of(project.edits)}
