"""The demo command, and its demo of a clip: labeled from one painted frame, learned, and rendered from edited label maps."""

import logging
import os
import time
from collections.abc import Mapping
from importlib.resources import files
from pathlib import Path
from typing import Annotated, Any

import numpy as np

import vidgen
from vidgen.app.pages import players, templates
from vidgen.errors import OutputError, OutputExistsError, printable
from vidgen.media.frames import open_source
from vidgen.media.images import write_png
from vidgen.media.places import labels_beside
from vidgen.system import durable, progress
from vidgen.system.platforms import quoted
from vidgen.system.tasks import Duration, Option, Overwrite, Seed, Task, Unused

log = logging.getLogger(__name__)

CLIP, PAINTED = "drive.mp4", "60.png"
NAMES = (
    "sky=#78b4e6,building=#96826e,pole=#f0c850,road=#5a5a64,sidewalk=#c8bea0,tree=#286e32,lane marking=#ffffff,car=#c8283c,"
    "person=#9650c8"
)
CROP = (224, 128)
MAX_VIDEO_BYTES = 12e6

EDITS: dict[str, tuple[str, dict[str, Any]]] = {
    "empty.mp4": ("without cars and people", {"remove": ["car", "person"]}),
    "hedges.mp4": ("hedges on its sidewalks", {"set_class": ["sidewalk:tree"]}),
    "avenue.mp4": ("trees in place of its houses", {"set_class": ["building:tree"]}),
}
"""The rendered edits: captions and options."""
_EARLIER_EDITS = ("car.mp4", "mountains.mp4")
"""Those that earlier releases wrote; a folder that has them is still a demo."""

_OF_LABELS = {f"drive.labels.mkv{ending}" for ending in ("", ".json", ".table.json", ".head.safetensors")}
_OF_EDITS = {
    name.replace(".mp4", ending)
    for name in (*EDITS, *_EARLIER_EDITS)
    for ending in (".mp4", ".mp4.json", ".labels.mkv", ".labels.mkv.json", ".labels.mkv.table.json")
}
_OTHERS = {CLIP, PAINTED, "LICENSE", "drive.paint", "again.mp4", "again.mp4.json", "index.html", "preview.png", "run"}
_OF_TOUR = {
    *("instances.mkv", "segmentation.mkv", "segmentation.mkv.table.json", "segmentation.mkv.scene.json"),
    *("translated.mp4", "translated.mp4.json", "lake.jpg", "lake.mp4", "flicker.mp4", "heat.mp4"),
    *("clean.mp4", "noisy.mp4", "other.mp4"),
}
_OF_EARLIER_TOURS = {
    *("rain.mp4", "flash.mp4"),
    *(f"vid2vid-{part}.mp4" for part in ("frame", "flow", "warped-past", "occlusion-mask", "foreground", "background")),
}
WRITTEN = _OTHERS | _OF_TOUR | _OF_EARLIER_TOURS | _OF_LABELS | _OF_EDITS
"""The files in the folder of a demo."""


