"""What one label map shows of the things that stand still."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import Component, nearest_filled
from vidgen.media.label_roles import OBJECTS, Role, classes_in, is_kind_of, roles_of, where_class, where_role
from vidgen.models.geometry.camera import CameraStep
from vidgen.models.geometry.cleaning import specks_on_the_hood
from vidgen.models.geometry.egomotion import Geometry
from vidgen.models.geometry.instances import sparse_components
from vidgen.streets.planning.detection import MAX_WIDTH_PX
from vidgen.streets.planning.world.fixture_detection import FixtureDetection
from vidgen.streets.planning.world.fronts import BARRIERS, HOUSES, PLANTS, Build
from vidgen.streets.planning.world.profiles import NUM_COLUMNS, Profile
from vidgen.types import SurfaceKind

_MIN_FIXTURE = 0.003
"""Frame widths. A speck with less area than a square of this side is not drawn."""
_MAX_FIXTURES = 200
_TRUNK = 0.028
"""Frame widths. A trunk is narrower than this, and higher."""


@dataclass(frozen=True)
class Observation:
    """A label map that waits in the look-ahead.

    Attributes:
        scenery: its surfaces, continued behind objects, trunks and paint; uint8, at a reduced size.
        has_paint: whether it has road markings.
    """

    step: CameraStep
    width_px: int
    scenery: np.ndarray
    profiles: dict[int, Profile]
    fixtures: list[FixtureDetection]
    has_paint: bool


class Legend:
    """What the classes of a label table are on the map; each mask of them is bool [256]."""

    def __init__(self, class_names: Sequence[str]) -> None:
        self.roles = roles_of(class_names)
        self.is_paint = is_kind_of(class_names, "lane marking")
        self.is_road = is_kind_of(class_names, "road") & (self.roles == Role.GROUND)
        self.is_raised = ~self.is_road & (self.roles == Role.GROUND)
        self.is_terrain = self.is_raised & is_kind_of(class_names, "terrain")
        self.is_scenery = ~np.isin(self.roles, OBJECTS) & ~self.is_paint
        kinds = {
            SurfaceKind.ASPHALT: self.is_road,
            SurfaceKind.GRASS: self.is_terrain,
            SurfaceKind.PAVING: self.is_raised,
            SurfaceKind.WALL: self.roles == Role.WALL,
            SurfaceKind.FOLIAGE: self.roles == Role.FOLIAGE,
            SurfaceKind.SKY: self.roles == Role.SKY,
        }
        self.kinds = np.select(list(kinds.values()), list(kinds), SurfaceKind.OBJECT).astype(np.int8)
        self._is_fixture = np.isin(self.roles, OBJECTS) & ~is_kind_of(class_names, "car", "person")
        is_barrier = is_kind_of(class_names, "wall", "fence")
        self._builds = {int(label): BARRIERS if is_barrier[label] else HOUSES for label in np.flatnonzero(self.roles == Role.WALL)}
        self._builds |= dict.fromkeys(np.flatnonzero(self.roles == Role.FOLIAGE).tolist(), PLANTS)

    def build_of(self, label: int) -> Build | None:
        """Return how a class stands; None if it is neither wall nor foliage."""
        return self._builds.get(label)

    def profile(self, labels: np.ndarray, label: int) -> Profile:
        """Measure a class of a label map."""
        return Profile.of(labels, self.roles, label, is_in_front=self.build_of(label) != HOUSES)

    def read(self, frame: Geometry) -> Observation:
        """Take from a frame what the map needs."""
        width, classes = frame.labels.shape[1], classes_in(frame.labels)
        ground = where_role(frame.roles, Role.GROUND)
        hidden = where_class(frame.labels, ~self.is_scenery)
        areas = []
        for label in classes:
            if self._is_fixture[label]:
                min_pixels = max(4, round((_MIN_FIXTURE * width) ** 2))
                areas += [(label, area) for area in sparse_components(frame.labels == label, min_pixels)]
            elif self.roles[label] == Role.FOLIAGE:
                for trunk in trunks_in(frame.labels == label, frame.camera.horizon, where_role(frame.roles, Role.POLE, Role.SIGN)):
                    hidden[trunk.window] |= trunk.mask
                    areas.append((label, trunk))
        largest = sorted(areas, key=lambda pair: -pair[1].mask.size)[:_MAX_FIXTURES]
        fixtures = [
            FixtureDetection.of(label, area, ground, is_post=bool(self.roles[label] != Role.SIGN)) for label, area in largest
        ]
        profiles = {
            label: _with_depth(self.profile(frame.labels, label), label, frame) for label in classes if self.build_of(label)
        }
        return Observation(
            frame.camera, width, self._behind(frame.labels, hidden), profiles, fixtures, bool(self.is_paint[classes].any())
        )

    def _behind(self, labels: np.ndarray, hidden: np.ndarray) -> np.ndarray:
        stride = -(-labels.shape[1] // MAX_WIDTH_PX)
        labels = labels[::stride, ::stride].copy()
        hidden = hidden[::stride, ::stride] | specks_on_the_hood(where_class(labels, self.is_raised))
        return np.full_like(labels, self.is_road.argmax()) if hidden.all() else nearest_filled(labels, known=~hidden)


def trunks_in(foliage: np.ndarray, horizon: float, posts: np.ndarray | None = None) -> list[Component]:
    """Find the tall and narrow parts of a mask that reach down to the ground. Label maps call trunks foliage.

    Args:
        posts: the mask of poles and signs. Foliage may go on behind them, so they make no part of it narrow.
    """
    side_px = max(3, round(_TRUNK * foliage.shape[1])) | 1
    possible = foliage if posts is None else foliage | posts
    narrow = cv2.morphologyEx(possible.view(np.uint8), cv2.MORPH_TOPHAT, np.ones((1, side_px), np.uint8)) & foliage
    tall = cv2.morphologyEx(narrow, cv2.MORPH_OPEN, np.ones((side_px, 1), np.uint8)).view(bool)
    return [area for area in sparse_components(tall) if area.box[3] > horizon * foliage.shape[1]]


def _with_depth(profile: Profile, label: int, frame: Geometry) -> Profile:
    """Put the feet of a class where a simulator's depth has them."""
    if frame.plane is None or label not in frame.stixels:
        return profile
    feet = frame.plane.horizon + cv2.resize(frame.stixels[label][None], (NUM_COLUMNS, 1))[0]
    return replace(profile, bottom=feet, ground=feet, cover=feet)
