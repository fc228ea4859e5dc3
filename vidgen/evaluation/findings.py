"""Findings of an evaluation: the video is inspected along with what its source, target or label maps say about it."""

import math
from collections.abc import Iterator, Mapping
from functools import partial
from typing import NamedTuple

import numpy as np

from vidgen.evaluation.decay import drift_curve
from vidgen.evaluation.inputs import Inputs
from vidgen.evaluation.inspection import Inspector
from vidgen.evaluation.kinds import DRIFT, KINDS, MELTING
from vidgen.evaluation.maps import InstanceMaps, LabelMaps
from vidgen.evaluation.metrics import detectors
from vidgen.evaluation.metrics.identity import IdentityTracker, patch_layers
from vidgen.evaluation.metrics.outlines import OutlineMeter
from vidgen.evaluation.metrics.patches import PatchLayers
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.temporal import Frames, Meter
from vidgen.evaluation.metrics.transitions import TransitionFinder
from vidgen.evaluation.objects.meter import ObjectMeter
from vidgen.evaluation.options import Options
from vidgen.evaluation.rates import SAME_RATE_RATIO
from vidgen.evaluation.report import (
    CONSISTENCY,
    FIXED_SECONDS,
    FORMULA_SETS,
    MOTION,
    MOTION_LOSS,
    STEADINESS,
    DriftCurve,
    Finding,
    FollowedObject,
    Inspection,
    Timeline,
)
from vidgen.evaluation.severity import graded, is_low, needs_a_reason
from vidgen.evaluation.shots import MIN_FRAMES, Expected
from vidgen.media.imaging.areas import flat_share
from vidgen.models.weights import hub

SHARED_TIME = 0.7
"""Of a finding, during which the reference must have it too."""
FLAT_SHARE = 0.9
"""Of the pixels of a label map, which equal their neighbor."""
PLAIN_COLOR_LEVELS = 8.0
"""Of `Content.chroma_range`, from which a reference is in color, and no gray film with stains."""
MAX_TIMES = 120
"""Of a timeline, which has every second of a shorter video."""
END_SLACK = 0.02
"""The share by which a video may end before a fixed time. Generators make whole blocks of frames, and so 29.8 s for 30."""

_Pixels = Mapping[str, np.ndarray]
"""A frame of each input, by role."""


class InspectedFields(NamedTuple):
    """The fields of a `Report` that come from inspecting its video."""

    steadiness: float | None
    findings: list[Finding]
    inspection: Inspection
    consistency: float | None
    drift: float | None
    drift_curves: list[DriftCurve]
    drift_at: dict[str, float] | None
    decay_onset: float | None
    motion: float
    motion_loss: float | None
    timeline: Timeline
    objects: list[FollowedObject] | None


