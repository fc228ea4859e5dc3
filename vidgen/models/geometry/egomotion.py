"""The motion of a car's camera, and coarse depth, from label maps alone.

For each map, `depth` finds the horizon and the feet of upright things, `odometry` fits the camera's step to the outlines, and what
moved faster or slower than expected corrects the depth. A step that explains too little is a cut.
"""

import functools
from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.media.imaging.conditions import resize_labels
from vidgen.media.imaging.cuts import CutRule
from vidgen.media.imaging.run_lengths import RunLengths
from vidgen.media.label_roles import OBJECTS, Role, has_geometry, roles_of, where_role
from vidgen.models.geometry.camera import CameraStep
from vidgen.models.geometry.chamfer import OutlineMatch, Outlines
from vidgen.models.geometry.cleaning import cleaned
from vidgen.models.geometry.clock import DEFAULT_FPS, retention
from vidgen.models.geometry.coordinates import grid, sample
from vidgen.models.geometry.depth import Stixels, disparity_of, stixels_of, vanishing_point
from vidgen.models.geometry.measured_depth import GroundPlane, fit_ground, measure_stixels
from vidgen.models.geometry.odometry import Odometry

_FITTING_WIDTH_PX = 320
"""Motion is fitted at this width; poles are still a pixel or two wide."""
_HORIZON_MEMORY_S = 2.93
"""The vanishing point is the mean of those of all maps, and later of about this time."""
_CUT = CutRule(min_change=0.16, suddenness=4.0)
"""For the share of the scenery that the camera's step fails to explain. The usual one is that of the last frame."""
_FIRST_MISMATCH = 0.06
"""Stands in for that of the last frame when a shot begins."""
_MISMATCH_STRIDE_PX = 4


@dataclass(frozen=True)
class Geometry:
    """What a label map and those before it say about a frame.

    Attributes:
        labels: uint8 [H,W], without unlabeled pixels.
        roles: uint8 [H,W].
        stixels: at a reduced size, [w].
        is_cut: whether a shot begins here.
        plane: the ground in meters, if a simulator's depth shows it.
    """

    camera: CameraStep
    labels: np.ndarray
    roles: np.ndarray
    stixels: Stixels
    is_cut: bool
    plane: GroundPlane | None = None

    @property
    def static(self) -> np.ndarray:
        """Where things move only with the camera, bool [H,W]."""
        return self.roles <= Role.SKY

    @functools.cached_property
    def objects(self) -> np.ndarray:
        """Where poles, signs and traffic are, bool [H,W]."""
        is_object = np.isin(np.arange(256), OBJECTS)
        return cv2.LUT(self.roles, is_object.view(np.uint8)).view(bool)

    @functools.cached_property
    def disparity(self) -> np.ndarray:
        """That of each pixel at the reduced size, float32 [h,w]."""
        return disparity_of(_reduced(self.labels), _reduced(self.roles), self.stixels, self.camera.horizon)

    @functools.cached_property
    def flow(self) -> np.ndarray:
        """Into the previous frame, as if all things stood still: float32 [H,W,2], pixels."""
        height, width = self.labels.shape
        positions = grid(*self.disparity.shape)
        flow_px = width * (self.camera.previous(positions, self.disparity) - positions)
        return cv2.resize(flow_px.astype(np.float32), (width, height))


class PackedGeometry:
    """A `Geometry` that takes little memory, while it waits in the look-ahead."""

    def __init__(self, geometry: Geometry) -> None:
        self.camera, self.is_cut, self.plane = geometry.camera, geometry.is_cut, geometry.plane
        self._labels, self._roles = RunLengths(geometry.labels), RunLengths(geometry.roles)
        self._rest = replace(geometry, labels=np.empty(0), roles=np.empty(0))

    def unpack(self) -> Geometry:
        """Return it with its maps."""
        return replace(self._rest, labels=self._labels.decode(), roles=self._roles.decode())


