"""Takes the frames of a video with their maps, and gives a row for each object and a finding for each of its changes."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import cv2
import numpy as np

from vidgen.evaluation.fault_log import heat_of_box
from vidgen.evaluation.inspection import Inspector
from vidgen.evaluation.kinds import KINDS, OBJECT_CHANGE
from vidgen.evaluation.objects.changes import MIN_AREA, NUM_LASTING, Change, find_changes
from vidgen.evaluation.objects.color_names import color_name
from vidgen.evaluation.objects.following import Follower
from vidgen.evaluation.objects.regions import find_regions
from vidgen.evaluation.objects.views import View, Viewer
from vidgen.evaluation.report import Crop, Finding, FollowedObject
from vidgen.evaluation.severity import severity_of, spoiled_share
from vidgen.media.imaging.motion import resized_flow

ENLARGEMENT = 2
"""Times the size of the inspection, at which objects are looked at."""
MAX_VIEWS = 240
"""Of an object, which are judged together. The later half is judged again with the next ones."""
CROPS_PER_LOOK = 4


class _Seen(NamedTuple):
    """What is kept of a change: the frames and the boxes [N,4] of its crops, of which the one at `middle` is the first new one."""

    change: Change
    frames: list[int]
    boxes: np.ndarray
    middle: int
    area: float


@dataclass
class _Object:
    label: str
    instance: int | None
    color: str
    first_frame: int
    last_frame: int = 0
    num_frames: int = 0
    views: list[View] = field(default_factory=list)
    changes: list[_Seen] = field(default_factory=list)

    def add(self, view: View) -> None:
        self.views.append(view)
        self.last_frame = int(view.frame)
        self.num_frames += 1
        if len(self.views) == MAX_VIEWS:
            self.judge(num_kept=MAX_VIEWS // 2)

    def judge(self, num_kept: int = 0) -> None:
        """Note the changes in its views, and keep some of those after the last change."""
        views = View.stack(self.views)
        changes = find_changes(views, is_instance=self.instance is not None)
        self.changes += [_seen(change, views) for change in changes]
        del self.views[: max([len(self.views) - num_kept, *(change.last for change in changes)])]


class ObjectMeter:
    """Follows the objects of a video along the flow, and within the shots and the bars, that its inspector finds.

    Args:
        rate: frames per second.
        names: of the classes of the label maps.
    """

    def __init__(self, inspector: Inspector, rate: float, names: Sequence[str]) -> None:
        self._inspector = inspector
        self._names = names
        width, height = inspector.tracker.size
        self._size = ENLARGEMENT * width, ENLARGEMENT * height
        self._follower = Follower(rate)
        self._viewer = Viewer()
        self._present: dict[int, _Object] = {}
        self._gone: dict[int, _Object] = {}

    def add(self, pixels: np.ndarray, instances: np.ndarray | None, classes: np.ndarray | None) -> None:
        """Take the frame that the inspector has just seen, uint8 [H,W,3], and its maps, which may have another resolution."""
        inspector = self._inspector
        if inspector.is_at_repeat:
            return
        if inspector.is_at_cut:
            self._follower.forget()
        flow = resized_flow(inspector.tracker.flow, self._size[::-1])
        regions = self._follower.step(find_regions(self._fitted(instances), self._fitted(classes), self._names), flow)
        picture = cv2.resize(inspector.letterbox.crop(pixels), self._size, interpolation=cv2.INTER_AREA)
        frame = len(inspector.times) - 1
        for number, view in self._viewer.step(frame, picture, flow, regions).items():
            if view.area >= MIN_AREA:
                if number not in self._present:
                    self._present[number] = _Object(regions[number].label, regions[number].instance, color_name(view.paint), frame)
                self._present[number].add(view)
        self._judge_those_gone()

    def finish(self) -> tuple[list[FollowedObject], list[Finding]]:
        """After the inspector's `finish`: the objects in the order in which they appear, and their changes."""
        self._follower.forget()
        self._judge_those_gone()
        times, is_unjudged = self._inspector.times, self._inspector.unjudged()
        objects = [one for _, one in sorted(self._gone.items())]
        rows, findings = [], []
        for identity, one in zip(self._ids(objects), objects, strict=True):
            own = [self._finding(identity, one, seen) for seen in one.changes if not is_unjudged[seen.frames[seen.middle]]]
            row = FollowedObject(
                id=identity,
                label=one.label,
                color=one.color,
                start=times[one.first_frame],
                end=times[one.last_frame + 1],
                num_frames=one.num_frames,
                changes=[finding.worst for finding in own],
            )
            rows.append(row)
            findings += own
        return rows, findings

    def _fitted(self, values: np.ndarray | None) -> np.ndarray | None:
        if values is None:
            return None
        return cv2.resize(
            self._inspector.letterbox.crop(values).astype(np.int32), self._size, interpolation=cv2.INTER_NEAREST_EXACT
        )

    def _judge_those_gone(self) -> None:
        for number in [number for number in self._present if number not in self._follower]:
            one = self._present.pop(number)
            if one.num_frames >= NUM_LASTING:
                one.judge()
                self._gone[number] = one

    def _ids(self, objects: Sequence[_Object]) -> list[int]:
        """Give objects their ids of the instance maps if those last, and free numbers otherwise."""
        given = [one.instance if self._follower.ids.is_stable else None for one in objects]
        free = iter(sorted(set(range(1, len(objects) + 1)).difference(given)))
        return [next(free) if identity is None else identity for identity in given]

    def _finding(self, identity: int, one: _Object, seen: _Seen) -> Finding:
        times, letterbox, kind = self._inspector.times, self._inspector.letterbox, KINDS[OBJECT_CHANGE]
        boxes = np.rint(seen.boxes * np.tile(letterbox.picture_size[::-1], 2) + letterbox.corners[:2] * 2).astype(int).tolist()
        crops = [Crop(frame=frame, time=times[frame], box=box) for frame, box in zip(seen.frames, boxes, strict=True)]
        before, now = crops[seen.middle - 1 : seen.middle + 1]
        colors = [] if seen.change.colors is None else [color_name(color) for color in seen.change.colors]
        spoiled = spoiled_share(one.num_frames / (len(times) - 1), seen.area, kind.strength(seen.change.amount))
        return Finding(
            kind=OBJECT_CHANGE,
            severity=severity_of(spoiled),
            spoiled=spoiled,
            start=times[before.frame + 1],
            end=times[now.frame + 1],
            worst=now.time,
            worst_frame=now.frame,
            num_frames=1,
            box=now.box,
            area=round(seen.area, 3),
            label=one.label,
            amount=round(seen.change.amount, 3),
            unit=kind.unit,
            heat=heat_of_box(now.box, letterbox.size),
            object_id=identity,
            colors=colors if len(set(colors)) == 2 else None,
            crops=crops,
        )


def _seen(change: Change, views: View) -> _Seen:
    def spread(first: int, last: int) -> list[int]:
        return np.unique(np.linspace(max(first, 0), min(last, len(views.frame) - 1), CROPS_PER_LOOK).round()).astype(int).tolist()

    old = spread(min(change.first, change.middle - CROPS_PER_LOOK), change.middle - 1)
    new = spread(change.middle, max(change.last, change.middle + CROPS_PER_LOOK - 1))
    boxes = views.box
    if change.strip is not None and (part := views.strips[change.middle, change.strip]).tolist() != boxes[change.middle].tolist():
        boxes = np.broadcast_to(part, boxes.shape)  # the strips of a row shift whenever a car joins it
    left, top, right, bottom = boxes[change.middle]
    area = min(views.area[change.middle], (right - left) * (bottom - top))
    return _Seen(change, views.frame[old + new].tolist(), boxes[old + new], len(old), float(area))
