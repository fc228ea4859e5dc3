"""Temporal scores and the aligned error of depth maps.

Sources: Khan et al., "Temporally Consistent Online Depth Estimation Using Point-Based Fusion", CVPR 2023 (OPW, RTC, TCC); Wang et
al., "Neural Video Depth Stabilizer", ICCV 2023 (their OPW); Chen et al., "Video Depth Anything", CVPR 2025 (alignment, TAE).
"""

import math
import zipfile
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch

from vidgen.errors import InputError
from vidgen.evaluation.map_scores.clips import MapClip, Moment, Pair
from vidgen.evaluation.map_scores.meter import MapMeter
from vidgen.evaluation.map_scores.tallies import ClipMean, masked_mean
from vidgen.evaluation.metrics.quality import SSIM_WINDOW, ssim_terms
from vidgen.media import paths
from vidgen.media.imaging.motion import warp
from vidgen.media.maps import resized

_MAX_FLOW_PIXELS, _MAX_RATIO = 250, 1.01
_NVDS_FALLOFF, _NVDS_FACTOR = 50, 10
_MIN_VALUE = 1e-3
"""Of depth and disparity in Video Depth Anything."""
_MAX_UNIT_RATIO = 2


def opw_and_rtc(pair: Pair) -> tuple[float, float]:
    """Return the mean absolute change of depth along the flow, and the share of pixels that change by less than 1 %."""
    assert pair.flow is not None
    depth, warped = pair.first.values, pair.pulled_back(pair.second.values)
    counts = pair.is_visible & (warped > 0) & (pair.flow <= _MAX_FLOW_PIXELS).all(axis=2) & pair.first.counted(depth.shape)
    counts &= pair.first.measured(depth.shape) & (pair.pulled_back((~pair.second.measured(depth.shape)).astype(np.float32)) == 0)
    agrees = (np.maximum(depth, warped) < _MAX_RATIO * np.minimum(depth, warped)) | (depth <= 0)
    return masked_mean(np.abs(warped - depth), counts), masked_mean(agrees, counts)


def tcc(pair: Pair) -> float:
    """Return the SSIM between the absolute change of the maps and that of the truth.

    The authors' program takes the pixels outside its masks for 0 on both sides, and so for equal. Without masks, they are left out.
    """
    first, second = pair.first, pair.second
    assert first.truth is not None
    assert second.truth is not None
    size = first.truth.shape
    counts = (first.truth > 0) & (second.truth > 0) & first.counted(size) & first.measured(size) & second.measured(size)
    changes = np.abs([second.like_truth - first.like_truth, second.truth - first.truth]) * counts
    own, true = torch.from_numpy(changes).double()[:, None, None]
    if (terms := ssim_terms(own, true)) is None:
        return math.nan
    windows, margin = (terms[0] * terms[1])[0, 0].numpy(), SSIM_WINDOW // 2
    return float(np.maximum(masked_mean(windows, counts[margin:-margin, margin:-margin] | (first.valid is not None)), 0))


def opw_of_nvds(pair: Pair) -> float:
    """Return the change of normalized depth along the backward flow, weighted by how well each color stays."""
    first, second = pair.first, pair.second
    assert pair.backward_flow is not None
    assert first.footage is not None
    depth, colors = (warp(image, pair.backward_flow, border=cv2.BORDER_CONSTANT) for image in (first.values, first.footage))
    weights = np.exp(-_NVDS_FALLOFF * np.square(colors - second.footage)).sum(axis=2)
    is_unknown = (~first.known(depth.shape)).astype(np.float32)
    counts = second.known(depth.shape) & (warp(is_unknown, pair.backward_flow, border=cv2.BORDER_CONSTANT) == 0)
    if not counts.any():
        return math.nan
    changes = np.abs(_normalized(depth[counts]) - _normalized(second.values[counts]))
    return _NVDS_FACTOR * float((weights[counts] * changes).mean(dtype=np.float64))


def _normalized(depth: np.ndarray) -> np.ndarray:
    centered = depth - np.quantile(depth, 0.5, method="lower")
    normalized: np.ndarray = centered / max(float(np.abs(centered).mean()), 1e-6)
    return normalized


