"""Finds the faults of a video in one pass: tells repeats and cuts from ordinary steps, and has the shots judged."""

from __future__ import annotations

import bisect
import math
from array import array
from collections.abc import Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

import numpy as np

from vidgen.evaluation.content import MAX_BROKEN_FRAMES, Blanks, Content
from vidgen.evaluation.decay import decay_finding
from vidgen.evaluation.fault_log import FaultLog
from vidgen.evaluation.kinds import DRIFT, REPETITION, STANDSTILL
from vidgen.evaluation.melts import melt_findings
from vidgen.evaluation.metrics import detectors
from vidgen.evaluation.metrics.cells import WINDOW, averaged, length
from vidgen.evaluation.metrics.changes import Changes, ChangeTracker
from vidgen.evaluation.metrics.collapse import CollapseFinder
from vidgen.evaluation.metrics.consistency import ConsistencyMeter, deliberate_cuts
from vidgen.evaluation.metrics.dither import remove_ordered_dither
from vidgen.evaluation.metrics.drift import COLLAPSED, MIN_SHOT_SECONDS, MIN_VIDEO_SECONDS, DriftMeter, ShotDrift, with_collapse
from vidgen.evaluation.metrics.letterbox import Letterbox
from vidgen.evaluation.metrics.melting import MeltFinder
from vidgen.evaluation.metrics.patches import Key, PatchLayers
from vidgen.evaluation.metrics.score import Score
from vidgen.evaluation.metrics.stagnation import RepetitionFinder, StandstillFinder
from vidgen.evaluation.metrics.steadiness import SteadinessMeter
from vidgen.evaluation.metrics.transitions import with_transitions
from vidgen.evaluation.report import (
    ABLAZE,
    CONSISTENCY,
    ENDS_UNLIKE_START,
    FORMULA_SETS,
    LATEST_FORMULA,
    MAX_UNJUDGED,
    NOTHING_MOVES,
    TOO_SHORT_FOR_DRIFT,
    UNFOLLOWED,
    Finding,
)
from vidgen.evaluation.scanning import scan
from vidgen.evaluation.severity import SEVERE, graded
from vidgen.evaluation.shots import Expected, ShotJudge
from vidgen.media.clock import timed
from vidgen.media.frames import FrameSource
from vidgen.system import progress

if TYPE_CHECKING:  # it needs torch
    from vidgen.evaluation.metrics.identity import IdentityTracker

MIN_FREEZE = 4
"""Repetitions of a frame; conversions of the frame rate make fewer."""
HELD_DURATION = 1.75
"""Times the usual duration, from which a frame stands for several. The rounded times of a GIF differ by up to 1.5."""
LONG_STEP_SECONDS = 0.19
"""Between frames, from which a near thing may pass the lens in one step. Frames are then only broken if the shot resumes."""
COLORLESS_LOSS = 0.05
"""Of a video without color, which would otherwise gain by having no noise in it."""
FIRST_FORMULA_FOR_FAST_MOTION = 3
FASTEST_SHARE = 0.05
"""Of the cells, whose speed is the motion of a frame, as in VBench's dynamic degree."""
END_SECONDS = 5.0
"""The length of the start and of the end whose motion is compared."""
MIN_MOTION = 2.0
"""A loss of motion is a share of at least this much, since noise alone gives a still picture a motion of up to 1."""


