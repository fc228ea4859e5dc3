"""Where each pixel of the scenery lies: on which surface, how far away, and where it was a frame ago. It needs no texture."""

import functools
from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np

from vidgen.media.imaging.areas import box_of
from vidgen.media.label_roles import Role, where_class, where_role
from vidgen.models.geometry.cleaning import specks_on_the_hood
from vidgen.models.geometry.coordinates import grid
from vidgen.streets.drawing.layers import Window
from vidgen.streets.planning.plan import Plan
from vidgen.streets.planning.world.legend import Legend
from vidgen.streets.planning.world.stretches import Stretch
from vidgen.streets.planning.world.survey import World
from vidgen.streets.planning.world.view import FAR_M

MAX_DISTANCE_M = 200.0
HOOD_M = 1.5
_BANK_M = 5.0
"""Terrain that rises above the horizon is taken to end this high above the camera."""
_FORESHORTENING = 5.0
"""Learned texels of the ground are this many times as long as wide, or they would alias a few meters ahead."""


class SceneryGeometry:
    """That of one plan.

    Attributes:
        frame: the plan's, with its surfaces continued behind objects, trunks and paint.
        ground_rows: from the first that shows the ground; all if none does.
    """

    def __init__(self, plan: Plan, legend: Legend) -> None:
        self._world, given = plan.world, plan.geometry.labels
        self._kinds = legend.kinds
        self._is_terrain = legend.is_terrain
        hidden = where_class(given, ~legend.is_scenery) | specks_on_the_hood(where_class(given, legend.is_raised))
        for fixture in plan.world.fixtures:
            hidden[fixture.area.window] |= fixture.area.mask
        behind = cv2.resize(plan.world.scenery.decode(), given.shape[::-1], interpolation=cv2.INTER_NEAREST)
        labels = cv2.copyTo(behind, hidden.view(np.uint8), given.copy())
        self.frame = replace(plan.geometry, labels=labels, roles=cv2.LUT(labels, legend.roles))
        self.ground_rows = slice(int(where_role(self.frame.roles, Role.GROUND).any(axis=1).argmax()), len(labels))

    @functools.cached_property
    def stretches(self) -> list[tuple[Stretch, np.ndarray]]:
        """Each stretch of the ground with its mask, bool [H,W]."""
        rest, stretches = where_role(self.frame.roles, Role.GROUND), []
        positions = grid(*rest.shape)
        for stretch in self._world.stretches[:0:-1]:
            by_x, by_y, offset = stretch.from_frame(self._world.view)[1].tolist()
            beyond = rest & (by_x * positions[0, :, 0] > -offset - by_y * positions[:, :1, 1])
            stretches.append((stretch, beyond))
            rest = rest & ~beyond
        return [*stretches, (self._world.stretches[0], rest)]

    @functools.cached_property
    def depth_m(self) -> np.ndarray:
        """The depth along the camera's axis, float32 [H,W], up to `MAX_DISTANCE_M`."""
        depth_m = 1 / np.maximum(self._rasterize(self.frame.labels.shape)[..., 2], 1 / MAX_DISTANCE_M)
        depth_m[where_role(self.frame.roles, Role.HOOD)] = HOOD_M
        terrain = where_class(self.frame.labels, self._is_terrain)
        return np.minimum(depth_m, self._crests_m(terrain), out=depth_m, where=terrain)

    def _crests_m(self, terrain: np.ndarray) -> np.ndarray:
        """Return the depth at which terrain ends in each column. A bank that rises steeply is near, and a low hill is far."""
        pinhole, width = self._world.view.pinhole, terrain.shape[1]
        rise = terrain[: max(0, int(pinhole.horizon * width))].sum(axis=0) / (width * pinhole.focal_length)
        return _BANK_M / np.maximum(rise, _BANK_M / MAX_DISTANCE_M)

    @functools.cached_property
    def coordinates(self) -> np.ndarray:
        """Meters across and along its surface, and 1, each over the depth: float32 [H/2,W/2,3], and 0 in the sky."""
        return self._rasterize(self.frame.labels[::2, ::2].shape)

    def surfaces(self, shown: np.ndarray) -> np.ndarray:
        """Return those of a `Condition` at half the size, float32 [h,w,3], given the classes that the frame shows."""
        across, along, nearness = cv2.split(self.coordinates)
        depth_m = 1 / np.maximum(nearness, 1 / FAR_M)
        along[self.frame.roles[::2, ::2] == Role.GROUND.value] /= _FORESHORTENING
        return cv2.merge([across * depth_m, along * depth_m, self._kinds.take(shown[::2, ::2]).astype(np.float32)])

    def flow(self) -> np.ndarray:
        """Return the pixels into the previous frame, float32 [H,W,2]."""
        height, width = self.frame.labels.shape
        nearness = np.maximum(cv2.extractChannel(self.coordinates, 2), 0)
        flow = width * motion_of(grid(*nearness.shape), nearness, self._world)
        flow[self.frame.roles[::2, ::2] == Role.HOOD.value] = 0
        return cv2.resize(flow, (width, height))

    def _rasterize(self, size: tuple[int, ...]) -> np.ndarray:
        coordinates = np.zeros((*size, 3), np.float32)
        positions = cv2.merge([grid(*size), np.ones(size, np.float32)])  # OpenCV is fastest with a square matrix
        for from_frame, window, mask in self._planes(stride=1 if size == self.frame.labels.shape else 2):
            cv2.copyTo(cv2.transform(positions[window], from_frame), mask.view(np.uint8), coordinates[window])
        return coordinates

    def _planes(self, stride: int) -> Iterator[tuple[np.ndarray, Window, np.ndarray]]:
        view, some = self._world.view, np.s_[::stride, ::stride]
        for stretch, whole_mask in self.stretches:
            mask = np.ascontiguousarray(whole_mask[some])
            if window := box_of(mask):
                yield stretch.from_frame(view), window, mask[window]
        for label, panels in self._world.panels.items():
            mask = self.frame.labels[some] == label
            for panel in panels:
                if panel.area is not None:
                    rows, columns = panel.area.window
                    own = panel.area.mask[-rows.start % stride :: stride, -columns.start % stride :: stride]
                    if own.size:
                        yield panel.wall.from_frame(view), (_strided(rows, stride), _strided(columns, stride)), own
                elif panel.opacity > 0.5 and (window := window_in(mask, _strided(panel.columns, stride))):
                    yield panel.wall.from_frame(view), window, mask[window]


def _strided(span: slice, stride: int) -> slice:
    """Return where some rows or columns lie in a map that has only every so many."""
    return slice(-(-span.start // stride), -(-span.stop // stride))


def window_in(mask: np.ndarray, columns: slice) -> Window | None:
    """Return the box of a mask within some columns; None if it has nothing there."""
    left, top, width, height = cv2.boundingRect(mask[:, columns].view(np.uint8))
    return np.s_[top : top + height, columns.start + left : columns.start + left + width] if height else None


def motion_of(positions: np.ndarray, nearness: np.ndarray, world: World) -> np.ndarray:
    """Return the frame widths from positions [h,w,2] to where they were, given 1 / depth as float32 [h,w]."""
    before = cv2.perspectiveTransform(cv2.merge([positions, nearness]), world.into_previous)
    return (before - positions).clip(-1, 1)