@dataclass(frozen=True)
class Alignment:
    """The scale and shift that fit the maps of a whole clip to their truth by least squares.

    Attributes:
        is_disparity: whether the maps fall as the truth rises. They are then fitted to its inverse.
        unit_ratio: the mean of the truth, divided by that of the maps.
    """

    scale: float
    shift: float
    is_disparity: bool
    max_depth: float
    unit_ratio: float

    @staticmethod
    def fit(moments: Iterable[Moment], max_depth: float | None) -> Alignment | None:
        """Fit a clip; None if its truth has no depth below the maximum."""
        sums, of_zeros, farthest = np.zeros((4, 4)), np.zeros((4, 4)), 0.0
        for moment in moments:
            assert moment.truth is not None
            counts = _has_truth(moment.truth, max_depth) & moment.known(moment.truth.shape)
            values, truth = moment.like_truth[counts].clip(_MIN_VALUE), moment.truth[counts].astype(np.float64)
            rows = np.stack([np.ones_like(truth), values, truth, 1 / truth])
            zeros = rows[:, _touches_zero(moment)[counts]]
            sums, of_zeros = sums + rows @ rows.T, of_zeros + zeros @ zeros.T
            farthest = truth.max(initial=farthest)
        if not sums[0, 0]:
            return None
        nonzero = sums - of_zeros if sums[0, 0] > of_zeros[0, 0] else sums
        (shift, _), (scale, disparity_scale) = np.linalg.lstsq(nonzero[:2, :2], nonzero[:2, 2:], rcond=None)[0]
        if is_disparity := bool(scale < 0 < disparity_scale):
            shift, scale = np.linalg.lstsq(sums[:2, :2], sums[:2, 3], rcond=None)[0]
        return Alignment(scale, shift, is_disparity, max_depth or farthest, nonzero[0, 2] / nonzero[0, 1])

    def covers(self, moment: Moment) -> np.ndarray:
        """Tell where a map has a depth, at the size of the truth. A 0 is a hole in depth, but far away in disparity."""
        known = moment.known(moment.like_truth.shape)
        return known if self.is_disparity else known & ~_touches_zero(moment)

    def depth(self, moment: Moment) -> np.ndarray:
        """Return a map as depth in the unit and at the size of the truth, float64."""
        aligned = self.scale * moment.like_truth.astype(np.float64).clip(_MIN_VALUE) + self.shift
        if self.is_disparity:
            aligned = 1 / aligned.clip(1 / self.max_depth)
        return aligned.clip(_MIN_VALUE, self.max_depth)


def _touches_zero(moment: Moment) -> np.ndarray:
    return resized((moment.values == 0).astype(np.float32), moment.like_truth.shape) > 0


def _has_truth(truth: np.ndarray, max_depth: float | None) -> np.ndarray:
    return (truth > _MIN_VALUE) & (truth < (max_depth or math.inf))


@dataclass(frozen=True)
class Cameras:
    """Pinhole cameras with x to the right, y down and z forward.

    Attributes:
        intrinsics: [T,3,3], in pixels of the true maps.
        poses: [T,4,4], from camera to world, in the unit of the true maps.
    """

    intrinsics: np.ndarray
    poses: np.ndarray

    @staticmethod
    def read(where: str | Path, num_frames: int) -> Cameras:
        """Read an .npz file.

        Raises:
            InputError: it lacks an array, or has cameras for another number of frames.
        """
        path = Path(paths.expanded(where))
        paths.check_file(path)
        wanted = f"an .npz file with intrinsics [3,3] or [{num_frames},3,3], and poses [{num_frames},4,4]"
        try:
            with np.load(path) as file:
                intrinsics, poses = file["intrinsics"].astype(float), file["poses"].astype(float)
            intrinsics = np.broadcast_to(intrinsics, (num_frames, 3, 3))
        except (KeyError, ValueError, TypeError, OSError, EOFError, zipfile.BadZipFile) as error:
            raise InputError(f"{paths.display(path)}: expected {wanted} ({error})") from error
        if poses.shape != (num_frames, 4, 4):
            raise InputError(f"{paths.display(path)}: has poses {list(poses.shape)}; expected {wanted}")
        if not all(np.isfinite(each).all() and np.linalg.det(each).all() for each in (intrinsics, poses)):
            raise InputError(f"{paths.display(path)}: has a camera that is not finite, or cannot be inverted")
        return Cameras(intrinsics, poses)


