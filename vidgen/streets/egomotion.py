"""The motion of a car's camera, and coarse depth, from label maps alone.

The ground is a plane, and upright things stand on it, as in the stixel world (Badino et al., DAGM 2009). Speed and rotation are
fitted to the outlines of static classes by chamfer matching, and filtered over time by recursive least squares.

Positions are shares of the frame's width, from its top left corner. *Disparity* is inverse depth, given as the distance below the
horizon at which the ground has that depth. Driving at `speed` enlarges things by 1 + speed * disparity per frame.
"""

from __future__ import annotations

import functools
from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from vidgen.imaging.conditions import resize_labels
from vidgen.streets.roles import OBJECTS, Role, classes_in, cleaned, has_geometry, roles_of
from vidgen.streets.settings import STREET

_NUM_CELLS = len(STREET.depth_spread) * STREET.num_sectors
"""A cell is a static role in one sector. Each has its own apparent speed, which corrects its depth."""


@dataclass(frozen=True)
class Camera:
    """The step from the previous frame to this one.

    Attributes:
        vanishing_point: (x, y) that the car drives toward; y is the horizon.
        rotation: yaw and pitch as the shifts that they cause, and roll in radians.
    """

    vanishing_point: np.ndarray
    speed: float = 0.0
    rotation: tuple[float, ...] = (0.0, 0.0, 0.0)

    @property
    def ground(self) -> np.ndarray:
        """The ground as a plane (a, b, c), whose disparity is ax + by + c."""
        return np.array([0.0, 1.0, -self.vanishing_point[1]])

    @functools.cached_property
    def _turn(self) -> np.ndarray:
        (x, y), (yaw, pitch, roll), focal = self.vanishing_point, self.rotation, STREET.focal_length
        intrinsics = np.array([[focal, 0, x], [0, focal, y], [0, 0, 1]])
        return intrinsics @ cv2.Rodrigues(np.array([-pitch / focal, yaw / focal, roll]))[0] @ np.linalg.inv(intrinsics)

    def homography(self, plane: np.ndarray) -> np.ndarray:
        """From this frame into the previous one, for the points of a plane (Hartley and Zisserman, equation 13.2)."""
        return self._turn @ (np.eye(3) + self.speed * np.outer([*self.vanishing_point, 1], plane))

    def previous(self, points: np.ndarray, disparity: np.ndarray) -> np.ndarray:
        """Where points [...,2] of this frame were in the previous one."""
        growth = np.maximum(1 + self.speed * disparity, 0.5)[..., None]
        return transformed(self._turn, self.vanishing_point + (points - self.vanishing_point) / growth)


@dataclass(frozen=True)
class Geometry:
    """What a label map and those before it say about a frame.

    Attributes:
        labels: uint8 [H,W], without unlabeled pixels.
        roles: uint8 [H,W].
        stixels: the disparity of each upright class in each column, [w].
        disparity: float32 [h,w], at a reduced size.
        is_cut: whether a shot begins here.
    """

    camera: Camera
    labels: np.ndarray
    roles: np.ndarray
    stixels: dict[int, np.ndarray]
    disparity: np.ndarray
    is_cut: bool

    @property
    def static(self) -> np.ndarray:
        """Where things move only with the camera, bool [H,W]."""
        return self.roles <= Role.SKY

    @functools.cached_property
    def objects(self) -> np.ndarray:
        """Where poles, signs and traffic are, bool [H,W]."""
        return cv2.LUT(self.roles, np.isin(np.arange(256), OBJECTS).view(np.uint8)).view(bool)

    @functools.cached_property
    def flow(self) -> np.ndarray:
        """Into the previous frame, as if all things stood still: float32 [H,W,2], pixels."""
        points, (height, width) = grid(*self.disparity.shape), self.labels.shape
        return cv2.resize((width * (self.camera.previous(points, self.disparity) - points)).astype(np.float32), (width, height))


