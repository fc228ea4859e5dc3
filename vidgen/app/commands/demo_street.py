"""The demo on procedural streets: fine-tune the included model, translate an unseen street, and evaluate it."""

import logging
import time
from fractions import Fraction
from importlib.resources import files
from pathlib import Path
from typing import Any

import numpy as np

import vidgen
from vidgen.app.pages import players, templates
from vidgen.data.street import Street, StreetFrame, write_clip
from vidgen.evaluation.measure import evaluate
from vidgen.evaluation.report import Report
from vidgen.inference.model import Model
from vidgen.media.frames import open_sink, open_source
from vidgen.media.images import write_png
from vidgen.media.labels import STREET
from vidgen.models.weights import checkpoints
from vidgen.system import durable, progress
from vidgen.system.platforms import quoted
from vidgen.training.train import train

log = logging.getLogger(__name__)

HEIGHT, WIDTH, FPS = 128, 256, 12
TRAINING_SEEDS, TRAINING_FRAMES = range(1, 5), 48
VARIETY = 0.1
"""Small color variation between streets, since labels do not determine colors and training is short."""
UNSEEN_FRAMES = 48
MAX_VIDEO_BYTES = 12e6
SHIPPED = "street-world"

WRITTEN = {
    *("config.yaml", "data", "index.html", "labels.mp4", "labels.png", "preview.png", "result.mp4", "result.mp4.json", "run"),
    *("scores.json", "shipped.mp4", "shipped.mp4.json", "truth.mp4", "unseen"),
    "result.json",  # written by 0.1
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
        seed: for the unseen street and the training.

    Returns:
        the page, scores, and seconds taken.
    """
    started = time.monotonic()
    data, unseen = out / "data", out / "unseen"
    for number in progress.follow(TRAINING_SEEDS, "rendering streets to train on", len(TRAINING_SEEDS)):
        write_clip(data, Street(number, HEIGHT, WIDTH, FPS, VARIETY), TRAINING_FRAMES)
    frames = list(Street(1000 + seed, HEIGHT, WIDTH, FPS, VARIETY).frames(UNSEEN_FRAMES))
    _write_unseen(unseen, frames)
    has_shipped = SHIPPED in checkpoints.shipped()
    shown = [_show_shipped(out, unseen)] if has_shipped else []
    config = out / "config.yaml"
    durable.write_text(config, files("vidgen.app.commands").joinpath("demo.yaml").read_text("utf-8"))
    log.info("training for %g minutes", minutes)
    sets = [f"data.root={data}", f"train.seed={seed}", *([] if has_shipped else ["train.init=null"])]
    trained = train(config, out / "run", sets=sets, overwrite=overwrite, time_limit_seconds=60 * minutes)
    log.info("translating an unseen street")
    model = Model.load(out / "run")
    inputs = model.open(unseen / "labels", instances=unseen / "instances", frame_rate=Fraction(FPS))
    with progress.task("translating", inputs.main.num_frames) as report:
        model.translate(inputs).save(out / "result.mp4", overwrite=True, report=report)
    result = [frame.pixels for frame in open_source(out / "result.mp4")]
    _write_images(out, frames, result)
    log.info("measuring")
    scores = evaluate(str(out / "result.mp4"), source=str(unseen / "images"), target=str(unseen / "images"), strides=(1,))
    truth = evaluate(str(unseen / "images"), source=str(unseen / "images"), strides=(1,))
    both = {"result": scores, "truth": truth}
    durable.write_json(out / "scores.json", {name: item.relative_to(out).to_dict() for name, item in both.items()})
    seconds = time.monotonic() - started
    _write_page(out, model, scores, truth, trained, shown)
    return {
        "page": str(out / "index.html"),
        "training_minutes": trained["minutes"],
        "seconds": round(seconds, 1),
        "scores": {name: scores.get(name) for name, _, _ in _MEASURES},
        "truth": {name: truth.get(name) for name, _, _ in _MEASURES[:2]},
    }


def _show_shipped(out: Path, unseen: Path) -> tuple[str, str]:
    """Translate with the included model, to have a result before training; returns a caption and the video."""
    log.info("translating with the included model %s", SHIPPED)
    model = Model.load(Path(SHIPPED))
    inputs = model.open(unseen / "labels", instances=unseen / "instances", frame_rate=Fraction(FPS))
    with progress.task("translating", inputs.main.num_frames) as report:
        model.translate(inputs).save(out / "shipped.mp4", overwrite=True, report=report)
    log.info("see %s", out / "shipped.mp4")
    return f"{SHIPPED}: included model, before this training", "shipped.mp4"


def _write_unseen(folder: Path, frames: list[StreetFrame]) -> None:
    for index, frame in enumerate(frames):
        for role in ("images", "labels", "instances"):
            pixels = {"images": frame.image, "labels": frame.labels, "instances": frame.instances}[role]
            write_png(folder / role / f"{index:05d}.png", pixels)


def _write_images(out: Path, frames: list[StreetFrame], result: list[np.ndarray]) -> None:
    """Write the label video, the ground truth, and an image of both with the result."""
    shown = {"labels.mp4": [STREET.colorize(frame.labels) for frame in frames], "truth.mp4": [frame.image for frame in frames]}
    for name, images in shown.items():
        with open_sink(out / name, time_base=Fraction(1, FPS), frame_rate=Fraction(FPS), overwrite=True) as sink:
            for index, pixels in enumerate(images):
                sink.write(pixels, index)
    write_png(out / "labels.png", STREET.colorize(frames[0].labels))
    columns = []
    for index in (len(frames) // 4, len(frames) // 2, len(frames) - 1):
        columns.append(np.concatenate([STREET.colorize(frames[index].labels), result[index], frames[index].image]))
    write_png(out / "preview.png", np.concatenate(columns, axis=1))


def _write_page(
    out: Path, model: Model, scores: Report, truth: Report, trained: dict[str, Any], shown: list[tuple[str, str]]
) -> None:
    def text(values: Report, name: str, form: str) -> str:
        value = values.get(name)
        return "" if value is None else form.format(value)

    videos = {
        "label map (input)": "labels.mp4",
        "generated, after training here": "result.mp4",
        **dict(shown),
        "ground truth": "truth.mp4",
    }
    sources = {caption: open_source(out / file) for caption, file in videos.items()}
    clips = players.embed(sources, lead="ground truth", max_bytes=MAX_VIDEO_BYTES, max_height=2 * HEIGHT)
    page = templates.render(
        "demo.html.j2",
        version=vidgen.__version__,
        title="From a label video to a street video",
        intro=f"The model {f'started from {SHIPPED}, which is included, and ' if shown else ''}was trained on"
        f" {len(TRAINING_SEEDS) * TRAINING_FRAMES} frames of {len(TRAINING_SEEDS)} procedurally generated streets for"
        f" {trained['minutes']:.1f} minutes on this machine ({model.runtime.describe()}). It was not trained on the street below"
        " and sees only its label map.",
        videos=[{"name": caption, "color": None, "uri": clips.uri(caption)} for caption in clips.videos],
        payload={"players": {"main": {"times": clips.times, "cuts": []}}},
        scores=[
            {"name": name, "result": text(scores, name, form), "truth": text(truth, name, form), "meaning": meaning}
            for name, form, meaning in _MEASURES
        ],
        commands=(
            f"vidgen translate {quoted(out / 'run')} {quoted(out / 'unseen' / 'labels')}"
            f" --instances {quoted(out / 'unseen' / 'instances')} -o again.mp4\n"
            f"vidgen train -o {quoted(out / 'run')} --resume --set train.max_steps=1000"
        ),
    )
    durable.write_text(out / "index.html", page)
