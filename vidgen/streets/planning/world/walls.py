"""The walls of one class on the map: houses, fences or trees.

One ray for each column finds the wall that it shows. Where the labels need one and the ray finds none, a neighbor grows or a new
one is built. A wall never moves. If it turns out to stand in the wrong place, it fades out, and its columns are built anew.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component
from vidgen.models.geometry.pinhole import NEAR_M
from vidgen.streets.planning.world.fronts import HOUSES, Build, Front, costs_at, fit_fronts, runs_of
from vidgen.streets.planning.world.profiles import DEPTHS_M, NUM_COLUMNS, Sights, depth_costs, heights_at, robust
from vidgen.streets.planning.world.view import FAR_M, View

LOT_M = 12.0
"""The width of a house."""
FADE_S = 0.6
"""Whatever must change on the map takes this long."""
REVIEW_S = 0.3
"""The map is compared with the labels this often."""
MEMORY_S = 3.0
_MAX_REGRET = 1.0
"""By how much a wall's cost for a column may rise, against that of the best depth."""
_PLAIN_VIEW_M = 45.0
"""A house that is farther is replaced more readily, while that hardly shows, and a nearer one less."""
_OUTGROWN = 0.25
"""The logarithm of how much higher than a house its labels may reach."""
_NONE = -1


@dataclass(frozen=True)
class Wall:
    """A part of a front.

    Attributes:
        extent_m: where it begins and ends along the front.
        height_m: as far as it is known; one that `is_cut_off` by the frame or by trees may be higher.
        clearance_m, slant: how far before its front the camera stood when it was built, and how many times that to its right.
    """

    identity: int
    label: int
    front: Front
    extent_m: tuple[float, float]
    height_m: float
    is_cut_off: bool
    clearance_m: float
    slant: float

    @property
    def ends_m(self) -> np.ndarray:
        """The places [2,2] of its ends."""
        return self.front.origin_m + np.outer(self.extent_m, self.front.direction)

    def from_frame(self, view: View) -> np.ndarray:
        """Return the matrix from a position to (meters along its front, meters down from its foot, 1) over the depth."""
        (x, z), (normal_x, normal_z) = self.front.origin_m.tolist(), self.front.normal.tolist()
        return cv2.invert(view.matrix @ [[normal_z, 0, x], [0, 1, 0], [-normal_x, 0, z], [0, 0, 1]])[1]


@dataclass(frozen=True)
class Panel:
    """The columns of a frame that show a wall, and its mean depth in them.

    Attributes:
        area: its own pixels, if they are known. Otherwise it has all pixels of its class in its columns.
    """

    wall: Wall
    columns: slice
    depth_m: float
    opacity: float = 1.0
    area: Component | None = None


@dataclass
class _Entry:
    """A wall with its history."""

    wall: Wall
    seen_s: float
    first_regret: float | None = None
    doubt: float = 0.0