class EgoMotion:
    """Follows the camera through the label maps of one video, in constant memory.

    Args:
        roles: see `roles_of`.
        fps: label maps a second.
        is_centered: whether the car heads for the frame's middle column, wherever the road leads. That gives the truer flow, but
            networks that read the camera's flow have learned from the other.
        is_hilly: the classes of ground that may rise above the horizon, bool [256].
    """

    def __init__(
        self, roles: np.ndarray, fps: float = DEFAULT_FPS, *, is_centered: bool = False, is_hilly: np.ndarray | None = None
    ) -> None:
        self._level_roles = roles if is_hilly is None else np.where(is_hilly, np.uint8(Role.FOLIAGE), roles)
        self._is_centered = is_centered
        self._roles = roles
        self._interval_s = 1 / float(fps)
        self._start_shot()

    def _start_shot(self) -> None:
        self._outlines: Outlines | None = None
        self._camera = CameraStep(np.zeros(2))
        self._odometry = Odometry(self._interval_s)
        self._plane: GroundPlane | None = None
        self._num_frames = 0
        self._mismatch = _FIRST_MISMATCH

    @classmethod
    def of(cls, class_names: Sequence[str]) -> EgoMotion | None:
        """One for a label table; None if that does not describe streets."""
        return cls(roles_of(class_names)) if has_geometry(class_names) else None

    def step(self, labels: np.ndarray, depth_m: np.ndarray | None = None) -> Geometry:
        """The geometry of the next label map, int [H,W]. Its true depth, if given, replaces the estimate."""
        labels = cleaned(labels, self._roles)
        previous = self._outlines
        now = self._outlines = Outlines(_reduced(labels), self._roles)
        level_roles = cv2.LUT(now.labels, self._level_roles)
        if not where_role(level_roles, Role.GROUND).any():  # off the road
            level_roles = now.roles
        if depth_m is not None:
            self._plane = fit_ground(resize_labels(depth_m, now.roles.shape), level_roles == Role.GROUND) or self._plane
        self._follow_horizon(level_roles)
        stixels = stixels_of(now.labels, self._roles, self._camera.horizon)
        if depth_m is not None and self._plane is not None:
            stixels = measure_stixels(stixels, now.labels, depth_m, self._plane)
        if previous is not None:
            match = OutlineMatch(now, previous, self._disparity(now, stixels), self._camera.horizon)
            self._camera = self._odometry.fit(match, self._camera)
        stixels = self._corrected(stixels) if self._plane is None else stixels
        if previous is not None and self._is_cut(now, previous, self._disparity(now, stixels)):
            self._start_shot()
            return self.step(labels, depth_m)
        return Geometry(self._camera, labels, cv2.LUT(labels, self._roles), stixels, is_cut=previous is None, plane=self._plane)

    def _follow_horizon(self, roles: np.ndarray) -> None:
        self._num_frames += 1
        point = self._camera.vanishing_point
        gain = max(1 / self._num_frames, 1 - retention(self._interval_s, _HORIZON_MEMORY_S))
        x, horizon = point + gain * (vanishing_point(roles) - point)
        x = 0.5 if self._is_centered else x
        self._camera = replace(self._camera, vanishing_point=np.array([x, horizon if self._plane is None else self._plane.horizon]))

    def _disparity(self, now: Outlines, stixels: Stixels) -> np.ndarray:
        return disparity_of(now.labels, now.roles, stixels, self._camera.horizon)

    def _corrected(self, stixels: Stixels) -> Stixels:
        return {
            label: by_column * self._odometry.depth_correction(self._roles[label], self._camera.speed, len(by_column))
            for label, by_column in stixels.items()
        }

    def _is_cut(self, now: Outlines, previous: Outlines, disparity: np.ndarray) -> bool:
        usual_mismatch = self._mismatch
        self._mismatch = self._unexplained_share(now, previous, disparity)
        height, width = now.labels.shape
        nearest_disparity = height / width - self._camera.horizon
        is_leap = abs(self._camera.speed) * nearest_disparity > 1  # the nearest ground doubles: these are stills
        return is_leap or bool(_CUT.holds(self._mismatch, usual_mismatch))

    def _unexplained_share(self, now: Outlines, previous: Outlines, disparity: np.ndarray) -> float:
        """How much of the scenery had another class where the camera's step says that it was."""
        some = np.s_[::_MISMATCH_STRIDE_PX, ::_MISMATCH_STRIDE_PX]
        before = self._camera.previous(grid(*now.labels.shape)[some], disparity[some])
        labels_before = sample(previous.labels, before, cv2.INTER_NEAREST)
        is_static = np.maximum(now.roles[some], self._roles[labels_before]) <= Role.SKY
        return float((now.labels[some] != labels_before)[is_static].mean()) if is_static.any() else 0.0


def _reduced(labels: np.ndarray) -> np.ndarray:
    height, width = labels.shape
    fitting_width = min(_FITTING_WIDTH_PX, width)
    return resize_labels(labels, (max(2, round(height * fitting_width / width)), fitting_width))
