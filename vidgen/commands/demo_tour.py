"""The quick demo: a street from label maps and a photo that moves, both measured. It trains and downloads nothing."""

from __future__ import annotations

import logging
from fractions import Fraction
from functools import partial
from pathlib import Path

import vidgen
from vidgen import durable
from vidgen.commands.translate import translate
from vidgen.data.street import Street
from vidgen.evaluation import answer, evaluate
from vidgen.media import labels
from vidgen.media.frames import open_sink, open_source
from vidgen.media.places import table_path
from vidgen.pages import players, templates
from vidgen.single_image.cinemagraph.steering import Steering

log = logging.getLogger(__name__)

DRIVE, NUM_FRAMES = Street(6, 360, 640, fps=24), 72
_EXAMPLES = Path(vidgen.__file__).parent / "data" / "examples"


def tour(out: Path, seed: int, max_video_bytes: float) -> None:
    """Write the videos and `index.html` into a folder, replacing those of an earlier demo."""
    maps, street, lake = out / "segmentation.mkv", out / "translated.mp4", out / "lake.mp4"
    instances = out / "instances.mkv"
    log.info("1 of 3: translating the label maps of a drive")
    _write_maps(maps, instances)
    translate(Path("street"), [str(maps)], str(street), instances=str(instances), backend="torch", seed=seed, overwrite=True)
    log.info("2 of 3: animating a photo")
    vidgen.animate(_EXAMPLES / "lake.jpg", steering=Steering(mask=_EXAMPLES / "lake-mask.png")).save(lake, overwrite=True)
    log.info("3 of 3: measuring both")
    videos = {"the street": street, "the photo": lake}
    answers = {name: answer(evaluate(path)) for name, path in videos.items()}
    sources = {name: open_source(path) for name, path in {"label maps": maps, **videos}.items()}
    clips = players.embed(sources, lead="the street", max_bytes=max_video_bytes, max_height=DRIVE.height)
    page = templates.render(
        "demo.html.j2",
        version=vidgen.__version__,
        title="A street from label maps, and a photo that moves",
        intro="The included model never saw this drive.",
        answers=answers,
        videos=[{"name": name, "color": None, "uri": clips.uri(name)} for name in clips.videos],
        payload={"players": {"main": {"times": clips.times, "cuts": []}}},
        scores=[],
        commands="vidgen translate street LABELS -o drive.mp4\nvidgen animate photo.jpg --loop\nvidgen evaluate drive.mp4",
    )
    durable.write_text(out / "index.html", page)


def _write_maps(maps: Path, instances: Path) -> None:
    """The segmentation video of the drive, and that of its objects."""
    table, rate = labels.named("street"), Fraction(DRIVE.fps)
    durable.write_json(table_path(maps), table.by_color.to_dict())
    opened = partial(open_sink, time_base=1 / rate, frame_rate=rate, kind="labels", overwrite=True)
    with opened(maps) as classes, opened(instances) as objects:
        for index, frame in enumerate(DRIVE.frames(NUM_FRAMES)):
            classes.write(table.colorize(frame.labels), index)
            objects.write(frame.instances, index)
