"""Files of a labeled clip: label maps, the table of their ids, the head that made them, and optional extras."""

import json
import logging
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol

import cv2
import numpy as np

import vidgen
from vidgen.errors import CheckpointError, InputError
from vidgen.labeling.head import TrainedHead
from vidgen.labeling.instances import InstanceTracker
from vidgen.media import images
from vidgen.media.decoding import FrameKind
from vidgen.media.frames import FrameSource, open_source, sidecar_path, sink_like
from vidgen.media.label_reports import clip_fingerprint
from vidgen.media.labels import LabelTable
from vidgen.media.places import finds_path, head_path, table_path
from vidgen.system import durable, progress

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class LabeledFrame:
    """The label map of one frame.

    Attributes:
        index: number of the frame in the clip.
        pixels: the frame itself, uint8 [H,W,3].
        classes: int [H,W], classes of the table.
        confidence: float32 [H,W], 0..1.
        pts, duration: those of the frame.
        flow: float32 [2,h,w], from this frame into the previous one, in pixels at its own size; None for the first of a scene.
        scores: how far the mask of each class can be relied on, 0..1; 0 for an object that was not found.
    """

    index: int
    pixels: np.ndarray
    classes: np.ndarray
    confidence: np.ndarray
    pts: int
    duration: int | None = None
    flow: np.ndarray | None = None
    scores: Mapping[int, float] = field(default_factory=dict)


class LabeledClip(Protocol):
    """A clip that is labeled while it is iterated over; see `vidgen.labeling.clips.Labeling`."""

    @property
    def source(self) -> FrameSource: ...
    @property
    def parts(self) -> Sequence[range]: ...
    @property
    def head(self) -> TrainedHead: ...
    @property
    def table(self) -> LabelTable: ...
    @property
    def painted_table(self) -> LabelTable | None: ...
    @property
    def picture(self) -> np.ndarray | None: ...
    def __iter__(self) -> Iterator[LabeledFrame]: ...
    def values(self, classes: np.ndarray) -> np.ndarray: ...
    def suggestions(self, count: int) -> list[int]: ...
    def frame_label(self, index: int) -> str: ...
    def summary(self) -> dict[str, Any]: ...


def overlay(pixels: np.ndarray, classes: np.ndarray, table: LabelTable, opacity: float = 0.55) -> np.ndarray:
    """A frame with its classes as a transparent color layer, uint8 [H,W,3], for viewing."""
    return cv2.addWeighted(table.colorize(classes), opacity, pixels, 1 - opacity, 0)


@contextmanager
def label_files(
    source: FrameSource,
    table: LabelTable,
    out: str | Path,
    confidence: str | None,
    overlay_video: str | None,
    instances: str | None,
    claim: durable.Claim,
) -> Iterator[Callable[[LabeledFrame, np.ndarray, np.ndarray | None], None]]:
    """Open the files of `save`, which appear with their table when the context ends well.

    Yields:
        a function that writes a frame, the ids of its classes, and its instance map if there is a file for those.
    """
    with ExitStack() as stack:

        def sink(path: str | Path | None, kind: FrameKind) -> Any:
            return None if path is None else stack.enter_context(sink_like(source, path, kind=kind, claim=claim))

        maps, doubts, objects = sink(out, "labels"), sink(confidence, "labels"), sink(instances, "labels")
        views = sink(overlay_video, "pictures")

        def write(frame: LabeledFrame, ids: np.ndarray, instance_map: np.ndarray | None) -> None:
            maps.write(ids, frame.pts, frame.duration)
            if doubts is not None:
                doubts.write(np.rint(frame.confidence * 255).astype(np.uint8), frame.pts, frame.duration)
            if views is not None:
                views.write(overlay(frame.pixels, frame.classes, table), frame.pts, frame.duration)
            if objects is not None:
                objects.write(instance_map, frame.pts, frame.duration)

        yield write
        durable.write_bytes(table_path(out), (json.dumps(table.to_dict(), indent=2) + "\n").encode())


