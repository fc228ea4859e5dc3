"""Routes for images while people draw."""

import asyncio
import functools
import itertools
import secrets
import struct
from collections.abc import Awaitable
from importlib import resources
from pathlib import Path
from typing import Any

import numpy as np
from fastapi import FastAPI, Request, WebSocket, WebSocketDisconnect
from fastapi.responses import Response
from pydantic import ValidationError

from vidgen.app.studio.drawing import DrawOptions, Renderer
from vidgen.app.studio.messages import describe_failure
from vidgen.app.studio.projects import UNKNOWN, reduced
from vidgen.app.studio.state import INCLUDED, Studio
from vidgen.app.studio.uploads import received
from vidgen.errors import VidgenError
from vidgen.media import images, labels
from vidgen.media.cameras import decode_picture
from vidgen.media.frames import open_source
from vidgen.media.label_recognition import LabelReader
from vidgen.streets.translation.model import STREET
from vidgen.system.durable.places import fingerprint

_HEAD = struct.Struct("<IIHHHH")
"""A message from the canvas: number, frame in the clip plus 1 (0 for none), x, y, width, height; then the ids of that rectangle."""

_EXAMPLES = {"flowers": "daisy.png"}
_STREETS = (INCLUDED, STREET)
_MAX_SIDE = 4096
_LARGEST_REFERENCE, _NUM_REFERENCES = 1024, 8


def add_routes(app: FastAPI, studio: Studio) -> None:
    """Add them."""

    def find(project: str) -> Renderer:
        """The renderer of a project. `:NAME` is an included model; an empty id is the start page's model."""
        if project.startswith(":"):
            return studio.renderer(project[1:])
        return studio.renderer(studio.projects.get(project) if project else None)

    @functools.cache
    def first_map(project: str) -> np.ndarray:
        """An example for the included models; for others, an empty map of the first class, or empty paper."""
        name = project[1:] or str(studio.model)
        if name in _STREETS:
            maps = open_source(Path(str(resources.files("vidgen.data") / "examples" / "street.mkv")), kind="labels")
            return LabelReader(find(project).table, labels.named("street")).read(maps.read(0, 1)[0]).astype(np.uint8)
        example = _EXAMPLES.get(name)
        if example is not None:
            return images.read_labels(Path(str(resources.files("vidgen.app.studio") / example)))
        return np.zeros(find(project).model.trained_size, np.uint8)

    @app.get("/api/first")
    def first(project: str = "") -> dict[str, Any]:
        """The palette of a model on the start page, the size of its initial map, the brush to begin with, and all models."""
        renderer = find(project)
        table, draws = renderer.table, renderer.model.table is None
        height, width = first_map(project).shape
        included = {f":{name}": name for name in (*_STREETS, "flowers") if Path(name) != studio.model}
        return {
            "classes": [{"name": name, "color": color} for name, color in zip(table.names, table.colors, strict=True)],
            "width": width,
            "height": height,
            "brush": {"id": int(draws), "size": 3 if draws else 16},
            "models": {"": studio.model.stem} | included,
        }

    @app.get("/api/first/map")
    def read_first_map(project: str = "") -> Response:
        return Response(first_map(project).tobytes(), media_type="application/octet-stream")

    @app.get("/api/model")
    def describe_model(project: str = "") -> dict[str, Any]:
        """The model's inputs other than the map: the seed, the number of styles of each class, the class of the drawing, and a
        style image.
        """
        renderer = find(project)
        styles = renderer.styles.centers if renderer.styles is not None else {}
        names = renderer.table.names
        return {
            "seed": renderer.model.has_noise or bool(styles),
            "classes": renderer.class_names,
            "camera": renderer.model.table is None,
            "reference": renderer.takes_reference,
            "styles": [{"id": label, "name": names[label], "count": len(found)} for label, found in sorted(styles.items())],
        }

    @app.post("/api/references")
    async def add_reference(request: Request, project: str = "") -> dict[str, str]:
        """A style image for models that take one; the latest few are kept in memory."""
        async with received(request) as uploaded:
            name, pixels = fingerprint(uploaded).sha256[:32], await asyncio.to_thread(images.read_image, uploaded)
        references = (await asyncio.to_thread(find, project)).references
        references[name] = reduced(pixels, _LARGEST_REFERENCE)
        while len(references) > _NUM_REFERENCES:
            references.popitem(last=False)
        return {"id": name}

    @app.websocket("/api/draw")
    async def draw(socket: WebSocket, width: int, height: int, project: str = "") -> None:
        """Receive changes to a map of `width` x `height` and send images of its latest version."""
        await socket.accept()
        if not (0 < width <= _MAX_SIDE and 0 < height <= _MAX_SIDE):
            await socket.close(1008, "the map is too large")
            return
        try:
            renderer = await asyncio.to_thread(find, project)
        except VidgenError as error:
            await socket.send_json({"error": describe_failure(error)})
            await socket.close(1000)
            return
        page = secrets.token_hex(8)
        try:
            await _converse(socket, renderer, page, np.full((height, width), UNKNOWN, np.uint8))
        finally:
            renderer.forget(page)

    @app.websocket("/api/camera")
    async def camera(socket: WebSocket, project: str = "") -> None:
        """Receive `DrawOptions` and a JPEG file in turns, and answer each pair with its image."""
        await socket.accept()
        try:
            await _translate_camera(socket, await asyncio.to_thread(find, project))
        except VidgenError as error:
            await socket.send_json({"error": describe_failure(error)})
            await socket.close(1000)
        except ValidationError, KeyError:  # the latter for bytes in place of text, and the reverse
            await socket.close(1008, "the message is not valid")
        except WebSocketDisconnect:
            return


