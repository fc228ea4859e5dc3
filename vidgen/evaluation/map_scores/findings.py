"""Finds which class or place of some maps flickers and when, and maps that stand still while the scene moves."""

import math
from collections.abc import Callable
from dataclasses import dataclass, field

import cv2
import numpy as np

from vidgen.evaluation.kinds import CLASS_FLICKER, DEPTH_FLICKER, FROZEN_MAP, KINDS, MATTE_FLICKER
from vidgen.evaluation.map_scores.clips import MapClip, Pair
from vidgen.evaluation.map_scores.tallies import ClipMean, count_classes
from vidgen.evaluation.report import MAX_HEAT, Finding
from vidgen.evaluation.severity import severity_of, spoiled_share
from vidgen.media.imaging.motion import stays_inside, warp
from vidgen.media.labels import IGNORED
from vidgen.media.maps import DepthMaps, LabelMaps

_SLACK_SHARE = 1 / 200
"""Of the height. An outline that misses its place by no more is put down to the flow."""
_MIN_CLASS_SHARE, _MIN_FRAME_SHARE = 0.1, 0.0005
"""Of a class and of the frame. A class flickers in a frame if more than both changes."""
_MIN_DEPTH_CHANGE, _MIN_DEPTH_AREA = 0.02, 0.05
"""Depth flickers if it goes back and forth by this share of its range, in this share of the frame."""
_MIN_ALPHA_CHANGE, _MIN_MATTE_SHARE = 0.2, 0.02
_MIN_MOVED_SHARE = 0.1
"""Of a map's total variation. If less would change, its outlines move by less than a pixel, and may stand still."""
_MAX_FROZEN_CHANGE = 0.2
"""Of the change that the motion calls for."""
_MIN_FOLLOWED_SHARE = 0.05
"""Of a frame. With less, as at a cut, a pair of frames counts as not inspected."""
_MAX_PAUSE_SECONDS = 0.5
_HEAT_ROWS = 36
_MAX_FINDINGS = 50


@dataclass
class _Spell:
    """Frames in which one thing has a fault, and where it has it in the worst of them."""

    kind: str
    label: str | None
    frames: list[int] = field(default_factory=list)
    amounts: list[float] = field(default_factory=list)
    worst: int = 0
    area: float = 0.0
    box: list[int] = field(default_factory=list)
    heat: list[str] = field(default_factory=list)

    def add(self, frame: int, amount: float, mask: np.ndarray) -> None:
        self.frames.append(frame)
        self.amounts.append(amount)
        if (area := float(mask.mean())) > self.area:
            left, top, width, height = cv2.boundingRect(mask.view(np.uint8))
            self.worst, self.area, self.box, self.heat = frame, area, [left, top, left + width, top + height], _heat_rows(mask)

    def finding(self, frame_rate: float, num_frames: int) -> Finding:
        kind, amount = KINDS[self.kind], float(np.mean(self.amounts))
        spoiled = spoiled_share(len(self.frames) / (num_frames - 1), self.area, kind.strength(amount))
        return Finding(
            kind=self.kind,
            severity=severity_of(spoiled),
            spoiled=spoiled,
            start=self.frames[0] / frame_rate,
            end=(self.frames[-1] + 1) / frame_rate,
            worst=self.worst / frame_rate,
            worst_frame=self.worst,
            num_frames=len(self.frames),
            box=self.box,
            area=self.area,
            label=self.label,
            amount=amount,
            unit=kind.unit,
            remedy=kind.remedy,
            heat=self.heat,
        )


def _heat_rows(mask: np.ndarray) -> list[str]:
    rows = min(_HEAT_ROWS, len(mask))
    columns = int(np.clip(round(rows * mask.shape[1] / len(mask)), 1, 4 * _HEAT_ROWS))
    cells = cv2.resize(mask.astype(np.float32), (columns, rows), interpolation=cv2.INTER_AREA)
    return ["".join(map(str, row)) for row in np.rint(MAX_HEAT * np.sqrt(cells / cells.max())).astype(int).tolist()]