def save(
    labeling: LabeledClip,
    out: str | Path,
    *,
    confidence: str | None = None,
    overlay_video: str | None = None,
    instances: str | None = None,
    counted: Collection[str] | None = None,
    num_suggestions: int = 0,
    guesses: Path | None = None,
    has_head: bool = True,
    claim: durable.Claim,
) -> dict[str, Any]:
    """Label a clip and write the result, completely or not at all.

    Args:
        out: label maps, a folder of PNG files or FFV1 in .mkv.
        confidence: gray values, 255 where the label is certain.
        overlay_video: the frames with their classes in color.
        instances: instance maps of 16 bits.
        counted: names of the classes whose objects are counted; None for all.
        num_suggestions: how many frames to suggest for painting next.
        guesses: a folder for the first of these: its present label map, for correction, and the frame itself.
        has_head: whether to save the head too.
        claim: holds `output_places`.

    Returns:
        the content of the JSON file beside the label maps.

    Raises:
        InputError: a frame cannot be read, or a counted class is not in the table.
        OutputError: something cannot be written.
    """
    source, began = labeling.source, time.monotonic()
    tracker = None if instances is None else InstanceTracker(labeling.table, _numbers(labeling, counted))
    starts = {part.start for part in labeling.parts}

    with durable.together(), label_files(source, labeling.table, out, confidence, overlay_video, instances, claim) as write:
        for frame in progress.follow(labeling, f"labeling {source.name}", source.num_frames):
            if tracker is not None and frame.index in starts:
                tracker.reset()
            write(frame, labeling.values(frame.classes), None if tracker is None else tracker(frame.classes, frame.flow))
        is_head_saved = has_head and _save_head(labeling.head, head_path(out))
        if labeling.picture is not None:
            images.write_png(finds_path(out), labeling.picture)
    if has_head and not is_head_saved:
        durable.operations.remove(head_path(out))  # that of the maps which were replaced
    seconds = time.monotonic() - began
    details = {
        "vidgen": vidgen.__version__,
        "input": source.name,
        "clip_fingerprint": clip_fingerprint(source),
        **labeling.summary(),
        "table": str(table_path(out)),
        **({"head": str(head_path(out)) if is_head_saved else "", "backbone": labeling.head.backbone} if has_head else {}),
        **({} if labeling.picture is None else {"picture": str(finds_path(out))}),
        "seconds": round(seconds, 3),
    }
    if num_suggestions:
        chosen = labeling.suggestions(num_suggestions)
        details["paint_next"] = [labeling.frame_label(index) for index in chosen]
        if guesses is not None and chosen:
            details["guess"] = str(write_guess(labeling, out, chosen[0], guesses))
    durable.write_json(sidecar_path(out), details)
    return {"output": str(out), **details}


def _save_head(head: TrainedHead, path: Path) -> bool:
    """Tell whether it worked. Tracking needs no feature network, so the maps of tracked objects do not depend on having one."""
    try:
        head.save(path)
    except CheckpointError as error:
        log.warning("no head for `apply` is saved: %s", error)
        return False
    return True


def write_guess(labeling: LabeledClip, out: str | Path, index: int, folder: Path) -> Path:
    """Write a frame, and its label map from `out` in the colors or ids that were painted; existing images are kept.

    Returns:
        the path of the label map, whose name says which frame it is.

    Raises:
        OutputError: they cannot be written.
    """
    name = labeling.frame_label(index)
    guess, image = folder / f"{name}.png", folder / f"frame-{name}.png"
    if not guess.exists():
        ids = open_source(out, kind="labels").read(index, index + 1)[0]
        painted = labeling.painted_table
        in_colors = painted is not None and painted.values is None
        images.write_png(guess, labeling.table.colorize(labeling.table.read(ids)) if in_colors else ids.pixels)
        images.write_png(image, labeling.source.read(index, index + 1)[0].pixels)
    return guess


def _numbers(labeling: LabeledClip, counted: Collection[str] | None) -> list[int] | None:
    if counted is None:
        return None
    names = labeling.table.names
    for name in counted:
        if name not in names:
            raise InputError(f"counted class {name!r}: not in the label table, which has {', '.join(names)}")
    return [names.index(name) for name in counted]