class EgoMotion:
    """Follows the camera through the label maps of one video, in constant memory.

    Args:
        roles: see `roles_of`.
    """

    def __init__(self, roles: np.ndarray) -> None:
        self._roles = roles
        self._start()

    @classmethod
    def of(cls, class_names: Sequence[str]) -> EgoMotion | None:
        """One for a label table; None if that does not describe streets."""
        return cls(roles_of(class_names)) if has_geometry(class_names) else None

    def _start(self) -> None:
        self._last: _Map | None = None
        self._camera = Camera(np.zeros(2))
        self._num_frames, self._mismatch = 0, STREET.cut_mismatch / 2
        self._speeds = np.zeros(_NUM_CELLS)
        self._information, self._evidence = np.zeros((_NUM_CELLS, _NUM_CELLS)), np.zeros(_NUM_CELLS)

    def step(self, labels: np.ndarray) -> Geometry:
        """The geometry of the next label map, int [H,W]."""
        labels = cleaned(labels, self._roles)
        width = min(STREET.geometry_width, labels.shape[1])
        small = resize_labels(labels, (max(2, round(len(labels) * width / labels.shape[1])), width))
        roles = self._roles[small]
        self._num_frames += 1
        point = self._camera.vanishing_point
        point = point + (vanishing_point(roles) - point) * max(1 / self._num_frames, (1 - STREET.memory) ** 2)
        self._camera = replace(self._camera, vanishing_point=point)
        stixels = _stixels(small, self._roles, point[1])
        last, self._last = self._last, _Map(small, self._roles)
        if last is not None:
            self._fit(_Outlines(self._last, last, _disparity(small, roles, stixels, point[1]), point[1]))
        stixels = {label: values * self._correction(self._roles[label], width) for label, values in stixels.items()}
        disparity = _disparity(small, roles, stixels, point[1])
        if last is not None:
            usual, self._mismatch = self._mismatch, 1 - self._agreement(small, last.labels, disparity)
            is_leap = abs(self._camera.speed) * (len(small) / width - point[1]) > 1  # the nearest ground doubles: these are stills
            if is_leap or self._mismatch > STREET.cut_mismatch + 2 * usual:
                self._start()
                return self.step(labels)
        return Geometry(self._camera, labels, cv2.LUT(labels, self._roles), stixels, disparity, last is None)

    def _fit(self, outlines: _Outlines) -> None:
        """Robust Gauss-Newton steps for the speeds of all cells and the rotation, then the speed that the cells agree on."""
        camera, cells = self._camera, slice(_NUM_CELLS)
        if not len(outlines.points):
            self._camera = replace(camera, rotation=(0.0, 0.0, 0.0))
            return
        state, speed = np.r_[self._speeds, camera.rotation], camera.speed
        for _ in range(4 if self._num_frames > 2 else 12):
            errors, jacobian = outlines.linearized(replace(camera, rotation=tuple(state[-3:])), state[cells])
            noise = max(1.48 * float(np.median(np.abs(errors))), outlines.pixel / 2)
            weighted = jacobian.T / (noise**2 + errors**2 / 5.7) / STREET.border_correlation  # Cauchy, 95 % efficient
            information, evidence = weighted @ jacobian, weighted @ (jacobian @ state - errors)
            information[cells, cells] += STREET.memory * self._information
            evidence[cells] += STREET.memory * self._evidence
            # A turn goes on, while pitch and roll swing around zero, each within about a pixel.
            steadiness = np.array([float(self._num_frames > 2) + 0.01, 1, 1]) / outlines.pixel**2
            information[-3:, -3:] += np.diag(steadiness)
            evidence[-3] += steadiness[0] * camera.rotation[0]
            ties = np.repeat(np.multiply(STREET.depth_spread, abs(speed) + 0.05) ** -2.0, STREET.num_sectors)
            prior = np.diag(ties) - np.outer(ties, ties) / (ties.sum() + 1)
            state = np.linalg.solve(information + np.pad(prior, (0, 3)), evidence)
            speed = float(ties @ state[cells] / ties.sum())
        through = information[cells, -3:] @ np.linalg.inv(information[-3:, -3:])  # the Schur complement forgets the rotation
        self._information = information[cells, cells] - through @ information[-3:, cells]
        self._evidence = evidence[cells] - through @ evidence[-3:]
        self._speeds, self._camera = state[cells], Camera(camera.vanishing_point, speed, tuple(state[-3:]))

    def _correction(self, role: int, width: int) -> np.ndarray:
        """The factor on the disparity of a role in each column."""
        if role > Role.SIGN or abs(self._camera.speed) < 1e-6:
            return np.ones(width)
        factors = (self._speeds.reshape(-1, STREET.num_sectors)[role] / self._camera.speed).clip(0.1, 2)
        return cv2.resize(factors[None], (width, 1))[0]

    def _agreement(self, labels: np.ndarray, last: np.ndarray, disparity: np.ndarray) -> float:
        some = np.s_[::4, ::4]
        places = self._camera.previous(grid(*labels.shape)[some], disparity[some])
        now, before = labels[some], sample(last, places, cv2.INTER_NEAREST)
        static = np.maximum(self._roles[now], self._roles[before]) <= Role.SKY
        return float((now == before)[static].mean()) if static.any() else 1.0


