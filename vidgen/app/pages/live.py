"""The page of a live translation: a small server for a browser on this machine, and with a token for others."""

import secrets
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from http import HTTPStatus
from typing import Any

from fastapi import FastAPI, Request
from fastapi.concurrency import run_in_threadpool
from fastapi.responses import HTMLResponse, JSONResponse, PlainTextResponse, Response, StreamingResponse
from starlette.requests import ClientDisconnect

from vidgen.app.pages.guard import Guard
from vidgen.app.pages.server import Server
from vidgen.app.pages.templates import render
from vidgen.errors import InputError
from vidgen.inference.live import Latest, LiveImage
from vidgen.media.cameras import LiveFrame, decode_picture
from vidgen.media.images import encode_jpeg
from vidgen.system.addresses import is_local

_QUALITY = 90
_BOUNDARY = "vidgen-frame"
_MAX_FRAME_BYTES = 16 * 2**20


class LivePage:
    """Serves the latest image to any number of browsers, and receives frames from a page's camera.

    A slow browser skips images and delays nobody. On this machine no token is needed, but requests must use a loopback address or
    localhost, so that no other site can reach the server through DNS. On other addresses every request needs the token.

    Args:
        title, runtime: the model's description on the page.
        statistics: returns the numbers to show.
        camera_size: (height, width) of the frames to request from the page's camera; None if the frames come from elsewhere.

    Raises:
        ConfigError: cannot listen on the address.
    """

    def __init__(
        self,
        host: str,
        port: int,
        *,
        title: str,
        runtime: str,
        statistics: Callable[[], dict[str, Any]],
        camera_size: tuple[int, int] | None = None,
    ) -> None:
        self.is_local = is_local(host)
        self.token = "" if self.is_local else secrets.token_urlsafe(16)
        self.title, self.runtime, self.statistics, self.camera_size = title, runtime, statistics, camera_size
        self.sent: Latest[LiveFrame] = Latest()
        self.newest: LiveImage | None = None
        self.changed = threading.Condition()
        self.is_closed = False
        self.is_viewed = threading.Event()
        """Set once a browser has requested images."""
        self._jpeg: tuple[int, bytes] = (-1, b"")
        self.host = host
        self._server = Server(Guard(_routes(self), token=self.token, for_programs=True), host, port, streams=True)
        self.port = self._server.port
        self._server.start()

    @property
    def query(self) -> str:
        """The query string of every address."""
        return f"?token={self.token}" if self.token else ""

    @property
    def address(self) -> str:
        """The address of the page."""
        return self._server.address + self.query

    def show(self, image: LiveImage) -> None:
        """Offer an image to all browsers."""
        with self.changed:
            self.newest = image
            self.changed.notify_all()

    def frames(self) -> Iterator[LiveFrame]:
        """Frames from the page's camera."""
        while (frame := self.sent.take()) is not None:
            yield frame

    def close(self) -> None:
        """Disconnect all browsers."""
        with self.changed:
            self.is_closed = True
            self.changed.notify_all()
        self.sent.close()
        self._server.stop()

    def next_image(self, seen: int, timeout: float) -> LiveImage | None:
        """The newest image after number `seen`; None on timeout or once the page is closed."""
        with self.changed:
            self.changed.wait_for(lambda: self.is_closed or (self.newest is not None and self.newest.number > seen), timeout)
            return None if self.newest is None or self.newest.number <= seen else self.newest

    def picture_of(self, captured: float, timeout: float) -> LiveImage | None:
        """The first image of a frame that was captured then or later."""
        with self.changed:
            self.changed.wait_for(lambda: self.is_closed or (self.newest is not None and self.newest.captured >= captured), timeout)
            return None if self.newest is None or self.newest.captured < captured else self.newest

    def jpeg(self, image: LiveImage) -> bytes:
        """The image as a file, encoded once for all browsers."""
        number, content = self._jpeg
        if number != image.number:
            content = encode_jpeg(image.pixels, _QUALITY)
            self._jpeg = (image.number, content)
        return content


def _routes(page: LivePage) -> FastAPI:
    app = FastAPI(docs_url=None, redoc_url=None, openapi_url=None)

    @app.get("/")
    def index() -> Response:
        nonce = secrets.token_urlsafe(16)
        height, width = page.camera_size or (0, 0)
        camera: dict[str, Any] = {"camera": page.camera_size is not None, "width": width, "height": height}
        text = render("live.html.j2", model=page.title, runtime=page.runtime, query=page.query, nonce=nonce, **camera)
        policy = (
            f"default-src 'none'; script-src 'nonce-{nonce}'; style-src 'unsafe-inline'; img-src 'self' blob: data:; "
            "media-src blob: mediastream:; connect-src 'self'; frame-ancestors 'none'"
        )
        return HTMLResponse(text, headers={"Content-Security-Policy": policy})

    @app.get("/stats")
    def statistics() -> Response:
        return JSONResponse(page.statistics())

    @app.get("/stream")
    def stream() -> Response:
        page.is_viewed.set()
        embeddable = {"Cross-Origin-Resource-Policy": "cross-origin"}  # other pages may show it, but cannot read it
        return StreamingResponse(_parts(page), media_type=f"multipart/x-mixed-replace; boundary={_BOUNDARY}", headers=embeddable)

    @app.post("/frame")
    async def translate(request: Request) -> Response:
        # A custom header, which pages of other origins cannot send without a preflight request.
        if page.camera_size is None or "X-Vidgen" not in request.headers:
            return PlainTextResponse("this page takes no frames", HTTPStatus.NOT_FOUND)
        if "Transfer-Encoding" in request.headers or not 0 < int(request.headers.get("Content-Length", 0)) <= _MAX_FRAME_BYTES:
            return PlainTextResponse(
                f"expected a frame of at most {_MAX_FRAME_BYTES >> 20} MiB", HTTPStatus.REQUEST_ENTITY_TOO_LARGE
            )
        try:
            return await run_in_threadpool(_translated, page, await request.body())
        except (InputError, ClientDisconnect) as error:
            return PlainTextResponse(str(error), HTTPStatus.BAD_REQUEST)

    return app


def _translated(page: LivePage, content: bytes) -> Response:
    captured = time.monotonic()
    page.sent.put(LiveFrame(decode_picture(content, "the page's frame"), captured, "the page's camera"))
    image = page.picture_of(captured, 60)
    if image is None:
        return PlainTextResponse("the translation has ended", HTTPStatus.SERVICE_UNAVAILABLE)
    return Response(page.jpeg(image), media_type="image/jpeg")


async def _parts(page: LivePage) -> AsyncIterator[bytes]:
    """The latest image whenever the reader is ready for one."""
    seen = -1
    while not page.is_closed:
        image = await run_in_threadpool(page.next_image, seen, 1)
        if image is not None:
            seen, content = image.number, await run_in_threadpool(page.jpeg, image)
            yield (
                f"--{_BOUNDARY}\r\nContent-Type: image/jpeg\r\nContent-Length: {len(content)}\r\n\r\n".encode() + content + b"\r\n"
            )
