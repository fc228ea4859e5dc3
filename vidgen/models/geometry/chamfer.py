"""How well a step of the camera explains the motion of outlines between two label maps.

A point p on the outline of a class lay on that outline in the previous frame too. With D the signed distance to the outline,

    residual = D_previous(previous(p)) - D(p)

Depth from a foot is rough, so the static classes are divided into *cells*, one for each role in each vertical sector of the frame.
Each cell has its own apparent speed. The unknowns are these speeds, followed by yaw, pitch and roll.
"""

from dataclasses import replace

import cv2
import numpy as np

from vidgen.media.imaging.masks import signed_distance
from vidgen.media.label_roles import STANDING, Role, classes_in
from vidgen.models.geometry.camera import FOCAL_LENGTH, CameraStep
from vidgen.models.geometry.coordinates import MAX_SAMPLES, grid, sample

NUM_SECTORS = 6
NUM_CELLS = len(STANDING) * NUM_SECTORS
NUM_UNKNOWNS = NUM_CELLS + 3

_BACK_TO_FRONT = (Role.SKY, Role.WALL, Role.FOLIAGE, Role.GROUND, Role.SIGN, Role.POLE)
"""A border moves with the class in front."""
_RANKS = np.array([_BACK_TO_FRONT.index(role) if role in _BACK_TO_FRONT else 0 for role in Role])
_NEAR_TRAFFIC_PX = 7
"""Side of the neighborhood in which traffic spoils an outline."""


class Outlines:
    """A label map with the `signed_distance` of each class that stands still."""

    def __init__(self, labels: np.ndarray, roles_by_label: np.ndarray) -> None:
        self.labels = labels
        self.roles: np.ndarray = cv2.LUT(labels, roles_by_label)
        standing = [label for label in classes_in(labels) if roles_by_label[label] in STANDING]
        self.distances_px = {label: signed_distance(labels == label) for label in standing}


class OutlineMatch:
    """The points on the outlines of a frame, and their distances to the outlines of the previous one.

    Attributes:
        positions: [N,2].
        pixel: the side of a pixel, in frame widths.
    """

    def __init__(self, now: Outlines, previous: Outlines, disparity: np.ndarray, horizon: float) -> None:
        height, width = now.labels.shape
        points = _border_points(now, previous, horizon)
        labels = now.labels[points]
        self.pixel = 1 / width
        self.positions = grid(height, width)[points]
        self._corner = np.array([1, height * self.pixel])
        self._disparity = disparity[points]
        self._cells = now.roles[points] * NUM_SECTORS + (self.positions[:, 0] * NUM_SECTORS).astype(int)
        self._members = {label: np.flatnonzero(labels == label) for label in np.unique(labels)}
        self._previous = previous
        self._distances_px = self._sampled(now, self.positions)

    def linearized(self, camera: CameraStep, cell_speeds: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The residuals [N] in frame widths, and their derivatives by the unknowns [N,NUM_UNKNOWNS].

        With the outline's normal n, the offset q from the vanishing point and the disparity d, they are

            by speed: -(n.q) d
            by yaw:   n_x + q_x (n.q) / f^2
            by pitch: n_y + q_y (n.q) / f^2
            by roll:  n_y q_x - n_x q_y
        """
        before = replace(camera, speed=1.0).previous(self.positions, cell_speeds[self._cells] * self._disparity)
        distances_px = self._sampled(self._previous, before)
        residuals = (distances_px - self._distances_px)[:, 0] * self.pixel

        was_in_frame = ((before > 0) & (before < self._corner)).all(axis=1)
        normal_x, normal_y = was_in_frame * (distances_px + self._distances_px)[:, 1:].T / 2
        x, y = (before - camera.vanishing_point).T
        outward = normal_x * x + normal_y * y
        perspective = outward / FOCAL_LENGTH**2

        jacobian = np.zeros((len(before), NUM_UNKNOWNS))
        jacobian[np.arange(len(before)), self._cells] = -outward * self._disparity
        jacobian[:, NUM_CELLS] = normal_x + x * perspective
        jacobian[:, NUM_CELLS + 1] = normal_y + y * perspective
        jacobian[:, NUM_CELLS + 2] = normal_y * x - normal_x * y
        return residuals, jacobian

    def _sampled(self, outlines: Outlines, positions: np.ndarray) -> np.ndarray:
        """The distance of each point to the outline of its own class, with the gradient: [N,3]."""
        values = np.zeros((len(positions), 3))
        for label, members in self._members.items():
            values[members] = sample(outlines.distances_px[label], positions[None, members])[0]
        return values


def _border_points(now: Outlines, previous: Outlines, horizon: float) -> tuple[np.ndarray, np.ndarray]:
    """Rows and columns of the pixels on the nearer side of borders between static classes."""
    height, width = now.labels.shape
    nearness = (_RANKS[now.roles] * 256 + now.labels).astype(np.uint16)  # between classes of one role, the id decides
    is_border = cv2.erode(nearness, cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))) < nearness

    moves_itself = np.maximum(now.roles, previous.roles) > Role.SKY
    is_border &= cv2.dilate(moves_itself.view(np.uint8), np.ones((_NEAR_TRAFFIC_PX, _NEAR_TRAFFIC_PX), np.uint8)) == 0
    near_half_of_ground = round((horizon * width + height) / 2)
    is_border[near_half_of_ground:] = False  # near curbs and hoods look the same at any speed

    rows, columns = np.nonzero(is_border)
    was_shown = np.isin(now.labels[rows, columns], list(previous.distances_px))
    step = 1 + len(rows) // MAX_SAMPLES
    return rows[was_shown][::step], columns[was_shown][::step]
