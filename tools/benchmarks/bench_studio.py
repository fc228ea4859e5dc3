"""How long a page of the studio waits for its image, alone and with other pages open.

    python tools/benchmarks/bench_studio.py                 # one page, ten pages, fifty open pages of which ten draw
    python tools/benchmarks/bench_studio.py --model RUN
    python tools/benchmarks/bench_studio.py --project ~/vidgen-studio/highway   # instead: clicks and previews of a tracked clip
    python tools/benchmarks/bench_studio.py --street        # instead: the first frames of the street example

Every page sends a stroke, waits for the image of its newest map, and pauses briefly, like a person who draws.
"""

import argparse
import json
import re
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import numpy as np
from websockets.sync.client import ClientConnection, connect

SCENES = ((1, 1), (10, 10), (10, 50))
"""Numbers of pages that draw, and of open pages."""


def stroke(number: int, rng: np.random.Generator, size: tuple[int, int]) -> bytes:
    """A rectangle of one class at a random position of the map, as sent by the page."""
    height, width = size[0] // 8, size[1] // 8
    y, x = rng.integers(0, size[0] - height), rng.integers(0, size[1] - width)
    ids = np.full((height, width), rng.integers(0, 8), np.uint8)
    return struct.pack("<IIHHHH", number, 0, x, y, width, height) + ids.tobytes()


def draw(socket: ClientConnection, seed: int, size: tuple[int, int], until: float, rest: float, waits: list[float]) -> None:
    """Send strokes and receive their images until a given time."""
    rng, number = np.random.default_rng(seed), 1
    while time.monotonic() < until:
        time.sleep(2 * rest * rng.random())
        number += 1
        started = time.monotonic()
        socket.send(stroke(number, rng, size))
        while struct.unpack("<I", socket.recv(timeout=60)[:4])[0] != number:
            pass
        waits.append(1000 * (time.monotonic() - started))


def measure(address: str, drawing: int, opened: int, size: tuple[int, int], seconds: float, rest: float) -> list[list[float]]:
    """Milliseconds that each drawing page waited for its images."""
    waits: list[list[float]] = [[] for _ in range(drawing)]
    place = f"ws{address[4:]}api/draw?width={size[1]}&height={size[0]}"
    with ExitStack() as stack:
        sockets = [stack.enter_context(connect(place, origin=address.rstrip("/"), ping_interval=None)) for _ in range(opened)]
        first = struct.pack("<IIHHHH", 1, 0, 0, 0, size[1], size[0]) + bytes(size[0] * size[1])
        for socket in sockets[:drawing]:
            socket.send(first)
            socket.recv(timeout=120)
        until = time.monotonic() + seconds
        threads = [
            threading.Thread(target=draw, args=(socket, index, size, until, rest, waits[index]))
            for index, socket in enumerate(sockets[:drawing])
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    return waits


@contextmanager
def studio(model: Path | None) -> Iterator[str]:
    """Run `vidgen studio`, and yield its address."""
    with tempfile.TemporaryDirectory() as folder:
        command = [
            sys.executable,
            "-m",
            "vidgen",
            "studio",
            *([model] if model else []),
            "--no-browser",
            "--port=0",
            f"--folder={folder}",
        ]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as server:
            try:
                found = re.search(r"http://\S+/", line := server.stderr.readline())
                if found is None:
                    raise SystemExit(line)
                yield found[0]
            finally:
                server.terminate()


def measure_project(folder: Path) -> None:
    """Print the CPU seconds of each request that a user waits for."""
    from vidgen.app.pages.server import Server
    from vidgen.app.studio.app import create_app

    def moved(dx: int) -> dict[str, object]:
        return {"objects": [{"classes": [1], "move": [{"frame": 0, "values": [dx, 0]}]}]}

    with Server(create_app(folder.parent), "127.0.0.1", 0) as server:
        headers = {"Origin": server.address, "Content-Type": "application/json"}
        for title, route, body in (
            ("load SAM and prepare a frame", "outlines/0", {}),
            ("prepare another frame", "outlines/1", {}),
            ("outline of a click", "outlines/1", {"points": [[50, 50, True]]}),
            ("first preview of a move", "previews/0", moved(-40)),
            ("next preview of a move", "previews/0", moved(-80)),
            ("first preview of the frame as a photo", "loop/draft", {}),
            ("next preview of the photo", "loop/draft", {}),
        ):
            started, address = time.process_time(), f"{server.address}api/projects/{folder.name}/{route}"
            urllib.request.urlopen(urllib.request.Request(address, json.dumps(body).encode(), headers)).close()
            print(f"{time.process_time() - started:6.2f}  {title}")


def measure_street() -> None:
    """Print the CPU seconds from the click on the street example to its first frames."""
    from vidgen.app.pages.server import Server
    from vidgen.app.studio.app import create_app

    with tempfile.TemporaryDirectory() as folder, Server(create_app(Path(folder)), "127.0.0.1", 0) as server:

        def ask(route: str, body: bytes | None = None) -> Any:
            headers = {"Origin": server.address, "Content-Type": "application/json"}
            with urllib.request.urlopen(urllib.request.Request(f"{server.address}api/{route}", body, headers)) as answer:
                return json.load(answer)

        started = time.process_time()
        project = f"projects/{ask('examples/street', b'')['id']}"
        job = ask(f"{project}/street", b"{}")
        for title, num_frames in (("first frame of the street", 1), ("its first ten frames", 10)):
            while job["state"] == "running" and (job["draft"] or {}).get("ready", 0) < num_frames:
                time.sleep(0.4)
                job = ask(f"{project}/job")
            if job["error"]:
                raise SystemExit(job["error"])
            print(f"{time.process_time() - started:6.2f}  {title}")
        ask(f"{project}/stop", b"")
        while ask(f"{project}/job")["state"] == "running":
            time.sleep(0.4)


def main(arguments: Sequence[str] | None = None) -> None:
    """Print a line for each scene."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--model", type=Path, help="draw with this one instead of the included model")
    parser.add_argument("--size", default="256x128", metavar="WxH", help="of the map")
    parser.add_argument("--seconds", type=float, default=15, help="for each scene")
    parser.add_argument("--rest", type=float, default=0.15, help="mean seconds between an image and the next stroke")
    parser.add_argument("--project", type=Path, help="measure clicks and previews in this project instead")
    parser.add_argument("--street", action="store_true", help="measure the street example instead")
    options = parser.parse_args(arguments)
    if options.street:
        measure_street()
        return
    if options.project:
        measure_project(options.project)
        return
    width, height = map(int, options.size.split("x"))
    started = time.monotonic()
    with studio(options.model) as address:
        measure(address, 1, 1, (height, width), seconds=0, rest=0)
        print(f"first image {time.monotonic() - started:.1f} s after the command")
        print(f"{'pages drawing':>14} {'open':>5} {'pictures':>9} {'median ms':>10} {'p95 ms':>7} {'fewest for a page':>18}")
        for drawing, opened in SCENES:
            waits = measure(address, drawing, opened, (height, width), options.seconds, options.rest)
            every = np.concatenate([np.array(page) for page in waits])
            middle, late = np.percentile(every, [50, 95])
            print(f"{drawing:14} {opened:5} {len(every):9} {middle:10.0f} {late:7.0f} {min(map(len, waits)):18}")


if __name__ == "__main__":
    main()
