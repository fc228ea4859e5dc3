"""Labels of stills and of videos.

In a video, the network sees every fourth frame. Such a key frame mixes its answer with that of the key frame before, moved along
the flow, and continues its objects. A frame in between mixes the two key frames around it, each by its nearness in time and by how
well the flow explains the colors. All of this happens on cells of 4 pixels; then each frame draws its own outlines.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from vidgen.errors import InputError
from vidgen.labeling.street.classes import EGO_VEHICLE, KNOWN
from vidgen.labeling.street.labels import StreetLabels
from vidgen.labeling.street.motion import View, chained, moved_numbers
from vidgen.labeling.street.network import StreetNetwork
from vidgen.labeling.street.objects import Objects, ObjectTracker
from vidgen.labeling.street.outlines import outlined
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.motion import warp

KEY_INTERVAL = 4
"""Frames from one key frame to the next."""
_MEMORY = 0.4
"""Share of the previous key frame in the next, where the flow is trusted."""
_LEAST_MEAN_TRUST = 0.55
"""Below this the flow has failed, as at a cut or in a time lapse, and the frames on both sides are key frames."""
_LEAST_TRUST = 0.01
"""Where neither key frame is trusted, the nearer one counts more."""
_LEAST_SHARE = 1e-12


@dataclass(frozen=True, eq=False)
class _Key:
    """A key frame, with the shares of the classes [h,w,C] and the reach of objects [h,w,4] in its cells."""

    view: View
    shares: np.ndarray
    reach: np.ndarray
    objects: Objects


class StreetLabeler:
    """Labels images of streets, uint8 [H,W,3], of any size. It keeps nothing between calls.

    Args:
        network: a `StreetNetwork`; by default with the head that comes with vidgen.

    Raises:
        CheckpointError: DINOv2 or ResNet-18 is not on this machine, and cannot be downloaded.
    """

    def __init__(self, network: Callable[[np.ndarray], tuple[np.ndarray, np.ndarray]] | None = None) -> None:
        self._network = network or StreetNetwork()

    def still(self, image: np.ndarray) -> StreetLabels:
        """The labels of one image.

        Raises:
            InputError: it is not uint8 [H,W,3].
        """
        return next(self.video([image]))

    def video(
        self, images: Iterable[np.ndarray], fixed: np.ndarray | None = None, *, first_number: int = 1
    ) -> Iterator[StreetLabels]:
        """The labels of consecutive frames, steady over time; an object keeps its number. Reads at most four frames ahead.

        Args:
            fixed: bool [H,W], from `find_fixed`. This, and nothing else, is then `ego vehicle` in every frame.
            first_number: of the first object, 1..999.

        Raises:
            InputError: a frame is not uint8 [H,W,3], or its size differs from that of the first or of `fixed`.
        """
        for labels in self._labels(map(View.of, _checked(images, fixed)), fixed, ObjectTracker(first_number)):
            yield labels if fixed is None else labels.with_fixed(fixed)

    def _labels(self, views: Iterable[View], fixed: np.ndarray | None, tracker: ObjectTracker) -> Iterator[StreetLabels]:
        key = None
        for run, flows in _runs(views):
            earlier, flows_back = key if flows else None, chained(flows)
            key = self._key(run[-1], fixed, tracker, (earlier, flows_back[-1]) if earlier else None)
            if earlier:
                yield from _between(earlier, run[:-1], flows_back[:-1], key)
            yield outlined(key.view.image, key.shares, key.objects)

    def _key(self, view: View, fixed: np.ndarray | None, tracker: ObjectTracker, past: tuple[_Key, np.ndarray] | None) -> _Key:
        """A key frame; `past` is the one before, and the flow into it."""
        shares, reach = self._network(view.work)
        if fixed is not None:
            shares = _without_ego(shares, ~resize_labels(fixed, (shares.shape[0], shares.shape[1])))
        if past is None:
            return _Key(view, shares, reach, tracker(shares, reach))
        earlier, flow = past
        memory = _MEMORY * view.trust(earlier.view, flow)[..., None]
        shares += memory * (warp(earlier.shares, flow) - shares)
        reach += memory * (warp(earlier.reach, flow) - reach)
        return _Key(view, shares, reach, tracker(shares, reach, moved_numbers(tracker.places, flow)))


def _without_ego(shares: np.ndarray, where: np.ndarray) -> np.ndarray:
    """Shares [h,w,C] in which the other classes take the place of `ego vehicle` in a mask, bool [h,w]."""
    shares = shares + _LEAST_SHARE
    shares[where, KNOWN.index(EGO_VEHICLE)] = 0
    normalized: np.ndarray = shares / shares.sum(axis=2, keepdims=True)
    return normalized


def _checked(images: Iterable[np.ndarray], fixed: np.ndarray | None) -> Iterator[np.ndarray]:
    size = None if fixed is None else fixed.shape
    for index, image in enumerate(images):
        if image.dtype != np.uint8 or image.ndim != 3 or image.shape[2] != 3 or not image.size:
            raise InputError(f"frame {index}: is {image.dtype} {list(image.shape)}; expected uint8 [height, width, 3]")
        size = size or image.shape[:2]
        if image.shape[:2] != size:
            raise InputError(f"frame {index}: is {image.shape[1]}x{image.shape[0]}; expected {size[1]}x{size[0]}")
        yield image.copy()  # it is kept for some frames, and a reader may fill the same array again


def _runs(views: Iterable[View]) -> Iterator[tuple[list[View], list[np.ndarray]]]:
    """The frames up to and with each key frame, and the flow of each into the frame before; no flows where nothing is followed."""
    run: list[View] = []
    flows: list[np.ndarray] = []
    previous = None
    for view in views:
        flow = None if previous is None else _trusted_flow(view, previous)
        previous = view
        if flow is not None:
            run.append(view)
            flows.append(flow)
        if run and (flow is None or len(run) == KEY_INTERVAL):
            yield run, flows
            run, flows = [], []
        if flow is None:
            yield [view], []
    if run:
        yield run, flows


def _trusted_flow(view: View, previous: View) -> np.ndarray | None:
    flow = view.flow_into(previous)
    return flow if view.trust(previous, flow).mean() > _LEAST_MEAN_TRUST else None


def _between(earlier: _Key, views: list[View], flows_back: list[np.ndarray], later: _Key) -> Iterator[StreetLabels]:
    """The labels of the frames between two key frames; `flows_back` lead from each into the earlier one."""
    backward = [later.view, *views[::-1]]
    flows_ahead = chained([view.flow_into(following) for following, view in pairwise(backward)])[::-1]
    classes = earlier.objects.classes | later.objects.classes
    for step, (view, back, ahead) in enumerate(zip(views, flows_back, flows_ahead, strict=True), 1):
        time = step / (len(views) + 1)
        weight_earlier = (1 - time) * (view.trust(earlier.view, back) + _LEAST_TRUST)
        weight_later = time * (view.trust(later.view, ahead) + _LEAST_TRUST)
        share_later = (weight_later / (weight_earlier + weight_later))[..., None]
        shares = (1 - share_later) * warp(earlier.shares, back) + share_later * warp(later.shares, ahead)
        before, after = moved_numbers(earlier.objects.numbers, back), moved_numbers(later.objects.numbers, ahead)
        # An object that goes on has the outline of the likelier key frame; one that was divided or joined changes at once.
        goes_on = np.isin(before, list(later.objects.classes)) & np.isin(after, list(earlier.objects.classes))
        takes_later = np.where(goes_on, share_later[..., 0] > 0.5, time > 0.5)
        numbers = np.where((before == 0) | (takes_later & (after > 0)), after, before)
        yield outlined(view.image, shares, Objects(numbers, classes))