async def _translate_camera(socket: WebSocket, renderer: Renderer) -> None:
    """Translate the frames of a camera as one video."""
    page = secrets.token_hex(8)
    try:
        for frame in itertools.count():
            options = DrawOptions.model_validate_json(await socket.receive_text())
            pixels = await asyncio.to_thread(decode_picture, await socket.receive_bytes(), "the camera's frame")
            image = await renderer.draw(page, pixels, options, frame)
            if image is None:
                return
            await socket.send_bytes(image)
    finally:
        renderer.forget(page)


async def _converse(socket: WebSocket, renderer: Renderer, page: str, ids: np.ndarray) -> None:
    """Receive changes to a map and send images until the page disconnects."""
    sending: set[asyncio.Task[None]] = set()
    options = DrawOptions()

    async def answer(number: int, image: Awaitable[bytes | None]) -> None:
        try:
            content = await image
            if content is not None:
                await socket.send_bytes(struct.pack("<I", number) + content)
        except VidgenError as error:
            await socket.send_json({"error": describe_failure(error)})
        except RuntimeError, WebSocketDisconnect:
            return  # the page has disconnected

    while True:
        message = await socket.receive()
        if message["type"] == "websocket.disconnect":
            return
        content = message.get("bytes")
        if content is None:
            try:
                options = DrawOptions.model_validate_json(message.get("text") or "")
            except ValidationError:
                await socket.close(1008, "the message is not valid")
                return
            continue
        fault = _apply(content, ids)
        if fault is not None:
            await socket.close(1008, fault)
            return
        number, frame, *_ = _HEAD.unpack_from(content)
        image = renderer.draw(page, ids.copy(), options, frame - 1 if frame else None)
        task = asyncio.create_task(answer(number, image))
        sending.add(task)
        task.add_done_callback(sending.discard)


def _apply(message: bytes, ids: np.ndarray) -> str | None:
    """Apply a changed rectangle to the map; return an error in the message, or None."""
    if len(message) < _HEAD.size:
        return "the message is too short"
    _, _, x, y, width, height = _HEAD.unpack_from(message)
    if x + width > ids.shape[1] or y + height > ids.shape[0] or len(message) != _HEAD.size + width * height:
        return "the rectangle does not fit the map"
    ids[y : y + height, x : x + width] = np.frombuffer(message, np.uint8, offset=_HEAD.size).reshape(height, width)
    return None
