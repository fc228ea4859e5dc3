"""Uvicorn in a thread, on a port known before the page is opened."""

import socket
import threading
import time
from typing import Any

import uvicorn

from vidgen.errors import ConfigError

MAX_MESSAGE_BYTES = 20 * 2**20
STALLED_MILLISECONDS = 10_000
"""A reader of live video that accepts nothing for this long is disconnected."""
PATIENCE_SECONDS = 120
"""How long a page may be silent; on a busy machine, loading a model can take a while."""


def address_of(host: str, port: int) -> str:
    """The URL of a server; with this machine's name if it listens on all interfaces."""
    name = socket.gethostname() if host in ("0.0.0.0", "::", "") else host
    return f"http://[{name}]:{port}/" if ":" in name else f"http://{name}:{port}/"


class Server:
    """Serves an application within a `with` block.

    Args:
        streams: whether it sends live video: slow readers then skip images, and are not waited for at the end.

    Raises:
        ConfigError: the address cannot be listened on.
    """

    def __init__(self, app: Any, host: str, port: int, *, streams: bool = False) -> None:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        try:
            self._socket = socket.create_server(
                (host, port), family=family, dualstack_ipv6=host == "::" and socket.has_dualstack_ipv6()
            )
        except (OSError, OverflowError) as error:
            raise ConfigError(
                f"`port` {port}: cannot listen on {host} ({getattr(error, 'strerror', None) or error})",
                hint="choose another port, or 0 for any free one",
            ) from error
        self._streams = streams
        if streams:
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 16)
            if hasattr(socket, "TCP_USER_TIMEOUT"):  # Linux
                self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, STALLED_MILLISECONDS)
        config = uvicorn.Config(
            app,
            log_level="error",
            ws_max_size=MAX_MESSAGE_BYTES,
            ws_ping_timeout=PATIENCE_SECONDS,
            server_header=False,
            log_config=None,
        )
        self._server = uvicorn.Server(config)
        self._thread = threading.Thread(target=self._server.run, args=([self._socket],), name="vidgen-server", daemon=True)
        self.port: int = self._socket.getsockname()[1]
        self.address = address_of(host, self.port)

    def __enter__(self) -> Server:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        """Return once requests are answered."""
        self._thread.start()
        while not self._server.started and self._thread.is_alive():
            time.sleep(0.01)

    def stop(self) -> None:
        """Finish the open requests, and free the port."""
        self._server.should_exit = True
        self._thread.join(1 if self._streams else 60)
        self._socket.close()

    def wait(self, seconds: float | None = None) -> None:
        """Wait until the server ends, the time is up, or the user interrupts it."""
        end = None if seconds is None else time.monotonic() + seconds
        try:
            while self._thread.is_alive() and (end is None or time.monotonic() < end):
                self._thread.join(0.2)
        except KeyboardInterrupt:
            return
