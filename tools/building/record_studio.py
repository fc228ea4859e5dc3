"""Record the four jobs of the studio as a moving image.

    python tools/building/record_studio.py -o docs/studio.webp
    python tools/building/record_studio.py clip.mp4 --at 0.46 0.55 --to 0.33 0.6 -o moved.webp

Without a clip, each example of the start page is tried. With one, an object is clicked, tracked and dragged, and the video is
saved; the default places suit the red car of vidgen/data/drive/drive.mp4. Waiting times are cut, so the speed of the machine does
not show.
"""

import argparse
import json
import sys
import tempfile
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests import chromium
from vidgen.app.pages.server import Server
from vidgen.app.studio.app import create_app
from vidgen.media import images
from vidgen.media.animations import encode_animation
from vidgen.media.imaging.conditions import resize_image
from vidgen.system import durable

WINDOW = (1280, 720)
IS_IDLE = "!busy.textContent && (!strip.offsetParent || [...thumbnails.children].every((slot) => slot.firstChild))"
SHORTEN_PATHS = """
(folder) => {
  for (const word of command.children) {
    if (word.textContent.startsWith(folder)) word.textContent = word.textContent.slice(folder.length);
  }
}
"""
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
        self.page.ask(f"({SHORTEN_PATHS})({json.dumps(f'{self._scratch.parent}/')})")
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

    def press(self, button: str, outcome: str, seconds: float = 0.7) -> None:
        """Point at a button for some seconds, press it, and wait until an expression holds."""
        self.mouse("mouseMoved", self.page.place(button))
        self.take(seconds)
        self.page.click(*self.page.place(button))
        self.page.wait(f"!!({outcome})")

    def start(self, button: str, mode: str) -> None:
        """Press a button, and wait for the mode that its work leads to."""
        self.press(button, f"document.body.dataset.mode === '{mode}'")

    def play(self, frames: Iterable[int], seconds: float) -> None:
        """An image of each of some frames of the player."""
        self.page.wait(IS_IDLE)
        for frame in frames:
            self.page.ask(f"import('/page/timeline.js').then(({{ seek }}) => seek({frame}))")
            self.take(seconds)

    def open_example(self, job: str, outcome: str) -> None:
        """From wherever the page is."""
        self.page.ask("home.onclick().then(() => projects.replaceChildren())")  # so that the start page is always the same
        self.press(f"#examples [value={job}]", outcome, 0.9)


def tour(recorder: Recorder) -> None:
    """The four examples."""
    page = recorder.page
    recorder.open_example("street", "command.textContent")
    knob, end = (page.place("#canvas", across) for across in (0.35, 0.08))
    recorder.take(0.8)
    recorder.drag(np.linspace(knob, end, 3).tolist())
    recorder.press("#car-paints [value=yellow]", "true", 0.4)
    car = page.place("#canvas", 0.21, 0.55)
    recorder.mouse("mouseMoved", car)
    recorder.take(0.5)
    page.click(*car)
    page.wait("command.textContent.includes('--paint')")
    recorder.play(range(0, 18, 3), 0.13)
    recorder.seconds[-1] = 0.6

    recorder.open_example("photo", "found.textContent")
    recorder.play(range(0, 10, 2), 0.2)
    recorder.seconds[-1] = 0.8

    recorder.open_example("check", "findings.children.length")
    recorder.press("#findings button:last-child", "!number.textContent.startsWith('0 ')", 1.0)
    recorder.take(1.2)
    recorder.press("#fix", "score.querySelector('.earlier')", 0.5)
    recorder.take(1.6)

    recorder.open_example("clip", "objects.textContent === 'walker' && !object.disabled")
    recorder.press("#remove", "objects.textContent.includes('removed')", 0.9)
    recorder.take(1.6)


def perform(recorder: Recorder, clip: Path, start: Sequence[float], end: Sequence[float]) -> None:
    """The five clicks."""
    page = recorder.page
    page.drop(*page.place("#dropzone"), clip)
    page.wait("document.body.dataset.mode === 'select'")
    page.wait(IS_IDLE)
    places = np.linspace(page.place("#canvas", *start), page.place("#canvas", *end), 8).tolist()
    recorder.drag(places[:1], 0.8)
    recorder.start("#track", "edit")
    recorder.take(0.7)
    recorder.drag(places)
    recorder.start("#save", "result")
    page.wait("command.textContent !== ''")
    recorder.play(range(8), 0.12)
    recorder.seconds[-1] = 1.5


def main(arguments: Sequence[str] | None = None) -> None:
    """Write the moving image."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip", type=Path, nargs="?", help="a video, or the folder of `vidgen demo --own-clip`")
    parser.add_argument("--at", type=float, nargs=2, default=(0.461, 0.548), help="the object, in fractions of width and height")
    parser.add_argument("--to", type=float, nargs=2, default=(0.33, 0.6), help="where it is dragged")
    parser.add_argument("-o", "--out", type=Path, default=Path("docs/studio.webp"))
    parser.add_argument("--width", type=int, default=960, help="of the moving image")
    options = parser.parse_args(arguments)
    chromium.TIMEOUT_SECONDS = 900
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        server = stack.enter_context(Server(create_app(scratch / "projects"), "127.0.0.1", 0))
        page = stack.enter_context(chromium.browser(scratch / "browser", ["--force-prefers-reduced-motion"]))
        page.open(server.address, width=WINDOW[0], height=WINDOW[1])
        page.call("Page.setDownloadBehavior", behavior="allow", downloadPath=str(scratch))
        page.wait("document.body.dataset.mode === 'start'")
        page.ask(POINTER)
        recorder = Recorder(page, scratch / "page.png", options.width)
        if options.clip is None:
            tour(recorder)
        else:
            perform(recorder, options.clip / "drive.mp4" if options.clip.is_dir() else options.clip, options.at, options.to)
    durable.write_bytes(options.out, encode_animation(recorder.frames, recorder.seconds, ".webp"))
    print(f"{options.out}: {len(recorder.frames)} images, {options.out.stat().st_size / 2**20:.2f} MiB")


if __name__ == "__main__":
    main()
