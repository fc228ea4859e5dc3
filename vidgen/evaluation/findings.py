"""Findings of an evaluation: the video is inspected along with what its source, target or label maps say about it."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.errors import InputError
from vidgen.evaluation.inputs import FramesLike, Inputs
from vidgen.evaluation.inspection import Inspector
from vidgen.evaluation.kinds import KINDS
from vidgen.evaluation.options import Options
from vidgen.evaluation.rates import SAME_RATE_RATIO
from vidgen.evaluation.report import FORMULAS, Finding, Inspection
from vidgen.evaluation.severity import graded, is_low, needs_a_reason
from vidgen.evaluation.shots import MIN_FRAMES, Expected
from vidgen.imaging.areas import flat_share
from vidgen.media import labels, paths
from vidgen.media.frames import Frame
from vidgen.media.label_recognition import recognize, sample_frames
from vidgen.media.label_restoration import open_label_maps
from vidgen.media.places import table_path
from vidgen.metrics import detectors
from vidgen.metrics.changes import CELL, cell_means
from vidgen.metrics.consistency import PatchFeatures
from vidgen.metrics.identity import IdentityTracker, patch_features
from vidgen.metrics.outlines import OutlineMeter
from vidgen.metrics.score import Score
from vidgen.metrics.temporal import Frames, Meter
from vidgen.streets.planning.egomotion import EgoMotion
from vidgen.weights import hub

log = logging.getLogger(__name__)

MAJORITY = 0.7
"""Share of the pixels that decides what a cell or a frame is."""
FLAT_SHARE = 0.9
"""Of the pixels of a label map, which equal their neighbor."""
PLAIN_COLOR_LEVELS = 8.0
"""Of `Content.chroma_range`, from which a reference is in color, and no gray film with stains."""


class InspectedFields(NamedTuple):
    """The fields of a `Report` that come from inspecting its video."""

    steadiness: float | None
    findings: list[Finding]
    inspection: Inspection
    consistency: float | None
    motion: float


class Finder(Meter):
    """Inspects the output of `inputs`.

    Args:
        flow_from: the role that shows the expected motion, unless it holds label maps.
    """

    def __init__(self, inputs: Inputs, options: Options, flow_from: str | None) -> None:
        self._inputs, self._options, self._flow_from = inputs, options, flow_from
        self._rate = float(inputs.playing_rate)
        self._identity = IdentityTracker(hub.load(hub.DINOV2), self._rate) if options.identity else None
        self._features = _consistency_features(options)
        self._packaging = inputs.find_packaging()
        self._output: Inspector | None = None
        self._slower: _SlowerCopy | None = None
        self._reference: Inspector | None = None
        self._labels: _LabelMaps | None = None
        self._notes: list[str] = []
        self._outlines = OutlineMeter()
        self._num_frames = 0

    def _begin(self, first: Frames) -> Inspector:
        options, shape = self._options, first.pixels["output"].shape
        is_labels = options.source is not None and _is_label_map(first.pixels["source"])
        where = options.label_maps or (options.source if is_labels or options.labels else None)
        self._labels = None if where is None else _LabelMaps.open(where, options, self._inputs)
        is_labels |= self._labels is not None and where is options.source
        if self._flow_from == "target" or (self._flow_from and not is_labels):
            self._reference = Inspector(shape, self._rate, packaging=self._packaging)
        elif where is not None and (self._labels is None or self._labels.camera is None):
            self._notes.append("Motion was not compared: that needs footage, or label maps of a street in a known encoding.")
        if options.compare_fps and (self._inputs.measured_rate or 0) > SAME_RATE_RATIO * options.compare_fps:
            rate = float(options.compare_fps)
            self._slower = _SlowerCopy(Inspector(shape, rate, packaging=self._packaging), rate)
        names = () if self._labels is None else self._labels.names
        return Inspector(shape, self._rate, names, self._identity, packaging=self._packaging, features=self._features)

    @property
    def cuts(self) -> list[int]:
        """The frames at which the reference changes scene; without footage as a reference, those of the video itself."""
        inspector = self._reference or self._output
        return [] if inspector is None else inspector.cuts

    def add(self, frames: Frames) -> dict[str, float]:
        """Inspect the next frame; returns no columns."""
        self._output = self._output or self._begin(frames)
        expected = self._labels.step(self._output, with_flow=self._reference is None) if self._labels else None
        seconds = self._inputs.times[self._num_frames]
        self._num_frames += 1
        if self._reference is not None:
            flow = detectors.trusted_flow(self._reference.add(frames.pixels[str(self._flow_from)], seconds=seconds))
            expected = Expected(flow, np.full(flow.shape[:2], -1) if expected is None else expected.classes)
        changes = self._output.add(frames.pixels["output"], expected, seconds)
        if self._slower is not None:
            self._slower.add(frames.pixels["output"], seconds + 0.5 / self._rate)
        if self._labels is not None and self._reference is None and self._labels.classes is not None:
            self._outlines.add(self._labels.classes, self._output.tracker.flow, detectors.has_texture(changes))
        return {}

    def finish(self) -> InspectedFields:
        """The scores, the findings, and what they rest on."""
        output, notes = self._output, self._notes
        assert output is not None
        duration = self._inputs.times[self._num_frames]
        for frame, share, heat in self._outlines.sliding():
            output.faults.note("sliding", frame, share, heat)
        findings = output.finish(duration)
        steadiness, compared_rate = self._steadiness(output)
        consistency = output.consistency()
        lost_color = steadiness.value is not None and self._has_lost_color(output)
        if lost_color:
            steadiness = Score.missing(f"it has lost the color of the {self._flow_from}")
        theirs = [] if self._reference is None else self._reference.finish(duration)
        if inherited := [each for each in findings if any(_explains(other, each) for other in theirs)]:
            titles = ", ".join(dict.fromkeys(KINDS[each.kind].title for each in inherited))
            notes.append(f"Not counted, since the {self._flow_from} has it too: {titles}.")
        own = graded((each for each in findings if each not in inherited), _points(steadiness))
        unjudged = float(output.unjudged().mean())
        if unjudged:
            notes.append(f"Frames overlap too little to find faults in {max(unjudged, 0.01):.0%} of it, as in a time lapse.")
        elif not output.num_inspected:
            notes.append(f"Most checks need a shot of at least {MIN_FRAMES + 1} frames with some texture.")
        elif not output.content.moves:
            notes.append("Nothing moves: every frame shows the same image.")
        if output.num_held_drawings:
            notes.append("It looks like a cartoon, so held frames are not counted.")
        has_camera = self._labels is not None and self._labels.camera is not None
        inspection = Inspection(
            frame_rate=self._rate,
            duration=duration,
            num_inspected=output.num_inspected,
            motion_from=self._flow_from if self._reference else "label maps" if has_camera else None,
            identity=self._identity is not None,
            cuts=output.cuts,
            notes=notes,
            withheld=steadiness.reason,
            steadiness_cause=output.steadiness_cause() if needs_a_reason(_points(steadiness), own) else None,
            consistency_cause=output.consistency_cause() if is_low(_points(consistency)) else None,
            unjudged=round(unjudged, 3),
            has_color=output.content.has_color,
            lost_color=lost_color,
            outlines_followed=self._outlines.followed(),
            formulas=FORMULAS,
            picture=output.packaging.corners,
            compared_rate=compared_rate,
            consistency_withheld=None if consistency is None else consistency.reason,
            lacks_network=consistency is None and self._options.consistency is None,
        )
        return InspectedFields(_points(steadiness), own, inspection, _points(consistency), round(output.motion(), 1))

    def _steadiness(self, output: Inspector) -> tuple[Score, float | None]:
        """Score the video, and tell at which lower rate it was scored too.

        The worse score counts: every other frame of a video that flickers from frame to frame is calm.
        """
        own = output.steadiness()
        if self._slower is None:
            return own, None
        slower = output.steadiness(self._slower.inspector)
        if own.value is None or slower.value is None:
            return own, None
        return slower if slower.value < own.value else own, self._slower.rate

    def _has_lost_color(self, output: Inspector) -> bool:
        """Graying a video removes its color flicker. Only a reference tells the result from a black-and-white film."""
        return (
            not output.content.has_color
            and self._reference is not None
            and self._reference.content.chroma_range > PLAIN_COLOR_LEVELS
        )


class _SlowerCopy(NamedTuple):
    """Inspects the frames of a video that are left at a lower rate."""

    inspector: Inspector
    rate: float

    def add(self, pixels: np.ndarray, seconds: float) -> None:
        """Take a frame if one is due at this time."""
        if seconds >= len(self.inspector.times) / self.rate:
            self.inspector.add(pixels)


def _consistency_features(options: Options) -> PatchFeatures | None:
    """Load DINOv2 if the consistency is asked for, or else if that takes no download."""
    if options.asks_for_consistency or (options.consistency is None and hub.is_downloaded(hub.DINOV2)):
        return partial(patch_features, hub.load(hub.DINOV2))
    return None


def _points(score: Score | None) -> float | None:
    return None if score is None or score.value is None else round(score.value, 1)


def _explains(theirs: Finding, ours: Finding) -> bool:
    """Whether the reference has the same fault, at least half as badly. One with a remedy counts anyway: it is to be removed."""
    overlap = min(theirs.end, ours.end) - max(theirs.start, ours.start)
    is_as_bad = 2 * (theirs.spoiled or 0) >= (ours.spoiled or 0)
    is_alike = theirs.kind == ours.kind and is_as_bad and overlap > MAJORITY * (ours.end - ours.start)
    return is_alike and ours.remedy is None


def _is_label_map(pixels: np.ndarray) -> bool:
    """Whether a frame consists of several areas of one color each; a blank one is more likely the start of a fade."""
    return bool(flat_share(pixels) > FLAT_SHARE and np.ptp(pixels, axis=(0, 1)).any())


class _LabelMaps:
    """Label maps whose classes have names, and the camera that they show if they are of a street.

    Attributes:
        classes: of the last map, at the size of `step`; None once the maps have ended.
    """

    def __init__(self, frames: Iterator[Frame], table: labels.LabelTable) -> None:
        self._frames, self._table, self._has_ended = frames, table, False
        self.names, self.camera = table.names, EgoMotion.of(table.names)
        self.classes: np.ndarray | None = None

    @staticmethod
    def open(where: FramesLike, options: Options, inputs: Inputs) -> _LabelMaps | None:
        """None if they have no known table, or cannot be read a second time."""
        if not isinstance(where, str | Path) or where == "-" or options.labels == "ids":
            return None
        try:
            source = open_label_maps(where, allow_truncated=options.allow_truncated)
            beside = table_path(paths.split_cut(paths.expanded(str(where)))[0])
            name = options.labels or (str(beside) if beside.is_file() else recognize(sample_frames(source)))
        except InputError:
            if options.label_maps is not None:
                raise
            return None  # the source only looked like label maps
        return None if name is None else _LabelMaps(inputs.in_step(source), labels.find(name))

    def step(self, output: Inspector, *, with_flow: bool) -> Expected:
        """What the next map says about the cells of the output's picture."""
        width, height = output.tracker.size
        rows, columns = height // CELL, width // CELL
        flow, classes = np.full((rows, columns, 2), np.nan, np.float32), np.full((rows, columns), -1)
        try:
            pixels = self._table.read(next(self._frames))
        except (StopIteration, InputError) as error:
            if not self._has_ended:
                log.warning("the rest of the video is inspected without label maps: %s", str(error) or "they end early")
            self._frames, self._has_ended = iter(()), True
            self.classes = None
            return Expected(flow, classes)
        # The camera is estimated from the whole map, whatever the output's bars hide of it.
        (top, bottom), (left, right) = output.packaging.margins((height, width))
        small = cv2.resize(pixels.astype(np.int16), (left + width + right, top + height + bottom), interpolation=cv2.INTER_NEAREST)
        picture = np.s_[top : top + height, left : left + width]
        self.classes = small[picture]
        for index in np.unique(self.classes):
            classes[cell_means((self.classes == index).astype(np.float32)) > MAJORITY] = index
        if with_flow and self.camera is not None and not (geometry := self.camera.step(small)).is_cut:
            static = cell_means(geometry.static[picture].astype(np.float32)) > MAJORITY
            flow[static] = cell_means(geometry.flow[picture])[static]
        return Expected(flow, classes)
