"""Access control for the server: only its own page on this machine, or clients with the token."""

import hmac
import urllib.parse

from starlette.datastructures import Headers, MutableHeaders
from starlette.requests import cookie_parser
from starlette.responses import PlainTextResponse, RedirectResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from vidgen.system.addresses import host_of, is_local

COOKIE = "vidgen-studio"
_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob: data:; media-src 'self' blob:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)
_HEADERS = {
    "Content-Security-Policy": _POLICY,
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Cross-Origin-Opener-Policy": "same-origin",
}


class Guard:
    """Middleware around the whole application, for HTTP and WebSocket alike.

    Without a token, requests must be addressed to localhost or a loopback address, which prevents DNS rebinding. Requests that
    change anything, and all WebSockets, must come from the server's own page.

    Args:
        for_programs: also serve video players and scripts, which keep no cookie and state no origin. Routes that change
            anything must then require a header that pages of other sites cannot send.
    """

    def __init__(self, app: ASGIApp, *, token: str = "", for_programs: bool = False) -> None:
        self._app, self._token, self._for_programs = app, token, for_programs

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return
        headers = Headers(scope=scope)
        given = urllib.parse.parse_qs(scope["query_string"].decode("latin-1")).get("token", [""])[0]
        fault = self._fault(scope, headers, given)
        if fault is None and scope["type"] == "http" and self._token and given and not self._for_programs:
            answer = RedirectResponse("/", 303)  # the token moves to a cookie, out of the address and the history
            answer.set_cookie(COOKIE, self._token, httponly=True, samesite="lax")  # "strict" fails after a link from elsewhere
            await answer(scope, receive, send)
            return
        if fault is not None:
            if scope["type"] == "http":
                await PlainTextResponse(fault, 403, _HEADERS)(scope, receive, send)
            else:
                await receive()
                await send({"type": "websocket.close", "code": 1008, "reason": fault})
            return

        async def send_guarded(message: Message) -> None:
            if message["type"] == "http.response.start":
                added = MutableHeaders(scope=message)
                for name, value in _HEADERS.items():
                    added.setdefault(name, value)
                added.setdefault("Cache-Control", "no-store")
            await send(message)

        await self._app(scope, receive, send_guarded)

    def _fault(self, scope: Scope, headers: Headers, given: str) -> str | None:
        host = headers.get("host", "")
        if self._token:
            known = given or cookie_parser(headers.get("cookie", "")).get(COOKIE, "")
            if not hmac.compare_digest(known.encode(), self._token.encode()):
                return "the address must include its token"
        elif not is_local(host_of(host)):
            return "this server only answers requests to localhost"
        if self._for_programs:
            return None
        origin = headers.get("origin")
        needs_origin = scope["type"] == "websocket" or scope["method"] not in ("GET", "HEAD")
        if needs_origin and (origin is None or urllib.parse.urlsplit(origin).netloc != host):
            return "requests must come from this server's own page"
        return None
