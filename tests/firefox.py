"""Headless Firefox, driven by WebDriver BiDi, with the methods of `tests.chromium.Browser` that the studio's main tasks need."""

import base64
import json
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from websockets.sync.client import ClientConnection, connect

from tests import chromium
from tests.chromium import Browser, until

_PREFERENCES = {
    "ui.prefersReducedMotion": 1,
    "network.proxy.type": 1,  # but for loopback addresses, so that the browser calls nobody
    "network.proxy.failover_direct": False,
    "network.dns.disabled": True,
}
_KEYS = {"Enter": "\ue007", "Delete": "\ue017", "ArrowLeft": "\ue012", "ArrowRight": "\ue014"}
_DROP = """{{
  const dataTransfer = new DataTransfer();
  {names}.forEach((name, place) => dataTransfer.items.add(new File([dragged.files[place]], name)));
  dragged.remove();
  const event = new DragEvent('drop', {{ dataTransfer, clientX: {x}, clientY: {y}, bubbles: true, cancelable: true }});
  document.elementFromPoint({x}, {y}).dispatchEvent(event);
}}"""


class Firefox(Browser):
    """A page in Firefox."""

    def __init__(self, socket: ClientConnection) -> None:
        self._socket, self._number = socket, 0
        self.complaints, self.dialogs, self.typed = [], [], ""
        self.call("session.new", capabilities={"alwaysMatch": {"unhandledPromptBehavior": {"default": "ignore"}}})
        self.call("session.subscribe", events=["log.entryAdded", "browsingContext.userPromptOpened"])
        self._context = self.call("browsingContext.create", type="tab")["context"]

    def _send(self, method: str, parameters: dict[str, Any]) -> int:
        self._number += 1
        self._socket.send(json.dumps({"id": self._number, "method": method, "params": parameters}))
        return self._number

    def _receive(self) -> dict[str, Any]:
        return json.loads(self._socket.recv(chromium.TIMEOUT_SECONDS))

    def _note(self, event: dict[str, Any]) -> None:
        kind, details = event.get("method"), event.get("params", {})
        if kind == "log.entryAdded" and details["level"] in ("warn", "error"):
            self.complaints.append(details["text"])
        elif kind == "browsingContext.userPromptOpened":
            self.dialogs.append(details["type"])
            self._send("browsingContext.handleUserPrompt", {"context": self._context, "accept": True, "userText": self.typed})

    def open(self, page: Path | str, *, width: int = 1280, height: int = 900, dark: bool = False) -> None:
        self.resize(width, height)
        self.call("browsingContext.navigate", context=self._context, url=str(page), wait="complete")

    def reload(self) -> None:
        self.call("browsingContext.reload", context=self._context, wait="complete")

    def download_to(self, folder: Path) -> None:
        folder.mkdir(exist_ok=True)
        self.call("browser.setDownloadBehavior", downloadBehavior={"type": "allowed", "destinationFolder": str(folder)})

    def resize(self, width: int, height: int) -> None:
        self.call("browsingContext.setViewport", context=self._context, viewport={"width": width, "height": height})

    def _evaluate(self, script: str) -> dict[str, Any]:
        answer = self.call("script.evaluate", expression=script, target={"context": self._context}, awaitPromise=True)
        assert answer["type"] == "success", answer["exceptionDetails"]
        return answer["result"]

    def ask(self, script: str) -> Any:
        return _plain(self._evaluate(script))

    def _perform(self, kind: str, *actions: dict[str, Any]) -> None:
        self.call("input.performActions", context=self._context, actions=[{"type": kind, "id": kind, "actions": actions}])

    def press(self, key: str) -> None:
        self._perform("key", *({"type": kind, "value": _KEYS.get(key, key)} for kind in ("keyDown", "keyUp")))

    def insert(self, text: str) -> None:
        for letter in text:
            self.press(letter)

    def click(self, x: float, y: float) -> None:
        self.drag((x, y))

    def drag(self, *places: tuple[float, float]) -> None:
        first, *others = ({"type": "pointerMove", "x": x, "y": y} for x, y in places)
        self._perform("pointer", first, {"type": "pointerDown", "button": 0}, *others, {"type": "pointerUp", "button": 0})
        self.call("input.releaseActions", context=self._context)  # or the next click would be the second of a double click

    def drop(self, x: float, y: float, *files: Path) -> None:
        """BiDi can neither drag nor choose a folder. So a script drops the files, named by their paths within the folder."""
        found = [(file, top) for top in files for file in (sorted(top.rglob("*")) if top.is_dir() else [top]) if file.is_file()]
        field = "Object.assign(document.createElement('input'), { type: 'file', id: 'dragged', multiple: true, hidden: true })"
        element = {"sharedId": self._evaluate(f"document.body.appendChild({field})")["sharedId"]}
        self.call("input.setFiles", context=self._context, element=element, files=[str(file) for file, _ in found])
        self.ask(_DROP.format(x=x, y=y, names=json.dumps([file.relative_to(top.parent).as_posix() for file, top in found])))

    def screenshot(self, file: Path, *, whole: bool = True) -> None:
        answer = self.call("browsingContext.captureScreenshot", context=self._context, origin="document" if whole else "viewport")
        file.write_bytes(base64.b64decode(answer["data"]))


def _plain(remote: dict[str, Any]) -> Any:
    """A value of BiDi as one of Python."""
    if remote["type"] == "array":
        return list(map(_plain, remote["value"]))
    if remote["type"] == "object":
        return {name: _plain(value) for name, value in remote.get("value", ())}
    return remote.get("value")


@contextmanager
def firefox(folder: Path) -> Iterator[Browser]:
    """A browser for as long as the block runs; skips where there is none."""
    if (program := shutil.which("firefox-esr") or shutil.which("firefox")) is None:
        pytest.skip("Firefox is not installed (apt-get install firefox-esr)")
    (folder / "user.js").write_text("".join(f'user_pref("{name}", {json.dumps(value)});\n' for name, value in _PREFERENCES.items()))
    command = [program, "--headless", "--no-remote", "--profile", str(folder), "--remote-debugging-port=0"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            until(lambda: chromium.is_downloaded(folder / "WebDriverBiDiServer.json"), "Firefox listens")
            port = json.loads((folder / "WebDriverBiDiServer.json").read_text())["ws_port"]
            with connect(f"ws://127.0.0.1:{port}/session", max_size=None, proxy=None, ping_interval=None) as socket:
                yield Firefox(socket)
        finally:
            process.terminate()
