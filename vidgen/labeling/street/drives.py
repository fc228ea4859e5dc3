"""A whole drive, from its frames to the files of `vidgen label --street`."""

import functools
import logging
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cv2
import numpy as np

import vidgen
from vidgen.errors import InputError
from vidgen.labeling.painted import frame_label
from vidgen.labeling.parts import find_parts
from vidgen.labeling.street.classes import TABLE
from vidgen.labeling.street.fixed import find_fixed
from vidgen.labeling.street.labeler import StreetLabeler
from vidgen.labeling.street.labels import StreetLabels, shows_street
from vidgen.labeling.street.network import work_size
from vidgen.labeling.writing import LabeledFrame, label_files
from vidgen.media.frames import FrameSource, sidecar_path
from vidgen.media.imaging.areas import FIRST_OBJECT, values_of
from vidgen.media.imaging.conditions import resize_image
from vidgen.media.imaging.writing import NUM_STILLS, SHORTEST_SCENE
from vidgen.media.label_reports import clip_fingerprint
from vidgen.media.places import table_path
from vidgen.media.sampling import spread_over
from vidgen.system import durable, progress

log = logging.getLogger(__name__)


class Drive:
    """A clip of a street, which is labeled while it is iterated over.

    Attributes:
        scenes: the frames between its cuts.

    Raises:
        InputError: it shows no street, or cannot be read.
    """

    def __init__(self, source: FrameSource, labeler: StreetLabeler) -> None:
        self.source = source
        self._labeler = labeler
        # Most clips are one scene, whose stills are those of the check.
        self._stills = functools.lru_cache(maxsize=1)(self._labeled_stills)
        self._check_is_drive()
        self.scenes = find_parts(source)

    def __iter__(self) -> Iterator[StreetLabels]:
        """The labels of each frame. Numbers of objects go on across a cut, so that none stays with another object."""
        highest = 0
        for scene in self.scenes:
            fixed = self._fixed(scene) if len(scene) >= SHORTEST_SCENE else None
            images = (frame.pixels for frame in self.source.between(scene.start, scene.stop))
            for labels in self._labeler.video(images, fixed, first_number=highest + 1):
                highest = max(highest, int(labels.instances.max()))
                yield labels
            highest %= FIRST_OBJECT - 1

    def _fixed(self, scene: range) -> np.ndarray:
        mask = find_fixed(*self._stills(scene))
        return cv2.resize(mask.astype(np.float32), self.source.size[::-1]) > 0.5

    def _labeled_stills(self, frames: range) -> tuple[list[np.ndarray], list[StreetLabels]]:
        """Stills from all over some frames, at the work size, and their labels."""
        size = work_size(self.source.size)
        images = [resize_image(self.source.read(index, index + 1)[0].pixels, size) for index in spread_over(frames, NUM_STILLS)]
        stills = progress.follow(images, f"looking at stills of {self.source.name}", len(images))
        return images, [self._labeler.still(image) for image in stills]

    def _check_is_drive(self) -> None:
        frames = range(self.source.count())
        _, labels = self._stills(frames)
        others = [index for index, one in zip(spread_over(frames, NUM_STILLS), labels, strict=True) if not shows_street(one)]
        if len(others) == len(labels):
            raise InputError(
                f"{self.source.name}: shows no street; expected a road ahead, as seen from a vehicle",
                hint="for other footage, leave out `street`, and `click` an object or paint a frame",
            )
        if others:
            names = ", ".join(frame_label(self.source, index) for index in others)
            log.warning("%s: no street is seen around frame %s; expect wrong labels there", self.source.name, names)


def save(
    drive: Drive,
    out: str | Path,
    *,
    confidence: str | None = None,
    overlay_video: str | None = None,
    instances: str | None = None,
    claim: durable.Claim,
) -> dict[str, Any]:
    """Label a drive and write the result, completely or not at all; as `vidgen.labeling.writing.save`."""
    source, began = drive.source, time.monotonic()
    num_frames = drive.scenes[-1].stop
    seen: set[int] = set()
    total_confidence = 0.0
    with label_files(source, TABLE, out, confidence, overlay_video, instances, claim) as write:
        labeled = progress.follow(drive, f"labeling {source.name}", num_frames)
        for index, (frame, labels) in enumerate(zip(source, labeled, strict=True)):
            result = LabeledFrame(index, frame.pixels, labels.classes, labels.confidence, frame.pts, frame.duration)
            write(result, labels.classes, None if instances is None else labels.instance_ids())
            seen.update(values_of(labels.classes).tolist())
            total_confidence += float(labels.confidence.mean())
    details = {
        "vidgen": vidgen.__version__,
        "input": source.name,
        "clip_fingerprint": clip_fingerprint(source),
        "frames": num_frames,
        "classes": [TABLE.names[label] for label in sorted(seen)],
        "cuts": [frame_label(source, scene.start) for scene in drive.scenes[1:]],
        "confidence": total_confidence / num_frames,
        "method": "street",
        "table": str(table_path(out)),
        "head": None,
        "seconds": round(time.monotonic() - began, 3),
    }
    durable.write_json(sidecar_path(out), details)
    return {"output": str(out), **details}
