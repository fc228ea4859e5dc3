"""Time each feature on a small and a large input, through each interface, beside an earlier version and a floor.

    python -m tools.benchmarks.bench_speed DATA --before 57d924af [FEATURE...]

All times are CPU seconds. The two versions run at the same time, so that other load affects them equally. It needs Linux.

    before, command  the whole command, with its start, and its peak memory
    Python           the documented call, in a process that has made it before
    studio           from the upload to the finished job, in a server that has done the same before
    floor            `speed_floor.py`, which only starts torch, reads and writes the video, and for some features estimates flow
"""

import itertools
import json
import multiprocessing
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import av
import click
import numpy as np
from PIL import Image

from tools.stress.same_training import REPOSITORY, checkout

SIZES = {"small": (448, 256), "large": (1280, 720)}
NUM_FRAMES = 30
PHOTOS = {"small": "subjects/goose.jpg", "large": "everyday/city_at_night.jpg"}
STREET_SIZES = {"small": (512, 256), "large": (1024, 512)}
_TWICE = """
import time, vidgen
from vidgen.system.tuning import tune_process
tune_process()
for out in ("first.mp4", "second.mp4"):
    started = time.process_time()
    {call}
print(time.process_time() - started)
"""


class Feature(NamedTuple):
    """A command, the same work in Python and as a job of the studio, and the video that the floor works on."""

    command: str
    call: str | None = None
    job: tuple[str, str, dict[str, Any]] | None = None
    """The file that is uploaded, the route, and its body."""
    floor: str = "out.mp4"


FEATURES = {
    "street-hd": Feature(
        "translate street-hd {labels} -o out.mp4",
        "vidgen.load('street-hd').translate('{labels}').save(out)",
        ("labels", "street", {"model": "street-hd"}),
    ),
    "street": Feature("translate street {labels} -o out.mp4"),
    "photo": Feature("animate {photo} --loop -o out.mp4", "vidgen.animate('{photo}').save(out)", ("photo", "loop", {})),
    "clip-loop": Feature(
        "animate {clip} --loop -o out.mp4", "vidgen.animate('{clip}', loop=True).save(out)", ("clip", "clip-loop", {})
    ),
    "evaluate": Feature(
        "evaluate {clip}", "vidgen.evaluate('{clip}')", ("clip", "checks", {"videos": ["clip"]}), "{clip} --flow --no-write"
    ),
    "report": Feature("report {clip} -o out.html", floor="{clip} --flow --no-write"),
    "deflicker": Feature("deflicker {clip} -o out.mp4", floor="{clip} --flow"),
    "label": Feature("label {clip} --click thing:{middle} -o out.mkv", floor="{clip}"),
    "remove": Feature(
        "edit {clip} {masks} --remove 'id 1' -o out.mp4",
        "vidgen.edit('{clip}', out, labels='{masks}', remove=['id 1'])",
        floor="{clip} --flow",
    ),
    "keyframes": Feature("keyframes {clip} {key} -o out.mp4", floor="{clip} --flow"),
    "train": Feature("train {clip} --upscale 2 --steps 60 -o run", floor="{clip} --no-write"),
    "upscale": Feature(
        "translate {upscaler} {clip} --end 6f -o out.mp4", "vidgen.load('{upscaler}').translate('{clip}', end='6f').save(out)"
    ),
}


class Cost(NamedTuple):
    """Of a process."""

    seconds: float
    megabytes: float
    output: str


