"""The vid2vid that users train on a labeled clip, on later frames of that clip, beside a per-frame generator and without its parts.

    python tools/benchmarks/bench_own_clip.py WORK --data DATA --before CHECKOUT

WORK keeps clips, runs and scores, so the same command resumes. Each training takes about ten minutes on one thread, times --length,
and there are up to eight for each clip. Nothing is pasted from stored footage. The cockatoo is set aside: do not tune on it.
WORK also gets a sheet for each clip, with three consecutive frames of each row. The warping error follows the flow of the real
frames. A blur lowers it, so compare it only between rows of the same sharpness, which is the mean absolute Laplacian.
"""

import argparse
import json
import math
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from own_clip_scores import Judge, Scores
from torch import Tensor

import vidgen
from flow.warp import in_frame
from vidgen.evaluation import evaluate
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.imaging.conditions import resize_image, resize_labels
from vidgen.media.imaging.panels import add_caption
from vidgen.models.networks.compact_embedding import LabelWindow
from vidgen.models.runtime import limit_threads
from vidgen.models.vid2vid.blocks.agreement import agreement
from vidgen.models.vid2vid.blocks.anchor import color_likeness
from vidgen.models.vid2vid.blocks.contrast import keeping_contrast
from vidgen.models.vid2vid.blocks.outline_flow import ROLES, Motion
from vidgen.models.vid2vid.recurrence import Drawing, FrameInputs
from vidgen.system import durable

REPOSITORY = Path(__file__).parents[2]
CLIPS = ("camvid", "face", "drive", "cockatoo")
NUM_TRAINING_FRAMES, NUM_TEST_FRAMES = 59, 21
ROAD_AND_HOUSES = {"camvid": (1, 3), "drive": (7, 11)}
"""The classes whose motion counts; all of them in the other clips."""
BEFORE, UNET = "before", "unet"
TRAININGS = {
    BEFORE: (),
    "recipe": (),
    "per-frame": (  # with the time of the stage on clips
        "model.generator.motion_epochs=0",
        "model.generator.min_generated=1",
        "model.schedules.0.epochs=1640",
    ),
    "no-temporal": ("model.losses.warp_error_gan_weight=0",),
    UNET: (),
    "unet-no-foreground": ("model.generator.foreground_labels=[]",),
    "unet-no-temporal": ("model.losses.temporal_gan_weight=0",),
    "unet-no-image": ("model.losses.gan_weight=0",),
}


def _rule(drawn: Tensor, warped: Tensor, labels: Tensor, motion: Motion) -> Tensor:
    """The mask of the compact generator: a fifth where labels and colors agree, and otherwise all."""
    return 1 - 0.8 * agreement(LabelWindow(labels), 2, motion.flow) * color_likeness(warped, drawn, 0.2)


def _with_rule(translator: Any) -> None:
    translator.network.mask.forward = _rule


def _with_constant(share: float, translator: Any) -> None:
    translator.network.mask.forward = lambda drawn, *_: torch.full_like(drawn[:, :1], share)


def _unet_with_constant(share: float, translator: Any) -> None:
    """Redraw the same share of all pixels that have a past."""
    draw = translator.draw

    def drawn(inputs: FrameInputs) -> Drawing:
        drawing = draw(inputs)
        has_past = in_frame(drawing.flow) if inputs.raw_only is None else in_frame(drawing.flow) & ~inputs.raw_only
        return keeping_contrast(replace(drawing, mask=torch.where(has_past, share, 1.0)))

    translator.draw = drawn


def _without_foreground(translator: Any) -> None:
    translator.network.flow.roles.weight.data[:, ROLES.index("foreground")] = -1e3


@dataclass(frozen=True)
class Row:
    """A run, and what is changed in its generator afterwards. The drawing layers learn alone, so they need no new training."""

    training: str
    change: Callable[[Any], None] | None = None
    uses_references: bool = False


