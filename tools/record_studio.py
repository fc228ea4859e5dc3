"""Record a session with the studio as a moving image.

    python tools/record_studio.py vidgen/data/drive/drive.mp4 -o docs/studio.webp

An object is clicked, tracked and dragged, and the video is saved. The default places suit the red car of the included clip.
Waiting times are cut, so the speed of the machine does not show.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests import chromium
from vidgen import durable
from vidgen.imaging.conditions import resize_image
from vidgen.media import images
from vidgen.pages.server import Server
from vidgen.studio.app import create_app

WINDOW = (1440, 830)
IS_IDLE = "!document.getElementById('busy').textContent"
POINTER = """
(() => {
  const space = 'http://www.w3.org/2000/svg';
  const pointer = document.createElementNS(space, 'svg');
  const path = document.createElementNS(space, 'path');
  pointer.id = 'pointer';
  pointer.setAttribute('viewBox', '0 0 16 24');
  path.setAttribute('d', 'M1 1v17l4-4 3 7 3-1-3-7h6z');
  path.setAttribute('fill', '#fff');
  path.setAttribute('stroke', '#000');
  pointer.append(path);
  Object.assign(pointer.style, { position: 'fixed', width: '18px', height: '27px', zIndex: 9, pointerEvents: 'none' });
  document.body.append(pointer);
})()
"""


class Recorder:
    """Moves a visible pointer in the page, and takes its image after each step."""

    def __init__(self, page: chromium.Browser, scratch: Path, width: int) -> None:
        self.page, self._scratch, self._width = page, scratch, width
        self.frames: list[np.ndarray] = []
        self.seconds: list[float] = []

    def take(self, seconds: float) -> None:
        """One image, once the page shows everything."""
        self.page.wait(IS_IDLE)
        self.page.screenshot(self._scratch, whole=False)
        pixels = images.read_image(self._scratch)
        size = round(pixels.shape[0] * self._width / pixels.shape[1]), self._width
        frame = resize_image(pixels, size)
        if self.frames and np.array_equal(frame, self.frames[-1]):
            self.seconds[-1] += seconds
            return
        self.frames.append(frame)
        self.seconds.append(seconds)

    def mouse(self, kind: str, place: tuple[float, float], *, is_down: bool = False) -> None:
        x, y = place
        self.page.ask(f"Object.assign(document.getElementById('pointer').style, {{ left: '{x}px', top: '{y}px' }})")
        button = "left" if is_down or kind != "mouseMoved" else "none"
        self.page.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button=button, buttons=int(is_down), clickCount=1)

    def drag(self, places: Sequence[tuple[float, float]], seconds: float = 0.12) -> None:
        """Along places of the window, with an image at each."""
        self.mouse("mousePressed", places[0], is_down=True)
        self.take(seconds)
        for place in places[1:]:
            self.mouse("mouseMoved", place, is_down=True)
            self.take(seconds)
        self.mouse("mouseReleased", places[-1])
        self.take(0.6)

    def start(self, button: str, mode: str) -> None:
        """Press a button, and wait for the mode that its work leads to."""
        self.mouse("mouseMoved", self.page.place(button))
        self.take(0.7)
        self.page.click(*self.page.place(button))
        self.page.wait(f"document.body.dataset.mode === '{mode}'")


def perform(recorder: Recorder, clip: Path, start: Sequence[float], end: Sequence[float]) -> None:
    """The five clicks."""
    page = recorder.page
    page.drop(clip, *page.place("#dropzone"))
    page.wait("document.body.dataset.mode === 'select'")
    page.wait(IS_IDLE)
    places = np.linspace(page.place("#canvas", *start), page.place("#canvas", *end), 8).tolist()
    recorder.drag(places[:1], 0.8)
    recorder.start("#track", "edit")
    recorder.take(0.7)
    recorder.drag(places)
    recorder.start("#save", "result")
    page.wait("player.readyState >= 2")
    page.ask("player.pause(), player.controls = false")
    for step in range(8):
        page.ask(f"new Promise((done) => {{ player.onseeked = done; player.currentTime = {0.12 * step}; }})")
        recorder.take(0.12)
    recorder.seconds[-1] = 1.5


def main(arguments: Sequence[str] | None = None) -> None:
    """Write the moving image."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip", type=Path, help="a video, or the folder of `vidgen demo --own-clip`")
    parser.add_argument("--at", type=float, nargs=2, default=(0.461, 0.548), help="the object, in fractions of width and height")
    parser.add_argument("--to", type=float, nargs=2, default=(0.33, 0.6), help="where it is dragged")
    parser.add_argument("-o", "--out", type=Path, default=Path("docs/studio.webp"))
    parser.add_argument("--width", type=int, default=1080, help="of the moving image")
    options = parser.parse_args(arguments)
    chromium.TIMEOUT_SECONDS = 900
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        server = stack.enter_context(Server(create_app(scratch / "projects"), "127.0.0.1", 0))
        page = stack.enter_context(chromium.browser(scratch / "browser"))
        page.open(server.address, width=WINDOW[0], height=WINDOW[1])
        page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(scratch))
        page.wait("document.body.dataset.mode === 'start'")
        page.ask(POINTER)
        recorder = Recorder(page, scratch / "page.png", options.width)
        perform(recorder, options.clip / "drive.mp4" if options.clip.is_dir() else options.clip, options.at, options.to)
    durable.write_bytes(options.out, images.encode_animation(recorder.frames, recorder.seconds, ".webp"))
    print(f"{options.out}: {len(recorder.frames)} images, {options.out.stat().st_size / 2**20:.2f} MiB")


if __name__ == "__main__":
    main()