def run(arguments: list[str], tree: Path, folder: Path) -> Cost:
    """Run Python with the vidgen of a checkout, in a new folder."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    with tempfile.TemporaryFile("w+") as errors:
        options: dict[str, Any] = {"cwd": folder, "env": os.environ | {"PYTHONPATH": str(tree)}, "stderr": errors, "text": True}
        with subprocess.Popen([sys.executable, *arguments], stdout=subprocess.PIPE, **options) as child:
            output = child.stdout.read()
            _, status, usage = os.wait4(child.pid, 0)
        if status:
            errors.seek(0)
            raise click.ClickException(f"{tree}: {shlex.join(arguments)}\n{errors.read()}")
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, output)


def write_maps(source: Path, size: tuple[int, int], folder: Path) -> Path:
    """Write the first label maps of a folder at (width, height)."""
    folder.mkdir(parents=True)
    for file in sorted(source.iterdir())[:NUM_FRAMES]:
        with Image.open(file) as ids:
            ids.resize(size, Image.Resampling.NEAREST).save(folder / file.name)
    return folder


def joined(maps: Path) -> Path:
    """Write a folder of label maps as a lossless video, which the studio takes in one upload."""
    with av.open(video := maps.with_suffix(".mkv"), "w") as target:
        frames = [av.VideoFrame.from_ndarray(np.asarray(Image.open(file)), "gray") for file in sorted(maps.iterdir())]
        stream = target.add_stream("ffv1", rate=17, width=frames[0].width, height=frames[0].height, pix_fmt="gray")
        for frame in (*frames, None):
            target.mux(stream.encode(frame))
    return video


def write_inputs(data: Path, size: str, folder: Path) -> dict[str, Any]:
    """Write a clip with its masks and a key frame, and a drive. Return the values of the placeholders."""
    width, height = SIZES[size]
    masks = write_maps(data / "davis/camel/masks", SIZES[size], folder / "masks")
    labels = write_maps(data / "stuttgart/labels", STREET_SIZES[size], folder / "labels")
    with av.open(data / "davis/camel/clip.mp4") as source, av.open(folder / "clip.mp4", "w") as target:
        stream = target.add_stream("libx264", rate=24, width=width, height=height, options={"crf": "16"})
        for index, frame in enumerate(itertools.islice(source.decode(video=0), NUM_FRAMES)):
            image = frame.to_image(width=width, height=height)
            target.mux(stream.encode(av.VideoFrame.from_image(image)))
            if index == 0:
                image.quantize(12).convert("RGB").save(folder / "0.png")
        target.mux(stream.encode())
    return {
        "clip": folder / "clip.mp4",
        "masks": masks,
        "key": folder / "0.png",
        "middle": f"{width * 2 // 5},{height * 2 // 5}",
        "photo": data / PHOTOS[size],
        "labels": joined(labels),
    }


def time_job(file: Path, route: str, body: dict[str, Any]) -> float:
    """Return the CPU seconds of the second of two such jobs in one studio."""
    from vidgen.system.tuning import tune_process

    tune_process()  # as the command does, before it imports torch
    from vidgen.app.pages.server import Server
    from vidgen.app.studio.app import create_app

    with tempfile.TemporaryDirectory() as folder, Server(create_app(Path(folder)), "127.0.0.1", 0) as server:

        def ask(route: str, content: bytes | None = None) -> Any:
            headers = {"Origin": server.address, "Content-Type": "application/json"}
            with urllib.request.urlopen(urllib.request.Request(f"{server.address}api/{route}", content, headers)) as answer:
                return json.load(answer)

        for _ in range(2):
            started = sum(os.times()[:4])  # a job may start a command
            project = f"projects/{ask(f'projects?name={file.name}', file.read_bytes())['id']}"
            job = ask(f"{project}/{route}", json.dumps(body).encode())
            while job["state"] == "running":
                time.sleep(0.4)
                job = ask(f"{project}/job")
            if job["error"]:
                raise click.ClickException(str(job["error"]))
        return sum(os.times()[:4]) - started


def measure(feature: Feature, inputs: dict[str, Any], before: Path, scratch: Path, *, warms_up: bool) -> list[str]:
    """Return the cells of a row. A run to warm up compiles the modules and the loops that the command needs."""

    def words(line: str) -> list[str]:
        return [word.format_map(inputs) for word in shlex.split(line)]

    command = ["-m", "vidgen", *words(feature.command)]
    with ThreadPoolExecutor() as pool:
        for _ in range(2 if warms_up else 1):
            earlier, now = pool.map(run, [command] * 2, (before, REPOSITORY), (scratch / "before", scratch / "now"))
    video, *options = words(feature.floor)
    floor = run(
        [str(Path(__file__).with_name("speed_floor.py")), str(scratch / "now" / video), *options], REPOSITORY, scratch / "floor"
    )
    python = studio = ""
    if feature.call:
        script = _TWICE.format(call=feature.call.format_map(inputs))
        python = f"{float(run(['-c', script], REPOSITORY, scratch / 'python').output):.1f}"
    if feature.job:
        name, route, body = feature.job
        # The peak memory of this process would count as that of every later command.
        with ProcessPoolExecutor(mp_context=multiprocessing.get_context("spawn")) as processes:
            studio = f"{processes.submit(time_job, inputs[name], route, body).result():.1f}"
    return [*(f"{cost.seconds:.1f} ({cost.megabytes:.0f} MB)" for cost in (earlier, now)), python, studio, f"{floor.seconds:.1f}"]


@click.command(help=__doc__)
@click.argument("data", type=click.Path(exists=True, resolve_path=True, path_type=Path))
@click.argument("names", nargs=-1, type=click.Choice(list(FEATURES)))
@click.option("--before", required=True, help="The earlier checkout or commit.")
@click.option("--size", "sizes", multiple=True, default=list(SIZES), type=click.Choice(list(SIZES)))
def main(data: Path, names: tuple[str, ...], before: str, sizes: tuple[str, ...]) -> None:
    """Print the table for the named features, or for all."""
    names = names or tuple(FEATURES)
    with checkout(before) as tree, tempfile.TemporaryDirectory() as temporary:
        scratch = Path(temporary)
        inputs = {size: write_inputs(data, size, scratch / size) | {"upscaler": scratch / "trained/run"} for size in SIZES}
        if "upscale" in names:
            run(["-m", "vidgen", *FEATURES["train"].command.format_map(inputs["small"]).split()], tree, scratch / "trained")
        print("| feature | input | before | command | Python | studio | floor |\n|---|---|---|---|---|---|---|")
        for name in names:
            for size in sizes:
                cells = measure(FEATURES[name], inputs[size], tree, scratch, warms_up=size == sizes[0])
                print(f"| {name} | {size} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