class Finder(Meter):
    """Inspects the output of `inputs`.

    Args:
        flow_from: the role that shows the expected motion, unless it holds label maps.
    """

    def __init__(self, inputs: Inputs, options: Options, flow_from: str | None) -> None:
        self._inputs, self._options, self._flow_from = inputs, options, flow_from
        self._rate = float(inputs.playing_rate)
        self._identity = IdentityTracker(hub.load(hub.DINOV2), self._rate) if options.identity else None
        self._layers = _dino_layers(options)
        self._finds_melting = self._layers is not None and options.finds_melting(inputs.expected_seconds)
        self._instances = InstanceMaps(options, inputs) if options.has_instances else None
        self._letterbox = inputs.find_letterbox()
        self._output: Inspector | None = None
        self._slower: _SlowerCopy | None = None
        self._reference: Inspector | None = None
        self._labels: LabelMaps | None = None
        self._objects: ObjectMeter | None = None
        self._notes: list[str] = []
        self._outlines = OutlineMeter()
        self._num_frames = 0
        # An edit is one only if the reference has it too.
        self._edited_role = flow_from or "output"
        self._transitions: TransitionFinder[tuple[_Pixels, float]] = TransitionFinder(None if flow_from else self._letterbox)

    def _begin(self, first: _Pixels) -> Inspector:
        options, shape = self._options, first["output"].shape
        inspector = partial(Inspector, shape, letterbox=self._letterbox, finds_melting=self._finds_melting, formula=options.formula)
        is_labels = options.source is not None and is_label_map(first["source"])
        where = options.label_maps
        if where is None and (is_labels or options.labels):
            where = options.source
        self._labels = None if where is None else LabelMaps.open(where, options, self._inputs)
        is_labels |= self._labels is not None and where is options.source
        if self._flow_from == "target" or (self._flow_from and not is_labels):
            self._reference = inspector(self._rate, layers=self._layers, finds_morphing=False)
        elif where is not None and (self._labels is None or self._labels.camera is None):
            self._notes.append("Motion was not compared: that needs footage, or label maps of a street in a known encoding.")
        if options.compare_fps and (self._inputs.measured_rate or 0) > SAME_RATE_RATIO * options.compare_fps:
            rate = float(options.compare_fps)
            layers = self._layers if FORMULA_SETS[options.formula][CONSISTENCY] > 2 else None
            self._slower = _SlowerCopy(inspector(rate, layers=layers, finds_melting=False), rate)
        names = () if self._labels is None else self._labels.names
        output = inspector(self._rate, names, self._identity, layers=self._layers)
        if self._instances or self._labels:
            self._objects = ObjectMeter(output, self._rate, (self._instances and self._instances.names) or names)
        return output

    @property
    def cuts(self) -> list[int]:
        """After `finish`: the frames at which the reference changes scene; without such footage, those of the video itself."""
        inspector = self._reference or self._output
        return [] if inspector is None else inspector.cuts

    def add(self, frames: Frames) -> dict[str, float]:
        """Take the next frame; returns no columns."""
        self._output = self._output or self._begin(frames.pixels)
        seconds = self._inputs.times[self._num_frames]
        self._num_frames += 1
        for frame, is_transition in self._transitions.add((frames.pixels, seconds), frames.pixels[self._edited_role], seconds):
            self._inspect(*frame, is_transition=is_transition)
        return {}

    def _inspect(self, pixels: _Pixels, seconds: float, *, is_transition: bool) -> None:
        assert self._output is not None
        expected = self._labels.step(self._output, with_flow=self._reference is None) if self._labels else None
        if self._reference is not None:
            theirs = self._reference.add(pixels[str(self._flow_from)], seconds=seconds, is_transition=is_transition)
            flow = detectors.trusted_flow(theirs)
            expected = Expected(flow, np.full(flow.shape[:2], -1) if expected is None else expected.classes)
        changes = self._output.add(pixels["output"], expected, seconds, is_transition=is_transition)
        if self._slower is not None:
            self._slower.add(pixels["output"], seconds + 0.5 / self._rate, is_transition=is_transition)
        if self._labels is not None and self._reference is None and self._labels.classes is not None:
            self._outlines.add(self._labels.classes, self._output.tracker.flow, detectors.has_texture(changes))
        if self._objects is not None:
            self._objects.add(pixels["output"], *self._maps_of_objects(pixels["output"].shape[:2]))

    def _maps_of_objects(self, size: tuple[int, ...]) -> tuple[np.ndarray | None, np.ndarray | None]:
        """The next instance map and its classes. Those of annotations come first, since they are what was drawn."""
        classes = None if self._labels is None else self._labels.whole
        if self._instances is None:
            return None, classes
        instances, annotated = self._instances.step(size)
        return instances, annotated if self._instances.names else classes

    def finish(self) -> InspectedFields:
        """The scores, the findings, and what they rest on."""
        for delayed, is_transition in self._transitions.finish():
            self._inspect(*delayed, is_transition=is_transition)
        output, notes = self._output, self._notes
        assert output is not None
        duration = self._inputs.times[self._num_frames]
        for frame, share, heat in self._outlines.sliding():
            output.faults.note("sliding", frame, share, heat)
        findings = output.finish(duration)
        if self._slower is not None:
            self._slower.inspector.finish()
        if self._instances is not None:
            self._instances.finish()
        objects, changes = (None, []) if self._objects is None else self._objects.finish()
        findings += changes
        steadiness, compared_rate = self._steadiness(output)
        consistency, drift = self._consistency(output), output.drift()
        lost_color = steadiness.value is not None and self._has_lost_color(output)
        if lost_color:
            steadiness = Score.missing(f"it has lost the color of the {self._flow_from}")
        theirs = [] if self._reference is None else self._reference.finish(duration)
        if inherited := [each for each in findings if any(_explains(other, each) for other in theirs)]:
            titles = ", ".join(dict.fromkeys(KINDS[each.kind].title for each in inherited))
            notes.append(f"Not counted, since the {self._flow_from} has it too: {titles}.")
        own = graded((each for each in findings if each not in inherited), _points(steadiness))
        unjudged = float(output.unjudged().mean())
        notes += _limits(output, unjudged)
        has_camera = self._labels is not None and self._labels.camera is not None
        inspection = Inspection(
            frame_rate=self._rate,
            duration=duration,
            num_inspected=output.num_inspected,
            motion_from=self._flow_from if self._reference else "label maps" if has_camera else None,
            identity=self._identity is not None,
            melting=self._finds_melting,
            cuts=output.cuts,
            notes=notes,
            withheld=steadiness.reason,
            steadiness_cause=output.steadiness_cause() if needs_a_reason(_points(steadiness), own) else None,
            consistency_cause=output.consistency_cause() if is_low(_points(consistency)) else None,
            unjudged=round(unjudged, 3),
            unchecked=output.unchecked_share(),
            has_color=output.content.has_color,
            lost_color=lost_color,
            outlines_followed=self._outlines.followed(),
            formulas=FORMULA_SETS[self._options.formula],
            picture=output.letterbox.corners,
            compared_rate=compared_rate,
            consistency_withheld=None if consistency is None else consistency.reason,
            drift_withheld=None if drift is None else drift.reason,
            lacks_network=consistency is None and self._options.consistency is None,
        )
        timeline = self._timeline(output, duration, has_steadiness=steadiness.value is not None)
        reached = [seconds for seconds in FIXED_SECONDS if (1 - END_SLACK) * seconds <= duration]
        return InspectedFields(
            steadiness=_points(steadiness),
            findings=own,
            inspection=inspection,
            consistency=_points(consistency),
            drift=_points(drift),
            drift_curves=[drift_curve(shot, output.times) for shot in output.drifts],
            drift_at={str(each): value for each in reached if (value := timeline.lasting_drift(each)) is not None} or None,
            decay_onset=min((each.start for each in own if each.kind == DRIFT), default=None),
            motion=round(output.motion(), 1),
            motion_loss=timeline.at(MOTION_LOSS, duration),
            timeline=timeline,
            objects=objects,
        )

    def _timeline(self, output: Inspector, duration: float, *, has_steadiness: bool) -> Timeline:
        step = max(math.ceil(duration / MAX_TIMES), 1)
        ends = [*range(step, math.ceil(duration), step), math.inf]
        scores: dict[str, list[float | None]] = {
            STEADINESS: [_points(self._steadiness(output, end)[0]) for end in ends if has_steadiness],
            CONSISTENCY: [_points(self._consistency(output, end)) for end in ends],
            DRIFT: [_points(output.drift(end)) for end in ends],
            MOTION: [round(output.motion(end), 1) for end in ends],
            MOTION_LOSS: [(loss := output.motion_loss(end)) and round(loss, 1) for end in ends],
        }
        measured = {key: values for key, values in scores.items() if any(value is not None for value in values)}
        return Timeline(times=[float(min(end, duration)) for end in ends], scores=measured)

    def _steadiness(self, output: Inspector, seconds: float = math.inf) -> tuple[Score, float | None]:
        """Score the video, and tell at which lower rate it was scored too.

        The worse score counts: every other frame of a video that flickers from frame to frame is calm.
        """
        own = output.steadiness(seconds=seconds)
        if self._slower is None:
            return own, None
        slower = output.steadiness(self._slower.inspector, seconds)
        if own.value is None or slower.value is None:
            return own, None
        return slower if slower.value < own.value else own, self._slower.rate

    def _consistency(self, output: Inspector, seconds: float = math.inf) -> Score | None:
        """The worse score counts here too, since the flow explains more of a video that has more frames."""
        own, slower = output.consistency(seconds), self._slower and self._slower.inspector.consistency(seconds)
        if own is None or own.value is None or slower is None or slower.value is None:
            return own
        return slower if slower.value < own.value else own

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

    def add(self, pixels: np.ndarray, seconds: float, *, is_transition: bool) -> None:
        """Take a frame if one is due at this time."""
        if seconds >= len(self.inspector.times) / self.rate:
            self.inspector.add(pixels, is_transition=is_transition)