class MapFinder:
    """Looks at each pair of a clip in turn. A fault is placed in the first frame of its pair.

    Attributes:
        frozen: the share of frozen maps, among those that should change.
        is_blank: whether no map has shown anything so far.
        inspected: the frames in which flicker could be looked for.
    """

    def __init__(self, clip: MapClip) -> None:
        self.frozen, self.is_blank = ClipMean(), True
        self.inspected: set[int] = set()
        self._clip, self._index = clip, -1
        self._slack = max(1, round(_SLACK_SHARE * clip.maps.source.size[0]))
        self._spells: list[_Spell] = []
        self._latest: dict[tuple[str, str | None], _Spell] = {}
        self._last_pair: Pair | None = None
        self._last_change = np.zeros(0)

    def add(self, pair: Pair) -> dict[str, float]:
        """Inspect a pair, and return its column."""
        self._index += 1
        self.is_blank &= not np.ptp(pair.first.values)
        is_frozen = self.frozen.add(self._is_frozen(pair))
        if is_frozen == 1:
            self.inspected |= {self._index, self._index + 1}
        elif pair.flow is not None:
            is_followed = pair.is_visible & stays_inside(pair.flow, 0)
            finders: dict[str, Callable[[Pair, np.ndarray], None]]
            finders = {"labels": self._find_in_labels, "depth": self._find_in_depth, "matte": self._find_in_matte}
            finders[self._clip.maps.kind](pair, is_followed)
        return {"frozen_maps": is_frozen}

    def findings(self) -> list[Finding]:
        """List the faults, the worst first."""
        spells = (spell for spell in self._spells if len(spell.frames) >= KINDS[spell.kind].min_frames)
        found = [spell.finding(self._clip.frame_rate, self._clip.num_frames) for spell in spells]
        return sorted(found, key=lambda finding: -(finding.spoiled or 0))[:_MAX_FINDINGS]

    def _cover(self, is_compared: np.ndarray, num_frames: int = 2) -> None:
        """Count the latest frames as inspected, if enough of their pixels were compared."""
        if is_compared.mean() >= _MIN_FOLLOWED_SHARE:
            self.inspected.update(range(self._index + 2 - num_frames, self._index + 2))

    def _note(self, kind: str, amount: float, mask: np.ndarray, label: str | None = None) -> None:
        frame, spell = self._index, self._latest.get((kind, label))
        if spell is None or frame - spell.frames[-1] > 1 + _MAX_PAUSE_SECONDS * self._clip.frame_rate:
            spell = self._latest[kind, label] = _Spell(kind, label)
            self._spells.append(spell)
        spell.add(frame, amount, mask)

    def _is_frozen(self, pair: Pair) -> float:
        """Compare the change of a map with that which the flow, or else the truth, calls for. NaN if they call for none."""
        first, second = pair.first, pair.second
        if pair.flow is not None:
            reference, values, later = first.values, first.values, second.values
            moved = warp(reference, pair.flow, cv2.INTER_NEAREST)
        else:
            assert first.truth is not None
            assert second.truth is not None
            reference, moved, values, later = first.truth, second.truth, first.like_truth, second.like_truth
        expected = self._distance(reference, moved)
        if expected.sum() <= _MIN_MOVED_SHARE * self._variation(reference):
            return math.nan
        # Each change is measured by its own map's variation, since depth and its truth may differ in unit.
        change, variation = self._distance(values, later).sum(), self._variation(values)
        if change * self._variation(reference) > _MAX_FROZEN_CHANGE * expected.sum() * variation:
            return 0
        self._note(FROZEN_MAP, 1, cv2.resize((expected > expected.mean()).view(np.uint8), first.values.shape[::-1]) > 0)
        return 1

    def _distance(self, first: np.ndarray, second: np.ndarray) -> np.ndarray:
        distance: np.ndarray = first != second if self._clip.maps.kind == "labels" else np.abs(first - second)
        return distance

    def _variation(self, values: np.ndarray) -> float:
        return float(self._distance(values[1:], values[:-1]).sum() + self._distance(values[:, 1:], values[:, :-1]).sum())

    def _find_in_labels(self, pair: Pair, is_followed: np.ndarray) -> None:
        assert pair.flow is not None
        maps = self._clip.maps
        assert isinstance(maps, LabelMaps)
        before, after = pair.first.values, warp(pair.second.values, pair.flow, cv2.INTER_NEAREST)
        self._cover(is_compared := is_followed & (before != IGNORED) & (after != IGNORED))
        changes = is_compared & (before != after)
        areas = count_classes(before) | count_classes(after)
        for class_, count in (count_classes(before[changes]) + count_classes(after[changes])).items():
            least = max(_MIN_CLASS_SHARE * areas[class_], _MIN_FRAME_SHARE * before.size)
            if count > least:
                mask = changes & (self._beyond_slack((before == class_).view(np.uint8), (after == class_).view(np.uint8)) != 0)
                if mask.sum() > least:
                    self._note(CLASS_FLICKER, min(1.0, float(mask.sum() / areas[class_])), mask, maps.name_of(class_))

    def _find_in_matte(self, pair: Pair, is_followed: np.ndarray) -> None:
        before, after = pair.first.values, pair.pulled_back(pair.second.values)
        self._cover(is_followed)
        mask = is_followed & (self._beyond_slack(before, after) > _MIN_ALPHA_CHANGE)
        area = max(float(before.sum()), float(after.sum()))
        if mask.sum() > max(_MIN_MATTE_SHARE * area, _MIN_FRAME_SHARE * before.size):
            self._note(MATTE_FLICKER, min(1.0, float(mask.sum() / area)), mask)

    def _find_in_depth(self, pair: Pair, is_followed: np.ndarray) -> None:
        """Things really come nearer, so only a change that is taken back in the next frame is flicker."""
        first, second = pair.first, pair.second
        assert pair.flow is not None
        assert first.is_sky is not None
        assert second.is_sky is not None
        assert isinstance(self._clip.maps, DepthMaps)
        is_zero_far = self._clip.maps.sky.mark == 0
        holes = ((each.values == 0) & ~(is_sky & is_zero_far) for each, is_sky in ((first, first.is_sky), (second, second.is_sky)))
        before, after = (np.where(hole, np.float32("nan"), each.values) for hole, each in zip(holes, (first, second), strict=True))
        known = first.values[::4, ::4][first.values[::4, ::4] != 0]
        extent = float(np.ptp(np.percentile(known, (2, 98)))) if known.size else 0
        change = (pair.pulled_back(after) - before) / (extent or math.inf)
        if not is_zero_far and (first.is_sky.any() or second.is_sky.any()):  # into sky, or out of it, is the whole range
            was_sky, is_sky = first.is_sky.view(np.uint8), warp(second.is_sky.view(np.uint8), pair.flow, cv2.INTER_NEAREST)
            has_value = (first.is_sky | (first.values != 0)) & (
                (is_sky > 0) | (warp(second.values, pair.flow, cv2.INTER_NEAREST) != 0)
            )
            leap = (is_sky.astype(np.float32) - was_sky) * self._beyond_slack(was_sky, is_sky)
            change = np.where(has_value & ((was_sky | is_sky) > 0), leap, change)
        change[~is_followed] = np.nan
        last, self._last_pair, last_change, self._last_change = self._last_pair, pair, self._last_change, change
        if last is None or last.second is not pair.first:
            return
        next_change = last.pulled_back(change)
        self._cover(np.isfinite(last_change + next_change), 3)
        swing = np.minimum(np.abs(last_change), np.abs(next_change)) * (last_change * next_change < 0)
        mask = swing > _MIN_DEPTH_CHANGE
        if mask.mean() > _MIN_DEPTH_AREA:
            self._note(DEPTH_FLICKER, float(swing[mask].mean()), mask)

    def _beyond_slack(self, before: np.ndarray, after: np.ndarray) -> np.ndarray:
        """Return how much of a map has come or gone, and is not explained by a slight shift."""
        square = np.ones((2 * self._slack + 1,) * 2, np.uint8)
        return np.maximum(cv2.subtract(after, cv2.dilate(before, square)), cv2.subtract(before, cv2.dilate(after, square))).clip(0)