class Inspector:
    """Takes the frames of one video, and keeps a few numbers of each.

    Args:
        shape: its height and width.
        rate: frames per second, for frames that come without a time.
        names: of the classes of `Expected`.
        letterbox: what to leave out of each frame.
        layers: the features of DINOv2, to measure the consistency and the drift, and to find objects that melt.
        finds_melting: whether to look for those objects, which takes more than half of the time.
        finds_morphing: false for a reference, which excuses no change of identity.
        formula: a key of `report.FORMULA_SETS`.

    Attributes:
        cuts: frames at which a shot begins.
        times: seconds at which each frame begins; after `finish`, also the end of the last.
        faults: those so far; other meters may add theirs before `finish`.
        drifts: after `finish`, that of each shot that is long enough.
        num_held_drawings: repeated frames of a cartoon.
    """

    def __init__(
        self,
        shape: Sequence[int],
        rate: float,
        names: Sequence[str] = (),
        identity: IdentityTracker | None = None,
        *,
        letterbox: Letterbox | None = None,
        layers: PatchLayers | None = None,
        finds_melting: bool = True,
        finds_morphing: bool = True,
        formula: int = LATEST_FORMULA,
    ) -> None:
        self._allows_for_motion = allows = formula >= FIRST_FORMULA_FOR_FAST_MOTION
        self.letterbox = letterbox or Letterbox.none(shape)
        self.tracker = ChangeTracker(self.letterbox.picture_size, self.letterbox.overlay, reaches_far=allows)
        self.cuts: list[int] = []
        self.times = array("d")
        self.content = Content()
        self.faults = FaultLog()
        self.drifts: list[ShotDrift] = []
        self.num_held_drawings = 0
        self._rate = rate
        self._identity = identity
        self._shots = ShotJudge(self.faults, names)
        self._blanks = Blanks(self.faults)
        self._meter = SteadinessMeter(allows_for_motion=allows)
        self._consistency: ConsistencyMeter | None = None
        self._melts: MeltFinder | None = None
        self._collapses: CollapseFinder | None = None
        versions = FORMULA_SETS[formula]
        self._drift = DriftMeter(versions[DRIFT])
        self._standstills, self._repetitions = StandstillFinder(), RepetitionFinder(rate)
        self._stalling = ["frozen", "blank_frames", *[STANDSTILL] * (versions[CONSISTENCY] > 2)]
        if layers is not None:

            def features(pixels: np.ndarray, grid: tuple[int, int]) -> np.ndarray:
                return layers(pixels, grid, [None])[0]

            self._melts = MeltFinder(features, rate) if finds_melting else None
            self._collapses = CollapseFinder(features) if versions[DRIFT] > 1 else None
            self._consistency = ConsistencyMeter(
                layers,
                self.tracker.size,
                rate,
                self.tracker.covered,
                version=versions[CONSISTENCY],
                finds_morphing=finds_melting and finds_morphing,
            )
        self._is_apart = array("b")  # for each frame: whether it has little in common with the one before it
        self._are_lost = array("b")  # for each step that is no repeat: whether the flow cannot follow it
        self._moved_pixels = array("f")  # for each frame: by the step to it
        self._frame = -1
        self._previous: Changes | None = None
        self._transition_start: int | None = None
        self._is_at_cut = False
        self._before_cut: Changes | None = None
        self._returns: set[int] = set()  # cuts that bring back the picture before a burst of cuts
        self._num_repeats = 0  # in a row, up to this frame
        self._num_joined = 0  # frames that an encoder has left out, since they equal the one before them

    @property
    def num_inspected(self) -> int:
        """Frames that the detectors have seen, and that have texture."""
        return self._shots.num_inspected

    @property
    def is_at_cut(self) -> bool:
        """Whether the last frame has begun another shot, or lies between two."""
        return self._is_at_cut

    @property
    def is_at_repeat(self) -> bool:
        """Whether the last frame has repeated the one before it."""
        return self._num_repeats > 0

    def add(
        self, pixels: np.ndarray, expected: Expected | None = None, seconds: float | None = None, *, is_transition: bool = False
    ) -> Changes:
        """Take the next frame, uint8 [H,W,3], which is shown from a time on. Those of a fade or a dissolve are not judged."""
        pixels = remove_ordered_dither(self.letterbox.crop(pixels))
        changes = self.tracker.step(pixels)
        self._advance(seconds)
        self._moved_pixels.append(0)
        self.content.add(changes.color)
        self._blanks.add(self._frame, changes, self._previous)
        self._is_at_cut = is_transition or self._transition_start is not None
        if self._is_at_cut:
            self._cross_transition(has_ended=not is_transition)
        else:
            self._add_step(changes, expected)
        self._is_apart.append(not is_transition and (self.is_at_cut or detectors.overlaps_little(changes)))
        self._standstills.add(self._frame, self.times[-1], changes.color, begins_shot=self.is_at_cut, is_repeat=self.is_at_repeat)
        self._repetitions.add(self._frame, changes.color)
        if self._consistency is not None:
            self._follow_patches(self._consistency, pixels, changes, is_transition=is_transition)
        self._previous = changes
        if is_transition:
            return changes
        if self._melts is not None:  # cartoons and screens change on the spot by design
            is_judged = not (self._is_apart[-1] or self.is_at_repeat or detectors.is_drawing(changes))
            self._melts.add(self._frame, pixels, self.tracker.flow, small=self.tracker.small, is_judged=is_judged)
        if self._identity is not None and (change := self._identity.step(pixels, self._frame - self._shots.start)) is not None:
            self._note_change("identity_change", self._frame - change.num_frames, self._frame, change.heat)
        return changes

    def finish(self, seconds: float | None = None) -> list[Finding]:
        """The findings after the last frame, which is shown until a time; they are yet to be `graded`."""
        self._advance(seconds)
        self._end_repeats()
        if self._transition_start is None:
            self._shots.finish(self._frame)
        for frame, following in pairwise(self.cuts):
            is_flash = self.times[frame + 1] - self.times[frame] < LONG_STEP_SECONDS
            if following - frame <= MAX_BROKEN_FRAMES and (is_flash or following in self._returns):
                self.faults.note("broken_frames", frame, 1)
        self._blanks.finish(self._frame, self.cuts)
        if self._consistency is not None:
            for morphing in self._consistency.morphings(deliberate_cuts(self.cuts, self.times)):
                self._note_change("morphing", *morphing)
        melts = [] if self._melts is None else melt_findings(self._melts.finish(), self.times, self.letterbox)
        if self.times[-1] >= MIN_VIDEO_SECONDS:
            self._finish_long_video()
        decays = [decay_finding(shot, self.times, self.letterbox) for shot in self.drifts if shot.onset is not None]
        return [*self.faults.findings(self.times, self.letterbox, self.unjudged()), *melts, *decays]

    def unjudged(self) -> np.ndarray:
        """Find the frames around which most overlap too little to tell a fault from what was filmed; bool [T]."""
        return averaged(np.array(self._is_apart)) > 0.5

    def unchecked_share(self) -> float:
        """After `finish`: the share of the frames that are `unjudged`, or in a shot that is too short for the detectors."""
        is_unchecked = self.unjudged()
        for frames in self._shots.too_short:
            is_unchecked[frames] |= len(frames) > MAX_BROKEN_FRAMES  # the stray frame at the end of a trimmed clip is no shot
        return float(is_unchecked.mean())

    def steadiness(self, slower: Inspector | None = None, seconds: float = math.inf) -> Score:
        """After `finish`: the score of `vidgen.evaluation.metrics.steadiness`, or why it is withheld.

        Args:
            slower: has seen this video at a lower rate, and gives the unrest. Its uneven steps are no fault of the video.
            seconds: score only so many, from the start. The other scores take this too.
        """
        if self._shots.num_ablaze > self.num_inspected / 2:
            return Score.missing(ABLAZE)
        judge, stop = slower or self, self._frames_in(seconds)
        if judge._is_mostly_lost():
            return Score.missing(UNFOLLOWED)
        lost_share = self._share_of(self.faults.num_lost_frames(stop), stop)
        if not self.content.has_color:
            lost_share += COLORLESS_LOSS
        score = judge._meter.score(min(lost_share, 1), stop if slower is None else bisect.bisect_left(slower.times, seconds))
        return Score.missing(NOTHING_MOVES) if score.value is not None and not self.content.moves else score

    def consistency(self, seconds: float = math.inf) -> Score | None:
        """After `finish`: the score of `vidgen.evaluation.metrics.consistency`, or why it is withheld; None without `layers`."""
        if self._consistency is None:
            return None
        if not self.content.moves:
            return Score.missing(NOTHING_MOVES)
        stop, drift = self._frames_in(seconds), self._drift_before(seconds) if seconds >= MIN_VIDEO_SECONDS else None
        if drift == COLLAPSED:  # however little of the ruin can be followed
            return Score(0.0, 1)
        if self._is_mostly_lost():
            return Score.missing(UNFOLLOWED)
        return self._consistency.score(deliberate_cuts(self.cuts, self.times), self._stalled_share(stop), drift, stop)

    def drift(self, seconds: float = math.inf) -> Score | None:
        """After `finish`: the drift of the worst shot, or why there is none; None without `layers`."""
        if self._consistency is None:
            return None
        if self.times[-1] < MIN_VIDEO_SECONDS:
            return Score.missing(TOO_SHORT_FOR_DRIFT)
        if (drift := self._drift_before(seconds)) is None:
            return Score.missing(f"no shot moves for {MIN_SHOT_SECONDS:g} seconds" if self.content.moves else NOTHING_MOVES)
        return Score(drift, len(self.drifts))

    def steadiness_cause(self) -> str:
        """Say what lowers the steadiness most, if there is one."""
        if self.unjudged().mean() > SEVERE:
            return "its frames overlap too little"
        kept = 100 * (1 - self._share_of(self.faults.num_lost_frames()))
        return "its motion stalls, skips or sticks" if kept < (self._meter.score(0).value or 0) else self._meter.cause()

    def consistency_cause(self) -> str:
        """Say what lowers the consistency most, if there is one."""
        assert self._consistency is not None
        edits = deliberate_cuts(self.cuts, self.times)
        changing = f"objects change their appearance, most at {self.times[self._consistency.worst_frame(edits)]:.1f} s"
        kept_shares = {
            changing: (self._consistency.score(edits, 0).value or 100) / 100,
            "it is partly frozen or blank": 1 - self._stalled_share(self._frame),
            ENDS_UNLIKE_START: self._consistency.lasting_share(self._drift_before(math.inf)),
        }
        return min(kept_shares, key=kept_shares.__getitem__)

    def motion(self, seconds: float = math.inf, start_seconds: float = 0.0) -> float:
        """After `finish`: the mean speed of the fastest cells, in percent of the picture's shorter side per second."""
        first, last = self._frames_in(start_seconds), self._frames_in(seconds) - 1
        if last <= first or (duration := self.times[last] - self.times[first]) <= 0:
            return 0.0
        return 100 * math.fsum(self._moved_pixels[first + 1 : last + 1]) / min(self.tracker.size) / duration

    def motion_loss(self, seconds: float = math.inf) -> float | None:
        """After `finish`: by how much the end moves less than the start, in percent of the faster one; None for a short video."""
        end = min(seconds, self.times[-1])
        length = min(END_SECONDS, end / 2)
        before, after = self.motion(length), self.motion(end, end - length)
        return 100 * (before - after) / max(before, after, MIN_MOTION) if end >= MIN_VIDEO_SECONDS else None

    def _is_mostly_lost(self) -> bool:
        return self._allows_for_motion and sum(self._are_lost) > MAX_UNJUDGED * len(self._are_lost)

    def _frames_in(self, seconds: float) -> int:
        return bisect.bisect_left(self.times, seconds, hi=self._frame)

    def _share_of(self, num_frames: float, stop: int | None = None) -> float:
        return min(num_frames / (self._frame + self._num_joined) * self._frame / (stop or self._frame), 1)

    def _stalled_share(self, stop: int) -> float:
        return self._share_of(self.faults.num_frames_of(self._stalling, stop), stop)

    def _drift_before(self, seconds: float) -> float | None:
        last = self._frames_in(seconds) - 1
        return max(
            (float(np.interp(last, each.frames, each.values)) for each in self.drifts if each.frames[0] <= last), default=None
        )

    def _follow_patches(self, meter: ConsistencyMeter, pixels: np.ndarray, changes: Changes, *, is_transition: bool) -> None:
        """Let DINOv2 see the frame if it is due. It looks closely where a shot may end: just before, and for a while after."""
        seconds, previous = self.times[-1], self._previous or changes
        if self.is_at_cut or self._is_apart[-1] or detectors.is_lost(changes, previous):
            self._add_key(meter.sample_closely(seconds))
            self._drift.note_jump(is_cut=self.is_at_cut)
        if is_transition:
            self._drift.end_shot()
        else:
            self._add_key(meter.add(self._frame, seconds, pixels, changes, self.tracker.flow))

    def _add_key(self, key: Key | None) -> None:
        if key is None:
            return
        self._drift.add(key)
        if self._consistency is not None and self._drift.is_at_start:
            self._consistency.begin_shot(key.seconds)
        if self._collapses is not None:
            self._collapses.add(key)

    def _finish_long_video(self) -> None:
        if self._consistency is not None:
            self._add_key(self._consistency.sample_closely(self.times[-1]))
        self.drifts = self._drift.finish()
        if self._collapses is not None and (collapse := self._collapses.finish(self.times[-1])):
            self.drifts = with_collapse(self.drifts, collapse, self._frame - 1)
        for kind, spans in ((STANDSTILL, self._standstills.spans), (REPETITION, self._repetitions.spans)):
            for span in spans:
                self.faults.note_whole(kind, span.start, span.stop)

    def _note_change(self, kind: str, first: int, last: int, heat: np.ndarray) -> None:
        """Note a change that takes several frames, and shows in the last of them."""
        for frame in range(first, last + 1):
            self.faults.note(kind, frame, heat.max(), heat * (frame == last))

    def _advance(self, seconds: float | None) -> None:
        """Go to the next frame. One that was shown for long stands for the equal frames that GIF and WebP encoders join."""
        self._frame += 1
        self.times.append(self._frame / self._rate if seconds is None else seconds)
        last = self._shots.last
        if last is None or self._num_repeats:
            return
        *earlier, duration = np.diff(self.times[-WINDOW:])
        num_shown = duration / np.median(earlier)
        if num_shown >= HELD_DURATION and detectors.is_in_motion(last):
            count = round(num_shown) - 1
            self._num_joined += count
            if kind := self._kind_of_repeats(count):
                self.faults.note(kind, self._frame - 1, count)

    def _cross_transition(self, *, has_ended: bool) -> None:
        """End the shot before a transition, or begin the one after it. The cut lies in the middle."""
        if self._transition_start is None:
            self._transition_start = self._frame
            self._end_repeats()
            self._shots.cut(self._frame)
        elif has_ended:
            if self._transition_start:
                self.cuts.append((self._transition_start + self._frame) // 2)
            self._transition_start = None
            self._shots.begin(self._frame)

    def _add_step(self, changes: Changes, expected: Expected | None) -> None:
        """Take the step to the current frame as a repeat, a cut, or a part of the shot."""
        last = self._shots.last
        if last is not None and detectors.is_repeated(changes, last):
            self._num_repeats += 1
            return
        if self._num_repeats and expected is not None:  # this step makes up for them
            expected = expected._replace(flow=expected.flow * np.nan)
        self._end_repeats()
        if self._previous is None:
            return
        self._are_lost.append(detectors.is_lost(changes, self._previous))
        keeps_layout = detectors.keeps_layout(changes, self._previous)
        # The first step of a shot cannot be told to be sudden, and flames and waves change as much in every step.
        is_cut = detectors.is_cut(changes, last) and (last is not None or not keeps_layout)
        if not is_cut or keeps_layout:
            self._meter.add(self._frame, changes)
        if is_cut:
            self._is_at_cut = True
            if self._before_cut is None or self._frame - self.cuts[-1] > MAX_BROKEN_FRAMES:
                self._before_cut = self._previous
            elif detectors.keeps_layout(changes, self._before_cut):
                self._returns.add(self._frame)
            self.cuts.append(self._frame)
            self._shots.cut(self._frame)
        else:
            self._shots.add(self._frame, changes, expected)
            self._moved_pixels[-1] = _fastest_speed(changes)

    def _end_repeats(self) -> None:
        count = self._num_repeats
        self._num_repeats = 0
        if count and (kind := self._kind_of_repeats(count)):
            for frame in range(self._frame - count, self._frame):
                self.faults.note(kind, frame, 1)

    def _kind_of_repeats(self, count: int) -> str | None:
        """None for those of a cartoon, which are only counted."""
        assert self._shots.last is not None
        if detectors.is_drawn(self._shots.last):
            self.num_held_drawings += count
            return None
        return "frozen" if count >= MIN_FREEZE else "repeated_frames"


def _fastest_speed(changes: Changes) -> float:
    """Average the pixels by which the fastest cells move. The flow of flat cells is a guess."""
    speeds = np.sort(length(changes.flow) * detectors.has_texture(changes), axis=None)
    return float(speeds[-round(FASTEST_SHARE * len(speeds)) :].mean())


def inspect_video(source: FrameSource) -> tuple[Score, list[Finding]]:
    """The steadiness and the findings of a video alone, without the other scores of `evaluate` and without torch.

    Raises:
        InputError: a frame cannot be read.
    """
    letterbox, source = scan(source)
    inspector = Inspector(source.size, float(source.frame_rate), letterbox=letterbox)
    frames = progress.follow(timed(source, source.frame_rate), f"inspecting {source.name}", source.num_frames)
    duration = 0.0
    for (start, end, frame), is_transition in with_transitions(frames, lambda each: (each[2].pixels, float(each[0])), letterbox):
        inspector.add(frame.pixels, seconds=float(start), is_transition=is_transition)
        duration = float(end)
    findings = inspector.finish(duration)
    steadiness = inspector.steadiness()
    return steadiness, graded(findings, steadiness.value)