def reprojection_error(
    depth: np.ndarray, other: np.ndarray, intrinsics: np.ndarray, motion: np.ndarray, counts: np.ndarray
) -> float:
    """Project a depth map into another camera, and return its mean relative error against the map of that camera.

    As in the authors' program, points are rounded to pixels, the last one wins without a depth test, and no overlap gives 0.

    Args:
        motion: [4,4], from the first camera into the other.
        counts: the pixels of the other map that count.
    """
    rows, columns = np.indices(depth.shape).reshape(2, -1)
    points = np.linalg.inv(intrinsics) @ np.stack([columns, rows, np.ones_like(rows)]) * depth.ravel()
    x, y, z = intrinsics @ (motion[:3, :3] @ points + motion[:3, 3:])
    with np.errstate(divide="ignore", invalid="ignore"):
        x, y = np.rint(x / z), np.rint(y / z)
    inside = (x >= 0) & (x < depth.shape[1]) & (y >= 0) & (y < depth.shape[0])
    projected = np.zeros_like(other)
    projected[y[inside].astype(int), x[inside].astype(int)] = z[inside]
    return float(np.nan_to_num(masked_mean(np.abs(projected - other) / other, (projected > 0) & (other > 0) & counts)))


class DepthMeter(MapMeter):
    """Measures `opw`, `rtc`, `tcc`, `abs_rel`, `opw_nvds` and `tae`. The alignment takes a pass of its own."""

    def __init__(self, clip: MapClip, chosen: Sequence[str]) -> None:
        super().__init__(clip, chosen)
        self._means = {name: ClipMean() for name in ("opw", "rtc", "tcc", "abs_rel", "opw_nvds", "tae")}
        self.tallies = {**self._means}
        self._means["opw_nvds"].add(0)  # the authors divide the sum of the pairs by the number of frames
        options = clip.options
        self._cameras = Cameras.read(options.cameras, clip.num_frames) if options.cameras and "tae" in chosen else None
        self._alignment = None if clip.truth is None else Alignment.fit(clip.moments(), options.max_depth)
        self._index = -1

    def add_moment(self, moment: Moment) -> dict[str, float]:
        self._index += 1
        if moment.truth is None or self._alignment is None:
            return {}
        if not (counts := _has_truth(moment.truth, self.clip.options.max_depth)).any():
            return {}
        errors = np.abs(self._alignment.depth(moment) - moment.truth) / moment.truth.clip(_MIN_VALUE)
        return self._counted({"abs_rel": masked_mean(errors, counts & self._alignment.covers(moment))})

    def add_pair(self, pair: Pair) -> dict[str, float]:
        row = {}
        if pair.first.footage is not None and pair.flow is not None:
            row["opw"], row["rtc"] = opw_and_rtc(pair)
        if "tcc" in self.chosen:
            row["tcc"] = tcc(pair)
        if "opw_nvds" in self.chosen:
            row["opw_nvds"] = opw_of_nvds(pair)
        if self._cameras is not None and self._alignment is not None:
            row["tae"] = self._tae(pair, self._cameras, self._alignment)
        return self._counted(row)

    def remarks(self) -> list[str]:
        fit = self._alignment
        if (
            "tcc" not in self.chosen
            or fit is None
            or (not fit.is_disparity and 1 / _MAX_UNIT_RATIO < fit.unit_ratio < _MAX_UNIT_RATIO)
        ):
            return []
        found = "are disparity" if fit.is_disparity else "have another scale than the truth"
        return [f"the maps {found}, so tcc, which compares them as they are, says little"]

    def _tae(self, pair: Pair, cameras: Cameras, alignment: Alignment) -> float:
        first, second = (np.where(alignment.covers(each), alignment.depth(each), np.nan) for each in (pair.first, pair.second))
        motion = np.linalg.inv(cameras.poses[self._index + 1]) @ cameras.poses[self._index]
        intrinsics = cameras.intrinsics[self._index]
        forward = reprojection_error(first, second, intrinsics, motion, pair.second.counted(second.shape))
        backward = reprojection_error(second, first, intrinsics, np.linalg.inv(motion), pair.first.counted(first.shape))
        return 100 * (forward + backward) / 2

    def _counted(self, row: dict[str, float]) -> dict[str, float]:
        return {name: self._means[name].add(value) for name, value in row.items()}