class Demo(Task):
    """Translate a drive, animate a photo, and measure both.

    DEMO/index.html shows the results. Nothing is trained or downloaded.
    """

    examples = "vidgen demo -o demo"

    out: Annotated[Path, Option(also="-o")] = Path("demo")
    """Output folder."""
    time_limit: Duration | None = None
    """Training time for --own-clip, which it implies, or for --street: 90s, 5m, 1h30m. Default: 4m."""
    own_clip: bool = False
    """Label an included clip from one painted frame instead, train on it, and render edits."""
    street: bool = False
    """Train on rendered drives instead, and measure on an unseen one."""
    seed: Seed = 0
    overwrite: Overwrite = False

    def unused(self) -> Unused:
        """One of two demos."""
        if self.street:
            yield "with `street`", ("own_clip",)

    def check(self) -> None:
        """Check that the folder is free."""
        check_place(self.out, self.overwrite)

    def to_text(self, result: Mapping[str, Any]) -> str:
        """Say where the results are."""
        return f"The demo took {progress.duration(result['seconds'])}. Open {result['page']} in a browser to see the results."

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Create the demo; `index.html` shows it."""
        from vidgen.app.commands.edit import edit_labels
        from vidgen.app.commands.label import label
        from vidgen.app.commands.translate import translate
        from vidgen.training.train import train

        out, seed, overwrite, minutes = self.out, self.seed, self.overwrite, (self.time_limit or 240) / 60
        if self.street:
            from vidgen.app.commands import demo_street

            return demo_street.demo(out, minutes=minutes, seed=seed, overwrite=overwrite)
        started = time.monotonic()
        if not self.own_clip and self.time_limit is None:
            from vidgen.app.commands.demo_tour import tour

            tour(out, seed, MAX_VIDEO_BYTES)
            return {"page": str(out / "index.html"), "training_minutes": 0.0, "seconds": round(time.monotonic() - started, 1)}
        for name in (CLIP, PAINTED, "LICENSE"):
            durable.write_bytes(out / name, asset(name))
        clip, run = out / CLIP, out / "run"
        maps = labels_beside(clip)
        log.info("1 of 3: labeling %s from one painted frame", clip)
        label(str(clip), [str(out / PAINTED)], str(maps), names=NAMES, method="head", seed=seed, overwrite=overwrite)
        log.info("2 of 3: training for %g minutes", minutes)
        sets = [f"train.seed={seed}", f"data.crop_width={CROP[0]}", f"data.crop_height={CROP[1]}"]
        trained = train(clip, run, sets=sets, overwrite=overwrite, time_limit_seconds=60 * minutes)
        log.info("3 of 3: rendering the original and edited label maps")
        translate(run, [str(maps)], str(out / "again.mp4"), backend="torch", overwrite=overwrite)
        for name, (_, edits) in EDITS.items():
            edit_labels(run, str(maps), out / name, overwrite=overwrite, **edits)
        _write_page(out, trained)
        return {
            "page": str(out / "index.html"),
            "training_minutes": trained["minutes"],
            "seconds": round(time.monotonic() - started, 1),
        }


def asset(name: str) -> bytes:
    """An included file for the demo."""
    return files("vidgen.data").joinpath("drive", name).read_bytes()


def check_place(out: Path, overwrite: bool) -> None:
    """Check that a demo may be written to a folder.

    Raises:
        OutputError: `out` is a file, contains other files, or contains an earlier demo and `overwrite` is off.
    """
    if not out.exists():
        return
    if not out.is_dir():
        raise OutputError(f"{out}: is a file, not a folder", hint="choose another folder with -o")
    from vidgen.app.commands import demo_street

    entries = sorted(entry for entry in os.listdir(out) if not entry.startswith("."))
    foreign = [entry for entry in entries if entry not in WRITTEN | demo_street.WRITTEN]
    if foreign:
        raise OutputError(
            f"{out}: the folder contains other files, such as {printable(foreign[0])}",
            hint="choose another folder with -o",
        )
    if entries and not overwrite:
        raise OutputExistsError(f"{out}: contains an earlier demo")


def _write_page(out: Path, trained: dict[str, Any]) -> None:
    videos = {"the clip": CLIP, "again, from its label maps": "again.mp4", **{text: name for name, (text, _) in EDITS.items()}}
    sources = {caption: open_source(out / file) for caption, file in videos.items()}
    columns = []
    count = sources["the clip"].count()
    for index in (count // 4, count // 2, 3 * count // 4):
        columns.append(np.concatenate([source.read(index, index + 1)[0].pixels for source in sources.values()]))
    write_png(out / "preview.png", np.concatenate(columns, axis=1))
    clips = players.embed(sources, lead="the clip", max_bytes=MAX_VIDEO_BYTES, max_height=2 * CROP[1])
    page = templates.render(
        "demo.html.j2",
        version=vidgen.__version__,
        title="A clip re-rendered from one painted frame",
        intro=f"One frame of the clip was painted. vidgen used it to label all {count} frames, and trained a model for"
        f" {trained['minutes']:.1f} minutes on this machine. The other videos were made by that model from label maps,"
        " the original ones and edited ones. It keeps the frames of the clip, uses their pixels wherever a label map agrees with"
        " them, and draws the rest. The clip itself is a rendered street.",
        videos=[{"name": caption, "color": None, "uri": clips.uri(caption)} for caption in clips.videos],
        payload={"players": {"main": {"times": clips.times, "cuts": []}}},
        scores=[],
        commands=(
            f"vidgen label {quoted(out / CLIP)} {quoted(out / PAINTED)} -o labels.mkv\n"
            f"vidgen train {quoted(out / CLIP)} -o runs/longer --time-limit 30m\n"
            f"vidgen edit-labels {quoted(out / 'run')} {quoted(labels_beside(out / CLIP))} --set-class building:sky -o open.mp4"
        ),
    )
    durable.write_text(out / "index.html", page)
