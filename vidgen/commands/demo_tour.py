"""The quick demo: a rendered and a generated street, a photo that moves, and a fault that is found. Nothing is trained."""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator
from fractions import Fraction
from functools import partial
from pathlib import Path

import cv2
import numpy as np

import vidgen
from vidgen import durable, progress
from vidgen.commands.drive import drive
from vidgen.evaluation import answer, evaluate
from vidgen.inference.explanation import Explanation
from vidgen.inference.model import Options
from vidgen.inference.street.model import STREET, StreetModel
from vidgen.inference.street.stream import StreetFrame
from vidgen.media.frames import open_sink, open_source
from vidgen.pages import players, templates
from vidgen.single_image.cinemagraph.steering import Steering

log = logging.getLogger(__name__)

HEIGHT = 384
FPS = 15
NUM_FRAMES = 30
_FIRST_DRIVE = 13
_NETWORK = "street-gan"
_NETWORK_PARTS = ("frame", "foreground", "background", "flow", "warped past", "occlusion mask")
_FLASH_GAIN = 1.3
_BOX_COLOR = (255, 214, 10)
_MIN_BOX_PX = 14
_EXAMPLES = Path(vidgen.__file__).parent / "data" / "examples"
_COMMANDS = """\
vidgen studio
vidgen data drive -o drive.mkv --road junctions
vidgen translate street drive.mkv --instances drive.instances.mkv --weather snow --annotations truth -o snow.mp4
vidgen translate street-gan drive.mkv --explain -o parts.mp4
vidgen animate photo.jpg --loop
vidgen evaluate snow.mp4 --source drive.mkv"""


def tour(out: Path, seed: int, max_video_bytes: float) -> None:
    """Write the videos and `index.html` into a folder, replacing those of an earlier demo."""
    maps, instances = out / "segmentation.mkv", out / "instances.mkv"
    sun, rain, lake, flash = (out / f"{name}.mp4" for name in ("translated", "rain", "lake", "flash"))
    log.info("1 of 3: generating the label maps of a street video, and translating them with the models street and street-gan")
    size = f"{2 * HEIGHT}x{HEIGHT}"
    drive(maps, instances=instances, seconds=NUM_FRAMES / FPS, fps=FPS, size=size, seed=_FIRST_DRIVE + seed, overwrite=True)
    model = vidgen.load(STREET, backend="torch")
    assert isinstance(model, StreetModel)
    inputs = model.open(maps, instances=instances, keep_plans=True)
    with progress.task(f"writing {sun.name}", NUM_FRAMES) as report:
        model.translate(inputs, seed=seed, weather="sun").save(sun, overwrite=True, report=report)
    _write(rain, map(_with_boxes, model.stream(inputs, Options(seed=seed, weather="rain", light="night"))))
    network = _write_network_parts(out, maps, instances)

    log.info("2 of 3: animating a photo")
    vidgen.animate(_EXAMPLES / "lake.jpg", steering=Steering(mask=_EXAMPLES / "lake-mask.png")).save(lake, overwrite=True)

    log.info("3 of 3: evaluating both videos, and a copy of the street video in which one frame is too bright")
    _write(flash, _with_a_flash(sun))
    measure = partial(evaluate, consistency=False)  # or it would take much longer where DINOv2 is already downloaded
    answers = {
        "the street": answer(measure(sun, source=maps)),
        f"the test copy, in which frame {NUM_FRAMES // 2} was brightened,": answer(measure(flash)),
        "the photo": answer(measure(lake)),
    }
    street = {
        "in the sun": sun,
        "on a rainy night, with bounding boxes": rain,
        "label maps": maps,
        "test: one frame brightened": flash,
    }
    _write_page(out / "index.html", {"main": street, "network": network, "photo": {"the photo": lake}}, answers, max_video_bytes)


def _write_network_parts(out: Path, maps: Path, instances: Path) -> dict[str, Path]:
    """Let vid2vid draw the drive, and return a video of each of its parts by name."""
    model = vidgen.load(_NETWORK, backend="torch")
    explanation = Explanation(model, model.open(maps, instances=instances), Options())
    frames = list(progress.follow(explanation.panels(), f"drawing with {_NETWORK}", NUM_FRAMES))
    videos = {part: out / f"vid2vid-{part.replace(' ', '-')}.mp4" for part in _NETWORK_PARTS}
    for part, path in videos.items():
        _write(path, (panels[part] for panels in frames))
    return videos


def _write(path: Path, frames: Iterable[np.ndarray]) -> None:
    with open_sink(path, time_base=Fraction(1, FPS), frame_rate=Fraction(FPS), overwrite=True) as sink:
        for number, pixels in enumerate(progress.follow(frames, f"writing {path.name}", NUM_FRAMES)):
            sink.write(pixels, number)


def _with_boxes(frame: StreetFrame) -> np.ndarray:
    pixels = frame.pixels.copy()
    ids = cv2.resize(frame.painting.ids, pixels.shape[1::-1], interpolation=cv2.INTER_NEAREST_EXACT)
    for identity in np.unique(ids[ids > 0]):
        box = cv2.boundingRect((ids == identity).view(np.uint8))
        if max(box[2:]) >= _MIN_BOX_PX:
            cv2.rectangle(pixels, box, _BOX_COLOR)
    return pixels


def _with_a_flash(video: Path) -> Iterator[np.ndarray]:
    for number, frame in enumerate(open_source(video)):
        yield cv2.convertScaleAbs(frame.pixels, alpha=_FLASH_GAIN) if number == NUM_FRAMES // 2 else frame.pixels


def _write_page(path: Path, groups: dict[str, dict[str, Path]], answers: dict[str, list[str]], max_video_bytes: float) -> None:
    """Give each group of captioned videos a player."""
    videos, timing = {}, {}
    for key, group in groups.items():
        sources = {caption: open_source(video) for caption, video in group.items()}
        clips = players.embed(sources, lead=next(iter(group)), max_bytes=max_video_bytes / len(groups), max_height=HEIGHT)
        videos[key] = [{"name": caption, "color": None, "uri": clips.uri(caption)} for caption in group]
        timing[key] = {"times": clips.times, "cuts": []}
    page = templates.render(
        "demo.html.j2",
        version=vidgen.__version__,
        title="A street from label maps, and a photo that moves",
        intro="All of this was just made on your machine. To try it with the mouse, run 'vidgen studio'.",
        answers=answers,
        videos=videos["main"],
        network=videos["network"],
        photo=videos["photo"],
        payload={"players": timing},
        scores=[],
        commands=_COMMANDS,
    )
    durable.write_text(path, page)