class Walls:
    """Those of one class in one shot."""

    def __init__(self, label: int, build: Build, identities: Iterator[int]) -> None:
        self._label = label
        self._build = build
        self._identities = identities
        self._standing: list[_Entry] = []
        self._fading: list[_Entry] = []
        self._time_s = 0.0
        self._reviewed_s = -np.inf

    def step(self, is_needed: np.ndarray, sights: Sights, road_heading: float, time_s: float) -> list[Panel]:
        """Cover the columns of a frame, bool [W]. Returns its panels from far to near, and then those that fade out."""
        view, _ = sights[0]
        x = (np.arange(len(is_needed)) + 0.5) / len(is_needed)
        self._time_s = time_s
        self._standing = [entry for entry in self._standing if time_s - entry.seen_s < MEMORY_S]
        if time_s - self._reviewed_s >= REVIEW_S and self._standing:
            self._review(sights, x, is_needed)
        self._fading = [entry for entry in self._fading if time_s - entry.seen_s < FADE_S]

        hits, depths_m = _cast(self._standing, view, x)
        for is_open, start, stop in runs_of(is_needed & (hits == _NONE)):
            if is_open:  # what comes into view between two walls is rather the farther one
                beside = [column for column in (start - 1, stop) if 0 <= column < len(x) and hits[column] != _NONE]
                neighbors = [self._standing[hits[column]].wall.front for column in sorted(beside, key=depths_m.item)[::-1]]
                for front, ends in fit_fronts((start / len(x), stop / len(x)), sights, self._build, road_heading, neighbors):
                    self._build_on(front, ends, sights)

        panels = []
        for entry, panel in _panels_of(self._standing, view, x, is_needed):
            entry.seen_s = time_s
            panels.append(panel)
        for entry, panel in _panels_of(self._fading, view, x, is_needed):
            panels.append(replace(panel, opacity=1 - (time_s - entry.seen_s) / FADE_S))
        return panels

    def _build_on(self, front: Front, ends: np.ndarray, sights: Sights) -> None:
        """Extend the walls of a front over some columns. Houses are divided into lots."""
        start_m, stop_m = front.intersect(sights[0][0], ends)[1]
        lots = range(_lot_at(start_m + 1e-6), _lot_at(stop_m - 1e-6) + 1) if self._build == HOUSES else (None,)
        for lot in lots:
            extent_m = (start_m, stop_m) if lot is None else (max(start_m, lot * LOT_M), min(stop_m, (lot + 1) * LOT_M))
            for entry in self._standing:
                if entry.wall.front is front and lot in (None, _lot_at(sum(entry.wall.extent_m) / 2)):
                    both_m = extent_m + entry.wall.extent_m
                    entry.wall = replace(entry.wall, extent_m=(min(both_m), max(both_m)))
                    break
            else:
                self._standing.append(_Entry(self._new_wall(front, extent_m, sights), self._time_s))

    def _new_wall(self, front: Front, extent_m: tuple[float, float], sights: Sights) -> Wall:
        view, profile = sights[0]
        places_m = front.origin_m + np.outer(np.linspace(*extent_m, 12)[1:-1], front.direction)
        positions, depths_m = view.project(np.insert(places_m, 1, view.eye_m[1], axis=1))
        seen = profile.at(positions[:, 0])
        heights_m = heights_at(positions[:, 0], depths_m, view, profile)[seen.is_shown]
        is_measured = len(heights_m) and np.ptp(positions[:, 0]) > 1 / NUM_COLUMNS
        height_m = float(np.quantile(heights_m, 0.8)) if is_measured else self._build.usual_height_m
        to_camera_m = view.place_m - places_m.mean(axis=0)
        clearance_m = max(float(-to_camera_m @ front.normal), NEAR_M)
        slant = float(to_camera_m @ front.direction) / clearance_m
        is_cut_off = bool(seen.is_skyline.mean() < 0.5)
        return Wall(next(self._identities), self._label, front, extent_m, height_m, is_cut_off, clearance_m, slant)

    def _review(self, sights: Sights, all_x: np.ndarray, is_needed: np.ndarray) -> None:
        """Let the walls fade out whose place has become much less likely than it was."""
        view, profile = sights[0]
        self._reviewed_s = self._time_s
        x = all_x[:: 1 + len(all_x) // (2 * NUM_COLUMNS)]
        hits, depths_m = _cast(self._standing, view, x)
        costs = depth_costs(x, sights, self._build.usual_height_m)
        regrets = costs_at(costs, depths_m) - costs.min(axis=1)
        too_near = np.log2(DEPTHS_M[costs.argmin(axis=1)] / depths_m).clip(min=0)  # the camera would drive into it
        regrets += np.square(too_near) * regrets.clip(max=1)
        heights_m = np.where(profile.at(x).is_shown, heights_at(x, depths_m, view, profile), NEAR_M)
        for hit in np.unique(hits[hits != _NONE]):
            entry, is_own = self._standing[hit], hits == hit
            regret, readiness = float(regrets[is_own].mean()), 1.0
            if self._build == HOUSES:
                regret += robust(np.log(heights_m[is_own] / entry.wall.height_m).clip(min=0) / _OUTGROWN).mean()
                readiness = np.clip(depths_m[is_own].mean() / _PLAIN_VIEW_M, 0.5, 2)
            entry.first_regret = min(regret, _MAX_REGRET) if entry.first_regret is None else entry.first_regret
            entry.doubt = (entry.doubt + readiness * (regret - entry.first_regret)) / 2
        for entry, panel in _panels_of(self._standing, view, all_x, is_needed):
            if entry.doubt > _MAX_REGRET:
                _, shown_m = entry.wall.front.intersect(view, np.array([panel.columns.start, panel.columns.stop]) / len(all_x))
                shown = replace(entry.wall, extent_m=tuple(shown_m.clip(*entry.wall.extent_m)))
                self._fading.append(_Entry(shown, entry.seen_s))
        self._standing = [entry for entry in self._standing if entry.doubt <= _MAX_REGRET]


def _lot_at(along_m: float) -> int:
    return int(along_m // LOT_M)


def _cast(entries: list[_Entry], view: View, x: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Find the nearest wall in some columns, or `_NONE`, and its depth."""
    if not entries:
        return np.full(len(x), _NONE), np.full(len(x), FAR_M)
    depths_m, along_m = Front.stack([entry.wall.front for entry in entries]).intersect(view, x)
    starts_m, stops_m = np.array([entry.wall.extent_m for entry in entries]).T[..., None]
    is_hit = (along_m >= starts_m) & (along_m <= stops_m) & (depths_m > NEAR_M) & (depths_m < 2 * FAR_M)
    depths_m[~is_hit] = 2 * FAR_M
    return np.where(is_hit.any(axis=0), depths_m.argmin(axis=0), _NONE), depths_m.min(axis=0)


def _panels_of(entries: list[_Entry], view: View, x: np.ndarray, is_needed: np.ndarray) -> list[tuple[_Entry, Panel]]:
    if not entries:
        return []
    hits, depths_m = _cast(entries, view, x)
    shown = [
        (entries[hit], Panel(entries[hit].wall, slice(start, stop), float(depths_m[start:stop].mean())))
        for hit, start, stop in runs_of(hits)
        if hit != _NONE and is_needed[start:stop].any()
    ]
    return sorted(shown, key=lambda pair: -pair[1].depth_m)
