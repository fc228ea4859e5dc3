"""The quick demo, which shows the three jobs: a street from label maps, a photo that moves, and flicker that is found."""

import logging
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

import vidgen
from vidgen.animation.cinemagraph.steering import Steering
from vidgen.app.commands.drive import drive
from vidgen.app.pages import players, templates
from vidgen.app.pages.findings import with_heat
from vidgen.evaluation import evaluate
from vidgen.evaluation.report import Finding
from vidgen.media.frames import open_sink, open_source
from vidgen.system import durable, progress
from vidgen.system.platforms import quoted

log = logging.getLogger(__name__)

HEIGHT = 384
FPS = 15
SECONDS = 5
_FIRST_DRIVE = 24
"""The seed of a drive along bends with an open view."""
_EXAMPLES = Path(vidgen.__file__).parent / "data" / "examples"
_EXPOSURE, _NOISE_LEVELS = 0.4, 8
"""Of the clips that a model is to restore."""
_NUM_OTHER_FRAMES = 24


class Job(NamedTuple):
    """A section of the page.

    Attributes:
        videos: by their captions. They play together.
        command: does the same, in the folder in which the demo was started.
    """

    title: str
    videos: dict[str, Path]
    sentence: str
    command: str


def tour(out: Path, seed: int, max_video_bytes: float) -> None:
    """Write the videos and `index.html` into a folder, replacing those of an earlier demo."""
    log.info("1 of 3: generating the label maps of a drive, and translating them")
    street = _street(out, seed)
    log.info("2 of 3: animating a photo")
    photo = _photo(out)
    log.info("3 of 3: evaluating a video that flickers")
    flicker = _flicker(out)
    _write_page(out / "index.html", [street, photo, flicker], _pair_to_learn(out, seed), max_video_bytes)


def _street(out: Path, seed: int) -> Job:
    maps, instances, video = out / "segmentation.mkv", out / "instances.mkv", out / "translated.mp4"
    size = f"{2 * HEIGHT}x{HEIGHT}"
    drive(maps, instances=instances, road="bends", seconds=SECONDS, fps=FPS, size=size, seed=_FIRST_DRIVE + seed, overwrite=True)
    model = vidgen.load("street-hd")
    model.translate(maps, instances=instances, seed=seed).save(video, overwrite=True)
    return Job(
        "Turn a segmentation video into a street",
        {"the result": video, "its label maps": maps},
        "The vid2vid network street-hd drew each frame from its label map and from the frame before it.",
        f"vidgen translate street-hd {quoted(maps)} --instances {quoted(instances)} -o street.mp4",
    )


def _photo(out: Path) -> Job:
    photo, video = _copied("lake.jpg", out), out / "lake.mp4"
    vidgen.animate(photo, steering=Steering(mask=_EXAMPLES / "lake-mask.png")).save(video, overwrite=True)
    return Job(
        "Animate a photo",
        {"the result": video},
        "One photo became a seamless loop, in which the lake ripples and the clouds drift.",
        f"vidgen animate {quoted(photo)} --loop -o loop.mp4",
    )


def _flicker(out: Path) -> Job:
    video, heat = _copied("flicker.mp4", out), out / "heat.mp4"
    report = evaluate(video, consistency=False)  # or it would take much longer where DINOv2 is already downloaded
    findings = sorted((group[0] for group in report.grouped_findings()), key=lambda finding: finding.start)
    _write_heat_maps(video, findings, heat)
    found = ", and ".join(f"{each.title} from {each.start:.1f} to {each.end:.1f} seconds" for each in findings)
    return Job(
        "Measure temporal consistency",
        {"the heat map": heat, "a drive with two added faults": video},
        f"vidgen found {found or 'no fault'}.",
        f"vidgen report {quoted(video)} -o report.html",
    )


def _pair_to_learn(out: Path, seed: int) -> str:
    """Write a clip, a dark and noisy copy of it, and other such footage. Return the commands that learn to restore them."""
    clean, noisy, other = (out / f"{name}.mp4" for name in ("clean", "noisy", "other"))
    durable.write_bytes(clean, (_EXAMPLES / "walker.mp4").read_bytes())
    random = np.random.default_rng(seed)
    for original, copy in ((open_source(clean), noisy), (open_source(out / "translated.mp4", end=f"{_NUM_OTHER_FRAMES}f"), other)):
        with open_sink(copy, time_base=original.time_base, frame_rate=original.frame_rate, overwrite=True) as sink:
            for frame in original:
                darkened = _EXPOSURE * frame.pixels + _NOISE_LEVELS * random.standard_normal(frame.pixels.shape, np.float32)
                sink.write(darkened.round().clip(0, 255).astype(np.uint8), frame.pts)
    return (
        f"vidgen train {quoted(noisy)} --target {quoted(clean)} -o runs/restore --time-limit 3m\n"
        f"vidgen translate runs/restore {quoted(other)} -o restored.mp4"
    )


def _copied(name: str, out: Path) -> Path:
    """Put an included input beside its result, so that the README's commands find it after any kind of installation."""
    durable.write_bytes(out / name, (_EXAMPLES / name).read_bytes())
    return out / name


def _write_heat_maps(video: Path, findings: list[Finding], out: Path) -> None:
    """Copy a video, and show the heat map of each finding for as long as that lasts."""
    source = open_source(video)
    with open_sink(out, time_base=source.time_base, frame_rate=source.frame_rate, overwrite=True) as sink:
        for frame in progress.follow(source, f"writing {out.name}", source.num_frames):
            pixels, seconds = frame.pixels, frame.pts * source.time_base
            for finding in findings:
                if finding.start <= seconds < finding.end:
                    pixels = with_heat(pixels, finding)
            sink.write(pixels, frame.pts)


def _write_page(path: Path, jobs: list[Job], training: str, max_video_bytes: float) -> None:
    """Give the videos of each job a player."""
    sections: list[dict[str, Any]] = []
    timing = {}
    for number, job in enumerate(jobs, start=1):
        sources = {caption: open_source(video) for caption, video in job.videos.items()}
        clips = players.embed(sources, lead=next(iter(sources)), max_bytes=max_video_bytes / len(jobs), max_height=HEIGHT)
        videos = [{"name": caption, "color": None, "uri": clips.uri(caption)} for caption in sources]
        sections.append({**job._asdict(), "key": f"job-{number}", "videos": videos})
        timing[f"job-{number}"] = {"times": clips.times, "cuts": []}
    page = templates.render(
        "tour.html.j2", version=vidgen.__version__, jobs=sections, training=training, payload={"players": timing}
    )
    durable.write_text(path, page)
