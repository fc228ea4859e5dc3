"""Headless Chromium, driven through a pipe by its DevTools protocol: enough to open a page, ask it things and press its buttons."""

import base64
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

TIMEOUT_SECONDS = 60
# Chromium listens at descriptor 3 and answers at 4; both are first moved out of each other's way.
_START_WITH_PIPES = """
import fcntl, os, sys
ends = [fcntl.fcntl(int(end), fcntl.F_DUPFD, 10) for end in sys.argv[1:3]]
for place, end in enumerate(ends, start=3):
    os.dup2(end, place)
os.execv(sys.argv[3], sys.argv[3:])
"""


def until(condition: Callable[[], object], name: str = "the condition") -> None:
    """Wait until a condition holds, and fail if it never does."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"never holds: {name}"
        time.sleep(0.05)


def is_downloaded(file: Path) -> bool:
    """Whether a download is complete. For a moment before that, an empty file has its name."""
    return file.exists() and file.stat().st_size > 0


class Browser:
    """A page in Chromium.

    Attributes:
        requests: addresses that the page asked for since it was opened, but for itself.
        complaints: what it wrote to the console as a warning or an error, and exceptions nobody caught.
        dialogs: kinds of the dialogs that it opened, such as "beforeunload"; all are accepted.
        typed: what is typed into those that ask for a text.
    """

    def __init__(self, folder: Path, options: Sequence[str] = ()) -> None:
        to_browser, self._to = os.pipe()
        self._from, from_browser = os.pipe()
        command = [
            shutil.which("chromium") or "chromium",
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-dev-shm-usage",
            "--remote-debugging-pipe",
            f"--user-data-dir={folder}",
            *options,
        ]
        self._process = subprocess.Popen(
            [sys.executable, "-c", _START_WITH_PIPES, str(to_browser), str(from_browser), *command],
            pass_fds=(to_browser, from_browser),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        os.close(to_browser)
        os.close(from_browser)
        os.set_blocking(self._from, False)
        self._buffer, self._number, self._session = b"", 0, None
        self._num_documents = 0
        self.requests: list[str] = []
        self.complaints: list[str] = []
        self.dialogs: list[str] = []
        self.typed = ""
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self._session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Network", "Log"):
            self.call(f"{domain}.enable")

    def close(self) -> None:
        os.close(self._to)
        os.close(self._from)
        self._process.terminate()
        self._process.wait(TIMEOUT_SECONDS)

    def call(self, method: str, **parameters: Any) -> dict[str, Any]:
        """One command, and its answer; events that come meanwhile are noted."""
        number = self._send(method, parameters)
        while True:
            answer = self._receive()
            if answer.get("id") == number:
                assert "error" not in answer, answer["error"]
                return answer["result"]
            self._note(answer)

    def _send(self, method: str, parameters: dict[str, Any]) -> int:
        self._number += 1
        message = {"id": self._number, "method": method, "params": parameters}
        if self._session is not None:
            message["sessionId"] = self._session
        os.write(self._to, json.dumps(message).encode() + b"\0")
        return self._number

    def _receive(self) -> dict[str, Any]:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while b"\0" not in self._buffer:
            assert self._process.poll() is None, "Chromium ended"
            assert time.monotonic() < deadline, "Chromium does not answer"
            try:
                self._buffer += os.read(self._from, 1 << 20)
            except BlockingIOError:
                time.sleep(0.01)
        message, _, self._buffer = self._buffer.partition(b"\0")
        return json.loads(message)

    def _note(self, event: dict[str, Any]) -> None:
        kind, details = event.get("method"), event.get("params", {})
        if kind == "Network.requestWillBeSent":
            if not (address := details["request"]["url"]).startswith("data:"):
                self.requests.append(address)
        elif kind == "Page.frameNavigated" and "parentId" not in details["frame"]:
            self._num_documents += 1
        elif kind == "Page.javascriptDialogOpening":
            self.dialogs.append(details["type"])
            self._send("Page.handleJavaScriptDialog", {"accept": True, "promptText": self.typed})
        elif kind == "Runtime.exceptionThrown":
            self.complaints.append(str(details["exceptionDetails"]))
        elif kind == "Log.entryAdded" and details["entry"]["level"] in ("warning", "error"):
            self.complaints.append(details["entry"]["text"])
        elif kind == "Runtime.consoleAPICalled" and details["type"] in ("warning", "error", "assert"):
            self.complaints.append(str(details["args"]))

    def open(self, page: Path | str, *, width: int = 1280, height: int = 900, dark: bool = False) -> None:
        """Show a file or an address, and wait until its videos show their first frame."""
        wanted = page.as_uri() if isinstance(page, Path) else page
        self.resize(width, height)
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        self.call("Emulation.setEmulatedMedia", features=[scheme])
        self.navigate(wanted)
        self.wait(
            "document.readyState === 'complete' "
            "&& [...document.querySelectorAll('video:not([hidden])')].every((v) => v.readyState >= 2)"
        )
        self.requests = [address for address in self.requests if address != wanted]

    def navigate(self, address: str) -> None:
        """Go to an address, and wait until the old document is gone."""
        before = self._num_documents
        answer = self.call("Page.navigate", url=address)
        if "loaderId" in answer:  # there is none if only the fragment changes
            self._wait_for_document(after=before)

    def reload(self) -> None:
        """Load the page again, and wait until the old document is gone."""
        before = self._num_documents
        self.call("Page.reload")
        self._wait_for_document(after=before)

    def _wait_for_document(self, after: int) -> None:
        """Listen rather than poll: a script that reaches a closing document fails."""
        while self._num_documents == after:
            self._note(self._receive())

    def download_to(self, folder: Path) -> None:
        self.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(folder))

    def resize(self, width: int, height: int) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def ask(self, script: str) -> Any:
        """The value of an expression; a promise is waited for."""
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, answer["exceptionDetails"]
        return answer["result"].get("value")

    def wait(self, script: str) -> None:
        """Until an expression holds."""
        until(lambda: self.ask(script), script)

    def press(self, key: str) -> None:
        """One key, at whatever has the focus."""
        text = {"text": "\r" if key == "Enter" else key} if len(key) == 1 or key == "Enter" else {}
        self.call("Input.dispatchKeyEvent", type="keyDown", key=key, code="Space" if key == " " else key, **text)
        self.call("Input.dispatchKeyEvent", type="keyUp", key=key, code="Space" if key == " " else key)

    def insert(self, text: str) -> None:
        """Type into the field that has the focus."""
        self.call("Input.insertText", text=text)

    def click(self, x: float, y: float) -> None:
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", buttons=1, clickCount=1)

    def drag(self, *places: tuple[float, float]) -> None:
        """Press the mouse at the first place, and let it go at the last."""
        for number, (x, y) in enumerate(places):
            kind = "mousePressed" if number == 0 else "mouseMoved"
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", buttons=1, clickCount=1)
        self.call("Input.dispatchMouseEvent", type="mouseReleased", x=x, y=y, button="left", buttons=0, clickCount=1)

    def place(self, selector: str, across: float = 0.5, down: float = 0.5) -> tuple[float, float]:
        """A place in an element, by fractions of its width and height."""
        box = self.ask(f"document.querySelector({selector!r}).getBoundingClientRect().toJSON()")
        return box["x"] + across * box["width"], box["y"] + down * box["height"]

    def drop(self, x: float, y: float, *files: Path) -> None:
        """Drag files or folders into the window."""
        data = {"items": [], "files": [str(file.absolute()) for file in files], "dragOperationsMask": 1}
        for kind in ("dragEnter", "dragOver", "drop"):
            self.call("Input.dispatchDragEvent", type=kind, x=x, y=y, data=data)

    def screenshot(self, file: Path, *, whole: bool = True) -> None:
        height = self.ask("document.documentElement.scrollHeight")
        width = self.ask("innerWidth")
        clip = {"clip": {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}} if whole else {}
        data = self.call("Page.captureScreenshot", captureBeyondViewport=whole, **clip)["data"]
        file.write_bytes(base64.b64decode(data))


@contextmanager
def browser(folder: Path, options: Sequence[str] = ()) -> Iterator[Browser]:
    """A browser for as long as the block runs; skips where there is none."""
    if shutil.which("chromium") is None:
        pytest.skip("chromium is not installed (apt-get install chromium)")
    found = Browser(folder, options)
    try:
        yield found
    finally:
        found.close()
