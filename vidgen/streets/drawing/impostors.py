"""A rendering that is moved and scaled from frame to frame, until the view of its vehicle has changed by most of a pixel.

Source: Schaufler, "Dynamically Generated Impostors", 1995.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from vidgen.models.geometry.coordinates import scaling
from vidgen.streets.drawing.views import split_alpha

_MAX_PARALLAX_PX = 0.7
_MAX_GROWTH = 1.15


@dataclass(frozen=True)
class Rendering:
    """A vehicle in a view; see `ObjectLayer`."""

    colors: np.ndarray
    alpha: np.ndarray
    depth_m: np.ndarray
    normals: np.ndarray | None
    glow: np.ndarray | None


@dataclass(frozen=True)
class Impostor:
    """A vehicle on a grid of samples that is finer than the pixels.

    Attributes:
        samples: uint8 [h,w,4], multiplied by alpha.
        depth_m, normals, glow: see `ObjectLayer`.
        hull: the column, the row and the depth of each point of its hull, [N,3].
        density: samples along a pixel.
    """

    samples: np.ndarray
    depth_m: np.ndarray
    normals: np.ndarray | None
    glow: np.ndarray | None
    hull: np.ndarray
    density: float

    def follow(self, hull: np.ndarray, size: tuple[int, ...]) -> Rendering | None:
        """Move it into a view of (height, width) in which its hull lies at [N,3]; None if it would look wrong there."""
        points_px = np.column_stack([hull[:, :2], np.ones(len(hull))])
        into_samples = np.linalg.solve(points_px.T @ points_px, points_px.T @ self.hull[:, :2]).T
        parallax_px = np.abs(points_px @ into_samples.T - self.hull[:, :2]).max() / self.density
        if parallax_px > _MAX_PARALLAX_PX or not 1 / _MAX_GROWTH < self.density / into_samples[1, 1] < _MAX_GROWTH:
            return None
        return self._resample(into_samples, size, farther_m=float(hull[0, 2] - self.hull[0, 2]))

    def resize(self, size: tuple[int, ...]) -> Rendering:
        """Return the view of (height, width) for which it was rendered."""
        return self._resample(scaling(np.divide(self.depth_m.shape, size)[::-1])[:2], size)

    def _resample(self, into_samples: np.ndarray, size: tuple[int, ...], farther_m: float = 0.0) -> Rendering:
        between_indices = into_samples @ scaling(1, 0.5) - (0, 0, 0.5)

        def warp(values: np.ndarray, interpolation: int = cv2.INTER_LINEAR) -> np.ndarray:
            flags = interpolation | cv2.WARP_INVERSE_MAP
            return cv2.warpAffine(values, between_indices, size[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)

        normals, glow = (None if values is None else warp(values) for values in (self.normals, self.glow))
        return Rendering(*split_alpha(warp(self.samples)), warp(self.depth_m, cv2.INTER_NEAREST) + farther_m, normals, glow)


def hull_in_view(hull_m: np.ndarray, camera_px: np.ndarray) -> np.ndarray:
    """Return the column, the row and the depth of points [N,3] in front of a camera."""
    hull = hull_m @ camera_px.T
    hull[:, :2] /= np.maximum(hull[:, 2:], 1e-3)
    return hull
