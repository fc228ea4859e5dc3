"""How often `vidgen evaluate` names the object that changes, and how often a real one; used by sensitivity.py."""

import tempfile
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path

import click
import cv2
import numpy as np
from swaps import DRIVES, RATE, Street, streets

from vidgen.data.drives import TABLE
from vidgen.evaluation.kinds import OBJECT_CHANGE
from vidgen.evaluation.report import Finding, Report
from vidgen.evaluation.sentences import sentence
from vidgen.media.frames import open_sink

SLACK_SECONDS = 0.2
Inspect = Callable[..., Report]


def swap_rows(half: str, inspect: Inspect) -> Iterator[tuple[str, ...]]:
    """Count the swaps that are found in H.264, and the objects with a finding that is no swap."""
    totals: defaultdict[tuple[str, str], Counter[str]] = defaultdict(Counter)
    for drive in DRIVES[half]:
        for name, street in streets(drive):
            for maps, report in _reports(street, inspect).items():
                cars = [(finding.object_id, _swapped_car(finding, street, maps)) for finding in _changes(report)]
                totals[maps, name].update(
                    swaps=len(street.swaps),
                    found=len({car for _, car in cars} - {None}),
                    objects=len(report.objects),
                    wrong=len({identity for identity, car in cars if car is None}),
                )
    for (maps, name), counts in sorted(totals.items()):
        yield name, maps, "{found} of {swaps}".format_map(counts), "{wrong} of {objects}".format_map(counts)


def real_rows(data: Path, inspect: Inspect) -> Iterator[tuple[str, ...]]:
    """Count the objects of real clips that have a finding."""
    city = data / "cityscapes_drives"
    drives = {clip: {"label_maps": city / "labels" / clip.name} for clip in sorted(city.glob("images/*"))}
    groups = {
        ("Cityscapes", "instances"): {clip: maps | {"instances": city / "instances" / clip.name} for clip, maps in drives.items()},
        ("Cityscapes", "labels"): drives,
        ("DAVIS", "instances"): {clip: {"instances": clip.with_name("masks")} for clip in sorted(data.glob("davis/*/clip.mp4"))},
    }
    for names, clips in groups.items():
        objects = []
        for clip, maps in clips.items():
            report = inspect(clip, **maps)
            objects += report.objects
            click.echo(f"{clip}: {len(report.objects)} {list(map(sentence, _changes(report)))}", err=True)
        yield *names, f"{sum(bool(one.changes) for one in objects)} of {len(objects)}"


def _reports(street: Street, inspect: Inspect) -> dict[str, Report]:
    """Inspect a street with its instance maps alone, and with its label maps alone."""
    with tempfile.TemporaryDirectory() as folder:
        video = Path(folder, "street.mp4")
        with open_sink(video, time_base=Fraction(1, RATE), frame_rate=Fraction(RATE)) as sink:
            for index, frame in enumerate(street.frames):
                sink.write(frame, index)
        instances = _written(Path(folder, "instances"), street.ids.astype(np.uint16))
        labels = _written(Path(folder, "labels"), np.uint8(TABLE.values)[street.labels])
        return {
            "instances": inspect(video, instances=instances),
            "labels": inspect(video, label_maps=labels, labels="cityscapes_lanes"),
        }


def _written(folder: Path, maps: np.ndarray) -> Path:
    folder.mkdir()
    for index, values in enumerate(maps):
        (folder / f"{index:03}.png").write_bytes(cv2.imencode(".png", values)[1])
    return folder


def _changes(report: Report) -> list[Finding]:
    return [finding for finding in report.findings if finding.kind == OBJECT_CHANGE]


def _swapped_car(finding: Finding, street: Street, maps: str) -> int | None:
    """Find the car that a finding names, if it is swapped at that time. Without ids, that is the one that fills most of its box."""
    car = finding.object_id
    if maps == "labels":
        left, top, right, bottom = finding.box
        ids = street.ids[finding.worst_frame, top:bottom, left:right]
        car = int(np.bincount(ids[ids > 0], minlength=1).argmax())
    span = street.swaps.get(car)
    return car if span and span.start / RATE - SLACK_SECONDS <= finding.worst <= span[-1] / RATE + SLACK_SECONDS else None