def _dino_layers(options: Options) -> PatchLayers | None:
    """Load DINOv2 if the consistency is asked for, or else if that takes no download."""
    if options.asks_for_consistency or (options.consistency is None and hub.is_downloaded(hub.DINOV2)):
        return partial(patch_layers, hub.load(hub.DINOV2))
    return None


def _limits(output: Inspector, unjudged: float) -> Iterator[str]:
    """Say what could not be judged in a video."""
    if unjudged:
        yield f"Frames overlap too little to find faults in {max(unjudged, 0.01):.0%} of it, as in a time lapse."
    elif not output.num_inspected:
        yield f"Most checks need a shot of at least {MIN_FRAMES + 1} frames with some texture."
    elif not output.content.moves:
        yield "Nothing moves: every frame shows the same image."
    if output.num_held_drawings:
        yield "It looks like a cartoon, so held frames are not counted."


def _points(score: Score | None) -> float | None:
    return None if score is None or score.value is None else round(score.value, 1)


def _explains(theirs: Finding, ours: Finding) -> bool:
    """Whether the reference has the same fault, at least half as badly. One with a remedy counts anyway: it is to be removed."""
    if ours.kind == theirs.kind == MELTING:  # several may happen at once, and each has its own place
        shares_time = theirs.start < ours.end and ours.start < theirs.end
        return shares_time and bool((theirs.heat_map() * ours.heat_map()).any())
    overlap = min(theirs.end, ours.end) - max(theirs.start, ours.start)
    is_as_bad = 2 * (theirs.spoiled or 0) >= (ours.spoiled or 0)
    is_alike = theirs.kind == ours.kind and is_as_bad and overlap > SHARED_TIME * (ours.end - ours.start)
    return is_alike and ours.remedy is None


def is_label_map(pixels: np.ndarray) -> bool:
    """Whether a frame consists of several areas of one color each; a blank one is more likely the start of a fade."""
    return bool(flat_share(pixels) > FLAT_SHARE and np.ptp(pixels, axis=(0, 1)).any())