class _Map:
    """A label map with its roles, and the `signed_distance` of each class that can own a border."""

    def __init__(self, labels: np.ndarray, roles: np.ndarray) -> None:
        self.labels, self.roles = labels, cv2.LUT(labels, roles)
        self.distances = {label: signed_distance(labels == label) for label in classes_in(labels) if roles[label] < Role.SKY}


class _Outlines:
    """Points on the borders between static classes, each on the nearer side, whose motion a border shows."""

    def __init__(self, now: _Map, last: _Map, disparity: np.ndarray, horizon: float) -> None:
        labels, role, self.pixel = now.labels, now.roles, 1 / now.labels.shape[1]
        is_hidden = cv2.dilate((np.maximum(role, last.roles) > Role.SKY).view(np.uint8), np.ones((7, 7), np.uint8)) > 0
        is_hidden[round((horizon / self.pixel + len(labels)) / 2) :] = True  # near curbs and hoods look the same at any speed
        order = (np.array([5, 1, 2, 7, 6, 0, 0, 0, 0])[role] * 256 + labels).astype(np.uint16)  # who owns a border, by role
        rows, columns = np.nonzero((cv2.erode(order, cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))) < order) & ~is_hidden)
        is_kept = np.isin(labels[rows, columns], list(last.distances))
        step = 1 + len(rows) // 30_000  # OpenCV samples no more at once, and only noise has so many
        at = rows[is_kept][::step], columns[is_kept][::step]
        self.points, self._disparity, self._labels = grid(*labels.shape)[at], disparity[at], labels[at]
        self._cells = role[at] * STREET.num_sectors + (self.points[:, 0] * STREET.num_sectors).astype(int)
        self._members = {label: np.flatnonzero(self._labels == label) for label in np.unique(self._labels)}
        self._before, self._now = last.distances, self._sampled(now.distances, self.points)
        self._corner = np.array([1, len(labels) * self.pixel])

    def _sampled(self, fields: dict[int, np.ndarray], points: np.ndarray) -> np.ndarray:
        values = np.zeros((len(points), 3))
        for label, members in self._members.items():
            values[members] = sample(fields[label], points[None, members])[0]
        return values

    def linearized(self, camera: Camera, speeds: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """How far the points land from their previous outlines [N], and the derivatives by speeds and rotation [N,cells+3]."""
        places = replace(camera, speed=1.0).previous(self.points, speeds[self._cells] * self._disparity)
        before = self._sampled(self._before, places)
        is_seen = ((places > 0) & (places < self._corner)).all(axis=1)
        (across, down), (x, y) = is_seen * (before + self._now)[:, 1:].T / 2, (places - camera.vanishing_point).T
        outward, jacobian = across * x + down * y, np.zeros((len(places), _NUM_CELLS + 3))
        jacobian[np.arange(len(places)), self._cells] = -outward * self._disparity
        bend = outward / STREET.focal_length**2
        jacobian[:, -3:] = np.stack([across + x * bend, down + y * bend, down * x - across * y], axis=1)
        return (before - self._now)[:, 0] * self.pixel, jacobian


def signed_distance(mask: np.ndarray) -> np.ndarray:
    """The distance to the outline in pixels, and its gradient: float32 [H,W,3]."""
    outside, inside = (cv2.distanceTransform(side.view(np.uint8), cv2.DIST_L2, 3) for side in (~mask, mask))
    distance = cv2.GaussianBlur((outside - inside + mask).clip(-len(mask), len(mask)), (5, 5), 1)
    return cv2.merge([distance, cv2.Sobel(distance, -1, 1, 0, scale=1 / 8), cv2.Sobel(distance, -1, 0, 1, scale=1 / 8)])


def vanishing_point(roles: np.ndarray) -> np.ndarray:
    """(x, y) from a map of roles: just above the far end of the ground, and halfway to the middle, since roads bend."""
    height, width = roles.shape
    rows, columns = np.nonzero(roles == Role.GROUND)
    count = len(rows) // 100
    if not count:
        return np.array([0.5, height / width / 2])
    horizon, traffic = rows[count // 2] / width - STREET.min_disparity, roles == Role.TRAFFIC
    if traffic.any():  # it hides the far ground, but roofs and heads are about as high as the camera
        tops = traffic.argmax(axis=0)[traffic.any(axis=0)] / width
        horizon = np.clip(np.median(tops), horizon - STREET.min_disparity, horizon)
    return np.array([(np.median(columns[:count]) / width + 0.5) / 2, horizon])


def _stixels(labels: np.ndarray, roles: np.ndarray, horizon: float) -> dict[int, np.ndarray]:
    """The disparity of each upright class in each column: that of the first ground below it.

    Where traffic hides the foot, it is taken to be in the middle of the hidden part."""
    height, width = labels.shape
    role, rows, columns = roles[labels], np.arange(height, dtype=np.int16)[:, None], np.arange(width)
    ground, traffic = (
        np.minimum.accumulate(np.where(role == one, rows, height)[::-1], axis=0)[::-1] for one in (Role.GROUND, Role.TRAFFIC)
    )
    found = {}
    for label in classes_in(labels):
        if roles[label] in (Role.GROUND, Role.SKY, Role.HOOD, Role.VOID):
            continue
        mask = labels == label
        lowest, is_shown = height - 1 - mask[::-1].argmax(axis=0), mask.any(axis=0)
        foot = ground[lowest, columns]
        foot = np.interp(columns, columns[is_shown], (foot + np.minimum(foot, traffic[lowest, columns]))[is_shown] / 2)
        found[label] = np.maximum(foot / width - horizon, STREET.min_disparity)
    return found


def _disparity(labels: np.ndarray, roles: np.ndarray, stixels: dict[int, np.ndarray], horizon: float) -> np.ndarray:
    disparity = ((grid(*labels.shape)[..., 1] - horizon).clip(min=0) * (roles == Role.GROUND)).astype(np.float32)
    for label, values in stixels.items():
        np.copyto(disparity, values, where=labels == label)
    return disparity


@functools.lru_cache(8)
def grid(height: int, width: int) -> np.ndarray:
    """The positions of all pixels, float32 [H,W,2]."""
    return ((np.stack(np.meshgrid(np.arange(width), np.arange(height)), axis=-1) + 0.5) / width).astype(np.float32)


def transformed(homography: np.ndarray, points: np.ndarray) -> np.ndarray:
    """Points [...,2] under a homography."""
    return cv2.perspectiveTransform(points.reshape(1, -1, 2), homography).reshape(points.shape)


def sample(image: np.ndarray, points: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
    """The values of an image at positions [h,w,2]; its edges go on."""
    places = (points * image.shape[1] - 0.5).astype(np.float32)
    return cv2.remap(image, places[..., 0], places[..., 1], interpolation, borderMode=cv2.BORDER_REPLICATE)
