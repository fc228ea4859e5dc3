"""The demo on rendered drives: train on some, translate an unseen one beside `street-hd`, and evaluate it."""

import logging
import shutil
import time
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np

import vidgen
from vidgen.app.commands.drive import drive
from vidgen.app.pages import players, templates
from vidgen.evaluation.measure import evaluate
from vidgen.evaluation.report import Report
from vidgen.inference.model import Model
from vidgen.media.frames import open_sink, open_source
from vidgen.media.images import write_png
from vidgen.system import durable, progress
from vidgen.system.platforms import quoted
from vidgen.training.data import rendered_drives
from vidgen.training.train import train

log = logging.getLogger(__name__)

HEIGHT, WIDTH, FPS = 128, 256, 12
NUM_DRIVES, NUM_FRAMES = 5, 48
"""One of the drives is left unseen."""
MAX_VIDEO_BYTES = 12e6
SHIPPED = "street-hd"

WRITTEN = {
    *("drives", "index.html", "labels.mp4", "preview.png", "result.mp4", "result.mp4.json", "run"),
    *("scores.json", "shipped.mp4", "shipped.mp4.json", "truth.mp4", "unseen"),
    *("config.yaml", "data", "labels.png", "result.json"),  # written by earlier releases
}
"""The files in the folder of a demo."""

_MEASURES = (
    ("warp_error@1", "{:.5f}", "difference between consecutive frames along the true motion; lower is more stable"),
    ("flicker_global", "{:.2f}", "brightness flicker in gray levels"),
    ("psnr", "{:.1f} dB", "similarity to the true frames"),
    ("ssim", "{:.3f}", "structural similarity to the true frames; 1 is identical"),
)


def demo(out: Path, *, minutes: float = 4.0, seed: int = 0, overwrite: bool = False) -> dict[str, Any]:
    """Create the demo in the folder `out`; `index.html` shows it.

    Args:
        minutes: training time; the schedule is scaled to fit.
        seed: for the drives and the training.

    Returns:
        the page, scores, and seconds taken.
    """
    started = time.monotonic()
    data, unseen = out / "drives", out / "unseen"
    if rendered_drives.options_of(data) is not None:  # of an earlier demo, perhaps with another seed
        shutil.rmtree(data)
    drive(data, pairs=NUM_DRIVES, size=f"{WIDTH}x{HEIGHT}", fps=FPS, seconds=NUM_FRAMES / FPS, road="town", seed=seed)
    for kind in ("images", "labels", "instances"):
        shutil.copytree(next((data / "val" / kind).iterdir()), unseen / kind, dirs_exist_ok=True)
    log.info("training for %g minutes", minutes)
    sets = [f"train.seed={seed}"]
    trained = train(data, out / "run", sets=sets, overwrite=overwrite, time_limit_seconds=60 * minutes)
    model = Model.load(out / "run")
    for name, each in {"result.mp4": model, "shipped.mp4": Model.load(SHIPPED)}.items():
        inputs = each.open(unseen / "labels", frame_rate=Fraction(FPS))
        with progress.task("translating an unseen drive", inputs.main.num_frames) as report:
            each.translate(inputs, table=model.table).save(out / name, overwrite=True, report=report)
    _write_images(out, model)
    log.info("measuring")
    scores = evaluate(str(out / "result.mp4"), source=str(unseen / "images"), target=str(unseen / "images"), strides=(1,))
    truth = evaluate(str(unseen / "images"), source=str(unseen / "images"), strides=(1,))
    both = {"result": scores, "truth": truth}
    durable.write_json(out / "scores.json", {name: item.relative_to(out).to_dict() for name, item in both.items()})
    seconds = time.monotonic() - started
    _write_page(out, model, scores, truth, trained)
    return {
        "page": str(out / "index.html"),
        "training_minutes": trained["minutes"],
        "seconds": round(seconds, 1),
        "scores": {name: scores.get(name) for name, _, _ in _MEASURES},
        "truth": {name: truth.get(name) for name, _, _ in _MEASURES[:2]},
    }


def _write_images(out: Path, model: Model) -> None:
    """Write the label video, the ground truth, and an image of both with the result."""
    assert model.table is not None
    maps = [model.table.colorize(frame.pixels) for frame in open_source(out / "unseen" / "labels", kind="labels")]
    truth, result = ([frame.pixels for frame in open_source(out / name)] for name in ("unseen/images", "result.mp4"))
    for name, images in {"labels.mp4": maps, "truth.mp4": truth}.items():
        with open_sink(out / name, time_base=Fraction(1, FPS), frame_rate=Fraction(FPS), overwrite=True) as sink:
            for index, pixels in enumerate(images):
                sink.write(pixels, index)
    shown = len(maps) // 4, len(maps) // 2, len(maps) - 1
    write_png(out / "preview.png", np.hstack([np.vstack([maps[index], result[index], truth[index]]) for index in shown]))


def _write_page(out: Path, model: Model, scores: Report, truth: Report, trained: dict[str, Any]) -> None:
    def text(values: Report, name: str, form: str) -> str:
        value = values.get(name)
        return "" if value is None else form.format(value)

    videos = {
        "label map (input)": "labels.mp4",
        "generated, after training here": "result.mp4",
        f"{SHIPPED}: included model": "shipped.mp4",
        "ground truth": "truth.mp4",
    }
    sources = {caption: open_source(out / file) for caption, file in videos.items()}
    clips = players.embed(sources, lead="ground truth", max_bytes=MAX_VIDEO_BYTES, max_height=2 * HEIGHT)
    page = templates.render(
        "demo.html.j2",
        version=vidgen.__version__,
        title="From a label video to a street video",
        intro=f"The model was trained on {(NUM_DRIVES - 1) * NUM_FRAMES} frames of {NUM_DRIVES - 1} rendered drives for"
        f" {trained['minutes']:.1f} minutes on this machine ({model.runtime.describe()}). It was not trained on the drive below,"
        " and sees only its label maps.",
        videos=[{"name": caption, "color": None, "uri": clips.uri(caption)} for caption in clips.videos],
        payload={"players": {"main": {"times": clips.times, "cuts": []}}},
        scores=[
            {"name": name, "result": text(scores, name, form), "truth": text(truth, name, form), "meaning": meaning}
            for name, form, meaning in _MEASURES
        ],
        commands=(
            f"vidgen translate {quoted(out / 'run')} {quoted(out / 'unseen' / 'labels')} -o again.mp4\n"
            f"vidgen train -o {quoted(out / 'run')} --resume --set train.max_steps=1000"
        ),
    )
    durable.write_text(out / "index.html", page)