ROWS = {
    "before, with reference frames": Row(BEFORE, uses_references=True),
    "the recipe, with reference frames": Row("recipe", uses_references=True),
    "before": Row(BEFORE),
    "the recipe": Row("recipe"),
    "per frame": Row("per-frame"),
    "the rule as mask": Row("recipe", _with_rule),
    **{f"{share} as mask": Row("recipe", partial(_with_constant, share)) for share in (0.15, 0.3)},
    "without foreground": Row("recipe", _without_foreground),
    "without temporal discriminator": Row("no-temporal"),
    "unet": Row(UNET),
    **{f"unet with {share} as mask": Row(UNET, partial(_unet_with_constant, share)) for share in (0.15, 0.3, 0.5)},
    "unet without foreground": Row("unet-no-foreground"),
    "unet without temporal discriminator": Row("unet-no-temporal"),
    "unet without image discriminators": Row("unet-no-image"),
}


def _vidgen(*arguments: object, checkout: Path = REPOSITORY) -> None:
    environment = os.environ | {"PYTHONPATH": str(checkout), "OMP_NUM_THREADS": "1"}
    subprocess.run([sys.executable, "-m", "vidgen", *map(str, arguments)], cwd=checkout, env=environment, check=True, stdout=2)


@dataclass(frozen=True)
class Clip:
    """A clip of the benchmark, with the folder of its runs."""

    name: str
    folder: Path
    options: argparse.Namespace

    def _sources(self) -> tuple[Path, Path]:
        """Return its frames and its label maps, and make them if necessary."""
        data, made = self.options.data, self.folder / "made"
        if self.name == "cockatoo":
            painted, labels = data / "video/cockatoo", self.folder / "labels.mkv"
            if not labels.exists():
                _vidgen("label", painted / "clip.mp4", painted / "0.png", painted / "279.png", "-o", labels)
            return painted / "clip.mp4", labels
        if self.name == "drive" and not made.exists():
            _vidgen("data", "drive", "-o", made, "--pairs", 2, "--seconds", 6, "--fps", 15, "--size", "512x256")
        root = made / "train" if self.name == "drive" else data / self.name
        return min((root / "images").iterdir()), min((root / "labels").iterdir())

    @cached_property
    def split(self) -> Path:
        """The folder with the frames for training and the later ones, at most 480 pixels wide."""
        if (split := self.folder / "split").exists():
            return split
        partial_split = self.folder / "split.partial"
        for role, source, resize in zip(("images", "labels"), self._sources(), (resize_image, resize_labels), strict=True):
            frames = open_source(source, kind="labels" if role == "labels" else "pictures")
            size = round(frames.size[0] * 480 / frames.size[1]), 480
            for index, frame in enumerate(frames.read(0, NUM_TRAINING_FRAMES + NUM_TEST_FRAMES)):
                part = "learned" if index < NUM_TRAINING_FRAMES else "later"
                write_png(partial_split / part / role / "clip" / f"{index:03d}.png", resize(frame.pixels, size))
        return partial_split.rename(split)

    def later(self, role: str) -> list[np.ndarray]:
        """Return the images or the labels of the test."""
        kind = "labels" if role == "labels" else "pictures"
        return [frame.pixels for frame in open_source(self.split / "later" / role / "clip", kind=kind)]

    @cached_property
    def judge(self) -> Judge:
        """What scores a result."""
        labels, classes = self.later("labels"), ROAD_AND_HOUSES.get(self.name)
        return Judge(self.later("images"), [np.isin(ids, classes) if classes else np.ones(ids.shape[:2], bool) for ids in labels])

    def trained(self, training: str) -> Path:
        """Return a run after training it to its end."""
        run, done = self.folder / training, self.folder / f"{training}.json"
        if not done.exists():
            sets = [f"train.stretch={self.options.length}", "train.sample_every_steps=0", *TRAININGS[training]]
            arguments = ["train", self.split / "learned", "-o", run, "--threads", 1, *(f"--set={each}" for each in sets)]
            arguments += ["--init", self.options.unet or "street-photos"] if training.startswith(UNET) else []
            started = os.times().children_user
            _vidgen(*arguments, checkout=self.options.before if training == BEFORE else REPOSITORY)
            durable.write_json(done, {"cpu_seconds_of_last_call": round(os.times().children_user - started)})
        return run

    def scored(self, name: str) -> list[float]:
        """Return the scores of a row and its CPU milliseconds for a frame, and keep them with its last three frames."""
        row, kept = ROWS[name], self.folder / "rows" / f"{name}.json"
        if not kept.exists():
            model, labels = vidgen.load(self.trained(row.training)), self.later("labels")
            translator = model.backend.translator  # type: ignore[attr-defined]
            if row.change is not None:
                row.change(translator)
            session, frames, seconds = model.session(labels[0].shape[:2], use_footage=False), [], []
            with nullcontext() if row.uses_references else translator.without_frames():
                for ids in labels:
                    started = time.process_time()
                    frames.append(session.step(ids))
                    seconds.append(time.process_time() - started)
            write_png(kept.with_suffix(".png"), add_caption(np.hstack(frames[-3:]), name))
            durable.write_json(kept, [*self.judge(frames), *self._warping_and_sharpness(frames), 1000 * float(np.median(seconds))])
        return list(json.loads(kept.read_text()))

    def _warping_and_sharpness(self, frames: list[np.ndarray]) -> tuple[float, float]:
        report = evaluate(frames, source=self.later("images"), metrics="warp_error", findings=False, consistency=False, cache=None)
        sharpness = np.mean([np.abs(cv2.Laplacian(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), cv2.CV_32F)).mean() for frame in frames])
        return 1000 * (report.get("warp_error@1") or math.nan), float(sharpness)

    def table(self, names: list[str]) -> Iterator[str]:
        """Yield the lines of a Markdown table, and write the sheet."""
        columns = [
            self.name,
            *(name.replace("_", " ") for name in Scores._fields),
            "warping error x1000",
            "sharpness",
            "ms for a frame",
        ]
        yield f"| {' | '.join(columns)} |\n{'|---' * len(columns)}|"
        for name in names:
            yield "| {} | {:.0f} | {:.2f} | {:.1f} | {:.1f} | {:.3g} | {:.1f} | {:.0f} |".format(name, *self.scored(name))
        strips = [next(iter(open_source(self.folder / "rows" / f"{name}.png"))).pixels for name in names]
        write_png(self.folder / "sheet.png", np.vstack([*strips, np.hstack(self.later("images")[-3:])]))


def main() -> None:
    """Print a table for each clip."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("work", type=Path)
    parser.add_argument(
        "--data", type=lambda text: Path(text).resolve(), required=True, help="holds camvid, face and video/cockatoo"
    )
    parser.add_argument("--before", type=Path, help="a checkout of an earlier version, to train with as well")
    parser.add_argument(
        "--unet", type=lambda text: Path(text).resolve(), help="a run of vid2vid/street_photos, in place of the included weights"
    )
    parser.add_argument("--length", type=float, default=1.0, help="factor on the steps of every training")
    parser.add_argument("--clips", nargs="+", choices=CLIPS, default=CLIPS)
    parser.add_argument("--trainings", nargs="+", choices=TRAININGS, default=list(TRAININGS), help="only the rows of these")
    options = parser.parse_args()
    limit_threads(1)
    trainings = set(options.trainings) - (set() if options.before else {BEFORE})
    for name in options.clips:
        clip = Clip(name, options.work.resolve() / f"{name}-{options.length:g}", options)
        for line in clip.table([row for row in ROWS if ROWS[row].training in trainings]):
            print(line, flush=True)


if __name__ == "__main__":
    main()
