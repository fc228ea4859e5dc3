"""Keeps rooflines and crowns on their walls, where each label map would cut them out anew.

How often each spot has been sky, and how often foliage, is carried from frame to frame on the plane of the nearest wall. A spot is
drawn as what it has mostly been, but never far from what its own labels say.
"""

from dataclasses import replace

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.masks import blurred
from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_roles import NO_CLASS, Role, where_class, where_role
from vidgen.models.geometry.clock import STEADYING_S, retention
from vidgen.models.geometry.coordinates import grid, sample
from vidgen.models.geometry.egomotion import Geometry
from vidgen.streets.planning.world.survey import World

_MIN_DISPUTE = 0.05
"""The past disputes the labels where it changes the share of sky or foliage by this much."""
_REACH = 0.01
"""The skyline stays within this many frame widths of that of the labels."""
_WIDTH_PX = 256
_BLUR_PX = 0.6
"""The shares are kept on a map of that width, and blurred by this deviation."""
_BORDERS = {Role.FOLIAGE: (Role.WALL,), Role.SKY: (Role.WALL, Role.FOLIAGE)}
"""The roles whose shares are kept, each with those that may take its place. The later one prevails."""


class Skyline:
    """The borders of the sky and of crowns in one shot."""

    def __init__(self, roles: np.ndarray, interval_s: float) -> None:
        self._roles = roles
        self._kept = retention(interval_s, STEADYING_S)
        self._shares: np.ndarray | None = None

    def step(self, frame: Geometry, world: World) -> RunLengths | None:
        """Return the corrections to the labels of the next frame; see `World`."""
        height, width = frame.labels.shape
        scenery = world.scenery.decode()
        size = _WIDTH_PX, max(1, round(_WIDTH_PX * height / width))
        masks = cv2.merge([where_class(scenery, self._roles == role).astype(np.float32) for role in _BORDERS])
        seen = blurred(cv2.resize(masks, size, interpolation=cv2.INTER_AREA), _BLUR_PX)
        before, self._shares = self._shares, seen
        if before is None:
            return None
        nearness = _nearness(cv2.resize(scenery, size, interpolation=cv2.INTER_NEAREST), world, width)
        earlier = cv2.perspectiveTransform(cv2.merge([grid(*nearness.shape), nearness]), world.into_previous)
        was_in_frame = cv2.inRange(earlier, (0, 0), (1, height / width)) > 0
        self._shares = seen + self._kept * cv2.merge([was_in_frame.astype(np.float32)] * len(_BORDERS)) * (
            sample(before, earlier) - seen
        )

        corrections = np.full_like(frame.labels, NO_CLASS)
        for role, share, own_share in zip(_BORDERS, cv2.split(self._shares), cv2.split(seen), strict=True):
            _correct(corrections, frame, role, share, own_share)
        return RunLengths(corrections)


def _correct(corrections: np.ndarray, frame: Geometry, role: Role, share: np.ndarray, own_share: np.ndarray) -> None:
    """Move the border of a role to where its share is a half. Where the past agrees with the labels, they keep all their detail."""
    height, width = frame.labels.shape
    is_disputed = cv2.dilate(cv2.absdiff(share, own_share), np.ones((3, 3), np.uint8)) > _MIN_DISPUTE
    is_disputed = resize_labels(is_disputed.view(np.uint8), (height, width)).view(bool)
    if (window := box_of(is_disputed)) is None:
        return
    prevails = cv2.resize(share, (width, height))[window] > 0.5
    square = np.ones((1 + 2 * round(_REACH * width),) * 2, np.uint8)
    inside, outside = where_role(frame.roles[window], role), where_role(frame.roles[window], *_BORDERS[role])
    for wrong, source in ((outside & prevails, inside), (inside & ~prevails, outside)):
        beside = cv2.dilate((frame.labels[window] + 1) * source, square)  # 0 stands for no class within reach
        cv2.copyTo(beside - 1, beside * (wrong & is_disputed[window]), corrections[window])


def with_steady_skyline(frame: Geometry, world: World, roles: np.ndarray) -> Geometry:
    """Correct the labels of a frame that will be drawn. Footage has its own skyline, and keeps its labels."""
    if world.skyline is None:
        return frame
    corrections = world.skyline.decode()
    labels = cv2.copyTo(corrections, (corrections != NO_CLASS).view(np.uint8), frame.labels.copy())
    return replace(frame, labels=labels, roles=cv2.LUT(labels, roles))


def _nearness(scenery: np.ndarray, world: World, width_px: int) -> np.ndarray:
    """Return 1 / depth of the walls of a small label map. A border moves with its nearer side, so that side is widened."""
    nearness, x = np.zeros(scenery.shape, np.float32), grid(*scenery.shape)[0, :, 0]
    for label, panels in world.panels.items():
        by_column = np.zeros_like(x)
        for panel in panels[::-1]:
            columns = slice(*x.searchsorted([panel.columns.start / width_px, panel.columns.stop / width_px]))
            by_column[columns] = 1 / panel.wall.front.intersect(world.view, x[columns])[0]
        np.copyto(nearness, by_column, where=scenery == label)
    return cv2.dilate(nearness, np.ones((1 + 4 * round(_REACH * _WIDTH_PX),) * 2, np.uint8))
